//! Says why an attempt at a task has not met its goal, from what the run shows so far.

use super::PageWriter;
use crate::english;
use crate::lab::FaultStatus;
use crate::lab::parse::translate_ron_errors::a;
use crate::lessons::Predicate;
use crate::oracles::client_harm::Harm;
use crate::oracles::{Signal, display_names};
use crate::sim::{ClientReport, EventKind, Outcome, Span};

/// An attempt plays for this long before it is judged.
const PLAY_OUT: Span = Span::secs(3);

/// Names the violation that a goal asks for, if it asks for just one.
fn wanted(goal: &Predicate) -> Option<&'static str> {
    let Predicate::Found(name) = goal else { return None };
    display_names::all().find(|it| it.id == name).map(|it| it.violation)
}

impl PageWriter<'_> {
    /// Returns `None` while the latest action has yet to play out.
    pub(super) fn shortfall(&self, goal: &Predicate) -> Option<String> {
        let (session, start) = (self.session, self.tutor.step_start_snapshot());
        let (acted, _) = session.commands().last()?;
        (session.clock().since(*acted) >= PLAY_OUT).then_some(())?;
        let mut findings = session
            .signals()
            .filter_map(Signal::raised)
            .filter(|it| it.event >= start.next_record());
        let records = session.newest_records().take_while(|record| record.at >= *acted);
        let served = records.filter(|record| {
            matches!(
                record.what,
                EventKind::Client(ClientReport::Returned {
                    outcome: Outcome::Written | Outcome::Read(_),
                    ..
                })
            )
        });
        let served = format!("{} succeeded", english::count(served.count(), "request"));
        let is_latent = session.faults().last().is_some_and(|it| it.1 == FaultStatus::Dormant);
        Some(match findings.find(|finding| Harm::of(finding).is_some()) {
            Some(found) => {
                let needed = wanted(goal).map(|it| format!(", but the task needs {}", a(it)));
                let caused = display_names::for_property(found.property).violation;
                format!("The run has {}{}.", a(caused), needed.unwrap_or_default())
            }
            _ if session.scene().clients == 0 => "No guarantee has broken.".to_owned(),
            _ if is_latent => {
                format!("That fault is still latent: nothing has activated it, and {served}.")
            }
            _ => format!("No guarantee has broken: the system tolerates that, and {served}."),
        })
    }
}
