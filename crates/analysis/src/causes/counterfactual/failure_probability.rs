//! Estimates how the probability of a failure changed over time, to find its turning point.
//!
//! From each sample time before the failure, the run is continued a dozen times with the same
//! faults and different random seeds. The fraction of continuations that fail estimates the
//! probability at that time. A rise marks an event that mattered, and the last rise is the point of
//! no return.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use faultlab_lab::Session;
use faultlab_lab::text::trace_record::{Tense, sentence};
use faultlab_sim::{Instant, Span};

use super::rerun::{FindingCriteria, GRACE, Question, RerunSetup, Retrial};
use crate::causes::analysis::Progress;
use crate::causes::chain::Chain;
use crate::causes::trace::shorten_causal_path::informativeness;

/// Number of times that the run is continued from each sample time, each with a different random
/// seed.
pub(crate) const FUTURES: u32 = 12;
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

impl Sample {
    /// Makes a sample of `run`, which has been played up to `at`.
    const fn new(run: Retrial, at: Instant) -> Sample {
        Sample { run, probability: ProbabilitySample { at, of: 0, failed: 0 } }
    }

    const fn is_complete(&self) -> bool {
        self.probability.of == FUTURES
    }
}

/// A rerun in progress.
#[derive(Debug)]
struct ActiveRerun {
    /// Index of the sample from which the rerun continues.
    sample: usize,
    run: Box<Retrial>,
}

/// An incremental estimate of a failure's probability over time.
#[derive(Debug)]
pub struct FailureProbability {
    /// In time order.
    samples: Vec<Sample>,
    running: Option<ActiveRerun>,
    bisections: u32,
}

impl FailureProbability {
    /// Prepares to estimate the failure probability at times from just before the first fault in
    /// `chain` up to the finding that it explains.
    pub fn new(session: &Session, chain: &Chain) -> FailureProbability {
        let failure_at = chain.finding.at;
        let first_fault_at = session
            .faults()
            .iter()
            .filter(|(fault, _)| chain.blames(fault.id))
            .map(|(fault, _)| fault.at)
            .fold(failure_at, Instant::min);
        let start =
            first_fault_at.saturating_sub(LEAD_TIME).max(failure_at.saturating_sub(LOOKBACK_MAX));

        // Play one unchanged rerun, and take a snapshot of it at each of the evenly spaced times.
        let setup = RerunSetup {
            scenario: session.scenario(),
            custom_protocol: session.custom_protocol(),
            seed: session.seed(),
            inputs: session.journal(),
            criteria: &FindingCriteria::new(&chain.finding, session.signals()),
            first_fault_at: Instant::ZERO,
            end: failure_at + GRACE,
        };
        let mut unchanged = Retrial::from_setup(&setup, &Question::Without(BTreeSet::new()));

        let interval = failure_at.since(start).0 / INITIAL_SAMPLES;
        let mut samples = Vec::new();
        for index in 0..INITIAL_SAMPLES {
            let at = start + Span(interval * index);
            unchanged.play(at);
            samples.push(Sample::new(unchanged.clone(), at));
        }
        FailureProbability { samples, running: None, bisections: 0 }
    }

    /// Simulates about `events_max` more events and returns the progress.
    pub fn work(&mut self, events_max: u64) -> Progress {
        let mut budget = events_max;
        while budget > 0 {
            if self.running.is_none() {
                self.running = self.next_rerun();
            }
            let Some(rerun) = &mut self.running else { break };
            let (simulated, answer) = rerun.run.work(budget);
            budget = budget.saturating_sub(simulated.max(1));

            if let Some(answer) = answer {
                let probability = &mut self.samples[rerun.sample].probability;
                probability.of += 1;
                if answer.reproduces_finding() {
                    probability.failed += 1;
                }
                self.running = None;
            }
        }
        self.progress()
    }

    /// Runs all remaining reruns, which completes the estimate.
    pub fn finish(&mut self) {
        while !self.work(u64::MAX).is_complete() {}
    }

    /// Returns the progress, counted in reruns.
    pub(crate) fn progress(&self) -> Progress {
        let done = self.samples.iter().map(|sample| sample.probability.of).sum();
        let samples_to_add = if self.is_done() { 0 } else { BISECTIONS_MAX - self.bisections };
        Progress { done, of: (self.samples.len() as u32 + samples_to_add) * FUTURES }
    }

    fn is_done(&self) -> bool {
        self.samples.iter().all(Sample::is_complete) && self.rise_to_bisect().is_none()
    }

    /// Returns the next rerun to simulate. Once all samples are complete, adds one in the middle of
    /// the interval where the failure probability rises most.
    fn next_rerun(&mut self) -> Option<ActiveRerun> {
        let index = match self.samples.iter().position(|sample| !sample.is_complete()) {
            Some(index) => index,
            None => self.bisect()?,
        };
        let sample = &self.samples[index];
        let seed = u64::from(sample.probability.of) + 1;
        Some(ActiveRerun { sample: index, run: Box::new(sample.run.other_future(seed)) })
    }

