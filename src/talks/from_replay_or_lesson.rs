//! Generates a talk from a replay, with one step per user command, or from a lesson, with one step
//! per question.

use super::deck;
use super::format::{Answer, Question, Run, Talk, TalkStep, View};
use crate::lab::replay::{Replay, ReplayError};
use crate::lab::{RunCommand, Scenario, Session};
use crate::lessons::format::ScenarioRef;
use crate::lessons::format::text_placeholders::Filling;
use crate::lessons::{Input, Lesson, LessonProgress, LessonStep as Step, Tutor, format};
use crate::sim::{Instant, Span};

/// Default speaking time for a generated step.
const DEFAULT_STEP_TIME: Span = Span::secs(60);
/// Name of the run in a generated talk that has only one.
const RUN_NAME: &str = "run";

/// Generates a talk from a replay. The talk pauses before each user command and at the end of the
/// replay.
///
/// # Errors
/// Fails if the scenario no longer exists or has changed.
pub fn of_run(replay: &Replay) -> Result<Talk, ReplayError> {
    if replay.acts.iter().any(|it| it.1.sentence().is_some()) {
        return Ok(deck::of_script(replay.open()?.to_script(), replay.seed));
    }
    let scenario = replay.scenario.scenario()?;
    let goal = "Review the actions in this run and their effects.";
    let title =
        if replay.acts.is_empty() { scenario.title.clone() } else { scenario.neutral_title() };
    Ok(talk_from_commands(&title, goal, scenario, replay.seed, &replay.acts, replay.clock))
}

/// Generates a talk from a lesson, showing the run before and after each question. Tasks between
/// the questions are completed with their first solution.
pub fn of_lesson(lesson: &Lesson) -> Talk {
    if let Some((course_lesson, source)) = lesson.course_lesson().zip(lesson.course_source()) {
        return deck::of_lesson(&course_lesson, source);
    }
    let (mut tutor, mut session) = Tutor::begin(lesson.clone(), LessonProgress::default());
    let (title, goal) = (lesson.title.clone(), lesson.goal.clone());
    let mut talk = Talk { sources: lesson.sources.clone(), ..empty_talk(title, goal) };
    let mut open: Option<(TalkStep, Session)> = None;
    let mut newest = session.clone();
    while !tutor.is_over() {
        let at = tutor.step_index();
        if let Step::Predict(question) | Step::Quiz(question) = &lesson.beats[at] {
            push_question_step(open.take(), &newest, &mut talk);
            open = Some((question_step(question, &tutor, &session), session.clone()));
        }
        // Advance the lesson without a learner. `Input::Skip` applies the solution if the step is a
        // task, and fast-forwards if the run is playing.
        let _ = tutor.step(&mut session, Input::Skip);
        newest = session.clone();
        if tutor.step_index() == at && tutor.step(&mut session, Input::Next).is_err() {
            break;
        }
    }
    push_question_step(open, &newest, &mut talk);
    talk
}

/// Adds a talk step for the most recent lesson question, which `open` holds. Does nothing if `open`
/// is `None`. The step plays the run up to the point at which the lesson asks its next question.
fn push_question_step(open: Option<(TalkStep, Session)>, newest: &Session, talk: &mut Talk) {
    let Some((step, asked)) = open else { return };
    let run = |session: &Session| (session.seed(), session.scenario().title.clone());
    let is_continuation = run(&asked) == run(newest)
        && newest.clock() >= asked.clock()
        && newest.commands().starts_with(asked.commands());
    let end_session = if is_continuation { newest } else { &asked };
    let name = format!("run-{}", talk.runs.len() + 1);
    let commands =
        end_session.commands().iter().map(|(at, command)| (at.0, command.clone())).collect();
    let scenario = ScenarioRef::Inline(Box::new(end_session.scenario().clone()));
    talk.runs.push(Run {
        name: name.clone(),
        acts: commands,
        ..self::single_run(scenario, end_session.seed())
    });
    talk.beats.push(TalkStep { run: name, until: Some(Span(end_session.clock().0)), ..step });
}

