//! The health of each node as observed by users and by each monitor.
//!
//! A gray failure is a disagreement between two views of a node (Huang et al. 2017): it is
//! unhealthy to users but healthy to the monitor. Both views are derived from client and monitor
//! reports, never from ground truth. They combine into four states, and the time spent in each is
//! tracked.

use std::collections::{BTreeSet, VecDeque};

#[doc(hidden)]
pub use crate::compat::types::oracles_state_observed_health::*;
use crate::oracles::failures::windowed_slos::BaselineLatency;
use crate::sim::{Address, ClientReport, EventId, EventKind, Instant, Record, Sample, Span};

/// How long a user's request attempt counts towards the health of the node that it was sent to.
pub const LATELY: Span = Span::secs(2);
/// Minimum number of recent attempts that must be late or unanswered for a node to count as
/// unhealthy. A single one may be noise.
pub const BAD_MIN: u32 = 2;
/// Minimum percentage of recent attempts that must be late or unanswered for a node to count as
/// unhealthy.
pub const BAD_PERCENT: u32 = 1;

/// A node's health state, which combines the users' view with one monitor's view. The two can
/// differ (differential observability).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Cell {
    /// Both users and the monitor see the node as healthy: there is no fault, or it is latent.
    #[default]
    Well,
    /// Healthy to users, unhealthy to the monitor: a false alarm or a masked fault.
    Alarm,
    /// Unhealthy to users, healthy to the monitor: a gray failure.
    Gray,
    /// Both users and the monitor see the node as unhealthy: a detected failure.
    Detected,
}

impl Cell {
    /// All four health states, in the order of the table in Huang et al. 2017.
    pub const ALL: [Cell; 4] = [Cell::Well, Cell::Alarm, Cell::Gray, Cell::Detected];

    const fn of(unhealthy_to_users: bool, unhealthy_to_monitor: bool) -> Cell {
        match (unhealthy_to_users, unhealthy_to_monitor) {
            (false, false) => Cell::Well,
            (false, true) => Cell::Alarm,
            (true, false) => Cell::Gray,
            (true, true) => Cell::Detected,
        }
    }

    /// Returns the display label.
    pub const fn word(self) -> &'static str {
        match self {
            Cell::Well => "well",
            Cell::Alarm => "masked or false alarm",
            Cell::Gray => "gray",
            Cell::Detected => "detected",
        }
    }
}

/// Counts of the recent request attempts that users sent to one node.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct Users {
    /// Number of recent request attempts that have ended, successfully or not.
    pub all: u32,
    /// Number of attempts with no response or a late one.
    pub bad: u32,
}

impl Users {
    /// Returns whether users see the node as unhealthy, because too many of their recent attempts
    /// were late or unanswered. A node with no traffic counts as healthy.
    pub const fn find_ill(self) -> bool {
        self.bad >= BAD_MIN && self.bad as u64 * 100 >= self.all as u64 * BAD_PERCENT as u64
    }

    /// Counts one request attempt. `bad` means that its response was late or missing.
    pub const fn add(&mut self, bad: bool) {
        self.all += 1;
        self.bad += bad as u32;
    }
}

/// Returns whether an attempt received no response or a late one.
pub fn is_bad(sample: &Sample, on_time: Span) -> bool {
    !sample.answered || sample.took > on_time
}

/// A health monitor's configuration, as the monitor reports it in the trace.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct MonitorConfig {
    /// The monitor's address.
    pub monitor: Address,
    /// The type of health probe that the monitor sends.
    pub probe: &'static str,
    /// Maximum time that the monitor takes to mark an unresponsive node unhealthy.
    pub within: Span,
}

/// The observed health of one node with respect to one monitor.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct NodeHealth {
    /// The node's current health state, which combines the users' view and the monitor's.
    pub cell: Cell,
    /// Time at which the node entered the current state.
    pub since: Instant,
    /// The trace record at which the node entered the current state.
    pub began: EventId,
    /// Whether the monitor considers the node unhealthy.
    pub ill: bool,
    /// Time spent in each state before `since`, in the order of `Cell::ALL`.
    time_in_state: [Span; 4],
}

