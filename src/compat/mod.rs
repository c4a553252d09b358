//! Aliases for public names that were renamed after a release. They keep working, but are hidden
//! from the docs.
//!
//! An old path has to resolve in its old parent module, so each such parent has one glob re-export
//! of its section here. Code in this crate uses only the current names.

mod methods;
pub(crate) mod modules;
pub(crate) mod types;
