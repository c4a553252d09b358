//! Tests of the home screen, the taxonomy screen, the search and the fault variant menu, driven by
//! keys and the mouse.

use std::collections::BTreeMap;

use faultlab::testing::State;
use faultlab::testing::app::{self, draw, open};
use faultlab::testing::input::{Code, Event, Key, Mouse, fault_keys};
use faultlab::testing::screen::builtin_content;
use faultlab::testing::screen::buttons::Button;
use faultlab::testing::screen::startup_options::{HomeEntry, StartScreen, StartupOptions};
use faultlab_course::lessons::{LessonProgress, read_lesson};
use faultlab_lessons::{COURSE, LESSONS};
use faultlab_protocols::faults::{self, FAULTS};
use ratatui::buffer::Buffer;
use ratatui::layout::{Position, Rect};

const CLASSES: &str = "1 crash-stop, 2 crash-recovery, 3 omission, 4 timing, 5 gray, 6 Byzantine, \
                       7 correlated, 8 partition, 9 overload";

pub(super) fn listed(progress: &BTreeMap<String, LessonProgress>) -> Vec<HomeEntry> {
    [builtin_content::course(progress, 0), builtin_content::scenarios()].concat()
}

pub(super) fn at_home(size: (u16, u16)) -> State {
    let options = StartupOptions {
        list_home_entries: || listed(&BTreeMap::new()),
        open: |kind, name| {
            builtin_content::lesson(kind, name).map_or_else(|| builtin_content::named(name), Ok)
        },
        ..StartupOptions::default()
    };
    let mut state = State::new(StartScreen::Home, options);
    state.size = size;
    open::home_entries::list(&mut state);
    state
}

/// Presses keys, which are separated by spaces and named as in a keymap.
pub(super) fn press(state: &mut State, keys: &str) {
    for key in keys.split(' ') {
        app::input(state, Button::parse_key(key).expect("a key"));
    }
}

pub(super) fn screen(state: &mut State) -> String {
    let area = Rect::new(0, 0, state.size.0, state.size.1);
    let mut buffer = Buffer::empty(area);
    state.drawn = draw::draw(state, area, &mut buffer);
    let row = |y| (0..area.width).map(|x| buffer[(x, y)].symbol()).collect::<String>();
    (0..area.height).map(row).collect::<Vec<_>>().join("\n")
}

#[track_caller]
pub(super) fn shows<'a>(state: &mut State, texts: impl IntoIterator<Item = &'a str>) -> String {
    let screen = screen(state);
    for text in texts {
        assert!(screen.contains(text), "no `{text}` in:\n{screen}");
    }
    screen
}

fn click(state: &mut State, text: &str) {
    let screen = shows(state, [text]);
    let column = |line: &str| line.find(text).map(|at| line[..at].chars().count() as u16);
    let at = (0..).zip(screen.lines()).find_map(|(y, line)| Some(Position::new(column(line)?, y)));
    app::input(state, Event::Mouse(Mouse::Press, at.expect("the text is on the screen")));
}

fn run_name(state: &State) -> &str {
    assert!(!state.stack.is_home());
    let Some(lab) = state.lab() else {
        let area = Rect::new(0, 0, 80, 24);
        let mut buffer = Buffer::empty(area);
        draw::draw(state, area, &mut buffer);
        let title: String =
            buffer.content[..80].iter().map(ratatui::buffer::Cell::symbol).collect();
        let is_open = |it: &&(&str, &str)| {
            title.contains(&read_lesson(it.0, it.1).expect("valid").title().to_owned())
        };
        return LESSONS[..COURSE].iter().find(is_open).expect("a run or a lesson is open").0;
    };
    &lab.name
}

const ENTRIES: [&str; 6] = ["Lab", "Course", "Real outages", "Practice", "Teach", "Reference"];

