//! Holds back the report of a certificate or decision until the replica's own vote is durable.
//!
//! A BFT replica counts its own vote at once, but sends it only after the fsync. A crash in between
//! undoes the vote, and with it any decision that rested on it. Nobody has seen that decision,
//! because its messages and responses waited for the disk too. So it must not reach the trace.

use faultlab_sim::{Outbox, Protocol, ProtocolEvent, WriteId};

use super::defer_until_durable::DeferredEvents;

/// A replica's latest vote while it is not durable, and the events that wait for it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(crate) struct OwnVote {
    unsynced: Option<WriteId>,
    events: DeferredEvents,
}

impl OwnVote {
    /// Notes that the disk write `write_id` holds a vote.
    pub(crate) const fn cast(&mut self, write_id: WriteId) {
        self.unsynced = Some(write_id);
    }

    /// Reports `event` as soon as all votes so far are durable.
    pub(crate) fn report<P: Protocol>(&mut self, event: ProtocolEvent, out: &mut Outbox<P>) {
        let Some(write_id) = self.unsynced else { return out.note(event) };
        self.events.defer(write_id, event);
        out.skip_note();
    }

    /// Reports the events that waited for writes up to `write_id`.
    pub(crate) fn on_saved<P: Protocol>(&mut self, write_id: WriteId, out: &mut Outbox<P>) {
        self.unsynced.take_if(|unsynced| *unsynced <= write_id);
        self.events.emit_durable(write_id, out);
    }

    /// Like `on_saved`, for the writes that have survived a crash without being acknowledged.
    pub(crate) fn report_kept<P: Protocol>(&self, write_id: WriteId, out: &mut Outbox<P>) {
        self.clone().on_saved(write_id, out);
    }
}
