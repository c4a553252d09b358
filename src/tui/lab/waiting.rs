//! Paces playback so that the user never waits long for a result.
//!
//! The lab normally plays slowly enough to follow a message. At that speed, it would take minutes
//! to reach the *verdict*, the time by which a fault or a repair has shown its effect. So a `Wait`
//! counts the real time since that change, and the clock hurries once the deciding event has been
//! shown. A verdict is reached within 15 seconds, and a scheduled fault within ten.
//!
//! There is one entry point for each way of playing:
//!
//! - `pace_by_narrator` plays the key events that follow a change, which have their own timing.
//! - `pace_by_follower` plays *shots*, each the animation of one request or election, for as long
//!   as its `Budget` allows, and then hurries.
//! - `pace_by_speed` is for views without shots. It plays slowly until `SLOW_START_US`, at the
//!   automatic speed until `WATCHED_US`, and then hurries to arrive by `DEADLINE_US`.

use faultlab_analysis::narration::walkthrough::{CATCH_UP, SLOW_VERDICT_PERIOD, VERDICT_PERIOD};
use faultlab_lab::MilestoneEvent;
use faultlab_lab::assessment::State;
use faultlab_sim::{EventId, EventKind, Input, Instant, Span};

use super::Lab;
use super::auto_speed::{self, RecommendedSpeed};
use super::clock::Stride;
use super::follower::READING_US;
use super::playback_speed::TICK_MAX_US;
use super::shot_planning::Limits;
use crate::tui::overview::cluster::playback::CROSSING_US;

/// The real microseconds after a change for which the run plays slowly enough to follow messages.
const SLOW_START_US: u64 = 2_000_000;
/// The real microseconds after a change for which the run plays at the usual speeds.
const WATCHED_US: u64 = 6_500_000;
/// The real microseconds after a change by which the awaited time has to be reached.
const DEADLINE_US: u64 = 9_300_000;
/// The time for which the clock hurries, if the deadline allows.
const HURRY_US: u64 = DEADLINE_US - WATCHED_US;

/// The longest that a recovery is awaited.
const RECOVERY_MAX: Span = Span::secs(30);
/// The most records that are searched for the latest message.
const SEARCH_MAX: usize = 64;

/// How the follower spends a wait, in real microseconds since it began.
#[derive(Clone, Copy, Debug)]
struct Budget {
    /// The time by which shots are planned to end.
    planning_end: u64,
    /// The time at which even an unfinished shot ends.
    cutoff: u64,
    /// The time by which the clock has to arrive.
    deadline: u64,
}

/// The wait for a verdict or the end of a recording. Its deadline leaves the headline time to catch
/// up.
const LONG_BUDGET: Budget =
    Budget { planning_end: 10_500_000, cutoff: 12_300_000, deadline: 14_800_000 - READING_US };
/// The wait for a scheduled fault or repair.
const SHORT_BUDGET: Budget =
    Budget { planning_end: WATCHED_US, cutoff: WATCHED_US, deadline: DEADLINE_US };

/// The time since the latest injection or healing, or since playback began.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Wait {
    /// The time of that change, unless the user has moved through time since.
    change: Option<Instant>,
    /// The first record that could be a new change.
    first_unchecked: EventId,
    /// The real time that the user has waited.
    played_us: u64,
    /// Set once the clock hurries: the value of `played_us` by which it has to arrive.
    deadline_us: Option<u64>,
}

impl Wait {
    /// Returns whether a change is being watched, and has been for less than `real_us`.
    pub(crate) fn is_shorter_than(self, real_us: u64) -> bool {
        self.change.is_some() && self.played_us < real_us
    }

    /// Returns a wait that ignores all faults and repairs before the record `next`.
    pub(crate) fn starting_at(next: EventId) -> Wait {
        Wait { first_unchecked: next, ..Wait::default() }
    }
}

/// The times that lie ahead in a run that the user controls.
#[derive(Clone, Copy, Debug)]
struct Upcoming {
    verdict: Option<Instant>,
    /// The next scheduled fault or repair.
    input: Option<Instant>,
    /// The earlier of `input` and the end of a recording.
    stop: Option<Instant>,
    /// The earlier of `verdict` and `stop`. `None` if the user has set the speed.
    awaited: Option<Instant>,
}

