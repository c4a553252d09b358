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

/// A value that a node received, as (fingerprint of the value, trace record of its receipt). The
/// value is formatted as text only when needed.
type Received<'a> = (u64, &'a Record);

impl Equivocation {
    /// Finds the first write for which two correct nodes received different values. Returns `None`
    /// if there is none yet, or the fault is not an equivocation.
    pub fn find_first(session: &Session, fault: &Fault) -> Option<Equivocation> {
        let FaultSpec::Equivocate { .. } = fault.spec else { return None };
        let byzantine_nodes = session.targets_of(fault.id)?;
        let (from, next) = (session.activation_of(fault.id)?, session.next_record());
        let mut received: BTreeMap<u64, BTreeMap<Address, Received<'_>>> = BTreeMap::new();
        let mut first_conflict: Option<u64> = None;
        for id in (from.0..next.0).take(RECORDS_READ_MAX) {
            let Some(record) = session.record(EventId(id)) else { continue };
            let who = record.who.filter(|who| who.is_node() && !byzantine_nodes.contains(who));
            let (Some(who), Some((sequence_number, fingerprint))) =
                (who, received_fingerprint(session, record))
            else {
                continue;
            };
            let of_number = received.entry(sequence_number).or_default();
            of_number.entry(who).or_insert((fingerprint, record));
            let differs = of_number.values().any(|(other, _)| *other != fingerprint);
            let is_named = || of_number.values().all(|received| name(session, *received).is_some());
            if first_conflict.is_none() && differs && is_named() {
                first_conflict = Some(sequence_number);
            }
        }
        let sequence_number = first_conflict?;
        let of_number = received.remove(&sequence_number)?.into_iter();
        let writes = of_number.filter_map(|(who, received)| Some((who, name(session, received)?)));
        Some(Equivocation {
            sequence_number,
            byzantine: byzantine_nodes.to_vec(),
            received: writes.collect(),
        })
    }
}

/// Extracts the sequence number and a fingerprint of the value from a log append or the delivery
/// of a proposal.
fn received_fingerprint(session: &Session, record: &Record) -> Option<(u64, u64)> {
    match &record.what {
        EventKind::Noted(ProtocolEvent::Appended { slot, entry }) => Some((*slot, entry.value)),
        EventKind::Delivered { detail, .. } => {
            (session.facts().proposal)(detail).map(|it| (it.sequence, it.digest))
        }
        _ => None,
    }
}

/// Names what a node received, as the rest of the screen does.
fn name(session: &Session, (fingerprint, record): Received<'_>) -> Option<String> {
    let EventKind::Noted(_) = record.what else {
        return session.carried_name(record.because.first()?.id());
    };
    let history = session.panel().truth().history();
    let call = (Address::Client((fingerprint >> 32) as u16), fingerprint as u32);
    match history.open().chain(history.recent().rev()).find(|known| known.call == call)?.op {
        Op::Write { value, .. } => Some(session.names().value(value)),
        Op::Read { .. } => None,
    }
}
