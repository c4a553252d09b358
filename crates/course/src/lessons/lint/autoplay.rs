//! Plays an exercise automatically with predetermined choices, for the linter and for tests.
//!
//! The autoplayer sends a `Tutor`, the state machine of an exercise, the inputs that a learner
//! would. `Tutor::step` handles one input, and `Input::Skip` fast-forwards a run that is playing.
//! The result is a [`Transcript`] of the pages, and of the places where the run did not fit the
//! exercise.

use std::ops::ControlFlow;

use faultlab_lab::Session;
use itertools::Itertools;

use crate::lessons::format::accessors::QuestionRef;
use crate::lessons::format::{Choice, Exercise, ExerciseStep, Tag, Task};
use crate::lessons::page_content::{Input, Page};
use crate::lessons::progress::LessonProgress;
use crate::lessons::progress::checkpoint::Start;
use crate::lessons::tutor::{CONFIDENCE_MAX, Tutor};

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

/// The choices to make while playing an exercise.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Choices {
    /// How to answer multiple-choice questions, including those that ask whether an event is a
    /// fault, an error or a failure.
    pub answers: Answers,
    /// Index of the reference solution to use for each task. A task with too few solutions uses its
    /// last one.
    pub solution: usize,
}

/// A problem found while playing an exercise.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PlaybackProblem {
    /// Index of the exercise step at which the problem occurred.
    pub(crate) step: usize,
    pub(crate) message: TroubleKind,
}

/// A way in which a run can fail to match its exercise.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum TroubleKind {
    /// A task's goal already holds before any action.
    DoneBefore,
    /// The reference solution with this index does not meet its task's goal.
    Unsolved(usize),
    /// The condition that an exercise step waits for does not hold within its time limit.
    Unseen,
    /// The event that the learner is asked to classify does not occur in the run.
    NoEvent,
    /// The page refers to this placeholder or event, but the run does not contain it.
    Missing(String),
    /// The exercise runner rejected an input, with this message.
    Stuck(&'static str),
}

/// The result of playing an exercise.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Transcript {
    /// Every page of the exercise, as it appeared just before the playthrough moved on from it.
    pub pages: Vec<Page>,
    /// The problems found while playing the exercise.
    pub problems: Vec<PlaybackProblem>,
    /// Whether the exercise reached its end.
    pub is_finished: bool,
    /// The learner progress that this playthrough would save.
    pub progress: LessonProgress,
    /// Position of the simulation when the playthrough ended.
    pub(crate) end: Start,
    /// Hash of the run's whole trace.
    pub(crate) digest: u64,
}

impl Transcript {
    /// Renders all pages as plain text.
    pub fn plain(&self) -> String {
        self.pages.iter().map(Page::plain).join("\n")
    }
}

/// Plays an exercise to its end.
pub fn play(exercise: &Exercise, choices: Choices) -> Transcript {
    let mut player = Autoplayer::new(exercise, choices);
    player.play_to_end();

    let Autoplayer { tutor, session, transcript, .. } = player;
    Transcript {
        is_finished: tutor.is_over(),
        progress: tutor.progress(),
        end: Start::of(&session),
        digest: session.digest(),
        ..transcript
    }
}

/// A scripted learner, who notes the pages and the problems along the way.
pub(super) struct Autoplayer {
    pub tutor: Tutor,
    pub session: Session,
    choices: Choices,
    /// Index of the step being played, to which problems are attributed.
    step_index: usize,
    transcript: Transcript,
}

impl Autoplayer {
    pub(crate) fn new(exercise: &Exercise, choices: Choices) -> Autoplayer {
        let (mut tutor, session) =
            Tutor::start_unshuffled(exercise.clone(), LessonProgress::default());
        // Turn off the tutor's look-ahead simulation. Only the UI needs it, to choose a playback
        // speed, and there is no UI here.
        tutor.simulates_ahead = false;
        Autoplayer { tutor, session, choices, step_index: 0, transcript: Transcript::default() }
    }

    fn play_to_end(&mut self) {
        while !self.tutor.is_over() {
            if self.play_step().is_break() {
                return;
            }
            if self.has_left_step() {
                continue;
            }
            self.record_final_page();
            if self.tutor.is_over() {
                return;
            }
            if self.send(Input::Next).is_break() {
                return;
            }
        }
    }

    /// Performs the learner's actions for the current step. Breaks if the exercise cannot continue.
    pub(crate) fn play_step(&mut self) -> ControlFlow<()> {
        self.step_index = self.tutor.step_index();
        let step = self.tutor.current_step().clone();
        match &step {
            ExerciseStep::Say(_) | ExerciseStep::Explain(_) | ExerciseStep::End(_) => {}
            ExerciseStep::Predict(_) | ExerciseStep::Quiz(_) | ExerciseStep::Compare(_) => {
                self.play_question(step.question());
            }
            ExerciseStep::Label(_) | ExerciseStep::Classify(_) | ExerciseStep::Choose(_)
                if self.tutor.is_missed() =>
            {
                self.report(TroubleKind::NoEvent);
            }
            ExerciseStep::Label(label) => {
                let _ = self.send(label_input(label.answer, self.choices.answers));
            }
            ExerciseStep::Classify(_) | ExerciseStep::Choose(_) => self.play_incident_step(),
            ExerciseStep::Do(task) => return self.play_task(task),
            ExerciseStep::Watch(_) => {
                let skipped = self.tutor.step(&mut self.session, Input::Skip);
                if skipped.is_err() || self.tutor.is_missed() {
                    self.report(TroubleKind::Unseen);
                }
            }
        }
        ControlFlow::Continue(())
    }

