//! Logs the decisions and other events that protocols record themselves.

use std::collections::BTreeSet;

use super::Rule;
use crate::causes::conditions::Observation;
use crate::causes::conditions::cluster_state::Impairment;
use crate::causes::conditions::condition_kind::ConditionKind;
use crate::causes::conditions::condition_log::{ConditionLog, Fact, request_key};
use crate::lab::scenario::TimeoutReaction;
use crate::oracles::finding_facts::Request;
use crate::sim::kernel::faults::disk_writes::{NO_ROOM, WAITS};
use crate::sim::{
    Address, Awaited, Decision, DecisionKind, EventKind, ProtocolEvent, Record, Role,
};

/// Protocol events that are not logged, because they are routine or come with a decision.
const ROUTINE_EVENTS: [&str; 10] = [
    "stable checkpoint",
    "joins a view change",
    "lives, incarnation",
    "leader stickiness",
    "outcomes differ",
    "takes over",
    "commits heuristically",
    "committed entry overwritten",
    WAITS,
    NO_ROOM,
];

#[derive(Debug, Default)]
pub(super) struct Decisions {
    /// The transactions of the failure whose first commit or first abort has been logged.
    outcomes: BTreeSet<(Request, bool)>,
    /// A split vote, which is an error only if an election then times out.
    split: Option<(Fact, Record)>,
}

/// Returns whether a decision is about the violation's own requests, key or nodes. Returns `None`
/// if it cannot explain anything.
fn is_own(
    seen: &Observation<'_>,
    who: Address,
    Decision { kind, request }: Decision,
) -> Option<bool> {
    use DecisionKind as D;
    let Observation { record, cluster, focus, .. } = *seen;
    let is_named = request.is_some_and(|it| focus.requests.contains(&it));
    let is_cited = record.because.iter().any(|it| focus.handlers.contains(&it.id()));
    match kind {
        D::IgnoresDuplicate | D::Locks | D::Attacks(_) | D::PicksNewest { .. } => None,
        _ if kind.shows_work() => None,
        // Without a quorum, no election could succeed anyway.
        D::SplitsVote(_) | D::Preempted(_) if !cluster.has_quorum(who) => None,
        D::ReadsLocally { .. } => (is_named && cluster.leader?.0 != who).then_some(true),
        D::AcknowledgesEarly => is_named.then_some(true),
        D::ReadsUnsettled => (is_named && !focus.is_invented_value).then_some(true),
        // These sentences assume that the acceptor and the proposer follow the protocol.
        D::Adopts { acceptor, .. }
            if cluster.byzantine_nodes().iter().any(|it| acceptor.is_none_or(|by| by == *it)) =>
        {
            None
        }
        D::ProposesOwn { .. } if cluster.byzantine_nodes().contains(&who) => None,
        D::Adopts { .. } | D::ProposesOwn { .. } | D::FoundsCluster => Some(true),
        D::DropsRumour(key) => {
            let is_final = matches!(cluster.protocol.on_silence, Some(TimeoutReaction::NoRepair));
            (is_final && focus.key == Some(key)).then_some(true)
        }
        D::ForgetsDelete { key, .. } => {
            (focus.key == Some(key) && focus.nodes.contains(&who)).then_some(true)
        }
        D::PhiExceeded(_)
        | D::TimesOut(Awaited::Ack | Awaited::Refutation | Awaited::Heartbeat, _) => {
            focus.victim.is_none_or(|it| kind.peer() == Some(it)).then_some(is_cited)
        }
        _ => Some(is_named || is_cited),
    }
}

impl Rule for Decisions {
    fn observe(&mut self, seen: &Observation<'_>, log: &mut ConditionLog) {
        let record = seen.record;
        if let Some((who, decision @ Decision { kind, request })) = record.decision() {
            let Some(is_own) = is_own(seen, who, decision) else { return };
            let decided = ConditionKind::Decided { kind, is_own, has_request: request.is_some() };
            let mut fact = Fact { peer: kind.peer(), ..Fact::at_node(who, decided) };
            match kind {
                DecisionKind::SplitsVote(_) => return self.split = Some((fact, record.clone())),
                DecisionKind::StaysInDoubt(_) => {
                    log.doubts.insert((who, request.map_or(0, request_key)), None);
                }
                DecisionKind::ForwardsRequest(primary)
                    if seen.cluster.impairment(primary) == Some(Impairment::Gray) =>
                {
                    fact.fault = seen.cluster.worst_fault_at(primary);
                }
                DecisionKind::TimesOut(Awaited::Votes | Awaited::PreVotes, _) => {
                    self.split.take().inspect(|(fact, at)| log.add_event(fact.clone(), at));
                }
                _ => {}
            }
            return log.add_sample(fact, record, record.at, request.map_or(0, request_key));
        }
        let (Some(node), EventKind::Noted(note)) = (record.who, &record.what) else { return };
        match *note {
            ProtocolEvent::Role { role: Role::Leader, .. } => self.split = None,
            ProtocolEvent::TransactionEnded { transaction, commit } => {
                let transaction = (transaction.client, transaction.serial);
                if let Some(end) = log.doubts.get_mut(&(node, request_key(transaction))) {
                    end.get_or_insert(record.at);
                }
                // An abort does not explain itself.
                if seen.focus.requests.contains(&transaction)
                    && !seen.focus.is_abort
                    && self.outcomes.insert((transaction, commit))
                {
                    let kind = ConditionKind::TransactionOutcome { transaction, commit };
                    log.add_event(Fact::at_node(node, kind), record);
                }
            }
            ProtocolEvent::Other(what, numbers)
                if !ROUTINE_EVENTS.contains(&what) && seen.cluster.has_roles =>
            {
                log.add_event(
                    Fact::at_node(node, ConditionKind::OtherEvent(numbers)).labelled(what),
                    record,
                );
            }
            _ => {}
        }
    }
}
