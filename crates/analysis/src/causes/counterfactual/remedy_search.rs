//! Finds remedies (configuration changes that prevent a failure) in two phases. Each candidate
//! change is first tried with the run's own seed, and those that help are then confirmed with other
//! seeds.
//!
//! The reruns are shared by all failures of the run. Fault targets are resolved again, so a fault
//! that targets the leader affects whichever node is the leader in the rerun. The reruns without
//! any change are the *baseline*. `remedy_results` draws the conclusions for each failure.

use std::collections::BTreeSet;

use faultlab_lab::scenario::build_simulation::journal;
use faultlab_lab::session::same_targets::for_rerun;
use faultlab_lab::{Change, CustomProtocol, Scenario, Session, Trial};
use faultlab_protocols::oracles::client_harm::{Harm, HarmLog};
use faultlab_sim::collections::SmallMap;
use faultlab_sim::kernel::director::Director;
use faultlab_sim::{Address, FaultId, Instant, TraceLevel};

use super::confirm_remedy::{AGREEING_SEEDS_MIN, Comparison, harm_amount, is_reduced};
use super::incremental_run::{Advance, IncrementalRun};
use super::remedy_candidates::{self, SafetyEffect, safety_effect};
use super::rerun::GRACE;
use super::standard_fixes;
use crate::causes::analysis::Progress;

/// A rerun may simulate at most this many times the original run's number of events, plus
/// `EVENTS_MARGIN`. The margin is needed because an original run that stalled has few events.
const EVENTS_FACTOR: u64 = 4;
const EVENTS_MARGIN: u64 = 300_000;
/// Number of events that each phase of the remedy search (trying changes, then confirming them) may
/// simulate. A phase always makes a minimum number of reruns, even if they exceed this budget.
const PHASE_EVENT_BUDGET: u64 = 3_000_000;
/// Minimum number of candidate remedies to try, even if that exceeds the event budget.
const CANDIDATES_MIN: u64 = 6;
/// Maximum number of candidate remedies to confirm with more seeds, for each kind of harm (such as
/// failed requests).
const SHORTLIST_MAX: u64 = 6;
/// The shortlist has room for this many candidates, even if that exceeds the event budget.
const SHORTLIST_MIN: u64 = 2;
/// The number of seeds is limited so that the event budget covers this many candidates.
const CONFIRMED_CANDIDATES_MIN: u64 = 3;
/// Number of seeds used to confirm a remedy if the run has no safety violation.
const SEEDS_FOR_OUTAGE: u64 = 5;
/// Number of seeds used to confirm a remedy if the run has a safety violation.
const SEEDS_FOR_VIOLATION: u64 = 10;
/// Number of seeds used to confirm a remedy if few seeds reproduce the safety violation.
const SEEDS_FOR_RARE_VIOLATION: u64 = 30;
/// Index of the unchanged scenario among the candidates.
pub(super) const BASELINE: usize = 0;
/// Maximum number of sentences in a summary of remedies.
pub(crate) const SENTENCES_MAX: usize = 3;

/// The effect of a configuration change on a failure.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Outcome {
    /// The change eliminates the failure, or nearly so.
    Prevented,
    /// The change leads to fewer or shorter failures.
    Less,
    /// The change makes no confirmed difference.
    Same,
    /// The change causes more failures, or violates a guarantee that held without it.
    Worse,
}

impl Outcome {
    /// Returns the display label.
    pub const fn label(self) -> &'static str {
        match self {
            Outcome::Prevented => "prevented",
            Outcome::Less => "less",
            Outcome::Same => "no difference",
            Outcome::Worse => "worse",
        }
    }
}

/// A configuration change and its effect on a failure.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Remedy {
    pub change: Change,
    pub outcome: Outcome,
    /// The number of failures of the kind being explained, as (with the change, without the
    /// change). Both counts come from reruns with the original seed.
    pub failures: (u32, u32),
    /// Weighted number of failures in the rerun with this change. A slow response counts as 1, and
    /// any other failure as 4.
    pub failure_score: u32,
    /// The safety properties that are violated in the rerun with this change. Empty if the original
    /// run already violates one.
    pub violated_properties: Vec<&'static str>,
    /// Whether the change can be recommended: several seeds confirm it, and it is safe.
    pub is_apt: bool,
}

