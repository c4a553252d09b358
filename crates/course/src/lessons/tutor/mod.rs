//! The tutor: the state machine of an exercise in progress.
//!
//! The caller owns the session and passes it in. The tutor decides which actions are allowed and
//! grades by the events of the run. It asks for a prediction before each experiment (Crouch, Fagen,
//! Callan and Mazur 2004), explains every answer, and can return to the start of any earlier step.
//! It is deterministic: the same inputs produce the same pages.
//!
//! This file holds the state, and enters and leaves steps. `input` handles the learner's keys,
//! `run_control` advances the simulation, and `page_writer` builds the page to show.
//!
//! An exercise has one *main run*, which most steps continue. *Side runs* are stored by name for
//! later steps to search or continue. A *named event* is a trace event that a step has found and
//! saved under a name, for later texts and predicates to refer to.

pub mod comparison;
pub mod diagrams_and_metrics;
pub mod incident_steps;
mod input;
mod intended_run;
pub(crate) mod learner_experiment;
pub mod lookahead;
pub mod marked_exam;
mod page_writer;
mod resume;
pub(crate) mod run_control;
mod score;
mod shuffle_questions;
pub mod spaced_review;
mod step_snapshots;

use std::collections::{BTreeMap, BTreeSet};

use comparison::SideBySideRuns;
pub use page_writer::end_page::{Section, blocks as ending_blocks};
pub use score::{Halves, Score};
pub(crate) use shuffle_questions::shuffle_options;

use faultlab_lab::{Seek, Session};
use faultlab_sim::collections::SmallMap;
use faultlab_sim::{Instant, Span};

use super::conditions::{Match, NamedEvents, PredicateContext, SideRun};
use super::format::accessors::QuestionRef;
use super::format::{Exercise, ExerciseStep, Question};
use super::page_content::Block;
use super::progress::checkpoint::Step;
use super::progress::{Answer, LessonProgress};

/// The highest confidence level that a learner can give with an answer (3 means certain).
pub(crate) const CONFIDENCE_MAX: u8 = 3;

/// The state of the current exercise step.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum StepState {
    /// The exercise step is waiting for the learner's input or for an event in the run.
    Open,
    /// The learner selected the answer option with this index, and must now say how confident they
    /// are. In a `Classify` step, it is the index of a failure class, and the event's role is next.
    AwaitingConfidence(usize),
    /// The answer is final, and the learner may type a justification.
    AwaitingReason,
    /// The answer is final, and the run is playing to its outcome.
    PlayingOutcome,
    /// The step is complete, and the learner may continue.
    Complete,
    /// The event that the exercise step expected did not occur in the run. In a `Choose` step, the
    /// rerun missed the goal.
    EventMissed,
}

/// An exercise in progress.
#[derive(Clone, Debug)]
#[expect(clippy::struct_excessive_bools, reason = "the flags are independent")]
pub struct Tutor {
    pub(super) exercise: Exercise,
    pub(super) step_index: usize,
    pub(super) step_state: StepState,
    /// The events that exercise steps have recorded by name, across all of the exercise's runs.
    pub(super) named_events: NamedEvents,
    /// The entries of `named_events` that occurred in the current run rather than in another of the
    /// exercise's runs.
    pub(super) current_run_events: NamedEvents,
    /// Snapshot of the run at the start of the exercise.
    pub(super) lesson_start: Session,
    /// Snapshots of the run at the start of each exercise step, up to and including the current
    /// step.
    pub(super) step_start_snapshots: Vec<Session>,
    /// The user commands and final simulation position of each exercise step before the current
    /// one.
    pub(super) finished_steps: Vec<Step>,
    /// Other runs that steps can refer to by name: the final states of earlier steps, and the runs
    /// of `Compare` steps.
    pub(super) side_runs: BTreeMap<String, SideRun>,
    /// The runs that are shown side by side in the current step, if any.
    pub(super) compared_runs: Option<SideBySideRuns>,
    /// The answers given in this attempt, by step name.
    pub(super) answers: BTreeMap<String, Answer>,
    /// The first of those answers to each question, which is the one that counts.
    pub(super) first_answers: BTreeMap<String, Answer>,
    /// The number of this attempt, from 1.
    pub(super) attempt: u32,
    /// In an exam, the feedback that waits for the last page, by step name.
    pub(super) withheld_feedback: Option<BTreeMap<String, Vec<Block>>>,
    /// The index of the latest task that the learner left to the exercise's solution.
    pub(super) last_shown_task: Option<usize>,
    /// Whether the current task was completed by one of the exercise's own solutions. Such a run is
    /// never replaced (see `intended_run`).
    pub(super) is_reference_run: bool,
    /// A message for the learner that the UI shows outside the page, until `take_notice` clears it.
    pub(super) notice: Option<&'static str>,
    pub(super) saved_progress: LessonProgress,
    pub(super) hints_shown: usize,
    /// The results of the experiments that the learner has run in this exercise step, keyed by
    /// experiment index.
    pub(super) probe_results: SmallMap<usize, Option<Match>>,
    /// In a `Choose` step, the indices of the what-if changes that the learner has selected.
    pub(super) chosen_changes: BTreeSet<usize>,
    /// Whether the learner has issued a command in this exercise step. During a task, simulated
    /// time is stopped until they do.
    pub(super) has_acted: bool,
    /// Whether to simulate ahead to find the end of each step, so that the UI can set its playback
    /// speed.
    pub(super) simulates_ahead: bool,
    /// Simulated time at which the current exercise step will complete if the learner does nothing
    /// more.
    pub(super) completes_at: Option<Instant>,
    /// The exercise's run, saved while the learner experiments freely outside the exercise. `None`
    /// at all other times.
    pub(super) saved_run: Option<Session>,
    /// Set only during spaced review of a single question: the index of the exercise step that
    /// gives the feedback. The review ends at that step.
    pub(super) review_end: Option<usize>,
    pub(super) is_finished: bool,
}

