//! Compares the amount of one effect in the run with that in a rerun.

use super::ledger::{Fate, Ledger};
use super::question::{Effect, Question};
use crate::causes::analysis::blame_faults::{NOISE_TOLERANCE, SHIFT_MAX};
use crate::lab::assessment::Bar;
use crate::sim::{Instant, Span};

/// A stall is reported after a deadline, which can begin anew at any fault.
const STALL_DELAY_MAX: Span = Span::millis(2_500);

/// The amounts of an effect in one period, or in the whole run. For a violation, they are 0 or 1.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Amounts {
    pub run: u64,
    pub rerun: u64,
    /// How many more requests fare even worse in the rerun.
    worse: u64,
}

impl Amounts {
    pub const fn drop(self) -> u64 {
        self.run.saturating_sub(self.rerun)
    }

    /// Returns whether the rerun has less by more than two runs differ by chance.
    pub const fn has_dropped(self) -> bool {
        let (drop, whole) = (self.drop(), self.run);
        let is_large_share = drop * 10 > whole * 3 && drop * drop >= 2 * whole;
        let is_many = drop * drop > 25 * whole;
        drop > 0 && self.rerun == 0 || drop > NOISE_TOLERANCE && (is_large_share || is_many)
    }

    /// Returns whether the rerun has less, and not just because its requests fail instead.
    pub const fn is_better(self) -> bool {
        self.has_dropped() && self.worse * 2 <= self.drop()
    }
}

const fn delay_max(effect: Effect) -> Span {
    if matches!(effect, Effect::Violation(_)) { STALL_DELAY_MAX } else { SHIFT_MAX }
}

/// Returns the time up to which reruns must go. In the first moments of a failure, a rerun in which
/// it comes a little later would look like a cure.
pub(super) fn horizon(question: &Question, run: &Ledger) -> Instant {
    let is_recent = |at: &Instant| Some(at) >= question.changes.last();
    let errors = question.errors.iter().map(|property| Effect::Violation(property));
    let settled = question.effects.iter().copied().chain(errors).filter_map(|effect| {
        let first = match effect {
            Effect::Requests(fate) => run
                .fates(question.now)
                .filter(|it| it.0 == fate)
                .map(|it| it.1)
                .filter(is_recent)
                .min(),
            Effect::Unsafe(property) | Effect::Violation(property) => {
                run.periods(property, question.now).map(|it| it.start).filter(is_recent).min()
            }
        };
        Some(first? + delay_max(effect))
    });
    settled.filter(|_| question.all_faults.len() > 1).fold(question.now, Instant::max)
}

/// Returns the amounts in each period of the question, and then those in the whole run.
pub(super) fn compare(question: &Question, effect: Effect, runs: [&Ledger; 2]) -> Vec<Amounts> {
    match effect {
        Effect::Requests(fate) => {
            let [run, rerun] = runs.map(|ledger| count(question, fate, ledger));
            let amounts = |([run, bad], [rerun, worse]): ([u64; 2], [u64; 2])| Amounts {
                run,
                rerun,
                worse: worse.saturating_sub(bad),
            };
            run.into_iter().zip(rerun).map(amounts).collect()
        }
        Effect::Unsafe(property) | Effect::Violation(property) => {
            let [run, rerun] =
                runs.map(|it| it.periods(property, question.now).collect::<Vec<_>>());
            let whole = Bar { start: Instant::ZERO, end: question.now };
            question
                .periods()
                .chain([whole])
                .map(|it| violations(it, [&run, &rerun], delay_max(effect)))
                .collect()
        }
    }
}

/// Counts the requests with `fate`, and those with a worse one, by the period in which they began.
/// Clients begin requests at the same times in every rerun.
fn count(question: &Question, fate: Fate, ledger: &Ledger) -> Vec<[u64; 2]> {
    let whole = question.changes.len();
    let mut counts = vec![[0; 2]; whole + 1];
    for (own, began) in ledger.fates(question.now) {
        let column = match (own, fate) {
            _ if own == fate => 0,
            (Fate::Waiting, Fate::Slow) if question.is_waiting_slow => 0,
            (Fate::Failed | Fate::Waiting, Fate::Failed | Fate::Partial | Fate::Slow) => 1,
            _ => continue,
        };
        counts[question.changes.partition_point(|at| *at <= began) - 1][column] += 1;
        counts[whole][column] += 1;
    }
    counts
}

fn violations(period: Bar, [run, rerun]: [&[Bar]; 2], delay_max: Span) -> Amounts {
    let own = run.iter().filter(|bar| bar.overlaps(period));
    let Some(start) = own.map(|bar| bar.start).min() else { return Amounts::default() };
    let at = start.max(period.start);
    // Many oracles report a violation only once, and that can be much earlier in a rerun.
    let is_first = run.iter().all(|bar| bar.start >= at);
    let earliest = if is_first { 0 } else { at.0.saturating_sub(SHIFT_MAX.0) };
    let near =
        Bar { start: period.start.min(Instant(earliest)), end: period.end.max(at + delay_max) };
    Amounts { run: 1, rerun: rerun.iter().any(|bar| bar.overlaps(near)).into(), worse: 0 }
}
