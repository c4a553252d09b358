//! The search for the smallest change that meets the SLO despite a fault.
//!
//! The candidates from `slo_fix_candidates` are simulated in order. The first that passes is then
//! stripped of the settings that it does not need.
//!
//! A candidate passes if it meets the SLO under the fault with `SEEDS` seeds, and does not make the
//! fault-free system worse. Two limits save time. The whole search may simulate only `events_max`
//! events, and a single run is abandoned once it has spent its *error budget*, the number of bad
//! requests that the SLO allows.

use faultlab_lab::Scenario;
use faultlab_lab::scenario::slo::Slo;
use faultlab_lab::service_levels::{ServiceLevels, Stats};
use faultlab_sim::{Span, TraceLevel};

use super::default_slos::{has_spent_budget, missed_objectives};
use super::faults_to_inject::Fault;
use super::fix_settings::{repeated_calls, with_settings};
use super::harm_score::is_regression;
use super::run_without_oracles::Simulation;
use super::slo_fix_candidates::{Candidates, Change};
use super::{Audit, Edge, Setting, SideEffect};

/// The number of seeds with which a change must meet the SLO, so that it does not pass by chance.
pub const SEEDS: u64 = 3;
/// Number of times during the fault that a run's error budget is checked, so that a failing
/// candidate is abandoned early.
const CHECKPOINTS: u64 = 16;

/// A change that meets the SLO during a fault, and does not hurt the healthy system.
#[derive(Clone, Debug)]
pub struct Fix {
    pub fault: Fault,
    pub settings: Vec<Setting>,
    /// The outcomes of all requests during the fault, measured with this fix applied.
    pub stats_during_fault: Stats,
    /// The calls that must be idempotent for the fix to be safe.
    pub repeated_calls: Vec<Edge>,
    /// The other faults that this fix makes worse. Empty until the search is over and
    /// `side_effects::record` has run.
    pub side_effects: Vec<SideEffect>,
}

impl Fix {
    /// Returns whether the fix makes a required dependency optional, which changes what users get.
    pub fn is_product_decision(&self) -> bool {
        self.settings.iter().any(Setting::makes_optional)
    }
}

/// The result of searching for a fix for one fault.
#[derive(Clone, Debug)]
pub enum SearchResult {
    Found(Fix),
    /// Every candidate fix was tried, and none meets the SLO.
    Exhausted,
    /// The search reached its limit on events before it had tried every candidate.
    Unfinished,
}

impl SearchResult {
    pub const fn fix(&self) -> Option<&Fix> {
        match self {
            SearchResult::Found(fix) => Some(fix),
            SearchResult::Exhausted | SearchResult::Unfinished => None,
        }
    }

    /// Returns whether a fix was found that makes no dependency optional.
    pub(super) fn has_technical_fix(&self) -> bool {
        self.fix().is_some_and(|fix| !fix.is_product_decision())
    }
}

/// A search that has ended.
pub(super) struct Search {
    pub result: SearchResult,
    /// The number of events that the search simulated.
    pub events: u64,
}

/// Tries the candidate fixes in order until one works or `events_max` events have been simulated.
pub(super) fn search(audit: &Audit, fault: Fault, events_max: u64) -> Search {
    let searcher = Searcher { audit, fault, slo: &audit.scenario.slo, events: 0, events_max };
    searcher.first_fix(candidates(audit, fault))
}

/// Searches for a change that meets `slo`, the objectives of the requests that do not need the
/// faulty service, and makes no dependency optional.
pub(super) fn contain(audit: &Audit, fault: Fault, slo: &Slo, events_max: u64) -> Search {
    let mut changes = candidates(audit, fault);
    changes.retain(|change| !change.iter().any(Setting::makes_optional));
    Searcher { audit, fault, slo, events: 0, events_max }.first_fix(changes)
}

fn candidates(audit: &Audit, fault: Fault) -> Vec<Change> {
    let Audit { scenario, service_graph: layout, latencies, .. } = audit;
    Candidates { scenario, layout, latencies, fault }.list()
}

/// The state of one search.
struct Searcher<'a> {
    audit: &'a Audit,
    slo: &'a Slo,
    fault: Fault,
    /// The number of events simulated so far.
    events: u64,
    events_max: u64,
}

impl Searcher<'_> {
    fn first_fix(mut self, changes: Vec<Change>) -> Search {
        for change in changes {
            if self.events >= self.events_max {
                return Search { result: SearchResult::Unfinished, events: self.events };
            }
            if let Some(fix) = self.confirm(change) {
                let minimal = self.minimise(fix);
                return Search { result: SearchResult::Found(minimal), events: self.events };
            }
        }
        Search { result: SearchResult::Exhausted, events: self.events }
    }

    /// Removes each setting that the fix does not need to meet the SLO. This may take the search up
    /// to twice its limit on events.
    fn minimise(&mut self, mut fix: Fix) -> Fix {
        for setting in fix.settings.clone() {
            let mut others = fix.settings.clone();
            others.retain(|other| *other != setting);
            if others.is_empty() || self.events >= self.events_max * 2 {
                continue;
            }
            if let Some(smaller) = self.confirm(others) {
                fix = smaller;
            }
        }
        fix
    }

    /// Tests a candidate fix. Returns it if it meets the SLO with the fault on every seed, and
    /// causes no regression without the fault.
    fn confirm(&mut self, settings: Change) -> Option<Fix> {
        let Audit { scenario, seed, baseline, .. } = self.audit;
        let changed = with_settings(scenario, &settings)?;

        // Every seed must pass, but only the first seed's measurements are reported.
        let faulty = self.audit.with_fault(&changed, self.fault);
        let stats_during_fault = self.passing_run(&faulty, *seed)?.overall().during;
        for offset in 1..SEEDS {
            self.passing_run(&faulty, seed.wrapping_add(offset))?;
        }

        let without_fault = self.passing_run(&changed, *seed)?;
        if is_regression(&without_fault, baseline) {
            return None;
        }
        Some(Fix {
            fault: self.fault,
            settings,
            stats_during_fault,
            repeated_calls: repeated_calls(&self.audit.service_graph, &changed.service_graph()?),
            side_effects: Vec::new(),
        })
    }

    /// Runs a scenario and returns its service levels if it meets the SLO.
    fn passing_run(&mut self, scenario: &Scenario, seed: u64) -> Option<ServiceLevels> {
        let mut run = Simulation::new(scenario, seed, TraceLevel::Milestones);
        // Measure a fault-free run like the baseline with which it is compared: only after the
        // autoscalers have settled.
        let measured_from =
            if scenario.faults.is_empty() { self.audit.schedule.settling } else { Span::ZERO };
        let is_finished = self.run_within_error_budget(&mut run, measured_from, scenario.until);
        self.events += run.events();
        if !is_finished {
            return None;
        }
        let levels = run.levels(measured_from);
        missed_objectives(&levels, self.slo).is_empty().then_some(levels)
    }

    /// Runs to the time `end`, but stops early once an error budget is exhausted. Returns whether
    /// the run reached `end`.
    fn run_within_error_budget(
        &self,
        run: &mut Simulation,
        measured_from: Span,
        end: Span,
    ) -> bool {
        let Audit { schedule, baseline, .. } = self.audit;
        for checkpoint in 1..=CHECKPOINTS {
            let time = schedule.start + Span(schedule.duration.0 * checkpoint / CHECKPOINTS);
            let has_arrived = run.advance_to(time);
            if !has_arrived || has_spent_budget(&run.levels(measured_from), baseline, self.slo) {
                return false;
            }
        }
        run.advance_to(end)
    }
}
