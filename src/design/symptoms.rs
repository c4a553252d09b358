//! The symptoms by which a brief ties a losing value's mechanism to a run.

use serde::Deserialize;

use crate::sim::{Address, Span};

/// What a run must show for a sentence about it to be true.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
pub(crate) enum Symptom {
    /// The faults leave fewer nodes than the protocol needs.
    TooFewNodes,
    /// The median request takes this long before any fault.
    LatencyFrom(Span),
    /// The same, for the requests that begin once the system has had time to recover from one.
    LaterLatencyFrom(Span),
    FsyncFrom(Span),
    /// A crash costs at least this many writes that were not on disk yet.
    UnsyncedFrom(u64),
    /// Requests fail after exactly this many attempts.
    FailsAfter(usize),
    /// The median retry comes this long after the attempt before it.
    RetryWaitFrom(Span),
    /// At least this percentage of attempts times out.
    TimeoutsFrom(usize),
    /// There are at least this many retries for each 100 requests.
    RetriesFrom(usize),
    /// The first new leader comes this long after the first fault.
    FailoverFrom(Span),
    QueueFrom(u64),
    /// Full queues drop messages between nodes.
    DropsPeerMessages,
    /// Some clients lose most of their requests once the faults have begun, and others do not.
    OneSideFails,
    StaleReplicas,
    /// No detector reports the faulty node for at least this percentage of the time.
    UnnoticedFrom(u64),
    /// A detector reports a node, but no client avoids it.
    IgnoredAlarm,
    /// A detector reports a node without any fault.
    FalseAlarm,
    /// A node becomes leader after the first fault.
    Election,
    /// A write is committed twice, and no node recognises a duplicate.
    AppliedTwice,
    WrongRead,
    /// A read quorum and a write quorum need not overlap.
    DisjointQuorums,
    // Each of these is a decision that a node records.
    StepsDown,
    ReadsLocally,
    SkipsCatchUp,
    AcknowledgesEarly,
    AcceptsStalePrimary,
    SloppyAnswer,
    ReadsUnsettled,
}

impl Symptom {
    /// Returns whether it can explain a violation of safety. The others explain delays and outages.
    pub const fn is_unsafe(self) -> bool {
        matches!(
            self,
            Symptom::UnsyncedFrom(_)
                | Symptom::AppliedTwice
                | Symptom::WrongRead
                | Symptom::DisjointQuorums
                | Symptom::ReadsLocally
                | Symptom::SkipsCatchUp
                | Symptom::AcknowledgesEarly
                | Symptom::AcceptsStalePrimary
                | Symptom::SloppyAnswer
                | Symptom::ReadsUnsettled
        )
    }
}

/// The figure by which a run shows a symptom.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Measurement {
    Nodes {
        left: usize,
        of: usize,
        needed: usize,
    },
    Latency(Span),
    LaterLatency(Span),
    Fsync(Span),
    Unsynced(u64),
    EarlyAcks(usize),
    Failed {
        requests: usize,
        attempts: usize,
    },
    RetryWait(Span),
    Timeouts {
        percent: usize,
    },
    Retries {
        retries: usize,
        requests: usize,
    },
    Failover(Span),
    Election(Span),
    Queue(u64),
    DroppedPeerMessages(usize),
    FailingClients(Vec<Address>),
    StaleKeys(usize),
    Unnoticed {
        percent: u64,
    },
    IgnoredAlarm(Address),
    /// The symptom has no figure. The lab's explanation describes it.
    Seen,
}
