//! Protocol events that are deferred until a disk write is durable.
//!
//! A vote that is lost in a crash before it is sent never took effect. Votes are therefore reported
//! to the oracles (the property checkers) only once they are durable, which is also when they are
//! sent.
//!
//! A node queues an event with `defer`, and calls `emit_durable` whenever a disk write completes.

use std::collections::VecDeque;

use faultlab_sim::{CallId, Outbox, Protocol, ProtocolEvent, WriteId};

/// A queue of trace events, such as "this node voted", that are emitted only once the corresponding
/// disk write is durable. A crash discards the queued events.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(crate) struct DeferredEvents {
    /// The events, oldest first, each with the disk write that it waits for.
    waiting: VecDeque<(WriteId, ProtocolEvent)>,
}

impl DeferredEvents {
    /// Holds back `event` until the disk write `write_id` is durable.
    pub(crate) fn defer(&mut self, write_id: WriteId, event: ProtocolEvent) {
        self.waiting.push_back((write_id, event));
    }

    /// Returns whether `event` is still held back.
    pub(crate) fn contains(&self, event: &ProtocolEvent) -> bool {
        self.waiting.iter().any(|(_, deferred)| deferred == event)
    }

    /// Returns whether the commit or abort of `transaction` is still held back.
    pub(crate) fn contains_outcome(&self, transaction: CallId) -> bool {
        let ended = |commit| ProtocolEvent::TransactionEnded { transaction, commit };
        self.contains(&ended(true)) || self.contains(&ended(false))
    }

    /// Emits the commits and aborts that were waiting for a write up to `write_id`. Called after a
    /// restart, on the queue that the node had when it crashed: the disk may have kept a write
    /// whose completion the node never saw, and that outcome has then taken effect.
    pub(crate) fn note_outcomes<P: Protocol>(&self, write_id: WriteId, out: &mut Outbox<P>) {
        for (awaited, event) in &self.waiting {
            if *awaited <= write_id && matches!(event, ProtocolEvent::TransactionEnded { .. }) {
                out.note(event.clone());
            }
        }
    }

    /// Emits the events for all writes up to and including `write_id`.
    pub(crate) fn emit_durable<P: Protocol>(&mut self, write_id: WriteId, out: &mut Outbox<P>) {
        while let Some((_, event)) = self.waiting.pop_front_if(|(awaited, _)| *awaited <= write_id)
        {
            out.note(event);
        }
    }
}