#[test]
fn the_home_screen_has_its_pitch_six_entries_and_a_cluster_that_runs() {
    for size in [(80, 24), (120, 36), (200, 60), (44, 51)] {
        let mut state = at_home(size);
        let pitch = ["Inject a fault", "then a failure", "n1", "n3", "leader", "follower"];
        shows(&mut state, ENTRIES.into_iter().chain(pitch));
        let footer = screen(&mut state).lines().position(|row| row.contains("? help"));
        let footer = footer.expect("the keys are shown") as u16;
        let above_footer = state.drawn.rows.iter().filter(|row| row.0.y < footer);
        assert_eq!(above_footer.count(), ENTRIES.len());
        let mut frames = String::new();
        for _ in 0..30 {
            app::tick(&mut state, 100_000, &mut || false);
            frames += &screen(&mut state);
        }
        assert!(frames.contains("heartbeat") && frames.contains("ack"), "{frames}");
    }
    shows(&mut at_home((40, 12)), ENTRIES);
}

#[test]
fn the_cluster_rests_when_nobody_watches_it() {
    let mut state = at_home((80, 24));
    for _ in 0..200 {
        app::tick(&mut state, 1_000_000, &mut || false);
    }
    assert!(!state.is_busy());
    press(&mut state, "down");
    assert!(state.is_busy());
    press(&mut state, "enter");
    assert!(!state.is_busy(), "a list hides it");
    state.options.reduced_motion = true;
    press(&mut state, "esc");
    assert!(!state.is_busy());
}

#[test]
fn a_returning_user_sees_where_they_left_off() {
    let mut state = at_home((80, 24));
    let done = LessonProgress { finished: 1, ..LessonProgress::default() };
    let begun = LessonProgress { reached: 2, ..LessonProgress::default() };
    let mut progress = BTreeMap::from([(LESSONS[0].0.to_owned(), done)]);
    state.home_mut().listed = Some(listed(&progress));
    shows(&mut state, ["●○○○○○○○○○○○○○", "next: 2 Crash-stop"]);
    progress.insert(LESSONS[1].0.to_owned(), begun);
    state.home_mut().listed = Some(listed(&progress));
    shows(&mut state, ["resume: 2 Crash-stop", "follower"]);
    press(&mut state, "down enter");
    shows(&mut state, ["1 Fault, error, failure ✓", "►  2 Crash-stop", "Break it: too many"]);
    press(&mut state, "right enter");
    assert_eq!(run_name(&state), "silence-five");
    press(&mut state, "H");
    shows(&mut state, ["► Resume  Break it: too many crashes"]);
}

#[test]
fn each_exercise_is_listed_with_the_one_lesson_that_offers_it() {
    let mut state = at_home((80, 24));
    press(&mut state, "down enter");
    let mut pages = Vec::new();
    for _ in 0..COURSE {
        pages.push(screen(&mut state));
        press(&mut state, "down");
    }
    for (name, text) in &LESSONS[COURSE..LESSONS.len() - 2] {
        let title = read_lesson(name, text).expect("it is valid").title().to_owned();
        let shown: Vec<usize> = (0..COURSE).filter(|it| pages[*it].contains(&title)).collect();
        let mut offering = (0..COURSE).filter(|it| LESSONS[*it].1.contains(&format!("\"{name}\"")));
        assert!(shown.len() == 1 && offering.all(|it| it == shown[0]), "{name}");
    }
}

#[test]
#[ignore = "slow"]
fn the_lists_open_by_arrows_and_by_clicks() {
    let mut state = at_home((100, 30));
    press(&mut state, "down right down enter");
    assert_eq!(run_name(&state), LESSONS[1].0);
    press(&mut state, "H");
    click(&mut state, "Reference");
    click(&mut state, "Protocols");
    shows(&mut state, ["faultlab › Reference › Protocols"]);
    press(&mut state, "esc left");
    shows(&mut state, ["► Reference"]);
    click(&mut state, "Real outages");
    click(&mut state, "locked the engineers out");
    assert_eq!(run_name(&state), "facebook-2021");
    press(&mut state, "esc");
    shows(&mut state, ["► Facebook 2021"]);
    press(&mut state, "esc");
    shows(&mut state, ["Resume", " n1 ", " n3 "]);
    click(&mut state, "Teach");
    press(&mut state, "enter H esc");
    assert!(state.presenter().is_some());
    press(&mut state, "H");
    click(&mut state, "Teach");
    click(&mut state, "End the talk");
    assert!(state.presenter().is_none());
}

