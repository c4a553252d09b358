//! The faults active on one node. Each applied primitive is stored until its fault heals.

use super::gray_reads::Cache;
use super::rollout::Setting;
use crate::sim::address::Address;
use crate::sim::injection::fault_primitive::{
    Content, CorruptionSite, Direction, DiskFault, FaultId, FaultPrimitive, Lie,
};
use crate::sim::model::node::{CrashDurability, ProcessState};
use crate::sim::protocol::service_events::Rejection;
use crate::sim::protocol::signatures::ByzantineSigner;
use crate::sim::rng::{Identity, KeyedRng, Purpose};
use crate::sim::time::{Rate, Span};
use crate::sim::trace::EventId;

/// An active fault that drops a fraction of a node's outgoing or incoming messages.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Omission {
    pub fault: FaultId,
    pub pulled: EventId,
    pub way: Direction,
    pub rate: Rate,
}

/// An active fault that adds processing time to each event.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Slowness {
    pub fault: FaultId,
    pub pulled: EventId,
    pub time: Span,
}

/// An active fault that changes which writes a disk keeps in a crash. If there are several, the one
/// that loses the most data applies.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ActiveDurabilityFault {
    pub fault: FaultId,
    pub pulled: EventId,
    pub mood: CrashDurability,
}

/// An active fault on disk writes. Delays from several faults add up.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ActiveWriteFault {
    pub fault: FaultId,
    pub pulled: EventId,
    pub trouble: DiskFault,
}

/// An active clock drift. Drifts from several faults add up.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ActiveDrift {
    pub fault: FaultId,
    pub pulled: EventId,
    pub ppm: i32,
}

/// An active fault that drops or delays a fraction of client requests.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ActiveGrayFault {
    pub fault: FaultId,
    pub pulled: EventId,
    pub rate: Rate,
    /// Delay before an affected request is handled. Zero drops the request.
    pub delay: Span,
}

/// An active fault that rejects a fraction of a service's requests.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ActiveRejection {
    pub fault: FaultId,
    pub pulled: EventId,
    pub rate: Rate,
    pub how: Rejection,
}

/// An active fault that returns stale or wrong values for a fraction of the keys.
#[derive(Clone, Debug)]
pub(crate) struct ActiveContentFault {
    pub fault: FaultId,
    pub pulled: EventId,
    pub keys: Rate,
    pub content: Content,
    pub cache: Cache,
}

/// An active fault that lets messages leave before preceding writes are durable.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ActiveEarlySend {
    pub fault: FaultId,
    pub pulled: EventId,
}

/// An active fault that pauses or crashes a node.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ActiveProcessFault {
    pub fault: FaultId,
    pub pulled: EventId,
    pub life: ProcessState,
}

/// An active fault that overrides an on/off protocol setting on one node.
#[derive(Clone, Debug)]
pub(crate) struct SwitchOverride {
    pub fault: FaultId,
    pub pulled: EventId,
    pub switch: Option<String>,
    pub on: Option<bool>,
}

impl SwitchOverride {
    /// Overrides the setting that this fault names among `switches`, or the first one if it names
    /// none.
    pub fn apply(&self, switches: Vec<(&'static str, &mut bool)>) {
        let is_meant = |name| self.switch.as_ref().is_none_or(|switch| switch == name);
        if let Some((_, place)) = switches.into_iter().find(|(name, _)| is_meant(*name)) {
            *place = self.on.unwrap_or(!*place);
        }
    }
}

/// An active misconfiguration.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ActiveSetting {
    pub fault: FaultId,
    pub pulled: EventId,
    pub setting: Setting,
}

/// An active Byzantine fault.
#[derive(Clone, Debug)]
pub(crate) struct ActiveByzantineFault {
    pub fault: FaultId,
    pub pulled: EventId,
    /// The Byzantine behavior, with all node selectors resolved.
    pub lie: Lie,
    /// Signs on behalf of this node and the nodes that it colludes with.
    pub liar: ByzantineSigner,
}

impl ActiveByzantineFault {
    /// Returns whether this fault alters messages sent to `receiver`.
    pub fn tells(&self, who: Address) -> bool {
        match &self.lie {
            Lie::Tell { to: None, .. } => true,
            Lie::Tell { to: Some(target), .. } => target.members().contains(&who),
            _ => false,
        }
    }
}

