//! Generates a talk from a replay, with one step per user command, or from a lesson, with one step
//! per question.
//!
//! Two kinds of input become a `deck` of slides instead: a lesson of the course, and a replay that
//! was recorded in *manual mode*. In that mode the user drives the run with script lines such as
//! `crash n1`.

use super::deck;
use super::format::{Answer, Question, Run, Talk, TalkStep, View};
use crate::lab::replay::{Replay, ReplayError};
use crate::lab::{RunCommand, Session};
use crate::lessons::format::ScenarioRef;
use crate::lessons::format::text_placeholders::PlaceholderValues;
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
    let reopened = replay.reopen()?;
    let replay_notes = reopened.notes();
    let uses_manual_mode = replay.commands.iter().any(|(_, command)| command.sentence().is_some());
    if uses_manual_mode {
        let talk = deck::of_script(reopened.session.to_script(), replay.seed);
        return Ok(Talk { replay_notes, ..talk });
    }

    let scenario = reopened.session.scenario().clone();
    let goal = "Review the actions in this run and their effects.".to_owned();
    // Once the user has acted, a title such as "…, no faults" may be false, so use a neutral one.
    let title =
        if replay.commands.is_empty() { scenario.title.clone() } else { scenario.neutral_title() };
    Ok(Talk {
        runs: vec![single_run(ScenarioRef::Inline(Box::new(scenario)), replay.seed)],
        steps: command_steps(&title, &replay.commands, replay.clock),
        replay_notes,
        ..empty_talk(title, goal)
    })
}

/// Builds an opening step that shows `title`, and then one step for each command.
fn command_steps(title: &str, commands: &[(Instant, RunCommand)], end: Instant) -> Vec<TalkStep> {
    // Start each talk step one microsecond before its recorded command, because a step's commands
    // take effect one microsecond after the step starts.
    let start_of = |index: usize| match commands.get(index) {
        Some((at, _)) => Span(at.0.saturating_sub(1)),
        None => Span(end.0),
    };
    let mut steps = vec![caption_step("begin", start_of(0), title)];
    for (index, (at, command)) in commands.iter().enumerate() {
        let name = format!("act-{}", index + 1);
        let caption = format!("User action at {at}: {}.", describe_command(command));
        steps.push(TalkStep {
            actions: vec![command.clone()],
            // Play up to the next step, but at least until this command has taken effect.
            until: Some(start_of(index + 1).max(Span(at.0))),
            ..caption_step(&name, start_of(index), &caption)
        });
    }
    steps
}

fn describe_command(command: &RunCommand) -> String {
    match command {
        RunCommand::Inject { fault, .. } => fault.to_string(),
        RunCommand::Heal(fault) => format!("heal {fault}"),
        RunCommand::Script(sentence) => sentence.to_string(),
        RunCommand::Set { switch, on } => {
            format!("turn {switch} {}", if *on { "on" } else { "off" })
        }
    }
}

/// Generates a talk from a lesson, showing the run before and after each question. Tasks between
/// the questions are completed with their first solution.
pub fn of_lesson(lesson: &Lesson) -> Talk {
    if let Some((course_lesson, source)) = lesson.course_lesson().zip(lesson.course_source()) {
        return deck::of_lesson(&course_lesson, source);
    }

    let mut talk = empty_talk(lesson.title.clone(), lesson.goal.clone());
    talk.sources.clone_from(&lesson.sources);

    // Play the lesson from start to end. A question's step lasts until the next question, so it
    // stays `pending` until then. `latest_session` is the run before the lesson last moved on,
    // because moving on may replace the run.
    let (mut tutor, mut session) = Tutor::begin(lesson.clone(), LessonProgress::default());
    let mut pending: Option<PendingQuestion> = None;
    let mut latest_session = session.clone();
    while !tutor.is_over() {
        let index = tutor.step_index();
        if let Step::Predict(question) | Step::Quiz(question) = &lesson.steps[index] {
            if let Some(previous) = pending {
                previous.add_to(&mut talk, &latest_session);
            }
            let step = question_step(question, &tutor, &session);
            pending = Some(PendingQuestion { step, session: session.clone() });
        }

        // Advance the lesson without a learner. `Input::Skip` applies the solution if the step is a
        // task, and fast-forwards if the run is playing.
        let _ = tutor.step(&mut session, Input::Skip);
        latest_session = session.clone();
        // If skipping did not end the lesson step, move on to the next one.
        if tutor.step_index() == index {
            let advanced = tutor.step(&mut session, Input::Next);
            if advanced.is_err() {
                break;
            }
        }
    }
    if let Some(last) = pending {
        last.add_to(&mut talk, &latest_session);
    }
    talk
}

