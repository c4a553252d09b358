//! Converts crossterm events to faultlab's input events.

use crossterm::event::{
    Event as Theirs, KeyCode, KeyEvent, KeyModifiers, MouseButton, MouseEvent, MouseEventKind,
};
use ratatui::layout::Position;

use super::{Code, Event, Key, Modifiers, Mouse};

impl From<&Theirs> for Event {
    fn from(event: &Theirs) -> Event {
        match event {
            Theirs::Key(key) if key.is_press() || key.is_repeat() => Event::Key(key.into()),
            Theirs::Mouse(event) => convert_mouse(*event),
            Theirs::Resize(columns, rows) => Event::Resize(*columns, *rows),
            Theirs::Paste(text) => Event::Paste(text.clone()),
            _ => Event::Other,
        }
    }
}

fn convert_mouse(event: MouseEvent) -> Event {
    let does = match event.kind {
        MouseEventKind::Down(MouseButton::Left) => Mouse::Press,
        MouseEventKind::Drag(MouseButton::Left) => Mouse::Drag,
        MouseEventKind::ScrollUp => Mouse::ScrollUp,
        MouseEventKind::ScrollDown => Mouse::ScrollDown,
        _ => return Event::Other,
    };
    Event::Mouse(does, Position::new(event.column, event.row))
}

impl From<&KeyEvent> for Key {
    fn from(key: &KeyEvent) -> Key {
        let is = |modifier| key.modifiers.contains(modifier);
        let held = Modifiers {
            control: is(KeyModifiers::CONTROL),
            alt: is(KeyModifiers::ALT),
            // Some terminals report Shift-Tab only as `BackTab`, without the modifier.
            shift: is(KeyModifiers::SHIFT) || key.code == KeyCode::BackTab,
            command: is(KeyModifiers::SUPER),
        };
        Key { code: convert_key_code(key.code), held }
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
