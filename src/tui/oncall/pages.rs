//! The full-screen views of the on-call screen other than the dashboard and the debrief: a progress
//! bar, one node's charts, and the full logs.
//!
//! In the text on the screen, "the page" is the alert that called the learner.

use faultlab_course::oncall::Node;
use faultlab_course::oncall::case::number::CaseNumber;
use faultlab_course::oncall::debrief::Progress;
use faultlab_course::oncall::investigation::Dashboard;
use faultlab_course::oncall::observe::telemetry::{LogLine, Source, Telemetry};

use super::{charts, dashboard, text};
use crate::tui::input::command::{LEFT_RIGHT, UP_DOWN};
use crate::tui::screen::frame::{Frame, Labelled};
use crate::tui::widgets::styled_row::Row;
use crate::tui::widgets::theme::StyleRole;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Page {
    Node,
    Log,
    /// The second page of the debrief.
    Details,
}

impl<'a> Frame<'a, '_> {
    /// Shows that a case is being generated. The number of steps that this takes is not known, so
    /// the bar always assumes three more. It slows down, and never fills.
    pub(super) fn draw_dealing(&mut self, titles: &[String], steps: usize) {
        let message = "Dealing: simulating an incident, and checking that it can be solved.";
        let note = text::how_to_play(&self.hints.hint(&UP_DOWN));
        self.draw_progress(titles, message, Progress { done: steps, total: steps + 3 }, &note);
    }

    pub(super) fn draw_rerunning(&mut self, number: CaseNumber, progress: Progress) {
        // The exam has no reruns.
        let is_exam = false;
        let message = "Rerunning the incident with each action.";
        self.draw_progress(&text::titles(number, is_exam), message, progress, "");
    }

    fn draw_progress(&mut self, titles: &[String], message: &str, progress: Progress, note: &str) {
        let mut body = vec![self.row()];
        body.extend(self.paragraph(StyleRole::Text, message));
        body.extend([self.progress((progress.done, progress.total)), self.row()]);
        body.extend(self.paragraph(StyleRole::Muted, note));

        let header = self.header(titles, self.row());
        let footer = self.full_footer(self.row(), &[]);
        self.draw_scrolled(header, &body, footer, 0);
    }

    /// Draws the page of the `selected` node or of all logs. Returns how far it can be scrolled.
    pub(super) fn draw_page(
        &mut self,
        page: Page,
        dashboard: &Dashboard,
        selected: Node,
        scroll: usize,
    ) -> usize {
        let node = (page == Page::Node).then_some(selected);
        let mut keys: Vec<Labelled<'_>> = vec![(&UP_DOWN, "scroll")];
        let mut body = Vec::new();
        if let Some(node) = node {
            keys.push((&LEFT_RIGHT, "other nodes"));
            body.extend(charts::node(self, dashboard, node));
        }
        body.extend(self.all_steps(dashboard));
        body.extend(self.full_log(&dashboard.telemetry, node));

        let header = dashboard::header(self, dashboard);
        let footer = self.full_footer(self.row(), &keys);
        self.draw_scrolled(header, &body, footer, scroll)
    }

    /// Returns the learner's probes and actions, newest first.
    fn all_steps(&self, dashboard: &Dashboard) -> Vec<Row<'a>> {
        let steps = text::steps(dashboard);
        if steps.is_empty() {
            return Vec::new();
        }
        let mut rows = vec![self.heading("YOUR STEPS", &[], self.width())];
        for step in steps.iter().rev() {
            let time = self.row().say(StyleRole::Muted, text::time(&dashboard.telemetry, step.at));
            rows.extend(self.hanging(&time, StyleRole::Text, &step.text()));
        }
        rows
    }

    /// Returns the log, newest first. With a `node`, it has only the lines by or about that node.
    fn full_log(&self, telemetry: &Telemetry, node: Option<Node>) -> Vec<Row<'a>> {
        let filter = match node {
            Some(node) => format!("by or about {}, ", telemetry.system.name(node)),
            None => String::new(),
        };
        let note = format!("{filter}newest first; seconds since the page");
        let mut rows = vec![self.heading("LOGS", &[&note, "newest first"], self.width())];
        for line in telemetry.log.iter().rev() {
            if node.is_none_or(|node| is_by_or_about(line, node)) {
                rows.push(self.log_row(telemetry, line));
            }
        }
        rows
    }

    pub(super) fn log_row(&self, telemetry: &Telemetry, line: &LogLine) -> Row<'a> {
        let time = text::time(telemetry, line.at);
        let source = text::source(telemetry.system, line.source);
        let row = self.row().say(StyleRole::Muted, format!("{time}{source:8}"));
        let row = if text::is_warning(line.event) {
            row.say(StyleRole::Title, "WARN ")
        } else {
            row.say(StyleRole::Muted, "INFO ")
        };
        row.say(StyleRole::Text, text::log_message(telemetry.system, line.event))
    }
}

fn is_by_or_about(line: &LogLine, node: Node) -> bool {
    line.source == Source::Node(node) || line.event.subject() == Some(node)
}
