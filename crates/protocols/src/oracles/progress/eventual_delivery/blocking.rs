//! Tracks whether a fault or a setting can keep updates from passing between running gossip nodes.

use std::collections::BTreeSet;

use faultlab_sim::{EventKind, FaultId, FaultPrimitive, Instant, Record, Span};

use crate::oracles::GroundTruth;

#[derive(Clone, Debug, Default)]
pub(super) struct Blocking {
    /// The active faults that can each block updates between running nodes.
    faults: BTreeSet<FaultId>,
    /// For each impaired link between two single nodes, the active fault that impairs it.
    link_faults: Vec<FaultId>,
    /// The last time that a fault ended while updates could be blocked.
    unblocked_at: Option<Instant>,
    /// Whether the settings may have kept the nodes from gossiping.
    was_gossip_off: bool,
}

impl Blocking {
    /// Returns whether something can block updates, or could within the last `bound`.
    pub(crate) fn is_possible(&self, running_count: u32, bound: Span, now: Instant) -> bool {
        self.was_gossip_off
            || !self.faults.is_empty()
            || self.can_links_isolate(running_count)
            || self.unblocked_at.is_some_and(|at| now.since(at) < bound)
    }

    pub(crate) fn observe(&mut self, record: &Record, truth: &GroundTruth, running_count: u32) {
        self.was_gossip_off |= truth.facts.starts_without_gossip;
        match &record.what {
            EventKind::PrimitiveApplied { fault, primitive } => self.on_applied(*fault, primitive),
            EventKind::Healed(fault) => self.on_healed(*fault, running_count, record.at),
            EventKind::Switched { switch: "rumours" | "anti_entropy", on: false } => {
                self.was_gossip_off = true;
            }
            _ => {}
        }
    }

    /// Records that one primitive effect of `fault` was applied.
    fn on_applied(&mut self, fault: FaultId, primitive: &FaultPrimitive) {
        match primitive {
            // These do not affect messages between running nodes.
            FaultPrimitive::Power { .. }
            | FaultPrimitive::Disk { .. }
            | FaultPrimitive::Clock { .. }
            | FaultPrimitive::Gray { .. }
            | FaultPrimitive::Content { .. }
            | FaultPrimitive::ReplyBeforeFsync { .. } => {}
            FaultPrimitive::Link { from, to, .. }
                if from.members().len() == 1 && to.members().len() == 1 =>
            {
                self.link_faults.push(fault);
            }
            _ => {
                self.faults.insert(fault);
            }
        }
    }

    fn on_healed(&mut self, fault: FaultId, running_count: u32, now: Instant) {
        let was_isolating =
            self.link_faults.contains(&fault) && self.can_links_isolate(running_count);
        self.link_faults.retain(|other| *other != fault);
        let was_blocking = self.faults.remove(&fault);
        if was_blocking || was_isolating {
            self.unblocked_at = Some(now);
        }
    }

    /// Returns whether enough single links are impaired to isolate a node. Otherwise updates go
    /// round them, because every node gossips with every other.
    fn can_links_isolate(&self, running_count: u32) -> bool {
        !self.link_faults.is_empty() && self.link_faults.len() + 1 >= running_count as usize
    }
}
