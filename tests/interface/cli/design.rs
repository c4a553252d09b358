//! Tests of `faultlab design`, and of the SLOs of register workloads that it relies on.

use serde_json::Value;

use super::commands::{ends, file, refused, unwrapped};

fn test(settings: &[&str], code: i32) -> String {
    ends(&[&["design", "first-cluster", "--set"], settings].concat(), code)
}

#[test]
#[ignore = "slow"]
fn only_a_design_that_survives_within_budget_exits_with_zero() {
    assert!(test(&["replicas=3", "retries=on"], 0).contains("PASSED"));
    assert!(test(&["replicas=5", "--set", "retries=ON"], 1).contains("OVER BUDGET"));
    let defeat = test(&["replicas=2, retries=on"], 1);
    assert!(defeat.contains("DEFEATED") && defeat.contains("leave 1 of 2 nodes"), "{defeat}");
    let token = defeat.split_whitespace().find(|word| word.starts_with("FL3-")).expect("a token");
    let run: Value = serde_json::from_str(&ends(&["run", token, "--json"], 1)).expect("JSON");
    assert!(run["parted_by_us"].is_null() && run["faults"].as_array().expect("a list").len() == 1);
}

#[test]
#[ignore = "slow"]
fn unknown_names_list_the_valid_ones() {
    let list = ends(&["design", "--list"], 0);
    let names: Vec<&str> = list
        .lines()
        .filter_map(|line| line.split(' ').next())
        .filter(|it| !it.is_empty())
        .collect();
    assert_eq!(names.len(), 9, "{list}");
    for name in names {
        assert!(ends(&["design", name, "--list"], 0).contains("invented"));
    }
    let error = |arguments: &[&str]| unwrapped(&refused(&[&["design"], arguments].concat()));
    assert!(error(&["zone", "--list"]).contains("`zones`"));
    assert!(error(&["first-cluster", "--set", "nodes=3"]).contains("`replicas`, `retries`"));
    for setting in ["retries=yes", "retries", "retries="] {
        assert!(error(&["first-cluster", "--set", setting]).contains("`off`, `on`"));
    }
}

/// Returns a cluster that has no quorum from 4 s on, with this `slo`.
fn outage(name: &str, slo: &str) -> String {
    let text = format!(
        r#"Scenario(title: "Outage", protocol: Raft(), nodes: 3,
        workload: Register(rate_per_second: 40, start: "1s"),
        faults: [(id: "down", at: "4s", fault: CrashStop(node: Nodes(["n1", "n2"])))],
        slo: {{{slo}}}, until: "12s")"#
    );
    file(&format!("{name}.ron"), &text).to_str().expect("a plain name").to_owned()
}

#[test]
#[ignore = "slow"]
fn a_register_workload_is_judged_by_the_requests_of_its_window() {
    let cases = [
        (r#""all": (success: 100%, within: "1s", window: "2s..3.5s")"#, 0),
        (r#""writes": (success: 100%, within: "1us", window: "1.5s..3.5s")"#, 1),
        (r#""all": (success: 1%, window: "5s..7s")"#, 1),
        (r#""all": (success: 40%, window: "2s..6s")"#, 0),
        (r#""all": (success: 65%, window: "2s..6s")"#, 1),
        (r#""calm": (requests: "all", goodput: 25, window: "2s..4s")"#, 0),
        (r#""calm": (requests: "c1", goodput: 35, window: "2s..4s")"#, 1),
        (r#""reads": (success: 90%)"#, 1),
    ];
    for (slo, code) in cases {
        let path = outage("register-slo", slo);
        ends(&["check", &path], code);
        ends(&["run", &path], code);
        for arguments in [&["run", &path, "--json"][..], &["run", &path, "--json", "--seeds", "2"]]
        {
            let run: Value = serde_json::from_str(&ends(arguments, code)).expect("JSON");
            assert_eq!(run["slo"][0]["met"], code == 0, "{slo}: {}", run["slo"]);
        }
    }
}

#[test]
fn an_objective_that_cannot_be_judged_is_refused() {
    let cases = [
        (r#""all": (goodput: 5)"#, "needs a period"),
        (r#""all": (success: 5%, window: "2s..13s")"#, "the run ends before"),
        (r#""all": (p99: "1s", within: "1s")"#, "limits nothing"),
        (r#""c99": (success: 5%)"#, "`writes`"),
    ];
    for (slo, expected) in cases {
        let error = unwrapped(&refused(&["check", &outage("register-mistake", slo)]));
        assert!(error.contains(expected), "{error}");
    }
}

#[cfg(unix)]
#[test]
#[ignore = "slow"]
fn the_best_cost_is_there_after_a_restart() {
    use crate::pty::Pty;
    let folder = tempfile::tempdir().expect("a folder for the test");
    let data = [("FAULTLAB_DATA", folder.path().to_str().expect("a plain name"))];
    let start =
        |arguments: &[&str]| Pty::start(env!("CARGO_BIN_EXE_faultlab"), arguments, &data, (80, 24));
    let mut first = start(&["design", "first-cluster"]);
    let right = "\x1b[C";
    let design = format!("{}j{right}\r", right.repeat(3));
    for (seen, keys) in
        [("WHICH FAILURE", "1"), ("[x]", "\r"), ("✓", "\r"), ("YOUR DESIGN", &design)]
    {
        first.wait_text(seen);
        first.send(keys);
    }
    first.wait_text("PASSED");
    first.signal("KILL");
    start(&["design"]).wait_text("✓ 42, par 32");
}
