//! Draws the debrief.

use unicode_width::UnicodeWidthStr;

use super::text::{self, Report, Verdict};
use crate::lessons;
use crate::oncall::Class;
use crate::oncall::history::History;
use crate::tui::input::action::Action;
use crate::tui::input::command::{Command, LEVELS};
use crate::tui::screen_context::frame::Frame;
use crate::tui::widgets::paragraphs::wrapped;
use crate::tui::widgets::styled_row::{Row, padded};
use crate::tui::widgets::theme::StyleRole;

/// The number of latest cases that the header counts.
const RECENT: usize = 10;
const BAR_MAX: usize = 60;

/// Draws the debrief, and returns how far it can be scrolled.
pub(super) fn draw(
    frame: &mut Frame<'_, '_>,
    report: &Report,
    history: &History,
    scroll: usize,
) -> usize {
    let (word, style) = match report.verdict {
        Verdict::Right => ("RIGHT", StyleRole::Contained),
        Verdict::Close => ("CLOSE", StyleRole::Active),
        Verdict::Wrong => ("WRONG", StyleRole::Failure),
    };
    let sections = [
        frame.banner(word, style, &report.summary),
        frame.chain([&report.faults, &report.errors, &report.failures]),
        evidence(frame, report),
        actions(frame, report),
        lookalikes(frame, report),
        record(frame, history),
    ];
    let sections: Vec<_> = sections.into_iter().filter(|rows| !rows.is_empty()).collect();
    let body = sections.join(&frame.row());
    let (right, played) = history.recent(RECENT);
    let score = frame.row().say(StyleRole::Muted, format!("{right} of your last {played} right"));
    let header = frame.header(&[format!("case {}: debrief", report.number)], score);
    let next = frame.main_key(&format!("Next case, level {}", history.level() as u8));
    let lesson = lessons::label(report.lesson);
    let is_wide = frame.width() >= 76 + lesson.width();
    let keys: [(&[Command], &str); 4] = [
        (&LEVELS, "other level"),
        (&[Command::OpenInLab], if is_wide { "this run in the lab" } else { "lab" }),
        (&[Action::Share.into()], "share"),
        (&[Command::CaseLesson], if is_wide { &lesson } else { "lesson" }),
    ];
    frame.draw_scrolled((header, &body, frame.keys(next, &keys)), scroll)
}

fn evidence<'a>(frame: &Frame<'a, '_>, report: &Report) -> Vec<Row<'a>> {
    let all = report.evidence.iter().flatten();
    let right =
        all.clone().map(|it| it.conclusion.width()).max().unwrap_or(0).min(frame.width() / 2);
    let longest = all.map(|it| it.observation.width()).max().unwrap_or(0);
    let left = longest.min(frame.width() - right - 2);
    let note = ["the dashboard and every probe, 4 s after the page", "4 s after the page"];
    let mut rows = vec![frame.heading("WHAT THE EVIDENCE SHOWED", &note, frame.width())];
    for (index, lines) in report.evidence.iter().enumerate() {
        rows.extend((index > 0).then(|| frame.row()));
        for line in lines {
            let [plain, marked] = if line.is_decisive {
                [StyleRole::Title, StyleRole::Contained]
            } else {
                [StyleRole::Text, StyleRole::Muted]
            };
            let mut texts = wrapped(&line.observation, left).into_iter();
            let mut conclusions = wrapped(&line.conclusion, right).into_iter();
            for _ in 0..texts.len().max(conclusions.len()) {
                let row =
                    frame.row().say(plain, padded(&texts.next().unwrap_or_default(), left + 2));
                rows.push(row.say(marked, conclusions.next().unwrap_or_default()));
            }
        }
    }
    rows.extend(report.decoys.iter().flat_map(|text| frame.paragraph(StyleRole::Muted, text)));
    rows
}

fn lookalikes<'a>(frame: &Frame<'a, '_>, report: &Report) -> Vec<Row<'a>> {
    let mut rows = Vec::new();
    for text in &report.lookalikes {
        rows.extend(frame.paragraph(StyleRole::Text, text));
    }
    if !rows.is_empty() {
        rows.insert(0, frame.heading("WHAT COULD NOT BE TOLD APART", &[], frame.width()));
    }
    rows
}

fn actions<'a>(frame: &Frame<'a, '_>, report: &Report) -> Vec<Row<'a>> {
    let notes = ["bad requests in a rerun from the moment you decided", "bad requests, by rerun"];
    let mut rows = vec![frame.heading("WHAT EACH ACTION WOULD HAVE DONE", &notes, frame.width())];
    let lines = &report.actions;
    let left =
        lines.iter().map(|it| it.label.width()).max().unwrap_or(0).min(frame.width() * 2 / 5);
    let right = lines.iter().map(|it| it.result().width() + it.tag.width()).max().unwrap_or(0);
    let room = frame.width().saturating_sub(left + right + 4).min(BAR_MAX);
    let most = lines.iter().map(|it| it.during + it.later).max().unwrap_or(0).max(1) as usize;
    for line in lines {
        let mut labels = wrapped(&line.label, left);
        let last = labels.pop().unwrap_or_default();
        let name = if line.is_own { StyleRole::Title } else { StyleRole::Text };
        rows.extend(labels.into_iter().map(|label| frame.row().say(name, label)));
        let style = if line.is_good { StyleRole::Contained } else { StyleRole::Failure };
        let bar = "█".repeat(((line.during + line.later) as usize * room).div_ceil(most));
        let row = frame.row().say(name, padded(&last, left + 1)).say(style, bar);
        let row = row.say(StyleRole::Text, format!(" {}  ", line.result()));
        rows.push(row.say(StyleRole::Accent, line.tag));
    }
    rows.extend(report.notes.iter().flat_map(|text| frame.paragraph(StyleRole::Muted, text)));
    rows
}

fn record<'a>(frame: &Frame<'a, '_>, history: &History) -> Vec<Row<'a>> {
    let note = "right answers by class. The classes that you miss come up more often";
    let mut rows =
        vec![frame.heading("YOUR RESULTS", &[note, "right answers by class"], frame.width())];
    let results: Vec<(String, &str)> =
        Class::ALL.iter().filter_map(|it| Some((text::score(history, *it)?, it.title()))).collect();
    rows.extend(frame.pairs(frame.row(), results.iter().map(|(score, it)| (score.as_str(), *it))));
    rows
}
