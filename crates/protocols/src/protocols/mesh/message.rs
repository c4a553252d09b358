//! Messages between service instances: requests, responses, health reports and admin commands.
//!
//! The trace stores each message as a `MessageSummary`: one of the `MessageKind`s below, and up to
//! four numbers, which the kind's `fields` name.

use faultlab_sim::{
    CallFailure, Instant, MessageClass, MessageKind, MessageSummary, Outcome, Span,
};

use super::Control;
use super::resolved_graph::Kind;
use crate::protocols::message_facts::Label;

/// A message between two instances.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Message {
    /// A request to a dependency.
    Ask {
        /// The caller's ID for this call.
        call: u32,
        /// The type of the user request (such as `checkout`) that caused this call.
        kind: Kind,
    },
    /// A request to a dependency, like `Ask`, with an added deadline or recursion depth. The depth
    /// limits how often a request can go around a dependency cycle.
    BoundedRequest {
        /// The caller's ID for this call.
        call: u32,
        /// The type of the user request (such as `checkout`) that caused this call.
        kind: Kind,
        /// The time at which the caller stops waiting.
        deadline: Option<Instant>,
        /// Recursion depth: how many times the request has followed a dependency that has a
        /// `max_depth` limit.
        depth: u8,
    },
    /// A health probe, which the instance responds to without calling its dependencies.
    Probe {
        /// The caller's ID for this call.
        call: u32,
    },
    /// The response to a request, a health probe or an approval request.
    Answer {
        /// The call ID of the request that this responds to.
        call: u32,
        /// The response status.
        with: Answer,
    },
    /// A health report: the sender passed its health check and can receive requests.
    HealthReport,
    /// The sender is shutting down. Receivers stop sending it requests and close its connections.
    Leaving,
    /// The sender's metrics, for the autoscaler.
    Load {
        /// Mean number of busy workers in the last scaling interval, multiplied by 1,000.
        busy: u64,
        /// Whether the sender is running or starting, as opposed to scaled down by the autoscaler.
        is_active: bool,
    },
    /// Requests approval to stop instances of a service.
    May {
        /// The caller's ID for this call.
        call: u32,
        /// Index of the service to stop.
        part: u16,
        /// Number of instances to stop.
        instances: u16,
    },
    /// Commands an instance to stop.
    Stop {
        /// Time after which the stopped instance resumes automatically. This models a command that
        /// is rolled back because no operator confirms it. Zero means that the instance stays
        /// stopped.
        confirm: Span,
    },
    /// Commands a stopped instance to resume.
    Start,
    /// A message for replication, an update rollout or an operator's action.
    Control(Control),
}

/// The status of a response, ordered from best to worst.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Answer {
    /// A complete response.
    #[default]
    Whole,
    /// A degraded response: an optional dependency failed.
    Less,
    /// A stale response, served from an expired cache.
    Old,
    /// An error: a required dependency failed or timed out.
    Failed,
    /// Rejected because of overload.
    Busy,
    /// The connection was refused or reset.
    Refused,
    /// Rejected because the service has reached its connection limit.
    TooManyConnections,
}

impl Answer {
    /// Returns whether the request was served, even if the response is degraded or stale.
    pub(crate) const fn serves(self) -> bool {
        matches!(self, Answer::Whole | Answer::Less | Answer::Old)
    }

    pub(crate) const fn failure(self) -> Option<CallFailure> {
        self.outcome().failure()
    }

    /// Converts the status to a client outcome. `Outcome` is shared with the key-value protocols,
    /// so `Written` here means full success, and `Refused` means any error response.
    pub(crate) const fn outcome(self) -> Outcome {
        match self {
            Answer::Whole => Outcome::Written,
            Answer::Less => Outcome::IN_PART,
            Answer::Old => Outcome::OLD,
            Answer::Failed => Outcome::Refused,
            Answer::Busy => Outcome::Busy,
            Answer::Refused => Outcome::CONNECTION_REFUSED,
            Answer::TooManyConnections => Outcome::CONNECTION_LIMIT,
        }
    }
}

// The names of kinds and fields appear in saved traces, so they cannot change.

/// A request. Here and in the kinds below, `number` is the call ID.
pub(crate) static REQUEST: MessageKind =
    MessageKind { name: "Call", glyph: '→', nature: MessageClass::Request, fields: &["number"] };
/// A request that has a named type, such as `checkout`.
pub(crate) static TYPED_REQUEST: MessageKind = MessageKind {
    name: "Call",
    glyph: '→',
    nature: MessageClass::Request,
    fields: &["number", "kind"],
};
/// A successful response. `lacking` is 1 if it is degraded, and `old` is 1 if it is stale.
pub static RESPONSE: MessageKind = MessageKind {
    name: "Response",
    glyph: '←',
    nature: MessageClass::Reply,
    fields: &["number", "lacking", "old"],
};
/// An error response. `busy` is 1 if the cause is overload.
pub(crate) static ERROR: MessageKind = MessageKind {
    name: "Error",
    glyph: '✗',
    nature: MessageClass::Reply,
    fields: &["number", "busy"],
};
/// A health report.
pub(crate) static HEALTH_REPORT: MessageKind =
    MessageKind { name: "Well", glyph: '∙', nature: MessageClass::Probe, fields: &[] };

