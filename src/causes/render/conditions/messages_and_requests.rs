//! Sentences that describe problems with messages, requests and load balancing in a failure's
//! explanation.
//!
//! Each function in `SENTENCES` handles some kinds of condition, and returns `None` for the others.
//! In its context, `node` and `peer` name the nodes of the step's main condition (its `fact`), and
//! `all_nodes` names the nodes of all of the step's conditions. For a message, the node is the
//! sender and the peer is the receiver.

use std::collections::BTreeSet;

use super::{LISTED_NODES_MAX, Narrator, SentenceContext, SentenceWriter, impairment_phrase};
use crate::causes::conditions::condition_kind::{ConditionKind, Stay};
use crate::causes::conditions::impairment::Impairment;
use crate::causes::conditions::step::Step;
use crate::english;
use crate::lab::text::service_explanations::Edge;
use crate::lab::text::{message_label, service_explanations};
use crate::oracles::finding::{format_exact, format_rounded};
use crate::sim::client::{ANSWER, CALL};
use crate::sim::{Address, CorruptionSite, DropReason, InstanceEvent, LieKind};

/// A group of at most this many nodes is short enough to name in a route.
const FEW_NODES: usize = 3;

pub(super) const SENTENCES: &[SentenceWriter] = &[
    network_sentence,
    call_sentence,
    dependency_sentence,
    load_sentence,
    instance_sentence,
    routing_sentence,
];

pub(super) const fn describe_drop(reason: DropReason) -> &'static str {
    match reason {
        DropReason::Network => "lost by the network",
        DropReason::Congested => "dropped by the congested network",
        DropReason::Fault(_) | DropReason::LinkDown => "dropped",
        DropReason::Down => "lost because the receiver is down",
        DropReason::Overflow => "dropped at a full queue",
        DropReason::Shed => "rejected by load shedding",
        DropReason::Expired => "dropped after expiring in a queue",
        DropReason::Unsent => "never sent because the sender crashes first",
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
            |nodes: &BTreeSet<Address>| nodes.len() <= FEW_NODES || narrator.graph.is_some();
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
            Some(LieKind::Contrary) => {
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
        ConditionKind::BitFlip(site) if context.fact.peer.is_none() => {
            format!("a bit flips {} {}", site.words(), context.all_nodes)
        }
        ConditionKind::BitFlip(CorruptionSite::Core) => {
            format!("{messages} are corrupted by a faulty CPU, before the checksum is computed")
        }
        ConditionKind::BitFlip(_) => format!("{messages} are corrupted in transit"),
        _ => return None,
    })
}

/// Describes calls that are slow or fail. The fact's node is the callee, and its peer the caller.
fn call_sentence(narrator: &Narrator, context: &SentenceContext<'_>) -> Option<String> {
    let fact = context.fact;
    Some(match &fact.kind {
        ConditionKind::Timeouts { impairment, is_partitioned: is_cut, timeout } => {
            let calls = describe_calls(narrator, context, if *is_cut { None } else { *impairment });
            let cause = if *is_cut { " while a fault cuts the link" } else { "" };
            if narrator.edge(fact.peer, fact.node).is_some_and(Edge::is_cut_short) {
                format!("{calls} time out at their deadline{cause}")
            } else {
                format!("{calls} time out after {}{cause}", format_rounded(*timeout))
            }
        }
        ConditionKind::SlowResponses { impairment, .. } => {
            format!("{} take far longer than usual", describe_calls(narrator, context, *impairment))
        }
        ConditionKind::CallsFail { reason, .. } => {
            let cause = narrator.edge(fact.peer, fact.node)?.why_calls_fail(*reason);
            let callers = narrator.format_nodes(context.step.peers());
            // Name the instances that were called. A call that failed before it was sent has no
            // instance, so name the target service in that case.
            let callee = if reason.is_sent() {
                context.all_nodes.clone()
            } else {
                narrator.service_name(fact.node)
            };
            format!("calls from {callers} to {callee} fail because {cause}")
        }
        _ => return None,
    })
}

/// Names the calls to the step's nodes, as in `calls from api to db, which is slow,`.
fn describe_calls(
    narrator: &Narrator,
    context: &SentenceContext<'_>,
    impairment: Option<Impairment>,
) -> String {
    let callee = context.nodes_with_impairment(impairment);
    if narrator.graph.is_none() {
        return format!("attempts at {callee}");
    }
    // Only some instances of the calling service may be affected.
    let callers = narrator.format_nodes(context.step.peers());
    format!("calls from {callers} to {callee}")
}

/// Describes a service that is held up by a dependency, or works for callers that have given up.
fn dependency_sentence(narrator: &Narrator, context: &SentenceContext<'_>) -> Option<String> {
    let SentenceContext { fact, all_nodes, .. } = context;
    let dependency = narrator.service_name(fact.peer);
    Some(match &fact.kind {
        ConditionKind::WorkersBlocked { .. } => {
            format!("all workers of {all_nodes} are busy, most of them waiting for {dependency}")
        }
        ConditionKind::PoolWait { connections } => {
            let size = english::count(*connections, "connection");
            let each = if context.step.nodes().len() > 1 { " per instance" } else { "" };
            format!(
                "requests at {all_nodes} wait for the pool to {dependency}, which has {size}{each}"
            )
        }
        ConditionKind::StillWaiting { caller_timeout, callee_timeout } => {
            let service = narrator.service_name(fact.node);
            let outer = format_exact(*caller_timeout);
            let inner = format_exact(*callee_timeout);
            format!(
                "when calls to {service} time out after {outer}, it is still waiting for \
                 {dependency}, with a timeout of {inner}"
            )
        }
        ConditionKind::WastedWork => {
            let serves = context.agree("serves", "serve");
            format!("{all_nodes} still {serves} requests whose callers have given up")
        }
        ConditionKind::DependencySkipped { has_fallback } => {
            narrator.edge(fact.node, fact.peer)?.describe_fallback(*has_fallback)
        }
        _ => return None,
    })
}

