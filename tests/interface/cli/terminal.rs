//! End-to-end tests of the TUI in a pseudo-terminal, and a fuzz test of the same input and drawing
//! code without a terminal.

#![allow(clippy::unwrap_used)]

use std::process::{Command, Stdio};

use crossterm::event::{
    Event, KeyCode, KeyEvent, KeyModifiers, MouseButton, MouseEvent, MouseEventKind,
};
use faultlab::testing::State;
use faultlab::testing::app::{self, draw};
use faultlab::testing::screen::startup_options::{StartScreen, StartupOptions};
use faultlab_support::share;
use pty::Pty;
use rand::rngs::Xoshiro256PlusPlus;
use rand::{RngExt, SeedableRng};
use ratatui::Terminal;
use ratatui::backend::TestBackend;

use crate::pty;

const PROGRAM: &str = env!("CARGO_BIN_EXE_faultlab");

fn home(at: (u16, u16)) -> Pty {
    let pty = Pty::start(PROGRAM, &[], &[], at);
    pty.wait_text("Real outages");
    pty
}

/// Starts an interactive shell. It gets paths as variables, so that they need no quoting, and the
/// program is `$FAULTLAB`.
fn shell(variables: &[(&str, &str)], at: (u16, u16)) -> Pty {
    let mut variables = variables.to_vec();
    variables.push(("FAULTLAB", PROGRAM));
    let pty = Pty::start("/bin/bash", &["--norc", "--noprofile", "-i"], &variables, at);
    pty.wait_text("PROMPT>");
    pty
}

/// Opens the lab and waits for a leader.
fn lab(at: (u16, u16)) -> Pty {
    let mut pty = home(at);
    pty.send("\r");
    pty.wait_text("n1 leader");
    pty
}

#[test]
#[ignore = "slow"]
fn a_topic_opens_its_lesson_unless_the_user_has_a_lesson_of_that_name() {
    let built_in = Pty::start(PROGRAM, &["learn", "partitions"], &[], (80, 24));
    built_in.wait_text("Partitions, quorums, CAP");

    let folder = tempfile::tempdir().unwrap();
    let lesson = include_str!("../../../lessons/l02-crash-stop.ron");
    let lesson = lesson.replacen("Crash-stop, or only silent?", "A lesson of my own", 1);
    std::fs::write(folder.path().join("partitions.ron"), lesson).unwrap();
    let arguments = ["learn", "partitions", "--lessons", folder.path().to_str().unwrap()];
    let own = Pty::start(PROGRAM, &arguments, &[], (80, 24));
    own.wait_text("A lesson of my own");
}

#[test]
#[ignore = "slow"]
fn every_screen_that_reads_damaged_progress_says_so() {
    let screens: [&[&str]; 9] = [
        &[],
        &["learn"],
        &["learn", "fault-error-failure"],
        &["learn", "exam"],
        &["review"],
        &["oncall"],
        &["oncall", "4817"],
        &["design"],
        &["design", "first-cluster"],
    ];
    for arguments in screens {
        let folder = tempfile::tempdir().unwrap();
        let damaged = r#"{"version": 2, "lessons": {"#;
        std::fs::write(folder.path().join("progress.json"), damaged).unwrap();
        let data = [("FAULTLAB_DATA", folder.path().to_str().unwrap())];
        let mut pty = Pty::start(PROGRAM, arguments, &data, (80, 24));
        pty.wait_text("A damaged file was moved");
        pty.send("\x03");
        pty.wait_text("warning: A damaged file was moved");
        let kept = std::fs::read_to_string(folder.path().join("progress.json.damaged-1"));
        assert_eq!(kept.unwrap(), damaged, "{arguments:?}");
    }
}

#[test]
#[ignore = "slow"]
fn first_steps_match_the_home_screen_instructions() {
    let mut pty = lab((80, 24));
    assert!(pty.is_on_alternate_screen());
    pty.wait_text("Crash the leader.");
    pty.send("1");
    pty.wait_text("F1 crash-stop");
    // Wait until the screen reports that the crash was detected. No key is needed, because the
    // simulation keeps running.
    pty.wait_text("wins term");
    pty.send(",");
    pty.wait_text("PAST");
    pty.settle();
    let past = pty.text();
    pty.send(",");
    pty.wait("another moment", |screen| screen.contents() != past);
    pty.send("..");
    pty.wait_text("paused");
    // Quitting a run with unsaved user commands needs confirmation.
    pty.send("q");
    pty.wait_text("isn't saved yet");
    pty.send("\x1b");
    pty.wait_gone("isn't saved yet");
    pty.send("qq");
    assert_eq!(pty.exit_code(), 0);
    pty.assert_restored();
}

