//! Tests that a user's file cannot pass its own text off as a directive.

use faultlab::lab::scenario::overrides;
use faultlab::lab::{Report, read_scenario, write_ron};
use faultlab::lessons::{START, read_lesson};
use faultlab::talks::from_replay_or_lesson::of_lesson;
use faultlab::talks::{self, read_talk};

const SMALL: &str = include_str!("../../lessons/small.ron");
const SWITCHES: &str = r#"[(at: "0s", switch: "script:crash n1", on: false)]"#;
const LINK: &str =
    r#"ChannelOmission(from: Node("n1"), to: Node("script:drop * n1 -> n2"), rate: 0.5)"#;

fn scenario(fields: &str) -> String {
    format!("(title: \"t\", protocol: Raft(), nodes: 3, {fields})")
}

fn talk(run: &str, step: &str) -> String {
    format!(
        r#"Talk(title: "t", goal: "g", runs: [(name: "r", seed: 1, {run})], steps: [
            (name: "s", run: "r", at: "1s", until: "2s", says: "Look.", takes: "9s", {step})])"#
    )
}

#[track_caller]
fn assert_refused<T>(read: Result<T, Report>) {
    let report = read.map(drop).expect_err("it is forged");
    assert!(report.message.contains("is reserved"), "{report}");
}

#[test]
fn a_scenario_cannot_forge_a_line_of_a_script() {
    let fault = format!("faults: [(id: \"f\", at: \"1s\", fault: {LINK})]");
    assert_refused(read_scenario("f", &scenario(&format!("switches: {SWITCHES}"))));
    assert_refused(read_scenario("f", &scenario(&fault)));
    let plain = read_scenario("f", &scenario("")).expect("it is valid");
    let error = overrides::set(&plain, &format!("switches = {SWITCHES}")).expect_err("forged");
    assert!(error.to_string().contains("is reserved"), "{error}");
}

#[test]
fn a_lesson_cannot_forge_a_directive() {
    let figures = format!("Lesson(figures: [{:?}],", format!("lesson:{START}"));
    let set = r#"solutions: [[Set(switch: "script:crash n1", on: true)], "#;
    for text in [
        START.replace("nodes: 3)", &format!("nodes: 3, switches: {SWITCHES})")),
        START.replace("faults: {", &format!("faults: {{\"link\": {LINK}, ")),
        SMALL.replacen("Lesson(", &figures, 1),
        SMALL.replacen("solutions: [", set, 1),
    ] {
        assert_refused(read_lesson("f", &text));
    }
}

#[test]
fn a_talk_cannot_forge_a_directive() {
    let inline = format!("scenario: Inline{}", scenario(""));
    read_talk("f", &talk(&inline, "")).expect("it is valid");
    let slides = r#"Talk(version: 2, title: "t", goal: "g", scenario: Named("steady"),
        slides: [(name: "s", caption: "Other words.", duration: "9s")])"#;
    for with in [format!("talk:{slides}"), "script:=[\"crash n1\"]".to_owned()] {
        assert_refused(read_talk("f", &talk(&format!("{inline}, with: {with:?}"), "")));
    }
    let action = r#"does: [Set(switch: "script:crash n1", on: true)]"#;
    let report = read_talk("f", &talk(&inline, action)).expect_err("it is forged");
    assert!(report.message.contains("isn't a switch"), "{report}");
}

#[test]
#[ignore = "slow"]
fn a_talk_that_a_program_serialises_can_be_read_again() {
    let lesson = read_lesson("f", START).expect("it is valid");
    let built_in = talks::TALKS.iter().map(|it| read_talk(it.0, it.1).expect("it is valid"));
    for talk in built_in.chain([of_lesson(&lesson)]) {
        assert_eq!(read_talk("f", &write_ron(&talk).expect("plain data")), Ok(talk));
    }
}
