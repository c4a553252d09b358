//! When the faults of an audit begin and end, and how long each run lasts.
//!
//! ```text
//! 0        settling     start             fault_end             run_length
//! |-----------|-----------|-------------------|---------------------|
//! |<------ warm-up ------>|<--- duration ---->|<- recovery_period ->|
//! ```
//!
//! The phases are sized from the service graph: long enough for its automation to react, and for
//! rare request types to be sampled. If the run would then take too many events, they are shortened
//! in proportion, unless the user chose the duration.

use faultlab_lab::Scenario;
use faultlab_lab::scenario::build_simulation;
use faultlab_lab::scenario::slo::RequestGroup;
use faultlab_lab::scenario::validate::RUN_MAX;
use faultlab_protocols::protocols::mesh::{
    HealthCheckSpec, ResolvedService, ServiceGraph, ServiceSpec,
};
use faultlab_sim::Span;

use super::configured_request_rates::time_for;
use super::default_slos::DEFAULT_RECOVERY;

/// Target number of requests for the rarest request type or traffic source during a fault.
const REQUESTS_WANTED: u64 = 50;
const WARM_UP_MIN: Span = Span::secs(10);
/// The most rounds of autoscaling that the warm-up allows for.
const SCALING_ROUNDS_MAX: u64 = 8;
const DURATION_MIN: Span = Span::secs(30);
pub const DURATION_MAX: Span = Span::secs(1_800);
/// Upper bound on both the warm-up before the fault and the recovery period after it.
const MARGIN_MAX: Span = Span((RUN_MAX.0 - DURATION_MAX.0) / 2);
/// Event budget per run. A schedule that would exceed it is shortened to fit.
const EVENTS_PER_RUN: u64 = 2_000_000;
/// Minimum length of each phase (before, during and after the fault) in a shortened run.
const PHASE_MIN: Span = Span::secs(5);

/// The timeline that all runs of an audit share.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Schedule {
    /// When the fault begins, which is also the length of the warm-up.
    pub start: Span,
    /// The part of the warm-up in which autoscalers may still be adding instances. It is not
    /// judged.
    pub settling: Span,
    /// How long the fault lasts.
    pub(crate) duration: Span,
    /// How long the run continues after the fault ends.
    pub(crate) recovery_period: Span,
    /// The original duration of the fault, if it was shortened to fit the event budget.
    pub shortened_from: Option<Span>,
}

impl Schedule {
    /// Chooses the schedule for a service graph that generates `events_per_second` events per
    /// simulated second. `requested_duration` is the user's `--duration`, if any.
    pub(super) fn new(
        scenario: &Scenario,
        layout: &ServiceGraph,
        requested_duration: Option<Span>,
        events_per_second: u64,
    ) -> Schedule {
        let schedule = Schedule::full_length(scenario, layout, requested_duration);
        let events = schedule.estimated_events(events_per_second);
        if requested_duration.is_some() || events <= EVENTS_PER_RUN {
            return schedule;
        }
        schedule.shortened(events)
    }

    /// Chooses the schedule without regard to the event budget.
    fn full_length(
        scenario: &Scenario,
        layout: &ServiceGraph,
        requested_duration: Option<Span>,
    ) -> Schedule {
        let timeout = build_simulation::bounds(scenario).deadline;
        let duration = requested_duration.unwrap_or(default_duration(layout, timeout));
        // Make the warm-up and the recovery period each at least a quarter as long as the fault.
        // Rare request types need that long to collect enough samples to detect recovery.
        let margin = Span(duration.0 / 4);

        // Let the autoscalers settle, and then measure the healthy system for at least
        // `WARM_UP_MIN`.
        let slowest_settling = layout.services.iter().map(settling_time).max().unwrap_or_default();
        let settling = slowest_settling.min(MARGIN_MAX - WARM_UP_MIN);
        let warm_up = margin.max(WARM_UP_MIN + settling);

        // After the fault, wait for the longest recovery objective, and then long enough for the
        // last requests to finish and for an instance to start.
        let objectives = scenario.slo.iter().filter_map(|(_, objectives)| objectives.recovery);
        let allowed_recovery = objectives.fold(DEFAULT_RECOVERY, Span::max);
        let startup = max_over_services(layout, |spec| spec.startup);
        let recovery_period = allowed_recovery + timeout.max(margin) + startup;

        Schedule {
            start: ceil_to_seconds(warm_up.min(MARGIN_MAX), 5),
            settling,
            duration,
            recovery_period: ceil_to_seconds(recovery_period.min(MARGIN_MAX), 5),
            shortened_from: None,
        }
    }

