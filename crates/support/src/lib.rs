//! Three small helpers that the other crates share, and that are no part of the simulation.
//!
//! [`english`] formats plurals, numbers and lists, [`invariant!`] is an assertion for tests and
//! debug builds, and [`share()`] shortens a long test. You can skip this crate.

#![cfg_attr(not(test), deny(clippy::disallowed_names))]

pub mod english;
mod share;

pub use share::share;

/// Whether [`invariant!`] checks its condition.
///
/// The test profiles turn debug assertions off, because the standard library's own slow every build
/// and test down. They turn them on for this crate alone, so an invariant is checked whichever
/// crate's test reaches it.
pub const CHECKS_INVARIANTS: bool = cfg!(debug_assertions);

/// Like `debug_assert!`, but also checked in every test.
#[macro_export]
macro_rules! invariant {
    ($($condition:tt)*) => {
        if $crate::CHECKS_INVARIANTS {
            assert!($($condition)*);
        }
    };
}
