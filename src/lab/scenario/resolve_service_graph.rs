//! Scenario support for service graphs: instance names, fault targets, validation and clients.

use super::Scenario;
use super::validate::Checked;
use crate::english;
use crate::faults::{FaultSpec, Target};
use crate::lab::parse;
use crate::lab::parse::source_map::Step;
use crate::lab::parse::source_map::Step::{Entry, Field, Item};
use crate::lab::parse::translate_ron_errors::{did_you_mean, one_of};
use crate::lab::parse::{Problem, Report, source_map};
use crate::mechanisms::load_balancer::Balancer;
use crate::protocols::ProtocolSpec;
use crate::protocols::mesh::{
    InvalidGraph, Kind, MeshSpec, NeedSpec, PartSpec, PathSegment, ResolvedService, ServiceGraph,
    Stale,
};
use crate::sim::{Address, Op, Span};
use crate::workloads::{CalledService, Users};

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
        let layout = ServiceGraph::new(spec);
        Names { members: layout.members().collect(), request_types: layout.kinds.clone() }
    }

    pub fn is_empty(&self) -> bool {
        self.members.is_empty()
    }

    /// Iterates over the addresses and their names.
    pub fn iter(&self) -> impl Iterator<Item = (Address, &str)> {
        self.members.iter().map(|(who, name)| (*who, name.as_str()))
    }

    /// Iterates over the names of services with several instances: `web` for `web.1`.
    fn replicated_services(&self) -> impl Iterator<Item = &str> {
        self.iter().filter_map(|(_, name)| name.strip_suffix(".1"))
    }

    /// Returns the name of an instance or client.
    pub fn name(&self, who: Address) -> Option<&str> {
        self.iter().find(|(known, _)| *known == who).map(|(_, name)| name)
    }

    /// Returns the service whose instances are exactly `nodes`.
    pub(crate) fn service_of(&self, nodes: &[Address]) -> Option<String> {
        let service = self.name(*nodes.first()?)?.split('.').next()?;
        (self.find(service) == nodes).then(|| service.to_owned())
    }

    /// Resolves a name to one instance, or to all instances of a service.
    pub fn find(&self, name: &str) -> Vec<Address> {
        let is_copy =
            |known: &str| known.strip_prefix(name).is_some_and(|rest| rest.starts_with('.'));
        let meant = self.iter().filter(|(_, known)| *known == name || is_copy(known));
        meant.map(|(who, _)| who).collect()
    }

    /// Turns a clause into a sentence. If it begins with one of these names, that keeps its case.
    pub(crate) fn sentence(&self, clause: &str) -> String {
        english::sentence_with_names(clause, |word| !self.find(word).is_empty())
    }

    /// Rewrites key reads in `text` as request type names, for example `read k2` as `checkout
    /// request`. A service graph represents each request type internally as a read of one key.
    pub(crate) fn name_requests(&self, text: &str) -> String {
        let (mut named, mut rest) = (String::new(), text);
        let find = |text: &str| {
            let forms = ["request: read k", "read of k", "read k"].into_iter();
            forms.filter_map(|form| text.find(form).map(|at| (at, at + form.len()))).min()
        };
        while let Some((start, digits)) = find(rest) {
            let after = rest[digits..].trim_start_matches(|c: char| c.is_ascii_digit());
            if let Ok(key) = rest[digits..rest.len() - after.len()].parse() {
                let kind = usize::from(Kind::of(Op::Read { key }).0).checked_sub(1);
                let kind = kind.and_then(|kind| self.request_types.get(kind));
                named.push_str(&rest[..start]);
                named.extend(kind.map(|kind| format!("{kind} ")));
                named.push_str("request");
            } else {
                named.push_str(&rest[..rest.len() - after.len()]);
            }
            rest = after;
        }
        named + rest
    }

    /// Replaces the addresses in a text with names: `n4 is slow` becomes `db is slow`.
    pub fn tell(&self, text: &str) -> String {
        if self.is_empty() {
            return text.to_owned();
        }
        // Treat `-` and `_` as word characters, so that a fragment of a replay token is not
        // mistaken for an address such as `n4`.
        let in_word = |c: char| c.is_ascii_alphanumeric() || matches!(c, '-' | '_');
        let mut description = String::with_capacity(text.len());
        let mut rest = text;
        while let Some(start) = rest.find(in_word) {
            let length = rest[start..].find(|c| !in_word(c)).unwrap_or(rest.len() - start);
            let (before, word) = (&rest[..start], &rest[start..start + length]);
            let is_address = word.starts_with(['n', 'c', 'm']);
            let who = word.parse().ok().filter(|_| is_address);
            description.push_str(before);
            description.push_str(who.and_then(|who| self.name(who)).unwrap_or(word));
            rest = &rest[start + length..];
        }
        description + rest
    }
}

impl Scenario {
    /// Returns the number of services, or `None` if the scenario is not a service graph.
    pub fn services(&self) -> Option<usize> {
        let ProtocolSpec::Mesh(spec) = &self.protocol else { return None };
        Some(spec.parts.iter().filter(|(_, part)| part.calls.is_none()).count())
    }

