//! Semantic validation of a service graph. Each error includes the path to the invalid value.
//!
//! A check returns a path relative to the value that it was given, and each caller prepends its own
//! part. For example, the timeout of the third service's first dependency ends up at `[Entry(2),
//! Field("depends_on"), Entry(0), Field("timeout")]`.
//!
//! A *traffic source* is an entry that generates requests, and models users. A *kind* is a named
//! request type, such as `checkout`.

mod cycles;
mod leases_replicas_and_actions;
mod optional_features;

use std::collections::BTreeSet;
use std::ops::RangeInclusive;

use PathSegment::{Entry, Field, Item};
use faultlab_sim::{Address, Span};
use faultlab_support::english;

use super::config_value_types::Named;
use super::spec::{DependencySpec, KindSpec, MeshSpec, RepairsSpec, ServiceSpec};
use crate::protocols::InvalidSetting;

/// Maximum length of a name in a service graph file, in characters.
const NAME_CHARS_MAX: usize = 40;
/// Maximum value of any duration in a service graph file.
const DURATION_MAX: Span = Span::secs(3_600);
/// Minimum health check interval and cache TTL. With shorter ones, timers would fire so often that
/// simulated time would barely advance.
const INTERVAL_MIN: Span = Span::millis(10);
/// Maximum number of named request types (such as `checkout`) in a service graph.
const KINDS_MAX: usize = 16;
/// Maximum number of traffic sources.
const SOURCES_MAX: usize = 2_000;
/// Lower limit on a traffic source's mean interval between requests. It corresponds to 10,000
/// requests per second.
const ARRIVAL_INTERVAL_MIN: Span = Span::micros(100);

/// One segment of the path to a value in a service graph file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PathSegment {
    /// An entry of a map (`{ }`), by index.
    Entry(usize),
    /// An item of a list (`[ ]`), by index.
    Item(usize),
    /// A field, by name.
    Field(&'static str),
}

/// A validation error in a service graph.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct InvalidGraph {
    /// The path to the invalid value, starting at the map of services.
    pub path: Vec<PathSegment>,
    /// A description of the problem.
    pub message: String,
    /// A description of the valid values.
    pub expected: String,
    /// If the error is a reference to an undefined name: that name, and the names that are defined.
    pub unknown: Option<(String, Vec<String>)>,
}

impl InvalidGraph {
    /// Prepends `path`, the location of the enclosing value, to this error's path.
    fn with_path_prefix(mut self, path: &[PathSegment]) -> InvalidGraph {
        self.path.splice(0..0, path.iter().copied());
        self
    }
}

type Checked = Result<(), InvalidGraph>;

impl MeshSpec {
    /// Validates the service graph and the node count.
    ///
    /// # Errors
    /// Fails if the graph is invalid or its total number of instances differs from `nodes`.
    pub(crate) fn check(&self, nodes: u16) -> Result<(), InvalidSetting> {
        if let Err(InvalidGraph { message, expected, .. }) = self.fits() {
            return Err(InvalidSetting { field: "", message, expected });
        }

        let instances = self.services.nodes();
        if instances == nodes {
            return Ok(());
        }
        let total = english::count(instances, "instance");
        let message = format!("the services have {total} in total, but `nodes` is {nodes}");
        Err(InvalidSetting {
            field: "nodes",
            message,
            expected: format!("{instances}, or omit `nodes`"),
        })
    }

    /// Validates the service graph.
    ///
    /// # Errors
    /// Returns the first problem found, with its location.
    pub fn fits(&self) -> Checked {
        check_traffic_source_count(self)?;
        check_unique_names(&self.services)?;
        for (index, (name, service)) in self.services.iter().enumerate() {
            check_service(self, name, service)
                .map_err(|error| error.with_path_prefix(&[Entry(index)]))?;
        }

        // A request type that has its own call counts needs its own check for dependency cycles.
        cycles::check(self, None)?;
        for kind in kinds_with_call_counts(self) {
            cycles::check(self, Some(kind))?;
        }
        Ok(())
    }

    /// Returns the names of the request types (such as `checkout`) that the traffic sources
    /// generate, in file order.
    pub(crate) fn kinds(&self) -> Vec<&str> {
        let mut kinds: Vec<&str> = Vec::new();
        for (name, _) in self.services.iter().flat_map(|(_, service)| service.mix.iter()) {
            if !kinds.contains(&name) {
                kinds.push(name);
            }
        }
        kinds
    }
}

