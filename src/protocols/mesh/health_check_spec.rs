//! The scenario file settings of a service's health check.

use serde::{Deserialize, Serialize};

use crate::sim::{Rate, Span, SpanRange};

/// Stands for `sends_request: true`, because the released struct cannot get another field. No
/// service can have this name.
const REQUEST: &str = "<request>";

/// The configuration of a health check. An instance that fails it is taken out of rotation.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(from = "CheckFields", into = "CheckFields")]
pub struct CheckSpec {
    /// Dependencies that must respond for the check to pass. If empty, the check fails only when
    /// the instance is not running. A last entry of `"<request>"` stands for `sends_request: true`.
    pub asks: Vec<String>,
    /// Interval between health checks.
    pub every: Span,
    /// Timeout for one health check.
    pub timeout: Span,
    /// Number of consecutive failed checks before the instance stops receiving requests.
    pub misses: u16,
    /// The panic threshold. If the fraction of healthy instances falls below it, callers ignore
    /// health checks and send requests to all instances.
    pub keep: Rate,
    /// How long an instance keeps advertising itself as healthy after failing its check. Each
    /// instance samples its own delay from this range.
    pub holds: SpanRange,
    /// How long an instance waits to advertise itself as healthy after its check passes again.
    pub back: SpanRange,
    /// Whether the check waits for a worker, in the same queue as requests.
    pub uses_worker: bool,
}

impl Default for CheckSpec {
    fn default() -> CheckSpec {
        CheckSpec {
            asks: Vec::new(),
            every: Span::secs(10),
            timeout: Span::secs(1),
            misses: 3,
            keep: Rate::NEVER,
            holds: SpanRange::millis(0, 0),
            back: SpanRange::millis(0, 0),
            uses_worker: false,
        }
    }
}

impl CheckSpec {
    /// Returns the time without a health report after which an instance is taken out of rotation.
    pub fn within(&self) -> Span {
        if self.is_absent() {
            return Span::secs(365 * 24 * 3_600);
        }
        Span(self.every.0 * u64::from(self.misses)) + self.timeout
    }

    /// Returns whether the check sends a real request to its instance.
    pub(crate) fn sends_request(&self) -> bool {
        self.asks.last().is_some_and(|name| name == REQUEST)
    }

    pub(crate) fn dependencies(&self) -> &[String] {
        &self.asks[..self.asks.len() - usize::from(self.sends_request())]
    }

    pub(crate) fn clear_dependencies(&mut self) {
        self.asks.drain(..self.dependencies().len());
    }

    pub(crate) fn add_request(&mut self) {
        if !self.sends_request() {
            self.asks.push(REQUEST.to_owned());
        }
    }

    /// Stands for `health_check: None`, because the released field cannot become an `Option`.
    fn absent() -> CheckSpec {
        CheckSpec { misses: 0, timeout: Span::ZERO, ..CheckSpec::default() }
    }

    pub(crate) fn is_absent(&self) -> bool {
        self.misses == 0 && *self == CheckSpec::absent()
    }

    pub(super) fn read<'de, D: serde::Deserializer<'de>>(
        deserializer: D,
    ) -> Result<CheckSpec, D::Error> {
        Ok(Option::deserialize(deserializer)?.unwrap_or_else(CheckSpec::absent))
    }

    pub(super) fn write<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        (!self.is_absent()).then_some(self).serialize(serializer)
    }
}

/// A health check as a file has it.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields, default, rename = "Check")]
struct CheckFields {
    #[serde(rename(deserialize = "depends_on"), alias = "asks")]
    asks: Vec<String>,
    #[serde(rename(deserialize = "interval"), alias = "every")]
    every: Span,
    timeout: Span,
    #[serde(rename(deserialize = "failure_threshold"), alias = "misses")]
    misses: u16,
    #[serde(rename(deserialize = "panic_threshold"), alias = "keep")]
    keep: Rate,
    #[serde(rename(deserialize = "withdraw_delay"), alias = "holds")]
    holds: SpanRange,
    #[serde(rename(deserialize = "restore_delay"), alias = "back")]
    back: SpanRange,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    uses_worker: bool,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    sends_request: bool,
}

impl Default for CheckFields {
    fn default() -> CheckFields {
        CheckSpec::default().into()
    }
}

impl From<CheckSpec> for CheckFields {
    fn from(check: CheckSpec) -> CheckFields {
        let asks = check.dependencies().to_vec();
        let sends_request = check.sends_request();
        let CheckSpec { every, timeout, misses, keep, holds, back, uses_worker, .. } = check;
        CheckFields { asks, every, timeout, misses, keep, holds, back, uses_worker, sends_request }
    }
}

impl From<CheckFields> for CheckSpec {
    fn from(fields: CheckFields) -> CheckSpec {
        let CheckFields { asks, every, timeout, misses, keep, holds, back, uses_worker, .. } =
            fields;
        let mut check = CheckSpec { asks, every, timeout, misses, keep, holds, back, uses_worker };
        if fields.sends_request {
            check.add_request();
        }
        check
    }
}
