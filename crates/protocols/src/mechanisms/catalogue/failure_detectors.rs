//! Mechanisms that reduce false suspicions in failure detectors.

use crate::mechanisms::Mechanism;

const PHI: &str = "N. Hayashibara, X. Défago, R. Yared and T. Katayama, The φ accrual failure \
                   detector, SRDS 2004";

/// The failure detector mechanisms.
pub static DETECTORS: [Mechanism; 3] = [
    Mechanism {
        name: "phi accrual",
        contains: "False suspicion of a node with irregular heartbeats: the detector adapts its \
                   timeout to the observed intervals.",
        does_not_contain: "A pause or a burst of loss that is longer than any before, and a node that sends \
                 heartbeats but does no work.",
        costs: "A window of past intervals for each node, and a distribution that has to fit them.",
        source: PHI,
        switch: None,
    },
    Mechanism {
        name: "monotonic clock",
        contains: "Jumps of the observer's wall clock: intervals are measured with a clock that \
                   cannot be set.",
        does_not_contain: "Clock drift: the detector absorbs that into its interval estimate.",
        costs: "Nothing, but its readings aren't dates and can't be compared between nodes.",
        source: "POSIX.1-2017, clock_gettime: CLOCK_MONOTONIC cannot be set",
        switch: Some("monotonic_clock"),
    },
    Mechanism {
        name: "inbox first",
        contains: "False suspicions by a node that was itself delayed: it processes queued \
                   messages before expired timers.",
        does_not_contain: "Messages that are still in flight, or that overflowed the queue.",
        costs: "Nothing, but the event loop has to support it: many run their timers first.",
        source: "A. Dadgar, J. Phillips and J. Currey, Lifeguard: local health awareness for more \
                 accurate failure detection, DSN 2018",
        switch: Some("inbox_first"),
    },
];
