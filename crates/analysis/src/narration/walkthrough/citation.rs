//! The requests, messages and values that the sentence about a violation names.
//!
//! For a stale read, those are the read and the earlier write that it misses. They are over by the
//! time that the user reads the sentence, so the diagram takes them from the trace.
//!
//! A *finding* is a property checker's report of the violation. Its *evidence* is the trace records
//! that show it.

use faultlab_lab::Session;
use faultlab_lab::assessment::properties;
use faultlab_lab::text::findings::{self, BadRead, Flaw};
use faultlab_lab::text::values::ValueNames;
use faultlab_lab::trace_queries::pair_sends_and_deliveries::{self, MessagePath};
use faultlab_lab::trace_queries::topics;
use faultlab_protocols::oracles::Finding;
use faultlab_protocols::oracles::errors::stale_write;
use faultlab_protocols::oracles::failures::durable;
use faultlab_protocols::oracles::finding_facts::{self, Evidence, Request};
use faultlab_protocols::protocols::common::topic::Topic;
use faultlab_sim::client::DELETED;
use faultlab_sim::{Address, ClientReport, EventId, EventKind, Op, ProtocolEvent, Record};

#[derive(Clone, Copy, Debug)]
pub enum Citation {
    /// The receiver of `message` has stored it, although it is from a superseded epoch.
    StaleWrite { message: MessagePath, epoch: u64 },
    /// `read` contradicts a write or read that had ended before.
    BadRead { earlier: Served, read: Served },
    /// `write` was committed as the log entry `slot`.
    LostWrite { write: Served, slot: u64 },
}

/// A request that has succeeded.
#[derive(Clone, Copy, Debug)]
pub struct Served {
    pub(crate) request: Request,
    pub is_write: bool,
    /// What it wrote or read. A read may find nothing.
    pub value: Option<u64>,
    pub(crate) response: MessagePath,
}

/// Returns the message that a node or client was handling in a record.
fn handled_message(session: &Session, record: EventId) -> Option<MessagePath> {
    let arrival = topics::trigger(session, record)?;
    pair_sends_and_deliveries::read([arrival].into_iter(), |id| session.record(id)).pop()
}

impl Served {
    /// Reads the record in which a request ends. Returns `None` for a delete,
    /// which has no value to show.
    fn of(session: &Session, end: &Record) -> Option<Served> {
        let EventKind::Client(ClientReport::Returned { op, .. }) = end.what else { return None };
        if matches!(op, Op::Write { value: DELETED, .. }) {
            return None;
        }
        Some(Served {
            request: finding_facts::request(end)?,
            is_write: matches!(op, Op::Write { .. }),
            value: finding_facts::value(end),
            response: handled_message(session, end.id)?,
        })
    }

    pub const fn client(&self) -> Address {
        let (client, _serial) = self.request;
        client
    }

    pub const fn server(&self) -> Address {
        self.response.from
    }
}

impl Citation {
    /// Returns `None` for another kind of finding, or if its evidence has been evicted.
    pub fn of(session: &Session, finding: &Finding) -> Option<Citation> {
        let evidence = session.evidence(finding);
        if properties::is_bad_read(finding) {
            Citation::of_bad_read(session, &evidence)
        } else if properties::is(finding, &[&durable::KIND]) {
            // The first record of the evidence is the one in which the client's write succeeds.
            let ack = *evidence.records.first()?;
            let slot = findings::log_index_of(session, ack.id)?;
            Some(Citation::LostWrite { write: Served::of(session, ack)?, slot })
        } else if properties::is(finding, &[&stale_write::KIND]) {
            let ProtocolEvent::Stored { epoch } = *evidence.protocol_event()? else { return None };
            Some(Citation::StaleWrite { message: handled_message(session, finding.event)?, epoch })
        } else {
            None
        }
    }

    fn of_bad_read(session: &Session, evidence: &Evidence<'_>) -> Option<Citation> {
        let BadRead { read, flaw } = BadRead::of(session, evidence, &ValueNames::of_run(session))?;
        let (Flaw::Misses(earlier) | Flaw::DisagreesWith(earlier)) = flaw else { return None };
        Some(Citation::BadRead {
            earlier: Served::of(session, earlier)?,
            read: Served::of(session, read)?,
        })
    }

    /// Returns the message that completes the violation.
    pub const fn message(&self) -> Option<MessagePath> {
        match self {
            Citation::StaleWrite { message, .. } => Some(*message),
            Citation::BadRead { read, .. } => Some(read.response),
            Citation::LostWrite { .. } => None,
        }
    }

    pub fn topic(&self, session: &Session) -> Option<Topic> {
        Some(topics::of(session, self.message()?.sent))
    }

    pub const fn has_requests(&self) -> bool {
        matches!(self, Citation::BadRead { .. } | Citation::LostWrite { .. })
    }
}
