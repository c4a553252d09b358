//! Mechanisms that keep replicated logs consistent.

use crate::mechanisms::Mechanism;

const RAFT: &str = "D. Ongaro and J. Ousterhout, In search of an understandable consensus \
                    algorithm, 2014, section 5.3";

/// The log replication mechanisms.
pub static LOGS: [Mechanism; 2] = [
    Mechanism {
        name: "log check",
        contains: "Gaps and conflicting entries: a follower appends entries only if the preceding \
                   entry matches in index and term, even if messages were lost, duplicated or \
                   reordered.",
        does_not_contain: "An entry whose content changed while its index and term stayed the same.",
        costs: "Two numbers in each message, and a round trip for each step back.",
        source: RAFT,
        switch: None,
    },
    Mechanism {
        name: "log repair",
        contains: "Divergent logs: a follower replaces the entries that conflict with the leader's \
                   log.",
        does_not_contain: "It deletes whatever the leader lacks, committed or not. It's safe only because of \
                 the election restriction.",
        costs: "Entries are sent again.",
        source: RAFT,
        switch: None,
    },
];
