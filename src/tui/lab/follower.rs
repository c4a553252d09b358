//! Plays the shots of `lab::following` one after another, and gives each sentence time to be read.
//!
//! All real times are in microseconds.
//!
//! The overview follows one `Topic` at a time. A protocol's `Facts::topic` says what a record is
//! about, and any other record has the topic of its cause. The plans are dropped when the user
//! changes the run, and `waiting` ends them in time for the verdict.

use super::Lab;
use super::auto_speed::RecommendedSpeed;
use crate::lab::FaultStatus;
use crate::narration::shots::{
    Brief, Forecast, HOP_US, Interest, SPREAD_SLOWDOWN, Shot, Topic, Turn,
};
use crate::oracles::Subject;
use crate::sim::{Address, Instant, Span};

use crate::tui::overview::focus::{Focus, Stage};
use crate::tui::overview::headline::{Headline, topic};
use crate::tui::overview::summary::RunSummary;
use crate::tui::views::view_inputs::RunView;

/// The least time for which a sentence of the headline stays.
pub(super) const READING_US: u64 = 1_600_000;
/// The least time for which the word beside such a sentence stays.
const WORD_US: u64 = 600_000;
/// The least time for which a shot's last picture stays.
const RESULT_US: u64 = 1_000_000;
/// The least and the most time that a shot is planned to take.
const SHOT_US: (u64, u64) = (2_500_000, 9_000_000);
/// The longest wait for the forecast, after which the shot is chosen from what is known.
const FORECAST_US: u64 = 700_000;
/// The most steps by which the forecast is ahead, besides some for each node.
const STEPS_AHEAD: (u64, u64) = (8_000, 100);
/// How far it looks in a healthy run, under a fault, and in a protocol that acts over seconds.
const HEALTHY_HOPS: u64 = 50;
const FAULTY_HORIZON: Span = Span::millis(2_500);
const SLOW_HORIZON: Span = Span::secs(6);

#[derive(Debug, Default)]
pub(super) struct Follower {
    pub focus: Focus,
    forecast: Option<Forecast>,
    /// The shot to which the clock is on its way.
    next: Option<Shot>,
    /// Whether a fault or a repair has come since the shot on the screen was planned.
    is_outdated: bool,
    /// The time for which the topic's sentence and the rest of the headline have been shown.
    sentence_us: u64,
    headline_us: u64,
    /// The time since the shot ended, and for which the next has been waiting for the forecast.
    ended_us: u64,
    forecast_us: u64,
    /// The clock, and the numbers of steps and commands, at which playback left the run.
    left_at: (Instant, u64, usize),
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
    /// Returns whether the shot on the screen is over, and its result has been read.
    fn is_finished(&self, now: Instant) -> bool {
        let Some(shot) = &self.focus.shot else {
            return true;
        };
        let is_seen = self.ended_us >= RESULT_US || shot.reports.is_empty() || self.is_outdated;
        now >= shot.ends
            && is_seen
            && self.focus.told == shot.reports.len()
            && self.sentence_us >= READING_US
    }

    /// Moves on to the next shot or the next report, if its time has come.
    fn narrate(&mut self, now: Instant, real_us: u64) {
        self.sentence_us += real_us;
        let has_ended = self.focus.shot.as_ref().is_some_and(|it| now >= it.ends);
        self.ended_us = if has_ended { self.ended_us + real_us } else { 0 };
        if let Some(shot) = self.next.take_if(|it| it.begins <= now) {
            let headline = self.focus.headline.take();
            let named = self.focus.named.take();
            let told =
                shot.reports.iter().take(1).filter(|it| Some(*it) == self.focus.report()).count();
            self.focus = Focus { shot: Some(shot), headline, named, told, ..Focus::default() };
            (self.sentence_us, self.is_outdated) = (0, false);
        }
        let reports = self.focus.shot.iter().flat_map(|it| &it.reports);
        let due = reports.filter(|it| it.at <= now).count();
        if due > self.focus.told && self.sentence_us >= READING_US {
            (self.focus.told, self.sentence_us) = (due, 0);
            self.focus.is_withdrawn = false;
        }
    }
}

