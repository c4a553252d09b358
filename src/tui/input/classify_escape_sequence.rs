//! Classifies bytes from the terminal as a key, a mouse event, a terminal response or an incomplete
//! sequence.
//!
//! Follows "`XTerm` Control Sequences", plus the variants in the terminfo entries of the Linux
//! console, rxvt, Konsole, GNOME Terminal and the macOS terminals.

use crossterm::event::{
    Event, KeyCode, KeyEvent, KeyEventKind, KeyModifiers, MouseButton, MouseEvent, MouseEventKind,
};

/// The byte sent by the Escape key, which also starts every escape sequence.
pub(super) const ESCAPE: u8 = 0x1b;
/// The byte sent by Ctrl-c.
pub(super) const INTERRUPT: u8 = 0x03;
/// The BEL byte, which terminates some terminal responses.
const BELL: u8 = 0x07;
/// The 8-bit form of `ESC [`.
const CSI: u8 = 0x9b;
/// The 8-bit form of `ESC O`.
const SS3: u8 = 0x8f;

/// The result of classifying a byte sequence.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Classification {
    /// The bytes are the start of a sequence, and more are needed to classify it.
    Unfinished,
    /// A complete sequence. Terminal responses produce no event.
    Done(Option<Event>),
    /// The start marker of a bracketed paste.
    Paste,
    /// The bytes are not a valid escape sequence, but separate key presses that arrived together.
    Keys,
}

/// Classifies the bytes received since the last complete sequence.
pub(super) fn classify(held: &[u8]) -> Classification {
    match held {
        [ESCAPE] | [ESCAPE, ESCAPE] => Classification::Unfinished,
        [ESCAPE, b'[', rest @ ..] | [CSI, rest @ ..] => classify_csi(rest),
        [ESCAPE, b'O', rest @ ..] | [SS3, rest @ ..] => parse_ss3(rest),
        // The Linux console sends Shift-Tab as Escape followed by Tab.
        [ESCAPE, b'\t'] => key(Some(KeyCode::BackTab), KeyModifiers::SHIFT),
        // rxvt and iTerm2 report Alt by putting Escape before a key's usual sequence.
        [ESCAPE, ESCAPE, b'[' | b'O', ..] => match classify(&held[1..]) {
            Classification::Done(Some(Event::Key(inner))) => {
                key(Some(inner.code), inner.modifiers | KeyModifiers::ALT)
            }
            sight @ (Classification::Unfinished | Classification::Done(None)) => sight,
            _ => Classification::Keys,
        },
        // These bytes after Escape start a control string (DCS, OSC, PM, APC or SOS), which
        // terminals use to answer queries.
        [ESCAPE, b'P' | b']' | b'^' | b'_' | b'X', rest @ ..] => parse_control_string(rest),
        [ESCAPE, ESCAPE, ..] => Classification::Keys,
        [ESCAPE, rest @ ..] => match decode_character(rest) {
            Classification::Unfinished => Classification::Unfinished,
            _ => Classification::Keys,
        },
        _ => decode_character(held),
    }
}

/// Returns whether the bytes encode exactly one key.
pub(super) fn is_one_key(bytes: &[u8]) -> bool {
    bytes == [ESCAPE] || matches!(classify(bytes), Classification::Done(Some(Event::Key(_))))
}

/// Returns whether `held` looks like an escape sequence that was cut short, as opposed to keys
/// typed after Escape. The sign is a numeric parameter, which a user is unlikely to type.
pub(super) fn is_truncated(held: &[u8]) -> bool {
    let between_numbers = |pair: &[u8]| pair[0].is_ascii_digit() && pair[1] == b';';
    match held {
        [ESCAPE, ESCAPE, ..] => false,
        [ESCAPE, b'[' | b'O', b'0'..=b'9', ..] | [ESCAPE, b'[', b'M', ..] => true,
        [ESCAPE, ..] => held.windows(2).any(between_numbers),
        _ => false,
    }
}

/// Returns the result for a complete sequence: a key event, or no event if `code` is `None`.
fn key(code: Option<KeyCode>, held: KeyModifiers) -> Classification {
    Classification::Done(code.map(|code| Event::Key(KeyEvent::new(code, held))))
}

