//! Changes the open run by the settings that are typed into the search.

use faultlab_lab::what_if::settings::Settings;

use crate::tui::incident::{self, IncidentPlayer};
use crate::tui::input::command::Command;
use crate::tui::lab::Lab;
use crate::tui::lab::comparison::keys::GONE;
use crate::tui::lab::comparison::setting_form::SettingForm;
use crate::tui::lab::explanation::Explanation;
use crate::tui::screen::{Context, State};
use crate::tui::talk::experiments;

/// Reads the settings of the run on the screen, or says why there are none to change.
pub(super) fn form(context: &Context<'_>) -> Result<SettingForm, &'static str> {
    let shows_run = context.screen.layer().shows_run() || context.screen.is::<Explanation>();
    let lab = context
        .lab()
        .filter(|_| shows_run)
        .ok_or("A setting changes a run. Open the lab first.")?;
    if lab.is_led() && lab.is_retold() {
        return Err("This would give the answers away. Open the lab first.");
    }
    if let Some(reason) = Command::Compare.unavailable_reason(context) {
        return Err(reason);
    }
    Ok(SettingForm::of(lab.session(), context.get::<IncidentPlayer>().is_some()))
}

/// Closes the search, and compares the run with one that has the settings in `text`.
pub(super) fn apply(state: &mut State, settings: &Settings, text: &str) {
    if let (Some(explanation), Some(lab)) = state.stack.get_both::<Explanation, Lab>() {
        explanation.resume(lab);
    }
    state.stack.close_overlays();
    if experiments::hides_run(&state.context()) {
        experiments::take_over_run(state, Command::Compare);
    }

    let is_presenting = state.is_presenting();
    let (Some(lab), player) = state.stack.get_both::<Lab, IncidentPlayer>() else { return };
    // An incident's own screen compares it with the baseline.
    if let Some(player) = player.filter(|player| !player.is_parked)
        && let Some((changed, player)) = player.with_settings(lab, settings, text)
    {
        let screens = incident::screens(changed, Some(player));
        return state.announce_changed_run(screens, "This run has your settings.");
    }
    match lab.compare_settings(settings, text) {
        // Play a run whose clock is stopped if it is in a talk or follows a script. Only playing
        // shows whether the script's lines still apply under the new settings.
        Some(()) => {
            lab.run.running |= lab.is_in_manual_mode() && (is_presenting || lab.follows_script());
        }
        None => state.show_toast(GONE),
    }
}
