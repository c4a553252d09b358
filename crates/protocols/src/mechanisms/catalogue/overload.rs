//! Mechanisms that protect a node from overload.

use crate::mechanisms::Mechanism;

const NYGARD: &str = "M. T. Nygard, Release It!, 2007, on stability patterns";
const SRE: &str = "B. Beyer et al., Site Reliability Engineering, 2016, on addressing cascading \
                   failures";

/// The overload protection mechanisms.
pub static LOAD: [Mechanism; 3] = [
    Mechanism {
        name: "load shedding",
        contains: "Unbounded queueing: a full queue rejects a request at once. The client fails \
                   fast, and queued requests complete in time.",
        does_not_contain: "Clients that retry immediately. If the queueing delay exceeds the client timeout, \
                 the queue fills with abandoned requests.",
        costs: "Some rejected requests would have succeeded with a longer queue.",
        source: SRE,
        switch: Some("load_shedding"),
    },
    Mechanism {
        name: "bulkhead",
        contains: "A flood of requests that delays heartbeats and votes: those get their own queue \
                   and worker, so a busy leader isn't replaced.",
        does_not_contain: "The requests themselves: they are still delayed or dropped.",
        costs: "A queue and a worker that stay idle while the other queue is full.",
        source: NYGARD,
        switch: Some("bulkhead"),
    },
    Mechanism {
        name: "deadlines",
        contains: "Wasted work: each request carries its client's deadline, and a node drops \
                   requests whose deadline has passed.",
        does_not_contain: "A deadline that passes while the request is being processed, or while the \
                 response is in flight.",
        costs: "One number in each request, and roughly synchronised clocks.",
        source: SRE,
        switch: Some("deadlines"),
    },
];
