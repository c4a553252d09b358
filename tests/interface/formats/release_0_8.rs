//! Opens what release 0.8.0 wrote, as users who kept it would.

use crossterm::event::KeyCode;
use faultlab::testing::app::open::home_entries;
use faultlab::testing::screen::builtin_content;
use faultlab::testing::{StartScreen, StartupOptions, State, app};
use faultlab_course::lessons::{LessonProgress, Progress};
use faultlab_lab::{Replay, Session};
use faultlab_support::share;

use super::stored;
use crate::common::{press, text};
use crate::scratch::Scratch;

const PROGRESS: &str = "5ce52f9c/progress.json";

fn progress(lesson: &str) -> Result<LessonProgress, String> {
    stored::progress_of(PROGRESS, lesson)
}

/// Asserts that a run opens with all its commands. `stored_replays` checks whether it diverges.
fn reopen(name: &str, replay: &Replay, commands: usize) -> Session {
    let reopened = replay.reopen().unwrap_or_else(|error| panic!("{name}: {error}"));
    assert_eq!(reopened.session.commands().len(), commands, "{name}");
    reopened.session
}

/// Checks that `{prefix}replay.ron` and `{prefix}token.txt` open as the same run, and returns it.
fn reopen_file_and_token(prefix: &str, commands: usize) -> Session {
    let file_name = format!("5ce52f9c/{prefix}replay.ron");
    let token_name = format!("5ce52f9c/{prefix}token.txt");
    let file = Replay::from_ron(&file_name, &stored::read(&file_name)).expect("it is valid");
    let token = Replay::from_token(&stored::read(&token_name)).expect("it is valid");
    let session = reopen(&file_name, &file, commands);
    assert_eq!(reopen(&token_name, &token, commands).digest(), session.digest(), "{token_name}");
    session
}

#[test]
#[ignore = "slow"]
fn its_runs_of_each_protocol_and_a_service_graph_open_with_their_actions() {
    let tokens = stored::read("5ce52f9c/protocol-tokens.txt");
    assert_eq!(tokens.lines().count(), 15);
    for line in share(tokens.lines()) {
        let (name, _, replay) = stored::parse_token_line(line);
        // In these runs, the fault ends without a command to heal it.
        let commands = if matches!(name, "quorum-store" | "paxos") { 1 } else { 2 };
        reopen(name, &replay, commands);
    }
}

#[test]
#[ignore = "slow"]
fn its_saved_replay_opens_with_its_actions() {
    reopen_file_and_token("", 2);
}

#[test]
fn its_manual_run_opens_as_a_replay_and_as_a_script() {
    reopen_file_and_token("manual-", 3);
    stored::assert_check_exits_with(0, &stored::path("5ce52f9c/manual-script.ron"));
}

#[test]
#[ignore = "slow"]
fn its_repaired_incident_opens_as_repaired() {
    // The repair is stored in the scenario, so the run has no commands.
    let session = Box::new(reopen_file_and_token("repaired-incident-", 0));
    let start = StartScreen::Replay { session, name: String::new() };
    let mut state = State::new(start, StartupOptions::default());
    app::tick(&mut state, 0, &mut || false);
    let screen = text(&mut state, 120, 36);
    assert!(screen.contains("reconnect the backbone at 16:02"), "{screen}");
}

#[test]
#[ignore = "slow"]
fn its_homework_submissions_still_pass() {
    reopen_file_and_token("homework-silence-", 2);
    reopen_file_and_token("homework-assumptions-", 3);
    assert_homework_passes("silence", &["--exercise", "stale-read"]);
    assert_homework_passes("assumptions", &[]);
}

fn assert_homework_passes(talk: &str, options: &[&str]) {
    let token = stored::read(&format!("5ce52f9c/homework-{talk}-token.txt"));
    let scratch = Scratch::new();
    scratch.write("class.csv", format!("Ada,{token}"));
    let mut arguments = vec!["grade", "class.csv", "--talk", talk];
    arguments.extend_from_slice(options);
    let output = scratch.run(&arguments);
    assert_eq!(output.code, Some(0), "{talk}: {output:?}");
}

#[test]
fn its_progress_round_trips() {
    stored::assert_progress_round_trips(PROGRESS);
}

#[test]
#[ignore = "slow"]
fn its_short_path_resumes_at_the_fourth_failure_class() {
    let options = StartupOptions {
        list_home_entries: || {
            let saved = Progress::read(&stored::read(PROGRESS)).expect("it is valid");
            builtin_content::course(&saved.lessons, 0)
        },
        load_progress: progress,
        ..StartupOptions::default()
    };
    let mut state = State::new(StartScreen::Home, options);
    home_entries::list(&mut state);
    let home = text(&mut state, 120, 36);
    assert!(home.contains("resume: the 30-minute path"), "{home}");

    for key in [KeyCode::Down, KeyCode::Enter, KeyCode::Enter] {
        press(&mut state, key);
    }
    let page = text(&mut state, 120, 36);
    assert!(page.contains("The nine failure classes"), "{page}");
    assert!(page.contains("╭ Timing failure"), "{page}");
}

#[test]
#[ignore = "slow"]
fn its_exam_resumes_at_the_third_case() {
    let exam = progress("exam").expect("it is stored");
    assert!(exam.answers.contains_key("case-1") && exam.answers.contains_key("case-2"));
    stored::assert_exam_resumes_at(3, progress);
}