#[test]
#[ignore = "slow"]
fn the_search_opens_what_the_lists_have_and_knows_the_older_names() {
    for (query, listed, opened) in [
        ("GitHub 2018", "A partition of 43 seconds", "GitHub, 21 October 2018"),
        ("fencing tokens", "Timing failures, fencing tokens", "4  Timing failures"),
        ("the day facebook", "A talk.", "PgDn next"),
        ("ledger shared", "brief", "THE BRIEF"),
        ("On call", "You are paged", "On call  case"),
        ("Textbook moments", "famous runs", "Teach › Textbook moments"),
        ("taxonomy", "Formerly called", "The nine failure classes"),
        ("table of remedies", "mechanism effects", "Effect of each mechanism"),
    ] {
        for before in [":", "enter :", "T :"] {
            let mut state = at_home((80, 24));
            press(&mut state, before);
            query.chars().for_each(|c| _ = app::input(&mut state, Key::from(Code::Char(c))));
            shows(&mut state, [listed]);
            press(&mut state, "enter");
            shows(&mut state, [opened]);
        }
    }
}

#[test]
#[ignore = "slow"]
fn the_search_puts_a_term_first_and_shows_its_whole_definition() {
    for (query, last_word, opens) in [
        ("gray failure", "responses.", "all-green"),
        ("fencing token", "data.", "only-paused"),
        ("split brain", "lost.", "raft-v3-forgotten-vote"),
        ("BGP", "it.", "facebook"),
        ("2pc", "abort.", "two-phase-commit-steady"),
    ] {
        let mut state = at_home((80, 24));
        press(&mut state, "enter :");
        query.chars().for_each(|c| _ = app::input(&mut state, Key::from(Code::Char(c))));
        shows(&mut state, [last_word, "Enter opens"]);
        press(&mut state, "enter");
        assert_eq!(run_name(&state), opens);
    }
}

#[test]
#[ignore = "slow"]
fn the_taxonomy_shows_all_classes_and_injects_each_into_a_cluster_with_a_leader() {
    let mut state = at_home((80, 24));
    for (count, digit) in ('1'..='9').enumerate() {
        press(&mut state, &format!("T {digit}"));
        for size in [(80, 24), (120, 36), (200, 60), (44, 48)] {
            state.size = size;
            shows(&mut state, CLASSES.split(", ").chain(["Exceptions", "Clients see", "lesson"]));
        }
        state.size = (80, 24);
        shows(&mut state, [format!("injected {count} of 9").as_str()]);
        press(&mut state, "enter");
        let lab = state.lab().expect("a run is open");
        let [(fault, _)] = &lab.run.faults[..] else { panic!("one fault: {:?}", lab.run.faults) };
        let default = fault_keys::variants(digit).next().expect("each class has a variant");
        assert_eq!(faults::describe::variant(&fault.spec).name, default.name);
        assert!(lab.run.running && !state.stack.has_overlay());
        assert!(lab.run.snapshot.nodes.iter().any(|node| node.status.leader.is_some()));
    }
}

#[test]
#[ignore = "slow"]
fn the_taxonomy_leads_to_lessons_the_incident_and_the_lattice() {
    let mut state = at_home((120, 36));
    press(&mut state, "T 5 i");
    assert!(state.lab().is_none(), "no incident shows a gray failure");
    press(&mut state, "l");
    assert_eq!(run_name(&state), "all-green");
    press(&mut state, "T");
    click(&mut state, "8 partition");
    press(&mut state, "i");
    assert_eq!(run_name(&state), "github-2018");
    press(&mut state, "T L");
    shows(&mut state, ["Which class can simulate which"]);
}

#[test]
#[ignore = "slow"]
fn the_taxonomy_shows_the_tolerance_table_and_a_cell_opens_its_worst_run() {
    let mut state = at_home((80, 24));
    press(&mut state, "T 6 tab down");
    shows(&mut state, ["PBFT against Byzantine: tolerated", "Byzan-", "more below"]);
    press(&mut state, "t");
    shows(&mut state, ["Tolerance table", "PBFT against Byzantine: tolerated"]);
    press(&mut state, "esc up");
    shows(&mut state, ["Raft against Byzantine: unsafe", "Injected", "was violated"]);
    press(&mut state, "enter");
    assert_eq!(run_name(&state), "Raft against Byzantine");
}

