//! The health of each node as observed by users and by each monitor.
//!
//! A gray failure is a disagreement between two views of a node (Huang et al. 2017): it is
//! unhealthy to users but healthy to the monitor. Both views are derived from client and monitor
//! reports, never from ground truth. They combine into four states, the cells of a two-by-two table
//! (`Cell`), and the time spent in each is tracked.
//!
//! ```text
//!                      monitor: healthy   monitor: unhealthy
//! users: healthy       Well               Alarm
//! users: unhealthy     Gray               Detected
//! ```
//!
//! The users' view comes from a sliding window of their recent attempts at the node. An attempt is
//! *bad* if its response is late or missing. A monitor's view is its latest health report.

use std::collections::{BTreeSet, VecDeque};

use faultlab_sim::{Address, ClientReport, EventId, EventKind, Instant, Record, Sample, Span};

use crate::oracles::failures::windowed_slos::BaselineLatency;

/// How long a user's request attempt counts towards the health of the node that it was sent to.
pub const LATELY: Span = Span::secs(2);
/// Minimum number of recent attempts that must be late or unanswered for a node to count as
/// unhealthy. A single one may be noise.
pub(crate) const BAD_MIN: u32 = 2;
/// Minimum percentage of recent attempts that must be late or unanswered for a node to count as
/// unhealthy.
pub(crate) const BAD_PERCENT: u32 = 1;

/// A node's health state, which combines the users' view with one monitor's view. The two can
/// differ (differential observability).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Cell {
    /// Both users and the monitor see the node as healthy: there is no fault, or it is latent.
    #[default]
    Healthy,
    /// Healthy to users, unhealthy to the monitor: a false alarm or a masked fault.
    Alarm,
    /// Unhealthy to users, healthy to the monitor: a gray failure.
    Gray,
    /// Both users and the monitor see the node as unhealthy: a detected failure.
    Detected,
}

impl Cell {
    /// All four health states, in the order of the table in Huang et al. 2017.
    pub const ALL: [Cell; 4] = [Cell::Healthy, Cell::Alarm, Cell::Gray, Cell::Detected];

    const fn of(unhealthy_to_users: bool, unhealthy_to_monitor: bool) -> Cell {
        match (unhealthy_to_users, unhealthy_to_monitor) {
            (false, false) => Cell::Healthy,
            (false, true) => Cell::Alarm,
            (true, false) => Cell::Gray,
            (true, true) => Cell::Detected,
        }
    }

