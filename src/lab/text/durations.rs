//! Formats durations and instants. Rounding never makes a time that exceeds a limit look equal to
//! that limit.
//!
//! `Span` and `Instant` both count microseconds.

use crate::oracles::finding::{format_exact, format_with_slo};
pub(crate) use crate::sim::event_and_timer_text::format_duration;
use crate::sim::{Instant, Span};

/// Formats an elapsed time against its limit: `42 of 250 ms`.
pub fn of(elapsed: Span, limit: Span) -> String {
    // If both times are from 1 ms to under 1 s, write their common unit only once.
    let is_in_millis = |span: Span| (1_000..1_000_000).contains(&span.0);
    if is_in_millis(elapsed) && is_in_millis(limit) {
        return format!("{} of {}", elapsed.0 / 1_000, format_exact(limit));
    }
    format!("{} of {}", format_duration(elapsed), format_exact(limit))
}

/// Formats the time that a request has taken against its SLO: `42 of 250 ms`, or
/// `261 ms (SLO 250 ms)` once it is over.
pub fn waits(waited: Span, limit: Span) -> String {
    if waited <= limit {
        return of(waited, limit);
    }
    format_with_slo(waited, limit)
}

/// Formats an instant in seconds: `0.286 s`.
pub fn instant(at: Instant) -> String {
    format!("{}.{:03} s", at.0 / 1_000_000, at.0 / 1_000 % 1_000)
}

/// Formats the time elapsed since `at`: `12 ms ago`, or `just now`.
pub fn ago(now: Instant, at: Instant) -> String {
    let elapsed = now.since(at);
    if elapsed < Span::millis(1) {
        "just now".to_owned()
    } else {
        format!("{} ago", format_duration(elapsed))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shared_unit_is_written_once() {
        assert_eq!(of(Span::millis(42), Span::millis(250)), "42 of 250 ms");
        assert_eq!(of(Span::millis(1_400), Span::millis(250)), "1.4 s of 250 ms");
        assert_eq!(waits(Span::millis(42), Span::millis(250)), "42 of 250 ms");
        assert_eq!(waits(Span::millis(261), Span::millis(250)), "261 ms (SLO 250 ms)");
        assert_eq!(waits(Span::millis(1_400), Span::millis(250)), "1.4 s (SLO 250 ms)");
        assert_eq!(waits(Span::millis(83), Span::secs(2)), "83 ms of 2 s");
    }

    #[test]
    fn a_time_over_its_bound_never_looks_equal_to_it() {
        assert_eq!(waits(Span(250_400), Span::millis(250)), "250.4 ms (SLO 250 ms)");
        assert_eq!(waits(Span(250_001), Span::millis(250)), "250.001 ms (SLO 250 ms)");
        assert_eq!(waits(Span(1_290_000), Span::millis(1_250)), "1.29 s (SLO 1.25 s)");
        assert_eq!(ago(Instant(7), Instant(7)), "just now");
    }

    #[test]
    fn spans_are_rounded_for_display() {
        let written =
            [(900, "900 us"), (12_345, "12 ms"), (2_049_000, "2.0 s"), (61_000_000, "61 s")];
        for (us, text) in written {
            assert_eq!(format_duration(Span(us)), text);
        }
    }
}
