//! Tests of the interactive lab with a protocol and an oracle from another crate.

#[expect(dead_code, reason = "the example's `main` is not called")]
#[path = "../../../examples/custom_protocol.rs"]
mod example;

use faultlab::prelude::*;
use faultlab::testing::app::draw::draw;
use faultlab::testing::input::command::Command;
use faultlab::testing::{StartScreen, StartupOptions, State, app};
use faultlab_analysis::causes::{Remedies, RunVariant};
use faultlab_lab::Change;
use ratatui::buffer::{Buffer, Cell};
use ratatui::layout::Rect;

const END: Instant = Instant(5_000_000);

fn played() -> Session {
    let mut session = example::session().expect("the scenario is valid");
    session.advance_to(END, u64::MAX);
    session
}

fn opened() -> State {
    let start = StartScreen::Replay { session: Box::new(played()), name: "example".to_owned() };
    State::new(start, StartupOptions::default())
}

fn frame(state: &mut State) -> String {
    let area = Rect::new(0, 0, 120, 36);
    let mut buffer = Buffer::empty(area);
    state.size = (area.width, area.height);
    state.drawn = draw(state, area, &mut buffer);
    let rows = buffer.content.chunks(usize::from(area.width));
    rows.map(|row| row.iter().map(Cell::symbol).chain(["\n"]).collect::<String>()).collect()
}

fn has_bug(session: &Session) -> bool {
    session.signals().any(|signal| signal.property() == "unique sequence numbers")
}

#[test]
fn the_lab_shows_the_violation_and_seeks_back_to_before_it() {
    let mut state = opened();
    let end = frame(&mut state);
    for text in ["Broadcast, 3 nodes", "number 1 twice", "must never reuse a sequence number"] {
        assert!(end.contains(text), "{text}\n{end}");
    }
    app::perform(&mut state, Command::Beginning);
    let start = frame(&mut state);
    assert!(start.contains("Broadcast, 3 nodes") && !start.contains("twice"), "{start}");
    app::perform(&mut state, Command::Frontier);
    assert!(frame(&mut state).contains("number 1 twice"));
}

#[test]
fn a_restart_keeps_the_protocol_and_sharing_is_refused() {
    let mut state = opened();
    faultlab::testing::app::perform(&mut state, Command::Share);
    assert!(!state.stack.has_overlay() && state.toast.is_some(), "it cannot be shared");
    app::perform(&mut state, Command::Again);
    let mut again = state.lab().expect("a run is open").session().clone();
    assert_eq!(again.position().steps, 0);
    again.advance_to(END, u64::MAX);
    assert_eq!(again.digest(), played().digest());
}

#[test]
fn changed_runs_keep_the_protocol_unless_the_change_replaces_it() {
    let session = played();
    let bug_with = |change| {
        let mut other = RunVariant::With(change).begin(&session).expect("it applies").session;
        other.advance_to(END, u64::MAX);
        has_bug(&other)
    };
    assert!(bug_with(Change::Nodes(4)));
    assert!(!bug_with(Change::Algorithm("raft")));
    assert!(!RunVariant::all(&session, &[]).contains(&RunVariant::With(Change::Majorities)));

    let mut remedy = Remedies::new(&session).open(&Change::Nodes(4)).expect("it applies");
    remedy.advance_to(END, u64::MAX);
    assert!(has_bug(&remedy));
}
