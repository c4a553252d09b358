//! The terminal UI, of which the library exports only `run` and its arguments.
//!
//! Keys become commands, commands update the state, and the state is drawn.
//!
//! Data flows one way. The keymap turns a key into a command, and `app` applies it to the screen in
//! front or to the `State`, which owns the `Session`. `app::draw` draws the state without modifying
//! it. `terminal` contains the event loop. Only it and `input` read the clock.
//!
//! Non-goals: file I/O and argument parsing, which the caller of `run` handles. Input reaches the
//! simulation only through `Session::apply` and `Session::seek`.
//!
//! CONTRIBUTING.md says how to add a screen or a command.

pub(crate) mod app;
mod background;
pub(crate) mod boards;
mod cast;
pub(crate) mod course;
pub(crate) mod design;
mod exercise;
pub(crate) mod export;
pub(crate) mod home;
pub(crate) mod incident;
pub(crate) mod input;
pub(crate) mod lab;
#[cfg(feature = "terminal")]
mod library_front;
mod manual;
pub(crate) mod oncall;
pub(crate) mod overlays;
pub(crate) mod overview;
mod page;
pub(crate) mod results;
pub(crate) mod screen_context;
mod slide;
pub(crate) mod talk;
#[cfg(feature = "terminal")]
pub(crate) mod terminal;
pub(crate) mod views;
pub(crate) mod widgets;

pub(crate) use app::state::State;
#[cfg(feature = "terminal")]
pub use library_front::{Options, Start, run};
