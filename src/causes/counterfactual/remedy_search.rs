//! Finds remedies (configuration changes that prevent a failure) in two phases. Each candidate
//! change is first tried with the run's own seed, and those that help are then confirmed with other
//! seeds.
//!
//! The reruns are shared by all failures of the run. Fault targets are resolved again, so a fault
//! that targets the leader affects whichever node is the leader in the rerun.

use std::collections::{BTreeMap, BTreeSet};

use super::broken_rule;
use super::confirm_remedy::{AGREEING_SEEDS_MIN, Comparison, Fix, Grade, harm_amount, is_reduced};
use super::incremental_run::IncrementalRun;
use super::remedy_candidates::{self, SafetyEffect, safety_effect};
use super::rerun::GRACE;
use super::standard_fixes;
use crate::causes::analysis::Progress;
use crate::causes::chain::Chain;
pub use crate::causes::render::fixes::tell;
use crate::lab::scenario::build_simulation::journal;
use crate::lab::session::same_targets::for_rerun;
use crate::lab::{Change, CustomProtocol, Scenario, Session, Trial};
use crate::oracles::Subject;
use crate::oracles::client_harm::{Harm, HarmLog};
use crate::oracles::run_failure_impact::GIVEN_UP;
use crate::sim::collections::{SmallMap, Sort};
use crate::sim::kernel::director::Director;
use crate::sim::{Address, FaultId, Instant, TraceLevel};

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
/// Number of seeds used to confirm a remedy, in three cases: the run has no safety violation; it
/// has one; it has one that few seeds reproduce.
const SEEDS: [u64; 3] = [5, 10, 30];
/// Maximum number of fixes reported for one failure.
const FIXES_MAX: usize = 3;
/// Maximum number of sentences in a summary of remedies.
pub const SENTENCES_MAX: usize = 3;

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
    pub const fn word(self) -> &'static str {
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
    pub left: (u32, u32),
    /// Weighted number of failures in the rerun with this change. A slow response counts as 1, and
    /// any other failure as 4.
    pub price: u32,
    /// The safety properties that are violated in the rerun with this change. Empty if the original
    /// run already violates one.
    pub breaks: Vec<&'static str>,
    /// Whether the change can be recommended: several seeds confirm it, and it is safe.
    pub is_apt: bool,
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
    targets: SmallMap<FaultId, Vec<Address>>,
    /// Each candidate change, with the client-visible harm in its reruns, one log per seed. The
    /// first entry is the unchanged baseline.
    candidates: Vec<(Option<Change>, Vec<HarmLog>)>,
    /// Indexes in `candidates` of the changes whose effect is not fully known, because a rerun hit
    /// the event limit.
    truncated: BTreeSet<usize>,
    /// The lines of the script that did nothing in each candidate's first rerun.
    idle_lines: BTreeMap<usize, BTreeSet<usize>>,
    running: Option<Box<(usize, IncrementalRun, HarmLog)>>,
}

impl Remedies {
    /// Prepares the reruns, which end at the session's current time. If the session has paused at a
    /// safety violation, they run a little longer, since other seeds may reach the violation later.
    pub fn new(session: &Session) -> Remedies {
        let mut active = session.active_findings().into_iter();
        let violation = active.find(|it| Harm::of(it).is_some_and(Harm::is_unsafe));
        let settled = violation.map(|it| (it.at + GRACE).min(Instant(session.scenario().until.0)));
        let (original_scenario, event_count) =
            (for_rerun(session), session.position().moves.max(1));
        let changes = remedy_candidates::candidate_changes(session, &original_scenario).into_iter();
        let changes = changes.take((PHASE_EVENT_BUDGET / event_count).max(CANDIDATES_MIN) as usize);
        let mut changes: Vec<Change> = changes.collect();
        changes.extend(standard_fixes::candidates(session, &original_scenario));
        let tried = std::iter::once(None).chain(changes.into_iter().map(Some));
        Remedies {
            custom_protocol: session.custom_protocol().cloned(),
            seed: session.seed(),
            end: session.clock().max(settled.unwrap_or_default()),
            targets: session
                .faults()
                .iter()
                .filter_map(|(it, _)| Some((it.id, session.targets_of(it.id)?.to_vec())))
                .collect(),
            event_count,
            candidates: tried.map(|change| (change, Vec::new())).collect(),
            truncated: BTreeSet::new(),
            idle_lines: BTreeMap::new(),
            running: None,
            original_scenario,
        }
    }