#[test]
#[ignore = "slow"]
fn fault_class_with_variants_prompts_for_one() {
    let mut pty = lab((120, 36));
    pty.send("4");
    pty.wait_text("or a letter");
    pty.send("z");
    pty.wait_text("No variant has that letter");
    pty.send("\x1b");
    pty.wait_gone("or a letter");
    pty.send("8");
    pty.wait_text("or a letter");
    pty.send("8");
    pty.wait_text("partition, n1");
    pty.send("5");
    pty.wait_text("or a letter");
    pty.send("5");
    pty.wait_text("F2 gray");
    pty.send("00");
    pty.wait_text("faults are healed");
    pty.send("\x03");
    assert_eq!(pty.exit_code(), 0);
    pty.assert_restored();
}

#[test]
#[ignore = "slow"]
fn help_and_palette_overlays_open_and_close() {
    let mut pty = home((100, 30));
    pty.send("?");
    pty.wait_text("On every screen");
    pty.send("\x1b");
    pty.wait_gone("On every screen");
    pty.send(":");
    pty.wait_text(" Search ");
    pty.send("home sc");
    pty.wait_text("Unavailable: This is the home screen");
    pty.send("\x1b");
    pty.wait_gone(" Search ");
    pty.send("1");
    pty.wait_text("This works only in the lab");
    pty.send("\x1b[200~q\x1b[201~");
    pty.wait_text("Pasted text is ignored");
    // Open the command palette with `:` and press Ctrl-C, which must quit even there.
    pty.send(":\x03");
    assert_eq!(pty.exit_code(), 0);
    pty.assert_restored();
}

#[test]
#[ignore = "slow"]
fn a_resize_is_drawn_at_once_at_any_size() {
    let mut pty = lab((80, 24));
    pty.resize(20, 5);
    pty.wait_text("too small");
    pty.resize(300, 100);
    pty.wait("the whole screen", |screen| {
        let text = screen.contents();
        text.lines().count() > 90 && text.contains("Esc leave")
    });
    pty.resize(80, 24);
    pty.wait("24 rows", |screen| {
        let text = screen.contents();
        text.contains("help") && text.lines().count() <= 24
    });
    pty.send("q");
    assert_eq!(pty.exit_code(), 0);
    pty.assert_restored();
}

#[test]
#[ignore = "slow"]
fn mouse_selects_and_capture_is_released_on_exit() {
    let mut pty = home((120, 36));
    let click = |pty: &mut Pty, text: &str| {
        let (column, row) = pty.find(text);
        pty.send(&format!("\x1b[<0;{column};{row}M\x1b[<0;{column};{row}m"));
    };
    click(&mut pty, "► Lab");
    pty.wait_text("n1 leader");
    pty.send(" ");
    pty.wait_text("paused");
    click(&mut pty, "n3 follower");
    // Open the fault menu. Its target must be n3, which was just clicked, and not the default
    // target, the leader.
    pty.send("8");
    pty.wait_text("Target: n3");
    pty.send("\x1b");
    pty.wait_gone("Target: n3");
    let (column, row) = pty.find("n3");
    pty.send(&format!("\x1b[<64;{column};{row}M\x1b[<65;{column};{row}M"));
    pty.send("q");
    assert_eq!(pty.exit_code(), 0);
    pty.assert_restored();
}

#[test]
#[ignore = "slow"]
fn panic_restores_the_terminal_and_prints_its_message() {
    let mut pty = Pty::start(PROGRAM, &[], &[("FAULTLAB_PANIC_KEY", "1")], (80, 24));
    pty.wait_text("Real outages");
    pty.send("\x1b[24~");
    assert_eq!(pty.exit_code(), 101);
    pty.assert_restored();
    assert!(pty.text().contains("the panic key was pressed"), "{}", pty.text());
}

#[test]
#[ignore = "slow"]
fn signal_restores_the_terminal() {
    for (name, code) in [("TERM", 143), ("HUP", 129), ("INT", 130), ("QUIT", 131)] {
        let mut pty = lab((80, 24));
        pty.signal(name);
        assert_eq!(pty.exit_code(), code);
        pty.assert_restored();
    }
}

