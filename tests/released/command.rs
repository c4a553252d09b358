//! The subcommands, flags and exit codes that scripts rely on.

use std::process::{Command, Output, Stdio};

use faultlab::testing::command_line;

/// Five Raft nodes whose leader is partitioned for three seconds.
const CUT_OFF: &str = r#"
// The old leader does not step down.
Scenario(
    title: "The leader is partitioned for three seconds",
    protocol: Raft(election_timeout: "150ms..300ms", heartbeat: "50ms"),
    nodes: 5,
    topology: Spread(zones: ["a", "b", "c"]),
    network: (latency: Uniform("1ms..10ms"), loss: 0.01),
    workload: Register(clients: 3, rate_per_second: 50, keys: 4),
    mechanisms: [Retry, Idempotency],
    faults: [
        (id: "cut", at: "5s", until: "8s", fault: Partition(kind: Complete, isolate: Leader)),
    ],
    expect: [Held("election safety"), Held("linearizable"), Deviation("two leaders")],
    until: "12s",
)
"#;

/// Runs the program.
pub fn faultlab(arguments: &[&str]) -> Output {
    let mut command = Command::new(env!("CARGO_BIN_EXE_faultlab"));
    command.args(arguments).stdin(Stdio::null()).output().expect("the program starts")
}

/// Each subcommand with its flags. `!` marks a flag that takes no value.
const COMMANDS: &[(&str, &str)] = &[
    ("lab", "seed"),
    ("learn", ""),
    ("replay", ""),
    ("run", "seed until json! trace history"),
    ("check", "seed"),
    ("render", "at size seed theme svg"),
    ("experiment", "set trials seed json!"),
    ("matrix", "protocol demand seeds seed threads json!"),
    ("lattice", "trials seed json!"),
    ("experiments", "json!"),
    ("lessons", "json!"),
    ("protocols", "json!"),
    ("classes", "json!"),
    ("mechanisms", "json!"),
    ("scenarios", "json!"),
    ("completions", ""),
    ("man", ""),
];

#[test]
fn subcommands_and_flags_keep_their_names() {
    let program = command_line();
    for (name, flags) in COMMANDS {
        let command = program.find_subcommand(name).unwrap_or_else(|| panic!("no `{name}`"));
        for flag in flags.split_whitespace() {
            let long = flag.trim_end_matches('!');
            let mut known = command.get_arguments();
            let found = known.find(|known| known.get_long() == Some(long));
            let found = found.unwrap_or_else(|| panic!("`{name}` has no --{long}"));
            let takes = found.get_action().takes_values();
            assert_eq!(takes, !flag.ends_with('!'), "{name} --{long}");
        }
    }
}

/// Command lines that scripts may contain must still parse.
#[test]
fn arguments_keep_their_form() {
    for line in [
        "",
        "lab",
        "lab raft --seed 7",
        "learn",
        "learn fault-error-failure",
        "replay FL3-x",
        "run leader-crash --seed 7 --until 60s --json --trace t.jsonl --history h.jsonl",
        "check",
        "check a.ron folder --seed 2",
        "render leader-crash --at 5.3s --size 120x36 --theme light --svg picture.svg",
        "experiment raft-election --set timeout_ms=150..155 --set servers=5 --trials 1000 --json",
        "matrix --protocol raft --demand survive --seeds 100 --seed 1 --threads 2 --json",
        "lattice --trials 3 --json",
        "protocols",
        "protocols pbft --json",
        "completions bash",
        "man run",
        "help run",
        "--help",
        "--version",
    ] {
        let words = ["faultlab"].into_iter().chain(line.split_whitespace());
        if let Err(error) = command_line().try_get_matches_from(words) {
            assert!(!error.use_stderr(), "faultlab {line}: {error}");
        }
    }
}

#[test]
fn the_exit_code_reports_the_result() {
    let folder = tempfile::tempdir().expect("a folder for the test");
    let file = |name: &str, text: &str| {
        let path = folder.path().join(name);
        std::fs::write(&path, text).expect("it can be written");
        path.display().to_string()
    };
    let good = file("good.ron", CUT_OFF);
    let other =
        file("other.ron", &CUT_OFF.replace("Deviation(\"two leaders\")", "Held(\"two leaders\")"));
    let bad = file("bad.ron", &CUT_OFF.replace("nodes: 5", "nodes: 0"));
    for (arguments, code) in [
        (&["run", &good][..], 0),
        (&["check", &good], 0),
        (&["run", &other], 1),
        (&["check", &other, &good], 1),
        (&["run", &bad], 2),
        (&["check", &other, &bad], 2),
        (&["run", "no-such-scenario"], 2),
        (&["experiment", "no-such-experiment"], 2),
        (&["--version"], 0),
    ] {
        let output = faultlab(arguments);
        let said = String::from_utf8_lossy(&output.stderr);
        assert_eq!(output.status.code(), Some(code), "{arguments:?}: {said}");
        assert_eq!(said.is_empty(), code != 2, "{arguments:?}: {said}");
        assert!(!said.contains("panicked"), "{arguments:?}: {said}");
    }
    let said = faultlab(&["check", &good]).stdout;
    assert_eq!(String::from_utf8_lossy(&said), format!("{good}: ok\n"));
}
