//! Scenario support for service graphs: instance names, fault targets, validation and clients.
//!
//! A service graph (`Mesh`) is a list of named entries. Each is either a service, whose instances
//! are nodes, or a *traffic source*: a group of external users with a request rate, which runs as
//! one client.

use std::cell::OnceCell;
use std::ops::Range;

use faultlab_protocols::faults::{FaultSpec, Target};
use faultlab_protocols::protocols::ProtocolSpec;
use faultlab_protocols::protocols::mesh::config_value_types::PerTime;
use faultlab_protocols::protocols::mesh::{
    DependencySpec, InvalidGraph, Kind, MeshSpec, PathSegment, ResolvedService, ServiceGraph,
};
use faultlab_protocols::workloads::{CalledService, Users};
use faultlab_sim::{Address, Op, Span};
use faultlab_support::english;

use super::Scenario;
use super::validate::Checked;
use crate::parse::source_map;
use crate::parse::source_map::Step::{self, Entry, Field, Item};
use crate::parse::translate_ron_errors::{did_you_mean, one_of};
use crate::parse::{self, Problem, Report};

/// The names of a service graph's instances and clients: `db`, `web.2`, `users`. Empty for other
/// protocols.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Names {
    members: Vec<(Address, String)>,
    /// Names of the request types (such as `checkout`) that the service graph declares.
    request_types: Vec<String>,
}

impl Names {
    /// Collects the names of a scenario's service instances, clients and request types.
    pub fn of(scenario: &Scenario) -> Names {
        let ProtocolSpec::Mesh(spec) = &scenario.protocol else { return Names::default() };
        let graph = ServiceGraph::new(spec);
        Names { members: graph.members().collect(), request_types: graph.kinds.clone() }
    }

    pub fn is_empty(&self) -> bool {
        self.members.is_empty()
    }

    /// Iterates over the addresses and their names.
    pub fn iter(&self) -> impl Iterator<Item = (Address, &str)> {
        self.members.iter().map(|(address, name)| (*address, name.as_str()))
    }

    /// Iterates over the names of the instances, without those of the traffic sources.
    pub(super) fn instances(&self) -> impl Iterator<Item = &str> {
        self.iter().filter(|(address, _)| address.is_node()).map(|(_, name)| name)
    }

    /// Iterates over the names of services with several instances: `web` for `web.1`.
    fn replicated_services(&self) -> impl Iterator<Item = &str> {
        self.iter().filter_map(|(_, name)| name.strip_suffix(".1"))
    }

    /// Returns the name of an instance or client.
    pub fn name(&self, address: Address) -> Option<&str> {
        self.iter().find(|(known, _)| *known == address).map(|(_, name)| name)
    }

    /// Returns the service whose instances are exactly `nodes`.
    pub fn service_of(&self, nodes: &[Address]) -> Option<String> {
        let service = self.name(*nodes.first()?)?.split('.').next()?;
        (self.find(service) == nodes).then(|| service.to_owned())
    }

    /// Resolves a name to one instance, or to all instances of a service.
    pub fn find(&self, name: &str) -> Vec<Address> {
        let is_instance =
            |known: &str| known.strip_prefix(name).is_some_and(|suffix| suffix.starts_with('.'));
        self.iter()
            .filter(|(_, known)| *known == name || is_instance(known))
            .map(|(address, _)| address)
            .collect()
    }

    /// Turns a clause into a sentence. If its first word names a service, an instance or a client,
    /// that word is not capitalised.
    pub fn sentence(&self, clause: &str) -> String {
        english::sentence_with_names(clause, |word| !self.find(word).is_empty())
    }

    /// Rewrites key reads in `text` as request type names, for example `read k2` as `checkout
    /// request`. A service graph represents each request type internally as a read of one key. A
    /// read of the default type becomes just `request`.
    pub fn name_requests(&self, text: &str) -> String {
        let mut result = String::new();
        let mut unread = text;
        while let Some(phrase) = find_read_phrase(unread) {
            let after_key = unread[phrase.end..].trim_start_matches(|c: char| c.is_ascii_digit());
            let key_end = unread.len() - after_key.len();
            if let Ok(key) = unread[phrase.end..key_end].parse() {
                result.push_str(&unread[..phrase.start]);
                if let Some(request_type) = self.request_type(key) {
                    result.push_str(request_type);
                    result.push(' ');
                }
                result.push_str("request");
            } else {
                result.push_str(&unread[..key_end]);
            }
            unread = after_key;
        }
        result + unread
    }

    /// Returns the name of the request type that a read of `key` stands for.
    fn request_type(&self, key: u64) -> Option<&str> {
        // Named types are numbered from 1. Type 0 is the default, which has no name.
        let Kind(number) = Kind::of(Op::Read { key });
        let index = usize::from(number).checked_sub(1)?;
        self.request_types.get(index).map(String::as_str)
    }

