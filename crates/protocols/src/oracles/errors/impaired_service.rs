//! Impaired service: an instance is running but does not provide its full service.
//!
//! The instance reports this itself. Examples are a cache that restarted empty, a site that
//! withdrew itself, and links that were configured down. Nothing has crashed, so no other oracle
//! covers these cases.

use faultlab_sim::event_and_timer_text::note_text;
use faultlab_sim::protocol::trace_events::LOCKED_OUT;
use faultlab_sim::{Address, EventKind, ProcessState, ProtocolEvent, Record};

use crate::oracles::display_names::{Headline, Property};
use crate::oracles::progress::message_backlog;
use crate::oracles::{GroundTruth, Kind, Oracle, Severity, Signal, Subject, Subscriptions};

/// Describes this oracle: the property that it checks, the severity of a violation, and the trace
/// events that it reads.
pub static KIND: Kind = Kind {
    property: "impaired",
    grade: Severity::Deviation,
    says: "Every running instance provides its service in full.",
    hears: Subscriptions::REST.and(Subscriptions::LIVES),
    make: |_, _| Box::new(Impaired::default()),
};

/// Display names. The headline is the UI's status text; its number is a priority, lowest first.
pub(crate) static PROPERTY: Property = Property {
    kind: &KIND,
    guarantee: "no impaired service",
    violation: "impaired service",
    is_safety: false,
    class: None,
    headline: Headline::ongoing(120, "IMPAIRED", "It is running but not doing its job."),
};

/// An impairment that a service instance has reported.
#[derive(Clone, Copy, Debug, PartialEq)]
struct Impairment {
    node: Address,
    reason: &'static str,
}

/// Tracks the current impairments. A node has one finding for as long as it has any.
#[derive(Clone, Debug, Default)]
struct Impaired {
    impairments: Vec<Impairment>,
}

impl Impaired {
    fn is_impaired(&self, node: Address) -> bool {
        self.impairments.iter().any(|impairment| impairment.node == node)
    }
}

impl Oracle for Impaired {
    fn kind(&self) -> &'static Kind {
        &KIND
    }

    fn observe(&mut self, record: &Record, _: &GroundTruth, out: &mut Vec<Signal>) {
        let Some(node) = record.who else { return };
        let was_impaired = self.is_impaired(node);
        match record.what {
            EventKind::Noted(ProtocolEvent::Impaired { by: reason }) if !has_own_oracle(reason) => {
                self.impairments.push(Impairment { node, reason });
                if !was_impaired {
                    let text = format!("{node}: {}", note_text(reason));
                    out.push(KIND.raised(record, Subject::Node(node), &[record.id], text));
                }
            }
            // An impairment ends when the instance reports its recovery, or crashes.
            EventKind::Noted(ProtocolEvent::Recovered { by: reason }) => {
                self.impairments.retain(|impairment| *impairment != Impairment { node, reason });
            }
            EventKind::StateChanged(ProcessState::Down) => {
                self.impairments.retain(|impairment| impairment.node != node);
            }
            _ => return,
        }

        if was_impaired && !self.is_impaired(node) {
            out.push(KIND.cleared(record, Subject::Node(node)));
        }
    }

    fn fork(&self) -> Box<dyn Oracle> {
        Box::new(self.clone())
    }
}

/// Returns whether another oracle reports the impairments with this reason.
fn has_own_oracle(reason: &'static str) -> bool {
    reason == LOCKED_OUT || message_backlog::VIOLATIONS.contains(&reason)
}
