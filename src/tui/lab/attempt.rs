//! One attempt at a task of the course, in which the learner injects a fault to reach a goal.
//!
//! The lab narrates the learner's fault as it does any other: it shows the key events, and then a
//! verdict. Meanwhile, a copy of the run (the *lookahead*) goes ahead to see whether the goal will
//! be reached. If so, the narration runs on until then, and otherwise it is cut short. Only then
//! does the screen give the result.
//!
//! The course's first task is not narrated. It plays *frames* instead, which are pictures in the
//! style of the first lesson, recorded from the finished run.
//!
//! All real times are in microseconds.

use faultlab_analysis::narration::walkthrough::VERDICT_PERIOD;
use faultlab_course::lessons::Predicate;
use faultlab_course::lessons::course::picture::Picture;
use faultlab_course::lessons::tutor::lookahead::{Lookahead, Outlook};
use faultlab_lab::Seek;
use faultlab_sim::{Instant, Span};

use super::clock::{STEPS_PER_SLICE, Stride};
use super::{Lab, Pacing, course_task};
use crate::tui::cast::motion;
use crate::tui::overview::focus::Narration;

/// For how long a fault that misses the goal plays at the lab's pace.
const MISS_US: u64 = 6_000_000;
/// The least time before any result, in which the learner can see what has happened.
const SHORTEST_US: u64 = 4_000_000;
/// The time in which a hurried attempt plays to its end.
const HURRY_US: u64 = 1_500_000;
/// How many times slower than a lesson's the first task's frames play. They have no sentences to
/// guide the learner.
const FRAMES_SLOWDOWN: u64 = 2;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Phase {
    /// The clock waits for the first fault.
    #[default]
    Choosing,
    Playing,
    /// The goal is not met, and the task allows another fault.
    Unfinished,
    Missed,
    Reached,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Attempt {
    pub phase: Phase,
    /// The index of the lesson's step that this is an attempt at.
    step: usize,
    lookahead: Option<Box<Lookahead>>,
    /// The lookahead's result, once it has one.
    outlook: Option<Outlook>,
    /// The time of the learner's latest command.
    acted_at: Instant,
    /// The real time since that command.
    played_us: u64,
    /// The real time for which the clock has hurried.
    hurried_us: u64,
    /// Whether the run is shown again, and so is not cut short.
    is_replay: bool,
    /// The condition of the goal that the run has missed.
    pub unmet: Option<Predicate>,
    /// The sentence on what the latest fault has done instead.
    pub effect: String,
    /// The first task's frames. Empty in every other task.
    pub frames: Vec<Picture>,
}

impl Attempt {
    pub(crate) fn has_result(&self) -> bool {
        !matches!(self.phase, Phase::Choosing | Phase::Playing)
    }

    /// Returns whether the attempt is shown as frames, which only the first task is.
    pub(crate) const fn uses_frames(&self) -> bool {
        !self.frames.is_empty()
    }

    /// Returns how far the frames have played, or `None` if they are not playing.
    pub(crate) fn frames_us(&self) -> Option<u64> {
        let played_us = motion::LEAD_US + self.played_us / FRAMES_SLOWDOWN;
        let is_moving = self.uses_frames() && played_us < motion::end_us(&self.frames);
        (self.phase == Phase::Playing && is_moving).then_some(played_us)
    }

    const fn goal_time(&self) -> Option<Instant> {
        match self.outlook {
            Some(Outlook::Reaches(at)) => Some(at),
            _ => None,
        }
    }

    const fn is_cut_short(&self) -> bool {
        matches!(self.outlook, Some(Outlook::Misses(_)))
            && !self.is_replay
            && self.played_us >= MISS_US
    }
}

/// Chooses which condition of a missed goal the result names. Prefers one that is also in
/// `unmet_now`, so that the screen confirms it. Among those, prefers a prohibition (`Not`) that the
/// fault has broken: "n1 has crashed" says more than "no request has failed".
fn condition_to_report(never_met: &[Predicate], unmet_now: &[Predicate]) -> Option<Predicate> {
    let is_prohibition = |condition: &Predicate| matches!(condition, Predicate::Not(_));
    // `false` sorts first.
    never_met
        .iter()
        .min_by_key(|condition| (!unmet_now.contains(condition), !is_prohibition(condition)))
        .cloned()
}

impl Lab {
    pub(crate) fn attempt(&self) -> Option<&Attempt> {
        self.exercise.as_deref()?.attempt()
    }

    fn attempt_mut(&mut self) -> Option<&mut Attempt> {
        self.exercise.as_deref_mut().filter(|exercise| exercise.controls_run())?.attempt.as_mut()
    }

    pub(crate) fn has_reached_goal(&self) -> bool {
        self.attempt().is_some_and(|attempt| attempt.phase == Phase::Reached)
    }

    /// Goes to the result if the attempt is playing. Until then, a fault may look as if it were
    /// contained.
    pub(crate) fn finish_playing_attempt(&mut self) {
        if self.attempt().is_some_and(|attempt| attempt.phase == Phase::Playing) {
            self.skip_to_result();
        }
    }

    /// Returns the run to the end of the attempt, if the learner has stepped back.
    pub(crate) fn return_to_result(&mut self) {
        if self.run.session.in_past() {
            self.skip_to_result();
        }
    }

    /// Returns whether the lab chooses what to show and how fast. It does in free use and in an
    /// attempt, but not in other lesson steps or in a talk.
    pub(super) fn sets_own_pace(&self) -> bool {
        self.user_controls_time() || self.attempt().is_some()
    }

    /// Begins an attempt if the lesson has come to a task of the course, and drops the attempt
    /// of any other step.
    pub(super) fn sync_attempt(&mut self) {
        let Some(exercise) = self.exercise.as_deref_mut() else { return };
        let step = exercise.tutor().step_index();
        exercise.attempt.take_if(|attempt| attempt.step != step);
        if exercise.attempt.is_some() || exercise.course_task().is_none() {
            return;
        }

        exercise.attempt = Some(Attempt { step, ..Attempt::default() });
        exercise.tutor.disable_lookahead_and_replacement();
        let is_solved = exercise.tutor().is_closed();
        if !exercise.is_first_task() {
            self.run.session.name_as_in_lab();
        }

        self.pacing = Pacing::default();
        self.reset_target();
        self.record_frames();

        // The task is solved already, so replay the solution from its last command.
        if is_solved {
            self.play_command();
            self.look_ahead_to_goal(&mut || false);
            self.replay_attempt();
        }
    }

    /// Plays what the learner's latest command leads to.
    pub(super) fn play_command(&mut self) {
        let Some(exercise) = self.exercise.as_deref_mut() else { return };
        if !exercise.controls_run() {
            return;
        }
        let Some(previous) = exercise.attempt.take() else { return };

        let lookahead = exercise.tutor().lookahead(&self.run.session);
        let acted_at = self.run.session.commands().last().map_or(Instant::ZERO, |(at, _)| *at);
        exercise.attempt = Some(Attempt {
            phase: Phase::Playing,
            step: previous.step,
            lookahead: Some(Box::new(lookahead)),
            acted_at,
            frames: previous.frames,
            ..Attempt::default()
        });
        self.run.running = true;
        self.run.event = None;
    }

    /// Plays the attempt again, from just before the learner's latest command.
    pub(crate) fn replay_attempt(&mut self) {
        let Some(attempt) = self.attempt_mut() else { return };
        let start = Instant(attempt.acted_at.0.saturating_sub(1));
        attempt.phase = Phase::Playing;
        attempt.is_replay = true;
        attempt.played_us = 0;
        attempt.hurried_us = 0;
        // Frames are recorded from the whole run, so replaying them needs no rewind.
        if !attempt.uses_frames() {
            self.seek(Seek::Time(start));
            self.pacing = Pacing::default();
        }
        self.run.running = true;
        self.run.event = None;
        self.refresh();
    }

    /// Records the frames of the run so far, if this is the first task.
    fn record_frames(&mut self) {
        let Some(exercise) = self.controlling_exercise() else { return };
        if !exercise.is_first_task() {
            return;
        }
        let Some((task_index, _)) = exercise.course_task() else { return };

        let start = exercise.tutor().start_of_step(task_index);
        let frames = course_task::first_frames(&self.run.session, start);
        if let Some(attempt) = self.attempt_mut() {
            attempt.frames = frames;
        }
    }

    /// Runs the copy ahead until it is known whether the goal will be reached, or `out_of_time`.
    pub(super) fn look_ahead_to_goal(&mut self, out_of_time: &mut dyn FnMut() -> bool) {
        let Some(attempt) = self.attempt_mut() else { return };
        let Some(lookahead) = &mut attempt.lookahead else { return };
        loop {
            attempt.outlook = lookahead.work(STEPS_PER_SLICE);
            if attempt.outlook.is_some() {
                break;
            }
            if out_of_time() {
                return;
            }
        }
        attempt.lookahead = None;

        // The first task's frames are recorded from the whole run, and then played from the start.
        if attempt.uses_frames() {
            attempt.played_us = 0;
            self.run_to_attempt_end();
            self.record_frames();
        }
    }

    /// Returns the time at which the attempt's run reaches the goal, if it does.
    pub(super) fn goal_time(&self) -> Option<Instant> {
        self.attempt()?.goal_time()
    }

    /// Returns the time at which the attempt stops playing, as far as that is known.
    pub(super) fn attempt_end(&self) -> Option<Instant> {
        let attempt = self.attempt()?;
        let default_end = attempt.acted_at + VERDICT_PERIOD;
        if attempt.uses_frames() {
            return match attempt.outlook.as_ref()? {
                Outlook::Reaches(goal_time) => Some(*goal_time),
                Outlook::Misses(_) => Some(default_end),
            };
        }

        let narration = self.narration_of_attempt();
        let verdict_at =
            narration.map_or(default_end, |narration| narration.walkthrough.verdict_at);
        Some(verdict_at.max(attempt.goal_time().unwrap_or_default()))
    }

    /// Returns the narration of the learner's latest fault. Returns `None` during a replay that has
    /// not reached the fault yet.
    fn narration_of_attempt(&self) -> Option<&Narration> {
        let acted_at = self.attempt()?.acted_at;
        let narration = self.pacing.narrator.narration.as_ref()?;
        (narration.walkthrough.fault_change.at >= acted_at).then_some(narration)
    }

    /// Returns whether the lab's own pace would keep the learner waiting for the result.
    pub(super) fn is_attempt_hurrying(&self) -> bool {
        let Some(attempt) = self.attempt() else { return false };
        if attempt.uses_frames() {
            return true;
        }
        let is_overdue = attempt.is_cut_short()
            || self.narration_of_attempt().is_some_and(Narration::has_verdict);
        is_overdue && !self.run.speed.is_fixed()
    }

    /// Returns how far a tick must go for the attempt to reach its end within `HURRY_US`.
    pub(super) fn pace_by_attempt(&mut self, real_us: u64) -> Stride {
        let now = self.run.session.clock();
        let remaining = self.attempt_end().map_or(Span::ZERO, |end| end.since(now));
        let Some(attempt) = self.attempt_mut() else { return Stride::default() };
        let real_us_left = HURRY_US.saturating_sub(attempt.hurried_us).max(real_us).max(1);
        attempt.hurried_us += real_us;

        if remaining > Span::ZERO {
            self.leave_shots();
            self.run.speed.catch_up(remaining, real_us_left);
        }
        // Spread the remaining simulated time evenly over the real time that is left.
        let share_of_tick = Span((remaining.0 * real_us).div_ceil(real_us_left));
        Stride { target: Some(now + share_of_tick), limit: None }
    }

    /// Adds a tick of playback to the attempt, and gives the result once the learner has seen
    /// enough.
    pub(super) fn follow_attempt(&mut self, real_us: u64) {
        let Some(attempt) = self.attempt_mut() else { return };
        if attempt.phase != Phase::Playing {
            return;
        }

        attempt.played_us += real_us;
        self.move_verdict_to_goal();
        if self.has_attempt_played_out() {
            self.conclude_attempt();
        }
    }

    /// Returns whether the learner has seen all that comes before the result.
    fn has_attempt_played_out(&self) -> bool {
        let Some(attempt) = self.attempt() else { return false };
        let is_computing = attempt.outlook.is_none() || self.pacing.narrator.is_searching();
        let is_playing_frames = attempt.frames_us().is_some();
        if is_computing || is_playing_frames || attempt.played_us < SHORTEST_US {
            return false;
        }
        if self.awaits_verdict(attempt) {
            return false;
        }
        self.attempt_end().is_some_and(|end| self.run.session.clock() >= end)
    }

    /// Returns whether the attempt is being narrated in full, and the verdict is still to come.
    fn awaits_verdict(&self, attempt: &Attempt) -> bool {
        if attempt.uses_frames() || attempt.is_cut_short() {
            return false;
        }
        let narration = self.pacing.narrator.narration.as_ref();
        self.follows_topic() && narration.is_some_and(|narration| !narration.has_verdict())
    }

    /// Moves the narration's verdict to the time at which the goal is reached, if it will be.
    fn move_verdict_to_goal(&mut self) {
        let Some(attempt) = self.attempt() else { return };
        if self.narration_of_attempt().is_none() {
            return;
        }
        let verdict_at = match attempt.outlook {
            Some(Outlook::Reaches(goal_time)) => goal_time,
            // Gossip and failure detectors usually wait longer for a verdict. After a miss, use the
            // short period, because the long wait would flatten the chart.
            Some(Outlook::Misses(_)) if self.run.session.facts().acts_over_seconds => {
                attempt.acted_at + VERDICT_PERIOD
            }
            _ => return,
        };
        self.pacing.narrator.move_verdict(verdict_at);
    }

    /// Goes to the result at once.
    pub(super) fn skip_to_result(&mut self) {
        let acted_at = self.attempt().map_or(Instant::ZERO, |attempt| attempt.acted_at);
        // A replay starts just before the latest fault, so first advance to the fault.
        if self.run.session.clock() < acted_at {
            self.advance_slice(acted_at, u64::MAX);
            self.refresh();
        }
        self.search_walkthrough(&mut || false);
        self.look_ahead_to_goal(&mut || false);
        self.move_verdict_to_goal();
        self.run_to_attempt_end();
        self.conclude_attempt();
    }

    fn run_to_attempt_end(&mut self) {
        let Some(end) = self.attempt_end() else { return };
        if end <= self.run.session.clock() {
            return;
        }
        // The tutor stops once, at the goal, so it may take a second call to reach the end.
        self.advance_slice(end, u64::MAX);
        self.advance_slice(end, u64::MAX);
        self.refresh();
    }

    /// Judges the attempt, and pauses the run on its result.
    fn conclude_attempt(&mut self) {
        let effect = self.effect_of_attempt();
        let Some(exercise) = self.exercise.as_deref_mut() else { return };
        exercise.tutor.judge(&self.run.session);

        let tutor = exercise.tutor();
        let phase = if tutor.is_closed() {
            Phase::Reached
        } else if tutor.faults_left(&self.run.session) == Some(0) {
            Phase::Missed
        } else {
            Phase::Unfinished
        };
        let unmet_now = tutor.unmet_parts(&self.run.session);

        let Some(attempt) = &mut exercise.attempt else { return };
        attempt.phase = phase;
        attempt.effect = effect;
        attempt.unmet = match &attempt.outlook {
            Some(Outlook::Misses(never_met)) => condition_to_report(never_met, &unmet_now),
            _ => unmet_now.into_iter().next(),
        };
        if phase == Phase::Missed {
            // The result quotes the first hint.
            exercise.show_hints(&mut self.run.session, 1);
        }

        self.run.running = false;
        self.pacing.narrator.conclude();
        self.refresh();
    }
}
