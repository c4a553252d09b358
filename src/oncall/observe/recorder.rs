//! The monitoring system: folds a run's trace into telemetry.
//!
//! It never reads a record about a fault, a dropped message or a process state. A node's own
//! metrics and logs count only up to its last answered health check, or an unreachable node would
//! report why it is unreachable.

use super::calls::Calls;
use super::logs::{self, Log, ROUTINE_EVERY};

use super::telemetry::{
    Alert, Deploy, Logged, NodeMetrics, NodeTick, Source, TICK, Tally, Telemetry, Traffic, Vitals,
    WINDOW, before, tick_of,
};
use super::{alerts, probe};
use crate::lab::service_levels::percentile;
use crate::oncall::{Node, System};
use crate::sim::client::{PING, PONG};

use crate::sim::{
    Address, EventKind, Instant, MessageClass, ProtocolEvent, Record, Role, Sim, Span,
};

/// How long the monitor waits for the response to a health check.
pub(crate) const CHECK_TIMEOUT: Span = Span::millis(200);
/// A node's own metrics are no longer shown once they are this old.
const STALE_AFTER: Span = Span::secs(2);

const ONE_START: Span = Span::millis(5);

#[derive(Clone, Copy, Debug)]
struct Sample {
    role: Role,
    queue: u32,
    decided: u64,
}

#[derive(Clone, Debug, Default)]
struct NodeRecords {
    /// The serial number and start of the health check in progress.
    open_check: Option<(u64, Instant)>,
    checks: Vec<(Instant, bool)>,
    /// The start of the last health check that the node answered.
    last_seen: Instant,
    restarts: Vec<Instant>,
    /// The node's state at the start of each tick.
    samples: Vec<Sample>,
    /// The disk writes in progress, by sequence number.
    open_writes: Vec<(u64, Instant)>,
    writes: Vec<(Instant, Span)>,
    received: u32,
    /// The content hash of each committed log entry.
    entries: Vec<u64>,
}

#[derive(Clone, Debug)]
pub(super) struct Recorder {
    pub system: System,
    nodes: Vec<NodeRecords>,
    calls: Calls,
    log: Log,

    deploy: Option<Deploy>,
    pub page: Option<(Instant, Vec<Alert>)>,
}

impl Recorder {
    pub fn new(system: System) -> Recorder {
        let nodes = system.nodes().map(|_| NodeRecords::default()).collect();
        let (calls, log, deploy, page) = Default::default();
        Recorder { system, nodes, calls, log, deploy, page }
    }

    pub fn observe(&mut self, record: &Record) {
        match record.who {
            Some(Address::Monitor(_)) => self.observe_monitor(record),
            Some(Address::Client(_)) => {
                self.calls.observe_client(record);
                let event = logs::of_client(self.system, record);
                event.inspect(|event| self.log.write(record.at, Source::Clients, *event));
            }
            Some(node) if record.at > Instant::ZERO => {
                self.observe_node(Node(node.index()), record);
            }
            _ => {}
        }
    }

    fn observe_monitor(&mut self, record: &Record) {
        match record.what {
            EventKind::Sent { to, detail } if *detail.kind == PING => {
                self.nodes[to.index()].open_check = Some((detail.values[0], record.at));
            }
            EventKind::Delivered { from, detail } if *detail.kind == PONG => {
                let node = &mut self.nodes[from.index()];
                let answered = node.open_check.take_if(|(serial, _)| *serial == detail.values[0]);
                if let Some((_, began)) = answered {
                    node.checks.push((record.at, true));
                    node.last_seen = began;
                }
            }
            EventKind::Fired { .. } => {
                for (node, records) in self.system.nodes().zip(&mut self.nodes) {
                    let is_late =
                        |(_, began): &mut (u64, Instant)| record.at.since(*began) >= CHECK_TIMEOUT;
                    if records.open_check.take_if(is_late).is_some() {
                        records.checks.push((record.at, false));
                        self.log.write(record.at, Source::Monitor, Logged::CheckMissed(node));
                    }
                }
            }
            _ => {}
        }
    }

    fn observe_node(&mut self, me: Node, record: &Record) {
        let (node, at) = (&mut self.nodes[me.0], record.at);
        let mut event = logs::of_node(self.system, record);
        match record.what {
            // The simulator needs two starts in quick succession to rebuild a node that was down.
            EventKind::Booted
                if node.restarts.last().is_some_and(|it| at.since(*it) < ONE_START) =>
            {
                event = None;
            }
            EventKind::Booted => {
                node.restarts.push(at);
                node.open_writes.clear();
                node.received = 0;
            }
            EventKind::Saved { ticket } => node.open_writes.push((ticket, at)),
            EventKind::Synced { ticket } => {
                let done = node.open_writes.extract_if(.., |(write, _)| *write <= ticket);
                node.writes.extend(done.map(|(_, began)| (at, at.since(began))));
            }
            // A replica that restarts commits its whole log again. One that was rebuilt has a new copy.
            EventKind::Noted(ProtocolEvent::Decided { slot, entry })
                if (1..=node.entries.len()).contains(&(slot as usize)) =>
            {
                node.entries[slot as usize - 1] = entry.content;
            }
            EventKind::Noted(ProtocolEvent::Decided { slot, entry }) => {
                node.entries.push(entry.content);
                event = slot.is_multiple_of(ROUTINE_EVERY.into()).then_some(Logged::Applied(slot));
            }
            EventKind::Delivered { detail, .. }
                if self.system == System::Services
                    && detail.kind.nature == MessageClass::Request =>
            {
                node.received += 1;
                let is_due = node.received.is_multiple_of(ROUTINE_EVERY);
                event = is_due.then_some(Logged::Received(node.received));
            }
            _ => {}
        }
        if self.system == System::Services {
            self.calls.observe_instance(me, record);
        }
        event.inspect(|event| self.log.write(at, Source::Node(me), *event));
    }

