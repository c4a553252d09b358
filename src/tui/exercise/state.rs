//! The state of an exercise: its state machine (`Tutor`), and the page that the learner sees.
//!
//! The tutor decides what an exercise asks and how answers are graded. This module maps keys to its
//! inputs.
//!
//! An exercise controls the run until the learner leaves it to experiment freely.

use std::collections::VecDeque;

use faultlab_course::lessons::format::ExerciseStep;
use faultlab_course::lessons::format::diagrams_and_metrics::Picture;
use faultlab_course::lessons::page_content::{Block, FREE_PLAY};
use faultlab_course::lessons::progress::Answer;
use faultlab_course::lessons::review_plan::Topic;
use faultlab_course::lessons::tutor::comparison::SideBySideRuns;
use faultlab_course::lessons::tutor::{self, Section};
use faultlab_course::lessons::{self, Input, Page, Practice, Tutor};
use faultlab_lab::Session;
use faultlab_lab::scenario::builtin;
use faultlab_sim::{Instant, Span};

use super::attempt::{Attempt, Phase};
use super::{attempt_page, lesson_ending};
use crate::tui::input::Code;
use crate::tui::input::command::Command;

/// The longest that a learner should wait for an exercise step to play, in wall-clock microseconds.
/// Playback speeds up to stay within it.
const WAIT_MAX_US: u64 = 3_000_000;

/// An exercise in progress.
#[derive(Clone, Debug)]
pub struct ExerciseScreen {
    /// The name used to open the exercise.
    pub(crate) name: String,
    /// The exercise page that is currently shown.
    pub page: Page,
    pub(super) tutor: Tutor,
    /// Set while the step is a task of the course, or its explanation. It holds back the result
    /// until the learner has watched their fault play out.
    pub(super) attempt: Option<Attempt>,
    /// The error in the exercise's file, if an edit made it invalid.
    pub(crate) file_error: Option<String>,
    /// The last error from saving progress, stored so that it is shown only once.
    pub(super) save_error: Option<String>,
    wait: StepWait,
    /// The revision of the run that the page shows.
    pub(super) seen: u64,
    /// Set during a spaced-repetition review: the current question, and the remaining questions and
    /// score.
    pub(crate) review: Option<(Topic, Review)>,
    /// Set when this exercise ends.
    next: Option<NextLesson>,
    /// Scroll offset of the exercise page, in rows.
    pub(crate) scroll: usize,
    /// The index of the choice that the arrow keys have selected.
    pub(crate) selected: Option<usize>,
    /// The sections of the last page, while that is shown.
    pub(crate) ending: Vec<Section>,
    /// Whether an on-call case follows this exercise, instead of the next part of the course.
    pub(crate) leads_to_case: bool,
}

/// The learner's wait for the current exercise step to play.
#[derive(Clone, Copy, Debug, Default)]
struct StepWait {
    /// The virtual time at which the step will complete.
    due: Option<Instant>,
    /// The wall-clock time that the learner has waited so far.
    waited_us: u64,
}

/// The exercise that follows another. Both texts are empty if there is none.
#[derive(Clone, Debug)]
struct NextLesson {
    name: String,
    announcement: String,
}

/// Returns the command for an exercise's input. Answers and probes have none, because the page
/// names their keys.
pub(crate) const fn command_for(input: &Input) -> Option<Command> {
    Some(match input {
        Input::Next | Input::Reason(_) => Command::Open,
        Input::Skip => Command::Skip,
        Input::Hint => Command::Hint,
        Input::Back => Command::StepBack,
        Input::Restart => Command::RestartStep,
        Input::FreePlay => Command::OpenLab,
        Input::Digit(_) | Input::Probe(_) | Input::Goto(_) => return None,
    })
}

/// Returns the title and length of a built-in exercise, without the cost of parsing it.
fn announcement(name: &str) -> Option<String> {
    let (_, text) = faultlab_lessons::LESSONS.iter().find(|(known, _)| *known == name)?;
    let (_, minutes) = lessons::heading(text)?;
    Some(format!("{} ({minutes} min)", builtin::field(text, "title")?))
}

impl ExerciseScreen {
    /// Returns the name of the exercise that follows, once this one is over.
    pub(crate) fn next_lesson(&self) -> Option<&str> {
        let next = self.next.as_ref()?;
        if self.tutor.is_over() { Some(&next.name) } else { None }
    }

    pub(crate) fn new(name: String, tutor: Tutor) -> ExerciseScreen {
        ExerciseScreen {
            name,
            page: Page::default(),
            tutor,
            attempt: None,
            file_error: None,
            save_error: None,
            wait: StepWait::default(),
            seen: 0,
            review: None,
            next: None,
            scroll: 0,
            selected: None,
            ending: Vec::new(),
            leads_to_case: false,
        }
    }

