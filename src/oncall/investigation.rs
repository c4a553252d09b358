//! A case in play: the learner's probes, actions and diagnoses.

use super::case::Case;
use super::case::number::CaseNumber;
use super::marks::{self, Marked};
use super::mitigation::{self, Action, Plan};
use super::observe::probe::{PROBE_TIME, Probe, Reading};
use super::observe::run::Run;
use super::observe::telemetry::{Deploy, Telemetry};
use super::scoring::INCIDENT_LENGTH;
use super::{Class, Node, System, schedule};
use crate::sim::Instant;

/// The number of probes, actions and waits that the learner has time for. After them, time passes
/// only for repairs, so that a late response can still be made in the right order.
pub(crate) const STEPS: usize = 8;

/// Everything that the learner may see before the debrief: telemetry, and what they did themselves.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Dashboard {
    pub number: CaseNumber,
    pub telemetry: Telemetry,
    /// The results of the learner's probes, oldest first.
    pub readings: Vec<(Instant, Reading)>,
    pub actions: Plan,
    pub diagnoses: Vec<Diagnosis>,
    pub steps_left: usize,
    /// Whether the case is part of the exam, which has no hints and no debrief.
    pub is_exam: bool,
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
    pub fn has_overtime(&self) -> bool {
        self.telemetry.now < self.telemetry.paged_at + INCIDENT_LENGTH
    }

    /// Returns whether waiting is possible: steps are left, or a repair has yet to show its effect.
    pub fn can_wait(&self) -> bool {
        let shows_at = mitigation::completed_at(&self.actions).map(|at| at + PROBE_TIME);
        self.steps_left > 0
            || self.has_overtime() && shows_at.is_some_and(|at| self.telemetry.now < at)
    }

    pub fn is_rebuilding(&self, node: Node) -> bool {
        let is_under_way = |(at, it): &(Instant, Action)| {
            *it == Action::Replace(node) && self.telemetry.now < *at + it.takes()
        };
        self.actions.iter().any(is_under_way)
    }

    pub fn is_out_of_service(&self, node: Node) -> bool {
        mitigation::removed_at(&self.actions, node).is_some()
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Diagnosis {
    pub class: Class,
    pub node: Node,
}

/// Why a probe, an action or a wait is not possible.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Refusal {
    OutOfTime,
    NoReplicas,
    NoDeploy,
    AlreadyDone,
    Removed(Node),
    BeingReplaced(Node),
}

#[derive(Clone, Debug)]
pub(crate) struct Investigation {
    pub(super) case: Case,
    pub dashboard: Dashboard,
    run: Run,
    /// The run just before the learner's first action.
    before_acting: Option<Run>,
    /// Every diagnosis so far, with its time and the number of actions before it.
    answered: Vec<(Diagnosis, Instant, usize)>,
}

impl Investigation {
    pub fn new(case: Case) -> Investigation {
        let (readings, actions, diagnoses) = Default::default();
        let (number, run) = (case.number, case.arrival.clone());
        let telemetry = run.telemetry();
        let dashboard = Dashboard {
            number,
            telemetry,
            readings,
            actions,
            diagnoses,
            steps_left: STEPS,
            is_exam: false,
        };
        Investigation { case, dashboard, run, before_acting: None, answered: Vec::new() }
    }

    /// Plays a case as the reference procedure does, up to its decision.
    pub fn by_reference(case: Case) -> Investigation {
        let probes = case.solution.probes.len();
        let mut investigation = Investigation::new(case);
        (0..probes).for_each(|_| _ = investigation.wait());
        investigation
    }

    /// Marks each diagnosis against what the learner had seen when they gave it.
    pub fn marks(&self) -> Vec<Marked> {
        let with_twins = |given: &Diagnosis| {
            let (_, at, count) = self.answered.iter().rfind(|(it, ..)| it == given)?;
            Some((*given, self.case.twins_left(&self.dashboard.actions[..*count].to_vec(), *at)))
        };
        let given: Vec<_> = self.dashboard.diagnoses.iter().filter_map(with_twins).collect();
        marks::diagnoses(&self.case, &given)
    }

    /// Returns the leads of the reference procedure, which serve as hints.
    pub fn hints(&self) -> &[super::diagnosis::Lead] {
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
        self.dashboard.readings.push((self.run.now, reading));
        Ok(())
    }

    /// Carries out an action, and lets time pass if any is left.
    pub fn act(&mut self, action: Action) -> Result<(), Refusal> {
        let (situation, now, done) = (&self.case.situation, self.run.now, &self.dashboard);
        let is_repeated =
            |(at, it): &(Instant, Action)| *it == action && (*at == now || action.node().is_none());
        match (action, action.node()) {
            (Action::RollBack, _) if situation.deploy.is_none() => return Err(Refusal::NoDeploy),
            (_, Some(node)) if done.is_rebuilding(node) => {
                return Err(Refusal::BeingReplaced(node));
            }
            (Action::Restart(node) | Action::Remove(node), _) if done.is_out_of_service(node) => {
                return Err(Refusal::Removed(node));
            }
            _ if done.actions.iter().any(is_repeated) => return Err(Refusal::AlreadyDone),
            _ => {}
        }
        self.before_acting.get_or_insert_with(|| self.run.clone());
        self.dashboard.actions.push((now, action));
        self.run.schedule(schedule::inputs_of_last(situation, &self.dashboard.actions));
        if let Some(deploy) = situation.deploy.clone().filter(|_| action == Action::RollBack) {
            self.run.announce(Deploy { is_rolled_back: true, ..deploy }, now + action.takes());
        }
        if action != Action::Escalate && self.dashboard.has_overtime() {
            self.take_step();
        }
        Ok(())
    }

    /// Records a diagnosis. It replaces an earlier one of the same node or, if the learner has
    /// named enough faults, the latest one.
    pub fn diagnose(&mut self, diagnosis: Diagnosis) {
        let is_replaced = |earlier: &Diagnosis| {
            if earlier.class.has_node() && diagnosis.class.has_node() {
                earlier.node == diagnosis.node
            } else {
                earlier.class == diagnosis.class
            }
        };
        let diagnoses = &mut self.dashboard.diagnoses;
        diagnoses.retain(|earlier| !is_replaced(earlier));
        diagnoses.truncate(self.case.answers.len() - 1);
        diagnoses.push(diagnosis);
        self.answered.push((diagnosis, self.run.now, self.dashboard.actions.len()));
    }

    /// Returns the run at the moment of decision: the first action, or now if there was none.
    pub(super) fn decision(&self) -> &Run {
        self.before_acting.as_ref().unwrap_or(&self.run)
    }
}
