//! Tests that long talks and runs end, and of what a rehearsal fails or only warns of.

#![allow(clippy::unwrap_used)]

use serde_json::Value;

use super::commands::{ends, faultlab, file, unwrapped};

const TEMPLATE: &str = include_str!("../../../assets/start/talk.ron");

fn write(name: &str, text: &str) -> String {
    file(&format!("rehearsal-{name}"), text).display().to_string()
}

/// Asserts the exit code, and returns the standard error.
#[track_caller]
fn warnings(arguments: &[&str], code: i32) -> String {
    let output = faultlab(arguments);
    let text = unwrapped(&String::from_utf8_lossy(&output.stderr));
    assert_eq!(output.status.code(), Some(code), "{arguments:?}: {text}");
    text
}

fn script(lines: &[&str]) -> String {
    let lines: Vec<_> = lines.iter().map(|it| format!("    \"{it}\",\n")).collect();
    format!("Scenario(title: \"T\", protocol: Raft(), nodes: 3, script: [\n{}])", lines.concat())
}

fn writes(count: usize) -> String {
    script(&[vec!["n1 times out"], vec!["c1 writes k1 at n1"; count - 1]].concat())
}

fn slides(fields: &[&str]) -> String {
    let slide = |(index, fields)| {
        format!("(name: \"s{index}\", caption: \"C\", notes: \"N\", duration: \"1m\", {fields}),\n")
    };
    let slides: String = fields.iter().enumerate().map(slide).collect();
    format!(
        "Talk(version: 2, title: \"T\", goal: \"G\", \
         scenario: Inline(title: \"T\", protocol: Raft(), nodes: 3), slides: [\n{slides}])"
    )
}

fn older_talk(fields: &str) -> String {
    format!(
        "Talk(title: \"T\", goal: \"G\", runs: [(name: \"r\", scenario: Named(\"steady\"), seed: 1)], \
         steps: [(name: \"s\", run: \"r\", at: \"1s\", notes: \"N\", duration: \"1m\", {fields})])"
    )
}

/// Renders within an address space of 500 MB, and returns the file.
#[cfg(target_os = "linux")]
fn render_in_bounds(name: &str, arguments: &[&str]) -> String {
    let (path, option) = (write(name, ""), format!("--{}", name.rsplit('.').next().unwrap()));
    let mut command = std::process::Command::new("sh");
    command.args(["-c", "ulimit -v 500000 && exec \"$@\"", "sh", env!("CARGO_BIN_EXE_faultlab")]);
    let output = command.arg("render").args(arguments).args([&option, &path]).output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    std::fs::read_to_string(path).unwrap()
}

#[test]
#[ignore = "slow"]
fn sixty_slides_are_rehearsed() {
    let mut fields = vec!["play: [\"c1 writes k1 at n1\"]"; 60];
    fields[0] = "setup: [\"n1 times out\"], cast: [All([Role])]";
    let (talk, script) = (write("60.ron", &slides(&fields)), write("60-lines.ron", &writes(60)));
    for path in [&talk, &script] {
        assert!(ends(&["present", path, "--check"], 0).ends_with("no problems found\n"));
    }
    for seed in ["2", "3"] {
        assert_eq!(warnings(&["check", &talk, "--seed", seed], 0), "");
    }
}

#[test]
#[ignore = "slow"]
#[cfg(target_os = "linux")]
fn a_long_animation_stops_at_its_end() {
    let cast = render_in_bounds("long.cast", &["leader-crash", "--to", "200s"]);
    let last: Value = serde_json::from_str(cast.lines().last().unwrap()).unwrap();
    assert!((15.0..20.0).contains(&last[0].as_f64().unwrap()), "{last}");
}

#[test]
#[ignore = "slow"]
#[cfg(target_os = "linux")]
fn one_slide_of_a_long_script_needs_little_memory() {
    let path = write("900-lines.ron", &writes(900));
    assert!(render_in_bounds("one.svg", &[&path, "--at", "700"]).contains("700 of 900"));
}

#[test]
#[ignore = "slow"]
fn a_script_that_outlasts_its_run_is_refused() {
    let path = write("hours.ron", &script(&["wait 1h"; 50]));
    assert!(warnings(&["present", &path, "--check"], 1).contains("the run ends before this line"));
}

