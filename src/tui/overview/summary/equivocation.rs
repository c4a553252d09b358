//! Equivocation: the conflicting values that a Byzantine node sent for one log entry.
//!
//! The first write for which correct nodes received different values serves as the example for as
//! long as the overview shows the fault.

use std::collections::BTreeMap;

use faultlab_lab::{Fault, Session};
use faultlab_protocols::faults::FaultSpec;
use faultlab_sim::{Address, EventId, EventKind, Op, ProtocolEvent, Record};

use super::request_history;
use crate::tui::views::RECORDS_READ_MAX;

/// The value that each correct node received for one write.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Equivocation {
    /// The log index or sequence number of the write.
    pub sequence_number: u64,
    /// The Byzantine nodes.
    pub byzantine: Vec<Address>,
    /// The name of the value, request or block that each correct node received, such as `10b`.
    pub received: BTreeMap<Address, String>,
}

/// A node's receipt of a value for one log entry. The value is formatted as text only when needed.
#[derive(Clone, Copy)]
struct Receipt<'a> {
    sequence_number: u64,
    value: Value<'a>,
}

/// What identifies a received value.
#[derive(Clone, Copy)]
enum Value<'a> {
    /// The node appended an entry to its log. `request_key` is the `CallId::key` of the client
    /// request in that entry.
    Appended { request_key: u64 },
    /// The node was sent a proposal, as in PBFT. `digest` is a hash of what is proposed.
    Proposed { digest: u64, delivery: &'a Record },
}

/// Each correct node's first receipt for one log entry.
type Receipts<'a> = BTreeMap<Address, Receipt<'a>>;

impl Equivocation {
    /// Finds the first write for which two correct nodes received different values. Returns `None`
    /// if there is none yet, or the fault is not an equivocation.
    pub(crate) fn find_first(session: &Session, fault: &Fault) -> Option<Equivocation> {
        let FaultSpec::Equivocate { .. } = fault.spec else { return None };
        let byzantine_nodes = session.targets_of(fault.id)?;
        let activation = session.activation_of(fault.id)?;

        // The scan goes on after the first conflict, to learn what the other nodes received.
        let mut receipts_by_entry: BTreeMap<u64, Receipts<'_>> = BTreeMap::new();
        let mut first_conflict = None;
        for id in (activation.0..session.next_record().0).take(RECORDS_READ_MAX) {
            let Some(record) = session.record(EventId(id)) else { continue };
            let Some(receiver) = record.who else { continue };
            if !receiver.is_node() || byzantine_nodes.contains(&receiver) {
                continue;
            }
            let Some(receipt) = Receipt::of(session, record) else { continue };

            let receipts = receipts_by_entry.entry(receipt.sequence_number).or_default();
            receipts.entry(receiver).or_insert(receipt);
            if first_conflict.is_none() && is_showable_conflict(session, receipts, receipt) {
                first_conflict = Some(receipt.sequence_number);
            }
        }

        let sequence_number = first_conflict?;
        let received = receipts_by_entry[&sequence_number]
            .iter()
            .filter_map(|(node, receipt)| Some((*node, receipt.value_name(session)?)))
            .collect();
        Some(Equivocation { sequence_number, byzantine: byzantine_nodes.to_vec(), received })
    }
}

/// Returns whether a node has a value that differs from the value in `newest`, and all the values
/// have names.
fn is_showable_conflict(session: &Session, receipts: &Receipts<'_>, newest: Receipt<'_>) -> bool {
    receipts.values().any(|receipt| receipt.fingerprint() != newest.fingerprint())
        && receipts.values().all(|receipt| receipt.value_name(session).is_some())
}

impl<'a> Receipt<'a> {
    /// Reads a log append or the delivery of a proposal. Returns `None` for any other record.
    fn of(session: &Session, record: &'a Record) -> Option<Receipt<'a>> {
        match &record.what {
            EventKind::Noted(ProtocolEvent::Appended { slot, entry }) => {
                let value = Value::Appended { request_key: entry.value };
                Some(Receipt { sequence_number: *slot, value })
            }
            EventKind::Delivered { detail, .. } => {
                let proposal = (session.facts().proposal)(detail)?;
                let value = Value::Proposed { digest: proposal.digest, delivery: record };
                Some(Receipt { sequence_number: proposal.sequence, value })
            }
            _ => None,
        }
    }

    /// Returns a number that differs between different values.
    const fn fingerprint(self) -> u64 {
        match self.value {
            Value::Appended { request_key } => request_key,
            Value::Proposed { digest, .. } => digest,
        }
    }

    /// Names the value, as the rest of the screen does.
    fn value_name(self, session: &Session) -> Option<String> {
        match self.value {
            Value::Appended { request_key } => written_value_name(session, request_key),
            Value::Proposed { delivery, .. } => {
                // A delivery's first cause is the record of its sending, which names the value.
                let sent = delivery.because.first()?.id();
                session.carried_name(sent)
            }
        }
    }
}

/// Names the value that a client request writes. Returns `None` for a read or an unknown request.
fn written_value_name(session: &Session, request_key: u64) -> Option<String> {
    // `CallId::key` packs the client into the upper 32 bits, and the serial number into the lower.
    let client = Address::Client((request_key >> 32) as u16);
    let serial = request_key as u32;

    let history = request_history(session);
    let mut requests = history.open().chain(history.recent().rev());
    match requests.find(|request| request.call == (client, serial))?.op {
        Op::Write { value, .. } => Some(session.names().value(value)),
        Op::Read { .. } => None,
    }
}
