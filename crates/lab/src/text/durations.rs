//! Formats durations and instants.
//!
//! `Span` and `Instant` both count microseconds.

use faultlab_sim::event_and_timer_text::format_duration;
use faultlab_sim::{Instant, Span};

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
    use faultlab_protocols::oracles::finding::format_over_bound;

    use super::*;

    #[test]
    fn a_time_over_its_bound_never_looks_equal_to_it() {
        let over = |us, bound_ms| format_over_bound(Span(us), Span::millis(bound_ms));
        assert_eq!(over(250_400, 250), "250.4 ms");
        assert_eq!(over(250_001, 250), "250.001 ms");
        assert_eq!(over(1_290_000, 1_250), "1.29 s");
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
