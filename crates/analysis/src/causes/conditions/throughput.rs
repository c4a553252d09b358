//! Measures how much work arrives at each node and how much it handles, and detects when the first
//! exceeds the second.
//!
//! Capacity is measured, and not worked out from the settings: it is what a node handles in a
//! second in which work is always waiting. So it allows for slow nodes and for workers that are
//! blocked.
//!
//! A node is either a replica of a cluster, or an *instance* of one of the services in a *service
//! graph*. A service can also be a message queue, whose work is done by its consumers.
//!
//! `Throughput::observe` takes each trace record, and counts arrivals and completions in meters. At
//! the end of each second, it logs `OverCapacity` for every node that was busy and fell behind.

use std::collections::BTreeMap;

use faultlab_lab::Scenario;
use faultlab_protocols::protocols::mesh::ServiceGraph;
use faultlab_sim::client::CALL;
use faultlab_sim::model::work_queue::CAPACITY_LIMIT;
use faultlab_sim::{
    Address, CallEvent, DropReason, EventId, EventKind, FaultPrimitive, InstanceEvent, Instant,
    MessageClass, MessageSummary, ProcessState, ProtocolEvent, Record, Span,
};

use super::cluster_state::Cluster;
use super::condition_kind::{Bottleneck, ConditionKind};
use super::condition_log::{ConditionLog, Fact};
use super::impairment::Impairment;
use crate::causes::trace::index::first_cause;

pub(crate) const SECOND: Span = Span::secs(1);

/// The work of one node in one second.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Rates {
    pub arrived: u32,
    pub handled: u32,
}

impl Rates {
    /// Packs the rates into one integer, for the `detail` of an `OverCapacity` event.
    fn pack(self) -> u64 {
        (u64::from(self.arrived) << 32) | u64::from(self.handled)
    }

    /// Unpacks the `detail` of an `OverCapacity` event.
    pub(crate) const fn unpack(detail: u64) -> Rates {
        Rates { arrived: (detail >> 32) as u32, handled: detail as u32 }
    }

    /// Returns whether arrivals exceed the work handled by more than 20% plus 2.
    const fn is_far_behind(self) -> bool {
        self.arrived > self.handled + self.handled / 5 + 2
    }
}

/// Returns the node that fell furthest behind, given the seconds in which each did.
pub(crate) fn most_overloaded(nodes: &BTreeMap<Address, Vec<Rates>>) -> Option<Address> {
    let (node, _) = nodes.iter().max_by_key(|(_, seconds)| total_excess(seconds))?;
    Some(*node)
}

fn total_excess(seconds: &[Rates]) -> u64 {
    seconds.iter().map(|rates| u64::from(rates.arrived.saturating_sub(rates.handled))).sum()
}

/// Counts one kind of work at one node, second by second.
#[derive(Clone, Debug, Default)]
struct Meter {
    past: Vec<Rates>,
    current: Rates,
    /// How much was handled in this second while nothing had to wait.
    handled_promptly: u32,
    /// Whether work was waiting throughout the previous second.
    was_busy: bool,
}

impl Meter {
    fn add_arrival(&mut self) {
        self.current.arrived += 1;
    }

    fn cancel_arrival(&mut self) {
        self.current.arrived = self.current.arrived.saturating_sub(1);
    }

    fn add_handled(&mut self, is_prompt: bool) {
        self.current.handled += 1;
        if is_prompt {
            self.handled_promptly += 1;
        }
    }

    /// Ends a second. Returns its rates if the node was busy, and fell behind.
    fn end_second(&mut self) -> Option<Rates> {
        let rates = std::mem::take(&mut self.current);
        let handled_promptly = std::mem::take(&mut self.handled_promptly);
        self.past.push(rates);

        // The node is busy if at least 90% of the work had to wait.
        let is_busy = handled_promptly * 10 <= rates.handled && rates.arrived > 0;
        // One busy second can be chance, unless the excess is large.
        let is_behind = rates.is_far_behind() || (self.was_busy && rates.arrived > rates.handled);
        self.was_busy = is_busy;
        (is_busy && is_behind).then_some(rates)
    }
}

#[derive(Clone, Debug, Default)]
struct NodeMeters {
    requests: Meter,
    /// All messages, which is what a slow node of a cluster falls behind with.
    messages: Meter,
    /// The requests that an instance of a service has received and not answered.
    unanswered: u32,
    /// The messages that a queue accepts, and those that its consumers acknowledge.
    queue: Meter,
    /// The messages of a queue beyond those that its consumers can work on at once.
    waiting_in_queue: u32,
}

/// A second in which a node fell behind.
struct Overrun {
    rates: Rates,
    bottleneck: Bottleneck,
}

