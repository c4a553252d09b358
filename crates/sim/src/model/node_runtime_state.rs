//! The kernel's state for one node: its clock, process state, queues and active faults.
//!
//! The *kernel* is the protocol-independent core of the simulator. Many fields here hold an
//! `EventId`, which points to a record in the trace. These let later records cite their causes,
//! such as the dropped message behind a timeout.

use std::collections::VecDeque;

use serde::{Deserialize, Serialize};

use super::clock::Clock;
use super::work_queue::Worker;
use crate::address::Address;
use crate::injection::fault_primitive::{FaultId, FaultPrimitive};
use crate::injection::trigger::Vote;
use crate::kernel::faults::active_on_node::ActiveFaults;
use crate::kernel::faults::misconfiguration::TrafficCounters;
use crate::kernel::host::MessageHandle;
use crate::kernel::schedule::pending_event::{Envelope, PendingEvent};
use crate::kernel::service_nodes::Degradations;
use crate::protocol::WriteId;
use crate::rng::Identity;
use crate::time::Instant;
use crate::trace::{CausalParent, EventId};

/// The state of a node's process.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum ProcessState {
    /// The process is running.
    #[default]
    Up,
    /// The process is paused with its memory intact. Events accumulate in its inbox.
    Paused,
    /// The process has crashed and lost its volatile state.
    Down,
}

impl ProcessState {
    /// Returns the state's display name.
    pub const fn name(self) -> &'static str {
        match self {
            ProcessState::Up => "up",
            ProcessState::Paused => "paused",
            ProcessState::Down => "down",
        }
    }
}

/// Which writes survive a crash.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize,
)]
pub enum CrashDurability {
    /// All writes survive, synced or not, as when the process crashes but the machine stays up.
    #[default]
    Durable,
    /// Only synced writes survive, as in a power failure.
    UnsyncedLost,
    /// No writes survive: the node restarts with an empty disk.
    Wiped,
}

impl CrashDurability {
    /// Returns the mode's display name.
    pub const fn name(self) -> &'static str {
        match self {
            CrashDurability::Durable => "durable",
            CrashDurability::UnsyncedLost => "unsynced lost",
            CrashDurability::Wiped => "wiped by a crash",
        }
    }
}

/// Capacity of a paused node's inbox. Further messages are dropped.
pub const INBOX_MAX: usize = 10_000;
/// Number of recent message losses that a node keeps as possible causes of timeouts.
pub(crate) const LOSSES_MAX: usize = 256;

/// An armed timer.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ArmedTimer {
    /// When the timer expires, in simulator time rather than on the node's local clock.
    pub due: Instant,
    /// The hash that identifies this timer. Random values for the timer are derived from it.
    pub identity: Identity,
    /// When the timer was armed.
    pub armed_at: Instant,
    /// The trace event that armed the timer.
    pub armed_by: CausalParent,
    /// For a node's timer, the sender of the message that the node was handling when it armed the
    /// timer, if any. For a client's timer, the node that the client contacted.
    pub triggering_sender: Option<Address>,
    /// The trace event, such as a pause or a slowdown, that made the timer fire late, if any.
    pub delayed_by: Option<EventId>,
    /// The time for which the timer is scheduled in the simulator's event queue. It can be earlier
    /// than the expiry: a postponed timer keeps its old queue entry, and is scheduled again when
    /// that entry is reached.
    pub scheduled_for: Instant,
}

impl ArmedTimer {
    /// A sentinel for the `scheduled_for` field. It means that the timer has expired, but its node
    /// is paused or busy and has not handled it yet.
    pub(crate) const PARKED: Instant = Instant(u64::MAX);

    /// Reschedules the timer with the expiry in `armed`. Returns `true` if the timer can keep its
    /// existing entry in the event queue, because that entry is still pending and is not later than
    /// the new expiry.
    pub(crate) fn reschedule(&mut self, armed: &ArmedTimer) -> bool {
        let now = armed.armed_at;
        let is_entry_pending = self.scheduled_for > now;
        let keeps_entry = is_entry_pending && self.scheduled_for <= armed.due;
        let scheduled_for = if keeps_entry { self.scheduled_for } else { armed.due };
        *self = ArmedTimer { scheduled_for, ..*armed };
        keeps_entry
    }
}

/// Why a node sent a message.
#[derive(Clone, Copy, Debug)]
pub(crate) struct SendCauses {
    /// The event that the node was handling.
    pub handled: EventId,
    /// The fault event that altered or delayed the message.
    pub fault: Option<EventId>,
}

/// An outgoing message that is waiting for a disk write.
#[derive(Clone, Debug)]
pub(crate) struct HeldMessage {
    /// The disk write that must be durable before the message is sent.
    pub awaited_write: WriteId,
    pub causes: SendCauses,
    pub envelope: Envelope,
}

/// A lost or delayed message that may explain a timeout at this node.
#[derive(Clone, Copy, Debug)]
pub(crate) struct MissedMessage {
    /// When the message was dropped or delayed.
    pub at: Instant,
    /// The event that dropped or delayed the message.
    pub id: EventId,
    /// The other endpoint: the sender of a lost incoming message, or the receiver of a lost
    /// outgoing one.
    pub peer: Address,
}

