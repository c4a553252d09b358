//! Tests that no output replaces an input, another output, or a file that the user did not name.

use std::fs;

use faultlab::testing::command_line;

use crate::scratch::Scratch;

const MODEL: &str = r#"Scenario(title: "t", protocol: Raft(), nodes: 1, until: "1ms")"#;
const SCRIPT: &str = r#"Scenario(title: "t", protocol: Raft(), nodes: 1, until: "1ms",
    script: ["n1 times out"])"#;
/// A command for each option that names an output file. `MODEL` is its input.
const WRITERS: [&str; 4] = [
    "run d/m.ron --no-explain --trace",
    "run d/m.ron --no-explain --history",
    "render d/m.ron --at 1ms --svg",
    "render d/m.ron --at 1ms --cast",
];

fn with_model() -> Scratch {
    let scratch = Scratch::new();
    scratch.write("d/m.ron", MODEL);
    scratch
}

fn read(scratch: &Scratch, name: &str) -> String {
    fs::read_to_string(scratch.path(name)).expect("it is there")
}

fn words(line: &str) -> Vec<&str> {
    line.split(' ').collect()
}

#[track_caller]
fn assert_refused(scratch: &Scratch, arguments: &[&str], message: &str) {
    let output = scratch.run(arguments);
    assert_eq!((output.code, output.out.as_str()), (Some(2), ""), "{arguments:?}: {output:?}");
    assert!(output.err.contains(message), "{arguments:?}: {output:?}");
}

#[track_caller]
fn assert_succeeds(scratch: &Scratch, line: &str) {
    let output = scratch.run(&words(line));
    assert_eq!(output.code, Some(0), "{line}: {output:?}");
}

#[test]
fn every_option_that_names_a_file_is_tested_here() {
    for command in command_line().get_subcommands() {
        for argument in command.get_arguments() {
            let Some(option) = argument.get_long() else { continue };
            if argument.get_value_names().is_some_and(|names| names == ["FILE"]) {
                let is_this = |line: &&str| {
                    line.starts_with(command.get_name()) && line.ends_with(&format!("--{option}"))
                };
                assert!(WRITERS.iter().any(is_this), "{} --{option}", command.get_name());
            }
        }
    }
}

#[test]
fn an_output_does_not_replace_the_input_under_any_spelling() {
    let scratch = with_model();
    fs::hard_link(scratch.path("d/m.ron"), scratch.path("hard")).expect("a new link");
    let absolute = scratch.path("d/m.ron").display().to_string();
    for writer in WRITERS {
        for path in ["d/m.ron", "./d/m.ron", "d/../d/m.ron", "new/../d/m.ron", "hard", &absolute] {
            let arguments = [words(writer), vec![path]].concat();
            assert_refused(&scratch, &arguments, "would replace the input d/m.ron; choose another");
        }
    }
    assert_eq!(read(&scratch, "d/m.ron"), MODEL);
    assert!(!scratch.path("new").exists());
}

#[test]
fn two_outputs_cannot_share_a_file() {
    let scratch = with_model();
    scratch.write("old", "kept");
    for (line, message) in [
        ("run d/m.ron --trace x --history x", "--history: x would replace x, which --trace writes"),
        ("run d/m.ron --trace new/x --history d/../new/x", "new/x, which --trace writes"),
        ("run d/m.ron --trace old --history ./old", "old, which --trace writes"),
        ("render d/m.ron --svg x --cast ./x", "--cast: ./x would replace x, which --svg writes"),
        ("run d/m.ron --trace x --history d/m.ron", "the input"),
    ] {
        assert_refused(&scratch, &words(line), message);
    }
    assert!(!scratch.path("x").exists() && !scratch.path("new").exists());
    assert_eq!(read(&scratch, "old"), "kept");
}

