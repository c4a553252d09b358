//! AC3: a commit requires YES votes from all participants. AC4: if all vote YES and nothing fails,
//! the transaction commits.

use std::collections::BTreeSet;

use imbl::OrdSet;
use smallvec::SmallVec;

use super::{format_transaction, subject};
use crate::english;
use crate::oracles::display_names::{Headline, Property};
use crate::oracles::oracle_set::newly_byzantine;
use crate::oracles::{GroundTruth, Kind, Oracle, Severity, Signal, Subscriptions};
use crate::sim::collections::{SmallMap, SnapshotMap};
use crate::sim::{
    Address, CallId, EventId, EventKind, FaultPrimitive, Instant, ProtocolEvent, Record, Role,
};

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
           commits \
           (AC4, Bernstein, Hadzilacos and Goodman 1987).",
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

/// The observed state of a transaction.
#[derive(Clone, Debug, Default)]
struct TransactionState {
    /// The transaction's coordinator and start time.
    began: Option<(Address, Instant)>,
    /// Number of participants, if the coordinator reported it.
    participants: Option<u16>,
    yes: SmallVec<[Address; 4]>,
    no: Option<(Address, EventId)>,
}

/// Tracks the votes on each transaction.
#[derive(Clone, Debug)]
struct Votes {
    kind: &'static Kind,
    nodes: u16,
    transactions: SnapshotMap<CallId, TransactionState>,
    /// The nodes whose YES is not required, because it may be sent without being observed. They
    /// have been Byzantine, or have replied before fsync, and a vote is reported only once durable.
    unobserved: BTreeSet<Address>,
    /// Remembered here, because a node's role is unknown after a crash if it has been Byzantine.
    coordinator: Option<Address>,
    /// The last time at which each node suspected another.
    last_suspicion_at: SmallMap<Address, Instant>,
    /// The current suspicions, as (observer, suspect) pairs.
    suspects: OrdSet<(Address, Address)>,
    /// When a participant last suspected the coordinator, and started the termination protocol.
    last_takeover_at: Option<Instant>,
    reported_requests: BTreeSet<(Address, u32)>,
}

impl Votes {
    fn for_kind(kind: &'static Kind, nodes: u16) -> Votes {
        Votes {
            kind,
            nodes,
            transactions: SnapshotMap::default(),
            unobserved: BTreeSet::new(),
            coordinator: None,
            last_suspicion_at: SmallMap::new(),
            suspects: OrdSet::new(),
            last_takeover_at: None,
            reported_requests: BTreeSet::new(),
        }
    }

    fn participants(&self, state: &TransactionState) -> usize {
        usize::from(state.participants.unwrap_or(self.nodes.saturating_sub(1)))
    }

    fn missing_vote_count(&self, state: &TransactionState) -> usize {
        let votes = |who: &Address| Some(*who) != self.coordinator;
        let excused = self.unobserved.iter().filter(|who| votes(who) && !state.yes.contains(who));
        self.participants(state).saturating_sub(state.yes.len() + excused.count())
    }

    /// If a transaction was committed without a YES vote from every participant (AC3), returns a
    /// description of the violation and its evidence records.
    fn check_unanimous_commit(
        &self,
        who: Address,
        transaction: CallId,
    ) -> Option<(String, Vec<EventId>)> {
        let unknown = TransactionState::default();
        let state = self.transactions.get(transaction).unwrap_or(&unknown);
        if let Some((against, event)) = state.no {
            let t = format_transaction(transaction);
            return Some((
                format!("{who} committed {t}, on which {against} voted NO"),
                vec![event],
            ));
        }
        match self.missing_vote_count(state) {
            0 => None,
            missing => {
                let t = format_transaction(transaction);
                let missing = english::count(missing, "participant");
                Some((format!("{who} committed {t}, on which {missing} had not voted"), vec![]))
            }
        }
    }

