//! Classifies bytes from the terminal as a key, a mouse event, a terminal response or an incomplete
//! sequence.
//!
//! A sequence is a *CSI* sequence, which starts with `ESC [`, an *SS3* sequence, which starts with
//! `ESC O`, or a control string. For example, Ctrl-Up is `ESC [ 1 ; 5 A`: two numeric *parameters*,
//! of which the second encodes the modifiers, and a final byte.
//!
//! Follows "`XTerm` Control Sequences", plus the variants in the terminfo entries of the Linux
//! console, rxvt, Konsole, GNOME Terminal and the macOS terminals.

use crossterm::event::{
    Event, KeyCode, KeyEvent, KeyEventKind, KeyModifiers, MouseButton, MouseEvent, MouseEventKind,
};
use itertools::Itertools;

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
/// The parameter of `ESC [ 200 ~`, which starts a bracketed paste.
const PASTE_START: u32 = 200;
/// The first parameter of `ESC [ 27 ; modifiers ; code point ~`, which xterm sends for a character
/// with modifiers.
const MODIFIED_CHARACTER: u32 = 27;
/// The older mouse encodings add this to their numbers.
const MOUSE_OFFSET: u8 = 32;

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
pub(super) fn classify(bytes: &[u8]) -> Classification {
    match bytes {
        [ESCAPE] | [ESCAPE, ESCAPE] => Classification::Unfinished,
        [ESCAPE, b'[', rest @ ..] | [CSI, rest @ ..] => classify_csi(rest),
        [ESCAPE, b'O', rest @ ..] | [SS3, rest @ ..] => parse_ss3(rest),
        // The Linux console sends Shift-Tab as Escape followed by Tab.
        [ESCAPE, b'\t'] => key(Some(KeyCode::BackTab), KeyModifiers::SHIFT),
        // rxvt and iTerm2 report Alt by putting Escape before a key's usual sequence.
        [ESCAPE, ESCAPE, b'[' | b'O', ..] => match classify(&bytes[1..]) {
            Classification::Done(Some(Event::Key(inner))) => {
                key(Some(inner.code), inner.modifiers | KeyModifiers::ALT)
            }
            Classification::Done(None) => Classification::Done(None),
            Classification::Unfinished => Classification::Unfinished,
            _ => Classification::Keys,
        },
        // These bytes after Escape start a control string (DCS, OSC, PM, APC or SOS), which
        // terminals use to answer queries.
        [ESCAPE, b'P' | b']' | b'^' | b'_' | b'X', rest @ ..] => parse_control_string(rest),
        // Escape before anything else is a key of its own, once the next character is complete. The
        // parser may then merge the two into an Alt combination.
        [ESCAPE, ESCAPE, ..] => Classification::Keys,
        [ESCAPE, rest @ ..] => match decode_character(rest) {
            Classification::Unfinished => Classification::Unfinished,
            _ => Classification::Keys,
        },
        _ => decode_character(bytes),
    }
}

/// Returns whether the bytes encode exactly one key.
pub(super) fn is_one_key(bytes: &[u8]) -> bool {
    bytes == [ESCAPE] || matches!(classify(bytes), Classification::Done(Some(Event::Key(_))))
}

/// Returns whether `bytes` look like an escape sequence that was cut short, as opposed to keys
/// typed after Escape. The sign is a numeric parameter, which a user is unlikely to type.
pub(super) fn is_truncated(bytes: &[u8]) -> bool {
    match bytes {
        // The first Escape is a key. The parser examines the other bytes again after it.
        [ESCAPE, ESCAPE, ..] => false,
        // The start of a key with a parameter, or of a legacy mouse event.
        [ESCAPE, b'[' | b'O', b'0'..=b'9', ..] | [ESCAPE, b'[', b'M', ..] => true,
        // A parameter further on, as in the response `ESC ] 11 ; rgb:`.
        [ESCAPE, ..] => bytes.windows(2).any(|pair| matches!(pair, [b'0'..=b'9', b';'])),
        _ => false,
    }
}

