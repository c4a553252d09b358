//! Carries out the commands that explain a run, and try its suggested fix.
//!
//! If a fix is known, the run is replayed with it. Otherwise the explanation opens and searches for
//! one. If there is none, a comparison shows the usual defence against the fault.

use crate::tui::exercise::ExerciseScreen;
use crate::tui::incident;
use crate::tui::input::command::Command;
use crate::tui::lab::Lab;
use crate::tui::lab::explanation::remedy_search::NO_FIX;
use crate::tui::lab::explanation::{Explanation, NOTHING_WRONG};
use crate::tui::screen::{Context, State};
use crate::tui::talk::experiments;

pub(super) fn explain(state: &mut State) {
    let Some(mut explanation) = state.lab_mut().and_then(Explanation::of) else {
        return state.show_toast(NOTHING_WRONG);
    };
    if let Some((_, names)) = state.stack.get().and_then(ExerciseScreen::beside)
        && let [first, _, ..] = &names[..]
    {
        explanation.run_name = Some(first.clone());
    }
    state.stack.push(Box::new(explanation));
}

/// Returns whether the causes of a failure, or its fixes, are still being tested.
pub(super) fn is_awaited(context: &Context<'_>) -> bool {
    let Some(lab) = context.lab() else { return false };
    // The cause analysis goes on after the explanation has closed, but the search does not.
    let explanation = context.get::<Explanation>();
    explanation.map_or(lab.causes.analysis.is_some(), |explanation| explanation.awaits_fix(lab))
}

/// Plays the run with the most effective fix. If none has been looked for yet, does that first.
pub(super) fn try_fix(state: &mut State) {
    let Some(lab) = state.lab() else { return };
    let search = lab.finished_search();
    let is_found = search.is_some_and(|search| search.best.is_some());
    // If there is nothing to fix, or the search for this moment has ended without a fix, another
    // search would not help.
    let needs_no_search =
        lab.has_nothing_to_fix() || (search.is_some() && lab.causes.is_about_present(&lab.run));
    if is_found || (needs_no_search && !is_awaited(&state.context())) {
        return show_result(state);
    }

    // Only the explanation works on the search. It asks for `show_result` when that ends.
    if state.stack.get::<Explanation>().is_none() {
        explain(state);
    }
    if let Some(explanation) = state.stack.get_mut::<Explanation>() {
        explanation.wants_fix = true;
    }
}

/// Plays the run with the fix that was found. Without one, shows the defence against the fault's
/// class, or says that there is none.
pub(in crate::tui::app) fn show_result(state: &mut State) {
    if let Some((fixed_run, change)) = state.lab().and_then(Lab::with_best_fix) {
        let message = format!("This is the same run with {change}.");
        return state.announce_changed_run(incident::screens_of(fixed_run), &message);
    }

    let reason = Command::Remedy.unavailable_reason(&state.context());
    if let (Some(explanation), Some(lab)) = state.stack.get_both::<Explanation, Lab>() {
        explanation.resume(lab);
    }
    state.stack.close_overlays();
    let Some(lab) = state.lab_mut() else { return };
    match lab.suggested_defence() {
        Some(defence) => _ = lab.open_comparison(&defence),
        None => refuse(state, reason.unwrap_or(NO_FIX)),
    }
}

/// Says why there is no fix to try. Another run of the same slide often shows the defence, so this
/// also says how to open that run.
pub(super) fn refuse(state: &mut State, reason: &str) {
    let offer = experiments::offer_of_next_run(state).unwrap_or_default();
    state.show_toast(format!("{reason} {offer}").trim_end());
}
