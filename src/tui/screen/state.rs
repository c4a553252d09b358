//! The state of the UI: the stack of screens, and the few things that they all share.

use std::any::Any;
use std::collections::VecDeque;
use std::path::PathBuf;

use faultlab_course::lessons::meter::Meter;
use faultlab_lab::{Names, Replay};
use ratatui::layout::Rect;

use super::small_window::Notice;
use super::startup_options::StartupOptions;
use super::{Activity, Context, Host, Layer, Request, Screen, Stack};
use crate::tui::input::keymap::{Keymap, KeysError};
use crate::tui::views::view_inputs::Drawn;
use crate::tui::widgets::theme::Theme;

/// How many ticks a toast stays visible, about six seconds. Any key dismisses it.
const TOAST_TICKS: u32 = 150;
/// Number of past toasts retained for the log.
const TOAST_HISTORY_MAX: usize = 32;

type SaveTheme = fn(&str) -> Result<(), String>;
type SaveReplay = fn(&Replay) -> Result<PathBuf, String>;

/// A temporary one-line message that confirms an action or explains why it failed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Toast {
    pub text: String,
    ticks_left: u32,
}

/// The complete state of the UI.
#[derive(Debug)]
#[expect(clippy::struct_excessive_bools, reason = "the event loop reads each on its own")]
pub struct State {
    pub stack: Stack,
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
    /// Lets the terminal show the progress of a key's work, and stop it.
    pub(crate) meter: Option<Meter>,
    /// Saves the name of a theme that the user has chosen.
    pub(crate) save_theme: Option<SaveTheme>,
    /// Saves homework that an exit would lose, and returns its file.
    pub(crate) save_replay: Option<SaveReplay>,
    /// Whether the user has asked to quit.
    pub quit: bool,
    /// Whether to quit without asking for confirmation.
    pub(crate) skips_confirmation: bool,
    /// Whether the user has been asked, and has agreed to quit without saving.
    pub(crate) has_agreed_to_quit: bool,
    /// Whether to suspend the process and return to the shell.
    pub suspend: bool,
}

impl State {
    /// Starts on the home screen. Errors in the user's keymap are shown there, and its valid
    /// bindings still apply.
    pub(crate) fn at_home(home: Box<dyn Screen>, options: StartupOptions) -> State {
        let mut keymap = Keymap::default();
        keymap.spells_arrows = options.ascii;
        let keymap_errors = match &options.keys {
            Some((file, text)) => keymap.apply_file(file, text),
            None => Vec::new(),
        };

        let mut state = State {
            stack: Stack::new(home),
            toast: None,
            toast_history: VecDeque::new(),
            keymap,
            theme: resolve_theme(&options, &options.theme).unwrap_or_default(),
            drawn: Drawn::default(),
            size: (80, 24),
            meter: None,
            save_theme: None,
            save_replay: None,
            quit: false,
            skips_confirmation: false,
            has_agreed_to_quit: false,
            suspend: false,
            options,
        };
        if let Some(notice) = state.options.notice.take() {
            state.show_toast(notice);
        }
        state.report_keymap_errors(&keymap_errors);
        state
    }

