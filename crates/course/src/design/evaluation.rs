//! Tests a design: runs each attack with several seeds, in steps that are short enough for a frame.
//!
//! An *attack* is a set of faults from the design challenge's brief. It *defeats* the design if a
//! run breaks one of the brief's requirements. Each requirement lists the *checks* that test it:
//! safety, a property in the scenario's `expect`, or an SLO.
//!
//! Create an `Evaluation` with `new` to run every attack, with `quick` to stop at the first defeat,
//! or with `against` to test one requirement in one attack. Then call `step` until `is_complete`.

use std::ops::ControlFlow;

use faultlab_lab::service_levels::{ObjectiveResult, Recorder};
use faultlab_lab::{Scenario, Trial};
use faultlab_protocols::oracles::{Finding, Severity, Signal};
use faultlab_sim::{Instant, Span, TraceLevel};

use super::brief::SAFETY;
use super::{Brief, Design};

/// The number of seeds with which each attack is run, starting from seed 1.
pub const SEEDS: u64 = 3;
/// The simulated time of one step.
const STEP: Span = Span::millis(500);

/// How many runs or tests are done, and how many there are in total.
#[derive(Clone, Copy)]
pub struct Progress {
    pub done: usize,
    pub total: usize,
}

/// The requirement that a run did not meet.
#[derive(Clone, Debug)]
pub enum Breach {
    /// A safety property was violated.
    Unsafe(Finding),
    /// Something happened that the scenario's `expect` rules out.
    Unexpected(&'static str),
    Slo(ObjectiveResult),
}

impl Breach {
    pub const fn is_unsafe(&self) -> bool {
        matches!(self, Breach::Unsafe(_))
    }

    /// Returns the name under which a brief lists the check.
    pub fn check(&self) -> &str {
        match self {
            Breach::Unsafe(_) => SAFETY,
            Breach::Unexpected(property) => property,
            Breach::Slo(result) => &result.name,
        }
    }
}

/// A run that broke a requirement.
#[derive(Clone, Debug)]
pub struct Defeat {
    pub seed: u64,
    pub breach: Breach,
    /// The moment that shows the defeat best.
    pub at: Instant,
}

#[derive(Clone, Debug, Default)]
pub struct AttackResult {
    /// The number of seeds that have been run.
    pub runs: u64,
    /// The first violation of safety, or else the first defeat.
    pub defeat: Option<Defeat>,
}

/// One run in progress.
#[derive(Clone, Debug)]
struct Run {
    seed: u64,
    trial: Trial,
    /// Measures the service levels, for the SLOs.
    recorder: Option<Recorder>,
    now: Instant,
}

/// The progress and results of testing one design. It simulates one run at a time.
#[derive(Clone, Debug)]
pub struct Evaluation {
    pub brief: &'static Brief,
    pub design: Design,
    /// The number of seeds with which each attack is run.
    pub seeds: u64,
    /// The result of each attack so far.
    pub results: Vec<AttackResult>,
    /// Whether the first defeat ends the evaluation.
    stops_early: bool,
    /// The one requirement to test, or `None` for all.
    only_requirement: Option<&'static str>,
    /// The scenario of the attack in progress.
    scenario: Option<Scenario>,
    run: Option<Run>,
}

impl Evaluation {
    pub(crate) fn new(brief: &'static Brief, design: Design) -> Evaluation {
        let results = vec![AttackResult::default(); brief.attacks.len()];
        Evaluation {
            brief,
            design,
            seeds: SEEDS,
            results,
            stops_early: false,
            only_requirement: None,
            scenario: None,
            run: None,
        }
    }

    /// Creates an evaluation that only finds out whether the design survives.
    pub(crate) fn quick(brief: &'static Brief, design: Design) -> Evaluation {
        Evaluation { stops_early: true, ..Evaluation::new(brief, design) }
    }

    /// Creates an evaluation of one requirement in one attack. `check` is one of its checks.
    pub fn against(
        brief: &'static Brief,
        design: Design,
        attack: usize,
        check: &str,
    ) -> Evaluation {
        // Mark every other attack as done.
        let mut results = vec![AttackResult { runs: SEEDS, defeat: None }; brief.attacks.len()];
        results[attack].runs = 0;
        let only_requirement = brief.requirement(check);
        Evaluation { results, only_requirement, ..Evaluation::new(brief, design) }
    }

    pub(crate) fn is_complete(&self) -> bool {
        self.current_attack().is_none()
    }

    /// Returns the index of the attack in progress, or `None` if the evaluation is complete.
    fn current_attack(&self) -> Option<usize> {
        if self.stops_early && self.worst_defeat().is_some() {
            return None;
        }
        (0..self.results.len()).find(|&attack| self.needs_another_run(attack))
    }

    fn needs_another_run(&self, attack: usize) -> bool {
        let result = &self.results[attack];
        if result.runs >= self.seeds {
            return false;
        }
        let Some(defeat) = &result.defeat else { return true };
        // The attack has already defeated the design. Try further seeds only if one could still
        // violate safety, which is worse and must not be hidden by a missed SLO.
        let may_be_unsafe =
            self.only_requirement.is_none() && !self.brief.attacks[attack].allows_stale_reads;
        may_be_unsafe && !defeat.breach.is_unsafe()
    }

    /// Returns the number of runs that are done or no longer needed, and of all runs.
    pub fn progress(&self) -> Progress {
        let attacks = self.results.len();
        let mut done = 0;
        for (attack, result) in self.results.iter().enumerate() {
            done += if self.needs_another_run(attack) { result.runs } else { self.seeds };
        }
        Progress { done: done as usize, total: attacks * self.seeds as usize }
    }

