//! The heartbeats of one node over time, as its failure detector sees them.

use super::format::Reading;
use super::picture::{Actor, Line};
use super::values::Values;
use crate::lab::Session;
use crate::lab::session::diagram::{Body, Cell};
use crate::lab::text::durations;
use crate::protocols::common::diagram::Detection;
use crate::sim::{Address, EventKind, FaultId, Instant, ProcessState, ProtocolEvent, Record, Span};

const DURATION: Values = Values::OneOf(&["# us", "# ms", "#.# s", "# s"]);

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Timeline {
    /// The period to draw, which may reach beyond `now`.
    pub start: Instant,
    pub over: Span,
    pub now: Instant,
    /// The longest silence that there is room for.
    pub top: Span,
    pub arrivals: Vec<Instant>,
    /// The detector's timeout from each of these times on. Empty unless the lesson shows it.
    pub timeouts: Vec<(Instant, Span)>,
    /// The start of each suspicion, and whether it was false.
    pub suspicions: Vec<(Instant, bool)>,
    /// The sender's state from each of these times on.
    pub states: Vec<(Instant, ProcessState)>,
    /// The faults that the lesson names.
    pub faults: Vec<(Instant, String)>,
    /// The silences at which phi reaches 1, 2 and 3. Empty unless the lesson shows phi.
    pub levels: Vec<Span>,
    /// When the detector's clock has jumped past its timeout, with the silence that it then measured.
    /// Like `faults`, this gives the cause away.
    pub jumps: Vec<(Instant, Span)>,
}

/// Returns the last value that was set by `at`.
fn latest<T: Copy>(changes: &[(Instant, T)], at: Instant) -> Option<T> {
    changes.iter().rfind(|it| it.0 <= at).map(|it| it.1)
}

impl Timeline {
    pub fn last_arrival(&self, at: Instant) -> Instant {
        self.arrivals.iter().rfind(|it| **it <= at).copied().unwrap_or(Instant::ZERO)
    }

    pub fn timeout(&self, at: Instant) -> Option<Span> {
        latest(&self.timeouts, at).or(self.timeouts.first().map(|it| it.1))
    }

    pub fn state(&self, at: Instant) -> ProcessState {
        latest(&self.states, at).unwrap_or(ProcessState::Up)
    }

    /// Returns the time from the crash to the suspicion that it caused.
    fn noticed_after(&self) -> Option<Span> {
        let (crash, _) = self.states.last().filter(|it| it.1 == ProcessState::Down)?;
        Some(self.suspicions.iter().find(|it| it.0 >= *crash)?.0.since(*crash))
    }
}

#[derive(Clone, Debug, Default)]
pub(super) struct HeartbeatLog {
    timeline: Timeline,
    /// The life and the number of the newest heartbeat. The detector ignores older ones.
    newest: [u64; 2],
}

/// Returns the view of the first node that watches `subject`.
pub(super) fn detection(session: &Session, subject: Address) -> Option<Detection> {
    match session.diagram_with_all_columns(&session.scene(), Some(subject))?.body {
        Body::Curve(curve) => curve.detector.filter(|it| it.subject == subject),
        _ => None,
    }
}

impl HeartbeatLog {
    pub fn observe(&mut self, record: &Record, ends: &Detection) {
        let (line, is_observer) = (&mut self.timeline, record.who == Some(ends.observer));
        match record.what {
            EventKind::Delivered { from, detail } if is_observer && from == ends.subject => {
                let [number, life, ..] = detail.values;
                if [life, number] > self.newest {
                    self.newest = [life, number];
                    line.arrivals.push(record.at);
                }
            }
            EventKind::Noted(ProtocolEvent::Suspects(it)) if is_observer && it == ends.subject => {
                line.suspicions.push((record.at, line.state(record.at) != ProcessState::Down));
            }
            EventKind::Life(state) if record.who == Some(ends.subject) => {
                line.states.push((record.at, state));
            }
            _ => {}
        }
    }

    /// Brings the log up to `now`. Returns it, and the detector with the readings that are wanted.
    pub fn read(
        &mut self,
        now: Instant,
        detection: &Detection,
        shows: &[Reading],
        faults: &[(String, FaultId)],
    ) -> (Timeline, Actor) {
        let line = &mut self.timeline;
        let last = line.last_arrival(now);
        line.faults.extend(faults.iter().skip(line.faults.len()).map(|it| (now, it.0.clone())));
        if line.timeouts.last().is_none_or(|it| it.1 != detection.timeout) {
            line.timeouts.push((last, detection.timeout));
        }
        let has_jumped = detection.silence > now.since(last) + detection.timeout;
        if has_jumped && line.jumps.last().is_none_or(|it| it.0 < last) {
            line.jumps.push((now, detection.silence));
        }
        let duration = |id, label, span: Option<Span>| {
            let text = span.map(durations::span).unwrap_or_default();
            Line { values: DURATION, ..Line::new(id, label, Cell::plain(text), 6) }
        };
        let reading = |it: &Reading| {
            Some(match it {
                Reading::Faults => return None,
                Reading::Silence => duration("silence", "silent for", Some(now.since(last))),
                Reading::Timeout => duration("timeout", "timeout", Some(detection.timeout)),
                Reading::Noticed => {
                    duration("noticed", "crash noticed after", line.noticed_after())
                }
                Reading::Phi => {
                    let phi = Line::new("phi", "phi", Cell::plain(&detection.phi), 4);
                    Line { values: Values::OneOf(&["#.#", "100 or more"]), ..phi }
                }
                Reading::Mistakes => {
                    let count = line.suspicions.iter().filter(|it| it.1).count();
                    let mistakes = Line::new("mistakes", "false suspicions", Cell::plain(count), 2);
                    Line { stage: (count > 0).then_some(1), ..mistakes }
                }
            })
        };
        let detector = Actor::new("detector", shows.iter().filter_map(reading).collect());
        let mut timeline = Timeline { now, ..line.clone() };
        if shows.contains(&Reading::Phi) {
            timeline.levels = detection.levels.into();
        }
        // The timeout explains when a crash was noticed, but would spoil a prediction of that.
        let is_noticed = shows.contains(&Reading::Noticed) && line.noticed_after().is_some();
        if !shows.contains(&Reading::Timeout) && !is_noticed {
            timeline.timeouts.clear();
        }
        if !shows.iter().any(|it| matches!(it, Reading::Mistakes | Reading::Noticed)) {
            timeline.suspicions.clear();
        }
        if !shows.contains(&Reading::Faults) {
            timeline.faults.clear();
            timeline.jumps.clear();
        }
        (timeline, detector)
    }
}
