//! Backward compatibility tests: every release must load the samples of each format in
//! `tests/stored`.
//!
//! A folder named after a commit has what that release wrote, including the templates of
//! `faultlab new`. The other folders belong to the first release: it generated the samples of the
//! formats that the program writes, and the rest are what a user could have written for it. **Never
//! change the samples.** Add new ones for a new release, a new version of a format or new syntax.

use std::fs;
use std::path::PathBuf;
use std::process::Command;

use crossterm::event::{KeyCode, KeyEvent, KeyModifiers};
use faultlab::testing::app::open::{design, on_call};
use faultlab::testing::input::keymap::Keymap;
use faultlab::testing::{StartScreen, StartupOptions, State, app};
use faultlab_course::lessons::{Progress, Tutor, lint, read_lesson};
use faultlab_course::talks::{SavedTalk, read_talk};
use faultlab_lab::replay::{Digest, Source};
use faultlab_lab::scenario::builtin;
use faultlab_lab::{Reopened, Replay, Session, read_scenario, read_scenario_file};
use faultlab_sim::Instant;

use crate::common::{press, text};
use faultlab::testing::exercise::ExerciseScreen;

/// Returns the name and contents of each sample in a directory.
fn samples(folder: &str) -> Vec<(String, String)> {
    let folder = PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("tests/stored").join(folder);
    let entries = fs::read_dir(folder).expect("the folder is there");
    let mut found: Vec<(String, String)> = entries
        .map(|entry| {
            let path = entry.expect("it can be listed").path();
            let name = path.file_stem().expect("a file has a name").to_string_lossy().into_owned();
            (name, fs::read_to_string(path).expect("a sample is text"))
        })
        .collect();
    found.sort();
    assert!(!found.is_empty());
    found
}

/// For each saved replay: its name, the number of user commands, the time at which it was saved,
/// and whether it was rewound.
const EXPECTED_REPLAYS: &[(&str, usize, Instant, bool)] = &[
    ("every-act", 80, Instant(37_063_026), false),
    ("every-act-left-in-the-past", 80, Instant(32_311_339), true),
    ("every-field", 0, Instant(12_000_000), false),
    ("own-scenario", 3, Instant(7_127_236), false),
    ("own-scenario-left-in-the-past", 3, Instant(6_999_002), true),
    ("untouched-beginning", 0, Instant(197_120), false),
];

#[test]
#[ignore = "slow"]
fn stored_replays_and_tokens_keep_all_user_commands() {
    let files = samples("replays").into_iter().map(|(name, text)| {
        let replay = Replay::from_ron(&name, &text);
        (name, replay)
    });
    let tokens = samples("words").into_iter().map(|(name, text)| (name, Replay::from_token(&text)));
    for (name, replay) in files.chain(tokens) {
        let replay = replay.unwrap_or_else(|error| panic!("{name}: {error}"));
        let Reopened { session, .. } =
            replay.reopen().unwrap_or_else(|error| panic!("{name}: {error}"));
        let left =
            EXPECTED_REPLAYS.iter().find(|left| left.0 == name).expect("each sample is listed");
        let found = (session.commands().len(), session.clock(), session.in_past());
        assert_eq!(found, (left.1, left.2, left.3), "{name}");
        assert_eq!(session.commands(), replay.commands, "{name}");
    }
}

#[test]
fn every_released_scenario_version_is_found() {
    let named = concat!(
        include_str!("../../stored/named.txt"),
        include_str!("../../stored/named-homework.txt"),
        include_str!("../../stored/named-0.5.0.txt"),
        include_str!("../../stored/named-0.9.0.txt"),
        include_str!("../../stored/named-0.9.0-facebook.txt")
    );
    let mut lost = Vec::new();
    for line in named.lines() {
        let (name, hash) = line.split_once(' ').expect("a name and a hash");
        let hash = Digest(u64::from_str_radix(hash, 16).expect("a hash"));
        if (Source::Embedded { name: name.to_owned(), id: hash }).scenario().is_err() {
            lost.push(name);
        }
    }
    assert!(lost.is_empty(), "assets/scenarios/ids.txt has lost an id of {lost:?}");
}

#[test]
fn tokens_of_former_scenarios_open_with_those_scenarios() {
    let tokens = concat!(
        include_str!("../../stored/former-scenario-tokens.txt"),
        include_str!("../../stored/former-scenario-tokens-0.4.0.txt")
    );
    for line in tokens.lines() {
        let (name, digest, replay) = super::stored::parse_token_line(line);
        let session = super::stored::reopen(name, digest, &replay);
        let current = read_scenario(name, builtin::find(name).expect("it is built in"));
        assert_ne!(*session.scenario(), current.expect("it is valid"), "{name}");
    }
}

