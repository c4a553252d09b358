//! Opens a comparison from the menu or from a typed setting, and goes on in its other run.
//!
//! A *comparison* shows the open run beside a variant of it, without a fault or with a setting
//! changed. If the change is a number, a `Dial` holds that number, and the user can nudge it up or
//! down.
//!
//! An incident (the replay of a real outage) is instead replaced by its changed run. The changed
//! run keeps the *earlier* one, to which Esc returns.

use faultlab_analysis::causes::RunVariant;
use faultlab_lab::incidents::Obstacle;
use faultlab_lab::what_if::dial::{Dial, Direction};
use faultlab_lab::what_if::settings::Settings;

use super::{open_explanation, palette_keys, talk_experiments};
use crate::tui::app::state::State;
use crate::tui::input::command::Command;
use crate::tui::lab::Lab;
use crate::tui::lab::comparison_menu::{Choice, MenuRow};
use crate::tui::lab::incident_player::Page;
use crate::tui::lab::setting_form::{Entry, SettingForm};
use crate::tui::overlays::modal_prompts::Prompt;
use crate::tui::screen_context::front::Front;

const GONE: &str = "That comparison is no longer available.";

pub(crate) fn open_menu(state: &mut State) {
    let Some(lab) = &state.lab else { return };
    let items = lab.comparisons();

    // Preselect the first row if it is a suggested comparison. Otherwise preselect the first row
    // that removes a fault, so that Enter shows what that fault has done.
    let first_removal = items.iter().position(|row| removes_fault(lab, row, state.is_presenting()));
    let selected = match first_removal {
        Some(index) if !lab.has_suggested_comparison() => index,
        _ => 0,
    };

    state.ask(Prompt::Comparison { items, selected });
}

/// Returns whether a row of the menu leaves out something that the user regards as a fault.
fn removes_fault(lab: &Lab, row: &MenuRow, is_presenting: bool) -> bool {
    let Choice::Run(RunVariant::Without(id, _)) = &row.choice else { return false };
    if !is_presenting {
        return true;
    }
    // A slide's script may drop or hold single messages. Those count as faults internally, but not
    // to the audience.
    let is_scripted = lab
        .run
        .faults
        .iter()
        .any(|(fault, _)| fault.id == *id && fault.spec.script_step().is_some());
    !is_scripted
}

/// Opens the comparison in a row of the menu, or asks for the value of its number.
pub(super) fn choose(state: &mut State, items: Vec<MenuRow>, index: usize) {
    let variant = match items.get(index).map(|row| row.choice.clone()) {
        Some(Choice::Run(variant)) => variant,
        Some(Choice::Number { path, .. }) => {
            // The menu returns if the user gives no value.
            state.ask(Prompt::Comparison { items, selected: index });
            return palette_keys::open(state, &format!("{path}="));
        }
        None => return state.show_toast(GONE),
    };

    let is_presenting = state.is_presenting();
    let Some(lab) = &mut state.lab else { return };
    match lab.open_comparison(&variant) {
        // In a talk, play a run whose clock is stopped. Nothing is lost, since the slide can be
        // restored.
        Some(()) => lab.run.running |= is_presenting && lab.is_in_manual_mode(),
        None => state.show_toast(GONE),
    }
}

/// Makes the number of the open comparison smaller or larger.
pub(crate) fn nudge(state: &mut State, direction: Direction) {
    if let Some(dial) = state.lab.as_deref().and_then(Lab::compared_number).cloned() {
        turn_dial(state, &dial, direction);
    }
}

/// Compares the run with the next value of the number in a row of the menu.
pub(super) fn nudge_row(state: &mut State, row: &MenuRow, direction: Direction) {
    let Some(lab) = state.lab.as_deref() else { return };
    match dial_of_row(lab, row) {
        Some(dial) => turn_dial(state, &dial, direction),
        None => state.show_toast("This row has no number to change."),
    }
}

/// Returns a dial at the run's present value of the row's number, if the row has one.
fn dial_of_row(lab: &Lab, row: &MenuRow) -> Option<Dial> {
    let name = row.number()?;
    let settings = Settings::of(lab.session());
    let setting = settings.named(name)?;
    Dial::of(&format!("{} = {}", setting.name, settings.number(setting)))
}

/// Shows the run with the dial's next value in the given direction.
fn turn_dial(state: &mut State, dial: &Dial, direction: Direction) {
    let Some(lab) = &state.lab else { return };
    let Some(turned) = lab.turned(dial, direction) else {
        let adjective = if direction == Direction::Smaller { "smaller" } else { "larger" };
        return state
            .show_toast(format!("The run accepts nothing {adjective} than {}.", dial.setting()));
    };
    let is_incident = lab.incident.shown().is_some();

    state.overlay = None;
    if is_incident {
        reopen_incident_with(state, turned);
    } else {
        compare_with(state, turned);
    }
}

fn reopen_incident_with(state: &mut State, dial: Dial) {
    let Some(lab) = &state.lab else { return };
    let Some(changed) = lab.incident_with(dial) else { return state.show_toast(GONE) };
    replace_changed_run(state, changed);
}

