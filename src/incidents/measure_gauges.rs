//! Evaluates an incident file against a run: the values of its gauges (measured quantities), the
//! times at which the events of its timeline occur, and its summary statistics.

use super::format::{Case, Condition, Gauge, Incident, Indicator, Measure, Statistic};
use crate::lab::session::service_samples::{Sample, Samples, Service, State};
use crate::lab::{Scenario, Session};
use crate::protocols::ProtocolSpec;
use crate::protocols::mesh::MeshSpec;
use crate::protocols::mesh::config_value_types::ServiceTime;
use crate::sim::FaultId;
use crate::sim::collections::Sort;

/// The measurements of one run of an incident, sampled at regular intervals. The latest sample
/// counts as the current time.
#[derive(Clone, Debug)]
pub struct IncidentRun {
    pub incident: &'static Incident,
    samples: Samples,
    /// The ids of the scenario's faults, in order.
    faults: Vec<String>,
    /// For each scripted operator action: its id, the index of the service that performs it, and
    /// its index among that service's actions.
    actions: Vec<(String, usize, u32)>,
    /// For each gauge, its value at each sample.
    values: Vec<Vec<f64>>,
    /// For each gauge that counts a service's instances, the total number of instances of that
    /// service.
    totals: Vec<Option<u16>>,
    /// For each event in the incident's timeline, the index of the sample at which it occurred, or
    /// `None` if it has not.
    occurred_at: Vec<Option<usize>>,
    /// The samples that are the first to show one of the scenario's timed inputs.
    inputs: Vec<usize>,
    /// The steps that the story has yet to tell.
    untold: Vec<usize>,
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
        let gauges = || incident.gauges.iter().map(|(_, gauge)| gauge);
        let values = gauges().map(|gauge| series(gauge, graph, &samples)).collect();
        let totals = gauges()
            .map(|gauge| instance_total(&gauge.is, graph).filter(|_| gauge.each == 1))
            .collect();
        let faults = scenario.faults.iter().map(|fault| fault.id.clone()).collect();
        let actions =
            actions(graph).map(|(id, team, index)| (id.to_owned(), team, index)).collect();
        let mut day = IncidentRun {
            incident,
            samples,
            faults,
            actions,
            values,
            totals,
            occurred_at: Vec::new(),
            inputs: super::script::input_samples(scenario, graph),
            untold: Vec::new(),
        };
        day.find_steps();
        day
    }

    /// Finds the sample at which each step occurs.
    ///
    /// A user's fault can meet a step's condition in a way that its text does not describe. After
    /// such a fault, a step of the cascade occurs only if it begins after all its stated causes.
    fn find_steps(&mut self) {
        let first_fault = self.first_user_fault();
        for step in self.incident.steps() {
            let is_explained = |at: usize| {
                let has_occurred =
                    |id: &String| self.occurred_at_by_id(id).is_some_and(|it| it <= at);
                let begins = at == 0 || !self.holds(&step.when, at - 1);
                step.role.is_none()
                    || first_fault.is_none_or(|first| at < first)
                    || begins && step.because.iter().all(has_occurred)
            };
            let first =
                (0..self.samples.len()).find(|at| self.holds(&step.when, *at) && is_explained(*at));
            self.occurred_at.push(first);
        }
    }

    /// Returns the first sample with a fault that the user injected.
    pub(super) fn first_user_fault(&self) -> Option<usize> {
        let is_users = |fault: &FaultId| fault.0 as usize > self.faults.len();
        self.samples.iter().position(|it| it.faults.iter().any(is_users))
    }

    /// Returns whether the scenario dictates a step that has occurred. It does if the author says
    /// so, or if the step follows directly from a timed fault, repair, command or action.
    pub fn is_scripted(&self, index: usize) -> bool {
        let step = self.incident.step(index);
        let is_at_input = self.occurred_at(index).is_some_and(|at| self.inputs.contains(&at));
        step.scripted || is_at_input && self.incident.reads_only_inputs(&step.when)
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

    /// Keeps the steps after the first `told` from the map, although they may have occurred.
    #[must_use]
    pub fn told_up_to(mut self, told: usize) -> IncidentRun {
        self.untold = self.timeline().into_iter().skip(told).map(|it| it.0).collect();
        self
    }

    pub fn current_sample(&self) -> usize {
        self.samples.len() - 1
    }

    pub fn is_over(&self) -> bool {
        self.current_sample() == self.incident.last_sample()
    }

    fn gauge_index(&self, name: &str) -> usize {
        self.incident.gauges.place(name).expect("gauge names are validated")
    }

    pub fn value(&self, gauge: &str, at: usize) -> f64 {
        self.values[self.gauge_index(gauge)][at]
    }

    pub(super) fn total(&self, gauge: &str) -> Option<u16> {
        self.totals[self.gauge_index(gauge)]
    }

    pub fn occurred_at(&self, step: usize) -> Option<usize> {
        *self.occurred_at.get(step)?
    }

    fn occurred_at_by_id(&self, id: &str) -> Option<usize> {
        self.occurred_at(self.incident.step_index(id)?)
    }

    /// Lists the timeline steps that have occurred, as pairs of step index and sample index, in
    /// chronological order.
    pub fn timeline(&self) -> Vec<(usize, usize)> {
        let steps = self.occurred_at.iter().enumerate();
        let mut steps: Vec<_> = steps.filter_map(|(step, at)| Some((step, (*at)?))).collect();
        // If two events occur at the same sample, list a scripted one or a repair first, since it
        // brings the other about.
        steps.order_by_key(|(step, at)| {
            (*at, !self.is_scripted(*step), *step < self.incident.cascade.len())
        });
        steps
    }

    pub(super) fn holds(&self, condition: &Condition, at: usize) -> bool {
        match condition {
            Condition::Always => true,
            Condition::Above(gauge, bound) => self.value(gauge, at) > *bound,
            Condition::Below(gauge, bound) => self.value(gauge, at) < *bound,
            Condition::Fault(id) => {
                let index = self.faults.iter().position(|known| known == id);
                index.is_some_and(|k| self.samples[at].faults.contains(&FaultId(k as u32 + 1)))
            }
            Condition::Action(id) => self.actions.iter().any(|(known, team, index)| {
                known == id && self.samples[at].services[*team].totals.actions > *index
            }),
            Condition::After(step) => self.occurred_at_by_id(step).is_some_and(|since| since <= at),
            Condition::Told(step) => {
                self.incident.step_index(step).is_none_or(|it| !self.untold.contains(&it))
            }
            Condition::All(parts) => parts.iter().all(|part| self.holds(part, at)),
            Condition::Any(parts) => parts.iter().any(|part| self.holds(part, at)),
            Condition::Not(part) => !self.holds(part, at),
            Condition::For(seconds, part) => {
                at >= *seconds && (at - seconds..=at).rev().all(|at| self.holds(part, at))
            }
        }
    }

    pub fn holds_now(&self, condition: &Condition) -> bool {
        self.holds(condition, self.current_sample())
    }

    pub fn case_at<'a>(&self, cases: &'a [Case], at: usize) -> Option<&'a Case> {
        cases.iter().find(|case| self.holds(&case.when, at))
    }

    pub fn case<'a>(&self, cases: &'a [Case]) -> Option<&'a Case> {
        self.case_at(cases, self.current_sample())
    }

    /// Returns an indicator's current state and, if it ever changed, the sample of the last change.
    pub fn indicator_state<'a>(
        &self,
        indicator: &'a Indicator,
    ) -> Option<(&'a Case, Option<usize>)> {
        let state = self.case(&indicator.states)?;
        let differs =
            |at: &usize| self.case_at(&indicator.states, *at).is_none_or(|s| s.says != state.says);
        Some((state, (0..self.current_sample()).rev().find(differs).map(|before| before + 1)))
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
        let (clock, samples) = (&self.incident.clock, 0..self.samples.len());
        let value = match statistic {
            Statistic::Lost(gauge) => self.percent_lost(gauge, &Condition::Always),
            Statistic::LostWhile(gauge, when) => self.percent_lost(gauge, when),
            Statistic::Peak(gauge) => samples.map(|at| self.value(gauge, at)).fold(0.0, f64::max),
            Statistic::Minutes(when) => {
                let holding = (0..self.current_sample()).filter(|at| self.holds(when, *at));
                holding.map(|at| clock.minutes_between(at, at + 1)).sum()
            }
            Statistic::Between(from, to) => self.occurred_at_by_id(from).map_or(0.0, |from| {
                clock.minutes_between(
                    from,
                    self.occurred_at_by_id(to).unwrap_or(self.current_sample()).max(from),
                )
            }),
            Statistic::Median(gauge, when) => {
                let ever = samples.clone().any(|at| self.holds(when, at));
                let counted = samples.filter(|at| !ever || self.holds(when, *at));
                let mut values: Vec<f64> = counted.map(|at| self.value(gauge, at)).collect();
                values.order_by(f64::total_cmp);
                values[values.len() / 2]
            }
            Statistic::Occurs(step) => self.occurred_at_by_id(step).map_or(0.0, |_| 100.0),
        };
        // Adding 0.0 turns -0.0 (the sum of no values) into 0.0, so that it is not displayed as
        // `-0`.
        libm::round(value) + 0.0
    }

    /// Returns the average amount by which `gauge` is below 100%, over the samples at which `when`
    /// holds. The gauge must measure a fraction. Each sample is weighted by how much of the real
    /// incident's time it covers.
    fn percent_lost(&self, gauge: &str, when: &Condition) -> f64 {
        let (mut lost, mut total) = (0.0, 0.0);
        for at in (0..self.samples.len()).filter(|at| self.holds(when, *at)) {
            let minutes = self.incident.clock.minutes_between(at, at + 1);
            lost += minutes * (1.0 - self.value(gauge, at));
            total += minutes;
        }
        if total > 0.0 { 100.0 * lost / total } else { 0.0 }
    }
}

