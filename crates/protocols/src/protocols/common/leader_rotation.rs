//! Which node leads a view or round, in the protocols whose leader rotates.

/// Returns the primary of a PBFT view, counting views from 0 and nodes from 1.
pub(crate) const fn pbft_primary(view: u64, nodes: u16) -> u16 {
    (view % nodes as u64) as u16 + 1
}

/// Returns the leader of a `HotStuff` view. Views and nodes are both numbered from 1.
pub(crate) const fn hotstuff_leader(view: u64, nodes: u16) -> u16 {
    pbft_primary(view.wrapping_sub(1), nodes)
}

/// Returns the proposer of a Tendermint round, counting heights from 1 and rounds from 0.
pub(crate) const fn tendermint_proposer(height: u64, round: u64, nodes: u16) -> u16 {
    pbft_primary(height.wrapping_sub(1).wrapping_add(round), nodes)
}
