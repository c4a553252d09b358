//! A general's event handling: issuing orders, relaying them and advancing rounds.
//!
//! The parent module explains the two algorithms: OM(m) with oral (unsigned) messages, and SM(m)
//! with signed ones. An order's *slot* is its sequence number, and `None` in place of an order
//! means "retreat". The outbox's `react`, `ignore` and `decide` only record in the trace
//! what the general did and why.
//!
//! An order takes m + 1 rounds, where m is `Generals::depth`:
//!
//! 1. The commander turns a client's write into an order and sends it (`issue_order`).
//! 2. Each lieutenant records every version that it receives, and relays it unless it has already
//!    been relayed m times (`receive`).
//! 3. When its last round ends, a lieutenant picks one version and obeys it (`decide`). With oral
//!    messages, it does so as soon as all of them have arrived.
//! 4. When its own last round ends, the commander responds to the client (`end_commander_round`).

use std::ops::RangeInclusive;

use faultlab_sim::{
    Address, CallId, DecisionKind, Event, Op, Outbox, Outcome, Peers, ProtocolEvent, Reaction,
    Reason, Span, Until,
};

use super::message::{Message, Order, Path, SignedOrder};
use super::received_orders::{ReceivedOrders, majority, tally};
use super::{
    ANSWERED_MAX, DONE_MAX, Delta, Generals, HEARD_MAX, IssuedOrder, LogLine, OPEN_MAX, State,
    Timer, UNSENT_MAX, WAITING_MAX,
};

/// Number of recently decided orders that a general keeps for display in the UI's node inspector.
const LOG_ROWS_MAX: usize = 64;

/// A general's configuration, state and outbox, borrowed while it handles one event.
pub(super) struct Step<'a> {
    pub generals: &'a Generals,
    pub state: &'a mut State,
    pub out: &'a mut Outbox<Generals>,
}

impl Generals {
    /// Returns the time needed to agree on one order: all m + 1 rounds, plus one spare round for
    /// generals that started late.
    pub(super) fn order_duration(&self) -> RangeInclusive<Span> {
        let rounds = u64::from(self.depth()) + 2;
        let round = &self.spec.round.0;
        Span(round.start().0 * rounds)..=Span(round.end().0 * rounds)
    }

    /// Returns the number of messages that a lieutenant receives per order if none is omitted.
    fn messages_per_lieutenant(&self) -> usize {
        let mut total = 1;
        let mut in_round = 1;
        for hops in 0..self.depth() {
            // Each path is extended by every general that is not on it yet, except the receiver.
            // That rules out the commander, the receiver and the `hops` earlier relayers.
            in_round *= usize::from(self.nodes).saturating_sub(2 + usize::from(hops));
            total += in_round;
        }
        total
    }
}

impl State {
    /// Picks the order that a traitor sends when the true message says "retreat". Returns the order
    /// in `recent_orders` with sequence number `slot`, or else the most recent order there.
    pub(super) fn forged_attack_order(&self, slot: u64) -> Option<Order> {
        let same_slot = self.recent_orders.iter().rfind(|line| line.slot == slot);
        same_slot.and_then(|line| line.order).or_else(|| self.recent_orders.back()?.order)
    }

    pub(super) fn is_done(&self, slot: u64) -> bool {
        slot <= self.done_up_to || self.finished_slots.contains(&slot)
    }

    /// Returns whether order number `slot` is known to have been issued since this general started.
    fn is_new(&self, slot: u64) -> bool {
        self.first_new_order.is_some_and(|first| slot >= first)
    }

    /// Marks an order as finished, so that further messages about it are ignored.
    fn mark_done(&mut self, slot: u64) {
        self.finished_slots.insert(slot);
        // Keep the set small by moving consecutive slots from it into `done_up_to`.
        while let Some(next) = self.done_up_to.checked_add(1)
            && self.finished_slots.remove(&next)
        {
            self.done_up_to = next;
        }
        // If an order never arrives, its gap would make the set grow forever. Give up on it.
        if self.finished_slots.len() > DONE_MAX
            && let Some(oldest) = self.finished_slots.pop_first()
        {
            self.done_up_to = self.done_up_to.max(oldest);
        }
    }
}

