//! Strong completeness: every observer eventually suspects every crashed node.
//!
//! An observer must do so within a time bound, measured from the crash or from when the observer
//! last started or resumed, whichever is later. Observers are the nodes that report the role
//! `Member`, as failure detectors and membership protocols do.

use std::collections::BTreeSet;

use faultlab_sim::collections::SmallMap;
use faultlab_sim::{Address, EventKind, Instant, ProcessState, ProtocolEvent, Record, Role, Span};

use super::TimedEvent;
use crate::oracles::display_names::{Headline, Property};
use crate::oracles::finding::format_over_bound;
use crate::oracles::misbehaviour::newly_byzantine;
use crate::oracles::state::ground_truth::Member;
use crate::oracles::{
    Bounds, Finding, GroundTruth, Kind, Oracle, Severity, Signal, Subject, Subscriptions,
};

/// Describes this oracle: the property that it checks, the severity of a violation, and the trace
/// events that it reads.
pub static KIND: Kind = Kind {
    property: "strong completeness",
    grade: Severity::Stall,
    says: "Every observer suspects a crashed node within the bound (Chandra \
           and Toueg 1996).",
    hears: Subscriptions::SUSPICIONS
        .and(Subscriptions::ROLES)
        .and(Subscriptions::LIVES)
        .and(Subscriptions::CALLS)
        .and(Subscriptions::REST),
    make: |bounds, _| Box::new(StrongCompleteness::new(bounds)),
};

/// If several status headlines of one group apply at once, the one with the lowest rank is shown.
const HEADLINE_RANK: u8 = 180;

pub(crate) static PROPERTY: Property = Property {
    kind: &KIND,
    guarantee: "strong completeness",
    violation: "undetected crash",
    is_safety: false,
    class: None,
    headline: Headline::ongoing(HEADLINE_RANK, "UNDETECTED", "A crash has not been detected."),
};

/// Tracks the crashed nodes, the active observers and their suspicions.
#[derive(Clone, Debug)]
struct StrongCompleteness {
    bound: Span,
    /// The nodes that are down, each with its crash.
    crashes: SmallMap<Address, TimedEvent>,
    /// The running observers, with the time at which each last started or resumed.
    observers: SmallMap<Address, Instant>,
    paused_observers: BTreeSet<Address>,
    /// The current suspicions, as (observer, target).
    suspicions: BTreeSet<(Address, Address)>,
    /// The missing suspicions for which a finding is active, as (observer, target).
    reported: BTreeSet<(Address, Address)>,
    /// Whether a deadline has ever been missed. A late suspicion does not reset this.
    was_violated: bool,
}

/// An observer that should suspect a crashed node by now, but does not.
#[derive(Clone, Copy)]
struct MissingSuspicion {
    observer: Address,
    target: Address,
    crash: TimedEvent,
}

impl Oracle for StrongCompleteness {
    fn kind(&self) -> &'static Kind {
        &KIND
    }

    fn observe(&mut self, record: &Record, truth: &GroundTruth, out: &mut Vec<Signal>) {
        // Judge the state before applying `record`, because a deadline may have passed before it.
        let overdue: Vec<MissingSuspicion> = self.overdue(record.at).collect();
        for missing in overdue {
            self.report(record, missing, out);
        }

        // The reports of a Byzantine node are ignored, so it need not suspect crashed nodes.
        for node in newly_byzantine(record) {
            self.observers.remove(node);
            self.paused_observers.remove(node);
            self.clear_findings(record, out, |observer, _| observer == *node);
        }
        if let Some(node) = record.who {
            self.on_node_event(record, node, truth, out);
        }
    }

    fn fork(&self) -> Box<dyn Oracle> {
        Box::new(self.clone())
    }

    /// Returns a violation that has arisen since the last record, only because time has passed.
    fn overdue_finding(&self, _truth: &GroundTruth, now: Instant) -> Option<Finding> {
        let missing = self.overdue(now).next()?;
        let subject = Subject::Pair(missing.observer, missing.target);
        let crash = missing.crash.event;
        Some(KIND.finding(now, crash, subject, &[crash], self.describe_missing(missing, now)))
    }

    fn stalled(&self, now: Instant) -> bool {
        self.was_violated || self.overdue(now).next().is_some()
    }
}

