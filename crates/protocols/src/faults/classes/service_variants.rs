//! Faults of services that callers notice at once: refused connections and error responses.
//!
//! They apply only to service graphs (scenarios of services that call each other), so the failure
//! classes do not list them among their variants.

use faultlab_sim::{FaultPrimitive, Plan, Rate, Rejection, Span};

use super::{crash_recovery, crash_stop, gray};
use crate::faults::spec::FaultSpec;
use crate::faults::target::Target;
use crate::faults::taxonomy_types::{CRISTIAN_CITATION, Class, TargetKind, Variant};
use crate::faults::to_primitives::{crash, node_selector, plan_on};

/// The fault variants that apply only to service graphs, each paired with its failure class.
pub static FOR_SERVICES: [(&Class, Variant); 3] = [
    (&crash_stop::CRASH_STOP, KILLED),
    (&crash_recovery::CRASH_RECOVERY, RESTARTED),
    (&gray::GRAY, ERRORS),
];

pub(crate) const KILLED: Variant = Variant {
    letter: 'x',
    name: "process killed",
    summary: "The process exits, and its host refuses connections.",
    lost: "Its memory, and the requests in progress.",
    preserves: "Its host and its disk.",
    observed: "Connections are reset or refused within a round trip, so no caller times out.",
    heals: "When you heal it, the process starts again.",
    target_kinds: &[TargetKind::Node, TargetKind::Group],
    source: CRISTIAN_CITATION,
    make: |target, _| FaultSpec::Kill { node: target.clone(), down: None },
};

pub(crate) const RESTARTED: Variant = Variant {
    name: "killed, then restarted",
    summary: "The process exits, and its host refuses connections until it has restarted.",
    heals: "By itself, when the process starts again.",
    make: |target, _| FaultSpec::Kill { node: target.clone(), down: Some(crash_recovery::DOWN) },
    ..KILLED
};

pub(crate) const ERRORS: Variant = Variant {
    letter: 'x',
    name: "error responses",
    summary: "The service responds to some requests with an immediate error.",
    lost: "Those requests.",
    preserves: "Its health check, its latency, and all other requests.",
    observed: "Callers see errors, while the health check keeps passing.",
    heals: "When you heal it.",
    target_kinds: &[TargetKind::Node, TargetKind::Group],
    source: gray::NODE.source,
    make: |target, _| FaultSpec::Errors { node: target.clone(), rate: gray::RATE },
};

/// Plans a crash during which the host refuses every connection. It lasts for `down`, or until it
/// is healed.
pub(crate) fn kill(node: &Target, down: Option<Span>) -> Plan {
    let refuse = FaultPrimitive::Reject {
        node: node_selector(node),
        rate: Rate::ALWAYS,
        rejection: Rejection::Refused,
    };
    Plan { duration: down, ..plan_on(node, vec![refuse, crash(node)]) }
}

pub(crate) fn errors(node: &Target, rate: Rate) -> Plan {
    let fail =
        FaultPrimitive::Reject { node: node_selector(node), rate, rejection: Rejection::Error };
    plan_on(node, vec![fail])
}