fn check_traffic_source_count(graph: &MeshSpec) -> Checked {
    let count = graph.services.iter().filter(|(_, service)| service.is_traffic_source()).count();
    let expected = "a service such as `\"users\": (rate: \"100/s\", depends_on: [\"web\"])`";
    require(count > 0, &[], "no service generates requests", expected)?;

    let message = format!("the graph has {} traffic sources", english::thousands(count));
    let expected =
        format!("at most {}; one source can stand for many users", english::thousands(SOURCES_MAX));
    require(count <= SOURCES_MAX, &[], message, expected)
}

/// Returns the request types (such as `checkout`) for which some service overrides a call count.
fn kinds_with_call_counts(graph: &MeshSpec) -> BTreeSet<&str> {
    let overrides = graph.services.iter().flat_map(|(_, service)| service.kinds.iter());
    overrides.filter(|(_, kind)| !kind.per_request.is_empty()).map(|(name, _)| name).collect()
}

/// Validates one service or traffic source. Only the first error is reported, so the order matters.
fn check_service(graph: &MeshSpec, name: &str, service: &ServiceSpec) -> Checked {
    check_service_name(name)?;
    check_capacity(service)?;
    check_request_rate(service)?;
    check_dependencies(graph, service)?;
    check_kinds(graph, service)?;
    check_cache(service)?;
    check_health_check(service)?;
    check_operational_settings(graph, service)?;
    check_repairs(service)?;
    optional_features::check(service)?;
    leases_replicas_and_actions::check(graph, service)
}

fn check_service_name(name: &str) -> Checked {
    let is_valid = name.starts_with(char::is_alphabetic)
        && name.chars().all(|c| c.is_alphanumeric() || matches!(c, '-' | '_'))
        && name.chars().count() <= NAME_CHARS_MAX;
    let expected = "a letter followed by letters, digits, `-` or `_`, such as \"web\"";
    require(is_valid, &[], format!("`{name}` isn't a valid service name"), expected)?;

    // A name such as `n1` would be read as an address.
    let is_address = name.parse::<Address>().is_ok();
    let message = format!("`{name}` is reserved as a node address");
    require(!is_address, &[], message, "another name, such as \"web\"")
}

fn check_capacity(service: &ServiceSpec) -> Checked {
    check_range(&[Field("replicas")], u32::from(service.replicas), 1..=1_000)?;
    check_range(&[Field("workers")], service.workers, 1..=100_000)?;
    check_range(&[Field("queue")], service.queue, 0..=1_000_000)
}

fn check_request_rate(service: &ServiceSpec) -> Checked {
    let Some(rate) = service.rate else { return Ok(()) };
    let path = [Field("rate")];
    let message = "the request rate is too high";
    require(rate.gap() >= ARRIVAL_INTERVAL_MIN, &path, message, "at most \"10000/s\"")?;

    let message = "this service generates requests but has no dependencies";
    require(!service.depends_on.is_empty(), &path, message, "a `depends_on` field")
}

fn check_dependencies(graph: &MeshSpec, service: &ServiceSpec) -> Checked {
    check_unique_names(&service.depends_on)
        .map_err(|error| error.with_path_prefix(&[Field("depends_on")]))?;
    for (index, (name, dependency)) in service.depends_on.iter().enumerate() {
        let path = [Field("depends_on"), Entry(index)];
        if graph.services.get(name).is_some_and(ServiceSpec::is_traffic_source) {
            let message = format!("`{name}` generates requests, so it cannot be a dependency");
            return Err(invalid(&path, message, format_choices(&service_names(graph))));
        }
        require_service(graph, &path, name)?;
        check_dependency(dependency).map_err(|error| error.with_path_prefix(&path))?;
    }
    Ok(())
}

fn check_dependency(dependency: &DependencySpec) -> Checked {
    check_duration(&[Field("timeout")], dependency.timeout, Span::millis(1))?;
    check_range(&[Field("attempts")], u32::from(dependency.attempts), 1..=100)?;
    check_duration(&[Field("retry_delay")], dependency.retry_delay, Span::ZERO)?;
    check_range(&[Field("pool")], dependency.pool, 1..=1_000_000)?;

    let Some(breaker) = dependency.circuit_breaker else { return Ok(()) };
    check_range(
        &[Field("circuit_breaker"), Field("failures")],
        u32::from(breaker.failures),
        1..=1_000,
    )?;
    check_duration(&[Field("circuit_breaker"), Field("open")], breaker.open, Span::millis(1))
}

