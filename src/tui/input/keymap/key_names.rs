//! Normalises, parses and formats keys with their modifiers.

use itertools::Itertools;

use crate::tui::input::{Code, Key, Modifiers};

/// The unshifted digit row, from 1 to 0, on the French, Belgian, Czech, Slovak and Lithuanian
/// layouts.
const DIGIT_ROWS: [&str; 5] =
    ["&é\"'(-è_çà", "&é\"'(§è!çà", "+ěščřžýáíé", "+ľščťžýáíé", "ąčęėįšųū„“"];
/// The zero digits of other scripts: Arabic, Persian, Devanagari, Bengali and East Asian
/// full-width. The digits 1 to 9 follow each in Unicode.
const ZEROS: [char; 5] = ['٠', '۰', '०', '০', '０'];

/// The highest supported function key.
const FUNCTION_KEYS: u8 = 24;

/// Normalises a key, because terminals report Shift differently. Shift with a character becomes the
/// upper-case character without the modifier.
pub(super) fn normalize(key: Key) -> Key {
    match key.code {
        Code::Char('\r' | '\n') => Key { code: Code::Enter, ..key },
        Code::Char(c) if key.modifiers.shift => {
            let upper = c.to_uppercase().next().unwrap_or(c);
            Key { code: Code::Char(upper), modifiers: key.modifiers.without_shift() }
        }
        _ => key,
    }
}

/// Parses a key name in a common notation or as displayed on screen: `a`, `Space`, `ctrl-r`,
/// `Ctrl+R`, `←`.
pub fn parse(text: &str) -> Option<Key> {
    let mut name = text;
    let mut modifiers = Modifiers::NONE;
    // Strip each modifier. A `-` or `+` with nothing after it is the key itself, as in `ctrl-+`.
    while let Some((modifier, remainder)) = name.split_once(['-', '+'])
        && !remainder.is_empty()
    {
        match modifier.to_lowercase().as_str() {
            "ctrl" | "control" => modifiers.control = true,
            "alt" => modifiers.alt = true,
            "shift" => modifiers.shift = true,
            "cmd" => modifiers.command = true,
            _ => return None,
        }
        name = remainder;
    }

    let code = if let Ok(character) = name.chars().exactly_one() {
        key_by_character(character, modifiers)?
    } else {
        let name = name.to_lowercase();
        modifiers.shift |= name == "backtab";
        key_by_name(&name)?
    };
    Some(normalize(Key { code, modifiers }))
}

/// Returns the key that one character names. After a modifier, as in `Ctrl-R`, its case is ignored.
fn key_by_character(character: char, held: Modifiers) -> Option<Code> {
    Some(match character {
        '←' => Code::Left,
        '→' => Code::Right,
        '↑' => Code::Up,
        '↓' => Code::Down,
        _ if character.is_control() || character == ' ' => return None,
        _ if held == Modifiers::NONE => Code::Char(character),
        _ => Code::Char(character.to_lowercase().next().unwrap_or(character)),
    })
}

/// Returns the key with a lower-case name such as `esc`, `pageup` or `f5`.
fn key_by_name(name: &str) -> Option<Code> {
    Some(match name {
        "esc" => Code::Esc,
        "enter" => Code::Enter,
        "left" => Code::Left,
        "right" => Code::Right,
        "up" => Code::Up,
        "down" => Code::Down,
        "home" => Code::Home,
        "end" => Code::End,
        "pageup" | "pgup" => Code::PageUp,
        "pagedown" | "pgdn" => Code::PageDown,
        "tab" | "backtab" => Code::Tab,
        "backspace" => Code::Backspace,
        "del" | "delete" => Code::Delete,
        "ins" | "insert" => Code::Insert,
        "space" => Code::Char(' '),
        "hyphen" | "minus" => Code::Char('-'),
        _ => return function_key(name),
    })
}

/// Parses `f1` to `f24`.
fn function_key(name: &str) -> Option<Code> {
    let digits = name.strip_prefix('f')?;
    // `parse` would accept `f01` and `f+1`.
    if digits.starts_with(['0', '+']) {
        return None;
    }
    let number = digits.parse().ok()?;
    (1..=FUNCTION_KEYS).contains(&number).then_some(Code::F(number))
}

