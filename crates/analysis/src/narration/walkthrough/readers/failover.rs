//! Finds the key events of a failover, in which a cluster replaces a faulty leader: by an election,
//! a view change, a new lease, or the rotation to the next proposer.
//!
//! An *epoch* is a Raft term, a Paxos ballot, a view or the number of a lease.
//!
//! A *key event* is one step of a fault's walkthrough: a `Fact`, tied to the *record* (trace event)
//! that shows it. `Failover::find` starts from a *timeout* in which a healthy node stops waiting
//! for the faulty leader, and looks for the new leader and its first result.

use faultlab_lab::assessment::FaultEffect;
use faultlab_protocols::protocols::common::topic::Topic;
use faultlab_protocols::protocols::facts::Leadership;
use faultlab_sim::{Address, Awaited, DecisionKind, ProtocolEvent, Record, Refusal};

use super::CANDIDATES_MAX;
use crate::narration::walkthrough::fact::Defeat;
use crate::narration::walkthrough::trace::{Records, Trace, distinct};
use crate::narration::walkthrough::{Fact, KeyEvent};

pub(super) struct Failover {
    pub old_leader: Address,
    /// A node stops waiting for the old leader.
    pub suspicion: KeyEvent,
    /// A node becomes the new leader.
    pub takeover: KeyEvent,
    /// The new leader's first commit or write.
    pub result: KeyEvent,
}

/// The record in which a node becomes leader, and its epoch.
#[derive(Clone, Copy)]
pub(super) struct Promotion<'a> {
    pub record: &'a Record,
    pub epoch: u64,
}

/// A node suspects the leader, a new leader is chosen, and that leader commits a request.
pub(super) fn failover(trace: &Trace<'_>) -> Option<Vec<KeyEvent>> {
    let Failover { suspicion, takeover, result, .. } = Failover::find(trace)?;
    Some(vec![suspicion, takeover, result])
}

impl Failover {
    /// Finds the first failover away from a node that the fault targets.
    pub(crate) fn find(trace: &Trace<'_>) -> Option<Failover> {
        let timeouts = trace.since_fault().decisions().filter(|(record, kind)| {
            trace.is_at_peer(record)
                && suspected_leader(*kind).is_some_and(|leader| trace.is_target(leader))
        });
        timeouts.take(CANDIDATES_MAX).find_map(|(timeout, kind)| {
            if trace.cluster.leadership == Leadership::Rotating {
                Failover::by_rotation(trace, timeout, kind)
            } else {
                Failover::by_election(trace, timeout, kind)
            }
        })
    }

    fn by_election(trace: &Trace<'_>, timeout: &Record, kind: DecisionKind) -> Option<Failover> {
        let old_leader = kind.peer()?;
        // A leader may be replaced before it commits anything.
        let promotions = std::iter::successors(next_promotion(trace, timeout), |promotion| {
            next_promotion(trace, promotion.record)
        });
        let (promotion, result) = promotions
            .take_while(|promotion| promotion.record.who != Some(old_leader))
            .find_map(|promotion| Some((promotion, first_result(trace, promotion)?)))?;

        let epoch = promotion.epoch;
        // What the node was waiting for tells the mechanism: a lease, a view change or a vote.
        let takeover = match kind {
            DecisionKind::TimesOut(Awaited::LeaseRenewal, _) => Fact::GetsLease { epoch },
            DecisionKind::TimesOut(Awaited::Execution, _) => Fact::StartsView { epoch },
            _ => election_fact(trace, timeout, promotion)?,
        };
        Some(Failover {
            old_leader,
            suspicion: trace.event(timeout, timeout_fact(kind))?.with_topic(Topic::Election),
            takeover: trace.event(promotion.record, takeover)?.with_topic(Topic::Election),
            result,
        })
    }

    fn by_rotation(trace: &Trace<'_>, timeout: &Record, kind: DecisionKind) -> Option<Failover> {
        let later = trace.all().after(timeout);
        let proposal = later
            .sent()
            .find(|message| !trace.is_target(message.from) && trace.is_proposal(*message))?;
        let takeover = trace.event_showing(proposal, Fact::TakesTurn);

        // If there is a commit before that proposal, the faulty node's round has not failed.
        let commit = later.commits().find(|commit| trace.is_at_peer(commit))?;
        if commit.id < takeover.record() || trace.topic(commit) != takeover.topic {
            return None;
        }

        let without = trace.silent_targets(timeout, commit);
        Some(Failover {
            old_leader: kind.peer()?,
            suspicion: trace.event(timeout, timeout_fact(kind))?,
            takeover,
            result: trace.event(commit, Fact::DecidesAnyway { without })?,
        })
    }
}

/// Finds the first node that becomes leader or primary after `start`.
pub(super) fn next_promotion<'a>(trace: &'a Trace<'_>, start: &Record) -> Option<Promotion<'a>> {
    trace.all().after(start).protocol_events().find_map(|(record, event)| match *event {
        ProtocolEvent::Role { role, epoch } if role.is_leader_or_primary() => {
            Some(Promotion { record, epoch })
        }
        _ => None,
    })
}

/// Returns the leader, if this decision is a timeout in which a node stops waiting for it.
pub(super) fn suspected_leader(decision: DecisionKind) -> Option<Address> {
    use Awaited::{Execution, Leader, LeaseRenewal, Proposal, View};
    match decision {
        DecisionKind::TimesOut(Leader | Execution | LeaseRenewal | Proposal | View, _) => {
            decision.peer()
        }
        _ => None,
    }
}