    /// Returns whether playing the step has already moved the tutor on, as a prediction does.
    pub(crate) fn has_left_step(&self) -> bool {
        self.tutor.step_index() != self.step_index
    }

    /// Plays the step's comparison and experiments, if any, and then answers its question, if any.
    fn play_question(&mut self, question: Option<QuestionRef<'_>>) {
        if self.tutor.is_comparison_running() {
            let _ = self.tutor.step(&mut self.session, Input::Skip);
            if self.tutor.is_missed() {
                self.report(TroubleKind::Unseen);
            }
        }
        let missing = self.tutor.missing_after_probes(&mut self.session);
        self.report_missing(missing);

        if let Some(question) = question {
            for input in answer_inputs(question, self.choices.answers) {
                // Add the current page to the transcript now if this input may move on from it. A
                // skip does, and so does entering the confidence level in a `Predict` step.
                if input == Input::Skip || self.tutor.asks_prediction() {
                    self.transcript.pages.push(self.tutor.screen(&self.session));
                }
                let _ = self.send(input);
            }
        }

        // Some questions play their run on after the answer. Skip to its outcome.
        if self.tutor.is_clock_running() && !self.has_left_step() {
            let _ = self.tutor.step(&mut self.session, Input::Skip);
        }
    }

    /// Applies one of a task's reference solutions. Breaks if it does not meet the goal.
    fn play_task(&mut self, task: &Task) -> ControlFlow<()> {
        // Check the goal before acting: a task that is already complete is a mistake.
        self.tutor.judge(&self.session);
        if self.tutor.is_closed() {
            self.report(TroubleKind::DoneBefore);
        }
        let solution = self.choices.solution.min(task.solutions.len().saturating_sub(1));
        if self.tutor.show(&mut self.session, solution).is_err() {
            self.report(TroubleKind::Unsolved(solution));
            return ControlFlow::Break(());
        }
        ControlFlow::Continue(())
    }

    /// Answers a `Classify` or `Choose` step of an incident exercise.
    fn play_incident_step(&mut self) {
        let inputs = match self.choices.answers {
            Answers::Skipped => vec![Input::Skip],
            answers => self.tutor.incident_answer(answers == Answers::Right),
        };
        for input in inputs {
            if self.send(input).is_break() {
                return;
            }
        }
        if self.tutor.is_missed() {
            self.report(TroubleKind::Unsolved(0));
        }
    }

    /// Adds the step's page to the transcript, and reports the events that the run lacks for it.
    fn record_final_page(&mut self) {
        // One playthrough with right answers also checks the feedback for all the wrong ones.
        if self.choices.answers == Answers::Right {
            self.report_missing(self.tutor.missing_after_wrong_answers(&self.session));
        }
        let built = self.tutor.build_page(&self.session);
        // If the step's own event never occurred, that has been reported already.
        if !self.tutor.is_missed() {
            self.report_missing(built.missing);
        }
        self.transcript.pages.push(built.page);
    }

    /// Sends an input to the tutor. If it is rejected, reports that and breaks.
    fn send(&mut self, input: Input) -> ControlFlow<()> {
        if let Err(message) = self.tutor.step(&mut self.session, input) {
            self.report(TroubleKind::Stuck(message));
            return ControlFlow::Break(());
        }
        ControlFlow::Continue(())
    }

    fn report_missing(&mut self, names: Vec<String>) {
        for name in names {
            self.report(TroubleKind::Missing(name));
        }
    }

    fn report(&mut self, kind: TroubleKind) {
        self.transcript.problems.push(PlaybackProblem { step: self.step_index, message: kind });
    }
}

/// Lists the inputs that answer a question: the option, the confidence and perhaps a reason.
fn answer_inputs(question: QuestionRef<'_>, answers: Answers) -> Vec<Input> {
    let right = question.options.iter().position(Choice::is_right);
    let choice = match answers {
        Answers::Skipped => None,
        Answers::Right => right,
        Answers::Wrong(nth) => {
            let wrong =
                (0..question.options.len()).filter(|index| Some(*index) != right).collect_vec();
            wrong.get(nth).or(wrong.last()).copied()
        }
    };
    let Some(choice) = choice else { return vec![Input::Skip] };

    let mut inputs = vec![Input::choose(choice), Input::Digit(CONFIDENCE_MAX)];
    if question.reason {
        inputs.push(Input::Reason("because".to_owned()));
    }
    inputs
}

/// Returns the input that answers whether an event is a fault, an error or a failure.
fn label_input(right_tag: Tag, answers: Answers) -> Input {
    let right = Tag::ALL.iter().position(|tag| *tag == right_tag).unwrap_or(0);
    match answers {
        Answers::Right => Input::choose(right),
        // The two wrong tags follow the right one, wrapping round.
        Answers::Wrong(nth) => Input::choose((right + 1 + nth % 2) % Tag::ALL.len()),
        Answers::Skipped => Input::Skip,
    }
}
