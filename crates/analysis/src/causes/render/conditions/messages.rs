//! Sentences that describe lost, late, forged or corrupted messages in a failure's explanation.
//!
//! An example is `"Accept" messages from n1 to n2 are dropped`. In the condition that such a
//! sentence describes, the `node` is the sender and the `peer` is the receiver.

use std::collections::BTreeSet;

use faultlab_lab::text::message_label;
use faultlab_sim::client::{ANSWER, CALL};
use faultlab_sim::{Address, CorruptionSite, DropReason, LieKind};

use super::{LISTED_NODES_MAX, Narrator, SentenceContext, SentenceWriter};
use crate::causes::conditions::condition_kind::ConditionKind;
use crate::causes::conditions::step::Step;

/// A group of at most this many nodes is short enough to name in a route.
const FEW_NODES: usize = 3;

pub(super) const SENTENCES: &[SentenceWriter] = &[network_sentence];

pub(super) const fn describe_drop(reason: DropReason) -> &'static str {
    match reason {
        DropReason::Network => "lost by the network",
        DropReason::Congested => "dropped by the congested network",
        DropReason::Fault(_) | DropReason::LinkDown => "dropped",
        DropReason::Down => "lost because the receiver is down",
        DropReason::Overflow => "dropped at a full queue",
        DropReason::Shed => "rejected by load shedding",
        DropReason::Expired => "dropped after expiring in a queue",
        DropReason::Checksum => "discarded for a bad checksum",
    }
}

