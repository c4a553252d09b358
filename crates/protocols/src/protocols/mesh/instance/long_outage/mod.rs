//! Features that can make an outage outlast its trigger (leases, replication and update rollouts),
//! and the operator actions that end it.
//!
//! This file has what the submodules share: their messages, timers and state. Each puts an instance
//! into *impairments*, which are named abnormal conditions such as `NO_LEASE` or `CRASH_LOOP`. The
//! trace records when each begins and ends.

mod lease;
mod operator_actions;
mod replica_failover;
mod staged_updates;

use faultlab_sim::event_and_timer_text::{
    CRASH_LOOP, DEMOTED, DIVERGED, LAGGING, NO_LEASE, PAUSED,
};
use faultlab_sim::{Address, Instant, MessageClass, MessageKind, MessageSummary};

use super::Step;
use super::durable_state::{DiskContents, DiskWrite};
use super::state::WorkOrigin;
use crate::protocols::mesh::Answer;

/// A message for replication, an update rollout or an operator's action.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Control {
    /// Tells an instance to carry out the action at this index in the operators' `actions` list.
    Action(u8),
    /// A replica asks for the newest writes.
    Fetch,
    /// The reply to `Fetch`: the length of the sender's log, and the time as of which its data is
    /// current.
    Log(u32, Instant),
    /// Tells the old primary that the sender has been promoted, and how many of the old primary's
    /// writes it had replicated.
    Promoted(u32),
    /// Tells a promoted replica to step down, because the original primary has taken over again
    /// (failback).
    StepDown,
    /// A subscribing instance asks the publisher whether a software update is available.
    Poll,
    /// Delivers the published software update to a subscriber.
    Update,
    /// The sender has loaded the update and is still running.
    Loaded,
}

const fn kind(name: &'static str, class: MessageClass) -> MessageKind {
    MessageKind { name, glyph: '∙', nature: class, fields: &[] }
}

// The name and class of each `Control` message in the trace.
pub(crate) static ACTION: MessageKind = kind("Action", MessageClass::Control);
pub(crate) static FETCH: MessageKind = kind("Fetch", MessageClass::Probe);
pub(crate) static LOG: MessageKind = kind("Log", MessageClass::Probe);
pub(crate) static PROMOTED: MessageKind = kind("Promoted", MessageClass::Probe);
pub(crate) static STEP_DOWN: MessageKind = kind("StepDown", MessageClass::Control);
pub(crate) static POLL: MessageKind = kind("Poll", MessageClass::Probe);
pub(crate) static UPDATE: MessageKind = kind("Release", MessageClass::Control);
pub(crate) static LOADED: MessageKind = kind("Loaded", MessageClass::Control);

impl Control {
    pub(crate) const fn summary(self) -> MessageSummary {
        let kind = match self {
            Control::Action(_) => &ACTION,
            Control::Fetch => &FETCH,
            Control::Log(..) => &LOG,
            Control::Promoted(_) => &PROMOTED,
            Control::StepDown => &STEP_DOWN,
            Control::Poll => &POLL,
            Control::Update => &UPDATE,
            Control::Loaded => &LOADED,
        };
        MessageSummary::new(kind, [0; 4])
    }
}

/// A timer for leases, replication, update rollouts or an operator's action.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum RecoveryTimer {
    /// The operators' next action is due.
    Action,
    /// The operators have finished repairing this instance, which had divergent data or was in a
    /// crash loop.
    Restored,
    /// Renew the lease.
    Renewal,
    /// The lease has expired.
    Expiry,
    /// Time for a replica to fetch the primary's log. A replica that has been promoted announces
    /// its promotion instead.
    Replicate,
    /// The primary has not responded for `promote_after`, so promote this replica.
    Failover,
    /// Publish this service's software update.
    Release,
    /// Poll the publishing service for a software update.
    Poll,
}

impl RecoveryTimer {
    pub(crate) const fn name(self) -> &'static str {
        match self {
            RecoveryTimer::Action => "action timer",
            RecoveryTimer::Restored => "restore timer",
            RecoveryTimer::Renewal => "lease renewal timer",
            RecoveryTimer::Expiry => "lease",
            RecoveryTimer::Replicate => "replication timer",
            RecoveryTimer::Failover => "failover timeout",
            RecoveryTimer::Release => "release timer",
            RecoveryTimer::Poll => "update timer",
        }
    }

    /// Returns whether the timer fires only if an expected message does not arrive.
    pub(crate) const fn is_timeout(self) -> bool {
        matches!(self, RecoveryTimer::Expiry | RecoveryTimer::Failover)
    }
}

/// An instance's state for leases, replication, update rollouts and operator actions.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(crate) struct Recovery {
    /// The abnormal conditions that the instance is in and has reported, such as `CRASH_LOOP` or
    /// `NO_LEASE`.
    impairments: Vec<&'static str>,
    /// The number of workers, if operators have changed it.
    pub workers: Option<u32>,
    /// When the restore that is under way will be finished.
    restored_at: Option<Instant>,
    /// Number of consecutive failed lease renewals.
    failed_renewals: u32,
    response: operator_actions::IncidentResponse,
    received_actions: operator_actions::ReceivedActions,
    replication: replica_failover::Replication,
    rollout: staged_updates::Rollout,
}

