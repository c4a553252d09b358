//! Correlated faults: several components fail together from one cause.
//!
//! The components share a failure domain: a rack's power, a zone's network, a region, or a software
//! version. The failures are not independent, so the number of nodes says nothing about how many
//! one cause can take down.

use faultlab_sim::{
    CrashDurability, Domain, DomainSelector, FaultPrimitive, NodeSelector, Plan, ProcessState,
    Setting, StartCondition,
};

use crate::faults::spec::{Effect, FaultSpec};
use crate::faults::target::Target;
use crate::faults::taxonomy_types::{Class, TargetKind, Variant};
use crate::faults::to_primitives::{drop_link, listed_addresses, plan_at, start_condition};

const CITATION: &str = "A. Avižienis et al., Basic concepts and taxonomy, IEEE TDSC 1(1), 2004, on \
                      related faults";

/// The catalogue entry for the correlated failure class.
pub static CORRELATED: Class = Class {
    name: "correlated",
    digit: '7',
    summary: "One cause fails a whole failure domain: a rack, zone, region or version.",
    variants: &[ZONE, RACK, REGION, VERSION],
};

/// A rack loses power.
pub(crate) const RACK: Variant = Variant {
    letter: 'r',
    name: "rack",
    summary: "The selected node's rack loses power: every node in it crashes at once.",
    lost: "Their memory, and every write that was not yet fsynced.",
    preserves: "Every fsynced write, and every node outside the failure domain.",
    observed: "Several nodes crash at the same instant.",
    heals: "When you heal it, power returns and they restart from their disks.",
    target_kinds: &[TargetKind::Node, TargetKind::Group],
    source: CITATION,
    make: |target, _| fault_spec(target, Domain::Rack, Effect::PowerLoss),
};

/// A zone (data centre) loses power.
pub const ZONE: Variant = Variant {
    letter: 'z',
    name: "zone",
    summary: "The selected node's zone loses power: every node in it crashes at once.",
    make: |target, _| fault_spec(target, Domain::Zone, Effect::PowerLoss),
    ..RACK
};

/// A region is partitioned from the others.
pub(crate) const REGION: Variant = Variant {
    letter: 'g',
    name: "region",
    summary: "The selected node's region is partitioned from the others. No node crashes.",
    lost: "Every message between the region and the rest.",
    preserves: "Every node with its state, and the links within the region.",
    observed: "To each side, the other side looks crashed.",
    heals: "When you heal it. Messages dropped in the meantime are not recovered.",
    make: |target, _| fault_spec(target, Domain::Region, Effect::CutOff),
    ..RACK
};

/// All nodes that run one software version crash.
pub(crate) const VERSION: Variant = Variant {
    letter: 'v',
    name: "version",
    summary: "Every node that runs the selected node's software version crashes on any input.",
    lost: "Their memory, repeatedly: they restart and crash on the next input.",
    preserves: "Their disks, and every node that runs another version.",
    observed: "Crash loops that follow the software version, not the rack or zone.",
    heals: "When you heal it, the bug is fixed: they restart and stay up.",
    make: |target, _| fault_spec(target, Domain::Version, Effect::Poison),
    ..RACK
};

fn fault_spec(target: &Target, domain: Domain, effect: Effect) -> FaultSpec {
    FaultSpec::Correlated { domain, name: None, of: Some(target.clone()), effect, disk: None }
}

/// Returns the catalogue variant for a failure domain.
pub(crate) fn variant(domain: Domain) -> &'static Variant {
    match domain {
        Domain::Rack => &RACK,
        Domain::Zone => &ZONE,
        Domain::Region => &REGION,
        Domain::Version => &VERSION,
    }
}

/// Returns whether a fault on the domain of this target in fact affects the leader's domain.
///
/// `select_domain` treats every target that lists no addresses as the leader, including `All` and
/// `Chosen`, which do not mean the leader. Stored replays depend on this, so callers must neither
/// resolve nor reject such a target.
pub const fn falls_back_to_leader(of: &Target) -> bool {
    matches!(of, Target::All | Target::Chosen(_))
}

/// Returns a one-line description of the fault. The domain is identified by its `name`, or by a
/// `member` that it contains.
pub(crate) fn label(
    domain: Domain,
    name: Option<&str>,
    member: Option<&Target>,
    effect: Effect,
) -> String {
    let kind = domain.name();
    let target = match (name, member) {
        (Some(name), _) => format!("{kind} {name}"),
        (None, Some(member)) if falls_back_to_leader(member) => {
            format!("the {kind} of {}", Target::Leader)
        }
        (None, Some(member)) => format!("the {kind} of {member}"),
        (None, None) => format!("no {kind}"),
    };
    match effect {
        Effect::PowerLoss => format!("{target} loses power"),
        Effect::CutOff => format!("{target} is partitioned"),
        Effect::Slow(by) => format!("{target} slows down by {by} per event"),
        Effect::Poison => format!("{target} crashes on any input"),
    }
}

/// Plans the fault. The domain is identified by its `name`, or by a `member` that it contains.
pub(crate) fn plan(
    domain: Domain,
    name: Option<&str>,
    member: Option<&Target>,
    effect: Effect,
    disk: Option<CrashDurability>,
) -> Plan {
    let selection = select_domain(name, member);
    let inside = NodeSelector::Domain(domain, selection.clone());
    let primitives = match effect {
        Effect::PowerLoss => power_loss(inside, disk.unwrap_or(CrashDurability::UnsyncedLost)),
        Effect::CutOff => {
            let outside = NodeSelector::Outside(domain, selection);
            vec![drop_link(&inside, &outside), drop_link(&outside, &inside)]
        }
        Effect::Slow(time) => vec![FaultPrimitive::Service { node: inside, time }],
        Effect::Poison => vec![FaultPrimitive::Setting { node: inside, setting: Setting::Poison }],
    };
    plan_at(member.map_or(StartCondition::NOW, start_condition), primitives)
}

/// Selects a rack, zone, region or version: by `name`, or as the one that contains `member`. A
/// member that lists no addresses selects the leader's.
fn select_domain(name: Option<&str>, member: Option<&Target>) -> DomainSelector {
    match (name, member) {
        (Some(name), _) => DomainSelector::Name(name.to_owned()),
        (None, Some(member)) => listed_addresses(member)
            .map_or(DomainSelector::Leader, |nodes| DomainSelector::Nodes(nodes.to_vec())),
        (None, None) => DomainSelector::Nodes(Vec::new()),
    }
}

/// Returns the primitives that set which writes the disks lose, if any, and then crash the nodes.
fn power_loss(nodes: NodeSelector, durability: CrashDurability) -> Vec<FaultPrimitive> {
    let mut primitives = Vec::new();
    if durability != CrashDurability::Durable {
        primitives.push(FaultPrimitive::Disk { node: nodes.clone(), durability });
    }
    primitives.push(FaultPrimitive::Power { node: nodes, to: ProcessState::Down });
    primitives
}