impl Tutor {
    /// Starts an exercise. `saved` is the progress saved from earlier attempts.
    pub fn begin(exercise: Exercise, saved: LessonProgress) -> (Tutor, Session) {
        let exercise = shuffle_questions::shuffle_if_exam(exercise, &saved, saved.finished);
        let (mut tutor, session) = Tutor::start_unshuffled(exercise, saved);
        // An exam collects its feedback for the last page, instead of showing it at once.
        tutor.withheld_feedback = tutor.exercise.exam.then(BTreeMap::new);
        (tutor, session)
    }

    /// Starts an exercise exactly as written, without shuffling an exam.
    pub(super) fn start_unshuffled(exercise: Exercise, saved: LessonProgress) -> (Tutor, Session) {
        let mut session = Session::new(exercise.scenario().clone(), exercise.seed).in_lesson();
        if exercise.starts > Span::ZERO {
            session.advance_to(Instant(exercise.starts.0), u64::MAX);
        }
        let mut tutor = Tutor {
            step_index: 0,
            step_state: StepState::Open,
            named_events: NamedEvents::new(),
            current_run_events: NamedEvents::new(),
            lesson_start: session.clone(),
            step_start_snapshots: Vec::new(),
            finished_steps: Vec::new(),
            side_runs: BTreeMap::new(),
            compared_runs: None,
            answers: BTreeMap::new(),
            first_answers: BTreeMap::new(),
            attempt: saved.attempt(),
            withheld_feedback: None,
            last_shown_task: None,
            is_reference_run: false,
            notice: None,
            saved_progress: LessonProgress { lesson_hash: resume::hash(&exercise), ..saved },
            hints_shown: 0,
            probe_results: SmallMap::new(),
            chosen_changes: BTreeSet::new(),
            has_acted: false,
            simulates_ahead: true,
            completes_at: None,
            saved_run: None,
            review_end: None,
            is_finished: false,
            exercise,
        };
        tutor.enter_step(&mut session, 0);
        (tutor, session)
    }

    pub fn exercise(&self) -> &Exercise {
        &self.exercise
    }

    /// Returns the index of the current exercise step.
    pub fn step_index(&self) -> usize {
        self.step_index
    }

    /// Returns whether the exercise has ended.
    pub fn is_over(&self) -> bool {
        self.is_finished
    }

    /// Returns whether the current exercise step has ended, either normally or because the event
    /// that it expected did not occur.
    pub fn is_closed(&self) -> bool {
        matches!(self.step_state, StepState::Complete | StepState::EventMissed)
    }

    /// Returns whether the event that the current exercise step expected failed to occur.
    pub fn is_missed(&self) -> bool {
        self.step_state == StepState::EventMissed
    }

    /// Returns the events that exercise steps have recorded so far, keyed by name.
    pub fn named_events(&self) -> &NamedEvents {
        &self.named_events
    }

    pub fn current_step(&self) -> &ExerciseStep {
        &self.exercise.steps()[self.step_index]
    }

    fn has_next_step(&self) -> bool {
        self.step_index + 1 < self.exercise.steps().len()
    }

    /// Returns whether the learner has left the lesson to experiment freely with its run.
    const fn is_free_play(&self) -> bool {
        self.saved_run.is_some()
    }

    /// Returns whether simulating ahead has shown that the step will end without further input, for
    /// example because the learner's faults are going to meet a task's goal.
    const fn will_complete(&self) -> bool {
        self.completes_at.is_some()
    }

    /// Returns whether a single question is being asked again, for spaced review.
    const fn is_review(&self) -> bool {
        self.review_end.is_some()
    }

    /// Returns whether an exam is in progress, whose feedback comes at the end.
    pub const fn withholds_feedback(&self) -> bool {
        self.withheld_feedback.is_some() && !self.is_finished
    }