/// Returns the fact for a timeout. Those about the leader have shorter sentences of their own.
pub(super) fn timeout_fact(timeout: DecisionKind) -> Fact {
    use DecisionKind::TimesOut;
    match (timeout, timeout.peer()) {
        (TimesOut(Awaited::Leader, _), Some(leader)) => Fact::MissesLeader { leader },
        (TimesOut(Awaited::LeaseRenewal, _), Some(holder)) => Fact::FreesLease { holder },
        (TimesOut(Awaited::View, _), _) => Fact::LeavesView,
        _ => Fact::Decision(timeout),
    }
}

/// Returns a leader's first commit of a new request or, if it keeps no log, its first write.
fn first_result(trace: &Trace<'_>, promotion: Promotion<'_>) -> Option<KeyEvent> {
    let leader = promotion.record.who?;
    let later = trace.all().after(promotion.record);
    if !trace.session.facts().replicates_log {
        let ack = later.sent().find(|message| message.from == leader && message.is_write_ack())?;
        return Some(trace.event_showing(ack, Fact::Responds { client: ack.to }));
    }

    let last_recovered = last_recovered_slot(trace, promotion.record);
    later.protocol_events().find_map(|(record, event)| {
        let ProtocolEvent::Decided { slot, entry } = *event else { return None };
        let is_no_op = entry.value == 0;
        // Skip the entries that the new leader has taken over from earlier epochs.
        let is_new =
            entry.epoch == promotion.epoch && last_recovered.is_none_or(|last| slot > last);
        if record.who != Some(leader) || is_no_op || !is_new {
            return None;
        }
        trace.event(record, Fact::Commits { slot })
    })
}

/// Returns the last log slot that a new Paxos leader has learned of from its promises.
fn last_recovered_slot(trace: &Trace<'_>, promotion: &Record) -> Option<u64> {
    trace
        .since_fault()
        .decisions()
        .filter(|(record, _)| record.who == promotion.who && record.at == promotion.at)
        .find_map(|(_, decision)| match decision {
            DecisionKind::RecoversLog { last } => Some(last),
            _ => None,
        })
}

/// Describes how a leader was elected. `timeout` is the first candidate's timeout.
fn election_fact(trace: &Trace<'_>, timeout: &Record, promotion: Promotion<'_>) -> Option<Fact> {
    let epoch = promotion.epoch;
    let winner = promotion.record.who?;
    let election = trace.since_fault().up_to(promotion.record);
    let voters = counted_voters(trace, election, winner, epoch);

    let first_candidate = timeout.who?;
    let loser = if first_candidate == winner {
        None
    } else {
        Some((first_candidate, reason_for_defeat(election, timeout, first_candidate, epoch)))
    };

    if let Some(last) = last_recovered_slot(trace, promotion.record) {
        return Some(Fact::RecoversLog { loser, epoch, promises: voters.len(), last });
    }
    let has_crashed = trace.fault.effect == FaultEffect::NodesDown;
    let after = has_crashed.then(|| promotion.record.at.since(trace.fault.onset));
    Some(Fact::Elected { loser, epoch, voters, after })
}

/// Lists the winner, and the nodes whose votes have reached it.
fn counted_voters(
    trace: &Trace<'_>,
    election: Records<'_>,
    winner: Address,
    epoch: u64,
) -> Vec<Address> {
    let cast_votes = election.with_event(ProtocolEvent::Voted { epoch, candidate: winner });
    let supporters = distinct(cast_votes.filter_map(|record| record.who));
    let delivered_votes = election.delivered().filter(|message| {
        message.to == winner
            && (trace.session.facts().is_granted_vote)(message.detail)
            && message.facts().epoch == Some(epoch)
            && supporters.contains(&message.from)
    });
    distinct(delivered_votes.map(|vote| vote.from).chain([winner]))
}

/// Returns the reason for most of the votes that a candidate was refused after its `timeout`.
fn reason_for_defeat(
    election: Records<'_>,
    timeout: &Record,
    candidate: Address,
    winning_epoch: u64,
) -> Defeat {
    let mut log_refusals = 0;
    let mut split_votes = 0;
    for (_, decision) in election.after(timeout).decisions() {
        match decision {
            DecisionKind::RefusesVote(node, Refusal::LogBehind) if node == candidate => {
                log_refusals += 1;
            }
            DecisionKind::RefusesVote(node, Refusal::VotedFor(_))
            | DecisionKind::SplitsVote(node)
                if node == candidate =>
            {
                split_votes += 1;
            }
            _ => {}
        }
    }
    // Whether the epoch in which the candidate stood at its timeout is below the winner's.
    let had_lower_epoch = election.protocol_events().any(|(record, event)| {
        record.who == Some(candidate)
            && record.at == timeout.at
            && matches!(*event, ProtocolEvent::Role { epoch, .. } if epoch < winning_epoch)
    });

    if log_refusals > split_votes {
        Defeat::LogBehind
    } else if split_votes > 0 {
        Defeat::SplitVote
    } else if had_lower_epoch {
        Defeat::Outbid
    } else {
        Defeat::TooFewVotes
    }
}
