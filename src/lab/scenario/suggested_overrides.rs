//! The numeric settings that are worth changing when a run fails: timeouts, retries, budgets and
//! sizes. Each is written in the syntax of `--set`.

use super::Scenario;
use crate::mechanisms::circuit_breaker::{BreakerSpec, Scope};
use crate::protocols::ProtocolSpec;
use crate::protocols::mesh::{Kind, NeedSpec, ResolvedService, ServiceGraph};
use crate::sim::collections::Sort;
use crate::sim::{Address, Span, SpanRange};
use crate::workloads::WorkloadSpec;

/// Multiplies a duration by a percentage, keeping two significant digits and at least 1 ms.
pub(crate) fn scaled(span: Span, percent: u64) -> Span {
    let millis = (span.0.saturating_mul(percent) / 100_000).max(1);
    let unit = 10_u64.pow(millis.ilog10().saturating_sub(1));
    Span::millis(millis / unit * unit)
}

fn duration_overrides(name: &str, span: Span, percents: &[u64]) -> Vec<String> {
    percents.iter().map(|percent| format!("{name} = {}", scaled(span, *percent))).collect()
}

fn range_overrides(name: &str, range: &SpanRange, percents: &[u64]) -> Vec<String> {
    let (low, high) = (*range.0.start(), *range.0.end());
    let setting = |it: &u64| format!("{name} = {}..{}", scaled(low, *it), scaled(high, *it));
    percents.iter().map(setting).collect()
}

/// Lists setting overrides that might prevent a failure, starting with the services closest to the
/// `faulty` nodes. None of them weakens a guarantee.
pub(crate) fn settings(scenario: &Scenario, faulty: &[Address]) -> Vec<String> {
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

/// Lists a useful timeout for each call to a `faulty` service that waits far longer. A fraction of
/// such a timeout can still outlast every user.
pub(crate) fn useful_timeouts(scenario: &Scenario, faulty: &[Address]) -> Vec<String> {
    let Some(graph) = scenario.service_graph() else { return Vec::new() };
    let round_trip = scenario.network.longest_latency();
    let mean = |service: usize, kind: Kind| -> f64 {
        let each = graph.parts.iter().enumerate();
        each.map(|(index, it)| {
            graph.calls(service, kind, index) * (it.takes(kind) + round_trip).0 as f64
        })
        .sum()
    };
    let callers =
        graph.parts.iter().filter(|it| !it.is_outside() && it.spec.message_queue.is_none());
    let mut settings = Vec::new();
    for caller in callers {
        for (place, &index) in caller.needs.iter().enumerate() {
            let callee = &graph.parts[index];
            if !callee.copies().any(|it| faulty.contains(&it)) {
                continue;
            }
            let slowest = (0..=graph.kinds.len() as u8)
                .map(|kind| mean(index, Kind(kind)))
                .fold(0.0, f64::max);
            let useful = scaled(Span((slowest * TIMEOUT_FACTOR) as u64), 100);
            if useful.0 < caller.need(place).timeout.0 / 10 {
                settings.push(format!("{}.{}.timeout = {useful}", caller.name, callee.name));
            }
        }
    }
    settings
}

/// Lists overrides for the circuit breaker of a cluster's clients.
pub(crate) fn client_breaker_settings(scenario: &Scenario) -> Vec<String> {
    let WorkloadSpec::Register(spec) = &scenario.workload else { return Vec::new() };
    breaker_overrides("workload.breaker", spec.breaker)
}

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
            vec![
                timeouts
                    .map(|(name, range)| range_overrides(name, range, &[1_000]).concat())
                    .join(", "),
            ]
        }
        ProtocolSpec::PrimaryBackup(spec) => duration_overrides("lease", spec.lease, &[50, 400]),
        ProtocolSpec::Generals(spec) => range_overrides("round", &spec.round, &[400]),
        ProtocolSpec::Gossip(spec) => {
            let mut settings =
                duration_overrides("certificate_life", spec.certificate_life, &[1_000]);
            settings.push(format!("k = {}", spec.k.saturating_mul(2)));
            settings
        }
        ProtocolSpec::Swim(spec) => {
            vec![format!("suspicion_rounds = {}", spec.suspicion_rounds.max(2).saturating_mul(5))]
        }
        ProtocolSpec::PhiAccrual(spec) => duration_overrides(
            "acceptable_pause",
            spec.acceptable_pause.max(Span::millis(250)),
            &[400],
        ),
        ProtocolSpec::QuorumStore(_) | ProtocolSpec::Mesh(_) => Vec::new(),
    }
}

