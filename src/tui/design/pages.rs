//! Lays out the pages of the design screen: the list of briefs (design challenges), a brief's
//! question about failure classes, and its form and results.
//!
//! On a wide screen, the form and the results are side by side:
//!
//! ```text
//! header
//! verdict banner, once the design has been tested
//! the brief           | the attacks
//! the form            | the defeating run, or what each choice did
//! fault -> error -> failure (the chain), after a defeat
//! footer
//! ```
//!
//! A narrow screen shows either the form or the results.

use faultlab_course::design::{Brief, records};
use faultlab_course::oncall::Class;
use faultlab_support::english;

use super::text::{self, Verdict};
use super::{Challenge, Designer, Page, form, keys, results};
use crate::tui::input::command::{CLASSES, Command, LEFT_RIGHT, UP_DOWN};
use crate::tui::screen::frame::{Frame, Labelled};
use crate::tui::widgets::styled_row::{Row, padded};
use crate::tui::widgets::theme::StyleRole;

/// The width of the screen from which the form and the results are side by side.
pub(super) const WIDE: u16 = 112;
const COLUMN_GAP: usize = 4;
const TITLE_WIDTH: usize = 50;
const CLASS_WIDTH: usize = 16;

pub(super) struct PageRows<'a> {
    pub header: Row<'a>,
    /// The rows that scroll.
    pub body: Vec<Row<'a>>,
    pub footer: Vec<Row<'a>>,
}

/// Rows that belong together, such as the form.
type Section<'a> = Vec<Row<'a>>;

/// Lays out the list of briefs, with the description of the one under the cursor.
pub(super) fn list<'a>(frame: &Frame<'a, '_>, designer: &Designer) -> PageRows<'a> {
    let mut body = vec![frame.row()];
    body.extend(frame.paragraph(StyleRole::Text, text::INTRODUCTION));
    body.push(frame.row());

    let mut passed = 0;
    for (index, Challenge { brief, .. }) in designer.challenges.iter().enumerate() {
        let mut row = brief_row(frame, brief, index == designer.selected);
        if let Some(best_cost) = records::best_cost(&designer.progress, brief) {
            row.add(StyleRole::Contained, format!("✓ {best_cost}, par {}", brief.par));
            passed += 1;
        }
        body.push(row);
    }

    let selected = designer.challenges[designer.selected].brief;
    body.push(frame.row());
    body.extend(frame.paragraph(StyleRole::Muted, &selected.description));

    let titles = ["choose a design for a failure model".to_owned()];
    let score = format!("{passed} of {} passed", designer.challenges.len());
    PageRows {
        header: frame.header(&titles, frame.row().say(StyleRole::Muted, score)),
        body,
        footer: frame.full_footer(frame.main_key("Open the brief"), &[(&UP_DOWN, "choose")]),
    }
}

fn brief_row<'a>(frame: &Frame<'a, '_>, brief: &Brief, is_selected: bool) -> Row<'a> {
    let (marker, style) =
        if is_selected { ('►', StyleRole::Title) } else { (' ', StyleRole::Text) };
    let label = match brief.number() {
        0 => "tutorial".to_owned(),
        number => format!("brief {number}"),
    };
    let title = english::capitalised(&brief.title);
    frame.row().say(style, format!("{marker} {label:9}{}", padded(&title, TITLE_WIDTH)))
}

/// Lays out the question about failure classes, with feedback once it is answered.
pub(super) fn question<'a>(frame: &Frame<'a, '_>, challenge: &Challenge) -> PageRows<'a> {
    let mut body = form::brief(frame, challenge.brief);
    body.push(frame.row());
    body.push(frame.heading("WHICH FAILURE CLASSES MUST THE DESIGN TOLERATE?", &[], frame.width()));
    for class in text::classes() {
        body.extend(class_rows(frame, challenge, class));
    }

    let choose: Labelled<'_> = (&CLASSES, "choose one or more");
    let taxonomy: Labelled<'_> = (&[Command::Taxonomy], "failure classes");
    let footer = if challenge.page == Page::Answer {
        frame.full_footer(frame.main_key("Design for these classes"), &[taxonomy])
    } else if challenge.classes.is_empty() {
        frame.full_footer(frame.row(), &[choose, taxonomy])
    } else {
        frame.full_footer(frame.main_key("Check"), &[choose, taxonomy])
    };
    PageRows { header: frame.header(&text::titles(challenge.brief), frame.row()), body, footer }
}

fn class_rows<'a>(frame: &Frame<'a, '_>, challenge: &Challenge, class: Class) -> Vec<Row<'a>> {
    let is_chosen = challenge.classes.contains(&class);
    let (mark, style) = if is_chosen { ('x', StyleRole::Title) } else { (' ', StyleRole::Text) };
    let key = frame.hints.name(Command::Class(class.digit()));
    let checkbox =
        frame.row().say(style, format!("{key} [{mark}] {}", padded(class.title(), CLASS_WIDTH)));

    if challenge.page == Page::Answer
        && let Some((feedback_style, feedback)) = text::feedback(challenge.brief, class, is_chosen)
    {
        return frame.hanging(&checkbox, feedback_style, &feedback);
    }
    vec![checkbox]
}

