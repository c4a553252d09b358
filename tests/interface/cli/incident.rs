//! Command-line tests of incident files: the template for a new one, error reports for invalid
//! ones, and running a built-in one.

use super::commands::{ends, faultlab, file, json, refused, unwrapped};
use super::output_width::fitting;

const TEMPLATE: &str = include_str!("../../../assets/start/incident.ron");

/// Writes a copy of the incident template with `from` replaced by `to`. Returns its path and the
/// number of the changed line.
fn changed(name: &str, from: &str, to: &str) -> (String, usize) {
    let line =
        TEMPLATE.lines().position(|line| line.contains(from)).expect("it is in the template");
    (file(name, &TEMPLATE.replacen(from, to, 1)).display().to_string(), line + 1)
}

#[test]
#[ignore = "slow"]
fn every_command_accepts_a_new_incident() {
    let path = file("new-incident.ron", "");
    std::fs::remove_file(&path).expect("it was just written");
    let path = path.to_str().expect("a plain name");
    ends(&["new", "incident", path], 0);
    assert!(ends(&["check", path], 0).ends_with("ok\n"));
    let report = unwrapped(&ends(&["run", path, "--until", "09:21"], 0));
    assert!(report.contains("09:20 timing fault") && !report.contains("omission"), "{report}");
    assert_eq!(json(&["run", path, "--json"])["incident"]["steps"][2]["class"], "omission");
    assert!(report.contains("Queries become slow*") && !report.contains("chosen"), "{report}");
    let talk = unwrapped(&ends(&["present", path, "--check"], 0));
    assert!(
        talk.contains("The database responds, but late") && talk.contains("The assumed pools"),
        "{talk}"
    );
    let rows = &json(&["experiment", path, "--trials", "2", "--json"])["rows"];
    assert!(rows[0]["lost_percent"].as_f64() > Some(30.0), "{rows}");
    assert_eq!((&rows[1]["change"], &rows[1]["outage_min"]), (&"larger pools".into(), &0.0.into()));
    let handout = ends(&["handout", path], 0);
    assert!(handout.contains("a simulation") && handout.contains("Assumed: all rates"));
    assert!(
        handout.contains("| 09:20 | Queries become slow | | |") && handout.contains("DATABASE")
    );
}

