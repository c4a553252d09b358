//! Runs cause analysis to completion for a whole run, producing its cause chains and remedies.
//!
//! The oracles (property checkers) report errors and failures as findings, and related findings are
//! grouped into an *episode*, such as all the requests that time out during one outage. For each
//! episode, cause analysis reruns the simulation without some faults and sees which findings
//! remain. The result is a *cause chain*, which leads from the faults that it blames, through
//! errors, to the episode's findings.
//!
//! Call [`chains`] first. [`remedies`], [`add_probabilities`] and [`involved_faults`] take its
//! result.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use faultlab_analysis::causes::{
    Brief, CauseAnalysis, Chain, Episode, FailureProbability, Progress, Remedies, contained,
    episodes, failures_avoided,
};
use faultlab_lab::Session;
use faultlab_protocols::faults::FaultSpec;
use faultlab_protocols::mechanisms;
use faultlab_protocols::oracles::client_harm::Harm;
use faultlab_protocols::oracles::{Severity, Subject, display_names};
use faultlab_sim::collections::SmallMap;
use faultlab_sim::{FaultId, Instant};

use crate::cli::output::progress_line::set_task;

/// Maximum number of cause chains per run. Each needs its own reruns, so the worst failures are
/// explained first.
const CHAINS_MAX: usize = 16;

/// Maximum number of episodes to explain for each kind of harm. The largest are chosen.
const EPISODES_PER_HARM_MAX: usize = 4;

/// A run with more events than this is slow to rerun, so the number of episodes to explain is
/// halved.
const LONG_RUN_EVENTS: u64 = 100_000;

/// Minimum number of failed requests that get a cause chain of their own when no fault caused them.
/// Fewer are treated as background noise.
const BACKGROUND_MIN: usize = 10;

/// If a cause chain explains only some of an outage's failures, the rest are analysed again, at
/// most this many times.
const FOLLOW_UPS_MAX: usize = 2;

/// Maximum number of failures, oldest first, for which the turning point is computed: the time at
/// which the failure became likely.
const TURNING_POINTS_MAX: usize = 4;

/// Number of events simulated between two updates of the progress line.
const EVENTS_PER_UPDATE: u64 = 200_000;

/// A cause chain, plus when each error cleared and how the failure's probability changed during the
/// run.
#[derive(Debug)]
pub(crate) struct ExplainedChain {
    pub chain: Chain,
    /// The time at which each error of the chain cleared, or `None` if that is not known.
    pub cleared_at: Vec<Option<Instant>>,
    /// The failure's probability over time, if it was computed.
    pub probability: Option<FailureProbability>,
    /// The short form of the explanation.
    pub(crate) brief: Brief,
}

impl ExplainedChain {
    /// Returns whether the chain ends in a failure, and not in a tolerated error.
    fn is_failure(&self) -> bool {
        // `Deviation` is the severity of a tolerated error.
        self.chain.finding.grade != Severity::Deviation
    }
}

/// The episodes that are chosen to be explained.
struct Selection {
    episodes: Vec<Episode>,
    includes_every_failure: bool,
}

/// Returns the cause chains of a run, oldest first. They explain its failures, and the errors that
/// a mechanism *contained*, that is, stopped from causing a failure.
pub(crate) fn chains(session: &Session) -> Vec<ExplainedChain> {
    let selection = select_worst_episodes(session);
    let mut chains = Vec::new();
    for episode in &selection.episodes {
        chains.extend(explain_episode(session, episode));
    }
    sort_by_time(&mut chains);
    merge_similar_chains(&mut chains);
    remove_errors_behind_failures(&mut chains);

    // If some failures were not analysed, any fault may have caused one of them, so no fault can be
    // called contained.
    if selection.includes_every_failure {
        add_contained_faults(session, &mut chains);
    }
    sort_by_time(&mut chains);
    chains
}

fn sort_by_time(chains: &mut [ExplainedChain]) {
    chains.sort_by_key(|explained| explained.chain.finding.event);
}

