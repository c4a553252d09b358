//! The usual ways in which a fault leads to a stale read or a lost write.

use super::Events;
use super::failover::{Failover, next_leader};
use crate::faults::FaultSpec;
use crate::lab::assessment::properties;
use crate::lab::trace_queries::repeated_write;
use crate::narration::shots::Topic;
use crate::narration::walkthrough::fact::{Comeback, Missed};
use crate::narration::walkthrough::trace::Trace;
use crate::narration::walkthrough::{Fact, KeyEvent};
use crate::oracles::Finding;
use crate::oracles::errors::stale_write;
use crate::oracles::failures::durable;
use crate::sim::{
    Awaited, CrashDurability, DecisionKind as D, EventKind, Outcome, ProcessState,
    ProtocolEvent as P, Record,
};

/// Reads the whole walkthrough, if the first `violation` is part of one of these.
pub(super) fn steps(trace: &Trace<'_>, violation: &Finding) -> Events {
    if !properties::is_bad_read(violation) {
        return amnesia(trace);
    }
    let read = trace.session.record(violation.event)?;
    let mut events = unfenced_write(trace, read)
        .or_else(|| undone_write(trace, read))
        .or_else(|| stale_leader(trace, read))?;
    events.push(violates(trace, violation)?);
    Some(events)
}

fn violates(trace: &Trace<'_>, finding: &Finding) -> Option<KeyEvent> {
    trace.event(trace.session.record(finding.event)?, Fact::Violates(Box::new(finding.clone())))
}

/// The primary loses its lease to another, and a replica accepts its write all the same.
fn unfenced_write(trace: &Trace<'_>, read: &Record) -> Events {
    let server = trace.trigger(read)?.from;
    let write = trace.violations().find(|finding| {
        let record = trace.session.record(finding.event);
        properties::is(finding, &[&stale_write::KIND])
            && record.is_some_and(|record| record.id < read.id && record.who == Some(server))
    })?;
    let mut decisions = trace.since_fault().up_to(read).decisions();
    let (freed, timeout) = decisions
        .find(|(_, decision)| matches!(decision, D::TimesOut(Awaited::LeaseRenewal, _)))?;
    let (granted, epoch) = next_leader(trace, freed).filter(|(won, _)| won.id < write.event)?;
    Some(vec![
        trace.event(freed, Fact::FreesLease { holder: timeout.peer()? })?.about(Topic::Election),
        trace.event(granted, Fact::GetsLease { epoch })?.about(Topic::Election),
        violates(trace, write)?,
    ])
}

/// A retry is applied again, and the read returns its value.
fn undone_write(trace: &Trace<'_>, read: &Record) -> Events {
    let again = repeated_write::before(trace.session, read)?;
    let topic = trace.topic(again);
    let request = trace.requests.get(topic)?;
    let attempt = request.retries.iter().rfind(|attempt| attempt.record.id < again.id)?;
    let lost = trace.since_fault().up_to(attempt.record).lost().find(|message| {
        message.detail.answers() == Some(Outcome::Written) && trace.topic(message.record) == topic
    })?;
    Some(vec![
        trace.showing(lost, Fact::LosesResponse { client: lost.to }),
        trace.showing(*attempt, Fact::Retries),
        trace.prompted(again, Fact::Decision(D::AppliesAgain))?,
    ])
}

/// Another leader takes over and commits a request, and then the old one serves the read.
fn stale_leader(trace: &Trace<'_>, read: &Record) -> Events {
    let Failover { old, suspicion, takeover, result } = Failover::find(trace)?;
    let is_served_by_old = trace.trigger(read).is_some_and(|response| response.from == old);
    (is_served_by_old && result.record() < read.id).then(|| vec![suspicion, takeover, result])
}

/// A node restarts with an empty disk, and its vote elects a leader that lacks a confirmed write.
fn amnesia(trace: &Trace<'_>) -> Events {
    let FaultSpec::CrashRecovery { disk: CrashDurability::Wiped, .. } = trace.fault.fault.spec
    else {
        return None;
    };
    let lost = trace.violations().find(|finding| properties::is(finding, &[&durable::KIND]))?;
    let restart = trace.since_fault().iter().find(|record| {
        record.what == EventKind::Life(ProcessState::Up)
            && record.who.is_some_and(|node| trace.is_target(node))
    })?;
    let (won, epoch) = next_leader(trace, restart).filter(|(won, _)| won.id <= lost.event)?;
    let candidate = won.who.filter(|winner| Some(*winner) != restart.who)?;
    let mut votes = trace.all().after(restart).up_to(won).noting(P::Voted { epoch, candidate });
    let vote = votes.find(|record| record.who == restart.who)?;
    let comes_back = Fact::ComesBack { how: Comeback::EmptyDisk, missed: Missed::Unknown };
    Some(vec![
        trace.event(restart, comes_back)?.about(Topic::Election),
        trace.event(vote, Fact::VotesWithoutLog { candidate })?.about(Topic::Election),
        violates(trace, lost)?,
    ])
}