/// The step for a lesson's question. Its end time is unknown until the lesson asks the next one.
struct PendingQuestion {
    step: TalkStep,
    /// The run at the time of the question.
    session: Session,
}

impl PendingQuestion {
    /// Adds the step and its run to the talk. The step plays up to `latest`, unless the lesson has
    /// moved to another run since the question.
    fn add_to(self, talk: &mut Talk, latest: &Session) {
        let end = if is_continuation(latest, &self.session) { latest } else { &self.session };
        let name = format!("run-{}", talk.runs.len() + 1);
        let commands = end.commands().iter().map(|(at, command)| (at.0, command.clone())).collect();
        let scenario = ScenarioRef::Inline(Box::new(end.scenario().clone()));
        talk.runs.push(Run { name: name.clone(), commands, ..single_run(scenario, end.seed()) });
        talk.steps.push(TalkStep { run: name, until: Some(Span(end.clock().0)), ..self.step });
    }
}

/// Returns whether `later` is the same run as `earlier`, at the same or a later time.
fn is_continuation(later: &Session, earlier: &Session) -> bool {
    later.seed() == earlier.seed()
        && later.scenario().title == earlier.scenario().title
        && later.clock() >= earlier.clock()
        && later.commands().starts_with(earlier.commands())
}

/// Builds the talk step that asks a lesson's question, filling the placeholders in its text with
/// values from the run.
fn question_step(question: &format::Question, tutor: &Tutor, session: &Session) -> TalkStep {
    let filling = PlaceholderValues {
        named_events: tutor.named_events(),
        seen: None,
        scenario: session.scenario(),
        seed: session.seed(),
    };
    let fill = |text: &str| filling.fill(text).0;

    let answers = question.options.iter().map(|option| match option.misconception() {
        Some(misconception) => Answer::Wrong(fill(option.text()), misconception.to_owned()),
        None => Answer::Right(fill(option.text()), String::new()),
    });
    let poll = Question { question: fill(&question.question), answers: answers.collect() };
    let right_answer = poll.right().map_or("", |index| poll.answers[index].text());
    let step = caption_step(&question.name, Span(session.clock().0), right_answer);
    TalkStep { poll: Some(poll), ..step }
}

/// Creates a step that only pauses at `at` and shows a caption.
pub(super) fn caption_step(name: &str, at: Span, caption: &str) -> TalkStep {
    TalkStep {
        name: name.to_owned(),
        run: RUN_NAME.to_owned(),
        at,
        poll: None,
        actions: Vec::new(),
        meanwhile: String::new(),
        until: None,
        view: View::default(),
        compares: Vec::new(),
        beside: Vec::new(),
        caption: caption.to_owned(),
        verdict: String::new(),
        notes: String::new(),
        duration: DEFAULT_STEP_TIME,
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
        commands: Vec::new(),
    }
}

pub(super) fn empty_talk(title: String, goal: String) -> Talk {
    Talk {
        title,
        goal,
        terms: Vec::new(),
        runs: Vec::new(),
        steps: Vec::new(),
        homework: None,
        discussion: Vec::new(),
        sources: Vec::new(),
        replay_notes: Vec::new(),
    }
}
