//! Matches each acknowledged write with the version that a node gave it.
//!
//! A response does not contain the version, so it is pieced together from three trace records:
//!
//! - `Called`: a client requests a write of a value.
//! - `ValueStored`: a node stores that value, with a version that it assigned itself.
//! - `Returned`: the client receives the acknowledgement, and `OpenWrites::observe` returns the
//!   write with its version.

use std::collections::BTreeMap;

use faultlab_sim::client::DELETED;
use faultlab_sim::{
    Address, ClientReport, EventId, EventKind, Instant, Op, Outcome, ProtocolEvent, Record,
    StoredVersion,
};

/// A timestamp and the node that assigned it. The highest version of a key wins.
pub(super) type Version = (u64, Address);

/// A version of a key, as one node stored it.
#[derive(Clone, Copy, Debug)]
pub(super) struct Stored {
    pub version: Version,
    /// False for a tombstone.
    pub has_value: bool,
    pub at: Instant,
    pub event: EventId,
}

impl Stored {
    /// The state of a key that a node does not have. Its version is lower than any real one.
    pub(crate) const NOTHING: Stored = Stored {
        version: (0, Address::Node(0)),
        has_value: false,
        at: Instant::ZERO,
        event: EventId(0),
    };

    pub(crate) const fn new(stored: &StoredVersion, record: &Record) -> Stored {
        let has_value = stored.value != DELETED;
        Stored { version: stored.version, has_value, at: record.at, event: record.id }
    }
}

/// A write that its client knows to have succeeded.
pub(super) struct AcknowledgedWrite {
    pub key: u64,
    pub stored: Stored,
}

#[derive(Clone, Copy, Debug)]
struct OpenWrite {
    value: u64,
    /// Each attempt gets its own version, and the response does not say which it acknowledges. The
    /// client can rely on at least the oldest.
    oldest_attempt: Option<Stored>,
}

/// The writes that await their response.
#[derive(Clone, Debug, Default)]
pub(super) struct OpenWrites {
    /// Keyed by the key that is written and the ID of the request.
    writes: BTreeMap<(u64, u64), OpenWrite>,
}

impl OpenWrites {
    /// Updates the open writes from `record`. Returns the write that it acknowledges, if any.
    pub(crate) fn observe(&mut self, record: &Record) -> Option<AcknowledgedWrite> {
        match &record.what {
            EventKind::Client(ClientReport::Called { call, op: Op::Write { key, value } }) => {
                let write = OpenWrite { value: *value, oldest_attempt: None };
                self.writes.insert((*key, call.key()), write);
            }
            EventKind::Noted(ProtocolEvent::ValueStored(stored)) => {
                self.record_stored(record, stored);
            }
            EventKind::Client(ClientReport::Returned { call, op, outcome }) => {
                let write = self.writes.remove(&(op.key(), call.key()))?;
                if *outcome == Outcome::Written {
                    return Some(AcknowledgedWrite {
                        key: op.key(),
                        stored: write.oldest_attempt?,
                    });
                }
            }
            EventKind::Client(ClientReport::Abandoned { call, op }) => {
                self.writes.remove(&(op.key(), call.key()));
            }
            _ => {}
        }
        None
    }

    /// If the node that stores a version also assigned it, matches it with the write of that value.
    fn record_stored(&mut self, record: &Record, stored: &StoredVersion) {
        let (_, writer) = stored.version;
        if record.who != Some(writer) {
            return;
        }
        // The range covers the open writes of this key, whatever their request ID.
        for (_, write) in self.writes.range_mut((stored.key, 0)..=(stored.key, u64::MAX)) {
            let is_oldest =
                write.oldest_attempt.is_none_or(|oldest| stored.version < oldest.version);
            if write.value == stored.value && is_oldest {
                write.oldest_attempt = Some(Stored::new(stored, record));
            }
        }
    }
}
