//! Opens what is chosen on the home screen.

use crate::design::{self, records};
use crate::lab::parse::name_lookup;
use crate::lab::scenario::builtin;
use crate::tui::app::controllers;
use crate::tui::app::state::State;
use crate::tui::design::Designer;
use crate::tui::home::Choice;
use crate::tui::home::entries::{Page, Target, entries};
use crate::tui::home::showcase::Showcase;
use crate::tui::input::action::Action;
use crate::tui::input::command::Command;
use crate::tui::lab::Lab;
use crate::tui::oncall::saved_history;
use crate::tui::screen_context::builtin_content::LessonStatus;
use crate::tui::screen_context::startup_options::HomeEntry;
use crate::tui::screen_context::{OpenScreen, Practice, builtin_content};
use crate::tui::widgets::scroll::PAGE_ROWS;
use crate::tui::{app, home};

/// Rebuilds the home screen's list: the user's own lessons, then everything that is built in.
pub fn list(state: &mut State) {
    // The listing has no way to report a damaged file.
    state.progress("");
    let listed =
        controllers::load_user_lessons::listed(state).chain((state.options.listing)()).collect();
    state.home.listed = Some(listed);
    let (designs, _) = state.options.progress(records::PROGRESS_NAME);
    let passed = design::all().iter().filter(|it| records::best_cost(&designs, it).is_some());
    let cases = saved_history(&state.options).0.recent(usize::MAX).1;
    let short_path = LessonStatus::of_short_path(&|name| state.options.saved(name));
    let app = state.app_mut();
    app.short_path = short_path;
    app.practice = Practice { cases, briefs: passed.map(|it| it.name.as_str()).collect() };
    app.showcase.get_or_insert_with(Showcase::new);
    if app.places.is_some() {
        controllers::palette_keys::list_places(state);
    }
    if state.home.is_in_list() {
        state.home.selected = home::selected(&state.home, &entries(&state.context()));
    }
}

/// Lets the home screen's cluster run, if it is visible.
pub(crate) fn play(state: &mut State, real_us: u64, out_of_time: &mut dyn FnMut() -> bool) {
    if state.shows_showcase() {
        state.app_mut().showcase.iter_mut().for_each(|it| it.play(real_us, out_of_time));
    }
}

/// Returns to the lab, or starts a cluster if what is open is something else.
pub(crate) fn open_lab(state: &mut State) {
    let is_free = |lab: &Lab| lab.user_controls_time() && lab.incident.shown().is_none();
    if state.lab.as_deref().is_some_and(is_free) && !state.is_presenting() {
        state.place = OpenScreen::Lab;
    } else {
        state.discard_run(State::open_running_cluster);
    }
}

/// Returns whether the home screen has dealt with the command.
pub(crate) fn perform(state: &mut State, command: Command) -> bool {
    match command {
        Command::OPEN => choose(state, home::selected(&state.home, &entries(&state.context()))),
        Command::UP => move_selection(state, -1),
        Command::DOWN => move_selection(state, 1),
        Command::PAGE_UP => move_selection(state, -PAGE_ROWS),
        Command::PAGE_DOWN => move_selection(state, PAGE_ROWS),
        Command::Action(Action::Beginning) => move_selection(state, isize::MIN),
        Command::Action(Action::Frontier) => move_selection(state, isize::MAX),
        Command::LEFT => _ = back(state),
        Command::RIGHT => go_deeper(state),
        _ => return false,
    }
    true
}

/// Opens the home screen entry with this index.
pub(crate) fn choose(state: &mut State, index: usize) {
    let entries = entries(&state.context());
    let Some(entry) = entries.get(index) else { return };
    // After the lab, the user returns to the entry that resumes it.
    let next = match entry.target {
        Target::Page(page) => home::first_of(page, &entries),
        Target::Choice(Choice::FirstRun | Choice::Return(_)) | Target::EndTalk => Some(0),
        _ => Some(index),
    };
    match entry.target {
        Target::Page(Page::Files) if next.is_none() => {
            let share = state.keymap.key(Action::Share);
            state.say(format!("You have no files yet. In the lab, {share} saves a run."));
        }
        Target::Page(_) if next.is_none() => state.say("This list is empty."),
        Target::Page(_) => state.place = OpenScreen::Home,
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
        Target::Protocol(name) => {
            let steady = name_lookup::protocol(name).map(builtin::steady);
            state.open_or_report(steady.and_then(|it| builtin_content::named(&it)));
        }
        Target::ShortPath => state.replace_screens(controllers::short_path::resume),
        Target::GuidedCase => state.discard_run(controllers::on_call::open_guided),
        Target::OnCall => state.replace_screens(|it| controllers::on_call::open(it, None, None)),
        Target::Design(brief) => {
            let open = move |it: &mut State| {
                controllers::design::open(it, brief.map(|it| &design::all()[it]));
            };
            // The designs that are begun stay open.
            let is_open = state.lab.is_none() && state.app().top_as::<Designer>().is_some();
            if is_open { open(state) } else { state.replace_screens(open) }
        }
        Target::EndTalk => state.discard_run(|state| {
            controllers::navigate_talk::leave(state);
            (state.lab, state.place) = (None, OpenScreen::Home);
        }),
    }
    select(state, next);
}

/// Shows the list of on-call cases and design briefs.
pub(in crate::tui::app) fn show_practice(state: &mut State) {
    state.place = OpenScreen::Home;
    list(state);
    select(state, home::first_of(Page::Practice, &entries(&state.context())));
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
    let parent = home::parent(&state.home, &entries(&state.context()));
    select(state, parent);
    parent.is_some()
}

/// Moves the selection down by `by` entries, or up if `by` is negative.
pub(crate) fn move_selection(state: &mut State, by: isize) {
    state.home.selected = home::neighbour(&state.home, &entries(&state.context()), by);
}

/// Goes into the selected entry's list or exercises, if it has any.
fn go_deeper(state: &mut State) {
    let entries = entries(&state.context());
    let next = match entries[home::selected(&state.home, &entries)].target {
        Target::Page(page) => home::first_of(page, &entries),
        _ => home::exercises(&state.home, &entries),
    };
    select(state, next);
}

fn select(state: &mut State, index: Option<usize>) {
    state.home.selected = index.unwrap_or(state.home.selected);
}
