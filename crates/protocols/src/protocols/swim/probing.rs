//! A SWIM member's event handlers for protocol periods, probes and acks.
//!
//! Once per period, a member pings a peer. If the ack is late, it asks a few *helpers* to ping that
//! peer for it. If the period ends without an ack, the probe has failed. In a ping or an ack, `by`
//! is the member that started the probe, and `number` identifies the probe.
//!
//! A member's *incarnation* is a number that it raises to refute gossip that it has failed.
//! `out.react` and `out.ignore` only tell the UI what the node did with the event. `out.note` adds
//! a record to the trace.

use std::sync::Arc;

use faultlab_sim::rng::mix;
use faultlab_sim::{
    Address, CallId, Event, Op, Outbox, Outcome, ProtocolEvent, Reaction, Reason, Role, Span,
};
use smallvec::SmallVec;

use super::message::{Body, Health, Message};
use super::rejoining::period_at_boot;
use super::state::{Delta, Probe, Stable, State};
use super::{LAST_PERIODS, RECONNECT_PERIODS, Swim, Timer};

/// Maximum number of random draws for an eligible peer, before falling back to a linear scan.
const DRAWS_MAX: u32 = 16;

/// The number in a ping that is not part of a probe. Probes are numbered from 1, so the ack to such
/// a ping cannot be mistaken for the ack to a probe.
const NO_PROBE: u64 = 0;

/// Context for handling one event.
pub(super) struct Step<'a> {
    pub swim: &'a Swim,
    pub state: &'a mut State,
    pub out: &'a mut Outbox<Swim>,
    /// Suspected members found to be alive while handling this event. They are reported in the
    /// trace only at the end. A message's random latency depends on its position among the
    /// handler's outputs, so an earlier report would change that latency.
    pub refuted_suspects: SmallVec<Address, 1>,
}