/// An active fault that flips bits in a fraction of a node's outgoing messages.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Flips {
    pub fault: FaultId,
    pub pulled: EventId,
    pub spot: CorruptionSite,
    pub rate: Rate,
}

/// All faults active on one node.
#[derive(Clone, Debug, Default)]
pub(crate) struct ActiveFaults {
    pub omissions: Vec<Omission>,
    pub services: Vec<Slowness>,
    pub gray_faults: Vec<ActiveGrayFault>,
    pub rejections: Vec<ActiveRejection>,
    pub contents: Vec<ActiveContentFault>,
    pub early: Vec<ActiveEarlySend>,
    pub settings: Vec<ActiveSetting>,
    pub turns: Vec<SwitchOverride>,
    pub power: Vec<ActiveProcessFault>,
    pub durability_faults: Vec<ActiveDurabilityFault>,
    pub writes: Vec<ActiveWriteFault>,
    pub drifts: Vec<ActiveDrift>,
    pub lies: Vec<ActiveByzantineFault>,
    pub flips: Vec<Flips>,
}

impl ActiveFaults {
    /// Adds a fault primitive to this node's active faults if it needs no other handling, such as
    /// message omission or clock drift. Ignores the remaining primitives, which the kernel applies
    /// itself.
    pub fn take(&mut self, (fault, pulled): (FaultId, EventId), primitive: &FaultPrimitive) {
        match *primitive {
            FaultPrimitive::Turn { ref switch, on, .. } => {
                let switch = switch.clone();
                self.turns.push(SwitchOverride { fault, pulled, switch, on });
            }
            FaultPrimitive::Omit { way, rate, .. } => {
                self.omissions.push(Omission { fault, pulled, way, rate });
            }
            FaultPrimitive::Disk { mood, .. } => {
                self.durability_faults.push(ActiveDurabilityFault { fault, pulled, mood });
            }
            FaultPrimitive::Write { trouble, .. } => {
                self.writes.push(ActiveWriteFault { fault, pulled, trouble });
            }
            FaultPrimitive::Clock { drift_ppm: ppm, .. } => {
                self.drifts.push(ActiveDrift { fault, pulled, ppm });
            }
            FaultPrimitive::Service { time, .. } => {
                self.services.push(Slowness { fault, pulled, time });
            }
            FaultPrimitive::Gray { rate, delay, .. } => {
                let takes = |delay: Span| delay == Span::ZERO;
                self.gray_faults
                    .retain(|old| old.fault != fault || takes(old.delay) != takes(delay));
                self.gray_faults.push(ActiveGrayFault { fault, pulled, rate, delay });
            }
            FaultPrimitive::Reject { rate, how, .. } => {
                self.rejections.push(ActiveRejection { fault, pulled, rate, how });
            }
            FaultPrimitive::Content { keys, content, .. } => {
                let cache = Cache::default();
                self.contents.push(ActiveContentFault { fault, pulled, keys, content, cache });
            }
            FaultPrimitive::Setting { setting, .. } => {
                self.settings.push(ActiveSetting { fault, pulled, setting });
            }
            FaultPrimitive::Early { .. } => self.early.push(ActiveEarlySend { fault, pulled }),
            _ => {}
        }
    }

    /// Returns the active durability fault that loses the most data in a crash. It takes precedence
    /// over milder ones.
    pub fn worst_disk(&self) -> Option<&ActiveDurabilityFault> {
        self.durability_faults.iter().max_by_key(|hold| hold.mood)
    }

    /// Removes a healed fault from this node. Its crashes, pauses, durability changes, Byzantine
    /// behavior and bit flips are left for the kernel to remove, because they need further cleanup.
    pub fn release(&mut self, fault: FaultId) {
        self.omissions.retain(|hold| hold.fault != fault);
        self.services.retain(|hold| hold.fault != fault);
        self.writes.retain(|hold| hold.fault != fault);
        self.drifts.retain(|hold| hold.fault != fault);
        self.gray_faults.retain(|hold| hold.fault != fault);
        self.rejections.retain(|hold| hold.fault != fault);
        self.contents.retain(|hold| hold.fault != fault);
        self.early.retain(|hold| hold.fault != fault);
        self.settings.retain(|hold| hold.fault != fault);
        self.turns.retain(|hold| hold.fault != fault);
    }