    /// Scales down a schedule that would take `events` events, to fit the event budget. The
    /// settling time stays the same.
    fn shortened(self, events: u64) -> Schedule {
        let shorten =
            |time: Span| ceil_to_seconds(Span(time.0 * EVENTS_PER_RUN / events), 1).max(PHASE_MIN);
        let duration = shorten(self.duration);
        Schedule {
            start: self.settling + shorten(self.start - self.settling),
            settling: self.settling,
            duration,
            recovery_period: shorten(self.recovery_period),
            shortened_from: (duration < self.duration).then_some(self.duration),
        }
    }

    /// Returns the time at which the fault ends.
    pub fn fault_end(&self) -> Span {
        self.start + self.duration
    }

    /// Returns the length of a run.
    pub fn run_length(&self) -> Span {
        self.fault_end() + self.recovery_period
    }

    /// Estimates the number of events in a run.
    pub(super) fn estimated_events(&self, per_second: u64) -> u64 {
        per_second.saturating_mul(self.run_length().0 / Span::secs(1).0)
    }
}

/// Returns how long a fault must last for every service to react, and for every request type and
/// traffic source to make `REQUESTS_WANTED` requests. `timeout` is the clients' deadline.
fn default_duration(layout: &ServiceGraph, timeout: Span) -> Span {
    let reaction = max_over_services(layout, reaction_time) + timeout;
    let needed = RequestGroup::list(layout)
        .into_iter()
        .filter_map(|(group, _)| time_for(layout, group, REQUESTS_WANTED))
        .fold(reaction, Span::max);
    ceil_to_seconds(needed.clamp(DURATION_MIN, DURATION_MAX), 10)
}

/// Returns the greatest `time` of any service other than a traffic source.
fn max_over_services(layout: &ServiceGraph, time: fn(&ServiceSpec) -> Span) -> Span {
    let services = layout.services.iter().filter(|service| !service.is_traffic_source());
    services.map(|service| time(&service.spec)).max().unwrap_or_default()
}

/// Returns the longest time that a service's automation needs to react to a fault, by ejecting,
/// restarting or adding an instance, or that its messages may wait.
fn reaction_time(spec: &ServiceSpec) -> Span {
    let restart = spec.liveness.as_ref().map_or(Span::ZERO, |probe| {
        Span(probe.interval.0 * u64::from(probe.failure_threshold)) + probe.timeout + spec.startup
    });
    let ejection = spec.health_check.as_ref().map_or(Span::ZERO, HealthCheckSpec::report_timeout);
    let backlog = spec.message_queue.as_ref().map_or(Span::ZERO, |queue| queue.max_age);
    ejection.max(restart).max(scaling_time(spec)).max(backlog)
}

/// Returns how long an autoscaler may take to reach its maximum. While all workers are busy, each
/// round divides the number of instances by the target utilisation. With a target of 50%, going
/// from 2 to 8 instances takes two rounds.
fn settling_time(service: &ResolvedService) -> Span {
    let Some(scale) = &service.spec.autoscale else { return Span::ZERO };
    let instances_max = u64::from(service.spec.replicas);
    let mut instances = u64::from(service.min_instances);
    let mut rounds = 0;
    while instances < instances_max && rounds < SCALING_ROUNDS_MAX {
        instances = (instances * 1_000_000).div_ceil(scale.target.as_ppm().into());
        rounds += 1;
    }
    Span(scaling_time(&service.spec).0 * rounds)
}

/// Returns how long one round of autoscaling takes.
fn scaling_time(spec: &ServiceSpec) -> Span {
    spec.autoscale.as_ref().map_or(Span::ZERO, |scale| scale.interval + scale.delay + spec.startup)
}

/// Rounds up to a multiple of `seconds`.
fn ceil_to_seconds(time: Span, seconds: u64) -> Span {
    Span(time.0.next_multiple_of(Span::secs(seconds).0))
}
