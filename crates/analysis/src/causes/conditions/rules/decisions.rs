//! Logs the decisions and other events that protocols record themselves.
//!
//! A *decision* is a record in which a node says why it acted, such as "timed out waiting for the
//! leader". Some are logged only if they concern the *focus*: the requests, key and nodes of the
//! failure that is being explained.

use std::collections::BTreeSet;

use faultlab_protocols::oracles::finding_facts::Request;
use faultlab_protocols::protocols::common::quorum_and_timeout_summary::TimeoutReaction;
use faultlab_sim::kernel::faults::disk_writes::{NO_ROOM, WAITS};
use faultlab_sim::{
    Address, Awaited, Decision, DecisionKind, EventKind, ProtocolEvent, Record, Role,
};

use super::Rule;
use crate::causes::conditions::Observation;
use crate::causes::conditions::condition_kind::ConditionKind;
use crate::causes::conditions::condition_log::{ConditionLog, Fact, request_key};
use crate::causes::conditions::impairment::Impairment;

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

/// A split vote is an error only if an election then times out, so it is not logged until then.
#[derive(Debug)]
struct SplitVote {
    fact: Fact,
    record: Record,
}

/// A commit or an abort of a transaction.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
struct LoggedOutcome {
    transaction: Request,
    is_commit: bool,
}

#[derive(Debug, Default)]
pub(super) struct Decisions {
    /// The transactions of the failure whose first commit or first abort has been logged.
    outcomes: BTreeSet<LoggedOutcome>,
    pending_split_vote: Option<SplitVote>,
}

impl Rule for Decisions {
    fn observe(&mut self, observation: &Observation<'_>, log: &mut ConditionLog) {
        let Observation { record, cluster, .. } = *observation;
        if let Some((node, decision)) = record.decision() {
            self.on_decision(observation, node, decision, log);
        }
        let Some(node) = record.who else { return };
        let EventKind::Noted(event) = &record.what else { return };
        match *event {
            // The election has a winner, so a split vote did no harm.
            ProtocolEvent::Role { role: Role::Leader, .. } => self.pending_split_vote = None,
            ProtocolEvent::TransactionEnded { transaction, commit } => {
                let transaction = (transaction.client, transaction.serial);
                self.on_transaction_end(observation, node, transaction, commit, log);
            }
            ProtocolEvent::Other(name, arguments)
                if !ROUTINE_EVENTS.contains(&name) && !cluster.is_service_graph =>
            {
                let fact = Fact::at_node(node, ConditionKind::OtherEvent(arguments));
                log.add_event(fact.labelled(name), record);
            }
            _ => {}
        }
    }
}

impl Decisions {
    fn on_decision(
        &mut self,
        observation: &Observation<'_>,
        node: Address,
        decision: Decision,
        log: &mut ConditionLog,
    ) {
        if !can_explain_failure(observation, node, decision) {
            return;
        }
        let Observation { record, cluster, .. } = *observation;
        let Decision { kind, request } = decision;
        let concerns_failure = concerns_focus(observation, decision);
        let decided =
            ConditionKind::Decided { kind, concerns_failure, has_request: request.is_some() };
        let mut fact = Fact { peer: kind.peer(), ..Fact::at_node(node, decided) };
        // The event's detail identifies the request that the decision is about, or is 0 for none.
        let request_id = request.map_or(0, request_key);

        match kind {
            DecisionKind::SplitsVote(_) => {
                self.pending_split_vote = Some(SplitVote { fact, record: record.clone() });
                return;
            }
            // `on_transaction_end` fills in when the doubt ends.
            DecisionKind::StaysInDoubt(_) => {
                log.in_doubt_until.insert((node, request_id), None);
            }
            // The primary drops client requests, so blame the forwarding on that fault.
            DecisionKind::ForwardsRequest(primary)
                if cluster.impairment(primary) == Some(Impairment::Gray) =>
            {
                fact.fault = cluster.worst_fault_at(primary);
            }
            DecisionKind::TimesOut(Awaited::Votes | Awaited::PreVotes, _) => {
                if let Some(split_vote) = self.pending_split_vote.take() {
                    log.add_event(split_vote.fact, &split_vote.record);
                }
            }
            _ => {}
        }
        log.add_sample(fact, record, record.at, request_id);
    }

