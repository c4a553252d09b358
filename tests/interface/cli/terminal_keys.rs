//! Tests of how the bytes from a real terminal become keys, pastes and hang-ups.

use crate::pty::Pty;
use crate::scratch::Scratch;

const PROGRAM: &str = env!("CARGO_BIN_EXE_faultlab");
const HELP: &str = "On every screen";
const PALETTE: &str = " Search ";

fn home(variables: &[(&str, &str)]) -> Pty {
    let pty = Pty::start(PROGRAM, &[], variables, (80, 24));
    pty.wait_text("Real outages");
    pty
}

/// Opens the palette, whose text field shows which keys have arrived.
fn palette() -> Pty {
    let mut pty = home(&[]);
    pty.send(":");
    pty.wait_text(PALETTE);
    pty
}

#[test]
fn escape_and_a_key_in_one_write_both_act() {
    let mut pty = palette();
    pty.send("\x1b?");
    pty.wait_text(HELP);
    pty.send("\x1b:");
    pty.wait_text(PALETTE);
    pty.wait_gone(HELP);
    pty.send("\x1b\r");
    pty.wait_text("Raft, 5 nodes");
    pty.send("\x1b\x03");
    assert_eq!(pty.exit_code(), 0);
}

#[test]
fn a_bound_alt_key_is_not_split() {
    let scratch = Scratch::new();
    let folder = scratch.write("keys.ron", r#"{ "help": ["alt-y"] }"#).path("");
    let mut pty = home(&[("FAULTLAB_CONFIG", folder.to_str().expect("UTF-8"))]);
    pty.send("\x1by");
    pty.wait_text(HELP);
}

#[test]
fn editing_keys_reach_a_text_field() {
    let mut pty = palette();
    // Left in both cursor modes, Home, Delete, End and Backspace.
    pty.send("xé字z\x1b[D1\x1bOD2\x1b[H\x1b[3~\x1b[F\x7fQ");
    pty.wait_text("é字21Q");
    // Alt-Backspace, Alt-b, Alt-f and Alt-Left. An Esc would close the palette.
    pty.send("\x15one two six\x1b\x7f\x1bb3\x1bf4\x1b[1;3D5");
    pty.wait_text("one 3two 54");
}

#[test]
fn a_paste_is_ignored_outside_a_text_field() {
    let mut pty = home(&[]);
    // The emulator does not mark pastes itself, so check that a terminal would.
    pty.wait("bracketed paste", vt100::Screen::bracketed_paste);
    for text in ["q", "\r1\x03\x1b[A\n", &"1234q".repeat(4_000)] {
        pty.send(&format!("\x1b[200~{text}\x1b[201~"));
        pty.wait_text("Pasted text is ignored");
        pty.send("?");
        pty.wait_text(HELP);
        pty.wait_gone("Pasted text is ignored");
        pty.send("\x1b");
        pty.wait_gone(HELP);
        pty.wait_text("Real outages");
    }
}

#[test]
fn the_end_of_a_long_write_does_not_wait_for_another_key() {
    let mut pty = home(&[]);
    // Releases of a mouse button, which do nothing. They fill crossterm's buffer three times.
    pty.send(&format!("{}?", "\x1b[<0;1;1m".repeat(400)));
    pty.wait_text(HELP);
}

/// An idle program writes nothing, so without `SIGHUP` only its reader can notice the hang-up.
#[test]
fn a_closed_terminal_ends_an_idle_program_without_a_signal() {
    for (command, text) in [(&["lab", "steady"][..], "Raft, 5 nodes"), (&["notes"], "No talk")] {
        // The second leaves crossterm waiting for the end of a paste.
        for last_input in [" ", " \x1b[200~"] {
            let scratch = Scratch::new();
            let mut command = Pty::command(PROGRAM, command, &[]);
            command.env("FAULTLAB_DATA", scratch.path("data"));
            command.set_controlling_tty(false);
            let mut pty = Pty::run(command, (80, 24));
            pty.wait_text(text);
            pty.close_after(last_input);
            assert_eq!(pty.exit_code(), 129, "{text}, {last_input:?}");
        }
    }
}

/// crossterm would read some responses as keys, and waits for others for two seconds.
#[test]
fn no_query_is_written() {
    let mut pty = palette();
    pty.resize(20, 5);
    pty.wait_text("too small");
    pty.resize(100, 30);
    pty.signal("CONT");
    pty.send("\x0c\x1b?");
    pty.wait_text(HELP);
    pty.send("\x03");
    assert_eq!(pty.exit_code(), 0);
    for sequence in pty.output().split('\x1b').skip(1) {
        let command = sequence.chars().find(char::is_ascii_alphabetic);
        // These set a mode or a style, move the cursor, or erase.
        let is_known = matches!(command, Some('h' | 'l' | 'm' | 'H' | 'J'));
        assert!(sequence.starts_with('[') && is_known, "{sequence:?}");
    }
}

#[test]
fn malformed_input_leaves_the_keys_working() {
    let malformed: [&[u8]; 8] = [
        b"\xff\xfe\x80\xc3\xc3\xed\xa0\x80",
        b"\x1b[<0;0;0M\x1b[<32;0;0M\x1b[<64;0;0M",
        b"\x1b[M \0\0\x1b[32;0;0M",
        b"\x1b[<999;1;1M\x1b[<0;99999;1M\x1b[<M",
        b"\x1b[99~\x1b[224z\x1b[1;999A\x1b[;u\x1bOz",
        b"\x1b[0;0R\x1b[?62;22c\x1b[?1u",
        b"\x1b[200~\xff\xc3\x1b[201~",
        b"\x1b[201~",
    ];
    let mut pty = home(&[]);
    pty.send("\r");
    pty.wait_text("Raft, 5 nodes");
    for bytes in malformed {
        pty.send_bytes(&[bytes, b"?"].concat());
        pty.wait_text(HELP);
        pty.send("\x1b");
        pty.wait_gone(HELP);
    }
    pty.send("q");
    assert_eq!(pty.exit_code(), 0);
    pty.assert_restored();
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
