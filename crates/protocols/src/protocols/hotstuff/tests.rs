//! Single-replica tests for rules that a full cluster rarely exercises. Cluster tests are in
//! `tests/transcripts`.

use std::sync::Arc;

use faultlab_sim::rng::{Identity, KeyedRng, mix};
use faultlab_sim::{CallId, Effect, Instant, LieKind, Op, Signed, WriteId};

use super::message::{Branch, Certificate, Entry, Phase, TimeoutVote, Vote};
use super::*;
use crate::protocols::common::blocks_and_mempool::{Block, BlockId, Request};

/// Test harness for replica `n4` in a cluster of four. Records the effects, such as sent messages,
/// of the last event that it handled.
struct Node {
    h: HotStuff,
    state: State,
    written: u64,
    disk: Stable,
    effects: Vec<Effect<HotStuff>>,
}

const ME: Address = Address::Node(4);

/// Signs `value` as `by`, which may be any node or client.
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

/// Creates a block with one write request.
fn block(below: Option<&Block>, serial: u32) -> Arc<Block> {
    let height = below.map_or(1, |below| below.height() + 1);
    let parent = below.map_or(BlockId::GENESIS, Block::id);
    Block::new(height, parent, 0, [request(serial)].into())
}

/// Creates a certificate with votes from `n1` to `n3`.
fn certificate(phase: Phase, view: u64, block: &Arc<Block>) -> Arc<Certificate> {
    let vote = Vote { phase, view, block: block.id() };
    let votes = (1..=3).map(|k| sign(Address::Node(k), vote)).collect();
    Arc::new(Certificate { phase, view, block: Arc::clone(block), votes })
}

fn timeout_certificate(view: u64) -> Entry {
    Entry::Wished((1..=3).map(|k| sign(Address::Node(k), TimeoutVote { view })).collect())
}

impl Node {
    fn start() -> Node {
        let h = HotStuff::new(4, HotStuffSpec::default());
        let (state, disk) = (State::new(4), Stable::default());
        let mut node = Node { h, state, written: 0, disk, effects: Vec::new() };
        node.boot();
        node
    }

    fn out(&self) -> Outbox<HotStuff> {
        Outbox::new(ME, Instant::ZERO, KeyedRng::new(1), Identity(0), WriteId(self.written))
    }

    /// Boots the replica from its disk.
    fn boot(&mut self) {
        let mut out = self.out();
        self.state = self.h.boot(ME, Some(&self.disk), &mut out);
        self.apply_effects(out);
    }

    fn apply_effects(&mut self, mut out: Outbox<HotStuff>) {
        self.effects = out.drain().collect();
        for effect in &self.effects {
            if let Effect::Save(delta) = effect {
                self.written += 1;
                HotStuff::persist(&mut self.disk, delta);
            }
        }
    }

    fn deliver(&mut self, from: u16, msg: Message) {
        let mut out = self.out();
        let event = Event::Deliver { from: Address::Node(from), msg };
        self.h.step(&mut self.state, event, &mut out);
        self.apply_effects(out);
    }

    /// Delivers a proposal from the leader of `view`.
    fn propose(
        &mut self,
        view: u64,
        block: &Arc<Block>,
        high: Option<&Arc<Certificate>>,
        entry: Option<Entry>,
    ) {
        let (block, high, branch) = (Arc::clone(block), high.cloned(), Branch::default());
        let msg = Message::Prepare { view, block, high, branch, entry };
        self.deliver(self.h.leader(view), msg);
    }

    /// Delivers a timeout vote from each replica in `by`.
    fn time_out(&mut self, by: &[u16], view: u64) {
        for by in by {
            let wish = sign(Address::Node(*by), TimeoutVote { view });
            self.deliver(*by, Message::Timeout { vote: wish, height: self.state.height() });
        }
    }

    /// Iterates over the messages that the replica sent while handling the last event.
    fn sent(&self) -> impl Iterator<Item = &Message> {
        self.effects.iter().filter_map(|effect| match effect {
            Effect::Send { msg, .. } => Some(msg),
            _ => None,
        })
    }

