//! Draws the debrief that follows a case.
//!
//! Its first page has the marks, and is condensed until it fits the screen. Its second page has
//! every detail, and scrolls. The text of both comes from a [`Report`].
//!
//! The first page has these sections. Those in brackets appear only if there is room.
//!
//! ```text
//! DIAGNOSIS, RESPONSE   the learner's two marks
//! WHAT IT WAS           the hidden faults
//! [causal chain]        fault, error and failure
//! [evidence]            the observations that rule classes in or out
//! RECOMMENDED           the best response
//! RERUNS                the bad requests with each possible response
//! STILL OPEN            what is still broken or unknown
//! ```

use faultlab_course::oncall::Class;
use faultlab_course::oncall::debrief::WAITING;
use faultlab_course::oncall::history::{History, Tally};
use faultlab_support::english;
use unicode_width::UnicodeWidthStr;

use super::controls::CHARTS;
use super::text::{self, Advice, Evidence, Grade, Report, RerunLine, Verdict};
use crate::tui::input::command::{Command, LEVELS, UP_DOWN};
use crate::tui::screen::frame::Frame;
use crate::tui::widgets::key_row;
use crate::tui::widgets::paragraphs::wrapped;
use crate::tui::widgets::styled_row::{Row, padded};
use crate::tui::widgets::theme::StyleRole;

/// The number of latest cases that the header counts.
const RECENT_CASES: usize = 10;
const BAR_WIDTH_MAX: usize = 60;
/// The width of the labels that begin a section.
const LABEL_WIDTH: usize = 13;
/// The width that a row of the table of reruns needs beside its label.
const FIGURES_WIDTH: usize = 42;

// The theme names its colours after the stages of a fault. These say what they mean here.
const GOOD_STYLE: StyleRole = StyleRole::Contained;
const WARNING_STYLE: StyleRole = StyleRole::Active;

/// How much the first page says.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Density {
    Roomy,
    /// Without the reasons for the recommended steps.
    Tight,
    /// Like `Tight`, but it only names the faults. If something is still broken, STILL OPEN lists
    /// nothing else.
    Tightest,
}

/// Draws the first page, and returns how far it can be scrolled.
pub(super) fn draw_marks(
    frame: &mut Frame<'_, '_>,
    report: &Report,
    history: &History,
    scroll: usize,
) -> usize {
    let next_case = frame.main_key(&format!("Next case, level {}", history.level() as u8));
    let footer = frame.footer(
        next_case,
        &[(&[CHARTS], "details"), (&[Command::CaseLesson], "lesson")],
        &[(&LEVELS, "other level"), (&[Command::Share], "share")],
    );
    let toast_rows = frame.toast.map_or(0, |toast| frame.paragraph(StyleRole::Accent, toast).len());
    // The body gets what the one-row header, any notification and the footer leave.
    let height = usize::from(frame.area.height).saturating_sub(1 + toast_rows + footer.len());

    // Use the first density that fits. If none does, the tightest one scrolls.
    let mut body = Vec::new();
    for density in [Density::Roomy, Density::Tight, Density::Tightest] {
        body = marks_page(frame, report, density, height);
        if body.len() <= height {
            break;
        }
    }
    frame.draw_scrolled(header(frame, report, history), &body, footer, scroll)
}

/// Draws the second page, and returns how far it can be scrolled.
pub(super) fn draw_details(
    frame: &mut Frame<'_, '_>,
    report: &Report,
    history: &History,
    scroll: usize,
) -> usize {
    let bystander = match &report.bystander {
        Some(bystander) => frame.paragraph(StyleRole::Text, &bystander.long),
        None => Vec::new(),
    };
    let mut reruns = rerun_table(frame, report, usize::MAX);
    reruns.extend(paragraphs(frame, StyleRole::Muted, &report.notes));
    let mut sections = vec![
        causal_chain(frame, report),
        evidence(frame, report),
        bystander,
        recommendation(frame, report),
        reruns,
        lookalikes(frame, report),
        results_by_class(frame, history),
        labelled(frame, "STILL OPEN", WARNING_STYLE, &report.follow_up().join(" ")),
    ];
    sections.retain(|rows| !rows.is_empty());

    let body = sections.join(&frame.row());
    let footer = frame.full_footer(frame.row(), &[(&UP_DOWN, "scroll")]);
    frame.draw_scrolled(header(frame, report, history), &body, footer, scroll)
}

