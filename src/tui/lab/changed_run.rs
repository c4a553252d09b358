//! The run with other settings: opening it as a comparison, and going on in it.

use super::Lab;
use super::incident_player::SeekTarget;
use crate::causes::RunVariant;
use crate::english;
use crate::lab::scenario::overrides;
use crate::lab::scenario::script::validate;
use crate::lab::session::same_targets::for_rerun;
use crate::lab::session::scenario_variant::retitled;
use crate::lab::what_if::dial::Dial;
use crate::lab::what_if::settings::{Settings, outage_time};
use crate::lab::{Change, Fault, Scenario};
use crate::sim::kernel::director::{Clock, Director};
use crate::sim::script::Sentence;
use crate::sim::{Instant, Span};

/// How long before its fault the run with a fix begins to play.
const LEAD: Span = Span::millis(20);

/// Where a run comes from, if it is a changed copy of another.
#[derive(Debug, Default)]
pub(super) struct Lineage {
    /// The run that Esc returns to.
    pub earlier: Option<Box<Lab>>,
    /// The scenario for a restart. The run's own has the user's earlier commands scheduled in it.
    scenario: Option<Box<Scenario>>,
    /// Whether this run has been saved. That does not save the earlier one.
    pub was_saved: bool,
}

/// Typed settings under their full names, with the old values and with the new.
struct Description {
    /// The names for the unchanged run, longest first. Empty if an old value is unknown.
    before: Vec<String>,
    after: String,
    new_values: String,
}

impl Description {
    fn of(settings: &Settings, text: &str) -> Description {
        let mut after = Vec::new();
        let mut before = Vec::new();
        let mut values = Vec::new();
        let mut new_values = Vec::new();
        for (path, value) in overrides::settings(text).flat_map(overrides::parts) {
            let present = settings.find(path);
            after.push(format!("{} = {value}", present.as_ref().map_or(path, |own| &own.name)));
            new_values.push(value);
            if let Some(present) = present {
                before.push(format!("{} = {}", present.name, present.shown()));
                values.push(present.shown().to_owned());
            }
        }
        let forms = vec![
            format!("this run, with {}", before.join(", ")),
            format!("this run ({})", values.join(", ")),
        ];
        let is_known = before.len() == after.len();
        Description {
            before: if is_known { forms } else { Vec::new() },
            after: after.join(", "),
            new_values: new_values.join(", "),
        }
    }
}

impl Lab {
    /// Compares the run with one that has the comma-separated settings in `text`.
    pub(crate) fn compare_settings(&mut self, settings: &Settings, text: &str) -> Option<()> {
        let Description { before, after, new_values } = Description::of(settings, text);
        let change = Change::Setting(text.to_owned());
        self.open_comparison(&RunVariant::Named(format!("with {after}"), change))?;
        self.compared.own_names = before;
        self.compared.other_names =
            vec![format!("with {after}"), format!("other run ({new_values})")];
        self.compared.dial = Dial::of(text);
        self.details = false;
        Some(())
    }

    /// Returns the incident with other settings. Its own screen compares it with the baseline.
    pub(crate) fn changed_incident(&self, settings: &Settings, text: &str) -> Option<Lab> {
        let earlier = self.incident.shown()?;
        let incident = earlier.incident;
        let change = Change::Setting(text.to_owned());
        let session = change.start(&for_rerun(&self.session), None, self.session.seed())?;
        let mut lab = Lab::new(session, self.name.clone());
        lab.show_as_incident(incident);
        let player = lab.incident.shown_mut()?;
        let mut description = Description::of(settings, text).after;
        if let Ok((_, value)) = overrides::parts(text)
            && let Some(real) = outage_time(value)
        {
            description = format!("{description} ({real} of the outage)");
        }
        player.repairs =
            earlier.repairs.as_ref().map(|repairs| repairs.beside(Some(description.clone())));
        player.typed_settings = Some(description);
        player.pending_seek = Some(SeekTarget::Opening);
        lab.compared.dial = Dial::of(text);
        Some(lab)
    }

    /// Starts the run again with the best fix, and with the faults that came after its search too.
    pub(crate) fn with_best_fix(&self) -> Option<(Lab, &Change)> {
        let fix = self.remedy_search()?.best.as_ref()?;
        let run = &self.session;
        let mut session = fix.start(&for_rerun(run), run.custom_protocol(), run.seed())?;
        // The user's sentences are over before the run plays, but a file's script is theirs to play.
        let said = run.commands().iter().rfind(|(_, command)| command.sentence().is_some());
        if let Some((at, _)) = said {
            session.advance_to(if self.is_stopped() { run.clock() } else { *at }, u64::MAX);
        }
        let mut lab = Lab::new(session, self.name.clone());
        lab.running = !lab.is_stopped();
        lab.lineage.scenario = fix.apply(self.scenario_for_restart()).map(retitled).map(Box::new);
        if !run.scenario().is_scripted() && !lab.is_stopped() {
            let start = self.first_cause().map(|fault| Instant(fault.at.0.saturating_sub(LEAD.0)));
            lab.jump = start.filter(|start| *start > lab.session.clock());
        }
        Some((lab, fix))
    }

