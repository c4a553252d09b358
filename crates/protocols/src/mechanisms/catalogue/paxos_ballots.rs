//! Paxos mechanisms that ensure that only one value is chosen.

use crate::mechanisms::Mechanism;

const PAXOS: &str = "L. Lamport, Paxos Made Simple, 2001";

/// The Paxos mechanisms.
pub static BALLOTS: [Mechanism; 4] = [
    Mechanism {
        name: "ballot check",
        contains: "Stale proposals: an acceptor rejects a ballot lower than the one it promised, \
                   and replies to a finished round are ignored.",
        does_not_contain: "An acceptor that loses or misreports its promise.",
        costs: "One number in each message, and a disk write before each promise.",
        source: PAXOS,
        switch: None,
    },
    Mechanism {
        name: "adopted value",
        contains: "A conflicting decision: a proposer adopts the accepted value with the highest \
                   ballot, since that value may already be chosen.",
        does_not_contain: "A value that no acceptor in its quorum reports, because they lost it or deny it.",
        costs: "A proposer may have to propose another node's value.",
        source: PAXOS,
        switch: None,
    },
    Mechanism {
        name: "learning quorum",
        contains: "An acceptor that fabricates a value: a learner learns only what a quorum has \
                   accepted.",
        does_not_contain: "A Byzantine proposer that misreports the chosen value, and a Byzantine quorum.",
        costs: "Learners wait for the slowest node of the quorum.",
        source: PAXOS,
        switch: Some("learn_by_quorum"),
    },
    Mechanism {
        name: "back-off",
        contains: "Duelling proposers: a preempted proposer waits for a random time, longer after \
                   each attempt.",
        does_not_contain: "An adversarial network that times its delays to keep the duel going.",
        costs: "Added latency when there is no competing proposer.",
        source: PAXOS,
        switch: Some("back_off"),
    },
];
