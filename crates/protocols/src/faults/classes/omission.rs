//! Omission faults: some messages are lost.
//!
//! Where a message is lost determines which nodes can notice: at the sender (send omission), at the
//! receiver (receive omission), or on one direction of one link (channel omission).

use faultlab_sim::{Address, Direction, FaultPrimitive, LinkImpairment, Plan, Rate};

use crate::faults::spec::FaultSpec;
use crate::faults::target::Target;
use crate::faults::taxonomy_types::{Class, TargetKind, Variant};
use crate::faults::to_primitives::{node_selector, plan_on, plan_on_link};

/// Default drop rate. High enough to be visible, but too low to look like a crash.
pub(crate) const RATE: Rate = Rate::ppm(500_000);

const CITATION: &str =
    "V. Hadzilacos and S. Toueg, A modular approach to fault-tolerant broadcasts, 1994";

/// The catalogue entry for the omission failure class.
pub static OMISSION: Class = Class {
    name: "omission",
    digit: '3',
    summary: "The node or a link drops some messages. Everything else is correct.",
    variants: &[SEND, RECEIVE, CHANNEL],
};

/// Messages are dropped at the sender.
pub(crate) const SEND: Variant = Variant {
    letter: 's',
    name: "send omission",
    summary: "Some of the messages that the node sends never reach the network.",
    lost: "Some of its outgoing messages, including responses to clients.",
    preserves: "Its state, its disk, and everything that it receives.",
    observed: "Missing messages. The node itself sees only that its requests time out.",
    heals: "When you heal it. Lost messages are not recovered.",
    target_kinds: &[TargetKind::Node, TargetKind::Group],
    source: CITATION,
    make: |target, _| FaultSpec::SendOmission { node: target.clone(), rate: RATE },
};

/// Messages are dropped at the receiver.
pub(crate) const RECEIVE: Variant = Variant {
    letter: 'r',
    name: "receive omission",
    summary: "The node drops some incoming messages, as with a full socket buffer.",
    lost: "Some of its incoming messages, including client requests.",
    preserves: "Its state, its disk, and everything that it sends.",
    observed: "A node that sends messages but does not react to some that it is sent.",
    heals: "When you heal it. Lost messages are not recovered.",
    target_kinds: &[TargetKind::Node, TargetKind::Group],
    source: CITATION,
    make: |target, _| FaultSpec::ReceiveOmission { node: target.clone(), rate: RATE },
};

/// Messages are dropped on one direction of one link.
pub(crate) const CHANNEL: Variant = Variant {
    letter: 'c',
    name: "channel omission",
    summary: "One direction of one link drops some messages (a fair-loss channel).",
    lost: "Some of the messages in that direction.",
    preserves: "Both nodes, the other direction, and every other link.",
    observed: "One of the two nodes may suspect the other. To all other nodes, both look healthy.",
    heals: "When you heal it. Lost messages are not recovered.",
    target_kinds: &[TargetKind::Link],
    source: CITATION,
    make: |target, nodes| FaultSpec::ChannelOmission {
        from: target.clone(),
        to: default_receiver(target, nodes),
        rate: RATE,
    },
};

/// Returns the default receiver for a link fault whose sender is `target`: the node with the next
/// number if `target` is a single named node, otherwise all nodes.
pub(super) fn default_receiver(target: &Target, nodes: u16) -> Target {
    let Target::Node(Address::Node(sender)) = target else { return Target::All };
    // Nodes are numbered from 1, and the last one sends to n1.
    Target::Node(Address::Node(sender % nodes.max(1) + 1))
}

pub(crate) fn plan(node: &Target, direction: Direction, rate: Rate) -> Plan {
    plan_on(node, vec![FaultPrimitive::Omit { node: node_selector(node), direction, rate }])
}

pub(crate) fn plan_link_loss(from: &Target, to: &Target, loss: Rate) -> Plan {
    plan_on_link(from, to, LinkImpairment { loss, ..LinkImpairment::default() })
}
