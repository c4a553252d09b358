//! Single-replica tests of rules that cluster runs rarely exercise. Cluster tests are in
//! `tests/transcripts`.

mod restarts;

use std::sync::Arc;

use faultlab_sim::rng::{Identity, KeyedRng};
use faultlab_sim::{CallId, Effect, Instant, LieKind, Op, ProtocolEvent, Signed, WriteId};

use super::certificates::{NewView, Opening, Prepared, ViewChange};
use super::message::{Digest, Order, Phase, Request, Snapshot, Statement};
use super::*;
use crate::protocols::common::kv_store::CALLS_KEPT;

/// Test harness for one replica. Records the effects, such as sent messages, of the last event that
/// it handled.
struct Node {
    pbft: Pbft,
    me: u16,
    state: State,
    disk: Stable,
    effects: Vec<Effect<Pbft>>,
}

fn outbox(me: Address) -> Outbox<Pbft> {
    Outbox::new(me, Instant::ZERO, KeyedRng::new(1), Identity(0), WriteId(0))
}

/// Signs `value` as replica `by`. Outside tests, a replica can sign only as itself.
fn sign<T>(by: u16, value: T) -> Signed<T> {
    outbox(Address::Node(by)).sign(value)
}

fn request(serial: u32) -> Request {
    let call = CallId { client: Address::Client(1), serial, attempt: 1 };
    let mut out = outbox(Address::Node(1));
    out.receive_request(call, Op::Write { key: 1, value: u64::from(serial) });
    out.signed_request().expect("it is about a request")
}

fn digest(serial: u32) -> Digest {
    Digest::of(Some(&request(serial)))
}

fn statement(phase: Phase, view: u64, seq: u64, serial: u32) -> Statement {
    Statement { phase, view, seq, digest: digest(serial) }
}

/// Builds the pre-prepare from the primary of `view` in a cluster of four.
fn order(view: u64, seq: u64, serial: u32) -> Order {
    let primary = (view % 4) as u16 + 1;
    let signed = sign(primary, statement(Phase::PrePrepare, view, seq, serial));
    Order { pre_prepare: signed, request: Some(request(serial)) }
}

fn vote(by: u16, phase: Phase, view: u64, seq: u64, serial: u32) -> Message {
    Message::Vote(sign(by, statement(phase, view, seq, serial)))
}

fn certificate(view: u64, seq: u64, serial: u32, by: &[u16]) -> Arc<Prepared> {
    let prepares =
        by.iter().map(|by| sign(*by, statement(Phase::Prepare, view, seq, serial))).collect();
    Arc::new(Prepared { order: order(view, seq, serial), prepares })
}

fn change(by: u16, view: u64, prepared: Vec<Arc<Prepared>>) -> Arc<Signed<ViewChange>> {
    let stable = Arc::new(Pbft::genesis());
    Arc::new(sign(by, ViewChange { view, stable, prepared }))
}

fn new_view(view: u64, changes: Vec<Arc<Signed<ViewChange>>>) -> Message {
    let primary = (view % 4) as u16 + 1;
    let orders =
        Opening::of(&changes).statements(view).map(|signed| sign(primary, signed)).collect();
    Message::NewView(Arc::new(sign(primary, NewView { view, changes, orders })))
}

fn four() -> Pbft {
    Pbft::new(4, PbftSpec { checkpoint_every: 4, ..PbftSpec::default() })
}

impl Node {
    fn start(me: u16) -> Node {
        let pbft = four();
        let state = pbft.boot(Address::Node(me), None, &mut outbox(Address::Node(me)));
        Node { pbft, me, state, disk: Stable::default(), effects: Vec::new() }
    }

    fn restart(&mut self) {
        let me = Address::Node(self.me);
        let mut out = outbox(me);
        self.state = self.pbft.boot(me, Some(&self.disk), &mut out);
        self.record(out);
    }

    fn record(&mut self, mut out: Outbox<Pbft>) {
        self.effects = out.drain().collect();
        for effect in &self.effects {
            if let Effect::Save(delta) = effect {
                Pbft::persist(&mut self.disk, delta);
            }
        }
    }

    fn step(&mut self, event: Event<Pbft>) {
        let mut out = outbox(Address::Node(self.me));
        if let Event::Request { call, op } = event {
            out.receive_request(call, op);
        }
        self.pbft.step(&mut self.state, event, &mut out);
        self.record(out);
    }

    fn deliver(&mut self, from: u16, msg: Message) {
        self.step(Event::Deliver { from: Address::Node(from), msg });
    }

