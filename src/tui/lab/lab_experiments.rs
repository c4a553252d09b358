//! The two *experiments* that the lab offers on a protocol's default cluster.
//!
//! The first injects a fault within the protocol's failure model, and the second a fault beyond it.
//! This module finds out which of them the user has tried, and starts the next. `hint` prompts the
//! user to do so.

use std::collections::BTreeSet;

use faultlab_analysis::narration::lab_experiments::{
    self, Comparison, LabExperiment, ProtocolExperiments,
};
use faultlab_lab::assessment::{AssessedFault, Assessment};
use faultlab_lab::{Fault, Origin, RunCommand, Session};
use faultlab_protocols::faults;

use super::guidance::NoGuide;
use super::{Lab, new_branch_message};

pub(crate) const NO_TOUR: &str = "Only a protocol's default cluster has experiments.";

/// The user's progress in the *tour*, which is the two experiments and then each failure class.
/// It holds only what cannot be read from the run itself.
#[derive(Debug, Default)]
pub(super) struct TourProgress {
    pub shown: Vec<ShownLabExperiment>,
    /// The latest fault for which the user opened a comparison while one was suggested.
    pub compared_fault: Option<Fault>,
    /// The failure classes tried in earlier runs, if the user has restarted as the hint suggested.
    pub classes_before_restart: Vec<&'static str>,
    /// The digit keys of the failure classes that the user injected in any earlier run.
    pub earlier_classes: BTreeSet<char>,
}

impl TourProgress {
    /// Returns whether this run continues the tour of an earlier run.
    pub(crate) const fn is_continued(&self) -> bool {
        !self.classes_before_restart.is_empty()
    }
}

/// Records that the lab has narrated `fault` with the events of `lab_experiment`.
#[derive(Debug)]
pub(super) struct ShownLabExperiment {
    pub fault: Fault,
    pub lab_experiment: &'static LabExperiment,
}

impl Lab {
    /// Returns the digit keys of the fault classes that the user has injected, in this run or
    /// earlier.
    pub(crate) fn injected_classes(&self) -> BTreeSet<char> {
        let mut digits = self.tour_progress.earlier_classes.clone();
        for (fault, _) in &self.run.faults {
            if fault.origin == Origin::User {
                digits.insert(faults::class(&fault.spec).digit);
            }
        }
        digits
    }

    /// Starts again with another session, as a new lab does. The classes tried so far are kept.
    pub(crate) fn start_over(&mut self, session: Session) {
        let earlier_classes = std::mem::take(&mut self.tour_progress.earlier_classes);
        *self = Lab::new(session, self.name.clone());
        self.tour_progress.earlier_classes = earlier_classes;
    }

    /// Returns the protocol's experiments, if this run offers them.
    pub(crate) fn tour(&self) -> Option<&'static ProtocolExperiments> {
        if self.user_controls_time() {
            ProtocolExperiments::offered(&self.run.session)
        } else {
            None
        }
    }

    /// Returns whether `fault` counts as the experiment: it is the experiment's own fault, or a
    /// fault of the same variant that the lab has narrated with the experiment's events.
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

    pub(super) fn untried_lab_experiment(
        &self,
        run: &Assessment<'_>,
    ) -> Option<&'static LabExperiment> {
        let is_tried = |lab_experiment: &LabExperiment| {
            run.faults.iter().any(|fault| self.counts_as(run, fault, lab_experiment))
        };
        self.tour()?.lab_experiments().into_iter().find(|lab_experiment| !is_tried(lab_experiment))
    }

    /// Returns the experiment that the run's latest fault counts as.
    pub(super) fn current_lab_experiment(
        &self,
        run: &Assessment<'_>,
    ) -> Option<&'static LabExperiment> {
        let fault = run.faults.last()?;
        let suggested = self.tour()?.lab_experiments();
        suggested.into_iter().find(|lab_experiment| self.counts_as(run, fault, lab_experiment))
    }

    /// Returns the next experiment, or why none can begin.
    pub(crate) fn next_lab_experiment(&self) -> Result<&'static LabExperiment, &'static str> {
        if self.tour().is_none() {
            return Err(NO_TOUR);
        }
        let run = self.run.assessment();
        let Some(next) = self.untried_lab_experiment(&run) else {
            return Err("This run has had both experiments. Restart it, or change the protocol.");
        };
        if self.run.has_fault() {
            return Err(
                "Another fault would spoil the experiment. Wait for it to end, or heal it.",
            );
        }
        Ok(next)
    }

    /// Lets the cluster settle, and injects the next experiment's fault. Returns a message, if any.
    pub(crate) fn begin_lab_experiment(&mut self) -> Option<String> {
        let fault = self.next_lab_experiment().ok()?.fault.clone();

        let settled_at = lab_experiments::settled_at(&self.run.assessment());
        // A rewound run still has the user's later commands scheduled. Stop before the first.
        let start = self.before_next_input(settled_at).max(self.run.session.clock());
        self.run.session.advance_to(start, u64::MAX);
        if let Some(reason) = self.run.session.refusal(&fault) {
            return Some(reason);
        }

        self.reset_target();
        self.run.running = true;
        self.run.event = None;
        let new_branch = self.apply(RunCommand::Inject { fault, heal_after: None }, &mut NoGuide);
        new_branch.map(|branch| new_branch_message(&branch))
    }

    /// Returns the comparison to suggest for the latest fault. After the experiment beyond the
    /// failure model, it is the comparison that goes with that experiment. After any other fault,
    /// it is the defence against the fault's class.
    pub(super) fn suggested_comparison(&self, run: &Assessment<'_>) -> Option<&'static Comparison> {
        // A lesson, a talk and a scenario with scheduled faults are meant to show something else.
        if !self.user_controls_time() || !self.run.session.scenario().faults.is_empty() {
            return None;
        }
        let tour = ProtocolExperiments::of(&self.run.session)?;
        let latest = run.faults.last()?;
        if self.has_script_lines_after(&latest.fault) {
            return None;
        }

        if self.tour().is_some() && self.counts_as(run, latest, &tour.beyond) {
            return tour.comparison.as_ref();
        }

        // With a second active fault, the comparison would not show what the defence does.
        let oldest_active = run.faults.iter().find(|fault| fault.healed.is_none());
        let is_alone = oldest_active.is_some_and(|oldest| oldest.fault.id == latest.fault.id);
        if is_alone && latest.activated.is_some() { tour.defence(run, latest) } else { None }
    }

    /// Returns whether a script line after `fault` does more than move the clock. Such a line may,
    /// for example, drop a message that a run with a defence never sends.
    fn has_script_lines_after(&self, fault: &Fault) -> bool {
        let later_inputs = self.run.session.journal().iter().filter(|timed| timed.at > fault.at);
        let mut lines = later_inputs.filter_map(|timed| timed.input.script_line());
        lines.any(|line| !line.sentence.only_moves_clock())
    }
}