    /// Replaces the addresses in a text with names: `n4 is slow` becomes `db is slow`.
    pub fn substitute_names(&self, text: &str) -> String {
        if self.is_empty() {
            return text.to_owned();
        }
        // Treat `-` and `_` as word characters, so that a fragment of a replay token is not
        // mistaken for an address such as `n4`.
        let in_word = |c: char| c.is_ascii_alphanumeric() || matches!(c, '-' | '_');
        let mut result = String::with_capacity(text.len());
        let mut unread = text;
        while let Some(start) = unread.find(in_word) {
            let (before, from_word) = unread.split_at(start);
            let length = from_word.find(|c| !in_word(c)).unwrap_or(from_word.len());
            let (word, after) = from_word.split_at(length);
            result.push_str(before);
            result.push_str(self.name_for_word(word).unwrap_or(word));
            unread = after;
        }
        result + unread
    }

    /// Returns the name for a word that is an address, such as `n4`.
    fn name_for_word(&self, word: &str) -> Option<&str> {
        // Only the address of a node, a client or a monitor can have a name.
        if !word.starts_with(['n', 'c', 'm']) {
            return None;
        }
        self.name(word.parse().ok()?)
    }
}

/// Finds the first phrase that describes a read. The range ends where the key's number starts.
fn find_read_phrase(text: &str) -> Option<Range<usize>> {
    ["request: read k", "read of k", "read k"]
        .into_iter()
        .filter_map(|phrase| text.find(phrase).map(|start| start..start + phrase.len()))
        .min_by_key(|range| range.start)
}

impl Scenario {
    /// Returns the number of services, or `None` if the scenario is not a service graph.
    pub fn services(&self) -> Option<usize> {
        let ProtocolSpec::Mesh(spec) = &self.protocol else { return None };
        Some(spec.services.iter().filter(|(_, part)| part.rate.is_none()).count())
    }

    /// Lists the first instance of each service of a service graph.
    pub fn first_instances(&self) -> Vec<Address> {
        let ProtocolSpec::Mesh(spec) = &self.protocol else { return Vec::new() };
        let parts =
            ServiceGraph::new(spec).services.into_iter().filter(|part| !part.is_traffic_source());
        parts.map(|part| Address::Node(part.first_instance)).collect()
    }

    /// Returns the number of clients.
    pub fn clients(&self) -> u16 {
        match &self.protocol {
            ProtocolSpec::Mesh(spec) => {
                let sources = spec.services.iter().filter(|(_, part)| part.rate.is_some());
                sources.count() as u16
            }
            _ => self.workload.count(),
        }
    }
}

/// If the file omits `nodes`, sets it to the total number of service instances.
///
/// # Errors
/// Fails if `nodes` is omitted and the scenario is not a service graph.
pub(crate) fn infer_node_count(
    scenario: &mut Scenario,
    name: &str,
    text: &str,
) -> Result<(), Report> {
    if scenario.nodes > 0 || source_map::has_field(text, "nodes") {
        return Ok(());
    }
    let ProtocolSpec::Mesh(spec) = &scenario.protocol else {
        return Err(parse::missing_field_report(name, text, "nodes"));
    };
    scenario.nodes = spec.services.nodes();
    Ok(())
}

/// Replaces the service names in a fault's targets with node addresses. Names that match no service
/// are left in a `Target::Named`.
pub fn resolve_targets(scenario: &Scenario, fault: &FaultSpec) -> FaultSpec {
    if !fault.any_target(|target| matches!(target, Target::Named(_))) {
        return fault.clone();
    }
    let names = Names::of(scenario);
    fault.clone().with_resolved_targets(|target| match target {
        Target::Named(written) => Some(resolve_names(&names, written)),
        _ => None,
    })
}

/// Converts a list of service names, instance names and addresses to a target. If any of them is
/// unknown, returns a `Target::Named` with only the unknown ones.
fn resolve_names(names: &Names, written: &[String]) -> Target {
    let mut members = Vec::new();
    let mut unknown = Vec::new();
    for name in written {
        let addresses = match name.parse() {
            Ok(address) => vec![address],
            Err(_) => names.find(name),
        };
        if addresses.is_empty() {
            unknown.push(name.clone());
        }
        members.extend(addresses);
    }

    if !unknown.is_empty() {
        return Target::Named(unknown);
    }
    match members[..] {
        [node] => Target::Node(node),
        _ => Target::Nodes(members),
    }
}

