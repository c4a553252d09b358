//! Distinguishes the messages that only check health from those that serve requests.

use faultlab_lab::Scenario;
use faultlab_protocols::protocols::mesh::ServiceGraph;
use faultlab_sim::Address;

#[derive(Debug)]
pub(super) struct Monitoring {
    graph: Option<ServiceGraph>,
}

impl Monitoring {
    pub(crate) fn new(scenario: &Scenario) -> Monitoring {
        Monitoring { graph: scenario.service_graph() }
    }

    /// Returns whether a message is a monitor's probe, the request of a health check, or the
    /// response to either.
    pub(crate) fn includes(&self, from: Address, to: Address) -> bool {
        if matches!(from, Address::Monitor(_)) || matches!(to, Address::Monitor(_)) {
            return true;
        }
        // A health check is a request from an instance to itself that no dependency accounts for.
        let Some(graph) = &self.graph else { return false };
        from == to && graph.caller_and_dependency(from, to).is_none()
    }
}
