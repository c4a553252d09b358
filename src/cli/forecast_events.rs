//! Predicts from samples whether a run will exceed a limit on its events.
//!
//! A run's inputs, such as faults and repairs, divide it into *phases*. The forecast simulates each
//! phase until its event rate has settled, extrapolates over the rest of the phase, and applies the
//! next input early. So a late fault costs no more to predict than an early one. If inputs follow
//! each other too closely for the rate to settle, it samples some of them, and skips the others.
//!
//! A prediction gets a run refused, whereas a run without one is only counted in full. Every doubt
//! therefore lowers the estimate. In particular, no phase counts for more than the *baseline*, the
//! same run without faults, because a retry storm or a backlog may end by itself.

use faultlab_lab::Scenario;
use faultlab_lab::scenario::script::idle::is_script_over;
use faultlab_protocols::faults::FaultSpec;
use faultlab_sim::{Input, Instant, Plan, Span, StartCondition, TimedInput};

use super::count_events::{EventCounter, PlannedRun};

/// The estimate must exceed the limit by this factor.
const SAFETY_FACTOR: f64 = 1.2;
/// The most events that are extrapolated from each simulated one.
const EXTRAPOLATION_MAX: f64 = 30.0;
/// The same for a graph with an autoscaler, which can end an overload without any input.
const AUTOSCALED_EXTRAPOLATION_MAX: f64 = 4.0;
/// The rate is measured over *windows*: whole multiples of this time, so that a burst of messages
/// is not measured without the pause after it.
const WINDOW_STEP: Span = Span::millis(250);
/// A window has at least this share of the limit's events, which averages out chance.
const WINDOW_SHARE: f64 = 0.001;
/// An estimate above this share of the limit is repeated with longer windows, because the lowest
/// rate of three short ones can be far below the average.
const CLOSE_SHARE: f64 = 0.6;
/// The share for those windows, divided among the phases.
const LONG_WINDOW_SHARE: f64 = 0.02;
/// Inputs are *dense* if they are at most this far apart.
const DENSE_GAP: Span = Span::secs(2);
/// A sample of dense inputs has at least this many of them, and this share of the limit's events.
const SAMPLE_INPUTS: usize = 8;
const SAMPLE_SHARE: f64 = 0.005;
/// The time that is skipped between two samples, as a multiple of the first one's length.
const SKIP_FACTOR: u64 = 15;
/// A skipped period counts for this share of the lower rate of those two samples.
const SKIPPED_SHARE: f64 = 0.8;
/// A rate has settled if it changes by a factor in this range over three windows. The lowest of the
/// three is used, so a rise is safer than a fall.
const SETTLED_CHANGE: std::ops::RangeInclusive<f64> = 0.9..=1.5;

/// Returns about when the run will reach `limit` events, if it is sure to.
pub(super) fn limit_time(run: &PlannedRun, limit: u64) -> Option<Instant> {
    let is_setting =
        |timed: &TimedInput| timed.at == Instant::ZERO && matches!(timed.input, Input::Set { .. });
    let inputs = explicit_inputs(run).into_iter();
    let (settings, changes): (Vec<_>, Vec<_>) = inputs.partition(is_setting);

    let mut baseline_rate = f64::INFINITY;
    if !changes.is_empty() {
        // Only the rate is needed, so sample no longer than it takes to settle.
        let mut baseline = Forecast::new(run, &settings, limit);
        baseline.extrapolation_max = f64::INFINITY;
        baseline_rate = baseline.add_phase(run.until, f64::INFINITY)?;
    }
    let highest_load = load_factor(run.scenario, Instant::ZERO, run.until);
    if baseline_rate * highest_load * (run.until.0 as f64) < limit as f64 {
        return None;
    }

    let long_window_share = LONG_WINDOW_SHARE / (changes.len() + 1) as f64;
    for window_share in [WINDOW_SHARE, long_window_share] {
        if window_share < WINDOW_SHARE {
            break;
        }
        let mut forecast = Forecast { window_share, ..Forecast::new(run, &settings, limit) };
        forecast.add_run(run, &changes, baseline_rate)?;
        if forecast.limit_time().is_some() || forecast.events < limit as f64 * CLOSE_SHARE {
            return forecast.limit_time();
        }
    }
    None
}