    /// Creates a controller that asks about `topic`, as one question of a review. `review`
    /// holds the remaining questions and the score.
    pub(crate) fn review(topic: Topic, tutor: Tutor, review: Review) -> ExerciseScreen {
        ExerciseScreen {
            review: Some((topic, review)),
            ..ExerciseScreen::new("review".to_owned(), tutor)
        }
    }

    /// Returns whether the learner correctly answered the question of the exercise step with this
    /// name.
    pub(crate) fn answered_correctly(&self, step: &str) -> bool {
        self.tutor.given(step).is_some_and(|answer| answer.right)
    }

    /// Rebuilds the page from the current state of the run.
    pub(super) fn refresh(&mut self, session: &Session) {
        self.page = self.tutor.screen(session);
        if let Some((_, review)) = &self.review {
            "Review".clone_into(&mut self.page.title);
            self.page.step_number = review.number;
            self.page.step_count = review.of;
        }
        self.write_attempt(session);

        self.ending.clear();
        self.offer_next(session);

        if let Some(error) = &self.file_error {
            let text =
                format!("**The file has an error.** This is its last valid version. {error}");
            self.ending.clear();
            self.page.blocks.push(Block::Text(text));
        }
    }

    /// Completes the last page once the exercise has ended.
    fn offer_next(&mut self, session: &Session) {
        if !self.tutor.is_over() {
            return;
        }
        if self.next.is_none() {
            self.next = Some(self.find_next_lesson());
        }
        if !self.controls_run() {
            return;
        }

        let announcement = if self.leads_to_case {
            "An on-call case without the guide."
        } else {
            self.next.as_ref().map_or("", |next| &next.announcement)
        };
        lesson_ending::add_offers(&mut self.page, &self.tutor, announcement);
        self.ending = lesson_ending::sections(&self.name, &self.tutor, session, announcement);
        self.page.blocks = tutor::ending_blocks(&self.ending);
    }

    fn find_next_lesson(&self) -> NextLesson {
        let name = self
            .tutor
            .next_lesson()
            .or_else(|| lessons::after_exercise(&self.name))
            .or_else(|| lessons::after(&self.name))
            .unwrap_or_default();
        NextLesson { name: name.to_owned(), announcement: announcement(name).unwrap_or_default() }
    }

    /// Records the answer to a step that was answered on another screen.
    pub(crate) fn record_answer(&mut self, answer: Answer) {
        self.tutor.record_answer(answer);
    }

    /// Returns whether virtual time may run now.
    pub fn lets_time_run(&self) -> bool {
        match self.attempt() {
            Some(attempt) => attempt.phase == Phase::Playing,
            None => self.tutor.is_clock_running(),
        }
    }

    /// Returns the attempt at a task of the course, unless the learner has left that for the lab.
    pub(crate) fn attempt(&self) -> Option<&Attempt> {
        if self.controls_run() { self.attempt.as_ref() } else { None }
    }

    /// Reveals hints until `count` are shown.
    pub(super) fn show_hints(&mut self, session: &mut Session, count: usize) {
        while self.tutor.hints_shown() < count {
            if self.tutor.step(session, Input::Hint).is_err() {
                break;
            }
        }
    }

    /// Returns whether the learner has done as much as a solution does, without meeting the goal.
    /// An attempt at a task of the course has its own result.
    pub(crate) fn has_missed_goal(&self, session: &Session) -> bool {
        self.attempt.is_none() && self.tutor.has_missed_goal(session)
    }

    /// Passes an input to the tutor, and keeps the attempt at a task of the course in step with it.
    pub(super) fn step(&mut self, session: &mut Session, input: Input) -> Result<(), &'static str> {
        if self.attempt().is_none() || matches!(input, Input::Hint | Input::FreePlay) {
            return self.tutor.step(session, input);
        }

