//! Tracks which lieutenants are loyal. The conditions IC1 and IC2 of the Byzantine generals problem
//! apply only to those.
//!
//! The paper counts every general that deviates from the algorithm as a traitor, even if it only
//! crashed (Lamport, Shostak and Pease 1982, §6). A restarted lieutenant follows the algorithm
//! again, so it counts as loyal for the orders that began after its restart.
//!
//! The paper also assumes that all generals run one algorithm, so neither condition applies to the
//! orders that are in progress when signatures are switched on or off.

use std::collections::{BTreeMap, BTreeSet};

use faultlab_sim::{Address, EventKind, Instant, Record, Span};
use imbl::OrdMap;

use super::generals_ic1::OrderDecision;
use crate::oracles::misbehaviour::new_traitors;
use crate::oracles::{Bounds, GroundTruth};

/// The traitors, and the times at which orders began and were interrupted.
#[derive(Clone, Debug)]
pub(super) struct Loyalty {
    /// The nodes that have ever been traitors.
    traitors: BTreeSet<Address>,
    last_restarts: BTreeMap<Address, Instant>,
    /// When signatures were last switched on or off.
    last_switch: Option<Instant>,
    /// For each order number, the earliest time at which it may have been issued.
    issue_times: OrdMap<u64, Instant>,
    /// The longest time that an order is assumed to take.
    order_duration: Span,
}

impl Loyalty {
    pub(crate) fn new(bounds: &Bounds) -> Loyalty {
        Loyalty {
            traitors: BTreeSet::new(),
            last_restarts: BTreeMap::new(),
            last_switch: None,
            issue_times: OrdMap::new(),
            order_duration: bounds.progress_within,
        }
    }

    /// Records new traitors, restarts, switches of signatures and the start of each order.
    pub(crate) fn observe(&mut self, record: &Record, truth: &GroundTruth) {
        self.traitors.extend(new_traitors(record));
        if let Some(node) = truth.just_restarted() {
            self.last_restarts.insert(node, record.at);
        }
        if matches!(record.what, EventKind::Switched { switch: "signatures", .. }) {
            self.last_switch = Some(record.at);
        }

        if let Some(order) = OrderDecision::by_commander(record, truth) {
            self.issue_times.insert(order.number, record.at);
        } else if let Some(decision) = OrderDecision::by_lieutenant(record, truth)
            && !self.issue_times.contains_key(&decision.number)
        {
            // A lieutenant decided on an order that was never reported, as happens if the commander
            // is Byzantine. Assume that the order took the longest possible time.
            let earliest = Instant(record.at.0.saturating_sub(self.order_duration.0));
            self.issue_times.insert(decision.number, earliest);
        }
    }

    pub(crate) fn is_traitor(&self, general: Address) -> bool {
        self.traitors.contains(&general)
    }

    /// Returns whether `lieutenant` is not a traitor, and has neither restarted nor changed its
    /// algorithm since the order with this number began.
    pub(crate) fn is_loyal(&self, lieutenant: Address, order_number: u64) -> bool {
        if self.is_traitor(lieutenant) {
            return false;
        }
        let issued_at = self.issue_times.get(&order_number);
        let is_after_issue = |at: &Instant| issued_at.is_none_or(|issued_at| at > issued_at);
        let has_restarted = self.last_restarts.get(&lieutenant).is_some_and(is_after_issue);
        let has_changed_algorithm = self.last_switch.as_ref().is_some_and(is_after_issue);
        !has_restarted && !has_changed_algorithm
    }
}
