//! Tests of talks: navigation with a presentation remote, different speeds, audience experiments,
//! and resuming after the program is killed in a pseudo-terminal.

#![allow(clippy::unwrap_used)]

use std::path::{Path, PathBuf};
use std::process::Command;

use crossterm::event::{Event, KeyCode};
use faultlab::testing::app::talk_rehearsal::{
    KeyTiming, capture, present, press_random_keys, rehearse,
};
use faultlab::testing::screen::startup_options::{StartScreen, StartupOptions, TalkStart};
use faultlab::testing::{State, app};
use faultlab_assets::TALKS;
use faultlab_course::lessons;
use faultlab_course::talks::homework_grading::mark;
use faultlab_course::talks::{self, Answer, Phase, Talk, TalkPosition, read_talk};
use faultlab_lab::scenario::builtin;
use faultlab_lab::{Replay, RunCommand, Session, read_scenario};
use faultlab_lessons::LESSONS;
use faultlab_protocols::faults::{Change, FaultSpec, Target};
use faultlab_sim::{Address, CrashDurability, Instant, Rate, Span};
use faultlab_support::share;

use crate::common::{FORMER_TALKS, former_talk, former_talk_file, former_talk_text};

const PROGRAM: &str = env!("CARGO_BIN_EXE_faultlab");

fn talk(name: &str) -> Talk {
    former_talk(name)
}

fn start_talk(name: &str) -> State {
    let show = TalkStart::new(name.to_owned(), talk(name));
    State::new(StartScreen::Talk(Box::new(show)), StartupOptions::default())
}

fn press(state: &mut State, keys: &[KeyCode]) {
    for key in keys {
        app::input(state, &Event::Key((*key).into()));
    }
}

fn ticks(state: &mut State, frames: usize) {
    for _ in 0..frames {
        app::tick(state, 33_000, &mut || true);
    }
}

#[test]
#[ignore = "slow"]
fn every_talk_can_be_presented_with_one_key() {
    for name in share(FORMER_TALKS) {
        let talk = talk(name);
        let shown = present(&talk, KeyTiming::Hurried, |_, _| {});
        assert_eq!(shown.len(), talk.stops().count(), "{name}");
        // A change to the screens may cause warnings in these talks, which stand for users' own.
        let path = crate::common::former_talk_file(name);
        super::commands::ends(&["present", &path, "--check"], 0);
    }
}

#[test]
#[ignore = "slow"]
fn talk_opens_with_its_goal_and_reveals_no_answer_early() {
    for name in FORMER_TALKS {
        let talk = talk(name);
        let shown = present(&talk, KeyTiming::Hurried, |_, _| {});
        let reads = |shown: &str, text: &str| shown.contains(&text[..text.len().min(60)]);
        assert!(reads(&shown[0].text(), &talk.goal), "{name}: {}", shown[0].text());
        let last = shown.last().unwrap().text();
        for (_, compared) in talk.slides.last().unwrap().figure.table_rows() {
            assert!(last.contains(compared), "{name}: {compared} is missing in {last}");
        }
        for shown in shown.iter().filter(|shown| shown.stop.phase == Phase::SlideStart) {
            // While a question is open, the run's outcome must be hidden, because it could reveal
            // the answer.
            assert!(!shown.text().contains("FAILURE"), "{name}: {}", shown.text());
            let question = talk.slides[shown.stop.slide].poll.as_ref().unwrap();
            for answer in &question.answers {
                assert!(!answer.why().is_empty(), "{name}: why {}", answer.text());
                assert!(!shown.text().contains(answer.why()), "{name}: {}", answer.why());
            }
        }
    }
}

#[test]
fn verdict_is_hidden_during_playback() {
    let mut state = start_talk("silence");
    let on_its_way = |state: &mut State, stop: TalkPosition| {
        press(state, &[KeyCode::PageDown]);
        ticks(state, 30);
        let text = capture(state, stop).text();
        press(state, &[KeyCode::PageDown]);
        text
    };
    press(&mut state, &[KeyCode::PageDown; 2]);
    let text = on_its_way(&mut state, TalkPosition::slide_end(1));
    assert!(text.contains("Which followers will know") && text.contains("n1 CRASHED"), "{text}");
    assert!(!text.contains("FAILURE") && !text.contains('✓'), "{text}");
    let talk = talk("silence");
    let text = on_its_way(&mut state, TalkPosition::slide_end(2));
    assert!(text.contains(&talk.slides[2].figure.excerpt().unwrap().meanwhile), "{text}");
    assert!(!text.contains("This is a failover"), "what comes isn't told before it does: {text}");
}

