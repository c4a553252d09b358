//! The tutor: the state machine of a lesson in progress.
//!
//! The caller owns the session and passes it in. The tutor decides which actions are allowed and
//! grades by the events of the run. It asks for a prediction before each experiment (Crouch, Fagen,
//! Callan and Mazur 2004), explains every answer, and can return to the start of any earlier step.
//! It is deterministic: the same inputs produce the same pages.

pub mod comparison;
pub(crate) mod diagrams_and_metrics;
pub(crate) mod incident_steps;
mod intended_run;
pub mod learner_experiment;
pub(crate) mod lookahead;
pub(crate) mod marked_exam;
mod page_writer;
mod resume;
pub(crate) mod run_control;
mod score;
mod shuffle_questions;
pub mod spaced_review;
mod step_snapshots;

use std::collections::BTreeMap;

use comparison::Beside;
pub(crate) use page_writer::end_page::{Section, blocks as ending_blocks};
pub(crate) use score::Score;
pub(crate) use shuffle_questions::shuffle_options;

use super::conditions::predicate::Predicate;
use super::conditions::{Match, NamedEvents, PredicateContext, SideRun};
use super::format::{Lesson, LessonStep, Tag};
use super::page_content::Block;
pub use super::page_content::Input;
use super::progress::checkpoint::Step;
use super::progress::{Answer, LessonProgress, REASON_CHARS_MAX};
use crate::lab::{Seek, Session};
use crate::sim::collections::SmallMap;
use crate::sim::{Instant, Span};

/// The highest confidence level that a learner can give with an answer (3 means certain).
pub const CONFIDENCE_MAX: u8 = 3;

/// The state of the current lesson step.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum StepState {
    /// The lesson step is waiting for the learner's input or for an event in the run.
    Open,
    /// The learner selected the answer option with this index, and must now say how confident they
    /// are.
    AwaitingConfidence(usize),
    /// The answer is final, and the learner may type a justification.
    AwaitingReason,
    /// The answer is final, and the run is playing to its outcome.
    PlayingOutcome,
    /// The step is complete, and the learner may continue.
    Complete,
    /// The event that the lesson step expected did not occur in the run.
    EventMissed,
}

/// A lesson in progress.
#[derive(Clone, Debug)]
#[expect(clippy::struct_excessive_bools, reason = "the flags are independent")]
pub struct Tutor {
    pub(super) lesson: Lesson,
    pub(super) step_index: usize,
    pub(super) step_state: StepState,
    /// The events that lesson steps have recorded by name, across all of the lesson's runs.
    pub(super) named_events: NamedEvents,
    /// The entries of `named_events` that occurred in the current run rather than in another of the
    /// lesson's runs.
    pub(super) current_run_marks: NamedEvents,
    /// Snapshot of the run at the start of the lesson.
    pub(super) lesson_start: Session,
    /// Snapshots of the run at the start of each lesson step, up to and including the current step.
    pub(super) step_start_snapshots: Vec<Session>,
    /// The user commands and final simulation position of each lesson step before the current one.
    pub(super) finished_steps: Vec<Step>,
    /// Other runs that steps can refer to by name: the final states of earlier steps, and the runs
    /// of `Compare` steps.
    pub(super) side_runs: BTreeMap<String, SideRun>,
    /// The runs that are shown side by side in the current step, if any.
    pub(super) compared_runs: Option<Beside>,
    /// The answers given in this attempt, by step name.
    pub(super) answers: BTreeMap<String, Answer>,
    /// The first of those answers to each question, which is the one that counts.
    pub(super) first_answers: BTreeMap<String, Answer>,
    /// The number of this attempt, from 1.
    pub(super) attempt: u32,
    /// In an exam, the feedback that waits for the last page, by step name.
    pub(super) withheld_feedback: Option<BTreeMap<String, Vec<Block>>>,
    /// The index of the latest task that the learner left to the lesson's solution.
    pub(super) last_shown_task: Option<usize>,
    /// Whether the current task was completed by one of its own solutions.
    pub(super) is_reference_run: bool,
    pub(super) notice: Option<&'static str>,
    pub(super) saved_progress: LessonProgress,
    pub(super) hints_shown: usize,
    /// The results of the experiments that the learner has run in this lesson step, keyed by
    /// experiment index. A `Choose` step reuses this map as a set: its keys are the indices of the
    /// selected what-if changes.
    pub(super) probe_results: SmallMap<usize, Option<Match>>,
    /// Whether the learner has issued a command in this lesson step. During a task, simulated time
    /// is stopped until they do.
    pub(super) acted: bool,
    /// Whether to simulate ahead to find the end of each step, so that the UI can set its playback
    /// speed.
    pub(super) simulates_ahead: bool,
    /// Simulated time at which the current lesson step will complete if the learner does nothing
    /// more.
    pub(super) completes_at: Option<Instant>,
    /// The lesson's run, saved while the learner experiments freely outside the lesson. `None` at
    /// all other times.
    pub(super) saved_run: Option<Session>,
    /// Set only during spaced review of a single question: the index of the lesson step that gives
    /// the feedback. The review ends at that step.
    pub(super) review_end: Option<usize>,
    pub(super) is_finished: bool,
}

