//! The faults active on one node. Each applied primitive is stored until its fault heals.
//!
//! A *primitive* is one change that a fault makes, such as a slowdown. In every struct here,
//! `fault` identifies the fault, so that healing can remove the entry. `applied` is the trace
//! record that applied the primitive, which later records cite as their cause.

use super::misconfiguration::Setting;
use super::stale_or_wrong_reads::GrayReadState;
use crate::address::Address;
use crate::injection::fault_primitive::{
    Content, CorruptionSite, Direction, DiskFault, FaultId, FaultPrimitive, Lie,
};
use crate::kernel::draws;
use crate::model::node_runtime_state::{CrashDurability, ProcessState};
use crate::protocol::service_events::Rejection;
use crate::protocol::signatures::ByzantineSigner;
use crate::rng::{Identity, KeyedRng, Purpose};
use crate::time::{Rate, Span};
use crate::trace::EventId;

/// An active fault that drops a fraction of a node's outgoing or incoming messages.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Omission {
    pub fault: FaultId,
    pub applied: EventId,
    pub direction: Direction,
    pub rate: Rate,
}

/// An active fault that adds processing time to each event.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ActiveSlowdown {
    pub fault: FaultId,
    pub applied: EventId,
    pub extra_time: Span,
}

/// An active fault that changes which writes a disk keeps in a crash. If there are several, the one
/// that loses the most data applies.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ActiveDurabilityFault {
    pub fault: FaultId,
    pub applied: EventId,
    pub durability: CrashDurability,
}

/// An active fault on disk writes. Delays from several faults add up.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ActiveWriteFault {
    pub fault: FaultId,
    pub applied: EventId,
    pub kind: DiskFault,
}

/// An active clock drift. Drifts from several faults add up.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ActiveDrift {
    pub fault: FaultId,
    pub applied: EventId,
    pub ppm: i32,
}

/// An active fault that drops or delays a fraction of client requests.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ActiveGrayFault {
    pub fault: FaultId,
    pub applied: EventId,
    pub rate: Rate,
    /// Delay before an affected request is handled. Zero drops the request.
    pub delay: Span,
}

/// An active fault that rejects a fraction of a service's requests.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ActiveRejection {
    pub fault: FaultId,
    pub applied: EventId,
    pub rate: Rate,
    pub kind: Rejection,
}

/// An active fault that returns stale or wrong values for a fraction of the keys.
#[derive(Clone, Debug)]
pub(crate) struct ActiveContentFault {
    pub fault: FaultId,
    pub applied: EventId,
    pub key_fraction: Rate,
    pub content: Content,
    pub cache: GrayReadState,
}

/// An active fault that lets messages leave before preceding writes are durable.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ActiveEarlySend {
    pub fault: FaultId,
    pub applied: EventId,
}

/// An active fault that pauses or crashes a node.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ActiveProcessFault {
    pub fault: FaultId,
    pub applied: EventId,
    pub state: ProcessState,
}

/// An active fault that overrides an on/off protocol setting on one node.
#[derive(Clone, Debug)]
pub(crate) struct SwitchOverride {
    pub fault: FaultId,
    pub applied: EventId,
    /// The setting's name, or `None` for the protocol's first setting.
    pub switch: Option<String>,
    /// The new value, or `None` to invert the current one.
    pub on: Option<bool>,
}

impl SwitchOverride {
    /// Finds the setting that this fault names in `switches`, and overrides its value. If the fault
    /// names no setting, the first one is overridden.
    pub(crate) fn apply(&self, switches: Vec<(&'static str, &mut bool)>) {
        let is_meant = |name| self.switch.as_ref().is_none_or(|switch| switch == name);
        if let Some((_, value)) = switches.into_iter().find(|(name, _)| is_meant(*name)) {
            *value = self.on.unwrap_or(!*value);
        }
    }
}

/// An active misconfiguration.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ActiveMisconfig {
    pub fault: FaultId,
    pub applied: EventId,
    pub setting: Setting,
}

/// An active Byzantine fault.
#[derive(Clone, Debug)]
pub(crate) struct ActiveByzantineFault {
    pub fault: FaultId,
    pub applied: EventId,
    /// The Byzantine behavior, with all node selectors resolved.
    pub behavior: Lie,
    /// Creates signatures for this Byzantine node and for the nodes that it colludes with.
    pub signer: ByzantineSigner,
}

impl ActiveByzantineFault {
    /// Returns whether this fault alters messages sent to `receiver`.
    pub(crate) fn alters_messages_to(&self, receiver: Address) -> bool {
        match &self.behavior {
            // Without a target, the node forges its messages to everyone.
            Lie::Forge { to: None, .. } => true,
            Lie::Forge { to: Some(target), .. } => target.members().contains(&receiver),
            _ => false,
        }
    }
}

/// An active fault that flips bits in a fraction of a node's outgoing messages.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ActiveBitFlips {
    pub fault: FaultId,
    pub applied: EventId,
    pub site: CorruptionSite,
    pub rate: Rate,
}

