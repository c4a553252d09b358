//! Tests that a script's lines come only from a `script`, or from the commands of a replay.

use faultlab_course::talks::read_talk;
use faultlab_lab::{Replay, RunCommand, read_scenario};

#[test]
fn a_switch_or_a_target_is_never_a_line_of_a_script() {
    let link =
        r#"ChannelOmission(from: Node("n1"), to: Node("script:drop * n1 -> n2"), rate: 0.5)"#;
    for fields in [
        r#"switches: [(at: "0s", switch: "script:crash n1", on: true)]"#.to_owned(),
        format!(r#"faults: [(id: "f", at: "1s", fault: {link})]"#),
        r#"faults: [(id: "f", at: "1s", fault: Scripted(node: All, sentence: "settle"))]"#
            .to_owned(),
    ] {
        let text = format!(r#"(title: "t", protocol: Raft(), nodes: 3, {fields})"#);
        assert!(read_scenario("f", &text).is_err(), "{fields}");
    }
}

#[test]
fn a_step_of_a_talk_runs_no_line_of_a_script() {
    for (action, reason) in [
        (r#"Set(switch: "script:crash n1", on: true)"#, "isn't a switch"),
        (r#"Script("crash n1")"#, "cannot run a script's line"),
    ] {
        let text = format!(
            r#"Talk(title: "t", goal: "g", runs: [(name: "r", seed: 1, scenario: Named("steady"))],
                steps: [(name: "s", run: "r", at: "1s", until: "2s", caption: "Look.",
                    duration: "9s", actions: [{action}])])"#
        );
        let report = read_talk("f", &text).expect_err(action);
        assert!(report.message.contains(reason), "{report}");
    }
}

#[test]
fn a_replay_reads_a_line_in_either_form_and_writes_it_as_a_script_command() {
    let read = |command: &str| {
        let text = format!(
            r#"(version: 4, scenario: Whole((title: "t", protocol: Raft(), nodes: 3)), seed: 1,
                acts: [("1s", {command})], reached: 0, moves: 0, clock: "0s",
                digest: "0000000000000000")"#
        );
        Replay::from_ron("f", &text)
    };
    let replay = read(r#"Set(switch: "script:crash n1", on: true)"#).expect("0.8.0 wrote this");
    assert!(matches!(replay.commands[..], [(_, RunCommand::Script(_))]));
    assert_eq!(read(r#"Script("crash n1")"#).as_ref(), Ok(&replay));
    assert!(replay.to_ron().contains(r#"Script("crash n1")"#));
    assert!(read(r#"Script("crash n9")"#).is_err() && read(r#"Script("dance")"#).is_err());
}
