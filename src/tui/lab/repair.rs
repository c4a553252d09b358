//! The user's own repair of an incident: the run with it, and what the screen says about it.

use super::Lab;
use super::incident_player::{IncidentPlayer, SeekTarget, sample_at};
use crate::english;
use crate::incidents::{Incident, IncidentRun, Obstacle, Repair};
use crate::lab::session::service_samples::PERIOD;
use crate::lab::{FaultStatus, Origin, Scenario, Session};
use crate::sim::{Instant, Span};

/// How long after the present moment a repair acts, so that the sample on the screen stays true.
const DELAY: Span = Span::millis(1);

/// The repairs that a run has.
#[derive(Debug)]
pub(crate) struct Repairs {
    /// Never empty.
    made: Vec<(&'static Repair, Instant)>,
    /// How else the run differs from the baseline.
    pub other_changes: Option<String>,
    /// The run up to the latest repair. It is shown until the new session has got that far.
    pub past: Option<IncidentRun>,
}

impl Repairs {
    /// Finds the repairs in the scenario of a saved run.
    pub fn of(incident: &'static Incident, scenario: &Scenario) -> Option<Repairs> {
        let made = incident.repairs_in(scenario);
        (!made.is_empty()).then_some(Repairs { made, other_changes: None, past: None })
    }

    /// Returns the same repairs, for a run with these other changes.
    pub fn beside(&self, other_changes: Option<String>) -> Repairs {
        Repairs { made: self.made.clone(), other_changes, past: None }
    }

    /// Returns the last sample before the latest repair.
    pub fn sample(&self) -> usize {
        self.made.iter().map(|(_, at)| sample_at(*at)).max().unwrap_or(0)
    }

    fn list(&self, incident: &Incident) -> String {
        let each = |(repair, at): &(&Repair, Instant)| {
            format!("{} at {}", repair.does, incident.clock.label_at(sample_at(*at)))
        };
        english::list(&self.made.iter().map(each).collect::<Vec<_>>(), "and")
    }

    /// Names them, and the run's other changes, in a few words.
    pub fn title(&self, incident: &Incident) -> String {
        let time = incident.clock.label_at(self.sample());
        match (&self.other_changes, self.made.len()) {
            (Some(other), _) => format!("{other}, repaired at {time}"),
            (None, 1) => self.list(incident),
            (None, count) => format!("your {count} repairs"),
        }
    }

    pub fn opening(&self, incident: &Incident) -> String {
        format!("You {}. The model's rules decide what follows.", self.list(incident))
    }

    /// Compares the whole run with the baseline, and says what to bear in mind.
    pub fn result(&self, run: &IncidentRun) -> String {
        let incident = run.incident;
        let Some((latest, _)) = self.made.last() else { return String::new() };
        let Some(figure) = incident.figures.get(&latest.figure) else { return String::new() };
        let own = run.statistic_text(&figure.is);
        let real = incident.actual_run().statistic_text(&figure.is);
        let comparison = if own == real { "as".to_owned() } else { format!("against {real}") };
        let sentence = format!(
            "{}: {own}, {comparison} in the baseline, which models the real day. {}",
            english::capitalised(&figure.label),
            latest.note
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
        let has_repairs = !player.incident.no_repair.is_empty();
        let is_free = self.user_controls_time() && !self.is_comparing() && !self.is_stopped();
        let fits = player.incident.can_measure(self.session.scenario());
        (has_repairs && is_free && fits).then_some(player)
    }

    /// Returns whether the key for healing repairs an incident. The user's own faults come first.
    pub(crate) fn heals_by_repair(&self) -> bool {
        let mut active = self.faults.iter().filter(|(_, status)| *status != FaultStatus::Healed);
        self.repairable_incident().is_some_and(|player| {
            !player.compared_what_ifs.is_empty()
                || active.all(|(fault, _)| fault.origin != Origin::Hand)
        })
    }

    /// Returns what the key for healing would do to the incident, if it is about one.
    pub(crate) fn repair_offer(&self) -> Option<Result<Offer, Obstacle>> {
        if !self.heals_by_repair() {
            return None;
        }
        let player = self.incident.player()?;
        let mut run = player.known(&self.session);
        let mut now = self.session.clock();
        if !self.incident.is_parked() {
            now = Instant(self.shown_sample().min(run.current_sample()) as u64 * PERIOD.0);
            run = run.told_up_to(player.playhead.told);
        }
        let scenario = match &player.compared_what_ifs[..] {
            [] => self.session.scenario().clone(),
            what_ifs => player.incident.scenario_with(what_ifs).ok()?,
        };
        let at = now + DELAY;
        let past = run.until(sample_at(now));
        let found = past.next_repair(&scenario, at);
        Some(found.map(|(repair, scenario)| Offer { repair, scenario, at, past }))
    }

    /// Returns this run with a repair, at the same moment and on the same screen.
    pub(crate) fn repaired(&self, offer: Offer) -> Option<Lab> {
        let earlier = self.incident.player()?;
        let Offer { repair, scenario, at, past } = offer;
        let is_what_if = !earlier.compared_what_ifs.is_empty();
        let session = if is_what_if {
            Session::new(scenario, earlier.incident.seed)
        } else {
            self.session.repeated_in(scenario, at)
        };
        let mut repairs = match &earlier.repairs {
            Some(own) if !is_what_if => own.beside(own.other_changes.clone()),
            _ => Repairs { made: Vec::new(), other_changes: earlier.settings(), past: None },
        };
        repairs.made.retain(|(made, _)| !std::ptr::eq(*made, repair));
        repairs.made.push((repair, at));
        repairs.past = Some(past.told_up_to(usize::MAX));
        let mut lab = Lab::new(session, self.name.clone());
        lab.restart_as(self);
        lab.aim = self.selection();
        lab.show_as_incident(earlier.incident);
        let player = lab.incident.shown_mut()?;
        player.repairs = Some(repairs);
        player.opened_on = earlier.opened_on;
        if self.incident.is_parked() {
            lab.incident.swap();
            lab.jump = Some(at);
        } else {
            player.pending_seek = Some(SeekTarget::Opening);
            lab.complete_seek();
        }
        Some(lab)
    }
}
