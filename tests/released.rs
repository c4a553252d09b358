//! Checks the commands, flags, exit codes and JSON fields that users' scripts rely on.
//!
//! `released/examples.rs` checks the library. It runs with the doctests.

#[path = "released/command.rs"]
mod command;
#[path = "released/fields.rs"]
mod fields;
