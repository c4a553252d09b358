//! Two properties of atomic commitment that relate the outcome of a transaction to its votes.
//!
//! - AC3: a commit requires YES votes from all participants.
//! - AC4: if all vote YES and nothing fails, the transaction commits.
//!
//! AC3 and AC4 are the names in Bernstein, Hadzilacos and Goodman 1987. One type, `Votes`, checks
//! either. A suspicion counts as a failure for AC4, because a coordinator cannot tell a slow
//! participant from a crashed one and may abort.

use std::collections::BTreeSet;

use faultlab_sim::collections::{SmallMap, SnapshotMap};
use faultlab_sim::event_and_timer_text::format_transaction;
use faultlab_sim::{
    Address, CallId, EventId, EventKind, FaultPrimitive, Instant, ProtocolEvent, Record, Role,
};
use faultlab_support::english;
use imbl::OrdSet;
use smallvec::SmallVec;

use super::subject;
use crate::oracles::display_names::{Headline, Property};
use crate::oracles::finding_facts::Request;
use crate::oracles::misbehaviour::newly_byzantine;
use crate::oracles::{GroundTruth, Kind, Oracle, Severity, Signal, Subscriptions};

/// Describes the oracle for AC3 (unanimity): a transaction commits only if every participant voted
/// YES.
pub static AC3: Kind = Kind {
    property: "AC3 unanimity",
    grade: Severity::Breach,
    says: "A transaction commits only if every participant voted YES (AC3, Bernstein, Hadzilacos \
           and Goodman 1987).",
    hears: Subscriptions::TRANSACTIONS.and(Subscriptions::ROLES).and(Subscriptions::REST),
    make: |_, nodes| Box::new(Votes::for_kind(&AC3, nodes)),
};

/// Display names. The headline is the UI's status text; its number is a priority, lowest first.
pub(crate) static AC3_PROPERTY: Property = Property {
    kind: &AC3,
    guarantee: "unanimity (AC3)",
    violation: "commit without all votes",
    is_safety: true,
    class: None,
    headline: Headline::safety(220, "BAD COMMIT", "A commit needs every participant's YES."),
};

/// Describes the oracle for AC4: a transaction is not aborted if all participants voted YES and
/// nothing failed.
pub static AC4: Kind = Kind {
    property: "AC4 no needless abort",
    grade: Severity::Breach,
    says: "If all participants vote YES, nothing fails and no node is suspected, the coordinator \
           commits (AC4, Bernstein, Hadzilacos and Goodman 1987).",
    hears: Subscriptions::TRANSACTIONS
        .and(Subscriptions::SUSPICIONS)
        .and(Subscriptions::LIVES)
        .and(Subscriptions::REST),
    make: |_, nodes| Box::new(Votes::for_kind(&AC4, nodes)),
};

pub(crate) static AC4_PROPERTY: Property = Property {
    kind: &AC4,
    guarantee: "non-triviality (AC4)",
    violation: "needless abort",
    is_safety: true,
    class: None,
    headline: Headline::safety(230, "BAD ABORT", "All voted YES and nothing had failed."),
};

/// The start of a transaction.
#[derive(Clone, Copy, Debug)]
struct Start {
    coordinator: Address,
    at: Instant,
}

#[derive(Clone, Copy, Debug)]
struct NoVote {
    voter: Address,
    event: EventId,
}

/// The observed state of a transaction.
#[derive(Clone, Debug, Default)]
struct TransactionState {
    start: Option<Start>,
    /// Number of participants, if the coordinator reported it.
    participants: Option<u16>,
    /// The nodes that voted YES, sorted.
    yes_voters: SmallVec<Address, 4>,
    first_no_vote: Option<NoVote>,
}

