//! Asynchronous replication with automatic failover.
//!
//! Requests carry no data, so the replication log is only a counter, and every request to a primary
//! counts as one write. A promoted replica lacks the writes made since its last fetch, which then
//! exist only on the old primary. If there are any, the old primary has diverged, and cannot
//! replicate until operators restore it.
//!
//! A replica periodically fetches the primary's log. If the primary stops responding, the replica
//! promotes itself, and from then on announces its promotion instead of fetching. The old primary
//! steps down when it receives that. Operators can later make it the primary again (*failback*).
//!
//! ```text
//! primary                          replica
//!    | <--------- Fetch ------------- |   every `interval`
//!    | ---------- Log --------------> |   restarts the failover timer
//!    :  no response                   :   the timer fires: `fail_over`
//!    | <--------- Promoted ---------- |   every `interval`; demotes the primary
//!    | ---------- StepDown ---------> |   failback, once the old primary has caught up
//! ```
//!
//! Lag is measured in `true_time`, which no clock fault affects.

use faultlab_sim::event_and_timer_text::{DEMOTED, DIVERGED, LAGGING};
use faultlab_sim::{Address, InstanceEvent, Instant, Span};

use super::Control;
use super::RecoveryTimer::{Failover, Replicate};
use crate::protocols::mesh::instance::Step;
use crate::protocols::mesh::{Message, ReplicaSpec, Timer};

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Replication {
    /// Number of writes in this instance's replication log.
    writes: u32,
    /// The time as of which a replica's data is current.
    as_of: Instant,
    /// When this replica last applied entries from the primary's log.
    applied_at: Instant,
    /// A replica's position after its last fetch. It is stored on disk.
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
    /// Whether operators have asked this instance to become the primary again. It stays set until
    /// the replica is known to have stepped down.
    wants_failback: bool,
}

impl<'a> Step<'a> {
    fn is_primary(&self) -> bool {
        let failover = &self.state.recovery.replication.failover;
        let is_promoted = failover.promoted_log_length.is_some();
        let is_demoted = failover.successor.is_some();
        let started_as_primary = self.service.spec.replica_of.is_none();
        is_promoted || (started_as_primary && !is_demoted)
    }

    pub(in crate::protocols::mesh::instance) fn count_write(&mut self) {
        if self.is_primary() {
            let replication = &mut self.state.recovery.replication;
            replication.writes = replication.writes.saturating_add(1);
        }
    }

    /// Restores the replication state from disk, and reports any earlier promotion or demotion
    /// again.
    pub(super) fn boot_replication(&mut self, stored: FailoverState, fetched: Option<Position>) {
        let now = self.out.true_time();
        let Position { writes, as_of } = fetched.unwrap_or(Position { writes: 0, as_of: now });
        self.state.recovery.replication =
            Replication { writes, as_of, applied_at: now, fetched, failover: stored };
        if stored.successor.is_some() {
            // Report no stranded (unreplicated) writes: the original demotion has counted them.
            self.report_event(InstanceEvent::Demoted { stranded: 0 });
            self.set_impaired(DEMOTED, true);
        }

        let Some(spec) = &self.service.spec.replica_of else { return };
        // Only a configured replica gets here. If it is the primary now, it was promoted earlier.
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

    /// Fetches the primary's log, or announces this replica's promotion to the old primary.
    pub(super) fn replicate(&mut self) {
        let Some(spec) = &self.service.spec.replica_of else { return };
        self.arm(Timer::Recovery(Replicate), spec.interval);

        let message = match self.state.recovery.replication.failover.promoted_log_length {
            Some(log_length) => Control::Promoted(log_length),
            None => Control::Fetch,
        };
        for primary in self.graph.instances(&spec.primary) {
            self.out.send(primary, Message::Control(message));
        }
        self.check_lag(spec);
    }

    fn check_lag(&mut self, spec: &ReplicaSpec) {
        let lag = self.out.true_time().since(self.state.recovery.replication.as_of);
        self.set_impaired(LAGGING, !self.is_primary() && lag > spec.max_lag);
    }

    /// Responds to a replica's fetch.
    pub(super) fn send_log(&mut self, replica: Address) {
        // A fetch from the replica that replaced this primary shows that it has forgotten its
        // promotion, perhaps because it lost its disk. Send no response, so that its failover timer
        // promotes it again.
        let is_successor = self.state.recovery.replication.failover.successor == Some(replica);
        if is_successor {
            return;
        }

        // Check whether failback to this primary is complete. A replica does not fetch the log
        // while it is promoted, so a fetch from a promotable replica shows that it stepped down.
        let is_primary = self.is_primary();
        let is_promotable =
            self.replica_spec_of(replica).is_some_and(|spec| spec.promote_after.is_some());
        let replication = &mut self.state.recovery.replication;
        if is_primary && is_promotable {
            replication.failover.wants_failback = false;
        }

        // A primary's data is always current.
        let as_of = if is_primary { self.out.true_time() } else { replication.as_of };
        self.out.send(replica, Message::Control(Control::Log(replication.writes, as_of)));
    }

    fn replica_spec_of(&self, replica: Address) -> Option<&'a ReplicaSpec> {
        self.graph.service_of(replica)?.spec.replica_of.as_ref()
    }

