//! Keyboard-driven tests of the full-screen tables: the protocol matrix, lattice, mechanisms and
//! remedies.

use crossterm::event::KeyCode;
use faultlab::experiments::matrix::cells;
use faultlab::faults::FAULTS;
use faultlab::tui::app::draw;
use faultlab::tui::screen_context::OpenScreen;
use faultlab::tui::screen_context::startup_options::{Options, Start};
use faultlab::tui::widgets::theme::StyleRole;
use faultlab::tui::{State, app};
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use crate::common::{press, text};

fn at_home() -> State {
    State::new(Start::Home, Options::default()).expect("the keymap can be read")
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

#[test]
fn matrix_is_computed_and_a_cell_opens_its_run() {
    let count = cells().expect("the scenarios can be read").len();
    let mut state = at_home();
    letter(&mut state, 't');
    assert!(text(&mut state, 80, 24).contains(&format!("0 of {count} runs done")));
    wait(&mut state);
    for (width, height) in [(80, 24), (120, 36), (200, 60)] {
        let shown = text(&mut state, width, height);
        assert!(shown.contains(&format!("{count} of {count} runs done")), "{shown}");
        assert!(shown.contains("Raft") && shown.contains("expected to hold"), "{shown}");
    }
    for _ in 1..count {
        let shown = text(&mut state, 120, 36);
        assert!(shown.contains(", as expected.") && !shown.contains("NOT as"), "{shown}");
        press(&mut state, KeyCode::Right);
    }
    // In the table, move up to the first protocol's row, then right to a cell that shows a
    // violation. Opening that cell must show its run paused at the violation.
    for _ in 0..count {
        press(&mut state, KeyCode::Up);
    }
    let mut shown = text(&mut state, 120, 36);
    while !shown.contains("Violated: ") {
        press(&mut state, KeyCode::Right);
        shown = text(&mut state, 120, 36);
    }
    press(&mut state, KeyCode::Enter);
    assert_eq!(state.place, OpenScreen::Lab);
    let lab = state.lab.as_ref().expect("a run is open");
    assert!(!lab.running && lab.session.position().moves > 0, "it waits where it broke");
    assert!(lab.session.signals().next().is_some(), "what broke can be asked why");
}

#[test]
fn matrix_clips_no_heading_and_keeps_the_selection_visible() {
    let mut state = at_home();
    letter(&mut state, 't');
    let shown = text(&mut state, 80, 24);
    assert!(shown.contains("more below") && shown.contains("more ►"), "{shown}");
    for explained in ["unsafe: ", "stalls: ", "degraded: ", "nine failure classes, plus"] {
        assert!(shown.contains(explained), "{shown}");
    }
    let selected = |state: &State| {
        let area = Rect::new(0, 0, 80, 24);
        let mut buffer = Buffer::empty(area);
        draw::draw(state, area, &mut buffer);
        let selection = state.theme.ink(StyleRole::Selection);
        let is_selected = |at: &(u16, u16)| buffer[*at].style().bg == selection.bg;
        let mut spots = (2..18).flat_map(|y| (19..80).map(move |x| (x, y)));
        spots.find(is_selected).expect("the selection is seen")
    };
    let first = selected(&state);
    for _ in 1..cells().expect("the scenarios can be read").len() {
        press(&mut state, KeyCode::Right);
        selected(&state);
        let shown = text(&mut state, 80, 24).to_lowercase();
        let headings = shown.lines().nth(1).expect("a second row");
        let rest =
            FAULTS.iter().fold(headings.to_owned(), |rest, class| rest.replace(class.name, ""));
        assert!(rest.trim().is_empty() && rest != headings, "{shown}");
    }
    assert!(selected(&state).1 > first.1);
    press(&mut state, KeyCode::Up);
    let shown = text(&mut state, 80, 24);
    let says = shown.lines().find(|line| line.contains(" against "));
    assert!(
        says.is_some_and(|line| line.to_lowercase().starts_with("primary-backup ")),
        "the row above: {shown}"
    );
}

#[test]
fn lattice_is_computed_and_an_arrow_opens_its_run() {
    let mut state = at_home();
    letter(&mut state, 'L');
    wait(&mut state);
    let shown = text(&mut state, 120, 40);
    assert!(shown.contains("→ omission can simulate crash"), "{shown}");
    assert!(shown.contains("╳ omission cannot simulate amnesia"), "{shown}");
    assert!(!shown.contains('?') && !shown.contains("byzantine"), "{shown}");
    let shown = text(&mut state, 120, 36);
    assert!(shown.contains("╳ omission") && shown.contains("3t+1"), "{shown}");
    let shown = text(&mut state, 80, 24);
    assert!(shown.contains("╳ omission") && shown.contains("Dwork"), "{shown}");
    press(&mut state, KeyCode::Down);
    press(&mut state, KeyCode::Enter);
    assert_eq!(state.place, OpenScreen::Lab);
}

#[test]
fn mechanism_can_be_disabled_during_a_run() {
    let mut state = at_home();
    press(&mut state, KeyCode::Enter);
    let on = |state: &State, name: &str| {
        let lab = state.lab.as_ref().expect("a run is open");
        lab.scene.switches.iter().find(|(switch, _)| *switch == name).map(|(_, on)| *on)
    };
    assert_eq!(on(&state, "retry"), Some(true));
    letter(&mut state, 'M');
    let lab = state.lab.as_ref().expect("a run is open");
    let place = lab.scene.switches.iter().position(|(switch, _)| *switch == "retry");
    for _ in 0..place.expect("it is one of them") {
        press(&mut state, KeyCode::Down);
    }
    let shown = text(&mut state, 80, 24);
    assert!(shown.contains("Protects against: A lost") && shown.contains("Cost:"), "{shown}");
    press(&mut state, KeyCode::Enter);
    assert_eq!(on(&state, "retry"), Some(false));
    press(&mut state, KeyCode::Esc);
    assert!(state.over.is_none());
}

#[test]
fn remedies_table_computes_the_selected_class_first() {
    let mut state = at_home();
    letter(&mut state, 'R');
    let shown = text(&mut state, 80, 24);
    assert!(shown.contains("PreVote") && shown.contains("not run yet"), "{shown}");
    press(&mut state, KeyCode::Enter);
    assert!(state.over.is_some(), "nothing is played that could be opened");
    for _ in 0..100_000 {
        if !text(&mut state, 80, 24).contains("not run yet") {
            break;
        }
        app::tick(&mut state, 30_000, &mut || true);
    }
    for size in [(80, 24), (160, 45)] {
        let shown = text(&mut state, size.0, size.1);
        assert!(shown.contains("Faults injected: crash-stop"), "{shown}");
    }
    press(&mut state, KeyCode::Right);
    assert!(text(&mut state, 80, 24).contains("not run yet"), "the next class is to come");
    press(&mut state, KeyCode::Left);
    press(&mut state, KeyCode::Enter);
    let lab = state.lab.as_ref().expect("a run is open");
    assert!(lab.name.contains("raft without "), "{}", lab.name);
}

#[test]
fn board_can_be_closed_while_computing() {
    for board in ['t', 'L', 'R'] {
        let mut state = at_home();
        letter(&mut state, board);
        app::tick(&mut state, 30_000, &mut || true);
        press(&mut state, KeyCode::Esc);
        assert!(state.over.is_none() && !state.is_busy());
    }
}
