//! The `Client` trait and its requests, responses, timers and reports.
//!
//! Client implementations are in `faultlab_protocols::workloads`.
//!
//! A client is a state machine: it receives a `ClientEvent`, and writes its requests, timers and
//! `ClientReport`s to a `ClientOutbox`. The property checkers read those reports. A health monitor
//! implements `Client` too. In type names, a request is a *call*.
//!
//! The same types serve two kinds of run. A replicated store gets real reads and writes. A
//! *service* in a graph of microservices stores no keys, so its requests and responses reuse `Op`
//! and `Outcome` with special encodings.

pub mod breaker_state;
mod outbox;

use std::cmp::Ordering;
use std::fmt::{self, Debug};
use std::hash::Hash;

use breaker_state::Circuit;
pub use outbox::ClientEffect;
pub use outbox::ClientOutbox;

use super::address::Address;
use super::event_and_timer_text::format_value;
use super::protocol::service_events::CallFailure;
use super::protocol::{MessageClass, MessageKind};
use super::time::{Instant, Span};

/// An operation on a key-value store.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Op {
    /// Reads a key.
    Read {
        /// The key to read.
        key: u64,
    },
    /// Writes a value to a key. Every write in a run uses a different value.
    Write {
        /// The key to write.
        key: u64,
        /// The value to write.
        value: u64,
    },
}

/// The sentinel value whose write deletes a key. No ordinary write uses it, and clients send it
/// only to stores that support deletes.
pub const DELETED: u64 = 0;

/// The number of low bits of a key that hold the request type, in a request to a service.
const REQUEST_TYPE_BITS: u32 = 8;

impl Op {
    /// Returns the value that this operation writes to `key`, if it does.
    pub fn value_for(self, key: u64) -> Option<u64> {
        match self {
            Op::Write { key: written, value } if written == key => Some(value),
            _ => None,
        }
    }

    /// Returns the key that the operation touches.
    pub const fn key(self) -> u64 {
        match self {
            Op::Read { key } | Op::Write { key, .. } => key,
        }
    }

    /// Stores a deadline in the upper seven bytes of the operation's key. This is possible only for
    /// requests to a service, which use just the low byte of the key (for the request type).
    pub const fn with_deadline(self, deadline: Instant) -> Op {
        Op::Read { key: self.key() | deadline.0 << REQUEST_TYPE_BITS }
    }

    /// Decodes the deadline that `with_deadline` stored in the key, if any.
    pub fn deadline(self) -> Option<Instant> {
        let micros = self.key() >> REQUEST_TYPE_BITS;
        (micros > 0).then_some(Instant(micros))
    }
}

impl fmt::Display for Op {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Op::Read { key } => f.pad(&format!("read k{key}")),
            Op::Write { key, value: DELETED } => f.pad(&format!("delete k{key}")),
            Op::Write { key, value } => f.pad(&format!("write k{key} := {}", format_value(*value))),
        }
    }
}

/// Identifies one attempt of a request. `client` and `serial` together form the idempotency key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct CallId {
    /// The sender of the request.
    pub client: Address,
    /// The client's sequence number for the request, starting at 1. Retries reuse it.
    pub serial: u32,
    /// The attempt number, starting at 1.
    pub attempt: u16,
}

impl CallId {
    /// Packs the client and serial number into a nonzero integer, which identifies the request
    /// across all its attempts.
    pub const fn key(self) -> u64 {
        let client = match self.client {
            Address::Client(number) | Address::Node(number) => number,
            Address::Monitor(number) => CallId::MONITOR_OFFSET + number,
        };
        (client as u64) << 32 | self.serial as u64
    }

    /// Maximum number of outstanding requests per client. To detect every retry, a node must
    /// remember more than this many request IDs per client. It must do so separately for the
    /// client's normal requests and for the extra requests of a load surge.
    pub const OPEN_MAX: usize = 256;

    /// Request serial numbers are divided into ranges of this size, called series. A client's
    /// normal requests use one series, and the extra requests of a load surge use another.
    pub const SERIES: u32 = 100_000_000;

    /// Returns the request's client and its series (the range that its serial number lies in).
    /// Series 0 holds the client's normal requests, and series 1 the extra requests of a load
    /// surge. A higher serial number means a later request only within the same series.
    pub const fn series(self) -> (Address, u32) {
        (self.client, self.serial / CallId::SERIES)
    }

    /// Offset that `CallId::key` adds to monitor numbers, so that they do not collide with client
    /// numbers.
    pub const MONITOR_OFFSET: u16 = Address::LARGEST;

