//! The alert rules, which decide when the learner is paged.

use super::recorder::Recorder;
use super::telemetry::{Alert, Traffic, before, tick_of};
use crate::oncall::Node;
use crate::sim::{Instant, Span};

/// The period that an alert looks back.
pub(crate) const ALERT_WINDOW: Span = Span::secs(2);
/// No alert fires before this time, while the system starts.
const QUIET_START: Instant = Instant(Span::secs(3).0);
/// The missed health checks, of the eight in a window, that raise an alert.
const MISSES_MIN: u32 = 4;
/// The replication lag, in log entries, that raises an alert.
pub(crate) const LAG_MIN: u32 = 30;
/// The requests per second that raise an alert.
const RATE_MIN: u32 = 100;

pub(super) fn firing(recorder: &Recorder, traffic: &[Traffic], now: Instant) -> Vec<Alert> {
    if now < QUIET_START {
        return Vec::new();
    }
    let since = before(now, ALERT_WINDOW);
    let traffic = Traffic::sum(traffic.iter().skip(tick_of(since)));
    let nodes = |holds: &dyn Fn(Node) -> bool| -> Option<Vec<Node>> {
        let nodes: Vec<Node> = recorder.system.nodes().filter(|node| holds(*node)).collect();
        (!nodes.is_empty()).then_some(nodes)
    };
    let unhealthy = nodes(&|node| recorder.checks(node, since).missed() >= MISSES_MIN);
    let lagging = nodes(&|node| recorder.vitals(node, now).is_some_and(|it| it.behind >= LAG_MIN));
    let rate = traffic.started / (ALERT_WINDOW.0 / Span::secs(1).0) as u32;
    let alerts = [
        traffic.is_harmed().then_some(Alert::BadRequests(traffic)),
        unhealthy.map(Alert::HealthChecks),
        lagging.map(Alert::ReplicationLag),
        (rate >= RATE_MIN).then_some(Alert::Load(rate)),
    ];
    alerts.into_iter().flatten().collect()
}
