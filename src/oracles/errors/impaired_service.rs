//! Impaired service: an instance is running but does not provide its full service.
//!
//! The instance reports this itself. Examples are a cache that restarted empty, a site that
//! withdrew itself, and links that were configured down. Nothing has crashed, so no other oracle
//! covers these cases.

use crate::oracles::display_names::{Headline, Property};
use crate::oracles::progress::message_backlog::VIOLATIONS;
use crate::oracles::{GroundTruth, Kind, Oracle, Severity, Signal, Subject, Subscriptions};
use crate::sim::event_and_timer_text::note_text;
use crate::sim::protocol::trace_events::LOCKED_OUT;
use crate::sim::{Address, EventKind, ProcessState, ProtocolEvent, Record};

/// Describes this oracle: the property that it checks, the severity of a violation, and the trace
/// events that it reads.
pub static KIND: Kind = Kind {
    property: "impaired",
    grade: Severity::Deviation,
    says: "Every running instance provides its service in full.",
    hears: Subscriptions::REST.and(Subscriptions::LIVES),
    make: |_, _| Box::new(Impaired::default()),
};

pub(crate) static PROPERTY: Property = Property {
    kind: &KIND,
    guarantee: "no impaired service",
    violation: "impaired service",
    is_safety: false,
    class: None,
    headline: Headline::ongoing(120, "IMPAIRED", "It is running but not doing its job."),
};

/// Tracks the impaired service instances, each with the reason that it reported.
#[derive(Clone, Debug, Default)]
struct Impaired {
    impairments: Vec<(Address, &'static str)>,
}

impl Oracle for Impaired {
    fn kind(&self) -> &'static Kind {
        &KIND
    }

    fn observe(&mut self, record: &Record, _truth: &GroundTruth, out: &mut Vec<Signal>) {
        let Some(who) = record.who else { return };
        let subject = Subject::Node(who);
        let before = self.impairments.iter().any(|(known, _)| *known == who);
        match record.what {
            EventKind::Noted(ProtocolEvent::Impaired { by })
                if by != LOCKED_OUT && !VIOLATIONS.contains(&by) =>
            {
                self.impairments.push((who, by));
                if !before {
                    let text = format!("{who}: {}", note_text(by));
                    out.push(KIND.raised(record, subject, &[record.id], text));
                }
                return;
            }
            EventKind::Noted(ProtocolEvent::Mended { by }) => {
                self.impairments.retain(|known| *known != (who, by));
            }
            EventKind::Life(ProcessState::Down) => {
                self.impairments.retain(|(known, _)| *known != who);
            }
            _ => return,
        }
        if before && self.impairments.iter().all(|(known, _)| *known != who) {
            out.push(KIND.cleared(record, subject));
        }
    }

    fn fork(&self) -> Box<dyn Oracle> {
        Box::new(self.clone())
    }
}
