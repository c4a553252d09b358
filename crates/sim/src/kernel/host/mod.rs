//! `Program`, the type-erased interface through which the kernel runs a protocol: events in,
//! effects out.
//!
//! Values with protocol-specific types (states, disks, messages, timers) stay in `protocol_host`,
//! and the kernel refers to them by handle. The kernel is therefore compiled once instead of once
//! per protocol.
//!
//! An *equivocating* node is a Byzantine node that runs two protocol instances under one address.

pub(crate) mod protocol_host;
mod release_payload_handles;
pub(crate) mod type_erased_client;

use std::any::Any;
use std::fmt::Debug;

use super::faults::active_on_node::SwitchOverride;
use crate::address::Address;
use crate::client::{CallId, HealthMessage, Op, Outcome};
use crate::model::disk::AnyDisk;
use crate::model::node_runtime_state::ArmedTimer;
use crate::protocol::service_events::{CallEvent, Exit, Rejection};
use crate::protocol::signatures::ByzantineSigner;
use crate::protocol::trace_events::ProtocolEvent;
use crate::protocol::{MessageSummary, NodeStatus, Report, TimerKind, WriteId};
use crate::rng::{Identity, KeyedRng};
use crate::state_views::{RunningTimer, Utilisation};
use crate::time::{Instant, Span};

/// Handle to a protocol message, which the protocol host stores until it is delivered or discarded.
#[derive(Clone, Copy, Debug)]
pub(crate) struct MessageHandle(pub u32);

/// Handle to a protocol-specific timer value, which the protocol host stores until the timer fires
/// or the handle is released.
#[derive(Clone, Copy, Debug)]
pub(crate) struct TimerKey(pub u32);

/// A protocol `Event` with its message or timer replaced by a handle. Handling the event releases
/// that handle.
#[derive(Clone, Copy, Debug)]
pub(crate) enum HostEvent {
    Deliver {
        from: Address,
        handle: MessageHandle,
    },
    Timeout(TimerKey),
    Request {
        call: CallId,
        op: Op,
    },
    /// The disk has acknowledged the writes up to this one.
    Saved(WriteId),
    /// A service's process is being killed.
    Exit(Exit),
}

/// A type-erased `Effect`.
#[derive(Clone, Debug)]
pub(crate) enum HostEffect {
    Send {
        to: Address,
        handle: MessageHandle,
    },
    Answer {
        call: CallId,
        outcome: Outcome,
    },
    /// A disk write. Its data stays in the `Program` until the kernel submits it with
    /// `Program::write`.
    Save,
    Arm {
        timer: TimerKey,
        min_delay: Span,
        max_delay: Span,
    },
    Disarm(TimerKey),
    /// A protocol event for the trace, such as a change of role.
    Note(ProtocolEvent),
    /// Does nothing. It keeps the position of an event that is reported later.
    Placeholder,
    /// An event for the trace about a call between services.
    Trace(CallEvent),
}

/// The context in which a node handles one event: its address, its clock readings and the key for
/// its random values.
#[derive(Clone, Copy, Debug)]
pub(crate) struct StepContext {
    /// Index of the node in the kernel's node list. An equivocating node has two entries there.
    pub instance: usize,
    /// The node's public address, which both instances of an equivocating node share.
    pub address: Address,
    /// The node's wall clock, which faults can make jump or drift.
    pub clock: Instant,
    pub monotonic: Instant,
    /// The simulation's time, which no fault affects.
    pub true_time: Instant,
    pub incarnation: u32,
    pub identity: Identity,
    /// Whether a fault has given this service a software bug.
    pub has_bug: bool,
}

/// What the kernel learns from a node's handling of one event, other than the effects.
#[derive(Clone, Copy, Debug)]
pub(crate) struct StepResult {
    /// A summary of the node's new state, mixed into the hash that identifies the run.
    pub state_summary: [u64; 2],
    /// Whether the handler read the clock, so that a clock fault may have influenced it.
    pub read_clock: bool,
    /// Whether the handler reached the code that an injected bug affects.
    pub hit_bug: bool,
}

