//! How long the user has been waiting, and for what.
//!
//! At rest, the lab plays slowly enough to follow a message. At that speed a verdict would take
//! minutes, so after a fault the clock hurries in two steps, and is there within ten seconds.

use super::Lab;
use super::auto_speed::{self, RecommendedSpeed};
use crate::lab::MilestoneEvent;
use crate::lab::assessment::{Assessment, State};
use crate::sim::{EventId, EventKind, Input, Instant, Span};
use crate::tui::overview::cluster::playback::CROSSING_US;

/// The real microseconds after a change for which the run plays as at rest, for which it plays at
/// the usual speeds, and by which what the user waits for has come.
const AT_REST_US: u64 = 2_000_000;
const WATCHED_US: u64 = 6_500_000;
const DEADLINE_US: u64 = 9_300_000;
/// The time in which a fault shows its effect: a request's deadline, or three health checks.
const VERDICT_PERIOD: Span = Span::secs(3);
/// The same for gossip and failure detectors, whose rounds take a second.
const SLOW_VERDICT_PERIOD: Span = Span::secs(15);
/// The time that a restarted node has to catch up.
const CATCH_UP: Span = Span::secs(1);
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
    /// Whether the clock hurried to meet the deadline in the last tick.
    was_due: bool,
}

impl Wait {
    /// Begins anew, and awaits no verdict on what came before `next`.
    pub fn from(next: EventId) -> Wait {
        Wait { unseen: next, ..Wait::default() }
    }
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
    let verdict = ends.fold(at + period, Instant::max);
    let is_recovering = || {
        let state = Assessment::with_scene(&lab.session, &lab.scene).state;
        matches!(state, State::Recovering(_) | State::Lagging(_) | State::Injected)
    };
    let is_open = lab.scene.now < at + RECOVERY_MAX && is_recovering();
    if is_open { verdict.max(at + RECOVERY_MAX) } else { verdict }
}

/// Returns whether no message is in flight, and the last one has been seen to arrive.
fn is_silent(lab: &Lab) -> bool {
    let mut records = lab.session.newest_records().take(SEARCH_MAX);
    let last = records.find(|it| matches!(it.what, EventKind::Sent { .. }));
    let clock = lab.playback.clock(lab.scene.now, lab.glow());
    let since = |at: Instant| clock.real_us(lab.scene.now) - clock.real_us(at);
    lab.scene.flights.is_empty() && last.is_none_or(|it| since(it.at) > 2 * CROSSING_US as i64)
}

impl Lab {
    /// Sets the speed of a run that the user controls, for a tick of `real_us`. Returns a time
    /// that the tick must not pass.
    pub(super) fn pace_freely(&mut self, real_us: u64) -> Option<Instant> {
        let (now, next) = (self.scene.now, self.session.next_record());
        let new = self.session.milestones().rev().skip_while(|it| it.record >= next);
        let mut new = new.take_while(|it| it.record >= self.wait.unseen);
        let change = new.find(|it| match it.what {
            MilestoneEvent::Injected(_) => true,
            // The end of a timed fault was part of what the user waited for.
            MilestoneEvent::Healed(_) => !self.wait.was_due || self.is_input_at(it.at),
            _ => false,
        });
        if let Some(change) = change {
            self.wait = Wait { change: Some(change.at), ..Wait::default() };
        }
        let verdict = self.wait.change.map(|at| verdict(self, at)).filter(|at| *at > now);
        if verdict.is_none() && self.wait.change.is_some() {
            self.wait = Wait::default();
        }
        let input = self.session.next_input().map(|it| it.at).filter(|at| *at > now);
        let awaited = verdict.into_iter().chain(input).min();
        self.wait.unseen = next;
        self.wait.played_us = if awaited.is_some() { self.wait.played_us + real_us } else { 0 };
        let (tempo, played_us) = (auto_speed::read(self), self.wait.played_us);
        self.wait.was_due = played_us > WATCHED_US;
        match (awaited, tempo) {
            (Some(at), _) if self.wait.was_due => {
                self.pace.catch_up(at.since(now), DEADLINE_US.saturating_sub(played_us));
            }
            (_, RecommendedSpeed::Steady)
                if is_silent(self) && !self.pace.is_usually_real_time() =>
            {
                self.pace.follow(RecommendedSpeed::Hurry);
            }
            (_, RecommendedSpeed::Steady) if played_us <= AT_REST_US => {
                self.pace.rest(self.session.scenario().network.longest_latency());
            }
            _ => self.pace.follow(tempo),
        }
        input.filter(|_| !self.pace.is_by_hand())
    }

    fn is_input_at(&self, at: Instant) -> bool {
        self.session.journal().iter().any(|input| input.at == at)
    }
}
