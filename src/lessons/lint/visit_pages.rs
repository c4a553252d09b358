//! Visits every page that a learner can see, for text and layout checks.

use super::autoplay;
use super::autoplay::{Answers, Choices, Transcript};
use crate::lab::Session;
use crate::lessons::format::{Lesson, LessonStep, Tag};
use crate::lessons::page_content::Input;
use crate::lessons::progress::{Answer, LessonProgress};
use crate::lessons::tutor::{CONFIDENCE_MAX, Tutor};

/// Plays a lesson and calls `visit` on every page that it can show: the start and end of each step,
/// its hints and experiments, and the feedback for each answer.
pub(crate) fn visit_all_pages(lesson: &Lesson, visit: &mut dyn FnMut(&Tutor, &Session)) {
    let (mut tutor, mut session) =
        Tutor::start_unshuffled(lesson.clone(), LessonProgress::default());
    tutor.simulates_ahead = false;
    let choices = Choices { answers: Answers::Right, solution: 0 };
    loop {
        let at = tutor.step_index;
        visit_alternative_pages(tutor.clone(), session.clone(), visit);
        if tutor.is_finished
            || !autoplay::play_step(&mut tutor, &mut session, choices, &mut Transcript::default())
        {
            return;
        }
        if tutor.step_index == at {
            visit(&tutor, &session);
            if tutor.step(&mut session, Input::Next).is_err() {
                return;
            }
        }
    }
}

/// Visits the pages of the current lesson step that a learner sees only on request or after a
/// particular answer: hints, experiment results and the feedback for each option.
fn visit_alternative_pages(
    mut tutor: Tutor,
    mut session: Session,
    visit: &mut dyn FnMut(&Tutor, &Session),
) {
    visit(&tutor, &session);
    let (at, step) = (tutor.step_index, tutor.current_step().clone());
    while tutor.step(&mut session, Input::Hint).is_ok() {}
    if tutor.is_comparison_running() && step.asked().is_some() {
        let _ = tutor.step(&mut session, Input::Skip);
    }
    for probe in 0..step.probes().len() {
        let _ = tutor.step(&mut session, Input::Probe(probe));
    }
    visit(&tutor, &session);
    if let LessonStep::Explain(explain) = &step
        && let Some(prediction) = explain.compares.as_ref().and_then(|it| tutor.lesson.question(it))
    {
        for (index, option) in prediction.options.iter().enumerate() {
            let answer =
                Answer { choice: Some(index), right: option.is_right(), ..Answer::default() };
            let mut tutor = tutor.clone();
            tutor.answers.insert(prediction.name.clone(), answer);
            visit(&tutor, &session);
        }
    }
    let options = step.asked().map_or(Tag::ALL.len(), |asked| asked.options.len());
    for digit in (1..=options as u8).filter(|_| step.is_question()) {
        let (mut tutor, mut session) = (tutor.clone(), session.clone());
        for input in [Input::Digit(digit), Input::Digit(CONFIDENCE_MAX), Input::Skip] {
            if tutor.step(&mut session, input).is_ok() && tutor.step_index == at {
                visit(&tutor, &session);
            } else {
                break;
            }
        }
    }
}
