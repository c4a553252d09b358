//! Opens what is chosen on the home screen.
//!
//! The entries of all its pages are in one list, and `home.selected` is an index into that list. So
//! selecting an entry of another page also opens that page. An entry that replaces the open run
//! goes through `discard_run` or `replace_screens`, which ask first if work would be lost.

use faultlab_course::design::{self, records};
use faultlab_lab::parse::name_lookup;
use faultlab_lab::scenario::builtin;

use super::{end_talk, on_call, short_path, user_lessons};
use crate::tui::app;
use crate::tui::design::Designer;
use crate::tui::home::entries::{Page, Target, entries};
use crate::tui::home::{self, Choice, Practice, places};
use crate::tui::input::command::Command;
use crate::tui::oncall::saved_history;
use crate::tui::screen::startup_options::{HomeEntry, LessonStatus, StartupOptions};
use crate::tui::screen::{State, builtin_content};
use crate::tui::search::Palette;

/// Rebuilds the home screen's list: the user's own lessons, then everything that is built in.
pub fn list(state: &mut State) {
    // The listing has no way to report a damaged progress file, so check for one here.
    if let Some(message) = state.options.progress_error() {
        state.show_toast(message);
    }
    let listed = user_lessons::listed(state).chain((state.options.list_home_entries)()).collect();
    state.home_mut().listed = Some(listed);

    let practice = saved_practice(&state.options);
    let short_path = LessonStatus::of_short_path(&|name| state.options.saved(name));
    let home = state.home_mut();
    home.short_path = short_path;
    home.practice = practice;
    home.start_cluster();

    // An open search lists these entries too.
    state.change(|palette: &mut Palette, host| palette.places = places::all(&host.context()));
    if state.home().is_in_list() {
        state.home_mut().selected = selected_index(state);
    }
}

/// Reads how many on-call cases the learner has played, and which briefs they have passed.
fn saved_practice(options: &StartupOptions) -> Practice {
    let (designs, _) = options.progress(records::PROGRESS_NAME);
    let passed_briefs = design::all()
        .iter()
        .filter(|brief| records::best_cost(&designs, brief).is_some())
        .map(|brief| brief.name.as_str())
        .collect();

    let (history, _) = saved_history(options);
    Practice { cases: history.recent(usize::MAX).played, briefs: passed_briefs }
}

fn selected_index(state: &State) -> usize {
    home::selected(state.home(), &entries(&state.context()))
}

/// Opens the home screen entry with this index.
pub(crate) fn choose(state: &mut State, index: usize) {
    let entries = entries(&state.context());
    let Some(entry) = entries.get(index) else { return };

    // Decide what is selected afterwards. For a page, that is one of its entries, or `None` if it
    // is empty. After the lab it is the first entry, which resumes the run.
    let next_selection = match entry.target {
        Target::Page(page) => home::initial_selection(page, &entries),
        Target::Choice(Choice::FirstRun | Choice::Return(_)) | Target::EndTalk => Some(0),
        _ => Some(index),
    };

    match entry.target {
        Target::Page(Page::Files) if next_selection.is_none() => {
            let share = state.keymap.key(Command::Share);
            state.show_toast(format!("You have no files yet. In the lab, {share} saves a run."));
        }
        Target::Page(_) if next_selection.is_none() => state.show_toast("This list is empty."),
        Target::Page(_) => state.stack.go_home(),
        Target::Choice(Choice::Return(_)) => state.stack.leave_home(),
        Target::Choice(Choice::FirstRun) => state.discard_run(State::open_running_cluster),
        Target::Choice(Choice::Listed(listed)) => {
            let listed = listed.clone();
            open(state, &listed);
        }
        Target::Command(action) => return app::perform(state, action),
        Target::Incident(name) => state.open_or_report(builtin_content::open_incident(name)),
        Target::Talk(name) => state.open_or_report(builtin_content::open_talk(name)),
        Target::Moment(name) => state.open_or_report(builtin_content::named(name)),
        Target::Protocol(name) => open_protocol(state, name),
        Target::ShortPath => state.replace_screens(short_path::resume),
        Target::GuidedCase => state.discard_run(on_call::open_guided),
        Target::OnCall => state.replace_screens(|state| on_call::open(state, None, None)),
        Target::Design(brief_index) => open_design(state, brief_index),
        Target::EndTalk => state.discard_run(end_talk),
    }
    select(state, next_selection);
}

/// Opens a protocol's fault-free scenario.
fn open_protocol(state: &mut State, name: &str) {
    let scenario_name = name_lookup::protocol(name).map(builtin::steady);
    let start = scenario_name.and_then(|name| builtin_content::named(&name));
    state.open_or_report(start);
}

/// Opens the brief with this index, or else the list of briefs.
fn open_design(state: &mut State, brief_index: Option<usize>) {
    let brief = brief_index.map(|index| &design::all()[index]);
    // If the designer is open already, its unsaved designs are kept, so there is no need to ask.
    let is_designer_open = state.stack.get::<Designer>().is_some();
    if is_designer_open {
        super::design::open(state, brief);
    } else {
        state.replace_screens(move |state| super::design::open(state, brief));
    }
}

/// Shows the list of on-call cases and design briefs.
pub(in crate::tui::app) fn show_practice(state: &mut State) {
    state.stack.go_home();
    list(state);
    select(state, home::initial_selection(Page::Practice, &entries(&state.context())));
}

/// Opens a lesson or scenario from the home screen's list.
pub(crate) fn open(state: &mut State, listed: &HomeEntry) {
    state.open_or_report((state.options.open)(listed.kind, &listed.name));
}

fn select(state: &mut State, index: Option<usize>) {
    if let Some(index) = index {
        state.home_mut().selected = index;
    }
}
