//! Gray failure: clients see a node as unhealthy, while a monitor keeps reporting it as healthy.
//!
//! An ordinary crash also passes through this state until it is detected. The oracle therefore
//! reports only a failed or slow attempt that ends after the monitor would have detected a crash.
//!
//! An *attempt* is one try of a client's request at one node. `Cell` is the combination of the
//! clients' and one monitor's view of a node, and `Cell::Gray` is the combination above.

use std::collections::BTreeSet;

use faultlab_sim::{Address, ClientReport, EventKind, Record};

use crate::oracles::display_names::{Headline, Property};
use crate::oracles::finding::format_rounded;
use crate::oracles::state::observed_health::{Cell, MonitorConfig};
use crate::oracles::{GroundTruth, Kind, Oracle, Severity, Signal, Subject, Subscriptions};

/// Describes this oracle: the property that it checks, the severity of a violation, and the trace
/// events that it reads.
pub static KIND: Kind = Kind {
    property: "gray failure",
    grade: Severity::Deviation,
    says: "No node fails requests while a monitor reports it as healthy, for longer than the \
           monitor takes to detect a crash (differential observability, Huang et al. 2017).",
    hears: Subscriptions::VIEWS,
    make: |_, _| Box::new(GrayFailure::default()),
};

/// Display names. The headline is the UI's status text; its number is a priority, lowest first.
pub(crate) static PROPERTY: Property = Property {
    kind: &KIND,
    guarantee: "no gray failure",
    violation: "gray failure",
    is_safety: false,
    class: None,
    headline: Headline::ongoing(140, "GRAY", "Health checks still pass."),
};

/// Tracks the active gray failures as (node, monitor) pairs.
#[derive(Clone, Debug, Default)]
struct GrayFailure {
    active: BTreeSet<(Address, Address)>,
}

impl Oracle for GrayFailure {
    fn kind(&self) -> &'static Kind {
        &KIND
    }

    fn observe(&mut self, record: &Record, truth: &GroundTruth, out: &mut Vec<Signal>) {
        let observed_health = truth.observed_health();
        // Clear the findings of the nodes on which clients and monitor no longer disagree this way.
        for change in observed_health.changes().iter().filter(|change| change.was == Cell::Gray) {
            if self.active.remove(&(change.node, change.monitor)) {
                out.push(KIND.cleared(record, Subject::Pair(change.node, change.monitor)));
            }
        }

        if let EventKind::Client(ClientReport::Saw(attempt)) = &record.what
            && observed_health.is_bad(attempt)
        {
            self.check_node(record, truth, attempt.node, out);
        }
    }

    fn fork(&self) -> Box<dyn Oracle> {
        Box::new(self.clone())
    }
}

impl GrayFailure {
    /// Handles a failed or slow attempt at `node`. Raises a finding for each monitor that has
    /// disagreed with the clients for as long as it takes to detect a crash.
    fn check_node(
        &mut self,
        record: &Record,
        truth: &GroundTruth,
        node: Address,
        out: &mut Vec<Signal>,
    ) {
        let observed_health = truth.observed_health();
        for (config, health) in observed_health.of(node) {
            if health.cell != Cell::Gray {
                continue;
            }
            let MonitorConfig { monitor, probe, within: detection_time } = *config;
            let gray_for = record.at.since(health.since);
            if gray_for < detection_time || self.active.contains(&(node, monitor)) {
                continue;
            }
            self.active.insert((node, monitor));

            let attempts = observed_health.users(node);
            let text = format!(
                "{} of {} requests to {node} failed or were slow, but {monitor} ({probe}) has \
                 reported it as healthy for {}",
                attempts.bad,
                attempts.all,
                format_rounded(gray_for)
            );
            let evidence = [health.began, record.id];
            out.push(KIND.raised(record, Subject::Pair(node, monitor), &evidence, text));
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::oracles::test_support::signals;

    /// A test-trace prefix that declares a monitor, m1, which detects a crashed node within 700 ms.
    const WATCH: &str = "0 m1 watches ping 700; ";

    #[test]
    fn failures_past_the_detection_time_are_gray_until_detected() {
        let script = "100 c1 missed n1; 200 c1 missed n1; 500 c2 missed n1; 900 c1 saw n1 20; \
                     901 c1 missed n1; 950 c1 missed n1; 1300 m1 judges n1 ill";
        assert_eq!(
            signals("gray failure", 3, &format!("{WATCH}{script}")),
            [
                "0.901s + n1 and m1: 4 of 5 requests to n1 failed or were slow, but m1 (ping) \
                 has reported it as healthy for 701 ms",
                "1.300s - n1 and m1",
            ]
        );
    }

    #[test]
    fn a_crash_that_is_detected_in_time_is_not_gray() {
        let script = "100 c1 missed n1; 200 c1 missed n1; 700 m1 judges n1 ill; 901 c1 missed n1";
        let script = format!("{WATCH}{script}");
        assert_eq!(signals("gray failure", 3, &script), Vec::<String>::new());
    }

    #[test]
    fn isolated_and_old_failures_are_ignored() {
        let script = "100 c1 missed n1; 2200 c1 missed n1; 2300 c1 saw n2 20; 3200 c1 saw n1 249; \
                     4300 c1 saw n1 251";
        let script = format!("{WATCH}{script}");
        assert_eq!(signals("gray failure", 3, &script), Vec::<String>::new());
    }

    #[test]
    fn slow_responses_are_gray_until_latency_recovers() {
        let script = "100 c1 saw n2 300; 200 c1 saw n2 300; 1000 c1 saw n2 300; 3100 c1 saw n2 20";
        let lines = signals("gray failure", 3, &format!("{WATCH}{script}"));
        assert_eq!(lines.len(), 2, "{lines:?}");
        assert_eq!(lines[1], "3.100s - n2 and m1");
    }

    #[test]
    fn a_node_is_gray_to_one_monitor_and_not_to_another() {
        let script = "0 m2 watches deep 700; 100 c1 missed n1; 200 c1 missed n1; \
                     600 m2 judges n1 ill; 1000 c1 missed n1";
        let lines = signals("gray failure", 3, &format!("{WATCH}{script}"));
        assert_eq!(lines.len(), 1, "{lines:?}");
        assert!(lines[0].starts_with("1.000s + n1 and m1: "));
    }
}
