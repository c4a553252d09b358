//! Reduces the causal path from a finding to a fault to a few informative trace records.
//!
//! A path lists record IDs backwards in time, from the finding (a violation that an oracle
//! reported) to the fault. A `Proposal` is a fault that the backward search reached, with its path.

use std::cmp::Reverse;

use faultlab_protocols::oracles::Finding;
use faultlab_protocols::protocols::facts::TimerPurpose;
use faultlab_sim::{EventId, EventKind, ProtocolEvent, Record};
use itertools::Itertools;

use super::backward_slice::Proposal;
use super::index::Memory;
use crate::causes::chain::Named;

/// Maximum number of trace records in a causal path shown to the user.
pub(crate) const PATH_LENGTH_MAX: usize = 6;

/// Returns the causal path from the finding to one of the `blamed` faults, preferring direct causes
/// and then shorter paths. If no fault is blamed, the path holds only the finding's own record.
pub(crate) fn best_path(
    finding: &Finding,
    blamed: &[Named],
    proposals: &[Proposal],
) -> Vec<EventId> {
    let candidates = blamed
        .iter()
        .filter_map(|named| proposals.iter().find(|proposal| proposal.fault == named.fault));
    let best = candidates.min_by_key(|candidate| {
        (Reverse(candidate.strength), candidate.path.len(), candidate.fault)
    });
    let Some(best) = best else {
        // The trace shows no path, so link the finding directly to the first fault's first effect.
        return match blamed.first() {
            Some(named) if named.first_effect != finding.event => {
                vec![finding.event, named.first_effect]
            }
            _ => vec![finding.event],
        };
    };

    let mut path = best.path.clone();
    // The search may have started from other evidence. Begin with the finding's own record, and if
    // the path is then too long, drop the record that the search started from.
    if path.first() != Some(&finding.event) {
        path.insert(0, finding.event);
        if path.len() > PATH_LENGTH_MAX {
            path.remove(1);
        }
    }
    path
}

/// Shortens a causal path to its two ends and the most informative trace records between them.
pub(crate) fn shorten_path(memory: &dyn Memory, path: &[EventId]) -> Vec<EventId> {
    let [first, between @ .., last] = path else { return path.to_vec() };
    let mut middle: Vec<&Record> = between.iter().filter_map(|id| memory.record(*id)).collect();
    middle.retain(|record| informativeness(record) != Informativeness::NotWorthShowing);
    // Drop the least informative records until the rest fit between the two ends.
    while middle.len() > PATH_LENGTH_MAX - 2
        && let Some(least) = middle.iter().position_min_by_key(|record| informativeness(record))
    {
        middle.remove(least);
    }

    let mut shortened = vec![*first];
    shortened.extend(middle.iter().map(|record| record.id));
    shortened.push(*last);
    shortened
}

/// How informative a trace record is in a causal path shown to the user, from least to most.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Informativeness {
    NotWorthShowing,
    Delivery,
    ClientReportOrRecovery,
    Timeout,
    ProtocolEvent,
    /// A dropped message, a change of process state, or lost disk writes.
    Loss,
}

pub(crate) fn informativeness(record: &Record) -> Informativeness {
    match &record.what {
        EventKind::Dropped { .. } | EventKind::StateChanged(_) | EventKind::Forgot { .. } => {
            Informativeness::Loss
        }
        EventKind::Noted(
            ProtocolEvent::Role { .. }
            | ProtocolEvent::Suspects(_)
            | ProtocolEvent::Voted { .. }
            | ProtocolEvent::Other(..),
        ) => Informativeness::ProtocolEvent,
        EventKind::Fired { timer } => match TimerPurpose::of(timer) {
            Some(TimerPurpose::Heartbeat | TimerPurpose::Arrival | TimerPurpose::Retry) => {
                Informativeness::NotWorthShowing
            }
            _ => Informativeness::Timeout,
        },
        EventKind::Client(_) | EventKind::Booted | EventKind::Healed(_) => {
            Informativeness::ClientReportOrRecovery
        }
        EventKind::Delivered { .. } => Informativeness::Delivery,
        _ => Informativeness::NotWorthShowing,
    }
}