/// Validates a service's request mix and its overrides for each request type.
fn check_kinds(graph: &MeshSpec, service: &ServiceSpec) -> Checked {
    let mix = &service.mix;
    let mix_path = [Field("mix")];
    check_unique_names(mix).map_err(|error| error.with_path_prefix(&mix_path))?;
    check_unique_names(&service.kinds)
        .map_err(|error| error.with_path_prefix(&[Field("kinds")]))?;

    let message = "`mix` applies only to a service that generates requests";
    require(mix.is_empty() || service.is_traffic_source(), &mix_path, message, "a `rate` field")?;

    let total_ppm: u64 = mix.iter().map(|(_, share)| u64::from(share.as_ppm())).sum();
    let message = "the fractions add up to more than 1.0";
    require(total_ppm <= 1_000_000, &mix_path, message, "fractions that add up to at most 1.0")?;

    let kinds = graph.kinds();
    let message = format!("too many kinds of request: {}", kinds.len());
    require(kinds.len() <= KINDS_MAX, &mix_path, message, format!("at most {KINDS_MAX} kinds"))?;

    for (index, (name, overrides)) in service.kinds.iter().enumerate() {
        let path = [Field("kinds"), Entry(index)];
        if !kinds.contains(&name) {
            return Err(unknown_name_error(&path, name, "kind of request", &kinds));
        }
        check_call_counts(service, overrides).map_err(|error| error.with_path_prefix(&path))?;
    }
    Ok(())
}

fn check_call_counts(service: &ServiceSpec, overrides: &KindSpec) -> Checked {
    for (index, (dependency, _)) in overrides.per_request.iter().enumerate() {
        require_dependency(service, &[Field("per_request"), Entry(index)], dependency)?;
    }
    Ok(())
}

fn check_cache(service: &ServiceSpec) -> Checked {
    let Some(cache) = service.cache.as_ref() else { return Ok(()) };
    let message = "this service has a cache but no dependency to fill it from";
    require(!service.depends_on.is_empty(), &[Field("cache")], message, "a `depends_on` field")?;
    check_range(&[Field("cache"), Field("keys")], cache.keys, 1..=1_000_000_000)?;
    check_duration(&[Field("cache"), Field("ttl")], cache.ttl, INTERVAL_MIN)
}

fn check_health_check(service: &ServiceSpec) -> Checked {
    let Some(check) = &service.health_check else {
        let message = "operators notice an outage only through their health check";
        let expected = "`health_check: ()`";
        return require(!service.is_operator_team(), &[Field("health_check")], message, expected);
    };

    for (index, name) in check.depends_on.iter().enumerate() {
        require_dependency(
            service,
            &[Field("health_check"), Field("depends_on"), Item(index)],
            name,
        )?;
    }

    let path = |field| [Field("health_check"), Field(field)];
    let has_process = !service.is_traffic_source() && !service.is_operator_team();
    let message = "only a service can be sent a request";
    let expected = "`sends_request` on a service that others depend on";
    require(has_process || !check.sends_request, &path("sends_request"), message, expected)?;

    check_duration(&path("interval"), check.interval, INTERVAL_MIN)?;
    check_duration(&path("timeout"), check.timeout, Span::millis(1))?;
    check_range(&path("failure_threshold"), u32::from(check.failure_threshold), 1..=100)
}

/// Validates the `guards`, `slow_start`, `cold_after` and `command` settings.
fn check_operational_settings(graph: &MeshSpec, service: &ServiceSpec) -> Checked {
    for (index, name) in service.guards.iter().enumerate() {
        require_service(graph, &[Field("guards"), Item(index)], name)?;
    }
    check_duration(&[Field("slow_start")], service.slow_start, Span::ZERO)?;
    if let Some(range) = &service.cold_after {
        check_duration(&[Field("cold_after")], *range.0.end(), Span::ZERO)?;
    }

    let Some(command) = &service.command else { return Ok(()) };
    require_service(graph, &[Field("command"), Field("target")], &command.target)?;
    check_duration(&[Field("command"), Field("confirm")], command.confirm, Span::ZERO)
}

