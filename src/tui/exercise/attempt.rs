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

use super::{ExerciseScreen, course_task};
use crate::tui::cast::motion;
use crate::tui::lab::Lab;
use crate::tui::lab::clock::{STEPS_PER_SLICE, Stride};
use crate::tui::lab::guidance::{Goal, Guide};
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

    pub(super) fn goal(&self) -> Goal {
        Goal { at: self.goal_time(), is_reached: self.phase == Phase::Reached }
    }

    const fn is_cut_short(&self) -> bool {
        matches!(self.outlook, Some(Outlook::Misses(_)))
            && !self.is_replay
            && self.played_us >= MISS_US
    }

    /// Returns the narration of the learner's latest fault. Returns `None` during a replay that has
    /// not reached the fault yet.
    fn narration<'a>(&self, lab: &'a Lab) -> Option<&'a Narration> {
        lab.narration().filter(|narration| narration.walkthrough.fault_change.at >= self.acted_at)
    }

    /// Returns whether the attempt is being narrated in full, and the verdict is still to come.
    fn awaits_verdict(&self, lab: &Lab) -> bool {
        let is_narrated = !self.uses_frames() && !self.is_cut_short() && lab.follows_topic();
        is_narrated && lab.narration().is_some_and(|narration| !narration.has_verdict())
    }

    /// Moves the narration's verdict to the time at which the goal is reached, if it will be.
    fn move_verdict_to_goal(&self, lab: &mut Lab) {
        if self.narration(lab).is_none() {
            return;
        }
        let verdict_at = match self.outlook {
            Some(Outlook::Reaches(goal_time)) => goal_time,
            // Gossip and failure detectors usually wait longer for a verdict. After a miss, use the
            // short period, because the long wait would flatten the chart.
            Some(Outlook::Misses(_)) if lab.session().facts().acts_over_seconds => {
                self.acted_at + VERDICT_PERIOD
            }
            _ => return,
        };
        lab.narrator().move_verdict(verdict_at);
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

impl ExerciseScreen {
    fn attempt_mut(&mut self) -> Option<&mut Attempt> {
        if self.controls_run() { self.attempt.as_mut() } else { None }
    }

    /// Begins an attempt if the lesson has come to a task of the course, and drops the attempt
    /// of any other step.
    pub(super) fn sync_attempt(&mut self, lab: &mut Lab) {
        let step = self.tutor.step_index();
        self.attempt.take_if(|attempt| attempt.step != step);
        if self.attempt.is_some() || self.course_task().is_none() {
            return;
        }

        self.attempt = Some(Attempt { step, ..Attempt::default() });
        self.tutor.disable_lookahead_and_replacement();
        if !self.is_first_task() {
            lab.run.session.name_as_in_lab();
        }

        lab.restart_narration();
        lab.reset_target();
        self.record_frames(lab);

        // The task is solved already, so replay the solution from its last command.
        if self.tutor.is_closed() {
            self.play_command(lab);
            self.look_ahead_to_goal(lab, &mut || false);
            self.replay_attempt(lab);
        }
    }

    /// Plays what the learner's latest command leads to.
    pub(super) fn play_command(&mut self, lab: &mut Lab) {
        let Some(previous) = self.attempt_mut().map(std::mem::take) else { return };
        let lookahead = self.tutor.lookahead(lab.session());
        let acted_at = lab.session().commands().last().map_or(Instant::ZERO, |(at, _)| *at);
        self.attempt = Some(Attempt {
            phase: Phase::Playing,
            step: previous.step,
            lookahead: Some(Box::new(lookahead)),
            acted_at,
            frames: previous.frames,
            ..Attempt::default()
        });
        self.guide(lab);
        lab.run.running = true;
        lab.run.event = None;
    }

    /// Plays the attempt again, from just before the learner's latest command.
    pub(super) fn replay_attempt(&mut self, lab: &mut Lab) {
        let Some(attempt) = self.attempt_mut() else { return };
        attempt.phase = Phase::Playing;
        attempt.is_replay = true;
        attempt.played_us = 0;
        attempt.hurried_us = 0;
        // Frames are recorded from the whole run, so replaying them needs no rewind.
        if !attempt.uses_frames() {
            lab.seek(Seek::Time(Instant(attempt.acted_at.0.saturating_sub(1))));
            lab.restart_narration();
        }
        lab.run.running = true;
        lab.run.event = None;
        self.refresh_with(lab);
    }

    /// Records the frames of the run so far, if this is the first task.
    fn record_frames(&mut self, lab: &Lab) {
        if !self.is_first_task() || !self.controls_run() {
            return;
        }
        let Some((task_index, _)) = self.course_task() else { return };

        let frames = course_task::first_frames(lab.session(), self.tutor.start_of_step(task_index));
        if let Some(attempt) = self.attempt_mut() {
            attempt.frames = frames;
        }
    }

    /// Runs the copy ahead until it is known whether the goal will be reached, or `out_of_time`.
    pub(super) fn look_ahead_to_goal(
        &mut self,
        lab: &mut Lab,
        out_of_time: &mut dyn FnMut() -> bool,
    ) {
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
            self.run_to_attempt_end(lab);
            self.record_frames(lab);
        }
        self.guide(lab);
    }

    /// Returns the time at which the attempt stops playing, as far as that is known.
    pub(super) fn attempt_end(&self, lab: &Lab) -> Option<Instant> {
        let attempt = self.attempt()?;
        let default_end = attempt.acted_at + VERDICT_PERIOD;
        if attempt.uses_frames() {
            return match attempt.outlook.as_ref()? {
                Outlook::Reaches(goal_time) => Some(*goal_time),
                Outlook::Misses(_) => Some(default_end),
            };
        }

        let narration = attempt.narration(lab);
        let verdict_at =
            narration.map_or(default_end, |narration| narration.walkthrough.verdict_at);
        Some(verdict_at.max(attempt.goal_time().unwrap_or_default()))
    }

    /// Returns whether the lab's own pace would keep the learner waiting for the result.
    pub(super) fn is_attempt_hurrying(&self, lab: &Lab) -> bool {
        let Some(attempt) = self.attempt() else { return false };
        if attempt.uses_frames() {
            return true;
        }
        let is_overdue =
            attempt.is_cut_short() || attempt.narration(lab).is_some_and(Narration::has_verdict);
        is_overdue && !lab.run.speed.is_fixed()
    }

    /// Returns how far a tick must go for the attempt to reach its end within `HURRY_US`.
    pub(super) fn pace_by_attempt(&mut self, lab: &mut Lab, real_us: u64) -> Stride {
        let now = lab.session().clock();
        let remaining = self.attempt_end(lab).map_or(Span::ZERO, |end| end.since(now));
        let Some(attempt) = self.attempt_mut() else { return Stride::default() };
        let real_us_left = HURRY_US.saturating_sub(attempt.hurried_us).max(real_us).max(1);
        attempt.hurried_us += real_us;

        if remaining > Span::ZERO {
            lab.leave_shots();
            lab.run.speed.catch_up(remaining, real_us_left);
        }
        // Spread the remaining simulated time evenly over the real time that is left.
        let share_of_tick = Span((remaining.0 * real_us).div_ceil(real_us_left));
        Stride { target: Some(now + share_of_tick), limit: None }
    }

    /// Adds a tick of playback to the attempt, and gives the result once the learner has seen
    /// enough.
    pub(super) fn follow_attempt(&mut self, lab: &mut Lab, real_us: u64) {
        let Some(attempt) = self.attempt_mut().filter(|attempt| attempt.phase == Phase::Playing)
        else {
            return;
        };
        attempt.played_us += real_us;
        attempt.move_verdict_to_goal(lab);
        if self.has_attempt_played_out(lab) {
            self.conclude_attempt(lab);
        }
    }

    /// Returns whether the learner has seen all that comes before the result.
    fn has_attempt_played_out(&self, lab: &Lab) -> bool {
        let Some(attempt) = self.attempt() else { return false };
        let is_computing = attempt.outlook.is_none() || lab.is_seeking_walkthrough();
        let is_playing_frames = attempt.frames_us().is_some();
        if is_computing || is_playing_frames || attempt.played_us < SHORTEST_US {
            return false;
        }
        !attempt.awaits_verdict(lab)
            && self.attempt_end(lab).is_some_and(|end| lab.session().clock() >= end)
    }

    /// Goes to the result at once.
    pub(super) fn skip_to_result(&mut self, lab: &mut Lab) {
        let acted_at = self.attempt().map_or(Instant::ZERO, |attempt| attempt.acted_at);
        // A replay starts just before the latest fault, so first advance to the fault.
        if lab.session().clock() < acted_at {
            self.advance(&mut lab.run.session, acted_at, u64::MAX);
            self.refresh_with(lab);
        }
        lab.search_walkthrough(&mut || false);
        self.look_ahead_to_goal(lab, &mut || false);
        if let Some(attempt) = self.attempt() {
            attempt.move_verdict_to_goal(lab);
        }
        self.run_to_attempt_end(lab);
        self.conclude_attempt(lab);
    }

    fn run_to_attempt_end(&mut self, lab: &mut Lab) {
        let Some(end) = self.attempt_end(lab).filter(|end| *end > lab.session().clock()) else {
            return;
        };
        // The tutor stops once, at the goal, so it may take a second call to reach the end.
        self.advance(&mut lab.run.session, end, u64::MAX);
        self.advance(&mut lab.run.session, end, u64::MAX);
        self.refresh_with(lab);
    }

    /// Judges the attempt, and pauses the run on its result.
    fn conclude_attempt(&mut self, lab: &mut Lab) {
        let effect = self.effect_of_attempt(lab);
        self.tutor.judge(lab.session());

        let phase = if self.tutor.is_closed() {
            Phase::Reached
        } else if self.tutor.faults_left(lab.session()) == Some(0) {
            Phase::Missed
        } else {
            Phase::Unfinished
        };
        let unmet_now = self.tutor.unmet_parts(lab.session());

        let Some(attempt) = &mut self.attempt else { return };
        attempt.phase = phase;
        attempt.effect = effect;
        attempt.unmet = match &attempt.outlook {
            Some(Outlook::Misses(never_met)) => condition_to_report(never_met, &unmet_now),
            _ => unmet_now.into_iter().next(),
        };
        if phase == Phase::Missed {
            // The result quotes the first hint.
            self.show_hints(&mut lab.run.session, 1);
        }

        lab.run.running = false;
        lab.narrator().conclude();
        self.refresh_with(lab);
    }
}