    /// Returns the IDs of the active faults, possibly with duplicates.
    pub fn faults(&self) -> Vec<FaultId> {
        let mut faults: Vec<FaultId> = self.power.iter().map(|hold| hold.fault).collect();
        faults.extend(self.omissions.iter().map(|hold| hold.fault));
        faults.extend(self.services.iter().map(|hold| hold.fault));
        faults.extend(self.durability_faults.iter().map(|hold| hold.fault));
        faults.extend(self.writes.iter().map(|hold| hold.fault));
        faults.extend(self.drifts.iter().map(|hold| hold.fault));
        faults.extend(self.gray_faults.iter().map(|hold| hold.fault));
        faults.extend(self.rejections.iter().map(|hold| hold.fault));
        faults.extend(self.contents.iter().map(|hold| hold.fault));
        faults.extend(self.early.iter().map(|hold| hold.fault));
        faults.extend(self.settings.iter().map(|hold| hold.fault));
        faults.extend(self.turns.iter().map(|hold| hold.fault));
        faults.extend(self.lies.iter().map(|hold| hold.fault));
        faults.extend(self.flips.iter().map(|hold| hold.fault));
        faults
    }

    /// Returns the process state that the active faults impose. Down overrides paused, which
    /// overrides up.
    pub fn life(&self) -> ProcessState {
        self.power.iter().map(|hold| hold.life).max().unwrap_or_default()
    }

    /// Returns the total clock drift from all active faults.
    pub fn drift_ppm(&self) -> i32 {
        self.drifts.iter().fold(0, |sum, hold| sum.saturating_add(hold.ppm))
    }

    /// Returns the base processing time `own` plus any delay added by faults.
    pub fn slow(&self, own: Span) -> Span {
        self.services.iter().fold(own, |sum, hold| sum + hold.time)
    }

    /// Returns the base write latency `own` plus any delay added by faults.
    pub fn write(&self, own: Span) -> Span {
        self.writes.iter().fold(own, |sum, hold| match hold.trouble {
            DiskFault::Slow(by) => sum + by,
            DiskFault::Hangs | DiskFault::Full => sum,
        })
    }

    /// Returns whether the disk has stopped completing writes.
    pub fn hangs(&self) -> bool {
        self.writes.iter().any(|hold| hold.trouble == DiskFault::Hangs)
    }

    /// Returns whether no fault slows the node's processing or disk writes.
    pub fn is_prompt(&self) -> bool {
        self.services.is_empty() && self.writes.is_empty()
    }

    /// Returns the timer duration `wait`, scaled by any misconfiguration.
    pub fn stretch(&self, wait: Span) -> Span {
        self.settings.iter().fold(wait, |wait, hold| match hold.setting {
            Setting::Timers { factor } => Span(wait.0.saturating_mul(u64::from(factor))),
            _ => wait,
        })
    }

    /// Returns how long acknowledged writes stay in the disk's volatile cache, and the fault event
    /// responsible. `None` if they are durable when acknowledged.
    pub fn cache(&self) -> Option<(Span, EventId)> {
        let caches = self.settings.iter().filter_map(|hold| match hold.setting {
            Setting::Flush { after } => Some((after, hold.pulled)),
            _ => None,
        });
        caches.max()
    }

    /// Returns the fault that drops this message in direction `way`, if any.
    #[inline]
    pub fn omits(
        &self,
        way: Direction,
        identity: Identity,
        rng: KeyedRng,
    ) -> Option<(FaultId, EventId)> {
        if self.omissions.is_empty() {
            return None;
        }
        let mut omissions = self.omissions.iter().filter(|hold| hold.way == way);
        let hit = omissions.find(|hold| {
            let key = identity.child(if way == Direction::Send { 5 } else { 6 });
            rng.hits(key, Purpose::Fault(hold.fault.0), hold.rate)
        });
        hit.map(|hold| (hold.fault, hold.pulled))
    }

    /// Returns the Byzantine fault that withholds messages from `to`, if any.
    #[inline]
    pub fn silences(&self, to: Address) -> Option<(FaultId, EventId)> {
        let silent = |hold: &&ActiveByzantineFault| match &hold.lie {
            Lie::Withhold { from } => from.members().contains(&to),
            _ => false,
        };
        self.lies.iter().find(silent).map(|hold| (hold.fault, hold.pulled))
    }
}
