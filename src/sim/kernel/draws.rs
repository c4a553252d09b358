//! Which child of a message's `Identity` keys each random decision about that message.
//!
//! Two decisions of one fault need different children, or they would always agree. Different faults
//! may share a child, because a fault's ID is part of its `Purpose`. Changing a number changes runs.

/// A pong, or a rejection that the kernel sends in the protocol's place.
pub(super) const RESPONSE: u64 = 0;
/// The delay of a duplicate, up to 0.7.0.
pub(super) const FORMER_DUPLICATE_DELAY: u64 = 1;
pub(super) const LINK_DUPLICATES: u64 = 2;
pub(super) const LINK_REORDERS: u64 = 3;
/// The delay of a reordered message, up to 0.7.0.
pub(super) const FORMER_REORDER_DELAY: u64 = 4;
pub(super) const SEND_OMISSION: u64 = 5;
pub(super) const RECEIVE_OMISSION: u64 = 6;
pub(super) const GRAY_DROP: u64 = 7;
pub(super) const GRAY_DELAY: u64 = 8;
pub(super) const REPLAYS: u64 = 7;
pub(super) const REPLAYED_MESSAGE: u64 = 8;
pub(crate) const BUSY_RESPONSE: u64 = 9;
pub(super) const RESPONDS_WITH_ERROR: u64 = 9;
pub(super) const FLIPS_BIT: u64 = 9;
pub(super) const FLIPPED_BIT: u64 = 10;