    /// Delivers the messages that make the replica commit `seq` in view 0.
    fn decide(&mut self, seq: u64, serial: u32) {
        self.deliver(1, Message::PrePrepare(order(0, seq, serial)));
        for phase in [Phase::Prepare, Phase::Commit] {
            (1..=4).for_each(|by| self.deliver(by, vote(by, phase, 0, seq, serial)));
        }
    }

    fn votes_sent(&self, phase: Phase) -> Vec<Statement> {
        let signed = self.effects.iter().filter_map(|effect| match effect {
            Effect::Send { to: Address::Node(to), msg: Message::Vote(signed) }
                if *to == self.me % 4 + 1 =>
            {
                Some(*signed.value())
            }
            _ => None,
        });
        signed.filter(|signed| signed.phase == phase).collect()
    }

    fn contained(&self) -> Vec<&'static str> {
        let by = self.effects.iter().filter_map(|effect| match effect {
            Effect::Note(ProtocolEvent::Contained { by, .. }) => Some(*by),
            _ => None,
        });
        by.collect()
    }

    fn answers(&self) -> usize {
        self.effects.iter().filter(|effect| matches!(effect, Effect::Answer { .. })).count()
    }
}

#[test]
fn any_two_quorums_share_an_honest_replica_and_f_may_be_silent() {
    for nodes in 1..=100 {
        let pbft = Pbft::new(nodes, PbftSpec::default());
        let (n, f, quorum) = (usize::from(nodes), pbft.faults(), pbft.quorum());
        assert!(2 * quorum > n + f, "n = {n}");
        assert!(quorum + f <= n, "n = {n}");
        if n == 3 * f + 1 {
            assert_eq!((quorum, pbft.weak()), (2 * f + 1, f + 1));
        }
    }
    let of = |nodes| Pbft::new(nodes, PbftSpec::default());
    assert_eq!([4, 5, 6, 7, 10, 13].map(|n| of(n).faults()), [1, 1, 1, 2, 3, 4]);
    assert_eq!([4, 5, 6, 7, 10, 13].map(|n| of(n).quorum()), [3, 4, 4, 5, 7, 9]);
}

#[test]
fn backup_accepts_only_the_first_pre_prepare_per_slot_and_view() {
    let mut node = Node::start(2);
    node.deliver(1, Message::PrePrepare(order(0, 1, 7)));
    assert_eq!(node.votes_sent(Phase::Prepare), [statement(Phase::Prepare, 0, 1, 7)]);
    node.deliver(1, Message::PrePrepare(order(0, 1, 8)));
    assert_eq!(
        (node.votes_sent(Phase::Prepare), node.contained()),
        (vec![], vec!["one order a number"])
    );
}

#[test]
fn pre_prepares_without_primary_and_client_signatures_are_rejected() {
    let mut node = Node::start(2);
    let mut order = order(0, 1, 7);
    order.pre_prepare = sign(3, *order.pre_prepare.value());
    node.deliver(3, Message::PrePrepare(order));
    assert_eq!((node.votes_sent(Phase::Prepare).len(), node.contained()), (0, vec!["signature"]));
    let fabricate = sign(1, *request(7).value());
    let signed = sign(1, statement(Phase::PrePrepare, 0, 1, 7));
    node.deliver(1, Message::PrePrepare(Order { pre_prepare: signed, request: Some(fabricate) }));
    assert_eq!(
        (node.votes_sent(Phase::Prepare).len(), node.contained()),
        (0, vec!["client signature"])
    );
    node.deliver(3, Message::Request(fabricate));
    assert_eq!(node.contained(), ["client signature"]);
    let null = Statement { digest: Digest::NULL, ..statement(Phase::PrePrepare, 0, 1, 7) };
    node.deliver(1, Message::PrePrepare(Order { pre_prepare: sign(1, null), request: None }));
    assert_eq!((node.votes_sent(Phase::Prepare).len(), node.contained()), (0, vec!["signature"]));
}

#[test]
fn votes_of_one_replica_count_once_and_other_digests_not_at_all() {
    let mut node = Node::start(2);
    node.deliver(1, Message::PrePrepare(order(0, 1, 7)));
    for _ in 0..3 {
        node.deliver(1, vote(1, Phase::Prepare, 0, 1, 7)); // the primary's does not count
        node.deliver(4, vote(4, Phase::Prepare, 0, 1, 8));
    }
    assert_eq!(node.votes_sent(Phase::Commit), []);
    node.deliver(3, vote(3, Phase::Prepare, 0, 1, 7));
    assert_eq!(node.votes_sent(Phase::Commit), [statement(Phase::Commit, 0, 1, 7)]);
    for _ in 0..3 {
        node.deliver(3, vote(3, Phase::Commit, 0, 1, 7));
    }
    assert_eq!((node.state.executed, node.answers()), (0, 0));
    node.deliver(1, vote(1, Phase::Commit, 0, 1, 7));
    assert_eq!((node.state.executed, node.answers()), (1, 1));
}