impl Tutor {
    /// Starts a lesson. `kept` is the progress saved from earlier attempts.
    pub fn begin(lesson: Lesson, kept: LessonProgress) -> (Tutor, Session) {
        let lesson = if lesson.exam {
            shuffle_questions::shuffled_exam(lesson, kept.finished, kept.salt())
        } else {
            lesson
        };
        let (mut tutor, session) = Tutor::start_unshuffled(lesson, kept);
        tutor.withheld_feedback = tutor.lesson.exam.then(BTreeMap::new);
        (tutor, session)
    }

    /// Starts a lesson exactly as written, without shuffling an exam.
    pub(super) fn start_unshuffled(lesson: Lesson, kept: LessonProgress) -> (Tutor, Session) {
        let mut session = Session::new(lesson.scenario().clone(), lesson.seed).in_lesson();
        if lesson.starts > Span::ZERO {
            session.advance_to(Instant(lesson.starts.0), u64::MAX);
        }
        let mut tutor = Tutor {
            step_index: 0,
            step_state: StepState::Open,
            named_events: NamedEvents::new(),
            current_run_marks: NamedEvents::new(),
            lesson_start: session.clone(),
            step_start_snapshots: Vec::new(),
            finished_steps: Vec::new(),
            side_runs: BTreeMap::new(),
            compared_runs: None,
            answers: BTreeMap::new(),
            first_answers: BTreeMap::new(),
            attempt: kept.attempt(),
            withheld_feedback: None,
            last_shown_task: None,
            is_reference_run: false,
            notice: None,
            saved_progress: LessonProgress { lesson: resume::hash(&lesson), ..kept },
            hints_shown: 0,
            probe_results: SmallMap::new(),
            acted: false,
            simulates_ahead: true,
            completes_at: None,
            saved_run: None,
            review_end: None,
            is_finished: false,
            lesson,
        };
        tutor.enter_step(&mut session, 0);
        (tutor, session)
    }

    pub fn lesson(&self) -> &Lesson {
        &self.lesson
    }

    /// Returns the index of the current lesson step.
    pub fn step_index(&self) -> usize {
        self.step_index
    }

    /// Returns whether the lesson has ended.
    pub fn is_over(&self) -> bool {
        self.is_finished
    }

    /// Returns whether the current lesson step has ended, either normally or because the event that
    /// it expected did not occur.
    pub fn is_closed(&self) -> bool {
        matches!(self.step_state, StepState::Complete | StepState::EventMissed)
    }

    /// Returns whether the event that the current lesson step expected failed to occur.
    pub fn is_missed(&self) -> bool {
        self.step_state == StepState::EventMissed
    }

    /// Returns the events that lesson steps have recorded so far, keyed by name.
    pub fn named_events(&self) -> &NamedEvents {
        &self.named_events
    }

    pub(crate) fn current_step(&self) -> &LessonStep {
        &self.lesson.beats[self.step_index]
    }

