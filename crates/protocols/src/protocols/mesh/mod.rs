//! A user-defined graph of interdependent services.
//!
//! This models infrastructure, not an algorithm: load-balanced instances, workers and queues,
//! connection pools, timeouts, retries, caches and health checks. Each is simple on its own. The
//! model shows how they interact: how far a request is amplified, which instances are removed after
//! a brief outage, and which timeout fires first.
//!
//! - An instance has a fixed number of `workers`. If all are busy, requests wait in its `queue`,
//!   and if that is full they are rejected immediately. Like a thread, a worker stays busy until
//!   the response is sent, including while it waits for dependencies. Little's law therefore holds
//!   for each service: busy workers = request rate × time per request (Little 1961). A service
//!   without dependencies is an M/M/c/K queue (Erlang 1917).
//! - A call to another service occupies a connection from the caller's pool until the response
//!   arrives or the call times out. Waiting for a connection counts towards the timeout.
//! - A failed attempt may be retried with exponential backoff. Three layers with three attempts
//!   each turn one call into 27.
//! - An instance that passes its health check reports this to its callers. A caller that misses
//!   several reports stops routing to it. This one rule covers instances that are down, paused or
//!   partitioned, and those whose health check depends on an unresponsive service.
//! - A caching service (a cache, read replica or resolver) responds without calling its
//!   dependencies until its entries are lost or stale.
//! - An admin command stops healthy instances if its safety check approves it. Operators repair
//!   outages, provided that their tools do not depend on the failed service.
//! - Requests are all of one kind unless the traffic source defines named kinds. The kind
//!   propagates to every call that a request makes.
//!
//! `instance` has one file for each of these rules, and for the optional ones: parallel calls,
//! liveness probes, connection limits, message queues, autoscaling, leases, replication and
//! updates.
//!
//! Non-goals: request payloads.

mod coldness;
pub mod config_value_types;
mod facts;
pub mod field_hints;
mod health_check_spec;
mod human_operators;
mod instance;
mod long_outage_spec;
pub mod message;
mod resolved_graph;
mod spec;
mod validate;

use std::sync::Arc;

use config_value_types::{Named, PerTime};
pub use health_check_spec::HealthCheckSpec;
pub(crate) use instance::durable_state::{DiskContents, DiskWrite};
pub(crate) use instance::long_outage::{Control, RecoveryTimer};
pub(crate) use instance::state::State;
use instance::{Step, invariants, long_outage, status_report};
pub use long_outage_spec::{Action, ActionSpec};
pub(crate) use long_outage_spec::{ReleaseSpec, ReplicaSpec};
pub(crate) use message::{Answer, Message};
pub use resolved_graph::{Kind, ResolvedService, ServiceGraph};
pub(crate) use spec::{AutoscaleSpec, CacheSpec, CommandSpec, QueueSpec};
pub use spec::{DependencySpec, MeshSpec, ServiceSpec, Stale};
pub use validate::{InvalidGraph, PathSegment};

use faultlab_sim::{
    Address, ByzantineSigner, Event, Exit, HealthMessage, LieKind, MessageSummary, NodeStatus,
    Outbox, ProbeKind, Protocol, Rejection, Report, Span, Terminology, TimerKind, Utilisation,
};

use self::config_value_types::ServiceTime;
use super::{Entry, ProtocolSpec};

