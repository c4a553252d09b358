//! SWIM messages and membership updates.
//!
//! A member *probes* another with a `Ping`. If no `Ack` arrives, it sends a `PingRequest` to a few
//! *helpers*, which ping the target for it (an *indirect* probe). Any message can also carry gossip
//! about which members are alive. An *incarnation* is a number that a member raises to refute
//! gossip that it has failed.

use faultlab_sim::{MessageClass, MessageKind, MessageSummary, Signed};
use smallvec::SmallVec;

use crate::protocols::message_facts::Label;

/// The status of a member. Between two claims about the same incarnation, the variant listed later
/// takes precedence.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Health {
    /// The member is presumed alive.
    #[default]
    Alive,
    /// The member failed a probe, and can still refute the suspicion.
    Suspect,
    /// The member has been declared dead.
    Dead,
}

/// A claim about a member's status. Claims are ordered by incarnation and then by status, and the
/// greater one takes precedence.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct Claim {
    /// The incarnation that the claim refers to. Only the member itself increments it.
    pub incarnation: u64,
    /// The claimed status.
    pub health: Health,
}

/// A membership update, piggybacked on probe messages.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct MembershipUpdate {
    /// The member that the update is about.
    pub of: u16,
    /// The incarnation and status claimed for that member.
    pub claim: Claim,
    /// The member's signature on the incarnation; `None` for incarnation 0.
    pub signature: Option<Signed<u64>>,
}

/// The failure detection part of a SWIM message: a ping, a request for an indirect ping, or an ack.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) enum Body {
    /// Requests an ack.
    Ping {
        /// The member that started the probe: the sender or, for an indirect probe, the requester.
        by: u16,
        /// Probe number, assigned by the member that started the probe.
        number: u64,
    },
    /// Requests an indirect probe: the receiver pings `target` on the sender's behalf.
    PingRequest {
        /// The member to ping.
        target: u16,
        /// The sender's probe number.
        number: u64,
    },
    /// Response to a ping. In an indirect probe, the helper forwards it to the requester.
    Ack {
        /// The member that was pinged.
        target: u16,
        /// The member that started the probe.
        by: u16,
        /// The probe number from the ping that this acknowledges.
        number: u64,
    },
}

/// A probe message with piggybacked membership updates.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Message {
    /// The ping, ping request or ack.
    pub(crate) body: Body,
    /// Piggybacked membership updates; usually empty.
    pub(crate) updates: SmallVec<MembershipUpdate, 1>,
}

// Trace and display metadata for each kind of message. `fields` names the numbers that
// `Message::detail` returns: `for` is the member that started the probe, and `updates` is the
// number of membership updates.

pub(crate) static PING: MessageKind =
    MessageKind {
        name: "Ping", glyph: '◆', nature: MessageClass::Probe, fields: &["for", "news"]
    };
pub(crate) static PING_REQUEST: MessageKind = MessageKind {
    name: "PingRequest",
    glyph: '◇',
    nature: MessageClass::Request,
    fields: &["target", "news"],
};
pub(crate) static ACK: MessageKind = MessageKind {
    name: "Ack",
    glyph: '▬',
    nature: MessageClass::Reply,
    fields: &["target", "for", "news"],
};

impl Message {
    /// Returns the message's kind and key fields, for display.
    pub(crate) fn detail(&self) -> MessageSummary {
        let updates = self.updates.len() as u64;
        match self.body {
            Body::Ping { by, .. } => MessageSummary::new(&PING, [u64::from(by), updates, 0, 0]),
            Body::PingRequest { target, .. } => {
                MessageSummary::new(&PING_REQUEST, [u64::from(target), updates, 0, 0])
            }
            Body::Ack { target, by, .. } => {
                MessageSummary::new(&ACK, [u64::from(target), u64::from(by), updates, 0])
            }
        }
    }
}

/// Returns the long and short labels that the UI shows for a message, or `None` to use the name of
/// its kind.
pub(crate) fn label(summary: &MessageSummary, _: Option<&MessageSummary>) -> Option<Label> {
    Some(match summary.kind.name {
        "Ping" => ("ping", "ping"),
        "PingRequest" => ("ping-req", "ping-req"),
        "Ack" => ("ack", "ack"),
        _ => return None,
    })
}
