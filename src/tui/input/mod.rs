//! Keyboard and mouse input.
//!
//! `event` defines the events shared by the terminal and web builds, and `line_editor` applies them
//! to text fields. `convert_crossterm` converts crossterm's events. Unix uses a custom reader,
//! because crossterm's reader waits for the end of anything that looks like a terminal response and
//! delivers no keys until then. `parser` turns bytes into events without a clock or I/O, and `unix`
//! supplies both. `paste_detection` recognises pasted text that the terminal did not mark.
//!
//! The effects of keys are implemented in `app`.

#[cfg(feature = "terminal")]
mod classify_escape_sequence;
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
#[cfg(all(feature = "terminal", not(unix)))]
mod non_unix;
// Only Unix reads keys with this, but its tests run on every system.
#[cfg(feature = "terminal")]
#[cfg_attr(not(unix), allow(dead_code))]
pub mod parser;
#[cfg(feature = "terminal")]
pub(crate) mod paste_detection;
#[cfg(feature = "terminal")]
pub(crate) mod restore_terminal;
#[cfg(all(feature = "terminal", unix))]
mod unix;

pub use event::{Code, Event, Key, Modifiers, Mouse};
pub(crate) use line_editor::type_into;
#[cfg(all(feature = "terminal", not(unix)))]
pub(crate) use non_unix::Input;
#[cfg(all(feature = "terminal", unix))]
pub(crate) use unix::Input;

/// Maximum number of events read at once: far more than a user can type, and equal to the number of
/// input bytes that the OS buffers.
#[cfg(feature = "terminal")]
const EVENTS_MAX: usize = 4_096;

/// An event and the time at which the reader thread read it. That thread keeps reading while the UI
/// is busy, so the time tells typed keys from pasted ones however late they are handled.
#[cfg(feature = "terminal")]
pub(crate) type TimedEvent = (std::time::Instant, crossterm::event::Event);
