//! The application's update logic: applies commands to the screen in front or to the state.

pub mod controllers;
pub mod draw;
mod keys;
mod lesson_layout_lint;
pub mod mouse_and_arrows;
#[cfg(feature = "terminal")]
pub(crate) mod recording;
mod stack;
pub mod state;
pub mod talk_rehearsal;
#[cfg(test)]
pub(crate) mod tests;
pub mod touch_buttons;
mod unsaved;

use self::controllers::open_home_selection as home;
#[cfg(feature = "terminal")]
pub(super) use keys::is_too_small;
pub use lesson_layout_lint::lint as lint_lesson;
use state::{Overlay, State};

use super::boards::Board;
use super::input::Event;
use super::input::command::{Command, Scope};
use super::lab::Lab;
use super::lab::playback_speed::PlaybackSpeed;
use super::lab::remedy_search::RemedySearch;
use super::overlays::modal_prompts::{Ask, Prompt};
use super::overlays::palette::Palette;
use super::overlays::protocol_menu::ProtocolMenu;
use super::overview::Picture;
use super::screen_context::builtin_content;
use super::screen_context::screen::{PAGE_ROWS, Request};
use super::screen_context::startup_options::Shared;
use super::views::view_inputs::{Pane, Selection};
use super::widgets::theme::THEMES;
use crate::tui::incident;
use crate::tui::screen_context::front::Front;

#[doc(hidden)]
pub use crate::compat::modules::tui_app::*;
use crate::lab::{Replay, Seek};
use crate::lessons::glossary;
use crate::tui::input::action;
use crate::tui::input::action::{Action, Arrow};
use crate::tui::screen_context::OpenScreen;

/// Handles an input event. Returns whether the screen may need to be redrawn.
pub fn input(state: &mut State, event: impl Into<Event>) -> bool {
    match event.into() {
        Event::Key(key) => {
            // If the previous key asked to quit, `ends` may open a confirmation prompt. Call it
            // before handling this key, so that this key answers the prompt.
            ends(state);
            keys::handle(state, key);
            true
        }
        Event::Resize(width, height) => {
            state.size = (width, height);
            true
        }
        _ if keys::is_too_small(state) => false,
        Event::Mouse(does, at) => mouse_and_arrows::handle_mouse(state, does, at),
        Event::Paste(text) => {
            keys::paste(state, &text);
            true
        }
        Event::Other => false,
    }
}

/// Performs an action, or shows why it is unavailable.
pub fn update(state: &mut State, action: Action) {
    perform(state, action.into());
}

/// Gives a command to whatever is in front: the help, a full-screen page, a screen or the run.
pub(crate) fn perform(state: &mut State, command: Command) {
    if command.is_contextual() {
        return controllers::common_keys::perform(state, command);
    }
    controllers::navigate_talk::experiment_with(state, command);
    let is_taken = match (&state.over, state.front()) {
        (Some(Overlay::Help(scroll)), _) => return update_help(state, *scroll, command),
        (Some(Overlay::Share(_)), _) => offer_to_share_dialog(state, command),
        (Some(Overlay::Palette(_) | Overlay::Prompt(_) | Overlay::Glossary(_)), _) => false,
        (_, Front::Home) => home::perform(state, command),
        (_, Front::Board(_)) => controllers::open_full_screen_pages::perform(state, command),
        (_, Front::Screen(_)) => offer_to_screen(state, command),
        (_, Front::Explanation(_)) => controllers::open_explanation::perform(state, command),
        (_, Front::Manual(_)) => controllers::manual::perform(state, command),
        // An exercise or an older talk may show an incident too.
        (_, Front::Incident(_) | Front::Exercise(..) | Front::Slide(..) | Front::Lab(_)) => {
            offer_to_incident(state, command)
        }
    };
    if is_taken {
        return;
    }
    let heals = command == Action::Heal.into();
    let healed_before = match &mut state.lab {
        Some(lab) => std::mem::replace(&mut lab.healed_just_now, heals) && heals,
        None => false,
    };
    if let Some(reason) = command.unavailable_reason(&state.context()) {
        // Pressing the heal key twice heals all faults. If the first press left no faults, the
        // second is unavailable, but report it as a success rather than an error.
        return state.say(if healed_before { "All faults are healed." } else { reason });
    }
    match command {
        _ if healed_before => dispatch(state, Action::HealAll),
        Command::Action(action) => dispatch(state, action),
        Command::Manual => controllers::manual::toggle(state),
        Command::Moment => controllers::manual::open_moment(state),
        Command::ChangeProtocol => state.push_screen(ProtocolMenu::new(state.lab.as_deref())),
        _ if command.applies_in(Scope::Lesson) => {
            controllers::drive_lesson::perform(state, command);
        }
        _ => change_run(state, command),
    }
}

