//! The state of the UI: the open screen, its overlay and its messages.
//!
//! A `Lab` is one simulated run with its view. `State::open` opens a run, lesson or talk,
//! `State::front` decides which screen the user sees, and `State::context` makes the read-only view
//! that screens draw from. The stack of screens is in the `stack` module.

use std::collections::VecDeque;

use faultlab_lab::{Names, Reopened, Session};
use ratatui::layout::Rect;

use super::small_window::Notice;
use super::stack::App;
use crate::tui::app::controllers;
use crate::tui::boards::{Board, Lattice, Remedies, Table};
use crate::tui::home::Home;
use crate::tui::home::showcase::Showcase;
use crate::tui::home::user_lessons::UserLesson;
use crate::tui::input::keymap::{Keymap, KeysError};
use crate::tui::lab::Lab;
use crate::tui::overlays::modal_prompts::Prompt;
use crate::tui::overlays::palette::Palette;
use crate::tui::screen_context::front::Front;
use crate::tui::screen_context::screen::Screen;
use crate::tui::screen_context::startup_options::{
    FIRST_RUN, Shared, StartScreen, StartupOptions, first_run,
};
use crate::tui::screen_context::{Context, OpenScreen};
use crate::tui::talk::presenter::Presenter;
use crate::tui::views::view_inputs::Drawn;
use crate::tui::widgets::theme::Theme;

/// How many ticks a toast stays visible, about six seconds. Any key dismisses it.
const TOAST_TICKS: u32 = 150;
/// Number of past toasts retained for the log.
const TOAST_HISTORY_MAX: usize = 32;

/// A modal overlay, which receives the keyboard input.
#[derive(Debug)]
pub enum Overlay {
    /// Help, with its scroll offset in rows.
    Help(usize),
    /// The command palette.
    Palette(Palette),
    /// A prompt that is waiting for input.
    Prompt(Prompt),
    /// The panel that explains why an error or failure happened.
    Why,
    /// The share dialog, which shows the run's replay token.
    Share(Shared),
    /// A full-screen page, such as the taxonomy or the tolerance table.
    Board(Board),
    /// The glossary.
    Glossary(crate::tui::exercise::GlossaryOverlay),
}

/// A temporary one-line message that confirms an action or explains why it failed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Toast {
    pub text: String,
    ticks_left: u32,
}

/// The complete state of the UI.
#[derive(Debug)]
pub struct State {
    /// Which screen is open.
    pub open_screen: OpenScreen,
    pub(crate) app: App,
    /// The open run, if any. It is paused while the home screen is shown.
    pub lab: Option<Box<Lab>>,
    /// The talk being presented, if any.
    pub presenter: Option<Box<Presenter>>,
    /// State of the home screen: its entries and which one is selected.
    pub home: Home,
    /// The user's own lessons, as last read from disk.
    pub(crate) user_lessons: Vec<UserLesson>,
    /// The open overlay, if any.
    pub overlay: Option<Overlay>,
    /// The table of which protocols tolerate which failure classes, kept while it is closed so that
    /// it reopens with the same selection.
    pub(crate) table: Option<Box<Table>>,
    /// The page that shows which failure classes can simulate which others. It is stored here while
    /// closed, so that its results are not recomputed.
    pub(crate) lattice: Option<Box<Lattice>>,
    /// The table of each mechanism's effect on each failure class, kept while it is closed so that
    /// its results are not recomputed.
    pub(crate) remedies: Option<Box<Remedies>>,
    /// The temporary status message that is on screen, if any.
    pub toast: Option<Toast>,
    /// Recent toast messages, newest last.
    pub toast_history: VecDeque<String>,
    pub options: StartupOptions,
    pub keymap: Keymap,
    pub theme: Theme,
    /// Positions of the clickable regions and the cursor in the last frame.
    pub drawn: Drawn,
    /// The size of the terminal, in columns and rows.
    pub size: (u16, u16),
    /// Whether the user has asked to quit.
    pub quit: bool,
    /// Whether to quit without asking for confirmation.
    pub(crate) skips_confirmation: bool,
    /// Whether to suspend the process and return to the shell.
    pub suspend: bool,
}

impl State {
    /// Reads the progress of a lesson, and tells the user if a progress file could not be read.
    pub(crate) fn progress(&mut self, lesson: &str) -> faultlab_course::lessons::LessonProgress {
        let (progress, damage) = self.options.progress(lesson);
        if let Some(message) = damage {
            self.show_toast(message);
        }
        progress
    }