/// Lists the run's inputs, rewritten so that a fault changes nothing between two of them. A fault
/// that waits for a trigger or worsens in stages takes full effect at once, and one that ends by
/// itself gets an input that heals it.
fn explicit_inputs(run: &PlannedRun) -> Vec<TimedInput> {
    let mut inputs = Vec::new();
    for timed in &run.journal {
        let Input::Inject(fault, plan) = &timed.input else {
            inputs.push(timed.clone());
            continue;
        };
        let mut immediate = Plan {
            steps: plan.steps.clone(),
            follow_ups: plan.follow_ups.clone(),
            ..Plan::default()
        };
        for (start, _) in &mut immediate.steps {
            if let StartCondition::After(delay) = start {
                *delay = Span::ZERO;
            }
        }
        for (delay, _) in &mut immediate.follow_ups {
            *delay = Span::ZERO;
        }
        inputs.push(TimedInput { at: timed.at, input: Input::Inject(*fault, immediate) });
        if let Some(duration) = plan.heal_after.into_iter().chain(plan.duration).min() {
            inputs.push(TimedInput { at: timed.at + duration, input: Input::Heal(*fault) });
        }
    }
    inputs.retain(|timed| timed.at <= run.until);
    inputs.sort_by_key(|timed| timed.at);
    inputs
}

/// Returns the largest factor by which a surge multiplies the requests between two times.
fn load_factor(scenario: &Scenario, from: Instant, to: Instant) -> f64 {
    let mut largest = 1;
    for planned in &scenario.faults {
        let overlaps = planned.at.0 < to.0 && planned.until.is_none_or(|until| until.0 > from.0);
        if overlaps && let FaultSpec::Surge { factor } = planned.fault {
            largest = largest.max(factor);
        }
    }
    f64::from(largest)
}

/// The estimate for the phases so far. Rates are in events per microsecond.
struct Forecast<'a> {
    counter: EventCounter<'a>,
    limit: u64,
    extrapolation_max: f64,
    /// A script holds back timers and requests, so nothing is extrapolated until it is over.
    last_script_line: Instant,
    /// The time in the run up to which `events` is estimated.
    clock: Instant,
    /// The time in the simulation. It is behind `clock` by the extrapolated periods.
    simulated: Instant,
    events: f64,
    /// When the estimate passed the limit, without the safety factor.
    passed_limit_at: Option<Instant>,
    window_share: f64,
    sample: Sample,
}

/// The dense inputs that are being simulated.
#[derive(Default)]
struct Sample {
    start: Instant,
    events_before: f64,
    inputs: usize,
    /// The period that was skipped before it. It is not in the estimate yet.
    skipped: Option<Skipped>,
}

struct Skipped {
    start: Instant,
    /// The rate of the sample before it.
    earlier_rate: f64,
}