    /// Adds a sample in the middle of the largest rise, if worthwhile, and returns its index.
    fn bisect(&mut self) -> Option<usize> {
        let index = self.rise_to_bisect()?;
        let previous = &self.samples[index - 1];
        let middle = previous.probability.at + Span(self.interval_before(index).0 / 2);
        let mut run = previous.run.clone();
        run.play(middle);
        self.samples.insert(index, Sample::new(run, middle));
        self.bisections += 1;
        Some(index)
    }

    /// Returns the `turning_point`, if the interval before it may still be bisected.
    fn rise_to_bisect(&self) -> Option<usize> {
        if self.bisections == BISECTIONS_MAX {
            return None;
        }
        self.turning_point().filter(|index| self.interval_before(*index) > INTERVAL_MIN)
    }

    fn interval_before(&self, index: usize) -> Span {
        self.samples[index].probability.at.since(self.samples[index - 1].probability.at)
    }

    /// Returns the index of the sample that ends the largest rise in failure probability, if the
    /// rise is at least one third. Of equal rises, chooses the first.
    fn turning_point(&self) -> Option<usize> {
        let index =
            (1..self.samples.len()).max_by_key(|index| (self.rise_at(*index), Reverse(*index)))?;
        (self.rise_at(index) * 3 >= FUTURES).then_some(index)
    }

    /// Measures the rise from the failure count before the sample at `index` to the lowest count at
    /// `index` or later. Taking the lowest count keeps a temporary peak from looking like a lasting
    /// rise.
    fn rise_at(&self, index: usize) -> u32 {
        let before = self.samples[index - 1].probability.failed;
        let after = self.samples[index..].iter().map(|sample| sample.probability.failed).min();
        after.unwrap_or(0).saturating_sub(before)
    }

    /// Returns the failure probability at each sample time, in time order.
    pub fn samples(&self) -> Vec<ProbabilitySample> {
        self.samples.iter().map(|sample| sample.probability).collect()
    }

    /// Returns the turning point: the sample time that ends the largest rise in failure
    /// probability. `None` if no rise reaches one third.
    pub fn moment(&self) -> Option<Instant> {
        self.turning_point().map(|index| self.samples[index].probability.at)
    }

    /// Describes when the failure became much more likely or, if there is no such point, how much
    /// it depends on timing.
    pub fn describe(&self, session: &Session, chain: &Chain) -> String {
        let samples = self.samples();
        match self.turning_point() {
            Some(index) => describe_rise(session, chain, samples[index - 1], samples[index]),
            None => describe_timing_dependence(&samples),
        }
    }
}

/// Describes the rise between two samples, with the most informative event of `chain` between them.
fn describe_rise(
    session: &Session,
    chain: &Chain,
    before: ProbabilitySample,
    after: ProbabilitySample,
) -> String {
    let key_record = chain
        .path
        .iter()
        .filter_map(|id| session.record(*id))
        .filter(|record| (before.at..=after.at).contains(&record.at))
        .max_by_key(|record| informativeness(record));
    let terms = &session.scenario().protocol.entry().terminology;
    let event = match key_record {
        Some(record) => format!(", when {}", sentence(record, terms, Tense::Past)),
        None => String::new(),
    };
    format!(
        "The turning point was at {}{event}. With other random timing, {} of {FUTURES} \
         reruns fail from just before it, and {} from just after.",
        after.at, before.failed, after.failed
    )
}

/// Says how much a failure without a turning point depends on timing.
fn describe_timing_dependence(samples: &[ProbabilitySample]) -> String {
    let Some(first) = samples.first() else { return String::new() };
    let fewest = samples.iter().map(|sample| sample.failed).min().unwrap_or(0);
    // At least 90% of the reruns fail from every sample time.
    if fewest * 10 >= FUTURES * 9 {
        return format!(
            "The failure does not depend on timing: it occurs in {fewest} of {FUTURES} \
             reruns with other random timing from {} on.",
            first.at
        );
    }

    // Find the last sample time from which some rerun still avoids the failure. After it, timing no
    // longer matters.
    let last_avoidable = samples.iter().rposition(|sample| sample.failed < FUTURES).unwrap_or(0);
    let most = samples[..=last_avoidable].iter().map(|sample| sample.failed).max().unwrap_or(0);
    let failed = if fewest == most { fewest.to_string() } else { format!("{fewest} to {most}") };
    let until = match samples.get(last_avoidable + 1) {
        Some(certain) => format!(" until {}", certain.at),
        None => String::new(),
    };
    format!(
        "The failure depends on timing{until}: it occurs in {failed} of {FUTURES} reruns with \
         other random timing."
    )
}
