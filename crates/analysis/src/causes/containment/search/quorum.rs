//! Detects that a quorum masked a fault. For example, n1 commits an entry with n2, although a
//! partition drops its messages to n3.

use faultlab_sim::{Address, EventKind, Instant, Record, Span};
use itertools::Itertools;

use super::ContainmentSearch;
use crate::causes::containment::QUORUM;
use crate::causes::containment::fault_set::FaultSet;

/// Assumed duration of one consensus round. A message dropped at most this long before a commit is
/// treated as part of the round that led to the commit.
const ROUND_DURATION: Span = Span::millis(100);

impl ContainmentSearch<'_> {
    /// Credits the quorum, if `node` decided `slot` although a fault kept a peer from receiving the
    /// proposal.
    pub(super) fn on_decided(&mut self, record: &Record, node: Address, slot: u64) {
        let Some(replication_start) = self.replication_start(record, node, slot) else { return };
        let Some(dropped) = self.dropped_requests.get(&node) else { return };
        let round_start = record.at.saturating_sub(ROUND_DURATION);

        let mut excluded: Vec<Address> = Vec::new();
        let mut faults = FaultSet::EMPTY;
        let mut first_drop = record.id;
        for request in dropped.iter().rev().take_while(|request| request.at >= replication_start) {
            // Ignore a drop before this round if a later message from `node` reached the same peer.
            // That peer may have been part of the quorum.
            let last_delivery = self.last_delivery.get(&(node, request.recipient));
            if request.at < round_start && last_delivery.is_some_and(|at| *at >= request.at) {
                continue;
            }
            first_drop = request.record;
            faults |= request.faults;
            if !excluded.contains(&request.recipient) {
                excluded.push(request.recipient);
            }
        }

        // Credit the quorum with masking the fault only if at most half of the nodes missed
        // messages. Otherwise the remaining nodes are too few for a quorum, so some of `excluded`
        // must have received the entry another way.
        // Count the nodes that have reported a role or a suspicion.
        let node_count = self.index.role_changes_and_suspicions.len();
        if !faults.is_empty() && excluded.len() * 2 <= node_count {
            excluded.sort_unstable();
            let names = excluded.iter().join(", ");
            let text = format!("{node} committed entry {slot} with a quorum that excluded {names}");
            self.credit(QUORUM, first_drop, faults, text);
        }
    }

    /// Returns when replication of the entry in `slot` began. Normally that is when `node` appended
    /// it. If `node` never did, assumes one `ROUND_DURATION` before the `decision`, provided that a
    /// peer's message triggered it. Without such a message, no quorum was involved.
    fn replication_start(&self, decision: &Record, node: Address, slot: u64) -> Option<Instant> {
        if let Some(appended) = self.appended.get(&(node, slot)) {
            return Some(*appended);
        }
        match self.trigger_of(decision)? {
            EventKind::Delivered { from, .. } if from.is_node() => {
                Some(decision.at.saturating_sub(ROUND_DURATION))
            }
            _ => None,
        }
    }
}
