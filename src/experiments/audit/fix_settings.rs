//! The service graph settings that a fix may change.
//!
//! A search tries thousands of settings, so they are applied to the scenario directly. Only those
//! in the report are formatted as `--set` text.

use crate::lab::Scenario;
use crate::lab::scenario::overrides;
use crate::mechanisms::circuit_breaker::BreakerSpec;
use crate::protocols::ProtocolSpec;
use crate::protocols::mesh::{NeedSpec, PartSpec, ServiceGraph};
use crate::sim::{Rate, Span};

/// A dependency: the index of the calling service, and the position in its `depends_on`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Edge {
    pub caller: usize,
    pub dependency_index: usize,
}

/// A new value for a field of a dependency.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum CallValue {
    Timeout(Span),
    Attempts(u16),
    RetryAllFailures,
    RetryBudget(Rate),
    Hedge(Span),
    CircuitBreaker,
    Pool(u32),
    Optional,
}

/// A new value for a field of a service.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ServiceValue {
    CheckInterval(Span),
    ShallowCheck,
    ShallowLiveness,
    Queue(u32),
    Workers(u32),
    Replicas(u16),
}

/// One changed field of a service graph.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Setting {
    Call(Edge, CallValue),
    Service(usize, ServiceValue),
    /// One of the changes that `run` tries, in the syntax of `--set`.
    Suggested(String),
}

impl CallValue {
    fn apply(self, need: &mut NeedSpec) {
        match self {
            CallValue::Timeout(timeout) => need.timeout = timeout,
            CallValue::Attempts(attempts) => need.tries = attempts,
            CallValue::RetryAllFailures => need.retry_on = None,
            CallValue::RetryBudget(rate) => need.budget = Some(rate),
            CallValue::Hedge(delay) => need.hedge = Some(delay),
            CallValue::CircuitBreaker => need.breaker = Some(BreakerSpec::default()),
            CallValue::Pool(size) => need.pool = size,
            CallValue::Optional => need.optional = true,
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
    fn apply(self, part: &mut PartSpec) {
        match self {
            ServiceValue::CheckInterval(interval) => part.check.every = interval,
            ServiceValue::ShallowCheck => part.check.clear_dependencies(),
            ServiceValue::ShallowLiveness => {
                if let Some(probe) = &mut part.liveness {
                    probe.depends_on.clear();
                }
            }
            ServiceValue::Queue(length) => part.queue = length,
            ServiceValue::Workers(count) => part.workers = count,
            ServiceValue::Replicas(count) => part.copies = count,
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
    fn apply(&self, scenario: &mut Scenario) -> Option<()> {
        let ProtocolSpec::Mesh(spec) = &mut scenario.protocol else { return None };
        match *self {
            Setting::Suggested(ref text) => {
                *scenario = overrides::set(scenario, text).ok()?;
                return Some(());
            }
            Setting::Call(Edge { caller, dependency_index }, value) => {
                value.apply(&mut spec.parts.0[caller].1.needs.0[dependency_index].1);
            }
            Setting::Service(service, value) => value.apply(&mut spec.parts.0[service].1),
        }
        scenario.nodes = spec.parts.nodes();
        Some(())
    }

    /// Returns whether the setting marks a dependency as optional.
    pub const fn makes_optional(&self) -> bool {
        matches!(self, Setting::Call(_, CallValue::Optional))
    }

    /// Formats the setting in the syntax of `--set`.
    pub fn text(&self, scenario: &Scenario) -> String {
        let ProtocolSpec::Mesh(spec) = &scenario.protocol else { return String::new() };
        match *self {
            Setting::Suggested(ref text) => text.replace(" = ", "="),
            Setting::Service(service, value) => {
                format!("{}.{}", spec.parts.0[service].0, value.text())
            }
            Setting::Call(Edge { caller, dependency_index }, value) => {
                let (caller, part) = &spec.parts.0[caller];
                let (callee, value) = (&part.needs.0[dependency_index].0, value.text());
                let short = format!("{caller}.{callee}.{value}");
                // Prefer the short form `web.db.timeout` to `web.depends_on.db.timeout`. Use it
                // only if it applies this same setting. It may not if the dependency shares its
                // name with a service field, such as `queue`.
                if overrides::set(scenario, &short).ok()
                    == with_settings(scenario, std::slice::from_ref(self))
                {
                    short
                } else {
                    format!("{caller}.depends_on.{callee}.{value}")
                }
            }
        }
    }
}

/// Returns a copy of a service graph with the settings applied, or `None` if it would be invalid.
pub(super) fn with_settings(scenario: &Scenario, settings: &[Setting]) -> Option<Scenario> {
    let mut scenario = scenario.clone();
    settings.iter().try_for_each(|setting| setting.apply(&mut scenario))?;
    scenario.check().is_ok().then_some(scenario)
}

/// Lists the dependencies that may receive a call more often in `changed` than in `original`.
pub(super) fn repeated_calls(original: &ServiceGraph, changed: &ServiceGraph) -> Vec<Edge> {
    let edges = original.parts.iter().enumerate().flat_map(|(caller, part)| {
        (0..part.needs.len()).map(move |dependency_index| Edge { caller, dependency_index })
    });
    let repeats = |edge: &Edge| {
        let [old, new] =
            [original, changed].map(|it| it.parts[edge.caller].need(edge.dependency_index));
        let retries_sooner = new.timeout < old.timeout || new.retry_on != old.retry_on;
        new.tries > old.tries || new.hedge != old.hedge || new.tries > 1 && retries_sooner
    };
    edges.filter(repeats).collect()
}
