//! The terminal UI: keys become commands, commands update the state, and the state is drawn.
//!
//! Data flows one way. The keymap turns a key into a command, and `app` applies it to the screen in
//! front or to the `State`, which owns the `Session`. `app::draw` draws the state without modifying
//! it. `terminal` contains the event loop and is the only module that reads the clock.
//!
//! Non-goals: file I/O and argument parsing, which the caller of `run` handles. Input reaches the
//! simulation only through `Session::apply` and `Session::seek`.
//!
//! CONTRIBUTING.md says how to add a screen or a command.

pub mod app;
mod background;
pub mod boards;
mod cast;
pub(crate) mod course;
pub(crate) mod design;
mod exercise;
pub mod export;
pub mod home;
pub(crate) mod incident;
pub mod input;
pub mod lab;
mod manual;
pub(crate) mod oncall;
pub mod overlays;
pub mod overview;
mod page;
pub(crate) mod results;
pub mod screen_context;
mod slide;
pub mod talk;
#[cfg(feature = "terminal")]
pub mod terminal;
pub mod views;
pub mod widgets;

pub use app::state::State;
pub use screen_context::startup_options::{
    EntryKind, HomeEntry, Options, Shared, Start, UserLessonFile,
};
#[cfg(feature = "terminal")]
pub use terminal::run;
pub use views::view_inputs::{Hit, Pane, RunView, Selection, View, ViewOptions};
pub use widgets::theme::Theme;
