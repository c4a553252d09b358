//! Evaluates an incident file against a run: the values of its gauges (measured quantities), the
//! times at which the events of its timeline occur, and its summary statistics.
//!
//! A run is sampled once per simulated second, and `at` is always the index of a sample. A *step*
//! is an event of the timeline: one of the *cascade*, which leads from fault to failure, or one of
//! the recovery. It occurs at the first sample at which its condition holds. The *story* is the
//! playback that tells the steps one sentence at a time.

use faultlab_protocols::protocols::ProtocolSpec;
use faultlab_protocols::protocols::mesh::MeshSpec;
use faultlab_sim::FaultId;

use super::format::{Case, Condition, Gauge, Incident, Indicator, Measure, Statistic, Step};
use super::gauge_series::GaugeReader;
use crate::session::service_samples::Samples;
use crate::{Scenario, Session};

/// The measurements of one run of an incident, sampled at regular intervals. The latest sample
/// counts as the current time.
#[derive(Clone, Debug)]
pub struct IncidentRun {
    pub incident: &'static Incident,
    samples: Samples,
    /// The ids of the scenario's faults, in order.
    fault_ids: Vec<String>,
    actions: Vec<OperatorAction>,
    /// For each gauge, its value at each sample.
    values: Vec<Vec<f64>>,
    /// For each gauge that counts a service's instances, the total number of instances of that
    /// service.
    totals: Vec<Option<u16>>,
    /// For each event in the incident's timeline, the index of the sample at which it occurred, or
    /// `None` if it has not.
    occurred_at: Vec<Option<usize>>,
    /// The samples that are the first to show one of the scenario's timed inputs.
    input_samples: Vec<usize>,
    /// The steps that the story has yet to tell.
    untold_steps: Vec<usize>,
}

/// An action that the scenario has the operators carry out.
#[derive(Clone, Debug)]
struct OperatorAction {
    id: String,
    /// The index of the service that performs it.
    service: usize,
    /// Its index among that service's actions.
    index: u32,
}

/// A step of the incident that has occurred in a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Occurrence {
    /// The index of the step.
    pub step: usize,
    pub sample: usize,
}

impl IncidentRun {
    /// Evaluates the samples of a run of `scenario`. The scenario must contain every service that
    /// the incident's gauges measure.
    pub fn new(
        incident: &'static Incident,
        scenario: &Scenario,
        mut samples: Samples,
    ) -> IncidentRun {
        let ProtocolSpec::Mesh(graph) = &scenario.protocol else {
            unreachable!("incidents are service graphs")
        };
        samples.truncate(samples.len().min(incident.last_sample() + 1));

        let mut values = Vec::new();
        let mut totals = Vec::new();
        for (_, gauge) in incident.gauges.iter() {
            values.push(GaugeReader { gauge, graph, samples: &samples }.series());
            totals.push(instance_total(gauge, graph));
        }

        let mut run = IncidentRun {
            incident,
            samples,
            fault_ids: scenario.faults.iter().map(|fault| fault.id.clone()).collect(),
            actions: operator_actions(graph),
            values,
            totals,
            occurred_at: Vec::new(),
            input_samples: super::script::input_samples(scenario, graph),
            untold_steps: Vec::new(),
        };
        run.find_steps();
        run
    }

    /// Finds the sample at which each step occurs.
    ///
    /// A fault that the user injects can meet a step's condition for the wrong reason. For example,
    /// a step that blames an outage on a failover must not appear because the user has crashed the
    /// service. So from the user's first fault on, a step of the cascade also needs the causes that
    /// the file states for it.
    fn find_steps(&mut self) {
        let first_user_fault = self.first_user_fault();
        for step in self.incident.steps() {
            let is_in_cascade = step.role.is_some();
            let occurred_at = (0..self.samples.len()).find(|&at| {
                let needs_causes = is_in_cascade && first_user_fault.is_some_and(|from| at >= from);
                self.holds(&step.when, at) && (!needs_causes || self.begins_after_causes(step, at))
            });
            self.occurred_at.push(occurred_at);
        }
    }

    /// Returns whether a step's condition did not hold just before `at`, and all the step's stated
    /// causes have occurred by `at`.
    fn begins_after_causes(&self, step: &Step, at: usize) -> bool {
        let held_before = at > 0 && self.holds(&step.when, at - 1);
        !held_before && step.because.iter().all(|cause| self.has_occurred_by(cause, at))
    }

    /// Returns the first sample with a fault that the user injected.
    pub(super) fn first_user_fault(&self) -> Option<usize> {
        // Faults are numbered from 1, and those of the scenario come first.
        let is_user_fault = |fault: &FaultId| fault.0 as usize > self.fault_ids.len();
        self.samples.iter().position(|sample| sample.faults.iter().any(is_user_fault))
    }

