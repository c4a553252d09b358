//! Single-validator tests of rules that cluster runs rarely exercise. Cluster tests are in
//! `tests/transcripts`.

use std::sync::Arc;

use faultlab_sim::rng::{Identity, KeyedRng, mix};
use faultlab_sim::{CallId, Effect, Instant, LieKind, Op, Signed, WriteId};

use super::evidence::convicting;
use super::message::{Commit, Proposal, Vote, VoteKind};
use super::*;
use crate::protocols::common::blocks_and_mempool::{Block, BlockId, Request};

/// Test harness for validator `n4` in a cluster of four. Records the effects, such as sent
/// messages, of the last event that it handled.
struct Node {
    t: Tendermint,
    state: State,
    written: u64,
    disk: Stable,
    effects: Vec<Effect<Tendermint>>,
}

const ME: Address = Address::Node(4);

/// Signs `value` as `by`, which may be any validator or client.
fn sign<T>(by: Address, value: T) -> Signed<T> {
    ByzantineSigner::new(by, LieKind::Value, Vec::new())
        .sign(by, value)
        .expect("it signs for itself")
}

fn request(serial: u32) -> Request {
    let client = Address::Client(1);
    let call = CallId { client, serial, attempt: 1 };
    sign(client, (call, Op::Write { key: 1, value: u64::from(serial) }))
}

/// Creates a block at height 1 that contains one write.
fn block(serial: u32) -> Arc<Block> {
    Block::new(1, BlockId::GENESIS, 0, [request(serial)].into())
}

fn vote(kind: VoteKind, round: u64, block: Option<&Block>, reason: Option<u64>) -> Vote {
    Vote { kind, height: 1, round, block: block.map(Block::id), reason }
}

impl Node {
    fn start() -> Node {
        let t = Tendermint::new(4, TendermintSpec::default());
        let mut node = Node {
            state: State::new(4),
            t,
            written: 0,
            disk: Stable::default(),
            effects: Vec::new(),
        };
        node.boot();
        node
    }

    fn out(&self) -> Outbox<Tendermint> {
        Outbox::new(ME, Instant::ZERO, KeyedRng::new(1), Identity(0), WriteId(self.written))
    }

    /// Restarts the validator from its disk.
    fn boot(&mut self) {
        let mut out = self.out();
        self.state = self.t.boot(ME, Some(&self.disk), &mut out);
        self.apply_effects(out);
    }

    fn apply_effects(&mut self, mut out: Outbox<Tendermint>) {
        self.effects = out.drain().collect();
        for effect in &self.effects {
            if let Effect::Save(delta) = effect {
                self.written += 1;
                Tendermint::persist(&mut self.disk, delta);
            }
        }
    }

    fn step(&mut self, event: Event<Tendermint>) {
        let mut out = self.out();
        self.t.step(&mut self.state, event, &mut out);
        self.apply_effects(out);
    }

    fn deliver(&mut self, from: u16, msg: Message) {
        self.step(Event::Deliver { from: Address::Node(from), msg });
    }

    fn propose(&mut self, round: u64, block: &Arc<Block>, valid_round: Option<u64>) {
        let proposal = Proposal { height: 1, round, block: Arc::clone(block), valid_round };
        let by = self.t.proposer(1, round);
        self.deliver(by, Message::Propose(sign(Address::Node(by), proposal)));
    }

    /// Delivers the same vote from each validator in `by`.
    fn vote(&mut self, by: &[u16], vote: Vote) {
        for by in by {
            self.deliver(*by, Message::Vote(sign(Address::Node(*by), vote)));
        }
    }

    fn timeout(&mut self, timer: Timer) {
        self.step(Event::Timeout(timer));
    }

    /// Returns the votes that the validator sent to `n1` while handling the last event.
    fn votes(&self) -> Vec<Vote> {
        let to_first = |effect: &Effect<Tendermint>| match effect {
            Effect::Send { to: Address::Node(1), msg: Message::Vote(signed) } => {
                Some(*signed.value())
            }
            _ => None,
        };
        self.effects.iter().filter_map(to_first).collect()
    }

    /// Returns a validator that locked the block `on` in round 0 and advanced to round 1.
    fn locked(on: &Arc<Block>) -> Node {
        let mut node = Node::start();
        node.propose(0, on, None);
        node.vote(&[1, 2], vote(VoteKind::Prevote, 0, Some(on), None));
        assert_eq!(node.votes(), [vote(VoteKind::Precommit, 0, Some(on), None)]);
        node.vote(&[1, 2], vote(VoteKind::Precommit, 0, None, None));
        node.timeout(Timer::Precommit);
        assert_eq!((node.state.round, node.state.locked()), (1, Some((0, on.id()))));
        node
    }
}

