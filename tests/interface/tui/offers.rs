//! Reads the keys that each screen offers off that screen, and tries them all.

use faultlab::testing::State;
use faultlab::testing::app::{self, draw};
use faultlab::testing::input::keymap::parse;
use faultlab::testing::input::{Event, Mouse};
use faultlab::testing::widgets::theme::StyleRole;
use faultlab_lab::{Replay, Session};
use faultlab_sim::{ClientReport, EventKind, ProcessState, Record};
use faultlab_support::share;
use ratatui::buffer::Buffer;
use ratatui::layout::{Position, Rect};
use ratatui::style::Modifier;

use super::common_keys::{EXAM, SCREENS, open, play, settle};
use super::home_and_taxonomy::{press, screen, shows};
use faultlab::testing::lab::comparison::menu::ComparisonMenu;

/// The lab as opened from elsewhere, and manual mode.
const LABS: [(&str, &str, &str); 11] = [
    ("", "enter space 1 .", "heal"),
    ("", "enter m W .", "deliver"),
    ("", "enter m W . d", "Inspector"),
    ("paxos-adopts", ". . .", "play the next line"),
    ("talk/blocking", "to Blocked F", "back to the talk"),
    ("talk/blocking", "to Blocked F m space", "back to the talk"),
    ("older talk", "pagedown pagedown pagedown F", "back to the talk"),
    ("lesson dead-or-silent", "enter enter F", "timers are stopped"),
    ("lesson silence-five", "x x enter F 1 space", "back to the lesson"),
    ("facebook-2021", "] F", "service levels"),
    ("facebook-2021", "] F . m", "timers are stopped"),
];

const OTHERS: [(&str, &str, &str); 6] = [
    ("", "down", "a live cluster to break"),
    ("", "enter space 1 r", "save the run"),
    ("facebook-2021", "] ] ] ] ] ] ] ] ]", "w why"),
    ("older talk", "", "PgDn next"),
    ("talk/blocking", "to Blocked pageup", "count votes"),
    ("talk/blocking", "to Blocked F = enter space", "= change"),
];

/// Like `open`. Keys that begin with `to` first go to the slide with the headline that follows.
fn visit(what: &str, keys: &str) -> State {
    let Some((headline, keys)) = keys.strip_prefix("to ").and_then(|it| it.split_once(' ')) else {
        return open(what, keys);
    };
    let mut state = open(what, "");
    state.options.reduced_motion = true;
    let is_there = |_| {
        play(&mut state, "pagedown");
        let stop = state.presenter().expect("a talk").stop;
        app::talk_rehearsal::capture(&state, stop).verdict.eq_ignore_ascii_case(headline)
    };
    assert!((0..40).any(is_there), "{headline}");
    play(&mut state, keys);
    state
}

fn frame(state: &mut State) -> Buffer {
    let mut buf = Buffer::empty(Rect::new(0, 0, state.size.0, state.size.1));
    state.drawn = draw::draw(state, buf.area, &mut buf);
    buf
}

/// All that a key can change, apart from the message that refuses it.
fn outcome(state: &mut State) -> (Buffer, String) {
    settle(state);
    state.toast = None;
    let run = state.lab().map(|it| (it.run.speed, it.run.selection, it.session().position()));
    (frame(state), format!("{run:?} {} {}", state.quit, state.is_busy()))
}

/// Lists the hints in a row by their keys, which are bold, each with its first cell.
fn hints(state: &mut State, rows: impl Iterator<Item = u16>) -> Vec<(String, Position)> {
    let (buf, mut found) = (frame(state), Vec::new());
    let ink = state.theme.style(StyleRole::Title);
    for y in rows {
        let is_key = |x: &u16| {
            buf[(*x, y)].modifier.contains(Modifier::BOLD)
                && ink.fg.is_none_or(|it| it == buf[(*x, y)].fg)
        };
        let xs: Vec<u16> = (0..buf.area.width).filter(is_key).collect();
        for run in xs.chunk_by(|a, b| a + 1 == *b) {
            let text: String = run.iter().map(|x| buf[(*x, y)].symbol()).collect();
            found.push((text.trim().to_owned(), Position::new(run[0], y)));
        }
    }
    found
        .retain(|(text, _)| !text.is_empty() && keys_of(text).iter().all(|it| parse(it).is_some()));
    found
}

