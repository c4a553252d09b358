//! Collections for what changes at each event and is copied at each snapshot.
//!
//! A persistent collection makes the copy cheap and each change dear. Nearly all changes are to
//! what is newest, so `Chunks` and `Memo` keep the newest in plain memory and share only the rest.
//! `Slots` and `Table` hold what is small, and are copied whole.
//!
//! Absent on purpose: any way to go through a table in the order of its hashes.

mod chunks;
mod memo;
mod slots;
mod table;

pub use chunks::Chunks;
pub use memo::Memo;
pub use slots::Slots;
pub use table::Table;
