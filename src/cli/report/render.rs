//! Lays out a [`Report`] as text.
//!
//! The `run` command prints the parts in this order:
//!
//! 1. `verdict`: the status and the summary.
//! 2. `short_explanation`, from the module `short_form`.
//! 3. `totals`: the name of the run, its requests and its SLOs.
//! 4. The report's `Display` text in a full report, and otherwise `short_ending`.
//!
//! Most lines are a label, padded to the widest label of their block, and a wrapped text. An
//! *incident* is a group of violations with a common cause.

use std::fmt::{self, Display, Formatter, Write};

use faultlab_analysis::causes::Stage;
use faultlab_lab::assessment::Grade;
use faultlab_protocols::oracles::finding::format_over_bound;
use faultlab_support::english;
use unicode_width::UnicodeWidthStr;

use super::format_times_and_ids::{format_time, reformat_times_and_ids};
use super::service_summary::Services;
use super::summary_line::grade_word;
use super::{
    EvidenceRow, Expectations, Fix, IncidentSection, Latency, Report, Requests, TimelineEntry,
};
use crate::cli::output::service_metrics::{levels_chart, service_level_tables};
use crate::cli::output::table::{Align, Table};
use crate::cli::output::text_layout::{WIDTH, paragraph, wrap_hanging};

impl Report {
    /// Formats the report's first lines: the status in capitals, the summary and its details.
    pub(crate) fn verdict(&self) -> String {
        let is_unjudged = self.grade == Grade::Ok
            && self.services.as_ref().is_some_and(Services::has_unjudged_slo);
        let status = if is_unjudged { "NOT JUDGED" } else { grade_word(self.grade) };
        let prefix = format!("{status}  ");
        let indent = " ".repeat(prefix.len());

        let mut text = wrap_hanging(&prefix, &self.summary);
        for detail in &self.details {
            text += &wrap_hanging(&indent, detail);
        }
        text
    }

    /// Formats the name of the run, its requests and its SLOs, and if `is_full` its service levels.
    pub(crate) fn totals(&self, is_full: bool) -> String {
        let mut text = format!("\n{}{}", paragraph(&self.heading), self.requests);
        let Some(Services { levels, slo, .. }) = &self.services else { return text };

        let is_service_graph = !self.names.is_empty();
        if is_full && is_service_graph && levels.overall().whole_run.requests > 0 {
            text += &service_level_tables::phases_table(levels);
            text += &levels_chart::chart(levels);
        }
        text + &service_level_tables::objectives_table(levels, slo)
    }
}

/// Writes what follows the totals in the full report: incidents, notes and expectations.
impl Display for Report {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let is_numbered = self.incident_sections.len() > 1;
        for (number, section) in (1..).zip(&self.incident_sections) {
            let prefix = if is_numbered { format!("{number}. ") } else { String::new() };
            write!(f, "\n{}", wrap_hanging(&prefix, &section.title))?;
            self.write_timeline(f, &section.timeline)?;
            writeln!(f)?;
            self.write_notes_and_fixes(f, section)?;
        }
        writeln!(f)?;

        let label_width =
            self.notes.iter().map(|note| note.label.len()).fold("expect".len(), usize::max);
        for note in &self.notes {
            self.write_wrapped(f, &format!("{:label_width$}  ", note.label), &note.text)?;
        }
        f.write_str(&self.expectation_lines(label_width))
    }
}

impl Report {
    fn write_timeline(&self, f: &mut Formatter<'_>, timeline: &[TimelineEntry]) -> fmt::Result {
        let label_width =
            timeline.iter().map(|entry| label(entry).len()).fold("failure".len(), usize::max);
        let time_width =
            timeline.iter().map(|entry| format_time(entry.at).len()).max().unwrap_or(0);

        for entry in timeline {
            let time = format_time(entry.at);
            let prefix = format!("  {:label_width$}  {time:>time_width$}  ", label(entry));
            let indent = " ".repeat(prefix.len());
            self.write_wrapped(f, &prefix, &entry.text)?;
            if let Some(example) = &entry.example {
                self.write_wrapped(f, &indent, example)?;
            }
            write_evidence(f, &indent, &entry.evidence)?;
        }
        Ok(())
    }

    fn write_notes_and_fixes(
        &self,
        f: &mut Formatter<'_>,
        section: &IncidentSection,
    ) -> fmt::Result {
        let note_labels = section.notes.iter().map(|note| note.label);
        let fix_labels = section.fixes.iter().map(|fix| fix.label);
        let label_width = note_labels.chain(fix_labels).map(str::len).max().unwrap_or(0);

        for note in &section.notes {
            self.write_wrapped(f, &format!("  {:label_width$}  ", note.label), &note.text)?;
        }
        for fix in &section.fixes {
            f.write_str(&self.fix_line(fix, label_width))?;
        }
        Ok(())
    }

