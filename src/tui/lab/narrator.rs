//! Looks for a walkthrough after each fault or repair, and plays it in place of the follower's own shots.
//!
//! What is told depends on the clock, so a rewound or replayed run tells the same. All real times
//! are in microseconds.

use super::Lab;
use super::follower::READING_US;
use crate::causes::attribution::{Blame, Blames};
use crate::lab::text::fault_descriptions::lasts;
use crate::narration::lab_experiments::Tour;
use crate::narration::shots::{Forecast, Shot};
use crate::narration::walkthrough::{Occasion, Walkthrough};
use crate::sim::script::directive::Cue;
use crate::sim::{FaultId, Instant, Span};
use crate::tui::overview::focus::{Narration, Stage};

/// The time for the last event's sentence, and then for the way to the verdict.
const LAST_EVENT_US: u64 = 2_200_000;
const HURRY_US: u64 = 1_300_000;
/// The time for which the verdict is shown with its events, before the stage moves on.
const VERDICT_US: u64 = 6_000_000;
/// The most steps that are simulated for one search.
const STEPS_MAX: u64 = 50_000;

/// The latest fault or repair of a run.
#[derive(Debug, PartialEq)]
struct Latest {
    occasion: Occasion,
    branch: String,
    /// Whether there has been another input since, which would change the events too.
    is_overtaken: bool,
}

#[derive(Debug, Default)]
pub(super) struct Narrator {
    /// What was last looked into.
    examined: Option<Latest>,
    /// Whether it was too late then to look for events.
    was_late: bool,
    /// The run that is going ahead, and the time that it has to reach.
    search: Option<(Forecast, Instant)>,
    shots: Vec<Shot>,
    pub narration: Option<Narration>,
    /// The time for which the fault itself, the latest event or the verdict has been shown.
    shown_us: u64,
}

impl Narrator {
    pub fn is_searching(&self) -> bool {
        self.search.is_some()
    }

    /// Returns the fault whose repair is the subject, if a repair is.
    pub fn repaired(&self) -> Option<FaultId> {
        let occasion = &self.examined.as_ref()?.occasion;
        occasion.is_repair.then_some(occasion.fault.id)
    }

    fn begin(&mut self, walkthrough: Walkthrough, now: Instant) {
        self.narration = Some(Narration { walkthrough, stage: Stage::Waiting });
        self.search = None;
        self.jump_to(now);
    }

    /// Shows what is due at once, because the user has moved through time.
    pub fn jump_to(&mut self, now: Instant) {
        let Some(Narration { walkthrough, stage }) = &mut self.narration else { return };
        let due = walkthrough.events.partition_point(|it| it.at <= now);
        *stage = if now > walkthrough.verdict_at {
            Stage::Past
        } else if walkthrough.events.is_empty() {
            Stage::Waiting
        } else {
            Stage::Events(due)
        };
        self.shown_us = 0;
    }

    /// Makes the verdict wait until `at`. Without events to tell, it comes no later either.
    pub fn move_verdict(&mut self, at: Instant) {
        if let Some(Narration { walkthrough, .. }) = &mut self.narration
            && (walkthrough.events.is_empty() || walkthrough.verdict_at < at)
        {
            walkthrough.verdict_at = at;
        }
    }

    /// Goes to the verdict, even if some events have not had their time.
    pub fn conclude(&mut self) {
        if let Some(Narration { walkthrough, stage }) = &mut self.narration {
            *stage = if walkthrough.events.is_empty() { Stage::Past } else { Stage::Verdict };
        }
    }

    /// Goes on to the next sentence if its time has come. Returns whether it has.
    pub fn advance(&mut self, now: Instant, real_us: u64) -> bool {
        self.shown_us += real_us;
        let Some(Narration { walkthrough, stage }) = &mut self.narration else { return false };
        *stage = match *stage {
            Stage::Events(told) => match walkthrough.events.get(told) {
                Some(next) if next.at <= now && self.shown_us >= READING_US => {
                    Stage::Events(told + 1)
                }
                None if walkthrough.verdict_at <= now && self.shown_us >= LAST_EVENT_US => {
                    Stage::Verdict
                }
                _ => return false,
            },
            Stage::Waiting if walkthrough.verdict_at <= now => Stage::Past,
            Stage::Verdict if self.shown_us >= VERDICT_US => Stage::Past,
            _ => return false,
        };
        self.shown_us = 0;
        *stage != Stage::Past
    }
}

impl Lab {
    /// Returns the latest fault or repair, if a walkthrough may follow it.
    fn latest(&self) -> Option<Latest> {
        let tour = Tour::of(&self.session)?;
        let occasion = Occasion::latest(&self.session)?;
        // A scenario with other settings has a point of its own, and a recording has little time.
        let is_plain = occasion.fault.is_users() || tour.has_default_settings(&self.session);
        let has_time = self.limits.end.is_none() || self.session.journal().len() == 1;
        if !is_plain || !has_time {
            return None;
        }
        let mut later = self.session.past_inputs().iter().filter(|timed| timed.at > occasion.at);
        let is_overtaken = later
            .any(|timed| Cue::of(&timed.input).is_none_or(|cue| !cue.sentence.only_moves_clock()));
        Some(Latest { occasion, branch: self.session.branch().to_owned(), is_overtaken })
    }

    /// Returns whether the latest fault or repair ends in a verdict.
    pub(super) fn gives_verdict(&self) -> bool {
        self.latest().is_some()
    }