#[test]
#[ignore = "slow"]
fn every_step_with_playback_shows_text() {
    for name in FORMER_TALKS {
        for beat in talk(name).slides {
            let excerpt = beat.figure.excerpt().expect("version 1 has no casts");
            let plays = excerpt.end() > excerpt.at;
            let says = beat.poll.is_some() || !excerpt.meanwhile.is_empty();
            assert!(!plays || says, "{name}: {}", beat.name);
        }
    }
}

#[test]
#[ignore = "slow"]
fn audience_experiments_do_not_change_a_talk() {
    for salt in 1..4 {
        let (_, surprises) = rehearse(&talk("silence"), salt);
        assert_eq!(surprises, Vec::<String>::new(), "luck {salt}");
    }
}

#[test]
#[ignore = "slow"]
fn a_talk_is_the_same_at_any_pace() {
    let talk = talk("silence");
    let hurried = present(&talk, KeyTiming::Hurried, |_, _| {});
    for frame_us in [33_000, 7_001] {
        assert!(present(&talk, KeyTiming::Patient(frame_us), |_, _| {}) == hurried, "{frame_us}");
    }
}

#[test]
#[ignore = "slow"]
fn navigation_restores_the_step_after_experiments() {
    let mut state = start_talk("silence");
    press(&mut state, &[KeyCode::PageDown; 4]);
    let stop = TalkPosition::slide_end(1);
    assert_eq!(state.presenter().unwrap().stop, stop);
    let there = capture(&state, stop);
    assert_eq!(there.verdict, "NO LEADER");
    for salt in 0..8 {
        press_random_keys(&mut state, salt);
        press(&mut state, &[KeyCode::PageUp]);
        while state.presenter().unwrap().is_blank {
            press(&mut state, &[KeyCode::PageUp]);
        }
        press(&mut state, &[KeyCode::PageDown, KeyCode::PageDown]);
        assert!(capture(&state, stop) == there, "luck {salt}");
    }
    press(&mut state, &[KeyCode::Char('b')]);
    assert!(capture(&state, stop).text().trim().is_empty(), "the screen is blank");
    press(&mut state, &[KeyCode::Char('b')]);
    assert_eq!(capture(&state, stop), there);
}

#[test]
fn keypress_timing_does_not_change_the_run() {
    let commands = |frames: usize| {
        let mut state = start_talk("silence");
        press(&mut state, &[KeyCode::Char(' ')]);
        ticks(&mut state, frames);
        press(&mut state, &[KeyCode::Char('1')]);
        state.lab().unwrap().session().commands().to_vec()
    };
    let quick = commands(1);
    assert_eq!(quick.len(), 1);
    assert_eq!(quick[0].0, Instant(1_000_001));
    assert_eq!(commands(40), quick);
}

#[test]
fn vote_counts_are_hidden_until_the_second_vote() {
    let mut state = start_talk("silence");
    let stop = TalkPosition::slide_start(1);
    press(&mut state, &[KeyCode::PageDown; 2]);
    let count = |state: &mut State, hands: &str| {
        press(state, &[KeyCode::Enter]);
        hands.chars().for_each(|c| press(state, &[KeyCode::Char(c)]));
        assert!(!capture(state, stop).text().contains(hands), "nobody may read {hands}");
        press(state, &[KeyCode::Enter]);
    };
    count(&mut state, "41 7 3");
    assert!(!capture(&state, stop).text().contains("41"));
    count(&mut state, "1 50 0");
    let text = capture(&state, stop).text();
    assert!(text.contains("41 → 1") && text.contains("7 → 50"), "{text}");
    assert!(!text.contains('✓'), "nothing is given away: {text}");
    press(&mut state, &[KeyCode::PageDown, KeyCode::PageDown]);
    let text = capture(&state, stop).text();
    assert!(text.contains("✓ B  None of them"), "{text}");
    assert!(text.contains("you can see the crash, but the followers cannot"), "{text}");
}

#[test]
#[ignore = "slow"]
fn rehearsal_reports_problems_in_a_talk() {
    let mut talk = talk("silence");
    talk.slides.truncate(2);
    talk.slides[0].notes.clear();
    talk.slides[0].headline = "2 LEADERS".to_owned();
    let question = talk.slides[1].poll.as_mut().unwrap();
    question.answers[1] = Answer::Right("so ".repeat(80), String::new());
    talk.slides[1].caption = "After 777 ms nobody knows.".to_owned();
    let (_, surprises) = rehearse(&talk, 1);
    for what in [
        "calm: the headline is HEALTHY",
        "calm: no speaker notes",
        "stop: the text takes 7 lines",
        "stop: the text mentions 777",
    ] {
        assert!(surprises.iter().any(|found| found.starts_with(what)), "{what}: {surprises:?}");
    }
}