impl Step<'_> {
    pub(super) fn handle(&mut self, event: Event<Generals>) {
        match event {
            Event::Request { call, op } => self.on_client_request(call, op),
            Event::Deliver { from: Address::Node(from), msg } => self.receive(from, msg),
            // Only the commander has orders in `in_progress`.
            Event::Timeout(Timer::Round(slot)) if self.state.in_progress.contains_key(&slot) => {
                self.end_commander_round(slot);
            }
            Event::Timeout(Timer::Round(slot)) => self.end_lieutenant_round(slot),
            Event::Timeout(Timer::Rejoin) => self.state.has_just_restarted = false,
            Event::Saved(write_id) => {
                // The orders that waited for this write have now been sent, which makes room.
                self.state.unsent.retain(|awaited| *awaited > write_id);
                self.issue_queued_orders();
            }
            Event::Deliver { .. } => {}
        }
    }

    fn arm_round_timer(&mut self, slot: u64) {
        self.out.arm(Timer::Round(slot), self.generals.spec.round.0.clone());
    }

    // Event handlers for the commander.

    fn on_client_request(&mut self, call: CallId, op: Op) {
        let commander = self.generals.commander();
        if self.state.me != commander {
            return self.out.answer(call, Outcome::Redirect(Some(Address::Node(commander))));
        }
        match op {
            Op::Read { key } => {
                self.out.answer(call, Outcome::Read(self.state.store.get(&key).copied()));
            }
            Op::Write { key, value } => self.handle_write(call, Order::of(call, key, value)),
        }
    }

    /// Handles a client's write by issuing it as an order, or queueing it if too many orders are in
    /// progress. A retried write is not issued again.
    fn handle_write(&mut self, call: CallId, order: Order) {
        if self.state.completed_requests.contains(&order.call) {
            return self.out.answer(call, Outcome::Written);
        }
        let is_queued = self.state.waiting.iter().any(|(_, other)| other.call == order.call);
        let is_issued =
            self.state.in_progress.values().any(|issued| issued.order.call == order.call);
        if is_queued || is_issued {
            // A retry. The response is sent when the order completes.
            return self.out.ignore(Reason::InProgress);
        }
        if !self.can_issue() {
            if self.state.waiting.len() >= WAITING_MAX {
                return self.out.ignore(Reason::Full);
            }
            self.out.react(Reaction::Keeps(Until::Ordered));
            return self.state.waiting.push_back((call, order));
        }
        self.issue_order(call, order);
    }

    fn can_issue(&self) -> bool {
        let is_disk_keeping_up = self.state.unsent.len() < UNSENT_MAX;
        self.state.in_progress.len() < OPEN_MAX && is_disk_keeping_up
    }

    fn issue_queued_orders(&mut self) {
        while self.can_issue()
            && let Some((call, order)) = self.state.waiting.pop_front()
        {
            self.issue_order(call, order);
        }
    }

    /// Sends the commander's order to every lieutenant (step 1 of both algorithms in the paper).
    fn issue_order(&mut self, call: CallId, order: Order) {
        self.state.last_issued += 1;
        let slot = self.state.last_issued;
        self.out.react(Reaction::GivesOrder);

        // Persist the order number before sending, so that it is never reused.
        let write_id = self.out.save(Delta::Begun(slot));
        self.state.unsent.push_back(write_id);

        let me = self.state.me;
        let msg = if self.generals.spec.signatures {
            Message::Signed { order: self.out.sign((slot, Some(order))), chain: Vec::new() }
        } else {
            Message::Oral { slot, order: Some(order), path: Path::from([me]) }
        };
        for lieutenant in (1..=self.generals.nodes).filter(|node| *node != me) {
            self.out.send(Address::Node(lieutenant), msg.clone());
        }

        self.report_decision(slot, Some(order));
        self.state.in_progress.insert(slot, IssuedOrder { call, order, round: 1 });
        self.arm_round_timer(slot);
    }

    /// Handles the commander's round timer for order number `slot` by starting the next round.
    /// After the last round, all loyal lieutenants have obeyed, so the commander responds to the
    /// client.
    fn end_commander_round(&mut self, slot: u64) {
        let rounds = self.generals.depth() + 1;
        let Some(issued) = self.state.in_progress.get_mut(&slot) else { return };
        if issued.round < rounds {
            issued.round += 1;
            return self.arm_round_timer(slot);
        }

        let Some(IssuedOrder { call, order, .. }) = self.state.in_progress.remove(&slot) else {
            return;
        };
        self.obey(slot, Some(order));
        self.state.completed_requests.push_back(order.call);
        if self.state.completed_requests.len() > ANSWERED_MAX {
            self.state.completed_requests.pop_front();
        }
        self.out.answer(call, Outcome::Written);
        self.issue_queued_orders();
    }

    // Event handlers for a lieutenant.

    /// Records and relays an order received from another general. Ignores it if its relay path is
    /// invalid or its round has ended.
    fn receive(&mut self, from: u16, msg: Message) {
        let slot = msg.slot();
        let path = msg.path();
        if self.state.me == self.generals.commander() || !self.is_valid_path(from, &path) {
            return self.out.ignore(Reason::Invalid);
        }
        if self.state.is_done(slot) {
            return self.out.ignore(Reason::NotWaiting);
        }
        if self.state.has_just_restarted {
            // This lieutenant has just restarted and may have missed messages about this order, so
            // mark the order as finished without obeying it.
            self.out.ignore(Reason::Recovering);
            return self.state.mark_done(slot);
        }

        // After a restart, the first order that comes directly from the commander shows which
        // orders are new. A relayed one does not, because a traitor may replay an old order.
        if from == self.generals.commander() && !self.state.is_new(slot) {
            self.state.first_new_order = Some(slot);
        }
        if !self.state.received_orders.contains_key(&slot) {
            if self.state.received_orders.len() >= HEARD_MAX {
                // Skip the whole order, because its later messages alone would decide it wrongly.
                self.out.ignore(Reason::Full);
                return self.state.mark_done(slot);
            }
            self.state.received_orders.insert(slot, ReceivedOrders::new());
            self.arm_round_timer(slot);
        }
        self.record_and_relay(slot, path, msg);
    }

    fn record_and_relay(&mut self, slot: u64, path: Path, msg: Message) {
        let Some(received) = self.state.received_orders.get_mut(&slot) else { return };
        // A message that has passed through k generals belongs to round k.
        if path.len() < usize::from(received.round) {
            return self.out.ignore(Reason::TooLate); // Its round is over, so treat it as absent.
        }

        let should_relay = path.len() <= usize::from(self.generals.depth());
        match msg {
            Message::Oral { order, .. } if !self.generals.spec.signatures => {
                let is_new = received.record_oral(path.clone(), order);
                if !is_new {
                    return self.out.ignore(Reason::Known);
                }
                // Show a running count of attacks and retreats only with one relay round. With
                // more, the decision is a majority of majorities, which such a count does not
                // predict.
                let tally = (self.generals.depth() == 1).then(|| received.tally());
                self.out.react(Reaction::NotesOrder { relays: should_relay, tally });
                if should_relay {
                    self.relay_oral(slot, order, path);
                }
                self.decide_if_complete(slot);
            }
            Message::Signed { order, chain } if self.generals.spec.signatures => {
                // Every lieutenant must have signed the same order as the commander.
                if chain.iter().any(|signed| signed.value() != order.value()) {
                    return self.out.ignore(Reason::Invalid);
                }
                let is_new = received.record_signed(&order);
                if !is_new {
                    return self.out.ignore(Reason::Known);
                }
                self.out.react(Reaction::NotesOrder { relays: should_relay, tally: None });
                if should_relay {
                    self.countersign(&order, &chain, &path);
                }
            }
            Message::Oral { .. } | Message::Signed { .. } => self.out.ignore(Reason::Invalid),
        }
    }

    /// Returns whether `path`, the list of generals that an order passed through, is valid. It must
    /// start at the commander, end at the sender `from`, repeat no general and not include this
    /// one. Its length must be at most m + 1, where m is the number of relay rounds.
    fn is_valid_path(&self, from: u16, path: &Path) -> bool {
        let is_other_general =
            |node: &u16| (1..=self.generals.nodes).contains(node) && *node != self.state.me;
        let has_repeat = path.iter().enumerate().any(|(index, node)| path[..index].contains(node));
        path.first() == Some(&self.generals.commander())
            && path.last() == Some(&from)
            && path.len() <= usize::from(self.generals.depth()) + 1
            && path.iter().all(is_other_general)
            && !has_repeat
    }

    /// Relays a received oral order to all generals that it has not passed through (step 2 of the
    /// paper's OM(m)).
    fn relay_oral(&mut self, slot: u64, order: Option<Order>, mut path: Path) {
        let me = self.state.me;
        path.push(me);
        for node in (1..=self.generals.nodes).filter(|node| !path.contains(node)) {
            let msg = Message::Oral { slot, order, path: path.clone() };
            self.out.send(Address::Node(node), msg);
        }
    }

    /// Signs a newly received order and relays it to the generals that have not signed it (step 2B
    /// of the paper's SM(m)).
    fn countersign(&mut self, order: &SignedOrder, chain: &[SignedOrder], path: &Path) {
        let mut chain = chain.to_vec();
        chain.push(self.out.sign(*order.value()));
        let me = self.state.me;
        for node in (1..=self.generals.nodes).filter(|node| *node != me && !path.contains(node)) {
            let msg = Message::Signed { order: *order, chain: chain.clone() };
            self.out.send(Address::Node(node), msg);
        }
    }

    /// Decides order number `slot` early, without waiting for the round timer, if every expected
    /// message about the order has arrived.
    fn decide_if_complete(&mut self, slot: u64) {
        let Some(received) = self.state.received_orders.get(&slot) else { return };
        if received.oral_count() >= self.generals.messages_per_lieutenant() {
            self.decide(slot);
        }
    }

    fn end_lieutenant_round(&mut self, slot: u64) {
        let rounds = self.generals.depth() + 1;
        let Some(received) = self.state.received_orders.get_mut(&slot) else { return };
        received.round += 1;
        if received.round <= rounds {
            return self.arm_round_timer(slot);
        }
        self.decide(slot);
    }

    /// Decides which order to obey for sequence number `slot` (step 3 of OM(m) and SM(m) in the
    /// paper).
    fn decide(&mut self, slot: u64) {
        let Some(received) = self.state.received_orders.remove(&slot) else { return };
        self.out.disarm(Timer::Round(slot));
        if !self.state.is_new(slot) {
            // A traitor may have replayed an order that ended before this lieutenant restarted.
            self.out.ignore(Reason::Recovering);
            return self.state.mark_done(slot);
        }

        let order = if self.generals.spec.signatures {
            self.decide_signed(&received)
        } else {
            self.decide_oral(&received)
        };
        self.state.decided_orders.insert(slot, received);
        self.state.mark_done(slot);
        self.report_decision(slot, order);
        self.obey(slot, order);
    }

    /// Returns the signed order if there is exactly one, and otherwise "retreat".
    fn decide_signed(&mut self, received: &ReceivedOrders) -> Option<Order> {
        if received.proves_treason() {
            let commander = Address::Node(self.generals.commander());
            self.out.note(ProtocolEvent::Contained { by: "signed orders", from: commander });
            self.out.decide(DecisionKind::SeesTwoOrders(commander));
        }
        received.choice()
    }

    /// Returns the majority of the oral orders, and reports each general that it outvotes.
    fn decide_oral(&mut self, received: &ReceivedOrders) -> Option<Order> {
        let commander = self.generals.commander();
        let viewpoint = self.generals.viewpoint(self.state.me);
        let direct_path = self.generals.shortest_path(commander);
        let values = received.values(&direct_path, viewpoint);
        let order = majority(&values);
        match order {
            Some(_) => self.out.decide(DecisionKind::Attacks(tally(values.iter()))),
            None => self.explain_retreat(received, &values),
        }

        if received.oral_order(&direct_path) != order {
            self.report_outvoted(commander);
        }
        if self.generals.depth() > 0 {
            for lieutenant in self.other_lieutenants() {
                let path = self.generals.shortest_path(lieutenant);
                if received.majority_order(&path, viewpoint) != order {
                    self.report_outvoted(lieutenant);
                }
            }
        }
        order
    }

    /// Records in the trace which generals sent nothing about an order, and which said retreat.
    /// `values` has the commander's value, and then each other lieutenant's value.
    fn explain_retreat(&mut self, received: &ReceivedOrders, values: &[Option<Order>]) {
        let senders = std::iter::once(self.generals.commander()).chain(self.other_lieutenants());
        let retreating =
            senders.zip(values).filter(|(_, value)| value.is_none()).map(|(sender, _)| sender);

        let path_of = |sender: &u16| self.generals.shortest_path(*sender);
        let silent =
            Peers::of(retreating.clone().filter(|sender| !received.has_path(&path_of(sender))));
        let opposed = Peers::of(retreating.filter(|sender| received.is_retreat(&path_of(sender))));
        self.out.decide(DecisionKind::Retreats { silent, opposed, tally: tally(values.iter()) });
    }

    fn other_lieutenants(&self) -> impl Iterator<Item = u16> + Clone + use<> {
        let commander = self.generals.commander();
        let me = self.state.me;
        (1..=self.generals.nodes).filter(move |node| *node != commander && *node != me)
    }

    fn report_outvoted(&mut self, general: u16) {
        self.out.note(ProtocolEvent::Contained {
            by: "majority of reports",
            from: Address::Node(general),
        });
    }

    fn report_decision(&mut self, slot: u64, order: Option<Order>) {
        self.out.note(ProtocolEvent::Decided { slot, entry: Order::to_log_entry(order) });
    }

    fn obey(&mut self, slot: u64, order: Option<Order>) {
        if let Some(order) = order {
            self.state.store.insert(order.key, order.value);
        }
        self.state.obeyed_count += 1;
        self.state.recent_orders.push_back(LogLine { slot, order });
        if self.state.recent_orders.len() > LOG_ROWS_MAX {
            self.state.recent_orders.pop_front();
        }
    }
}
