//! How long the user has been waiting, and for what.
//!
//! At rest, the lab plays slowly enough to follow a message. At that speed a verdict would take
//! minutes, so the clock hurries once the deciding event has been shown, and is there within 15
//! seconds. A view that follows no topic hurries in two steps, and is there within ten.

use super::Lab;
use super::auto_speed::{self, RecommendedSpeed};
use super::clock::Stride;
use super::follower::{Limits, READING_US};
use super::playback_speed::TICK_MAX_US;
use crate::lab::MilestoneEvent;
use crate::lab::assessment::{Assessment, State};
use crate::narration::walkthrough::{CATCH_UP, SLOW_VERDICT_PERIOD, VERDICT_PERIOD};
use crate::sim::{EventId, EventKind, Input, Instant, Span};
use crate::tui::overview::cluster::playback::CROSSING_US;
use crate::tui::overview::focus::Narration;

/// The real microseconds after a change for which the run plays as at rest, for which it plays at
/// the usual speeds, and by which what the user waits for has come.
const AT_REST_US: u64 = 2_000_000;
const WATCHED_US: u64 = 6_500_000;
const DEADLINE_US: u64 = 9_300_000;
/// While topics are followed: the time for which shots are planned, that at which even an unfinished
/// one ends, and the deadline, which leaves the headline time to catch up.
const PLANNED_US: u64 = 10_500_000;
const SHOTS_MAX_US: u64 = 12_300_000;
const LATE_DEADLINE_US: u64 = 14_800_000 - READING_US;
/// The time for which the clock hurries, if the deadline allows.
const HURRY_US: u64 = DEADLINE_US - WATCHED_US;

/// The longest that a recovery is awaited.
const RECOVERY_MAX: Span = Span::secs(30);
/// The most records that are searched for the latest message.
const SEARCH_MAX: usize = 64;

/// The time since the latest injection or healing, or since playback began.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Wait {
    /// The time of that change, unless the user has moved through time since.
    change: Option<Instant>,
    /// The first record that could be a new change.
    unseen: EventId,
    played_us: u64,
    /// Once the clock hurries, the value of `played_us` by which it has to be there.
    deadline_us: Option<u64>,
}

impl Wait {
    /// Returns whether a change is being watched, and has been for less than `real_us`.
    pub fn is_shorter_than(self, real_us: u64) -> bool {
        self.change.is_some() && self.played_us < real_us
    }

    /// Begins anew, and awaits no verdict on what came before `next`.
    pub fn from(next: EventId) -> Wait {
        Wait { unseen: next, ..Wait::default() }
    }
}

/// The times that lie ahead in a run that the user controls.
#[derive(Clone, Copy, Debug)]
struct Ahead {
    verdict: Option<Instant>,
    /// The next scheduled fault or repair.
    input: Option<Instant>,
    /// That, or the end of a recording if it is earlier.
    stop: Option<Instant>,
    /// The first of all these, unless the user has set the speed.
    awaited: Option<Instant>,
}

/// Returns the time by which the latest change has shown its effect, and a timed fault has ended.
fn verdict(lab: &Lab, at: Instant) -> Instant {
    let period = if lab.pace.is_usually_real_time() { SLOW_VERDICT_PERIOD } else { VERDICT_PERIOD };
    let ends = lab.session.journal().iter().filter_map(|it| match &it.input {
        Input::Inject(_, plan) if it.at <= lab.scene.now => {
            Some(it.at + plan.holds_for? + CATCH_UP)
        }
        _ => None,
    });
    let told = lab.pacing.narrator.narration.as_ref().map(|told| told.walkthrough.verdict_at);
    let verdict = ends.chain(told).chain(lab.goal_time()).fold(at + period, Instant::max);
    let is_recovering = || {
        let state = Assessment::with_scene(&lab.session, &lab.scene).state;
        matches!(
            state,
            State::Recovering(_)
                | State::Lagging(_)
                | State::Injected
                | State::Unnoticed
                | State::Armed
        )
    };
    let is_open = lab.scene.now < at + RECOVERY_MAX && is_recovering();
    if is_open { verdict.max(at + RECOVERY_MAX) } else { verdict }
}

/// Returns whether no message is in flight, and the last one has been seen to arrive.
fn is_silent(lab: &Lab) -> bool {
    let mut records = lab.session.newest_records().take(SEARCH_MAX);
    let last = records.find(|it| matches!(it.what, EventKind::Sent { .. }));
    let clock = lab.pacing.playback.clock(lab.scene.now, lab.glow());
    let since = |at: Instant| clock.real_us(lab.scene.now) - clock.real_us(at);
    lab.scene.flights.is_empty() && last.is_none_or(|it| since(it.at) > 2 * CROSSING_US as i64)
}

