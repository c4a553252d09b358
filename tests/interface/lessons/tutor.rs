//! Tests of the lesson linter and the tutor. Built-in lessons pass the linter, and invalid ones are
//! reported with a location. The tutor requires a prediction before a fault, accepts any solution
//! to a task, and can return to every step.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use faultlab::testing::State;
use faultlab::testing::app::open;
use faultlab::testing::exercise::ExerciseScreen;
use faultlab::testing::screen::startup_options::{StartScreen, StartupOptions, UserLessonFile};
use faultlab_course::lessons::format::Choice;
use faultlab_course::lessons::lint::autoplay::Answers;
use faultlab_course::lessons::lint::{every_way, lint};
use faultlab_course::lessons::page_content::{Block, Reply};
use faultlab_course::lessons::{
    Choices, Exercise, ExerciseStep, Input, LessonProgress, Progress, Tutor, play, read_lesson,
};
use faultlab_lab::{RunCommand, Session};
use faultlab_lessons::LESSONS;
use faultlab_protocols::faults::{FaultSpec, Target};
use faultlab_sim::{Address, CrashDurability, Span};
use faultlab_support::share;

/// A lesson with one step of every kind.
const SMALL: &str = include_str!("../../lessons/small.ron");

fn small() -> Exercise {
    read_lesson("small.ron", SMALL)
        .expect("it is a lesson")
        .into_exercise()
        .expect("it is an exercise")
}

fn first() -> Exercise {
    read_lesson("first", include_str!("../../lessons/first.ron"))
        .expect("it is a lesson")
        .into_exercise()
        .expect("it is an exercise")
}

/// Advances to the named step, using the correct answers and the first solution of each task.
fn until(lesson: &Exercise, name: &str) -> (Tutor, Session) {
    let (mut tutor, mut session) = Tutor::begin(lesson.clone(), LessonProgress::default());
    while lesson.steps[tutor.step_index()].name() != name {
        complete_step(lesson, &mut tutor, &mut session);
    }
    (tutor, session)
}

/// Completes one step with its correct answer or first solution.
fn complete_step(lesson: &Exercise, tutor: &mut Tutor, session: &mut Session) {
    let at = tutor.step_index();
    let mut step = |input| tutor.step(session, input).expect("the input does something");
    match &lesson.steps[at] {
        ExerciseStep::Predict(question) | ExerciseStep::Quiz(question) => {
            let right = question.options.iter().position(Choice::is_right);
            step(Input::Digit(right.expect("one is right") as u8 + 1));
            step(Input::Digit(2));
            if question.reason {
                step(Input::Reason("so I think".to_owned()));
            }
        }
        ExerciseStep::Do(_)
        | ExerciseStep::Watch(_)
        | ExerciseStep::Label(_)
        | ExerciseStep::Classify(_)
        | ExerciseStep::Choose(_) => {
            step(Input::Skip);
        }
        ExerciseStep::Compare(compare) => {
            step(Input::Skip);
            let right = compare.options.iter().position(Choice::is_right);
            if let Some(right) = right {
                step(Input::Digit(right as u8 + 1));
                step(Input::Digit(2));
            }
        }
        ExerciseStep::Say(_) | ExerciseStep::Explain(_) | ExerciseStep::End(_) => {}
    }
    if tutor.step_index() == at && !tutor.is_over() {
        tutor.step(session, Input::Next).expect("the beat is done");
    }
}

fn stop(node: u16) -> RunCommand {
    let fault = FaultSpec::CrashStop { node: Target::Node(Address::Node(node)) };
    RunCommand::Inject { fault, heal_after: None }
}

#[test]
#[ignore = "slow"]
fn the_small_lesson_and_the_template_pass_the_linter() {
    let start = ("start.ron", faultlab_assets::LESSON_TEMPLATE);
    for (name, text) in [("small.ron", SMALL), start] {
        let reports: Vec<String> = lint(name, text).iter().map(ToString::to_string).collect();
        assert!(reports.is_empty(), "{}", reports.join("\n\n"));
    }
}

#[test]
fn every_lesson_file_is_registered() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("lessons");
    let listed: BTreeSet<&str> = LESSONS.iter().map(|(_, text)| *text).collect();
    for entry in std::fs::read_dir(folder).expect("the folder is there") {
        let path = entry.expect("a folder can be listed").path();
        if path.extension().is_none_or(|ending| ending != "ron") {
            continue;
        }
        let text = std::fs::read_to_string(&path).expect("a lesson is text");
        assert!(listed.contains(text.as_str()), "{} is not in LESSONS", path.display());
    }
}

