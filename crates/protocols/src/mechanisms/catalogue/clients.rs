//! Mechanisms on the request path between a client and the cluster.

use crate::mechanisms::Mechanism;

/// The mechanisms on the client request path, such as retries, timeouts and circuit breakers.
pub static CLIENTS: [Mechanism; 8] = [
    Mechanism {
        name: "retry",
        contains: "A lost request, a lost response or a crashed node: the client retries on \
                   another node.",
        does_not_contain: "If only the response was lost, the request may execute twice. An overloaded \
                 cluster gets even more load.",
        costs: "Extra requests when there is the least capacity for them, and higher latency.",
        source: "M. Brooker, Exponential backoff and jitter, AWS Architecture Blog, 2015",
        switch: Some("retry"),
    },
    Mechanism {
        name: "timeout",
        contains: "Waiting forever for a response: each attempt has a time limit.",
        does_not_contain: "A response that was only late: the work is wasted and will be repeated.",
        costs: "If it's too short, slow responses count as failures, and retries add load.",
        source: "M. T. Nygard, Release It!, 2007, on stability patterns",
        switch: Some("timeout"),
    },
    Mechanism {
        name: "backoff",
        contains: "Rapid retries against a failing server: each wait is twice as long as the last.",
        does_not_contain: "Clients that failed together also retry together. First attempts aren't slowed \
                 down.",
        costs: "Higher latency for requests that need several attempts.",
        source: "M. Brooker, Exponential backoff and jitter, AWS Architecture Blog, 2015",
        switch: Some("backoff"),
    },
    Mechanism {
        name: "jitter",
        contains: "Clients that all retry at the same moment because they failed at the same \
                   moment: each wait is random.",
        does_not_contain: "The number of retries: jitter spreads the load but doesn't reduce it.",
        costs: "Only less predictable waits.",
        source: "M. Brooker, Exponential backoff and jitter, AWS Architecture Blog, 2015",
        switch: Some("jitter"),
    },
    Mechanism {
        name: "retry budget",
        contains: "Retry storms: retries are limited to a fixed fraction of a client's requests.",
        does_not_contain: "A long outage: the client gives up before it ends.",
        costs: "Some requests fail that one more retry would have saved.",
        source: "B. Beyer et al., Site Reliability Engineering, 2016, on handling overload",
        switch: Some("retry_budget"),
    },
    Mechanism {
        name: "circuit breaker",
        contains: "Requests to a node that keeps failing: the breaker opens, and later lets one \
                   trial request through. The client fails fast, and the node can recover.",
        does_not_contain: "A node that fails every other request: it never reaches the limit of consecutive \
                 failures.",
        costs: "While the breaker is open, requests fail that might have succeeded.",
        source: "M. T. Nygard, Release It!, 2007, on stability patterns",
        switch: Some("circuit_breaker"),
    },
    Mechanism {
        name: "request id",
        contains: "Duplicate execution: a replica recognises a retried or duplicated request and \
                   executes it once.",
        does_not_contain: "A client that repeats a request under a new key.",
        costs: "Each replica stores its most recent responses to each client.",
        source: "D. Ongaro, Consensus: bridging theory and practice, 2014, section 6.3",
        switch: Some("idempotency"),
    },
    Mechanism {
        name: "read index",
        contains: "Stale reads: before it serves a read, the leader confirms with a quorum that it \
                   is still the leader.",
        does_not_contain: "Anything that defeats the quorum itself. A leader that can't reach a majority \
                 serves no reads at all.",
        costs: "One round of heartbeats for each batch of reads.",
        source: "D. Ongaro, Consensus: bridging theory and practice, 2014, section 6.4",
        switch: Some("read_index"),
    },
];