#[test]
fn sequence_numbers_outside_the_watermarks_are_ignored() {
    let mut node = Node::start(2);
    for seq in [0, 9, 1_000_000, u64::MAX] {
        node.deliver(1, Message::PrePrepare(order(0, seq, 7)));
        node.deliver(3, vote(3, Phase::Prepare, 0, seq, 7));
        node.deliver(3, vote(3, Phase::Commit, 0, seq, 7));
        assert_eq!(node.votes_sent(Phase::Prepare), [], "{seq}");
    }
    assert!(node.state.slots.is_empty());
    (1..=4).for_each(|seq| node.decide(seq, seq as u32));
    let mark = CheckpointStatement { seq: 4, digest: node.state.store.digest() };
    (3..=4).for_each(|by| node.deliver(by, Message::Checkpoint(sign(by, mark))));
    assert_eq!(
        (node.state.low_watermark(), node.state.slots.len()),
        (4, 0),
        "stable, and forgotten"
    );
    node.deliver(1, Message::PrePrepare(order(0, 9, 9)));
    assert_eq!(node.votes_sent(Phase::Prepare).len(), 1);
}

#[test]
fn diverged_state_is_replaced_by_a_verified_snapshot() {
    let mut node = Node::start(2);
    (1..=4).for_each(|seq| node.decide(seq, seq as u32));
    let right = node.state.store.clone();
    let mut node = Node::start(2);
    (1..=3).for_each(|seq| node.decide(seq, seq as u32));
    assert!(Pbft::flip(Flip::State(&mut node.state), 3));
    // Request 4 overwrites the value that was just corrupted, so corrupt the store again after
    // executing it.
    node.decide(4, 4);
    assert!(Pbft::flip(Flip::State(&mut node.state), 3));
    (5..=8).for_each(|seq| node.decide(seq, 4));
    let checkpoint = CheckpointStatement { seq: 8, digest: right.digest() };
    for by in [1, 3, 4] {
        node.deliver(by, Message::Checkpoint(sign(by, checkpoint)));
    }
    assert!(node.state.diverged && node.state.checkpoints.is_empty());
    let signed = [1, 3, 4].map(|by| sign(by, checkpoint)).to_vec();
    let proof = Arc::new(Proof { checkpoint, signed });
    let state = |store| Message::State(Arc::new(Snapshot { proof: proof.clone(), store }));
    let mut wrong = right.clone();
    assert!(wrong.flip(1));
    node.deliver(3, state(Some(wrong)));
    assert!(node.state.diverged && node.contained() == ["checkpoint quorum"]);
    node.deliver(3, state(Some(right.clone())));
    assert!(!node.state.diverged && node.state.store == right && node.state.executed == 8);
}

#[test]
fn memory_use_is_bounded_under_message_floods() {
    let mut node = Node::start(2);
    for view in 0..50 {
        for seq in 0..50 {
            node.deliver(3, vote(3, Phase::Prepare, view, seq, 7));
            node.deliver(3, vote(3, Phase::Commit, view, seq, 7));
            let primary = (view % 4) as u16 + 1;
            node.deliver(primary, Message::PrePrepare(order(view, seq, (view * 50 + seq) as u32)));
        }
        let mark = CheckpointStatement { seq: view * 4, digest: view };
        node.deliver(3, Message::Checkpoint(sign(3, mark)));
        node.deliver(3, Message::ViewChange(change(3, view, Vec::new())));
    }
    let s = &node.state;
    assert!(s.slots.len() as u64 <= node.pbft.window());
    assert!(s.slots.values().all(|slot| slot.signed_votes.len() <= 12 && slot.requests.len() <= 4));
    assert!(s.checkpoint_messages.values().all(|marks| marks.len() <= MARKS_MAX));
    assert!(s.waiting.len() <= WAITING_MAX && s.changes.len() <= 4);
    assert_eq!((s.view, s.active), (0, true), "one replica starts no view change");
}

#[test]
fn new_view_uses_the_newest_certificates_and_fills_gaps_with_null() {
    let old = certificate(0, 3, 7, &[2, 3]);
    let new = certificate(1, 3, 8, &[1, 3]);
    let first = certificate(0, 1, 9, &[2, 3, 4]);
    let changes = vec![change(1, 2, vec![first, old]), change(2, 2, vec![new])];
    let opening = Opening::of(&changes);
    assert_eq!(opening.requests, [Some(request(9)), None, Some(request(8))]);
    assert_eq!(opening.stable.checkpoint.seq, 0);
}

