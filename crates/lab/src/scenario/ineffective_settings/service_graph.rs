//! Warnings about the faults, mechanisms and settings that have no effect in a service graph.
//!
//! The graph's `services` include its *traffic sources*: groups of external users.

use faultlab_protocols::faults::{Change, FaultSpec, Target};
use faultlab_protocols::protocols::mesh::{
    Action, ActionSpec, DependencySpec, ResolvedService, ServiceGraph, ServiceSpec,
};
use faultlab_sim::{Address, Span};

use super::Advice;
use crate::parse::Problem;
use crate::parse::source_map::Step::{Entry, Field, Item};
use crate::scenario::{Mechanism, Scenario, resolve_service_graph};

pub(super) fn warnings(scenario: &Scenario) -> Vec<Problem> {
    let Some(graph) = scenario.service_graph() else { return Vec::new() };
    let mut problems = Vec::new();
    for (index, planned) in scenario.faults.iter().enumerate() {
        let fault = resolve_service_graph::resolve_targets(scenario, &planned.fault);
        if let Some(advice) = fault_warning(&graph, fault.inner()) {
            let path = [Field("faults"), Item(index), Field("fault")];
            problems.push(advice.into_problem(&format!("the fault `{}`", planned.id), &path));
        }
    }
    for (index, part) in graph.services.iter().enumerate() {
        for problem in part_warnings(&graph, part) {
            problems.push(problem.under(&[Field("protocol"), Item(0), Entry(index)]));
        }
    }
    problems
}

/// Lists the warnings about one service or traffic source, with paths relative to it.
fn part_warnings(graph: &ServiceGraph, part: &ResolvedService) -> Vec<Problem> {
    let mut problems = Vec::new();
    if part.is_traffic_source() {
        problems.extend(traffic_source_warnings(&part.spec));
    }
    // A service with `updates` downloads the `release` that another service publishes.
    if let Some(updates) = &part.spec.updates
        && let Some(publisher) = find_service(graph, &updates.from)
        && publisher.spec.release.is_none()
    {
        let reason = "its source publishes nothing";
        problems.push(field_warning("updates", reason, "a `release` on the source"));
    }
    // A service with `repairs` models a team of operators.
    if let Some(repairs) = &part.spec.repairs {
        for (index, action) in repairs.actions.iter().enumerate() {
            if let Some(problem) = action_warning(graph, action) {
                problems.push(problem.under(&[Field("repairs"), Field("actions"), Item(index)]));
            }
        }
    }
    for (index, &callee) in part.dependencies.iter().enumerate() {
        for problem in
            dependency_warnings(part, part.dependency_spec(index), &graph.services[callee])
        {
            problems.push(problem.under(&[Field("depends_on"), Entry(index)]));
        }
    }
    if is_unused(graph, part) {
        let advice = Advice::new("nothing calls it", "its name in a `depends_on`");
        problems.push(advice.into_problem(&format!("`{}`", part.name), &[]));
    }
    problems
}

/// Creates the warning that a field has no effect. Its path consists of only the field.
fn field_warning(field: &'static str, reason: &str, expected: &str) -> Problem {
    Advice::new(reason, expected).into_problem(&format!("`{field}`"), &[Field(field)])
}

/// Warns of the settings of a traffic source that apply only to services, such as `workers`.
fn traffic_source_warnings(spec: &ServiceSpec) -> Vec<Problem> {
    let default = ServiceSpec::default();
    // Each entry is a field's name in a file, and whether the file has changed that field.
    let service_fields = [
        ("replicas", spec.replicas != default.replicas),
        ("workers", spec.workers != default.workers),
        ("queue", spec.queue != default.queue),
        ("service_time", spec.service_time.mean() != Span::ZERO),
        ("cache", spec.cache.is_some()),
        ("health_check", spec.health_check != default.health_check),
        ("kinds", !spec.kinds.is_empty()),
        ("slow_start", spec.slow_start != default.slow_start),
        ("cold_after", spec.cold_after.is_some()),
        ("command", spec.command.is_some()),
        ("guards", !spec.guards.is_empty()),
        ("repairs", spec.repairs.is_some()),
    ];
    let reason = "an entry with a `rate` only sends requests";
    service_fields
        .into_iter()
        .filter(|(_, is_set)| *is_set)
        .map(|(field, _)| field_warning(field, reason, "this setting on a service"))
        .collect()
}

