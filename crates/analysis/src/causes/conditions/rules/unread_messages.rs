//! Detects a timeout that a slow or paused node handles while the awaited peer's message is in its
//! inbox.
//!
//! The trace records a delivery only when the node reads the message. So a message is assumed to
//! reach the inbox within the normal latency.
//!
//! The rule notes each timeout, and when each message should arrive. If the node later reads a
//! message that had arrived before the timeout, it logs `UnreadMessage`.

use std::collections::BTreeMap;

use faultlab_lab::Scenario;
use faultlab_sim::{
    Address, Awaited, DecisionKind, EventId, EventKind, Instant, MessageClass, MessageSummary,
    Record, Span,
};

use super::Rule;
use crate::causes::conditions::Observation;
use crate::causes::conditions::condition_kind::ConditionKind;
use crate::causes::conditions::condition_log::{ConditionLog, Fact};
use crate::causes::conditions::impairment::Impairment;
use crate::causes::trace::index::{first_cause, noise};

#[derive(Clone, Copy, Debug)]
struct Timeout {
    at: Instant,
    /// Whether only a reply, and no other message from the peer, would have prevented it.
    needs_reply: bool,
}

#[derive(Debug)]
pub(super) struct UnreadMessages {
    normal_latency: Span,
    /// The time by which each message to a slow or paused node is in its inbox.
    arrivals: BTreeMap<EventId, Instant>,
    /// Each node's latest timeout on each peer.
    timeouts: BTreeMap<(Address, Address), Timeout>,
}

impl Rule for UnreadMessages {
    fn observe(&mut self, observation: &Observation<'_>, log: &mut ConditionLog) {
        let Observation { record, cluster, focus, .. } = *observation;
        let Some(node) = record.who else { return };
        // Note a timeout on a peer. If the failure being explained happened to one node (the
        // victim), only timeouts on that node matter.
        if let Some((_, decision)) = record.decision()
            && matches!(decision.kind, DecisionKind::TimesOut(..) | DecisionKind::PhiExceeded(_))
            && let Some(peer) = decision.kind.peer()
            && focus.victim.is_none_or(|victim| victim == peer)
        {
            let needs_reply = matches!(decision.kind, DecisionKind::TimesOut(Awaited::Ack, _));
            self.timeouts.insert((node, peer), Timeout { at: record.at, needs_reply });
        }

        match &record.what {
            EventKind::Sent { to, .. } => {
                let is_read_late =
                    matches!(cluster.impairment(*to), Some(Impairment::Slow | Impairment::Paused));
                let arrives_on_time = cluster.impairment(node) != Some(Impairment::SlowLinks);
                if is_read_late && arrives_on_time {
                    self.arrivals.insert(record.id, record.at + self.normal_latency);
                }
            }
            EventKind::Delivered { from, detail: message } => {
                self.on_delivery(record, node, *from, message, log);
            }
            _ => {}
        }
    }
}

impl UnreadMessages {
    pub(crate) fn new(scenario: &Scenario) -> UnreadMessages {
        UnreadMessages {
            normal_latency: noise(&scenario.network),
            arrivals: BTreeMap::new(),
            timeouts: BTreeMap::new(),
        }
    }

    fn on_delivery(
        &mut self,
        record: &Record,
        node: Address,
        sender: Address,
        message: &MessageSummary,
        log: &mut ConditionLog,
    ) {
        let Some(send) = first_cause(record) else { return };
        let Some(arrived_at) = self.arrivals.remove(&send) else { return };
        let Some(&timeout) = self.timeouts.get(&(node, sender)) else { return };
        let was_awaited = !timeout.needs_reply || message.kind.nature == MessageClass::Reply;
        if was_awaited && arrived_at < timeout.at {
            self.timeouts.remove(&(node, sender));
            let fact = Fact::between(node, sender, ConditionKind::UnreadMessage);
            log.add_sample(fact.labelled(message.kind.name), record, timeout.at, 0);
        }
    }
}