        match input {
            Input::Restart if let Some((task_index, _)) = self.course_task() => {
                let hints_shown = self.tutor.hints_shown();
                self.tutor.step(session, Input::Goto(task_index))?;
                self.show_hints(session, hints_shown);
            }
            Input::Next => {
                self.tutor.step(session, Input::Next)?;
                // Skip the step that explains the task, because the result has shown its text.
                if matches!(self.tutor.current_step(), ExerciseStep::Explain(_)) {
                    self.tutor.step(session, Input::Next)?;
                }
            }
            _ => self.tutor.step(session, input)?,
        }
        self.attempt = None;
        Ok(())
    }

    /// Returns why user commands are blocked, or `None` if they are allowed.
    pub(crate) fn locked(&self) -> Option<&'static str> {
        self.page.locked
    }

    /// Returns the virtual time to advance to in this tick. This is `usual`, the time reached at
    /// the current speed, unless the exercise step would then take longer than `WAIT_MAX_US` to
    /// play. In that case it is a later time.
    pub(crate) fn hurry(&mut self, from: Instant, usual: Instant, real_us: u64) -> Instant {
        let due = self.tutor.due();
        if self.wait.due != due {
            self.wait = StepWait { due, waited_us: 0 };
        }
        let Some(due) = due else { return usual };

        let real_us_left = WAIT_MAX_US.saturating_sub(self.wait.waited_us).max(real_us).max(1);
        self.wait.waited_us += real_us;

        // Spread the remaining simulated time evenly over the real time that is left.
        let remaining = due.since(from);
        let share_of_tick =
            u128::from(remaining.0) * u128::from(real_us) / u128::from(real_us_left);
        usual.max(from + Span(share_of_tick as u64))
    }

    /// Returns the answer or the probe that the current page labels with the key `code`, if any.
    pub(crate) fn choice_for_key(&self, code: Code) -> Option<Input> {
        match code {
            Code::Char(digit @ '1'..='9') => {
                let digit = digit as u8 - b'0';
                let mut inputs = self.page.offers.iter().map(|offer| &offer.input);
                let is_offered =
                    inputs.any(|input| matches!(input, Input::Digit(highest) if digit <= *highest));
                is_offered.then_some(Input::Digit(digit))
            }
            Code::Char(letter @ 'a'..='z') => self.page.probe(letter),
            _ => None,
        }
    }

    /// Returns the exercise input that `command` triggers on the current page, if any.
    pub(crate) fn input_for(&self, command: Command) -> Option<Input> {
        let mut inputs = self.page.offers.iter().map(|offer| &offer.input);
        inputs.find(|input| command_for(input) == Some(command)).cloned()
    }

    /// Returns whether `command` does something on the current page.
    pub(crate) fn offers_command(&self, command: Command) -> bool {
        match command {
            Command::Glossary => self.controls_run(),
            Command::Practise => self.offered_practice().is_some(),
            Command::SkipTask => self.after_skipping().is_some() && !self.leads_to_case,
            Command::OpenIncident => self.incident().is_some(),
            _ => self.input_for(command).is_some(),
        }
    }

    /// Returns the practice that the current page offers, if any.
    pub(crate) fn offered_practice(&self) -> Option<Practice> {
        if self.is_over() { lessons::practice_after(&self.name) } else { None }
    }

    /// Returns the name of the incident that the current page offers, if any.
    pub(crate) fn incident(&self) -> Option<&str> {
        let ExerciseStep::End(end) = self.tutor.current_step() else { return None };
        if self.controls_run() { end.incident.as_deref() } else { None }
    }

    /// Returns whether the exercise controls the run, as opposed to free play.
    pub(crate) fn controls_run(&self) -> bool {
        self.page.kind != FREE_PLAY
    }

    /// Returns the runs that the exercise shows side by side, with their display names.
    pub(crate) fn beside(&self) -> Option<(&SideBySideRuns, Vec<String>)> {
        Some((self.tutor.beside()?, self.tutor.names_beside()))
    }

    /// Returns whether the learner has yet to answer a question about the run, in which case the
    /// screen hides verdicts that could reveal the answer.
    pub(crate) fn asks_question(&self) -> bool {
        self.tutor.has_open_question()
    }

    pub(crate) const fn tutor(&self) -> &Tutor {
        &self.tutor
    }

    pub(crate) fn picture(&self) -> Picture {
        self.tutor.current_diagram()
    }

    /// Returns the question that the exercise sets out to answer, for use as its subtitle. Returns
    /// `None` in a review, which does not say which exercise a question comes from.
    pub(crate) fn subtitle(&self) -> Option<&str> {
        if self.review.is_some() { None } else { self.tutor.exercise().question.as_deref() }
    }

    /// Returns whether the exercise has ended and the learner is not in free play.
    pub fn is_over(&self) -> bool {
        self.tutor.is_over() && self.controls_run()
    }

    /// Returns a message about what the learner must do before continuing.
    pub(crate) fn pending_instruction(&self) -> &'static str {
        match self.attempt() {
            Some(attempt) if attempt.phase == Phase::Playing => attempt_page::WATCH,
            _ => self.tutor.first(),
        }
    }

    /// Returns whether the exercise is waiting for an answer.
    pub(crate) fn awaits_answer(&self) -> bool {
        let mut offers = self.page.offers.iter();
        offers.any(|offer| matches!(offer.input, Input::Digit(_) | Input::Reason(_)))
    }
}

/// The remaining questions of a review and the score so far.
#[derive(Clone, Debug, Default)]
pub(crate) struct Review {
    pub(crate) remaining: VecDeque<Topic>,
    /// Position of the current question in the review, starting at 1.
    pub number: usize,
    /// Total number of questions in the review.
    pub of: usize,
    /// The answers so far.
    pub(crate) results: Vec<ReviewAnswer>,
}

/// The result of one question of a review.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct ReviewAnswer {
    /// The exercise that the question is about.
    pub lesson: &'static str,
    pub is_right: bool,
}
