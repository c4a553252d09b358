//! Membership completeness: every running node declares a crashed node dead within a time bound
//! (strong completeness, Chandra and Toueg 1996).
//!
//! The time is measured from the crash, or from when a node that does not know of the crash comes
//! up, whichever is later.
//!
//! An *observer* is a running node that has never been Byzantine. A *target* is the node that an
//! observer declares dead. The oracle reports one undetected crash at a time, starting with the
//! oldest.

use std::collections::BTreeSet;

use faultlab_sim::collections::SmallMap;
use faultlab_sim::{
    Address, EventId, EventKind, Instant, ProcessState, ProtocolEvent, Record, Span,
};
use faultlab_support::english;
use imbl::{OrdMap, OrdSet};

use super::TimedEvent;
use crate::oracles::display_names::{Headline, Property};
use crate::oracles::misbehaviour::newly_byzantine;
use crate::oracles::{
    Bounds, Finding, GroundTruth, Kind, Oracle, Severity, Signal, Subject, Subscriptions,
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

/// If several status headlines of one group apply at once, the one with the lowest rank is shown.
const HEADLINE_RANK: u8 = 170;

pub(crate) static PROPERTY: Property = Property {
    kind: &KIND,
    guarantee: "completeness",
    violation: "undetected crash",
    is_safety: false,
    class: None,
    headline: Headline::ongoing(HEADLINE_RANK, "UNDETECTED", "A crash has not been detected."),
};

/// Tracks the crashed nodes and which nodes have declared them dead.
#[derive(Clone, Debug)]
struct Completeness {
    bound: Span,
    /// The running nodes that have never been Byzantine.
    observers: OrdSet<Address>,
    /// The nodes that have ever been Byzantine. Their membership views are ignored.
    byzantine: BTreeSet<Address>,
    /// For each node, the observers that have declared it dead.
    declared_dead_by: SmallMap<Address, OrdSet<Address>>,
    crashes: SmallMap<Address, Crash>,
    /// The crashed nodes that some observer has not yet declared dead, each with its crash event.
    /// Keyed by `Crash::undetected_since` and the node, so that the oldest comes first.
    undetected: OrdMap<(Instant, Address), EventId>,
    /// For each paused node, the nodes that it had declared dead. These declarations count again
    /// when it resumes.
    paused: SmallMap<Address, Vec<Address>>,
    /// The crashed node (as a `Subject::Node`) that has been reported and not yet cleared.
    reported: Option<Subject>,
    /// Whether a crash was still undetected after the cluster had had time to recover from its last
    /// fault. If so, the verdict stays `Stalled`.
    missed_recovery: bool,
}

/// The crash of a node that is still down.
#[derive(Clone, Copy, Debug)]
struct Crash {
    start: TimedEvent,
    /// The time from which the bound is measured. This is first the time of the crash. If all
    /// observers detect the crash, and a node that does not know of it comes up later, the bound is
    /// measured again from then.
    undetected_since: Instant,
}

impl Oracle for Completeness {
    fn kind(&self) -> &'static Kind {
        &KIND
    }

    fn observe(&mut self, record: &Record, truth: &GroundTruth, out: &mut Vec<Signal>) {
        let now = record.at;
        self.apply(record);

        match (self.oldest_overdue(now), self.reported) {
            (None, Some(subject)) => {
                self.reported = None;
                out.push(KIND.cleared(record, subject));
            }
            (Some((target, crash)), None) => {
                let subject = Subject::Node(target);
                self.reported = Some(subject);
                out.push(KIND.raised(record, subject, &[crash], self.describe(target)));
            }
            _ => {}
        }
        if self.reported.is_some() && truth.has_had_time_to_recover(now, self.bound) {
            self.missed_recovery = true;
        }
    }

    fn fork(&self) -> Box<dyn Oracle> {
        Box::new(self.clone())
    }

    /// Returns a violation that has arisen since the last record, only because time has passed.
    fn overdue_finding(&self, _truth: &GroundTruth, now: Instant) -> Option<Finding> {
        let (target, crash) = self.oldest_overdue(now)?;
        Some(KIND.finding(now, crash, Subject::Node(target), &[crash], self.describe(target)))
    }

    fn stalled(&self, now: Instant) -> bool {
        self.reported.is_some() || self.missed_recovery || self.oldest_overdue(now).is_some()
    }

    /// Once the cluster has failed to recover, a more recent fault no longer excuses a stall.
    fn stalled_during_recovery(&self, _: Instant) -> bool {
        self.missed_recovery
    }
}

impl Completeness {
    fn new(bounds: &Bounds, nodes: u16) -> Completeness {
        Completeness {
            bound: bounds.progress_within,
            observers: (1..=nodes).map(Address::Node).collect(),
            byzantine: BTreeSet::new(),
            declared_dead_by: SmallMap::new(),
            crashes: SmallMap::new(),
            undetected: OrdMap::new(),
            paused: SmallMap::new(),
            reported: None,
            missed_recovery: false,
        }
    }

