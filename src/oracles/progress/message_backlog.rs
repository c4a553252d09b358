//! Bounded liveness of a message queue: every message is processed within the queue's `max_age`.
//!
//! Producers get their response once a message is stored, so no request fails while the consumers
//! fall behind. The oracle therefore relies on the queue's own reports of a backlog.

use crate::oracles::display_names::{Headline, Property};
use crate::oracles::{GroundTruth, Kind, Oracle, Severity, Signal, Subject, Subscriptions};
use crate::sim::event_and_timer_text::{BACKLOG, DEAD_LETTERS, FAILING_MESSAGES};
use crate::sim::{Address, EventKind, Instant, ProtocolEvent, Record};

pub(crate) static KIND: Kind = Kind {
    property: "processed",
    grade: Severity::Stall,
    says: "No queued message waits longer than its queue's `max_age`, or uses up `max_deliveries`.",
    hears: Subscriptions::REST,
    make: |_, _| Box::new(MessageBacklog::default()),
};

pub(crate) static PROPERTY: Property = Property {
    kind: &KIND,
    guarantee: "message processing",
    violation: "unprocessed messages",
    is_safety: false,
    class: None,
    headline: Headline::ongoing(90, "BACKLOG", "Queued messages are processed late or not at all."),
};

/// The impairments reported by a message queue that count as a liveness violation.
pub(crate) const VIOLATIONS: [&str; 3] = [BACKLOG, FAILING_MESSAGES, DEAD_LETTERS];

#[derive(Clone, Debug, Default)]
struct MessageBacklog {
    behind: Vec<Address>,
    was_violated: bool,
}

impl Oracle for MessageBacklog {
    fn kind(&self) -> &'static Kind {
        &KIND
    }

    fn observe(&mut self, record: &Record, _truth: &GroundTruth, out: &mut Vec<Signal>) {
        let (EventKind::Noted(note), Some(who)) = (&record.what, record.who) else { return };
        match (note, self.behind.contains(&who)) {
            (ProtocolEvent::Impaired { by }, false) if VIOLATIONS.contains(by) => {
                self.behind.push(who);
                self.was_violated = true;
                let text = if *by == BACKLOG {
                    format!("the consumers of {who} fall behind, and messages wait too long")
                } else if *by == FAILING_MESSAGES {
                    format!(
                        "messages in {who} keep failing and grow too old, although its consumers are not overloaded"
                    )
                } else {
                    format!("{who} dead-letters messages after their last allowed delivery")
                };
                out.push(KIND.raised(record, Subject::Node(who), &[record.id], text));
            }
            (ProtocolEvent::Mended { by }, true) if VIOLATIONS.contains(by) => {
                self.behind.retain(|queue| *queue != who);
                out.push(KIND.cleared(record, Subject::Node(who)));
            }
            _ => {}
        }
    }

    fn stalled(&self, _now: Instant) -> bool {
        self.was_violated
    }

    fn fork(&self) -> Box<dyn Oracle> {
        Box::new(self.clone())
    }
}
