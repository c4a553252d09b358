//! The walkthrough of a fault or a repair: the two to four events that decide it, and a verdict.
//!
//! The `readers` look for events in the trace of a run that has gone ahead: first for the `Pattern`
//! of one of the protocol's experiments, and then for those of the fault's class. A reader returns
//! nothing unless its events are there. `shots` then plans shots around the events, `verdict`
//! judges the outcome, and `wording` words both. A walkthrough without events still has a verdict.
//! Nothing is told of a fault because of its type: events and containments need their `Evidence`.
//!
//! For the explanation, `link` places each event in the chain from fault to failure, and `containment`
//! says what stopped it. For a comparison, `moment` and `measure` read the same point in both runs.
//! For the picture, `citation` has what the sentence about a violation names.

mod assumption;
mod citation;
mod containment;
pub(crate) mod fact;
mod link;
mod maxim;
mod measure;
mod moment;
mod readers;
mod requests;
mod trace;
mod verdict;
pub(crate) mod wording;

pub(crate) use assumption::{Assumed, Assumption};
pub(crate) use citation::{Citation, Served};
pub(crate) use containment::{Containment, Mechanism};
pub(crate) use fact::{Fact, KeyEvent};
pub(crate) use link::Link;
pub(crate) use maxim::Maxim;
pub(crate) use measure::{Measure, Reading};
pub(crate) use moment::Moment;
pub(crate) use readers::Pattern;
pub(crate) use verdict::{Outcome, Verdict};

use crate::faults::{self, FaultSpec};
use crate::lab::Session;
pub(crate) use crate::lab::assessment::Occasion;
use crate::lab::assessment::{FaultEffect, TOLERATED_AFTER};
use crate::lab::text::fault_descriptions::lasts;
use crate::narration::lab_experiments::{LabExperiment, Tour};
use crate::oracles::Finding;
use crate::sim::{Instant, Span};
use trace::Trace;

/// The time in which requests reach their deadline, and a stall is known to be one.
pub(crate) const VERDICT_PERIOD: Span = Span::secs(3);
/// The same in gossip and failure detectors, whose rounds take a second.
pub(crate) const SLOW_VERDICT_PERIOD: Span = Span::secs(15);
/// The time that a restarted node has to catch up.
pub(crate) const CATCH_UP: Span = Span::secs(1);
/// A leak is judged this long before it ends in a crash, which is no longer a gray failure.
const LEAK_MARGIN: Span = Span::millis(500);

#[derive(Clone, Debug)]
pub(crate) struct Walkthrough {
    pub occasion: Occasion,
    /// The experiment whose pattern was found, if any. The fault may be another.
    pub lab_experiment: Option<&'static LabExperiment>,
    pub events: Vec<KeyEvent>,
    pub verdict_at: Instant,
    /// Whether the events lead to a violation.
    pub is_unsafe: bool,
}

impl Occasion {
    /// Returns the time up to which events are looked for.
    pub fn horizon(&self, session: &Session) -> Instant {
        let is_slow = session.facts().acts_over_seconds;
        let usual = if is_slow { Span::secs(7) } else { Span::millis(3_500) };
        self.at + usual.max(self.course())
    }

    /// Returns the time that the fault itself needs to run its course.
    fn course(&self) -> Span {
        match self.fault.spec {
            _ if self.is_repair => Span::ZERO,
            FaultSpec::Leak { latent, gray, .. } => {
                Span((latent + gray).0.saturating_sub(LEAK_MARGIN.0))
            }
            ref spec => lasts(spec).map_or(Span::ZERO, |downtime| downtime + CATCH_UP),
        }
    }
}