    /// Returns whether the scenario dictates a step that has occurred. It does if the author says
    /// so, or if the step follows directly from a timed fault, repair, command or action.
    pub fn is_scripted(&self, index: usize) -> bool {
        let step = self.incident.step(index);
        let is_at_input =
            self.occurred_at(index).is_some_and(|at| self.input_samples.contains(&at));
        step.scripted || (is_at_input && self.incident.reads_only_inputs(&step.when))
    }

    /// Evaluates a session's run, up to the session's current position.
    pub fn from_session(incident: &'static Incident, session: &Session) -> IncidentRun {
        IncidentRun::new(incident, session.scenario(), session.samples())
    }

    /// Discards the measurements after the sample with index `now`.
    #[must_use]
    pub fn until(mut self, now: usize) -> IncidentRun {
        self.samples.truncate(self.samples.len().min(now + 1));
        for at in &mut self.occurred_at {
            at.take_if(|at| *at > now);
        }
        self
    }

    /// Marks all but the first `told` steps of the timeline as not yet told, so that the map does
    /// not show them although they have occurred.
    #[must_use]
    pub fn told_up_to(mut self, told: usize) -> IncidentRun {
        self.untold_steps =
            self.timeline().into_iter().skip(told).map(|event| event.step).collect();
        self
    }

    pub fn current_sample(&self) -> usize {
        self.samples.len() - 1
    }

    pub fn is_over(&self) -> bool {
        self.current_sample() == self.incident.last_sample()
    }

    fn gauge_index(&self, name: &str) -> usize {
        self.incident.gauges.index_of(name).expect("gauge names are validated")
    }

    pub fn value(&self, gauge: &str, at: usize) -> f64 {
        self.values[self.gauge_index(gauge)][at]
    }

    /// Returns the number of instances of the service that a gauge counts, if it counts instances.
    pub(super) fn total(&self, gauge: &str) -> Option<u16> {
        self.totals[self.gauge_index(gauge)]
    }

    pub fn occurred_at(&self, step: usize) -> Option<usize> {
        *self.occurred_at.get(step)?
    }

    fn occurred_at_by_id(&self, id: &str) -> Option<usize> {
        self.occurred_at(self.incident.step_index(id)?)
    }

    /// Returns whether the step with this id has occurred at or before the sample `at`.
    pub(super) fn has_occurred_by(&self, id: &str, at: usize) -> bool {
        self.occurred_at_by_id(id).is_some_and(|occurred_at| occurred_at <= at)
    }

    /// Lists the timeline steps that have occurred, in chronological order.
    pub fn timeline(&self) -> Vec<Occurrence> {
        let mut timeline: Vec<Occurrence> = (0..self.occurred_at.len())
            .filter_map(|step| Some(Occurrence { step, sample: self.occurred_at(step)? }))
            .collect();
        // If two events occur at the same sample, list a scripted one or a repair first, since it
        // brings the other about.
        timeline.sort_by_key(|&Occurrence { step, sample }| {
            let is_in_cascade = step < self.incident.cascade.len();
            (sample, !self.is_scripted(step), is_in_cascade)
        });
        timeline
    }

    pub(super) fn holds(&self, condition: &Condition, at: usize) -> bool {
        match condition {
            Condition::Always => true,
            Condition::Above(gauge, bound) => self.value(gauge, at) > *bound,
            Condition::Below(gauge, bound) => self.value(gauge, at) < *bound,
            Condition::Fault(id) => self.is_fault_active(id, at),
            Condition::Action(id) => self.is_action_done(id, at),
            Condition::After(id) => self.has_occurred_by(id, at),
            Condition::Told(id) => {
                self.incident.step_index(id).is_none_or(|step| !self.untold_steps.contains(&step))
            }
            Condition::All(parts) => parts.iter().all(|part| self.holds(part, at)),
            Condition::Any(parts) => parts.iter().any(|part| self.holds(part, at)),
            Condition::Not(part) => !self.holds(part, at),
            Condition::For(seconds, part) => {
                at >= *seconds && (at - seconds..=at).rev().all(|sample| self.holds(part, sample))
            }
        }
    }

    fn is_fault_active(&self, id: &str, at: usize) -> bool {
        let Some(index) = self.fault_ids.iter().position(|known| known == id) else { return false };
        // The scenario's faults are numbered from 1, in order.
        self.samples[at].faults.contains(&FaultId(index as u32 + 1))
    }

    fn is_action_done(&self, id: &str, at: usize) -> bool {
        self.actions.iter().filter(|action| action.id == id).any(|action| {
            let actions_done = self.samples[at].services[action.service].totals.actions;
            actions_done > action.index
        })
    }

    pub fn holds_now(&self, condition: &Condition) -> bool {
        self.holds(condition, self.current_sample())
    }

