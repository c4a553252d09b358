//! Misconfiguration faults, and the health checks with which a staged rollout contains them.
//!
//! A change rolled out node by node can be stopped at the first node that becomes unhealthy. The
//! health check sees only what an operator's dashboard would show: crashes, the node's message
//! loss, and the fraction of requests that it served. It misses any fault that does not affect
//! those metrics.

use super::active_on_node::{ActiveMisconfig, ActiveProcessFault};
use crate::address::Address;
use crate::client::Outcome;
use crate::injection::fault_primitive::{FaultId, FaultPrimitive};
use crate::kernel::Kernel;
use crate::kernel::schedule::pending_event::PendingEvent;
use crate::model::node_runtime_state::ProcessState;
use crate::time::Span;
use crate::trace::{CausalParent, EventId, TraceSink};

/// A misconfiguration of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Setting {
    /// The node's timers run longer than intended.
    Timers {
        /// Multiplier for timer durations.
        factor: u32,
    },
    /// The disk acknowledges writes before they are durable.
    Flush {
        /// Time from the acknowledgement until the write is durable.
        after: Span,
    },
    /// The process crashes on any input, restarts and crashes again (a crash loop).
    Poison,
    /// The node's software has a latent bug. The protocol implementation decides which code path it
    /// affects.
    Bug,
}

/// Delay before a process that crashed itself is restarted.
pub(crate) const RESTART: Span = Span::millis(500);

/// Per-node traffic counters, from which a staged rollout judges whether a changed node is still
/// healthy.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct TrafficCounters {
    /// Number of messages that the node has received.
    pub received: u64,
    /// Messages to or from the node that were lost.
    pub lost: u64,
    /// Client requests received.
    pub requests: u64,
    /// Number of client requests that the node served or redirected to a known node.
    pub served: u64,
}

/// A node that a staged rollout has changed. Records the node's incarnation and traffic counters at
/// the time of the change, which later health checks compare against.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ChangedNode {
    address: Address,
    applied: EventId,
    incarnation: u32,
    baseline_counters: TrafficCounters,
}

/// Name of the on/off setting that enables health checks and automatic rollback during a staged
/// rollout.
pub const STAGED_ROLLOUT: &str = "staged_rollout";
/// Minimum number of messages that a changed node must have received or lost before a staged
/// rollout judges its loss rate.
const MESSAGES_MIN: u64 = 10;
/// Minimum number of requests that a changed node must have received before a staged rollout judges
/// its success rate.
const REQUESTS_MIN: u64 = 5;

impl Kernel {
    /// Returns the timer duration `wait`, scaled by any misconfiguration of the node.
    pub(crate) fn scale_timer(&self, me: Address, wait: Span) -> Span {
        self.nodes[me.index()].faults.scale_timer(wait)
    }

    /// Updates the node's protocol settings to reflect the faults that override them. A node
    /// without overrides uses the settings shared by the cluster.
    pub(super) fn apply_switch_overrides(&mut self, me: Address) {
        self.program.override_switches(me.index(), &self.nodes[me.index()].faults.switch_overrides);
    }

    /// Returns how long acknowledged writes stay in the disk's volatile cache, and the fault event
    /// responsible. `None` if they are durable when acknowledged.
    pub(crate) fn flush_delay(&self, me: Address) -> Option<(Span, EventId)> {
        self.nodes[me.index()].faults.flush_delay()
    }

    /// Returns a node's software bug, if it has one.
    pub(crate) fn bug(&self, me: Address) -> Option<&ActiveMisconfig> {
        self.nodes[me.index()].faults.settings.iter().find(|active| active.setting == Setting::Bug)
    }

    /// Crashes a node that has just received a message, if a fault makes it crash on any input.
    /// Returns whether it crashed.
    pub(crate) fn crash_if_poisoned(&mut self, me: Address, sink: &mut TraceSink) -> bool {
        let mut settings = self.nodes[me.index()].faults.settings.iter();
        let Some(active) = settings.find(|active| active.setting == Setting::Poison).copied()
        else {
            return false;
        };
        self.crash_and_schedule_restart(me, active.fault, active.applied, sink);
        true
    }

    /// Crashes a node's process and schedules a restart. The same fault may crash it again.
    pub(super) fn crash_and_schedule_restart(
        &mut self,
        me: Address,
        fault: FaultId,
        applied: EventId,
        sink: &mut TraceSink,
    ) {
        self.apply_process_fault(
            me,
            ActiveProcessFault { fault, applied, state: ProcessState::Down },
            sink,
        );
        let incarnation = self.nodes[me.index()].incarnation;
        self.queue.push(self.now + RESTART, PendingEvent::Restart { node: me, fault, incarnation });
    }

