//! The monitoring system: folds a run's trace into telemetry.
//!
//! It never reads a record about a fault, a dropped message or a process state. A node's own
//! metrics and logs count only up to its last answered health check. Otherwise a partitioned node
//! could tell the dashboard about the partition.
//!
//! [`Recorder::observe`] takes each trace record, and [`Recorder::tick`] samples the nodes once per
//! *tick* of half a second. [`Recorder::telemetry`] then builds what the dashboard shows.

use faultlab_lab::service_levels::percentile;
use faultlab_sim::client::{PING, PONG};
use faultlab_sim::{
    Address, EventKind, Instant, MessageClass, ProtocolEvent, Record, Role, Sim, Span,
};

use super::alerts;
use super::calls::{Call, Calls};
use super::logs::{self, Log, ROUTINE_EVERY};
use super::probe::{Comparison, Difference};
use super::telemetry::{
    Alert, Deploy, Logged, NodeMetrics, NodeTick, Source, TICK, Tally, Telemetry, Traffic, Vitals,
    WINDOW, before, tick_of,
};
use crate::oncall::{Node, System};

/// How long the monitor waits for the response to a health check.
const CHECK_TIMEOUT: Span = Span::millis(200);
/// A node's own metrics are no longer shown once they are this old.
const STALE_AFTER: Span = Span::secs(2);
/// Starts within this time count as one. The simulator needs two in quick succession to rebuild a
/// node that was down.
const SAME_START_WITHIN: Span = Span::millis(5);

#[derive(Clone, Debug)]
pub(super) struct Recorder {
    pub system: System,
    nodes: Vec<NodeRecords>,
    calls: Calls,
    log: Log,
    deploy: Option<Deploy>,
    pub page: Option<Page>,
}

/// The first alerts that fired, which paged the learner.
#[derive(Clone, Debug, Default)]
pub(super) struct Page {
    pub at: Instant,
    alerts: Vec<Alert>,
}

#[derive(Clone, Debug, Default)]
struct NodeRecords {
    open_check: Option<InProgress>,
    checks: Vec<HealthCheck>,
    /// The start of the last health check that the node answered.
    last_seen: Instant,
    restarts: Vec<Instant>,
    /// The node's state at the start of each tick.
    samples: Vec<Sample>,
    open_writes: Vec<InProgress>,
    writes: Vec<DiskWrite>,
    /// The number of requests that the node has received since it started.
    received: u32,
    /// The content hash of each committed log entry.
    entries: Vec<u64>,
}

/// A health check or a disk write that has not ended.
#[derive(Clone, Copy, Debug)]
struct InProgress {
    serial: u64,
    began: Instant,
}

#[derive(Clone, Copy, Debug)]
struct HealthCheck {
    ended: Instant,
    passed: bool,
}

#[derive(Clone, Copy, Debug)]
struct DiskWrite {
    ended: Instant,
    took: Span,
}

#[derive(Clone, Copy, Debug)]
struct Sample {
    role: Role,
    queue: u32,
    committed: u64,
}

impl Recorder {
    pub(crate) fn new(system: System) -> Recorder {
        Recorder {
            system,
            nodes: system.nodes().map(|_| NodeRecords::default()).collect(),
            calls: Calls::default(),
            log: Log::default(),
            deploy: None,
            page: None,
        }
    }

    pub(crate) fn observe(&mut self, record: &Record) {
        match record.who {
            Some(Address::Monitor(_)) => self.observe_monitor(record),
            Some(Address::Client(_)) => {
                self.calls.observe_client(record);
                if let Some(event) = logs::of_client(self.system, record) {
                    self.log.write(record.at, Source::Clients, event);
                }
            }
            // A node's first boot, at time zero, is not a restart.
            Some(node) if record.at > Instant::ZERO => {
                self.observe_node(Node(node.index()), record);
            }
            _ => {}
        }
    }

    fn observe_monitor(&mut self, record: &Record) {
        // The first value of a ping is its serial number, which the pong repeats.
        match record.what {
            EventKind::Sent { to, detail } if *detail.kind == PING => {
                let check = InProgress { serial: detail.values[0], began: record.at };
                self.nodes[to.index()].open_check = Some(check);
            }
            EventKind::Delivered { from, detail } if *detail.kind == PONG => {
                let records = &mut self.nodes[from.index()];
                if let Some(check) = records.open_check
                    && check.serial == detail.values[0]
                {
                    records.open_check = None;
                    records.checks.push(HealthCheck { ended: record.at, passed: true });
                    records.last_seen = check.began;
                }
            }
            // Look for overdue checks whenever one of the monitor's timers fires.
            EventKind::Fired { .. } => self.time_out_checks(record.at),
            _ => {}
        }
    }