    /// Samples the nodes at the start of a tick, and pages if an alert fires.
    pub fn tick(&mut self, world: &dyn Sim, traffic: &[Traffic], now: Instant) {
        for (records, node) in self.nodes.iter_mut().zip(world.scene().nodes) {
            let queue = world.pressure(node.address).map_or(node.inbox as u64, |it| it.queue.0);
            let (role, decided) = (node.glance.role, node.glance.decided);
            records.samples.push(Sample { role, queue: queue as u32, decided });
        }
        if self.page.is_none() {
            let alerts = alerts::firing(self, traffic, now);
            self.page = (!alerts.is_empty()).then_some((now, alerts));
        }
    }

    /// Records a deploy, or its rollback.
    pub fn deploy(&mut self, deploy: Deploy, at: Instant) {
        let event = if deploy.is_rolled_back { Logged::RolledBack } else { Logged::Deployed };
        deploy.nodes.iter().for_each(|node| self.log.write(at, Source::Node(*node), event));
        self.deploy = Some(deploy);
    }

    pub fn checks(&self, node: Node, since: Instant) -> Tally {
        let checks = self.nodes[node.0].checks.iter().rev();
        Tally::count(checks.take_while(|(at, _)| *at > since).map(|(_, passed)| *passed))
    }

    pub fn vitals(&self, node: Node, now: Instant) -> Option<Vitals> {
        let records = &self.nodes[node.0];
        let seen = records.last_seen;
        // Use a tick that every healthy node has reported, so that their logs can be compared.
        let tick = tick_of(seen.min(before(now, TICK)));
        let sample = records.samples.get(tick).filter(|_| now.since(seen) < STALE_AFTER)?;
        let reported = self.nodes.iter().filter(|other| tick_of(other.last_seen) >= tick);
        let newest = reported.map(|other| other.samples[tick].decided).max()?;
        let writes = records.writes.iter().rev().skip_while(|(at, _)| *at > seen);
        let writes = writes.take_while(|(at, _)| now.since(*at) <= WINDOW);
        Some(Vitals {
            role: sample.role,
            queue: sample.queue,
            behind: (newest - sample.decided) as u32,
            fsync: percentile(&mut writes.map(|(_, took)| *took).collect::<Vec<_>>(), 50),
        })
    }

    /// Returns whether something that `source` recorded at `at` has been collected. A process also
    /// sends its log when it starts, or a fast crash loop would look like crash-stop.
    fn is_collected(&self, source: Source, at: Instant) -> bool {
        let Source::Node(node) = source else { return true };
        let node = &self.nodes[node.0];
        at <= node.last_seen || node.restarts.last().is_some_and(|started| at <= *started)
    }

    fn metrics(&self, node: Node, now: Instant) -> NodeMetrics {
        let (records, since) = (&self.nodes[node.0], before(now, WINDOW));
        let calls = self.calls.ended.iter();
        let calls = calls.filter(|it| it.callee == node && self.is_collected(it.caller, it.ended));
        let mut history = vec![NodeTick::default(); tick_of(now) + 1];
        let count = |tally: &mut Tally, passed: bool| {
            (tally.passed, tally.of) = (tally.passed + u32::from(passed), tally.of + 1);
        };
        for call in calls.clone() {
            let tick = &mut history[tick_of(call.ended)];
            count(&mut tick.calls, call.is_served);
            tick.slowest = tick.slowest.max(call.took);
        }
        for (at, passed) in &records.checks {
            count(&mut history[tick_of(*at)].checks, *passed);
        }
        history.pop();
        let recent = calls.filter(|call| call.ended > since);
        NodeMetrics {
            checks: self.checks(node, since),
            calls: Tally::count(recent.clone().map(|call| call.is_served)),
            p99: percentile(&mut recent.map(|call| call.took).collect::<Vec<_>>(), 99),
            vitals: self.vitals(node, now),
            last_seen: records.last_seen,
            restarts: records.restarts.clone(),
            history,
        }
    }

    pub fn telemetry(&self, traffic: &[Traffic], now: Instant) -> Telemetry {
        let (paged_at, page) = self.page.clone().unwrap_or_default();
        let log = self.log.0.iter().filter(|line| self.is_collected(line.source, line.at));
        let mut ticks = traffic.to_vec();
        ticks.resize(tick_of(now), Traffic::default());
        Telemetry {
            system: self.system,
            now,
            paged_at,
            page,
            firing: alerts::firing(self, traffic, now),
            traffic: ticks,
            nodes: self.system.nodes().map(|node| self.metrics(node, now)).collect(),
            deploy: self.deploy.clone(),
            log: log.copied().collect(),
        }
    }

    /// Compares the committed logs of the replicas that can be reached.
    pub fn compare(&self, reachable: &[Node]) -> probe::Comparison {
        let logs = || reachable.iter().map(|node| &self.nodes[node.0].entries);
        let outvoted = |(index, content): &(usize, &u64)| {
            let others = logs().filter_map(|log| log.get(*index));
            others.map(|other| if other == *content { 1 } else { -1 }).sum::<i32>() <= 0
        };
        let differing = logs().map(|log| log.iter().enumerate().filter(outvoted).count() as u32);
        let differing = reachable.iter().copied().zip(differing).filter(|(_, count)| *count > 0);
        probe::Comparison {
            differing: differing.collect(),
            unreachable: self.system.nodes_except(reachable),
        }
    }
}
