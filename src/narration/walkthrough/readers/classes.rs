//! The walkthrough of each failure class, in any protocol.
//!
//! Most classes make a node fall silent, and a cluster reacts to that in the same few ways. So each
//! walkthrough keeps of that reaction only what it has room for, beside the events that set its class apart.

use super::failover::{self, Failover};
use super::{
    EVENTS_MAX, Events, byzantine, clients, detectors, gossip, hits, lost_data, quorum, recovery,
};
use crate::faults::{Effect, FaultSpec};
use crate::lab::assessment::{FaultEffect, Leadership, corrupts_state};
use crate::lab::text::fault_descriptions::failure_domain;
use crate::narration::lab_experiments::Tour;
use crate::narration::walkthrough::trace::{Trace, distinct};
use crate::narration::walkthrough::{Fact, KeyEvent};
use crate::oracles::Finding;
use crate::protocols::facts::TimerPurpose;
use crate::sim::collections::Sort;
use crate::sim::{
    DecisionKind as D, EventKind, Op, Outcome, ProcessState, ProtocolEvent as P, Record,
};

/// Reads the walkthrough of the fault's class. If there is a `violation`, the walkthrough leads to that.
pub(in crate::narration::walkthrough) fn of_class(
    trace: &Trace<'_>,
    violation: Option<&Finding>,
) -> Events {
    let events = match violation {
        Some(violation) => unsafe_steps(trace, violation),
        None => steps(trace),
    };
    events.filter(|events| events.len() > 1)
}

fn steps(trace: &Trace<'_>) -> Events {
    use FaultEffect as E;
    let spec = trace.fault.fault.spec.inner();
    match trace.fault.effect {
        _ if trace.fault.is_gray() => clients::gray_failure(trace),
        _ if trace.fault.is_partition() => partition(trace),
        E::NodesDown if matches!(spec, FaultSpec::Correlated { .. }) => correlated(trace),
        E::NodesDown | E::Paused if trace.fault.healed.is_some() => crash_recovery(trace),
        E::NodesDown | E::Paused => crash_stop(trace),
        E::LostOutbound | E::LostInbound | E::LostBothWays => {
            clients::lost_response(trace).or_else(|| reaction(trace))
        }
        E::DelayedMessages => timing(trace).or_else(|| reaction(trace)),
        E::PendingWrites => failover::failover(trace).or_else(|| clients::pending_write(trace)),
        E::ExtraLoad => clients::overload(trace),
        E::ConflictingMessages | E::FalseMessages | E::CorruptData => byzantine::deadlock(trace)
            .or_else(|| provoked_failover(trace))
            .or_else(|| hits::harmless_lie(trace))
            .or_else(|| reaction(trace)),
        _ => reaction(trace),
    }
}

fn unsafe_steps(trace: &Trace<'_>, violation: &Finding) -> Events {
    // An earlier fault that falsifies state is the likelier cause, and only a rerun could tell.
    let faults = trace.session.faults();
    let mut acted =
        faults.iter().filter(|(fault, _)| trace.session.activation_of(fault.id).is_some());
    if !corrupts_state(&trace.fault.fault.spec)
        && acted.any(|(fault, _)| corrupts_state(&fault.spec))
    {
        return None;
    }
    if let Some(events) = lost_data::steps(trace, violation).or_else(|| gossip::corruption(trace)) {
        return Some(events);
    }
    let end = trace.session.record(violation.event)?;
    let mut events = hits::towards(trace, violation).or_else(|| {
        // The fate of some other message would read as the cause.
        steps(trace).filter(|events| !matches!(events[0].fact, Fact::Hit { .. }))
    })?;
    events.retain(|event| event.record() < end.id);
    events.truncate(EVENTS_MAX - 1);
    events.push(trace.event(end, Fact::Violates(Box::new(violation.clone())))?);
    if trace.fault.is_gray() && events.len() == 2 {
        events.extend(clients::health_check(trace, *trace.fault.targets.first()?, end));
        events.order_by_key(KeyEvent::record);
    }
    Some(events)
}

