//! The current health of each service and call edge in a service graph, and which services are the
//! root cause of failures.

use crate::lab::session::track_service_calls::{CallStats, Counts, Phase};
use crate::lab::text::fault_descriptions;
use crate::lab::trace_queries::service_traffic::{Flow, out_of_rotation};
use crate::lab::{Fault, FaultStatus};

use crate::sim::{Address, CallFailure, ProcessState, Utilisation};
use crate::tui::overview::summary::RunSummary;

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

/// The calls from one service to another.
#[derive(Clone, Debug)]
pub(super) struct Edge {
    pub caller: usize,
    pub callee: usize,
    pub calls: CallStats,
    /// Connection pool usage as (connections in use, pool size), summed over the caller's
    /// instances.
    pub pool: (u64, u64),
    /// Number of calls waiting for a connection from the pool.
    pub waiting: u64,
}

impl Edge {
    pub fn is_failing(&self) -> bool {
        self.calls.counts.is_failing()
    }

    /// Returns whether calls on this edge are failing, waiting for a connection, or stalled at a
    /// faulty callee.
    pub fn is_degraded(&self, services: &[Service]) -> bool {
        let hangs = self.calls.stalled > 0 && services[self.callee].is_impaired_or_faulty();
        self.is_failing() || self.waiting > 0 || hangs
    }