/// Tracks the votes on each transaction.
#[derive(Clone, Debug)]
struct Votes {
    /// The property that this instance checks: `AC3` or `AC4`.
    kind: &'static Kind,
    nodes: u16,
    transactions: SnapshotMap<CallId, TransactionState>,
    /// The nodes whose YES votes may not reach this oracle, so AC3 does not require them:
    ///
    /// - Byzantine nodes, whose reports are dropped.
    /// - Nodes that reply before fsync. A vote is reported only once it is durable, so such a node
    ///   can send its vote and crash before reporting it.
    unobserved_voters: BTreeSet<Address>,
    /// The last node to report the coordinator's role. It is tracked here because `GroundTruth`
    /// loses the role of a Byzantine node that crashes.
    coordinator: Option<Address>,
    /// For each node, the last time at which it began or ceased to suspect another.
    last_suspicion_at: SmallMap<Address, Instant>,
    /// The current suspicions, as (observer, suspect) pairs.
    suspicions: OrdSet<(Address, Address)>,
    /// When a participant last suspected the coordinator, and started the termination protocol.
    last_takeover_at: Option<Instant>,
    reported_requests: BTreeSet<Request>,
}

impl Oracle for Votes {
    fn kind(&self) -> &'static Kind {
        self.kind
    }

    fn observe(&mut self, record: &Record, truth: &GroundTruth, out: &mut Vec<Signal>) {
        match (&record.what, record.who) {
            // A fault takes effect. `ReplyBeforeFsync` makes its nodes reply before fsync.
            (EventKind::PrimitiveApplied { primitive, .. }, _) => {
                self.unobserved_voters.extend(newly_byzantine(record));
                if let FaultPrimitive::ReplyBeforeFsync { node } = &**primitive {
                    self.unobserved_voters.extend(node.members());
                }
            }
            (EventKind::Booted, Some(node)) => {
                // A restart ends the node's suspicions.
                let by_others = self.suspicions.iter().filter(|(observer, _)| *observer != node);
                self.suspicions = by_others.copied().collect();
            }
            (
                &EventKind::Noted(ProtocolEvent::TransactionEnded { transaction, commit }),
                Some(node),
            ) => {
                // Only a commit can violate AC3, and only an abort can violate AC4.
                let checks_unanimity = self.kind.property == AC3.property;
                if commit && checks_unanimity {
                    self.check_commit(record, node, transaction, out);
                } else if !commit && !checks_unanimity {
                    self.check_abort(record, truth, node, transaction, out);
                }
            }
            (EventKind::Noted(event), Some(node)) => self.track_protocol_event(record, node, event),
            _ => {}
        }
    }

    fn fork(&self) -> Box<dyn Oracle> {
        Box::new(self.clone())
    }
}

impl Votes {
    fn for_kind(kind: &'static Kind, nodes: u16) -> Votes {
        Votes {
            kind,
            nodes,
            transactions: SnapshotMap::default(),
            unobserved_voters: BTreeSet::new(),
            coordinator: None,
            last_suspicion_at: SmallMap::new(),
            suspicions: OrdSet::new(),
            last_takeover_at: None,
            reported_requests: BTreeSet::new(),
        }
    }

    /// Tracks the coordinator, the start of each transaction, votes and suspicions.
    fn track_protocol_event(&mut self, record: &Record, node: Address, event: &ProtocolEvent) {
        match *event {
            ProtocolEvent::Role { role: Role::Coordinator, .. } => self.coordinator = Some(node),
            ProtocolEvent::TransactionBegan { transaction, participants } => {
                let state = self.state_mut(transaction);
                state.start.get_or_insert(Start { coordinator: node, at: record.at });
                state.participants = Some(participants);
            }
            ProtocolEvent::TransactionVoted { transaction, yes: true } => {
                let yes_voters = &mut self.state_mut(transaction).yes_voters;
                if let Err(position) = yes_voters.binary_search(&node) {
                    yes_voters.insert(position, node);
                }
            }
            ProtocolEvent::TransactionVoted { transaction, yes: false } => {
                let vote = NoVote { voter: node, event: record.id };
                self.state_mut(transaction).first_no_vote.get_or_insert(vote);
            }
            ProtocolEvent::Suspects(suspect) => {
                self.last_suspicion_at.insert(node, record.at);
                self.suspicions.insert((node, suspect));
            }
            ProtocolEvent::Trusts(suspect) => {
                // The suspicion lasted until now, so it overlaps the transactions in progress.
                let was_suspected = self.suspicions.remove(&(node, suspect)).is_some();
                if was_suspected {
                    self.last_suspicion_at.insert(node, record.at);
                }
            }
            ProtocolEvent::Other("takes over", _) => self.last_takeover_at = Some(record.at),
            _ => {}
        }
    }