/// Reports a fault's target that is a traffic source or an unknown name, if the scenario is a
/// service graph. The targets must have been through `resolve_targets`.
pub(super) fn unknown_target(
    scenario: &Scenario,
    fault: &FaultSpec,
    path: &[Step],
) -> Option<Problem> {
    let names = Names::of(scenario);
    if names.is_empty() {
        return None;
    }
    let mut known: Vec<&str> = names.instances().collect();
    let expected = one_of(&known);

    let targets = match fault.inner().target() {
        Some(Target::Node(node)) => std::slice::from_ref(node),
        Some(Target::Nodes(nodes)) => nodes,
        _ => &[],
    };
    for (address, name) in names.iter() {
        if !address.is_node() && targets.contains(&address) {
            return Some(Problem::at(path, format!("`{name}` is a traffic source"), expected));
        }
    }

    let name = first_unresolved_name(fault)?;
    known.extend(names.replicated_services());
    let problem = Problem::at(path, format!("there is no service called `{name}`"), expected);
    Some(Problem { help: did_you_mean(&name, &known), ..problem })
}

fn first_unresolved_name(fault: &FaultSpec) -> Option<String> {
    // `with_resolved_targets` serves only to visit every target. Its callback is an `Fn`, hence the
    // cell.
    let first = OnceCell::new();
    let _ = fault.clone().with_resolved_targets(|target| {
        if let Target::Named(unknown) = target {
            first.get_or_init(|| unknown[0].clone());
        }
        None
    });
    first.into_inner()
}

/// Validates a service graph, and reports any error at the path of the offending value in the
/// scenario file.
pub(crate) fn validate_graph(spec: &MeshSpec) -> Checked {
    let Err(InvalidGraph { path: segments, message, expected, unknown }) = spec.fits() else {
        return Ok(());
    };
    let mut path = vec![Field("protocol"), Item(0)];
    path.extend(segments.iter().map(|segment| match *segment {
        PathSegment::Entry(index) => Entry(index),
        PathSegment::Item(index) => Item(index),
        PathSegment::Field(name) => Field(name),
    }));

    let mut problem = Problem::at(&path, message, expected);
    if let Some((found, known)) = unknown {
        let known: Vec<&str> = known.iter().map(String::as_str).collect();
        problem.help = did_you_mean(&found, &known);
    }
    Err(problem)
}

/// Creates one client for each traffic source.
pub(crate) fn users(graph: &ServiceGraph) -> Vec<Users> {
    let sources = graph.services.iter().filter(|part| part.is_traffic_source());
    sources.map(|source| client(graph, source)).collect()
}

/// Creates the client that sends the requests of one traffic source.
fn client(graph: &ServiceGraph, source: &ResolvedService) -> Users {
    let request_gap = source.spec.rate.map_or(Span::LONGEST, PerTime::gap);

    let mut services = Vec::new();
    for (index, &callee) in source.dependencies.iter().enumerate() {
        services.push(called_service(source.dependency_spec(index), &graph.services[callee]));
    }

    let mut request_mix = Vec::new();
    let shares_by_type = &source.spec.mix;
    for (name, share) in shares_by_type.iter() {
        if let Some(index) = graph.kinds.iter().position(|kind| kind == name) {
            // Named request types are numbered from 1. Each share is in parts per million.
            request_mix.push((Kind(index as u8 + 1).op(), share.as_ppm()));
        }
    }
    Users::new(source.first_instance, request_gap, services, request_mix)
}

fn called_service(dependency: &DependencySpec, callee: &ResolvedService) -> CalledService {
    CalledService {
        balancer: callee.load_balancer(),
        within: callee.spec.report_timeout(),
        timeout: dependency.timeout,
        times: dependency.per_request.split(),
        optional: dependency.optional,
        retry: dependency.retry(),
        breaker: dependency.breaker(),
    }
}

/// Returns an upper bound on how long a client waits for one request, including retries.
pub(super) fn client_deadline(spec: &MeshSpec) -> Span {
    let mut longest = Span::ZERO;
    for (_, source) in spec.services.iter().filter(|(_, part)| part.rate.is_some()) {
        let waits = source.depends_on.iter().map(|(_, dependency)| longest_wait(dependency));
        longest = longest.max(waits.fold(Span::ZERO, |sum, wait| sum + wait));
    }
    longest
}

/// Returns an upper bound on how long a call to one dependency takes, including retries.
fn longest_wait(dependency: &DependencySpec) -> Span {
    let attempts = dependency.attempts;
    let first_retry_delay = dependency.retry_delay;
    let timeouts = dependency.timeout.0.saturating_mul(u64::from(attempts));
    // The delay at most doubles with each retry, so the delays add up to less than 2^attempts times
    // the first. The exponent is capped to keep the shift in range.
    let backoff = first_retry_delay.0.saturating_mul(1 << attempts.min(16));
    let total = Span(timeouts + backoff);
    dependency.deadline.map_or(total, |deadline| deadline.min(total))
}
