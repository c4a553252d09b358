//! Live data from the run that a page shows below its text: the value history of a key, or the
//! length of a node's queue.

use std::collections::{BTreeMap, BTreeSet};

use super::PageWriter;
use crate::lab::Session;
use crate::lab::text::message_label;
use crate::lessons::conditions::predicate::Who;
use crate::lessons::format::diagrams_and_metrics::LiveData;
use crate::lessons::page_content::Block;
use crate::sim::{
    CallId, ClientReport, EventId, EventKind, Instant, Op, Outcome, ProtocolEvent, Record,
};

/// Maximum number of writes that a lesson page lists for one key of the store. The newest are kept.
const VALUES_MAX: usize = 5;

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
        let calls = if node.inbox == 1 { "request is waiting" } else { "requests are waiting" };
        let text = format!("**{} {calls}** in the queue of {}.", node.inbox, node.address);
        self.blocks.push(Block::Text(text));
    }
}

/// Lists the history of `key` after the record `since`: each write at the time that it was first
/// committed, the duplicate requests that were ignored, and the latest read.
fn key_history(session: &Session, key: u64, since: EventId) -> Vec<Block> {
    let mut calls: BTreeMap<u64, (CallId, Op)> = BTreeMap::new();
    let (mut slots, mut written) = (BTreeSet::new(), BTreeSet::new());
    let (mut rows, mut read) = (Vec::new(), None);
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
                let value = message_label::value(*value);
                let by = if written.insert(call.key()) {
                    "written by"
                } else {
                    "written again, by a duplicate request of"
                };
                rows.push(row(record, format!("k{key} = {value}, {by} {}", call.client)));
            }
            EventKind::Noted(ProtocolEvent::Contained { by: "request id", from })
                if calls.values().any(|(call, _)| call.client == *from) =>
            {
                rows.push(row(record, format!("a duplicate request of {from} is not applied")));
            }
            EventKind::Client(ClientReport::Returned {
                call,
                op,
                outcome: Outcome::Read(found),
            }) if op.key() == key => {
                let found = found.map_or_else(|| "nothing".to_owned(), message_label::value);
                read = Some(row(record, format!("{} reads {found}", call.client)));
            }
            _ => {}
        }
    }
    rows.retain(|(record, ..)| *record > since);
    let rows = rows.split_off(rows.len().saturating_sub(VALUES_MAX));
    // Show the key's latest read only if it came after the last write in `rows`. An earlier read
    // would not show the key's current value.
    let newest = rows.last().map_or(since, |(record, ..)| *record);
    let read = read.filter(|(record, ..)| *record > newest);
    let event = |(record, at, text)| Block::Event { record, at, text };
    rows.into_iter().chain(read).map(event).collect()
}

fn row(record: &Record, text: String) -> (EventId, Instant, String) {
    (record.id, record.at, text)
}
