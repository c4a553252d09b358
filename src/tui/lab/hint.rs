//! Chooses the *hint*, the suggestion above the keys that tells the user what to do next.
//!
//! Most hints lead through the same round for each fault: inject it, watch its *walkthrough* (its
//! key events, and a verdict on the outcome), compare the run with a changed copy, and heal it.
//! The situations are tried in this order. `Situation::hint` has the exceptions, such as a fault
//! that the scenario scheduled, which the user is not asked to heal.
//!
//! | Situation                                                | Hint                          |
//! |----------------------------------------------------------|-------------------------------|
//! | The walkthrough of a repair is playing                   | Watch the repair              |
//! | The walkthrough of a fault is playing                    | Watch the fault               |
//! | The suggested comparison has not been opened             | Compare, after the verdict    |
//! | It has been opened, and the run has violated safety      | Restart                       |
//! | A fault is active                                        | Heal it                       |
//! | The cluster is recovering, or has failed to recover      | Watch the repair, or restart  |
//! | None of these                                            | Inject the next fault         |

use faultlab_analysis::narration::lab_experiments::{self, Comparison, LabExperiment};
use faultlab_analysis::narration::walkthrough::Verdict;
use faultlab_lab::Origin;
use faultlab_lab::assessment::{AssessedFault, Assessment};
use faultlab_protocols::faults;
use faultlab_protocols::oracles::Finding;
use faultlab_sim::FaultId;

use super::Lab;
use crate::tui::overview::focus::Progress;
use crate::tui::overview::footer::next_step_hint::TourStep;

/// The real microseconds for which a repair is watched before the next experiment is suggested.
const REPAIR_US: u64 = 4_000_000;

impl Lab {
    /// Returns the hint. With `None`, the footer makes its own suggestion from the run's state.
    pub(super) fn hint_step(&self, run: &Assessment<'_>) -> Option<TourStep> {
        let step = Situation::of(self, run).hint();
        let Some(advice) = self.activation_advice() else { return step };

        // The newest fault is latent. Advise how to activate it, unless the user has a walkthrough
        // to watch or harm to ask about first, or the fault is still waiting for its trigger.
        let is_watching = matches!(step, Some(TourStep::Watch(_) | TourStep::WatchRepair(_)));
        let has_harm = run.failure().is_some()
            || run.violation().is_some()
            || run.stale_leader_finding().is_some();
        let has_unexplained_harm = has_harm && !self.has_explanations();
        let is_armed = run.faults.last().is_some_and(|fault| fault.is_armed);
        if is_watching || has_unexplained_harm || is_armed {
            step
        } else {
            Some(TourStep::Activate(advice))
        }
    }

    /// Returns the failure classes tried so far, if the hint says to restart. After any other
    /// restart, no class counts as tried.
    pub(crate) fn classes_to_carry_over(&self) -> Option<Vec<&'static str>> {
        let run = self.run.assessment();
        if !matches!(Situation::of(self, &run).hint(), Some(TourStep::Restart)) {
            return None;
        }
        let in_this_run = self.run.faults.iter().map(|(fault, _)| faults::class(&fault.spec).name);
        let in_earlier_runs = self.tour_progress.classes_before_restart.iter().copied();
        Some(in_this_run.chain(in_earlier_runs).collect())
    }

    pub(crate) fn carry_over_classes(&mut self, tried: Vec<&'static str>) {
        self.tour_progress.classes_before_restart = tried;
        self.skip_to_first_response();
    }
}

/// What the narrator is doing.
#[derive(Clone, Copy, PartialEq, Eq)]
enum NarratorState {
    /// It is showing the events that follow the latest fault, or is about to.
    PlayingFault,
    /// The same for the repair of this fault.
    PlayingRepair(FaultId),
    /// It is not showing events, and the latest change to the run, if any, is a fault.
    AfterFault,
    /// It is not showing events, and the latest change is the repair of this fault.
    AfterRepair(FaultId),
}

impl NarratorState {
    fn of(lab: &Lab) -> NarratorState {
        let narrator = &lab.pacing.narrator;
        let is_playing = (narrator.is_searching() && lab.run.running)
            || matches!(narrator.progress(), Some(Progress::StepsShown(_)));
        match (narrator.repaired(), is_playing) {
            (None, true) => NarratorState::PlayingFault,
            (None, false) => NarratorState::AfterFault,
            (Some(fault), true) => NarratorState::PlayingRepair(fault),
            (Some(fault), false) => NarratorState::AfterRepair(fault),
        }
    }
}

/// Whether the user should wait before the next fault, which would otherwise get the blame for what
/// is left of a healed one.
enum Recovery {
    /// The run is playing towards the verdict on the repair of this fault.
    UnderWay(FaultId),
    /// The verdict on the repair is that the harm goes on.
    Failed,
    NothingToAwait,
}

/// The facts from which the hint is chosen.
struct Situation<'a> {
    lab: &'a Lab,
    run: &'a Assessment<'a>,
    narrator: NarratorState,
    /// The experiment that the latest fault counts as. `None` for a fault of the user's own choice.
    experiment: Option<&'static LabExperiment>,
    /// Whether the user has opened a comparison while one was suggested for the latest fault.
    has_compared: bool,
}