    /// Restarts a process that crashed itself.
    pub(crate) fn restart(
        &mut self,
        me: Address,
        fault: FaultId,
        incarnation: u32,
        sink: &mut TraceSink,
    ) {
        let node = &mut self.nodes[me.index()];
        if node.incarnation != incarnation {
            // The node has restarted since that crash, for example after a rollback.
            return;
        }
        let Some(position) =
            node.faults.process_faults.iter().position(|active| active.fault == fault)
        else {
            return;
        };
        let active = node.faults.process_faults.remove(position);
        self.count_event(fault.into());
        self.update_process_state(me, active.applied, sink);
    }

    /// If `switch` is `staged_rollout`, turns the health checks of staged rollouts on or off and
    /// returns `true`.
    pub(super) fn set_rollout_checks(&mut self, switch: &str, on: bool) -> bool {
        let is_match = switch == STAGED_ROLLOUT;
        if is_match {
            self.checks_rollouts = on;
        }
        is_match
    }

    /// Counts a request as served by node `me`, unless `outcome` is a rejection or a redirect that
    /// names no node.
    pub(crate) fn count_response(&mut self, me: Address, outcome: Outcome) {
        let is_served =
            !matches!(outcome, Outcome::Redirect(None) | Outcome::Refused | Outcome::Busy);
        self.nodes[me.index()].counters.served += u64::from(is_served);
    }

    /// If the fault is a staged rollout, records the current state of the nodes that it has just
    /// changed, as the baseline for later health checks.
    pub(super) fn record_baseline(
        &mut self,
        fault: FaultId,
        primitive: &FaultPrimitive,
        applied: EventId,
    ) {
        let Some(rollout) = self.faults.get_mut(&fault) else { return };
        if rollout.bake_time.is_none() {
            return;
        }
        let (targets, _) = primitive.groups();
        for address in targets.members().iter().copied().filter(|target| target.is_node()) {
            let Some(node) = self.nodes.get(address.index()) else { continue };
            if rollout.changed.iter().all(|changed| changed.address != address) {
                rollout.changed.push(ChangedNode {
                    address,
                    applied,
                    incarnation: node.incarnation,
                    baseline_counters: node.counters,
                });
            }
        }
    }

    /// Rolls a change back on all nodes if any changed node is unhealthy. Returns whether it did.
    pub(super) fn roll_back_if_unhealthy(&mut self, fault: FaultId, sink: &mut TraceSink) -> bool {
        let Some(injected) = self.faults.get(&fault) else { return false };
        if injected.bake_time.is_none() || !self.checks_rollouts {
            return false;
        }
        let Some(unhealthy) =
            injected.changed.iter().find(|changed| self.is_unhealthy(changed)).copied()
        else {
            return false;
        };
        self.record_containment(
            unhealthy.address,
            "staged rollout",
            unhealthy.address,
            unhealthy.applied,
            sink,
        );
        self.heal(fault, sink);
        true
    }

    /// Runs a staged rollout's final health check, once its last change has been observed for long
    /// enough. Rolls back if a node is unhealthy.
    pub(crate) fn check_rollout(
        &mut self,
        fault: FaultId,
        injected: EventId,
        sink: &mut TraceSink,
    ) {
        // Skip the check if this injection of the fault has been healed in the meantime.
        if self.faults.get(&fault).map(|fault| fault.record) == Some(injected) {
            self.count_event(fault.into());
            self.roll_back_if_unhealthy(fault, sink);
        }
    }

    /// Returns whether a node is stopped, or has restarted, lost most messages or failed most
    /// requests since it was changed.
    fn is_unhealthy(&self, changed: &ChangedNode) -> bool {
        let node = &self.nodes[changed.address.index()];
        if node.process_state != ProcessState::Up || node.incarnation != changed.incarnation {
            return true;
        }

        let baseline = changed.baseline_counters;
        let received = node.counters.received - baseline.received;
        let lost = node.counters.lost - baseline.lost;
        let requests = node.counters.requests - baseline.requests;
        let served = node.counters.served - baseline.served;

        let loses_most_messages = received + lost >= MESSAGES_MIN && lost > received;
        let fails_most_requests = requests >= REQUESTS_MIN && served * 2 < requests;
        loses_most_messages || fails_most_requests
    }

    /// Returns the fault events that misconfigured a node's timers.
    pub(crate) fn timer_fault_causes(&self, me: Address) -> impl Iterator<Item = CausalParent> {
        let settings = self.nodes[me.index()].faults.settings.iter();
        let timers = settings.filter(|active| matches!(active.setting, Setting::Timers { .. }));
        timers.map(|active| CausalParent::Of(active.applied))
    }
}