/// The fault hits a message, and the cluster replaces its leader, suspects the node, or carries on.
fn reaction(trace: &Trace<'_>) -> Events {
    provoked_failover(trace)
        .or_else(|| failover::failover(trace))
        .or_else(|| detectors::suspected(trace))
        .or_else(|| carrying_on(trace))
}

/// Follows an instance of agreement, which the protocol's table can show, unless a request fails.
fn carrying_on(trace: &Trace<'_>) -> Events {
    let request = clients::hit_request(trace);
    let mut events = request.iter().flatten();
    if events.any(|event| matches!(event.fact, Fact::GivesUp { .. } | Fact::Rejected)) {
        return request;
    }
    // One instance that goes well would hide what elections do to the others.
    if trace.cluster.leadership == Leadership::Stable && trace.since_fault().has_election() {
        return None;
    }
    hits::decided_anyway(trace).or(request)
}

/// The fault hits a message, and a failover follows.
fn provoked_failover(trace: &Trace<'_>) -> Events {
    let mut events = failover::failover(trace)?;
    events.insert(0, hits::before(trace, &events[0])?);
    Some(events)
}

/// The cluster stops, or goes on without the crashed nodes.
fn crash_stop(trace: &Trace<'_>) -> Events {
    quorum::lost_quorum(trace)
        .or_else(|| failover::failover(trace))
        .or_else(|| Tour::of(trace.session)?.within.pattern.read(trace))
        .or_else(|| reaction(trace))
}

/// The cluster does without a node for a while. The node then comes back, and catches up.
fn crash_recovery(trace: &Trace<'_>) -> Events {
    let (healed, _) = trace.session.fault_history(trace.fault.fault.id).healed?;
    let Some(mut comeback) = recovery::after_repair(trace, healed) else {
        return reaction(trace);
    };
    if comeback.len() == EVENTS_MAX {
        comeback.retain(|event| !matches!(event.fact, Fact::Decision(D::StepsDown(_))));
    }
    let room = EVENTS_MAX - comeback.len();
    let turn = quorum::failed_attempt(trace)
        .or_else(|| Failover::find(trace).map(|failover| [failover.suspicion, failover.takeover]));
    let mut events = match turn {
        Some([_, outcome]) if room == 1 => vec![outcome],
        Some(both) => both.into(),
        None => reaction(trace).unwrap_or_default(),
    };
    events.retain(|event| event.record() < healed);
    events.truncate(room);
    events.extend(comeback);
    Some(events)
}

/// The leader is late, is suspected although it is running, and is replaced.
fn timing(trace: &Trace<'_>) -> Events {
    let Failover { old, mut suspicion, takeover, .. } = Failover::find(trace)?;
    suspicion.fact =
        Fact::Suspects { member: old, is_running: trace.is_running(old, suspicion.at) };
    let delay = late_heartbeat(trace, &suspicion).or_else(|| hits::before(trace, &suspicion))?;
    Some(vec![delay, suspicion, takeover])
}

/// Tells the leader's last heartbeat before a suspicion, if it takes twice the usual interval.
fn late_heartbeat(trace: &Trace<'_>, suspicion: &KeyEvent) -> Option<KeyEvent> {
    let earlier = trace.all().up_to(trace.session.record(suspicion.record())?);
    let beats = earlier.iter().filter(|record| {
        let EventKind::Fired { timer } = record.what else { return false };
        record.who.is_some_and(|node| trace.is_target(node))
            && trace.session.facts().timer(timer) == Some(TimerPurpose::Heartbeat)
    });
    let beats: Vec<&Record> = beats.collect();
    let usual = beats.windows(2).map(|pair| pair[1].at.since(pair[0].at)).min()?;
    let [previous, last] = beats.last_chunk()?;
    let gap = last.at.since(previous.at);
    if gap.0 < 2 * usual.0 || last.id < trace.fault.injected || previous.who != last.who {
        return None;
    }
    trace.event(last, Fact::DelaysHeartbeat { gap })
}