    /// Returns the read-only view of the state that screens draw from.
    pub(crate) fn context(&self) -> Context<'_> {
        let screen = self.stack.highest(|layer| layer != Layer::Dialog);
        let window = self.window();
        let area = Notice::of(screen, window).screen_area(window);
        self.context_of(screen, (area.width, area.height))
    }

    pub(super) fn context_of<'a>(
        &'a self,
        screen: &'a dyn Screen,
        size: (u16, u16),
    ) -> Context<'a> {
        Context {
            stack: &self.stack,
            screen,
            changing: None,
            toast: self.toast.as_ref().map(|toast| toast.text.as_str()),
            options: &self.options,
            keymap: &self.keymap,
            theme: &self.theme,
            size,
        }
    }

    /// Lets the screens with these indices change themselves, one after the other.
    pub(crate) fn change_each(
        &mut self,
        indices: impl Iterator<Item = usize>,
        mut change: impl FnMut(&mut (dyn Screen + 'static), &mut Host<'_>) -> Vec<Request>,
    ) -> Vec<Request> {
        let size = self.context().size;
        indices.flat_map(|index| self.change_at(index, size, &mut change)).collect()
    }

    /// Lets the top screen change itself.
    pub(crate) fn change_top<T>(
        &mut self,
        change: impl FnOnce(&mut (dyn Screen + 'static), &mut Host<'_>) -> T,
    ) -> T {
        self.change_at(self.stack.top_index(), self.context().size, change)
    }

    /// Lets the `S` among the current screens change itself, if there is one.
    pub(crate) fn change<S: Any, T>(
        &mut self,
        change: impl FnOnce(&mut S, &mut Host<'_>) -> T,
    ) -> Option<T> {
        self.stack.get::<S>()?;
        self.change_at(self.stack.index_of::<S>()?, self.context().size, |screen, host| {
            Some(change(screen.downcast_mut()?, host))
        })
    }

    fn change_at<T>(
        &mut self,
        index: usize,
        size: (u16, u16),
        change: impl FnOnce(&mut (dyn Screen + 'static), &mut Host<'_>) -> T,
    ) -> T {
        // The host borrows the stack, so the screen is off it while it changes.
        let mut screen = self.stack.take(index);
        let result = change(&mut *screen, &mut Host { state: self, size });
        self.stack.put_back(index, screen);
        result
    }

    /// Lists what the screens that time passes for are doing.
    fn activities(&self) -> impl Iterator<Item = Activity> {
        let context = self.context();
        self.stack.iter().take(self.stack.live().len()).map(move |screen| screen.activity(&context))
    }

    /// Returns whether there is work to do without user input, so that the event loop must tick.
    pub fn is_busy(&self) -> bool {
        self.activities().any(|activity| activity != Activity::Idle)
    }

    /// Returns whether a result is being computed while nothing is animated, so that a frame can
    /// spend longer on the computation.
    pub fn is_computing_while_paused(&self) -> bool {
        self.is_busy() && self.activities().all(|activity| activity != Activity::Playing)
    }

    pub(crate) fn is_presenting(&self) -> bool {
        self.stack.has(Layer::Talk)
    }

    /// Returns whether keyboard input goes to a text field.
    pub(crate) fn has_text_input(&self) -> bool {
        self.stack.top().takes_text()
    }

    pub(crate) fn meter(&self) -> Meter {
        self.meter.clone().unwrap_or_default()
    }

    /// Counts down the toast's remaining time by one tick.
    pub(crate) fn age_toast(&mut self) {
        if let Some(toast) = &mut self.toast {
            toast.ticks_left = toast.ticks_left.saturating_sub(1);
        }
        self.toast.take_if(|toast| toast.ticks_left == 0);
    }

    /// Switches to the named theme, or shows a message if it does not exist. `names` are those of
    /// the open run's nodes.
    pub(crate) fn take_theme(&mut self, name: &str, names: Names) {
        let Some(theme) = resolve_theme(&self.options, name) else {
            return self.show_toast(format!("There is no theme `{name}`."));
        };
        self.theme = theme.with_names(names);

        let Some(save_theme) = self.save_theme else { return };
        // A talk's theme is chosen for the room and is not saved. A talk ignores the saved theme.
        if self.is_presenting() {
            self.show_toast(format!("Theme: {name}. To start a talk with it, add --theme {name}."));
        } else if let Err(reason) = save_theme(name) {
            self.show_toast(reason);
        }
    }

    /// Reads the progress of a lesson, and tells the user if a progress file could not be read.
    pub(crate) fn progress(&mut self, lesson: &str) -> faultlab_course::lessons::LessonProgress {
        let (progress, damage) = self.options.progress(lesson);
        if let Some(message) = damage {
            self.show_toast(message);
        }
        progress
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

    /// Returns the whole area of the terminal.
    pub(crate) const fn window(&self) -> Rect {
        let (width, height) = self.size;
        Rect::new(0, 0, width, height)
    }

    /// Quits without asking for confirmation.
    pub(crate) const fn quit_at_once(&mut self) {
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
