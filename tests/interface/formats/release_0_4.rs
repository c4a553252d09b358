//! Opens what release 0.4.0 wrote or came with, as users who kept or copied it would.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Output};

use faultlab::lab::replay::Digest;
use faultlab::lab::{Replay, Session, read_described};
use faultlab::lessons::{self, LessonProgress, Progress, Tutor};
use faultlab::sim::Instant;
use faultlab::tui::{Options, Start, State};

use crate::common::text;
use crate::share::share;

fn path(name: &str) -> PathBuf {
    PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("tests/stored").join(name)
}

fn sample(name: &str) -> String {
    fs::read_to_string(path("3807767d").join(name)).expect("it is stored")
}

fn faultlab(arguments: &[&str], file: &Path) -> Output {
    let mut command = Command::new(env!("CARGO_BIN_EXE_faultlab"));
    command.args(arguments).arg(file).output().expect("it starts")
}

#[test]
fn its_replays_and_tokens_open_with_their_digests() {
    for (prefix, digest, commands) in
        [("", "81368f174ecabffa", 2), ("manual-", "d83a7419d2e95a73", 8)]
    {
        let file = Replay::from_ron("replay", &sample(&format!("{prefix}replay.ron")));
        let token = Replay::from_token(&sample(&format!("{prefix}token.txt")));
        for replay in [file, token] {
            let session = replay.and_then(|it| it.open()).unwrap_or_else(|it| panic!("{it}"));
            assert_eq!(Digest(session.digest()).to_string(), digest);
            assert_eq!(session.commands().len(), commands);
        }
    }
}

#[test]
fn its_saved_script_still_acts() {
    let output = faultlab(&["check"], &path("3807767d/manual-script.ron"));
    assert!(output.status.success(), "{output:?}");
}

#[test]
#[ignore = "slow"]
fn its_pbft_tokens_verify_and_can_be_saved_again() {
    let mut changed = 0;
    for line in sample("pbft-tokens.txt").lines() {
        let [name, digest, token] = line.split(' ').collect::<Vec<_>>()[..] else {
            panic!("expected a name, a digest and a token: {line}")
        };
        let replay = Replay::from_token(token).expect(name);
        let session = replay.open().unwrap_or_else(|error| panic!("{name}: {error}"));
        assert_eq!(Digest(session.digest()).to_string(), digest, "{name}");
        assert_eq!(replay.play_to(replay.clock).expect(name).digest(), session.digest(), "{name}");

        let saved = Replay::from_token(&Replay::of(&session).to_token()).expect(name);
        assert_eq!(saved.name(), replay.name());
        assert_eq!(saved.open().expect(name).digest(), session.digest(), "{name}");

        let digest_of = |scenario| {
            let mut rerun = Session::new(scenario, replay.seed);
            rerun.advance_to(Instant(replay.clock.0), u64::MAX);
            rerun.digest()
        };
        let file = read_described(name, &session.scenario().to_ron()).expect(name);
        assert_eq!(digest_of(file.scenario), session.digest(), "{name}");
        let today = digest_of(replay.scenario.scenario().expect(name));
        changed += usize::from(today != session.digest());
    }
    assert!(changed > 0, "no token needs the former rules");
}

#[test]
#[ignore = "slow"]
fn its_lessons_talks_and_templates_keep_their_results() {
    let mut files = Vec::new();
    for folder in ["3807767d/lessons", "3807767d/talks", "3807767d/templates", "talks-1"] {
        let entries = fs::read_dir(path(folder)).expect("it is stored");
        files.extend(entries.map(|entry| entry.expect("it can be listed").path()));
    }
    files.sort();
    assert_eq!(files.len(), 47);
    for file in share(files) {
        let output = faultlab(&["check"], &file);
        // That template misses its SLOs on purpose, as it did with the release.
        let code = i32::from(file.ends_with("templates/mesh.ron"));
        assert_eq!(output.status.code(), Some(code), "{}: {output:?}", file.display());
    }
}

fn open_lesson(name: &str, kept: fn(&str) -> Result<LessonProgress, String>) -> State {
    let options = Options { kept, ..Options::default() };
    State::new(Start::Lesson(name.to_owned()), options).expect("the standard keys")
}

fn progress_of(file: &str, lesson: &str) -> Result<LessonProgress, String> {
    let text = fs::read_to_string(path(file)).map_err(|error| error.to_string())?;
    let mut progress = Progress::read(&text).map_err(|damage| damage.to_string())?;
    Ok(progress.lessons.remove(lesson).unwrap_or_default())
}

#[test]
fn its_half_finished_lessons_go_on_without_a_notice() {
    let stored = sample("progress.json");
    let json = |text: &str| serde_json::from_str::<serde_json::Value>(text).ok();
    assert_eq!(json(&Progress::read(&stored).expect("it is valid").write()), json(&stored));

    let kept = |lesson: &str| progress_of("3807767d/progress.json", lesson);
    let mut lesson = open_lesson("dead-or-silent", kept);
    let mut fresh = open_lesson("dead-or-silent", |_| Ok(LessonProgress::default()));
    assert!(lesson.toast.is_none() && fresh.toast.is_none());
    assert_ne!(text(&mut lesson, 80, 24), text(&mut fresh, 80, 24));
    assert!(open_lesson("fault-error-failure", kept).toast.is_none(), "a second attempt");

    let exam = lessons::find("exam").expect("it is built in").expect("it is valid");
    assert_eq!(Tutor::resume(exam, kept("exam").expect("it is stored")).0.step_index(), 2);
    assert!(open_lesson("exam", kept).toast.is_none());
}

#[test]
fn a_lesson_that_has_to_start_again_says_so() {
    // This lesson was left half-way before the course was rewritten.
    let rewritten = |_: &str| {
        let text = fs::read_to_string(path("progress/middle.json")).expect("it is stored");
        let lessons = Progress::read(&text).expect("it is valid").lessons;
        lessons.into_values().find(|it| it.place.is_some()).ok_or_else(String::new)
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
