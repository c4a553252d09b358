//! Asynchronous replication with automatic failover.
//!
//! Requests carry no data, so the replication log is only a counter, and every request to a primary
//! counts as one write. A promoted replica lacks the writes made since its last fetch, which then
//! exist only on the old primary. If there are any, the old primary has diverged, and cannot
//! replicate until operators restore it.

use super::Control;
use super::RecoveryTimer::{Failover, Replicate};
use crate::protocols::mesh::instance::Step;
use crate::protocols::mesh::{Message, ReplicaSpec, Timer};
use crate::sim::event_and_timer_text::{DEMOTED, DIVERGED, LAGGING};
use crate::sim::{Address, InstanceEvent, Instant, Span};

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Replication {
    /// Number of writes in this instance's replication log.
    writes: u32,
    /// The time as of which a replica's data is current.
    as_of: Instant,
    /// When this replica last applied entries from the primary's log.
    applied_at: Instant,
    /// Where a replica was after its last fetch.
    pub fetched: Option<Position>,
    pub failover: FailoverState,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct Position {
    writes: u32,
    as_of: Instant,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct FailoverState {
    /// For a promoted replica, the length of its log when it was promoted.
    promoted_log_length: Option<u32>,
    /// For a demoted primary, the instance that replaced it.
    successor: Option<Address>,
    wants_failback: bool,
}

impl Step<'_> {
    fn is_primary(&self) -> bool {
        let state = &self.state.recovery.replication;
        state.failover.promoted_log_length.is_some()
            || self.service.spec.replica_of.is_none() && state.failover.successor.is_none()
    }

    pub(in crate::protocols::mesh::instance) fn count_write(&mut self) {
        let writes = self.state.recovery.replication.writes;
        self.state.recovery.replication.writes = writes.saturating_add(self.is_primary().into());
    }

    pub(super) fn boot_replication(&mut self, stored: FailoverState, fetched: Option<Position>) {
        let now = self.out.true_time();
        let Position { writes, as_of } = fetched.unwrap_or(Position { writes: 0, as_of: now });
        self.state.recovery.replication =
            Replication { writes, as_of, applied_at: now, fetched, failover: stored };
        if stored.successor.is_some() {
            // Its stranded writes were reported when it was demoted.
            self.report_event(InstanceEvent::Demoted { stranded: 0 });
            self.set_impaired(DEMOTED, true);
        }
        let Some(spec) = &self.service.spec.replica_of else { return };
        self.out.arm(Timer::Recovery(Replicate), Span::ZERO..=spec.interval);
        if self.is_primary() {
            self.report_event(InstanceEvent::Promoted);
        } else {
            self.arm_failover();
            self.check_lag(spec);
        }
    }

    fn arm_failover(&mut self) {
        let spec = self.service.spec.replica_of.as_ref();
        if let Some(timeout) = spec.and_then(|spec| spec.promote_after) {
            self.arm(Timer::Recovery(Failover), timeout);
        }
    }

    pub(super) fn replicate(&mut self) {
        let Some(spec) = &self.service.spec.replica_of else { return };
        self.arm(Timer::Recovery(Replicate), spec.interval);
        let promoted_with = self.state.recovery.replication.failover.promoted_log_length;
        for primary in self.mesh.layout.instances(&spec.primary) {
            let message = promoted_with.map_or(Control::Fetch, Control::Promoted);
            self.out.send(primary, Message::Control(message));
        }
        self.check_lag(spec);
    }

    fn check_lag(&mut self, spec: &ReplicaSpec) {
        let lag = self.out.true_time().since(self.state.recovery.replication.as_of);
        self.set_impaired(LAGGING, !self.is_primary() && lag > spec.max_lag);
    }

    pub(super) fn send_log(&mut self, replica: Address) {
        // The successor no longer knows that it is the primary, perhaps because it lost its disk.
        // Without a response, it is promoted again.
        if self.state.recovery.replication.failover.successor == Some(replica)
            && !self.out.has_rules_of_0_7()
        {
            return;
        }
        let is_primary = self.is_primary();
        // Check whether failback to this primary is complete. A replica does not fetch the log
        // while it is promoted, so a fetch from a promotable replica shows that it stepped down.
        let spec = self.mesh.layout.of(replica).and_then(|it| it.spec.replica_of.as_ref());
        if is_primary && spec.is_some_and(|spec| spec.promote_after.is_some()) {
            self.state.recovery.replication.failover.wants_failback = false;
        }
        let state = self.state.recovery.replication;
        let as_of = if is_primary { self.out.true_time() } else { state.as_of };
        self.out.send(replica, Message::Control(Control::Log(state.writes, as_of)));
    }

    pub(super) fn on_log(&mut self, writes: u32, as_of: Instant) {
        let Some(spec) = self.service.spec.replica_of.as_ref().filter(|_| !self.is_primary())
        else {
            return;
        };
        self.state.recovery.replication.writes = writes;
        self.apply_log(spec, as_of);
        let state = &mut self.state.recovery.replication;
        state.fetched = Some(Position { writes, as_of: state.as_of });
        self.arm_failover();
    }

    /// Applies the primary's log entries up to the time `target`. A replica that lags far behind
    /// gets only part of the way, because the `catch_up` setting limits its speed.
    fn apply_log(&mut self, spec: &ReplicaSpec, target: Instant) {
        let now = self.out.true_time();
        let state = &mut self.state.recovery.replication;
        // `elapsed` is the time that the replica had for applying the log. Cap it at two fetch
        // intervals: a longer gap means that it was disconnected and could apply nothing.
        let elapsed = now.since(state.applied_at).min(Span(spec.interval.0 * 2));
        let applied = Span((elapsed.0 as f64 * spec.catch_up.mean()) as u64);
        (state.as_of, state.applied_at) =
            ((state.as_of + applied).min(target).max(state.as_of), now);
        self.check_lag(spec);
    }

    pub(super) fn fail_over(&mut self) {
        // Such a replica cannot hear the primary, and could not take its place.
        if self.state.stopped || self.state.recovery.is_in_crash_loop() {
            return self.arm_failover();
        }
        let state = &mut self.state.recovery.replication;
        state.failover.promoted_log_length = Some(state.writes);
        self.report_event(InstanceEvent::Promoted);
        self.set_impaired(LAGGING, false);
    }

    /// Demotes this primary on learning that the replica `successor` was promoted. `shared` is the
    /// number of this primary's writes that the replica had received.
    pub(super) fn on_promoted(&mut self, successor: Address, shared: u32) {
        let spec = self.mesh.layout.of(successor).and_then(|it| it.spec.replica_of.as_ref());
        let (Some(spec), now) = (spec, self.out.true_time()) else { return };
        let state = &mut self.state.recovery.replication;
        if state.failover.wants_failback && state.failover.successor.is_none() {
            // This instance has already taken the primary role back, yet the replica `successor`
            // still claims it. The claim is old or our `StepDown` was lost, so resend `StepDown`.
            return self.out.send(successor, Message::Control(Control::StepDown));
        }
        if state.failover.successor.replace(successor).is_none() {
            let stranded = state.writes.saturating_sub(shared);
            (state.writes, state.as_of, state.applied_at) = (shared, now, now);
            self.report_event(InstanceEvent::Demoted { stranded });
            self.set_impaired(DEMOTED, true);
            self.set_impaired(DIVERGED, stranded > 0);
        }
        if self.state.recovery.has_impairment(DIVERGED) {
            return self.check_lag(spec);
        }
        self.apply_log(spec, now);
        self.fail_back_if_ready();
    }

    pub(super) fn request_failback(&mut self) {
        let state = &mut self.state.recovery.replication;
        state.failover.wants_failback = state.failover.successor.is_some();
        self.fail_back_if_ready();
    }

    fn fail_back_if_ready(&mut self) {
        let state = &mut self.state.recovery;
        let is_ready = state.replication.failover.wants_failback
            && !state.has_impairment(DIVERGED)
            && !state.has_impairment(LAGGING);
        let Some(successor) = state.replication.failover.successor.take_if(|_| is_ready) else {
            return;
        };
        self.out.send(successor, Message::Control(Control::StepDown));
        self.report_event(InstanceEvent::Promoted);
        self.set_impaired(DEMOTED, false);
    }

    /// Demotes a promoted replica when the original primary takes over again. This planned failback
    /// loses no writes.
    pub(super) fn step_down(&mut self) {
        let now = self.out.true_time();
        let state = &mut self.state.recovery.replication;
        if state.failover.promoted_log_length.take().is_some() {
            (state.as_of, state.applied_at) = (now, now);
            state.fetched = Some(Position { writes: state.writes, as_of: now });
            self.report_event(InstanceEvent::Demoted { stranded: 0 });
            self.arm_failover();
        }
    }
}
