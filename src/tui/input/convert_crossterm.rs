//! Converts crossterm events to faultlab's input events.

use crossterm::event::{
    Event as CrosstermEvent, KeyCode, KeyEvent, KeyModifiers, MouseButton, MouseEvent,
    MouseEventKind,
};
use ratatui::layout::Position;

use super::{Code, Event, Key, Modifiers, Mouse};

/// Maximum number of pasted bytes kept. A text field handles each character as a key, so pasting a
/// large file by mistake would take seconds.
const PASTE_MAX: usize = 64 * 1024;

impl From<&CrosstermEvent> for Event {
    fn from(event: &CrosstermEvent) -> Event {
        match event {
            CrosstermEvent::Key(key) if key.is_press() || key.is_repeat() => Event::Key(key.into()),
            CrosstermEvent::Mouse(event) => convert_mouse(*event),
            CrosstermEvent::Resize(columns, rows) => Event::Resize(*columns, *rows),
            CrosstermEvent::Paste(text) => {
                Event::Paste(text[..text.floor_char_boundary(PASTE_MAX)].to_owned())
            }
            _ => Event::Other,
        }
    }
}

fn convert_mouse(event: MouseEvent) -> Event {
    let action = match event.kind {
        MouseEventKind::Down(MouseButton::Left) => Mouse::Press,
        MouseEventKind::Drag(MouseButton::Left) => Mouse::Drag,
        MouseEventKind::ScrollUp => Mouse::ScrollUp,
        MouseEventKind::ScrollDown => Mouse::ScrollDown,
        _ => return Event::Other,
    };
    Event::Mouse(action, Position::new(event.column, event.row))
}

impl From<&KeyEvent> for Key {
    fn from(key: &KeyEvent) -> Key {
        let is_held = |modifier| key.modifiers.contains(modifier);
        let modifiers = Modifiers {
            control: is_held(KeyModifiers::CONTROL),
            alt: is_held(KeyModifiers::ALT),
            // Some terminals report Shift-Tab only as `BackTab`, without the modifier.
            shift: is_held(KeyModifiers::SHIFT) || key.code == KeyCode::BackTab,
            command: is_held(KeyModifiers::SUPER),
        };
        Key { code: convert_key_code(key.code), modifiers }
    }
}

const fn convert_key_code(code: KeyCode) -> Code {
    match code {
        KeyCode::Char(c) => Code::Char(c),
        KeyCode::F(number) => Code::F(number),
        KeyCode::Enter => Code::Enter,
        KeyCode::Esc => Code::Esc,
        KeyCode::Tab | KeyCode::BackTab => Code::Tab,
        KeyCode::Backspace => Code::Backspace,
        KeyCode::Delete => Code::Delete,
        KeyCode::Insert => Code::Insert,
        KeyCode::Left => Code::Left,
        KeyCode::Right => Code::Right,
        KeyCode::Up => Code::Up,
        KeyCode::Down => Code::Down,
        KeyCode::Home => Code::Home,
        KeyCode::End => Code::End,
        KeyCode::PageUp => Code::PageUp,
        KeyCode::PageDown => Code::PageDown,
        _ => Code::Other,
    }
}