fn header<'a>(frame: &Frame<'a, '_>, report: &Report, history: &History) -> Row<'a> {
    let Tally { right, played } = history.recent(RECENT_CASES);
    let score = format!("diagnoses: {right} of your last {played} right");
    let title = format!("case {}: debrief", report.number);
    frame.header(&[title], frame.row().say(StyleRole::Muted, score))
}

/// Lays out the first page for `height` rows. It always ends with what is still open.
fn marks_page<'a>(
    frame: &Frame<'a, '_>,
    report: &Report,
    density: Density,
    height: usize,
) -> Vec<Row<'a>> {
    let mut sections = Vec::new();
    if let Some(diagnosis) = &report.diagnosis {
        sections.push(verdict(frame, "DIAGNOSIS", diagnosis));
    }
    if let Some(response) = &report.response {
        sections.push(verdict(frame, "RESPONSE", response));
    }
    sections.push(findings(frame, report, density));
    // The optional sections are inserted here, once it is known how much room is left.
    let mut optional_position = sections.len();
    sections.push(match density {
        Density::Roomy => recommendation(frame, report),
        Density::Tight | Density::Tightest => {
            labelled(frame, "RECOMMENDED", GOOD_STYLE, &report.recommendation_sentence())
        }
    });

    // The table of reruns gets the rows that the other sections and the gaps between them leave.
    let open_items = open_items(frame, report, density);
    let table_height = height.saturating_sub(spaced_height(&sections) + open_items.len() + 1);
    sections.push(rerun_table(frame, report, table_height));
    sections.push(open_items);

    for optional in [causal_chain(frame, report), evidence(frame, report)] {
        if spaced_height(&sections) + optional.len() <= height {
            sections.insert(optional_position, optional);
            optional_position += 1;
        }
    }

    match density {
        Density::Roomy => sections.join(&frame.row()),
        Density::Tight | Density::Tightest => join_within(frame, sections, height),
    }
}

/// Joins sections, with as many blank rows between them as fit in `height` rows. The lowest gaps
/// get theirs first.
fn join_within<'a>(
    frame: &Frame<'a, '_>,
    mut sections: Vec<Vec<Row<'a>>>,
    height: usize,
) -> Vec<Row<'a>> {
    let spare_rows = height.saturating_sub(sections.iter().map(Vec::len).sum());
    for section in sections.iter_mut().rev().skip(1).take(spare_rows) {
        section.push(frame.row());
    }
    sections.concat()
}

