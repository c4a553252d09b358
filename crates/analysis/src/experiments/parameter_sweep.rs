//! Parameter sweeps: runs a scenario for many values of one setting and locates any cliff, that is,
//! a sharp change in the success rate of requests.
//!
//! Every value runs with the same seeds. The interval between the two neighbouring values whose
//! success rates differ most is then bisected, until no value lies between them or the maximum
//! number of bisections is reached. This finds a cliff anywhere in the range.
//!
//! For example, if `pool=10` gives 40% successes and `pool=15` gives 100%, the sweep adds
//! `pool=13`, and then continues in whichever half has the larger change.

use std::collections::BTreeMap;
use std::ops::ControlFlow;

use faultlab_lab::parse::translate_ron_errors::Wording;
use faultlab_lab::scenario::overrides::{self, OverrideError};
use faultlab_lab::service_levels::percentile;
use faultlab_lab::session::request_log::{Contract, Status};
use faultlab_lab::{Scenario, Trial};
use faultlab_protocols::oracles::{History, Operation, Severity, State};
use faultlab_sim::time::split_range;
use faultlab_sim::{Instant, Outcome, Span, TraceLevel};
use serde::Serialize;

use super::Trials;
use super::harness::parse_sweep_values::{Tried, Value, values};
use super::harness::trials::parallel_map;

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
    /// The values to try, each as text and, if it is numeric, in parsed form for bisection.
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
    pub fn scenarios(&self) -> impl Iterator<Item = Scenario> {
        self.values.iter().filter_map(|(value, _)| self.scenario_with(value).ok())
    }

    /// Creates a sweep from settings of the form `path=value`. Exactly one setting must have
    /// several values; it is the one that is swept.
    ///
    /// # Errors
    /// Fails if a setting is unknown, a value is invalid, or not exactly one setting has several
    /// values.
    pub fn new(scenario: &Scenario, settings: &[String]) -> Result<Sweep, OverrideError> {
        let all_settings = settings.join(", ");
        let mut scenario = scenario.clone();
        let mut swept = None;
        for setting in split_settings(&all_settings) {
            let (path, text) =
                overrides::parts(&setting).map_err(|wording| error(&setting, wording))?;
            // A list is always swept, and a range only if it is not a valid value. For example,
            // `a..b` is a single value if the setting takes a range of durations.
            if overrides::settings(text).count() == 1 {
                match overrides::set(&scenario, &setting) {
                    Ok(changed) => {
                        scenario = changed;
                        continue;
                    }
                    Err(invalid) if !is_meant_as_range(text) => return Err(invalid),
                    Err(_) => {}
                }
            }
            if swept.is_some() {
                let wording = Wording::new("only one setting can have several values", "one value");
                return Err(error(&setting, wording));
            }
            swept = Some((path.to_owned(), text.to_owned()));
        }

        let Some((path, text)) = swept else {
            let expected = "a range or a list for one of them, such as `api.db.pool=5..40`";
            let wording = Wording::new("no setting has more than one value", expected);
            return Err(error(&all_settings, wording));
        };
        Sweep::over(scenario, path, &text).map_err(|error| with_comma_hint(error, &text))
    }

    /// Creates a sweep of one setting over the list or range in `text`, and checks each value.
    fn over(scenario: Scenario, setting_path: String, text: &str) -> Result<Sweep, OverrideError> {
        let mut sweep = Sweep { scenario, setting_path, values: Vec::new() };
        sweep.values = values(text, |value| sweep.scenario_with(value).is_ok())
            .map_err(|wording| error(&sweep.setting_path, wording))?;
        for (value, _) in &sweep.values {
            sweep.scenario_with(value)?;
        }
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
        for bisections in 0..=BISECTIONS_MAX {
            let Some(before) = find_cliff(&points) else { break };
            let after = before + 1;
            steepest = Some([points[before].value.clone(), points[after].value.clone()]);
            if bisections == BISECTIONS_MAX {
                break;
            }

            let Some(middle) = self.value_between(before, after) else { break };
            let new_points = self.run_points(std::slice::from_ref(&middle), trials);
            points.splice(after..after, new_points);
            self.values.insert(after, middle);
        }
        SweepResults { setting: self.setting_path, seeds: trials.count, points, cliff: steepest }
    }

    /// Returns a valid value about halfway between the values at two indices, if they are numeric.
    fn value_between(&self, before: usize, after: usize) -> Option<Tried> {
        let (_, Some(low)) = &self.values[before] else { return None };
        let (_, Some(high)) = &self.values[after] else { return None };
        let is_valid = |value: &Value| self.scenario_with(&value.to_string()).is_ok();
        let middle = low.between(high, is_valid)?;
        Some((middle.to_string(), Some(middle)))
    }

    /// Runs each value with every seed, and returns one point per value.
    fn run_points(&self, values: &[Tried], trials: &Trials) -> Vec<Point> {
        let seeds = trials.count as usize;
        let runs = parallel_map(values.len() * seeds, trials.threads, |run_index| {
            let (value, _) = &values[run_index / seeds];
            // Use consecutive seeds starting at the given one, so that `faultlab run --seed` can
            // reproduce a result. The largest seed is followed by 0.
            let seed = trials.seed.wrapping_add((run_index % seeds) as u64);
            match self.scenario_with(value) {
                Ok(scenario) => Run::of(&scenario, seed),
                Err(_) => Run::default(),
            }
        });
        let runs_by_value = values.iter().zip(runs.chunks(seeds.max(1)));
        runs_by_value.map(|((value, _), runs)| Point::of(value, runs)).collect()
    }
}

