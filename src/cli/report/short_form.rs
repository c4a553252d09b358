//! The short explanation with which a report starts. It is the one that `w` shows.

use super::group_violations::ViolationGroup;
use super::incident_section::ReportContext;
use super::{Note, Report};
use crate::causes::{Brief, Confirmed, Line, Stage};
use crate::cli::explain_run::ExplainedChain;
use crate::cli::output::text_layout::wrap_hanging;
use crate::english;
use crate::lab::Change;

/// The width of the labels, such as `partial fix`.
const LABEL: usize = 11;
/// The notes that say why a run did not test what its author meant it to.
const WARNINGS: [&str; 3] = ["no effect", "not activated", "script"];

#[derive(Debug)]
pub(super) struct ShortForm {
    question: String,
    lines: Vec<Line>,
    notes: Vec<Note>,
}

impl ReportContext<'_> {
    fn of_repeated_work(&self) -> Option<ShortForm> {
        let ExplainedChain { chain, brief, .. } =
            self.explained.iter().find(|it| it.chain.finding.is_repeated_work())?;
        let is_confirmed = chain.faults.iter().any(|it| it.confirmed != Confirmed::Unconfirmed);
        let notes =
            vec![Note::new(if is_confirmed { "confirmed" } else { "cause" }, &brief.confirmation)];
        Some(ShortForm { question: brief.question.clone(), lines: brief.lines.clone(), notes })
    }

    /// Explains the worst incident, and names the others. `pending` explains an overdue request.
    pub(super) fn short_form(
        &self,
        incidents: &[ViolationGroup],
        pending: Option<&Brief>,
    ) -> Option<ShortForm> {
        let Some((worst, others)) = incidents.split_first() else { return self.of_repeated_work() };
        let chain = *worst.chains.first()?;
        let explained = self.explained.iter().find(|it| std::ptr::eq(&raw const it.chain, chain));
        let brief = explained.map(|it| &it.brief).or(pending)?;
        let lines = brief.lines.clone();
        let also = |incident: &ViolationGroup| {
            let cause = english::list(incident.main_faults(), "and");
            let cause = if incident.is_confirmed() { format!(" ({cause})") } else { String::new() };
            format!("{}{cause}", incident.worst().sentence(None))
        };
        let mut notes = vec![Note { text: brief.confirmation.clone(), ..self.confirmation(worst) }];
        let others: Vec<String> = others.iter().map(also).collect();
        notes.extend((!others.is_empty()).then(|| Note::new("also", others.join(". ") + ".")));
        let legend = lines.iter().rev().find_map(|line| brief.values.legend(&line.text));
        notes.extend(legend.map(|it| Note::new("notation", it)));
        Some(ShortForm { question: brief.question.clone(), lines, notes })
    }
}

impl Report {
    /// Formats the short explanation and the best fix, if a cause was analysed.
    pub fn short_explanation(&self) -> Option<String> {
        let ShortForm { question, lines, notes } = self.short_form.as_ref()?;
        let row = |label: &str, mark: char, text: &str| {
            wrap_hanging(&format!("  {label:LABEL$}{mark} "), &self.tell(text))
        };
        let mut text = format!("\n{}\n", self.tell(question));
        let mut previous = None;
        for line in lines {
            let label = match line.stage {
                Stage::Fault => "FAULT",
                Stage::Error if line.is_reaction => "REACTION",
                Stage::Error => "ERROR",
                Stage::Failure => "FAILURE",
            };
            let label = if previous.replace(label) == Some(label) { "" } else { label };
            text.push_str(&row(label, if line.is_deciding { '►' } else { ' ' }, &line.text));
        }
        text.push_str(&row(notes[0].label, ' ', &notes[0].text));
        text.extend(self.short_fixes().map(|fix| self.fix_line(fix, LABEL)));
        text.extend(notes[1..].iter().map(|note| row(note.label, ' ', &note.text)));
        Some(text)
    }

    /// Returns whether `change` is a fix that the short explanation shows.
    pub fn suggests_first(&self, change: &Change) -> bool {
        self.short_fixes().any(|fix| fix.change == *change)
    }

    /// Lists the best fix, and then the standard fixes for the steps of the explanation.
    fn short_fixes(&self) -> impl Iterator<Item = &super::Fix> {
        let fixes = self.incident_sections.first().map_or(&[][..], |section| &section.fixes);
        fixes.iter().take(1).chain(fixes.iter().skip(1).filter(|fix| fix.is_standard))
    }

    /// Formats what follows the totals when the details are left out.
    pub fn short_ending(&self) -> String {
        let warnings = self.notes.iter().filter(|note| WARNINGS.contains(&note.label));
        let warnings = warnings
            .map(|note| wrap_hanging(&format!("{:8}  ", note.label), &self.tell(&note.text)));
        let expectations = self.expectation_lines("requests".len());
        format!(
            "{}{expectations}Add --full for times, counts, more fixes and the checks that passed.\n",
            warnings.collect::<String>()
        )
    }
}
