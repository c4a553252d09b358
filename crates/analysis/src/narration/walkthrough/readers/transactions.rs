//! Finds the key events of one transaction that a fault interrupts in atomic commit.
//!
//! Each pattern's function returns `None` if the trace does not have it.
//!
//! A *key event* is one step of a fault's walkthrough: a `Fact`, tied to the *record* (trace event)
//! that shows it. A participant that has voted yes is *in doubt*, and keeps its locks, until it
//! learns the outcome. Three-phase commit adds a round of *pre-commits* before the commit, and a
//! *termination protocol* by which participants decide without the coordinator.
//!
//! The cluster is one coordinator and its participants, so there is one participant fewer than
//! `cluster.desired`, the number of nodes.

use faultlab_protocols::protocols::common::topic::Topic;
use faultlab_protocols::protocols::message_facts::Tally;
use faultlab_sim::{Address, Awaited, DecisionKind, ProcessState, ProtocolEvent, Record, Span};
use itertools::Itertools;

use super::CANDIDATES_MAX;
use crate::narration::walkthrough::trace::{Message, Records, Trace, distinct};
use crate::narration::walkthrough::{Fact, KeyEvent};

/// How long participants have to keep their locks before they count as blocked.
const BLOCKED_FOR: Span = Span::secs(2);

/// A record in which a node commits or aborts a transaction.
#[derive(Clone, Copy)]
struct Ending<'a> {
    record: &'a Record,
    commits: bool,
}

/// A transaction for which every participant has voted yes, and whose coordinator has crashed.
struct UnanimousVote {
    last_vote: KeyEvent,
    coordinator: Address,
    participants: Vec<Address>,
}

/// A participant misses the decision, finds its vote on its disk, and learns the outcome.
pub(super) fn logged_vote(trace: &Trace<'_>) -> Option<Vec<KeyEvent>> {
    let restart = trace.since_fault().entering(ProcessState::Up).next()?;
    // A participant reports the votes that it finds on its disk at the instant of its restart.
    let restored_votes = yes_votes(trace.all().after(restart))
        .filter(|vote| vote.who == restart.who && vote.at == restart.at);
    // A transaction that commits is preferred.
    restored_votes
        .take(CANDIDATES_MAX)
        .filter_map(|vote| outcome_of_restored_vote(trace, restart, vote))
        .find_or_first(|events| !events.iter().any(learns_of_abort))
}

fn learns_of_abort(event: &KeyEvent) -> bool {
    matches!(event.fact, Fact::LearnsOutcome { commits: false })
}

fn outcome_of_restored_vote(
    trace: &Trace<'_>,
    restart: &Record,
    vote: &Record,
) -> Option<Vec<KeyEvent>> {
    let participant = vote.who?;
    let records = trace.with_same_topic(vote);
    let transaction = Records(&records);
    let Ending { record: decision, commits } = endings(transaction.up_to(restart))
        .find(|ending| ending.record.who == trace.cluster.coordinator)?;
    let at_participant = endings(transaction.after(vote))
        .find(|ending| ending.record.who == Some(participant) && ending.commits == commits)?;

    Some(vec![
        trace.event(decision, Fact::DecidesWithout { commits, crashed: participant })?,
        trace.event(vote, Fact::FindsVote)?,
        trace.event(at_participant.record, Fact::LearnsOutcome { commits })?,
    ])
}

/// All vote yes, the coordinator crashes, and no participant can tell another the outcome.
pub(super) fn blocking(trace: &Trace<'_>) -> Option<Vec<KeyEvent>> {
    trace
        .since_fault()
        .decisions()
        .filter(|(_, kind)| matches!(kind, DecisionKind::StaysInDoubt(_)))
        .take(CANDIDATES_MAX)
        .find_map(|(query, _)| blocking_from(trace, query))
}

/// `query` is the record in which a participant in doubt asks the others for the outcome.
fn blocking_from(trace: &Trace<'_>, query: &Record) -> Option<Vec<KeyEvent>> {
    let records = trace.with_same_topic(query);
    let transaction = Records(&records);
    let UnanimousVote { last_vote, coordinator, participants } =
        unanimous_vote(trace, transaction)?;
    if endings(transaction).any(|ending| ending.record.who != Some(coordinator)) {
        return None;
    }

    // Find the reply that completes the round: one from each of the other participants.
    let other_participants = participants.len().checked_sub(1)?;
    let last_reply = transaction
        .after(query)
        .delivered()
        .filter(|reply| Some(reply.to) == query.who && reply.from.is_node())
        .nth(other_participants.checked_sub(1)?)?;
    // A node that still acts on the transaction this long after the crash shows that it is blocked.
    let (still_blocked, _) =
        transaction.decisions().find(|(record, _)| record.at >= trace.fault.onset + BLOCKED_FOR)?;
    let after = still_blocked.at.since(trace.fault.onset);

    Some(vec![
        last_vote,
        trace.event(query, Fact::AsksPeers)?,
        trace.event(last_reply.record, Fact::AllInDoubt { coordinator })?,
        trace.event(still_blocked, Fact::KeepLocks { nodes: participants, after })?,
    ])
}

/// All vote yes, the coordinator crashes, and the participants end the transaction by themselves.
pub(super) fn termination(trace: &Trace<'_>) -> Option<Vec<KeyEvent>> {
    trace.since_fault().decisions().find_map(|(record, kind)| match kind {
        DecisionKind::Terminates { commit } => termination_at(trace, record, commit),
        _ => None,
    })
}

