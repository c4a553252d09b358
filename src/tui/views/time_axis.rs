//! The mapping between simulated time and screen columns.
//!
//! An axis starts at time zero while the run is short. In a long run it covers the last minute or,
//! if that is longer, the time since the latest fault. Its length and its start both change in
//! steps, so that the marks on it stay in place from one frame to the next.

use faultlab_lab::Session;
use faultlab_sim::{Instant, Span};

/// The possible lengths of an axis, in seconds. It grows in steps, so that its marks seldom move.
const LENGTHS: [u64; 13] = [5, 8, 10, 15, 20, 30, 40, 60, 120, 300, 600, 1_800, 3_600];
/// A run is shown whole up to this length. A longer one is shown from its latest fault on.
const WHOLE_MAX: Span = Span::secs(60);
/// The possible distances between labelled times, in seconds.
const TICKS: [u64; 11] = [1, 2, 5, 10, 20, 30, 60, 120, 300, 600, 1_200];

/// The period of simulated time shown, and its width in columns.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Axis {
    pub from: Instant,
    duration: Span,
    width: u16,
}

impl Axis {
    /// Returns an axis of `width` columns that includes the furthest time simulated.
    pub(crate) fn for_session(session: &Session, width: u16) -> Axis {
        let now = session.clock();
        // The frontier is the furthest point simulated. The clock is behind it after a rewind.
        let end = session.frontier().at.max(now);
        let latest_fault = session.faults().iter().map(|(fault, _)| fault.at).max().unwrap_or(now);

        // The axis scrolls in steps of a fifth of its length, so up to a fifth of it lies after
        // `end`. Add a third to the time since the fault, so that the fault still fits in the rest.
        let since_fault = end.since(latest_fault).0 * 4 / 3;
        let needed = Span(since_fault.max(WHOLE_MAX.0).min(end.0));
        let duration =
            LENGTHS.into_iter().map(Span::secs).find(|length| *length >= needed).unwrap_or(needed);

        // Start at the earliest multiple of the step from which the axis still reaches `end`.
        let scroll_step = duration.0 / 5;
        let from = end.0.saturating_sub(duration.0).next_multiple_of(scroll_step);
        Axis { from: Instant(from), duration, width }
    }

    /// Returns the zero-based column of an instant, or `None` if it is outside the axis.
    pub(crate) fn column(self, at: Instant) -> Option<u16> {
        let offset = at.0.checked_sub(self.from.0)?;
        if offset > self.duration.0 {
            return None;
        }
        let column = offset * u64::from(self.width) / self.duration.0;
        let last_column = self.width.checked_sub(1)?;
        Some((column as u16).min(last_column))
    }

    /// Returns the instant at which a column begins.
    pub(crate) fn instant(self, column: u16) -> Instant {
        self.from + Span((self.duration.0 * u64::from(column)).div_ceil(self.width.max(1).into()))
    }

    /// Returns a round step that spans at least `gap` columns, and its multiples on the axis.
    pub(crate) fn ticks(self, gap: u16) -> (Span, impl Iterator<Item = Instant>) {
        let step_min = self.instant(gap).since(self.from);
        let step = TICKS
            .into_iter()
            .map(Span::secs)
            .find(|step| *step >= step_min)
            .unwrap_or(self.duration);
        let times = self.from.0.next_multiple_of(step.0)..self.from.0 + self.duration.0;
        (step, times.step_by(step.0 as usize).map(Instant))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn column_and_instant_round_trip() {
        let axis = Axis { from: Instant(5_000_000), duration: Span::secs(10), width: 80 };
        for column in 0..80 {
            assert_eq!(axis.column(axis.instant(column)), Some(column));
        }
        assert_eq!(axis.column(Instant(4_999_999)), None);
        assert_eq!(axis.column(Instant(15_000_001)), None);
    }
}
