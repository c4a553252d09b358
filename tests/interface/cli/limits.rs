//! Tests of the command line's resource limits, progress display, handling of closed pipes and
//! error messages.

use std::process::{Command, Stdio};

use super::commands::{ends, file, json, refused, unwrapped};

const PROGRAM: &str = env!("CARGO_BIN_EXE_faultlab");

fn write(name: &str, text: &str) -> String {
    file(name, text).display().to_string()
}

#[track_caller]
fn assert_refused(arguments: &[&str], phrase: &str) {
    let message = unwrapped(&refused(arguments));
    assert!(message.contains(phrase), "{arguments:?}: {message}");
}

fn graph(name: &str, services: &str, until: &str) -> String {
    write(
        name,
        &format!(r#"Scenario(title: "t", protocol: Mesh({{{services}}}), until: "{until}")"#),
    )
}

#[test]
#[ignore = "slow"]
fn a_closed_pipe_keeps_the_exit_code_of_a_failure() {
    let path = write(
        "pipe.ron",
        r#"Scenario(title: "t", protocol: Raft(), nodes: 3, until: "2s",
            expect: [Violated("election safety")])"#,
    );
    for command in ["run", "check"] {
        let (reader, writer) = std::io::pipe().expect("a pipe");
        drop(reader);
        let mut program = Command::new(PROGRAM);
        let status = program.args([command, &path]).stdout(writer).stderr(Stdio::null()).status();
        assert_eq!(status.expect("it starts").code(), Some(1), "{command}");
    }
}

#[cfg(unix)]
#[test]
fn a_command_that_has_not_finished_shows_its_progress_on_a_terminal() {
    // Nothing reads the trace, so the run cannot finish however fast the machine is.
    let script = r#""$0" run steady --until 100s --trace /dev/stdout | sleep 600"#;
    let pty = crate::pty::Pty::start("/bin/sh", &["-c", script, PROGRAM], &[], (80, 24));
    pty.wait_text(" s] ");
}

#[test]
#[ignore = "slow"]
fn a_steady_run_that_will_exceed_the_event_limit_is_refused() {
    let arguments = ["run", "mesh-steady", "--set", "users.calls=1000/s", "--set", "until=1h"];
    assert_refused(&arguments, "would reach the limit of 20,000,000 events");
}

#[test]
#[ignore = "slow"]
fn a_large_cluster_is_refused_from_samples() {
    // `steady` starts with a storm of elections, and nothing at all happens in `swim`.
    for scenario in ["steady", "swim"] {
        assert_refused(&["run", scenario, "--until", "1h", "--set", "nodes=1000"], "within about");
    }
}

#[test]
fn every_command_refuses_too_many_requests_without_a_run() {
    let path = write(
        "requests.ron",
        r#"Scenario(title: "t", protocol: Paxos(), nodes: 3, until: "1h",
            workload: Register(rate_per_second: 9000),
            faults: [(id: "f", at: "1s", fault: CrashStop(node: All))])"#,
    );
    let page = "https://example.org/";
    let url = ends(&["link", &path, "--page", page], 0);
    let token = url.trim().split_once('#').expect("a fragment").1;
    for arguments in [
        &["run", &path][..],
        &["run", &path, "--seeds", "9"],
        &["check", &path],
        &["sweep", &path, "--set", "rate_per_second=5000,9000"],
        &["link", &path, "--at", "1h", "--page", page],
        &["run", token],
        &["link", token, "--at", "1h", "--page", page],
    ] {
        assert_refused(arguments, "with its 32,396,400 requests alone");
    }
}

