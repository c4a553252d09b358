//! The state of one service instance: active and queued requests, outbound calls and dependencies.
//!
//! A `Request` that has started becomes a `Job`. The job calls the service's dependencies, and each
//! try at such a call is an `Attempt`.

use std::collections::{BTreeMap, VecDeque};

use faultlab_sim::{Address, CallFailure, CallId, Instant, ProbeKind};

use super::autoscaler::Autoscaler;
use super::cache::CacheState;
use super::connection_limit::Connections;
use super::lifecycle::Liveness;
use super::long_outage::Recovery;
use super::message_queue::Backlog;
use super::readiness::Readiness;
use crate::mechanisms::circuit_breaker::{Breaker, Permit};
use crate::mechanisms::load_balancer::LoadBalancer;
use crate::mechanisms::retry::Retry;
use crate::protocols::mesh::human_operators::OperatorTeam;
use crate::protocols::mesh::{Answer, DependencySpec, Kind, ResolvedService, ServiceGraph};

/// The reason that an instance is doing a piece of work: an incoming request or an internal task.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum WorkOrigin {
    /// A request from another instance, with its address, call ID and request kind.
    Instance(Address, u32, Kind),
    /// Another instance's health probe. It occupies a worker but calls no dependencies.
    IncomingProbe(Address, u32),
    /// A request from a client.
    User(CallId, Kind),
    /// This instance is a message queue, and is delivering the message with this ID to its
    /// consumers.
    QueueDelivery(u64, Kind),
    /// One of this instance's own health probes, waiting for a worker. The number identifies the
    /// probe.
    QueuedProbe(ProbeKind, u32),
    /// One of this instance's own health probes, calling the dependencies that it checks.
    RunningProbe(ProbeKind),
    /// A cache revalidation, which checks that the dependencies still respond.
    CacheRevalidation,
    /// This instance is an admin tool, and is asking its dependencies to approve its command.
    AdminCommand,
    /// The operators' attempt to use their repair tools, which calls the services that the tools
    /// depend on.
    Repair,
    /// Operators trying out-of-band access after their tools have failed.
    OutOfBand,
    /// The renewal of this instance's lease.
    LeaseRenewal,
}

impl WorkOrigin {
    /// Returns whether the work is for a caller or a queued message, as opposed to an internal
    /// task. Only such work retries its calls and uses fallbacks.
    pub(crate) const fn is_request(self) -> bool {
        matches!(
            self,
            WorkOrigin::Instance(..)
                | WorkOrigin::IncomingProbe(..)
                | WorkOrigin::User(..)
                | WorkOrigin::QueueDelivery(..)
        )
    }

    /// Returns whether an instance, a user or a monitor waits for the response.
    pub(crate) const fn has_caller(self) -> bool {
        matches!(
            self,
            WorkOrigin::Instance(..) | WorkOrigin::IncomingProbe(..) | WorkOrigin::User(..)
        )
    }

    pub(crate) const fn needs_worker(self) -> bool {
        self.has_caller() || matches!(self, WorkOrigin::QueuedProbe(..))
    }

    /// Returns the service instance that sent the request, or `None` for client requests and
    /// internal tasks.
    pub(crate) const fn instance(self) -> Option<Address> {
        match self {
            WorkOrigin::Instance(caller, ..) | WorkOrigin::IncomingProbe(caller, _) => Some(caller),
            _ => None,
        }
    }

    /// Returns the request type (such as `checkout`). Internal tasks have the default type.
    pub(crate) const fn kind(self) -> Kind {
        match self {
            WorkOrigin::Instance(_, _, kind)
            | WorkOrigin::User(_, kind)
            | WorkOrigin::QueueDelivery(_, kind) => kind,
            _ => Kind(0),
        }
    }
}

/// An incoming request or internal task, with the deadline and recursion depth that it passes on to
/// its dependency calls.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Request {
    pub origin: WorkOrigin,
    /// The time at which the caller stops waiting for the response, if the caller sent a deadline.
    pub deadline: Option<Instant>,
    /// Recursion depth: how many times the request has followed a dependency that has a `max_depth`
    /// limit.
    pub depth: u8,
}

impl From<WorkOrigin> for Request {
    fn from(origin: WorkOrigin) -> Request {
        Request { origin, deadline: None, depth: 0 }
    }
}

