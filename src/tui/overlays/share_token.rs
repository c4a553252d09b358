//! The share overlay, which shows the run's full replay token for copying.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use crate::tui::input::command::Command;
use crate::tui::screen_context::Context;
use crate::tui::screen_context::startup_options::Shared;
use crate::tui::widgets::drawing::{clear_area, put};
use crate::tui::widgets::paragraphs::wrapped;
use crate::tui::widgets::theme::StyleRole;

/// Instructions shown above the replay token.
const INSTRUCTIONS: &str = "This replay token encodes the whole run. Open it with `faultlab replay \
    'TOKEN'`; line breaks are ignored. Esc closes.";

/// Draws the token at full width and without a border, so that selecting its rows selects nothing
/// else.
pub(crate) fn draw(context: &Context<'_>, shared: &Shared, area: Rect, buf: &mut Buffer) {
    let width = usize::from(area.width);
    let notes = notes(context, shared, width);
    // One row is for the rule above the notes.
    let max_rows = usize::from(area.height).saturating_sub(notes.len() + 1);
    let rows = split_token(&shared.token, width, max_rows);

    let height = (notes.len() + rows.len() + 1).min(usize::from(area.height)) as u16;
    let area = Rect { y: area.bottom() - height, height, ..area };
    clear_area(context.theme, area, buf);
    put(buf, area, 0, &"─".repeat(width), context.theme.style(StyleRole::Border));

    let note_rows = notes.iter().map(|line| (line, StyleRole::Text));
    let token_rows = rows.iter().map(|line| (line, StyleRole::Accent));
    for (row, (line, style)) in (1..).zip(note_rows.chain(token_rows)) {
        put(buf, area, row, line, context.theme.style(style));
    }
}

/// Returns the rows above the token: how to use it, and where the run was saved.
fn notes(context: &Context<'_>, shared: &Shared, width: usize) -> Vec<String> {
    let mut notes = wrapped(INSTRUCTIONS, width);
    if let Some(file) = &shared.file {
        notes.extend(wrapped(&format!("Saved as {file}"), width));
    } else if let Some(toast) = context.toast {
        notes.extend(wrapped(&format!("Not saved to a file: {toast}"), width));
    }
    if context.can_present_run() {
        let key = context.keymap.in_lab().name(Command::PAGE_DOWN);
        let text =
            format!("{key} presents it as slides now, and `faultlab present FILE` does so later.");
        notes.extend(wrapped(&text, width));
    }
    notes
}

/// Splits the token into rows. A truncated token cannot be replayed, so if it needs more than
/// `max_rows`, returns a notice instead.
fn split_token(token: &str, width: usize, max_rows: usize) -> Vec<String> {
    let letters: Vec<char> = token.chars().collect();
    let rows: Vec<String> = letters.chunks(width).map(|row| row.iter().collect()).collect();
    if rows.len() > max_rows {
        let notice =
            "The token does not fit on the screen. Enlarge the terminal, or share the file.";
        return wrapped(notice, width);
    }
    rows
}

#[cfg(test)]
mod tests {
    use faultlab_lab::Replay;
    use ratatui::layout::Position;

    use super::*;
    use crate::tui::app::state::State;
    use crate::tui::app::{self, draw};
    use crate::tui::input::command::Command;
    use crate::tui::input::{Code, Event, Mouse};
    use crate::tui::screen_context::startup_options::{StartScreen, StartupOptions};

    #[test]
    fn token_stays_after_a_click_and_is_complete_and_replays_the_run() {
        let share = |session: &faultlab_lab::Session| {
            Ok(Shared { token: Replay::of(session).to_token(), file: Some("kept.ron".to_owned()) })
        };
        let options = StartupOptions { share, ..StartupOptions::default() };
        let mut state = State::new(StartScreen::Home, options);
        state.open_first_run();
        app::perform(&mut state, Command::Share);
        app::input(&mut state, Event::Mouse(Mouse::Press, Position::new(3, 23)));
        app::input(&mut state, Code::Down);
        for (width, height) in [(80, 24), (200, 60), (130, 13), (60, 20)] {
            let area = Rect::new(0, 0, width, height);
            let mut buf = Buffer::empty(area);
            draw::draw(&state, area, &mut buf);
            let rows = buf.content.chunks(usize::from(width));
            let rows =
                rows.map(|row| row.iter().map(ratatui::buffer::Cell::symbol).collect::<String>());
            let token_rows: Vec<String> = rows.skip_while(|row| !row.starts_with("FL3-")).collect();
            assert!(!token_rows.concat().trim_end().contains(' '), "{token_rows:?}");
            let replay =
                Replay::from_token(&token_rows.join("\n")).expect("nothing else stands there");
            assert_eq!(replay.name(), Some("steady"));
        }
    }
}
