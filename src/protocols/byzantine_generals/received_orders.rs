//! The values that a lieutenant received for one order, and the decision rules of OM(m) and SM(m).

use std::collections::BTreeMap;

use super::message::{Order, Path, SignedOrder};
use crate::sim::Address;
use crate::sim::OrderTally;
use crate::sim::collections::Sort;

/// Maximum number of different signed orders with the same sequence number that a lieutenant keeps
/// and relays. Two are enough to prove that the commander is a traitor.
const SIGNED_MAX: usize = 2;

/// The versions of one order that a lieutenant has received, directly from the commander or relayed
/// by other lieutenants.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct ReceivedOrders {
    /// The current round, starting at 1. Messages from earlier rounds are ignored as late.
    pub round: u16,
    /// The unsigned orders received so far, keyed by the path of generals that relayed each one.
    oral: BTreeMap<Path, Option<Order>>,
    /// The different versions of this order that the commander signed. A loyal commander signs only
    /// one.
    signed: Vec<SignedOrder>,
}

impl ReceivedOrders {
    pub(super) fn new() -> ReceivedOrders {
        ReceivedOrders { round: 1, oral: BTreeMap::new(), signed: Vec::new() }
    }

    /// Records an unsigned order, unless one was already received on `path`. Returns whether it was
    /// recorded.
    pub(super) fn record_oral(&mut self, path: Path, order: Option<Order>) -> bool {
        let is_new = !self.oral.contains_key(&path);
        self.oral.entry(path).or_insert(order);
        is_new
    }

    /// Records a signed order, unless it is a duplicate or `SIGNED_MAX` orders are already
    /// recorded. Returns whether it was recorded.
    pub(super) fn record_signed(&mut self, signed_order: &SignedOrder) -> bool {
        let known = self.signed.iter().any(|other| other.value() == signed_order.value());
        let is_new = !known && self.signed.len() < SIGNED_MAX;
        if is_new {
            self.signed.push(*signed_order);
        }
        is_new
    }

    /// Returns the value received on `path`. A missing message counts as "retreat".
    pub fn oral_order(&self, path: &[u16]) -> Option<Order> {
        self.oral.get(path).copied().flatten()
    }

    /// Returns whether a message has arrived on `path`.
    pub(super) fn has_path(&self, path: &[u16]) -> bool {
        self.oral.contains_key(path)
    }

    /// Lists the different orders that the commander has signed.
    pub(super) fn signed(&self) -> impl Iterator<Item = Option<Order>> {
        self.signed.iter().map(|order| order.value().1)
    }

    /// Counts the oral messages recorded so far by what they say.
    pub(super) fn tally(&self) -> OrderTally {
        tally(self.oral.values())
    }

    /// Returns the number of oral messages recorded.
    pub(super) fn oral_count(&self) -> usize {
        self.oral.len()
    }

    /// Returns the order that general `me` concludes was sent by the last general on `path`. It is
    /// computed by the recursive majority vote of the oral-message algorithm, OM(m). If `path`
    /// holds only the commander, the result is the order that `me` obeys. `depth` is the total
    /// number of relay rounds.
    pub(super) fn majority_order(&self, path: &Path, shape: (u16, u16, u16)) -> Option<Order> {
        if path.len() > usize::from(shape.2) {
            return self.oral_order(path); // OM(0): use the value that was received.
        }
        majority(&self.values(path, shape))
    }

    /// Lists the values of which `majority_order` takes the majority: the one received on `path`, and
    /// then one for each other lieutenant.
    pub(super) fn values(
        &self,
        path: &Path,
        shape @ (me, nodes, depth): (u16, u16, u16),
    ) -> Vec<Option<Order>> {
        let relays = path.len() <= usize::from(depth);
        let others = (1..=nodes).filter(|node| relays && *node != me && !path.contains(node));
        let mut values = vec![self.oral_order(path)];
        values.extend(others.map(|other| {
            let mut path = path.clone();
            path.push(other);
            self.majority_order(&path, shape)
        }));
        values
    }

    /// Decides from signed messages (`choice` in the paper): returns the signed order if there is
    /// exactly one, and otherwise "retreat".
    pub(super) fn choice(&self) -> Option<Order> {
        match self.signed.as_slice() {
            [one] => one.value().1,
            _ => None,
        }
    }

    /// Returns whether the commander signed two different orders, which proves that it is a
    /// traitor.
    pub(super) fn proves_treason(&self) -> bool {
        self.signed.len() > 1
    }

    /// Formats up to `limit` received orders for display, shortest relay path first.
    pub(super) fn describe_values(&self, limit: usize) -> impl Iterator<Item = String> + '_ {
        let mut oral: Vec<_> = self.oral.iter().collect();
        oral.order_by_key(|(path, _)| path.len());
        let oral = oral.into_iter().map(|(path, order)| {
            let names: Vec<String> =
                path.iter().rev().map(|node| Address::Node(*node).to_string()).collect();
            format!("{}: {}", names.join(" via "), format_order(*order))
        });
        let signed = self.signed.iter().map(|signed_order| {
            let signed = format_order(signed_order.value().1);
            format!("signed by {}: {signed}", signed_order.signer())
        });
        oral.chain(signed).take(limit)
    }
}

pub(super) fn tally<'a>(values: impl ExactSizeIterator<Item = &'a Option<Order>>) -> OrderTally {
    let (all, attacks) = (values.len(), values.flatten().count());
    OrderTally { attacks: attacks as u16, retreats: (all - attacks) as u16 }
}

fn format_order(order: Option<Order>) -> String {
    order.map_or_else(|| "retreat".to_owned(), |order| order.to_string())
}

/// Returns the strict majority value, or "retreat" if there is none.
pub fn majority(values: &[Option<Order>]) -> Option<Order> {
    let candidate = values.iter().find(|value| {
        let same = values.iter().filter(|other| other == value).count();
        same * 2 > values.len()
    });
    candidate.copied().flatten()
}
