//! The audit of a service graph: every single fault on every service, ranked by harm to users, and
//! for each the smallest change that meets the SLO.
//!
//! [`Audit::new`] measures the healthy system (the *baseline*), [`Audit::rank`] runs the faults,
//! and [`Audit::find_fixes`] searches for changes. The results do not depend on the number of
//! threads.
//!
//! Each fault gives one [`FaultResult`], which is a row of the report.
//!
//! The cost of an audit is counted in simulator events, and all limits on it are in that unit.

mod configured_request_rates;
mod default_slos;
mod fault_timing;
mod faults_to_inject;
mod find_optional_edges;
mod fix_search;
mod fix_settings;
mod harm_score;
mod measure_call_latency;
mod run_without_oracles;
mod side_effects;
mod slo_fix_candidates;
#[cfg(test)]
mod tests;

use std::cmp::Reverse;
use std::collections::BTreeSet;

pub use fault_timing::DURATION_MAX;
pub(crate) use fault_timing::Schedule;
pub use faults_to_inject::{Fault, FaultKind, Severity};
use fix_search::Search;
pub use fix_search::{Fix, SEEDS, SearchResult};
pub use fix_settings::Edge;
pub(crate) use fix_settings::Setting;
use harm_score::{Harm, loses_requests};
use measure_call_latency::{CallTimer, Latencies};
use run_without_oracles::Simulation;
pub use side_effects::SideEffect;

use faultlab_lab::Scenario;
use faultlab_lab::replay::REPLAY_STEPS_MAX;
use faultlab_lab::scenario::PlannedFault;
use faultlab_lab::scenario::slo::{RequestGroup, Slo};
use faultlab_lab::service_levels::{
    GroupServiceLevel, ObjectiveResult, REQUESTS_MIN, ServiceLevels,
};
use faultlab_protocols::protocols::mesh::ServiceGraph;
use faultlab_protocols::protocols::mesh::config_value_types::Named;
use faultlab_sim::{Span, TraceLevel};

use super::harness::trials::parallel_map;

/// Maximum simulated duration of the pilot run, a short run that measures the number of events per
/// simulated second. `PILOT_EVENTS_MAX` limits its events.
const PILOT_TIME: Span = Span::secs(20);
const PILOT_EVENTS_MAX: u64 = 500_000;
/// Maximum total number of events in the runs of all faults.
const FAULT_EVENTS_MAX: u64 = 1_000_000_000;
/// The most events that the search for one fault's fix may simulate. `ALL_SEARCH_EVENTS_MAX` limits
/// the total for all faults.
const SEARCH_EVENTS_MAX: u64 = 50_000_000;
const ALL_SEARCH_EVENTS_MAX: u64 = 2_000_000_000;

/// Why a scenario cannot be audited.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AuditError {
    NotServiceGraph,
    NoTraffic,
    /// A single run would take this many events, which exceeds the limit for a replayable run.
    RunTooLong(u64),
    /// The runs of all faults would take more events than the limit.
    TooManyEvents {
        events: u64,
        limit: u64,
    },
}

/// A service graph prepared for an audit, with its fault-free baseline measurements.
#[derive(Debug)]
pub struct Audit {
    /// The audited scenario, with its own faults removed and its SLO and end time set for the
    /// audit.
    pub scenario: Scenario,
    pub service_graph: ServiceGraph,
    pub seed: u64,
    pub schedule: Schedule,
    pub has_default_slo: bool,
    pub baseline: ServiceLevels,
    /// The objectives that the graph misses even without a fault.
    pub baseline_misses: Vec<ObjectiveResult>,
    /// The objectives for which the run without a fault has too few requests to evaluate them.
    pub baseline_unjudged: Vec<ObjectiveResult>,
    /// The number of events in the run without a fault.
    pub baseline_events: u64,
    latencies: Latencies,
}

