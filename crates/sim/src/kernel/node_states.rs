//! Typed access to the state of a world whose protocol type has been erased.

use std::any::Any;

use super::Kernel;
use super::host::protocol_host::ProtocolHost;
use crate::{Address, Instant, Protocol, Sim};

/// The configuration, states and clocks of the nodes that run protocol `P`. Nodes are numbered from
/// 1. Of an equivocating node, this is the first instance.
pub struct NodeStates<'a, P: Protocol> {
    kernel: &'a Kernel,
    host: &'a ProtocolHost<P>,
}

impl<'a, P: Protocol> NodeStates<'a, P> {
    /// Returns `None` if the world runs another protocol.
    pub fn of(world: &'a dyn Sim) -> Option<NodeStates<'a, P>> {
        let kernel = Kernel::of(world)?;
        let program: &dyn Any = &*kernel.program;
        Some(NodeStates { kernel, host: program.downcast_ref()? })
    }

    pub fn protocol(&self) -> &'a P {
        self.host.protocol()
    }

    /// Returns a node's state. A crashed node keeps the state that it had last.
    pub fn state(&self, node: u16) -> &'a P::State {
        self.host.state(usize::from(node - 1))
    }

    /// Returns what has really reached a node's disk.
    pub fn stable(&self, node: u16) -> Option<&'a P::Stable> {
        self.host.stable(usize::from(node - 1))
    }

    /// Returns what a node's wall clock and its monotonic clock show at `now`.
    pub fn clocks(&self, node: u16, now: Instant) -> ClockReadings {
        let clock = &self.kernel.nodes[usize::from(node - 1)].clock;
        ClockReadings { wall: clock.read(now), monotonic: clock.monotonic(now) }
    }
}

/// What a node's two clocks show at one moment.
pub struct ClockReadings {
    pub wall: Instant,
    pub monotonic: Instant,
}

/// Returns the number of events that wait at a node, or `None` for a client or monitor.
pub fn queue_length(world: &dyn Sim, node: Address) -> Option<usize> {
    if !node.is_node() {
        return None;
    }
    Some(Kernel::of(world)?.nodes[node.index()].queue_length())
}
