//! Silent data corruption, and the checksums and scrubbing that detect it.
//!
//! A checksum detects changes made after it was computed: in transit, or on disk when the data is
//! read. It does not detect a wrong computation or corrupted memory. A scrubber reads disks in the
//! background and repairs checksum failures from a mirror.

use std::ops::RangeInclusive;

use super::active_on_node::{ActiveBitFlips, ActiveProcessFault};
use super::disk_writes::{FSYNC, WATCHDOG};
use crate::address::Address;
use crate::client::Outcome;
use crate::injection::fault_primitive::{CorruptionSite, FaultId};
use crate::kernel::host::MessageHandle;
use crate::kernel::schedule::pending_event::PendingEvent;
use crate::kernel::{Kernel, draws};
use crate::model::node_runtime_state::ProcessState;
use crate::model::work_queue::INBOX_FIRST;
use crate::protocol::trace_events::ProtocolEvent;
use crate::rng::{Identity, Purpose, mix};
use crate::time::{Rate, Span};
use crate::trace::{CausalParent, Causes, EventId, EventKind, TraceSink};

/// Time that the scrubber takes to read a whole disk.
pub(crate) const SCRUB_ROUND: Span = Span::secs(1);
/// Name of the on/off setting that enables checksums.
pub const CHECKSUM: &str = "checksum";
/// Name of the on/off setting that enables the disk scrubber.
pub const SCRUB: &str = "scrub";

/// The range of the random number from which a protocol or disk picks the bit to flip. Changing
/// the bounds would change recorded runs.
const BIT_SELECTORS: RangeInclusive<u64> = 0..=u64::MAX - 1;
/// The bits of a read value that a faulty CPU may flip.
const VALUE_BITS: RangeInclusive<u64> = 0..=31;

/// On/off settings for the fault-tolerance mechanisms built into the kernel.
#[derive(Clone, Copy, Debug, Default)]
#[expect(clippy::struct_excessive_bools, reason = "each is a switch of its own")]
pub(crate) struct Safeguards {
    pub checksum: bool,
    pub scrub: bool,
    /// Whether a node crashes itself when its disk stops responding.
    pub watchdog: bool,
    /// Whether a resumed node handles expired timers before queued messages.
    pub timers_first: bool,
    /// Whether a write is confirmed at once, while it is still in the operating system's cache.
    pub skips_fsync: bool,
}

impl Kernel {
    /// Activates a corruption fault on a node. In memory or on disk, one bit flips immediately. In
    /// transit or in a faulty CPU (`Core`), bits flip later, in the fraction `rate` of sent
    /// messages.
    pub(super) fn apply_corruption(
        &mut self,
        who: Address,
        fault: FaultId,
        applied: EventId,
        site: CorruptionSite,
        rate: Rate,
        sink: &mut TraceSink,
    ) {
        let node = &mut self.nodes[who.index()];
        let identity = Identity(mix(u64::from(fault.0))).child(who.index() as u64);
        let bit = self.rng.number(identity, Purpose::Fault(fault.0), &BIT_SELECTORS);
        let flipped = match site {
            CorruptionSite::Memory if node.process_state == ProcessState::Down => false,
            CorruptionSite::Memory => self.program.flip_state(who.index(), bit),
            CorruptionSite::Disk => self.program.disk_mut(who.index()).flip_at(self.now, bit),
            CorruptionSite::Transit | CorruptionSite::Core => {
                node.faults.flips.push(ActiveBitFlips { fault, applied, site, rate });
                return;
            }
        };
        if !flipped {
            return; // there was nothing to flip
        }
        let because = || Causes::from_slice(&[CausalParent::Of(applied)]);
        let id = self.emit(sink, Some(who), because, EventKind::Corrupted { site });
        self.plan_search(who, id);
        let node = &mut self.nodes[who.index()];
        // `state_corrupted_by` tracks damage in memory, and `corrupted_by` damage on disk.
        if site == CorruptionSite::Memory {
            node.state_corrupted_by = Some(id);
        } else {
            node.corrupted_by = Some((fault, id));
            if self.safeguards.scrub {
                self.queue.push(self.now + SCRUB_ROUND, PendingEvent::Scrub { node: who });
            }
        }
    }

    /// Flips bits in an outgoing message if the sender has a faulty CPU or corrupts messages in
    /// transit. Returns the last fault that flipped a bit.
    pub(crate) fn corrupt_message(
        &mut self,
        me: Address,
        handle: MessageHandle,
        identity: Identity,
    ) -> Option<ActiveBitFlips> {
        let mut flipped_by = None;
        for flips in &self.nodes[me.index()].faults.flips {
            let purpose = Purpose::Fault(flips.fault.0);
            if !self.rng.hits(identity.child(draws::FLIPS_BIT), purpose, flips.rate) {
                continue;
            }
            let bit = self.rng.number(identity.child(draws::FLIPPED_BIT), purpose, &BIT_SELECTORS);
            if self.program.flip(handle, bit) {
                flipped_by = Some(*flips);
            }
        }
        flipped_by
    }

