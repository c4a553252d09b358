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

pub mod config_value_types;
pub(crate) mod facts;
mod health_check_spec;
pub mod human_operators;
mod instance;
mod long_outage_spec;
pub(crate) mod message;
pub(crate) mod renamed_fields;
pub mod resolved_graph;
pub mod spec;
pub mod validate;

use std::sync::Arc;

use config_value_types::{Named, PerTime};
pub use instance::durable_state::{DiskContents, DiskWrite};
pub use instance::long_outage::{Control, RecoveryTimer};
pub use instance::message_queue::QueuedMessage;
pub use instance::state::State;
use instance::{Step, invariants, long_outage, status_report};
pub use long_outage_spec::{Action, ActionSpec, LeaseSpec, ReleaseSpec, ReplicaSpec, UpdatesSpec};
pub use message::{Answer, Message};
pub use resolved_graph::{Kind, ResolvedService, ServiceGraph};
pub use spec::{
    AutoscaleSpec, CheckSpec, CommandSpec, KeepsSpec, KindSpec, LivenessSpec, MeshSpec, NeedSpec,
    PartSpec, QueueSpec, RepairsSpec, Stale,
};
pub use validate::{InvalidGraph, PathSegment};

use super::{Entry as Listed, ProtocolSpec};
#[doc(hidden)]
pub use crate::compat::modules::protocols_mesh::*;
#[doc(hidden)]
pub use crate::compat::types::protocols_mesh::*;
use crate::sim::{
    Address, ByzantineSigner, Event, Exit, HealthMessage, LieKind, MessageSummary, NodeStatus,
    Outbox, ProbeKind, Protocol, Rejection, Report, Span, Terminology, TimerKind, Utilisation,
};

/// The service graph's name, description and defaults, as listed in `PROTOCOLS`.
pub static ENTRY: Listed = Listed {
    name: "mesh",
    also: &["services", "your own system"],
    title: "your own services, with dependencies, pools, queues, retries and health checks",
    bears: "whatever its configuration allows for: spare instances, short queues, retries in one \
            layer only",
    breaks: "a slow service exhausts the connection pools of its callers; retries multiply across \
             layers; a health check that depends on other services removes healthy instances",
    ordinary: "Users send requests to a service, which calls its dependencies in turn. Each \
               instance reports its health periodically.",
    words: Terminology { length: "busy", card: "connections", ..Terminology::NONE },
    source: "Little 1961; Erlang 1917; Bronson et al., HotOS 2021",
    nodes: 1..=1_000,
    lies: [
        "an error instead of a response, to some callers",
        "a stale response",
        "that its queue is full",
    ],
    judged: &[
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
        &long_outage::KINDS[0],
        &long_outage::KINDS[1],
        &long_outage::KINDS[2],
        &long_outage::KINDS[3],
        &long_outage::KINDS[4],
        &long_outage::KINDS[5],
        &long_outage::KINDS[6],
        &long_outage::KINDS[7],
    ],
    make: || ProtocolSpec::Mesh(example()),
};

/// Returns a typical three-tier system: web, application and database.
pub fn example() -> MeshSpec {
    let need = |name: &str, pool, timeout| {
        let how = NeedSpec { pool, timeout: Span::secs(timeout), ..NeedSpec::default() };
        Named(vec![(name.to_owned(), how)])
    };
    let part = |copies, takes, needs| PartSpec {
        copies,
        takes: Span::millis(takes),
        needs,
        ..PartSpec::default()
    };
    let users = PartSpec {
        calls: Some(PerTime::second(50)),
        needs: need("web", 1_024, 3),
        ..PartSpec::default()
    };
    let parts = [
        ("users", users),
        ("web", part(2, 2, need("api", 1_024, 2))),
        ("api", part(1, 5, need("db", 10, 1))),
        ("db", part(1, 20, Named::default())),
    ];
    MeshSpec { parts: Named(parts.map(|(name, part)| (name.to_owned(), part)).to_vec()) }
}

/// The switch that lets caches refresh their entries before they expire. It is on by default.
pub(crate) const CACHE_REFRESH: &str = "cache_refresh";

/// The service graph protocol.
#[derive(Clone, Debug)]
pub struct Mesh {
    /// The mapping between services and nodes.
    pub layout: Arc<ServiceGraph>,
}