/// The type-erased interface through which the kernel runs a protocol on all nodes. `instance`
/// parameters are indexes into the kernel's node list.
pub(crate) trait Program: Any + Debug + Send + Sync {
    /// Clones the protocol state of all nodes. Existing message and timer handles remain valid in
    /// the clone.
    fn fork(&self) -> Box<dyn Program>;
    /// Replaces the nodes' random number generator.
    fn reseed(&mut self, rng: KeyedRng);

    /// Starts a node from its disk.
    fn boot(&mut self, at: &StepContext, effects: &mut Vec<HostEffect>);
    /// Returns whether a node would handle an event differently without the settings that faults
    /// have given it. This changes nothing.
    fn depends_on_overrides(&self, at: &StepContext, host_event: &HostEvent) -> bool;
    /// Passes one event to a node and stores the resulting effects in `effects`, which must be
    /// empty.
    fn step(
        &mut self,
        at: &StepContext,
        event: &HostEvent,
        effects: &mut Vec<HostEffect>,
    ) -> StepResult;
    /// Appends a clone of the node at index `original`, with all its writes synced, to serve as the
    /// second instance of an equivocating node.
    fn clone_instance(&mut self, original: usize);
    /// Flips a bit in a node's volatile state. Returns `false` if there was nothing to flip.
    fn flip_state(&mut self, instance: usize, bit: u64) -> bool;

    /// Returns a node's disk.
    fn disk(&self, instance: usize) -> &dyn AnyDisk;
    /// Returns a node's disk for modification.
    fn disk_mut(&mut self, instance: usize) -> &mut dyn AnyDisk;
    /// Takes the next disk write that the protocol requested while handling the last event, and
    /// submits it to the node's disk. Returns the write's ID.
    fn write(&mut self, instance: usize) -> WriteId;
    /// Takes the next disk write that the protocol requested while handling the last event, and
    /// discards it.
    fn discard_write(&mut self);
    /// Returns whether a node sends messages before its preceding writes are durable.
    fn replies_before_fsync(&self, instance: usize) -> bool;

    /// Returns whether the protocol implements the next two methods.
    fn lists_values(&self) -> bool;
    /// Lists the values of `key` in a node's memory.
    fn values_in_memory(&self, instance: usize, key: u64) -> Box<dyn Iterator<Item = u64> + '_>;
    /// Lists the values of `key` on a node's disk, or on its mirror if `has_mirror` is set.
    fn values_on_disk(
        &self,
        instance: usize,
        key: u64,
        has_mirror: bool,
    ) -> Box<dyn Iterator<Item = u64> + '_>;

    /// Returns a summary of a message.
    fn describe(&self, handle: MessageHandle) -> MessageSummary;
    /// Returns the message itself, which is a `Protocol::Msg`.
    fn message(&self, handle: MessageHandle) -> &dyn Any;
    /// Converts a protocol message that is addressed to a client or monitor into a health message,
    /// and releases `handle`. Returns `None` if the message has no such equivalent.
    fn take_health_message(&mut self, handle: MessageHandle) -> Option<HealthMessage>;
    /// Copies a message and returns the new handle.
    fn copy(&mut self, handle: MessageHandle) -> MessageHandle;
    /// Releases a message that will not be delivered.
    fn discard(&mut self, handle: MessageHandle);
    /// Replaces a message with a forged one. Returns `false` if the protocol has no forgery for it.
    fn forge(
        &mut self,
        instance: usize,
        handle: MessageHandle,
        to: Address,
        signer: &ByzantineSigner,
    ) -> bool;
    /// Flips a bit in a message. Returns `false` if there was nothing to flip.
    fn flip(&mut self, handle: MessageHandle, bit: u64) -> bool;