    fn state_mut(&mut self, transaction: CallId) -> &mut TransactionState {
        self.transactions.get_or_insert_with(transaction, TransactionState::default)
    }

    /// Checks AC3: raises a finding if `node` committed without a YES vote from every participant.
    fn check_commit(
        &mut self,
        record: &Record,
        node: Address,
        transaction: CallId,
        out: &mut Vec<Signal>,
    ) {
        let unknown = TransactionState::default();
        let state = self.transactions.get(transaction).unwrap_or(&unknown);

        if let Some(NoVote { voter, event }) = state.first_no_vote {
            let name = format_transaction(transaction);
            let text = format!("{node} committed {name}, on which {voter} voted NO");
            self.report_once(record, transaction, &[event, record.id], text, out);
            return;
        }

        let missing_votes = self.missing_vote_count(state);
        if missing_votes > 0 {
            let name = format_transaction(transaction);
            let participants = english::count(missing_votes, "participant");
            let text = format!("{node} committed {name}, on which {participants} had not voted");
            self.report_once(record, transaction, &[record.id], text, out);
        }
    }

    /// Counts the participants that have not voted YES, except those whose vote may be unobserved.
    fn missing_vote_count(&self, state: &TransactionState) -> usize {
        let exempt = self
            .unobserved_voters
            .iter()
            .filter(|&&node| Some(node) != self.coordinator && !state.yes_voters.contains(&node))
            .count();
        self.participant_count(state).saturating_sub(state.yes_voters.len() + exempt)
    }

    /// Returns the number of participants. If it was not reported, assumes that every node but the
    /// coordinator takes part.
    fn participant_count(&self, state: &TransactionState) -> usize {
        usize::from(state.participants.unwrap_or(self.nodes.saturating_sub(1)))
    }

    /// Checks AC4: raises a finding if `node` is the coordinator, and aborted although all
    /// participants voted YES and nothing failed.
    fn check_abort(
        &mut self,
        record: &Record,
        truth: &GroundTruth,
        node: Address,
        transaction: CallId,
        out: &mut Vec<Signal>,
    ) {
        let Some(state) = self.transactions.get(transaction) else { return };
        let Some(start) = state.start else { return };
        if start.coordinator != node {
            return;
        }

        // Unobserved votes do not count as YES here: a node that has been Byzantine may have voted
        // NO.
        let is_unanimous = state.first_no_vote.is_none()
            && state.yes_voters.len() >= self.participant_count(state);
        let was_fault_free = truth.stable_since().is_some_and(|since| since <= start.at);
        if is_unanimous && was_fault_free && !self.had_suspicion_since(node, start.at) {
            let name = format_transaction(transaction);
            let text = format!(
                "{node} aborted {name}, although all participants voted YES and nothing had failed"
            );
            self.report_once(record, transaction, &[record.id], text, out);
        }
    }

    /// Returns whether the coordinator has suspected a node at any time since `start`, or a
    /// participant has taken over from it.
    fn had_suspicion_since(&self, coordinator: Address, start: Instant) -> bool {
        self.last_suspicion_at.get(&coordinator).is_some_and(|at| *at >= start)
            || self.last_takeover_at.is_some_and(|at| at >= start)
            || self.suspicions.iter().any(|(observer, _)| *observer == coordinator)
    }