/// Selects a bounded number of the most harmful episodes.
fn select_worst_episodes(session: &Session) -> Selection {
    let mut candidates = episodes(session);
    // Put failures before errors, which harm no client. Among failures, put the most serious harm
    // first, which is the lowest `Harm`. Break ties by the number of findings, largest first.
    candidates.sort_by_key(|episode| {
        let harm = Harm::of(&episode.finding);
        let other_findings = &episode.also;
        (harm.is_none(), harm, Reverse(other_findings.len()))
    });
    let failure_count = count_failures(&candidates);

    let event_count = session.position().steps;
    let is_long = event_count > LONG_RUN_EVENTS;
    let per_harm_max = if is_long { EPISODES_PER_HARM_MAX / 2 } else { EPISODES_PER_HARM_MAX };
    let mut counts: SmallMap<Option<Harm>, usize> = SmallMap::new();
    let mut selected = Vec::new();
    for episode in candidates {
        let count = counts.entry(Harm::of(&episode.finding)).or_default();
        *count += 1;
        if *count <= per_harm_max {
            selected.push(episode);
        }
    }
    selected.truncate(CHAINS_MAX);

    let includes_every_failure = count_failures(&selected) == failure_count;
    Selection { episodes: selected, includes_every_failure }
}

fn count_failures(episodes: &[Episode]) -> usize {
    episodes.iter().filter(|episode| Harm::of(&episode.finding).is_some()).count()
}

/// Explains one episode. Failures that remain in a rerun without the blamed faults have another
/// cause, so they get a cause chain of their own.
fn explain_episode(session: &Session, episode: &Episode) -> Vec<ExplainedChain> {
    let mut chains = Vec::new();
    let mut analysis = CauseAnalysis::of_episode(session, &episode.finding, &episode.also);
    let mut latest = run_analysis(session, &mut analysis);

    for _ in 0..FOLLOW_UPS_MAX {
        let Some(unexplained) = analysis.rest() else { break };
        analysis = CauseAnalysis::of_rest(session, &unexplained);
        let follow_up = run_analysis(session, &mut analysis);

        // A few requests can fail in any run. If the follow-up analysis blames no fault and covers
        // only a few failures, treat them as noise and drop its cause chain. A finding about the
        // whole cluster (`Subject::World`) is never noise.
        let is_few = unexplained.also.len() < BACKGROUND_MIN
            && unexplained.finding.subject != Subject::World;
        if follow_up.chain.faults.is_empty() && is_few {
            break;
        }

        // The follow-up now explains these failures, so remove them from the previous chain.
        latest.chain.failures.retain(|failure| !unexplained.contains(failure));
        chains.push(latest);
        latest = follow_up;
    }
    chains.push(latest);
    chains
}

/// Runs a cause analysis to completion, and returns its cause chain.
fn run_analysis(session: &Session, analysis: &mut CauseAnalysis) -> ExplainedChain {
    let name = display_names::for_property(analysis.chain().finding.property).violation;
    run_with_progress(&format!("Finding the cause ({name})"), |events| analysis.work(events));
    ExplainedChain {
        chain: analysis.chain(),
        cleared_at: analysis.ends(),
        probability: None,
        brief: analysis.brief(session),
    }
}

/// Merges cause chains that have the same kind of finding and the same faults. Failures that are
/// far apart in time are analysed separately, but can turn out to have the same cause.
fn merge_similar_chains(chains: &mut Vec<ExplainedChain>) {
    for next in std::mem::take(chains) {
        match chains.iter_mut().find(|earlier| can_absorb(&earlier.chain, &next.chain)) {
            Some(earlier) => earlier.chain.failures.extend(next.chain.failures),
            None => chains.push(next),
        }
    }
}

/// Returns whether `later` can be merged into `earlier`. The merged chain keeps the finding of
/// `earlier`, so that finding's harm must be at least as serious. A lower `Harm` is more serious.
fn can_absorb(earlier: &Chain, later: &Chain) -> bool {
    episodes::are_alike(&earlier.finding, &later.finding)
        && blamed_faults(earlier) == blamed_faults(later)
        && Harm::of(&earlier.finding) <= Harm::of(&later.finding)
}

/// Removes each chain that ends in a tolerated error, if one of its faults is also blamed for a
/// failure.
fn remove_errors_behind_failures(chains: &mut Vec<ExplainedChain>) {
    let harmful_faults: BTreeSet<FaultId> = chains
        .iter()
        .filter(|explained| explained.is_failure())
        .flat_map(|explained| blamed_faults(&explained.chain))
        .collect();
    chains.retain(|explained| {
        explained.is_failure() || blamed_faults(&explained.chain).is_disjoint(&harmful_faults)
    });
}