#[test]
#[ignore = "slow"]
fn stored_progress_loads_and_lessons_resume() {
    let own = samples("lessons");
    for (file, text) in samples("progress") {
        let progress = Progress::read(&text).unwrap_or_else(|damage| panic!("{file}: {damage}"));
        assert_eq!(Progress::read(&progress.write()).as_ref(), Ok(&progress), "{file}");
        for (name, kept) in progress.lessons {
            let text = own.iter().find(|it| it.0 == name).map(|it| it.1.clone());
            let text = text.unwrap_or_else(|| crate::common::former_text(&name));
            let lesson = read_lesson(&name, &text)
                .expect("it is a lesson")
                .into_exercise()
                .expect("it is an exercise");
            let left = kept.resume_point.as_ref().map_or(0, |place| place.starts.len() - 1);
            let (tutor, _) = Tutor::resume(lesson, kept.clone());
            // A built-in lesson may resume a few steps away from the saved step, because those
            // lessons have been edited since the progress was saved.
            let is_near = file != "own-lesson"
                && (name == "facebook" || tutor.step_index().abs_diff(left) <= 6);
            assert!(
                tutor.step_index() == left || is_near,
                "{file}: {name} at {}",
                tutor.step_index()
            );
            let now = tutor.progress();
            assert_eq!((&now.answers, now.finished), (&kept.answers, kept.finished), "{file}");
            assert!(now.reached >= kept.reached, "{file}");
            // This sample's exercise is never edited, so each action is replayed at its own time.
            if file == "own-lesson" {
                let [replayed, saved] = [now, kept].map(|it| it.resume_point.expect("it has one"));
                assert_eq!(replayed.commands, saved.commands);
            }
        }
    }
}

#[test]
fn scenarios_and_lessons_of_the_first_release_are_read() {
    for (name, text) in samples("scenarios") {
        let scenario = read_scenario(&name, &text).unwrap_or_else(|report| panic!("{report}"));
        let mut session = Session::new(scenario, 1);
        assert!(session.advance_to(Instant(1_000_000), 1_000_000), "{name}");
    }
    for (name, text) in samples("lessons") {
        let reports = lint(&name, &text);
        assert!(reports.is_empty(), "{}", reports[0]);
    }
}

#[test]
fn a_keymap_of_the_first_release_is_read() {
    let mut keymap = Keymap::default();
    assert_eq!(keymap.apply_file("keys.ron", include_str!("../../stored/keys.ron")), []);
    let asks = |code| keymap.lab_command(&KeyEvent::new(code, KeyModifiers::NONE));
    assert_eq!(asks(KeyCode::F(1)), Some(faultlab::testing::input::command::Command::Class('1')));
    assert_eq!(asks(KeyCode::Char('y')), Some(faultlab::testing::input::command::Command::Why));
    assert_eq!(asks(KeyCode::Char('1')), None);
}

#[test]
#[ignore = "slow"]
fn the_files_of_later_releases_open() {
    let releases = ["021de09", "b9648ebb", "0024192f"];
    for (name, text) in releases.into_iter().flat_map(samples) {
        let fails = |report: &dyn std::fmt::Display| -> ! { panic!("{name}: {report}") };
        match name.as_str() {
            "mesh" => {
                let file = read_scenario_file(&name, &text).unwrap_or_else(|it| fails(&it));
                assert!(Session::new(file.scenario, 1).advance_to(Instant(1_000_000), 1_000_000));
            }
            "lesson" => _ = read_lesson(&name, &text).unwrap_or_else(|it| fails(&it)),
            "talk" => _ = read_talk(&name, &text).unwrap_or_else(|it| fails(&it)),
            "incident" => {
                let file = tempfile::Builder::new().suffix(".ron").tempfile().expect("a file");
                fs::write(&file, &text).expect("it is writable");
                let mut check = Command::new(env!("CARGO_BIN_EXE_faultlab"));
                let output = check.arg("check").arg(file.path()).output().expect("it starts");
                assert!(output.status.success(), "{output:?}");
            }
            "keys" => assert_eq!(Keymap::default().apply_file(&name, &text), []),
            "replay" | "token" => {
                let replay = Replay::from_ron(&name, &text).or_else(|_| Replay::from_token(&text));
                let session = replay.and_then(|it| it.open()).unwrap_or_else(|it| fails(&it));
                assert_eq!(Digest(session.digest()).to_string(), "85fe5a9d9d5f9b70");
                assert_eq!(session.commands().len(), 2);
            }
            "talk-state" => {
                let saved: SavedTalk = ron::from_str(&text).unwrap_or_else(|it| fails(&it));
                assert_eq!((saved.talk.as_str(), saved.votes.len()), ("silence", 1));
            }
            "progress" => super::stored::assert_text_round_trips(&text),
            _ => fails(&"no test reads this sample"),
        }
    }
}

#[test]
#[ignore = "slow"]
fn stored_results_of_the_exam_of_design_and_of_on_call_are_shown() {
    let load_progress = |name: &str| {
        let progress = Progress::read(include_str!("../../stored/0024192f/progress.json"));
        Ok(progress.expect("it is valid").lessons.remove(name).unwrap_or_default())
    };
    let exam = load_progress("exam").expect("it is stored");
    assert_eq!((exam.finished, exam.answers.values().filter(|it| it.right).count()), (1, 2));
    let options = StartupOptions { load_progress, ..StartupOptions::default() };
    let mut state = State::new(StartScreen::Lesson("exam".to_owned()), options);
    assert!(state.stack.get::<ExerciseScreen>().is_some() && state.toast.is_none());
    assert_eq!(design::open_link(&mut state, "design"), Some(Ok(())));
    assert!(text(&mut state, 80, 24).contains("✓ 32"));
    assert_eq!(on_call::open_link(&mut state, "oncall-4"), Some(Ok(())));
    let finish = |state: &mut State| {
        while state.is_busy() {
            app::tick(state, 33_000, &mut || false);
        }
    };
    finish(&mut state);
    for key in [KeyCode::Char('1'), KeyCode::Enter] {
        press(&mut state, key);
    }
    finish(&mut state);
    let debrief = text(&mut state, 80, 24);
    assert!(debrief.contains("1 of your last 2 right"), "{debrief}");
    assert!(debrief.contains("played this case before"), "{debrief}");
}
