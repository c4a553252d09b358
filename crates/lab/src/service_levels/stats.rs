//! Counts and latency percentiles of a set of requests.

use faultlab_sim::{Rate, Span};

use super::{Request, State};

/// The outcomes of a set of requests.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Stats {
    /// Number of requests with a known outcome: those that succeeded, failed, or have waited so
    /// long that they count as failed.
    pub requests: u64,
    /// Requests that got a response, complete or partial.
    pub succeeded: u64,
    pub partial: u64,
    /// Number of unanswered requests that have waited much longer than any answered request took.
    /// They count as failed.
    pub overdue: u64,
    /// Number of in-flight requests that may yet succeed. They are not counted in `requests`.
    pub pending: u64,
    /// The median latency of the responses.
    pub p50: Option<Span>,
    pub p99: Option<Span>,
}

impl Stats {
    pub(super) fn of<'a>(requests: impl Iterator<Item = &'a Request>) -> Stats {
        let mut stats = Stats::default();
        let mut latencies = Vec::new();
        for request in requests {
            match request.state {
                State::Pending => {
                    stats.pending += 1;
                    continue;
                }
                State::Partial => stats.partial += 1,
                State::Overdue => stats.overdue += 1,
                State::Complete | State::Failed => {}
            }
            stats.requests += 1;
            if request.is_success() {
                latencies.push(request.latency);
            }
        }

        stats.succeeded = latencies.len() as u64;
        stats.p50 = percentile(&mut latencies, 50);
        stats.p99 = percentile(&mut latencies, 99);
        stats
    }

    pub const fn started(&self) -> u64 {
        self.requests + self.pending
    }

    /// Returns the number of requests that failed, including those that have waited so long that
    /// they count as failed.
    pub const fn failed(&self) -> u64 {
        self.requests - self.succeeded
    }

    /// Returns the fraction of requests that got a response, rounded down.
    pub fn success_rate(&self) -> Option<Rate> {
        self.fraction(self.succeeded)
    }

    /// Returns the fraction of requests that got a complete response, rounded down.
    pub fn complete_rate(&self) -> Option<Rate> {
        self.fraction(self.succeeded - self.partial)
    }

    fn fraction(&self, count: u64) -> Option<Rate> {
        (count * 1_000_000).checked_div(self.requests).map(|ppm| Rate::ppm(ppm as u32))
    }
}

/// Returns a percentile of `values` by the nearest-rank method. The slice is reordered as a side
/// effect.
pub fn percentile(values: &mut [Span], percent: usize) -> Option<Span> {
    let rank = (values.len() * percent).div_ceil(100).checked_sub(1)?;
    let (_, value, _) = values.select_nth_unstable(rank);
    Some(*value)
}
