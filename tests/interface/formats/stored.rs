//! Helpers for the tests that open a release's files. Names are relative to `tests/stored`.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use faultlab::testing::{StartScreen, StartupOptions, State};
use faultlab_course::lessons::{self, LessonProgress, Progress, Tutor};
use faultlab_lab::replay::Digest;
use faultlab_lab::{Replay, Session};

use crate::common::text;

/// Loads the progress of the lesson with the given name.
type LoadProgress = fn(&str) -> Result<LessonProgress, String>;

pub fn path(name: &str) -> PathBuf {
    PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("tests/stored").join(name)
}

pub fn read(name: &str) -> String {
    fs::read_to_string(path(name)).expect("it is stored")
}

pub fn files_in(folders: &[&str]) -> Vec<PathBuf> {
    let mut files = Vec::new();
    for folder in folders {
        let entries = fs::read_dir(path(folder)).expect("it is stored");
        files.extend(entries.map(|entry| entry.expect("it can be listed").path()));
    }
    files.sort();
    files
}

pub fn assert_check_exits_with(code: i32, file: &Path) {
    let mut command = Command::new(env!("CARGO_BIN_EXE_faultlab"));
    let output = command.arg("check").arg(file).output().expect("it starts");
    assert_eq!(output.status.code(), Some(code), "{}: {output:?}", file.display());
}

/// Opens a run, which must say so if it no longer has the recorded `digest`. `stored_replays` lists
/// the runs that may differ.
pub fn reopen(name: &str, digest: &str, replay: &Replay) -> Session {
    let reopened = replay.reopen().unwrap_or_else(|error| panic!("{name}: {error}"));
    let differs = Digest(reopened.session.digest()).to_string() != digest;
    assert_eq!(reopened.divergence.is_some(), differs, "{name}");
    reopened.session
}

/// Opens a run from both `{prefix}replay.ron` and `{prefix}token.txt`.
pub fn assert_run_opens(prefix: &str, digest: &str, commands: usize) {
    let file = Replay::from_ron("replay", &read(&format!("{prefix}replay.ron")));
    let token = Replay::from_token(&read(&format!("{prefix}token.txt")));
    for replay in [file, token] {
        let session = reopen(prefix, digest, &replay.unwrap_or_else(|error| panic!("{error}")));
        assert_eq!(session.commands().len(), commands);
    }
}

/// Parses a line of a token list into its name, digest and replay.
pub fn parse_token_line(line: &str) -> (&str, &str, Replay) {
    let [name, digest, token] = line.split(' ').collect::<Vec<_>>()[..] else {
        panic!("expected a name, a digest and a token: {line}")
    };
    (name, digest, Replay::from_token(token).expect(name))
}

pub fn open_lesson(name: &str, load_progress: LoadProgress) -> State {
    let options = StartupOptions { load_progress, ..StartupOptions::default() };
    State::new(StartScreen::Lesson(name.to_owned()), options)
}

pub fn progress_of(file: &str, lesson: &str) -> Result<LessonProgress, String> {
    let mut progress = Progress::read(&read(file)).map_err(|damage| damage.to_string())?;
    Ok(progress.lessons.remove(lesson).unwrap_or_default())
}

pub fn assert_progress_round_trips(file: &str) {
    assert_text_round_trips(&read(file));
}

/// Checks that reading and writing progress loses nothing.
pub fn assert_text_round_trips(stored: &str) {
    let json = |text: &str| serde_json::from_str::<serde_json::Value>(text).ok();
    // Progress is always written in the latest version.
    let mut expected = json(stored).expect("it is JSON");
    expected["version"] = 2.into();
    assert_eq!(json(&Progress::read(stored).expect("it is valid").write()), Some(expected));
}

/// The lesson was left some steps after its last answer, so it goes back to that, and says so.
pub fn assert_lesson_resumes(name: &str, kept: LoadProgress) {
    let mut lesson = open_lesson(name, kept);
    let mut fresh = open_lesson(name, |_| Ok(LessonProgress::default()));
    assert!(lesson.toast.take().is_some() && fresh.toast.is_none());
    assert_ne!(text(&mut lesson, 80, 24), text(&mut fresh, 80, 24));
}

pub fn assert_exam_resumes_at(step: usize, kept: LoadProgress) {
    let exam = lessons::find("exam")
        .expect("it is built in")
        .expect("it is valid")
        .into_exercise()
        .expect("it is an exercise");
    assert_eq!(Tutor::resume(exam, kept("exam").expect("it is stored")).0.step_index(), step);
    assert!(open_lesson("exam", kept).toast.is_none());
}
