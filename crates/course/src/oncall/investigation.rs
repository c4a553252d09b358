//! A case in play: the learner's probes, actions and diagnoses.
//!
//! The run stands still until the learner probes, acts or waits, each of which takes one *step* of
//! simulated time. [`Investigation`] holds the hidden fault, and [`Dashboard`] holds only what the
//! learner may see.

use faultlab_sim::Instant;

use super::case::Case;
use super::case::number::CaseNumber;
use super::diagnosis::Lead;
use super::marks::{self, Marked, Submission};
use super::mitigation::{self, Action, Plan, TimedAction};
use super::observe::probe::{PROBE_TIME, Probe, Reading};
use super::observe::run::Run;
use super::observe::telemetry::{Deploy, Telemetry};
use super::scoring::INCIDENT_LENGTH;
use super::{Class, Node, System, schedule};

/// The number of probes, actions and waits that the learner has time for. After them, time passes
/// only for repairs, so that a late response can still be made in the right order.
pub const STEPS: usize = 8;

/// Everything that the learner may see before the debrief: telemetry, and what they did themselves.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Dashboard {
    pub number: CaseNumber,
    pub telemetry: Telemetry,
    /// The results of the learner's probes, oldest first.
    pub probe_results: Vec<ProbeResult>,
    pub actions: Plan,
    pub diagnoses: Vec<Diagnosis>,
    pub steps_left: usize,
    /// Whether the case is part of the exam or its guided rehearsal, which have no repairs and no
    /// debrief.
    pub is_exam: bool,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ProbeResult {
    /// When the probe ended.
    pub at: Instant,
    pub reading: Reading,
}

impl Dashboard {
    /// Returns whether the learner has probed, acted, waited or named a fault.
    pub fn is_begun(&self) -> bool {
        self.steps_left < STEPS || !self.actions.is_empty() || !self.diagnoses.is_empty()
    }

    /// Returns whether the learner has named as many faults as the case has.
    pub fn is_diagnosed(&self) -> bool {
        self.diagnoses.len() == self.number.level().faults()
    }

    /// Returns whether the incident goes on, so that an action still takes time.
    pub fn is_ongoing(&self) -> bool {
        self.telemetry.now < self.telemetry.paged_at + INCIDENT_LENGTH
    }

    /// Returns whether waiting is possible: steps are left, or a repair has yet to show its effect.
    pub(crate) fn can_wait(&self) -> bool {
        let is_repair_pending = mitigation::completed_at(&self.actions)
            .is_some_and(|at| self.telemetry.now < at + PROBE_TIME);
        self.steps_left > 0 || (self.is_ongoing() && is_repair_pending)
    }

    pub(crate) fn is_rebuilding(&self, node: Node) -> bool {
        self.actions.iter().any(|timed| {
            timed.action == Action::Replace(node) && self.telemetry.now < timed.completed_at()
        })
    }

    pub fn is_out_of_service(&self, node: Node) -> bool {
        mitigation::is_removed(&self.actions, node)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Diagnosis {
    pub class: Class,
    pub node: Node,
}

impl Diagnosis {
    /// Returns whether this diagnosis corrects `earlier`: both name the same node or, for a class
    /// without a node such as overload, the same class.
    fn replaces(self, earlier: Diagnosis) -> bool {
        if earlier.class.has_node() && self.class.has_node() {
            earlier.node == self.node
        } else {
            earlier.class == self.class
        }
    }
}

/// Why a probe, an action or a wait is not possible.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Refusal {
    OutOfTime,
    NoReplicas,
    NoDeploy,
    AlreadyDone,
    Removed(Node),
    BeingReplaced(Node),
}

#[derive(Clone, Debug)]
pub struct Investigation {
    pub(super) case: Case,
    pub dashboard: Dashboard,
    run: Run,
    /// The run just before the learner's first action.
    before_acting: Option<Run>,
    /// Every diagnosis so far, including those that were replaced.
    diagnosis_log: Vec<LoggedDiagnosis>,
}

#[derive(Clone, Debug)]
struct LoggedDiagnosis {
    diagnosis: Diagnosis,
    at: Instant,
    /// The number of actions that came before it.
    action_count: usize,
}

impl Investigation {
    pub fn new(case: Case) -> Investigation {
        let run = case.arrival.clone();
        let dashboard = Dashboard {
            number: case.number,
            telemetry: run.telemetry(),
            probe_results: Vec::new(),
            actions: Plan::new(),
            diagnoses: Vec::new(),
            steps_left: STEPS,
            is_exam: false,
        };
        Investigation { case, dashboard, run, before_acting: None, diagnosis_log: Vec::new() }
    }