/// Returns the height of the sections with a blank row after each.
fn spaced_height(sections: &[Vec<Row<'_>>]) -> usize {
    sections.iter().map(|rows| rows.len() + 1).sum()
}

fn verdict<'a>(frame: &Frame<'a, '_>, name: &str, verdict: &Verdict) -> Vec<Row<'a>> {
    let (style, sign) = match verdict.grade {
        Grade::Good => (GOOD_STYLE, '✓'),
        Grade::Mixed => (WARNING_STYLE, '~'),
        Grade::Bad => (StyleRole::Failure, '✗'),
    };
    let heading = frame
        .row()
        .say(StyleRole::Title, padded(name, 10))
        .say(style, format!("{sign} {} ", verdict.word));
    let rule = "━".repeat(frame.width().saturating_sub(heading.width()));

    let mut rows = vec![heading.say(style, rule)];
    rows.extend(paragraphs(frame, StyleRole::Text, &verdict.reasons));
    rows
}

/// Names the faults, and any healthy instance that looked faulty.
fn findings<'a>(frame: &Frame<'a, '_>, report: &Report, density: Density) -> Vec<Row<'a>> {
    let is_brief = density == Density::Tightest;
    let mut text = if is_brief { report.fault_names.clone() } else { report.findings.join(" ") };
    if let Some(bystander) = &report.bystander {
        text.push(' ');
        text.push_str(if is_brief { &bystander.short } else { &bystander.long });
    }
    labelled(frame, "WHAT IT WAS", StyleRole::Title, &text)
}

fn open_items<'a>(frame: &Frame<'a, '_>, report: &Report, density: Density) -> Vec<Row<'a>> {
    let is_broken = !report.open.broken.is_empty();
    let text = if is_broken && density == Density::Tightest {
        report.open.broken.join(" ")
    } else {
        report.follow_up().join(" ")
    };
    let style = if is_broken { StyleRole::Failure } else { WARNING_STYLE };
    labelled(frame, "STILL OPEN", style, &text)
}

fn causal_chain<'a>(frame: &Frame<'a, '_>, report: &Report) -> Vec<Row<'a>> {
    frame.chain([&report.faults, &report.errors, &report.failures])
}

/// Returns the recommended steps, each with its purpose and its reason.
fn recommendation<'a>(frame: &Frame<'a, '_>, report: &Report) -> Vec<Row<'a>> {
    let purpose_width = widest(report.recommendation.iter().map(|advice| advice.purpose)) + 2;
    let mut rows =
        vec![frame.heading("RECOMMENDED", &["in this order, at any pace"], frame.width())];
    for (number, Advice { purpose, action, reason }) in (1..).zip(&report.recommendation) {
        let purpose = format!("{number} {}", padded(purpose, purpose_width));
        let label = frame.row().say(GOOD_STYLE, purpose);
        let action = english::sentence(action);
        let fits_one_row = label.width() + action.width() + 1 + reason.width() <= frame.width();
        if fits_one_row {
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

/// Returns a table of observations and conclusions, with a blank row between two faults.
fn evidence<'a>(frame: &Frame<'a, '_>, report: &Report) -> Vec<Row<'a>> {
    let lines = report.evidence.iter().flatten();
    let conclusion_width =
        widest(lines.clone().map(|line| line.conclusion.as_str())).min(frame.width() / 2);
    let observation_width = widest(lines.map(|line| line.observation.as_str()))
        .min(frame.width() - conclusion_width - 2);

    let notes = ["the dashboard and every probe, 4 s after the page", "4 s after the page"];
    let mut rows = vec![frame.heading("WHAT THE EVIDENCE SHOWED", &notes, frame.width())];
    for (index, lines_of_fault) in report.evidence.iter().enumerate() {
        if index > 0 {
            rows.push(frame.row());
        }
        for line in lines_of_fault {
            rows.extend(evidence_rows(frame, line, observation_width, conclusion_width));
        }
    }
    if let Some(decoys) = &report.decoys {
        rows.extend(frame.paragraph(StyleRole::Muted, decoys));
    }
    rows
}

fn evidence_rows<'a>(
    frame: &Frame<'a, '_>,
    line: &Evidence,
    observation_width: usize,
    conclusion_width: usize,
) -> Vec<Row<'a>> {
    let observation_style = if line.is_decisive { StyleRole::Title } else { StyleRole::Text };
    let conclusion_style = if line.is_decisive { GOOD_STYLE } else { StyleRole::Muted };
    let mut observation = wrapped(&line.observation, observation_width).into_iter();
    let mut conclusion = wrapped(&line.conclusion, conclusion_width).into_iter();

    let mut rows = Vec::new();
    for _ in 0..observation.len().max(conclusion.len()) {
        let left = padded(&observation.next().unwrap_or_default(), observation_width + 2);
        let right = conclusion.next().unwrap_or_default();
        rows.push(frame.row().say(observation_style, left).say(conclusion_style, right));
    }
    rows
}

fn lookalikes<'a>(frame: &Frame<'a, '_>, report: &Report) -> Vec<Row<'a>> {
    let mut rows = paragraphs(frame, StyleRole::Text, &report.lookalikes);
    if !rows.is_empty() {
        rows.insert(0, frame.heading("WHAT COULD NOT BE TOLD APART", &[], frame.width()));
    }
    rows
}

/// Returns the table of responses, with a bar for the bad requests of each. The bar is solid for
/// those during the incident, and shaded for those in the later test of redundancy:
///
/// ```text
/// label        ending        tag    result           bar
/// restart n2   healthy       best   120 + 30 later   ████░
/// wait         still broken         480 + 90 later   ████████████████░░░
/// ```
fn rerun_table<'a>(frame: &Frame<'a, '_>, report: &Report, height: usize) -> Vec<Row<'a>> {
    let lines = fitting_lines(report, frame.width(), height);
    let results: Vec<String> = lines.iter().map(|line| line.result()).collect();
    let label_width = widest(lines.iter().map(|line| line.label.as_str())) + 1;
    let ending_width = widest(lines.iter().map(|line| line.ending.as_str())) + 2;
    let tag_width = widest(lines.iter().map(|line| line.tag)) + 1;
    let result_width = widest(results.iter().map(String::as_str));
    let text_width = label_width + ending_width + tag_width + result_width + 2;
    let bar_width = frame.width().saturating_sub(text_width).min(BAR_WIDTH_MAX);

    // Scale the bars to the worst response, but at least to the error budget, so that a few bad
    // requests do not fill the width.
    let full_bar =
        lines.iter().map(|line| line.during + line.later).fold(text::ERROR_BUDGET, u32::max);
    let cells = |requests: u32| (requests as usize * bar_width).div_ceil(full_bar as usize);

    let notes = [report.measure.long.as_str(), report.measure.short.as_str()];
    let mut rows = vec![frame.heading("RERUNS", &notes, frame.width())];
    for (line, result) in lines.iter().zip(results) {
        let label_style = if line.is_learners { StyleRole::Title } else { StyleRole::Text };
        let style = if line.is_complete { GOOD_STYLE } else { StyleRole::Failure };
        let during_cells = cells(line.during);
        let later_cells = cells(line.during + line.later) - during_cells;
        let row = frame
            .row()
            .say(label_style, padded(&line.label, label_width))
            .say(style, padded(&line.ending, ending_width))
            .say(StyleRole::Accent, padded(line.tag, tag_width))
            .say(StyleRole::Text, format!("{result:>result_width$} "))
            .say(style, "█".repeat(during_cells) + &"░".repeat(later_cells));
        rows.push(row);
    }
    rows
}

/// Chooses the responses that fit in `width` columns, and in `height` rows with a heading. The
/// learner's response and the best one are always included.
fn fitting_lines(report: &Report, width: usize, height: usize) -> Vec<&RerunLine> {
    let mut lines = Vec::new();
    for line in &report.reruns {
        // One long label would widen its column, and leave no space for any row's figures.
        let fits_width = line.label.width() + FIGURES_WIDTH <= width;
        if fits_width || line.is_learners_or_best() {
            lines.push(line);
        }
    }

    // Drop lines from the bottom, but keep the one that shows the cost of doing nothing.
    let is_essential = |line: &RerunLine| line.is_learners_or_best() || line.index == WAITING;
    while lines.len() >= height {
        let Some(last) = lines.iter().rposition(|line| !is_essential(line)) else { break };
        lines.remove(last);
    }
    lines
}

fn results_by_class<'a>(frame: &Frame<'a, '_>, history: &History) -> Vec<Row<'a>> {
    let mut results = Vec::new();
    for class in Class::ALL {
        if let Some(score) = text::score(history, class) {
            results.push((score, class.title().to_owned()));
        }
    }
    let note = "right answers by class. The classes that you miss come up more often";
    let mut rows =
        vec![frame.heading("YOUR RESULTS", &[note, "right answers by class"], frame.width())];
    rows.extend(key_row::wrap(frame.row(), &results, frame.width()));
    rows
}

fn labelled<'a>(frame: &Frame<'a, '_>, label: &str, style: StyleRole, text: &str) -> Vec<Row<'a>> {
    frame.hanging(&frame.row().say(style, padded(label, LABEL_WIDTH)), StyleRole::Text, text)
}

fn paragraphs<'a>(frame: &Frame<'a, '_>, style: StyleRole, texts: &[String]) -> Vec<Row<'a>> {
    texts.iter().flat_map(|text| frame.paragraph(style, text)).collect()
}

fn widest<'t>(texts: impl Iterator<Item = &'t str>) -> usize {
    texts.map(UnicodeWidthStr::width).max().unwrap_or(0)
}