    /// Returns the snapshot of the run at the start of the current step.
    pub(super) fn step_start_snapshot(&self) -> &Session {
        self.step_start_snapshots.last().unwrap_or(&self.lesson_start)
    }

    /// Returns a context for evaluating predicates over the whole of `session`, in which they can
    /// refer to named events and other runs.
    pub(super) fn predicate_context<'a>(&'a self, session: &'a Session) -> PredicateContext<'a> {
        PredicateContext::new(session).with(&self.current_run_marks).beside(&self.side_runs)
    }

    /// Records the event `found` under `name`, so that later predicates and placeholders can refer
    /// to it.
    pub(super) fn record_event(&mut self, name: String, found: Match) {
        self.current_run_marks.insert(name.clone(), found.clone());
        self.named_events.insert(name, found);
    }

    /// Starts the lesson step at index `at`, from the simulation state that the lesson specifies
    /// for it.
    pub(super) fn enter_step(&mut self, session: &mut Session, at: usize) {
        let begins = self.initial_run(at);
        self.enter_with_run(session, at, begins);
    }

    /// Starts the lesson step at index `at`, from the simulation state `begins`.
    pub(super) fn enter_with_run(&mut self, session: &mut Session, at: usize, begins: Session) {
        *session = begins.clone();
        self.step_index = at;
        (self.hints_shown, self.acted, self.compared_runs) = (0, false, None);
        self.is_reference_run = false;
        self.last_shown_task = self.last_shown_task.filter(|task| *task < at);
        self.probe_results.clear();
        self.step_start_snapshots.truncate(at);
        self.step_start_snapshots.push(begins);
        self.finished_steps.truncate(at);
        self.saved_progress.reached = self.saved_progress.reached.max(at);
        self.current_run_marks = self.events_in_scope(at);
        self.start_comparison(session);
        let found: Vec<(String, Option<Match>)> = match self.current_step() {
            LessonStep::Label(label) => {
                vec![(label.name.clone(), label.event.counted(&self.predicate_context(session)))]
            }
            LessonStep::Explain(explain) => {
                let events = explain.events.iter();
                let found = |is: &Predicate| is.counted(&self.predicate_context(session));
                events.map(|event| (event.name.clone(), found(&event.is))).collect()
            }
            _ => Vec::new(),
        };
        let missing =
            found.iter().any(|(_, found)| found.is_none()) || !self.advance_to_event(session);
        for (name, found) in found {
            found.into_iter().for_each(|found| self.record_event(name.clone(), found));
        }
        self.step_state = match self.current_step() {
            LessonStep::Say(_) | LessonStep::Explain(_) | LessonStep::End(_) => StepState::Complete,
            LessonStep::Label(_) | LessonStep::Classify(_) if missing => StepState::EventMissed,
            step if self.withholds_feedback() && self.first_answers.contains_key(step.name()) => {
                StepState::Complete
            }
            _ => StepState::Open,
        };
        if matches!(self.current_step(), LessonStep::End(_)) {
            self.finish();
        }
        self.simulate_ahead(session);
    }

