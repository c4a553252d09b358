//! The audit of a service graph: every single fault on every service, ranked by harm to users, and
//! for each the smallest change that meets the SLO.
//!
//! [`Audit::new`] measures the healthy system, [`Audit::rank`] runs the faults, and
//! [`Audit::find_fixes`] searches for changes. The results do not depend on the number of threads.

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

pub(crate) use fault_timing::{DURATION_MAX, Schedule};
pub(crate) use faults_to_inject::{Fault, FaultKind, Severity};
pub(crate) use fix_search::{Fix, SEEDS, SearchResult};
pub(crate) use fix_settings::{Edge, Setting};
use harm_score::{Harm, loses_requests};
use measure_call_latency::{CallTimer, Latencies};
use run_without_oracles::Simulation;
pub(crate) use side_effects::SideEffect;

use super::harness::trials::parallel_map;
use crate::lab::Scenario;
use crate::lab::replay::MOVES_MAX;
use crate::lab::scenario::PlannedFault;
use crate::lab::service_levels::{
    GroupServiceLevel, ObjectiveResult, REQUESTS_MIN, RequestGroup, ServiceLevels,
};
use crate::protocols::mesh::ServiceGraph;
use crate::protocols::mesh::config_value_types::Named;
use crate::sim::collections::Sort;
use crate::sim::{Span, TraceLevel};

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
pub(crate) enum AuditError {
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
pub(crate) struct Audit {
    /// The audited scenario, with its own faults removed and its SLO and end time set for the
    /// audit.
    pub scenario: Scenario,
    pub layout: ServiceGraph,
    pub seed: u64,
    pub schedule: Schedule,
    pub has_default_slo: bool,
    pub baseline: ServiceLevels,
    /// The objectives that the graph misses even without a fault.
    pub baseline_misses: Vec<ObjectiveResult>,
    pub baseline_unjudged: Vec<ObjectiveResult>,
    /// The number of events in the run without a fault.
    pub baseline_events: u64,
    latencies: Latencies,
}

/// The audit's result for one fault: its effect on service levels, and any fix found.
#[derive(Debug)]
pub(crate) struct FaultResult {
    pub fault: Fault,
    /// The service level of all requests.
    pub overall: GroupServiceLevel,
    /// The service level of each request kind and traffic source, if there are several.
    pub groups: Vec<GroupServiceLevel>,
    pub missed_objectives: Vec<ObjectiveResult>,
    pub unjudged_objectives: Vec<ObjectiveResult>,
    /// The groups of requests that fail although they do not need the faulty service.
    pub spreads_to: Vec<String>,
    /// The optional dependencies that should have contained the fault but did not: requests failed
    /// anyway.
    pub failed_optional: BTreeSet<Edge>,
    /// Whether the run reached the limit on events before its end.
    pub is_cut_short: bool,
    /// The result of the search for a fix, or `None` if there was no search.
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

/// The outcome of an audit or of one of its rows, from best to worst.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, serde::Serialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Verdict {
    Met,
    NotJudged,
    Missed,
}

impl Verdict {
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
        Verdict::of(
            &self.missed_objectives,
            self.unjudged_objectives.is_empty()
                && !self.is_cut_short
                && self.overall.during.requests >= REQUESTS_MIN,
        )
    }

    pub fn is_met(&self) -> bool {
        self.verdict() == Verdict::Met
    }

    pub fn fixes(&self) -> impl Iterator<Item = &Fix> {
        self.search
            .iter()
            .filter_map(SearchResult::fix)
            .chain(&self.containment)
            .chain(&self.replica_fix)
    }

