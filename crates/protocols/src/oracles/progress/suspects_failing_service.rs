//! Service completeness: if requests keep failing, the failure detector suspects some node.
//!
//! A heartbeat-based detector does not guarantee this, although its users often assume that it
//! does. A node that sends heartbeats but serves no requests looks healthy to the detector and
//! unhealthy to clients. This differential observability defines a gray failure.

use std::collections::BTreeSet;

use faultlab_sim::{
    Address, ClientReport, EventKind, Instant, ProcessState, ProtocolEvent, Record, Span,
};

use super::{RECENT, TimedEvent};
use crate::oracles::display_names::{Headline, Property};
use crate::oracles::{Bounds, GroundTruth, Kind, Oracle, Severity, Signal, Subject, Subscriptions};

/// Describes this oracle: the property that it checks, the severity of a violation, and the trace
/// events that it reads.
pub static KIND: Kind = Kind {
    property: "service completeness",
    grade: Severity::Stall,
    says: "If requests keep failing for longer than the bound, the failure detector suspects a \
           node (otherwise it is a gray failure: Huang et al. 2017).",
    hears: Subscriptions::SUSPICIONS.and(Subscriptions::CALLS).and(Subscriptions::LIVES),
    make: |bounds, _| Box::new(ServiceCompleteness::new(bounds)),
};

/// If several status headlines of one group apply at once, the one with the lowest rank is shown.
const HEADLINE_RANK: u8 = 190;

pub(crate) static PROPERTY: Property = Property {
    kind: &KIND,
    guarantee: "service completeness",
    violation: "undetected outage",
    is_safety: false,
    class: None,
    headline: Headline::ongoing(
        HEADLINE_RANK,
        "UNDETECTED",
        "The failure detector has missed an outage.",
    ),
};

/// Tracks how long requests have been failing while no node was suspected.
#[derive(Clone, Debug)]
struct ServiceCompleteness {
    bound: Span,
    /// The current suspicions, as (observer, target).
    suspicions: BTreeSet<(Address, Address)>,
    /// The first timeout of the current series. A gap of `RECENT` or a suspicion ends a series.
    failing_since: Option<TimedEvent>,
    last_failure_at: Instant,
    /// Whether the outage has been reported, and no node has been suspected since.
    has_active_finding: bool,
    /// Whether an outage has ever been reported. This decides the verdict.
    was_violated: bool,
}

impl ServiceCompleteness {
    fn new(bounds: &Bounds) -> ServiceCompleteness {
        ServiceCompleteness {
            bound: bounds.progress_within,
            suspicions: BTreeSet::new(),
            failing_since: None,
            last_failure_at: Instant::ZERO,
            has_active_finding: false,
            was_violated: false,
        }
    }

    /// Adds a timeout to the current series, and reports the series once it has lasted for the
    /// bound.
    fn record_failed_request(&mut self, record: &Record, out: &mut Vec<Signal>) {
        let now = record.at;
        if now.since(self.last_failure_at) >= RECENT {
            self.failing_since = None;
        }
        self.last_failure_at = now;
        let first = *self.failing_since.get_or_insert(TimedEvent::of(record));

        let since = first.at;
        if now.since(since) >= self.bound && !self.has_active_finding {
            self.has_active_finding = true;
            self.was_violated = true;
            let text =
                format!("requests have been failing since {since}, but no node is suspected");
            out.push(KIND.raised(record, Subject::World, &[first.event, record.id], text));
        }
    }
}

impl Oracle for ServiceCompleteness {
    fn kind(&self) -> &'static Kind {
        &KIND
    }

    fn observe(&mut self, record: &Record, _: &GroundTruth, out: &mut Vec<Signal>) {
        match (&record.what, record.who) {
            (EventKind::Noted(ProtocolEvent::Suspects(target)), Some(node)) => {
                self.suspicions.insert((node, *target));
            }
            (EventKind::Noted(ProtocolEvent::Trusts(target)), Some(node)) => {
                self.suspicions.remove(&(node, *target));
            }
            // A node forgets its suspicions when it crashes or boots.
            (EventKind::StateChanged(ProcessState::Down) | EventKind::Booted, Some(node)) => {
                self.suspicions.retain(|(observer, _)| *observer != node);
            }
            (EventKind::Client(ClientReport::Abandoned { .. }), _)
                if self.suspicions.is_empty() =>
            {
                self.record_failed_request(record, out);
            }
            _ => {}
        }

        // Any suspicion satisfies the property, whichever node it is about.
        if !self.suspicions.is_empty() {
            self.failing_since = None;
            if self.has_active_finding {
                self.has_active_finding = false;
                out.push(KIND.cleared(record, Subject::World));
            }
        }
    }

    fn fork(&self) -> Box<dyn Oracle> {
        Box::new(self.clone())
    }

    fn stalled(&self, _: Instant) -> bool {
        self.was_violated
    }
}

#[cfg(test)]
mod tests {
    use crate::oracles::State;
    use crate::oracles::test_support::{signals, verdict};

    const CALLS: &str = "0 c1 calls 1 read 1; 0 c1 calls 2 read 1; 0 c1 calls 3 read 1; \
                         1000 c1 gives-up 1; 2000 c1 gives-up 2; ";

    #[test]
    fn calls_that_fail_for_the_bound_while_all_are_trusted_are_a_gray_failure() {
        let script = format!("{CALLS} 3000 c1 gives-up 3; 3500 n1 suspects n2");
        assert_eq!(
            signals("service completeness", 3, &script),
            [
                "3.000s + the cluster: requests have been failing since 1.000s, but no node is \
                 suspected",
                "3.500s - the cluster",
            ]
        );
        assert_eq!(verdict("service completeness", 3, &script, 9_000), State::Stalled);
    }

    #[test]
    fn timely_suspicion_or_isolated_failures_are_allowed() {
        let seen = format!("{CALLS} 2500 n1 suspects n2; 3000 c1 gives-up 3");
        assert_eq!(verdict("service completeness", 3, &seen, 9_000), State::Held);
        let rare = format!("{CALLS} 4000 c1 gives-up 3");
        assert_eq!(verdict("service completeness", 3, &rare, 9_000), State::Held);
    }
}
