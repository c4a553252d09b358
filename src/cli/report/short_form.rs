//! The short explanation with which a report starts. The terminal UI shows the same one for the
//! key `w`.
//!
//! Cause analysis supplies it as a `Brief`: a question, and a few lines that lead from the fault to
//! the failure. The report adds how the cause was confirmed, the best fixes and the other
//! incidents.
//!
//! For example:
//!
//! ```text
//! Why did requests fail?
//!   FAULT        n1, n2 and n3 crash (F1).
//!   ERROR      ► No node can reach a quorum, because n1, n2 and n3 are down.
//!                The cluster has no leader.
//!   FAILURE      386 requests fail.
//!   confirmed    Without F1, no request goes unanswered in this period (rerun with the same seed).
//!   fix          --set nodes=7
//! ```
//!
//! `►` marks the step at which the system stopped tolerating the fault. An *incident* is a group of
//! violations with a common cause.

use faultlab_analysis::causes::{Brief, Confirmed, Line, Stage};
use faultlab_lab::Change;
use faultlab_support::english;
use itertools::Itertools;

use super::group_violations::ViolationGroup;
use super::incident_section::ReportContext;
use super::{Fix, Note, Report};
use crate::cli::explain_run::ExplainedChain;

/// The width of the labels, such as `partial fix`.
const LABEL_WIDTH: usize = 11;
/// The labels of the notes that say why a run did not test what its author meant it to.
const WARNINGS: [&str; 3] = ["no effect", "not activated", "script"];

#[derive(Debug)]
pub(super) struct ShortForm {
    question: String,
    lines: Vec<Line>,
    /// How the cause was confirmed. It is printed before the fixes.
    confirmation: Note,
    /// The notes that are printed after the fixes.
    notes: Vec<Note>,
}

impl ReportContext<'_> {
    /// Explains the worst incident, and names the others. `overdue` is the explanation of a request
    /// still in flight at the end. It is used if the incident's chain has no explanation of its
    /// own.
    pub(super) fn short_form(
        &self,
        incidents: &[ViolationGroup],
        overdue: Option<&Brief>,
    ) -> Option<ShortForm> {
        let Some((worst, others)) = incidents.split_first() else {
            return self.short_form_of_repeated_work();
        };
        let brief = self.brief_of(worst.chains.first()?).or(overdue)?;

        let mut notes = Vec::new();
        if !others.is_empty() {
            notes.push(Note::new("also", others.iter().map(summarise).join(" ")));
        }
        // Explain the notation for values, using the last line that needs a legend.
        let legend = brief.lines.iter().rev().find_map(|line| brief.values.legend(&line.text));
        if let Some(legend) = legend {
            notes.push(Note::new("notation", legend));
        }

        Some(ShortForm {
            question: brief.question.clone(),
            lines: brief.lines.clone(),
            confirmation: Note::new(self.confirmation(worst).label, &brief.confirmation),
            notes,
        })
    }

    /// Explains why work was done twice, such as a write that was applied again after a retry.
    fn short_form_of_repeated_work(&self) -> Option<ShortForm> {
        let ExplainedChain { chain, brief, .. } =
            self.explained.iter().find(|explained| explained.chain.finding.is_repeated_work())?;
        let is_confirmed =
            chain.faults.iter().any(|cause| cause.confirmed != Confirmed::Unconfirmed);
        let label = if is_confirmed { "confirmed" } else { "cause" };
        Some(ShortForm {
            question: brief.question.clone(),
            lines: brief.lines.clone(),
            confirmation: Note::new(label, &brief.confirmation),
            notes: Vec::new(),
        })
    }
}

/// Describes an incident in one sentence, with its faults if they are confirmed.
fn summarise(incident: &ViolationGroup) -> String {
    let impact = incident.worst().sentence(None);
    if incident.is_confirmed() {
        format!("{impact} ({}).", english::list(incident.main_faults(), "and"))
    } else {
        format!("{impact}.")
    }
}

impl Report {
    /// Formats the short explanation and the best fix, if a cause was analysed.
    pub(crate) fn short_explanation(&self) -> Option<String> {
        let ShortForm { question, lines, confirmation, notes } = self.short_form.as_ref()?;
        let mut text = format!("\n{}\n", self.in_report_notation(question));

        let mut previous_label = "";
        for line in lines {
            let label = stage_label(line);
            let shown_label = if label == previous_label { "" } else { label };
            let mark = if line.is_deciding { '►' } else { ' ' };
            text += &self.short_row(shown_label, mark, &line.text);
            previous_label = label;
        }

        text += &self.short_row(confirmation.label, ' ', &confirmation.text);
        for fix in self.short_fixes() {
            text += &self.fix_line(fix, LABEL_WIDTH);
        }
        for note in notes {
            text += &self.short_row(note.label, ' ', &note.text);
        }
        Some(text)
    }

    fn short_row(&self, label: &str, mark: char, text: &str) -> String {
        self.wrap(&format!("  {label:LABEL_WIDTH$}{mark} "), text)
    }

    /// Returns whether `change` is a fix that the short explanation shows.
    pub(crate) fn suggests_first(&self, change: &Change) -> bool {
        self.short_fixes().any(|fix| fix.change == *change)
    }

    /// Lists the best fix, and then the standard fixes for the steps of the explanation.
    fn short_fixes(&self) -> impl Iterator<Item = &Fix> {
        let fixes = self.incident_sections.first().map_or(&[][..], |section| &section.fixes);
        fixes.iter().take(1).chain(fixes.iter().skip(1).filter(|fix| fix.is_standard))
    }

    /// Formats what follows the totals when the details are left out.
    pub(crate) fn short_ending(&self) -> String {
        // Align with the `requests` line of the totals above.
        let label_width = "requests".len();
        let mut text = String::new();
        for warning in self.notes.iter().filter(|note| WARNINGS.contains(&note.label)) {
            text += &self.wrap(&format!("{:label_width$}  ", warning.label), &warning.text);
        }
        text += &self.expectation_lines(label_width);
        text + "Add --full for times, counts, more fixes and the checks that passed.\n"
    }
}

const fn stage_label(line: &Line) -> &'static str {
    match line.stage {
        Stage::Fault => "FAULT",
        Stage::Error if line.is_reaction => "REACTION",
        Stage::Error => "ERROR",
        Stage::Failure => "FAILURE",
    }
}