/// Returns the result for a complete sequence: a key event, or no event if `code` is `None`.
fn key(code: Option<KeyCode>, modifiers: KeyModifiers) -> Classification {
    Classification::Done(code.map(|code| Event::Key(KeyEvent::new(code, modifiers))))
}

fn unmodified_key(code: KeyCode) -> Event {
    Event::Key(code.into())
}

fn with_control(letter: char) -> Event {
    Event::Key(KeyEvent::new(KeyCode::Char(letter), KeyModifiers::CONTROL))
}

/// Decodes a UTF-8 character or a control key.
fn decode_character(bytes: &[u8]) -> Classification {
    let event = match bytes {
        [b'\r'] => unmodified_key(KeyCode::Enter),
        [b'\t'] => unmodified_key(KeyCode::Tab),
        [0x7f] => unmodified_key(KeyCode::Backspace),
        // Terminals send Ctrl-Space as 0, Ctrl-a to Ctrl-z as 1 to 26, and Ctrl-4 to Ctrl-7 as 28
        // to 31.
        [0] => with_control(' '),
        [byte @ 0x01..=0x1a] => with_control(char::from(byte - 1 + b'a')),
        [byte @ 0x1c..=0x1f] => with_control(char::from(byte - 0x1c + b'4')),
        _ => return decode_utf8(bytes),
    };
    Classification::Done(Some(event))
}

fn decode_utf8(bytes: &[u8]) -> Classification {
    let text = match std::str::from_utf8(bytes) {
        Ok(text) => text,
        // An error without a length means that the bytes end in the middle of a character.
        Err(error) if error.error_len().is_none() => return Classification::Unfinished,
        Err(_) => return Classification::Keys,
    };
    let Ok(character) = text.chars().exactly_one() else { return Classification::Keys };
    let shift = if character.is_uppercase() { KeyModifiers::SHIFT } else { KeyModifiers::NONE };
    key(Some(KeyCode::Char(character)), shift)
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
        [last @ b'a'..=b'd'] => key(letter_key(last.to_ascii_uppercase()), KeyModifiers::CONTROL),
        [parameters @ .., last] => {
            let parameters = Parameters::new(parameters);
            let modifier_parameter = parameters.number(1).or_else(|| parameters.number(0));
            key(application_key(*last), decode_modifiers(modifier_parameter))
        }
    }
}

/// Decodes the last byte after `ESC O`, including keypad keys in application mode.
fn application_key(last: u8) -> Option<KeyCode> {
    Some(match last {
        b'M' => KeyCode::Enter,
        // The keypad's digits and its `*+,-./` keys are sent as their ASCII code plus 64.
        b'j'..=b'y' => KeyCode::Char(char::from(last - 64)),
        _ => return letter_key(last),
    })
}

/// Decodes a final letter: an arrow key, Home, End, or F1 to F4.
fn letter_key(last: u8) -> Option<KeyCode> {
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
        // Any other escape sequence or control key shows that this was typing, and no response.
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
        [b'M', fields @ ..] => parse_legacy_mouse(fields),
        // rxvt sends Shift with an arrow key as `ESC [ a` to `ESC [ d`.
        [last @ b'a'..=b'd'] => key(letter_key(last.to_ascii_uppercase()), KeyModifiers::SHIFT),
        // rxvt reports Shift, Control or both by ending a key's sequence with `$`, `^` or `@`
        // instead of `~`. Require only digits before it, because a `$` can also occur in the middle
        // of other sequences.
        [digits @ .., last @ (b'$' | b'^' | b'@')] if digits.iter().all(u8::is_ascii_digit) => {
            let modifiers = match last {
                b'$' => KeyModifiers::SHIFT,
                b'^' => KeyModifiers::CONTROL,
                _ => KeyModifiers::SHIFT | KeyModifiers::CONTROL,
            };
            key(Parameters::new(digits).number(0).and_then(tilde_key), modifiers)
        }
        // ECMA-48 ends a sequence with a byte from `@` to `~`. Bytes from space to `?` continue it.
        [parameters @ .., last @ 0x40..=0x7e] => parse_csi(Parameters::new(parameters), *last),
        [.., 0x20..=0x3f] => Classification::Unfinished,
        _ => Classification::Keys,
    }
}

