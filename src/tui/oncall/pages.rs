//! The simple pages of the on-call screen: progress, a node and the logs.

use super::{charts, text};
use crate::oncall::Node;
use crate::oncall::case::number::CaseNumber;
use crate::oncall::investigation::Dashboard;
use crate::oncall::observe::telemetry::{LogLine, Source, Telemetry};
use crate::tui::input::command::{Command, LEFT_RIGHT, UP_DOWN};
use crate::tui::screen_context::frame::Frame;
use crate::tui::widgets::styled_row::Row;
use crate::tui::widgets::theme::StyleRole;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Page {
    Node,
    Log,
    /// The rest of the debrief.
    Details,
}

impl<'a> Frame<'a, '_> {
    /// Shows that a case is being dealt. The bar slows down, because the total is not known.
    pub(super) fn draw_dealing(&mut self, case: (CaseNumber, bool), steps: usize) {
        let text = "Dealing: simulating an incident, and checking that it can be solved.";
        self.draw_progress(
            case,
            [text, &text::how_to_play(&self.hints.hint(&UP_DOWN))],
            (steps, steps + 3),
        );
    }

    pub(super) fn draw_rerunning(&mut self, number: CaseNumber, progress: (usize, usize)) {
        self.draw_progress(
            (number, false),
            ["Rerunning the incident with each action.", ""],
            progress,
        );
    }

    fn draw_progress(
        &mut self,
        (number, is_exam): (CaseNumber, bool),
        [text, note]: [&str; 2],
        progress: (usize, usize),
    ) {
        let mut body = vec![self.row()];
        body.extend(self.paragraph(StyleRole::Text, text));
        body.extend([self.progress(progress), self.row()]);
        body.extend(self.paragraph(StyleRole::Muted, note));
        let footer = self.full_footer(self.row(), &[]);
        self.draw_scrolled(
            (self.header(&text::titles(number, is_exam), self.row()), &body, footer),
            0,
        );
    }

    pub(super) fn draw_page(
        &mut self,
        page: Page,
        seen: &Dashboard,
        node: Node,
        scroll: usize,
    ) -> usize {
        let mut keys: Vec<(&[Command], _)> = vec![(&UP_DOWN, "scroll")];
        let mut body = Vec::new();
        if page == Page::Node {
            keys.insert(1, (&LEFT_RIGHT, "other nodes"));
            body.extend(charts::node(self, seen, node));
        }
        body.extend(self.probes_and_log(seen, (page == Page::Node).then_some(node)));
        let header = self
            .header(&text::titles(seen.number, seen.is_exam), super::dashboard::clock(self, seen));
        self.draw_scrolled((header, &body, self.full_footer(self.row(), &keys)), scroll)
    }

    /// Returns the learner's probes and the log, newest first. `node` filters the log.
    fn probes_and_log(&self, seen: &Dashboard, node: Option<Node>) -> Vec<Row<'a>> {
        let (telemetry, mut rows) = (&seen.telemetry, Vec::new());
        for (index, (at, title, result)) in text::steps(seen).into_iter().rev().enumerate() {
            rows.extend((index == 0).then(|| self.heading("YOUR STEPS", &[], self.width())));
            let time = self.row().say(StyleRole::Muted, text::time(telemetry, at));
            rows.extend(self.hanging(&time, StyleRole::Text, &format!("{title}: {result}")));
        }
        let about = node.map(|node| format!("by or about {}, ", telemetry.system.name(node)));
        let note = format!("{}newest first; seconds since the page", about.unwrap_or_default());
        rows.push(self.heading("LOGS", &[&note, "newest first"], self.width()));
        let is_about = |line: &&LogLine| {
            node.is_none_or(|it| line.source == Source::Node(it) || line.event.subject() == node)
        };
        let lines = telemetry.log.iter().rev().filter(is_about);
        rows.extend(lines.map(|line| self.log_row(telemetry, line)));
        rows
    }

    pub(super) fn log_row(&self, telemetry: &Telemetry, line: &LogLine) -> Row<'a> {
        let (is_warning, message) = text::logged(telemetry.system, line.event);
        let source = text::source(telemetry.system, line.source);
        let time = text::time(telemetry, line.at);
        let row = self.row().say(StyleRole::Muted, format!("{time}{source:8}"));
        let (style, level) =
            if is_warning { (StyleRole::Title, "WARN ") } else { (StyleRole::Muted, "INFO ") };
        row.say(style, level).say(StyleRole::Text, message)
    }
}
