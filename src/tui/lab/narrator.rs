//! Looks for a walkthrough after each fault, and plays it in place of the follower's own shots.
//!
//! What is told depends on the clock, so a rewound or replayed run tells the same. All real times
//! are in microseconds.

use super::Lab;
use super::follower::READING_US;
use crate::causes::attribution::{Blame, Blames};
use crate::lab::following::{Forecast, Shot};
use crate::lab::tour::Tour;
use crate::lab::walkthrough::Walkthrough;
use crate::lab::{Fault, Origin};
use crate::sim::{Input, Instant, Span};
use crate::tui::overview::focus::{Narration, Stage};

/// The time for the last event's sentence, and then for the way to the verdict.
const LAST_EVENT_US: u64 = 2_200_000;
const HURRY_US: u64 = 1_300_000;
/// The time for which the verdict is shown with its events, before the stage moves on.
const VERDICT_US: u64 = 6_000_000;
/// The most steps that are simulated for one search.
const STEPS_MAX: u64 = 50_000;

#[derive(Debug, Default)]
pub(super) struct Narrator {
    /// The fault that was last looked into, and the branch that it is on.
    examined: Option<(Fault, String)>,
    /// The run that is going ahead, and the time that it has to reach.
    search: Option<(Forecast, Instant)>,
    shots: Vec<Shot>,
    pub narration: Option<Narration>,
    /// The time for which the latest event or the verdict has been shown.
    shown_us: u64,
}

impl Narrator {
    pub fn is_searching(&self) -> bool {
        self.search.is_some()
    }

    /// Shows what is due at once, because the user has moved through time.
    pub fn jump_to(&mut self, now: Instant) {
        let Some(Narration { walkthrough, stage }) = &mut self.narration else { return };
        let due = walkthrough.events.partition_point(|it| it.at <= now);
        *stage = if now > walkthrough.verdict_at { Stage::Past } else { Stage::Events(due) };
        self.shown_us = 0;
    }

    /// Goes on to the next sentence if its time has come. Returns whether it has.
    pub fn advance(&mut self, now: Instant, real_us: u64) -> bool {
        let Some(Narration { walkthrough, stage }) = &mut self.narration else { return false };
        self.shown_us += real_us;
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
            Stage::Verdict if self.shown_us >= VERDICT_US => Stage::Past,
            _ => return false,
        };
        self.shown_us = 0;
        *stage != Stage::Past
    }
}

impl Lab {
    /// Returns the latest fault, if nothing has been done since and a walkthrough may follow it.
    fn fault_to_narrate(&self) -> Option<&Fault> {
        let Input::Inject(id, _) = self.session.last_input()?.input else { return None };
        let (tour, (fault, _)) =
            (Tour::of(&self.session)?, self.faults.iter().find(|it| it.0.id == id)?);
        // A scenario with other settings has a point of its own, and a recording has little time.
        let is_plain = fault.origin == Origin::Hand || tour.has_default_settings(&self.session);
        let has_time = self.limits.end.is_none() || self.session.journal().len() == 1;
        let has_pattern = tour.experiments().iter().any(|it| it.pattern.follows(&fault.spec));
        (is_plain && has_time && has_pattern).then_some(fault)
    }

    /// Drops the walkthrough of an earlier fault, and begins the search for that of a new one.
    pub(super) fn check_narration(&mut self) {
        let current =
            self.fault_to_narrate().map(|it| (it.clone(), self.session.branch().to_owned()));
        if current == self.pacing.narrator.examined {
            return;
        }
        self.pacing.narrator = Narrator::default();
        let Some((fault, _)) = current.as_ref().filter(|_| self.follows_topic()) else { return };
        let horizon = fault.at + Walkthrough::horizon(&self.session);
        if self.session.clock() <= horizon {
            let input = self.session.next_input().map(|it| Instant(it.at.0.saturating_sub(1)));
            let forecast =
                Forecast::since(&self.session, self.session.fault_history(fault.id).injected);
            self.pacing.narrator.search =
                Some((forecast, input.map_or(horizon, |at| at.min(horizon))));
            self.pacing.narrator.examined = current;
        }
    }

    pub(super) fn search_walkthrough(&mut self, out_of_time: &mut dyn FnMut() -> bool) {
        let narrator = &mut self.pacing.narrator;
        let (Some((forecast, end)), Some((fault, _))) = (&mut narrator.search, &narrator.examined)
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
        if let Some((walkthrough, shots)) = forecast.walkthrough(fault.id, fault.at) {
            self.tour_progress.shown.push((fault.clone(), walkthrough.experiment));
            narrator.narration = Some(Narration { walkthrough, stage: Stage::Events(0) });
            narrator.shots = shots;
            narrator.jump_to(self.session.clock());
        }
        narrator.search = None;
    }

    /// Returns the marks of the faults. A walkthrough's fault is not cleared before its verdict,
    /// because the harm may be yet to come.
    pub(super) fn blames(&self) -> Blames {
        let mut blames = self.attribution.blames();
        if let (Some(told), Some((fault, _))) =
            (&self.pacing.narrator.narration, &self.pacing.narrator.examined)
            && !told.has_verdict()
        {
            blames.retain(|id, blame| *id != fault.id || matches!(blame, Blame::Caused(_)));
        }
        blames
    }

    /// Returns whether a walkthrough needs the clock.
    pub(super) fn is_narrating(&self) -> bool {
        let narrator = &self.pacing.narrator;
        let Some(Narration { walkthrough, stage }) = &narrator.narration else {
            return narrator.is_searching();
        };
        // A transaction that has ended in two ways stays on the stage.
        let is_pinned = self.session.facts().runs_transactions
            && walkthrough.is_unsafe
            && self.session.next_input().is_none();
        *stage != Stage::Past || is_pinned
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
        let is_lasting = self.session.facts().runs_transactions;
        let shot = self.pacing.narrator.shots.iter().find(|it| now < it.ends);
        let is_read = stage == Stage::Events(walkthrough.events.len())
            && self.pacing.narrator.shown_us >= LAST_EVENT_US;
        if shot.is_none() && is_read && now < verdict_at {
            let rest = verdict_at.since(last.ends);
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
