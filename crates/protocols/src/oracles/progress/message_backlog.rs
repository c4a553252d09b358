//! Bounded liveness of a message queue: every message is processed within the queue's `max_age`.
//!
//! Producers get their response once a message is stored, so no request fails while the consumers
//! fall behind. The oracle therefore relies on the queue's own reports of a backlog.

use faultlab_sim::event_and_timer_text::{BACKLOG, DEAD_LETTERS, FAILING_MESSAGES};
use faultlab_sim::{Address, EventKind, Instant, ProtocolEvent, Record};

use crate::oracles::display_names::{Headline, Property};
use crate::oracles::{GroundTruth, Kind, Oracle, Severity, Signal, Subject, Subscriptions};

pub static KIND: Kind = Kind {
    property: "processed",
    grade: Severity::Stall,
    says: "No queued message waits longer than its queue's `max_age`, or uses up `max_deliveries`.",
    hears: Subscriptions::REST,
    make: |_, _| Box::new(MessageBacklog::default()),
};

/// If several status headlines of one group apply at once, the one with the lowest rank is shown.
const HEADLINE_RANK: u8 = 90;

pub(crate) static PROPERTY: Property = Property {
    kind: &KIND,
    guarantee: "message processing",
    violation: "unprocessed messages",
    is_safety: false,
    class: None,
    headline: Headline::ongoing(
        HEADLINE_RANK,
        "BACKLOG",
        "Queued messages are processed late or not at all.",
    ),
};

/// The causes in a queue's `ProtocolEvent::Impaired` that count as a liveness violation. The queue
/// reports `Recovered` with the same cause when it recovers.
pub(crate) const VIOLATIONS: [&str; 3] = [BACKLOG, FAILING_MESSAGES, DEAD_LETTERS];

#[derive(Clone, Debug, Default)]
struct MessageBacklog {
    /// The queues that have reported a violation and not yet recovered.
    impaired_queues: Vec<Address>,
    /// Whether any queue has ever reported a violation. A recovery does not reset this.
    was_violated: bool,
}

impl Oracle for MessageBacklog {
    fn kind(&self) -> &'static Kind {
        &KIND
    }

    fn observe(&mut self, record: &Record, _truth: &GroundTruth, out: &mut Vec<Signal>) {
        let EventKind::Noted(event) = &record.what else { return };
        let Some(queue) = record.who else { return };
        let was_impaired = self.impaired_queues.contains(&queue);
        match event {
            ProtocolEvent::Impaired { by: cause }
                if !was_impaired && VIOLATIONS.contains(cause) =>
            {
                self.impaired_queues.push(queue);
                self.was_violated = true;
                let text = describe(queue, cause);
                out.push(KIND.raised(record, Subject::Node(queue), &[record.id], text));
            }
            ProtocolEvent::Recovered { by: cause }
                if was_impaired && VIOLATIONS.contains(cause) =>
            {
                self.impaired_queues.retain(|other| *other != queue);
                out.push(KIND.cleared(record, Subject::Node(queue)));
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

/// Describes one of the `VIOLATIONS`.
fn describe(queue: Address, cause: &str) -> String {
    match cause {
        BACKLOG => format!("the consumers of {queue} fall behind, and messages wait too long"),
        FAILING_MESSAGES => format!(
            "messages in {queue} keep failing and grow too old, although its consumers are not \
             overloaded"
        ),
        _ => format!("{queue} dead-letters messages after their last allowed delivery"),
    }
}
