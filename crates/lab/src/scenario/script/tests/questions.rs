//! Situations that courses ask about, each with its answer.

use faultlab_protocols::workloads::register::value;
use faultlab_sim::{ClientReport, EventKind, Outcome};

use super::{act, file, is_safe, moment, read};
use crate::Session;

enum Answer {
    /// The last response has the value that this client wrote.
    Reads(u16),
    Acknowledged(usize),
    Held(usize),
    Leads(usize),
    Suspects,
    Unsafe,
}

const QUESTIONS: &[(&str, &str, &str, Answer)] = &[
    (
        "A participant that restarts after voting yes still commits",
        "TwoPhaseCommit(), nodes: 3",
        "c1 writes k1 at n1; hold Commit n1 -> n2; crash n2; restart n2; c2 reads k1 at n2",
        Answer::Reads(1),
    ),
    (
        "Promises from only half of the nodes allow two values",
        "Paxos(prepare_quorum: 2, accept_quorum: 2, disjoint_quorums: true), nodes: 4",
        "c1 writes k1 at n1; drop * * -> n3; drop * * -> n4; c2 writes k1 at n3; drop * * -> \
         n1; drop * * -> n2",
        Answer::Unsafe,
    ),
    (
        "Without Learn, a node finds the value by proposing",
        "Paxos(), nodes: 3",
        "c1 writes k1 at n1; drop Learn * -> *; c2 reads k1 at n3",
        Answer::Reads(1),
    ),
    (
        "Two proposers can both fail",
        "Paxos(), nodes: 3",
        "c1 writes k1 at n1; hold Accept n1 -> *; c2 writes k1 at n3; hold Accept n3 -> *; \
         deliver Accept n1 -> *; n1 fires back-off; hold Accept n1 -> *; deliver Accept n3 -> *",
        Answer::Acknowledged(0),
    ),
    (
        "Two proposers can both get a quorum of promises",
        "Paxos(), nodes: 3",
        "c1 writes k1 at n1; hold Accept n1 -> *; c2 writes k1 at n3; hold Accept n3 -> *",
        Answer::Held(4),
    ),
    (
        "Two-phase commit does not mask a crash",
        "TwoPhaseCommit(), nodes: 3",
        "crash n3; c1 writes k1 at n1; n1 times out",
        Answer::Acknowledged(0),
    ),
    (
        "A primary that gives two orders gets only one committed",
        "Pbft(), nodes: 4, faults: [(id: \"f\", at: \"0s\", fault: Equivocate(nodes: \
         Node(\"n1\")))]",
        "c1 writes k1 at n1; c2 writes k1 at n1",
        Answer::Acknowledged(1),
    ),
    (
        "A promise reports a value so that a later proposer keeps it",
        "Paxos(), nodes: 3",
        "c1 writes k1 at n1; drop * n1 -> n3; c2 writes k1 at n3; c3 reads k1 at n3",
        Answer::Reads(1),
    ),
    (
        "A value is chosen before its proposer knows",
        "Paxos(), nodes: 3",
        "c1 writes k1 at n1; drop Accepted * -> n1; crash n1; c2 writes k1 at n2; c3 reads k1 \
         at n2",
        Answer::Reads(1),
    ),
    (
        "An uncommitted entry is discarded",
        "Raft(), nodes: 3",
        "n1 times out; c1 writes k1 at n1; drop * n1 -> *; crash n1; n2 times out; c2 writes k1 \
         at n2; restart n1; n2 fires heartbeat; n1 times out; c3 reads k1 at n1",
        Answer::Reads(2),
    ),
    (
        "Two of five nodes commit nothing",
        "Raft(), nodes: 5",
        "n1 times out; crash n3; crash n4; crash n5; c1 writes k1 at n1; wait 1s",
        Answer::Acknowledged(0),
    ),
    (
        "A timeout must allow for clock drift",
        "PhiAccrual(detector: Fixed(\"1005ms\")), nodes: 2, faults: [(id: \"f\", at: \"0s\", \
         fault: ClockDrift(node: Node(\"n2\"), ppm: -10000))]",
        "wait 4s",
        Answer::Suspects,
    ),
    (
        "Two acceptances outlive their proposer",
        "Paxos(), nodes: 3",
        "c1 writes k1 at n1; drop Accept n1 -> n3; crash n1 after 1 Promise; c2 writes k1 at \
         n3; c3 reads k1 at n3",
        Answer::Reads(1),
    ),
    (
        "A crash between accepting and announcing loses nothing",
        "Paxos(), nodes: 3",
        "c1 writes k1 at n1; drop Learn n1 -> *; crash n1 after 1 Accepted; c2 writes k1 at n2; \
         c3 reads k1 at n2",
        Answer::Reads(1),
    ),
    (
        "A value that a majority holds from two ballots is not chosen",
        "Paxos(), nodes: 3",
        "c1 writes k1 at n1; drop Accept * -> *; c2 writes k1 at n2; drop * n2 -> n1; drop \
         Accept n2 -> n3; c3 writes k1 at n3; drop * n3 -> n2; drop Accept n3 -> n1; n2 times \
         out; drop * n2 -> n3; c3 reads k1 at n2",
        Answer::Reads(2),
    ),
    (
        "An acceptor must not forget its promise",
        "Paxos(), nodes: 3, disk: (durability: Wiped)",
        "c1 writes k1 at n1; hold Accept n1 -> *; c2 writes k1 at n3; drop * n3 -> n1; hold \
         Accept n3 -> n2; crash n2; restart n2; deliver Accept n1 -> n2; drop Learn * -> *; \
         deliver Accept n3 -> n2",
        Answer::Unsafe,
    ),
    (
        "In a given exchange, a value that no promise reports is lost",
        "Paxos(), nodes: 5",
        "c1 writes k1 at n1; hold Accept n1 -> *; deliver Accept n1 -> n2; c2 writes k1 at n5; \
         drop Prepare n5 -> n1; drop Prepare n5 -> n2; c3 reads k1 at n2",
        Answer::Reads(2),
    ),
    (
        "The first timeout need not win",
        "Raft(), nodes: 5",
        "n1 times out; hold RequestVote n1 -> *; n2 times out; deliver RequestVote n1 -> *",
        Answer::Leads(2),
    ),
    (
        "Paxos cannot replace two-phase commit, because a second proposal is no veto",
        "Paxos(), nodes: 3",
        "c1 writes k1 at n1; hold Accept n1 -> *; c2 writes k1 at n2; c3 reads k1 at n2",
        Answer::Reads(1),
    ),
    (
        "A newer last term beats a longer log",
        "Raft(), nodes: 3",
        "n1 starts in term 3 with log 1 1 1 1; n2 starts in term 3 with log 1 2; n3 starts in \
         term 3 with log 1 3; n2 times out; n1 times out; n2 times out",
        Answer::Leads(2),
    ),
];