#[test]
fn locked_validator_prevotes_no_other_block() {
    let (mine, other) = (block(1), block(2));
    let mut node = Node::locked(&mine);
    node.propose(1, &other, None);
    assert_eq!(node.votes(), [vote(VoteKind::Prevote, 1, None, None)]);
    let contained = |effect: &Effect<_>| {
        matches!(
            effect,
            Effect::Note(ProtocolEvent::Contained { by: "lock", from: Address::Node(2) })
        )
    };
    assert!(node.effects.iter().any(contained));
}

#[test]
fn later_quorum_for_another_block_overrides_lock() {
    let (mine, other) = (block(1), block(2));
    let mut node = Node::locked(&mine);
    // Advance to round 2 without delivering any round 1 prevotes. The other three validators' round
    // 1 prevotes for block `other` are delivered late, further below.
    node.timeout(Timer::Propose);
    node.vote(&[1, 2, 3], vote(VoteKind::Precommit, 1, None, None));
    node.timeout(Timer::Precommit);
    node.propose(2, &other, Some(1));
    assert_eq!(node.votes(), [], "it has not seen the quorum that is the reason");
    node.vote(&[1, 2], vote(VoteKind::Prevote, 1, Some(&other), None));
    assert_eq!(node.votes(), []);
    node.vote(&[3], vote(VoteKind::Prevote, 1, Some(&other), None));
    assert_eq!(node.votes(), [vote(VoteKind::Prevote, 2, Some(&other), Some(1))]);
}

#[test]
fn older_quorum_does_not_override_lock() {
    let (mine, other) = (block(1), block(2));
    let mut node = Node::start();
    node.timeout(Timer::Propose);
    // Prevotes for round 1 from two validators (`f + 1`) make the validator under test skip to that
    // round.
    node.vote(&[1, 2], vote(VoteKind::Prevote, 1, Some(&mine), None));
    node.propose(1, &mine, None);
    assert_eq!(node.state.locked(), Some((1, mine.id())));
    node.vote(&[1, 2, 3], vote(VoteKind::Prevote, 0, Some(&other), None));
    node.vote(&[1, 2, 3], vote(VoteKind::Precommit, 1, None, None));
    node.timeout(Timer::Precommit);
    node.propose(2, &other, Some(0));
    assert_eq!(node.votes(), [vote(VoteKind::Prevote, 2, None, None)]);
}

#[test]
fn prevote_counts_only_once_its_valid_round_quorum_is_known() {
    let mine = block(1);
    let mut node = Node::start();
    node.vote(&[1, 2, 3], vote(VoteKind::Prevote, 3, Some(&mine), Some(1)));
    node.propose(3, &mine, None);
    assert_eq!(node.state.round, 3);
    assert_eq!(node.state.locked(), None, "they give a reason that nobody has seen");
    node.vote(&[1, 2, 3], vote(VoteKind::Prevote, 1, Some(&mine), None));
    assert_eq!(node.state.locked(), Some((3, mine.id())));
}

#[test]
fn votes_and_lock_survive_restart() {
    let (mine, other) = (block(1), block(2));
    let mut node = Node::start();
    node.propose(0, &mine, None);
    assert_eq!(node.votes(), [vote(VoteKind::Prevote, 0, Some(&mine), None)]);
    node.boot();
    node.propose(0, &other, None);
    assert_eq!(node.votes(), []);
    node.timeout(Timer::Resend);
    assert_eq!(node.votes(), [vote(VoteKind::Prevote, 0, Some(&mine), None)]);
    node.vote(&[1, 2], vote(VoteKind::Prevote, 0, Some(&mine), None));
    node.boot();
    assert_eq!(node.state.locked(), None, "the block came after the crash, from nobody");
    node.propose(0, &mine, None);
    node.vote(&[1, 2], vote(VoteKind::Prevote, 0, Some(&mine), None));
    assert_eq!(node.state.locked(), Some((0, mine.id())));
    node.boot();
    assert_eq!(node.state.locked(), Some((0, mine.id())));
}