/// Builds the talk step that asks a lesson's question, filling the placeholders in its text with
/// values from the run.
fn question_step(question: &format::Question, tutor: &Tutor, session: &Session) -> TalkStep {
    let (marks, scenario, seed) = (tutor.named_events(), session.scenario(), session.seed());
    let filling = Filling { marks, seen: None, scenario, seed };
    let fill = |text: &str| filling.fill(text).0;
    let answers = question.options.iter().map(|option| match option.misconception() {
        Some(behind) => Answer::Wrong(fill(option.text()), behind.to_owned()),
        None => Answer::Right(fill(option.text()), String::new()),
    });
    let asks = Question { question: fill(&question.question), answers: answers.collect() };
    let right = asks.right().map_or("", |right| asks.answers[right].text()).to_owned();
    TalkStep { asks: Some(asks), ..caption_step(&question.name, Span(session.clock().0), &right) }
}

/// Creates a step that only pauses at `at` and shows a caption.
pub(super) fn caption_step(name: &str, at: Span, caption: &str) -> TalkStep {
    TalkStep {
        name: name.to_owned(),
        run: RUN_NAME.to_owned(),
        at,
        asks: None,
        does: Vec::new(),
        meanwhile: String::new(),
        until: None,
        view: View::default(),
        compares: Vec::new(),
        beside: Vec::new(),
        says: caption.to_owned(),
        shows: String::new(),
        notes: String::new(),
        takes: DEFAULT_STEP_TIME,
    }
}

fn talk_from_commands(
    title: &str,
    goal: &str,
    scenario: Scenario,
    seed: u64,
    commands: &[(Instant, RunCommand)],
    end: Instant,
) -> Talk {
    // Start each talk step one microsecond before its recorded command, because a step's commands
    // take effect one microsecond after the step starts.
    let before = |at: Instant| Span(at.0.saturating_sub(1));
    let begins = commands.first().map_or(Span(end.0), |(at, _)| before(*at));
    let mut steps = vec![caption_step("begin", begins, title)];
    for (k, (at, command)) in commands.iter().enumerate() {
        let until = commands.get(k + 1).map_or(Span(end.0), |(next, _)| before(*next));
        let text = format!("User action at {at}: {}.", describe_command(command));
        let does = vec![command.clone()];
        let next = caption_step(&format!("act-{}", k + 1), before(*at), &text);
        steps.push(TalkStep { does, until: Some(until.max(Span(at.0))), ..next });
    }
    let scenario = ScenarioRef::Inline(Box::new(scenario));
    Talk {
        runs: vec![single_run(scenario, seed)],
        beats: steps,
        ..empty_talk(title.to_owned(), goal.to_owned())
    }
}

/// Creates the only entry of `Talk::runs` for a talk that is generated from a replay or a lesson.
pub(super) fn single_run(scenario: ScenarioRef, seed: u64) -> Run {
    Run {
        name: RUN_NAME.to_owned(),
        scenario,
        with: None,
        seed,
        title: String::new(),
        acts: Vec::new(),
    }
}

pub(super) fn empty_talk(title: String, goal: String) -> Talk {
    let (words, runs, steps) = (Vec::new(), Vec::new(), Vec::new());
    Talk {
        title,
        goal,
        words,
        runs,
        beats: steps,
        homework: None,
        discussion: Vec::new(),
        sources: Vec::new(),
    }
}

/// Describes a user command.
fn describe_command(command: &RunCommand) -> String {
    match command {
        RunCommand::Inject { fault, .. } => fault.to_string(),
        RunCommand::Heal(fault) => format!("heal {fault}"),
        _ if let Some(text) = command.sentence() => text.to_owned(),
        RunCommand::Set { switch, on } => {
            format!("turn {switch} {}", if *on { "on" } else { "off" })
        }
    }
}
