//! The scenario file settings of a service's health check.
//!
//! An instance that passes its check sends a health report to its callers. They send requests only
//! to the instances whose reports keep arriving, which are said to be *in rotation*.

use faultlab_sim::{Rate, Span, SpanRange};
use serde::{Deserialize, Serialize};

/// The configuration of a health check. An instance that fails it is taken out of rotation.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default, rename = "Check")]
pub struct HealthCheckSpec {
    /// Dependencies that must respond for the check to pass. If empty, the check fails only when
    /// the instance is not running.
    #[serde(alias = "asks")]
    pub depends_on: Vec<String>,
    /// Interval between health checks.
    #[serde(alias = "every")]
    pub interval: Span,
    /// Timeout for one health check.
    pub timeout: Span,
    /// Number of consecutive failed checks before the instance stops receiving requests.
    #[serde(alias = "misses")]
    pub(crate) failure_threshold: u16,
    /// If the fraction of healthy instances falls below this, callers ignore health checks and send
    /// requests to all instances.
    #[serde(alias = "keep")]
    pub panic_threshold: Rate,
    /// How long an instance keeps advertising itself as healthy after failing its check. Each
    /// instance samples its own delay from this range.
    #[serde(alias = "holds")]
    pub(crate) withdraw_delay: SpanRange,
    /// How long an instance waits to advertise itself as healthy after its check passes again.
    #[serde(alias = "back")]
    pub(crate) restore_delay: SpanRange,
    /// Whether the check waits for a worker, in the same queue as requests.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub uses_worker: bool,
    /// Whether the check sends a real request to its instance.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub sends_request: bool,
}

/// What an instance without a health check runs, to announce itself to its callers. It waits for
/// nothing, so it needs no timeout.
pub(super) static UNCHECKED: HealthCheckSpec = HealthCheckSpec {
    depends_on: Vec::new(),
    interval: Span::secs(10),
    timeout: Span::ZERO,
    failure_threshold: 0,
    panic_threshold: Rate::NEVER,
    withdraw_delay: SpanRange::millis(0, 0),
    restore_delay: SpanRange::millis(0, 0),
    uses_worker: false,
    sends_request: false,
};

impl Default for HealthCheckSpec {
    fn default() -> HealthCheckSpec {
        HealthCheckSpec { timeout: Span::secs(1), failure_threshold: 3, ..UNCHECKED.clone() }
    }
}

impl HealthCheckSpec {
    /// Returns the time without a health report after which an instance is taken out of rotation.
    pub fn report_timeout(&self) -> Span {
        Span(self.interval.0 * u64::from(self.failure_threshold)) + self.timeout
    }

    /// Returns whether an overload of the service or of a dependency can make the check fail.
    pub(super) const fn depends_on_load(&self) -> bool {
        self.uses_worker || self.sends_request || !self.depends_on.is_empty()
    }
}
