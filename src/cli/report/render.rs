//! Lays out a [`Report`] as text.

use std::fmt::{self, Display, Formatter};

use unicode_width::UnicodeWidthStr;

use super::format_times_and_ids::reformat_times_and_ids;
use super::service_summary::Services;
use super::summary_line::grade_word;
use super::{Expectations, Fix, IncidentSection, Report, Requests, Stage, TimelineEntry};
use crate::cli::output::service_metrics::{levels_chart, service_level_tables};
use crate::cli::output::text_layout::{WIDTH, paragraph, wrap_hanging};
use crate::english;
use crate::lab::assessment::Grade;
use crate::oracles::finding::format_over_bound;

impl Report {
    pub fn verdict(&self) -> String {
        let is_unjudged = self.grade == Grade::Ok
            && self.services.as_ref().is_some_and(Services::has_unjudged_slo);
        let status =
            format!("{}  ", if is_unjudged { "NOT JUDGED" } else { grade_word(self.grade) });
        let indent = " ".repeat(status.len());
        let details: String = self.details.iter().map(|it| wrap_hanging(&indent, it)).collect();
        wrap_hanging(&status, &self.summary) + &details
    }

    /// Formats the name of the run, its requests and its SLOs, and if `is_full` its service levels.
    pub fn totals(&self, is_full: bool) -> String {
        let mut head = format!("\n{}{}", paragraph(&self.heading), self.requests);
        if let Some(Services { levels, slo, .. }) = &self.services {
            if is_full && levels.overall().whole_run.requests > 0 && !self.names.is_empty() {
                head.extend([
                    service_level_tables::phases_table(levels),
                    levels_chart::chart(levels),
                ]);
            }
            head.push_str(&service_level_tables::objectives_table(levels, slo));
        }
        head
    }
}

impl Display for Report {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        for (number, block) in (1..).zip(&self.incident_sections) {
            let number = if self.incident_sections.len() > 1 {
                format!("{number}. ")
            } else {
                String::new()
            };
            write!(f, "\n{}", wrap_hanging(&number, &block.title))?;
            self.write_incident(f, block)?;
        }
        writeln!(f)?;
        let width = self.notes.iter().map(|note| note.label.len()).fold("expect".len(), usize::max);
        for note in &self.notes {
            self.write_wrapped(f, &format!("{:width$}  ", note.label), &note.text)?;
        }
        f.write_str(&self.expectation_lines(width))
    }
}

impl Report {
    /// Writes wrapped text after a prefix, with service names in place of node ids.
    fn write_wrapped(&self, f: &mut Formatter<'_>, prefix: &str, text: &str) -> fmt::Result {
        f.write_str(&wrap_hanging(prefix, &self.tell(text)))
    }

    pub(super) fn tell(&self, text: &str) -> String {
        reformat_times_and_ids(&self.names.tell(text))
    }

    pub(super) fn fix_line(&self, fix: &Fix, width: usize) -> String {
        // The setting is never wrapped, so that it can be pasted into a shell.
        let setting = format!("  {:width$}  {}", fix.label, fix.setting);
        if setting.width() + 3 + fix.effect.width() <= WIDTH {
            return format!("{setting}   {}\n", fix.effect);
        }
        format!("{setting}\n{}", wrap_hanging(&" ".repeat(width + 6), &self.tell(&fix.effect)))
    }

    fn write_incident(&self, f: &mut Formatter<'_>, block: &IncidentSection) -> fmt::Result {
        let width = block.steps.iter().map(|step| time(step).len()).max().unwrap_or(0);
        let labels = block.steps.iter().map(|step| label(step).len());
        let label_width = labels.fold("failure".len(), usize::max);
        for step in &block.steps {
            let prefix = format!("  {:label_width$}  {:>width$}  ", label(step), time(step));
            self.write_timeline_entry(f, step, &prefix)?;
        }
        writeln!(f)?;
        let labels = block
            .notes
            .iter()
            .map(|note| note.label)
            .chain(block.fixes.iter().map(|fix| fix.label));
        let width = labels.map(str::len).max().unwrap_or(0);
        for note in &block.notes {
            self.write_wrapped(f, &format!("  {:width$}  ", note.label), &note.text)?;
        }
        block.fixes.iter().try_for_each(|fix| f.write_str(&self.fix_line(fix, width)))
    }

