//! Recognises the trace records at which a fault makes nodes misbehave.
//!
//! Most oracles exempt only the Byzantine nodes, which are the targets of a `Lie` fault. The
//! Byzantine generals problem exempts a larger set, the traitors. For example, a node that drops
//! half of its outgoing messages is a traitor, but is not Byzantine.

use faultlab_sim::{Address, EventKind, FaultPrimitive, NodeSelector, Record};

/// Returns the nodes that become Byzantine at this record.
pub(super) fn newly_byzantine(record: &Record) -> &[Address] {
    let EventKind::PrimitiveApplied { primitive, .. } = &record.what else { return &[] };
    match &**primitive {
        FaultPrimitive::Lie { node: NodeSelector::Only(nodes), .. } => nodes,
        _ => &[],
    }
}

/// Returns the nodes that this record turns into traitors, in the sense of the Byzantine generals
/// problem: nodes that lie, or that omit or corrupt the messages that they send or receive.
pub(super) fn new_traitors(record: &Record) -> &[Address] {
    let EventKind::PrimitiveApplied { primitive, .. } = &record.what else { return &[] };
    match &**primitive {
        FaultPrimitive::Lie { node: NodeSelector::Only(nodes), .. }
        | FaultPrimitive::Omit { node: NodeSelector::Only(nodes), .. }
        | FaultPrimitive::Corrupt { node: NodeSelector::Only(nodes), .. } => nodes,
        _ => &[],
    }
}