fn unmodified_key(code: KeyCode) -> Event {
    Event::Key(code.into())
}

fn with_control(letter: char) -> Event {
    Event::Key(KeyEvent::new(KeyCode::Char(letter), KeyModifiers::CONTROL))
}

/// Decodes a UTF-8 character or a control key.
fn decode_character(held: &[u8]) -> Classification {
    let event = match held {
        [b'\r'] => unmodified_key(KeyCode::Enter),
        [b'\t'] => unmodified_key(KeyCode::Tab),
        [0x7f] => unmodified_key(KeyCode::Backspace),
        [0] => with_control(' '),
        [byte @ 0x01..=0x1a] => with_control(char::from(byte - 1 + b'a')),
        [byte @ 0x1c..=0x1f] => with_control(char::from(byte - 0x1c + b'4')),
        _ => match std::str::from_utf8(held) {
            Ok(text) => {
                let mut characters = text.chars();
                let (Some(c), None) = (characters.next(), characters.next()) else {
                    return Classification::Keys;
                };
                let shift = if c.is_uppercase() { KeyModifiers::SHIFT } else { KeyModifiers::NONE };
                Event::Key(KeyEvent::new(KeyCode::Char(c), shift))
            }
            Err(error) if error.error_len().is_none() => return Classification::Unfinished,
            Err(_) => return Classification::Keys,
        },
    };
    Classification::Done(Some(event))
}

/// Parses the bytes after `ESC O`. Konsole and GNOME Terminal put a modifier parameter there, as
/// `2` or `1;2`.
fn parse_ss3(rest: &[u8]) -> Classification {
    match rest {
        [] | [.., b'0'..=b'9' | b';'] => Classification::Unfinished,
        // A key's escape sequence never ends in a control or non-ASCII byte, so these bytes are
        // separate key presses, such as Escape, `O` and Ctrl-c.
        [.., 0..=0x1f | 0x7f..] => Classification::Keys,
        // rxvt sends Ctrl with an arrow key as `ESC O a` to `ESC O d`.
        [last @ b'a'..=b'd'] => key(arrow(last.to_ascii_uppercase()), KeyModifiers::CONTROL),
        [numbers @ .., last] => {
            let text = std::str::from_utf8(numbers).unwrap_or_default();
            let sum = numeric_parameter(text, 1, 0).or_else(|| numeric_parameter(text, 0, 0));
            key(application_key(*last), modifiers(sum.unwrap_or(1)))
        }
    }
}

/// Decodes the last byte after `ESC O`, including keypad keys in application mode.
fn application_key(last: u8) -> Option<KeyCode> {
    Some(match last {
        b'M' => KeyCode::Enter,
        // The keypad's digits and its `*+,-./` keys are sent as their ASCII code plus 64.
        b'j'..=b'y' => KeyCode::Char(char::from(last - 64)),
        _ => return arrow(last),
    })
}

fn arrow(last: u8) -> Option<KeyCode> {
    Some(match last {
        b'A' => KeyCode::Up,
        b'B' => KeyCode::Down,
        b'C' => KeyCode::Right,
        b'D' => KeyCode::Left,
        b'F' => KeyCode::End,
        b'H' => KeyCode::Home,
        b'P'..=b'S' => KeyCode::F(last - b'P' + 1),
        _ => return None,
    })
}

/// Parses the body of a control string, which ends with BEL or `ESC \`.
fn parse_control_string(rest: &[u8]) -> Classification {
    match rest {
        [.., BELL] | [.., ESCAPE, b'\\'] => Classification::Done(None),
        [.., ESCAPE] => Classification::Unfinished,
        [.., ESCAPE, _] => Classification::Keys,
        [.., last] if last.is_ascii_control() => Classification::Keys,
        _ => Classification::Unfinished,
    }
}

