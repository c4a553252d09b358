//! Measures how each fault-tolerance mechanism of a protocol affects each failure class.
//!
//! Faults of each class are injected into the protocol, cycling through the variants of the class
//! from seed to seed. Every run is repeated with each mechanism toggled, and the runs with and
//! without it are compared. A run without faults measures the mechanism's cost.
//!
//! A *mechanism* is a feature with an on/off switch, such as retries. A *variant* is one kind of
//! fault within a failure class.
//!
//! `Runs` only plans and numbers the runs. The caller keeps their results in a slice of `Played`,
//! indexed by run number, and passes it to the methods that build the table. `Runs::run_all` fills
//! that slice at once. The UI instead calls `Runs::next`, `Runs::begin` and `Playing::work`, and
//! shows partial results. Parameters named `mechanism` and `class` are indices into the protocol's
//! mechanisms and into `FAULTS`.

mod paired_runs;
pub mod stored;

use std::cmp::Reverse;
use std::ops::{ControlFlow, Range};

use faultlab_lab::scenario::{CapacitySpec, PlannedFault, builtin};
use faultlab_lab::session::request_log::Contract;
use faultlab_lab::session::scenario_variant::name_of;
use faultlab_lab::{Change, Report, Scenario, Trial, read_scenario};
use faultlab_protocols::faults::classes::overload;
use faultlab_protocols::faults::{Class, FAULTS, Target, Variant};
use faultlab_protocols::oracles::display_names::{self, Category};
use faultlab_protocols::oracles::run_failure_impact::FailureImpact;
use faultlab_protocols::oracles::{History, Severity, State, Verdict};
use faultlab_protocols::protocols::{self, Entry};
use faultlab_sim::{Address, Instant, Span, TraceLevel};
pub use paired_runs::Metric;
use paired_runs::Pair;
pub use paired_runs::{Comparison, Difference, Trend};
use serde::Serialize;

use super::Trials;
use super::harness::request_counts::BadRequestCounts;
use super::harness::trials::parallel_map;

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
    pub(crate) class: &'static str,
    /// The failure score with the mechanism enabled, summed over all seeds. Higher is worse.
    pub(crate) with: u64,
    /// The failure score with the mechanism disabled, summed over all seeds. Higher is worse.
    pub(crate) without: u64,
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
    pub(crate) on: bool,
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
    /// The failure score: 1 for each late response, and 4 for any other failure.
    impact_score: u64,
    events: u64,
    response_time_us: u64,
    /// Whether a safety property was violated.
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
    pub(crate) const fn is_over(self) -> bool {
        !matches!(self, Played::NotYet)
    }

    const fn run(self) -> Option<Run> {
        if let Played::Done(run) = self { Some(run) } else { None }
    }
}

/// All runs needed to measure the effects of one protocol's mechanisms, numbered from 0.
///
/// The runs form a table with one row per seed, and are numbered row by row. The first *column* has
/// no fault, and each further column has one failure class. Each entry is a *group*: a run with the
/// default switches, followed by one run with each mechanism toggled. With two mechanisms:
///
/// ```text
///          no fault    class 0     class 1    ...
/// seed 0   0, 1, 2     3, 4, 5     6, 7, 8    ...
/// ```
#[derive(Clone, Debug)]
pub struct Runs {
    base: Scenario,
    /// The node into which faults are injected.
    target: Target,
    mechanisms: Vec<Mechanism>,
    trials: Trials,
}

/// A mechanism to compare.
#[derive(Clone, Copy, Debug)]
struct Mechanism {
    switch: &'static str,
    is_on_by_default: bool,
}

/// The runs that share a seed and a fault. See [`Runs`].
#[derive(Clone, Copy)]
struct Group {
    seed_index: usize,
    column: usize,
}

/// The column of the groups without a fault.
const FAULT_FREE: usize = 0;

/// Returns the column of the failure class at this index in `FAULTS`.
const fn column_of(class: usize) -> usize {
    class + 1
}

