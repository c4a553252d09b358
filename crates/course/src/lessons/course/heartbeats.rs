//! The heartbeats of one node over time, as its failure detector sees them.
//!
//! The *observer* is the node that runs the detector, and the *subject* is the node that it
//! watches. The *silence* is the time since the last heartbeat arrived. *Phi* is the suspicion
//! level of a phi accrual detector, which grows with the silence.
//!
//! `HeartbeatLog::observe` takes in the trace. `HeartbeatLog::read` then returns a `Timeline` to
//! draw, and the detector's box with the *readings* (figures) that the lesson asks for.

use faultlab_lab::Session;
use faultlab_protocols::protocols::common::diagram::{Body, Cell, Detection};
use faultlab_sim::{
    Address, EventKind, FaultId, Instant, ProcessState, ProtocolEvent, Record, Span,
    event_and_timer_text,
};

use super::format::Reading;
use super::picture::{Actor, ERROR_STAGE, Line};
use super::values::Values;

/// The forms that a duration is shown in. `#` stands for a whole number.
const DURATION: Values = Values::OneOf(&["# us", "# ms", "#.# s", "# s"]);

// The number of columns to reserve for each kind of reading.
const DURATION_WIDTH: usize = 6;
const PHI_WIDTH: usize = 4;
const COUNT_WIDTH: usize = 2;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Timeline {
    /// The start of the period to draw.
    pub start: Instant,
    /// The length of that period, which may reach beyond `now`.
    pub over: Span,
    pub now: Instant,
    /// The longest silence that there is room for.
    pub top: Span,
    pub arrivals: Vec<Instant>,
    /// The detector's timeout from each of these times on. Empty unless the lesson shows it.
    pub timeouts: Vec<(Instant, Span)>,
    pub suspicions: Vec<SuspicionStart>,
    /// The sender's state from each of these times on.
    pub states: Vec<(Instant, ProcessState)>,
    /// The faults that the lesson names.
    pub faults: Vec<(Instant, String)>,
    /// The silences at which phi reaches 1, 2 and 3. Empty unless the lesson shows phi.
    pub levels: Vec<Span>,
    /// When the detector's clock has jumped past its timeout, with the silence that it then
    /// measured. Empty unless the lesson shows the faults, because a jump reveals the fault.
    pub jumps: Vec<(Instant, Span)>,
}

/// The moment at which the detector began to suspect the sender.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SuspicionStart {
    pub at: Instant,
    /// Whether the sender was not down at that time.
    pub is_false: bool,
}

/// Returns the last value that was set by `at`.
fn latest<T: Copy>(changes: &[(Instant, T)], at: Instant) -> Option<T> {
    changes.iter().rfind(|(since, _)| *since <= at).map(|(_, value)| *value)
}

impl Timeline {
    pub fn last_arrival(&self, at: Instant) -> Instant {
        self.arrivals.iter().rfind(|arrival| **arrival <= at).copied().unwrap_or(Instant::ZERO)
    }

    /// Returns the timeout in force at `at`. Before the first known timeout, it returns that one.
    pub fn timeout(&self, at: Instant) -> Option<Span> {
        let first = self.timeouts.first().map(|(_, timeout)| *timeout);
        latest(&self.timeouts, at).or(first)
    }

    pub fn state(&self, at: Instant) -> ProcessState {
        latest(&self.states, at).unwrap_or(ProcessState::Up)
    }

    /// Returns the time from the crash to the suspicion that it caused.
    fn noticed_after(&self) -> Option<Span> {
        let &(crashed_at, ProcessState::Down) = self.states.last()? else { return None };
        let suspected_at = self.suspicions.iter().find(|start| start.at >= crashed_at)?.at;
        Some(suspected_at.since(crashed_at))
    }

    /// Removes what the step's readings do not show.
    fn keep_only(&mut self, shows: &[Reading]) {
        // Once a crash has been noticed, show the timeout too, because it explains the delay. Any
        // earlier, it would give away the answer to a question about that delay.
        let is_noticed = shows.contains(&Reading::Noticed) && self.noticed_after().is_some();
        if !shows.contains(&Reading::Timeout) && !is_noticed {
            self.timeouts.clear();
        }
        if !shows.contains(&Reading::Mistakes) && !shows.contains(&Reading::Noticed) {
            self.suspicions.clear();
        }
        if !shows.contains(&Reading::Faults) {
            self.faults.clear();
            self.jumps.clear();
        }
    }
}

/// The position of a heartbeat among those of its sender.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
struct HeartbeatId {
    incarnation: u64,
    number: u64,
}

#[derive(Clone, Debug, Default)]
pub(super) struct HeartbeatLog {
    timeline: Timeline,
    /// The detector ignores heartbeats that are older than this one.
    newest: HeartbeatId,
}

