//! Autoscaling, with the formula of the Kubernetes Horizontal Pod Autoscaler.
//!
//! The simulator cannot add nodes during a run. A service therefore starts with its maximum number
//! of instances, and the unneeded ones wait on standby. There is no central controller that a fault
//! could stop: every instance publishes its load to the others, and all of them compute the same
//! decision.
//!
//! In each scaling interval, an instance adds up its workers' busy time (`meter_load`), sends the
//! mean to the others (`publish_load`), waits briefly for theirs, and decides whether it should be
//! running (`scale`).

use std::collections::VecDeque;
use std::mem;

use faultlab_sim::collections::SmallMap;
use faultlab_sim::{Address, InstanceEvent, Instant, Span};

use super::Step;
use super::state::Phase;
use crate::protocols::mesh::{AutoscaleSpec, Message, Timer};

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
    /// The load that each instance reported in this scaling interval.
    loads: SmallMap<Address, Load>,
    /// The instance counts that the autoscaler computed recently, oldest first.
    recommendations: VecDeque<Recommendation>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct Load {
    /// Mean number of busy workers, multiplied by 1,000.
    busy: u64,
    /// Whether the instance is running or starting, and not on standby.
    is_active: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct Recommendation {
    at: Instant,
    instances: u16,
}

impl Autoscaler {
    /// Records that the service needs this many instances now. Returns the highest count within the
    /// last `window`, which delays scaling down.
    fn stabilise(&mut self, instances: u16, now: Instant, window: Span) -> u16 {
        let recent = &mut self.recommendations;
        while recent.pop_front_if(|oldest| now.since(oldest.at) >= window).is_some() {}
        recent.push_back(Recommendation { at: now, instances });
        recent.iter().map(|recommendation| recommendation.instances).max().unwrap_or_default()
    }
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
        if self.service.spec.autoscale.is_none() {
            return;
        }
        let now = self.out.monotonic();
        let autoscaler = &mut self.state.autoscaler;
        let elapsed = now.since(autoscaler.metered_until);
        autoscaler.metered_until = now;
        autoscaler.busy_time = autoscaler.busy_time + Span(elapsed.0 * u64::from(self.state.busy));
    }

    /// Sends this instance's load to the service's other instances, and schedules the scaling
    /// decision.
    pub(super) fn publish_load(&mut self) {
        let Some(spec) = &self.service.spec.autoscale else { return };
        let busy_time = mem::take(&mut self.state.autoscaler.busy_time);
        let busy = busy_time.0 * 1_000 / spec.interval.0;
        let is_active = self.state.phase != Phase::Standby;

        let me = self.state.me;
        for peer in self.service.instances().filter(|instance| *instance != me) {
            self.out.send(peer, Message::Load { busy, is_active });
        }
        self.record_load(me, busy, is_active);

        self.schedule_measurement();
        self.arm(Timer::Scale, METRICS_WAIT.min(Span(spec.interval.0 / 2)));
    }

    pub(super) fn record_load(&mut self, from: Address, busy: u64, is_active: bool) {
        self.state.autoscaler.loads.insert(from, Load { busy, is_active });
    }

    /// Computes how many instances the service needs, and starts this instance or puts it on
    /// standby accordingly. An instance that sent no load report is treated as crashed, so a
    /// standby instance replaces it.
    pub(super) fn scale(&mut self) {
        let Some(spec) = &self.service.spec.autoscale else { return };
        // An instance that an admin command has stopped ignores the others' loads, so it has no
        // basis for a decision.
        if self.state.stopped {
            return;
        }

        let loads = mem::take(&mut self.state.autoscaler.loads);
        let min_instances = u64::from(self.service.min_instances);
        // In a resolved service, `replicas` is the autoscaler's maximum.
        let max_instances = u64::from(self.service.spec.replicas);
        let desired = desired_instances(spec, self.state.workers(self.service), &loads)
            .clamp(min_instances, max_instances) as u16;
        let now = self.out.monotonic();
        let replicas = self.state.autoscaler.stabilise(desired, now, spec.scale_down_delay);

        // Of the instances that reported, those with the lowest addresses run.
        let rank = loads.range(..self.state.me).count();
        let is_needed = rank < usize::from(replicas);
        let is_on_standby = self.state.phase == Phase::Standby;
        if is_needed && is_on_standby {
            self.report_event(InstanceEvent::Added { replicas });
            self.empty_cache();
            self.enter_starting_phase(spec.delay);
        } else if !is_needed && !is_on_standby {
            self.enter_standby();
        }
    }

    /// Puts this instance on standby. It still serves the requests that it has accepted or that are
    /// in flight to it.
    fn enter_standby(&mut self) {
        self.state.phase = Phase::Standby;
        self.report_event(InstanceEvent::Standby);
        self.out.disarm(Timer::Launch);
        self.out.disarm(Timer::Ready);
        self.announce_leaving();
    }
}

/// Returns how many instances the service needs for its worker utilisation to meet the autoscaler's
/// target. Each instance has `workers` workers.
fn desired_instances(spec: &AutoscaleSpec, workers: u32, loads: &SmallMap<Address, Load>) -> u64 {
    let active = loads.values().filter(|load| load.is_active).count() as u64;

    // `busy` is in thousandths of a worker and the target in parts per million, so convert both to
    // millionths of a worker.
    let total = loads.values().map(|load| load.busy).sum::<u64>() * 1_000;
    let target_per_instance = u64::from(workers) * u64::from(spec.target.as_ppm());
    let target = active * target_per_instance;

    let is_near_target = total.abs_diff(target) * 100 <= target * TOLERANCE_PERCENT;
    // Near the target, keep the current count. Otherwise use the fewest instances that carry the
    // load without exceeding the target.
    if is_near_target && active > 0 { active } else { total.div_ceil(target_per_instance) }
}
