//! Opens a comparison from the menu or from a typed setting, and goes on in its other run.

use super::{navigate_talk, open_explanation, palette_keys};
use crate::causes::RunVariant;
use crate::incidents::Obstacle;
use crate::lab::what_if::dial::{Dial, Direction};
use crate::lab::what_if::settings::Settings;
use crate::tui::app::state::{Overlay, State};
use crate::tui::input::action::Action;
use crate::tui::input::command::Command;
use crate::tui::lab::Lab;
use crate::tui::lab::comparison_menu::unfinished_setting;
use crate::tui::lab::setting_form::{Entry, SettingForm};
use crate::tui::overlays::modal_prompts::Prompt;
use crate::tui::screen_context::front::Front;

const GONE: &str = "That comparison is no longer available.";

pub(crate) fn open_menu(state: &mut State) {
    let Some(lab) = &state.lab else { return };
    let (groups, items): (Vec<_>, Vec<_>) = lab.comparisons().into_iter().unzip();
    // Enter alone takes the hint's suggestion, or else shows what the latest fault has done.
    // A slide may have held single messages, which are no faults to its audience.
    let is_of_class =
        |id| lab.faults.iter().all(|(fault, _)| fault.id != id || fault.spec.sentence().is_none());
    let is_removal = |row: &RunVariant| matches!(row, RunVariant::Without(id, _) if !state.is_presenting() || is_of_class(*id));
    let selected = match items.iter().position(is_removal) {
        Some(without) if !lab.has_suggested_comparison() => without,
        _ => 0,
    };
    state.app_mut().comparison_groups = groups;
    state.ask(Prompt::Other { items, selected });
}

/// Opens the comparison in a row of the menu, or asks for the value of its number.
pub(super) fn choose(state: &mut State, items: Vec<RunVariant>, place: usize) {
    if let Some(setting) = items.get(place).and_then(unfinished_setting).map(str::to_owned) {
        // The menu returns if the user gives no value.
        state.ask(Prompt::Other { items, selected: place });
        return palette_keys::open(state, &setting);
    }
    let Some(lab) = &mut state.lab else { return };
    match items.get(place).and_then(|item| lab.open_comparison(item)) {
        // The slide comes back unchanged, so nothing is lost if its run goes on.
        Some(()) => lab.running |= state.show.is_some() && lab.is_stopped(),
        None => state.say(GONE),
    }
}

/// Makes the number of the open comparison smaller or larger.
pub(crate) fn nudge(state: &mut State, direction: Direction) {
    if let Some(dial) = state.lab.as_deref().and_then(Lab::dial).cloned() {
        turn(state, &dial, direction);
    }
}

/// Compares the run with the next value of the number in a row of the menu.
pub(super) fn nudge_row(state: &mut State, row: &RunVariant, direction: Direction) {
    let Some(lab) = state.lab.as_deref() else { return };
    let settings = Settings::of(lab.session());
    let present =
        unfinished_setting(row).and_then(|text| settings.named(text.trim_end_matches('=')));
    match present.and_then(|own| Dial::of(&format!("{} = {}", own.name, settings.number(own)))) {
        Some(dial) => turn(state, &dial, direction),
        None => state.say("This row has no number to change."),
    }
}

fn turn(state: &mut State, dial: &Dial, direction: Direction) {
    let Some(lab) = &mut state.lab else { return };
    let Some(turned) = lab.turned(dial, direction) else {
        let way = if direction == Direction::Smaller { "smaller" } else { "larger" };
        return state.say(format!("The run accepts nothing {way} than {}.", dial.setting()));
    };
    let note = turned
        .partner
        .as_ref()
        .map(|partner| format!("{} also needs {partner}.", turned.setting()));
    state.over = None;
    if lab.incident.shown().is_some() {
        let Some(mut changed) = lab.incident_with(turned) else { return state.say(GONE) };
        // One key still leads back to the run from before all the changes.
        if let Some(earlier) = lab.take_earlier() {
            changed.keep_earlier(earlier);
        }
        state.open_run(changed);
    } else if lab.compare_dial(turned).is_none() {
        state.say(GONE);
    } else if let Some(note) = note {
        state.say(note);
    }
}

