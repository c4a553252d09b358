//! Condition IC1 of the Byzantine generals problem: all loyal lieutenants obey the same order.
//!
//! A commander sends a numbered order to its lieutenants, and each lieutenant decides which order
//! it was given. In the trace, an order's number is the slot of a decision.
//!
//! Decisions of the commander and of traitors are ignored, and so is a lieutenant's decision on an
//! order that began before it restarted.

use std::collections::BTreeSet;

use faultlab_sim::{Address, EventId, EventKind, ProtocolEvent, Record, Role, Slot};
use imbl::OrdMap;

use super::generals_loyalty::Loyalty;
use crate::oracles::display_names::{Headline, Property};
use crate::oracles::finding::{describe_distinctly, describe_entry};
use crate::oracles::{Bounds, GroundTruth, Kind, Oracle, Severity, Signal, Subject, Subscriptions};

/// Describes this oracle: the property that it checks, the severity of a violation, and the trace
/// events that it reads.
pub static KIND: Kind = Kind {
    property: "IC1",
    grade: Severity::Breach,
    says: "All loyal lieutenants obey the same order (Lamport, Shostak and Pease 1982).",
    hears: Subscriptions::DECISIONS.and(Subscriptions::REST),
    make: |bounds, _| Box::new(LieutenantAgreement::new(bounds)),
};

/// Display names. The headline is the UI's status text; its number is a priority, lowest first.
pub(crate) static PROPERTY: Property = Property {
    kind: &KIND,
    guarantee: "agreement (IC1)",
    violation: "conflicting decisions",
    is_safety: true,
    class: None,
    headline: Headline::safety(80, "DIVERGED", "Loyal lieutenants obeyed different orders."),
};

/// The IC1 oracle. For each of the commander's orders, it remembers the first loyal lieutenant to
/// decide and what it decided.
#[derive(Clone, Debug)]
struct LieutenantAgreement {
    first_decisions: OrdMap<u64, OrderDecision>,
    reported_orders: BTreeSet<u64>,
    loyalty: Loyalty,
}

impl LieutenantAgreement {
    fn new(bounds: &Bounds) -> LieutenantAgreement {
        LieutenantAgreement {
            first_decisions: OrdMap::new(),
            reported_orders: BTreeSet::new(),
            loyalty: Loyalty::new(bounds),
        }
    }
}

impl Oracle for LieutenantAgreement {
    fn kind(&self) -> &'static Kind {
        &KIND
    }

    fn observe(&mut self, record: &Record, truth: &GroundTruth, out: &mut Vec<Signal>) {
        self.loyalty.observe(record, truth);
        let Some(decision) = OrderDecision::by_lieutenant(record, truth) else { return };
        let number = decision.number;
        if !self.loyalty.is_loyal(decision.general, number) {
            return;
        }

        let first = *self.first_decisions.entry(number).or_insert(decision);
        if first.order.holds_same(&decision.order) || self.reported_orders.contains(&number) {
            return;
        }
        self.reported_orders.insert(number);

        let [first_order, order] = describe_distinctly(first.order, decision.order, describe_order);
        let text = format!(
            "lieutenant {} decided {first_order} for order {number}, but {} decided {order}",
            first.general, decision.general
        );
        out.push(KIND.raised(record, Subject::Slot(number), &[first.event, record.id], text));
    }

    fn fork(&self) -> Box<dyn Oracle> {
        Box::new(self.clone())
    }
}

/// The order that the commander has issued, or that a lieutenant has decided to obey.
#[derive(Clone, Copy, Debug)]
pub(crate) struct OrderDecision {
    pub general: Address,
    /// The order's sequence number.
    pub number: u64,
    pub order: Slot,
    pub event: EventId,
}

impl OrderDecision {
    /// Returns the commander's order, if `record` reports one.
    pub(crate) fn by_commander(record: &Record, truth: &GroundTruth) -> Option<OrderDecision> {
        OrderDecision::by_role(record, truth, Role::Coordinator)
    }

    /// Returns a lieutenant's decision, if `record` reports one.
    pub(crate) fn by_lieutenant(record: &Record, truth: &GroundTruth) -> Option<OrderDecision> {
        OrderDecision::by_role(record, truth, Role::Participant)
    }

    fn by_role(record: &Record, truth: &GroundTruth, role: Role) -> Option<OrderDecision> {
        let EventKind::Noted(ProtocolEvent::Decided { slot, entry }) = record.what else {
            return None;
        };
        let general = record.who?;
        if truth.member(general)?.role != role {
            return None;
        }
        Some(OrderDecision { general, number: slot, order: entry, event: record.id })
    }
}

/// Describes a general's order in words: the client request that it carries, or the default order
/// to retreat.
pub(super) fn describe_order(order: Slot) -> String {
    match order.request_key() {
        Some(_) => describe_entry(order),
        None => "the default (retreat)".to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use crate::oracles::test_support::signals;

    const ARMY: &str = "0 n1 commands; 0 n2 obeys; 0 n3 obeys; ";

    #[test]
    fn lieutenants_that_decide_differently_violate_ic1() {
        let script = format!(
            "{ARMY} 1 n1 decides 1 0 c1#1; 2 n2 decides 1 0 c1#1; 3 n3 decides 1 0 noop; \
             4 n3 decides 2 0 c1#2"
        );
        assert_eq!(
            signals("IC1", 3, &script),
            ["0.003s + slot 1: lieutenant n2 decided c1#1 for order 1, but n3 decided the \
                 default (retreat)"]
        );
    }

    #[test]
    fn decisions_of_traitors_are_ignored() {
        let script = format!("{ARMY} 0 F1 turns n3; 2 n2 decides 1 0 c1#1; 3 n3 decides 1 0 noop");
        assert_eq!(signals("IC1", 3, &script), Vec::<String>::new());
    }

    #[test]
    fn restarted_lieutenant_is_judged_only_on_later_orders() {
        let violations = |issued: &str, at: u64| {
            let script = format!(
                "0 n3 boots; {ARMY} {issued} 5 n3 down; 6 n3 boots; 6 n3 obeys; \
                 {at} n2 decides 1 0 c1#1; {at} n3 decides 1 0 noop"
            );
            signals("IC1", 3, &script).len()
        };
        assert_eq!(violations("1 n1 decides 1 0 c1#1;", 9_000), 0);
        // A Byzantine commander does not report when it issued the order.
        assert_eq!(violations("0 F1 turns n1;", 50), 0);
        assert_eq!(violations("0 F1 turns n1;", 9_000), 1);
    }

    #[test]
    fn agreeing_against_the_commander_does_not_violate_ic1() {
        let script =
            format!("{ARMY} 1 n1 decides 1 0 c1#1; 2 n2 decides 1 0 noop; 3 n3 decides 1 0 noop");
        assert_eq!(signals("IC1", 3, &script), Vec::<String>::new());
    }
}
