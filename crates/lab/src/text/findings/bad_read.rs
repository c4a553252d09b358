//! Finds out what is wrong with a read that an oracle has reported.
//!
//! An *oracle* checks a property of the run, and cites trace records as evidence of a violation. It
//! may cite many requests, but a sentence needs only the bad read, and one earlier request that
//! contradicts it.

use faultlab_protocols::oracles::finding_facts::{self, Evidence};
use faultlab_sim::{ClientReport, EventId, EventKind, Outcome, Record};

use crate::Session;
use crate::text::values::ValueNames;

/// A read that returned a wrong value. Each record here is the end of a request.
pub struct BadRead<'a> {
    pub read: &'a Record,
    pub flaw: Flaw<'a>,
}

/// What is wrong with the value of a read.
pub enum Flaw<'a> {
    /// No client has written the value.
    Invented,
    /// This write or read had ended with another value before the bad read began.
    Misses(&'a Record),
    /// The value is from the later of two overlapping writes. It is stale only because this other
    /// read has seen the writes in the opposite order.
    DisagreesWith(&'a Record),
}

impl<'a> BadRead<'a> {
    /// Picks the bad read from the evidence, and finds its flaw. If the oracle singles out no read,
    /// takes the last one. Returns `None` if there is no read, or nothing contradicts it.
    pub fn of(
        session: &Session,
        evidence: &Evidence<'a>,
        values: &ValueNames,
    ) -> Option<BadRead<'a>> {
        let mut reads = evidence.records.iter().copied().filter(|record| is_read(record));
        let last_read = reads.clone().max_by_key(|record| record.id);
        let read = evidence.bad_read().or(last_read)?;
        let value = finding_facts::value(read);

        let is_unknown = value.is_some_and(|value| !values.is_known_write(value));
        if is_unknown && evidence.is_invented_value() {
            return Some(BadRead { read, flaw: Flaw::Invented });
        }

        let missed = last_contradiction(session, evidence, read)?;
        // If the read returned the later of the two writes, calling its value old would mislead.
        // Cite another read that returned the earlier write instead, if there is one.
        if let Some(value) = value
            && let Some(missed_value) = finding_facts::value(missed)
            && values.looks_newer(value, missed_value)
            && let Some(other_read) =
                reads.find(|other| finding_facts::value(other) == Some(missed_value))
        {
            return Some(BadRead { read, flaw: Flaw::DisagreesWith(other_read) });
        }
        Some(BadRead { read, flaw: Flaw::Misses(missed) })
    }
}

/// Finds the last read or write that ended with another value before `read` began.
fn last_contradiction<'a>(
    session: &Session,
    evidence: &Evidence<'a>,
    read: &Record,
) -> Option<&'a Record> {
    let start = request_start(session, read)?;
    let value = finding_facts::value(read);
    let records = evidence.records.iter().copied();
    records
        .filter(|record| matches!(outcome(record), Some(Outcome::Read(_) | Outcome::Written)))
        .filter(|record| record.id < start.id && finding_facts::value(record) != value)
        .max_by_key(|record| record.id)
}

/// Finds the record in which the request that ends in `end` began.
fn request_start<'a>(session: &'a Session, end: &Record) -> Option<&'a Record> {
    let mut earlier = (0..end.id.0).rev().map_while(|id| session.record(EventId(id)));
    earlier.find(|record| {
        matches!(record.what, EventKind::Client(ClientReport::Called { .. }))
            && finding_facts::request(record) == finding_facts::request(end)
    })
}

fn is_read(record: &Record) -> bool {
    matches!(outcome(record), Some(Outcome::Read(_)))
}

fn outcome(record: &Record) -> Option<Outcome> {
    match record.what {
        EventKind::Client(ClientReport::Returned { outcome, .. }) => Some(outcome),
        _ => None,
    }
}
