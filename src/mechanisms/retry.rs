//! Retry policies: the delay between attempts and the limits on their number.
//!
//! Four client switches control them: `retry` enables retries, `backoff` doubles the delay,
//! `jitter` randomizes it, and `retry_budget` limits retries to a fraction of all requests.

use std::ops::RangeInclusive;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::sim::{CallFailure, Rate, Span};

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

impl RetrySpec {
    /// Returns the maximum number of attempts, including the first.
    pub const fn attempts(self) -> u16 {
        match self {
            RetrySpec::Never => 1,
            RetrySpec::Fixed { attempts, .. } | RetrySpec::Exponential { attempts, .. } => attempts,
        }
    }

    /// Returns the nominal delay before the first retry.
    pub const fn first(self) -> Span {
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
pub const RESERVE_TRIES: u32 = 10;

/// A client's retry policy: its configuration, the features that are enabled, and its retry budget.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Retry {
    spec: RetrySpec,
    /// Whether retries are enabled.
    pub on: bool,
    /// Whether the delay doubles after each retry.
    pub backs_off: bool,
    /// Whether the delay is randomized.
    pub jitters: bool,
    /// The budget that limits retries.
    pub budget: Budget,
    pub(crate) limits: Arc<RetryLimits>,
}

/// A token bucket that limits retries to a fraction of all requests.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Budget {
    /// Whether the budget is enforced.
    pub on: bool,
    /// Tokens that each new request adds to the retry budget.
    tokens_per_request: u32,
    tokens: u32,
}

/// The reason why a request may not be retried.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NoMore {
    /// The attempt limit was reached, or retries are disabled.
    Attempts,
    /// The retry budget is exhausted.
    Budget,
}

impl Retry {
    /// Creates a retry policy whose retry budget allows `percent` retries per 100 requests.
    pub fn new(spec: RetrySpec, percent: u8, (on, budgeted): (bool, bool)) -> Retry {
        let exponential = matches!(spec, RetrySpec::Exponential { .. });
        let jitters = matches!(spec, RetrySpec::Exponential { jitter: Jitter::Full, .. });
        Retry {
            spec,
            on,
            backs_off: exponential,
            jitters,
            budget: Budget {
                on: budgeted,
                tokens_per_request: u32::from(percent) * (TOKENS_PER_RETRY / 100),
                tokens: TOKENS_PER_RETRY * RESERVE_TRIES,
            },
            limits: Arc::default(),
        }
    }

    /// Creates the retry policy of a call between services.
    pub(crate) fn with_limits(spec: RetrySpec, budget: Option<Rate>, limits: RetryLimits) -> Retry {
        let mut retry =
            Retry { limits: Arc::new(limits), ..Retry::new(spec, 0, (true, budget.is_some())) };
        retry.budget.tokens_per_request = budget.map_or(0, Rate::as_ppm);
        retry
    }

    /// Decides whether to retry a service call that failed with `why` after `tried` attempts, and
    /// returns the range of the retry delay if so. `left` is the time until the call's deadline.
    pub(crate) fn retry_delay(
        &mut self,
        tried: u16,
        why: CallFailure,
        left: Option<Span>,
    ) -> Option<RangeInclusive<Span>> {
        let kind = match why {
            CallFailure::Timeout | CallFailure::PoolTimeout => Some(RetryOn::Timeout),
            CallFailure::Refused | CallFailure::ConnectionLimit | CallFailure::NoInstance => {
                Some(RetryOn::Refused)
            }
            CallFailure::Overloaded => Some(RetryOn::Overloaded),
            CallFailure::Error => Some(RetryOn::Error),
            CallFailure::BreakerOpen | CallFailure::Deadline => None,
        };
        let is_listed = |on: &Vec<RetryOn>| kind.is_some_and(|kind| on.contains(&kind));
        if left == Some(Span::ZERO) || !self.limits.retry_on.as_ref().is_none_or(is_listed) {
            return None;
        }
        let delay = self.again(tried).ok()?;
        let longest = [self.limits.max_delay, left].into_iter().flatten().min();
        let capped = |delay: Span| longest.map_or(delay, |longest| delay.min(longest));
        Some(capped(*delay.start())..=capped(*delay.end()))
    }

    /// Charges the retry budget for one extra attempt. Returns `false` if the budget is exhausted.
    pub(crate) fn spend_budget(&mut self) -> bool {
        let left =
            self.budget.tokens.checked_sub(if self.budget.on { TOKENS_PER_RETRY } else { 0 });
        left.inspect(|left| self.budget.tokens = *left).is_some()
    }

    /// Records a new request, which adds tokens to the budget.
    pub fn called(&mut self) {
        let full = TOKENS_PER_RETRY * RESERVE_TRIES;
        self.budget.tokens = (self.budget.tokens + self.budget.tokens_per_request).min(full);
    }

    /// Charges the budget for a retry after `tried` attempts, and returns the range from which to
    /// pick its delay.
    ///
    /// # Errors
    /// Fails if retries are disabled, the attempt limit is reached, or the budget is exhausted.
    pub fn again(&mut self, tried: u16) -> Result<RangeInclusive<Span>, NoMore> {
        if !self.on || tried >= self.spec.attempts() {
            return Err(NoMore::Attempts);
        }
        if !self.spend_budget() {
            return Err(NoMore::Budget);
        }
        let doublings = u32::from(tried.saturating_sub(1)).min(DOUBLINGS_MAX);
        let wait = Span(self.spec.first().0 << if self.backs_off { doublings } else { 0 });
        Ok(if self.jitters { Span::ZERO..=wait } else { wait..=wait })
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
