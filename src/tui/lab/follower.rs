//! Animates a run one topic at a time, and gives each sentence time to be read.
//!
//! A *shot* is the plan for animating the messages of one *topic*, such as a request or an
//! election. Its *reports* are sentences on what the nodes have done, such as "n1 and n2 commit".
//! The *headline* above the cluster is a short status, such as NO LEADER, with sentences that
//! explain it.
//!
//! Each tick has two halves. Before the clock moves, `follow_topic` extends the *forecast* (a copy
//! of the run that goes ahead), plans the next shot from it if one is needed, and says how far to
//! play. Afterwards, `refresh_played` moves on to the next shot, report or headline if that is due.
//!
//! The plans are dropped when the user changes the run, and `waiting` ends them in time for the
//! verdict on a fault. All real times are in microseconds.

use super::Lab;
use super::auto_speed::RecommendedSpeed;
use crate::lab::FaultStatus;
use crate::narration::shots::{
    Forecast, HOP_US, Interest, SPREAD_SLOWDOWN, Shot, ShotContext, Topic, TurningPointKind,
};
use crate::oracles::Subject;
use crate::sim::{Address, Instant, Span};
use crate::tui::overview::focus::{Focus, Progress};
use crate::tui::overview::headline::{Headline, topic};
use crate::tui::overview::summary::RunSummary;
use crate::tui::views::view_inputs::RunView;

/// The least time for which a sentence of the headline stays.
pub(super) const READING_US: u64 = 1_600_000;
/// The least time for which the headline's short status stays.
const WORD_US: u64 = 600_000;
/// The least time for which a shot's last picture stays.
const RESULT_US: u64 = 1_000_000;
/// The least and the most time that a shot is planned to take.
const SHOT_MIN_US: u64 = 2_500_000;
const SHOT_MAX_US: u64 = 9_000_000;
/// The longest wait for the forecast, after which the shot is chosen from what is known.
const FORECAST_US: u64 = 700_000;
/// The most steps by which the forecast is ahead, besides some for each node.
const STEPS_AHEAD: u64 = 8_000;
const STEPS_AHEAD_PER_NODE: u64 = 100;
/// How far the forecast looks ahead in a healthy run, in usual message delays.
const HEALTHY_HOPS: u64 = 50;
/// The same once there has been a fault.
const FAULTY_HORIZON: Span = Span::millis(2_500);
/// The same in a protocol that acts over seconds, such as gossip.
const SLOW_HORIZON: Span = Span::secs(6);

#[derive(Debug, Default)]
pub(super) struct Follower {
    pub focus: Focus,
    forecast: Option<Forecast>,
    /// The shot to which the clock is on its way.
    next: Option<Shot>,
    /// Whether a fault or a repair has come since the shot on the screen was planned.
    is_outdated: bool,
    /// The time for which the shot's current sentence has been shown.
    sentence_us: u64,
    /// The time for which the headline has been shown.
    headline_us: u64,
    /// The time since the shot ended.
    ended_us: u64,
    /// The time for which the next shot has been waiting for the forecast.
    forecast_us: u64,
    /// Where playback left the run.
    left_at: RunPosition,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct RunPosition {
    clock: Instant,
    steps: u64,
    commands: usize,
}

/// What the user is waiting for, if anything.
#[derive(Clone, Copy, Debug)]
pub(super) struct Limits {
    /// The time of the next scheduled fault, or of the end of a recording.
    pub before: Option<Instant>,
    /// The real time that is left for shots.
    pub left_us: Option<u64>,
}

impl Follower {
    /// Returns the shot on the screen, unless a fault or a repair has outdated it.
    fn current_shot(&self) -> Option<&Shot> {
        if self.is_outdated { None } else { self.focus.shot.as_ref() }
    }

    fn is_sentence_read(&self) -> bool {
        self.sentence_us >= READING_US
    }