    fn certified(&mut self, phase: Phase, view: u64, block: &Arc<Block>) {
        let certificate = certificate(phase, view, block);
        self.deliver(self.h.leader(view), Message::Certified(certificate));
    }

    /// Returns the view and phase of each vote that the replica sent while handling the last event.
    fn voted(&self) -> Vec<(u64, Phase)> {
        let cast = |effect: &Effect<HotStuff>| match effect {
            Effect::Send { msg: Message::Vote(signed), .. } => {
                Some((signed.value().view, signed.value().phase))
            }
            _ => None,
        };
        self.effects.iter().filter_map(cast).collect()
    }

    /// Returns a replica that locked on the block `on` in view 1.
    fn locked(on: &Arc<Block>) -> Node {
        let mut node = Node::start();
        node.propose(1, on, None, None);
        assert_eq!(node.voted(), [(1, Phase::Prepare)]);
        node.certified(Phase::Prepare, 1, on);
        assert_eq!(node.voted(), [(1, Phase::PreCommit)]);
        node.certified(Phase::PreCommit, 1, on);
        assert_eq!(node.voted(), [(1, Phase::Commit)]);
        node
    }
}

#[test]
fn locked_replica_votes_only_for_extensions_of_its_block() {
    let (mine, other) = (block(None, 1), block(None, 2));
    let mut node = Node::locked(&mine);
    node.propose(2, &other, None, Some(timeout_certificate(1)));
    assert_eq!((node.state.view, node.voted()), (2, vec![]));
    let contained = |effect: &Effect<_>| {
        matches!(
            effect,
            Effect::Note(ProtocolEvent::Contained { by: "lock", from: Address::Node(2) })
        )
    };
    assert!(node.effects.iter().any(contained));
    // A proposal that extends the locked block is safe.
    let mut node = Node::locked(&mine);
    let high = certificate(Phase::Prepare, 1, &mine);
    node.propose(2, &block(Some(&mine), 3), Some(&high), Some(timeout_certificate(1)));
    assert_eq!(node.voted(), [(2, Phase::Prepare)]);
}

#[test]
fn newer_certificate_overrides_the_lock() {
    let (mine, other) = (block(None, 1), block(None, 2));
    let mut node = Node::locked(&mine);
    let newer = certificate(Phase::Prepare, 2, &other);
    node.propose(3, &block(Some(&other), 3), Some(&newer), Some(timeout_certificate(2)));
    assert_eq!(node.voted(), [(3, Phase::Prepare)]);
    // Only a certificate newer than the lock overrides it. The lock and this certificate for
    // another block are both from view 1, so the replica must not vote.
    let mut node = Node::locked(&mine);
    let same = certificate(Phase::Prepare, 1, &other);
    node.propose(3, &block(Some(&other), 3), Some(&same), Some(timeout_certificate(2)));
    assert_eq!((node.state.view, node.voted()), (3, vec![]));
}

#[test]
fn certificate_needs_matching_votes_from_three_distinct_replicas() {
    let (mine, other) = (block(None, 1), block(None, 2));
    let good = certificate(Phase::Prepare, 1, &mine);
    assert!(good.is_proven(4, 3));
    let two = Certificate { votes: good.votes[..2].into(), ..(*good).clone() };
    let first = good.votes[0];
    let one = Certificate { votes: [first, first, first].into(), ..(*good).clone() };
    let view = Certificate { view: 2, ..(*good).clone() };
    let stolen = Certificate { block: Arc::clone(&other), ..(*good).clone() };
    let phase = Certificate { phase: Phase::Commit, ..(*good).clone() };
    let vote = *first.value();
    let stranger = [first, good.votes[1], sign(Address::Node(5), vote)];
    let outside = Certificate { votes: stranger.into(), ..(*good).clone() };
    for bad in [two, one, view, stolen, phase, outside] {
        assert!(!bad.is_proven(4, 3), "{bad:?}");
        let mut node = Node::start();
        node.deliver(1, Message::Certified(Arc::new(bad)));
        assert_eq!((node.voted(), node.state.height()), (vec![], 0));
    }
}

