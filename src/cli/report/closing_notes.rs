//! The labelled lines at the end of the report. They cover whatever has no section of its own, as
//! each incident (a group of violations with a common cause) does:
//!
//! ```text
//! active       F1 timing (GC pause) on db at 20.000 s
//! errors seen  overload
//! passed       freshness
//! ```
//!
//! This module puts the notes in order. The longer ones are written in `unblamed_faults`,
//! `health_notes` and `passed_checks`.

use faultlab_lab::session::command::describe_membership_change;
use faultlab_protocols::mechanisms;
use faultlab_protocols::oracles::errors::{false_alarm, gray_failure, two_leaders};
use faultlab_protocols::oracles::{Severity, Signal, display_names};
use faultlab_sim::{CallId, Input};

use super::Note;
use super::group_violations::ViolationGroup;
use super::incident_section::ReportContext;

/// Maximum number of invariants or nodes listed by name. Above this, only their count is shown.
pub(crate) const NAMED_MAX: usize = 3;

impl ReportContext<'_> {
    /// Returns the report's closing notes: faults that caused no incident, toggled switches, gray
    /// failures, internal errors and passed checks.
    pub(crate) fn notes(&self, incidents: &[ViolationGroup]) -> Vec<Note> {
        let mut notes = self.unblamed_fault_notes(incidents);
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

    /// Returns a note that lists the mechanisms that were switched on or off during the run.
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

    /// Returns a note that lists the run's internal errors, if any. These are abnormal behaviour,
    /// such as a false suspicion, that violates no guarantee.
    fn internal_errors_note(&self) -> Option<Note> {
        let reported_separately = [gray_failure::KIND.property, false_alarm::KIND.property];
        let names: Vec<&str> = self
            .run
            .verdicts
            .iter()
            .filter(|verdict| verdict.severity == Severity::Deviation && verdict.count > 0)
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

fn describe_toggle(switch: &str, on: bool) -> String {
    if let Some(membership_change) = describe_membership_change(switch, on) {
        return membership_change.to_owned();
    }
    let state = if on { "on" } else { "off" };
    format!("{} {state}", mechanisms::setting_title(switch))
}