#[test]
#[ignore = "slow"]
fn ctrl_z_suspends_and_fg_resumes() {
    let mut pty = shell(&[], (100, 30));
    pty.send("\"$FAULTLAB\"\n");
    pty.wait_text("Real outages");
    pty.send("\r");
    pty.wait_text("n1 leader");
    for key in ["\x1a", ":\x1a"] {
        pty.send(key);
        pty.wait_text("Stopped");
        // Check the terminal modes after suspending the program. Bracketed paste is not checked,
        // because the shell's line editor turns it on again.
        pty.assert_screen_restored();
        pty.send("clear; fg\n");
        pty.wait("the lab again", |screen| {
            screen.alternate_screen() && screen.contents().contains("Raft, 5 nodes")
        });
    }
    pty.wait_text(" Search ");
    pty.send("\x1b");
    pty.wait_gone(" Search ");
    pty.send("q");
    pty.wait("the shell again", |screen| !screen.alternate_screen());
    pty.send("exit\n");
    pty.exit_code();
}

#[test]
fn error_without_a_terminal_suggests_the_run_command() {
    let output = Command::new(PROGRAM).stdin(Stdio::null()).output().unwrap();
    assert_eq!(output.status.code(), Some(2));
    assert!(output.stdout.is_empty());
    let text = String::from_utf8(output.stderr).unwrap();
    assert_eq!(text.lines().count(), 1, "{text}");
    assert!(text.contains("faultlab run"), "{text}");
}

#[test]
#[ignore = "slow"]
fn invalid_keymap_only_causes_a_warning() {
    let folder = std::path::Path::new(env!("CARGO_TARGET_TMPDIR")).join("wrong-keys");
    std::fs::create_dir_all(&folder).unwrap();
    let text = "\u{feff}{\n  \"rum\": [\"r\"],\n  \"next milestone\": [\"ctrl+r\"],\n}";
    std::fs::write(folder.join("keys.ron"), text).unwrap();
    let config = [("FAULTLAB_CONFIG", folder.to_str().unwrap())];
    let mut pty = Pty::start(PROGRAM, &[], &config, (200, 24));
    pty.wait_text("keys.ron:2:3: `rum` is not an action");
    pty.wait_text("did you mean `run`?");
    pty.send("\r");
    pty.wait_text("n1 leader");
    pty.send("\x12");
    pty.wait_text("paused");
    pty.send("q");
    assert_eq!(pty.exit_code(), 0);
}

#[test]
#[ignore = "slow"]
fn pasted_text_goes_into_input_fields() {
    let mut pty = lab((100, 30));
    pty.send(":\x1b[200~another\r\n\tseed\x1b[201~");
    pty.wait_text("another seed");
    pty.send("\r");
    pty.wait_text("Restart with which seed?");
    pty.send("\x1b[200~ 42\n\x1b[201~\r");
    pty.wait_text("seed 42");
    pty.send("\x03");
    assert_eq!(pty.exit_code(), 0);
}

#[test]
#[ignore = "slow"]
fn azerty_digit_row_selects_fault_classes() {
    let mut pty = lab((120, 36));
    pty.send("é");
    pty.wait_text("or a letter");
    pty.send("é");
    pty.wait_text("n1 CRASHED");
    pty.send("\x03");
    assert_eq!(pty.exit_code(), 0);
}

#[test]
#[ignore = "slow"]
fn ctrl_z_does_not_suspend_without_job_control() {
    let mut pty = lab((100, 30));
    pty.send("\x1a");
    pty.wait_text("there is no shell with job control");
    pty.signal("TSTP");
    pty.send("?");
    pty.wait_text("On every screen");
    pty.send("\x03");
    assert_eq!(pty.exit_code(), 0);
    pty.assert_restored();
}

#[test]
#[ignore = "slow"]
fn a_closed_window_ends_the_program_with_and_without_a_signal() {
    for sends_signal in [true, false] {
        let mut command = Pty::command(PROGRAM, &["lab", "raft"], &[]);
        command.set_controlling_tty(sends_signal);
        let mut pty = Pty::run(command, (80, 24));
        pty.wait_text("n1 leader");
        pty.close();
        assert_eq!(pty.exit_code(), 129, "with a signal: {sends_signal}");
    }
}

