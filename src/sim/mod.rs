//! A deterministic discrete-event simulator with a single event queue and virtual time.
//!
//! This module contains the models of links, disks, clocks and processes, the fault primitives, the
//! random number generator and the trace. It has no protocols, fault classes, oracles, file I/O or
//! UI, and it depends on no other module of this crate.

pub mod address;
pub mod client;
pub(crate) mod collections;
pub mod dyn_world;
pub(crate) mod event_and_timer_text;
pub mod injection;
pub(crate) mod kernel;
pub(crate) mod lookalikes;
pub mod model;
pub(crate) mod names;
pub mod protocol;
pub mod rng;
pub(crate) mod script;
pub mod state_views;
pub mod time;
pub mod trace;
pub mod typed_world;

pub use address::Address;
pub use client::{
    CallId, Client, ClientEvent, ClientOutbox, ClientReport, ClientTimer, HealthMessage, Op,
    Outcome, Sample,
};
pub use dyn_world::Sim;
pub use injection::fault_primitive::{
    Content, CorruptionSite, Direction, DiskFault, FaultId, FaultPrimitive, Input, Lie,
    NodeSelector, Of, Plan, StartCondition, TimedInput,
};
pub use injection::trigger::{Choice, Trigger, TriggerEvent};
pub use kernel::faults::misconfiguration::Setting;
pub use model::failure_domains::{Domain, NodeLocation, Topology};
pub use model::network::{Latency, LinkImpairment, Network};
pub use model::node_runtime_state::{CrashDurability, ProcessState};
pub use model::work_queue::Service;
pub use protocol::decisions::Decision;
pub(crate) use protocol::decisions::{Awaited, DecisionKind, OrderTally, Peers, Refusal};
pub use protocol::outbox::Outbox;
pub(crate) use protocol::reactions::{Counted, Reaction, Reason, Until};
pub use protocol::service_events::{
    CallEvent, CallFailure, Exit, InstanceEvent, ProbeFailure, ProbeKind, Rejection,
};
pub use protocol::signatures::{ByzantineSigner, LieKind, Signed};
pub use protocol::trace_events::{ProtocolEvent, Role, Slot, StoredVersion};
pub use protocol::{
    Asks, Calls, Effect, Enumerable, Event, Flip, LogRow, MessageClass, MessageKind,
    MessageSummary, NodeStatus, Protocol, Report, Terminology, TimerKind, WriteId,
};
pub use state_views::{
    Flight, Inspection, NodeSnapshot, Pool, RunningTimer, Utilisation, WorldSnapshot,
};
pub use time::{Instant, Rate, Span, SpanRange};
pub use trace::{CausalParent, DropReason, EventId, EventKind, Record, TraceLevel, TraceSink};
pub use typed_world::{Setup, World};

#[doc(hidden)]
pub use crate::compat::modules::sim::*;
#[doc(hidden)]
pub use crate::compat::types::sim::*;
