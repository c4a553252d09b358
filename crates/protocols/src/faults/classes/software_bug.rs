//! Software bugs: design faults that stay latent until an input activates them.
//!
//! A bug is a cause, not a failure mode, so it is not in `FAULTS` and has no keyboard shortcut.

use faultlab_sim::{FaultPrimitive, Plan, Setting};

use crate::faults::spec::FaultSpec;
use crate::faults::target::Target;
use crate::faults::taxonomy_types::{Class, TargetKind, Variant};
use crate::faults::to_primitives::{node_selector, plan_on};

pub(crate) static SOFTWARE_BUG: Class = Class {
    name: "software bug",
    digit: '-',
    summary: "A defect in the code, which is latent until an input activates it.",
    variants: &[FAULTY_GUARD],
};

pub(crate) const FAULTY_GUARD: Variant = Variant {
    letter: 'g',
    name: "faulty guard",
    summary: "A service that audits commands approves one that it should reject.",
    lost: "The protection against harmful commands.",
    preserves: "Every other behaviour.",
    observed: "Nothing, until someone issues a harmful command.",
    heals: "When the code is fixed. Undoing the command leaves the bug in place.",
    target_kinds: &[TargetKind::Node, TargetKind::Group],
    source: "A. Avižienis et al., Basic concepts and taxonomy, IEEE TDSC 1(1), 2004, on \
             development faults",
    make: |target, _| FaultSpec::SoftwareBug { nodes: target.clone() },
};

pub(crate) fn plan(nodes: &Target) -> Plan {
    let bug = FaultPrimitive::Setting { node: node_selector(nodes), setting: Setting::Bug };
    plan_on(nodes, vec![bug])
}
