//! Finds the key events of the usual ways in which a fault leads to a stale read or a lost write.
//!
//! Each pattern's function returns `None` if the trace does not have it.
//!
//! A *key event* is one step of a fault's walkthrough: a `Fact`, tied to the *record* (trace event)
//! that shows it. A *bad read* is one that returns a stale or wrong value, and `bad_read` is the
//! record in which its client gets that value.

use faultlab_lab::assessment::properties;
use faultlab_lab::trace_queries::repeated_write;
use faultlab_protocols::faults::FaultSpec;
use faultlab_protocols::oracles::Finding;
use faultlab_protocols::oracles::errors::stale_write;
use faultlab_protocols::oracles::failures::durable;
use faultlab_protocols::protocols::common::topic::Topic;
use faultlab_sim::{Awaited, CrashDurability, DecisionKind, ProcessState, ProtocolEvent, Record};

use super::failover::{Failover, next_promotion};
use crate::narration::walkthrough::fact::{Missed, RecoveryKind};
use crate::narration::walkthrough::trace::Trace;
use crate::narration::walkthrough::{Fact, KeyEvent};

/// Returns all key events, if the `violation` is part of one of the patterns below.
pub(super) fn read(trace: &Trace<'_>, violation: &Finding) -> Option<Vec<KeyEvent>> {
    if !properties::is_bad_read(violation) {
        return vote_after_wiped_disk(trace);
    }
    let bad_read = trace.session.record(violation.event)?;
    let mut events = unfenced_write(trace, bad_read)
        .or_else(|| reapplied_write(trace, bad_read))
        .or_else(|| stale_leader(trace, bad_read))?;
    events.push(trace.violation_event(violation)?);
    Some(events)
}

/// The primary loses its lease to another node, and a replica accepts its write all the same.
fn unfenced_write(trace: &Trace<'_>, bad_read: &Record) -> Option<Vec<KeyEvent>> {
    let server = trace.trigger(bad_read)?.from;
    let write = trace.violations().find(|finding| {
        let record = trace.session.record(finding.event);
        properties::is(finding, &[&stale_write::KIND])
            && record.is_some_and(|record| record.id < bad_read.id && record.who == Some(server))
    })?;

    let mut decisions = trace.since_fault().up_to(bad_read).decisions();
    let (expiry, timeout) = decisions
        .find(|(_, kind)| matches!(kind, DecisionKind::TimesOut(Awaited::LeaseRenewal, _)))?;
    let grant = next_promotion(trace, expiry).filter(|grant| grant.record.id < write.event)?;

    let frees_lease = Fact::FreesLease { holder: timeout.peer()? };
    let gets_lease = Fact::GetsLease { epoch: grant.epoch };
    Some(vec![
        trace.event(expiry, frees_lease)?.with_topic(Topic::Election),
        trace.event(grant.record, gets_lease)?.with_topic(Topic::Election),
        trace.violation_event(write)?,
    ])
}

/// A response is lost, the retry is applied a second time, and the read returns its value.
fn reapplied_write(trace: &Trace<'_>, bad_read: &Record) -> Option<Vec<KeyEvent>> {
    let repeat = repeated_write::before(trace.session, bad_read)?;
    let topic = trace.topic(repeat);
    let request = trace.requests.get(topic)?;
    let retry = request.retries.iter().rfind(|retry| retry.record.id < repeat.id)?;
    let mut losses = trace.since_fault().up_to(retry.record).lost();
    let lost_ack =
        losses.find(|message| message.is_write_ack() && trace.topic(message.record) == topic)?;

    Some(vec![
        trace.event_showing(lost_ack, Fact::LosesResponse { client: lost_ack.to }),
        trace.event_showing(*retry, Fact::Retries),
        trace.event_with_causes(repeat, Fact::Decision(DecisionKind::AppliesAgain))?,
    ])
}

/// A new leader commits a request, and then the old one serves the read.
fn stale_leader(trace: &Trace<'_>, bad_read: &Record) -> Option<Vec<KeyEvent>> {
    let Failover { old_leader, suspicion, takeover, result } = Failover::find(trace)?;
    let server = trace.trigger(bad_read)?.from;
    if server != old_leader || result.record() >= bad_read.id {
        return None;
    }
    Some(vec![suspicion, takeover, result])
}

/// A node restarts with an empty disk, and its vote elects a leader that lacks a confirmed write.
fn vote_after_wiped_disk(trace: &Trace<'_>) -> Option<Vec<KeyEvent>> {
    let spec = &trace.fault.fault.spec;
    if !matches!(spec, FaultSpec::CrashRecovery { disk: CrashDurability::Wiped, .. }) {
        return None;
    }
    let lost_write =
        trace.violations().find(|finding| properties::is(finding, &[&durable::KIND]))?;
    let restart =
        trace.since_fault().entering(ProcessState::Up).find(|record| trace.is_at_target(record))?;

    let promotion = next_promotion(trace, restart)?;
    let candidate = promotion.record.who?;
    // The election must precede the loss, and its winner must not be the wiped node itself.
    if promotion.record.id > lost_write.event || Some(candidate) == restart.who {
        return None;
    }
    let vote = trace
        .all()
        .after(restart)
        .up_to(promotion.record)
        .with_event(ProtocolEvent::Voted { epoch: promotion.epoch, candidate })
        .find(|vote| vote.who == restart.who)?;

    let restarts_empty = Fact::Returns { how: RecoveryKind::EmptyDisk, missed: Missed::Unknown };
    Some(vec![
        trace.event(restart, restarts_empty)?.with_topic(Topic::Election),
        trace.event(vote, Fact::VotesWithoutLog { candidate })?.with_topic(Topic::Election),
        trace.violation_event(lost_write)?,
    ])
}
