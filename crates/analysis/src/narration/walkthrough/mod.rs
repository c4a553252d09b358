//! The *walkthrough* of a fault or a repair: the two to four key events that decide its outcome,
//! and a verdict. For a leader crash, those are a timeout, an election and the next commit.
//!
//! The `readers` look for the events in the trace of a copy of the run that has gone ahead. They
//! try the `Pattern` of one of the protocol's experiments first, and then the usual events of the
//! fault's class. `verdict` judges the outcome, and `wording` puts both into English. A walkthrough
//! without events still has a verdict. Nothing is inferred from a fault's type alone: each event
//! and containment holds the `Evidence` of a record in the trace.
//!
//! For the explanation, `link` places each event in the chain from fault to failure, and
//! `containment` says what stopped the fault. For a comparison, `moment` and `measure` read the
//! same point in both runs. For the picture, `citation` finds the messages that a violation is
//! about.

mod assumption;
mod citation;
mod containment;
mod detector_outcome;
pub mod fact;
mod link;
mod maxim;
mod measure;
mod moment;
mod readers;
mod requests;
mod service_outcome;
mod trace;
mod verdict;
pub mod wording;

pub(crate) use assumption::{Assumed, Assumption};
pub use citation::{Citation, Served};
pub use containment::Containment;
pub(crate) use containment::Mechanism;
pub use fact::{Fact, KeyEvent};
pub use link::Link;
pub use maxim::Maxim;
pub use measure::{Measure, Reading};
pub use moment::Moment;
pub(crate) use readers::Pattern;
pub use verdict::{Outcome, Verdict};

use faultlab_lab::Session;
use faultlab_lab::assessment::{FaultChange, FaultEffect, TOLERATED_AFTER};
use faultlab_lab::session::fault_log::TracePoint;
use faultlab_lab::text::fault_descriptions::lasts;
use faultlab_protocols::faults::{self, FaultSpec};
use faultlab_protocols::oracles::Finding;
use faultlab_sim::{Instant, Span};
use trace::Trace;

use crate::narration::lab_experiments::{LabExperiment, ProtocolExperiments};

/// How long after a fault it is judged. Requests have reached their deadline by then.
pub const VERDICT_PERIOD: Span = Span::secs(3);
/// The same in gossip and failure detectors, whose rounds take a second.
pub const SLOW_VERDICT_PERIOD: Span = Span::secs(15);
/// How long after a fault or a repair its key events are looked for.
const SEARCH_PERIOD: Span = Span::millis(3_500);
/// The same in gossip and failure detectors.
const SLOW_SEARCH_PERIOD: Span = Span::secs(7);
/// The time that a restarted node has to catch up.
pub const CATCH_UP: Span = Span::secs(1);
/// A memory leak is judged this long before it crashes the node, while it is still a gray failure.
const LEAK_MARGIN: Span = Span::millis(500);

#[derive(Clone, Debug)]
pub struct Walkthrough {
    /// The injection or the repair that the walkthrough explains.
    pub fault_change: FaultChange,
    /// The experiment whose pattern was found, if any. Its fault may differ from this one.
    pub lab_experiment: Option<&'static LabExperiment>,
    pub events: Vec<KeyEvent>,
    /// The simulated time at which the outcome is judged.
    pub verdict_at: Instant,
    /// Whether the events lead to a violation.
    pub is_unsafe: bool,
}

/// Returns the time up to which the events of a change are looked for.
pub fn horizon(change: &FaultChange, session: &Session) -> Instant {
    let is_slow = session.facts().acts_over_seconds;
    let usual = if is_slow { SLOW_SEARCH_PERIOD } else { SEARCH_PERIOD };
    change.at + usual.max(own_duration(change))
}

/// Returns the time that the fault itself needs to run its course.
fn own_duration(change: &FaultChange) -> Span {
    if change.is_repair {
        return Span::ZERO;
    }
    match change.fault.spec {
        FaultSpec::Leak { latent, gray, .. } => {
            Span((latent + gray).0.saturating_sub(LEAK_MARGIN.0))
        }
        ref spec => lasts(spec).map_or(Span::ZERO, |downtime| downtime + CATCH_UP),
    }
}

impl Walkthrough {
    /// Creates a walkthrough that has only a verdict.
    pub fn without_events(session: &Session, change: FaultChange) -> Walkthrough {
        let is_slow = session.facts().acts_over_seconds;
        let period = if is_slow { SLOW_VERDICT_PERIOD } else { VERDICT_PERIOD };
        let verdict_at = change.at + period.max(own_duration(&change));
        Walkthrough {
            fault_change: change,
            lab_experiment: None,
            events: Vec::new(),
            verdict_at,
            is_unsafe: false,
        }
    }

