//! Draws the debrief.

use unicode_width::UnicodeWidthStr;

use super::controls::CHARTS;
use super::text::{self, Advice, Grade, Report, Verdict};
use crate::english;
use crate::oncall::Class;
use crate::oncall::history::History;
use crate::tui::input::action::Action;
use crate::tui::input::command::{Command, LEVELS, UP_DOWN};
use crate::tui::screen_context::frame::Frame;
use crate::tui::widgets::key_row;
use crate::tui::widgets::paragraphs::wrapped;
use crate::tui::widgets::styled_row::{Row, padded};
use crate::tui::widgets::theme::StyleRole;

/// The number of latest cases that the header counts.
const RECENT: usize = 10;
const BAR_MAX: usize = 60;
/// The width of the labels that begin a section.
const LABEL: usize = 13;

/// How much the first page says.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Density {
    Roomy,
    /// Without the reasons for the recommended steps.
    Tight,
    /// Without the evidence either, and without unknown causes if something is still broken.
    Tightest,
}

/// Draws the marks or the details, and returns how far they can be scrolled.
pub(super) fn draw(
    frame: &mut Frame<'_, '_>,
    (report, history): (&Report, &History),
    is_detailed: bool,
    scroll: usize,
) -> usize {
    let (right, played) = history.recent(RECENT);
    let score = frame
        .row()
        .say(StyleRole::Muted, format!("diagnoses: {right} of your last {played} right"));
    let header = frame.header(&[format!("case {}: debrief", report.number)], score);
    let keys: [(&[Command], &str); 4] = [
        (&[CHARTS], "details"),
        (&[Command::CaseLesson], "lesson"),
        (&LEVELS, "other level"),
        (&[Action::Share.into()], "share"),
    ];
    if is_detailed {
        let chain = frame.chain([&report.faults, &report.errors, &report.failures]);
        let notes = report.notes.iter().flat_map(|text| frame.paragraph(StyleRole::Muted, text));
        let actions = actions(frame, report, usize::MAX).into_iter().chain(notes).collect();
        let mut sections = vec![
            chain,
            evidence(frame, report),
            report
                .bystander
                .iter()
                .flat_map(|[long, _]| frame.paragraph(StyleRole::Text, long))
                .collect(),
            recommendation(frame, report),
            actions,
            lookalikes(frame, report),
            record(frame, history),
            labelled(frame, "STILL OPEN", StyleRole::Active, &report.follow_up().join(" ")),
        ];
        sections.retain(|rows| !rows.is_empty());
        let footer = frame.full_footer(frame.row(), &[(&UP_DOWN, "scroll")]);
        return frame.draw_scrolled((header, &sections.join(&frame.row()), footer), scroll);
    }
    let next = frame.main_key(&format!("Next case, level {}", history.level() as u8));
    let footer = frame.footer(next, &keys[..2], &keys[2..]);
    let notice = frame.toast.map_or(0, |text| frame.paragraph(StyleRole::Accent, text).len());
    let room = usize::from(frame.area.height).saturating_sub(1 + notice + footer.len());
    let layouts = [Density::Roomy, Density::Tight, Density::Tightest];
    let mut bodies = layouts.into_iter().map(|density| marks(frame, report, density, room));
    let body = bodies.find(|rows| rows.len() <= room);
    let body = body.unwrap_or_else(|| marks(frame, report, Density::Tightest, room));
    frame.draw_scrolled((header, &body, footer), scroll)
}

/// Returns the first page. It always ends with what is still open.
fn marks<'a>(
    frame: &Frame<'a, '_>,
    report: &Report,
    density: Density,
    room: usize,
) -> Vec<Row<'a>> {
    let marks = [("DIAGNOSIS", &report.diagnosis), ("RESPONSE", &report.response)];
    let mut sections: Vec<_> =
        marks.iter().filter_map(|(name, it)| Some(verdict(frame, name, it.as_ref()?))).collect();
    let open = if density == Density::Tightest && !report.open.broken.is_empty() {
        report.open.broken.clone()
    } else {
        report.follow_up()
    };
    let findings =
        if density == Density::Tightest { &report.names } else { &report.findings.join(" ") };
    let bystander =
        report.bystander.as_ref().map_or("", |it| &it[usize::from(density == Density::Tightest)]);
    let findings = format!("{findings} {bystander}");
    sections.push(labelled(frame, "WHAT IT WAS", StyleRole::Title, findings.trim_end()));
    sections.push(match density {
        Density::Roomy => recommendation(frame, report),
        _ => labelled(frame, "RECOMMENDED", StyleRole::Contained, &report.steps()),
    });
    let style = if report.open.broken.is_empty() { StyleRole::Active } else { StyleRole::Failure };
    let open = labelled(frame, "STILL OPEN", style, &open.join(" "));

    // Blank rows between the sections are worth more than further rows of the table.
    let used = sections.concat().len() + open.len() + sections.len() + 1;
    sections.extend([actions(frame, report, room.saturating_sub(used)), open]);
    let spaced =
        |sections: &[Vec<Row<'_>>]| sections.iter().map(|rows| rows.len() + 1).sum::<usize>();
    let chain = frame.chain([&report.faults, &report.errors, &report.failures]);
    if spaced(&sections) + chain.len() <= room {
        sections.insert(sections.len() - 3, chain);
    }
    let evidence = evidence(frame, report);
    if spaced(&sections) + evidence.len() <= room {
        sections.insert(sections.len() - 3, evidence);
    }
    if density == Density::Roomy {
        return sections.join(&frame.row());
    }
    let spare = room.saturating_sub(sections.concat().len());
    sections.iter_mut().rev().skip(1).take(spare).for_each(|rows| rows.push(frame.row()));
    sections.concat()
}