    /// Drops the walkthrough of an earlier occasion, and begins the search for that of a new one.
    pub(super) fn check_narration(&mut self) {
        let latest = self.latest();
        let now = self.session.clock();
        let is_late = latest.as_ref().is_some_and(|latest| {
            latest.is_overtaken || now > latest.occasion.horizon(&self.session)
        });
        let narrator = &self.pacing.narrator;
        // After a rewind, there is time for the events that it was too late for.
        if latest == narrator.examined && (is_late || !narrator.was_late) {
            return;
        }
        self.pacing.narrator = Narrator::default();
        if !self.follows_topic() {
            return;
        }
        let Some(latest) = latest else { return };
        let occasion = &latest.occasion;
        let narrator = &mut self.pacing.narrator;
        if is_late {
            narrator.begin(Walkthrough::without_events(&self.session, occasion.clone()), now);
        } else {
            let history = self.session.fault_history(occasion.fault.id);
            let first = match history.healed {
                Some((record, _)) if occasion.is_repair => record,
                _ => history.injected,
            };
            let mut horizon = occasion.horizon(&self.session);
            // A recording that ends before the restart has only the crash to tell.
            if let (Some(end), Some(downtime)) = (self.limits.end, lasts(&occasion.fault.spec))
                && end < occasion.at + downtime
            {
                horizon = horizon.min(end);
            }
            let input = self.session.next_input().map(|next| Instant(next.at.0.saturating_sub(1)));
            let end = input.map_or(horizon, |at| at.min(horizon));
            narrator.search = Some((Forecast::since(&self.session, first), end));
        }
        narrator.was_late = is_late;
        narrator.examined = Some(latest);
    }

    pub(super) fn search_walkthrough(&mut self, out_of_time: &mut dyn FnMut() -> bool) {
        let narrator = &mut self.pacing.narrator;
        let (Some((forecast, end)), Some(latest)) = (&mut narrator.search, &narrator.examined)
        else {
            return;
        };
        while forecast.end() < *end && forecast.steps() < self.session.position().moves + STEPS_MAX
        {
            forecast.extend(*end);
            if out_of_time() {
                return;
            }
        }
        let waited_us = narrator.shown_us;
        let (walkthrough, shots) = forecast.walkthrough(latest.occasion.clone(), waited_us);
        if let Some(experiment) = walkthrough.lab_experiment {
            self.tour_progress.shown.push((latest.occasion.fault.clone(), experiment));
        }
        if !shots.is_empty() {
            // The usual headline would stay until the first event, when it is long out of date.
            self.pacing.follower.focus.headline = None;
        }
        narrator.shots = shots;
        narrator.begin(walkthrough, self.session.clock());
        narrator.shown_us = waited_us;
    }

    /// Returns the marks of the faults. A walkthrough's fault is not cleared before its verdict,
    /// because the harm may be yet to come.
    pub(super) fn blames(&self) -> Blames {
        let mut blames = self.attribution.blames();
        if let Some(told) = &self.pacing.narrator.narration
            && matches!(told.stage, Stage::Events(_))
            && !told.walkthrough.occasion.is_repair
        {
            let fault = told.walkthrough.occasion.fault.id;
            blames.retain(|id, blame| *id != fault || matches!(blame, Blame::Caused(_)));
        }
        blames
    }

    /// Returns whether a walkthrough needs the clock.
    pub(super) fn is_narrating(&self) -> bool {
        let narrator = &self.pacing.narrator;
        let Some(narration) = &narrator.narration else {
            return narrator.is_searching();
        };
        // A transaction that has ended in two ways stays on the stage.
        let is_pinned = self.session.facts().runs_transactions
            && narration.walkthrough.is_unsafe
            && self.session.next_input().is_none();
        narration.has_stage() || is_pinned
    }

    /// Returns the time to which this tick of the walkthrough plays.
    pub(super) fn play_walkthrough(&mut self, real_us: u64) -> Option<Instant> {
        let now = self.session.clock();
        if self.pacing.narrator.is_searching() {
            self.play_shot(None, 0);
            return Some(now);
        }
        let Narration { walkthrough, stage } = self.pacing.narrator.narration.as_ref()?;
        let (stage, verdict_at, last) =
            (*stage, walkthrough.verdict_at, self.pacing.narrator.shots.last()?);
        // Participants remember how a transaction ended, so its picture never goes out of date.
        let is_lasting = self.session.facts().runs_transactions
            && (walkthrough.lab_experiment.is_some() || walkthrough.is_unsafe);
        let shot = self.pacing.narrator.shots.iter().find(|it| now < it.ends);
        let is_read = stage == Stage::Events(walkthrough.events.len())
            && self.pacing.narrator.shown_us >= LAST_EVENT_US;
        if shot.is_none() && is_read && now < verdict_at {
            let rest = verdict_at.since(last.ends);
            // Such a shot would still list its messages beneath the verdict, seconds later.
            if !last.topic().is_passing()
                && !last.topic().is_news()
                && walkthrough.lab_experiment.is_none()
            {
                self.pacing.follower.focus.shot = None;
            }
            if !is_lasting {
                self.leave_shots();
            }
            self.pace.catch_up(rest, HURRY_US);
            return Some(verdict_at.min(now + Span(rest.0.max(HURRY_US) * real_us / HURRY_US)));
        }
        let shot = shot.or(is_lasting.then_some(last)).cloned();
        Some(self.play_shot(shot, real_us))
    }
}
