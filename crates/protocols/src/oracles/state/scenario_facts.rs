//! Facts of a scenario that the oracles need, and that its trace does not show.

use faultlab_sim::Instant;

#[derive(Clone, Copy, Debug, Default)]
#[expect(clippy::struct_excessive_bools, reason = "the facts are independent")]
pub struct ScenarioFacts {
    /// When the clients begin. The cluster has until then to elect its first leader.
    pub first_request: Instant,
    /// Whether every crash wipes the node's disk, even without a disk fault.
    pub wipes_disks: bool,
    /// Whether a gossip cluster starts with both rumours and anti-entropy off.
    pub starts_without_gossip: bool,
    /// Whether the `content` of a decided entry is the hash of its operation, and not of a block.
    pub hashes_operations: bool,
    /// Whether each decision is about an order of its own, as for the Byzantine generals.
    pub has_independent_orders: bool,
}
