//! Opens every replay in `tests/stored` under today's rules, and files that name a retired switch.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use faultlab::testing::{StartScreen, StartupOptions, State};
use faultlab_course::talks;
use faultlab_lab::{Replay, Session, read_scenario};
use faultlab_sim::Instant;
use faultlab_support::share;

use super::stored;
use crate::common::text;
use crate::scratch::Scratch;

/// The stored runs that a corrected bug has changed. All others must repeat exactly.
const CHANGED: &str = include_str!("changed_replays.txt");

fn files_under(folder: &Path) -> Vec<PathBuf> {
    let mut files = Vec::new();
    for entry in fs::read_dir(folder).expect("it can be listed") {
        let path = entry.expect("it can be listed").path();
        if path.is_dir() { files.extend(files_under(&path)) } else { files.push(path) }
    }
    files.sort();
    files
}

/// Lists every replay file and token, each under its file's name and its name in a list of tokens.
fn replays() -> Vec<(String, Replay)> {
    let root = stored::path("");
    let mut replays = Vec::new();
    for path in files_under(&root) {
        let file = path.strip_prefix(&root).expect("it is inside").to_string_lossy();
        let file = file.replace('\\', "/");
        let content = fs::read_to_string(&path).expect("it is text");
        if content.contains("digest:") {
            replays.push((file.clone(), Replay::from_ron(&file, &content).expect(&file)));
        }
        for line in content.lines() {
            let words: Vec<&str> = line.split_whitespace().collect();
            let is_token = |word: &&&str| word.starts_with("FL3-") || word.starts_with("FL4-");
            let Some(token) = words.iter().find(is_token) else { continue };
            let name = if words.len() > 1 { format!("{file} {}", words[0]) } else { file.clone() };
            replays.push((name, Replay::from_token(token).expect(&file)));
        }
    }
    replays
}

#[test]
#[ignore = "slow"]
fn every_stored_replay_keeps_its_actions_and_says_if_it_differs() {
    let replays = replays();
    let changed: BTreeSet<&str> = CHANGED.lines().collect();
    assert!(replays.len() > 150, "only {} were found", replays.len());
    assert!(changed.iter().all(|listed| replays.iter().any(|(name, _)| name == listed)));

    let mut mistakes = Vec::new();
    for (name, replay) in share(replays) {
        let reopened = replay.reopen().unwrap_or_else(|error| panic!("{name}: {error}"));
        assert_eq!(reopened.session.commands(), replay.commands, "{name}");
        let differs = reopened.divergence.is_some();
        if differs != changed.contains(name.as_str()) {
            mistakes.push(format!("{name} (differs: {differs})"));
        }

        let talk = talks::of_run(&replay).expect(&name);
        let says_so = talk.replay_notes.iter().any(|note| note.contains("corrected bug"));
        assert_eq!(says_so, differs, "{name}");
        assert!(!talk.slides.is_empty(), "{name}");
    }
    assert!(mistakes.is_empty(), "{}", mistakes.join("\n"));
}

#[test]
fn a_manual_replay_that_differs_can_be_presented() {
    let recorded = stored::read("50805874/manual-replay.ron");
    let scratch = Scratch::new();
    scratch.write("run.ron", recorded.replace("e4886eca924ecab8", "0000000000000000"));
    let output = scratch.run(&["present", "run.ron", "--check"]);
    assert_eq!(output.code, Some(0), "{output:?}");
    assert!(format!("{output:?}").contains("corrected bug"), "{output:?}");
}

fn scenario_with(switches: &str) -> String {
    format!(
        r#"Scenario(title: "old", protocol: Pbft(), nodes: 4, until: "1s", switches: [{switches}])"#
    )
}

#[test]
fn a_retired_switch_changes_nothing_and_gets_a_note() {
    let digest = |file: &str| {
        let mut session = Session::new(read_scenario("old.ron", file).expect("it is valid"), 1);
        session.advance_to(Instant(1_000_000), u64::MAX);
        session.digest()
    };
    let scratch = Scratch::new();
    for name in ["rules_after_0_7", "resend_backlog", "repeat_refutation"] {
        let file = scenario_with(&format!(r#"(at: "0s", switch: "{name}", on: false)"#));
        assert_eq!(digest(&file), digest(&scenario_with("")), "{name}");

        let scenario = read_scenario("old.ron", &file).expect("it is valid");
        assert!(!scenario.to_ron().contains(name), "it is not saved again");
        let start = StartScreen::lab(scenario, 1, "old");
        let mut lab = State::new(start, StartupOptions::default());
        assert!(text(&mut lab, 80, 24).contains(name), "{name}");

        scratch.write("old.ron", file);
        let output = scratch.run(&["check", "old.ron"]);
        assert_eq!(output.code, Some(0), "{output:?}");
        assert!(format!("{output:?}").contains("no longer exists"), "{output:?}");
    }
}

#[test]
fn an_error_after_a_retired_switch_has_the_right_place() {
    let file = scenario_with(
        r#"(at: "0s", switch: "rules_after_0_7", on: false),
           (at: "0s", switch: "nothing", on: false)"#,
    );
    let report = read_scenario("old.ron", &file).expect_err("there is no such switch");
    assert_eq!(report.line, 2, "{report}");
}

#[test]
#[ignore = "slow"]
fn a_replay_that_names_a_retired_switch_opens_with_a_note() {
    let scratch = Scratch::new();
    scratch.write("run.ron", stored::read("5ce52f9c/former-rules-replay.ron"));
    let token = stored::read("5ce52f9c/former-rules-token.txt");
    for run in ["run.ron", token.trim()] {
        for command in [&["run", run, "--no-explain"], &["present", run, "--check"]] {
            let output = format!("{:?}", scratch.run(command));
            assert!(output.contains("`rules_after_0_7` no longer exists"), "{output}");
        }
    }
}

#[test]
fn a_stale_and_a_wrong_read_have_different_digests_and_an_older_replay_still_matches() {
    let replay = |content: &str| {
        let text = format!(
            r#"Scenario(title: "t", protocol: Raft(), nodes: 1, workload: Register(keys: 1),
            faults: [(id: "f", at: "0s", fault: GrayContent(node: All, keys: 1.0, content: {content}))])"#
        );
        let mut session = Session::new(read_scenario("t", &text).expect("it is valid"), 1);
        session.advance_to(Instant(800_000), u64::MAX);
        Replay::of(&session)
    };
    let stale = replay("Stale");
    let wrong = replay("Wrong");
    assert_ne!(stale.digest, wrong.digest);
    for mut saved in [stale, wrong] {
        // The digest that release 0.8.0 saved for both runs.
        saved.digest.0 = 0x1eea_54b4_6fdc_996f;
        assert_eq!(saved.reopen().expect("it opens").divergence, None);
    }
}