/// Lists the scripted operator actions. Each item is the action's id, the index of the service that
/// performs it, and its index among that service's actions.
pub(super) fn actions(graph: &MeshSpec) -> impl Iterator<Item = (&str, usize, u32)> {
    graph.parts.iter().enumerate().flat_map(|(team, (_, part))| {
        let actions = part.repairs.iter().flat_map(|repairs| &repairs.actions);
        actions.zip(0..).map(move |(action, index)| (action.id.as_str(), team, index))
    })
}

/// Returns two indices: that of `service` in the graph, and that of `dependency` among that
/// service's dependencies.
pub(super) fn dependency_indices(
    graph: &MeshSpec,
    service: &str,
    dependency: &str,
) -> Option<(usize, usize)> {
    Some((graph.parts.place(service)?, graph.parts.get(service)?.needs.place(dependency)?))
}

fn instance_total(measure: &Measure, graph: &MeshSpec) -> Option<u16> {
    match measure {
        Measure::Instances(name, _)
        | Measure::InRotation(_, name)
        | Measure::Reachable(_, name) => graph.parts.get(name).map(|service| service.copies),
        _ => None,
    }
}

/// Computes the value of a gauge at every sample of the run.
fn series(gauge: &Gauge, graph: &MeshSpec, samples: &Samples) -> Vec<f64> {
    let service = |name| graph.parts.place(name).expect("service names are validated");
    let edge = |from, to| dependency_indices(graph, from, to).expect("dependencies are validated");
    let count = |of: &dyn Fn(&Sample) -> u32| {
        samples.iter().map(|sample| f64::from(of(sample)) * gauge.each as f64).collect()
    };
    let count_at =
        |index: usize, of: &dyn Fn(&Service) -> u32| count(&|it| of(&it.services[index]));
    let ratio = |index: usize, of: &dyn Fn(&Service) -> (u32, u32)| {
        let counts: Vec<_> = samples.iter().map(|sample| of(&sample.services[index])).collect();
        moving_ratio(&counts, gauge.over)
    };
    match &gauge.is {
        Measure::Served(client) => {
            ratio(service(client), &|it| (it.succeeded, it.succeeded + it.failed))
        }
        Measure::Answered(client, callee) => {
            let (client, callee) = edge(client, callee);
            ratio(client, &|it| {
                (it.dependencies[callee].answered, it.dependencies[callee].attempts)
            })
        }
        Measure::Load(client, callee) => {
            let (client, callee) = edge(client, callee);
            let Some(window) = gauge.requests_over else {
                return ratio(client, &|it| (it.dependencies[callee].attempts, it.started));
            };
            let started: Vec<_> =
                samples.iter().map(|it| (it.services[client].started, 1)).collect();
            let attempts = ratio(client, &|it| (it.dependencies[callee].attempts, 1));
            let load = |(attempts, started): (f64, f64)| {
                if started > 0.0 { attempts / started } else { 1.0 }
            };
            attempts.into_iter().zip(moving_ratio(&started, window)).map(load).collect()
        }
        Measure::Instances(name, state) => {
            count_at(service(name), &|it| it.instances(*state).into())
        }
        Measure::InRotation(caller, callee) => {
            let (caller, callee) = edge(caller, callee);
            count_at(caller, &|it| it.dependencies[callee].in_rotation.into())
        }
        Measure::Reachable(from, to) => {
            let needs = graph.parts.iter().map(|(_, part)| part.needs.iter());
            let needs: Vec<Vec<usize>> =
                needs.map(|needs| needs.map(|(name, _)| service(name)).collect()).collect();
            let (from, to) = (service(from), service(to));
            count(&|sample| reachable_instances(sample, &needs, from)[to].into())
        }
        Measure::Timely(client) => ratio(service(client), &|it| {
            (it.within_slo, it.dependencies.iter().map(|calls| calls.attempts).sum())
        }),
        Measure::Fresh(client) => {
            ratio(service(client), &|it| (it.responses.0 - it.responses.1, it.responses.0))
        }
        Measure::Share(name, state) => {
            let all = graph.parts.get(name).map_or(1, |it| it.copies);
            ratio(service(name), &|it| (it.instances(*state).into(), all.into()))
        }
        Measure::ServiceTime(name) => {
            let mean =
                graph.parts.get(name).map(|it| it.service_time.map_or(it.takes, ServiceTime::mean));
            count(&|_| (mean.unwrap_or_default().0 / 1_000) as u32)
        }
        Measure::Backlog(queue) => count_at(service(queue), &|it| it.totals.backlog),
        Measure::Dropped(queue) => count_at(service(queue), &|it| it.totals.dead_lettered),
        Measure::Stranded(primary) => {
            count_at(service(primary), &|it| it.totals.unreplicated_writes)
        }
    }
}

