//! The mapping between simulated time and screen columns.

use crate::lab::Session;
use crate::sim::{Instant, Span};

/// The lengths of an axis, in seconds. It grows in steps, so that its marks seldom move.
const LENGTHS: [u64; 13] = [5, 8, 10, 15, 20, 30, 40, 60, 120, 300, 600, 1_800, 3_600];
/// A run is shown whole up to this length. A longer one is shown from its latest fault on.
const WHOLE_MAX: Span = Span::secs(60);
/// The distances between labelled times, in seconds.
const TICKS: [u64; 11] = [1, 2, 5, 10, 20, 30, 60, 120, 300, 600, 1_200];

/// The period of simulated time shown, and its width in columns.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Axis {
    pub from: Instant,
    duration: Span,
    width: u16,
}

impl Axis {
    pub fn for_session(session: &Session, width: u16) -> Axis {
        let clock = session.clock();
        let end = session.frontier().at.max(clock);
        let latest = session.faults().iter().map(|(fault, _)| fault.at).max().unwrap_or(clock);
        // The margin leaves room for the axis to scroll in steps of a fifth.
        let wanted = (end.since(latest).0 * 4 / 3).max(WHOLE_MAX.0).min(end.0);
        let length = LENGTHS.into_iter().map(Span::secs).find(|length| length.0 >= wanted);
        let duration = length.unwrap_or(Span(wanted));
        let from = end.0.saturating_sub(duration.0).next_multiple_of(duration.0 / 5);
        Axis { from: Instant(from), duration, width }
    }

    /// Returns the zero-based column of an instant, or `None` if it is outside the axis.
    pub fn column(self, at: Instant) -> Option<u16> {
        let past = at.0.checked_sub(self.from.0).filter(|past| *past <= self.duration.0)?;
        let column = past * u64::from(self.width) / self.duration.0;
        Some((column as u16).min(self.width.checked_sub(1)?))
    }

    /// Returns the instant at which a column begins.
    pub fn instant(self, column: u16) -> Instant {
        self.from + Span((self.duration.0 * u64::from(column)).div_ceil(self.width.max(1).into()))
    }

    /// Lists round times that are at least `gap` columns apart, and returns their distance too.
    pub fn ticks(self, gap: u16) -> (Span, impl Iterator<Item = Instant>) {
        let least = self.instant(gap).since(self.from);
        let step =
            TICKS.into_iter().map(Span::secs).find(|step| *step >= least).unwrap_or(self.duration);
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
