//! Animates a run one topic at a time, such as one request or one election.
//!
//! The animation of a topic is a *shot*. While it plays, the screen shows its *reports*, which are
//! sentences such as "n1 and n2 commit". The `Follower` holds the shot on the screen and the next
//! one, and moves on only when the user has had time to read.
//!
//! `shot_planning` chooses the next shot. All real times are in microseconds.

use faultlab_analysis::narration::shots::{
    Forecast, HOP_US, Interest, SPREAD_SLOWDOWN, Shot, TurningPointKind,
};
use faultlab_protocols::protocols::common::topic::Topic;
use faultlab_sim::{Instant, Span};

use super::Lab;
use super::auto_speed::RecommendedSpeed;
use crate::tui::overview::focus::{Focus, Progress};
use crate::tui::overview::headline::topic;

/// The time that the user gets to read one sentence.
pub(super) const READING_US: u64 = 1_600_000;
/// The least time for which a shot's last picture stays.
const RESULT_US: u64 = 1_000_000;

#[derive(Debug, Default)]
pub(super) struct Follower {
    /// What is on the screen: the shot, its reports so far, and the headline above the cluster.
    pub focus: Focus,
    /// A copy of the run that is simulated ahead, from which the next shot is planned.
    pub forecast: Option<Forecast>,
    /// The shot that is planned, but has not begun.
    pub next: Option<Shot>,
    /// Whether a fault or a repair has come since the shot on the screen was planned.
    pub is_outdated: bool,
    /// The time for which the shot's current sentence has been shown.
    sentence_us: u64,
    /// The time for which the headline has been shown.
    pub headline_us: u64,
    /// The time since the shot ended.
    ended_us: u64,
    /// The time for which the next shot has been waiting for the forecast.
    pub forecast_us: u64,
    /// Where the last tick left the run. If the run is elsewhere now, the user has changed it.
    left_at: RunPosition,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct RunPosition {
    clock: Instant,
    steps: u64,
    commands: usize,
}

impl Follower {
    /// Returns the shot on the screen, unless a fault or a repair has outdated it.
    pub(crate) fn current_shot(&self) -> Option<&Shot> {
        if self.is_outdated { None } else { self.focus.shot.as_ref() }
    }

    fn is_sentence_read(&self) -> bool {
        self.sentence_us >= READING_US
    }

    /// Returns whether the shot on the screen is over, and its result has been read.
    pub(crate) fn is_finished(&self, now: Instant) -> bool {
        let Some(shot) = &self.focus.shot else {
            return true;
        };
        let is_result_seen =
            self.ended_us >= RESULT_US || shot.reports.is_empty() || self.is_outdated;
        let is_all_reported = self.focus.reports_shown == shot.reports.len();
        now >= shot.ends && is_result_seen && is_all_reported && self.is_sentence_read()
    }

    /// Moves on to the next shot or the next report, if its time has come.
    fn narrate(&mut self, now: Instant, real_us: u64) {
        self.sentence_us += real_us;
        let has_ended = self.focus.shot.as_ref().is_some_and(|shot| now >= shot.ends);
        self.ended_us = if has_ended { self.ended_us + real_us } else { 0 };

        if let Some(next) = self.next.take_if(|next| next.begins <= now) {
            self.begin_shot(next);
        }

        let Some(shot) = &self.focus.shot else { return };
        let due_reports = shot.reports.iter().filter(|report| report.at <= now).count();
        if due_reports > self.focus.reports_shown && self.is_sentence_read() {
            self.focus.reports_shown = due_reports;
            self.focus.is_withdrawn = false;
            self.sentence_us = 0;
        }
    }

    /// Puts a shot on the screen, and keeps the headline. If the shot's first report is on the
    /// screen already, it counts as shown.
    fn begin_shot(&mut self, shot: Shot) {
        let repeats_report =
            shot.reports.first().is_some_and(|first| Some(first) == self.focus.report());
        self.focus = Focus {
            shot: Some(shot),
            headline: self.focus.headline.take(),
            headline_finding: self.focus.headline_finding.take(),
            reports_shown: usize::from(repeats_report),
            ..Focus::default()
        };
        self.sentence_us = 0;
        self.is_outdated = false;
    }
}

impl Lab {
    /// Returns whether the screen follows one topic. Lessons, talks and the other views show all.
    pub(in crate::tui) fn follows_topic(&self) -> bool {
        let is_guided = !self.sets_own_pace() || self.run.speed.is_timed();
        let is_cluster = self.run.session.scenario().services().is_none();
        !is_guided && is_cluster && self.shows_only_overview() && !self.is_in_manual_mode()
    }

    fn run_position(&self) -> RunPosition {
        RunPosition {
            clock: self.run.session.clock(),
            steps: self.run.session.position().steps,
            commands: self.run.session.commands().len(),
        }
    }

    /// Drops the planned shots if anything but playback has changed the run.
    pub(super) fn drop_outdated_shots(&mut self) {
        let position = self.run_position();
        let left_at = self.pacing.follower.left_at;
        // A new command at the same time is the user's action. Any other move is a seek or a step.
        let has_user_acted =
            position.clock == left_at.clock && position.commands != left_at.commands;
        if has_user_acted {
            // The user's own action is shown at once.
            let follower = &mut self.pacing.follower;
            follower.forecast = None;
            follower.focus.headline = None;
            // Count the current sentence as read, so that it does not delay the next one.
            follower.sentence_us = READING_US;
            self.interrupt_shot();
        } else if position != left_at || !self.follows_topic() {
            self.pacing.follower = Follower::default();
            self.pacing.narrator.jump_to(position.clock);
        }
        self.pacing.follower.left_at = position;
    }