impl Lab {
    /// Returns whether the screen follows one topic. Lessons, talks and the other views show all.
    pub(in crate::tui) fn follows_topic(&self) -> bool {
        let is_led = !self.sets_own_pace() || self.pace.is_timed();
        let is_cluster = self.session.scenario().services().is_none();
        !is_led && is_cluster && self.shows_only_overview() && !self.is_stopped()
    }

    /// Summarises the run as the overview shows it.
    pub(crate) fn summary<'a>(&'a self, run: &'a RunView<'a>) -> RunSummary<'a> {
        let event = if self.running { None } else { self.event };
        let mut summary = if self.follows_topic() {
            RunSummary {
                narration: self.pacing.narrator.narration.as_ref(),
                ..RunSummary::focused(run, &self.pacing.follower.focus, event, self.running)
            }
        } else {
            RunSummary::read(run)
        };
        summary.subject = self.subject_of(&summary.assessment, summary.topic);
        if self.follows_topic() {
            // Skipping to a task's result leaves no shot, but its headline is still about that update.
            if self.has_reached_goal()
                && let Some(last) = summary.subject.steps().last()
                && let topic @ Topic::Update { .. } = last.topic
            {
                summary.show_without_shot(topic);
            }
            summary.cite(self.citations(&summary.subject, event));
        }
        summary
    }

    pub(super) fn with_summary<T>(&self, read: impl FnOnce(RunSummary<'_>) -> T) -> T {
        let session = &self.session;
        let standing = &session.active_findings();
        let run =
            RunView { session, scene: &self.scene, standing, faults: &self.faults, chains: &[] };
        read(self.summary(&run))
    }

    fn place(&self) -> (Instant, u64, usize) {
        (self.session.clock(), self.session.position().moves, self.session.commands().len())
    }

    /// Drops the plans if anything but playback has changed the run.
    pub(super) fn check_plans(&mut self) {
        let (here, left_at) = (self.place(), self.pacing.follower.left_at);
        if here.0 == left_at.0 && here.2 != left_at.2 {
            // The user's own action is shown at once.
            (self.pacing.follower.forecast, self.pacing.follower.focus.headline) = (None, None);
            self.pacing.follower.sentence_us = READING_US;
            self.interrupt_shot();
        } else if here != left_at || !self.follows_topic() {
            self.pacing.follower = Follower::default();
            self.pacing.narrator.jump_to(here.0);
        }
        self.pacing.follower.left_at = here;
    }

    /// Ends the shot, because a fault, a repair or a request has changed what is coming.
    pub(super) fn interrupt_shot(&mut self) {
        let focus = &mut self.pacing.follower.focus;
        focus.shot.take_if(|_| focus.is_hurrying);
        if let Some(shot) = &mut focus.shot {
            shot.cut(self.session.clock(), self.session.next_record());
            shot.reports.truncate(focus.told);
        }
        focus.is_hurrying = false;
        (
            self.pacing.follower.next,
            self.pacing.follower.is_outdated,
            self.pacing.follower.forecast_us,
        ) = (None, true, 0);
    }

    /// Refreshes the run after a tick of playback, and then what the headline says.
    pub(super) fn refresh_played(&mut self, real_us: u64) {
        self.pacing.follower.left_at = self.place();
        self.refresh();
        if !self.follows_topic() {
            return;
        }
        self.pacing.follower.narrate(self.scene.now, real_us);
        self.keep_diagram();
        self.withdraw_report();
        if self.pacing.narrator.advance(self.scene.now, real_us) {
            self.pacing.follower.focus.headline = None;
        }
        let stage = self.pacing.narrator.narration.as_ref().map(|it| it.stage);
        if stage == Some(Stage::Verdict) {
            // The topic's sentence is hidden, so its time has not begun.
            self.pacing.follower.sentence_us = 0;
        }
        self.pacing.follower.headline_us += real_us;
        let has_sentence =
            self.pacing.follower.focus.headline.as_ref().is_some_and(|it| !it.says[0].is_empty());
        // A sentence that came just before a shot's result would have to stay beside it, out of date.
        let (now, shot) = (self.scene.now, self.pacing.follower.focus.shot.as_ref());
        let is_result_near = shot
            .filter(|it| !it.reports.is_empty() && !self.pacing.follower.focus.is_hurrying)
            .is_some_and(|it| now < it.ends && it.timing.advance(now, READING_US) >= it.ends);
        let shown_us = self.pacing.follower.headline_us;
        let is_due = match stage {
            // The first event would cut a second sentence about the fault short.
            Some(Stage::Events(0)) if !self.pace.is_by_hand() => false,
            // The narrator itself gives an event's sentence time to be read.
            Some(Stage::Events(1..)) => shown_us >= WORD_US,
            _ => shown_us >= READING_US && !is_result_near,
        };
        if !has_sentence || is_due {
            let (headline, named) = self
                .with_summary(|summary| (Some(Headline::read(&summary)), summary.subject.finding));
            self.pacing.follower.focus.named = named;
            if headline != self.pacing.follower.focus.headline {
                (self.pacing.follower.focus.headline, self.pacing.follower.headline_us) =
                    (headline, 0);
            }
        }
    }

    /// Lets the clock hurry on. A request or instance that the nodes leave behind is dropped,
    /// because its result would contradict their cards.
    pub(super) fn leave_shots(&mut self) {
        if let Some(topic) = self.pacing.follower.focus.shot.as_ref().map(Shot::topic)
            && topic.is_passing()
            && self.pacing.follower.sentence_us >= READING_US
            && self.session.diagram(&self.scene, None).and_then(|it| it.topic) != Some(topic)
        {
            self.pacing.follower.focus.shot = None;
        }
        (self.pacing.follower.next, self.pacing.follower.focus.is_hurrying) = (None, true);
    }

    /// Drops the news of a leader once it has been read, if the leader is deposed.
    fn withdraw_report(&mut self) {
        let follower = &self.pacing.follower;
        let turn = follower.focus.report().map(|report| report.turn);
        if matches!(turn, Some(Turn::Leads(..)))
            && follower.sentence_us >= READING_US
            && !follower.focus.is_withdrawn
        {
            self.pacing.follower.focus.is_withdrawn =
                self.with_summary(|summary| topic::is_deposed(&summary));
        }
    }

    /// Keeps the diagram of a request or instance, which the nodes may forget at any time.
    fn keep_diagram(&mut self) {
        let focus = &mut self.pacing.follower.focus;
        let shot = focus.shot.as_ref().filter(|it| it.topic().is_passing());
        if let Some(shot) = shot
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
        let (now, is_known) = (self.session.clock(), self.look_ahead(out_of_time));
        if self.pacing.follower.next.is_none() && self.pacing.follower.is_finished(now) {
            self.pacing.follower.forecast_us += real_us;
            if is_known || self.pacing.follower.forecast_us >= FORECAST_US {
                self.pacing.follower.next = Some(self.plan_shot(limits)?);
                self.pacing.follower.forecast_us = 0;
            }
        }
        Some(self.pace_shots(real_us))
    }

    /// Plays a shot that was planned elsewhere, or stays with the last one. Returns the time reached.
    pub(super) fn play_shot(&mut self, shot: Option<Shot>, real_us: u64) -> Instant {
        let shown =
            self.pacing.follower.focus.shot.as_ref().filter(|_| !self.pacing.follower.is_outdated);
        self.pacing.follower.next =
            shot.filter(|it| shown.is_none_or(|shown| shown.ends != it.ends));
        self.pacing.follower.focus.is_hurrying = false;
        self.pace_shots(real_us)
    }

    fn pace_shots(&mut self, real_us: u64) -> Instant {
        let (follower, hop, now) =
            (&self.pacing.follower, self.session.hop(), self.session.clock());
        let shown = follower.focus.shot.as_ref().filter(|_| !follower.is_outdated);

        let reason = shown
            .filter(|_| follower.next.is_none() && !follower.focus.is_hurrying)
            .and_then(|it| self.reason(it));
        let tempo = reason.map_or(RecommendedSpeed::Steady, RecommendedSpeed::Slow);
        let is_slow = self.session.facts().acts_over_seconds;
        let slowdown = if is_slow { 2 * SPREAD_SLOWDOWN } else { (HOP_US / hop.0).max(1) };
        self.pace.slow_down(slowdown, tempo);
        match follower.next.as_ref().or(shown).filter(|it| now < it.ends) {
            Some(shot) => shot.timing.advance(now, real_us),
            None => now + Span(real_us.div_ceil(slowdown)),
        }
    }

    /// Returns the deciding event for which a shot is slowed at this moment.
    fn reason(&self, shot: &Shot) -> Option<&'static str> {
        let has_expired = shot.timeouts.first().is_none_or(|it| it.expires <= self.scene.now);
        match shot.interest {
            _ if !has_expired || self.session.facts().acts_over_seconds => None,
            _ if shot.topic() == Topic::Election => Some(self.session.facts().topic_words[0]),
            Interest::Timeout => Some("a timeout"),
            Interest::Equivocation => Some("equivocation"),
            Interest::Violation => Some("a violation"),
            _ => None,
        }
    }

    /// Works on the forecast. Returns whether it reaches far enough.
    fn look_ahead(&mut self, out_of_time: &mut dyn FnMut() -> bool) -> bool {
        let (now, healthy) = (self.session.clock(), Span(self.session.hop().0 * HEALTHY_HOPS));
        let is_slow = self.session.facts().acts_over_seconds;
        let horizon = match (is_slow, self.faults.is_empty()) {
            (true, _) => SLOW_HORIZON,
            (false, true) => healthy,
            (false, false) => FAULTY_HORIZON.max(healthy),
        };
        let steps = self.session.position().moves
            + STEPS_AHEAD.0
            + STEPS_AHEAD.1 * self.scene.nodes.len() as u64;
        self.pacing.follower.forecast.take_if(|it| it.end() < now);
        let forecast =
            self.pacing.follower.forecast.get_or_insert_with(|| Forecast::of(&self.session));
        loop {
            if forecast.end() >= now + horizon || forecast.steps() >= steps {
                return true;
            }
            forecast.extend(now + horizon);
            if out_of_time() {
                return forecast.end() >= now + horizon;
            }
        }
    }

    fn plan_shot(&mut self, limits: Limits) -> Option<Shot> {
        let (now, is_outdated) = (self.session.clock(), self.pacing.follower.is_outdated);
        let real_us =
            limits.left_us.map_or(SHOT_US.1, |it| it.saturating_sub(READING_US).min(SHOT_US.1));
        self.pacing.follower.forecast.as_mut()?.forget_before(now);
        let is_involved = |stage: FaultStatus| stage != FaultStatus::Healed || is_outdated;
        let faults = self.faults.iter().rev().filter(|it| is_involved(it.1));
        let involved: Vec<Address> =
            faults.filter_map(|it| self.session.targets_of(it.0.id)).flatten().copied().collect();
        let hit = involved.first().copied();
        let own = self.session.diagram(&self.scene, hit).and_then(|it| it.topic);
        // The headline is about a member that is wrongly dead, so a new fault does not displace it.
        let is_current_unsafe = self.session.active_findings().iter().any(|it| {
            matches!((it.subject, own), (Subject::Node(Address::Node(node)), Some(Topic::Member(shown))) if node == shown)
                && it.is_safety()
        });
        let current = match (own, hit) {
            (Some(Topic::Member(_)), Some(Address::Node(node)))
                if is_outdated && !is_current_unsafe =>
            {
                Some(Topic::Member(node))
            }
            (own, _) => own,
        };
        let previous = self.pacing.follower.focus.shot.as_ref().filter(|_| !is_outdated);
        let before = limits.before.unwrap_or(Instant(u64::MAX));
        let is_first = previous.is_none() && !self.pacing.follower.focus.is_hurrying;
        let brief = Brief {
            is_first,
            now,
            before,
            involved: &involved,
            previous,
            current,
            is_current_unsafe,
            real_us,
        };
        let shot = self.pacing.follower.forecast.as_ref()?.plan(&brief)?;
        // After the deciding event, only a still more telling one holds up the verdict.
        let seen = previous.map(|it| it.interest).filter(|it| *it >= Interest::Timeout);
        let is_telling =
            seen.is_none_or(|seen| shot.interest >= Interest::Election && shot.interest != seen);
        // A routine shot is not worth squeezing into the time that is left.
        let is_wanted = previous.is_none() || shot.interest >= Interest::Election;
        let has_time = real_us >= SHOT_US.0 && (is_wanted || !shot.timing.is_squeezed);
        (limits.left_us.is_none() || is_telling && has_time).then_some(shot)
    }
}
