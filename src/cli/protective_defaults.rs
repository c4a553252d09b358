//! Finds, by reruns, the defaults of a service graph that limited the harm in a run.
//!
//! A service graph has some protections even if its file does not mention them, such as timeouts.
//! Each one that a fault may have exercised is turned off in a rerun, and is reported if that rerun
//! is clearly worse.

use std::fmt;

use faultlab_lab::scenario::switch_overrides::with_settings;
use faultlab_lab::service_levels::{Recorder, Stats};
use faultlab_lab::{Session, Trial};
use faultlab_protocols::oracles::client_harm::Harm;
use faultlab_protocols::oracles::finding::{format_exact, format_rounded};
use faultlab_protocols::protocols::mesh::{
    CACHE_REFRESH, DependencySpec, HealthCheckSpec, ServiceGraph,
};
use faultlab_sim::{Span, TraceLevel};
use faultlab_support::english;
use serde_json::{Value, json};

use super::output::service_metrics::service_levels_json::stats;
use super::output::text_layout::wrap_hanging;

/// Maximum number of protections to test. Each costs a rerun.
const CANDIDATES_MAX: usize = 12;
/// Minimum number of additional failed requests that makes a rerun clearly worse. Fewer are not
/// worth a line that the user has not asked for.
pub(super) const FAILURES_MIN: u64 = 10;
/// A rerun is also clearly worse if its p99 latency grows by more than this factor, and exceeds the
/// scenario's bound for a timely response.
const SLOWDOWN_FACTOR: u64 = 3;

/// A default protection, and how much worse the run is without it.
pub(super) struct ProtectiveDefault {
    protection: Protection,
    effect: ProtectionEffect,
}

/// A protection that a service graph has by default.
enum Protection {
    HealthCheck { service: String },
    Timeout { caller: String, callee: String },
    CacheRefresh,
}

/// The requests of a whole run, and of a clearly worse rerun without some protection.
pub(super) struct ProtectionEffect {
    /// The request statistics of the original run, with the protection.
    with: Stats,
    /// The request statistics of the rerun, without the protection.
    pub without: Stats,
}

/// Lists the defaults that limited the harm in a run. Only a service graph has any.
pub(super) fn find(session: &Session) -> Vec<ProtectiveDefault> {
    let Some(graph) = session.scenario().service_graph() else { return Vec::new() };
    let mut defaults = Vec::new();
    for protection in candidates(session, &graph).into_iter().take(CANDIDATES_MAX) {
        if let Some(effect) = ProtectionEffect::of(session, &protection.disabling_setting()) {
            defaults.push(ProtectiveDefault { protection, effect });
        }
    }
    defaults
}

/// Lists the protections that have their default values, and that a fault may have exercised.
fn candidates(session: &Session, graph: &ServiceGraph) -> Vec<Protection> {
    let mut protections = Vec::new();
    let sets_cache_refresh =
        session.scenario().switches.iter().any(|setting| setting.switch == CACHE_REFRESH);
    if graph.has_cache() && !sets_cache_refresh {
        protections.push(Protection::CacheRefresh);
    }

    let faults = session.faults();
    for (index, service) in graph.services.iter().enumerate() {
        // Skip traffic sources, which stand for users outside the system.
        if service.is_traffic_source() {
            continue;
        }
        // A fault that names no node, such as a lossy network, may affect every service.
        let may_be_faulty = faults.iter().any(|(fault, _)| {
            let targets = session.targets_of(fault.id).unwrap_or_default();
            targets.is_empty() || service.instances().any(|instance| targets.contains(&instance))
        });
        if !may_be_faulty {
            continue;
        }
        if service.spec.health_check == Some(HealthCheckSpec::default()) {
            protections.push(Protection::HealthCheck { service: service.name.clone() });
        }
        protections.extend(default_timeouts(graph, index));
    }
    protections
}

