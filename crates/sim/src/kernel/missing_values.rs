//! Looks for acknowledged values that no node has any more, so that an oracle can find a lost write
//! even if nobody reads it.
//!
//! The kernel remembers the value of the last acknowledged write of each key, and looks for it in
//! the memory and on the disk of every node:
//!
//! - for all keys, after a crash or a bit flip, which can destroy any of them;
//! - for one key, when a write is acknowledged, replaced or aborted in a run that has had a fault;
//! - for all keys now and then in such a run, because a node may also replace its whole store.
//!
//! If it is gone, an `EventKind::Missing` record lists the values that remain. Whether one of those
//! is newer is for the oracles to judge. The search schedules no event, and so never changes a run.

use imbl::{OrdMap, OrdSet};

use super::Kernel;
use super::schedule::pending_event::{Payload, PendingEvent};
use crate::client::DELETED;
use crate::model::node_runtime_state::ProcessState;
use crate::model::work_queue::Worker;
use crate::trace::{CausalParent, EventId, EventKind, MissingValue, TraceSink};
use crate::{Address, ClientReport, Instant, Op, Outcome, ProtocolEvent, Sim, Span};

/// How often a search checks whether a paused or busy node has handled the messages it waits for.
const RETRY_AFTER: Span = Span::millis(10);

/// A routine search follows after this many events, and this many more for each key. Its share of
/// the run's time is then the same for any number of keys.
const ROUTINE_EVENTS: u64 = 500;
const ROUTINE_EVENTS_PER_KEY: u64 = 8;

/// What the kernel knows of the clients' writes.
#[derive(Clone, Debug, Default)]
pub(super) struct WatchedWrites {
    /// The last acknowledged write of each key.
    latest: OrdMap<u64, AcknowledgedWrite>,
    /// The key of each write in `latest`, by `CallId::key`.
    keys: OrdMap<u64, u64>,
    /// The values of the writes without a response. Any of them may replace an acknowledged value.
    unanswered: OrdSet<u64>,
    /// The last record in which a fault acted. Until there is one, no value is looked for.
    pub last_fault: Option<EventId>,
    search: Option<Search>,
    /// The number of events after which `search_if_due` may have something to do.
    pub next_search: u64,
}

#[derive(Clone, Copy, Debug)]
struct AcknowledgedWrite {
    request: u64,
    value: u64,
}

/// A search for all keys that has yet to be made.
///
/// It waits for the messages that the damaged nodes had already sent. One of those may carry the
/// last copy of a value, or the acknowledgement of a write that is gone.
#[derive(Clone, Debug)]
pub(super) struct Search {
    /// Each damaged node, with the record of its damage.
    damaged: Vec<(Address, EventId)>,
    /// The search is not due before this time.
    not_before: Instant,
}

impl Search {
    fn awaits(&self, event: &PendingEvent) -> bool {
        let PendingEvent::Deliver(message) = event else { return false };
        let precedes =
            |(node, damage): &(Address, EventId)| *node == message.from && message.sent < *damage;
        matches!(message.payload, Payload::Peer(_) | Payload::Response(..))
            && self.damaged.iter().any(precedes)
    }
}

impl WatchedWrites {
    fn acknowledge(&mut self, key: u64, write: AcknowledgedWrite) {
        // A deleted key needs no copy.
        let replaced = if write.value == DELETED {
            self.latest.remove(&key)
        } else {
            self.keys.insert(write.request, key);
            self.latest.insert(key, write)
        };
        if let Some(replaced) = replaced {
            self.keys.remove(&replaced.request);
        }
    }
}

impl Kernel {
    /// Follows the start and end of a client's write.
    pub(super) fn watch_write(&mut self, report: &ClientReport, sink: &mut TraceSink) {
        match *report {
            ClientReport::Called { op: Op::Write { value, .. }, .. }
                if self.writes.last_fault.is_some() =>
            {
                self.writes.unanswered.insert(value);
            }
            ClientReport::Returned { call, op: Op::Write { key, value }, outcome } => {
                self.writes.unanswered.remove(&value);
                let is_from_user = matches!(call.client, Address::Client(_));
                if outcome == Outcome::Written && is_from_user && self.program.lists_values() {
                    self.writes.acknowledge(key, AcknowledgedWrite { request: call.key(), value });
                    self.search_key(key, None, sink);
                }
            }
            _ => {}
        }
    }

    /// Looks for an acknowledged value that a node reports to have replaced or aborted.
    pub(super) fn watch_replacement(
        &mut self,
        note: &ProtocolEvent,
        record: EventId,
        sink: &mut TraceSink,
    ) {
        let key = match note {
            ProtocolEvent::ValueStored(stored)
                if !self.writes.unanswered.contains(&stored.value) =>
            {
                Some(stored.key)
            }
            ProtocolEvent::TransactionEnded { transaction, commit: false } => {
                self.writes.keys.get(&transaction.key()).copied()
            }
            _ => None,
        };
        if let Some(key) = key {
            self.search_key(key, Some(record), sink);
        }
    }

