//! Resuming an exercise from saved progress. If the exercise has changed or the engine produces a
//! different run, the learner's actions are replayed step by step.
//!
//! A [`ResumePoint`] holds the run's position at the start of each step (`starts`), the learner's
//! commands, and the events that steps have named (`marks`). There are three ways back to it:
//!
//! 1. The exercise is unchanged: replay the commands exactly (`replay_exactly`).
//! 2. That gives a different run, or the exercise was edited but the saved steps still line up:
//!    reissue the commands of each task, and fall back on its solution (`replay_loosely`).
//! 3. The steps no longer line up: play the exercise's own solutions, up to the step after the last
//!    saved result (`fast_forward`).

use faultlab_lab::Session;
use faultlab_sim::rng::mix;
use faultlab_sim::{Instant, Span};
use itertools::Itertools;

use super::run_control::GRACE;
use super::shuffle_questions::shuffle_if_exam;
use super::{StepState, Tutor};
use crate::lessons::format::{Exercise, ExerciseStep};
use crate::lessons::page_content::Input;
use crate::lessons::progress::checkpoint::{Start, TimedCommand};
use crate::lessons::progress::{LessonProgress, ResumePoint};

impl Tutor {
    /// Resumes an exercise at the saved step. If the exercise or the engine has changed since, the
    /// learner's actions are replayed to reach that step.
    pub fn resume(exercise: Exercise, saved: LessonProgress) -> (Tutor, Session) {
        let point = saved.resume_point.clone().filter(|point| !point.starts.is_empty());
        let saved_hash = saved.lesson_hash;
        let (mut tutor, mut session) = Tutor::begin(exercise, saved);
        if let Some(point) = point {
            tutor.return_to(&mut session, &point, saved_hash);
        }
        (tutor, session)
    }

    /// Brings an exercise that has just begun as close to the resume point as it can. `saved_hash`
    /// is the hash that the exercise had when the point was saved.
    fn return_to(&mut self, session: &mut Session, point: &ResumePoint, saved_hash: u64) {
        self.answers = self.saved_progress.current_answers();
        self.first_answers.clone_from(&self.answers);

        let is_same_exercise = saved_hash == self.saved_progress.lesson_hash;
        if !is_same_exercise && !self.matches_saved_steps(point) {
            let index = self.resume_step_index(point);
            self.fast_forward(session, index);
            return;
        }
        // The resume point is beyond the last step, so stay at the first.
        if point.starts.len() > self.exercise.steps().len() {
            return;
        }

        if is_same_exercise {
            let tutor_at_start = self.clone();
            let session_at_start = session.clone();
            if self.replay_exactly(session, point) {
                return;
            }
            *self = tutor_at_start;
            *session = session_at_start;
        }
        self.replay_loosely(session, point);
    }

    /// Lists the indices of the exercise steps for which the saved progress has an answer or a
    /// recorded event.
    fn saved_step_indices(&self, point: &ResumePoint) -> Vec<usize> {
        let names = self.exercise.steps().iter().map(ExerciseStep::name);
        names
            .positions(|name| {
                point.named_events.contains_key(name) || self.answers.contains_key(name)
            })
            .collect()
    }

    /// Returns whether the exercise steps before the resume point still match the answers and
    /// events in the saved progress.
    fn matches_saved_steps(&self, point: &ResumePoint) -> bool {
        let steps = self.exercise.steps();
        let resume_index = point.starts.len() - 1;
        // An edited exercise must not resume on or beyond its final page.
        if resume_index >= steps.len() - 1 {
            return false;
        }
        let saved = self.saved_step_indices(point);
        let has_later_result = saved.iter().any(|index| *index > resume_index);
        let lacks_earlier_result =
            (0..resume_index).any(|index| saves_result(&steps[index]) && !saved.contains(&index));
        !has_later_result && !lacks_earlier_result
    }

