//! Typed facts about a finding, derived from its subject and its evidence records.
//!
//! `Finding::text` is user-facing and may be reworded at any time. Code that needs to know which
//! requests or nodes a finding involves should use this module instead.

use std::collections::BTreeSet;

use super::failures::linearizable;
use super::finding::{Finding, Subject, request_for_key};
use crate::sim::{Address, ClientReport, EventId, EventKind, Op, Outcome, ProtocolEvent, Record};

/// A client and its serial number for one request.
pub(crate) type Request = (Address, u32);

/// A finding with those of its evidence records that are still available, oldest first.
#[derive(Clone, Debug)]
pub(crate) struct Evidence<'a> {
    pub(crate) finding: &'a Finding,
    pub(crate) records: Vec<&'a Record>,
    /// If the protocol decides a single value, the names of the values that these records show to
    /// be chosen. `None` if it decides a log.
    pub(crate) chosen: Option<Vec<String>>,
    /// The node that has contradicted its own decision, if no second node had shared that.
    pub(crate) lone_decider: Option<Address>,
}

impl<'a> Evidence<'a> {
    /// Looks up the evidence records of a finding.
    pub(crate) fn of(finding: &'a Finding, record: impl Fn(EventId) -> Option<&'a Record>) -> Self {
        Evidence {
            finding,
            records: finding.evidence.iter().filter_map(|id| record(*id)).collect(),
            chosen: None,
            lone_decider: None,
        }
    }

    /// Returns the protocol event that raised the finding, if any.
    pub(crate) fn protocol_event(&self) -> Option<&'a ProtocolEvent> {
        match &self.records.iter().find(|record| record.id == self.finding.event)?.what {
            EventKind::Noted(note) => Some(note),
            _ => None,
        }
    }

    /// Returns the requests that the finding is about.
    pub(crate) fn requests(&self) -> BTreeSet<Request> {
        if self.finding.subject == Subject::World {
            return BTreeSet::new();
        }
        // If a single read is at fault, keep it but exclude the other requests that wrote or read
        // the same value. Those requests behaved correctly.
        let read = self.bad_read();
        let is_disputed = |record: &&&Record| {
            read.is_none_or(|read| read.id == record.id || value(read) != value(record))
        };
        let named = self.records.iter().filter(is_disputed).filter_map(|record| request(record));
        let subject = match self.finding.subject {
            Subject::Call(client, serial) => Some((client, serial)),
            _ => None,
        };
        named.chain(subject).collect()
    }

    /// Returns the nodes that the finding is about: those in the evidence, then the subject.
    pub(crate) fn nodes(&self) -> Vec<Address> {
        let Finding { subject, event, .. } = *self.finding;
        let mut nodes = Vec::new();
        for record in &self.records {
            match record.what {
                // Skip a node that appears in the evidence only for an earlier commit of the entry:
                // it did nothing wrong. The exception is a finding about conflicting decisions for
                // a slot, which concerns both deciding nodes.
                EventKind::Noted(ProtocolEvent::Decided { .. })
                    if record.id != event && !matches!(subject, Subject::Slot(_)) => {}
                EventKind::Noted(ProtocolEvent::Voted { candidate, .. }) => nodes.push(candidate),
                _ => nodes.extend(record.who.filter(|who| who.is_node())),
            }
        }
        match subject {
            Subject::Node(node) => nodes.push(node),
            Subject::Pair(one, other) => nodes.extend([one, other]),
            _ => {}
        }
        nodes
    }

    /// Returns the read that violated linearizability, or `None` if two reads contradict each
    /// other and neither is wrong by itself.
    pub(crate) fn bad_read(&self) -> Option<&'a Record> {
        if self.finding.property != linearizable::KIND.property {
            return None;
        }
        let reads = || self.records.iter().copied().filter(|record| is_read(record));
        let newest = reads().next_back()?;
        let agree = reads().all(|read| value(read) == value(newest));
        reads().rfind(|read| value(read).is_none()).or(agree.then_some(newest))
    }

    pub(crate) fn is_of_queue(&self) -> bool {
        let finding = self.finding;
        finding.property == super::progress::message_backlog::KIND.property
            || finding.is_repeated_work() && matches!(finding.subject, Subject::Node(_))
    }

    /// Returns whether a client read a value that no client had written.
    pub(crate) fn is_invented_value(&self) -> bool {
        // A read of a never-written value is the only linearizability violation whose evidence is a
        // single record (the read). All others cite at least two requests.
        self.finding.evidence.len() == 1
    }
}

/// Returns the client request that a trace record concerns, such as the request in an appended log
/// entry.
pub(crate) fn request(record: &Record) -> Option<Request> {
    match &record.what {
        EventKind::Client(note) => note.call().map(|call| (call.client, call.serial)),
        EventKind::Noted(
            ProtocolEvent::Appended { entry, .. }
            | ProtocolEvent::Prepared { entry, .. }
            | ProtocolEvent::Decided { entry, .. },
        ) => request_for_key(entry.value),
        EventKind::Noted(
            ProtocolEvent::TransactionVoted { transaction, .. }
            | ProtocolEvent::TransactionEnded { transaction, .. },
        ) => Some((transaction.client, transaction.serial)),
        _ => None,
    }
}

fn is_read(record: &Record) -> bool {
    matches!(
        record.what,
        EventKind::Client(ClientReport::Returned { outcome: Outcome::Read(_), .. })
    )
}

/// Returns the value that a request wrote or read.
pub(crate) fn value(record: &Record) -> Option<u64> {
    match record.what {
        EventKind::Client(ClientReport::Returned { outcome: Outcome::Read(value), .. }) => value,
        EventKind::Client(
            ClientReport::Called { op: Op::Write { value, .. }, .. }
            | ClientReport::Returned { op: Op::Write { value, .. }, .. },
        ) => Some(value),
        _ => None,
    }
}