/// The service graph's name, description and defaults, as listed in `PROTOCOLS`.
pub static ENTRY: Entry = Entry {
    name: "mesh",
    display_name: "service graph",
    aliases: &["services", "your own system"],
    title: "your own services, with dependencies, pools, queues, retries and health checks",
    tolerates: "whatever its configuration allows for: spare instances, short queues, retries in one \
            layer only",
    fails_under: "a slow service exhausts the connection pools of its callers; retries multiply across \
             layers; a health check that depends on other services removes healthy instances",
    // How the system works without faults.
    introduction: "Users send requests to a service, which calls its dependencies in turn. Each \
               instance reports its health periodically.",
    // What the display calls the generic fields of a node's status.
    how_it_works: "You describe your own system as services, each with instances, workers, a \
                   queue and dependencies. Requests flow through the dependency graph, \
                   subject to connection pools, timeouts, retries, circuit breakers, caches \
                   and health checks. Inject a fault into one service to see how far it \
                   cascades.",
    terminology: Terminology { length: "busy", card: "connections", ..Terminology::NONE },
    source: "Little 1961; Erlang 1917; Bronson et al., HotOS 2021",
    nodes: 1..=1_000,
    // What a Byzantine instance sends, in the order of the `LieKind`s in `forge`.
    byzantine_behaviours: [
        "an error instead of a response, to some callers",
        "a stale response",
        "that its queue is full",
    ],
    // The properties that are checked in each run.
    properties: &[
        "served",
        "whole",
        "fresh",
        "responsive",
        "overloaded",
        "metastable",
        "gray failure",
        "false alarm",
        "locked out",
        "impaired",
    ],
    messages: &[
        &message::REQUEST,
        &message::TYPED_REQUEST,
        &message::RESPONSE,
        &message::ERROR,
        &message::REFUSED,
        &message::HEALTH_REPORT,
        &message::LEAVING,
        &message::LOAD,
        &message::APPROVAL_REQUEST,
        &message::STOP,
        &message::START,
        // The messages for replication, update rollouts and operators' actions.
        &long_outage::ACTION,
        &long_outage::FETCH,
        &long_outage::LOG,
        &long_outage::PROMOTED,
        &long_outage::STEP_DOWN,
        &long_outage::POLL,
        &long_outage::UPDATE,
        &long_outage::LOADED,
    ],
    facts: &facts::FACTS,
    make: || ProtocolSpec::Mesh(example()),
};

/// Returns a typical three-tier system: web, application and database.
pub(crate) fn example() -> MeshSpec {
    let users = ServiceSpec {
        rate: Some(PerTime::second(50)),
        depends_on: one_dependency(
            "web",
            DependencySpec { timeout: Span::secs(3), ..DependencySpec::default() },
        ),
        ..ServiceSpec::default()
    };
    let web = ServiceSpec {
        replicas: 2,
        service_time: ServiceTime::Mean(Span::millis(2)),
        depends_on: one_dependency(
            "api",
            DependencySpec { timeout: Span::secs(2), ..DependencySpec::default() },
        ),
        ..ServiceSpec::default()
    };
    let small_pool =
        DependencySpec { pool: 10, timeout: Span::secs(1), ..DependencySpec::default() };
    let api = ServiceSpec {
        service_time: ServiceTime::Mean(Span::millis(5)),
        depends_on: one_dependency("db", small_pool),
        ..ServiceSpec::default()
    };
    let db =
        ServiceSpec { service_time: ServiceTime::Mean(Span::millis(20)), ..ServiceSpec::default() };

    let services = [("users", users), ("web", web), ("api", api), ("db", db)];
    MeshSpec {
        services: Named(services.map(|(name, service)| (name.to_owned(), service)).to_vec()),
    }
}

fn one_dependency(name: &str, spec: DependencySpec) -> Named<DependencySpec> {
    Named(vec![(name.to_owned(), spec)])
}

/// The switch that lets caches refresh their entries before they expire. It is on by default.
pub const CACHE_REFRESH: &str = "cache_refresh";

/// The service graph protocol.
#[derive(Clone, Debug)]
pub struct Mesh {
    /// The mapping between services and nodes.
    pub layout: Arc<ServiceGraph>,
}

/// The name of `Timer::Work` in traces and scripts.
pub const WORK_TIMER: &str = "work";

