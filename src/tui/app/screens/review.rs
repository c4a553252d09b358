//! Runs a spaced-repetition review: asks the lesson questions that are due, one after another.

use std::collections::{BTreeMap, VecDeque};

use crate::lessons;
use crate::lessons::tutor::spaced_review::{CARDS_MAX, Card, due};
use crate::lessons::{LESSONS, LessonProgress, Tutor};
use crate::tui::app::state::State;
use crate::tui::lab::Lab;
use crate::tui::lab::lesson_controller::{LessonController, Review};
use crate::tui::screen::OpenScreen;

fn due_now(state: &State) -> Vec<Card> {
    let stored = |name: &str| (name.to_owned(), (state.options.kept)(name).unwrap_or_default());
    let lessons: BTreeMap<String, LessonProgress> =
        LESSONS.iter().map(|(name, _)| stored(name)).collect();
    due(&lessons, (state.options.today)())
}

/// Starts a spaced-repetition review of lesson questions, or reports that none is due.
pub(crate) fn open(state: &mut State) {
    let mut left = VecDeque::from(due_now(state));
    left.truncate(CARDS_MAX);
    if left.is_empty() {
        return state.say("nothing is due: a review repeats questions from lessons you have taken");
    }
    let of = left.len();
    next(state, Review { left, of, ..Review::default() });
}

/// Asks the next question, or ends the review.
fn next(state: &mut State, mut review: Review) {
    let turn = u64::from((state.options.today)() % 1_000);
    while let Some(card) = review.left.pop_front() {
        review.number += 1;
        let lesson = lessons::find(&card.lesson).and_then(Result::ok);
        let asked = lesson.and_then(|lesson| Tutor::review(&lesson, &card.beat, turn));
        if let Some((tutor, session)) = asked {
            let mut lab = Lab::new(session, "review".to_owned());
            lab.guide = Some(Box::new(LessonController::review(card, tutor, review)));
            lab.reset_view();
            return state.enter(lab);
        }
    }
    state.lab = None;
    state.place = OpenScreen::Home;
    state.home.listed = None;
    let more = match due_now(state).len() {
        0 => String::new(),
        left => format!(" A review asks at most {CARDS_MAX} questions. Still due: {left}."),
    };
    state.say(format!("Review complete: {} of {} correct.{more}", review.right, review.of));
}

/// Records the result of the current question and moves to the next.
pub(crate) fn finish_question(state: &mut State) {
    let Some(lesson) = state.shown_lab().and_then(|lab| lab.guide.as_mut()) else { return };
    let Some((card, mut review)) = lesson.review.take() else { return };
    let is_right = lesson.is_right(&card.beat);
    review.right += usize::from(is_right);
    let mut kept = (state.options.kept)(&card.lesson).unwrap_or_default();
    kept.reviewed(&card.beat, is_right, (state.options.today)());
    if let Err(why) = (state.options.keep)(&card.lesson, &kept) {
        state.say(why);
    }
    next(state, review);
}
