//! The resolved service graph: services, their nodes and their transitive dependencies.
//!
//! Services that generate requests are external and run as clients. The instances of all other
//! services are nodes, numbered in file order.
//!
//! A service is identified by its index in `ServiceGraph::services`, and a dependency by its index
//! in the calling service's `dependencies` list.
//!
//! For example, `users` (a traffic source), `web` (two instances) and `db` become client 1, nodes 1
//! and 2, and node 3.
//!
//! Field names say "part" for a service, "copy" for an instance, "need" for a dependency and "kind"
//! for a request type.

use std::iter;

use faultlab_sim::{Address, Op, Span};

use super::config_value_types::{ServiceTime, Times};
use super::spec::{DependencySpec, KindSpec, MeshSpec, ServiceSpec};
use crate::mechanisms::load_balancer::LoadBalancer;

/// A service, with its resolved addresses and dependencies.
#[derive(Clone, Debug)]
pub struct ResolvedService {
    pub name: String,
    /// The service's configuration. If the service is autoscaled, its instance count (`replicas`)
    /// is set to the autoscaler's maximum.
    pub spec: ServiceSpec,
    /// The node number of the service's first instance, or its client number if it is a traffic
    /// source.
    pub first_instance: u16,
    /// Indices of the services that this one depends on, in the order in which the file lists them.
    pub dependencies: Vec<usize>,
    /// All instances of the services that depend on this one. They receive its health reports.
    pub callers: Vec<Address>,
    /// For each service index, whether this service depends on it, directly or transitively.
    pub reaches: Vec<bool>,
    /// This service's overrides of service time and call counts for each named request type, in the
    /// order of `ServiceGraph::kinds`.
    pub(crate) kinds: Vec<Option<KindSpec>>,
    /// Number of instances running at the start. The rest are on standby until the autoscaler adds
    /// them.
    pub min_instances: u16,
    /// The dependencies in the order in which a request calls them, as indices into `dependencies`.
    pub call_order: Vec<usize>,
    /// The instances that download the update that this service publishes, in staged rollout order.
    /// Those that an autoscaler may add belong to no stage.
    pub(crate) subscribers: Vec<Address>,
}

impl ResolvedService {
    /// Returns whether this is an external traffic source.
    pub fn is_traffic_source(&self) -> bool {
        self.spec.is_traffic_source()
    }

    /// Iterates over the addresses of the service's instances.
    pub fn instances(&self) -> impl Iterator<Item = Address> + use<> {
        let is_client = self.is_traffic_source();
        // One client models all the users of a traffic source.
        let count = if is_client { 1 } else { self.spec.replicas };
        let to_address = if is_client { Address::Client } else { Address::Node };
        (self.first_instance..self.first_instance + count).map(to_address)
    }

    /// Returns the mean time that the service itself spends on a request of type `kind`.
    pub fn mean_service_time_of(&self, kind: Kind) -> Span {
        self.service_time(kind).mean()
    }

    /// Returns the mean time that the service itself spends on a request of the default type.
    pub fn mean_service_time(&self) -> Span {
        self.mean_service_time_of(Kind::default())
    }

    /// Returns the distribution of the service time for requests of type `kind`. The type's own
    /// settings override those of the service.
    pub fn service_time(&self, kind: Kind) -> ServiceTime {
        let own = self.overrides_for(kind).and_then(|overrides| overrides.service_time);
        own.unwrap_or(self.spec.service_time)
    }

    /// Returns whether the service time alone exceeds `limit` in at least 1% of requests.
    pub fn often_exceeds(&self, limit: Span) -> bool {
        self.service_time(Kind::default()).fraction_above(limit) >= 0.01
    }

    /// Creates the client-side load balancer that a caller uses to choose among this service's
    /// instances.
    pub fn load_balancer(&self) -> LoadBalancer {
        let panic_threshold = self.spec.effective_check().panic_threshold;
        LoadBalancer::new(self.first_instance, self.spec.replicas, panic_threshold)
            .with_policy(self.spec.balancer, self.min_instances)
    }

    /// Returns the number of calls that a request of type `kind` makes to a dependency.
    pub fn calls_per_request(&self, dependency: usize, kind: Kind) -> Times {
        if let Some(overrides) = self.overrides_for(kind)
            && let Some(times) = overrides.per_request.get(self.dependency_name(dependency))
        {
            return *times;
        }
        self.dependency_spec(dependency).per_request
    }

    /// Returns this service's overrides for a request type. The default type has none.
    fn overrides_for(&self, Kind(number): Kind) -> Option<&KindSpec> {
        // Named types are numbered from 1.
        let index = usize::from(number).checked_sub(1)?;
        self.kinds.get(index)?.as_ref()
    }

    /// Returns the dependency that is called if a call to `dependency` fails.
    pub(crate) fn fallback(&self, dependency: usize) -> Option<usize> {
        self.spec.fallback_of(dependency)
    }

