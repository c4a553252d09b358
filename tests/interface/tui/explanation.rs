//! Tests that the explanation panel (key `w`) names the fault, the error and the failure, in that
//! order.

#![allow(clippy::unwrap_used)]

use super::{common_keys, home_and_taxonomy};
use faultlab::testing::State;
use faultlab::testing::app::{self, draw};
use faultlab::testing::input::Code;
use faultlab::testing::input::command::{Arrow, Command};
use faultlab::testing::lab::guidance::NoGuide;
use faultlab::testing::screen::startup_options::{StartScreen, StartupOptions};
use faultlab_lab::scenario::builtin;
use faultlab_lab::{RunCommand, read_scenario};
use faultlab_protocols::faults::{FaultSpec, Target};
use faultlab_sim::Span;
use ratatui::buffer::{Buffer, Cell};
use ratatui::layout::Rect;

/// Opens the default scenario, paused, and crashes the leader after one second.
fn leader_crashed() -> State {
    let name = builtin::DEFAULT;
    let scenario = read_scenario(name, builtin::find(name).unwrap()).unwrap();
    let mut state = State::new(StartScreen::lab(scenario, 1, name), StartupOptions::default());
    advance(&mut state, Span::secs(1));
    let fault = FaultSpec::CrashStop { node: Target::Leader };
    state.lab_mut().unwrap().apply(RunCommand::Inject { fault, heal_after: None }, &mut NoGuide);
    state
}

fn advance(state: &mut State, span: Span) {
    let lab = state.lab_mut().unwrap();
    lab.run.running = false;
    lab.simulate_to(lab.session().clock() + span, u64::MAX);
    lab.refresh();
}

/// Waits for the background cause analysis to finish and returns the screen's text.
fn screen(state: &mut State, (width, height): (u16, u16)) -> String {
    app::tick(state, 0, &mut || true);
    while state.is_busy() {
        app::tick(state, 0, &mut || true);
    }
    let area = Rect::new(0, 0, width, height);
    let mut buf = Buffer::empty(area);
    draw::draw(state, area, &mut buf);
    let rows = buf.content.chunks(usize::from(width));
    rows.map(|row| row.iter().map(Cell::symbol).collect::<String>()).collect::<Vec<_>>().join("\n")
}

fn assert_in_order(screen: &str, headings: [&str; 3]) {
    let places = headings.map(|heading| screen.find(heading));
    assert!(places[0].is_some() && places.is_sorted(), "{headings:?}\n{screen}");
}

#[test]
#[ignore = "slow"]
fn the_open_panel_follows_a_crash_from_its_error_to_its_failure() {
    let (fault, error) = ("FAULT     crash-stop", "ERROR     no leader");
    let mut state = leader_crashed();
    advance(&mut state, Span::millis(5));
    app::perform(&mut state, Command::Why);
    let sentences = ["n1 crashes", "no leader.", "None so far"];
    assert_in_order(&screen(&mut state, (80, 24)), sentences);
    app::input(&mut state, Code::Char('d'));
    assert_in_order(&screen(&mut state, (80, 24)), [fault, error, "FAILURE   none so far"]);

    advance(&mut state, Span::secs(1));
    screen(&mut state, (80, 24));
    app::input(&mut state, Code::Char('d'));
    for size in [(80, 24), (200, 60)] {
        let failure = "FAILURE   timing failure, now over: ";
        assert_in_order(&screen(&mut state, size), [fault, error, failure]);
    }
}

#[test]
#[ignore = "slow"]
fn a_selected_step_leads_to_its_moment_and_back() {
    let mut state = leader_crashed();
    advance(&mut state, Span::secs(1));
    let clock = |state: &State| state.lab().unwrap().session().position().at;
    let before = clock(&state);
    app::perform(&mut state, Command::Why);
    screen(&mut state, (80, 24));
    app::perform(&mut state, Command::Move(Arrow::Up));
    app::perform(&mut state, Command::Open);
    let session = state.lab().unwrap().session();
    assert!(clock(&state) < before && clock(&state) >= session.faults()[0].0.at);
    app::perform(&mut state, Command::PreviousMilestone);
    assert_eq!(clock(&state), before);
}

/// Plays keys in the Raft lab, and returns what a final `f` says.
fn fix_after(keys: &str) -> String {
    let mut state = common_keys::open("steady", &format!("space {keys}"));
    home_and_taxonomy::press(&mut state, "f");
    common_keys::settle(&mut state);
    state.toast_history.pop_back().unwrap()
}

#[test]
#[ignore = "slow"]
fn the_fix_for_an_abandoned_branch_is_not_offered() {
    let crashes = "g 1 enter 1 g 2 enter 1 g 3 enter 1 g 8 enter";
    let fresh = fix_after(crashes);
    assert!(fresh.contains("with 7 nodes"), "{fresh}");
    assert_eq!(fix_after(&format!("g 2 enter 6 t g 5 enter f esc {crashes}")), fresh);
}

#[test]
#[ignore = "slow"]
fn the_search_for_an_earlier_fault_does_not_answer_for_a_later_one() {
    let [first, second] = ["g 2 enter 3 r g 6 enter", "0 g 1 0 enter 6 t g 1 4 enter"];
    let fresh = fix_after(&format!("{first} {second}"));
    assert!(fresh.contains("with checksum on"), "{fresh}");
    assert_eq!(fix_after(&format!("{first} w esc {second}")), fresh);
}
