//! The user's own repair of an incident (a real outage): the run with it, and what the screen says.
//!
//! The incident's file lists the possible repairs. Making one starts a new session whose scenario
//! has the repair scheduled at the present moment. At the end, the result is compared with the
//! *baseline*, the run that models the real day.

use faultlab_lab::incidents::{Incident, IncidentRun, Obstacle, Repair, RepairHistory};
use faultlab_lab::{FaultStatus, Origin, Scenario};
use faultlab_sim::{Instant, Span};
use faultlab_support::english;

use super::Lab;
use super::incident_player::{IncidentPlayer, SeekTarget, sample_at, time_of_sample};

/// How long after the present moment a repair acts, so that the sample on the screen stays true.
const DELAY: Span = Span::millis(1);

/// The repairs that a run has.
#[derive(Debug)]
pub(crate) struct Repairs {
    /// Never empty.
    made: Vec<TimedRepair>,
    /// How else the run differs from the baseline.
    pub other_changes: Option<String>,
    /// The run up to the latest repair. It is shown until the new session has got that far.
    pub past: Option<IncidentRun>,
}

#[derive(Clone, Copy, Debug)]
struct TimedRepair {
    repair: &'static Repair,
    at: Instant,
}

impl TimedRepair {
    fn describe(self, incident: &Incident) -> String {
        format!("{} at {}", self.repair.does, incident.clock.label_at(sample_at(self.at)))
    }
}

impl Repairs {
    /// Finds the repairs in the scenario of a saved run.
    pub(crate) fn of(incident: &'static Incident, scenario: &Scenario) -> Option<Repairs> {
        let RepairHistory { what_ifs, repairs } = incident.repairs_in(scenario)?;
        let made = repairs.into_iter().map(|(repair, at)| TimedRepair { repair, at }).collect();
        let other_changes = (!what_ifs.is_empty()).then(|| incident.what_if_titles(&what_ifs));
        Some(Repairs { made, other_changes, past: None })
    }

    /// Returns the same repairs, for a run with these other changes.
    pub(crate) fn with_changes(&self, other_changes: Option<String>) -> Repairs {
        Repairs { made: self.made.clone(), other_changes, past: None }
    }

    /// Adds a repair, in place of any earlier use of it.
    fn add(&mut self, repair: &'static Repair, at: Instant) {
        self.made.retain(|made| !std::ptr::eq(made.repair, repair));
        self.made.push(TimedRepair { repair, at });
    }

    /// Returns the last sample before the latest repair.
    pub(crate) fn sample(&self) -> usize {
        self.made.iter().map(|made| sample_at(made.at)).max().unwrap_or(0)
    }

    fn list(&self, incident: &Incident) -> String {
        english::list(self.made.iter().map(|made| made.describe(incident)), "and")
    }

    /// Names the repairs, and the run's other changes, in a few words.
    pub(crate) fn title(&self, incident: &Incident) -> String {
        let time = incident.clock.label_at(self.sample());
        match (&self.other_changes, self.made.len()) {
            (Some(other), _) => format!("{other}, repaired at {time}"),
            (None, 1) => self.list(incident),
            (None, count) => format!("your {count} repairs"),
        }
    }

    pub(crate) fn opening(&self, incident: &Incident) -> String {
        format!("You are about to {}. The map does not show that yet.", self.list(incident))
    }

    /// Compares the whole run with the baseline, and says what to bear in mind.
    pub(crate) fn result(&self, run: &IncidentRun) -> String {
        let incident = run.incident;
        let Some(TimedRepair { repair, .. }) = self.made.last() else { return String::new() };
        let Some(figure) = incident.figures.get(&repair.figure) else { return String::new() };

        let value = run.statistic_text(&figure.is);
        let baseline_value = incident.actual_run().statistic_text(&figure.is);
        let comparison = if value == baseline_value {
            "as".to_owned()
        } else {
            format!("against {baseline_value}")
        };
        let sentence = format!(
            "{}: {value}, {comparison} in the baseline, which models the real day. {}",
            english::capitalised(&figure.label),
            repair.note
        );
        sentence.trim_end().to_owned()
    }
}

/// A repair that can be made now.
pub(crate) struct Offer {
    pub repair: &'static Repair,
    scenario: Scenario,
    at: Instant,
    past: IncidentRun,
}

impl Lab {
    /// Returns the incident that the user is free to repair, if its file says how.
    pub(super) fn repairable_incident(&self) -> Option<&IncidentPlayer> {
        let player = self.incident.player()?;
        // `no_repair` holds the reasons for the times at which no repair is possible. A file
        // without any does not support repairs.
        let has_repairs = !player.incident.no_repair.is_empty();
        let user_may_act =
            self.user_controls_time() && !self.is_comparing() && !self.is_in_manual_mode();
        let is_measurable = player.incident.can_measure(self.run.session.scenario());
        (has_repairs && user_may_act && is_measurable).then_some(player)
    }

    /// Returns whether the key for healing repairs an incident. The user's own faults come first.
    pub(crate) fn heals_by_repair(&self) -> bool {
        let mut active =
            self.run.faults.iter().filter(|(_, status)| *status != FaultStatus::Healed);
        let has_user_fault = active.any(|(fault, _)| fault.origin == Origin::User);
        self.repairable_incident().is_some() && !has_user_fault
    }

    /// Returns the repair that the key for healing would make, or what prevents it. Returns `None`
    /// if the key heals a fault as usual.
    pub(crate) fn repair_offer(&self) -> Option<Result<Offer, Obstacle>> {
        if !self.heals_by_repair() {
            return None;
        }
        let player = self.incident.player()?;

        // While the story is shown, the present is where its playhead is.
        let whole_run = player.known_run(&self.run.session);
        let (now, run) = if self.incident.is_parked() {
            (self.run.session.clock(), whole_run)
        } else {
            let sample = self.shown_sample().min(whole_run.current_sample());
            (time_of_sample(sample), whole_run.told_up_to(player.playhead.steps_told))
        };

        let at = now + DELAY;
        let past = run.until(sample_at(now));
        let next_repair = past.next_repair(self.run.session.scenario(), at);
        Some(next_repair.map(|(repair, scenario)| Offer { repair, scenario, at, past }))
    }

    /// Returns this run with a repair, at the same moment and on the same screen.
    pub(crate) fn repaired(&self, offer: Offer) -> Option<Lab> {
        let old_player = self.incident.player()?;
        let Offer { repair, scenario, at, past } = offer;
        let session = self.run.session.repeated_in(scenario, at);

        let mut repairs = match &old_player.repairs {
            Some(earlier) => earlier.with_changes(earlier.other_changes.clone()),
            None => Repairs { made: Vec::new(), other_changes: old_player.settings(), past: None },
        };
        repairs.add(repair, at);
        // Count every step before the repair as told.
        repairs.past = Some(past.told_up_to(usize::MAX));

        let mut lab = Lab::new(session, self.name.clone());
        lab.restart_as(self);
        lab.run.selection = self.run.selection;
        lab.show_as_incident(old_player.incident);
        let player = lab.incident.shown_mut()?;
        player.repairs = Some(repairs);
        player.opened_on = old_player.opened_on;
        player.menu = old_player.menu.clone();

        if self.incident.is_parked() {
            lab.incident.swap();
            lab.run.jump = Some(at);
            lab.run.running = true;
        } else {
            player.pending_seek = Some(SeekTarget::Opening);
            lab.complete_seek();
        }
        Some(lab)
    }
}
