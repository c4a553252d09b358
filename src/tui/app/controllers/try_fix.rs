//! Carries out the command that tries the suggested fix.
//!
//! If a fix is known, the run is replayed with it. Otherwise the explanation panel opens and
//! searches for one. If there is none, a comparison shows the usual defence against the fault.

use super::{open_explanation, talk_experiments, what_if};
use crate::tui::app::state::State;
use crate::tui::input::command::Command;
use crate::tui::lab::remedy_search::NO_FIX;

/// Plays the run with the most effective fix. If none has been looked for yet, does that first.
pub(crate) fn rerun_with_fix(state: &mut State) {
    let Some(lab) = state.shown_lab() else { return };
    if let Some((fixed_run, change)) = lab.with_best_fix() {
        let message = format!("This is the same run with {change}.");
        lab.why.wants_fix = false;
        return what_if::open_changed_run(state, fixed_run, &message);
    }

    // If there is nothing to fix, or the search for this moment has ended without a fix, show the
    // standard defence instead.
    let needs_no_search =
        lab.has_nothing_to_fix() || (lab.remedy_search.is_some() && lab.is_explained_here());
    if needs_no_search && !lab.awaits_fix() {
        return show_defence(state);
    }

    // The search runs only while the panel is open. `open_wanted_fix` takes over when it ends.
    if !open_explanation::is_open(state) {
        open_explanation::open(state);
    }
    if open_explanation::is_open(state)
        && let Some(lab) = &mut state.lab
    {
        lab.why.wants_fix = true;
    }
}

/// Shows the defence against the fault's class, for when no change prevents the failure.
fn show_defence(state: &mut State) {
    let reason = Command::Remedy.unavailable_reason(&state.context());
    if open_explanation::is_open(state) {
        open_explanation::close(state);
    }

    let Some(lab) = state.shown_lab() else { return };
    if let Some(defence) = lab.suggested_defence() {
        lab.open_comparison(&defence);
    } else {
        let offer = talk_experiments::offer_of_next_run(state).unwrap_or_default();
        state.show_toast(format!("{} {offer}", reason.unwrap_or(NO_FIX)).trim_end());
    }
}

/// Opens the fix that the user has asked for, or says that there is none, once the search is over.
pub(crate) fn open_wanted_fix(state: &mut State) {
    let is_panel_open = open_explanation::is_open(state);
    let Some(lab) = state.shown_lab() else { return };
    if !lab.why.wants_fix {
        return;
    }
    if !is_panel_open {
        lab.why.wants_fix = false;
        return;
    }
    if lab.awaits_fix() {
        return;
    }

    lab.why.wants_fix = false;
    if lab.remedy_search.as_ref().is_some_and(|search| search.best.is_some()) {
        rerun_with_fix(state);
    } else {
        show_defence(state);
    }
}
