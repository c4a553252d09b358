//! Decides which steps led to one particular violation. Many requests run at once, so an event of the
//! right kind may be about another.

use std::collections::BTreeSet;

use super::condition_kind::{ConditionKind, Importance};
use super::condition_log::{ABOUT_FAILURE, Condition, ConditionLog};
use super::step::Step;
use crate::sim::client::ANSWER;
use crate::sim::event_and_timer_text::REDELIVERING;
use crate::sim::{DecisionKind, DropReason, EventId};

/// Returns the occurrence of a step that led to a single violation: one about its own requests,
/// or else the latest that is its causal ancestor.
pub(super) fn link(step: &Step<'_>, is_ancestor: &dyn Fn(EventId) -> bool) -> Option<EventId> {
    if step.main().fact.kind.is_evidence() {
        return Some(step.first().first().event);
    }
    let events = || step.conditions.iter().flat_map(|it| it.events());
    let own = events().filter(|it| it.size == ABOUT_FAILURE).map(|it| it.record.event).min();
    own.or_else(|| events().map(|it| it.record.event).filter(|it| is_ancestor(*it)).max())
}

/// Takes a step off the path unless it led to the violation. Returns its highest importance.
pub(super) fn weigh(step: &mut Step<'_>, log: &ConditionLog, is_safety: bool) -> Importance {
    use ConditionKind as K;
    let fact = &step.main().fact;

    let is_elsewhere = fact.kind.concerns_one_request() && step.link.is_none();
    let is_bystander = match fact.kind {
        // Stepping down is what the node should do.
        K::Decided { kind: DecisionKind::LeaseExpires, .. } => is_safety,
        K::Decided { .. } => is_elsewhere,
        // What clients go through is a symptom of the cluster's state, and no cause of it.
        K::SlowResponses { .. } | K::Timeouts { .. } => fact.peer.is_some_and(|it| !it.is_node()),
        K::RequestMessageLost { request, .. } => {
            let is_repeat = |it: &&Condition| matches!(it.fact.kind, K::AppliedTwice { write, .. } if write == request);
            match log.conditions.iter().find(is_repeat) {
                Some(repeat) => repeat.first() < step.first().first(),
                // A lost response changes no data, unless the retry does.
                None if fact.label == ANSWER.name => true,
                // A log that repeats one write has not lost the others.
                None => log
                    .conditions
                    .iter()
                    .any(|it| matches!(it.fact.kind, K::AppliedTwice { is_restamped: false, .. })),
            }
        }
        _ => false,
    };
    step.is_on_path &= !is_elsewhere && !is_bystander;
    if is_bystander { Importance::Minor } else { Importance::Deciding }
}

/// If a read shows the violation, requires the election of the node that served it, and removes the
/// steps that precede the read but play no part in it.
pub(super) fn trace_bad_read(steps: &mut Vec<Step<'_>>, log: &ConditionLog) {
    use {ConditionKind as K, DecisionKind as D};
    let facts = || log.conditions.iter().map(|condition| &condition.fact);
    let Some(read) = facts().find(|fact| matches!(fact.kind, K::BadRead { .. })) else { return };
    let elections = steps.iter_mut().filter(|step| {
        matches!(step.main().fact.kind, K::Elected { .. }) && step.main().fact.node == read.node
    });
    let mut replaced = BTreeSet::new();
    if let Some(takeover) = elections.max_by_key(|step| step.main().first()) {
        takeover.importance = Importance::Key;
        takeover.is_on_path = true;
        takeover.is_essential = true;
        replaced = takeover.peers();
    }
    let is_invented = matches!(read.kind, K::BadRead { value: Some(_), write: None, .. });
    steps.retain(|step| match step.main().fact.kind {
        K::Dropped(DropReason::Down) => !step.peers().is_subset(&replaced),
        // A leader that starts without some writes serves old values, but invents none.
        K::Decided { kind: D::RecoversLog { .. } | D::SkipsCatchUp, .. } => !is_invented,
        K::TransactionOutcome { transaction, commit: true } => {
            facts().any(|fact| fact.kind == K::TransactionOutcome { transaction, commit: false })
        }
        _ => true,
    });
}

/// Keeps only the first message that each request loses. The later ones are a consequence.
pub(super) fn drop_later_losses(steps: &mut Vec<Step<'_>>) {
    let loss = |step: &Step<'_>| match step.main().fact.kind {
        ConditionKind::RequestMessageLost { request, reason } => {
            Some(((request, reason, step.main().fact.label == ANSWER.name), step.first().first()))
        }
        _ => None,
    };
    let all: Vec<_> = steps.iter().filter_map(loss).collect();
    steps.retain(|step| {
        loss(step).is_none_or(|own| !all.iter().any(|it| it.0 == own.0 && it.1 < own.1))
    });
}

/// Returns whether a step is only the load that a queue has created by delivering messages again.
pub(super) fn follows_redelivery(step: &Step<'_>, log: &ConditionLog) -> bool {
    let is_earlier =
        |it: &Condition| it.fact.label == REDELIVERING && it.began() <= step.first().began();
    step.is_rate() && log.conditions.iter().any(is_earlier)
}
