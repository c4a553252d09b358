//! The effects of commands that are too long to write inline, and belong to no screen.
//!
//! The tables in `lab` and `screens` name these functions as the effects of their commands. An
//! effect that takes a `Lab` changes only the open run, and may return a message for the user.

use faultlab_assets::THEMES;
use faultlab_course::lessons::glossary;
use faultlab_lab::{Origin, RunCommand, Seek};
use faultlab_protocols::mechanisms;

use crate::tui::app::open::home_entries;
use crate::tui::app::perform;
use crate::tui::exercise::ExerciseScreen;
use crate::tui::incident::{self, IncidentPlayer};
use crate::tui::input::command::{Arrow, Command};
use crate::tui::input::fault_keys;
use crate::tui::lab::Lab;
use crate::tui::lab::comparison::menu::ComparisonMenu;
use crate::tui::lab::dialogs::fault_menu::FaultMenu;
use crate::tui::lab::dialogs::share;
use crate::tui::lab::guidance::{Guide, NoGuide};
use crate::tui::lab::inject_heal_seek::new_branch_message;
use crate::tui::lab::playback_speed::PlaybackSpeed;
use crate::tui::screen::{Context, Screen, State, builtin_content};
use crate::tui::search;
use crate::tui::talk::navigate;
use crate::tui::views::view_inputs::Pane;
use crate::tui::widgets::scroll::PAGE_ROWS;

/// A change of the open run, which may return a message for the user.
type Change<'a> = &'a dyn Fn(&mut Lab, &mut dyn Guide) -> Option<String>;

/// Changes the open run, through its exercise if it has one, and shows the message.
pub(super) fn change_run(state: &mut State, change: Change<'_>) {
    let (Some(lab), exercise) = state.stack.get_both::<Lab, ExerciseScreen>() else { return };
    // Cancel any jump to a later time that is still being simulated.
    lab.run.jump = None;
    let message = match exercise {
        Some(exercise) => change(lab, exercise),
        None => change(lab, &mut NoGuide),
    };
    lab.refresh();
    if let Some(message) = message {
        state.show_toast(message);
    }
}

/// Injects a fault, or first asks for its variant if its class has several.
pub(super) fn inject(state: &mut State, command: Command) {
    let exercise = state.stack.get::<ExerciseScreen>();
    let variant = match command {
        // The course's first task skips the menu, and injects the variant that solves it.
        Command::Class(digit)
            if let Some(variant) = exercise.and_then(|exercise| exercise.direct_variant(digit)) =>
        {
            Some(variant)
        }
        Command::Inject(digit, letter) => {
            fault_keys::offered_variant(digit, letter, state.context().scenario())
        }
        Command::Class(digit) if fault_keys::variants(digit).count() > 1 => {
            return state.stack.push(Box::new(FaultMenu::new(digit)));
        }
        Command::Class(digit) => fault_keys::variants(digit).next(),
        _ => None,
    };

    change_run(state, &|lab, guide| {
        let variant = variant?;
        let message = lab.inject(variant, guide);
        lab.leave_crashed_target();
        message
    });
}

/// Heals the selected faults or all of them, or repairs an incident.
pub(super) fn heal(state: &mut State, command: Command) {
    let incident = state.stack.get::<IncidentPlayer>().zip(state.lab());
    if incident.is_some_and(|(player, lab)| player.heals_by_repair(lab)) {
        return incident::repair(state);
    }
    if command == Command::Heal {
        return change_run(state, &|lab, guide| lab.heal(guide));
    }

    // The harm of an incident's own faults outlives them, so only the user's are healed.
    let is_repairable = incident.is_some_and(|(player, lab)| player.is_repairable(lab));
    let all_healed = all_healed_message(&state.context());
    change_run(state, &|lab, guide| {
        let branch_message =
            lab.heal_all(|fault| !is_repairable || fault.origin == Origin::User, guide);
        branch_message.or_else(|| Some(all_healed.to_owned()))
    });
}

