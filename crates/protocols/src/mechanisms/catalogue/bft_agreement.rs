//! Mechanisms that protect agreement in the presence of Byzantine nodes.

use crate::mechanisms::Mechanism;

/// The Byzantine agreement mechanisms.
pub static AGREEMENTS: [Mechanism; 3] = [
    Mechanism {
        name: "hash chain",
        contains: "A block that is corrupt on disk or has the wrong parent: its hash doesn't match \
                   the agreed one.",
        does_not_contain: "Data that was corrupt before it was hashed, and values in memory.",
        costs: "A hash for each block, and a check on each read.",
        source: "S. Haber and W. S. Stornetta, How to time-stamp a digital document, 1991",
        switch: None,
    },
    Mechanism {
        name: "validity check",
        contains: "Proposals with a request that no client signed, or that was already executed.",
        does_not_contain: "A valid proposal that differs from replica to replica.",
        costs: "Each replica checks each request of each proposal.",
        source: "E. Buchman, J. Kwon and Z. Milosevic, The latest gossip on BFT consensus, 2018, \
                 algorithm 1, line 23",
        switch: None,
    },
    Mechanism {
        name: "lock",
        contains: "A conflicting decision: a validator that is locked on a value votes for no \
                   other, unless it sees a later quorum for one.",
        does_not_contain: "Validators that lose or ignore their lock, if they are a third or more.",
        costs: "A value that was locked but not decided has to be proposed again.",
        source: "C. Dwork, N. Lynch and L. Stockmeyer, Consensus in the presence of partial \
                 synchrony, 1988",
        switch: None,
    },
];
