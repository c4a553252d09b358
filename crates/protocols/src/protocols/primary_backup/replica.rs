//! The replica role: applying the primary's updates, fencing, and competing for the lease.
//!
//! Each lease has a number, its *epoch*. A replica's *fence* is the highest epoch that it has seen.
//! With fencing on, it rejects messages from lower ones. `State::primary_state` is set while the
//! replica is itself the primary.
//!
//! `out.react` and `out.ignore` only tell the UI what the node did with the event. `out.note` and
//! `out.decide` add records to the trace.

use faultlab_sim::{Address, DecisionKind, ProtocolEvent, Reaction, Reason, WriteId};

use super::message::{Message, Version};
use super::{Delta, Step, Timer};
use crate::protocols::common::kv_store::Store;

impl Step<'_> {
    /// Sends a request to acquire or renew the lease.
    pub(super) fn request_lease(&mut self) {
        let lock_server = self.protocol.spec.lock;
        let now = self.out.now();
        if let Some(primary) = &self.state.primary_state {
            self.out.send(lock_server, Message::Renew { epoch: primary.epoch, at: now });
            self.out.arm(Timer::Ask, self.protocol.spec.renew..=self.protocol.spec.renew);
        } else {
            self.out.send(lock_server, Message::Acquire { at: now });
            self.out.arm(Timer::Ask, self.protocol.spec.poll.0.clone());
        }
    }

    /// Handles the lock server's rejection of a lease request or renewal: records the lease holder,
    /// and steps down if this node's lease has ended. A delayed rejection from an earlier epoch
    /// does not end a newer lease.
    pub(super) fn on_denied(&mut self, epoch: u64, holder: Option<Address>) {
        self.state.primary = holder;
        let is_holder = holder == Some(Address::Node(self.state.me));
        // `epoch` is the lock server's latest. This node's lease has ended if a later one has been
        // granted, or if the server no longer lists this node as the holder of the same one.
        let steps_down =
            self.state.primary_state.as_ref().is_some_and(|primary| {
                primary.epoch < epoch || (primary.epoch == epoch && !is_holder)
            });
        self.out.react(Reaction::NotesDenial { steps_down });
        if steps_down {
            self.step_down();
        }
    }

    /// Durably fences all epochs below `epoch` and sends the local state to the new primary.
    pub(super) fn on_fence(&mut self, from: Address, epoch: u64) {
        if self.is_fenced_off(epoch) {
            return self.reject_stale_primary(from, epoch);
        }
        self.advance_fence(epoch);
        self.state.primary = Some(from);

        let version = self.state.version;
        let store = self.state.store.clone();
        self.out.react(Reaction::Fences { epoch });
        self.out.send(from, Message::FenceReply { epoch, version, store });
    }

    /// Returns whether this replica must reject a primary's message from `epoch`.
    fn is_fenced_off(&self, epoch: u64) -> bool {
        self.protocol.spec.fencing && epoch < self.state.fence
    }

    fn reject_stale_primary(&mut self, from: Address, epoch: u64) {
        self.out.react(Reaction::Refuses { message_epoch: epoch, node_epoch: self.state.fence });
        self.out.note(ProtocolEvent::Contained { by: "fencing token", from });
        self.out.decide(DecisionKind::RejectsStaleLeader(from));
        self.out.send(from, Message::Closed { epoch: self.state.fence });
    }

    /// Durably raises the fence to `epoch`. A primary of an earlier epoch steps down.
    fn advance_fence(&mut self, epoch: u64) {
        if epoch > self.state.fence {
            self.state.fence = epoch;
            self.out.save(Delta::Fence(epoch));
        }
        if self.state.primary_state.as_ref().is_some_and(|primary| primary.epoch < epoch) {
            self.step_down();
        }
    }

    /// Applies an update from a primary. With fencing, an update from an older epoch is rejected.
    /// Without fencing, an update from any other epoch is applied, even if that epoch is older.
    pub(super) fn on_update(&mut self, from: Address, version: Version, store: Store) {
        if self.is_fenced_off(version.epoch) {
            return self.reject_stale_primary(from, version.epoch);
        }
        if self.protocol.spec.fencing {
            self.advance_fence(version.epoch);
        }
        self.state.primary = Some(from);

        let current = self.state.version;
        let applies = if self.protocol.spec.fencing {
            version > current
        } else {
            version.epoch != current.epoch || version.number > current.number
        };
        self.out.react(Reaction::Stores { is_newer: applies });
        if applies {
            // This happens only with fencing off: a stale primary overwrites newer data.
            if version.epoch < current.epoch {
                self.out.decide(DecisionKind::AcceptsStalePrimary {
                    primary: from,
                    primary_epoch: version.epoch,
                    data_epoch: current.epoch,
                });
            }
            self.install_snapshot(version, store);
        }

        // Acknowledge the version that this replica now holds, even if it is newer than the update.
        // An ack for one version also covers all older versions of the same epoch.
        if self.state.version.epoch == version.epoch {
            self.out.send(from, Message::Ack { version: self.state.version });
        }
    }

    /// Replaces this replica's data, in memory and on disk.
    pub(super) fn install_snapshot(&mut self, version: Version, store: Store) -> WriteId {
        self.out.note(ProtocolEvent::Stored { epoch: version.epoch });
        self.state.version = version;
        self.state.store = store;
        self.out.save(Delta::State(version, self.state.store.clone()))
    }

    /// Answers a primary's check that it is still current: confirms unless this replica has seen a
    /// higher epoch. With fencing off, always confirms.
    pub(super) fn on_confirm(&mut self, from: Address, epoch: u64, round: u64) {
        if self.is_fenced_off(epoch) {
            return self.reject_stale_primary(from, epoch);
        }
        self.out.react(Reaction::ConfirmsPrimary);
        self.out.send(from, Message::Confirmed { epoch, round });
    }

    /// Steps down if another replica reports a higher epoch.
    pub(super) fn on_epoch_rejected(&mut self, epoch: u64) {
        if self.state.primary_state.as_ref().is_some_and(|primary| primary.epoch < epoch) {
            self.out.react(Reaction::NotesDenial { steps_down: true });
            self.step_down();
        } else {
            self.out.ignore(Reason::Known);
        }
    }
}
