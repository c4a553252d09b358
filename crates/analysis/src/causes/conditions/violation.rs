//! Decides which steps of an explanation led to one particular violation, such as a stale read.
//!
//! Each step describes the events of one kind, such as dropped messages. Many requests run at once,
//! so an event of the right kind may be about another request.

use std::collections::BTreeSet;

use faultlab_protocols::oracles::finding_facts::Request;
use faultlab_sim::client::ANSWER;
use faultlab_sim::event_and_timer_text::REDELIVERING;
use faultlab_sim::{DecisionKind, DropReason, EventId};

use super::condition_kind::{ConditionKind, ExplainedFailures, Importance};
use super::condition_log::{Citation, ConditionLog};
use super::step::Step;

/// Returns the event of a step that led to the violation: the first that is about the violation's
/// own requests, or else the latest that is its causal ancestor.
pub(super) fn leading_event(
    step: &Step<'_>,
    is_ancestor: &dyn Fn(EventId) -> bool,
) -> Option<EventId> {
    if step.kind().is_about_involved_request() {
        return Some(step.first_record().event);
    }
    let events = step.conditions.iter().flat_map(|condition| condition.events());
    let about_failure = events.clone().filter(|event| event.is_about_failure());
    if let Some(first) = about_failure.map(|event| event.record.event).min() {
        return Some(first);
    }
    events.map(|event| event.record.event).filter(|id| is_ancestor(*id)).max()
}

/// Returns whether a step is about individual messages, none of which led to the violation.
pub(super) fn is_about_other_request(step: &Step<'_>) -> bool {
    step.kind().affects_single_messages() && step.leading_event.is_none()
}

/// Returns whether a step happened alongside the violation, without contributing to it.
pub(super) fn is_incidental(step: &Step<'_>, log: &ConditionLog, class: ExplainedFailures) -> bool {
    use ConditionKind as K;
    match step.kind() {
        // A node should step down when its lease expires, so that cannot violate safety.
        K::Decided { kind: DecisionKind::LeaseExpires, .. } => class == ExplainedFailures::Safety,
        K::Decided { .. } => is_about_other_request(step),
        // What happens to clients is a symptom of the cluster's state, and no cause of it.
        K::SlowResponses { .. } | K::Timeouts { .. } => {
            step.fact().peer.is_some_and(|caller| !caller.is_node())
        }
        K::RequestMessageLost { request, .. } => is_harmless_loss(step, *request, log),
        _ => false,
    }
}

/// Returns whether `loss`, a lost message of `request`, did not lead to the violation.
fn is_harmless_loss(loss: &Step<'_>, request: Request, log: &ConditionLog) -> bool {
    use ConditionKind::AppliedTwice;
    let duplicate = log.conditions.iter().find(
        |condition| matches!(condition.fact.kind, AppliedTwice { write, .. } if write == request),
    );
    if let Some(duplicate) = duplicate {
        // The loss caused the retry only if it came first.
        return duplicate.first() < loss.first_record();
    }
    // A lost response changes no data, unless the retry does.
    if loss.fact().label == ANSWER.name {
        return true;
    }
    // If the violation is that another write is in the replicated log twice, the loss of this
    // request's message did not cause it.
    log.conditions
        .iter()
        .any(|condition| matches!(condition.fact.kind, AppliedTwice { is_restamped: false, .. }))
}

/// If a read shows the violation, marks as essential the latest election of the node that served
/// it. Then removes the steps that precede the read but play no part in it.
pub(super) fn focus_on_bad_read(steps: &mut Vec<Step<'_>>, log: &ConditionLog) {
    use {ConditionKind as K, DecisionKind as D};
    let facts = log.conditions.iter().map(|condition| &condition.fact);
    let Some(read) = facts.clone().find(|fact| matches!(fact.kind, K::BadRead { .. })) else {
        return;
    };

    let elections = steps
        .iter_mut()
        .filter(|step| matches!(step.kind(), K::Elected { .. }) && step.fact().node == read.node);
    let mut replaced_leaders = BTreeSet::new();
    if let Some(failover) = elections.max_by_key(|step| step.main().first()) {
        failover.importance = Importance::Key;
        failover.is_on_path = true;
        failover.is_essential = true;
        replaced_leaders = failover.peers();
    }

    steps.retain(|step| match *step.kind() {
        // The election's step already names the failed leader, so drop the messages that it missed.
        K::Dropped(DropReason::Down) => !step.peers().is_subset(&replaced_leaders),
        // A leader that starts without some writes serves old values, but invents none.
        K::Decided { kind: D::RecoversLog { .. } | D::SkipsCatchUp, .. } => {
            !read.kind.is_invented_read()
        }
        // Keep a commit only if the same transaction was also aborted.
        K::TransactionOutcome { transaction, commit: true } => {
            let abort = K::TransactionOutcome { transaction, commit: false };
            facts.clone().any(|fact| fact.kind == abort)
        }
        _ => true,
    });
}

/// Keeps only the first message that each request loses. The later ones are a consequence.
pub(super) fn drop_later_losses(steps: &mut Vec<Step<'_>>) {
    let losses: Vec<Loss> = steps.iter().filter_map(Loss::of).collect();
    steps.retain(|step| {
        let Some(loss) = Loss::of(step) else { return true };
        !losses.iter().any(|other| loss.follows(other))
    });
}

/// A step that says that a message of a request was lost.
struct Loss {
    request: Request,
    reason: DropReason,
    is_response: bool,
    record: Citation,
}

impl Loss {
    fn of(step: &Step<'_>) -> Option<Loss> {
        let ConditionKind::RequestMessageLost { request, reason } = *step.kind() else {
            return None;
        };
        let is_response = step.fact().label == ANSWER.name;
        Some(Loss { request, reason, is_response, record: step.first_record() })
    }

    /// Returns whether `other` is an earlier loss of the same sort.
    fn follows(&self, other: &Loss) -> bool {
        self.request == other.request
            && self.reason == other.reason
            && self.is_response == other.is_response
            && other.record < self.record
    }
}

/// Returns whether a step is only the load that a queue has created by delivering messages again.
pub(super) fn follows_redelivery(step: &Step<'_>, log: &ConditionLog) -> bool {
    let mut redeliveries = log.conditions.iter().filter(|other| other.fact.label == REDELIVERING);
    step.is_rate() && redeliveries.any(|redelivery| redelivery.began() <= step.began())
}