impl ActiveBitFlips {
    /// Returns whether a checksum detects the flips. It does for flips in transit, but a faulty CPU
    /// flips bits before the checksum is computed.
    pub(crate) fn is_detectable(&self) -> bool {
        self.site == CorruptionSite::Transit
    }
}

/// All faults active on one node.
#[derive(Clone, Debug, Default)]
pub(crate) struct ActiveFaults {
    pub omissions: Vec<Omission>,
    pub slowdowns: Vec<ActiveSlowdown>,
    pub gray_faults: Vec<ActiveGrayFault>,
    pub rejections: Vec<ActiveRejection>,
    pub content_faults: Vec<ActiveContentFault>,
    pub early_sends: Vec<ActiveEarlySend>,
    pub settings: Vec<ActiveMisconfig>,
    pub switch_overrides: Vec<SwitchOverride>,
    pub process_faults: Vec<ActiveProcessFault>,
    pub durability_faults: Vec<ActiveDurabilityFault>,
    pub write_faults: Vec<ActiveWriteFault>,
    pub drifts: Vec<ActiveDrift>,
    pub byzantine_faults: Vec<ActiveByzantineFault>,
    pub flips: Vec<ActiveBitFlips>,
}

impl ActiveFaults {
    /// Records a simple fault primitive, such as message omission or clock drift, as active on this
    /// node. Primitives that need more than bookkeeping are ignored here, because the kernel
    /// applies them itself.
    pub(crate) fn add(&mut self, fault: FaultId, applied: EventId, primitive: &FaultPrimitive) {
        match *primitive {
            FaultPrimitive::OverrideSwitch { ref switch, on, .. } => {
                let switch = switch.clone();
                self.switch_overrides.push(SwitchOverride { fault, applied, switch, on });
            }
            FaultPrimitive::Omit { direction, rate, .. } => {
                self.omissions.push(Omission { fault, applied, direction, rate });
            }
            FaultPrimitive::Disk { durability, .. } => {
                self.durability_faults.push(ActiveDurabilityFault { fault, applied, durability });
            }
            FaultPrimitive::Write { fault: trouble, .. } => {
                self.write_faults.push(ActiveWriteFault { fault, applied, kind: trouble });
            }
            FaultPrimitive::Clock { drift_ppm: ppm, .. } => {
                self.drifts.push(ActiveDrift { fault, applied, ppm });
            }
            FaultPrimitive::Service { time, .. } => {
                self.slowdowns.push(ActiveSlowdown { fault, applied, extra_time: time });
            }
            FaultPrimitive::Gray { rate, delay, .. } => {
                // A fault has at most one dropping entry and one delaying entry, so a later stage
                // replaces the earlier one of its kind.
                let drops = |delay: Span| delay == Span::ZERO;
                self.gray_faults
                    .retain(|old| old.fault != fault || drops(old.delay) != drops(delay));
                self.gray_faults.push(ActiveGrayFault { fault, applied, rate, delay });
            }
            FaultPrimitive::Reject { rate, rejection, .. } => {
                self.rejections.push(ActiveRejection { fault, applied, rate, kind: rejection });
            }
            FaultPrimitive::Content { keys, content, .. } => {
                let cache = GrayReadState::default();
                self.content_faults.push(ActiveContentFault {
                    fault,
                    applied,
                    key_fraction: keys,
                    content,
                    cache,
                });
            }
            FaultPrimitive::Setting { setting, .. } => {
                self.settings.push(ActiveMisconfig { fault, applied, setting });
            }
            FaultPrimitive::ReplyBeforeFsync { .. } => {
                self.early_sends.push(ActiveEarlySend { fault, applied });
            }
            _ => {}
        }
    }

    /// Returns the active durability fault that loses the most data in a crash. It takes precedence
    /// over milder ones.
    pub(crate) fn worst_durability(&self) -> Option<&ActiveDurabilityFault> {
        self.durability_faults.iter().max_by_key(|active| active.durability)
    }

    /// Removes a healed fault's simple effects, such as omissions and slowdowns, from this node.
    /// The kernel removes crashes, pauses, durability changes, Byzantine behavior and bit flips
    /// itself, because they need further cleanup.
    pub(crate) fn remove_fault(&mut self, fault: FaultId) {
        self.omissions.retain(|active| active.fault != fault);
        self.slowdowns.retain(|active| active.fault != fault);
        self.write_faults.retain(|active| active.fault != fault);
        self.drifts.retain(|active| active.fault != fault);
        self.gray_faults.retain(|active| active.fault != fault);
        self.rejections.retain(|active| active.fault != fault);
        self.content_faults.retain(|active| active.fault != fault);
        self.early_sends.retain(|active| active.fault != fault);
        self.settings.retain(|active| active.fault != fault);
        self.switch_overrides.retain(|active| active.fault != fault);
    }