/// Returns whether the screen of the stack that is shown, if any, has dealt with the command.
fn offer_to_screen(state: &mut State, command: Command) -> bool {
    let handled = state.with_screen(|it, context| (it.handle(command, context), it.is_dialog()));
    match handled {
        None => return false,
        Some((Some(requests), _)) => state.serve(requests),
        Some((None, _)) if !command.is_global() => keys::refuse(state),
        Some((None, is_dialog)) => {
            if is_dialog && !matches!(command, Command::HELP | Command::PALETTE) {
                state.serve(vec![Request::Close]);
            }
            return false;
        }
    }
    true
}

fn offer_to_incident(state: &mut State, command: Command) -> bool {
    let (Command::Action(action), Some(lab)) = (command, &mut state.lab) else { return false };
    match incident::handle_action(lab, &state.theme, state.size, action) {
        incident::Handled::No => {
            return controllers::open_explanation::jump_to_steepest_rise(state, action);
        }
        incident::Handled::Yes(Some(message)) => state.say(message),
        incident::Handled::Yes(None) => {}
    }
    true
}

/// Any command closes the dialog. Returns whether that is all that it does.
fn offer_to_share_dialog(state: &mut State, command: Command) -> bool {
    state.over = None;
    if let Some(lab) = &state.lab
        && command == Command::PAGE_DOWN
        && state.context().can_present_run()
    {
        state.open_or_report(builtin_content::open_talk(&Replay::of(lab.session()).to_token()));
        return true;
    }
    matches!(command, Command::BACK | Command::OPEN | Command::Action(Action::Share))
}

/// Carries out an action that is available, and that no overlay has taken.
fn dispatch(state: &mut State, action: Action) {
    match action {
        Action::Palette => state.cover(Overlay::Palette(Palette::new(state))),
        Action::Help => state.cover(Overlay::Help(0)),
        Action::Taxonomy
        | Action::Switches
        | Action::Table
        | Action::Lattice
        | Action::Remedies => {
            controllers::open_full_screen_pages::show(state, action);
        }
        Action::Term(index) => open_term(state, index),
        Action::Suspend => state.suspend = true,
        Action::Quit => state.quit = true,
        Action::Home => (state.place, state.home.selected) = (OpenScreen::Home, 0),
        Action::Theme | Action::Themed(_) | Action::Mouse | Action::Motion => {
            change_display_setting(state, action);
        }
        Action::Share => share_run(state),
        Action::Again => {
            state.discard_run_for(action.into(), |it| controllers::prompt_keys::restart(it, None));
        }
        Action::Remedy => {
            state.discard_run_for(action.into(), controllers::open_explanation::rerun_with_fix);
        }
        Action::NewSeed => state.over = Some(Overlay::Prompt(Prompt::text(Ask::Seed))),
        Action::GoTo => state.over = Some(Overlay::Prompt(Prompt::text(Ask::Time))),
        Action::Back => controllers::common_keys::leave(state),
        Action::Listed(place) => open_home_entry(state, place),
        _ => update_run_screen(state, action),
    }
}

/// Opens the home screen's lesson or scenario at index `place`.
fn open_home_entry(state: &mut State, place: usize) {
    let listed = state.home.listed.iter().flatten().nth(place).cloned();
    if let Some(listed) = listed {
        home::open(state, &listed);
    }
}

/// Opens the lesson or scenario that shows a glossary term.
fn open_term(state: &mut State, index: usize) {
    if let Some(term) = glossary::terms().nth(index) {
        state.open_or_report(builtin_content::open_example(&term.see));
    }
}

