//! The alert rules, which decide when the learner is paged.

use faultlab_sim::{Instant, Span};

use super::recorder::Recorder;
use super::telemetry::{Alert, Traffic, before, tick_of};
use crate::oncall::Node;

/// The period that an alert looks back.
pub const ALERT_WINDOW: Span = Span::secs(2);
/// No alert fires before this time, while the system starts.
const QUIET_START: Instant = Instant(Span::secs(3).0);
/// The missed health checks, of the eight in a window, that raise an alert.
const MISSES_MIN: u32 = 4;
/// The replication lag, in log entries, that raises an alert.
pub(crate) const LAG_MIN: u32 = 30;
/// The requests per second that raise an alert.
const RATE_MIN: u32 = 100;

/// Lists the alerts that fire at `now`. `ticks` has the clients' traffic in each tick of the run.
pub(super) fn firing(recorder: &Recorder, ticks: &[Traffic], now: Instant) -> Vec<Alert> {
    let mut alerts = Vec::new();
    if now < QUIET_START {
        return alerts;
    }
    let since = before(now, ALERT_WINDOW);
    let nodes = recorder.system.nodes();

    let traffic = Traffic::sum(ticks.iter().skip(tick_of(since)));
    if traffic.is_harmed() {
        alerts.push(Alert::BadRequests(traffic));
    }

    let unhealthy: Vec<Node> =
        nodes.clone().filter(|node| recorder.checks(*node, since).missed() >= MISSES_MIN).collect();
    if !unhealthy.is_empty() {
        alerts.push(Alert::HealthChecks(unhealthy));
    }

    let lagging: Vec<Node> = nodes
        .filter(|node| recorder.vitals(*node, now).is_some_and(|vitals| vitals.behind >= LAG_MIN))
        .collect();
    if !lagging.is_empty() {
        alerts.push(Alert::ReplicationLag(lagging));
    }

    let rate = traffic.started / (ALERT_WINDOW.0 / Span::secs(1).0) as u32;
    if rate >= RATE_MIN {
        alerts.push(Alert::Load(rate));
    }
    alerts
}
