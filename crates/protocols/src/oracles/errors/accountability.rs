//! Accountability: after a fork (two conflicting decisions), evidence identifies the nodes that
//! caused it, and no others.
//!
//! If agreement is violated, more than `f` of the `n` nodes have broken the protocol. Their
//! signatures prove it, so once the correct nodes can communicate again, evidence must accuse at
//! least `f + 1` nodes (`CometBFT`, fork accountability). Evidence must never accuse a correct
//! node. `faulty_nodes` decides which nodes are not correct.
//!
//! The evidence comes from the votes that correct nodes have stored, so none is required if those
//! votes may be gone:
//! - The faulty nodes are a quorum. They can decide a block whose votes no correct node keeps.
//! - A correct node restarts after the first of the two decisions. Of the votes on a decided block,
//!   it keeps only the precommits.
//!
//! Idle nodes send no messages, so the time limit for the evidence starts with a client's request.

mod faulty_nodes;

use std::collections::BTreeSet;

use faultlab_sim::collections::SmallMap;
use faultlab_sim::{
    Address, ClientReport, EventId, EventKind, FaultId, Instant, ProcessState, ProtocolEvent,
    Record, Span,
};

use self::faulty_nodes::FaultyNodes;
use crate::oracles::display_names::{Headline, Property};
use crate::oracles::misbehaviour::newly_byzantine;
use crate::oracles::{GroundTruth, Kind, Oracle, Severity, Signal, Subject, Subscriptions};

/// Describes this oracle: the property that it checks, the severity of a violation, and the trace
/// events that it reads.
pub static KIND: Kind = Kind {
    property: "accountability",
    grade: Severity::Breach,
    says: "If agreement is violated, evidence identifies more than f Byzantine nodes within the \
           bound once all nodes can communicate, and never accuses a correct node (CometBFT, \
           fork accountability).",
    hears: Subscriptions::EVIDENCE
        .and(Subscriptions::DECISIONS)
        .and(Subscriptions::LIVES)
        .and(Subscriptions::ROLES)
        .and(Subscriptions::LOGS)
        .and(Subscriptions::CALLS)
        .and(Subscriptions::REST),
    make: |bounds, nodes| Box::new(Accountability::new(bounds.progress_within, nodes)),
};

/// Display names. The headline is the UI's status text; its number is a priority, lowest first.
pub(crate) static PROPERTY: Property = Property {
    kind: &KIND,
    guarantee: "accountability",
    violation: "wrong or missing evidence",
    is_safety: true,
    class: None,
    headline: Headline::safety(250, "BAD EVIDENCE", "The evidence does not identify the culprits."),
};

/// The accountability oracle. After two nodes make conflicting decisions (a fork), it checks that
/// enough faulty nodes are accused in time. It also checks that no correct node is accused.
#[derive(Clone, Debug)]
struct Accountability {
    /// Time within which enough nodes must be accused.
    time_limit: Span,
    /// Minimum number of nodes that must be accused: `f + 1`.
    accusations_needed: usize,
    /// The size of a quorum: more than two thirds of the nodes.
    quorum: usize,
    accused_nodes: BTreeSet<Address>,
    faulty_nodes: FaultyNodes,
    /// The active faults that may prevent correct nodes from communicating.
    disruptive_faults: BTreeSet<FaultId>,
    /// The crashed or paused nodes.
    stopped_nodes: SmallMap<Address, ProcessState>,
    /// The first decision that conflicted with an earlier one (a fork).
    fork: Option<EventId>,
    /// The earlier decision with which `fork` conflicts.
    first_decision: Option<EventId>,
    /// Time of the first request since there has been a fork and all nodes could communicate.
    time_limit_started_at: Option<Instant>,
    has_reported_missing_evidence: bool,
}

impl Oracle for Accountability {
    fn kind(&self) -> &'static Kind {
        &KIND
    }

    fn observe(&mut self, record: &Record, truth: &GroundTruth, out: &mut Vec<Signal>) {
        self.faulty_nodes.observe(record);
        self.track_disruptions(record);

        match record.what {
            EventKind::Noted(ProtocolEvent::Accuses { culprit, .. }) => {
                self.check_accusation(record, culprit, out);
            }
            EventKind::Noted(ProtocolEvent::Decided { entry, .. }) => {
                if let Some(first_decision) = truth.decision()
                    && !first_decision.entry.holds_same(&entry)
                {
                    self.fork.get_or_insert(record.id);
                    self.first_decision.get_or_insert(first_decision.event);
                }
            }
            _ => {}
        }
        self.check_time_limit(record, out);
    }

    fn fork(&self) -> Box<dyn Oracle> {
        Box::new(self.clone())
    }
}

impl Accountability {
    fn new(time_limit: Span, nodes: u16) -> Accountability {
        Accountability {
            time_limit,
            // With `n = 3f + 1` nodes, `f` is `(n - 1) / 3`.
            accusations_needed: usize::from(nodes.saturating_sub(1) / 3) + 1,
            quorum: usize::from(nodes) * 2 / 3 + 1,
            accused_nodes: BTreeSet::new(),
            faulty_nodes: FaultyNodes::default(),
            disruptive_faults: BTreeSet::new(),
            stopped_nodes: SmallMap::new(),
            fork: None,
            first_decision: None,
            time_limit_started_at: None,
            has_reported_missing_evidence: false,
        }
    }

