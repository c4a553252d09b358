//! Silent corruption faults: data is wrong and no error is reported.
//!
//! No node is Byzantine: a memory cell, cable or CPU core is faulty, and the node passes on the
//! corrupt data unknowingly. If the wrong value is replicated, all replicas store the same wrong
//! value (a consistent failure). If each replica computes its own result, they diverge.

use faultlab_sim::{CorruptionSite, FaultPrimitive, Plan, Rate};

use crate::faults::spec::FaultSpec;
use crate::faults::target::Target;
use crate::faults::taxonomy_types::{Class, TargetKind, Variant};
use crate::faults::to_primitives::{node_selector, plan_on};

const HOCHSCHILD: &str = "P. Hochschild et al., Cores that don't count, HotOS 2021";
const BAIRAVASUNDARAM: &str = "L. Bairavasundaram et al., An analysis of data corruption in the \
                               storage stack, FAST 2008";
const INTACT: &str = "The process and its links. The node still follows the protocol.";

/// Default fraction of a node's outgoing messages that are corrupted.
pub(crate) const FLIPS: Rate = Rate::ppm(100_000);

/// The catalogue entry for silent corruption faults.
pub static SILENT_CORRUPTION: Class = Class {
    name: "silent corruption",
    digit: '6',
    summary: "A bit flips undetected: in memory, on disk, in transit or in a CPU core.",
    variants: &[MEMORY, DISK, TRANSIT, CORE],
};

/// A bit flip in memory.
pub(crate) const MEMORY: Variant = Variant {
    letter: 'm',
    name: "bit flip in memory",
    summary: "One bit of a value in the node's memory flips, once.",
    lost: "One value.",
    preserves: INTACT,
    observed: "Nothing, until a client reads the value or the node replicates it.",
    heals: "Not by itself. A restart reloads the correct value from disk.",
    target_kinds: &[TargetKind::Node, TargetKind::Group],
    source: HOCHSCHILD,
    make: |target, _| bit_flip_spec(target, CorruptionSite::Memory),
};

/// A bit flip on disk.
pub(crate) const DISK: Variant = Variant {
    letter: 'k',
    name: "bit flip on disk",
    summary: "One bit of a value on the node's disk flips. The node reads it at its next restart.",
    lost: "One value, unless a mirror has it.",
    preserves: INTACT,
    observed: "Nothing, until the node reads its disk: a latent error. A checksum then detects it.",
    heals: "When you heal it, the disk is repaired from its mirror.",
    target_kinds: &[TargetKind::Node, TargetKind::Group],
    source: BAIRAVASUNDARAM,
    make: |target, _| bit_flip_spec(target, CorruptionSite::Disk),
};

/// Bit flips in messages on the network.
pub(crate) const TRANSIT: Variant = Variant {
    letter: 't',
    name: "bit flip in transit",
    summary: "A bit flips in some of the node's messages on the network.",
    lost: "The content of those messages.",
    preserves: INTACT,
    observed: "An end-to-end checksum detects it.",
    heals: "When you heal it. Corrupt messages already delivered are not corrected.",
    target_kinds: &[TargetKind::Node, TargetKind::Group],
    source: "J. Stone and C. Partridge, When the CRC and TCP checksum disagree, SIGCOMM 2000",
    make: |target, _| bit_flip_spec(target, CorruptionSite::Transit),
};

/// A CPU core that computes wrong results.
pub(crate) const CORE: Variant = Variant {
    letter: 'o',
    name: "wrong core",
    summary: "A faulty CPU core corrupts some of the node's results before they are checksummed.",
    lost: "Those results.",
    preserves: INTACT,
    observed: "Nothing: the corrupt result has a valid checksum. Only recomputing it reveals the \
               error.",
    heals: "When you heal it. Corrupt results already sent are not corrected.",
    target_kinds: &[TargetKind::Node, TargetKind::Group],
    source: HOCHSCHILD,
    make: |target, _| FaultSpec::FaultyCore { node: target.clone(), rate: FLIPS },
};

fn bit_flip_spec(target: &Target, place: CorruptionSite) -> FaultSpec {
    FaultSpec::FlipBit { node: target.clone(), place, rate: FLIPS }
}

pub(crate) fn plan(node: &Target, site: CorruptionSite, rate: Rate) -> Plan {
    plan_on(node, vec![FaultPrimitive::Corrupt { node: node_selector(node), site, rate }])
}