    /// Ends the doubt of `node` about a transaction. If the transaction is in the focus, also logs
    /// its first commit and its first abort.
    fn on_transaction_end(
        &mut self,
        observation: &Observation<'_>,
        node: Address,
        transaction: Request,
        commit: bool,
        log: &mut ConditionLog,
    ) {
        let Observation { record, focus, .. } = *observation;
        if let Some(end) = log.in_doubt_until.get_mut(&(node, request_key(transaction))) {
            end.get_or_insert(record.at);
        }
        // If the failure being explained is the abort itself, logging the abort would only restate
        // it.
        if focus.is_abort || !focus.requests.contains(&transaction) {
            return;
        }
        let is_first = self.outcomes.insert(LoggedOutcome { transaction, is_commit: commit });
        if is_first {
            let kind = ConditionKind::TransactionOutcome { transaction, commit };
            log.add_event(Fact::at_node(node, kind), record);
        }
    }
}

/// Returns whether a decision of `node` is worth logging.
fn can_explain_failure(observation: &Observation<'_>, node: Address, decision: Decision) -> bool {
    use DecisionKind as D;
    let Observation { cluster, focus, .. } = *observation;
    let names_request = decision.request.is_some_and(|request| focus.requests.contains(&request));
    match decision.kind {
        // These are part of normal operation, or are recorded only for the oracles.
        D::IgnoresDuplicate | D::Locks | D::Attacks(_) | D::PicksNewest { .. } => false,
        kind if kind.shows_work() => false,
        // Without a quorum, no election could succeed anyway.
        D::SplitsVote(_) | D::Preempted(_) => cluster.has_quorum(node),
        // A local read is suspect only at a node that is not the latest leader.
        D::ReadsLocally { .. } => {
            names_request && cluster.leader.is_some_and(|leader| leader.node != node)
        }
        D::AcknowledgesEarly => names_request,
        // Reading an unfinished write cannot explain a value that no client wrote.
        D::ReadsUnsettled => names_request && !focus.is_invented_value,
        // The sentences about these assume that the acceptor and the proposer follow the protocol.
        D::Adopts { acceptor: Some(acceptor), .. } => {
            !cluster.byzantine_nodes().contains(&acceptor)
        }
        D::Adopts { acceptor: None, .. } => cluster.byzantine_nodes().is_empty(),
        D::ProposesOwn { .. } => !cluster.byzantine_nodes().contains(&node),
        // A node stops gossiping an update. That matters only if nothing repairs the gap later.
        D::DropsRumour(key) => {
            let is_final = matches!(cluster.protocol.on_silence, Some(TimeoutReaction::NoRepair));
            is_final && focus.key == Some(key)
        }
        D::ForgetsDelete { key, .. } => focus.key == Some(key) && focus.nodes.contains(&node),
        // If the failure happened to one node (the victim), log only the timeouts on that node.
        kind if is_suspicion(kind) => focus.victim.is_none() || kind.peer() == focus.victim,
        _ => true,
    }
}

/// Returns whether a decision that is worth logging is about the failure's own requests, key or
/// nodes.
fn concerns_focus(observation: &Observation<'_>, decision: Decision) -> bool {
    use DecisionKind as D;
    let Observation { record, focus, .. } = *observation;
    let names_request = decision.request.is_some_and(|request| focus.requests.contains(&request));
    // The decision was made while handling an event that also produced the failure's evidence.
    let shares_cause_with_evidence =
        record.because.iter().any(|cause| focus.handlers.contains(&cause.id()));
    match decision.kind {
        D::ReadsLocally { .. }
        | D::AcknowledgesEarly
        | D::ReadsUnsettled
        | D::Adopts { .. }
        | D::ProposesOwn { .. }
        | D::FoundsCluster
        | D::DropsRumour(_)
        | D::ForgetsDelete { .. } => true,
        kind if is_suspicion(kind) => shares_cause_with_evidence,
        _ => names_request || shares_cause_with_evidence,
    }
}

/// Returns whether a decision is a failure detector's timeout on a peer.
const fn is_suspicion(kind: DecisionKind) -> bool {
    matches!(
        kind,
        DecisionKind::PhiExceeded(_)
            | DecisionKind::TimesOut(Awaited::Ack | Awaited::Refutation | Awaited::Heartbeat, _)
    )
}
