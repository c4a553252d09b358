//! Retry policies: the delay between attempts and the limits on their number.
//!
//! Four client switches control them: `retry` enables retries, `backoff` doubles the delay,
//! `jitter` randomizes it, and `retry_budget` limits retries to a fraction of all requests.
//!
//! Call `called` for each new request, which adds to the budget. After a failure, `again` decides
//! on a retry and returns its delay. Calls in a service graph use `retry_delay` instead, which also
//! applies their `RetryLimits`.

use std::ops::RangeInclusive;
use std::sync::Arc;

use faultlab_sim::{CallFailure, Rate, Span};
use serde::{Deserialize, Serialize};

/// Retry policy configuration.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub enum RetrySpec {
    /// No retries.
    Never,
    /// Retries after a constant delay.
    Fixed {
        /// The delay before each retry.
        wait: Span,
        /// Maximum number of attempts, including the first.
        attempts: u16,
    },
    /// Retries with exponential backoff.
    Exponential {
        /// The delay before the first retry. It doubles for each further one.
        base: Span,
        /// Maximum number of attempts, including the first.
        attempts: u16,
        /// How the delay is randomized.
        #[serde(default)]
        jitter: Jitter,
    },
}

/// The randomization of a retry delay.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Jitter {
    /// A random delay between zero and the nominal delay.
    #[default]
    Full,
    /// No jitter, so clients that failed together retry together.
    Never,
}

/// A kind of failure that may be retried.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum RetryOn {
    /// The attempt timed out, while it waited for a response or for a connection.
    Timeout,
    /// The connection was refused or reset, or there was no instance to connect to.
    Refused,
    /// The callee rejected the request because its queue was full.
    Overloaded,
    /// The callee responded with an error.
    Error,
}

/// The limits on the retries of a call between services.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(crate) struct RetryLimits {
    /// The kinds of failure that are retried, or `None` to retry all kinds.
    pub retry_on: Option<Vec<RetryOn>>,
    /// Upper bound on the delay before a retry.
    pub max_delay: Option<Span>,
    /// Time allowed for all attempts together.
    pub deadline: Option<Span>,
}

impl RetryLimits {
    /// Returns whether `retry_on` allows a retry after this failure.
    fn allows_retry_after(&self, failure: CallFailure) -> bool {
        let Some(retry_on) = &self.retry_on else { return true };
        let kind = match failure {
            CallFailure::Timeout | CallFailure::PoolTimeout => RetryOn::Timeout,
            CallFailure::Refused | CallFailure::ConnectionLimit | CallFailure::NoInstance => {
                RetryOn::Refused
            }
            CallFailure::Overloaded => RetryOn::Overloaded,
            CallFailure::Error => RetryOn::Error,
            CallFailure::BreakerOpen | CallFailure::Deadline => return false,
        };
        retry_on.contains(&kind)
    }
}

impl RetrySpec {
    /// Returns the maximum number of attempts, including the first.
    pub const fn attempts(self) -> u16 {
        match self {
            RetrySpec::Never => 1,
            RetrySpec::Fixed { attempts, .. } | RetrySpec::Exponential { attempts, .. } => attempts,
        }
    }

    /// Returns the nominal delay before the first retry.
    pub(crate) const fn first(self) -> Span {
        match self {
            RetrySpec::Never => Span::ZERO,
            RetrySpec::Fixed { wait, .. } => wait,
            RetrySpec::Exponential { base, .. } => base,
        }
    }
}

/// Maximum number of times that exponential backoff doubles the retry delay. After this many
/// doublings, the delay is far longer than any request deadline.
const DOUBLINGS_MAX: u32 = 16;
/// Cost of one retry, in budget tokens.
const TOKENS_PER_RETRY: u32 = 1_000_000;
/// Capacity of the retry budget, in retries. This reserve lets a few requests be retried after an
/// idle period.
pub(crate) const RESERVE_TRIES: u32 = 10;

/// A client's retry policy: its configuration, the features that are enabled, and its retry budget.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Retry {
    spec: RetrySpec,
    /// Whether retries are enabled.
    pub(crate) on: bool,
    /// Whether the delay doubles after each retry.
    pub(crate) backs_off: bool,
    /// Whether the delay is randomized.
    pub(crate) jitters: bool,
    /// The budget that limits retries.
    pub(crate) budget: Budget,
    pub(crate) limits: Arc<RetryLimits>,
}

/// A token bucket that limits retries to a fraction of all requests.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Budget {
    /// Whether the budget is enforced.
    pub on: bool,
    /// Tokens that each new request adds to the retry budget.
    tokens_per_request: u32,
    tokens: u32,
}

/// The reason why a request may not be retried.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum NoMore {
    /// The attempt limit was reached, or retries are disabled.
    Attempts,
    /// The retry budget is exhausted.
    Budget,
}