impl Lab {
    /// Notes a new fault or repair. Returns the time of the verdict, if one is awaited.
    fn awaited_verdict(&mut self) -> Option<Instant> {
        let (now, next) = (self.scene.now, self.session.next_record());
        let new = self.session.milestones().rev().skip_while(|it| it.record >= next);
        let change =
            new.take_while(|it| it.record >= self.pacing.wait.unseen).find(|it| match it.what {
                MilestoneEvent::Injected(_) => true,
                // The end of a timed fault was part of what the user waited for.
                MilestoneEvent::Healed(_) => {
                    self.pacing.wait.change.is_none() || self.is_input_at(it.at)
                }
                _ => false,
            });
        if let Some(at) = change.map(|it| it.at) {
            // A recording has a limited length, however many faults it has.
            let goes_on = self.limits.end.is_some() && self.pacing.wait.change.is_some();
            self.pacing.wait = Wait {
                change: Some(at),
                ..if goes_on { self.pacing.wait } else { Wait::default() }
            };
            self.interrupt_shot();
        }
        let verdict = self.pacing.wait.change.map(|at| verdict(self, at)).filter(|at| *at > now);
        if verdict.is_none() && self.pacing.wait.change.is_some() {
            self.pacing.wait = Wait::default();
        }
        self.pacing.wait.unseen = next;
        verdict
    }

    /// Adds a tick to the wait, and returns what the user waits for.
    fn wait(&mut self, real_us: u64) -> Ahead {
        let verdict = self.awaited_verdict();
        let input = self.session.next_input().map(|next| next.at).filter(|at| *at > self.scene.now);
        let stop = input.into_iter().chain(self.limits.end).min();
        let awaited =
            if self.pace.is_by_hand() { None } else { verdict.into_iter().chain(stop).min() };
        let wait = &mut self.pacing.wait;
        if awaited.is_some() {
            wait.played_us += real_us;
        } else {
            wait.played_us = 0;
            wait.deadline_us = None;
        }
        Ahead { verdict, input, stop, awaited }
    }

    /// Returns the stride to a planned time. A speed that the user has set overrides all plans.
    fn stride(&self, target: Option<Instant>, ahead: Ahead) -> Stride {
        if self.pace.is_by_hand() {
            Stride::default()
        } else {
            Stride { target, limit: ahead.input }
        }
    }

    pub(super) fn pace_by_narrator(&mut self, real_us: u64) -> Stride {
        let ahead = self.wait(real_us);
        let target = self.play_walkthrough(real_us.min(TICK_MAX_US));
        if self.pacing.narrator.narration.as_ref().is_some_and(Narration::has_verdict) {
            // A walkthrough brings its own verdict.
            self.pacing.wait = Wait::from(self.session.next_record());
        }
        self.stride(target, ahead)
    }

    pub(super) fn pace_by_follower(
        &mut self,
        real_us: u64,
        out_of_time: &mut dyn FnMut() -> bool,
    ) -> Stride {
        let ahead = self.wait(real_us);
        let Wait { played_us, deadline_us, .. } = self.pacing.wait;
        let (planned_us, most_us, latest_us) =
            if ahead.verdict.is_some() || ahead.stop != ahead.input {
                (PLANNED_US, SHOTS_MAX_US, LATE_DEADLINE_US)
            } else {
                (WATCHED_US, WATCHED_US, DEADLINE_US)
            };
        if deadline_us.is_none() && played_us <= most_us && !self.pace.is_racing() {
            let left_us = ahead.awaited.map(|_| planned_us.saturating_sub(played_us));
            let limits = Limits { before: ahead.stop, left_us };
            let target = self.follow_topic(real_us.min(TICK_MAX_US), limits, out_of_time);
            if target.is_some() {
                return self.stride(target, ahead);
            }
        }
        self.leave_shots();
        match ahead.awaited {
            Some(at) => self.hurry(at, latest_us),
            None => self.pace_without_topic(played_us),
        }
        self.stride(None, ahead)
    }

    pub(super) fn pace_by_speed(&mut self, real_us: u64) -> Stride {
        let ahead = self.wait(real_us);
        let played_us = self.pacing.wait.played_us;
        match ahead.awaited {
            Some(at) if played_us > WATCHED_US => self.hurry(at, DEADLINE_US),
            _ => self.pace_without_topic(played_us),
        }
        self.stride(None, ahead)
    }

    /// Sets the speed that reaches `at` before the wait has lasted for `latest_us`.
    fn hurry(&mut self, at: Instant, latest_us: u64) {
        let wait = &mut self.pacing.wait;
        let due_us = *wait.deadline_us.get_or_insert(latest_us.min(wait.played_us + HURRY_US));
        self.pace.catch_up(at.since(self.scene.now), due_us.saturating_sub(wait.played_us));
    }

    fn pace_without_topic(&mut self, played_us: u64) {
        match auto_speed::read(self) {
            RecommendedSpeed::Steady if is_silent(self) && !self.pace.is_usually_real_time() => {
                self.pace.follow(RecommendedSpeed::Hurry);
            }
            RecommendedSpeed::Steady if played_us <= AT_REST_US => {
                self.pace.rest(self.session.scenario().network.longest_latency());
            }
            tempo => self.pace.follow(tempo),
        }
    }

    fn is_input_at(&self, at: Instant) -> bool {
        self.session.journal().iter().any(|input| input.at == at)
    }
}
