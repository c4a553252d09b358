//! Eventual accuracy: a failure detector eventually stops suspecting running nodes.
//!
//! A suspicion is *false* if both the observer and the suspect are running and not Byzantine.
//! False suspicions are tolerated while faults are active, because any finite timeout causes some.
//! The property is violated if one starts or persists after the system has been free of faults for
//! longer than a time bound, or if they continue until the end of the run.

use std::collections::{BTreeMap, BTreeSet};

use faultlab_sim::{Address, EventKind, Instant, ProcessState, ProtocolEvent, Record, Span};

use super::{RECENT, TimedEvent, is_recovery};
use crate::oracles::display_names::{Headline, Property};
use crate::oracles::finding::format_rounded;
use crate::oracles::misbehaviour::newly_byzantine;
use crate::oracles::state::ground_truth::Member;
use crate::oracles::{
    Bounds, Finding, GroundTruth, Kind, Oracle, Severity, Signal, Subject, Subscriptions,
};

/// Describes this oracle: the property that it checks, the severity of a violation, and the trace
/// events that it reads.
pub static KIND: Kind = Kind {
    property: "eventual accuracy",
    grade: Severity::Stall,
    says: "Eventually, no running node is suspected (eventual strong \
           accuracy, Chandra and Toueg 1996).",
    hears: Subscriptions::SUSPICIONS
        .and(Subscriptions::LIVES)
        .and(Subscriptions::CALLS)
        .and(Subscriptions::REST),
    make: |bounds, _| Box::new(EventualAccuracy::new(bounds)),
};

/// If several status headlines of one group apply at once, the one with the lowest rank is shown.
const HEADLINE_RANK: u8 = 200;

pub(crate) static PROPERTY: Property = Property {
    kind: &KIND,
    guarantee: "eventual accuracy",
    violation: "lasting false suspicion",
    is_safety: false,
    class: None,
    headline: Headline::ongoing(HEADLINE_RANK, "SUSPECTED", "A running node is still suspected."),
};

/// An observer, and the node that it suspects.
type Suspicion = (Address, Address);

/// Tracks suspicions and the last time that one was false.
#[derive(Clone, Debug)]
struct EventualAccuracy {
    bound: Span,
    /// The current suspicions, each with its start.
    suspicions: BTreeMap<Suspicion, TimedEvent>,
    /// The nodes that have ever been Byzantine. Suspicions by or about them are ignored.
    byzantine: BTreeSet<Address>,
    /// The false suspicions for which a finding has been raised and not yet cleared.
    reported: BTreeSet<Suspicion>,
    /// The most recent false suspicion. It is kept after it ends, so that the verdict can cite it.
    latest_false_suspicion: Option<FalseSuspicion>,
    /// The last time at which a false suspicion was active.
    last_false_suspicion_at: Option<Instant>,
    /// Whether a false suspicion was active after the last record.
    has_false_suspicion: bool,
    /// The last time that a fault ended or a node came up.
    recovered_at: Option<Instant>,
    /// Whether a suspicion was false after the cluster had had time to recover from its last fault.
    /// If so, the verdict stays `Stalled`.
    missed_recovery: bool,
}

#[derive(Clone, Copy, Debug)]
struct FalseSuspicion {
    observer: Address,
    suspect: Address,
    start: TimedEvent,
}

