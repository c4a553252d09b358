//! One attempt at a task of the course.
//!
//! The lab plays the learner's fault as it plays any other. Meanwhile a copy of the run goes ahead
//! to the goal. If it gets there, the walkthrough runs on until then, and otherwise it is cut short. Only
//! then does the screen give the result. All real times are in microseconds.

use super::clock::{STEPS_PER_SLICE, Stride};
use super::{Lab, Pacing, course_task};
use crate::lab::Seek;
use crate::lessons::Predicate;
use crate::lessons::course::picture::Picture;
use crate::lessons::tutor::lookahead::{Lookahead, Outlook};
use crate::narration::walkthrough::VERDICT_PERIOD;
use crate::sim::{Instant, Span};
use crate::tui::cast::motion;
use crate::tui::overview::focus::Narration;
use crate::tui::views::view_inputs::Selection;

/// For how long a fault that misses the goal plays at the lab's pace.
const MISS_US: u64 = 6_000_000;
/// The least time before any result, in which the learner can see what has happened.
const SHORTEST_US: u64 = 4_000_000;
/// The time for the rest of the way.
const HURRY_US: u64 = 1_500_000;
/// No sentence leads the eye through the first task's frames, so they are slower than a lesson's.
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
    outlook: Option<Outlook>,
    /// The time of the learner's latest command.
    acted_at: Instant,
    /// The time since that command, and that for which the clock has hurried.
    played_us: u64,
    hurried_us: u64,
    /// Whether the run is shown again, and so is not cut short.
    is_replay: bool,
    /// The part of the goal that the run has missed.
    pub unmet: Option<Predicate>,
    /// The sentence on what the latest fault has done instead.
    pub effect: String,
    /// The pictures that the first task has in place of the lab's.
    pub frames: Vec<Picture>,
}

impl Attempt {
    pub fn has_result(&self) -> bool {
        !matches!(self.phase, Phase::Choosing | Phase::Playing)
    }