    /// Formats a fix, with its effect on the same line if that fits.
    pub(super) fn fix_line(&self, fix: &Fix, label_width: usize) -> String {
        // The setting is never wrapped, so that it can be pasted into a shell.
        let setting = format!("  {:label_width$}  {}", fix.label, fix.setting);
        let gap = "   ";
        if setting.width() + gap.len() + fix.effect.width() <= WIDTH {
            return format!("{setting}{gap}{}\n", fix.effect);
        }
        // The setting starts after the margin, the label and two spaces. The effect goes below it,
        // two columns further in.
        let setting_column = 2 + label_width + 2;
        let indent = " ".repeat(setting_column + 2);
        format!("{setting}\n{}", self.wrap(&indent, &fix.effect))
    }

    /// Formats how many expectations were met, and then lists the others.
    pub(super) fn expectation_lines(&self, label_width: usize) -> String {
        let mut scores = Vec::new();
        if self.expect.total > 0 {
            scores.push(self.expect.score());
        }
        if self.what_if.total > 0 {
            scores.push(format!("what_if {}", self.what_if.score()));
        }

        let mut text = String::new();
        if !scores.is_empty() {
            let _ = writeln!(text, "{:label_width$}  {}", "expect", scores.join("; "));
        }
        for unmet in self.expect.unmet.iter().chain(&self.what_if.unmet) {
            text += &self.wrap("  not met  ", unmet);
        }
        for unjudged in self.expect.unjudged.iter().chain(&self.what_if.unjudged) {
            text += &wrap_hanging("  NOT JUDGED  ", unjudged);
        }
        text
    }

    fn write_wrapped(&self, f: &mut Formatter<'_>, prefix: &str, text: &str) -> fmt::Result {
        f.write_str(&self.wrap(prefix, text))
    }

    /// Converts `text` to the report's notation, and wraps it after `prefix`.
    pub(super) fn wrap(&self, prefix: &str, text: &str) -> String {
        wrap_hanging(prefix, &self.in_report_notation(text))
    }

    /// Replaces node ids with service names, and reformats times and request ids.
    pub(super) fn in_report_notation(&self, text: &str) -> String {
        reformat_times_and_ids(&self.names.substitute_names(text))
    }
}

const fn label(entry: &TimelineEntry) -> &'static str {
    match entry.stage {
        Stage::Fault => "fault",
        Stage::Error if entry.is_reaction => "reaction",
        Stage::Error => "error",
        Stage::Failure => "failure",
    }
}

/// Writes the requests that demonstrate a failure, as a table of id, operation and period.
fn write_evidence(f: &mut Formatter<'_>, indent: &str, evidence: &[EvidenceRow]) -> fmt::Result {
    let rows: Vec<[String; 3]> = evidence
        .iter()
        .map(|row| [&row.id, &row.operation, &row.period].map(|cell| reformat_times_and_ids(cell)))
        .collect();
    f.write_str(&Table { indent: indent.width() + 2, ..Table::new(&[Align::Left]) }.text(&rows))
}

impl Expectations {
    fn score(&self) -> String {
        let met = self.total - self.unmet.len() - self.unjudged.len();
        format!("{met} of {} met", self.total)
    }
}

impl Display for Requests {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        if self.counts.total() == 0 && self.in_flight == 0 {
            return writeln!(f, "requests  none");
        }
        let totals = format!("requests  {}", self.outcome_counts().join(", "));
        let Some(Latency { p50, p99, max }) = self.latency else {
            return writeln!(f, "{totals}");
        };

        let [p50, p99, max] = [p50, p99, max].map(|latency| format_over_bound(latency, self.slo));
        let latency = format!("p50 {p50}, p99 {p99}, max {max}");
        let one_line = format!("{totals}     latency  {latency}");
        if one_line.len() <= WIDTH {
            writeln!(f, "{one_line}")
        } else {
            writeln!(f, "{totals}\nlatency   {latency}")
        }
    }
}

impl Requests {
    /// Lists the number of requests with each outcome, such as `12 timed out`.
    fn outcome_counts(&self) -> Vec<String> {
        let counts = self.counts;
        // The served requests include wrong reads, and writes that were declined as the protocol
        // specifies, as when Paxos has already chosen its value. Both are listed separately.
        let correct = counts.served() - counts.declined - counts.wrong();
        let mut ok = format!("{} ok", english::thousands(correct));
        if self.partial > 0 {
            let _ = write!(ok, " ({} partial)", english::thousands(self.partial));
        }

        let mut items = vec![ok];
        if counts.failed() == 0 {
            items.push("0 failed".to_owned());
        }
        let other_outcomes = [
            (counts.wrong().into(), "wrong"),
            (counts.declined.into(), "declined as specified"),
            (counts.rejected.into(), "rejected"),
            (counts.abandoned.into(), "failed"),
            (counts.timed_out.into(), "timed out"),
            (self.in_flight as u64, "in flight"),
        ];
        for (number, outcome) in other_outcomes {
            if number > 0 {
                items.push(format!("{} {outcome}", english::thousands(number)));
            }
        }
        items
    }
}
