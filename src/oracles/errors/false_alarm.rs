//! False alarm: a monitor reports a node as unhealthy, although it has no active fault and serves
//! its clients well.
//!
//! If the node has a fault, the report is correct: the fault is masked from clients, but the
//! monitor detects it. Only the ground truth distinguishes the two cases. The report is also
//! correct if the node gave the monitor a wrong response, whatever the cause, because clients would
//! get the same response.

use std::collections::BTreeSet;

use crate::oracles::display_names::{Headline, Property};
use crate::oracles::state::observed_health::Cell;
use crate::oracles::{GroundTruth, Kind, Oracle, Severity, Signal, Subject, Subscriptions};
use crate::sim::{Address, ClientReport, EventKind, Instant, ProcessState, Record};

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

pub(crate) static PROPERTY: Property = Property {
    kind: &KIND,
    guarantee: "no false alarm",
    violation: "false alarm",
    is_safety: false,
    class: None,
    headline: Headline::detector(20, "FALSE ALARM", "Its clients are being served."),
};

/// Tracks the active false alarms as (node, monitor) pairs.
#[derive(Clone, Debug, Default)]
struct FalseAlarm {
    active: BTreeSet<(Address, Address)>,
    /// Recipient and time of the latest response. Used to recognise a justified alarm: if a monitor
    /// reports a node as unhealthy at the instant it gets a response, that response was wrong.
    last_response: Option<(Address, Instant)>,
}

impl Oracle for FalseAlarm {
    fn kind(&self) -> &'static Kind {
        &KIND
    }

    fn observe(&mut self, record: &Record, truth: &GroundTruth, out: &mut Vec<Signal>) {
        let views = truth.observed_health();
        for change in views.changes().iter().filter(|change| change.was == Cell::Alarm) {
            if self.active.remove(&(change.node, change.monitor)) {
                out.push(KIND.cleared(record, Subject::Pair(change.node, change.monitor)));
            }
        }
        let now = record.who.map(|who| (who, record.at));
        let node = match record.what {
            EventKind::Client(ClientReport::Judged { node, healthy: false, .. }) => node,
            EventKind::Client(ClientReport::Returned { .. }) => {
                self.last_response = now;
                return;
            }
            _ => return,
        };
        let found =
            views.of(node).find(|(monitor_config, _)| Some(monitor_config.monitor) == record.who);
        let Some((monitor_config, active)) = found else { return };
        let is_up = truth.member(node).is_some_and(|member| member.life == ProcessState::Up);
        let free = is_up
            && !truth.held_within(node, record.at, monitor_config.within)
            && now != self.last_response;
        if active.cell == Cell::Alarm && free && self.active.insert((node, monitor_config.monitor))
        {
            let (monitor, probe) = (monitor_config.monitor, monitor_config.probe);
            let text = format!(
                "{monitor} reports {node} as unhealthy ({probe}), but {node} has no fault and \
                 serves its clients"
            );
            out.push(KIND.raised(record, Subject::Pair(node, monitor), &[record.id], text));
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
