//! Spaced review: schedules questions and asks them again on a live run with a different seed.
//!
//! Confident mistakes come first, because they are the most readily corrected (Butterfield and
//! Metcalfe 2001). Review intervals grow (Kang 2014). Consecutive questions come from different
//! lessons, because interleaving helps to distinguish similar concepts (Kornell and Bjork 2008).
//!
//! This module does not read the clock; callers supply the date.
//!
//! [`due`] lists the questions to ask, each as a [`Card`]. [`Tutor::review`] then starts a lesson
//! at one of them. A schedule holds the next due `day` and the `gap` in days since the last review.

use std::collections::BTreeMap;
use std::sync::OnceLock;

use super::shuffle_questions::shuffle_options;
use super::{CONFIDENCE_MAX, Tutor};
use crate::lab::Session;
use crate::lab::parse::source_map::Step::{Field, Item};
use crate::lessons::builtin::index_of;
use crate::lessons::format::{Lesson, LessonStep, Tag, extract_text};
use crate::lessons::page_content::Input;
use crate::lessons::progress::{Answer, LessonProgress};
use crate::lessons::{EXAM, LESSONS};

/// Maximum number of questions in a review (about five minutes).
pub const CARDS_MAX: usize = 8;
/// Maximum number of exam questions mixed into a review to practise terminology.
const VOCABULARY_CARDS: usize = 3;
/// Maximum number of new seeds to try when looking for a run that contains the events that a
/// question refers to.
const SEEDS_MAX: u64 = 4;

/// A question that is due for review.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Card {
    /// Name of the lesson that contains the question.
    pub lesson: String,
    /// Name of the lesson step that asks the question.
    pub step: String,
}

/// Lists the questions that are due for review, most urgent first. Consecutive questions come from
/// different lessons where possible. Exam questions about finished lessons are mixed in, so that
/// reviews also practise the names of failure classes and mechanisms.
pub fn due(lessons: &BTreeMap<String, LessonProgress>, today: u32) -> Vec<Card> {
    let mut cards = due_answered_questions(lessons, today);
    let mut vocabulary = vocabulary_cards(lessons, today);
    vocabulary.retain(|card| !cards.contains(card));
    // Alternate the two kinds, starting with an answered question.
    for (index, card) in vocabulary.into_iter().take(VOCABULARY_CARDS).enumerate() {
        // The exam questions go at indices 1, 3, 5, or at the end if the list is shorter.
        cards.insert((2 * index + 1).min(cards.len()), card);
    }
    cards
}

/// Lists the exam questions that can be mixed into today's review. A question qualifies if the
/// learner has finished the lesson that it covers and it is not scheduled for a later day.
fn vocabulary_cards(lessons: &BTreeMap<String, LessonProgress>, today: u32) -> Vec<Card> {
    let no_schedule = BTreeMap::new();
    let schedule = lessons.get(EXAM).map_or(&no_schedule, |progress| &progress.due);
    // If an exam question was already reviewed today, offer no more. Otherwise each finished review
    // would immediately be followed by another batch of exam questions.
    if schedule.values().any(|due| due.day.checked_sub(due.interval_days) == Some(today)) {
        return Vec::new();
    }
    let Some(exam) = built_in(EXAM) else { return Vec::new() };

    let is_finished = |name: &str| lessons.get(name).is_some_and(|progress| progress.finished > 0);
    let due_day = |step: &LessonStep| schedule.get(step.name()).map(|due| due.day);
    let mut steps: Vec<&LessonStep> = exam
        .steps()
        .iter()
        .filter(|step| step.recommended_lesson().is_some_and(is_finished))
        .filter(|step| due_day(step).is_none_or(|day| day <= today))
        .collect();
    steps.sort_by_key(|step| due_day(step));
    steps
        .iter()
        .map(|step| Card { lesson: EXAM.to_owned(), step: step.name().to_owned() })
        .collect()
}

/// Returns a built-in exercise, which is parsed on first use.
pub(crate) fn built_in(name: &str) -> Option<&'static Lesson> {
    static PARSED: [OnceLock<Option<Lesson>>; LESSONS.len()] =
        [const { OnceLock::new() }; LESSONS.len()];
    PARSED[index_of(name)?]
        .get_or_init(|| crate::lessons::find(name)?.ok()?.into_exercise())
        .as_ref()
}

/// Lists the due questions that the learner has answered before.
fn due_answered_questions(lessons: &BTreeMap<String, LessonProgress>, today: u32) -> Vec<Card> {
    let mut by_urgency: Vec<(u8, Card)> = Vec::new();
    for (lesson, progress) in lessons {
        for question in progress.due_questions(today) {
            if !is_removed(lesson, question.step) {
                let card = Card { lesson: lesson.clone(), step: question.step.to_owned() };
                by_urgency.push((question.urgency, card));
            }
        }
    }
    by_urgency.sort_by_key(|(urgency, _)| *urgency);
    interleave_lessons(by_urgency.into_iter().map(|(_, card)| card).collect())
}

