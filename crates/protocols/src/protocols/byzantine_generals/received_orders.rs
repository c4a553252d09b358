//! The values that a lieutenant received for one order, and the decision rules of OM(m) and SM(m).
//!
//! OM(m) uses oral (unsigned) messages and SM(m) signed ones; the parent module explains both. A
//! value is `Some(order)` for "attack", or `None` for "retreat". Its *path* lists the generals that
//! it passed through, starting with the commander.
//!
//! For example, with commander n1 and one relay round (m = 1), n2 takes the majority of these
//! values and attacks:
//!
//! ```text
//! path     value
//! [1]      attack     from the commander
//! [1, 3]   attack     n3 says that the commander said so
//! [1, 4]   retreat    n4 says that the commander said so
//! ```
//!
//! With m = 2, the value for `[1, 3]` is itself the majority of `[1, 3]`, `[1, 3, 4]` and so on.

use std::collections::BTreeMap;
use std::hash::{Hash, Hasher};
use std::sync::Arc;

use faultlab_sim::{Address, OrderTally};
use itertools::Itertools;

use super::message::{Order, Path, SignedOrder, signed_content};

/// Maximum number of different signed orders with the same sequence number that a lieutenant keeps
/// and relays. Two are enough to prove that the commander is a traitor.
const SIGNED_MAX: usize = 2;
/// Number of decided orders whose values a lieutenant keeps for display. Orders overlap, so the
/// next ones may be decided while one is still being shown.
pub(super) const DECIDED_ORDERS_KEPT: u64 = 4;

/// The lieutenant that takes a majority, and the parameters of OM(m).
#[derive(Clone, Copy)]
pub(super) struct Viewpoint {
    pub me: u16,
    /// Number of generals, including the commander.
    pub nodes: u16,
    /// Number of relay rounds, m.
    pub depth: u16,
}

/// The versions of one order that a lieutenant has received, directly from the commander or relayed
/// by other lieutenants.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct ReceivedOrders {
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
        let is_known = self.signed.iter().any(|other| other.value() == signed_order.value());
        let is_new = !is_known && self.signed.len() < SIGNED_MAX;
        if is_new {
            self.signed.push(*signed_order);
        }
        is_new
    }

    /// Returns the value received on `path`. A missing message counts as "retreat".
    pub(crate) fn oral_order(&self, path: &[u16]) -> Option<Order> {
        self.oral.get(path).copied().flatten()
    }

    /// Returns whether a message has arrived on `path`.
    pub(super) fn has_path(&self, path: &[u16]) -> bool {
        self.oral.contains_key(path)
    }

    /// Returns whether a message has arrived on `path`, and says "retreat".
    pub(super) fn is_retreat(&self, path: &[u16]) -> bool {
        self.oral.get(path).is_some_and(Option::is_none)
    }

    /// Lists the different orders that the commander has signed.
    pub(super) fn signed(&self) -> impl Iterator<Item = Option<Order>> {
        self.signed.iter().map(signed_content)
    }

    /// Lists every version of the order that has arrived, signed or not.
    pub(super) fn all(&self) -> impl Iterator<Item = Order> {
        self.oral.values().copied().chain(self.signed()).flatten()
    }

    /// Counts the oral messages recorded so far by what they say.
    pub(super) fn tally(&self) -> OrderTally {
        tally(self.oral.values())
    }

    /// Returns the number of oral messages recorded.
    pub(super) fn oral_count(&self) -> usize {
        self.oral.len()
    }

    /// Returns the order that a lieutenant concludes was sent by the last general on `path`. It is
    /// computed by the recursive majority vote of OM(m). If `path` holds only the commander, the
    /// result is the order that the lieutenant obeys.
    pub(super) fn majority_order(&self, path: &Path, viewpoint: Viewpoint) -> Option<Order> {
        if path.len() > usize::from(viewpoint.depth) {
            return self.oral_order(path); // OM(0): use the value that was received.
        }
        majority(&self.values(path, viewpoint))
    }

    /// Lists the values of which `majority_order` takes the majority: the one received on `path`,
    /// and then one for each other lieutenant that was to relay it.
    pub(super) fn values(&self, path: &Path, viewpoint: Viewpoint) -> Vec<Option<Order>> {
        let Viewpoint { me, nodes, depth } = viewpoint;
        let mut values = vec![self.oral_order(path)];
        if path.len() > usize::from(depth) {
            return values;
        }
        for relayer in (1..=nodes).filter(|node| *node != me && !path.contains(node)) {
            let mut longer_path = path.clone();
            longer_path.push(relayer);
            values.push(self.majority_order(&longer_path, viewpoint));
        }
        values
    }

    /// Decides from signed messages (`choice` in the paper): returns the signed order if there is
    /// exactly one, and otherwise "retreat".
    pub(super) fn choice(&self) -> Option<Order> {
        match self.signed.as_slice() {
            [only] => signed_content(only),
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
        let by_path_length = self.oral.iter().sorted_by_key(|(path, _)| path.len());
        let oral = by_path_length.map(|(path, order)| {
            let senders = path.iter().rev().map(|node| Address::Node(*node)).join(" via ");
            format!("{senders}: {}", format_order(*order))
        });
        let signed = self.signed.iter().map(|order| {
            format!("signed by {}: {}", order.signer(), format_order(signed_content(order)))
        });
        oral.chain(signed).take(limit)
    }
}

