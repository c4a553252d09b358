//! Tests of talks of version 2, and of lessons and scripts as slides.

#![allow(clippy::unwrap_used)]

use std::collections::BTreeSet;

use faultlab::testing::app::talk_rehearsal::{KeyTiming, present, rehearse, surprises};
use faultlab::testing::input::keymap::parse;
use faultlab::testing::screen::builtin_content;
use faultlab::testing::screen::startup_options::{Shared, StartupOptions};
use faultlab::testing::talk::navigate::jump_to;
use faultlab::testing::{State, app};
use faultlab_assets::TALKS;
use faultlab_course::talks::{self, Phase, TalkPosition, read_talk};
use faultlab_lab::Replay;
use faultlab_support::share;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use crate::common::text;
use faultlab::testing::lab::guidance::NoGuide;

const TEMPLATE: &str = include_str!("../../../assets/start/talk.ron");

fn open(link: &str) -> State {
    let share = |session: &_| Ok(Shared { token: Replay::of(session).to_token(), file: None });
    State::new(
        builtin_content::named(link).unwrap(),
        StartupOptions { share, ..StartupOptions::default() },
    )
}

fn press(state: &mut State, keys: &str) {
    keys.split(' ').for_each(|key| _ = app::input(state, parse(key).unwrap()));
}

fn words(state: &mut State) -> String {
    text(state, 100, 30).split_whitespace().collect::<Vec<_>>().join(" ")
}

fn problems(file: &str) -> Vec<String> {
    surprises(&read_talk("talk.ron", file).unwrap(), &[])
}

#[test]
#[ignore = "slow"]
fn builtin_slides_are_short_true_and_whole() {
    for (name, _) in TALKS {
        let talk = talks::find(name).unwrap().unwrap();
        let (screens, problems) = rehearse(&talk, 3);
        assert_eq!(problems, [""; 0], "{name}");
        // An incident's map and chart are on every slide, so the room reads their labels only once.
        let first =
            Some(screens[1].text()).filter(|it| it.contains("UTC, simulated")).unwrap_or_default();
        let labels: BTreeSet<_> = first.lines().skip(6).flat_map(str::split_whitespace).collect();
        let count = |text: String| {
            text.lines()
                .take(28)
                .flat_map(str::split_whitespace)
                .filter(|it| it.contains(char::is_alphanumeric) && !labels.contains(it))
                .count()
        };
        let mut counts: Vec<_> = screens.iter().map(|it| count(it.text())).collect();
        counts.sort_unstable();
        assert!(counts[counts.len() / 2] <= 80, "{name}: {counts:?}");
        let mut state = open(&format!("talk/{name}"));
        for stop in talk.stops() {
            jump_to(&mut state, stop);
            let small = text(&mut state, 80, 24);
            let answers = talk.slides[stop.slide]
                .poll
                .iter()
                .flat_map(|it| &it.answers)
                .filter(|_| stop.phase != Phase::Title);
            assert!(
                answers.clone().all(|it| small.contains(it.text())) && !small.contains('…'),
                "{small}"
            );
        }
    }
}

#[test]
#[ignore = "slow"]
fn each_check_of_a_slide_can_fail() {
    assert_eq!(problems(TEMPLATE), [""; 0]);
    let long = format!("{}The leader copies", "word ".repeat(20));
    for (right, wrong, found) in [
        ("it](c1.result = ok)", "it](n1.disk)", "points at `n1.disk`, which is not on the screen"),
        ("it](c1.result = ok)", "it]('RequestVote')", "which is not on the screen"),
        ("it](c1.result = ok)", "it](c1.result = waiting)", "`c1.result = waiting` is not true"),
        ("The leader copies", "[The leader](n1) copies", "2 highlights"),
        ("The leader copies", &long, "at most 25"),
        ("[It succeeds](c1.result = ok)", "[It succeeds](c1.result = rejected)", "is marked right"),
        ("for n3](c1.result = waiting)", "for n3](n3.state = crashed)", "is marked wrong"),
        ("[It succeeds]", "[Healthy]", "gives the answer away"),
        ("\"crash n3\", ", "\"restart n3\", ", "crash: "),
        ("Client(\"c1\", [Result]), ", "", "asks for `write`, but no such message is drawn"),
        ("Point at the three logs.", "", "no speaker notes"),
    ] {
        assert!(TEMPLATE.contains(right), "{right}");
        let problems = problems(&TEMPLATE.replacen(right, wrong, 1));
        assert!(problems.iter().any(|it| it.contains(found)), "{found}: {problems:?}");
    }
}

#[test]
fn a_mistake_is_reported_at_its_slide() {
    for (right, wrong) in [
        ("inject partition", "inject partitoin"),
        ("name: \"alone\"", "name: \"write\""),
        ("Client(\"c1\"", "Client(\"n1\""),
        ("version: 2", "version: 7"),
    ] {
        let line = TEMPLATE.lines().position(|it| it.contains(right)).unwrap() + 1;
        let report = read_talk("talk.ron", &TEMPLATE.replacen(right, wrong, 1)).unwrap_err();
        assert_eq!(report.line as usize, line, "{report}");
    }
}

