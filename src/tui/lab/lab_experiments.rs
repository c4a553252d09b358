//! Suggests the user's next step in the *tour*, a guided sequence of faults on a default cluster.
//!
//! Each protocol has two *experiments*: a fault within its failure model, and one beyond it. After
//! those, the user tries the failure classes. The usual round of steps is:
//!
//! ```text
//! Begin -> Watch -> Compare -> Heal -> Recover -> Begin ...
//! ```
//!
//! A *walkthrough* is the two to four key events (*steps*) that follow a fault or a repair, and a
//! *verdict* on the outcome. A *comparison* reruns the fault with one change, such as a defence
//! against it. The *hint* is the suggestion above the keys. The current step is not stored:
//! `tour_step` derives it from the run and from `TourProgress`.

use super::{Lab, new_branch_message};
use crate::faults;
use crate::lab::assessment::{AssessedFault, Assessment};
use crate::lab::{Fault, Origin, RunCommand};
use crate::narration::lab_experiments::{self, Comparison, LabExperiment, ProtocolExperiments};
use crate::narration::walkthrough::Verdict;
use crate::oracles::Finding;
use crate::sim::script::directive::ScriptLine;
use crate::tui::overview::focus::Progress;
use crate::tui::overview::footer::next_step_hint::TourStep;

pub(crate) const NO_TOUR: &str = "Only a protocol's default cluster has experiments.";
/// The real microseconds for which a repair is watched before the next experiment is suggested.
const REPAIR_US: u64 = 4_000_000;

/// What the run's faults do not tell about the user's progress.
#[derive(Debug, Default)]
pub(super) struct TourProgress {
    pub shown: Vec<ShownLabExperiment>,
    /// The latest fault for which a comparison was suggested, and one has been opened.
    pub compared: Option<Fault>,
    /// The classes that were tried before a violation, if the user has restarted to go on with the
    /// others.
    pub tried: Vec<&'static str>,
}

/// A fault that has had a walkthrough, and the experiment whose events that showed.
#[derive(Debug)]
pub(super) struct ShownLabExperiment {
    pub fault: Fault,
    pub lab_experiment: &'static LabExperiment,
}

/// How far the user has come with the run's latest fault.
#[derive(Clone, Copy, Debug)]
struct FaultProgress {
    /// The experiment that the fault counts as.
    lab_experiment: Option<&'static LabExperiment>,
    /// Whether a walkthrough is telling its events, or is about to.
    is_watching: bool,
    /// Whether the comparison that was suggested for the fault has been opened.
    has_compared: bool,
    /// Whether the hint should invite the user to ask why there is a stale leader.
    asks_about_stale_leader: bool,
}

