//! Runs a scenario with consecutive seeds, and judges its objectives and expectations on each.

use std::ops::{ControlFlow, RangeInclusive};

use super::output::progress_line::set_task;
use super::{CliError, Result};
use crate::english;
use crate::experiments::harness::trials::parallel_map;
use crate::lab::replay::MOVES_MAX;
use crate::lab::service_levels::{ObjectiveResult, Recorder};
use crate::lab::{ScenarioFile, Trial};
use crate::oracles::Severity;
use crate::sim::{Instant, Span, TraceLevel};

/// Interval of simulated time between checks of the event limit.
const LIMIT_CHECK_INTERVAL: Span = Span::millis(100);

/// The SLO verdicts and expectation results of the run with one seed.
pub(crate) struct SeedResult {
    pub seed: u64,
    pub slo: Vec<ObjectiveResult>,
    /// Whether each expectation was met: first the scenario's `expect` entries, then its `what_if`
    /// entries.
    pub expectations: Vec<bool>,
    /// The ids of the guarantees that were violated.
    pub violated: Vec<&'static str>,
}

impl SeedResult {
    pub(crate) fn is_met(&self) -> bool {
        self.slo.iter().all(ObjectiveResult::is_met) && self.expectations.iter().all(|met| *met)
    }
}

/// Runs the scenario to `end` with each seed, on all cores.
pub(crate) fn run(
    file: &ScenarioFile,
    seeds: &RangeInclusive<u64>,
    end: Instant,
) -> Result<Vec<SeedResult>> {
    let (first, total) = (*seeds.start(), seeds.end() - seeds.start() + 1);
    let threads = std::thread::available_parallelism().map_or(1, usize::from);
    set_task(&format!("Running {}", english::count(total, "seed")));
    // Run the first seed alone to fail fast: if it exceeds the event limit, the others will too.
    let mut results = vec![run_one(file, first, end)];
    if results[0].is_some() {
        let rest = |index: usize| run_one(file, first + 1 + index as u64, end);
        results.extend(parallel_map(total as usize - 1, threads, rest));
    }
    set_task("");
    results.into_iter().collect::<Option<_>>().ok_or_else(|| {
        CliError::from(format!(
            "a run reached the limit of {} events (messages and timers); shorten it with --until, \
             or lower the request rate or the node count",
            english::thousands(MOVES_MAX)
        ))
    })
}

/// Runs the scenario with one seed. Returns `None` if the run exceeds the event limit.
fn run_one(file: &ScenarioFile, seed: u64, end: Instant) -> Option<SeedResult> {
    let ScenarioFile { scenario, what_if } = file;
    let mut trial = Trial::new(scenario, seed, TraceLevel::Milestones);
    let mut recorder = Recorder::new(scenario);
    for until in (0..end.0).step_by(LIMIT_CHECK_INTERVAL.0 as usize).chain([end.0]) {
        trial.run(Instant(until), |record, _| {
            recorder.iter_mut().for_each(|recorder| recorder.observe(record));
            ControlFlow::Continue(())
        });
        if trial.position().moves > MOVES_MAX {
            return None;
        }
    }
    let verdicts = trial.oracles().verdicts(end);
    let expect = scenario.expect.iter().map(|one| one.judge(trial.oracles(), end).is_met());
    let violated =
        verdicts.iter().filter(|it| it.grade != Severity::Deviation && it.first.is_some());
    Some(SeedResult {
        seed,
        slo: recorder.map_or_else(Vec::new, |it| it.levels(end).check_objectives(&scenario.slo)),
        expectations: expect.chain(what_if.iter().map(|one| one.is_met(seed))).collect(),
        violated: violated.map(|verdict| verdict.property).collect(),
    })
}