    /// Returns the earliest of the faults that the latest explanation blames.
    fn first_cause(&self) -> Option<&Fault> {
        let blamed = &self.chains.first()?.faults;
        let faults = self.faults.iter().map(|(fault, _)| fault);
        faults
            .filter(|fault| blamed.iter().any(|named| named.fault == fault.id))
            .min_by_key(|fault| fault.at)
    }

    /// Returns whether the causes of the open explanation, or its fixes, are still being tested.
    pub(crate) fn awaits_fix(&self) -> bool {
        self.why.is_waiting
            || self.inquiry.is_some()
            || self.remedy_search().is_some_and(|search| !search.is_known())
    }

    /// Returns why the user cannot act on the other run yet.
    pub(crate) fn comparison_delay(&self) -> Option<&'static str> {
        let is_late = self.is_comparing() && self.compared.is_catching_up;
        is_late.then_some("The other run is still catching up. Wait for it, or leave it.")
    }

    /// Returns why the user cannot go on in the other run.
    pub(crate) fn continuation_refusal(&self) -> Option<&'static str> {
        if !self.is_comparing() {
            Some("There is no other run. Open a comparison first.")
        } else if self.compared.change.is_none() {
            Some("To go on without a fault, rewind to before it, or heal it.")
        } else {
            self.comparison_delay()
        }
    }

    /// Returns the other run of the comparison as a run of its own, and its description.
    pub(crate) fn continuation(&self) -> Option<(Lab, String)> {
        let other = self.comparison()?;
        let change = self.compared.change.as_ref()?;
        let mut session = other.twin.session.clone();
        session.advance_to(self.session.clock(), u64::MAX);
        let mut lab = Lab::new(session, self.name.clone());
        lab.running = self.running;
        lab.lineage.scenario =
            change.apply(self.scenario_for_restart()).map(retitled).map(Box::new);
        Some((lab, other.name.clone()))
    }

    /// Keeps the run that this one has replaced.
    pub(crate) fn keep_earlier(&mut self, mut earlier: Box<Lab>) {
        self.earlier_classes = earlier.injected_classes();
        earlier.close_comparison();
        earlier.running = false;
        self.lineage.earlier = Some(earlier);
    }

    pub(crate) const fn has_earlier(&self) -> bool {
        self.lineage.earlier.is_some()
    }

    pub(crate) const fn take_earlier(&mut self) -> Option<Box<Lab>> {
        self.lineage.earlier.take()
    }

    /// Makes a restart of this run the same as one of `other`.
    pub(super) fn restart_as(&mut self, other: &Lab) {
        self.lineage.scenario = Some(Box::new(other.scenario_for_restart().clone()));
    }

    pub(crate) fn scenario_for_restart(&self) -> &Scenario {
        self.lineage.scenario.as_deref().unwrap_or(self.session.scenario())
    }

    /// Says how a script keeps the comparison from showing what the change does.
    pub(super) fn script_warning(&self) -> Option<String> {
        self.failed_line().or_else(|| self.forced_timeout())
    }

    /// Names a timeout that a script fires after a fault, if the protocol's timers were changed.
    fn forced_timeout(&self) -> Option<String> {
        let Change::Setting(text) = self.compared.change.as_ref()? else { return None };
        let other = self.comparison()?.twin.session.scenario();
        let mut settings = overrides::settings(text).flat_map(overrides::parts);
        let has_duration =
            settings.any(|(_, value)| value.split("..").all(|end| Span::parse(end).is_ok()));
        if !has_duration || other.protocol == self.session.scenario().protocol {
            return None;
        }
        let injected = self.session.fault_history(self.faults.first()?.0.id).injected;
        let (cue, _) = self.session.director()?.begun.iter().find(|(cue, record)| {
            *record > injected
                && matches!(cue.sentence, Sentence::Fire { who, .. } if who.is_node())
        })?;
        Some(format!(
            "The script forces \"{}\" in both runs, however long the timer is. To test the timer, \
             start before that and inject the fault yourself.",
            cue.sentence
        ))
    }

    /// Names the first line of a script that acts in this run, but not in the changed one.
    fn failed_line(&self) -> Option<String> {
        self.compared.change.as_ref()?;
        let other = &self.comparison()?.twin.session;
        let director = other.director()?;
        let mut misses = director.misses.clone();
        // A rule may still get its message while others are in flight.
        if director.is_quiet() || director.clock == Clock::Running {
            misses = director.idle_lines().collect();
        }
        let own = self.session.director().map(idle_sentences).unwrap_or_default();
        misses
            .retain(|(line, _)| sentence(director, *line).is_some_and(|said| !own.contains(&said)));
        let (index, miss) = misses.into_iter().min_by_key(|(line, _)| *line)?;
        let title = english::capitalised(&other.scenario().script().nth(index)?.title(index));
        Some(format!("{title} fails in the other run: {}.", validate::describe(&miss).message))
    }
}

fn sentence(director: &Director, line: usize) -> Option<&Sentence> {
    director.begun.iter().find(|(cue, _)| cue.line == line).map(|(cue, _)| &cue.sentence)
}

fn idle_sentences(director: &Director) -> Vec<&Sentence> {
    director.idle_lines().filter_map(|(line, _)| sentence(director, line)).collect()
}
