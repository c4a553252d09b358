//! The symptoms that a run can show when it defeats a learner's design, and their measurements.
//!
//! A design challenge has a sentence for each way in which a choice can fail, such as "a quorum is
//! both replicas, so losing either one stops the cluster". The sentence is shown only if the run
//! has its `Symptom`, here `TooFewNodes`. A name that ends in `From` holds a lower bound.

use faultlab_sim::{Address, Span};
use serde::Deserialize;

/// What a run must show for a sentence about it to be true.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
pub enum Symptom {
    /// The faults leave fewer nodes than the protocol needs.
    TooFewNodes,
    /// The median request takes this long before any fault.
    LatencyFrom(Span),
    /// The median request takes this long once the system has had time to recover from a fault.
    LaterLatencyFrom(Span),
    /// The median fsync takes this long.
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
    /// A node has at least this many messages in its queue.
    QueueFrom(u64),
    /// Full queues drop messages between nodes.
    DropsPeerMessages,
    /// Some clients lose most of their requests once the faults have begun, and others do not.
    OneSideFails,
    /// A version of a key has had time to reach every replica, but has not.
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
    /// A read returns a wrong value.
    WrongRead,
    /// A read quorum and a write quorum need not overlap.
    DisjointQuorums,

    // Each of the remaining symptoms is a decision that a node records in the trace.
    /// A leader steps down because it learns of a higher epoch.
    StepsDown,
    /// A leader serves a read without asking the other nodes.
    ReadsLocally,
    /// A new primary starts with its own data, without asking the other replicas.
    SkipsCatchUp,
    /// A write is acknowledged before a majority has confirmed it.
    AcknowledgesEarly,
    /// A replica accepts a write from a stale primary.
    AcceptsStalePrimary,
    /// A coordinator responds with too few replies (a sloppy quorum).
    SloppyAnswer,
    /// A read returns a value that some replicas of its quorum do not have yet.
    ReadsUnsettled,
}

impl Symptom {
    /// Returns whether it can explain a violation of safety. The others explain delays and outages.
    pub(crate) const fn explains_safety_violation(self) -> bool {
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

/// The figure by which a run shows a symptom, such as the measured median for `LatencyFrom`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Measurement {
    /// The number of voters `left` without a fault, out `of` all voters, and the quorum size.
    Nodes {
        left: usize,
        of: usize,
        needed: usize,
    },
    Latency(Span),
    LaterLatency(Span),
    Fsync(Span),
    /// The number of disk writes that crashes lost.
    Unsynced(u64),
    /// The number of writes that were acknowledged before a majority had them.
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
    /// The time from the first fault to the first new leader.
    Election(Span),
    /// The length of the longest message queue.
    Queue(u64),
    DroppedPeerMessages(usize),
    FailingClients(Vec<Address>),
    StaleKeys(usize),
    Unnoticed {
        percent: u64,
    },
    /// The first node that a detector reported.
    IgnoredAlarm(Address),
    /// The symptom has no figure. The lab's explanation describes it.
    Seen,
}
