//! Draws a brief and its form.

use super::{Challenge, text};
use crate::design::Brief;
use crate::tui::screen_context::frame::Frame;
use crate::tui::widgets::styled_row::{Row, padded};
use crate::tui::widgets::theme::StyleRole;

const LABEL: usize = 14;
const BAR: usize = 12;
/// The column of the options' costs, if the screen is that wide.
const COSTS_MAX: usize = 60;

pub(super) fn brief<'a>(frame: &Frame<'a, '_>, brief: &Brief) -> Vec<Row<'a>> {
    let mut rows = vec![frame.heading("THE BRIEF", &[], frame.width())];
    rows.extend(frame.paragraph(StyleRole::Text, &brief.description));
    let must = frame.row().say(StyleRole::Title, "Must ");
    rows.extend(
        brief.requirements.iter().flat_map(|it| frame.hanging(&must, StyleRole::Text, &it.0)),
    );
    rows
}

pub(super) fn options<'a>(frame: &Frame<'a, '_>, it: &Challenge) -> Vec<Row<'a>> {
    let (brief, design) = (it.brief, &it.design);
    let mut rows = vec![frame.heading("YOUR DESIGN", &["the costs are invented"], frame.width())];
    for (index, option) in brief.options.iter().enumerate() {
        let (marker, style) =
            if index == it.option { ('►', StyleRole::Title) } else { (' ', StyleRole::Text) };
        let mut row = frame.row().say(style, padded(&format!("{marker} {}", option.name), LABEL));
        for (place, value) in option.values.iter().enumerate() {
            if place == design.0[index] {
                row.add(StyleRole::Selection, format!("[{}]", value.name));
            } else {
                row.add(StyleRole::Muted, format!(" {} ", value.name));
            }
        }
        row.tab(frame.width().min(COSTS_MAX) - 3);
        rows.push(row.say(StyleRole::Text, format!("{:3}", brief.option_cost(design, index))));
    }
    rows.push(cost(frame, brief.cost(design), brief.budget));
    // The rows below the form stay in place while the cursor moves.
    let about = |option| {
        let [sentence, costs] = text::option(brief, design, option);
        [frame.paragraph(StyleRole::Text, &sentence), frame.paragraph(StyleRole::Muted, &costs)]
            .concat()
    };
    let height = (0..brief.options.len()).map(|option| about(option).len()).max().unwrap_or(0);
    let end = rows.len() + height;
    rows.extend(about(it.option));
    rows.resize(end, frame.row());
    rows
}

fn cost<'a>(frame: &Frame<'a, '_>, cost: u32, budget: u32) -> Row<'a> {
    let filled = (cost as usize * BAR).div_ceil(budget as usize).min(BAR);
    let (style, note) =
        if cost > budget { (StyleRole::Failure, ": too much") } else { (StyleRole::Accent, "") };
    let row = frame.row().say(StyleRole::Title, padded("  cost", LABEL));
    let row = row.say(style, "█".repeat(filled)).say(StyleRole::Border, "·".repeat(BAR - filled));
    row.say(StyleRole::Title, format!(" {cost} of a budget of {budget}")).say(style, note)
}
