//! Draws the footer of manual mode: the selected message, and rows of keys.
//!
//! In manual mode, the clock is stopped. Either a script decides what happens to each message
//! (`follows_script`), or the user selects messages and decides.

use faultlab_lab::text::message_fields;
use faultlab_lab::text::values::ValueNames;
use ratatui::layout::Rect;

use crate::tui::lab::Lab;
use crate::tui::lab::manual::{SelectedMessage, offers};
use crate::tui::screen::Context;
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
    // A script has two rows of keys, and no selected message.
    if lab.follows_script() {
        return 2;
    }
    let message_rows = 1;
    let key_rows = if width >= ONE_ROW_FROM { 2 } else { 3 };
    message_rows + key_rows
}

pub(super) fn draw(
    context: &Context<'_>,
    lab: &Lab,
    area: Rect,
    canvas: &mut Canvas<'_>,
    drawn: &mut Drawn,
) {
    let has_message_row = !lab.follows_script();
    let (message_row, key_area) = split_top(area, has_message_row.into());
    draw_message(lab, message_row, canvas);

    let mut rows = Vec::new();
    for offers in offers::rows(context, lab, area.width >= ONE_ROW_FROM) {
        let hints = context.key_hints(&offers);
        // Keys that would wrap to another row are left out.
        let mut wrapped = key_row::wrap(Row::new(context.theme), &hints, area.width.into());
        rows.push(wrapped.remove(0));
    }
    let buttons = key_row::draw(&rows, key_area, canvas.buf);
    context.add_buttons(buttons, drawn);
}

/// Draws the selected message's name, sender and receiver, and then all its fields.
fn draw_message(lab: &Lab, row: Rect, canvas: &mut Canvas<'_>) {
    let Some(SelectedMessage { message, pattern, .. }) = lab.selected_message() else { return };
    let session = lab.session();
    let heading = format!(" {} {} → {} ", pattern.name, message.from, message.to);

    let payload_name = session.carried_name(message.sent);
    let value_names = ValueNames::of_run(session);
    let fields = message_fields::all(&message.detail, payload_name.as_deref(), &value_names);
    let field_list = format!(" {}", fields.join(", "));
    canvas.line(row, &[(StyleRole::Selection, heading), (StyleRole::Text, field_list)]);
}
