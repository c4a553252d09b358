//! What several dialogs share: a prompt for a line of text, and the keys of a list.

pub(crate) mod list;
pub(crate) mod text_prompt;

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use crate::tui::input::command::Command;
use crate::tui::widgets::drawing::clear_area;
use crate::tui::widgets::paragraphs::{Prose, split_bottom};
use crate::tui::widgets::theme::Theme;

pub(crate) use text_prompt::TextPrompt;

/// Returns whether a prompt leaves a command to its definition, and stays open beneath it.
pub(crate) const fn passes_prompt(command: Command) -> bool {
    matches!(command, Command::Help | Command::Palette | Command::Talk(_))
}

/// Draws `prose` at the bottom of `area`, clearing the rows that it covers.
pub(crate) fn draw_at_bottom(theme: &Theme, prose: Prose<'_>, area: Rect, buf: &mut Buffer) {
    let (_, bottom) = split_bottom(area, prose.height());
    clear_area(theme, bottom, buf);
    prose.draw(bottom, buf);
}