fn check_repairs(service: &ServiceSpec) -> Checked {
    let Some(repairs) = &service.repairs else { return Ok(()) };
    let message = "`repairs` needs a service to monitor, or no outage is ever noticed";
    require(!service.depends_on.is_empty(), &[Field("repairs")], message, "a `depends_on` field")?;

    let path = |field| [Field("repairs"), Field(field)];
    check_duration(&path("after"), repairs.after, Span::ZERO)?;
    // Check the range of the manual repair time (`by_hand`) only if it is not the default. The
    // default is deliberately longer than any run.
    if repairs.manual_repair_time != RepairsSpec::default().manual_repair_time {
        check_duration(&path("by_hand"), *repairs.manual_repair_time.0.end(), Span::ZERO)?;
    }

    for (field, name) in [("watches", &repairs.watches), ("out_of_band", &repairs.out_of_band)] {
        if let Some(name) = name
            && service.depends_on.get(name).is_none()
        {
            let noun = "dependency of these operators";
            return Err(unknown_name_error(&path(field), name, noun, &service.depends_on.names()));
        }
    }
    Ok(())
}

/// Fails with this error unless `is_valid`.
fn require(
    is_valid: bool,
    path: &[PathSegment],
    message: impl Into<String>,
    expected: impl Into<String>,
) -> Checked {
    if is_valid { Ok(()) } else { Err(invalid(path, message, expected)) }
}

fn invalid(
    path: &[PathSegment],
    message: impl Into<String>,
    expected: impl Into<String>,
) -> InvalidGraph {
    InvalidGraph {
        path: path.to_vec(),
        message: message.into(),
        expected: expected.into(),
        unknown: None,
    }
}

fn check_range(path: &[PathSegment], value: u32, range: RangeInclusive<u32>) -> Checked {
    let expected = format!("a whole number from {} to {}", range.start(), range.end());
    require(range.contains(&value), path, format!("`{value}` is out of range"), expected)
}

/// Checks that `value` is between `min` and `DURATION_MAX`.
fn check_duration(path: &[PathSegment], value: Span, min: Span) -> Checked {
    let expected = format!("a duration from {min} to {DURATION_MAX}");
    let is_in_range = (min..=DURATION_MAX).contains(&value);
    require(is_in_range, path, format!("`{value}` is out of range"), expected)
}

fn check_unique_names<T>(entries: &Named<T>) -> Checked {
    for (index, (name, _)) in entries.iter().enumerate() {
        let is_first = entries.index_of(name) == Some(index);
        let message = format!("`{name}` is defined twice");
        require(is_first, &[Entry(index)], message, "each name once")?;
    }
    Ok(())
}

/// Returns the service called `name`. Fails if there is none, or if it is a traffic source.
fn require_service<'a>(
    graph: &'a MeshSpec,
    path: &[PathSegment],
    name: &str,
) -> Result<&'a ServiceSpec, InvalidGraph> {
    match graph.services.get(name) {
        Some(service) if !service.is_traffic_source() => Ok(service),
        _ => Err(unknown_name_error(path, name, "service", &service_names(graph))),
    }
}

fn require_dependency(service: &ServiceSpec, path: &[PathSegment], name: &str) -> Checked {
    if service.depends_on.get(name).is_some() {
        return Ok(());
    }
    Err(unknown_name_error(path, name, "dependency of this service", &service.depends_on.names()))
}

/// Lists the names of all services except traffic sources.
fn service_names(graph: &MeshSpec) -> Vec<&str> {
    let services = graph.services.iter().filter(|(_, service)| !service.is_traffic_source());
    services.map(|(name, _)| name).collect()
}

/// Builds the error for a `name` that is not among the `known` ones. `noun` says what it should
/// have named, as in "there is no service called `x`".
fn unknown_name_error(
    path: &[PathSegment],
    name: &str,
    noun: &str,
    known: &[&str],
) -> InvalidGraph {
    let message = format!("there is no {noun} called `{name}`");
    let expected = if known.is_empty() {
        "a name that the scenario defines".into()
    } else {
        format_choices(known)
    };
    let known = known.iter().map(|name| (*name).to_owned()).collect();
    InvalidGraph { path: path.to_vec(), message, expected, unknown: Some((name.to_owned(), known)) }
}

fn format_choices(names: &[&str]) -> String {
    let quoted: Vec<String> = names.iter().map(|name| format!("`{name}`")).collect();
    if quoted.is_empty() { "another service".to_owned() } else { english::list(&quoted, "or") }
}

impl Named<ServiceSpec> {
    /// Returns the number of nodes: the total instances of all services except traffic sources.
    pub fn nodes(&self) -> u16 {
        let services = self.iter().filter(|(_, service)| !service.is_traffic_source());
        services.fold(0, |sum, (_, service)| sum.saturating_add(service.max_instances()))
    }
}