fn is_given(answer: &Answer, session: &Session) -> bool {
    let mut outcomes = session.newest_records().filter_map(|it| match it.what {
        EventKind::Client(ClientReport::Returned { outcome, .. }) => Some(outcome),
        _ => None,
    });
    match *answer {
        Answer::Unsafe => !is_safe(session),
        _ if !is_safe(session) => false,
        Answer::Reads(client) => outcomes.next() == Some(Outcome::Read(Some(value(client, 1)))),
        Answer::Acknowledged(count) => {
            outcomes.filter(|it| *it == Outcome::Written).count() == count
        }
        Answer::Held(count) => session.waiting().len() == count,
        Answer::Leads(node) => session.snapshot().nodes[node - 1].status.role.is_leading(),
        Answer::Suspects => session
            .signals()
            .filter_map(|it| it.raised())
            .any(|it| it.property == "false suspicion"),
    }
}

#[test]
fn each_question_is_answered_in_fifteen_lines() {
    let wrong = QUESTIONS.iter().filter_map(|(question, settings, script, answer)| {
        let session = act(read(&file(settings, script)), 1);
        let is_right = session.scenario().script.len() <= 15
            && session.idle_line().is_none()
            && is_given(answer, &session);
        (!is_right).then(|| (*question, session.idle_line()))
    });
    assert_eq!(wrong.collect::<Vec<_>>(), []);
}

#[test]
fn only_a_c_and_d_of_figure_7_can_be_elected() {
    let winners = (2..=7).filter(|node| {
        let mut scenario = read(moment("raft-figure-7"));
        scenario.script.truncate(9);
        scenario.script.push(format!("n{node} times out").into());
        is_given(&Answer::Leads(*node), &act(scenario, 1))
    });
    assert_eq!(winners.collect::<Vec<_>>(), [2, 4, 5]);
}