fn labelled<'a>(frame: &Frame<'a, '_>, label: &str, style: StyleRole, text: &str) -> Vec<Row<'a>> {
    frame.hanging(&frame.row().say(style, padded(label, LABEL)), StyleRole::Text, text)
}

/// Returns the recommended steps, each with its purpose and its reason.
fn recommendation<'a>(frame: &Frame<'a, '_>, report: &Report) -> Vec<Row<'a>> {
    let mut rows =
        vec![frame.heading("RECOMMENDED", &["in this order, at any pace"], frame.width())];
    let left = report.recommendation.iter().map(|it| it.purpose.width()).max().unwrap_or(0) + 2;
    for (number, Advice { purpose, action, reason }) in (1..).zip(&report.recommendation) {
        let label =
            frame.row().say(StyleRole::Contained, format!("{number} {}", padded(purpose, left)));
        let action = english::sentence(action);
        if label.width() + action.width() + 1 + reason.width() <= frame.width() {
            rows.push(
                label.say(StyleRole::Title, action).say(StyleRole::Muted, format!(" {reason}")),
            );
        } else {
            let indent = frame.row().say(StyleRole::Text, " ".repeat(label.width()));
            rows.extend(frame.hanging(&label, StyleRole::Title, &action));
            rows.extend(frame.hanging(&indent, StyleRole::Muted, reason));
        }
    }
    rows
}

fn verdict<'a>(frame: &Frame<'a, '_>, name: &str, verdict: &Verdict) -> Vec<Row<'a>> {
    let (style, sign) = match verdict.grade {
        Grade::Good => (StyleRole::Contained, '✓'),
        Grade::Mixed => (StyleRole::Active, '~'),
        Grade::Bad => (StyleRole::Failure, '✗'),
    };
    let row = frame
        .row()
        .say(StyleRole::Title, padded(name, 10))
        .say(style, format!("{sign} {} ", verdict.word));
    let rule = "━".repeat(frame.width().saturating_sub(row.width()));
    let reasons = verdict.reasons.iter().flat_map(|text| frame.paragraph(StyleRole::Text, text));
    [row.say(style, rule)].into_iter().chain(reasons).collect()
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

/// Returns the table of actions in at most `room` rows. Waiting, the best and the learner's always stay.
fn actions<'a>(frame: &Frame<'a, '_>, report: &Report, room: usize) -> Vec<Row<'a>> {
    let notes = report.measure.each_ref().map(String::as_str);
    let mut rows = vec![frame.heading("RERUNS", &notes, frame.width())];
    let mut lines: Vec<_> = report.actions.iter().collect();
    // A long list of actions would leave no room for the figures of the rows that matter.
    lines.retain(|it| !it.tag.is_empty() || it.label.width() + 42 <= frame.width());
    while let Some(last) = lines
        .iter()
        .rposition(|it| it.index > 0 && it.tag.is_empty())
        .filter(|_| lines.len() >= room)
    {
        lines.remove(last);
    }
    let results: Vec<String> = lines.iter().map(|it| it.result()).collect();
    let widest = |texts: &mut dyn Iterator<Item = &str>| {
        texts.map(UnicodeWidthStr::width).max().unwrap_or(0)
    };
    let left = widest(&mut lines.iter().map(|it| it.label.as_str())) + 1;
    let middle = widest(&mut results.iter().map(String::as_str));
    let right = widest(&mut lines.iter().map(|it| it.ending.as_str())) + 2;
    let tags = widest(&mut lines.iter().map(|it| it.tag));
    let bars = frame.width().saturating_sub(left + middle + right + tags + 3).min(BAR_MAX);
    // A few bad requests must not fill the width.
    let most =
        lines.iter().map(|it| it.during + it.later).fold(text::ERROR_BUDGET, u32::max) as usize;
    for (line, result) in lines.iter().zip(results) {
        let name = if line.is_own { StyleRole::Title } else { StyleRole::Text };
        let style = if line.is_complete { StyleRole::Contained } else { StyleRole::Failure };
        let [now, all] =
            [line.during, line.during + line.later].map(|it| (it as usize * bars).div_ceil(most));
        let bar = "█".repeat(now) + &"░".repeat(all - now);
        let row = frame
            .row()
            .say(name, padded(&line.label, left))
            .say(style, padded(&line.ending, right));
        let row = row.say(StyleRole::Accent, padded(line.tag, tags + 1));
        rows.push(row.say(StyleRole::Text, format!("{result:>middle$} ")).say(style, bar));
    }
    rows
}

fn record<'a>(frame: &Frame<'a, '_>, history: &History) -> Vec<Row<'a>> {
    let note = "right answers by class. The classes that you miss come up more often";
    let mut rows =
        vec![frame.heading("YOUR RESULTS", &[note, "right answers by class"], frame.width())];
    let results: Vec<_> = Class::ALL
        .iter()
        .filter_map(|it| Some((text::score(history, *it)?, it.title().to_owned())))
        .collect();
    rows.extend(key_row::wrap(frame.row(), &results, frame.width()));
    rows
}
