//! Ownership of message and timer handles. Each handle has a single owner and is released when that
//! owner is discarded.
//!
//! The protocol host (`self.program`) stores the protocol's messages and timers, and the kernel
//! holds only handles to them. Handles are plain indexes with no `Drop`, so the kernel must release
//! or copy them explicitly.

use super::HostEffect;
use crate::kernel::Kernel;
use crate::kernel::schedule::pending_event::{Payload, PendingEvent};
use crate::model::work_queue::Worker;

impl Kernel {
    /// Releases the payload of a message that will not be delivered.
    pub(crate) fn discard_payload(&mut self, payload: Payload) {
        if let Payload::Peer(handle) = payload {
            self.program.discard(handle);
        }
    }

    /// Frees the message or timer key that a queued event refers to, when the event is canceled.
    pub(crate) fn discard(&mut self, pending: &PendingEvent) {
        match pending {
            PendingEvent::Deliver(envelope) => self.discard_payload(envelope.payload),
            PendingEvent::Timer { timer, .. } => self.program.release_timer_key(*timer),
            _ => {}
        }
    }

    /// Discards an effect that will not be applied, and frees the message, timer handle or disk
    /// write that it refers to.
    pub(crate) fn discard_effect(&mut self, effect: &HostEffect) {
        match *effect {
            HostEffect::Send { handle, .. } => self.program.discard(handle),
            HostEffect::Arm { timer, .. } | HostEffect::Disarm(timer) => {
                self.program.release_timer_key(timer);
            }
            HostEffect::Save => self.program.discard_write(),
            HostEffect::Answer { .. }
            | HostEffect::Note(_)
            | HostEffect::Placeholder
            | HostEffect::Trace(_) => {}
        }
    }

    /// Copies a payload, allocating a new handle if it has one.
    pub(crate) fn copy_payload(&mut self, payload: Payload) -> Payload {
        match payload {
            Payload::Peer(handle) => Payload::Peer(self.program.copy(handle)),
            other => other,
        }
    }

    /// Call after cloning a queued event. Replaces the clone's message or timer handle with a new
    /// copy, because each handle must have a single owner.
    pub(crate) fn duplicate_handles(&mut self, pending: &mut PendingEvent) {
        match pending {
            PendingEvent::Deliver(envelope) => {
                envelope.payload = self.copy_payload(envelope.payload);
            }
            PendingEvent::Timer { timer, .. } => *timer = self.program.copy_key(*timer),
            _ => {}
        }
    }

    /// Checks for leaks: returns whether the number of stored messages and timer keys equals the
    /// number of handles to them that the kernel still holds.
    pub(crate) fn has_no_leaked_handles(&self) -> bool {
        let is_from_peer = |payload: &Payload| matches!(payload, Payload::Peer(_));
        let has_handle = |pending: &&PendingEvent| match pending {
            PendingEvent::Deliver(envelope) => is_from_peer(&envelope.payload),
            other => matches!(other, PendingEvent::Timer { .. }),
        };
        let mut handles = self.pending().map(|(_, pending)| pending).filter(has_handle).count();
        if let Some(director) = &self.director {
            handles += director.held().filter(|envelope| is_from_peer(&envelope.payload)).count();
        }
        for node in &self.nodes {
            let waiting = node.inbox.iter().chain(node.workers.iter().flat_map(Worker::iter));
            handles += waiting.filter(has_handle).count() + node.replay_history.len();
            handles += node
                .held_messages
                .iter()
                .filter(|held| is_from_peer(&held.envelope.payload))
                .count();
        }
        handles == self.program.handle_count()
    }
}