/// The audit's result for one fault: its effect on service levels, and any fix found.
///
/// Service levels are measured for each *group* of requests: all of them, those of one type, and
/// those from one traffic source. If the SLO is missed, there can be up to three fixes: the main
/// one in `search`, a `replica_fix` and a `containment`.
#[derive(Debug)]
pub struct FaultResult {
    pub fault: Fault,
    /// The service level of all requests.
    pub overall: GroupServiceLevel,
    /// The service level of each request kind and traffic source, if there are several.
    pub groups: Vec<GroupServiceLevel>,
    pub missed_objectives: Vec<ObjectiveResult>,
    /// The objectives for which there were too few requests to evaluate them.
    pub unjudged_objectives: Vec<ObjectiveResult>,
    /// The groups to which the fault *spreads*: those that fail although they do not need the
    /// faulty service.
    pub spreads_to: Vec<String>,
    /// The optional dependencies that should have contained the fault but did not: requests failed
    /// anyway.
    pub failed_optional: BTreeSet<Edge>,
    /// Whether the run reached the limit on events before its end.
    pub is_cut_short: bool,
    /// The result of the search for a fix that meets the whole SLO, or `None` if there was no
    /// search.
    pub search: Option<SearchResult>,
    /// A second fix, which adds a replica so that the service tolerates losing one instance. It is
    /// searched for only if the fault hangs a single-instance service.
    pub replica_fix: Option<Fix>,
    /// A change that does not meet the SLO, but protects the requests in `spreads_to`.
    pub containment: Option<Fix>,
    /// Total number of events simulated for this fault, including the searches for a fix.
    pub events: u64,
    harm: Harm,
}

/// The result of the searches for one fault's fix.
struct FixSearches {
    result: SearchResult,
    replica_fix: Option<Fix>,
    events: u64,
}

/// The outcome of an audit or of one of its faults, from best to worst.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, serde::Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Verdict {
    Met,
    NotJudged,
    Missed,
}

impl Verdict {
    /// `is_judged` tells whether the run had enough requests to evaluate every objective. A missed
    /// objective counts either way.
    const fn of(missed: &[ObjectiveResult], is_judged: bool) -> Verdict {
        match missed {
            [] if is_judged => Verdict::Met,
            [] => Verdict::NotJudged,
            _ => Verdict::Missed,
        }
    }
}

impl FaultResult {
    pub fn verdict(&self) -> Verdict {
        let is_judged = self.unjudged_objectives.is_empty()
            && !self.is_cut_short
            && self.overall.during.requests >= REQUESTS_MIN;
        Verdict::of(&self.missed_objectives, is_judged)
    }

    pub fn is_met(&self) -> bool {
        self.verdict() == Verdict::Met
    }

    /// Iterates over the fixes that were found: the main one, the containment and the replica fix.
    pub(crate) fn fixes(&self) -> impl Iterator<Item = &Fix> {
        let main = self.search.as_ref().and_then(SearchResult::fix);
        [main, self.containment.as_ref(), self.replica_fix.as_ref()].into_iter().flatten()
    }

    fn fixes_mut(&mut self) -> impl Iterator<Item = &mut Fix> {
        let main = match &mut self.search {
            Some(SearchResult::Found(fix)) => Some(fix),
            _ => None,
        };
        [main, self.containment.as_mut(), self.replica_fix.as_mut()].into_iter().flatten()
    }

    /// Returns whether the fault spreads, and the search found either no fix or only one that makes
    /// a dependency optional.
    fn needs_containment(&self) -> bool {
        !self.spreads_to.is_empty()
            && self.search.as_ref().is_some_and(|search| !search.has_technical_fix())
    }
}

