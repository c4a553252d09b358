//! Atomic commit: one transaction that a fault interrupts.

use super::{CANDIDATES_MAX, Events};
use crate::narration::shots::Topic;
use crate::narration::walkthrough::trace::{Records, Trace, distinct};
use crate::narration::walkthrough::{Fact, KeyEvent};
use crate::protocols::message_facts::Tally;
use crate::sim::collections::Sort;
use crate::sim::{
    Address, Awaited, DecisionKind as D, EventKind, ProcessState, ProtocolEvent as P, Record, Span,
};

/// How long participants have to keep their locks before that is told.
const BLOCKED_FOR: Span = Span::secs(2);

fn yes_votes(records: Records<'_>) -> impl DoubleEndedIterator<Item = &Record> {
    records
        .notes()
        .filter(|it| matches!(it.1, P::TransactionVoted { yes: true, .. }))
        .map(|it| it.0)
}

/// Lists the records in which a node ends the transaction, each with whether it commits.
fn outcomes(records: Records<'_>) -> impl Iterator<Item = (&Record, bool)> {
    records.notes().filter_map(|(record, note)| match *note {
        P::TransactionEnded { commit, .. } => Some((record, commit)),
        _ => None,
    })
}

/// Finds the last vote of a transaction that all have voted for, if the fault crashed its coordinator.
fn unanimous(trace: &Trace<'_>, thread: Records<'_>) -> Option<(KeyEvent, Address, Vec<Address>)> {
    let coordinator = trace.cluster.coordinator.filter(|it| trace.fault.targets == [*it])?;
    let voters = distinct(yes_votes(thread).filter_map(|it| it.who));
    (voters.len() + 1 == trace.cluster.desired && trace.cluster.crashed == [coordinator])
        .then_some(())?;
    Some((
        trace.event(yes_votes(thread).next_back()?, Fact::AllVoteYes { coordinator })?,
        coordinator,
        voters,
    ))
}

/// A participant misses the decision, finds its vote on its disk, and learns the outcome.
pub(super) fn logged_vote(trace: &Trace<'_>) -> Events {
    let restart =
        trace.since_fault().iter().find(|it| it.what == EventKind::Life(ProcessState::Up))?;
    let restored = yes_votes(trace.all().after(restart))
        .filter(|it| (it.who, it.at) == (restart.who, restart.at));
    let told = restored.take(CANDIDATES_MAX).filter_map(|vote| {
        let thread = trace.thread(vote);
        let (decided, commits) = outcomes(Records(&thread).up_to(restart))
            .find(|it| it.0.who == trace.cluster.coordinator)?;
        let (learned, _) = outcomes(Records(&thread).after(vote))
            .find(|it| it.0.who == vote.who && it.1 == commits)?;
        let events = vec![
            trace.event(decided, Fact::DecidesWithout { commits, crashed: vote.who? })?,
            trace.event(vote, Fact::FindsVote)?,
            trace.event(learned, Fact::LearnsOutcome { commits })?,
        ];
        Some((commits, events))
    });
    told.min_by_key(|(commits, _)| !commits).map(|it| it.1)
}

/// All vote yes, the coordinator crashes, and no participant can tell another the outcome.
pub(super) fn blocking(trace: &Trace<'_>) -> Events {
    let timeouts = trace.since_fault().decisions().filter(|it| matches!(it.1, D::StaysInDoubt(_)));
    timeouts.take(CANDIDATES_MAX).find_map(|(asked, _)| {
        let thread = trace.thread(asked);
        let thread = Records(&thread);
        let (voted, coordinator, nodes) = unanimous(trace, thread)?;
        outcomes(thread).all(|it| it.0.who == Some(coordinator)).then_some(())?;
        let mut replies = thread
            .after(asked)
            .arrived()
            .filter(|it| Some(it.to) == asked.who && it.from.is_node());
        let replied = replies.nth(nodes.len().checked_sub(2)?)?.record;
        let (later, _) =
            thread.decisions().find(|it| it.0.at >= trace.fault.onset + BLOCKED_FOR)?;
        Some(vec![
            voted,
            trace.event(asked, Fact::AsksPeers)?,
            trace.event(replied, Fact::AllInDoubt { coordinator })?,
            trace.event(
                later,
                Fact::KeepLocks { nodes, after: later.at.since(trace.fault.onset) },
            )?,
        ])
    })
}

/// All vote yes, the coordinator crashes, and the participants end the transaction by themselves.
pub(super) fn termination(trace: &Trace<'_>) -> Events {
    trace.since_fault().decisions().find_map(|(decided, kind)| {
        let D::Terminates { commit: commits } = kind else { return None };
        let thread = trace.thread(decided);
        let thread = Records(&thread);
        let (voted, coordinator, nodes) = unanimous(trace, thread)?;
        let (asked, _) = thread
            .decisions()
            .find(|it| it.0.who == decided.who && it.1 == D::StartsTermination(coordinator))?;
        let ended: Vec<&Record> = outcomes(thread)
            .filter(|it| it.1 == commits && it.0.who != Some(coordinator))
            .map(|it| it.0)
            .collect();
        (distinct(ended.iter().filter_map(|it| it.who)) == nodes).then_some(())?;
        Some(vec![
            voted,
            trace.event(asked, Fact::AsksPeers)?,
            trace.event(decided, Fact::Terminates { commits })?,
            trace.event(ended.last()?, Fact::Unlock { nodes, commits })?,
        ])
    })
}

/// The pre-commits are lost, so the coordinator commits while the participants abort.
pub(super) fn split_outcome(trace: &Trace<'_>) -> Events {
    trace.conflicts().take(CANDIDATES_MAX).find_map(|pair| {
        let thread = trace.thread(pair[1]);
        let thread = Records(&thread);
        let ended = |commits| outcomes(Records(&pair)).find(|it| it.1 == commits).map(|it| it.0);
        let (committed, aborted) = (ended(true)?, ended(false)?);
        let before = thread.up_to(committed);
        before.decisions().find(|it| matches!(it.1, D::TimesOut(Awaited::PreCommitAcks, _)))?;
        let lost = before.lost().find(|it| it.facts().tally == Some(Tally::AckRequest))?;
        before.arrived().all(|it| it.facts().tally != Some(Tally::AckRequest)).then_some(())?;
        let own = |kind| thread.decisions().find(|it| it.0.who == aborted.who && it.1 == kind);
        own(D::Terminates { commit: false })?;
        let mut events = vec![
            trace.event(lost.record, Fact::LosesPreCommits)?.by(lost.from),
            trace.event(committed, Fact::CommitsWithoutAcks)?,
            trace.event(own(D::StartsTermination(lost.from))?.0, Fact::AsksPeers)?,
            trace.event(aborted, Fact::Terminates { commits: false })?,
        ];
        events.order_by_key(KeyEvent::record);
        Some(events)
    })
}

/// All participants end the transaction of `topic`.
pub(super) fn release(trace: &Trace<'_>, topic: Topic) -> Option<KeyEvent> {
    let mut ended: Vec<(&Record, bool)> = outcomes(trace.since_fault()).collect();
    ended.retain(|(record, _)| trace.is_at_peer(record) && trace.topic(record) == topic);
    let nodes = distinct(ended.iter().filter_map(|(record, _)| record.who));
    if nodes.len() + 1 < trace.cluster.desired {
        return None;
    }
    let (last, commits) = *ended.last()?;
    trace.event(last, Fact::Unlock { nodes, commits })
}
