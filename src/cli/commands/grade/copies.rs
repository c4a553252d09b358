//! Recognises the same run in two submissions, even after a trivial edit.
//!
//! Students who work alone often press the same keys in the same order. The lab plays in slow
//! motion, so two of them may even do so in the same millisecond, but hardly the same microsecond.
//! A larger edit to a copy still shows, unless the copy is opened and saved again: the edited file
//! keeps the digest and the position of the original's recording.

use faultlab_course::talks::homework_grading;
use faultlab_lab::homework::simulated_part;
use faultlab_lab::{Replay, RunCommand, Scenario};
use faultlab_sim::{Instant, Span};

/// In a copy, every action is at most this far from the original's.
const TOLERANCE: Span = Span::millis(1);
/// One of them is at most this far, which independent runs rarely achieve.
const CLOSEST_MAX: Span = Span::micros(10);
/// A run repeats a longer one if it has at least this many actions, which the other begins with.
/// A single action is too often at a time that the teacher suggested.
const SHARED_START_MIN: usize = 2;

/// How closely two runs match.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Likeness {
    Identical,
    /// The same actions, within `TOLERANCE`.
    Shifted,
    /// One run has further actions.
    Extended,
    /// The runs share a recording, which one of them no longer reproduces.
    Edited,
}

impl Likeness {
    /// Ends the sentence "This is the same run as Ada's".
    pub(crate) fn caveat(self) -> String {
        match self {
            Likeness::Identical => String::new(),
            Likeness::Shifted => format!(", with its actions moved by at most {TOLERANCE}"),
            Likeness::Extended => ", until one of them has a further action".to_owned(),
            Likeness::Edited => ", but one of them no longer matches its recording".to_owned(),
        }
    }
}

/// A submitted run in which the student has done something.
pub(super) struct Run<'a> {
    replay: &'a Replay,
    scenario: Scenario,
    actions: Vec<&'a (Instant, RunCommand)>,
    /// Whether the run diverges from its own recording.
    has_changed: bool,
}

impl<'a> Run<'a> {
    pub(crate) fn of(replay: &'a Replay, has_changed: bool) -> Option<Run<'a>> {
        let actions: Vec<_> = homework_grading::actions(replay).collect();
        if actions.is_empty() {
            return None;
        }
        let scenario = simulated_part(replay.scenario.scenario().ok()?);
        Some(Run { replay, scenario, actions, has_changed })
    }

    pub(crate) fn likeness(&self, other: &Run<'_>) -> Option<Likeness> {
        let own = self.replay;
        let others = other.replay;
        let pairs = || self.actions.iter().zip(&other.actions);
        let gaps = || pairs().map(|((own, _), (others, _))| own.0.abs_diff(others.0));
        let starts_alike = own.seed == others.seed
            && gaps().all(|gap| gap <= TOLERANCE.0)
            && gaps().any(|gap| gap <= CLOSEST_MAX.0)
            && pairs().all(|((_, own), (_, others))| own == others)
            && self.scenario == other.scenario;
        let shares_recording = own.digest == others.digest
            || (own.frontier_steps, own.clock) == (others.frontier_steps, others.clock);

        if starts_alike && self.actions == other.actions {
            Some(Likeness::Identical)
        } else if shares_recording && (self.has_changed || other.has_changed) {
            Some(Likeness::Edited)
        } else if !starts_alike {
            None
        } else if self.actions.len() == other.actions.len() {
            Some(Likeness::Shifted)
        } else {
            let shared = self.actions.len().min(other.actions.len());
            (shared >= SHARED_START_MIN).then_some(Likeness::Extended)
        }
    }
}
