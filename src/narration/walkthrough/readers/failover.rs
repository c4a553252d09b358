//! How a cluster replaces the leader that a fault has hit: by an election, a view change, a new lease
//! or the next node's turn.

use super::{CANDIDATES_MAX, Events};
use crate::lab::assessment::{FaultEffect, Leadership};
use crate::narration::shots::Topic;
use crate::narration::walkthrough::fact::Defeat;
use crate::narration::walkthrough::trace::{Records, Trace, distinct};
use crate::narration::walkthrough::{Fact, KeyEvent};
use crate::sim::{
    Address, Awaited, DecisionKind as D, Outcome, ProtocolEvent as P, Record, Refusal,
};

pub(super) struct Failover {
    pub old: Address,
    /// A node stops waiting for the old leader.
    pub suspicion: KeyEvent,
    pub takeover: KeyEvent,
    /// The new leader's first result.
    pub result: KeyEvent,
}

pub(super) fn next_leader<'a>(trace: &'a Trace<'_>, after: &Record) -> Option<(&'a Record, u64)> {
    trace.all().after(after).notes().find_map(|(record, note)| match *note {
        P::Role { role, epoch } if role.is_alone() => Some((record, epoch)),
        _ => None,
    })
}

/// A node misses the leader, another takes over, and that commits a request.
pub(super) fn failover(trace: &Trace<'_>) -> Events {
    let Failover { suspicion, takeover, result, .. } = Failover::find(trace)?;
    Some(vec![suspicion, takeover, result])
}

/// Returns the leader that a node gives up on in a decision.
pub(super) fn abandoned_leader(decision: D) -> Option<Address> {
    use Awaited::{Execution, Leader, LeaseRenewal, Proposal, View};
    match decision {
        D::TimesOut(Leader | Execution | LeaseRenewal | Proposal | View, _) => decision.peer(),
        _ => None,
    }
}

/// Tells a timeout, in fewer words than the decision's own if it is about the leader.
pub(super) fn timeout_fact(decision: D) -> Fact {
    match (decision, decision.peer()) {
        (D::TimesOut(Awaited::Leader, _), Some(leader)) => Fact::MissesLeader { leader },
        (D::TimesOut(Awaited::LeaseRenewal, _), Some(holder)) => Fact::FreesLease { holder },
        (D::TimesOut(Awaited::View, _), _) => Fact::LeavesView,
        _ => Fact::Decision(decision),
    }
}

impl Failover {
    pub fn find(trace: &Trace<'_>) -> Option<Failover> {
        let timeouts = trace.since_fault().decisions().filter(|(record, decision)| {
            trace.is_at_peer(record)
                && abandoned_leader(*decision).is_some_and(|old| trace.is_target(old))
        });
        timeouts.take(CANDIDATES_MAX).find_map(|(missed, timeout)| {
            if trace.cluster.leadership == Leadership::Rotating {
                Failover::by_turn(trace, missed, timeout)
            } else {
                Failover::by_election(trace, missed, timeout)
            }
        })
    }

    fn by_election(trace: &Trace<'_>, missed: &Record, timeout: D) -> Option<Failover> {
        let old = timeout.peer()?;
        // A leader may be replaced before it commits anything.
        let leaders =
            std::iter::successors(next_leader(trace, missed), |(won, _)| next_leader(trace, won));
        for (won, epoch) in leaders.take_while(|(won, _)| won.who != Some(old)) {
            let Some(result) = first_result(trace, won, epoch) else { continue };
            let fact = match timeout {
                D::TimesOut(Awaited::LeaseRenewal, _) => Fact::GetsLease { epoch },
                D::TimesOut(Awaited::Execution, _) => Fact::StartsView { epoch },
                _ => election(trace, missed, won, epoch)?,
            };
            return Some(Failover {
                old,
                suspicion: trace.event(missed, timeout_fact(timeout))?.about(Topic::Election),
                takeover: trace.event(won, fact)?.about(Topic::Election),
                result,
            });
        }
        None
    }

