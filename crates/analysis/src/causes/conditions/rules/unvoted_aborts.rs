//! Detects that a transaction was aborted by a participant that had not voted on it.
//!
//! This rule applies only if the failure being explained (the *focus*) is that abort.
//!
//! In a commit protocol, a participant that is asked about a transaction before it has voted aborts
//! it. The rule logs who asked.

use std::collections::{BTreeMap, BTreeSet};

use faultlab_protocols::protocols::message_facts::MessageFacts;
use faultlab_sim::{Address, EventKind, ProtocolEvent};

use super::Rule;
use crate::causes::conditions::Observation;
use crate::causes::conditions::condition_kind::ConditionKind;
use crate::causes::conditions::condition_log::{ConditionLog, Fact};

#[derive(Debug, Default)]
pub(super) struct UnvotedAborts {
    /// The coordinator of the transaction, and the participants that have voted on it.
    coordinator_and_voters: BTreeSet<Address>,
    /// For each node, the sender of its first message about the transaction.
    asked_by: BTreeMap<Address, Address>,
}

impl Rule for UnvotedAborts {
    fn observe(&mut self, observation: &Observation<'_>, log: &mut ConditionLog) {
        let Observation { record, focus, .. } = *observation;
        if !focus.is_abort {
            return;
        }
        let Some(node) = record.who else { return };
        let Some(request) = focus.subject else { return };
        match &record.what {
            EventKind::Delivered { from, detail }
                if MessageFacts::of(detail, None).transaction == Some(request) =>
            {
                self.asked_by.entry(node).or_insert(*from);
            }
            EventKind::Noted(
                ProtocolEvent::TransactionBegan { transaction, .. }
                | ProtocolEvent::TransactionVoted { transaction, .. },
            ) if (transaction.client, transaction.serial) == request => {
                self.coordinator_and_voters.insert(node);
            }
            // The node has restarted. Its crash may have come between the Prepare and its vote, so
            // forget who asked it before the crash.
            EventKind::Booted => {
                self.asked_by.remove(&node);
            }
            // This record is evidence of the abort, at a node that neither coordinated nor voted.
            _ if focus.evidence.contains(&record.id)
                && !self.coordinator_and_voters.contains(&node) =>
            {
                if let Some(peer) = self.asked_by.get(&node) {
                    let kind = ConditionKind::AbortsUnvoted(request);
                    log.add_event(Fact::between(node, *peer, kind), record);
                }
            }
            _ => {}
        }
    }
}
