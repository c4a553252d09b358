//! Detects messages and state that a Byzantine node or a bit flip has altered.
//!
//! It also detects *equivocation*: a Byzantine node sends two peers different values for the same
//! instance of consensus, such as two requests for one view and sequence number.

use std::collections::BTreeMap;

use faultlab_protocols::protocols::message_facts::{Claim, MessageFacts};
use faultlab_sim::collections::SmallMap;
use faultlab_sim::{
    Address, CorruptionSite, EventKind, FaultPrimitive, Lie, MessageSummary, Record,
};

use super::Rule;
use crate::causes::conditions::Observation;
use crate::causes::conditions::condition_kind::ConditionKind;
use crate::causes::conditions::condition_log::{ConditionLog, Fact};
use crate::causes::conditions::impairment::Impairment;

/// The names and values of the fields that identify an instance of consensus.
type Position = Vec<(&'static str, u64)>;

/// A correct node sends the same value in all messages that have the same key.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
struct ClaimKey {
    sender: Address,
    message_type: &'static str,
    position: Position,
}

#[derive(Clone, Copy, Debug)]
struct SentValue {
    value: u64,
    recipient: Address,
}

#[derive(Debug, Default)]
pub(super) struct Tampering {
    /// The first value that a Byzantine node sent for each key.
    first_sent: BTreeMap<ClaimKey, SentValue>,
    /// The first equivocation of each node. Later ones are logged as repeats of it.
    first_equivocation: SmallMap<Address, Fact>,
}

impl Rule for Tampering {
    fn observe(&mut self, observation: &Observation<'_>, log: &mut ConditionLog) {
        let Observation { record, cluster, .. } = *observation;
        let Some(node) = record.who else { return };
        match &record.what {
            EventKind::Corrupted { site } => {
                log.add_event(Fact::at_node(node, ConditionKind::BitFlip(*site)), record);
            }
            EventKind::Sent { to, detail: message } => {
                log_alterations(observation, node, *to, message, log);
                // Compare only what a Byzantine node tells the nodes that are not Byzantine.
                if cluster.impairment(node) == Some(Impairment::Byzantine)
                    && cluster.impairment(*to) != Some(Impairment::Byzantine)
                {
                    self.check_equivocation(record, node, *to, message, log);
                }
            }
            _ => {}
        }
    }
}

impl Tampering {
    /// Remembers what a Byzantine node claims in `message`, and logs an equivocation if it has told
    /// another node something else.
    fn check_equivocation(
        &mut self,
        record: &Record,
        sender: Address,
        recipient: Address,
        message: &MessageSummary,
        log: &mut ConditionLog,
    ) {
        let Some(Claim { instance_fields, value }) = MessageFacts::of(message, None).claim else {
            return;
        };
        let message_type = message.kind.name;
        // The first `instance_fields` fields of the message identify the instance of consensus.
        let fields = message.kind.fields.iter().copied().zip(message.values);
        let position: Position = fields.take(instance_fields).collect();
        let key = ClaimKey { sender, message_type, position: position.clone() };
        let first = *self.first_sent.entry(key).or_insert(SentValue { value, recipient });
        // It takes two different values and two different recipients to equivocate.
        if first.value == value || first.recipient == recipient {
            return;
        }

        let kind =
            ConditionKind::Equivocation { position, recipients: [first.recipient, recipient] };
        let fact = Fact::at_node(sender, kind).labelled(message_type);
        let first_fact = self.first_equivocation.entry(sender).or_insert(fact);
        log.add_event(first_fact.clone(), record);
    }
}

/// Logs one condition for each fault that altered `message` as it was sent.
fn log_alterations(
    observation: &Observation<'_>,
    sender: Address,
    recipient: Address,
    message: &MessageSummary,
    log: &mut ConditionLog,
) {
    let Observation { record, cluster, focus, .. } = *observation;
    for cause in &record.because {
        let Some(kind) = cluster.primitive(cause.id()).and_then(alteration_by) else { continue };
        // The label distinguishes a vote that is granted from one that is refused.
        let facts = MessageFacts::of(message, None);
        let label = facts.label.map_or(message.kind.name, |(full_label, _)| full_label);
        let fact = Fact::between(sender, recipient, kind).labelled(label);
        if focus.is_carried_by(&facts) {
            log.add_event_about_failure(fact, record);
        } else {
            log.add_event(fact, record);
        }
    }
}

/// Returns how a fault alters the messages that cite it, if it does.
const fn alteration_by(primitive: &FaultPrimitive) -> Option<ConditionKind> {
    match primitive {
        // A Byzantine node sends false content, and `lie_kind` says what is false about it.
        FaultPrimitive::Lie { lie: Lie::Forge { kind: lie_kind, .. }, .. } => {
            Some(ConditionKind::Falsified(Some(*lie_kind)))
        }
        FaultPrimitive::Content { .. } => Some(ConditionKind::Falsified(None)),
        FaultPrimitive::Corrupt {
            site: site @ (CorruptionSite::Core | CorruptionSite::Transit),
            ..
        } => Some(ConditionKind::BitFlip(*site)),
        _ => None,
    }
}