/// Parses the bytes after `ESC [`.
fn classify_csi(rest: &[u8]) -> Classification {
    match rest {
        [] | [b'[' | b'M'] => Classification::Unfinished,
        // The Linux console sends F1 to F5 as `ESC [ [ A` to `ESC [ [ E`.
        [b'[', last @ b'A'..=b'E'] => {
            Classification::Done(Some(unmodified_key(KeyCode::F(last - b'A' + 1))))
        }
        [b'[', ..] => Classification::Keys,
        // `ESC [ M` starts a mouse event in the legacy encoding: one byte each for the buttons, the
        // column and the row. Some terminals support no other encoding.
        [b'M', place @ ..] => match place {
            [.., 0..=0x1f] => Classification::Keys,
            [buttons, x, y] => {
                let [x, y] = [x, y].map(|byte| u16::from(*byte) - 32);
                Classification::Done(mouse(u32::from(*buttons) - 32, x, y, false))
            }
            _ => Classification::Unfinished,
        },
        // rxvt sends Shift with an arrow key as `ESC [ a` to `ESC [ d`.
        [last @ b'a'..=b'd'] => key(arrow(last.to_ascii_uppercase()), KeyModifiers::SHIFT),
        // rxvt reports Shift, Control or both by ending a key's sequence with `$`, `^` or `@`
        // instead of `~`. Require only digits before it, because a `$` can also occur in the middle
        // of other sequences.
        [digits @ .., last @ (b'$' | b'^' | b'@')] if digits.iter().all(u8::is_ascii_digit) => {
            let held = match last {
                b'$' => KeyModifiers::SHIFT,
                b'^' => KeyModifiers::CONTROL,
                _ => KeyModifiers::SHIFT | KeyModifiers::CONTROL,
            };
            let text = std::str::from_utf8(digits).unwrap_or_default();
            key(numeric_parameter(text, 0, 0).and_then(tilde_key), held)
        }
        [numbers @ .., last @ 0x40..=0x7e] => parse_csi(numbers, *last),
        [.., 0x20..=0x3f] => Classification::Unfinished,
        _ => Classification::Keys,
    }
}

/// Parses a complete CSI sequence from its parameters and final byte.
fn parse_csi(numbers: &[u8], last: u8) -> Classification {
    let text = std::str::from_utf8(numbers).unwrap_or_default();
    let number = |field, part| numeric_parameter(text, field, part);
    let first = number(0, 0).unwrap_or_default();
    let code = match last {
        _ if text.starts_with('<') => {
            let place = text.trim_start_matches('<');
            return Classification::Done(parse_mouse(place, 0, last == b'm'));
        }
        // Ignore a sequence whose parameters start with a non-digit such as `?`. It is the
        // terminal's response to a query, not a key press.
        _ if text.starts_with(|c: char| !c.is_ascii_digit()) => None,
        // A final `M` marks a mouse event in rxvt's encoding, which adds 32 to the button code.
        b'M' => return Classification::Done(parse_mouse(text, 32, false)),
        b'~' if first == 200 => return Classification::Paste,
        b'~' if first == 27 => number(2, 0).and_then(code_point_key),
        b'~' => tilde_key(first),
        b'u' => code_point_key(first),
        b'Z' => Some(KeyCode::BackTab),
        // Ignore a sequence that ends in `R`: it could be F3 with a modifier or a cursor position
        // report, and the two are indistinguishable.
        b'R' => None,
        _ => arrow(last),
    };
    let mut held = modifiers(number(1, 0).unwrap_or(1));
    let code = match code {
        None => return Classification::Done(None),
        Some(KeyCode::BackTab) => {
            held |= KeyModifiers::SHIFT;
            KeyCode::BackTab
        }
        // With Caps Lock on, Ctrl-c is reported in upper case. Convert control combinations to
        // lower case so that they still match their bindings.
        Some(KeyCode::Char(c)) if held.contains(KeyModifiers::CONTROL) => {
            KeyCode::Char(c.to_ascii_lowercase())
        }
        Some(code) => code,
    };
    let kind = match number(1, 1) {
        Some(2) => KeyEventKind::Repeat,
        Some(3) => KeyEventKind::Release,
        _ => KeyEventKind::Press,
    };
    Classification::Done(Some(Event::Key(KeyEvent::new_with_kind(code, held, kind))))
}

/// Returns one number from the parameters of an escape sequence. Fields are separated by
/// semicolons, and their parts by colons.
fn numeric_parameter(text: &str, field: usize, part: usize) -> Option<u32> {
    text.split(';').nth(field)?.split(':').nth(part)?.parse().ok()
}

