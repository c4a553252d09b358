//! Mechanisms of gossip-based replication and membership protocols.

use crate::mechanisms::Mechanism;

const DEMERS: &str = "A. Demers et al., Epidemic algorithms for replicated database maintenance, \
                      PODC 1987";
const SWIM: &str = "A. Das, I. Gupta and A. Motivala, SWIM: scalable weakly-consistent \
                    infection-style process group membership protocol, DSN 2002";

/// The gossip and SWIM mechanisms.
pub static EPIDEMICS: [Mechanism; 6] = [
    Mechanism {
        name: "anti-entropy",
        contains: "Updates that rumours failed to deliver: two nodes compare their stores and \
                   reconcile the differences.",
        does_not_contain: "Isolated nodes. It also spreads corrupt updates if their version is the newest.",
        costs: "Periodic comparisons of whole stores, which are usually equal.",
        source: DEMERS,
        switch: Some("anti_entropy"),
    },
    Mechanism {
        name: "death certificate",
        contains: "Deleted items that are resurrected by a replica that missed the delete.",
        does_not_contain: "A replica that returns after the tombstone has expired.",
        costs: "A deleted item takes up space until its tombstone expires.",
        source: DEMERS,
        switch: Some("death_certificates"),
    },
    Mechanism {
        name: "update signature",
        contains: "Forged updates and bit flips: each update carries its client's signature, and \
                   nodes drop updates that fail the check.",
        does_not_contain: "A genuine old update with a forged version: clients don't sign versions.",
        costs: "A signature in each item and each message, and a check of each update.",
        source: "AWS, Amazon S3 availability event: July 20, 2008, for what it would have stopped",
        switch: Some("update_signatures"),
    },
    Mechanism {
        name: "suspicion",
        contains: "Members declared dead because of one lost message: a suspected member gets time \
                   to refute the suspicion.",
        does_not_contain: "A member that is paused or partitioned for longer than the suspicion timeout.",
        costs: "Dead members stay in the membership list until the timeout.",
        source: SWIM,
        switch: Some("suspicion"),
    },
    Mechanism {
        name: "reconnect",
        contains: "Groups that stay split after a partition heals: members occasionally ping dead \
                   members, and rejoin those that respond.",
        does_not_contain: "Whatever the two sides did independently until then.",
        costs: "A few messages to members that are usually dead.",
        source: "An extension to SWIM in faultlab",
        switch: Some("reconnect"),
    },
    Mechanism {
        name: "incarnation signature",
        contains: "Live members that a Byzantine node declares dead: an incarnation number needs \
                   its owner's signature, and a reported death counts only as a suspicion.",
        does_not_contain: "A member that is too slow to refute the suspicion.",
        costs: "A signature for each new incarnation. Deaths spread only as suspicions, and so \
                more slowly.",
        source: "An extension to SWIM in faultlab",
        switch: Some("incarnation_signatures"),
    },
];
