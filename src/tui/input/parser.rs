//! Parses the bytes from a terminal into events.
//!
//! The Escape byte is both a key and the prefix of arrow keys, mouse events, pastes and terminal
//! responses. Only timing distinguishes them: a sequence that is still incomplete when input goes
//! idle is treated as individual key presses.
//!
//! The caller passes bytes to `read` as they arrive. While `waits` returns true, it also runs a
//! short timer, and calls `silence` if that expires. A *bracketed paste* is pasted text that the
//! terminal wraps in a start and an end marker.

use crossterm::event::{Event, KeyCode, KeyEvent, KeyModifiers};

use super::classify_escape_sequence::{
    Classification, ESCAPE, INTERRUPT, classify, is_one_key, is_truncated,
};
use super::keymap::Keymap;

/// Maximum number of bytes buffered for a sequence. Only terminal responses are longer, and their
/// contents are ignored.
const SEQUENCE_MAX: usize = 4_096;
/// Number of leading bytes to keep when a terminal's response to a query is too long to buffer. The
/// parser needs them to recognise the sequence as a response.
const SEQUENCE_HEAD: usize = 64;
/// Maximum number of pasted bytes kept: about a thousand times the width of a text field.
const PASTE_MAX: usize = 64 * 1024;
/// The end marker of a bracketed paste.
const PASTE_END: &[u8] = b"\x1b[201~";

/// Turns bytes into events. The caller reports when input has been idle for a while.
#[derive(Debug)]
pub struct Parser {
    keymap: Keymap,
    /// The bytes of an incomplete sequence.
    pending: Vec<u8>,
    paste: Option<Paste>,
}

/// A paste in progress.
#[derive(Debug, Default)]
struct Paste {
    text: Vec<u8>,
    /// How many bytes had been pasted when input last went idle, or `None` if it has not gone idle
    /// during this paste.
    len_when_idle: Option<usize>,
}

impl Parser {
    /// Creates a parser. The keymap determines which Alt combinations are recognised.
    pub fn new(keymap: Keymap) -> Parser {
        Parser { keymap, pending: Vec::new(), paste: None }
    }

    /// Consumes bytes, which may be split anywhere, and appends the completed events.
    pub fn read(&mut self, bytes: &[u8], events: &mut Vec<Event>) {
        for byte in bytes {
            self.read_byte(*byte, events);
        }
    }

    fn read_byte(&mut self, byte: u8, events: &mut Vec<Event>) {
        if let Some(paste) = &mut self.paste {
            let is_complete = paste.push(byte);
            if is_complete {
                events.push(paste_event(&paste.text));
                self.paste = None;
            }
            return;
        }

        self.pending.push(byte);
        match classify(&self.pending) {
            Classification::Unfinished => self.truncate_response(),
            Classification::Done(event) => {
                self.pending.clear();
                events.extend(event);
            }
            Classification::Paste => {
                self.pending.clear();
                self.paste = Some(Paste::default());
            }
            Classification::Keys => self.take_as_typed(events),
        }
    }

    /// Returns whether buffered input is waiting for more bytes or for the idle timeout.
    pub(crate) fn waits(&self) -> bool {
        !self.pending.is_empty() || self.paste.as_ref().is_some_and(Paste::has_changed_since_idle)
    }

    /// Handles the idle timeout, treating any incomplete sequence as key presses.
    pub fn silence(&mut self, events: &mut Vec<Event>) {
        self.end_paste_if_interrupted(events);
        while !self.pending.is_empty() {
            self.take_as_typed(events);
        }
    }

    /// Emits the buffered bytes as individual key presses. If they are the start of an escape
    /// sequence that the terminal cut short, discards them instead.
    fn take_as_typed(&mut self, events: &mut Vec<Event>) {
        let bytes = std::mem::take(&mut self.pending);
        if is_truncated(&bytes) {
            // Discard the truncated escape sequence, but keep the control key (such as Ctrl-c) that
            // interrupted it, if any. The control byte at index 0 is the sequence's own Escape.
            if let Some(interruption) = bytes.iter().rposition(u8::is_ascii_control)
                && interruption > 0
            {
                self.read(&bytes[interruption..], events);
            }
            return;
        }

        // Emit the first byte if it is Escape, and otherwise drop it as invalid. Parse the other
        // bytes again, because a valid sequence may start among them.
        let first_new_event = events.len();
        if bytes.first() == Some(&ESCAPE) {
            events.push(Event::Key(KeyCode::Esc.into()));
        }
        self.read(bytes.get(1..).unwrap_or_default(), events);
        self.merge_alt_combination(events, first_new_event);
    }