/// Returns whether a built-in lesson no longer has a question. Saved progress may still hold an
/// answer to it.
fn is_removed(lesson: &str, question: &str) -> bool {
    let Some(lesson) = built_in(lesson) else { return false };
    !lesson.steps().iter().any(|step| step.name() == question && step.is_question())
}

/// Reorders cards so that each is the first remaining one from a different lesson than the previous
/// card, if there is one.
fn interleave_lessons(mut remaining: Vec<Card>) -> Vec<Card> {
    let mut cards: Vec<Card> = Vec::new();
    while !remaining.is_empty() {
        let previous_lesson = cards.last().map(|card| &card.lesson);
        let next = remaining.iter().position(|card| Some(&card.lesson) != previous_lesson);
        cards.push(remaining.remove(next.unwrap_or(0)));
    }
    cards
}

impl Tutor {
    /// Asks one question of a lesson again, with shuffled options. It uses a new seed unless the
    /// text names a specific node or the lesson is about an incident. Returns `None` if the lesson
    /// no longer has the question.
    ///
    /// `turn` is any number that changes between reviews, such as the day. It selects the seed and
    /// the order of the options.
    pub fn review(lesson: &Lesson, step_name: &str, turn: u64) -> Option<(Tutor, Session)> {
        let mut lesson = lesson.clone();
        // An exam's questions are independent, so the steps before this one need not be played.
        if lesson.exam {
            lesson.steps.retain(|step| step.name() == step_name);
        }
        let question_index = lesson
            .steps()
            .iter()
            .position(|step| step.name() == step_name && step.is_question())?;
        let feedback_index = lesson.explain_step_index(question_index).unwrap_or(question_index);

        // Try new seeds first, and fall back on the original one (offset 0). Each turn has its own
        // block of `SEEDS_MAX` offsets.
        let mut seed_offsets = Vec::new();
        if !needs_original_seed(&lesson, question_index) {
            seed_offsets.extend((1..=SEEDS_MAX).map(|number| turn * SEEDS_MAX + number));
        }
        seed_offsets.push(0);

        let step = &mut lesson.steps[question_index];
        shuffle_options(step, turn);
        // A review does not ask the learner to type a reason.
        if let LessonStep::Predict(question) | LessonStep::Quiz(question) = step {
            question.reason = false;
        }
        seed_offsets.into_iter().find_map(|offset| {
            Tutor::start_at_question(
                with_seed_offset(&lesson, offset),
                question_index,
                feedback_index,
            )
        })
    }

    /// Starts the lesson and skips to the question at `question_index`, whose feedback is in the
    /// step at `feedback_index`. Returns `None` if the run lacks an event that the feedback refers
    /// to.
    pub(super) fn start_at_question(
        lesson: Lesson,
        question_index: usize,
        feedback_index: usize,
    ) -> Option<(Tutor, Session)> {
        let (mut tutor, mut session) = Tutor::start_unshuffled(lesson, LessonProgress::default());
        tutor.review_end = Some(feedback_index);
        tutor.fast_forward(&mut session, question_index);
        let is_usable = tutor.step_index == question_index && tutor.can_be_answered(&session);
        is_usable.then_some((tutor, session))
    }

    /// Returns whether the learner has answered the question under review and reached its feedback.
    pub fn is_reviewed(&self) -> bool {
        self.review_end == Some(self.step_index) && self.is_closed()
    }

    /// Returns the answer given in this attempt to the lesson step with this name.
    pub fn given(&self, step: &str) -> Option<&Answer> {
        self.answers.get(step)
    }

    /// Fast-forwards to the lesson step at index `until`, completing each task with its first
    /// reference solution.
    pub(super) fn fast_forward(&mut self, session: &mut Session, until: usize) {
        while self.step_index < until {
            match self.current_step() {
                LessonStep::Do(_) => _ = self.show_first_solution(session),
                LessonStep::Watch(_) | LessonStep::Compare(_) => {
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
fn needs_original_seed(lesson: &Lesson, question_index: usize) -> bool {
    let names_node = extract_text::texts(lesson).iter().any(|(path, text)| {
        let is_in_question = path.starts_with(&[Field("steps"), Item(question_index)]);
        is_in_question && extract_text::contains_address(text)
    });
    names_node || lesson.scenario.incident().is_some()
}

/// Returns a copy of the lesson with `offset` added to the seed of each of its runs.
fn with_seed_offset(lesson: &Lesson, offset: u64) -> Lesson {
    let mut lesson = lesson.clone();
    lesson.seed += offset;
    for scene in lesson.steps.iter_mut().filter_map(LessonStep::scene_mut) {
        scene.seed += offset;
    }
    lesson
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
    fn confident_mistakes_come_first_and_lessons_are_mixed() {
        let lessons = BTreeMap::from([
            (
                "a".to_owned(),
                progress_with(&[("guess", 1, false), ("sure", 3, false), ("known", 3, true)]),
            ),
            ("b".to_owned(), progress_with(&[("lucky", 1, true), ("sure", 3, false)])),
        ]);
        let cards = due(&lessons, 100);
        let names: Vec<String> = cards.iter().map(|c| format!("{}.{}", c.lesson, c.step)).collect();
        assert_eq!(names, ["a.sure", "b.sure", "a.guess", "b.lucky"]);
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