    /// Returns the scenario of the open run, if there is one.
    pub(crate) fn scenario(&self) -> Option<&faultlab_lab::Scenario> {
        self.lab.as_ref().map(|lab| lab.session().scenario())
    }

    /// Creates the state and opens `start`.
    ///
    /// Errors in the user's keymap are shown on screen, and its valid bindings still apply.
    pub fn new(start: StartScreen, options: StartupOptions) -> State {
        let mut keymap = Keymap::default();
        keymap.spells_arrows = options.ascii;
        let keymap_errors = match &options.keys {
            Some((file, text)) => keymap.apply_file(file, text),
            None => Vec::new(),
        };
        let theme = resolve_theme(&options, &options.theme);

        let mut state = State {
            open_screen: OpenScreen::Home,
            app: App::default(),
            lab: None,
            presenter: None,
            home: Home::default(),
            user_lessons: Vec::new(),
            overlay: None,
            table: None,
            lattice: None,
            remedies: None,
            toast: None,
            toast_history: VecDeque::new(),
            keymap,
            theme: theme.unwrap_or_default(),
            drawn: Drawn::default(),
            size: (80, 24),
            quit: false,
            skips_confirmation: false,
            suspend: false,
            options,
        };

        if let Some(notice) = state.options.notice.take() {
            state.show_toast(notice);
        }
        controllers::load_user_lessons::read(&mut state);
        state.report_keymap_errors(&keymap_errors);
        state.open(start);
        state
    }

    /// Reports errors in the user's keymap: the first on screen, the rest in the log.
    fn report_keymap_errors(&mut self, errors: &[KeysError]) {
        let Some((first, others)) = errors.split_first() else { return };
        if others.is_empty() {
            return self.show_toast(first.to_string());
        }
        // Every toast is logged, but only the last stays on screen.
        for error in others {
            self.show_toast(error.to_string());
        }
        self.show_toast(format!("{first} ({} more in the log)", others.len()));
    }

    /// Returns whether keyboard input goes to a text field.
    pub(crate) fn has_text_input(&self) -> bool {
        matches!(
            self.overlay.as_ref(),
            Some(Overlay::Palette(_) | Overlay::Glossary(_) | Overlay::Prompt(Prompt::Text { .. }))
        )
    }

    /// Returns whether the dialog with the replay token is open.
    pub(super) const fn shows_token(&self) -> bool {
        matches!(self.overlay.as_ref(), Some(Overlay::Share(_)))
    }

    /// Returns whether the terminal should report the mouse. While it does, some terminals cannot
    /// select text with any modifier key.
    #[cfg(feature = "terminal")]
    pub(crate) const fn captures_mouse(&self) -> bool {
        !self.options.no_mouse && !self.shows_token()
    }

    /// Returns whether a key that was typed ahead could skip part of this screen, such as a beat or
    /// a slide, before the user has seen it.
    #[cfg(feature = "terminal")]
    pub(crate) fn keys_can_skip(&self) -> bool {
        let has_nothing_to_skip =
            matches!(self.front(), Front::Home | Front::Lab(_) | Front::Manual(_));
        !has_nothing_to_skip && !self.has_text_input()
    }

    /// Opens a run, or the home screen.
    pub fn open(&mut self, start: StartScreen) {
        match start {
            StartScreen::Home => self.open_screen = OpenScreen::Home,
            StartScreen::Lab { scenario, seed, name } => {
                self.open_run(Lab::new(Session::new(*scenario, seed), name));
            }
            StartScreen::Homework { scenario, seed, homework } => {
                let name = homework.scenario.clone();
                let mut lab = Lab::new(Session::for_homework(*scenario, seed, *homework), name);
                lab.skip_to_first_response();
                self.open_run(lab);
            }
            StartScreen::ScenarioFile { file, seed, name } => {
                let mut lab = Lab::new(Session::new(file.scenario, seed), name);
                lab.what_ifs = file.what_if.into_iter().map(|what_if| what_if.change).collect();
                self.open_run(lab);
            }
            StartScreen::Replay { session, name } => self.open_run_paused(*session, name),
            StartScreen::Reopened { session, name, divergence } => {
                let reopened = Reopened { session: *session, divergence: Some(divergence) };
                let notes = reopened.notes();
                self.open_run_paused(reopened.session, name);
                self.show_toast(notes.join("; "));
            }
            StartScreen::Talk(presenter) => {
                let stop = presenter.stop;
                let notes = presenter.talk.replay_notes.join("; ");
                self.presenter = Some(presenter);
                controllers::navigate_talk::jump_to(self, stop);
                if !notes.is_empty() {
                    self.show_toast(notes);
                }
            }
            StartScreen::Lesson(name) => controllers::drive_lesson::open(self, &name),
            StartScreen::Incident { incident, run } => {
                self.open(*run);
                if let Some(lab) = &mut self.lab {
                    lab.show_as_incident(incident);
                }
            }
            StartScreen::Review => controllers::run_spaced_review::open(self),
        }
    }

