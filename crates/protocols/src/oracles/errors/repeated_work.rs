//! Repeated work: a write takes effect twice, or a queue's message is processed twice.
//!
//! This is an error rather than a failure, because writing a value twice can be harmless, and a
//! queue guarantees only at-least-once delivery. Each write or message is reported once, and its
//! finding is cleared immediately.
//!
//! A queue delivers a message by calling a consumer, and one delivery may consist of several calls.
//! A message counts as processed twice only if that happens in two different deliveries.

use faultlab_sim::{Address, DecisionKind, EventId, Instant, Record};
use imbl::OrdMap;

use crate::oracles::display_names::Property;
use crate::oracles::finding_facts::Request;
use crate::oracles::{GroundTruth, Kind, Oracle, Severity, Signal, Subject, Subscriptions};

pub static KIND: Kind = Kind {
    property: "repeated work",
    grade: Severity::Deviation,
    says: "No write takes effect twice, and no queued message is processed twice.",
    hears: Subscriptions::REPEATED_WORK,
    make: |_, _| Box::new(RepeatedWork::default()),
};

pub(crate) static PROPERTY: Property = Property {
    kind: &KIND,
    guarantee: "no repeated work",
    violation: "repeated work",
    is_safety: false,
    class: None,
    headline: None,
};

/// Maximum number of entries in each of the oracle's maps.
const REMEMBERED_MAX: usize = 100_000;

/// Identifies a message in a queue. The time is included because a restarted queue reuses numbers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct MessageId {
    enqueued_at: Instant,
    queue: Address,
    number: u32,
}

/// One delivery of a message to a consumer.
#[derive(Clone, Copy, Debug)]
struct Delivery {
    message: MessageId,
    id: u32,
}

/// How often a message has been processed.
#[derive(Clone, Copy, Debug)]
enum Processed {
    Once {
        delivery_id: u32,
        event: EventId,
    },
    /// The repetition has been reported.
    Repeatedly,
}

#[derive(Clone, Debug, Default)]
struct RepeatedWork {
    /// The writes that have been reported. Every replica repeats the same ones.
    reported_writes: OrdMap<Request, ()>,
    /// The delivery to which each call belongs, by call number and queue.
    deliveries: OrdMap<(u32, Address), Delivery>,
    processed: OrdMap<MessageId, Processed>,
}

impl Oracle for RepeatedWork {
    fn kind(&self) -> &'static Kind {
        &KIND
    }

    fn observe(&mut self, record: &Record, _: &GroundTruth, out: &mut Vec<Signal>) {
        // A decision here is a step that a node reports, such as delivering a message. It is not a
        // consensus decision.
        let Some((node, decision)) = record.decision() else { return };
        match decision.kind {
            DecisionKind::AppliesAgain => {
                if let Some(write) = decision.request {
                    self.report_repeated_write(record, node, write, out);
                }
            }
            DecisionKind::Delivers { enqueued, message: number, job, call } => {
                let message = MessageId { enqueued_at: enqueued, queue: node, number };
                insert_bounded(&mut self.deliveries, (call, node), Delivery { message, id: job });
            }
            DecisionKind::Processes { queue, call } => {
                if let Some(delivery) = self.deliveries.remove(&(call, queue)) {
                    self.check_processing(record, node, delivery, out);
                }
            }
            _ => {}
        }
    }

    fn fork(&self) -> Box<dyn Oracle> {
        Box::new(self.clone())
    }
}

impl RepeatedWork {
    /// Reports a write that `node` has applied again. The finding is cleared at once, because it
    /// describes an event, not a lasting state.
    fn report_repeated_write(
        &mut self,
        record: &Record,
        node: Address,
        write: Request,
        out: &mut Vec<Signal>,
    ) {
        let is_new = insert_bounded(&mut self.reported_writes, write, ()).is_none();
        if is_new {
            let (client, serial) = write;
            let subject = Subject::Call(client, serial);
            let text = format!("{node} applied the write {client}#{serial} a second time");
            out.push(KIND.raised(record, subject, &[record.id], text));
            out.push(KIND.cleared(record, subject));
        }
    }

    /// Records that `consumer` has processed a message. Raises a finding if the message was already
    /// processed in another delivery.
    fn check_processing(
        &mut self,
        record: &Record,
        consumer: Address,
        delivery: Delivery,
        out: &mut Vec<Signal>,
    ) {
        let message = delivery.message;
        match self.processed.get(&message) {
            None => {
                let once = Processed::Once { delivery_id: delivery.id, event: record.id };
                insert_bounded(&mut self.processed, message, once);
            }
            Some(&Processed::Once { delivery_id, event }) if delivery_id != delivery.id => {
                self.processed.insert(message, Processed::Repeatedly);
                let MessageId { queue, number, .. } = message;
                let subject = Subject::Node(queue);
                let text =
                    format!("{consumer} processed message {number} of {queue} a second time");
                out.push(KIND.raised(record, subject, &[event, record.id], text));
                out.push(KIND.cleared(record, subject));
            }
            // Another call of the same delivery, or a repetition that has been reported.
            Some(_) => {}
        }
    }
}

/// Like `OrdMap::insert`, but first removes the lowest key if the map is full.
fn insert_bounded<K: Ord + Copy, V: Clone>(map: &mut OrdMap<K, V>, key: K, value: V) -> Option<V> {
    if map.len() >= REMEMBERED_MAX
        && let Some(&(lowest, _)) = map.get_min()
    {
        map.remove(&lowest);
    }
    map.insert(key, value)
}
