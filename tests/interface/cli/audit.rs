//! Tests of `faultlab audit`: its report, JSON, replay tokens, exit codes and errors.

use serde_json::Value;

use super::commands::{ends, faultlab, file, refused, unwrapped};
use super::output_width::fitting;

/// Writes a scenario file for a blog's service graph, and returns its path. The graph has an
/// optional dependency without a timeout, which `faultlab audit` must report. The file also has a
/// fault and an expectation, which the audit must ignore.
fn blog(name: &str, slo: &str) -> String {
    let text = format!(
        r#"Scenario(
            title: "A blog",
            protocol: Mesh({{
                "readers": (rate: "5/s", depends_on: {{"pages": (timeout: "2s")}}),
                "pages": (service_time: "5ms", depends_on: {{"comments": (optional: true)}}),
                "comments": (service_time: "5ms"),
            }}),
            faults: [(id: "own", at: "1s", fault: Kill(node: Node("pages")))],
            expect: [Violated("served")],
            {slo}
        )"#
    );
    file(&format!("{name}.ron"), &text).to_str().expect("a plain name").to_owned()
}

fn audit_json(arguments: &[&str], code: i32) -> Value {
    let arguments = [&["audit", "--json"], arguments].concat();
    serde_json::from_str(&ends(&arguments, code)).expect("one JSON object")
}

#[test]
#[ignore = "slow"]
fn the_report_names_the_optional_dependency_and_its_fix() {
    let text = unwrapped(&fitting(&["audit", &blog("audit-text", "")]));
    for phrase in [
        "SLO (default, since the file has none) success ≥ 99%, p99 ≤ 1 s, recovery ≤ 30 s for all",
        "Without a fault: 0% lost",
        "although pages → comments is optional",
        "--set \"pages.comments.timeout=",
        "No change that was tried meets the SLO",
        "The SLO is missed with 4 of 8 faults",
    ] {
        assert!(text.contains(phrase), "`{phrase}` is not in {text}");
    }
}

#[test]
#[ignore = "slow"]
fn a_printed_fix_passes_the_audit_and_a_token_reproduces_its_row() {
    let path = blog("audit-json", "");
    let arguments = [path.as_str(), "--service", "comments"];
    let report = audit_json(&arguments, 1);
    assert_eq!(report, audit_json(&arguments, 1));
    let rows = report["rows"].as_array().expect("a list");
    assert_eq!((rows.len(), &rows[0]["id"]), (4, &Value::from("comments:hang")));
    let exit_code = |row: &Value| {
        faultlab(&["run", row["token"].as_str().expect("a token"), "--no-explain"]).status.code()
    };
    assert_eq!([&rows[0], &rows[1]].map(exit_code), [Some(1), Some(0)]);
    let fix = rows[0]["fix"]["set"][0].as_str().expect("a setting");
    assert_eq!(audit_json(&[&arguments[..], &["--set", fix]].concat(), 0)["met"], true);
}

#[test]
#[ignore = "slow"]
fn the_documented_transcript_is_current() {
    let page = include_str!("../../../docs/audit.md");
    let block = page.split("```console\n$ faultlab ").nth(1).expect("a transcript");
    let block = block.split("```").next().expect("its end");
    let (command, output) = block.split_once('\n').expect("a command and its output");
    assert_eq!(ends(&command.split(' ').collect::<Vec<_>>(), 1), output);
}

#[test]
fn a_baseline_that_misses_the_slo_is_reported_and_gets_no_fixes() {
    let path = blog("audit-baseline", r#"slo: {"all": (p99: "5ms")},"#);
    let text = unwrapped(&ends(&["audit", &path, "--service", "comments"], 1));
    assert!(text.contains("already missed without a fault: all p99 is "), "{text}");
    assert!(!text.contains("--set") && !text.contains("default"), "{text}");
}

#[test]
#[ignore = "slow"]
fn bad_input_is_refused_with_what_was_expected() {
    let path = blog("audit-errors", "");
    for (arguments, phrase) in [
        (&["steady"][..], "`steady` is not a service graph"),
        (&[&path, "--service", "coments"], "did you mean `comments`?"),
        (&[&path, "--service", "readers"], "expected pages or comments"),
        (&[&path, "--open", "9"], "there is no row 9; expected 1 to 8"),
        (&[&path, "--open", "pages:hung"], "did you mean `pages:hang`?"),
        (&[&path, "--duration", "2h"], "from 1s to 30m"),
        (&[&path, "--error-rate", "15"], "such as 25%"),
        (&[&path, "--set", "readers.rate=9000/s", "--duration", "30m"], "is too heavy"),
    ] {
        let error = refused(&[&["audit"], arguments].concat());
        assert!(error.contains(phrase), "{arguments:?}: {error}");
    }
}
