//! Tests that `faultlab grade` accounts for every file, and marks the exercise of any release.

use faultlab::lab::RunCommand;

use super::grade::{keys, play, stale_read};
use crate::scratch::{Output, Scratch};

const SAVED_SCENARIO: &str =
    "// Run this with `--seed 1`.\n(\n    title: \"t\",\n    protocol: Raft(),\n    nodes: 3,\n)\n";

fn rows(output: &Output) -> Vec<csv::StringRecord> {
    csv::Reader::from_reader(output.out.as_bytes()).records().map(|it| it.expect("CSV")).collect()
}

fn marks(output: &Output) -> Vec<String> {
    rows(output).iter().map(|row| format!("{}={}", &row[0], &row[1])).collect()
}

#[test]
#[ignore = "slow"]
fn every_file_below_a_folder_has_a_row_or_a_note() {
    let run = play("steady", 1, &[keys('5', 'w')], 2_000);
    let (file, token, scratch) = (run.to_ron(), run.to_token(), Scratch::new());
    let html = format!("<p>Dear Professor,</p><a href=\"https://a.org/#{token}\">{token}</a>");
    scratch
        .write("class/.DS_Store", b"\0\0")
        .write("class/Bob.ron.txt", file.replace('\n', "\r\n"))
        .write("class/Cy Li_12_assignsubmission_file/photo.png", b"\x89PNG\0")
        .write("class/Cy Li_12_assignsubmission_file/run.ron", &file)
        .write("class/Cy Li_34_assignsubmission_onlinetext/onlinetext.html", html)
        .write("class/Dan.pdf", "%PDF-1.7")
        .write("class/Fay.ron", format!("Fay Smith\nHomework 1\n\n{file}\n\nThank you!\n"))
        .write("class/Gus.ron", [b"// G\xfcnter\n", file.as_bytes()].concat())
        .write("class/Hal.ron", "")
        .write("class/Zoe.RON", &file)
        .write("class/ada.lovelace", format!("Hello\n{token}\n"))
        .write("class/group b/Ivy/answer.txt", &token)
        .write("class/late.csv", format!("Name,Token\nJo,{token}\nKim,\n"))
        .write(
            "class/max.txt",
            format!("Draft {token}\nFinal {}\n", play("steady", 1, &[], 1_001).to_token()),
        );
    std::fs::create_dir(scratch.path("class/Eve")).expect("a new folder");
    let graded = scratch.run(&["grade", "class", "--csv"]);
    let expected = "Bob=yes|Cy Li (12)=yes|Cy Li (34)=yes|Dan=unreadable|Eve=missing|Fay=yes|Gus=yes|\
        Hal=unreadable|Zoe=yes|ada.lovelace=yes|group b/Ivy/answer=yes|Jo=yes|Kim=missing|\
        Draft (max)=yes|Final (max)=no";
    assert_eq!((marks(&graded).join("|"), graded.code), (expected.to_owned(), Some(1)));
    assert!([".DS_Store", "photo.png"].iter().all(|it| graded.err.contains(it)), "{graded:?}");
}

#[test]
fn clutter_and_saved_state_are_not_students() {
    let (file, scratch) = (play("steady", 1, &[], 1_001).to_ron(), Scratch::new());
    scratch
        .write("class/Ann.ron", &file)
        .write("class/Ann.ron~", &file)
        .write("class/$RECYCLE.BIN/S-1-5-21/$R0AB1CD.ron", &file)
        .write("class/System Volume Information/IndexerVolumeGuid", "")
        .write("class/__MACOSX/class/._Ann.ron", b"\0\x05\x16\x07")
        .write("class/Bob/talk.ron", include_str!("../../stored/b5197a8c/talk-state.ron"))
        .write("class/Bob/theme.txt", "light")
        .write("class/Cy/talk.ron", &file);
    let graded = scratch.run(&["grade", "class", "--csv"]);
    assert_eq!(marks(&graded), ["Ann=no", "Bob=missing", "Cy/talk=no"], "{graded:?}");
    assert!(graded.err.contains("$RECYCLE.BIN"), "{graded:?}");

    let graded = scratch.run(&["grade", "class/Ann.ron", "class/__MACOSX", "--csv"]);
    assert_eq!(marks(&graded), ["Ann=no"], "{graded:?}");
}

