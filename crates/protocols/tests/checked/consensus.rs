//! Model checks of crash-tolerant consensus: Paxos, Multi-Paxos and Raft.

use faultlab_protocols::protocols::paxos::multi::{MultiPaxos, MultiPaxosSpec};
use faultlab_protocols::protocols::paxos::single::{Paxos, PaxosSpec};
use faultlab_protocols::protocols::raft::{Raft, RaftSpec, Timer};
use faultlab_sim::Op;

use crate::model::{LINEARIZABLE, Limits, ModelSpec, Pace};
use crate::{Search, assert_safe, assert_violates, write};

const PROPERTIES: &[&str] = &["agreement", "validity"];

/// Builds a Paxos model in which two proposers each propose a different value.
fn paxos(nodes: u16, spec: PaxosSpec) -> ModelSpec<Paxos> {
    ModelSpec {
        calls: vec![(vec![1], write(10)), (vec![2], write(20))],
        checks_invariants: true,
        ..ModelSpec::new(Paxos::new(nodes, spec), nodes, PROPERTIES)
    }
}

/// Explores every message order in two models: three nodes without message loss, and two nodes with
/// one lost message. No timer fires, so each proposer proposes once.
#[test]
#[ignore = "slow"]
fn two_proposers_choose_one_value() {
    assert_safe("paxos, three", paxos(3, PaxosSpec::default()), 130_000);
    let limits = Limits { losses: 1, ..Limits::default() };
    assert_safe("paxos, two", ModelSpec { limits, ..paxos(2, PaxosSpec::default()) }, 160);
}

#[test]
fn paxos_with_disjoint_quorums_chooses_two_values() {
    let apart = PaxosSpec {
        prepare_quorum: Some(1),
        accept_quorum: Some(1),
        disjoint_quorums: true,
        ..PaxosSpec::default()
    };
    assert_violates("paxos, disjoint quorums", paxos(2, apart), Search::BreadthFirst, "agreement");
}

#[test]
#[ignore = "slow"]
fn paxos_is_unsafe_with_an_amnesiac_or_byzantine_acceptor() {
    let limits = Limits { crashes: 1, ..Limits::default() };
    let three = paxos(3, PaxosSpec::default());
    let forgets = ModelSpec { wipes_disk: true, limits, ..three.clone() };
    assert_violates("paxos, amnesia", forgets, Search::BreadthFirst, "agreement");
    for property in PROPERTIES {
        let byzantine = ModelSpec { byzantine_nodes: &[3], ..three.clone() };
        assert_violates("paxos, a liar", byzantine, Search::BreadthFirst, property);
    }
}

/// Builds a Multi-Paxos model with two clients, each of which sends its request to every node.
fn multi(nodes: u16, spec: MultiPaxosSpec) -> ModelSpec<MultiPaxos> {
    let all: Vec<u16> = (1..=nodes).collect();
    ModelSpec {
        calls: vec![(all.clone(), write(10)), (all, write(20))],
        checks_invariants: true,
        ..ModelSpec::new(MultiPaxos::new(nodes, spec), nodes, PROPERTIES)
    }
}

/// Explores every message order with two nodes, two timeouts and one crash.
#[test]
#[ignore = "slow"]
fn multi_paxos_is_safe_with_two_nodes() {
    let limits = Limits { timeouts: 2, crashes: 1, losses: 0 };
    assert_safe(
        "multi-paxos, two",
        ModelSpec { limits, ..multi(2, MultiPaxosSpec::default()) },
        200_000,
    );
}

/// Checks two three-node models with synchronous message rounds and one lost message. The first
/// allows three timeouts, and the second allows two timeouts and a crash.
#[test]
#[ignore = "slow"]
fn multi_paxos_is_safe_with_three_nodes() {
    let rounds = ModelSpec { timing: Pace::Lockstep, ..multi(3, MultiPaxosSpec::default()) };
    let limits = Limits { timeouts: 3, crashes: 0, losses: 1 };
    assert_safe("multi-paxos, three", ModelSpec { limits, ..rounds.clone() }, 70_000);
    let limits = Limits { timeouts: 2, crashes: 1, losses: 1 };
    assert_safe("multi-paxos, three and a crash", ModelSpec { limits, ..rounds }, 280_000);
}

