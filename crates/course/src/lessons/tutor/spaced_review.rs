//! Spaced review: asks a question again, on a live run with a different seed.
//!
//! `review_plan` chooses the questions, and [`Tutor::review`] starts an exercise at one of them.

use std::sync::OnceLock;

use faultlab_lab::Session;
use faultlab_lab::parse::source_map::Step::{Field, Item};
use faultlab_lessons::LESSONS;

use super::shuffle_questions::shuffle_options;
use super::{CONFIDENCE_MAX, Tutor};
use crate::lessons::builtin::index_of;
use crate::lessons::format::{Exercise, ExerciseStep, Tag, extract_text};
use crate::lessons::page_content::Input;
use crate::lessons::progress::{Answer, LessonProgress};

/// Maximum number of new seeds to try when looking for a run that contains the events that a
/// question refers to.
const SEEDS_MAX: u64 = 4;

/// A question that is due for review.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Card {
    /// Name of the exercise that contains the question.
    pub lesson: String,
    /// Name of the exercise step that asks the question.
    pub step: String,
}

/// Returns a built-in exercise, which is parsed on first use.
pub fn built_in(name: &str) -> Option<&'static Exercise> {
    static PARSED: [OnceLock<Option<Exercise>>; LESSONS.len()] =
        [const { OnceLock::new() }; LESSONS.len()];
    PARSED[index_of(name)?]
        .get_or_init(|| crate::lessons::find(name)?.ok()?.into_exercise())
        .as_ref()
}

impl Tutor {
    /// Asks one question of an exercise again, with shuffled options. It uses a new seed unless the
    /// text names a specific node or the exercise is about an incident. Returns `None` if the
    /// exercise no longer has the question.
    ///
    /// `turn` is any number that changes between reviews, such as the day. It selects the seed and
    /// the order of the options.
    pub fn review(exercise: &Exercise, step_name: &str, turn: u64) -> Option<(Tutor, Session)> {
        let mut exercise = exercise.clone();
        // An exam's questions are independent, so the steps before this one need not be played.
        if exercise.exam {
            exercise.steps.retain(|step| step.name() == step_name);
        }
        let question_index = exercise
            .steps()
            .iter()
            .position(|step| step.name() == step_name && step.is_question())?;
        let feedback_index = exercise.explain_step_index(question_index).unwrap_or(question_index);

        // Try new seeds first, and fall back on the original one (offset 0). Each turn has its own
        // block of `SEEDS_MAX` offsets.
        let mut seed_offsets = Vec::new();
        if !needs_original_seed(&exercise, question_index) {
            seed_offsets.extend((1..=SEEDS_MAX).map(|number| turn * SEEDS_MAX + number));
        }
        seed_offsets.push(0);

        let step = &mut exercise.steps[question_index];
        shuffle_options(step, turn);
        // A review does not ask the learner to type a reason.
        if let ExerciseStep::Predict(question) | ExerciseStep::Quiz(question) = step {
            question.reason = false;
        }
        seed_offsets.into_iter().find_map(|offset| {
            Tutor::start_at_question(
                with_seed_offset(&exercise, offset),
                question_index,
                feedback_index,
            )
        })
    }

    /// Starts the exercise and skips to the question at `question_index`, whose feedback is in the
    /// step at `feedback_index`. Returns `None` if the run lacks an event that the feedback refers
    /// to.
    pub(super) fn start_at_question(
        exercise: Exercise,
        question_index: usize,
        feedback_index: usize,
    ) -> Option<(Tutor, Session)> {
        let (mut tutor, mut session) = Tutor::start_unshuffled(exercise, LessonProgress::default());
        tutor.review_end = Some(feedback_index);
        tutor.fast_forward(&mut session, question_index);
        let is_usable = tutor.step_index == question_index && tutor.can_be_answered(&session);
        is_usable.then_some((tutor, session))
    }

    /// Returns whether the learner has answered the question under review and reached its feedback.
    pub fn is_reviewed(&self) -> bool {
        self.review_end == Some(self.step_index) && self.is_closed()
    }