/// Lists the default timeouts of the calls from other services to the one at `callee_index`.
fn default_timeouts(graph: &ServiceGraph, callee_index: usize) -> Vec<Protection> {
    let mut timeouts = Vec::new();
    for caller in graph.services.iter().filter(|caller| !caller.is_traffic_source()) {
        if let Some(dependency) =
            caller.dependencies.iter().position(|callee| *callee == callee_index)
            && caller.dependency_spec(dependency).timeout == DependencySpec::default().timeout
        {
            timeouts.push(Protection::Timeout {
                caller: caller.name.clone(),
                callee: graph.services[callee_index].name.clone(),
            });
        }
    }
    timeouts
}

impl Protection {
    /// Returns the `--set` text that removes the protection. A timeout is raised to an hour, the
    /// length of the longest run.
    fn disabling_setting(&self) -> String {
        match self {
            Protection::HealthCheck { service } => format!("{service}.health_check=None"),
            Protection::Timeout { caller, callee } => format!("{caller}.{callee}.timeout=1h"),
            Protection::CacheRefresh => format!("{CACHE_REFRESH}=false"),
        }
    }

    fn name(&self) -> String {
        match self {
            Protection::HealthCheck { service } => format!("health check of {service}"),
            Protection::Timeout { caller, callee } => {
                let timeout = format_exact(DependencySpec::default().timeout);
                format!("{timeout} timeout from {caller} to {callee}")
            }
            Protection::CacheRefresh => "background refresh of caches".to_owned(),
        }
    }
}

impl ProtectionEffect {
    /// Reruns `session` with `settings`, in the syntax of `--set`. Returns `None` unless the rerun
    /// is clearly worse.
    pub(crate) fn of(session: &Session, settings: &str) -> Option<ProtectionEffect> {
        let with = session.service_levels()?.levels(session.clock()).overall().whole_run;

        // Rerun with the same seed, up to the time that the original run has reached.
        let mut unprotected = with_settings(session.scenario(), settings).ok()?;
        unprotected.until = Span(session.clock().0);
        let mut trial = Trial::new(&unprotected, session.seed(), TraceLevel::Milestones);
        let without = Recorder::measure(&unprotected, &mut trial)?.overall().whole_run;

        // A higher latency counts only if the rerun fails at least as many requests.
        let is_slower = with.p99.is_some_and(|p99| {
            let threshold = Span(p99.0 * SLOWDOWN_FACTOR).max(unprotected.bounds.on_time);
            without.p99 > Some(threshold) && without.failed() >= with.failed()
        });
        // To count as failing more, the rerun needs 25% more failures, plus `FAILURES_MIN`.
        let margin = with.failed() / 4 + FAILURES_MIN;
        let fails_more = Harm::Failed.is_worse(with.failed(), without.failed(), margin);
        (fails_more || is_slower).then_some(ProtectionEffect { with, without })
    }
}

impl fmt::Display for ProtectionEffect {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let ProtectionEffect { with, without } = self;
        // If the rerun has few additional failures, it was its latency that made it worse.
        if let Some(p99_with) = with.p99
            && let Some(p99_without) = without.p99
            && without.failed() < with.failed() + FAILURES_MIN
        {
            let slower = format_rounded(p99_without);
            return write!(
                f,
                "the p99 latency is {slower} instead of {}",
                format_rounded(p99_with)
            );
        }

        // Overdue requests count as failed here, but the rerun's own totals list them as in flight.
        let verb = if with.overdue + without.overdue > 0 { "fail or hang" } else { "fail" };
        let failed_with = english::thousands(with.failed());
        let failed_without = english::thousands(without.failed());
        write!(f, "{failed_without} requests {verb} instead of {failed_with}")
    }
}

impl ProtectiveDefault {
    pub(crate) fn to_json(&self) -> Value {
        json!({"set": self.protection.disabling_setting(), "without": stats(&self.effect.without)})
    }
}

impl fmt::Display for ProtectiveDefault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let name = self.protection.name();
        let text = format!("The default {name} limited the harm. Without it, {}.", self.effect);
        let setting = self.protection.disabling_setting();
        writeln!(f, "\n{}         --set {setting}", wrap_hanging("default  ", &text))
    }
}
