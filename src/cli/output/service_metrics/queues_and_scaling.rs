//! Message queues, liveness restarts, autoscaling and expired requests in a run.
//!
//! An `OperationsCollector` observes each record of a service graph's trace, and produces the
//! `Operations`. They are written as JSON, or as labelled lines:
//!
//! ```text
//! autoscaling  web: 3 replicas at the start, 8 at 15.5 s
//! ```
//!
//! A *liveness restart* is the restart of an instance that failed its liveness probe. A queue's
//! *backlog* is its unacknowledged messages, and a *dead letter* is a message that it gave up on.

use std::collections::BTreeSet;
use std::fmt::{self, Display};

use faultlab_lab::service_levels::percentile;
use faultlab_protocols::oracles::finding::format_rounded;
use faultlab_protocols::protocols::mesh::{ResolvedService, ServiceGraph};
use faultlab_sim::collections::SmallMap;
use faultlab_sim::{
    Address, CallEvent, EventKind, InstanceEvent, Instant, ProtocolEvent, Record, Span,
};
use faultlab_support::english;
use itertools::Itertools;
use serde::Serialize;

use crate::cli::output::text_layout::definitions;

/// Maximum number of scaling events per service that the text report lists.
const SCALINGS_MAX: usize = 8;
/// Scaling events within this interval are merged and reported as one.
const SCALING_MERGE_WINDOW: Span = Span::secs(1);

#[derive(Debug, Default, Serialize)]
struct Queue {
    enqueued: u64,
    acknowledged: u64,
    redeliveries: u64,
    dead_letters: u64,
    peak_backlog: u64,
    peak_at_us: u64,
    /// When the queue first became empty after its peak backlog.
    drained_at_us: Option<u64>,
    /// Number of unacknowledged messages at the end of the run.
    backlog: u64,
    /// Median time from enqueueing a message to its acknowledgement.
    age_p50_us: Option<u64>,
    age_p99_us: Option<u64>,
    #[serde(skip)]
    ages: Vec<Span>,
    /// The current backlog of each instance of the queue.
    #[serde(skip)]
    backlogs: SmallMap<Address, u32>,
}

#[derive(Debug, Serialize)]
struct Restart {
    instance: String,
    at_us: u64,
}

#[derive(Debug, Serialize)]
struct Scaling {
    at_us: u64,
    replicas: usize,
}

/// Statistics on message queues, restarts, autoscaling and expired requests. Each map is keyed by
/// service name, and omits services with nothing to report.
#[derive(Debug, Default, Serialize)]
pub(super) struct Operations {
    queues: SmallMap<String, Queue>,
    restarts: SmallMap<String, Vec<Restart>>,
    /// The history of the autoscaler's desired replica count, from the start of the run.
    autoscaling: SmallMap<String, Vec<Scaling>>,
    /// Requests that were dropped because their deadline had passed.
    expired: SmallMap<String, u64>,
}

/// Collects [`Operations`] from a full trace.
pub(super) struct OperationsCollector<'a> {
    graph: &'a ServiceGraph,
    operations: Operations,
    /// The instances that the autoscaler is not using at the moment.
    standby: BTreeSet<Address>,
}

impl OperationsCollector<'_> {
    pub(super) fn new(graph: &ServiceGraph) -> OperationsCollector<'_> {
        OperationsCollector { graph, operations: Operations::default(), standby: BTreeSet::new() }
    }

    pub(super) fn observe(&mut self, record: &Record) {
        let Some(instance) = record.who else { return };
        let Some(service) = self.graph.service_of(instance) else { return };
        let operations = &mut self.operations;
        match record.what {
            EventKind::Call(CallEvent::Expired) => {
                *operations.expired.entry(service.name.clone()).or_default() += 1;
            }
            EventKind::Call(event) if service.spec.message_queue.is_some() => {
                let queue = operations.queues.entry(service.name.clone()).or_default();
                queue.observe(instance, event, record.at);
            }
            EventKind::Noted(ProtocolEvent::Instance(InstanceEvent::Restarted(_))) => {
                let restart = Restart { instance: instance.to_string(), at_us: record.at.0 };
                operations.restarts.entry(service.name.clone()).or_default().push(restart);
            }
            EventKind::Noted(ProtocolEvent::Instance(InstanceEvent::Standby)) => {
                self.standby.insert(instance);
                self.record_scaling(service, record.at);
            }
            EventKind::Noted(ProtocolEvent::Instance(InstanceEvent::Added { .. })) => {
                self.standby.remove(&instance);
                self.record_scaling(service, record.at);
            }
            _ => {}
        }
    }

    /// Adds the service's current replica count to its history, if the count has changed.
    fn record_scaling(&mut self, service: &ResolvedService, now: Instant) {
        let replicas =
            service.instances().filter(|instance| !self.standby.contains(instance)).count();
        let history = self.operations.autoscaling.entry(service.name.clone()).or_default();

        // Each instance reports its own change, so one scaling step can be several events. Merge
        // them: replace a recent entry, and keep its time.
        let recent = history.pop_if(|last| now.0 - last.at_us < SCALING_MERGE_WINDOW.0);
        let at_us = recent.map_or(now.0, |recent| recent.at_us);
        if history.last().is_none_or(|last| last.replicas != replicas) {
            history.push(Scaling { at_us, replicas });
        }
    }

    pub(super) fn finish(mut self) -> Operations {
        for queue in self.operations.queues.values_mut() {
            queue.age_p50_us = percentile(&mut queue.ages, 50).map(|age| age.0);
            queue.age_p99_us = percentile(&mut queue.ages, 99).map(|age| age.0);
        }
        self.operations
    }
}