/// Opens the incident with the what-ifs of these indices.
pub(crate) fn open_incident_what_if(state: &mut State, what_ifs: &[usize]) {
    let Some(lab) = &mut state.lab else { return };
    let changed = match lab.incident_what_if(what_ifs) {
        Some(Ok(changed)) => changed,
        Some(Err(error)) => return state.show_toast(format!("These cannot be combined: {error}")),
        None => return,
    };
    let can_discard = lab.has_earlier() && !lab.has_unsaved_actions();
    let Some(player) = lab.incident.shown_mut() else { return };
    player.open(Page::Cascade);
    if player.is_what_if() && can_discard {
        replace_changed_run(state, changed);
    } else {
        replace_run(state, changed);
    }
}

/// Opens another change in place of the open one, so that one key still leads back to the run from
/// before all the changes.
fn replace_changed_run(state: &mut State, mut changed: Lab) {
    if let Some(earlier) = state.lab.as_deref_mut().and_then(Lab::take_earlier) {
        changed.keep_earlier(earlier);
    }
    state.open_run(changed);
}

fn compare_with(state: &mut State, dial: Dial) {
    let Some(lab) = &mut state.lab else { return };
    // The dial's partner is a second setting that must change too for the new value to be valid.
    let partner_note =
        dial.partner.as_ref().map(|partner| format!("{} also needs {partner}.", dial.setting()));
    let is_opened = lab.compare_dial(dial).is_some();
    if !is_opened {
        state.show_toast(GONE);
    } else if let Some(note) = partner_note {
        state.show_toast(note);
    }
}

/// Reads the settings of the run in front, or says why there are none to change.
pub(super) fn setting_form(state: &State) -> Result<SettingForm, &'static str> {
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
    if let Some(reason) = Command::Compare.unavailable_reason(&state.context()) {
        return Err(reason);
    }

    let is_incident = lab.incident.shown().is_some() || lab.incident.is_parked();
    Ok(SettingForm::of(lab.session(), is_incident))
}

/// Compares the run with the typed settings. Wrong ones stay in the search, above their reason.
pub(super) fn submit(state: &mut State, entry: &Entry<'_>) {
    let is_valid = matches!(&state.app.settings, Some(Ok(form)) if form.is_valid());
    if !is_valid {
        return;
    }
    let Some(Ok(form)) = state.app.settings.take() else { return };
    state.app.history.add(entry.all);

    close_search_and_overlay_beneath(state);
    talk_experiments::take_over_run(state, Command::Compare);

    let is_presenting = state.is_presenting();
    let Some(lab) = &mut state.lab else { return };
    if let Some(changed) = lab.changed_incident(&form.settings, entry.all) {
        return open_changed_run(state, changed, "This run has your settings.");
    }
    match lab.compare_settings(&form.settings, entry.all) {
        // Play a run whose clock is stopped if it is in a talk or follows a script. Only playing
        // shows whether the script's lines still apply under the new settings.
        Some(()) => {
            lab.run.running |= lab.is_in_manual_mode() && (is_presenting || lab.follows_script());
        }
        None => state.show_toast(GONE),
    }
}

fn close_search_and_overlay_beneath(state: &mut State) {
    state.close_overlay();
    if open_explanation::is_open(state) {
        open_explanation::close(state);
    }
    state.overlay = None;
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
            // The incident's own screen reports the repair. A toast is needed only if the user has
            // left that screen for the lab (the incident is parked).
            if is_parked {
                state.show_toast(message);
            }
        }
        Some(Err(Obstacle::UnderWay)) => state.show_toast("That repair is under way already."),
        Some(Err(Obstacle::Stated(reason))) => state.show_toast(reason),
        None => {}
    }
}

/// Opens a changed copy of the run. Returns whether the earlier run is kept. In a talk it is not,
/// because Esc returns to the slide.
fn replace_run(state: &mut State, changed: Lab) -> bool {
    let earlier = state.lab.take();
    state.open_run(changed);
    if state.is_presenting() {
        return false;
    }

    let Some(earlier) = earlier else { return false };
    let Some(lab) = &mut state.lab else { return false };
    lab.keep_earlier(earlier);
    true
}

pub(super) fn open_changed_run(state: &mut State, changed: Lab, message: &str) {
    let keeps_earlier_run = replace_run(state, changed);
    if !keeps_earlier_run {
        return state.show_toast(message);
    }
    let back = state.keymap.key(Command::Back);
    state.show_toast(format!("{message} {back} returns to the earlier one."));
}

/// Returns to the run that the open one was changed from. Asks first if that would lose anything.
pub(super) fn return_to_earlier_run(state: &mut State) {
    if state.lab.as_deref().is_some_and(Lab::has_unsaved_actions) {
        state.discard_run(restore_earlier_run);
    } else {
        restore_earlier_run(state);
    }
}

fn restore_earlier_run(state: &mut State) {
    if let Some(lab) = &mut state.lab {
        state.lab = lab.take_earlier();
    }
    state.after_run_changed();
    state.show_toast("This is the run from before the change.");
}
