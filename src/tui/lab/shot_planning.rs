//! Plans the next *shot*, which is the animation of one topic, such as a request or an election.
//!
//! To know what is worth showing, the lab simulates a copy of the run ahead of the clock. That copy
//! is the *forecast*. All real times are in microseconds.

use faultlab_analysis::narration::shots::{Forecast, Interest, Shot, ShotContext};
use faultlab_lab::FaultStatus;
use faultlab_protocols::oracles::Subject;
use faultlab_protocols::protocols::common::topic::Topic;
use faultlab_sim::{Address, Instant, Span};

use super::Lab;
use super::follower::READING_US;

/// The least and the most time that a shot is planned to take.
const SHOT_MIN_US: u64 = 2_500_000;
const SHOT_MAX_US: u64 = 9_000_000;
/// The longest wait for the forecast, after which the shot is chosen from what is known.
const FORECAST_US: u64 = 700_000;
/// The most steps by which the forecast is ahead, besides some for each node.
const STEPS_AHEAD: u64 = 8_000;
const STEPS_AHEAD_PER_NODE: u64 = 100;
/// How far the forecast looks ahead in a healthy run, in usual message delays.
const HEALTHY_HORIZON_DELAYS: u64 = 50;
/// The same once there has been a fault.
const FAULTY_HORIZON: Span = Span::millis(2_500);
/// The same in a protocol that acts over seconds, such as gossip.
const SLOW_HORIZON: Span = Span::secs(6);

/// The limits on the next shot.
#[derive(Clone, Copy, Debug)]
pub(super) struct Limits {
    /// The time of the next scheduled fault, or of the end of a recording.
    pub before: Option<Instant>,
    /// The real time that is left for shots, if the user is waiting for a verdict or a fault.
    pub left_us: Option<u64>,
}

impl Lab {
    /// Plans a shot if the last one is over. Returns the time to which this tick plays, or `None`
    /// if there is nothing more to watch.
    pub(super) fn follow_topic(
        &mut self,
        real_us: u64,
        limits: Limits,
        out_of_time: &mut dyn FnMut() -> bool,
    ) -> Option<Instant> {
        let is_forecast_ready = self.extend_forecast(out_of_time);

        let follower = &mut self.pacing.follower;
        let needs_shot = follower.next.is_none() && follower.is_finished(self.run.session.clock());
        if needs_shot {
            follower.forecast_us += real_us;
            if is_forecast_ready || follower.forecast_us >= FORECAST_US {
                self.pacing.follower.next = Some(self.plan_shot(limits)?);
                self.pacing.follower.forecast_us = 0;
            }
        }
        Some(self.pace_shots(real_us))
    }

    /// Works on the forecast. Returns whether it reaches far enough.
    fn extend_forecast(&mut self, out_of_time: &mut dyn FnMut() -> bool) -> bool {
        let now = self.run.session.clock();
        let horizon = now + self.forecast_period();
        let steps_ahead = STEPS_AHEAD + STEPS_AHEAD_PER_NODE * self.run.snapshot.nodes.len() as u64;
        let steps_max = self.run.session.position().steps + steps_ahead;

        let follower = &mut self.pacing.follower;
        if follower.forecast.as_ref().is_some_and(|forecast| forecast.end() < now) {
            follower.forecast = None;
        }
        let forecast = follower.forecast.get_or_insert_with(|| Forecast::of(&self.run.session));

        while forecast.end() < horizon && forecast.steps() < steps_max {
            forecast.extend(horizon);
            if out_of_time() {
                return forecast.end() >= horizon;
            }
        }
        true
    }

    /// Returns how far the forecast has to look ahead.
    fn forecast_period(&self) -> Span {
        if self.run.session.facts().acts_over_seconds {
            return SLOW_HORIZON;
        }
        let healthy_period =
            Span(self.run.session.usual_message_delay().0 * HEALTHY_HORIZON_DELAYS);
        if self.run.faults.is_empty() { healthy_period } else { FAULTY_HORIZON.max(healthy_period) }
    }

    /// Plans the next shot. Returns `None` if there is none, or it is not worth the user's wait.
    fn plan_shot(&mut self, limits: Limits) -> Option<Shot> {
        let now = self.run.session.clock();
        self.pacing.follower.forecast.as_mut()?.forget_before(now);
        let follower = &self.pacing.follower;

        let involved = self.involved_nodes();
        let newest_target = involved.first().copied();
        let mut topic = self
            .run
            .session
            .diagram(&self.run.snapshot, newest_target)
            .and_then(|diagram| diagram.topic);
        let is_topic_unsafe = topic.is_some_and(|topic| self.is_member_unsafe(topic));
        // In a membership protocol, a new fault moves the topic to its target, unless the current
        // topic is a member that was wrongly declared dead.
        if follower.is_outdated
            && !is_topic_unsafe
            && matches!(topic, Some(Topic::Member(_)))
            && let Some(Address::Node(node)) = newest_target
        {
            topic = Some(Topic::Member(node));
        }

        let previous = follower.current_shot();
        let context = ShotContext {
            is_first: previous.is_none() && !follower.focus.is_fast_forwarding,
            now,
            before: limits.before.unwrap_or(Instant(u64::MAX)),
            involved: &involved,
            previous,
            current: topic,
            is_current_unsafe: is_topic_unsafe,
            real_us: match limits.left_us {
                Some(left_us) => left_us.saturating_sub(READING_US).min(SHOT_MAX_US),
                None => SHOT_MAX_US,
            },
        };
        let shot = follower.forecast.as_ref()?.plan(&context)?;

        let is_user_waiting = limits.left_us.is_some();
        if is_user_waiting && !is_worth_the_wait(&shot, &context) {
            return None;
        }
        Some(shot)
    }

    /// Lists the targets of the unhealed faults, newest first. Just after a fault or a repair,
    /// healed faults count too.
    fn involved_nodes(&self) -> Vec<Address> {
        let mut nodes = Vec::new();
        for (fault, status) in self.run.faults.iter().rev() {
            let is_involved = *status != FaultStatus::Healed || self.pacing.follower.is_outdated;
            if is_involved && let Some(targets) = self.run.session.targets_of(fault.id) {
                nodes.extend_from_slice(targets);
            }
        }
        nodes
    }

    /// Returns whether `topic` is a member that a safety violation is about.
    fn is_member_unsafe(&self, topic: Topic) -> bool {
        let Topic::Member(node) = topic else { return false };
        let member = Subject::Node(Address::Node(node));
        let findings = self.run.session.active_findings();
        findings.iter().any(|finding| finding.subject == member && finding.is_safety())
    }
}

/// Returns whether a shot is important enough to delay what the user is waiting for.
fn is_worth_the_wait(shot: &Shot, context: &ShotContext<'_>) -> bool {
    if context.real_us < SHOT_MIN_US {
        return false;
    }
    let Some(previous) = context.previous else { return true };

    // `Interest` is ordered: a timeout ranks below an election, equivocation and a violation.
    let is_routine = shot.interest < Interest::Election;
    let has_shown_deciding_event = previous.interest >= Interest::Timeout;
    if has_shown_deciding_event {
        // Show only an important event of another kind. After a timeout, for example, an election
        // is worth the wait, but a second timeout is not.
        !is_routine && shot.interest != previous.interest
    } else {
        // A routine shot is not worth squeezing into the time that is left.
        !(is_routine && shot.timing.is_squeezed)
    }
}
