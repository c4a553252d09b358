//! Carries out what a screen has asked for.

use faultlab_course::lessons::Input;

use super::commands::{effects, fix};
use super::open::{self, exam, exercise_steps, home_entries, lessons, short_path};
use super::perform;
use crate::tui::exercise::ExerciseScreen;
use crate::tui::glossary::Glossary;
use crate::tui::screen::{Layer, Request, State};
use crate::tui::search;

/// If any of the requests replaces a run that is not saved, they all wait for the user to agree.
pub(super) fn carry_out(state: &mut State, mut requests: Vec<Request>) {
    let replaces_run =
        requests.iter().any(|request| matches!(request, Request::Open(_) | Request::Run(_)));
    // Both the question and the new run close an overlay. A later `Close` would hit what is beneath.
    if replaces_run && state.stack.has_overlay() {
        requests.retain(|request| !matches!(request, Request::Close));
    }
    let carry_out_all = |state: &mut State| {
        for request in requests {
            carry_out_one(state, request);
        }
    };
    if replaces_run { state.discard_run(carry_out_all) } else { carry_out_all(state) }
}

fn carry_out_one(state: &mut State, request: Request) {
    match request {
        Request::Notify(text) => state.show_toast(text),
        Request::Push(screen) => state.stack.push(screen),
        Request::Close => close_top(state),
        Request::CloseOverlays => state.stack.close_overlays(),
        Request::Home => go_home(state),
        Request::Perform(command) => perform(state, command),
        Request::Then(change) => change(state),
        Request::Open(start) => state.open(start),
        Request::Run(screens) | Request::RunAsAgreed(screens) => state.open_run(screens),

        Request::Glossary(text) => state.stack.push(Box::new(Glossary::of_text(&text))),
        Request::Search(text) => search::open(state, &text),
        Request::Entry(index) => home_entries::choose(state, index),
        Request::Saved => state.home_mut().mark_outdated(),
        Request::ShowFix => fix::show_result(state),
        Request::Switch(switch, on) => effects::set_switch(state, switch, on),
        Request::Exercise(input) => exercise_steps::step(state, input),
        Request::Answer(answer) => {
            if let Some(exercise) = state.stack.get_mut::<ExerciseScreen>() {
                exercise.record_answer(answer);
            }
            exercise_steps::step(state, Input::Next);
        }
        Request::Practise(lesson) => lessons::practise(state, &lesson),
        Request::PracticeList => home_entries::show_practice(state),
        Request::Path(stop) => short_path::open(state, stop),
        Request::SitExam => exam::sit(state),
        Request::Inject(digit) => open::cluster_with_fault(state, digit),
    }
}

pub(super) fn close_top(state: &mut State) {
    let was_page = state.stack.top().layer() == Layer::Page;
    state.stack.close_top();
    if was_page {
        state.after_run_changed();
    }
}

/// Shows the home screen. What was opened from a list returns to that list.
pub(super) fn go_home(state: &mut State) {
    state.stack.go_home();
    if !state.home().is_in_list() {
        state.home_mut().selected = 0;
    }
}
