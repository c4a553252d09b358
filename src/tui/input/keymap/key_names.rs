//! Normalises, parses and formats keys with their modifiers.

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
        Code::Char(c) => {
            let upper = c.to_uppercase().next().filter(|_| key.held.shift);
            Key { code: Code::Char(upper.unwrap_or(c)), held: key.held.without_shift() }
        }
        _ => key,
    }
}

/// Parses a key name in a common notation or as displayed on screen: `a`, `Space`, `ctrl-r`,
/// `Ctrl+R`, `←`.
pub fn parse(text: &str) -> Option<Key> {
    let (mut name, mut held) = (text, Modifiers::NONE);
    while let Some((before, after)) = name.split_once(['-', '+'])
        && !after.is_empty()
    {
        match before.to_lowercase().as_str() {
            "ctrl" | "control" => held.control = true,
            "alt" => held.alt = true,
            "shift" => held.shift = true,
            "cmd" => held.command = true,
            _ => return None,
        }
        name = after;
    }
    let mut characters = name.chars();
    let code = match (characters.next()?, characters.next()) {
        ('←', None) => Code::Left,
        ('→', None) => Code::Right,
        ('↑', None) => Code::Up,
        ('↓', None) => Code::Down,
        (c, None) if c.is_control() || c == ' ' => return None,
        (c, None) if held == Modifiers::NONE => Code::Char(c),
        (c, None) => Code::Char(c.to_lowercase().next().unwrap_or(c)),
        _ => {
            let name = name.to_lowercase();
            held.shift |= name == "backtab";
            key_by_name(&name)?
        }
    };
    Some(normalize(Key { code, held }))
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
        _ => {
            let number = name.strip_prefix('f').filter(|number| !number.starts_with(['0', '+']))?;
            Code::F(number.parse().ok().filter(|number| (1..=FUNCTION_KEYS).contains(number))?)
        }
    })
}

/// Formats a key for display: `Space`, `Ctrl-p`, `Shift-Tab`, `←`.
pub(super) fn display_name(Key { code, held }: Key) -> String {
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
    let held = [
        (held.control, "Ctrl-"),
        (held.alt, "Alt-"),
        (held.shift, "Shift-"),
        (held.command, "Cmd-"),
    ];
    let held = held.iter().filter(|(is_held, _)| *is_held);
    held.map(|(_, word)| *word).chain([name.as_str()]).collect()
}

const ARROWS: [(&str, &str); 4] = [("←", "Left"), ("→", "Right"), ("↑", "Up"), ("↓", "Down")];

/// Writes the arrow in a key's display name as a word. In ASCII, `↑↓` would read as `^d`.
pub(super) fn spell_arrow(name: String) -> String {
    ARROWS.iter().fold(name, |name, (arrow, word)| name.replace(arrow, word))
}

/// Joins the display names of related keys: `↑↓`, `1-9` or `k/j`.
pub(super) fn join(names: &[String]) -> String {
    let is_arrow = |name: &String| ARROWS.iter().any(|(arrow, _)| name == arrow);
    let number = |name: &str| name.trim_start_matches('F').parse::<u8>().ok();
    let counts_up = |pair: &[String]| {
        let is_alike = pair[0].starts_with('F') == pair[1].starts_with('F');
        is_alike && number(&pair[0]).is_some_and(|it| number(&pair[1]) == Some(it + 1))
    };
    match names {
        _ if names.iter().all(is_arrow) => names.concat(),
        [first, _, .., last] if names.windows(2).all(counts_up) => format!("{first}-{last}"),
        _ => names.join("/"),
    }
}

/// Maps a character to the digit on the same key, for layouts whose digit row does not produce
/// ASCII digits.
///
/// Layouts can disagree: `é` is 2 on a French keyboard and 0 on a Czech one. `row` is the index of
/// the layout that matched last. It is tried first, and updated on a match.
pub(super) fn digit(written: char, row: &mut usize) -> Option<char> {
    let from = |zero: &char| char::from_digit((written as u32).checked_sub(*zero as u32)?, 10);
    if let Some(digit) = ZEROS.iter().find_map(from) {
        return Some(digit);
    }
    let place = |row: usize| DIGIT_ROWS[row].chars().position(|c| c == written);
    let mut rows = std::iter::once(*row).chain(0..DIGIT_ROWS.len());
    let (found, place) = rows.find_map(|row| Some((row, place(row)?)))?;
    *row = found;
    "1234567890".chars().nth(place)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tui::input::action::ACTIONS;
    use crate::tui::input::keymap::Keymap;

    #[test]
    fn keys_parse_in_common_notations() {
        let control = |c| Key { code: Code::Char(c), held: Modifiers::CONTROL };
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
        for key in ACTIONS.iter().flat_map(|entry| keymap.keys(entry.action)) {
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