/// Computes, for each sample, the ratio of two counts summed over a sliding window. If the
/// denominator is zero (no traffic), the previous ratio is repeated.
fn moving_ratio(counts: &[(u32, u32)], window: usize) -> Vec<f64> {
    let (mut part, mut whole, mut last) = (0, 0, 1.0);
    let ratio = |(at, (more_part, more_whole)): (usize, &(u32, u32))| {
        let (old_part, old_whole) = at.checked_sub(window).map_or((0, 0), |old| counts[old]);
        (part, whole) = (part + more_part - old_part, whole + more_whole - old_whole);
        if whole > 0 {
            last = f64::from(part) / f64::from(whole);
        }
        last
    };
    counts.iter().enumerate().map(ratio).collect()
}

/// Returns, for each service, how many of its instances the service `from` can reach, directly or
/// through other services. Only instances that are connected and in rotation count.
fn reachable_instances(sample: &Sample, needs: &[Vec<usize>], from: usize) -> Vec<u16> {
    let (mut reached, mut next) = (vec![0; needs.len()], vec![from]);
    while let Some(caller) = next.pop() {
        for (dependency, callee) in sample.services[caller].dependencies.iter().zip(&needs[caller])
        {
            let connected = sample.services[*callee].instances(State::Connected);
            let count = dependency.in_rotation.min(connected);
            if count > reached[*callee] {
                reached[*callee] = count;
                next.push(*callee);
            }
        }
    }
    reached
}
