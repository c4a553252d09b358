//! Leads through the protocol's two experiments and the failure classes, each with its comparison.

use super::{Lab, new_branch_message};
use crate::faults;
use crate::lab::assessment::{AssessedFault, Assessment};
use crate::lab::{Fault, Origin, RunCommand};
use crate::narration::lab_experiments::{self, Comparison, LabExperiment, Tour};
use crate::narration::walkthrough::Verdict;
use crate::oracles::Finding;
use crate::sim::Instant;
use crate::sim::script::directive::Cue;
use crate::tui::overview::focus::{Narration, Stage};
use crate::tui::overview::footer::next_step_hint::TourStep;
use crate::tui::views::view_inputs::Selection;

pub(crate) const NO_TOUR: &str = "Only a protocol's default cluster has experiments.";
/// The real microseconds for which a repair is watched before the next experiment is suggested.
const REPAIR_US: u64 = 4_000_000;

/// What the run's faults do not tell about the user's progress.
#[derive(Debug, Default)]
pub(super) struct TourProgress {
    /// The faults that have had a walkthrough, each with the experiment whose events it showed.
    pub shown: Vec<(Fault, &'static LabExperiment)>,
    /// The latest fault for which a comparison was suggested, and one has been opened.
    pub compared: Option<Fault>,
    /// The classes that were tried before a violation, if the user has restarted to go on with the others.
    pub tried: Vec<&'static str>,
}

impl Lab {
    pub(crate) fn tour(&self) -> Option<&'static Tour> {
        Tour::offered(&self.session).filter(|_| self.user_controls_time())
    }

    /// Returns whether a fault is the experiment's, or one of its variant that has shown the same.
    fn counts_as(
        &self,
        run: &Assessment<'_>,
        fault: &AssessedFault,
        experiment: &LabExperiment,
    ) -> bool {
        let is_alike =
            faults::variant(&fault.fault.spec).name == faults::variant(&experiment.fault).name;
        let has_shown =
            self.tour_progress.shown.iter().any(|it| it.0 == fault.fault && it.1 == experiment);
        experiment.matches(run, fault) || is_alike && has_shown
    }