impl StrongCompleteness {
    fn new(bounds: &Bounds) -> StrongCompleteness {
        StrongCompleteness {
            bound: bounds.progress_within,
            crashes: SmallMap::new(),
            observers: SmallMap::new(),
            paused_observers: BTreeSet::new(),
            suspicions: BTreeSet::new(),
            reported: BTreeSet::new(),
            was_violated: false,
        }
    }

    /// Iterates over the pairs of an observer and a crashed node whose deadline has passed without
    /// a suspicion.
    fn overdue(&self, now: Instant) -> impl Iterator<Item = MissingSuspicion> + '_ {
        self.crashes.iter().flat_map(move |(&target, &crash)| {
            self.observers.iter().filter_map(move |(&observer, &observing_since)| {
                let is_due = now.since(observing_since.max(crash.at)) >= self.bound;
                let is_missing = is_due && !self.suspicions.contains(&(observer, target));
                is_missing.then_some(MissingSuspicion { observer, target, crash })
            })
        })
    }

    /// Reports a missing suspicion, unless it has been reported already.
    fn report(&mut self, record: &Record, missing: MissingSuspicion, out: &mut Vec<Signal>) {
        let MissingSuspicion { observer, target, crash } = missing;
        if !self.reported.insert((observer, target)) {
            return;
        }
        self.was_violated = true;

        // The first record after the deadline may be the suspicion itself. Then call it late, not
        // missing.
        let is_suspicion_arriving = record.who == Some(observer)
            && record.what == EventKind::Noted(ProtocolEvent::Suspects(target));
        let text = if is_suspicion_arriving {
            self.describe_late(missing, record.at)
        } else {
            self.describe_missing(missing, record.at)
        };
        out.push(KIND.raised(record, Subject::Pair(observer, target), &[crash.event], text));
    }

    fn describe_missing(&self, missing: MissingSuspicion, now: Instant) -> String {
        let MissingSuspicion { observer, target, crash } = missing;
        let downtime = format_over_bound(now.since(crash.at), self.bound);
        format!("{observer} does not suspect {target}, which has been down for {downtime}")
    }

    fn describe_late(&self, missing: MissingSuspicion, now: Instant) -> String {
        let MissingSuspicion { observer, target, crash } = missing;
        let downtime = format_over_bound(now.since(crash.at), self.bound);
        format!("{observer} suspects {target} only after it has been down for {downtime}")
    }

    fn on_node_event(
        &mut self,
        record: &Record,
        node: Address,
        truth: &GroundTruth,
        out: &mut Vec<Signal>,
    ) {
        match &record.what {
            EventKind::Noted(ProtocolEvent::Suspects(suspect)) => {
                self.suspicions.insert((node, *suspect));
                self.clear_findings(record, out, |observer, target| {
                    observer == node && target == *suspect
                });
            }
            EventKind::Noted(ProtocolEvent::Trusts(target)) => {
                self.suspicions.remove(&(node, *target));
            }
            // The node becomes an observer. If it is paused, its deadlines start when it resumes.
            EventKind::Noted(ProtocolEvent::Role { role: Role::Member, .. }) => {
                if truth.member(node).is_some_and(Member::is_paused) {
                    self.paused_observers.insert(node);
                } else {
                    self.observers.entry(node).or_insert(record.at);
                }
            }
            EventKind::StateChanged(process_state) if node.is_node() => {
                self.on_process_state(record, node, *process_state, out);
            }
            _ => {}
        }
    }

    /// Updates the observers and crashes, and clears the findings that no longer apply: those about
    /// a node that is no longer down, and those of an observer that has stopped.
    fn on_process_state(
        &mut self,
        record: &Record,
        node: Address,
        process_state: ProcessState,
        out: &mut Vec<Signal>,
    ) {
        match process_state {
            ProcessState::Up => {
                if self.paused_observers.remove(&node) {
                    self.observers.insert(node, record.at);
                }
                self.crashes.remove(&node);
                self.clear_findings(record, out, |_, target| target == node);
            }
            ProcessState::Paused => {
                if self.observers.remove(&node).is_some() {
                    self.paused_observers.insert(node);
                }
                // A node that restarts during a pause is no longer crashed.
                self.crashes.remove(&node);
                self.clear_findings(record, out, |observer, target| {
                    observer == node || target == node
                });
            }
            ProcessState::Down => {
                self.observers.remove(&node);
                self.paused_observers.remove(&node);
                self.suspicions.retain(|(observer, _)| *observer != node);
                self.crashes.insert(node, TimedEvent::of(record));
                self.clear_findings(record, out, |observer, _| observer == node);
            }
        }
    }

    /// Clears each finding for which `is_resolved(observer, target)` is true.
    fn clear_findings(
        &mut self,
        record: &Record,
        out: &mut Vec<Signal>,
        is_resolved: impl Fn(Address, Address) -> bool,
    ) {
        let resolved =
            self.reported.extract_if(.., |&(observer, target)| is_resolved(observer, target));
        for (observer, target) in resolved {
            out.push(KIND.cleared(record, Subject::Pair(observer, target)));
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::oracles::State;
    use crate::oracles::test_support::{signals, verdict};

    const WATCH: &str = "0 n1 joins; 0 n2 joins; 0 n3 joins; ";

    #[test]
    fn a_crash_that_one_watcher_misses_is_a_stall_until_it_notices() {
        let script = format!(
            "{WATCH} 1000 n3 down; 1500 n1 suspects n3; 2999 c1 calls 1 read 1; \
             3000 c1 returns 1 nothing; 4000 n2 suspects n3"
        );
        assert_eq!(
            signals("strong completeness", 3, &script),
            [
                "3.000s + n2 and n3: n2 does not suspect n3, which has been down for 2 s",
                "4.000s - n2 and n3",
            ]
        );
        assert_eq!(verdict("strong completeness", 3, &script, 5_000), State::Stalled);
    }

    #[test]
    fn a_finding_gives_the_true_down_time() {
        let script = format!("{WATCH} 1000 n3 down; 5400 n1 suspects n3");
        assert_eq!(
            signals("strong completeness", 3, &script)[..2],
            [
                "5.400s + n1 and n3: n1 suspects n3 only after it has been down for 4.4 s",
                "5.400s + n2 and n3: n2 does not suspect n3, which has been down for 4.4 s",
            ]
        );
    }

    #[test]
    fn timely_suspicion_or_restart_is_not_a_stall() {
        let script = format!(
            "{WATCH} 1000 n3 down; 1500 n1 suspects n3; 2900 n2 suspects n3; 9000 n3 up; \
             9000 n3 boots; 9000 n3 joins"
        );
        assert_eq!(verdict("strong completeness", 3, &script, 20_000), State::Held);
        let back = format!("{WATCH} 1000 n3 down; 2999 n3 up; 2999 n3 boots");
        assert_eq!(verdict("strong completeness", 3, &back, 20_000), State::Held);
    }

    #[test]
    fn the_bound_restarts_when_an_observer_resumes() {
        let script = format!(
            "{WATCH} 1000 n3 down; 1000 n1 suspects n3; 1000 n2 paused; 8000 n2 up; \
             9999 c1 calls 1 read 1"
        );
        assert_eq!(verdict("strong completeness", 3, &script, 9_999), State::Held);
        assert_eq!(verdict("strong completeness", 3, &script, 10_000), State::Stalled);
    }

    #[test]
    fn a_node_that_restarts_during_a_pause_is_neither_crashed_nor_observing() {
        let script = format!(
            "{WATCH} 1000 n3 down; 1000 n2 down; 1100 n1 suspects n3; 1500 n2 paused; \
             1500 n2 boots; 1500 n2 joins"
        );
        assert_eq!(verdict("strong completeness", 3, &script, 9_000), State::Held);
        let resumes = format!("{script}; 5000 n2 up");
        assert_eq!(verdict("strong completeness", 3, &resumes, 7_000), State::Stalled);
    }

    #[test]
    fn non_observers_need_not_suspect() {
        let script = "0 n1 joins; 1000 n3 down; 1100 n1 suspects n3";
        assert_eq!(verdict("strong completeness", 3, script, 9_000), State::Held);
    }
}
