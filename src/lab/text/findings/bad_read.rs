//! Picks from a finding's evidence the two requests by which a bad read is described.

use crate::lab::Session;
use crate::lab::text::values::ValueNames;
use crate::oracles::finding_facts::{self, Evidence};
use crate::sim::{ClientReport, EventId, EventKind, Outcome, Record};

/// Each record is the end of a request.
pub(crate) struct BadRead<'a> {
    pub read: &'a Record,
    pub flaw: Flaw<'a>,
}

pub(crate) enum Flaw<'a> {
    /// No client has written its value.
    Invented,
    /// This write or read had ended with another value before it began.
    Misses(&'a Record),
    /// Its value is from the write that began later, and so is old only by this other read's account.
    DisagreesWith(&'a Record),
}

fn outcome(record: &Record) -> Option<Outcome> {
    match record.what {
        EventKind::Client(ClientReport::Returned { outcome, .. }) => Some(outcome),
        _ => None,
    }
}

fn is_read(record: &Record) -> bool {
    matches!(outcome(record), Some(Outcome::Read(_)))
}

/// Finds the record in which the request that ends in `end` began.
fn beginning<'a>(session: &'a Session, end: &Record) -> Option<&'a Record> {
    let mut earlier = (0..end.id.0).rev().map_while(|id| session.record(EventId(id)));
    earlier.find(|record| {
        matches!(record.what, EventKind::Client(ClientReport::Called { .. }))
            && finding_facts::request(record) == finding_facts::request(end)
    })
}

impl<'a> BadRead<'a> {
    pub fn of(
        session: &Session,
        evidence: &Evidence<'a>,
        values: &ValueNames,
    ) -> Option<BadRead<'a>> {
        let records = || evidence.records.iter().copied();
        let reads = || records().filter(|record| is_read(record));
        let read = evidence.bad_read().or(reads().max_by_key(|record| record.id))?;
        let value = finding_facts::value(read);
        if value.is_some_and(|value| !values.is_known_write(value)) && evidence.is_invented_value()
        {
            return Some(BadRead { read, flaw: Flaw::Invented });
        }
        let began = beginning(session, read)?;
        let contradicts = |record: &&Record| {
            matches!(outcome(record), Some(Outcome::Read(_) | Outcome::Written))
                && record.id < began.id
                && finding_facts::value(record) != value
        };
        let other = records().filter(contradicts).max_by_key(|record| record.id)?;
        if let (Some(own), Some(rival)) = (value, finding_facts::value(other))
            && values.looks_newer(own, rival)
            && let Some(dissent) = reads().find(|read| finding_facts::value(read) == Some(rival))
        {
            return Some(BadRead { read, flaw: Flaw::DisagreesWith(dissent) });
        }
        Some(BadRead { read, flaw: Flaw::Misses(other) })
    }
}
