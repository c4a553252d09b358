//! Repeated work: a write takes effect twice, or a queue's message is processed twice.
//!
//! This is an error and no failure, because writing a value twice can be harmless, and a queue
//! promises only at-least-once delivery. Each write or message is reported once, and cleared at once.

use imbl::OrdMap;

use crate::oracles::display_names::Property;
use crate::oracles::finding_facts::Request;
use crate::oracles::{GroundTruth, Kind, Oracle, Severity, Signal, Subject, Subscriptions};
use crate::sim::{Address, DecisionKind, EventId, Instant, Record};

pub(crate) static KIND: Kind = Kind {
    property: "repeated work",
    grade: Severity::Deviation,
    says: "No write takes effect twice, and no queued message is processed twice.",
    hears: Subscriptions::WORK,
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

/// The most writes, calls and messages that are remembered.
const REMEMBERED_MAX: usize = 100_000;

/// When a message was enqueued, its queue and its number. A restarted queue reuses numbers.
type Message = (Instant, Address, u32);

#[derive(Clone, Debug, Default)]
struct RepeatedWork {
    /// The writes that have been reported. Every replica repeats the same ones.
    writes: OrdMap<Request, ()>,
    /// The message and the delivery of each call that a queue has made.
    calls: OrdMap<(u32, Address), (Message, u32)>,
    /// The delivery in which each message was first processed, until a second has been reported.
    processed: OrdMap<Message, Option<(u32, EventId)>>,
}

fn remember<K: Ord + Copy, V: Clone>(map: &mut OrdMap<K, V>, key: K, value: V) -> Option<V> {
    if map.len() >= REMEMBERED_MAX
        && let Some(&(oldest, _)) = map.get_min()
    {
        map.remove(&oldest);
    }
    map.insert(key, value)
}

impl RepeatedWork {
    fn find(&mut self, record: &Record) -> Option<Signal> {
        let (who, decision) = record.decision()?;
        match decision.kind {
            DecisionKind::AppliesAgain => {
                let (client, serial) = decision.request?;
                remember(&mut self.writes, (client, serial), ()).is_none().then(|| {
                    let text = format!("{who} applied the write {client}#{serial} a second time");
                    KIND.raised(record, Subject::Call(client, serial), &[record.id], text)
                })
            }
            DecisionKind::Delivers { enqueued, message, job, call } => {
                remember(&mut self.calls, (call, who), ((enqueued, who, message), job));
                None
            }
            DecisionKind::Processes { queue, call } => {
                let (message, job) = self.calls.remove(&(call, queue))?;
                let Some(earlier) = self.processed.get_mut(&message) else {
                    remember(&mut self.processed, message, Some((job, record.id)));
                    return None;
                };
                let (_, first) = earlier.take_if(|it| it.0 != job)?;
                let text =
                    format!("{who} processed message {} of {queue} a second time", message.2);
                Some(KIND.raised(record, Subject::Node(queue), &[first, record.id], text))
            }
            _ => None,
        }
    }
}

impl Oracle for RepeatedWork {
    fn kind(&self) -> &'static Kind {
        &KIND
    }

    fn observe(&mut self, record: &Record, _: &GroundTruth, out: &mut Vec<Signal>) {
        if let Some(raised) = self.find(record) {
            let cleared = KIND.cleared(record, raised.subject());
            out.extend([raised, cleared]);
        }
    }

    fn fork(&self) -> Box<dyn Oracle> {
        Box::new(self.clone())
    }
}