impl<'a> Situation<'a> {
    fn of(lab: &'a Lab, run: &'a Assessment<'a>) -> Situation<'a> {
        let compared = lab.tour_progress.compared_fault.as_ref();
        Situation {
            lab,
            run,
            narrator: NarratorState::of(lab),
            experiment: lab.current_lab_experiment(run),
            has_compared: run.faults.last().is_some_and(|latest| compared == Some(&latest.fault)),
        }
    }

    /// Applies the table at the top of this file.
    fn hint(&self) -> Option<TourStep> {
        // After an experiment, the next one is offered without waiting for the whole walkthrough.
        if let NarratorState::PlayingRepair(fault) = self.narrator
            && !self.is_experiment()
        {
            return Some(TourStep::WatchRepair(fault));
        }
        if self.is_watching_fault() {
            return Some(TourStep::Watch(self.exact_experiment()));
        }
        if let Some(comparison) = self.unopened_comparison() {
            let is_due = self.lab.pacing.narrator.has_verdict();
            return Some(if is_due {
                TourStep::Compare(comparison)
            } else {
                TourStep::Watch(None)
            });
        }
        // After a safety violation, the verdict on every later fault would be that violation.
        if self.has_compared && self.run.all_findings().any(Finding::is_safety) {
            return Some(TourStep::Restart);
        }
        if let Some(fault) = self.run.active_fault() {
            return self.should_heal(fault).then_some(TourStep::Heal);
        }
        match self.recovery() {
            Recovery::UnderWay(fault) => Some(TourStep::WatchRepair(fault)),
            Recovery::Failed => Some(TourStep::Restart),
            Recovery::NothingToAwait => self.next_fault_hint(),
        }
    }

    const fn is_experiment(&self) -> bool {
        self.experiment.is_some()
    }

    fn is_watching_fault(&self) -> bool {
        // A user who pauses on a stale leader is asked about the leader instead.
        let is_paused_on_stale_leader = !self.lab.run.running && self.has_unexamined_stale_leader();
        self.narrator == NarratorState::PlayingFault && !is_paused_on_stale_leader
    }

    /// Returns whether a fault of the user's own choice has left a stale leader, and the user has
    /// opened neither an explanation nor a comparison. The footer then suggests asking why.
    fn has_unexamined_stale_leader(&self) -> bool {
        let is_examined = self.has_compared || self.lab.has_explanations();
        if self.is_experiment() || is_examined {
            return false;
        }
        self.run.stale_leader_finding().is_some()
    }

    /// Returns the experiment only if the latest fault is its very own. The experiment's question
    /// may name the target, and would be wrong for the same fault on another node.
    fn exact_experiment(&self) -> Option<&'static LabExperiment> {
        let latest = self.run.faults.last()?;
        self.experiment.filter(|experiment| experiment.matches(self.run, latest))
    }

    /// Returns the comparison that should follow the latest fault's walkthrough.
    fn unopened_comparison(&self) -> Option<&'static Comparison> {
        let has_walkthrough = self.lab.pacing.narrator.walkthrough().is_some();
        if self.narrator == NarratorState::AfterFault && has_walkthrough && !self.has_compared {
            self.lab.suggested_comparison(self.run)
        } else {
            None
        }
    }

    /// Returns whether `fault` is the user's own, and they have seen all that it has to show.
    fn should_heal(&self, fault: &AssessedFault) -> bool {
        let is_users = fault.fault.origin == Origin::User;
        let has_more_to_show = fault.is_armed || self.has_unexamined_stale_leader();
        let walkthrough = self.lab.pacing.narrator.walkthrough();
        let has_events = walkthrough.is_some_and(|walkthrough| !walkthrough.events.is_empty());
        let has_seen_effect = has_events || self.has_compared;
        is_users && has_seen_effect && !has_more_to_show
    }

    /// Returns whether the user is past the experiments, and is going through the failure classes.
    const fn is_trying_classes(&self) -> bool {
        let has_finished_class = self.has_compared && !self.is_experiment();
        has_finished_class || self.lab.tour_progress.is_continued()
    }

    fn recovery(&self) -> Recovery {
        let (NarratorState::PlayingRepair(fault) | NarratorState::AfterRepair(fault)) =
            self.narrator
        else {
            return Recovery::NothingToAwait;
        };
        // An experiment has a shorter wait of its own, in `is_settling`.
        if self.is_experiment() || !self.is_trying_classes() {
            return Recovery::NothingToAwait;
        }
        if !self.lab.pacing.narrator.has_verdict() {
            let is_paused = !self.lab.run.running;
            return if is_paused { Recovery::NothingToAwait } else { Recovery::UnderWay(fault) };
        }
        let is_harm_going_on =
            Verdict::of(self.run, None).is_some_and(|verdict| !verdict.outcome.is_calm());
        if is_harm_going_on { Recovery::Failed } else { Recovery::NothingToAwait }
    }

    /// Suggests the next experiment, or else a failure class that the user has not tried.
    fn next_fault_hint(&self) -> Option<TourStep> {
        let untried_class = TourStep::TryNextClass;
        if self.is_trying_classes() {
            return Some(untried_class);
        }
        let Some(next) = self.lab.untried_lab_experiment(self.run) else {
            return self.is_experiment().then_some(untried_class);
        };

        // Do not suggest an experiment while a failure from the user's own fault goes on.
        if !self.is_experiment() && self.run.failure().is_some_and(|failure| !failure.is_over) {
            return None;
        }
        if self.lab.run.running && self.is_settling() {
            return Some(TourStep::Recover);
        }
        Some(TourStep::Begin(next))
    }

    /// Returns whether the latest fault was healed too recently for the next experiment.
    fn is_settling(&self) -> bool {
        let run = self.run;
        let Some(healed_at) = run.faults.last().and_then(|latest| latest.healed) else {
            return false;
        };
        // `pacing.wait` starts to count only with the first tick after the repair.
        if healed_at == run.now {
            return true;
        }
        run.now < lab_experiments::settled_at(run)
            && self.lab.pacing.wait.is_shorter_than(REPAIR_US)
    }
}
