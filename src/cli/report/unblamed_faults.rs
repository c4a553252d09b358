//! The report's note on each fault that is not blamed for a violation. Its label says what is known
//! about the fault:
//!
//! | Label           | Meaning                                                                |
//! |-----------------|------------------------------------------------------------------------|
//! | `no effect`     | The scenario cannot model the fault's effect.                          |
//! | `not activated` | The fault affected no event.                                           |
//! | `contributed`   | A rerun without it has fewer failures, or lacks a safety violation.    |
//! | `error only`    | A rerun without it lacks only an error that violates no guarantee.     |
//! | `not a cause`   | The run has violations, and a rerun without it is not clearly better.  |
//! | `masked`        | The run shows that its faults did no harm.                             |
//! | `active`        | The fault took effect, and the run does not show that it was harmless. |

use std::collections::BTreeSet;
use std::fmt::Write;
use std::ops::ControlFlow;

use faultlab_analysis::causes::counterfactual::pin_fault_targets;
use faultlab_analysis::causes::{Chain, failures_avoided, pinned};
use faultlab_protocols::oracles::{Finding, Severity, Signal, display_names};
use faultlab_sim::{FaultId, TraceLevel};
use faultlab_support::english;

use super::Note;
use super::describe_faults::InjectedFault;
use super::group_violations::ViolationGroup;
use super::incident_section::{ReportContext, limiting_mechanisms};

impl ReportContext<'_> {
    /// Returns a note for each fault that none of `incidents` blames.
    pub(crate) fn unblamed_fault_notes(&self, incidents: &[ViolationGroup]) -> Vec<Note> {
        let blamed: BTreeSet<FaultId> = incidents.iter().flat_map(ViolationGroup::faults).collect();
        let is_all_analysed = incidents.iter().all(ViolationGroup::is_analysed);
        self.faults
            .iter()
            .filter(|fault| !blamed.contains(&fault.id()))
            .map(|fault| self.unblamed_fault_note(fault, is_all_analysed))
            .collect()
    }

    /// `is_all_analysed` tells whether the cause of every incident was analysed.
    fn unblamed_fault_note(&self, fault: &InjectedFault, is_all_analysed: bool) -> Note {
        let heading = format!("{} at {}", fault.heading(), fault.began());
        if let Some(reason) = self.session.scenario().missing_effect(&fault.fault.spec) {
            let text = format!("{heading}. {reason} The run does not show that it is tolerated.");
            return Note::new("no effect", text);
        }
        if !fault.is_activated() {
            return Note::new("not activated", heading);
        }
        // The fault may have caused an incident that was not analysed.
        if !is_all_analysed {
            return Note::new("active", heading);
        }
        if !self.run.violations.is_empty() {
            return self.contribution_note(fault.id(), &heading);
        }
        // No guarantee was violated, but the services suffered.
        if self.is_degraded_graph() {
            return Note::new("active", heading);
        }

        let label = if self.are_faults_masked() { "masked" } else { "active" };
        Note::new(label, self.with_error_and_containment(fault.id(), &heading))
    }

    /// Finds out by reruns what an unblamed fault contributed to a run that has violations.
    fn contribution_note(&self, fault: FaultId, heading: &str) -> Note {
        let avoided_failures = failures_avoided(self.session, self.session.journal(), fault);
        if avoided_failures > 0 {
            let fewer = english::count(avoided_failures, "fewer failure");
            return Note::new("contributed", format!("{heading}; a rerun without it has {fewer}"));
        }

        let text = self.with_error_and_containment(fault, heading);
        // Cause analysis does not blame a fault on which a violation depends only with this seed.
        // A rerun without the fault shows whether it is such a fault.
        let violations = self.absent_without(fault, Finding::is_safety);
        if !violations.is_empty() {
            let violations = english::list(&violations, "or");
            let text = format!("{text}; with this seed, a rerun without it has no {violations}");
            return Note::new("contributed", text);
        }

        let errors = self.absent_without(fault, |finding| finding.grade == Severity::Deviation);
        if errors.is_empty() {
            return Note::new("not a cause", text);
        }
        let errors = english::list(&errors, "or");
        Note::new("error only", format!("{text}; a rerun without it reports no {errors}"))
    }

    /// Appends to `heading` an internal error that `fault` caused, preferably repeated work, and
    /// the mechanisms that contained the fault.
    fn with_error_and_containment(&self, fault: FaultId, heading: &str) -> String {
        let mut chains: Vec<&Chain> = self
            .explained
            .iter()
            .map(|explained| &explained.chain)
            .filter(|chain| chain.faults.iter().any(|cause| cause.fault == fault))
            .collect();
        chains.sort_by_key(|chain| !chain.finding.is_repeated_work());
        let error = chains
            .iter()
            .map(|chain| &chain.finding)
            .find(|finding| finding.is_from_oracle() && finding.grade == Severity::Deviation);

        let mut text = heading.to_owned();
        if let Some(error) = error {
            let name = display_names::for_property(error.property).violation;
            let _ = write!(text, "; {name} at {}: {}", error.at, self.session.rename(&error.text));
        }
        if let Some(mechanisms) = limiting_mechanisms(&chains) {
            let _ = write!(text, "; contained by {mechanisms}");
        }
        text
    }

    /// Reruns without `fault`, and names the findings that the original run has and the rerun
    /// lacks. Only findings that satisfy `is_wanted` are considered.
    fn absent_without(&self, fault: FaultId, is_wanted: fn(&Finding) -> bool) -> Vec<String> {
        let mut absent: BTreeSet<&str> = self
            .run
            .verdicts
            .iter()
            .filter(|verdict| verdict.count > 0)
            .filter_map(|verdict| verdict.first.as_ref())
            .filter(|finding| is_wanted(finding))
            .map(|finding| finding.property)
            .collect();

        // Pin the other faults to the nodes that they affected, so that the rerun has the same
        // targets.
        let inputs = pin_fault_targets::without(&pinned(self.session), |other| other == fault);
        let mut rerun = self.session.trial(inputs, TraceLevel::Milestones);
        rerun.run(self.run.end, |_, signals| {
            for finding in signals.iter().filter_map(Signal::raised) {
                absent.remove(finding.property);
            }
            if absent.is_empty() { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
        });

        absent
            .into_iter()
            .map(|property| format!("\"{}\"", display_names::for_property(property).violation))
            .collect()
    }
}
