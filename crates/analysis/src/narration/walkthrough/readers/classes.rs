//! Finds the key events that follow a fault of each failure class, in any protocol.
//!
//! Most classes make a node fall silent, and a cluster reacts to that in the same few ways, such as
//! a failover. A walkthrough has at most four events. So each class keeps the events that set it
//! apart, and as much of that reaction as fits. A function returns `None` if the trace lacks its
//! events.
//!
//! A *key event* is one step of a fault's walkthrough: a `Fact`, tied to the *record* (trace event)
//! that shows it. The other modules of `readers` each find one pattern of events, and this one
//! picks and combines them. `usual_events` maps a fault's effect to its patterns, which are tried
//! in order.

use faultlab_lab::assessment::{FaultEffect, corrupts_state};
use faultlab_lab::text::fault_descriptions::failure_domain;
use faultlab_protocols::faults::{Effect, FaultSpec};
use faultlab_protocols::oracles::Finding;
use faultlab_protocols::protocols::facts::{Leadership, TimerPurpose};
use faultlab_sim::{
    Address, DecisionKind, EventKind, Instant, Op, ProcessState, ProtocolEvent, Record,
};
use itertools::Itertools;

use super::failover::{self, Failover};
use super::quorum::QuorumLoss;
use super::timeout_cause::cause_of_timeout;
use super::{
    EVENTS_MAX, affected, byzantine, clients, detectors, gossip, lost_data, quorum, recovery,
};
use crate::narration::lab_experiments::ProtocolExperiments;
use crate::narration::walkthrough::trace::{Message, Trace, distinct, nodes_of};
use crate::narration::walkthrough::{Fact, KeyEvent};

/// Returns the key events of the fault's class. If there is a `violation`, they lead to it.
pub(in crate::narration::walkthrough) fn of_class(
    trace: &Trace<'_>,
    violation: Option<&Finding>,
) -> Option<Vec<KeyEvent>> {
    let events = match violation {
        Some(violation) => events_to_violation(trace, violation),
        None => usual_events(trace),
    };
    // A walkthrough needs at least two events.
    events.filter(|events| events.len() > 1)
}

fn usual_events(trace: &Trace<'_>) -> Option<Vec<KeyEvent>> {
    use FaultEffect as E;
    let fault = &trace.fault;
    // These three classes have events of their own, although they share their effects with others.
    if fault.is_gray() {
        return clients::gray_failure(trace);
    }
    if fault.is_partition() {
        return partition(trace);
    }
    let is_correlated = matches!(fault.fault.spec.inner(), FaultSpec::Correlated { .. });
    if is_correlated && fault.effect == E::NodesDown {
        return correlated(trace);
    }

    match fault.effect {
        E::NodesDown | E::Paused => {
            if fault.healed.is_some() {
                crash_recovery(trace)
            } else {
                crash_stop(trace)
            }
        }
        E::LostOutbound | E::LostInbound | E::LostBothWays => {
            clients::lost_response(trace).or_else(|| reaction(trace))
        }
        E::DelayedMessages => slow_leader(trace).or_else(|| reaction(trace)),
        E::PendingWrites => failover::failover(trace).or_else(|| clients::pending_write(trace)),
        E::ExtraLoad => clients::overload(trace),
        E::ConflictingMessages | E::FalseMessages | E::CorruptData => byzantine::deadlock(trace)
            .or_else(|| failover_with_cause(trace))
            .or_else(|| affected::harmless_false_message(trace))
            .or_else(|| reaction(trace)),
        _ => reaction(trace),
    }
}

/// Returns events that end with the violation: a known pattern of lost or corrupt data, or else the
/// first few effects of the fault.
fn events_to_violation(trace: &Trace<'_>, violation: &Finding) -> Option<Vec<KeyEvent>> {
    // An earlier fault that corrupts state is the likelier cause, and only a rerun could tell.
    if !corrupts_state(&trace.fault.fault.spec) && has_activated_corruption(trace) {
        return None;
    }
    if let Some(events) = lost_data::read(trace, violation).or_else(|| gossip::corruption(trace)) {
        return Some(events);
    }

    let end = trace.session.record(violation.event)?;
    let mut events = affected::leading_to_violation(trace, violation).or_else(|| {
        // An unrelated message that is lost or late would read as the cause.
        usual_events(trace).filter(|events| !matches!(events[0].fact, Fact::AffectsMessage { .. }))
    })?;
    events.retain(|event| event.record() < end.id);
    events.truncate(EVENTS_MAX - 1);
    events.push(trace.violation_event(violation)?);

    // If a gray failure has only a cause and a violation, add the node's health check.
    if trace.fault.is_gray() && events.len() == 2 {
        events.extend(clients::health_check(trace, *trace.fault.targets.first()?, end));
        events.sort_by_key(KeyEvent::record);
    }
    Some(events)
}

/// Returns whether any fault that corrupts state has had an effect.
fn has_activated_corruption(trace: &Trace<'_>) -> bool {
    trace.session.faults().iter().any(|(fault, _)| {
        trace.session.activation_of(fault.id).is_some() && corrupts_state(&fault.spec)
    })
}

