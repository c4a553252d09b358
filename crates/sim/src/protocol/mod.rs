//! The `Protocol` trait and the types needed to implement it.
//!
//! A protocol is a step function: it receives an event and writes effects to its outbox, and the
//! simulator applies them. It gets time and randomness only from the outbox (`Outbox::now`,
//! `Outbox::draw`) and keeps nothing outside its state. The same function can therefore run in the
//! simulator and in a model checker.
//!
//! The simulator guarantees that:
//!
//! - A message sent after a save, in the same step or a later one, leaves only once that save is
//!   durable.
//! - Saves reach the disk in order.
//! - Arming a timer that is already armed reschedules it.
//!
//! A protocol must implement `boot`, `step` and `persist`, which run it, and `glance`, `report`,
//! `describe` and `timer`, which describe it for display. The other methods have defaults. They
//! support settings, Byzantine faults and bit flips, and *services*: nodes that call each other, as
//! microservices do.

pub(crate) mod decisions;
pub(crate) mod outbox;
pub(crate) mod reactions;
pub(crate) mod service_events;
pub(crate) mod signatures;
pub mod trace_events;

use std::fmt::Debug;
use std::hash::Hash;
use std::ops::RangeInclusive;

use outbox::Outbox;
use service_events::{Exit, Rejection};
use signatures::ByzantineSigner;
use trace_events::{ProtocolEvent, Role};

use super::address::Address;
use super::client::{CallId, HealthMessage, Op, Outcome};
use super::state_views::Utilisation;
use super::time::Span;

/// Plain data that can be cloned, compared, ordered, hashed and moved between threads.
pub trait Data: Clone + Debug + Eq + Ord + Hash + Send + Sync + 'static {}
impl<T: Clone + Debug + Eq + Ord + Hash + Send + Sync + 'static> Data for T {}