    /// Returns the display label.
    pub const fn label(self) -> &'static str {
        match self {
            Cell::Healthy => "well",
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
    pub const fn see_as_unhealthy(self) -> bool {
        self.bad >= BAD_MIN && self.bad as u64 * 100 >= self.all as u64 * BAD_PERCENT as u64
    }

    /// Counts one request attempt. `bad` means that its response was late or missing.
    pub(crate) const fn add(&mut self, bad: bool) {
        self.all += 1;
        if bad {
            self.bad += 1;
        }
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
    pub(crate) since: Instant,
    /// The trace record at which the node entered the current state.
    pub(crate) began: EventId,
    /// Whether the monitor considers the node unhealthy.
    pub is_unhealthy: bool,
    /// Time spent in each state before `since`, in the order of `Cell::ALL`.
    time_in_state: [Span; 4],
}

impl NodeHealth {
    /// Returns the total time spent in `cell` up to `now`.
    pub fn time_in(&self, cell: Cell, now: Instant) -> Span {
        let ongoing = if cell == self.cell { now.since(self.since) } else { Span::ZERO };
        self.time_in_state[cell as usize] + ongoing
    }

    fn enter(&mut self, state: Cell, record: &Record) {
        self.time_in_state[self.cell as usize] = self.time_in(self.cell, record.at);
        self.cell = state;
        self.since = record.at;
        self.began = record.id;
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
    /// Recent request attempts, oldest first.
    window: VecDeque<Attempt>,
    /// The counts of the attempts in `window`, by node index.
    users: Vec<Users>,
    /// One entry per monitor and node, at their `health_index`.
    health_records: Vec<NodeHealth>,
    /// The transitions caused by the last record.
    changes: Vec<Change>,
    /// `None` unless the nodes are services that call each other.
    services: Option<ServiceBaselines>,
}

/// A request attempt that has ended.
#[derive(Clone, Copy, Debug)]
struct Attempt {
    at: Instant,
    node_index: u16,
    /// Whether the response was late or missing.
    is_bad: bool,
}

/// The baseline against which health is judged in a service graph, which is a scenario of services
/// that call each other. Services have no common latency bound, and may fail some requests even
/// without a fault. An instance must therefore meet further conditions to count as unhealthy.
#[derive(Clone, Debug, Default)]
struct ServiceBaselines {
    /// Whether a fault has ever been injected.
    has_fault: bool,
    /// The mean latency of each instance before the first fault, by node index.
    baseline_latencies: Vec<BaselineLatency>,
    /// The (client, instance) pairs in which the client has called the instance at least once.
    called: BTreeSet<(Address, Address)>,
}

/// Minimum percentage of recent attempts that must be late or unanswered for a service instance to
/// count as unhealthy.
const SERVICE_BAD_PERCENT: u32 = 10;

impl ServiceBaselines {
    /// Ends the measurement of the baselines, because a fault has been injected.
    fn freeze(&mut self) {
        self.has_fault = true;
        for baseline in &mut self.baseline_latencies {
            baseline.freeze();
        }
    }

    fn record_attempt(&mut self, client: Address, sample: &Sample, node_index: usize) {
        self.called.insert((client, sample.node));
        if sample.answered {
            self.baseline_latencies[node_index].record(sample.took);
        }
    }

    /// Returns whether `client` has called `instance`, and enough attempts on that instance are
    /// bad.
    fn is_unhealthy_to(&self, client: Address, instance: Address, attempts: Users) -> bool {
        self.called.contains(&(client, instance))
            && attempts.bad * 100 >= attempts.all * SERVICE_BAD_PERCENT
    }
}

impl ObservedHealth {
    /// Creates a tracker for `nodes` nodes. A response slower than `on_time` counts as late.
    pub(crate) fn new(nodes: u16, on_time: Span) -> ObservedHealth {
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
    pub(crate) fn observe(&mut self, record: &Record) {
        self.changes.clear();
        if let EventKind::Injected(_) = record.what
            && let Some(services) = &mut self.services
        {
            services.freeze();
        }

        let EventKind::Client(report) = &record.what else { return };
        let Some(reporter) = record.who else { return };
        match report {
            // A monitor announces itself.
            ClientReport::Watches { probe, within } => {
                self.register_monitor(reporter, probe, *within);
            }
            // A user's attempt has ended.
            ClientReport::Saw(sample) if !self.monitors.is_empty() => {
                self.expire_attempts(record);
                self.record_attempt(record, reporter, sample);
            }
            // A monitor reports a node as healthy or unhealthy.
            ClientReport::HealthChanged { node, healthy, .. } => {
                self.expire_attempts(record);
                self.record_health_check(record, reporter, *node, *healthy);
            }
            _ => {}
        }
    }

    fn record_attempt(&mut self, record: &Record, client: Address, sample: &Sample) {
        let Some(node_index) = self.node_index(sample.node) else { return };
        let is_bad = self.is_bad(sample);
        if let Some(services) = &mut self.services {
            services.record_attempt(client, sample, node_index);
        }
        self.window.push_back(Attempt { at: record.at, node_index: node_index as u16, is_bad });
        self.users[node_index].add(is_bad);
        self.update_health_states(node_index, record);
    }

    fn record_health_check(
        &mut self,
        record: &Record,
        monitor: Address,
        node: Address,
        is_healthy: bool,
    ) {
        let Some(monitor_index) = self.monitor_index(monitor) else { return };
        let Some(node_index) = self.node_index(node) else { return };
        let index = self.health_index(monitor_index, node_index);
        self.health_records[index].is_unhealthy = !is_healthy;
        self.update_health_states(node_index, record);
    }

    fn register_monitor(&mut self, monitor: Address, probe: &'static str, within: Span) {
        if self.monitor_index(monitor).is_some() {
            return;
        }
        let count = usize::from(self.nodes);
        if self.users.is_empty() {
            self.users = vec![Users::default(); count];
        }
        // Only in a service graph does a client act as a monitor.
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

    fn monitor_index(&self, monitor: Address) -> Option<usize> {
        self.monitors.iter().position(|config| config.monitor == monitor)
    }

    /// Returns an index into `health_records`, which has one row of nodes for each monitor.
    fn health_index(&self, monitor_index: usize, node_index: usize) -> usize {
        monitor_index * usize::from(self.nodes) + node_index
    }

    /// Drops attempts that have left the sliding window.
    fn expire_attempts(&mut self, record: &Record) {
        while let Some(&attempt) = self.window.front()
            && record.at.since(attempt.at) > LATELY
        {
            self.window.pop_front();
            let node_index = usize::from(attempt.node_index);
            let users = &mut self.users[node_index];
            users.all -= 1;
            if attempt.is_bad {
                users.bad -= 1;
            }
            self.update_health_states(node_index, record);
        }
    }

    /// Recomputes a node's state for each monitor and records any transitions.
    fn update_health_states(&mut self, node_index: usize, record: &Record) {
        let attempts = self.users[node_index];
        let node = Address::Node(node_index as u16 + 1);
        for (monitor_index, &MonitorConfig { monitor, .. }) in self.monitors.iter().enumerate() {
            let is_unhealthy_to_users = self.is_unhealthy_to_users(monitor, node, attempts);
            let index = self.health_index(monitor_index, node_index);
            let health = &mut self.health_records[index];
            let is_unhealthy_to_monitor = health.is_unhealthy;
            let state = Cell::of(is_unhealthy_to_users, is_unhealthy_to_monitor);
            if state != health.cell {
                self.changes.push(Change { monitor, node, was: health.cell, is: state });
                health.enter(state, record);
            }
        }
    }

    /// Returns the users' view of `node`, for comparison with the view of `monitor`.
    fn is_unhealthy_to_users(&self, monitor: Address, node: Address, attempts: Users) -> bool {
        let has_many_bad_attempts = attempts.see_as_unhealthy();
        if !has_many_bad_attempts {
            return false;
        }
        match &self.services {
            // In a service graph, the monitor is itself a client.
            Some(services) => services.is_unhealthy_to(monitor, node, attempts),
            None => true,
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
        let node_index = self.node_index(node);
        self.monitors.iter().enumerate().filter_map(move |(monitor_index, config)| {
            let index = self.health_index(monitor_index, node_index?);
            Some((config, &self.health_records[index]))
        })
    }

    /// Returns whether a request attempt got no response or exceeded the latency bound.
    ///
    /// A graph of services has some such attempts even when healthy. There, an attempt is bad only
    /// after a fault has been injected, and a late response must also be far slower than before the
    /// fault.
    pub(crate) fn is_bad(&self, sample: &Sample) -> bool {
        if !is_bad(sample, self.on_time) {
            return false;
        }
        let Some(services) = &self.services else { return true };
        if !services.has_fault {
            return false;
        }
        if !sample.answered {
            return true;
        }
        let Some(node_index) = self.node_index(sample.node) else { return false };
        services.baseline_latencies[node_index].is_exceeded(sample.took)
    }
}