    /// Returns the answer given in this attempt to the exercise step with this name.
    pub fn given(&self, step: &str) -> Option<&Answer> {
        self.answers.get(step)
    }

    /// Fast-forwards to the exercise step at index `until`, completing each task with its first
    /// reference solution.
    pub(super) fn fast_forward(&mut self, session: &mut Session, until: usize) {
        while self.step_index < until {
            match self.current_step() {
                ExerciseStep::Do(_) => _ = self.show_first_solution(session),
                ExerciseStep::Watch(_) | ExerciseStep::Compare(_) => {
                    _ = self.step(session, Input::Skip);
                }
                _ => {}
            }
            self.save_step_end(session);
            self.enter_step(session, self.step_index + 1);
        }
    }

    /// Returns whether the run contains every event that the feedback for any answer to the current
    /// question refers to.
    fn can_be_answered(&self, session: &Session) -> bool {
        let mut tutor = self.clone();
        let mut session = session.clone();
        if tutor.is_comparison_running() {
            let _ = tutor.step(&mut session, Input::Skip);
        }
        let question = self.current_step().question();
        // A question without options of its own offers fault, error and failure (`Tag`).
        let option_count = question.map_or(Tag::ALL.len(), |question| question.options.len());
        (0..option_count).all(|option| tutor.has_feedback_for(&session, option))
    }

    /// Answers the current question on a copy, and returns whether its feedback is complete.
    fn has_feedback_for(&self, session: &Session, option: usize) -> bool {
        let mut tutor = self.clone();
        let mut session = session.clone();
        if tutor.step(&mut session, Input::choose(option)).is_err() {
            return false;
        }
        // Not every kind of question asks for a confidence level.
        let _ = tutor.step(&mut session, Input::Digit(CONFIDENCE_MAX));
        if tutor.is_clock_running() {
            // Skip ahead to the question's outcome, because the feedback is shown only once the run
            // has reached it.
            let _ = tutor.step(&mut session, Input::Skip);
        }
        tutor.is_reviewed() && tutor.build_page(&session).missing.is_empty()
    }
}

/// Returns whether a question only fits the run with its original seed. A different seed may elect
/// a different leader, so that is the case if the question's text names a node.
fn needs_original_seed(exercise: &Exercise, question_index: usize) -> bool {
    let names_node = extract_text::texts(exercise).iter().any(|(path, text)| {
        let is_in_question = path.starts_with(&[Field("steps"), Item(question_index)]);
        is_in_question && extract_text::contains_address(text)
    });
    names_node || exercise.scenario.incident().is_some()
}

/// Returns a copy of the exercise with `offset` added to the seed of each of its runs.
fn with_seed_offset(exercise: &Exercise, offset: u64) -> Exercise {
    let mut exercise = exercise.clone();
    exercise.seed += offset;
    for scene in exercise.steps.iter_mut().filter_map(ExerciseStep::scene_mut) {
        scene.seed += offset;
    }
    exercise
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::lessons::progress::review_schedule::Due;

    fn progress_with(answers: &[(&str, u8, bool)]) -> LessonProgress {
        let answers = answers.iter().map(|(name, sure, right)| {
            let answer = Answer { confidence: Some(*sure), right: *right, ..Answer::default() };
            ((*name).to_owned(), answer)
        });
        LessonProgress { answers: answers.collect(), ..LessonProgress::default() }
    }

    #[test]
    fn the_gap_grows_with_right_answers_and_a_wrong_one_asks_again_tomorrow() {
        let mut kept = progress_with(&[("sure", 3, false)]);
        let mut today = 100;
        for interval_days in [1, 2, 4] {
            kept.reviewed("sure", true, today);
            assert_eq!(kept.due["sure"], Due { day: today + interval_days, interval_days });
            assert_eq!(kept.due_questions(today + interval_days - 1).count(), 0);
            today += interval_days;
            assert_eq!(kept.due_questions(today).count(), 1);
        }
        kept.reviewed("sure", false, today);
        assert_eq!(kept.due["sure"], Due { day: today + 1, interval_days: 1 });
    }
}
