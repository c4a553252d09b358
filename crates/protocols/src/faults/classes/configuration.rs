//! Configuration faults: an operator applies a bad change to one or more nodes.
//!
//! These are human-made operational faults: no component is broken, and every node behaves as
//! configured. Changing all nodes at once breaks them all at once. A staged rollout changes one
//! node at a time and stops at the first that becomes unhealthy.

use faultlab_sim::{Address, FaultPrimitive, NodeSelector, Plan, Setting, Span, StartCondition};

use crate::faults::spec::{Change, FaultSpec};
use crate::faults::target::Target;
use crate::faults::taxonomy_types::{Class, TargetKind, Variant};
use crate::faults::to_primitives::{drop_link, node_selector, plan_on, start_condition};

/// Default factor by which the slow-timers fault lengthens timers.
pub(crate) const TIMERS_FACTOR: u32 = 10;
/// How long writes stay buffered without fsync. Roughly a kernel's writeback delay.
pub(crate) const FLUSH_AFTER: Span = Span::secs(5);
/// How long a staged rollout observes a changed node before checking its health. Used if the fault
/// specifies no interval between nodes.
pub(crate) const WATCHED: Span = Span::secs(1);

const CITATION: &str = "A. Avižienis et al., Basic concepts and taxonomy, IEEE TDSC 1(1), 2004, on \
                      operational faults";
const INTACT: &str = "Every component: each works as configured.";

/// The catalogue entry for configuration faults.
pub static CONFIGURATION: Class = Class {
    name: "configuration",
    digit: '9',
    summary: "A bad configuration change reaches one or more nodes. No component is broken.",
    variants: &[DROP_PEERS, NO_SYNC, SLOW_TIMERS, BAD_VERSION, MIXED],
};

/// A wrong peer list or firewall rule that blocks all traffic between a node and its peers.
pub(crate) const DROP_PEERS: Variant = Variant {
    letter: 'p',
    name: "drop peers",
    summary: "The node's peer list is wrong: it neither sends to nor accepts from other nodes.",
    lost: "Every message between it and other nodes. Clients still reach it.",
    preserves: INTACT,
    observed: "Its peers receive nothing from it. Clients can reach it, but it knows of no leader.",
    heals: "When the change is rolled back.",
    target_kinds: &[TargetKind::Node, TargetKind::Group],
    source: CITATION,
    make: |target, _| fault_spec(target, Change::DropPeers),
};

/// Fsync is disabled for speed.
pub(crate) const NO_SYNC: Variant = Variant {
    letter: 'n',
    name: "no sync",
    summary: "The node no longer calls fsync, so its writes reach the disk seconds later.",
    lost: "Nothing yet. A power loss discards seconds of acknowledged writes and votes.",
    preserves: INTACT,
    observed: "Only that the node got faster: the fault is latent until the power fails.",
    heals: "When the change is rolled back. Buffered writes are flushed soon after.",
    target_kinds: &[TargetKind::Node, TargetKind::Group],
    source: "T. S. Pillai et al., All file systems are not created equal, OSDI 2014",
    make: |target, _| fault_spec(target, Change::NoSync),
};

/// Timers are set many times too long.
pub(crate) const SLOW_TIMERS: Variant = Variant {
    letter: 't',
    name: "slow timers",
    summary: "The node's heartbeat intervals, timeouts and retry delays are many times too long.",
    lost: "Timely heartbeats, and the node's own ability to detect failures quickly.",
    preserves: INTACT,
    observed: "A healthy leader that is repeatedly replaced, or a follower that is slow to react.",
    heals: "When the change is rolled back, starting with the next timer.",
    target_kinds: &[TargetKind::Node, TargetKind::Group],
    source: CITATION,
    make: |target, _| fault_spec(target, Change::SlowTimers(TIMERS_FACTOR)),
};

/// A release that crashes on any input.
pub(crate) const BAD_VERSION: Variant = Variant {
    letter: 'v',
    name: "bad version",
    summary: "The node is upgraded to a release that crashes on any input.",
    lost: "Its memory, repeatedly: it restarts and crashes on the next input.",
    preserves: "Its disk.",
    observed: "A crash loop.",
    heals: "When the change is rolled back, the node restarts and stays up.",
    target_kinds: &[TargetKind::Node, TargetKind::Group],
    source: CITATION,
    make: |target, _| fault_spec(target, Change::BadVersion),
};

/// A setting differs between nodes, as in an unfinished migration.
pub(crate) const MIXED: Variant = Variant {
    letter: 'm',
    name: "mixed settings",
    summary: "One protocol setting differs between this node and the rest, as in an unfinished \
              migration.",
    lost: "Any guarantee that requires the setting on every node.",
    preserves: INTACT,
    observed: "Nothing, until the missing mechanism is needed.",
    heals: "When the change is rolled back, all nodes have the same settings again.",
    target_kinds: &[TargetKind::Node, TargetKind::Group],
    source: CITATION,
    make: |target, _| FaultSpec::DivergentSetting { nodes: target.clone(), switch: None, on: None },
};

