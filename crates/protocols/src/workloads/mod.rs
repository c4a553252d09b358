//! Workloads: the clients and monitors that send requests to the simulated system.
//!
//! Each kind of client has its own module and is a step function over its own state. A client knows
//! only what it sent and received. It knows nothing about faults, and leaves checking the responses
//! to the oracles, which test a run against the system's guarantees.

mod any_client;
mod detect_unhealthy_nodes;
mod endpoint_selection;
pub mod health_monitor;
pub mod register;
mod service_users;

pub use any_client::Actor;
pub use endpoint_selection::EndpointPolicy;
pub use health_monitor::{Monitor, MonitorSpec, Probe};
pub use register::{RegisterClient, RegisterSpec, With};
use serde::{Deserialize, Serialize};
pub use service_users::{CalledService, Users};

use faultlab_sim::{RequestRouting, Span};

/// The `workload:` section of a scenario file.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum WorkloadSpec {
    /// Clients that read and write registers (single-value keys). Every write has a unique value.
    Register(RegisterSpec),
    /// No clients.
    Silent,
}

impl Default for WorkloadSpec {
    fn default() -> WorkloadSpec {
        WorkloadSpec::Register(RegisterSpec::default())
    }
}

impl WorkloadSpec {
    /// Creates the workload's clients for a cluster of `nodes` nodes. `calls` says which nodes a
    /// request goes to and how many matching responses it needs. `with` enables retries, the retry
    /// budget and the circuit breaker.
    pub fn clients(&self, nodes: u16, calls: RequestRouting, with: With) -> Vec<RegisterClient> {
        match self {
            WorkloadSpec::Register(spec) => (1..=spec.clients)
                .map(|number| RegisterClient::new(number, spec, nodes, with).calling(calls))
                .collect(),
            WorkloadSpec::Silent => Vec::new(),
        }
    }

    /// Returns the number of clients.
    pub fn count(&self) -> u16 {
        match self {
            WorkloadSpec::Register(spec) => spec.clients,
            WorkloadSpec::Silent => 0,
        }
    }

    /// Returns the timeout of a single attempt.
    pub fn attempt_timeout(&self) -> Span {
        match self {
            WorkloadSpec::Register(spec) => spec.timeout,
            WorkloadSpec::Silent => Span::LONGEST,
        }
    }

    /// Returns the deadline of a whole request, including retries. Every request has a recorded
    /// outcome by then, unless the run ends first.
    pub fn deadline(&self) -> Span {
        match self {
            WorkloadSpec::Register(spec) => spec.deadline,
            WorkloadSpec::Silent => Span::ZERO,
        }
    }
}
