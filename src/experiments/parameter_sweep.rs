//! Parameter sweeps: runs a scenario for many values of one setting and locates any cliff, that is,
//! a sharp change in the success rate of requests.
//!
//! Every value runs with the same seeds. The interval between the two neighbouring values whose
//! success rates differ most is then bisected, until no value lies between them or the maximum
//! number of bisections is reached. This finds a cliff anywhere in the range.

use std::collections::BTreeMap;
use std::ops::ControlFlow;

use serde::Serialize;

use super::Trials;
use super::harness::parse_sweep_values::{Tried, Value, values};
use super::harness::trials::parallel_map;
#[doc(hidden)]
pub use crate::compat::types::experiments_sweep::*;
use crate::lab::parse::translate_ron_errors::Wording;
use crate::lab::scenario::overrides;
use crate::lab::scenario::overrides::OverrideError;
use crate::lab::service_levels::percentile;
use crate::lab::session::request_log::{Contract, Status};
use crate::lab::{Scenario, Trial};
use crate::oracles::{History, Operation, Severity, State};
use crate::sim::{Instant, Outcome, Span, TraceLevel};

/// Minimum change in success rate between two neighbouring values of the setting that is reported
/// as a cliff, in percentage points.
const CLIFF_PERCENT: f64 = 10.0;
/// Maximum number of bisection steps.
const BISECTIONS_MAX: usize = 6;

/// A scenario and the values to try for one of its settings.
#[derive(Clone, Debug)]
pub struct Sweep {
    scenario: Scenario,
    setting_path: String,
    values: Vec<Tried>,
}

/// The results of a sweep.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct SweepResults {
    /// The path of the setting, such as `api.db.pool`.
    pub setting: String,
    /// Number of runs per value.
    pub seeds: u64,
    /// The result for each value, in the order of the range.
    pub points: Vec<Point>,
    /// The two neighbouring values between which the success rate changes most, if the change is at
    /// least `CLIFF_PERCENT`.
    pub cliff: Option<[String; 2]>,
}

/// The results for one value of the swept setting.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Point {
    /// The value of the setting.
    pub value: String,
    /// Percentage of requests that succeeded with a complete, fresh response. Only requests sent
    /// after the first fault began are counted. It is NaN if there are none.
    pub good_percent: f64,
    /// The p99 latency, in milliseconds.
    pub slowest_ms: f64,
    /// The properties that did not hold, each with the number of failing runs.
    pub fails: BTreeMap<&'static str, u64>,
}

/// The request counts, latencies and violated properties of one run in a sweep.
#[derive(Clone, Debug, Default)]
struct Run {
    successes: u64,
    requests: u64,
    latencies: Vec<Span>,
    violated: Vec<&'static str>,
}

impl Sweep {
    /// Iterates over the scenarios of the values that the user gave.
    #[cfg(feature = "terminal")]
    pub(crate) fn scenarios(&self) -> impl Iterator<Item = Scenario> {
        self.values.iter().filter_map(|(value, _)| self.scenario_with(value).ok())
    }

    /// Creates a sweep from settings of the form `path=value`. Exactly one setting must have
    /// several values; it is the one that is swept.
    ///
    /// # Errors
    /// Fails if a setting is unknown, a value is invalid, or not exactly one setting has several
    /// values.
    pub fn new(scenario: &Scenario, settings: &[String]) -> Result<Sweep, OverrideError> {
        let (mut fixed, mut swept) = (scenario.clone(), None);
        let wrong = |setting: &str, wording| OverrideError { setting: setting.to_owned(), wording };
        for setting in split_settings(&settings.join(", ")) {
            let (setting_path, text) =
                overrides::parts(&setting).map_err(|why| wrong(&setting, why))?;
            // First try to apply the setting as a single value, and sweep it only if that fails.
            // The syntax alone cannot tell: `a..b` is a single value if the setting takes a range
            // of durations.
            let alone = overrides::set(&fixed, &setting);
            let several = text.contains("..") || overrides::settings(text).count() > 1;
            match alone {
                Ok(changed) => fixed = changed,
                Err(unfit) if !several => return Err(unfit),
                Err(_) if swept.is_some() => {
                    let wording =
                        Wording::new("only one setting can have several values", "one value");
                    return Err(wrong(&setting, wording));
                }
                Err(_) => swept = Some((setting_path.to_owned(), text.to_owned())),
            }
        }
        let Some((setting_path, text)) = swept else {
            let expected = "a range or a list for one of them, such as `api.db.pool=5..40`";
            return Err(wrong(
                &settings.join(", "),
                Wording::new("no setting has more than one value", expected),
            ));
        };
        let fits =
            |value: &str| overrides::set(&fixed, &format!("{setting_path} = {value}")).is_ok();
        let values = values(&text, fits).map_err(|wording| wrong(&setting_path, wording))?;
        let sweep = Sweep { scenario: fixed, setting_path, values };
        sweep.values.iter().try_for_each(|(value, _)| sweep.scenario_with(value).map(drop))?;
        Ok(sweep)
    }