#[test]
#[cfg(unix)]
fn links_neither_hide_a_student_nor_loop() {
    let scratch = Scratch::new();
    scratch.write("class/Ann.ron", play("steady", 1, &[], 1_001).to_ron());
    for (to, name) in [(".", "class/loop"), ("gone", "class/Bob.ron")] {
        std::os::unix::fs::symlink(to, scratch.path(name)).expect("a new link");
    }
    let graded = scratch.run(&["grade", "class", "--csv"]);
    assert_eq!(marks(&graded), ["Ann=no", "Bob=unreadable"]);
    assert!(graded.err.contains("skipped class/loop"), "{graded:?}");
}

#[test]
fn a_saved_scenario_is_refused_and_no_file_stops_the_others() {
    let scratch = Scratch::new();
    scratch
        .write("Ann.txt", play("steady", 1, &[], 1_001).to_token())
        .write("Bob.ron", SAVED_SCENARIO)
        .write("Cy.ron", format!("// Cy\n{SAVED_SCENARIO}"))
        .write("Dan.txt", "I forgot.");
    let graded = scratch.run(&["grade", "Ann.txt", "Bob.ron", "Cy.ron", "Dan.txt", "--csv"]);
    assert_eq!(marks(&graded), ["Ann=no", "Bob=unreadable", "Cy=unreadable", "Dan=unreadable"]);
    assert!(rows(&graded)[1..3].iter().all(|it| it[4].contains("ask for the replay")));
}

#[test]
#[ignore = "slow"]
fn silence_is_marked_against_the_exercise_of_either_release() {
    // Two faults are too many for the one exercise, and the other forbids a gray fault.
    let switch = RunCommand::Set { switch: "read_index".to_owned(), on: false };
    let [gray, neither] = [vec![keys('5', 'w')], vec![switch, keys('5', 'w')]]
        .map(|commands| play("steady", 1, &commands, 2_000).to_token());
    let scratch = Scratch::new();
    scratch.write("list", format!("Old {gray}\nNew {}\nMix {neither}\n", stale_read().to_token()));
    let grade = |more: &[&str]| {
        scratch.run(&[&["grade", "list", "--csv", "--talk", "silence"], more].concat())
    };
    let both = grade(&[]);
    assert_eq!(marks(&both), ["Old=yes", "New=yes", "Mix=no"]);
    let said = [
        ["solves the exercise `gray-failure`", "does not solve `stale-read`"],
        ["solves the exercise `stale-read`", "violates linearizability"],
        ["Against `stale-read`", "Against `gray-failure`"],
    ];
    for (row, said) in rows(&both).iter().zip(said) {
        assert!(said.iter().all(|it| row[4].contains(it)), "{row:?}");
    }
    assert!(both.err.contains("--exercise") && !both.err.contains("--talk"), "{both:?}");

    assert_eq!(marks(&grade(&["--exercise", "stale-read"])), ["Old=no", "New=yes", "Mix=no"]);
    assert_eq!(marks(&grade(&["--exercise", "gray-failure"])), ["Old=yes", "New=no", "Mix=no"]);
    assert_eq!(grade(&["--exercise", "other"]).code, Some(2));

    // Only the current exercise accepts this scenario.
    let crash = play("round-robin-clients", 1, &[keys('1', '1')], 2_000).to_token();
    scratch.write("list", format!("Bob {crash}\n"));
    assert!(rows(&grade(&[]))[0][3].contains("crash"));
    assert!(scratch.run(&["grade", "list"]).err.contains("without --talk"));
}

#[test]
#[ignore = "slow"]
fn the_former_exercise_is_graded_as_strictly_as_its_file() {
    let (scratch, former) = (Scratch::new(), crate::common::former_talk_file("silence"));
    let run = |millis| play("steady", 1, &[keys('5', '5')], millis).to_token();
    let lines = [2_600, 2_800, 3_000, 3_200].map(|it| format!("Ada {}\n", run(it)));
    scratch.write("list", lines.concat());
    let strict = rows(&scratch.run(&["grade", "list", "--csv", "--talk", &former]));
    let released = rows(&scratch.run(&["grade", "list", "--csv", "--talk", "silence"]));
    let marks =
        |rows: &[csv::StringRecord]| rows.iter().map(|it| it[1].to_owned()).collect::<Vec<_>>();
    assert_eq!(marks(&released), marks(&strict));
    assert_eq!(marks(&strict)[0], "no", "{strict:?}");
}