#[test]
fn only_double_votes_and_lock_violations_are_evidence() {
    let (a, b) = (block(1), block(2));
    let prevote = |round, block, reason| vote(VoteKind::Prevote, round, block, reason);
    let precommit = |round, block| vote(VoteKind::Precommit, round, block, None);
    for (first, second) in [
        (prevote(0, Some(&*a), None), prevote(0, Some(&*b), None)),
        (prevote(0, Some(&*a), None), prevote(0, None, None)),
        (precommit(2, Some(&*a)), precommit(2, Some(&*b))),
        (precommit(1, Some(&*a)), prevote(2, Some(&*b), None)),
        (precommit(1, Some(&*a)), prevote(3, Some(&*b), Some(0))),
    ] {
        assert!(convicting(&first, &second).is_some(), "{first:?} {second:?}");
        assert_eq!(convicting(&first, &second), convicting(&second, &first));
    }
    for (first, second) in [
        (prevote(0, Some(&*a), None), prevote(0, Some(&*a), None)),
        (prevote(0, Some(&*a), None), precommit(0, None)),
        (prevote(0, Some(&*a), None), prevote(1, Some(&*b), None)),
        (precommit(1, Some(&*a)), prevote(2, Some(&*a), None)),
        (precommit(1, Some(&*a)), prevote(2, None, None)),
        (precommit(1, Some(&*a)), prevote(2, Some(&*b), Some(1))),
        (precommit(1, None), prevote(2, Some(&*b), None)),
        (precommit(1, Some(&*a)), prevote(0, Some(&*b), None)),
        (precommit(1, Some(&*a)), precommit(2, Some(&*b))),
    ] {
        assert_eq!(convicting(&first, &second), None, "{first:?} {second:?}");
    }
    let other_height = Vote { height: 2, ..prevote(0, Some(&b), None) };
    assert_eq!(convicting(&prevote(0, Some(&a), None), &other_height), None);
}

#[test]
fn relays_proposer_vote_that_conflicts_with_decision() {
    let (proposed, decided) = (block(1), block(2));
    let mut node = Node::start();
    node.propose(0, &proposed, None);
    node.vote(&[1], vote(VoteKind::Prevote, 0, Some(&proposed), None));
    let precommit = vote(VoteKind::Precommit, 0, Some(&decided), None);
    let votes = [1, 2, 3].map(|by| sign(Address::Node(by), precommit)).into();
    let commit = Arc::new(Commit { block: Arc::clone(&decided), round: 0, votes });
    node.deliver(2, Message::Decisions([commit].into()));
    assert_eq!(node.state.height(), 2);
    let shown = node.effects.iter().filter_map(|effect| match effect {
        Effect::Send { to, msg: Message::Vote(signed) } => {
            Some((*to, signed.signer(), *signed.value()))
        }
        _ => None,
    });
    let (proposer, lie) = (Address::Node(1), vote(VoteKind::Prevote, 0, Some(&proposed), None));
    let expected = [2, 3].map(|to| (Address::Node(to), proposer, lie));
    assert_eq!(shown.collect::<Vec<_>>(), expected);
}

#[test]
fn omitted_valid_round_cannot_frame_relocked_validator() {
    // The validator locks block `first` in round 0, then legitimately moves its lock to block
    // `second` in round 2. In round 4, `second` is proposed as a new block, with no `validRound`.
    // The validator prevotes it, and that prevote must not count as evidence that it broke its lock
    // on `first`.
    let (first, second) = (block(1), block(2));
    let mut node = Node::locked(&first);
    let mut votes_cast = vec![vote(VoteKind::Precommit, 0, Some(&first), None)];
    node.vote(&[1, 2, 3], vote(VoteKind::Prevote, 1, Some(&second), None));
    node.timeout(Timer::Propose);
    node.vote(&[1, 2, 3], vote(VoteKind::Precommit, 1, None, None));
    node.timeout(Timer::Precommit);
    node.propose(2, &second, Some(1));
    votes_cast.extend(node.votes());
    node.vote(&[1, 2], vote(VoteKind::Prevote, 2, Some(&second), Some(1)));
    votes_cast.extend(node.votes());
    assert_eq!(node.state.locked(), Some((2, second.id())));
    node.vote(&[1, 2, 3], vote(VoteKind::Precommit, 2, None, None));
    node.timeout(Timer::Precommit);
    // Advance to round 4, in which `n1` proposes. Round 3 is of no use here, because its proposer
    // is the validator under test.
    node.vote(&[1, 2, 3], vote(VoteKind::Precommit, 3, None, None));
    node.timeout(Timer::Precommit);
    assert_eq!(node.state.round, 4);
    node.propose(4, &second, None);
    votes_cast.extend(node.votes());
    assert_eq!(votes_cast.last(), Some(&vote(VoteKind::Prevote, 4, Some(&second), Some(2))));
    for (k, a) in votes_cast.iter().enumerate() {
        assert!(votes_cast[k..].iter().all(|b| convicting(a, b).is_none()), "{votes_cast:?}");
    }
}

