//! Compares the number of faulty nodes with a protocol's *bound*, the number that it tolerates.
//!
//! For example, two crashes exceed the bound of three Raft nodes, but not the bound of five nodes.

use std::collections::BTreeSet;

use faultlab_protocols::faults::{FaultSpec, Target};

use crate::Scenario;
use crate::assessment::{AssessedFault, FaultEffect};
use crate::session::scenario_variant::largest_domain;

/// The two kinds of node that a protocol's bound counts.
#[derive(Clone, Copy)]
pub(super) enum Faulty {
    Down,
    Byzantine,
}

impl Faulty {
    pub(crate) fn is_due_to(self, fault: &AssessedFault) -> bool {
        match self {
            Faulty::Down => fault.effect == FaultEffect::NodesDown,
            Faulty::Byzantine => matches!(
                fault.effect,
                FaultEffect::ConflictingMessages | FaultEffect::FalseMessages
            ),
        }
    }

    pub(crate) fn tolerated(self, scenario: &Scenario) -> usize {
        let bound = scenario.bound();
        usize::from(match self {
            Faulty::Down => bound.crashed,
            Faulty::Byzantine => bound.byzantine,
        })
    }
}

/// Returns whether the faults affect more nodes than the `original` scenario tolerates, but not
/// more than the `changed` one does.
pub(super) fn brings_within_bound(
    kind: Faulty,
    faults: &[&AssessedFault],
    original: &Scenario,
    changed: &Scenario,
) -> bool {
    // Count the faulty nodes twice: as they are, and as they would be after the change, which may
    // place them differently in the failure domains (such as zones).
    let mut all_targets = BTreeSet::new();
    let mut individual_targets = BTreeSet::new();
    let mut lost_with_domains = 0;
    for fault in faults.iter().filter(|fault| kind.is_due_to(fault)) {
        all_targets.extend(fault.targets.iter().copied());
        match fault.fault.spec.inner() {
            // A placement is a defence only if it survives the loss of its largest domain.
            FaultSpec::Correlated { domain, .. } => {
                lost_with_domains += largest_domain(changed, *domain);
            }
            // A fault on all nodes would hit any added nodes too.
            spec if spec.target() == Some(&Target::All) => return false,
            _ => individual_targets.extend(fault.targets.iter().copied()),
        }
    }
    let faulty_after_change = lost_with_domains + individual_targets.len();
    all_targets.len() > kind.tolerated(original) && faulty_after_change <= kind.tolerated(changed)
}
