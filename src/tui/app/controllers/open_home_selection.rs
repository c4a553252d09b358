//! Opens what is chosen on the home screen.

use crate::tui::app::controllers;
use crate::tui::app::state::State;
use crate::tui::home::Choice;
use crate::tui::home::entries::{Target, entries};
use crate::tui::input::action::Arrow;
use crate::tui::screen_context::startup_options::HomeEntry;
use crate::tui::screen_context::{OpenScreen, builtin_content};
use crate::tui::{app, home};

/// Rebuilds the home screen's list: the user's own lessons, then everything that is built in.
pub fn list(state: &mut State) {
    // The listing has no way to report a damaged file.
    state.progress("");
    let listed =
        controllers::load_user_lessons::listed(state).chain((state.options.listing)()).collect();
    state.home.listed = Some(listed);
    state.home.selected = home::selected(&state.home, &entries(&state.context()));
}

/// Opens the home screen entry with this index.
pub(crate) fn choose(state: &mut State, index: usize) {
    let entries = entries(&state.context());
    let Some(entry) = entries.get(index) else { return };
    // Choose the entry to select afterwards. For a sub-list, it is the list's first entry. Opening
    // an entry of the `Start` section changes which entries that section has, so select the top of
    // the home screen.
    let next = match entry.target {
        Target::Page(page) => entries.iter().position(|entry| entry.page == page),
        _ => entry.section.is_first().then_some(0),
    };
    match entry.target {
        Target::Page(_) if next.is_none() => state.say("This list is empty."),
        Target::Page(_) => {}
        Target::Choice(Choice::Return(_)) => state.place = OpenScreen::Lab,
        Target::Choice(Choice::FirstRun) => state.discard_run(State::open_running_cluster),
        Target::Choice(Choice::Listed(listed)) => {
            let listed = listed.clone();
            open(state, &listed);
        }
        Target::Action(action) => return app::update(state, action),
        Target::Incident(name) => state.open_or_report(builtin_content::open_incident(name)),
        Target::Talk(name) => state.open_or_report(builtin_content::open_talk(name)),
        Target::Moment(name) => state.open_or_report(builtin_content::named(name)),
        Target::OnCall => state.discard_run(|it| controllers::on_call::open(it, None, None)),
        Target::Design => state.discard_run(|it| controllers::design::open(it, None)),
        Target::EndTalk => state.discard_run(|state| {
            controllers::navigate_talk::leave(state);
            state.lab = None;
        }),
    }
    state.home.selected = next.unwrap_or(index);
}

/// Opens a lesson or scenario from the home screen's list.
pub(crate) fn open(state: &mut State, listed: &HomeEntry) {
    state.open_or_report((state.options.open)(listed.room, &listed.name));
}

/// Lists the runs and lessons that can be chosen.
pub fn choices(state: &State) -> Vec<Choice<'_>> {
    home::all_choices(&state.context())
}

/// Goes from a sub-list of the home screen back to its parent page. Returns `false` on the top
/// page.
pub(crate) fn back(state: &mut State) -> bool {
    let parent = home::parent(&state.home, &state.context());
    select(state, parent);
    parent.is_some()
}

/// Moves the home screen's selection down its column by `by` entries, or up if `by` is negative.
pub(crate) fn move_selection(state: &mut State, by: isize) {
    select(state, home::vertical_neighbour(&state.home, &state.context(), by));
}

/// Moves the selection to the home screen's other column. In a sub-list, left returns to the parent
/// page.
pub(crate) fn switch_column(state: &mut State, direction: Arrow) {
    select(state, home::horizontal_neighbour(&state.home, &state.context(), direction));
}

fn select(state: &mut State, index: Option<usize>) {
    state.home.selected = index.unwrap_or(state.home.selected);
}