/// Changes the theme, mouse capture or animation setting.
fn change_display_setting(state: &mut State, action: Action) {
    let options = &mut state.options;
    match action {
        Action::Themed(place) => {
            let (name, _) = THEMES[place % THEMES.len()];
            state.take_theme(name);
        }
        Action::Mouse => {
            options.no_mouse = !options.no_mouse;
            let whose = if options.no_mouse { "text" } else { "nodes" };
            state.say(format!("The mouse now selects {whose}."));
        }
        Action::Motion => {
            options.reduced_motion = !options.reduced_motion;
            let how = if options.reduced_motion { "off" } else { "on" };
            state.say(format!("Message animation is {how}."));
        }
        _ => next_theme(state),
    }
}

/// Returns whether the program should exit. If quitting would discard an unsaved run, asks for
/// confirmation first and returns `false`.
pub fn ends(state: &mut State) -> bool {
    if state.quit
        && !state.at_once
        && (state.show.is_some() || state.has_unsaved_run() || state.app().unsaved_work().is_some())
    {
        state.quit = false;
        unsaved::ask(state, Command::QUIT, |state| {
            controllers::navigate_talk::leave(state);
            (state.quit, state.at_once) = (true, true);
        });
    }
    state.quit
}

/// Saves the run to a file and shows its replay token. The token is shown even if saving fails.
fn share_run(state: &mut State) {
    let Some(lab) = &mut state.lab else { return };
    let shared = match (state.options.share)(lab.session()) {
        Ok(shared) => {
            lab.mark_saved();
            state.home.listed = None;
            shared
        }
        Err(message) => {
            let token = Replay::of(lab.session()).to_token();
            state.say(message);
            Shared { token, file: None }
        }
    };
    state.over = Some(Overlay::Share(shared));
}

fn update_help(state: &mut State, scroll: usize, command: Command) {
    let most = controllers::help_text::scroll_max(state);
    let scroll = scroll.min(most);
    let to = match command {
        Command::UP => scroll.saturating_sub(1),
        Command::DOWN => scroll + 1,
        Command::PAGE_UP => scroll.saturating_add_signed(-PAGE_ROWS),
        Command::PAGE_DOWN => scroll.saturating_add_signed(PAGE_ROWS),
        Command::Action(Action::Beginning) => 0,
        Command::Action(Action::Frontier) => most,
        Command::Action(Action::Suspend) => return dispatch(state, Action::Suspend),
        Command::QUIT | Command::PALETTE => {
            state.close_overlay();
            let is_open =
                matches!((command, &state.over), (Command::PALETTE, Some(Overlay::Palette(_))));
            if !is_open {
                perform(state, command);
            }
            return;
        }
        _ => return state.close_overlay(),
    };
    state.over = Some(Overlay::Help(to.min(most)));
}

fn next_theme(state: &mut State) {
    let here = THEMES.iter().position(|(name, _)| *name == state.theme.name).unwrap_or(0);
    let (name, _) = THEMES[(here + 1) % THEMES.len()];
    state.take_theme(name);
    state.say(format!("Theme: {name}"));
}

fn is_timeline_focused(state: &State) -> bool {
    state.lab.as_ref().is_some_and(|lab| lab.focus == Pane::Timeline)
}

/// Performs an action on the open run. The caller has checked that the action is available.
fn update_run_screen(state: &mut State, action: Action) {
    match action {
        Action::Move(Arrow::Left) if is_timeline_focused(state) => {
            return update(state, Action::PreviousMilestone);
        }
        Action::Move(Arrow::Right) if is_timeline_focused(state) => {
            return update(state, Action::NextMilestone);
        }
        Action::Move(way) => return mouse_and_arrows::move_selection(state, way),
        Action::SwitchBranch => {
            let prompt = state.lab.as_ref().map(|lab| Prompt::branches(lab.session()));
            state.over = prompt.map(Overlay::Prompt);
            return;
        }
        Action::Compare => {
            let items = state.lab.as_ref().map(|lab| lab.comparisons());
            let items = items.unwrap_or_default();
            state.over = Some(Overlay::Prompt(Prompt::Other { items, selected: 0 }));
            return;
        }
        Action::Page(way @ (Arrow::Up | Arrow::Down))
            if state.lab.as_ref().is_some_and(|lab| lab.shows_rows()) =>
        {
            mouse_and_arrows::select_row(state, way == Arrow::Up, PAGE_ROWS as usize);
            return;
        }
        Action::Class(digit) => return begin_fault(state, digit),
        Action::Why => return controllers::open_explanation::open(state),
        Action::Talk(action) => return controllers::navigate_talk::perform(state, action),
        _ => {}
    }
    change_run(state, action.into());
}

