//! The footer of manual mode.

use ratatui::layout::Rect;
use unicode_width::UnicodeWidthStr;

use crate::lab::text::message_fields;
use crate::lab::text::values::ValueNames;
use crate::tui::input::command::{Command, Scope};
use crate::tui::lab::Lab;
use crate::tui::screen_context::screen::Commands;
use crate::tui::screen_context::{Context, manual_offers};
use crate::tui::views::view_inputs::Drawn;
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::theme::StyleRole;

/// The clickable rows are numbered: the offers, and from here on the waiting messages.
pub(super) const FIRST_MESSAGE: usize = 100;

/// The width from which one row holds the keys that do not act on a message.
const ONE_ROW_FROM: u16 = 116;

pub(crate) enum Clicked {
    Command(Command),
    Message(usize),
}

pub(crate) fn clicked(context: &Context<'_>, row: usize) -> Option<Clicked> {
    let command = || Some(Clicked::Command(context.offers().get(row)?.commands[0]));
    row.checked_sub(FIRST_MESSAGE).map(Clicked::Message).or_else(command)
}

/// Returns the number of rows of the footer.
pub(super) fn height(lab: &Lab, width: u16) -> u16 {
    if lab.follows_script() { 2 } else { 3 + u16::from(width < ONE_ROW_FROM) }
}

/// Draws the selected message's name and ends, and then all its fields.
fn draw_message(lab: &Lab, at: Rect, canvas: &mut Canvas<'_>) {
    let Some((_, it, pattern)) = lab.selected_message() else { return };
    let (session, name) = (lab.session(), format!(" {} {} → {} ", pattern.name, it.from, it.to));
    let carried = session.carried_name(it.sent);
    let fields = message_fields::all(&it.detail, carried.as_deref(), &ValueNames::of_run(session));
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
    let (mut x, mut y, main) = (area.x, area.y, manual_offers::first_row(lab).len());
    if !lab.follows_script() {
        draw_message(lab, Rect { height: area.height.min(1), ..area }, canvas);
        y += 1;
    }
    for (index, offer) in context.offers().into_iter().enumerate() {
        let key = context.keymap.hints(Scope::Manual).hint(&offer.commands);
        let width = (key.width() + 1 + offer.label.len()) as u16;
        if index == main || index > main && x + width > area.right() {
            (x, y) = (area.x, y + 1);
        }
        if y < area.bottom() && x + width <= area.right() && !key.is_empty() {
            let at = Rect::new(x, y, width, 1);
            canvas.line(
                at,
                &[(StyleRole::Title, key), (StyleRole::Muted, format!(" {}", offer.label))],
            );
            drawn.rows.push((at, index));
            x += width + 2;
        }
    }
}
