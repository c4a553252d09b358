//! Draws a design challenge's brief, and the form in which the learner chooses a value for each
//! option.
//!
//! The *brief* is the challenge's description and requirements. The form has one row for each
//! option, with the chosen value in brackets and its cost on the right, and then the total:
//!
//! ```text
//! ► timeout      150ms [600ms] 2s             0
//!   pre-vote     off [on]                     2
//!   cost        █··········· 2 of a budget of 25
//! ```

use faultlab_course::design::Brief;

use super::{Challenge, text};
use crate::tui::screen::frame::Frame;
use crate::tui::widgets::styled_row::{Row, padded};
use crate::tui::widgets::theme::StyleRole;

const LABEL_WIDTH: usize = 14;
const COST_BAR_WIDTH: usize = 12;
/// The column at which the options' costs end, if the screen is that wide.
const COSTS_END_MAX: usize = 60;
const COST_WIDTH: usize = 3;

/// Draws the description and the requirements.
pub(super) fn brief<'a>(frame: &Frame<'a, '_>, brief: &Brief) -> Vec<Row<'a>> {
    let mut rows = vec![frame.heading("THE BRIEF", &[], frame.width())];
    rows.extend(frame.paragraph(StyleRole::Text, &brief.description));
    let label = frame.row().say(StyleRole::Title, "Must ");
    for (requirement, _) in &brief.requirements {
        rows.extend(frame.hanging(&label, StyleRole::Text, requirement));
    }
    rows
}

/// Draws one row for each option, the total cost, and a description of the option under the cursor.
pub(super) fn options<'a>(frame: &Frame<'a, '_>, challenge: &Challenge) -> Vec<Row<'a>> {
    let brief = challenge.brief;
    let indices = 0..brief.options.len();
    let mut rows = vec![frame.heading("YOUR DESIGN", &["the costs are invented"], frame.width())];
    rows.extend(indices.clone().map(|index| option_row(frame, challenge, index)));
    rows.push(cost_bar(frame, brief.cost(&challenge.design), brief.budget));

    // Leave room for the longest description, so that the rows below the form stay in place while
    // the cursor moves.
    let height = indices.map(|index| description(frame, challenge, index).len()).max().unwrap_or(0);
    let end = rows.len() + height;
    rows.extend(description(frame, challenge, challenge.option));
    rows.resize(end, frame.row());
    rows
}

fn option_row<'a>(frame: &Frame<'a, '_>, challenge: &Challenge, index: usize) -> Row<'a> {
    let option = &challenge.brief.options[index];
    let (marker, style) =
        if index == challenge.option { ('►', StyleRole::Title) } else { (' ', StyleRole::Text) };
    let mut row = frame.row().say(style, padded(&format!("{marker} {}", option.name), LABEL_WIDTH));

    let chosen = challenge.design.0[index];
    for (value_index, value) in option.values.iter().enumerate() {
        if value_index == chosen {
            row.add(StyleRole::Selection, format!("[{}]", value.name));
        } else {
            row.add(StyleRole::Muted, format!(" {} ", value.name));
        }
    }

    let cost = challenge.brief.option_cost(&challenge.design, index);
    row.tab(frame.width().min(COSTS_END_MAX) - COST_WIDTH);
    row.say(StyleRole::Text, format!("{cost:COST_WIDTH$}"))
}

fn description<'a>(frame: &Frame<'a, '_>, challenge: &Challenge, option: usize) -> Vec<Row<'a>> {
    let description = text::option(challenge.brief, &challenge.design, option);
    let mut rows = frame.paragraph(StyleRole::Text, &description.about);
    rows.extend(frame.paragraph(StyleRole::Muted, &description.details));
    rows
}

fn cost_bar<'a>(frame: &Frame<'a, '_>, cost: u32, budget: u32) -> Row<'a> {
    let filled = (cost as usize * COST_BAR_WIDTH).div_ceil(budget as usize).min(COST_BAR_WIDTH);
    let (style, note) =
        if cost > budget { (StyleRole::Failure, ": too much") } else { (StyleRole::Accent, "") };
    frame
        .row()
        .say(StyleRole::Title, padded("  cost", LABEL_WIDTH))
        .say(style, "█".repeat(filled))
        .say(StyleRole::Border, "·".repeat(COST_BAR_WIDTH - filled))
        .say(StyleRole::Title, format!(" {cost} of a budget of {budget}"))
        .say(style, note)
}
