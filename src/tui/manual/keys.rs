//! The footer of manual mode.

use ratatui::layout::Rect;

use crate::lab::text::message_fields;
use crate::lab::text::values::ValueNames;
use crate::tui::lab::{Lab, SelectedMessage};
use crate::tui::screen_context::{Context, manual_offers};
use crate::tui::views::view_inputs::Drawn;
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::key_row;
use crate::tui::widgets::paragraphs::split_top;
use crate::tui::widgets::styled_row::Row;
use crate::tui::widgets::theme::StyleRole;

/// The width from which one row holds the keys that do not act on a message.
const ONE_ROW_FROM: u16 = 116;

/// Returns the number of rows of the footer.
pub(super) fn height(lab: &Lab, width: u16) -> u16 {
    if lab.follows_script() { 2 } else { 3 + u16::from(width < ONE_ROW_FROM) }
}

/// Draws the selected message's name and ends, and then all its fields.
fn draw_message(lab: &Lab, at: Rect, canvas: &mut Canvas<'_>) {
    let Some(SelectedMessage { message, pattern, .. }) = lab.selected_message() else { return };
    let (session, name) =
        (lab.session(), format!(" {} {} → {} ", pattern.name, message.from, message.to));
    let carried = session.carried_name(message.sent);
    let fields =
        message_fields::all(&message.detail, carried.as_deref(), &ValueNames::of_run(session));
    canvas.line(
        at,
        &[(StyleRole::Selection, name), (StyleRole::Text, format!(" {}", fields.join(", ")))],
    );
}

pub(super) fn draw(
    context: &Context<'_>,
    lab: &Lab,
    area: Rect,
    canvas: &mut Canvas<'_>,
    drawn: &mut Drawn,
) {
    let (top, rest) = split_top(area, u16::from(!lab.follows_script()));
    draw_message(lab, top, canvas);
    let fit = |offers: &Vec<_>| {
        key_row::wrap(Row::new(context.theme), &context.key_hints(offers), area.width.into())
            .remove(0)
    };
    let offers = manual_offers::rows(context, lab, area.width >= ONE_ROW_FROM);
    let rows: Vec<_> = offers.iter().map(fit).collect();
    context.add_buttons(key_row::draw(&rows, rest, canvas.buf), drawn);
}
