//! Finds the retry of a write that was applied a second time, and whose value a read then returned.

use faultlab_protocols::oracles::finding_facts;
use faultlab_protocols::protocols::common::topic::Topic;
use faultlab_sim::{ClientReport, DecisionKind, EventKind, Op, Outcome, Record};

use super::{navigation, topics};
use crate::Session;

/// The most records that are searched before the read.
const SEARCH_MAX: usize = 20_000;

/// Returns the last record before `read` in which a node applied the write of that value again.
pub fn before<'a>(session: &'a Session, read: &Record) -> Option<&'a Record> {
    let value = value_read(read)?;
    let earlier = || navigation::before(session, read.id).take(SEARCH_MAX);
    let write = earlier().find(|record| value_written(record) == Some(value))?;
    let (client, serial) = finding_facts::request(write)?;
    earlier().take_while(|record| record.id > write.id).find(|record| {
        record.decision().is_some_and(|(_, decision)| decision.kind == DecisionKind::AppliesAgain)
            && topics::of(session, record.id) == Topic::Request(client, serial)
    })
}

/// Returns the value that a client has read, if `record` ends a read that found one.
pub(super) fn value_read(record: &Record) -> Option<u64> {
    match record.what {
        EventKind::Client(ClientReport::Returned { outcome: Outcome::Read(value), .. }) => value,
        _ => None,
    }
}

/// Returns the value that a client writes, if `record` begins a write.
pub(super) fn value_written(record: &Record) -> Option<u64> {
    match record.what {
        EventKind::Client(ClientReport::Called { op: Op::Write { value, .. }, .. }) => Some(value),
        _ => None,
    }
}