#[test]
fn certificates_without_a_quorum_of_signatures_are_rejected() {
    let pbft = four();
    assert!(pbft.is_prepared(&certificate(0, 1, 7, &[2, 3])));
    for by in [&[2][..], &[2, 2], &[3, 2], &[1, 2], &[2, 5], &[]] {
        assert!(!pbft.is_prepared(&certificate(0, 1, 7, by)), "{by:?}");
    }
    let mut mixed = (*certificate(0, 1, 7, &[2, 3])).clone();
    mixed.prepares[1] = sign(3, statement(Phase::Prepare, 0, 1, 8));
    assert!(!pbft.is_prepared(&mixed));
    let mut swapped = (*certificate(0, 1, 7, &[2, 3])).clone();
    swapped.order.request = Some(request(8));
    assert!(!pbft.is_prepared(&swapped));
    // A view-change message is valid only if its prepared certificates are sorted by sequence
    // number, lie between the low and high watermarks, and come from views before the requested
    // one.
    let proved = |prepared| pbft.is_view_change(&change(2, 1, prepared));
    let good = |view, seq| certificate(view, seq, 7, &[2, 3]);
    assert!(proved(vec![good(0, 1), good(0, 8)]) && proved(vec![]));
    assert!(!proved(vec![good(0, 8), good(0, 1)]) && !proved(vec![good(0, 1), good(0, 1)]));
    assert!(!proved(vec![good(0, 9)]) && !proved(vec![good(4, 1)]));
    let proof = Arc::new(Proof {
        checkpoint: CheckpointStatement { seq: 4, digest: 9 },
        signed: Vec::new(),
    });
    let unproved = ViewChange { view: 1, stable: proof, prepared: Vec::new() };
    assert!(!pbft.is_view_change(&sign(2, unproved)));
}

#[test]
fn new_primary_cannot_omit_or_invent_requests() {
    let held = || vec![certificate(0, 1, 7, &[2, 3])];
    let changes = vec![change(2, 1, held()), change(3, 1, held()), change(4, 1, vec![])];
    let refuses = |msg: &Message| {
        let mut node = Node::start(3);
        node.step(Event::Timeout(Timer::View));
        node.deliver(2, msg.clone());
        !node.state.active && node.contained() == ["prepared certificate"]
    };
    assert!(!refuses(&new_view(1, changes.clone())));
    let forged = |change: &dyn Fn(&mut NewView)| {
        let Message::NewView(honest) = new_view(1, changes.clone()) else { panic!("it is one") };
        let mut new = honest.value().clone();
        change(&mut new);
        Message::NewView(Arc::new(sign(2, new)))
    };
    assert!(refuses(&forged(&|new| new.orders.clear())));
    let other = sign(2, statement(Phase::PrePrepare, 1, 1, 8));
    assert!(refuses(&forged(&|new| new.orders[0] = other)));
    assert!(refuses(&forged(&|new| new.orders.push(other))));
    assert!(refuses(&forged(&|new| {
        new.changes.pop();
    })));
    assert!(refuses(&forged(&|new| new.changes[2] = new.changes[1].clone())));
    assert!(refuses(&forged(&|new| new.changes[0] = change(2, 2, held()))));
}

#[test]
fn forgeries_that_need_another_signature_are_rejected() {
    let pbft = four();
    let mut node = Node::start(1);
    (1..=2).for_each(|seq| node.decide(seq, seq as u32));
    let held = vec![certificate(0, 1, 1, &[2, 3])];
    let honest = [
        Message::Request(request(9)),
        Message::PrePrepare(order(0, 2, 2)),
        vote(1, Phase::Prepare, 0, 2, 2),
        vote(1, Phase::Commit, 0, 2, 2),
        Message::Checkpoint(sign(1, CheckpointStatement { seq: 4, digest: 9 })),
        Message::ViewChange(change(1, 1, held.clone())),
        new_view(4, vec![change(1, 4, held.clone()), change(2, 4, held), change(3, 4, vec![])]),
    ];
    let mut forgeries = 0;
    for lie_kind in [LieKind::Opposite, LieKind::Value, LieKind::Denial] {
        let byzantine = ByzantineSigner::new(Address::Node(1), lie_kind, vec![]);
        for msg in &honest {
            let Some(lie) = pbft.forge(&node.state, msg, Address::Node(2), &byzantine) else {
                continue;
            };
            assert_ne!(lie, *msg, "{lie_kind:?}");
            forgeries += 1;
            let mut victim = Node::start(2);
            victim.deliver(1, lie.clone());
            let believed = victim.state.active && victim.contained().is_empty();
            let harmless = match &lie {
                Message::PrePrepare(_) => lie_kind == LieKind::Opposite, // a client's own request
                Message::ViewChange(_) => lie_kind == LieKind::Denial,   // others will not deny it
                Message::Vote(_) | Message::Checkpoint(_) => true,       // one of a quorum
                _ => false,
            };
            assert_eq!(believed, harmless, "{lie_kind:?} {lie:?}");
        }
    }
    assert!(forgeries >= 11, "{forgeries}");
}