/// Counts the attacks and the retreats among `values`.
pub(super) fn tally<'a>(values: impl ExactSizeIterator<Item = &'a Option<Order>>) -> OrderTally {
    let total = values.len();
    let attacks = values.flatten().count();
    OrderTally { attacks: attacks as u16, retreats: (total - attacks) as u16 }
}

pub(super) fn format_order(order: Option<Order>) -> String {
    order.map_or_else(|| "retreat".to_owned(), |order| order.to_string())
}

/// Returns the strict majority value, or "retreat" if there is none.
pub(crate) fn majority(values: &[Option<Order>]) -> Option<Order> {
    let candidate = values.iter().find(|value| {
        let votes = values.iter().filter(|other| other == value).count();
        votes * 2 > values.len()
    });
    candidate.copied().flatten()
}

/// The values that a lieutenant had received for its last decisions, in a ring buffer that is
/// indexed by the order's sequence number (slot).
///
/// Only the diagram reads them, and they have no effect on the lieutenant's behaviour. `PartialEq`
/// and `Hash` therefore ignore them, so that two states that differ only here count as the same.
#[derive(Clone, Debug, Default)]
pub(super) struct DecidedOrders([Option<Arc<DecidedOrder>>; DECIDED_ORDERS_KEPT as usize]);

#[derive(Debug)]
struct DecidedOrder {
    slot: u64,
    received: ReceivedOrders,
}

impl DecidedOrders {
    /// Stores an order's values, unless that would replace those of a later order. Orders can be
    /// decided out of turn.
    pub(crate) fn insert(&mut self, slot: u64, received: ReceivedOrders) {
        let entry = &mut self.0[DecidedOrders::index(slot)];
        if entry.as_ref().is_none_or(|previous| previous.slot <= slot) {
            *entry = Some(Arc::new(DecidedOrder { slot, received }));
        }
    }

    pub(crate) fn get(&self, slot: u64) -> Option<&ReceivedOrders> {
        let order = self.0[DecidedOrders::index(slot)].as_ref()?;
        (order.slot == slot).then_some(&order.received)
    }

    pub(crate) fn last_slot(&self) -> Option<u64> {
        self.0.iter().flatten().map(|order| order.slot).max()
    }

    fn index(slot: u64) -> usize {
        (slot % DECIDED_ORDERS_KEPT) as usize
    }
}

impl PartialEq for DecidedOrders {
    fn eq(&self, _: &DecidedOrders) -> bool {
        true
    }
}

impl Eq for DecidedOrders {}

impl Hash for DecidedOrders {
    fn hash<H: Hasher>(&self, _: &mut H) {}
}