#[test]
fn a_mistake_is_reported_at_its_line() {
    let mistakes = [
        (r#"Served("users")"#, r#"Served("db")"#, "`db` isn't a client"),
        (r#"Instances("api", Overloaded)"#, r#"Instances("apy", Overloaded)"#, "isn't a service"),
        (r#"when: Fault("slow"), class"#, r#"when: After("errors"), class"#, "an earlier step"),
        (r#"because: ["pools"]"#, r#"because: ["pool"]"#, "`pool` isn't an earlier step"),
        (r#"at: "09:22""#, r#"at: "9.22""#, "isn't a time"),
        (r#"at: "09:20""#, r#"at: "12:00""#, "12:00 is outside the incident"),
        ("{running} running", "{runing} running", "`runing` isn't a gauge"),
        ("api.db.pool = 50", "api.db.pol = 50", "pol"),
        (r#"service_time: "20ms""#, r#"startup: "1s..5s""#, "restore_delay"),
        ("class: Timing", "class: Slowness", "Slowness"),
        (r#"second_is: "1m""#, r#"second_is: "0s""#, "whole number of seconds"),
        (r#"proposed_by: "Post-mortem""#, r#"proposed_by: "Ops""#, "`Ops` isn't a source"),
        (r#"Heal("slow")"#, r#"Heal("slwo")"#, "`slwo` isn't a fault of the scenario"),
        (r#"Heal("slow")"#, r#"Undo("db")"#, "`db` isn't a service with a `command`"),
        (r#"Heal("slow")"#, r#"Actions(["index"])"#, "`index` isn't an action"),
        (r#"figure: "outage_min""#, r#"figure: "outage""#, "`outage` isn't a figure"),
        ("no_repair: [(", r#"no_repair: [(when: Fault("slow"), "#, "no default case"),
    ];
    for (from, to, message) in mistakes {
        let (path, line) = changed("wrong-incident.ron", from, to);
        let error_text = refused(&["check", &path]);
        assert!(
            error_text.contains(message) && error_text.contains(&format!(".ron:{line}:")),
            "{to}: {error_text}"
        );
    }
}

#[test]
#[ignore = "slow"]
fn check_fails_if_the_run_misses_what_is_documented() {
    let holds = r#"Holds(at: "09:05", when: Below("served", 0.5))"#;
    let misses = [
        (r#"at: "09:20""#, r#"at: "09:21""#, "the step `slow` appears at 09:20"),
        ("api.db.pool = 50", "api.db.pool = 11", "`larger pools` has another result"),
        ("is: 40, within: 3", "is: 60, within: 3", "`outage_min` is 4"),
        (r#"at: "09:40", is: 0.0"#, r#"at: "09:40", is: 0.5"#, "expected 50% ± 10%"),
        (r#"Figure(name: "outage_min", is: 40, within: 3)"#, holds, "100% at 09:05"),
        (r#"when: Above("exhausted", 0), class"#, r#"when: Above("exhausted", 2), class"#, "never"),
    ];
    for (from, to, message) in misses {
        let output = faultlab(&["check", &changed("missed-incident.ron", from, to).0]);
        let error_text = unwrapped(&String::from_utf8_lossy(&output.stderr));
        assert!(
            output.status.code() == Some(1) && error_text.contains(message),
            "{to}: {error_text}"
        );
    }
}

#[test]
#[ignore = "slow"]
fn each_figure_of_facebook_has_one_value() {
    let report = unwrapped(&ends(&["run", "facebook-2021"], 0));
    assert!(report.contains("Seed 2, chosen") && report.contains("Meta; time: Kentik"), "{report}");
    assert!(report.contains("DNS outage 5 h 30 min") && report.contains("resolver load 30×"));
    // `faultlab run` and `faultlab experiment` must report the same figures, although the first
    // computes them from a `Session` and the second from a `Rerun`.
    let figures = ["user-minutes lost: ", "service outage: "].map(|label| {
        let value = report.split_once(label).expect("the summary has it").1;
        value.split([';', 'F']).next().unwrap_or_default().trim()
    });
    let table = unwrapped(&fitting(&["experiment", "facebook-2021", "--trials", "1"]));
    let row = format!("replay (seed 2) {} 5 h 30 min {} no 30×", figures[0], figures[1]);
    assert!(table.contains(&row), "{row} in {table}");
}

#[test]
fn a_setting_that_only_a_former_revision_has_is_refused() {
    let error = refused(&["run", "facebook-2021", "--set", "flaw.says=Contrary"]);
    assert!(error.contains("there is no setting `says`"), "{error}");
}

#[test]
#[ignore = "slow"]
fn a_repaired_instance_takes_its_startup_time() {
    let graph = r#"Scenario(title: "Repair", until: "60s", protocol: Mesh({
        "users": (rate: "20/s", depends_on: {"db": (timeout: "1s")}),
        "db": (replicas: 2, startup: "20s"),
        "tool": (command: (at: "7s", stops: "db")),
        "ops": (depends_on: {"db": (per_request: 0, timeout: "500ms")},
            health_check: (interval: "1s"), repairs: (after: "2s", by_hand: "0s..0s")),
    }), faults: [(id: "db", at: "59s", fault: Slow(node: Node("db"), by: "1ms"))])"#;
    let path = file("repair.ron", graph).display().to_string();
    // `db.by` belongs to the fault, which has the name of the service.
    let [slow, quick] = ["db.by=2ms", "db.startup=0s"].map(|setting| {
        let report = unwrapped(&ends(&["run", &path, "--set", setting], 0));
        let before = report.split_once(" ok,").expect("it counts requests").0;
        before
            .rsplit(' ')
            .next()
            .and_then(|it| it.replace(',', "").parse::<i32>().ok())
            .expect("a count")
    });
    assert!((340..460).contains(&(quick - slow)), "20 s at 20 requests a second: {quick}, {slow}");
}