    fn scenario_with(&self, value: &str) -> Result<Scenario, OverrideError> {
        overrides::set(&self.scenario, &format!("{} = {value}", self.setting_path))
    }

    /// Runs the scenario for every value of the setting with every seed, then bisects the interval
    /// in which the success rate changes most sharply.
    pub fn run(mut self, trials: &Trials) -> SweepResults {
        let mut points = self.run_points(&self.values, trials);
        // `steepest` holds the last interval in which the success rate changed by `CLIFF_PERCENT`
        // or more. It is reported even if further bisection splits that change into smaller ones.
        let mut steepest = None;
        for left in (0..=BISECTIONS_MAX).rev() {
            let Some(before) = cliff(&points) else { break };
            steepest = Some([before, before + 1].map(|at| points[at].value.clone()));
            if left == 0 {
                break;
            }
            let (Some(low), Some(high)) = (&self.values[before].1, &self.values[before + 1].1)
            else {
                break;
            };
            let fits = |value: &Value| self.scenario_with(&value.to_string()).is_ok();
            let Some(between) = low.between(high, fits) else { break };
            let tried = (between.to_string(), Some(between));
            let place = before + 1;
            points.splice(place..place, self.run_points(std::slice::from_ref(&tried), trials));
            self.values.insert(place, tried);
        }
        SweepResults { setting: self.setting_path, seeds: trials.count, points, cliff: steepest }
    }

    fn run_points(&self, values: &[Tried], trials: &Trials) -> Vec<Point> {
        let seeds = trials.count as usize;
        let runs = parallel_map(values.len() * seeds, trials.threads, |run_index| {
            let scenario = self.scenario_with(&values[run_index / seeds].0);
            // Use consecutive seeds starting at the given one, so that `faultlab run --seed` can
            // reproduce a result.
            let seed = trials.seed + (run_index % seeds) as u64;
            scenario.map_or_else(|_| Run::default(), |scenario| Run::of(&scenario, seed))
        });
        let points = values.iter().zip(runs.chunks(seeds.max(1)));
        points.map(|((value, _), runs)| Point::of(value, runs)).collect()
    }
}

/// Splits text into settings, keeping lists together: `pool=5, 10, wait=1s` has two settings.
fn split_settings(text: &str) -> Vec<String> {
    let mut all: Vec<String> = Vec::new();
    for part in overrides::settings(text) {
        match all.last_mut() {
            Some(last) if !part.contains('=') => {
                last.push(',');
                last.push_str(part);
            }
            _ => all.push(part.trim().to_owned()),
        }
    }
    all
}

/// Finds the two neighbouring points whose success rates differ most. Returns the index of the
/// first if the difference is at least `CLIFF_PERCENT`.
fn cliff(points: &[Point]) -> Option<usize> {
    let step = |at: usize| (points[at].good_percent - points[at + 1].good_percent).abs();
    let steepest = (0..points.len().saturating_sub(1))
        .filter(|at| !step(*at).is_nan())
        .max_by(|a, b| step(*a).total_cmp(&step(*b)));
    steepest.filter(|at| step(*at) >= CLIFF_PERCENT)
}

