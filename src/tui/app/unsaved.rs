//! Asks before a run, a case or a design that is not saved is closed or replaced.
//!
//! Wrap such a change in `State::discard_run`. If nothing would be lost, the change happens at
//! once. Otherwise a `Confirmation` holds it, until the user agrees, saves the run, or cancels.

use std::fmt;

use faultlab_lab::Replay;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::perform;
use crate::tui::dialogs::{draw_at_bottom, passes_prompt};
use crate::tui::input::command::{Command, Scope};
use crate::tui::input::{Code, Key};
use crate::tui::lab::Lab;
use crate::tui::screen::buttons::{self, Button};
use crate::tui::screen::{Context, Host, Layer, Request, Screen, Stack, State, then};
use crate::tui::talk::navigate;
use crate::tui::views::view_inputs::Drawn;
use crate::tui::widgets::drawing::clear_area;
use crate::tui::widgets::key_row::{self, KeyHint};
use crate::tui::widgets::paragraphs::{Prose, split_bottom};
use crate::tui::widgets::styled_row::Row;
use crate::tui::widgets::theme::StyleRole;

type Change = Box<dyn FnOnce(&mut State) + Send>;

impl Stack {
    /// Returns whether the open run, or one that it was changed from, has work that is not saved.
    fn has_unsaved_run(&self) -> bool {
        self.all().any(Lab::has_unsaved_actions)
    }

    /// Returns whether the open run is saved, but one that it was changed from is not.
    fn is_only_earlier_run_unsaved(&self) -> bool {
        self.get().is_some_and(Lab::is_just_saved) && self.has_unsaved_run()
    }

    /// Says what else would be lost if every screen were closed, if anything.
    fn unsaved_work(&self) -> Option<&'static str> {
        self.iter().find_map(Screen::unsaved_work)
    }
}

impl State {
    pub fn has_unsaved_run(&self) -> bool {
        self.stack.has_unsaved_run()
    }

    /// Records the homework that would be lost if the program ended now, unless the user has agreed
    /// to that.
    pub fn unsaved_homework(&self) -> Vec<Replay> {
        if self.has_agreed_to_quit {
            return Vec::new();
        }
        self.stack
            .all::<Lab>()
            .filter(|lab| lab.session().homework().is_some() && lab.has_unsaved_actions())
            .map(|lab| Replay::of(lab.session()))
            .collect()
    }

    /// Calls `change`, which closes or replaces the open run. If that is not saved, asks first.
    pub(crate) fn discard_run(&mut self, change: impl FnOnce(&mut State) + Send + 'static) {
        self.discard_run_for(Command::Open, change);
    }

    /// Like `discard_run`, for something that closes every screen too.
    pub(super) fn replace_screens(&mut self, change: impl FnOnce(&mut State) + Send + 'static) {
        if self.stack.unsaved_work().is_some() {
            ask(self, Command::Open, Box::new(change));
        } else {
            self.discard_run(change);
        }
    }

    /// Like `discard_run`, but pressing the key of `command` again also confirms.
    pub(super) fn discard_run_for(
        &mut self,
        command: Command,
        change: impl FnOnce(&mut State) + Send + 'static,
    ) {
        // Anything that is opened from the home screen replaces the pages too.
        let loses_page = self.stack.is_home() && self.stack.unsaved_work().is_some();
        if self.has_unsaved_run() || loses_page {
            ask(self, command, Box::new(change));
        } else {
            change(self);
        }
    }
}

/// Returns whether the program should exit. If quitting would end a talk or lose work, asks for
/// confirmation first and returns `false`.
pub fn should_exit(state: &mut State) -> bool {
    if !state.quit || state.skips_confirmation {
        return state.quit;
    }
    if state.is_presenting() || state.has_unsaved_run() || state.stack.unsaved_work().is_some() {
        state.quit = false;
        let quit = |state: &mut State| {
            navigate::leave(state);
            state.has_agreed_to_quit = true;
            state.quit_at_once();
        };
        ask(state, Command::Quit, Box::new(quit));
    }
    state.quit
}

