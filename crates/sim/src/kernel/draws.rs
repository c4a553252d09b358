//! Constants that keep the random decisions about one message independent of each other.
//!
//! A random draw is a pure function of the seed, an `Identity` and a `Purpose`. To make several
//! decisions about a message, the kernel derives a child of the message's identity for each:
//!
//! ```text
//! rng.hits(identity.child(draws::GRAY_DROP), Purpose::Fault(id), rate)
//! ```
//!
//! Two decisions of one fault need different numbers, or they would always agree. Different faults
//! may share a number, because a fault's ID is part of its `Purpose`. Changing a number changes
//! runs.

/// A pong, or a rejection that the kernel sends in the protocol's place.
pub(super) const RESPONSE: u64 = 0;
/// Whether a link fault duplicates the message.
pub(super) const LINK_DUPLICATES: u64 = 2;
/// Whether a link fault reorders the message.
pub(super) const LINK_REORDERS: u64 = 3;
/// Whether an omission fault drops the message at its sender.
pub(super) const SEND_OMISSION: u64 = 5;
/// Whether an omission fault drops the message at its receiver.
pub(super) const RECEIVE_OMISSION: u64 = 6;
/// Whether a gray failure drops the request.
pub(super) const GRAY_DROP: u64 = 7;
/// Whether a gray failure delays the request.
pub(super) const GRAY_DELAY: u64 = 8;
/// Whether a Byzantine sender also resends an old message.
pub(super) const REPLAYS: u64 = 7;
/// Which old message it resends.
pub(super) const REPLAYED_MESSAGE: u64 = 8;
/// The `Busy` response to a request that a node sheds.
pub(crate) const BUSY_RESPONSE: u64 = 9;
/// Whether a fault makes a service respond with an error.
pub(super) const RESPONDS_WITH_ERROR: u64 = 9;
/// Whether a corruption fault flips a bit.
pub(super) const FLIPS_BIT: u64 = 9;
/// Which bit it flips.
pub(super) const FLIPPED_BIT: u64 = 10;
