//! Typed facts about a finding (a reported violation of a property). They are derived from its
//! *subject*, the node, request or other entity that it is about, and from its *evidence*, the
//! trace records that demonstrate it.
//!
//! `Finding::text` is user-facing and may be reworded at any time. Code that needs to know which
//! requests or nodes a finding involves should use this module instead.

use std::collections::BTreeSet;

use faultlab_sim::{Address, ClientReport, EventId, EventKind, Op, Outcome, ProtocolEvent, Record};
use itertools::Itertools;

use super::failures::linearizable;
use super::finding::{Finding, Subject, request_for_key};
use super::progress::message_backlog;

/// A client and its serial number for one request.
pub type Request = (Address, u32);

/// A finding with those of its evidence records that are still available, oldest first.
#[derive(Clone, Debug)]
pub struct Evidence<'a> {
    pub finding: &'a Finding,
    pub records: Vec<&'a Record>,
    /// If the protocol decides a single value, the names of the values that these records show to
    /// be chosen. `None` if it decides a log.
    pub chosen: Option<Vec<String>>,
    /// The node that contradicted its own decision, if no other node had made that decision.
    pub lone_decider: Option<Address>,
}

impl<'a> Evidence<'a> {
    /// Looks up the evidence records of a finding. Leaves `chosen` and `lone_decider` unset, for
    /// the caller to fill in.
    pub fn of(finding: &'a Finding, look_up: impl Fn(EventId) -> Option<&'a Record>) -> Self {
        Evidence {
            finding,
            records: finding.evidence.iter().filter_map(|id| look_up(*id)).collect(),
            chosen: None,
            lone_decider: None,
        }
    }

    /// Returns the protocol event that raised the finding, if any.
    pub fn protocol_event(&self) -> Option<&'a ProtocolEvent> {
        let trigger = self.records.iter().find(|record| record.id == self.finding.event)?;
        match &trigger.what {
            EventKind::Noted(event) => Some(event),
            _ => None,
        }
    }

    /// Returns the requests that the finding is about.
    pub fn requests(&self) -> BTreeSet<Request> {
        // A finding about the whole cluster concerns no particular request, even if it cites one.
        if self.finding.subject == Subject::World {
            return BTreeSet::new();
        }

        let bad_read = self.bad_read();
        let mut requests = BTreeSet::new();
        for record in &self.records {
            // If a single read is at fault, keep it but exclude the other requests that wrote or
            // read the same value. Those requests behaved correctly.
            let is_correct =
                bad_read.is_some_and(|read| read.id != record.id && value(read) == value(record));
            if !is_correct && let Some(request) = request(record) {
                requests.insert(request);
            }
        }
        if let Subject::Call(client, serial) = self.finding.subject {
            requests.insert((client, serial));
        }
        requests
    }

    /// Returns the nodes that the finding is about: those in the evidence, then the subject.
    pub fn nodes(&self) -> Vec<Address> {
        let mut nodes: Vec<Address> =
            self.records.iter().filter_map(|record| self.involved_node(record)).collect();
        match self.finding.subject {
            Subject::Node(node) => nodes.push(node),
            Subject::Pair(one, other) => nodes.extend([one, other]),
            _ => {}
        }
        nodes
    }

    /// Returns the node that one evidence record involves in the finding, if any.
    fn involved_node(&self, record: &Record) -> Option<Address> {
        if self.is_blameless_commit(record) {
            return None;
        }
        // A vote involves the candidate that received it, and not the voter.
        if let EventKind::Noted(ProtocolEvent::Voted { candidate, .. }) = record.what {
            return Some(candidate);
        }
        record.who.filter(|source| source.is_node())
    }

    /// Returns whether `record` is cited only to show that an entry was committed. For example, if
    /// n1 commits an entry that a later leader lacks, n1 did nothing wrong.
    fn is_blameless_commit(&self, record: &Record) -> bool {
        // If two nodes decide different entries for a slot, the finding concerns both.
        if matches!(self.finding.subject, Subject::Slot(_)) {
            return false;
        }
        let is_commit = matches!(record.what, EventKind::Noted(ProtocolEvent::Decided { .. }));
        is_commit && record.id != self.finding.event
    }

    /// Returns the read that violated linearizability, or `None` if two reads contradict each
    /// other and neither is wrong by itself.
    pub fn bad_read(&self) -> Option<&'a Record> {
        if self.finding.property != linearizable::KIND.property {
            return None;
        }
        let reads = self.records.iter().copied().filter(|record| is_read(record));
        // A read that found the key unset is the wrong one: the initial state precedes every write,
        // so that read cannot be ordered later.
        if let Some(empty_read) = reads.clone().rfind(|read| value(read).is_none()) {
            return Some(empty_read);
        }
        // If all cited reads returned the same value, blame the last of them.
        let last_read = reads.clone().next_back()?;
        reads.map(value).all_equal().then_some(last_read)
    }

    /// Returns whether the finding is about a message queue: it has a backlog, or one of its
    /// messages was processed twice.
    pub fn is_about_queue(&self) -> bool {
        let finding = self.finding;
        finding.property == message_backlog::KIND.property
            || (finding.is_repeated_work() && matches!(finding.subject, Subject::Node(_)))
    }

    /// Returns whether a client read a value that no client had written. The result is meaningful
    /// only for a linearizability violation.
    pub fn is_invented_value(&self) -> bool {
        // A read of a never-written value is the only linearizability violation whose evidence is a
        // single record (the read). All others cite at least two requests.
        self.finding.evidence.len() == 1
    }
}

/// Returns the client request that a trace record concerns, such as the request in an appended log
/// entry.
pub fn request(record: &Record) -> Option<Request> {
    match &record.what {
        EventKind::Client(report) => report.call().map(|call| (call.client, call.serial)),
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
pub fn value(record: &Record) -> Option<u64> {
    match record.what {
        EventKind::Client(ClientReport::Returned { outcome: Outcome::Read(value), .. }) => value,
        EventKind::Client(
            ClientReport::Called { op: Op::Write { value, .. }, .. }
            | ClientReport::Returned { op: Op::Write { value, .. }, .. },
        ) => Some(value),
        _ => None,
    }
}
