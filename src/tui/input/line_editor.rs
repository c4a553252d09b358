//! Key bindings for single-line text input.

use tui_input::{Input, InputRequest};

use super::{Code, Key, Modifiers};

/// Applies a key press to a text input.
pub(crate) fn type_into(line: &mut Input, key: Key) {
    if let Some(request) = edit_for_key(key) {
        line.handle(request);
    }
}

/// Maps a key to an edit, following shell conventions.
fn edit_for_key(key: Key) -> Option<InputRequest> {
    use InputRequest as Edit;
    Some(match (key.code, key.modifiers) {
        (Code::Backspace, Modifiers::NONE) | (Code::Char('h'), Modifiers::CONTROL) => {
            Edit::DeletePrevChar
        }
        (Code::Backspace, Modifiers::ALT) | (Code::Char('w'), Modifiers::CONTROL) => {
            Edit::DeletePrevWord
        }
        (Code::Delete, Modifiers::NONE) => Edit::DeleteNextChar,
        (Code::Delete, Modifiers::CONTROL) => Edit::DeleteNextWord,
        (Code::Left, Modifiers::NONE) | (Code::Char('b'), Modifiers::CONTROL) => Edit::GoToPrevChar,
        (Code::Left, Modifiers::CONTROL | Modifiers::ALT) | (Code::Char('b'), Modifiers::ALT) => {
            Edit::GoToPrevWord
        }
        (Code::Right, Modifiers::NONE) | (Code::Char('f'), Modifiers::CONTROL) => {
            Edit::GoToNextChar
        }
        (Code::Right, Modifiers::CONTROL | Modifiers::ALT) | (Code::Char('f'), Modifiers::ALT) => {
            Edit::GoToNextWord
        }
        (Code::Home, Modifiers::NONE) | (Code::Char('a'), Modifiers::CONTROL) => Edit::GoToStart,
        (Code::End, Modifiers::NONE) | (Code::Char('e'), Modifiers::CONTROL) => Edit::GoToEnd,
        (Code::Char('u'), Modifiers::CONTROL) => Edit::DeleteLine,
        (Code::Char('k'), Modifiers::CONTROL) => Edit::DeleteTillEnd,
        (Code::Char('y'), Modifiers::CONTROL) => Edit::Yank,
        (Code::Char(c), Modifiers::NONE | Modifiers::SHIFT) => Edit::InsertChar(c),
        // Insert a character that arrives with both Ctrl and Alt, because that is how some
        // keyboards report the `AltGr` key.
        (Code::Char(c), held) if held == (Modifiers { alt: true, ..Modifiers::CONTROL }) => {
            Edit::InsertChar(c)
        }
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_is_typed_and_changed_as_in_a_shell() {
        let mut line = Input::default();
        "one two".chars().for_each(|c| type_into(&mut line, Code::Char(c).into()));
        type_into(&mut line, Key { code: Code::Backspace, modifiers: Modifiers::ALT });
        type_into(&mut line, Code::Home.into());
        type_into(&mut line, Key { code: Code::Char('N'), modifiers: Modifiers::SHIFT });
        assert_eq!((line.value(), line.cursor()), ("None ", 1));
        type_into(&mut line, Key { code: Code::Char('x'), modifiers: Modifiers::ALT });
        type_into(&mut line, Key { code: Code::Char('k'), modifiers: Modifiers::CONTROL });
        assert_eq!(line.value(), "N");
    }
}
