//! Plays a lesson automatically with predetermined choices, for the linter and for tests.

#[doc(hidden)]
pub use crate::compat::types::lessons_lint_autoplay::*;
use crate::lab::Session;
use crate::lessons::format::accessors::QuestionRef;
use crate::lessons::format::{Lesson, LessonStep, Tag};
use crate::lessons::page_content::{Input, Page};
use crate::lessons::progress::LessonProgress;
use crate::lessons::progress::checkpoint::Start;
use crate::lessons::tutor::Tutor;

/// The strategy for answering questions.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Answers {
    /// Always choose the right answer.
    Right,
    /// Always choose the wrong option with this index, counting only wrong options. If a question
    /// has too few, choose its last wrong option.
    Wrong(usize),
    /// Skip every question.
    Skipped,
}

/// The choices to make while playing a lesson.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Choices {
    /// How to answer multiple-choice questions, including those that ask whether an event is a
    /// fault, an error or a failure.
    pub answers: Answers,
    /// Index of the reference solution to use for each task. A task with too few solutions uses its
    /// last one.
    pub solution: usize,
}

/// A problem found while playing a lesson.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PlaybackProblem {
    /// Index of the lesson step at which the problem occurred.
    pub beat: usize,
    pub what: TroubleKind,
}

/// A way in which a run can fail to match its lesson.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TroubleKind {
    /// A task's goal already holds before any action.
    DoneBefore,
    /// The reference solution with this index does not meet its task's goal.
    Unsolved(usize),
    /// The condition that a lesson step waits for does not hold within its time limit.
    Unseen,
    /// The event that the learner is asked to classify does not occur in the run.
    NoEvent,
    /// The page refers to this placeholder or event, but the run does not contain it.
    Missing(String),
    /// The lesson runner rejected an input, with this message.
    Stuck(&'static str),
}

/// The result of playing a lesson.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Transcript {
    /// Every page of the lesson, as it appeared just before the playthrough moved on from it.
    pub pages: Vec<Page>,
    /// The problems found while playing the lesson.
    pub troubles: Vec<PlaybackProblem>,
    /// Whether the lesson reached its end.
    pub over: bool,
    /// The learner progress that this playthrough would save.
    pub progress: LessonProgress,
    /// Position of the simulation when the playthrough ended.
    pub end: Start,
    /// Hash of the run's whole trace.
    pub digest: u64,
}

impl Transcript {
    /// Renders all pages as plain text.
    pub fn plain(&self) -> String {
        self.pages.iter().map(Page::plain).collect::<Vec<_>>().join("\n")
    }
}

/// Plays a lesson to its end.
pub fn play(lesson: &Lesson, choices: Choices) -> Transcript {
    let (mut tutor, mut session) =
        Tutor::start_unshuffled(lesson.clone(), LessonProgress::default());
    // Turn off the tutor's look-ahead simulation. Only the UI needs it, to choose a playback speed,
    // and there is no UI here.
    tutor.simulates_ahead = false;
    let mut transcript = Transcript::default();
    while !tutor.is_over() {
        let at = tutor.step_index();
        let problem = |what| PlaybackProblem { beat: at, what };
        if !play_step(&mut tutor, &mut session, choices, &mut transcript) {
            break;
        }
        if tutor.step_index() != at {
            continue;
        }
        if choices.answers == Answers::Right {
            let replies = tutor.missing_after_wrong_answers(&session);
            transcript.troubles.extend(replies.into_iter().map(TroubleKind::Missing).map(problem));
        }
        let (page, missing) = tutor.build_page(&session);
        let missing = missing.into_iter().map(|slot| problem(TroubleKind::Missing(slot)));
        if !tutor.is_missed() {
            transcript.troubles.extend(missing);
        }
        transcript.pages.push(page);
        if tutor.is_over() {
            break;
        }
        if let Err(why) = tutor.step(&mut session, Input::Next) {
            transcript.troubles.push(problem(TroubleKind::Stuck(why)));
            break;
        }
    }
    transcript.over = tutor.is_over();
    transcript.progress = tutor.progress(&session);
    transcript.end = Start::of(&session);
    transcript.digest = session.digest();
    transcript
}

