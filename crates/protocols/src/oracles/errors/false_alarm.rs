//! False alarm: a monitor reports a node as unhealthy, although it has no active fault and serves
//! its clients well.
//!
//! If the node has a fault, the report is correct: the fault is masked from clients, but the
//! monitor detects it. Only the simulator's knowledge of the faults distinguishes the two cases.
//! The report is also correct if the node gave the monitor a wrong response, whatever the cause,
//! because clients would get the same response.

use std::collections::BTreeSet;

use faultlab_sim::{Address, ClientReport, EventKind, Instant, Record, Span};

use crate::oracles::display_names::{Headline, Property};
use crate::oracles::state::ground_truth::Member;
use crate::oracles::state::observed_health::{Cell, MonitorConfig};
use crate::oracles::{GroundTruth, Kind, Oracle, Severity, Signal, Subject, Subscriptions};

/// Describes this oracle: the property that it checks, the severity of a violation, and the trace
/// events that it reads.
pub static KIND: Kind = Kind {
    property: "false alarm",
    grade: Severity::Deviation,
    says: "No monitor reports a node as unhealthy if the node has no fault and serves its \
           clients correctly (accuracy, Chandra and Toueg 1996).",
    hears: Subscriptions::VIEWS.and(Subscriptions::PROBES),
    make: |_, _| Box::new(FalseAlarm::default()),
};

/// Display names. The headline is the UI's status text; its number is a priority, lowest first.
pub(crate) static PROPERTY: Property = Property {
    kind: &KIND,
    guarantee: "no false alarm",
    violation: "false alarm",
    is_safety: false,
    class: None,
    headline: Headline::detector(20, "FALSE ALARM", "Its clients are being served."),
};

/// A response that a monitor received to one of its probes.
#[derive(Clone, Copy, Debug)]
struct ProbeResponse {
    monitor: Address,
    at: Instant,
}

/// Tracks the active false alarms.
#[derive(Clone, Debug, Default)]
struct FalseAlarm {
    /// The active false alarms, as (node, monitor) pairs.
    active: BTreeSet<(Address, Address)>,
    /// The latest response. Used to recognise a justified alarm: if a monitor reports a node as
    /// unhealthy at the instant it gets a response, that response was wrong.
    last_response: Option<ProbeResponse>,
}

impl Oracle for FalseAlarm {
    fn kind(&self) -> &'static Kind {
        &KIND
    }

    fn observe(&mut self, record: &Record, truth: &GroundTruth, out: &mut Vec<Signal>) {
        self.clear_ended_alarms(record, truth, out);
        match record.what {
            EventKind::Client(ClientReport::HealthChanged { node, healthy: false, .. }) => {
                self.check_alarm(record, truth, node, out);
            }
            EventKind::Client(ClientReport::Returned { .. }) => {
                self.last_response =
                    record.who.map(|monitor| ProbeResponse { monitor, at: record.at });
            }
            _ => {}
        }
    }

    fn fork(&self) -> Box<dyn Oracle> {
        Box::new(self.clone())
    }
}

impl FalseAlarm {
    /// Clears the alarms of nodes that have left the state `Cell::Alarm`, in which clients see a
    /// node as healthy and a monitor does not.
    fn clear_ended_alarms(&mut self, record: &Record, truth: &GroundTruth, out: &mut Vec<Signal>) {
        let changes = truth.observed_health().changes();
        for change in changes.iter().filter(|change| change.was == Cell::Alarm) {
            if self.active.remove(&(change.node, change.monitor)) {
                out.push(KIND.cleared(record, Subject::Pair(change.node, change.monitor)));
            }
        }
    }

    /// Checks a monitor's report that `node` is unhealthy.
    fn check_alarm(
        &mut self,
        record: &Record,
        truth: &GroundTruth,
        node: Address,
        out: &mut Vec<Signal>,
    ) {
        let Some(monitor) = record.who else { return };
        let mut health_by_monitor = truth.observed_health().of(node);
        let Some((config, health)) =
            health_by_monitor.find(|(config, _)| config.monitor == monitor)
        else {
            return;
        };
        let MonitorConfig { probe, within: detection_time, .. } = *config;

        let serves_clients = health.cell == Cell::Alarm;
        if !serves_clients || self.is_justified(record.at, truth, node, monitor, detection_time) {
            return;
        }

        if self.active.insert((node, monitor)) {
            let text = format!(
                "{monitor} reports {node} as unhealthy ({probe}), but {node} has no fault and \
                 serves its clients"
            );
            out.push(KIND.raised(record, Subject::Pair(node, monitor), &[record.id], text));
        }
    }

    /// Returns whether `monitor` is right to report `node` as unhealthy at `now`.
    fn is_justified(
        &self,
        now: Instant,
        truth: &GroundTruth,
        node: Address,
        monitor: Address,
        detection_time: Span,
    ) -> bool {
        let is_up = truth.member(node).is_some_and(Member::is_up);
        if !is_up {
            return true;
        }
        // A monitor takes up to `detection_time` to react, so a fault that was healed within that
        // time still justifies the alarm.
        let had_recent_fault = truth.affected_within(node, now, detection_time);
        let gave_wrong_response = self
            .last_response
            .is_some_and(|response| response.monitor == monitor && response.at == now);
        had_recent_fault || gave_wrong_response
    }
}

#[cfg(test)]
mod tests {
    use crate::oracles::test_support::signals;

    #[test]
    fn unhealthy_report_without_a_fault_is_a_false_alarm() {
        let script = "0 m1 watches ping 700; 100 c1 saw n1 20; 200 m1 judges n1 ill; \
                     900 m1 judges n1 well";
        assert_eq!(
            signals("false alarm", 3, script),
            [
                "0.200s + n1 and m1: m1 reports n1 as unhealthy (ping), but n1 has no fault and \
                 serves its clients",
                "0.900s - n1 and m1",
            ]
        );
    }

    #[test]
    fn a_fault_that_is_masked_is_no_false_alarm() {
        for script in [
            "0 m1 watches ping 700; 50 n1 down; 200 m1 judges n1 ill",
            "0 m1 watches ping 700; 50 f1 targets n1; 200 m1 judges n1 ill",
            "0 m1 watches ping 700; 50 f1 targets n1; 150 f1 healed; 200 m1 judges n1 ill",
            "0 m1 watches ping 700; 50 c1 missed n1; 60 c1 missed n1; 200 m1 judges n1 ill",
        ] {
            assert_eq!(signals("false alarm", 3, script), Vec::<String>::new(), "{script}");
        }
    }

    #[test]
    fn unhealthy_report_after_a_wrong_response_is_justified() {
        let wrong = "0 m1 watches deep 700; 200 m1 calls 1 read 9; 210 m1 returns 1 nothing; ";
        let judged =
            |at| signals("false alarm", 3, &format!("{wrong} {at} m1 judges n1 ill")).len();
        assert_eq!((judged(210), judged(400)), (0, 1), "only the first is judged by the answer");
    }

    #[test]
    fn fault_healed_before_the_probe_does_not_justify_an_alarm() {
        let late = "0 m1 watches ping 700; 50 f1 targets n1; 150 f1 healed; 900 m1 judges n1 ill";
        assert_eq!(signals("false alarm", 3, late).len(), 1);
    }
}