impl Group {
    /// Returns the failure class that the group injects, if any.
    fn class(self) -> Option<&'static Class> {
        if self.column == FAULT_FREE { None } else { Some(FAULTS[self.column - 1]) }
    }

    /// Returns which variant of its failure class the group injects. The seeds cycle through them.
    fn variant(self) -> usize {
        self.class().map_or(0, |class| self.seed_index % class.variants.len())
    }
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
        base.expect = Vec::new();
        base.faults = Vec::new();
        base.until = RUN_LENGTH;

        // Target the leader, if the protocol has one by the time of the injection.
        let mut pilot = Trial::new(&base, trials.seed, TraceLevel::Nothing);
        pilot.run(Instant(INJECT_AT.0), |_, _| ControlFlow::Continue(()));
        let scene = pilot.world().scene();
        let mut statuses = scene.nodes.iter().map(|node| &node.status);
        let has_leader = statuses.any(|status| status.role.is_leading());
        let target = if has_leader { Target::Leader } else { Target::Node(Address::Node(1)) };

        // Overload runs give the nodes request queues, which have mechanism switches of their own.
        // Build such a run to find those switches, and add them to the list.
        let queued = Trial::new(&with_queues(base.clone()), trials.seed, TraceLevel::Nothing);
        let mut switches = scene.switches.clone();
        for (switch, is_on) in queued.world().scene().switches {
            if !switches.iter().any(|(known, _)| *known == switch) {
                switches.push((switch, is_on));
            }
        }
        let mechanisms = switches
            .into_iter()
            .map(|(switch, is_on_by_default)| Mechanism { switch, is_on_by_default })
            .collect();
        Ok(Runs { base, target, mechanisms, trials })
    }

    /// Plans the runs for the protocol with the given name.
    ///
    /// # Errors
    /// Fails if the protocol is unknown or is `mesh`, or if its scenario is invalid.
    pub fn named(protocol: &str, trials: Trials) -> Result<Runs, String> {
        let entry = protocols::find(protocol).ok_or_else(|| format!("no protocol `{protocol}`"))?;
        if entry.name == "mesh" {
            // `mesh` is the service graph protocol. It has no mechanism switches to compare,
            // because each graph configures its own protections.
            let advice = "A service graph has no mechanism switches. Inject a fault, and the \
                          explanation lists the settings that would have helped.";
            return Err(advice.to_owned());
        }
        Runs::new(entry, trials).map_err(|report| report.to_string())
    }

    /// Returns the total number of runs.
    pub(crate) fn count(&self) -> usize {
        self.runs_per_group() * GROUPS_PER_SEED * self.trials.count as usize
    }

    /// Returns the number of runs for each seed and failure class: one with the default switches,
    /// plus one with each mechanism toggled.
    fn runs_per_group(&self) -> usize {
        self.mechanisms.len() + 1
    }

    /// Returns the numbers of the runs in a group.
    fn run_numbers(&self, group: Group) -> Range<usize> {
        let first = (group.seed_index * GROUPS_PER_SEED + group.column) * self.runs_per_group();
        first..first + self.runs_per_group()
    }

    /// Returns the number of a group's run with the default switches.
    fn default_run(&self, group: Group) -> usize {
        self.run_numbers(group).start
    }

    /// Returns the number of a group's run in which the mechanism at this index is toggled.
    fn toggled_run(&self, group: Group, mechanism: usize) -> usize {
        self.default_run(group) + 1 + mechanism
    }

    fn group_of(&self, number: usize) -> Group {
        let index = number / self.runs_per_group();
        Group { seed_index: index / GROUPS_PER_SEED, column: index % GROUPS_PER_SEED }
    }

    /// Returns the mechanism that run `number` toggles, or `None` if it has the default switches.
    fn toggled_in(&self, number: usize) -> Option<Mechanism> {
        match number % self.runs_per_group() {
            0 => None,
            position => Some(self.mechanisms[position - 1]),
        }
    }

    /// Iterates over the groups of one column, in the order of their seeds.
    fn groups(&self, column: usize) -> impl Iterator<Item = Group> {
        (0..self.trials.count as usize).map(move |seed_index| Group { seed_index, column })
    }

    /// Iterates over the groups of one column in which every run has finished or was skipped.
    fn finished_groups(&self, runs: &[Played], column: usize) -> impl Iterator<Item = Group> {
        self.groups(column).filter(move |group| self.is_finished(runs, *group))
    }

    fn is_finished(&self, runs: &[Played], group: Group) -> bool {
        runs.get(self.run_numbers(group)).is_some_and(|runs| runs.iter().all(|run| run.is_over()))
    }

    /// Returns the scenario and seed of run `number`, or `None` if its fault does not apply to the
    /// protocol.
    fn scenario(&self, number: usize) -> Option<(Scenario, u64)> {
        let group = self.group_of(number);
        let mut scenario = match group.class() {
            Some(class) => with_fault(&self.base, class, group.variant(), &self.target)?,
            None => self.base.clone(),
        };
        if let Some(Mechanism { switch, is_on_by_default }) = self.toggled_in(number) {
            scenario = Change::Switch { switch, on: !is_on_by_default }.apply(&scenario)?;
        }
        Some((scenario, self.trials.seed_of(group.seed_index as u64)))
    }

    /// Starts run `number`. Returns `None` if its fault does not apply to the protocol.
    pub(crate) fn begin(&self, number: usize) -> Option<Playing> {
        let (scenario, seed) = self.scenario(number)?;
        let slo = scenario.bounds.on_time;
        Some(Playing {
            trial: Trial::new(&scenario, seed, TraceLevel::Milestones),
            impact: FailureImpact::default(),
            history: History::default(),
            losses: BadRequestCounts::default(),
            contract: Contract::of(&scenario).with_slo(slo),
            end: Instant(scenario.until.0),
            slo,
        })
    }

    /// Finds the seed for which toggling a mechanism made the largest difference under a failure
    /// class, among the finished runs. Returns the scenario without the mechanism, and that seed.
    pub fn without(
        &self,
        (mechanism, class): (usize, usize),
        runs: &[Played],
    ) -> Option<(Scenario, u64)> {
        let is_on_by_default = self.mechanisms.get(mechanism)?.is_on_by_default;
        let score = |number: usize| Some(runs.get(number)?.run()?.impact_score);
        let differences = self.groups(column_of(class)).filter_map(|group| {
            let default = score(self.default_run(group))?;
            let toggled = score(self.toggled_run(group, mechanism))?;
            Some((group, default.abs_diff(toggled)))
        });
        // Of equal differences, this takes the one with the first seed.
        let (group, _) = differences.min_by_key(|(_, difference)| Reverse(*difference))?;

        // Return whichever run of the pair has the mechanism off.
        if is_on_by_default {
            self.scenario(self.toggled_run(group, mechanism))
        } else {
            self.scenario(self.default_run(group))
        }
    }

    /// Returns the finished pairs of runs with and without a mechanism, in one column.
    fn pairs(&self, runs: &[Played], mechanism: usize, column: usize) -> Vec<Pair> {
        let Some(Mechanism { is_on_by_default, .. }) = self.mechanisms.get(mechanism) else {
            return Vec::new();
        };
        let pairs = self.finished_groups(runs, column).filter_map(|group| {
            let default = runs[self.default_run(group)].run()?;
            let toggled = runs[self.toggled_run(group, mechanism)].run()?;
            let (with, without) =
                if *is_on_by_default { (default, toggled) } else { (toggled, default) };
            Some(Pair { variant: group.variant(), with, without })
        });
        pairs.collect()
    }

    /// Compares the finished runs of a failure class with and without a mechanism.
    pub fn compare(&self, runs: &[Played], mechanism: usize, class: usize) -> Comparison {
        Comparison::of(&self.pairs(runs, mechanism, column_of(class)))
    }

    /// Lists the kinds of fault within a failure class that the finished runs injected.
    pub fn variants(&self, runs: &[Played], class: usize) -> Vec<&'static Variant> {
        let injected: Vec<usize> = self
            .finished_groups(runs, column_of(class))
            .filter(|group| runs[self.default_run(*group)].run().is_some())
            .map(Group::variant)
            .collect();
        let variants = FAULTS[class].variants.iter().enumerate();
        variants.filter(|(index, _)| injected.contains(index)).map(|(_, variant)| variant).collect()
    }

    /// Returns whether a mechanism's overhead is known, that is, whether a pair of fault-free runs
    /// with and without it has finished.
    pub fn is_overhead_known(&self, runs: &[Played], mechanism: usize) -> bool {
        !self.pairs(runs, mechanism, FAULT_FREE).is_empty()
    }

    /// Runs every combination of seed, failure class and toggled mechanism, in parallel.
    pub fn run_all(&self) -> Vec<Played> {
        parallel_map(self.count(), self.trials.threads, |number| {
            let Some(mut playing) = self.begin(number) else { return Played::Never };
            playing.work(RUN_LENGTH).map_or(Played::Never, Played::Done)
        })
    }

    /// Builds the table of mechanisms from the runs finished so far. For each failure class, only
    /// seeds whose runs have all finished are included.
    pub fn lines(&self, runs: &[Played]) -> Vec<MechanismRow> {
        (0..self.mechanisms.len()).map(|mechanism| self.row(runs, mechanism)).collect()
    }

    fn row(&self, runs: &[Played], mechanism: usize) -> MechanismRow {
        let Mechanism { switch, is_on_by_default } = self.mechanisms[mechanism];
        let fault_free = self.pairs(runs, mechanism, FAULT_FREE);
        MechanismRow {
            mechanism: name_of(switch),
            switch,
            on: is_on_by_default,
            cells: (0..FAULTS.len()).map(|class| self.cell(runs, mechanism, class)).collect(),
            events_percent: percent_increase(&fault_free, |run| run.events),
            time_percent: percent_increase(&fault_free, |run| run.response_time_us),
        }
    }

    fn cell(&self, runs: &[Played], mechanism: usize, class: usize) -> Cell {
        let pairs = self.pairs(runs, mechanism, column_of(class));
        Cell {
            class: FAULTS[class].name,
            with: pairs.iter().map(|pair| pair.with.impact_score).sum(),
            without: pairs.iter().map(|pair| pair.without.impact_score).sum(),
            effect: Comparison::of(&pairs).effect(),
        }
    }
}

