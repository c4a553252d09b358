//! Compares the amount of one effect, such as failed requests, in the run with that in a rerun.
//!
//! The comparison is made for each period between two changes of the faults, and for the whole run.
//!
//! A `Ledger` holds the harm of one run. The `Question` gives the periods, and the time `now` up to
//! which harm is counted. A `Bar` is an interval of time.

use faultlab_lab::assessment::Bar;
use faultlab_sim::{Instant, Span};

use super::ledger::{Ledger, RequestHarm};
use super::question::{Effect, Question};
use crate::causes::analysis::blame_faults::{NOISE_TOLERANCE, SHIFT_MAX};

/// How much later a stall can appear in a rerun, and still be the same one. A stall is reported
/// only after a deadline, and any fault can restart that deadline.
const STALL_DELAY_MAX: Span = Span::millis(2_500);

/// The amounts of an effect in one period, or in the whole run. For a violation, they are 0 or 1.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Amounts {
    pub run: u64,
    pub rerun: u64,
    /// How many more requests suffer a worse kind of harm in the rerun.
    worse: u64,
}

impl Amounts {
    /// Returns how much smaller the effect is in the rerun.
    pub(crate) const fn reduction(self) -> u64 {
        self.run.saturating_sub(self.rerun)
    }

    /// Returns whether the reduction is larger than the difference that two runs show by chance.
    pub(crate) const fn has_dropped(self) -> bool {
        let reduction = self.reduction();
        let is_eliminated = reduction > 0 && self.rerun == 0;
        // A count of n varies by about √n by chance. Accept a reduction of over 30% that is also at
        // least √(2n), or one of any share that exceeds 5√n. Both tests are squared to stay in
        // integers.
        let is_large_share = reduction * 10 > self.run * 3 && reduction * reduction >= 2 * self.run;
        let is_large_number = reduction * reduction > 25 * self.run;
        is_eliminated || (reduction > NOISE_TOLERANCE && (is_large_share || is_large_number))
    }

    /// Returns whether the effect has dropped, and at most half of the drop is due to requests that
    /// suffer worse harm instead.
    pub(crate) const fn is_better(self) -> bool {
        self.has_dropped() && self.worse * 2 <= self.reduction()
    }
}

/// The ledgers of the unchanged run and of one rerun.
#[derive(Clone, Copy)]
pub(super) struct Ledgers<'a> {
    pub run: &'a Ledger,
    pub rerun: &'a Ledger,
}

/// Returns the amounts in each period of the question, followed by those in the whole run.
pub(super) fn compare(question: &Question, effect: Effect, ledgers: Ledgers<'_>) -> Vec<Amounts> {
    match effect {
        Effect::Requests(harm) => {
            let in_run = count_requests(question, harm, ledgers.run);
            let in_rerun = count_requests(question, harm, ledgers.rerun);
            std::iter::zip(in_run, in_rerun)
                .map(|(run, rerun)| Amounts {
                    run: run.harmed,
                    rerun: rerun.harmed,
                    worse: rerun.worse.saturating_sub(run.worse),
                })
                .collect()
        }
        Effect::Unsafe(property) | Effect::Violation(property) => {
            let in_run: Vec<Bar> = ledgers.run.periods(property, question.now).collect();
            let in_rerun: Vec<Bar> = ledgers.rerun.periods(property, question.now).collect();
            let whole_run = Bar { start: Instant::ZERO, end: question.now };
            question
                .periods()
                .chain([whole_run])
                .map(|period| compare_violations(period, &in_run, &in_rerun, delay_max(effect)))
                .collect()
        }
    }
}

#[derive(Clone, Copy, Default)]
struct RequestCounts {
    /// The requests with the kind of harm being compared.
    harmed: u64,
    /// The requests with a worse kind of harm.
    worse: u64,
}

