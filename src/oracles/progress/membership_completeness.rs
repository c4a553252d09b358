//! Membership completeness: every running node declares a crashed node dead within a time bound
//! (strong completeness, Chandra and Toueg 1996).
//!
//! The time is measured from the crash, or from when a node that does not know of the crash comes
//! up, whichever is later.

use std::collections::BTreeSet;

use imbl::{OrdMap, OrdSet};

use crate::english;
use crate::oracles::display_names::{Headline, Property};
use crate::oracles::{
    Bounds, Finding, GroundTruth, Kind, Oracle, Severity, Signal, Subject, Subscriptions,
};
use crate::sim::collections::SmallMap;
use crate::sim::{
    Address, EventId, EventKind, FaultPrimitive, Instant, NodeSelector, ProcessState,
    ProtocolEvent, Record, Span,
};

/// Describes this oracle: the property that it checks, the severity of a violation, and the trace
/// events that it reads.
pub static KIND: Kind = Kind {
    property: "completeness",
    grade: Severity::Stall,
    says: "Every running node declares a crashed node dead within the bound (Chandra and \
           Toueg 1996).",
    hears: Subscriptions::SUSPICIONS
        .and(Subscriptions::LIVES)
        .and(Subscriptions::CALLS)
        .and(Subscriptions::REST),
    make: |bounds, nodes| Box::new(Completeness::new(bounds, nodes)),
};

pub(crate) static PROPERTY: Property = Property {
    kind: &KIND,
    guarantee: "completeness",
    violation: "undetected crash",
    is_safety: false,
    class: None,
    headline: Headline::ongoing(170, "UNDETECTED", "A crash has not been detected."),
};

/// Tracks the crashed nodes and which nodes have declared them dead.
#[derive(Clone, Debug)]
struct Completeness {
    within: Span,
    /// The running nodes that have never been Byzantine.
    up: OrdSet<Address>,
    /// The nodes that have ever been Byzantine. Their membership views are ignored.
    byzantine: BTreeSet<Address>,
    /// For each node, the running nodes that have declared it dead.
    declared_dead_by: SmallMap<Address, OrdSet<Address>>,
    /// The crashed nodes that some running node has not yet declared dead, ordered by when the wait
    /// for that declaration began.
    undetected_crashes: OrdMap<(Instant, Address), EventId>,
    /// For each crashed node, when the wait for its death to be declared began, and its crash
    /// event.
    down: SmallMap<Address, (Instant, EventId)>,
    /// The time of each node's last crash. The wait restarts if another node comes up later.
    crashed_at: SmallMap<Address, Instant>,
    /// For each paused node, the nodes that it had declared dead. These declarations count again
    /// when it resumes.
    paused: SmallMap<Address, Vec<Address>>,
    reported: Option<Subject>,
    /// Whether a crash was still undetected after the cluster had had time to recover from its last
    /// fault. If so, the verdict stays `Stalled`.
    missed_recovery: bool,
}

impl Completeness {
    fn new(bounds: &Bounds, nodes: u16) -> Completeness {
        Completeness {
            within: bounds.progress_within,
            up: (1..=nodes).map(Address::Node).collect(),
            byzantine: BTreeSet::new(),
            declared_dead_by: SmallMap::new(),
            undetected_crashes: OrdMap::new(),
            down: SmallMap::new(),
            crashed_at: SmallMap::new(),
            paused: SmallMap::new(),
            reported: None,
            missed_recovery: false,
        }
    }

    fn unaware_node_count(&self, target: Address) -> usize {
        self.up.len() - self.declared_dead_by.get(&target).map_or(0, OrdSet::len)
    }

    /// Starts or cancels the deadline for declaring the crashed node `target` dead. The deadline is
    /// cancelled once every running node has made that declaration. A deadline that is already
    /// running is not restarted.
    fn update_deadline(&mut self, target: Address, now: Instant) {
        let Some((since, event)) = self.down.get(&target).copied() else { return };
        if self.unaware_node_count(target) == 0 {
            self.undetected_crashes.remove(&(since, target));
        } else if !self.undetected_crashes.contains_key(&(since, target)) {
            self.down.insert(target, (now, event));
            self.undetected_crashes.insert((now, target), event);
        }
    }