/// Splits a hint such as `1-9`, `↑↓` or `[/]` into its keys.
fn keys_of(hint: &str) -> Vec<String> {
    match hint.chars().collect::<Vec<_>>()[..] {
        [first @ '0'..='9', '-', last] => (first..=last).map(String::from).collect(),
        _ if !hint.is_ascii() && !hint.contains(' ') => hint.chars().map(String::from).collect(),
        _ => hint.split([' ', '/']).map(String::from).collect(),
    }
}

fn footer(state: &mut State) -> Vec<(String, Position)> {
    let text = screen(state);
    let end = text.trim_end().lines().count() as u16;
    let rows = if text.contains("timers are stopped") || text.contains("PROBE") { 2 } else { 1 };
    hints(state, end - rows..end)
}

fn help(state: &mut State) -> Vec<(String, Position)> {
    let text = play(state, "?");
    let row = |word| text.lines().position(|it| it.contains(word)).map(|it| it as u16);
    let (top, end) =
        (row("Help and keys").expect("it opens"), row("│ Terms").or(row("┘")).expect("it ends"));
    let edge = text
        .lines()
        .nth(top.into())
        .and_then(|it| it.chars().position(|c| c == '┌'))
        .expect("a box") as u16;
    let mut found = hints(state, top + 1..end);
    found.retain(|(_, at)| {
        at.x == edge + 2 || text.contains("This run") && at.x > edge && at.x < state.size.0 - edge
    });
    found
}

/// Returns whether a key that changes nothing has still done what it says.
fn is_harmless(hint: &str, shown: &str, said: Option<&str>) -> bool {
    match said {
        // Backspace keeps its place on a first step too.
        Some(text) if hint == "Backspace" => {
            text.contains("the start") || text.contains("no diagnosis")
        }
        Some(text) => {
            text.starts_with("Hint ")
                || text.contains("faultlab oncall")
                || text.starts_with("Restarted")
        }
        // There is nothing to scroll, to replay or to return from.
        None if ["↑↓", "PageUp/PageDown", "[/]"].contains(&hint) => {
            !shown.contains("more below") && !shown.contains(" earlier (")
        }
        None => {
            ["r", "F5"].contains(&hint) && !shown.contains("back to the talk")
                || shown.contains("the cause: a defect")
        }
    }
}