#[test]
#[ignore = "slow"]
fn the_details_list_the_nine_classes_and_the_menu_lists_every_variant() {
    let mut state = at_home((80, 24));
    press(&mut state, "enter d");
    shows(&mut state, CLASSES.split(", "));
    press(&mut state, "d");
    for class in FAULTS.iter().filter(|class| class.variants.len() > 1) {
        press(&mut state, &class.digit.to_string());
        let first =
            FAULTS.iter().find(|it| it.digit == class.digit).expect("itself").variants[0].letter;
        let cursor = |it: &faults::Variant| if it.letter == first { "┃ ▸" } else { "  " };
        let rows: Vec<String> =
            class.variants.iter().map(|v| format!("{}{} ", cursor(v), v.letter)).collect();
        shows(&mut state, rows.iter().map(String::as_str));
        press(&mut state, "esc");
    }
    press(&mut state, "3");
    click(&mut state, "receive omission");
    let lab = state.lab().expect("a run is open");
    assert_eq!(faults::describe::variant(&lab.run.faults[0].0.spec).name, "receive omission");
}

#[test]
fn the_variant_menu_asks_a_question_and_hides_the_keys_of_the_lab() {
    for size in [(80, 24), (120, 36), (200, 60)] {
        let mut state = at_home(size);
        press(&mut state, "enter");
        shows(&mut state, ["1 crash-stop"]);
        press(&mut state, "2");
        let shown = shows(&mut state, ["Which crash-recovery fault", "Nothing is injected until"]);
        assert!(!shown.contains("w why") && !shown.contains("1 crash-stop"), "{shown}");
        let mut buffer = Buffer::empty(Rect::new(0, 0, size.0, size.1));
        draw::draw(&state, buffer.area, &mut buffer);
        assert_eq!(buffer[(1, 0)].modifier, ratatui::style::Modifier::DIM);
        press(&mut state, "w 9");
        click(&mut state, "fsync disabled");
        let lab = state.lab().expect("a run is open");
        assert_eq!(faults::describe::variant(&lab.run.faults[0].0.spec).name, "disk wiped");
        assert_eq!(faults::describe::variant(&lab.run.faults[1].0.spec).letter, 'n');
    }
}

#[test]
fn classes_that_share_a_key_keep_their_variants_apart() {
    let mut state = at_home((80, 24));
    press(&mut state, "enter");
    for (digit, order) in [
        ("6", ["Byzantine  ", "message replay", "silent corruption  ", "mercurial core"]),
        ("9", ["overload  ", "thundering herd", "configuration  ", "wrong peer list"]),
    ] {
        press(&mut state, digit);
        let shown = shows(&mut state, order);
        let column =
            |text| shown.lines().find_map(|line| Some(line.split_once(text)?.0.chars().count()));
        assert!(order.map(column).is_sorted(), "{shown}");
        press(&mut state, "esc");
    }
    state.size = (200, 60);
    press(&mut state, "9 n T");
    assert!(!screen(&mut state).contains("thundering herd"));
    press(&mut state, "9");
    let shown = shows(&mut state, ["thundering herd", "also offers configuration faults"]);
    assert!(!shown.contains("fsync disabled"), "{shown}");
}

#[test]
#[ignore = "slow"]
fn no_menu_panics_on_a_small_screen() {
    let mut state = at_home((80, 24));
    for keys in [
        "down",
        "enter down right",
        "esc esc down enter",
        "esc down down down enter",
        "?",
        "esc esc home down",
        "T",
        "tab",
        "t",
        "L",
        "R",
        "esc : a",
        "esc up enter 6",
        "esc M",
    ] {
        press(&mut state, keys);
        for size in [(40, 10), (41, 13), (40, 30), (75, 11), (76, 10), (76, 21), (300, 12)] {
            state.size = size;
            screen(&mut state);
        }
    }
}
