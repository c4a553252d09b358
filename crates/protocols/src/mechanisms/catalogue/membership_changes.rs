//! Mechanisms that make cluster membership changes safe.

use crate::mechanisms::Mechanism;

const RAFT_THESIS: &str = "D. Ongaro, Consensus: bridging theory and practice, 2014, section 4.3";

/// The membership change mechanisms.
pub static MEMBERS: [Mechanism; 3] = [
    Mechanism {
        name: "commit before change",
        contains: "Two concurrent membership changes: a new leader commits an entry in its own \
                   term before it starts a change.",
        does_not_contain: "Two clusters that were bootstrapped separately.",
        costs: "A change waits for one commit after each election.",
        source: "D. Ongaro, Bug in single-server membership changes, raft-dev, 10 July 2015",
        switch: Some("commit_before_change"),
    },
    Mechanism {
        name: "joint consensus",
        contains: "Disjoint majorities while several members change at once: the transition needs \
                   a majority of both the old and the new configuration.",
        does_not_contain: "A configuration that never had a majority.",
        costs: "Two entries for each change, and no decision while either majority is missing.",
        source: RAFT_THESIS,
        switch: Some("joint_consensus"),
    },
    Mechanism {
        name: "wait to join",
        contains: "Split-brain at bootstrap: a new node starts no election until it has been added \
                   to the cluster.",
        does_not_contain: "A node that was started with the wrong configuration.",
        costs: "An operator has to add each new node.",
        source: "D. Ongaro, Consensus: bridging theory and practice, 2014, section 4.4",
        switch: Some("waits_to_join"),
    },
];