    /// Simulates a faulty CPU, which may flip a bit of the value in a read response. Returns the
    /// response and, if it was altered, the fault event responsible.
    pub(crate) fn corrupt_response(
        &self,
        me: Address,
        outcome: Outcome,
        identity: Identity,
    ) -> (Outcome, Option<EventId>) {
        let Outcome::Read(Some(value)) = outcome else { return (outcome, None) };
        for flips in &self.nodes[me.index()].faults.flips {
            let purpose = Purpose::Fault(flips.fault.0);
            if flips.site == CorruptionSite::Core
                && self.rng.hits(identity.child(draws::FLIPS_BIT), purpose, flips.rate)
            {
                let bit = self.rng.number(identity.child(draws::FLIPPED_BIT), purpose, &VALUE_BITS);
                return (Outcome::Read(Some(value ^ (1 << bit))), Some(flips.applied));
            }
        }
        (outcome, None)
    }

    /// Records that a receiver rejected a message because its checksum failed.
    pub(crate) fn reject_corrupted(
        &mut self,
        to: Address,
        from: Address,
        primitive: EventId,
        sink: &mut TraceSink,
    ) {
        let because = || Causes::from_slice(&[CausalParent::Of(primitive)]);
        let note = ProtocolEvent::Contained { by: CHECKSUM, from };
        self.emit(sink, Some(to), because, EventKind::Noted(note));
    }

    /// Reads a node's disk, and returns whether it can start from that. If a checksum detects
    /// corruption, the node stays down until the fault is healed.
    pub(super) fn check_disk_at_boot(&mut self, who: Address, sink: &mut TraceSink) -> bool {
        let node = &mut self.nodes[who.index()];
        if self.program.disk(who.index()).is_sound() {
            node.corrupted_by = None;
            return true;
        }
        let Some((fault, id)) = node.corrupted_by else { return true };
        if !self.safeguards.checksum {
            // Nothing detects the damage, so the node loads it into memory.
            node.state_corrupted_by = Some(id);
            return true;
        }
        node.faults.process_faults.push(ActiveProcessFault {
            fault,
            applied: id,
            state: ProcessState::Down,
        });
        let because = || Causes::from_slice(&[CausalParent::Of(id)]);
        let contained = ProtocolEvent::Contained { by: CHECKSUM, from: who };
        self.emit(sink, Some(who), because, EventKind::Noted(contained));
        false
    }

    /// Scrubs a node's disk and repairs any corruption.
    pub(crate) fn scrub(&mut self, who: Address, sink: &mut TraceSink) {
        let node = &mut self.nodes[who.index()];
        let disk = self.program.disk_mut(who.index());
        let Some((_, id)) = node.corrupted_by else { return };
        if !self.safeguards.scrub || disk.is_sound() {
            return;
        }
        disk.repair();
        node.corrupted_by = None;
        let because = || Causes::from_slice(&[CausalParent::Of(id)]);
        let contained = ProtocolEvent::Contained { by: SCRUB, from: who };
        self.emit(sink, Some(who), because, EventKind::Noted(contained));
    }

    /// Stops a healed fault's bit flips and repairs the disks that it corrupted.
    pub(super) fn heal_corruption(&mut self, fault: FaultId) {
        for (instance, node) in self.nodes.iter_mut().enumerate() {
            node.faults.flips.retain(|flips| flips.fault != fault);
            if node.corrupted_by.is_some_and(|(by, _)| by == fault) {
                self.program.disk_mut(instance).repair();
                node.corrupted_by = None;
            }
        }
    }

    /// Turns one of the kernel's built-in mechanisms, such as checksums or the disk watchdog, on or
    /// off by name. Returns whether the name is known.
    pub(crate) fn set_safeguard(&mut self, switch: &str, on: bool) -> bool {
        match switch {
            CHECKSUM => self.safeguards.checksum = on,
            SCRUB => self.switch_scrubber(on),
            FSYNC => self.safeguards.skips_fsync = !on,
            WATCHDOG => self.switch_watchdog(on),
            INBOX_FIRST => self.safeguards.timers_first = !on,
            _ => return false,
        }
        true
    }

    /// Turns the scrubber on or off. It also finds the corruption that is already on the disks.
    fn switch_scrubber(&mut self, on: bool) {
        self.safeguards.scrub = on;
        if !on {
            return;
        }
        for node in self.instance_addresses() {
            if self.nodes[node.index()].corrupted_by.is_some() {
                self.queue.push(self.now + SCRUB_ROUND, PendingEvent::Scrub { node });
            }
        }
    }
}
