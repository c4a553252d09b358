//! The current health of each service and call edge in a service graph, and which services are the
//! root cause of failures.
//!
//! `GraphState::read` reads each service from the `Flow`, the measured traffic. It then adds the
//! edges, which supply the callees' request counts, and finally marks the root causes.
//!
//! A root cause is told apart from its victims by following the calls. For example, if `api` calls
//! `db` and both fail requests after a fault in `db`, only `db` is a root cause.

use std::collections::BTreeSet;

use faultlab_lab::FaultStatus;
use faultlab_lab::session::track_service_calls::{CallStats, Counts, Phase};
use faultlab_lab::text::fault_descriptions;
use faultlab_lab::trace_queries::service_traffic::{Flow, out_of_rotation};
use faultlab_sim::{Address, CallFailure, ProcessState, Utilisation};

use crate::tui::overview::summary::RunSummary;
use crate::tui::views::view_inputs::RunView;

/// A queue of this length is more than a random burst would cause.
const LONG_QUEUE: u64 = 10;

/// How much of a resource is in use, such as workers or connections.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Usage {
    pub used: u64,
    pub capacity: u64,
}

impl Usage {
    /// Adds up the (used, capacity) pairs of several instances.
    fn total(pairs: impl Iterator<Item = (u64, u64)>) -> Usage {
        let mut total = Usage::default();
        for (used, capacity) in pairs {
            total.used += used;
            total.capacity += capacity;
        }
        total
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum InstanceStatus {
    /// In rotation: it receives requests.
    Ready,
    /// Out of rotation after failing its health check.
    Unhealthy,
    Crashed,
    Paused,
    Starting,
    /// Scaled down by the autoscaler, and not receiving requests.
    Standby,
}

#[derive(Clone, Debug)]
pub(super) struct Instance {
    pub address: Address,
    pub status: InstanceStatus,
    pub utilisation: Utilisation,
}

impl Instance {
    /// Reads one instance. `unhealthy` lists the service's instances that are out of rotation.
    fn read(
        run: &RunView<'_>,
        flow: &Flow,
        address: Address,
        unhealthy: &BTreeSet<Address>,
    ) -> Instance {
        // The instances of a traffic source are clients, which have no process state.
        let node = if address.is_node() { run.snapshot.nodes.get(address.index()) } else { None };
        let process = node.map(|node| node.process_state);
        let phase = flow.instance(address).phase;
        // If several statuses apply, the first is shown.
        let status = if process == Some(ProcessState::Down) {
            InstanceStatus::Crashed
        } else if phase == Phase::Standby {
            InstanceStatus::Standby
        } else if process == Some(ProcessState::Paused) {
            InstanceStatus::Paused
        } else if phase == Phase::Starting {
            InstanceStatus::Starting
        } else if unhealthy.contains(&address) {
            InstanceStatus::Unhealthy
        } else {
            InstanceStatus::Ready
        };
        let utilisation = match status {
            // These would otherwise report the figures from when they last ran.
            InstanceStatus::Crashed | InstanceStatus::Standby => Utilisation::default(),
            _ => run.session.utilisation(address).unwrap_or_default(),
        };
        Instance { address, status, utilisation }
    }
}

/// The calls from one service to another.
#[derive(Clone, Debug)]
pub(super) struct Edge {
    /// The indices of the two services in `GraphState::services`.
    pub caller: usize,
    pub callee: usize,
    pub calls: CallStats,
    /// The connection pools for this callee, summed over the caller's instances.
    pub pool: Usage,
    /// Number of calls waiting for a connection from the pool.
    pub waiting: u64,
}

impl Edge {
    /// Returns whether a service is the caller or the callee.
    pub(crate) const fn touches(&self, service: usize) -> bool {
        self.caller == service || self.callee == service
    }

    pub(crate) fn is_failing(&self) -> bool {
        self.calls.counts.is_failing()
    }

    /// Returns whether calls on this edge are failing, waiting for a connection, or stalled at a
    /// callee that has symptoms or a fault. Calls are *stalled* if one has waited for over a second
    /// in which none succeeded.
    pub(crate) fn is_degraded(&self, services: &[Service]) -> bool {
        let hangs = self.calls.stalled > 0 && services[self.callee].is_impaired_or_faulty();
        self.is_failing() || self.waiting > 0 || hangs
    }

    /// Returns the call counts that reflect the callee's health. Excludes failures on the caller's
    /// side, such as an open circuit breaker or a pool timeout.
    fn callee_counts(&self) -> Counts {
        let mut counts = self.calls.counts.clone();
        counts.failed.remove(&CallFailure::BreakerOpen);
        counts.failed.remove(&CallFailure::PoolTimeout);
        // Calls can time out because they queue for a connection, so that the response arrives
        // after the caller has given up. The callee did respond, so count those as successes.
        let is_pool_to_blame = self.waiting > 0 && counts.late > 0;
        if is_pool_to_blame {
            counts.failed.remove(&CallFailure::Timeout);
            counts.failed.remove(&CallFailure::Deadline);
            counts.succeeded += counts.late;
        }
        counts
    }
}

/// The current state of one node of the service graph: a service or a traffic source.
#[derive(Clone, Debug)]
pub(super) struct Service {
    pub name: String,
    pub instances: Vec<Instance>,
    pub is_traffic_source: bool,
    pub has_health_check: bool,
    /// Outcomes of the recent requests that the service received, or that it sent if it is a
    /// traffic source.
    pub counts: Counts,
    /// Requests per second that the service receives, or sends if it is a traffic source.
    pub rate: f64,
    /// Number of unanswered calls to this service from stalled callers. A caller is stalled if none
    /// of its recent calls to this service has succeeded.
    pub stalled: usize,
    /// Number of restarts by the liveness probe.
    pub restarts: u32,
    /// Number of unacknowledged messages, if the service is a message queue.
    pub backlog: Option<u32>,
    /// Short label of the newest unhealed fault on any instance.
    pub fault: Option<&'static str>,
    /// Whether this service is a root cause of the failures, rather than a victim of a failing
    /// dependency.
    pub is_root_cause: bool,
}

impl Service {
    /// Reads a service, without the calls that other services make to it.
    fn read(run: &RunView<'_>, flow: &Flow, index: usize) -> Service {
        let service = &flow.layout.services[index];
        let addresses: Vec<Address> = service.instances().collect();
        let unhealthy = out_of_rotation(run.session, run.snapshot, flow, index);
        let instances = addresses
            .iter()
            .map(|&address| Instance::read(run, flow, address, &unhealthy))
            .collect();

        let tracked = || addresses.iter().map(|&address| flow.instance(address));
        let is_message_queue = service.spec.message_queue.is_some();
        let requests = flow.requests.get(&index).cloned().unwrap_or_default();
        Service {
            name: service.name.clone(),
            instances,
            is_traffic_source: service.is_traffic_source(),
            has_health_check: service.spec.health_check.is_some(),
            rate: requests.per_second(requests.counts.sent),
            stalled: requests.stalled,
            counts: requests.counts,
            restarts: tracked().map(|instance| instance.restarts).sum(),
            backlog: is_message_queue.then(|| tracked().map(|instance| instance.backlog).sum()),
            fault: newest_fault_label(run, &addresses),
            is_root_cause: false,
        }
    }

    pub(crate) fn count(&self, status: InstanceStatus) -> usize {
        self.instances.iter().filter(|instance| instance.status == status).count()
    }

    /// Returns the desired number of instances: all except those on standby.
    pub(crate) fn desired_instances(&self) -> usize {
        self.instances.len() - self.count(InstanceStatus::Standby)
    }

    /// Returns whether no instance can handle a request.
    pub(crate) fn is_down(&self) -> bool {
        self.count(InstanceStatus::Ready) + self.count(InstanceStatus::Unhealthy) == 0
    }

    pub(crate) fn is_failing(&self) -> bool {
        self.counts.is_failing()
    }

    /// Returns whether the service has symptoms, whatever their cause: it is failing requests, is
    /// saturated, or has an unhealthy or stopped instance.
    pub(crate) fn is_impaired(&self) -> bool {
        let unavailable =
            [InstanceStatus::Unhealthy, InstanceStatus::Crashed, InstanceStatus::Paused];
        self.is_failing()
            || self.is_down()
            || unavailable.into_iter().any(|status| self.count(status) > 0)
            || self.is_saturated()
    }

    /// Returns whether at least 90% of the workers are busy, and the queue is full or long.
    pub(crate) fn is_saturated(&self) -> bool {
        let workers = self.workers();
        let queue = self.queue();
        let is_busy = workers.capacity > 0 && workers.used * 10 >= workers.capacity * 9;
        is_busy && queue.used >= queue.capacity.min(LONG_QUEUE)
    }

    /// Returns whether the service has symptoms, or an unhealed fault that may not show yet.
    fn is_impaired_or_faulty(&self) -> bool {
        self.is_impaired() || self.fault.is_some()
    }

    pub(crate) fn workers(&self) -> Usage {
        Usage::total(self.instances.iter().map(|instance| instance.utilisation.workers))
    }

    pub(crate) fn queue(&self) -> Usage {
        Usage::total(self.instances.iter().map(|instance| instance.utilisation.queue))
    }
}

/// Returns the short label of the newest unhealed fault on any of these instances.
fn newest_fault_label(run: &RunView<'_>, instances: &[Address]) -> Option<&'static str> {
    let (fault, _) = run.faults.iter().rfind(|(fault, status)| {
        let targets = run.session.targets_of(fault.id).unwrap_or_default();
        *status != FaultStatus::Healed && instances.iter().any(|address| targets.contains(address))
    })?;
    Some(fault_descriptions::short_name(&fault.spec))
}

/// The state of a whole service graph.
#[derive(Clone, Debug)]
pub(super) struct GraphState {
    /// The services, in the order in which the scenario file declares them.
    pub services: Vec<Service>,
    pub edges: Vec<Edge>,
}

impl GraphState {
    pub(crate) fn read(summary: &RunSummary<'_>, flow: &Flow) -> GraphState {
        let count = flow.layout.services.len();
        let services = (0..count).map(|index| Service::read(summary.view, flow, index)).collect();
        let mut state = GraphState { services, edges: Vec::new() };

        for (caller, service) in flow.layout.services.iter().enumerate() {
            // An instance has one connection pool for each dependency, in the same order.
            for (pool_index, &callee) in service.dependencies.iter().enumerate() {
                state.add_edge(flow, caller, callee, pool_index);
            }
        }
        for index in 0..count {
            state.services[index].is_root_cause = state.is_root_cause(flow, index);
        }
        state
    }

    /// Adds an edge, and counts its calls as requests that the callee has received.
    fn add_edge(&mut self, flow: &Flow, caller: usize, callee: usize, pool_index: usize) {
        let instances = self.services[caller].instances.iter();
        let pools = instances.filter_map(|instance| instance.utilisation.pools.get(pool_index));
        let edge = Edge {
            caller,
            callee,
            calls: flow.calls[&(caller, callee)].clone(),
            pool: Usage::total(pools.clone().map(|pool| pool.in_use)),
            waiting: pools.map(|pool| pool.waiting).sum(),
        };

        let service = &mut self.services[callee];
        service.counts.add(&edge.callee_counts());
        service.rate += edge.calls.per_second(edge.calls.counts.sent);
        service.stalled += edge.calls.stalled;
        self.edges.push(edge);
    }

    /// A service with a fault is a root cause if the fault does any harm. One without a fault is a
    /// root cause if it is impaired and no dependency explains that.
    fn is_root_cause(&self, flow: &Flow, index: usize) -> bool {
        let service = &self.services[index];
        if service.is_traffic_source {
            false
        } else if service.fault.is_some() {
            service.is_impaired() || self.harms_callers(flow, index)
        } else {
            service.is_impaired() && !self.has_failing_dependency(flow, index)
        }
    }

    /// Returns whether calls are degraded on any edge that leads to a service, directly or
    /// indirectly.
    fn harms_callers(&self, flow: &Flow, service: usize) -> bool {
        self.edges
            .iter()
            .filter(|edge| edge.callee == service || depends_on(flow, edge.callee, service))
            .any(|edge| edge.is_degraded(&self.services))
    }

    /// Returns whether a service's own calls fail, or a direct or indirect dependency is impaired
    /// or faulty.
    fn has_failing_dependency(&self, flow: &Flow, service: usize) -> bool {
        let mut dependencies = (0..self.services.len())
            .filter(|&other| other != service && depends_on(flow, service, other));
        dependencies.any(|dependency| self.services[dependency].is_impaired_or_faulty())
            || self.edges.iter().any(|edge| edge.caller == service && edge.is_failing())
    }
}

/// Returns whether one service calls another, directly or indirectly.
fn depends_on(flow: &Flow, caller: usize, callee: usize) -> bool {
    flow.layout.services[caller].reaches[callee]
}