/// Parses a complete CSI sequence from its parameters and final byte.
fn parse_csi(parameters: Parameters<'_>, last: u8) -> Classification {
    let Parameters(text) = parameters;
    // A `<` marks a mouse event in the SGR encoding, in which a final `m` is a release.
    if text.starts_with('<') {
        let is_release = last == b'm';
        let parameters = Parameters(text.trim_start_matches('<'));
        return Classification::Done(parse_mouse(parameters, 0, is_release));
    }
    // Ignore a sequence whose parameters start with a non-digit such as `?`. It is the
    // terminal's response to a query, not a key press.
    if text.starts_with(|c: char| !c.is_ascii_digit()) {
        return Classification::Done(None);
    }
    // A final `M` marks a mouse event in rxvt's encoding.
    if last == b'M' {
        let is_release = false;
        return Classification::Done(parse_mouse(parameters, MOUSE_OFFSET, is_release));
    }

    let first = parameters.number(0).unwrap_or_default();
    let code = match last {
        b'~' if first == PASTE_START => return Classification::Paste,
        b'~' if first == MODIFIED_CHARACTER => parameters.number(2).and_then(code_point_key),
        b'~' => tilde_key(first),
        // `ESC [ code point u` is the encoding of the kitty keyboard protocol.
        b'u' => code_point_key(first),
        b'Z' => Some(KeyCode::BackTab),
        // Ignore a sequence that ends in `R`: it could be F3 with a modifier or a cursor position
        // report, and the two are indistinguishable.
        b'R' => None,
        _ => letter_key(last),
    };
    Classification::Done(code.map(|code| csi_key_event(code, parameters)))
}

/// Completes a key event from a CSI sequence's second parameter, which is `modifiers:kind`.
fn csi_key_event(mut code: KeyCode, parameters: Parameters<'_>) -> Event {
    let mut modifiers = decode_modifiers(parameters.number(1));
    if code == KeyCode::BackTab {
        modifiers |= KeyModifiers::SHIFT;
    }
    // With Caps Lock on, Ctrl-c is reported in upper case. Convert control combinations to
    // lower case so that they still match their bindings.
    if let KeyCode::Char(character) = &mut code
        && modifiers.contains(KeyModifiers::CONTROL)
    {
        character.make_ascii_lowercase();
    }

    let kind = match parameters.part(1, 1) {
        Some(2) => KeyEventKind::Repeat,
        Some(3) => KeyEventKind::Release,
        _ => KeyEventKind::Press,
    };
    Event::Key(KeyEvent::new_with_kind(code, modifiers, kind))
}

/// The parameters of an escape sequence. Semicolons separate them, and colons separate their parts.
#[derive(Clone, Copy)]
struct Parameters<'a>(&'a str);

impl Parameters<'_> {
    fn new(bytes: &[u8]) -> Parameters<'_> {
        Parameters(std::str::from_utf8(bytes).unwrap_or_default())
    }

    /// Returns the first part of the parameter with this index.
    fn number(self, index: usize) -> Option<u32> {
        self.part(index, 0)
    }

    fn part(self, index: usize, part_index: usize) -> Option<u32> {
        self.0.split(';').nth(index)?.split(':').nth(part_index)?.parse().ok()
    }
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