    fn search_key(&mut self, key: u64, cause: Option<EventId>, sink: &mut TraceSink) {
        let Some(last_fault) = self.writes.last_fault else { return };
        // A search for all keys is about to cover this one.
        if self.writes.search.is_some() {
            return;
        }
        if let Some(missing) = self.missing_value(key) {
            self.report_missing(vec![missing], &[cause.unwrap_or(last_fault)], sink);
        }
    }

    /// Plans a search for all keys, because the record `damage` may have destroyed data at `node`.
    pub(super) fn plan_search(&mut self, node: Address, damage: EventId) {
        if !self.program.lists_values() {
            return;
        }
        self.writes.last_fault = Some(damage);
        self.writes.next_search = 0;
        let empty = Search { damaged: Vec::new(), not_before: self.now };
        let node = self.public_address(node);
        self.writes.search.get_or_insert(empty).damaged.push((node, damage));
    }

    /// Makes the planned search unless it must wait for a message, or else a routine one.
    #[cold]
    pub(super) fn search_if_due(&mut self, sink: &mut TraceSink) {
        if self.writes.search.is_none() {
            if self.event_count >= self.writes.next_search {
                let last_fault = self.writes.last_fault;
                self.search_all_keys(last_fault.as_slice(), sink);
            }
            return;
        }
        let next_event = self.next_at();
        let is_due = |search: &mut Search| next_event.is_none_or(|next| next > search.not_before);
        let Some(search) = self.writes.search.take_if(is_due) else { return };
        if let Some(not_before) = self.last_awaited_message(&search) {
            self.writes.search = Some(Search { not_before, ..search });
            return;
        }

        let causes: Vec<EventId> = search.damaged.iter().map(|(_, damage)| *damage).collect();
        self.search_all_keys(&causes, sink);
    }

    /// Looks for every acknowledged value, unless no fault can be the cause of a loss.
    fn search_all_keys(&mut self, causes: &[EventId], sink: &mut TraceSink) {
        let keys = self.writes.latest.len() as u64;
        self.writes.next_search = self.event_count + ROUTINE_EVENTS + keys * ROUTINE_EVENTS_PER_KEY;
        if causes.is_empty() {
            return;
        }
        let missing = self.writes.latest.keys().filter_map(|key| self.missing_value(*key));
        let missing: Vec<MissingValue> = missing.collect();
        if !missing.is_empty() {
            self.report_missing(missing, causes, sink);
        }
    }

    /// Returns when the last message that `search` waits for may have been handled.
    fn last_awaited_message(&self, search: &Search) -> Option<Instant> {
        let in_flight = self.pending().filter(|(_, event)| search.awaits(event));
        if let Some(arrival) = in_flight.map(|(at, _)| at).max() {
            return Some(arrival);
        }
        let mut queued = self
            .nodes
            .iter()
            .flat_map(|node| node.inbox.iter().chain(node.workers.iter().flat_map(Worker::iter)));
        queued.any(|event| search.awaits(event)).then_some(self.now + RETRY_AFTER)
    }

    /// Returns what remains of `key`, if no node has its last acknowledged value.
    fn missing_value(&self, key: u64) -> Option<MissingValue> {
        let value = self.writes.latest.get(&key)?.value;
        let mut remaining = Vec::new();
        for found in self.values_of(key) {
            if found == value {
                return None;
            }
            remaining.push(found);
        }
        remaining.sort_unstable();
        remaining.dedup();
        Some(MissingValue { key, value, remaining })
    }

    /// Lists the values of `key` on all nodes. Memory comes first, because it is quicker to search.
    fn values_of(&self, key: u64) -> impl Iterator<Item = u64> {
        let instances = || (0..self.nodes.len()).filter(|index| !self.nodes[*index].is_retired);
        let in_memory = instances()
            .filter(|index| self.nodes[*index].process_state != ProcessState::Down)
            .flat_map(move |index| self.program.values_in_memory(index, key));
        // Corruption that will be detected can be repaired from the disk's mirror.
        let has_mirror = self.safeguards.checksum || self.safeguards.scrub;
        let on_disk =
            instances().flat_map(move |index| self.program.values_on_disk(index, key, has_mirror));
        in_memory.chain(on_disk)
    }

    fn report_missing(
        &mut self,
        missing: Vec<MissingValue>,
        causes: &[EventId],
        sink: &mut TraceSink,
    ) {
        let because = || causes.iter().copied().map(CausalParent::Of).collect();
        self.emit(sink, None, because, EventKind::Missing(missing.into()));
    }
}