    fn by_turn(trace: &Trace<'_>, missed: &Record, timeout: D) -> Option<Failover> {
        let proposal = trace.all().after(missed).sent().find(|message| {
            !trace.is_target(message.from)
                && (trace.session.facts().proposal)(message.detail).is_some()
        })?;
        let takeover = trace.showing(proposal, Fact::TakesTurn);
        // If there is a decision before that, the faulty node's turn has not failed.
        let (decided, _) =
            trace.all().after(missed).notes().find(|(record, note)| {
                matches!(note, P::Decided { .. }) && trace.is_at_peer(record)
            })?;
        if decided.id < takeover.record() || trace.topic(decided) != takeover.topic {
            return None;
        }
        let without = trace.silent_targets(missed, decided);
        Some(Failover {
            old: timeout.peer()?,
            suspicion: trace.event(missed, timeout_fact(timeout))?,
            takeover,
            result: trace.event(decided, Fact::DecidesAnyway { without })?,
        })
    }
}

/// Returns the last entry that a new leader has learned from its promises, if it asks for any.
fn recovered(trace: &Trace<'_>, won: &Record) -> Option<u64> {
    trace.since_fault().decisions().find_map(|(record, decision)| match decision {
        D::RecoversLog { last } if record.who == won.who && record.at == won.at => Some(last),
        _ => None,
    })
}

/// Tells a leader's first commit of a new request or, if it keeps no log, its first write.
fn first_result(trace: &Trace<'_>, won: &Record, epoch: u64) -> Option<KeyEvent> {
    let later = trace.all().after(won);
    if !trace.session.facts().replicates_log {
        let response = later.sent().find(|message| {
            Some(message.from) == won.who && message.detail.answers() == Some(Outcome::Written)
        })?;
        return Some(trace.showing(response, Fact::Responds { client: response.to }));
    }
    let recovered = recovered(trace, won);
    later.notes().find_map(|(record, note)| {
        let P::Decided { slot, entry } = *note else { return None };
        let is_new = entry.epoch == epoch && entry.value != 0 && Some(slot) > recovered;
        if record.who != won.who || !is_new {
            return None;
        }
        trace.event(record, Fact::Commits { slot })
    })
}

/// Tells how a leader was elected. `missed` is the timeout of the first candidate.
fn election(trace: &Trace<'_>, missed: &Record, won: &Record, epoch: u64) -> Option<Fact> {
    let winner = won.who?;
    let ballots = trace.since_fault().up_to(won);
    let voted = ballots.noting(P::Voted { epoch, candidate: winner });
    let voted = distinct(voted.filter_map(|record| record.who));
    let votes = ballots.arrived().filter(|message| {
        message.to == winner
            && (trace.session.facts().is_granted_vote)(message.detail)
            && message.facts().epoch == Some(epoch)
            && voted.contains(&message.from)
    });
    let voters = distinct(votes.map(|vote| vote.from).chain([winner]));
    let first = missed.who?;
    let loser = (first != winner).then(|| (first, defeat(ballots, missed, first, epoch)));
    if let Some(last) = recovered(trace, won) {
        return Some(Fact::RecoversLog { loser, epoch, promises: voters.len(), last });
    }
    let has_crashed = trace.fault.effect == FaultEffect::NodesDown;
    let after = has_crashed.then(|| won.at.since(trace.fault.onset));
    Some(Fact::Elected { loser, epoch, voters, after })
}

/// Returns the reason for most of the votes that a candidate was refused.
fn defeat(ballots: Records<'_>, missed: &Record, candidate: Address, won_epoch: u64) -> Defeat {
    let mut behind = 0;
    let mut split = 0;
    for (_, decision) in ballots.after(missed).decisions() {
        match decision {
            D::RefusesVote(node, Refusal::LogBehind) if node == candidate => behind += 1,
            D::RefusesVote(node, Refusal::VotedFor(_)) | D::SplitsVote(node)
                if node == candidate =>
            {
                split += 1;
            }
            _ => {}
        }
    }
    let is_outbid = ballots.notes().any(|(record, note)| {
        record.who == Some(candidate)
            && record.at == missed.at
            && matches!(*note, P::Role { epoch, .. } if epoch < won_epoch)
    });
    if behind > split {
        Defeat::LogBehind
    } else if split > 0 {
        Defeat::SplitVote
    } else if is_outbid {
        Defeat::Outbid
    } else {
        Defeat::TooFewVotes
    }
}
