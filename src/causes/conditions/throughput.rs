//! Measures how much work each node is sent and how much it gets through, and detects when the first
//! exceeds the second.
//!
//! Capacity is measured, and not worked out from the settings: it is what a node handles in a second
//! in which work is always waiting. So it allows for slow nodes and for workers that are blocked.

use std::collections::BTreeMap;

use super::cluster_state::{Cluster, Impairment};
use super::condition_kind::{Bottleneck, ConditionKind};
use super::condition_log::{ConditionLog, Fact};
use crate::lab::Scenario;
use crate::lab::scenario::ServiceGraph;

use crate::sim::client::CALL;
use crate::sim::model::work_queue::CAPACITY_LIMIT;
use crate::sim::{
    Address, CallEvent, DropReason, EventId, EventKind, FaultPrimitive, InstanceEvent, Instant,
    MessageClass, MessageSummary, ProcessState, ProtocolEvent, Record, Span,
};

pub(crate) const SECOND: Span = Span::secs(1);

/// The work of one node in one second.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Rates {
    pub arrived: u32,
    pub handled: u32,
}

impl Rates {
    /// Returns the size of an `OverCapacity` event.
    fn size(self) -> u64 {
        u64::from(self.arrived) << 32 | u64::from(self.handled)
    }

    const fn is_far_behind(self) -> bool {
        self.arrived > self.handled + self.handled / 5 + 2
    }

    pub const fn of_size(size: u64) -> Rates {
        Rates { arrived: (size >> 32) as u32, handled: size as u32 }
    }
}

/// Returns the node that fell furthest behind, given the seconds in which each did.
pub(crate) fn most_overloaded(nodes: &BTreeMap<Address, Vec<Rates>>) -> Option<Address> {
    let behind = |seconds: &[Rates]| -> u64 {
        seconds.iter().map(|it| u64::from(it.arrived.saturating_sub(it.handled))).sum()
    };
    nodes.iter().max_by_key(|it| behind(it.1)).map(|it| *it.0)
}

#[derive(Clone, Debug, Default)]
struct Meter {
    past: Vec<Rates>,
    now: Rates,
    /// How much was handled in this second while nothing had to wait.
    prompt: u32,
    /// Whether work was waiting throughout the previous second.
    was_busy: bool,
}

impl Meter {
    fn handle(&mut self, is_prompt: bool) {
        self.now.handled += 1;
        self.prompt += u32::from(is_prompt);
    }

    /// Ends a second. Returns its rates if the node was busy, and fell behind.
    fn close(&mut self) -> Option<Rates> {
        let (rates, prompt) = (std::mem::take(&mut self.now), std::mem::take(&mut self.prompt));
        self.past.push(rates);
        let is_busy = prompt * 10 <= rates.handled && rates.arrived > 0;
        // One busy second can be chance, unless the excess is large.
        let was_busy = std::mem::replace(&mut self.was_busy, is_busy);
        let is_behind = rates.is_far_behind() || was_busy && rates.arrived > rates.handled;
        (is_busy && is_behind).then_some(rates)
    }
}

#[derive(Clone, Debug, Default)]
struct Node {
    requests: Meter,
    /// All messages, which is what a slow node of a cluster falls behind with.
    messages: Meter,
    /// The requests that an instance of a service has received and not answered.
    backlog: u32,
    /// The messages that a queue accepts, and those that its consumers acknowledge.
    queued: Meter,
    /// The messages of a queue beyond those that its consumers can work on at once.
    waiting: u32,
}

#[derive(Debug)]
pub(crate) struct Throughput {
    layout: Option<ServiceGraph>,
    nodes: Vec<Node>,
    second: u64,
    /// Whether capacity has been limited during this second, which then says nothing about it.
    is_partial: bool,
    /// The latest request to be delivered. A response that cites it is a rejection, and no work.
    latest_request: EventId,
}

impl Throughput {
    pub fn new(scenario: &Scenario) -> Throughput {
        Throughput {
            layout: scenario.service_graph(),
            nodes: vec![Node::default(); scenario.nodes.into()],
            second: 0,
            is_partial: false,
            latest_request: EventId(0),
        }
    }

    /// Returns a node's rates in each whole second of the run.
    pub fn rates(&self, node: Address, bottleneck: Bottleneck) -> Option<&[Rates]> {
        let node = self.nodes.get(usize::from(node.node()?.checked_sub(1)?))?;
        Some(match bottleneck {
            Bottleneck::Messages => &node.messages.past,
            Bottleneck::Consumers => &node.queued.past,
            Bottleneck::Requests | Bottleneck::Dependency => &node.requests.past,
        })
    }

    fn node(&mut self, node: Address) -> Option<&mut Node> {
        self.nodes.get_mut(usize::from(node.node()?.checked_sub(1)?))
    }

    /// Updates the meters of `node` that count `message`.
    fn count(&mut self, node: Address, message: &MessageSummary, update: impl Fn(&mut Meter)) {
        let is_request = message.kind == &CALL
            || self.layout.is_some() && message.kind.nature == MessageClass::Request;
        let Some(node) = self.node(node) else { return };
        update(&mut node.messages);
        if is_request {
            update(&mut node.requests);
        }
    }

