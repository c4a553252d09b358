//! Condition IC2 of the Byzantine generals problem: if the commander is loyal, every loyal
//! lieutenant obeys the commander's order.
//!
//! The oracle ignores a traitor's reports, so it checks nothing if the commander is a traitor. If
//! the commander becomes one during the run, its earlier orders are discarded too. A lieutenant is
//! not judged on an order that began before it restarted.
//!
//! A lieutenant's decision can appear in the trace before the order that it conflicts with. This
//! happens when a commander loses its state and reuses order numbers.

use std::collections::BTreeSet;

use faultlab_sim::{Address, Record};
use imbl::OrdMap;

use super::generals_ic1::{OrderDecision, describe_order};
use super::generals_loyalty::Loyalty;
use crate::oracles::display_names::{Headline, Property};
use crate::oracles::finding::describe_distinctly;
use crate::oracles::misbehaviour::new_traitors;
use crate::oracles::{Bounds, GroundTruth, Kind, Oracle, Severity, Signal, Subject, Subscriptions};

/// Describes this oracle: the property that it checks, the severity of a violation, and the trace
/// events that it reads.
pub static KIND: Kind = Kind {
    property: "IC2",
    grade: Severity::Breach,
    says: "If the commander is loyal, every loyal lieutenant obeys the commander's order \
           (Lamport, Shostak and Pease 1982).",
    hears: Subscriptions::DECISIONS.and(Subscriptions::REST),
    make: |bounds, _| Box::new(ObeysCommander::new(bounds)),
};

/// Display names. The headline is the UI's status text; its number is a priority, lowest first.
pub(crate) static PROPERTY: Property = Property {
    kind: &KIND,
    guarantee: "validity (IC2)",
    violation: "invalid decision",
    is_safety: true,
    class: None,
    headline: Headline::safety(200, "INVALID", "A loyal commander's order was not obeyed."),
};

/// The IC2 oracle. It tracks the commander's orders and the first decision by a lieutenant on each,
/// by order number.
#[derive(Clone, Debug)]
struct ObeysCommander {
    commander_orders: OrdMap<u64, OrderDecision>,
    lieutenant_decisions: OrdMap<u64, OrderDecision>,
    reported_orders: BTreeSet<u64>,
    loyalty: Loyalty,
}

impl Oracle for ObeysCommander {
    fn kind(&self) -> &'static Kind {
        &KIND
    }

    fn observe(&mut self, record: &Record, truth: &GroundTruth, out: &mut Vec<Signal>) {
        self.loyalty.observe(record, truth);
        self.discard_orders_of(new_traitors(record));
        if record.who.is_some_and(|general| self.loyalty.is_traitor(general)) {
            return;
        }

        // Compare an order with a lieutenant's decision when the second of the two appears.
        if let Some(issued) = OrderDecision::by_commander(record, truth) {
            self.commander_orders.insert(issued.number, issued);
            if let Some(&obeyed) = self.lieutenant_decisions.get(&issued.number) {
                self.compare(record, issued, obeyed, out);
            }
        }
        if let Some(obeyed) = OrderDecision::by_lieutenant(record, truth)
            && self.loyalty.is_loyal(obeyed.general, obeyed.number)
        {
            self.lieutenant_decisions.entry(obeyed.number).or_insert(obeyed);
            if let Some(&issued) = self.commander_orders.get(&obeyed.number) {
                self.compare(record, issued, obeyed, out);
            }
        }
    }

    fn fork(&self) -> Box<dyn Oracle> {
        Box::new(self.clone())
    }
}

impl ObeysCommander {
    fn new(bounds: &Bounds) -> ObeysCommander {
        ObeysCommander {
            commander_orders: OrdMap::new(),
            lieutenant_decisions: OrdMap::new(),
            reported_orders: BTreeSet::new(),
            loyalty: Loyalty::new(bounds),
        }
    }

    fn discard_orders_of(&mut self, traitors: &[Address]) {
        if traitors.is_empty() {
            return;
        }
        let orders = std::mem::take(&mut self.commander_orders);
        self.commander_orders =
            orders.into_iter().filter(|(_, issued)| !traitors.contains(&issued.general)).collect();
    }

    /// Raises a finding if the order that a lieutenant obeyed is not the one that was issued.
    fn compare(
        &mut self,
        record: &Record,
        issued: OrderDecision,
        obeyed: OrderDecision,
        out: &mut Vec<Signal>,
    ) {
        let number = issued.number;
        if issued.order.holds_same(&obeyed.order) || self.reported_orders.contains(&number) {
            return;
        }
        self.reported_orders.insert(number);

        let [sent, decided] = describe_distinctly(issued.order, obeyed.order, describe_order);
        let text = format!(
            "commander {} sent {sent} as order {number}, but {} decided {decided}",
            issued.general, obeyed.general
        );
        out.push(KIND.raised(record, Subject::Slot(number), &[issued.event, obeyed.event], text));
    }
}

#[cfg(test)]
mod tests {
    use crate::oracles::test_support::signals;

    #[test]
    fn disobedience_is_reported_once_per_order() {
        let script = "0 n1 commands; 0 n2 obeys; 0 n3 obeys; 1 n1 decides 1 0 c1#1; \
                     2 n2 decides 1 0 noop; 3 n3 decides 1 0 noop; 4 n1 decides 2 0 c1#2; \
                     5 n2 decides 2 0 c1#2";
        assert_eq!(
            signals("IC2", 3, script),
            ["0.002s + slot 1: commander n1 sent c1#1 as order 1, but n2 decided the default \
                 (retreat)"]
        );
    }

    #[test]
    fn reusing_an_order_number_violates_ic2() {
        let script = "0 n1 commands; 0 n2 obeys; 1 n1 decides 1 0 c1#1; 2 n2 decides 1 0 c1#1; \
                     3 n1 decides 1 0 c1#2; 4 n1 decides 2 0 c1#3; 5 n2 decides 2 0 c1#3";
        assert_eq!(
            signals("IC2", 2, script),
            ["0.003s + slot 1: commander n1 sent c1#2 as order 1, but n2 decided c1#1"]
        );
    }

    #[test]
    fn orders_of_a_traitor_are_ignored() {
        let script = "0 n1 commands; 0 n2 obeys; 0 n3 obeys; 1 n1 decides 1 0 c1#1; 2 F1 turns n1; \
                     3 n2 decides 1 0 noop; 4 n3 decides 1 0 noop";
        assert_eq!(signals("IC2", 3, script), Vec::<String>::new());
    }

    #[test]
    fn nothing_is_checked_without_an_order() {
        let script = "0 n2 obeys; 0 n3 obeys; 1 n2 decides 1 0 c1#1; 2 n3 decides 1 0 noop";
        assert_eq!(signals("IC2", 3, script), Vec::<String>::new());
    }
}