    fn time_out_checks(&mut self, now: Instant) {
        for (node, records) in self.system.nodes().zip(&mut self.nodes) {
            if records.open_check.is_some_and(|check| now.since(check.began) >= CHECK_TIMEOUT) {
                records.open_check = None;
                records.checks.push(HealthCheck { ended: now, passed: false });
                self.log.write(now, Source::Monitor, Logged::CheckMissed(node));
            }
        }
    }

    fn observe_node(&mut self, node: Node, record: &Record) {
        let log_event = self.nodes[node.0].observe(self.system, record);
        if self.system == System::Services {
            self.calls.observe_instance(node, record);
        }
        if let Some(event) = log_event {
            self.log.write(record.at, Source::Node(node), event);
        }
    }

    /// Samples the nodes at the start of a tick, and pages if an alert fires.
    pub(crate) fn tick(&mut self, world: &dyn Sim, traffic: &[Traffic], now: Instant) {
        for (records, node) in self.nodes.iter_mut().zip(world.scene().nodes) {
            // Use the length of the request queue if the node has one, and else its unread
            // messages.
            let queue = match world.utilisation(node.address) {
                Some(utilisation) => utilisation.queue.0 as u32,
                None => node.inbox as u32,
            };
            let status = node.status;
            records.samples.push(Sample { role: status.role, queue, committed: status.decided });
        }

        if self.page.is_none() {
            let alerts = alerts::firing(self, traffic, now);
            if !alerts.is_empty() {
                self.page = Some(Page { at: now, alerts });
            }
        }
    }

    /// Records a deploy, or its rollback.
    pub(crate) fn deploy(&mut self, deploy: Deploy, at: Instant) {
        let event = if deploy.is_rolled_back { Logged::RolledBack } else { Logged::Deployed };
        for node in &deploy.nodes {
            self.log.write(at, Source::Node(*node), event);
        }
        self.deploy = Some(deploy);
    }

    pub(crate) fn telemetry(&self, traffic: &[Traffic], now: Instant) -> Telemetry {
        let page = self.page.clone().unwrap_or_default();
        let log = self.log.lines.iter().filter(|line| self.is_collected(line.source, line.at));
        let mut complete_ticks = traffic.to_vec();
        complete_ticks.resize(tick_of(now), Traffic::default());
        Telemetry {
            system: self.system,
            now,
            paged_at: page.at,
            page: page.alerts,
            firing: alerts::firing(self, traffic, now),
            traffic: complete_ticks,
            nodes: self.system.nodes().map(|node| self.metrics(node, now)).collect(),
            deploy: self.deploy.clone(),
            log: log.copied().collect(),
        }
    }

    fn metrics(&self, node: Node, now: Instant) -> NodeMetrics {
        let records = &self.nodes[node.0];
        let since = before(now, WINDOW);
        let recent_calls = self.calls_to(node).filter(|call| call.ended > since);
        let mut latencies: Vec<Span> = recent_calls.clone().map(|call| call.took).collect();
        NodeMetrics {
            checks: self.checks(node, since),
            calls: Tally::count(recent_calls.map(|call| call.is_served)),
            p99: percentile(&mut latencies, 99),
            vitals: self.vitals(node, now),
            last_seen: records.last_seen,
            restarts: records.restarts.clone(),
            history: self.history(node, now),
        }
    }

    /// Returns a node's calls and health checks in each complete tick.
    fn history(&self, node: Node, now: Instant) -> Vec<NodeTick> {
        let mut ticks = vec![NodeTick::default(); tick_of(now) + 1];
        for call in self.calls_to(node) {
            let tick = &mut ticks[tick_of(call.ended)];
            tick.calls.add(call.is_served);
            tick.slowest = tick.slowest.max(call.took);
        }
        for check in &self.nodes[node.0].checks {
            ticks[tick_of(check.ended)].checks.add(check.passed);
        }
        // The last tick has only just begun.
        ticks.pop();
        ticks
    }

    /// Lists the calls to `node` that their callers have reported.
    fn calls_to(&self, node: Node) -> impl Iterator<Item = &Call> + Clone {
        let calls = self.calls.ended.iter();
        calls.filter(move |call| call.callee == node && self.is_collected(call.caller, call.ended))
    }

    /// Returns whether something that `source` recorded at `at` has reached the monitoring.
    ///
    /// A node's records arrive with each answered health check, and whenever its process starts.
    /// Without the second rule, a node that keeps crashing before it answers a check would have a
    /// silent log, as after a crash-stop.
    fn is_collected(&self, source: Source, at: Instant) -> bool {
        let Source::Node(node) = source else { return true };
        let records = &self.nodes[node.0];
        at <= records.last_seen || records.restarts.last().is_some_and(|started| at <= *started)
    }