    /// Finds the events that follow an injection or a repair. `session` must already have run up to
    /// [`horizon`].
    pub fn find(session: &Session, change: FaultChange) -> Walkthrough {
        let mut walkthrough = Walkthrough::without_events(session, change);
        if walkthrough.fault_change.is_repair {
            walkthrough.read_repair(session);
        } else if let Some(experiments) = ProtocolExperiments::of(session)
            && let Some(trace) = Trace::of(session, walkthrough.fault_change.fault.id)
        {
            walkthrough.read_fault(experiments, &trace);
        }
        walkthrough
    }

    /// Returns the last event's violation, if that event is a violation.
    pub fn last_violation(&self) -> Option<&Finding> {
        match &self.events.last()?.fact {
            Fact::Violates(finding) => Some(finding),
            _ => None,
        }
    }

    fn read_repair(&mut self, session: &Session) {
        let fault = self.fault_change.fault.id;
        if let Some(TracePoint { record, at }) = session.fault_history(fault).healed
            && let Some(trace) = Trace::of(session, fault)
            && let Some(events) = readers::after_repair(&trace, record)
        {
            self.schedule(events, at, session.usual_message_delay());
        }
    }

    /// Finds the events of a fault, and sets the time of its verdict.
    fn read_fault(&mut self, experiments: &'static ProtocolExperiments, trace: &Trace<'_>) {
        let fault = &trace.fault;
        // A fault that has had no effect has no events, and is judged early.
        if fault.activated.is_none() {
            self.verdict_at =
                self.fault_change.at + TOLERATED_AFTER + trace.session.usual_message_delay();
            return;
        }

        let violation = verdict::main_violation(trace.session, experiments, fault);
        let events = if let Some((lab_experiment, events)) = read_lab_experiment(experiments, trace)
        {
            self.lab_experiment = Some(lab_experiment);
            events
        } else {
            readers::of_class(trace, violation).unwrap_or_default()
        };

        self.verdict_at = match violation {
            Some(violation) => violation.at,
            None => self.verdict_time_if_safe(trace),
        };
        self.is_unsafe = violation.is_some() && !events.is_empty();
        self.schedule(events, fault.onset, trace.session.usual_message_delay());
    }

    /// Returns when to judge a fault that has violated no safety property.
    fn verdict_time_if_safe(&self, trace: &Trace<'_>) -> Instant {
        let fault = &trace.fault;
        // Two cases do not need the long period of a slow protocol. An experiment's events have
        // already shown the outcome. And gossip, which is costly to simulate, shows the harm of a
        // crash or an overload as soon as other protocols do.
        let is_experiment = self.lab_experiment.is_some();
        let harms_quickly = !trace.cluster.is_failure_detector
            && matches!(fault.effect, FaultEffect::NodesDown | FaultEffect::ExtraLoad);
        let end_of_period = if is_experiment || harms_quickly {
            self.fault_change.at + VERDICT_PERIOD
        } else {
            self.verdict_at
        };
        let end_of_fault = fault.onset + own_duration(&self.fault_change);
        end_of_period.max(end_of_fault)
    }

    /// Stores the events, at least a tenth of a `hop` (the usual message delay) apart, so that each
    /// gets a turn on the screen. Puts the verdict off until the last event, if necessary.
    fn schedule(&mut self, mut events: Vec<KeyEvent>, start: Instant, hop: Span) {
        let min_gap = Span(hop.0 / 10);
        let mut last = start;
        for event in &mut events {
            event.at = event.at.max(last + min_gap);
            last = event.at;
        }
        self.verdict_at = self.verdict_at.max(last);
        self.events = events;
    }
}

/// Looks for the events of the protocol's two experiments: first the one `beyond` its failure
/// model, and then the one `within` it, which the protocol survives.
fn read_lab_experiment(
    experiments: &'static ProtocolExperiments,
    trace: &Trace<'_>,
) -> Option<(&'static LabExperiment, Vec<KeyEvent>)> {
    let spec = &trace.fault.fault.spec;
    if let Some(events) = experiments.beyond.pattern.read(trace) {
        return Some((&experiments.beyond, events));
    }

    let is_same_class = faults::class(spec).name == faults::class(&experiments.within.fault).name;
    if !is_same_class {
        return None;
    }
    // To show the protocol coping would mislead if a violation or a deadlock follows.
    if trace.violations().next().is_some() || readers::deadlock(trace).is_some() {
        return None;
    }
    Some((&experiments.within, experiments.within.pattern.read(trace)?))
}