    /// Ends the shot, because a fault, a repair or a request has changed what is coming.
    pub(super) fn interrupt_shot(&mut self) {
        let follower = &mut self.pacing.follower;
        if follower.focus.is_fast_forwarding {
            follower.focus.shot = None;
        } else if let Some(shot) = &mut follower.focus.shot {
            shot.cut(self.run.session.clock(), self.run.session.next_record());
            shot.reports.truncate(follower.focus.reports_shown);
        }
        follower.focus.is_fast_forwarding = false;
        follower.next = None;
        follower.is_outdated = true;
        follower.forecast_us = 0;
    }

    /// Refreshes the run after a tick of playback, and then what the headline says.
    pub(super) fn refresh_played(&mut self, real_us: u64) {
        self.pacing.follower.left_at = self.run_position();
        self.refresh();
        if !self.follows_topic() {
            return;
        }

        self.pacing.follower.narrate(self.run.snapshot.now, real_us);
        self.keep_diagram();
        self.withdraw_report();

        let has_new_sentence = self.pacing.narrator.advance(self.run.snapshot.now, real_us);
        if has_new_sentence {
            self.pacing.follower.focus.headline = None;
        }
        if self.pacing.narrator.progress() == Some(Progress::Verdict) {
            // A verdict covers the shot's sentence, so do not count its reading time yet.
            self.pacing.follower.sentence_us = 0;
        }

        self.advance_headline(real_us);
    }

    /// Stops playing shots, so that the clock can hurry. A shot of a request or a consensus
    /// instance is removed once the nodes have moved on, because it would contradict their
    /// displayed state.
    pub(crate) fn leave_shots(&mut self) {
        let follower = &mut self.pacing.follower;
        if let Some(topic) = follower.focus.shot.as_ref().map(Shot::topic)
            && topic.is_short_lived()
            && follower.is_sentence_read()
        {
            let live_topic = self
                .run
                .session
                .diagram(&self.run.snapshot, None)
                .and_then(|diagram| diagram.topic);
            if live_topic != Some(topic) {
                follower.focus.shot = None;
            }
        }
        follower.next = None;
        follower.focus.is_fast_forwarding = true;
    }

    /// Hides a report that announces a leader, once it has been read and the leader is deposed.
    fn withdraw_report(&mut self) {
        let follower = &self.pacing.follower;
        let Some(report) = follower.focus.report() else { return };
        let is_about_leader = matches!(report.turn, TurningPointKind::Leads(..));
        if is_about_leader && follower.is_sentence_read() && !follower.focus.is_withdrawn {
            let is_deposed = self.with_summary(|summary| topic::is_deposed(&summary));
            self.pacing.follower.focus.is_withdrawn = is_deposed;
        }
    }

    /// Saves the diagram of the shot's request or consensus instance. The nodes may discard its
    /// state before the shot ends.
    fn keep_diagram(&mut self) {
        let focus = &mut self.pacing.follower.focus;
        if let Some(shot) = &focus.shot
            && shot.topic().is_short_lived()
            && let Some(diagram) =
                self.run.session.diagram_of(&self.run.snapshot, None, &shot.followed)
            && diagram.topic == Some(shot.topic())
        {
            focus.last_diagram = Some((self.run.snapshot.now, diagram));
        }
    }

    /// Plays a shot that the narrator has planned. With `None`, keeps the shot that is on the
    /// screen. Returns the time to which this tick plays.
    pub(super) fn play_shot(&mut self, shot: Option<Shot>, real_us: u64) -> Instant {
        let follower = &mut self.pacing.follower;
        let current_end = follower.current_shot().map(|current| current.ends);
        let is_on_screen = shot.as_ref().is_some_and(|shot| Some(shot.ends) == current_end);
        follower.next = if is_on_screen { None } else { shot };
        follower.focus.is_fast_forwarding = false;
        self.pace_shots(real_us)
    }

    /// Sets the speed for the shots, and returns the time to which this tick plays.
    pub(super) fn pace_shots(&mut self, real_us: u64) -> Instant {
        // `slowdown` is real time per simulated time. It stretches one message delay to `HOP_US`,
        // except in protocols that act over seconds, where it is fixed.
        let slowdown = if self.run.session.facts().acts_over_seconds {
            2 * SPREAD_SLOWDOWN
        } else {
            (HOP_US / self.run.session.usual_message_delay().0).max(1)
        };
        let recommended =
            self.slow_motion_reason().map_or(RecommendedSpeed::Steady, RecommendedSpeed::Slow);
        self.run.speed.slow_down(slowdown, recommended);

        let now = self.run.session.clock();
        let follower = &self.pacing.follower;
        match follower.next.as_ref().or(follower.current_shot()) {
            Some(shot) if now < shot.ends => shot.timing.advance(now, real_us),
            _ => now + Span(real_us.div_ceil(slowdown)),
        }
    }

    /// Names the event for which playback is slow at this moment, such as "a timeout".
    fn slow_motion_reason(&self) -> Option<&'static str> {
        let follower = &self.pacing.follower;
        let shot = follower.current_shot()?;
        let facts = self.run.session.facts();
        let is_leaving_shot = follower.next.is_some() || follower.focus.is_fast_forwarding;
        let awaits_timeout =
            shot.timeouts.first().is_some_and(|timeout| timeout.expires > self.run.snapshot.now);
        if is_leaving_shot || awaits_timeout || facts.acts_over_seconds {
            return None;
        }

        if shot.topic() == Topic::Election {
            let election_name = facts.topic_words.election;
            return Some(election_name);
        }
        match shot.interest {
            Interest::Timeout => Some("a timeout"),
            Interest::Equivocation => Some("equivocation"),
            Interest::Violation => Some("a violation"),
            _ => None,
        }
    }
}
