//! Walks through a session's trace from a given record.
//!
//! Each walk stops at the session's current position, and at the oldest record that is in memory.

use faultlab_sim::{EventId, Record};

use crate::Session;

/// Returns a record's first causal parent. For the arrival of a message, that is its send.
pub(super) fn cause<'a>(session: &'a Session, record: &Record) -> Option<&'a Record> {
    session.record(record.because.first()?.id())
}

/// Iterates over the record `first` and those after it.
pub(super) fn forward_from(session: &Session, first: EventId) -> impl Iterator<Item = &Record> {
    (first.0..).map_while(move |id| session.record(EventId(id)))
}

/// Iterates over the record `last` and those before it, newest first.
pub(super) fn back_from(session: &Session, last: EventId) -> impl Iterator<Item = &Record> {
    before(session, EventId(last.0 + 1))
}

/// Iterates over the records before `end`, newest first.
pub(super) fn before(session: &Session, end: EventId) -> impl Iterator<Item = &Record> {
    (0..end.0).rev().map_while(move |id| session.record(EventId(id)))
}