    /// Returns the call counts that reflect the callee's health. Excludes failures on the caller's
    /// side, such as an open circuit breaker or a pool timeout.
    fn callee_counts(&self) -> Counts {
        let mut counts = self.calls.counts.clone();
        counts.failed.remove(&CallFailure::BreakerOpen);
        counts.failed.remove(&CallFailure::PoolTimeout);
        // If calls are queuing for a connection and responses arrive late, blame the timeouts on
        // the caller's connection pool. The callee did respond, so count late responses as
        // successes.
        if self.waiting > 0 && counts.late > 0 {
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
    fn read(summary: &RunSummary<'_>, flow: &Flow, index: usize) -> Service {
        let (part, session) = (&flow.layout.parts[index], summary.moment.session);
        let out = out_of_rotation(session, summary.moment.scene, flow, index);
        let instance = |address: Address| {
            let node =
                summary.moment.scene.nodes.get(address.index()).filter(|_| address.is_node());
            let status = match (node.map(|node| node.life), flow.instance(address).phase) {
                (Some(ProcessState::Down), _) => InstanceStatus::Crashed,
                (_, Phase::Standby) => InstanceStatus::Standby,
                (Some(ProcessState::Paused), _) => InstanceStatus::Paused,
                (_, Phase::Starting) => InstanceStatus::Starting,
                _ if out.contains(&address) => InstanceStatus::Unhealthy,
                _ => InstanceStatus::Ready,
            };
            // Show zero utilisation for a crashed or standby instance, which would otherwise report
            // the figures from when it last ran.
            let is_idle = matches!(status, InstanceStatus::Crashed | InstanceStatus::Standby);
            let utilisation = session.pressure(address).filter(|_| !is_idle).unwrap_or_default();
            Instance { address, status, utilisation }
        };
        let is_here = |(fault, stage): &&(Fault, FaultStatus)| {
            let targets = session.targets_of(fault.id).unwrap_or_default();
            *stage != FaultStatus::Healed && part.copies().any(|address| targets.contains(&address))
        };
        let fault = summary.moment.faults.iter().rfind(is_here);
        let own = flow.requests.get(&index).cloned().unwrap_or_default();
        let instance_states = || part.copies().map(|address| flow.instance(address));
        Service {
            name: part.name.clone(),
            instances: part.copies().map(instance).collect(),
            is_traffic_source: part.is_outside(),
            has_health_check: !part.spec.check.is_absent(),
            rate: own.per_second(own.counts.sent),
            stalled: own.stalled,
            counts: own.counts,
            restarts: instance_states().map(|process_state| process_state.restarts).sum(),
            backlog: part
                .spec
                .message_queue
                .as_ref()
                .map(|_| instance_states().map(|it| it.backlog).sum()),
            fault: fault.map(|(fault, _)| fault_descriptions::mark(&fault.spec)),
            is_root_cause: false,
        }
    }

    pub fn count(&self, status: InstanceStatus) -> usize {
        self.instances.iter().filter(|instance| instance.status == status).count()
    }

    /// Returns the desired number of instances: all except those on standby.
    pub fn desired_instances(&self) -> usize {
        self.instances.len() - self.count(InstanceStatus::Standby)
    }

    /// Returns whether no instance can handle a request.
    pub fn is_down(&self) -> bool {
        self.count(InstanceStatus::Ready) + self.count(InstanceStatus::Unhealthy) == 0
    }

    pub fn is_failing(&self) -> bool {
        self.counts.is_failing()
    }

    /// Returns whether the service is failing requests, is saturated, or has an unhealthy or
    /// stopped instance.
    pub fn is_impaired(&self) -> bool {
        let lost = [InstanceStatus::Unhealthy, InstanceStatus::Crashed, InstanceStatus::Paused];
        self.is_failing()
            || self.is_down()
            || lost.into_iter().any(|status| self.count(status) > 0)
            || self.is_saturated()
    }

    /// Returns whether at least 90% of the workers are busy and the queue is full or holds at least
    /// 10 requests, which is more than a random burst would cause.
    pub fn is_saturated(&self) -> bool {
        let ((busy, workers), (queued, capacity)) =
            (self.workers(), self.total_usage(|it| it.queue));
        workers > 0 && busy * 10 >= workers * 9 && queued >= capacity.min(10)
    }

    fn is_impaired_or_faulty(&self) -> bool {
        self.is_impaired() || self.fault.is_some()
    }

    /// Returns the number of busy workers and the total.
    pub fn workers(&self) -> (u64, u64) {
        self.total_usage(|utilisation| utilisation.workers)
    }

    /// Sums one resource's (used, capacity) pair over the service's instances. `of` selects the
    /// resource, such as workers.
    pub fn total_usage(&self, of: impl Fn(&Utilisation) -> (u64, u64)) -> (u64, u64) {
        let each = self.instances.iter().map(|instance| of(&instance.utilisation));
        each.fold((0, 0), |(used, all), (more, of)| (used + more, all + of))
    }
}

/// The state of a whole service graph.
#[derive(Clone, Debug)]
pub(super) struct GraphState {
    /// The services, in the order in which the scenario file declares them.
    pub services: Vec<Service>,
    pub edges: Vec<Edge>,
}

impl GraphState {
    pub fn read(summary: &RunSummary<'_>, flow: &Flow) -> GraphState {
        let parts = &flow.layout.parts;
        let mut services: Vec<Service> =
            (0..parts.len()).map(|index| Service::read(summary, flow, index)).collect();
        let mut edges = Vec::new();
        for (caller, part) in parts.iter().enumerate() {
            for (need, &callee) in part.needs.iter().enumerate() {
                let pool = |it: &Utilisation| it.pools.get(need).cloned().unwrap_or_default();
                let edge = Edge {
                    caller,
                    callee,
                    calls: flow.calls[&(caller, callee)].clone(),
                    pool: services[caller].total_usage(|it| pool(it).taken),
                    waiting: services[caller].total_usage(|it| (pool(it).waiting, 0)).0,
                };
                let service = &mut services[callee];
                service.counts.add(&edge.callee_counts());
                service.rate += edge.calls.per_second(edge.calls.counts.sent);
                service.stalled += edge.calls.stalled;
                edges.push(edge);
            }
        }
        for (index, part) in parts.iter().enumerate() {
            let is_below = |other: &usize| *other != index && part.reaches[*other];
            let is_explained =
                (0..parts.len()).filter(is_below).any(|it| services[it].is_impaired_or_faulty())
                    || edges.iter().any(|edge| edge.caller == index && edge.is_failing());
            let leads_here =
                |edge: &&Edge| edge.callee == index || parts[edge.callee].reaches[index];
            let harms_callers =
                edges.iter().filter(leads_here).any(|edge| edge.is_degraded(&services));
            let service = &mut services[index];
            service.is_root_cause = match service.fault {
                _ if service.is_traffic_source => false,
                Some(_) => service.is_impaired() || harms_callers,
                None => service.is_impaired() && !is_explained,
            };
        }
        GraphState { services, edges }
    }
}
