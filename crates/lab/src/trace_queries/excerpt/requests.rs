//! Adds client requests to an excerpt: their attempts, and the messages that led to their
//! responses.
//!
//! In the trace, a request begins with a `Called` record. Each *attempt* is a message from the
//! client to a node. The request ends with a `Returned` record, or with `Abandoned` if it timed
//! out.

use std::collections::BTreeMap;
use std::iter;

use faultlab_protocols::oracles::finding_facts::{self, Request};
use faultlab_protocols::protocols::common::topic::Topic;
use faultlab_sim::client::CALL;
use faultlab_sim::{Address, ClientReport, DropReason, EventId, EventKind, Instant, Record};

use super::{Excerpt, MESSAGES_MAX, SEARCH_MAX, is_arrival, is_send};
use crate::trace_queries::{navigation, repeated_write, topics};

/// The most causal links that are followed back from a response.
const PATH_MAX: usize = 24;
/// The number of causal links that are followed forwards from an attempt.
const ATTEMPT_DEPTH: usize = 10;
/// On a path of more messages than this, their copies to other nodes are left out.
const COPIED_HOPS_MAX: usize = 6;
/// If a request has at most this many attempts, each is shown.
const ATTEMPTS_MAX: usize = 3;

/// The records of one request at its client.
struct RequestRecords<'a> {
    /// The send record of each attempt.
    attempts: Vec<&'a Record>,
    /// The record at which the request ended, if it has.
    end: Option<&'a Record>,
}

impl<'a> Excerpt<'a> {
    /// Adds the request that began at `start`, with the messages that led to its response. Returns
    /// the record at which it ended, or `start` if it is still open.
    pub(super) fn add_request(&mut self, start: &'a Record) -> EventId {
        let RequestRecords { attempts, end } = self.request_records(start);
        if let Some(end) = end {
            if is_giving_up(end) {
                self.chosen.insert(end.id);
            } else {
                self.add_path(start.id, end);
            }
        }
        // A batch can carry the request, so that its own message is not on the path.
        if let Some(last_attempt) = attempts.last() {
            self.add_broadcast(last_attempt);
        }
        end.unwrap_or(start).id
    }

    /// Adds the request that returned at `end`, and returns the arrival of its response.
    pub(super) fn add_response(&mut self, end: &Record) -> Option<EventId> {
        let request = finding_facts::request(end);
        let start = navigation::before(self.session, end.id)
            .find(|record| is_request_start(record) && finding_facts::request(record) == request)?;
        self.add_request(start);
        Some(self.cause(end)?.id)
    }

    /// Adds the messages that led to `end`, back to the record `start`.
    fn add_path(&mut self, start: EventId, end: &'a Record) {
        let sends: Vec<&Record> = iter::successors(Some(end), |record| self.cause(record))
            .take(PATH_MAX)
            .take_while(|record| record.id > start)
            .filter(|record| is_send(record))
            .collect();
        for send in &sends {
            if sends.len() <= COPIED_HOPS_MAX {
                self.add_broadcast(send);
            } else {
                self.add_arrival_of(send);
            }
        }
    }

    /// Adds a record, and before it a request as its client sees it: the attempts and their
    /// responses. Returns the record that represents `id` in the diagram.
    pub fn add_attempts(&mut self, request: Request, id: EventId) -> Option<EventId> {
        let last = self.add_alone(id)?;
        let (client, serial) = request;
        for record in navigation::back_from(self.session, last) {
            if is_request_start(record) && finding_facts::request(record) == Some(request) {
                break;
            }
            if is_arrival(record)
                && self.involves(record.id, &[client])
                && topics::of(self.session, record.id) == Topic::Request(client, serial)
            {
                self.chosen.insert(record.id);
            }
        }
        Some(last)
    }

    /// If a retry has brought back the value that `read` returns, adds the attempts of that write.
    pub fn add_repeated_write(&mut self, read: EventId) {
        if let Some(read) = self.session.record(read)
            && let Some(repeat) = repeated_write::before(self.session, read)
            && let Topic::Request(client, serial) = topics::of(self.session, repeat.id)
        {
            self.add_attempts((client, serial), repeat.id);
        }
    }

    /// If the records `witnesses` include reads of different values, adds the writes of those
    /// values.
    pub fn add_rival_writes(&mut self, witnesses: &[EventId]) {
        let mut reads_by_value: BTreeMap<u64, EventId> = BTreeMap::new();
        for &id in witnesses {
            if let Some(value) = self.session.record(id).and_then(repeated_write::value_read) {
                reads_by_value.insert(value, id);
            }
        }
        if reads_by_value.len() < 2 {
            return;
        }

        for (value, read) in reads_by_value {
            if let Some(send) = self.last_attempt_to_write(value, read) {
                self.add_broadcast(send);
                self.rival_writes.insert(send.id);
            }
        }
    }