    /// Simulates about `events_max` more events and returns the progress.
    pub fn work(&mut self, events_max: u64) -> Progress {
        let mut left = events_max;
        while left > 0
            && let Some(mut running) = self.running.take().or_else(|| self.start_rerun())
        {
            let (_, run, harm) = &mut *running;
            let most = left.min(self.event_count);
            let (spent, is_done) =
                run.advance(most, self.end, |it, signals| harm.observe(it, signals));
            left = left.saturating_sub(spent.max(1));
            if is_done
                || run.trial.world().events() > self.event_count * EVENTS_FACTOR + EVENTS_MARGIN
            {
                let (index, run, mut harm) = *running;
                let now = if is_done { self.end } else { run.trial.world().now() };
                harm.finalize(now, &run.trial.oracles().verdicts(now));
                self.candidates[index].1.push(harm);
                if let Some(director) = Director::of(run.trial.world()) {
                    let unreached = director.cues.iter().map(|cue| cue.line);
                    let idle = director.idle_lines().map(|(line, _)| line).chain(unreached);
                    self.idle_lines.entry(index).or_insert_with(|| idle.collect());
                }
                self.truncated.extend((!is_done).then_some(index));
            } else {
                self.running = Some(running);
            }
        }
        self.progress()
    }

    /// Returns the progress, counted in reruns.
    pub fn progress(&self) -> Progress {
        let done = self.candidates.iter().map(|(_, runs)| runs.len() as u32).sum();
        let missing = self.pending_reruns().into_iter().map(|(_, runs)| runs as u32);
        Progress { done, of: done + missing.sum::<u32>() }
    }

    /// Lists the candidate changes that need more reruns, as (index in `candidates`, number of
    /// reruns still needed).
    fn pending_reruns(&self) -> Vec<(usize, usize)> {
        let untried =
            (0..self.candidates.len()).filter(|index| self.candidates[*index].1.is_empty());
        let untried: Vec<_> = untried.map(|index| (index, 1)).collect();
        if !untried.is_empty() {
            return untried;
        }
        let (shortlist, seeds) = (self.shortlist(), self.seed_count());
        let baseline = (!shortlist.is_empty()).then_some(0);
        let wanted = baseline.into_iter().chain(shortlist);
        let missing =
            wanted.map(|index| (index, seeds.saturating_sub(self.candidates[index].1.len())));
        missing.filter(|(_, runs)| *runs > 0).collect()
    }

    /// Returns the number of seeds with which each promising change is rerun to confirm it.
    fn seed_count(&self) -> usize {
        let baseline = &self.candidates[0].1;
        let unsafe_seeds = baseline.iter().take(SEEDS[1] as usize).filter(|it| it.is_unsafe());
        let wanted = match unsafe_seeds.count() as u64 {
            _ if !baseline[0].is_unsafe() => SEEDS[0],
            ..AGREEING_SEEDS_MIN if baseline.len() as u64 >= SEEDS[1] => SEEDS[2],
            _ => SEEDS[1],
        };
        wanted.min((PHASE_EVENT_BUDGET / self.event_count / 3).max(AGREEING_SEEDS_MIN)) as usize
    }

    /// Returns the indexes of the candidate changes worth confirming: those that reduced the harm
    /// most with the original seed. Excludes changes that have already failed to help with too many
    /// other seeds.
    fn shortlist(&self) -> BTreeSet<usize> {
        let original = &self.candidates[0].1[0];
        let most =
            (PHASE_EVENT_BUDGET / self.event_count / SEEDS[0]).clamp(2, SHORTLIST_MAX) as usize;
        let mut shortlist = BTreeSet::new();
        for harm in original.kinds() {
            let helping =
                self.candidates.iter().enumerate().filter_map(|(index, (change, runs))| {
                    let (nature, left) =
                        (safety_effect(change.as_ref()?), harm_amount(&runs[0], harm));
                    let is_refuted = self.comparison(index).dissenting_seeds(harm) * 4
                        > self.seed_count() as u64;
                    let helps = is_reduced(harm_amount(original, harm), left)
                        && nature != SafetyEffect::RemovesSafetyRule;
                    let rank = (harm.is_unsafe().then_some(nature), left, runs[0].kinds().len());
                    helps.then_some((rank, index, is_refuted))
                });
            let mut standard = BTreeSet::new();
            for (place, (_, index, is_refuted)) in
                helping.collect::<BTreeSet<_>>().into_iter().enumerate()
            {
                // The best standard fix of each kind is confirmed even if other changes help more.
                let step =
                    self.candidates[index].0.as_ref().and_then(standard_fixes::step_fixed_by);
                let is_best_standard = step.is_some_and(|step| standard.insert(step));
                if (place < most || is_best_standard)
                    && !is_refuted
                    && !self.truncated.contains(&index)
                {
                    shortlist.insert(index);
                }
            }
        }
        shortlist
    }