#[test]
fn an_answer_is_told_only_once_the_run_has_shown_it() {
    let mut state = open("talk/blocking/3");
    assert_eq!(state.presenter().unwrap().stop, TalkPosition::slide_start(2));
    let is_told = |state: &mut State| ["✓", "keep the key"].map(|it| words(state).contains(it));
    assert_eq!(is_told(&mut state), [false; 2]);
    let mut state = open("talk/silence/2");
    press(&mut state, "pagedown");
    assert!(state.is_busy() && !words(&mut state).contains('✓'));
    (0..200).for_each(|_| app::tick(&mut state, 33_000, &mut || true));
    assert!(!state.is_busy() && words(&mut state).contains("Neither ✓"));
}

#[test]
fn a_key_of_the_lab_begins_an_experiment_that_the_talk_forgets() {
    let mut state = open("talk/blocking/2");
    let before = words(&mut state);
    for keys in ["x W space", "1", "x m"] {
        press(&mut state, keys);
        assert!(words(&mut state).contains("back to the talk"), "{keys}: {}", words(&mut state));
        press(&mut state, "r");
        assert_eq!(words(&mut state), before, "{keys}");
    }
}

#[test]
#[ignore = "slow"]
fn every_textbook_moment_is_presented_with_all_its_captions() {
    for file in std::fs::read_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/assets/moments")).unwrap() {
        let path = file.unwrap().path();
        let mut state = open(&format!("talk/{}", path.file_stem().unwrap().display()));
        let talk = state.presenter().unwrap().talk.clone();
        assert_eq!(rehearse(&talk, 1).1, [""; 0], "{}", talk.title);
        let said: String = talk.slides.iter().map(|it| it.caption.as_str()).collect();
        for line in std::fs::read_to_string(path).unwrap().lines().filter(|it| !it.contains("\"//"))
        {
            let caption =
                line.split_once(" // ").map_or("", |it| it.1.trim_end_matches(['"', ',']));
            assert!(said.contains(caption), "{}: {caption}", talk.title);
        }
        for stop in talk.stops().skip(1) {
            jump_to(&mut state, stop);
            assert!(!text(&mut state, 80, 24).contains('…'), "{}", text(&mut state, 80, 24));
        }
    }
}

#[test]
#[ignore = "slow"]
fn every_lesson_is_presented_with_its_pictures() {
    for (name, _) in share(&faultlab_lessons::LESSONS[..faultlab_lessons::COURSE]) {
        let talk = open(&format!("talk/{name}")).presenter().unwrap().talk.clone();
        assert_eq!(surprises(&talk, &[]), [""; 0], "{name}");
        assert!(talk.slides.iter().filter(|it| it.poll.is_some()).count() >= 3, "{name}");
    }
}

#[test]
fn keys_alone_make_five_slides_of_the_same_run() {
    let mut state = open("two-phase-commit");
    app::tick(&mut state, 33_000, &mut || true);
    press(&mut state, "m W enter enter D enter X right ! 1 . .");
    let nodes = |session: &faultlab_lab::Session| {
        session.snapshot().nodes.iter().map(|it| it.process_state).collect::<Vec<_>>()
    };
    let made = nodes(state.lab().unwrap().session());
    press(&mut state, "s pagedown");
    let talk = state.presenter().unwrap().talk.clone();
    let headlines: Vec<_> = present(&talk, KeyTiming::Hurried, |_, _| {})
        .into_iter()
        .skip(1)
        .map(|it| it.verdict)
        .collect();
    assert_eq!(headlines, ["WRITE", "LOST", "CRASH", "TIMEOUT", "FAULT"]);
    assert_eq!(nodes(&talk.simulate_to(TalkPosition::slide_end(4), None)), made);
}

#[test]
fn the_lab_shows_a_homework_and_whether_it_is_solved() {
    let mut state = open("homework/silence");
    let shown = text(&mut state, 80, 24);
    assert!(
        shown.contains("NOT SOLVED")
            && shown.contains("lists the mechanisms.")
            && shown.contains("FAILURE"),
        "{shown}"
    );
    let lab = state.lab_mut().unwrap();
    lab.apply(
        faultlab_lab::RunCommand::Set { switch: "read_index".to_owned(), on: false },
        &mut NoGuide,
    );
    state.lab_mut().unwrap().refresh();
    press(&mut state, "8 c");
    state.lab_mut().unwrap().simulate_to(faultlab_sim::Instant(3_000_000), u64::MAX);
    assert!(words(&mut state).contains("✓ SOLVED"));
    press(&mut state, "r r");
    assert!(words(&mut state).contains("NOT SOLVED"));
}

