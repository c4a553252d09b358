//! The replica role: applying the primary's updates, fencing, and competing for the lease.

use super::message::{Message, Version};
use super::{Delta, Step, Timer};
use crate::protocols::common::kv_store::Store;
use crate::sim::DecisionKind;
use crate::sim::{Address, ProtocolEvent, Reaction, Reason};

impl Step<'_> {
    /// Sends a request to acquire or renew the lease.
    pub(super) fn request_lease(&mut self) {
        let (lock, at) = (self.protocol.spec.lock, self.out.now());
        if let Some(lead) = &self.state.lead {
            self.out.send(lock, Message::Renew { epoch: lead.epoch, at });
            self.out.arm(Timer::Ask, self.protocol.spec.renew..=self.protocol.spec.renew);
        } else {
            self.out.send(lock, Message::Acquire { at });
            self.out.arm(Timer::Ask, self.protocol.spec.poll.0.clone());
        }
    }

    /// Handles the lock server's rejection of a lease request or renewal: records the lease holder,
    /// and steps down if this node's lease has ended. A delayed rejection from an earlier epoch
    /// does not end a newer lease.
    pub(super) fn on_denied(&mut self, epoch: u64, holder: Option<Address>) {
        self.state.primary = holder;
        let mine = holder == Some(Address::Node(self.state.me));
        let is_over = |lead: u64| lead < epoch || (lead == epoch && !mine);
        let steps_down = self.state.lead.as_ref().is_some_and(|lead| is_over(lead.epoch));
        self.out.react(Reaction::NotesDenial { steps_down });
        if steps_down {
            self.step_down();
        }
    }

    /// Durably fences all epochs below `epoch` and sends the local state to the new primary.
    pub(super) fn on_fence(&mut self, from: Address, epoch: u64) {
        if self.protocol.spec.fencing && self.reject_if_fenced(from, epoch) {
            return;
        }
        self.advance_fence(epoch);
        self.state.primary = Some(from);
        let (version, store) = (self.state.version, self.state.store.clone());
        self.out.react(Reaction::Fences { epoch });
        self.out.send(from, Message::Copy { epoch, version, store });
    }

    /// Rejects a primary's message if this replica has seen a higher epoch than `epoch`. Returns
    /// whether the message was rejected.
    fn reject_if_fenced(&mut self, from: Address, epoch: u64) -> bool {
        let closed = epoch < self.state.fence;
        if closed {
            self.out.react(Reaction::Refuses { theirs: epoch, own: self.state.fence });
            self.out.note(ProtocolEvent::Contained { by: "fencing token", from });
            self.out.decide(DecisionKind::RejectsStaleLeader(from));
            self.out.send(from, Message::Closed { epoch: self.state.fence });
        }
        closed
    }

    fn advance_fence(&mut self, epoch: u64) {
        if epoch > self.state.fence {
            self.state.fence = epoch;
            self.out.save(Delta::Fence(epoch));
        }
        if self.state.lead.as_ref().is_some_and(|lead| lead.epoch < epoch) {
            self.step_down();
        }
    }

    /// Applies an update from a primary. With fencing, an update from an older epoch is rejected.
    /// Without fencing, an update from any other epoch is applied, even if that epoch is older.
    pub(super) fn on_update(&mut self, from: Address, version: Version, store: Store) {
        let newer = if self.protocol.spec.fencing {
            if self.reject_if_fenced(from, version.epoch) {
                return;
            }
            self.advance_fence(version.epoch);
            version > self.state.version
        } else {
            version.epoch != self.state.version.epoch || version.number > self.state.version.number
        };
        self.state.primary = Some(from);
        self.out.react(Reaction::Stores { is_newer: newer });
        if newer {
            if version.epoch < self.state.version.epoch {
                let (theirs, own) = (version.epoch, self.state.version.epoch);
                self.out.decide(DecisionKind::AcceptsStalePrimary { old: from, theirs, own });
            }
            self.install_snapshot(version, store);
        }
        // Acknowledge the version that this replica now holds, even if it is newer than the update.
        // An ack for one version also covers all older versions of the same epoch.
        if self.state.version.epoch == version.epoch {
            self.out.send(from, Message::Ack { version: self.state.version });
        }
    }

    pub(super) fn install_snapshot(
        &mut self,
        version: Version,
        store: Store,
    ) -> crate::sim::WriteId {
        self.out.note(ProtocolEvent::Stored { epoch: version.epoch });
        self.state.version = version;
        self.state.store = store;
        self.out.save(Delta::State(version, self.state.store.clone()))
    }

    /// Answers a primary's check that it is still current: confirms unless this replica has seen a
    /// higher epoch. With fencing off, always confirms.
    pub(super) fn on_confirm(&mut self, from: Address, epoch: u64, round: u64) {
        if self.protocol.spec.fencing && self.reject_if_fenced(from, epoch) {
            return;
        }
        self.out.react(Reaction::ConfirmsPrimary);
        self.out.send(from, Message::Confirmed { epoch, round });
    }

    /// Steps down if another replica reports a higher epoch.
    pub(super) fn on_epoch_rejected(&mut self, epoch: u64) {
        if self.state.lead.as_ref().is_some_and(|lead| lead.epoch < epoch) {
            self.out.react(Reaction::NotesDenial { steps_down: true });
            self.step_down();
        } else {
            self.out.ignore(Reason::Known);
        }
    }
}
