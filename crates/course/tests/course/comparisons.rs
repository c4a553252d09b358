//! Tests of lessons with several runs: steps that rewind, comparisons, questions with their own
//! run, and the final summary.

use faultlab_course::lessons::format::Choice;
use faultlab_course::lessons::lint::{lint, text_style};
use faultlab_course::lessons::page_content::{Block, Reply};
use faultlab_course::lessons::{
    Exercise, ExerciseStep, Input, LessonProgress, Progress, Tutor, read_lesson,
};
use faultlab_lab::{RunCommand, Session};
use faultlab_lessons::LESSONS;
use faultlab_protocols::faults::{FaultSpec, Target};
use faultlab_sim::{Address, Instant, ProcessState, Span};

const SILENT: &str = include_str!("silent.ron");
const SMALL: &str = include_str!("../../../../tests/lessons/small.ron");
const N1: Address = Address::Node(1);

fn silent() -> Exercise {
    read_lesson("silent.ron", SILENT)
        .expect("it is a lesson")
        .into_exercise()
        .expect("it is an exercise")
}

/// Advances to the named step, using the correct answers and the first solution of each task.
fn until(name: &str) -> (Tutor, Session) {
    let (mut tutor, mut run) = Tutor::begin(silent(), LessonProgress::default());
    while tutor.exercise().steps[tutor.step_index()].name() != name {
        let beat = tutor.exercise().steps[tutor.step_index()].clone();
        let mut step = |input| tutor.step(&mut run, input);
        if matches!(beat, ExerciseStep::Watch(_) | ExerciseStep::Do(_) | ExerciseStep::Compare(_)) {
            step(Input::Skip).expect("it comes");
        }
        if let Some(asked) = beat.question() {
            let right = asked.options.iter().position(Choice::is_right).expect("one is right");
            step(Input::Digit(right as u8 + 1)).expect("an answer");
            step(Input::Digit(3)).expect("how sure");
        }
        if !matches!(beat, ExerciseStep::Predict(_)) {
            step(Input::Next).expect("the step is done");
        }
    }
    (tutor, run)
}

fn plain(tutor: &Tutor, run: &Session) -> String {
    tutor.screen(run).plain()
}

#[test]
#[ignore = "slow"]
fn multi_run_lesson_passes_the_linter() {
    let reports: Vec<String> = lint("silent.ron", SILENT).iter().map(ToString::to_string).collect();
    assert!(reports.is_empty(), "{}", reports.join("\n\n"));
}

#[test]
fn lesson_starts_at_its_configured_time() {
    let (_, run) = Tutor::begin(silent(), LessonProgress::default());
    assert_eq!(run.clock(), Instant(1_900_000));
}

#[test]
fn comparison_stops_before_divergence_and_hides_run_names() {
    let (mut tutor, mut run) = until("which");
    assert!(!plain(&tutor, &run).contains("Which one"), "one thing at a time");
    assert!(tutor.step(&mut run, Input::Digit(1)).is_err());
    tutor.step(&mut run, Input::Skip).expect("the runs go on to where they stop");
    let beside = tutor.beside().expect("two runs");
    assert_eq!((beside.hidden.as_slice(), beside.others.len()), (&[N1][..], 1));
    let (clock, shared) = (run.clock(), beside.others[0].shared.clone());
    assert_eq!(beside.others[0].session.clock(), clock, "their clocks are locked");
    assert!(shared.events > 100 && shared.divergence.is_none(), "{shared:?}");
    assert!(clock > Instant(3_900_000), "{clock}");
    assert!(!tutor.names_beside().contains(&"crashed".to_owned()));
    assert!(plain(&tutor, &run).contains("Which one"));
    for input in [Input::Digit(1), Input::Digit(3)] {
        tutor.step(&mut run, input).expect("an answer");
    }
    assert_eq!(tutor.names_beside(), ["crashed", "frozen"]);
    let said = plain(&tutor, &run);
    let count = tutor.named_events()["which"].count;
    assert!(said.contains("tossed a coin") && said.contains(&format!("{count} events")), "{said}");
}

#[test]
fn step_can_continue_a_compared_run() {
    let (mut tutor, mut run) = until("wakes");
    assert_eq!(run.snapshot().nodes[0].process_state, ProcessState::Paused);
    tutor.step(&mut run, Input::Skip).expect("it wakes up");
    assert!(plain(&tutor, &run).contains("\" from n1"), "{}", plain(&tutor, &run));
}

#[test]
fn task_rewinds_selects_the_node_and_sets_fault_parameters() {
    let (mut tutor, mut run) = until("slow");
    assert_eq!(run.clock(), tutor.named_events()["healthy"].at);
    assert_eq!(tutor.selects(&run), Some(N1));
    assert!(!tutor.is_clock_running(), "time waits for the learner");
    let weak = FaultSpec::Slow { node: Target::Node(N1), by: Span::millis(20) };
    tutor.apply(&mut run, RunCommand::Inject { fault: weak, heal_after: None }).expect("a task");
    let strong = FaultSpec::Slow { node: Target::Node(N1), by: Span::secs(1) };
    assert_eq!(run.faults()[0].0.spec, strong);
    let due = tutor.due().expect("it is known when n1 speaks");
    assert!(tutor.advance(&mut run, Instant(u64::MAX), u64::MAX) && tutor.is_closed());
    assert_eq!(run.clock(), due);
}