    /// The key combination Alt-x arrives as Escape followed by `x`. Merges two such events at
    /// `index` into one, but only if the combination is bound to something.
    fn merge_alt_combination(&self, events: &mut Vec<Event>, index: usize) {
        let Some([Event::Key(first), Event::Key(second)]) = events.get(index..index + 2) else {
            return;
        };
        let combination = with_alt(*second);
        if first.code == KeyCode::Esc && self.is_bound(combination) {
            events.splice(index..index + 2, [Event::Key(combination)]);
        }
    }

    /// Returns whether Alt with `key` does something: it is bound in the keymap, or it moves or
    /// deletes by word in text fields. For example, the macOS Terminal sends Alt-b and Alt-f for
    /// Option with the left and right arrows.
    fn is_bound(&self, key: KeyEvent) -> bool {
        matches!(key.code, KeyCode::Backspace | KeyCode::Char('b' | 'f'))
            || self.keymap.is_bound(&key)
    }

    /// Discards the middle of an overlong terminal response. Keeps the last byte, which may be the
    /// first half of the terminator `ESC \`.
    fn truncate_response(&mut self) {
        if self.pending.len() > SEQUENCE_MAX {
            self.pending.drain(SEQUENCE_HEAD..self.pending.len() - 1);
        }
    }

    /// Ends a paste whose end marker never arrived, but only if the user has pressed Ctrl-c, or has
    /// pressed a single key after a pause. A pause alone is not enough: a slow connection can stall
    /// mid-paste, and the remaining text must not run as commands.
    fn end_paste_if_interrupted(&mut self, events: &mut Vec<Event>) {
        let Some(paste) = &mut self.paste else { return };
        let length = paste.text.len();
        // Record this pause. The bytes since the previous one may be a key that the user pressed.
        let len_at_last_pause = paste.len_when_idle.replace(length);
        let key_start = match len_at_last_pause {
            Some(start) if is_one_key(&paste.text[start..]) => start,
            _ if paste.text.ends_with(&[INTERRUPT]) => length - 1,
            _ => return,
        };

        let key = paste.text.split_off(key_start);
        events.push(paste_event(&paste.text));
        self.paste = None;
        self.read(&key, events);
    }
}

impl Paste {
    fn has_changed_since_idle(&self) -> bool {
        self.len_when_idle != Some(self.text.len())
    }

    /// Appends a byte to the pasted text. Returns whether it completes the paste's end marker.
    fn push(&mut self, byte: u8) -> bool {
        self.text.push(byte);
        let is_complete = self.text.ends_with(PASTE_END);
        if is_complete {
            self.text.truncate(self.text.len() - PASTE_END.len());
        } else if self.text.len() > PASTE_MAX {
            // Keep the first half, and the last few bytes, which may begin the end marker.
            self.text.drain(PASTE_MAX / 2..PASTE_MAX - PASTE_END.len());
            self.len_when_idle = None;
        }
        is_complete
    }
}

fn paste_event(text: &[u8]) -> Event {
    Event::Paste(String::from_utf8_lossy(text).into_owned())
}

