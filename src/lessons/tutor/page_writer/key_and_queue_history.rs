//! Live data from the run that a page shows below its text: the value history of a key, or the
//! length of a node's queue.

use std::collections::{BTreeMap, BTreeSet};

use super::PageWriter;
use crate::english;
use crate::lab::Session;
use crate::lessons::conditions::predicate::Who;
use crate::lessons::format::diagrams_and_metrics::LiveData;
use crate::lessons::page_content::Block;
use crate::sim::{
    Address, CallId, ClientReport, EventId, EventKind, Op, Outcome, ProtocolEvent, Record,
};

/// Maximum number of rows that a lesson page lists for one key of the store. The newest are kept.
const VALUES_MAX: usize = 8;

/// What a client's request did to a key.
#[derive(Clone, Copy)]
enum Access {
    Write { value: u64, is_repeated: bool },
    IgnoredDuplicate,
    Read(Option<u64>),
}

impl PageWriter<'_> {
    /// Appends the requested live data to the page: a key's recent writes, or a node's queue
    /// length.
    pub fn live_data(&mut self, all: &[LiveData]) {
        for shown in all {
            match shown {
                LiveData::Values { key, since } => {
                    let Some(since) = self.tutor.current_run_marks.get(since) else {
                        self.missing_placeholders.push(since.clone());
                        continue;
                    };
                    self.blocks.extend(key_history(self.session, *key, since.record));
                }
                LiveData::Queue(who) => self.write_queue_length(who),
            }
        }
    }

    fn write_queue_length(&mut self, who: &Who) {
        let look = self.tutor.predicate_context(self.session);
        let nodes = self.session.scene().nodes;
        let Some(node) = nodes.iter().find(|node| look.matches_node(who, Some(node.address)))
        else {
            return;
        };
        let calls = english::agree(node.inbox, "request is waiting", "requests are waiting");
        let text = format!("**{} {calls}** in the queue of {}.", node.inbox, node.address);
        self.blocks.push(Block::Text(text));
    }
}

/// Lists the history of `key` after the record `since`: each write at the time that it was first
/// committed, the duplicate requests that were ignored, and the reads, except those that only repeat
/// the row above. A history without its reads could not show that linearizability is violated.
fn key_history(session: &Session, key: u64, since: EventId) -> Vec<Block> {
    let mut calls: BTreeMap<u64, (CallId, Op)> = BTreeMap::new();
    let (mut slots, mut written) = (BTreeSet::new(), BTreeSet::new());
    let (mut rows, mut last_read) = (Vec::new(), None);
    let first = session.memory_begins().0;
    for record in (first..session.next_record().0).filter_map(|id| session.record(EventId(id))) {
        match &record.what {
            EventKind::Client(ClientReport::Called { call, op }) if op.key() == key => {
                calls.insert(call.key(), (*call, *op));
            }
            EventKind::Noted(ProtocolEvent::Decided { slot, entry }) if slots.insert(*slot) => {
                let Some((call, Op::Write { value, .. })) = calls.get(&entry.value) else {
                    continue;
                };
                let is_repeated = !written.insert(call.key());
                rows.push((record, call.client, Access::Write { value: *value, is_repeated }));
            }
            EventKind::Noted(ProtocolEvent::Contained { by: "request id", from })
                if calls.values().any(|(call, _)| call.client == *from) =>
            {
                rows.push((record, *from, Access::IgnoredDuplicate));
            }
            EventKind::Client(ClientReport::Returned {
                call,
                op,
                outcome: Outcome::Read(found),
            }) if op.key() == key => {
                let is_first = !matches!(rows.last(), Some((_, _, Access::Read(_))));
                if last_read.replace(*found) != Some(*found) || is_first {
                    rows.push((record, call.client, Access::Read(*found)));
                }
            }
            _ => {}
        }
    }
    rows.retain(|(record, ..)| record.id > since);
    describe(key, &rows[rows.len().saturating_sub(VALUES_MAX)..])
}

/// Describes each access. The values are A, B and so on in this list alone, because the prose of
/// stored lessons calls them that.
fn describe(key: u64, rows: &[(&Record, Address, Access)]) -> Vec<Block> {
    let mut values = Vec::new();
    for (.., access) in rows {
        if let Access::Write { value, .. } | Access::Read(Some(value)) = *access
            && !values.contains(&value)
        {
            values.push(value);
        }
    }
    let letter =
        |value: &u64| values.iter().zip('A'..).find(|it| it.0 == value).map_or('?', |it| it.1);
    let event = |(record, client, access): &(&Record, Address, Access)| {
        let text = match access {
            Access::Write { value, is_repeated } => {
                let by = if *is_repeated { "again, by a duplicate request of" } else { "by" };
                format!("k{key} = {}, written {by} {client}", letter(value))
            }
            Access::IgnoredDuplicate => format!("a duplicate request of {client} is not applied"),
            Access::Read(Some(value)) => format!("{client} reads {}", letter(value)),
            Access::Read(None) => format!("{client} reads nothing"),
        };
        Block::Event { record: record.id, at: record.at, text }
    };
    rows.iter().map(event).collect()
}
