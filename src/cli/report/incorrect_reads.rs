//! Finds the incorrect reads in a client history.
//!
//! The linearizability checker stops at the first violation of each key, so its findings do not
//! say how many reads were affected.

use std::collections::BTreeMap;

use super::collect_run_data::{Measured, Request};
use crate::experiments::harness::request_counts::RequestOutcome;
use crate::sim::client::DELETED;
use crate::sim::{Instant, Op, Outcome};

/// The reads that no correct register could have returned.
#[derive(Debug, Default)]
pub struct BadReads<'a> {
    /// Reads of a value that had been overwritten before the read began.
    pub stale: Vec<&'a Request>,
    /// Reads of a value that no client wrote, or whose write was rejected.
    pub wrong: Vec<&'a Request>,
}

/// The interval in which a write must have taken effect.
#[derive(Clone, Copy)]
struct Interval {
    began: Instant,
    /// When the write was acknowledged or first read; `None` if neither happened.
    visible_at: Option<Instant>,
}

/// Finds the run's stale reads and its reads of wrong values.
pub fn bad_reads(run: &Measured) -> BadReads<'_> {
    let writes = write_intervals(run);
    let mut bad = BadReads::default();
    for request in &run.requests {
        let Some((key, value)) = key_and_value_read(request) else { continue };
        let of_key = writes.range((key, 0)..=(key, u64::MAX));
        let visible = match value {
            // The read found no value, and its key was deleted at some point. Skip it: it is
            // unknown which delete the read saw, so it cannot be judged stale.
            None if writes.contains_key(&(key, DELETED)) => continue,
            None => Some(Instant::ZERO),
            Some(value) if !writes.contains_key(&(key, value)) => {
                bad.wrong.push(request);
                continue;
            }
            Some(value) => writes[&(key, value)].visible_at,
        };
        let overwrites = |other: &Interval| {
            visible.is_some_and(|visible| other.began > visible)
                && other.visible_at.is_some_and(|at| at < request.operation.called_at)
        };
        if of_key.map(|(_, other)| other).any(overwrites) {
            bad.stale.push(request);
        }
    }
    bad
}

/// Returns the key and the value read, or `None` if `request` is not a successful read.
fn key_and_value_read(request: &Request) -> Option<(u64, Option<u64>)> {
    match (request.operation.op, request.operation.returned?) {
        (Op::Read { key }, (_, Outcome::Read(value))) => Some((key, value)),
        _ => None,
    }
}

/// Collects, by key and value, the writes that may have taken effect.
fn write_intervals(run: &Measured) -> BTreeMap<(u64, u64), Interval> {
    let ended = run.requests.iter().filter(|request| request.outcome() != RequestOutcome::Rejected);
    let mut writes = BTreeMap::new();
    for operation in ended.map(|request| &request.operation).chain(&run.in_flight) {
        if let Op::Write { key, value } = operation.op {
            let visible_at = operation.returned.map(|(at, _)| at);
            writes.insert((key, value), Interval { began: operation.called_at, visible_at });
        }
    }
    for request in &run.requests {
        if let Some((key, Some(value))) = key_and_value_read(request)
            && let Some(write) = writes.get_mut(&(key, value))
        {
            write.visible_at =
                Some(write.visible_at.map_or(request.ended, |at| at.min(request.ended)));
        }
    }
    writes
}
