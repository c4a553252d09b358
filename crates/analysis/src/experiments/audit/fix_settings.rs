//! The service graph settings that a fix may change.
//!
//! A search tries thousands of settings, so they are applied to the scenario directly. Only those
//! in the report are formatted as `--set` text.
//!
//! For example, `Setting::Call(edge, CallValue::Attempts(3))` for the edge from `web` to `db` is
//! reported as `web.db.attempts=3`.

use faultlab_lab::Scenario;
use faultlab_lab::scenario::overrides;
use faultlab_protocols::mechanisms::circuit_breaker::BreakerSpec;
use faultlab_protocols::protocols::ProtocolSpec;
use faultlab_protocols::protocols::mesh::config_value_types::Named;
use faultlab_protocols::protocols::mesh::{DependencySpec, ServiceGraph, ServiceSpec};
use faultlab_sim::{Rate, Span};

/// A dependency: the index of the calling service, and the position in its `depends_on`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Edge {
    pub caller: usize,
    pub dependency_index: usize,
}

impl Edge {
    /// Iterates over the dependencies of all services, in file order.
    pub(super) fn all(layout: &ServiceGraph) -> impl Iterator<Item = Edge> {
        layout.services.iter().enumerate().flat_map(|(caller, service)| {
            (0..service.dependencies.len())
                .map(move |dependency_index| Edge { caller, dependency_index })
        })
    }

    /// Returns the settings of this dependency, such as its timeout.
    pub(super) fn spec_in(self, layout: &ServiceGraph) -> &DependencySpec {
        layout.services[self.caller].dependency_spec(self.dependency_index)
    }
}

/// A new value for a field of a dependency.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CallValue {
    Timeout(Span),
    Attempts(u16),
    RetryAllFailures,
    RetryBudget(Rate),
    /// Sends a duplicate call to a second instance after this delay.
    Hedge(Span),
    CircuitBreaker,
    Pool(u32),
    Optional,
}

/// A new value for a field of a service.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ServiceValue {
    CheckInterval(Span),
    /// Stops the health check from testing the service's dependencies.
    ShallowCheck,
    /// Stops the liveness probe from testing the service's dependencies.
    ShallowLiveness,
    Queue(u32),
    Workers(u32),
    Replicas(u16),
}

/// One changed field of a service graph.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Setting {
    Call(Edge, CallValue),
    /// A field of the service with this index.
    Service(usize, ServiceValue),
    /// A change from the list that `faultlab run` suggests after a failure, in the syntax of
    /// `--set`.
    Suggested(String),
}

impl CallValue {
    fn apply(self, dependency: &mut DependencySpec) {
        match self {
            CallValue::Timeout(timeout) => dependency.timeout = timeout,
            CallValue::Attempts(attempts) => dependency.attempts = attempts,
            CallValue::RetryAllFailures => dependency.retry_on = None,
            CallValue::RetryBudget(rate) => dependency.retry_budget = Some(rate),
            CallValue::Hedge(delay) => dependency.hedge = Some(delay),
            CallValue::CircuitBreaker => dependency.circuit_breaker = Some(BreakerSpec::default()),
            CallValue::Pool(size) => dependency.pool = size,
            CallValue::Optional => dependency.optional = true,
        }
    }

    fn text(self) -> String {
        match self {
            CallValue::Timeout(timeout) => format!("timeout={timeout}"),
            CallValue::Attempts(attempts) => format!("attempts={attempts}"),
            CallValue::RetryAllFailures => "retry_on=None".to_owned(),
            CallValue::RetryBudget(rate) => format!("retry_budget={rate}"),
            CallValue::Hedge(delay) => format!("hedge={delay}"),
            CallValue::CircuitBreaker => "circuit_breaker=()".to_owned(),
            CallValue::Pool(size) => format!("pool={size}"),
            CallValue::Optional => "optional=true".to_owned(),
        }
    }
}

impl ServiceValue {
    fn apply(self, service: &mut ServiceSpec) {
        match self {
            ServiceValue::CheckInterval(interval) => {
                if let Some(check) = &mut service.health_check {
                    check.interval = interval;
                }
            }
            ServiceValue::ShallowCheck => {
                if let Some(check) = &mut service.health_check {
                    check.depends_on.clear();
                }
            }
            ServiceValue::ShallowLiveness => {
                if let Some(probe) = &mut service.liveness {
                    probe.depends_on.clear();
                }
            }
            ServiceValue::Queue(length) => service.queue = length,
            ServiceValue::Workers(count) => service.workers = count,
            ServiceValue::Replicas(count) => service.replicas = count,
        }
    }

