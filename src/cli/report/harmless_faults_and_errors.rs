//! The lines at the end of the report: faults without effect and internal errors.
//!
//! An *incident* is a group of violations with a common cause, and has its own section. These notes
//! cover the rest. An *internal error* is a finding of severity `Deviation`: abnormal behaviour,
//! such as a false suspicion, that violates no guarantee.
//!
//! Each note is a label and a text:
//!
//! ```text
//! active       F1 timing (GC pause) on db at 20.000 s
//! errors seen  overload
//! passed       freshness
//! ```
//!
//! A *switch* turns a fault-tolerance mechanism on or off. A node has a *gray failure* if it passes
//! its health checks while clients find it unhealthy. A *false alarm* is the reverse.

use std::collections::BTreeSet;
use std::fmt::Write;
use std::ops::ControlFlow;

use super::Note;
use super::describe_faults::InjectedFault;
use super::group_violations::ViolationGroup;
use super::incident_section::{ReportContext, limiting_mechanisms};
use crate::causes::counterfactual::pin_fault_targets;
use crate::causes::{Chain, pinned, spared};
use crate::english;
use crate::lab::session::outage_or_gray_failure::was_plain_outage;
use crate::lab::text::fault_descriptions::asked_for;
use crate::mechanisms;
use crate::oracles::errors::{false_alarm, gray_failure, two_leaders};
use crate::oracles::state::observed_health::Cell;
use crate::oracles::{Finding, Severity, Signal, Subject, display_names};
use crate::sim::{Address, CallId, FaultId, Input, Span, TraceLevel};

/// Maximum number of invariants or nodes listed by name. Above this, only their count is shown.
pub const NAMED_MAX: usize = 3;

/// A disagreement between the clients and the health checks about the health of some nodes.
struct HealthDisagreement {
    nodes: Vec<Address>,
    /// The longest time for which it lasted on any one node.
    longest: Span,
}

