//! Variants of a run that differ in one respect, for side-by-side comparison.
//!
//! A variant is replayed from the start with the same seed. If a fault is omitted, the others keep
//! their original targets.

use std::fmt;

use faultlab_lab::parse::name_lookup;
use faultlab_lab::session::same_targets::for_rerun;
use faultlab_lab::text::fault_descriptions;
use faultlab_lab::{Change, ComparisonRun, Scenario, Session, incidents};
use faultlab_protocols::oracles::client_harm::Harm;
use faultlab_sim::{FaultId, Instant};

use super::pin_fault_targets;
use super::remedy_candidates::{SafetyEffect, safety_effect};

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
            RunVariant::Without(fault, description) => write!(f, "without {fault} ({description})"),
            RunVariant::With(Change::Algorithm(id)) => {
                let name = name_lookup::protocol(id).map_or(*id, |entry| entry.display_name);
                write!(f, "with {name}")
            }
            RunVariant::With(change) => write!(f, "with {change}"),
            RunVariant::Named(name, _) => f.write_str(name),
        }
    }
}

impl RunVariant {
    /// Lists the variants that the user can compare with the current run. A variant omits a recent
    /// fault, toggles a mechanism, uses another algorithm, or changes a setting. The setting
    /// changes come from `settings` and from the scenario's incident file.
    pub fn all(session: &Session, settings: &[String]) -> Vec<RunVariant> {
        // If the user has rewound, also offer the faults after the current position, because the
        // comparison run includes them.
        let whole_run = session.at_end();
        let mut variants = Vec::new();
        for (fault, status) in whole_run.faults().iter().rev().take(FAULTS_MAX) {
            let description = fault_descriptions::describe_with_status(&whole_run, fault, *status);
            variants.push(RunVariant::Without(fault.id, description));
        }

        if let Some(incident) = incidents::of(session.scenario()) {
            for (name, what_ifs) in incident.variations() {
                let settings: Vec<&str> =
                    what_ifs.iter().map(|&index| incident.what_ifs[index].set.as_str()).collect();
                variants.push(RunVariant::Named(name, Change::Setting(settings.join(", "))));
            }
        }

        let scenario = for_rerun(&whole_run);
        for change in offered_changes(session, &scenario, settings) {
            let can_start =
                change.start(&scenario, session.custom_protocol(), session.seed()).is_some();
            let variant = RunVariant::With(change);
            if can_start && !variants.contains(&variant) {
                variants.push(variant);
            }
        }
        variants
    }

    /// Starts the comparison run, or returns `None` if its fault or setting no longer exists in
    /// `session`.
    pub fn begin(&self, session: &Session) -> Option<ComparisonRun> {
        let comparison = match self {
            RunVariant::Without(fault, _) => {
                let whole_run = session.at_end();
                // Replace targets such as "the leader" by the nodes that they resolved to, so that
                // omitting this fault does not redirect the others.
                let resolved_inputs = pin_fault_targets::named(&whole_run);
                let inputs = pin_fault_targets::without(&resolved_inputs, |id| id == *fault);
                let targets = whole_run.targets_of(*fault).unwrap_or_default().to_vec();
                let (omitted, _) =
                    whole_run.faults().into_iter().find(|(injected, _)| injected.id == *fault)?;
                // Start a new run of the same scenario and seed, with the remaining inputs.
                let rerun = session.replanned(inputs);
                ComparisonRun::new(rerun, targets, omitted.at)
            }
            RunVariant::With(change) | RunVariant::Named(_, change) => {
                let rerun =
                    change.start(&for_rerun(session), session.custom_protocol(), session.seed())?;
                ComparisonRun::new(rerun, Vec::new(), Instant::ZERO)
            }
        };
        // This replays the primary run if its earliest records have been evicted.
        Some(comparison.beside(session))
    }
}

/// Lists the changes to `scenario` that are worth comparing: `settings`, then those of
/// `Change::all`, and then other algorithms.
fn offered_changes(session: &Session, scenario: &Scenario, settings: &[String]) -> Vec<Change> {
    let mut standard = Change::all(scenario, &session.switches_of_branch());
    // After a safety violation, do not offer to disable a safety rule. That could avoid the
    // violation by chance, and would then look like a fix.
    if session.active_findings().into_iter().filter_map(Harm::of).any(Harm::is_unsafe) {
        standard.retain(|change| safety_effect(change) != SafetyEffect::RemovesSafetyRule);
    }

    let mut changes: Vec<Change> = settings.iter().cloned().map(Change::Setting).collect();
    changes.extend(standard);
    changes.retain(|change| change.affects(session));

    // `apply` refuses to change the protocol of a scenario with a script, so test without the
    // switches, as `Change::start` does.
    let without_switches = Scenario { switches: Vec::new(), ..session.scenario().clone() };
    changes.extend(Change::algorithms(&without_switches));
    changes
}