#[test]
fn invalid_talk_is_reported_with_its_location() {
    let text = former_talk_text("silence");
    for (right, wrong, message) in [
        ("run: \"gray\"", "run: \"grey\"", "the talk has no run `grey`"),
        ("Named(\"steady\")", "Named(\"stedy\")", "`stedy` isn't a built-in scenario"),
        ("Right(\"Never\"", "Wrong(\"Never\"", "0 answers are marked `Right`"),
        ("(\"patience\", ", "(\"patients\", ", "there is no earlier step `patients`"),
        ("until: \"1151ms\",", "", "ends before its actions take effect"),
        ("name: \"awake\"", "name: \"cut\"", "two steps are called `cut`"),
        ("at: \"2010ms\"", "at: \"5ms\"", "`5ms` is earlier than the step `freeze`"),
    ] {
        assert!(text.contains(right), "{right}");
        let report = read_talk("talk.ron", &text.replacen(right, wrong, 1)).unwrap_err();
        assert!(report.message.contains(message) && report.line > 1, "{report}");
    }
}

/// Runs a scenario with one fault injected per second, and returns its replay.
fn replay_with_faults(faults: &[FaultSpec]) -> Replay {
    let text = builtin::find("steady").unwrap();
    let mut session = Session::new(read_scenario("steady", text).unwrap(), 7);
    for (second, fault) in (1..).zip(faults) {
        session.advance_to(Instant(second * 1_000_000), u64::MAX);
        session.apply(RunCommand::Inject { fault: fault.clone(), heal_after: None });
    }
    session.advance_to(Instant(6_000_000), u64::MAX);
    Replay::of(&session)
}

/// Returns a homework submission in which the leader responds late to clients but on time to other
/// nodes.
fn submission() -> Replay {
    let delay = Some(Span::millis(400));
    replay_with_faults(&[FaultSpec::Gray { node: Target::Leader, rate: Rate::ALWAYS, delay }])
}

#[test]
#[ignore = "slow"]
fn replays_and_lessons_convert_to_talks() {
    let replay = submission();
    let talk = talks::of_run(&replay).unwrap();
    let last = talk.stops().next_back().unwrap();
    assert_eq!((last.slide, last.phase), (1, Phase::SlideEnd));
    assert_eq!(talk.simulate_to(last, None).digest(), replay.digest.0);
    for (name, _) in LESSONS {
        let talk = talks::of_lesson(&lessons::LessonFile::Exercise(Box::new(
            crate::common::former_lesson(name),
        )));
        assert!(talk.slides.iter().all(|beat| beat.poll.is_some()), "{name} asks");
        if let Some(last) = talk.stops().next_back() {
            assert_eq!(talk.simulate_to(last, None).clock(), talk.time_at(last), "{name}");
        }
    }
    let lesson = talks::of_lesson(&lessons::find("fault-error-failure").unwrap().unwrap());
    assert!(!lesson.slides.is_empty());
    assert_eq!(present(&lesson, KeyTiming::Hurried, |_, _| {}).len(), lesson.stops().count());
}

#[test]
#[ignore = "slow"]
fn homework_is_graded_by_the_outcome_of_the_run() {
    let replay = submission();
    let solves = |name: &str| mark(&replay, &talk(name).homework.unwrap()).unwrap();
    let marked = solves("silence");
    assert_eq!((marked.failure_reason, marked.faults), (None, 1));
    assert!(solves("assumptions").failure_reason.unwrap().contains("a violation of durability"));
}

#[test]
#[ignore = "slow"]
fn lost_write_homework_is_solvable_without_byzantine_faults() {
    let all = || Target::Nodes((1..=5).map(Address::Node).collect());
    let no_sync =
        FaultSpec::Config { change: Change::NoSync, nodes: all(), every: None, guarded: false };
    let power = FaultSpec::CrashRecovery {
        node: all(),
        disk: CrashDurability::UnsyncedLost,
        down: Span::secs(1),
    };
    let replay = replay_with_faults(&[no_sync, power]);
    let marked = mark(&replay, &talk("assumptions").homework.unwrap()).unwrap();
    assert_eq!((marked.failure_reason, marked.faults), (None, 2));
}

/// Creates an empty data directory for the program.
fn folder(name: &str) -> PathBuf {
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join("talks").join(name);
    let _ = std::fs::remove_dir_all(&folder);
    std::fs::create_dir_all(&folder).unwrap();
    folder
}

fn faultlab(data: &Path, arguments: &[&str]) -> (Option<i32>, String) {
    let output = Command::new(PROGRAM).args(arguments).env("FAULTLAB_DATA", data).output().unwrap();
    (output.status.code(), String::from_utf8(output.stdout).unwrap())
}

