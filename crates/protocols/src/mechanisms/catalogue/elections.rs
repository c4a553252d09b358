//! Mechanisms that keep leader election safe and stable.

use crate::mechanisms::Mechanism;

const RAFT: &str = "D. Ongaro and J. Ousterhout, In search of an understandable consensus \
                    algorithm, 2014, section 5";
const RAFT_THESIS: &str = "D. Ongaro, Consensus: bridging theory and practice, 2014, section 9.6";

/// The leader election mechanisms.
pub static ELECTIONS: [Mechanism; 5] = [
    Mechanism {
        name: "term check",
        contains: "Messages from a leader or candidate with a stale term: nodes reject them, and \
                   the sender learns the current term.",
        does_not_contain: "A Byzantine node that misreports its term, and a stale leader that receives no \
                 replies.",
        costs: "One number in each message.",
        source: RAFT,
        switch: None,
    },
    Mechanism {
        name: "one vote a term",
        contains: "Two leaders in one term: any two majorities share a voter, and it votes only \
                   once.",
        does_not_contain: "A Byzantine voter, or one that loses its vote because its disk was wiped or not \
                 fsynced.",
        costs: "A disk write before each vote.",
        source: RAFT,
        switch: None,
    },
    Mechanism {
        name: "election restriction",
        contains: "Loss of committed entries: a node votes only for a candidate whose log is at \
                   least as up to date as its own.",
        does_not_contain: "A majority whose disks lost the entry.",
        costs: "Some healthy nodes can't win an election.",
        source: RAFT,
        switch: None,
    },
    Mechanism {
        name: "pre-vote",
        contains: "Disruption by a node that was partitioned: before it increments its term, it \
                   checks whether it could win.",
        does_not_contain: "A leader that can send but not receive: followers still get its heartbeats and \
                 refuse to replace it.",
        costs: "One more round in each election.",
        source: RAFT_THESIS,
        switch: Some("pre_vote"),
    },
    Mechanism {
        name: "check quorum",
        contains: "A leader that can't reach a majority: it steps down after an election timeout, \
                   which allows a failover.",
        does_not_contain: "Stale reads that it serves within that timeout, unless ReadIndex is on too.",
        costs: "A leader may step down during a burst of loss that it would have survived.",
        source: "D. Ongaro, Consensus: bridging theory and practice, 2014, section 6.2",
        switch: Some("check_quorum"),
    },
];
