//! What a replica still knows after a crash.

use super::*;
use crate::protocols::pbft::certificates::Decision;
use crate::protocols::pbft::message::Phase;

impl Node {
    /// Delivers a peer's commit certificate for a request that this replica has not voted for.
    fn learn(&mut self, view: u64, seq: u64, serial: u32) {
        let commit = |by| sign(by, statement(Phase::Commit, view, seq, serial));
        let commits = [1, 3, 4].map(commit).to_vec();
        let decision = Decision { view, seq, request: Some(request(serial)), commits };
        self.deliver(3, Message::Decision(Arc::new(decision)));
    }

    fn stabilise(&mut self, mark: CheckpointStatement) {
        for by in [1, 3, 4] {
            self.deliver(by, Message::Checkpoint(sign(by, mark)));
        }
    }

    /// Returns what the replica signs for a checkpoint of its current state.
    fn mark(&self) -> CheckpointStatement {
        Checkpoint::of(self.state.executed, &self.state.store).statement
    }
}

#[test]
fn votes_survive_a_crash() {
    let mut node = Node::start(2);
    node.deliver(1, Message::PrePrepare(order(0, 1, 7)));
    node.deliver(3, vote(3, Phase::Prepare, 0, 1, 7));
    node.step(Event::Timeout(Timer::View));
    node.restart();
    assert_eq!((node.state.view, node.state.active), (1, false));
    let change = node.state.changes.get(&2).expect("it asks for the view again").value();
    assert_eq!(change.prepared.len(), 1);
    node.deliver(1, Message::PrePrepare(order(0, 1, 8)));
    assert_eq!(node.votes_sent(Phase::Prepare), [], "it agreed to another before");
}

#[test]
fn both_signed_checkpoints_survive_a_crash() {
    let mut node = Node::start(2);
    (1..=4).for_each(|seq| node.decide(seq, seq as u32));
    let first = node.mark();
    (5..=8).for_each(|seq| node.learn(0, seq, seq as u32));
    let second = node.mark();
    node.restart();
    assert_eq!(node.state.executed, 0, "neither is known to be stable");
    for mark in [first, second] {
        node.stabilise(mark);
        assert_eq!((node.mark(), node.disk.checkpoint.statement), (mark, mark));
    }
    assert!(node.disk.slots.is_empty());
}

#[test]
fn crash_between_storing_the_proof_and_the_snapshot_loses_nothing() {
    let mut node = Node::start(2);
    (1..=4).for_each(|seq| node.decide(seq, seq as u32));
    let (mark, mut disk) = (node.mark(), node.disk.clone());
    node.stabilise(mark);
    Pbft::persist(&mut disk, &Delta::Proof(node.state.stable.clone()));
    node.disk = disk;
    node.restart();
    assert_eq!(node.mark(), mark);
}

#[test]
fn executed_request_replaces_a_conflicting_pre_prepare_for_good() {
    let mut node = Node::start(2);
    node.deliver(1, Message::PrePrepare(order(0, 1, 7)));
    (1..=4).for_each(|seq| node.learn(0, seq, seq as u32));
    let mark = node.mark();
    node.deliver(1, Message::PrePrepare(order(0, 2, 8)));
    node.restart();
    node.deliver(1, Message::PrePrepare(order(0, 1, 9)));
    assert_eq!(node.votes_sent(Phase::Prepare), [], "it voted for another request before");
    node.stabilise(mark);
    assert_eq!(node.mark(), mark);
}

#[test]
fn checkpoint_rebuilt_from_uncommitted_requests_is_discarded() {
    let mut node = Node::start(2);
    (1..=4).for_each(|seq| node.deliver(1, Message::PrePrepare(order(0, seq, seq as u32))));
    node.restart();
    node.stabilise(CheckpointStatement { seq: 4, digest: 9 });
    assert_eq!(
        (node.state.low_watermark(), node.state.executed, node.state.diverged),
        (4, 0, false)
    );
    assert!(node.state.checkpoints.is_empty());
}

#[test]
fn restarted_primary_orders_a_request_that_the_view_change_dropped() {
    let mut node = Node::start(2);
    (1..=2).for_each(|seq| node.deliver(1, Message::PrePrepare(order(0, seq, seq as u32))));
    node.deliver(2, new_view(1, [1, 3, 4].map(|by| change(by, 1, vec![])).to_vec()));
    // The crash loses the new primary's own pre-prepares.
    for seq in 1..=2 {
        node.disk.slots[&seq].order = Some(order(0, seq, seq as u32));
    }
    node.restart();
    node.deliver(3, Message::Request(request(2)));
    assert_eq!(node.state.slots[&2].order(2, 1), Some(digest(2)));
}