#[test]
#[ignore = "slow"]
fn every_path_through_a_lesson_completes_and_fills_all_placeholders() {
    for (name, text) in &LESSONS[faultlab_lessons::COURSE..] {
        let lesson = read_lesson(name, text)
            .expect("it is a lesson")
            .into_exercise()
            .expect("it is an exercise");
        for choices in share(every_way(&lesson)) {
            let transcript = play(&lesson, choices);
            assert!(transcript.is_finished, "{name} {choices:?}: {:?}", transcript.problems);
            let plain = transcript.plain();
            assert!(!plain.contains("(not in this run)"), "{name} {choices:?}:\n{plain}");
            assert!(!plain.contains('{'), "{name} {choices:?}:\n{plain}");
            let answers = transcript.progress.answers;
            match choices.answers {
                Answers::Right => assert!(answers.values().all(|answer| answer.right)),
                Answers::Wrong(_) => assert!(answers.values().all(|answer| !answer.right)),
                Answers::Skipped => assert!(answers.values().all(|answer| answer.choice.is_none())),
            }
        }
    }
}

#[test]
fn lesson_is_deterministic() {
    let way = Choices { answers: Answers::Wrong(1), solution: 1 };
    assert_eq!(play(&first(), way), play(&first(), way));
}

#[test]
fn wrong_answer_shows_the_misconception_and_refuting_event() {
    let transcript = play(&first(), Choices { answers: Answers::Wrong(0), solution: 0 });
    let dormant = transcript.pages.iter().find(|page| page.kind == "explain").expect("it explains");
    let wrong = dormant.blocks.iter().position(|block| {
        matches!(block, Block::Reply { to: Reply::Wrong, misconception: Some(model), .. }
            if model == "a fault is a failure")
    });
    assert_eq!(wrong, Some(0), "the verdict comes first: {dormant:#?}");
    let (verdict, answer) = (dormant.blocks[0].plain(), dormant.blocks[1].plain());
    assert!(verdict.starts_with("✗ Not correct. You predicted \""), "{verdict}");
    assert!(answer.starts_with("The right answer: \""), "{answer}");
    assert!(matches!(dormant.blocks[2], Block::Event { .. }), "{dormant:#?}");
}

#[test]
#[ignore = "slow"]
fn failure_in_the_first_lesson_is_caused_by_the_learner() {
    for solution in 0..3 {
        let lesson = first();
        let (mut tutor, mut session) = until(&lesson, "lost");
        let before = session.verdicts().into_iter().find(|verdict| verdict.property == "durable");
        assert_eq!(before.map(|verdict| verdict.count), Some(0), "it held so far");
        tutor.show(&mut session, solution).expect("each solution brings it about");
        let lost = session.verdicts().into_iter().find(|verdict| verdict.property == "durable");
        assert!(lost.is_some_and(|verdict| verdict.count > 0), "solution {solution}");
        // As a control, run the same scenario without applying the task's solution. That run must
        // lose no writes.
        let mut honest = Session::new(lesson.scenario().clone(), lesson.seed);
        honest.advance_to(session.clock(), u64::MAX);
        let verdicts = honest.verdicts();
        let durable = verdicts.iter().find(|verdict| verdict.property == "durable");
        assert_eq!(durable.map(|verdict| verdict.count), Some(0));
    }
}

#[test]
fn fault_injection_requires_a_prediction() {
    let lesson = small();
    let (mut tutor, mut session) = until(&lesson, "guess");
    let digest = session.digest();
    let refused = tutor.apply(&mut session, stop(3));
    assert_eq!(refused, Err("make a prediction before you inject a fault"));
    tutor.step(&mut session, Input::Digit(2)).expect("an answer");
    assert_eq!(
        tutor.apply(&mut session, stop(3)),
        Err("say how sure you are before you inject a fault")
    );
    assert_eq!(
        tutor.step(&mut session, Input::Next),
        Err("first say how sure you are: press 1, 2 or 3")
    );
    assert!(tutor.step(&mut session, Input::Digit(4)).is_err(), "4 isn't a confidence");
    let end = session.clock() + Span::secs(1);
    assert!(tutor.advance(&mut session, end, u64::MAX), "time stands still");
    assert_eq!(session.digest(), digest, "nothing has happened");
    tutor.step(&mut session, Input::Digit(1)).expect("a confidence");
    assert!(tutor.apply(&mut session, stop(3)).is_ok(), "now it may be tried");
}