#[test]
fn replica_votes_once_per_phase_across_restarts() {
    let (mine, other) = (block(None, 1), block(None, 2));
    let mut node = Node::start();
    node.propose(1, &mine, None, None);
    node.boot();
    node.propose(1, &other, None, None);
    assert_eq!(node.voted(), []);
    node.certified(Phase::Prepare, 1, &mine);
    assert_eq!(node.voted(), [(1, Phase::PreCommit)]);
    node.certified(Phase::PreCommit, 1, &mine);
    node.boot();
    assert_eq!(
        node.state.voting_state.locked.as_ref().map(|lock| lock.block.id()),
        Some(mine.id())
    );
    node.certified(Phase::PreCommit, 1, &mine);
    assert_eq!(node.voted(), []);
}

#[test]
fn a_later_view_is_entered_by_proof_alone() {
    let mine = block(None, 1);
    let mut node = Node::start();
    node.propose(5, &mine, None, None);
    assert_eq!((node.state.view, node.voted()), (1, vec![]));
    // Move the replica to view 5 with three timeout votes for view 4. Even then, it must not vote
    // for the view 5 proposal delivered above, which carried no proof that view 5 had begun.
    for k in 1..=3 {
        let wish = sign(Address::Node(k), TimeoutVote { view: 4 });
        node.deliver(k, Message::Timeout { vote: wish, height: 0 });
    }
    assert_eq!((node.state.view, node.voted()), (5, vec![]));
    let wrong = Entry::Wished([sign(Address::Node(1), TimeoutVote { view: 8 })].into());
    node.propose(9, &mine, None, Some(wrong));
    assert_eq!(node.state.view, 5);
    // One Byzantine timeout vote must not make this replica change view or send a timeout vote of
    // its own.
    let wish = sign(Address::Node(2), TimeoutVote { view: u64::MAX });
    node.deliver(2, Message::Timeout { vote: wish, height: u64::MAX });
    assert_eq!((node.state.view, node.state.has_sent_timeout), (5, false));
}

#[test]
fn missing_blocks_of_a_decision_are_fetched() {
    let first = block(None, 1);
    let second = block(Some(&first), 2);
    let mut node = Node::start();
    node.certified(Phase::Commit, 2, &second);
    let asked = |effect: &Effect<_>| {
        matches!(effect, Effect::Send { msg: Message::Fetch { height: 1 }, .. })
    };
    assert!(node.effects.iter().any(asked));
    assert_eq!((node.state.height(), node.state.view), (0, 3));
    let proof = Some(certificate(Phase::Commit, 2, &second));
    let blocks: Branch = [first, second].into();
    node.deliver(1, Message::Decided { blocks: Arc::clone(&blocks), proof: None, entry: None });
    assert_eq!(node.state.height(), 0, "nothing proves it");
    node.deliver(1, Message::Decided { blocks, proof, entry: None });
    assert_eq!((node.state.height(), node.state.slots), (2, 2));
    node.boot();
    assert_eq!(node.state.height(), 2);
    assert!(HotStuff::flip(Flip::Stable(&mut node.disk), 0));
    node.boot();
    assert_eq!(node.state.height(), 0, "the second block no longer names the first as its parent");
}

#[test]
#[ignore = "slow"]
fn byzantine_messages_cannot_exhaust_memory() {
    let mut node = Node::start();
    for k in 0..2_000_u64 {
        let serial = (mix(k) as u32).max(1);
        let lie = Block::new(mix(k) % 400, BlockId(mix(k)), k, [request(serial)].into());
        let branch: Branch = (0..20).map(|j| lie.flipped(j)).collect();
        let view = mix(k) % 8;
        node.deliver(3, Message::NewView { view, high: None, branch: Arc::clone(&branch) });
        let (block, high, entry) = (lie, None, None);
        node.deliver(1, Message::Prepare { view, block, high, branch, entry });
    }
    assert!(node.state.tree.len() <= 256 && node.state.new_views.len() <= 4);
    assert_eq!(node.state.view, 1);
}

