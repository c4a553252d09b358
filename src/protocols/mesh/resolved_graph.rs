//! The resolved service graph: services, their nodes and their transitive dependencies.
//!
//! Services that generate requests are external and run as clients. The instances of all other
//! services are nodes, numbered in file order.

use super::config_value_types::{ServiceTime, Times};
use super::spec::{KindSpec, MeshSpec, NeedSpec, PartSpec};
#[doc(hidden)]
pub use crate::compat::types::protocols_mesh_service_graph::*;
use crate::mechanisms::load_balancer::LoadBalancer;
use crate::sim::{Address, Op, Span};

/// A service, with its resolved addresses and dependencies.
#[derive(Clone, Debug)]
pub struct ResolvedService {
    pub name: String,
    /// The service's configuration. If the service is autoscaled, its instance count (`copies`) is
    /// set to the autoscaler's maximum.
    pub spec: PartSpec,
    /// The node number of the service's first instance, or its client number if it is a traffic
    /// source.
    pub first: u16,
    /// Indices of the services that this one depends on, in the order in which the file lists them.
    pub needs: Vec<usize>,
    /// All instances of the services that depend on this one. They receive its health reports.
    pub callers: Vec<Address>,
    /// For each service index, whether this service depends on it, directly or transitively.
    pub reaches: Vec<bool>,
    /// This service's overrides of service time and call counts for each named request type, in the
    /// order of `ServiceGraph::kinds`.
    pub kinds: Vec<Option<KindSpec>>,
    /// Number of instances running at the start. The rest are on standby until the autoscaler adds
    /// them.
    pub(crate) min_instances: u16,
    /// The dependencies in the order in which a request calls them, as indices into `needs`.
    pub(crate) call_order: Vec<usize>,
    /// The instances that download the update that this service publishes, in staged rollout order.
    /// Those that an autoscaler may add belong to no stage.
    pub(crate) subscribers: Vec<Address>,
}

impl ResolvedService {
    /// Returns whether this is an external traffic source.
    pub fn is_outside(&self) -> bool {
        self.spec.calls.is_some()
    }

    /// Iterates over the addresses of the service's instances.
    pub fn copies(&self) -> impl Iterator<Item = Address> + use<> {
        let outside = self.is_outside();
        let count = if outside { 1 } else { self.spec.copies };
        let name = if outside { Address::Client } else { Address::Node };
        (self.first..self.first + count).map(name)
    }

    /// Returns the mean time that the service itself spends on a request of type `kind`.
    pub fn takes(&self, kind: Kind) -> Span {
        self.service_time(kind).mean()
    }

    /// Returns the mean time that the service itself spends on a request of the default type.
    pub(crate) fn mean_service_time(&self) -> Span {
        self.takes(Kind::default())
    }

    pub(crate) fn service_time(&self, kind: Kind) -> ServiceTime {
        let of_kind =
            self.kind(kind).and_then(|it| it.service_time.or(it.takes.map(ServiceTime::Mean)));
        of_kind.or(self.spec.service_time).unwrap_or(ServiceTime::Mean(self.spec.takes))
    }

    /// Returns whether the service time alone exceeds `limit` in at least 1% of requests.
    pub(crate) fn often_exceeds(&self, limit: Span) -> bool {
        self.service_time(Kind::default()).fraction_above(limit) >= 0.01
    }

    /// Creates the client-side load balancer that a caller uses to choose among this service's
    /// instances.
    pub(crate) fn load_balancer(&self) -> LoadBalancer {
        let balancer = LoadBalancer::new(self.first, self.spec.copies, self.spec.check.keep);
        balancer.with_policy(self.spec.balancer, self.min_instances)
    }

    /// Returns the number of calls that a request of `kind` makes to the dependency at index
    /// `need`.
    pub fn times(&self, need: usize, kind: Kind) -> Times {
        let (name, how) = &self.spec.needs.0[need];
        self.kind(kind).and_then(|kind| kind.times.get(name)).copied().unwrap_or(how.times)
    }

    fn kind(&self, Kind(kind): Kind) -> Option<&KindSpec> {
        self.kinds.get(usize::from(kind).checked_sub(1)?)?.as_ref()
    }

    /// Returns the index of the dependency that is called if the one at index `need` fails.
    pub(crate) fn fallback(&self, need: usize) -> Option<usize> {
        self.spec.needs.place(self.need(need).fallback.as_ref()?)
    }

    /// Returns the configuration of the dependency at index `place`.
    pub fn need(&self, place: usize) -> &NeedSpec {
        &self.spec.needs.0[place].1
    }
}

