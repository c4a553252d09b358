//! Gives the learner's input to the open exercise, or opens what follows it.

use faultlab_course::lessons::Input;

use super::{exam, lessons, on_call, review};
use crate::tui::app::{follow, requests};
use crate::tui::exercise::ExerciseScreen;
use crate::tui::exercise::attempt::Phase;
use crate::tui::lab::Lab;
use crate::tui::lab::explanation::{Explanation, NOTHING_WRONG};
use crate::tui::screen::State;

pub fn step(state: &mut State, input: Input) {
    let Some(exercise) = state.stack.get::<ExerciseScreen>() else { return };
    match input {
        Input::Next => go_on(state),
        // Restarting a finished lesson opens it anew.
        Input::Restart if exercise.is_over() && exercise.review.is_none() => {
            let name = exercise.name.clone();
            lessons::open(state, &name);
        }
        _ => pass_to_tutor(state, input),
    }
    follow(state);
}

/// Handles `Input::Next`, which may lead out of the exercise or to a task's explanation.
fn go_on(state: &mut State) {
    let Some(exercise) = state.stack.get::<ExerciseScreen>() else { return };

    // In a task, the learner injects faults to reach a goal, and the phase of the attempt decides.
    // While it plays, say to wait. After a miss, restart. After a success, show the explanation,
    // and move on at the next press.
    match exercise.attempt().map(|attempt| attempt.phase) {
        Some(Phase::Playing) => return state.show_toast(exercise.pending_instruction()),
        Some(Phase::Missed) => return step(state, Input::Restart),
        Some(Phase::Reached) if state.stack.top_is::<Explanation>() => {
            state.stack.close_top();
            return pass_to_tutor(state, Input::Next);
        }
        Some(Phase::Reached) if exercise.task_explanation().is_some() => {
            return explain_goal(state);
        }
        _ => {}
    }

    // Go on to whatever follows: a review's next question, an on-call case, the next lesson, or
    // else the next step.
    if exercise.tutor().is_reviewed() && exercise.review.is_some() {
        return review::finish_question(state);
    }
    if exercise.is_over() && exercise.leads_to_case {
        return on_call::open(state, None, None);
    }
    if let Some(next_lesson) = exercise.next_lesson().map(str::to_owned) {
        return lessons::open(state, &next_lesson);
    }

    let has_opened_case = exam::open_case(state);
    if !has_opened_case {
        pass_to_tutor(state, Input::Next);
    }
}

fn explain_goal(state: &mut State) {
    let (Some(exercise), Some(lab)) = state.stack.get_both::<ExerciseScreen, Lab>() else { return };
    match exercise.explain_goal(lab) {
        Some(explanation) => state.stack.push(Box::new(explanation)),
        None => state.show_toast(NOTHING_WRONG),
    }
}

fn pass_to_tutor(state: &mut State, input: Input) {
    let requests =
        state.change(|exercise: &mut ExerciseScreen, host| exercise.take_input(input, host));
    requests::carry_out(state, requests.unwrap_or_default());
    exam::show_new_result(state);
}
