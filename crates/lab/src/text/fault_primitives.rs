//! Describes each fault primitive in one sentence. The simulator carries out a fault as one or more
//! *primitives*: a partition, for example, blocks several links.

use faultlab_sim::{
    Content, DiskFault, FaultPrimitive, Lie, LinkImpairment, NodeSelector, ProcessState, Rate,
    Rejection, Setting, Span,
};
use faultlab_support::english;

use super::fault_descriptions::group;

/// The most nodes that are listed by name. More are counted.
const NAMES_MAX: usize = 5;

/// Describes what a fault primitive does, as a phrase to put after the fault's id:
/// `blocks the link n1 → n2`.
pub(super) fn effect(primitive: &FaultPrimitive) -> String {
    match primitive {
        FaultPrimitive::Link { from, to, impairment } => {
            let verb = link_verb(impairment);
            format!("{verb} the link {} → {}", describe_targets(from), describe_targets(to))
        }
        FaultPrimitive::Omit { node, rate, .. } => {
            format!("drops {rate} of the messages of {}", describe_targets(node))
        }
        FaultPrimitive::Power { node, to, .. } => match to {
            ProcessState::Up => format!("brings {} back up", describe_targets(node)),
            ProcessState::Paused => format!("pauses {}", describe_targets(node)),
            ProcessState::Down => format!("crashes {}", describe_targets(node)),
        },
        FaultPrimitive::Disk { node, durability: mode, .. } => {
            format!("sets the disk mode of {} to {}", describe_targets(node), mode.name())
        }
        FaultPrimitive::Write { node, fault } => match fault {
            DiskFault::Slow(by) => {
                format!("delays each disk write of {} by {by}", describe_targets(node))
            }
            DiskFault::Hangs => format!("stalls the disk of {}", describe_targets(node)),
            DiskFault::Full => format!("fills the disk of {}", describe_targets(node)),
        },
        FaultPrimitive::Clock { node, .. } => {
            format!("skews the clock of {}", describe_targets(node))
        }
        FaultPrimitive::Service { node, time } => {
            format!("slows {} by {time} per event", describe_targets(node))
        }
        FaultPrimitive::Gray { rate: Rate::NEVER, node, .. } => {
            format!("is latent in {}", describe_targets(node))
        }
        FaultPrimitive::Gray { node, rate, delay: Span::ZERO } => {
            format!("drops {rate} of the requests to {}", describe_targets(node))
        }
        FaultPrimitive::Gray { node, rate, delay } => {
            format!("delays {rate} of the requests to {} by {delay}", describe_targets(node))
        }
        FaultPrimitive::Reject { node, rejection: Rejection::Refused, .. } => {
            format!("refuses connections to {}", describe_targets(node))
        }
        FaultPrimitive::Reject { node, rate, .. } => {
            format!("fails {rate} of the requests to {}", describe_targets(node))
        }
        FaultPrimitive::Content { node, keys, content } => {
            let quality = if *content == Content::Stale { "stale" } else { "corrupt" };
            format!(
                "makes {} return {quality} values for {keys} of the keys",
                describe_targets(node)
            )
        }
        FaultPrimitive::Setting { node, setting } => misconfiguration(node, *setting),
        FaultPrimitive::OverrideSwitch { node, .. } => {
            format!("changes a setting on {} only", describe_targets(node))
        }
        FaultPrimitive::Surge { factor, .. } => format!("multiplies the request rate by {factor}"),
        FaultPrimitive::Burst { calls, .. } => {
            format!("sends {} at once", english::count(*calls, "request"))
        }
        FaultPrimitive::ReplyBeforeFsync { node } => {
            format!("makes {} acknowledge before fsync", describe_targets(node))
        }
        FaultPrimitive::Lie { node, lie } => byzantine_behaviour(node, lie),
        FaultPrimitive::Corrupt { node, site, .. } => {
            format!("flips bits {} {}", site.phrase(), describe_targets(node))
        }
    }
}

fn link_verb(impairment: &LinkImpairment) -> &'static str {
    if *impairment == LinkImpairment::CUT {
        "blocks"
    } else if *impairment == LinkImpairment::default() {
        // An empty impairment only records that a script's rule has intercepted a message.
        "takes a message off"
    } else {
        "degrades"
    }
}

fn describe_targets(target: &NodeSelector) -> String {
    match target {
        NodeSelector::Only(members) => group(members.iter().copied(), NAMES_MAX),
        NodeSelector::Leader => "the leader".to_owned(),
        NodeSelector::NotLeader => "all but the leader".to_owned(),
        NodeSelector::OtherHalf => "half of the others".to_owned(),
        NodeSelector::Chosen(_) => "the selected nodes".to_owned(),
        NodeSelector::Unchosen(_) => "all others".to_owned(),
        NodeSelector::Nodes => "all nodes".to_owned(),
        NodeSelector::Clients => "all clients".to_owned(),
        NodeSelector::Domain(domain, _) => format!("a {}", domain.name()),
        NodeSelector::Outside(domain, _) => format!("all nodes outside a {}", domain.name()),
        NodeSelector::BeyondBridge => "all nodes beyond the bridge node".to_owned(),
    }
}

/// Describes the effect of a misconfiguration.
fn misconfiguration(node: &NodeSelector, setting: Setting) -> String {
    let nodes = describe_targets(node);
    match setting {
        Setting::Timers { factor } => {
            format!("multiplies the timeouts of {nodes} by {factor}")
        }
        Setting::Flush { after } => {
            format!("delays disk flushes of {nodes} by {after}")
        }
        Setting::Bug => format!("gives {nodes} a software bug"),
        Setting::Poison => format!("makes {nodes} crash on any input"),
    }
}

/// Describes a node's Byzantine behaviour.
fn byzantine_behaviour(node: &NodeSelector, lie: &Lie) -> String {
    let nodes = describe_targets(node);
    match lie {
        Lie::Forge { kind, to: None } => {
            format!("makes {nodes} {}", kind.phrase())
        }
        Lie::Forge { kind, to: Some(to) } => {
            format!("makes {nodes} {} to {}", kind.phrase(), describe_targets(to))
        }
        Lie::Equivocate { second } => {
            format!("makes {nodes} equivocate towards {}", describe_targets(second))
        }
        Lie::Withhold { from } => {
            format!("makes {nodes} withhold messages from {}", describe_targets(from))
        }
        Lie::Replay { rate } => {
            format!("makes {nodes} replay an old message after {rate} of its messages")
        }
    }
}
