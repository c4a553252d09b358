//! The data behind the dashboard. No type here can hold a fault or a node's true state.

use crate::oncall::system::{Node, System};
use crate::sim::{CallFailure, Instant, Role, Span};

/// The interval at which metrics are sampled and alerts are evaluated.
pub(crate) const TICK: Span = Span::millis(500);
/// The period that the current metrics cover.
pub(crate) const WINDOW: Span = Span::secs(4);

/// Everything that monitoring knows at one instant.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Telemetry {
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
    pub nodes: Vec<NodeMetrics>,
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

    /// Returns whether a node runs the version of the latest deploy.
    pub fn is_updated(&self, node: Node) -> bool {
        self.deploy.as_ref().is_some_and(|it| !it.is_rolled_back && it.nodes.contains(&node))
    }

    /// Returns the node that reports itself as the leader, if exactly one does.
    pub fn leader(&self) -> Option<Node> {
        let leads = |node: &Node| self.node(*node).vitals.is_some_and(|it| it.role.leads());
        let mut leaders = self.system.nodes().filter(leads);
        leaders.next().filter(|_| leaders.next().is_none())
    }

    /// Returns the node with the longest queue, and that length.
    pub fn longest_queue(&self) -> (Node, u32) {
        let queue = |node: Node| (node, self.node(node).vitals.map_or(0, |it| it.queue));
        self.system.nodes().map(queue).max_by_key(|(_, length)| *length).unwrap_or((Node(0), 0))
    }
}

/// Returns the index of the tick that contains `at`.
pub(crate) const fn tick_of(at: Instant) -> usize {
    (at.0 / TICK.0) as usize
}

pub(crate) const fn before(at: Instant, span: Span) -> Instant {
    Instant(at.0.saturating_sub(span.0))
}

/// Converts a count over one [`WINDOW`] to a rate.
pub(crate) const fn per_second(count: u32) -> u32 {
    let seconds = (WINDOW.0 / Span::secs(1).0) as u32;
    (count + seconds / 2) / seconds
}

/// The requests that started in a period, and how those that ended in it went.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Traffic {
    pub started: u32,
    pub ok: u32,
    pub slow: u32,
    pub failed: u32,
    /// Reads that returned stale or corrupt data, whether in time or not.
    pub wrong: u32,
}

impl Traffic {
    pub fn sum<'a>(periods: impl IntoIterator<Item = &'a Traffic>) -> Traffic {
        periods.into_iter().fold(Traffic::default(), |all, it| Traffic {
            started: all.started + it.started,
            ok: all.ok + it.ok,
            slow: all.slow + it.slow,
            failed: all.failed + it.failed,
            wrong: all.wrong + it.wrong,
        })
    }

    pub const fn bad(self) -> u32 {
        self.slow + self.failed + self.wrong
    }

    pub const fn ended(self) -> u32 {
        self.ok + self.bad()
    }

    /// Returns whether so many requests are bad that background packet loss cannot explain it.
    pub const fn is_harmed(self) -> bool {
        self.bad() >= 8 && self.bad() * 10 >= self.ended()
    }
}

/// How many of some tries succeeded.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Tally {
    pub passed: u32,
    pub of: u32,
}

impl Tally {
    pub fn count(results: impl Iterator<Item = bool>) -> Tally {
        results.fold(Tally::default(), |all, passed| Tally {
            passed: all.passed + u32::from(passed),
            of: all.of + 1,
        })
    }

    pub const fn missed(self) -> u32 {
        self.of - self.passed
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct NodeMetrics {
    /// The monitor's pings in the last [`WINDOW`].
    pub checks: Tally,
    /// The attempts to call this node in the last [`WINDOW`], as measured by the callers.
    pub calls: Tally,
    /// The 99th percentile of the time that those attempts took.
    pub p99: Option<Span>,
    /// The node's own metrics, or `None` if the monitor has not reached it lately.
    pub vitals: Option<Vitals>,
    /// When the monitor last reached the node.
    pub last_seen: Instant,
    /// The times at which the process started again.
    pub restarts: Vec<Instant>,
    /// The checks and calls in each tick since the start of the run.
    pub history: Vec<NodeTick>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct NodeTick {
    pub checks: Tally,
    pub calls: Tally,
    pub slowest: Span,
}

/// The metrics that a node reports about itself.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Vitals {
    pub role: Role,
    pub queue: u32,
    /// Number of log entries that another replica has committed and this one has not.
    pub behind: u32,
    /// The median time of the disk writes in the last [`WINDOW`].
    pub fsync: Option<Span>,
}

/// The latest deploy. It replaces code in a running process, without a restart.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Deploy {
    pub at: Instant,
    pub nodes: Vec<Node>,
    pub is_rolled_back: bool,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Alert {
    /// Too many requests are slow, fail or return wrong data.
    BadRequests(Traffic),
    HealthChecks(Vec<Node>),
    ReplicationLag(Vec<Node>),
    /// The clients send this many requests per second.
    Load(u32),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct LogLine {
    pub at: Instant,
    pub source: Source,
    pub event: Logged,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Source {
    Node(Node),
    Clients,
    Monitor,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Logged {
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
    MissesLeader(Node),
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

    CheckMissed(Node),
}

impl Logged {
    /// Returns the other node that the line is about.
    pub const fn subject(self) -> Option<Node> {
        match self {
            Logged::MissesLeader(node)
            | Logged::Ejected(node)
            | Logged::Readmitted(node)
            | Logged::CheckMissed(node) => Some(node),
            Logged::CallFailed(node, _) => node,
            _ => None,
        }
    }
}
