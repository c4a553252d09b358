//! Order delivery: an order that the commander acknowledges reaches a loyal lieutenant.
//!
//! The Byzantine generals algorithms assume a synchronous network, so the commander acknowledges an
//! order when its rounds end, without a response from any lieutenant. If its messages are lost,
//! agreement (IC1) and validity (IC2) still hold, because no lieutenant decides anything.
//!
//! A lieutenant that decides on an order has received it; IC2 checks what it decided. Like IC2,
//! this property makes no claim about a Byzantine commander, whose reports oracles do not receive.

use std::collections::BTreeSet;

use faultlab_sim::{
    Address, ClientReport, EventId, EventKind, Instant, Outcome, Record, Role, Span,
};
use imbl::{OrdMap, OrdSet};

use crate::oracles::display_names::{FailureClass, Headline, Property};
use crate::oracles::errors::generals_ic1::OrderDecision;
use crate::oracles::finding::request_for_key;
use crate::oracles::finding_facts::Request;
use crate::oracles::misbehaviour::newly_byzantine;
use crate::oracles::{
    Bounds, Finding, GroundTruth, Kind, Oracle, Severity, Signal, Subject, Subscriptions,
};

pub static KIND: Kind = Kind {
    property: "order delivery",
    grade: Severity::Failure,
    says: "Every order that a loyal commander acknowledges reaches a loyal lieutenant.",
    hears: Subscriptions::DECISIONS.and(Subscriptions::CALLS).and(Subscriptions::REST),
    make: |bounds, _| Box::new(OrderDelivery::new(bounds)),
};

/// Display names. The headline is the UI's status text; its number is a priority, lowest first.
pub(crate) static PROPERTY: Property = Property {
    kind: &KIND,
    guarantee: "order delivery",
    violation: "lost order",
    is_safety: true,
    class: Some(FailureClass::Value),
    headline: Headline::safety(31, "LOST ORDER", "Its client was told that it succeeded."),
};

/// An order that no loyal lieutenant has received.
#[derive(Clone, Copy, Debug)]
struct Order {
    /// The client request that the order carries.
    request: Request,
    issued_at: Instant,
    issue_event: EventId,
}

impl Order {
    fn subject(self) -> Subject {
        let (client, serial) = self.request;
        Subject::Call(client, serial)
    }
}

/// An undelivered order whose client has been told that it succeeded.
#[derive(Clone, Copy, Debug)]
struct AckedOrder {
    order: Order,
    acked_at: Instant,
    ack_event: EventId,
    /// The time from which the order counts as lost.
    deadline: Instant,
}

impl AckedOrder {
    /// Returns the finding that this order, whose sequence number is `number`, is lost.
    fn finding(self, number: u64, now: Instant, event: EventId) -> Finding {
        let subject = self.order.subject();
        let text = format!(
            "order {number} ({subject}) was acknowledged at {}, but has reached no loyal \
             lieutenant",
            self.acked_at
        );
        KIND.finding(now, event, subject, &[self.order.issue_event, self.ack_event], text)
    }
}

/// Tracks the undelivered orders by their sequence numbers. An order moves from `issued` to
/// `acknowledged`, and to `reported` when its deadline passes. It is removed when it is delivered.
#[derive(Clone, Debug)]
struct OrderDelivery {
    lag_bound: Span,
    issued: OrdMap<u64, Order>,
    acknowledged: OrdMap<u64, AckedOrder>,
    reported: OrdMap<u64, Order>,
    /// The pending requests that have reached a lieutenant. A retry gets a new order number.
    delivered: OrdSet<Request>,
    /// The node that has issued orders. The ground truth does not know its role while it is down.
    commander: Option<Address>,
    byzantine: BTreeSet<Address>,
    has_loyal_lieutenant: bool,
}

