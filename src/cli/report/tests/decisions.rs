//! Checks the reasons that protocols give for their decisions against the rest of the trace.

use std::collections::BTreeMap;

use faultlab_analysis::causes::testing::{Trace, Verdicts};
use faultlab_protocols::protocols::message_facts::{MessageFacts, Tally};
use faultlab_sim::{
    Address, Awaited, Decision, DecisionKind as D, EventKind, MessageSummary, ProtocolEvent as E,
    Record, Refusal, Role,
};

/// Maximum number of decisions of one kind that are checked in one run.
const DECISIONS_MAX: usize = 20;

/// Returns whether the trace supports a decision, or `None` if only the node's state could.
#[expect(clippy::too_many_lines, reason = "one check for each decision")]
fn holds(
    trace: &Trace,
    record: &Record,
    who: Address,
    Decision { kind, request }: Decision,
) -> Option<bool> {
    let trigger = trace.cause(record)?;
    let effects = || trace.effects(trigger.id);
    let notes = |sought: &dyn Fn(&E) -> bool| {
        effects().any(|it| matches!(&it.what, EventKind::Noted(note) if sought(note)))
    };
    let is_from = |peer| matches!(trigger.what, EventKind::Delivered { from, .. } if from == peer);
    let is_timer = matches!(trigger.what, EventKind::Fired { .. });
    let before = trace.role(who, trigger.id);
    let steps_down = || {
        before.is_some_and(|it| it.0.is_leader_or_primary())
            && notes(&|it| matches!(it, E::Role { role, .. } if !role.is_leader_or_primary()))
    };
    // The messages that arrived while the timer ran.
    let heard = |peer: Address, is_sought: &dyn Fn(&MessageSummary) -> bool| {
        let armed = trace.cause(trigger).map_or(trigger.id, |it| it.id);
        trace.between(armed..trigger.id).iter().skip(1).any(|it| {
            matches!(it.what, EventKind::Delivered { from, detail } if from == peer && is_sought(&detail))
                && it.who == Some(who)
        })
    };
    let knows_request = || {
        let is_own = |it: &Record| {
            matches!(it.what, EventKind::Delivered { detail, .. } if MessageFacts::of(&detail, None).transaction == request)
                && it.who == Some(who)
        };
        trace.until(trigger.id).iter().rev().any(is_own)
    };
    Some(match kind {
        D::TimesOut(Awaited::TransactionVotes, peers) => {
            let is_vote = |it: &MessageSummary| {
                let facts = MessageFacts::of(it, None);
                matches!(facts.tally, Some(Tally::Reply { .. })) && facts.transaction == request
            };
            is_timer
                && peers.named().next().is_some()
                && peers.named().all(|it| !heard(it, &is_vote))
        }
        D::TimesOut(Awaited::Leader, peers) => {
            is_timer
                && peers
                    .named()
                    .all(|peer| trace.roles(peer, record.id).any(|it| it.0 == Role::Leader))
        }
        D::TimesOut(Awaited::Refutation, _) => {
            notes(&|it| Some(it) == kind.peer().map(E::DeclaredDead).as_ref())
        }
        D::PhiExceeded(peer) => notes(&|it| *it == E::Suspects(peer)),
        D::TimesOut(..) | D::TooFewReplies { .. } | D::SloppyAnswer { .. } => is_timer,
        D::RefusesVote(candidate, Refusal::VotedFor(other)) => {
            is_from(candidate) && other != candidate
        }
        D::RefusesVote(peer, _)
        | D::RejectsStaleLeader(peer)
        | D::AcceptsStalePrimary { primary: peer, .. } => is_from(peer),
        D::SplitsVote(rival) => {
            let term = before?.1;
            [who, rival]
                .iter()
                .all(|it| trace.roles(*it, record.id).any(|it| it == (Role::Candidate, term)))
        }
        D::LosesQuorum => is_timer && steps_down(),
        D::StepsDown(_) | D::LeaseExpires => steps_down(),
        D::Discards { first, leader, .. } => {
            is_from(leader) && notes(&|it| *it == E::Truncated { from: first })
        }
        D::Preempted(rival) => trace.roles(rival, record.id).any(|it| {
            matches!(it.0, Role::Proposer | Role::Candidate) && Some(it.1) > before.map(|it| it.1)
        }),
        D::StaysInDoubt(_) | D::DecidesHeuristically(_) => is_timer && knows_request(),
        D::Retreats { .. } | D::SeesTwoOrders(_) => {
            notes(&|it| matches!(it, E::Decided { entry, .. } if entry.value == 0))
        }
        D::Attacks(_) => notes(&|it| matches!(it, E::Decided { entry, .. } if entry.value != 0)),
        _ => return None,
    })
}

pub(super) fn check(verdicts: &mut Verdicts, trace: &Trace) {
    // A Byzantine node runs twice under one address, and corruption changes what a node believes.
    let is_tampered = trace.applied().any(|(.., it)| {
        use faultlab_sim::FaultPrimitive::{Corrupt, Lie};
        matches!(it, Lie { .. } | Corrupt { .. })
    });
    let mut counts: BTreeMap<String, usize> = BTreeMap::new();
    for record in trace.records.iter().filter(|_| !is_tampered) {
        let Some((who, decision)) = record.decision() else { continue };
        let debug = format!("{:?}", decision.kind);
        let name = debug
            .split([' ', ','])
            .next()
            .unwrap_or_default()
            .split("(Node")
            .next()
            .unwrap_or_default();
        let count = counts.entry(name.to_owned()).or_default();
        *count += 1;
        if let Some(holds) =
            (*count <= DECISIONS_MAX).then(|| holds(trace, record, who, decision)).flatten()
        {
            verdicts.judge(name, holds, || format!("{who} at {}: {debug}", record.at));
        }
    }
}
