//! Collections for state that changes on every event and is cloned on every snapshot.
//!
//! A persistent collection makes cloning cheap but every update expensive. Nearly all updates touch
//! the newest entries, so the chunked list and the snapshot map store those unshared and share only
//! the rest. The slab and the hash table are for small data and are cloned in full.
//!
//! The small map exists to keep the build short, and is used throughout faultlab.
//!
//! Non-goals: iterating over a table in hash order.

mod chunked_list;
mod hash_table;
mod slab;
mod small_map;
mod snapshot_map;

pub use chunked_list::ChunkedList;
pub use hash_table::Table;
pub(crate) use slab::Slab;
pub use small_map::SmallMap;
pub use snapshot_map::SnapshotMap;
