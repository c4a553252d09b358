//! Crash-recovery faults: a node crashes and restarts with whatever its disk preserved.
//!
//! Cristian classifies these crashes by the state that the node restarts with. The difference
//! matters for safety: a node that forgets its vote is as harmful as a Byzantine one.

use faultlab_sim::{CrashDurability, FaultPrimitive, Plan, Setting, Span};

use super::configuration::FLUSH_AFTER;
use crate::faults::spec::FaultSpec;
use crate::faults::target::Target;
use crate::faults::taxonomy_types::{CRISTIAN_CITATION, Class, TargetKind, Variant};
use crate::faults::to_primitives::{crash, node_selector, plan_on};

/// Default downtime of a crashed node.
pub(crate) const DOWN: Span = Span::secs(2);

const LOST_ON_CRASH: &str =
    "Its memory, its message queue, and outgoing messages that were waiting for fsync.";
const SILENCE_THEN_RESTART: &str =
    "Silence, then the node responds again. Peers learn of the restart only if it tells them.";
const BY_ITSELF: &str = "Automatically: the node restarts after its downtime.";

/// The catalogue entry for the crash-recovery failure class.
pub static CRASH_RECOVERY: Class = Class {
    name: "crash-recovery",
    digit: '2',
    summary: "The node crashes and restarts with whatever state its disk preserved.",
    variants: &[DISK_KEPT, UNSYNCED_LOST, WIPED, FORGETFUL, FULL_DISK],
};

/// A process restart that loses memory but keeps the disk intact (partial amnesia in Cristian
/// 1991).
pub const DISK_KEPT: Variant = Variant {
    letter: 'k',
    name: "disk kept",
    summary: "The process crashes and restarts. Unless its disk is faulty, no write is lost.",
    lost: LOST_ON_CRASH,
    preserves: "Every write, synced or not.",
    observed: SILENCE_THEN_RESTART,
    heals: BY_ITSELF,
    target_kinds: &[TargetKind::Node, TargetKind::Group],
    source: CRISTIAN_CITATION,
    make: |target, _| crash_recovery_spec(target, CrashDurability::Durable),
};

/// A power loss: memory and unsynced writes are lost, but synced writes survive.
pub(crate) const UNSYNCED_LOST: Variant = Variant {
    letter: 'u',
    name: "unsynced lost",
    summary: "The machine loses power and restarts. Writes that were not fsynced are lost.",
    lost: "Its memory, and every write that was not yet fsynced.",
    preserves: "Every fsynced write. A node that fsyncs before it acknowledges violates no guarantee.",
    observed: SILENCE_THEN_RESTART,
    heals: BY_ITSELF,
    target_kinds: &[TargetKind::Node, TargetKind::Group],
    source: "T. S. Pillai et al., All file systems are not created equal, OSDI 2014",
    make: |target, _| crash_recovery_spec(target, CrashDurability::UnsyncedLost),
};

/// An amnesia crash: the node restarts in its initial state.
pub(crate) const WIPED: Variant = Variant {
    letter: 'w',
    name: "disk wiped",
    summary: "The node restarts with the same identity and an empty disk.",
    lost: "All of its state, including its votes and acknowledged writes.",
    preserves: "Only its identity.",
    observed: "A member with no history, although its peers rely on that history. No omission \
               fault can produce this.",
    heals: "The node restarts automatically, but the lost state is not restored.",
    target_kinds: &[TargetKind::Node, TargetKind::Group],
    source: CRISTIAN_CITATION,
    make: |target, _| crash_recovery_spec(target, CrashDurability::Wiped),
};

/// A disk that confirms fsyncs without persisting the data. The fault is latent until the node
/// crashes.
pub(crate) const FORGETFUL: Variant = Variant {
    letter: 'f',
    name: "forgetful disk",
    summary: "The disk confirms fsyncs without making the data durable. The next crash exposes it.",
    lost: "Nothing yet. The next crash loses writes that the disk had confirmed.",
    preserves: "Everything, as long as the node doesn't crash.",
    observed: "Nothing: the fault is latent, and reads and fsyncs succeed.",
    heals: "When you heal it, the disk is reliable from then on.",
    target_kinds: &[TargetKind::Node, TargetKind::Group],
    source: "A. Avižienis et al., Basic concepts and taxonomy, IEEE TDSC 1(1), 2004, on dormancy",
    make: |target, _| FaultSpec::ForgetfulDisk {
        node: target.clone(),
        disk: CrashDurability::Wiped,
    },
};

/// A disk that rejects writes. The process cannot persist its state, so it crashes.
pub(crate) const FULL_DISK: Variant = Variant {
    letter: 'r',
    name: "full disk",
    summary: "The disk is full: the process crashes at its next write, restarts, and crashes \
              again.",
    lost: LOST_ON_CRASH,
    preserves: "Every write already on the disk.",
    observed: "A crash loop. Unlike a disk stall, it triggers failover quickly.",
    heals: "When you heal it, space is freed and the node restarts.",
    target_kinds: &[TargetKind::Node, TargetKind::Group],
    source: "A. Rebello et al., Can applications recover from fsync failures?, USENIX ATC 2020",
    make: |target, _| FaultSpec::FullDisk { node: target.clone() },
};

fn crash_recovery_spec(target: &Target, disk: CrashDurability) -> FaultSpec {
    FaultSpec::CrashRecovery { node: target.clone(), disk, down: DOWN }
}

/// Plans a crash, followed by a restart once `down` has elapsed. The durability mode `disk` decides
/// which writes the crash loses. That mode stays in effect until after the restart, so the node
/// recovers only the data that survived.
pub(crate) fn plan(node: &Target, disk: CrashDurability, down: Span) -> Plan {
    let mut primitives = Vec::new();
    if disk != CrashDurability::Durable {
        primitives.push(set_durability(node, disk));
    }
    primitives.push(crash(node));
    Plan { duration: Some(down), ..plan_on(node, primitives) }
}

/// Plans a fault in which the next crash loses writes that the disk had confirmed. `UnsyncedLost`
/// alone would lose only unconfirmed writes. For that `durability`, the plan therefore also makes
/// the disk confirm an fsync while the data is still in its volatile cache.
pub(crate) fn plan_lost_writes(node: &Target, durability: CrashDurability) -> Plan {
    let mut primitives = vec![set_durability(node, durability)];
    if durability == CrashDurability::UnsyncedLost {
        let setting = Setting::Flush { after: FLUSH_AFTER };
        primitives.push(FaultPrimitive::Setting { node: node_selector(node), setting });
    }
    plan_on(node, primitives)
}

fn set_durability(node: &Target, durability: CrashDurability) -> FaultPrimitive {
    FaultPrimitive::Disk { node: node_selector(node), durability }
}
