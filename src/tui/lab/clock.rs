//! Plays one tick. Picks the `ClockOwner`, asks it how far to go (a `Stride`), and simulates that
//! far.

use faultlab_sim::Instant;

use super::{Lab, auto_speed};
use crate::tui::overview::side_by_side::CATCH_UP_LAG;

/// Number of simulation steps that playback runs between checks of the frame deadline.
pub(super) const STEPS_PER_SLICE: u64 = 256;

/// What decides how far a tick of playback goes. If several apply, the first in this order does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum ClockOwner {
    /// The user, who delivers each message or plays a script.
    Manual,
    /// The playback of a real incident, which moves over samples that were simulated in advance.
    IncidentStory,
    /// An incident in a lesson or a talk, which slows down near its events.
    GuidedIncident,
    /// A lesson, a talk, or a recording of a set length.
    Guide,
    /// An attempt at a task of the course, on its way to the result.
    Attempt,
    /// The automatic speed, while the cluster starts and in views that show all messages.
    Speed,
    /// The narrator, which shows the key events after a fault or a repair, and then a verdict.
    Narrator,
    /// The follower, which animates one request or election after another whenever there is
    /// nothing to narrate.
    Follower,
}

/// How far the clock's owner lets one tick go.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Stride {
    /// The time to reach. Without one, the speed decides.
    pub target: Option<Instant>,
    /// A time that the tick must not pass.
    pub limit: Option<Instant>,
}

impl Lab {
    fn clock_owner(&self) -> ClockOwner {
        if self.is_in_manual_mode() {
            return ClockOwner::Manual;
        }
        let is_guided = !self.sets_own_pace();
        if self.incident.shown().is_some() {
            return if is_guided { ClockOwner::GuidedIncident } else { ClockOwner::IncidentStory };
        }
        if is_guided || self.run.speed.is_timed() {
            return ClockOwner::Guide;
        }

        // Start-up is normally hurried through. But a protocol that decides only once does so while
        // the cluster starts, so there it has to be shown.
        let is_starting =
            auto_speed::is_starting_up(self) && !self.run.session.facts().decides_once;
        if self.is_attempt_hurrying() {
            ClockOwner::Attempt
        } else if is_starting || !self.follows_topic() {
            ClockOwner::Speed
        } else if self.is_narrating() && !self.run.speed.is_fixed_above_real_time() {
            ClockOwner::Narrator
        } else {
            ClockOwner::Follower
        }
    }

    /// Plays a tick of `real_us` wall-clock microseconds. Jumps and the background work of
    /// incidents and comparisons go on even while playback is paused.
    pub(super) fn play(&mut self, real_us: u64, out_of_time: &mut dyn FnMut() -> bool) {
        // This comes before the check for a pause, because the request that is animated on an
        // incident's map finishes its trip even then.
        if self.clock_owner() == ClockOwner::IncidentStory {
            self.play_story(real_us);
        }
        self.work_on_incident(out_of_time);
        if self.run.jump.is_some() {
            self.continue_jump(out_of_time);
        }
        self.catch_up_comparison(out_of_time);
        if !self.run.running || self.waits_for_other() {
            return;
        }

        self.drop_outdated_shots();
        let stride = match self.clock_owner() {
            ClockOwner::Manual => return self.play_messages(real_us),
            // `play_story` has already played this tick.
            ClockOwner::IncidentStory => return,
            ClockOwner::GuidedIncident => self.pace_by_incident(),
            ClockOwner::Guide => {
                self.run.speed.follow(auto_speed::read(self));
                Stride::default()
            }
            ClockOwner::Attempt => self.pace_by_attempt(real_us),
            ClockOwner::Speed => self.pace_by_speed(real_us),
            // A tick that takes no time only does background work, and must not begin an animation.
            ClockOwner::Narrator | ClockOwner::Follower if real_us == 0 => self.pace_by_speed(0),
            ClockOwner::Narrator => self.pace_by_narrator(real_us),
            ClockOwner::Follower => self.pace_by_follower(real_us, out_of_time),
        };
        self.advance_clock(stride, real_us, out_of_time);
        self.follow_attempt(real_us);
    }

    /// Brings the comparison run, if any, towards this run's clock.
    fn catch_up_comparison(&mut self, out_of_time: &mut dyn FnMut() -> bool) {
        let Some(comparison) = self.comparison.as_deref_mut() else { return };
        comparison.follow(&self.run.session, out_of_time);
        let other_clock = comparison.session().clock();
        self.compared.is_catching_up = other_clock + CATCH_UP_LAG < self.run.snapshot.now;
        self.judge_comparison();
    }

    fn pace_by_incident(&mut self) -> Stride {
        let Some(player) = self.incident.shown() else { return Stride::default() };
        self.run.speed.follow_incident(player.event_proximity(&self.run.session));
        let end = player.incident.end().max(self.run.session.clock());
        Stride { target: None, limit: Some(end) }
    }

    fn advance_clock(
        &mut self,
        stride: Stride,
        real_us: u64,
        out_of_time: &mut dyn FnMut() -> bool,
    ) {
        let start = self.run.session.clock();
        let wanted = self.stride_target(stride, real_us);
        let target = self.next_pause().map_or(wanted, |pause| pause.min(wanted));

        let mut has_arrived = self.advance_slice(target, STEPS_PER_SLICE);
        while !has_arrived && !out_of_time() {
            has_arrived = self.advance_slice(target, STEPS_PER_SLICE);
        }
        if self.is_paused_by_exercise() || self.run.is_over() {
            self.run.running = false;
        }

        let end = self.run.session.clock();
        let is_behind = !has_arrived;
        self.pacing.playback.record((start, end), real_us);
        self.run.speed.made(end.since(start), real_us, is_behind);
        self.stop_at_end();
        self.refresh_played(real_us);
    }

    /// Returns the time to which a stride leads. At the automatic speed, an exercise may hurry on.
    fn stride_target(&mut self, stride: Stride, real_us: u64) -> Instant {
        let now = self.run.session.clock();
        let mut target = match stride.target {
            Some(target) => target,
            None => now + self.run.speed.due(real_us),
        };
        if let Some(limit) = stride.limit {
            target = target.min(limit);
        }
        if !self.run.speed.is_fixed()
            && let Some(exercise) = self.exercise.as_deref_mut()
        {
            target = exercise.hurry(now, target, real_us);
        }
        target
    }

    /// Returns the first time at which a talk, a recording, an attempt or a script stops the clock.
    fn next_pause(&self) -> Option<Instant> {
        let now = self.run.session.clock();
        let next_sentence =
            self.run.session.next_input().filter(|next| next.input.script_line().is_some());
        let pauses = [
            self.talk_bounds.and_then(|bounds| bounds.until),
            self.limits.horizon,
            self.attempt_end().map(|end| end.max(now)),
            next_sentence.map(|sentence| sentence.at.max(now)),
        ];
        pauses.into_iter().flatten().min()
    }

    /// Simulates at most `steps_max` steps towards `target`. Returns whether it got there.
    pub(super) fn advance_slice(&mut self, target: Instant, steps_max: u64) -> bool {
        match &mut self.exercise {
            Some(exercise) => exercise.advance(&mut self.run.session, target, steps_max),
            None => self.run.session.advance_to(target, steps_max),
        }
    }
}