#[test]
fn screen_is_redrawn_after_an_external_sigstop() {
    let file = std::path::Path::new(env!("CARGO_TARGET_TMPDIR")).join("stopped.pid");
    let file = file.to_str().unwrap();
    let mut pty = shell(&[("PID_FILE", file)], (100, 30));
    pty.send("sh -c 'echo $$ >\"$PID_FILE\"; exec \"$FAULTLAB\" lab raft'\n");
    pty.wait_text("n1 leader");
    pty.send(" ");
    pty.wait_text("paused");
    let id = std::fs::read_to_string(file).unwrap();
    assert!(Command::new("kill").args(["-s", "STOP", id.trim()]).status().unwrap().success());
    pty.wait_text("PROMPT>");
    pty.send("fg\n");
    pty.wait("a screen with nothing of the shell's on it", |screen| {
        let text = screen.contents();
        screen.alternate_screen() && text.contains("paused") && !text.contains("PROMPT>")
    });
    pty.send("\x1a");
    pty.wait_text("Stopped");
    // Kill the suspended program. The shell resumes it with SIGCONT so that it can exit, and the
    // program must not take over the terminal again meanwhile.
    pty.send(&format!("clear; kill %1; while kill -0 {}; do sleep 0.1; done\n", id.trim()));
    pty.wait_text("Exit 143");
    pty.assert_screen_restored();
    pty.send("exit\n");
    pty.exit_code();
}

/// Sends random keys, escape sequences and garbage. The program must survive them and still quit
/// normally.
#[test]
#[ignore = "slow"]
fn random_input_does_not_end_the_program() {
    let terms = [
        "\x1b[A",
        "\x1b[B",
        "\x1b[C",
        "\x1b[D",
        "\x1b",
        "\t",
        "\x1b[Z",
        " ",
        ".",
        ",",
        "1",
        "2",
        "3",
        "4",
        "8",
        "0",
        "s",
        "p",
        "?",
        ":",
        "w",
        "v",
        "+",
        "-",
        "[",
        "]",
        "\r",
        "\x1b[<0;10;5M",
        "\x1b[<0;10;5m",
        "\x1b[<32;40;20M",
        "\x1b[<65;10;5M",
        "\x1b[200~paste q\x1b[201~",
        "é",
        "😀",
        "\x1b[I",
        "\x1b[H",
        "\x1b[F",
        "\x1b[5~",
        "\x1bOP",
        "\x1b[999;999;999M",
        "\x1b]",
        "\x7f",
    ];
    for seed in [1, 2] {
        let mut pty = home((80, 24));
        let mut random = Xoshiro256PlusPlus::seed_from_u64(seed);
        for count in 0..300 {
            pty.send(terms[random.random_range(0..terms.len())]);
            if count % 50 == 0 {
                pty.resize(random.random_range(2..220), random.random_range(2..70));
            }
        }
        pty.resize(100, 30);
        pty.settle();
        assert!(pty.child.try_wait().unwrap().is_none(), "it ended:\n{}", pty.text());
        pty.send("\x03");
        assert_eq!(pty.exit_code(), 0);
        pty.assert_restored();
    }
}

fn random_key(random: &mut Xoshiro256PlusPlus) -> KeyEvent {
    let plain = b" .,12345678900spaulwdjhkl?:v+-[]gb=mo/Qpx";
    let codes = [
        KeyCode::Up,
        KeyCode::Down,
        KeyCode::Left,
        KeyCode::Right,
        KeyCode::Enter,
        KeyCode::Esc,
        KeyCode::Tab,
        KeyCode::BackTab,
        KeyCode::Home,
        KeyCode::End,
        KeyCode::PageUp,
        KeyCode::PageDown,
        KeyCode::Backspace,
        KeyCode::Delete,
        KeyCode::F(1),
        KeyCode::Char('é'),
        KeyCode::Char('字'),
    ];
    let code = if random.random_range(0..3) == 0 {
        codes[random.random_range(0..codes.len())]
    } else {
        KeyCode::Char(char::from(plain[random.random_range(0..plain.len())]))
    };
    let control = random.random_range(0..20) == 0;
    KeyEvent::new(code, if control { KeyModifiers::CONTROL } else { KeyModifiers::NONE })
}

