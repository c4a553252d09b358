//! Tests that every screen follows the keymap, has help and search, and ignores keys while hidden.

use faultlab::testing::app::open::{design, home_entries, on_call};
use faultlab::testing::app::{self, draw};
use faultlab::testing::input::command::Command;
use faultlab::testing::input::keymap::{Keymap, parse};
use faultlab::testing::input::{Code, Event, Key, Modifiers, Mouse};
use faultlab::testing::screen::builtin_content;
use faultlab::testing::screen::startup_options::TalkStart;
use faultlab::testing::{StartScreen, StartupOptions, State};
use faultlab_course::talks;
use ratatui::buffer::Buffer;
use ratatui::layout::{Position, Rect};

use crate::common::text;
use faultlab::testing::help::Help;
use faultlab::testing::search::Palette;

/// Each entry is a link, and the keys that lead from there through one screen after another.
const TOURS: [(&str, &[&str]); 8] = [
    ("home", &["", "T", "t", "R"]),
    ("leader-crash", &["space", "d", "M", "esc d =", "esc P", "esc 8"]),
    ("lesson", &[""]),
    ("exercise", &[""]),
    ("talk", &[""]),
    ("facebook-2021", &["space"]),
    ("design", &["", "enter", "1 enter", "enter"]),
    ("oncall-4", &["", "d", "l l"]),
];

fn open(link: &str, options: StartupOptions) -> State {
    let start = match link {
        "lesson" => StartScreen::Lesson("fault-error-failure".to_owned()),
        "exercise" => StartScreen::Lesson("silence-five".to_owned()),
        "talk" => {
            let talk = talks::find("silence").and_then(Result::ok).expect("it is built in");
            StartScreen::Talk(Box::new(TalkStart::new("silence".to_owned(), talk)))
        }
        _ => builtin_content::named(link).unwrap_or(StartScreen::Home),
    };
    let list_home_entries = || builtin_content::scenarios().into_iter().take(3).collect();
    let mut state = State::new(start, StartupOptions { list_home_entries, ..options });
    home_entries::list(&mut state);
    let opened =
        on_call::open_link(&mut state, link).or_else(|| design::open_link(&mut state, link));
    assert!(opened.is_none_or(|it| it.is_ok()));
    compute(&mut state);
    state
}

fn with_keys(keymap: &str) -> StartupOptions {
    StartupOptions {
        keys: Some(("keys.ron".to_owned(), keymap.to_owned())),
        ..StartupOptions::default()
    }
}

/// Waits for a case or a design, but leaves a run where it is.
fn compute(state: &mut State) {
    while state.lab().is_none() && state.is_busy() {
        app::tick(state, 33_000, &mut || false);
    }
}

/// Presses keys such as `esc ctrl-p`, and returns the screen.
fn press(state: &mut State, keys: &str) -> String {
    for key in keys.split_whitespace() {
        app::input(state, parse(key).expect("it is a key"));
        compute(state);
    }
    text(state, 80, 24)
}

/// Draws the screen with its styles, which show what is selected.
fn frame(state: &State) -> Buffer {
    let mut buffer = Buffer::empty(Rect::new(0, 0, 80, 24));
    draw::draw(state, buffer.area, &mut buffer);
    buffer
}

/// Calls `check` on every screen of the tours, with its text.
fn on_every_screen(options: &StartupOptions, check: impl Fn(&mut State, &str)) {
    for (link, steps) in TOURS {
        let (mut state, mut seen) = (open(link, options.clone()), Vec::new());
        for keys in steps {
            let screen = press(&mut state, keys);
            assert!(!seen.contains(&screen) && !screen.contains("does nothing"), "{screen}");
            check(&mut state, &screen);
            seen.push(screen);
        }
    }
}

