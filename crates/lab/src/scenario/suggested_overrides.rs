//! The numeric settings that are worth changing when a run fails: timeouts, retries, budgets and
//! sizes. Each is written in the syntax of `--set`, such as `api.db.timeout = 50ms`.
//!
//! New durations are given as percentages of the current one: `&[50, 400]` suggests half of it and
//! four times it.
//!
//! The suggestions are only candidates: the caller reruns the scenario with each to see if it
//! helps.

use faultlab_protocols::mechanisms::circuit_breaker::{BreakerSpec, Scope};
use faultlab_protocols::protocols::ProtocolSpec;
use faultlab_protocols::protocols::mesh::{DependencySpec, Kind, ResolvedService, ServiceGraph};
use faultlab_protocols::workloads::WorkloadSpec;
use faultlab_sim::{Address, Span, SpanRange};
use itertools::Itertools;

use super::Scenario;
use super::mitigations::SHORT_QUEUE;

/// Multiplies a duration by a percentage, keeping two significant digits and at least 1 ms.
pub fn scaled(span: Span, percent: u64) -> Span {
    // Divide by 100 for the percentage, and by 1,000 to convert microseconds to milliseconds.
    let millis = (span.0.saturating_mul(percent) / 100_000).max(1);
    // The place value of the second digit, such as 100 for 1,234 ms, which becomes 1,200 ms.
    let unit = 10_u64.pow(millis.ilog10().saturating_sub(1));
    Span::millis(millis / unit * unit)
}

fn duration_overrides(name: &str, span: Span, percents: &[u64]) -> Vec<String> {
    percents.iter().map(|percent| format!("{name} = {}", scaled(span, *percent))).collect()
}

fn range_overrides(name: &str, range: &SpanRange, percents: &[u64]) -> Vec<String> {
    percents.iter().map(|percent| range_override(name, range, *percent)).collect()
}

fn range_override(name: &str, range: &SpanRange, percent: u64) -> String {
    let low = scaled(*range.0.start(), percent);
    let high = scaled(*range.0.end(), percent);
    format!("{name} = {low}..{high}")
}

/// Lists setting overrides that might prevent a failure, starting with the services closest to the
/// `faulty` nodes. None of them weakens a guarantee.
pub fn settings(scenario: &Scenario, faulty: &[Address]) -> Vec<String> {
    if let ProtocolSpec::Mesh(spec) = &scenario.protocol {
        return graph_overrides(&ServiceGraph::new(spec), faulty);
    }
    let mut settings = protocol_overrides(&scenario.protocol);
    if let WorkloadSpec::Register(spec) = &scenario.workload {
        settings.extend(duration_overrides("workload.timeout", spec.timeout, &[50, 400]));
    }
    if let Some(service) = &scenario.service {
        settings.push(format!("service.queue = {}", (service.queue / 10).max(1)));
    }
    settings
}

/// A useful timeout is this many times the mean response time, which even slow calls stay below.
const TIMEOUT_FACTOR: f64 = 8.0;

/// Suggests a timeout that fits the response time, for each call to a `faulty` service whose
/// timeout is more than ten times as long. A fraction of such a timeout, as `settings` suggests,
/// can still be longer than any user waits.
pub fn useful_timeouts(scenario: &Scenario, faulty: &[Address]) -> Vec<String> {
    let Some(graph) = scenario.service_graph() else { return Vec::new() };
    let round_trip = scenario.network.longest_latency();
    let callers = graph
        .services
        .iter()
        .filter(|part| !part.is_traffic_source() && part.spec.message_queue.is_none());

    let mut settings = Vec::new();
    for caller in callers {
        for (dependency_index, &callee_index) in caller.dependencies.iter().enumerate() {
            let callee = &graph.services[callee_index];
            if !is_faulty(callee, faulty) {
                continue;
            }
            let useful = useful_timeout(&graph, callee_index, round_trip);
            if useful.0 < caller.dependency_spec(dependency_index).timeout.0 / 10 {
                settings.push(format!("{}.{}.timeout = {useful}", caller.name, callee.name));
            }
        }
    }
    settings
}

/// Returns a rounded timeout that suits the slowest request type of the service at index `service`.
fn useful_timeout(graph: &ServiceGraph, service: usize, round_trip: Span) -> Span {
    let slowest = (0..=graph.kinds.len() as u8)
        .map(|kind| mean_response_micros(graph, service, Kind(kind), round_trip))
        .fold(0.0, f64::max);
    scaled(Span((slowest * TIMEOUT_FACTOR) as u64), 100)
}

/// Estimates a service's response time by adding up all calls that a request of `kind` waits for.
fn mean_response_micros(graph: &ServiceGraph, service: usize, kind: Kind, round_trip: Span) -> f64 {
    let mut total = 0.0;
    for (index, callee) in graph.services.iter().enumerate() {
        let time_per_call = callee.mean_service_time_of(kind) + round_trip;
        total += graph.mean_calls_to(service, kind, index) * time_per_call.0 as f64;
    }
    total
}