    fn text(self) -> String {
        match self {
            ServiceValue::CheckInterval(interval) => format!("health_check.interval={interval}"),
            ServiceValue::ShallowCheck => "health_check.depends_on=[]".to_owned(),
            ServiceValue::ShallowLiveness => "liveness.depends_on=[]".to_owned(),
            ServiceValue::Queue(length) => format!("queue={length}"),
            ServiceValue::Workers(count) => format!("workers={count}"),
            ServiceValue::Replicas(count) => format!("replicas={count}"),
        }
    }
}

impl Setting {
    /// Changes the scenario. Returns `None` if the setting does not apply to it.
    fn apply(&self, scenario: &mut Scenario) -> Option<()> {
        let ProtocolSpec::Mesh(spec) = &mut scenario.protocol else { return None };
        let Named(services) = &mut spec.services;
        match *self {
            Setting::Suggested(ref text) => {
                *scenario = overrides::set(scenario, text).ok()?;
                return Some(());
            }
            Setting::Call(edge, value) => {
                let (_, caller) = &mut services[edge.caller];
                let Named(dependencies) = &mut caller.depends_on;
                let (_, dependency) = &mut dependencies[edge.dependency_index];
                value.apply(dependency);
            }
            Setting::Service(index, value) => {
                let (_, service) = &mut services[index];
                value.apply(service);
            }
        }
        // Recount the nodes, because the setting may have added a replica.
        scenario.nodes = spec.services.nodes();
        Some(())
    }

    /// Returns whether the setting marks a dependency as optional.
    pub(crate) const fn makes_optional(&self) -> bool {
        matches!(self, Setting::Call(_, CallValue::Optional))
    }

    /// Formats the setting in the syntax of `--set`.
    pub fn text(&self, scenario: &Scenario) -> String {
        let ProtocolSpec::Mesh(spec) = &scenario.protocol else { return String::new() };
        let Named(services) = &spec.services;
        match *self {
            Setting::Suggested(ref text) => text.replace(" = ", "="),
            Setting::Service(index, value) => {
                let (name, _) = &services[index];
                format!("{name}.{}", value.text())
            }
            Setting::Call(edge, value) => {
                let (caller, caller_spec) = &services[edge.caller];
                let callee = caller_spec.depends_on.names()[edge.dependency_index];
                let assignment = value.text();
                // Prefer the short form `web.db.timeout` to `web.depends_on.db.timeout`. Use it
                // only if it applies this same setting. It may not if the dependency shares its
                // name with a service field, such as `queue`.
                let short = format!("{caller}.{callee}.{assignment}");
                let intended = with_settings(scenario, std::slice::from_ref(self));
                if overrides::set(scenario, &short).ok() == intended {
                    short
                } else {
                    format!("{caller}.depends_on.{callee}.{assignment}")
                }
            }
        }
    }
}

/// Returns a copy of a service graph with the settings applied, or `None` if it would be invalid.
pub(super) fn with_settings(scenario: &Scenario, settings: &[Setting]) -> Option<Scenario> {
    let mut scenario = scenario.clone();
    for setting in settings {
        setting.apply(&mut scenario)?;
    }
    scenario.check().is_ok().then_some(scenario)
}

/// Lists the dependencies that may receive a call more often in `changed` than in `original`.
pub(super) fn repeated_calls(original: &ServiceGraph, changed: &ServiceGraph) -> Vec<Edge> {
    Edge::all(original)
        .filter(|edge| may_call_more_often(edge.spec_in(original), edge.spec_in(changed)))
        .collect()
}

/// Returns whether the new settings allow more attempts, change the hedging, or may retry a call
/// that the old settings would have waited for or given up on.
fn may_call_more_often(old: &DependencySpec, new: &DependencySpec) -> bool {
    let retries_sooner = new.timeout < old.timeout || new.retry_on != old.retry_on;
    new.attempts > old.attempts || new.hedge != old.hedge || (new.attempts > 1 && retries_sooner)
}
