//! Correlated faults: several components fail together from one cause.
//!
//! The components share a failure domain: a rack's power, a zone's network, a region, or a software
//! version. The failures are not independent, so the number of nodes says nothing about how many
//! one cause can take down.

use crate::faults::spec::{Effect, FaultSpec, Target};
use crate::faults::taxonomy_types::{Class, TargetKind, Variant};
use crate::faults::to_primitives::{listed_addresses, start_condition};
use crate::sim::{
    Address, CrashDurability, Domain, FaultPrimitive, LinkImpairment, NodeSelector, Of, Plan,
    ProcessState, Setting,
};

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
pub const RACK: Variant = Variant {
    letter: 'r',
    name: "rack",
    summary: "The selected node's rack loses power: every node in it crashes at once.",
    lost: "Their memory, and every write that was not yet fsynced.",
    kept: "Every fsynced write, and every node outside the failure domain.",
    observed: "Several nodes crash at the same instant.",
    heals: "When you heal it, power returns and they restart from their disks.",
    takes: &[TargetKind::Node, TargetKind::Group],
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
pub const REGION: Variant = Variant {
    letter: 'g',
    name: "region",
    summary: "The selected node's region is partitioned from the others. No node crashes.",
    lost: "Every message between the region and the rest.",
    kept: "Every node with its state, and the links within the region.",
    observed: "To each side, the other side looks crashed.",
    heals: "When you heal it. Messages dropped in the meantime are not recovered.",
    make: |target, _| fault_spec(target, Domain::Region, Effect::CutOff),
    ..RACK
};

/// All nodes that run one software version crash.
pub const VERSION: Variant = Variant {
    letter: 'v',
    name: "version",
    summary: "Every node that runs the selected node's software version crashes on any input.",
    lost: "Their memory, repeatedly: they restart and crash on the next input.",
    kept: "Their disks, and every node that runs another version.",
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

/// Returns whether `of` selects the leader's failure domain, although it says something else.
/// Stored replays depend on that, so such a target is neither resolved nor refused.
pub(crate) const fn falls_back_to_leader(of: &Target) -> bool {
    matches!(of, Target::All | Target::Chosen(_))
}

/// Returns a one-line description of the fault.
pub(crate) fn label(
    domain: Domain,
    (name, of): (Option<&str>, Option<&Target>),
    effect: Effect,
) -> String {
    let what = domain.word();
    let target = match (name, of) {
        (Some(name), _) => format!("{what} {name}"),
        (None, Some(of)) if falls_back_to_leader(of) => format!("the {what} of {}", Target::Leader),
        (None, Some(of)) => format!("the {what} of {of}"),
        (None, None) => format!("no {what}"),
    };
    match effect {
        Effect::PowerLoss => format!("{target} loses power"),
        Effect::CutOff => format!("{target} is partitioned"),
        Effect::Slow(by) => format!("{target} slows down by {by} per event"),
        Effect::Poison => format!("{target} crashes on any input"),
    }
}

pub(crate) fn plan(
    domain: Domain,
    (name, of): (Option<&str>, Option<&Target>),
    effect: Effect,
    disk: Option<CrashDurability>,
) -> Plan {
    let start = of.map_or(crate::sim::StartCondition::NOW, start_condition);
    let of = match (name, of) {
        (Some(name), _) => Of::Name(name.to_owned()),
        (None, Some(target)) => {
            listed_addresses(target).map_or(Of::Leader, |nodes| Of::Nodes(nodes.to_vec()))
        }
        (None, None) => Of::Nodes(Vec::<Address>::new()),
    };
    let peer = || NodeSelector::Domain(domain, of.clone());
    let primitives = match effect {
        Effect::PowerLoss => {
            let durability = disk.unwrap_or(CrashDurability::UnsyncedLost);
            let disk = (durability != CrashDurability::Durable)
                .then(|| FaultPrimitive::Disk { node: peer(), mood: durability });
            disk.into_iter()
                .chain([FaultPrimitive::Power { node: peer(), to: ProcessState::Down }])
                .collect()
        }
        Effect::CutOff => {
            let outside = || NodeSelector::Outside(domain, of.clone());
            let cut = |from, to| FaultPrimitive::Link { from, to, fate: LinkImpairment::CUT };
            vec![cut(peer(), outside()), cut(outside(), peer())]
        }
        Effect::Slow(time) => vec![FaultPrimitive::Service { node: peer(), time }],
        Effect::Poison => vec![FaultPrimitive::Setting { node: peer(), setting: Setting::Poison }],
    };
    Plan {
        steps: primitives.into_iter().map(|primitive| (start, primitive)).collect(),
        ..Plan::default()
    }
}