#[test]
fn skipped_prediction_is_stored_as_unanswered() {
    let lesson = small();
    let (mut tutor, mut session) = until(&lesson, "guess");
    tutor.step(&mut session, Input::Skip).expect("one key skips");
    assert_eq!(lesson.steps[tutor.step_index()].name(), "stopped");
    let answer = &tutor.progress().answers["guess"];
    assert_eq!((answer.choice, answer.confidence, answer.right), (None, None, false));
}

#[test]
#[ignore = "slow"]
fn task_accepts_any_solution_and_ignores_harmless_faults() {
    let lesson = small();
    let n1 = Target::Node(Address::Node(1));
    let ways: [&[FaultSpec]; 3] = [
        &[FaultSpec::CrashStop { node: Target::Node(Address::Node(2)) }],
        &[
            FaultSpec::SlowLink {
                from: n1.clone(),
                to: Target::Node(Address::Node(2)),
                by: Span::millis(3),
                jitter: Span::ZERO,
            },
            FaultSpec::ForgetfulDisk { node: n1, disk: CrashDurability::Wiped },
            FaultSpec::CrashStop { node: Target::Node(Address::Node(3)) },
        ],
        // The lesson's task is to stop a follower. A crash-recovery fault must count too, because
        // the node is down for a while.
        &[FaultSpec::CrashRecovery {
            node: Target::Node(Address::Node(3)),
            disk: CrashDurability::Durable,
            down: Span::secs(9),
        }],
    ];
    for way in ways {
        let (mut tutor, mut session) = until(&lesson, "stopped");
        for fault in way {
            assert!(!tutor.is_closed(), "{fault} is still to come");
            let command = RunCommand::Inject { fault: fault.clone(), heal_after: None };
            tutor.apply(&mut session, command).expect("a task may be tried at");
        }
        assert!(tutor.is_closed(), "{way:?}");
        tutor.step(&mut session, Input::Next).expect("it is done");
        tutor.step(&mut session, Input::Skip).expect("the watch goes to its end");
        assert!(!tutor.is_missed(), "{way:?}");
    }
}

#[test]
fn hints_appear_one_at_a_time_before_the_solution() {
    let lesson = first();
    let (mut tutor, mut session) = until(&lesson, "planted");
    let hints = |tutor: &Tutor, session: &Session| {
        let page = tutor.screen(session);
        page.blocks.iter().filter(|block| matches!(block, Block::Hint { .. })).count()
    };
    for shown in 1..=2 {
        tutor.step(&mut session, Input::Hint).expect("a hint");
        assert_eq!(hints(&tutor, &session), shown);
    }
    assert_eq!(tutor.step(&mut session, Input::Hint), Err("there are no more hints; x shows how"));
    tutor.step(&mut session, Input::Skip).expect("it is shown");
    assert!(tutor.is_closed());
}

#[test]
#[ignore = "slow"]
fn returning_to_a_step_restores_its_state() {
    let lesson = first();
    let (mut tutor, mut session) = Tutor::begin(lesson.clone(), LessonProgress::default());
    let mut begun = Vec::new();
    for _ in 0..lesson.steps.len() {
        begun.push((tutor.screen(&session), session.digest()));
        complete_step(&lesson, &mut tutor, &mut session);
    }
    assert!(tutor.is_over());
    for (at, (page, digest)) in begun.iter().enumerate().rev() {
        tutor.step(&mut session, Input::Goto(at)).expect("it was there before");
        assert_eq!(session.digest(), *digest, "beat {at}");
        assert_eq!(tutor.screen(&session), *page, "beat {at}");
    }
    // Going back does not begin another attempt, in which the answers would be known.
    while !tutor.is_over() {
        complete_step(&lesson, &mut tutor, &mut session);
    }
    assert_eq!(tutor.progress().finished, 1);
}