    /// Opens a run that the user has chosen, or shows why it cannot be opened.
    pub(crate) fn open_or_report(&mut self, start: Result<StartScreen, String>) {
        match start {
            Ok(start) => self.discard_run(|state| state.open(start)),
            Err(reason) => self.show_toast(reason),
        }
    }

    /// Opens the default cluster scenario with seed 1.
    pub fn open_first_run(&mut self) {
        self.open(StartScreen::lab(first_run(), 1, FIRST_RUN));
    }

    /// Opens the default cluster scenario and skips past its first election, so that there is
    /// already a leader and client traffic when the user injects a fault.
    pub(crate) fn open_running_cluster(&mut self) {
        self.open_first_run();
        if let Some(lab) = &mut self.lab {
            lab.skip_first_second();
        }
    }

    fn open_run_paused(&mut self, session: Session, name: String) {
        let mut lab = Lab::new(session, name);
        lab.run.running = false;
        self.open_run(lab);
    }

    /// Makes `lab` the open run and switches to its screen, closing any overlay.
    pub(crate) fn open_run(&mut self, mut lab: Lab) {
        // Remember which failure classes the user has already tried.
        if let Some(earlier) = &self.lab {
            lab.remember_classes_of(earlier);
        }

        // Pause a scripted run before its first action.
        lab.skip_script_setup();

        self.make_way_for_run();
        if let Some(note) = lab.session().scenario().retired_switches_note() {
            self.show_toast(note);
        }
        self.lab = Some(Box::new(lab));
        self.open_screen = OpenScreen::Lab;
        self.overlay = None;
        self.after_run_changed();
    }

    /// Gives the theme the node names of the new run, and drops the layout and search data cached
    /// for the previous one.
    pub(super) fn after_run_changed(&mut self) {
        let names = self.scenario().map_or_default(Names::of);
        self.theme = self.theme.clone().with_names(names);
        self.drawn = Drawn::default();
        self.app.settings = None;
        self.app.places = None;
    }

    /// Shows a toast and logs its text.
    pub(crate) fn show_toast(&mut self, text: impl Into<String>) {
        let text = text.into();
        log::info!(target: "program", "{text}");
        if self.toast_history.len() == TOAST_HISTORY_MAX {
            self.toast_history.pop_front();
        }
        self.toast_history.push_back(text.clone());
        self.toast = Some(Toast { text, ticks_left: TOAST_TICKS });
    }

    /// Counts down the toast's remaining time by one tick. The countdown is suspended while the
    /// share dialog is open, because that dialog displays the toast.
    pub(super) fn age_toast(&mut self) {
        if self.shows_token() {
            return;
        }
        if let Some(toast) = &mut self.toast {
            toast.ticks_left = toast.ticks_left.saturating_sub(1);
        }
        self.toast.take_if(|toast| toast.ticks_left == 0);
    }

    /// Returns the run that is on the screen.
    pub(crate) fn shown_lab(&mut self) -> Option<&mut Lab> {
        if self.is_in_lab() { self.lab.as_deref_mut() } else { None }
    }

    /// Like `shown_lab`, but read-only.
    pub(super) fn shown_lab_ref(&self) -> Option<&Lab> {
        if self.is_in_lab() { self.lab.as_deref() } else { None }
    }

    /// Returns whether there is work to do without user input, so that the event loop must tick.
    pub fn is_busy(&self) -> bool {
        self.is_computing() || self.is_playing()
    }

    /// Returns whether a full-screen page or a screen of the stack is computing its results.
    fn is_computing(&self) -> bool {
        let is_board_busy =
            matches!(self.overlay.as_ref(), Some(Overlay::Board(board)) if board.is_busy());
        is_board_busy || self.screen().is_some_and(Screen::is_busy)
    }

    /// Returns whether the home screen's cluster is visible, and may move.
    pub(super) fn shows_showcase(&self) -> bool {
        let is_on_home_page = self.open_screen == OpenScreen::Home && !self.home.is_in_list();
        is_on_home_page && self.overlay.is_none() && !self.options.reduced_motion
    }