    /// Tracks the faults and stopped nodes that may keep the correct nodes from communicating.
    fn track_disruptions(&mut self, record: &Record) {
        match (&record.what, record.who) {
            // A fault takes effect. Assume that any but a Byzantine one may disrupt communication.
            (EventKind::PrimitiveApplied { fault, .. }, _)
                if newly_byzantine(record).is_empty() =>
            {
                self.disruptive_faults.insert(*fault);
            }
            (EventKind::Healed(fault), _) => {
                self.disruptive_faults.remove(fault);
            }
            (EventKind::StateChanged(ProcessState::Up), Some(node)) => {
                self.stopped_nodes.remove(&node);
            }
            (
                EventKind::StateChanged(state @ (ProcessState::Paused | ProcessState::Down)),
                Some(node),
            ) => {
                self.stopped_nodes.insert(node, *state);
            }
            _ => {}
        }
    }

    /// Records an accusation, and reports it if the accused node is correct.
    fn check_accusation(&mut self, record: &Record, accused: Address, out: &mut Vec<Signal>) {
        let is_new = self.accused_nodes.insert(accused);
        if is_new && !self.faulty_nodes.contains(accused) {
            let text = format!("{accused} is accused, but followed the protocol");
            out.push(KIND.raised(record, Subject::Node(accused), &[record.id], text));
        }
    }

    /// Reports a fork for which too few nodes have been accused within the time limit.
    fn check_time_limit(&mut self, record: &Record, out: &mut Vec<Signal>) {
        if !self.is_evidence_expected() {
            self.time_limit_started_at = None;
            return;
        }
        // Start the time limit at the next client request, because idle nodes exchange nothing.
        if matches!(record.what, EventKind::Client(ClientReport::Called { .. })) {
            self.time_limit_started_at.get_or_insert(record.at);
        }

        if let Some(since) = self.time_limit_started_at
            && record.at.since(since) >= self.time_limit
        {
            self.has_reported_missing_evidence = true;
            let text = format!(
                "a fork needs at least {} nodes to break the protocol's rules, but the evidence \
                 identifies {}",
                self.accusations_needed,
                self.accused_nodes.len()
            );
            out.push(KIND.raised(record, Subject::World, self.fork.as_slice(), text));
        }
    }

    /// Returns whether a fork still lacks evidence that the correct nodes are now able to produce.
    fn is_evidence_expected(&self) -> bool {
        if self.fork.is_none() || self.has_reported_missing_evidence {
            return false;
        }
        if self.accused_nodes.len() >= self.accusations_needed {
            return false;
        }
        let can_communicate = self.disruptive_faults.is_empty() && self.stopped_nodes.is_empty();
        can_communicate && self.has_witness()
    }

    /// Returns whether every quorum includes a node that still has the votes that it counted.
    fn has_witness(&self) -> bool {
        let has_restarted_since_decision = self
            .faulty_nodes
            .last_witness_restart()
            .is_some_and(|restart| self.first_decision.is_none_or(|decision| restart > decision));
        self.faulty_nodes.count_without_votes() < self.quorum && !has_restarted_since_decision
    }
}

#[cfg(test)]
mod tests {
    use crate::oracles::test_support::signals;

    const FORK: &str = "0 n1 boots; 0 n2 boots; 0 n3 boots; 0 n4 boots; 0 n1 decides 1 1 c1#1; \
                        1 n4 decides 1 1 c2#1; 1 c1 calls 2 write 2 9";

    #[test]
    fn too_few_accusations_are_reported_after_the_bound() {
        let one = format!("{FORK}; 1 n2 boots; 1 n2 follows 1; 5 n4 accuses n2 1");
        let late = format!("{one}; 2000 n1 decides 2 1 c1#2; 2001 n1 decides 3 1 c1#3");
        assert_eq!(
            signals("accountability", 4, &late),
            ["2.001s + the cluster: a fork needs at least 2 nodes to break the protocol's rules, \
                 but the evidence identifies 1"]
        );
        let two = format!("{one}; 6 n3 boots; 6 n3 follows 1; 7 n1 accuses n3 1");
        let named = format!("{two}; 2001 n1 decides 2 1 c1#2; 9000 n1 decides 3 1 c1#3");
        assert_eq!(signals("accountability", 4, &named), Vec::<String>::new());
    }

    #[test]
    fn no_accusation_is_required_while_a_node_is_down() {
        let down = format!("{FORK}; 2 n3 down; 5000 n1 decides 2 1 c1#2");
        assert_eq!(signals("accountability", 4, &down), Vec::<String>::new());
        let up = format!("{down}; 6000 n3 up; 6001 c1 calls 3 write 2 9; 8001 n1 follows 3");
        assert_eq!(signals("accountability", 4, &up).len(), 1);
    }

    #[test]
    fn accusing_a_correct_node_is_reported_immediately() {
        let kept = "0 n2 boots; 1 n2 boots; 1 n2 restores 1:c1#1; 2 n4 accuses n2 1";
        assert_eq!(
            signals("accountability", 4, kept),
            ["0.002s + n2: n2 is accused, but followed the protocol"]
        );
        let wiped = "0 n2 boots; 1 n2 boots; 1 n2 follows 1; 2 n4 accuses n2 1";
        assert_eq!(signals("accountability", 4, wiped), Vec::<String>::new());
    }
}