fn error(setting: &str, wording: Wording) -> OverrideError {
    OverrideError { setting: setting.to_owned(), wording }
}

fn is_meant_as_range(text: &str) -> bool {
    text.contains("..") || split_range(text).is_some()
}

/// Adds advice if the values may be wrong because `1,5ms` was split into `1` and `5ms`.
fn with_comma_hint(mut error: OverrideError, values: &str) -> OverrideError {
    let is_split_number = |bytes: &[u8]| matches!(bytes, [b'0'..=b'9', b',', b'0'..=b'9']);
    if error.wording.help.is_none() && values.as_bytes().windows(3).any(is_split_number) {
        let hint = "a comma separates values here, so write a fraction with a decimal point";
        error.wording.help = Some(hint.to_owned());
    }
    error
}

/// Splits text into settings, keeping lists together: `pool=5, 10, wait=1s` has two settings.
fn split_settings(text: &str) -> Vec<String> {
    let mut settings: Vec<String> = Vec::new();
    for part in overrides::settings(text) {
        match settings.last_mut() {
            Some(last) if !part.contains('=') => {
                last.push(',');
                last.push_str(part);
            }
            _ => settings.push(part.trim().to_owned()),
        }
    }
    settings
}

/// Finds the two neighbouring points whose success rates differ most. Returns the index of the
/// first if the difference is at least `CLIFF_PERCENT`.
fn find_cliff(points: &[Point]) -> Option<usize> {
    let (index, change) = points
        .windows(2)
        .map(|pair| (pair[0].good_percent - pair[1].good_percent).abs())
        .enumerate()
        .filter(|(_, change)| !change.is_nan())
        .max_by(|(_, a), (_, b)| a.total_cmp(b))?;
    (change >= CLIFF_PERCENT).then_some(index)
}

impl Run {
    /// Runs the scenario. Only the requests sent after its first fault began are counted.
    fn of(scenario: &Scenario, seed: u64) -> Run {
        let first_fault = scenario.faults.iter().map(|fault| fault.at).min().unwrap_or_default();
        let is_counted = |request: &Operation| request.called_at >= Instant(first_fault.0);
        let contract = Contract::of(scenario);
        let end = Instant(scenario.until.0);

        let mut run = Run::default();
        let mut history = History::default();
        let mut trial = Trial::new(scenario, seed, TraceLevel::Milestones);
        trial.run(end, |record, _| {
            history.observe(record);
            if let Some(request) = history.just_completed()
                && is_counted(request)
            {
                run.add(request, contract.status_of(request, record.at));
            }
            ControlFlow::Continue(())
        });
        // Count the requests that are overdue at the end as failures, so that a system that stops
        // responding does not appear to succeed.
        run.requests += history.overdue(end).filter(|request| is_counted(request)).count() as u64;

        // Skip deviations: they are tolerated errors, such as a false suspicion.
        for verdict in trial.oracles().verdicts(end) {
            if verdict.severity != Severity::Deviation && verdict.state != State::Held {
                run.violated.push(verdict.property);
            }
        }
        run
    }

    /// Counts a finished request. It is a success only if its response is complete and fresh.
    fn add(&mut self, request: &Operation, status: Status) {
        self.requests += 1;
        let Some((returned_at, outcome)) = request.response else { return };
        let is_partial_or_stale = matches!(outcome, Outcome::IN_PART | Outcome::OLD);
        if !is_partial_or_stale && !status.is_failed() {
            self.successes += 1;
        }
        self.latencies.push(returned_at.since(request.called_at));
    }
}

impl Point {
    fn of(value: &str, runs: &[Run]) -> Point {
        let successes: u64 = runs.iter().map(|run| run.successes).sum();
        let requests: u64 = runs.iter().map(|run| run.requests).sum();

        let mut latencies: Vec<Span> =
            runs.iter().flat_map(|run| run.latencies.iter().copied()).collect();
        let p99 = percentile(&mut latencies, 99).unwrap_or_default();

        let mut fails = BTreeMap::new();
        for property in runs.iter().flat_map(|run| &run.violated) {
            *fails.entry(*property).or_default() += 1;
        }
        Point {
            value: value.to_owned(),
            good_percent: round_to_tenths(successes as f64 * 100.0 / requests as f64),
            slowest_ms: round_to_tenths(p99.as_millis_f64()),
            fails,
        }
    }
}

fn round_to_tenths(number: f64) -> f64 {
    libm::round(number * 10.0) / 10.0
}

#[cfg(test)]
mod tests {
    use faultlab_lab::read_scenario;
    use faultlab_lab::scenario::builtin;

    use super::*;

    fn scenario() -> Scenario {
        let text = builtin::find("mesh-pool").expect("it is there");
        let short = text.replace("60s", "35s").replace("90s", "35s");
        read_scenario("mesh-pool", &short).expect("it is good")
    }

    fn swept(settings: &str) -> Result<SweepResults, OverrideError> {
        let sweep = Sweep::new(&scenario(), &[settings.to_owned()])?;
        Ok(sweep.run(&Trials { count: 1, seed: 1, threads: 2 }))
    }

    #[test]
    fn a_sweep_can_start_at_the_largest_seed() {
        let text = r#"Scenario(title: "t", nodes: 3, protocol: Raft(), until: "500ms")"#;
        let scenario = read_scenario("t", text).expect("it is valid");
        let sweep = Sweep::new(&scenario, &["nodes=3,5".to_owned()]).expect("it can be swept");
        let results = sweep.run(&Trials { count: 2, seed: u64::MAX, threads: 1 });
        assert_eq!((results.seeds, results.points.len()), (2, 2));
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
            ("api.db.timeout = 1,5s", "a comma separates values"),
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
