//! Runs a spaced-repetition review: asks a question on each lesson that is due.

use std::collections::{BTreeMap, VecDeque};

use crate::lessons::{LESSONS, LessonProgress, Tutor, review_plan};
use crate::tui::app::state::State;
use crate::tui::lab::Lab;
use crate::tui::lab::lesson_controller::{LessonController, Review};
use crate::tui::results::ReviewResult;

fn saved_progress(state: &mut State) -> BTreeMap<String, LessonProgress> {
    LESSONS.iter().map(|(name, _)| ((*name).to_owned(), state.progress(name))).collect()
}

/// Starts a review, or reports that nothing is due.
pub(crate) fn open(state: &mut State) {
    let (_, damage) = state.options.progress("");
    let saved = saved_progress(state);
    let remaining = VecDeque::from(review_plan::due(&saved, (state.options.today)()));
    if remaining.is_empty() {
        let nothing = "nothing is due: a review asks about built-in lessons that you have taken";
        return state.say(damage.unwrap_or_else(|| nothing.to_owned()));
    }
    let of = remaining.len();
    next_question(state, Review { remaining, of, ..Review::default() });
    if let Some(damage) = damage {
        state.say(damage);
    }
}

/// Asks the next question, or ends the review.
fn next_question(state: &mut State, mut review: Review) {
    let turn = u64::from((state.options.today)() % 1_000);
    while let Some(topic) = review.remaining.pop_front() {
        review.number += 1;
        if let Some((tutor, session)) = Tutor::review(review_plan::bank(), topic.question, turn) {
            let mut lab = Lab::new(session, "review".to_owned());
            lab.guide = Some(Box::new(LessonController::review(topic, tutor, review)));
            lab.reset_view();
            return state.open_run(lab);
        }
    }
    let today = (state.options.today)();
    let next = review_plan::next_day(&saved_progress(state), today);
    state.home.listed = None;
    state.replace_run(ReviewResult::new(review.results, today, next));
}

/// Records the result of the current question and moves to the next.
pub(crate) fn finish_question(state: &mut State) {
    let Some(lesson) = state.shown_lab().and_then(|lab| lab.exercise_mut()) else { return };
    let Some((topic, mut review)) = lesson.review.take() else { return };
    let is_right = lesson.answered_correctly(topic.question);
    review.results.push((topic.lesson, is_right));
    for (lesson, key) in topic.schedules() {
        let mut kept = state.progress(lesson);
        kept.reviewed(key, is_right, (state.options.today)());
        if let Err(why) = (state.options.keep)(lesson, &kept) {
            state.say(why);
        }
    }
    state.home.listed = None;
    next_question(state, review);
}
