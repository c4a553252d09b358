//! Unit tests that drive gossip nodes directly, for rules that are hard to test in a full scenario.

use faultlab_sim::client::DELETED;
use faultlab_sim::rng::{Identity, KeyedRng};
use faultlab_sim::{CallId, Effect, Instant, LieKind, Op, WriteId};

use super::message::Update;
use super::*;

const CALL: CallId = CallId { client: Address::Client(1), serial: 1, attempt: 1 };

struct Harness {
    gossip: Gossip,
    states: Vec<State>,
    steps: u64,
}

impl Harness {
    fn new(nodes: u16, spec: GossipSpec) -> Harness {
        let mut harness =
            Harness { gossip: Gossip::new(nodes, spec), states: Vec::new(), steps: 0 };
        for node in 1..=nodes {
            let mut out = harness.outbox(node, 0);
            let state = harness.gossip.boot(Address::Node(node), None, &mut out);
            harness.states.push(state);
        }
        harness
    }

    fn outbox(&mut self, node: u16, now: u64) -> Outbox<Gossip> {
        self.steps += 1;
        let rng = KeyedRng::new(1);
        Outbox::new(Address::Node(node), Instant(now), rng, Identity(self.steps), WriteId(0))
    }

    fn step(&mut self, node: u16, now: u64, event: Event<Gossip>) -> Vec<Effect<Gossip>> {
        let mut out = self.outbox(node, now);
        if let Event::Request { call, op } = event {
            out.receive_request(call, op);
        }
        self.gossip.step(&mut self.states[usize::from(node) - 1], event, &mut out);
        out.drain().collect()
    }

    fn write(&mut self, node: u16, now: u64, key: u64, value: u64) {
        let op = Op::Write { key, value };
        self.step(node, now, Event::Request { call: CALL, op });
    }

    fn update(&self, node: u16, key: u64) -> Update {
        self.states[usize::from(node) - 1].items[&key].update(key)
    }

    fn deliver_rumour(&mut self, node: u16, now: u64, update: Update) -> Vec<Effect<Gossip>> {
        let updates = std::iter::once(update).collect();
        let msg = Message::Rumours { updates, wants_reply: false };
        self.step(node, now, Event::Deliver { from: Address::Node(1), msg })
    }

    fn read(&self, node: u16, key: u64) -> Option<u64> {
        self.states[usize::from(node) - 1].read(key)
    }
}

fn contained(effects: &[Effect<Gossip>]) -> bool {
    effects.iter().any(|effect| matches!(effect, Effect::Note(ProtocolEvent::Contained { .. })))
}

#[test]
fn periodic_timer_is_aligned_to_the_node_phase() {
    let mut harness = Harness::new(2, GossipSpec { period: Span(100), ..GossipSpec::default() });
    for (phase, now, wait) in [(0, 0, 100), (0, 30, 70), (30, 0, 30), (30, 30, 100), (230, 131, 99)]
    {
        harness.states[0].phase = phase;
        let mut out = harness.outbox(1, now);
        Step::new(&harness.gossip, &mut harness.states[0], &mut out)
            .arm_periodic(Timer::Rumour, Span(100));
        let armed: Vec<_> = out.drain().collect();
        assert!(
            matches!(&armed[..], [Effect::Arm(_, range)] if *range.start() == Span(wait)),
            "{phase} {now}: {armed:?}"
        );
    }
}

#[test]
fn higher_version_wins_regardless_of_arrival_order() {
    let mut harness = Harness::new(3, GossipSpec::default());
    harness.write(1, 50, 7, 100);
    harness.write(2, 40, 7, 200);
    let (newer, older) = (harness.update(1, 7), harness.update(2, 7));
    harness.deliver_rumour(3, 60, older);
    harness.deliver_rumour(3, 61, newer);
    harness.deliver_rumour(3, 62, older);
    harness.deliver_rumour(2, 63, newer);
    assert_eq!((harness.read(3, 7), harness.read(2, 7)), (Some(100), Some(100)));
    // n3 writes at local time 10, which is earlier than the timestamp of the value that it holds.
    // The new write must still get a higher version.
    harness.write(3, 10, 7, 300);
    assert!(harness.update(3, 7).claim.version > newer.claim.version);
}

#[test]
fn larger_value_breaks_version_ties() {
    let mut harness = Harness::new(3, GossipSpec::default());
    harness.write(1, 50, 7, 100);
    let mut flipped = harness.update(1, 7);
    flipped.claim.value ^= 1 << 20;
    harness.deliver_rumour(2, 60, harness.update(1, 7));
    harness.deliver_rumour(2, 61, flipped);
    harness.deliver_rumour(1, 61, flipped);
    assert_eq!(harness.read(1, 7), harness.read(2, 7));
}