/// Formats a key for display: `Space`, `Ctrl-p`, `Shift-Tab`, `←`.
pub(super) fn display_name(Key { code, modifiers }: Key) -> String {
    let name = match code {
        Code::Char(' ') => "Space".to_owned(),
        Code::Char(c) => c.to_string(),
        Code::Left => "←".to_owned(),
        Code::Right => "→".to_owned(),
        Code::Up => "↑".to_owned(),
        Code::Down => "↓".to_owned(),
        Code::PageUp => "PageUp".to_owned(),
        Code::PageDown => "PageDown".to_owned(),
        Code::F(number) => format!("F{number}"),
        code => format!("{code:?}"),
    };
    if modifiers == Modifiers::NONE {
        return name;
    }
    let control = if modifiers.control { "Ctrl-" } else { "" };
    let alt = if modifiers.alt { "Alt-" } else { "" };
    let shift = if modifiers.shift { "Shift-" } else { "" };
    let command = if modifiers.command { "Cmd-" } else { "" };
    [control, alt, shift, command, &name].concat()
}

const ARROWS: [(&str, &str); 4] = [("←", "Left"), ("→", "Right"), ("↑", "Up"), ("↓", "Down")];

/// Writes the arrow in a key's display name as a word. In ASCII, `↑↓` would read as `^d`.
pub(super) fn spell_arrow(name: String) -> String {
    ARROWS.iter().fold(name, |name, (arrow, word)| name.replace(arrow, word))
}

/// Joins the display names of related keys: `↑↓`, `1-9` or `k/j`.
pub(super) fn join(names: &[String]) -> String {
    if names.iter().all(|name| is_arrow(name)) {
        return names.concat();
    }
    // Three or more consecutive keys become a range.
    if let [first, _, .., last] = names
        && names.iter().tuple_windows().all(|(name, next)| are_consecutive(name, next))
    {
        return format!("{first}-{last}");
    }
    names.join("/")
}

fn is_arrow(name: &str) -> bool {
    ARROWS.iter().any(|(arrow, _)| name == *arrow)
}

/// Returns whether two keys are consecutive digits, or consecutive function keys.
fn are_consecutive(name: &str, next: &str) -> bool {
    let number_of = |name: &str| name.trim_start_matches('F').parse::<u8>().ok();
    let is_same_kind = name.starts_with('F') == next.starts_with('F');
    is_same_kind && number_of(name).is_some_and(|number| number_of(next) == Some(number + 1))
}

/// Maps a character to the digit on the same key, for layouts whose digit row does not produce
/// ASCII digits.
///
/// Layouts can disagree: `é` is 2 on a French keyboard and 0 on a Czech one. `last_layout` is the
/// index of the layout that matched last. It is tried first, and updated on a match.
pub(super) fn digit(typed: char, last_layout: &mut usize) -> Option<char> {
    for zero in ZEROS {
        if let Some(value) = u32::from(typed).checked_sub(zero.into())
            && let Some(digit) = char::from_digit(value, 10)
        {
            return Some(digit);
        }
    }

    for layout in std::iter::once(*last_layout).chain(0..DIGIT_ROWS.len()) {
        if let Some(position) = DIGIT_ROWS[layout].chars().position(|c| c == typed) {
            *last_layout = layout;
            return "1234567890".chars().nth(position);
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tui::input::command::Command;
    use crate::tui::input::keymap::Keymap;

    #[test]
    fn keys_parse_in_common_notations() {
        let control = |c| Key { code: Code::Char(c), modifiers: Modifiers::CONTROL };
        for text in ["ctrl-r", "ctrl+r", "Ctrl-R", "Ctrl+r", "control-r"] {
            assert_eq!(parse(text), Some(control('r')), "{text}");
        }
        let plus = Some(control('+'));
        assert_eq!((parse("ctrl-+"), parse("ctrl++")), (plus, plus));
        assert_eq!(parse("+"), Some(Code::Char('+').into()));
        assert_eq!((parse("F24"), parse("Space")), (Some(Code::F(24).into()), parse("space")));
        assert_eq!(parse("backtab"), parse("Shift-Tab"));
        assert_eq!(parse("shift-q"), parse("Q"));
        for text in ["", " ", "a-b", "ctrl-", "strg-r", "bogus", "ctrl-bogus", "f0", "f25"] {
            assert_eq!(parse(text), None, "{text}");
        }
    }

    #[test]
    fn displayed_key_names_round_trip() {
        let keymap = Keymap::default();
        for key in Command::definitions().flat_map(|definition| keymap.keys(definition.command)) {
            assert_eq!(parse(&key).map(display_name), Some(key));
        }
    }

    #[test]
    fn digit_row_layout_is_detected_from_its_characters() {
        let read = |typed: &str| {
            let mut row = 0;
            typed.chars().map(|c| digit(c, &mut row).unwrap_or('?')).collect::<String>()
        };
        assert_eq!(read("&é\"'(-è_çà"), "1234567890");
        assert_eq!(read("+ěščřžýáíé"), "1234567890");
        assert_eq!(read("éěé"), "220", "the last layout used wins if two have the character");
        assert_eq!(read("٣۴５"), "345");
        assert_eq!(read("aß "), "???");
    }
}
