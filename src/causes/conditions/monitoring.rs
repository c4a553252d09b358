//! Tells the messages that only check health from those that serve requests.

use crate::lab::Scenario;
use crate::lab::scenario::ServiceGraph;
use crate::sim::Address;

#[derive(Debug)]
pub(super) struct Monitoring(Option<ServiceGraph>);

impl Monitoring {
    pub fn new(scenario: &Scenario) -> Monitoring {
        Monitoring(scenario.service_graph())
    }

    /// Returns whether a message is a monitor's probe, the request of a health check, or the
    /// response to either.
    pub fn includes(&self, from: Address, to: Address) -> bool {
        let is_health_check =
            |graph: &ServiceGraph| from == to && graph.dependency(from, to).is_none();
        [from, to].iter().any(|end| matches!(end, Address::Monitor(_)))
            || self.0.as_ref().is_some_and(is_health_check)
    }
}