/// A request or internal task in progress.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Job {
    pub request: Request,
    /// The position in the service's call order of the next dependency to call.
    pub next_step: usize,
    /// Number of sequential calls to the current dependency that have not been started yet.
    pub calls_left: u32,
    /// Number of dependency calls that are still outstanding.
    pub calls_in_flight: u32,
    /// The worst status among the responses that the job has received from dependencies so far.
    pub worst_status: Answer,
    /// The connections that the job keeps until its request ends, because of the `hold_connection`
    /// setting. Each entry is the index of the dependency that the connection goes to.
    pub held_connections: Vec<usize>,
    /// Number of `held_connections` that earlier steps of the call order took. A call reuses only a
    /// connection of its own step.
    pub held_before_step: usize,
}

impl Job {
    pub(crate) fn new(request: Request) -> Job {
        Job {
            request,
            next_step: 0,
            calls_left: 0,
            calls_in_flight: 0,
            worst_status: Answer::Whole,
            held_connections: Vec::new(),
            held_before_step: 0,
        }
    }

    /// Returns whether the job has begun a step of its call order. A cache hit completes before
    /// the first step.
    pub(super) const fn has_reached_dependencies(&self) -> bool {
        self.next_step > 0
    }

    /// Gives up a connection to `dependency` that the current step holds. Returns whether it had
    /// one.
    pub(crate) fn take_held_connection(&mut self, dependency: usize) -> bool {
        let held_in_step = &self.held_connections[self.held_before_step..];
        let Some(index) = held_in_step.iter().position(|held| *held == dependency) else {
            return false;
        };
        self.held_connections.remove(self.held_before_step + index);
        true
    }
}

/// The call that made a job fail.
#[derive(Clone, Copy)]
pub(super) struct FailedCall {
    pub dependency: usize,
    pub why: CallFailure,
}

/// One attempt at a call to a dependency.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Attempt {
    /// ID of the request or internal task (`Job`) that made the call.
    pub job: u32,
    /// Index of the called dependency in the service's `depends_on` list.
    pub dependency: usize,
    /// Number of this attempt within its call, starting at 1.
    pub number: u16,
    pub stage: Stage,
    /// The instance that this attempt was sent to. A retry that has not been sent yet still holds
    /// the previous attempt's target.
    pub target: Option<Address>,
    /// The failure to report if the attempt's timer expires, such as a timeout or an exceeded
    /// deadline.
    pub expiry_failure: CallFailure,
    /// The deadline of the call.
    pub deadline: Option<Instant>,
    /// Whether the dependency is optional, so that the request continues if the call fails.
    pub is_optional: bool,
    /// For a hedged call, the ID of the duplicate attempt that races with this one.
    pub hedge_partner: Option<u32>,
}

/// How far an attempt has got, and so what it must release when it ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Stage {
    /// It waits for its retry delay, or for a connection.
    Waiting,
    /// It cannot be sent, and is about to fail.
    Rejected { has_connection: bool },
    /// It is in flight, with the circuit breaker's permission.
    Sent(Permit),
}

impl Attempt {
    pub(crate) const fn has_connection(self) -> bool {
        matches!(self.stage, Stage::Sent(_) | Stage::Rejected { has_connection: true })
    }

    pub(crate) const fn sent_to(self) -> Option<Address> {
        match self.stage {
            Stage::Sent(permit) => Some(permit.node),
            Stage::Waiting | Stage::Rejected { .. } => None,
        }
    }

    /// Returns the failure to report if this call attempt times out in its current state.
    pub(crate) const fn timeout_reason(self) -> CallFailure {
        match self.stage {
            // The attempt never got a connection.
            Stage::Waiting => CallFailure::PoolTimeout,
            Stage::Rejected { .. } | Stage::Sent(_) => self.expiry_failure,
        }
    }
}

/// An instance's client-side state for one dependency.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct DependencyState {
    /// The load balancer over the dependency's healthy instances.
    pub balancer: LoadBalancer,
    /// Number of connections in use.
    pub connections_in_use: u32,
    /// Attempts waiting for a connection.
    pub waiting: VecDeque<u32>,
    /// The retry policy and budget.
    pub retry: Retry,
    pub breaker: Breaker,
    /// For a queue's consumer, its number of workers if operators have changed it.
    pub workers: Option<u32>,
}

impl DependencyState {
    /// Creates the state with all connections free. The caller's address `me` offsets the load
    /// balancer, so that callers start at different instances.
    pub(crate) fn new(
        me: Address,
        callee: &ResolvedService,
        spec: &DependencySpec,
    ) -> DependencyState {
        DependencyState {
            balancer: callee.load_balancer().from(me.index() as u64),
            connections_in_use: 0,
            waiting: VecDeque::new(),
            retry: spec.retry(),
            breaker: spec.breaker(),
            workers: None,
        }
    }
}