#[cfg(unix)]
#[test]
fn links_are_followed_even_to_a_file_that_does_not_exist_yet() {
    let scratch = with_model();
    scratch.write("d/sub/other", "");
    for (target, link) in [("d/m.ron", "model"), ("d/sub", "sub"), ("d/x", "dangling")] {
        std::os::unix::fs::symlink(target, scratch.path(link)).expect("a new link");
    }
    for line in [
        "run d/m.ron --trace model",
        "run model --trace d/m.ron",
        "run d/m.ron --trace sub/../m.ron",
        "run d/m.ron --trace sub/x --history d/sub/x",
        "run d/m.ron --trace sub/../x --history d/x",
        "run d/m.ron --trace dangling --history d/x",
    ] {
        assert_refused(&scratch, &words(line), "would replace");
    }
    assert_refused(&scratch, &words("run d/m.ron --trace new/../sub/../m.ron"), "cannot write");
    assert_eq!(read(&scratch, "d/m.ron"), MODEL);
    assert_succeeds(&scratch, "run d/m.ron --no-explain --trace sub/../x --history x");
}

#[test]
fn an_output_does_not_replace_progress_or_configuration() {
    let scratch = with_model();
    for file in
        ["data/progress.json", "data/progress-2.json", "data/replays/a.ron", "config/keys.ron"]
    {
        scratch.write(file, "kept");
        assert_refused(&scratch, &["run", "d/m.ron", "--trace", file], "faultlab's own file");
        assert_eq!(read(&scratch, file), "kept");
    }
    // The position in the next talk would replace it.
    assert_refused(&scratch, &["new", "talk", "data/talk.ron"], "faultlab's own file");
}

#[test]
fn any_other_file_that_the_user_names_is_replaced() {
    let scratch = with_model();
    for writer in WRITERS {
        assert_succeeds(scratch.write("old", "earlier"), &format!("{writer} old"));
        assert_ne!(read(&scratch, "old"), "earlier", "{writer}");
    }
}

#[cfg(unix)]
#[test]
fn outputs_can_share_a_stream() {
    let scratch = with_model();
    let line = |path: &str| format!("run d/m.ron --no-explain --trace {path} --history {path}");
    for path in ["/dev/null", "/dev/stdout", "/dev/stderr"] {
        assert_succeeds(&scratch, &line(path));
    }

    for path in ["/dev/stdout", "log"] {
        let log = fs::File::create(scratch.path("log")).expect("a new file");
        let mut command = std::process::Command::new(env!("CARGO_BIN_EXE_faultlab"));
        command.current_dir(scratch.path("")).args(words(&line(path))).stdout(log);
        assert!(command.status().expect("it starts").success());
        let log = read(&scratch, "log");
        assert!(log.starts_with(r#"{"at_us":0"#) && log.contains("seed 1"), "{path}: {log}");
    }
}

#[test]
fn new_replaces_no_file() {
    let scratch = with_model();
    for path in ["d/m.ron", "new/../d/m.ron"] {
        assert_refused(&scratch, &["new", "mesh", path], "already exists");
    }
    assert_eq!(read(&scratch, "d/m.ron"), MODEL);
}

#[test]
#[ignore = "slow"]
fn a_handout_replaces_files_only_with_consent() {
    let scratch = Scratch::new();
    scratch.write("talk.ron", SCRIPT).write("class/questions.md", "mine");
    let line = "handout talk.ron --pictures class";
    let message = "replace class/questions.md; choose another folder, or add --overwrite";
    assert_refused(&scratch, &words(line), &message.replace('/', std::path::MAIN_SEPARATOR_STR));
    assert_eq!(read(&scratch, "class/questions.md"), "mine");
    assert_eq!(fs::read_dir(scratch.path("class")).expect("it is there").count(), 1);

    assert_succeeds(&scratch, &format!("{line} --overwrite"));
    assert_ne!(read(&scratch, "class/questions.md"), "mine");
    // The files already have this content, so nothing is lost.
    assert_succeeds(&scratch, line);
}

#[test]
#[ignore = "slow"]
fn a_handout_never_replaces_its_talk() {
    let scratch = Scratch::new();
    scratch.write("handout.md", SCRIPT);
    assert_refused(&scratch, &words("handout handout.md --pictures . --overwrite"), "the input");
    assert_eq!(read(&scratch, "handout.md"), SCRIPT);
}
