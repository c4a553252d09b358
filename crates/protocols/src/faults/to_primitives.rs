//! Translation of a fault specification into a plan of fault primitives. The same pure function
//! serves scenario files and interactive injection.
//!
//! A *primitive* is one low-level effect that the simulator can apply, such as stopping a process
//! or dropping the messages on a link. A partition, for example, becomes one for each direction.

use faultlab_sim::{
    Address, CorruptionSite, Direction, DiskFault, FaultPrimitive, LinkImpairment, NodeSelector,
    Plan, ProcessState, StartCondition, Trigger,
};

use super::classes::{
    byzantine, configuration, correlated, crash_recovery, crash_stop, gray, omission, overload,
    partition, service_variants, silent_corruption, software_bug, timing,
};
use super::spec::FaultSpec;
use crate::faults::target::Target;

/// Translates a fault into a plan of the primitive operations that the simulator executes, for a
/// cluster of `nodes` nodes.
///
/// The caller decides when the fault heals (`Plan::heal_after`). Crash-recovery faults and timed
/// pauses end by themselves, so their plans set `Plan::duration`.
pub fn plan(spec: &FaultSpec, nodes: u16) -> Plan {
    match spec {
        FaultSpec::CrashStop { node } => crash_stop::plan(node),
        FaultSpec::CrashRecovery { node, disk, down } => crash_recovery::plan(node, *disk, *down),
        FaultSpec::Kill { node, down } => service_variants::kill(node, *down),
        FaultSpec::Errors { node, rate } => service_variants::errors(node, *rate),
        FaultSpec::ForgetfulDisk { node, disk } => crash_recovery::plan_lost_writes(node, *disk),
        FaultSpec::SendOmission { node, rate } => omission::plan(node, Direction::Send, *rate),
        FaultSpec::ReceiveOmission { node, rate } => {
            omission::plan(node, Direction::Receive, *rate)
        }
        FaultSpec::ChannelOmission { from, to, rate } => omission::plan_link_loss(from, to, *rate),
        FaultSpec::Slow { node, by } => timing::plan_slow_node(node, *by),
        FaultSpec::Pause { node, lasts } => timing::plan_pause(node, *lasts),
        FaultSpec::ClockStep { node, by } => timing::plan_clock_jump(node, *by),
        FaultSpec::ClockDrift { node, ppm } => timing::plan_clock_drift(node, *ppm),
        FaultSpec::SlowLink { from, to, by, jitter } => {
            timing::plan_slow_link(from, to, *by, *jitter)
        }
        FaultSpec::SlowDisk { node, by } => timing::plan_disk_fault(node, DiskFault::Slow(*by)),
        FaultSpec::FrozenDisk { node } => timing::plan_disk_fault(node, DiskFault::Hangs),
        FaultSpec::FullDisk { node } => timing::plan_disk_fault(node, DiskFault::Full),
        FaultSpec::EarlyAnswer { node } => timing::plan_reply_before_fsync(node),
        FaultSpec::Gray { node, rate, delay } => gray::plan(node, *rate, *delay),
        FaultSpec::Leak { node, latent, gray, delay } => {
            gray::plan_memory_leak(node, *latent, *gray, *delay)
        }
        FaultSpec::GrayContent { node, keys, content } => {
            gray::plan_bad_reads(node, *keys, *content)
        }
        FaultSpec::GrayLink { node, rate } => gray::plan_client_loss(node, *rate),
        FaultSpec::Equivocate { nodes, second } => byzantine::equivocate(nodes, second.as_ref()),
        FaultSpec::Lie { nodes, kind, to } => byzantine::alter_messages(nodes, *kind, to.as_ref()),
        FaultSpec::Withhold { nodes, from } => byzantine::withhold(nodes, from.as_ref()),
        FaultSpec::Replay { nodes, rate } => byzantine::replay(nodes, *rate),
        FaultSpec::FlipBit { node, place, rate } => silent_corruption::plan(node, *place, *rate),
        FaultSpec::FaultyCore { node, rate } => {
            silent_corruption::plan(node, CorruptionSite::Core, *rate)
        }
        FaultSpec::Correlated { domain, name, of, effect, disk } => {
            correlated::plan(*domain, name.as_deref(), of.as_ref(), *effect, *disk)
        }
        FaultSpec::Config { change, nodes: target, every, guarded } => {
            configuration::plan(*change, target, *every, *guarded, nodes)
        }
        FaultSpec::DivergentSetting { nodes, switch, on } => {
            configuration::own_setting_plan(nodes, switch.clone(), *on)
        }
        FaultSpec::SoftwareBug { nodes } => software_bug::plan(nodes),
        FaultSpec::Surge { factor } => overload::surge(*factor),
        FaultSpec::Burst { calls } => overload::burst(*calls),
        FaultSpec::Partition { kind, isolate } => partition::plan(*kind, isolate, nodes),
        // The director carries out a line of a script.
        FaultSpec::Scripted { .. } => Plan::default(),
        FaultSpec::After { event, times, lasts, fault } => {
            // Plan the inner fault, make it wait for the trigger, and let `lasts` override its
            // duration.
            let deferred = plan(fault, nodes);
            let after = Some(Trigger { event: *event, times: *times });
            Plan { after, duration: lasts.or(deferred.duration), ..deferred }
        }
    }
}