/// A distributed algorithm, written as a state machine that handles one event at a time. `self` is
/// the configuration, which handling an event never changes.
pub trait Protocol: Clone + Debug + Send + Sync + 'static {
    /// Messages between nodes.
    type Msg: Data;
    /// The timers that a node can arm. Each value identifies at most one armed timer.
    type Timer: Data;
    /// Volatile state, which is lost in a crash.
    type State: Clone + Debug + Eq + Hash + Send + Sync;
    /// Durable state, which survives a crash unless the disk loses it.
    type Stable: Clone + Debug + Default + Eq + Hash + Send + Sync;
    /// A change to the durable state. Saving deltas avoids rewriting a whole log.
    type Delta: Clone + Debug + Send + Sync;

    /// Whether the nodes are services that call each other, rather than replicas of one protocol.
    ///
    /// For services, a slowdown fault lengthens only the processing of requests, and the node still
    /// accepts every event at once. A timeout is attributed to all services that the awaited
    /// response depends on. The methods `is_service_time`, `awaited_node` and `may_depend_on` are
    /// called only for services.
    const SERVICES: bool = false;

    /// Whether the protocol implements `values_in_memory` and `values_on_disk`. The simulator then
    /// reports acknowledged values that no node has any more.
    #[doc(hidden)]
    const LISTS_VALUES: bool = false;

    /// Starts a node. `disk` is its durable state, or `None` if the disk is empty.
    fn boot(&self, me: Address, disk: Option<&Self::Stable>, out: &mut Outbox<Self>)
    -> Self::State;

    /// Handles one event.
    fn step(&self, state: &mut Self::State, event: Event<Self>, out: &mut Outbox<Self>);

    /// Applies a saved change to the durable state.
    fn persist(stable: &mut Self::Stable, delta: &Self::Delta);

    /// Returns whether a node sends messages before its preceding writes are durable (reply before
    /// fsync).
    fn sends_before_fsync(&self) -> bool {
        false
    }

    /// Called after `boot` if the node crashed in state `crashed`, and its disk has kept all writes
    /// up to `up_to`. A protocol that reports an event only once its write is acknowledged must
    /// report it here, because the write survived but its acknowledgement will never come.
    #[doc(hidden)]
    fn report_kept_writes(&self, _crashed: &Self::State, _up_to: WriteId, _out: &mut Outbox<Self>) {
    }

    /// Lists the values of `key` that a node has applied, or may yet apply.
    #[doc(hidden)]
    fn values_in_memory(_state: &Self::State, _key: u64) -> impl Iterator<Item = u64> {
        std::iter::empty()
    }

    /// Lists the values of `key` that a node could recover from its disk, preferably newest first.
    #[doc(hidden)]
    fn values_on_disk(_stable: &Self::Stable, _key: u64) -> impl Iterator<Item = u64> {
        std::iter::empty()
    }

    /// Returns the first internal invariant that a node's state violates. Tests call this after
    /// each step, in runs whose faults the protocol claims to tolerate.
    #[doc(hidden)]
    fn broken_invariant(&self, _state: &Self::State) -> Option<&'static str> {
        None
    }

    /// Returns a node's status summary. Must be cheap, because it is called for every node in every
    /// frame.
    fn glance(&self, state: &Self::State) -> NodeStatus;

    /// Returns a node's detailed state for display, with at most `rows` of its latest log entries.
    fn report(&self, state: &Self::State, rows: usize) -> Report;

    /// Returns a service's utilization, or `None` if the node is not a service.
    fn utilisation(&self, _state: &Self::State) -> Option<Utilisation> {
        None
    }

    /// Returns a message's kind and the field values to display.
    fn describe(msg: &Self::Msg) -> MessageSummary;

    /// Returns a timer's name and whether it is a timeout.
    fn timer(timer: &Self::Timer) -> TimerKind;

    /// Returns the protocol's switches (named on/off settings), each with a mutable reference to
    /// its value.
    fn switches(&mut self) -> Vec<(&'static str, &mut bool)> {
        Vec::new()
    }

    /// Changes the on/off setting named `switch`. Returns whether the protocol has that setting.
    fn set(&mut self, switch: &str, on: bool) -> bool {
        for (name, value) in self.switches() {
            if name == switch {
                *value = on;
                return true;
            }
        }
        false
    }

    /// Returns whether a service's timer models the time spent processing a request, as opposed to
    /// a timeout or a delay.
    fn is_service_time(_timer: &Self::Timer) -> bool {
        false
    }

    /// Returns the node whose response a service's timer is waiting for, if known.
    fn awaited_node(&self, _state: &Self::State, _timer: &Self::Timer) -> Option<Address> {
        None
    }

    /// Returns whether service `caller` may depend on `callee` to serve a request.
    fn may_depend_on(&self, _caller: Address, _callee: Address) -> bool {
        false
    }

    /// Returns the response with which a service rejects `msg`, or `None` if `msg` is not a request
    /// that can be rejected in this way.
    fn rejection(_msg: &Self::Msg, _how: Rejection) -> Option<Self::Msg> {
        None
    }

    /// Closes the connections of a service whose process is about to be killed.
    fn exit(&self, _state: &mut Self::State, _why: Exit, _out: &mut Outbox<Self>) {}

    /// Returns how long a service may hang before its liveness probe has it restarted.
    fn hang_limit(&self, _service: Address) -> Option<Span> {
        None
    }

    /// Converts a protocol message to the health message that a client or monitor receives. Returns
    /// `None` if the message is meant for nodes only.
    fn as_health_message(_msg: &Self::Msg) -> Option<HealthMessage> {
        None
    }

    /// Returns the client policy: which nodes receive a request, and how many matching responses
    /// are required.
    fn request_routing(&self) -> RequestRouting {
        RequestRouting::default()
    }

    /// Returns the message that a Byzantine node sends to `to` instead of `msg`, or `None` to send
    /// `msg` unchanged.
    ///
    /// Signatures cannot be forged: `ByzantineSigner::sign` signs only for the Byzantine node and
    /// the nodes that collude with it.
    fn forge(
        &self,
        _state: &Self::State,
        _msg: &Self::Msg,
        _to: Address,
        _signer: &ByzantineSigner,
    ) -> Option<Self::Msg> {
        None
    }

    /// Flips one bit of a value in the given state, disk contents or message. `bit` is a random
    /// number that selects the bit. The result must stay well-formed, so that a parser would not
    /// detect the corruption. Returns `false` if there was nothing to flip.
    fn flip(_target: Flip<'_, Self>, _bit: u64) -> bool {
        false
    }
}