fn change_run(state: &mut State, command: Command) {
    let Some(lab) = state.lab.as_deref_mut() else { return };
    lab.jump = None;
    let message = match command {
        Command::Action(action) => apply_to_lab(lab, action),
        Command::Experiment => lab.begin_experiment(),
        _ => step(lab, command).map(str::to_owned),
    };
    lab.refresh();
    if let Some(message) = message {
        state.say(message);
    }
}

/// Performs an action that affects only the open run and its view, not overlays or other screens.
/// Returns a message for the user, if any.
fn apply_to_lab(lab: &mut Lab, action: Action) -> Option<String> {
    let mut message = None;
    match action {
        Action::Run => {
            lab.running = !lab.running;
            if lab.running {
                lab.event = None;
                lab.scroll = 0;
            }
        }
        Action::Next | Action::Previous => message = step(lab, action.into()),
        Action::NextMilestone => {
            let found = lab.next_milestone();
            message =
                (!found).then_some("No milestone yet. Press the key again to search further.");
        }
        Action::PreviousMilestone => {
            lab.seek(Seek::Previous(None));
        }
        Action::Beginning => {
            lab.seek(Seek::Start);
        }
        Action::Frontier => {
            lab.seek(Seek::End);
        }
        Action::Faster => {
            lab.pace.faster();
        }
        Action::Slower => {
            lab.pace.slower();
        }
        Action::Follow => {
            lab.pace = PlaybackSpeed::fitting(lab.session().scenario().protocol.entry().name);
        }
        Action::Inject(digit, letter) => {
            let variant = action::offered_variant(digit, letter, Some(lab.session().scenario()))?;
            let message = lab.inject(variant);
            lab.leave_crashed_target();
            return message;
        }
        Action::Heal => return lab.heal(),
        Action::HealAll => return lab.heal_all(),
        Action::Details => {
            (lab.details, lab.zoomed, lab.scroll) = (!lab.details, false, 0);
            lab.is_inspecting = false;
            lab.focus = Pane::Grid;
        }
        Action::Observe => lab.cycle_viewpoint(),
        Action::Picture => lab.toggle_diagram(Picture::SpaceTime(None)),
        Action::ServiceLevels => lab.toggle_diagram(Picture::ServiceLevels),
        Action::NextPane => lab.focus = pane_after(lab.focus, 1),
        Action::PreviousPane => lab.focus = pane_after(lab.focus, Pane::ALL.len() - 1),
        Action::Zoom => {
            lab.zoomed = !lab.zoomed || !lab.details;
            lab.details = true;
        }
        Action::Page(Arrow::Up) => lab.scroll_by(-PAGE_ROWS),
        Action::Page(_) => lab.scroll_by(PAGE_ROWS),
        Action::Open => open_selection(lab),
        _ => {}
    }
    if matches!(action, Action::NextPane | Action::PreviousPane) {
        lab.details = true;
        lab.scroll = 0;
    }
    message.map(str::to_owned)
}

/// Steps forward or back. Returns a message for the user if there was nothing to step to.
fn step(lab: &mut Lab, command: Command) -> Option<&'static str> {
    const NOTHING_NEAR: &str = "Only routine events were found. Press the key again to go on.";
    match command {
        Command::Action(Action::Next) if lab.skips_routine() => {
            (!lab.next_key_event()).then_some(NOTHING_NEAR)
        }
        Command::Action(Action::Previous) if lab.skips_routine() => {
            (!lab.previous_key_event()).then_some("No earlier event that matters was found.")
        }
        Command::Action(Action::Next) | Command::SingleStep => {
            (!lab.forwards()).then_some("There are no more events.")
        }
        _ => (!lab.backwards()).then_some("This is the start of the run."),
    }
}

fn pane_after(pane: Pane, by: usize) -> Pane {
    let here = Pane::ALL.iter().position(|known| *known == pane).unwrap_or(0);
    Pane::ALL[(here + by) % Pane::ALL.len()]
}