fn with_alt(key: KeyEvent) -> KeyEvent {
    KeyEvent { modifiers: key.modifiers | KeyModifiers::ALT, ..key }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn parser() -> Parser {
        let mut keymap = Keymap::default();
        keymap.change("my.ron", "{ \"run\": [\"alt-x\", \"alt-^\", \"alt-é\"] }").expect("sound");
        Parser::new(keymap)
    }

    /// Parses each text followed by an idle timeout, and returns the events in readable form.
    fn read(texts: &[&str]) -> String {
        let (mut parser, mut events) = (parser(), Vec::new());
        for text in texts {
            parser.read(text.as_bytes(), &mut events);
            parser.silence(&mut events);
        }
        let words = events.iter().map(|event| match event {
            Event::Key(key) => {
                let held = key.modifiers - KeyModifiers::SHIFT;
                let held = if held.is_empty() { String::new() } else { format!("{held}-") };
                format!("{held}{}", key.code)
            }
            Event::Mouse(mouse) => format!("{:?} {} {}", mouse.kind, mouse.column, mouse.row),
            Event::Paste(text) => format!("paste<{text}>"),
            other => format!("{other:?}"),
        });
        words.collect::<Vec<_>>().join(" ")
    }

    #[test]
    fn incomplete_sequence_is_treated_as_key_presses() {
        let table = [
            ("\x1b", "Esc"),
            ("\x1b[?", "Esc [ ?"),
            ("\x1b[<", "Esc [ <"),
            ("\x1b]]]", "Esc ] ] ]"),
            ("\x1bO", "Esc O"),
            ("\x1bP\x1b", "Esc P Esc"),
            ("\x1b\x1b\x1b", "Esc Esc Esc"),
            ("\x1b[[[", "Esc [ [ ["),
            ("\x1b[?\x03", "Esc [ ? Control-c"),
            ("\x1b]\x1bq", "Esc ] Esc q"),
        ];
        for (typed, keys) in table {
            assert_eq!(read(&[typed, "q"]), format!("{keys} q"), "{typed:?}");
        }
    }

    #[test]
    fn escape_and_letter_are_two_keys_unless_alt_letter_is_bound() {
        assert_eq!(read(&["\x1b1\x1bq\x1b\r"]), "Esc 1 Esc q Esc Enter");
        assert_eq!(read(&["\x1bx\x1bé\x1b^", "\x1b^?"]), "Alt-x Alt-é Alt-^ Alt-^ ?");
        assert_eq!(read(&["\x1b\x7f"]), "Alt-Backspace", "it deletes a word where one types");
    }

    #[test]
    fn terminal_responses_are_not_keys() {
        let answers = [
            "\x1b]11;rgb:1e1e/2e2e/3e3e\x07",
            "\x1b]11;rgb:1e1e/2e2e/3e3e\x1b\\",
            "\x1b[?62;22c",
            "\x1b[?1u",
            "\x1b[24;80R",
            "\x1b[1;1R",
            "\x1b[0n",
            "\x1b[?2026;2$y",
            "\x1bP1+r5463=38\x1b\\",
            "\x1bP>|XTerm(390)\x1b\\",
            "\x1b_Gi=31;OK\x1b\\",
            // The responses below are truncated. They must not produce key events either. The
            // parser can tell them from typing by their numeric parameters.
            "\x1b]11;rgb:1e1e/2e",
            "\x1b[24;8",
            "\x1b[1",
            "\x1b[<0;1",
        ];
        for answer in answers {
            assert_eq!(read(&[answer, "q"]), "q", "{answer:?}");
        }
        assert_eq!(read(&["\x1b]11;rgb:1\x03"]), "Control-c");
        let long = format!("\x1b]52;c;{}\x07q", "1".repeat(100_000));
        assert_eq!(read(&[&long]), "q");
    }

    #[test]
    fn key_and_mouse_sequences_are_decoded() {
        let table = [
            ("\x1b[A\x1bOB\x1b[C\x1b[D", "Up Down Right Left"),
            ("\x1b[H\x1b[F\x1b[1~\x1b[4~\x1bOH\x1bOF", "Home End Home End Home End"),
            ("\x1b[2~\x1b[3~\x1b[5~\x1b[6~", "Insert Del Page Up Page Down"),
            ("\x1bOP\x1b[[A\x1b[11~\x1b[15~\x1b[24~\x1b[28~\x1b[34~", "F1 F1 F1 F5 F12 F15 F20"),
            ("\x1b[1;5A\x1b[1;3D\x1b[3;5~", "Control-Up Alt-Left Control-Del"),
            ("\x1b[Z\t\r\x7f\x08\x00", "Back Tab Tab Enter Backspace Control-h Control-Space"),
            ("\x1b[99;5u\x1b[27;5;67~\x1b[13u", "Control-c Control-c Enter"),
            ("\x1bOq\x1bOk\x1bOM", "1 + Enter"),
            ("é字\u{1f600}A", "é 字 \u{1f600} A"),
            ("\x1b[<0;10;5M\x1b[<0;10;5m", "Down(Left) 9 4 Up(Left) 9 4"),
            ("\x1b[<32;40;20M\x1b[<35;1;1M", "Drag(Left) 39 19 Moved 0 0"),
            ("\x1b[<64;1;1M\x1b[<65;1;1M", "ScrollUp 0 0 ScrollDown 0 0"),
            ("\x1b[M !!\x1b[32;5;6M", "Down(Left) 0 0 Down(Left) 4 5"),
            ("\x1b[<0;0;0M\x1b[<999;1;1M\x1b[<0;99999;1M", ""),
        ];
        for (written, events) in table {
            assert_eq!(read(&[written]), events, "{written:?}");
        }
    }

    #[test]
    fn paste_is_one_event_and_unterminated_paste_loses_no_key() {
        assert_eq!(read(&["\x1b[200~q\x031\x1b[A\x1b[201~q"]), "paste<q\u{3}1\u{1b}[A> q");
        let begun = "\x1b[200~one";
        assert_eq!(read(&[begun, " two three\x1b[201~"]), "paste<one two three>", "a slow line");
        assert_eq!(read(&[begun, "q", "1"]), "paste<one> q 1");
        assert_eq!(read(&[begun, "\x1b", "q"]), "paste<one> Esc q");
        assert_eq!(read(&[begun, "\x1b[A"]), "paste<one> Up");
        assert_eq!(read(&[&format!("{begun}\x03")]), "paste<one> Control-c");
        let long = format!("\x1b[200~{}\x1b[201~q", "1".repeat(10 * PASTE_MAX));
        assert!(read(&[&long]).len() <= PASTE_MAX + 20);
    }

    #[test]
    fn a_broken_mouse_report_in_an_unfinished_paste_is_text() {
        for broken in ["\x1b[M\x01!!", "\x1b[M!\n!"] {
            assert_eq!(read(&["\x1b[200~one", broken, "q"]), format!("paste<one{broken}> q"));
        }
    }

    /// Generates a mix of escape sequence fragments and arbitrary bytes.
    fn bytes() -> impl Strategy<Value = Vec<u8>> {
        let pieces = prop_oneof![
            4 => prop::sample::select(b"\x1b\x1b[]O?<;01~MRcPm\x07\\\x03 \xc3\xa9".to_vec())
                .prop_map(|byte| vec![byte]),
            1 => any::<u8>().prop_map(|byte| vec![byte]),
            1 => prop::sample::select(vec![&b"\x1b[200~"[..], b"\x1b[201~", b"\x1b[<0;1;1M"])
                .prop_map(<[u8]>::to_vec),
        ];
        prop::collection::vec(pieces, 0..60).prop_map(|pieces| pieces.concat())
    }

    proptest! {
        #[test]
        #[ignore = "slow"]
        fn events_do_not_depend_on_read_boundaries(bytes in bytes(), cuts in any::<u64>()) {
            let (mut whole, mut events) = (parser(), Vec::new());
            whole.read(&bytes, &mut events);
            whole.silence(&mut events);
            let (mut cut, mut others) = (parser(), Vec::new());
            for piece in bytes.chunk_by(|_, byte| cuts >> (byte % 64) & 1 == 0) {
                cut.read(piece, &mut others);
            }
            cut.silence(&mut others);
            prop_assert_eq!(events, others);
        }

        #[test]
        #[ignore = "slow"]
        fn no_input_blocks_ctrl_c_or_the_next_key(bytes in bytes()) {
            let keys = [
                (b'q', KeyCode::Char('q'), KeyModifiers::NONE),
                (INTERRUPT, KeyCode::Char('c'), KeyModifiers::CONTROL),
            ];
            for (key, code, held) in keys {
                let (mut parser, mut events) = (parser(), Vec::new());
                parser.read(&bytes, &mut events);
                if key == b'q' {
                    parser.silence(&mut events);
                    prop_assert!(!parser.waits());
                }
                parser.read(&[key], &mut events);
                parser.silence(&mut events);
                prop_assert!(!parser.waits());
                let Some(Event::Key(last)) = events.last() else { panic!("{events:?}") };
                prop_assert_eq!((last.code, last.modifiers), (code, held));
            }
        }
    }
}