impl Audit {
    /// Chooses the fault schedule and the SLO, and runs the service graph without faults as a
    /// baseline.
    pub fn new(
        original: &Scenario,
        seed: u64,
        duration: Option<Span>,
    ) -> Result<Audit, AuditError> {
        let layout = original.service_graph().ok_or(AuditError::NotServiceGraph)?;
        if configured_request_rates::streams(&layout).next().is_none() {
            return Err(AuditError::NoTraffic);
        }

        // Keep the graph, but drop the faults and expectations that the scenario file declares.
        let mut scenario =
            Scenario { faults: Vec::new(), expect: Vec::new(), cell: None, ..original.clone() };
        let events_per_second = measure_event_rate(&scenario, seed);
        let schedule = Schedule::new(&scenario, &layout, duration, events_per_second);
        scenario.until = schedule.run_length();
        scenario.switches.retain(|switch| switch.at <= schedule.run_length());
        scenario.script.retain(|line| line.at <= schedule.run_length());

        let estimated_events = schedule.estimated_events(events_per_second);
        if estimated_events > REPLAY_STEPS_MAX {
            return Err(AuditError::RunTooLong(estimated_events));
        }
        // Run the baseline with a full trace, from which the latency of each call is measured.
        let mut run = Simulation::new(&scenario, seed, TraceLevel::Everything);
        let Some(latencies) = run_and_time_calls(&mut run, &layout, &schedule) else {
            return Err(AuditError::RunTooLong(estimated_events.max(run.events())));
        };
        let baseline = run.levels(schedule.settling);

        let has_default_slo = scenario.slo.is_empty();
        if has_default_slo {
            scenario.slo = default_slos::default_slo(&layout, &baseline, schedule.duration);
        }
        default_slos::add_queues(&mut scenario.slo, &layout, &baseline);

        Ok(Audit {
            baseline_unjudged: default_slos::unjudged_objectives(&baseline, &scenario.slo),
            baseline_misses: default_slos::missed_objectives(&baseline, &scenario.slo),
            baseline_events: run.events(),
            scenario,
            service_graph: layout,
            seed,
            schedule,
            has_default_slo,
            baseline,
            latencies,
        })
    }

    /// Returns the worst verdict of the healthy run and of `rows`. The SLO is not judged if it
    /// covers a group of requests that is too rare for the faults to reach it.
    pub fn verdict(&self, rows: &[FaultResult]) -> Verdict {
        let has_objectives =
            |name: &&str| self.has_default_slo || self.scenario.slo.get(name).is_some();
        let has_rare_group = self.rare_groups().iter().any(has_objectives);
        let is_judged = self.baseline_unjudged.is_empty() && !has_rare_group;
        let healthy = Verdict::of(&self.baseline_misses, is_judged);
        rows.iter().map(FaultResult::verdict).fold(healthy, Verdict::max)
    }

    /// Returns the names of the request types and traffic sources that are too rare to check
    /// against an objective: they make fewer than `REQUESTS_MIN` requests during a fault.
    pub fn rare_groups(&self) -> Vec<&str> {
        let is_rare = |group: RequestGroup| {
            let time = configured_request_rates::time_for(&self.service_graph, group, REQUESTS_MIN);
            time.is_some_and(|time| time > self.schedule.duration)
        };
        let groups = RequestGroup::list(&self.service_graph).into_iter();
        groups.filter(|(group, _)| is_rare(*group)).map(|(_, name)| name).collect()
    }

    /// Returns a copy of the scenario `graph` whose only fault is `fault`, active during the
    /// audit's fault window.
    pub fn with_fault(&self, graph: &Scenario, fault: Fault) -> Scenario {
        let layout = graph.service_graph().expect("only service graphs are audited");
        let service = &layout.services[fault.service].name;
        let id = fault.kind.id();
        let planned = PlannedFault {
            id: id.to_owned(),
            at: self.schedule.start,
            until: Some(self.schedule.fault_end()),
            fault: fault.spec(&layout),
        };
        let title = format!("Audit of {service}: {id}");
        Scenario { title, faults: vec![planned], ..graph.clone() }
    }