    /// Decodes a value returned by `CallId::key` into the request's sender and serial number.
    /// Returns `None` for 0, which identifies no request.
    pub const fn of_key(key: u64) -> Option<(Address, u32)> {
        if key == 0 {
            return None;
        }
        let number = (key >> 32) as u16;
        let serial = key as u32;
        let sender = if number > CallId::MONITOR_OFFSET {
            Address::Monitor(number - CallId::MONITOR_OFFSET)
        } else {
            Address::Client(number)
        };
        Some((sender, serial))
    }

    /// Packs the client, serial number and attempt into one integer, in that order of significance.
    #[inline]
    fn sort_key(self) -> u128 {
        let serial_and_attempt = u64::from(self.serial) << 16 | u64::from(self.attempt);
        u128::from(self.client.sort_key()) << 64 | u128::from(serial_and_attempt)
    }
}

/// Orders by client, serial and attempt. Equivalent to the derived order, but uses a single
/// comparison.
impl Ord for CallId {
    #[inline]
    fn cmp(&self, other: &CallId) -> Ordering {
        self.sort_key().cmp(&other.sort_key())
    }
}

impl PartialOrd for CallId {
    #[inline]
    fn partial_cmp(&self, other: &CallId) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl fmt::Display for CallId {
    /// Formats the request as `c1#7`.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(&format!("{}#{}", self.client, self.serial))
    }
}

/// The result of a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Outcome {
    /// A read succeeded with this value, or with `None` if the key has no value.
    Read(Option<u64>),
    /// The write took effect.
    Written,
    /// The request was aborted or rejected, and will never take effect.
    Refused,
    /// The node was overloaded and rejected this attempt without processing it. An earlier attempt
    /// may still have taken effect.
    Busy,
    /// The client should retry at the given leader, or at any other node if this is `None`.
    Redirect(Option<Address>),
}

impl Outcome {
    /// A degraded response: the service skipped an optional dependency. It is encoded as a read of
    /// a sentinel value that no key ever holds.
    pub const IN_PART: Outcome = Outcome::Read(Some(u64::MAX));
    /// The outcome of a request that a service answered from cached data, which may be stale. It is
    /// encoded as a read of a sentinel value.
    pub const OLD: Outcome = Outcome::Read(Some(u64::MAX - 1));
    /// The outcome of a request whose connection was refused or reset by the service's host. It is
    /// encoded as a read of a sentinel value.
    pub const CONNECTION_REFUSED: Outcome = Outcome::Read(Some(u64::MAX - 2));
    /// The outcome of a request to a service that has reached its connection limit. It is encoded
    /// as a read of a sentinel value.
    pub const CONNECTION_LIMIT: Outcome = Outcome::Read(Some(u64::MAX - 3));

    /// Returns why a request to a service failed, or `None` if it was served.
    pub const fn failure(self) -> Option<CallFailure> {
        match self {
            Outcome::Refused => Some(CallFailure::Error),
            Outcome::Busy => Some(CallFailure::Overloaded),
            Outcome::CONNECTION_REFUSED => Some(CallFailure::Refused),
            Outcome::CONNECTION_LIMIT => Some(CallFailure::ConnectionLimit),
            _ => None,
        }
    }
}

impl fmt::Display for Outcome {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match *self {
            Outcome::IN_PART => f.pad("ok, incomplete"),
            Outcome::OLD => f.pad("ok, stale"),
            Outcome::CONNECTION_REFUSED => f.pad("connection refused"),
            Outcome::CONNECTION_LIMIT => f.pad("too many connections"),
            Outcome::Read(Some(value)) => f.pad(&format!("= {}", format_value(value))),
            Outcome::Read(None) => f.pad("= nothing"),
            Outcome::Written => f.pad("ok"),
            Outcome::Refused => f.pad("rejected"),
            Outcome::Busy => f.pad("overloaded"),
            Outcome::Redirect(Some(to)) => f.pad(&format!("redirect to {to}")),
            Outcome::Redirect(None) => f.pad("no leader known"),
        }
    }
}

/// A client's request.
pub static CALL: MessageKind = MessageKind {
    name: "call",
    glyph: '?',
    nature: MessageClass::Request,
    fields: &["call", "key"],
};
/// A node's response to a client.
pub static ANSWER: MessageKind =
    MessageKind { name: "answer", glyph: '!', nature: MessageClass::Reply, fields: &["call"] };

