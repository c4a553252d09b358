//! Programs as somebody may have written them against the first release, and what scripts read of
//! the command line: they compile and say the same in every later one.
//!
//! **Never edit what stands here; only add to it.** Where one of these no longer compiles or holds,
//! the library has broken its word: give the old item back, and put the new one beside it.
//!
//! What is held are results that stay true when the engine becomes better or faster: what happened,
//! who leads, verdicts, names of fields. No digest, no number of moves. An enum is matched without
//! a `_` only where its reader has to know each case, as the author of a protocol does; others may
//! grow. So may `Scenario` and what it is made of: programs begin with `Scenario::plain` or a text.
//! What is written out field by field here (`Setup`, `Moment`, `Listed`, `Shared`, `Trials`,
//! `Replay`) has just these fields for ever.

#[path = "released/command.rs"]
mod command;
#[path = "released/fields.rs"]
mod fields;
#[path = "released/files.rs"]
mod files;
#[path = "released/hidden_names.rs"]
mod hidden_names;
#[path = "released/lessons.rs"]
mod lessons;
#[expect(clippy::needless_for_each, reason = "a released program may not be edited")]
#[path = "released/protocol.rs"]
mod protocol;
#[path = "released/runs.rs"]
mod runs;
#[path = "released/screen.rs"]
mod screen;
#[path = "released/shared.rs"]
mod shared;
#[path = "released/sweeps.rs"]
mod sweeps;
#[path = "released/why.rs"]
mod why;