impl Oracle for EventualAccuracy {
    fn kind(&self) -> &'static Kind {
        &KIND
    }

    fn observe(&mut self, record: &Record, truth: &GroundTruth, out: &mut Vec<Signal>) {
        // A false suspicion that was active after the previous record has lasted until this one.
        if self.has_false_suspicion {
            self.last_false_suspicion_at = Some(record.at);
        }
        self.apply(record);
        if self.suspicions.is_empty() && self.reported.is_empty() {
            self.has_false_suspicion = false;
            return;
        }

        let false_suspicions = self.false_suspicions(truth);
        self.has_false_suspicion = !false_suspicions.is_empty();
        if self.has_false_suspicion {
            self.last_false_suspicion_at = Some(record.at);
            self.latest_false_suspicion =
                false_suspicions.iter().max_by_key(|suspicion| suspicion.start).copied();
        }

        self.clear_ended(record, &false_suspicions, out);
        let fault_free_for = truth.stable_for(record.at);
        if fault_free_for > self.bound {
            for suspicion in false_suspicions {
                self.report(record, suspicion, fault_free_for, out);
            }
        }
    }

    fn fork(&self) -> Box<dyn Oracle> {
        Box::new(self.clone())
    }

    /// Once the cluster has failed to recover, a more recent fault no longer excuses a stall.
    fn stalled_during_recovery(&self, _: Instant) -> bool {
        self.missed_recovery
    }

    fn stalled(&self, now: Instant) -> bool {
        self.missed_recovery || self.has_false_suspicion || self.had_recent_false_suspicion(now)
    }

    /// Returns the finding to cite if the run ends at `now` and none has been raised.
    fn overdue_finding(&self, _truth: &GroundTruth, now: Instant) -> Option<Finding> {
        if !self.stalled(now) {
            return None;
        }
        let FalseSuspicion { observer, suspect, start } = self.latest_false_suspicion?;
        let text = match self.last_false_suspicion_at {
            Some(until) if !self.has_false_suspicion => {
                format!("{observer} suspected {suspect}, which is running, until {until}")
            }
            _ => format!("{observer} still suspects {suspect}, which is running"),
        };
        let subject = Subject::Pair(observer, suspect);
        Some(KIND.finding(start.at, start.event, subject, &[start.event], text))
    }
}

impl EventualAccuracy {
    fn new(bounds: &Bounds) -> EventualAccuracy {
        EventualAccuracy {
            bound: bounds.progress_within,
            suspicions: BTreeMap::new(),
            byzantine: BTreeSet::new(),
            reported: BTreeSet::new(),
            latest_false_suspicion: None,
            last_false_suspicion_at: None,
            has_false_suspicion: false,
            recovered_at: None,
            missed_recovery: false,
        }
    }

    /// Updates the suspicions, the Byzantine nodes and the time of the last recovery from `record`.
    fn apply(&mut self, record: &Record) {
        self.byzantine.extend(newly_byzantine(record));
        if is_recovery(record) {
            self.recovered_at = Some(record.at);
        }
        let Some(node) = record.who else { return };
        match &record.what {
            EventKind::Noted(ProtocolEvent::Suspects(suspect)) if *suspect != node => {
                self.suspicions.entry((node, *suspect)).or_insert(TimedEvent::of(record));
            }
            EventKind::Noted(ProtocolEvent::Trusts(suspect)) => {
                self.suspicions.remove(&(node, *suspect));
            }
            // A node forgets its suspicions when it crashes or boots.
            EventKind::StateChanged(ProcessState::Down) | EventKind::Booted => {
                self.suspicions.retain(|(observer, _), _| *observer != node);
            }
            _ => {}
        }
    }

    /// Lists the suspicions in which both nodes are running and correct.
    fn false_suspicions(&self, truth: &GroundTruth) -> Vec<FalseSuspicion> {
        let is_correct = |node: Address| {
            !self.byzantine.contains(&node) && truth.member(node).is_some_and(Member::is_up)
        };
        let mut false_suspicions = Vec::new();
        for (&(observer, suspect), &start) in &self.suspicions {
            if is_correct(observer) && is_correct(suspect) {
                false_suspicions.push(FalseSuspicion { observer, suspect, start });
            }
        }
        false_suspicions
    }

    /// Clears each reported suspicion that is not among those that are `still_false`.
    fn clear_ended(
        &mut self,
        record: &Record,
        still_false: &[FalseSuspicion],
        out: &mut Vec<Signal>,
    ) {
        let ended = self.reported.extract_if(.., |&(observer, suspect)| {
            !still_false.iter().any(|other| other.observer == observer && other.suspect == suspect)
        });
        for (observer, suspect) in ended {
            out.push(KIND.cleared(record, Subject::Pair(observer, suspect)));
        }
    }

    /// Reports a false suspicion that no fault explains, unless it has been reported already.
    fn report(
        &mut self,
        record: &Record,
        suspicion: FalseSuspicion,
        fault_free_for: Span,
        out: &mut Vec<Signal>,
    ) {
        self.missed_recovery = true;
        let FalseSuspicion { observer, suspect, .. } = suspicion;
        if self.reported.insert((observer, suspect)) {
            let span = format_rounded(fault_free_for);
            let text = format!(
                "{observer} suspects {suspect}, although there has been no fault for {span}"
            );
            out.push(KIND.raised(record, Subject::Pair(observer, suspect), &[record.id], text));
        }
    }