pub(super) fn all_healed_message(context: &Context<'_>) -> &'static str {
    match context.get::<IncidentPlayer>().zip(context.lab()) {
        Some((player, lab)) => player.all_healed_message(lab),
        None => "All faults are healed.",
    }
}

/// Turns one of the open run's mechanisms on or off.
pub(in crate::tui::app) fn set_switch(state: &mut State, switch: &'static str, on: bool) {
    change_run(state, &|lab, guide| {
        let new_branch = lab.apply(RunCommand::Set { switch: switch.to_owned(), on }, guide);
        let on_or_off = if on { "on" } else { "off" };
        let confirmation = format!("Turned {on_or_off}: {}.", mechanisms::setting_title(switch));
        Some(match new_branch {
            Some(branch) => format!("{confirmation} {}", new_branch_message(&branch)),
            None => confirmation,
        })
    });
}

/// Steps forward: to the next event that matters, or by a single one.
pub(super) fn step_on(state: &mut State, command: Command) {
    change_run(state, &|lab, guide| {
        lab.step_on(command == Command::Next && lab.skips_routine(), guide)
    });
}

/// Undoes a jump from the explanation, or else goes to the previous milestone.
pub(super) fn go_to_previous_milestone(lab: &mut Lab) -> Option<String> {
    let message = lab.jump_back();
    if message.is_none() {
        lab.seek(Seek::Previous(None));
    }
    message
}

/// Moves the lab's selection. On the timeline, left and right go from milestone to milestone.
pub(super) fn move_selection(state: &mut State, command: Command) {
    let (Command::Move(direction), Some(lab)) = (command, state.stack.get_mut::<Lab>()) else {
        return;
    };
    match (direction, lab.panes.focus) {
        (Arrow::Left, Pane::Timeline) => perform(state, Command::PreviousMilestone),
        (Arrow::Right, Pane::Timeline) => perform(state, Command::NextMilestone),
        _ => lab.move_selection(direction, &state.drawn.hits),
    }
}

pub(super) fn scroll_page(state: &mut State, command: Command) {
    let rows = if command == Command::PAGE_UP { -PAGE_ROWS } else { PAGE_ROWS };
    if let Some(lab) = state.stack.get_mut::<Lab>() {
        lab.scroll(rows, &state.drawn.hits);
    }
}

/// Replaces the open run with the other run of its comparison.
pub(super) fn continue_in_other_run(state: &mut State) {
    if let Some((lab, name)) = state.lab().and_then(Lab::continuation) {
        state.announce_changed_run(
            incident::screens_of(lab),
            &format!("This is now the run {name}."),
        );
    }
}

/// Shows the screen that `make` builds for the open run.
pub(super) fn show<S: Screen>(state: &mut State, make: impl FnOnce(&Lab) -> S) {
    if let Some(screen) = state.lab().map(make) {
        state.stack.push(Box::new(screen));
    }
}

pub(super) fn open_comparison_menu(state: &mut State) {
    let is_presenting = state.is_presenting();
    show(state, |lab| ComparisonMenu::new(lab, is_presenting));
}

pub(super) fn share(state: &mut State) {
    share::open(state);
    // The home screen lists the saved runs.
    state.home_mut().mark_outdated();
}

pub(super) fn quit(state: &mut State) {
    state.stack.close_overlays();
    state.quit = true;
}

pub(super) fn single_step_back(lab: &mut Lab) -> Option<String> {
    let skips_routine = false;
    lab.step_back(skips_routine)
}

pub(super) fn go_to_next_milestone(state: &mut State) {
    let meter = state.meter();
    change_run(state, &|lab, _| {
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

pub(super) fn go_home(state: &mut State) {
    // Only a sheet, such as a table, covers the home screen. Keep the selection.
    if state.stack.is_home() {
        state.stack.close_overlays();
        return perform(state, Command::Home);
    }
    state.stack.go_home();
    state.home_mut().selected = 0;
}

/// Opens the search, or what was chosen there.
pub(super) fn search_or_open(state: &mut State, command: Command) {
    match command {
        Command::Listed(index) => {
            if let Some(entry) = state.home().listed.iter().flatten().nth(index).cloned() {
                home_entries::open(state, &entry);
            }
        }
        Command::Term(index) => {
            if let Some(term) = glossary::terms().nth(index) {
                state.open_or_report(builtin_content::open_example(&term.see));
            }
        }
        Command::Themed(index) => {
            let (name, _) = THEMES[index % THEMES.len()];
            state.take_theme(name, state.node_names());
        }
        _ => search::open(state, ""),
    }
}

pub(super) fn control_talk(state: &mut State, command: Command) {
    if let Command::Talk(action) = command {
        navigate::perform(state, action);
    }
}

pub(super) fn next_theme(state: &mut State) {
    let current = THEMES.iter().position(|(name, _)| *name == state.theme.name).unwrap_or(0);
    let (name, _) = THEMES[(current + 1) % THEMES.len()];
    state.show_toast(format!("Theme: {name}"));
    state.take_theme(name, state.node_names());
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