/// The name of `Timer::Work` in traces and scripts.
pub(crate) const WORK_TIMER: &str = "work";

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
    Beat,
    /// An instance of a dependency has missed too many health reports.
    Silence {
        /// Index of the dependency in the calling service's `needs` list.
        need: usize,
        /// The address of the instance whose health reports are overdue.
        copy: Address,
    },
    /// Revalidate the cache.
    Renew,
    /// Time to issue the admin command that this service is configured with.
    Order,
    /// The admin command that stopped this instance was not confirmed in time, so roll it back.
    Undo,
    /// The operators try to repair the system with their tools.
    Tools,
    /// The operators have finished a manual repair.
    Hands,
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

    fn service_of(&self, me: Address) -> &ResolvedService {
        self.layout.of(me).expect("there are as many nodes as the parts have copies")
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
        Step { mesh: self, service, state: &mut state, out }.boot(disk);
        state
    }

    fn step(&self, state: &mut State, event: Event<Mesh>, out: &mut Outbox<Mesh>) {
        let service = self.service_of(state.me);
        Step { mesh: self, service, state, out }.handle(event);
    }

    fn set(&mut self, switch: &str, on: bool) -> bool {
        if switch == CACHE_REFRESH {
            Arc::make_mut(&mut self.layout).refreshes_caches = on;
        }
        switch == CACHE_REFRESH
    }

    fn persist(stable: &mut DiskContents, write: &DiskWrite) {
        stable.apply(*write);
    }

    fn exit(&self, state: &mut State, why: Exit, out: &mut Outbox<Mesh>) {
        let service = self.service_of(state.me);
        Step { mesh: self, service, state, out }.exit(why);
    }

    fn hang_limit(&self, node: Address) -> Option<Span> {
        let probe = self.layout.of(node)?.spec.liveness.as_ref()?;
        Some(Span(probe.interval.0 * u64::from(probe.failure_threshold)) + probe.timeout)
    }

    fn rejection(msg: &Message, how: Rejection) -> Option<Message> {
        let (call, with) = match (*msg, how) {
            (
                Message::Ask { call, .. } | Message::BoundedRequest { call, .. },
                Rejection::Error,
            ) => (call, Answer::Failed),
            (
                Message::Ask { call, .. }
                | Message::BoundedRequest { call, .. }
                | Message::Probe { call }
                | Message::May { call, .. },
                Rejection::Refused,
            ) => (call, Answer::Refused),
            _ => return None,
        };
        Some(Message::Answer { call, with })
    }

    fn broken_invariant(&self, state: &State) -> Option<&'static str> {
        invariants::first_broken(self.service_of(state.me), state)
    }

    fn glance(&self, state: &State) -> NodeStatus {
        status_report::node_status(state)
    }

    fn report(&self, state: &State, _rows: usize) -> Report {
        status_report::node_report(self, self.service_of(state.me), state)
    }

    fn pressure(&self, state: &State) -> Option<Utilisation> {
        Some(status_report::utilisation(self.service_of(state.me), state))
    }

    fn describe(msg: &Message) -> MessageSummary {
        msg.detail()
    }

    fn timer(timer: &Timer) -> TimerKind {
        let (name, awaits) = match timer {
            Timer::Work(_) => (WORK_TIMER, false),
            Timer::Reply(_) => ("timeout", true),
            Timer::Again(_) => ("retry", false),
            Timer::Beat => ("health check", false),
            Timer::Silence { .. } => ("silence", true),
            Timer::Renew => ("renewal", false),
            Timer::Order => ("command", false),
            Timer::Undo => ("unconfirmed", false),
            Timer::Tools => ("tools", false),
            Timer::Hands => ("by hand", false),
            Timer::Hedge(_) => ("hedge timer", false),
            Timer::Liveness => ("liveness probe", false),
            Timer::ProbeTimeout(_) => ("probe timeout", true),
            Timer::Launch => ("launch timer", false),
            Timer::Ready => ("start-up timer", false),
            Timer::Deliver(_) => ("delivery timer", false),
            Timer::VisibilityTimeout(_) => ("visibility timeout", true),
            Timer::PublishLoad => ("metrics timer", false),
            Timer::Scale => ("autoscaler timer", false),
            Timer::Recovery(timer) => timer.describe(),
        };
        TimerKind { name, awaits }
    }

    fn works(timer: &Timer) -> bool {
        matches!(timer, Timer::Work(_))
    }

    fn awaited(&self, state: &State, timer: &Timer) -> Option<Address> {
        match timer {
            Timer::Reply(attempt) => state.attempts.get(attempt)?.target,
            Timer::Silence { copy, .. } => Some(*copy),
            _ => None,
        }
    }

    fn needs(&self, node: Address, target: Address) -> bool {
        self.layout.reaches(node, target)
    }

    fn aside(msg: &Message) -> Option<HealthMessage> {
        match msg {
            Message::Well => Some(HealthMessage::Pong(0)),
            // Tell the client that the sending instance is gone. The client ignores the address in
            // `Ill` and uses the message's sender, so `Node(1)` is only a placeholder.
            Message::Leaving => Some(HealthMessage::Ill(Address::Node(1), Span::ZERO)),
            _ => None,
        }
    }

    fn forge(
        &self,
        _: &State,
        msg: &Message,
        _: Address,
        signer: &ByzantineSigner,
    ) -> Option<Message> {
        let Message::Answer { call, with } = *msg else { return None };
        let with = match signer.lie_kind() {
            LieKind::Contrary if with.serves() => Answer::Failed,
            LieKind::Contrary => Answer::Whole,
            LieKind::Value => Answer::Old,
            LieKind::Denial => Answer::Busy,
        };
        Some(Message::Answer { call, with })
    }
}
