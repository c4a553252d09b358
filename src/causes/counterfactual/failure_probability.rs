//! Estimates how the probability of a failure changed over time, to find its turning point.
//!
//! From each sample time before the failure, the run is continued a dozen times with the same
//! faults and different random seeds. The fraction of continuations that fail estimates the
//! probability at that time. A rise marks an event that mattered, and the last rise is the point of
//! no return.

use super::rerun::{FindingCriteria, GRACE, Question, Retrial, Shows};
use crate::causes::analysis::Progress;
use crate::causes::chain::Chain;
use crate::causes::trace::shorten_causal_path::informativeness;
#[doc(hidden)]
pub use crate::compat::types::causes_counterfactual_failure_probability::*;
use crate::lab::Session;
use crate::lab::text::trace_record::{Tense, sentence};
use crate::lab::text::typography::LEVELS;
use crate::sim::{Instant, Span};

/// Number of times that the run is continued from each sample time, each with a different random
/// seed.
pub const FUTURES: u32 = 12;
/// Number of evenly spaced times at which the failure probability is estimated before any
/// refinement.
const INITIAL_SAMPLES: u64 = 10;
/// Maximum number of times to bisect the interval in which the failure probability rises most.
const BISECTIONS_MAX: u32 = 4;
/// The first probability sample is taken at most this long before the finding.
const LOOKBACK_MAX: Span = Span::secs(3);
/// The first probability sample is taken this long before the first fault, but no more than
/// `LOOKBACK_MAX` before the finding.
const LEAD_TIME: Span = Span::millis(100);
/// Minimum interval worth bisecting: no probability sample is added between two that are at most
/// this far apart.
const INTERVAL_MIN: Span = Span::millis(1);

/// The failure probability at one sample time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ProbabilitySample {
    /// The sample time: reruns follow the original run up to this time, and then continue with
    /// other random seeds.
    pub at: Instant,
    /// Number of reruns made from this sample time, each with a different seed.
    pub of: u32,
    /// Number of reruns in which the failure occurred.
    pub failed: u32,
}

/// A snapshot of the run at one sample time, and how many of the reruns from it have failed so far.
#[derive(Debug)]
struct Sample {
    run: Retrial,
    probability: ProbabilitySample,
}

/// An incremental estimate of a failure's probability over time.
#[derive(Debug)]
pub struct FailureProbability {
    samples: Vec<Sample>,
    running: Option<(usize, Box<Retrial>)>,
    refinements: u32,
}

impl FailureProbability {
    /// Prepares to estimate the failure probability at times from just before the first fault in
    /// `chain` up to the finding that it explains.
    pub fn new(session: &Session, chain: &Chain) -> FailureProbability {
        let found = chain.finding.at;
        let targets = session.faults().into_iter().filter(|(fault, _)| {
            chain.faults.iter().any(|named| named.fault == fault.id) && fault.at <= found
        });
        let first = targets.map(|(fault, _)| fault.at).min().unwrap_or(found);
        let before = |at: Instant, span: Span| Instant(at.0.saturating_sub(span.0));
        let begin = before(first, LEAD_TIME).max(before(found, LOOKBACK_MAX));
        let sought = FindingCriteria::new(&chain.finding, session.signals());
        let journal = session.journal();
        let again = Question::Without(std::collections::BTreeSet::new());
        let looked_for = (&sought, Instant::ZERO, found + GRACE);
        let scenario = (session.scenario(), session.custom_protocol(), session.seed());
        let mut run = Retrial::with_protocol(scenario, journal, looked_for, &again);
        let step = found.since(begin).0 / INITIAL_SAMPLES;
        let samples = (0..INITIAL_SAMPLES).map(|k| {
            let at = begin + Span(step * k);
            run.play(at);
            Sample { run: run.clone(), probability: ProbabilitySample { at, of: 0, failed: 0 } }
        });
        FailureProbability { samples: samples.collect(), running: None, refinements: 0 }
    }

    /// Simulates about `events_max` more events and returns the progress.
    pub fn work(&mut self, events_max: u64) -> Progress {
        let mut left = events_max;
        while left > 0 {
            let Some((index, mut rerun)) = self.running.take().or_else(|| self.next_rerun()) else {
                break;
            };
            let (spent, answer) = rerun.work(left);
            left = left.saturating_sub(spent.max(1));
            match answer {
                Some(answer) => {
                    let odds = &mut self.samples[index].probability;
                    odds.of += 1;
                    odds.failed += u32::from(answer.shows > Shows::Nothing);
                }
                None => self.running = Some((index, rerun)),
            }
        }
        self.progress()
    }

    /// Runs all remaining reruns, which completes the estimate.
    pub fn finish(&mut self) {
        while !self.work(u64::MAX).is_complete() {}
    }

    /// Returns the progress, counted in reruns.
    pub fn progress(&self) -> Progress {
        let done = self.samples.iter().map(|sample| sample.probability.of).sum();
        let more = if self.is_done() { 0 } else { BISECTIONS_MAX - self.refinements };
        Progress { done, of: (self.samples.len() as u32 + more) * FUTURES }
    }