fn ask(state: &mut State, command: Command, change: Change) {
    // A menu returns if the user cancels. Any other overlay would hide what the question is about.
    if state.stack.top().layer() != Layer::Menu {
        state.stack.close_overlays();
    }
    state.stack.push(Box::new(Confirmation { command, change: Some(change) }));
}

/// The question whether to discard unsaved work.
pub struct Confirmation {
    /// The command whose key agrees, besides Enter and `y`.
    pub(crate) command: Command,
    /// What happens if the user agrees.
    change: Option<Change>,
}

impl fmt::Debug for Confirmation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Confirmation").field("command", &self.command).finish_non_exhaustive()
    }
}

impl Confirmation {
    /// Says what is at stake, and names the keys that answer.
    fn question(&self, context: &Context<'_>) -> (&'static str, Vec<KeyHint>) {
        let is_quit = self.command == Command::Quit;
        let agree_label = if is_quit { "quit" } else { "discard it and continue" };
        let agree = (context.keymap.key(self.command), agree_label.to_owned());
        let save = (context.keymap.key(Command::Share), "save the run".to_owned());
        let cancel = ("Esc".to_owned(), "cancel".to_owned());

        let stack = context.stack;
        let text = match stack.unsaved_work() {
            _ if is_quit && context.is_presenting() => "End the talk?",
            // Only a case or a design would be lost, so there is no run to save.
            Some(text) if !stack.has_unsaved_run() => return (text, vec![agree, cancel]),
            _ if stack.is_only_earlier_run_unsaved() => {
                "The run from before the change isn't saved yet."
            }
            _ if stack.is_home() => "The open run isn't saved yet.",
            _ => "This run isn't saved yet.",
        };
        (text, vec![agree, save, cancel])
    }
}

impl Screen for Confirmation {
    fn draw(
        &self,
        context: &Context<'_>,
        area: Rect,
        buf: &mut Buffer,
        drawn: &mut Drawn,
    ) -> usize {
        let theme = context.theme;
        let (text, answers) = self.question(context);
        let key_rows = key_row::wrap(Row::new(theme), &answers, area.width.into());
        let (_, keys_area) = split_bottom(area, key_rows.len() as u16);
        clear_area(theme, keys_area, buf);
        let above_keys = context.draw_keys(&key_rows, area, buf, drawn);

        let mut prose = Prose::new(theme, area.width);
        prose.add_paragraph(0, StyleRole::Accent, text);
        draw_at_bottom(theme, prose, above_keys, buf);
        0
    }

    /// Any key that neither agrees nor saves cancels.
    fn handle(&mut self, command: Command, host: &mut Host<'_>) -> Option<Vec<Request>> {
        let mut requests = vec![Request::Close];
        if passes_prompt(command) {
            return None;
        } else if command == self.command || command == Command::Open {
            requests.extend(self.change.take().map(Request::Then));
        } else if command == Command::Share && host.context().lab().is_some() {
            requests.extend(then(share_unsaved_run));
        }
        Some(requests)
    }

    fn layer(&self) -> Layer {
        Layer::Dialog
    }

    fn is_prompt(&self) -> bool {
        true
    }

    fn command(&self, key: Key, context: &Context<'_>) -> Option<Command> {
        if key.code == Code::Char('y') {
            return Some(Command::Open);
        }
        context.keymap.dialog_command(Scope::Lab, key).or(Some(Command::Back))
    }

    fn buttons(&self, context: &Context<'_>) -> Vec<Button> {
        buttons::of_dialog(vec![
            Button::new(context.keymap.key(self.command), "confirm"),
            Button::new(context.keymap.key(Command::Share), "save"),
        ])
    }
}

/// Brings the unsaved run to the top, because only its own screen can save it.
fn share_unsaved_run(state: &mut State) {
    state.stack.close_overlays();
    state.stack.leave_home();
    if state.stack.is_only_earlier_run_unsaved() {
        while state.lab().is_some_and(|lab| !lab.has_unsaved_actions()) {
            state.stack.close_run();
        }
        state.after_run_changed();
    }
    perform(state, Command::Share);
}
