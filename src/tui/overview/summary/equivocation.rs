//! Equivocation: the conflicting values that a Byzantine node sent for one log entry.
//!
//! The first write for which correct nodes received different values serves as the example for as
//! long as the overview shows the fault.

use std::collections::BTreeMap;

use crate::faults::FaultSpec;
use crate::lab::{Fault, Session};
use crate::sim::{Address, EventId, EventKind, Op, ProtocolEvent, Record};
use crate::tui::views::RECORDS_READ_MAX;

/// The value that each correct node received for one write.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Equivocation {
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
    /// A number that differs between different values.
    fingerprint: u64,
    record: &'a Record,
}

/// Each correct node's first receipt for one log entry.
type Receipts<'a> = BTreeMap<Address, Receipt<'a>>;

impl Equivocation {
    /// Finds the first write for which two correct nodes received different values. Returns `None`
    /// if there is none yet, or the fault is not an equivocation.
    pub fn find_first(session: &Session, fault: &Fault) -> Option<Equivocation> {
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

/// Returns whether a node has another value than that of `newest`, and all the values have names.
fn is_showable_conflict(session: &Session, receipts: &Receipts<'_>, newest: Receipt<'_>) -> bool {
    receipts.values().any(|receipt| receipt.fingerprint != newest.fingerprint)
        && receipts.values().all(|receipt| receipt.value_name(session).is_some())
}

impl<'a> Receipt<'a> {
    /// Reads a log append or the delivery of a proposal. Returns `None` for any other record.
    fn of(session: &Session, record: &'a Record) -> Option<Receipt<'a>> {
        match &record.what {
            EventKind::Noted(ProtocolEvent::Appended { slot, entry }) => {
                Some(Receipt { sequence_number: *slot, fingerprint: entry.value, record })
            }
            EventKind::Delivered { detail, .. } => {
                let proposal = (session.facts().proposal)(detail)?;
                let sequence_number = proposal.sequence;
                Some(Receipt { sequence_number, fingerprint: proposal.digest, record })
            }
            _ => None,
        }
    }

    /// Names the value, as the rest of the screen does.
    fn value_name(self, session: &Session) -> Option<String> {
        if let EventKind::Delivered { .. } = self.record.what {
            // A delivery's first cause is the record of its sending, which names the value.
            let sent = self.record.because.first()?.id();
            return session.carried_name(sent);
        }

        // A log entry's fingerprint identifies its request: the client in the upper half, and the
        // serial number in the lower half.
        let client = Address::Client((self.fingerprint >> 32) as u16);
        let request_id = (client, self.fingerprint as u32);
        let history = session.panel().truth().history();
        let mut requests = history.open().chain(history.recent().rev());
        match requests.find(|request| request.call == request_id)?.op {
            Op::Write { value, .. } => Some(session.names().value(value)),
            Op::Read { .. } => None,
        }
    }
}
