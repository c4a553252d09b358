//! Measures how each fault-tolerance mechanism of a protocol affects each failure class.
//!
//! Faults of each class are injected into the protocol, cycling through the variants of the class
//! from seed to seed. Every run is repeated with each mechanism toggled, and the runs with and
//! without it are compared. A run without faults measures the mechanism's cost.

mod paired_runs;
pub(crate) mod stored;

use std::ops::ControlFlow;

#[cfg(feature = "terminal")]
pub(crate) use paired_runs::Metric;
use paired_runs::Pair;
pub(crate) use paired_runs::{Comparison, Difference, Trend};
use serde::Serialize;

use super::Trials;
use super::harness::request_counts::BadRequestCounts;
use super::harness::trials::parallel_map;
#[doc(hidden)]
pub use crate::compat::types::experiments_remedies::*;
use crate::faults::classes::overload;
use crate::faults::{Class, FAULTS, Target, Variant};
use crate::lab::scenario::{PlannedFault, ServiceSpec, builtin};
use crate::lab::session::request_log::Contract;
use crate::lab::session::scenario_variant::name_of;
use crate::lab::{Change, Report, Scenario, Trial, read_scenario};
use crate::oracles::display_names::Category;
use crate::oracles::run_failure_impact::FailureImpact;
use crate::oracles::{History, Severity, State, Verdict, display_names};
use crate::protocols::{self, Entry};
use crate::sim::{Address, Instant, Span, TraceLevel};

/// Simulated time at which each run's fault is injected.
const INJECT_AT: Span = Span::secs(4);
/// When the fault is healed, unless it has already ended.
const HEAL_AT: Span = Span::secs(9);
/// Simulated duration of each run.
const RUN_LENGTH: Span = Span::secs(14);
/// Service time per request in overload runs.
const SERVICE_TIME: Span = Span::millis(10);

/// The effect of a mechanism on a failure class.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Effect {
    /// The mechanism consistently removes at least three quarters of the failures.
    Contains,
    /// The mechanism consistently reduces failures.
    Helps,
    /// There is no consistent difference.
    None,
    /// Nothing fails, with or without the mechanism.
    Harmless,
    /// The mechanism consistently increases failures.
    Worsens,
}

/// The harm that one failure class does with and without a mechanism, as a failure score summed
/// over all seeds. Higher is worse. A request without a response counts as four failures.
#[derive(Clone, Copy, Debug, Serialize)]
pub struct Cell {
    /// Name of the failure class.
    pub class: &'static str,
    /// The failure score with the mechanism enabled, summed over all seeds. Higher is worse.
    pub with: u64,
    /// The failure score with the mechanism disabled, summed over all seeds. Higher is worse.
    pub without: u64,
    /// The overall effect of the mechanism.
    pub effect: Effect,
}

/// The table row for one mechanism.
#[derive(Clone, Debug, Serialize)]
pub struct MechanismRow {
    /// Display name of the mechanism.
    pub mechanism: String,
    /// Name of the switch that turns the mechanism on or off.
    pub switch: &'static str,
    /// Whether the mechanism is enabled by default.
    pub on: bool,
    /// The mechanism's effect on each failure class.
    pub cells: Vec<Cell>,
    /// Percentage by which the mechanism increases the number of events (messages, timers and
    /// writes) in a fault-free run.
    pub events_percent: i64,
    /// Percentage by which the mechanism increases the response time in a fault-free run.
    pub time_percent: i64,
}

/// The measurements of one run, used to compare runs with and without a mechanism.
#[derive(Clone, Copy, Debug, Default)]
pub struct Run {
    impact_score: u64,
    events: u64,
    response_time_us: u64,
    is_unsafe: bool,
    stalled: bool,
    losses: BadRequestCounts,
}