    /// Handles one input from the learner.
    ///
    /// # Errors
    /// Returns a message for the learner if the input is not valid in the current state.
    pub fn step(&mut self, session: &mut Session, input: Input) -> Result<(), &'static str> {
        if input == Input::FreePlay {
            if self.withholds_feedback() {
                return Err("the lab is closed during an exam");
            }
            self.toggle_free_play(session);
            return Ok(());
        }
        if self.saved_run.is_some() {
            return Err("this is the lab; F goes back to the lesson");
        }
        if let Some(result) = self.incident_input(session, &input) {
            return result;
        }
        match input {
            Input::Digit(digit) => self.handle_digit(session, digit),
            Input::Next => self.next(session),
            Input::Skip => self.skip(session),
            Input::Hint => self.hint(),
            Input::Probe(place) => self.run_probe(session, place),
            Input::Reason(text) => self.submit_reason(session, &text),
            Input::Back if matches!(self.step_state, StepState::AwaitingConfidence(_)) => {
                self.step_state = StepState::Open;
                Ok(())
            }
            Input::Back if self.step_index == 0 => Err("this is the first step"),
            Input::Back => self.rewind_to_step(session, self.step_index - 1),
            Input::Goto(at) => self.rewind_to_step(session, at),
            Input::Restart => self.rewind_to_step(session, self.step_index),
            Input::FreePlay => Ok(()),
        }
    }

    fn handle_digit(&mut self, session: &mut Session, digit: u8) -> Result<(), &'static str> {
        let place = usize::from(digit.wrapping_sub(1));
        if self.is_comparison_running() {
            return Err("let this step finish first");
        }
        match (self.current_step().asked(), self.step_state) {
            (Some(asked), StepState::Open) => {
                if place >= asked.options.len() {
                    return Err("there is no such answer");
                }
                self.step_state = StepState::AwaitingConfidence(place);
            }
            (Some(_), StepState::AwaitingConfidence(choice)) => {
                if !(1..=CONFIDENCE_MAX).contains(&digit) {
                    return Err("how sure: 1 a guess, 2 fairly sure, 3 certain");
                }
                self.answer(session, choice, Some(digit));
            }
            (None, StepState::Open) => {
                let LessonStep::Label(label) = self.current_step() else {
                    return Err("there is nothing to choose here");
                };
                let tag = Tag::ALL.get(place).copied().ok_or("1 fault, 2 error, 3 failure")?;
                let right = tag == label.answer;
                let answer = Answer { choice: Some(place), right, ..Answer::default() };
                self.record_answer(answer);
                self.step_state = StepState::Complete;
            }
            _ => return Err("there is nothing to choose here"),
        }
        Ok(())
    }

    /// Records the chosen answer to a quiz without a confidence, so that one key answers it as in
    /// a lesson of the course.
    pub(crate) fn confirm_quiz(&mut self, session: &mut Session) {
        if let (LessonStep::Quiz(quiz), StepState::AwaitingConfidence(choice)) =
            (self.current_step(), self.step_state)
            && !quiz.reason
        {
            self.answer(session, choice, None);
            self.simulate_ahead(session);
        }
    }

    fn answer(&mut self, session: &mut Session, choice: usize, confidence: Option<u8>) {
        let Some(asked) = self.current_step().asked() else { return };
        let (chosen, asks_reason) = (&asked.options[choice], asked.reason);
        self.record_answer(Answer {
            choice: Some(choice),
            confidence,
            right: chosen.is_right(),
            misconception: chosen.misconception().map(str::to_owned),
            reason: None,
        });
        self.close_question(session, asks_reason);
    }

    /// Returns whether an exam is in progress, whose feedback comes at the end.
    pub(crate) const fn withholds_feedback(&self) -> bool {
        self.withheld_feedback.is_some() && !self.is_finished
    }

    /// Moves on after a question has been answered. After a prediction, the next step starts at
    /// once, because the run will reveal the outcome. Any other question gets its feedback in the
    /// current step.
    fn close_question(&mut self, session: &mut Session, asks_reason: bool) {
        if !self.probe_results.is_empty() {
            session.clone_from(self.step_start_snapshot());
        }
        if self.current_step().has_open_probes()
            && !self.asks_prediction()
            && !asks_reason
            && !self.withholds_feedback()
        {
            self.complete_probes();
        }
        if asks_reason {
            self.step_state = StepState::AwaitingReason;
        } else if matches!(self.current_step(), LessonStep::Predict(_))
            && self.step_index + 1 < self.lesson.beats.len()
        {
            self.finish_step(session);
        } else {
            self.step_state = if self.outcome_time().is_some() {
                StepState::PlayingOutcome
            } else {
                StepState::Complete
            };
        }
    }

    fn submit_reason(&mut self, session: &mut Session, text: &str) -> Result<(), &'static str> {
        if self.step_state != StepState::AwaitingReason {
            return Err("this step doesn't ask for a reason");
        }
        let plain = text.chars().filter(|c| !c.is_control()).take(REASON_CHARS_MAX);
        let reason = Some(plain.collect::<String>().trim().to_owned()).filter(|r| !r.is_empty());
        let name = self.current_step().name().to_owned();
        for answers in [&mut self.answers, &mut self.saved_progress.answers] {
            if let Some(answer) = answers.get_mut(&name)
                && answer.reason.is_none()
            {
                answer.reason.clone_from(&reason);
            }
        }
        self.close_question(session, false);
        Ok(())
    }

    fn next(&mut self, session: &mut Session) -> Result<(), &'static str> {
        match self.step_state {
            _ if self.is_finished => Err("this is the end of the lesson"),
            StepState::Complete | StepState::EventMissed => {
                self.finish_step(session);
                Ok(())
            }
            StepState::AwaitingReason => self.submit_reason(session, ""),
            _ => Err(self.first()),
        }
    }

    /// Returns a message that tells the learner what to do before continuing.
    pub fn first(&self) -> &'static str {
        match (self.current_step(), self.step_state) {
            (LessonStep::Classify(_), _) => {
                "first press the number of a class, then that of a role"
            }
            (_, StepState::AwaitingConfidence(_)) => "first say how sure you are: press 1, 2 or 3",
            (LessonStep::Do(_), _) if self.completes_at.is_some() => {
                "wait for it to happen, or press x to skip ahead"
            }
            (LessonStep::Do(task), _) if self.hints_shown == task.hints.len() => {
                "complete the task first; r restarts it, x shows how"
            }
            (LessonStep::Do(_), _) => "complete the task first; i gives a hint, x shows how",
            _ if self.runs() => "wait for the outcome, or press x to skip ahead",
            (LessonStep::Label(_), _) => "first name it: press 1, 2 or 3",
            _ if self.withholds_feedback() => {
                "press the number of a choice; x skips the question, and counts as wrong"
            }
            (step, _) if self.is_check(step) => {
                "press the number of a choice; x shows the answer, and counts as wrong"
            }
            _ => "press the number of a choice; x shows the answer",
        }
    }

    pub(super) fn finish_step(&mut self, session: &mut Session) {
        if session.in_past() {
            session.seek(Seek::End);
        }
        self.settle_task(session);
        self.save_step_end(session);
        if let Some(last) = self.review_end.filter(|last| self.step_index < *last) {
            self.enter_step(session, self.step_index + 1);
            self.fast_forward(session, last);
        } else if self.step_index + 1 < self.lesson.beats.len() {
            self.enter_step(session, self.step_index + 1);
        } else {
            self.finish();
        }
    }

    fn skip(&mut self, session: &mut Session) -> Result<(), &'static str> {
        match (self.current_step(), self.step_state) {
            (_, StepState::Complete | StepState::EventMissed) => {
                return Err("there is nothing to skip");
            }
            // Showing a solution would replace the learner's own, which is about to succeed.
            (LessonStep::Do(_), _) if let Some(end) = self.completes_at => {
                self.advance(session, end, u64::MAX);
            }
            (LessonStep::Do(_), _) => {
                self.show(session, 0)?;
                self.last_shown_task = Some(self.step_index);
            }
            (LessonStep::Watch(watch), _) => {
                let end = self.step_start_snapshot().clock() + watch.limit;
                self.advance(session, end, u64::MAX);
            }
            (_, stage) if stage == StepState::PlayingOutcome || self.is_comparison_running() => {
                self.advance(session, Instant(u64::MAX), u64::MAX);
            }
            _ => {
                // A skipped question is recorded as an empty answer.
                self.record_answer(Answer::default());
                self.close_question(session, false);
            }
        }
        Ok(())
    }

    fn hint(&mut self) -> Result<(), &'static str> {
        match self.current_step() {
            LessonStep::Do(task) if self.hints_shown < task.hints.len() => {
                self.hints_shown += 1;
                Ok(())
            }
            LessonStep::Do(_) => Err("there are no more hints; x shows how"),
            _ => Err("this step has no hints"),
        }
    }

    fn toggle_free_play(&mut self, session: &mut Session) {
        if let Some(run) = self.saved_run.take() {
            *session = run;
        } else {
            if session.in_past() {
                session.seek(Seek::End);
            }
            self.saved_run = Some(session.clone());
        }
    }
}