/// Compares the mean rate during a rise in load with `normal`, in requests per second.
fn compare_rate(step: &Step<'_>, normal: u64) -> String {
    /// A lower rate is measured too roughly to divide by.
    const NORMAL_MIN: u64 = 10;
    if normal < NORMAL_MIN {
        return "far more often than usual".to_owned();
    }
    // Each event stands for one second of the rise, and its `detail` is that second's requests.
    let seconds = step.conditions.iter().flat_map(|condition| condition.events());
    let requests: u64 = seconds.map(|second| second.detail).sum();
    let factor = requests as f64 / (step.count() * normal) as f64;
    let rounded = if factor < 3.0 { format!("{factor:.1}") } else { format!("{factor:.0}") };
    format!("about {rounded} times as often as usual")
}

/// Describes full queues, and the extra calls or retries that add to the load.
fn load_sentence(narrator: &Narrator, context: &SentenceContext<'_>) -> Option<String> {
    let all_nodes = &context.all_nodes;
    let service = narrator.service_name(context.fact.node);
    let is_graph = narrator.graph.is_some();
    Some(match &context.fact.kind {
        ConditionKind::QueueFull => {
            format!("{all_nodes} {} overloaded, with a full queue", context.agree("is", "are"))
        }
        ConditionKind::Queueing => {
            format!("all workers of {all_nodes} are busy, and requests queue")
        }
        ConditionKind::LoadRise { normal } if is_graph => {
            let caller = narrator.service_name(context.fact.peer);
            format!("{caller} calls {service} {}", compare_rate(context.step, *normal))
        }
        ConditionKind::LoadRise { normal } => {
            format!("clients make attempts {}", compare_rate(context.step, *normal))
        }
        ConditionKind::Retries => {
            format!("retries by {} add to the load", if is_graph { &service } else { "clients" })
        }
        _ => return None,
    })
}

/// Says how long the instances of a step stay in rotation.
fn describe_stay(context: &SentenceContext<'_>, stay: Stay) -> String {
    let states = context.step.conditions.iter().filter_map(|condition| condition.state());
    let longest = states.filter_map(|state| Some(state.to?.at.since(state.from.at))).max();
    match (stay, longest) {
        (Stay::Throughout, _) => "the whole time".to_owned(),
        (Stay::UntilRemoved, Some(longest)) => {
            let up_to = if context.step.conditions.len() > 1 { "up to " } else { "" };
            let removes = context.agree("its health check removes it", "health checks remove them");
            format!("for {up_to}{} before {removes}", format_rounded(longest))
        }
        _ => "for part of that time".to_owned(),
    }
}

/// Describes service instances that start, restart or are scaled down.
fn instance_sentence(narrator: &Narrator, context: &SentenceContext<'_>) -> Option<String> {
    let ConditionKind::InstanceChange(event) = context.fact.kind else { return None };
    let all_nodes = &context.all_nodes;
    if event == InstanceEvent::Starting {
        let verbs = context.agree("is starting, and serves", "are starting, and serve");
        return Some(format!("{all_nodes} {verbs} no request"));
    }

    let graph = narrator.graph.as_ref()?;
    let service = graph.of(context.fact.node?)?;
    if event == InstanceEvent::Standby {
        let name = &service.name;
        return Some(format!("few workers of {name} are busy, so the autoscaler scales it down"));
    }
    let single_instance = (context.step.nodes().len() == 1).then_some(all_nodes.as_str());
    Some(service_explanations::describe_instance_starts(graph, service, event, single_instance))
}

/// Describes where traffic goes. An instance is *in rotation* while the load balancer uses it.
fn routing_sentence(narrator: &Narrator, context: &SentenceContext<'_>) -> Option<String> {
    let SentenceContext { node, peer, all_nodes, .. } = context;
    Some(match &context.fact.kind {
        ConditionKind::AttractsTraffic => format!(
            "{node} fails its calls at once, so the least-request balancer sends it more than its share"
        ),
        ConditionKind::BreakerOpens => format!("the circuit breakers of {all_nodes} open"),
        ConditionKind::InRotation(impairment, stay) => {
            let state = impairment_phrase(*impairment, context.node_count);
            let stays = context.agree("stays", "stay");
            let duration = describe_stay(context, *stay);
            format!("{all_nodes} {state}, but {stays} in rotation {duration}")
        }
        ConditionKind::ReportedInRotation => format!(
            "{peer} reports {node} as unhealthy, but a monitor takes no instance out of rotation"
        ),
        ConditionKind::OutOfRotation(failure) => {
            let graph = narrator.graph.as_ref()?;
            let service = graph.of(context.fact.node?)?;
            let cause = service_explanations::why_probe_fails(graph, service, *failure);
            let runs = context.agree("runs, but is", "run, but are");
            let its = context.agree("its", "each");
            format!("{all_nodes} {runs} out of rotation: {its} health check {cause}")
        }
        _ => return None,
    })
}