impl Oracle for OrderDelivery {
    fn kind(&self) -> &'static Kind {
        &KIND
    }

    fn observe(&mut self, record: &Record, truth: &GroundTruth, out: &mut Vec<Signal>) {
        let traitors = newly_byzantine(record);
        if !traitors.is_empty() {
            self.add_traitors(truth, traitors);
        }

        if let Some(decision) = OrderDecision::by_commander(record, truth) {
            self.issue(record, decision);
        }
        if let Some(decision) = OrderDecision::by_lieutenant(record, truth) {
            self.deliver(record, decision.number, out);
        }
        if let EventKind::Client(ClientReport::Returned { call, outcome, .. }) = record.what
            && outcome == Outcome::Written
        {
            self.acknowledge(record, (call.client, call.serial));
        }

        while let Some((number, lost)) = self.oldest_overdue(record.at) {
            self.acknowledged.remove(&number);
            self.reported.insert(number, lost.order);
            out.push(Signal::Raised(lost.finding(number, record.at, record.id)));
        }
    }

    fn fork(&self) -> Box<dyn Oracle> {
        Box::new(self.clone())
    }

    fn overdue_finding(&self, _truth: &GroundTruth, now: Instant) -> Option<Finding> {
        self.oldest_overdue(now).map(|(number, lost)| lost.finding(number, now, lost.ack_event))
    }
}

impl OrderDelivery {
    fn new(bounds: &Bounds) -> OrderDelivery {
        OrderDelivery {
            lag_bound: bounds.lag,
            issued: OrdMap::new(),
            acknowledged: OrdMap::new(),
            reported: OrdMap::new(),
            delivered: OrdSet::new(),
            commander: None,
            byzantine: BTreeSet::new(),
            has_loyal_lieutenant: true,
        }
    }

    fn add_traitors(&mut self, truth: &GroundTruth, traitors: &[Address]) {
        self.byzantine.extend(traitors);
        if self.commander.is_some_and(|commander| traitors.contains(&commander)) {
            // A Byzantine commander may withhold the orders that it has not yet sent, so stop
            // tracking the unacknowledged ones.
            self.issued.clear();
        }
        self.has_loyal_lieutenant = truth.members().any(|(node, member)| {
            let is_commander = Some(node) == self.commander || member.role == Role::Coordinator;
            !is_commander && !self.byzantine.contains(&node)
        });
    }

    /// Records an order that the commander has issued, if it carries a client request.
    fn issue(&mut self, record: &Record, decision: OrderDecision) {
        let Some(request) = request_for_key(decision.order.value) else { return };
        self.commander = Some(decision.general);
        let order = Order { request, issued_at: record.at, issue_event: record.id };
        self.issued.insert(decision.number, order);
        // A commander that lost its disk reuses numbers. Forget a lost order with this number, so
        // that delivering the new order does not clear the old one's finding.
        self.reported.remove(&decision.number);
    }

    /// Records that an order has reached a lieutenant, and clears its finding if it has one.
    fn deliver(&mut self, record: &Record, number: u64, out: &mut Vec<Signal>) {
        let Some(order) = self.issued.remove(&number) else {
            // The order is past `issued`: the commander may have acknowledged it already.
            return self.clear_acked(record, number, out);
        };

        // A retry is issued under a new number. For example, order 3 can arrive after its request
        // was retried and acknowledged as order 4. Order 4 then counts as delivered.
        if let Some(retry_number) = self.find_acked(order.request) {
            return self.clear_acked(record, retry_number, out);
        }

        // The request has not been acknowledged yet. Remember the delivery for `acknowledge`.
        self.delivered.insert(order.request);
        self.clear_acked(record, number, out);
    }

    /// Stops tracking the acknowledged order with this number, if any, and clears its finding.
    fn clear_acked(&mut self, record: &Record, number: u64, out: &mut Vec<Signal>) {
        self.acknowledged.remove(&number);
        if let Some(order) = self.reported.remove(&number) {
            out.push(KIND.cleared(record, order.subject()));
        }
    }

    /// Returns the number of the undelivered order under which `request` was acknowledged.
    fn find_acked(&self, request: Request) -> Option<u64> {
        let unreported = self.acknowledged.iter().map(|(number, acked)| (number, &acked.order));
        let (number, _) =
            unreported.chain(&self.reported).find(|(_, order)| order.request == request)?;
        Some(*number)
    }

