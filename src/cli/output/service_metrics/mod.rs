//! The parts of a run's output that only a service graph has. A *service graph* is a scenario of
//! services that call each other.
//!
//! Its *service levels* are what users saw: success rate and latency. `service_level_tables`,
//! `levels_chart` and `service_levels_json` format them. Its `Internals` are what happened between
//! and inside the services.

mod call_statistics;
pub(crate) mod levels_chart;
mod queues_and_scaling;
pub(crate) mod service_level_tables;
pub(crate) mod service_levels_json;
#[cfg(test)]
mod tests;

use std::fmt::{self, Display};
use std::ops::ControlFlow;

use call_statistics::Traffic;
use faultlab_lab::Session;
use faultlab_sim::TraceLevel;
use queues_and_scaling::Operations;
use serde::Serialize;

/// Statistics on calls, message queues, restarts and autoscaling in a service graph. Empty for
/// other scenarios.
#[derive(Debug, Default, Serialize)]
pub(crate) struct Internals {
    calls: Traffic,
    #[serde(flatten)]
    operations: Operations,
}

impl Internals {
    /// Collects the statistics by rerunning the session, because a session keeps only its newest
    /// trace records.
    pub(crate) fn of(session: &Session) -> Internals {
        let Some(graph) = session.scenario().service_graph() else { return Internals::default() };
        let mut calls = call_statistics::CallCounter::new(&graph);
        let mut operations = queues_and_scaling::OperationsCollector::new(&graph);
        let mut trial = session.trial(session.journal().to_vec(), TraceLevel::Everything);
        trial.run(session.clock(), |record, _| {
            calls.observe(record);
            operations.observe(record);
            ControlFlow::Continue(())
        });
        Internals { calls: calls.finish(session.clock()), operations: operations.finish() }
    }
}

impl Display for Internals {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}{}", self.calls, self.operations)
    }
}

/// Rounds to one decimal place.
fn round_to_tenths(number: f64) -> f64 {
    (number * 10.0).round() / 10.0
}