    /// Returns whether anything on the screen advances without user input.
    fn is_playing(&self) -> bool {
        self.shown_lab_ref().is_some_and(Lab::is_busy)
            || self.screen().is_some_and(Screen::is_playing)
            || self.is_showcase_playing()
            || self.presenter.as_deref().is_some_and(Presenter::is_animating)
    }

    fn is_showcase_playing(&self) -> bool {
        self.shows_showcase() && self.app.showcase.as_ref().is_some_and(Showcase::is_playing)
    }

    /// Returns whether a result is being computed while virtual time is stopped. Nothing is
    /// animated then, so a frame can spend longer on the computation.
    pub fn is_computing_while_paused(&self) -> bool {
        let is_run_paused = self.shown_lab_ref().is_some_and(|lab| !lab.run.running);
        self.is_computing() || (is_run_paused && self.is_busy())
    }

    /// Switches to the named theme, or shows a message if it does not exist.
    pub(crate) fn take_theme(&mut self, name: &str) {
        let Some(theme) = resolve_theme(&self.options, name) else {
            return self.show_toast(format!("There is no theme `{name}`."));
        };
        self.theme = theme.with_names(self.scenario().map_or_default(Names::of));

        let Some(save_theme) = self.app.save_theme else { return };
        // A talk's theme is chosen for the room and is not saved. A talk ignores the saved theme.
        if self.is_presenting() {
            self.show_toast(format!("Theme: {name}. To start a talk with it, add --theme {name}."));
        } else if let Err(reason) = save_theme(name) {
            self.show_toast(reason);
        }
    }

    /// Decides which screen is in front.
    pub(crate) fn front(&self) -> Front<'_> {
        match (self.base_overlay(), self.screen(), self.shown_lab_ref()) {
            (Some(Overlay::Board(board)), ..) => Front::Board(board),
            (Some(Overlay::Why), _, Some(lab)) => Front::Explanation(lab),
            (_, Some(screen), _) => Front::Screen(screen),
            (_, None, Some(lab)) => Front::of_run(lab, self.presenter.as_deref()),
            (_, None, None) => Front::Home,
        }
    }

    /// Returns the whole area of the terminal.
    pub(super) const fn window(&self) -> Rect {
        let (width, height) = self.size;
        Rect::new(0, 0, width, height)
    }

    /// Returns the columns and rows that the screen in front may use.
    pub(super) fn screen_size(&self) -> (u16, u16) {
        let window = self.window();
        let area = Notice::of(self.front(), window).screen_area(window);
        (area.width, area.height)
    }

    /// Returns the read-only view of the application state that is passed to each screen.
    pub(crate) fn context(&self) -> Context<'_> {
        Context {
            front: self.front(),
            stacked_screen_name: self
                .app
                .top()
                .filter(|screen| !screen.is_dialog())
                .map(Screen::name),
            is_in_home_list: self.home.is_in_list(),
            practice: &self.app.practice,
            short_path: self.app.short_path,
            open_screen: self.open_screen,
            lab: self.lab.as_deref(),
            presenter: self.presenter.as_deref(),
            home_entries: self.home.listed.as_deref().unwrap_or_default(),
            settings: self.app.settings.as_ref(),
            has_earlier_settings: !self.app.history.is_empty(),
            search_entries: self.app.places.as_deref(),
            toast: self.toast.as_ref().map(|toast| toast.text.as_str()),
            options: &self.options,
            keymap: &self.keymap,
            theme: &self.theme,
            size: self.screen_size(),
        }
    }

    pub(crate) const fn is_presenting(&self) -> bool {
        self.presenter.is_some()
    }

    /// Returns whether the open run is on the screen, and not hidden behind the home screen.
    pub(crate) fn is_in_lab(&self) -> bool {
        self.open_screen == OpenScreen::Lab
    }

    /// Quits without asking for confirmation.
    pub(super) const fn quit_at_once(&mut self) {
        self.quit = true;
        self.skips_confirmation = true;
    }
}

/// Returns the named theme, adapted to the terminal's characters and colours.
fn resolve_theme(options: &StartupOptions, name: &str) -> Option<Theme> {
    let theme = Theme::named(name)?.with_ascii(options.ascii);
    let theme = if options.true_colour { theme } else { theme.with_few_colours() };
    Some(if options.no_colour { theme.without_colour() } else { theme })
}
