//! Operators locked out: the tools that are needed for a repair depend on the failed service.

use faultlab_sim::protocol::trace_events::LOCKED_OUT;
use faultlab_sim::{EventKind, ProtocolEvent, Record};

use crate::oracles::display_names::{Headline, Property};
use crate::oracles::{GroundTruth, Kind, Oracle, Severity, Signal, Subject, Subscriptions};

/// Describes this oracle: the property that it checks, the severity of a violation, and the trace
/// events that it reads.
pub static KIND: Kind = Kind {
    property: "locked out",
    grade: Severity::Deviation,
    says: "Operators can reach the services that they need to repair.",
    hears: Subscriptions::REST,
    make: |_, _| Box::new(LockedOut),
};

/// Display names. The headline is the UI's status text; its number is a priority, lowest first.
pub(crate) static PROPERTY: Property = Property {
    kind: &KIND,
    guarantee: "operator access",
    violation: "operators locked out",
    is_safety: false,
    class: None,
    headline: Headline::ongoing(110, "LOCKED OUT", "The repair tools depend on the failed system."),
};

/// Detects that operators are locked out. It needs no state, because the operators report both the
/// start and the end of a lockout.
#[derive(Clone, Copy, Debug)]
struct LockedOut;

impl Oracle for LockedOut {
    fn kind(&self) -> &'static Kind {
        &KIND
    }

    fn observe(&mut self, record: &Record, _truth: &GroundTruth, out: &mut Vec<Signal>) {
        let Some(operators) = record.who else { return };
        let subject = Subject::Node(operators);
        match record.what {
            EventKind::Noted(ProtocolEvent::Impaired { by: LOCKED_OUT }) => {
                let text = format!(
                    "{operators} cannot start the repair: the tools depend on a failed service"
                );
                out.push(KIND.raised(record, subject, &[record.id], text));
            }
            EventKind::Noted(ProtocolEvent::Recovered { by: LOCKED_OUT }) => {
                out.push(KIND.cleared(record, subject));
            }
            _ => {}
        }
    }

    fn fork(&self) -> Box<dyn Oracle> {
        Box::new(*self)
    }
}
