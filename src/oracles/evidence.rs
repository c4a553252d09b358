//! Whether a run has tested a property enough to say that it held.

use super::display_names::{self, Category};
use super::errors::{agreement, state_machine_safety, validity};
use super::failures::available;
use super::failures::windowed_slos::{SERVED, SLOWDOWN_KIND, WHOLE, WINDOW_REQUESTS_MIN};
use super::progress::consensus_progress;
use super::{GroundTruth, Kind, Severity};
use crate::sim::Instant;

/// What a run lacks for a verdict.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Lack {
    Requests,
    /// Only this many requests ended, and a rate needs more.
    EnoughRequests(usize),
    Responses,
    /// This many requests are overdue, and their clients have not given up yet.
    Outcomes(usize),
}

pub(crate) fn lack(property: &str, truth: &GroundTruth, now: Instant) -> Option<Lack> {
    let is = |kinds: &[&Kind]| kinds.iter().any(|kind| kind.property == property);
    let (history, overdue) = (truth.history(), truth.history().overdue(now).count());
    let answered = history.totals().answered as usize;
    let ended = answered + history.totals().unanswered as usize + overdue;
    let kind = super::find(property)?;
    let is_seen_by_clients = kind.grade == Severity::Failure;
    // To answer nothing is a way of staying safe, so that needs only requests.
    let category = display_names::for_property(kind.property).category();
    let needs_decision = is(&[&agreement::KIND, &validity::KIND, &state_machine_safety::KIND]);
    if ended + history.waiting() == 0 {
        let is_idle =
            is(&[&consensus_progress::KIND]) || needs_decision && truth.first_decided().is_none();
        (is_seen_by_clients || is_idle).then_some(Lack::Requests)
    } else if is(&[&available::KIND]) && overdue > 0 {
        Some(Lack::Outcomes(overdue))
    } else if is_seen_by_clients && answered == 0 && category != Category::Safety {
        Some(Lack::Responses)
    } else {
        (is(&[&SERVED, &WHOLE, &SLOWDOWN_KIND]) && ended < WINDOW_REQUESTS_MIN)
            .then_some(Lack::EnoughRequests(ended))
    }
}