/// Returns the key that sends `ESC [ number ~`.
fn tilde_key(number: u32) -> Option<KeyCode> {
    let function = |offset: u32| KeyCode::F((number - offset) as u8);
    Some(match number {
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
fn decode_modifiers(parameter: Option<u32>) -> KeyModifiers {
    const BITS: [(u32, KeyModifiers); 6] = [
        (1, KeyModifiers::SHIFT),
        (2, KeyModifiers::ALT),
        (4, KeyModifiers::CONTROL),
        (8, KeyModifiers::SUPER),
        (16, KeyModifiers::HYPER),
        (32, KeyModifiers::META),
    ];
    let mask = parameter.unwrap_or(1).saturating_sub(1);
    modifiers_in(mask, &BITS)
}

/// Returns the modifiers whose bit is set in `mask`.
fn modifiers_in(mask: u32, bits: &[(u32, KeyModifiers)]) -> KeyModifiers {
    bits.iter().filter(|(bit, _)| mask & bit != 0).map(|(_, modifier)| *modifier).collect()
}

/// Parses the three bytes after `ESC [ M`.
fn parse_legacy_mouse(fields: &[u8]) -> Classification {
    match fields {
        // A control byte is a key that has interrupted the sequence. It need not be the last byte,
        // because the end of an unfinished paste is classified as a whole.
        _ if fields.iter().any(|byte| *byte < MOUSE_OFFSET) => Classification::Keys,
        [buttons, column, row] => {
            let [buttons, column, row] =
                [buttons, column, row].map(|byte| u16::from(*byte) - u16::from(MOUSE_OFFSET));
            let is_release = false;
            Classification::Done(mouse(buttons.into(), column, row, is_release))
        }
        _ => Classification::Unfinished,
    }
}

/// Parses a mouse event from the parameters `buttons;column;row` of an escape sequence.
/// `button_offset` is what the terminal's encoding adds to the button code.
fn parse_mouse(parameters: Parameters<'_>, button_offset: u8, is_release: bool) -> Option<Event> {
    let buttons = parameters.number(0)?.checked_sub(button_offset.into())?;
    let column = u16::try_from(parameters.number(1)?).ok()?;
    let row = u16::try_from(parameters.number(2)?).ok()?;
    mouse(buttons, column, row, is_release)
}

/// Builds a mouse event from the button bits and a one-based position.
fn mouse(buttons: u32, column: u16, row: u16, is_release: bool) -> Option<Event> {
    // The lowest two bits are the button, the next three the modifiers, and the others the action.
    const BUTTON_MASK: u32 = 0b11;
    const MODIFIER_MASK: u32 = 0b1_1100;
    const MODIFIER_BITS: [(u32, KeyModifiers); 3] =
        [(4, KeyModifiers::SHIFT), (8, KeyModifiers::ALT), (16, KeyModifiers::CONTROL)];
    const CLICK: u32 = 0;
    const MOVED: u32 = 32;
    const WHEEL: u32 = 64;

    let button = match buttons & BUTTON_MASK {
        0 => Some(MouseButton::Left),
        1 => Some(MouseButton::Middle),
        2 => Some(MouseButton::Right),
        _ => None,
    };
    let action = buttons & !(BUTTON_MASK | MODIFIER_MASK);
    let kind = match (action, button) {
        (CLICK, Some(button)) if is_release => MouseEventKind::Up(button),
        (CLICK, Some(button)) => MouseEventKind::Down(button),
        // Older mouse encodings do not report which button was released, so assume the left one.
        (CLICK, None) => MouseEventKind::Up(MouseButton::Left),
        (MOVED, Some(button)) => MouseEventKind::Drag(button),
        (MOVED, None) => MouseEventKind::Moved,
        (WHEEL, _) => match buttons & BUTTON_MASK {
            0 => MouseEventKind::ScrollUp,
            1 => MouseEventKind::ScrollDown,
            2 => MouseEventKind::ScrollLeft,
            _ => MouseEventKind::ScrollRight,
        },
        _ => return None,
    };
    Some(Event::Mouse(MouseEvent {
        kind,
        column: column.checked_sub(1)?,
        row: row.checked_sub(1)?,
        modifiers: modifiers_in(buttons, &MODIFIER_BITS),
    }))
}