    /// Arms or reschedules a timer. Returns `true` if the caller must add the timer to the event
    /// queue. Returns `false` if the timer's existing queue entry can be reused, in which case the
    /// `timer` handle is released.
    fn arm(&mut self, instance: usize, timer: TimerKey, armed: &ArmedTimer) -> bool;
    /// Returns a timer's state if it is armed.
    fn armed(&mut self, instance: usize, timer: TimerKey) -> Option<&mut ArmedTimer>;
    /// Disarms a timer, and returns its state and kind if it was armed.
    fn disarm(&mut self, instance: usize, timer: TimerKey) -> Option<(ArmedTimer, TimerKind)>;
    /// Returns a timer's name, and whether it is a timeout.
    fn timer_kind(&self, timer: TimerKey) -> TimerKind;

    /// Turns a named rule of the protocol on or off, such as `adopt_highest` in Paxos. Turning one
    /// off shows why the protocol needs it.
    fn set_rule(&mut self, rule: &'static str, on: bool);

    /// Returns whether a rule is on.
    fn follows(&self, rule: &str) -> bool;

    /// Returns the latest handler's own account of what it did with its message, for display.
    fn reaction(&self) -> Option<crate::Reaction>;

    /// Disarms all timers of a node.
    fn disarm_all(&mut self, instance: usize);
    /// Returns a newly allocated handle for each of a node's armed timers.
    fn timer_keys(&mut self, instance: usize) -> Vec<TimerKey>;
    /// Allocates a second handle to the same timer.
    fn copy_key(&mut self, timer: TimerKey) -> TimerKey;
    /// Releases a timer handle without disarming the timer.
    fn release_timer_key(&mut self, timer: TimerKey);
    /// Returns the armed timers with their expiry times.
    fn timers(&self, instance: usize) -> Vec<RunningTimer>;
    /// Returns the number of message and timer handles that are still allocated, for leak checks.
    fn handle_count(&self) -> usize;

    /// Returns whether the timer represents a service's processing time.
    fn is_work_timer(&self, timer: TimerKey) -> bool;
    /// Returns the node whose response a service's timer is waiting for.
    fn awaited(&self, instance: usize, timer: TimerKey) -> Option<Address>;
    /// Returns whether service instance `who` may call `target`, directly or indirectly, to serve a
    /// request.
    fn depends_on(&self, who: Address, target: Address) -> bool;
    /// Returns whether a message is a request from one service to another, excluding health checks.
    fn is_request(&self, handle: MessageHandle) -> bool;
    /// Creates the response with which a service rejects a message, if it is a request.
    fn rejection(&mut self, handle: MessageHandle, how: Rejection) -> Option<MessageHandle>;
    /// Returns how long a service may hang before it is restarted.
    fn hang_limit(&self, who: Address) -> Option<Span>;

    /// Sets one of the protocol's on/off settings (a switch) on all nodes. Returns whether the
    /// switch exists.
    fn set(&mut self, switch: &str, on: bool) -> bool;
    /// Gives one node its own protocol settings: those shared by the cluster, with `overrides`
    /// applied.
    fn override_switches(&mut self, instance: usize, overrides: &[SwitchOverride]);
    /// Returns the name and value of each of the protocol's on/off settings.
    fn switches(&self) -> Vec<(&'static str, bool)>;

    /// Returns the instance that ran last and an internal invariant that it violates.
    fn broken_invariant(&self) -> Option<(usize, &'static str)>;

    /// Returns a node's status summary.
    fn status(&self, instance: usize) -> NodeStatus;
    /// Returns a node's detailed state for display, with at most `rows` log entries.
    fn report(&self, instance: usize, rows: usize) -> Report;
    /// Returns a service's utilization.
    fn utilisation(&self, instance: usize) -> Option<Utilisation>;
}

impl Clone for Box<dyn Program> {
    fn clone(&self) -> Self {
        self.fork()
    }
}