    /// If the current step reveals the outcome of an earlier prediction, returns that question.
    pub(super) fn revealed_prediction(&self) -> Option<QuestionRef<'_>> {
        let ExerciseStep::Explain(explain) = self.current_step() else { return None };
        self.exercise.question(explain.compares.as_deref()?).map(Question::to_ref)
    }

    /// Returns the snapshot of the run at the start of the current step.
    pub(super) fn step_start_snapshot(&self) -> &Session {
        self.step_start_snapshots.last().unwrap_or(&self.lesson_start)
    }

    /// Returns a context for evaluating predicates over the whole of `session`, in which they can
    /// refer to named events and other runs.
    pub(super) fn predicate_context<'a>(&'a self, session: &'a Session) -> PredicateContext<'a> {
        PredicateContext::new(session).with(&self.current_run_events).beside(&self.side_runs)
    }

    /// Like `predicate_context`, but only the events since the start of the current step count.
    fn step_context<'a>(&'a self, session: &'a Session) -> PredicateContext<'a> {
        let start = self.step_start_snapshot();
        self.predicate_context(session).since(start.next_record(), start.clock())
    }

    /// Records the event `found` under `name`, so that later predicates and placeholders can refer
    /// to it.
    pub(super) fn record_event(&mut self, name: String, found: Match) {
        self.current_run_events.insert(name.clone(), found.clone());
        self.named_events.insert(name, found);
    }

    /// Starts the exercise step at `index`, from the simulation state that the exercise specifies
    /// for it.
    pub(super) fn enter_step(&mut self, session: &mut Session, index: usize) {
        let start = self.initial_run(index);
        self.enter_with_run(session, index, start);
    }

    /// Starts the exercise step at `index`, from the simulation state `start`.
    pub(super) fn enter_with_run(&mut self, session: &mut Session, index: usize, start: Session) {
        *session = start.clone();
        self.reset_for_step(index, start);
        self.set_up_side_by_side_view(session);

        let has_events = match self.current_step() {
            ExerciseStep::Classify(classify) => self.advance_to_event(classify, session),
            _ => self.record_step_events(session),
        };
        self.step_state = match self.current_step() {
            ExerciseStep::Say(_) | ExerciseStep::Explain(_) | ExerciseStep::End(_) => {
                StepState::Complete
            }
            ExerciseStep::Label(_) | ExerciseStep::Classify(_) if !has_events => {
                StepState::EventMissed
            }
            // An exam question can be answered only once.
            step if self.withholds_feedback() && self.first_answers.contains_key(step.name()) => {
                StepState::Complete
            }
            _ => StepState::Open,
        };

        if matches!(self.current_step(), ExerciseStep::End(_)) {
            self.finish();
        }
        self.simulate_ahead(session);
    }

    /// Makes `index` the current step, and forgets what the learner did from that step on.
    fn reset_for_step(&mut self, index: usize, start: Session) {
        self.step_index = index;
        self.hints_shown = 0;
        self.has_acted = false;
        self.compared_runs = None;
        self.is_reference_run = false;
        self.probe_results.clear();
        self.chosen_changes.clear();

        self.last_shown_task = self.last_shown_task.filter(|task| *task < index);
        self.step_start_snapshots.truncate(index);
        self.step_start_snapshots.push(start);
        self.finished_steps.truncate(index);
        self.saved_progress.reached = self.saved_progress.reached.max(index);
        self.current_run_events = self.events_in_scope(index);
    }

    /// Finds and records the past events that a `Label` or `Explain` step is about. Returns whether
    /// the run has all of them.
    fn record_step_events(&mut self, session: &Session) -> bool {
        let wanted = match self.current_step() {
            ExerciseStep::Label(label) => vec![(&label.name, &label.event)],
            ExerciseStep::Explain(explain) => {
                explain.events.iter().map(|event| (&event.name, &event.is)).collect()
            }
            _ => return true,
        };
        let context = self.predicate_context(session);
        let found: Vec<(String, Match)> = wanted
            .iter()
            .filter_map(|&(name, predicate)| Some((name.clone(), predicate.counted(&context)?)))
            .collect();

        let has_all = found.len() == wanted.len();
        for (name, event) in found {
            self.record_event(name, event);
        }
        has_all
    }

    /// Leaves the current step for the next one, or ends the exercise.
    pub(super) fn finish_step(&mut self, session: &mut Session) {
        if session.in_past() {
            session.seek(Seek::End);
        }
        self.replace_unsuitable_run(session);
        self.save_step_end(session);

        // A review asks a single question, so skip the steps between it and its feedback.
        if let Some(feedback_step) = self.review_end
            && self.step_index < feedback_step
        {
            self.enter_step(session, self.step_index + 1);
            self.fast_forward(session, feedback_step);
        } else if self.has_next_step() {
            self.enter_step(session, self.step_index + 1);
        } else {
            self.finish();
        }
    }
}
