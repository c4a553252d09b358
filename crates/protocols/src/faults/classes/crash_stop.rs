//! Crash-stop faults: a node halts and never restarts on its own (Cristian's halting crash).

use faultlab_sim::Plan;

use crate::faults::spec::FaultSpec;
use crate::faults::target::Target;
use crate::faults::taxonomy_types::{CRISTIAN_CITATION, Class, TargetKind, Variant};
use crate::faults::to_primitives::{crash, plan_on};

/// The catalogue entry for the crash-stop failure class.
pub static CRASH_STOP: Class = Class {
    name: "crash-stop",
    digit: '1',
    summary: "The node works correctly until it crashes, and never restarts.",
    variants: &[HALTING],
};

/// The node halts permanently.
pub const HALTING: Variant = Variant {
    letter: 's',
    name: "crash-stop",
    summary: "The node halts permanently: it processes, sends and answers nothing.",
    lost: "Its memory, its message queue, and outgoing messages that were waiting for fsync.",
    preserves: "Its disk, which is inaccessible while the node is down.",
    observed: "Silence. With unbounded delays, a crashed node is indistinguishable from a slow, \
               paused or partitioned one.",
    heals: "Never by itself. If you heal it, it restarts from its disk, which makes it \
            crash-recovery.",
    target_kinds: &[TargetKind::Node, TargetKind::Group],
    source: CRISTIAN_CITATION,
    make: |target, _| FaultSpec::CrashStop { node: target.clone() },
};

pub(crate) fn plan(node: &Target) -> Plan {
    plan_on(node, vec![crash(node)])
}
