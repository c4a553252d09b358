//! Keyboard-driven tests of the full-screen tables: tolerance, lattice, mechanisms and remedies.

use crossterm::event::KeyCode;
use faultlab::testing::State;
use faultlab::testing::app::{self, draw};
use faultlab::testing::screen::startup_options::{StartScreen, StartupOptions};
use faultlab::testing::widgets::theme::StyleRole;
use faultlab_protocols::oracles::Finding;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use crate::common::{press, text};

fn at_home() -> State {
    State::new(StartScreen::Home, StartupOptions::default())
}

fn letter(state: &mut State, letter: char) {
    press(state, KeyCode::Char(letter));
}

/// Advances the UI until the open table has finished all its background simulations.
fn wait(state: &mut State) {
    for _ in 0..100_000 {
        if !state.is_busy() {
            return;
        }
        app::tick(state, 30_000, &mut || true);
    }
    panic!("the board does not end:\n{}", text(state, 120, 36));
}

/// Opens the tolerance table and selects a cell.
fn at_cell(row: usize, column: usize) -> State {
    let mut state = at_home();
    letter(&mut state, 't');
    (0..row).for_each(|_| press(&mut state, KeyCode::Down));
    (0..column).for_each(|_| press(&mut state, KeyCode::Right));
    state
}

#[test]
fn the_tolerance_table_is_complete_at_once_and_fits_120_columns() {
    let mut state = at_cell(0, 0);
    assert!(!state.is_busy());
    for title in ["table: one fault ", "table: one fault more than the bound"] {
        let shown = text(&mut state, 120, 36);
        assert!(shown.contains(title) && !shown.contains("more ►"), "{shown}");
        for row in shown.lines().skip(3).take(14) {
            let words =
                ["tolerated", "degraded", "read-only", "blocks", "unsafe", "n/a", "no bound"];
            assert_eq!(
                words.map(|word| row.matches(word).count()).iter().sum::<usize>(),
                9,
                "{row}"
            );
        }
        letter(&mut state, 'b');
    }
}

#[test]
#[ignore = "slow"]
fn every_tolerance_cell_is_visible_and_described_in_full_at_80x24() {
    let stored: serde_json::Value =
        serde_json::from_str(include_str!("../../../assets/tolerance.json")).expect("JSON");
    for (index, cell) in stored.as_array().expect("a list").iter().enumerate() {
        let mut state = at_cell(index / 9 % 14, index % 9);
        if cell["strength"] == "beyond_bound" {
            letter(&mut state, 'b');
        }
        let shown = text(&mut state, 80, 24);
        let joined = shown.split_whitespace().collect::<Vec<_>>().join(" ");
        for sentence in [&cell["note"], &cell["worst"]["injected"], &cell["worst"]["measured"]] {
            assert!(joined.contains(sentence.as_str().unwrap_or_default()), "{cell}\n{shown}");
        }
        let headings: Vec<&str> = shown.lines().nth(3).expect("a row").split_whitespace().collect();
        let ends = ["stop", "recov.", "sion", "timing", "gray", "tine", "lated", "tion", "load"];
        assert!(headings == ends && !shown.contains('…'), "a heading is cut: {shown}");
        let mut buffer = Buffer::empty(Rect::new(0, 0, 80, 24));
        draw::draw(&state, buffer.area, &mut buffer);
        let selection = state.theme.style(StyleRole::Selection).bg;
        let below_tabs = buffer.content.iter().skip(80);
        let selected = below_tabs.filter(|spot| spot.style().bg == selection);
        let word: String = selected.map(ratatui::buffer::Cell::symbol).collect();
        assert!(
            !word.contains('*')
                || shown.contains(&format!(
                    " in {} of ",
                    cell["runs"][cell["verdict"].as_str().expect("a name")]
                )),
            "{shown}"
        );
        let word = word.replace('*', "");
        let verdict = cell["verdict"].as_str().expect("a name").replace('_', " ");
        let verdict = verdict.replace("read only", "read-only").replace("not applicable", "n/a");
        let is_explained = shown.contains(&format!("{}={verdict}", word.trim()));
        assert!(word.trim() == verdict || is_explained, "{shown}");
        assert!(shown.contains(&format!(": {verdict}")), "{shown}");
    }
}

