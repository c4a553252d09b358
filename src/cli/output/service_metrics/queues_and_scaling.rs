//! Message queues, liveness restarts, autoscaling and expired requests in a run.

use std::collections::BTreeSet;
use std::fmt::{self, Display};

use serde::Serialize;

use crate::cli::output::text_layout::definitions;
use crate::english;
use crate::lab::scenario::ServiceGraph;
use crate::lab::service_levels::percentile;
use crate::oracles::finding::format_rounded;
use crate::sim::collections::SmallMap;
use crate::sim::{
    Address, CallEvent, EventKind, InstanceEvent, Instant, ProtocolEvent, Record, Span,
};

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
    layout: &'a ServiceGraph,
    operations: Operations,
    standby: BTreeSet<Address>,
}

impl OperationsCollector<'_> {
    pub(super) fn new(layout: &ServiceGraph) -> OperationsCollector<'_> {
        OperationsCollector { layout, operations: Operations::default(), standby: BTreeSet::new() }
    }

    pub(super) fn observe(&mut self, record: &Record) {
        let Some((who, service)) = record.who.and_then(|who| Some((who, self.layout.of(who)?)))
        else {
            return;
        };
        let (name, at_us, all) = (|| service.name.clone(), record.at.0, &mut self.operations);
        match record.what {
            EventKind::Call(CallEvent::Expired) => *all.expired.entry(name()).or_default() += 1,
            EventKind::Call(event) if service.spec.message_queue.is_some() => {
                all.queues.entry(name()).or_default().observe(who, event, record.at);
            }
            EventKind::Noted(ProtocolEvent::Instance(InstanceEvent::Restarted(_))) => {
                let instance = who.to_string();
                all.restarts.entry(name()).or_default().push(Restart { instance, at_us });
            }
            EventKind::Noted(ProtocolEvent::Instance(
                event @ (InstanceEvent::Standby | InstanceEvent::Added { .. }),
            )) => {
                match event {
                    InstanceEvent::Standby => self.standby.insert(who),
                    _ => self.standby.remove(&who),
                };
                let replicas = service.copies().filter(|it| !self.standby.contains(it)).count();
                let history = all.autoscaling.entry(name()).or_default();
                let same = history.pop_if(|last| at_us - last.at_us < SCALING_MERGE_WINDOW.0);
                if history.last().is_none_or(|last| last.replicas != replicas) {
                    history.push(Scaling { at_us: same.map_or(at_us, |it| it.at_us), replicas });
                }
            }
            _ => {}
        }
    }

    pub(super) fn finish(mut self) -> Operations {
        for queue in self.operations.queues.values_mut() {
            [queue.age_p50_us, queue.age_p99_us] =
                [50, 99].map(|percent| percentile(&mut queue.ages, percent).map(|age| age.0));
        }
        self.operations
    }
}

impl Queue {
    fn observe(&mut self, instance: Address, event: CallEvent, at: Instant) {
        let own = self.backlogs.entry(instance).or_default();
        match event {
            CallEvent::Enqueued { backlog } => (*own, self.enqueued) = (backlog, self.enqueued + 1),
            CallEvent::Acknowledged { backlog, age } => {
                (*own, self.acknowledged) = (backlog, self.acknowledged + 1);
                self.ages.push(age);
            }
            CallEvent::DeadLettered => {
                (*own, self.dead_letters) = (own.saturating_sub(1), self.dead_letters + 1);
            }
            CallEvent::Requeued => self.redeliveries += 1,
            _ => return,
        }
        self.backlog = self.backlogs.values().copied().map(u64::from).sum();
        if self.backlog > self.peak_backlog {
            (self.peak_backlog, self.peak_at_us, self.drained_at_us) = (self.backlog, at.0, None);
        } else if self.backlog == 0 {
            self.drained_at_us.get_or_insert(at.0);
        }
    }

    fn describe(&self) -> String {
        let end = match self.drained_at_us {
            Some(at) => format!("drained at {}", format_seconds(at)),
            None => format!("{} left at the end", english::thousands(self.backlog)),
        };
        let (peak, at) = (english::thousands(self.peak_backlog), format_seconds(self.peak_at_us));
        let messages = english::count(self.enqueued, "message");
        let mut parts = vec![format!("{messages}; peak backlog {peak} at {at}, {end}")];
        parts.extend(self.age_p50_us.zip(self.age_p99_us).map(|(p50, p99)| {
            let [p50, p99] = [p50, p99].map(|age| format_rounded(Span(age)));
            format!("age when acknowledged p50 {p50}, p99 {p99}")
        }));
        match self.redeliveries {
            0 => {}
            1 => parts.push("1 redelivery".to_owned()),
            many => parts.push(format!("{} redeliveries", english::thousands(many))),
        }
        parts.extend(
            (self.dead_letters > 0).then(|| english::count(self.dead_letters, "dead letter")),
        );
        parts.join("; ")
    }
}

fn format_seconds(micros: u64) -> String {
    format!("{} s", (micros / 100_000) as f64 / 10.0)
}

fn describe_restarts(restarts: &[Restart]) -> String {
    let instances: BTreeSet<&str> = restarts.iter().map(|it| it.instance.as_str()).collect();
    let period = match restarts {
        [first, .., last] => {
            format!("from {} to {}", format_seconds(first.at_us), format_seconds(last.at_us))
        }
        [only] => format!("at {}", format_seconds(only.at_us)),
        [] => return String::new(),
    };
    let restarts = english::count(restarts.len(), "restart");
    format!(
        "{restarts} of {} by the liveness probe, {period}",
        english::count(instances.len(), "instance")
    )
}

fn describe_scaling(history: &[Scaling]) -> String {
    let describe = |(index, step): (usize, &Scaling)| match index {
        0 => format!("{} at the start", english::count(step.replicas, "replica")),
        _ => format!("{} at {}", step.replicas, format_seconds(step.at_us)),
    };
    let mut steps: Vec<String> = history.iter().enumerate().map(describe).collect();
    if steps.len() > SCALINGS_MAX {
        let peak = history.iter().map(|step| step.replicas).max().unwrap_or(0);
        let omitted = SCALINGS_MAX - 2..steps.len() - 1;
        let summary = format!("{} more changes (at most {peak} replicas)", omitted.len());
        steps.splice(omitted, [summary]);
    }
    if history.len() == 1 { format!("{}, and no change", steps[0]) } else { steps.join(", ") }
}

impl Display for Operations {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut rows: Vec<(&str, String)> = Vec::new();
        let mut add =
            |label, name: &str, text: String| rows.push((label, format!("{name}: {text}")));
        self.queues.iter().for_each(|(name, it)| add("message queue", name, it.describe()));
        self.restarts.iter().for_each(|(name, it)| add("restarts", name, describe_restarts(it)));
        self.autoscaling
            .iter()
            .for_each(|(name, it)| add("autoscaling", name, describe_scaling(it)));
        if !self.expired.is_empty() {
            let each = self
                .expired
                .iter()
                .map(|(name, it)| format!("{} at {name}", english::thousands(*it)));
            let each = each.collect::<Vec<_>>().join(", ");
            rows.push(("expired", format!("requests dropped past their deadline: {each}")));
        }
        if rows.is_empty() { Ok(()) } else { write!(f, "\n{}", definitions(0, &rows)) }
    }
}