/// The status of one of the runs needed to compute the table of mechanisms.
#[derive(Clone, Copy, Debug, Default)]
pub enum Played {
    /// The run has not finished yet.
    #[default]
    NotYet,
    /// Skipped, because the fault does not apply to the protocol.
    Never,
    /// The run finished, with these measurements.
    Done(Run),
}

impl Played {
    /// Returns whether the run is completed or skipped.
    pub const fn is_over(self) -> bool {
        !matches!(self, Played::NotYet)
    }

    const fn run(self) -> Option<Run> {
        if let Played::Done(run) = self { Some(run) } else { None }
    }
}

/// All runs needed to measure the effects of one protocol's mechanisms, numbered from 0.
///
/// Each seed has one group of runs without a fault and one group per failure class. A group
/// consists of a run with the default switches and one run with each mechanism toggled.
#[derive(Clone, Debug)]
pub struct Runs {
    base: Scenario,
    target: Target,
    /// The switch of each mechanism to compare, with its default state.
    switches: Vec<(&'static str, bool)>,
    trials: Trials,
}

/// Number of groups of runs per seed: one without faults and one per failure class. The runs in a
/// group differ only in which mechanism is toggled.
const GROUPS_PER_SEED: usize = FAULTS.len() + 1;

impl Runs {
    /// Plans the runs for a protocol.
    ///
    /// # Errors
    /// Fails if the protocol's scenario is invalid.
    pub fn new(protocol: &Entry, trials: Trials) -> Result<Runs, Report> {
        let name = builtin::steady(protocol);
        let text = builtin::find(&name).unwrap_or_default();
        let mut base = read_scenario(&name, text)?;
        (base.expect, base.faults, base.until) = (Vec::new(), Vec::new(), RUN_LENGTH);
        let mut begun = Trial::new(&base, trials.seed, TraceLevel::Nothing);
        begun.run(Instant(INJECT_AT.0), |_, _| ControlFlow::Continue(()));
        let scene = begun.world().scene();
        let leads = scene.nodes.iter().any(|node| node.glance.role.leads());
        let target = if leads { Target::Leader } else { Target::Node(Address::Node(1)) };
        // Overload runs give the nodes request queues, which have mechanism switches of their own.
        // Build such a run to find those switches, and add them to the list.
        let queued = Trial::new(&with_queues(base.clone()), trials.seed, TraceLevel::Nothing);
        let mut switches = scene.switches.clone();
        for switch in queued.world().scene().switches {
            if !switches.iter().any(|(known, _)| *known == switch.0) {
                switches.push(switch);
            }
        }
        Ok(Runs { base, target, switches, trials })
    }

    /// Plans the runs for the protocol with the given name.
    ///
    /// # Errors
    /// Fails if the protocol is unknown or is `mesh`, or if its scenario is invalid.
    pub fn named(protocol: &str, trials: Trials) -> Result<Runs, String> {
        let found = protocols::find(protocol).ok_or_else(|| format!("no protocol `{protocol}`"))?;
        if found.name == "mesh" {
            // `mesh` is the service graph protocol. It has no mechanism switches to compare,
            // because each graph configures its own protections.
            let advice = "A service graph has no mechanism switches. Inject a fault, and the \
                          explanation lists the settings that would have helped.";
            return Err(advice.to_owned());
        }
        Runs::new(found, trials).map_err(|report| report.to_string())
    }

    /// Returns the total number of runs.
    pub fn count(&self) -> usize {
        self.runs_per_group() * GROUPS_PER_SEED * self.trials.count as usize
    }

    /// Returns the number of runs for each seed and failure class: one with the default switches,
    /// plus one with each mechanism toggled.
    fn runs_per_group(&self) -> usize {
        self.switches.len() + 1
    }