fn check_help_and_search(state: &mut State, screen: &str, [help, search]: [&str; 2]) {
    for key in help.split(' ') {
        let shown = press(state, key);
        assert!(shown.to_lowercase().contains("keys") && shown != screen, "{key}:\n{shown}");

        assert_eq!(press(state, "esc"), screen, "after {key}");
    }
    assert!(press(state, search).contains("Search"), "{screen}");
    assert!(press(state, "f1").contains("Help") || help != "? f1", "{screen}");
    while state.stack.top_is::<Help>() || state.stack.top_is::<Palette>() {
        press(state, "esc");
    }
    assert_eq!(press(state, ""), screen);
}

fn check_too_small(state: &mut State, screen: &str) {
    assert!(text(state, 20, 5).contains("too small"));
    for key in "p 1 enter down space x q q esc ? : T".split(' ') {
        app::input(state, parse(key).expect("it is a key"));
    }
    for y in 0..24 {
        app::input(state, Event::Mouse(Mouse::Press, Position::new(5, y)));
    }
    assert!(!state.quit, "{screen}");
    assert_eq!(press(state, ""), screen);
}

#[test]
#[ignore = "slow"]
fn every_screen_has_help_and_search_and_ignores_keys_while_it_is_too_small() {
    on_every_screen(&StartupOptions::default(), |state, screen| {
        check_help_and_search(state, screen, ["? f1", ":"]);
        check_too_small(state, screen);
    });
}

#[test]
#[ignore = "slow"]
fn every_screen_follows_the_keymap_and_spells_its_arrows_in_ascii() {
    let keymap = r#"{ "help": ["Y"], "palette": ["Z"], "quit": ["Q"] }"#;
    on_every_screen(&StartupOptions { ascii: true, ..with_keys(keymap) }, |state, screen| {
        assert!(!screen.contains("^d") && !screen.contains("<> "), "{screen}");
        assert!(!screen.contains("? help") && !screen.contains("q quit"), "{screen}");
        for former in ["?", "f1", ":", "q"] {
            press(state, former);
            assert!(
                !state.quit && state.toast.take().is_some() || state.stack.has_overlay(),
                "{screen}"
            );
            state.toast = None;
            assert_eq!(press(state, ""), screen, "{former}");
        }
        check_help_and_search(state, screen, ["Y", "Z"]);
    });
}

#[test]
#[ignore = "slow"]
fn rebound_keys_do_what_the_defaults_did() {
    const REBOUND: &str = r#"{ "down": ["J"], "open": ["O"], "back": ["B"], "crash-stop": ["C"],
        "hint": ["I"], "skip": ["X"], "ping": ["N"], "strength": ["K"], "quit": ["Q"] }"#;
    for (link, default, rebound) in [
        ("home", "t down b esc T down", "t J K B T J"),
        ("leader-crash", "space P down esc 4 down enter", "space P J B 4 J O"),
        ("lesson", "enter x enter x", "O X O X"),
        ("design", "down enter 1 enter enter down i", "J O C O O J I"),
        ("oncall-4", "down p 1 i d esc", "J N C I d B"),
    ] {
        let mut states = [open(link, StartupOptions::default()), open(link, with_keys(REBOUND))];
        for (default, rebound) in default.split(' ').zip(rebound.split(' ')) {
            let before = frame(&states[0]);
            press(&mut states[0], default);
            press(&mut states[1], rebound);
            assert!(frame(&states[0]) != before, "{link}: {default} does something");
            // The key hints differ, so draw both screens with the default keymap.
            let keymap =
                |state: &mut State, text| assert_eq!(state.keymap.apply_file("keys.ron", text), []);
            keymap(&mut states[1], include_str!("../../../assets/keys.ron"));
            assert!(frame(&states[0]) == frame(&states[1]), "{link}: {rebound}");
            keymap(&mut states[1], REBOUND);
        }
        if link != "home" {
            press(&mut states[1], "Q");
            assert!(states[1].quit, "{link}");
        }
    }
}