/// One cause stops several nodes, and the cluster depends on those that are elsewhere.
fn correlated(trace: &Trace<'_>) -> Events {
    let mut events = crash_stop(trace)?;
    if let Some(voting) = &trace.cluster.voting
        && let Some(running) = quorum::largest_side(trace, events[0].at)
        && running.len() >= voting.needed
        && !running.iter().any(|node| trace.is_target(*node))
        && Failover::find(trace).is_some()
    {
        events[0].fact = Fact::KeepQuorum { running };
    }
    if events.len() == EVENTS_MAX {
        events.remove(1);
    }
    let mut crashes = trace.since_fault().iter().filter(|record| {
        record.what == EventKind::Life(ProcessState::Down)
            && record.who.is_some_and(|node| trace.is_target(node))
    });
    let opening = if let FaultSpec::Correlated { effect: Effect::Poison, .. } =
        trace.fault.fault.spec.inner()
    {
        // The next step is about one of these nodes, which need not be the first to crash.
        let earlier: Vec<&Record> = crashes.filter(|crash| crash.id < events[0].record()).collect();
        let nodes = distinct(earlier.iter().filter_map(|crash| crash.who));
        trace.event(earlier.last()?, Fact::SharesBug { nodes })?
    } else {
        let (kind, name) = failure_domain(trace.session, &trace.fault.fault)?;
        let nodes = distinct(trace.fault.targets.iter().copied());
        let domain = format!("{} {name}", kind.word());
        trace.event(crashes.next()?, Fact::LosePower { domain, nodes })?
    };
    events.insert(0, opening.about(events[0].topic));
    Some(events)
}

/// A partitioned leader accepts a write that it cannot commit, and leads beside its successor.
fn partition(trace: &Trace<'_>) -> Events {
    if let Some(events) = quorum::lost_quorum(trace) {
        return Some(events);
    }
    let Some(mut failover) = Failover::find(trace) else { return reaction(trace) };
    let old = failover.old;
    let has_stepped_down = trace.since_fault().notes().any(|(record, note)| {
        record.who == Some(old) && matches!(note, P::Role { role, .. } if !role.is_alone())
    });
    if trace.cluster.leadership == Leadership::Stable
        && !has_stepped_down
        && trace.cluster.leaders.iter().any(|(leader, _)| *leader == old)
    {
        failover.result.fact = Fact::LeadsBeside { old };
    }
    let opening =
        futile_write(trace, &failover).or_else(|| hits::before(trace, &failover.suspicion));
    let mut events = Vec::from_iter(opening);
    events.extend([failover.suspicion, failover.takeover, failover.result]);
    Some(events)
}

/// Tells a write that the old leader tries to replicate, and never acknowledges.
fn futile_write(trace: &Trace<'_>, failover: &Failover) -> Option<KeyEvent> {
    let mut earlier =
        hits::all(trace).take_while(|hit| hit.message.record.id < failover.suspicion.record());
    let (hit, write) = earlier.find_map(|hit| {
        let request = trace.trigger(trace.session.record(hit.message.sent())?)?;
        let is_write = matches!(request.detail.asks(), Some(Op::Write { .. }));
        (is_write && request.to == failover.old && hit.message.to.is_node())
            .then_some((hit, request))
    })?;
    let topic = trace.topic(write.record);
    let is_acknowledged = trace.all().after(write.record).sent().any(|message| {
        message.from == failover.old
            && message.detail.answers() == Some(Outcome::Written)
            && trace.topic(message.record) == topic
    });
    if is_acknowledged {
        return None;
    }
    Some(trace.showing(hit.message, Fact::CannotCommit { client: write.from }))
}
