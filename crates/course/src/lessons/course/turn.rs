//! A *turn* is one beat (a page of a lesson) as the learner has played it.
//!
//! `Turn::new` plays the beat's opening *moves*, such as `crash n1`, on the simulated runs. If the
//! beat is a question or a task, `Turn::play` then plays the moves of a choice on a copy of those
//! runs, so that each choice starts from the same state. The `Meter` reports the simulation's
//! progress.

use faultlab_lab::parse::source_map::Step::{Field, Item};
use faultlab_lab::{Problem, Session};
use faultlab_sim::Span;

use super::Lesson;
use super::claim::Claim;
use super::format::{Action, Beat, Place, Variant, path};
use super::picture::Picture;
use super::runs::{Run, Runs, Started};
use crate::lessons::meter::Meter;

#[derive(Clone, Debug)]
pub struct Turn {
    pub place: Place,
    /// The runs from which every choice starts.
    before: Runs,
    /// The runs as the latest choice has left them.
    after: Runs,
    /// The animation of the latest moves. Never empty.
    pub frames: Vec<Picture>,
    /// The picture after the opening moves, which the beat's own text is about. No choice changes
    /// it.
    pub subject: Picture,
    /// The options or actions that were chosen, oldest first.
    pub chosen: Vec<Chosen>,
    /// A move that did not work, which is a mistake in the lesson.
    pub problem: Option<Problem>,
    /// Such a move in the step's setup. It is reported whatever the learner chooses.
    setup_problem: Option<Problem>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Chosen {
    /// The index of the option or action.
    pub(crate) choice: usize,
    pub(crate) is_right: bool,
}

/// Starts new runs and plays the step's setup. Tells the meter to expect the `next_moves` too.
fn start_runs(
    lesson: &Lesson,
    step_index: usize,
    variants: &[Variant],
    next_moves: &[String],
    meter: &Meter,
) -> Started {
    let step = &lesson.steps[step_index];
    let time_per_run = lesson.length(step.setup_moves()).0 + lesson.length(next_moves).0;
    meter.expect_time(Span(time_per_run * variants.len() as u64));

    let mut started = Runs::start(lesson, step, variants, meter);
    let step_path = [Field("steps"), Item(step_index)];
    started.problem = started.problem.map(|problem| problem.under(&step_path));
    started
}

/// Copies runs that are under way. Tells the meter to expect the `next_moves` in each.
fn continue_runs(lesson: &Lesson, runs: &Runs, next_moves: &[String], meter: &Meter) -> Runs {
    let time_per_run = lesson.length(next_moves).0;
    meter.expect_time(Span(time_per_run * runs.runs.len() as u64));

    let mut copies = runs.clone();
    copies.report_to(meter);
    copies
}

impl Turn {
    /// Plays the beat with this index, which must start a run.
    pub(super) fn start(lesson: &Lesson, index: usize, meter: &Meter) -> Turn {
        let place = lesson.beats().nth(index).map_or(Place::FIRST, |(place, _)| place);
        Turn::new(lesson, place, None, meter)
    }

    /// Plays a beat's opening moves, on the runs of the `previous` turn unless it starts new ones.
    pub(super) fn new(
        lesson: &Lesson,
        place: Place,
        previous: Option<&Turn>,
        meter: &Meter,
    ) -> Turn {
        let step = &lesson.steps[place.step];
        let moves = step.beats[place.beat].opening_moves();

        let Started { mut runs, problem: setup_problem } = match previous {
            Some(previous) if !lesson.starts_run(place) => {
                let mut runs = continue_runs(lesson, &previous.after, moves, meter);
                if place.beat == 0 {
                    runs.begin_step();
                }
                Started { runs, problem: None }
            }
            _ => start_runs(lesson, place.step, &step.variants(), moves, meter),
        };

        let played = runs.play(lesson, step, moves, &path(place, &[Field("play")]));
        let subject = played.frames[played.frames.len() - 1].clone();
        Turn {
            place,
            before: runs.clone(),
            after: runs,
            frames: played.frames,
            subject,
            chosen: Vec::new(),
            problem: setup_problem.clone().or(played.problem),
            setup_problem,
        }
    }

    /// Plays one of the beat's choices, and records it. Returns whether it is right.
    pub(super) fn play(&mut self, lesson: &Lesson, choice: usize, meter: &Meter) -> bool {
        let step = &lesson.steps[self.place.step];
        let beat = &step.beats[self.place.beat];
        let moves = beat.moves(choice);

        let mut restart_problem = None;
        if let Some(variant) = beat.actions().get(choice).and_then(Action::restarts_as) {
            let started = start_runs(lesson, self.place.step, &[variant], moves, meter);
            self.after = started.runs;
            restart_problem = started.problem;
        } else {
            self.after = continue_runs(lesson, &self.before, moves, meter);
        }

        let moves_path = path(self.place, &beat.moves_path(choice));
        let played = self.after.play(lesson, step, moves, &moves_path);
        self.frames = played.frames;
        // A problem in the setup may have caused a move's problem, so the setup's problem comes
        // first.
        self.problem = restart_problem.or(self.setup_problem.clone()).or(played.problem);

        let is_right = match beat {
            Beat::Try { goal, .. } => {
                Claim::all(goal).iter().all(|claim| claim.holds(self.picture()))
            }
            Beat::Ask { options, .. } => options[choice].is_right(),
            Beat::Say { .. } => true,
        };
        self.chosen.push(Chosen { choice, is_right });
        is_right
    }

    pub fn latest_choice(&self) -> Option<usize> {
        self.chosen.last().map(|chosen| chosen.choice)
    }

    pub(super) fn latest_right_choice(&self) -> Option<usize> {
        self.chosen.iter().rfind(|chosen| chosen.is_right).map(|chosen| chosen.choice)
    }

    pub(super) fn is_latest_choice_right(&self) -> bool {
        self.chosen.last().is_some_and(|chosen| chosen.is_right)
    }

    pub(super) fn has_failed_with(&self, choice: usize) -> bool {
        self.chosen.iter().any(|chosen| chosen.choice == choice && !chosen.is_right)
    }

    /// Returns whether a choice was right, or `None` if it has not been tried.
    pub fn result_of(&self, choice: usize) -> Option<bool> {
        self.chosen.iter().find(|chosen| chosen.choice == choice).map(|chosen| chosen.is_right)
    }

    fn runs_at(&self, is_before: bool) -> &[Run] {
        if is_before { &self.before.runs } else { &self.after.runs }
    }

    /// Returns the first of the runs, before or after the choice that was played.
    pub(crate) fn session(&self, is_before: bool) -> &Session {
        &self.runs_at(is_before)[0].session
    }

    /// Lists the runs with their titles, before or after the choice that was played.
    pub(crate) fn sessions(&self, is_before: bool) -> Vec<(String, Session)> {
        let runs = self.runs_at(is_before);
        runs.iter().map(|run| (run.recorder.title.clone(), run.session.clone())).collect()
    }

    /// Lists every run, before and after the choice that was played.
    pub(super) fn runs(&self) -> impl Iterator<Item = &Run> {
        self.before.runs.iter().chain(&self.after.runs)
    }

    /// Returns the picture after the latest moves, including those of a choice.
    pub fn picture(&self) -> &Picture {
        &self.frames[self.frames.len() - 1]
    }
}