#[cfg(unix)]
#[test]
#[ignore = "slow"]
fn killed_talk_resumes_at_the_same_step() {
    use crate::pty::Pty;

    const PAGE_DOWN: &str = "\x1b[6~";
    let talk = talk("silence");
    let data = folder("killed");
    let environment = [("FAULTLAB_DATA", data.to_str().unwrap())];
    let open =
        || Pty::start(PROGRAM, &["present", &former_talk_file("silence")], &environment, (100, 30));
    let mut pty = open();
    for (number, stop) in talk.stops().enumerate() {
        let beat = &talk.slides[stop.slide];
        if number > 0 {
            // If simulated time passes during this step, a second press skips the playback. Both
            // are sent at once, so that the playback cannot end between them.
            let plays = talk.time_at(stop) > talk.time_at(TalkPosition::slide_start(stop.slide));
            pty.send(&PAGE_DOWN.repeat(1 + usize::from(plays)));
        }
        let says = match (stop.phase, &beat.poll) {
            (Phase::Title, _) => &talk.goal,
            (Phase::SlideStart, Some(question)) => &question.question,
            _ => &beat.caption,
        };
        pty.wait_text(&says[..says.len().min(60)]);
        if number == 5 {
            let (code, notes) = faultlab(&data, &["notes"]);
            assert_eq!(code, Some(0));
            assert!(notes.contains(&format!("step {} of {}", stop.slide + 1, talk.slides.len())));
            pty.signal("KILL");
            pty.exit_code();
            pty = open();
            pty.wait_text(&says[..says.len().min(60)]);
        }
    }
    // Ending a talk needs confirmation.
    pty.send("q");
    pty.wait_text("End the talk?");
    pty.send("q");
    assert_eq!(pty.exit_code(), 0);
    pty.wait("the terminal as it was", |screen| !screen.alternate_screen());
    pty.assert_restored();
    assert_eq!(faultlab(&data, &["notes"]).0, Some(2), "it's over");
}

#[test]
#[ignore = "slow"]
fn grade_turns_a_list_of_tokens_into_a_table() {
    let data = folder("grade");
    let token = submission().to_token();
    let list = data.join("words.txt");
    std::fs::write(&list, format!("Ada {token}\nBob, {token}\nEve FL3-AAAA\n")).unwrap();
    let list = list.to_str().unwrap();
    let (code, table) = faultlab(&data, &["grade", list, "--talk", &former_talk_file("silence")]);
    let joined = table.replace("\n ", " ");
    let rows: Vec<String> = joined.lines().map(super::commands::unwrapped).collect();
    assert_eq!((code, rows.len()), (Some(1), 4), "{table}");
    assert!(rows[1].starts_with("Ada") && rows[1].contains("yes"), "{table}");
    assert!(rows[2].contains("the same run as Ada"), "{table}");
    assert!(rows[3].contains("unreadable") && rows[3].contains("truncated"), "{table}");
    let (_, csv) =
        faultlab(&data, &["grade", list, "--csv", "--talk", &former_talk_file("silence")]);
    assert!(csv.contains("\"Ada\",\"yes\",\"1\""), "{csv}");
}

#[test]
#[ignore = "slow"]
fn present_without_a_name_lists_the_talks() {
    let (code, list) = faultlab(&folder("list"), &["present"]);
    assert_eq!((code, list.lines().count()), (Some(0), TALKS.len()));
    assert!(list.contains("Timeouts and failure detection (10:00 minutes)"), "{list}");
}

#[test]
#[ignore = "slow"]
fn handout_puts_questions_before_answers() {
    let data = folder("handout");
    let (code, page) = faultlab(&data, &["handout", "silence"]);
    assert_eq!(code, Some(0));
    let (questions, after) = page.split_once("## Answers").unwrap();
    assert!(questions.contains("- [ ] B. Neither") && !questions.contains("REPLACED"));
    assert!(after.contains("*REPLACED*") && after.contains("faultlab lab --talk silence"));
    assert!(questions.contains("Cause a stale read") && !questions.contains("ReadIndex"));
    assert!(after.contains("turn ReadIndex off"));
    let (_, page) = faultlab(&data, &["handout", "assumptions", "--questions"]);
    let asks_of_pbft = |line: &&str| line.starts_with("**3.") || line.starts_with("**4.");
    assert_eq!(
        page.lines().filter(asks_of_pbft).filter(|it| it.contains("Four PBFT nodes")).count(),
        2
    );
    let pictures = data.join("pictures");
    let (code, _) =
        faultlab(&data, &["handout", "silence", "--pictures", pictures.to_str().unwrap()]);
    assert_eq!(code, Some(0));
    let page = std::fs::read_to_string(pictures.join("handout.md")).unwrap();
    assert!(page.contains("](screen-3.svg)") && pictures.join("screen-3.svg").is_file());
}