/// Returns a one-line description of a fault that gives an on/off protocol setting a different
/// value on some nodes.
pub(crate) fn own_setting_label(nodes: &Target, switch: Option<&str>, on: Option<bool>) -> String {
    let Some(switch) = switch else { return format!("different settings on {nodes}") };
    let state = match on {
        Some(true) => "enabled",
        Some(false) => "disabled",
        None => "toggled",
    };
    format!("{} {state} only on {nodes}", switch.replace('_', " "))
}

pub(crate) fn own_setting_plan(nodes: &Target, switch: Option<String>, on: Option<bool>) -> Plan {
    plan_on(nodes, vec![FaultPrimitive::OverrideSwitch { node: node_selector(nodes), switch, on }])
}

fn fault_spec(target: &Target, change: Change) -> FaultSpec {
    FaultSpec::Config { change, nodes: target.clone(), every: None, guarded: false }
}

/// Returns the catalogue variant that describes a configuration change.
pub(crate) fn variant(change: Change) -> &'static Variant {
    match change {
        Change::DropPeers => &DROP_PEERS,
        Change::NoSync => &NO_SYNC,
        Change::SlowTimers(_) => &SLOW_TIMERS,
        Change::BadVersion => &BAD_VERSION,
    }
}

/// Returns a one-line description of the fault.
pub(crate) fn label(change: Change, nodes: &Target, every: Option<Span>, guarded: bool) -> String {
    let mistake = match change {
        Change::DropPeers => "wrong peer list".to_owned(),
        Change::NoSync => "no sync".to_owned(),
        Change::SlowTimers(factor) => format!("timers {factor} times as long"),
        Change::BadVersion => "bad release".to_owned(),
    };
    let pace = every.map_or_default(|every| format!(", one node every {every}"));
    let staged = if guarded { ", staged rollout" } else { "" };
    format!("{mistake} on {nodes}{pace}{staged}")
}

/// Plans a rollout that changes the nodes of `target` in order, with `interval` between them. A
/// staged rollout also checks each node's health, and rolls back if one is unhealthy.
pub(crate) fn plan(
    change: Change,
    target: &Target,
    interval: Option<Span>,
    is_staged: bool,
    nodes: u16,
) -> Plan {
    let gap = interval.unwrap_or(Span::ZERO);
    let mut steps = Vec::new();
    for (position, node) in (0..).zip(rollout_order(target, nodes)) {
        // Each node changes one `gap` after the previous one. A change to the next leader waits for
        // the election instead.
        let start = match start_condition(target) {
            StartCondition::OnLeader => StartCondition::OnLeader,
            StartCondition::After(_) => StartCondition::After(Span(gap.0 * position)),
        };
        for primitive in primitives(change, node) {
            steps.push((start, primitive));
        }
    }
    let observation_time = is_staged.then_some(interval.unwrap_or(WATCHED));
    // With a `bake_time`, the simulator checks the changed nodes after that time, and may roll
    // back.
    Plan { steps, bake_time: observation_time, ..Plan::default() }
}

/// Splits a target into the single nodes that are changed in turn. A target that is resolved at run
/// time, such as two followers, cannot be split here, so its nodes change together.
fn rollout_order(target: &Target, nodes: u16) -> Vec<NodeSelector> {
    match target {
        Target::All => {
            (1..=nodes).map(|number| NodeSelector::Only(vec![Address::Node(number)])).collect()
        }
        Target::Nodes(group) => group.iter().map(|node| NodeSelector::Only(vec![*node])).collect(),
        _ => vec![node_selector(target)],
    }
}

/// Returns the low-level effects that the simulator applies to one changed node.
fn primitives(change: Change, node: NodeSelector) -> Vec<FaultPrimitive> {
    match change {
        Change::DropPeers => {
            vec![drop_link(&node, &NodeSelector::Nodes), drop_link(&NodeSelector::Nodes, &node)]
        }
        Change::NoSync => {
            let reply_before_fsync = FaultPrimitive::ReplyBeforeFsync { node: node.clone() };
            let setting = Setting::Flush { after: FLUSH_AFTER };
            vec![reply_before_fsync, FaultPrimitive::Setting { node, setting }]
        }
        Change::SlowTimers(factor) => {
            vec![FaultPrimitive::Setting { node, setting: Setting::Timers { factor } }]
        }
        // `Poison` makes the node crash on any input.
        Change::BadVersion => vec![FaultPrimitive::Setting { node, setting: Setting::Poison }],
    }
}