    #[cfg(any(test, feature = "testing"))]
    #[must_use]
    pub fn finished(mut self) -> Evaluation {
        while !self.is_complete() {
            self.step();
        }
        self
    }

    /// Simulates one `STEP` of the current run, and records the result if the run has ended.
    pub(crate) fn step(&mut self) {
        let Some(index) = self.current_attack() else { return };
        let brief = self.brief;
        let attack = &brief.attacks[index];
        let only_requirement = self.only_requirement;
        let is_tested = |check: &str| {
            only_requirement.is_none() || brief.requirement(check) == only_requirement
        };

        let scenario = self.scenario.get_or_insert_with(|| brief.scenario(&self.design, attack));
        let seed = self.results[index].runs + 1;
        let run = self.run.get_or_insert_with(|| Run::new(scenario, seed));
        let end = Instant(scenario.until.0);
        let must_be_safe = !attack.allows_stale_reads && is_tested(SAFETY);

        // A violation of safety ends the run at once. The other checks wait for the end of the run.
        if let Some(violation) = run.advance(end, must_be_safe) {
            let defeat = Defeat { seed, at: violation.at, breach: Breach::Unsafe(violation) };
            self.finish_run(index, Some(defeat));
            return;
        }
        if run.now < end {
            return;
        }
        let defeat = run
            .unmet_expectation(scenario, &is_tested)
            .or_else(|| run.missed_slo(scenario, &is_tested));
        self.finish_run(index, defeat);
    }

    /// Counts a finished run. Keeps its defeat if that is the attack's first, or violates safety.
    fn finish_run(&mut self, attack: usize, defeat: Option<Defeat>) {
        let result = &mut self.results[attack];
        result.runs += 1;
        if let Some(defeat) = defeat
            && (result.defeat.is_none() || defeat.breach.is_unsafe())
        {
            result.defeat = Some(defeat);
        }

        self.run = None;
        if self.current_attack() != Some(attack) {
            self.scenario = None;
        }
    }

    /// Returns the first defeat that violates safety, or else the first of any kind, with the index
    /// of its attack.
    pub fn worst_defeat(&self) -> Option<(usize, &Defeat)> {
        let results = self.results.iter().enumerate();
        let mut defeats =
            results.filter_map(|(attack, result)| Some((attack, result.defeat.as_ref()?)));
        let first_unsafe = defeats.clone().find(|(_, defeat)| defeat.breach.is_unsafe());
        first_unsafe.or_else(|| defeats.next())
    }

    pub fn cost(&self) -> u32 {
        self.brief.cost(&self.design)
    }

    /// Returns whether the complete evaluation found no defeat, and the design is within budget.
    pub fn passes(&self) -> bool {
        self.worst_defeat().is_none() && self.cost() <= self.brief.budget
    }
}

impl Run {
    fn new(scenario: &Scenario, seed: u64) -> Run {
        Run {
            seed,
            trial: Trial::new(scenario, seed, TraceLevel::Milestones),
            recorder: Recorder::new(scenario),
            now: Instant::ZERO,
        }
    }

    /// Simulates one `STEP`, but not beyond `end`. If the run `must_be_safe`, stops at the first
    /// violation of safety and returns it.
    fn advance(&mut self, end: Instant, must_be_safe: bool) -> Option<Finding> {
        self.now = (self.now + STEP).min(end);
        let mut violation = None;
        self.trial.run(self.now, |record, signals| {
            if let Some(recorder) = &mut self.recorder {
                recorder.observe(record);
            }
            if must_be_safe {
                let mut findings = signals.iter().filter_map(Signal::raised);
                violation = findings.find(|finding| finding.is_safety()).cloned();
            }
            if violation.is_some() { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
        });
        violation
    }

    /// Returns a defeat for the first tested entry of the scenario's `expect` that the run fails.
    fn unmet_expectation(
        &self,
        scenario: &Scenario,
        is_tested: &dyn Fn(&str) -> bool,
    ) -> Option<Defeat> {
        let oracles = self.trial.oracles();
        let verdicts = oracles.verdicts(self.now);
        let verdict = scenario
            .expect
            .iter()
            .filter(|expected| is_tested(expected.property()))
            .filter(|expected| !expected.judge(oracles, self.now).is_met())
            .find_map(|expected| {
                verdicts.iter().find(|verdict| verdict.property == expected.property())
            })?;

        // A stall lasts, so the end of the run shows it best.
        let at = match verdict.at {
            Some(at) if verdict.severity != Severity::Stall => at,
            _ => self.now,
        };
        Some(Defeat { seed: self.seed, breach: Breach::Unexpected(verdict.property), at })
    }

    /// Returns a defeat for the first tested SLO that the run misses.
    fn missed_slo(&self, scenario: &Scenario, is_tested: &dyn Fn(&str) -> bool) -> Option<Defeat> {
        let results = self.recorder.as_ref()?.levels(self.now).check_objectives(&scenario.slo);
        let missed =
            results.into_iter().find(|result| is_tested(&result.name) && !result.is_met())?;
        let at = match &missed.window {
            // Stop just before the window ends, which may be the moment that a fault heals.
            Some(window) => Instant(window.end.0 - Span::millis(1).0),
            None => self.now,
        };
        Some(Defeat { seed: self.seed, breach: Breach::Slo(missed), at })
    }
}