/// Returns the view of the first node that watches `subject`.
pub(super) fn detection(session: &Session, subject: Address) -> Option<Detection> {
    match session.diagram_with_all_columns(&session.snapshot(), Some(subject))?.body {
        Body::Curve(curve) => curve.detector.filter(|detection| detection.subject == subject),
        _ => None,
    }
}

fn duration_line(id: &str, label: &str, span: Option<Span>) -> Line {
    let text = span.map_or_default(event_and_timer_text::format_duration);
    Line { values: DURATION, ..Line::new(id, label, Cell::plain(text), DURATION_WIDTH) }
}

impl HeartbeatLog {
    pub(crate) fn observe(&mut self, record: &Record, detection: &Detection) {
        let timeline = &mut self.timeline;
        let subject = detection.subject;
        let is_at_observer = record.who == Some(detection.observer);
        match record.what {
            EventKind::Delivered { from, detail } if is_at_observer && from == subject => {
                let [number, incarnation, ..] = detail.values;
                let heartbeat = HeartbeatId { incarnation, number };
                if heartbeat > self.newest {
                    self.newest = heartbeat;
                    timeline.arrivals.push(record.at);
                }
            }
            EventKind::Noted(ProtocolEvent::Suspects(node))
                if is_at_observer && node == subject =>
            {
                let is_false = timeline.state(record.at) != ProcessState::Down;
                timeline.suspicions.push(SuspicionStart { at: record.at, is_false });
            }
            EventKind::StateChanged(state) if record.who == Some(subject) => {
                timeline.states.push((record.at, state));
            }
            _ => {}
        }
    }

    /// Brings the log up to `now`. Returns it, and the detector with the readings that are wanted.
    pub(crate) fn read(
        &mut self,
        now: Instant,
        detection: &Detection,
        shows: &[Reading],
        faults: &[(String, FaultId)],
    ) -> (Timeline, Actor) {
        self.update(now, detection, faults);

        let lines = shows.iter().filter_map(|reading| self.reading_line(*reading, now, detection));
        let detector = Actor::new("detector", lines.collect());

        let mut timeline = Timeline { now, ..self.timeline.clone() };
        if shows.contains(&Reading::Phi) {
            timeline.levels = detection.levels.into();
        }
        timeline.keep_only(shows);
        (timeline, detector)
    }

    /// Records any new fault, change of the timeout or jump of the detector's clock.
    fn update(&mut self, now: Instant, detection: &Detection, faults: &[(String, FaultId)]) {
        let timeline = &mut self.timeline;
        for (name, _) in faults.iter().skip(timeline.faults.len()) {
            timeline.faults.push((now, name.clone()));
        }

        let last_arrival = timeline.last_arrival(now);
        // Date a new timeout from the last heartbeat, where the silence that it limits began.
        if timeline.timeouts.last().is_none_or(|(_, timeout)| *timeout != detection.timeout) {
            timeline.timeouts.push((last_arrival, detection.timeout));
        }

        // The detector measures the silence on its own clock. If that exceeds the true silence by
        // more than the timeout, the clock has jumped. Record at most one jump for each silence.
        let has_jumped = detection.silence > now.since(last_arrival) + detection.timeout;
        let is_new_silence = timeline.jumps.last().is_none_or(|(at, _)| *at < last_arrival);
        if has_jumped && is_new_silence {
            timeline.jumps.push((now, detection.silence));
        }
    }

    /// Makes the detector's line for a reading. The faults are only drawn on the timeline.
    fn reading_line(&self, reading: Reading, now: Instant, detection: &Detection) -> Option<Line> {
        let timeline = &self.timeline;
        let line = match reading {
            Reading::Faults => return None,
            Reading::Silence => {
                let silence = now.since(timeline.last_arrival(now));
                duration_line("silence", "silent for", Some(silence))
            }
            Reading::Timeout => duration_line("timeout", "timeout", Some(detection.timeout)),
            Reading::Noticed => {
                duration_line("noticed", "crash noticed after", timeline.noticed_after())
            }
            Reading::Phi => {
                let phi = Line::new("phi", "phi", Cell::plain(&detection.phi), PHI_WIDTH);
                Line { values: Values::OneOf(&["#.#", "100 or more"]), ..phi }
            }
            Reading::Mistakes => {
                let count = timeline.suspicions.iter().filter(|start| start.is_false).count();
                let mistakes =
                    Line::new("mistakes", "false suspicions", Cell::plain(count), COUNT_WIDTH);
                Line { stage: (count > 0).then_some(ERROR_STAGE), ..mistakes }
            }
        };
        Some(line)
    }
}
