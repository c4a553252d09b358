//! Live data from the run that a page shows below its text: the value history of a key, or the
//! length of a node's queue.
//!
//! A key's history is rebuilt from the trace, with one row for each access:
//!
//! ```text
//! k1 = A, written by c1
//! k1 = B, written by c2
//! k1 = A, written again, by a duplicate request of c1
//! c2 reads A
//! ```

use std::collections::{BTreeMap, BTreeSet};

use faultlab_lab::Session;
use faultlab_sim::{
    Address, CallId, ClientReport, EventId, EventKind, Op, Outcome, ProtocolEvent, Record,
};
use faultlab_support::english;

use super::PageWriter;
use crate::lessons::conditions::predicate::NodeRef;
use crate::lessons::format::diagrams_and_metrics::LiveData;
use crate::lessons::page_content::Block;

/// Maximum number of rows that an exercise page lists for one key of the store. The newest are
/// kept.
const VALUES_MAX: usize = 8;

/// What a client's request did to a key.
#[derive(Clone, Copy)]
enum Access {
    Write { value: u64, is_repeated: bool },
    IgnoredDuplicate,
    Read(Option<u64>),
}

/// One access to a key, with the trace record that shows it.
struct Row<'a> {
    record: &'a Record,
    client: Address,
    access: Access,
}

impl PageWriter<'_> {
    /// Appends the requested live data to the page: a key's recent writes, or a node's queue
    /// length.
    pub(crate) fn write_live_data(&mut self, requested: &[LiveData]) {
        for data in requested {
            match data {
                LiveData::Values { key, since } => {
                    let Some(since) = self.tutor.current_run_events.get(since) else {
                        self.missing_placeholders.push(since.clone());
                        continue;
                    };
                    self.blocks.extend(key_history(self.session, *key, since.record));
                }
                LiveData::Queue(who) => self.write_queue_length(who),
            }
        }
    }

    fn write_queue_length(&mut self, who: &NodeRef) {
        let context = self.tutor.predicate_context(self.session);
        let nodes = self.session.snapshot().nodes;
        let Some(node) = nodes.iter().find(|node| context.matches_node(who, Some(node.address)))
        else {
            return;
        };
        let waiting = english::agree(node.inbox, "request is waiting", "requests are waiting");
        let text = format!("**{} {waiting}** in the queue of {}.", node.inbox, node.address);
        self.blocks.push(Block::Text(text));
    }
}

/// Lists the history of `key` after the record `since`: each write at the time that it was first
/// committed, the duplicate requests that were ignored, and the reads, except those that only
/// repeat the row above. A history without its reads could not show that linearizability is
/// violated.
fn key_history(session: &Session, key: u64, since: EventId) -> Vec<Block> {
    let mut history = KeyHistory { key, ..KeyHistory::default() };
    let ids = session.memory_begins().0..session.next_record().0;
    for record in ids.filter_map(|id| session.record(EventId(id))) {
        history.observe(record);
    }

    let mut rows = history.rows;
    rows.retain(|row| row.record.id > since);
    describe(key, &rows[rows.len().saturating_sub(VALUES_MAX)..])
}

/// Collects the accesses to one key from the records of a trace.
#[derive(Default)]
struct KeyHistory<'a> {
    key: u64,
    /// The requests for this key, by the number that stands for each in the replicated log.
    requests: BTreeMap<u64, (CallId, Op)>,
    /// The log slots that some node has decided.
    decided_slots: BTreeSet<u64>,
    /// The numbers of the write requests that have been committed.
    committed_writes: BTreeSet<u64>,
    rows: Vec<Row<'a>>,
}

impl<'a> KeyHistory<'a> {
    fn observe(&mut self, record: &'a Record) {
        match &record.what {
            EventKind::Client(ClientReport::Called { call, op }) if op.key() == self.key => {
                self.requests.insert(call.key(), (*call, *op));
            }
            // Every node reports its decision of a slot, so only the first report adds a row. A
            // request that is committed in a second slot has been applied twice.
            EventKind::Noted(ProtocolEvent::Decided { slot, entry }) => {
                let is_first_decision = self.decided_slots.insert(*slot);
                if is_first_decision
                    && let Some((request, Op::Write { value, .. })) =
                        self.requests.get(&entry.value)
                {
                    let is_repeated = !self.committed_writes.insert(request.key());
                    let access = Access::Write { value: *value, is_repeated };
                    self.rows.push(Row { record, client: request.client, access });
                }
            }
            // A node recognised a duplicate by its idempotency key ("request id"). The event names
            // only the client, so it counts if that client has sent any request for this key.
            EventKind::Noted(ProtocolEvent::Contained { by: "request id", from: client })
                if self.requests.values().any(|(request, _)| request.client == *client) =>
            {
                self.rows.push(Row { record, client: *client, access: Access::IgnoredDuplicate });
            }
            EventKind::Client(ClientReport::Returned {
                call,
                op,
                outcome: Outcome::Read(value),
            }) if op.key() == self.key && !self.ends_with_read_of(*value) => {
                self.rows.push(Row { record, client: call.client, access: Access::Read(*value) });
            }
            _ => {}
        }
    }

    fn ends_with_read_of(&self, value: Option<u64>) -> bool {
        self.rows
            .last()
            .is_some_and(|row| matches!(row.access, Access::Read(read) if read == value))
    }
}

/// Describes each access. Values are named A, B and so on, in order of their appearance in `rows`,
/// because the texts of existing exercises refer to them by those letters.
fn describe(key: u64, rows: &[Row<'_>]) -> Vec<Block> {
    let mut seen_values = Vec::new();
    let mut blocks = Vec::new();
    for &Row { record, client, access } in rows {
        let text = match access {
            Access::Write { value, is_repeated } => {
                let by = if is_repeated { "again, by a duplicate request of" } else { "by" };
                format!("k{key} = {}, written {by} {client}", letter_for(value, &mut seen_values))
            }
            Access::IgnoredDuplicate => format!("a duplicate request of {client} is not applied"),
            Access::Read(Some(value)) => {
                format!("{client} reads {}", letter_for(value, &mut seen_values))
            }
            Access::Read(None) => format!("{client} reads nothing"),
        };
        blocks.push(Block::Event { record: record.id, at: record.at, text });
    }
    blocks
}

/// Returns the letter of a value, giving it the next free one if it has not been seen before.
fn letter_for(value: u64, seen_values: &mut Vec<u64>) -> char {
    let index = seen_values.iter().position(|seen| *seen == value).unwrap_or(seen_values.len());
    if index == seen_values.len() {
        seen_values.push(value);
    }
    char::from(b'A' + index as u8)
}