fn random_mouse(random: &mut Xoshiro256PlusPlus) -> MouseEvent {
    let kinds = [
        MouseEventKind::Down(MouseButton::Left),
        MouseEventKind::Drag(MouseButton::Left),
        MouseEventKind::Up(MouseButton::Left),
        MouseEventKind::Down(MouseButton::Right),
        MouseEventKind::ScrollUp,
        MouseEventKind::ScrollDown,
        MouseEventKind::Moved,
    ];
    MouseEvent {
        kind: kinds[random.random_range(0..kinds.len())],
        column: random.random_range(0..320),
        row: random.random_range(0..110),
        modifiers: KeyModifiers::NONE,
    }
}

/// Feeds random keys, mouse events, resizes and ticks through the program's input handling. The
/// screen is redrawn only after every third event, so some input arrives while it is out of date.
#[test]
#[ignore = "slow"]
fn random_events_do_not_panic() {
    for seed in share(0..4) {
        let mut random = Xoshiro256PlusPlus::seed_from_u64(seed);
        let mut state = State::new(StartScreen::Home, StartupOptions::default());
        let mut screen = Terminal::new(TestBackend::new(80, 24)).unwrap();
        for count in 0..10_000 {
            let event = match random.random_range(0..20) {
                0 => Event::Resize(random.random_range(0..160), random.random_range(0..60)),
                1..=3 => Event::Mouse(random_mouse(&mut random)),
                4 => Event::Paste("q\x03\n".to_owned()),
                _ => Event::Key(random_key(&mut random)),
            };
            if let Event::Resize(width, height) = event {
                screen.backend_mut().resize(width, height);
            }
            app::input(&mut state, &event);
            let mut slices = 0;
            app::tick(&mut state, 33_000, &mut || {
                slices += 1;
                slices > 2
            });
            (state.quit, state.suspend) = (false, false);
            if count % 3 == 0 {
                let mut drawn = None;
                screen
                    .draw(|f| drawn = Some(draw::draw(&state, f.area(), f.buffer_mut())))
                    .unwrap();
                state.drawn = drawn.unwrap();
            }
        }
        assert!(state.lab().is_some(), "in ten thousand events the lab is opened");
    }
}

