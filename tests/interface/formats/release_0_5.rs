//! Opens what release 0.5.0 wrote or came with, as users who kept or copied it would.

use std::fs;
use std::path::PathBuf;

use faultlab_course::lessons::LessonProgress;
use faultlab_course::talks::{Phase, SavedTalk, read_talk};
use faultlab_lab::replay::Replay;
use faultlab_support::share;

use super::{release_0_4, stored};

const PROGRESS: &str = "b5197a8c/progress.json";

fn progress(lesson: &str) -> Result<LessonProgress, String> {
    stored::progress_of(PROGRESS, lesson)
}

#[test]
fn its_replays_and_tokens_open_with_their_actions() {
    stored::assert_run_opens("b5197a8c/", "c2e923099a92da6e", 2);
    stored::assert_run_opens("b5197a8c/manual-", "9ab290b204e65989", 8);
}

#[test]
fn its_saved_script_still_acts() {
    stored::assert_check_exits_with(0, &stored::path("b5197a8c/manual-script.ron"));
}

#[test]
#[ignore = "slow"]
fn its_token_for_each_protocol_opens_with_its_actions() {
    let tokens = stored::read("b5197a8c/protocol-tokens.txt");
    assert_eq!(tokens.lines().count(), 14);
    for line in share(tokens.lines()) {
        let (name, digest, replay) = stored::parse_token_line(line);
        let session = stored::reopen(name, digest, &replay);
        assert_eq!(session.commands().len(), 1, "{name}");
    }
}

#[test]
#[ignore = "slow"]
fn its_swim_runs_with_a_lost_refutation_open_and_can_be_shared_again() {
    let file =
        Replay::from_ron("replay", &stored::read("b5197a8c/swim-replay.ron")).expect("valid");
    let tokens = stored::read("b5197a8c/swim-tokens.txt");
    let runs = tokens.lines().map(stored::parse_token_line);
    for (name, digest, replay) in runs.chain([("the file", "a247d77208ad1dd9", file)]) {
        let session = stored::reopen(name, digest, &replay);
        let token = Replay::of(&session).to_token();
        let shared = Replay::from_token(&token).and_then(|it| it.open()).expect(name);
        assert_eq!(shared.digest(), session.digest(), "{name}");
    }
}

#[test]
#[ignore = "slow"]
fn its_changed_lessons_talks_and_templates_pass_their_checks() {
    let bytes = |file: &PathBuf| fs::read(file).expect("it is stored");
    let checked: Vec<_> = stored::files_in(release_0_4::CHECKED).iter().map(bytes).collect();
    let mut files = stored::files_in(&["b5197a8c/lessons", "b5197a8c/talks", "b5197a8c/templates"]);
    files.retain(|file| !checked.contains(&bytes(file)));
    assert_eq!(files.len(), 40);
    for file in share(files) {
        stored::assert_check_exits_with(0, &file);
    }
}

#[test]
fn its_talk_state_keeps_the_position_and_both_votes() {
    let saved: SavedTalk =
        ron::from_str(&stored::read("b5197a8c/talk-state.ron")).expect("it is valid");
    let text = stored::read(&format!("b5197a8c/talks/{}.ron", saved.talk));
    let talk = read_talk(&saved.talk, &text).unwrap_or_else(|report| panic!("{report}"));
    let position = saved.stop(&talk).expect("the talk has the step");
    assert_eq!(talk.slides[position.slide].name, "stop");
    assert!(matches!(position.phase, Phase::SlideEnd));
    assert_eq!(saved.votes["stop"].first, [4, 7, 3]);
    assert_eq!(saved.votes["stop"].second, [1, 9, 4]);
}

#[test]
fn its_progress_keeps_a_finished_lesson_and_an_on_call_result() {
    stored::assert_progress_round_trips(PROGRESS);
    let lesson = progress("fault-error-failure").expect("it is stored");
    assert_eq!((lesson.finished, lesson.answers.values().filter(|it| it.right).count()), (1, 8));
    assert!(stored::open_lesson("fault-error-failure", progress).toast.is_none());
    let on_call = progress("on-call").expect("it is stored");
    assert_eq!(on_call.answers["000001/4/byzantine"].choice, Some(6));
}

#[test]
#[ignore = "slow"]
fn its_half_finished_lesson_and_exam_resume() {
    stored::assert_lesson_resumes("dead-or-silent", progress);
    stored::assert_exam_resumes_at(2, progress);
}