    /// Returns whether a false suspicion was active within `RECENT`. It still counts as a stall,
    /// because false suspicions may come and go. It is excused if it ended within the bound after a
    /// recovery, which is the time that the detector has to correct itself.
    fn had_recent_false_suspicion(&self, now: Instant) -> bool {
        let Some(last_active_at) = self.last_false_suspicion_at else { return false };
        let is_excused = self
            .recovered_at
            .is_some_and(|recovered_at| last_active_at.since(recovered_at) <= self.bound);
        now.since(last_active_at) < RECENT && !is_excused
    }
}

#[cfg(test)]
mod tests {
    use faultlab_sim::Instant;

    use crate::oracles::State;
    use crate::oracles::test_support::{run_oracles, signals, verdict};

    #[test]
    fn a_false_suspicion_without_faults_is_a_violation() {
        let script = "3000 n1 suspects n2; 3500 n1 trusts n2; 9000 c1 calls 1 read 1";
        assert_eq!(
            signals("eventual accuracy", 3, script),
            [
                "3.000s + n1 and n2: n1 suspects n2, although there has been no fault for 3 s",
                "3.500s - n1 and n2",
            ]
        );
        assert_eq!(verdict("eventual accuracy", 3, script, 20_000), State::Stalled);
    }

    #[test]
    fn false_suspicions_during_a_fault_are_tolerated_if_they_end() {
        let script = "1000 F1 injected; 3000 n1 suspects n2; 6000 n1 trusts n2";
        assert_eq!(verdict("eventual accuracy", 3, script, 7_999), State::Stalled);
        assert_eq!(verdict("eventual accuracy", 3, script, 8_000), State::Held);
        let on = "1000 F1 injected; 3000 n1 suspects n2";
        assert_eq!(verdict("eventual accuracy", 3, on, 60_000), State::Stalled);
    }

    #[test]
    fn a_false_suspicion_that_ends_with_its_cause_does_not_last() {
        let script =
            "0 n3 down; 1000 n2 paused; 3000 n1 suspects n2; 9000 n2 up; 9004 n1 trusts n2";
        assert_eq!(verdict("eventual accuracy", 3, script, 9_500), State::Held);
    }

    #[test]
    fn a_run_that_ends_in_a_mistake_names_it() {
        let script = "1000 F1 injected; 1500 n3 suspects n2; 3000 n1 suspects n2";
        let named = |script: &str, now| {
            let verdicts = run_oracles(3, script).0.verdicts(Instant(now));
            let mut of_this = verdicts.into_iter().filter(|v| v.property == "eventual accuracy");
            let first = of_this.next().and_then(|verdict| verdict.first);
            first.map(|first| format!("{} {}", first.at, first.text))
        };
        let still = "3.000s n1 still suspects n2, which is running";
        assert_eq!(named(script, 60_000_000).as_deref(), Some(still));
        let ended = format!("{script}; 6000 n3 trusts n2; 6500 n1 trusts n2");
        let until = "3.000s n1 suspected n2, which is running, until 6.500s";
        assert_eq!(named(&ended, 7_000_000).as_deref(), Some(until));
        assert_eq!(named(&ended, 9_000_000), None, "that is long enough ago");
    }

    #[test]
    fn suspecting_a_crashed_node_is_allowed_until_soon_after_restart() {
        let script = "1000 n2 down; 3000 n1 suspects n2; 9000 n2 up; 9000 n2 boots; ";
        assert_eq!(verdict("eventual accuracy", 3, script, 9_000), State::Held, "it is just up");
        assert_eq!(verdict("eventual accuracy", 3, script, 11_000), State::Stalled, "it is up");
        let soon = format!("{script} 10000 n1 trusts n2; 12000 c1 calls 1 read 1");
        assert_eq!(verdict("eventual accuracy", 3, &soon, 12_000), State::Held);
        let late = format!("{script} 11001 c1 calls 1 read 1; 12000 n1 trusts n2");
        assert_eq!(verdict("eventual accuracy", 3, &late, 20_000), State::Stalled);
    }
}
