//! Estimates the danger of stopping or replacing a node, so that the dashboard can warn of it.
//!
//! It uses only what the dashboard shows, so the warning cannot reveal the hidden fault.

use faultlab_sim::Span;

use super::investigation::Dashboard;
use super::mitigation::{Action, includes, is_stopped};
use super::observe::alerts::{ALERT_WINDOW, LAG_MIN};
use super::observe::telemetry::{NodeMetrics, Telemetry, before};
use super::{Node, System};

/// The number of latest monitoring ticks whose health checks count.
const RECENT_TICKS: usize = 2;
/// The difference in the percentage of failed calls that chance does not explain.
const ERROR_GAP_MIN: u32 = 15;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Risk {
    /// The learner has erased every other replica, and none is rebuilt yet.
    LastCopy,
    /// The store works, but only this many other replicas look healthy.
    Quorum(usize),
    /// The store has no quorum, so the node may hold writes that no reachable replica has.
    NoQuorum,
    /// The node may be the last healthy instance of its service.
    LastInstance,
}

/// Returns the risk of stopping or replacing `node` now, if there is one.
pub fn of(dashboard: &Dashboard, node: Node) -> Option<Risk> {
    // No action on such a node is possible.
    if dashboard.is_rebuilding(node) {
        return None;
    }
    match dashboard.telemetry.system {
        System::Store => of_replica(dashboard, node),
        System::Services => of_instance(dashboard, node),
    }
}

/// Returns the worst risk of stopping a replica of the Raft store.
fn of_replica(dashboard: &Dashboard, node: Node) -> Option<Risk> {
    let telemetry = &dashboard.telemetry;
    let healthy_peers = healthy_peer_count(dashboard, node);
    // A node that has been erased itself holds no last copy.
    if has_last_copy(dashboard, node) && !is_erased(dashboard, node) {
        Some(Risk::LastCopy)
    } else if !is_serving(telemetry) && telemetry.leader().is_none() {
        Some(Risk::NoQuorum)
    } else if healthy_peers < telemetry.system.peers_needed() {
        Some(Risk::Quorum(healthy_peers))
    } else {
        None
    }
}

/// Returns the risk of stopping one of the two instances of a service.
fn of_instance(dashboard: &Dashboard, node: Node) -> Option<Risk> {
    if has_last_copy(dashboard, node) {
        return Some(Risk::LastCopy);
    }
    let telemetry = &dashboard.telemetry;
    let metrics = telemetry.node(node);
    let peer = telemetry.system.peers(node)[0];

    // Warn if the peer cannot take over, unless this instance is out already: either the learner
    // has stopped it, or it reports no metrics and no request is served.
    let is_needed = !looks_healthy(dashboard, peer) || serves_worse(telemetry.node(peer), metrics);
    let is_running = !is_stopped(&dashboard.actions, node, telemetry.now);
    let may_be_working = is_serving(telemetry) || metrics.vitals.is_some();
    (is_needed && is_running && may_be_working).then_some(Risk::LastInstance)
}

/// Returns whether `node` stores data, and all its peers are erased and not yet healthy again.
fn has_last_copy(dashboard: &Dashboard, node: Node) -> bool {
    let system = dashboard.telemetry.system;
    system.has_data(node)
        && system.peers(node).into_iter().all(|peer| is_erased(dashboard, peer))
        && healthy_peer_count(dashboard, node) == 0
}

fn is_erased(dashboard: &Dashboard, node: Node) -> bool {
    includes(&dashboard.actions, Action::Replace(node))
}

/// Returns whether any request of the last second has ended without failing.
fn is_serving(telemetry: &Telemetry) -> bool {
    let traffic = telemetry.traffic_since(before(telemetry.now, Span::secs(1)));
    traffic.ended() > traffic.failed
}

fn healthy_peer_count(dashboard: &Dashboard, node: Node) -> usize {
    let peers = dashboard.telemetry.system.peers(node);
    peers.into_iter().filter(|peer| looks_healthy(dashboard, *peer)).count()
}

/// Returns whether the node has missed at most one recent health check, reports no large
/// replication lag, and is neither stopped nor restarting repeatedly.
fn looks_healthy(dashboard: &Dashboard, node: Node) -> bool {
    let metrics = dashboard.telemetry.node(node);
    let recent_ticks = metrics.history.iter().rev().take(RECENT_TICKS);
    let missed_checks: u32 = recent_ticks.map(|tick| tick.checks.missed()).sum();
    let is_caught_up = metrics.vitals.is_some_and(|vitals| vitals.behind < LAG_MIN);
    missed_checks <= 1
        && is_caught_up
        && !is_stopped(&dashboard.actions, node, dashboard.telemetry.now)
        && !may_be_crash_looping(dashboard, node)
}

/// Returns whether the node has restarted lately, other than once by the learner's action.
fn may_be_crash_looping(dashboard: &Dashboard, node: Node) -> bool {
    let now = dashboard.telemetry.now;
    let metrics = dashboard.telemetry.node(node);
    let has_restarted = metrics.restarts.last().is_some_and(|at| now.since(*at) < ALERT_WINDOW);

    let since = before(now, ALERT_WINDOW);
    let has_learner_acted = dashboard
        .actions
        .iter()
        .any(|timed| timed.action.node() == Some(node) && timed.at >= since);
    let is_deliberate = has_learner_acted && metrics.restarts_since(since) == 1;
    has_restarted && !is_deliberate
}

/// Returns whether `instance` fails or delays clearly more calls than `other`, its peer. Both share
/// any errors and delays from downstream, so only the difference counts.
fn serves_worse(instance: &NodeMetrics, other: &NodeMetrics) -> bool {
    let has_more_errors = error_percent(instance) >= error_percent(other) + ERROR_GAP_MIN;
    let is_slower = instance.is_slow() && !other.is_slow();
    has_more_errors || is_slower
}

fn error_percent(metrics: &NodeMetrics) -> u32 {
    (metrics.calls.missed() * 100).checked_div(metrics.calls.total).unwrap_or(0)
}
