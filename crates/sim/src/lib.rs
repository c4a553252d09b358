//! A deterministic discrete-event simulator with a single event queue and virtual time.
//!
//! It models links, disks, clocks and processes, and applies faults to them. It knows no particular
//! protocol, failure class or oracle, and does no I/O.
//!
//! - A [`Protocol`] is a node's step function, which acts only through an [`Outbox`].
//! - A [`World`] runs a cluster of such nodes, and takes each [`Input`], such as a fault.
//! - Each event leaves a [`Record`] in the *trace*, with its causes.
//!
//! Start with `protocol/mod.rs`. Then read `process_next` in `kernel/mod.rs`, and `process_pending`
//! in `kernel/step.rs`.
//!
//! # The kernel
//!
//! `World<P, C>` is generic over the protocol and the client, and `Sim` is its object-safe
//! interface. The kernel is not generic, so it is compiled once:
//!
//! ```text
//! Kernel: event queue, links, clocks, node lifecycle, active faults, trace
//!    │ HostEvent: message 7 has arrived   ▲ HostEffect: send message 9, start timer 2
//!    ▼                                    │
//! dyn Program = ProtocolHost<P>: node states, disks, timers and message payloads
//! ```
//!
//! - **Disks** hold back a message until earlier writes are durable, except that heartbeats bypass
//!   a disk that a fault has slowed.
//! - **Inputs** are changes from outside, such as injecting a fault. They precede the events of the
//!   same instant, so they apply at the same point in a rerun.
//! - **Byzantine faults** alter a correct node's output through `Protocol::forge`, and bit flips go
//!   through `Protocol::flip`. Nodes under the same fault collude, and the oracles (property
//!   checkers) ignore what they report about themselves.
//! - **Monitors** get a reply to a ping from any running node, whereas deep checks take the normal
//!   request path. A gray failure shows as a disagreement between monitor and clients.
//! - **Scripts** send each command, such as `drop RequestVote n1 -> n2`, as a separate input. A
//!   rerun can therefore restore the dropped message by omitting that input.
//! - **The trace** has the same event ids and digest (the hash of the run) at every `TraceLevel`.
//!   Batch runs that keep little of it therefore use the same code as interactive runs.

#![cfg_attr(not(test), deny(clippy::disallowed_names))]

mod address;
pub mod client;
pub mod collections;
mod dyn_world;
pub mod event_and_timer_text;
pub mod injection;
pub mod kernel;
pub mod lookalikes;
pub mod model;
pub mod names;
pub mod protocol;
pub mod rng;
pub mod script;
pub mod state_views;
pub mod time;
pub mod trace;
mod typed_world;

pub use address::Address;
pub use client::{
    CallId, Client, ClientEvent, ClientOutbox, ClientReport, ClientTimer, HealthMessage, Op,
    Outcome, Sample,
};
pub use dyn_world::Sim;
pub use injection::fault_primitive::{
    Content, CorruptionSite, Direction, DiskFault, DomainSelector, FaultId, FaultPrimitive, Input,
    Lie, NodeSelector, Plan, StartCondition, TimedInput,
};
pub use injection::trigger::{Choice, Trigger, TriggerEvent};
pub use kernel::faults::misconfiguration::Setting;
pub use model::failure_domains::{Domain, NodeLocation, Topology};
pub use model::network::{Latency, LinkImpairment, Network};
pub use model::node_runtime_state::{CrashDurability, ProcessState};
pub use model::work_queue::Service;
pub use protocol::decisions::Decision;
pub use protocol::decisions::{Awaited, DecisionKind, OrderTally, Peers, Refusal};
pub use protocol::outbox::Outbox;
pub use protocol::reactions::{AcceptedValue, Counted, Reaction, Reason, Until};
pub use protocol::service_events::{
    CallEvent, CallFailure, Exit, InstanceEvent, ProbeFailure, ProbeKind, Rejection,
};
pub use protocol::signatures::{ByzantineSigner, LieKind, Signed};
pub use protocol::trace_events::{ProtocolEvent, Role, Slot, StoredVersion};
pub use protocol::{
    Effect, Enumerable, Event, Flip, LogRow, MessageClass, MessageKind, MessageSummary, NodeStatus,
    Protocol, Recipients, Report, RequestRouting, Terminology, TimerKind, WriteId,
};
pub use state_views::{
    Flight, Inspection, NodeSnapshot, Pool, RunningTimer, Utilisation, WorldSnapshot,
};
pub use time::{Instant, Rate, Span, SpanRange};
pub use trace::{
    CausalParent, DropReason, EventId, EventKind, MissingValue, Record, TraceLevel, TraceSink,
};
pub use typed_world::{Setup, World};
