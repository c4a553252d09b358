//! Tests a design: runs each attack with several seeds, in steps that are short enough for a frame.

use std::ops::ControlFlow;

use super::brief::SAFETY;
use super::{Brief, Design};
use crate::lab::service_levels::{ObjectiveResult, Recorder};
use crate::lab::{Scenario, Trial};
use crate::oracles::{Finding, Severity, Signal};
use crate::sim::{Instant, Span, TraceLevel};

/// The seeds, from 1, with which each attack is run.
pub(crate) const SEEDS: u64 = 3;
/// The simulated time of one step.
const STEP: Span = Span::millis(500);

/// The requirement that a run did not meet.
#[derive(Clone, Debug)]
pub(crate) enum Breach {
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

#[derive(Clone, Debug)]
pub(crate) struct Defeat {
    pub seed: u64,
    pub breach: Breach,
    /// The moment that shows the defeat best.
    pub at: Instant,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct AttackResult {
    /// The number of seeds that have been run.
    pub runs: u64,
    /// The first violation of safety, or else the first defeat.
    pub defeat: Option<Defeat>,
}

/// One run in progress.
#[derive(Clone, Debug)]
struct Run {
    trial: Trial,
    recorder: Option<Recorder>,
    now: Instant,
}

#[derive(Clone, Debug)]
pub(crate) struct Evaluation {
    pub brief: &'static Brief,
    pub design: Design,
    pub seeds: u64,
    /// The result of each attack so far.
    pub results: Vec<AttackResult>,
    /// Whether the first defeat ends the evaluation.
    stops_early: bool,
    /// The one requirement to test, or `None` for all.
    only: Option<&'static str>,
    /// The scenario of the attack in progress.
    scenario: Option<Scenario>,
    run: Option<Run>,
}

impl Evaluation {
    pub fn new(brief: &'static Brief, design: Design) -> Evaluation {
        let results = vec![AttackResult::default(); brief.attacks.len()];
        let (scenario, run) = (None, None);
        Evaluation {
            brief,
            design,
            seeds: SEEDS,
            results,
            stops_early: false,
            only: None,
            scenario,
            run,
        }
    }

    /// Creates an evaluation that only finds out whether the design survives.
    pub fn quick(brief: &'static Brief, design: Design) -> Evaluation {
        Evaluation { stops_early: true, ..Evaluation::new(brief, design) }
    }

    /// Creates an evaluation of one requirement in one attack. `check` is one of its checks.
    pub fn against(
        brief: &'static Brief,
        design: Design,
        (attack, check): (usize, &str),
    ) -> Evaluation {
        let mut results = vec![AttackResult { runs: SEEDS, defeat: None }; brief.attacks.len()];
        results[attack].runs = 0;
        Evaluation { results, only: brief.requirement(check), ..Evaluation::new(brief, design) }
    }

    /// Returns the index of the attack in progress, or `None` if the evaluation is complete.
    pub fn current_attack(&self) -> Option<usize> {
        let next = (0..self.results.len()).find(|attack| self.is_open(*attack));
        next.filter(|_| !self.stops_early || self.worst_defeat().is_none())
    }

    fn is_open(&self, attack: usize) -> bool {
        let result = &self.results[attack];
        // A missed SLO must not hide a violation of safety with a later seed.
        let may_be_unsafe = self.only.is_none() && !self.brief.attacks[attack].allows_stale_reads;
        result.runs < self.seeds
            && result.defeat.as_ref().is_none_or(|it| may_be_unsafe && !it.breach.is_unsafe())
    }

    /// Returns the number of runs that are done or no longer needed, and of all runs.
    pub fn progress(&self) -> (usize, usize) {
        let done = |attack: usize| {
            if self.is_open(attack) { self.results[attack].runs } else { self.seeds }
        };
        let attacks = self.results.len();
        ((0..attacks).map(done).sum::<u64>() as usize, attacks * self.seeds as usize)
    }

    #[cfg(test)]
    #[must_use]
    pub fn finished(mut self) -> Evaluation {
        while self.current_attack().is_some() {
            self.step();
        }
        self
    }

    pub fn step(&mut self) {
        let Some(index) = self.current_attack() else { return };
        let (attack, result) = (&self.brief.attacks[index], &mut self.results[index]);
        let scenario =
            self.scenario.get_or_insert_with(|| self.brief.scenario(&self.design, attack));
        let (seed, end) = (result.runs + 1, Instant(scenario.until.0));
        let run = self.run.get_or_insert_with(|| Run {
            trial: Trial::new(scenario, seed, TraceLevel::Milestones),
            recorder: Recorder::new(scenario),
            now: Instant::ZERO,
        });
        run.now = (run.now + STEP).min(end);
        let mut violation = None;
        let (brief, only) = (self.brief, self.only);
        let is_tested = |check: &str| only.is_none() || brief.requirement(check) == only;
        let must_be_safe = !attack.allows_stale_reads && is_tested(SAFETY);
        run.trial.run(run.now, |record, signals| {
            run.recorder.iter_mut().for_each(|recorder| recorder.observe(record));
            let mut raised = signals.iter().filter_map(Signal::raised);
            violation = raised.find(|it| must_be_safe && it.is_safety()).cloned();
            if violation.is_some() { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
        });
        let breach = match violation {
            Some(finding) => Some((finding.at, Breach::Unsafe(finding))),
            None if run.now < end => return,
            None => run.breach(scenario, &is_tested),
        };
        if let Some((at, breach)) =
            breach.filter(|(_, it)| result.defeat.is_none() || it.is_unsafe())
        {
            result.defeat = Some(Defeat { seed, breach, at });
        }
        result.runs += 1;
        self.run = None;
        if self.current_attack() != Some(index) {
            self.scenario = None;
        }
    }

    /// Returns the first attack that violates safety or else the first that wins at all, by its index.
    pub fn worst_defeat(&self) -> Option<(usize, &Defeat)> {
        let defeats = self
            .results
            .iter()
            .enumerate()
            .filter_map(|(index, it)| Some((index, it.defeat.as_ref()?)));
        defeats.min_by_key(|(_, defeat)| !defeat.breach.is_unsafe())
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
    /// Judges a run that has ended without a safety violation.
    fn breach(
        &self,
        scenario: &Scenario,
        is_tested: &dyn Fn(&str) -> bool,
    ) -> Option<(Instant, Breach)> {
        let verdicts = self.trial.oracles().verdicts(self.now);
        let mut unmet = scenario.expect.iter().filter(|it| {
            is_tested(it.property()) && !it.judge(self.trial.oracles(), self.now).is_met()
        });
        if let Some(it) = unmet.find_map(|it| verdicts.iter().find(|v| v.property == it.property()))
        {
            let is_lasting = it.grade == Severity::Stall;
            let at = it.at.filter(|_| !is_lasting);
            return Some((at.unwrap_or(self.now), Breach::Unexpected(it.property)));
        }
        let results = self.recorder.as_ref()?.levels(self.now).check_objectives(&scenario.slo);
        let missed =
            results.into_iter().find(|result| is_tested(&result.name) && !result.is_met())?;
        // Stop just before the window ends, which may be the moment that a fault heals.
        let end = missed.window.as_ref().map_or(self.now, |window| Instant(window.end.0 - 1_000));
        Some((end, Breach::Slo(missed)))
    }
}
