//! Generates the stills in this folder by pressing keys in real runs.
//!
//! `screenshots/render.sh [FOLDER]` runs it. The output is the same bytes every time.

use std::collections::BTreeMap;
use std::path::PathBuf;

use faultlab::testing::State;
use faultlab::testing::app::open::{design, home_entries, on_call};
use faultlab::testing::app::{self, draw};
use faultlab::testing::export::svg::{ExportPalette, svg};
use faultlab::testing::input::Code;
use faultlab::testing::screen::builtin_content;
use faultlab::testing::screen::startup_options::{StartScreen, StartupOptions};
use faultlab_lab::read_scenario;
use faultlab_lab::scenario::builtin;
use faultlab_sim::Span;
use ratatui::buffer::{Buffer, Cell};
use ratatui::layout::Rect;

/// Stills of built-in scenarios: file name, scenario, simulated milliseconds and terminal size.
const STILLS: &[(&str, &str, u64, (u16, u16))] =
    &[("leader-crash", "leader-crash", 5_210, (120, 36))];

/// The last part before a still is played, so that the lab has a subject to follow.
const PLAYED_MILLIS: u64 = 200;

/// The on-call case that is shown, and the keys that select a node and probe it.
const ON_CALL: (&str, &str) = ("oncall-4817", "jjjjpr");

fn open(start: StartScreen) -> State {
    let list_home_entries =
        || [builtin_content::course(&BTreeMap::new(), 0), builtin_content::scenarios()].concat();
    let options = StartupOptions { list_home_entries, ..StartupOptions::default() };
    State::new(start, options)
}

fn lab(name: &str) -> State {
    let text = builtin::find(name).expect("a built-in scenario");
    open(StartScreen::lab(read_scenario(name, text).expect("a valid scenario"), 1, name))
}

/// Presses keys, simulates some time, and lets background work such as reruns finish.
fn play(state: &mut State, keys: &str, millis: u64) {
    for key in keys.chars() {
        app::input(state, Code::Char(key));
    }
    if let Some(lab) = state.lab_mut() {
        lab.simulate_to(lab.session().clock() + Span::millis(millis), u64::MAX);
        lab.refresh();
    }
    for _ in 0..20_000 {
        app::tick(state, 0, &mut || false);
    }
    state.toast = None;
}

/// Returns the first brief, after a test of three Raft nodes in two zones.
fn defeated_design() -> Result<State, Box<dyn std::error::Error>> {
    use Code::{Down, Enter, Right};
    let mut state = open(StartScreen::Home);
    design::open_link(&mut state, "design-zones").ok_or("not a link to a brief")??;
    state.size = (120, 36);
    play(&mut state, "1", 0);
    for key in
        [Enter, Enter, Right, Down, Down, Down, Down, Right, Code::Up, Code::Up, Right, Enter]
    {
        app::input(&mut state, key);
    }
    play(&mut state, "", 0);
    Ok(state)
}

fn screen(state: &mut State, (width, height): (u16, u16)) -> Buffer {
    let mut buffer = Buffer::empty(Rect::new(0, 0, width, height));
    state.size = (width, height);
    state.drawn = draw::draw(state, buffer.area, &mut buffer);
    buffer
}

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let folder = PathBuf::from(std::env::args_os().nth(1).ok_or("usage: screenshots FOLDER")?);
    let write =
        |name: &str, picture: String| std::fs::write(folder.join(format!("{name}.svg")), picture);
    let mut home = open(StartScreen::Home);
    home_entries::list(&mut home);
    let paper = ExportPalette::of(&home.theme);
    write("home", svg(&screen(&mut home, (100, 30)), &paper))?;
    play(&mut home, "T5", 0);
    write("taxonomy", svg(&screen(&mut home, (120, 36)), &paper))?;
    for (name, scenario, millis, size) in STILLS {
        let mut state = lab(scenario);
        play(&mut state, "", millis - PLAYED_MILLIS);
        while state.lab().is_some_and(|lab| lab.session().clock().0 < millis * 1_000) {
            app::tick(&mut state, 33_000, &mut || false);
        }
        write(name, svg(&screen(&mut state, *size), &paper))?;
    }
    let mut moment = open(builtin_content::named("paxos-adopts")?);
    play(&mut moment, &format!("{}j", ".".repeat(18)), 0);
    write("manual", svg(&screen(&mut moment, (120, 30)), &paper))?;

    write("experiment", svg(&blocked_transaction(), &paper))?;
    write("lesson", svg(&two_liars()?, &paper))?;
    let mut case = open(StartScreen::Home);
    on_call::open_link(&mut case, ON_CALL.0).ok_or("not a link to a case")??;
    play(&mut case, "", 0);
    play(&mut case, ON_CALL.1, 0);
    write("on-call", svg(&screen(&mut case, (120, 36)), &paper))?;
    write("design", svg(&screen(&mut defeated_design()?, (120, 36)), &paper))?;

    Ok(())
}

/// Plays both experiments of two-phase commit, up to the second verdict.
fn blocked_transaction() -> Buffer {
    const FRAMES: usize = 160;
    let mut state = lab("two-phase-commit-steady");
    for _ in 0..2 {
        app::input(&mut state, Code::Char('n'));
        (0..FRAMES).for_each(|_| app::tick(&mut state, 100_000, &mut || false));
    }
    screen(&mut state, (120, 32))
}

/// Plays the lesson on Byzantine failures up to the end of the beat in which two quorums overlap.
fn two_liars() -> Result<Buffer, &'static str> {
    const KEYS_MAX: usize = 80;
    const SIZE: (u16, u16) = (100, 30);
    let mut lesson = open(StartScreen::Lesson("what-if-it-lies".to_owned()));
    for _ in 0..KEYS_MAX {
        let shown = screen(&mut lesson, SIZE);
        let text: String = shown.content.iter().map(Cell::symbol).collect();
        let is_asking = text.contains("show me") || text.contains("give up");
        let key = if is_asking { Code::Char('x') } else { Code::Enter };
        app::input(&mut lesson, key);
        // In a beat with motion, the first Enter finishes that.
        if text.contains("Two liars among four") {
            return Ok(screen(&mut lesson, SIZE));
        }
    }
    Err("the lesson has no such beat")
}
