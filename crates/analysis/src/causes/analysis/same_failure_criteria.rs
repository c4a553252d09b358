//! Defines what counts as the same failure in a rerun: which kind of harm, such as failed requests,
//! in which time window.
//!
//! For harmed requests, the times of a `FailureWindow` normally relate like this:
//!
//! ```text
//! period.start   first harm     cutoff       last_harm   period.end = until
//!      |-- GRACE --|--------------|--------------|-- GRACE --|
//!                            the finding
//! ```

use faultlab_lab::Session;
use faultlab_protocols::oracles::client_harm::{Harm, HarmLog, Period, finding_period};
use faultlab_protocols::oracles::{Finding, Signal, Subject};
use faultlab_sim::Instant;

use super::blame_faults::NOISE_TOLERANCE;
use crate::causes::counterfactual::rerun::GRACE;

/// More slow requests than this are a better measure of a failure than one or two failed ones.
const MANY_SLOW_REQUESTS: u64 = 5 * NOISE_TOLERANCE;

/// The harm to look for in a rerun, and when to look for it.
#[derive(Clone, Copy, Debug)]
pub(crate) struct FailureWindow {
    /// The kind of client-visible harm, such as failed requests, by which reruns are compared.
    /// `None` if the finding is an internal error.
    pub harm: Option<Harm>,
    /// Harm within this period of a rerun counts as a recurrence of the original failure.
    pub period: Period,
    /// When the failure began. Faults that began later cannot be its causes.
    pub cutoff: Instant,
    /// When the failure last did harm.
    pub last_harm: Instant,
    /// The time at which a rerun can stop.
    pub until: Instant,
}

impl FailureWindow {
    /// Determines the kind of harm and the time window of the failure that consists of `finding`
    /// and the related findings in `also`. `end` is the end of the run.
    pub(crate) fn new(
        session: &Session,
        finding: &Finding,
        also: &[Finding],
        end: Instant,
    ) -> FailureWindow {
        let harm = FailureWindow::choose_harm(finding, also);
        let cutoff = finding.at;
        let shortly_before = cutoff.saturating_sub(GRACE);
        match harm {
            // For harmed requests, cover all of the episode's findings of the same kind.
            Some(request_harm) if request_harm.is_per_request() => {
                let similar = also.iter().filter(|other| Harm::of(other) == harm);
                let mut first = cutoff;
                let mut last = cutoff;
                for failure in similar.chain([finding]) {
                    let period = finding_period(failure, session.signals(), end);
                    first = first.min(period.start);
                    last = last.max(period.end);
                }
                FailureWindow::around(request_harm, Period { start: first, end: last }, cutoff, end)
            }
            // For a safety violation or a stall, any violation of the same property in a rerun
            // counts as a recurrence, up to the end of the run. The window starts after the
            // original run's earlier violations of that property, because those get their own
            // explanations.
            Some(_) => {
                let previous = session
                    .signals()
                    .filter_map(Signal::raised)
                    .filter(|other| Harm::of(other) == harm && other.at < shortly_before)
                    .last();
                let since = previous.map_or(Instant::ZERO, |violation| violation.at + GRACE);
                let period = Period { start: since, end };
                FailureWindow { harm, period, cutoff, last_harm: cutoff, until: end }
            }
            // An internal error has no harm to count, so the rerun only has to get past it.
            None => FailureWindow {
                harm,
                period: Period { start: shortly_before, end: cutoff },
                cutoff,
                last_harm: cutoff,
                until: cutoff + GRACE,
            },
        }
    }

    /// Makes the window for harm from `first` to `last`, with a margin of `GRACE` on each side.
    fn around(
        harm: Harm,
        Period { start: first, end: last }: Period,
        cutoff: Instant,
        end: Instant,
    ) -> FailureWindow {
        let since = first.saturating_sub(GRACE);
        let until = (last + GRACE).min(end);
        let period = Period { start: since, end: until };
        FailureWindow { harm: Some(harm), period, cutoff, last_harm: last, until }
    }

    /// Chooses the kind of harm to compare reruns by, normally the kind in `finding`. If only one
    /// or two requests failed while many were slow, returns `Harm::Slow`, because so few failures
    /// may be chance.
    fn choose_harm(finding: &Finding, also: &[Finding]) -> Option<Harm> {
        let count = |harm| also.iter().filter(|other| Harm::of(other) == Some(harm)).count() as u64;
        // A finding about the whole cluster reports a success rate over many requests.
        let is_single_request = finding.subject != Subject::World;
        let few_failed = is_single_request && count(Harm::Failed) < NOISE_TOLERANCE;
        match Harm::of(finding) {
            Some(Harm::Failed) if few_failed && count(Harm::Slow) > MANY_SLOW_REQUESTS => {
                Some(Harm::Slow)
            }
            harm => harm,
        }
    }

    /// Moves the cutoff so that the run's first fault, which began at `onset`, can be a cause if
    /// over three quarters of the harm came after it. For example, 2 requests fail by chance at
    /// 1 s and begin the episode, and then a crash at 5 s fails 300 more.
    pub(crate) fn include_first_fault(&mut self, original: &HarmLog, onset: Instant) {
        let Some(harm) = self.request_harm() else { return };
        let before_fault = Period { start: self.period.start, end: onset };
        let harm_before_fault = original.amount(harm, before_fault);
        if harm_before_fault * 4 < original.amount(harm, self.period) {
            self.cutoff = self.cutoff.max(onset);
        }
    }

    /// Narrows the time window to the requests that were actually harmed in the `original` run. A
    /// finding about a success rate over an interval gives only rough bounds.
    pub(crate) fn narrow_to_harmed(&mut self, original: &HarmLog, end: Instant) {
        let Some(mut harm) = self.request_harm() else { return };
        // If none of the failed requests was rejected, rejections in a rerun are another failure.
        let count = |harm| original.amount(harm, self.period);
        if harm == Harm::Failed && count(Harm::Unanswered) == count(Harm::Failed) {
            harm = Harm::Unanswered;
        }
        if let Some(completions) = original.completion_range(harm, self.period) {
            *self = FailureWindow::around(harm, completions, self.cutoff, end);
        }
    }

    /// Returns whether the finding is an internal error, which harms no client.
    pub(crate) const fn is_internal_error(&self) -> bool {
        self.harm.is_none()
    }

    /// Returns the kind of harm if it is counted in requests, as opposed to being one violation.
    pub(crate) fn request_harm(&self) -> Option<Harm> {
        self.harm.filter(|harm| harm.is_per_request())
    }
}
