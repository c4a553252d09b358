//! Aliases for public names that were renamed after a release. They keep working, but are hidden
//! from the docs.
//!
//! An alias must be reachable at its old path. The aliases are therefore grouped by their old
//! parent module, which re-exports its group with a glob import. Code in this crate uses only the
//! current names.

pub(crate) mod commands;
mod methods;
pub(crate) mod modules;
pub(crate) mod moved;
pub(crate) mod types;