impl NodeMeters {
    /// Ends a second at `node`, and returns how it fell behind, if it did.
    fn end_second(
        &mut self,
        node: Address,
        graph: Option<&ServiceGraph>,
        cluster: &Cluster,
    ) -> Option<Overrun> {
        let request_rates = self.requests.end_second();
        let message_rates = self.messages.end_second();
        let queue_rates = self.queue.end_second();
        let is_slow = cluster.all_impairments.contains(&(Impairment::Slow, node));

        let Some(service) = graph.and_then(|graph| graph.service_of(node)) else {
            return replica_overrun(request_rates, message_rates, is_slow);
        };
        // A queue is behind only if it holds more messages than its consumers can work on at once.
        if let Some(rates) = queue_rates
            && self.waiting_in_queue > 0
        {
            return Some(Overrun { rates, bottleneck: Bottleneck::Consumers });
        }
        // An instance is behind only if some request has no worker.
        let rates = request_rates?;
        if self.unanswered <= service.spec.workers {
            return None;
        }

        // If the workers spent at least half of their time on their own work, that work is the
        // bottleneck. Otherwise they were waiting for a dependency, unless the instance has none or
        // a fault has slowed it down.
        let working_time = u64::from(rates.handled) * service.mean_service_time().0;
        let available_time = u64::from(service.spec.workers) * SECOND.0;
        let is_mostly_working = working_time * 2 >= available_time;
        let bottleneck = if is_mostly_working || is_slow || service.dependencies.is_empty() {
            Bottleneck::Requests
        } else {
            Bottleneck::Dependency
        };
        Some(Overrun { rates, bottleneck })
    }
}

/// Returns how a replica of a cluster fell behind, given the results of `Meter::end_second`.
fn replica_overrun(
    request_rates: Option<Rates>,
    message_rates: Option<Rates>,
    is_slow: bool,
) -> Option<Overrun> {
    let overrun = if is_slow {
        // At a slow node `was_queued` holds for every message, so the node always looks busy. Only
        // a clear excess shows that its queue grows.
        let rates = message_rates.filter(|rates| rates.is_far_behind())?;
        Overrun { rates, bottleneck: Bottleneck::Messages }
    } else {
        Overrun { rates: request_rates?, bottleneck: Bottleneck::Requests }
    };
    // A replica's backlog is unknown. If it handled nothing, there is no sign that it was busy.
    (overrun.rates.handled > 0).then_some(overrun)
}

#[derive(Debug)]
pub(crate) struct Throughput {
    graph: Option<ServiceGraph>,
    nodes: Vec<NodeMeters>,
    /// The index of the second that is being measured.
    second: u64,
    /// Whether the setting that gives nodes a finite capacity was switched during this second,
    /// whose rates therefore do not show the capacity.
    has_limit_changed: bool,
    /// The delivery of the latest request. A response that this delivery causes directly was sent
    /// at once, so it is a rejection and does not count as work.
    latest_request: EventId,
}

impl Throughput {
    pub(crate) fn new(scenario: &Scenario) -> Throughput {
        Throughput {
            graph: scenario.service_graph(),
            nodes: vec![NodeMeters::default(); scenario.nodes.into()],
            second: 0,
            has_limit_changed: false,
            latest_request: EventId(0),
        }
    }

    /// Returns a node's rates in each whole second of the run.
    pub(crate) fn rates(&self, node: Address, bottleneck: Bottleneck) -> Option<&[Rates]> {
        let meters = self.nodes.get(index_of(node)?)?;
        Some(match bottleneck {
            Bottleneck::Messages => &meters.messages.past,
            Bottleneck::Consumers => &meters.queue.past,
            Bottleneck::Requests | Bottleneck::Dependency => &meters.requests.past,
        })
    }

    pub(crate) fn observe(&mut self, record: &Record, cluster: &Cluster, log: &mut ConditionLog) {
        while self.second < record.at.0 / SECOND.0 {
            self.end_second(record, cluster, log);
        }
        if let EventKind::Switched { switch: CAPACITY_LIMIT, .. } = record.what {
            // A switch near the start of a second leaves enough of that second to measure.
            let is_within_first_tenth = record.at.0 % SECOND.0 <= SECOND.0 / 10;
            self.has_limit_changed |= !is_within_first_tenth;
        }

        let Some(node) = record.who else { return };
        match &record.what {
            // Count a message as an arrival when it is sent. Take that back if it is dropped for
            // any reason but the recipient's load.
            EventKind::Sent { to, detail } => self.count(*to, detail, Meter::add_arrival),
            EventKind::Dropped { detail, why: reason, .. } if !is_due_to_load(*reason) => {
                self.count(node, detail, Meter::cancel_arrival);
            }
            // A replica handles a message on delivery. For services, see `observe_instance`.
            EventKind::Delivered { detail, .. } if self.graph.is_none() => {
                let is_prompt = !was_queued(record, cluster);
                self.count(node, detail, |meter| meter.add_handled(is_prompt));
            }
            EventKind::Call(event) => self.observe_queue(node, *event),
            _ => {}
        }
        self.observe_instance(node, record);
    }

