//! The two to four events that decide how a protocol fares under a fault.
//!
//! Each of the `readers` looks for one `Pattern` in the trace of a run that has gone ahead. It
//! returns nothing unless every event is there. `following` then plans shots around the events,
//! `wording` words them, and `verdict` judges the outcome.

mod fact;
mod readers;
mod trace;
mod verdict;
pub(crate) mod wording;

pub(crate) use fact::{Fact, KeyEvent};
pub(crate) use readers::Pattern;
pub(crate) use verdict::{Outcome, Verdict};

use super::Session;
use super::text::fault_descriptions::lasts;
use super::tour::{Experiment, Tour};
use crate::sim::{FaultId, Instant, Span};
use trace::Trace;

/// The time in which requests reach their deadline, and a stall is known to be one.
pub(crate) const VERDICT_PERIOD: Span = Span::secs(3);
/// The time that a restarted node has to catch up.
pub(crate) const CATCH_UP: Span = Span::secs(1);

#[derive(Clone, Debug)]
pub(crate) struct Walkthrough {
    /// The experiment whose pattern was found. The fault may be another.
    pub experiment: &'static Experiment,
    pub events: Vec<KeyEvent>,
    pub verdict_at: Instant,
    pub is_unsafe: bool,
}

impl Walkthrough {
    /// Reads what `fault` has led to in `session`.
    pub fn find(session: &Session, fault: FaultId) -> Option<Walkthrough> {
        let (tour, trace) = (Tour::of(session)?, Trace::of(session, fault)?);
        // How the protocol copes at first would mislead if a violation follows.
        let coping = trace.violations().next().is_none().then_some(&tour.within);
        let (experiment, mut events) = std::iter::once(&tour.beyond)
            .chain(coping)
            .filter(|it| it.pattern.follows(&trace.fault.fault.spec))
            .find_map(|it| Some((it, it.pattern.read(&trace)?)))?;
        // Each event needs some simulated time in which it is the latest.
        let mut last = trace.fault.onset;
        for event in &mut events {
            event.at = event.at.max(last + Span(session.hop().0 / 10));
            last = event.at;
        }
        let violation = verdict::violation(session, tour, &trace.fault);
        let recovered = lasts(&trace.fault.fault.spec).map(|it| trace.fault.onset + it + CATCH_UP);
        let settled = recovered.unwrap_or(last).max(trace.fault.fault.at + VERDICT_PERIOD);
        let verdict_at = violation.map_or(settled, |it| it.at).max(last);
        Some(Walkthrough { experiment, events, verdict_at, is_unsafe: violation.is_some() })
    }

    /// Returns for how long after a fault its events are looked for.
    pub fn horizon(session: &Session) -> Span {
        if session.facts().acts_over_seconds { Span::secs(7) } else { Span::millis(3_500) }
    }
}
