//! Defines what counts as the same failure in a rerun: which kind of harm, such as failed requests,
//! in which time window.

use super::blame_faults::NOISE_TOLERANCE;
use crate::causes::counterfactual::rerun::GRACE;
use crate::lab::Session;
use crate::oracles::client_harm::{Harm, HarmLog, finding_period};
use crate::oracles::{Finding, Signal, Subject};
use crate::sim::Instant;

#[derive(Clone, Copy, Debug)]
pub(crate) struct FailureWindow {
    /// The kind of client-visible harm, such as failed requests, by which reruns are compared.
    /// `None` if the finding is an internal error.
    pub harm: Option<Harm>,
    /// Harm within this time window of a rerun counts as a recurrence of the original failure.
    pub window: (Instant, Instant),
    /// When the failure began. Faults that began later cannot be its causes.
    pub cutoff: Instant,
    /// When the failure last did harm.
    pub last: Instant,
    /// The time at which a rerun can stop.
    pub until: Instant,
}

impl FailureWindow {
    /// Determines the kind of harm and the time window of the failure that consists of `finding`
    /// and the related findings in `also`.
    pub fn new(
        session: &Session,
        finding: &Finding,
        also: &[Finding],
        end: Instant,
    ) -> FailureWindow {
        let before = |at: Instant| Instant(at.0.saturating_sub(GRACE.0));
        let (harm, cutoff) = (FailureWindow::choose_harm(finding, also), finding.at);
        match harm {
            Some(counted) if counted.is_per_request() => {
                let same = also.iter().filter(|other| Harm::of(other) == harm);
                let extents =
                    same.chain([finding]).map(|it| finding_period(it, session.signals(), end));
                let join = |all: (Instant, Instant), one: (Instant, Instant)| {
                    (all.0.min(one.0), all.1.max(one.1))
                };
                FailureWindow::around(counted, extents.fold((cutoff, cutoff), join), cutoff, end)
            }
            // For a safety violation or a stall, any violation of the same property in a rerun
            // counts as a recurrence, up to the end of the run. The window starts after the
            // original run's earlier violations of that property, because those get their own
            // explanations.
            Some(_) => {
                let raised = session.signals().filter_map(Signal::raised);
                let earlier = raised.filter(|it| Harm::of(it) == harm && it.at < before(cutoff));
                let since = earlier.last().map_or(Instant::ZERO, |last| last.at + GRACE);
                FailureWindow { harm, window: (since, end), cutoff, last: cutoff, until: end }
            }
            None => FailureWindow {
                harm,
                window: (before(cutoff), cutoff),
                cutoff,
                last: cutoff,
                until: cutoff + GRACE,
            },
        }
    }

    fn around(
        harm: Harm,
        (first, last): (Instant, Instant),
        cutoff: Instant,
        end: Instant,
    ) -> FailureWindow {
        let (since, until) = (Instant(first.0.saturating_sub(GRACE.0)), (last + GRACE).min(end));
        FailureWindow { harm: Some(harm), window: (since, until), cutoff, last, until }
    }

    /// Chooses the kind of harm by which to compare reruns, normally that of `finding`. If only one
    /// or two requests failed while many were slow, returns `Harm::Slow`, because so few failures
    /// may be chance.
    fn choose_harm(finding: &Finding, also: &[Finding]) -> Option<Harm> {
        let count = |harm| also.iter().filter(|other| Harm::of(other) == Some(harm)).count() as u64;
        let is_few = finding.subject != Subject::World && count(Harm::Failed) < NOISE_TOLERANCE;
        match Harm::of(finding) {
            Some(Harm::Failed) if is_few && count(Harm::Slow) > 5 * NOISE_TOLERANCE => {
                Some(Harm::Slow)
            }
            harm => harm,
        }
    }

    /// Lets the run's first fault be a cause if nearly all the harm came after it. A few failures of a
    /// rare kind of request can begin an episode long before.
    pub fn include_first_fault(&mut self, original: &HarmLog, onset: Option<Instant>) {
        if let Some((harm, onset)) = self.harm.filter(|it| it.is_per_request()).zip(onset)
            && original.amount(harm, (self.window.0, onset)) * 4
                < original.amount(harm, self.window)
        {
            self.cutoff = self.cutoff.max(onset);
        }
    }

    /// Narrows the time window to the requests that were actually harmed in the `original` run. A
    /// finding about a success rate over an interval gives only rough bounds. If none of the
    /// failed requests was rejected, rejections in a rerun are another failure.
    pub fn narrow_to_harmed(&mut self, original: &HarmLog, end: Instant) {
        let count = |harm| original.amount(harm, self.window);
        let harm = match self.harm {
            Some(Harm::Failed) if count(Harm::Unanswered) == count(Harm::Failed) => {
                Some(Harm::Unanswered)
            }
            harm => harm.filter(|harm| harm.is_per_request()),
        };
        if let Some((harm, ends)) =
            harm.and_then(|it| Some((it, original.completion_range(it, self.window)?)))
        {
            *self = FailureWindow::around(harm, ends, self.cutoff, end);
        }
    }
}
