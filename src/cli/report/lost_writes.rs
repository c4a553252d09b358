//! Works out which acknowledged writes each event lost.
//!
//! The findings name only some of the writes. The rest are found in two ways:
//!
//! - If no node has a value, or a new primary lacks it, by the same rule that the oracles use.
//! - If a new leader's log lacks entries, a second replay stops at that election, and inspects the
//!   log.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::ControlFlow;

use faultlab_lab::Trial;
use faultlab_protocols::oracles::failures::{durable, no_lost_write};
use faultlab_protocols::oracles::state::acknowledged_writes::{AcknowledgedWrites, LostWrite};
use faultlab_protocols::oracles::{Finding, Subject};
use faultlab_sim::{Address, CallId, EventId, EventKind, Instant, ProtocolEvent, Record};

use super::collect_run_data::RequestId;

#[derive(Debug, Default)]
pub(crate) struct LostWrites {
    writes: AcknowledgedWrites,
    /// The acknowledged writes that each event lost.
    by_event: BTreeMap<EventId, BTreeSet<RequestId>>,
    /// The elections in which the new leader's log lacked acknowledged writes.
    lossy_elections: BTreeMap<EventId, Election>,
    /// The writes in the last leader's log, used to detect lost writes that were later restored.
    /// It is filled in only if there was a lossy election.
    pub final_log: BTreeSet<RequestId>,
}

#[derive(Debug)]
struct Election {
    at: Instant,
    leader: Address,
    term: u64,
}

impl LostWrites {
    /// Follows the clients' writes. Call this for each record, before `observe_violation`.
    pub(crate) fn observe(&mut self, record: &Record) {
        let lost = self.writes.observe(record);
        self.record_losses(record, &lost);
    }

    /// Records the losses behind a violation, if it is about a failover that lost writes.
    pub(crate) fn observe_violation(&mut self, record: &Record, finding: &Finding) {
        // `Found` is the event in which a new primary reports the values that it holds.
        if finding.property == no_lost_write::KIND.property
            && let EventKind::Noted(ProtocolEvent::Found(stored)) = &record.what
        {
            let lost = self.writes.take_lost_without(stored);
            self.record_losses(record, &lost);
        }
        if finding.property == durable::KIND.property
            && let EventKind::Noted(ProtocolEvent::Role { epoch: term, .. }) = record.what
            && let Some(leader) = record.who
        {
            self.lossy_elections.insert(record.id, Election { at: record.at, leader, term });
        }
    }

    fn record_losses(&mut self, record: &Record, lost: &[LostWrite]) {
        if !lost.is_empty() {
            self.by_event.insert(record.id, lost.iter().map(|write| write.request).collect());
        }
    }

    /// Replays `trial` from its start, to find the writes that each lossy election lost.
    pub(crate) fn record_election_losses(&mut self, mut trial: Trial, end: Instant) {
        if self.lossy_elections.is_empty() {
            return;
        }
        for (event, election) in &self.lossy_elections {
            trial.run(election.at, |_, _| ControlFlow::Continue(()));
            if let Some(lost) = writes_missing_from_new_leader(&trial, election) {
                self.by_event.insert(*event, lost);
            }
        }

        // A missing write that reappears in the final leader's log was not lost permanently.
        trial.run(end, |_, _| ControlFlow::Continue(()));
        self.final_log = writes_of_last_leader(&trial).unwrap_or_default();
    }

    /// Returns whether the write that a finding reports as lost is in the last leader's log.
    pub(crate) fn is_restored(&self, finding: &Finding) -> bool {
        let Subject::Call(client, serial) = finding.subject else { return false };
        finding.property == durable::KIND.property && self.final_log.contains(&(client, serial))
    }

    /// Lists the writes lost in the event that a finding reports.
    pub(crate) fn in_event(&self, finding: &Finding) -> impl Iterator<Item = RequestId> {
        self.by_event.get(&finding.event).into_iter().flatten().copied()
    }
}

/// Returns the acknowledged writes that the log of a new leader lacks. `trial` must have stopped at
/// the time of the election.
fn writes_missing_from_new_leader(
    trial: &Trial,
    election: &Election,
) -> Option<BTreeSet<RequestId>> {
    let cluster = trial.oracles().truth();
    let leader_log = &cluster.member(election.leader)?.log;
    let decisions = cluster.logs();
    // Check the log up to the last acknowledged write, but skip what later terms decided.
    let last_index = decisions.acknowledged().min(decisions.decided_up_to(election.term));

    let mut missing = BTreeSet::new();
    for index in 1..=last_index {
        let Some(decision) = decisions.get(index) else { continue };
        let is_in_log = leader_log.get(index).is_some_and(|entry| entry.slot == decision.entry);
        if decision.acknowledged.is_some() && !is_in_log {
            // A log entry's value encodes the id of the request that wrote it.
            missing.extend(CallId::of_key(decision.entry.value));
        }
    }
    Some(missing)
}

/// Returns the writes in the log of the leader with the highest term, if there was a leader.
fn writes_of_last_leader(trial: &Trial) -> Option<BTreeSet<RequestId>> {
    let cluster = trial.oracles().truth();
    let (_, leader) = cluster.last_led()?;
    let log = &cluster.member(leader.leader)?.log;
    let entries = (1..=log.len()).filter_map(|index| log.get(index));
    Some(entries.filter_map(|entry| CallId::of_key(entry.slot.value)).collect())
}