#[test]
fn harmless_fault_does_not_prevent_completing_a_task() {
    let (mut tutor, mut run) = until("slow");
    let other =
        FaultSpec::Pause { node: Target::Node(Address::Node(3)), lasts: Some(Span::millis(5)) };
    let slow = FaultSpec::Slow { node: Target::Node(N1), by: Span::millis(20) };
    for fault in [other, slow] {
        assert!(!tutor.is_closed());
        tutor.apply(&mut run, RunCommand::Inject { fault, heal_after: None }).expect("a task");
    }
    tutor.advance(&mut run, Instant(u64::MAX), u64::MAX);
    assert!(tutor.is_closed());
}

#[test]
fn earlier_runs_are_shown_as_timelines() {
    let (tutor, run) = until("lanes");
    let page = tutor.screen(&run);
    let lanes = page.blocks.iter().find_map(|block| match block {
        Block::Lanes(lanes) => Some(lanes),
        _ => None,
    });
    let lanes = lanes.expect("the page has lanes");
    let ends: Vec<bool> = lanes.iter().map(|lane| lane.ends.is_some()).collect();
    assert_eq!(ends, [false, true, true], "{}", page.plain());
    assert!(lanes.iter().all(|lane| lane.began == tutor.named_events()["healthy"].at));
}

#[test]
fn question_run_is_separate_from_the_lesson_run() {
    let (mut tutor, run) = until("check");
    assert_eq!((run.seed(), run.clock()), (18, Instant(4_200_000)));
    let mut run = run;
    tutor.step(&mut run, Input::Back).expect("back to the step before");
    assert_eq!(run.seed(), 10);
}

#[test]
fn last_step_summarises_answers_and_stops_the_run() {
    let (mut tutor, mut run) = until("which");
    for input in [Input::Skip, Input::Digit(1), Input::Digit(3), Input::Next] {
        tutor.step(&mut run, input).expect("a wrong answer, and on");
    }
    while !tutor.is_over() {
        let _ = tutor.step(&mut run, Input::Skip).or_else(|_| tutor.step(&mut run, Input::Next));
    }
    let page = tutor.screen(&run);
    let plain = page.plain();
    assert!(
        !tutor.is_clock_running()
            && tutor.apply(&mut run, RunCommand::Heal(faultlab_sim::FaultId(1))).is_err()
    );
    assert!(plain.contains("0 of 1 correct at the first try, 1 skipped"), "{plain}");
    assert!(!plain.contains("You can now"), "{plain}");
    let replies = page.blocks.iter().filter(|b| matches!(b, Block::Reply { to: Reply::Wrong, .. }));
    assert_eq!(replies.count(), 0, "nothing is explained again");
}

#[test]
#[ignore = "slow"]
fn multi_run_lesson_resumes_at_the_same_step() {
    for name in ["which", "words", "wakes", "old", "slow", "lanes", "check"] {
        let (tutor, run) = until(name);
        let mut progress = Progress::default();
        progress.lessons.insert("l".to_owned(), tutor.progress());
        let read = Progress::read(&progress.write()).expect("what was written can be read");
        let (again, same) = Tutor::resume(silent(), read.lessons["l"].clone());
        assert_eq!(again.step_index(), tutor.step_index(), "{name}");
        assert_eq!(same.digest(), run.digest(), "{name}");
        assert_eq!(again.screen(&same), tutor.screen(&run), "{name}");
        assert_eq!(again.progress(), tutor.progress(), "{name}");
    }
}

#[test]
#[ignore = "slow"]
fn lessons_with_a_guiding_question_pass_the_style_check() {
    let exercises = &LESSONS[faultlab_lessons::COURSE..];
    for (name, text) in exercises.iter().copied().chain([("silent.ron", SILENT)]) {
        let lesson = read_lesson(name, text)
            .expect("it is a lesson")
            .into_exercise()
            .expect("it is an exercise");
        let advice = text_style::advice(name, text);
        let advice: Vec<String> = advice.iter().map(ToString::to_string).collect();
        assert!(lesson.question.is_none() || advice.is_empty(), "{}", advice.join("\n\n"));
    }
}

#[test]
fn style_problems_are_reported_with_their_location() {
    let long = "word ".repeat(26);
    for (bad, said) in [
        ("Whoever leads, leads.", "avoid the phrase"),
        (&long, "has 26 words"),
        (&"Three short words. ".repeat(21), "many for one step"),
    ] {
        let text = SMALL.replace("Let it begin.", bad);
        let advice = text_style::advice("bad.ron", &text);
        assert!(advice.iter().any(|a| a.message.contains(said) && a.line == 17), "{advice:?}");
    }
}

#[test]
fn task_rejects_repeating_a_sufficient_fault() {
    let (mut tutor, mut run) = until("slow");
    let slow = RunCommand::Inject {
        fault: FaultSpec::Slow { node: Target::Node(N1), by: Span::millis(20) },
        heal_after: None,
    };
    tutor.apply(&mut run, slow.clone()).expect("it is asked for");
    let refused = tutor.apply(&mut run, slow).expect_err("once is enough");
    assert!(refused.contains("watch the result"), "{refused}");
    assert_eq!(run.faults().len(), 1);
}
