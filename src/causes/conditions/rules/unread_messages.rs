//! Detects a timeout that a slow or paused node handles while the awaited peer's message is in its inbox.

use std::collections::BTreeMap;

use super::Rule;
use crate::causes::conditions::Observation;
use crate::causes::conditions::cluster_state::Impairment;
use crate::causes::conditions::condition_kind::ConditionKind;
use crate::causes::conditions::condition_log::{ConditionLog, Fact};
use crate::causes::trace::index::noise;
use crate::lab::Scenario;
use crate::sim::{Address, Awaited, DecisionKind, EventId, EventKind, Instant, MessageClass, Span};

#[derive(Debug)]
pub(super) struct UnreadMessages {
    normal_latency: Span,
    /// The time by which each message to a slow or paused node is in its inbox.
    arrivals: BTreeMap<EventId, Instant>,
    /// When each node last timed out on each peer, and whether only a reply would have prevented that.
    timeouts: BTreeMap<(Address, Address), (Instant, bool)>,
}

impl UnreadMessages {
    pub fn new(scenario: &Scenario) -> UnreadMessages {
        let (arrivals, timeouts) = Default::default();
        UnreadMessages { normal_latency: noise(&scenario.network), arrivals, timeouts }
    }
}

impl Rule for UnreadMessages {
    fn observe(&mut self, seen: &Observation<'_>, log: &mut ConditionLog) {
        let Observation { record, cluster, focus, .. } = *seen;
        let Some(who) = record.who else { return };
        if let Some((_, decision)) = record.decision()
            && matches!(decision.kind, DecisionKind::TimesOut(..) | DecisionKind::PhiExceeded(_))
            && let Some(peer) = decision.kind.peer()
            && focus.victim.is_none_or(|it| it == peer)
        {
            let needs_reply = matches!(decision.kind, DecisionKind::TimesOut(Awaited::Ack, _));
            self.timeouts.insert((who, peer), (record.at, needs_reply));
        }
        match record.what {
            EventKind::Sent { to, .. }
                if matches!(
                    cluster.impairment(to),
                    Some(Impairment::Slow | Impairment::Paused)
                ) && cluster.impairment(who) != Some(Impairment::SlowLinks) =>
            {
                self.arrivals.insert(record.id, record.at + self.normal_latency);
            }
            EventKind::Delivered { from, detail } => {
                if let Some(arrival) =
                    record.because.first().and_then(|it| self.arrivals.remove(&it.id()))
                    && let Some(&(timeout, needs_reply)) = self.timeouts.get(&(who, from))
                    && arrival < timeout
                    && (!needs_reply || detail.kind.nature == MessageClass::Reply)
                {
                    self.timeouts.remove(&(who, from));
                    let fact = Fact::between(who, from, ConditionKind::UnreadMessage);
                    log.add_sample(fact.labelled(detail.kind.name), record, timeout, 0);
                }
            }
            _ => {}
        }
    }
}
