//! Works out which acknowledged writes each failover lost.
//!
//! Two properties report lost writes, but their findings name only some of the writes:
//!
//! - For `no_lost_write`, the rest are found by comparing the request history with the values on
//!   the new primary.
//! - For `durable`, a second replay stops at each election that lost writes, and inspects the new
//!   leader's log.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::ControlFlow;

use super::collect_run_data::{Request, RequestId};
use crate::lab::Trial;
use crate::oracles::failures::{durable, no_lost_write};
use crate::oracles::{Finding, Subject};
use crate::sim::{Address, CallId, EventId, EventKind, Instant, ProtocolEvent, Record};

#[derive(Debug, Default)]
pub struct LostWrites {
    /// The acknowledged writes lost in each failover, keyed by the failover's event.
    by_failover: BTreeMap<EventId, BTreeSet<RequestId>>,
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
    /// Records the losses behind a violation, if it is about lost writes. `requests` are those that
    /// have ended so far.
    pub fn observe_violation(&mut self, record: &Record, finding: &Finding, requests: &[Request]) {
        if finding.property == no_lost_write::KIND.property {
            self.record_failover_losses(record, requests);
        }
        if finding.property == durable::KIND.property
            && let EventKind::Noted(ProtocolEvent::Role { epoch: term, .. }) = record.what
            && let Some(leader) = record.who
        {
            self.lossy_elections.insert(record.id, Election { at: record.at, leader, term });
        }
    }

    /// Records the acknowledged writes that a failover lost. A write is lost if it is newer than
    /// the value that the new primary holds for the same key, or if it holds none.
    fn record_failover_losses(&mut self, record: &Record, requests: &[Request]) {
        // `Found` is the event in which a new primary reports the values that it holds.
        let EventKind::Noted(ProtocolEvent::Found(stored)) = &record.what else { return };
        let primary_values: BTreeMap<u64, u64> =
            stored.iter().map(|version| (version.key, version.value)).collect();
        let writes_by_key_and_value: BTreeMap<(u64, u64), &Request> = requests
            .iter()
            .filter(|request| request.is_success())
            .filter_map(|request| Some((request.written()?, request)))
            .collect();

        let mut lost = BTreeSet::new();
        for (&(key, _), write) in &writes_by_key_and_value {
            // Every write has a unique value, so the primary's value identifies the write that
            // survived. A write is newer if it began after that one had ended.
            let is_lost = match primary_values.get(&key) {
                Some(&value) => writes_by_key_and_value
                    .get(&(key, value))
                    .is_some_and(|surviving| write.operation.called_at > surviving.ended),
                None => true,
            };
            if is_lost {
                lost.insert(write.operation.call);
            }
        }
        self.by_failover.insert(record.id, lost);
    }

    /// Replays `trial` from its start, to find the writes that each lossy election lost.
    pub fn record_election_losses(&mut self, mut trial: Trial, end: Instant) {
        if self.lossy_elections.is_empty() {
            return;
        }
        for (event, election) in &self.lossy_elections {
            trial.run(election.at, |_, _| ControlFlow::Continue(()));
            if let Some(lost) = writes_missing_from_new_leader(&trial, election) {
                self.by_failover.insert(*event, lost);
            }
        }

        // A missing write that reappears in the final leader's log was not lost permanently.
        trial.run(end, |_, _| ControlFlow::Continue(()));
        self.final_log = writes_of_last_leader(&trial).unwrap_or_default();
    }

    /// Returns whether the write that a finding reports as lost is in the last leader's log.
    pub fn is_restored(&self, finding: &Finding) -> bool {
        let Subject::Call(client, serial) = finding.subject else { return false };
        finding.property == durable::KIND.property && self.final_log.contains(&(client, serial))
    }

    /// Lists the writes lost in the failover that a finding reports.
    pub fn in_failover(&self, finding: &Finding) -> impl Iterator<Item = RequestId> {
        self.by_failover.get(&finding.event).into_iter().flatten().copied()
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
    let log = &cluster.member(leader.by)?.log;
    let entries = (1..=log.len()).filter_map(|index| log.get(index));
    Some(entries.filter_map(|entry| CallId::of_key(entry.slot.value)).collect())
}