/// The fault affects a message, and the cluster fails over, suspects the node, or carries on.
fn reaction(trace: &Trace<'_>) -> Option<Vec<KeyEvent>> {
    failover_with_cause(trace)
        .or_else(|| failover::failover(trace))
        .or_else(|| detectors::suspected(trace))
        .or_else(|| carrying_on(trace))
}

/// Shows the cluster going on without a failover: a request that fails, or else an instance of
/// agreement that is decided despite the fault, or else a request that is served.
fn carrying_on(trace: &Trace<'_>) -> Option<Vec<KeyEvent>> {
    let request_events = clients::affected_request(trace);
    let has_failed = request_events
        .iter()
        .flatten()
        .any(|event| matches!(event.fact, Fact::GivesUp { .. } | Fact::Rejected));
    if has_failed {
        return request_events;
    }
    // If the leader has been challenged, one example that goes well would hide the disruption.
    if trace.cluster.leadership == Leadership::Stable && trace.since_fault().has_election() {
        return None;
    }
    affected::decided_anyway(trace).or(request_events)
}

/// The fault affects a message, and a failover follows.
fn failover_with_cause(trace: &Trace<'_>) -> Option<Vec<KeyEvent>> {
    let Failover { suspicion, takeover, result, .. } = Failover::find(trace)?;
    let cause = cause_of_timeout(trace, &suspicion)?;
    Some(vec![cause, suspicion, takeover, result])
}

/// The cluster stops, or goes on without the crashed nodes.
fn crash_stop(trace: &Trace<'_>) -> Option<Vec<KeyEvent>> {
    quorum::lost_quorum(trace)
        .or_else(|| failover::failover(trace))
        // The protocol's own experiment with a fault within its failure model.
        .or_else(|| ProtocolExperiments::of(trace.session)?.within.pattern.read(trace))
        .or_else(|| reaction(trace))
}

/// The cluster does without a node for a while. The node then restarts or resumes, and catches up.
fn crash_recovery(trace: &Trace<'_>) -> Option<Vec<KeyEvent>> {
    let repair = trace.session.fault_history(trace.fault.fault.id).healed?.record;
    let Some(mut recovery) = recovery::after_repair(trace, repair) else {
        return reaction(trace);
    };
    // If the recovery would fill the walkthrough, drop the stepping down to make room for the
    // downtime.
    if recovery.len() == EVENTS_MAX {
        recovery.retain(|event| !matches!(event.fact, Fact::Decision(DecisionKind::StepsDown(_))));
    }

    let free_slots = EVENTS_MAX - recovery.len();
    let mut events = during_downtime(trace, free_slots);
    events.retain(|event| event.record() < repair);
    events.truncate(free_slots);
    events.extend(recovery);
    Some(events)
}

/// Returns the cluster's reaction to a node that is down. If only one event fits, it is the
/// outcome.
fn during_downtime(trace: &Trace<'_>, free_slots: usize) -> Vec<KeyEvent> {
    let [trigger, outcome] = if let Some(loss) = QuorumLoss::find(trace) {
        [loss.attempt, loss.shortfall]
    } else if let Some(failover) = Failover::find(trace) {
        [failover.suspicion, failover.takeover]
    } else {
        return reaction(trace).unwrap_or_default();
    };
    if free_slots == 1 { vec![outcome] } else { vec![trigger, outcome] }
}

/// The leader is late, is suspected although it is running, and is replaced.
fn slow_leader(trace: &Trace<'_>) -> Option<Vec<KeyEvent>> {
    let Failover { old_leader, mut suspicion, takeover, .. } = Failover::find(trace)?;
    let is_running = trace.is_running(old_leader, suspicion.at);
    suspicion.fact = Fact::Suspects { member: old_leader, is_running };
    let delay =
        late_heartbeat(trace, &suspicion).or_else(|| cause_of_timeout(trace, &suspicion))?;
    Some(vec![delay, suspicion, takeover])
}

/// Returns the leader's last heartbeat before a suspicion, if it takes twice the usual interval.
fn late_heartbeat(trace: &Trace<'_>, suspicion: &KeyEvent) -> Option<KeyEvent> {
    let earlier = trace.all().up_to(trace.record_of(suspicion)?);
    let heartbeats: Vec<&Record> = earlier
        .iter()
        .filter(|record| is_heartbeat_timer(trace, record) && trace.is_at_target(record))
        .collect();
    let usual_gap =
        heartbeats.iter().tuple_windows().map(|(one, next)| next.at.since(one.at)).min()?;

    let [previous, last] = heartbeats.last_chunk()?;
    let gap = last.at.since(previous.at);
    // The gap counts only if it is long, ends after the fault, and lies between two heartbeats of
    // the same node.
    if gap.0 < 2 * usual_gap.0 || last.id < trace.fault.injected || previous.who != last.who {
        return None;
    }
    trace.event(last, Fact::DelaysHeartbeat { gap })
}