#[test]
fn step_can_be_restarted() {
    let lesson = small();
    let (mut tutor, mut session) = until(&lesson, "stopped");
    let digest = session.digest();
    for node in 1..=3 {
        let _ = tutor.apply(&mut session, stop(node));
    }
    let end = session.clock() + Span::secs(3);
    tutor.advance(&mut session, end, u64::MAX);
    assert_ne!(session.digest(), digest);
    tutor.step(&mut session, Input::Restart).expect("a beat can be begun anew");
    assert_eq!(session.digest(), digest);
    assert!(!tutor.is_closed());
}

#[test]
fn free_play_leaves_the_lesson_where_it_was() {
    let lesson = small();
    let (mut tutor, mut session) = until(&lesson, "guess");
    let (page, digest) = (tutor.screen(&session), session.digest());
    tutor.step(&mut session, Input::FreePlay).expect("at any time");
    tutor.apply(&mut session, stop(1)).expect("all is free here");
    let end = session.clock() + Span::secs(2);
    assert!(tutor.advance(&mut session, end, u64::MAX));
    assert!(tutor.step(&mut session, Input::Digit(1)).is_err(), "no answer is given by accident");
    tutor.step(&mut session, Input::FreePlay).expect("and back");
    assert_eq!((tutor.screen(&session), session.digest()), (page, digest));
}

#[test]
#[ignore = "slow"]
fn lesson_resumes_at_the_same_step() {
    let lesson = first();
    for name in ["when", "quiet", "contained", "label-error", "lost", "means"] {
        let (tutor, session) = until(&lesson, name);
        let mut progress = Progress::default();
        progress.lessons.insert("l".to_owned(), tutor.progress());
        let read = Progress::read(&progress.write()).expect("what was written can be read");
        let kept = read.lessons["l"].clone();
        let (again, run) = Tutor::resume(lesson.clone(), kept);
        assert_eq!(run.digest(), session.digest(), "{name}");
        assert_eq!(again.screen(&run), tutor.screen(&session), "{name}");
        assert_eq!(again.progress(), tutor.progress(), "{name}");
    }
}

/// A lesson must resume even if the step counts in its saved progress are too high, as they would
/// be if saved by a simulator version that takes more steps for the same run.
#[test]
#[ignore = "slow"]
fn lesson_resumes_after_an_engine_change() {
    for (lesson, names) in [
        (first(), &["planted", "quiet", "back", "contained", "lost", "means"][..]),
        (small(), &["hello", "guess", "went-on", "last"]),
    ] {
        for name in names {
            let (tutor, session) = until(&lesson, name);
            let mut kept = tutor.progress();
            for start in &mut kept.resume_point.as_mut().expect("it was left").starts {
                start.steps += 1 + start.steps / 3;
                start.record += 5;
            }
            let (again, run) = Tutor::resume(lesson.clone(), kept);
            assert_eq!(run.digest(), session.digest(), "{name}");
            assert_eq!(again.screen(&run), tutor.screen(&session), "{name}");
            assert_eq!(again.progress(), tutor.progress(), "{name}");
        }
    }
}

#[test]
fn edited_lesson_resumes_and_keeps_its_answers() {
    let (tutor, _) = until(&small(), "went-on");
    let kept = tutor.progress();
    let mut changed = small();
    changed.seed += 1;
    let (again, _) = Tutor::resume(changed, kept);
    assert_eq!(again.step_index(), tutor.step_index());
    assert!(again.progress().answers.contains_key("guess"));
}

#[test]
fn an_edited_lesson_withholds_feedback_if_it_is_an_exam() {
    for (was_exam, is_exam, seed) in
        [(true, true, 1), (true, true, 2), (false, true, 1), (true, false, 1), (false, false, 2)]
    {
        let original = Exercise { exam: was_exam, seed: 1, ..small() };
        let (mut tutor, mut session) = Tutor::begin(original, LessonProgress::default());
        tutor.revise(&mut session, Exercise { exam: is_exam, seed, ..small() });
        while tutor.exercise().steps[tutor.step_index()].name() != "last" {
            if tutor.step(&mut session, Input::Next).is_err() {
                tutor.step(&mut session, Input::Skip).expect("an open step can be skipped");
            }
        }
        tutor.step(&mut session, Input::Skip).expect("a question can be skipped");
        let page = tutor.screen(&session).plain();
        assert_eq!(page.contains("The right answer"), !is_exam, "{was_exam} {seed}: {page}");
    }
}