    /// Runs each fault, and returns the results: first those that spread, then by harm.
    pub fn rank(&self, faults: &[Fault], threads: usize) -> Result<Vec<FaultResult>, AuditError> {
        let events = self.baseline_events * faults.len() as u64;
        if events > FAULT_EVENTS_MAX {
            return Err(AuditError::TooManyEvents { events, limit: FAULT_EVENTS_MAX });
        }
        let mut rows = parallel_map(faults.len(), threads, |index| {
            self.run_fault(&self.scenario, faults[index])
        });
        rows.sort_by_key(|row| (row.spreads_to.is_empty(), Reverse(row.harm)));
        Ok(rows)
    }

    /// Runs `graph` with one fault, and compares the result with the baseline. Searches for no fix.
    fn run_fault(&self, graph: &Scenario, fault: Fault) -> FaultResult {
        let scenario = self.with_fault(graph, fault);
        let mut run = Simulation::new(&scenario, self.seed, TraceLevel::Milestones);
        let is_finished = run.advance_to(scenario.until);
        let levels = run.levels(Span::ZERO);

        // If a group fails although it does not need the faulty service, the fault has spread to
        // it. Any optional dependency between the two has then failed to contain the fault.
        let failing_groups = self.failing_groups(&levels);
        let failed_optional = failing_groups.iter().flat_map(|group| {
            find_optional_edges::optional_edges_to(&self.service_graph, *group, fault.service)
        });
        let is_collateral_damage = |group: RequestGroup| {
            failing_groups.contains(&group)
                && !find_optional_edges::needs_service(&self.service_graph, group, fault.service)
        };
        let spreads_to = std::iter::once(levels.overall())
            .chain(levels.breakdown())
            .filter(|level| is_collateral_damage(level.group))
            .map(|level| level.name.clone());

        FaultResult {
            fault,
            spreads_to: spreads_to.collect(),
            unjudged_objectives: default_slos::unjudged_objectives(&levels, &scenario.slo),
            overall: levels.overall().clone(),
            groups: levels.breakdown().cloned().collect(),
            missed_objectives: default_slos::missed_objectives(&levels, &scenario.slo),
            failed_optional: failed_optional.collect(),
            is_cut_short: !is_finished,
            search: None,
            replica_fix: None,
            containment: None,
            events: run.events(),
            harm: Harm::of(&levels, &self.baseline),
        }
    }

    /// Lists the groups in which significantly more requests failed than in the baseline.
    fn failing_groups(&self, faulty: &ServiceLevels) -> Vec<RequestGroup> {
        std::iter::zip(&faulty.levels, &self.baseline.levels)
            .filter(|(level, healthy)| loses_requests(level, healthy))
            .map(|(level, _)| level.group)
            .collect()
    }

    /// Searches for a fix for each fault that makes the graph miss its SLO. Does nothing if the SLO
    /// is missed even without a fault.
    pub fn find_fixes(&self, rows: &mut [FaultResult], threads: usize) {
        self.search_fixes(rows, threads);
        self.search_containment(rows, threads);
        side_effects::record(self, rows, threads);
    }

    fn search_fixes(&self, rows: &mut [FaultResult], threads: usize) {
        if !self.baseline_misses.is_empty() {
            return;
        }
        let rows: Vec<&mut FaultResult> =
            rows.iter_mut().filter(|row| !row.missed_objectives.is_empty()).collect();
        let events_max = events_per_search(rows.len());
        let results = parallel_map(rows.len(), threads, |index| {
            self.search_fixes_for(rows[index].fault, events_max)
        });
        for (row, searches) in rows.into_iter().zip(results) {
            row.search = Some(searches.result);
            row.replica_fix = searches.replica_fix;
            row.events += searches.events;
        }
    }