impl Retry {
    /// Creates a retry policy whose retry budget allows `percent` retries per 100 requests. The
    /// two flags enable retries and the budget.
    pub(crate) fn new(spec: RetrySpec, percent: u8, (on, has_budget): (bool, bool)) -> Retry {
        let backs_off = matches!(spec, RetrySpec::Exponential { .. });
        let jitters = matches!(spec, RetrySpec::Exponential { jitter: Jitter::Full, .. });
        Retry {
            spec,
            on,
            backs_off,
            jitters,
            budget: Budget {
                on: has_budget,
                tokens_per_request: u32::from(percent) * (TOKENS_PER_RETRY / 100),
                tokens: TOKENS_PER_RETRY * RESERVE_TRIES,
            },
            limits: Arc::default(),
        }
    }

    /// Creates the retry policy of a call between services.
    pub(crate) fn with_limits(spec: RetrySpec, budget: Option<Rate>, limits: RetryLimits) -> Retry {
        let is_enabled = true;
        let mut retry = Retry::new(spec, 0, (is_enabled, budget.is_some()));
        // A retry costs a million tokens, so a request earns the budget in parts per million.
        retry.budget.tokens_per_request = budget.map_or(0, Rate::as_ppm);
        retry.limits = Arc::new(limits);
        retry
    }

    /// Decides whether to retry a service call that failed with `why` after this many attempts. If
    /// so, charges the budget and returns the range of the retry delay. `time_left` is the time
    /// until the call's deadline.
    pub(crate) fn retry_delay(
        &mut self,
        attempts: u16,
        why: CallFailure,
        time_left: Option<Span>,
    ) -> Option<RangeInclusive<Span>> {
        if time_left == Some(Span::ZERO) || !self.limits.allows_retry_after(why) {
            return None;
        }
        let delay = self.again(attempts).ok()?;
        // Cap both ends of the range at the maximum delay and at the time left, if either is set.
        match [self.limits.max_delay, time_left].into_iter().flatten().min() {
            Some(cap) => Some(cap.min(*delay.start())..=cap.min(*delay.end())),
            None => Some(delay),
        }
    }

    /// Charges the retry budget for one extra attempt. Returns `false` if the budget is exhausted.
    pub(crate) fn spend_budget(&mut self) -> bool {
        if !self.budget.on {
            return true;
        }
        if self.budget.tokens < TOKENS_PER_RETRY {
            return false;
        }
        self.budget.tokens -= TOKENS_PER_RETRY;
        true
    }

    /// Records a new request, which adds tokens to the budget.
    pub(crate) fn called(&mut self) {
        let capacity = TOKENS_PER_RETRY * RESERVE_TRIES;
        self.budget.tokens = (self.budget.tokens + self.budget.tokens_per_request).min(capacity);
    }

    /// Charges the budget for a retry after this many attempts, and returns the range from which to
    /// pick its delay.
    ///
    /// # Errors
    /// Fails if retries are disabled, the attempt limit is reached, or the budget is exhausted.
    pub(crate) fn again(&mut self, attempts: u16) -> Result<RangeInclusive<Span>, NoMore> {
        if !self.on || attempts >= self.spec.attempts() {
            return Err(NoMore::Attempts);
        }
        if !self.spend_budget() {
            return Err(NoMore::Budget);
        }

        let mut delay = self.spec.first();
        if self.backs_off {
            // The first retry follows one attempt, and has the base delay.
            let doublings = u32::from(attempts.saturating_sub(1)).min(DOUBLINGS_MAX);
            delay = Span(delay.0 << doublings);
        }
        Ok(if self.jitters { Span::ZERO..=delay } else { delay..=delay })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SPEC: RetrySpec =
        RetrySpec::Exponential { base: Span::millis(50), attempts: 100, jitter: Jitter::Full };

    #[test]
    fn delays_follow_the_backoff_and_jitter_switches() {
        let mut retry = Retry::new(SPEC, 10, (true, false));
        assert_eq!(retry.again(3), Ok(Span::ZERO..=Span::millis(200)));
        retry.jitters = false;
        assert_eq!(retry.again(3), Ok(Span::millis(200)..=Span::millis(200)));
        retry.backs_off = false;
        assert_eq!(retry.again(3), Ok(Span::millis(50)..=Span::millis(50)));
        assert_eq!(retry.again(100), Err(NoMore::Attempts));
        retry.on = false;
        assert_eq!(retry.again(1), Err(NoMore::Attempts));
    }

    #[test]
    fn budget_allows_ten_percent_retries_plus_a_reserve() {
        let mut retry = Retry::new(SPEC, 10, (true, true));
        let tries = (0..1_000).filter(|_| {
            retry.called();
            retry.again(1).is_ok()
        });
        // At 10%, 1,000 requests would earn 100 retries. The budget starts full, so the first
        // request earns nothing and only 99 are earned. The initial reserve comes on top of those.
        assert_eq!(tries.count(), 99 + RESERVE_TRIES as usize);
        assert_eq!(retry.again(1), Err(NoMore::Budget));
    }
}
