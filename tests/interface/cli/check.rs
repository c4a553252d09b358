//! Tests that `faultlab check` says what it has checked, and what it has not.

use std::io::{BufRead, BufReader};
use std::process::{Command, Stdio};

use crate::scratch::Scratch;

const VALID: &str = r#"Scenario(title: "t", protocol: Raft(), nodes: 1, until: "1ms")"#;

fn course() -> Scratch {
    let scratch = Scratch::new();
    scratch
        .write("course/a.ron", VALID)
        .write("course/notes.txt", "")
        .write("course/.git/hidden.ron", "(")
        .write("course/week1/broken.ron", "(")
        .write("course/week2.ron/deep/b.ron", VALID);
    scratch
}

#[test]
fn a_folder_has_a_summary_that_names_what_was_skipped() {
    let checked = course().run(&["check", "course"]);
    assert_eq!((checked.code, checked.out.lines().count()), (Some(0), 1), "{checked:?}");
    for phrase in [
        "Checked 1 file in course: 1 passed, 0 failed.",
        "Skipped 2 folders: week1, week2.ron. Add --recursive",
        "Skipped 1 hidden folder: .git.",
        "Skipped 1 file without the ending .ron.",
    ] {
        assert!(checked.err.contains(phrase), "{checked:?}");
    }
}

#[test]
fn a_folder_without_files_is_a_warning() {
    let scratch = course();
    std::fs::create_dir(scratch.path("empty")).expect("a new folder");
    for arguments in [&["check", "course/week2.ron"][..], &["check", "--recursive", "empty"]] {
        let checked = scratch.run(arguments);
        assert_eq!(checked.code, Some(0), "{checked:?}");
        assert!(checked.err.contains("warning: nothing was checked"), "{checked:?}");
    }
}

#[test]
fn recursive_reads_subfolders_but_not_hidden_ones() {
    let checked = course().run(&["check", "--recursive", "course"]);
    assert_eq!(checked.code, Some(2), "{checked:?}");
    assert!(checked.err.contains("Checked 3 files in course: 2 passed, 1 failed."), "{checked:?}");
    assert!(checked.err.contains("broken.ron") && !checked.err.contains("Add --"), "{checked:?}");
}

#[cfg(unix)]
#[test]
fn a_loop_of_links_is_not_followed_and_a_broken_link_stops_no_other_check() {
    let scratch = Scratch::new();
    scratch.write("course/b.ron", VALID);
    for (target, link) in [("..", "course/up"), ("gone", "course/a.ron")] {
        std::os::unix::fs::symlink(target, scratch.path(link)).expect("a new link");
    }
    let checked = scratch.run(&["check", "--recursive", "course"]);
    assert_eq!((checked.code, checked.out.as_str()), (Some(2), "course/b.ron: ok\n"));
    assert!(checked.err.contains("Skipped 1 linked folder: up."), "{checked:?}");
}

#[test]
#[ignore = "slow"]
fn a_long_check_tells_a_log_what_it_is_simulating() {
    let scratch = Scratch::new();
    let what_if = r#", what_if: {"nodes = 1000, until = 1h": Held("election safety")})"#;
    scratch.write("big.ron", VALID.strip_suffix(')').expect("it ends so").to_owned() + what_if);
    let mut command = Command::new(env!("CARGO_BIN_EXE_faultlab"));
    command.current_dir(scratch.path("")).args(["check", "big.ron"]).stderr(Stdio::piped());
    let mut child = command.env("FAULTLAB_NOTE_SECONDS", "0").spawn().expect("it starts");
    let log = BufReader::new(child.stderr.take().expect("it is piped"));
    let note =
        log.lines().map_while(Result::ok).find(|line| line.contains("Simulating 1,000 nodes"));
    child.kill().expect("it can be stopped");
    child.wait().expect("it ends");
    let note = note.expect("there is a note");
    assert!(note.ends_with("of 3600.000s: big.ron: nodes = 1000, until = 1h"), "{note}");
}
