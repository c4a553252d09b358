//! The `App`: the stack of screens, and what the open overlays keep between frames.
//!
//! From back to front, the user sees the top screen of the stack, the open run if there is one, a
//! dialog over that run, and the overlay. A screen keeps the run that it covers until it closes, so
//! nothing can act on a hidden run. The home screen hides all but the overlay.

use std::any::Any;
use std::path::PathBuf;

use faultlab_course::lessons::Input;
use faultlab_course::lessons::meter::Meter;
use faultlab_lab::Replay;

use super::controllers::{
    drive_lesson, exam, open_full_screen_pages, open_home_selection, short_path,
};
use super::state::{Overlay, State};
use super::unsaved::Pending;
use crate::tui::exercise::GlossaryOverlay;
use crate::tui::home::showcase::Showcase;
use crate::tui::lab::Lab;
use crate::tui::lab::setting_form::SettingForm;
use crate::tui::overlays::help;
use crate::tui::overlays::modal_prompts::Prompt;
use crate::tui::overlays::setting_history::SettingHistory;
use crate::tui::screen_context::screen::{Request, Screen};
use crate::tui::screen_context::startup_options::LessonStatus;
use crate::tui::screen_context::{Context, OpenScreen, Practice, SearchEntry};

type SaveTheme = fn(&str) -> Result<(), String>;
type SaveReplay = fn(&Replay) -> Result<PathBuf, String>;

#[derive(Debug, Default)]
pub(crate) struct App {
    screens: Vec<Layer>,
    /// The overlays beneath the open help or palette, lowest first.
    overlays: Vec<Overlay>,
    /// What the open question about an unsaved run is for.
    pub(super) pending: Option<Pending>,
    /// The cluster that runs on the home screen.
    pub(super) showcase: Option<Showcase>,
    /// The learner's results in on-call cases and design briefs, for the home screen.
    pub(super) practice: Practice,
    /// The learner's progress on the 30-minute path through the course.
    pub(super) short_path: LessonStatus,
    /// Saves the name of a theme that the user has chosen.
    pub save_theme: Option<SaveTheme>,
    /// Saves homework that an exit would lose, and returns its file.
    pub save_replay: Option<SaveReplay>,
    /// Whether the user has been asked, and has agreed to quit without saving.
    pub(super) has_agreed_to_quit: bool,
    /// The selected item in the menu of fault variants.
    pub(super) variant_index: usize,
    /// The settings that the open search can change, or why there are none.
    pub(super) settings: Option<Result<SettingForm, &'static str>>,
    /// The settings that the user has typed into the search, for recall with the arrow keys.
    pub(super) history: SettingHistory,
    /// Lets the terminal show the progress of a key's work, and stop it.
    pub meter: Option<Meter>,
    /// The cached layout of the open help.
    pub(super) help: Option<help::Layout>,
    /// The home screen's entries for the open search, which draws them in every frame.
    pub(super) places: Option<Vec<SearchEntry>>,
}

/// One screen of the stack.
#[derive(Debug)]
struct Layer {
    screen: Box<dyn Screen>,
    /// The run that was open before the screen, and returns when it closes.
    covered_run: Option<Box<Lab>>,
}

impl Layer {
    /// Returns whether the screen was opened over a run.
    fn belongs_to_run(&self) -> bool {
        self.screen.is_dialog() || self.covered_run.is_some()
    }
}

impl App {
    pub(crate) fn top(&self) -> Option<&dyn Screen> {
        self.screens.last().map(|layer| &*layer.screen)
    }

    /// Says what would be lost if every screen were closed, if anything.
    pub(crate) fn unsaved_work(&self) -> Option<&'static str> {
        self.screens.iter().rev().find_map(|layer| layer.screen.unsaved_work())
    }

    pub(super) fn meter(&self) -> Meter {
        self.meter.clone().unwrap_or_default()
    }

    /// Returns the top screen if it is an `S`.
    pub(crate) fn top_as<S: Screen>(&self) -> Option<&S> {
        (self.top()? as &dyn Any).downcast_ref()
    }

    pub(crate) fn top_as_mut<S: Screen>(&mut self) -> Option<&mut S> {
        (&mut *self.screens.last_mut()?.screen as &mut dyn Any).downcast_mut()
    }
}

impl State {
    /// Returns the top screen of the stack, unless a run or the home screen hides it.
    pub(crate) fn screen(&self) -> Option<&dyn Screen> {
        if !self.is_in_lab() {
            return None;
        }
        self.app.top().filter(|screen| screen.is_dialog() || self.lab.is_none())
    }

    /// Shows `screen` in place of every open screen and run.
    pub(crate) fn open_screen(&mut self, screen: impl Screen) {
        self.lab = None;
        self.close_screens();
        self.push_screen(screen);
    }

    /// Shows `screen` in place of the open run. Like a run, it keeps the screen that it was opened
    /// from.
    pub(crate) fn replace_run(&mut self, screen: impl Screen) {
        self.make_way_for_run();
        self.lab = None;
        self.push_screen(screen);
    }