    /// Raises a finding, unless one has been raised for the same client request.
    fn report_once(
        &mut self,
        record: &Record,
        transaction: CallId,
        evidence: &[EventId],
        text: String,
        out: &mut Vec<Signal>,
    ) {
        if self.reported_requests.insert((transaction.client, transaction.serial)) {
            out.push(self.kind.raised(record, subject(transaction), evidence, text));
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::oracles::test_support::signals;

    #[test]
    fn a_suspicion_that_ends_just_before_an_abort_explains_it() {
        let script = "5 n1 suspects n3; 6 n1 begins c1#1 2; 8 n2 votes-yes c1#1; \
                     9 n3 votes-yes c1#1; 10 n1 trusts n3; 11 n1 aborts c1#1; \
                     12 n1 begins c1#2 2; 13 n2 votes-yes c1#2; 14 n3 votes-yes c1#2; \
                     15 n1 aborts c1#2";
        assert_eq!(signals("AC4 no needless abort", 3, script).len(), 1);
    }

    #[test]
    fn a_suspicion_from_before_a_restart_explains_no_abort() {
        let script = "1 n1 suspects n3; 2 n1 down; 3 n1 up; 3 n1 boots; 6 n1 begins c1#1 2; \
                     8 n2 votes-yes c1#1; 9 n3 votes-yes c1#1; 11 n1 aborts c1#1";
        assert_eq!(signals("AC4 no needless abort", 3, script).len(), 1);
    }

    #[test]
    fn a_commit_against_a_no_or_without_a_vote_breaks_unanimity() {
        let script = "0 n1 begins c1#1 2; 1 n2 votes-yes c1#1; 2 n3 votes-no c1#1; \
                     3 n1 commits c1#1; 4 n2 commits c1#1; \
                     5 n1 begins c1#2 2; 6 n2 votes-yes c1#2; 7 n1 commits c1#2; \
                     8 n1 begins c1#3 2; 9 n2 votes-yes c1#3; 10 n3 votes-yes c1#3; \
                     11 n1 commits c1#3";
        assert_eq!(
            signals("AC3 unanimity", 3, script),
            [
                "0.003s + c1#1: n1 committed c1#1, on which n3 voted NO",
                "0.007s + c1#2: n1 committed c1#2, on which 1 participant had not voted",
            ]
        );
    }

    #[test]
    fn an_abort_is_needless_only_if_nothing_failed() {
        let all_yes = "10 n1 begins c1#1 2; 11 n2 votes-yes c1#1; 12 n3 votes-yes c1#1";
        let found = |script: String| signals("AC4 no needless abort", 3, &script).len();
        assert_eq!(found(format!("{all_yes}; 13 n1 aborts c1#1")), 1);
        assert_eq!(found(format!("{all_yes}; 13 n1 commits c1#1")), 0);
        assert_eq!(found(format!("{all_yes}; 13 n2 aborts c1#1")), 0, "it was told to");
        assert_eq!(found(format!("{all_yes}; 13 n1 suspects n3; 13 n1 aborts c1#1")), 0);
        let before = "5 n1 suspects n3; ";
        assert_eq!(found(format!("{before}{all_yes}; 13 n1 aborts c1#1")), 0, "it still does");
        let trusted = "5 n1 suspects n3; 6 n1 trusts n3; ";
        assert_eq!(found(format!("{trusted}{all_yes}; 13 n1 aborts c1#1")), 1);
        assert_eq!(found(format!("{all_yes}; 13 F1 injected; 14 n1 aborts c1#1")), 0);
        let healed = format!("0 F1 injected; {all_yes}; 13 F1 healed; 14 n1 aborts c1#1");
        assert_eq!(found(healed), 0);
        let no = "10 n1 begins c1#1 2; 11 n2 votes-yes c1#1; 12 n3 votes-no c1#1";
        assert_eq!(found(format!("{no}; 13 n1 aborts c1#1")), 0);
    }
}
