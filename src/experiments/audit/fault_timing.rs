//! When the faults of an audit begin and end, and how long each run lasts.

use super::configured_request_rates::time_for;
use super::default_slos::DEFAULT_RECOVERY;
use crate::lab::Scenario;
use crate::lab::scenario::build_simulation;
use crate::lab::scenario::validate::RUN_MAX;
use crate::lab::service_levels::RequestGroup;
use crate::protocols::mesh::{PartSpec, ServiceGraph};
use crate::sim::Span;

/// Target number of requests for the rarest request type or traffic source during a fault.
const REQUESTS_WANTED: u64 = 50;
const WARM_UP_MIN: Span = Span::secs(10);
const DURATION_MIN: Span = Span::secs(30);
pub(crate) const DURATION_MAX: Span = Span::secs(1_800);
/// Upper bound on both the warm-up before the fault and the recovery period after it.
const MARGIN_MAX: Span = Span((RUN_MAX.0 - DURATION_MAX.0) / 2);
/// Event budget per run. A schedule that would exceed it is shortened to fit.
const EVENTS_PER_RUN: u64 = 2_000_000;
/// Minimum length of each phase (before, during and after the fault) in a shortened run.
const PHASE_MIN: Span = Span::secs(5);

/// The timeline that all runs of an audit share.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Schedule {
    /// When the fault begins, which is also the length of the warm-up.
    pub start: Span,
    pub duration: Span,
    /// How long the run continues after the fault ends.
    pub recovery_period: Span,
    /// The original duration of the fault, if it was shortened to fit the event budget.
    pub shortened_from: Option<Span>,
}

impl Schedule {
    /// Chooses the schedule for a service graph that generates `events_per_second` events per
    /// simulated second. `chosen` is the user's `--duration`, if any.
    pub(super) fn new(
        scenario: &Scenario,
        layout: &ServiceGraph,
        chosen: Option<Span>,
        events_per_second: u64,
    ) -> Schedule {
        let timeout = build_simulation::bounds(scenario).deadline;
        let longest = |time: fn(&PartSpec) -> Span| {
            let services = layout.parts.iter().filter(|part| !part.is_outside());
            services.map(|part| time(&part.spec)).max().unwrap_or_default()
        };
        let groups = RequestGroup::list(layout).into_iter();
        let sampling = groups.filter_map(|(group, _)| time_for(layout, group, REQUESTS_WANTED));
        let needed = sampling.fold(longest(reaction_time) + timeout, Span::max);
        let duration = chosen.unwrap_or(ceil(needed.clamp(DURATION_MIN, DURATION_MAX), 10));
        // Make the warm-up and the recovery period each at least a quarter as long as the fault.
        // Rare request types need that long to collect enough samples to detect recovery.
        let margin = Span(duration.0 / 4);
        let start = margin.max(WARM_UP_MIN + longest(scaling_time));
        let recovery = scenario.slo.iter().filter_map(|(_, objectives)| objectives.recovery);
        let recovery_period = recovery.fold(DEFAULT_RECOVERY, Span::max) + timeout.max(margin);
        let [start, recovery_period] =
            [start, recovery_period].map(|time| ceil(time.min(MARGIN_MAX), 5));
        let full = Schedule { start, duration, recovery_period, shortened_from: None };
        let events = full.estimated_events(events_per_second);
        if chosen.is_some() || events <= EVENTS_PER_RUN {
            return full;
        }
        let shorten = |time: Span| ceil(Span(time.0 * EVENTS_PER_RUN / events), 1).max(PHASE_MIN);
        let shortened_from = Some(duration).filter(|it| shorten(*it) < *it);
        let [start, duration, recovery_period] = [start, duration, recovery_period].map(shorten);
        Schedule { start, duration, recovery_period, shortened_from }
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

/// Returns the longest time that a service's automation needs to react to a fault, by ejecting,
/// restarting or adding an instance.
fn reaction_time(spec: &PartSpec) -> Span {
    let restart = spec.liveness.as_ref().map_or(Span::ZERO, |probe| {
        Span(probe.interval.0 * u64::from(probe.failure_threshold)) + probe.timeout + spec.startup
    });
    spec.check.within().max(restart).max(scaling_time(spec))
}

fn scaling_time(spec: &PartSpec) -> Span {
    spec.autoscale.as_ref().map_or(Span::ZERO, |scale| scale.interval + scale.delay + spec.startup)
}

/// Rounds up to a multiple of `seconds`.
fn ceil(time: Span, seconds: u64) -> Span {
    Span(time.0.next_multiple_of(Span::secs(seconds).0))
}