#[test]
#[ignore = "slow"]
fn the_search_finds_a_screens_own_commands_and_a_run_opens_in_front_of_it() {
    let open_listed = |_, name: &str| builtin_content::named(name);
    let mut state =
        open("design", StartupOptions { open: open_listed, ..with_keys(r#"{ "hint": [] }"#) });
    let form = press(&mut state, "enter 1 enter enter");
    assert!(press(&mut state, ": h i n t enter").contains("Hint 1"));
    app::perform(&mut state, Command::Listed(0));
    assert!(state.lab().is_some());
    assert_eq!(press(&mut state, "esc"), form);
    assert!(press(&mut state, "H").contains("design briefs"));
    assert_eq!(press(&mut state, "esc"), form);
    press(&mut state, "H");
    app::perform(&mut state, Command::Listed(0));
    press(&mut state, "esc");
    assert!(state.stack.is_home(), "a run from the home screen replaces the design");
}

#[test]
fn help_and_search_return_to_a_table_and_only_the_quit_key_stops_at_it() {
    let mut state = open("leader-crash", StartupOptions::default());
    let table = press(&mut state, "t");
    assert_eq!(press(&mut state, "? q"), table);
    assert_eq!(press(&mut state, ": f1 : l i g h t space t h e m e enter"), table);
    assert_eq!(state.theme.name, "light");
    assert_eq!(press(&mut state, "shift-down up"), table);
    press(&mut state, "q");
    assert!(!state.stack.has_overlay() && !state.quit);
    press(&mut state, "t : q u i t enter");
    assert!(state.quit);
    state.quit = false;
    assert!(!press(&mut state, "esc P ? q").contains("Replace this run") && state.quit);
}

#[test]
fn a_character_typed_with_alt_graph_is_the_plain_key() {
    let modifiers = Modifiers { alt: true, ..Modifiers::CONTROL };
    for (link, typed) in [("leader-crash", ']'), ("design", '?'), ("lesson", 'g'), ("home", 'T')] {
        let [plain, with_alt_graph] = [Modifiers::NONE, modifiers].map(|modifiers| {
            let mut state = open(link, StartupOptions::default());
            let before = press(&mut state, "");
            app::input(&mut state, Key { code: Code::Char(typed), modifiers });
            Some(press(&mut state, "")).filter(|after| *after != before)
        });
        assert!(plain.is_some() && plain == with_alt_graph, "{link}: {with_alt_graph:?}");
    }
    let mut state = open("home", with_keys(r#"{ "taxonomy": ["ctrl-alt-t"] }"#));
    assert!(press(&mut state, "ctrl-alt-t").contains("[ Ctrl-Alt-t failure classes ]"));
}

#[test]
fn single_steps_and_the_protocol_menu_have_names_and_keys() {
    let mut state = open("leader-crash", StartupOptions::default());
    let moves = |state: &State| state.lab().map(|lab| lab.session().position().steps);
    for (name, key, expected) in
        [("next-single", '>', 1), ("previous-single", '<', 0), ("protocol", 'P', 0)]
    {
        let action = Command::find(name).expect("keymaps name it");
        assert_eq!(Keymap::default().lab_command(Code::Char(key)), Some(action));
        app::perform(&mut state, action);
        assert_eq!(moves(&state).map(|moves| moves.min(1)), Some(expected), "{name}");
    }
    assert!(press(&mut state, "").contains("Replace this run"));
}

#[test]
fn the_sample_keymap_in_the_manual_displaces_no_default() {
    let page = include_str!("../../../docs/lab.md");
    let sample = page.lines().find(|line| line.starts_with("{ \"run\"")).expect("a sample");
    let mut keymap = Keymap::default();
    assert_eq!(keymap.apply_file("keys.ron", sample), []);
    let keys_of_run = sample.split(']').next().expect("a list of keys");
    let added = keys_of_run.rsplit('"').nth(1).expect("it has keys");
    let defaults = include_str!("../../../assets/keys.ron");
    assert!(!defaults.contains(&format!("\"{added}\"")), "`{added}` has an action by default");
}