#[test]
#[ignore = "slow"]
fn the_limits_of_a_service_graph_name_what_is_counted() {
    assert_refused(&["run", "mesh-pool", "--set", "api.copies=1000"], "1,003 instances in total");
    let caller = |number| format!(r#""u{number}": (calls: "1/s", needs: {{"db": ()}}), "#);
    let services = (0..2_001).map(caller).collect::<String>() + r#""db": ()"#;
    assert_refused(&["check", &graph("callers.ron", &services, "1s")], "2,001 traffic sources");
}

#[test]
fn a_cycle_is_refused_only_if_one_kind_of_request_goes_all_the_way_round() {
    let services = |a: &str| {
        format!(
            r#""users": (calls: "5/s", asks: {{"loop": 0.5}}, needs: {{"a": ()}}),
            "a": (needs: {{"b": ()}}{a}),
            "b": (needs: {{"a": (times: 0)}}, kinds: {{"loop": (times: {{"a": 1}})}})"#
        )
    };
    let cycle = graph("kind-cycle.ron", &services(""), "1s");
    assert_refused(&["check", &cycle], "cycle for `loop` requests: a → b → a");
    let broken = services(r#", kinds: {"loop": (times: {"b": 0})}"#);
    ends(&["check", &graph("kind-no-cycle.ron", &broken, "1s")], 0);
}

#[test]
#[ignore = "slow"]
fn the_peak_rate_of_a_steady_run_is_its_baseline_however_long_it_lasts() {
    for until in ["3s", "14500ms"] {
        let services = r#""users": (calls: "100/s", needs: {"db": ()}), "db": ()"#;
        let run = json(&["run", &graph("peak.ron", services, until), "--json", "--no-explain"]);
        let [usual, most] = ["usual", "most"].map(|it| run["calls"][0][it].as_f64().expect("rate"));
        assert!((0.95..1.15).contains(&(most / usual)), "{until}: {usual}, {most}");
    }
}

#[test]
#[ignore = "slow"]
fn a_sweep_says_which_values_violate_nothing_and_why_a_range_is_wrong() {
    let text = ends(&["sweep", "mesh-pool", "--set", "api.db.pool=5,30,40", "--seeds", "1"], 0);
    assert!(text.contains("No run violated a guarantee with 18 to 40."), "{text}");
    for (range, phrase) in [
        ("40..5", "is reversed"),
        ("5..40 step 0", "the step of `5..40 step 0` is zero"),
        ("1..1000 step 1", "expands to 1,000 values"),
    ] {
        assert_refused(&["sweep", "mesh-pool", "--set", &format!("api.db.pool={range}")], phrase);
    }
}

fn lesson_with_scene(nodes: u16, scene_nodes: u16) -> String {
    let text = format!(
        r#"Lesson(title: "t", goal: "Nothing.", minutes: 1, sources: ["none"], seed: 1,
        scenario: Inline(title: "t", protocol: Raft(), nodes: {nodes}),
        beats: [
            Quiz(name: "q", question: "Does it go on?",
                scene: (scenario: Inline(title: "t", protocol: Raft(), nodes: {scene_nodes}),
                    seed: 1, at: "2s",
                    faults: [(id: "f", at: "1s", fault: CrashStop(node: Node("n5")))]),
                options: [Right(text: "Yes.", why: "A majority is left."),
                    Wrong(text: "No.", misconception: "all are needed", reply: "It does.")]),
            End(can: "count"),
        ])"#
    );
    write(&format!("scene-{nodes}.ron"), &text)
}

#[test]
#[ignore = "slow"]
fn the_faults_of_a_scene_are_checked_against_its_own_scenario() {
    ends(&["check", &lesson_with_scene(3, 5)], 0);
    assert_refused(&["check", &lesson_with_scene(5, 3)], "there is no node `n5`");
}

#[test]
fn link_uses_the_seed_and_the_clock_of_an_incident() {
    let link = |arguments: &[&str]| {
        let url = ends(&[&["link", "--page", "https://example.org/"], arguments].concat(), 0);
        url.trim().split_once('#').expect("a fragment").1.to_owned()
    };
    // The incident's seed is 2, and each simulated second is one minute from 15:30 UTC.
    let baseline = link(&["facebook-2021", "--at", "1s", "--seed", "2"]);
    assert_eq!(link(&["facebook-2021", "--at", "1s"]), baseline);
    assert_eq!(link(&["facebook-2021", "--at", "15:31"]), baseline);
    assert_eq!(link(&[&baseline, "--at", "15:31"]), baseline);
    assert_ne!(link(&["facebook-2021", "--at", "1s", "--seed", "1"]), baseline);
    let not_an_incident = ["link", "steady", "--at", "15:31", "--page", "https://example.org/"];
    assert_refused(&not_an_incident, "only incidents have");
}

#[test]
fn link_asks_for_the_unit_of_a_scenarios_time() {
    assert_refused(&["link", "steady", "--at", "5", "--page", "https://example.org/"], "no unit");
}

#[test]
fn link_applies_or_refuses_every_option() {
    let link = |arguments: &[&str]| {
        let url = ends(&[&["link", "--page", "https://example.org/"], arguments].concat(), 0);
        url.trim().split_once('#').expect("a fragment").1.to_owned()
    };
    let (early, late) = (link(&["steady", "--at", "1s"]), link(&["steady", "--at", "3s"]));
    assert_eq!(link(&[&late, "--at", "1s"]), early);
    let page = ["link", "--page", "https://example.org/"];
    assert_refused(&[&page[..], &[&late, "--seed", "9"]].concat(), "has its own seed");
    let (built_in, own) = (faultlab_lessons::LESSONS[0].0, lesson_with_scene(7, 7));
    assert_refused(
        &[&page[..], &[built_in, "--at", "1s"]].concat(),
        "cannot be used with a lesson",
    );
    assert_refused(&[&page[..], &[&own]].concat(), "only built-in lessons have a link");
}