    fn search_fixes_for(&self, fault: Fault, events_max: u64) -> FixSearches {
        let Search { result, events } = fix_search::search(self, fault, events_max);

        // A hang of a single-instance service is equivalent to losing that instance. If the search
        // found no fix, or only one that makes a dependency optional, also search for a fix that
        // adds a replica.
        let hangs_only_instance = fault.kind == FaultKind::Hang
            && self.service_graph.services[fault.service].min_instances == 1;
        if !hangs_only_instance || result.has_technical_fix() {
            return FixSearches { result, replica_fix: None, events };
        }
        let loss = Fault { kind: FaultKind::ReplicaLoss, ..fault };
        let replica_search = fix_search::search(self, loss, events_max.saturating_sub(events));
        FixSearches {
            result,
            replica_fix: replica_search.result.fix().cloned(),
            events: events + replica_search.events,
        }
    }

    /// For each fault that needs containment, searches for a change that protects the groups to
    /// which it spreads.
    fn search_containment(&self, rows: &mut [FaultResult], threads: usize) {
        let rows: Vec<&mut FaultResult> =
            rows.iter_mut().filter(|row| row.needs_containment()).collect();
        let events_max = events_per_search(rows.len());
        // The fault may spread to a group that has no objectives. Prepare defaults for the longest
        // possible fault, so that they cover rare groups too.
        let defaults = default_slos::default_slo(&self.service_graph, &self.baseline, DURATION_MAX);
        let searches = parallel_map(rows.len(), threads, |index| {
            let row = &rows[index];
            let slo = self.slo_of_groups(&row.spreads_to, &defaults)?;
            Some(fix_search::contain(self, row.fault, &slo, events_max))
        });
        for (row, search) in rows.into_iter().zip(searches) {
            row.containment = search.as_ref().and_then(|search| search.result.fix()).cloned();
            row.events += search.map_or(0, |search| search.events);
        }
    }

    /// Returns an SLO for just the named groups, with objectives from the scenario or else from
    /// `defaults`. Returns `None` if a group is in neither.
    fn slo_of_groups(&self, names: &[String], defaults: &Slo) -> Option<Slo> {
        let mut entries = Vec::new();
        for name in names {
            let objectives = self.scenario.slo.get(name).or(defaults.get(name))?;
            entries.push((name.clone(), objectives.clone()));
        }
        Some(Named(entries))
    }
}

/// Performs the pilot run, and returns its number of events per simulated second.
fn measure_event_rate(scenario: &Scenario, seed: u64) -> u64 {
    let mut pilot = Simulation::new(scenario, seed, TraceLevel::Milestones);
    pilot.advance(PILOT_TIME, PILOT_EVENTS_MAX, |_| ());
    pilot.events_per_second()
}

/// Runs to the end of the schedule, and returns the latencies of the calls that were made after the
/// autoscalers had settled. Returns `None` if the run has too many events.
fn run_and_time_calls(
    run: &mut Simulation,
    layout: &ServiceGraph,
    schedule: &Schedule,
) -> Option<Latencies> {
    if schedule.settling > Span::ZERO {
        let has_settled = run.advance_to(schedule.settling);
        if !has_settled {
            return None;
        }
    }
    let mut timer = CallTimer::default();
    let is_finished = run
        .advance(schedule.run_length(), REPLAY_STEPS_MAX, |record| timer.observe(layout, record));
    is_finished.then(|| timer.finish())
}

/// Returns how many events each of `searches` searches may simulate.
fn events_per_search(searches: usize) -> u64 {
    SEARCH_EVENTS_MAX.min(ALL_SEARCH_EVENTS_MAX / searches.max(1) as u64)
}

/// Rounds up to a value that a person would choose: 1, 2, 3 or 5 times a power of ten milliseconds.
fn round_up(time: Span) -> Span {
    let millis = time.0.div_ceil(1_000).max(1);
    let unit = 10_u64.pow(millis.ilog10());
    let digit = [1, 2, 3, 5].into_iter().find(|digit| digit * unit >= millis).unwrap_or(10);
    Span::millis(digit * unit)
}