impl Walkthrough {
    /// Creates a walkthrough that has only a verdict.
    pub fn without_events(session: &Session, occasion: Occasion) -> Walkthrough {
        let is_slow = session.facts().acts_over_seconds;
        let period = if is_slow { SLOW_VERDICT_PERIOD } else { VERDICT_PERIOD };
        let verdict_at = occasion.at + period.max(occasion.course());
        Walkthrough {
            occasion,
            lab_experiment: None,
            events: Vec::new(),
            verdict_at,
            is_unsafe: false,
        }
    }

    /// Reads what the occasion has led to in `session`, which has gone ahead to its horizon.
    pub fn find(session: &Session, occasion: Occasion) -> Walkthrough {
        let mut walkthrough = Walkthrough::without_events(session, occasion);
        if walkthrough.occasion.is_repair {
            walkthrough.read_repair(session);
        } else if let Some(tour) = Tour::of(session)
            && let Some(trace) = Trace::of(session, walkthrough.occasion.fault.id)
        {
            walkthrough.read_fault(tour, &trace);
        }
        walkthrough
    }

    /// Returns the violation with which the events end, if they end with one.
    pub fn last_violation(&self) -> Option<&Finding> {
        match &self.events.last()?.fact {
            Fact::Violates(finding) => Some(finding),
            _ => None,
        }
    }

    fn read_repair(&mut self, session: &Session) {
        let fault = self.occasion.fault.id;
        if let Some((record, at)) = session.fault_history(fault).healed
            && let Some(trace) = Trace::of(session, fault)
            && let Some(events) = readers::after_repair(&trace, record)
        {
            self.schedule(events, at, session.hop());
        }
    }

    fn read_fault(&mut self, tour: &'static Tour, trace: &Trace<'_>) {
        let fault = &trace.fault;
        if fault.activated.is_none() {
            self.verdict_at = self.occasion.at + TOLERATED_AFTER + trace.session.hop();
            return;
        }
        let violation = verdict::violation(trace.session, tour, fault);
        let events = if let Some((lab_experiment, events)) = read_lab_experiment(tour, trace) {
            self.lab_experiment = Some(lab_experiment);
            // Its events settle the matter, even in a protocol that acts over seconds.
            self.verdict_at = self.occasion.at + VERDICT_PERIOD;
            events
        } else {
            readers::of_class(trace, violation).unwrap_or_default()
        };
        // Gossip is costly to simulate, and shows the harm of these faults as soon as other protocols.
        if !trace.cluster.only_detects
            && matches!(fault.effect, FaultEffect::NodesDown | FaultEffect::ExtraLoad)
        {
            self.verdict_at = self.occasion.at + VERDICT_PERIOD;
        }
        let settled = self.verdict_at.max(fault.onset + self.occasion.course());
        self.verdict_at = violation.map_or(settled, |violation| violation.at);
        self.is_unsafe = violation.is_some() && !events.is_empty();
        self.schedule(events, fault.onset, trace.session.hop());
    }

    /// Gives each event some simulated time in which it is the latest.
    fn schedule(&mut self, mut events: Vec<KeyEvent>, start: Instant, hop: Span) {
        let mut last = start;
        for event in &mut events {
            event.at = event.at.max(last + Span(hop.0 / 10));
            last = event.at;
        }
        self.verdict_at = self.verdict_at.max(last);
        self.events = events;
    }
}

/// Looks for the events of the protocol's own experiments.
fn read_lab_experiment(
    tour: &'static Tour,
    trace: &Trace<'_>,
) -> Option<(&'static LabExperiment, Vec<KeyEvent>)> {
    let spec = &trace.fault.fault.spec;
    if let Some(events) = tour.beyond.pattern.read(trace) {
        return Some((&tour.beyond, events));
    }
    // Another class has a walkthrough of its own. And how the protocol copes at first would mislead if a
    // violation or a deadlock follows.
    let is_same_class = faults::class(spec).name == faults::class(&tour.within.fault).name;
    if !is_same_class || trace.violations().next().is_some() || readers::deadlock(trace).is_some() {
        return None;
    }
    Some((&tour.within, tour.within.pattern.read(trace)?))
}
