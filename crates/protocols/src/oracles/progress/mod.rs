//! Liveness oracles, which check that the cluster makes progress within a bound.
//!
//! No bound can hold in a fully asynchronous network (Fischer, Lynch and Paterson 1985). A stall
//! while faults are active is therefore reported but tolerated, and one that outlasts them by the
//! bound is a violation (Dwork, Lynch and Stockmeyer 1988).
//!
//! The *bound* is `Bounds::progress_within`. The cluster is *stable* while no fault is active and
//! all nodes run. It is *settled* while nothing changes, and no more nodes are faulty or stopped
//! than it must tolerate.
//!
//! A looser bound must never give a worse verdict. An oracle therefore uses the bound only as a
//! deadline, and uses `RECENT` wherever it asks what has happened lately.

pub mod consensus_progress;
pub mod convergence;
pub mod eventual_accuracy;
pub mod eventual_delivery;
pub mod membership_completeness;
pub mod message_backlog;
pub mod metastable;
mod one_way_isolation;
mod open_writes;
mod partitioned_store;
pub mod strong_completeness;
pub mod suspects_failing_service;

use faultlab_sim::{Address, EventId, EventKind, Instant, ProcessState, Record, Span};
use itertools::Itertools;

/// How long a symptom, such as a failed request, counts as recent. Symptoms that are closer
/// together than this belong to one episode.
const RECENT: Span = Span::secs(2);

/// Maximum number of nodes listed in a finding.
const LISTED_NODES_MAX: usize = 5;

/// A trace event that a finding may cite, and its time. Ordered by time.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct TimedEvent {
    at: Instant,
    event: EventId,
}

impl TimedEvent {
    const fn of(record: &Record) -> TimedEvent {
        TimedEvent { at: record.at, event: record.id }
    }
}

/// Returns whether a fault ends at `record`, or a node restarts or resumes.
const fn is_recovery(record: &Record) -> bool {
    matches!(record.what, EventKind::Healed(_) | EventKind::StateChanged(ProcessState::Up))
}

/// Lists nodes for a finding: `n2, n3`, or `n1, n2, n3, n4, n5, …` if there are too many.
fn list_nodes(nodes: &[Address]) -> String {
    let names = nodes.iter().take(LISTED_NODES_MAX).join(", ");
    if nodes.len() > LISTED_NODES_MAX { format!("{names}, …") } else { names }
}