fn is_faulty(service: &ResolvedService, faulty: &[Address]) -> bool {
    service.instances().any(|instance| faulty.contains(&instance))
}

/// Lists overrides for the circuit breaker of a cluster's clients.
pub fn client_breaker_settings(scenario: &Scenario) -> Vec<String> {
    let WorkloadSpec::Register(spec) = &scenario.workload else { return Vec::new() };
    breaker_overrides("workload.breaker", spec.breaker)
}

/// Lists overrides for a protocol's own settings. A timeout usually gets a shorter value, which
/// detects a failure sooner, and a longer one, which tolerates more delay.
fn protocol_overrides(protocol: &ProtocolSpec) -> Vec<String> {
    match protocol {
        ProtocolSpec::Raft(spec) => {
            range_overrides("election_timeout", &spec.election_timeout, &[50, 400])
        }
        ProtocolSpec::MultiPaxos(spec) => {
            range_overrides("election_timeout", &spec.election_timeout, &[50, 400])
        }
        ProtocolSpec::Paxos(spec) => range_overrides("protocol.timeout", &spec.timeout, &[50, 400]),
        ProtocolSpec::Pbft(spec) => {
            duration_overrides("view_timeout", spec.view_timeout, &[30, 400])
        }
        ProtocolSpec::HotStuff(spec) => {
            duration_overrides("protocol.timeout", spec.timeout, &[30, 400])
        }
        ProtocolSpec::Tendermint(spec) => {
            duration_overrides("protocol.timeout", spec.timeout, &[30, 400])
        }
        ProtocolSpec::TwoPhaseCommit(spec) => {
            range_overrides("vote_timeout", &spec.vote_timeout, &[50, 400])
        }
        // Suggest one change, which raises all three timeouts tenfold. Three-phase commit is safe
        // only if every timeout exceeds the longest message delay.
        ProtocolSpec::ThreePhaseCommit(spec) => {
            let timeouts = [
                ("vote_timeout", &spec.vote_timeout),
                ("reply_timeout", &spec.reply_timeout),
                ("decision_timeout", &spec.decision_timeout),
            ];
            vec![timeouts.iter().map(|(name, range)| range_override(name, range, 1_000)).join(", ")]
        }
        ProtocolSpec::PrimaryBackup(spec) => duration_overrides("lease", spec.lease, &[50, 400]),
        ProtocolSpec::Generals(spec) => range_overrides("round", &spec.round, &[400]),
        // Keep death certificates (tombstones) ten times as long, or double `k`, which makes a node
        // spread a rumour for longer.
        ProtocolSpec::Gossip(spec) => {
            let mut settings = duration_overrides("certificate_life", spec.tombstone_ttl, &[1_000]);
            settings.push(format!("k = {}", spec.k.saturating_mul(2)));
            settings
        }
        // Here and for phi accrual, raise the setting to a minimum first, so that a tiny or zero
        // value still grows.
        ProtocolSpec::Swim(spec) => {
            vec![format!("suspicion_rounds = {}", spec.suspicion_rounds.max(2).saturating_mul(5))]
        }
        ProtocolSpec::PhiAccrual(spec) => duration_overrides(
            "acceptable_pause",
            spec.acceptable_pause.max(Span::millis(250)),
            &[400],
        ),
        _ => Vec::new(),
    }
}

/// Lists the overrides for a service graph, sorted by how far the service that each concerns is
/// from a faulty one.
fn graph_overrides(graph: &ServiceGraph, faulty: &[Address]) -> Vec<String> {
    let hops = hops_to_fault(graph, faulty);
    let mut settings_with_hops: Vec<(usize, String)> = Vec::new();
    for (index, part) in graph.services.iter().enumerate() {
        for (dependency_index, &callee) in part.dependencies.iter().enumerate() {
            let dependency = part.dependency_spec(dependency_index);
            for setting in dependency_overrides(part, dependency, &graph.services[callee]) {
                settings_with_hops.push((hops[callee], setting));
            }
        }
        for setting in service_overrides(part) {
            settings_with_hops.push((hops[index], setting));
        }
    }
    settings_with_hops.sort_by_key(|(hops, _)| *hops);
    settings_with_hops.into_iter().map(|(_, setting)| setting).collect()
}

/// Returns, for each service, the number of dependency hops to the nearest faulty service.
fn hops_to_fault(graph: &ServiceGraph, faulty: &[Address]) -> Vec<usize> {
    let unreachable = graph.services.len();
    let mut hops: Vec<usize> = graph
        .services
        .iter()
        .map(|part| if is_faulty(part, faulty) { 0 } else { unreachable })
        .collect();
    // Bellman-Ford: each pass extends the known paths by at least one hop.
    for _ in 0..graph.services.len() {
        for (index, part) in graph.services.iter().enumerate() {
            for &callee in &part.dependencies {
                hops[index] = hops[index].min(hops[callee] + 1);
            }
        }
    }
    hops
}

