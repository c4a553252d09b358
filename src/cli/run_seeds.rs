//! Runs a scenario with consecutive seeds, and judges its objectives and expectations on each.
//!
//! An *objective* is a service level objective (SLO). An *expectation* says what the oracles, which
//! check the guarantees, must find in the run, or in a rerun with other settings (`what_if`).

use std::ops::{ControlFlow, RangeInclusive};
use std::sync::atomic::{AtomicBool, Ordering};

use faultlab_analysis::experiments::harness::trials::parallel_map;
use faultlab_lab::replay::REPLAY_STEPS_MAX;
use faultlab_lab::service_levels::{ObjectiveResult, Recorder};
use faultlab_lab::{ScenarioFile, Trial};
use faultlab_protocols::oracles::Severity;
use faultlab_sim::{Instant, Span, TraceLevel};
use faultlab_support::english;

use super::output::progress_line::set_task;
use super::{CliError, Result, core_count};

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
    let first = *seeds.start();
    let total = seeds.end() - first + 1;
    set_task(&format!("Running {}", english::count(total, "seed")));
    // One run that exceeds the event limit fails the command, so start no more after it.
    let has_failed = AtomicBool::new(false);
    let results = parallel_map(total as usize, core_count(), |index| {
        if has_failed.load(Ordering::Relaxed) {
            return None;
        }
        let result = run_one(file, first + index as u64, end);
        has_failed.fetch_or(result.is_none(), Ordering::Relaxed);
        result
    });
    set_task("");

    results.into_iter().collect::<Option<_>>().ok_or_else(|| {
        CliError::from(format!(
            "a run reached the limit of {} events (messages and timers); shorten it with --until, \
             or lower the request rate or the node count",
            english::thousands(REPLAY_STEPS_MAX)
        ))
    })
}

/// Runs the scenario with one seed. Returns `None` if the run exceeds the event limit.
fn run_one(file: &ScenarioFile, seed: u64, end: Instant) -> Option<SeedResult> {
    let ScenarioFile { scenario, what_if } = file;
    let mut trial = Trial::new(scenario, seed, TraceLevel::Milestones);
    let mut recorder = Recorder::new(scenario);
    // Advance in short intervals, so that a run stops soon after it passes the event limit.
    for until in (0..end.0).step_by(LIMIT_CHECK_INTERVAL.0 as usize).chain([end.0]) {
        trial.run(Instant(until), |record, _| {
            if let Some(recorder) = &mut recorder {
                recorder.observe(record);
            }
            ControlFlow::Continue(())
        });
        if trial.position().steps > REPLAY_STEPS_MAX {
            return None;
        }
    }

    let oracles = trial.oracles();
    // A guarantee was violated if its verdict has a first finding. `Deviation` marks a tolerated
    // error, which violates no guarantee.
    let violated = oracles
        .verdicts(end)
        .iter()
        .filter(|verdict| verdict.severity != Severity::Deviation && verdict.first.is_some())
        .map(|verdict| verdict.property)
        .collect();
    let slo = match recorder {
        Some(recorder) => recorder.levels(end).check_objectives(&scenario.slo),
        None => Vec::new(),
    };
    let expect_results =
        scenario.expect.iter().map(|expectation| expectation.judge(oracles, end).is_met());
    let what_if_results = what_if.iter().map(|what_if| what_if.is_met(seed));
    let expectations = expect_results.chain(what_if_results).collect();
    Some(SeedResult { seed, slo, expectations, violated })
}
