//! Protocols with a leader: elections, leases, and a leader that lies.

use super::Events;
use crate::lab::following::Topic;
use crate::lab::walkthrough::trace::{Trace, distinct};
use crate::lab::walkthrough::{Fact, KeyEvent};
use crate::protocols::message_facts::{Phase, Tally};
use crate::sim::names::Item;
use crate::sim::{
    Address, Awaited, ClientReport, DecisionKind as D, DropReason, EventKind, ProtocolEvent as P,
    Record, Role, Slot,
};

fn next_leader<'a>(trace: &'a Trace<'_>, after: &Record) -> Option<(&'a Record, u64)> {
    trace.all().after(after).notes().find_map(|(record, note)| match *note {
        P::Role { role, epoch } if role.is_alone() => Some((record, epoch)),
        _ => None,
    })
}

/// A follower misses the crashed leader, a quorum elects another, and that commits a request.
pub(super) fn failover(trace: &Trace<'_>) -> Events {
    let leader = trace
        .session
        .fault_history(trace.fault.fault.id)
        .replaced
        .filter(|_| trace.fault.has_hit_leader)?;
    let is_candidacy =
        |it: &P| matches!(it, P::Role { role: Role::Candidate | Role::PreCandidate, .. });
    let (missed, _) = trace.since_fault().notes().find(|it| is_candidacy(it.1))?;
    // A leader may be replaced before it commits anything.
    let mut leaders =
        std::iter::successors(next_leader(trace, missed), |it| next_leader(trace, it.0));
    let first = trace.event(missed, Fact::MissesLeader { leader })?.about(Topic::Election);
    let [elected, commits] = leaders.find_map(|won| term_of_office(trace, won, first.who))?;
    Some(vec![first, elected, commits])
}

/// Tells how a leader was elected, and its first commit. `first` stood for election before any other.
fn term_of_office(
    trace: &Trace<'_>,
    (won, epoch): (&Record, u64),
    first: Address,
) -> Option<[KeyEvent; 2]> {
    let (winner, is_rival) = (won.who?, won.who? != first);
    let ballots = trace.since_fault().up_to(won);
    let has_voted = |node: &Address| {
        ballots.noting(P::Voted { epoch, candidate: winner }).any(|it| it.who == Some(*node))
    };
    let votes = ballots.arrived().filter(|it| {
        it.to == winner
            && (trace.session.facts().is_granted_vote)(it.detail)
            && it.facts().epoch == Some(epoch)
    });
    let voters = distinct(votes.map(|it| it.from).filter(has_voted).chain([winner]));
    let recovered = trace.since_fault().decisions().find_map(|(record, kind)| match kind {
        D::RecoversLog { last } if (record.who, record.at) == (won.who, won.at) => Some(last),
        _ => None,
    });
    let (commit, slot) = trace.all().after(won).notes().find_map(|(record, note)| match *note {
        P::Decided { slot, entry }
            if record.who == won.who
                && entry.epoch == epoch
                && entry.value != 0
                && Some(slot) > recovered =>
        {
            Some((record, slot))
        }
        _ => None,
    })?;
    let elected = match recovered {
        Some(last) => Fact::RecoversLog { is_rival, epoch, promises: voters.len(), last },
        None => Fact::Elected { is_rival, epoch, voters, after: won.at.since(trace.fault.onset) },
    };
    Some([
        trace.event(won, elected)?.about(Topic::Election),
        trace.event(commit, Fact::Commits { slot })?,
    ])
}

/// The running nodes time out, find that they are too few, and leave a request unanswered.
pub(super) fn lost_quorum(trace: &Trace<'_>) -> Events {
    let voting = trace.cluster.voting.as_ref().filter(|it| it.is_lost())?;
    let running =
        distinct(voting.voters.iter().copied().filter(|it| !trace.cluster.crashed.contains(it)));
    (running.len() == voting.running).then_some(())?;
    let (first, fact) = trace.since_fault().decisions().find_map(|(record, kind)| match kind {
        D::TimesOut(Awaited::Leader, _) => {
            Some((record, Fact::MissesLeader { leader: kind.peer()? }))
        }
        D::TimesOut(Awaited::Promises, _) => Some((record, Fact::Decision(kind))),
        D::TimesOut(Awaited::View, _) => Some((record, Fact::LeavesView)),
        _ => None,
    })?;
    let later = trace.all().after(first);
    let call = later.lost().find(|it| Some(it.from) == first.who && it.to.is_node())?.record;
    let reply = later
        .arrived()
        .find(|it| Some(it.to) == first.who && it.from.is_node())
        .map_or(call, |it| it.record);
    let ((gave_up, waited), topic) = (trace.given_up(reply)?, trace.topic(call));
    Some(vec![
        trace.event(first, fact)?.about(topic),
        trace.event(reply, Fact::LacksQuorum { running, needed: voting.needed })?.about(topic),
        trace.event(gave_up, waited)?.about(topic),
    ])
}

