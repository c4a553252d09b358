//! The user's own repair of an incident (a real outage): the run with it, and what the screen says.
//!
//! The incident's file lists the possible repairs. Making one starts a new session whose scenario
//! has the repair scheduled at the present moment. At the end, the result is compared with the
//! *baseline*, the run that models the real day.

use faultlab_lab::incidents::{Incident, IncidentRun, Obstacle, Repair, RepairHistory};
use faultlab_lab::{FaultStatus, Origin, Scenario};
use faultlab_sim::{Instant, Span};
use faultlab_support::english;

use super::player::{IncidentPlayer, SeekTarget, sample_at, time_of_sample};
use crate::tui::lab::Lab;
use crate::tui::screen::{Screens, State};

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
pub(super) struct RepairOffer {
    pub repair: &'static Repair,
    scenario: Scenario,
    at: Instant,
    past: IncidentRun,
}

impl IncidentPlayer {
    /// Returns whether the user is free to repair the incident, and its file says how.
    pub(crate) fn is_repairable(&self, lab: &Lab) -> bool {
        // `no_repair` holds the reasons for the times at which no repair is possible. A file
        // without any does not support repairs.
        let has_repairs = !self.incident.no_repair.is_empty();
        let user_may_act =
            lab.user_controls_time() && !lab.is_comparing() && !lab.is_in_manual_mode();
        has_repairs && user_may_act && self.incident.can_measure(lab.session().scenario())
    }

    /// Returns whether the key for healing repairs the incident. The user's own faults come first.
    pub(crate) fn heals_by_repair(&self, lab: &Lab) -> bool {
        let mut active = lab.run.faults.iter().filter(|(_, status)| *status != FaultStatus::Healed);
        let has_user_fault = active.any(|(fault, _)| fault.origin == Origin::User);
        self.is_repairable(lab) && !has_user_fault
    }

    /// Says that the last fault is healed, which does not end an incident.
    pub(crate) fn all_healed_message(&self, lab: &Lab) -> &'static str {
        if self.is_repairable(lab) {
            "Your own faults are healed."
        } else {
            "No fault is left. Healing undoes neither a command nor the harm done."
        }
    }

    /// Returns the repair that the key for healing would make, or what prevents it. Returns `None`
    /// if the key heals a fault as usual.
    pub(super) fn repair_offer(&self, lab: &Lab) -> Option<Result<RepairOffer, Obstacle>> {
        if !self.heals_by_repair(lab) {
            return None;
        }

        // While the story is shown, the present is where its playhead is.
        let whole_run = self.known_run(lab.session());
        let (now, run) = if self.is_parked {
            (lab.session().clock(), whole_run)
        } else {
            let sample = self.shown_sample(lab).min(whole_run.current_sample());
            (time_of_sample(sample), whole_run.told_up_to(self.playhead.steps_told))
        };

        let at = now + DELAY;
        let past = run.until(sample_at(now));
        let next_repair = past.next_repair(lab.session().scenario(), at);
        Some(next_repair.map(|(repair, scenario)| RepairOffer { repair, scenario, at, past }))
    }

    /// Returns the run with a repair, at the same moment and on the same screen.
    fn repaired(&self, old_lab: &Lab, offer: RepairOffer) -> Screens {
        let RepairOffer { repair, scenario, at, past } = offer;
        let mut repairs = match &self.repairs {
            Some(earlier) => earlier.with_changes(earlier.other_changes.clone()),
            None => Repairs { made: Vec::new(), other_changes: self.settings(), past: None },
        };
        repairs.add(repair, at);
        // Count every step before the repair as told.
        repairs.past = Some(past.told_up_to(usize::MAX));

        let (mut lab, mut player) =
            self.with_session(old_lab, old_lab.session().repeated_in(scenario, at));
        lab.restart_as(old_lab);
        lab.run.selection = old_lab.run.selection;
        lab.guidance.preselected = old_lab.guidance.preselected;
        player.repairs = Some(repairs);
        player.menu = self.menu.clone();

        if self.is_parked {
            player.is_parked = true;
            player.guide(&mut lab);
            lab.run.jump = Some(at);
            lab.run.running = true;
        } else {
            player.start_seek(&mut lab, SeekTarget::Opening);
        }
        super::screens(lab, Some(player))
    }
}

/// Replaces an incident's run with one that is repaired at this moment, or says why it cannot be.
pub(crate) fn repair(state: &mut State) {
    let (Some(lab), Some(player)) = (state.lab(), state.stack.get::<IncidentPlayer>()) else {
        return;
    };
    match player.repair_offer(lab) {
        Some(Ok(offer)) => {
            // The incident's own screen reports the repair, but the lab does not.
            let message = player.is_parked.then(|| format!("You {}.", offer.repair.does));
            state.open_changed_run(player.repaired(lab, offer));
            if let Some(message) = message {
                state.show_toast(message);
            }
        }
        Some(Err(Obstacle::UnderWay)) => state.show_toast("That repair is under way already."),
        Some(Err(Obstacle::Stated(reason))) => state.show_toast(reason),
        None => {}
    }
}
