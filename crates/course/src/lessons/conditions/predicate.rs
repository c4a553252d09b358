//! The file format of predicates over a run. The `conditions` module evaluates them.
//!
//! Most predicates describe history, and match the first record of an event. A few describe the
//! current state (`Fault`, `NodeState`, `Leads`). Most exercise steps consider only the events
//! since the step began, but an `Explain` step considers the whole run. `After` starts from a named
//! event, and `In` evaluates in another run.

use faultlab_lab::FaultStatus;
use faultlab_sim::{Address, ProcessState, Span};
use serde::{Deserialize, Serialize};

/// A condition on a run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub enum Predicate {
    /// An oracle (correctness checker) reported a violation of the named property, as in
    /// `Found("durable")`.
    Found(String),
    /// A reported violation of the named property has ended, as in `Cleared("lacks acknowledged
    /// data")`.
    Cleared(String),
    /// A client-visible problem occurred: any finding with the severity failure or stall.
    Fails,
    /// The fault with this number is in the given stage of its lifecycle: latent, active or healed.
    Stage {
        /// The fault's number in the run, starting at 1 (`F1` on screen).
        fault: u32,
        /// The status that the fault must have: latent, active or healed.
        is: StageName,
    },
    /// The run contains a fault of the named type, such as `forgetful disk`.
    Fault {
        /// Name of the fault type in the taxonomy, such as `forgetful disk`.
        is: String,
        /// The status (latent, active or healed) that the fault must have. Any status matches by
        /// default.
        #[serde(default)]
        stage: Option<StageName>,
        /// The node that the fault must target. Any node matches by default.
        #[serde(default)]
        on: NodeRef,
    },
    /// A node is currently up, paused or down.
    #[serde(alias = "Life")]
    NodeState {
        /// The node whose process state is tested. Any node matches by default.
        #[serde(default)]
        who: NodeRef,
        /// The required process state.
        is: ProcessStateName,
    },
    /// A node is the current leader and is not down.
    Leads(NodeRef),
    /// A node restarted.
    Returned(NodeRef),
    /// A node's disk lost writes in a crash.
    Forgot(NodeRef),
    /// A node appended an entry to its log.
    Appended(NodeRef),
    /// A fault-tolerance mechanism contained an error at a node.
    Contained {
        /// Name of the fault-tolerance mechanism that contained the error.
        by: String,
        /// The node at which the error was contained. Any node matches by default.
        #[serde(default)]
        at: NodeRef,
    },
    /// A monitor reported a node as healthy or unhealthy.
    #[serde(alias = "Judged")]
    HealthReported {
        /// The node whose health the monitor reported. Any node matches by default.
        #[serde(default)]
        node: NodeRef,
        /// Whether the monitor reported the node as healthy.
        healthy: bool,
    },
    /// A node decided a slot of the replicated log with this number or a higher one.
    Decided(u64),
    /// At least `times` client requests received a response.
    Answered {
        /// The kind of request to count.
        #[serde(default)]
        what: Calls,
        /// The number of requests that must have received a response. Defaults to one.
        #[serde(default = "default_times")]
        times: u32,
        /// If set, only requests whose latency exceeds this duration count.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        slower: Option<Span>,
    },
    /// Matches the response with the highest latency. If an exercise names the match `worst`, its
    /// text can show that latency with the placeholder `{worst.took}`.
    Slowest,
    /// One node received a message from another. For example, `Heard(from: Node("n1"))` matches the
    /// first delivered message from `n1`. Messages that were already in flight when the predicate's
    /// time window began do not count.
    #[serde(alias = "Heard")]
    Received {
        /// The node that sent the message.
        #[serde(default)]
        from: NodeRef,
        /// The node that received the message.
        #[serde(default)]
        by: NodeRef,
    },
    /// A client abandoned a request.
    #[serde(alias = "GaveUp")]
    Abandoned,
    /// This much simulated time has passed.
    Passed(Span),
    /// All of the nested predicates hold.
    All(Vec<Predicate>),
    /// At least one of the nested predicates holds.
    Any(Vec<Predicate>),
    /// The nested predicate does not hold.
    Not(Box<Predicate>),
    /// `Event("crash")` holds if an earlier exercise step recorded an event under the name `crash`.
    /// It stays true whatever happens afterwards.
    Event(String),
    /// `After("crash", p)` holds if the predicate `p` holds after the event that an exercise step
    /// recorded under the name `crash`.
    After(String, Box<Predicate>),
    /// `In("name", p)` holds if the predicate `p` holds in another run. `name` is either one run of
    /// a side-by-side comparison or an earlier exercise step. A step's name selects the run as it
    /// was when that step ended.
    In(String, Box<Predicate>),
    /// The side-by-side runs of a `Compare` exercise step diverge. Valid only as that step's stop
    /// condition, `until`.
    #[serde(alias = "Parts")]
    Diverged,
}

/// Selects the nodes that a predicate or exercise step refers to, such as `Node("n2")` or `Leader`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename = "Who")]
pub enum NodeRef {
    /// Any node.
    #[default]
    Anybody,
    /// One node: `Node("n2")`.
    Node(Address),
    /// Any of several nodes: `Nodes(["n1", "n2"])`.
    Nodes(Vec<Address>),
    /// `Same("restart")` selects the node involved in the event that an earlier exercise step
    /// recorded under the name `restart`.
    Same(String),
    /// The current leader.
    Leader,
    /// Any node other than the current leader.
    Follower,
}

/// The stage of a fault's lifecycle, as written in an exercise file.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum StageName {
    /// The fault is injected but has had no effect so far (latent).
    Dormant,
    /// The fault has affected at least one event.
    Active,
    /// The fault has been removed.
    Healed,
}

/// A node's process state, as written in an exercise file.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename = "LifeName")]
pub enum ProcessStateName {
    /// The process is running.
    Up,
    /// The process is paused, as in a GC pause.
    Paused,
    /// The process has crashed.
    Down,
}

/// A filter on the kind of client request.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Calls {
    /// Matches both reads and writes.
    #[default]
    Any,
    /// Reads only.
    Read,
    /// Writes only.
    Write,
}

impl StageName {
    /// Converts to the corresponding `FaultStatus`.
    pub(crate) const fn stage(self) -> FaultStatus {
        match self {
            StageName::Dormant => FaultStatus::Latent,
            StageName::Active => FaultStatus::Active,
            StageName::Healed => FaultStatus::Healed,
        }
    }
}

impl ProcessStateName {
    /// Converts to the corresponding `ProcessState`.
    pub(crate) const fn process_state(self) -> ProcessState {
        match self {
            ProcessStateName::Up => ProcessState::Up,
            ProcessStateName::Paused => ProcessState::Paused,
            ProcessStateName::Down => ProcessState::Down,
        }
    }
}

const fn default_times() -> u32 {
    1
}

impl Predicate {
    /// Returns the directly nested predicates.
    pub fn children(&self) -> &[Predicate] {
        match self {
            Predicate::All(parts) | Predicate::Any(parts) => parts,
            Predicate::Not(part) | Predicate::After(_, part) | Predicate::In(_, part) => {
                std::slice::from_ref(part)
            }
            _ => &[],
        }
    }
}