/// Warns of a repair action that cannot apply to its target.
fn action_warning(graph: &ServiceGraph, action: &ActionSpec) -> Option<Problem> {
    let target = find_service(graph, &action.on)?;
    match action.effect {
        Action::Promote if !has_replica(graph, &action.on) => {
            let reason = "only a former primary can be promoted";
            Some(field_warning("does", reason, "the `primary` of a `replica_of`"))
        }
        Action::Withdraw if target.spec.release.is_none() => {
            let reason = "this service publishes nothing";
            Some(field_warning("does", reason, "a service with a `release`"))
        }
        _ => None,
    }
}

fn dependency_warnings(
    caller: &ResolvedService,
    dependency: &DependencySpec,
    callee: &ResolvedService,
) -> Vec<Problem> {
    let default = DependencySpec::default();
    let mut problems = Vec::new();
    if dependency.attempts == 1 {
        let reason = "there is only one attempt";
        let expected = "`attempts: 2` or more";
        if dependency.retry_on.is_some() {
            problems.push(field_warning("retry_on", reason, expected));
        }
        if dependency.max_retry_delay.is_some() {
            problems.push(field_warning("max_retry_delay", reason, expected));
        }
    }
    if caller.is_traffic_source() && dependency.pool != default.pool {
        let reason = "each user has a connection of their own";
        problems.push(field_warning("pool", reason, "a `pool` between two services"));
    }
    if dependency.idle_timeout.is_some() && callee.spec.max_connections.is_none() {
        let reason = "the dependency accepts any number of connections";
        problems.push(field_warning("idle_timeout", reason, "`max_connections` on it"));
    }
    if is_queue(caller) && dependency.timeout != default.timeout {
        let reason = "a message queue waits for its visibility timeout";
        problems.push(field_warning("timeout", reason, "`visibility_timeout`"));
    }
    if dependency.hedge.is_some_and(|delay| delay >= dependency.timeout) {
        let reason = "the attempt has timed out by then";
        problems.push(field_warning("hedge", reason, "a delay shorter than `timeout`"));
    }
    problems
}

/// Returns whether a service gets no calls and does nothing by itself.
fn is_unused(graph: &ServiceGraph, part: &ResolvedService) -> bool {
    let ServiceSpec { rate, repairs, command, lease, replica_of, release, updates, .. } =
        &part.spec;
    let acts_by_itself = rate.is_some()
        || repairs.is_some()
        || command.is_some()
        || lease.is_some()
        || replica_of.is_some()
        || release.is_some()
        || updates.is_some();
    part.callers.is_empty() && !acts_by_itself && !has_replica(graph, &part.name)
}

/// Returns why a listed mechanism has no effect in a service graph, and what to write instead.
pub(super) fn mechanism_warning(scenario: &Scenario, mechanism: Mechanism) -> Option<Advice> {
    let has_message_queue = scenario.service_graph()?.services.iter().any(is_queue);
    // The scenario's `service` field gives each instance a queue of work, on which deadlines,
    // bulkheads and load shedding do have an effect.
    let has_work_queues = scenario.service.is_some();
    let per_dependency =
        |expected| Advice::new("a `Mesh` configures it for each dependency", expected);
    Some(match mechanism {
        Mechanism::Retry => per_dependency("`attempts: 3` in `depends_on`"),
        Mechanism::RetryBudget => per_dependency("`retry_budget: 0.1` in `depends_on`"),
        Mechanism::CircuitBreaker => per_dependency("`circuit_breaker: ()` in `depends_on`"),
        Mechanism::DeepCheck | Mechanism::Ejection if scenario.monitors.is_empty() => Advice::new(
            "a `Mesh` configures a health check for each service",
            "`health_check: (sends_request: true)` in the service",
        ),
        Mechanism::Checksum | Mechanism::Scrub => no_data(),
        Mechanism::DiskWatchdog if !has_message_queue => no_disk(),
        Mechanism::Deadlines if !has_work_queues => {
            per_dependency("`deadline: \"3s\"` in `depends_on`")
        }
        Mechanism::Bulkhead if !has_work_queues => per_dependency("a small `pool` in `depends_on`"),
        Mechanism::LoadShedding if !has_work_queues => {
            Advice::new("a `Mesh` configures it for each service", "a short `queue`")
        }
        _ => return None,
    })
}

