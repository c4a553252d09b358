//! Tests that the quorum which the screens show is the one that each protocol uses.

use faultlab_lab::{RunCommand, Scenario, Session, read_scenario};
use faultlab_protocols::faults::{FaultSpec, Target};
use faultlab_sim::{Address, ClientReport, EventKind, Instant, Op, Outcome, Span};

/// The protocols that have a quorum, and the settings that change its size, each with the smallest
/// cluster in which it can commit.
const PROTOCOLS: &[(&str, u16)] = &[
    ("Raft()", 1),
    ("Paxos()", 1),
    ("MultiPaxos()", 1),
    ("MultiPaxos(prepare_quorum: 4, accept_quorum: 2, disjoint_quorums: true)", 4),
    ("QuorumStore()", 1),
    ("QuorumStore(read: 3, write: 2)", 3),
    ("QuorumStore(read: 3, write: 2, ask_first: false)", 3),
    ("QuorumStore(sloppy: true)", 1),
    ("PrimaryBackup()", 2),
    ("PrimaryBackup(copy_first: false)", 2),
    ("PrimaryBackup(copy_first: false, semi_sync: true)", 3),
    ("TwoPhaseCommit()", 2),
    ("ThreePhaseCommit()", 2),
    ("Pbft()", 1),
    ("Tendermint()", 4),
    ("HotStuff()", 4),
];

/// Crashes all voters but `running`, sparing the leader, and returns whether a write that starts
/// afterwards succeeds.
fn commits(scenario: &Scenario, running: usize) -> bool {
    let mut session = Session::new(scenario.clone(), 1);
    // Single-decree Paxos commits only its first write. The others need time to elect a leader.
    if scenario.protocol.entry().name != "paxos" {
        session.advance_to(Instant(1_000_000), u64::MAX);
    }
    let scene = session.snapshot();
    let (addresses, _) = scenario.quorum(true);
    let mut voters: Vec<_> =
        scene.nodes.iter().filter(|it| addresses.contains(&it.address)).collect();
    voters.sort_by_key(|node| !node.status.role.is_leading());
    for node in &voters[running..] {
        let fault = FaultSpec::CrashStop { node: Target::Node(node.address) };
        session.apply(RunCommand::Inject { fault, heal_after: None });
    }
    let mut started: Vec<(Address, u32)> = Vec::new();
    let (mut next, end) = (session.next_record(), session.clock() + Span::secs(8));
    while session.clock() < end && session.step() {
        while next < session.next_record() {
            match session.record(next).map(|record| &record.what) {
                Some(EventKind::Client(ClientReport::Called { call, op: Op::Write { .. } })) => {
                    started.push((call.client, call.serial));
                }
                Some(EventKind::Client(ClientReport::Returned {
                    call,
                    outcome: Outcome::Written,
                    ..
                })) if started.contains(&(call.client, call.serial)) => return true,
                _ => {}
            }
            next.0 += 1;
        }
    }
    false
}

#[test]
#[ignore = "slow"]
fn a_write_commits_with_exactly_the_quorum_and_not_with_one_node_fewer() {
    let mut wrong = Vec::new();
    for (protocol, fewest) in PROTOCOLS {
        for nodes in *fewest..=13 {
            let text = format!(
                "(title: \"t\", protocol: {protocol}, nodes: {nodes}, \
                 workload: Register(clients: 3, rate_per_second: 10, keys: 20))"
            );
            let scenario = read_scenario("t", &text).unwrap_or_else(|report| panic!("{report}"));
            let (_, needed) = scenario.quorum(true);
            let found = [needed, needed - 1].map(|running| commits(&scenario, running));
            if found != [true, false] {
                wrong.push(format!("{protocol}, {needed} of {nodes} nodes: {found:?}"));
            }
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}
