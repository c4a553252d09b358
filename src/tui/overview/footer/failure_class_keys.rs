//! The footer bar that lists the nine failure classes, each with the key that injects it.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use unicode_width::UnicodeWidthStr;

use super::Button;
use crate::faults;
use crate::lab::{Fault, FaultStatus};
use crate::tui::input::action;
use crate::tui::input::action::Action;
use crate::tui::input::keymap::Keymap;
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::theme::{StyleRole, Theme};

const GAP: u16 = 2;

/// A failure class's label and key, with its position in the bar.
struct Item {
    key: String,
    title: &'static str,
    column: u16,
    row: u16,
}

fn lay_out(keymap: &Keymap, width: u16) -> Vec<Item> {
    let (mut column, mut row) = (0, 0);
    let item = |digit: char| {
        let title = action::classes(digit).next()?.title();
        let key = keymap.key(Action::Class(digit));
        let wide = (key.width() + 1 + title.width()) as u16;
        if column > 0 && column + wide > width {
            (column, row) = (0, row + 1);
        }
        let item = Item { key, title, column, row };
        column += wide + GAP;
        Some(item)
    };
    ('1'..='9').filter_map(item).collect()
}

/// Returns the number of rows that the failure class bar needs at the given width.
pub(crate) fn height(keymap: &Keymap, width: u16) -> u16 {
    lay_out(keymap, width).last().map_or(0, |item| item.row + 1)
}

/// Draws the footer bar of failure classes, highlighting each class that has an unhealed fault.
pub(crate) fn draw(
    keymap: &Keymap,
    faults: &[(Fault, FaultStatus)],
    theme: &Theme,
    area: Rect,
    buf: &mut Buffer,
) -> Vec<Button> {
    let mut buttons = Vec::new();
    let mut canvas = Canvas { buf, theme, area };
    let active = faults.iter().filter(|(_, stage)| *stage != FaultStatus::Healed);
    let active: Vec<&str> = active.map(|(fault, _)| faults::class(&fault.spec).title()).collect();
    for Item { key, title, column, row } in lay_out(keymap, area.width) {
        let styles = if active.contains(&title) {
            [StyleRole::Selection; 2]
        } else {
            [StyleRole::Title, StyleRole::Text]
        };
        let x = canvas.put(area.x + column, area.y + row, &key, styles[0]);
        let end = canvas.put(x, area.y + row, &format!(" {title}"), styles[1]);
        let at = Rect::new(area.x + column, area.y + row, end - area.x - column, 1);
        buttons.push(Button { area: at.intersection(area), key });
    }
    buttons
}

/// Returns the width of the bar's last row, if it has several.
pub(crate) fn wrapped_width(keymap: &Keymap, width: u16) -> Option<u16> {
    let last = lay_out(keymap, width).pop().filter(|item| item.row > 0)?;
    Some(last.column + (last.key.width() + 1 + last.title.width()) as u16)
}
