//! Tests of the key sequences of real terminals, and of text that is pasted as keys.

use faultlab::testing::input::keymap::Keymap;
use faultlab::testing::input::parser::Parser;
use faultlab::testing::input::{Code, Event, Key, Modifiers};

use crate::pty::Pty;

fn events(bytes: &[u8]) -> Vec<Event> {
    let (mut parser, mut events) = (Parser::new(Keymap::default()), Vec::new());
    parser.read(bytes, &mut events);
    parser.silence(&mut events);
    events.iter().map(Event::from).collect()
}

/// Each terminal's escape sequence must parse as exactly one key. The sequences come from the
/// terminfo entries named below.
#[test]
fn each_key_sequence_is_one_key() {
    let both = Modifiers { shift: true, ..Modifiers::CONTROL };
    let table: &[(&[u8], Code, Modifiers)] = &[
        // Sequences sent by rxvt-unicode.
        (b"\x1b[8$", Code::End, Modifiers::SHIFT),
        (b"\x1b[6$", Code::PageDown, Modifiers::SHIFT),
        (b"\x1b[3^", Code::Delete, Modifiers::CONTROL),
        (b"\x1b[7@", Code::Home, both),
        (b"\x1b[d", Code::Left, Modifiers::SHIFT),
        (b"\x1bOc", Code::Right, Modifiers::CONTROL),
        // Sequences from the terminfo entries `konsole-xf4x`, `gnome` and `mlterm2`.
        (b"\x1bO2R", Code::F(3), Modifiers::SHIFT),
        (b"\x1bO1;6P", Code::F(1), both),
        (b"\x1bO1;5D", Code::Left, Modifiers::CONTROL),
        // Sequences sent by the Linux console and PuTTY.
        (b"\x1b\t", Code::Tab, Modifiers::SHIFT),
        (b"\x1b[[E", Code::F(5), Modifiers::NONE),
        (b"\x1b[11~", Code::F(1), Modifiers::NONE),
        // Sequences sent by iTerm2 and macOS Terminal (`nsterm`).
        (b"\x1b\x1b[D", Code::Left, Modifiers::ALT),
        (b"\x1b\x1b[6~", Code::PageDown, Modifiers::ALT),
        (b"\x1bb", Code::Char('b'), Modifiers::ALT),
        // Sequences sent by xterm in 8-bit mode.
        (b"\x9b6~", Code::PageDown, Modifiers::NONE),
        (b"\x8fA", Code::Up, Modifiers::NONE),
    ];
    for &(bytes, code, modifiers) in table {
        let expected = [Key { code, modifiers }.into(), Code::Char('1').into()];
        assert_eq!(events(&[bytes, b"1"].concat()), expected, "{}", bytes.escape_ascii());
    }
}

#[test]
fn unknown_sequences_leak_no_keys() {
    let unknown = ["[99$", "[224z", "[>1;2D", "O2E", "O1;5", "[9", "[M", "[4;1$y", "\x1b[E"];
    for rest in unknown {
        assert_eq!(events(format!("\x1b{rest}").as_bytes()), [], "{rest:?}");
    }
    assert_eq!(events(b"\x1b\x1b[200~1\x1b[201~"), [Code::Esc.into(), Event::Paste("1".into())]);
}

#[test]
#[ignore = "slow"]
fn a_burst_is_a_paste_but_repeated_and_scripted_keys_work() {
    let mut pty = Pty::start(env!("CARGO_BIN_EXE_faultlab"), &["lab", "raft"], &[], (120, 36));
    pty.wait_text("None injected");
    for text in ["11 FL3-4q8s5Hx2\r", "q1\r\n\t2 nodes\n33 crash\n", &"1234q".repeat(4_000)] {
        pty.send(text);
        pty.wait_text("Pasted text is ignored");
        pty.send("?");
        pty.wait_text("On every screen");
        pty.send(&format!("{}\x1b", "j".repeat(40)));
        pty.wait_gone("On every screen");
        pty.wait_text("None injected");
        assert!(!pty.text().contains("Pasted text"), "{}", pty.text());
    }
    pty.send(":another seed\r");
    pty.wait_text("Restart with which seed?");
    pty.send("12345678\r");
    pty.wait_text("seed 12345678");
}