    fn fixes_mut(&mut self) -> impl Iterator<Item = &mut Fix> {
        let found =
            if let Some(SearchResult::Found(fix)) = &mut self.search { Some(fix) } else { None };
        found.into_iter().chain(&mut self.containment).chain(&mut self.replica_fix)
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
        configured_request_rates::streams(&layout).next().ok_or(AuditError::NoTraffic)?;
        let mut scenario =
            Scenario { faults: Vec::new(), expect: Vec::new(), cell: None, ..original.clone() };
        let mut pilot = Simulation::new(&scenario, seed, TraceLevel::Milestones);
        pilot.advance(PILOT_TIME, PILOT_EVENTS_MAX, |_| ());
        let schedule = Schedule::new(&scenario, &layout, duration, pilot.events_per_second());
        scenario.until = schedule.run_length();
        scenario.switches.retain(|switch| switch.at <= schedule.run_length());

        let estimate = schedule.estimated_events(pilot.events_per_second());
        let mut run = Simulation::new(&scenario, seed, TraceLevel::Everything);
        let mut timer = CallTimer::default();
        if estimate > MOVES_MAX
            || schedule.settling > Span::ZERO && !run.advance(schedule.settling, MOVES_MAX, |_| ())
            || !run.advance(scenario.until, MOVES_MAX, |record| timer.observe(&layout, record))
        {
            return Err(AuditError::RunTooLong(estimate.max(run.events())));
        }
        let (baseline, has_default_slo) = (run.levels(schedule.settling), scenario.slo.is_empty());
        if has_default_slo {
            scenario.slo = default_slos::default_slo(&layout, &baseline, schedule.duration);
        }
        default_slos::add_queues(&mut scenario.slo, &layout, &baseline);
        let baseline_unjudged = default_slos::unjudged_objectives(&baseline, &scenario.slo);
        let baseline_misses = default_slos::missed_objectives(&baseline, &scenario.slo);
        let (baseline_events, latencies) = (run.events(), timer.finish());
        Ok(Audit {
            scenario,
            layout,
            seed,
            schedule,
            has_default_slo,
            baseline,
            baseline_misses,
            baseline_unjudged,
            baseline_events,
            latencies,
        })
    }

    /// Returns the worst verdict of the healthy run and of `rows`. The SLO is not judged if it
    /// covers a group of requests that is too rare for the faults to reach it.
    pub fn verdict(&self, rows: &[FaultResult]) -> Verdict {
        let has_objectives =
            |name: &&str| self.has_default_slo || self.scenario.slo.get(name).is_some();
        let omits_group = self.rare_groups().iter().any(has_objectives);
        let healthy =
            Verdict::of(&self.baseline_misses, self.baseline_unjudged.is_empty() && !omits_group);
        rows.iter().map(FaultResult::verdict).fold(healthy, Verdict::max)
    }

    /// Returns the names of the request types and traffic sources that are too rare to check
    /// against an objective: they make fewer than `REQUESTS_MIN` requests during a fault.
    pub fn rare_groups(&self) -> Vec<&str> {
        let is_rare = |group: RequestGroup| {
            let time = configured_request_rates::time_for(&self.layout, group, REQUESTS_MIN);
            time.is_some_and(|time| time > self.schedule.duration)
        };
        let groups = RequestGroup::list(&self.layout).into_iter();
        groups.filter(|(group, _)| is_rare(*group)).map(|(_, name)| name).collect()
    }

    /// Returns a copy of the scenario `graph` whose only fault is `fault`, active during the
    /// audit's fault window.
    pub fn with_fault(&self, graph: &Scenario, fault: Fault) -> Scenario {
        let layout = graph.service_graph().expect("only service graphs are audited");
        let (id, service) = (fault.kind.id(), &layout.parts[fault.service].name);
        let (at, until) = (self.schedule.start, Some(self.schedule.fault_end()));
        let faults =
            vec![PlannedFault { id: id.to_owned(), at, until, fault: fault.spec(&layout) }];
        Scenario { title: format!("Audit of {service}: {id}"), faults, ..graph.clone() }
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
        rows.order_by_key(|row| (row.spreads_to.is_empty(), Reverse(row.harm)));
        Ok(rows)
    }

    fn run_fault(&self, graph: &Scenario, fault: Fault) -> FaultResult {
        let scenario = self.with_fault(graph, fault);
        let mut run = Simulation::new(&scenario, self.seed, TraceLevel::Milestones);
        let is_finished = run.advance(scenario.until, MOVES_MAX, |_| ());
        let levels = run.levels(Span::ZERO);
        let pairs = levels.levels.iter().zip(&self.baseline.levels);
        let losers = pairs.filter(|(level, healthy)| loses_requests(level, healthy));
        let barriers = |level: &GroupServiceLevel| {
            find_optional_edges::optional_edges_to(&self.layout, level.group, fault.service)
        };
        let is_bystander = |level: &&GroupServiceLevel| {
            !find_optional_edges::needs_service(&self.layout, level.group, fault.service)
                && losers.clone().any(|(loser, _)| loser.group == level.group)
        };
        let groups = std::iter::once(levels.overall()).chain(levels.breakdown());
        FaultResult {
            fault,
            spreads_to: groups.filter(is_bystander).map(|it| it.name.clone()).collect(),
            unjudged_objectives: default_slos::unjudged_objectives(&levels, &scenario.slo),
            overall: levels.overall().clone(),
            groups: levels.breakdown().cloned().collect(),
            missed_objectives: default_slos::missed_objectives(&levels, &scenario.slo),
            failed_optional: losers.flat_map(|(level, _)| barriers(level)).collect(),
            is_cut_short: !is_finished,
            search: None,
            replica_fix: None,
            containment: None,
            events: run.events(),
            harm: Harm::of(&levels, &self.baseline),
        }
    }