impl ReportContext<'_> {
    /// Returns the report's closing notes: faults that caused no incident, toggled switches, gray
    /// failures, internal errors and passed checks.
    pub fn notes(&self, incidents: &[ViolationGroup]) -> Vec<Note> {
        let blamed: BTreeSet<FaultId> = incidents.iter().flat_map(ViolationGroup::faults).collect();
        let is_all_analysed = incidents.iter().all(|incident| !incident.chains.is_empty());
        let mut notes: Vec<Note> = self
            .faults
            .iter()
            .filter(|fault| !blamed.contains(&fault.id()))
            .map(|fault| self.unblamed_fault_note(fault, is_all_analysed))
            .collect();

        notes.extend(self.switches_note());
        // A scenario's script dictates events line by line. Warn about a line that had no effect,
        // unless the user has intervened in the run.
        let has_user_commands = !self.session.commands().is_empty();
        if !has_user_commands && self.session.idle_line().is_some() {
            let text = "a line did nothing in this run; `faultlab check` shows which";
            notes.push(Note::new("script", text));
        }
        notes.extend(self.gray_failure_note());
        notes.extend(self.false_alarm_note());
        notes.extend(self.two_leaders_note(incidents));
        notes.extend(self.internal_errors_note());

        // The sections of a cluster's incidents quote request ids, which need a legend.
        let is_cluster = self.session.scenario().services().is_none();
        if is_cluster && !incidents.is_empty() && self.run.total() > 0 {
            notes.push(self.notation_note());
        }
        notes.extend(self.check_notes());
        notes
    }

    /// Describes a fault that no incident blames. The label is the first of these that applies:
    ///
    /// - `no effect`: the scenario cannot model the fault's effect.
    /// - `not activated`: the fault affected no event.
    /// - `active`: the cause of some incident was not analysed (`is_all_analysed` is false).
    /// - The label from `contribution_note`, if the run has violations.
    /// - `masked` if the run shows that its faults did no harm, and otherwise `active`.
    fn unblamed_fault_note(&self, fault: &InjectedFault, is_all_analysed: bool) -> Note {
        let heading = format!("{} at {}", fault.heading(), fault.began());
        if let Some(reason) = self.session.scenario().missing_effect(&fault.fault.spec) {
            let text = format!("{heading}. {reason} The run does not show that it is tolerated.");
            return Note::new("no effect", text);
        }
        if !fault.is_activated() {
            return Note::new("not activated", heading);
        }
        if !is_all_analysed {
            return Note::new("active", heading);
        }
        if !self.run.violations.is_empty() {
            return self.contribution_note(fault.id(), &heading);
        }
        if self.is_degraded_graph() {
            return Note::new("active", heading);
        }

        let label = if self.are_faults_masked() { "masked" } else { "active" };
        Note::new(label, self.with_error_and_containment(fault.id(), &heading))
    }

    /// Finds out by reruns what an unblamed fault contributed to a run that has violations.
    fn contribution_note(&self, fault: FaultId, heading: &str) -> Note {
        let avoided_failures = spared(self.session, self.session.journal(), fault);
        if avoided_failures > 0 {
            let fewer = english::count(avoided_failures, "fewer failure");
            return Note::new("contributed", format!("{heading}; a rerun without it has {fewer}"));
        }

        let text = self.with_error_and_containment(fault, heading);
        // A violation may depend on this fault with this seed only. Cause analysis does not blame
        // such a fault, so look for that case with a rerun.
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

    /// Returns a note that lists the mechanism switches toggled during the run, if any.
    fn switches_note(&self) -> Option<Note> {
        let mut toggles = Vec::new();
        for timed in self.session.journal() {
            if let Input::Set { switch, on } = timed.input
                && timed.at <= self.run.end
            {
                toggles.push(format!("{} at {}", describe_toggle(switch, on), timed.at));
            }
        }
        (!toggles.is_empty()).then(|| Note::new("switches", toggles.join("; ")))
    }

    /// Returns whether the report has a line about a gray failure.
    pub fn has_gray_failure(&self) -> bool {
        self.health_disagreement(gray_failure::KIND.property, Cell::Gray).is_some()
    }

    /// Reports the nodes that passed their health checks while they were unhealthy to clients.
    fn gray_failure_note(&self) -> Option<Note> {
        let property = gray_failure::KIND.property;
        let disagreement = self.health_disagreement(property, Cell::Gray)?;
        let behaviour = format!("{} but passed health checks", self.symptom(&disagreement.nodes));
        Some(Note::new(property, disagreement.describe(&behaviour)))
    }

    /// Reports the nodes that failed their health checks while they were healthy to clients.
    fn false_alarm_note(&self) -> Option<Note> {
        let property = false_alarm::KIND.property;
        let disagreement = self.health_disagreement(property, Cell::Alarm)?;
        Some(Note::new(property, disagreement.describe("served requests but failed health checks")))
    }

    /// Measures how long the nodes that findings of `property` name were in the health `state`,
    /// which is a gray failure or a false alarm.
    fn health_disagreement(&self, property: &str, state: Cell) -> Option<HealthDisagreement> {
        let health = self.session.panel().truth().observed_health();
        let mut nodes = Vec::new();
        let mut longest = Span::ZERO;
        for node in self.reported_nodes(property) {
            let per_monitor = health.of(node).map(|(_, view)| view.time_in(state, self.run.end));
            let duration = per_monitor.max().unwrap_or_default();
            if duration > Span::ZERO {
                nodes.push(node);
                longest = longest.max(duration);
            }
        }
        (!nodes.is_empty()).then_some(HealthDisagreement { nodes, longest })
    }

    /// Returns the nodes that findings of `property` name. Skips a finding about a plain outage, in
    /// which the node was crashed, paused, partitioned or just recovering.
    fn reported_nodes(&self, property: &str) -> BTreeSet<Address> {
        let mut nodes = BTreeSet::new();
        for finding in self.session.signals().filter_map(Signal::raised) {
            if finding.property != property
                || was_plain_outage(self.session, property, finding.subject, finding.at)
            {
                continue;
            }
            match finding.subject {
                Subject::Node(node) => nodes.extend([node]),
                Subject::Pair(one, other) => nodes.extend([one, other]),
                _ => {}
            }
        }
        nodes
    }

    /// Describes the symptoms that clients observed on nodes with a gray failure.
    fn symptom(&self, nodes: &[Address]) -> &'static str {
        let attempts =
            || self.run.bad_attempts.iter().filter(|attempt| nodes.contains(&attempt.node));
        let has_unanswered = attempts().any(|attempt| !attempt.answered);
        let has_late = attempts().any(|attempt| attempt.answered);

        if !has_unanswered {
            "responded slowly"
        } else if self.run.failed_count() == 0 {
            "left some attempts unanswered"
        } else if has_late {
            "failed or delayed requests"
        } else {
            "failed requests"
        }
    }

    /// Describes the longest period with two leaders, unless an incident already explains one.
    fn two_leaders_note(&self, incidents: &[ViolationGroup]) -> Option<Note> {
        let property = two_leaders::KIND.property;
        let is_explained = incidents
            .iter()
            .filter_map(|incident| incident.chains.first())
            .flat_map(|chain| &chain.errors)
            .any(|error| error.property == property);
        if is_explained {
            return None;
        }

        let (longest, ended) = self
            .session
            .signals()
            .filter_map(Signal::raised)
            .filter(|finding| finding.property == property)
            .map(|finding| (finding, self.session.end_of(finding)))
            .max_by_key(|(finding, ended)| ended.unwrap_or(self.run.end).since(finding.at))?;
        let end = ended.map_or_else(|| "the end".to_owned(), |at| at.to_string());
        Some(Note::new("two leaders", format!("from {} to {end}, {}", longest.at, longest.text)))
    }

    /// Returns a note that lists the run's internal errors, if any.
    fn internal_errors_note(&self) -> Option<Note> {
        let reported_separately = [gray_failure::KIND.property, false_alarm::KIND.property];
        let names: Vec<&str> = self
            .run
            .verdicts
            .iter()
            .filter(|verdict| verdict.grade == Severity::Deviation && verdict.count > 0)
            .filter(|verdict| !reported_separately.contains(&verdict.property))
            .map(|verdict| display_names::for_property(verdict.property).violation)
            .collect();
        (!names.is_empty()).then(|| Note::new("errors seen", names.join(", ")))
    }

    /// Explains the ids of nodes, keys and requests.
    fn notation_note(&self) -> Note {
        let ended = self.run.requests.iter().map(|request| &request.operation);
        let has_load_spike = ended.chain(&self.run.in_flight).any(|request| {
            let (_, serial) = request.call;
            // The extra requests of a load spike are numbered in a higher range.
            serial >= CallId::SERIES
        });

        let mut legend = "n1 is a node, k1 a key, and c1#7 request 7 of client c1".to_owned();
        if has_load_spike {
            legend.push_str("; c1#s7 is extra request 7 of c1 in a load spike");
        }
        Note::new("notation", legend)
    }
}

impl HealthDisagreement {
    /// Says that the nodes showed `behaviour`, and for how long.
    fn describe(&self, behaviour: &str) -> String {
        let nodes = if self.nodes.len() <= NAMED_MAX {
            english::list(&self.nodes, "and")
        } else {
            format!("{} nodes", self.nodes.len())
        };
        let up_to = if self.nodes.len() > 1 { "up to " } else { "" };
        let seconds = self.longest.0 as f64 / 1e6;
        format!("{nodes} {behaviour}, for {up_to}{seconds:.1} s")
    }
}

fn describe_toggle(switch: &str, on: bool) -> String {
    if let Some(membership_change) = asked_for(switch, on) {
        return membership_change.to_owned();
    }
    let state = if on { "on" } else { "off" };
    format!("{} {state}", mechanisms::setting_title(switch))
}