/// An instance's timers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Timer {
    /// The instance has finished its own processing of the request with this job ID, and can call
    /// its dependencies.
    Work(u32),
    /// The call attempt with this ID has timed out.
    Reply(u32),
    /// The backoff delay before the retry with this ID has elapsed.
    Again(u32),
    /// Run the periodic health check.
    HealthCheck,
    /// An instance of a dependency has missed too many health reports.
    Silence {
        /// Index of the dependency in the calling service's `depends_on` list.
        dependency: usize,
        /// The address of the instance whose health reports are overdue.
        instance: Address,
    },
    /// Revalidate the cache.
    Renew,
    /// Time to issue the admin command that this service is configured with.
    AdminCommand,
    /// The admin command that stopped this instance was not confirmed in time, so roll it back.
    Undo,
    /// The operators try to repair the system with their tools.
    TryTools,
    /// The operators have finished a manual repair.
    ManualRepair,
    /// The call attempt with this ID is slow, so send a hedged (duplicate) request.
    Hedge(u32),
    /// Run the periodic liveness probe.
    Liveness,
    /// A readiness or liveness probe has timed out.
    ProbeTimeout(ProbeKind),
    /// Start the process, after a restart backoff or the autoscaler's delay.
    Launch,
    /// The process has finished starting.
    Ready,
    /// Start the job with this ID, which delivers a message to the consumers.
    Deliver(u32),
    /// The visibility timeout of the message with this ID has expired.
    VisibilityTimeout(u64),
    /// Publish this instance's load.
    PublishLoad,
    /// Decide how many instances the service needs.
    Scale,
    /// A timer for leases, replication, update rollouts or an operator's action.
    Recovery(RecoveryTimer),
}

impl Mesh {
    /// Creates the protocol from a validated `spec`.
    pub fn new(spec: &MeshSpec) -> Mesh {
        Mesh { layout: Arc::new(ServiceGraph::new(spec)) }
    }

    fn service_of(&self, node: Address) -> &ResolvedService {
        self.layout.service_of(node).expect("every node is an instance of a service")
    }
}

impl Protocol for Mesh {
    type Msg = Message;
    type Timer = Timer;
    type State = State;
    type Stable = DiskContents;
    type Delta = DiskWrite;

    const SERVICES: bool = true;

    fn boot(&self, me: Address, disk: Option<&DiskContents>, out: &mut Outbox<Mesh>) -> State {
        let service = self.service_of(me);
        let mut state = State::new(me, service, &self.layout);
        Step { graph: &self.layout, service, state: &mut state, out }.boot(disk);
        state
    }

    fn step(&self, state: &mut State, event: Event<Mesh>, out: &mut Outbox<Mesh>) {
        let service = self.service_of(state.me);
        Step { graph: &self.layout, service, state, out }.handle(event);
    }

    /// Turns an on/off setting on or off. Returns `false` if this protocol has no such setting.
    fn set(&mut self, switch: &str, on: bool) -> bool {
        if switch != CACHE_REFRESH {
            return false;
        }
        Arc::make_mut(&mut self.layout).refreshes_caches = on;
        true
    }

    fn persist(stable: &mut DiskContents, write: &DiskWrite) {
        stable.apply(*write);
    }

    fn exit(&self, state: &mut State, why: Exit, out: &mut Outbox<Mesh>) {
        let service = self.service_of(state.me);
        Step { graph: &self.layout, service, state, out }.exit(why);
    }

    /// Returns the time after which the liveness probe restarts a process that hangs.
    fn hang_limit(&self, node: Address) -> Option<Span> {
        let probe = self.layout.service_of(node)?.spec.liveness.as_ref()?;
        Some(Span(probe.interval.0 * u64::from(probe.failure_threshold)) + probe.timeout)
    }

    /// Returns the response that the sender of `msg` receives if the simulator rejects the message.
    fn rejection(msg: &Message, rejection: Rejection) -> Option<Message> {
        let status = match rejection {
            Rejection::Error => Answer::Failed,
            Rejection::Refused => Answer::Refused,
        };
        let call = match *msg {
            Message::Ask { call, .. } | Message::BoundedRequest { call, .. } => call,
            // A probe or a request for approval fails only if its connection is refused.
            Message::Probe { call } | Message::May { call, .. }
                if rejection == Rejection::Refused =>
            {
                call
            }
            _ => return None,
        };
        Some(Message::Answer { call, with: status })
    }