/// A protocol that uses neither clocks nor randomness. Each step depends only on the state and the
/// event, so a model checker can enumerate its runs.
pub trait Enumerable: Protocol {}

/// How clients send requests to a protocol's nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct RequestRouting {
    /// Which nodes receive a request.
    pub recipients: Recipients,
    /// Number of matching responses that a client requires (at least 1).
    pub matching: u16,
}

impl Default for RequestRouting {
    /// Returns the default policy: a client sends each request to one node, and needs only that
    /// node's response.
    fn default() -> RequestRouting {
        RequestRouting { recipients: Recipients::One, matching: 1 }
    }
}

/// Which nodes a client sends a request to.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Recipients {
    /// The client sends to the node that responded last, and tries another if that one does not
    /// respond.
    One,
    /// The client sends to one node at first, and to all nodes on a retry (PBFT, section 4.1).
    OneThenAll,
    /// The client sends to every node at once.
    All,
}

/// Where a bit is flipped.
#[derive(Debug)]
pub enum Flip<'a, P: Protocol> {
    /// The bit is flipped in the node's volatile state.
    State(&'a mut P::State),
    /// The bit is flipped in the node's durable state on disk.
    Stable(&'a mut P::Stable),
    /// The bit is flipped in a message, either in transit or in the sender's CPU.
    Msg(&'a mut P::Msg),
}

/// An event delivered to a node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Event<P: Protocol> {
    /// A message arrived.
    Deliver {
        /// The sender.
        from: Address,
        /// The message.
        msg: P::Msg,
    },
    /// One of this node's timers expired.
    Timeout(P::Timer),
    /// A client request arrived. The response may be sent while handling a later event, and the
    /// same request may arrive more than once.
    Request {
        /// The request ID. Retries differ only in the attempt number.
        call: CallId,
        /// The requested operation.
        op: Op,
    },
    /// This write and all earlier ones are durable.
    Saved(WriteId),
}

/// Sequence number of a disk write. Starts at 1 in each incarnation of a node.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct WriteId(pub u64);

/// An effect requested by a node.
#[derive(Clone, Debug)]
pub enum Effect<P: Protocol> {
    /// Sends a message once all preceding disk writes are durable.
    Send {
        /// The recipient.
        to: Address,
        /// The message.
        msg: P::Msg,
    },
    /// Responds to a client request once all preceding disk writes are durable.
    Answer {
        /// The request ID.
        call: CallId,
        /// The result of the request.
        outcome: Outcome,
    },
    /// Writes to the disk.
    Save(P::Delta),
    /// Arms a timer with a random duration from the range, measured on the node's clock.
    Arm(P::Timer, RangeInclusive<Span>),
    /// Disarms a timer, if it is armed.
    Disarm(P::Timer),
    /// Records a protocol event in the trace, where property checkers and the UI read it.
    Note(ProtocolEvent),
}

/// The purpose of a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum MessageClass {
    /// A request.
    Request,
    /// A response.
    Reply,
    /// A liveness signal, such as a heartbeat or ping.
    Probe,
    /// Protocol control, such as a vote or view change.
    Control,
}

/// A kind of message. Each kind has one `static`.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct MessageKind {
    /// The name of the message type in the protocol's paper, such as `RequestVote`.
    pub name: &'static str,
    /// The character that represents this kind of message on screen.
    pub glyph: char,
    /// The purpose of the message: request, reply, liveness probe or control.
    pub nature: MessageClass,
    /// The name of each field whose value a `MessageSummary` of this kind carries, in the same
    /// order.
    pub fields: &'static [&'static str],
}

/// A compact description of a message for traces and the UI: its kind and up to four field values.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct MessageSummary {
    /// The message's display metadata.
    pub kind: &'static MessageKind,
    /// The values of the fields named in `kind.fields`.
    pub values: [u64; 4],
}

impl MessageSummary {
    pub const fn new(kind: &'static MessageKind, values: [u64; 4]) -> MessageSummary {
        MessageSummary { kind, values }
    }
}