#[test]
fn a_tolerance_cell_opens_its_worst_run_at_the_violation() {
    let is_violated = |state: &State| {
        let session = state.lab().expect("a run is open").session();
        session.signals().filter_map(|signal| signal.raised()).any(Finding::violates_guarantee)
    };
    // PBFT against a Byzantine node, and against two.
    for (keys, violated, name) in [("", false, "tolerated"), ("b", true, "unsafe")] {
        let mut state = at_cell(5, 5);
        keys.chars().for_each(|key| letter(&mut state, key));
        assert!(text(&mut state, 80, 24).contains(&format!("PBFT against Byzantine: {name}")));
        press(&mut state, KeyCode::Enter);
        assert_eq!((state.stack.is_home(), is_violated(&state)), (false, violated));
        let lab = state.lab().expect("a run is open");
        assert!(
            !lab.run.running && lab.run.faults.len() == 1,
            "it is paused, with the fault injected"
        );
    }
    let mut state = at_cell(0, 4);
    letter(&mut state, 'b');
    press(&mut state, KeyCode::Enter);
    assert!(state.lab().is_none() && text(&mut state, 80, 24).contains("This cell has no run"));
}

#[test]
fn esc_returns_from_every_tab_to_the_classes_if_they_opened_it() {
    for tab in ['t', 'L', 'R'] {
        let mut state = at_home();
        letter(&mut state, 'T');
        press(&mut state, KeyCode::Down);
        let before = text(&mut state, 120, 36);
        letter(&mut state, 't');
        letter(&mut state, tab);
        assert!(text(&mut state, 120, 36).contains(&format!("[ {tab} ")));
        press(&mut state, KeyCode::Esc);
        assert_eq!(text(&mut state, 120, 36), before);
        press(&mut state, KeyCode::Esc);
        letter(&mut state, 't');
        press(&mut state, KeyCode::Esc);
        assert!(!state.stack.has_overlay(), "this time the home screen opened the table");
    }
}

#[test]
#[ignore = "slow"]
fn lattice_is_computed_and_an_arrow_opens_its_run() {
    let mut state = at_home();
    letter(&mut state, 'L');
    wait(&mut state);
    let shown = text(&mut state, 120, 40);
    assert!(shown.contains("→ omission can simulate crash"), "{shown}");
    assert!(shown.contains("╳ omission cannot simulate crash-recovery with amnesia"), "{shown}");
    let is_undecided = shown.replace("? help", "").contains('?');
    assert!(!is_undecided && !shown.contains("byzantine"), "{shown}");
    let shown = text(&mut state, 120, 36);
    assert!(shown.contains("╳ omission") && shown.contains("3t+1"), "{shown}");
    let shown = text(&mut state, 80, 24);
    assert!(shown.contains("╳ omission") && shown.contains("Dwork"), "{shown}");
    press(&mut state, KeyCode::Down);
    press(&mut state, KeyCode::Enter);
    assert!(!state.stack.is_home());
}

#[test]
#[ignore = "slow"]
fn mechanism_can_be_disabled_during_a_run() {
    let mut state = at_home();
    press(&mut state, KeyCode::Enter);
    let on = |state: &State, name: &str| {
        let lab = state.lab().expect("a run is open");
        lab.run.snapshot.switches.iter().find(|(switch, _)| *switch == name).map(|(_, on)| *on)
    };
    assert_eq!(on(&state, "retry"), Some(true));
    letter(&mut state, 'M');
    let lab = state.lab().expect("a run is open");
    let place = lab.run.snapshot.switches.iter().position(|(switch, _)| *switch == "retry");
    for _ in 0..place.expect("it is one of them") {
        press(&mut state, KeyCode::Down);
    }
    let shown = text(&mut state, 80, 24);
    assert!(shown.contains("Protects against: A lost") && shown.contains("Cost:"), "{shown}");
    press(&mut state, KeyCode::Enter);
    assert_eq!(on(&state, "retry"), Some(false));
    press(&mut state, KeyCode::Esc);
    assert!(!state.stack.has_overlay());
}

#[test]
fn the_remedies_table_is_complete_at_once() {
    let mut state = at_home();
    letter(&mut state, 'R');
    let shown = text(&mut state, 80, 24);
    assert!(!state.is_busy() && shown.contains("PreVote") && shown.contains("helps"), "{shown}");
    for size in [(80, 24), (160, 45)] {
        let shown = text(&mut state, size.0, size.1);
        assert!(shown.contains("Faults injected: crash-stop"), "{shown}");
    }
    press(&mut state, KeyCode::Enter);
    let lab = state.lab().expect("a run is open");
    assert!(lab.name.contains("raft without "), "{}", lab.name);
}

#[test]
#[ignore = "slow"]
fn board_can_be_closed_while_computing() {
    for board in ['t', 'L', 'R'] {
        let mut state = at_home();
        letter(&mut state, board);
        app::tick(&mut state, 30_000, &mut || true);
        press(&mut state, KeyCode::Esc);
        assert!(!state.stack.has_overlay() && !state.is_busy());
    }
}
