//! Lays out the pages of the design screen.

use super::text::{self, Verdict};
use super::{Challenge, Designer, Page, form, keys, results};
use crate::design::records;
use crate::english;
use crate::tui::input::action::Action;
use crate::tui::input::command::{CLASSES, Command, LEFT_RIGHT, UP_DOWN};
use crate::tui::screen_context::frame::Frame;
use crate::tui::widgets::styled_row::{Row, padded};
use crate::tui::widgets::theme::StyleRole;

/// The width of the screen from which the form and the results are side by side.
pub(super) const WIDE: u16 = 112;
const GAP: usize = 4;

/// A page's header, body and footer.
type Parts<'a> = (Row<'a>, Vec<Row<'a>>, Vec<Row<'a>>);

pub(super) fn list<'a>(frame: &Frame<'a, '_>, designer: &Designer) -> Parts<'a> {
    let mut body = vec![frame.row()];
    body.extend(frame.paragraph(StyleRole::Text, text::INTRODUCTION));
    body.push(frame.row());
    let mut passed = 0;
    for (index, Challenge { brief, .. }) in designer.challenges.iter().enumerate() {
        let (marker, style) = if index == designer.selected {
            ('►', StyleRole::Title)
        } else {
            (' ', StyleRole::Text)
        };
        let best = records::best_cost(&designer.progress, brief);
        passed += usize::from(best.is_some());
        let number = if index == 0 { "tutorial".to_owned() } else { format!("brief {index}") };
        let title = english::capitalised(&brief.title);
        let mut row = frame.row().say(style, format!("{marker} {number:9}{}", padded(&title, 50)));
        best.inspect(|best| row.add(StyleRole::Contained, format!("✓ {best}, par {}", brief.par)));
        body.push(row);
    }
    body.push(frame.row());
    body.extend(
        frame
            .paragraph(StyleRole::Muted, &designer.challenges[designer.selected].brief.description),
    );
    let score = format!("{passed} of {} passed", designer.challenges.len());
    let titles = ["choose a design for a failure model".to_owned()];
    let header = frame.header(&titles, frame.row().say(StyleRole::Muted, score));
    (header, body, frame.full_footer(frame.main_key("Open the brief"), &[(&UP_DOWN, "choose")]))
}

pub(super) fn question<'a>(frame: &Frame<'a, '_>, it: &Challenge) -> Parts<'a> {
    let mut body = form::brief(frame, it.brief);
    body.push(frame.row());
    body.push(frame.heading("WHICH FAILURE CLASSES MUST THE DESIGN TOLERATE?", &[], frame.width()));
    for class in text::classes() {
        let is_chosen = it.classes.contains(&class);
        let (mark, style) =
            if is_chosen { ('x', StyleRole::Title) } else { (' ', StyleRole::Text) };
        let key = frame.hints.name(Action::Class(class.digit()));
        let label = format!("{key} [{mark}] {}", padded(class.title(), 16));
        let label = frame.row().say(style, label);
        match text::feedback(it.brief, class, is_chosen).filter(|_| it.page == Page::Answer) {
            Some((style, text)) => body.extend(frame.hanging(&label, style, &text)),
            None => body.push(label),
        }
    }
    let keys: [(&[Command], _); 2] =
        [(&CLASSES, "choose one or more"), (&[Action::Taxonomy.into()], "failure classes")];
    let footer = match it.page {
        Page::Question if it.classes.is_empty() => frame.full_footer(frame.row(), &keys),
        Page::Question => frame.full_footer(frame.main_key("Check"), &keys),
        _ => frame.full_footer(frame.main_key("Design for these classes"), &keys[1..]),
    };
    (frame.header(&text::titles(it.brief), frame.row()), body, footer)
}

