//! Whether an equivocating node has told two peers different things. Its two copies need not.

use imbl::{OrdMap, OrdSet};

use crate::protocols::facts::Facts;
use crate::protocols::message_facts::MessageFacts;
use crate::sim::injection::fault_primitive::Lie;
use crate::sim::{
    Address, EventId, EventKind, FaultId, FaultPrimitive, MessageSummary, ProtocolEvent, Record,
};

/// The most claims that are remembered. Conflicting ones follow each other closely.
const CLAIMS_MAX: usize = 1_024;

/// Something about which a correct node says one thing to all.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Matter {
    /// The sender and kind of a message, and its instance of agreement.
    Message(Address, &'static str, Vec<u64>),
    Entry {
        slot: u64,
        epoch: u64,
    },
}

/// A peer, and the value that it has been told.
type Claim = (Address, u64);

#[derive(Clone, Debug, Default)]
pub(crate) struct Conflicts {
    /// For each fault, the first record of a statement that contradicts an earlier one.
    pub first: OrdMap<FaultId, Record>,
    /// The equivocations, by the records that applied them.
    watched: OrdMap<EventId, FaultId>,
    claims: OrdMap<Matter, OrdSet<Claim>>,
}

/// Returns the instance of agreement that a vote or a proposal is about, and its value.
pub(crate) fn claim(facts: &Facts, message: &MessageSummary) -> Option<(Vec<u64>, u64)> {
    if let Some(claim) = MessageFacts::of(message, None).claim {
        return Some((message.values[..claim.instance_fields].to_vec(), claim.value));
    }
    let proposal = (facts.proposal)(message)?;
    Some((vec![proposal.epoch, proposal.sequence], proposal.digest))
}

impl Conflicts {
    pub fn observe(&mut self, record: &Record, facts: &Facts) {
        if let EventKind::Pulled { fault, lever } = &record.what
            && let FaultPrimitive::Lie { lie: Lie::Equivocate { .. }, .. } = **lever
        {
            self.watched.insert(record.id, *fault);
        }
        let Some((fault, matter, (peer, value))) = self.statement(record, facts) else { return };
        if self.claims.len() == CLAIMS_MAX {
            self.claims.clear();
        }
        let told = self.claims.entry(matter).or_default();
        if told.iter().any(|(other, said)| *other != peer && *said != value) {
            self.first.entry(fault).or_insert_with(|| record.clone());
        }
        told.insert((peer, value));
    }

    /// Reads what an equivocating node tells a peer in a record.
    fn statement(&self, record: &Record, facts: &Facts) -> Option<(FaultId, Matter, Claim)> {
        let (_, newest) = self.watched.get_max()?;
        match &record.what {
            EventKind::Sent { to, detail } => {
                let fault =
                    record.because.iter().find_map(|cause| self.watched.get(&cause.id()))?;
                let (instance, value) = claim(facts, detail)?;
                Some((
                    *fault,
                    Matter::Message(record.who?, detail.kind.name, instance),
                    (*to, value),
                ))
            }
            // The trace has no room for the entries of a message, but shows where they end up.
            EventKind::Noted(ProtocolEvent::Appended { slot, entry }) => {
                let matter = Matter::Entry { slot: *slot, epoch: entry.epoch };
                Some((*newest, matter, (record.who?, entry.value)))
            }
            _ => None,
        }
    }
}
