//! The effects of commands that are too long to write inline, and belong to no screen.
//!
//! The tables in `lab` and `screens` name these functions as the effects of their commands. An
//! effect that takes a `Lab` changes only the open run, and may return a message for the user.

use faultlab_assets::THEMES;
use faultlab_course::lessons::glossary;
use faultlab_lab::Replay;

use crate::tui::app::controllers::{
    navigate_talk, open_home_selection, palette_keys, prompt_keys, what_if,
};
use crate::tui::app::state::{Overlay, State};
use crate::tui::input::command::Command;
use crate::tui::input::fault_keys;
use crate::tui::lab::Lab;
use crate::tui::lab::playback_speed::PlaybackSpeed;
use crate::tui::overlays::modal_prompts::Prompt;
use crate::tui::overlays::protocol_menu::ProtocolMenu;
use crate::tui::screen_context::startup_options::Shared;
use crate::tui::screen_context::{OpenScreen, builtin_content};

/// Changes the open run, and shows the message that `change` returns.
pub(super) fn change_run(state: &mut State, change: &dyn Fn(&mut Lab) -> Option<String>) {
    let Some(lab) = state.lab.as_deref_mut() else { return };
    // Cancel any jump to a later time that is still being simulated.
    lab.run.jump = None;
    let message = change(lab);
    lab.refresh();
    if let Some(message) = message {
        state.show_toast(message);
    }
}

/// Injects a fault, or first asks for its variant if its class has several.
pub(super) fn inject(state: &mut State, command: Command) {
    let exercise = state.lab.as_ref().and_then(|lab| lab.controlling_exercise());
    let variant = match command {
        // The course's first task skips the menu, and injects the variant that solves it.
        Command::Class(digit)
            if let Some(variant) = exercise.and_then(|exercise| exercise.direct_variant(digit)) =>
        {
            Some(variant)
        }
        Command::Inject(digit, letter) => {
            fault_keys::offered_variant(digit, letter, state.scenario())
        }
        Command::Class(digit) if fault_keys::variants(digit).count() > 1 => {
            state.app.variant_index = 0;
            return state.ask(Prompt::Variant(digit));
        }
        Command::Class(digit) => fault_keys::variants(digit).next(),
        _ => None,
    };

    change_run(state, &|lab| {
        let variant = variant?;
        let message = lab.inject(variant);
        lab.leave_crashed_target();
        message
    });
}

/// Heals the selected faults or all of them, or repairs an incident.
pub(super) fn heal(state: &mut State, command: Command) {
    if state.lab.as_deref().is_some_and(Lab::heals_by_repair) {
        what_if::repair(state);
    } else if command == Command::HealAll {
        change_run(state, &Lab::heal_all);
    } else {
        change_run(state, &Lab::heal);
    }
}

pub(super) fn single_step(lab: &mut Lab) -> Option<String> {
    let skips_routine = false;
    lab.step_on(skips_routine)
}

pub(super) fn single_step_back(lab: &mut Lab) -> Option<String> {
    let skips_routine = false;
    lab.step_back(skips_routine)
}

pub(super) fn go_to_next_milestone(state: &mut State) {
    let meter = state.app.meter();
    change_run(state, &|lab| {
        let message = match lab.next_milestone_unless_stopped(&meter) {
            Some(true) => return None,
            Some(false) => "No milestone yet. Press the key again to search further.",
            None => "Stopped searching for the next milestone.",
        };
        Some(message.to_owned())
    });
}

pub(super) fn use_automatic_speed(lab: &mut Lab) {
    lab.run.speed = PlaybackSpeed::fitting(lab.session().scenario());
}

/// Maximises the focused pane, or shows all panes if it is maximised already.
pub(super) fn toggle_zoom(lab: &mut Lab) {
    let is_maximised = lab.panes.are_shown && lab.panes.is_zoomed;
    lab.panes.is_zoomed = !is_maximised;
    lab.panes.are_shown = true;
}

/// Restarts the run with the same seed. If it is not saved, asks first.
pub(super) fn restart(state: &mut State) {
    state.discard_run_for(Command::Again, |state| prompt_keys::restart(state, None));
}

pub(super) fn open_protocol_menu(state: &mut State) {
    let menu = ProtocolMenu::new(state.lab.as_deref());
    state.push_screen(menu);
}

pub(super) fn go_home(state: &mut State) {
    state.open_screen = OpenScreen::Home;
    state.home.selected = 0;
}

/// Opens the search, or what was chosen there.
pub(super) fn search(state: &mut State, command: Command) {
    match command {
        Command::Listed(index) => {
            if let Some(entry) = state.home.listed.iter().flatten().nth(index).cloned() {
                open_home_selection::open(state, &entry);
            }
        }
        Command::Term(index) => {
            if let Some(term) = glossary::terms().nth(index) {
                state.open_or_report(builtin_content::open_example(&term.see));
            }
        }
        Command::Themed(index) => {
            let (name, _) = THEMES[index % THEMES.len()];
            state.take_theme(name);
        }
        _ => palette_keys::open(state, ""),
    }
}

pub(super) fn control_talk(state: &mut State, command: Command) {
    if let Command::Talk(action) = command {
        navigate_talk::perform(state, action);
    }
}

pub(super) fn list_branches(state: &mut State) {
    match &state.lab {
        Some(lab) => state.ask(Prompt::branches(lab.session())),
        None => state.overlay = None,
    }
}

/// Saves the run to a file and shows its replay token. The token is shown even if saving fails.
pub(super) fn share_run(state: &mut State) {
    let Some(lab) = &mut state.lab else { return };
    let shared = match (state.options.share)(lab.session()) {
        Ok(shared) => {
            lab.mark_saved();
            state.home.mark_outdated();
            shared
        }
        Err(message) => {
            let token = Replay::of(lab.session()).to_token();
            state.show_toast(message);
            Shared { token, file: None }
        }
    };
    state.overlay = Some(Overlay::Share(shared));
}

pub(super) fn next_theme(state: &mut State) {
    let current = THEMES.iter().position(|(name, _)| *name == state.theme.name).unwrap_or(0);
    let (name, _) = THEMES[(current + 1) % THEMES.len()];
    state.show_toast(format!("Theme: {name}"));
    state.take_theme(name);
}

pub(super) fn toggle_mouse(state: &mut State) {
    state.options.no_mouse.toggle();
    let selectable = if state.options.no_mouse { "text" } else { "nodes" };
    state.show_toast(format!("The mouse now selects {selectable}."));
}

pub(super) fn toggle_motion(state: &mut State) {
    state.options.reduced_motion.toggle();
    let on_or_off = if state.options.reduced_motion { "off" } else { "on" };
    state.show_toast(format!("Message animation is {on_or_off}."));
}