/// The state that an instance keeps on disk, because no message would restore it after a restart:
/// its role and position in replication, any repair of its data, and the state of its update.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct StoredRole {
    failover: replica_failover::FailoverState,
    position: Option<replica_failover::Position>,
    has_diverged: bool,
    restored_at: Option<Instant>,
    release: staged_updates::ReleaseState,
}

impl Recovery {
    fn role(&self) -> StoredRole {
        StoredRole {
            failover: self.replication.failover,
            position: self.replication.fetched,
            has_diverged: self.has_impairment(DIVERGED),
            restored_at: self.restored_at,
            release: self.rollout.release,
        }
    }

    fn has_impairment(&self, impairment: &'static str) -> bool {
        self.impairments.contains(&impairment)
    }

    pub(crate) fn is_paused(&self) -> bool {
        self.has_impairment(PAUSED)
    }

    pub(crate) fn is_in_crash_loop(&self) -> bool {
        self.has_impairment(CRASH_LOOP)
    }
}

impl Step<'_> {
    /// Enters a crash loop if the disk holds the faulty update that crashed the previous process.
    pub(super) fn boot_crash_loop(&mut self, disk: Option<&DiskContents>) {
        self.set_impaired(CRASH_LOOP, disk.is_some_and(|disk| disk.has_bad_update));
    }

    /// Restores the stored role, and starts the timers of each feature.
    pub(super) fn boot_recovery(&mut self, is_restart: bool, disk: Option<&DiskContents>) {
        let role = disk.map_or_default(|disk| disk.role);
        self.schedule_action();
        self.boot_lease(is_restart);
        self.boot_replication(role.failover, role.position);
        self.set_impaired(DIVERGED, role.has_diverged);
        if let Some(end) = role.restored_at {
            self.restore_until(end);
        }
        self.boot_updates(role.release);
    }

    /// Writes the instance's role to disk if it differs from `before`.
    fn store_role(&mut self, before: StoredRole) {
        let role = self.state.recovery.role();
        if role != before {
            self.out.save(DiskWrite::Role(role));
        }
    }

    pub(super) fn on_control(&mut self, from: Address, message: Control) {
        // An instance in a crash loop handles only the operators' actions, which can repair it.
        if self.state.recovery.is_in_crash_loop() && !matches!(message, Control::Action(_)) {
            return;
        }
        let before = self.state.recovery.role();
        match message {
            Control::Action(index) => self.on_action(from, index),
            Control::Fetch => self.send_log(from),
            Control::Log(writes, as_of) => self.on_log(writes, as_of),
            Control::Promoted(writes) => self.on_promoted(from, writes),
            Control::StepDown => self.step_down(),
            Control::Poll => self.on_poll(from),
            Control::Update => self.load_update(from),
            Control::Loaded => self.on_loaded(from),
        }
        self.store_role(before);
    }

    pub(super) fn on_recovery_timer(&mut self, timer: RecoveryTimer) {
        let before = self.state.recovery.role();
        match timer {
            RecoveryTimer::Action => self.send_due_action(),
            RecoveryTimer::Restored => self.finish_restore(),
            RecoveryTimer::Renewal => self.start_internal_job(WorkOrigin::LeaseRenewal),
            RecoveryTimer::Expiry => self.set_impaired(NO_LEASE, true),
            RecoveryTimer::Replicate => self.replicate(),
            RecoveryTimer::Failover => self.fail_over(),
            RecoveryTimer::Release => self.publish_update(),
            RecoveryTimer::Poll => self.poll_for_update(),
        }
        self.store_role(before);
    }

    /// Returns the error that this instance gives to every request while it is in a crash loop, is
    /// a demoted primary or has no lease. Returns `None` otherwise.
    pub(super) fn refusal(&self) -> Option<Answer> {
        let state = &self.state.recovery;
        if state.has_impairment(CRASH_LOOP) || state.has_impairment(DEMOTED) {
            return Some(Answer::Refused);
        }
        state.has_impairment(NO_LEASE).then_some(Answer::Failed)
    }

    /// Returns the status of a successful response: stale if this is a lagging replica, and
    /// complete otherwise.
    pub(super) fn success_status(&self) -> Answer {
        if self.state.recovery.has_impairment(LAGGING) { Answer::Old } else { Answer::Whole }
    }

    /// Sets or clears an impairment, such as `CRASH_LOOP`, and reports any change to the trace.
    fn set_impaired(&mut self, impairment: &'static str, is_impaired: bool) {
        if self.state.recovery.has_impairment(impairment) == is_impaired {
            return;
        }
        if is_impaired {
            self.state.recovery.impairments.push(impairment);
            self.report_impaired(impairment);
        } else {
            self.state.recovery.impairments.retain(|other| *other != impairment);
            self.report_recovered(impairment);
        }
    }
}