/// Performs the learner's actions for the current lesson step. Returns whether the lesson can
/// continue.
pub(super) fn play_step(
    tutor: &mut Tutor,
    session: &mut Session,
    choices: Choices,
    transcript: &mut Transcript,
) -> bool {
    let (at, step) = (tutor.step_index(), tutor.current_step().clone());
    let problem = |what| PlaybackProblem { beat: at, what };
    match &step {
        LessonStep::Say(_) | LessonStep::Explain(_) | LessonStep::End(_) => {}
        LessonStep::Predict(_) | LessonStep::Quiz(_) | LessonStep::Compare(_) => {
            if tutor.is_comparison_running() {
                let _ = tutor.step(session, Input::Skip);
                if tutor.is_missed() {
                    transcript.troubles.push(problem(TroubleKind::Unseen));
                }
            }
            let missing = tutor.missing_after_probes(session).into_iter();
            transcript.troubles.extend(missing.map(TroubleKind::Missing).map(problem));
            let answers = step.asked().map_or_else(Vec::new, |a| answer_inputs(a, choices.answers));
            for input in answers {
                // Add the current page to the transcript now if this input may move on from it. A
                // skip does, and so does entering the confidence level in a `Predict` step.
                if input == Input::Skip || matches!(tutor.current_step(), LessonStep::Predict(_)) {
                    transcript.pages.push(tutor.screen(session));
                }
                if let Err(why) = tutor.step(session, input) {
                    transcript.troubles.push(problem(TroubleKind::Stuck(why)));
                }
            }
            if tutor.runs() && tutor.step_index() == at {
                let _ = tutor.step(session, Input::Skip);
            }
        }
        LessonStep::Label(label) => {
            if tutor.is_missed() {
                transcript.troubles.push(problem(TroubleKind::NoEvent));
            } else {
                let input = label_input(label.answer, choices.answers);
                if let Err(why) = tutor.step(session, input) {
                    transcript.troubles.push(problem(TroubleKind::Stuck(why)));
                }
            }
        }
        LessonStep::Do(task) => {
            tutor.judge(session);
            if tutor.is_closed() {
                transcript.troubles.push(problem(TroubleKind::DoneBefore));
            }
            let solution = choices.solution.min(task.solutions.len().saturating_sub(1));
            if tutor.show(session, solution).is_err() {
                transcript.troubles.push(problem(TroubleKind::Unsolved(solution)));
                return false;
            }
        }
        LessonStep::Classify(_) | LessonStep::Choose(_) => {
            transcript
                .troubles
                .extend(play_incident_step(tutor, session, choices.answers).map(problem));
        }
        LessonStep::Watch(_) => {
            if tutor.step(session, Input::Skip).is_err() || tutor.is_missed() {
                transcript.troubles.push(problem(TroubleKind::Unseen));
            }
        }
    }
    true
}

/// Answers a `Classify` or `Choose` step of an incident lesson, and returns the problem found, if
/// any.
fn play_incident_step(
    tutor: &mut Tutor,
    session: &mut Session,
    answers: Answers,
) -> Option<TroubleKind> {
    if tutor.is_missed() {
        return Some(TroubleKind::NoEvent);
    }
    let inputs = match answers {
        Answers::Skipped => vec![Input::Skip],
        _ => tutor.incident_answer(answers == Answers::Right),
    };
    let refused = inputs.into_iter().find_map(|input| tutor.step(session, input).err());
    refused.map(TroubleKind::Stuck).or(tutor.is_missed().then_some(TroubleKind::Unsolved(0)))
}

fn answer_inputs(question: QuestionRef<'_>, answers: Answers) -> Vec<Input> {
    let right = question.options.iter().position(crate::lessons::format::Choice::is_right);
    let mut wrong = (0..question.options.len()).filter(|k| Some(*k) != right);
    let choice = match answers {
        Answers::Skipped => None,
        Answers::Right => right,
        Answers::Wrong(k) => wrong.clone().nth(k).or(wrong.next_back()),
    };
    let Some(choice) = choice else { return vec![Input::Skip] };
    let mut inputs = vec![Input::Digit(choice as u8 + 1), Input::Digit(3)];
    if question.reason {
        inputs.push(Input::Reason("because".to_owned()));
    }
    inputs
}

fn label_input(tag: Tag, answers: Answers) -> Input {
    let right = Tag::ALL.iter().position(|known| *known == tag).unwrap_or(0);
    match answers {
        Answers::Right => Input::Digit(right as u8 + 1),
        Answers::Wrong(k) => Input::Digit(((right + 1 + k % 2) % Tag::ALL.len()) as u8 + 1),
        Answers::Skipped => Input::Skip,
    }
}
