//! Mechanisms that protect against data corruption and disk faults.

use crate::mechanisms::Mechanism;

/// The data integrity mechanisms.
pub static INTEGRITY: [Mechanism; 4] = [
    Mechanism {
        name: "checksum",
        contains: "Bit flips in transit or on disk: a corrupt message is dropped, and a node with \
                   a corrupt disk stays down.",
        does_not_contain: "Corruption before the checksum is computed, in a CPU core or in memory. A \
                 Byzantine node's checksums are valid too.",
        costs: "A few bytes and some CPU time for each message and each block.",
        source: "J. Stone and C. Partridge, When the CRC and TCP checksum disagree, SIGCOMM 2000",
        switch: Some("checksum"),
    },
    Mechanism {
        name: "scrub",
        contains: "Latent disk errors: the scrubber reads cold data and repairs it from a mirror \
                   before a restart depends on it.",
        does_not_contain: "Data that is read before the scrubber reaches it, and errors that the mirror has \
                 too.",
        costs: "A mirror, and constant reads of the whole disk.",
        source: "T. Schwarz et al., Disk scrubbing in large archival storage systems, MASCOTS 2004",
        switch: Some("scrub"),
    },
    Mechanism {
        name: "disk watchdog",
        contains: "A disk stall: the node shuts down if a write takes over a second, which \
                   triggers failover. Otherwise its heartbeats continue, and a leader that can't \
                   write stays leader.",
        does_not_contain: "A slow disk that still completes writes within a second, and a majority of bad \
                 disks.",
        costs: "One node: even a brief stall takes it out of the cluster.",
        source: "CockroachDB, whose process ends when its disk stalls for 20 seconds",
        switch: Some("disk_watchdog"),
    },
    Mechanism {
        name: "signature",
        contains: "Forged messages: a node can't attribute to another node a message that it \
                   didn't sign.",
        does_not_contain: "A node that signs two conflicting messages, and a value that was corrupt before \
                 it was signed.",
        costs: "A signature for each message, and a check of each signature.",
        source: "M. Castro and B. Liskov, Practical Byzantine fault tolerance, OSDI 1999",
        switch: None,
    },
];
