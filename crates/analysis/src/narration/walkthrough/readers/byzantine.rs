//! Finds the key events of Byzantine agreement, in which a node *equivocates*: it sends its peers
//! conflicting messages about the same instance of consensus. A *correct* node has never been
//! Byzantine.
//!
//! Each pattern is looked for in one `Instance` at a time, and its function returns `None` if the
//! trace does not have it. `outvoted_lie` is for PBFT, `proven_lie` for Tendermint, `certificate`
//! for `HotStuff`, and `outvoted_traitor` and `split_order` for the Byzantine generals. `fork` and
//! `deadlock` show the harm that Byzantine nodes can do, and `agreement` is for a comparison of two
//! runs.

use faultlab_protocols::protocols::common::topic::Topic;
use faultlab_protocols::protocols::message_facts::Tally;
use faultlab_sim::names::Name;
use faultlab_sim::{DecisionKind, Record, Span};

use super::failover::timeout_fact;
use super::instance::{Instance, instances};
use crate::narration::walkthrough::service_outcome::STOPPED_AFTER;
use crate::narration::walkthrough::trace::{Message, Trace, distinct, is_commit, nodes_of};
use crate::narration::walkthrough::{Fact, KeyEvent};

/// The most time that is skipped to reach a clearer equivocation.
const SKIP_MAX: Span = Span::secs(1);
/// The most hops (usual message delays) from a proposal to its commit, if no timeout intervenes.
const ROUND_HOPS: u64 = 8;
/// A node that commits this many hops after the first has fallen behind.
const STRAGGLER_HOPS: u64 = 2;

/// A primary proposes two requests, a backup sees that the votes differ, and one gets a quorum.
pub(super) fn outvoted_lie(trace: &Trace<'_>) -> Option<Vec<KeyEvent>> {
    clearest_first(trace).iter().find_map(outvoted_lie_in)
}

fn outvoted_lie_in(instance: &Instance<'_>) -> Option<Vec<KeyEvent>> {
    let trace = instance.trace;
    let equivocation = instance.first_conflicting_proposal()?;
    let minority = equivocation.sides.iter().min_by_key(|side| side.receivers.len())?;

    let (mismatch, _) = instance.records().decisions().find(|(record, kind)| {
        matches!(kind, DecisionKind::SeesConflictingVote(_))
            && record.who.is_some_and(|node| minority.receivers.contains(&node))
    })?;
    let vote = trace.trigger(mismatch)?;
    let peers_value = instance.value_in(vote).filter(|value| *value != minority.value)?;
    let sees_vote = Fact::SeesOtherVote { expected: minority.value, peer: vote.from, peers_value };

    let quorum = instance.first_quorum_after(mismatch)?;
    let commit = trace.record_of(&quorum)?;
    let mut events = vec![equivocation.event(trace)?, trace.event(mismatch, sees_vote)?, quorum];

    let same_commit_at_backup = instance
        .commits_after(commit)
        .find(|later| later.who == mismatch.who && later.what == commit.what);
    if let Some(record) = same_commit_at_backup {
        events.extend(trace.event(record, Fact::CatchesUp));
    }
    Some(events)
}

/// A validator signs for two blocks, one gets a quorum, and a peer obtains both signatures.
pub(super) fn proven_lie(trace: &Trace<'_>) -> Option<Vec<KeyEvent>> {
    clearest_first(trace).iter().find_map(|instance| {
        let equivocation = instance.first_equivocation()?;
        let start = equivocation.last_copy.record;
        let mut events = vec![
            equivocation.event(trace)?,
            instance.first_quorum_after(start)?,
            instance.proof_after(start)?,
        ];
        events.sort_by_key(KeyEvent::record);
        Some(events)
    })
}

/// A leader proposes two blocks, can certify only one, and the replicas commit that one.
pub(super) fn certificate(trace: &Trace<'_>) -> Option<Vec<KeyEvent>> {
    let quorum_size = trace.quorum_size()?;
    clearest_first(trace).iter().find_map(|instance| certificate_in(instance, quorum_size))
}

