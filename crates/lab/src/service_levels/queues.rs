//! Measures the work behind message queues, which no user waits for.
//!
//! A [`MessageLog`] records when each message was enqueued and when it left its queue. From that it
//! computes each queue's [`QueueLevel`]: the messages' ages and the number of dead letters.
//!
//! A *dead letter* is a message that the queue has given up delivering.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;

use faultlab_protocols::protocols::mesh::ServiceGraph;
use faultlab_sim::{Address, CallEvent, EventId, Instant, Span};

use super::percentile;
use super::recorder::Stamp;

/// A queue counts as delayed if its p99 age since the first fault exceeds `DELAY_FACTOR` times the
/// earlier p99 age, plus `DELAY_MIN`.
const DELAY_FACTOR: u64 = 3;
const DELAY_MIN: Span = Span::secs(1);

#[derive(Clone, Copy, Debug)]
struct Message {
    instance: Address,
    start: Stamp,
    end: Option<Stamp>,
    is_dead_letter: bool,
}

/// A message that is still in its queue. The fields are in the order by which it is searched for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct OpenMessage {
    instance: Address,
    enqueued: Instant,
    /// Its index in `MessageLog::messages`.
    index: usize,
}

/// The messages of all queues in a run.
#[derive(Clone, Debug, Default)]
pub(super) struct MessageLog {
    messages: Vec<Message>,
    open: BTreeSet<OpenMessage>,
}

/// The service level of one queue. A message's age runs from its arrival until it is acknowledged
/// or dead-lettered, or else until the time of the measurement.
#[derive(Clone, Debug)]
pub struct QueueLevel {
    pub name: String,
    pub(crate) messages: u64,
    pub max_age: Option<Span>,
    pub dead_letters: u32,
    /// The p99 age before and since the first fault, if it rose markedly.
    pub delay: Option<AgeRise>,
}

/// A rise in the p99 age of a queue's messages.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct AgeRise {
    pub before_fault: Span,
    pub since_fault: Span,
}

impl QueueLevel {
    pub const fn is_harmed(&self) -> bool {
        self.delay.is_some() || self.dead_letters > 0
    }
}

impl MessageLog {
    pub(crate) fn observe(&mut self, instance: Address, event: CallEvent, stamp: Stamp) {
        // The trace does not identify messages, so find the finished one by when it was enqueued.
        // An acknowledgement gives that time through the message's age. A dead letter is taken to
        // be the oldest message, which is the one nearest to time zero.
        let enqueued = match event {
            CallEvent::Enqueued { .. } => return self.enqueue(instance, stamp),
            CallEvent::Acknowledged { age, .. } => Instant(stamp.at.0.saturating_sub(age.0)),
            CallEvent::DeadLettered => Instant::ZERO,
            _ => return,
        };
        let Some(finished) = self.nearest_open(instance, enqueued) else { return };
        self.open.remove(&finished);
        let message = &mut self.messages[finished.index];
        message.end = Some(stamp);
        message.is_dead_letter = event == CallEvent::DeadLettered;
    }

    fn enqueue(&mut self, instance: Address, stamp: Stamp) {
        self.open.insert(OpenMessage { instance, enqueued: stamp.at, index: self.messages.len() });
        self.messages.push(Message { instance, start: stamp, end: None, is_dead_letter: false });
    }

    /// Returns the open message of an instance that arrived nearest to the time `enqueued`.
    fn nearest_open(&self, instance: Address, enqueued: Instant) -> Option<OpenMessage> {
        let key = OpenMessage { instance, enqueued, index: 0 };
        let next = self.open.range(key..).next();
        let previous = self.open.range(..key).next_back();
        [next, previous]
            .into_iter()
            .flatten()
            .filter(|message| message.instance == instance)
            .min_by_key(|message| message.enqueued.0.abs_diff(enqueued.0))
            .copied()
    }

    /// Discards everything recorded from the trace record `next` onward.
    pub(crate) fn truncate(&mut self, next: EventId) {
        self.messages.retain(|message| message.start.id < next);
        self.open.clear();
        for (index, message) in self.messages.iter_mut().enumerate() {
            message.end.take_if(|end| end.id >= next);
            if message.end.is_none() {
                let instance = message.instance;
                self.open.insert(OpenMessage { instance, enqueued: message.start.at, index });
            }
        }
    }

    /// Measures each queue at the end of `period`, by the messages that arrived during it.
    pub(crate) fn levels(
        &self,
        graph: &ServiceGraph,
        period: &RangeInclusive<Instant>,
        first_fault: Option<Instant>,
    ) -> Vec<QueueLevel> {
        (0..graph.services.len())
            .filter(|&service| graph.services[service].spec.message_queue.is_some())
            .map(|queue| self.level(graph, queue, period, first_fault))
            .collect()
    }

    /// Measures the queue that is the service with the index `queue`.
    fn level(
        &self,
        graph: &ServiceGraph,
        queue: usize,
        period: &RangeInclusive<Instant>,
        first_fault: Option<Instant>,
    ) -> QueueLevel {
        let now = *period.end();
        let messages = self.messages.iter().filter(|message| {
            period.contains(&message.start.at) && graph.index_of(message.instance) == Some(queue)
        });

        let mut ages_before_fault = Vec::new();
        let mut ages_since_fault = Vec::new();
        let mut dead_letters = 0;
        for message in messages {
            let finished = message.end.map(|end| end.at).filter(|at| *at <= now);
            if finished.is_some() && message.is_dead_letter {
                dead_letters += 1;
            }
            let end = finished.unwrap_or(now);
            let age = end.since(message.start.at);
            if first_fault.is_some_and(|fault| fault <= end) {
                ages_since_fault.push(age);
            } else {
                ages_before_fault.push(age);
            }
        }

        QueueLevel {
            name: graph.services[queue].name.clone(),
            messages: (ages_before_fault.len() + ages_since_fault.len()) as u64,
            max_age: ages_before_fault.iter().chain(&ages_since_fault).max().copied(),
            dead_letters,
            delay: marked_rise(&mut ages_before_fault, &mut ages_since_fault),
        }
    }
}

/// Returns the p99 of the ages `before` and `since` a fault, if it rose markedly.
fn marked_rise(before: &mut [Span], since: &mut [Span]) -> Option<AgeRise> {
    let p99_before = percentile(before, 99)?;
    let p99_since = percentile(since, 99)?;
    let is_marked = p99_since.0 > p99_before.0 * DELAY_FACTOR + DELAY_MIN.0;
    is_marked.then_some(AgeRise { before_fault: p99_before, since_fault: p99_since })
}