/// A change that is tried as a remedy, and the results of its reruns.
#[derive(Debug)]
pub(super) struct Candidate {
    /// `None` for the baseline.
    pub change: Option<Change>,
    /// The client-visible harm with each seed. The first is the run's own seed.
    pub runs: Vec<HarmLog>,
    /// Whether a rerun hit the event limit, so that the change's effect is not fully known.
    pub is_truncated: bool,
    /// The lines of the scenario's script that did nothing in the first rerun, if it has a script.
    pub idle_lines: Option<BTreeSet<usize>>,
}

impl Candidate {
    const fn new(change: Option<Change>) -> Candidate {
        Candidate { change, runs: Vec::new(), is_truncated: false, idle_lines: None }
    }

    /// Returns whether the candidate has also been rerun with other seeds than the run's own.
    pub(crate) const fn has_other_seeds(&self) -> bool {
        self.runs.len() > 1
    }
}

/// A rerun in progress.
#[derive(Debug)]
struct ActiveRerun {
    /// Index in `Remedies::candidates`.
    candidate: usize,
    run: IncrementalRun,
    harm: HarmLog,
}

/// The reruns that a candidate still needs.
struct PendingReruns {
    /// Index in `Remedies::candidates`.
    candidate: usize,
    count: usize,
}

/// How well a candidate did against one kind of harm with the run's own seed. The best sorts first.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Ranking {
    /// Set only if the harm is a safety violation.
    safety_effect: Option<SafetyEffect>,
    remaining_harm: u64,
    kinds_of_harm: usize,
    /// Index in `Remedies::candidates`.
    candidate: usize,
}

/// An incremental set of reruns that test possible remedies.
#[derive(Debug)]
pub struct Remedies {
    original_scenario: Scenario,
    custom_protocol: Option<CustomProtocol>,
    seed: u64,
    end: Instant,
    /// The number of events in the original run.
    event_count: u64,
    /// The nodes that each fault affected in the original run.
    pub(super) targets: SmallMap<FaultId, Vec<Address>>,
    /// The baseline, followed by the changes.
    pub(super) candidates: Vec<Candidate>,
    running: Option<Box<ActiveRerun>>,
}

impl Remedies {
    /// Prepares the reruns, which end at the session's current time. If the session has paused at a
    /// safety violation, they run a little longer, since other seeds may reach the violation later.
    pub fn new(session: &Session) -> Remedies {
        let mut end = session.clock();
        let mut active = session.active_findings().into_iter();
        if let Some(violation) =
            active.find(|finding| Harm::of(finding).is_some_and(Harm::is_unsafe))
        {
            let scenario_end = Instant(session.scenario().until.0);
            end = end.max((violation.at + GRACE).min(scenario_end));
        }

        let original_scenario = for_rerun(session);
        let event_count = session.position().steps.max(1);
        let mut changes = remedy_candidates::candidate_changes(session, &original_scenario);
        // Try as many changes as the budget allows, and always the standard fixes.
        changes.truncate((PHASE_EVENT_BUDGET / event_count).max(CANDIDATES_MIN) as usize);
        changes.extend(standard_fixes::candidates(session, &original_scenario));
        let mut candidates = vec![Candidate::new(None)];
        candidates.extend(changes.into_iter().map(|change| Candidate::new(Some(change))));

        let targets = session
            .faults()
            .iter()
            .filter_map(|(fault, _)| Some((fault.id, session.targets_of(fault.id)?.to_vec())))
            .collect();
        Remedies {
            original_scenario,
            custom_protocol: session.custom_protocol().cloned(),
            seed: session.seed(),
            end,
            event_count,
            targets,
            candidates,
            running: None,
        }
    }

    /// Simulates about `events_max` more events and returns the progress.
    pub fn work(&mut self, events_max: u64) -> Progress {
        let event_limit = self.event_count * EVENTS_FACTOR + EVENTS_MARGIN;
        let mut budget = events_max;
        while budget > 0
            && let Some(mut rerun) = self.running.take().or_else(|| self.next_rerun())
        {
            let ActiveRerun { run, harm, .. } = &mut *rerun;
            let Advance { simulated, is_done } =
                run.advance(budget.min(self.event_count), self.end, |record, signals| {
                    harm.observe(record, signals);
                });
            budget = budget.saturating_sub(simulated.max(1));

            if is_done || run.trial.world().events() > event_limit {
                self.store_result(*rerun, is_done);
            } else {
                self.running = Some(rerun);
            }
        }
        self.progress()
    }