    /// Returns the configuration of the dependency at this index.
    pub fn dependency_spec(&self, dependency: usize) -> &DependencySpec {
        self.spec.depends_on.value_at(dependency)
    }

    pub(super) const fn first_address(&self) -> Address {
        Address::Node(self.first_instance)
    }

    pub(super) fn dependency_count(&self) -> usize {
        self.dependencies.len()
    }

    pub(super) fn dependency_name(&self, dependency: usize) -> &str {
        self.spec.depends_on.name_at(dependency)
    }
}

/// All services of a system and their assignment to nodes.
#[derive(Clone, Debug)]
pub struct ServiceGraph {
    /// The services, in file order.
    pub services: Vec<ResolvedService>,
    /// Names of the request types (such as `checkout`) that the service graph declares.
    pub kinds: Vec<String>,
    /// For each node, the index in `services` of the service that it is an instance of.
    service_of_node: Vec<usize>,
    /// For each client, the index in `services` of its traffic source.
    service_of_client: Vec<usize>,
    /// The state of the `cache_refresh` switch.
    pub(super) refreshes_caches: bool,
}

/// A request type, such as `checkout`. The types named in the scenario file are numbered from 1,
/// and 0 is the default type.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Kind(pub u8);

impl Kind {
    /// Encodes the request type as a client operation: a read of a key that is unique to the type.
    pub const fn op(self) -> Op {
        Op::Read { key: 1 + self.0 as u64 }
    }

    /// Decodes the request type from a client operation that `Kind::op` created.
    pub fn of(op: Op) -> Kind {
        Kind(op.key().saturating_sub(1) as u8)
    }
}

impl ServiceGraph {
    /// Resolves a validated `spec`, assigning addresses to the instances of each service.
    pub fn new(spec: &MeshSpec) -> ServiceGraph {
        let kinds: Vec<String> = spec.kinds().into_iter().map(str::to_owned).collect();
        let mut services = Vec::new();
        let mut service_of_node = Vec::new();
        let mut service_of_client = Vec::new();
        for (index, (_, service)) in spec.services.iter().enumerate() {
            if service.is_traffic_source() {
                let client_number = service_of_client.len() as u16 + 1;
                services.push(resolve_service(spec, index, client_number, &kinds));
                service_of_client.push(index);
            } else {
                let first_node_number = service_of_node.len() as u16 + 1;
                services.push(resolve_service(spec, index, first_node_number, &kinds));
                service_of_node.extend(iter::repeat_n(index, service.max_instances().into()));
            }
        }

        // These fields need the addresses and dependencies of all services.
        for index in 0..services.len() {
            services[index].reaches = transitive_dependencies(&services, index);
            services[index].callers = callers(&services, index);
            services[index].subscribers = subscribers(&services, &services[index].name);
        }
        ServiceGraph { services, kinds, service_of_node, service_of_client, refreshes_caches: true }
    }

    pub fn has_cache(&self) -> bool {
        self.services.iter().any(|service| service.spec.cache.is_some())
    }

    /// Returns the service that `node` is an instance of.
    pub fn service_of(&self, node: Address) -> Option<&ResolvedService> {
        self.services.get(self.index_of_node(node)?)
    }

    /// Returns the index of the service that `node` is an instance of, or `None` for a client.
    fn index_of_node(&self, node: Address) -> Option<usize> {
        let node_index = node.node()?.checked_sub(1)?;
        self.service_of_node.get(usize::from(node_index)).copied()
    }

    /// Returns whether `node` takes messages from a queue.
    pub fn is_consumer(&self, node: Address) -> bool {
        let Some(index) = self.index_of(node) else { return false };
        let mut queues =
            self.services.iter().filter(|service| service.spec.message_queue.is_some());
        queues.any(|queue| queue.dependencies.contains(&index))
    }

    /// Returns the mean number of calls to the service `target` that one request of type `kind` to
    /// the service `from` waits for.
    ///
    /// This is the worst case, in which every cache misses and every fallback is used. Calls behind
    /// a message queue do not count, because no request waits for them.
    pub fn mean_calls_to(&self, from: usize, kind: Kind, target: usize) -> f64 {
        let mut callers = Vec::new();
        for (index, service) in self.services.iter().enumerate() {
            if index != target && service.reaches[target] && service.spec.message_queue.is_none() {
                callers.push(index);
            }
        }

        // Each pass carries the counts at least one hop further from the target, so one pass per
        // caller covers the longest chain of calls.
        let mut calls_to_target = vec![0.0; self.services.len()];
        calls_to_target[target] = 1.0;
        for _ in 0..callers.len() {
            for &caller in &callers {
                calls_to_target[caller] =
                    calls_via_dependencies(&self.services[caller], kind, &calls_to_target);
            }
        }
        calls_to_target[from]
    }

    /// Iterates over the instances of the service called `name`.
    pub fn instances(&self, name: &str) -> impl Iterator<Item = Address> + use<> {
        let service = self.services.iter().find(|service| service.name == name);
        service.map(ResolvedService::instances).into_iter().flatten()
    }