    pub fn observe(&mut self, record: &Record, cluster: &Cluster, log: &mut ConditionLog) {
        while self.second < record.at.0 / SECOND.0 {
            self.close_second(record, cluster, log);
        }
        self.is_partial |=
            matches!(record.what, EventKind::Switched { switch: CAPACITY_LIMIT, .. })
                && record.at.0 % SECOND.0 > SECOND.0 / 10;
        let Some(who) = record.who else { return };
        match &record.what {
            EventKind::Sent { to, detail } => self.count(*to, detail, |it| it.now.arrived += 1),
            EventKind::Withheld { detail, why, .. }
                if !matches!(
                    why,
                    DropReason::Overflow | DropReason::Shed | DropReason::Expired
                ) =>
            {
                self.count(who, detail, |it| it.now.arrived = it.now.arrived.saturating_sub(1));
            }
            EventKind::Delivered { detail, .. } if self.layout.is_none() => {
                // A message that was queued cites the work ahead of it, or the slowdown.
                let has_queued = record.because.get(1).is_some_and(|cause| {
                    let primitive = cluster.primitive(cause.id());
                    primitive.is_none_or(|it| matches!(it, FaultPrimitive::Service { .. }))
                });
                self.count(who, detail, |it| it.handle(!has_queued));
            }
            EventKind::Call(event) => _ = self.observe_queue(who, *event),
            _ => {}
        }
        self.observe_instance(who, record);
    }

    fn observe_queue(&mut self, who: Address, event: CallEvent) -> Option<()> {
        let (CallEvent::Enqueued { backlog } | CallEvent::Acknowledged { backlog, .. }) = event
        else {
            return None;
        };
        let layout = self.layout.as_ref()?;
        let queue = layout.of(who)?;
        let consumer = &layout.parts[*queue.needs.first()?];
        let workers = consumer.spec.workers * u32::from(consumer.min_instances)
            / u32::from(queue.spec.copies);
        let room = queue.spec.message_queue.as_ref()?.max_in_flight.unwrap_or(workers).min(workers);
        let node = self.node(who)?;
        node.waiting = backlog.saturating_sub(room);
        match event {
            CallEvent::Enqueued { .. } => node.queued.now.arrived += 1,
            _ => node.queued.handle(backlog < room),
        }
        Some(())
    }

    fn observe_instance(&mut self, who: Address, record: &Record) -> Option<()> {
        let workers = self.layout.as_ref()?.of(who)?.spec.workers;
        let is_rejection = record.because.first().is_some_and(|it| it.id() == self.latest_request);
        let node = self.node(who)?;
        match record.what {
            EventKind::Delivered { detail, .. } if detail.kind.nature == MessageClass::Request => {
                node.backlog += 1;
                self.latest_request = record.id;
            }
            EventKind::Sent { detail, .. } if detail.kind.nature == MessageClass::Reply => {
                // A restart empties the backlog, and then resets its connections.
                if !is_rejection && node.backlog > 0 {
                    node.requests.handle(node.backlog <= workers);
                }
                node.backlog = node.backlog.saturating_sub(1);
            }
            EventKind::Life(ProcessState::Down)
            | EventKind::Noted(ProtocolEvent::Instance(InstanceEvent::Restarted(_))) => {
                node.backlog = 0;
            }
            _ => {}
        }
        Some(())
    }

    fn close_second(&mut self, record: &Record, cluster: &Cluster, log: &mut ConditionLog) {
        let began = Instant(self.second * SECOND.0);
        self.second += 1;
        let is_partial = std::mem::take(&mut self.is_partial);
        for (who, node) in cluster.nodes.iter().copied().zip(&mut self.nodes) {
            let (requests, messages) = (node.requests.close(), node.messages.close());
            let queued = node.queued.close().filter(|_| node.waiting > 0);
            let impairment = cluster.impairment(who);
            let is_slow = cluster.all_impairments.contains(&(Impairment::Slow, who));
            let service = self.layout.as_ref().and_then(|it| it.of(who));
            let found = match service {
                _ if is_partial || impairment.is_some_and(Impairment::is_stopped) => None,
                _ if queued.is_some() => queued.map(|it| (it, Bottleneck::Consumers)),
                Some(service) => {
                    requests.filter(|_| node.backlog > service.spec.workers).map(|it| {
                        let busy = u64::from(it.handled) * service.mean_service_time().0;
                        let works = busy * 2 >= u64::from(service.spec.workers) * SECOND.0;
                        let is_own = works || is_slow || service.needs.is_empty();
                        (it, if is_own { Bottleneck::Requests } else { Bottleneck::Dependency })
                    })
                }
                // Every message cites the slowdown, so only a clear excess shows that a queue grows.
                None if is_slow => {
                    messages.filter(|it| it.is_far_behind()).map(|it| (it, Bottleneck::Messages))
                }
                None => requests.map(|it| (it, Bottleneck::Requests)),
            };
            // Without a backlog to go by, a node that handles nothing need not be busy.
            let found = found.filter(|it| it.0.handled > 0 || service.is_some());
            let Some((rates, bottleneck)) = found else { continue };
            let siblings = service.map(|it| it.copies().filter(move |it| *it != who));
            let unavailable = cluster.unavailable(siblings.into_iter().flatten());
            let kind = ConditionKind::OverCapacity { bottleneck, unavailable };
            if self.second == record.at.0 / SECOND.0 {
                log.add_sample(Fact::at_node(who, kind), record, began, rates.size());
            }
        }
    }
}