    /// Lists the first instance of each service of a service graph.
    pub(crate) fn first_instances(&self) -> Vec<Address> {
        let ProtocolSpec::Mesh(spec) = &self.protocol else { return Vec::new() };
        let parts = ServiceGraph::new(spec).parts.into_iter().filter(|part| !part.is_outside());
        parts.map(|part| Address::Node(part.first)).collect()
    }

    /// Returns the number of clients.
    pub fn clients(&self) -> u16 {
        match &self.protocol {
            ProtocolSpec::Mesh(spec) => {
                let outside = spec.parts.iter().filter(|(_, part)| part.calls.is_some());
                outside.count() as u16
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
    scenario.nodes = spec.parts.nodes();
    Ok(())
}

/// Replaces the service names in a fault's targets with node addresses. Names that match no service
/// are left in a `Target::Named`.
pub(crate) fn resolve_targets(scenario: &Scenario, fault: &FaultSpec) -> FaultSpec {
    if !fault.aims(|target| matches!(target, Target::Named(_))) {
        return fault.clone();
    }
    let names = Names::of(scenario);
    let find = |name: &str| name.parse().map_or_else(|_| names.find(name), |who| vec![who]);
    fault.clone().aimed(|target| {
        let Target::Named(called) = target else { return None };
        let unknown = called.iter().filter(|name| find(name).is_empty()).cloned();
        let unknown: Vec<String> = unknown.collect();
        let members: Vec<Address> = called.iter().flat_map(|name| find(name)).collect();
        Some(match members[..] {
            _ if !unknown.is_empty() => Target::Named(unknown),
            [one] => Target::Node(one),
            _ => Target::Nodes(members),
        })
    })
}

/// Reports the first unknown name among a fault's targets, if the scenario is a service graph.
pub(super) fn unknown_target(
    scenario: &Scenario,
    fault: &FaultSpec,
    path: &[Step],
) -> Option<Problem> {
    let names = Names::of(scenario);
    let targets = match fault.inner().target() {
        Some(Target::Node(node)) => std::slice::from_ref(node),
        Some(Target::Nodes(nodes)) => nodes,
        _ => &[],
    };
    if let Some((_, source)) = names.iter().find(|(who, _)| !who.is_node() && targets.contains(who))
    {
        let services: Vec<&str> = names.iter().filter(|it| it.0.is_node()).map(|it| it.1).collect();
        return Some(Problem::at(
            path,
            format!("`{source}` is a traffic source"),
            one_of(&services),
        ));
    }
    let name = names.iter().next().and_then(|_| {
        let named = std::cell::RefCell::new(None);
        let _ = fault.clone().aimed(|target| {
            if let Target::Named(unknown) = target {
                named.borrow_mut().get_or_insert_with(|| unknown[0].clone());
            }
            None
        });
        named.into_inner()
    })?;
    let mut known: Vec<&str> =
        names.iter().filter(|it| it.0.is_node()).map(|(_, name)| name).collect();
    let expected = one_of(&known);
    known.extend(names.replicated_services());
    let message = format!("there is no service called `{name}`");
    let mut problem = Problem::at(path, message, expected);
    problem.help = did_you_mean(&name, &known);
    Some(problem)
}

/// Validates a service graph, and reports any error at the path of the offending value in the
/// scenario file.
pub(crate) fn validate_graph(spec: &MeshSpec) -> Checked {
    spec.fits().map_err(|misfit| {
        let InvalidGraph { path, message, expected, unknown } = misfit;
        let step = |place: &PathSegment| match *place {
            PathSegment::Entry(number) => Entry(number),
            PathSegment::Item(number) => Item(number),
            PathSegment::Field(name) => Field(name),
        };
        let inside: Vec<Step> = path.iter().map(step).collect();
        let path = [&[Field("protocol"), Item(0)], &inside[..]].concat();
        let mut problem = Problem::at(&path, message, expected);
        problem.help = unknown.and_then(|(found, known)| {
            did_you_mean(&found, &known.iter().map(String::as_str).collect::<Vec<_>>())
        });
        problem
    })
}

/// Default number of workers per service.
const DEFAULT_WORKERS: u32 = 200;

/// Lists setting overrides that often mitigate an outage, by raising a limit (such as a pool size)
/// or by reducing amplification (such as retries). One entry may change several settings.
pub(crate) fn candidate_mitigations(spec: &MeshSpec) -> Vec<String> {
    let mut tried = Vec::new();
    let mut tries = Vec::new();
    for (name, part) in spec.parts.iter() {
        for (need, how) in part.needs.iter() {
            if part.calls.is_none() && how.pool < NeedSpec::default().pool {
                tried.push(format!("{name}.{need}.pool = {}", how.pool * 2));
            }
            if how.tries > 1 {
                tries.push(format!("{name}.{need}.attempts = 1"));
            }
        }
        tried.extend(amplification_fixes(spec, name, part));
        if part.workers < DEFAULT_WORKERS {
            tried.push(format!("{name}.workers = {}", part.workers * 2));
            tried.extend((part.queue > 20).then(|| format!("{name}.queue = 20")));
        }
        if let Some(cache) = &part.keeps {
            let other = if cache.stale == Stale::Serve { "Refuse" } else { "Serve" };
            tried.push(format!("{name}.cache.stale = {other}"));
        }
    }
    // Each entry of `tries` is an override that disables retries for one dependency. Remove the
    // last entry, so that one layer of the service graph still retries.
    tries.pop();
    if !tries.is_empty() {
        tried.push(tries.join(", "));
    }
    tried
}

/// Lists overrides that turn off or reduce the service's risky settings: those known to amplify a
/// small fault into an outage.
fn amplification_fixes(spec: &MeshSpec, name: &str, part: &PartSpec) -> Vec<String> {
    let (check, liveness) = (&part.check, part.liveness.as_ref());
    let mut probes = Vec::new();
    for (field, depends_on, uses_worker) in
        [("health_check", check.dependencies(), check.uses_worker)]
            .into_iter()
            .chain(liveness.map(|probe| ("liveness", &probe.depends_on[..], probe.uses_worker)))
    {
        probes.extend((!depends_on.is_empty()).then(|| format!("{name}.{field}.depends_on = []")));
        probes.extend(uses_worker.then(|| format!("{name}.{field}.uses_worker = false")));
    }
    let mut changes = Vec::from_iter((!probes.is_empty()).then(|| probes.join(", ")));
    let mut add = |applies: bool, setting: String| {
        changes.extend(applies.then(|| format!("{name}.{setting}")));
    };
    // A real request fails at every instance if a dependency does.
    add(
        check.sends_request() && !part.needs.0.is_empty(),
        "health_check.sends_request = false".to_owned(),
    );
    let is_early = liveness.is_some_and(|it| it.initial_delay < part.startup);
    add(is_early, format!("liveness.initial_delay = {}", part.startup));
    add(part.balancer == Balancer::LeastRequest, "balancer = RoundRobin".to_owned());
    if let Some(queue) = &part.message_queue {
        let longer = Span(queue.visibility_timeout.0 * 4);
        add(true, format!("message_queue.visibility_timeout = {longer}"));
    }
    for (callee, how) in part.needs.iter() {
        let Some(called) = spec.parts.get(callee) else { continue };
        add(how.hold_connection, format!("{callee}.hold_connection = false"));
        // Compute the connection pool size at which all of this service's instances together use at
        // most half of the dependency's `max_connections`. The rest is left for other callers.
        let share =
            called.max_connections.map(|it| (it / 2 / u32::from(part.max_instances())).max(1));
        if let Some(share) = share.filter(|share| part.calls.is_none() && *share < how.pool) {
            add(true, format!("{callee}.pool = {share}"));
        }
        let has_backlog = called.queue / 10 > called.workers && how.deadline.is_none();
        let total = Span(how.timeout.0 * u64::from(how.tries));
        add(part.calls.is_some() && has_backlog, format!("{callee}.deadline = {total}"));
    }
    changes
}

/// Creates one client for each entry of the service graph that represents external users.
pub(crate) fn users(layout: &ServiceGraph) -> Vec<Users> {
    let outside = layout.parts.iter().filter(|part| part.is_outside());
    let client = |part: &ResolvedService| {
        let gap = part
            .spec
            .calls
            .map_or(Span::LONGEST, crate::protocols::mesh::config_value_types::PerTime::gap);
        let needs = part.needs.iter().enumerate();
        let asked = needs.map(|(at, place)| client_dependency(part, at, &layout.parts[*place]));
        let asks = part.spec.asks.iter().filter_map(|(name, share)| {
            let place = layout.kinds.iter().position(|kind| kind == name)?;
            Some((Kind(place as u8 + 1).op(), share.as_ppm()))
        });
        Users::new(part.first, gap, asked.collect(), asks.collect())
    };
    outside.map(client).collect()
}

fn client_dependency(who: &ResolvedService, at: usize, target: &ResolvedService) -> CalledService {
    let need = who.need(at);
    CalledService {
        copies: target.load_balancer(),
        within: target.spec.check.within(),
        timeout: need.timeout,
        times: need.times.split(),
        optional: need.optional,
        retry: need.retry(),
        breaker: need.breaker(),
    }
}

/// Returns an upper bound on how long a client waits for one request, including retries.
pub(super) fn client_deadline(spec: &MeshSpec) -> Span {
    let outside = spec.parts.iter().filter(|(_, part)| part.calls.is_some());
    let waits = outside.map(|(_, part)| {
        let each = part.needs.iter();
        each.fold(Span::ZERO, |sum, (_, need)| {
            let waits = need.wait.0.saturating_mul(1 << need.tries.min(16));
            let all = Span(need.timeout.0.saturating_mul(u64::from(need.tries)) + waits);
            sum + need.deadline.map_or(all, |deadline| deadline.min(all))
        })
    });
    waits.max().unwrap_or_default()
}
