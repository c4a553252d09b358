//! Detects a heartbeat that is overdue because a fault has slowed its sender's timers.
//!
//! The sign is that a node times out on a healthy peer although the peer's latest heartbeat
//! arrived: nothing was lost, and the next heartbeat has not been sent yet.

use std::collections::BTreeMap;

use faultlab_protocols::protocols::message_facts::{MessageFacts, Purpose};
use faultlab_sim::{
    Address, Awaited, DecisionKind, EventKind, FaultId, FaultPrimitive, MessageSummary, Record,
    Setting,
};

use super::Rule;
use crate::causes::conditions::Observation;
use crate::causes::conditions::cluster_state::{Applied, Cluster};
use crate::causes::conditions::condition_kind::ConditionKind;
use crate::causes::conditions::condition_log::{ConditionLog, Fact};
use crate::causes::conditions::impairment::targets_of;

#[derive(Debug, Default)]
pub(super) struct Heartbeats {
    /// For each sender and receiver, whether the latest heartbeat has arrived.
    has_arrived: BTreeMap<(Address, Address), bool>,
}

impl Rule for Heartbeats {
    fn observe(&mut self, observation: &Observation<'_>, log: &mut ConditionLog) {
        let Observation { record, cluster, .. } = *observation;
        let Some(node) = record.who else { return };
        match &record.what {
            EventKind::Sent { to, detail } if is_heartbeat(detail) => {
                self.has_arrived.insert((node, *to), false);
            }
            EventKind::Delivered { from, detail } if is_heartbeat(detail) => {
                self.has_arrived.insert((*from, node), true);
            }
            _ => {}
        }

        if let Some(sender) = overdue_sender(record)
            && self.has_arrived.get(&(sender, node)) == Some(&true)
            && cluster.impairment(sender).is_none()
            && let Some(fault) = fault_slowing_timers(cluster, sender)
        {
            let fact = Fact::between(sender, node, ConditionKind::HeartbeatNotDue);
            log.add_event(fact.caused_by(Some(fault)), record);
        }
    }
}

fn is_heartbeat(message: &MessageSummary) -> bool {
    MessageFacts::of(message, None).purpose == Purpose::Heartbeat
}

/// If `record` is a timeout on a peer's heartbeat, returns that peer.
fn overdue_sender(record: &Record) -> Option<Address> {
    let (_, decision) = record.decision()?;
    match decision.kind {
        DecisionKind::PhiExceeded(_)
        | DecisionKind::TimesOut(Awaited::Leader | Awaited::Heartbeat, _) => decision.kind.peer(),
        _ => None,
    }
}

/// Returns the fault that makes the timers of `node` fire late, if any.
fn fault_slowing_timers(cluster: &Cluster, node: Address) -> Option<FaultId> {
    let applied = cluster.primitives().find(|Applied { primitive, .. }| {
        slows_timers(primitive) && targets_of(primitive).contains(&node)
    })?;
    Some(applied.fault)
}

const fn slows_timers(primitive: &FaultPrimitive) -> bool {
    match primitive {
        FaultPrimitive::Setting { setting: Setting::Timers { factor }, .. } => *factor > 1,
        FaultPrimitive::Clock { drift_ppm, .. } => *drift_ppm < 0,
        _ => false,
    }
}
