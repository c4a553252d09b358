//! Mechanisms that preserve what a majority has acknowledged.

use crate::mechanisms::Mechanism;

/// The quorum and fsync mechanisms.
pub static PROMISES: [Mechanism; 2] = [
    Mechanism {
        name: "quorum",
        contains: "The failure of any minority: any two majorities share a node that knows what \
                   was committed.",
        does_not_contain: "The loss of a majority: the cluster can't commit anything, and if the disks are \
                 lost, so is committed data.",
        costs: "Tolerating f failures takes 2f + 1 nodes, and each decision takes a round trip.",
        source: "D. K. Gifford, Weighted voting for replicated data, SOSP 1979",
        switch: None,
    },
    Mechanism {
        name: "sync before speaking",
        contains: "Losing acknowledged state in a power failure: a node sends votes and acks only \
                   after fsync.",
        does_not_contain: "A disk that is wiped, or that confirms an fsync without making the data durable.",
        costs: "An fsync before every vote and every ack.",
        source: "D. Ongaro and J. Ousterhout, In search of an understandable consensus algorithm, \
                 2014, figure 2",
        switch: Some("sync_first"),
    },
];
