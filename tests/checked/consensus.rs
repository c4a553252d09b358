//! Model checks of crash-tolerant consensus: Paxos and Multi-Paxos.

use faultlab::protocols::paxos::multi::{MultiPaxos, MultiPaxosSpec};
use faultlab::protocols::paxos::single::{Paxos, PaxosSpec};

use crate::model::{Checked, Limits, Pace};
use crate::{Search, caught, holds, write};

const PROPERTIES: &[&str] = &["agreement", "validity"];

/// Builds a Paxos model in which two proposers each propose a different value.
fn paxos(nodes: u16, spec: PaxosSpec) -> Checked<Paxos> {
    Checked {
        calls: vec![(vec![1], write(10)), (vec![2], write(20))],
        ..Checked::new(Paxos::new(nodes, spec), nodes, PROPERTIES)
    }
}

/// Explores every message order with three nodes, and also any one lost message with two nodes. No
/// timer fires, so each proposer proposes once.
#[test]
fn two_proposers_choose_one_value() {
    holds("paxos, three", paxos(3, PaxosSpec::default()), 130_000);
    let limits = Limits { losses: 1, ..Limits::default() };
    holds("paxos, two", Checked { limits, ..paxos(2, PaxosSpec::default()) }, 160);
}

#[test]
fn paxos_with_disjoint_quorums_chooses_two_values() {
    let apart = PaxosSpec {
        prepare_quorum: Some(1),
        accept_quorum: Some(1),
        disjoint_quorums: true,
        ..PaxosSpec::default()
    };
    caught("paxos, disjoint quorums", paxos(2, apart), Search::Near, "agreement");
}

#[test]
fn paxos_is_unsafe_with_an_amnesiac_or_byzantine_acceptor() {
    let limits = Limits { crashes: 1, ..Limits::default() };
    let three = paxos(3, PaxosSpec::default());
    let forgets = Checked { forgets: true, limits, ..three.clone() };
    caught("paxos, amnesia", forgets, Search::Near, "agreement");
    for property in PROPERTIES {
        let byzantine = Checked { liars: &[3], ..three.clone() };
        caught("paxos, a liar", byzantine, Search::Near, property);
    }
}

/// Builds a Multi-Paxos model with two clients, each of which sends its request to every node.
fn multi(nodes: u16, spec: MultiPaxosSpec) -> Checked<MultiPaxos> {
    let all: Vec<u16> = (1..=nodes).collect();
    Checked {
        calls: vec![(all.clone(), write(10)), (all, write(20))],
        ..Checked::new(MultiPaxos::new(nodes, spec), nodes, PROPERTIES)
    }
}

/// Explores every message order with two nodes, two timeouts and one crash.
#[test]
fn multi_paxos_is_safe_with_two_nodes() {
    let limits = Limits { timeouts: 2, crashes: 1, losses: 0 };
    holds("multi-paxos, two", Checked { limits, ..multi(2, MultiPaxosSpec::default()) }, 200_000);
}

/// Explores three nodes in synchronous rounds with one lost message, and either three timeouts or
/// two timeouts and a crash.
#[test]
fn multi_paxos_is_safe_with_three_nodes() {
    let rounds = Checked { pace: Pace::Lockstep, ..multi(3, MultiPaxosSpec::default()) };
    let limits = Limits { timeouts: 3, crashes: 0, losses: 1 };
    holds("multi-paxos, three", Checked { limits, ..rounds.clone() }, 70_000);
    let limits = Limits { timeouts: 2, crashes: 1, losses: 1 };
    holds("multi-paxos, three and a crash", Checked { limits, ..rounds }, 280_000);
}

/// Wiping the disk on a crash must violate agreement, with the same exploration bounds for which
/// three nodes with intact disks are safe.
#[test]
fn multi_paxos_is_unsafe_with_amnesia() {
    let limits = Limits { timeouts: 2, crashes: 1, losses: 1 };
    let rounds = Checked { pace: Pace::Lockstep, ..multi(3, MultiPaxosSpec::default()) };
    let forgets = Checked { forgets: true, limits, ..rounds };
    caught("multi-paxos, amnesia", forgets, Search::Near, "agreement");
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
    let model = Checked { limits, ..multi(2, apart) };
    caught("multi-paxos, disjoint quorums", model, Search::Near, "agreement");
}