    /// Sets a deadline for the latest order that carries `request`, unless it has been delivered.
    fn acknowledge(&mut self, record: &Record, request: Request) {
        let is_delivered = self.delivered.remove(&request).is_some();
        let latest = self.issued.iter().rev().find(|(_, order)| order.request == request);
        let Some((&number, &order)) = latest else { return };
        self.issued.remove(&number);
        if is_delivered {
            return;
        }

        // Lieutenants start their rounds after the commander, so with long rounds they may need
        // more than the lag bound. Allow them as long as the commander took, if that is longer.
        let deadline = record.at + self.lag_bound.max(record.at.since(order.issued_at));
        let acked = AckedOrder { order, acked_at: record.at, ack_event: record.id, deadline };
        self.acknowledged.insert(number, acked);
    }

    /// Returns the acknowledged order with the lowest number, if it counts as lost at `now`.
    fn oldest_overdue(&self, now: Instant) -> Option<(u64, AckedOrder)> {
        if !self.has_loyal_lieutenant {
            return None;
        }
        self.acknowledged.get_min().copied().filter(|(_, acked)| now >= acked.deadline)
    }
}

#[cfg(test)]
mod tests {
    use crate::oracles::State;
    use crate::oracles::test_support::{signals, verdict};

    const NAME: &str = "order delivery";
    const ACKNOWLEDGED: &str = "0 n1 commands; 0 n2 obeys; 0 n3 obeys; 0 c1 calls 1 write 2 9; \
                                5 n1 decides 1 0 c1#1; 70 c1 returns 1 ok";

    #[test]
    fn an_order_is_lost_until_a_lieutenant_decides_on_it() {
        let script = format!(
            "{ACKNOWLEDGED}; 1070 c1 calls 2 read 2; 1500 n2 decides 2 0 c1#3; \
             3000 n3 decides 1 0 c1#1"
        );
        assert_eq!(
            signals(NAME, 3, &script),
            [
                "1.070s + c1#1: order 1 (c1#1) was acknowledged at 0.070s, but has reached no \
                 loyal lieutenant",
                "3.000s - c1#1",
            ]
        );
        assert_eq!(verdict(NAME, 3, ACKNOWLEDGED, 1_069), State::Held);
        assert_eq!(verdict(NAME, 3, ACKNOWLEDGED, 1_070), State::Violated);
    }

    #[test]
    fn a_commander_that_turns_byzantine_owes_no_unacknowledged_order() {
        for turns in ["6 F1 turns n1", "6 n1 down; 7 F1 turns n1; 8 n1 up"] {
            let script = ACKNOWLEDGED.replace("70 c1", &format!("{turns}; 70 c1"));
            assert_eq!(verdict(NAME, 3, &script, 2_000), State::Held, "{turns}");
        }
    }

    #[test]
    fn a_retried_request_is_delivered_under_either_number() {
        let retried = ACKNOWLEDGED.replace("70 c1", "20 n1 decides 2 0 c1#1; ARRIVES 70 c1");
        let early = retried.replace("ARRIVES", "30 n2 decides 1 0 c1#1;");
        assert_eq!(verdict(NAME, 3, &early, 9_000), State::Held);
        let lost = retried.replace("ARRIVES", "");
        assert_eq!(verdict(NAME, 3, &lost, 9_000), State::Violated);
        let late = format!("{lost}; 80 n2 decides 1 0 c1#1");
        assert_eq!(verdict(NAME, 3, &late, 9_000), State::Held);
    }

    #[test]
    fn only_loyal_lieutenants_count() {
        let traitor = format!("{ACKNOWLEDGED}; 75 F1 turns n2; 80 n2 decides 1 0 c1#1");
        assert_eq!(verdict(NAME, 3, &traitor, 9_000), State::Violated);
        let loyal = format!("{traitor}; 90 n3 decides 1 0 c1#1");
        assert_eq!(verdict(NAME, 3, &loyal, 9_000), State::Held);
        let all_traitors = format!("{traitor}; 90 F2 turns n3");
        assert_eq!(verdict(NAME, 3, &all_traitors, 9_000), State::Held);
    }
}
