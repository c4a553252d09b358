//! Presenting and rehearsing talks.

mod caption;
mod comparison_table;
#[cfg(feature = "terminal")]
pub(crate) mod notes_window_commands;
pub mod presenter;
pub(crate) mod variant_runs;