/// `decision` is the record in which a participant decides whether the transaction `commits`.
fn termination_at(trace: &Trace<'_>, decision: &Record, commits: bool) -> Option<Vec<KeyEvent>> {
    let records = trace.with_same_topic(decision);
    let transaction = Records(&records);
    let UnanimousVote { last_vote, coordinator, participants } =
        unanimous_vote(trace, transaction)?;
    let query = transaction
        .with_decision(DecisionKind::StartsTermination(coordinator))
        .find(|record| record.who == decision.who)?;

    let unlocks: Vec<Ending<'_>> = endings(transaction)
        .filter(|ending| ending.commits == commits && ending.record.who != Some(coordinator))
        .collect();
    if nodes_ending(&unlocks) != participants {
        return None;
    }

    Some(vec![
        last_vote,
        trace.event(query, Fact::AsksPeers)?,
        trace.event(decision, Fact::Terminates { commits })?,
        trace.event(unlocks.last()?.record, Fact::Unlock { nodes: participants, commits })?,
    ])
}

/// The pre-commits are lost, so the coordinator commits while the participants abort.
pub(super) fn split_outcome(trace: &Trace<'_>) -> Option<Vec<KeyEvent>> {
    trace.conflicts().take(CANDIDATES_MAX).find_map(|conflict| split_outcome_in(trace, conflict))
}

fn split_outcome_in(trace: &Trace<'_>, conflict: [&Record; 2]) -> Option<Vec<KeyEvent>> {
    let commit = endings(Records(&conflict)).find(|ending| ending.commits)?.record;
    let abort = endings(Records(&conflict)).find(|ending| !ending.commits)?.record;
    let records = trace.with_same_topic(conflict[1]);
    let transaction = Records(&records);

    // The coordinator commits after a timeout, and none of its pre-commits has arrived.
    let before_commit = transaction.up_to(commit);
    let has_timed_out = before_commit
        .decisions()
        .any(|(_, kind)| matches!(kind, DecisionKind::TimesOut(Awaited::PreCommitAcks, _)));
    if !has_timed_out || before_commit.delivered().any(is_pre_commit) {
        return None;
    }
    let lost_pre_commit = before_commit.lost().find(|message| is_pre_commit(*message))?;
    let coordinator = lost_pre_commit.from;

    // The participant aborts by the termination protocol.
    let query = transaction
        .with_decision(DecisionKind::StartsTermination(coordinator))
        .find(|record| record.who == abort.who)?;
    let has_decided_to_abort = transaction
        .with_decision(DecisionKind::Terminates { commit: false })
        .any(|record| record.who == abort.who);
    if !has_decided_to_abort {
        return None;
    }

    let mut events = vec![
        trace.event(lost_pre_commit.record, Fact::LosesPreCommits)?.with_node(coordinator),
        trace.event(commit, Fact::CommitsWithoutAcks)?,
        trace.event(query, Fact::AsksPeers)?,
        trace.event(abort, Fact::Terminates { commits: false })?,
    ];
    events.sort_by_key(KeyEvent::record);
    Some(events)
}

fn is_pre_commit(message: Message<'_>) -> bool {
    message.facts().tally == Some(Tally::AckRequest)
}

/// All participants end the transaction of `topic`, and so release their locks.
pub(super) fn released_locks(trace: &Trace<'_>, topic: Topic) -> Option<KeyEvent> {
    let unlocks: Vec<Ending<'_>> = endings(trace.since_fault())
        .filter(|ending| trace.is_at_peer(ending.record) && trace.topic(ending.record) == topic)
        .collect();
    let nodes = nodes_ending(&unlocks);
    if nodes.len() + 1 < trace.cluster.desired {
        return None;
    }
    let last = unlocks.last()?;
    trace.event(last.record, Fact::Unlock { nodes, commits: last.commits })
}

/// Returns `None` unless all participants vote yes, and the fault crashes only the coordinator.
fn unanimous_vote(trace: &Trace<'_>, transaction: Records<'_>) -> Option<UnanimousVote> {
    let coordinator = trace.cluster.coordinator?;
    if trace.fault.targets != [coordinator] || trace.cluster.crashed != [coordinator] {
        return None;
    }
    let participants = distinct(yes_votes(transaction).filter_map(|vote| vote.who));
    if participants.len() + 1 != trace.cluster.desired {
        return None;
    }
    let last_vote =
        trace.event(yes_votes(transaction).next_back()?, Fact::AllVoteYes { coordinator })?;
    Some(UnanimousVote { last_vote, coordinator, participants })
}

fn yes_votes(records: Records<'_>) -> impl DoubleEndedIterator<Item = &Record> {
    records
        .protocol_events()
        .filter(|(_, event)| matches!(event, ProtocolEvent::TransactionVoted { yes: true, .. }))
        .map(|(record, _)| record)
}

fn endings(records: Records<'_>) -> impl Iterator<Item = Ending<'_>> {
    records.protocol_events().filter_map(|(record, event)| match *event {
        ProtocolEvent::TransactionEnded { commit, .. } => Some(Ending { record, commits: commit }),
        _ => None,
    })
}

fn nodes_ending(endings: &[Ending<'_>]) -> Vec<Address> {
    distinct(endings.iter().filter_map(|ending| ending.record.who))
}