    /// Returns the IDs of the active faults, possibly with duplicates.
    pub(crate) fn fault_ids(&self) -> Vec<FaultId> {
        let mut faults: Vec<FaultId> =
            self.process_faults.iter().map(|active| active.fault).collect();
        faults.extend(self.omissions.iter().map(|active| active.fault));
        faults.extend(self.slowdowns.iter().map(|active| active.fault));
        faults.extend(self.durability_faults.iter().map(|active| active.fault));
        faults.extend(self.write_faults.iter().map(|active| active.fault));
        faults.extend(self.drifts.iter().map(|active| active.fault));
        faults.extend(self.gray_faults.iter().map(|active| active.fault));
        faults.extend(self.rejections.iter().map(|active| active.fault));
        faults.extend(self.content_faults.iter().map(|active| active.fault));
        faults.extend(self.early_sends.iter().map(|active| active.fault));
        faults.extend(self.settings.iter().map(|active| active.fault));
        faults.extend(self.switch_overrides.iter().map(|active| active.fault));
        faults.extend(self.byzantine_faults.iter().map(|active| active.fault));
        faults.extend(self.flips.iter().map(|active| active.fault));
        faults
    }

    /// Returns the process state that the active faults impose. Down overrides paused, which
    /// overrides up.
    pub(crate) fn process_state(&self) -> ProcessState {
        self.process_faults.iter().map(|active| active.state).max().unwrap_or_default()
    }

    /// Returns the total clock drift from all active faults.
    pub(crate) fn drift_ppm(&self) -> i32 {
        self.drifts.iter().fold(0, |sum, active| sum.saturating_add(active.ppm))
    }

    /// Returns the processing time `base` plus any delay added by faults.
    pub(crate) fn processing_time(&self, base: Span) -> Span {
        self.slowdowns.iter().fold(base, |sum, active| sum + active.extra_time)
    }

    /// Returns the write latency `base` plus any delay added by faults.
    pub(crate) fn write_latency(&self, base: Span) -> Span {
        self.write_faults.iter().fold(base, |sum, active| match active.kind {
            DiskFault::Slow(by) => sum + by,
            DiskFault::Hangs | DiskFault::Full => sum,
        })
    }

    /// Returns the trace event that applied the newest fault on disk writes.
    pub(crate) fn latest_write_fault(&self) -> Option<EventId> {
        self.write_faults.last().map(|active| active.applied)
    }

    /// Returns whether the node is Byzantine or flips bits in what it sends.
    pub(crate) fn may_alter_messages(&self) -> bool {
        !self.byzantine_faults.is_empty() || !self.flips.is_empty()
    }

    /// Returns whether the disk has stopped completing writes.
    pub(crate) fn is_disk_hung(&self) -> bool {
        self.write_faults.iter().any(|active| active.kind == DiskFault::Hangs)
    }

    /// Returns whether no fault slows the node's processing or disk writes.
    pub(crate) fn has_no_slowdown(&self) -> bool {
        self.slowdowns.is_empty() && self.write_faults.is_empty()
    }

    /// Returns the timer duration `wait`, scaled by any misconfiguration.
    pub(crate) fn scale_timer(&self, wait: Span) -> Span {
        self.settings.iter().fold(wait, |wait, active| match active.setting {
            Setting::Timers { factor } => Span(wait.0.saturating_mul(u64::from(factor))),
            _ => wait,
        })
    }

    /// Returns how long acknowledged writes stay in the disk's volatile cache, and the fault event
    /// responsible. `None` if they are durable when acknowledged.
    pub(crate) fn flush_delay(&self) -> Option<(Span, EventId)> {
        let caches = self.settings.iter().filter_map(|active| match active.setting {
            Setting::Flush { after } => Some((after, active.applied)),
            _ => None,
        });
        caches.max()
    }

    /// Returns the fault that drops this message, if any.
    #[inline]
    pub(crate) fn omission_fault(
        &self,
        direction: Direction,
        identity: Identity,
        rng: KeyedRng,
    ) -> Option<(FaultId, EventId)> {
        if self.omissions.is_empty() {
            return None;
        }
        let key = identity.child(match direction {
            Direction::Send => draws::SEND_OMISSION,
            Direction::Receive => draws::RECEIVE_OMISSION,
        });
        let omission = self.omissions.iter().find(|active| {
            active.direction == direction
                && rng.hits(key, Purpose::Fault(active.fault.0), active.rate)
        })?;
        Some((omission.fault, omission.applied))
    }

    /// Returns the Byzantine fault that withholds messages from `to`, if any.
    #[inline]
    pub(crate) fn withholding_fault(&self, to: Address) -> Option<(FaultId, EventId)> {
        let withholds = |active: &&ActiveByzantineFault| match &active.behavior {
            Lie::Withhold { from } => from.members().contains(&to),
            _ => false,
        };
        self.byzantine_faults.iter().find(withholds).map(|active| (active.fault, active.applied))
    }
}
