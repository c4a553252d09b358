//! Runs every command and every protocol once on a small input, so that `cargo test` reaches them
//! all although their thorough tests are slow.

use std::collections::BTreeSet;
use std::fs;
use std::process::{Command, Stdio};

use crossterm::event::KeyCode;
use faultlab::testing::{StartScreen, StartupOptions, State};
use faultlab_lab::read_scenario;
use faultlab_lab::scenario::builtin;
use faultlab_protocols::protocols::PROTOCOLS;
use faultlab_sim::{Instant, ProcessState};

use crate::common::{press, text};

const PROGRAM: &str = env!("CARGO_BIN_EXE_faultlab");

const FILES: [(&str, &str); 3] = [
    (
        "raft.ron",
        r#"Scenario(title: "Tiny", protocol: Raft(), nodes: 3, until: "1s",
        expect: [Held("election safety")])"#,
    ),
    (
        "graph.ron",
        r#"Scenario(title: "Tiny", until: "2s", protocol: Mesh({
        "users": (rate: "5/s", depends_on: ["db"]), "db": (service_time: "5ms") }))"#,
    ),
    ("class.csv", concat!("Ada,", include_str!("../stored/0024192f/token.txt"))),
];

/// The commands that print, each with a part of its output.
const PRINTING: [(&str, &str); 23] = [
    ("handout silence --questions", "# Timeouts"),
    ("grade class.csv --talk silence", "Ada"),
    ("link leader-crash --page x", "x#"),
    ("render raft.ron --at 1s --svg frame.svg", ""),
    ("run raft.ron", "1 of 1 met"),
    ("sweep raft.ron --set nodes=1,3 --seeds 1", "nodes"),
    ("audit graph.ron --duration 2s", "db"),
    ("new mesh", "Created mesh.ron"),
    ("check raft.ron", "raft.ron: ok"),
    ("experiment split-vote --trials 2", "split vote"),
    ("glossary quorum", "majority"),
    ("matrix --protocol swim --seeds 1", "swim"),
    ("tolerance", "tolerated"),
    ("effects swim --seeds 1", "crash-stop"),
    ("lattice --trials 1", "Byzantine"),
    ("experiments", "split-vote"),
    ("lessons", "fault-error-failure"),
    ("protocols", "raft"),
    ("classes", "crash-stop"),
    ("mechanisms", "raft"),
    ("scenarios", "leader-crash"),
    ("completions bash", "oncall"),
    ("man", ".SH"),
];

/// The commands that open a screen, each with a part of it.
const OPENING: [(&str, &str); 8] = [
    ("lab raft", "Raft, 5 nodes"),
    ("learn 1", "Fault, error, failure"),
    ("oncall 4", "case 4"),
    ("design", "0 of 9 passed"),
    ("review", "nothing is due"),
    ("replay facebook-2021", "AT STAKE"),
    ("notes", "No talk is running"),
    ("present silence", "Timeouts"),
];

#[test]
fn the_lists_here_have_every_command() {
    let help = Command::new(PROGRAM).arg("help").output().expect("it starts").stdout;
    let help = String::from_utf8(help).expect("it is text");
    let commands = help.lines().skip_while(|line| *line != "Commands:");
    let rows =
        commands.take_while(|line| !line.is_empty()).filter_map(|line| line.strip_prefix("  "));
    let listed: BTreeSet<&str> = rows
        .filter_map(|row| row.split(' ').next())
        .filter(|it| !["", "help"].contains(it))
        .collect();
    let tried = PRINTING.iter().chain(&OPENING).filter_map(|(line, _)| line.split(' ').next());
    assert_eq!(tried.collect::<BTreeSet<_>>(), listed);
}

#[test]
fn every_command_that_prints_works() {
    let folder = tempfile::tempdir().expect("a folder");
    for (name, text) in FILES {
        fs::write(folder.path().join(name), text).expect("it is writable");
    }
    for (line, expected) in PRINTING {
        let mut command = Command::new(PROGRAM);
        command.args(line.split(' ')).current_dir(&folder).env("FAULTLAB_DATA", folder.path());
        let output = command.stdin(Stdio::null()).output().expect("it starts");
        let printed = String::from_utf8_lossy(&output.stdout);
        // Ada's run does not solve the homework, and the graph does not survive its audit.
        let code = i32::from(line.starts_with("grade") || line.starts_with("audit"));
        assert!(
            output.status.code() == Some(code) && printed.contains(expected),
            "{line}: {output:?}"
        );
    }
    assert!(fs::read_to_string(folder.path().join("frame.svg")).is_ok_and(|it| it.contains("n3")));
}

#[cfg(unix)]
#[test]
fn every_command_that_opens_a_screen_works_in_a_terminal() {
    let folder = tempfile::tempdir().expect("a folder");
    let data = [("FAULTLAB_DATA", folder.path().to_str().expect("a plain name"))];
    for (line, expected) in OPENING {
        let arguments: Vec<&str> = line.split(' ').collect();
        let mut terminal = crate::pty::Pty::start(PROGRAM, &arguments, &data, (80, 24));
        terminal.wait_text(expected);
        terminal.send("\x03");
        assert_eq!(terminal.exit_code(), 0, "{line}");
        terminal.assert_restored();
    }
}

#[test]
fn every_protocol_runs_and_shows_a_crash_in_each_view() {
    let scenarios = PROTOCOLS.iter().filter_map(|entry| {
        let name =
            if entry.name == "raft" { "steady".into() } else { format!("{}-steady", entry.name) };
        Some(read_scenario(&name, builtin::find(&name)?).expect("it is valid"))
    });
    let scenarios: Vec<_> = scenarios.collect();
    assert!(scenarios.len() >= 14);
    for scenario in scenarios {
        let name = scenario.title.clone();
        let mut state = State::new(StartScreen::lab(scenario, 1, &name), StartupOptions::default());
        let advance = |state: &mut State, micros| {
            let lab = state.lab_mut().expect("it is open");
            lab.simulate_to(Instant(micros), u64::MAX);
            lab.refresh();
            lab.run
                .snapshot
                .nodes
                .iter()
                .filter(|node| node.process_state == ProcessState::Down)
                .count()
        };
        assert_eq!(advance(&mut state, 600_000), 0, "{name}");
        press(&mut state, KeyCode::Char('1'));
        assert_eq!(advance(&mut state, 1_200_000), 1, "{name}");
        let mut seen = BTreeSet::new();
        for key in " cdw".chars() {
            press(&mut state, KeyCode::Char(key));
            let screen = text(&mut state, 120, 36);
            assert!(screen.contains("crash") && seen.insert(screen.clone()), "{name}:\n{screen}");
        }
    }
}