    fn comparison(&self, index: usize) -> Comparison<'_> {
        Comparison { before: &self.candidates[0].1, after: &self.candidates[index].1 }
    }

    /// Returns whether a candidate makes a line of the script do nothing that used to act.
    fn derails_script(&self, index: usize) -> bool {
        let (before, after) = (self.idle_lines.get(&0), self.idle_lines.get(&index));
        before.zip(after).is_some_and(|(before, after)| !after.is_subset(before))
    }

    /// Returns the rank of a change that turns one of the protocol's rules back on.
    fn rule_rank(&self, change: &Change) -> Option<u8> {
        let Change::Switch { switch, on: true } = change else { return None };
        self.original_scenario
            .protocol
            .facts()
            .rules
            .contains(switch)
            .then(|| broken_rule::rank(switch))
    }

    fn start_rerun(&self) -> Option<Box<(usize, IncrementalRun, HarmLog)>> {
        let (index, _) = *self.pending_reruns().first()?;
        let (change, runs) = &self.candidates[index];
        let changed = change.as_ref().and_then(|change| change.apply(&self.original_scenario));
        let changed = changed.as_ref().unwrap_or(&self.original_scenario);
        let (seed, keep) = (self.seed.wrapping_add(runs.len() as u64), TraceLevel::Milestones);
        let trial = Trial::with_protocol(
            changed,
            self.custom_protocol.as_ref(),
            seed,
            journal(changed),
            keep,
        );
        Some(Box::new((index, IncrementalRun::new(trial, self.end), changed.harm_log())))
    }

    /// Opens a new session at time zero with the change applied.
    pub fn open(&self, change: &Change) -> Option<Session> {
        change.start(&self.original_scenario, self.custom_protocol.as_ref(), self.seed)
    }

    /// Returns how much of the failure that `chain` explains occurs in `run`, for example as a
    /// number of failed requests. `run` must be a rerun with the original seed.
    fn failure_size(chain: &Chain, harm: Harm, run: &HarmLog) -> u64 {
        let (first, last) = (chain.failures.first(), chain.failures.last());
        match first.zip(last) {
            Some((first, last)) if harm.is_per_request() && first.subject != Subject::World => {
                run.amount(harm, (Instant(first.at.0.saturating_sub(GRACE.0)), last.at + GRACE))
            }
            _ => harm_amount(run, harm),
        }
    }

    /// Returns the candidate change at `index` as a `Fix`, if reruns confirm that it helps with the
    /// failure that `chain` explains.
    fn confirmed_fix(&self, chain: &Chain, index: usize) -> Option<Fix> {
        let ((change, runs), harm) = (&self.candidates[index], Harm::of(&chain.finding)?);
        let [before, after] = [self.candidates[0].1.first()?, runs.first()?];
        let [before, after] = [before, after].map(|run| Remedies::failure_size(chain, harm, run));
        let change = change.as_ref().filter(|_| is_reduced(before, after))?;
        let (down, byzantine_max) = (
            self.original_scenario.bound().down,
            change.apply(&self.original_scenario)?.bound().liars,
        );
        let hit = chain.faults.iter().filter_map(|named| self.targets.get(&named.fault)).flatten();
        let hit = hit.collect::<BTreeSet<_>>().len();
        let nature = match change {
            _ if self.truncated.contains(&index) => return None,
            // `hit` is the number of nodes that the faults affected. Do not suggest adding nodes if
            // the cluster already tolerates that many being down.
            Change::Nodes(_) if hit <= usize::from(down) => return None,
            // If even the enlarged cluster tolerates fewer Byzantine nodes than the faults
            // affected, adding nodes only makes the violation rarer. Classify the change as
            // `Tuning`, not as a real fix.
            Change::Nodes(_) if harm.is_unsafe() && hit > usize::from(byzantine_max) => {
                SafetyEffect::Tuning
            }
            _ => safety_effect(change),
        };
        // A script is one schedule. A timeout only shifts it, and that proves nothing about safety.
        let only_shifts =
            harm.is_unsafe() && nature == SafetyEffect::Tuning && !self.idle_lines.is_empty();
        if self.rule_rank(change).is_none() && (only_shifts || self.derails_script(index)) {
            return None;
        }
        let fix = self.comparison(index).confirmed_fix(change, nature, harm)?;
        Some(Fix { is_standard: standard_fixes::applies(change, chain), ..fix })
    }

    /// Returns the best confirmed fixes for the failure that `chain` explains, best first.
    pub(crate) fn fixes(&self, chain: &Chain) -> Vec<Fix> {
        let mut fixes: Vec<Fix> =
            (1..self.candidates.len()).filter_map(|it| self.confirmed_fix(chain, it)).collect();
        // Sort the best fixes first. On a tie, rank added redundancy (such as more nodes) last: it
        // helps against almost any failure, so a specific fix is more informative.
        fixes.order_by_key(|fix| {
            let cost: u64 = fix.effects.iter().map(|effect| effect.after).sum();
            let rule = self.rule_rank(&fix.change).unwrap_or(u8::MAX);
            (
                rule,
                fix.grade,
                fix.effects[0].after,
                fix.safety_effect == SafetyEffect::Redundancy,
                cost,
            )
        });
        // If a complete fix exists, drop the changes that only make a safety violation less likely.
        if fixes.first().is_some_and(|best| best.grade == Grade::Complete) {
            fixes.retain(|fix| fix.grade != Grade::Probabilistic);
        }
        // Keep only the best fix for each setting, even if other fixes use a different value or
        // apply the setting to a different service.
        let mut seen = BTreeSet::new();
        fixes.retain(|fix| {
            seen.insert(fix.change.setting_name().rsplit('.').next().map(str::to_owned))
        });
        Fix::keep_best(fixes, FIXES_MAX)
    }

    /// Lists the changes that restore a safety rule and avoid the violation, but cannot be
    /// confirmed because too few seeds reproduce the violation in the first place.
    pub(crate) fn unconfirmed(&self, chain: &Chain) -> Vec<&Change> {
        let violations = |runs: &[HarmLog]| runs.iter().filter(|it| it.is_unsafe()).count() as u64;
        let is_rare = Harm::of(&chain.finding).is_some_and(Harm::is_unsafe)
            && (1..AGREEING_SEEDS_MIN).contains(&violations(&self.candidates[0].1));
        let safe =
            self.candidates.iter().filter(|(_, runs)| runs.len() > 1 && violations(runs) == 0);
        let changes = safe.filter_map(|(change, _)| change.as_ref());
        changes
            .filter(|change| is_rare && safety_effect(change) == SafetyEffect::Guarantee)
            .collect()
    }

    /// Returns the effect of each candidate change on the failure that `chain` explains, best
    /// first. Empty if an unchanged rerun does not reproduce the failure.
    pub fn of(&self, chain: &Chain) -> Vec<Remedy> {
        let (Some(original), Some(harm)) = (self.candidates[0].1.first(), Harm::of(&chain.finding))
        else {
            return Vec::new();
        };
        let (of, best) = (Remedies::failure_size(chain, harm, original), self.fixes(chain));
        let judged =
            self.candidates.iter().enumerate().filter(|_| of > 0).filter_map(|(index, it)| {
                let (change, run) = (it.0.clone()?, it.1.first()?);
                let left = Remedies::failure_size(chain, harm, run);
                let broken = run.kinds().into_iter().filter(|_| !original.is_unsafe());
                let breaks =
                    broken.filter_map(|it| if let Harm::Unsafe(it) = it { Some(it) } else { None });
                let (breaks, grade) = (
                    breaks.collect::<Vec<_>>(),
                    self.confirmed_fix(chain, index).map(|it| it.grade),
                );
                let outcome = match grade {
                    _ if !breaks.is_empty() => Outcome::Worse,
                    Some(Grade::Complete) => Outcome::Prevented,
                    Some(_) => Outcome::Less,
                    None if left > of * 2 + 4 => Outcome::Worse,
                    None => Outcome::Same,
                };
                let serious = run.kinds().into_iter().filter(|it| *it != Harm::Slow);
                let serious: u64 = serious.map(|it| run.count(it)).sum();
                let price = (serious * u64::from(GIVEN_UP) + run.count(Harm::Slow)) as u32;
                let is_apt = grade.is_some_and(|grade| grade != Grade::Unsafe);
                Some(Remedy {
                    change,
                    outcome,
                    left: (left as u32, of as u32),
                    price,
                    breaks,
                    is_apt,
                })
            });
        let mut remedies: Vec<Remedy> = judged.collect();
        let rank = |change: &Change| best.iter().position(|fix| fix.change == *change);
        remedies.order_by_key(|it| (it.outcome, rank(&it.change).unwrap_or(FIXES_MAX), it.price));
        remedies
    }

    /// Describes the latent weaknesses behind the failure that `chain` explains: what the scenario
    /// lacks that would have prevented it.
    pub fn dormant(&self, chain: &Chain, remedies: &[Remedy]) -> Vec<String> {
        let latent = Remedies::best_preventive_change(chain, remedies).into_iter();
        latent.map(|change| change.lack(&self.original_scenario)).collect()
    }

    /// Returns the best change that prevents the failure that `chain` explains. The lack of this
    /// change is reported as a latent weakness of the system.
    pub(crate) fn best_preventive_change<'a>(
        chain: &Chain,
        remedies: &'a [Remedy],
    ) -> Option<&'a Change> {
        let best = remedies.first().filter(|it| it.outcome == Outcome::Prevented && it.is_apt);
        best.map(|remedy| &remedy.change).filter(|_| !chain.faults.is_empty())
    }

    /// Returns the scenario that the changes apply to.
    pub(crate) const fn scenario(&self) -> &Scenario {
        &self.original_scenario
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::lab::read_scenario;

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