    /// Lets as much time pass as the reference procedure in `diagnosis` needs to solve the case.
    pub fn by_reference(case: Case) -> Investigation {
        let probe_count = case.solution.probes.len();
        let mut investigation = Investigation::new(case);
        for _ in 0..probe_count {
            _ = investigation.wait();
        }
        investigation
    }

    /// Marks each diagnosis against what the learner had seen when they gave it.
    pub fn marks(&self) -> Vec<Marked> {
        let diagnoses = self.dashboard.diagnoses.iter();
        let submissions: Vec<Submission> =
            diagnoses.filter_map(|diagnosis| self.submission(*diagnosis)).collect();
        marks::mark_all(&self.case, &submissions)
    }

    /// Pairs a diagnosis with the *twins*, the other faults that still looked the same as the real
    /// ones when the learner last gave it.
    fn submission(&self, diagnosis: Diagnosis) -> Option<Submission> {
        let logged = self.diagnosis_log.iter().rfind(|logged| logged.diagnosis == diagnosis)?;
        let earlier_actions = &self.dashboard.actions[..logged.action_count];
        Some(Submission { diagnosis, twins: self.case.twins_left(earlier_actions, logged.at) })
    }

    /// Returns the leads of the reference procedure, which serve as hints.
    pub fn hints(&self) -> &[Lead] {
        &self.case.solution.leads
    }

    pub fn wait(&mut self) -> Result<(), Refusal> {
        if !self.dashboard.can_wait() {
            return Err(Refusal::OutOfTime);
        }
        self.take_step();
        Ok(())
    }

    fn take_step(&mut self) {
        self.run.advance(PROBE_TIME);
        self.dashboard.steps_left = self.dashboard.steps_left.saturating_sub(1);
        self.dashboard.telemetry = self.run.telemetry();
    }

    pub fn probe(&mut self, probe: Probe) -> Result<(), Refusal> {
        if probe == Probe::Compare && self.case.situation.system != System::Store {
            return Err(Refusal::NoReplicas);
        }
        if self.dashboard.steps_left == 0 {
            return Err(Refusal::OutOfTime);
        }
        let reading = self.run.probe(probe);
        self.take_step();
        self.dashboard.probe_results.push(ProbeResult { at: self.run.now, reading });
        Ok(())
    }

    /// Carries out an action, and lets time pass if any is left.
    pub fn act(&mut self, action: Action) -> Result<(), Refusal> {
        self.check_possible(action)?;
        if self.before_acting.is_none() {
            self.before_acting = Some(self.run.clone());
        }

        let now = self.run.now;
        let situation = &self.case.situation;
        self.dashboard.actions.push(TimedAction { at: now, action });
        self.run.schedule(schedule::inputs_of_last(situation, &self.dashboard.actions));
        // Have the dashboard show the old version once the rollback is complete.
        if action == Action::RollBack
            && let Some(deploy) = &situation.deploy
        {
            let rollback = Deploy { is_rolled_back: true, ..deploy.clone() };
            self.run.announce(rollback, now + action.duration());
        }

        // Escalating takes none of the learner's time, and no time passes after the incident's end.
        if action != Action::Escalate && self.dashboard.is_ongoing() {
            self.take_step();
        }
        Ok(())
    }

    fn check_possible(&self, action: Action) -> Result<(), Refusal> {
        if action == Action::RollBack && self.case.situation.deploy.is_none() {
            return Err(Refusal::NoDeploy);
        }
        if let Some(node) = action.node()
            && self.dashboard.is_rebuilding(node)
        {
            return Err(Refusal::BeingReplaced(node));
        }
        if let Action::Restart(node) | Action::Remove(node) = action
            && self.dashboard.is_out_of_service(node)
        {
            return Err(Refusal::Removed(node));
        }

        // An action on a node can be repeated at a later time. Any other can be done only once.
        let is_repeated = match action.node() {
            Some(_) => self.dashboard.actions.contains(&TimedAction { at: self.run.now, action }),
            None => mitigation::includes(&self.dashboard.actions, action),
        };
        if is_repeated { Err(Refusal::AlreadyDone) } else { Ok(()) }
    }

    /// Records a diagnosis. It replaces an earlier one of the same node or, if the learner has
    /// named enough faults, the latest one.
    pub fn diagnose(&mut self, diagnosis: Diagnosis) {
        let diagnoses = &mut self.dashboard.diagnoses;
        diagnoses.retain(|earlier| !diagnosis.replaces(*earlier));
        diagnoses.truncate(self.case.answers.len() - 1);
        diagnoses.push(diagnosis);

        let action_count = self.dashboard.actions.len();
        self.diagnosis_log.push(LoggedDiagnosis { diagnosis, at: self.run.now, action_count });
    }

    /// Returns the run at the moment of decision: the first action, or now if there was none.
    pub(super) fn run_at_decision(&self) -> &Run {
        self.before_acting.as_ref().unwrap_or(&self.run)
    }
}
