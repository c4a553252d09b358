//! Slow, hung and full disks, and the watchdog that detects stalled writes.
//!
//! A stalled write blocks everything that depends on it, but heartbeats come from another thread
//! and continue. A leader with a hung disk therefore stays leader while serving no requests. A full
//! disk is easier to handle because the write fails visibly: the process crashes instead of
//! acknowledging data that it cannot store.

use super::active_on_node::ActiveProcessFault;
use crate::address::Address;
use crate::injection::fault_primitive::DiskFault;
use crate::kernel::Kernel;
use crate::kernel::schedule::pending_event::{Envelope, Payload, PendingEvent};
use crate::model::node_runtime_state::ProcessState;
use crate::protocol::trace_events::ProtocolEvent;
use crate::protocol::{MessageClass, WriteId};
use crate::rng::{Identity, mix};
use crate::time::Span;
use crate::trace::{CausalParent, Causes, EventId, EventKind, TraceSink};

/// Name of the on/off setting that enables the disk watchdog.
pub const WATCHDOG: &str = "disk_watchdog";
/// How long a disk write may take before the watchdog crashes the node.
pub const PATIENCE: Span = Span::secs(1);
/// Event text for a node blocked on a hung disk. The event carries the write's sequence number.
pub const WAITS: &str = "waits for its disk";
/// Event text for a node that crashes because its disk is full.
pub const NO_ROOM: &str = "has no room on its disk, and stops";

/// Name of the on/off setting that makes nodes wait until a write is durable. It is on by default.
pub const FSYNC: &str = "fsync";
/// How long a write stays in the operating system's cache while [`FSYNC`] is off.
pub(crate) const WRITEBACK_DELAY: Span = Span::secs(5);

impl Kernel {
    /// Returns whether a message is a heartbeat or probe, which does not depend on pending writes.
    pub(crate) fn is_liveness_probe(&self, envelope: &Envelope) -> bool {
        matches!(envelope.payload, Payload::Peer(_))
            && self.describe(envelope.payload).kind.nature == MessageClass::Probe
    }

    /// Crashes a node that is about to write to a full disk. Returns whether it did.
    pub(crate) fn crash_if_disk_full(
        &mut self,
        me: Address,
        cause: EventId,
        sink: &mut TraceSink,
    ) -> bool {
        let mut write_faults = self.nodes[me.index()].faults.write_faults.iter();
        let Some(active) = write_faults.find(|active| active.kind == DiskFault::Full).copied()
        else {
            return false;
        };
        let because =
            || Causes::from_slice(&[CausalParent::Of(cause), CausalParent::Of(active.applied)]);
        let event = EventKind::Noted(ProtocolEvent::Other(NO_ROOM, [0, 0]));
        let id = self.emit(sink, Some(me), because, event);
        self.crash_and_schedule_restart(me, active.fault, id, sink);
        true
    }

    /// Holds back a write's completion while the disk is hung.
    pub(crate) fn stall_write(
        &mut self,
        me: Address,
        confirmation: PendingEvent,
        write_id: WriteId,
        saved: EventId,
        sink: &mut TraceSink,
    ) {
        let node = &mut self.nodes[me.index()];
        let applied = node.faults.latest_write_fault();
        let is_first = node.stalled_writes.is_empty();
        node.stalled_writes.push(confirmation);
        // Trace only the start of the stall, and not every write that queues up behind it.
        if is_first {
            let because = || std::iter::once(saved).chain(applied).map(CausalParent::Of).collect();
            self.emit(
                sink,
                Some(me),
                because,
                EventKind::Noted(ProtocolEvent::Other(WAITS, [write_id.0, 0])),
            );
        }
    }

    /// Completes the held-back writes if the disk is no longer hung.
    pub(super) fn complete_stalled_writes(&mut self, me: Address) {
        let node = &mut self.nodes[me.index()];
        if !node.faults.is_disk_hung() {
            for pending in std::mem::take(&mut node.stalled_writes) {
                self.queue.push(self.now, pending);
            }
        }
    }

    /// Turns the watchdog on or off. It also watches the writes that are already pending, because a
    /// node that waits for a hung disk may never write again.
    pub(super) fn switch_watchdog(&mut self, on: bool) {
        let was_on = std::mem::replace(&mut self.safeguards.watchdog, on);
        // If the watchdog is off, `set_watchdog` does nothing.
        if was_on {
            return;
        }
        for instance in self.instance_addresses() {
            let node = &self.nodes[instance.index()];
            if node.last_synced < node.last_write {
                self.set_watchdog(instance, node.last_write);
            }
        }
    }

    /// Starts the watchdog timer for a write.
    pub(crate) fn set_watchdog(&mut self, me: Address, write_id: WriteId) {
        if self.safeguards.watchdog {
            let incarnation = self.nodes[me.index()].incarnation;
            let pending = PendingEvent::Watchdog { node: me, write_id, incarnation };
            self.queue.push(self.now + PATIENCE, pending);
        }
    }

    /// Crashes a node whose write did not complete in time, so that the cluster can fail over. The
    /// node stays down until the disk fault heals.
    pub(crate) fn on_watchdog_timeout(
        &mut self,
        me: Address,
        write_id: WriteId,
        incarnation: u32,
        sink: &mut TraceSink,
    ) {
        let node = &self.nodes[me.index()];
        let is_waiting = node.incarnation == incarnation && node.last_synced < write_id;
        // The crash lasts as long as the disk fault, so without such a fault there is no crash.
        let Some(active) = node.faults.write_faults.last().copied() else { return };
        if !self.safeguards.watchdog || !is_waiting {
            return;
        }
        if node.process_state != ProcessState::Up {
            // The watchdog is paused with its process. A node that waits for a hung disk may never
            // write again, so this write must stay watched.
            if node.faults.is_disk_hung() {
                self.set_watchdog(me, write_id);
            }
            return;
        }
        self.count_event(Identity(mix(me.index() as u64)));
        // Credit the watchdog in the trace with containing the fault.
        self.record_containment(me, "disk watchdog", me, active.applied, sink);
        let crash = ActiveProcessFault {
            fault: active.fault,
            applied: active.applied,
            state: ProcessState::Down,
        };
        self.apply_process_fault(me, crash, sink);
    }
}