/// If a crash wipes the disk, Multi-Paxos must violate agreement. With intact disks, it is safe
/// within the same exploration bounds.
#[test]
#[ignore = "slow"]
fn multi_paxos_is_unsafe_with_amnesia() {
    let limits = Limits { timeouts: 2, crashes: 1, losses: 1 };
    let rounds = ModelSpec { timing: Pace::Lockstep, ..multi(3, MultiPaxosSpec::default()) };
    let forgets = ModelSpec { wipes_disk: true, limits, ..rounds };
    assert_violates("multi-paxos, amnesia", forgets, Search::BreadthFirst, "agreement");
}

#[test]
fn multi_paxos_logs_diverge_with_disjoint_quorums() {
    let apart = MultiPaxosSpec {
        prepare_quorum: Some(1),
        accept_quorum: Some(1),
        disjoint_quorums: true,
        ..MultiPaxosSpec::default()
    };
    let limits = Limits { timeouts: 2, ..Limits::default() };
    let model = ModelSpec { limits, ..multi(2, apart) };
    assert_violates("multi-paxos, disjoint quorums", model, Search::BreadthFirst, "agreement");
}

const RAFT_PROPERTIES: &[&str] = &[
    "election safety",
    "leader append-only",
    "log matching",
    "leader completeness",
    "state machine safety",
    LINEARIZABLE,
];
const READ: Op = Op::Read { key: 1 };

/// Builds a Raft model in which a write and then a read are sent to every node. Each timeout starts
/// an election, and only the read starts a further heartbeat round. Without `pre_vote` and
/// `check_quorum`, the time decides nothing.
fn raft(nodes: u16, spec: RaftSpec) -> ModelSpec<Raft> {
    let all: Vec<u16> = (1..=nodes).collect();
    ModelSpec {
        calls: vec![(all.clone(), write(10)), (all, READ)],
        checks_invariants: true,
        may_fire: |timer| *timer == Timer::Election,
        must_reach: |state| state.term > 1 && state.store.read(1).is_some(),
        ..ModelSpec::with_stopped_clock(Raft::new(nodes, spec), nodes, RAFT_PROPERTIES)
    }
}

/// Explores every message order with two nodes, two elections and one crash. A leader can restart
/// and be elected again while the messages of its first term are still in flight.
#[test]
#[ignore = "slow"]
fn raft_is_safe_with_two_nodes() {
    let limits = Limits { timeouts: 2, crashes: 1, losses: 0 };
    assert_safe("raft, two", ModelSpec { limits, ..raft(2, RaftSpec::default()) }, 380_000);
}

/// Builds a three-node model with synchronous message rounds and two elections. Three lost messages
/// are enough to hide the second election and the write from the first leader.
fn raft_with_stale_leader(spec: RaftSpec) -> ModelSpec<Raft> {
    let limits = Limits { timeouts: 2, crashes: 0, losses: 3 };
    ModelSpec { limits, timing: Pace::Lockstep, ..raft(3, spec) }
}

#[test]
#[ignore = "slow"]
fn raft_is_safe_with_a_stale_leader() {
    assert_safe("raft, three", raft_with_stale_leader(RaftSpec::default()), 200_000);
}

#[test]
#[ignore = "slow"]
fn raft_serves_a_stale_read_without_read_index() {
    let model = raft_with_stale_leader(RaftSpec { read_index: false, ..RaftSpec::default() });
    assert_violates("raft, local reads", model, Search::BreadthFirst, LINEARIZABLE);
}

#[test]
#[ignore = "slow"]
fn raft_elects_two_leaders_with_amnesia() {
    let limits = Limits { timeouts: 2, crashes: 1, losses: 0 };
    let three = raft(3, RaftSpec::default());
    let model = ModelSpec { calls: Vec::new(), wipes_disk: true, limits, ..three };
    assert_violates("raft, amnesia", model, Search::BreadthFirst, "election safety");
}
