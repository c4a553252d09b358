//! The danger in stopping or replacing a node, as far as the dashboard shows it.

use super::investigation::Dashboard;
use super::mitigation::{Action, is_stopped};
use super::observe::alerts::{ALERT_WINDOW, LAG_MIN};
use super::observe::telemetry::{NodeMetrics, before};
use super::system::SLO;
use super::{Node, System};
use crate::sim::Span;

/// The latest ticks whose health checks count.
const TICKS: usize = 2;
/// The difference in the percentage of failed calls that chance does not explain.
const ERRORS_MIN: u32 = 15;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Risk {
    /// The learner has erased every other replica, and none is rebuilt yet.
    LastCopy,
    /// The store works, but only this many other replicas look healthy.
    Quorum(usize),
    /// The store has no quorum, so the node may hold writes that no reachable replica has.
    NoQuorum,
    LastInstance,
}

fn looks_healthy(seen: &Dashboard, node: Node) -> bool {
    let (now, metrics) = (seen.telemetry.now, seen.telemetry.node(node));
    let missed: u32 = metrics.history.iter().rev().take(TICKS).map(|it| it.checks.missed()).sum();
    !is_stopped(&seen.actions, node, now)
        && missed <= 1
        && metrics
            .restarts
            .last()
            .is_none_or(|at| now.since(*at) >= ALERT_WINDOW || is_own(seen, node))
        && metrics.vitals.is_some_and(|it| it.behind < LAG_MIN)
}

/// Returns whether the learner caused the node's only recent start, which is then no crash loop.
fn is_own(seen: &Dashboard, node: Node) -> bool {
    let since = before(seen.telemetry.now, ALERT_WINDOW);
    let starts = seen.telemetry.node(node).restarts.iter().filter(|at| **at >= since).count();
    let is_recent = |(at, it): &(_, Action)| it.node() == Some(node) && *at >= since;
    starts == 1 && seen.actions.iter().any(is_recent)
}

/// Compares two instances of one service, which share any errors and delays from further down.
fn serves_worse(one: &NodeMetrics, other: &NodeMetrics) -> bool {
    let errors = |it: &NodeMetrics| (it.calls.missed() * 100).checked_div(it.calls.of).unwrap_or(0);
    errors(one) >= errors(other) + ERRORS_MIN || one.p99 > Some(SLO) && other.p99 <= Some(SLO)
}

pub(crate) fn of(seen: &Dashboard, node: Node) -> Option<Risk> {
    // No action on such a node is possible.
    if seen.is_rebuilding(node) {
        return None;
    }

    let (telemetry, system) = (&seen.telemetry, seen.telemetry.system);
    let peers = system.peers(node);
    let healthy = peers.iter().filter(|it| looks_healthy(seen, **it)).count();
    let is_running = !is_stopped(&seen.actions, node, telemetry.now);
    let traffic = telemetry.traffic_since(before(telemetry.now, Span::secs(1)));
    let is_serving = traffic.ended() > traffic.failed;
    let is_erased = |it: &Node| seen.actions.iter().any(|(_, done)| *done == Action::Replace(*it));
    let is_last_copy = system.has_data(node) && peers.iter().all(is_erased) && healthy == 0;
    if system == System::Services && !is_last_copy {
        let may_work = is_serving || telemetry.node(node).vitals.is_some();
        let is_alone = healthy == 0 || serves_worse(telemetry.node(peers[0]), telemetry.node(node));
        return (is_alone && is_running && may_work).then_some(Risk::LastInstance);
    }
    if is_last_copy && (system == System::Services || !is_erased(&node)) {
        Some(Risk::LastCopy)
    } else if !is_serving && telemetry.leader().is_none() {
        Some(Risk::NoQuorum)
    } else {
        (healthy < system.peers_needed()).then_some(Risk::Quorum(healthy))
    }
}
