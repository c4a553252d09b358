//! Trace events of service graphs: the outcomes of calls and queued messages, and the life cycle of
//! instances.
//!
//! A *service graph* is a simulated set of microservices that call each other. Each service runs as
//! one or more *instances*, which are nodes, and is identified by the address of its first one.

use super::decisions::Decision;
use crate::address::Address;
use crate::time::Span;

/// Why an attempt to call a service failed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum CallFailure {
    /// No response arrived within the attempt's timeout.
    Timeout,
    /// The overall deadline passed.
    Deadline,
    /// No connection in the caller's pool became free in time, so the request was never sent.
    PoolTimeout,
    /// The circuit breaker was open, so the request was never sent.
    BreakerOpen,
    /// The load balancer had no healthy instance, so the request was never sent.
    NoInstance,
    /// The connection was refused or reset, because the process was not running.
    Refused,
    /// The callee had reached its connection limit.
    ConnectionLimit,
    /// The callee's queue was full.
    Overloaded,
    /// The callee responded with an error.
    Error,
}

impl CallFailure {
    /// Returns whether this failure implies that the request was actually sent to an instance.
    pub const fn is_sent(self) -> bool {
        use CallFailure::{BreakerOpen, Deadline, NoInstance, PoolTimeout};
        !matches!(self, BreakerOpen | Deadline | NoInstance | PoolTimeout)
    }
}

/// The kind of health probe, as in Kubernetes: readiness or liveness.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum ProbeKind {
    /// A readiness probe, which decides whether the instance receives requests.
    Readiness,
    /// A liveness probe, which decides whether the instance is restarted.
    Liveness,
}

/// Why a readiness or liveness probe failed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum ProbeFailure {
    /// No worker became free to handle the probe before it timed out.
    NoWorker,
    /// All workers were busy and the queue was full.
    QueueFull,
    /// The instance had not finished starting.
    Starting,
    /// The process hung.
    Hung,
    /// The health probe called a dependency, and that call failed. Holds the dependency's address
    /// and the reason for the failure.
    Call(Address, CallFailure),
}

/// A trace event about a single request, service call or queued message. These events are as
/// frequent as network messages, so only a full trace keeps them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum CallEvent {
    /// An attempt to call a dependency failed.
    Failed {
        /// The service that was called.
        service: Address,
        /// The instance that the attempt was sent to, if it was sent.
        instance: Option<Address>,
        /// Why the attempt failed.
        why: CallFailure,
    },
    /// A call was slow, so the caller sent a second, hedged attempt.
    Hedged {
        /// The service that was called.
        service: Address,
    },
    /// A call to a dependency failed, so the caller called its fallback service instead.
    FellBack {
        /// The dependency that failed.
        from: Address,
        /// The service that was called as a fallback.
        to: Address,
    },
    /// A call to an optional dependency failed, so the response will be partial.
    Skipped {
        /// The optional dependency that was skipped.
        service: Address,
    },
    /// A request was dropped because its deadline had passed.
    Expired,
    /// A readiness or liveness probe failed.
    ProbeFailed {
        /// Whether the failed probe checks readiness or liveness.
        probe: ProbeKind,
        /// Why the probe failed.
        why: ProbeFailure,
    },
    /// A message queue accepted a message.
    Enqueued {
        /// Number of unacknowledged messages, including this one.
        backlog: u32,
    },
    /// A consumer had not acknowledged a message when its visibility timeout expired, so the
    /// message will be delivered again.
    Requeued,
    /// A consumer acknowledged a message.
    Acknowledged {
        /// Number of unacknowledged messages that remain.
        backlog: u32,
        /// Time since the message was enqueued.
        age: Span,
    },
    /// A message queue dead-lettered a message after its last allowed delivery.
    DeadLettered,
    /// A node or client of any protocol made a decision.
    Decision(Decision),
}

/// A change in the life cycle of an instance.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum InstanceEvent {
    /// The instance is not needed: the autoscaler has not added it, or has removed it.
    Standby,
    /// The autoscaler added the instance, which will take time to start.
    Added {
        /// The number of instances that the autoscaler now wants.
        replicas: u16,
    },
    /// The liveness probe failed too often, so the process is killed and restarted.
    Restarted(ProbeFailure),
    /// The process is starting, and refuses connections.
    Starting,
    /// The process has started.
    Started,
    /// The instance has become the primary.
    Promoted,
    /// The instance is no longer the primary.
    Demoted {
        /// Number of the old primary's writes that the new primary lacks.
        stranded: u32,
    },
    /// The instance has published an update for the instances of other services to download.
    Published,
    /// The operators carried out one of their scripted recovery actions.
    Action {
        /// The index of the action in the operators' list of recovery actions.
        index: u8,
    },
}

/// How the simulator rejects a request on behalf of a faulty service.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Rejection {
    /// The process is not running, so its host refuses the connection.
    Refused,
    /// The process responds with an error.
    Error,
}

/// Why a service's process is killed while its host keeps running.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Exit {
    /// An injected fault killed the process.
    Killed,
    /// The process hung and failed its liveness probe.
    Hung,
}
