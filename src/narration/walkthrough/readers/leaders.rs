//! Protocols with a leader: leases, and a leader that lies.

use super::Events;
use super::failover::next_leader;
use crate::narration::shots::Topic;
use crate::narration::walkthrough::Fact;
use crate::narration::walkthrough::trace::{Trace, distinct};
use crate::protocols::message_facts::{Phase, Tally};
use crate::sim::names::Item;
use crate::sim::{
    Awaited, ClientReport, DecisionKind as D, DropReason, EventKind, ProtocolEvent as P, Record,
    Slot,
};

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
        let leader = trace
            .trigger(last)
            .map(|message| message.from)
            .filter(|from| from.is_node() && !trace.is_correct(*from))?;
        let to = distinct(copies.iter().filter_map(|it| it.who));
        (to.len() + 1 >= trace.cluster.voting.as_ref()?.needed).then_some(())?;
        Some((trace.event(last, Fact::Replicates { slot, value, to })?.by(leader), slot, value))
    };
    trace.conflicts().find_map(|[first, second]| {
        let ((one, slot, peers_value), (other, _, value)) = (side(first)?, side(second)?);
        let mut events =
            if one.record() < other.record() { vec![one, other] } else { vec![other, one] };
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
