//! Messages of the Byzantine generals protocol.
//!
//! The commander sends an order to its lieutenants, which relay it to each other. An order is
//! either "attack", which performs a client's write, or "retreat". Nodes exchange [`Message`]s. The
//! trace keeps only a summary of each: one of the four `MessageKind`s below, with the fields
//! `order` (the sequence number), `attack` (1 or 0) and `hops` (the length of the path).

use std::fmt;

use faultlab_sim::{
    Address, ByzantineSigner, CallId, MessageClass, MessageKind, MessageSummary, Op, Signed, Slot,
};
use smallvec::SmallVec;

use crate::protocols::message_facts::Label;

/// An order sent directly by the commander.
pub(crate) static ORDER: MessageKind = MessageKind {
    name: "Order",
    glyph: '⚑',
    nature: MessageClass::Request,
    fields: &["order", "attack"],
};
/// An order relayed by a lieutenant.
pub(crate) static REPORT: MessageKind = MessageKind {
    name: "Report",
    glyph: '»',
    nature: MessageClass::Control,
    fields: &["order", "attack", "hops"],
};
/// A signed order sent directly by the commander.
pub(crate) static SIGNED_ORDER: MessageKind = MessageKind {
    name: "SignedOrder",
    glyph: '⚑',
    nature: MessageClass::Request,
    fields: &["order", "attack"],
};
/// A relayed order, signed by the commander and by each lieutenant that relayed it.
pub(crate) static SIGNED_REPORT: MessageKind = MessageKind {
    name: "SignedReport",
    glyph: '»',
    nature: MessageClass::Control,
    fields: &["order", "attack", "hops"],
};

/// An order to perform a client's write. The only other order, "retreat", is represented by `None`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Order {
    /// ID of the client request behind this order, packed into an integer by `CallId::key`.
    pub(crate) call: u64,
    /// The key to write.
    pub(crate) key: u64,
    /// The value to write.
    pub(crate) value: u64,
}

impl Order {
    /// Creates the order for a client's write request.
    pub(crate) const fn of(call: CallId, key: u64, value: u64) -> Order {
        Order { call: call.key(), key, value }
    }

    /// Converts an order to the log entry that the property checkers (oracles) read. "Retreat"
    /// becomes a no-op.
    pub(super) fn to_log_entry(order: Option<Order>) -> Slot {
        order.map_or(Slot::no_op(0), |Order { call, key, value }| {
            let content = Slot::content_of(Op::Write { key, value });
            Slot { epoch: 0, value: call, content }
        })
    }

    /// Fabricates a false order from the real order `truth`, with a different value and a request
    /// ID that no client uses.
    pub(super) fn fabricate(truth: Option<Order>) -> Order {
        /// Request 0 of client 1, packed as by `CallId::key`. It stands in if `truth` is "retreat".
        const BLANK_REQUEST: u64 = 1 << 32;
        /// Bit set in a request's serial number to forge an ID that no client uses.
        const FORGED_SERIAL_BIT: u64 = 1 << 31;

        let Order { call, key, value } =
            truth.unwrap_or(Order { call: BLANK_REQUEST, key: 1, value: 0 });
        Order { call: call | FORGED_SERIAL_BIT, key, value: value.saturating_add(1) }
    }
}

impl fmt::Display for Order {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(&format!("k{} := {}", self.key, self.value))
    }
}

/// The generals that an order passed through, from the commander to the sender.
pub type Path = SmallVec<u16, 6>;

/// A signed (order number, order) pair.
pub type SignedOrder = Signed<(u64, Option<Order>)>;

/// Returns the order that was signed, or `None` for "retreat".
pub(super) fn signed_content(signed: &SignedOrder) -> Option<Order> {
    let (_slot, order) = signed.value();
    *order
}