    fn write_timeline_entry(
        &self,
        f: &mut Formatter<'_>,
        step: &TimelineEntry,
        prefix: &str,
    ) -> fmt::Result {
        self.write_wrapped(f, prefix, &step.text)?;
        let indent = " ".repeat(prefix.len());
        if let Some(example) = &step.example {
            self.write_wrapped(f, &indent, example)?;
        }
        let history: Vec<[String; 3]> = step
            .history
            .iter()
            .map(|row| row.each_ref().map(|cell| reformat_times_and_ids(cell)))
            .collect();
        let width = |column: usize| history.iter().map(|row| row[column].chars().count()).max();
        let (ids, operations) = (width(0).unwrap_or(0), width(1).unwrap_or(0));
        for [id, operation, period] in &history {
            writeln!(f, "{indent}  {id:ids$}  {operation:operations$}  {period}")?;
        }
        Ok(())
    }

    pub(super) fn expectation_lines(&self, width: usize) -> String {
        let met = |these: &Expectations| {
            format!(
                "{} of {} met",
                these.total - these.unmet.len() - these.unjudged.len(),
                these.total
            )
        };
        let counts = [("", &self.expect), ("what_if ", &self.what_if)];
        let counts = counts.iter().filter(|(_, these)| these.total > 0);
        let counts: Vec<String> =
            counts.map(|(name, these)| format!("{name}{}", met(these))).collect();
        let total =
            (!counts.is_empty()).then(|| format!("{:width$}  {}\n", "expect", counts.join("; ")));
        let unmet = self.expect.unmet.iter().chain(&self.what_if.unmet);
        total
            .into_iter()
            .chain(unmet.map(|text| wrap_hanging("  not met  ", &self.tell(text))))
            .chain(self.expect.unjudged.iter().map(|text| wrap_hanging("  NOT JUDGED  ", text)))
            .collect()
    }
}

const fn label(step: &TimelineEntry) -> &'static str {
    match step.stage {
        Stage::Fault => "fault",
        Stage::Error if step.is_reaction => "reaction",
        Stage::Error => "error",
        Stage::Failure => "failure",
    }
}

fn time(step: &TimelineEntry) -> String {
    reformat_times_and_ids(&step.at.to_string())
}

impl Display for Requests {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let Requests { counts, partial, in_flight, latency, slo } = *self;
        if counts.total() as usize + in_flight == 0 {
            return writeln!(f, "requests  none");
        }
        let partial = if partial > 0 {
            format!(" ({} partial)", english::thousands(partial))
        } else {
            String::new()
        };
        let correct = counts.served() - counts.declined - counts.wrong();
        let mut totals = vec![format!("{} ok{partial}", english::thousands(correct))];
        let others = [
            (counts.wrong().into(), "wrong"),
            (counts.declined.into(), "declined as specified"),
            (counts.rejected.into(), "rejected"),
            (counts.abandoned.into(), "failed"),
            (counts.timed_out.into(), "timed out"),
            (in_flight as u64, "in flight"),
        ];
        let others = others.iter().filter(|(number, _)| *number > 0);
        totals
            .extend(others.map(|(number, what)| format!("{} {what}", english::thousands(*number))));
        if counts.failed() == 0 {
            totals.insert(1, "0 failed".to_owned());
        }
        let totals = format!("requests  {}", totals.join(", "));
        let Some([p50, p99, max]) =
            latency.map(|spans| spans.map(|span| format_over_bound(span, slo)))
        else {
            return writeln!(f, "{totals}");
        };
        let latency = format!("p50 {p50}, p99 {p99}, max {max}");
        if totals.len() + latency.len() + "     latency  ".len() <= WIDTH {
            writeln!(f, "{totals}     latency  {latency}")
        } else {
            writeln!(f, "{totals}\nlatency   {latency}")
        }
    }
}