    /// Returns how far the frames have played, or `None` if they are at rest.
    pub fn frames_us(&self) -> Option<u64> {
        let played_us = motion::LEAD_US + self.played_us / FRAMES_SLOWDOWN;
        let is_moving = !self.frames.is_empty() && played_us < motion::end_us(&self.frames);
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

/// Chooses the part of a goal to name among those that never hold. The screen must bear it out, so
/// it should be `unmet_now` too. A condition that the fault has broken says more than a missing event.
fn telling_part(never: &[Predicate], unmet_now: &[Predicate]) -> Option<Predicate> {
    let rank = |part: &&Predicate| {
        let is_condition = matches!(part, Predicate::Not(_));
        (!unmet_now.contains(part), !is_condition)
    };
    never.iter().min_by_key(rank).cloned()
}

impl Lab {
    pub(crate) fn attempt(&self) -> Option<&Attempt> {
        self.exercise()?.attempt()
    }

    fn attempt_mut(&mut self) -> Option<&mut Attempt> {
        self.exercise_mut().filter(|lesson| lesson.leads())?.attempt.as_mut()
    }

    pub(crate) fn has_reached_goal(&self) -> bool {
        self.attempt().is_some_and(|attempt| attempt.phase == Phase::Reached)
    }

    /// Goes to the result if the attempt is playing. Until then, a fault may look as if it were contained.
    pub(crate) fn finish_playing_attempt(&mut self) {
        if self.attempt().is_some_and(|attempt| attempt.phase == Phase::Playing) {
            self.skip_to_result();
        }
    }

    /// Returns the run to the end of the attempt, if the learner has stepped back.
    pub(crate) fn return_to_result(&mut self) {
        if self.session.in_past() {
            self.skip_to_result();
        }
    }

    /// Returns whether the lab chooses the subject and the pace, as it does unless a lesson or a talk does.
    pub(super) fn sets_own_pace(&self) -> bool {
        self.user_controls_time() || self.attempt().is_some()
    }

    /// Begins an attempt if the lesson has come to a task of the course, and drops that of another step.
    pub(super) fn sync_attempt(&mut self) {
        let Some(lesson) = self.exercise_mut() else { return };
        let step = lesson.tutor().step_index();
        lesson.attempt.take_if(|attempt| attempt.step != step);
        if lesson.attempt.is_some() || lesson.course_task().is_none() {
            return;
        }
        lesson.attempt = Some(Attempt { step, ..Attempt::default() });
        lesson.tutor.leave_attempts_to_caller();
        let is_solved = lesson.tutor().is_closed();
        if !lesson.is_first_task() {
            self.session.name_as_in_lab();
        }
        self.pacing = Pacing::default();
        self.aim = Selection::Nothing;
        self.mark = None;
        self.record_frames();
        if is_solved {
            self.play_command();
            self.look_ahead_to_goal(&mut || false);
            self.replay_attempt();
        }
    }

    /// Plays what the learner's latest command leads to.
    pub(super) fn play_command(&mut self) {
        let Some(lesson) = self.guide.as_deref_mut().filter(|lesson| lesson.leads()) else {
            return;
        };
        let Some(Attempt { step, frames, .. }) = lesson.attempt.take() else { return };
        lesson.attempt = Some(Attempt {
            phase: Phase::Playing,
            step,
            lookahead: Some(Box::new(lesson.tutor().lookahead(&self.session))),
            acted_at: self.session.commands().last().map_or(Instant::ZERO, |(at, _)| *at),
            frames,
            ..Attempt::default()
        });
        self.running = true;
        self.event = None;
    }

    /// Plays the attempt again, from just before the learner's latest command.
    pub(crate) fn replay_attempt(&mut self) {
        let Some(attempt) = self.attempt_mut() else { return };
        let start = Instant(attempt.acted_at.0.saturating_sub(1));
        attempt.phase = Phase::Playing;
        attempt.is_replay = true;
        attempt.played_us = 0;
        attempt.hurried_us = 0;
        // The first task's frames have the whole run.
        if attempt.frames.is_empty() {
            self.seek(Seek::Time(start));
            self.pacing = Pacing::default();
        }
        self.running = true;
        self.event = None;
        self.refresh();
    }

    fn record_frames(&mut self) {
        let Some(lesson) = self.leading_lesson().filter(|lesson| lesson.is_first_task()) else {
            return;
        };
        let Some((index, _)) = lesson.course_task() else { return };
        let start = lesson.tutor().start_of_step(index);
        let frames = course_task::first_frames(&self.session, start);
        if let Some(attempt) = self.attempt_mut() {
            attempt.frames = frames;
        }
    }

    pub(super) fn look_ahead_to_goal(&mut self, out_of_time: &mut dyn FnMut() -> bool) {
        let Some(attempt) = self.attempt_mut() else { return };
        let Some(lookahead) = &mut attempt.lookahead else { return };
        attempt.outlook = lookahead.work(STEPS_PER_SLICE);
        while attempt.outlook.is_none() && !out_of_time() {
            attempt.outlook = lookahead.work(STEPS_PER_SLICE);
        }
        if attempt.outlook.is_none() {
            return;
        }
        attempt.lookahead = None;
        if !attempt.frames.is_empty() {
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
        let usual = attempt.acted_at + VERDICT_PERIOD;
        if !attempt.frames.is_empty() {
            return attempt.outlook.as_ref().map(|_| attempt.goal_time().unwrap_or(usual));
        }
        let verdict = self.narration_of_attempt().map_or(usual, |told| told.walkthrough.verdict_at);
        Some(verdict.max(attempt.goal_time().unwrap_or_default()))
    }

    /// Returns the narration of the learner's latest fault, which a replay has yet to come to.
    fn narration_of_attempt(&self) -> Option<&Narration> {
        let acted_at = self.attempt()?.acted_at;
        self.pacing
            .narrator
            .narration
            .as_ref()
            .filter(|told| told.walkthrough.occasion.at >= acted_at)
    }

    /// Returns whether the lab's own pace would keep the learner waiting for the result.
    pub(super) fn is_attempt_hurrying(&self) -> bool {
        self.attempt().is_some_and(|attempt| {
            let is_overdue = attempt.is_cut_short()
                || self.narration_of_attempt().is_some_and(Narration::has_verdict);
            !attempt.frames.is_empty() || is_overdue && !self.pace.is_by_hand()
        })
    }

    pub(super) fn pace_by_attempt(&mut self, real_us: u64) -> Stride {
        let now = self.session.clock();
        let rest = self.attempt_end().map_or(Span::ZERO, |end| end.since(now));
        let Some(attempt) = self.attempt_mut() else { return Stride::default() };
        let left_us = HURRY_US.saturating_sub(attempt.hurried_us).max(real_us).max(1);
        attempt.hurried_us += real_us;
        if rest > Span::ZERO {
            self.leave_shots();
            self.pace.catch_up(rest, left_us);
        }
        Stride { target: Some(now + Span((rest.0 * real_us).div_ceil(left_us))), limit: None }
    }

    /// Adds a tick of playback to the attempt, and gives the result if its walkthrough has been told.
    pub(super) fn follow_attempt(&mut self, real_us: u64) {
        let Some(attempt) = self.attempt_mut().filter(|own| own.phase == Phase::Playing) else {
            return;
        };
        attempt.played_us += real_us;
        let is_known = attempt.outlook.is_some();
        let is_film_over = attempt.frames_us().is_none();
        let needs_no_verdict = !attempt.frames.is_empty() || attempt.is_cut_short();
        let is_seen = attempt.played_us >= SHORTEST_US;
        self.move_verdict_to_goal();
        let narrator = &self.pacing.narrator;
        let is_told = needs_no_verdict
            || !self.follows_topic()
            || narrator.narration.as_ref().is_none_or(Narration::has_verdict);
        let has_arrived = self.attempt_end().is_some_and(|end| self.session.clock() >= end);
        if is_known && is_seen && is_film_over && is_told && has_arrived && !narrator.is_searching()
        {
            self.conclude_attempt();
        }
    }

    fn move_verdict_to_goal(&mut self) {
        let (Some(attempt), Some(_)) = (self.attempt(), self.narration_of_attempt()) else {
            return;
        };
        let at = match attempt.outlook {
            Some(Outlook::Reaches(at)) => at,
            // The long wait for a detector's verdict would flatten its chart.
            Some(Outlook::Misses(_)) if self.session.facts().acts_over_seconds => {
                attempt.acted_at + VERDICT_PERIOD
            }
            _ => return,
        };
        self.pacing.narrator.move_verdict(at);
    }

    /// Goes to the result at once.
    pub(super) fn skip_to_result(&mut self) {
        let acted_at = self.attempt().map_or(Instant::ZERO, |attempt| attempt.acted_at);
        // A replay has no walkthrough of the last fault until it gets there.
        if self.session.clock() < acted_at {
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
        let Some(end) = self.attempt_end().filter(|end| *end > self.session.clock()) else {
            return;
        };
        // The tutor stops once, at the goal.
        for _ in 0..2 {
            self.advance_slice(end, u64::MAX);
        }
        self.refresh();
    }

    fn conclude_attempt(&mut self) {
        let effect = self.effect_of_attempt();
        let Some(lesson) = self.guide.as_deref_mut() else { return };
        lesson.tutor.judge(&self.session);
        let phase = match lesson.tutor().faults_left(&self.session) {
            _ if lesson.tutor().is_closed() => Phase::Reached,
            Some(0) => Phase::Missed,
            _ => Phase::Unfinished,
        };
        let unmet_now = lesson.tutor().unmet_parts(&self.session);
        let Some(attempt) = &mut lesson.attempt else { return };
        attempt.phase = phase;
        attempt.effect = effect;
        attempt.unmet = match &attempt.outlook {
            Some(Outlook::Misses(never)) => telling_part(never, &unmet_now),
            _ => unmet_now.into_iter().next(),
        };
        if phase == Phase::Missed {
            // The result quotes the first hint.
            lesson.show_hints(&mut self.session, 1);
        }
        self.running = false;
        self.pacing.narrator.conclude();
        self.refresh();
    }
}