#[test]
fn only_ascii_letters_run_experiments() {
    let (tutor, session) = until(&small(), "hello");
    let mut page = tutor.screen(&session);
    page.offers[0].input = Input::Probe(1);
    assert_eq!(
        ['a', 'b'].map(|key| page.probe(key)),
        [0, 1].map(|index| Some(Input::Probe(index)))
    );
    // The low bytes of `š` and `ѡ` are that of `a`.
    for key in ['c', 'A', 'é', 'š', 'ѡ'] {
        assert_eq!(page.probe(key), None, "{key}");
    }
}

#[test]
fn only_the_first_answer_is_stored() {
    let (mut tutor, mut session) = until(&small(), "last");
    for answer in [1, 2] {
        tutor.step(&mut session, Input::Digit(answer)).expect("an answer");
        tutor.step(&mut session, Input::Digit(3)).expect("a confidence");
        let page = tutor.screen(&session).plain();
        assert_eq!(page.contains("✓ Correct."), answer == 2, "{page}");
        tutor.step(&mut session, Input::Restart).expect("again");
    }
    let kept = &tutor.progress().answers["last"];
    assert_eq!((kept.choice, kept.right), (Some(0), false));
    assert_eq!(kept.misconception.as_deref(), Some("more nodes help no more"));
}

/// Writes the `SMALL` lesson to `file`, opens it as a user's own lesson, and advances to its task
/// "Stop a follower".
fn author(file: &Path) -> State {
    let read = |files: &[PathBuf]| {
        let name = files[0].display().to_string();
        vec![UserLessonFile {
            name,
            text: std::fs::read_to_string(&files[0]).map_err(|e| e.to_string()),
        }]
    };
    std::fs::write(file, SMALL).expect("written");
    let options = StartupOptions {
        lesson_paths: vec![file.to_owned()],
        read_user_lessons: read,
        ..StartupOptions::default()
    };
    let start = StartScreen::Lesson(file.display().to_string());
    let mut state = State::new(start, options);
    for input in [Input::Next, Input::Skip, Input::Next, Input::Digit(2), Input::Digit(3)] {
        open::exercise_steps::step(&mut state, input);
    }
    assert!(!open::user_lessons::read(&mut state), "nothing has changed");
    state
}

#[test]
fn live_reload_shows_edits_and_errors() {
    let folder = tempfile::tempdir().expect("a folder for the test");
    let file = folder.path().join("mine.ron");
    let mut state = author(&file);
    let edits = [
        // Each tuple holds a text in the lesson file, its replacement, and the text that the screen
        // must show after the lesson reloads.
        ("Stop a follower.", "Stop one, any one.", "Stop one, any one."),
        ("minutes: 2", "minutez: 2", "line 5, column 5: `minutez` isn't a field"),
        ("minutes: 2", "minutes: 3", "Stop a follower."),
        ("nodes: 3,", "nodes: 5,", "Stop a follower."),
        ("Say(name: \"hello\"", "Say(name: \"first\", text: \"!\"), Say(name: \"hello\"", "Stop a"),
    ];
    for (old, new, expected) in edits {
        assert_eq!(SMALL.matches(old).count(), 1, "{old} is there once");
        std::fs::write(&file, SMALL.replace(old, new)).expect("written");
        assert!(open::user_lessons::read(&mut state), "{new} is seen");
        let page = &state.stack.get::<ExerciseScreen>().expect("the lesson stays open").page;
        assert!(page.plain().contains(expected) && page.kind == "do", "{new}: {}", page.plain());
        assert_eq!(page.plain().contains("has an error"), new.contains("minutez"));
    }
    let lab = state.lab().expect("the lab stays open");
    assert_eq!(lab.session().scenario().nodes, 3, "it goes back as well");
    std::fs::remove_file(&file).expect("removed");
    open::user_lessons::read(&mut state);
    assert!(state.stack.get::<ExerciseScreen>().is_some(), "what was read stays open");
}