/// Opens whatever is selected: moves the run to a selected event, or shows a selected node or
/// client in the inspector.
pub(super) fn open_selection(lab: &mut Lab) {
    let parting = lab.other.as_ref().and_then(|other| other.twin.shared.parting);
    if let Some(parting) = parting {
        lab.seek(Seek::Time(parting.at));
        return;
    }
    if lab.shows_rows() && lab.event.is_some() {
        let is_open = lab.picture == Picture::SpaceTime(lab.event);
        lab.picture = Picture::SpaceTime(lab.event.filter(|_| !is_open));
        return;
    }
    let node = lab.aimed().filter(|_| !lab.details && lab.shown_target() == Selection::Nothing);
    lab.aim = node.map_or(lab.aim, Selection::Member);
    match (lab.shown_target(), lab.focus) {
        (Selection::Record(id), _) => {
            lab.seek(Seek::Record(id));
        }
        (Selection::Nothing, _) => {
            let first = lab.scene.nodes.first().map(|node| node.address);
            let found = lab.leader().or(first);
            lab.aim = found.map_or(Selection::Nothing, Selection::Member);
        }
        (_, Pane::Inspector) => lab.zoomed = !lab.zoomed,
        _ => {
            // From the overview, the inspector takes the whole screen.
            lab.is_inspecting = !lab.details;
            lab.zoomed |= !lab.details;
            lab.details = true;
            lab.focus = Pane::Inspector;
            lab.scroll = 0;
        }
    }
}

/// Begins injecting a fault of the failure class bound to `digit`. Injects it at once if the class
/// has only one variant, and otherwise opens a menu of variants.
fn begin_fault(state: &mut State, digit: char) {
    let mut variants = action::menu_variants(digit, state.scenario()).map(|(_, variant)| variant);
    match (variants.next(), variants.next()) {
        (None, _) => {}
        (Some(only), None) => update(state, Action::Inject(digit, only.letter)),
        _ => {
            state.app_mut().variant_index = 0;
            state.over = Some(Overlay::Prompt(Prompt::Variant(digit)));
        }
    }
}

/// Advances the application by `real_us` microseconds of wall-clock time. Work stops early when
/// `out_of_time` returns `true`, so that the next frame is not late.
pub fn tick(state: &mut State, real_us: u64, out_of_time: &mut dyn FnMut() -> bool) {
    state.age_toast();
    home::play(state, real_us, out_of_time);
    if matches!(state.base_overlay(), Some(Overlay::Board(board)) if !matches!(board, Board::Switches(_)))
    {
        return controllers::open_full_screen_pages::tick(state, out_of_time);
    }
    state.with_screen(|screen, context| screen.play(real_us, context));
    controllers::navigate_talk::play_slide(state, real_us);
    let requests = state.with_screen(|screen, context| screen.work(context, out_of_time));
    state.serve(requests.unwrap_or_default());
    // In a lesson, hold the run still while a prompt or the glossary is open: the learner needs
    // time to read it, and some tasks depend on timing.
    let is_reading = matches!(state.over, Some(Overlay::Glossary(_)));
    if (is_reading || matches!(state.base_overlay(), Some(Overlay::Prompt(_))))
        && state.lab.as_ref().is_some_and(|lab| lab.guide.is_some())
    {
        return;
    }
    let asks = matches!(state.base_overlay(), Some(Overlay::Why));
    if matches!(state.over, Some(Overlay::Why)) {
        controllers::open_explanation::refresh(state);
    }
    let is_still = state.options.reduced_motion;
    if let Some(lab) = state.shown_lab() {
        if !asks && lab.seeks_help() {
            // The user has closed the explanation panel, so stop searching for a fix. If the search
            // has tested every candidate fix, pause it and keep its results. Otherwise discard it.
            lab.helps = lab.helps.take().filter(RemedySearch::is_known);
            lab.helps.iter_mut().for_each(|search| search.pause(true));
        }
        lab.tick(real_us, out_of_time);
        if let Some(player) = lab.incident.shown_mut().filter(|_| is_still) {
            player.trip_us = None;
        }

        controllers::navigate_talk::pause_if_reached(state);
    }
}
