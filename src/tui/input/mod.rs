//! Keyboard and mouse input.
//!
//! `event` defines the events shared by the terminal and web builds, and `line_editor` applies them
//! to text fields. `reader` reads the terminal with crossterm, and `convert_crossterm` converts its
//! events. `paste_detection` recognises pasted text that the terminal did not mark.
//!
//! The effects of keys are implemented in `app`.

pub mod command;
pub(crate) mod command_names;
#[cfg(feature = "terminal")]
mod convert_crossterm;
mod event;
pub mod fault_keys;
#[cfg(feature = "terminal")]
pub(crate) mod forced_exit;
pub mod keymap;
mod line_editor;
#[cfg(feature = "terminal")]
pub(crate) mod paste_detection;
#[cfg(feature = "terminal")]
mod reader;
#[cfg(feature = "terminal")]
pub(crate) mod restore_terminal;

pub use event::{Code, Event, Key, Modifiers, Mouse};
pub(crate) use line_editor::type_into;
#[cfg(feature = "terminal")]
pub(crate) use reader::{Input, TimedEvent};