/// Invalid edits of the `SMALL` lesson. Each has the text to replace, its replacement with `▶` at
/// the expected error position, and a substring of the expected error.
const BAD: &[(&str, &str, &str)] = &[
    ("minutes: 2", "minutes: ▶0", "out of range"),
    ("sources: [\"D. Ongaro, J. Ousterhout, 2014\"]", "sources: ▶[]", "no source"),
    ("goal: \"You know what", "gaol: \"You know what", "`gaol`"),
    ("nodes: 3,", "nodes: ▶0,", "`0` is out of range"),
    ("Say(name: \"hello\"", "Sing(name: \"hello\"", "`Sing` isn't a choice"),
    ("name: \"begin\"", "name: ▶\"hello\"", "given twice"),
    ("{run.nodes} nodes", "{run.nodes nodes", "isn't a valid placeholder"),
    ("limit: \"5s\"),\n        Predict", "limit: ▶\"90s\"),\n        Predict", "out of range"),
    ("until: Leads(Anybody)", "until: Found(▶\"durabel\")", "isn't a property"),
    ("until: Leads(Anybody)", "until: Leads(Node(▶\"n9\"))", "there is no node `n9`"),
    ("until: Leads(Anybody)", "until: ▶Found(\"durable\")", "does not happen"),
    (
        "until: Answered(times: 9)",
        "until: After(▶\"nowhere\", Answered())",
        "`nowhere` isn't an event",
    ),
    (
        "Right(text: \"Nothing\", reply: \"So it was.\", shown_by: Event(\"went-on\")),",
        "",
        "0 answers are marked",
    ),
    ("misconception: \"every node is needed\"", "misconception: ▶\" \"", "misconception is empty"),
    (
        "                    refuted_by: After(\"stopped\", Answered(what: Write)),\n",
        "",
        "nothing in the run refutes",
    ),
    (
        "refuted_by: After(\"stopped\", Answered(what: Write))",
        "refuted_by: ▶Found(\"durable\")",
        "not in the run",
    ),
    ("reply: \"At {seen.time} an", "reply: ▶\"At {seen.colour} an", "`colour` isn't a field"),
    ("text: \"{stopped.who} is", "text: ▶\"{answer.who} is", "`answer` isn't an event"),
    ("text: \"{stopped.who} is", "text: ▶\"{stopped is", "isn't a valid placeholder"),
    ("compares: \"guess\",", "", "no later step resolves the prediction"),
    ("compares: \"guess\",", "compares: ▶\"gess\",", "`gess` isn't an unresolved"),
    ("hints: [\"Crash-stop is key 1.\"]", "hints: ▶[]", "no hint"),
    ("[Inject(CrashStop(node: Node(\"n3\")))],", "▶[Wait(\"1s\")],", "does not complete"),
    ("[Inject(CrashStop(node: Node(\"n3\")))],", "[Inject(CrashStop(node: Node(▶\"n7\")))],", "n7"),
    ("goal: All([Life(who: Follower, is: Down), Not(Fails)])", "goal: ▶Not(Fails)", "already met"),
    ("event: Event(\"stopped\")", "event: ▶GaveUp", "no such event"),
    ("boundary: \"the node\"", "boundary: ▶\"\"", "boundary is empty"),
    ("answer: Failure", "answer: ▶Mishap", "`Mishap` isn't a choice"),
    ("is: After(\"stopped\", Answered())", "is: ▶After(\"stopped\", GaveUp)", "is not in the run"),
    ("text: \"Let it begin.\"", "text: ▶\"WORDS\"", "too many for one step"),
    ("        ),\n    ],\n)\n", "", "unexpected end of file"),
];

#[test]
#[ignore = "slow"]
fn invalid_lesson_is_reported_with_its_location() {
    for (good, bad, expected) in BAD {
        assert_eq!(SMALL.matches(good).count(), 1, "{good} is there once");
        let bad = bad.replace("WORDS", &"word ".repeat(81));
        let marked = SMALL.replace(good, &bad);
        let text = marked.replace('▶', "");
        let reports = lint("bad.ron", &text);
        let found = reports.iter().find(|report| report.to_string().contains(expected));
        let Some(report) = found else { panic!("{expected}: {reports:#?}") };
        if let Some(place) = marked.find('▶') {
            let line = marked[..place].matches('\n').count() + 1;
            let start = marked[..place].rfind('\n').map_or(0, |at| at + 1);
            let column = marked[start..place].chars().count() + 1;
            let reported = (report.line as usize, report.column as usize);
            assert_eq!(reported, (line, column), "{report}");
        }
    }
}

#[test]
#[ignore = "slow"]
fn truncated_lesson_is_an_error_not_a_panic() {
    for end in (0..SMALL.trim_end().len()).step_by(7).filter(|end| SMALL.is_char_boundary(*end)) {
        let cut = &SMALL[..end];
        assert!(read_lesson("cut.ron", cut).is_err(), "{end} bytes make no lesson");
    }
}