/// Returns the time by which the latest change has shown its effect, and a timed fault has ended.
fn verdict_time(lab: &Lab, changed_at: Instant) -> Instant {
    let period =
        if lab.run.speed.is_usually_real_time() { SLOW_VERDICT_PERIOD } else { VERDICT_PERIOD };
    let mut verdict_at = changed_at + period;

    for timed in lab.run.session.journal() {
        if let Input::Inject(_, plan) = &timed.input
            && timed.at <= lab.run.snapshot.now
            && let Some(duration) = plan.duration
        {
            verdict_at = verdict_at.max(timed.at + duration + CATCH_UP);
        }
    }
    if let Some(walkthrough) = lab.pacing.narrator.walkthrough() {
        verdict_at = verdict_at.max(walkthrough.verdict_at);
    }
    if let Some(goal_at) = lab.goal().and_then(|goal| goal.at) {
        verdict_at = verdict_at.max(goal_at);
    }

    // While the outcome is open, keep waiting, but for no longer than `RECOVERY_MAX`.
    let recovery_deadline = changed_at + RECOVERY_MAX;
    if lab.run.snapshot.now < recovery_deadline && is_outcome_open(lab) {
        verdict_at = verdict_at.max(recovery_deadline);
    }
    verdict_at
}

/// Returns whether the run is still recovering, or its fault has yet to show an effect.
fn is_outcome_open(lab: &Lab) -> bool {
    matches!(
        lab.run.assessment().state,
        State::Recovering(_)
            | State::Lagging(_)
            | State::Injected
            | State::Unnoticed
            | State::Armed
    )
}

/// Returns whether no message is in flight, and the last one has been seen to arrive.
fn is_silent(lab: &Lab) -> bool {
    if !lab.run.snapshot.flights.is_empty() {
        return false;
    }
    let mut records = lab.run.session.newest_records().take(SEARCH_MAX);
    let last_send = records.find(|record| matches!(record.what, EventKind::Sent { .. }));
    let Some(last_send) = last_send else { return true };

    // Measure in real time, since a message stays on the screen for at least `CROSSING_US`.
    let clock = lab.pacing.playback.clock(lab.run.snapshot.now, lab.run.glow());
    let elapsed_us = clock.real_us(lab.run.snapshot.now) - clock.real_us(last_send.at);
    elapsed_us > 2 * CROSSING_US as i64
}

/// Returns the earlier of two times, either of which may be missing.
fn earlier_of(first: Option<Instant>, second: Option<Instant>) -> Option<Instant> {
    [first, second].into_iter().flatten().min()
}

impl Lab {
    /// Notes a new fault or repair. Returns the time of the verdict, if one is awaited.
    fn awaited_verdict(&mut self) -> Option<Instant> {
        if let Some(changed_at) = self.new_change() {
            // A new change restarts the wait, except in a recording, whose length is limited
            // however many faults it has.
            let continues_wait =
                self.limits.is_recording_with_end() && self.pacing.wait.change.is_some();
            if !continues_wait {
                self.pacing.wait = Wait::default();
            }
            self.pacing.wait.change = Some(changed_at);
            self.interrupt_shot();
        }
        let next_record = self.run.session.next_record();
        self.pacing.wait.first_unchecked = next_record;

        let verdict_at = verdict_time(self, self.pacing.wait.change?);
        if verdict_at <= self.run.snapshot.now {
            self.pacing.wait = Wait::starting_at(next_record);
            return None;
        }
        Some(verdict_at)
    }

    /// Returns the time of the newest fault or repair that the wait has not noted yet.
    fn new_change(&self) -> Option<Instant> {
        let wait = &self.pacing.wait;
        let mut unchecked = self
            .run
            .past_milestones()
            .take_while(|milestone| milestone.record >= wait.first_unchecked);
        let change = unchecked.find(|milestone| match milestone.event {
            MilestoneEvent::Injected(_) => true,
            // A timed fault that ends by itself is part of the current wait, and no new change.
            MilestoneEvent::Healed(_) => wait.change.is_none() || self.is_input_at(milestone.at),
            _ => false,
        })?;
        Some(change.at)
    }