    /// Returns the index of the exercise step to resume at: the one after the last step that has a
    /// saved answer or event. It is capped so that the exercise never resumes on its final page.
    fn resume_step_index(&self, point: &ResumePoint) -> usize {
        let steps = self.exercise.steps();
        let mut index = self.saved_step_indices(point).last().map_or(0, |last| last + 1);
        // An exam that has changed is shuffled anew, so a question may have moved before that step.
        if self.exercise.exam
            && let Some(unanswered) = steps
                .iter()
                .position(|step| step.is_question() && !self.answers.contains_key(step.name()))
        {
            index = index.min(unanswered);
        }
        let step_before_final_page = steps.len().saturating_sub(2);
        index.min(step_before_final_page)
    }

    /// Replays the saved exercise steps exactly. Returns whether the simulation reached the same
    /// positions as when they were saved.
    fn replay_exactly(&mut self, session: &mut Session, point: &ResumePoint) -> bool {
        for (saved_step, start) in point.steps().iter().zip(&point.starts) {
            // A step with runs of its own is only played to its end. Any other step must start at
            // the saved position, or the engine has produced a different run.
            if self.exercise.uses_side_runs(self.step_index) {
                self.advance(session, Instant(u64::MAX), u64::MAX);
            } else if Start::of(session) == *start {
                saved_step.again(session);
            } else {
                return false;
            }
            self.restore_step_events(point);
            self.save_step_end(session);
            self.enter_step(session, self.step_index + 1);
        }
        self.exercise.uses_side_runs(self.step_index)
            || point.starts.last() == Some(&Start::of(session))
    }

    /// Records the events that the current step had named when the progress was saved.
    fn restore_step_events(&mut self, point: &ResumePoint) {
        let names = self.current_step().event_names();
        let events =
            names.iter().filter_map(|name| point.named_events.get_key_value(*name)).collect_vec();
        for (name, event) in events {
            self.record_event(name.clone(), event.clone().into());
        }
    }

    /// Plays the exercise from its first step to the resume point, without requiring the run to
    /// match the saved one. Stops early at a task that cannot be completed.
    fn replay_loosely(&mut self, session: &mut Session, point: &ResumePoint) {
        for (saved_step, start) in point.steps().iter().zip(&point.starts) {
            match self.current_step() {
                ExerciseStep::Do(_) => {
                    self.replay_task(session, *start, &saved_step.commands);
                    if self.step_state != StepState::Complete {
                        return;
                    }
                }
                // `Watch` and `Compare` steps only play the run, so fast-forward them. Continue
                // even if the event that they wait for never occurs.
                ExerciseStep::Watch(_) | ExerciseStep::Compare(_) => {
                    _ = self.step(session, Input::Skip);
                }
                _ => {}
            }
            self.replace_unsuitable_run(session);
            self.save_step_end(session);
            self.enter_step(session, self.step_index + 1);
        }
    }

    /// Replays the learner's saved commands at their original offsets from the start of the task.
    /// If they no longer meet the goal, applies the task's first reference solution.
    fn replay_task(
        &mut self,
        session: &mut Session,
        saved_start: Start,
        commands: &[TimedCommand],
    ) {
        for (at, command) in commands {
            // The session records a command 1 µs after the learner issues it, so `at` is 1 µs late.
            // Subtract that to reissue the command at its original moment.
            let offset = Span(at.saturating_sub(1).saturating_sub(saved_start.at_us));
            let issued_at = self.step_start_snapshot().clock() + offset;
            self.advance_until_complete(session, issued_at, u64::MAX);
            // Ignore errors. The tutor rejects further commands once the task's goal is met, and by
            // then they are not needed.
            let _ = self.execute_command(session, command.clone());
        }
        let end = session.clock() + GRACE;
        self.advance_until_complete(session, end, u64::MAX);
        if self.step_state != StepState::Complete {
            let _ = self.show_first_solution(session);
        }
    }