    /// Updates the meters of `node` that count `message`.
    fn count(&mut self, node: Address, message: &MessageSummary, update: impl Fn(&mut Meter)) {
        let is_request = message.kind == &CALL
            || (self.graph.is_some() && message.kind.nature == MessageClass::Request);
        let Some(meters) = self.meters_mut(node) else { return };
        update(&mut meters.messages);
        if is_request {
            update(&mut meters.requests);
        }
    }

    fn observe_queue(&mut self, queue: Address, event: CallEvent) {
        let (CallEvent::Enqueued { backlog } | CallEvent::Acknowledged { backlog, .. }) = event
        else {
            return;
        };
        let Some(concurrency) = self.consumer_concurrency(queue) else { return };
        let Some(meters) = self.meters_mut(queue) else { return };
        meters.waiting_in_queue = backlog.saturating_sub(concurrency);
        match event {
            CallEvent::Enqueued { .. } => meters.queue.add_arrival(),
            _ => meters.queue.add_handled(backlog < concurrency),
        }
    }

    /// Returns how many messages of one instance of a queue its consumers can work on at once.
    fn consumer_concurrency(&self, instance: Address) -> Option<u32> {
        let graph = self.graph.as_ref()?;
        let queue = graph.service_of(instance)?;
        let consumer = &graph.services[*queue.dependencies.first()?];
        // The workers of the consumer service are shared among the queue's instances.
        let all_workers = consumer.spec.workers * u32::from(consumer.min_instances);
        let workers = all_workers / u32::from(queue.spec.replicas);
        let limit = queue.spec.message_queue.as_ref()?.max_in_flight;
        Some(limit.unwrap_or(workers).min(workers))
    }

    /// Counts the requests that an instance of a service receives and answers.
    fn observe_instance(&mut self, instance: Address, record: &Record) {
        let Some(service) = self.graph.as_ref().and_then(|graph| graph.service_of(instance)) else {
            return;
        };
        let workers = service.spec.workers;
        let is_rejection = first_cause(record) == Some(self.latest_request);
        let Some(meters) = self.meters_mut(instance) else { return };
        match record.what {
            EventKind::Delivered { detail, .. } if detail.kind.nature == MessageClass::Request => {
                meters.unanswered += 1;
                self.latest_request = record.id;
            }
            EventKind::Sent { detail, .. } if detail.kind.nature == MessageClass::Reply => {
                // A restart empties the backlog, and the replies that follow only reset
                // connections.
                if !is_rejection && meters.unanswered > 0 {
                    meters.requests.add_handled(meters.unanswered <= workers);
                }
                meters.unanswered = meters.unanswered.saturating_sub(1);
            }
            EventKind::StateChanged(ProcessState::Down)
            | EventKind::Noted(ProtocolEvent::Instance(InstanceEvent::Restarted(_))) => {
                meters.unanswered = 0;
            }
            _ => {}
        }
    }

    /// Ends the current second, and logs the nodes that fell behind in it. `record` is the first
    /// record after that second.
    fn end_second(&mut self, record: &Record, cluster: &Cluster, log: &mut ConditionLog) {
        let began = Instant(self.second * SECOND.0);
        self.second += 1;
        let has_limit_changed = std::mem::take(&mut self.has_limit_changed);
        let is_record_in_next_second = self.second == record.at.0 / SECOND.0;
        let graph = self.graph.as_ref();

        for (&node, meters) in cluster.nodes.iter().zip(&mut self.nodes) {
            let Some(Overrun { rates, bottleneck }) = meters.end_second(node, graph, cluster)
            else {
                continue;
            };
            // Log nothing if the rates do not show the node's capacity. Nor if a whole second has
            // passed without a record, because an event is taken to cover the second before
            // `record`.
            if has_limit_changed || !is_record_in_next_second || cluster.is_stopped(node) {
                continue;
            }
            let unavailable = match graph.and_then(|graph| graph.service_of(node)) {
                Some(service) => {
                    cluster.unavailable(service.instances().filter(|other| *other != node))
                }
                None => Vec::new(),
            };
            let kind = ConditionKind::OverCapacity { bottleneck, unavailable };
            log.add_sample(Fact::at_node(node, kind), record, began, rates.pack());
        }
    }

    fn meters_mut(&mut self, node: Address) -> Option<&mut NodeMeters> {
        self.nodes.get_mut(index_of(node)?)
    }
}

/// Returns the index of a node's meters. Nodes are numbered from 1.
fn index_of(node: Address) -> Option<usize> {
    Some(usize::from(node.node()?.checked_sub(1)?))
}

/// Returns whether a message was dropped because its recipient had too much work.
const fn is_due_to_load(reason: DropReason) -> bool {
    matches!(reason, DropReason::Overflow | DropReason::Shed | DropReason::Expired)
}

/// Returns whether a message waited at its recipient. If so, the second cause of its `delivery` is
/// the work ahead of it, or the fault that slows the recipient down.
fn was_queued(delivery: &Record, cluster: &Cluster) -> bool {
    let Some(cause) = delivery.because.get(1) else { return false };
    matches!(cluster.primitive(cause.id()), None | Some(FaultPrimitive::Service { .. }))
}
