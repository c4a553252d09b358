//! The summary's second sentence, which names the cause: `Cause: crash-stop of the leader n1`. If
//! the run has no violation, it says instead what became of the faults, such as `Masked: 2 faults`.
//!
//! Most functions return several wordings of that sentence, longest first, so that `summary_line`
//! can pick one that fits.

use std::collections::BTreeSet;

use faultlab_analysis::causes::counterfactual::broken_rule;
use faultlab_support::english;
use itertools::Itertools;

use super::count_impact::Impact;
use super::describe_faults::InjectedFault;
use super::group_violations::ViolationGroup;
use super::incident_section::ReportContext;

impl ReportContext<'_> {
    /// Returns the wordings of the cause of the impact `worst`, longest first. If the cause is
    /// unknown, returns none.
    pub(crate) fn cause_sentences(
        &self,
        incidents: &[ViolationGroup],
        worst: &Impact,
    ) -> Vec<String> {
        // The summary's figure (`worst`) counts one property's violations over the whole run. To
        // match it, name the faults of every incident that violated that property.
        let property = worst.first.property;
        let relevant: Vec<&ViolationGroup> = incidents
            .iter()
            .filter(|incident| {
                incident.impacts.iter().any(|impact| impact.first.property == property)
            })
            .collect();
        let blamed: BTreeSet<_> =
            relevant.iter().flat_map(|incident| incident.main_faults()).collect();
        let faults: Vec<&InjectedFault> =
            self.faults.iter().filter(|fault| blamed.contains(&fault.id())).collect();

        if let Some(rule) = broken_rule::disabled_rule_behind(self.session, worst.first) {
            return disabled_rule_sentences(rule, faults.len());
        }
        if faults.is_empty() {
            if self.are_faults_ruled_out(&relevant, property) {
                return vec!["No injected fault caused this".to_owned()];
            }
            return Vec::new();
        }

        let is_confirmed = relevant.iter().any(|incident| incident.is_confirmed());
        let label = if is_confirmed { "Cause" } else { "Suspected cause" };
        name_faults(&faults).iter().map(|names| format!("{label}: {names}")).collect()
    }

    /// Returns whether the analysis shows that no fault caused the violations of `property`, given
    /// that none of their `incidents` blames one.
    fn are_faults_ruled_out(&self, incidents: &[&ViolationGroup], property: &str) -> bool {
        let is_analysed = incidents.iter().any(|incident| incident.is_analysed());
        if !is_analysed {
            return false;
        }
        self.faults.is_empty() || !self.has_inconclusive_reruns(property)
    }

    /// Returns whether the reruns for `property` could neither blame a fault nor rule them all out.
    fn has_inconclusive_reruns(&self, property: &str) -> bool {
        self.explained
            .iter()
            .filter(|explained| explained.chain.finding.property == property)
            .filter_map(|explained| explained.brief.reruns.as_ref())
            .any(|reruns| reruns.is_inconclusive)
    }

    /// Says what became of the faults in a run without violations. This takes the place of a cause.
    pub(crate) fn fault_sentences(&self) -> Vec<String> {
        if self.faults.is_empty() {
            return vec!["No fault was injected".to_owned()];
        }
        let activated: Vec<&InjectedFault> =
            self.faults.iter().filter(|fault| fault.is_activated()).collect();
        if activated.is_empty() {
            let faults = english::count(self.faults.len(), "fault");
            return vec![format!("{faults} injected, but not activated")];
        }

        let scenario = self.session.scenario();
        let is_unmodelled =
            activated.iter().all(|fault| scenario.missing_effect(&fault.fault.spec).is_some());
        let label = if is_unmodelled {
            "No effect in this model"
        } else if self.are_faults_masked() {
            "Masked"
        } else {
            "Active"
        };
        let names = activated.iter().map(|fault| fault.short_name()).join(", ");
        let number = english::count(activated.len(), "fault");
        vec![format!("{label}: {names}"), format!("{label}: {number}")]
    }
}

/// Blames a protocol rule that the scenario has turned off, together with `fault_count` faults.
fn disabled_rule_sentences(rule: &str, fault_count: usize) -> Vec<String> {
    let mut sentences = Vec::new();
    if fault_count > 0 {
        let faults = english::count(fault_count, "fault");
        sentences.push(format!("Cause: the rule {rule} is off + {faults}"));
    }
    sentences.push(format!("Cause: the rule {rule} is off"));
    sentences.push(format!("Cause: {rule} is off"));
    sentences
}

/// Returns ways to refer to some faults, longest first: by name, by class and by number.
fn name_faults(faults: &[&InjectedFault]) -> Vec<String> {
    let mut names: Vec<String> = Vec::new();
    let mut classes: Vec<&str> = Vec::new();
    for fault in faults {
        let name = fault.short_name();
        if !names.contains(&name) {
            names.push(name);
        }
        if !classes.contains(&fault.class()) {
            classes.push(fault.class());
        }
    }

    let by_number = english::count(faults.len(), "fault");
    let by_class = match classes[..] {
        [class] => english::count(faults.len(), &format!("{class} fault")),
        _ => format!("{by_number} ({})", classes.join(", ")),
    };
    let mut wordings = vec![names.join(" + "), by_class];
    if faults.len() > 1 {
        wordings.push(by_number);
    }
    wordings
}