    /// If the coordinator aborted a transaction although all participants voted YES and nothing
    /// failed (AC4), returns a description of the violation.
    fn check_needless_abort(
        &self,
        who: Address,
        transaction: CallId,
        truth: &GroundTruth,
    ) -> Option<String> {
        let state = self.transactions.get(transaction)?;
        let (coordinator, began) = state.began?;
        let is_stable = truth.stable_since().is_some_and(|since| since <= began);
        let last_suspicion = self.last_suspicion_at.get(&who).copied().max(self.last_takeover_at);
        let lately = last_suspicion.is_some_and(|at| at >= began);
        let suspected = lately || self.suspects.iter().any(|(by, _)| *by == who);
        // A node that has been Byzantine may have voted NO unobserved.
        let all = state.no.is_none() && self.participants(state) <= state.yes.len();
        (coordinator == who && is_stable && !suspected && all).then(|| {
            let t = format_transaction(transaction);
            format!("{who} aborted {t}, although all participants voted YES and nothing had failed")
        })
    }

    fn check_outcome(
        &mut self,
        record: &Record,
        (transaction, commit): (CallId, bool),
        truth: &GroundTruth,
        out: &mut Vec<Signal>,
    ) {
        let Some(who) = record.who else { return };
        let is_ac3 = self.kind.property == AC3.property;
        let wrong = match (is_ac3, commit) {
            (true, true) => self.check_unanimous_commit(who, transaction),
            (false, false) => {
                self.check_needless_abort(who, transaction, truth).map(|text| (text, vec![]))
            }
            _ => None,
        };
        let Some((text, mut evidence)) = wrong else { return };
        if self.reported_requests.insert((transaction.client, transaction.serial)) {
            evidence.push(record.id);
            out.push(self.kind.raised(record, subject(transaction), &evidence, text));
        }
    }
}

impl Oracle for Votes {
    fn kind(&self) -> &'static Kind {
        self.kind
    }

    fn observe(&mut self, record: &Record, truth: &GroundTruth, out: &mut Vec<Signal>) {
        self.unobserved.extend(newly_byzantine(record));
        if let EventKind::Pulled { lever, .. } = &record.what
            && let FaultPrimitive::Early { node } = &**lever
        {
            self.unobserved.extend(node.members());
        }
        if record.what == EventKind::Booted {
            // A restart ends the node's suspicions.
            let of_others = self.suspects.iter().filter(|(by, _)| Some(*by) != record.who);
            self.suspects = of_others.copied().collect();
        }
        let (EventKind::Noted(note), Some(who)) = (&record.what, record.who) else { return };
        match *note {
            ProtocolEvent::Role { role: Role::Coordinator, .. } => self.coordinator = Some(who),
            ProtocolEvent::TransactionBegan { transaction, participants } => {
                let state =
                    self.transactions.get_or_insert_with(transaction, TransactionState::default);
                state.began.get_or_insert((who, record.at));
                state.participants = Some(participants);
            }
            ProtocolEvent::TransactionVoted { transaction, yes } => {
                let state =
                    self.transactions.get_or_insert_with(transaction, TransactionState::default);
                if !yes {
                    state.no.get_or_insert((who, record.id));
                } else if let Err(place) = state.yes.binary_search(&who) {
                    state.yes.insert(place, who);
                }
            }
            ProtocolEvent::TransactionEnded { transaction, commit } => {
                self.check_outcome(record, (transaction, commit), truth, out);
            }
            ProtocolEvent::Suspects(about) => {
                self.last_suspicion_at.insert(who, record.at);
                self.suspects.insert((who, about));
            }
            ProtocolEvent::Other("takes over", _) => self.last_takeover_at = Some(record.at),
            ProtocolEvent::Trusts(about) if self.suspects.remove(&(who, about)).is_some() => {
                self.last_suspicion_at.insert(who, record.at);
            }
            _ => {}
        }
    }

    fn fork(&self) -> Box<dyn Oracle> {
        Box::new(self.clone())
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
