//! Plays an incident as a story: pauses at every sentence, and fast-forwards between sentences.
//!
//! The story has an opening, a tour of the healthy system, and then a sentence for each *step*
//! (event of the timeline). A step may have further sentences, its `meanwhile` texts. A *stop* is
//! the position at which one sentence is shown, and two counters identify it:
//!
//! ```text
//! sentence          opening   tour 1   tour 2   step A   meanwhile   step B
//! steps_told           0        0        0        1          1         2
//! extra_sentences      0        1        2        0          1         0
//! ```
//!
//! After the day, the story may compare its steps with another author's account, and then ends.

use super::{IncidentRun, Occurrence};

/// The duration of the animated request's round trip across the system diagram, in microseconds.
pub const TRIP_US: u64 = 2_400_000;
/// The longest that one sample takes to play.
const SAMPLE_US_MAX: u64 = 450_000;
/// The longest that all the samples between two stops take to play.
const GAP_US_MAX: u64 = 2_000_000;
/// Steps that are at most this many samples apart in two runs differ only by chance.
const JITTER: usize = 2;

/// Returns the time to read a text, in microseconds: one second, plus 0.28 s for each word.
pub fn reading_us(text: &str) -> u64 {
    1_000_000 + 280_000 * text.split_whitespace().count() as u64
}

/// Which parts the story of a run has.
#[derive(Clone, Copy, Debug, Default)]
pub struct Telling {
    /// Whether to use the file's sentences, which describe only the baseline: the run without
    /// changes. Otherwise there is no tour, and only the title of each step is shown.
    pub is_narrated: bool,
    /// Whether the comparison with another account follows the day.
    pub compares_account: bool,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd)]
enum Part {
    #[default]
    Day,
    Comparison,
    End,
}

/// What the story says at one moment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Line {
    /// What is at stake, or what a what-if changes.
    Opening,
    /// The sentence of the tour with this index.
    Tour(usize),
    /// The sentence of the step with this index.
    Step(usize),
    /// A step, and a sentence on the way from it to the next.
    Meanwhile(usize, &'static str),
}

/// The position of a sentence in the story. The fields are compared in order.
#[derive(PartialEq, Eq, PartialOrd)]
struct SentencePosition {
    part: Part,
    steps_told: usize,
    extra_sentences: usize,
}

/// A position in the story.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Playhead {
    /// The index of the sample that is shown. A run has one sample per simulated second.
    pub at: usize,
    /// How many steps of the timeline have been told. Several can share a sample.
    pub steps_told: usize,
    /// How many sentences have followed the latest step, or the opening.
    extra_sentences: usize,
    part: Part,
    /// Whether the story is still at its opening or its tour.
    is_opening: bool,
    /// How much longer the story stays at this stop.
    wait_us: u64,
    /// The time that has passed since the last sample.
    carry_us: u64,
}

/// Lists the stops after the opening, one for each sentence.
fn stops(run: &IncidentRun, telling: Telling) -> Vec<Playhead> {
    let incident = run.incident;
    let mut stops = Vec::new();
    for extra_sentences in 1..=incident.tour.len() {
        stops.push(Playhead { extra_sentences, is_opening: true, ..Playhead::default() });
    }

    // A step's sentences are spread evenly over the time until the next step.
    let timeline = run.timeline();
    for (index, &Occurrence { step, sample: from }) in timeline.iter().enumerate() {
        let to = timeline.get(index + 1).map_or(incident.last_sample(), |next| next.sample);
        let sentences = 1 + incident.step(step).meanwhile.len();
        for extra_sentences in 0..sentences {
            let at = from + (to - from) * extra_sentences / sentences;
            stops.push(Playhead {
                at,
                steps_told: index + 1,
                extra_sentences,
                ..Playhead::default()
            });
        }
    }

    if !telling.is_narrated {
        stops.retain(|stop| stop.extra_sentences == 0);
    }

    if run.is_over() {
        let at = incident.last_sample();
        let after_day = Playhead { at, steps_told: timeline.len(), ..Playhead::default() };
        if telling.compares_account {
            stops.push(Playhead { part: Part::Comparison, ..after_day });
        }
        stops.push(Playhead { part: Part::End, ..after_day });
    }
    stops
}

/// Returns how long each sample takes to play between two stops, in microseconds.
fn sample_duration_us(from: usize, to: usize) -> u64 {
    let samples = to.saturating_sub(from).max(1) as u64;
    (GAP_US_MAX / samples).clamp(1, SAMPLE_US_MAX)
}

impl Playhead {
    /// Opens the story just before the steps at the sample `at`.
    pub fn opening(run: &IncidentRun, at: usize, text: &str) -> Playhead {
        Playhead {
            at: at.saturating_sub(1),
            steps_told: run.timeline().iter().filter(|event| event.sample < at).count(),
            is_opening: true,
            wait_us: reading_us(text),
            ..Playhead::default()
        }
    }

    /// Goes to a sample, with all its steps told.
    pub fn at(run: &IncidentRun, at: usize) -> Playhead {
        let telling = Telling { is_narrated: true, compares_account: false };
        let latest_stop = stops(run, telling).into_iter().rfind(|stop| stop.at <= at);
        Playhead { at, is_opening: false, ..latest_stop.unwrap_or_default() }
    }

    /// Returns a key that orders the story's sentences.
    const fn position(self) -> SentencePosition {
        let Playhead { part, steps_told, extra_sentences, .. } = self;
        SentencePosition { part, steps_told, extra_sentences }
    }

