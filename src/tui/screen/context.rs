//! What a screen may read, and what it may change.

use std::any::Any;

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::startup_options::StartupOptions;
use super::{Layer, Screen, Stack, State};
use crate::tui::input::keymap::{Hints, Keymap};
use crate::tui::views::view_inputs::{Drawn, Hit};
use crate::tui::widgets::theme::Theme;

/// The parts of the application that a screen may read.
#[derive(Clone, Copy)]
pub(crate) struct Context<'a> {
    pub stack: &'a Stack,
    /// The screen that the user sees, perhaps beneath a dialog.
    pub screen: &'a dyn Screen,
    /// The screen that is off the stack while it changes itself.
    pub(super) changing: Option<&'a dyn Screen>,
    /// The message currently shown to the user.
    pub toast: Option<&'a str>,
    pub options: &'a StartupOptions,
    pub keymap: &'a Keymap,
    pub theme: &'a Theme,
    /// The columns and rows that the screen may use.
    pub size: (u16, u16),
}

impl<'a> Context<'a> {
    /// Returns the `S` among the current screens.
    pub(crate) fn get<S: Any>(&self) -> Option<&'a S> {
        self.changing.and_then(|screen| screen.downcast()).or_else(|| self.stack.get())
    }

    /// Like `get`, but looks beneath the current screens too.
    pub(crate) fn find<S: Any>(&self) -> Option<&'a S> {
        self.get().or_else(|| self.stack.all().next())
    }

    pub(crate) fn is_presenting(&self) -> bool {
        self.stack.has(Layer::Talk) || self.screen.layer() == Layer::Talk
    }

    /// Returns the names of the keys on the screen.
    pub(crate) fn hints(&self) -> Hints<'a> {
        self.keymap.hints(self.screen.scope())
    }

    /// Returns the context in which another screen, such as one beneath a menu, is drawn.
    pub(crate) const fn of(&self, screen: &'a dyn Screen) -> Context<'a> {
        Context { screen, ..*self }
    }

    pub(crate) const fn with_size(&self, size: (u16, u16)) -> Context<'a> {
        Context { size, ..*self }
    }

    /// Returns the same context with other colours or names of nodes.
    pub(crate) const fn with_theme(&self, theme: &'a Theme) -> Context<'a> {
        Context { theme, ..*self }
    }

    /// Draws the screen into a new buffer, to measure it. Also returns what `draw` does.
    pub(crate) fn draw_off_screen(&self) -> (Buffer, usize) {
        let (width, height) = self.size;
        let mut buf = Buffer::empty(Rect::new(0, 0, width, height));
        let hidden_rows = self.screen.draw(self, buf.area, &mut buf, &mut Drawn::default());
        (buf, hidden_rows)
    }
}

/// The application, as a screen has it while it changes itself. The screen is off the stack then,
/// so a host can change the other screens, but cannot open or close any.
pub(crate) struct Host<'a> {
    pub(super) state: &'a mut State,
    /// The columns and rows that the screen may use.
    pub size: (u16, u16),
}

impl Host<'_> {
    /// Returns the context of the other screens. The home screen may be the only one, so it must
    /// call `context_with`.
    pub(crate) fn context(&self) -> Context<'_> {
        let screen = self.state.stack.highest(|layer| layer != Layer::Dialog);
        self.state.context_of(screen, self.size)
    }

    /// Returns the context as it is when `screen`, which has this host, is on the stack.
    pub(crate) fn context_with<'a>(&'a self, screen: &'a dyn Screen) -> Context<'a> {
        let context = match screen.layer() {
            Layer::Dialog => self.context(),
            _ => self.state.context_of(screen, self.size),
        };
        Context { changing: Some(screen), ..context }
    }

    /// Returns the other screens.
    pub(crate) const fn stack(&self) -> &Stack {
        &self.state.stack
    }

    pub(crate) const fn options(&self) -> &StartupOptions {
        &self.state.options
    }

    pub(crate) fn get_mut<S: Any>(&mut self) -> Option<&mut S> {
        self.state.stack.get_mut()
    }

    pub(crate) fn get_both<A: Any, B: Any>(&mut self) -> (Option<&mut A>, Option<&mut B>) {
        self.state.stack.get_both()
    }

    /// Lists what the last frame drew that can be selected.
    pub(crate) fn hits(&self) -> Vec<Hit> {
        self.state.drawn.hits.clone()
    }

    pub(crate) fn clear_toast(&mut self) {
        self.state.toast = None;
    }
}