    fn declare_dead(&mut self, who: Address, target: Address, now: Instant) {
        if self.up.contains(&who) {
            self.declared_dead_by.entry(target).or_default().insert(who);
            self.update_deadline(target, now);
        }
    }

    fn retract_declaration(&mut self, who: Address, target: Address, now: Instant) {
        if let Some(by) = self.declared_dead_by.get_mut(&target) {
            by.remove(&who);
            self.update_deadline(target, now);
        }
    }

    /// Discards the death declarations made by `who`, because it has stopped or become Byzantine.
    /// Returns the nodes that it had declared dead.
    fn discard_declarations(&mut self, who: Address, now: Instant) -> Vec<Address> {
        let by_it = self.declared_dead_by.iter().filter(|(_, by)| by.contains(&who));
        let declared_dead: Vec<Address> = by_it.map(|(target, _)| *target).collect();
        for target in &declared_dead {
            self.retract_declaration(who, *target, now);
        }
        declared_dead
    }

    fn update_all_deadlines(&mut self, now: Instant) {
        let down: Vec<Address> = self.down.keys().copied().collect();
        for target in down {
            self.update_deadline(target, now);
        }
    }

    fn on_process_state(&mut self, record: &Record, who: Address, process_state: ProcessState) {
        let now = record.at;
        if let Some((since, _)) = self.down.remove(&who) {
            self.undetected_crashes.remove(&(since, who));
        }
        match process_state {
            ProcessState::Up if self.byzantine.contains(&who) => {}
            ProcessState::Up => {
                self.up.insert(who);
                for target in self.paused.remove(&who).unwrap_or_default() {
                    self.declare_dead(who, target, now);
                }
            }
            // A paused node cannot detect crashes, so it is not counted until it resumes.
            ProcessState::Paused => {
                let declared_dead = self.discard_declarations(who, now);
                self.paused.insert(who, declared_dead);
                self.up.remove(&who);
            }
            ProcessState::Down => {
                self.discard_declarations(who, now);
                self.paused.remove(&who);
                self.up.remove(&who);
                self.down.insert(who, (now, record.id));
                self.crashed_at.insert(who, now);
            }
        }
        self.update_all_deadlines(now);
    }

    fn exclude_byzantine_nodes(&mut self, primitive: &FaultPrimitive, now: Instant) {
        if let FaultPrimitive::Lie { node: NodeSelector::Only(byzantine_nodes), .. } = primitive {
            for byzantine in byzantine_nodes {
                self.byzantine.insert(*byzantine);
                self.discard_declarations(*byzantine, now);
                self.up.remove(byzantine);
            }
            self.update_all_deadlines(now);
        }
    }

    fn oldest_overdue(&self, now: Instant) -> Option<(Address, EventId)> {
        let ((since, target), event) = self.undetected_crashes.get_min()?;
        (now.since(*since) >= self.within).then_some((*target, *event))
    }

    fn describe(&self, target: Address) -> String {
        format!(
            "{target} has been down since {}, but only {} of {} declared it dead",
            self.crashed_at[&target],
            self.up.len() - self.unaware_node_count(target),
            english::count(self.up.len(), "running node")
        )
    }
}