    /// Adds a tick to the wait, and returns what the user waits for.
    fn advance_wait(&mut self, real_us: u64) -> Upcoming {
        let verdict = self.awaited_verdict();
        let input = self
            .run
            .session
            .next_input()
            .map(|next| next.at)
            .filter(|at| *at > self.run.snapshot.now);
        let stop = earlier_of(input, self.limits.end);
        let awaited = if self.run.speed.is_fixed() { None } else { earlier_of(verdict, stop) };

        let wait = &mut self.pacing.wait;
        if awaited.is_some() {
            wait.played_us += real_us;
        } else {
            wait.played_us = 0;
            wait.deadline_us = None;
        }
        Upcoming { verdict, input, stop, awaited }
    }

    /// Returns the stride to a planned time. A speed that the user has set overrides all plans.
    fn stride(&self, target: Option<Instant>, upcoming: Upcoming) -> Stride {
        if self.run.speed.is_fixed() {
            Stride::default()
        } else {
            Stride { target, limit: upcoming.input }
        }
    }

    pub(super) fn pace_by_narrator(&mut self, real_us: u64) -> Stride {
        let upcoming = self.advance_wait(real_us);
        let target = self.play_walkthrough(real_us.min(TICK_MAX_US));
        if self.pacing.narrator.has_verdict() {
            // A walkthrough brings its own verdict.
            self.pacing.wait = Wait::starting_at(self.run.session.next_record());
        }
        self.stride(target, upcoming)
    }

    pub(super) fn pace_by_follower(
        &mut self,
        real_us: u64,
        out_of_time: &mut dyn FnMut() -> bool,
    ) -> Stride {
        let upcoming = self.advance_wait(real_us);
        let Wait { played_us, deadline_us, .. } = self.pacing.wait;
        let recording_ends_first = upcoming.stop != upcoming.input;
        let budget = if upcoming.verdict.is_some() || recording_ends_first {
            LONG_BUDGET
        } else {
            SHORT_BUDGET
        };

        let is_hurrying = deadline_us.is_some();
        if !is_hurrying && played_us <= budget.cutoff && !self.run.speed.is_fixed_above_real_time()
        {
            let is_waiting = upcoming.awaited.is_some();
            let left_us = is_waiting.then_some(budget.planning_end.saturating_sub(played_us));
            let limits = Limits { before: upcoming.stop, left_us };
            let target = self.follow_topic(real_us.min(TICK_MAX_US), limits, out_of_time);
            if target.is_some() {
                return self.stride(target, upcoming);
            }
        }

        self.leave_shots();
        match upcoming.awaited {
            Some(at) => self.hurry(at, budget.deadline),
            None => self.pace_without_topic(played_us),
        }
        self.stride(None, upcoming)
    }

    pub(super) fn pace_by_speed(&mut self, real_us: u64) -> Stride {
        let upcoming = self.advance_wait(real_us);
        let played_us = self.pacing.wait.played_us;
        match upcoming.awaited {
            Some(at) if played_us > WATCHED_US => self.hurry(at, DEADLINE_US),
            _ => self.pace_without_topic(played_us),
        }
        self.stride(None, upcoming)
    }

    /// Sets the speed that reaches `at` before the wait has lasted for `latest_us`.
    fn hurry(&mut self, at: Instant, latest_us: u64) {
        let wait = &mut self.pacing.wait;
        // The first tick that hurries fixes the deadline.
        let deadline_us = *wait.deadline_us.get_or_insert(latest_us.min(wait.played_us + HURRY_US));
        let left_us = deadline_us.saturating_sub(wait.played_us);
        self.run.speed.catch_up(at.since(self.run.snapshot.now), left_us);
    }

    /// Sets the automatic speed for when no shot is playing. Hurries while the network is silent,
    /// and otherwise plays slowly for the first `SLOW_START_US` of a wait.
    fn pace_without_topic(&mut self, played_us: u64) {
        match auto_speed::read(self) {
            RecommendedSpeed::Steady
                if is_silent(self) && !self.run.speed.is_usually_real_time() =>
            {
                self.run.speed.follow(RecommendedSpeed::Hurry);
            }
            RecommendedSpeed::Steady if played_us <= SLOW_START_US => {
                self.run.speed.rest(self.run.session.scenario().network.longest_latency());
            }
            recommended => self.run.speed.follow(recommended),
        }
    }

    fn is_input_at(&self, at: Instant) -> bool {
        self.run.session.journal().iter().any(|input| input.at == at)
    }
}