    /// Searches for a fix for each fault that makes the graph miss its SLO. Does nothing if the SLO
    /// is missed even without a fault.
    pub fn find_fixes(&self, rows: &mut [FaultResult], threads: usize) {
        self.search_fixes(rows, threads);
        self.search_containment(rows, threads);
        side_effects::record(self, rows, threads);
    }

    /// Where a fault spreads and has no fix short of `optional`, tries to protect the other requests.
    fn search_containment(&self, rows: &mut [FaultResult], threads: usize) {
        let is_open = |row: &&mut FaultResult| {
            let is_unfixed = |it: &SearchResult| it.fix().is_none_or(Fix::is_product_decision);
            !row.spreads_to.is_empty() && row.search.as_ref().is_some_and(is_unfixed)
        };
        let rows: Vec<&mut FaultResult> = rows.iter_mut().filter(is_open).collect();
        let events_max = SEARCH_EVENTS_MAX.min(ALL_SEARCH_EVENTS_MAX / rows.len().max(1) as u64);
        let defaults = default_slos::default_slo(&self.layout, &self.baseline, DURATION_MAX);
        let results = parallel_map(rows.len(), threads, |index| {
            let entry = |name: &String| {
                Some((name.clone(), self.scenario.slo.get(name).or(defaults.get(name))?.clone()))
            };
            let slo: Option<Vec<_>> = rows[index].spreads_to.iter().map(entry).collect();
            slo.map_or((None, 0), |slo| {
                fix_search::contain(self, rows[index].fault, &Named(slo), events_max)
            })
        });
        for (row, (fix, events)) in rows.into_iter().zip(results) {
            row.containment = fix;
            row.events += events;
        }
    }

    fn search_fixes(&self, rows: &mut [FaultResult], threads: usize) {
        let is_fixable = |row: &&mut FaultResult| {
            self.baseline_misses.is_empty() && !row.missed_objectives.is_empty()
        };
        let rows: Vec<&mut FaultResult> = rows.iter_mut().filter(is_fixable).collect();
        let events_max = SEARCH_EVENTS_MAX.min(ALL_SEARCH_EVENTS_MAX / rows.len().max(1) as u64);
        let results = parallel_map(rows.len(), threads, |index| {
            let fault = rows[index].fault;
            let (found, events) = fix_search::search(self, fault, events_max);
            // A hang of a single-instance service is equivalent to losing that instance. If the
            // search found no fix, or only one that makes a dependency optional, also search for a
            // fix that adds a replica.
            let is_single_point = fault.kind == FaultKind::Hang
                && self.layout.parts[fault.service].min_instances == 1
                && found.fix().is_none_or(Fix::is_product_decision);
            if !is_single_point {
                return (found, None, events);
            }
            let loss = Fault { kind: FaultKind::ReplicaLoss, ..fault };
            let (replicated, more) =
                fix_search::search(self, loss, events_max.saturating_sub(events));
            (found, replicated.fix().cloned(), events + more)
        });
        for (row, (search, replica_fix, events)) in rows.into_iter().zip(results) {
            (row.search, row.replica_fix) = (Some(search), replica_fix);
            row.events += events;
        }
    }
}

/// Rounds up to a value that a person would choose: 1, 2, 3 or 5 times a power of ten milliseconds.
fn round_up(time: Span) -> Span {
    let millis = time.0.div_ceil(1_000).max(1);
    let unit = 10_u64.pow(millis.ilog10());
    let digit = [1, 2, 3, 5].into_iter().find(|digit| digit * unit >= millis).unwrap_or(10);
    Span::millis(digit * unit)
}