/// All services of a system and their assignment to nodes.
#[derive(Clone, Debug)]
pub struct ServiceGraph {
    /// The services, in file order.
    pub parts: Vec<ResolvedService>,
    /// Names of the request types (such as `checkout`) that the service graph declares.
    pub kinds: Vec<String>,
    /// For each node, the index in `parts` of the service that it is an instance of.
    service_of_node: Vec<usize>,
    /// For each client, the index in `parts` of its traffic source.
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
        let (mut nodes, mut clients) = (0, 0);
        let mut parts: Vec<ResolvedService> = Vec::new();
        let (mut service_of_node, mut service_of_client) = (Vec::new(), Vec::new());
        let kinds: Vec<String> = spec.kinds().into_iter().map(str::to_owned).collect();
        for (place, (name, part)) in spec.parts.iter().enumerate() {
            let outside = part.calls.is_some();
            let first = if outside { clients + 1 } else { nodes + 1 };
            if outside {
                clients += 1;
                service_of_client.push(place);
            } else {
                nodes += part.max_instances();
                service_of_node
                    .extend(std::iter::repeat_n(place, usize::from(part.max_instances())));
            }
            let needs = part.needs.iter().filter_map(|(name, _)| spec.parts.place(name)).collect();
            let of_kind = kinds.iter().map(|kind| part.kinds.get(kind).cloned()).collect();
            let call_order = if part.call_order.is_empty() {
                (0..part.needs.0.len()).collect()
            } else {
                part.call_order.iter().filter_map(|name| part.needs.place(name)).collect()
            };
            parts.push(ResolvedService {
                name: name.to_owned(),
                spec: PartSpec { copies: part.max_instances(), ..part.clone() },
                first,
                needs,
                callers: Vec::new(),
                reaches: Vec::new(),
                kinds: of_kind,
                min_instances: part.copies,
                call_order,
                subscribers: Vec::new(),
            });
        }
        for place in 0..parts.len() {
            parts[place].reaches = transitive_dependencies(&parts, place);
            let callers = parts.iter().filter(|part| part.needs.contains(&place));
            parts[place].callers = callers.flat_map(ResolvedService::copies).collect();
            let subscribes = |it: &&ResolvedService| {
                it.spec.updates.as_ref().is_some_and(|it| it.from == parts[place].name)
            };
            let running = |part: &ResolvedService| part.copies().take(part.min_instances.into());
            parts[place].subscribers = parts.iter().filter(subscribes).flat_map(running).collect();
        }
        ServiceGraph { parts, kinds, service_of_node, service_of_client, refreshes_caches: true }
    }

    pub(crate) fn has_cache(&self) -> bool {
        self.parts.iter().any(|part| part.spec.keeps.is_some())
    }

    /// Returns the service that `node` is an instance of.
    pub fn of(&self, node: Address) -> Option<&ResolvedService> {
        self.parts.get(*self.service_of_node.get(usize::from(node.node()?.checked_sub(1)?))?)
    }

    /// Returns whether `node` takes messages from a queue.
    pub(crate) fn is_consumer(&self, node: Address) -> bool {
        let mut queues = self.parts.iter().filter(|it| it.spec.message_queue.is_some());
        self.index_of(node).is_some_and(|own| queues.any(|it| it.needs.contains(&own)))
    }

    /// Returns the most calls to the service `target` that a request of `kind` to the service `from` waits
    /// for on average: caches miss, and fallbacks are used. No request waits for what is beyond a queue.
    pub(crate) fn calls(&self, from: usize, kind: Kind, target: usize) -> f64 {
        let mut calls = vec![0.0; self.parts.len()];
        calls[target] = 1.0;
        let callers = self.parts.iter().enumerate().filter(|(index, it)| {
            *index != target && it.reaches[target] && it.spec.message_queue.is_none()
        });
        for _ in callers.clone() {
            for (index, part) in callers.clone() {
                let through = |need: &usize| {
                    let fallback = part.fallback(*need);
                    part.times(*need, kind).mean()
                        * (calls[part.needs[*need]]
                            + fallback.map_or(0.0, |it| calls[part.needs[it]]))
                };
                calls[index] = part.call_order.iter().map(through).sum();
            }
        }
        calls[from]
    }

    /// Iterates over the instances of the service called `name`.
    pub(crate) fn instances(&self, name: &str) -> impl Iterator<Item = Address> + use<> {
        self.parts
            .iter()
            .find(|part| part.name == name)
            .map(ResolvedService::copies)
            .into_iter()
            .flatten()
    }

    /// Returns the index in `parts` of the service or traffic source that an address belongs to.
    pub(crate) fn index_of(&self, who: Address) -> Option<usize> {
        match who {
            Address::Node(_) => self.service_of_node.get(who.index()).copied(),
            Address::Client(_) => self.service_of_client.get(who.index()).copied(),
            Address::Monitor(_) => None,
        }
    }

    /// Returns the service that `caller` belongs to, and the index of `callee`'s service in its
    /// dependency list.
    pub(crate) fn dependency(
        &self,
        caller: Address,
        callee: Address,
    ) -> Option<(&ResolvedService, usize)> {
        let (from, to) = (&self.parts[self.index_of(caller)?], self.index_of(callee)?);
        Some((from, from.needs.iter().position(|need| *need == to)?))
    }

    /// Returns whether the service of `who` depends, directly or transitively, on the service of
    /// `target`.
    pub fn reaches(&self, who: Address, target: Address) -> bool {
        let place =
            |node: Address| Some(*self.service_of_node.get(node.node()?.checked_sub(1)? as usize)?);
        let (Some(who), Some(target)) = (place(who), place(target)) else { return false };
        self.parts[who].reaches[target]
    }

    /// Iterates over all instances with their display names: `web.2` for the second instance, or
    /// `db` for an only instance.
    pub fn members(&self) -> impl Iterator<Item = (Address, String)> {
        self.parts.iter().flat_map(|part| {
            let alone = part.copies().count() == 1;
            part.copies().zip(1..).map(move |(who, copy)| {
                let name = if alone { part.name.clone() } else { format!("{}.{copy}", part.name) };
                (who, name)
            })
        })
    }
}

/// Computes the transitive dependencies of the service at index `from`.
fn transitive_dependencies(parts: &[ResolvedService], from: usize) -> Vec<bool> {
    let mut reached = vec![false; parts.len()];
    let mut next = vec![from];
    while let Some(part) = next.pop() {
        for &place in &parts[part].needs {
            if !std::mem::replace(&mut reached[place], true) {
                next.push(place);
            }
        }
    }
    reached
}