/// A client's observation of one request attempt at one node: its latency and whether the node
/// responded.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Sample {
    /// The node that the attempt was sent to.
    pub node: Address,
    /// The response time, or the time waited if there was no response.
    pub took: Span,
    /// Whether the node responded. A redirect counts as a response.
    pub answered: bool,
}

/// A message about node health, exchanged between nodes, clients and monitors. The protocol never
/// sees these messages: the simulator answers a ping on behalf of any node that is up.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum HealthMessage {
    /// A monitor's shallow health check, which tests only that the node is up.
    Ping(u32),
    /// The response to `Ping`.
    Pong(u32),
    /// A client reports the result of an attempt to a monitor.
    Saw(Sample),
    /// A monitor tells a client that a node is unhealthy. The status expires after the given
    /// duration unless it is renewed.
    Unhealthy(Address, Span),
    /// A monitor tells a client that a node is healthy again.
    Healthy(Address),
}

/// A ping.
pub static PING: MessageKind =
    MessageKind { name: "ping", glyph: '∙', nature: MessageClass::Probe, fields: &["number"] };
/// A ping response.
pub static PONG: MessageKind =
    MessageKind { name: "pong", glyph: '∘', nature: MessageClass::Probe, fields: &["number"] };
/// A client's report to a monitor.
pub static REPORT: MessageKind = MessageKind {
    name: "report",
    glyph: '↥',
    nature: MessageClass::Control,
    fields: &["node", "us"],
};
/// A monitor's health update to a client.
pub static JUDGEMENT: MessageKind = MessageKind {
    name: "judgement",
    glyph: '⚑',
    nature: MessageClass::Control,
    fields: &["node", "ill"],
};

/// An event delivered to a client.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ClientEvent {
    /// A health message arrived.
    HealthReport {
        /// The sender.
        from: Address,
        /// The health message.
        aside: HealthMessage,
    },
    /// A response arrived.
    Answer {
        /// The responding node.
        from: Address,
        /// The request that this response answers.
        call: CallId,
        /// The result of the request.
        outcome: Outcome,
    },
    /// A timer expired.
    Timeout(ClientTimer),
}

/// Identifies one of a client's timers. Each request has its own timers, so arming one for one
/// request does not affect other requests.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum ClientTimer {
    /// Fires when the client should send its next request.
    Next,
    /// Fires when the client should send the next extra request of a traffic surge.
    Extra,
    /// Timeout of a single attempt.
    AttemptTimeout {
        /// Serial number of the request whose attempt times out.
        serial: u32,
    },
    /// Fires when the client should retry a request.
    Retry {
        /// Serial number of the request to retry.
        serial: u32,
    },
    /// Deadline of a request, across all its attempts.
    Deadline {
        /// Serial number of the request that the deadline applies to.
        serial: u32,
    },
    /// Timeout of a monitor's probe.
    Probe {
        /// Sequence number of the health probe that times out.
        serial: u32,
    },
}

impl ClientTimer {
    /// Returns the timer's name.
    pub const fn name(self) -> &'static str {
        match self {
            ClientTimer::Next => "next call",
            ClientTimer::Extra => "extra call",
            ClientTimer::AttemptTimeout { .. } => "attempt timeout",
            ClientTimer::Retry { .. } => "retry",
            ClientTimer::Deadline { .. } => "deadline",
            ClientTimer::Probe { .. } => "probe timeout",
        }
    }

    /// Returns a number that uniquely identifies the timer.
    pub(super) const fn number(self) -> u64 {
        let (kind, serial) = match self {
            ClientTimer::Next => (0, 0),
            ClientTimer::Extra => (1, 0),
            ClientTimer::AttemptTimeout { serial } => (2, serial),
            ClientTimer::Retry { serial } => (3, serial),
            ClientTimer::Deadline { serial } => (4, serial),
            ClientTimer::Probe { serial } => (5, serial),
        };
        kind << 32 | serial as u64
    }

    /// Returns whether the timer is a timeout for an expected response.
    pub(crate) const fn awaits(self) -> bool {
        matches!(
            self,
            ClientTimer::AttemptTimeout { .. }
                | ClientTimer::Deadline { .. }
                | ClientTimer::Probe { .. }
        )
    }
}