/// Counts the requests with `harm` by the period in which they began, and then for the whole run.
/// Clients begin requests at the same times in every rerun.
fn count_requests(question: &Question, harm: RequestHarm, ledger: &Ledger) -> Vec<RequestCounts> {
    // Each change begins a period. One more entry, the last, counts the whole run.
    let whole_run = question.changes.len();
    let mut counts = vec![RequestCounts::default(); whole_run + 1];
    for request in ledger.harmed_requests(question.now) {
        let period = question.changes.partition_point(|change| *change <= request.began) - 1;
        if counts_as(question, request.harm, harm) {
            counts[period].harmed += 1;
            counts[whole_run].harmed += 1;
        } else if is_worse(request.harm, harm) {
            counts[period].worse += 1;
            counts[whole_run].worse += 1;
        }
    }
    counts
}

/// Returns whether a request that `suffered` one kind of harm is counted as having the `compared`
/// kind.
fn counts_as(question: &Question, suffered: RequestHarm, compared: RequestHarm) -> bool {
    match (suffered, compared) {
        (RequestHarm::Waiting, RequestHarm::Slow) => question.counts_overdue_as_slow,
        _ => suffered == compared,
    }
}

/// Returns whether `suffered` is no improvement on the `compared` kind of harm. For example, a
/// rerun has fewer slow requests, but only because they fail or are still waiting instead.
const fn is_worse(suffered: RequestHarm, compared: RequestHarm) -> bool {
    matches!(suffered, RequestHarm::Failed | RequestHarm::Waiting)
        && matches!(compared, RequestHarm::Failed | RequestHarm::Partial | RequestHarm::Slow)
}

/// Checks whether the run has a violation in `period`, and the rerun one at about the same time.
fn compare_violations(period: Bar, in_run: &[Bar], in_rerun: &[Bar], delay_max: Span) -> Amounts {
    let in_period = in_run.iter().filter(|violation| violation.overlaps(period));
    let Some(first_start) = in_period.map(|violation| violation.start).min() else {
        return Amounts::default();
    };
    let start = first_start.max(period.start);

    // Many oracles report a violation only once, and a rerun may do so much earlier. Any earlier
    // violation in the rerun therefore matches the run's first one.
    let is_first_of_run = in_run.iter().all(|violation| violation.start >= start);
    let earliest = if is_first_of_run { Instant::ZERO } else { start.saturating_sub(SHIFT_MAX) };
    let window = Bar { start: period.start.min(earliest), end: period.end.max(start + delay_max) };
    let recurs = in_rerun.iter().any(|violation| violation.overlaps(window));
    Amounts { run: 1, rerun: u64::from(recurs), worse: 0 }
}

/// Returns the time up to which reruns must go. In the first moments of a failure, a rerun in which
/// it comes a little later would look like a cure.
pub(super) fn horizon(question: &Question, run: &Ledger) -> Instant {
    // With one fault, `verdict` does not check a drop at a later time.
    if question.all_faults.len() <= 1 {
        return question.now;
    }
    let errors = question.errors.iter().map(|property| Effect::Violation(property));
    let mut horizon = question.now;
    for effect in question.effects.iter().copied().chain(errors) {
        if let Some(start) = first_since_last_change(question, effect, run) {
            horizon = horizon.max(start + delay_max(effect));
        }
    }
    horizon
}

/// Returns when `effect` first appeared after the last time that a fault began or ended.
fn first_since_last_change(question: &Question, effect: Effect, run: &Ledger) -> Option<Instant> {
    let last_change = question.changes.last().copied().unwrap_or_default();
    match effect {
        Effect::Requests(harm) => {
            run.start_times(harm, question.now).filter(|start| *start >= last_change).min()
        }
        Effect::Unsafe(property) | Effect::Violation(property) => {
            let starts = run.periods(property, question.now).map(|period| period.start);
            starts.filter(|start| *start >= last_change).min()
        }
    }
}

/// Returns how much later `effect` can appear in a rerun, and still be the same failure.
const fn delay_max(effect: Effect) -> Span {
    if matches!(effect, Effect::Violation(_)) { STALL_DELAY_MAX } else { SHIFT_MAX }
}
