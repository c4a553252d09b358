//! Opens what release 0.4.0 wrote or came with, as users who kept or copied it would.

use faultlab_course::lessons::Progress;
use faultlab_lab::Replay;
use faultlab_support::share;

use super::stored::{self, open_lesson, progress_of};
use crate::common::text;
use crate::scratch::Scratch;

/// The folders whose files go through `faultlab check`.
pub const CHECKED: &[&str] =
    &["3807767d/lessons", "3807767d/talks", "3807767d/templates", "talks-1"];

#[test]
fn its_replays_and_tokens_open_with_their_digests() {
    stored::assert_run_opens("3807767d/", "81368f174ecabffa", 2);
    stored::assert_run_opens("3807767d/manual-", "d83a7419d2e95a73", 8);
}

#[test]
fn its_saved_script_still_acts() {
    stored::assert_check_exits_with(0, &stored::path("3807767d/manual-script.ron"));
}

#[test]
#[ignore = "slow"]
fn its_pbft_tokens_open_and_can_be_saved_again() {
    for line in stored::read("3807767d/pbft-tokens.txt").lines() {
        let (name, digest, replay) = stored::parse_token_line(line);
        let session = stored::reopen(name, digest, &replay);
        assert_eq!(replay.play_to(replay.clock).expect(name).digest(), session.digest(), "{name}");

        let saved = Replay::from_token(&Replay::of(&session).to_token()).expect(name);
        assert_eq!(saved.name(), replay.name());
        assert_eq!(saved.open().expect(name).digest(), session.digest(), "{name}");
    }
}

#[test]
#[ignore = "slow"]
fn its_lessons_talks_and_templates_keep_their_results() {
    let files = stored::files_in(CHECKED);
    assert_eq!(files.len(), 47);
    for file in share(files) {
        // That template misses its SLOs on purpose, as it did with the release.
        let code = i32::from(file.ends_with("templates/mesh.ron"));
        stored::assert_check_exits_with(code, &file);
    }
}

#[test]
#[ignore = "slow"]
fn its_half_finished_lessons_go_on() {
    stored::assert_progress_round_trips("3807767d/progress.json");
    let kept = |lesson: &str| progress_of("3807767d/progress.json", lesson);
    stored::assert_lesson_resumes("dead-or-silent", kept);
    let failed = text(&mut open_lesson("fault-error-failure", kept), 80, 24);
    assert!(failed.contains("Not passed") && failed.contains("Enter retry"), "{failed}");
    stored::assert_exam_resumes_at(2, kept);
}

#[test]
fn a_lesson_that_has_to_start_again_says_so() {
    // This lesson was left half-way before the course was rewritten.
    let rewritten = |_: &str| {
        let text = stored::read("progress/middle.json");
        let lessons = Progress::read(&text).expect("it is valid").lessons;
        lessons.into_values().find(|it| it.resume_point.is_some()).ok_or_else(String::new)
    };
    let renamed = |lesson: &str| {
        let mut kept = progress_of("3807767d/progress.json", lesson)?;
        kept.answers = kept.answers.into_iter().map(|(key, it)| (key + "-renamed", it)).collect();
        Ok(kept)
    };
    for kept in [rewritten, renamed] {
        let screen = text(&mut open_lesson("dead-or-silent", kept), 80, 24);
        assert!(screen.contains("so it starts again"), "{screen}");
    }
}

#[test]
#[ignore = "slow"]
fn a_line_that_did_nothing_is_only_a_warning_if_the_lab_saved_it() {
    let (scratch, saved) = (Scratch::new(), stored::read("3807767d/idle-line-script.ron"));
    let written = saved.split_once('\n').expect("the seed comes first").1;
    for (text, codes) in [(&*saved, [0, 0]), (written, [2, 1])] {
        scratch.write("a.ron", text);
        let runs =
            [&["check", "a.ron"][..], &["present", "a.ron", "--check"]].map(|it| scratch.run(it));
        assert!(runs.iter().all(|it| it.err.contains("matches no message")), "{runs:?}");
        assert_eq!(runs.map(|it| it.code), codes.map(Some));
    }
}

#[test]
#[ignore = "slow"]
fn its_lessons_draw_all_that_they_point_at() {
    let files = std::fs::read_dir(stored::path("3807767d/lessons")).expect("it is there");
    let mut names: Vec<_> = files
        .flatten()
        .filter_map(|it| it.file_name().into_string().ok())
        .filter(|it| it.starts_with('l'))
        .collect();
    names.sort();
    assert_eq!(names.len(), 14);
    for name in share(names) {
        let text = stored::read(&format!("3807767d/lessons/{name}"));
        for it in faultlab::testing::app::layout_warnings(&name, &text) {
            assert!(!it.message.contains("the screen") && !it.message.contains("no room"), "{it}");
        }
    }
}
