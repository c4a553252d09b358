//! The screen without a terminal: keys in, a drawn frame out; and a picture of a run.

use crossterm::event::{Event, KeyCode, KeyEvent, KeyModifiers};
use faultlab::lab::{Replay, Session, read_scenario};
use faultlab::sim::{Address, Instant};
use faultlab::tui::action::{ACTIONS, Action};
use faultlab::tui::picture::{Paper, svg};
use faultlab::tui::state::{Over, Place};
use faultlab::tui::{
    Eyes, Listed, Moment, Options, Room, Selection, Shared, Start, State, Theme, app, frame, views,
};
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::runs::CUT_OFF;

fn press(state: &mut State, code: KeyCode) {
    app::input(state, &Event::Key(KeyEvent::new(code, KeyModifiers::NONE)));
}

/// Draws a frame and returns its rows as text.
fn shown(state: &mut State) -> String {
    let area = Rect::new(0, 0, 120, 36);
    let mut buffer = Buffer::empty(area);
    state.size = (area.width, area.height);
    state.drawn = frame::draw(state, area, &mut buffer);
    text(&buffer)
}

fn text(buffer: &Buffer) -> String {
    let rows = buffer.content.chunks(usize::from(buffer.area.width));
    let rows = rows.map(|row| row.iter().map(ratatui::buffer::Cell::symbol).collect::<String>());
    rows.collect::<Vec<_>>().join("\n")
}

fn run() -> Session {
    let mut session = Session::new(read_scenario("mine", CUT_OFF).expect("it is good"), 1);
    session.advance_to(Instant(6_500_000), 1_000_000);
    session
}

#[test]
fn two_keys_from_the_start_the_leader_is_down() {
    let mut state = State::new(Start::Home, Options::default()).expect("the standard keys");
    assert_eq!(state.place, Place::Home);
    press(&mut state, KeyCode::Enter);
    assert_eq!(state.place, Place::Lab);
    for _ in 0..100 {
        app::tick(&mut state, 100_000, &mut || false);
    }
    press(&mut state, KeyCode::Char('1'));
    let lab = state.lab.as_ref().expect("a run is open");
    assert_eq!(lab.session.faults().len(), 1);
    assert!(shown(&mut state).contains("F1"));
    press(&mut state, KeyCode::Char(' '));
    assert!(!state.lab.as_ref().expect("a run is open").running);
    press(&mut state, KeyCode::Char('?'));
    assert!(matches!(state.over, Some(Over::Help(_))));
    press(&mut state, KeyCode::Esc);
    app::update(&mut state, Action::Beginning);
    let session = &state.lab.as_ref().expect("a run is open").session;
    assert_eq!(session.position().moves, 0);
    press(&mut state, KeyCode::Char('q'));
    assert!(state.quit);
}

#[test]
fn a_program_lists_opens_and_keeps_runs_of_its_own() {
    let options = Options {
        listing: || {
            let (name, line) = ("mine".to_owned(), "A run of mine".to_owned());
            vec![Listed { room: Room::Scenario, name, protocol: "raft", line }]
        },
        open: |_, name| {
            let scenario = read_scenario(name, CUT_OFF).map_err(|report| report.to_string())?;
            Ok(Start::lab(scenario, 1, name))
        },
        share: |session| Ok(Shared { token: Replay::of(session).to_token(), file: None }),
        notice: Some("welcome back".to_owned()),
        theme: "light".to_owned(),
        ..Options::default()
    };
    let start = Start::Replay { session: Box::new(run()), name: "mine".to_owned() };
    let mut state = State::new(start, options).expect("the standard keys");
    assert!(shown(&mut state).contains("welcome back"));
    press(&mut state, KeyCode::Char('s'));
    let Some(Over::Share(shared)) = &state.over else { panic!("the word is shown") };
    assert!(Replay::from_token(&shared.token).is_ok());
}

#[test]
fn a_keymap_of_ones_own_changes_what_it_names() {
    let keys = r#"{ "run": ["f5"], "next-milestone": [], "why": ["w", "ctrl-w"] }"#;
    let keys = Some(("keys.ron".to_owned(), keys.to_owned()));
    let options = Options { keys, ..Options::default() };
    let start = Start::Replay { session: Box::new(run()), name: "mine".to_owned() };
    let mut state = State::new(start, options).expect("the keymap is good");
    press(&mut state, KeyCode::F(5));
    assert!(state.lab.as_ref().expect("a run is open").running);
}

#[test]
fn a_moment_is_drawn_and_printed() {
    let session = run();
    let (scene, standing, faults) = (session.scene(), session.standing(), session.faults());
    let moment = Moment {
        session: &session,
        scene: &scene,
        standing: &standing,
        faults: &faults,
        chains: &[],
    };
    let theme = Theme::named("default").expect("there is one");
    let mut eyes = Eyes::at_rest(&theme);
    eyes.target = Selection::Member(Address::Node(1));
    let (mut buffer, mut hits) = (Buffer::empty(Rect::new(0, 0, 120, 36)), Vec::new());
    views::draw(&moment, &eyes, buffer.area, &mut buffer, &mut hits);
    assert!(text(&buffer).contains("n5") && !hits.is_empty());
    let picture = svg(&buffer, &Paper::DARK);
    assert!(picture.starts_with("<svg") && picture.contains("n5"));
}

/// Keymaps name these.
#[test]
fn actions_keep_their_names() {
    let names = "crash-stop crash-recovery omission timing gray byzantine correlated partition \
        overload heal run next previous next-milestone previous-milestone beginning frontier \
        faster slower left down up right page-up page-down next-pane previous-pane view open why \
        mechanisms table lattice share palette help back suspend quit \
        heal-all go-to switch-branch again new-seed home theme motion";
    for name in names.split(' ') {
        assert!(ACTIONS.iter().any(|entry| entry.id == name), "{name}");
    }
}
