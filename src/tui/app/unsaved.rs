//! Asks before a run, a case or a design that is not saved is closed or replaced.
//!
//! Wrap such a change in `State::discard_run`. If nothing would be lost, the change happens at
//! once. Otherwise `ask` stores it as `Pending` and opens a prompt, and `answer` carries it out,
//! opens the dialog for saving, or cancels.

use std::fmt;

use faultlab_lab::Replay;

use super::state::State;
use crate::tui::input::command::{Command, Scope};
use crate::tui::input::{Code, Key};
use crate::tui::lab::Lab;
use crate::tui::overlays::modal_prompts::Prompt;
use crate::tui::screen_context::OpenScreen;
use crate::tui::screen_context::screen::{Request, Screen};

/// What happens if the user agrees to discard the run.
pub(super) struct Pending(Box<dyn FnOnce(&mut State) + Send + Sync>);

impl fmt::Debug for Pending {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Pending").finish_non_exhaustive()
    }
}

impl State {
    /// Returns whether the open run has work of the user's that is not saved.
    pub fn has_unsaved_run(&self) -> bool {
        self.lab.as_deref().is_some_and(Lab::is_unsaved)
    }

    /// Records the homework that would be lost if the program ended now, unless the user has agreed
    /// to that.
    pub fn unsaved_homework(&self) -> Vec<Replay> {
        if self.app.has_agreed_to_quit {
            return Vec::new();
        }
        self.lab.as_deref().map_or_default(Lab::unsaved_homework)
    }

    /// Calls `then`, which closes or replaces the open run. If that is not saved, asks first.
    pub(crate) fn discard_run(&mut self, then: impl FnOnce(&mut State) + Send + Sync + 'static) {
        self.discard_run_for(Command::Open, then);
    }

    /// Like `discard_run`, for something that closes every screen too.
    pub(super) fn replace_screens(
        &mut self,
        then: impl FnOnce(&mut State) + Send + Sync + 'static,
    ) {
        if self.app.unsaved_work().is_some() {
            ask(self, Command::Open, then);
        } else {
            self.discard_run(then);
        }
    }

    /// Like `discard_run`, but pressing the key of `command` again also confirms.
    pub(super) fn discard_run_for(
        &mut self,
        command: Command,
        then: impl FnOnce(&mut State) + Send + Sync + 'static,
    ) {
        // Anything that is opened from the home screen replaces the stack of screens too.
        let loses_screen =
            self.open_screen == OpenScreen::Home && self.app.unsaved_work().is_some();
        if self.has_unsaved_run() || loses_screen { ask(self, command, then) } else { then(self) }
    }
}

/// Asks whether to discard the unsaved work, and calls `then` once the user agrees.
pub(super) fn ask(
    state: &mut State,
    command: Command,
    then: impl FnOnce(&mut State) + Send + Sync + 'static,
) {
    state.app.pending = Some(Pending(Box::new(then)));
    state.ask(Prompt::Leave(command));
}

/// Takes a key as the answer to the open question. Repeating the command `asked_about` agrees.
pub(super) fn answer(state: &mut State, asked_about: Command, key: Key) {
    let pending = state.app.pending.take();
    let command = state.keymap.dialog_command(Scope::Lab, key);
    state.overlay = None;

    let agrees = command == Some(asked_about)
        || command == Some(Command::Open)
        || key.code == Code::Char('y');
    if agrees && let Some(Pending(then)) = pending {
        then(state);
    } else if command == Some(Command::Share) && state.lab.is_some() {
        show_unsaved_run(state);
        super::perform(state, Command::Share);
    }
}

/// Brings the unsaved run to the front, because only its own screen can save it.
fn show_unsaved_run(state: &mut State) {
    state.open_screen = OpenScreen::Lab;
    if state.screen().is_some_and(Screen::is_dialog) {
        state.handle_requests(vec![Request::Close]);
    }

    // If the unsaved run is one that the open run has replaced, go back to it.
    if state.lab.as_deref().is_some_and(Lab::is_only_earlier_unsaved) {
        while let Some(lab) = &mut state.lab
            && !lab.has_unsaved_actions()
        {
            state.lab = lab.take_earlier();
        }
        state.after_run_changed();
    }
}
