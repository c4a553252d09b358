//! Finds the retry whose value a read has returned.

use super::topics;
use crate::lab::Session;
use crate::oracles::finding_facts;
use crate::protocols::common::topic::Topic;
use crate::sim::{ClientReport, DecisionKind, EventId, EventKind, Op, Outcome, Record};

/// The most records that are searched before the read.
const SEARCH_MAX: usize = 20_000;

/// Returns the last record before `read` in which a node applied the write of that value again.
pub(crate) fn before<'a>(session: &'a Session, read: &Record) -> Option<&'a Record> {
    let EventKind::Client(ClientReport::Returned { outcome: Outcome::Read(Some(value)), .. }) =
        read.what
    else {
        return None;
    };
    let earlier =
        || (0..read.id.0).rev().map_while(|id| session.record(EventId(id))).take(SEARCH_MAX);
    let call = earlier().find(|record| match record.what {
        EventKind::Client(ClientReport::Called { op: Op::Write { value: own, .. }, .. }) => {
            own == value
        }
        _ => false,
    })?;
    let (client, serial) = finding_facts::request(call)?;
    earlier().take_while(|record| record.id > call.id).find(|record| {
        record.decision().is_some_and(|(_, decision)| decision.kind == DecisionKind::AppliesAgain)
            && topics::of(session, record.id) == Topic::Request(client, serial)
    })
}