#[test]
#[ignore = "slow"]
fn what_depends_on_the_screen_is_a_warning_and_what_depends_on_the_run_an_error() {
    let pointing =
        |target: &str| TEMPLATE.replacen("it](c1.result = ok)", &format!("it]({target})"), 1);
    let long = "word ".repeat(200);
    for (text, code, says) in [
        (older_talk("caption: \"Entry 777.\""), 0, "mentions 777"),
        (older_talk(&format!("caption: \"{long}\"")), 0, "lines"),
        (older_talk("caption: \"C\", verdict: \"NO QUORUM\""), 1, ""),
        (pointing("'no such words'"), 0, "not on the screen"),
        (pointing("n1.state"), 0, "not on the screen"),
        (TEMPLATE.replacen("[It succeeds]", "[Healthy]", 1), 0, "gives the answer away"),
        (TEMPLATE.replacen("[It succeeds]", &format!("[{long}]"), 1), 0, "does not fit"),
        (pointing("n9"), 1, ""),
        (pointing("n1.disk"), 1, ""),
        (pointing("c1.result = waiting"), 1, ""),
    ] {
        let path = write("screen.ron", &text);
        for arguments in [&["check", &path][..], &["present", &path, "--check"]] {
            let warned = warnings(arguments, code);
            assert!(
                warned.contains(says) && (code == 1 || warned.starts_with("warning")),
                "{warned}"
            );
        }
    }
}

#[test]
#[ignore = "slow"]
fn a_line_that_does_nothing_fails_the_rehearsal_and_is_a_warning_elsewhere() {
    let lines = ["n1 times out", "c1 writes k1 at n1", "drop AppendEntries n3 -> n1"];
    let (path, svg) = (write("idle.ron", &script(&lines)), write("idle.svg", ""));
    let sound = write("sound.ron", &script(&lines).replace("n3 -> n1", "n1 -> n3"));
    for (arguments, code) in [
        (&["present", "--check"][..], 1),
        (&["handout"], 0),
        (&["render", "--at", "1", "--svg", &svg], 0),
        (&["render", "--at", "1s", "--svg", &svg], 0),
        (&["sweep", "--set", "loss=0%,1%", "--seeds", "1"], 0),
        (&["run", "--seeds", "2"], 0),
        (&["run", "--json"], 0),
    ] {
        let warned = warnings(&[arguments, &[&path]].concat(), code);
        assert!(
            warned.contains("matches no message") && warned.contains("idle.ron:4:5"),
            "{warned}"
        );
        assert_eq!(warnings(&[arguments, &[&sound]].concat(), 0), "");
    }
}

#[test]
#[ignore = "slow"]
fn a_move_that_does_nothing_is_found_before_a_poll_too() {
    let poll = "poll: (question: \"Q\", answers: [Right(\"Yes\", \"Y\"), Wrong(\"No\", \"N\")])";
    for moves in ["setup: [\"restart n1\"]", "play: [\"n1 times out\", \"drop call * -> *\"]"] {
        let fields = format!("cast: [All([Role])], {moves}, {poll}");
        let path = write("idle-move.ron", &slides(&[&fields]));
        assert!(warnings(&["present", &path, "--check"], 1).contains("idle-move.ron:2:"));
        assert!(warnings(&["handout", &path], 0).starts_with("warning"));
    }
}

#[test]
fn a_saved_replay_passes_the_check() {
    let scenario = faultlab_lab::read_scenario("s", &writes(2)).unwrap();
    let mut session = faultlab_lab::Session::new(scenario, 1);
    session.advance_to(faultlab_sim::Instant(20_000), u64::MAX);
    let path = write("replay.ron", &faultlab_lab::Replay::of(&session).to_ron());
    assert!(ends(&["check", &path], 0).ends_with("ok\n"));
}

#[test]
fn a_name_that_promises_no_format_is_written() {
    for name in ["tmp.Xk29fA0qzL", "a.svg.tmp", "plain", "v1.2"] {
        let path = write(name, "");
        ends(&["render", "steady", "--at", "10ms", "--svg", &path], 0);
        assert!(std::fs::read_to_string(path).unwrap().starts_with("<svg"));
    }
}

#[test]
fn wide_characters_and_combining_marks_take_their_cells() {
    let (path, svg) =
        (write("wide.ron", &script(&["n1 times out // 写入 e\u{301}"])), write("wide.svg", ""));
    for range in ["--at", "--from"] {
        ends(&["render", &path, range, "1", "--svg", &svg], 0);
        let picture = std::fs::read_to_string(&svg).unwrap();
        for (glyph, length) in [(">写<", "textLength=\"18\""), (">e\u{301}<", "textLength=\"9\"")]
        {
            let line = picture.lines().find(|it| it.contains(glyph)).unwrap();
            assert!(line.contains(length), "{line}");
        }
    }
}

#[test]
fn no_pause_of_a_recording_exceeds_its_idle_limit() {
    let path = write("pauses.cast", "");
    ends(&["render", "silence", "--to", "2", "--cast", &path], 0);
    let cast = std::fs::read_to_string(path).unwrap();
    let lines: Vec<Value> = cast.lines().map(|it| serde_json::from_str(it).unwrap()).collect();
    let pauses =
        lines[1..].windows(2).map(|it| it[1][0].as_f64().unwrap() - it[0][0].as_f64().unwrap());
    let longest = pauses.fold(0.0, f64::max);
    assert!(longest > 5.0 && longest <= lines[0]["idle_time_limit"].as_f64().unwrap() + 1e-6);
}
