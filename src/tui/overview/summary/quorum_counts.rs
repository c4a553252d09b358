//! Progress towards a quorum: votes for a candidate, and replicas of the newest log entry.

use faultlab_protocols::protocols::facts::TimerPurpose;
use faultlab_sim::{Address, EventKind, NodeSnapshot, ProtocolEvent, Role, Span};

use super::{RunSummary, is_running_candidate};
use crate::tui::views::RECORDS_READ_MAX;

/// Maximum cluster size for which the overview looks up the next election timeout.
const TIMER_NODES_MAX: usize = 16;

/// Maximum number of candidates whose votes are counted per frame, since each count scans the
/// recent trace.
const CANDIDATES_MAX: usize = 3;

/// The votes that a candidate has received.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Votes {
    pub(crate) candidate: Address,
    /// Votes received, including the candidate's own.
    pub(crate) have: usize,
    /// Votes needed to win.
    pub(crate) need: usize,
    /// Number of voting members.
    pub(crate) all: usize,
}

/// Counts the votes of the candidate that is closest to winning the highest term.
pub(crate) fn votes(summary: &RunSummary<'_>) -> Option<Votes> {
    let epoch = summary.candidate()?.status.epoch;
    let rivals = summary.snapshot().nodes.iter().filter(|node| node.status.epoch == epoch);
    let counted = rivals.filter_map(|node| votes_for(summary, node)).take(CANDIDATES_MAX);
    counted.max_by_key(|votes| votes.have)
}

/// Counts the votes that a node has received, if it is a candidate.
pub(crate) fn votes_for(summary: &RunSummary<'_>, candidate: &NodeSnapshot) -> Option<Votes> {
    if !is_running_candidate(candidate) {
        return None;
    }
    let session = summary.session();

    // Count its own vote, and those that were granted since it became a candidate.
    let mut votes = 1;
    let recent = session.newest_records().take(RECORDS_READ_MAX);
    for record in recent.filter(|record| record.who == Some(candidate.address)) {
        match &record.what {
            EventKind::Noted(ProtocolEvent::Role {
                role: Role::Candidate | Role::PreCandidate,
                ..
            }) => break,
            EventKind::Delivered { detail, .. } if (session.facts().is_granted_vote)(detail) => {
                votes += 1;
            }
            _ => {}
        }
    }

    let quorum = session.quorum(summary.snapshot())?;
    let all = quorum.voters.len();
    Some(Votes { candidate: candidate.address, have: votes.min(all), need: quorum.to_elect, all })
}

/// Returns the node whose election timeout expires next, and the time remaining.
pub(crate) fn next_to_ask(summary: &RunSummary<'_>) -> Option<(Address, Span)> {
    let nodes = &summary.snapshot().nodes;
    if nodes.len() > TIMER_NODES_MAX {
        return None;
    }
    nodes
        .iter()
        // Non-voting members do not start elections.
        .filter(|node| node.is_running() && node.status.role != Role::Listener)
        .filter_map(|node| Some((node.address, time_to_election(summary, node.address)?)))
        .min_by_key(|(_, time_left)| *time_left)
}

/// Returns the time until a node's election timer expires, if one is running.
fn time_to_election(summary: &RunSummary<'_>, node: Address) -> Option<Span> {
    let mut timers = summary.session().timers(node).into_iter();
    let timer =
        timers.find(|timer| TimerPurpose::of(timer.name) == Some(TimerPurpose::Election))?;
    Some(timer.due.since(summary.snapshot().now))
}