/// The protocol-independent state of a node.
#[derive(Clone, Debug)]
pub(crate) struct Node {
    pub clock: Clock,
    pub process_state: ProcessState,
    /// Increases with each crash and restart, so that events for an earlier incarnation can be
    /// ignored.
    pub incarnation: u32,
    /// Which disk writes would survive a crash now, given the active faults.
    pub durability: CrashDurability,
    /// Sequence number of the node's latest disk write, whether or not the disk has acknowledged
    /// it.
    pub last_write: WriteId,
    /// Sequence number of the latest write that the disk has acknowledged.
    pub last_synced: WriteId,
    /// The latest write that was issued during a disk fault. The disk counts as slow until this
    /// write is acknowledged, even if the fault heals first.
    pub last_delayed_write: WriteId,
    /// Outgoing messages that wait for earlier writes to be acknowledged.
    pub held_messages: VecDeque<HeldMessage>,
    /// When the latest write will be durable.
    pub sync_due: Instant,
    /// Write completions held back by a hung disk, in order.
    pub stalled_writes: Vec<PendingEvent>,
    /// Events that arrived while the node was paused, in order.
    pub inbox: VecDeque<PendingEvent>,
    /// The node's two work queues, used when processing takes time: one for all events, and one for
    /// client requests alone if the bulkhead is enabled.
    pub workers: [Worker; 2],
    /// Whether the trace already records that the bulkhead protected peer traffic during the
    /// current overload. Prevents repeated reports.
    pub bulkhead_reported: bool,
    /// Recently lost or delayed messages, at most `LOSSES_MAX`.
    pub missed_messages: VecDeque<MissedMessage>,
    /// The faults active on this node.
    pub faults: ActiveFaults,
    /// Traffic counters from which a staged rollout judges whether a change has harmed this node.
    pub counters: TrafficCounters,
    /// When the node stopped or became slow, and the event responsible. The trace cites that event
    /// as a cause when a peer times out waiting for this node.
    pub impaired_since: Option<(Instant, EventId)>,
    /// Ongoing degradations, such as a full queue, that the node has reported if it is a service.
    pub degradations: Degradations,
    /// The trace event that recorded the loss of disk writes in the last crash. Cleared on restart.
    pub lost_writes: Option<EventId>,
    /// The node's most recent vote.
    pub last_vote: Option<Vote>,
    /// Recently sent messages, kept while a replay fault is active.
    pub replay_history: VecDeque<(Address, MessageHandle)>,
    /// If a bit has been flipped on the node's disk, the fault responsible and the trace event of
    /// the flip.
    pub corrupted_by: Option<(FaultId, EventId)>,
    /// The event that corrupted the node's state. It is a cause of everything that the node sends
    /// afterwards.
    pub state_corrupted_by: Option<EventId>,
    /// Whether this instance is no longer in use. An equivocating node runs as two instances, and
    /// the second is retired when the equivocation stops.
    pub is_retired: bool,
}

impl Node {
    /// Creates a node that is up but has not booted.
    pub(crate) fn new(durability: CrashDurability) -> Self {
        Node {
            clock: Clock::default(),
            process_state: ProcessState::Up,
            incarnation: 0,
            durability,
            last_write: WriteId(0),
            last_synced: WriteId(0),
            last_delayed_write: WriteId(0),
            held_messages: VecDeque::new(),
            sync_due: Instant::ZERO,
            stalled_writes: Vec::new(),
            inbox: VecDeque::new(),
            workers: Default::default(),
            bulkhead_reported: false,
            missed_messages: VecDeque::new(),
            faults: ActiveFaults::default(),
            counters: TrafficCounters::default(),
            impaired_since: None,
            degradations: Degradations::default(),
            lost_writes: None,
            last_vote: None,
            replay_history: VecDeque::new(),
            corrupted_by: None,
            state_corrupted_by: None,
            is_retired: false,
        }
    }

    /// Returns the trace event since which the node has been down, paused, slow or degraded.
    pub(crate) fn impaired_by(&self) -> Option<EventId> {
        self.impaired_since.map(|(_, event)| event)
    }

    /// Activates a fault primitive that affects only this node. `applied` is the trace record of
    /// the primitive being applied.
    pub(crate) fn activate(
        &mut self,
        fault: FaultId,
        applied: EventId,
        primitive: &FaultPrimitive,
        now: Instant,
    ) {
        self.faults.add(fault, applied, primitive);
        match primitive {
            FaultPrimitive::Disk { durability, .. } => {
                // If several disk faults are active, the mode that loses the most writes applies.
                self.durability = match self.faults.worst_durability() {
                    Some(worst) => worst.durability.max(*durability),
                    None => *durability,
                };
            }
            FaultPrimitive::Clock { step_us, .. } => {
                self.clock.step(*step_us);
                self.update_drift(now);
            }
            FaultPrimitive::Service { .. } | FaultPrimitive::Write { .. } => {
                self.impaired_since.get_or_insert((now, applied));
            }
            _ => {}
        }
    }

    /// Sets the clock's drift to the total of the active faults.
    pub(crate) fn update_drift(&mut self, now: Instant) {
        let ppm = self.faults.drift_ppm();
        if ppm != self.clock.drift_ppm() {
            self.clock.drift(now, ppm);
        }
    }
}