impl Oracle for Completeness {
    fn kind(&self) -> &'static Kind {
        &KIND
    }

    fn observe(&mut self, record: &Record, truth: &GroundTruth, out: &mut Vec<Signal>) {
        let now = record.at;
        match (&record.what, record.who) {
            (EventKind::Noted(ProtocolEvent::Buries(target)), Some(who)) => {
                self.declare_dead(who, *target, now);
            }
            (
                EventKind::Noted(ProtocolEvent::Trusts(target) | ProtocolEvent::Suspects(target)),
                Some(who),
            ) => {
                self.retract_declaration(who, *target, now);
            }
            (EventKind::Life(process_state), Some(who)) => {
                self.on_process_state(record, who, *process_state);
            }
            (EventKind::Pulled { lever: primitive, .. }, _) => {
                self.exclude_byzantine_nodes(primitive, now);
            }
            _ => {}
        }
        match (self.oldest_overdue(now), self.reported) {
            (None, Some(subject)) => {
                self.reported = None;
                out.push(KIND.cleared(record, subject));
            }
            (Some((target, event)), None) => {
                let subject = Subject::Node(target);
                self.reported = Some(subject);
                out.push(KIND.raised(record, subject, &[event], self.describe(target)));
            }
            _ => {}
        }
        self.missed_recovery |= self.reported.is_some() && truth.settled_for(now) > self.within;
    }

    fn fork(&self) -> Box<dyn Oracle> {
        Box::new(self.clone())
    }

    fn unended(&self, now: Instant) -> Option<Finding> {
        let (target, crash) = self.oldest_overdue(now)?;
        Some(KIND.finding(now, crash, Subject::Node(target), &[crash], self.describe(target)))
    }

    fn stalled(&self, now: Instant) -> bool {
        self.reported.is_some() || self.missed_recovery || self.oldest_overdue(now).is_some()
    }

    fn unforgiven(&self, _: Instant) -> bool {
        self.missed_recovery
    }
}

#[cfg(test)]
mod tests {
    use crate::oracles::State;
    use crate::oracles::test_support::{signals, verdict};

    const NAME: &str = "completeness";

    #[test]
    fn all_nodes_must_declare_a_crashed_node_dead_within_the_bound() {
        let script = "0 n3 down; 1000 n1 buries n3; 2000 n1 suspects n2; 3000 n2 buries n3";
        assert_eq!(
            signals(NAME, 3, script),
            [
                "2.000s + n3: n3 has been down since 0.000s, but only 1 of 2 running nodes \
                 declared it dead",
                "3.000s - n3",
            ]
        );
        assert_eq!(verdict(NAME, 3, script, 9_000), State::Held);
        let one = "0 n3 down; 1000 n1 buries n3";
        assert_eq!(verdict(NAME, 3, one, 1_999), State::Held);
        assert_eq!(verdict(NAME, 3, one, 2_000), State::Stalled);
    }

    #[test]
    fn the_bound_restarts_when_a_node_comes_up() {
        let script = "0 n3 down; 0 n2 down; 1000 n1 buries n3; 1000 n1 buries n2; \
                     5000 n2 up; 5000 n2 boots";
        assert_eq!(verdict(NAME, 3, script, 6_999), State::Held);
        assert_eq!(verdict(NAME, 3, script, 7_000), State::Stalled);
        let late = signals(NAME, 3, &format!("{script}; 7000 n1 suspects n2"));
        assert!(late[0].contains("n3 has been down since 0.000s"), "{late:?}");
        let declared = format!("{script}; 6000 n2 buries n3");
        assert_eq!(verdict(NAME, 3, &declared, 9_000), State::Held);
    }

    #[test]
    fn a_paused_node_is_exempt_and_keeps_its_view() {
        let frozen = "0 n2 paused; 0 n3 down; 1000 n1 buries n3";
        assert_eq!(verdict(NAME, 3, frozen, 9_000), State::Held);
        let wakes = format!("{frozen}; 5000 n2 up");
        assert_eq!(verdict(NAME, 3, &wakes, 9_000), State::Stalled);
        let knew = "0 n3 down; 0 n1 buries n3; 0 n2 buries n3; 100 n2 paused; 200 n2 up";
        assert_eq!(verdict(NAME, 3, knew, 9_000), State::Held);
    }

    #[test]
    fn a_restarted_node_need_not_be_declared_dead() {
        let script = "0 n3 down; 1000 n1 buries n3; 1900 n3 up; 1900 n3 boots; 2500 n1 trusts n3";
        assert_eq!(verdict(NAME, 3, script, 9_000), State::Held);
        let taken_back = "0 n3 down; 0 n1 buries n3; 0 n2 buries n3; 500 n2 trusts n3";
        assert_eq!(verdict(NAME, 3, taken_back, 9_000), State::Stalled);
    }
}