    /// Handles the response to a fetch, and restarts the failover timer. A promoted replica ignores
    /// it.
    pub(super) fn on_log(&mut self, writes: u32, as_of: Instant) {
        let Some(spec) = &self.service.spec.replica_of else { return };
        if self.is_primary() {
            return;
        }

        self.state.recovery.replication.writes = writes;
        self.apply_log(spec, as_of);
        let replication = &mut self.state.recovery.replication;
        replication.fetched = Some(Position { writes, as_of: replication.as_of });
        self.arm_failover();
    }

    /// Applies the primary's log entries up to the time `target`. A replica that lags far behind
    /// gets only part of the way, because the `catch_up` setting limits its speed.
    fn apply_log(&mut self, spec: &ReplicaSpec, target: Instant) {
        let now = self.out.true_time();
        let replication = &mut self.state.recovery.replication;
        // `elapsed` is the time that the replica had for applying the log. Cap it at two fetch
        // intervals: a longer gap means that it was disconnected and could apply nothing.
        let elapsed = now.since(replication.applied_at).min(Span(spec.interval.0 * 2));
        let applied = Span((elapsed.0 as f64 * spec.catch_up.mean()) as u64);
        let reached = (replication.as_of + applied).min(target);
        // Never move backwards, even if the response is older than this replica's data.
        replication.as_of = reached.max(replication.as_of);
        replication.applied_at = now;
        self.check_lag(spec);
    }

    /// Promotes this replica, because the primary has not responded in time.
    pub(super) fn fail_over(&mut self) {
        // A replica that is down misses the primary's responses, and could not replace it anyway.
        if self.state.stopped || self.state.recovery.is_in_crash_loop() {
            return self.arm_failover();
        }
        let replication = &mut self.state.recovery.replication;
        replication.failover.promoted_log_length = Some(replication.writes);
        self.report_event(InstanceEvent::Promoted);
        self.set_impaired(LAGGING, false);
    }

    /// Handles the repeated announcement that the replica `successor` has been promoted.
    /// `replicated` is the number of this instance's writes that the replica had received.
    pub(super) fn on_promoted(&mut self, successor: Address, replicated: u32) {
        let Some(spec) = self.replica_spec_of(successor) else { return };
        let failover = &mut self.state.recovery.replication.failover;
        let was_primary = failover.successor.is_none();
        if was_primary && failover.wants_failback {
            // This instance has already taken the primary role back, yet the replica `successor`
            // still claims it. The claim is old or our `StepDown` was lost, so resend `StepDown`.
            return self.out.send(successor, Message::Control(Control::StepDown));
        }
        failover.successor = Some(successor);
        if was_primary {
            self.demote_primary(replicated);
        }

        // A demoted primary catches up with its successor, unless it has diverged.
        if self.state.recovery.has_impairment(DIVERGED) {
            return self.check_lag(spec);
        }
        self.apply_log(spec, self.out.true_time());
        self.fail_back_if_ready();
    }

    /// Demotes this primary. Its writes beyond the first `replicated` are stranded on it.
    fn demote_primary(&mut self, replicated: u32) {
        let now = self.out.true_time();
        let replication = &mut self.state.recovery.replication;
        let stranded = replication.writes.saturating_sub(replicated);
        replication.writes = replicated;
        replication.as_of = now;
        replication.applied_at = now;

        self.report_event(InstanceEvent::Demoted { stranded });
        self.set_impaired(DEMOTED, true);
        self.set_impaired(DIVERGED, stranded > 0);
    }

    /// Handles the operators' order to become the primary again. Only a demoted primary acts on it.
    pub(super) fn request_failback(&mut self) {
        let replication = &mut self.state.recovery.replication;
        replication.failover.wants_failback = replication.failover.successor.is_some();
        self.fail_back_if_ready();
    }

    fn fail_back_if_ready(&mut self) {
        let recovery = &mut self.state.recovery;
        let has_caught_up = !recovery.has_impairment(DIVERGED) && !recovery.has_impairment(LAGGING);
        let failover = &mut recovery.replication.failover;
        if !failover.wants_failback || !has_caught_up {
            return;
        }
        let Some(successor) = failover.successor.take() else { return };

        self.out.send(successor, Message::Control(Control::StepDown));
        self.report_event(InstanceEvent::Promoted);
        self.set_impaired(DEMOTED, false);
    }

    /// Demotes a promoted replica when the original primary takes over again. This planned failback
    /// loses no writes.
    pub(super) fn step_down(&mut self) {
        let replication = &mut self.state.recovery.replication;
        if replication.failover.promoted_log_length.is_none() {
            return;
        }
        let now = self.out.true_time();
        replication.failover.promoted_log_length = None;
        replication.as_of = now;
        replication.applied_at = now;
        replication.fetched = Some(Position { writes: replication.writes, as_of: now });

        self.report_event(InstanceEvent::Demoted { stranded: 0 });
        self.arm_failover();
    }
}