    /// Switches to an edited version of the exercise, at the step with the same name. The run is
    /// kept unless the scenario, the step order, the current step or `Exercise::exam` has changed.
    pub fn revise(&mut self, session: &mut Session, exercise: Exercise) {
        let exercise = shuffle_if_exam(exercise, &self.saved_progress, self.attempt - 1);
        if !has_same_outline(&self.exercise, &exercise) {
            self.restart_with(session, exercise);
            return;
        }

        let is_step_edited = exercise.steps()[self.step_index] != *self.current_step();
        self.saved_progress.lesson_hash = hash(&exercise);
        self.exercise = exercise;
        if is_step_edited {
            // Leave free play, if the learner is in it.
            if let Some(run) = self.saved_run.take() {
                *session = run;
            }
            // Restart the edited exercise step. This cannot fail, because there is always a
            // snapshot of the start of the current step.
            let _ = self.rewind_to_step(session, self.step_index);
        }
    }

    /// Starts an edited exercise afresh, skips to the step that the learner was at if it still
    /// exists, and keeps their answers.
    fn restart_with(&mut self, session: &mut Session, exercise: Exercise) {
        let name = self.current_step().name();
        let still_exists = exercise.steps().iter().any(|step| step.name() == name);
        let (mut tutor, mut run) = Tutor::start_unshuffled(exercise, self.saved_progress.clone());
        if still_exists {
            tutor.skip_to(&mut run, name);
        }
        // Set this after skipping, which would record feedback on answers that were never given.
        if tutor.exercise.exam {
            tutor.withheld_feedback = Some(self.withheld_feedback.take().unwrap_or_default());
        }
        tutor.answers.append(&mut self.answers);
        tutor.first_answers.clone_from(&self.first_answers);
        tutor.saved_progress.answers.clone_from(&self.saved_progress.answers);
        *self = tutor;
        *session = run;
    }

    /// Skips steps until the one called `name`, or until one cannot be skipped.
    fn skip_to(&mut self, session: &mut Session, name: &str) {
        while self.current_step().name() != name {
            let index = self.step_index;
            let _ = self.step(session, Input::Skip);
            // Skipping a prediction moves on to the next step by itself.
            if self.step_index != index {
                continue;
            }
            if self.step(session, Input::Next).is_err() {
                return;
            }
        }
    }

    /// Returns the progress to save. It holds each step's user commands and end position, from
    /// which the run can be replayed, but not the run itself.
    pub fn progress(&self) -> LessonProgress {
        let marks =
            self.named_events.iter().map(|(name, found)| (name.clone(), found.into())).collect();
        let starts = self.step_start_snapshots.iter().map(Start::of).collect();
        let point = ResumePoint::new(starts, self.finished_steps.clone(), marks);
        LessonProgress {
            // An attempt that has been passed or failed has nothing to resume.
            resume_point: (!self.has_result()).then_some(point),
            ..self.saved_progress.clone()
        }
    }
}

/// Returns whether finishing a step saves an answer or an event under its name.
fn saves_result(step: &ExerciseStep) -> bool {
    matches!(step, ExerciseStep::Do(_) | ExerciseStep::Watch(_) | ExerciseStep::Compare(_))
        || step.is_question()
}

/// Returns whether two versions of an exercise start the same run, have the same steps by name, and
/// agree on whether it is an exam.
fn has_same_outline(old: &Exercise, new: &Exercise) -> bool {
    let old_names = old.steps().iter().map(ExerciseStep::name);
    let new_names = new.steps().iter().map(ExerciseStep::name);
    old.seed == new.seed
        && old.exam == new.exam
        && old.starts == new.starts
        && old.scenario() == new.scenario()
        && old_names.eq(new_names)
}

/// Returns a platform-independent hash of the exercise.
pub(super) fn hash(exercise: &Exercise) -> u64 {
    let text = faultlab_lab::write_ron(exercise).expect("an exercise is plain data");
    text.bytes().fold(0, |hash, byte| mix(hash ^ u64::from(byte)))
}
