//! Helpers that press keys and read the screen.

use crossterm::event::{Event, KeyCode, KeyEvent, KeyModifiers};
use faultlab::tui::State;
use faultlab::tui::app::{self, draw};
use ratatui::buffer::{Buffer, Cell};
use ratatui::layout::Rect;

pub fn press(state: &mut State, code: KeyCode) {
    app::input(state, &Event::Key(KeyEvent::new(code, KeyModifiers::NONE)));
}

/// Resizes the terminal, draws a frame and returns the screen's text.
pub fn text(state: &mut State, width: u16, height: u16) -> String {
    let mut buffer = Buffer::empty(Rect::new(0, 0, width, height));
    state.size = (width, height);
    state.drawn = draw::draw(state, buffer.area, &mut buffer);
    let rows = buffer.content.chunks(width.into());
    rows.map(|row| row.iter().map(Cell::symbol).collect()).collect::<Vec<String>>().join("\n")
}