    /// Returns the scenario and seed of run `number`, or `None` if its fault does not apply to the
    /// protocol.
    fn scenario(&self, number: usize) -> Option<(Scenario, u64)> {
        let (change, rest) = (number % self.runs_per_group(), number / self.runs_per_group());
        let (class, seed) = (rest % GROUPS_PER_SEED, rest / GROUPS_PER_SEED);
        let targets = match class.checked_sub(1) {
            Some(place) => with_fault(&self.base, FAULTS[place], seed, &self.target)?,
            None => self.base.clone(),
        };
        let turned = change.checked_sub(1).map(|place| self.switches[place]);
        let change = turned.map(|(switch, on)| Change::Switch { switch, on: !on });
        let changed = match change {
            Some(change) => change.apply(&targets)?,
            None => targets,
        };
        Some((changed, self.trials.seed_of(seed as u64)))
    }

    /// Starts run `number`. Returns `None` if its fault does not apply to the protocol.
    pub fn begin(&self, number: usize) -> Option<Playing> {
        let (scenario, seed) = self.scenario(number)?;
        let trial = Trial::new(&scenario, seed, TraceLevel::Milestones);
        let (end, on_time) = (Instant(scenario.until.0), scenario.bounds.on_time);
        let (impact, history, losses) = Default::default();
        let contract = Contract::of(&scenario).with_slo(on_time);
        Some(Playing { trial, impact, history, losses, contract, end, on_time })
    }

    /// Finds the seed for which toggling a mechanism made the largest difference under a failure
    /// class, among the finished runs. Returns the scenario without the mechanism, and that seed.
    pub fn without(
        &self,
        (mechanism, class): (usize, usize),
        runs: &[Played],
    ) -> Option<(Scenario, u64)> {
        let (_, on) = *self.switches.get(mechanism)?;
        let number = |seed: usize, change: usize| {
            (seed * GROUPS_PER_SEED + class + 1) * self.runs_per_group() + change
        };
        let weight = |seed, change| Some(runs.get(number(seed, change))?.run()?.impact_score);
        let seeds = (0..self.trials.count as usize).filter_map(|seed| {
            let (default_score, turned) = (weight(seed, 0)?, weight(seed, mechanism + 1)?);
            Some((default_score.abs_diff(turned), std::cmp::Reverse(seed)))
        });
        let (_, std::cmp::Reverse(seed)) = seeds.max()?;
        self.scenario(number(seed, if on { mechanism + 1 } else { 0 }))
    }

    /// Returns the number of the next run to perform, or `None` if all are done. Completes one seed
    /// before the next, and within a seed gives priority to the failure class at index `class`.
    pub fn next(&self, runs: &[Played], class: usize) -> Option<usize> {
        let groups = 0..self.count() / self.runs_per_group();
        let open = |group: &usize| !self.is_over(runs, *group);
        let soonest =
            |group: &usize| (group / GROUPS_PER_SEED, group % GROUPS_PER_SEED != class + 1, *group);
        let group = groups.filter(open).min_by_key(soonest)?;
        self.group(group).find(|number| runs.get(*number).is_none_or(|run| !run.is_over()))
    }

    /// Returns the number of seeds for which all runs of the failure class at index `class` are
    /// finished.
    pub fn seeds(&self, runs: &[Played], class: usize) -> usize {
        self.groups(runs, class + 1).count()
    }

    /// Returns the numbers of the runs in a group, that is, those that share a seed and a failure
    /// class.
    fn group(&self, group: usize) -> std::ops::Range<usize> {
        group * self.runs_per_group()..(group + 1) * self.runs_per_group()
    }

    fn is_over(&self, runs: &[Played], group: usize) -> bool {
        runs.get(self.group(group)).is_some_and(|runs| runs.iter().all(|run| run.is_over()))
    }

    fn groups(&self, runs: &[Played], targets: usize) -> impl Iterator<Item = usize> {
        let all = (targets..self.count() / self.runs_per_group()).step_by(GROUPS_PER_SEED);
        all.filter(move |group| self.is_over(runs, *group))
    }