    /// Returns whether the shot on the screen is over, and its result has been read.
    fn is_finished(&self, now: Instant) -> bool {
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

    /// Puts a shot on the screen. The headline stays, and its report is not told a second time.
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

    /// Returns whether the shot will reach its result before a new sentence could be read.
    fn is_result_near(&self, now: Instant) -> bool {
        let Some(shot) = &self.focus.shot else { return false };
        let has_result = !shot.reports.is_empty() && !self.focus.is_fast_forwarding;
        has_result && now < shot.ends && shot.timing.advance(now, READING_US) >= shot.ends
    }
}

impl Lab {
    /// Returns whether the screen follows one topic. Lessons, talks and the other views show all.
    pub(in crate::tui) fn follows_topic(&self) -> bool {
        let is_guided = !self.sets_own_pace() || self.pace.is_timed();
        let is_cluster = self.session.scenario().services().is_none();
        !is_guided && is_cluster && self.shows_only_overview() && !self.is_in_manual_mode()
    }

    /// Summarises the run as the overview shows it.
    pub(crate) fn summary<'a>(&'a self, run: &'a RunView<'a>) -> RunSummary<'a> {
        if !self.follows_topic() {
            let mut summary = RunSummary::read(run);
            summary.subject = self.subject_of(&summary.assessment, summary.topic);
            return summary;
        }

        let selected_event = if self.running { None } else { self.event };
        let focus = &self.pacing.follower.focus;
        let mut summary = RunSummary::focused(run, focus, selected_event, self.running);
        summary.narration = self.pacing.narrator.narration.as_ref();
        summary.subject = self.subject_of(&summary.assessment, summary.topic);

        // Skipping to a task's result leaves no shot, but its headline is still about that update.
        if self.has_reached_goal()
            && let Some(last_step) = summary.subject.steps().last()
            && matches!(last_step.topic, Topic::Update { .. })
        {
            summary.show_without_shot(last_step.topic);
        }
        summary.cite(self.citations(&summary.subject, selected_event));
        summary
    }

