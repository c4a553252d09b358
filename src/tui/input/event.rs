//! Platform-independent input events. The terminal and web front ends both convert their events to
//! these.

use ratatui::layout::Position;

/// An input event.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Event {
    /// A key press or repeat.
    Key(Key),
    /// A mouse or touch event at a position.
    Mouse(Mouse, Position),
    /// Text was pasted.
    Paste(String),
    /// The screen was resized to these columns and rows.
    Resize(u16, u16),
    /// An event that faultlab ignores.
    Other,
}

/// A mouse action.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mouse {
    /// The left button was pressed.
    Press,
    /// The mouse moved with the left button down.
    Drag,
    ScrollUp,
    ScrollDown,
}

/// A key with its modifiers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Key {
    pub code: Code,
    /// The modifier keys that were held down.
    pub modifiers: Modifiers,
}

/// Identifies a key, without the modifiers that were held with it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Code {
    /// A character key.
    Char(char),
    /// A function key, by number.
    F(u8),
    Enter,
    Esc,
    Tab,
    Backspace,
    Delete,
    Insert,
    Left,
    Right,
    Up,
    Down,
    Home,
    End,
    PageUp,
    PageDown,
    /// A key that faultlab does not use, such as Caps Lock.
    Other,
}

/// The modifier keys held down during a key press.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[expect(clippy::struct_excessive_bools, reason = "each is a key of its own")]
pub struct Modifiers {
    pub control: bool,
    /// Alt, or Option on macOS.
    pub alt: bool,
    pub shift: bool,
    /// Command on macOS, or the Windows key.
    pub command: bool,
}

impl Modifiers {
    /// No modifiers.
    pub const NONE: Modifiers =
        Modifiers { control: false, alt: false, shift: false, command: false };
    /// The modifier set with only Control held.
    pub const CONTROL: Modifiers = Modifiers { control: true, ..Modifiers::NONE };
    /// The modifier set with only Alt held.
    pub(crate) const ALT: Modifiers = Modifiers { alt: true, ..Modifiers::NONE };
    /// The modifier set with only Shift held.
    pub(crate) const SHIFT: Modifiers = Modifiers { shift: true, ..Modifiers::NONE };

    /// Returns these modifiers with Shift cleared.
    #[must_use]
    pub(crate) const fn without_shift(self) -> Modifiers {
        Modifiers { shift: false, ..self }
    }
}

impl From<Code> for Key {
    fn from(code: Code) -> Key {
        Key { code, modifiers: Modifiers::NONE }
    }
}

impl From<Key> for Event {
    fn from(key: Key) -> Event {
        Event::Key(key)
    }
}

impl From<Code> for Event {
    fn from(code: Code) -> Event {
        Event::Key(code.into())
    }
}