/// Plans a fault on `target` whose primitives all start together.
pub(super) fn plan_on(target: &Target, primitives: Vec<FaultPrimitive>) -> Plan {
    plan_at(start_condition(target), primitives)
}

/// Plans a fault whose primitives all wait for `start`.
pub(super) fn plan_at(start: StartCondition, primitives: Vec<FaultPrimitive>) -> Plan {
    let steps = primitives.into_iter().map(|primitive| (start, primitive)).collect();
    Plan { steps, ..Plan::default() }
}

/// Plans a fault on one direction of a link. If either end is `Target::NextLeader`, the fault waits
/// until a node becomes leader. Otherwise it starts immediately.
pub(super) fn plan_on_link(from: &Target, to: &Target, impairment: LinkImpairment) -> Plan {
    let awaits_leader = *from == Target::NextLeader || *to == Target::NextLeader;
    let start = if awaits_leader { StartCondition::OnLeader } else { StartCondition::NOW };
    let impair =
        FaultPrimitive::Link { from: node_selector(from), to: node_selector(to), impairment };
    plan_at(start, vec![impair])
}

/// Returns the primitive that crashes the nodes of `target`.
pub(super) fn crash(target: &Target) -> FaultPrimitive {
    FaultPrimitive::Power { node: node_selector(target), to: ProcessState::Down }
}

/// Returns the primitive that drops every message in one direction.
pub(super) fn drop_link(from: &NodeSelector, to: &NodeSelector) -> FaultPrimitive {
    FaultPrimitive::Link { from: from.clone(), to: to.clone(), impairment: LinkImpairment::CUT }
}

/// Returns when a fault on `target` starts. A fault on `Target::NextLeader` waits until a node
/// becomes leader. Any other fault starts immediately.
pub(super) fn start_condition(target: &Target) -> StartCondition {
    if *target == Target::NextLeader { StartCondition::OnLeader } else { StartCondition::NOW }
}

/// Returns the addresses that a target lists, or `None` if it must be resolved at run time.
pub(super) fn listed_addresses(target: &Target) -> Option<&[Address]> {
    match target {
        Target::Leader
        | Target::NextLeader
        | Target::All
        | Target::Chosen(_)
        | Target::Named(_) => None,
        Target::Node(node) => Some(std::slice::from_ref(node)),
        Target::Nodes(nodes) => Some(nodes),
    }
}

/// Converts a target to the node selector of a primitive.
pub(super) fn node_selector(target: &Target) -> NodeSelector {
    match target {
        Target::All => NodeSelector::Nodes,
        Target::Chosen(choice) => NodeSelector::Chosen(*choice),
        Target::Node(node) => NodeSelector::Only(vec![*node]),
        Target::Nodes(nodes) => NodeSelector::Only(nodes.clone()),
        // The caller must have resolved names to addresses. Any that remain select the leader.
        Target::Leader | Target::NextLeader | Target::Named(_) => NodeSelector::Leader,
    }
}
