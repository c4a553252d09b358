//! Runs a spaced-repetition review: asks a question on each lesson that is due.
//!
//! `open` queues the topics that are due, and each question runs as a small exercise.
//! `finish_question` saves the result, which schedules the topic's next review, and opens the next
//! question or the summary.

use std::collections::{BTreeMap, VecDeque};

use faultlab_course::lessons::review_plan::{self, ScheduleId};
use faultlab_course::lessons::{LessonProgress, Tutor};
use faultlab_lessons::LESSONS;

use crate::tui::exercise::ExerciseScreen;
use crate::tui::exercise::state::{Review, ReviewAnswer};
use crate::tui::lab::Lab;
use crate::tui::results::ReviewResult;
use crate::tui::screen::State;

fn saved_progress(state: &mut State) -> BTreeMap<String, LessonProgress> {
    LESSONS.iter().map(|(name, _)| ((*name).to_owned(), state.progress(name))).collect()
}

/// Starts a review, or reports that nothing is due.
pub(crate) fn open(state: &mut State) {
    let read_error = state.options.progress_error();
    let saved = saved_progress(state);
    let remaining = VecDeque::from(review_plan::due(&saved, (state.options.today)()));
    if remaining.is_empty() {
        let nothing_due =
            "nothing is due: a review asks about built-in lessons that you have taken";
        return state.show_toast(read_error.unwrap_or_else(|| nothing_due.to_owned()));
    }

    let question_count = remaining.len();
    next_question(state, Review { remaining, of: question_count, ..Review::default() });
    if let Some(message) = read_error {
        state.show_toast(message);
    }
}

/// Asks the next question, or ends the review.
fn next_question(state: &mut State, mut review: Review) {
    // Derive the questions' seed from the date, so that they vary from day to day.
    let seed = u64::from((state.options.today)() % 1_000);
    while let Some(topic) = review.remaining.pop_front() {
        review.number += 1;
        // Skip a question that no longer exists.
        if let Some((tutor, session)) = Tutor::review(review_plan::bank(), topic.question, seed) {
            let lab = Lab::new(session, "review".to_owned());
            return state.open_run(ExerciseScreen::review(topic, tutor, review).into_screens(lab));
        }
    }
    show_result(state, review);
}

fn show_result(state: &mut State, review: Review) {
    let today = (state.options.today)();
    let next_review_day = review_plan::next_day(&saved_progress(state), today);
    state.home_mut().mark_outdated();
    state.open_page(ReviewResult::new(review.results, today, next_review_day));
}

/// Records the result of the current question and moves to the next.
pub(crate) fn finish_question(state: &mut State) {
    let Some(exercise) = state.stack.get_mut::<ExerciseScreen>() else { return };
    let Some((topic, mut review)) = exercise.review.take() else { return };
    let is_right = exercise.answered_correctly(topic.question);
    review.results.push(ReviewAnswer { lesson: topic.lesson, is_right });

    for ScheduleId { lesson, key } in topic.schedules() {
        let mut progress = state.progress(lesson);
        progress.reviewed(key, is_right, (state.options.today)());
        if let Err(reason) = state.options.save_progress(lesson, &progress) {
            state.show_toast(reason);
        }
    }

    state.home_mut().mark_outdated();
    next_question(state, review);
}
