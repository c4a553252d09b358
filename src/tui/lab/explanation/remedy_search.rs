//! Searches for changes that would have prevented a failure, and for the point at which it became
//! likely. The search runs incrementally while the explanation is open.
//!
//! It has two phases. The first reruns the scenario with each candidate change. The second reruns
//! it with other random seeds, to estimate the failure's probability over time.

use faultlab_analysis::causes::counterfactual::confirm_remedy::Fix;
use faultlab_analysis::causes::counterfactual::remedy_search::Outcome;
use faultlab_analysis::causes::{Chain, FailureProbability, Progress, Remedies};
use faultlab_lab::{Change, Scenario, Session};
use faultlab_protocols::oracles::{Finding, Severity};
use faultlab_sim::Instant;
use faultlab_support::english;

/// A search for a fix to a failure: a series of reruns with one change each, and their results.
#[derive(Debug)]
pub(crate) struct RemedySearch {
    /// The failure for which a fix is sought.
    pub finding: Finding,
    /// Descriptions of latent weaknesses that existed before the fault was injected. Filled in once
    /// the reruns have finished.
    pub latent_conditions: Vec<String>,
    /// Sentences describing the changes that would have helped. Filled in once the reruns have
    /// finished.
    pub summary: Vec<String>,
    /// The change to the scenario that best prevented the failure, if any helped.
    pub best: Option<Change>,
    /// A description of the failure's probability over time, and the time of its steepest rise.
    /// `None` until computed.
    pub failure_probability: Option<(String, Option<Instant>)>,
    /// Reruns with other random seeds that estimate the failure's probability over time. `None`
    /// until they start.
    probability: Option<FailureProbability>,
    fix_candidates: Remedies,
    /// Whether `best` only makes the failure smaller or less likely.
    pub(crate) is_partial: bool,
}

/// What the keys `w` (why) and `f` (fix) say if no candidate helped.
pub(crate) const NO_FIX: &str = "No fix was found: no setting that was tried helped consistently.";

impl RemedySearch {
    /// Starts searching for a fix to the failure that `chain` explains. Returns `None` if `chain`
    /// is about a tolerated error, or identifies no fault.
    pub(crate) fn begin(session: &Session, chain: &Chain) -> Option<RemedySearch> {
        if chain.finding.grade == Severity::Deviation || chain.faults.is_empty() {
            return None;
        }
        Some(RemedySearch {
            finding: chain.finding.clone(),
            latent_conditions: Vec::new(),
            summary: Vec::new(),
            best: None,
            is_partial: false,
            failure_probability: None,
            probability: None,
            fix_candidates: Remedies::new(session),
        })
    }

    /// Returns the progress of the reruns that test candidate fixes.
    pub(crate) fn progress(&self) -> Progress {
        self.fix_candidates.progress()
    }

    /// Returns whether all candidate fixes have been tested.
    pub(crate) fn has_tested_all_fixes(&self) -> bool {
        self.progress().is_complete()
    }

    /// Returns the time at which the failure's probability rose most steeply, once that is known.
    pub(crate) fn turning_point(&self) -> Option<Instant> {
        let (_, turning_point) = self.failure_probability.as_ref()?;
        *turning_point
    }

    /// Returns whether all candidate fixes have been tested, and the estimate of the failure's
    /// probability is complete.
    pub(crate) fn is_done(&self) -> bool {
        self.has_tested_all_fixes() && self.failure_probability.is_some()
    }

    /// Simulates about `events_max` more events. Returns whether the search is complete.
    pub(crate) fn work(&mut self, session: &Session, chains: &[Chain], events_max: u64) -> bool {
        if !self.has_tested_all_fixes() {
            let progress = self.fix_candidates.work(events_max);
            if !progress.is_complete() {
                return false;
            }
        }

        let Some(chain) = chains.iter().find(|chain| explains(chain, &self.finding)) else {
            // Without an explanation there is nothing to estimate, so mark the estimate as done.
            self.failure_probability.get_or_insert_default();
            return true;
        };
        // The second phase has not begun, so the results of the first are not recorded yet.
        if self.probability.is_none() {
            self.record_fixes(chain);
        }

        let probability =
            self.probability.get_or_insert_with(|| FailureProbability::new(session, chain));
        if !probability.work(events_max).is_complete() {
            return false;
        }
        self.failure_probability =
            Some((probability.describe(session, chain), probability.moment()));
        true
    }

    /// Describes the results of the finished reruns, and chooses the best change.
    fn record_fixes(&mut self, chain: &Chain) {
        let candidates = &self.fix_candidates;
        let remedies = candidates.of(chain);

        let fixes = candidates.fixes(chain);
        self.summary = fixes.iter().map(|fix| describe_fix(fix, candidates.scenario())).collect();
        if fixes.is_empty()
            && let Some(change) = candidates.unconfirmed(chain).first()
        {
            self.summary.push(format!(
                "Fix: {change} prevents it in a rerun with the same seed. Few other seeds \
                 have the violation."
            ));
        }
        self.latent_conditions = candidates.dormant(chain, &remedies);

        // Take the first change that is safe and confirmed, and prevents or reduces the failure.
        let best = remedies.iter().find(|remedy| remedy.is_apt && remedy.outcome <= Outcome::Less);
        self.is_partial = best.is_some_and(|remedy| remedy.outcome == Outcome::Less);
        self.best = best.map(|remedy| remedy.change.clone());
    }
}

/// Returns whether `chain` explains `finding`. A chain can explain several failures besides its
/// main finding.
fn explains(chain: &Chain, finding: &Finding) -> bool {
    chain.finding.same(finding) || chain.failures.iter().any(|failure| failure.same(finding))
}

fn describe_fix(fix: &Fix, scenario: &Scenario) -> String {
    let has_name = matches!(fix.change, Change::Switch { .. } | Change::Majorities);
    let change = match fix.arguments(scenario) {
        Some(arguments) if has_name => format!("{} ({arguments})", fix.change),
        Some(arguments) => arguments,
        None => fix.change.to_string(),
    };
    english::sentence(&format!("{}: {change}: {}", fix.label(), fix.describe_effect()))
}
