//! The help and the text output of every command fit 100 columns.

use faultlab::testing::command_line;
use faultlab_analysis::experiments;
use faultlab_lab::replay::token;
use faultlab_protocols::{mechanisms, protocols};

use super::commands::{ends, faultlab, file, refused, unwrapped};

/// Runs the program, asserts that every line of its output except replay tokens fits in 100
/// columns, and returns the output.
#[track_caller]
pub fn fitting(arguments: &[&str]) -> String {
    let output = faultlab(arguments);
    let text = String::from_utf8([output.stdout, output.stderr].concat()).expect("text");
    assert!(!text.is_empty() && !text.contains("panicked"), "{arguments:?}: {text}");
    for line in text.lines().filter(|line| !token::is_meant(line.trim())) {
        assert!(line.chars().count() <= 100, "{arguments:?}: {line}");
    }
    text
}

#[test]
#[ignore = "slow"]
fn the_help_of_every_command_fits() {
    fitting(&["--help"]);
    for command in command_line().get_subcommands() {
        for flag in ["-h", "--help"] {
            assert!(fitting(&[command.get_name(), flag]).contains("Usage:"));
        }
    }
}

#[test]
#[ignore = "slow"]
fn lists_and_descriptions_fit() {
    for list in ["experiments", "lessons", "protocols", "classes", "scenarios", "present"] {
        fitting(&[list]);
    }
    fitting(&["mechanisms", "--verbose"]);
    for entry in protocols::PROTOCOLS {
        assert!(fitting(&["protocols", entry.name]).contains("Default settings"));
    }
}

#[test]
#[ignore = "slow"]
fn commands_use_one_term_for_each_concept() {
    for arguments in [
        &["--help"][..],
        &["classes"],
        &["experiments"],
        &["protocols", "mesh"],
        &["lattice", "--trials", "1"],
        &["matrix", "--protocol", "generals", "--verbose"],
        &["sweep", "majority-crash", "--set", "nodes=5,7", "--seeds", "1"],
    ] {
        let text = fitting(arguments);
        for other in
            "algorithm,virtual,fault class,imitate,(byzantine),service mesh,strikes, %".split(',')
        {
            assert!(!text.contains(other), "{arguments:?}: `{other}` in {text}");
        }
    }
    assert!(fitting(&["classes"]).starts_with("The nine failure classes, plus "));
    let mesh = fitting(&["protocols", "mesh"]);
    assert!(mesh.contains("  Audit request  control  `Command?(copies)`"), "{mesh}");
}

#[test]
#[ignore = "slow"]
fn a_parameter_has_a_standard_name_and_keeps_its_name_in_json() {
    let storm =
        |more: &[&str]| ends(&[&["experiment", "raft-storm", "--trials", "1"], more].concat(), 0);
    let text = storm(&["--set", "faults=2"]);
    assert!(text.contains("faults=2 "), "{text}");
    assert_eq!(text, storm(&["--set", "strikes=2"]));
    let json: serde_json::Value =
        serde_json::from_str(&storm(&["--set", "faults=2", "--json"])).expect("JSON");
    assert_eq!(json["parameters"]["strikes"], 2);
}

#[test]
#[ignore = "slow"]
fn errors_fit() {
    let text = r#"Scenario(title: "t", protocol: Raft(), nodes: 3, expect: [Held("luck")])"#;
    let path = file("unknown-property.ron", text);
    for arguments in [
        &["run", "no-such-scenario"][..],
        &["run", "steady", "--set", "nothing=1"],
        &["run", path.to_str().expect("a plain name")],
        &["learn", "no-such-lesson"],
        &["present", "no-such-talk"],
        &["protocols", "no-such-protocol"],
        &["experiment", "no-such-experiment"],
    ] {
        assert!(fitting(arguments).starts_with("error: "), "{arguments:?}");
    }
}

#[test]
#[ignore = "slow"]
fn a_wide_table_is_split_and_keeps_its_columns() {
    let text = fitting(&["experiment", "raft-election", "--trials", "1"]);
    assert!(text.contains("1 trial,") && text.contains("min_ms") && text.contains("max_ms"));
    let cheap = ["messages", "split-vote", "commit-blocking", "flp"];
    for experiment in experiments::all().filter(|one| cheap.contains(&one.name)) {
        assert!(fitting(&["experiment", experiment.name, "--trials", "1"]).contains("seed 1"));
    }
}

#[test]
#[ignore = "slow"]
fn the_matrix_has_one_mark_per_cell_and_a_total() {
    let text = fitting(&["matrix", "--protocol", "generals"]);
    let row = text.lines().find(|line| line.starts_with("generals")).expect("a row");
    assert_eq!(
        row.split_whitespace().count(),
        1 + faultlab_protocols::faults::FAULTS.len(),
        "{text}"
    );
    assert!(text.ends_with(" scenarios: all as expected\n") && !text.contains("generals-v1"));
    assert!(fitting(&["matrix", "--protocol", "generals", "--verbose"]).contains("generals-v1"));
}

#[test]
#[ignore = "slow"]
fn the_lattice_and_a_sweep_fit() {
    let text = fitting(&["lattice", "--trials", "1"]);
    assert!(text.contains("crash-stop ⊂ omission") && text.contains("impossible"), "{text}");
    assert!(unwrapped(&text).contains("no counterexample in 1 run with"), "{text}");
    let sweep = ["sweep", "majority-crash", "--set", "nodes=5,7", "--seeds", "1"];
    assert!(fitting(&sweep).contains("availability"));
}

#[test]
#[ignore = "slow"]
fn one_seed_is_no_evidence_for_a_remedy() {
    let text = fitting(&["effects", "generals", "--seeds", "1"]);
    assert!(text.contains("1 seed per") && text.contains("unsafe runs"), "{text}");
    assert_eq!(text.matches('→').count(), 1, "only the legend has an arrow: {text}");
}

#[test]
fn each_mechanism_has_one_line_and_can_be_looked_up() {
    let list = fitting(&["mechanisms"]);
    let entries = list.lines().skip(1).filter(|line| line.starts_with("  "));
    assert_eq!(entries.count(), mechanisms::all().count(), "{list}");
    let page = ends(&["mechanisms", "idempotency", "key"], 0);
    assert!(page.starts_with("idempotency key\n") && page.contains("raft"), "{page}");
    assert_eq!(page, ends(&["mechanisms", "request id"], 0));
    assert_ne!(ends(&["mechanisms", "backoff"], 0), ends(&["mechanisms", "back-off"], 0));
    assert!(refused(&["mechanisms", "bulkhed"]).contains("did you mean `bulkhead`?"));
}