/// A run in progress for the mechanism comparison. It advances incrementally, so that the UI stays
/// responsive.
#[derive(Debug)]
pub(crate) struct Playing {
    trial: Trial,
    impact: FailureImpact,
    history: History,
    losses: BadRequestCounts,
    contract: Contract,
    end: Instant,
    /// The latency above which a request counts as slow.
    slo: Span,
}

impl Playing {
    /// Advances by `slice` of simulated time, or to the next event if that is later. Returns the
    /// result once the run is over.
    pub(crate) fn work(&mut self, slice: Span) -> Option<Run> {
        let world = self.trial.world();
        // Skip idle time, so that each call processes at least one event.
        let stop_at = match world.next_at() {
            Some(next_event) => next_event.max(world.now() + slice).min(self.end),
            None => self.end,
        };
        self.trial.run(stop_at, |record, signals| {
            self.impact.observe(record, signals);
            self.history.observe(record);
            if let Some(request) = self.history.just_completed() {
                self.losses.add(request, record.at, self.contract);
            }
            ControlFlow::Continue(())
        });
        if stop_at < self.end {
            return None;
        }
        Some(self.finish())
    }

    fn finish(&mut self) -> Run {
        self.impact.close(self.trial.oracles().truth(), (self.end, self.slo));
        let mut losses = self.losses;
        for request in self.history.open() {
            losses.add_in_flight(request, self.end, self.slo);
        }

        // Keep every property that failed at some point, even if it holds again at the end.
        let mut violated = self.trial.oracles().verdicts(self.end);
        violated.retain(|verdict| verdict.state != State::Held || verdict.count > 0);
        Run {
            is_unsafe: violated.iter().any(is_about_safety),
            stalled: violated.iter().any(|verdict| verdict.severity == Severity::Stall),
            losses,
            impact_score: u64::from(self.impact.weight()),
            events: self.trial.world().events(),
            response_time_us: self.impact.mean_latency().0,
        }
    }
}

