//! Detects when an equivocating node first tells two peers different things.
//!
//! The simulator makes a node equivocate by running two copies of it, each of which talks to some
//! of its peers. The copies may happen to agree, so the fault alone proves no conflict. This module
//! remembers which value each peer was sent on each `Question`. For example, proposing A to n2 and
//! B to n3 for the same view and sequence number is a conflict.

use faultlab_protocols::protocols::facts::Facts;
use faultlab_protocols::protocols::message_facts::MessageFacts;
use faultlab_sim::injection::fault_primitive::Lie;
use faultlab_sim::{
    Address, EventId, EventKind, FaultId, FaultPrimitive, MessageSummary, ProtocolEvent, Record,
};
use imbl::{OrdMap, OrdSet};

/// The most questions whose claims are remembered. At this limit, all are forgotten. That loses
/// little, because conflicting claims follow each other closely.
const CLAIMS_MAX: usize = 1_024;

/// Something about which a correct node sends the same value to all its peers.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Question {
    /// One kind of message from one sender, in one instance of agreement.
    Message { sender: Address, kind: &'static str, instance: Vec<u64> },
    /// The log entry at one index, in one epoch (such as a Raft term).
    Entry { slot: u64, epoch: u64 },
}

/// A peer, and the value that it has been sent.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Claim {
    peer: Address,
    value: u64,
}

/// A claim that a node has made while it equivocates because of `fault`.
struct Statement {
    fault: FaultId,
    question: Question,
    claim: Claim,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Conflicts {
    /// For each fault, the first record of a statement that contradicts an earlier one.
    pub first: OrdMap<FaultId, Record>,
    /// The equivocations, by the records that applied them.
    equivocations: OrdMap<EventId, FaultId>,
    claims: OrdMap<Question, OrdSet<Claim>>,
}

/// Returns the instance of agreement that a vote or a proposal is about, and its value.
pub fn claim(facts: &Facts, message: &MessageSummary) -> Option<(Vec<u64>, u64)> {
    if let Some(claim) = MessageFacts::of(message, None).claim {
        return Some((message.values[..claim.instance_fields].to_vec(), claim.value));
    }
    let proposal = (facts.proposal)(message)?;
    Some((vec![proposal.epoch, proposal.sequence], proposal.digest))
}

impl Conflicts {
    /// Reads the next trace record, and stores it in `first` if it is a fault's first conflict.
    pub(crate) fn observe(&mut self, record: &Record, facts: &Facts) {
        // Remember the record that starts an equivocation. The node's messages cite it as a cause.
        if let EventKind::PrimitiveApplied { fault, primitive } = &record.what
            && let FaultPrimitive::Lie { lie: Lie::Equivocate { .. }, .. } = **primitive
        {
            self.equivocations.insert(record.id, *fault);
        }

        let Some(Statement { fault, question, claim }) = self.statement(record, facts) else {
            return;
        };
        if self.claims.len() == CLAIMS_MAX {
            self.claims.clear();
        }
        let claims = self.claims.entry(question).or_default();
        if claims.iter().any(|earlier| earlier.peer != claim.peer && earlier.value != claim.value) {
            self.first.entry(fault).or_insert_with(|| record.clone());
        }
        claims.insert(claim);
    }

    /// Reads what an equivocating node tells a peer in a record.
    fn statement(&self, record: &Record, facts: &Facts) -> Option<Statement> {
        let (_, newest_fault) = self.equivocations.get_max()?;
        match &record.what {
            EventKind::Sent { to, detail: message } => {
                let fault =
                    record.because.iter().find_map(|cause| self.equivocations.get(&cause.id()))?;
                let (instance, value) = claim(facts, message)?;
                Some(Statement {
                    fault: *fault,
                    question: Question::Message {
                        sender: record.who?,
                        kind: message.kind.name,
                        instance,
                    },
                    claim: Claim { peer: *to, value },
                })
            }
            // The trace omits the log entries in a message, so use the record in which the receiver
            // appends one. Attribute it to the newest equivocation.
            EventKind::Noted(ProtocolEvent::Appended { slot, entry }) => Some(Statement {
                fault: *newest_fault,
                question: Question::Entry { slot: *slot, epoch: entry.epoch },
                claim: Claim { peer: record.who?, value: entry.value },
            }),
            _ => None,
        }
    }
}