/// An event reported by a client or monitor: an entry in the request history that the oracles
/// check, or an observation about a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum ClientReport {
    /// The result of one attempt at one node. Reported only if the run has a health monitor.
    Saw(Sample),
    /// A fault-tolerance mechanism steered a request away from the node that the client would
    /// otherwise have chosen.
    Avoided {
        /// The request that was sent to another node instead.
        call: CallId,
        /// The node that the client avoided.
        node: Address,
        /// Name of the fault-tolerance mechanism that diverted the request, such as `ejection`.
        by: &'static str,
    },
    /// A monitor started to check the health of all nodes.
    Watches {
        /// The kind of health check that the monitor uses, such as `deep` or `synthetic`.
        probe: &'static str,
        /// Maximum time that the monitor takes to mark an unresponsive node unhealthy.
        within: Span,
    },
    /// A monitor changed a node's health status. All nodes start as healthy.
    HealthChanged {
        /// The monitored node.
        node: Address,
        /// Whether the monitor now considers the node healthy.
        healthy: bool,
        /// The kind of health check that determined the status, such as `deep` or `synthetic`.
        by: &'static str,
    },
    /// The client issued a new request.
    Called {
        /// The request ID.
        call: CallId,
        /// The read or write that the request performs.
        op: Op,
    },
    /// A request was retried after a timeout or a redirect.
    Retried {
        /// The request ID, with the new attempt number.
        call: CallId,
        /// The node that the retry is sent to.
        to: Address,
    },
    /// A request received its response.
    Returned {
        /// The request ID, with the attempt that received the response.
        call: CallId,
        /// The read or write that the request performed.
        op: Op,
        /// The final result of the request, which is never a redirect.
        outcome: Outcome,
    },
    /// A mechanism, such as a circuit breaker or retry budget, suppressed an attempt.
    Suppressed {
        /// The ID of the request, with the number of the suppressed attempt.
        call: CallId,
        /// Name of the fault-tolerance mechanism that suppressed the attempt, such as `retry
        /// budget`.
        by: &'static str,
    },
    /// One of the client's circuit breakers changed state.
    Circuit {
        /// The request that made the circuit breaker change state.
        call: CallId,
        /// The node that the breaker guards, or `None` if it guards all nodes.
        node: Option<Address>,
        /// The circuit breaker's new state.
        state: Circuit,
    },
    /// The client timed out and abandoned a request. The request may or may not have taken effect,
    /// and may still do so.
    Abandoned {
        /// The request ID.
        call: CallId,
        /// The read or write whose outcome is unknown.
        op: Op,
    },
}

impl ClientReport {
    /// Returns the request that the report concerns, if any.
    pub const fn call(&self) -> Option<CallId> {
        match self {
            ClientReport::Called { call, .. }
            | ClientReport::Retried { call, .. }
            | ClientReport::Returned { call, .. }
            | ClientReport::Abandoned { call, .. }
            | ClientReport::Suppressed { call, .. }
            | ClientReport::Circuit { call, .. }
            | ClientReport::Avoided { call, .. } => Some(*call),
            ClientReport::Saw(_)
            | ClientReport::Watches { .. }
            | ClientReport::HealthChanged { .. } => None,
        }
    }
}

/// A client, modeled as a state machine.
pub trait Client: Clone + Debug + Eq + Hash + Send + Sync + 'static {
    /// Starts the client.
    fn boot(&mut self, out: &mut ClientOutbox);
    /// Handles one event.
    fn step(&mut self, event: ClientEvent, out: &mut ClientOutbox);
    /// Changes the on/off setting named `switch`. Returns whether the client has that setting.
    fn set(&mut self, _switch: &str, _on: bool) -> bool {
        false
    }
    /// Returns the name and value of each of the client's on/off settings.
    fn switches(&self) -> Vec<(&'static str, bool)> {
        Vec::new()
    }
    /// Multiplies the normal request rate by `factor`. A factor of 1 restores it.
    fn surge(&mut self, _factor: u32, _out: &mut ClientOutbox) {}
    /// Sends `calls` requests at once, in addition to the normal load.
    fn burst(&mut self, _calls: u32, _out: &mut ClientOutbox) {}

    /// Sends the one request that a script asks for. By default, ignores the details and sends a
    /// request of the client's own choice.
    #[doc(hidden)]
    fn request(&mut self, _writes: bool, _key: u64, _to: Address, out: &mut ClientOutbox) {
        self.burst(1, out);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn requests_are_ordered_by_client_then_serial_then_attempt() {
        let mut calls = Vec::new();
        for client in [Address::Client(1), Address::Client(u16::MAX), Address::Monitor(1)] {
            for serial in [1, 1 << 16, u32::MAX] {
                calls.extend([1, u16::MAX].map(|attempt| CallId { client, serial, attempt }));
            }
        }
        assert!(calls.is_sorted_by(|a, b| a < b), "{calls:?}");
    }
}