    /// Returns the progress, counted in reruns.
    pub fn progress(&self) -> Progress {
        let done = self.candidates.iter().map(|candidate| candidate.runs.len() as u32).sum();
        let pending: u32 = self.pending_reruns().iter().map(|reruns| reruns.count as u32).sum();
        Progress { done, of: done + pending }
    }

    fn next_rerun(&self) -> Option<Box<ActiveRerun>> {
        let candidate = self.pending_reruns().first()?.candidate;
        let Candidate { change, runs, .. } = &self.candidates[candidate];
        let changed = change.as_ref().and_then(|change| change.apply(&self.original_scenario));
        let scenario = changed.as_ref().unwrap_or(&self.original_scenario);
        let trial = Trial::with_protocol(
            scenario,
            self.custom_protocol.as_ref(),
            // The first rerun uses the run's own seed, and each further one the next seed.
            self.seed.wrapping_add(runs.len() as u64),
            journal(scenario),
            TraceLevel::Milestones,
        );
        let run = IncrementalRun::new(trial, self.end);
        Some(Box::new(ActiveRerun { candidate, run, harm: scenario.harm_log() }))
    }

    /// Stores the result of a rerun that has either reached the end or hit the event limit.
    fn store_result(&mut self, rerun: ActiveRerun, has_reached_end: bool) {
        let ActiveRerun { candidate, run, mut harm } = rerun;
        let world = run.trial.world();
        let end = if has_reached_end { self.end } else { world.now() };
        harm.finalize(end, &run.trial.oracles().verdicts(end));

        let candidate = &mut self.candidates[candidate];
        candidate.runs.push(harm);
        if !has_reached_end {
            candidate.is_truncated = true;
        }
        // If the scenario has a script, which a `Director` plays, note the lines that did nothing
        // or never began. `remedy_results` rejects a change that merely derails the script.
        if candidate.idle_lines.is_none()
            && let Some(director) = Director::of(world)
        {
            let idle = director.idle_lines().map(|(line, _)| line);
            let unreached = director.pending_lines.iter().map(|cue| cue.index);
            candidate.idle_lines = Some(idle.chain(unreached).collect());
        }
    }

    /// Lists the reruns that the current phase still needs.
    fn pending_reruns(&self) -> Vec<PendingReruns> {
        // Phase one: try each candidate once.
        let untried: Vec<PendingReruns> = (0..self.candidates.len())
            .filter(|index| self.candidates[*index].runs.is_empty())
            .map(|candidate| PendingReruns { candidate, count: 1 })
            .collect();
        if !untried.is_empty() {
            return untried;
        }

        // Phase two: rerun the shortlist with more seeds, and the baseline to compare it with.
        let mut to_confirm = self.shortlist();
        if !to_confirm.is_empty() {
            to_confirm.insert(BASELINE);
        }
        let seeds = self.seed_count();
        let mut pending = Vec::new();
        for candidate in to_confirm {
            let count = seeds.saturating_sub(self.candidates[candidate].runs.len());
            if count > 0 {
                pending.push(PendingReruns { candidate, count });
            }
        }
        pending
    }

    /// Returns the number of seeds with which each promising change is rerun to confirm it.
    fn seed_count(&self) -> usize {
        let baseline = self.baseline();
        let is_rare_violation = baseline
            .get(..SEEDS_FOR_VIOLATION as usize)
            .is_some_and(|runs| count_unsafe(runs) < AGREEING_SEEDS_MIN);
        let wanted = if !baseline[0].is_unsafe() {
            SEEDS_FOR_OUTAGE
        } else if is_rare_violation {
            SEEDS_FOR_RARE_VIOLATION
        } else {
            SEEDS_FOR_VIOLATION
        };
        let affordable = (PHASE_EVENT_BUDGET / self.event_count / CONFIRMED_CANDIDATES_MIN)
            .max(AGREEING_SEEDS_MIN);
        wanted.min(affordable) as usize
    }