#[test]
fn one_byzantine_validator_cannot_exhaust_memory_or_force_round_skip() {
    let mut node = Node::start();
    for k in 0..10_000 {
        let round = mix(k) >> (k % 64);
        let invented = BlockId(mix(k));
        let kind = [VoteKind::Prevote, VoteKind::Precommit][(k % 2) as usize];
        let lie = Vote { kind, height: 1, round, block: Some(invented), reason: None };
        node.vote(&[3], lie);
        node.vote(&[3], Vote { height: mix(k) % 4, ..lie });
    }
    assert_eq!(node.state.round, 0, "one is not more than may lie");
    assert!(node.state.rounds.iter().count() <= 200);
    assert!(node.state.early.len() <= 10);
    // Byzantine `n3` already claims a later round. A round 7 vote from `n1` makes two validators
    // (`f + 1`) that have reached round 7, so the validator under test skips to it.
    node.vote(&[1], vote(VoteKind::Prevote, 7, None, None));
    assert_eq!(node.state.round, 7);
}

#[test]
fn timeouts_grow_and_proposers_rotate() {
    let t = Tendermint::new(4, TendermintSpec::default());
    let waits: Vec<Span> = (0..4).map(|round| *t.round_timeout(round).start()).collect();
    assert_eq!(waits, [100, 150, 200, 250].map(Span::millis));
    assert_eq!(*t.round_timeout(u64::MAX).end(), TIMER_MAX);
    let turns: Vec<u16> = (1..=5).map(|height| t.proposer(height, 0)).collect();
    assert_eq!(turns, [1, 2, 3, 4, 1]);
    assert_eq!(t.proposer(1, 2), 3);
}

#[test]
fn forged_votes_are_self_signed_and_corrupted_votes_fail_verification() {
    let mine = block(1);
    let state = State::new(4);
    let honest = Message::Vote(sign(ME, vote(VoteKind::Prevote, 0, Some(&mine), None)));
    for lie_kind in [LieKind::Opposite, LieKind::Value] {
        let byzantine = ByzantineSigner::new(ME, lie_kind, Vec::new());
        let lie = byzantine::forge(&state, &honest, &byzantine).expect("it has words for a vote");
        let Message::Vote(signed) = &lie else { panic!("{lie:?}") };
        assert_eq!(signed.signer(), ME);
        assert_ne!(lie, honest);
    }
    let other = Message::Vote(sign(Address::Node(1), vote(VoteKind::Prevote, 0, None, None)));
    let byzantine = ByzantineSigner::new(ME, LieKind::Opposite, Vec::new());
    assert_eq!(byzantine::forge(&state, &other, &byzantine), None);
    let mut msg = honest;
    assert!(Tendermint::flip(Flip::Msg(&mut msg), 3));
    let mut node = Node::start();
    node.deliver(1, msg);
    let dropped = |effect: &Effect<_>| {
        matches!(effect, Effect::Note(ProtocolEvent::Contained { by: "signature", .. }))
    };
    assert!(node.effects.iter().any(dropped));
}

#[test]
fn corrupt_block_is_discarded_on_restart() {
    let mine = block(1);
    let mut node = Node::start();
    node.propose(0, &mine, None);
    node.vote(&[1, 2], vote(VoteKind::Prevote, 0, Some(&mine), None));
    node.vote(&[1, 2], vote(VoteKind::Precommit, 0, Some(&mine), None));
    assert_eq!((node.state.height(), node.disk.chain.len()), (2, 1));
    node.boot();
    assert_eq!(node.state.height(), 2);
    assert!(Tendermint::flip(Flip::Stable(&mut node.disk), 9));
    node.boot();
    assert_eq!((node.state.height(), node.state.slots), (1, 0));
}

#[test]
fn lock_is_restored_once_corrupt_blocks_are_fetched_again() {
    let (first, mut node) = (block(1), Node::start());
    node.propose(0, &first, None);
    node.vote(&[1, 2, 3], vote(VoteKind::Precommit, 0, Some(&first), None));
    let commit = Arc::clone(&node.disk.chain[0]);
    let second = Block::new(2, first.id(), 0, [request(2)].into());
    let proposal = Proposal { height: 2, round: 0, block: Arc::clone(&second), valid_round: None };
    node.deliver(2, Message::Propose(sign(Address::Node(2), proposal)));
    node.vote(&[1, 2], Vote { height: 2, ..vote(VoteKind::Prevote, 0, Some(&second), None) });
    assert!(Tendermint::flip(Flip::Stable(&mut node.disk), 9));
    node.boot();
    node.propose(0, &block(3), None);
    assert_eq!((node.state.height(), node.votes()), (1, vec![]));
    node.deliver(1, Message::Decisions([commit].into()));
    assert_eq!((node.state.phase, node.state.locked()), (Phase::Precommit, Some((0, second.id()))));
}