fn certificate_in(instance: &Instance<'_>, quorum_size: usize) -> Option<Vec<KeyEvent>> {
    let trace = instance.trace;
    let equivocation = instance.first_conflicting_proposal()?;
    let leader = equivocation.last_copy.from;

    // The leader sends the certificate with its request for the next phase's votes.
    let certificate =
        instance.records().after(equivocation.last_copy.record).sent().find(|message| {
            let requests_votes = matches!(message.facts().tally, Some(Tally::Request(_)));
            message.from == leader && requests_votes && !trace.is_proposal(*message)
        })?;
    let value = instance.value_in(certificate)?;
    let rival = equivocation.sides.iter().find(|side| side.value != value)?;

    let deliveries = instance.records().up_to(certificate.record).delivered();
    let votes =
        deliveries.filter(|vote| vote.to == leader && instance.value_in(*vote) == Some(value));
    let voters = distinct(votes.map(|vote| vote.from).chain([leader]));
    // The leader can add its own vote to those of the rival block's receivers.
    let rival_could_win = rival.receivers.len() + 1 >= quorum_size;
    if voters.len() < quorum_size || rival_could_win {
        return None;
    }

    let commits: Vec<&Record> = instance
        .commits_after(certificate.record)
        .filter(|commit| {
            trace.trigger(commit).and_then(|cause| instance.value_in(cause)) == Some(value)
        })
        .collect();
    Some(vec![
        equivocation.event(trace)?,
        trace.event(certificate.record, Fact::Certifies { value, voters, rival: rival.value })?,
        trace.event(commits.last()?, Fact::Decides { value, nodes: nodes_of(&commits) })?,
    ])
}

/// Byzantine nodes complete one quorum at one correct node, and a different one at another.
pub(super) fn fork(trace: &Trace<'_>) -> Option<Vec<KeyEvent>> {
    read_first_fork(trace, |instance, [first_commit, second_commit]| {
        let mut equivocations = instance.equivocations().into_iter();
        let cause = equivocations.find(|earlier| earlier.last_copy.record.id < first_commit.id)?;
        let mut events = vec![
            cause.event(instance.trace)?,
            instance.quorum_behind(first_commit)?,
            instance.quorum_behind(second_commit)?,
        ];
        events.extend(instance.proof_after(second_commit));
        Some(events)
    })
}

/// Byzantine nodes split the votes in every round, so an instance is never committed.
pub(in crate::narration::walkthrough) fn deadlock(trace: &Trace<'_>) -> Option<Vec<KeyEvent>> {
    let last_commit = trace.all().commits().rfind(|commit| trace.is_at_correct_node(commit));
    let stalled_since = last_commit.map_or(trace.fault.onset, |commit| commit.at);
    if trace.session.clock().since(stalled_since) <= STOPPED_AFTER {
        return None;
    }
    instances(trace).iter().find_map(deadlock_in)
}

fn deadlock_in(instance: &Instance<'_>) -> Option<Vec<KeyEvent>> {
    let trace = instance.trace;
    let equivocation = instance.first_equivocation()?;
    let start = equivocation.last_copy.record;
    if instance.commits_after(start).next().is_some() {
        return None;
    }

    let mut timeouts = instance.records().after(start).timeouts();
    let (timeout, kind) = timeouts.find(|(record, _)| trace.is_at_correct_node(record))?;
    Some(vec![
        equivocation.event(trace)?,
        trace.event(timeout, timeout_fact(kind))?,
        trace.next_client_timeout(timeout)?.with_topic(instance.topic),
    ])
}

/// A traitor misreports a loyal commander's order, and the deceived lieutenant obeys the majority.
pub(super) fn outvoted_traitor(trace: &Trace<'_>) -> Option<Vec<KeyEvent>> {
    clearest_first(trace).iter().find_map(outvoted_traitor_in)
}

fn outvoted_traitor_in(instance: &Instance<'_>) -> Option<Vec<KeyEvent>> {
    let trace = instance.trace;
    let command = instance.records().sent().find(|message| trace.is_proposal(*message))?;
    // Skip an order that was given before the fault.
    if command.record.id <= trace.fault.injected {
        return None;
    }
    let order = instance.value_in(command)?;

    let equivocation = instance.first_equivocation()?;
    let false_report = equivocation.sides.iter().find(|side| side.value != order)?;
    let deceived = *false_report.receivers.first()?;
    let mut commits = instance.commits_after(equivocation.last_copy.record);
    let commit = commits.find(|commit| commit.who == Some(deceived))?;

    let mut events = Vec::new();
    if trace.is_correct(command.from) {
        events.extend(trace.event(command.record, Fact::Orders { order }));
    }
    events.push(equivocation.event(trace)?);
    events.push(instance.majority_behind(commit)?);
    Some(events)
}