#[test]
#[ignore = "slow"]
fn a_chosen_theme_is_remembered_and_a_flag_overrides_it() {
    let scratch = crate::scratch::Scratch::new();
    let folder = scratch.write("keys.ron", r#"{ "theme": ["y"] }"#).path("");
    let folders = ["FAULTLAB_DATA", "FAULTLAB_CONFIG"].map(|it| (it, folder.to_str().unwrap()));
    for (args, next) in [(&[][..], "light"), (&[], "projector"), (&["--theme", "default"], "light")]
    {
        let mut pty = Pty::start(PROGRAM, args, &folders, (80, 24));
        pty.wait_text("a live cluster");
        pty.send("y");
        pty.wait_text(&format!("Theme: {next}"));
        pty.send("q");
        assert_eq!(pty.exit_code(), 0);
    }
}

#[test]
#[ignore = "slow"]
fn a_theme_that_is_chosen_in_a_talk_is_not_remembered() {
    let scratch = crate::scratch::Scratch::new();
    let data = scratch.path("data");
    let variables = [("FAULTLAB_DATA", data.to_str().unwrap())];
    let mut pty = Pty::start(PROGRAM, &["present", "blocking"], &variables, (80, 24));
    pty.wait_text("quit");
    pty.send("\x1b[6~:");
    pty.wait_text(" Search ");
    pty.send("high-contrast theme\r");
    pty.wait_text("add --theme high-contrast");
    assert!(!data.join("theme.txt").exists());
}

#[test]
fn a_folder_does_not_hide_a_built_in_name() {
    let scratch = crate::scratch::Scratch::new();
    for args in [["learn", "exam"], ["present", "blocking"], ["lab", "steady"]] {
        std::fs::create_dir(scratch.path(args[1])).unwrap();
        let opened = scratch.run(&args);
        assert!(opened.err.contains("needs a terminal"), "{opened:?}");
    }
}

#[test]
#[ignore = "slow"]
fn the_mouse_is_released_while_the_token_is_shown_and_its_rows_can_be_graded() {
    let captures_mouse =
        |screen: &vt100::Screen| screen.mouse_protocol_mode() != vt100::MouseProtocolMode::None;
    let scratch = crate::scratch::Scratch::new();
    let data = scratch.path("data");
    let variables = [("FAULTLAB_DATA", data.to_str().unwrap())];
    let mut pty = shell(&variables, (80, 24));
    pty.send("\"$FAULTLAB\" lab steady\n");
    pty.wait_text("Raft, 5 nodes");
    pty.wait("the mouse to be captured", captures_mouse);
    pty.send("s");
    pty.wait_text("FL3-");
    pty.wait("the mouse to be released", |screen| !captures_mouse(screen));
    pty.send("\x1a");
    pty.wait_text("Stopped");
    pty.send("clear; fg\n");
    pty.wait("the token again", |screen| {
        screen.alternate_screen() && screen.contents().contains("FL3-") && screen.hide_cursor()
    });
    pty.wait("the mouse to stay released", |screen| !captures_mouse(screen));
    let screen = pty.text();
    let selection = &screen[screen.find("FL3-").unwrap()..];
    let graded = scratch.write("class/ada.txt", selection).run(&["grade", "class"]);
    assert!(graded.out.contains("The run records no exercise."), "{selection}\n{graded:?}");
    pty.send("\x1b");
    pty.wait("the mouse to be captured again", captures_mouse);
    pty.send("\x03");
    pty.wait("the shell again", |screen| !screen.alternate_screen());
}

#[test]
#[ignore = "slow"]
fn only_the_flag_selects_ascii() {
    // This locale is UTF-8, although its name does not say so.
    for (arguments, is_ascii) in [(&[][..], false), (&["--ascii"], true)] {
        let pty = Pty::start(PROGRAM, arguments, &[("LANG", "en_IN")], (80, 24));
        pty.wait_text("Real outages");
        pty.settle();
        assert_eq!(pty.text().is_ascii(), is_ascii, "{}", pty.text());
    }
}

#[test]
#[ignore = "slow"]
fn true_colour_does_not_need_colorterm() {
    let scratch = crate::scratch::Scratch::new();
    let data = scratch.path("data");
    let variables = [("TERM", "xterm-truecolor"), ("FAULTLAB_DATA", data.to_str().unwrap())];
    let pty = Pty::start(PROGRAM, &[], &variables, (80, 24));
    pty.wait("24-bit colour", |screen| {
        matches!(screen.cell(0, 0).unwrap().bgcolor(), vt100::Color::Rgb(..))
    });
}

#[test]
#[ignore = "slow"]
fn gnu_screen_gets_256_colours_although_it_inherits_colorterm() {
    for (session, has_true_colour) in [("", true), ("12.pts-0.host", false)] {
        let scratch = crate::scratch::Scratch::new();
        let data = scratch.path("data");
        let variables = [
            ("COLORTERM", "truecolor"),
            ("STY", session),
            ("FAULTLAB_DATA", data.to_str().unwrap()),
        ];
        let pty = Pty::start(PROGRAM, &[], &variables, (80, 24));
        pty.wait_text("Real outages");
        pty.wait("the right kind of colour", |screen| {
            matches!(screen.cell(0, 0).unwrap().bgcolor(), vt100::Color::Rgb(..)) == has_true_colour
        });
    }
}

#[cfg(all(target_os = "linux", target_env = "gnu"))]
#[test]
#[ignore = "slow"]
fn a_run_is_saved_if_fsync_is_unsupported_but_not_if_it_fails() {
    for (error, expected) in [("EOPNOTSUPP", "Saved as"), ("EIO", "Not saved to a file")] {
        let scratch = crate::scratch::Scratch::new();
        let source =
            format!("#include <errno.h>\nint fsync(int file) {{ errno = {error}; return -1; }}\n");
        scratch.write("mock.c", source);
        let mut compiler = Command::new("cc");
        compiler
            .current_dir(scratch.path(""))
            .args(["-shared", "-fPIC", "-o", "mock.so", "mock.c"]);
        assert!(compiler.status().expect("Rust links with `cc`").success());
        // `LD_PRELOAD` cannot hold a path with a space.
        let mut command = Pty::command(PROGRAM, &["lab", "steady"], &[("LD_PRELOAD", "./mock.so")]);
        command.cwd(scratch.path(""));
        command.env("FAULTLAB_DATA", scratch.path("data"));
        let mut pty = Pty::run(command, (80, 24));
        pty.wait_text("Raft, 5 nodes");
        pty.send("s");
        pty.wait_text(expected);
    }
}