/// Adds chains for the contained faults: those that are in no chain yet, and without which a rerun
/// has about as many failures.
fn add_contained_faults(session: &Session, chains: &mut Vec<ExplainedChain>) {
    let candidates = contained(session, &all_blamed_faults(chains))
        .into_iter()
        .filter(|episode| caused_no_failures(session, episode))
        .take(CHAINS_MAX.saturating_sub(chains.len()));

    let mut reported: Vec<BTreeSet<FaultId>> = Vec::new();
    for episode in candidates {
        let mut analysis = CauseAnalysis::of_contained(session, &episode);
        let explained = ExplainedChain {
            chain: analysis.finish(),
            cleared_at: analysis.ends(),
            probability: None,
            brief: analysis.brief(session),
        };
        let faults = blamed_faults(&explained.chain);
        let is_unrelated = faults.is_disjoint(&episode.faults);
        if is_unrelated || reported.contains(&faults) {
            continue;
        }
        // A mechanism that also acts without any fault is not worth reporting.
        let is_routine = analysis.is_of_every_day();
        if is_routine {
            continue;
        }
        reported.push(faults);
        chains.push(explained);
    }
}

/// Returns whether removing any one of the episode's faults prevents no failures.
fn caused_no_failures(session: &Session, episode: &Episode) -> bool {
    episode.faults.iter().all(|fault| {
        let failures_prevented = failures_avoided(session, session.journal(), *fault);
        failures_prevented == 0
    })
}

fn blamed_faults(chain: &Chain) -> BTreeSet<FaultId> {
    chain.faults.iter().map(|blamed| blamed.fault).collect()
}

fn all_blamed_faults(chains: &[ExplainedChain]) -> BTreeSet<FaultId> {
    chains.iter().flat_map(|explained| blamed_faults(&explained.chain)).collect()
}

/// Returns the faults named in the cause chains, plus any configuration fault that helped. A
/// configuration fault helped if it turned on a mechanism that stopped an error from spreading.
pub(crate) fn involved_faults(session: &Session, chains: &[ExplainedChain]) -> BTreeSet<FaultId> {
    let helpful_mechanisms: BTreeSet<&str> = chains
        .iter()
        .flat_map(|explained| &explained.chain.containment)
        .map(|containment| containment.mechanism)
        .collect();

    let mut involved = all_blamed_faults(chains);
    for (fault, _) in session.faults() {
        // `DivergentSetting` is the configuration fault that sets a switch differently on some
        // nodes.
        if let FaultSpec::DivergentSetting { switch: Some(switch), on: Some(true), .. } =
            &fault.spec
            && let Some(mechanism) = mechanisms::of_switch(switch)
            && helpful_mechanisms.contains(mechanism.name)
        {
            involved.insert(fault.id);
        }
    }
    involved
}

/// Estimates, for the first few failures, how the probability of the failure changed over time.
pub(crate) fn add_probabilities(session: &Session, chains: &mut [ExplainedChain]) {
    let blamed_failures = chains
        .iter_mut()
        .filter(|explained| explained.is_failure() && !explained.chain.faults.is_empty());
    for explained in blamed_failures.take(TURNING_POINTS_MAX) {
        let mut probability = FailureProbability::new(session, &explained.chain);
        run_with_progress("Varying the timing", |events| probability.work(events));
        explained.probability = Some(probability);
    }
}

/// Reruns the session with each candidate remedy: a change that may prevent the failures. Returns
/// `None` if nothing failed.
pub(crate) fn remedies(session: &Session, chains: &[ExplainedChain]) -> Option<Remedies> {
    if !chains.iter().any(ExplainedChain::is_failure) {
        return None;
    }
    let mut remedies = Remedies::new(session);
    run_with_progress("Testing fixes", |events| remedies.work(events));
    Some(remedies)
}

/// Calls `step` until its work is complete, and shows the progress on a terminal.
fn run_with_progress(task: &str, mut step: impl FnMut(u64) -> Progress) {
    loop {
        let Progress { done, of: total } = step(EVENTS_PER_UPDATE);
        if done >= total {
            break;
        }
        set_task(&format!("{task}: rerun {} of {total}", done + 1));
    }
    set_task("");
}
