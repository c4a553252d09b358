//! Mechanisms that detect or mask Byzantine behaviour.
//!
//! In the PBFT entries, f is the number of Byzantine replicas that a cluster of 3f + 1 tolerates.

use crate::mechanisms::Mechanism;

const GENERALS: &str = "L. Lamport, R. Shostak and M. Pease, The Byzantine generals problem, ACM \
                        TOPLAS 4(3), 1982";

const PBFT: &str = "M. Castro and B. Liskov, Practical Byzantine fault tolerance, OSDI 1999, \
                    section 4";

/// The mechanisms of the Byzantine generals algorithms and PBFT.
pub static LIARS: [Mechanism; 8] = [
    Mechanism {
        name: "majority of reports",
        contains: "A commander that equivocates: each lieutenant relays the order it received, and \
                   the majority value wins.",
        does_not_contain: "Traitors that are a third or more of all nodes.",
        costs: "A number of messages that is exponential in the number of traitors, and rounds as \
                long as the maximum message delay.",
        source: GENERALS,
        switch: None,
    },
    Mechanism {
        name: "signed orders",
        contains: "Forged relays of another node's order. Two conflicting signed orders also prove \
                   who equivocated.",
        does_not_contain: "A false claim that no other node can verify, and stolen keys.",
        costs: "Signing and checking each message.",
        source: GENERALS,
        switch: Some("signatures"),
    },
    Mechanism {
        name: "client signature",
        contains: "Requests that no client made: a primary can order or ignore a request, but not \
                   forge one.",
        does_not_contain: "A Byzantine client.",
        costs: "Keys for all clients, which every replica must know.",
        source: PBFT,
        switch: None,
    },
    Mechanism {
        name: "one order a number",
        contains: "A primary that assigns one sequence number to two requests: a backup accepts \
                   only the first in each view.",
        does_not_contain: "Two backups that received different requests first: the prepare quorum has to \
                 catch that.",
        costs: "Each replica stores the request for each sequence number until a checkpoint is \
                stable.",
        source: PBFT,
        switch: None,
    },
    Mechanism {
        name: "prepare quorum",
        contains: "A primary that equivocates: any two quorums share a correct replica, which \
                   prepares only one request per sequence number.",
        does_not_contain: "More than f Byzantine replicas: two quorums may then have no correct replica in \
                 common.",
        costs: "An all-to-all round of messages, and 3f + 1 replicas to tolerate f Byzantine ones.",
        source: PBFT,
        switch: None,
    },
    Mechanism {
        name: "commit quorum",
        contains: "Executing a request too early: a replica waits until a quorum has signed that \
                   the request is prepared.",
        does_not_contain: "More than f Byzantine replicas.",
        costs: "A second all-to-all round of messages.",
        source: PBFT,
        switch: None,
    },
    Mechanism {
        name: "prepared certificate",
        contains: "False claims in a view change: signatures prove what was prepared, and every \
                   replica verifies the new view itself.",
        does_not_contain: "More than f replicas that deny what they prepared.",
        costs: "Large messages whenever a primary is replaced.",
        source: PBFT,
        switch: None,
    },
    Mechanism {
        name: "checkpoint quorum",
        contains: "Corrupt state: a replica accepts a state transfer only if a quorum signed its \
                   digest, and replaces its own state if its digest differs.",
        does_not_contain: "Errors between two checkpoints, until the next one.",
        costs: "A digest of the whole state at each checkpoint.",
        source: PBFT,
        switch: None,
    },
];
