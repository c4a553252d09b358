//! The fault taxonomy, and the translation of fault specifications into plans of fault primitives.
//!
//! `FAULTS` lists the failure classes with their standard names and descriptions.
//!
//! Non-goals: applying faults and checking correctness. A plan is only data, which `sim` executes,
//! and the oracles check the outcome.
//!
//! CONTRIBUTING.md says how to add a fault.

pub mod classes;
pub mod describe;
mod display_names;
pub mod random_schedule;
mod scripted;
pub mod spec;
pub mod target;
mod taxonomy_types;
#[cfg(test)]
mod tests;
mod to_primitives;
mod validate;

pub use describe::{class, label, variant};
pub use display_names::{CATALOGUE_CAPTION, table_order};
pub use spec::{Change, Cut, Effect, FaultSpec, Shift};
pub use target::Target;
pub use taxonomy_types::{Class, TargetKind, Variant};
pub use to_primitives::plan;
pub use validate::{InvalidFault, check};

/// The fault catalogue: the nine failure classes, in the order of their keyboard shortcuts 1 to 9.
/// Silent corruption and configuration faults are two extra entries. Each of those two shares the
/// shortcut of the entry before it.
pub static FAULTS: [&Class; 11] = [
    &classes::crash_stop::CRASH_STOP,
    &classes::crash_recovery::CRASH_RECOVERY,
    &classes::omission::OMISSION,
    &classes::timing::TIMING,
    &classes::gray::GRAY,
    &classes::byzantine::BYZANTINE,
    &classes::silent_corruption::SILENT_CORRUPTION,
    &classes::correlated::CORRELATED,
    &classes::partition::PARTITION,
    &classes::overload::OVERLOAD,
    &classes::configuration::CONFIGURATION,
];
