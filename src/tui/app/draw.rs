//! Draws one frame from the application state, without modifying it.
//!
//! A frame is drawn from back to front: the screen that fills the window, a menu, the top dialog,
//! and the notice that asks for a larger window.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::style::{Color, Style};

use crate::tui::lab::dialogs::share::Share;
use crate::tui::lab::homework;
use crate::tui::screen::small_window::Notice;
use crate::tui::screen::{Layer, State};
use crate::tui::views::view_inputs::Drawn;
use crate::tui::views::{self, pane_layout};
use crate::tui::widgets::cells;
use crate::tui::widgets::drawing::put;
use crate::tui::widgets::styled_row::clip;
use crate::tui::widgets::theme::{StyleRole, Theme};

/// Draws the whole screen and returns the positions of its clickable regions and cursor.
pub fn draw(state: &State, area: Rect, buf: &mut Buffer) -> Drawn {
    draw_with(state, Notice::of(state.context().screen, area), area, buf)
}

/// Draws the whole screen, with the line that asks for a larger window at the given place.
pub(super) fn draw_with(state: &State, notice: Notice, area: Rect, buf: &mut Buffer) -> Drawn {
    let mut drawn = Drawn::default();
    if pane_layout::too_small(area) {
        draw_too_small(&state.theme, area, buf);
        return drawn;
    }
    // The speaker of a talk has blanked the screen.
    if state.presenter().is_some_and(|presenter| presenter.is_blank) {
        buf.set_style(area, Style::reset().bg(Color::Black));
        return drawn;
    }

    cells::paint(buf, area, state.theme.style(StyleRole::Text));
    let context = state.context();
    let screen_area = notice.screen_area(area);
    let full_screen = state.stack.highest(|layer| !matches!(layer, Layer::Menu | Layer::Dialog));
    let mut body = screen_area;
    if full_screen.layer().shows_run() {
        body = homework::draw(&context, screen_area, buf);
    }
    full_screen.draw(&context.of(full_screen), body, buf, &mut drawn);
    if context.screen.layer() == Layer::Menu {
        context.screen.draw(&context, body, buf, &mut drawn);
    }

    // A replay token is there to be copied. Give it the whole window and omit the notice, which a
    // text selection to the end of the window would include.
    let top = state.stack.top();
    let shows_token = top.is::<Share>();
    if top.layer() == Layer::Dialog {
        // The rows beneath a dialog must not be clickable.
        drawn.rows.clear();
        top.draw(&context, if shows_token { area } else { screen_area }, buf, &mut drawn);
    }
    if !shows_token {
        notice.draw(&state.theme, area, buf);
    }
    state.theme.finish(area, buf);
    drawn
}

fn draw_too_small(theme: &Theme, area: Rect, buf: &mut Buffer) {
    // No other key works now.
    let hint = clip("Ctrl-c quits", area.width.into());
    put(buf, area, area.height / 2 + 1, &hint, theme.style(StyleRole::Muted));
    views::too_small(theme, area, buf);
}

/// Returns text for screen readers: the current toast, or the screen's main statement.
pub(crate) fn aloud(state: &State) -> String {
    let context = state.context();
    let text =
        context.toast.map_or_else(|| context.screen.screen_reader_text(&context), str::to_owned);
    state.theme.substitute_names(text).into_owned()
}