fn dependency_overrides(
    caller: &ResolvedService,
    dependency: &DependencySpec,
    callee: &ResolvedService,
) -> Vec<String> {
    let path = format!("{}.{}", caller.name, callee.name);
    let is_service = !caller.is_traffic_source();
    let mut settings = Vec::new();

    if let Some(breaker) = dependency.circuit_breaker {
        settings.extend(breaker_overrides(&format!("{path}.circuit_breaker"), breaker));
    }
    if is_service && let Some(setting) = concurrency_override(&path, dependency, callee) {
        settings.push(setting);
    }
    // Suggest no timeout for a traffic source, because an operator cannot control how long users
    // wait.
    if is_service {
        // If the caller can respond without this dependency, also try giving up almost at once.
        let can_do_without = dependency.optional || dependency.fallback.is_some();
        let percents: &[u64] = if can_do_without { &[1, 5, 25, 400] } else { &[5, 25, 400] };
        settings.extend(duration_overrides(
            &format!("{path}.timeout"),
            dependency.timeout,
            percents,
        ));
    }
    settings.extend(retry_overrides(&path, dependency));
    // `()` adds a circuit breaker with the default settings.
    if dependency.circuit_breaker.is_none() {
        settings.push(format!("{path}.circuit_breaker = ()"));
    }
    if is_service {
        settings.extend(pool_overrides(&path, caller, dependency));
    }
    settings
}

/// Suggests making several calls at once: in parallel if a request needs several, or else as a
/// hedged request to another instance.
fn concurrency_override(
    path: &str,
    dependency: &DependencySpec,
    callee: &ResolvedService,
) -> Option<String> {
    if dependency.hold_connection {
        return None;
    }
    let (calls_per_request, _) = dependency.per_request.split();
    if calls_per_request > 1 && !dependency.parallel {
        return Some(format!("{path}.parallel = true"));
    }
    if dependency.hedge.is_none() && callee.spec.replicas > 1 {
        // Hedge after three times the mean service time. That is about the 95th percentile of an
        // exponential distribution.
        let service_time = callee.mean_service_time_of(Kind::default()).max(Span::millis(10));
        return Some(format!("{path}.hedge = {}", scaled(service_time, 300)));
    }
    None
}

/// Suggests retries for a dependency that has none, and otherwise ways to limit them.
fn retry_overrides(path: &str, dependency: &DependencySpec) -> Vec<String> {
    if dependency.attempts <= 1 {
        return vec![format!("{path}.attempts = 2"), format!("{path}.attempts = 3")];
    }
    let mut settings = vec![format!("{path}.attempts = 1")];
    if dependency.retry_budget.is_none() {
        settings.push(format!("{path}.retry_budget = 0.1"));
    }
    settings
}

/// Suggests other sizes for a connection pool. A larger pool lets more calls through. A smaller one
/// keeps calls to a slow dependency from taking every worker, or from overloading it.
fn pool_overrides(
    path: &str,
    caller: &ResolvedService,
    dependency: &DependencySpec,
) -> Vec<String> {
    let mut settings = Vec::new();
    if dependency.pool < DependencySpec::default().pool {
        settings.push(format!("{path}.pool = {}", dependency.pool * 5));
    }
    let smaller = dependency.pool.min(caller.spec.workers) / 2;
    if smaller > 1 {
        settings.push(format!("{path}.pool = {smaller}"));
    }
    settings
}

/// Lists the changes that make an existing circuit breaker reject fewer calls.
fn breaker_overrides(path: &str, breaker: BreakerSpec) -> Vec<String> {
    let mut settings = Vec::new();
    if breaker.scope == Scope::Whole {
        settings.push(format!("{path}.scope = Node"));
    }
    settings.push(format!("{path}.failures = {}", breaker.failures.saturating_mul(4)));
    settings.extend(duration_overrides(&format!("{path}.open"), breaker.open, &[20]));
    settings
}

/// Suggests twice the replicas, a short queue and, if there are several instances, health checks
/// that are ten times as frequent.
fn service_overrides(part: &ResolvedService) -> Vec<String> {
    if part.is_traffic_source() {
        return Vec::new();
    }
    let ResolvedService { name, spec, min_instances, .. } = part;
    let mut settings = vec![format!("{name}.replicas = {}", min_instances.saturating_mul(2))];
    if spec.replicas > 1 {
        let interval = scaled(spec.effective_check().interval, 10);
        settings.push(format!("{name}.health_check.interval = {interval}"));
    }
    if spec.queue > SHORT_QUEUE {
        settings.push(format!("{name}.queue = {SHORT_QUEUE}"));
    }
    settings
}