    /// Returns the indexes of the candidate changes worth confirming: those that reduced the harm
    /// most with the original seed.
    fn shortlist(&self) -> BTreeSet<usize> {
        let affordable = PHASE_EVENT_BUDGET / self.event_count / SEEDS_FOR_OUTAGE;
        let count_max = affordable.clamp(SHORTLIST_MIN, SHORTLIST_MAX) as usize;

        let harms = self.baseline()[0].kinds().into_iter();
        harms.flat_map(|harm| self.shortlist_for(harm, count_max)).collect()
    }

    /// Lists the candidates worth confirming against one kind of harm: the `count_max` best, and
    /// the best standard fix for each error, even if other changes help more.
    fn shortlist_for(&self, harm: Harm, count_max: usize) -> Vec<usize> {
        let mut shortlist = Vec::new();
        let mut errors_with_fix = BTreeSet::new();
        for (position, ranking) in self.helpful_candidates(harm).into_iter().enumerate() {
            let index = ranking.candidate;
            let candidate = &self.candidates[index];
            // The candidates come best first, so the best fix for an error is the first one seen.
            let fixed_error = candidate.change.as_ref().and_then(standard_fixes::error_fixed_by);
            let is_best_standard_fix = match fixed_error {
                Some(error) => errors_with_fix.insert(error),
                None => false,
            };
            let is_promising = position < count_max || is_best_standard_fix;
            if !is_promising {
                continue;
            }
            let is_ruled_out = candidate.is_truncated || self.is_refuted(index, harm);
            if !is_ruled_out {
                shortlist.push(index);
            }
        }
        shortlist
    }

    /// Ranks the candidates that reduced `harm` with the original seed.
    fn helpful_candidates(&self, harm: Harm) -> BTreeSet<Ranking> {
        let original_harm = harm_amount(&self.baseline()[0], harm);
        let mut rankings = BTreeSet::new();
        for (candidate, Candidate { change, runs, .. }) in self.candidates.iter().enumerate() {
            let Some(change) = change else { continue };
            let effect = safety_effect(change);
            let remaining_harm = harm_amount(&runs[0], harm);
            if is_reduced(original_harm, remaining_harm)
                && effect != SafetyEffect::RemovesSafetyRule
            {
                rankings.insert(Ranking {
                    safety_effect: harm.is_unsafe().then_some(effect),
                    remaining_harm,
                    kinds_of_harm: runs[0].kinds().len(),
                    candidate,
                });
            }
        }
        rankings
    }

    /// Returns whether a candidate has already failed to help with over a quarter of the seeds.
    fn is_refuted(&self, index: usize, harm: Harm) -> bool {
        self.comparison(index).dissenting_seeds(harm) * 4 > self.seed_count() as u64
    }

    /// Returns the harm without any change, one log per seed.
    pub(super) fn baseline(&self) -> &[HarmLog] {
        &self.candidates[BASELINE].runs
    }

    pub(super) fn comparison(&self, index: usize) -> Comparison<'_> {
        Comparison { before: self.baseline(), after: &self.candidates[index].runs }
    }

    /// Opens a new session at time zero with the change applied.
    pub fn open(&self, change: &Change) -> Option<Session> {
        change.start(&self.original_scenario, self.custom_protocol.as_ref(), self.seed)
    }

    /// Returns the scenario that the changes apply to.
    pub const fn scenario(&self) -> &Scenario {
        &self.original_scenario
    }
}

/// Counts the runs that violate a safety property.
pub(super) fn count_unsafe(runs: &[HarmLog]) -> u64 {
    runs.iter().filter(|run| run.is_unsafe()).count() as u64
}

#[cfg(test)]
mod tests {
    use faultlab_lab::read_scenario;

    use super::*;

    #[test]
    fn reruns_are_not_extended_for_an_outage() {
        let text = r#"Scenario(title: "outage", until: "30s",
            protocol: Mesh({"users": (rate: "40/s", depends_on: ["api"]), "api": ()}),
            faults: [(id: "f", at: "2s", fault: Kill(node: Node("api")))])"#;
        let mut session = Session::new(read_scenario("outage", text).expect("it is valid"), 1);
        while !session.active_findings().iter().any(|finding| finding.violates_guarantee()) {
            assert!(session.step(), "the outage is reported");
        }
        assert_eq!(Remedies::new(&session).end, session.clock());
    }
}
