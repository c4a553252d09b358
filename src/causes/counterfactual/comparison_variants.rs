//! Variants of a run that differ in one respect, for side-by-side comparison.
//!
//! A variant is replayed from the start with the same seed. If a fault is omitted, the others keep
//! their original targets.

use std::fmt;

use super::pin_fault_targets;
use super::remedy_candidates::{SafetyEffect, safety_effect};
#[doc(hidden)]
pub use crate::compat::types::causes_counterfactual_variants::*;
use crate::incidents::builtin_summaries::Incident;
use crate::lab::parse::name_lookup;
use crate::lab::session::same_targets::for_rerun;
use crate::lab::text::fault_descriptions;
use crate::lab::{Change, ComparisonRun, Scenario, Session};
use crate::oracles::client_harm::Harm;
use crate::sim::{FaultId, Instant};

/// Maximum number of faults for which the user is offered a comparison run without that fault. The
/// newest faults are chosen.
const FAULTS_MAX: usize = 6;

/// How a comparison run differs from the original.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RunVariant {
    /// The comparison run omits this fault. The string describes the fault.
    Without(FaultId, String),
    /// The run is repeated with one setting changed from time zero.
    With(Change),
    /// Like `With` (one setting changed from time zero), but shown under the given name.
    Named(String, Change),
}

impl fmt::Display for RunVariant {
    /// Formats the variant as the name of the comparison run.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            RunVariant::Without(fault, did) => write!(f, "without {fault} ({did})"),
            RunVariant::With(Change::Algorithm(id)) => {
                write!(
                    f,
                    "with {}",
                    name_lookup::protocol(id).map_or(*id, |entry| entry.display_name())
                )
            }
            RunVariant::With(change) => write!(f, "with {change}"),
            RunVariant::Named(name, _) => f.write_str(name),
        }
    }
}

impl RunVariant {
    /// Lists the variants that the user can compare with the current run. A variant omits a recent
    /// fault, toggles a mechanism, uses another algorithm, or changes a setting. The setting
    /// changes come from `asked` and from the scenario's incident file.
    pub fn all(session: &Session, asked: &[String]) -> Vec<RunVariant> {
        // After a rewind, the other run has the later faults too.
        let end = session.at_end();
        let faults = end.faults();
        let without = faults.iter().rev().take(FAULTS_MAX).map(|(fault, stage)| {
            RunVariant::Without(
                fault.id,
                fault_descriptions::describe_with_status(&end, fault, *stage),
            )
        });
        let scenario = session.scenario();
        let written = for_rerun(&end);
        let mut changes = Change::all(&written, &session.switches_of_branch());
        // After a safety violation, do not offer to disable a safety rule. That could avoid the
        // violation by chance, and would then look like a fix.
        if session.active_findings().into_iter().filter_map(Harm::of).any(Harm::is_unsafe) {
            changes.retain(|change| safety_effect(change) != SafetyEffect::RemovesSafetyRule);
        }
        let changes = asked.iter().cloned().map(Change::Setting).chain(changes);
        let incident = Incident::of(scenario).into_iter().flat_map(|incident| &incident.changes);
        let named = incident
            .map(|other| RunVariant::Named(other.name.clone(), Change::Setting(other.set.clone())));
        let mut all: Vec<RunVariant> = without.chain(named).collect();
        let protocols = Change::algorithms(&Scenario { switches: Vec::new(), ..scenario.clone() });
        for change in changes.filter(|change| change.affects(session)).chain(protocols) {
            let can_begin =
                change.start(&written, session.custom_protocol(), session.seed()).is_some();
            let other = RunVariant::With(change);
            if can_begin && !all.contains(&other) {
                all.push(other);
            }
        }
        all
    }

    /// Starts the comparison run, or returns `None` if its fault or setting no longer exists in
    /// `session`.
    pub fn begin(&self, session: &Session) -> Option<ComparisonRun> {
        match self {
            RunVariant::Without(fault, _) => {
                let end = session.at_end();
                let plan =
                    pin_fault_targets::without(&pin_fault_targets::named(&end), |id| id == *fault);
                let targets = end.targets_of(*fault).unwrap_or_default().to_vec();
                let since = end.faults().iter().find(|(known, _)| known.id == *fault)?.0.at;
                Some(ComparisonRun::new(session.replanned(plan), targets, since).beside(session))
            }
            RunVariant::With(change) | RunVariant::Named(_, change) => {
                let other =
                    change.start(&for_rerun(session), session.custom_protocol(), session.seed())?;
                Some(ComparisonRun::new(other, Vec::new(), Instant::ZERO).beside(session))
            }
        }
    }
}