/// A leader gives two groups different entries for one index, and both commit theirs.
pub(super) fn forked_log(trace: &Trace<'_>) -> Events {
    let name = |entry: Slot| {
        let op = trace.all().iter().find_map(|it| match it.what {
            EventKind::Client(ClientReport::Called { call, op })
                if Slot::of(entry.epoch, call, op) == entry =>
            {
                Some(op)
            }
            _ => None,
        });
        Some(trace.session.names().register.name(Item::of_op(op?)))
    };
    let side = |commit: &Record| {
        let EventKind::Noted(P::Decided { slot, entry }) = commit.what else { return None };
        let copies = trace.all().up_to(commit).noting(P::Appended { slot, entry });
        let copies: Vec<&Record> =
            copies.filter(|it| it.who.is_some_and(|node| trace.is_correct(node))).collect();
        let (last, value) = (copies.last()?, name(entry)?);
        let leader = trace.trigger(last).map(|it| it.from).filter(|it| !trace.is_correct(*it))?;
        let to = distinct(copies.iter().filter_map(|it| it.who));
        (to.len() + 1 >= trace.cluster.voting.as_ref()?.needed).then_some(())?;
        Some((trace.event(last, Fact::Replicates { slot, value, to })?.by(leader), slot, value))
    };
    trace.conflicts().find_map(|[first, second]| {
        let ((one, slot, peers_value), (other, _, value)) = (side(first)?, side(second)?);
        let mut events =
            if one.record < other.record { vec![one, other] } else { vec![other, one] };
        let fact = Fact::CommitsOther { slot, value, peer: first.who?, peers_value };
        events.push(trace.event(second, fact)?.about(events[1].topic));
        Some(events)
    })
}

/// The primary loses its lease to another, and a replica then rejects its write.
pub(super) fn fencing(trace: &Trace<'_>) -> Events {
    let mut decisions = trace.since_fault().decisions();
    let (freed, timeout) =
        decisions.find(|it| matches!(it.1, D::TimesOut(Awaited::LeaseRenewal, _)))?;
    let holder = timeout.peer()?;
    let (granted, epoch) = next_leader(trace, freed)?;
    let rejections =
        trace.all().after(granted).decisions().filter(|it| it.1 == D::RejectsStaleLeader(holder));
    let (rejected, write) = rejections
        .filter_map(|(record, _)| Some((record, trace.trigger(record)?.facts())))
        .find(|it| it.1.tally == Some(Tally::Request(Phase::Store)))?;
    Some(vec![
        trace.event(freed, Fact::FreesLease { holder })?.about(Topic::Election),
        trace.event(granted, Fact::GetsLease { epoch })?.about(Topic::Election),
        trace.event(rejected, Fact::Fences { sender: holder, epoch: write.epoch? })?,
    ])
}

/// The primary's lease ends, the crashed lock service grants no other, and a request goes unanswered.
pub(super) fn lost_lease(trace: &Trace<'_>) -> Events {
    let (expired, _) = trace.since_fault().decisions().find(|it| it.1 == D::LeaseExpires)?;
    next_leader(trace, expired).is_none().then_some(())?;
    let voters = &trace.cluster.voting.as_ref()?.voters;
    let request = trace.all().after(expired).lost().find(|it| {
        let is_down = matches!(it.record.what, EventKind::Withheld { why: DropReason::Down, .. });
        is_down
            && voters.contains(&it.from)
            && !voters.contains(&it.to)
            && Some(it.from) != expired.who
            && it.sent() > expired.id
    })?;
    let (gave_up, waited) = trace.given_up(request.record)?;
    Some(vec![
        trace.event(expired, Fact::Decision(D::LeaseExpires))?.about(Topic::Leadership),
        trace.sending(request, Fact::AsksForLease { lock: request.to })?,
        trace.event(gave_up, waited)?.about(Topic::Leadership),
    ])
}