impl Queue {
    fn observe(&mut self, instance: Address, event: CallEvent, at: Instant) {
        let instance_backlog = self.backlogs.entry(instance).or_default();
        match event {
            CallEvent::Enqueued { backlog } => {
                *instance_backlog = backlog;
                self.enqueued += 1;
            }
            CallEvent::Acknowledged { backlog, age } => {
                *instance_backlog = backlog;
                self.acknowledged += 1;
                self.ages.push(age);
            }
            CallEvent::DeadLettered => {
                // This event does not report the backlog, so subtract the message here.
                *instance_backlog = instance_backlog.saturating_sub(1);
                self.dead_letters += 1;
            }
            CallEvent::Requeued => self.redeliveries += 1,
            _ => return,
        }

        self.backlog = self.backlogs.values().copied().map(u64::from).sum();
        if self.backlog > self.peak_backlog {
            self.peak_backlog = self.backlog;
            self.peak_at_us = at.0;
            self.drained_at_us = None;
        } else if self.backlog == 0 {
            self.drained_at_us.get_or_insert(at.0);
        }
    }

    fn describe(&self) -> String {
        let mut parts = vec![english::count(self.enqueued, "message"), self.describe_backlog()];
        if let (Some(p50), Some(p99)) = (self.age_p50_us, self.age_p99_us) {
            let [p50, p99] = [p50, p99].map(|age| format_rounded(Span(age)));
            parts.push(format!("age when acknowledged p50 {p50}, p99 {p99}"));
        }
        if self.redeliveries > 0 {
            let noun = english::agree(self.redeliveries, "redelivery", "redeliveries");
            parts.push(format!("{} {noun}", english::thousands(self.redeliveries)));
        }
        if self.dead_letters > 0 {
            parts.push(english::count(self.dead_letters, "dead letter"));
        }
        parts.join("; ")
    }

    fn describe_backlog(&self) -> String {
        let peak = english::thousands(self.peak_backlog);
        let ending = match self.drained_at_us {
            Some(at) => format!("drained at {}", format_seconds(at)),
            None => format!("{} left at the end", english::thousands(self.backlog)),
        };
        format!("peak backlog {peak} at {}, {ending}", format_seconds(self.peak_at_us))
    }
}

/// Formats a time in seconds, rounded down to a tenth.
fn format_seconds(micros: u64) -> String {
    format!("{} s", (micros / 100_000) as f64 / 10.0)
}

fn describe_restarts(restarts: &[Restart]) -> String {
    let instances: BTreeSet<&str> =
        restarts.iter().map(|restart| restart.instance.as_str()).collect();
    let period = match restarts {
        [first, .., last] => {
            format!("from {} to {}", format_seconds(first.at_us), format_seconds(last.at_us))
        }
        [only] => format!("at {}", format_seconds(only.at_us)),
        [] => return String::new(),
    };
    format!(
        "{} of {} by the liveness probe, {period}",
        english::count(restarts.len(), "restart"),
        english::count(instances.len(), "instance")
    )
}

fn describe_scaling(history: &[Scaling]) -> String {
    let Some((initial, changes)) = history.split_first() else { return String::new() };
    let start = format!("{} at the start", english::count(initial.replicas, "replica"));
    if changes.is_empty() {
        return format!("{start}, and no change");
    }

    let mut steps = vec![start];
    for change in changes {
        steps.push(format!("{} at {}", change.replicas, format_seconds(change.at_us)));
    }
    if steps.len() > SCALINGS_MAX {
        // Keep the first steps and the last, with a summary of the others between them. The summary
        // and the last step take two of the `SCALINGS_MAX` places.
        let omitted = SCALINGS_MAX - 2..steps.len() - 1;
        let peak = history.iter().map(|step| step.replicas).max().unwrap_or(0);
        let summary = format!("{} more changes (at most {peak} replicas)", omitted.len());
        steps.splice(omitted, [summary]);
    }
    steps.join(", ")
}

impl Display for Operations {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut rows: Vec<(&str, String)> = Vec::new();
        for (service, queue) in &self.queues {
            rows.push(("message queue", format!("{service}: {}", queue.describe())));
        }
        for (service, restarts) in &self.restarts {
            rows.push(("restarts", format!("{service}: {}", describe_restarts(restarts))));
        }
        for (service, history) in &self.autoscaling {
            rows.push(("autoscaling", format!("{service}: {}", describe_scaling(history))));
        }
        if !self.expired.is_empty() {
            let counts = self
                .expired
                .iter()
                .map(|(service, count)| format!("{} at {service}", english::thousands(*count)))
                .join(", ");
            rows.push(("expired", format!("requests dropped past their deadline: {counts}")));
        }

        if rows.is_empty() { Ok(()) } else { write!(f, "\n{}", definitions(0, &rows)) }
    }
}