/// Lays out the form, the results or, on a wide screen, both.
pub(super) fn form_and_results<'a>(
    frame: &mut Frame<'a, '_>,
    challenge: &Challenge,
    best_cost: Option<u32>,
) -> PageRows<'a> {
    let is_wide = frame.buf.area.width >= WIDE;
    let score = frame.row().say(StyleRole::Muted, score(challenge, best_cost));
    let header = frame.header(&text::titles(challenge.brief), score);
    let footer = footer(frame, challenge, is_wide);
    // Leave one row for the header.
    let body_height = usize::from(frame.area.height).saturating_sub(1 + footer.len());

    let sections = if is_wide {
        two_columns(frame, challenge, body_height)
    } else if challenge.page == Page::Form {
        form_sections(frame, challenge)
    } else {
        vec![
            verdict_banner(frame, challenge),
            results::attacks(frame, challenge),
            results::chain(frame, challenge),
            results::details(frame, challenge),
        ]
    };
    PageRows { header, body: stack(frame, sections, body_height), footer }
}

/// Returns the text at the right of the header, such as `your best: 6, attempt 2`.
fn score(challenge: &Challenge, best_cost: Option<u32>) -> String {
    let mut parts = Vec::new();
    if let Some(cost) = best_cost {
        parts.push(format!("your best: {cost}"));
    }
    if challenge.attempts > 0 {
        parts.push(format!("attempt {}", challenge.attempts));
    }
    parts.join(", ")
}

fn form_sections<'a>(frame: &Frame<'a, '_>, challenge: &Challenge) -> Vec<Section<'a>> {
    vec![form::brief(frame, challenge.brief), form::options(frame, challenge)]
}

fn verdict_banner<'a>(frame: &Frame<'a, '_>, challenge: &Challenge) -> Section<'a> {
    let Some(report) = &challenge.report else { return Vec::new() };
    let (word, style) = match report.verdict {
        Verdict::Passed => ("PASSED", StyleRole::Contained),
        Verdict::OverBudget => ("COSTLY", StyleRole::Active),
        Verdict::Defeated => ("DEFEATED", StyleRole::Failure),
    };
    frame.banner(word, style, &report.summary)
}

/// Puts the form on the left and the results on the right, below the verdict.
fn two_columns<'a>(
    frame: &mut Frame<'a, '_>,
    challenge: &Challenge,
    height: usize,
) -> Vec<Section<'a>> {
    let banner = verdict_banner(frame, challenge);
    let width = (frame.width() - COLUMN_GAP) / 2;
    let left =
        frame.narrowed(width, |frame| stack(frame, form_sections(frame, challenge), usize::MAX));

    // The chain from fault to failure goes below both columns if it fits there, and otherwise into
    // the right column.
    let wide_chain = results::chain(frame, challenge);
    let is_chain_below = banner.len() + left.len() + wide_chain.len() <= height;

    // The right column may fill the screen below the banner, or match a taller left column.
    let right_height = left.len().max(height.saturating_sub(banner.len()));
    let right = frame.narrowed(width, |frame| {
        let chain = if is_chain_below { Vec::new() } else { results::chain(frame, challenge) };
        let sections =
            vec![results::attacks(frame, challenge), chain, results::details(frame, challenge)];
        stack(frame, sections, right_height)
    });

    let mut sections = vec![banner, frame.side_by_side(left, width + COLUMN_GAP, right)];
    if is_chain_below {
        sections.push(wide_chain);
    }
    sections
}

/// Joins sections, with a blank row between them if they then still fit into `height` rows.
fn stack<'a>(frame: &Frame<'a, '_>, mut sections: Vec<Section<'a>>, height: usize) -> Vec<Row<'a>> {
    sections.retain(|rows| !rows.is_empty());
    let spaced = sections.join(&frame.row());
    if spaced.len() <= height { spaced } else { sections.concat() }
}

/// Builds the footer: what Enter does (the main key), followed by the other keys.
fn footer<'a>(frame: &Frame<'a, '_>, challenge: &Challenge, is_wide: bool) -> Vec<Row<'a>> {
    let shows_form = is_wide || challenge.page == Page::Form;
    let main_key = if !shows_form {
        frame.main_key("Change the design")
    } else if challenge.attempt.is_none() {
        frame.main_key("Test the design")
    } else if challenge.is_changed_since_test() {
        frame.main_key("Test the changed design")
    } else if is_wide {
        // The results of this design are already on screen.
        frame.row()
    } else {
        frame.main_key("Show the results")
    };

    let mut other_keys: Vec<Labelled<'_>> = Vec::new();
    if shows_form {
        other_keys.push((&UP_DOWN, "choose an option"));
        other_keys.push((&LEFT_RIGHT, "change it"));
    }
    if let Some(label) = challenge.next_label() {
        other_keys.push((&[Command::NextBrief], label));
    }
    if shows_form && !is_wide {
        other_keys.push((&[keys::SWITCH], "attacks"));
    }
    other_keys.push((&[Command::Hint], "hint"));
    frame.full_footer(main_key, &other_keys)
}