impl<'a> Forecast<'a> {
    fn new(run: &'a PlannedRun<'a>, settings: &[TimedInput], limit: u64) -> Forecast<'a> {
        let has_autoscaler = run.scenario.service_graph().is_some_and(|graph| {
            graph.services.iter().any(|service| service.spec.autoscale.is_some())
        });
        Forecast {
            counter: EventCounter::new(run, settings.to_vec()),
            limit,
            extrapolation_max: if has_autoscaler {
                AUTOSCALED_EXTRAPOLATION_MAX
            } else {
                EXTRAPOLATION_MAX
            },
            last_script_line: Instant::ZERO,
            clock: Instant::ZERO,
            simulated: Instant::ZERO,
            events: 0.0,
            passed_limit_at: None,
            window_share: WINDOW_SHARE,
            sample: Sample::default(),
        }
    }

    /// Adds the phases between `changes`, until the run ends or the limit is sure to be exceeded.
    /// Returns `None` if sampling has become nearly as costly as counting.
    fn add_run(
        &mut self,
        run: &PlannedRun,
        mut changes: &[TimedInput],
        baseline_rate: f64,
    ) -> Option<()> {
        let last_line = changes.iter().rfind(|change| change.input.script_line().is_some());
        self.last_script_line = last_line.map_or(Instant::ZERO, |line| line.at);
        loop {
            let end = changes.first().map_or(run.until, |change| change.at);
            let is_dense = end.since(self.clock) <= DENSE_GAP && last_line.is_none();
            self.add_phase(end, baseline_rate * load_factor(run.scenario, self.clock, end))?;
            if changes.is_empty() || self.limit_time().is_some() {
                return Some(());
            }

            self.apply(&changes[0].input);
            changes = &changes[1..];
            if is_dense {
                changes = &changes[self.extend_sample(changes)..];
            } else {
                self.start_sample(None);
            }
        }
    }

    fn start_sample(&mut self, skipped: Option<Skipped>) {
        self.sample = Sample { start: self.clock, events_before: self.events, inputs: 0, skipped };
    }

    /// Counts an input as part of the sample. If that completes it, applies some of the `later`
    /// inputs at once, and returns how many.
    fn extend_sample(&mut self, later: &[TimedInput]) -> usize {
        self.sample.inputs += 1;
        let events = self.events - self.sample.events_before;
        if self.sample.inputs < SAMPLE_INPUTS || events < self.limit as f64 * SAMPLE_SHARE {
            return 0;
        }
        let now = self.clock;
        let length = now.since(self.sample.start);
        let rate = events / length.0 as f64;
        if let Some(Skipped { start, earlier_rate }) = self.sample.skipped.take() {
            self.clock = start;
            self.add(self.sample.start.since(start), rate.min(earlier_rate) * SKIPPED_SHARE);
            self.clock = now;
        }

        // Leave enough dense inputs for the next sample.
        let times = std::iter::once(now).chain(later.iter().map(|change| change.at));
        let gaps = times.zip(later).map(|(previous, change)| change.at.since(previous));
        let dense_count = gaps.take_while(|gap| *gap <= DENSE_GAP).count();
        let skippable = &later[..dense_count.saturating_sub(2 * self.sample.inputs)];
        let horizon = now + Span(length.0 * SKIP_FACTOR);
        let skipped = &skippable[..skippable.partition_point(|change| change.at <= horizon)];
        for change in skipped {
            self.apply(&change.input);
            self.clock = change.at;
        }
        self.start_sample(Some(Skipped { start: now, earlier_rate: rate }));
        skipped.len()
    }

    fn limit_time(&self) -> Option<Instant> {
        self.passed_limit_at.filter(|_| self.events_to_spare() < 0.0)
    }

    fn events_to_spare(&self) -> f64 {
        self.limit as f64 * SAFETY_FACTOR - self.events
    }

    /// Schedules an input at the end of the last phase.
    fn apply(&mut self, input: &Input) {
        let driver = &mut self.counter.driver;
        let mut pending = driver.scheduled_inputs()[driver.applied()..].to_vec();
        pending.push(TimedInput { at: self.simulated, input: input.clone() });
        driver.plan(pending);
    }

    /// Adds the events up to `end`, at no more than `rate_max`, and returns their latest rate.
    /// Stops early if the limit is sure to be exceeded. Returns `None` if sampling has become
    /// nearly as costly as counting.
    fn add_phase(&mut self, end: Instant, rate_max: f64) -> Option<f64> {
        let events_before = self.counter.events();
        let mut rates = Vec::new();
        let mut rate = 0.0;
        while self.clock < end {
            rate = self.add_window(end, rate_max)?;
            if !is_script_over(&self.counter.driver, self.last_script_line) {
                continue;
            }
            rates.push(rate);
            let Some(settled) = settled_rate(&rates) else { continue };

            rate = settled.min(rate_max);
            let rest = end.since(self.clock);
            let needed = (rate * rest.0 as f64).min(self.events_to_spare());
            let sampled = self.counter.events() - events_before;
            if needed <= sampled as f64 * self.extrapolation_max {
                self.add(rest, rate);
            }
        }
        Some(rate)
    }

    /// Simulates one window, which ends at `end` at the latest, and returns its rate.
    fn add_window(&mut self, end: Instant, rate_max: f64) -> Option<f64> {
        let events_before = self.counter.events();
        let rest = end.since(self.clock);
        let mut length = Span::ZERO;
        let mut events = 0.0;
        while length < rest && events < self.limit as f64 * self.window_share {
            length = rest.min(length + WINDOW_STEP);
            // Stop just short, because an input precedes the events that have the same time.
            let last = Instant((self.simulated + length).0 - 1);
            if !self.counter.advance(last, self.limit / 2) {
                return None;
            }
            events = (self.counter.events() - events_before) as f64;
        }

        self.simulated += length;
        let rate = events / length.0 as f64;
        self.add(length, rate.min(rate_max));
        Some(rate)
    }

    fn add(&mut self, length: Span, rate: f64) {
        let events_to_limit = self.limit as f64 - self.events;
        let events = rate * length.0 as f64;
        if self.passed_limit_at.is_none() && events > events_to_limit {
            self.passed_limit_at = Some(self.clock + Span((events_to_limit / rate) as u64));
        }
        self.events += events;
        self.clock += length;
    }
}

/// Returns the rate of a phase whose windows had these `rates`, if it has settled. The first window
/// does not count, because it has the reaction to the input.
fn settled_rate(rates: &[f64]) -> Option<f64> {
    let [_, .., first, middle, last] = *rates else { return None };
    SETTLED_CHANGE.contains(&(last / first)).then(|| first.min(middle).min(last))
}

#[cfg(test)]
mod tests {
    use faultlab_lab::read_scenario;

    use super::*;

