//! Detects the message with which a replaced primary overwrites newer data.

use super::Rule;
use crate::causes::conditions::Observation;
use crate::causes::conditions::condition_kind::ConditionKind;
use crate::causes::conditions::condition_log::{ConditionLog, Fact};
use crate::sim::collections::SmallMap;
use crate::sim::{Address, DecisionKind, EventId, EventKind, ProcessState, Record};

#[derive(Debug, Default)]
pub(super) struct LateWrites {
    /// When each node was last paused, unless it has crashed since.
    paused: SmallMap<Address, EventId>,
    /// The message that is being handled.
    arrival: Option<Record>,
}

impl Rule for LateWrites {
    fn observe(&mut self, seen: &Observation<'_>, log: &mut ConditionLog) {
        let record = seen.record;
        let Some(who) = record.who else { return };
        match record.what {
            EventKind::Life(ProcessState::Paused) => _ = self.paused.insert(who, record.id),
            EventKind::Life(ProcessState::Down) => _ = self.paused.remove(&who),
            // The pause is beside the point if the node still led when it resumed.
            EventKind::Life(ProcessState::Up)
                if seen.cluster.leader.is_some_and(|it| it.0 == who) =>
            {
                self.paused.remove(&who);
            }
            EventKind::Delivered { .. } => self.arrival = Some(record.clone()),
            _ => {}
        }
        if let Some((_, decision)) = record.decision()
            && let DecisionKind::AcceptsStalePrimary { old, theirs: epoch, .. } = decision.kind
            && let Some(arrival) = &self.arrival
        {
            let sent = arrival.because.first().map(|it| it.id());
            let is_after_pause = self.paused.get(&old).is_some_and(|paused| Some(*paused) < sent);
            log.add_event(
                Fact::between(old, who, ConditionKind::LateWrite { epoch, is_after_pause }),
                arrival,
            );
        }
    }
}
