//! The nine failure classes as the taxonomy screen describes them.
//!
//! Definitions and lessons come from the glossary, and variants from the fault catalogue.

use faultlab_course::lessons::glossary::{self, Term};
use faultlab_protocols::faults::Class;

use crate::tui::input::fault_keys;

/// How many failure classes are drawn as nested boxes, each class including the next (Byzantine
/// down to crash-stop). They are the first entries of `DESCRIPTIONS`.
pub(super) const NESTED_CLASS_COUNT: usize = 5;

/// The description of one failure class: its symptoms, detection, remedies and an example.
pub(super) struct ClassDescription {
    /// The key that injects this class in the lab. It also identifies the class.
    pub(super) digit: char,
    /// Name of the glossary entry that defines this failure class.
    term: &'static str,
    /// What a faulty component may do in this failure class, as a long and a short description.
    pub(super) behaviour: [&'static str; 2],
    pub(super) peers_see: &'static str,
    pub(super) monitor_sees: &'static str,
    pub(super) clients_see: &'static str,
    pub(super) detected_by: &'static str,
    pub(super) missed_by: &'static str,
    pub(super) remedies: &'static str,
    pub(super) example: &'static str,
    /// Name of a built-in real-world incident that involved this failure class.
    pub(super) incident: Option<&'static str>,
    pub(super) source: &'static str,
}

impl ClassDescription {
    /// Returns the fault catalogue's entry for this failure class: the first entry with the same
    /// digit key.
    pub(super) fn class(&self) -> &'static Class {
        fault_keys::classes(self.digit).next().expect("each of the nine digits has a class")
    }

    pub(super) fn term(&self) -> &'static Term {
        glossary::find(self.term).expect("a test shows every class")
    }
}

const CRISTIAN_CITATION: &str = "Cristian, CACM 1991";

/// The failure classes in screen order: first those drawn as nested boxes, from the outermost in,
/// then the others.
pub(super) static DESCRIPTIONS: [ClassDescription; 9] = [
    ClassDescription {
        digit: '6',
        term: "Byzantine failure",
        behaviour: ["may do anything, including lying", "may do anything"],
        peers_see: "valid but false messages",
        monitor_sees: "usually healthy",
        clients_see: "wrong values",
        detected_by: "comparing signed messages",
        missed_by: "timeouts, health checks",
        remedies: "BFT with 3f+1 replicas",
        example: "a leader that sends each follower a different value",
        incident: None,
        source: "Lamport et al., TOPLAS 1982",
    },
    ClassDescription {
        digit: '4',
        term: "timing failure",
        behaviour: ["may respond too late or too early", "may be late"],
        peers_see: "late heartbeats",
        monitor_sees: "slow or timed-out checks",
        clients_see: "slow responses",
        detected_by: "latency percentiles",
        missed_by: "checks with long timeouts",
        remedies: "epochs, fencing tokens",
        example: "a GC pause that outlasts the leader's lease",
        incident: Some("dynamodb-2015"),
        source: CRISTIAN_CITATION,
    },
    ClassDescription {
        digit: '3',
        term: "omission failure",
        behaviour: ["may drop messages", "may drop messages"],
        peers_see: "gaps between messages",
        monitor_sees: "occasional missed checks",
        clients_see: "timeouts and retries",
        detected_by: "acks, sequence numbers",
        missed_by: "checks that allow misses",
        remedies: "retries, idempotency keys",
        example: "a full receive queue that drops packets",
        incident: Some("facebook-2021"),
        source: "Hadzilacos and Toueg, 1994",
    },
    ClassDescription {
        digit: '2',
        term: "crash-recovery",
        behaviour: ["may stop, then restart", "restarts"],
        peers_see: "silence, then old state",
        monitor_sees: "unhealthy, then healthy",
        clients_see: "a delay; lost writes if the disk lost data",
        detected_by: "heartbeats, epochs",
        missed_by: "infrequent checks",
        remedies: "fsync, catch-up, epochs",
        example: "a process that is restarted after an OOM kill",
        incident: Some("crowdstrike-2024"),
        source: CRISTIAN_CITATION,
    },
    ClassDescription {
        digit: '1',
        term: "crash-stop",
        behaviour: ["may stop forever", "stops"],
        peers_see: "no more heartbeats",
        monitor_sees: "unhealthy",
        clients_see: "a delay during failover",
        detected_by: "heartbeats and timeouts",
        missed_by: "checks that never time out",
        remedies: "2f+1 replicas, failover",
        example: "a machine that loses power and is never restarted",
        incident: None,
        source: CRISTIAN_CITATION,
    },
    ClassDescription {
        digit: '5',
        term: "gray failure",
        behaviour: ["passes health checks, fails clients", "fails undetected"],
        peers_see: "heartbeats, on time",
        monitor_sees: "healthy",
        clients_see: "some slow or wrong responses",
        detected_by: "synthetic requests, anomaly detection",
        missed_by: "pings, heartbeats",
        remedies: "deep checks, ejection",
        example: "an exhausted connection pool while /health returns 200 OK",
        incident: None,
        source: "Huang et al., HotOS 2017",
    },
    ClassDescription {
        digit: '7',
        term: "correlated failure",
        behaviour: ["one cause takes down many replicas", "one cause, many nodes"],
        peers_see: "several nodes fail at once",
        monitor_sees: "a whole domain unhealthy",
        clients_see: "an outage if the quorum is lost",
        detected_by: "alerts per failure domain",
        missed_by: "single-node failure tests",
        remedies: "anti-affinity, staged rollouts",
        example: "a zone that loses power; a bug in every replica",
        incident: Some("crowdstrike-2024"),
        source: "Avizienis et al., TDSC 2004",
    },
    ClassDescription {
        digit: '8',
        term: "network partition",
        behaviour: ["running nodes cannot reach each other", "network is split"],
        peers_see: "silence, as after a crash",
        monitor_sees: "healthy, if it can reach the node",
        clients_see: "timeouts or stale reads",
        detected_by: "probes between all nodes",
        missed_by: "checks from one location",
        remedies: "quorums, or reconciliation",
        example: "a failed link between two data centres",
        incident: Some("github-2018"),
        source: "Alquraan et al., OSDI 2018",
    },
    ClassDescription {
        digit: '9',
        term: "overload",
        behaviour: ["more work arrives than can be done", "too much work"],
        peers_see: "heartbeats delayed in queues",
        monitor_sees: "healthy, or slow checks",
        clients_see: "rising latency, timeouts",
        detected_by: "queue length, goodput",
        missed_by: "checks that skip the queue",
        remedies: "load shedding, deadlines, retry budgets",
        example: "a retry storm after a short traffic spike",
        incident: Some("dynamodb-2015"),
        source: "Bronson et al., HotOS 2021",
    },
];