impl std::fmt::Display for MessageSummary {
    /// Formats the kind and its fields: `RequestVote term=3 last=4`.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}", self.kind.name)?;
        for (name, value) in self.kind.fields.iter().zip(self.values) {
            write!(f, " {name}={value}")?;
        }
        Ok(())
    }
}

/// A timer's name and whether it is a timeout.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TimerKind {
    /// The timer's name: `election timeout`.
    pub name: &'static str,
    /// Whether the timer fires because an expected message did not arrive, as opposed to on a
    /// schedule.
    pub awaits: bool,
}

/// A summary of a node's state, as the node itself sees it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct NodeStatus {
    /// The node's current role.
    pub role: Role,
    /// The current term, ballot or view.
    pub epoch: u64,
    /// The node that this node considers the leader, if any.
    pub leader: Option<Address>,
    /// Number of log entries.
    pub length: u64,
    /// The highest log index that the node knows to be decided (committed).
    pub decided: u64,
}

/// A protocol's names for the fields of `NodeStatus`. An empty string means that the field does not
/// apply.
#[derive(Debug, PartialEq, Eq)]
pub struct Terminology {
    /// Name of the epoch: `term`, `view` or `ballot`.
    pub epoch: &'static str,
    /// The protocol's label for a node's number of log entries, such as `log`.
    pub length: &'static str,
    /// The protocol's label for a node's highest decided log index, such as `committed`.
    pub decided: &'static str,
    /// The protocol's name for the number shown with each log entry, such as `height`. Empty if
    /// entries are labeled with their epoch.
    pub entry: &'static str,
    /// The phrase displayed when a node learns that a log entry is decided. `#` is replaced by the
    /// entry's index.
    pub decided_phrase: &'static str,
    /// Selects extra details to show in a node's box in the cluster diagram: the entries of
    /// `Report::rows` whose name equals this string. An empty string selects none.
    pub card: &'static str,
    /// Protocol-specific display names for roles, which override the defaults from `Role::name`.
    pub roles: &'static [(Role, &'static str)],
    /// The verb for voting, in the present and past tense: `votes for`, `voted for`.
    pub votes: [&'static str; 2],
}

impl Terminology {
    /// Defaults for a protocol with no epochs and no log.
    pub const NONE: Terminology = Terminology {
        epoch: "",
        length: "",
        decided: "",
        entry: "",
        decided_phrase: "learns that entry # is committed",
        card: "",
        roles: &[],
        votes: ["votes for", "voted for"],
    };

    /// Returns the protocol's name for a role.
    pub fn role(&self, role: Role) -> &'static str {
        let custom = self.roles.iter().find(|(renamed, _)| *renamed == role);
        custom.map_or(role.name(), |(_, name)| name)
    }

    /// Formats an epoch, such as `term 4`. Empty if the protocol has no epochs.
    pub fn epoch(&self, number: u64) -> String {
        if self.epoch.is_empty() { String::new() } else { format!("{} {number}", self.epoch) }
    }

    /// Formats an epoch for appending to a sentence: `" in term 4"`, with a leading space. Empty if
    /// the protocol has no epochs.
    pub fn within(&self, number: u64) -> String {
        match self.epoch {
            "" => String::new(),
            "height" => format!(" at height {number}"),
            word => format!(" in {word} {number}"),
        }
    }
}

/// One row of a node's log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LogRow {
    /// The entry's log index, starting at 1.
    pub slot: u64,
    /// The epoch in which the entry was proposed.
    pub epoch: u64,
    /// The entry as text, such as `k2 := 17`.
    pub text: String,
    /// Whether the node knows that the entry is decided.
    pub decided: bool,
}

/// A node's detailed state for display: its status, recent log entries and stored data.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Report {
    /// A summary of the node's state: role, epoch, leader and log progress.
    pub glance: NodeStatus,
    /// Protocol-specific name and value pairs, in display order.
    pub rows: Vec<(&'static str, String)>,
    /// The most recent log entries, oldest first.
    pub log: Vec<LogRow>,
    /// The state machine's key-value pairs.
    pub store: Vec<(u64, u64)>,
}
