//! Works out from a trace which votes each candidate in an election has received.
//!
//! The trace records when a vote is cast, but not when it arrives. So a vote counts once its
//! candidate receives any message that the voter has sent since.

use std::collections::{BTreeMap, BTreeSet};

use faultlab_sim::collections::SmallMap;
use faultlab_sim::{Address, EventId, EventKind, Record};

use crate::causes::trace::index::first_cause;

#[derive(Clone, Copy, Debug)]
struct VoteInFlight {
    epoch: u64,
    /// The event that the voter was handling.
    cause: EventId,
}

#[derive(Debug, Default)]
struct ReceivedVotes {
    epoch: u64,
    voters: BTreeSet<Address>,
}

#[derive(Debug, Default)]
pub(super) struct VoteTally {
    /// The votes that have been cast but not received, by voter and candidate.
    in_flight: BTreeMap<(Address, Address), VoteInFlight>,
    /// The votes that each candidate has received in its latest epoch (term, ballot or view).
    received: SmallMap<Address, ReceivedVotes>,
}

impl VoteTally {
    /// Notes the vote that `record` reports.
    pub(crate) fn cast(&mut self, record: &Record, voter: Address, candidate: Address, epoch: u64) {
        if voter == candidate {
            self.count(voter, candidate, epoch);
            return;
        }
        // An fsync releases the message of a vote just before the vote is recorded, so compare
        // messages with the vote's cause and not with its own record.
        let cause = first_cause(record).unwrap_or(record.id);
        self.in_flight.insert((voter, candidate), VoteInFlight { epoch, cause });
    }

    /// Counts a vote if `record` shows that it has reached its candidate.
    pub(crate) fn observe(&mut self, record: &Record) {
        let EventKind::Delivered { from: voter, .. } = record.what else { return };
        let Some(candidate) = record.who else { return };
        let Some(&vote) = self.in_flight.get(&(voter, candidate)) else { return };
        // The first cause of a delivery is its send, and record IDs increase with time.
        if first_cause(record).is_some_and(|send| send > vote.cause) {
            self.in_flight.remove(&(voter, candidate));
            self.count(voter, candidate, vote.epoch);
        }
    }

    /// Adds a vote. One from a later epoch replaces the earlier votes, and one from an earlier
    /// epoch is ignored.
    fn count(&mut self, voter: Address, candidate: Address, epoch: u64) {
        let votes = self.received.entry(candidate).or_default();
        if votes.epoch < epoch {
            *votes = ReceivedVotes { epoch, voters: BTreeSet::new() };
        }
        if votes.epoch == epoch {
            votes.voters.insert(voter);
        }
    }

    pub(crate) fn has_votes(&self, candidate: Address) -> bool {
        self.received.contains_key(&candidate)
    }

    /// Forgets the votes that `candidate` has received, and returns its voters in `epoch`.
    pub(crate) fn take_voters(&mut self, candidate: Address, epoch: u64) -> Vec<Address> {
        match self.received.remove(&candidate) {
            Some(votes) if votes.epoch == epoch => Vec::from_iter(votes.voters),
            _ => Vec::new(),
        }
    }
}
