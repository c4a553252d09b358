//! The owner of the clock, and one tick of playback under that owner.

use super::{Lab, auto_speed};
use crate::sim::Instant;
use crate::sim::script::directive::Cue;
use crate::tui::overview::side_by_side::CATCH_UP_LAG;

/// Number of simulation steps that playback runs between checks of the frame deadline.
pub(super) const STEPS_PER_SLICE: u64 = 256;

/// What decides how far a tick of playback goes. If several apply, the first in this order does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum ClockOwner {
    /// The user, who delivers each message or plays a script.
    Manual,
    /// An incident's playhead, which moves over samples that are simulated ahead of it.
    IncidentStory,
    /// An incident in a lesson or a talk, which slows down near its events.
    GuidedIncident,
    /// A lesson, a talk, or a recording of a set length.
    Guide,
    /// An attempt at a task of the course, on its way to the result.
    Attempt,
    /// The automatic speed, while the cluster starts and in views that show all messages.
    Speed,
    /// The narrator, on its way through a walkthrough.
    Narrator,
    /// The follower, which plays one shot after another, and hurries if a verdict is due.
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
        if self.is_stopped() {
            return ClockOwner::Manual;
        }
        match (self.incident.shown(), self.sets_own_pace()) {
            (Some(_), true) => return ClockOwner::IncidentStory,
            (Some(_), false) => return ClockOwner::GuidedIncident,
            (None, false) => return ClockOwner::Guide,
            (None, true) => {}
        }
        // The only decision of a write-once register is made while the cluster starts.
        let is_starting = auto_speed::is_starting_up(self) && !self.session.facts().decides_once;
        if self.pace.is_timed() {
            ClockOwner::Guide
        } else if self.is_attempt_hurrying() {
            ClockOwner::Attempt
        } else if is_starting || !self.follows_topic() {
            ClockOwner::Speed
        } else if self.is_narrating() && !self.pace.is_racing() {
            ClockOwner::Narrator
        } else {
            ClockOwner::Follower
        }
    }

    pub(super) fn play(&mut self, real_us: u64, out_of_time: &mut dyn FnMut() -> bool) {
        // The request on an incident's map travels even during a pause.
        if self.clock_owner() == ClockOwner::IncidentStory {
            self.play_story(real_us);
        }
        self.work_on_incident(out_of_time);
        if self.jump.is_some() {
            self.continue_jump(out_of_time);
        }
        if let Some(other) = self.other.as_deref_mut() {
            other.follow(&self.session, out_of_time);
            self.compared.is_catching_up =
                other.twin.session.clock() + CATCH_UP_LAG < self.scene.now;
            self.judge_comparison();
        }
        if !self.running || self.waits_for_other() {
            return;
        }
        self.check_plans();
        let stride = match self.clock_owner() {
            ClockOwner::Manual => return self.play_messages(real_us),
            ClockOwner::IncidentStory => return,
            ClockOwner::GuidedIncident => self.pace_by_incident(),
            ClockOwner::Guide => {
                self.pace.follow(auto_speed::read(self));
                Stride::default()
            }
            ClockOwner::Attempt => self.pace_by_attempt(real_us),
            ClockOwner::Speed => self.pace_by_speed(real_us),
            // A tick that takes no time only does background work, and must not begin a shot.
            ClockOwner::Narrator | ClockOwner::Follower if real_us == 0 => self.pace_by_speed(0),
            ClockOwner::Narrator => self.pace_by_narrator(real_us),
            ClockOwner::Follower => self.pace_by_follower(real_us, out_of_time),
        };
        self.advance_clock(stride, real_us, out_of_time);
        self.follow_attempt(real_us);
    }

    fn pace_by_incident(&mut self) -> Stride {
        let Some(player) = self.incident.shown() else { return Stride::default() };
        self.pace.follow_incident(player.event_proximity(&self.session));
        let end = player.incident.end().max(self.session.clock());
        Stride { target: None, limit: Some(end) }
    }

    fn advance_clock(
        &mut self,
        stride: Stride,
        real_us: u64,
        out_of_time: &mut dyn FnMut() -> bool,
    ) {
        let from = self.session.clock();
        let mut target = stride.target.unwrap_or_else(|| from + self.pace.due(real_us));
        target = target.min(stride.limit.unwrap_or(target));
        if let Some(lesson) = self.guide.as_deref_mut()
            && !self.pace.is_by_hand()
        {
            target = lesson.hurry(from, target, real_us);
        }
        // A sentence stops the clock.
        let sentence = self.session.next_input().filter(|next| Cue::of(&next.input).is_some());
        let limits = [
            self.talk_bounds().and_then(|cue| cue.until),
            self.limits.horizon,
            self.attempt_end().map(|end| end.max(from)),
            sentence.map(|sentence| sentence.at.max(from)),
        ];
        let target = limits.into_iter().flatten().fold(target, Instant::min);
        let mut reached = self.advance_slice(target, STEPS_PER_SLICE);
        while !reached && !out_of_time() {
            reached = self.advance_slice(target, STEPS_PER_SLICE);
        }
        if self.held_by_lesson() || self.is_over() {
            self.running = false;
        }
        self.pacing.playback.record((from, self.session.clock()), real_us);
        self.pace.made(self.session.clock().since(from), real_us, !reached);
        self.stop_at_end();
        self.refresh_played(real_us);
    }

    pub(super) fn advance_slice(&mut self, target: Instant, moves_max: u64) -> bool {
        match &mut self.guide {
            Some(lesson) => lesson.advance(&mut self.session, target, moves_max),
            None => self.session.advance_to(target, moves_max),
        }
    }
}