    /// Returns the last attempt to write `value` before the record `read`.
    fn last_attempt_to_write(&self, value: u64, read: EventId) -> Option<&'a Record> {
        let start = navigation::before(self.session, read)
            .find(|record| repeated_write::value_written(record) == Some(value))?;
        self.request_records(start).attempts.into_iter().rfind(|send| send.id < read)
    }

    /// Adds a harmed request if one of its messages was lost or delayed at one of `nodes`, and
    /// returns that message's arrival. If `only_delays` is set, a loss does not count.
    pub fn add_harmed_request(
        &mut self,
        request: Request,
        began: Instant,
        nodes: &[Address],
        only_delays: bool,
    ) -> Option<EventId> {
        let start = self.find_start(request, began)?;
        let RequestRecords { attempts, end } = self.request_records(start);

        // Show the attempt with the most lost or delayed messages, or the first of several.
        let is_harmed = |record: &&Record| self.is_lost_or_delayed(record, nodes, only_delays);
        let messages = attempts
            .iter()
            .take(MESSAGES_MAX)
            .map(|attempt| self.consequences(attempt, ATTEMPT_DEPTH))
            .rev()
            .max_by_key(|messages| messages.iter().copied().filter(is_harmed).count())?;
        let first_harmed = messages.iter().copied().find(is_harmed)?;
        self.add_all(&messages);

        if attempts.len() <= ATTEMPTS_MAX {
            for attempt in attempts {
                self.add_broadcast(attempt);
            }
        }
        if let Some(ending) = end.and_then(|end| self.row_of_end(end)) {
            self.chosen.insert(ending.id);
        }
        Some(first_harmed.id)
    }

    /// Returns whether a record is the arrival of a message that was lost or delayed at one of
    /// `nodes`.
    fn is_lost_or_delayed(&self, record: &Record, nodes: &[Address], only_delays: bool) -> bool {
        let EventKind::Dropped { why, .. } = record.what else {
            return self.delay(record).is_some() && self.involves(record.id, nodes);
        };
        if only_delays {
            return false;
        }
        match why {
            DropReason::Network | DropReason::Congested => false,
            DropReason::Down => record.who.is_some_and(|receiver| nodes.contains(&receiver)),
            _ => self.involves(record.id, nodes),
        }
    }

    /// Returns the record that shows how a request ended: its timeout, or the arrival of its
    /// response.
    fn row_of_end(&self, end: &'a Record) -> Option<&'a Record> {
        if is_giving_up(end) { Some(end) } else { self.cause(end) }
    }

    /// Returns the record at which a request began, given the time of that record.
    fn find_start(&self, request: Request, began: Instant) -> Option<&'a Record> {
        // Binary-search for the first record at that time.
        let mut low = self.session.memory_begins().0;
        let mut high = self.session.next_record().0;
        while low < high {
            let middle = low.midpoint(high);
            if self.session.record(EventId(middle))?.at < began {
                low = middle + 1;
            } else {
                high = middle;
            }
        }
        navigation::forward_from(self.session, EventId(low))
            .take_while(|record| record.at == began)
            .find(|record| finding_facts::request(record) == Some(request))
    }

    /// Finds the attempts and the end of the request that began at `start`.
    fn request_records(&self, start: &'a Record) -> RequestRecords<'a> {
        let request = finding_facts::request(start);
        let at_client = navigation::forward_from(self.session, start.id)
            .filter(|record| record.who == start.who);

        let mut attempts = Vec::new();
        for record in at_client.take(SEARCH_MAX) {
            if is_request_end(record) && finding_facts::request(record) == request {
                return RequestRecords { attempts, end: Some(record) };
            }
            if request.is_some_and(|(_, serial)| is_attempt(record, serial)) {
                attempts.push(record);
            }
        }
        RequestRecords { attempts, end: None }
    }
}

/// Returns whether a client's record sends its request with the number `serial`.
fn is_attempt(record: &Record, serial: u32) -> bool {
    let EventKind::Sent { detail, .. } = record.what else { return false };
    let [sent_serial, ..] = detail.values;
    detail.kind == &CALL && sent_serial == u64::from(serial)
}

const fn is_request_start(record: &Record) -> bool {
    matches!(record.what, EventKind::Client(ClientReport::Called { .. }))
}

const fn is_request_end(record: &Record) -> bool {
    matches!(record.what, EventKind::Client(ClientReport::Returned { .. })) || is_giving_up(record)
}

const fn is_giving_up(record: &Record) -> bool {
    matches!(record.what, EventKind::Client(ClientReport::Abandoned { .. }))
}