/// Returns the name that diagrams give the messages of a kind, given its name in the trace.
fn message_name(narrator: &Narrator, kind: &'static str) -> &'static str {
    let mut kinds = narrator.messages.iter().copied().chain([&CALL, &ANSWER]);
    kinds.find(|known| known.name == kind).map_or(kind, message_label::kind_name)
}

/// Names the messages of a step, as in `Accept messages from n1 to n2`.
fn describe_messages(narrator: &Narrator, step: &Step<'_>) -> String {
    let names: BTreeSet<&str> =
        step.conditions.iter().map(|condition| condition.fact.label).collect();
    let name = match Vec::from_iter(names)[..] {
        [name] if name == ANSWER.name => "responses".to_owned(),
        [name] if name == CALL.name || message_name(narrator, name) == "request" => {
            "requests".to_owned()
        }
        [name] => format!("\"{}\" messages", message_name(narrator, name)),
        _ => "messages".to_owned(),
    };
    format!("{name} {}", describe_route(narrator, step))
}

/// Says where the messages of a step travel, as in `from n1 to n2`.
fn describe_route(narrator: &Narrator, step: &Step<'_>) -> String {
    let senders = step.nodes();
    let receivers = step.peers();
    let kind = &step.main().fact.kind;
    // The receiver is down, so it does not matter who sent the messages.
    if *kind == ConditionKind::Dropped(DropReason::Down) {
        return format!("to {}", narrator.format_nodes(receivers));
    }

    if senders.is_disjoint(&receivers) {
        // If only one end is a short list, name only that end.
        let is_short =
            |nodes: &BTreeSet<Address>| nodes.len() <= FEW_NODES || narrator.has_services();
        let are_senders_short = is_short(&senders);
        let are_receivers_short = is_short(&receivers);
        let from = narrator.format_nodes(senders);
        let to = narrator.format_nodes(receivers);
        return match (are_senders_short, are_receivers_short) {
            (false, true) => format!("to {to}"),
            (true, false) => format!("from {from}"),
            _ => format!("from {from} to {to}"),
        };
    }

    // For altered messages, name only the senders.
    if matches!(kind, ConditionKind::Falsified(_) | ConditionKind::BitFlip(_)) {
        return format!("from {}", narrator.format_nodes(senders));
    }
    describe_two_way_route(narrator, step)
}

/// Like `describe_route`, for a step in which some node is both a sender and a receiver.
fn describe_two_way_route(narrator: &Narrator, step: &Step<'_>) -> String {
    let facts = step.conditions.iter().map(|condition| &condition.fact);
    let distinct_links: BTreeSet<Link> =
        facts.filter_map(|fact| fact.node.zip(fact.peer)).collect();
    let links = Vec::from_iter(distinct_links);
    if let [(from, to), (back_from, back_to)] = links[..]
        && back_from == to
        && back_to == from
    {
        return format!("between {from} and {to}");
    }

    // Name the few nodes that all of the links touch. If there are too many, give one example.
    let senders = step.nodes();
    let receivers = step.peers();
    let hubs = find_hubs(links, &senders.union(&receivers).copied().collect());
    if hubs.len() > LISTED_NODES_MAX {
        let example = &step.first().fact;
        let from = narrator.format_nodes(example.node);
        let to = narrator.format_nodes(example.peer);
        return format!("on many links, such as from {from} to {to},");
    }
    let direction = if senders.is_subset(&hubs) {
        "from"
    } else if receivers.is_subset(&hubs) {
        "to"
    } else {
        "to or from"
    };
    format!("{direction} {}", narrator.format_nodes(hubs))
}

/// A sender and a receiver.
type Link = (Address, Address);

/// Greedily picks a few of `nodes` such that every link touches one of them (a vertex cover). Stops
/// early once there are too many to list.
fn find_hubs(mut links: Vec<Link>, nodes: &BTreeSet<Address>) -> BTreeSet<Address> {
    let mut hubs = BTreeSet::new();
    while !links.is_empty() && hubs.len() <= LISTED_NODES_MAX {
        let degree =
            |node: &Address| links.iter().filter(|(from, to)| from == node || to == node).count();
        let Some(hub) = nodes.iter().copied().max_by_key(degree) else { break };
        links.retain(|&(from, to)| from != hub && to != hub);
        hubs.insert(hub);
    }
    hubs
}

/// Describes messages that are lost, late, forged or corrupted.
fn network_sentence(narrator: &Narrator, context: &SentenceContext<'_>) -> Option<String> {
    let SentenceContext { node, peer, .. } = context;
    let messages = describe_messages(narrator, context.step);
    Some(match &context.fact.kind {
        ConditionKind::Dropped(reason @ (DropReason::Fault(_) | DropReason::Down)) => {
            format!("{messages} are {}", describe_drop(*reason))
        }
        ConditionKind::Dropped(reason) => format!("some {messages} are {}", describe_drop(*reason)),
        ConditionKind::Delayed { .. } => format!("{messages} are far later than usual"),
        ConditionKind::UnreadMessage => {
            let name = message_name(narrator, context.fact.label);
            format!(
                "{node} handles its expired timer while the {name} from {peer} waits in its inbox"
            )
        }
        ConditionKind::RequestMessageLost { request, reason } => {
            let first = &context.step.first().fact;
            let from = narrator.format_nodes(first.node);
            let to = narrator.format_nodes(context.step.peers());
            let name = message_name(narrator, first.label);
            let request = narrator.values.request(*request);
            format!("the {name} from {from} to {to} for {request} is {}", describe_drop(*reason))
        }
        ConditionKind::Falsified(lie) => match lie {
            Some(LieKind::Opposite) => {
                format!("{messages} say the opposite of what a correct node would")
            }
            Some(LieKind::Value) => format!("{messages} carry a forged value"),
            Some(LieKind::Denial) => format!("{messages} misreport the sender's history"),
            None => format!(
                "{messages} have stale or wrong content, although the stored data is correct"
            ),
        },
        ConditionKind::Equivocation { recipients: [one, other], .. } => {
            format!("{node} sends conflicting {}s to {one} and {other}", context.fact.label)
        }
        ConditionKind::BitFlip(site) => {
            let is_in_message = context.fact.peer.is_some();
            if !is_in_message {
                format!("a bit flips {} {}", site.phrase(), context.all_nodes)
            } else if *site == CorruptionSite::Core {
                format!("{messages} are corrupted by a faulty CPU, before the checksum is computed")
            } else {
                format!("{messages} are corrupted in transit")
            }
        }
        _ => return None,
    })
}
