//! Says why an attempt at a task has not met its goal, from what the run shows so far.
//!
//! The sentence names the first violation since the task began that harmed a client, if there is
//! one. Otherwise it says that no guarantee has broken, or that the last fault is still latent. A
//! *finding* is a violation that a correctness checker has reported.

use faultlab_lab::parse::translate_ron_errors::a as with_article;
use faultlab_lab::{FaultStatus, Session};
use faultlab_protocols::oracles::client_harm::Harm;
use faultlab_protocols::oracles::{Signal, display_names};
use faultlab_sim::{ClientReport, EventKind, Instant, Outcome, Span};
use faultlab_support::english;

use super::PageWriter;
use crate::lessons::Predicate;

/// Simulated time that the learner's last action gets to take effect before it is described.
const TIME_TO_TAKE_EFFECT: Span = Span::secs(3);

impl PageWriter<'_> {
    /// Says in one sentence what the learner's actions have caused instead of `goal`. Returns
    /// `None` while the latest action has yet to play out.
    pub(super) fn explain_unmet_goal(&self, goal: &Predicate) -> Option<String> {
        let session = self.session;
        let &(last_action_time, _) = session.commands().last()?;
        if session.clock().since(last_action_time) < TIME_TO_TAKE_EFFECT {
            return None;
        }

        let first_record = self.tutor.step_start_snapshot().next_record();
        let mut findings = session.signals().filter_map(Signal::raised);
        let harmful =
            findings.find(|finding| finding.event >= first_record && Harm::of(finding).is_some());
        if let Some(finding) = harmful {
            let caused = with_article(display_names::for_property(finding.property).violation);
            return Some(match wanted_violation(goal) {
                Some(wanted) => {
                    format!("The run has {caused}, but the task needs {}.", with_article(wanted))
                }
                None => format!("The run has {caused}."),
            });
        }
        // Without clients there are no requests to count.
        if session.snapshot().clients == 0 {
            return Some("No guarantee has broken.".to_owned());
        }

        let requests = english::count(successes_since(session, last_action_time), "request");
        let is_latent =
            session.faults().last().is_some_and(|(_, status)| *status == FaultStatus::Latent);
        Some(if is_latent {
            format!(
                "That fault is still latent: nothing has activated it, and {requests} succeeded."
            )
        } else {
            format!("No guarantee has broken: the system tolerates that, and {requests} succeeded.")
        })
    }
}

/// Names the violation that a goal asks for, if it asks for just one.
fn wanted_violation(goal: &Predicate) -> Option<&'static str> {
    let Predicate::Found(property) = goal else { return None };
    display_names::all().find(|names| names.id == property).map(|names| names.violation)
}

/// Counts the reads and writes that have succeeded since `start`.
fn successes_since(session: &Session, start: Instant) -> usize {
    let records = session.newest_records().take_while(|record| record.at >= start);
    let successes = records.filter(|record| {
        let EventKind::Client(ClientReport::Returned { outcome, .. }) = &record.what else {
            return false;
        };
        matches!(outcome, Outcome::Written | Outcome::Read(_))
    });
    successes.count()
}