    pub(super) fn with_summary<T>(&self, read: impl FnOnce(RunSummary<'_>) -> T) -> T {
        let session = &self.session;
        let standing = &session.active_findings();
        let run =
            RunView { session, scene: &self.scene, standing, faults: &self.faults, chains: &[] };
        read(self.summary(&run))
    }

    fn run_position(&self) -> RunPosition {
        RunPosition {
            clock: self.session.clock(),
            steps: self.session.position().moves,
            commands: self.session.commands().len(),
        }
    }

    /// Drops the plans if anything but playback has changed the run.
    pub(super) fn check_plans(&mut self) {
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
            shot.cut(self.session.clock(), self.session.next_record());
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

        self.pacing.follower.narrate(self.scene.now, real_us);
        self.keep_diagram();
        self.withdraw_report();

        let has_new_sentence = self.pacing.narrator.advance(self.scene.now, real_us);
        if has_new_sentence {
            self.pacing.follower.focus.headline = None;
        }
        if self.pacing.narrator.stage() == Some(Progress::Verdict) {
            // The topic's sentence is hidden, so its time has not begun.
            self.pacing.follower.sentence_us = 0;
        }

        self.pacing.follower.headline_us += real_us;
        if self.may_replace_headline() {
            self.update_headline();
        }
    }

    /// Returns whether the headline has no sentence, or has been on the screen for long enough.
    fn may_replace_headline(&self) -> bool {
        let follower = &self.pacing.follower;
        let headline = follower.focus.headline.as_ref();
        if headline.is_none_or(|headline| headline.says[0].is_empty()) {
            return true;
        }
        match self.pacing.narrator.stage() {
            // The first event would cut a second sentence about the fault short.
            Some(Progress::Events(0)) if !self.pace.is_by_hand() => false,
            // The narrator itself gives an event's sentence time to be read.
            Some(Progress::Events(1..)) => follower.headline_us >= WORD_US,
            // Keep the headline if the shot's result is near. A new one would have to stay for its
            // reading time, and would be out of date beside that result.
            _ => follower.headline_us >= READING_US && !follower.is_result_near(self.scene.now),
        }
    }

    fn update_headline(&mut self) {
        let (headline, finding) =
            self.with_summary(|summary| (Headline::read(&summary), summary.subject.finding));
        let follower = &mut self.pacing.follower;
        follower.focus.headline_finding = finding;
        if follower.focus.headline.as_ref() != Some(&headline) {
            follower.focus.headline = Some(headline);
            follower.headline_us = 0;
        }
    }

    /// Stops playing shots, so that the clock can hurry. A shot of a request or a consensus
    /// instance is removed once the nodes have moved on, because it would contradict their
    /// displayed state.
    pub(super) fn leave_shots(&mut self) {
        let follower = &mut self.pacing.follower;
        if let Some(topic) = follower.focus.shot.as_ref().map(Shot::topic)
            && topic.is_short_lived()
            && follower.is_sentence_read()
        {
            let live_topic =
                self.session.diagram(&self.scene, None).and_then(|diagram| diagram.topic);
            if live_topic != Some(topic) {
                follower.focus.shot = None;
            }
        }
        follower.next = None;
        follower.focus.is_fast_forwarding = true;
    }

    /// Drops the news of a leader once it has been read, if the leader is deposed.
    fn withdraw_report(&mut self) {
        let follower = &self.pacing.follower;
        let Some(report) = follower.focus.report() else { return };
        let is_about_leader = matches!(report.turn, TurningPointKind::Leads(..));
        if is_about_leader && follower.is_sentence_read() && !follower.focus.is_withdrawn {
            let is_deposed = self.with_summary(|summary| topic::is_deposed(&summary));
            self.pacing.follower.focus.is_withdrawn = is_deposed;
        }
    }

    /// Keeps the diagram of a request or instance, which the nodes may forget at any time.
    fn keep_diagram(&mut self) {
        let focus = &mut self.pacing.follower.focus;
        if let Some(shot) = &focus.shot
            && shot.topic().is_short_lived()
            && let Some(diagram) = self.session.diagram_of(&self.scene, None, &shot.followed)
            && diagram.topic == Some(shot.topic())
        {
            focus.last_diagram = Some((self.scene.now, diagram));
        }
    }

    /// Returns the time to which this tick plays, or `None` if there is nothing more to watch.
    pub(super) fn follow_topic(
        &mut self,
        real_us: u64,
        limits: Limits,
        out_of_time: &mut dyn FnMut() -> bool,
    ) -> Option<Instant> {
        let is_forecast_ready = self.extend_forecast(out_of_time);

        let follower = &mut self.pacing.follower;
        let needs_shot = follower.next.is_none() && follower.is_finished(self.session.clock());
        if needs_shot {
            follower.forecast_us += real_us;
            if is_forecast_ready || follower.forecast_us >= FORECAST_US {
                self.pacing.follower.next = Some(self.plan_shot(limits)?);
                self.pacing.follower.forecast_us = 0;
            }
        }
        Some(self.pace_shots(real_us))
    }

    /// Plays a shot that was planned elsewhere, or stays with the last one. Returns the time
    /// reached.
    pub(super) fn play_shot(&mut self, shot: Option<Shot>, real_us: u64) -> Instant {
        let follower = &mut self.pacing.follower;
        let current_end = follower.current_shot().map(|current| current.ends);
        let is_on_screen = shot.as_ref().is_some_and(|shot| Some(shot.ends) == current_end);
        follower.next = if is_on_screen { None } else { shot };
        follower.focus.is_fast_forwarding = false;
        self.pace_shots(real_us)
    }

    /// Sets the speed for the shots, and returns the time to which this tick plays.
    fn pace_shots(&mut self, real_us: u64) -> Instant {
        // `slowdown` is real time per simulated time. It stretches one message delay to `HOP_US`,
        // except in protocols that act over seconds, where it is fixed.
        let slowdown = if self.session.facts().acts_over_seconds {
            2 * SPREAD_SLOWDOWN
        } else {
            (HOP_US / self.session.usual_message_delay().0).max(1)
        };
        let recommended =
            self.slow_motion_reason().map_or(RecommendedSpeed::Steady, RecommendedSpeed::Slow);
        self.pace.slow_down(slowdown, recommended);

        let now = self.session.clock();
        let follower = &self.pacing.follower;
        match follower.next.as_ref().or(follower.current_shot()) {
            Some(shot) if now < shot.ends => shot.timing.advance(now, real_us),
            _ => now + Span(real_us.div_ceil(slowdown)),
        }
    }

    /// Returns the deciding event for which the current shot is slowed at this moment.
    fn slow_motion_reason(&self) -> Option<&'static str> {
        let follower = &self.pacing.follower;
        let shot = follower.current_shot()?;
        let facts = self.session.facts();
        let is_leaving_shot = follower.next.is_some() || follower.focus.is_fast_forwarding;
        let awaits_timeout =
            shot.timeouts.first().is_some_and(|timeout| timeout.expires > self.scene.now);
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

    /// Works on the forecast. Returns whether it reaches far enough.
    fn extend_forecast(&mut self, out_of_time: &mut dyn FnMut() -> bool) -> bool {
        let now = self.session.clock();
        let horizon = now + self.forecast_period();
        let steps_ahead = STEPS_AHEAD + STEPS_AHEAD_PER_NODE * self.scene.nodes.len() as u64;
        let steps_max = self.session.position().moves + steps_ahead;

        let follower = &mut self.pacing.follower;
        if follower.forecast.as_ref().is_some_and(|forecast| forecast.end() < now) {
            follower.forecast = None;
        }
        let forecast = follower.forecast.get_or_insert_with(|| Forecast::of(&self.session));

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
        if self.session.facts().acts_over_seconds {
            return SLOW_HORIZON;
        }
        let healthy_period = Span(self.session.usual_message_delay().0 * HEALTHY_HOPS);
        if self.faults.is_empty() { healthy_period } else { FAULTY_HORIZON.max(healthy_period) }
    }

    /// Plans the next shot. Returns `None` if there is none, or it is not worth the user's wait.
    fn plan_shot(&mut self, limits: Limits) -> Option<Shot> {
        let now = self.session.clock();
        self.pacing.follower.forecast.as_mut()?.forget_before(now);
        let follower = &self.pacing.follower;

        let involved = self.involved_nodes();
        let newest_target = involved.first().copied();
        let mut topic =
            self.session.diagram(&self.scene, newest_target).and_then(|diagram| diagram.topic);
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
        for (fault, status) in self.faults.iter().rev() {
            let is_involved = *status != FaultStatus::Healed || self.pacing.follower.is_outdated;
            if is_involved && let Some(targets) = self.session.targets_of(fault.id) {
                nodes.extend_from_slice(targets);
            }
        }
        nodes
    }

    /// Returns whether `topic` is a member that a safety violation is about.
    fn is_member_unsafe(&self, topic: Topic) -> bool {
        let Topic::Member(node) = topic else { return false };
        let member = Subject::Node(Address::Node(node));
        let findings = self.session.active_findings();
        findings.iter().any(|finding| finding.subject == member && finding.is_safety())
    }
}

/// Returns whether a shot is important enough to delay what the user is waiting for.
fn is_worth_the_wait(shot: &Shot, context: &ShotContext<'_>) -> bool {
    if context.real_us < SHOT_MIN_US {
        return false;
    }
    let Some(previous) = context.previous else { return true };

    let is_routine = shot.interest < Interest::Election;
    let has_shown_deciding_event = previous.interest >= Interest::Timeout;
    if has_shown_deciding_event {
        // Now only an important event of another kind holds up the verdict.
        !is_routine && shot.interest != previous.interest
    } else {
        // A routine shot is not worth squeezing into the time that is left.
        !(is_routine && shot.timing.is_squeezed)
    }
}