/// The commander gives two orders, an accomplice confirms both, and two loyal lieutenants obey
/// different ones.
pub(super) fn split_order(trace: &Trace<'_>) -> Option<Vec<KeyEvent>> {
    read_first_fork(trace, |instance, [first_commit, second_commit]| {
        let equivocations = instance.equivocations();
        let [first, second, ..] = equivocations.as_slice() else { return None };
        Some(vec![
            first.event(instance.trace)?,
            second.event(instance.trace)?,
            instance.majority_behind(first_commit)?,
            instance.majority_behind(second_commit)?,
        ])
    })
}

/// Correct nodes do not disagree despite an equivocation, if possible in the `preferred` topic.
pub(super) fn agreement(trace: &Trace<'_>, preferred: Topic) -> Option<KeyEvent> {
    let mut instances = instances(trace);
    // `false` sorts first: prefer an instance with an equivocation, then one with a conflicting
    // proposal, and then the preferred topic.
    instances.sort_by_cached_key(|instance| {
        let equivocations = instance.equivocations();
        let has_proposal = equivocations.iter().any(|equivocation| equivocation.is_proposal);
        (equivocations.is_empty(), !has_proposal, instance.topic != preferred)
    });
    instances.iter().find_map(agreement_in)
}

fn agreement_in(instance: &Instance<'_>) -> Option<KeyEvent> {
    let trace = instance.trace;
    let equivocation = instance.first_equivocation()?;
    let Message { record: start, from: byzantine, .. } = equivocation.last_copy;
    let first_commit = instance.commits_after(start).next()?;

    // If the first commit comes after this round, a new leader has made it, and the equivocation
    // is off the screen by then. So report that the round has decided neither proposal.
    let round_end = start.at + trace.hops(ROUND_HOPS);
    if equivocation.is_proposal && first_commit.at > round_end && trace.cluster.voting.is_some() {
        let last_of_round = instance.records().iter().rfind(|record| record.at <= round_end)?;
        return trace.event(last_of_round, Fact::DecideNeither { byzantine });
    }

    // By the time that a straggler commits, the others have forgotten the instance.
    let end = first_commit.at + trace.hops(STRAGGLER_HOPS);
    let commits: Vec<&Record> =
        instance.commits_after(start).filter(|commit| commit.at <= end).collect();
    let nodes = nodes_of(&commits);
    if nodes.len() < 2 {
        return None;
    }
    trace.event(commits.last()?, Fact::Agree { nodes, byzantine })
}

/// How easy an instance's first equivocation is to understand, from the easiest.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Clarity {
    /// Two proposals soon after the fault. "A or B" is clearer than "A or nothing", so fewer values
    /// that are not a client's write are better.
    EarlyProposal {
        non_writes: usize,
    },
    Other,
}

/// Lists the instances, starting with those whose equivocation is easiest to understand.
fn clearest_first<'a>(trace: &'a Trace<'a>) -> Vec<Instance<'a>> {
    let deadline = trace.fault.onset + SKIP_MAX;
    let mut instances = instances(trace);
    instances.sort_by_cached_key(|instance| match instance.first_equivocation() {
        Some(first) if first.is_proposal && first.last_copy.record.at < deadline => {
            let sides = first.sides.iter();
            let non_writes = sides.filter(|side| !matches!(side.value, Name::Value(_))).count();
            Clarity::EarlyProposal { non_writes }
        }
        _ => Clarity::Other,
    });
    instances
}

/// Calls `read` with each pair of conflicting commits in one instance, until it finds its events.
fn read_first_fork(
    trace: &Trace<'_>,
    read: fn(&Instance<'_>, [&Record; 2]) -> Option<Vec<KeyEvent>>,
) -> Option<Vec<KeyEvent>> {
    let instances = instances(trace);
    trace.conflicts().find_map(|[first, second]| {
        let topic = trace.topic(first);
        if !is_commit(first) || !is_commit(second) || trace.topic(second) != topic {
            return None;
        }
        let instance = instances.iter().find(|instance| instance.topic == topic)?;
        read(instance, [first, second])
    })
}
