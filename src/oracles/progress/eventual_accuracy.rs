//! Eventual accuracy: a failure detector eventually stops suspecting running nodes.
//!
//! False suspicions are tolerated while faults are active, because any finite timeout causes some.
//! The property is violated if one starts or persists after the system has been stable for longer
//! than the bound, or if they continue until the end of the run.

use std::collections::{BTreeMap, BTreeSet};

use super::RECENT;
use crate::oracles::display_names::{Headline, Property};
use crate::oracles::oracle_set::newly_byzantine;
use crate::oracles::{
    Bounds, Finding, GroundTruth, Kind, Oracle, Severity, Signal, Subject, Subscriptions,
};
use crate::sim::{Address, EventId, EventKind, Instant, ProcessState, ProtocolEvent, Record, Span};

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

pub(crate) static PROPERTY: Property = Property {
    kind: &KIND,
    guarantee: "eventual accuracy",
    violation: "lasting false suspicion",
    is_safety: false,
    class: None,
    headline: Headline::ongoing(200, "SUSPECTED", "A running node is still suspected."),
};

/// Tracks suspicions and the last time that one was false.
#[derive(Clone, Debug)]
struct EventualAccuracy {
    within: Span,
    /// The start of each (observer, suspect) suspicion.
    suspicions: BTreeMap<(Address, Address), (Instant, EventId)>,
    /// The nodes that have ever been Byzantine. Suspicions by or about them are ignored.
    byzantine: BTreeSet<Address>,
    reported: BTreeSet<(Address, Address)>,
    /// The most recent false suspicion, as ((observer, suspect), (start time, trace record)). It is
    /// kept after it ends, so that the verdict can cite it.
    latest_false_suspicion: Option<((Address, Address), (Instant, EventId))>,
    wrong_at: Option<Instant>,
    wrong_now: bool,
    /// The last time that a fault ended or a node came up.
    recovered_at: Option<Instant>,
    missed_recovery: bool,
}

impl EventualAccuracy {
    fn new(bounds: &Bounds) -> EventualAccuracy {
        EventualAccuracy {
            within: bounds.progress_within,
            suspicions: BTreeMap::new(),
            byzantine: BTreeSet::new(),
            reported: BTreeSet::new(),
            latest_false_suspicion: None,
            wrong_at: None,
            wrong_now: false,
            recovered_at: None,
            missed_recovery: false,
        }
    }

    fn update_suspicions(&mut self, record: &Record) {
        self.byzantine.extend(newly_byzantine(record));
        if matches!(record.what, EventKind::Healed(_) | EventKind::Life(ProcessState::Up)) {
            self.recovered_at = Some(record.at);
        }
        let Some(who) = record.who else { return };
        match &record.what {
            EventKind::Noted(ProtocolEvent::Suspects(target)) if *target != who => {
                self.suspicions.entry((who, *target)).or_insert((record.at, record.id));
            }
            EventKind::Noted(ProtocolEvent::Trusts(target)) => {
                self.suspicions.remove(&(who, *target));
            }
            EventKind::Life(ProcessState::Down) | EventKind::Booted => {
                self.suspicions.retain(|(by, _), _| *by != who);
            }
            _ => {}
        }
    }
}

/// Returns whether a suspicion is false, which requires both nodes to be running.
fn is_false_suspicion(truth: &GroundTruth, (who, target): (Address, Address)) -> bool {
    let up = |who| truth.member(who).is_some_and(|member| member.life == ProcessState::Up);
    up(who) && up(target)
}

impl Oracle for EventualAccuracy {
    fn kind(&self) -> &'static Kind {
        &KIND
    }

    fn observe(&mut self, record: &Record, truth: &GroundTruth, out: &mut Vec<Signal>) {
        // `wrong_at` is the last time at which a false suspicion was active. If one was active
        // after the previous record (`wrong_now`), it has lasted until this record.
        if self.wrong_now {
            self.wrong_at = Some(record.at);
        }
        self.update_suspicions(record);
        if self.suspicions.is_empty() && self.reported.is_empty() {
            self.wrong_now = false;
            return;
        }
        let byzantine_nodes = &self.byzantine;
        let honest = |(who, target): &(Address, Address)| {
            !byzantine_nodes.contains(who) && !byzantine_nodes.contains(target)
        };
        let wrong = |pair: &(Address, Address)| honest(pair) && is_false_suspicion(truth, *pair);
        let mistakes: Vec<_> = self.suspicions.keys().copied().filter(wrong).collect();
        self.wrong_now = !mistakes.is_empty();
        if self.wrong_now {
            self.wrong_at = Some(record.at);
            let since = mistakes.iter().map(|pair| (*pair, self.suspicions[pair]));
            self.latest_false_suspicion = since.max_by_key(|(_, since)| *since);
        }
        let active = std::mem::take(&mut self.reported);
        for (who, target) in &active {
            if !mistakes.contains(&(*who, *target)) {
                out.push(KIND.cleared(record, Subject::Pair(*who, *target)));
            }
        }
        self.reported = active.into_iter().filter(|pair| mistakes.contains(pair)).collect();
        let stable = truth.stable_for(record.at);
        if stable <= self.within {
            return;
        }
        for (who, target) in mistakes {
            self.missed_recovery = true;
            if self.reported.insert((who, target)) {
                let span = crate::oracles::finding::format_rounded(stable);
                let text =
                    format!("{who} suspects {target}, although there has been no fault for {span}");
                out.push(KIND.raised(record, Subject::Pair(who, target), &[record.id], text));
            }
        }
    }

    fn fork(&self) -> Box<dyn Oracle> {
        Box::new(self.clone())
    }

    fn unforgiven(&self, _: Instant) -> bool {
        self.missed_recovery
    }

    fn stalled(&self, now: Instant) -> bool {
        // False suspicions may come and go, so one that ended recently still counts, unless it
        // ended within the bound of a recovery.
        let is_excused =
            |at: Instant| self.recovered_at.is_some_and(|it| at.since(it) <= self.within);
        let lately = self.wrong_at.is_some_and(|at| now.since(at) < RECENT && !is_excused(at));
        self.missed_recovery || self.wrong_now || lately
    }

    fn unended(&self, now: Instant) -> Option<Finding> {
        let ((who, target), (at, event)) =
            self.latest_false_suspicion.filter(|_| self.stalled(now))?;
        let text = match self.wrong_at {
            Some(until) if !self.wrong_now => {
                format!("{who} suspected {target}, which is running, until {until}")
            }
            _ => format!("{who} still suspects {target}, which is running"),
        };
        Some(KIND.finding(at, event, Subject::Pair(who, target), &[event], text))
    }
}

#[cfg(test)]
mod tests {
    use crate::oracles::State;
    use crate::oracles::test_support::{run_oracles, signals, verdict};
    use crate::sim::Instant;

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
