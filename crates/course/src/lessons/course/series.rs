//! The request counts of lessons, slides and load charts. They come from the run's request log, as
//! those of the lab and the reports do.

use faultlab_lab::Session;
use faultlab_lab::session::request_log::AttemptEvent;
use faultlab_protocols::oracles::client_harm::Period;
use faultlab_sim::{CallEvent, CallFailure, EventKind, Instant, Record, Span};

use super::format::Series;
use super::picture::Chart;

pub(super) const fn whole_seconds(span: Span) -> u64 {
    span.0 / 1_000_000
}

/// Returns whether a record is of a call that an open circuit breaker has stopped.
fn is_stopped(record: &Record) -> bool {
    matches!(record.what, EventKind::Call(CallEvent::Failed { why: CallFailure::BreakerOpen, .. }))
}

/// Counts the stopped calls of each second in one pass, because only the trace has them.
fn stopped_rates(session: &Session, start: Instant, seconds: u64) -> Vec<u64> {
    let mut rates = vec![0; seconds as usize];
    for record in session.newest_records().take_while(|record| record.at >= start) {
        if is_stopped(record)
            && let Some(rate) = rates.get_mut(whole_seconds(record.at.since(start)) as usize)
        {
            *rate += 1;
        }
    }
    rates
}

impl Series {
    pub(super) const fn name(self) -> &'static str {
        match self {
            Series::Requests => "requests",
            Series::Retries => "retries",
            Series::Served => "served",
            Series::Failed => "failed",
            Series::Slow => "slow",
            Series::Stopped => "stopped",
        }
    }

    /// Returns the count from `since` until now.
    pub(super) fn total(self, session: &Session, since: Instant) -> u64 {
        let log = session.requests();
        let next = session.next_record();
        match self {
            Series::Requests => log.attempts(AttemptEvent::First, since, next) as u64,
            Series::Retries => log.attempts(AttemptEvent::Retry, since, next) as u64,
            Series::Served => log.counts(since, next).served().into(),
            Series::Failed => log.counts(since, next).failed().into(),
            Series::Slow => log.counts(since, next).slow.into(),
            Series::Stopped => {
                let records = session.newest_records().take_while(|record| record.at >= since);
                records.filter(|record| is_stopped(record)).count() as u64
            }
        }
    }

    /// Lists the count in each of the last whole `seconds` of a period, oldest first. The seconds
    /// are counted from `start`, and the list is shorter if fewer have passed.
    pub(super) fn rates(
        self,
        session: &Session,
        (start, end): (Instant, Instant),
        seconds: usize,
    ) -> Vec<u64> {
        let end_second = whole_seconds(end.since(start));
        let first_second = end_second.saturating_sub(seconds as u64);
        if self == Series::Stopped {
            let since = start + Span::secs(first_second);
            return stopped_rates(session, since, end_second - first_second);
        }

        // Each total runs until now, so two neighbours differ by the count of one second.
        let totals: Vec<u64> = (first_second..=end_second)
            .map(|second| self.total(session, start + Span::secs(second)))
            .collect();
        totals.array_windows().map(|[first, second]| first - second).collect()
    }
}

/// Returns the latency of the slowest response from `since` until now.
pub(super) fn slowest(session: &Session, since: Instant) -> Option<Span> {
    let newest_first = session.requests().newest(session.next_record());
    newest_first
        .take_while(|request| request.at >= since)
        .filter(|request| !request.status.is_failed())
        .map(|request| request.latency)
        .max()
}

impl Chart {
    /// Reads the new requests, the retries and the requests served in a period of any run.
    pub fn of_load(session: &Session, Period { start, end }: Period) -> Chart {
        let seconds = whole_seconds(end.since(start)).max(1) as usize;
        let period_so_far = (start, session.clock().min(end));
        let series = [Series::Requests, Series::Retries, Series::Served]
            .map(|series| (series.name(), series.rates(session, period_so_far, seconds)));
        let top = series.iter().flat_map(|(_, rates)| rates).copied().max().unwrap_or(0);
        Chart { window: 1, seconds, top, series: series.into() }
    }

    /// Returns the mean of the last `window` counts of a series, or `None` if it has none yet.
    pub fn latest(&self, counts: &[u64]) -> Option<u64> {
        let recent = counts.rchunks(self.window).next()?;
        Some((recent.iter().sum::<u64>() as f64 / recent.len() as f64).round() as u64)
    }
}

#[cfg(test)]
mod tests {
    use crate::lessons::lint;

    /// Paxos refuses every write after the first, as it is specified to.
    #[test]
    fn a_declined_write_is_not_a_failed_request() {
        let problems = |claim: &str| {
            let text = faultlab_assets::LESSON_TEMPLATE.replacen(
                "steps: [",
                &format!(
                    "steps: [(scenario: Named(\"paxos-steady\"), setup: [], cast: [Clients([Served, Failed])], \
                     beats: [Say(text: \"See [the count]({claim}).\", play: [\"run 2s\"])]),"
                ),
                1,
            );
            lint("mine.ron", &text).into_iter().map(|it| it.message.to_string()).collect::<Vec<_>>()
        };
        assert_eq!(problems("clients.failed = 0"), [""; 0]);
        assert_eq!(problems("clients.failed > 0").len(), 1);
    }
}
