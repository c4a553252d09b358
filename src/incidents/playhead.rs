//! Plays an incident as a story: it stops at every sentence, and hurries through the time between two.

use super::IncidentRun;

/// The time in which the request on the map goes there and back, in microseconds.
pub const TRIP_US: u64 = 2_400_000;
/// The longest that one sample, and that all the samples between two steps, take to play.
const SAMPLE_US_MAX: u64 = 450_000;
const GAP_US_MAX: u64 = 2_000_000;
/// Steps that are at most this many samples apart in two runs differ only by chance.
const JITTER: usize = 2;

/// Returns the time that an audience gets to read a text, in microseconds.
pub fn reading_us(text: &str) -> u64 {
    1_000_000 + 280_000 * text.split_whitespace().count() as u64
}

/// What the story says at one moment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Line {
    /// What is at stake, or what a what-if changes.
    Opening,
    Tour(usize),
    Step(usize),
    /// A step, and a sentence on the way from it to the next.
    Meanwhile(usize, &'static str),
}

/// A place in the story. Its methods take `is_whole`, which says whether the story has the file's
/// sentences. Those describe only the baseline, so any other run has just the title of each step.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Playhead {
    /// The sample that is shown.
    pub at: usize,
    /// How many steps of the timeline have been told. Several can share a sample.
    pub told: usize,
    /// How many sentences have followed the latest step, or the opening.
    asides: usize,
    is_opening: bool,
    /// How much longer the story stays at this stop.
    wait_us: u64,
    /// The time that has passed since the last sample.
    carry_us: u64,
}

/// Lists the stops after the opening, one for each sentence.
fn stops(run: &IncidentRun, is_whole: bool) -> Vec<Playhead> {
    let (incident, timeline) = (run.incident, run.timeline());
    let tour = |asides| Playhead { asides, is_opening: true, ..Playhead::default() };
    let mut stops: Vec<_> = (1..=incident.tour.len()).map(tour).collect();
    for (index, &(step, from)) in timeline.iter().enumerate() {
        let to = timeline.get(index + 1).map_or(incident.last_sample(), |it| it.1);
        let count = 1 + incident.step(step).meanwhile.len();
        stops.extend((0..count).map(|asides| Playhead {
            at: from + (to - from) * asides / count,
            told: index + 1,
            asides,
            ..Playhead::default()
        }));
    }
    stops.retain(|it| is_whole || it.asides == 0);
    stops
}

impl Playhead {
    /// Opens the story just before the steps at the sample `at`.
    pub fn opening(run: &IncidentRun, at: usize, text: &str) -> Playhead {
        let told = run.timeline().iter().filter(|it| it.1 < at).count();
        let (at, wait_us) = (at.saturating_sub(1), reading_us(text));
        Playhead { at, told, is_opening: true, wait_us, ..Playhead::default() }
    }

    /// Goes to a sample, with all its steps told.
    pub fn at(run: &IncidentRun, at: usize) -> Playhead {
        let latest = stops(run, true).into_iter().rfind(|it| it.at <= at).unwrap_or_default();
        Playhead { at, is_opening: false, ..latest }
    }

    const fn place(self) -> (usize, usize) {
        (self.told, self.asides)
    }

    pub fn next(self, run: &IncidentRun, is_whole: bool) -> Option<Playhead> {
        stops(run, is_whole).into_iter().find(|it| it.place() > self.place())
    }

    /// Returns the stop before this position, unless that is the opening.
    pub fn previous(self, run: &IncidentRun, is_whole: bool) -> Option<Playhead> {
        let is_passed = |it: &Playhead| it.at < self.at || it.is_opening != self.is_opening;
        stops(run, is_whole)
            .into_iter()
            .rfind(|it| it.place() < self.place() || it.place() == self.place() && is_passed(it))
    }

    pub fn is_over(self, run: &IncidentRun, is_whole: bool) -> bool {
        self.at >= run.incident.last_sample()
            && self.wait_us == 0
            && self.next(run, is_whole).is_none()
    }

    pub fn line(self, run: &IncidentRun, is_whole: bool) -> Line {
        let aside = self.asides.checked_sub(1).filter(|_| is_whole);
        let latest = self.told.checked_sub(1).and_then(|it| Some(run.timeline().get(it)?.0));
        match latest {
            _ if self.is_opening => aside.map_or(Line::Opening, Line::Tour),
            None => Line::Opening,
            Some(step) => aside
                .and_then(|it| run.incident.step(step).meanwhile.get(it))
                .map_or(Line::Step(step), |text| Line::Meanwhile(step, text)),
        }
    }

    /// Plays for some time, but not beyond what `run` has simulated.
    pub fn play(&mut self, run: &IncidentRun, is_whole: bool, micros: u64) {
        let waited = micros.min(self.wait_us);
        self.wait_us -= waited;
        if self.wait_us > 0 {
            return;
        }
        let latest = stops(run, is_whole).into_iter().rfind(|it| it.place() <= self.place());
        let next = self.next(run, is_whole);
        let to = next.map_or(run.incident.last_sample(), |it| it.at);
        let gap = to.saturating_sub(latest.map_or(0, |it| it.at)).max(1) as u64;
        let pace = SAMPLE_US_MAX.min(GAP_US_MAX / gap).max(1);
        self.carry_us += micros - waited;
        let samples = (self.carry_us / pace) as usize;
        self.at = (self.at + samples).min(to).min(run.current_sample()).max(self.at);
        self.carry_us %= pace;
        if let Some(next) = next.filter(|it| it.at <= self.at) {
            let text = run.sentence(next.line(run, is_whole), is_whole).unwrap_or_default();
            *self = Playhead { at: self.at, wait_us: reading_us(text), ..next };
        }
    }
}

impl IncidentRun {
    /// Returns the story's sentence for a step. Only `says` holds whenever the step occurs.
    fn telling(&self, step: usize, is_whole: bool) -> &'static str {
        let step = self.incident.step(step);
        if is_whole || step.only_in_what_ifs {
            step.tells.as_ref().unwrap_or(&step.details)
        } else {
            &step.says
        }
    }

    /// Returns the text of a line. That of the opening depends on more than the run.
    pub fn sentence(&self, line: Line, is_whole: bool) -> Option<&'static str> {
        match line {
            Line::Opening => None,
            Line::Tour(stop) => Some(&self.incident.tour[stop].says),
            Line::Step(step) => Some(self.telling(step, is_whole)),
            Line::Meanwhile(_, text) => Some(text),
        }
    }

    /// Finds the first sample at which one of the two runs has a step that the other lacks.
    pub fn divergence(&self, baseline: &IncidentRun) -> Option<usize> {
        let alone = |run: &IncidentRun, other: &IncidentRun| {
            let is_alone = |(step, at): &(usize, usize)| {
                other.occurred_at(*step).is_none_or(|there| there.abs_diff(*at) > JITTER)
            };
            run.timeline().into_iter().find(is_alone).map(|it| it.1)
        };
        let first = alone(self, baseline).into_iter().chain(alone(baseline, self)).min();
        first.filter(|at| self.is_over() || at + JITTER <= self.current_sample())
    }
}
