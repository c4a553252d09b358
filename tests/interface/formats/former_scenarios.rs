//! Tests that a change to a built-in scenario does not fail the files that were written for it.

use crate::scratch::Scratch;

const INCIDENT: &str = include_str!("../../stored/incidents-0.3.0/facebook-2021.ron");

/// At 21:10, the routes are coming back. In release 0.3.0 they were still gone.
const STEP: &str = r#"setup: ["run 340s"], cast: [Place("dns", [("routes", "routes")])]"#;

/// Writes a file with a scenario and a claim.
type Writer = fn(&str, &str) -> String;

fn lesson(scenario: &str, claim: &str) -> String {
    format!(
        r#"Lesson(version: 3, title: "t", goal: "g", minutes: 2, sources: ["s"], seed: 2,
        scenario: {scenario}, steps: [({STEP}, beats: [Say(text: "Count [the routes]({claim}).")])])"#
    )
}

fn talk(scenario: &str, claim: &str) -> String {
    format!(
        r#"Talk(version: 2, title: "t", goal: "g", seed: 2, scenario: {scenario}, slides: [
        (name: "s", {STEP}, caption: "Count [the routes]({claim}).", notes: "n", duration: "1m")])"#
    )
}

#[test]
#[ignore = "slow"]
fn a_claim_about_a_former_scenario_only_warns_and_a_false_one_fails() {
    let (gone, never) = ("dns.routes = 0 of 12", "dns.routes > 12");
    let cases: [(Writer, &[&str]); 3] = [
        (lesson, &["check", "mine.ron"]),
        (talk, &["check", "mine.ron"]),
        (talk, &["present", "mine.ron", "--check"]),
    ];
    let scratch = Scratch::new();
    for (file, command) in faultlab_support::share(cases) {
        let check = |scenario, claim| scratch.write("mine.ron", file(scenario, claim)).run(command);
        let warned = check(r#"Named("facebook-2021")"#, gone);
        assert!(warned.code == Some(0) && warned.err.contains("facebook-2021@0.3.0"), "{warned:?}");
        let pinned = check(r#"Named("facebook-2021@0.3.0")"#, gone);
        assert!(pinned.code == Some(0) && !pinned.err.contains("passes only"), "{pinned:?}");
        assert_ne!(check(r#"Named("facebook-2021")"#, never).code, Some(0));
        assert_ne!(check(r#"Named("facebook-2021@0.4.0")"#, gone).code, Some(0));
    }
}

#[test]
fn an_unknown_release_is_refused() {
    let text = lesson(r#"Named("facebook-2021@3")"#, "dns.routes");
    let error =
        faultlab_course::lessons::read_lesson("mine.ron", &text).expect_err("there is none");
    assert!(error.message.contains("isn't a release") && error.expected.contains("0.3.0"));
}

#[test]
#[ignore = "slow"]
fn an_incident_of_release_0_3_keeps_its_results() {
    let output = Scratch::new().write("mine.ron", INCIDENT).run(&["check", "mine.ron"]);
    assert_eq!((output.code, output.err.as_str()), (Some(0), ""));
}