    fn broken_invariant(&self, state: &State) -> Option<&'static str> {
        invariants::first_broken(self.service_of(state.me), state)
    }

    fn glance(&self, state: &State) -> NodeStatus {
        status_report::node_status(state)
    }

    fn report(&self, state: &State, _rows: usize) -> Report {
        status_report::node_report(&self.layout, self.service_of(state.me), state)
    }

    fn utilisation(&self, state: &State) -> Option<Utilisation> {
        Some(status_report::utilisation(self.service_of(state.me), state))
    }

    fn describe(msg: &Message) -> MessageSummary {
        msg.detail()
    }

    /// Returns a timer's name in the trace, and whether it is a timeout that waits for a message.
    fn timer(timer: &Timer) -> TimerKind {
        let name = match timer {
            Timer::Work(_) => WORK_TIMER,
            Timer::Reply(_) => "timeout",
            Timer::Again(_) => "retry",
            Timer::HealthCheck => "health check",
            Timer::Silence { .. } => "silence",
            Timer::Renew => "renewal",
            Timer::AdminCommand => "command",
            Timer::Undo => "unconfirmed",
            Timer::TryTools => "tools",
            Timer::ManualRepair => "by hand",
            Timer::Hedge(_) => "hedge timer",
            Timer::Liveness => "liveness probe",
            Timer::ProbeTimeout(_) => "probe timeout",
            Timer::Launch => "launch timer",
            Timer::Ready => "start-up timer",
            Timer::Deliver(_) => "delivery timer",
            Timer::VisibilityTimeout(_) => "visibility timeout",
            Timer::PublishLoad => "metrics timer",
            Timer::Scale => "autoscaler timer",
            Timer::Recovery(timer) => timer.name(),
        };
        let is_timeout = match timer {
            Timer::Reply(_)
            | Timer::Silence { .. }
            | Timer::ProbeTimeout(_)
            | Timer::VisibilityTimeout(_) => true,
            Timer::Recovery(timer) => timer.is_timeout(),
            _ => false,
        };
        TimerKind { name, awaits: is_timeout }
    }

    /// Returns whether a timer models the time spent processing a request.
    fn is_service_time(timer: &Timer) -> bool {
        matches!(timer, Timer::Work(_))
    }

    /// Returns the instance whose message a timeout is waiting for.
    fn awaited_node(&self, state: &State, timer: &Timer) -> Option<Address> {
        match timer {
            Timer::Reply(attempt) => state.attempts.get(attempt)?.target,
            Timer::Silence { instance, .. } => Some(*instance),
            _ => None,
        }
    }

    /// Returns whether `node` depends on `target`, directly or transitively.
    fn may_depend_on(&self, node: Address, target: Address) -> bool {
        self.layout.reaches(node, target)
    }

    /// Translates a message into the health message that a client understands, if there is one.
    fn as_health_message(msg: &Message) -> Option<HealthMessage> {
        match msg {
            Message::HealthReport => Some(HealthMessage::Pong(0)),
            // Tell the client that the sending instance is gone. The client ignores the address in
            // `Unhealthy` and uses the message's sender, so `Node(1)` is only a placeholder.
            Message::Leaving => Some(HealthMessage::Unhealthy(Address::Node(1), Span::ZERO)),
            _ => None,
        }
    }

    /// Returns the false response that a Byzantine instance sends in place of `msg`.
    fn forge(
        &self,
        _: &State,
        msg: &Message,
        _: Address,
        signer: &ByzantineSigner,
    ) -> Option<Message> {
        let Message::Answer { call, with: status } = *msg else { return None };
        let forged = match signer.lie_kind() {
            // `Opposite` turns a success into an error, and an error into a success.
            LieKind::Opposite if status.serves() => Answer::Failed,
            LieKind::Opposite => Answer::Whole,
            LieKind::Value => Answer::Old,
            LieKind::Denial => Answer::Busy,
        };
        Some(Message::Answer { call, with: forged })
    }
}