impl NodeHealth {
    /// Returns the total time spent in `cell` up to `now`.
    pub fn time_in(&self, cell: Cell, now: Instant) -> Span {
        let here = if cell == self.cell { now.since(self.since) } else { Span::ZERO };
        self.time_in_state[cell as usize] + here
    }
}

/// A transition in a node's observed health.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Change {
    /// The monitor that this transition applies to. A node has a separate health state for each
    /// monitor.
    pub monitor: Address,
    pub node: Address,
    /// The node's health state before the transition.
    pub was: Cell,
    /// The node's health state after the transition.
    pub is: Cell,
}

/// The observed health of all nodes. Nothing is tracked in a run without monitors.
#[derive(Clone, Debug)]
pub struct ObservedHealth {
    on_time: Span,
    nodes: u16,
    monitors: Vec<MonitorConfig>,
    /// Recent request attempts, oldest first, as (time, node index, whether the response was late
    /// or missing).
    window: VecDeque<(Instant, u16, bool)>,
    users: Vec<Users>,
    /// One entry per monitor and node, at index `monitor * nodes + node`.
    health_records: Vec<NodeHealth>,
    changes: Vec<Change>,
    /// The latency baselines of a service graph, in which the clients also act as monitors. `None`
    /// for other protocols.
    services: Option<ServiceBaselines>,
}

/// The baseline against which the health of a service graph's instances is judged. Services have no
/// common latency bound, and may fail some requests even without a fault.
#[derive(Clone, Debug, Default)]
struct ServiceBaselines {
    has_fault: bool,
    baseline_latencies: Vec<BaselineLatency>,
    /// The (client, instance) pairs in which the client has called the instance at least once.
    called: BTreeSet<(Address, Address)>,
}

/// Minimum percentage of recent attempts that must be late or unanswered for a service instance to
/// count as unhealthy.
const SERVICE_BAD_PERCENT: u32 = 10;

impl ObservedHealth {
    /// Creates a tracker for `nodes` nodes. A response slower than `on_time` counts as late.
    pub fn new(nodes: u16, on_time: Span) -> ObservedHealth {
        ObservedHealth {
            on_time,
            nodes,
            monitors: Vec::new(),
            window: VecDeque::new(),
            users: Vec::new(),
            health_records: Vec::new(),
            changes: Vec::new(),
            services: None,
        }
    }

    /// Updates the state with one trace record.
    #[inline]
    pub fn observe(&mut self, record: &Record) {
        self.changes.clear();
        if let (EventKind::Injected(_), Some(services)) = (&record.what, &mut self.services) {
            services.has_fault = true;
            services.baseline_latencies.iter_mut().for_each(BaselineLatency::freeze);
        }
        let (EventKind::Client(note), Some(who)) = (&record.what, record.who) else { return };
        match note {
            ClientReport::Watches { probe, within } => self.register_monitor(who, probe, *within),
            ClientReport::Saw(sample) if !self.monitors.is_empty() => {
                self.expire(record);
                let Some(index) = self.node_index(sample.node) else { return };
                let bad = self.is_bad(sample);
                if let Some(services) = &mut self.services {
                    services.called.insert((who, sample.node));
                    if sample.answered {
                        services.baseline_latencies[index].is_exceeded(sample.took);
                    }
                }
                self.window.push_back((record.at, index as u16, bad));
                self.users[index].add(bad);
                self.update_health_states(index, record);
            }
            ClientReport::Judged { node, healthy, .. } => {
                self.expire(record);
                let observer = self.monitors.iter().position(|observer| observer.monitor == who);
                let (Some(observer), Some(index)) = (observer, self.node_index(*node)) else {
                    return;
                };
                self.health_records[observer * usize::from(self.nodes) + index].ill = !healthy;
                self.update_health_states(index, record);
            }
            _ => {}
        }
    }

