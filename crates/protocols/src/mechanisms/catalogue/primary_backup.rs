//! Mechanisms of primary-backup replication: leases, fencing tokens and safe failover.

use crate::mechanisms::Mechanism;

const PRIMARY_BACKUP: &str = "N. Budhiraja, K. Marzullo, F. Schneider and S. Toueg, The \
                              primary-backup approach, in Distributed systems, 1993";

/// The primary-backup mechanisms.
pub static LEASES: [Mechanism; 5] = [
    Mechanism {
        name: "lease",
        contains: "A lock whose holder has crashed: the lease expires, and a holder that checks \
                   its clock stops before its successor starts.",
        does_not_contain: "A holder that pauses between the check and the write, and clocks that jump or \
                 drift by more than the margin.",
        costs: "There is no primary until the old lease expires, and the holder has to keep \
                renewing it.",
        source: "C. Gray and D. Cheriton, Leases: an efficient fault-tolerant mechanism for \
                 distributed file cache consistency, SOSP 1989",
        switch: Some("check_lease"),
    },
    Mechanism {
        name: "fencing token",
        contains: "Stale writes: each lease has a higher token, each write carries it, and the \
                   store rejects a token lower than one it has seen.",
        does_not_contain: "Reads that never reach the store, a lock server that loses its counter, and a \
                 store that doesn't check.",
        costs: "One number in each write, and one on each replica's disk.",
        source: "M. Burrows, The Chubby lock service for loosely-coupled distributed systems, OSDI \
                 2006, where it is called a sequencer",
        switch: Some("fencing"),
    },
    Mechanism {
        name: "catch-up",
        contains: "A new primary with stale data: before it serves clients, it fetches the latest \
                   state from a majority.",
        does_not_contain: "The loss of a majority of disks.",
        costs: "A round trip and a state transfer before the first request is served.",
        source: PRIMARY_BACKUP,
        switch: Some("catch_up"),
    },
    Mechanism {
        name: "synchronous replication",
        contains: "Losing acknowledged writes in a failover: a write is acknowledged only once a \
                   majority of replicas has it.",
        does_not_contain: "The loss of a majority of disks.",
        costs: "A round trip to the backups on each write, and no writes without a majority.",
        source: PRIMARY_BACKUP,
        switch: Some("copy_first"),
    },
    Mechanism {
        name: "semi-synchronous replication",
        contains: "Losing acknowledged writes under asynchronous replication: the primary waits \
                   until one backup has each write.",
        does_not_contain: "The loss of the primary together with that backup.",
        costs: "A round trip to the fastest backup on each write.",
        source: "MariaDB documentation, Semisynchronous replication",
        switch: Some("semi_sync"),
    },
];
