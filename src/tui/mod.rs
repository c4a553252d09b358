//! The terminal UI, of which the library exports only `run` and its arguments.
//!
//! Keys become commands, commands update the state, and the state is drawn.
//!
//! The `State` is a stack of screens, which all implement the trait in `screen`. Each has a module
//! here. `app` gives each key to the top one, and draws them without modifying anything. `terminal`
//! contains the event loop. Only it and `input` read the clock.
//!
//! Non-goals: file I/O and argument parsing, which the caller of `run` handles.
//!
//! CONTRIBUTING.md says how to add a screen or a command.

pub(crate) mod app;
mod background;
pub(crate) mod boards;
mod cast;
pub(crate) mod course;
pub(crate) mod design;
mod dialogs;
pub(crate) mod exercise;
pub(crate) mod export;
mod glossary;
pub(crate) mod help;
pub(crate) mod home;
pub(crate) mod incident;
pub(crate) mod input;
pub(crate) mod lab;
#[cfg(feature = "terminal")]
mod library_front;
pub(crate) mod oncall;
pub(crate) mod overview;
mod page;
pub(crate) mod results;
pub(crate) mod screen;
pub(crate) mod search;
pub(crate) mod talk;
#[cfg(feature = "terminal")]
pub(crate) mod terminal;
pub(crate) mod views;
pub(crate) mod widgets;

#[cfg(feature = "terminal")]
pub use library_front::{Options, Start, run};
pub(crate) use screen::State;
