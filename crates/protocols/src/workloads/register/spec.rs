//! Configuration of register clients and their fault-tolerance mechanisms.

use faultlab_sim::Span;
use serde::{Deserialize, Serialize};

use crate::mechanisms::circuit_breaker::BreakerSpec;
use crate::mechanisms::retry::{Jitter, RetrySpec};
use crate::workloads::endpoint_selection::EndpointPolicy;

/// Configuration of a register workload in a scenario file.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct RegisterSpec {
    /// Number of clients, 0 to 100.
    pub clients: u16,
    /// Requests per simulated second across all clients, 1 to 10,000.
    pub rate_per_second: u32,
    /// Delay before the first request, which gives a new cluster time to elect a leader.
    pub start: Span,
    /// Number of distinct keys.
    pub keys: u64,
    /// Percentage of requests that are reads.
    pub reads_percent: u8,
    /// Percentage of writes that delete their key, for stores that support deletes.
    pub deletes_percent: u8,
    /// Timeout of a single attempt.
    pub timeout: Span,
    /// Deadline of a whole request, including retries.
    pub deadline: Span,
    pub retry: RetrySpec,
    /// The retry budget, as the percentage of requests that may be retried (0 to 100). With 10,
    /// every request earns a tenth of a retry. Applies only if the budget is enabled.
    pub retry_budget_percent: u8,
    /// Settings of the circuit breaker, if enabled.
    pub breaker: BreakerSpec,
    /// How the node for a request's first attempt is selected.
    #[serde(alias = "pick")]
    pub routing: EndpointPolicy,
}

impl Default for RegisterSpec {
    fn default() -> RegisterSpec {
        RegisterSpec {
            clients: 3,
            rate_per_second: 50,
            start: Span::millis(400),
            keys: 4,
            reads_percent: 50,
            deletes_percent: 0,
            timeout: Span::millis(200),
            deadline: Span::secs(2),
            retry: RetrySpec::Exponential {
                base: Span::millis(50),
                attempts: 8,
                jitter: Jitter::Full,
            },
            retry_budget_percent: 10,
            breaker: BreakerSpec::default(),
            routing: EndpointPolicy::Sticky,
        }
    }
}

/// The client-side mechanisms that a scenario enables.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct With {
    /// Whether failed attempts are retried.
    pub retry: bool,
    /// Whether a budget limits retries.
    pub budget: bool,
    /// Whether the client has a circuit breaker.
    pub breaker: bool,
}