#[test]
fn divergent_chain_is_not_fetched_again() {
    let chain = |first: u32| {
        let mut blocks: Vec<Arc<Block>> = Vec::new();
        for serial in first..first + catch_up::CATCH_UP_BLOCKS_MAX as u32 {
            blocks.push(block(blocks.last().map(|below| &**below), serial));
        }
        let proof = blocks.last().map(|last| certificate(Phase::Commit, 40, last));
        Message::Decided { blocks: blocks.into(), proof, entry: None }
    };
    let asks = |node: &Node| {
        let fetch = |e: &&Effect<_>| matches!(e, Effect::Send { msg: Message::Fetch { .. }, .. });
        node.effects.iter().filter(fetch).count()
    };
    let mut node = Node::start();
    node.deliver(1, chain(1));
    assert_eq!((node.state.height(), asks(&node)), (catch_up::CATCH_UP_BLOCKS_MAX, 1));
    node.deliver(2, chain(101));
    assert_eq!((node.state.height(), asks(&node)), (catch_up::CATCH_UP_BLOCKS_MAX, 0));
}

#[test]
fn prepare_certificate_does_not_prove_the_next_view() {
    let first = block(None, 1);
    let mut node = Node::start();
    let high = certificate(Phase::Prepare, 1, &first);
    node.propose(2, &block(Some(&first), 2), Some(&high), None);
    assert_eq!((node.state.view, node.voted()), (1, vec![]));
}

#[test]
fn timeout_vote_counts_for_earlier_views() {
    let mut node = Node::start();
    node.time_out(&[1], 7);
    node.time_out(&[2], 1);
    assert_eq!(node.state.view, 2);
    assert_eq!(node.state.entry.as_ref().and_then(|entry| entry.view(4, 3)), Some(2));
}

#[test]
fn report_counts_timeout_votes_for_later_views() {
    let mut node = Node::start();
    node.time_out(&[1], 7);
    let mut out = node.out();
    node.h.step(&mut node.state, Event::Timeout(Timer::View), &mut out);
    assert_eq!((node.state.view, node.state.has_sent_timeout), (1, true));
    let rows = node.h.report(&node.state, 0).rows;
    assert!(rows.contains(&("timeouts", "2 of 3 needed".to_owned())), "{rows:?}");
}

#[test]
fn replica_that_cannot_prove_its_view_times_out_in_it() {
    let mut node = Node::start();
    node.propose(2, &block(None, 1), None, Some(timeout_certificate(1)));
    node.time_out(&[1], 1);
    assert!(!node.state.has_sent_timeout);
    node.boot();
    node.time_out(&[1], 1);
    assert_eq!((node.state.view, node.state.has_sent_timeout), (2, true));
}

#[test]
fn restart_does_not_undo_many_failed_views() {
    let mut node = Node::start();
    for view in 1..=20 {
        node.time_out(&[1, 2], view);
    }
    node.boot();
    assert_eq!(node.state.view, 19);
}

#[test]
fn blocks_of_a_partly_written_decision_still_reach_peers() {
    let first = block(None, 1);
    let second = block(Some(&first), 2);
    let third = block(Some(&second), 3);
    let mut node = Node::start();
    node.certified(Phase::Commit, 1, &first);
    node.certified(Phase::Prepare, 2, &second);
    node.certified(Phase::Prepare, 3, &third);
    node.certified(Phase::Commit, 3, &third);
    // The crash loses the last write, which has the certificate that proves `second` too.
    node.disk.chain.pop_back();
    node.boot();
    let offers_second = |msg: &Message| match msg {
        Message::NewView { branch, .. } => branch.contains(&second),
        _ => false,
    };
    assert!(node.sent().any(offers_second));
    node.deliver(1, Message::Fetch { height: 1 });
    let proves_first = |msg: &Message| match msg {
        Message::Decided { proof: Some(proof), .. } => proof.block == first,
        _ => false,
    };
    assert!(node.sent().any(proves_first));
}

#[test]
fn long_undecided_branch_survives_a_restart() {
    let mut node = Node::start();
    let mut last: Option<Arc<Block>> = None;
    for view in 1..=299 {
        let next = block(last.as_deref(), view);
        node.certified(Phase::Prepare, view.into(), &next);
        last = Some(next);
    }
    node.boot();
    assert_eq!(node.state.open(), last.as_ref());
}