    /// Returns the index in `services` of the service or traffic source that an address belongs to.
    pub fn index_of(&self, address: Address) -> Option<usize> {
        match address {
            Address::Node(_) => self.service_of_node.get(address.index()).copied(),
            Address::Client(_) => self.service_of_client.get(address.index()).copied(),
            Address::Monitor(_) => None,
        }
    }

    /// Returns the service that `caller` belongs to, and the index of `callee`'s service in its
    /// dependency list.
    pub fn caller_and_dependency(
        &self,
        caller: Address,
        callee: Address,
    ) -> Option<(&ResolvedService, usize)> {
        let service = &self.services[self.index_of(caller)?];
        let callee_index = self.index_of(callee)?;
        let dependency = service.dependencies.iter().position(|&index| index == callee_index)?;
        Some((service, dependency))
    }

    /// Returns whether the service of `node` depends, directly or transitively, on the service of
    /// `target`.
    pub fn reaches(&self, node: Address, target: Address) -> bool {
        let Some(from) = self.index_of_node(node) else { return false };
        let Some(to) = self.index_of_node(target) else { return false };
        self.services[from].reaches[to]
    }

    /// Iterates over all instances with their display names: `web.2` for the second instance, or
    /// `db` for an only instance.
    pub fn members(&self) -> impl Iterator<Item = (Address, String)> {
        self.services.iter().flat_map(named_instances)
    }

    /// Returns the service that `caller` calls as its dependency at this index.
    pub(super) fn callee(&self, caller: &ResolvedService, dependency: usize) -> &ResolvedService {
        &self.services[caller.dependencies[dependency]]
    }
}

/// Resolves the service at `index`, except for the fields that depend on other resolved services.
/// `first_instance` is the node or client number of its first instance.
fn resolve_service(
    graph: &MeshSpec,
    index: usize,
    first_instance: u16,
    kinds: &[String],
) -> ResolvedService {
    let spec = graph.services.value_at(index);
    let dependencies = &spec.depends_on;
    let call_order = if spec.call_order.is_empty() {
        (0..dependencies.len()).collect()
    } else {
        spec.call_order.iter().filter_map(|name| dependencies.index_of(name)).collect()
    };
    ResolvedService {
        name: graph.services.name_at(index).to_owned(),
        spec: ServiceSpec { replicas: spec.max_instances(), ..spec.clone() },
        first_instance,
        dependencies: dependencies
            .iter()
            .filter_map(|(name, _)| graph.services.index_of(name))
            .collect(),
        callers: Vec::new(),
        reaches: Vec::new(),
        kinds: kinds.iter().map(|kind| spec.kinds.get(kind).cloned()).collect(),
        min_instances: spec.replicas,
        call_order,
        subscribers: Vec::new(),
    }
}

/// Returns, for each service, whether the one at index `from` depends on it, directly or
/// transitively.
fn transitive_dependencies(services: &[ResolvedService], from: usize) -> Vec<bool> {
    let mut is_reached = vec![false; services.len()];
    let mut to_visit = vec![from];
    while let Some(caller) = to_visit.pop() {
        for &callee in &services[caller].dependencies {
            if !is_reached[callee] {
                is_reached[callee] = true;
                to_visit.push(callee);
            }
        }
    }
    is_reached
}

/// Lists the instances of all services that depend directly on the one at index `callee`.
fn callers(services: &[ResolvedService], callee: usize) -> Vec<Address> {
    let callers = services.iter().filter(|service| service.dependencies.contains(&callee));
    callers.flat_map(ResolvedService::instances).collect()
}

/// Lists the instances that run from the start and download updates from `publisher`.
fn subscribers(services: &[ResolvedService], publisher: &str) -> Vec<Address> {
    let mut subscribers = Vec::new();
    for service in services {
        if service.spec.updates.as_ref().is_some_and(|updates| updates.from == publisher) {
            subscribers.extend(service.instances().take(service.min_instances.into()));
        }
    }
    subscribers
}

/// Returns the mean number of calls to some target that a request to `service` causes.
/// `calls_to_target` holds the same number for each service that it may call.
fn calls_via_dependencies(service: &ResolvedService, kind: Kind, calls_to_target: &[f64]) -> f64 {
    let calls_via = |dependency: usize| calls_to_target[service.dependencies[dependency]];
    let calls_of_steps = service.call_order.iter().map(|&dependency| {
        let via_fallback = service.fallback(dependency).map_or(0.0, calls_via);
        service.calls_per_request(dependency, kind).mean() * (calls_via(dependency) + via_fallback)
    });
    calls_of_steps.sum()
}

fn named_instances(service: &ResolvedService) -> impl Iterator<Item = (Address, String)> {
    let is_single = service.instances().count() == 1;
    let name = &service.name;
    service.instances().zip(1..).map(move |(address, number)| {
        (address, if is_single { name.clone() } else { format!("{name}.{number}") })
    })
}
