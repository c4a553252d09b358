//! Runs a spaced-repetition review: asks the lesson questions that are due, one after another.

use std::collections::{BTreeMap, VecDeque};

use crate::lessons;
use crate::lessons::tutor::spaced_review::{CARDS_MAX, Card, due};
use crate::lessons::{LESSONS, LessonProgress, Tutor};
use crate::tui::app::state::State;
use crate::tui::lab::Lab;
use crate::tui::lab::lesson_controller::{LessonController, Review};
use crate::tui::screen_context::OpenScreen;

fn due_cards(state: &State) -> Vec<Card> {
    let stored = |name: &str| (name.to_owned(), (state.options.kept)(name).unwrap_or_default());
    let lessons: BTreeMap<String, LessonProgress> =
        LESSONS.iter().map(|(name, _)| stored(name)).collect();
    due(&lessons, (state.options.today)())
}

/// Starts a spaced-repetition review of lesson questions, or reports that none is due.
pub(crate) fn open(state: &mut State) {
    let mut remaining = VecDeque::from(due_cards(state));
    remaining.truncate(CARDS_MAX);
    if remaining.is_empty() {
        return state.say("nothing is due: a review repeats questions from lessons you have taken");
    }
    let of = remaining.len();
    next_question(state, Review { remaining, of, ..Review::default() });
}

/// Asks the next question, or ends the review.
fn next_question(state: &mut State, mut review: Review) {
    let turn = u64::from((state.options.today)() % 1_000);
    while let Some(card) = review.remaining.pop_front() {
        review.number += 1;
        let lesson = lessons::find(&card.lesson).and_then(Result::ok);
        let asked = lesson.and_then(|lesson| Tutor::review(&lesson, &card.beat, turn));
        if let Some((tutor, session)) = asked {
            let mut lab = Lab::new(session, "review".to_owned());
            lab.guide = Some(Box::new(LessonController::review(card, tutor, review)));
            lab.reset_view();
            return state.open_run(lab);
        }
    }
    state.lab = None;
    state.place = OpenScreen::Home;
    state.home.listed = None;
    let more = match due_cards(state).len() {
        0 => String::new(),
        left => format!(" A review asks at most {CARDS_MAX} questions. Still due: {left}."),
    };
    state.say(format!("Review complete: {} of {} correct.{more}", review.correct_count, review.of));
}

/// Records the result of the current question and moves to the next.
pub(crate) fn finish_question(state: &mut State) {
    let Some(lesson) = state.shown_lab().and_then(|lab| lab.guide.as_mut()) else { return };
    let Some((card, mut review)) = lesson.review.take() else { return };
    let is_right = lesson.answered_correctly(&card.beat);
    review.correct_count += usize::from(is_right);
    let mut kept = (state.options.kept)(&card.lesson).unwrap_or_default();
    kept.reviewed(&card.beat, is_right, (state.options.today)());
    if let Err(why) = (state.options.keep)(&card.lesson, &kept) {
        state.say(why);
    }
    next_question(state, review);
}
