//! Tests of the sequence diagram: toggling it, scrolling through a whole run, and expanding a row.

use crossterm::event::KeyCode;
use faultlab::testing::State;
use faultlab::testing::screen::startup_options::{StartScreen, StartupOptions};
use faultlab_lab::MilestoneEvent;
use faultlab_sim::{EventId, Instant};

use crate::common::{press, text};

/// Opens a run of five Raft nodes, crashes the leader, and advances a few seconds.
fn crashed() -> State {
    let mut state = State::new(StartScreen::Home, StartupOptions::default());
    state.open_first_run();
    let lab = state.lab_mut().expect("a run is open");
    lab.run.running = false;
    lab.simulate_to(Instant(286_000), u64::MAX);
    lab.refresh();
    press(&mut state, KeyCode::Char('1'));
    let lab = state.lab_mut().expect("it is still open");
    lab.simulate_to(Instant(6_000_000), u64::MAX);
    lab.refresh();
    state
}

fn selected(state: &State) -> Option<EventId> {
    state.lab().and_then(|lab| lab.run.event)
}

#[test]
fn key_toggles_the_sequence_diagram() {
    let mut state = crashed();
    assert!(!text(&mut state, 100, 30).contains("time runs down"));
    press(&mut state, KeyCode::Char('c'));
    let shown = text(&mut state, 100, 30);
    for said in ["time runs down", "n1 crashes", "n3 is leader in term 2", "slow response to c3"] {
        assert!(shown.contains(said), "no `{said}` in\n{shown}");
    }
    press(&mut state, KeyCode::Char('c'));
    assert!(!text(&mut state, 100, 30).contains("time runs down"));
}

#[test]
#[ignore = "slow"]
fn scrolling_reaches_the_first_and_latest_events() {
    let mut state = crashed();
    press(&mut state, KeyCode::Char('c'));
    text(&mut state, 100, 30);
    let mut last = EventId(u32::MAX);
    for _ in 0..4_000 {
        press(&mut state, KeyCode::Up);
        text(&mut state, 100, 30);
        let here = selected(&state).expect("something is selected");
        if here == last {
            break;
        }
        // Each press of Up must select an earlier event. In-flight messages (ids above 9,000) are
        // exempt, because they are listed last regardless of their send time.
        assert!(here < last || here.0 > 9_000, "{here} lies above {last}");
        last = here;
    }
    assert!(last.0 < 100, "{last} is the first row");
    for _ in 0..4_000 {
        press(&mut state, KeyCode::PageDown);
        text(&mut state, 100, 30);
        if selected(&state).is_none() {
            return;
        }
    }
    panic!("the newest moment is never reached:\n{}", text(&mut state, 100, 30));
}

#[test]
fn enter_expands_the_events_around_the_selected_row() {
    let mut state = crashed();
    press(&mut state, KeyCode::Char('c'));
    let lab = state.lab_mut().expect("a run is open");
    let stopped = lab
        .session()
        .milestones()
        .find(|one| matches!(one.event, MilestoneEvent::StateChanged(..)));
    lab.run.event = stopped.map(|stopped| stopped.record);
    assert!(!text(&mut state, 100, 30).contains("n3: election timeout"));
    press(&mut state, KeyCode::Enter);
    let shown = text(&mut state, 100, 30);
    assert!(shown.contains("n3: election timeout"), "{shown}");
    press(&mut state, KeyCode::Enter);
    assert!(!text(&mut state, 100, 30).contains("n3: election timeout"));
}