    /// Chooses among alternative texts: returns the first whose condition holds at the sample `at`.
    pub fn case_at<'a>(&self, cases: &'a [Case], at: usize) -> Option<&'a Case> {
        cases.iter().find(|case| self.holds(&case.when, at))
    }

    /// Like `case_at`, for the current sample.
    pub fn case<'a>(&self, cases: &'a [Case]) -> Option<&'a Case> {
        self.case_at(cases, self.current_sample())
    }

    /// Returns an indicator's current state and, if it ever changed, the sample of the last change.
    pub fn indicator_state<'a>(
        &self,
        indicator: &'a Indicator,
    ) -> Option<(&'a Case, Option<usize>)> {
        let state = self.case(&indicator.states)?;
        let last_in_other_state = (0..self.current_sample()).rfind(|&at| {
            self.case_at(&indicator.states, at).is_none_or(|earlier| earlier.says != state.says)
        });
        let since = last_in_other_state.map(|at| at + 1);
        Some((state, since))
    }

    /// Returns whether a statistic is a duration that has begun and not yet ended.
    pub fn is_ongoing(&self, statistic: &Statistic) -> bool {
        match statistic {
            Statistic::Minutes(when) => self.holds_now(when),
            Statistic::Between(from, to) => {
                self.occurred_at_by_id(from).is_some() && self.occurred_at_by_id(to).is_none()
            }
            _ => false,
        }
    }

    /// Computes a summary statistic of the run so far. The result is rounded here, so that every
    /// view and report shows the same number.
    pub fn statistic(&self, statistic: &Statistic) -> f64 {
        let value = match statistic {
            Statistic::Lost(gauge) => self.percent_lost(gauge, &Condition::Always),
            Statistic::LostWhile(gauge, when) => self.percent_lost(gauge, when),
            Statistic::Peak(gauge) => {
                (0..self.samples.len()).map(|at| self.value(gauge, at)).fold(0.0, f64::max)
            }
            Statistic::Minutes(when) => self.minutes_while(when),
            Statistic::Between(from, to) => self.minutes_between_steps(from, to),
            Statistic::Median(gauge, when) => self.median_while(gauge, when),
            Statistic::Occurs(step) if self.occurred_at_by_id(step).is_some() => 100.0,
            Statistic::Occurs(_) => 0.0,
        };
        // Adding 0.0 turns -0.0 (the sum of no values) into 0.0, so that it is not displayed as
        // `-0`.
        libm::round(value) + 0.0
    }

    fn minutes_while(&self, when: &Condition) -> f64 {
        (0..self.current_sample())
            .filter(|&at| self.holds(when, at))
            .map(|at| self.incident.clock.minutes_between(at, at + 1))
            .sum()
    }

    /// Returns the minutes from one step to another, or to now if the second has not occurred.
    fn minutes_between_steps(&self, from_id: &str, to_id: &str) -> f64 {
        let Some(from) = self.occurred_at_by_id(from_id) else { return 0.0 };
        let to = self.occurred_at_by_id(to_id).unwrap_or(self.current_sample());
        self.incident.clock.minutes_between(from, to.max(from))
    }

    /// Returns the median of a gauge while `when` holds, or over the whole run if it never does.
    fn median_while(&self, gauge: &str, when: &Condition) -> f64 {
        let ever_holds = (0..self.samples.len()).any(|at| self.holds(when, at));
        let mut values: Vec<f64> = (0..self.samples.len())
            .filter(|&at| !ever_holds || self.holds(when, at))
            .map(|at| self.value(gauge, at))
            .collect();
        values.sort_by(f64::total_cmp);
        values[values.len() / 2]
    }

    /// Returns the average amount by which `gauge` is below 100%, over the samples at which `when`
    /// holds. The gauge must measure a fraction. Each sample is weighted by how much of the real
    /// incident's time it covers.
    fn percent_lost(&self, gauge: &str, when: &Condition) -> f64 {
        let mut lost = 0.0;
        let mut total = 0.0;
        for at in (0..self.samples.len()).filter(|at| self.holds(when, *at)) {
            let minutes = self.incident.clock.minutes_between(at, at + 1);
            lost += minutes * (1.0 - self.value(gauge, at));
            total += minutes;
        }
        if total > 0.0 { 100.0 * lost / total } else { 0.0 }
    }
}

fn operator_actions(graph: &MeshSpec) -> Vec<OperatorAction> {
    let mut actions = Vec::new();
    for (service, (_, spec)) in graph.services.iter().enumerate() {
        let Some(repairs) = &spec.repairs else { continue };
        for (index, action) in (0..).zip(&repairs.actions) {
            actions.push(OperatorAction { id: action.id.clone(), service, index });
        }
    }
    actions
}

/// Returns how many instances a service has, if the gauge counts them without scaling.
fn instance_total(gauge: &Gauge, graph: &MeshSpec) -> Option<u16> {
    if gauge.each != 1 {
        return None;
    }
    match &gauge.is {
        Measure::Instances(name, _)
        | Measure::InRotation(_, name)
        | Measure::Reachable(_, name) => graph.services.get(name).map(|service| service.replicas),
        _ => None,
    }
}
