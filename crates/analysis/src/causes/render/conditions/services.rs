//! Sentences that describe problems with calls, load, instances and load balancing in a failure's
//! explanation.
//!
//! Each function in `SENTENCES` handles some kinds of condition, and returns `None` for the others.
//! In its context, `node` and `peer` name the nodes of the step's main condition (its `fact`), and
//! `all_nodes` names the nodes of all of the step's conditions.

use faultlab_lab::text::service_explanations::{self, Edge};
use faultlab_protocols::oracles::finding::{format_exact, format_rounded};
use faultlab_sim::InstanceEvent;
use faultlab_support::english;

use super::{Narrator, SentenceContext, SentenceWriter, impairment_phrase};
use crate::causes::conditions::condition_kind::{ConditionKind, Stay};
use crate::causes::conditions::impairment::Impairment;
use crate::causes::conditions::step::Step;

pub(super) const SENTENCES: &[SentenceWriter] =
    &[call_sentence, dependency_sentence, load_sentence, instance_sentence, routing_sentence];

/// Describes calls that are slow or fail. The fact's node is the callee, and its peer the caller.
fn call_sentence(narrator: &Narrator, context: &SentenceContext<'_>) -> Option<String> {
    let fact = context.fact;
    Some(match &fact.kind {
        ConditionKind::Timeouts { impairment, is_partitioned, timeout } => {
            // A cut link explains the timeouts, so do not also name an impairment of the callee.
            let impairment = if *is_partitioned { None } else { *impairment };
            let calls = describe_calls(narrator, context, impairment);
            let cause = if *is_partitioned { " while a fault cuts the link" } else { "" };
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
    if !narrator.has_services() {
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
    let has_services = narrator.has_services();
    Some(match &context.fact.kind {
        ConditionKind::QueueFull => {
            format!("{all_nodes} {} overloaded, with a full queue", context.agree("is", "are"))
        }
        ConditionKind::Queueing => {
            format!("all workers of {all_nodes} are busy, and requests queue")
        }
        ConditionKind::LoadRise { normal } if has_services => {
            let caller = narrator.service_name(context.fact.peer);
            format!("{caller} calls {service} {}", compare_rate(context.step, *normal))
        }
        ConditionKind::LoadRise { normal } => {
            format!("clients make attempts {}", compare_rate(context.step, *normal))
        }
        ConditionKind::Retries => {
            format!(
                "retries by {} add to the load",
                if has_services { &service } else { "clients" }
            )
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
    let service = graph.service_of(context.fact.node?)?;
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
            let service = graph.service_of(context.fact.node?)?;
            let cause = service_explanations::why_probe_fails(graph, service, *failure);
            let runs = context.agree("runs, but is", "run, but are");
            let its = context.agree("its", "each");
            format!("{all_nodes} {runs} out of rotation: {its} health check {cause}")
        }
        _ => return None,
    })
}