/// Returns why a fault has no effect on the services that it targets, and what to write instead.
pub(super) fn fault_warning(graph: &ServiceGraph, fault: &FaultSpec) -> Option<Advice> {
    let targets: Vec<&ResolvedService> =
        graph.services.iter().filter(|part| is_target(part, fault)).collect();
    let callers = || targets.iter().flat_map(|target| &target.callers);
    // Service instances are nodes, whereas traffic sources are clients.
    let is_called_by_service = callers().any(|caller| caller.is_node());
    let is_called_by_users = callers().any(|caller| !caller.is_node());

    Some(match fault {
        FaultSpec::ForgetfulDisk { .. }
        | FaultSpec::SlowDisk { .. }
        | FaultSpec::FrozenDisk { .. }
        | FaultSpec::FullDisk { .. }
        | FaultSpec::EarlyAnswer { .. }
        | FaultSpec::Config { change: Change::NoSync, .. }
            if !targets.iter().any(|target| is_queue(target)) =>
        {
            no_disk()
        }
        FaultSpec::FlipBit { .. }
        | FaultSpec::FaultyCore { .. }
        | FaultSpec::GrayContent { .. } => no_data(),
        FaultSpec::ClockStep { .. } if !has_deadlines(graph) => {
            Advice::new("only deadlines read the clock", "a `deadline`, or `ClockDrift`")
        }
        // This fault drops only messages between clients and the target.
        FaultSpec::GrayLink { .. } if !is_called_by_users => {
            Advice::new("no traffic source calls this service", "`Gray` or `ChannelOmission`")
        }
        FaultSpec::Lie { .. } if !is_called_by_service => {
            Advice::new("it alters only responses to other services", "`Errors`")
        }
        // This fault resends old messages. A service without dependencies sends only responses.
        FaultSpec::Replay { .. } if targets.iter().all(|target| target.dependencies.is_empty()) => {
            let reason = "callers ignore a response that they already have";
            Advice::new(reason, "a service that makes calls")
        }
        FaultSpec::SoftwareBug { .. }
            if !targets.iter().any(|target| has_guards_or_updates(target)) =>
        {
            let reason = "this service has no `guards` or `updates`";
            Advice::new(reason, "`Errors` for a bug that fails requests")
        }
        FaultSpec::Partition { .. } | FaultSpec::Withhold { .. }
            if !is_called_by_service && !has_calls_between_services(graph) =>
        {
            Advice::new("no service calls another", "`ChannelOmission` from a traffic source")
        }
        _ => return None,
    })
}

fn no_disk() -> Advice {
    Advice::new(
        "only a message queue writes to a disk",
        "`Slow` or `Pause` for a service with a slow disk",
    )
}

fn no_data() -> Advice {
    Advice::new(
        "requests and responses between services carry no data",
        "`Errors` for failed requests, or `Lie(kind: Value)` for stale responses",
    )
}

/// Returns whether a fault can affect `part`. One that names no nodes can affect every service.
fn is_target(part: &ResolvedService, fault: &FaultSpec) -> bool {
    let nodes: &[Address] = match fault.target() {
        Some(Target::Node(node)) => std::slice::from_ref(node),
        Some(Target::Nodes(nodes)) => nodes,
        _ => return !part.is_traffic_source(),
    };
    part.instances().any(|instance| nodes.contains(&instance))
}

fn find_service<'a>(graph: &'a ServiceGraph, name: &str) -> Option<&'a ResolvedService> {
    graph.services.iter().find(|part| part.name == name)
}

fn is_queue(part: &ResolvedService) -> bool {
    part.spec.message_queue.is_some()
}

/// Returns whether a service has a job in which a software bug can show: it rejects the admin
/// commands that would stop a service that it `guards`, or it downloads `updates`.
fn has_guards_or_updates(part: &ResolvedService) -> bool {
    !part.spec.guards.is_empty() || part.spec.updates.is_some()
}

fn has_replica(graph: &ServiceGraph, name: &str) -> bool {
    let mut replicas = graph.services.iter().filter_map(|part| part.spec.replica_of.as_ref());
    replicas.any(|replica| replica.primary == name)
}

fn has_deadlines(graph: &ServiceGraph) -> bool {
    let mut dependencies = graph.services.iter().flat_map(|part| part.spec.depends_on.iter());
    dependencies.any(|(_, dependency)| dependency.deadline.is_some())
}

fn has_calls_between_services(graph: &ServiceGraph) -> bool {
    graph.services.iter().any(|part| !part.is_traffic_source() && !part.dependencies.is_empty())
}
