//! Plays one tick. Picks the `ClockOwner`, asks it how far to go (a `Stride`), and simulates that
//! far.

use faultlab_sim::Instant;

use super::guidance::{Guide, Story};
use super::{Lab, auto_speed};

/// Number of simulation steps that playback runs between checks of the frame deadline.
pub(crate) const STEPS_PER_SLICE: u64 = 256;

/// What decides how far a tick of playback goes. If several apply, the first in this order does.
#[derive(Clone, Copy, Debug)]
enum ClockOwner {
    /// The user, who delivers each message or plays a script.
    Manual,
    /// A story that plays by itself, over samples that were simulated in advance.
    Story,
    /// A story that is an excerpt or has a tutor. It slows down near its events.
    GuidedStory(Story),
    /// An excerpt, a tutor's step, or a recording of a set length.
    Guide,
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
pub struct Stride {
    /// The time to reach. Without one, the speed decides.
    pub(crate) target: Option<Instant>,
    /// A time that the tick must not pass.
    pub(crate) limit: Option<Instant>,
}

impl Lab {
    fn clock_owner(&self) -> ClockOwner {
        if self.is_in_manual_mode() {
            return ClockOwner::Manual;
        }
        let is_guided = !self.sets_own_pace();
        if let Some(story) = self.guidance.story {
            return if is_guided { ClockOwner::GuidedStory(story) } else { ClockOwner::Story };
        }
        if is_guided || self.run.speed.is_timed() {
            return ClockOwner::Guide;
        }

        // Start-up is normally hurried through. But a protocol that decides only once does so while
        // the cluster starts, so there it has to be shown.
        let is_starting =
            auto_speed::is_starting_up(self) && !self.run.session.facts().decides_once;
        if is_starting || !self.follows_topic() {
            ClockOwner::Speed
        } else if self.is_narrating() && !self.run.speed.is_fixed_above_real_time() {
            ClockOwner::Narrator
        } else {
            ClockOwner::Follower
        }
    }

    /// Plays a tick of `real_us` wall-clock microseconds, and returns whether the clock has played.
    /// Jumps, searches and a comparison's other run go on even while it is paused.
    pub(crate) fn play(
        &mut self,
        guide: &mut dyn Guide,
        real_us: u64,
        out_of_time: &mut dyn FnMut() -> bool,
    ) -> bool {
        self.search_walkthrough(out_of_time);
        self.advance_analysis(out_of_time);
        if self.run.jump.is_some() {
            self.continue_jump(out_of_time);
        }
        self.catch_up_comparison(out_of_time);
        if !self.run.running || self.waits_for_other() {
            return false;
        }

        self.drop_outdated_shots();
        let stride = match self.clock_owner() {
            ClockOwner::Manual => {
                self.play_messages(real_us);
                return true;
            }
            ClockOwner::Story => return false,
            ClockOwner::GuidedStory(story) => {
                self.run.speed.follow_incident(story.proximity);
                Stride { target: None, limit: Some(story.end.max(self.run.session.clock())) }
            }
            ClockOwner::Guide => {
                self.run.speed.follow(auto_speed::read(self));
                Stride::default()
            }
            _ if let Some(stride) = guide.pace(self, real_us) => stride,
            ClockOwner::Speed => self.pace_by_speed(real_us),
            // A tick that takes no time only does background work, and must not begin an animation.
            ClockOwner::Narrator | ClockOwner::Follower if real_us == 0 => self.pace_by_speed(0),
            ClockOwner::Narrator => self.pace_by_narrator(real_us),
            ClockOwner::Follower => self.pace_by_follower(real_us, out_of_time),
        };
        self.advance_clock(guide, stride, real_us, out_of_time);
        true
    }

    fn advance_clock(
        &mut self,
        guide: &mut dyn Guide,
        stride: Stride,
        real_us: u64,
        out_of_time: &mut dyn FnMut() -> bool,
    ) {
        let start = self.run.session.clock();
        let wanted = self.stride_target(stride, real_us);
        let wanted = guide.target(self, wanted, real_us);
        let target = self.next_pause().map_or(wanted, |pause| pause.min(wanted));

        let mut has_arrived = guide.advance(&mut self.run.session, target, STEPS_PER_SLICE);
        while !has_arrived && !out_of_time() {
            has_arrived = guide.advance(&mut self.run.session, target, STEPS_PER_SLICE);
        }
        let end = self.run.session.clock();
        if self.run.is_over() || self.guidance.story.is_some_and(|story| end >= story.end) {
            self.run.running = false;
        }

        let is_behind = !has_arrived;
        self.pacing.playback.record((start, end), real_us);
        self.run.speed.made(end.since(start), real_us, is_behind);
        self.refresh_played(real_us);
    }

    /// Returns the time to which a stride leads.
    fn stride_target(&mut self, stride: Stride, real_us: u64) -> Instant {
        let target = match stride.target {
            Some(target) => target,
            None => self.run.session.clock() + self.run.speed.due(real_us),
        };
        stride.limit.map_or(target, |limit| target.min(limit))
    }

    /// Returns the first time at which an excerpt, a recording or a script stops the clock.
    fn next_pause(&self) -> Option<Instant> {
        let now = self.run.session.clock();
        let next_sentence =
            self.run.session.next_input().filter(|next| next.input.script_line().is_some());
        let pauses = [
            self.excerpt_end(),
            self.limits.horizon,
            next_sentence.map(|sentence| sentence.at.max(now)),
        ];
        pauses.into_iter().flatten().min()
    }
}