    fn apply(&mut self, record: &Record) {
        let now = record.at;
        match (&record.what, record.who) {
            // The observer declares the target dead. If it later trusts the target, or merely
            // suspects it, the declaration no longer counts.
            (EventKind::Noted(ProtocolEvent::DeclaredDead(target)), Some(observer)) => {
                self.declare_dead(observer, *target, now);
            }
            (
                EventKind::Noted(ProtocolEvent::Trusts(target) | ProtocolEvent::Suspects(target)),
                Some(observer),
            ) => {
                self.retract_declaration(observer, *target, now);
            }
            (EventKind::StateChanged(process_state), Some(node)) => {
                self.on_process_state(record, node, *process_state);
            }
            _ => self.exclude_byzantine_nodes(newly_byzantine(record), now),
        }
    }

    fn on_process_state(&mut self, record: &Record, node: Address, process_state: ProcessState) {
        let now = record.at;
        // Any change of state ends the node's previous crash. `Down` records a new one below.
        if let Some(crash) = self.crashes.remove(&node) {
            self.undetected.remove(&(crash.undetected_since, node));
        }
        match process_state {
            ProcessState::Up if self.byzantine.contains(&node) => {}
            ProcessState::Up => {
                self.observers.insert(node);
                for target in self.paused.remove(&node).unwrap_or_default() {
                    self.declare_dead(node, target, now);
                }
            }
            // A paused node cannot detect crashes, so it is not counted until it resumes.
            ProcessState::Paused => {
                let declared_dead = self.remove_observer(node, now);
                self.paused.insert(node, declared_dead);
            }
            ProcessState::Down => {
                self.remove_observer(node, now);
                self.paused.remove(&node);
                let crash = Crash { start: TimedEvent::of(record), undetected_since: now };
                self.crashes.insert(node, crash);
            }
        }
        self.update_all_deadlines(now);
    }

    fn exclude_byzantine_nodes(&mut self, nodes: &[Address], now: Instant) {
        if nodes.is_empty() {
            return;
        }
        for node in nodes {
            self.byzantine.insert(*node);
            self.remove_observer(*node, now);
        }
        self.update_all_deadlines(now);
    }

    /// Removes an observer and its declarations. Returns the nodes that it had declared dead.
    fn remove_observer(&mut self, observer: Address, now: Instant) -> Vec<Address> {
        let declared_dead: Vec<Address> = self
            .declared_dead_by
            .iter()
            .filter(|(_, observers)| observers.contains(&observer))
            .map(|(target, _)| *target)
            .collect();
        for target in &declared_dead {
            self.retract_declaration(observer, *target, now);
        }
        self.observers.remove(&observer);
        declared_dead
    }

    fn declare_dead(&mut self, observer: Address, target: Address, now: Instant) {
        if self.observers.contains(&observer) {
            self.declared_dead_by.entry(target).or_default().insert(observer);
            self.update_deadline(target, now);
        }
    }

    fn retract_declaration(&mut self, observer: Address, target: Address, now: Instant) {
        if let Some(observers) = self.declared_dead_by.get_mut(&target) {
            observers.remove(&observer);
            self.update_deadline(target, now);
        }
    }

    fn update_all_deadlines(&mut self, now: Instant) {
        let crashed: Vec<Address> = self.crashes.keys().copied().collect();
        for target in crashed {
            self.update_deadline(target, now);
        }
    }

    /// Starts or cancels the deadline for declaring the crashed node `target` dead. The deadline is
    /// cancelled once every observer has made that declaration. A deadline that is already running
    /// is not restarted.
    fn update_deadline(&mut self, target: Address, now: Instant) {
        let Some(&crash) = self.crashes.get(&target) else { return };
        let deadline_key = (crash.undetected_since, target);
        if self.declaration_count(target) == self.observers.len() {
            self.undetected.remove(&deadline_key);
        } else if !self.undetected.contains_key(&deadline_key) {
            self.crashes.insert(target, Crash { undetected_since: now, ..crash });
            self.undetected.insert((now, target), crash.start.event);
        }
    }

    fn declaration_count(&self, target: Address) -> usize {
        self.declared_dead_by.get(&target).map_or(0, OrdSet::len)
    }

    /// Returns the node whose crash has been undetected the longest, and the crash event, if that
    /// has lasted for the whole bound.
    fn oldest_overdue(&self, now: Instant) -> Option<(Address, EventId)> {
        let &((since, target), crash) = self.undetected.get_min()?;
        (now.since(since) >= self.bound).then_some((target, crash))
    }

    fn describe(&self, target: Address) -> String {
        format!(
            "{target} has been down since {}, but only {} of {} declared it dead",
            self.crashes[&target].start.at,
            self.declaration_count(target),
            english::count(self.observers.len(), "running node")
        )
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
