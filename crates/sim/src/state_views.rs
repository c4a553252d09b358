//! Read-only snapshots of a world at one instant, as plain data.

use std::sync::Arc;

use super::address::Address;
use super::injection::fault_primitive::FaultId;
use super::model::failure_domains::NodeLocation;
use super::model::node_runtime_state::{CrashDurability, ProcessState};
use super::protocol::{MessageSummary, NodeStatus, Report};
use super::time::{Instant, Span};
use super::trace::EventId;

/// The state of a node as the simulator sees it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeSnapshot {
    pub address: Address,
    /// The status summary that the node reports. For a node that is down, its last report.
    pub status: NodeStatus,
    /// Process state: up, paused or down.
    pub process_state: ProcessState,
    /// Durability mode: which disk writes survive a crash.
    pub durability: CrashDurability,
    /// Number of writes not yet synced to disk.
    pub unsynced: u64,
    /// Number of events queued because the node is busy or paused.
    pub inbox: usize,
    /// Clock offset, in microseconds.
    pub clock_offset_us: i64,
    /// Clock drift, in parts per million. Positive values mean a fast clock.
    pub clock_drift_ppm: i32,
    /// Time that the node takes to process each event because a fault has slowed it.
    pub service: Span,
    /// Faults active on the node itself: process state, disk, clock, omission or service time.
    pub faults: Vec<FaultId>,
}

impl NodeSnapshot {
    /// Returns whether the node is neither paused nor crashed.
    pub const fn is_running(&self) -> bool {
        matches!(self.process_state, ProcessState::Up)
    }

    pub const fn is_paused(&self) -> bool {
        matches!(self.process_state, ProcessState::Paused)
    }

    pub const fn is_crashed(&self) -> bool {
        matches!(self.process_state, ProcessState::Down)
    }
}

/// A message in flight.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Flight {
    /// The sender.
    pub from: Address,
    /// The receiver.
    pub to: Address,
    /// Summary of the message.
    pub summary: MessageSummary,
    /// When the message was sent.
    pub sent_at: Instant,
    /// When the message is scheduled to arrive.
    pub due: Instant,
    /// The trace record of the send.
    pub sent: EventId,
}

/// A fault that is active on a directed link.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LinkSnapshot {
    /// The sending end of the faulty link.
    pub from: Address,
    /// The receiving end of the faulty link.
    pub to: Address,
    /// The fault that affects the link.
    pub fault: FaultId,
    /// Whether the link drops every message.
    pub cut: bool,
}

/// The state of the world at one instant.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct WorldSnapshot {
    /// The virtual time at which the snapshot was taken.
    pub now: Instant,
    /// The nodes, in index order.
    pub nodes: Vec<NodeSnapshot>,
    /// Each node's location in the topology. Never changes during a run.
    pub locations: Arc<[NodeLocation]>,
    /// Number of clients.
    pub clients: u16,
    /// Number of monitors.
    pub monitors: u16,
    /// Messages in flight, in order of arrival.
    pub flights: Vec<Flight>,
    /// Links with an active fault.
    pub links: Vec<LinkSnapshot>,
    /// The name and current value of each on/off setting.
    pub switches: Vec<(&'static str, bool)>,
}

impl WorldSnapshot {
    /// Returns the leader with the highest epoch among the nodes that are not down.
    pub fn leader(&self) -> Option<Address> {
        self.nodes
            .iter()
            .filter(|node| node.status.role.is_leading() && !node.is_crashed())
            .max_by_key(|node| node.status.epoch)
            .map(|node| node.address)
    }
}

/// Resource utilisation of a service instance.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Utilisation {
    /// Busy workers and total workers.
    pub workers: (u64, u64),
    /// Queued requests and queue capacity.
    pub queue: (u64, u64),
    /// One connection pool per dependency, in the order that the service lists them.
    pub pools: Vec<Pool>,
}

/// An instance's connection pool for one dependency.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Pool {
    /// Connections in use and pool size.
    pub in_use: (u64, u64),
    /// Number of calls waiting for a connection.
    pub waiting: u64,
    /// Instances of the dependency that receive no traffic because they fail their health check.
    pub ejected: Vec<Address>,
}

/// A timer that has been started and has not expired.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RunningTimer {
    /// The protocol's name for the timer, such as `election timeout`.
    pub name: &'static str,
    /// When the timer was last started or reset.
    pub started: Instant,
    /// When the timer expires.
    pub due: Instant,
}

/// Detailed state of one node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Inspection {
    /// The node's state as the simulator sees it.
    pub node: NodeSnapshot,
    /// The node's own report of its state.
    pub report: Report,
    /// Name and expiry time of each running timer, soonest first.
    pub timers: Vec<(&'static str, Instant)>,
}
