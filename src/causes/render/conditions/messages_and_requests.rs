//! Sentences that describe problems with messages, requests and load balancing in a failure's
//! explanation.

use std::collections::BTreeSet;

use super::{LISTED_NODES_MAX, Narrator, SentenceContext, SentenceWriter, impairment_phrase};
use crate::causes::conditions::condition_kind::{ConditionKind, Stay};
use crate::causes::conditions::step::Step;
use crate::english;
use crate::lab::text::service_explanations::Edge;
use crate::lab::text::{message_label, service_explanations};
use crate::oracles::finding::{format_exact, format_rounded};
use crate::sim::client::{ANSWER, CALL};
use crate::sim::{Address, CorruptionSite, DropReason, InstanceEvent, LieKind};

pub(super) const SENTENCES: &[SentenceWriter] =
    &[network_sentence, call_sentence, load_sentence, routing_sentence];

pub(super) const fn describe_drop(why: DropReason) -> &'static str {
    match why {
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
    kinds.find(|it| it.name == kind).map_or(kind, message_label::kind_name)
}

/// Names the messages of a step, as in `Accept messages from n1 to n2`.
fn describe_messages(narrator: &Narrator, step: &Step<'_>) -> String {
    let names: BTreeSet<&str> = step.conditions.iter().map(|it| it.fact.label).collect();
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

fn describe_route(narrator: &Narrator, step: &Step<'_>) -> String {
    let (senders, receivers) = (step.nodes(), step.peers());
    let is_few = |nodes: &BTreeSet<Address>| nodes.len() <= 3 || narrator.layout.is_some();
    let is_one_way = senders.is_disjoint(&receivers);
    if step.main().fact.kind == ConditionKind::Dropped(DropReason::Down)
        || is_one_way && !is_few(&senders) && is_few(&receivers)
    {
        return format!("to {}", narrator.format_nodes(receivers));
    }
    let is_altered =
        matches!(step.main().fact.kind, ConditionKind::Falsified(_) | ConditionKind::BitFlip(_));
    if is_altered && !is_one_way || is_one_way && is_few(&senders) && !is_few(&receivers) {
        return format!("from {}", narrator.format_nodes(senders));
    }
    if is_one_way {
        let [from, to] = [senders, receivers].map(|it| narrator.format_nodes(it));
        return format!("from {from} to {to}");
    }
    let links = step.conditions.iter().filter_map(|it| it.fact.node.zip(it.fact.peer));
    let mut links = Vec::from_iter(links.collect::<BTreeSet<_>>());
    if let [(one, other), back] = links[..]
        && back == (other, one)
    {
        return format!("between {one} and {other}");
    }
    // Greedily pick a few nodes such that every affected link touches one of them (a vertex cover).
    let mut hubs = BTreeSet::new();
    let degree = |links: &[(Address, Address)], node: Address| {
        links.iter().filter(|link| link.0 == node || link.1 == node).count()
    };
    while let Some(hub) = senders.union(&receivers).max_by_key(|it| degree(&links, **it))
        && !links.is_empty()
        && hubs.len() <= LISTED_NODES_MAX
    {
        links.retain(|link| link.0 != *hub && link.1 != *hub);
        hubs.insert(*hub);
    }
    let way = match (senders.is_subset(&hubs), receivers.is_subset(&hubs)) {
        _ if hubs.len() > LISTED_NODES_MAX => {
            let fact = &step.first().fact;
            let [from, to] = [fact.node, fact.peer].map(|it| narrator.format_nodes(it));
            return format!("on many links, such as from {from} to {to},");
        }
        (true, _) => "from",
        (_, true) => "to",
        _ => "to or from",
    };
    format!("{way} {}", narrator.format_nodes(hubs))
}

fn network_sentence(narrator: &Narrator, it: &SentenceContext<'_>) -> Option<String> {
    let (messages, node) = (describe_messages(narrator, it.step), &it.node);
    Some(match &it.fact.kind {
        ConditionKind::Dropped(reason @ (DropReason::Fault(_) | DropReason::Down)) => {
            format!("{messages} are {}", describe_drop(*reason))
        }
        ConditionKind::Dropped(reason) => format!("some {messages} are {}", describe_drop(*reason)),
        ConditionKind::Delayed { .. } => format!("{messages} are far later than usual"),
        ConditionKind::UnreadMessage => {
            let name = message_name(narrator, it.fact.label);
            format!(
                "{} handles its expired timer while the {name} from {} waits in its inbox",
                it.node, it.peer
            )
        }
        ConditionKind::RequestMessageLost { request, reason } => {
            let first = &it.step.first().fact;
            let (from, to) =
                (narrator.format_nodes(first.node), narrator.format_nodes(it.step.peers()));
            let (name, request) =
                (message_name(narrator, first.label), narrator.values.request(*request));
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
            format!("{node} sends conflicting {}s to {one} and {other}", it.fact.label)
        }
        ConditionKind::BitFlip(site) if it.fact.peer.is_none() => {
            format!("a bit flips {} {}", site.words(), it.all_nodes)
        }
        ConditionKind::BitFlip(CorruptionSite::Core) => {
            format!("{messages} are corrupted by a faulty CPU, before the checksum is computed")
        }
        ConditionKind::BitFlip(_) => format!("{messages} are corrupted in transit"),
        _ => return None,
    })
}

fn call_sentence(narrator: &Narrator, it: &SentenceContext<'_>) -> Option<String> {
    let (node, peer) = (narrator.service_name(it.fact.node), narrator.service_name(it.fact.peer));
    // Only some instances of the calling service may be affected.
    let callers = narrator.format_nodes(it.step.peers());
    let calls = |impairment| match it.nodes_with_impairment(impairment) {
        callee if narrator.layout.is_some() => format!("calls from {callers} to {callee}"),
        callee => format!("attempts at {callee}"),
    };
    Some(match &it.fact.kind {
        ConditionKind::Timeouts { impairment, is_cut, timeout } => {
            let calls = calls(impairment.filter(|_| !is_cut));
            let cut = if *is_cut { " while a fault cuts the link" } else { "" };
            if narrator.edge(it.fact.peer, it.fact.node).is_some_and(Edge::is_cut_short) {
                return Some(format!("{calls} time out at their deadline{cut}"));
            }
            format!("{calls} time out after {}{cut}", format_rounded(*timeout))
        }
        ConditionKind::SlowResponses { impairment, .. } => {
            format!("{} take far longer than usual", calls(*impairment))
        }
        ConditionKind::WorkersBlocked { .. } => {
            format!("all workers of {} are busy, most of them waiting for {peer}", it.all_nodes)
        }
        ConditionKind::PoolWait { connections } => {
            let size = english::count(*connections, "connection");
            let each = if it.step.nodes().len() > 1 { " per instance" } else { "" };
            format!(
                "requests at {} wait for the pool to {peer}, which has {size}{each}",
                it.all_nodes
            )
        }
        ConditionKind::StillWaiting { caller_timeout, callee_timeout } => {
            let (outer, inner) = (format_exact(*caller_timeout), format_exact(*callee_timeout));
            format!(
                "when calls to {node} time out after {outer}, it is still waiting for {peer}, with \
                 a timeout of {inner}"
            )
        }
        ConditionKind::WastedWork => format!(
            "{} still {} requests whose callers have given up",
            it.all_nodes,
            it.verb("serves", "serve")
        ),
        ConditionKind::CallsFail { reason, .. } => {
            let edge = narrator.edge(it.fact.peer, it.fact.node)?;
            // Name the instances that were called. A call that failed before it was sent has no
            // instance, so name the target service in that case.
            let callee = if reason.is_sent() { &it.all_nodes } else { &node };
            format!(
                "calls from {callers} to {callee} fail because {}",
                edge.why_calls_fail(*reason)
            )
        }
        ConditionKind::DependencySkipped { has_fallback } => {
            narrator.edge(it.fact.node, it.fact.peer)?.describe_fallback(*has_fallback)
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
    let seconds = step.conditions.iter().flat_map(|condition| condition.events());
    let requests: u64 = seconds.map(|second| second.size).sum();
    let factor = requests as f64 / (step.count() * normal) as f64;
    let decimals = usize::from(factor < 3.0);
    format!("about {factor:.decimals$} times as often as usual")
}

fn load_sentence(narrator: &Narrator, it: &SentenceContext<'_>) -> Option<String> {
    let (node, peer) = (narrator.service_name(it.fact.node), narrator.service_name(it.fact.peer));
    let (is_graph, all) = (narrator.layout.is_some(), &it.all_nodes);
    Some(match &it.fact.kind {
        ConditionKind::QueueFull => {
            format!("{all} {} overloaded, with a full queue", it.verb("is", "are"))
        }
        ConditionKind::Queueing => format!("all workers of {all} are busy, and requests queue"),
        ConditionKind::LoadRise { normal } if is_graph => {
            format!("{peer} calls {node} {}", compare_rate(it.step, *normal))
        }
        ConditionKind::LoadRise { normal } => {
            format!("clients make attempts {}", compare_rate(it.step, *normal))
        }
        ConditionKind::Retries => {
            format!("retries by {} add to the load", if is_graph { &node } else { "clients" })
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
            let removes = context.verb("its health check removes it", "health checks remove them");
            format!("for {up_to}{} before {removes}", format_rounded(longest))
        }
        _ => "for part of that time".to_owned(),
    }
}

fn routing_sentence(narrator: &Narrator, it: &SentenceContext<'_>) -> Option<String> {
    let SentenceContext { node, all_nodes, .. } = it;
    Some(match &it.fact.kind {
        ConditionKind::AttractsTraffic => format!(
            "{node} fails its calls at once, so the least-request balancer sends it more than its share"
        ),
        ConditionKind::InstanceChange(InstanceEvent::Starting) => {
            format!(
                "{all_nodes} {} no request",
                it.verb("is starting, and serves", "are starting, and serve")
            )
        }
        ConditionKind::InstanceChange(InstanceEvent::Standby) => {
            let service = &narrator.layout.as_ref()?.of(it.fact.node?)?.name;
            format!("few workers of {service} are busy, so the autoscaler scales it down")
        }
        ConditionKind::InstanceChange(event) => {
            let layout = narrator.layout.as_ref()?;
            let service = layout.of(it.fact.node?)?;
            let only = (it.step.nodes().len() == 1).then_some(all_nodes.as_str());
            service_explanations::describe_instance_starts(layout, service, *event, only)
        }
        ConditionKind::BreakerOpens => {
            format!("the circuit breakers of {all_nodes} open")
        }
        ConditionKind::InRotation(impairment, stay) => {
            let state = impairment_phrase(*impairment, it.node_count);
            let stays = it.verb("stays", "stay");
            format!("{all_nodes} {state}, but {stays} in rotation {}", describe_stay(it, *stay))
        }
        ConditionKind::ReportedInRotation => format!(
            "{} reports {node} as unhealthy, but a monitor takes no instance out of rotation",
            it.peer
        ),
        ConditionKind::OutOfRotation(why) => {
            let layout = narrator.layout.as_ref()?;
            let why =
                service_explanations::why_probe_fails(layout, layout.of(it.fact.node?)?, *why);
            let runs = it.verb("runs, but is", "run, but are");
            format!(
                "{all_nodes} {runs} out of rotation: {} health check {why}",
                it.verb("its", "each")
            )
        }
        _ => return None,
    })
}