/// Whether an instance's process accepts requests.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub enum Phase {
    #[default]
    Running,
    /// The process is starting, or waits to be launched, and refuses connections.
    Starting,
    /// The autoscaler does not currently need the instance, so callers send it no requests.
    Standby,
}

/// The state of one service instance.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct State {
    /// This instance's address.
    pub(crate) me: Address,
    /// The last ID assigned to a job or attempt.
    pub(crate) last_id: u32,
    /// Number of busy workers.
    pub(crate) busy: u32,
    /// Requests waiting for a worker.
    pub(crate) queue: VecDeque<Request>,
    /// Requests and internal tasks in progress, by ID.
    pub(crate) jobs: BTreeMap<u32, Job>,
    /// Attempts waiting for a connection or a response, by ID.
    pub(crate) attempts: BTreeMap<u32, Attempt>,
    /// Client-side state for each dependency, in the order of the service's `depends_on` list.
    pub(crate) dependencies: Vec<DependencyState>,
    /// Whether the instance has reported a full queue or an exhausted connection pool, and has not
    /// yet reported recovery.
    pub(crate) is_overloaded: bool,
    /// The ID of the health check in progress.
    pub(crate) health_check_id: Option<u32>,
    /// The state of the instance's cache of dependency responses.
    pub(crate) cache: CacheState,
    /// The health that the instance advertises, and its traffic ramp-up after an outage.
    pub(crate) readiness: Readiness,
    /// Whether an admin command has stopped this instance.
    pub(crate) stopped: bool,
    /// Whether an admin command has taken this instance's network links down.
    pub(crate) disconnected: bool,
    /// The incident response state, if this is a team of operators.
    pub(crate) operators: OperatorTeam,
    pub(crate) phase: Phase,
    pub(crate) liveness: Liveness,
    pub(crate) connections: Connections,
    pub(crate) backlog: Backlog,
    pub(crate) autoscaler: Autoscaler,
    pub(crate) recovery: Recovery,
}

impl State {
    pub(crate) fn new(me: Address, service: &ResolvedService, graph: &ServiceGraph) -> State {
        let dependencies = service.dependencies.iter().enumerate().map(|(dependency, &callee)| {
            DependencyState::new(me, &graph.services[callee], service.dependency_spec(dependency))
        });
        State {
            me,
            last_id: 0,
            busy: 0,
            queue: VecDeque::new(),
            jobs: BTreeMap::new(),
            attempts: BTreeMap::new(),
            dependencies: dependencies.collect(),
            is_overloaded: false,
            health_check_id: None,
            cache: CacheState::default(),
            readiness: Readiness::HEALTHY,
            stopped: false,
            disconnected: false,
            operators: OperatorTeam::default(),
            phase: Phase::Running,
            liveness: Liveness::default(),
            connections: Connections::default(),
            backlog: Backlog::default(),
            autoscaler: Autoscaler::default(),
            recovery: Recovery::default(),
        }
    }

    pub(crate) fn is_serving(&self) -> bool {
        self.phase == Phase::Running && !self.stopped && !self.recovery.is_in_crash_loop()
    }

    /// Returns whether a request comes from this instance's own health check. A service that
    /// depends on itself also sends itself ordinary requests, so the result is always `false` for
    /// such a service.
    pub(crate) fn is_own_request(&self, origin: WorkOrigin, service: &ResolvedService) -> bool {
        origin.instance() == Some(self.me) && !service.callers.contains(&self.me)
    }

    /// Returns whether a request counts towards `max_connections`. The health check's request is
    /// exempt. Otherwise the callers' idle connections could fill the limit, fail every check, and
    /// so keep the instance out of rotation.
    pub(crate) fn uses_connection(&self, origin: WorkOrigin, service: &ResolvedService) -> bool {
        service.spec.max_connections.is_some()
            && origin.has_caller()
            && !self.is_own_request(origin, service)
    }

    /// Returns the instance's number of workers, which operators may have changed.
    pub(crate) fn workers(&self, service: &ResolvedService) -> u32 {
        self.recovery.workers.unwrap_or(service.spec.workers)
    }

    /// Lists a job's attempts with their IDs, oldest first.
    pub(super) fn attempts_of(&self, job: u32) -> impl Iterator<Item = (&u32, &Attempt)> {
        // Jobs and attempts share one ID counter, so a job's attempts have higher IDs.
        self.attempts.range(job..).filter(move |(_, attempt)| attempt.job == job)
    }
}