impl<'a> Step<'a> {
    pub(crate) fn new(swim: &'a Swim, state: &'a mut State, out: &'a mut Outbox<Swim>) -> Step<'a> {
        Step { swim, state, out, refuted_suspects: SmallVec::new() }
    }

    /// Boots the member. After a restart, the member increments its incarnation number, which
    /// overrides any gossip that it is suspect or dead.
    pub(crate) fn boot(&mut self, disk: Option<&Stable>) {
        let period = self.swim.spec.period;
        // Start the first period after a random delay, or after exactly one period if all members
        // are to act at the same time.
        let earliest = if self.swim.spec.synchronous { period } else { Span(1) };
        self.out.arm(Timer::Period, earliest..=period);
        self.state.period = period_at_boot(self.out.monotonic());

        let incarnation = disk.map_or(0, |disk| disk.incarnation.saturating_add(1));
        self.out.note(ProtocolEvent::Role { role: Role::Member, epoch: incarnation });
        if incarnation > 0 {
            self.raise_incarnation(incarnation);
        } else {
            // This is the first boot. Write incarnation 0 to disk, so that the next boot finds it
            // and knows that it is a restart.
            self.out.save(Delta { incarnation });
        }
    }

    /// Dispatches one event to its handler, then reports any suspicions that were refuted.
    pub(crate) fn handle(mut self, event: Event<Swim>) {
        match event {
            Event::Deliver { from, msg } => self.deliver(from, &msg),
            Event::Timeout(Timer::Period) => self.begin_period(),
            Event::Timeout(Timer::Ack) => self.probe_indirectly(),
            Event::Request { call, op } => self.on_client_request(call, op),
            Event::Saved(_) => {}
        }
        for from in self.refuted_suspects {
            self.out.note(ProtocolEvent::Contained { by: "suspicion", from });
        }
    }

    /// Serves a client request as a query of the membership view. A read of key `k3` returns the
    /// incarnation of member `n3`, or no value if `n3` is declared dead. Writes are rejected.
    fn on_client_request(&mut self, call: CallId, op: Op) {
        let outcome = match op {
            Op::Read { key } => Outcome::Read(self.incarnation_of(key)),
            Op::Write { .. } => Outcome::Refused,
        };
        self.out.answer(call, outcome);
    }

    fn incarnation_of(&self, key: u64) -> Option<u64> {
        let node = u16::try_from(key).ok()?;
        if !(1..=self.swim.nodes).contains(&node) {
            return None;
        }
        let claim = self.state.member(node).claim;
        (claim.health != Health::Dead).then_some(claim.incarnation)
    }

    fn deliver(&mut self, from: Address, msg: &Message) {
        let Some(sender) = from.node().filter(|node| *node <= self.swim.nodes) else { return };
        self.apply_updates(from, &msg.updates);
        match msg.body {
            Body::Ping { by, number } => self.on_ping(sender, by, number),
            Body::PingRequest { target, number } => self.on_ping_request(sender, target, number),
            Body::Ack { target, by, number } => self.on_ack(sender, target, by, number),
        }
    }

    /// Acks a ping. A member that has just restarted is also told of all known failures.
    fn on_ping(&mut self, from: u16, by: u16, number: u64) {
        self.out.react(Reaction::AnswersPing);
        let ack = Body::Ack { target: self.state.me, by, number };
        let is_direct = by == from;
        if is_direct && self.is_rejoining(number) {
            self.send_with_failures(from, ack);
        } else {
            self.send(from, ack);
        }
    }

    /// Pings `target` on behalf of the member `from`.
    fn on_ping_request(&mut self, from: u16, target: u16, number: u64) {
        if !self.is_peer(target) {
            return self.out.ignore(Reason::Invalid);
        }
        self.out.react(Reaction::ProbesFor { target });
        self.send(target, Body::Ping { by: from, number });
    }

    fn is_peer(&self, node: u16) -> bool {
        (1..=self.swim.nodes).contains(&node) && node != self.state.me
    }

    /// Relays an ack to the member `by`, on whose behalf this member pinged `target`.
    fn forward_ack(&mut self, from: u16, target: u16, by: u16, number: u64) {
        // Forward only an ack that comes from the target itself.
        if !self.is_peer(by) || from != target {
            return self.out.ignore(Reason::Invalid);
        }
        self.out.react(Reaction::ForwardsAck { to: by });
        self.send(by, Body::Ack { target, by, number });
    }

    /// Handles an ack from member `from`, which says that `target` is alive.
    fn on_ack(&mut self, from: u16, target: u16, by: u16, number: u64) {
        let is_helper = by != self.state.me;
        if is_helper {
            return self.forward_ack(from, target, by, number);
        }

        // The ack is for this member. It ends the current probe only if it has that probe's number,
        // which is the number of the period. Otherwise it is late, or answers an extra ping.
        if let Some(probe) = self.state.probe.as_mut()
            && probe.target == target
            && number == self.state.period
        {
            probe.answered = true;
            self.out.react(Reaction::EndsProbe { target });
            self.out.disarm(Timer::Ack);
        } else {
            self.out.react(Reaction::NotesAck);
        }
    }

    /// Starts a period: finishes the previous probe and probes the next member.
    fn begin_period(&mut self) {
        let period = self.swim.spec.period;
        self.out.arm(Timer::Period, period..=period);
        self.state.period += 1;

        // Finish the previous period's probe, and update the counters for the status report.
        if let Some(probe) = self.state.probe.take() {
            self.state.probes += 1;
            if !probe.answered {
                self.state.unanswered += 1;
                self.on_probe_failed(probe.target);
            }
        }
        self.expire_suspects();
        self.reconnect();

        let Some(target) = self.next_target() else { return };
        self.ping_expiring_suspects(target);
        self.state.probe = Some(Probe { target, answered: false });
        self.send(target, Body::Ping { by: self.state.me, number: self.state.period });
        let wait = self.swim.spec.ping_timeout;
        self.out.arm(Timer::Ack, wait..=wait);
    }

    /// Handles the ack timeout by asking other members to probe the target indirectly.
    fn probe_indirectly(&mut self) {
        let Some(Probe { target, answered: false }) = self.state.probe else { return };
        let number = self.state.period;
        let mut helpers: SmallVec<u16, 4> = SmallVec::new();
        for _ in 0..self.swim.spec.helpers {
            let can_help = |state: &State, node| {
                node != target && !helpers.contains(&node) && !state.is_dead(node)
            };
            let Some(helper) = self.random_peer(can_help) else { break };
            helpers.push(helper);
        }
        for helper in helpers {
            self.send(helper, Body::PingRequest { target, number });
        }
    }

    /// Pings the suspected members that will soon be declared dead. They may have missed the gossip
    /// about the suspicion, and the ping lets them refute it. Skips `probed`, the member that this
    /// period's regular probe pings anyway.
    fn ping_expiring_suspects(&mut self, probed: u16) {
        let latest_expiry = self.state.period + LAST_PERIODS;
        // `suspects` is sorted by (expiry period, member ID).
        let expiring = self.state.suspects.range(..=(latest_expiry, u16::MAX));
        let suspects: SmallVec<u16, 4> =
            expiring.map(|(_, node)| *node).filter(|node| *node != probed).collect();
        for suspect in suspects {
            self.ping_with_status(suspect);
        }
    }

    /// Pings `node` outside the probe schedule. The only purpose is to tell `node` that it is
    /// considered suspect or dead.
    fn ping_with_status(&mut self, node: u16) {
        self.send(node, Body::Ping { by: self.state.me, number: NO_PROBE });
    }

    /// Occasionally pings a member that was declared dead. The ping tells the member so, and if it
    /// is in fact alive, it refutes the claim.
    fn reconnect(&mut self) {
        if !self.swim.spec.reconnect || self.state.dead.is_empty() {
            return;
        }
        let skips_this_period = self.out.draw(&(1..=RECONNECT_PERIODS)) > 1;
        if skips_this_period {
            return;
        }

        // Take the first dead member at or after a random ID, wrapping around.
        let start = self.out.draw(&(1..=u64::from(self.swim.nodes))) as u16;
        let dead = &self.state.dead;
        if let Some(&node) = dead.range(start..).next().or_else(|| dead.get_min()) {
            self.ping_with_status(node);
        }
    }

    /// Returns the next probe target, or `None` if all peers are dead.
    fn next_target(&mut self) -> Option<u16> {
        if !self.swim.spec.round_robin {
            return self.random_peer(|state, node| !state.is_dead(node));
        }
        // Look for a live peer in the rest of the current probe order. If there is none, reshuffle
        // and scan the whole order once more.
        for _ in 0..2 {
            while let Some(node) = self.state.next_in_probe_order() {
                if !self.state.is_dead(node) {
                    return Some(node);
                }
            }
            self.shuffle();
        }
        None
    }

    /// Reshuffles the probe order (Fisher-Yates), seeded by a single random draw.
    fn shuffle(&mut self) {
        let me = self.state.me;
        let mut order: Vec<u16> = (1..=self.swim.nodes).filter(|node| *node != me).collect();
        let mut rng = self.out.draw(&(0..=u64::MAX - 1));
        for last in (1..order.len()).rev() {
            rng = mix(rng);
            order.swap(last, (rng % (last as u64 + 1)) as usize);
        }
        self.state.restart_probe_order(Arc::from(order));
    }

    /// Picks a random peer that is eligible, or returns `None` if there is none.
    fn random_peer(&mut self, is_eligible: impl Fn(&State, u16) -> bool) -> Option<u16> {
        let peer_count = self.swim.nodes - 1;
        if peer_count == 0 {
            return None;
        }
        // Positions count from 1, and skip this member's own ID.
        let me = self.state.me;
        let peer_at = |position: u16| if position >= me { position + 1 } else { position };

        let mut position = 1;
        for _ in 0..DRAWS_MAX {
            position = self.out.draw(&(1..=u64::from(peer_count))) as u16;
            if is_eligible(self.state, peer_at(position)) {
                return Some(peer_at(position));
            }
        }

        // Scan all peers, starting after the last one drawn.
        (0..peer_count)
            .map(|offset| peer_at((position + offset) % peer_count + 1))
            .find(|peer| is_eligible(self.state, *peer))
    }

    /// Sends a message with piggybacked updates.
    fn send(&mut self, to: u16, body: Body) {
        let updates = self.updates_for(to);
        self.state.sent += 1;
        self.out.send(Address::Node(to), Message { body, updates });
    }
}
