//! The ways from one screen to another.
//!
//! A screen does not import those that it leads to. It returns a `Request`, and the functions here
//! build the next screen and put it on the stack.

#[cfg(test)]
mod course_tests;
pub mod design;
#[cfg(test)]
mod ending_tests;
#[cfg(test)]
mod evidence_tests;
pub(super) mod exam;
pub mod exercise_steps;
pub mod home_entries;
#[cfg(test)]
mod learner;
pub(super) mod lessons;
pub mod on_call;
#[cfg(test)]
mod path_tests;
mod review;
pub(super) mod short_path;
#[cfg(test)]
mod short_path_tests;
pub mod user_lessons;

use faultlab_lab::incidents::Incident;
use faultlab_lab::{Reopened, Session};
use faultlab_sim::Instant;

use super::perform;
use crate::tui::home::Home;
use crate::tui::incident::{self, IncidentPlayer};
use crate::tui::input::command::Command;
use crate::tui::input::fault_keys;
use crate::tui::lab::Lab;
use crate::tui::screen::startup_options::{FIRST_RUN, StartScreen, StartupOptions, first_run};
use crate::tui::screen::{Screen, State};
use crate::tui::talk::navigate;

/// The virtual time at which a fault chosen on the taxonomy screen is injected into a new cluster.
/// By then the cluster has a leader and has served requests.
const INJECT_AT: Instant = Instant(2_000_000);

impl State {
    /// Creates the state and opens `start`.
    pub fn new(start: StartScreen, options: StartupOptions) -> State {
        let mut state = State::at_home(Box::new(Home::default()), options);
        user_lessons::read(&mut state);
        state.open(start);
        state
    }

    /// Opens a screen, without asking about what it replaces.
    pub fn open(&mut self, start: StartScreen) {
        self.open_as(start, None);
    }

    /// Like `open`. A run is shown as `incident`, or else as the one that its scenario models.
    fn open_as(&mut self, start: StartScreen, incident: Option<&'static Incident>) {
        let paused = |session, name| {
            let mut lab = Lab::new(session, name);
            lab.run.running = false;
            lab
        };
        match start {
            StartScreen::Home => self.stack.go_home(),
            StartScreen::Lab { scenario, seed, name } => {
                self.open_lab(Lab::new(Session::new(*scenario, seed), name), incident);
            }
            StartScreen::Homework { scenario, seed, homework } => {
                let name = homework.scenario.clone();
                let mut lab = Lab::new(Session::for_homework(*scenario, seed, *homework), name);
                lab.skip_to_first_response();
                self.open_lab(lab, incident);
            }
            StartScreen::ScenarioFile { file, seed, name } => {
                let mut lab = Lab::new(Session::new(file.scenario, seed), name);
                lab.what_ifs = file.what_if.into_iter().map(|what_if| what_if.change).collect();
                self.open_lab(lab, incident);
            }
            StartScreen::Replay { session, name } => {
                self.open_lab(paused(*session, name), incident);
            }
            StartScreen::Reopened { session, name, divergence } => {
                let reopened = Reopened { session: *session, divergence: Some(divergence) };
                let notes = reopened.notes();
                self.open_lab(paused(reopened.session, name), incident);
                self.show_toast(notes.join("; "));
            }
            StartScreen::Incident { incident, run } => self.open_as(*run, Some(incident)),
            StartScreen::Talk(start) => navigate::open(self, *start),
            StartScreen::Lesson(name) => lessons::open(self, &name),
            StartScreen::Review => review::open(self),
        }
    }

    /// Shows a lab in place of the open runs.
    pub(crate) fn open_lab(&mut self, mut lab: Lab, incident: Option<&'static Incident>) {
        let player = IncidentPlayer::over(&mut lab, incident);
        // A speaker may first want to introduce an incident's story.
        lab.run.running &= player.is_none();
        self.open_run(incident::screens(lab, player));
    }

    /// Shows a page in place of the open runs. Like a run, it keeps the page that it was opened from.
    fn open_page(&mut self, page: impl Screen) {
        self.stack.open(vec![Box::new(page)]);
        self.after_run_changed();
    }

    /// Shows a page in place of every page and run.
    fn open_only_page(&mut self, page: impl Screen) {
        self.stack.close_all();
        self.open_page(page);
    }

    /// Opens a run that the user has chosen, or shows why it cannot be opened.
    pub(crate) fn open_or_report(&mut self, start: Result<StartScreen, String>) {
        match start {
            Ok(start) => self.discard_run(|state| state.open(start)),
            Err(reason) => self.show_toast(reason),
        }
    }

    /// Calls `open` for a link or a file that comes from outside the program. That ends a talk,
    /// whereas what the speaker opens from within it is an experiment.
    pub(crate) fn follow_link(&mut self, open: impl FnOnce(&mut State) + Send + 'static) {
        self.discard_run(|state| {
            end_talk(state);
            open(state);
        });
    }

    /// Opens the default cluster scenario with seed 1.
    pub fn open_first_run(&mut self) {
        self.open(StartScreen::lab(first_run(), 1, FIRST_RUN));
    }

    /// Opens the default cluster scenario and skips past its first election, so that there is
    /// already a leader and client traffic when the user injects a fault.
    pub(crate) fn open_running_cluster(&mut self) {
        self.open_first_run();
        if let Some(lab) = self.lab_mut() {
            lab.skip_first_second();
        }
    }
}

/// Ends the talk, if there is one, and closes its run.
fn end_talk(state: &mut State) {
    if state.is_presenting() {
        navigate::leave(state);
        state.stack.close_runs();
        state.stack.go_home();
    }
}

/// Starts the default cluster and injects the default fault of the failure class bound to the key
/// `digit`.
pub(super) fn cluster_with_fault(state: &mut State, digit: char) {
    let Some(variant) = fault_keys::variants(digit).next() else { return };
    state.discard_run(move |state| {
        let seed = 1;
        let mut session = Session::new(first_run(), seed);
        session.advance_to(INJECT_AT, u64::MAX);
        state.open_lab(Lab::new(session, FIRST_RUN.to_owned()), None);
        perform(state, Command::Inject(digit, variant.letter));

        // The same key recreates this run, so mark it as saved. Trying the next class then needs no
        // confirmation.
        if let Some(lab) = state.lab_mut() {
            lab.mark_saved();
        }
    });
}