    pub(super) fn close_screens(&mut self) {
        self.app.screens.clear();
        self.app.overlays.clear();
        self.app.pending = None;
    }

    /// Shows `screen` until it closes.
    pub(crate) fn push_screen(&mut self, screen: impl Screen) {
        let covered_run = if screen.is_dialog() { None } else { self.lab.take() };
        self.app.screens.push(Layer { screen: Box::new(screen), covered_run });
        self.open_screen = OpenScreen::Lab;
        self.overlay = None;
        self.after_run_changed();
    }

    /// Closes the top screen, and shows what it covered, or else the home screen.
    fn pop_screen(&mut self) {
        let covered_run = self.app.screens.pop().and_then(|layer| layer.covered_run);
        if self.lab.is_none() {
            self.lab = covered_run;
        }
        if self.lab.is_none() && self.app.top().is_none() {
            self.open_screen = OpenScreen::Home;
        }
        self.after_run_changed();
    }

    /// Closes the open run, and shows the screen behind it.
    pub(crate) fn reveal_screen(&mut self) {
        self.lab = None;
        self.open_screen = OpenScreen::Lab;
        self.after_run_changed();
    }

    /// Closes the screens that a new run replaces: all of them if it starts from the home screen,
    /// and otherwise those that belong to the run before it.
    pub(super) fn make_way_for_run(&mut self) {
        if self.open_screen == OpenScreen::Home {
            self.app.screens.clear();
        } else {
            self.app.screens.retain(|layer| !layer.belongs_to_run());
        }
    }

    /// Lets the screen that is shown change itself. Returns `None` if there is none.
    pub(super) fn with_screen<T>(
        &mut self,
        change: impl FnOnce(&mut dyn Screen, &Context<'_>) -> T,
    ) -> Option<T> {
        self.screen()?;
        // The context borrows the stack, so take the screen off the stack while it changes.
        let mut layer = self.app.screens.pop()?;
        let result = change(&mut *layer.screen, &self.context());
        self.app.screens.push(layer);
        Some(result)
    }

    /// Carries out what the screen that is shown has asked for.
    pub(super) fn handle_requests(&mut self, requests: Vec<Request>) {
        let replaces_run =
            requests.iter().any(|request| matches!(request, Request::Open(_) | Request::Run(_)));
        if replaces_run {
            self.discard_run(|state| state.apply_requests(requests));
        } else {
            self.apply_requests(requests);
        }
    }

    fn apply_requests(&mut self, requests: Vec<Request>) {
        for request in requests {
            match request {
                Request::Notify(text) => self.show_toast(text),
                Request::Open(start) => self.open(start),
                Request::Run(lab) | Request::RunAsAgreed(lab) => self.open_run(*lab),
                Request::Glossary(text) => {
                    self.cover(Overlay::Glossary(GlossaryOverlay::of_text(&text)));
                }
                Request::Saved => self.home.mark_outdated(),
                Request::Practise(lesson) => drive_lesson::practise(self, &lesson),
                Request::PracticeList => open_home_selection::show_practice(self),
                Request::Path(stop) => short_path::open(self, stop),
                Request::SitExam => exam::sit(self),
                Request::Inject(digit) => open_full_screen_pages::start_with_fault(self, digit),
                // What was opened from a list returns to that list.
                Request::Home if self.home.is_in_list() => self.open_screen = OpenScreen::Home,
                Request::Home => {
                    self.open_screen = OpenScreen::Home;
                    self.home.selected = 0;
                }
                Request::Close => self.pop_screen(),
                Request::Answer(answer) => {
                    if let Some(exercise) =
                        self.lab.as_deref_mut().and_then(|lab| lab.exercise.as_deref_mut())
                    {
                        exercise.record_answer(answer);
                    }
                    drive_lesson::step(self, Input::Next);
                }
            }
        }
    }

    /// Opens the help, the palette or the glossary. An open overlay returns when that closes.
    pub(super) fn cover(&mut self, overlay: Overlay) {
        if !self.is_covering() {
            self.app.overlays.clear();
        }
        if let Some(covered) = self.overlay.replace(overlay) {
            self.app.overlays.push(covered);
        }
    }

    pub(super) fn ask(&mut self, prompt: Prompt) {
        self.overlay = Some(Overlay::Prompt(prompt));
    }

    /// Closes the open overlay, and reopens the one that it covered, if any.
    pub(super) fn close_overlay(&mut self) {
        self.app.places = None;
        self.app.help = None;
        self.overlay = if self.is_covering() { self.app.overlays.pop() } else { None };
    }

    /// Returns the open overlay, looking past the help, the palette and the glossary.
    pub(crate) fn base_overlay(&self) -> Option<&Overlay> {
        if self.is_covering() { self.app.overlays.first() } else { self.overlay.as_ref() }
    }

    /// Returns whether the open overlay is one that can lie over another.
    const fn is_covering(&self) -> bool {
        matches!(
            self.overlay.as_ref(),
            Some(Overlay::Help(_) | Overlay::Palette(_) | Overlay::Glossary(_))
        )
    }
}
