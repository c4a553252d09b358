//! The data behind the dashboard. No type here can hold a fault or a node's true state.
//!
//! The monitoring samples once per [`TICK`], and the current figures cover the last [`WINDOW`].
//!
//! The *page* is the first alert, which calls the learner.

use faultlab_sim::{CallFailure, Instant, Role, Span};
use itertools::Itertools;

use crate::oncall::system::{NEW_VERSION, Node, OLD_VERSION, SLO, System};

/// The interval at which metrics are sampled and alerts are evaluated.
pub const TICK: Span = Span::millis(500);
/// The period that the current metrics cover.
pub const WINDOW: Span = Span::secs(4);

/// Everything that monitoring knows at one instant.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Telemetry {
    pub system: System,
    pub now: Instant,
    /// When the first alert fired.
    pub paged_at: Instant,
    /// The alerts that caused the page.
    pub page: Vec<Alert>,
    /// The alerts that are firing now.
    pub firing: Vec<Alert>,
    /// The clients' requests in each tick since the start of the run.
    pub traffic: Vec<Traffic>,
    pub(crate) nodes: Vec<NodeMetrics>,
    pub deploy: Option<Deploy>,
    /// The log lines that have reached the log server, oldest first.
    pub log: Vec<LogLine>,
}

impl Telemetry {
    pub fn node(&self, node: Node) -> &NodeMetrics {
        &self.nodes[node.0]
    }

    /// Adds up the traffic from the tick that contains `since` until now.
    pub fn traffic_since(&self, since: Instant) -> Traffic {
        Traffic::sum(self.traffic.iter().skip(tick_of(since)))
    }

    /// Adds up the traffic of the last [`WINDOW`].
    pub fn recent_traffic(&self) -> Traffic {
        self.traffic_since(before(self.now, WINDOW))
    }

    /// Returns the number of new requests per second in the last [`WINDOW`].
    pub fn request_rate(&self) -> u32 {
        per_second(self.recent_traffic().started)
    }

    /// Returns the software version that a node runs.
    pub fn version(&self, node: Node) -> &'static str {
        match &self.deploy {
            Some(deploy) if !deploy.is_rolled_back && deploy.nodes.contains(&node) => NEW_VERSION,
            _ => OLD_VERSION,
        }
    }

    /// Returns the node that reports itself as the leader, if exactly one does.
    pub(crate) fn leader(&self) -> Option<Node> {
        self.system
            .nodes()
            .filter(|node| self.node(*node).vitals.is_some_and(|vitals| vitals.role.is_leading()))
            .exactly_one()
            .ok()
    }

    /// Returns the length of a node's queue, or 0 if it is not known.
    pub(crate) fn queue_length(&self, node: Node) -> u32 {
        self.node(node).vitals.map_or(0, |vitals| vitals.queue)
    }

    pub(crate) fn node_with_longest_queue(&self) -> Node {
        self.system.nodes().max_by_key(|node| self.queue_length(*node)).unwrap_or(Node(0))
    }
}

/// Returns the index of the tick that contains `at`.
pub const fn tick_of(at: Instant) -> usize {
    (at.0 / TICK.0) as usize
}

/// Returns the time that is `span` before `at`, but no earlier than the start of the run.
pub const fn before(at: Instant, span: Span) -> Instant {
    Instant(at.0.saturating_sub(span.0))
}

/// Converts a count over one [`WINDOW`] to a rate, rounded to the nearest whole number.
pub const fn per_second(count: u32) -> u32 {
    let seconds = (WINDOW.0 / Span::secs(1).0) as u32;
    (count + seconds / 2) / seconds
}

/// The requests that started in a period, and how those that ended in it went.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Traffic {
    pub started: u32,
    pub ok: u32,
    pub slow: u32,
    pub failed: u32,
    /// Reads that returned stale or corrupt data, whether in time or not.
    pub wrong: u32,
}

impl Traffic {
    pub fn sum<'a>(periods: impl IntoIterator<Item = &'a Traffic>) -> Traffic {
        periods.into_iter().fold(Traffic::default(), |sum, period| Traffic {
            started: sum.started + period.started,
            ok: sum.ok + period.ok,
            slow: sum.slow + period.slow,
            failed: sum.failed + period.failed,
            wrong: sum.wrong + period.wrong,
        })
    }

    pub const fn bad(self) -> u32 {
        self.slow + self.failed + self.wrong
    }

    pub const fn ended(self) -> u32 {
        self.ok + self.bad()
    }

    /// Returns whether so many requests are bad that background packet loss cannot explain it: at
    /// least eight, and at least a tenth of those that ended.
    pub(crate) const fn is_harmed(self) -> bool {
        self.bad() >= 8 && self.bad() * 10 >= self.ended()
    }
}