/// A refused connection. `limit` is 1 if the cause is the connection limit.
pub(super) static REFUSED: MessageKind = MessageKind {
    name: "Refused",
    glyph: '✗',
    nature: MessageClass::Reply,
    fields: &["number", "limit"],
};
/// `Message::Leaving`, which an instance sends when it shuts down.
pub(super) static LEAVING: MessageKind =
    MessageKind { name: "Leaving", glyph: '∙', nature: MessageClass::Probe, fields: &[] };
/// An instance's metrics.
pub(super) static LOAD: MessageKind =
    MessageKind { name: "Load", glyph: '∙', nature: MessageClass::Probe, fields: &["busy"] };

/// `Message::May`, which requests approval for an admin command that stops `instances` instances.
pub(crate) static APPROVAL_REQUEST: MessageKind = MessageKind {
    name: "Command?",
    glyph: '!',
    nature: MessageClass::Control,
    fields: &["copies"],
};
/// A stop command.
pub(crate) static STOP: MessageKind =
    MessageKind { name: "Stop", glyph: '■', nature: MessageClass::Control, fields: &[] };
/// A start command.
pub(crate) static START: MessageKind =
    MessageKind { name: "Start", glyph: '▷', nature: MessageClass::Control, fields: &[] };

impl Message {
    /// Returns the message's kind and key fields for the trace.
    pub(crate) const fn detail(self) -> MessageSummary {
        match self {
            Message::Ask { call, kind } | Message::BoundedRequest { call, kind, .. } => {
                request_summary(call, kind)
            }
            Message::Probe { call } => MessageSummary::new(&REQUEST, [call as u64, 0, 0, 0]),
            Message::Answer { call, with: status } => response_summary(call, status),
            Message::HealthReport => MessageSummary::new(&HEALTH_REPORT, [0; 4]),
            Message::Leaving => MessageSummary::new(&LEAVING, [0; 4]),
            // `busy` is in thousandths of a worker, and the trace shows whole workers.
            Message::Load { busy, .. } => MessageSummary::new(&LOAD, [busy / 1_000, 0, 0, 0]),
            Message::May { instances, .. } => {
                MessageSummary::new(&APPROVAL_REQUEST, [instances as u64, 0, 0, 0])
            }
            Message::Stop { .. } => MessageSummary::new(&STOP, [0; 4]),
            Message::Start => MessageSummary::new(&START, [0; 4]),
            Message::Control(message) => message.summary(),
        }
    }
}

const fn request_summary(call: u32, kind: Kind) -> MessageSummary {
    match kind {
        // Type 0 is the default type, which has no name.
        Kind(0) => MessageSummary::new(&REQUEST, [call as u64, 0, 0, 0]),
        Kind(number) => MessageSummary::new(&TYPED_REQUEST, [call as u64, number as u64, 0, 0]),
    }
}

/// Summarises a response. The values after the call ID are flags, which `label` reads.
const fn response_summary(call: u32, status: Answer) -> MessageSummary {
    let call = call as u64;
    match status {
        Answer::Whole | Answer::Less | Answer::Old => {
            let is_degraded = matches!(status, Answer::Less);
            let is_stale = matches!(status, Answer::Old);
            MessageSummary::new(&RESPONSE, [call, is_degraded as u64, is_stale as u64, 0])
        }
        Answer::Failed | Answer::Busy => {
            let is_overloaded = matches!(status, Answer::Busy);
            MessageSummary::new(&ERROR, [call, is_overloaded as u64, 0, 0])
        }
        Answer::Refused | Answer::TooManyConnections => {
            let is_at_limit = matches!(status, Answer::TooManyConnections);
            MessageSummary::new(&REFUSED, [call, is_at_limit as u64, 0, 0])
        }
    }
}

/// Returns the long and short display labels of a message, or `None` to use the name of its kind.
pub(crate) fn label(summary: &MessageSummary, _: Option<&MessageSummary>) -> Option<Label> {
    let flags = summary.values.map(|value| value == 1);
    Some(match summary.kind.name {
        "Well" => ("healthy", "healthy"),
        "Call" => ("request", "request"),
        "Response" => {
            let [_call, is_degraded, is_stale, _] = flags;
            if is_degraded {
                ("partial response", "partial")
            } else if is_stale {
                ("stale response", "stale")
            } else {
                ("response", "response")
            }
        }
        "Error" => {
            let [_call, is_overloaded, ..] = flags;
            if is_overloaded { ("overloaded", "busy") } else { ("error", "error") }
        }
        "Refused" => {
            let [_call, is_at_limit, ..] = flags;
            (if is_at_limit { "too many connections" } else { "connection refused" }, "refused")
        }
        "Leaving" => ("terminating", "leaving"),
        "Load" => ("metrics", "metrics"),
        "Command?" => ("audit request", "audit"),
        _ => return None,
    })
}