    /// Counts the health checks of a node that ended after `since`.
    pub(crate) fn checks(&self, node: Node, since: Instant) -> Tally {
        let newest_first = self.nodes[node.0].checks.iter().rev();
        Tally::count(newest_first.take_while(|check| check.ended > since).map(|check| check.passed))
    }

    /// Returns the metrics that a node last reported about itself, unless they are stale.
    pub(crate) fn vitals(&self, node: Node, now: Instant) -> Option<Vitals> {
        let records = &self.nodes[node.0];
        if now.since(records.last_seen) >= STALE_AFTER {
            return None;
        }

        // `behind` compares the nodes' logs, so their samples must be from the same tick. Some
        // nodes may not have reported the current tick yet, so go back at least one.
        let tick = tick_of(records.last_seen.min(before(now, TICK)));
        let sample = records.samples.get(tick)?;
        let reporting_nodes = self.nodes.iter().filter(|other| tick_of(other.last_seen) >= tick);
        let most_committed = reporting_nodes.map(|other| other.samples[tick].committed).max()?;
        Some(Vitals {
            role: sample.role,
            queue: sample.queue,
            behind: (most_committed - sample.committed) as u32,
            fsync: records.median_fsync(now),
        })
    }

    /// Compares the committed logs of the replicas that can be reached.
    pub(crate) fn compare(&self, reachable: &[Node]) -> Comparison {
        let logs: Vec<&[u64]> =
            reachable.iter().map(|node| &self.nodes[node.0].entries[..]).collect();
        let mut differing = Vec::new();
        for (&node, log) in reachable.iter().zip(&logs) {
            let outvoted = (0..log.len()).filter(|&index| !has_majority(&logs, index, log[index]));
            let entries = outvoted.count() as u32;
            if entries > 0 {
                differing.push(Difference { node, entries });
            }
        }
        Comparison { differing, unreachable: self.system.nodes_except(reachable) }
    }
}

/// Returns whether `content` is in more than half of the logs that have an entry at `index`.
fn has_majority(logs: &[&[u64]], index: usize, content: u64) -> bool {
    let entries = logs.iter().filter_map(|log| log.get(index));
    let agreeing = entries.clone().filter(|entry| **entry == content).count();
    2 * agreeing > entries.count()
}

impl NodeRecords {
    /// Processes one of the node's trace records, and returns what the node logs about it.
    fn observe(&mut self, system: System, record: &Record) -> Option<Logged> {
        let now = record.at;
        match record.what {
            EventKind::Booted => {
                if self.restarts.last().is_some_and(|at| now.since(*at) < SAME_START_WITHIN) {
                    return None;
                }
                self.restarts.push(now);
                self.open_writes.clear();
                self.received = 0;
            }
            // A disk write begins with `Saved`. `Synced` ends that write and all earlier ones.
            EventKind::Saved { write_id: serial } => {
                self.open_writes.push(InProgress { serial, began: now });
            }
            EventKind::Synced { write_id: serial } => {
                for write in self.open_writes.extract_if(.., |write| write.serial <= serial) {
                    self.writes.push(DiskWrite { ended: now, took: now.since(write.began) });
                }
            }
            EventKind::Noted(ProtocolEvent::Decided { slot: log_index, entry }) => {
                return self.commit(log_index, entry.content);
            }
            EventKind::Delivered { detail, .. }
                if system == System::Services && detail.kind.nature == MessageClass::Request =>
            {
                self.received += 1;
                let is_due = self.received.is_multiple_of(ROUTINE_EVERY);
                return is_due.then_some(Logged::Received(self.received));
            }
            _ => {}
        }
        logs::of_node(system, record)
    }

    /// Stores the entry at `log_index`, which counts from 1. Returns a routine line if one is due.
    fn commit(&mut self, log_index: u64, content: u64) -> Option<Logged> {
        // A replica that restarts commits its whole log again. Overwrite the known entries, because
        // a rebuilt replica may have other content, and log nothing for them.
        let position = log_index as usize;
        if (1..=self.entries.len()).contains(&position) {
            self.entries[position - 1] = content;
            return None;
        }
        self.entries.push(content);
        log_index.is_multiple_of(ROUTINE_EVERY.into()).then_some(Logged::Applied(log_index))
    }

    /// Returns the median time of the disk writes in the last [`WINDOW`] that have been reported.
    fn median_fsync(&self, now: Instant) -> Option<Span> {
        let mut times: Vec<Span> = self
            .writes
            .iter()
            .rev()
            .skip_while(|write| write.ended > self.last_seen)
            .take_while(|write| now.since(write.ended) <= WINDOW)
            .map(|write| write.took)
            .collect();
        percentile(&mut times, 50)
    }
}