/// Returns the form, the results or, on a wide screen, both. `best` is the learner's lowest cost.
pub(super) fn workbench<'a>(
    frame: &mut Frame<'a, '_>,
    it: &Challenge,
    best: Option<u32>,
) -> Parts<'a> {
    let is_wide = frame.buf.area.width >= WIDE;
    let attempt = (it.attempts > 0).then(|| format!("attempt {}", it.attempts));
    let score: Vec<String> =
        best.map(|best| format!("your best: {best}")).into_iter().chain(attempt).collect();
    let header =
        frame.header(&text::titles(it.brief), frame.row().say(StyleRole::Muted, score.join(", ")));
    let footer = footer(frame, it, is_wide);
    let banner = it.report.iter().flat_map(|report| {
        let (word, style) = match report.verdict {
            Verdict::Passed => ("PASSED", StyleRole::Contained),
            Verdict::OverBudget => ("COSTLY", StyleRole::Active),
            Verdict::Defeated => ("DEFEATED", StyleRole::Failure),
        };
        frame.banner(word, style, &report.summary)
    });
    let banner: Vec<Row<'a>> = banner.collect();
    let room = usize::from(frame.area.height).saturating_sub(1 + footer.len());
    let sections = match it.page {
        _ if is_wide => columns(frame, it, banner, room),
        Page::Form => vec![form::brief(frame, it.brief), form::options(frame, it)],
        _ => {
            let [attacks, chain] = [results::attacks(frame, it), results::chain(frame, it)];
            vec![banner, attacks, chain, results::details(frame, it)]
        }
    };
    (header, stack(frame, sections, room), footer)
}

/// Joins sections, with a blank row between them if they all fit into `room` rows then.
fn stack<'a>(frame: &Frame<'a, '_>, mut sections: Vec<Vec<Row<'a>>>, room: usize) -> Vec<Row<'a>> {
    sections.retain(|rows| !rows.is_empty());
    let spaced = sections.join(&frame.row());
    if spaced.len() <= room { spaced } else { sections.concat() }
}

fn columns<'a>(
    frame: &mut Frame<'a, '_>,
    it: &Challenge,
    banner: Vec<Row<'a>>,
    room: usize,
) -> Vec<Vec<Row<'a>>> {
    let (width, chain) = ((frame.width() - GAP) / 2, results::chain(frame, it));
    let left = frame.narrowed(width, |frame| {
        stack(frame, vec![form::brief(frame, it.brief), form::options(frame, it)], usize::MAX)
    });
    // The chain goes below both columns if it fits there.
    let is_below = banner.len() + left.len() + chain.len() <= room;
    let right = frame.narrowed(width, |frame| {
        let chain = if is_below { Vec::new() } else { results::chain(frame, it) };
        let sections = vec![results::attacks(frame, it), chain, results::details(frame, it)];
        stack(frame, sections, left.len().max(room.saturating_sub(banner.len())))
    });
    vec![
        banner,
        frame.side_by_side(left, width + GAP, right),
        if is_below { chain } else { Vec::new() },
    ]
}

fn footer<'a>(frame: &Frame<'a, '_>, it: &Challenge, is_wide: bool) -> Vec<Row<'a>> {
    let has_form = is_wide || it.page == Page::Form;
    let main = match (has_form, it.is_tested()) {
        (false, _) => Some("Change the design"),
        (true, false) if it.attempt.is_some() => Some("Test the changed design"),
        (true, false) => Some("Test the design"),
        (true, true) => (!is_wide).then_some("Show the results"),
    };
    let keys: [(bool, (&[Command], _)); 5] = [
        (has_form, (&UP_DOWN, "choose an option")),
        (has_form, (&LEFT_RIGHT, "change it")),
        (it.has_passed, (&[Command::NextBrief], it.next_label().unwrap_or_default())),
        (!is_wide && has_form, (&[keys::SWITCH], "attacks")),
        (true, (&[Command::Hint], "hint")),
    ];
    let keys: Vec<_> = keys.into_iter().filter(|(works, _)| *works).map(|(_, key)| key).collect();
    frame.full_footer(main.map_or_else(|| frame.row(), |label| frame.main_key(label)), &keys)
}