/// How many of some attempts succeeded.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Tally {
    pub passed: u32,
    pub total: u32,
}

impl Tally {
    pub(crate) fn count(results: impl Iterator<Item = bool>) -> Tally {
        let mut tally = Tally::default();
        for has_passed in results {
            tally.add(has_passed);
        }
        tally
    }

    pub(crate) const fn add(&mut self, has_passed: bool) {
        self.total += 1;
        if has_passed {
            self.passed += 1;
        }
    }

    pub const fn missed(self) -> u32 {
        self.total - self.passed
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeMetrics {
    /// The monitor's pings in the last [`WINDOW`].
    pub checks: Tally,
    /// The attempts to call this node in the last [`WINDOW`], as measured by the callers.
    pub calls: Tally,
    /// The 99th percentile of the time that those attempts took.
    pub p99: Option<Span>,
    /// The node's own metrics, or `None` if the monitor has not reached it lately.
    pub vitals: Option<Vitals>,
    /// When the monitor last reached the node.
    pub(crate) last_seen: Instant,
    /// The times at which the process started again.
    pub restarts: Vec<Instant>,
    /// The checks and calls in each tick since the start of the run.
    pub history: Vec<NodeTick>,
}

impl NodeMetrics {
    /// Returns whether the p99 of the calls to the node exceeds the SLO.
    pub(crate) fn is_slow(&self) -> bool {
        self.p99.is_some_and(|p99| p99 > SLO)
    }

    pub(crate) fn fsync(&self) -> Option<Span> {
        self.vitals?.fsync
    }

    pub(crate) fn restarts_since(&self, since: Instant) -> usize {
        self.restarts.iter().filter(|at| **at >= since).count()
    }
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct NodeTick {
    pub checks: Tally,
    pub calls: Tally,
    pub slowest: Span,
}

/// The metrics that a node reports about itself.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Vitals {
    pub role: Role,
    pub queue: u32,
    /// Number of log entries that another replica has committed and this one has not.
    pub behind: u32,
    /// The median time of the disk writes in the last [`WINDOW`].
    pub fsync: Option<Span>,
}

/// The latest deploy. It replaces code in a running process, without a restart.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Deploy {
    pub at: Instant,
    pub(crate) nodes: Vec<Node>,
    pub(crate) is_rolled_back: bool,
}

impl Deploy {
    pub(crate) const fn new(at: Instant, nodes: Vec<Node>) -> Deploy {
        Deploy { at, nodes, is_rolled_back: false }
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Alert {
    /// Too many requests are slow, fail or return wrong data.
    BadRequests(Traffic),
    HealthChecks(Vec<Node>),
    ReplicationLag(Vec<Node>),
    /// The clients send this many requests per second.
    Load(u32),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LogLine {
    pub at: Instant,
    pub source: Source,
    pub event: Logged,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Source {
    Node(Node),
    Clients,
    Monitor,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Logged {
    Started,
    Deployed,
    RolledBack,
    Elected {
        term: u64,
    },
    Campaigns,
    Follows {
        term: u64,
    },
    SuspectsLeader(Node),
    Truncated,
    /// A routine line: the replica has applied its log up to this index.
    Applied(u64),
    /// A routine line: the instance has received this many requests since it started.
    Received(u32),
    DiskFull,
    QueueFull,
    QueueDrained,
    /// A load balancer stopped sending requests to this instance.
    Ejected(Node),
    Readmitted(Node),
    /// A call failed, at this node if it was sent at all.
    CallFailed(Option<Node>, CallFailure),
    /// The monitor's health check of this node timed out.
    CheckMissed(Node),
}

impl Logged {
    /// Returns the other node that the line is about.
    pub const fn subject(self) -> Option<Node> {
        match self {
            Logged::SuspectsLeader(node)
            | Logged::Ejected(node)
            | Logged::Readmitted(node)
            | Logged::CheckMissed(node) => Some(node),
            Logged::CallFailed(node, _) => node,
            _ => None,
        }
    }
}