fn is_about_safety(verdict: &Verdict) -> bool {
    display_names::for_property(verdict.property).category() == Category::Safety
}

/// Computes the table of each mechanism's effect on each failure class, for one protocol.
///
/// # Errors
/// Fails if the protocol's scenario is invalid.
#[cfg(test)]
pub(crate) fn compute(protocol: &Entry, trials: &Trials) -> Result<Vec<MechanismRow>, Report> {
    let runs = Runs::new(protocol, *trials)?;
    Ok(runs.lines(&runs.run_all()))
}

/// Adds a fault to the base scenario: the variant at index `variant` of `class`. Returns `None` if
/// the fault does not apply to the protocol.
fn with_fault(base: &Scenario, class: &Class, variant: usize, target: &Target) -> Option<Scenario> {
    let fault = (class.variants[variant].make)(target, base.nodes);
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
    scenario.service.get_or_insert(CapacitySpec { time: SERVICE_TIME, ..CapacitySpec::default() });
    scenario
}

/// Returns the percentage by which the mechanism increases the total of `measure` over the pairs.
/// It is negative for a decrease, and any increase from zero counts as 100.
fn percent_increase(pairs: &[Pair], measure: fn(&Run) -> u64) -> i64 {
    let with: u64 = pairs.iter().map(|pair| measure(&pair.with)).sum();
    let without: u64 = pairs.iter().map(|pair| measure(&pair.without)).sum();
    if without == 0 {
        return if with == 0 { 0 } else { 100 };
    }
    with as i64 * 100 / without as i64 - 100
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    #[ignore = "slow"]
    fn retries_reduce_crash_impact_on_any_number_of_threads() {
        let raft = faultlab_protocols::protocols::find("raft").expect("it is one of them");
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
