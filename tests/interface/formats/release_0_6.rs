//! Opens what release 0.6.0 wrote or came with, as users who kept or copied it would.

use std::fs;
use std::path::PathBuf;

use faultlab::testing::Theme;
use faultlab_course::lessons::{self, LessonProgress, Tutor};
use faultlab_course::talks::{Phase, SavedTalk, read_talk};
use faultlab_support::share;

use super::stored;
use crate::common::text;
use crate::scratch::Scratch;

const PROGRESS: &str = "50805874/progress.json";

fn progress(lesson: &str) -> Result<LessonProgress, String> {
    stored::progress_of(PROGRESS, lesson)
}

#[test]
#[ignore = "slow"]
fn its_run_with_both_experiments_opens_with_its_actions() {
    stored::assert_run_opens("50805874/experiments-", "070d233b0cda34ff", 3);
}

#[test]
#[ignore = "slow"]
fn its_run_that_wipes_a_crashed_node_opens_with_its_actions() {
    stored::assert_run_opens("50805874/wipe-", "b6af4a1ec2cf59d0", 3);
}

#[test]
fn its_manual_run_opens_as_a_replay_and_as_a_script() {
    stored::assert_run_opens("50805874/manual-", "e4886eca924ecab8", 5);
    stored::assert_check_exits_with(0, &stored::path("50805874/manual-script.ron"));
}

#[test]
#[ignore = "slow"]
fn its_experiments_on_each_protocol_open_with_their_actions() {
    let tokens = stored::read("50805874/experiment-tokens.txt");
    assert_eq!(tokens.lines().count(), 14);
    for line in share(tokens.lines()) {
        let (name, digest, replay) = stored::parse_token_line(line);
        let session = stored::reopen(name, digest, &replay);
        // In these runs, the first fault ends without a command to heal it.
        let commands = if matches!(name, "swim" | "paxos" | "two-phase-commit") { 2 } else { 3 };
        assert_eq!(session.commands().len(), commands, "{name}");
    }
}

#[test]
#[ignore = "slow"]
fn its_homework_submissions_still_pass() {
    stored::assert_run_opens("50805874/homework-silence-", "ba21faf7b2de147e", 2);
    stored::assert_run_opens("50805874/homework-assumptions-", "c34d4efef518723b", 3);
    let scratch = Scratch::new();
    for talk in ["silence", "assumptions"] {
        let token = stored::read(&format!("50805874/homework-{talk}-token.txt"));
        scratch.write("class.csv", format!("Ada,{token}"));
        let output = scratch.run(&["grade", "class.csv", "--talk", talk]);
        assert_eq!(output.code, Some(0), "{talk}: {output:?}");
    }
}

#[test]
#[ignore = "slow"]
fn its_lessons_tasks_and_talk_pass_their_checks() {
    let files = stored::files_in(&["50805874/lessons", "50805874/talks"]);
    assert_eq!(files.len(), 12);
    for file in share(files) {
        stored::assert_check_exits_with(0, &file);
    }
}

#[test]
fn its_templates_are_covered_by_the_checks_of_0_5() {
    let bytes = |file: &PathBuf| fs::read(file).expect("it is stored");
    let checked: Vec<_> = stored::files_in(&["b5197a8c/templates"]).iter().map(bytes).collect();
    for file in stored::files_in(&["50805874/templates"]) {
        assert!(checked.contains(&bytes(&file)), "{}", file.display());
    }
}

#[test]
fn its_saved_theme_is_found() {
    let theme = Theme::named(&stored::read("50805874/theme.txt")).expect("it is built in");
    assert_eq!(theme.name, "light");
}

#[test]
#[ignore = "slow"]
fn its_talk_state_keeps_the_position_and_both_votes() {
    let saved: SavedTalk =
        ron::from_str(&stored::read("50805874/talk-state.ron")).expect("it is valid");
    let source = stored::read(&format!("50805874/talks/{}.ron", saved.talk));
    let talk = read_talk(&saved.talk, &source).unwrap_or_else(|report| panic!("{report}"));
    let position = saved.stop(&talk).expect("the talk has the step");
    assert_eq!(talk.slides[position.slide].name, "recovered");
    assert!(matches!(position.phase, Phase::SlideEnd));
    assert_eq!(saved.votes["people"].first, [4, 7, 3]);
    assert_eq!(saved.votes["people"].second, [1, 9, 4]);
}

#[test]
fn its_progress_keeps_finished_tasks_and_a_passed_retry() {
    stored::assert_progress_round_trips(PROGRESS);
    for name in ["bad-disk", "silence-five", "guided-case"] {
        assert!(lessons::find(name).is_some(), "{name}");
        assert_eq!(progress(name).expect("it is stored").finished, 1, "{name}");
    }
    let retried = progress("dead-or-silent").expect("it is stored");
    assert!(retried.answers["attempt:0:passed"].right);
}

#[test]
#[ignore = "slow"]
fn its_retries_keep_their_results() {
    // The learner was two answers short, and has given one of them.
    let unfinished = text(&mut stored::open_lesson("fault-error-failure", progress), 80, 24);
    assert!(unfinished.contains("Not passed"), "{unfinished}");
    assert!(unfinished.contains("one other question"), "{unfinished}");
    let passed = text(&mut stored::open_lesson("dead-or-silent", progress), 80, 24);
    assert!(!passed.contains("Not passed"), "{passed}");
}

#[test]
#[ignore = "slow"]
fn its_half_finished_lesson_task_and_exam_resume() {
    let mut lesson = stored::open_lesson("how-long", progress);
    let mut fresh = stored::open_lesson("how-long", |_| Ok(LessonProgress::default()));
    // A notice that the lesson starts again must not count as a difference.
    lesson.toast = None;
    assert_ne!(text(&mut lesson, 80, 24), text(&mut fresh, 80, 24));

    let task = lessons::find("imitate-a-crash")
        .expect("it is built in")
        .expect("it is valid")
        .into_exercise()
        .expect("it is an exercise");
    let (tutor, _) = Tutor::resume(task, progress("imitate-a-crash").expect("it is stored"));
    assert_eq!(tutor.step_index(), 1);

    stored::assert_exam_resumes_at(2, progress);
}
