//! The fixes that the report suggests for an incident.

use std::collections::BTreeSet;

use super::group_violations::ViolationGroup;
use super::{Fix, Note};
use crate::causes::counterfactual::confirm_remedy::{Fix as ConfirmedFix, Grade};
use crate::causes::{Chain, Remedies};
use crate::lab::Change;
use crate::oracles::client_harm::Harm;
use crate::sim::collections::Sort;

/// Maximum number of fixes per incident.
const FIXES_MAX: usize = 3;

/// Selects the fixes to suggest for each incident of a run. Call it for the worst incident first,
/// since no fix is suggested twice.
pub struct FixSelector<'a> {
    remedies: &'a Remedies,
    /// Whether `--set` can change this run. It cannot change a replay.
    settable: bool,
    /// The changes already suggested, so that none is suggested twice.
    suggested: BTreeSet<Change>,
}

impl<'a> FixSelector<'a> {
    pub fn new(remedies: &'a Remedies, settable: bool) -> FixSelector<'a> {
        FixSelector { remedies, settable, suggested: BTreeSet::new() }
    }

    /// Returns two things for an incident: a note on the latent condition that let it happen, if
    /// any, and the suggested fixes, best first.
    pub fn fixes(&mut self, incident: &ViolationGroup) -> (Option<Note>, Vec<Fix>) {
        let (remedies, scenario) = (self.remedies, self.remedies.scenario());
        let worst = incident.chains.first().filter(|_| incident.is_safety());
        let latent = worst.and_then(|chain| remedies.dormant(chain, &remedies.of(chain)).pop());
        // Suggest the best fix of every causal chain first, then the second best of each, and so
        // on. Skip a chain about a milder request symptom than the incident's worst: a fix for slow
        // requests does not fix an outage.
        let worst = incident.chains.first().and_then(|chain| Harm::of(&chain.finding));
        let matters = |chain: &&&Chain| {
            Harm::of(&chain.finding).is_some_and(|it| !it.is_per_request() || Some(it) == worst)
        };
        let ranked = incident
            .chains
            .iter()
            .filter(matters)
            .flat_map(|it| remedies.fixes(it).into_iter().enumerate());
        let mut ranked: Vec<_> = ranked.collect();
        ranked.order_by_key(|(rank, fix)| (fix.grade == Grade::Unsafe, *rank));
        let mut new: Vec<ConfirmedFix> = Vec::new();
        for (_, fix) in ranked {
            let is_repeat = new.iter().any(|other| other.change == fix.change);
            if !is_repeat && !self.suggested.contains(&fix.change) {
                new.push(fix);
            }
        }
        let new = ConfirmedFix::keep_best(new, FIXES_MAX);
        self.suggested.extend(new.iter().map(|fix| fix.change.clone()));
        let fixes = new.into_iter().map(|fix| {
            let arguments = fix.arguments(scenario).filter(|_| self.settable);
            let setting = arguments.unwrap_or_else(|| fix.change.to_string());
            Fix {
                label: fix.label(),
                setting,
                effect: fix.describe_effect(),
                change: fix.change.clone(),
                is_standard: fix.is_standard,
            }
        });
        (latent.map(|text| Note::new("latent", text)), fixes.collect())
    }
}