    /// Returns the finished pairs of runs with and without a mechanism. `column` is 0 for the
    /// fault-free runs, or else the index of a failure class plus one.
    fn pairs(&self, runs: &[Played], mechanism: usize, column: usize) -> Vec<Pair> {
        let Some((_, on)) = self.switches.get(mechanism) else { return Vec::new() };
        let variants = column.checked_sub(1).map_or(1, |class| FAULTS[class].variants.len());
        let pair = |group: usize| {
            let first = group * self.runs_per_group();
            let (default, toggled) = (runs[first].run()?, runs[first + mechanism + 1].run()?);
            let (with, without) = if *on { (default, toggled) } else { (toggled, default) };
            Some(Pair { variant: group / GROUPS_PER_SEED % variants, with, without })
        };
        self.groups(runs, column).filter_map(pair).collect()
    }

    /// Compares the finished runs of a failure class with and without a mechanism.
    pub(crate) fn compare(&self, runs: &[Played], mechanism: usize, class: usize) -> Comparison {
        Comparison::of(&self.pairs(runs, mechanism, class + 1))
    }

    /// Lists the kinds of fault within a failure class that the finished runs injected.
    pub(crate) fn variants(&self, runs: &[Played], class: usize) -> Vec<&'static Variant> {
        let all = FAULTS[class].variants;
        let done = |group: &usize| runs[group * self.runs_per_group()].run().is_some();
        let injected: Vec<usize> = self
            .groups(runs, class + 1)
            .filter(done)
            .map(|g| g / GROUPS_PER_SEED % all.len())
            .collect();
        (0..all.len()).filter(|k| injected.contains(k)).map(|k| &all[k]).collect()
    }

    /// Returns whether a mechanism's overhead is known, that is, whether a pair of fault-free runs
    /// with and without it has finished.
    pub(crate) fn is_overhead_known(&self, runs: &[Played], mechanism: usize) -> bool {
        !self.pairs(runs, mechanism, 0).is_empty()
    }

    /// Runs every combination of seed, failure class and toggled mechanism, in parallel.
    pub(crate) fn run_all(&self) -> Vec<Played> {
        parallel_map(self.count(), self.trials.threads, |number| {
            let run = self.begin(number).and_then(|mut playing| playing.work(RUN_LENGTH));
            run.map_or(Played::Never, Played::Done)
        })
    }

    /// Builds the table of mechanisms from the runs finished so far. For each failure class, only
    /// seeds whose runs have all finished are included.
    pub fn lines(&self, runs: &[Played]) -> Vec<MechanismRow> {
        let sums = |pairs: &[Pair], of: fn(&Run) -> u64| {
            let sum =
                |(with, without), pair: &Pair| (with + of(&pair.with), without + of(&pair.without));
            pairs.iter().fold((0, 0), sum)
        };
        let lines = self.switches.iter().enumerate().map(|(place, (switch, on))| {
            let cells = FAULTS.iter().enumerate().map(|(k, class)| {
                let pairs = self.pairs(runs, place, k + 1);
                let (with, without) = sums(&pairs, |run| run.impact_score);
                Cell { class: class.name, with, without, effect: Comparison::of(&pairs).effect() }
            });
            let fault_free = self.pairs(runs, place, 0);
            MechanismRow {
                mechanism: name_of(switch),
                switch,
                on: *on,
                cells: cells.collect(),
                events_percent: percent_increase(sums(&fault_free, |run| run.events)),
                time_percent: percent_increase(sums(&fault_free, |run| run.response_time_us)),
            }
        });
        lines.collect()
    }
}

/// A run in progress for the mechanism comparison. It advances incrementally, so that the UI stays
/// responsive.
#[derive(Debug)]
pub struct Playing {
    trial: Trial,
    impact: FailureImpact,
    history: History,
    losses: BadRequestCounts,
    contract: Contract,
    end: Instant,
    on_time: Span,
}