#[test]
fn the_view_timer_doubles_until_something_is_executed() {
    let mut node = Node::start(4);
    let timeout = |node: &Node| {
        node.effects.iter().find_map(|effect| match effect {
            Effect::Arm(Timer::View, wait) => Some(wait.start().0 / 1_000),
            _ => None,
        })
    };
    node.deliver(1, Message::PrePrepare(order(0, 1, 7)));
    assert_eq!(timeout(&node), Some(500));
    let mut waits = Vec::new();
    for view in 1..=5 {
        node.step(Event::Timeout(Timer::View));
        assert_eq!((node.state.view, timeout(&node)), (view, None), "it does not run on alone");
        (2..=3).for_each(|by| node.deliver(by, Message::ViewChange(change(by, view, vec![]))));
        waits.extend(timeout(&node));
    }
    assert_eq!(waits, [500, 1_000, 4_000, 8_000], "view 3 is its own, and begins at once");
    let changes = (1..=3).map(|by| change(by, 6, vec![certificate(0, 1, 7, &[2, 3])]));
    node.deliver(3, new_view(6, changes.collect()));
    assert_eq!((node.state.view, node.state.active), (6, true));
    for by in [1, 2, 3] {
        node.deliver(by, vote(by, Phase::Commit, 6, 1, 7));
    }
    assert_eq!((node.state.executed, node.state.failed_view_changes), (1, 0));
}

#[test]
fn replica_joins_f_plus_one_view_changes_at_the_lowest_view() {
    let mut node = Node::start(2);
    node.deliver(3, Message::ViewChange(change(3, 5, vec![])));
    assert_eq!((node.state.view, node.state.active), (0, true));
    node.deliver(4, Message::ViewChange(change(4, 2, vec![])));
    assert_eq!((node.state.view, node.state.active), (2, false));
}

#[test]
fn report_counts_only_the_view_changes_that_can_start_the_view() {
    // n3 is the primary of view 2, which n2 has skipped.
    let mut node = Node::start(3);
    node.deliver(2, Message::ViewChange(change(2, 5, vec![])));
    node.deliver(4, Message::ViewChange(change(4, 2, vec![])));
    assert_eq!((node.state.view, node.state.active), (2, false));
    let rows = node.pbft.report(&node.state, 0).rows;
    assert!(rows.contains(&("view changes", "2 of 3 needed".to_owned())), "{rows:?}");
}

#[test]
fn bit_flip_invalidates_the_signature() {
    let mut msg = vote(3, Phase::Prepare, 0, 1, 7);
    assert!(Pbft::flip(Flip::Msg(&mut msg), 5));
    let mut node = Node::start(2);
    node.deliver(3, msg.clone());
    assert_eq!(node.contained(), ["signature"]);
    assert!(!Pbft::flip(Flip::Msg(&mut msg), 5), "nothing is left to flip");
}

#[test]
fn new_view_restarts_the_timer_of_a_replica_that_missed_the_view_change() {
    let mut node = Node::start(4);
    node.deliver(1, Message::PrePrepare(order(0, 1, 7)));
    node.deliver(2, new_view(1, (1..=3).map(|by| change(by, 1, vec![])).collect()));
    assert!(node.effects.iter().any(|effect| matches!(effect, Effect::Arm(Timer::View, _))));
}

#[test]
fn request_that_is_too_old_to_execute_stops_pending() {
    let mut node = Node::start(2);
    node.deliver(3, Message::Request(request(1)));
    // Later requests of the same client push it out of the deduplication table.
    for serial in 2..=CALLS_KEPT as u32 + 2 {
        node.state.store.apply(&normal_case::command(&request(serial)));
    }
    (1..=4).for_each(|seq| node.decide(seq, 9_000 + seq as u32));
    assert!(node.state.waiting.is_empty());
}