    fn is_done(&self) -> bool {
        let played = self.samples.iter().all(|sample| sample.probability.of == FUTURES);
        played && (self.refinements == BISECTIONS_MAX || self.rise_to_bisect().is_none())
    }

    /// Returns the next rerun to simulate, with the index of its sample. Once all samples are
    /// complete, adds one in the middle of the interval where the failure probability rises most.
    fn next_rerun(&mut self) -> Option<(usize, Box<Retrial>)> {
        let open = |samples: &[Sample]| samples.iter().position(|m| m.probability.of < FUTURES);
        let index = open(&self.samples).or_else(|| {
            let index = self.rise_to_bisect().filter(|_| self.refinements < BISECTIONS_MAX)?;
            let [before, after] = [index - 1, index].map(|k| self.samples[k].probability.at);
            self.refinements += 1;
            let at = before + Span(after.since(before).0 / 2);
            let mut run = self.samples[index - 1].run.clone();
            run.play(at);
            self.samples.insert(
                index,
                Sample { run, probability: ProbabilitySample { at, of: 0, failed: 0 } },
            );
            Some(index)
        })?;
        let sample = &self.samples[index];
        let salt = u64::from(sample.probability.of) + 1;
        Some((index, Box::new(sample.run.other_future(salt))))
    }

    /// Returns the index of the sample that ends the largest rise in failure probability, if the
    /// rise is at least one third and the interval is long enough to bisect.
    fn rise_to_bisect(&self) -> Option<usize> {
        let (index, rise) = self.largest_rise()?;
        let apart =
            self.samples[index].probability.at.since(self.samples[index - 1].probability.at);
        (rise * 3 >= FUTURES && apart > INTERVAL_MIN).then_some(index)
    }

    fn largest_rise(&self) -> Option<(usize, u32)> {
        // Measure the rise at sample `k` from the failure count at `k - 1` to the lowest count at
        // `k` or later. Taking the lowest count keeps a temporary peak from looking like a lasting
        // rise.
        let stays =
            |k: usize| self.samples[k..].iter().map(|sample| sample.probability.failed).min();
        let rise = |k: usize| {
            let before = self.samples[k - 1].probability.failed;
            stays(k).unwrap_or(0).saturating_sub(before)
        };
        let rises = (1..self.samples.len()).map(|k| (k, rise(k)));
        rises.max_by_key(|(index, rise)| (*rise, std::cmp::Reverse(*index)))
    }

    /// Returns the failure probability at each sample time, in time order.
    pub fn odds(&self) -> Vec<ProbabilitySample> {
        self.samples.iter().map(|sample| sample.probability).collect()
    }

    /// Returns the turning point: the sample time that ends the largest rise in failure
    /// probability. `None` if no rise reaches one third.
    pub fn moment(&self) -> Option<Instant> {
        let (index, rise) = self.largest_rise()?;
        (rise * 3 >= FUTURES).then(|| self.samples[index].probability.at)
    }

    /// Renders the probabilities as a sparkline with one bar per sample.
    pub fn bars(&self) -> String {
        let bar =
            |odds: ProbabilitySample| LEVELS[(odds.failed * 8 / odds.of.max(1)).max(1) as usize];
        self.odds().into_iter().map(bar).collect()
    }

    /// Describes when the failure became much more likely or, if there is no such point, how much
    /// it depends on timing.
    pub fn tell(&self, session: &Session, chain: &Chain) -> String {
        let odds = self.odds();
        let Some(first) = odds.first() else { return String::new() };
        let rose = self.largest_rise().filter(|(_, rise)| rise * 3 >= FUTURES);
        if let Some((index, _)) = rose {
            let (before, after) = (odds[index - 1], odds[index]);
            let between = chain.path.iter().filter_map(|id| session.record(*id));
            let between = between.filter(|record| (before.at..=after.at).contains(&record.at));
            let terms = &session.scenario().protocol.entry().words;
            let event = between.max_by_key(|record| informativeness(record));
            let event = event.map(|record| sentence(record, terms, Tense::Past));
            let event = event.map_or_else(String::new, |event| format!(", when {event}"));
            return format!(
                "The turning point was at {}{event}. With other random timing, {} of {FUTURES} \
                 reruns fail from just before it, and {} from just after.",
                after.at, before.failed, after.failed
            );
        }
        let fewest = odds.iter().map(|odds| odds.failed).min().unwrap_or(0);
        if fewest * 10 >= FUTURES * 9 {
            return format!(
                "The failure does not depend on timing: it occurs in {fewest} of {FUTURES} \
                 reruns with other random timing from {} on.",
                first.at
            );
        }
        // Find the last sample time from which some rerun still avoids the failure. After it,
        // timing no longer matters.
        let open = odds.iter().rposition(|odds| odds.failed < FUTURES).unwrap_or(0);
        let most = odds[..=open].iter().map(|odds| odds.failed).max().unwrap_or(0);
        let some = if fewest == most { fewest.to_string() } else { format!("{fewest} to {most}") };
        let until = match odds.get(open + 1) {
            Some(sure) => format!(" until {}", sure.at),
            None => String::new(),
        };
        format!(
            "The failure depends on timing{until}: it occurs in {some} of {FUTURES} reruns with \
             other random timing."
        )
    }
}