#[test]
fn with_signatures_only_signed_updates_are_accepted() {
    let mut harness =
        Harness::new(2, GossipSpec { update_signatures: true, ..GossipSpec::default() });
    harness.write(1, 50, 7, 100);
    let honest = harness.update(1, 7);
    let mut flipped = honest;
    flipped.claim.value ^= 1;
    let byzantine = ByzantineSigner::new(Address::Node(1), LieKind::Value, Vec::new());
    let msg = Message::Rumours { updates: std::iter::once(honest).collect(), wants_reply: false };
    let lie = harness.gossip.forge(&harness.states[0], &msg, Address::Node(2), &byzantine);
    let Some(Message::Rumours { updates, .. }) = lie else { panic!("{lie:?}") };
    let unsigned = Update { signature: None, ..honest };
    let moved = Update { key: 8, ..honest };
    for bad in [flipped, updates[0], unsigned, moved] {
        assert!(contained(&harness.deliver_rumour(2, 60, bad)), "{bad:?}");
        assert_eq!(harness.read(2, bad.key), None);
    }
    assert!(!contained(&harness.deliver_rumour(2, 60, honest)));
    assert_eq!(harness.read(2, 7), Some(100));
}

#[test]
fn without_signatures_a_forged_version_wins_and_is_offset_only_once() {
    let mut harness = Harness::new(2, GossipSpec::default());
    harness.write(1, 50, 7, 100);
    let byzantine = ByzantineSigner::new(Address::Node(1), LieKind::Value, Vec::new());
    let lie = |harness: &Harness| {
        let updates = std::iter::once(harness.update(1, 7)).collect();
        let msg = Message::Rumours { updates, wants_reply: false };
        let lie = harness.gossip.forge(&harness.states[0], &msg, Address::Node(2), &byzantine);
        let Some(Message::Rumours { updates, .. }) = lie else { panic!("{lie:?}") };
        updates[0]
    };
    let first = lie(&harness);
    harness.deliver_rumour(2, 60, first);
    assert!(harness.read(2, 7).is_some_and(|value| value != 100));
    harness.deliver_rumour(1, 70, first);
    assert_eq!(lie(&harness), first);
}

#[test]
fn tombstones_expire_and_a_delete_without_one_leaves_nothing() {
    let spec = GossipSpec { tombstone_ttl: Span(2_000), ..GossipSpec::default() };
    let mut harness = Harness::new(2, spec);
    harness.write(1, 50, 7, 100);
    let old = harness.update(1, 7);
    harness.write(1, 60, 7, DELETED);
    assert_eq!((harness.read(1, 7), harness.states[0].certificates.len()), (None, 1));
    harness.deliver_rumour(1, 70, old);
    assert_eq!(harness.read(1, 7), None, "the certificate wins");
    harness.step(1, 2_060, Event::Timeout(Timer::Exchange));
    assert_eq!(harness.states[0].items.len(), 1);
    harness.step(1, 2_061, Event::Timeout(Timer::Exchange));
    assert!(harness.states[0].items.is_empty() && harness.states[0].certificates.is_empty());
    harness.deliver_rumour(1, 2_070, old);
    assert_eq!(harness.read(1, 7), Some(100), "and then the item rises again");

    let spec = GossipSpec { death_certificates: false, ..GossipSpec::default() };
    let mut harness = Harness::new(2, spec);
    harness.write(1, 50, 7, 100);
    harness.write(1, 60, 7, DELETED);
    assert!(harness.states[0].items.is_empty() && harness.states[0].hot.is_empty());
}

#[test]
fn a_large_store_is_compared_piece_by_piece() {
    let mut harness = Harness::new(2, GossipSpec { rumours: false, ..GossipSpec::default() });
    let keys = LINES_MAX as u64 * 2 + 10;
    for key in 1..=keys {
        harness.write(1, 50, key, key + 1_000);
    }
    // Run several anti-entropy exchanges. A single exchange cannot copy the whole store: it
    // compares only one key range, and transfers at most `UPDATES_MAX` keys.
    for round in 0..8 {
        let now = 100 + round;
        let mut queue = harness.step(1, now, Event::Timeout(Timer::Exchange));
        let mut from = 1;
        while let Some(msg) = queue.into_iter().find_map(|effect| match effect {
            Effect::Send { msg, .. } => Some(msg),
            _ => None,
        }) {
            let to = 3 - from;
            queue = harness.step(to, now, Event::Deliver { from: Address::Node(from), msg });
            from = to;
        }
    }
    assert_eq!(harness.states[1].items.len() as u64, keys);
}
