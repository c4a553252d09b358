//! The fixes that the report suggests for an incident.
//!
//! Cause analysis has already rerun the scenario with many configuration changes (the `Remedies`),
//! and ranked those that help for each causal chain. This module picks a few for the report.
//!
//! An *incident* is a group of violations with a common cause. Each of its *causal chains* leads
//! from the faults to one violation, and the first chain is about the worst.

use std::collections::BTreeSet;

use faultlab_analysis::causes::Remedies;
use faultlab_analysis::causes::counterfactual::confirm_remedy::{Fix as ConfirmedFix, Grade};
use faultlab_lab::Change;
use faultlab_protocols::oracles::client_harm::Harm;

use super::group_violations::ViolationGroup;
use super::{Fix, Note};

/// Maximum number of fixes per incident.
const FIXES_MAX: usize = 3;

/// Selects the fixes to suggest for each incident of a run. Call it for the worst incident first,
/// since no fix is suggested twice.
pub(crate) struct FixSelector<'a> {
    remedies: &'a Remedies,
    /// Whether `--set` can change this run. It cannot change a replay.
    is_settable: bool,
    /// The changes already suggested, so that none is suggested twice.
    suggested: BTreeSet<Change>,
}

impl<'a> FixSelector<'a> {
    pub(crate) fn new(remedies: &'a Remedies, is_settable: bool) -> FixSelector<'a> {
        FixSelector { remedies, is_settable, suggested: BTreeSet::new() }
    }

    /// Returns a note on the latent condition behind a safety violation, if there is one: something
    /// that the scenario lacks and that would have prevented the violation.
    pub(crate) fn latent_condition(&self, incident: &ViolationGroup) -> Option<Note> {
        if !incident.is_safety() {
            return None;
        }
        let chain = incident.chains.first()?;
        let condition = self.remedies.dormant(chain, &self.remedies.of(chain)).pop()?;
        Some(Note::new("latent", condition))
    }

    /// Returns the fixes to suggest for an incident, best first.
    pub(crate) fn select(&mut self, incident: &ViolationGroup) -> Vec<Fix> {
        let mut candidates: Vec<ConfirmedFix> = Vec::new();
        for fix in self.ranked_fixes(incident) {
            let is_repeat = candidates.iter().any(|other| other.change == fix.change);
            if !is_repeat && !self.suggested.contains(&fix.change) {
                candidates.push(fix);
            }
        }

        let best = ConfirmedFix::keep_best(candidates, FIXES_MAX);
        self.suggested.extend(best.iter().map(|fix| fix.change.clone()));
        best.iter().map(|fix| self.describe(fix)).collect()
    }

    /// Lists the best fix of every causal chain, then the second best of each, and so on. Unsafe
    /// fixes come last.
    fn ranked_fixes(&self, incident: &ViolationGroup) -> Vec<ConfirmedFix> {
        let worst_harm = incident.chains.first().and_then(|chain| Harm::of(&chain.finding));
        let mut ranked = Vec::new();
        for chain in &incident.chains {
            let Some(harm) = Harm::of(&chain.finding) else { continue };
            // Skip a chain about a milder request symptom than the incident's worst: a fix for slow
            // requests does not fix an outage.
            if harm.is_per_request() && Some(harm) != worst_harm {
                continue;
            }
            ranked.extend(self.remedies.fixes(chain).into_iter().enumerate());
        }

        ranked.sort_by_key(|(rank, fix)| (fix.grade == Grade::Unsafe, *rank));
        ranked.into_iter().map(|(_, fix)| fix).collect()
    }

    /// Words a fix for the report, as `--set` arguments if the user can apply it that way.
    fn describe(&self, fix: &ConfirmedFix) -> Fix {
        let setting = match fix.arguments(self.remedies.scenario()) {
            Some(arguments) if self.is_settable => arguments,
            _ => fix.change.to_string(),
        };
        Fix {
            label: fix.label(),
            setting,
            effect: fix.describe_effect(),
            change: fix.change.clone(),
            is_standard: fix.is_standard,
        }
    }
}