impl Lab {
    pub(crate) fn tour(&self) -> Option<&'static ProtocolExperiments> {
        if self.user_controls_time() { ProtocolExperiments::offered(&self.session) } else { None }
    }

    /// Returns whether `fault` counts as the experiment: it is the experiment's fault, or it is of
    /// the same variant and its walkthrough has shown the experiment's events.
    fn counts_as(
        &self,
        run: &Assessment<'_>,
        fault: &AssessedFault,
        lab_experiment: &LabExperiment,
    ) -> bool {
        let is_same_variant =
            faults::variant(&fault.fault.spec).name == faults::variant(&lab_experiment.fault).name;
        let has_shown = self
            .tour_progress
            .shown
            .iter()
            .any(|shown| shown.fault == fault.fault && shown.lab_experiment == lab_experiment);
        lab_experiment.matches(run, fault) || (is_same_variant && has_shown)
    }

    fn untried_lab_experiment(&self, run: &Assessment<'_>) -> Option<&'static LabExperiment> {
        let is_tried = |lab_experiment: &LabExperiment| {
            run.faults.iter().any(|fault| self.counts_as(run, fault, lab_experiment))
        };
        self.tour()?.lab_experiments().into_iter().find(|lab_experiment| !is_tried(lab_experiment))
    }

    /// Returns the experiment that the run's latest fault counts as.
    fn current_lab_experiment(&self, run: &Assessment<'_>) -> Option<&'static LabExperiment> {
        let fault = run.faults.last()?;
        let suggested = self.tour()?.lab_experiments();
        suggested.into_iter().find(|lab_experiment| self.counts_as(run, fault, lab_experiment))
    }

    /// Returns the next experiment, or why none can begin.
    pub(crate) fn next_lab_experiment(&self) -> Result<&'static LabExperiment, &'static str> {
        if self.tour().is_none() {
            return Err(NO_TOUR);
        }
        let run = Assessment::with_scene(&self.session, &self.scene);
        let Some(next) = self.untried_lab_experiment(&run) else {
            return Err("This run has had both experiments. Restart it, or change the protocol.");
        };
        if self.has_fault() {
            return Err(
                "Another fault would spoil the experiment. Wait for it to end, or heal it.",
            );
        }
        Ok(next)
    }

    /// Lets the cluster settle, and injects the next experiment's fault. Returns a message, if any.
    pub(crate) fn begin_lab_experiment(&mut self) -> Option<String> {
        let fault = self.next_lab_experiment().ok()?.fault.clone();

        let settled_at =
            lab_experiments::settled_at(&Assessment::with_scene(&self.session, &self.scene));
        // After a rewind, the old future's next command must not happen on the way.
        let start = self.before_next_input(settled_at).max(self.session.clock());
        self.session.advance_to(start, u64::MAX);
        if let Some(reason) = self.session.refusal(&fault) {
            return Some(reason);
        }

        self.reset_target();
        self.running = true;
        self.event = None;
        let new_branch = self.apply(RunCommand::Inject { fault, heal_after: None });
        new_branch.map(|branch| new_branch_message(&branch))
    }

    /// Returns the comparison to suggest for the latest fault: the tour's own if the fault counts
    /// as the experiment beyond the failure model, or else the defence against the fault's class.
    pub(super) fn suggested_comparison(&self, run: &Assessment<'_>) -> Option<&'static Comparison> {
        // Suggest nothing in a lesson or a talk, or if the scenario schedules faults. Those are
        // meant to show something else.
        if !self.user_controls_time() || !self.session.scenario().faults.is_empty() {
            return None;
        }
        let tour = ProtocolExperiments::of(&self.session)?;
        let latest = run.faults.last()?;

        // What a script has forced after the fault may not fit the other run.
        let later_inputs = self.session.journal().iter().filter(|timed| timed.at > latest.fault.at);
        let mut later_cues = later_inputs.filter_map(|timed| ScriptLine::from_input(&timed.input));
        if later_cues.any(|cue| !cue.sentence.only_moves_clock()) {
            return None;
        }

        if self.tour().is_some() && self.counts_as(run, latest, &tour.beyond) {
            return tour.comparison.as_ref();
        }

        // Another active fault would spoil it.
        let oldest_active = run.faults.iter().find(|fault| fault.healed.is_none());
        let is_alone = oldest_active.is_some_and(|oldest| oldest.fault.id == latest.fault.id);
        if is_alone && latest.activated.is_some() { tour.defence(run, latest) } else { None }
    }

    /// Returns the classes tried so far, if the hint says to restart. Any other restart begins
    /// anew.
    pub(crate) fn classes_to_carry_over(&self) -> Option<Vec<&'static str>> {
        let run = Assessment::with_scene(&self.session, &self.scene);
        if !matches!(self.tour_step(&run), Some(TourStep::Restart)) {
            return None;
        }
        let tried_in_this_run =
            self.faults.iter().map(|(fault, _)| faults::class(&fault.spec).name);
        Some(tried_in_this_run.chain(self.tour_progress.tried.iter().copied()).collect())
    }

    pub(crate) fn carry_over_classes(&mut self, tried: Vec<&'static str>) {
        self.tour_progress.tried = tried;
        self.skip_to_first_response();
    }

    /// Returns what the hint has to say, if not just what to heal or to inject next.
    pub(super) fn hint_step(&self, run: &Assessment<'_>) -> Option<TourStep> {
        if let Some(offer) = self.repair_offer() {
            return Some(TourStep::Repair(offer.ok().map(|offer| offer.repair)));
        }
        let step = self.tour_step(run);
        let Some(advice) = self.activation_advice() else { return step };

        // The newest fault is latent. Advise how to activate it, unless the user has a walkthrough
        // to watch or harm to ask about first, or the fault is still waiting for its trigger.
        let is_watching = matches!(step, Some(TourStep::Watch(_) | TourStep::WatchRepair(_)));
        let has_harm = run.failure().is_some()
            || run.violation().is_some()
            || run.stale_leader_finding().is_some();
        let has_unexplained_harm = has_harm && self.chains.is_empty();
        let is_armed = run.faults.last().is_some_and(|fault| fault.is_armed);
        if is_watching || has_unexplained_harm || is_armed {
            step
        } else {
            Some(TourStep::Activate(advice))
        }
    }

    /// Returns what the hint has to say about the experiments, if anything.
    pub(super) fn tour_step(&self, run: &Assessment<'_>) -> Option<TourStep> {
        let progress = self.fault_progress(run);
        if let Some(step) = self.walkthrough_step(run, progress) {
            return Some(step);
        }
        // After a safety violation, every later verdict would be about it, so suggest a restart.
        if progress.has_compared && run.all_findings().any(Finding::is_safety) {
            return Some(TourStep::Restart);
        }
        match run.active_fault() {
            Some(fault) => self.suggests_healing(fault, progress).then_some(TourStep::Heal),
            None => self
                .step_after_repair(run, progress)
                .or_else(|| self.step_between_faults(run, progress)),
        }
    }

    fn fault_progress(&self, run: &Assessment<'_>) -> FaultProgress {
        let narrator = &self.pacing.narrator;
        let lab_experiment = self.current_lab_experiment(run);
        let is_watching = (narrator.is_searching() && self.running)
            || matches!(narrator.stage(), Some(Progress::Events(_)));
        let compared_fault = self.tour_progress.compared.as_ref();
        let has_compared =
            run.faults.last().is_some_and(|latest| compared_fault == Some(&latest.fault));
        // That question takes the place of the tour's step while playback is paused, and after the
        // verdict.
        let asks_about_stale_leader = lab_experiment.is_none()
            && run.stale_leader_finding().is_some()
            && self.chains.is_empty()
            && !has_compared;
        FaultProgress { lab_experiment, is_watching, has_compared, asks_about_stale_leader }
    }

    /// Suggests watching the walkthrough, and then opening the comparison that goes with it.
    fn walkthrough_step(&self, run: &Assessment<'_>, progress: FaultProgress) -> Option<TourStep> {
        let narrator = &self.pacing.narrator;
        if let Some(fault) = narrator.repaired() {
            // The next experiment does not wait for the whole walkthrough of a repair.
            let waits = progress.is_watching && progress.lab_experiment.is_none();
            return waits.then_some(TourStep::WatchRepair(fault));
        }

        if progress.is_watching {
            if progress.asks_about_stale_leader && !self.running {
                return None;
            }
            // An experiment's question may name its target, so it needs that very fault.
            let exact_lab_experiment = progress.lab_experiment.filter(|lab_experiment| {
                run.faults.last().is_some_and(|latest| lab_experiment.matches(run, latest))
            });
            return Some(TourStep::Watch(exact_lab_experiment));
        }

        if progress.has_compared {
            return None;
        }
        let narration = narrator.narration.as_ref()?;
        let comparison = self.suggested_comparison(run)?;
        Some(if narration.has_verdict() {
            TourStep::Compare(comparison)
        } else {
            TourStep::Watch(None)
        })
    }

    /// Returns whether to suggest healing `fault`: it is the user's own, they have seen its effect,
    /// and the hint has nothing else to ask.
    fn suggests_healing(&self, fault: &AssessedFault, progress: FaultProgress) -> bool {
        let walkthrough = self.pacing.narrator.walkthrough();
        let has_steps = walkthrough.is_some_and(|walkthrough| !walkthrough.events.is_empty());
        let has_seen_effect = has_steps || progress.has_compared;
        let is_users = fault.fault.origin == Origin::Hand;
        has_seen_effect && is_users && !fault.is_armed && !progress.asks_about_stale_leader
    }

    /// Holds the user back until the run has recovered from a repaired fault. The next fault would
    /// get the blame for what is left of this one.
    fn step_after_repair(&self, run: &Assessment<'_>, progress: FaultProgress) -> Option<TourStep> {
        let repaired = self.pacing.narrator.repaired()?;
        let is_guided = progress.has_compared || !self.tour_progress.tried.is_empty();
        if !is_guided || progress.lab_experiment.is_some() {
            return None;
        }
        if !self.pacing.narrator.has_verdict() {
            return self.running.then_some(TourStep::WatchRepair(repaired));
        }
        let verdict = Verdict::of(run, None)?;
        if verdict.outcome.is_calm() { None } else { Some(TourStep::Restart) }
    }

    /// Suggests what to do next while no fault is active.
    fn step_between_faults(
        &self,
        run: &Assessment<'_>,
        progress: FaultProgress,
    ) -> Option<TourStep> {
        let was_lab_experiment = progress.lab_experiment.is_some();
        let has_finished_class = progress.has_compared && !was_lab_experiment;
        if has_finished_class || !self.tour_progress.tried.is_empty() {
            return Some(TourStep::Done);
        }
        let Some(next) = self.untried_lab_experiment(run) else {
            return was_lab_experiment.then_some(TourStep::Done);
        };

        // Do not suggest an experiment while a failure from the user's own fault goes on.
        if !was_lab_experiment && run.failure().is_some_and(|failure| !failure.is_over) {
            return None;
        }
        if self.running && self.is_settling(run) {
            return Some(TourStep::Recover);
        }
        Some(TourStep::Begin(next))
    }

    /// Returns whether the latest fault was healed too recently for the next experiment.
    fn is_settling(&self, run: &Assessment<'_>) -> bool {
        let Some(healed_at) = run.faults.last().and_then(|latest| latest.healed) else {
            return false;
        };
        // The wait begins only with the first tick after the repair.
        if healed_at == run.now {
            return true;
        }
        run.now < lab_experiments::settled_at(run) && self.pacing.wait.is_shorter_than(REPAIR_US)
    }
}