#[test]
#[ignore = "slow"]
fn every_key_of_the_footer_and_the_help_works_and_the_footer_can_be_clicked() {
    let mut wrong = Vec::new();
    for (what, keys, text) in share(SCREENS.into_iter().chain(LABS).chain(OTHERS)) {
        let fresh = || {
            let mut state = visit(what, keys);
            state.size = (160, 48);
            state
        };
        let mut state = fresh();
        let (shown, clickable) = (shows(&mut state, [text]), footer(&mut state));
        let is_prompt = state.stack.has_prompt();
        let mut all =
            [clickable.clone(), if is_prompt { Vec::new() } else { help(&mut state) }].concat();
        assert!(
            clickable.len() >= 3 && (is_prompt || all.len() >= clickable.len() + 5),
            "{all:?}\n{shown}"
        );
        all.sort_by_key(|it| it.0.clone());
        all.dedup_by_key(|it| it.0.clone());
        for (hint, at) in all {
            let tried = keys_of(&hint).into_iter().map(|key| {
                let mut state = fresh();
                let before = outcome(&mut state);
                press(&mut state, &key);
                let said = state.toast.as_ref().map(|it| it.text.clone());
                let after = outcome(&mut state);
                (after != before || is_harmless(&hint, &shown, said.as_deref()), said, after)
            });
            let tried: Vec<_> = tried.collect();
            // Of two directions, one may be at its end.
            let working = tried.iter().filter(|it| it.0).count();
            if working < if hint.starts_with('1') { tried.len() } else { 1 } {
                wrong.push(format!("{what} {keys}: {hint} does nothing: {:?}", tried[0].1));
            }
            // Each sitting of the exam has other questions.
            if clickable.contains(&(hint.clone(), at)) && what != EXAM {
                let mut state = fresh();
                frame(&mut state);
                app::input(&mut state, Event::Mouse(Mouse::Press, at));
                if outcome(&mut state) != tried[0].2 {
                    wrong.push(format!("{what} {keys}: a click is not {hint}"));
                }
            }
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

fn comparisons(state: &mut State) -> Vec<String> {
    play(state, "=");
    let Some(ComparisonMenu { rows: items, .. }) = state.stack.get() else {
        panic!("{}", screen(state))
    };
    items.iter().map(ToString::to_string).collect()
}

fn run_for(state: &mut State, frames: usize) {
    for _ in 0..frames {
        app::tick(state, 100_000, &mut || false);
    }
}

fn other_run(state: &State) -> Option<&Session> {
    Some(&state.lab()?.comparison.as_ref()?.run.session)
}

/// Answers a number's row with its present value plus one in the last digit.
fn give_another_value(state: &mut State, present: &str) {
    let value = match present.rfind(|c: char| c.is_ascii_digit()) {
        Some(last) => {
            let digit = present[last..=last].parse::<u8>().expect("a digit") % 9 + 1;
            format!("{}{digit}{}", &present[..last], &present[last + 1..])
        }
        // A quorum is shown as "a majority". It cannot exceed the three nodes of the smallest
        // cluster.
        None => "3".to_owned(),
    };
    app::input(state, Event::Paste(value));
    play(state, "enter");
}

#[test]
#[ignore = "slow"]
fn every_comparison_opens_and_runs() {
    for (what, keys, _) in share(LABS) {
        for (row, name) in comparisons(&mut visit(what, keys)).iter().enumerate() {
            let mut state = visit(what, keys);
            play(&mut state, &format!("= home {} enter", "down ".repeat(row)));
            if let Some((_, present)) = name.split_once("(now ") {
                give_another_value(&mut state, present.trim_end_matches(')'));
            }
            if state.lab().is_some_and(|it| !it.run.running) {
                press(&mut state, "space");
            }
            let [early, late] = [0, 1].map(|_| {
                run_for(&mut state, 15);
                other_run(&state).map(Session::clock)
            });
            assert!(
                early.is_some() && early < late,
                "{what} {keys}, {name}:\n{}",
                screen(&mut state)
            );
        }
    }
}

#[test]
#[ignore = "slow"]
fn a_slide_is_compared_with_another_protocol_under_the_same_faults() {
    for (talk, keys, other, property) in [
        ("talk/blocking", "to Blocked F", "with three-phase commit", "non-blocking"),
        ("talk/assumptions", "to Unsafe F", "with PBFT", "state machine safety"),
    ] {
        let mut state = visit(talk, keys);
        let row = comparisons(&mut state).iter().position(|it| it == other).expect(other);
        play(&mut state, &format!("home {} enter + + + +", "down ".repeat(row)));
        run_for(&mut state, 80);
        let runs = [state.lab().expect("a run").session(), other_run(&state).expect("it is open")];
        let [own, others] =
            runs.map(|run| run.faults().into_iter().map(|it| it.0.spec).collect::<Vec<_>>());
        assert!(!own.is_empty() && own.len() == others.len(), "{own:?} {others:?}");
        let found =
            runs.map(|run| run.active_findings().iter().map(|it| it.property).collect::<Vec<_>>());
        assert!(found[0].contains(&property) && !found[1].contains(&property), "{found:?}");
        assert!(play(&mut state, "enter").contains("The runs diverge"));
    }
}

#[test]
#[ignore = "slow"]
fn a_crashed_node_restarts_with_or_without_its_disk() {
    for (what, keys) in [("talk/blocking", "to Blocked x left"), ("", "enter space 1 g 2 s enter")]
    {
        for (letter, forgets) in [("w", true), ("k", false)] {
            let mut state = visit(what, keys);
            let lab = state.lab_mut().expect("a run");
            let down = lab
                .run
                .snapshot
                .nodes
                .iter()
                .position(|it| it.process_state == ProcessState::Down)
                .expect("a crash");
            lab.select(faultlab::testing::Selection::Member(lab.run.snapshot.nodes[down].address));
            play(&mut state, &format!("2 {letter}"));
            let lab = state.lab().expect("a run");
            assert_eq!(lab.run.snapshot.nodes[down].process_state, ProcessState::Up);
            let lost = lab
                .session()
                .newest_records()
                .any(|it| matches!(it.what, EventKind::Forgot { .. }));
            assert_eq!(lost, forgets, "{what}");
            let replay =
                Replay::from_token(&Replay::of(lab.session()).to_token()).and_then(|it| it.open());
            assert_eq!(replay.expect("it replays").digest(), lab.session().digest());
            // Only a coordinator that has its disk knows its decision.
            if !what.is_empty() {
                assert_eq!(screen(&mut state).contains("Commit n1 →"), !forgets);
            }
        }
    }
}

#[test]
#[ignore = "slow"]
fn manual_mode_belongs_to_the_lab_and_leads_back_to_the_story() {
    let mut state = open("facebook-2021", "] ]");
    let story = play(&mut state, "");
    assert_eq!(play(&mut state, "m"), story);
    let manual = play(&mut state, "F m");
    let names = manual.lines().nth(3).expect("the headings");
    assert!(
        names.split_whitespace().all(|it| it.matches('.').count() <= 1 && it.len() < 20),
        "{manual}"
    );
    assert_eq!(play(&mut state, "esc"), story);
    assert!(play(&mut open("", "enter m"), "t").contains("Tolerance table"));
}

#[test]
#[ignore = "slow"]
fn the_wheel_scrolls_and_stops_at_the_end() {
    let script = ". ".repeat(40);
    for (what, keys, hint) in [
        ("", "G", "more below"),
        ("", "enter space ?", "more below"),
        ("", "enter space =", "more below"),
        ("facebook-2021", "d", "more below"),
        ("oncall-8101", "1 enter d", "more below"),
        ("majority-crash", "space g 9 s enter w up up up", "Why did"),
        ("paxos-adopts", &script, " earlier (PageUp)"),
        ("talk/assumptions", "to Unsafe x", " earlier ([)"),
    ] {
        let mut state = visit(what, keys);
        state.size = (80, if hint.contains("earlier") { 32 } else { 24 });
        shows(&mut state, [hint]);
        let mut ways = [Mouse::ScrollDown, Mouse::ScrollUp];
        ways.rotate_left(hint.contains("earlier").into());
        let mut turn = |way, notches| {
            for _ in 0..notches {
                app::input(&mut state, Event::Mouse(way, Position::new(20, 10)));
            }
            frame(&mut state)
        };
        assert!(turn(ways[0], 0) != turn(ways[0], 1), "{what} {keys}");
        assert!(turn(ways[0], 60) != turn(ways[1], 1), "{what} {keys}");
    }
}

#[test]
fn control_h_is_backspace_unless_it_is_bound() {
    let mut state = open("", "");
    let home = play(&mut state, "");
    assert_eq!(play(&mut state, "T ctrl-h"), home);
    assert_eq!(state.keymap.apply_file("keys.ron", r#"{ "help": ["ctrl-h"] }"#), []);
    assert!(play(&mut state, "ctrl-h").contains("Help and keys"));
}

#[test]
#[ignore = "slow"]
fn a_node_is_not_restarted_while_its_zone_is_down() {
    let mut state = open("", "enter space d");
    play(&mut state, "left 1 7 7");
    press(&mut state, "2 w");
    shows(&mut state, ["heal F1 and F2 with 0"]);
    assert_eq!(state.lab().map(|it| it.session().commands().len()), Some(2));
}

#[test]
#[ignore = "slow"]
fn enter_takes_a_request_through_a_service_graph() {
    for name in ["mesh-report", "mesh-deleted-pod", "mesh-partly-back"] {
        let mut state = open(name, "m E");
        for _ in 0..200 {
            if !screen(&mut state).contains("Enter ") {
                break;
            }
            play(&mut state, "enter");
        }
        let run = state.lab().expect("a run").session();
        let is_response =
            |it: &Record| matches!(it.what, EventKind::Client(ClientReport::Returned { .. }));
        assert!(run.newest_records().any(is_response), "{name}");
        let replay = Replay::from_token(&Replay::of(run).to_token()).and_then(|it| it.open());
        assert_eq!(replay.expect("it replays").digest(), run.digest());
        shows(&mut state, ["timers are stopped"]);
    }
}

#[test]
#[ignore = "slow"]
fn a_second_click_on_deliver_all_hits_no_other_key() {
    for size in [(80, 24), (120, 36)] {
        let mut state = open("steady", "m !");
        state.size = size;
        let space =
            footer(&mut state).into_iter().find(|it| it.0 == "Space").expect("it is offered").1;
        let [once, twice] = [0, 1].map(|_| {
            app::input(&mut state, Event::Mouse(Mouse::Press, space));
            run_for(&mut state, 60);
            outcome(&mut state)
        });
        assert!(once == twice, "{}", shows(&mut state, ["leader"]));
    }
}

#[test]
#[ignore = "slow"]
fn escape_announces_leaving_only_when_that_comes_next() {
    let mut state = open("", "enter space right d tab");
    let announces = |_| {
        press(&mut state, "esc");
        screen(&mut state).contains("again to leave")
    };
    assert!((0..5).any(announces));
    assert!(play(&mut state, "esc").contains("a live cluster to break"));
}

#[test]
#[ignore = "slow"]
fn escape_leaves_manual_mode_after_a_step_back() {
    let mut state = open("lesson dead-or-silent", "enter enter F backspace");
    assert!(!play(&mut state, "esc").contains("1-9 faults"));
}

#[test]
#[ignore = "slow"]
fn a_fault_in_manual_mode_does_not_wait_for_a_leader() {
    for name in ["steady", "pbft-steady", "multi-paxos-steady"] {
        let mut state = open(name, "m");
        for (keys, crashed) in [("1", 1), ("2 w", 0)] {
            play(&mut state, keys);
            let nodes = &state.lab().expect("a run").run.snapshot.nodes;
            assert_eq!(
                nodes.iter().filter(|it| it.process_state == ProcessState::Down).count(),
                crashed,
                "{name}"
            );
        }
    }
}

#[test]
#[ignore = "slow"]
fn the_lab_has_the_date_of_the_story_after_midnight() {
    let mut state = open("github-2018", "");
    assert!((0..40).any(|_| play(&mut state, "]").lines().take(1).any(|it| it.contains("22 Oct"))));
    state.size = (160, 48);
    play(&mut state, "F");
    shows(&mut state, ["22 October 2018"]);
}

#[test]
#[ignore = "slow"]
fn a_quorum_table_names_the_key_of_a_request_for_another_key() {
    let mut state = open("quorum-store-steady", "m");
    state.size = (160, 48);
    for sentence in ["c1 writes k1 at n1", "c2 writes k4 at n2"] {
        let keys =
            sentence.chars().map(|it| if it == ' ' { "space".into() } else { it.to_string() });
        press(&mut state, &format!(": {} enter space", keys.collect::<Vec<_>>().join(" ")));
        run_for(&mut state, 60);
    }
    assert!(!shows(&mut state, ["k1 now", "(k4)"]).contains("(k1)"));
}

#[test]
#[ignore = "slow"]
fn a_divergence_is_not_told_by_two_equal_sentences() {
    let mut state = open("lesson what-if-it-lies", "F =");
    super::what_if::choose_row(&mut state, "with signed");
    run_for(&mut state, 15);
    assert!(!shows(&mut state, ["diverge at", "In both"]).contains("Other run:"));
}
