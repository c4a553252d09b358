//! Resuming a lesson from saved progress. If the lesson has changed or the engine produces a
//! different run, the learner's actions are replayed step by step.

use super::run_control::GRACE;
use super::{StepState, Tutor};
use crate::lab::Session;
use crate::lessons::format::{Lesson, LessonStep};
use crate::lessons::page_content::Input;
use crate::lessons::progress::checkpoint::{Done, Start};
use crate::lessons::progress::{LessonProgress, ResumePoint};
use crate::sim::rng::mix;
use crate::sim::{Instant, Span};

impl Tutor {
    /// Resumes a lesson at the saved step. If the lesson or the engine has changed since, the
    /// learner's actions are replayed to reach that step.
    pub fn resume(lesson: Lesson, kept: LessonProgress) -> (Tutor, Session) {
        let place = kept.place.clone().filter(|place| !place.starts.is_empty());
        let stored = kept.lesson;
        let (mut tutor, mut session) = Tutor::begin(lesson, kept);
        let Some(place) = place else { return (tutor, session) };
        tutor.answers = tutor.saved_progress.current_answers();
        tutor.first_answers.clone_from(&tutor.answers);
        let is_same = stored == tutor.saved_progress.lesson;
        if !is_same && !tutor.has_steps_of(&place) {
            let step = tutor.resume_step_index(&place);
            tutor.fast_forward(&mut session, step);
            return (tutor, session);
        }
        let (first, beginning) = (tutor.clone(), session.clone());
        let fits = place.starts.len() <= tutor.lesson.beats.len();
        if fits && !(is_same && tutor.replay_exactly(&mut session, &place)) {
            (tutor, session) = (first, beginning);
            tutor.replay_loosely(&mut session, &place);
        }
        (tutor, session)
    }

