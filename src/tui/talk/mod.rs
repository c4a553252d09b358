//! A talk, which lies over the lab that has its slide's run.
//!
//! The `Presenter` is the `screen`. `keys` decides which keys are the talk's, `navigate` moves
//! through it, and `votes` records the audience's answers. During one of the speaker's
//! `experiments`, the talk steps aside for whatever they open, and its remote still works.

mod caption;
mod comparison_table;
mod drawing;
pub(crate) mod experiments;
pub(crate) mod keys;
mod leave_slide;
pub mod navigate;
#[cfg(feature = "terminal")]
pub(crate) mod notes_window_commands;
pub mod presenter;
mod screen;
pub(crate) mod slide;
pub(crate) mod variant_runs;
pub(crate) mod votes;

use crate::tui::screen::State;

pub use presenter::Presenter;

impl State {
    /// Returns the talk in progress.
    pub fn presenter(&self) -> Option<&Presenter> {
        self.stack.get()
    }

    pub(crate) fn presenter_mut(&mut self) -> Option<&mut Presenter> {
        self.stack.get_mut()
    }
}