    fn register_monitor(&mut self, monitor: Address, probe: &'static str, within: Span) {
        if self.monitors.iter().any(|observer| observer.monitor == monitor) {
            return;
        }
        let count = usize::from(self.nodes);
        if self.users.is_empty() {
            self.users = std::iter::repeat_n(Users::default(), count).collect();
        }
        if matches!(monitor, Address::Client(_)) {
            let baseline_latencies = vec![BaselineLatency::default(); count];
            self.services =
                Some(ServiceBaselines { baseline_latencies, ..ServiceBaselines::default() });
        }
        self.monitors.push(MonitorConfig { monitor, probe, within });
        self.health_records.extend(std::iter::repeat_n(NodeHealth::default(), count));
    }

    fn node_index(&self, node: Address) -> Option<usize> {
        let index = usize::from(node.node()?.checked_sub(1)?);
        (index < usize::from(self.nodes)).then_some(index)
    }

    /// Drops attempts that have left the sliding window.
    fn expire(&mut self, record: &Record) {
        while let Some(&(at, index, bad)) = self.window.front() {
            if record.at.since(at) <= LATELY {
                return;
            }
            self.window.pop_front();
            let index = usize::from(index);
            let users = &mut self.users[index];
            users.all -= 1;
            users.bad -= u32::from(bad);
            self.update_health_states(index, record);
        }
    }

    /// Recomputes a node's state for each monitor and records any transitions.
    fn update_health_states(&mut self, index: usize, record: &Record) {
        let (users, node) = (self.users[index], Address::Node(index as u16 + 1));
        for (k, observer) in self.monitors.iter().enumerate() {
            let unhealthy_to_users = users.find_ill()
                && self.services.as_ref().is_none_or(|services| {
                    services.called.contains(&(observer.monitor, node))
                        && users.bad * 100 >= users.all * SERVICE_BAD_PERCENT
                });
            let at = k * usize::from(self.nodes) + index;
            let (was, is) = (
                self.health_records[at].cell,
                Cell::of(unhealthy_to_users, self.health_records[at].ill),
            );
            if was == is {
                continue;
            }
            let health = &mut self.health_records[at];
            health.time_in_state[was as usize] = health.time_in(was, record.at);
            (health.cell, health.since, health.began) = (is, record.at, record.id);
            self.changes.push(Change { monitor: observer.monitor, node, was, is });
        }
    }

    /// Returns the monitors in registration order.
    pub fn monitors(&self) -> &[MonitorConfig] {
        &self.monitors
    }

    /// Returns the transitions caused by the last observed record.
    pub fn changes(&self) -> &[Change] {
        &self.changes
    }

    /// Returns the counts of recent user attempts on a node.
    pub fn users(&self, node: Address) -> Users {
        let users = self.node_index(node).and_then(|index| self.users.get(index));
        users.copied().unwrap_or_default()
    }

    /// Iterates over the monitors, each with the health of `node` as observed by it and by users.
    pub fn of(&self, node: Address) -> impl Iterator<Item = (&MonitorConfig, &NodeHealth)> {
        let nodes = usize::from(self.nodes);
        let index = self.node_index(node);
        self.monitors.iter().enumerate().filter_map(move |(k, observer)| {
            Some((observer, self.health_records.get(k * nodes + index?)?))
        })
    }

    /// Returns whether a request attempt got no response or exceeded the latency bound.
    ///
    /// A graph of services has some such attempts even when healthy. There, an attempt is bad only
    /// after a fault has been injected, and a late response must also be far slower than before the
    /// fault.
    pub fn is_bad(&self, sample: &Sample) -> bool {
        let is_unusual = |services: &ServiceBaselines| {
            let mut usual =
                self.node_index(sample.node).map(|index| services.baseline_latencies[index]);
            let is_slow = usual.as_mut().is_some_and(|usual| usual.is_exceeded(sample.took));
            services.has_fault && (is_slow || !sample.answered)
        };
        is_bad(sample, self.on_time) && self.services.as_ref().is_none_or(is_unusual)
    }
}