    /// Small enough for the tests to count whole runs.
    const LIMIT: u64 = 1_000_000;
    const RAFT: &str = "protocol: Raft(), nodes: 5, workload: Register(rate_per_second: 400)";
    const GRAPH: &str = r#"protocol: Mesh({"users": (rate: "500/s", depends_on: ["api"]),
        "api": (depends_on: {"db": (attempts: 5, timeout: "50ms")}), "db": ()})"#;

    fn scenario(system: &str, faults: &str, until: &str) -> Scenario {
        let text =
            format!(r#"Scenario(title: "t", {system}, faults: [{faults}], until: "{until}")"#);
        read_scenario("t", &text).expect("it is valid")
    }

    /// Crashes `target` for `down_ms`, twice a second for five minutes.
    fn dense_crashes(target: &str, down_ms: u32) -> String {
        let crash = |number: u32| {
            let at = number * 500;
            let fault = format!(r#"CrashRecovery(node: {target}, down: "{down_ms}ms")"#);
            format!(r#"(id: "f{number}", at: "{at}ms", fault: {fault}),"#)
        };
        (1..600).map(crash).collect()
    }

    #[test]
    #[ignore = "slow"]
    fn dense_faults_are_sampled_and_not_taken_for_a_healthy_cluster() {
        for (target, down_ms) in [("Node(\"n2\")", 200), ("Leader", 400), ("All", 450)] {
            let scenario = scenario(RAFT, &dense_crashes(target, down_ms), "5m");
            let run = PlannedRun::of("t", &scenario, 1);
            let mut counter = EventCounter::new(&run, run.journal.clone());
            assert!(counter.advance(run.until, u64::MAX));
            assert_eq!(limit_time(&run, counter.events()), None, "{target}");
            assert!(limit_time(&run, counter.events() / 4).is_some(), "{target}");
        }
    }

    #[test]
    #[ignore = "slow"]
    fn a_run_that_is_too_long_is_predicted_whatever_its_faults() {
        let crash = |number: u32| {
            let at = number * 30;
            let fault = r#"CrashRecovery(node: Leader, down: "2s")"#;
            format!(r#"(id: "f{number}", at: "{at}s", fault: {fault}),"#)
        };
        let many_crashes: String = (1..100).map(crash).collect();
        let scripted = r#"protocol: Raft(), nodes: 30, script: ["n1 times out", "crash n2"]"#;
        for (system, faults) in [
            (RAFT, ""),
            (RAFT, r#"(id: "f", at: "0s", fault: CrashStop(node: Node("n1")))"#),
            (RAFT, r#"(id: "f", at: "5s", until: "8s", fault: CrashStop(node: LeaderAnd(2)))"#),
            (RAFT, r#"(id: "f", at: "59m", fault: CrashStop(node: All))"#),
            (
                RAFT,
                r#"(id: "f", at: "1s", fault: After(event: Retries, fault: Pause(node: Leader)))"#,
            ),
            (RAFT, &many_crashes),
            (RAFT, &dense_crashes("Node(\"n2\")", 200)),
            (scripted, ""),
            ("protocol: Raft(), nodes: 5", r#"(id: "f", at: "9s", fault: Surge(factor: 10))"#),
            (
                "protocol: Pbft(), nodes: 7",
                r#"(id: "f", at: "2s", fault: Pause(node: Node("n2")))"#,
            ),
            (GRAPH, r#"(id: "f", at: "100s", fault: Kill(node: Node("db")))"#),
        ] {
            let scenario = scenario(system, faults, "1h");
            let predicted = limit_time(&PlannedRun::of("t", &scenario, 1), LIMIT);
            assert!(predicted.is_some(), "{system} {faults}");
        }
    }

    #[test]
    #[ignore = "slow"]
    fn a_run_that_just_fits_is_not_predicted_to_exceed_the_limit() {
        let peers = "protocol: Raft(), nodes: 30, workload: Silent";
        let late_crash = "After(event: Acknowledged, times: 1000, fault: CrashStop(node: All))";
        for (system, fault) in [
            (peers, "CrashStop(node: All)"),
            (peers, r#"CrashRecovery(node: All, down: "280s")"#),
            (peers, r#"Leak(node: All, latent: "60s", gray: "10s")"#),
            ("protocol: Raft(), nodes: 15", late_crash),
            (RAFT, r#"Pause(node: Leader, lasts: "20s")"#),
            (GRAPH, r#"Kill(node: Node("db"), down: "60s")"#),
        ] {
            let scenario =
                scenario(system, &format!(r#"(id: "f", at: "20s", fault: {fault})"#), "5m");
            let run = PlannedRun::of("t", &scenario, 1);
            let mut counter = EventCounter::new(&run, run.journal.clone());
            assert!(counter.advance(run.until, u64::MAX));
            assert_eq!(limit_time(&run, counter.events()), None, "{system} {fault}");
        }
    }
}
