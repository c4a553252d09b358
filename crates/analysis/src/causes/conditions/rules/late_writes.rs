//! Detects the message with which a replaced primary overwrites newer data.
//!
//! The sign is a replica's decision to accept a stale primary. The condition is logged at the
//! delivery that led to that decision, and says whether the primary sent the message after a pause.

use faultlab_sim::collections::SmallMap;
use faultlab_sim::{Address, DecisionKind, EventId, EventKind, ProcessState, Record};

use super::Rule;
use crate::causes::conditions::Observation;
use crate::causes::conditions::condition_kind::ConditionKind;
use crate::causes::conditions::condition_log::{ConditionLog, Fact};
use crate::causes::trace::index::first_cause;

#[derive(Debug, Default)]
pub(super) struct LateWrites {
    /// The record of each node's latest pause, unless it has crashed since.
    paused: SmallMap<Address, EventId>,
    /// The delivery of the message that is being handled.
    delivery: Option<Record>,
}

impl Rule for LateWrites {
    fn observe(&mut self, observation: &Observation<'_>, log: &mut ConditionLog) {
        let Observation { record, cluster, .. } = *observation;
        let Some(node) = record.who else { return };
        match record.what {
            EventKind::StateChanged(ProcessState::Paused) => {
                self.paused.insert(node, record.id);
            }
            EventKind::StateChanged(ProcessState::Down) => {
                self.paused.remove(&node);
            }
            // The pause is irrelevant if the node was still the primary when it resumed.
            EventKind::StateChanged(ProcessState::Up) if cluster.is_leader(node) => {
                self.paused.remove(&node);
            }
            EventKind::Delivered { .. } => self.delivery = Some(record.clone()),
            _ => {}
        }

        if let Some((_, decision)) = record.decision()
            && let DecisionKind::AcceptsStalePrimary { primary, primary_epoch: epoch, .. } =
                decision.kind
            && let Some(delivery) = &self.delivery
        {
            // Record IDs increase with time, and the first cause of a delivery is its send.
            let is_after_pause = match (self.paused.get(&primary), first_cause(delivery)) {
                (Some(pause), Some(send)) => *pause < send,
                _ => false,
            };
            let kind = ConditionKind::LateWrite { epoch, is_after_pause };
            log.add_event(Fact::between(primary, node, kind), delivery);
        }
    }
}