/// Returns the colour of the first large letter.
fn headline_colour(link: &str, slide: usize) -> ratatui::style::Color {
    let mut state = open(link);
    jump_to(&mut state, TalkPosition::slide_end(slide - 1));
    let mut buffer = Buffer::empty(Rect::new(0, 0, 100, 30));
    app::draw::draw(&state, buffer.area, &mut buffer);
    buffer.content.iter().find(|it| it.symbol() == "█").unwrap().fg
}

#[test]
#[ignore = "slow"]
fn a_headline_has_the_colour_of_its_stage() {
    let [healthy, fault, error, failure] =
        [1, 2, 5, 7].map(|it| headline_colour("talk/silence", it));
    assert_eq!(BTreeSet::from([healthy, fault, error, failure].map(|it| it.to_string())).len(), 4);
    for (talk, slide, colour) in [
        ("silence", 10, failure),
        ("blocking", 2, fault),
        ("blocking", 3, error),
        ("assumptions", 7, failure),
        ("assumptions", 10, failure),
        ("facebook-2021", 5, failure),
    ] {
        assert_eq!(headline_colour(&format!("talk/{talk}"), slide), colour, "{talk} {slide}");
    }
}

#[test]
fn a_question_keeps_the_picture_and_a_new_run_is_announced() {
    let mut state = open("talk/blocking");
    let mut shown = |stop| {
        jump_to(&mut state, stop);
        text(&mut state, 100, 30).lines().map(str::to_owned).collect::<Vec<_>>()
    };
    let (before, asking) = (shown(TalkPosition::slide_end(1)), shown(TalkPosition::slide_start(2)));
    assert_eq!(before[1..25], asking[1..25]);
    assert!(
        asking.concat().matches("locks  k1").count() == 2
            && asking.concat().contains("What will n2 do?")
    );
    let is_new =
        [0, 1, 2, 3, 4].map(|it| shown(TalkPosition::slide_end(it))[0].contains("NEW RUN"));
    assert_eq!(is_new, [false, true, false, false, true]);
}

#[test]
#[ignore = "slow"]
fn each_talk_ends_on_a_picture_and_its_homework() {
    for (name, drawn) in [
        ("silence", "ALARM"),
        ("blocking", "FAILURE blocked"),
        ("assumptions", "FAILURE disagreement"),
        ("facebook-2021", "CONCLUSIONS"),
    ] {
        let mut state = open(&format!("talk/{name}"));
        let talk = state.presenter().unwrap().talk.clone();
        jump_to(&mut state, talk.stops().next_back().unwrap());
        let shown = words(&mut state);
        assert!(shown.contains(drawn), "{shown}");
        let smallest = text(&mut state, 80, 24).split_whitespace().collect::<Vec<_>>().join(" ");
        assert!(smallest.contains(drawn), "{smallest}");
        assert!(talk.homework.iter().all(|it| shown.contains(&it.task)), "{shown}");
    }
}

#[test]
#[ignore = "slow"]
fn a_demo_has_only_its_own_messages_its_own_letters_and_a_true_title() {
    let mut with_leftovers = 0;
    for waited_ms in (600..1_000).step_by(23) {
        let mut state = open("two-phase-commit");
        let lab = state.lab_mut().unwrap();
        lab.simulate_to(faultlab_sim::Instant(waited_ms * 1_000), u64::MAX);
        lab.refresh();
        press(&mut state, "m");
        let stopped = words(&mut state);
        assert_eq!(
            stopped.contains("clean start"),
            !stopped.contains("Nothing happens"),
            "{stopped}"
        );
        with_leftovers += usize::from(stopped.contains("clean start"));
        press(&mut state, "W");
        let seen = words(&mut state);
        (0..60).for_each(|_| press(&mut state, "."));
        press(&mut state, "1 s pagedown");
        jump_to(&mut state, TalkPosition::slide_end(0));
        let slide = text(&mut state, 140, 44);
        assert!(seen.contains("write A") && slide.contains("write A"), "{slide}");
        let count = |label| slide.matches(label).count();
        assert_eq!([count("Prepare"), count("Prepare A"), count("vote ")], [1, 1, 3], "{slide}");
        assert!(!slide.contains("no faults"), "{slide}");
    }
    assert!(with_leftovers >= 5, "{with_leftovers}");
}

#[test]
#[ignore = "slow"]
fn the_chart_of_the_facebook_talk_is_at_zero_where_its_headline_says_so() {
    let mut state = open("talk/facebook-2021");
    for (slide, is_down) in [(0, [false; 2]), (2, [false, true]), (4, [true; 2]), (10, [false; 2])]
    {
        jump_to(&mut state, TalkPosition::slide_end(slide));
        for (width, height) in [(100, 30), (120, 36), (200, 60)] {
            let screen = text(&mut state, width, height);
            let floors = screen.lines().filter(|it| it.contains(" 0%┤"));
            let now: Vec<bool> =
                floors.map(|it| it.trim_end_matches([' ', '·']).ends_with('▁')).collect();
            assert_eq!(now, is_down, "{screen}");
        }
    }
}
