//! The scenario file settings of a service's health check.
//!
//! `CheckSpec` is public and released, so its fields cannot change. Two later settings are
//! therefore encoded in the existing fields:
//!
//! - `sends_request: true` is a marker at the end of the list of dependencies.
//! - `health_check: None` is a check whose failure threshold and timeout are zero.
//!
//! `CheckFields` is the form that files use, and converts to and from `CheckSpec`.
//!
//! An instance that passes its check sends a health report to its callers. They send requests only
//! to the instances whose reports keep arriving, which are said to be *in rotation*.

use serde::{Deserialize, Serialize};

use crate::sim::{Rate, Span, SpanRange};

/// The entry of `CheckSpec::asks` that encodes `sends_request: true`. No service can have this
/// name.
const REQUEST_MARKER: &str = "<request>";
/// A year, which is longer than any run. Without a health check, an instance is never taken out of
/// rotation for its silence.
const LONGER_THAN_ANY_RUN: Span = Span::secs(365 * 24 * 3_600);

/// The configuration of a health check. An instance that fails it is taken out of rotation.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(from = "CheckFields", into = "CheckFields")]
pub struct CheckSpec {
    /// Dependencies that must respond for the check to pass. If empty, the check fails only when
    /// the instance is not running. A last entry of `"<request>"` encodes `sends_request: true`.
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
            return LONGER_THAN_ANY_RUN;
        }
        Span(self.every.0 * u64::from(self.misses)) + self.timeout
    }

    /// Returns whether the check sends a real request to its instance.
    pub(crate) fn sends_request(&self) -> bool {
        self.asks.last().is_some_and(|name| name == REQUEST_MARKER)
    }

    /// Returns the names of the dependencies that must respond for the check to pass.
    pub(crate) fn dependencies(&self) -> &[String] {
        if self.sends_request() { &self.asks[..self.asks.len() - 1] } else { &self.asks }
    }

    /// Removes the dependencies, but keeps the marker for `sends_request`.
    pub(crate) fn clear_dependencies(&mut self) {
        self.asks.drain(..self.dependencies().len());
    }

    /// Turns `sends_request` on.
    pub(crate) fn enable_sends_request(&mut self) {
        if !self.sends_request() {
            self.asks.push(REQUEST_MARKER.to_owned());
        }
    }

    /// Returns the value that encodes `health_check: None`.
    fn absent() -> CheckSpec {
        CheckSpec { misses: 0, timeout: Span::ZERO, ..CheckSpec::default() }
    }

    pub(crate) fn is_absent(&self) -> bool {
        self.misses == 0 && *self == CheckSpec::absent()
    }

    /// Deserialises a health check or `None`.
    pub(super) fn read<'de, D: serde::Deserializer<'de>>(
        deserializer: D,
    ) -> Result<CheckSpec, D::Error> {
        Ok(Option::deserialize(deserializer)?.unwrap_or_else(CheckSpec::absent))
    }

    /// Serialises a health check, or `None` if it is absent.
    pub(super) fn write<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let check = if self.is_absent() { None } else { Some(self) };
        check.serialize(serializer)
    }
}

/// The form of a health check in a scenario file. A renamed field is read under either name, but
/// written under its former one, because replays store a hash of the written text.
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
            check.enable_sends_request();
        }
        check
    }
}