impl Playing {
    /// Advances by `slice` of simulated time, or to the next event if that is later. Returns the
    /// result once the run is over.
    pub fn work(&mut self, slice: Span) -> Option<Run> {
        let (world, impact, end) = (self.trial.world(), &mut self.impact, self.end);
        let next = world.next_at().map_or(end, |at| at.max(world.now() + slice).min(end));
        self.trial.run(next, |record, signals| {
            impact.hear(record, signals);
            self.history.observe(record);
            if let Some(request) = self.history.just_completed() {
                self.losses.add(request, record.at, self.contract);
            }
            ControlFlow::Continue(())
        });
        if next < end {
            return None;
        }
        impact.close(self.trial.oracles().truth(), (end, self.on_time));
        let mut losses = self.losses;
        self.history.open().for_each(|request| losses.add_in_flight(request, end, self.on_time));
        let verdicts = self.trial.oracles().verdicts(end);
        let violated = || verdicts.iter().filter(|v| v.state != State::Held || v.count > 0);
        let is_safety =
            |v: &Verdict| display_names::for_property(v.property).category() == Category::Safety;
        Some(Run {
            is_unsafe: violated().any(is_safety),
            stalled: violated().any(|verdict| verdict.grade == Severity::Stall),
            losses,
            impact_score: u64::from(impact.weight()),
            events: self.trial.world().events(),
            response_time_us: impact.answer_time().0,
        })
    }
}

/// Computes the table of each mechanism's effect on each failure class, for one protocol.
///
/// # Errors
/// Fails if the protocol's scenario is invalid.
pub fn compute(protocol: &Entry, trials: &Trials) -> Result<Vec<MechanismRow>, Report> {
    let runs = Runs::new(protocol, *trials)?;
    Ok(runs.lines(&runs.run_all()))
}

/// Adds a fault of `class` to the base scenario. The seed selects which kind of fault within the
/// class. Returns `None` if the fault does not apply to the protocol.
fn with_fault(base: &Scenario, class: &Class, seed: usize, target: &Target) -> Option<Scenario> {
    let variant: &Variant = &class.variants[seed % class.variants.len()];
    let fault = (variant.make)(target, base.nodes);
    let mut scenario = base.clone();
    if class.name == overload::OVERLOAD.name {
        scenario = with_queues(scenario);
    }
    let id = "injected".to_owned();
    scenario.faults.push(PlannedFault { id, at: INJECT_AT, until: Some(HEAL_AT), fault });
    scenario.check().is_ok().then_some(scenario)
}

/// Gives requests a service time, without which a node cannot be overloaded.
fn with_queues(mut scenario: Scenario) -> Scenario {
    scenario.service.get_or_insert(ServiceSpec { time: SERVICE_TIME, ..ServiceSpec::default() });
    scenario
}

/// Returns the percentage by which `one` exceeds `other`. It is negative if `one` is smaller.
fn percent_increase((one, other): (u64, u64)) -> i64 {
    if other == 0 { 100 * one.min(1) as i64 } else { one as i64 * 100 / other as i64 - 100 }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    #[ignore = "slow"]
    fn retries_reduce_crash_impact_on_any_number_of_threads() {
        let raft = crate::protocols::find("raft").expect("it is one of them");
        let lines = |threads| {
            let trials = Trials { count: 1, seed: 1, threads };
            compute(raft, &trials).expect("its scenario is good")
        };
        let (one, two) = (lines(1), lines(2));
        assert_eq!(format!("{one:?}"), format!("{two:?}"));
        let retry = one.iter().find(|line| line.switch == "retry").expect("clients retry");
        let crash = retry.cells.iter().find(|cell| cell.class == "crash-stop").expect("a class");
        assert!(crash.with < crash.without, "{crash:?}");
        let mut cells = one.iter().flat_map(|line| &line.cells);
        let is_neutral = |cell: &Cell| matches!(cell.effect, Effect::None | Effect::Harmless);
        assert!(cells.all(is_neutral), "one seed is not enough for a finding");
    }
}