    fn untried_lab_experiment(&self, run: &Assessment<'_>) -> Option<&'static LabExperiment> {
        let is_new =
            |it: &&LabExperiment| !run.faults.iter().any(|fault| self.counts_as(run, fault, it));
        self.tour()?.lab_experiments().into_iter().find(is_new)
    }

    /// Returns the next experiment, or why none can begin.
    pub(crate) fn next_lab_experiment(&self) -> Result<&'static LabExperiment, &'static str> {
        self.tour().ok_or(NO_TOUR)?;
        match self.untried_lab_experiment(&Assessment::with_scene(&self.session, &self.scene)) {
            None => Err("This run has had both experiments. Restart it, or change the protocol."),
            Some(_) if self.has_fault() => {
                Err("Another fault would spoil the experiment. Wait for it to end, or heal it.")
            }
            Some(next) => Ok(next),
        }
    }

    /// Lets the cluster settle, and injects the next experiment's fault. Returns a message, if any.
    pub(crate) fn begin_lab_experiment(&mut self) -> Option<String> {
        let fault = self.next_lab_experiment().ok()?.fault.clone();
        let settled =
            lab_experiments::settled_at(&Assessment::with_scene(&self.session, &self.scene));
        // After a rewind, the old future's next command must not happen on the way.
        let before_input = self.session.next_input().map(|it| Instant(it.at.0.saturating_sub(1)));
        let start = before_input.map_or(settled, |at| at.min(settled));
        self.session.advance_to(start.max(self.session.clock()), u64::MAX);
        if let Some(reason) = self.session.refusal(&fault) {
            return Some(reason);
        }
        self.aim = Selection::Nothing;
        self.mark = None;
        (self.running, self.event) = (true, None);
        self.apply(RunCommand::Inject { fault, heal_after: None }).map(|it| new_branch_message(&it))
    }

    /// Returns the comparison for the latest fault: the tour's if the fault has shown the limit that
    /// this is about, or else the defence against its class.
    pub(super) fn suggested_comparison(&self, run: &Assessment<'_>) -> Option<&'static Comparison> {
        // A scenario with faults of its own has a point of its own.
        if !self.user_controls_time() || !self.session.scenario().faults.is_empty() {
            return None;
        }
        let tour = Tour::of(&self.session)?;
        let fault = run.faults.last()?;
        // What a script has forced after the fault may not fit the other run.
        let mut later = self.session.journal().iter().filter(|timed| timed.at > fault.fault.at);
        if later
            .any(|timed| Cue::of(&timed.input).is_some_and(|cue| !cue.sentence.only_moves_clock()))
        {
            return None;
        }
        if self.tour().is_some() && self.counts_as(run, fault, &tour.beyond) {
            return tour.comparison.as_ref();
        }
        // Another active fault would spoil it.
        let mut active = run.faults.iter().filter(|fault| fault.healed.is_none());
        let is_alone = active.next().is_some_and(|first| first.fault.id == fault.fault.id);
        if is_alone && fault.activated.is_some() { tour.defence(run, fault) } else { None }
    }

    /// Returns the classes tried so far, if the hint says to restart. Any other restart begins anew.
    pub(crate) fn classes_to_carry_over(&self) -> Option<Vec<&'static str>> {
        let run = Assessment::with_scene(&self.session, &self.scene);
        if !matches!(self.tour_step(&run), Some(TourStep::Restart)) {
            return None;
        }
        let own = self.faults.iter().map(|(fault, _)| faults::class(&fault.spec).name);
        Some(own.chain(self.tour_progress.tried.iter().copied()).collect())
    }

    pub(crate) fn go_on_after(&mut self, tried: Vec<&'static str>) {
        self.tour_progress.tried = tried;
        self.skip_to_first_response();
    }

    /// Returns what the hint has to say, if not just what to heal or to inject next.
    pub(super) fn hint_step(&self, run: &Assessment<'_>) -> Option<TourStep> {
        if let Some(offer) = self.repair_offer() {
            return Some(TourStep::Repair(offer.ok().map(|offer| offer.repair)));
        }
        let step = self.tour_step(run);
        let is_watching = matches!(step, Some(TourStep::Watch(_) | TourStep::WatchRepair(_)));
        let has_harm = run.failure().is_some()
            || run.violation().is_some()
            || run.stale_leader_finding().is_some();
        let has_question = has_harm && self.chains.is_empty();
        let is_armed = run.faults.last().is_some_and(|fault| fault.is_armed);
        match self.activation_advice() {
            Some(advice) if !(is_watching || has_question || is_armed) => {
                Some(TourStep::Activate(advice))
            }
            _ => step,
        }
    }

    /// Returns what the hint has to say about the experiments, if anything.
    pub(super) fn tour_step(&self, run: &Assessment<'_>) -> Option<TourStep> {
        let (latest, told) = (run.faults.last(), self.pacing.narrator.narration.as_ref());
        let experiments = || self.tour().into_iter().flat_map(Tour::lab_experiments);
        let experiment =
            latest.and_then(|fault| experiments().find(|it| self.counts_as(run, fault, it)));
        let is_told = self.pacing.narrator.is_searching() && self.running
            || told.is_some_and(|told| matches!(told.stage, Stage::Events(_)));
        let repaired = self.pacing.narrator.repaired();
        // The next experiment does not wait for the whole walkthrough of a repair.
        if let Some(fault) = repaired
            && is_told
            && experiment.is_none()
        {
            return Some(TourStep::WatchRepair(fault));
        }
        let has_compared =
            latest.is_some_and(|fault| self.tour_progress.compared.as_ref() == Some(&fault.fault));
        // A stale leader has a question of its own, for a pause and for after the verdict.
        let has_question = experiment.is_none()
            && run.stale_leader_finding().is_some()
            && self.chains.is_empty()
            && !has_compared;
        if is_told && repaired.is_none() && (self.running || !has_question) {
            // A question may name the experiment's own target.
            return Some(TourStep::Watch(
                latest.and_then(|fault| experiment.filter(|it| it.matches(run, fault))),
            ));
        }
        if !has_compared
            && !is_told
            && repaired.is_none()
            && let Some(told) = told
            && let Some(comparison) = self.suggested_comparison(run)
        {
            return Some(if told.has_verdict() {
                TourStep::Compare(comparison)
            } else {
                TourStep::Watch(None)
            });
        }
        // Every later verdict of this run would be about that violation.
        if has_compared && run.all_findings().any(Finding::is_safety) {
            return Some(TourStep::Restart);
        }
        // The next fault would get the blame for what is left of this one.
        let is_guided = has_compared || !self.tour_progress.tried.is_empty();
        if is_guided && repaired.is_some() && run.active_fault().is_none() && experiment.is_none() {
            let has_verdict = told.is_some_and(Narration::has_verdict);
            if has_verdict && Verdict::of(run, None).is_some_and(|own| !own.outcome.is_calm()) {
                return Some(TourStep::Restart);
            }
            if !has_verdict && self.running {
                return repaired.map(TourStep::WatchRepair);
            }
        }
        // The wait begins only with the first tick after the repair.
        let is_settling = latest.and_then(|it| it.healed).is_some_and(|at| {
            at == run.now
                || run.now < lab_experiments::settled_at(run)
                    && self.pacing.wait.is_shorter_than(REPAIR_US)
        });
        match (run.active_fault(), self.untried_lab_experiment(run)) {
            (Some(fault), _) => {
                let has_steps = told.is_some_and(|told| !told.walkthrough.events.is_empty());
                let is_own = fault.fault.origin == Origin::Hand && !fault.is_armed;
                ((has_steps || has_compared) && is_own && !has_question).then_some(TourStep::Heal)
            }
            (None, _) if has_compared && experiment.is_none() => Some(TourStep::Done),
            (None, _) if !self.tour_progress.tried.is_empty() => Some(TourStep::Done),
            (None, None) => experiment.map(|_| TourStep::Done),
            // The harm of a fault of the user's own comes first.
            (None, _) if experiment.is_none() && run.failure().is_some_and(|it| !it.is_over) => {
                None
            }
            (None, _) if is_settling && self.running => Some(TourStep::Recover),
            (None, Some(next)) => Some(TourStep::Begin(next)),
        }
    }
}