fn graph_overrides(layout: &ServiceGraph, faulty: &[Address]) -> Vec<String> {
    // Compute, for each service, the number of dependency hops to the nearest faulty service.
    let is_faulty = |part: &ResolvedService| part.copies().any(|node| faulty.contains(&node));
    let far = layout.parts.len();
    let mut hops: Vec<usize> =
        layout.parts.iter().map(|part| if is_faulty(part) { 0 } else { far }).collect();
    for _ in 0..far {
        for (index, part) in layout.parts.iter().enumerate() {
            hops[index] =
                part.needs.iter().map(|need| hops[*need] + 1).fold(hops[index], usize::min);
        }
    }
    let mut settings: Vec<(usize, String)> = Vec::new();
    for (index, part) in layout.parts.iter().enumerate() {
        for (place, callee) in part.needs.iter().enumerate() {
            let of_call = dependency_overrides(part, place, &layout.parts[*callee]);
            settings.extend(of_call.into_iter().map(|setting| (hops[*callee], setting)));
        }
        settings.extend(service_overrides(part).into_iter().map(|setting| (hops[index], setting)));
    }
    settings.order_by_key(|(hops, _)| *hops);
    settings.into_iter().map(|(_, setting)| setting).collect()
}

fn dependency_overrides(
    caller: &ResolvedService,
    place: usize,
    callee: &ResolvedService,
) -> Vec<String> {
    let (need, path) = (caller.need(place), format!("{}.{}", caller.name, callee.name));
    // Choose the timeouts to suggest, as percentages of the current timeout. Suggest none if the
    // caller is an external client, because an operator cannot control how long users wait.
    let percents: &[u64] = match (caller.is_outside(), need.optional || need.fallback.is_some()) {
        (true, _) => &[],
        (false, true) => &[1, 5, 25, 400],
        (false, false) => &[5, 25, 400],
    };
    let mut settings = duration_overrides(&format!("{path}.timeout"), need.timeout, percents);
    let attempts: &[u16] = if need.tries > 1 { &[1] } else { &[2, 3] };
    settings.extend(attempts.iter().map(|attempts| format!("{path}.attempts = {attempts}")));
    if need.tries > 1 && need.budget.is_none() {
        settings.push(format!("{path}.retry_budget = 0.1"));
    }
    if !caller.is_outside() {
        if need.times.split().0 > 1 && !need.parallel && !need.hold_connection {
            settings.insert(0, format!("{path}.parallel = true"));
        } else if need.hedge.is_none() && !need.hold_connection && callee.spec.copies > 1 {
            // Suggest sending a hedged request after three times the mean service time. That is
            // about the 95th percentile of an exponential distribution.
            let delay = callee.takes(Kind::default()).max(Span::millis(10));
            settings.insert(0, format!("{path}.hedge = {}", scaled(delay, 300)));
        }
    }
    match need.breaker {
        None => settings.push(format!("{path}.circuit_breaker = ()")),
        Some(breaker) => {
            let changes = breaker_overrides(&format!("{path}.circuit_breaker"), breaker);
            settings.splice(0..0, changes);
        }
    }
    if !caller.is_outside() {
        // A larger pool lets more calls through. A smaller one keeps calls to a slow dependency
        // from taking every worker, or from overloading it.
        let larger = (need.pool < NeedSpec::default().pool).then_some(need.pool * 5);
        let smaller = Some(need.pool.min(caller.spec.workers) / 2).filter(|pool| *pool > 1);
        settings.extend(larger.into_iter().chain(smaller).map(|it| format!("{path}.pool = {it}")));
    }
    settings
}

/// Lists the changes that make an existing circuit breaker reject fewer calls.
fn breaker_overrides(path: &str, breaker: BreakerSpec) -> Vec<String> {
    let scope = (breaker.scope == Scope::Whole).then(|| format!("{path}.scope = Node"));
    let failures = format!("{path}.failures = {}", breaker.failures.saturating_mul(4));
    let open = duration_overrides(&format!("{path}.open"), breaker.open, &[20]);
    scope.into_iter().chain([failures]).chain(open).collect()
}

fn service_overrides(part: &ResolvedService) -> Vec<String> {
    if part.is_outside() {
        return Vec::new();
    }
    let (name, spec) = (&part.name, &part.spec);
    let mut settings = vec![format!("{name}.replicas = {}", part.min_instances.saturating_mul(2))];
    if spec.copies > 1 {
        settings.extend(duration_overrides(
            &format!("{name}.health_check.interval"),
            spec.check.every,
            &[10],
        ));
    }
    if spec.queue > 20 {
        settings.push(format!("{name}.queue = 20"));
    }
    settings
}
