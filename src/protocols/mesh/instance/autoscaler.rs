//! Autoscaling, with the formula of the Kubernetes Horizontal Pod Autoscaler.
//!
//! The simulator cannot add nodes during a run. A service therefore starts with its maximum number
//! of instances, and the unneeded ones wait on standby. There is no central controller that a fault
//! could stop: every instance publishes its load to the others, and all of them compute the same
//! decision.

use std::collections::VecDeque;
use std::mem;

use super::Step;
use super::state::Phase;
use crate::protocols::mesh::{AutoscaleSpec, Message, Timer};
use crate::sim::collections::SmallMap;
use crate::sim::{Address, InstanceEvent, Instant, Span};

/// How long an instance waits for the other instances' load metrics before it makes a scaling
/// decision. Capped at half the scaling interval.
const METRICS_WAIT: Span = Span::millis(500);
/// The autoscaler does not scale while utilisation is within this percentage of its target.
const TOLERANCE_PERCENT: u64 = 10;

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(crate) struct Autoscaler {
    /// Total busy time of this instance's workers in the current scaling interval, counted up to
    /// the time `metered_until`.
    busy_time: Span,
    metered_until: Instant,
    /// The load that each instance reported in this scaling interval, as (mean number of busy
    /// workers × 1,000, whether the instance is active rather than on standby).
    loads: SmallMap<Address, (u64, bool)>,
    /// The instance counts that the autoscaler computed recently, each with its time. The highest
    /// count is used, which delays scaling down.
    recommendations: VecDeque<(Instant, u16)>,
}

/// Returns how many instances the service needs for its worker utilisation to meet the autoscaler's
/// target.
fn desired_instances(spec: &AutoscaleSpec, workers: u32, busy: u64, active: u64) -> u64 {
    // Express both loads in millionths of a worker: `busy` is the service's total load, and `each`
    // is the load that one instance should carry.
    let (busy, each) = (busy * 1_000, u64::from(workers) * u64::from(spec.target.as_ppm()));
    let is_tolerated = busy.abs_diff(active * each) * 100 <= active * each * TOLERANCE_PERCENT;
    if is_tolerated && active > 0 { active } else { busy.div_ceil(each) }
}

impl Step<'_> {
    pub(super) fn boot_autoscaler(&mut self) {
        self.state.autoscaler.metered_until = self.out.monotonic();
        self.schedule_measurement();
    }

    /// Schedules the next load measurement for a multiple of the scaling interval, so that all
    /// instances measure at the same time, even after a restart or a pause.
    fn schedule_measurement(&mut self) {
        let Some(spec) = &self.service.spec.autoscale else { return };
        let elapsed = self.out.monotonic().0 % spec.interval.0;
        self.arm(Timer::PublishLoad, Span(spec.interval.0 - elapsed));
    }

    /// Adds the workers' busy time since the previous event to the autoscaler's load measurement.
    pub(super) fn meter_load(&mut self) {
        if self.service.spec.autoscale.is_some() {
            let (state, now) = (&mut self.state.autoscaler, self.out.monotonic());
            let elapsed = now.since(mem::replace(&mut state.metered_until, now));
            state.busy_time = state.busy_time + Span(elapsed.0 * u64::from(self.state.busy));
        }
    }

    pub(super) fn publish_load(&mut self) {
        let Some(spec) = &self.service.spec.autoscale else { return };
        let busy = mem::take(&mut self.state.autoscaler.busy_time).0 * 1_000 / spec.interval.0;
        let (me, is_active) = (self.state.me, self.state.phase != Phase::Standby);
        for other in self.service.copies().filter(|other| *other != me) {
            self.out.send(other, Message::Load { busy, is_active });
        }
        self.record_load(me, busy, is_active);
        self.schedule_measurement();
        self.arm(Timer::Scale, METRICS_WAIT.min(Span(spec.interval.0 / 2)));
    }

    pub(super) fn record_load(&mut self, from: Address, busy: u64, is_active: bool) {
        self.state.autoscaler.loads.insert(from, (busy, is_active));
    }

    /// Computes how many instances the service needs, and starts this instance or puts it on
    /// standby accordingly. An instance that sent no load report is treated as crashed, so a
    /// standby instance replaces it.
    pub(super) fn scale(&mut self) {
        let Some(spec) = &self.service.spec.autoscale else { return };
        // A stopped instance has not heard the others' loads.
        if self.state.stopped {
            return;
        }
        let workers = self.state.workers(self.service);
        let (state, now) = (&mut self.state.autoscaler, self.out.monotonic());
        let loads = mem::take(&mut state.loads);
        let busy = loads.values().map(|load| load.0).sum();
        let active = loads.values().filter(|load| load.1).count() as u64;
        let needed = desired_instances(spec, workers, busy, active);
        let needed =
            needed.clamp(self.service.min_instances.into(), self.service.spec.copies.into());
        let recent = &mut state.recommendations;
        while recent.pop_front_if(|(at, _)| now.since(*at) >= spec.scale_down_delay).is_some() {}
        recent.push_back((now, needed as u16));
        let replicas = recent.iter().map(|(_, needed)| *needed).max().unwrap_or_default();
        let is_needed = loads.range(..self.state.me).count() < usize::from(replicas);
        match (self.state.phase, is_needed) {
            (Phase::Standby, true) => {
                self.report_event(InstanceEvent::Added { replicas });
                self.empty_cache();
                self.enter_starting_phase(spec.delay);
            }
            // The autoscaler no longer needs this instance, so put it on standby. It still serves
            // the requests that it has accepted or that are on their way to it.
            (Phase::Running | Phase::Starting, false) => {
                self.state.phase = Phase::Standby;
                self.report_event(InstanceEvent::Standby);
                self.out.disarm(Timer::Launch);
                self.out.disarm(Timer::Ready);
                self.announce_leaving();
            }
            _ => {}
        }
    }
}