/// Reads the settings of the run in front, or says why there are none to change.
pub(super) fn form(state: &State) -> Result<SettingForm, &'static str> {
    let lab = match state.front() {
        Front::Home | Front::Board(_) | Front::Screen(_) => {
            return Err("A setting changes a run. Open the lab first.");
        }
        Front::Exercise(lab, _) if lab.incident.shown().is_some() => {
            return Err("This would give the answers away. Open the lab first.");
        }
        Front::Exercise(lab, _)
        | Front::Explanation(lab)
        | Front::Incident(lab)
        | Front::Lab(lab)
        | Front::Manual(lab)
        | Front::Slide(lab, _) => lab,
    };
    match Command::from(Action::Compare).unavailable_reason(&state.context()) {
        Some(reason) => Err(reason),
        None => Ok(SettingForm::of(
            lab.session(),
            lab.incident.shown().is_some() || lab.incident.is_parked(),
        )),
    }
}

/// Compares the run with the typed settings. Wrong ones stay in the search, above their reason.
pub(super) fn submit(state: &mut State, entry: &Entry<'_>) {
    let is_valid =
        |form: &mut Result<SettingForm, _>| form.as_ref().is_ok_and(SettingForm::is_valid);
    let Some(Ok(form)) = state.app_mut().settings.take_if(is_valid) else { return };
    state.app_mut().history.add(entry.all);
    state.close_overlay();
    if matches!(state.overlay(), Some(Overlay::Why)) {
        open_explanation::close(state);
    }
    state.clear_overlay();
    navigate_talk::take_over_run(state, Action::Compare.into());
    let Some(lab) = &mut state.lab else { return };
    if let Some(changed) = lab.changed_incident(&form.settings, entry.all) {
        return open_changed_run(state, changed, "This run has your settings.");
    }
    match lab.compare_settings(&form.settings, entry.all) {
        // Only playing a script shows whether its lines still fit.
        Some(()) => {
            lab.running |= lab.is_stopped() && (state.show.is_some() || lab.follows_script());
        }
        None => state.say(GONE),
    }
}

/// Replaces the open run with the other run of its comparison.
pub(crate) fn continue_in_other_run(state: &mut State) {
    if let Some((lab, name)) = state.lab.as_deref().and_then(Lab::continuation) {
        open_changed_run(state, lab, &format!("This is now the run {name}."));
    }
}

/// Replaces an incident's run with one that is repaired at this moment, or says why it cannot be.
pub(crate) fn repair(state: &mut State) {
    let Some(lab) = state.lab.as_deref() else { return };
    match lab.repair_offer() {
        Some(Ok(offer)) => {
            let message = format!("You {}.", offer.repair.does);
            let is_parked = lab.incident.is_parked();
            let Some(repaired) = lab.repaired(offer) else { return };
            replace_run(state, repaired);
            // The walkthrough says so itself.
            if is_parked {
                state.say(message);
            }
        }
        Some(Err(Obstacle::UnderWay)) => state.say("That repair is under way already."),
        Some(Err(Obstacle::Stated(reason))) => state.say(reason),
        None => {}
    }
}

/// Opens a changed copy of the run. Returns whether the earlier one is kept: in a talk, the way
/// back leads to the slide.
fn replace_run(state: &mut State, changed: Lab) -> bool {
    let earlier = state.lab.take();
    state.open_run(changed);
    let (Some(lab), Some(earlier), None) = (&mut state.lab, earlier, state.show.as_deref()) else {
        return false;
    };
    lab.keep_earlier(earlier);
    true
}

pub(super) fn open_changed_run(state: &mut State, changed: Lab, message: &str) {
    if !replace_run(state, changed) {
        return state.say(message);
    }
    let back = state.keymap.key(Action::Back);
    state.say(format!("{message} {back} returns to the earlier one."));
}

/// Returns to the run that the open one was changed from. Asks first if that would lose anything.
pub(super) fn return_to_earlier_run(state: &mut State) {
    let go_back = |state: &mut State| {
        state.lab = state.lab.as_deref_mut().and_then(Lab::take_earlier);
        state.after_run_changed();
        state.say("This is the run from before the change.");
    };
    if state.lab.as_deref().is_some_and(Lab::has_unsaved_actions) {
        state.discard_run(go_back);
    } else {
        go_back(state);
    }
}
