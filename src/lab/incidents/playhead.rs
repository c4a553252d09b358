//! Plays an incident as a story: it stops at every step, and hurries through the time between two.

use super::IncidentRun;

/// The time in which the request on the map goes there and back, in microseconds.
pub const TRIP_US: u64 = 2_400_000;
/// The longest that one sample, and that all the samples between two steps, take to play.
const SAMPLE_US_MAX: u64 = 450_000;
const GAP_US_MAX: u64 = 3_000_000;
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
    Step(usize),
    Meanwhile(&'static str),
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Playhead {
    /// The sample that is shown.
    pub at: usize,
    /// How many steps of the timeline have been told. Several can share a sample.
    pub told: usize,
    is_opening: bool,
    /// How much longer the story stays at this stop.
    wait_us: u64,
    /// The time that has passed since the last sample.
    carry_us: u64,
}

impl Playhead {
    /// Opens the story just before the steps at the sample `at`.
    pub fn opening(run: &IncidentRun, at: usize, text: &str) -> Playhead {
        let told = run.timeline().iter().filter(|it| it.1 < at).count();
        let (at, wait_us) = (at.saturating_sub(1), reading_us(text));
        Playhead { at, told, is_opening: true, wait_us, carry_us: 0 }
    }

    /// Goes to a sample, with all its steps told.
    pub fn at(run: &IncidentRun, at: usize) -> Playhead {
        let told = run.timeline().iter().filter(|it| it.1 <= at).count();
        Playhead { at, told, ..Playhead::default() }
    }

    /// Goes to the stop of the step with this number, counting from 1.
    pub fn stop(run: &IncidentRun, told: usize) -> Option<Playhead> {
        let (_, at) = *run.timeline().get(told.checked_sub(1)?)?;
        Some(Playhead { at, told, ..Playhead::default() })
    }

    /// Returns the stop before this position, unless that is the opening.
    pub fn previous(self, run: &IncidentRun) -> Option<Playhead> {
        let latest = Playhead::stop(run, self.told)?;
        if latest.at < self.at || self.is_opening {
            Some(latest)
        } else {
            Playhead::stop(run, self.told - 1)
        }
    }

    pub fn is_over(self, run: &IncidentRun) -> bool {
        self.at >= run.incident.last_sample()
            && self.wait_us == 0
            && self.told >= run.timeline().len()
    }

    /// Returns the latest step, and the samples from it to the next.
    fn leg(self, run: &IncidentRun) -> (Option<usize>, usize, usize) {
        let timeline = run.timeline();
        let latest = self.told.checked_sub(1).and_then(|it| timeline.get(it));
        let to = timeline.get(self.told).map_or(run.incident.last_sample(), |it| it.1);
        (latest.map(|it| it.0), latest.map_or(0, |it| it.1), to)
    }

    /// `is_baseline` says whether the file's sentences describe this run.
    pub fn line(self, run: &IncidentRun, is_baseline: bool) -> Line {
        let (Some(step), from, to) = self.leg(run) else { return Line::Opening };
        let lines = &run.incident.step(step).meanwhile;
        match self.at.checked_sub(from + 1) {
            _ if self.is_opening => Line::Opening,
            Some(passed) if is_baseline && !lines.is_empty() => {
                let index = passed * lines.len() / to.saturating_sub(from).max(1);
                Line::Meanwhile(&lines[index.min(lines.len() - 1)])
            }
            _ => Line::Step(step),
        }
    }

    /// Plays for some time, but not beyond what `run` has simulated.
    pub fn play(&mut self, run: &IncidentRun, is_baseline: bool, micros: u64) {
        let waited = micros.min(self.wait_us);
        self.wait_us -= waited;
        if self.wait_us > 0 {
            return;
        }
        let (step, from, to) = self.leg(run);
        let lines = step.filter(|_| is_baseline).map(|it| &run.incident.step(it).meanwhile);
        let gap = to.saturating_sub(from).max(1) as u64;
        let pace = match lines.into_iter().flatten().map(|it| reading_us(it)).sum() {
            0 => SAMPLE_US_MAX.min(GAP_US_MAX / gap),
            reading => reading / gap,
        };
        self.carry_us += micros - waited;
        let samples = (self.carry_us / pace.max(1)) as usize;
        self.at = (self.at + samples).min(to).min(run.current_sample()).max(self.at);
        self.carry_us %= pace.max(1);
        if let Some(next) = Playhead::stop(run, self.told + 1).filter(|it| it.at <= self.at) {
            let text = run.telling(run.timeline()[self.told].0, is_baseline);
            *self = Playhead { at: self.at, wait_us: reading_us(text), ..next };
        }
    }
}

impl IncidentRun {
    /// Returns the story's sentence for a step. Only `says` holds whenever the step occurs.
    pub fn telling(&self, step: usize, is_baseline: bool) -> &'static str {
        let step = self.incident.step(step);
        if is_baseline || step.only_in_what_ifs {
            step.tells.as_ref().unwrap_or(&step.details)
        } else {
            &step.says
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
