//! Byzantine faults: a node behaves arbitrarily, except that it cannot forge other nodes'
//! signatures.
//!
//! This is the most severe class because the failure can be inconsistent: different peers observe
//! different behaviour. Each variant is one kind of misbehaviour, and several can be combined. Each
//! protocol has its own bound on Byzantine nodes (under a third for PBFT, none for Raft), and
//! injected faults may exceed it.

use faultlab_sim::{FaultPrimitive, Lie, LieKind, NodeSelector, Plan, Rate};

use crate::faults::spec::FaultSpec;
use crate::faults::target::Target;
use crate::faults::taxonomy_types::{Class, TargetKind, Variant};
use crate::faults::to_primitives::{node_selector, plan_on};

const CITATION: &str = "L. Lamport, R. Shostak and M. Pease, The Byzantine generals problem, ACM \
                      TOPLAS 4(3), 1982";
const LOST: &str =
    "The integrity of its messages. Its own data is correct, but peers cannot rely on it.";
const INTACT: &str =
    "The signatures of correct nodes: it can sign only for itself and colluding nodes.";
const HEAL_TEXT: &str =
    "When you heal it, the node behaves correctly again. Messages already sent stand.";

/// Default fraction of a node's messages that are followed by a replay of an old one.
pub(crate) const REPLAYS: Rate = Rate::ppm(200_000);

/// The catalogue entry for the Byzantine failure class.
pub static BYZANTINE: Class = Class {
    name: "byzantine",
    digit: '6',
    summary: "The node behaves arbitrarily, and may send different peers conflicting messages.",
    variants: &[EQUIVOCATE, CONTRARY, FALSE_VALUE, DENIAL, WITHHOLD, REPLAY],
};

/// The node sends conflicting messages to two groups of peers.
pub(crate) const EQUIVOCATE: Variant = Variant {
    letter: 'e',
    name: "equivocation",
    summary: "The node runs as two copies with one identity and sends conflicting messages to two \
              groups.",
    lost: LOST,
    preserves: INTACT,
    observed: "Nothing within either group. The conflict shows only when signed messages from both \
               groups are compared.",
    heals: HEAL_TEXT,
    target_kinds: &[TargetKind::Node, TargetKind::Group],
    source: CITATION,
    make: |target, _| FaultSpec::Equivocate { nodes: target.clone(), second: None },
};

/// A Byzantine node that inverts its votes and acks. By default, half of its peers receive the
/// inverted messages.
pub(crate) const CONTRARY: Variant = Variant {
    letter: 'c',
    name: "contrary answers",
    summary: "The node inverts its votes and acks for some peers and replies correctly to the \
              rest.",
    lost: LOST,
    preserves: INTACT,
    observed: "Votes and replies that no correct node in its state would send.",
    heals: HEAL_TEXT,
    target_kinds: &[TargetKind::Node, TargetKind::Group],
    source: CITATION,
    make: |target, _| lie(target, LieKind::Opposite),
};

/// The node sends fabricated values.
pub(crate) const FALSE_VALUE: Variant = Variant {
    letter: 'v',
    name: "false values",
    summary: "The node sends fabricated values to peers and clients.",
    lost: LOST,
    preserves: INTACT,
    observed: "A value that no client wrote. If requests are signed, signature checks detect it.",
    heals: HEAL_TEXT,
    target_kinds: &[TargetKind::Node, TargetKind::Group],
    source: CITATION,
    make: |target, _| lie(target, LieKind::Value),
};

/// The node misreports its own history.
pub(crate) const DENIAL: Variant = Variant {
    letter: 'd',
    name: "denial",
    summary: "The node misreports its own history: it votes twice, acknowledges data that it \
              discarded, or claims an empty log.",
    lost: LOST,
    preserves: INTACT,
    observed: "Nothing, until another node relies on its vote or ack.",
    heals: HEAL_TEXT,
    target_kinds: &[TargetKind::Node, TargetKind::Group],
    source: CITATION,
    make: |target, _| lie(target, LieKind::Denial),
};

/// The node sends nothing to some peers.
pub(crate) const WITHHOLD: Variant = Variant {
    letter: 'w',
    name: "withholding",
    summary: "The node deliberately sends nothing to some peers and behaves correctly to the rest.",
    lost: "Every message from it to those nodes.",
    preserves: "Its messages to all other nodes are correct.",
    observed: "It looks crashed to some peers and healthy to the rest.",
    heals: HEAL_TEXT,
    target_kinds: &[TargetKind::Node, TargetKind::Group],
    source: CITATION,
    make: |target, _| FaultSpec::Withhold { nodes: target.clone(), from: None },
};

/// The node resends old messages.
pub const REPLAY: Variant = Variant {
    letter: 'r',
    name: "replay",
    summary: "The node occasionally resends old messages.",
    lost: "Nothing: old messages are sent in addition to the new ones.",
    preserves: INTACT,
    observed: "Messages from old terms, views and ballots, correctly signed.",
    heals: HEAL_TEXT,
    target_kinds: &[TargetKind::Node, TargetKind::Group],
    source: CITATION,
    make: |target, _| FaultSpec::Replay { nodes: target.clone(), rate: REPLAYS },
};

fn lie(target: &Target, lie_kind: LieKind) -> FaultSpec {
    FaultSpec::Lie { nodes: target.clone(), kind: lie_kind, to: None }
}

fn plan(nodes: &Target, lie: Lie) -> Plan {
    plan_on(nodes, vec![FaultPrimitive::Lie { node: node_selector(nodes), lie }])
}

/// Selects the peers that a Byzantine node misbehaves towards: those given, or by default half of
/// the other nodes.
fn target_peers(peers: Option<&Target>) -> NodeSelector {
    peers.map_or(NodeSelector::OtherHalf, node_selector)
}

pub(crate) fn equivocate(nodes: &Target, second: Option<&Target>) -> Plan {
    plan(nodes, Lie::Equivocate { second: target_peers(second) })
}

pub(crate) fn alter_messages(nodes: &Target, lie_kind: LieKind, to: Option<&Target>) -> Plan {
    // By default, half of the peers receive inverted replies. Other lies go to all (`None`).
    let to = match lie_kind {
        LieKind::Opposite => Some(target_peers(to)),
        LieKind::Value | LieKind::Denial => to.map(node_selector),
    };
    plan(nodes, Lie::Forge { kind: lie_kind, to })
}

pub(crate) fn withhold(nodes: &Target, from: Option<&Target>) -> Plan {
    plan(nodes, Lie::Withhold { from: target_peers(from) })
}

pub(crate) fn replay(nodes: &Target, rate: Rate) -> Plan {
    plan(nodes, Lie::Replay { rate })
}