/// Returns the number of the general that signed an order, or 0 if the signer is not a node.
fn signing_general(signed: &SignedOrder) -> u16 {
    match signed.signer() {
        Address::Node(node) => node,
        Address::Client(_) | Address::Monitor(_) => 0,
    }
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Message {
    /// An unsigned ("oral") order. The sender claims that the order came from the commander through
    /// the generals in `path`.
    Oral {
        /// Sequence number of the order, starting at 1.
        slot: u64,
        /// The order, or `None` for "retreat".
        order: Option<Order>,
        /// The generals that the order passed through.
        path: Path,
    },
    /// SM(m): an order signed by the commander and by each lieutenant that relayed it.
    Signed {
        /// The order, signed by the commander.
        order: SignedOrder,
        /// The lieutenants' signatures, in relay order.
        chain: Vec<SignedOrder>,
    },
}

impl Message {
    /// Returns the sequence number of the order that this message is about.
    pub(crate) fn slot(&self) -> u64 {
        match self {
            Message::Oral { slot, .. } => *slot,
            Message::Signed { order, .. } => {
                let (slot, _) = order.value();
                *slot
            }
        }
    }

    /// Returns the order that the message carries.
    pub(crate) fn order(&self) -> Option<Order> {
        match self {
            Message::Oral { order, .. } => *order,
            Message::Signed { order, .. } => signed_content(order),
        }
    }

    /// Returns this message with its order replaced by `replacement`, or `None` if that needs a
    /// signature that the Byzantine node cannot forge.
    pub(super) fn with_order(
        &self,
        replacement: Option<Order>,
        signer: &ByzantineSigner,
    ) -> Option<Message> {
        match self {
            Message::Oral { slot, path, .. } => {
                Some(Message::Oral { slot: *slot, order: replacement, path: path.clone() })
            }
            Message::Signed { order, chain } => {
                let slot = self.slot();
                let re_sign =
                    |signed: &SignedOrder| signer.sign(signed.signer(), (slot, replacement));
                let chain = chain.iter().map(re_sign).collect::<Option<Vec<SignedOrder>>>()?;
                Some(Message::Signed { order: re_sign(order)?, chain })
            }
        }
    }

    /// Flips one bit of the value in an oral message. Signed messages are left unchanged, because
    /// the signature would become invalid.
    pub(super) fn flip_bit(&mut self, bit: u64) -> bool {
        match self {
            Message::Oral { order: Some(order), .. } => {
                order.value ^= 1 << (bit % 32);
                true
            }
            Message::Oral { .. } | Message::Signed { .. } => false,
        }
    }

    /// Returns the generals that the message passed through.
    pub(crate) fn path(&self) -> Path {
        match self {
            Message::Oral { path, .. } => path.clone(),
            Message::Signed { order, chain } => {
                std::iter::once(order).chain(chain).map(signing_general).collect()
            }
        }
    }

    /// Returns the message's summary for the trace.
    pub(super) fn trace_summary(&self) -> MessageSummary {
        let hops = match self {
            Message::Oral { path, .. } => path.len(),
            Message::Signed { chain, .. } => chain.len() + 1,
        };
        // The first hop is the commander's own message. Any later hop is a lieutenant's report.
        let kind = match (self, hops) {
            (Message::Oral { .. }, 0..=1) => &ORDER,
            (Message::Oral { .. }, _) => &REPORT,
            (Message::Signed { .. }, 0..=1) => &SIGNED_ORDER,
            (Message::Signed { .. }, _) => &SIGNED_REPORT,
        };
        let attack = u64::from(self.order().is_some());
        MessageSummary::new(kind, [self.slot(), attack, hops as u64, 0])
    }
}

/// Returns the long and short display labels of a message, or `None` to display the message type's
/// name instead.
pub(crate) fn label(summary: &MessageSummary, _: Option<&MessageSummary>) -> Option<Label> {
    let [_slot, attack, ..] = summary.values;
    Some(match summary.kind.name {
        "Order" | "SignedOrder" if attack == 1 => ("order: attack", "attack"),
        "Order" | "SignedOrder" => ("order: retreat", "retreat"),
        "Report" | "SignedReport" if attack == 1 => ("relay: attack", "attack"),
        "Report" | "SignedReport" => ("relay: retreat", "retreat"),
        _ => return None,
    })
}