/// Returns the key for a code point. Some terminals send code points to distinguish keys that would
/// otherwise share a byte.
fn code_point_key(character: u32) -> Option<KeyCode> {
    Some(match char::from_u32(character)? {
        '\r' => KeyCode::Enter,
        '\t' => KeyCode::Tab,
        '\x1b' => KeyCode::Esc,
        '\x7f' => KeyCode::Backspace,
        c if c.is_control() => return None,
        c => KeyCode::Char(c),
    })
}

fn tilde_key(key: u32) -> Option<KeyCode> {
    let function = |less: u32| KeyCode::F((key - less) as u8);
    Some(match key {
        1 | 7 => KeyCode::Home,
        2 => KeyCode::Insert,
        3 => KeyCode::Delete,
        4 | 8 => KeyCode::End,
        5 => KeyCode::PageUp,
        6 => KeyCode::PageDown,
        // Codes 11 to 34 are the function keys F1 to F20. Terminals skip codes 16, 22, 27 and 30,
        // as early keyboards did, so each range subtracts a different offset.
        11..=15 => function(10),
        17..=21 => function(11),
        23..=26 => function(12),
        28..=29 => function(13),
        31..=34 => function(14),
        _ => return None,
    })
}

/// Decodes an escape sequence's modifier parameter. Its value is one more than a bit mask of the
/// held keys (Shift is 1, Alt is 2, Control is 4, and so on).
fn modifiers(sum: u32) -> KeyModifiers {
    let bits = [
        KeyModifiers::SHIFT,
        KeyModifiers::ALT,
        KeyModifiers::CONTROL,
        KeyModifiers::SUPER,
        KeyModifiers::HYPER,
        KeyModifiers::META,
    ];
    let held = bits.into_iter().enumerate();
    held.filter(|(bit, _)| sum.saturating_sub(1) >> bit & 1 == 1).map(|(_, held)| held).collect()
}

/// Parses a mouse event from the parameters `buttons;column;row` of an escape sequence.
/// `buttons_less` is the offset that the terminal's encoding adds to the button code.
fn parse_mouse(text: &str, buttons_less: u32, released: bool) -> Option<Event> {
    let buttons = numeric_parameter(text, 0, 0)?.checked_sub(buttons_less)?;
    let place =
        |field| numeric_parameter(text, field, 0).and_then(|place| u16::try_from(place).ok());
    mouse(buttons, place(1)?, place(2)?, released)
}

/// Builds a mouse event from the button bits and a one-based position.
fn mouse(buttons: u32, column: u16, row: u16, released: bool) -> Option<Event> {
    const MOVED: u32 = 32;
    const WHEEL: u32 = 64;
    let button = match buttons & 3 {
        0 => Some(MouseButton::Left),
        1 => Some(MouseButton::Middle),
        2 => Some(MouseButton::Right),
        _ => None,
    };
    let kind = match (button, buttons & !(4 | 8 | 16 | 3)) {
        (Some(button), 0) if released => MouseEventKind::Up(button),
        (Some(button), 0) => MouseEventKind::Down(button),
        // Older mouse encodings do not report which button was released, so assume the left one.
        (None, 0) => MouseEventKind::Up(MouseButton::Left),
        (Some(button), MOVED) => MouseEventKind::Drag(button),
        (None, MOVED) => MouseEventKind::Moved,
        (_, WHEEL) => match buttons & 3 {
            0 => MouseEventKind::ScrollUp,
            1 => MouseEventKind::ScrollDown,
            2 => MouseEventKind::ScrollLeft,
            _ => MouseEventKind::ScrollRight,
        },
        _ => return None,
    };
    let held = [(4, KeyModifiers::SHIFT), (8, KeyModifiers::ALT), (16, KeyModifiers::CONTROL)];
    let held = held.into_iter().filter(|(bit, _)| buttons & bit != 0).map(|(_, held)| held);
    Some(Event::Mouse(MouseEvent {
        kind,
        column: column.checked_sub(1)?,
        row: row.checked_sub(1)?,
        modifiers: held.collect(),
    }))
}