impl Run {
    fn of(scenario: &Scenario, seed: u64) -> Run {
        let mut run = Run::default();
        let from = scenario.faults.iter().map(|planned| planned.at).min().unwrap_or_default();
        let (mut history, contract) = (History::default(), Contract::of(scenario));
        let mut trial = Trial::new(scenario, seed, TraceLevel::Milestones);
        let end = Instant(scenario.until.0);
        trial.run(end, |record, _| {
            history.observe(record);
            if let Some(request) = history.just_completed().filter(|it| it.called_at.0 >= from.0) {
                run.add(request, contract.status_of(request, record.at));
            }
            ControlFlow::Continue(())
        });
        run.requests += history.overdue(end).filter(|it| it.called_at.0 >= from.0).count() as u64;
        let verdicts = trial.oracles().verdicts(end);
        let failed = verdicts
            .iter()
            .filter(|verdict| verdict.grade != Severity::Deviation && verdict.state != State::Held);
        run.violated = failed.map(|verdict| verdict.property).collect();
        run
    }

    fn add(&mut self, request: &Operation, status: Status) {
        self.requests += 1;
        if let Some((at, outcome)) = request.returned {
            let is_degraded = matches!(outcome, Outcome::IN_PART | Outcome::OLD);
            self.successes += u64::from(!is_degraded && !status.is_failed());
            self.latencies.push(at.since(request.called_at));
        }
    }
}

impl Point {
    fn of(value: &str, runs: &[Run]) -> Point {
        let sum = |of: fn(&Run) -> u64| runs.iter().map(of).sum::<u64>();
        let (good, all) = (sum(|run| run.successes), sum(|run| run.requests));
        let mut latencies: Vec<Span> =
            runs.iter().flat_map(|run| run.latencies.iter().copied()).collect();
        let slowest = percentile(&mut latencies, 99).unwrap_or_default();
        let mut fails = BTreeMap::new();
        for property in runs.iter().flat_map(|run| &run.violated) {
            *fails.entry(*property).or_default() += 1;
        }
        let tenths = |number: f64| libm::round(number * 10.0) / 10.0;
        Point {
            value: value.to_owned(),
            good_percent: tenths(good as f64 * 100.0 / all as f64),
            slowest_ms: tenths(slowest.as_millis_f64()),
            fails,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::lab::read_scenario;
    use crate::lab::scenario::builtin;

    fn scenario() -> Scenario {
        let text = builtin::find("mesh-pool").expect("it is there");
        let short = text.replace("60s", "35s").replace("90s", "35s");
        read_scenario("mesh-pool", &short).expect("it is good")
    }

    fn swept(settings: &str) -> Result<SweepResults, OverrideError> {
        let sweep = Sweep::new(&scenario(), &[settings.to_owned()])?;
        Ok(sweep.run(&Trials { count: 1, seed: 1, threads: 2 }))
    }

    /// By Little's law, an instance that makes 25 calls per second, each taking 512 ms, needs 12.8
    /// connections. The success rate should drop sharply for a smaller pool.
    #[test]
    #[ignore = "slow"]
    fn pool_size_cliff_matches_littles_law() {
        let swept = swept("api.db.pool = 5..40 step 35").expect("it can be swept");
        let [low, high] =
            swept.cliff.expect("there is one").map(|value| value.parse().unwrap_or(0));
        assert!((11..=14).contains(&low) && low < high && high <= 16, "{low} {high}");
        let first = &swept.points[0];
        assert!(first.good_percent < 40.0 && first.fails["served"] == 1, "{first:?}");
    }

    /// With one participant down, two-phase commit aborts the writes: half of all requests.
    #[test]
    fn aborted_requests_are_not_successes() {
        let text = r#"(title: "abort", protocol: TwoPhaseCommit(), nodes: 3, until: "10s",
            faults: [(id: "down", at: "1s", fault: CrashStop(node: Node("n3")))])"#;
        let run = Run::of(&read_scenario("abort", text).expect("it is valid"), 1);
        assert!(
            (40..60).contains(&(run.successes * 100 / run.requests)),
            "{} of {}",
            run.successes,
            run.requests
        );
    }

    #[test]
    #[ignore = "slow"]
    fn invalid_sweeps_are_reported() {
        for (settings, says) in [
            ("api.db.pool = 20", "no setting has more than one value"),
            ("api.db.pool = 5..10, api.copies = 2, 3", "only one setting"),
            ("api.db.pol = 5..10", "did you mean `pool`?"),
            ("api.db.pool = 0..10", "out of range"),
            ("api.db.pool = 5..x", "is a single value"),
        ] {
            let text = swept(settings).expect_err("it is wrong").to_string();
            assert!(text.contains(says), "{settings}: {text}");
        }
    }
}