    /// Lists the indices of the lesson steps for which the saved progress has an answer or a
    /// recorded event.
    fn saved_step_indices<'a>(
        &'a self,
        place: &'a ResumePoint,
    ) -> impl Iterator<Item = usize> + 'a {
        let is_answered = |step: &LessonStep| self.answers.contains_key(step.name());
        let is_known =
            move |step: &LessonStep| place.marks.contains_key(step.name()) || is_answered(step);
        self.lesson.beats.iter().enumerate().filter(move |(_, it)| is_known(it)).map(|(at, _)| at)
    }

    /// Returns whether the lesson steps before the resume point still match the answers and events
    /// in the saved progress.
    fn has_steps_of(&self, place: &ResumePoint) -> bool {
        let left = place.starts.len() - 1;
        let known: Vec<usize> = self.saved_step_indices(place).collect();
        let leaves_trace = |at: &usize| {
            let step = &self.lesson.beats[*at];
            matches!(step, LessonStep::Do(_) | LessonStep::Watch(_) | LessonStep::Compare(_))
                || step.is_question()
        };
        left < self.lesson.beats.len() - 1
            && known.iter().all(|at| *at <= left)
            && (0..left).filter(leaves_trace).all(|at| known.contains(&at))
    }

    /// Returns the index of the lesson step to resume at: the one after the last step that has a
    /// saved answer or event. It is capped so that the lesson never resumes on its final page.
    fn resume_step_index(&self, place: &ResumePoint) -> usize {
        let next = self.saved_step_indices(place).max().map_or(0, |last| last + 1);
        // An exam that has changed is shuffled anew, so a question may have moved before that step.
        let is_open = |it: &LessonStep| it.is_question() && !self.answers.contains_key(it.name());
        let open = self.lesson.beats.iter().position(is_open).filter(|_| self.lesson.exam);
        next.min(open.unwrap_or(next)).min(self.lesson.beats.len().saturating_sub(2))
    }

    /// Replays the saved lesson steps exactly. Returns whether the simulation reached the same
    /// positions as when they were saved.
    fn replay_exactly(&mut self, session: &mut Session, place: &ResumePoint) -> bool {
        for (step, began) in place.steps().iter().zip(&place.starts) {
            if self.lesson.uses_side_runs(self.step_index) {
                self.advance(session, Instant(u64::MAX), u64::MAX);
            } else {
                if Start::of(session) != *began {
                    return false;
                }
                step.again(session);
            }
            let lesson_step = self.current_step();
            let known = lesson_step
                .event_names()
                .into_iter()
                .filter_map(|name| place.marks.get_key_value(name));
            let known: Vec<_> = known.map(|(name, kept)| (name.clone(), kept.clone())).collect();
            for (name, kept) in known {
                self.record_event(name, kept.into());
            }
            self.save_step_end(session);
            self.enter_step(session, self.step_index + 1);
        }
        self.lesson.uses_side_runs(self.step_index)
            || place.starts.last() == Some(&Start::of(session))
    }

    /// Plays the lesson from its first step to the resume point, without requiring the run to match
    /// the saved one. Stops early at a task that cannot be completed.
    fn replay_loosely(&mut self, session: &mut Session, place: &ResumePoint) {
        for (step, began) in place.steps().iter().zip(&place.starts) {
            match self.current_step() {
                LessonStep::Do(_) => self.replay_task(session, *began, &step.acts),
                // `Watch` and `Compare` steps only play the run, so fast-forward them. Continue
                // even if the event that they wait for never occurs.
                LessonStep::Watch(_) | LessonStep::Compare(_) => {
                    _ = self.step(session, Input::Skip);
                }
                _ => {}
            }
            if matches!(self.current_step(), LessonStep::Do(_))
                && self.step_state != StepState::Complete
            {
                return;
            }
            self.settle_task(session);
            self.save_step_end(session);
            self.enter_step(session, self.step_index + 1);
        }
    }

    /// Replays the learner's saved commands at their original offsets from the start of the task.
    /// If they no longer meet the goal, applies the task's first reference solution.
    fn replay_task(&mut self, session: &mut Session, began: Start, commands: &[Done]) {
        for (at, command) in commands {
            // The session records a command 1 µs after the learner issues it, so `at` is 1 µs late.
            // Subtract that to reissue the command at its original moment.
            let then = self.step_start_snapshot().clock()
                + Span(at.saturating_sub(1).saturating_sub(began.at_us));
            self.advance_until_complete(session, then, u64::MAX);
            // Ignore errors. The tutor rejects further commands once the task's goal is met, and by
            // then they are not needed.
            let _ = self.execute_command(session, command.clone());
        }
        let end = session.clock() + GRACE;
        self.advance_until_complete(session, end, u64::MAX);
        if self.step_state != StepState::Complete {
            let _ = self.show(session, 0);
        }
    }

    /// Switches to an edited version of the lesson, at the step with the same name. The run is kept
    /// unless the scenario, the step order or the current step has changed.
    pub fn revise(&mut self, session: &mut Session, lesson: Lesson) {
        let lesson = if lesson.exam {
            super::shuffle_questions::shuffled_exam(
                lesson,
                self.attempt - 1,
                self.saved_progress.salt(),
            )
        } else {
            lesson
        };
        let same = |old: &Lesson, new: &Lesson| {
            let names = new.beats.iter().map(LessonStep::name);
            let world = |lesson: &Lesson| (lesson.seed, lesson.starts, lesson.scenario().clone());
            world(old) == world(new) && names.eq(old.beats.iter().map(LessonStep::name))
        };
        if same(&self.lesson, &lesson) {
            let same_beat = lesson.beats[self.step_index] == *self.current_step();
            (self.saved_progress.lesson, self.lesson) = (hash(&lesson), lesson);
            if !same_beat {
                self.saved_run.take().into_iter().for_each(|run| *session = run);
                // Restart the edited lesson step. This cannot fail, because there is always a
                // snapshot of the start of the current step.
                let _ = self.rewind_to_step(session, self.step_index);
            }
            return;
        }
        let name = self.current_step().name().to_owned();
        let known = lesson.beats.iter().any(|step| step.name() == name);
        let (mut tutor, mut run) = Tutor::start_unshuffled(lesson, self.saved_progress.clone());
        // Skip forward through the edited lesson until it reaches the step called `name`, where the
        // learner was before the edit.
        while known && tutor.current_step().name() != name {
            let at = tutor.step_index;
            let _ = tutor.step(&mut run, Input::Skip);
            if tutor.step_index == at && tutor.step(&mut run, Input::Next).is_err() {
                break;
            }
        }
        tutor.answers.append(&mut self.answers);
        tutor.first_answers.clone_from(&self.first_answers);
        tutor.saved_progress.answers.clone_from(&self.saved_progress.answers);
        (*self, *session) = (tutor, run);
    }

    /// Returns the progress to save. It holds each step's user commands and end position, from
    /// which the run can be replayed, but not the run itself.
    pub fn progress(&self, _run: &Session) -> LessonProgress {
        let marks =
            self.named_events.iter().map(|(name, found)| (name.clone(), found.into())).collect();
        let starts = self.step_start_snapshots.iter().map(Start::of).collect();
        let place = ResumePoint::new(starts, self.finished_steps.clone(), marks);
        LessonProgress {
            place: (!self.has_result()).then_some(place),
            ..self.saved_progress.clone()
        }
    }
}

/// Returns a platform-independent hash of the lesson.
pub(super) fn hash(lesson: &Lesson) -> u64 {
    let text = crate::lab::write_ron(lesson).expect("a lesson is plain data");
    text.bytes().fold(0, |hash, byte| mix(hash ^ u64::from(byte)))
}