fn is_heartbeat_timer(trace: &Trace<'_>, record: &Record) -> bool {
    let EventKind::Fired { timer } = record.what else { return false };
    trace.session.facts().timer(timer) == Some(TimerPurpose::Heartbeat)
}

/// One cause crashes several nodes, and the cluster depends on the nodes that are elsewhere.
fn correlated(trace: &Trace<'_>) -> Option<Vec<KeyEvent>> {
    let mut events = crash_stop(trace)?;
    if let Some(running) = quorum_outside_failed_domain(trace, events[0].at) {
        events[0].fact = Fact::KeepQuorum { running };
    }
    // Drop the second event to make room for the common cause.
    if events.len() == EVENTS_MAX {
        events.remove(1);
    }

    let cause = common_cause(trace, &events[0])?;
    events.insert(0, cause.with_topic(events[0].topic));
    Some(events)
}

/// Returns the running nodes if they are a quorum without the crashed ones, and a failover follows.
/// For example, zone a loses power, and n2 and n3 in other zones elect a leader.
fn quorum_outside_failed_domain(trace: &Trace<'_>, at: Instant) -> Option<Vec<Address>> {
    let quorum_size = trace.quorum_size()?;
    let running = quorum::largest_side(trace, at)?;
    if running.len() < quorum_size || running.iter().any(|node| trace.is_target(*node)) {
        return None;
    }
    Failover::find(trace).is_some().then_some(running)
}

/// Returns the shared bug or the power cut that crashes the nodes before the event `next`.
fn common_cause(trace: &Trace<'_>, next: &KeyEvent) -> Option<KeyEvent> {
    let fault = &trace.fault.fault;
    let mut crashes =
        trace.since_fault().entering(ProcessState::Down).filter(|crash| trace.is_at_target(crash));

    if matches!(fault.spec.inner(), FaultSpec::Correlated { effect: Effect::Poison, .. }) {
        // The next event is about one of these nodes, which need not be the first to crash.
        let earlier: Vec<&Record> = crashes.filter(|crash| crash.id < next.record()).collect();
        return trace.event(earlier.last()?, Fact::SharesBug { nodes: nodes_of(&earlier) });
    }

    let (kind, name) = failure_domain(trace.session, fault)?;
    let domain = format!("{} {name}", kind.name());
    let nodes = distinct(trace.fault.targets.iter().copied());
    trace.event(crashes.next()?, Fact::LosePower { domain, nodes })
}

/// A partitioned leader accepts a write that it cannot commit, and stays on as a stale leader.
fn partition(trace: &Trace<'_>) -> Option<Vec<KeyEvent>> {
    if let Some(events) = quorum::lost_quorum(trace) {
        return Some(events);
    }
    let Some(mut failover) = Failover::find(trace) else { return reaction(trace) };
    if has_never_stepped_down(trace, failover.old_leader) {
        failover.result.fact = Fact::HasStaleLeader { old: failover.old_leader };
    }

    let cause = uncommitted_write(trace, &failover)
        .or_else(|| cause_of_timeout(trace, &failover.suspicion));
    let mut events = Vec::from_iter(cause);
    events.extend([failover.suspicion, failover.takeover, failover.result]);
    Some(events)
}

/// Returns whether a node has acted as leader from the fault to the end of the trace.
fn has_never_stepped_down(trace: &Trace<'_>, leader: Address) -> bool {
    let has_changed_role = trace.since_fault().protocol_events().any(|(record, event)| {
        record.who == Some(leader)
            && matches!(event, ProtocolEvent::Role { role, .. } if !role.is_leader_or_primary())
    });
    trace.cluster.leadership == Leadership::Stable
        && !has_changed_role
        && trace.cluster.leaders.iter().any(|(node, _)| *node == leader)
}

/// Returns a write that the old leader tries to replicate, and never acknowledges.
fn uncommitted_write(trace: &Trace<'_>, failover: &Failover) -> Option<KeyEvent> {
    let leader = failover.old_leader;
    let (replication, write) = affected::affected_messages(trace)
        .map(|affected| affected.message)
        .take_while(|message| message.record.id < failover.suspicion.record())
        .find_map(|message| Some((message, replicated_write(trace, message, leader)?)))?;

    let topic = trace.topic(write.record);
    let is_acknowledged = trace.all().after(write.record).sent().any(|message| {
        message.from == leader && message.is_write_ack() && trace.topic(message.record) == topic
    });
    if is_acknowledged {
        return None;
    }
    Some(trace.event_showing(replication, Fact::CannotCommit { client: write.from }))
}

/// Returns the client's write request, if that is why `leader` sends this message to another node.
fn replicated_write<'a>(
    trace: &Trace<'a>,
    message: Message<'_>,
    leader: Address,
) -> Option<Message<'a>> {
    let cause = trace.trigger(trace.session.record(message.send_id())?)?;
    let is_write = matches!(cause.request(), Some(Op::Write { .. }));
    (is_write && cause.to == leader && message.to.is_node()).then_some(cause)
}
