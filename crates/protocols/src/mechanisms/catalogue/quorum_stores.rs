//! Mechanisms of quorum stores, which keep the newest version of each key instead of agreeing on a
//! log.

use crate::mechanisms::Mechanism;

const DYNAMO: &str = "G. DeCandia et al., Dynamo: Amazon's highly available key-value store, SOSP \
                      2007";
const ABD: &str = "H. Attiya, A. Bar-Noy and D. Dolev, Sharing memory robustly in message-passing \
                   systems, JACM 42(1), 1995";

/// The quorum store mechanisms.
pub static REPLICAS: [Mechanism; 5] = [
    Mechanism {
        name: "read repair",
        contains: "Stale replicas: a read that finds one sends it the newest version.",
        does_not_contain: "Keys that are never read, and a corrupt value with the current version.",
        costs: "A message for each stale replica, and a query to each replica on each read.",
        source: DYNAMO,
        switch: Some("read_repair"),
    },
    Mechanism {
        name: "reconciliation",
        contains: "Replicas that diverged during a partition: they periodically compare versions, \
                   and the highest version wins.",
        does_not_contain: "The write that loses: it was acknowledged to its client, but no read will return \
                 it.",
        costs: "Periodic comparisons, even if nothing differs.",
        source: "A. Demers et al., Epidemic algorithms for replicated database maintenance, PODC \
                 1987",
        switch: Some("reconciliation"),
    },
    Mechanism {
        name: "sloppy quorum",
        contains: "Unavailability: a coordinator that can't reach a quorum serves the request \
                   alone.",
        does_not_contain: "Writes on the other side of the partition: reads may be stale, and of two writes \
                 to one key, one is lost.",
        costs: "Every guarantee that depends on overlapping quorums.",
        source: DYNAMO,
        switch: Some("sloppy"),
    },
    Mechanism {
        name: "version query",
        contains: "Writes with too low a version, because a clock is behind or a counter missed \
                   updates: the coordinator queries a quorum first.",
        does_not_contain: "Nothing if quorums overlap, and everything if they don't.",
        costs: "One more round trip for each write.",
        source: ABD,
        switch: Some("ask_first"),
    },
    Mechanism {
        name: "write-back",
        contains: "A read that returns an older value than an earlier read: a value is returned \
                   only once a quorum has stored it.",
        does_not_contain: "Nothing if quorums overlap.",
        costs: "One more round trip for each read that finds replicas that disagree.",
        source: ABD,
        switch: Some("wait_for_repair"),
    },
];