    pub fn next(self, run: &IncidentRun, telling: Telling) -> Option<Playhead> {
        stops(run, telling).into_iter().find(|stop| stop.position() > self.position())
    }

    /// Returns the stop before this position, unless that is the opening.
    pub fn previous(self, run: &IncidentRun, telling: Telling) -> Option<Playhead> {
        stops(run, telling).into_iter().rfind(|stop| self.has_passed(*stop))
    }

    /// Returns whether the story is at a later sentence than `stop`, or has played on from it.
    fn has_passed(self, stop: Playhead) -> bool {
        if self.position() != stop.position() {
            return self.position() > stop.position();
        }
        let has_played_on = self.at > stop.at;
        // `Playhead::at` can leave the tour without changing the position or the sample.
        let has_left_tour = self.is_opening != stop.is_opening;
        has_played_on || has_left_tour
    }

    pub fn is_at_comparison(self) -> bool {
        self.part == Part::Comparison
    }

    pub fn is_over(self) -> bool {
        self.part == Part::End
    }

    pub fn line(self, run: &IncidentRun, telling: Telling) -> Line {
        let extra_index =
            if telling.is_narrated { self.extra_sentences.checked_sub(1) } else { None };
        if self.is_opening {
            return extra_index.map_or(Line::Opening, Line::Tour);
        }
        let Some(step) = self.latest_step(run) else { return Line::Opening };
        match extra_index.and_then(|index| run.incident.step(step).meanwhile.get(index)) {
            Some(text) => Line::Meanwhile(step, text),
            None => Line::Step(step),
        }
    }

    /// Returns the index of the step that was told last.
    fn latest_step(self, run: &IncidentRun) -> Option<usize> {
        let index = self.steps_told.checked_sub(1)?;
        run.timeline().get(index).map(|event| event.step)
    }

    /// Plays for `micros` of real time: finishes the pause at the current stop, then advances
    /// through the samples, and pauses again on reaching the next stop. Never passes the end of
    /// what `run` has simulated.
    pub fn play(&mut self, run: &IncidentRun, telling: Telling, micros: u64) {
        let waited = micros.min(self.wait_us);
        self.wait_us -= waited;
        if self.wait_us > 0 {
            return;
        }

        let latest_stop =
            stops(run, telling).into_iter().rfind(|stop| stop.position() <= self.position());
        let next_stop = self.next(run, telling);
        let from = latest_stop.map_or(0, |stop| stop.at);
        let to = next_stop.map_or(run.incident.last_sample(), |stop| stop.at);
        let sample_us = sample_duration_us(from, to);

        // Spend the remaining time on whole samples, and carry what is left over to the next call.
        self.carry_us += micros - waited;
        let samples = (self.carry_us / sample_us) as usize;
        self.carry_us %= sample_us;
        let reached = (self.at + samples).min(to).min(run.current_sample());
        self.at = self.at.max(reached);

        if let Some(stop) = next_stop
            && stop.at <= self.at
        {
            *self = Playhead { at: self.at, wait_us: stop.pause_us(run, telling), ..stop };
        }
    }

    /// Returns how long the story stays at this stop while it plays.
    fn pause_us(self, run: &IncidentRun, telling: Telling) -> u64 {
        match self.part {
            Part::Day => {
                reading_us(run.sentence(self.line(run, telling), telling).unwrap_or_default())
            }
            Part::Comparison => {
                run.incident.retellings().map(|retelling| reading_us(&retelling.but)).sum()
            }
            Part::End => 0,
        }
    }
}

impl IncidentRun {
    /// Returns the story's sentence for a step. The longer texts (`tells` and `details`) describe
    /// the baseline, unless the step occurs only in what-ifs. The title (`says`) is true in any
    /// run.
    fn step_sentence(&self, step: usize, telling: Telling) -> &'static str {
        let step = self.incident.step(step);
        if telling.is_narrated || step.only_in_what_ifs {
            step.tells.as_ref().unwrap_or(&step.details)
        } else {
            &step.says
        }
    }

    /// Returns whether a line tells of a step that is no longer true at the latest sample.
    pub fn is_outdated(&self, line: Line) -> bool {
        matches!(line, Line::Step(step) if !self.holds_now(&self.incident.step(step).when))
    }

    /// Returns the text of a line, or `None` for the opening, whose text the caller must supply.
    pub fn sentence(&self, line: Line, telling: Telling) -> Option<&'static str> {
        match line {
            Line::Opening => None,
            Line::Tour(stop) => Some(&self.incident.tour[stop].says),
            Line::Step(step) => Some(self.step_sentence(step, telling)),
            Line::Meanwhile(_, text) => Some(text),
        }
    }

    /// Finds the first sample at which one of the two runs has a step that the other lacks.
    pub fn divergence(&self, baseline: &IncidentRun) -> Option<usize> {
        let unmatched =
            [self.first_unmatched_sample(baseline), baseline.first_unmatched_sample(self)];
        let first = unmatched.into_iter().flatten().min()?;
        // An unfinished run may still match the step within the next `JITTER` samples.
        let is_certain = self.is_over() || first + JITTER <= self.current_sample();
        is_certain.then_some(first)
    }

    /// Returns the sample of the first step that `other` lacks, or has at a different time.
    fn first_unmatched_sample(&self, other: &IncidentRun) -> Option<usize> {
        let unmatched = self.timeline().into_iter().find(|event| {
            other
                .occurred_at(event.step)
                .is_none_or(|sample| sample.abs_diff(event.sample) > JITTER)
        })?;
        Some(unmatched.sample)
    }
}
