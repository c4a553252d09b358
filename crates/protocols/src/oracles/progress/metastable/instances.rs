//! Tracks what nodes report about themselves that can explain failed requests: they are starting
//! up, have a full queue, or are impaired.

use std::collections::BTreeSet;

use faultlab_sim::collections::SmallMap;
use faultlab_sim::{Address, InstanceEvent, ProtocolEvent};

/// Why a service instance is starting.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Start {
    /// A normal start, which counts as part of recovery.
    Normal,
    /// A restart by a liveness probe, which does not count as part of recovery.
    FailedProbe,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Instances {
    /// The service instances that are starting up.
    starting: SmallMap<Address, Start>,
    /// The nodes whose queue is full, in the order in which they reported it.
    full_queues: Vec<Address>,
    /// The impairments that nodes have reported and not yet recovered from.
    impairments: BTreeSet<(Address, &'static str)>,
}

impl Instances {
    /// Handles an event that `node` reported. Returns whether the event ends a normal start.
    pub(crate) fn observe(&mut self, node: Address, event: &ProtocolEvent) -> bool {
        match event {
            ProtocolEvent::Instance(InstanceEvent::Starting) => {
                self.starting.entry(node).or_insert(Start::Normal);
            }
            ProtocolEvent::Instance(InstanceEvent::Restarted(_)) => {
                self.starting.insert(node, Start::FailedProbe);
            }
            ProtocolEvent::Instance(InstanceEvent::Started | InstanceEvent::Standby) => {
                return self.starting.remove(&node) == Some(Start::Normal);
            }
            ProtocolEvent::Overloaded { .. } if !self.full_queues.contains(&node) => {
                self.full_queues.push(node);
            }
            ProtocolEvent::OverloadCleared => self.clear_full_queue(node),
            ProtocolEvent::Impaired { by: cause } => {
                self.impairments.insert((node, cause));
            }
            ProtocolEvent::Recovered { by: cause } => {
                self.impairments.remove(&(node, cause));
            }
            _ => {}
        }
        false
    }

    pub(crate) fn clear_full_queue(&mut self, node: Address) {
        self.full_queues.retain(|other| *other != node);
    }

    /// Returns the node whose queue has been full the longest, if any.
    pub(crate) fn first_full_queue(&self) -> Option<Address> {
        self.full_queues.first().copied()
    }

    pub(crate) fn is_any_starting_normally(&self) -> bool {
        self.starting.values().any(|start| *start == Start::Normal)
    }

    pub(crate) fn is_any_impaired(&self) -> bool {
        !self.impairments.is_empty()
    }
}
