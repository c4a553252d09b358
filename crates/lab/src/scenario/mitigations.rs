//! The changes of settings that often mitigate an outage in a service graph, in the syntax of
//! `--set`: `api.db.pool = 20`.

use faultlab_protocols::mechanisms::load_balancer::Balancer;
use faultlab_protocols::protocols::mesh::{DependencySpec, MeshSpec, ServiceSpec, Stale};
use faultlab_sim::Span;

/// Default number of workers per service.
const DEFAULT_WORKERS: u32 = 200;
/// The queue capacity that is suggested in place of a larger one.
pub(super) const SHORT_QUEUE: u32 = 20;

/// Lists setting overrides that often mitigate an outage, by raising a limit (such as a pool size)
/// or by reducing amplification (such as retries). One entry may change several settings.
pub fn candidates(spec: &MeshSpec) -> Vec<String> {
    let mut mitigations = Vec::new();
    let mut disabled_retries = Vec::new();
    for (name, service) in spec.services.iter() {
        let has_pools = !is_traffic_source(service);
        for (callee, dependency) in service.depends_on.iter() {
            // Double a connection pool that the scenario has made smaller than the default.
            if has_pools && dependency.pool < DependencySpec::default().pool {
                mitigations.push(format!("{name}.{callee}.pool = {}", dependency.pool * 2));
            }
            if dependency.attempts > 1 {
                disabled_retries.push(format!("{name}.{callee}.attempts = 1"));
            }
        }
        mitigations.extend(amplification_fixes(spec, name, service));
        // For a service with few workers, try twice as many, and separately a short queue.
        if service.workers < DEFAULT_WORKERS {
            mitigations.push(format!("{name}.workers = {}", service.workers * 2));
            if service.queue > SHORT_QUEUE {
                mitigations.push(format!("{name}.queue = {SHORT_QUEUE}"));
            }
        }
        if let Some(cache) = &service.cache {
            let other_policy = if cache.stale == Stale::Serve { "Refuse" } else { "Serve" };
            mitigations.push(format!("{name}.cache.stale = {other_policy}"));
        }
    }

    // Leave out the last dependency, so that one layer of the service graph still retries.
    disabled_retries.pop();
    if !disabled_retries.is_empty() {
        mitigations.push(disabled_retries.join(", "));
    }
    mitigations
}

/// Lists overrides that turn off or reduce the service's risky settings: those known to amplify a
/// small fault into an outage.
fn amplification_fixes(spec: &MeshSpec, name: &str, service: &ServiceSpec) -> Vec<String> {
    let mut fixes = Vec::new();
    let probe_settings = shallow_probe_settings(name, service);
    if !probe_settings.is_empty() {
        fixes.push(probe_settings.join(", "));
    }
    // A health check that sends a real request fails at every instance if a dependency fails.
    if service.effective_check().sends_request && !service.depends_on.0.is_empty() {
        fixes.push(format!("{name}.health_check.sends_request = false"));
    }
    // A liveness probe that begins before startup has finished can restart a healthy instance.
    if service.liveness.as_ref().is_some_and(|probe| probe.initial_delay < service.startup) {
        fixes.push(format!("{name}.liveness.initial_delay = {}", service.startup));
    }
    // An instance that fails quickly has the fewest open requests, so it attracts more.
    if service.balancer == Balancer::LeastRequest {
        fixes.push(format!("{name}.balancer = RoundRobin"));
    }
    // A message is delivered again if processing it outlasts the visibility timeout.
    if let Some(queue) = &service.message_queue {
        let longer = Span(queue.visibility_timeout.0 * 4);
        fixes.push(format!("{name}.message_queue.visibility_timeout = {longer}"));
    }
    for (callee_name, dependency) in service.depends_on.iter() {
        if let Some(callee) = spec.services.get(callee_name) {
            let path = format!("{name}.{callee_name}");
            fixes.extend(dependency_fixes(&path, service, dependency, callee));
        }
    }
    fixes
}

/// Lists the overrides that make a service's health check and liveness probe independent of its
/// dependencies and its workers.
fn shallow_probe_settings(name: &str, service: &ServiceSpec) -> Vec<String> {
    let mut settings = Vec::new();
    if !service.effective_check().depends_on.is_empty() {
        settings.push(format!("{name}.health_check.depends_on = []"));
    }
    if service.effective_check().uses_worker {
        settings.push(format!("{name}.health_check.uses_worker = false"));
    }
    if let Some(probe) = &service.liveness {
        if !probe.depends_on.is_empty() {
            settings.push(format!("{name}.liveness.depends_on = []"));
        }
        if probe.uses_worker {
            settings.push(format!("{name}.liveness.uses_worker = false"));
        }
    }
    settings
}

/// Like `amplification_fixes`, for the dependency at `path`, such as `api.db`.
fn dependency_fixes(
    path: &str,
    caller: &ServiceSpec,
    dependency: &DependencySpec,
    callee: &ServiceSpec,
) -> Vec<String> {
    let mut fixes = Vec::new();
    if dependency.hold_connection {
        fixes.push(format!("{path}.hold_connection = false"));
    }
    if let Some(max_connections) = callee.max_connections {
        // With this pool size, all of the caller's instances together use at most half of the
        // connections. The rest is left for other callers.
        let pool = (max_connections / 2 / u32::from(caller.max_instances())).max(1);
        if !is_traffic_source(caller) && pool < dependency.pool {
            fixes.push(format!("{path}.pool = {pool}"));
        }
    }
    // In a queue of over ten requests per worker, a request can outlast its user. A deadline that
    // covers all attempts lets the service drop such a request.
    let has_long_queue = callee.queue / 10 > callee.workers;
    if is_traffic_source(caller) && has_long_queue && dependency.deadline.is_none() {
        let all_attempts = Span(dependency.timeout.0 * u64::from(dependency.attempts));
        fixes.push(format!("{path}.deadline = {all_attempts}"));
    }
    fixes
}

/// Returns whether an entry of the graph is a group of external users, which has a request rate.
const fn is_traffic_source(entry: &ServiceSpec) -> bool {
    entry.rate.is_some()
}
