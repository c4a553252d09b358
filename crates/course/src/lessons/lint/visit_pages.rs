//! Visits every page that a learner can see, for text and layout checks.
//!
//! One playthrough with the right answers moves from step to step. At each step, copies of the
//! tutor (the exercise's state machine) and of its run try the other inputs.

use faultlab_lab::Session;

use super::autoplay::{Answers, Autoplayer, Choices};
use crate::lessons::format::{Exercise, Tag};
use crate::lessons::page_content::Input;
use crate::lessons::progress::Answer;
use crate::lessons::tutor::{CONFIDENCE_MAX, Tutor};

/// Plays an exercise and calls `visit` on every page that it can show: the start and end of each
/// step, its hints and experiments, and the feedback for each answer.
pub fn visit_all_pages(exercise: &Exercise, visit: &mut dyn FnMut(&Tutor, &Session)) {
    let mut player = Autoplayer::new(exercise, Choices { answers: Answers::Right, solution: 0 });
    loop {
        visit_alternative_pages(player.tutor.clone(), player.session.clone(), visit);
        if player.tutor.is_over() {
            return;
        }
        if player.play_step().is_break() {
            return;
        }
        // Answering a prediction moves on to the next step by itself.
        if player.has_left_step() {
            continue;
        }
        visit(&player.tutor, &player.session);
        if player.tutor.step(&mut player.session, Input::Next).is_err() {
            return;
        }
    }
}

/// Visits the pages of the current exercise step that a learner sees only on request or after a
/// particular answer: hints, experiment results and the feedback for each option.
fn visit_alternative_pages(
    mut tutor: Tutor,
    mut session: Session,
    visit: &mut dyn FnMut(&Tutor, &Session),
) {
    visit(&tutor, &session);

    // Reveal everything that the learner can ask for before answering.
    let step = tutor.current_step().clone();
    while tutor.step(&mut session, Input::Hint).is_ok() {}
    // A comparison asks its question only once its runs have stopped.
    if tutor.is_comparison_running() && step.question().is_some() {
        let _ = tutor.step(&mut session, Input::Skip);
    }
    for probe in 0..step.probes().len() {
        let _ = tutor.step(&mut session, Input::Probe(probe));
    }
    visit(&tutor, &session);

    visit_prediction_feedback(&tutor, &session, visit);
    if step.is_question() {
        // A question without options of its own offers fault, error and failure (`Tag`).
        let option_count =
            step.question().map_or(Tag::ALL.len(), |question| question.options.len());
        for option in 0..option_count {
            visit_answer_pages(tutor.clone(), session.clone(), option, visit);
        }
    }
}

/// If the current step reveals the outcome of a prediction, visits it for each possible prediction.
fn visit_prediction_feedback(
    tutor: &Tutor,
    session: &Session,
    visit: &mut dyn FnMut(&Tutor, &Session),
) {
    let Some(prediction) = tutor.revealed_prediction() else { return };
    for (index, option) in prediction.options.iter().enumerate() {
        let answer = Answer { choice: Some(index), right: option.is_right(), ..Answer::default() };
        let mut tutor = tutor.clone();
        tutor.answers.insert(prediction.name.to_owned(), answer);
        visit(&tutor, session);
    }
}

/// Chooses an option, gives a confidence and skips to the outcome, visiting the page after each.
fn visit_answer_pages(
    mut tutor: Tutor,
    mut session: Session,
    option: usize,
    visit: &mut dyn FnMut(&Tutor, &Session),
) {
    let step_index = tutor.step_index;
    for input in [Input::choose(option), Input::Digit(CONFIDENCE_MAX), Input::Skip] {
        let result = tutor.step(&mut session, input);
        if result.is_err() || tutor.step_index != step_index {
            return;
        }
        visit(&tutor, &session);
    }
}
