//! Finds the *walkthrough* of the latest fault or repair, and plays it.
//!
//! A walkthrough shows the two to four key events that follow, one at a time, and then a verdict on
//! the outcome. After the leader crashes, for example, it shows the election of the next one.
//!
//! `check_narration` notices a new fault or repair, `search_walkthrough` runs a copy of the session
//! ahead to find the events, and `play_walkthrough` paces the clock. The stages are:
//!
//! ```text
//! with events:     StepsShown(0) -> ... -> StepsShown(n) -> Verdict -> Finished
//! without events:  Waiting -> Finished
//! ```
//!
//! The stage depends on the simulated clock, so a rewound or replayed run shows the same
//! walkthrough. All real times are in microseconds.

use faultlab_analysis::causes::attribution::{Blame, Blames};
use faultlab_analysis::narration::lab_experiments::ProtocolExperiments;
use faultlab_analysis::narration::shots::{Forecast, Shot};
use faultlab_analysis::narration::walkthrough::{Walkthrough, horizon};
use faultlab_lab::assessment::FaultChange;
use faultlab_lab::text::fault_descriptions::lasts;
use faultlab_sim::{FaultId, Instant, Span};

use super::follower::READING_US;
use super::lab_experiments::ShownLabExperiment;
use super::{Lab, Pacing};
use crate::tui::overview::focus::{Narration, Progress};

/// The least time for which the last event's sentence is shown.
const LAST_EVENT_US: u64 = 2_200_000;
/// The most time in which the clock then hurries to the verdict.
const HURRY_US: u64 = 1_300_000;
/// The time for which the verdict is shown with its events, before the picture moves on.
const VERDICT_US: u64 = 6_000_000;
/// The most steps that are simulated for one search.
const STEPS_MAX: u64 = 50_000;

/// The latest fault or repair of a run.
#[derive(Debug, PartialEq)]
struct LatestChange {
    change: FaultChange,
    branch: String,
    /// Whether another input has followed. Later events could then be the result of either.
    is_overtaken: bool,
}

/// A copy of the run that goes ahead to find the events of a walkthrough.
#[derive(Debug)]
struct Search {
    forecast: Forecast,
    /// The time that it has to reach.
    end: Instant,
}

#[derive(Debug, Default)]
pub(crate) struct Narrator {
    /// The fault or repair for which a walkthrough was last sought.
    examined: Option<LatestChange>,
    /// Whether that walkthrough has no events because the run was already past them.
    was_late: bool,
    search: Option<Search>,
    /// The animations of the walkthrough's events, in order.
    shots: Vec<Shot>,
    pub narration: Option<Narration>,
    /// The time for which the fault itself, the latest event or the verdict has been shown.
    shown_us: u64,
}

impl Narrator {
    pub(crate) fn is_searching(&self) -> bool {
        self.search.is_some()
    }

    pub(crate) fn walkthrough(&self) -> Option<&Walkthrough> {
        self.narration.as_ref().map(|narration| &narration.walkthrough)
    }

    pub(crate) fn progress(&self) -> Option<Progress> {
        self.narration.as_ref().map(|narration| narration.progress)
    }

    pub(crate) fn has_verdict(&self) -> bool {
        self.narration.as_ref().is_some_and(Narration::has_verdict)
    }

    /// Returns the healed fault, if the walkthrough is about a repair.
    pub(crate) fn repaired(&self) -> Option<FaultId> {
        let change = &self.examined.as_ref()?.change;
        change.is_repair.then_some(change.fault.id)
    }

    /// Returns the repair whose walkthrough is still being sought, if any.
    pub(crate) fn pending_repair(&self) -> Option<&FaultChange> {
        let change = &self.examined.as_ref()?.change;
        (change.is_repair && self.is_searching()).then_some(change)
    }

    fn begin(&mut self, walkthrough: Walkthrough, now: Instant) {
        self.narration = Some(Narration { walkthrough, progress: Progress::Waiting });
        self.search = None;
        self.jump_to(now);
    }

    /// Shows what is due at once, because the user has moved through time.
    pub(crate) fn jump_to(&mut self, now: Instant) {
        let Some(Narration { walkthrough, progress }) = &mut self.narration else { return };
        let past_events = walkthrough.events.partition_point(|event| event.at <= now);
        *progress = if now > walkthrough.verdict_at {
            Progress::Finished
        } else if walkthrough.events.is_empty() {
            Progress::Waiting
        } else {
            Progress::StepsShown(past_events)
        };
        self.shown_us = 0;
    }

    /// Postpones the verdict until `at`. If the walkthrough has no events, this may also bring the
    /// verdict forward.
    pub(crate) fn move_verdict(&mut self, at: Instant) {
        if let Some(Narration { walkthrough, .. }) = &mut self.narration
            && (walkthrough.events.is_empty() || walkthrough.verdict_at < at)
        {
            walkthrough.verdict_at = at;
        }
    }

    /// Goes to the verdict, even if some events have not had their time.
    pub(crate) fn conclude(&mut self) {
        if let Some(Narration { walkthrough, progress }) = &mut self.narration {
            *progress =
                if walkthrough.events.is_empty() { Progress::Finished } else { Progress::Verdict };
        }
    }

    /// Goes on to the next stage if its time has come. Returns whether that brings a new sentence.
    pub(crate) fn advance(&mut self, now: Instant, real_us: u64) -> bool {
        self.shown_us += real_us;
        let Some(narration) = &mut self.narration else { return false };
        let Some(progress) = next_progress(narration, now, self.shown_us) else { return false };
        narration.progress = progress;
        self.shown_us = 0;
        progress != Progress::Finished
    }
}

/// Returns the stage that is due once the current one has been shown for `shown_us`, if any is.
fn next_progress(narration: &Narration, now: Instant, shown_us: u64) -> Option<Progress> {
    let walkthrough = &narration.walkthrough;
    let is_verdict_due = walkthrough.verdict_at <= now;
    match narration.progress {
        Progress::StepsShown(count) => match walkthrough.events.get(count) {
            Some(next) if next.at <= now && shown_us >= READING_US => {
                Some(Progress::StepsShown(count + 1))
            }
            None if is_verdict_due && shown_us >= LAST_EVENT_US => Some(Progress::Verdict),
            _ => None,
        },
        Progress::Waiting if is_verdict_due => Some(Progress::Finished),
        Progress::Verdict if shown_us >= VERDICT_US => Some(Progress::Finished),
        _ => None,
    }
}

impl Lab {
    /// Returns the walkthrough that is being shown, and how far it has got.
    pub(crate) const fn narration(&self) -> Option<&Narration> {
        self.pacing.narrator.narration.as_ref()
    }

    /// Lets a guide move the verdict, or go to it.
    pub(crate) const fn narrator(&mut self) -> &mut Narrator {
        &mut self.pacing.narrator
    }

    pub(crate) fn is_seeking_walkthrough(&self) -> bool {
        self.pacing.narrator.is_searching()
    }

    /// Forgets what has been narrated and animated, so that it is shown again.
    pub(crate) fn restart_narration(&mut self) {
        self.pacing = Pacing::default();
    }

    /// Returns the latest fault or repair, if a walkthrough may follow it.
    fn latest_change(&self) -> Option<LatestChange> {
        let tour = ProtocolExperiments::of(&self.run.session)?;
        let change = FaultChange::latest(&self.run.session)?;

        // A scenario that schedules a fault and also changes settings is about those settings.
        if !change.fault.is_users() && !tour.has_default_settings(&self.run.session) {
            return None;
        }
        // A recording has time for a walkthrough only if the run has a single input.
        if self.limits.is_recording_with_end() && self.run.session.journal().len() != 1 {
            return None;
        }

        let mut later_inputs =
            self.run.session.past_inputs().iter().filter(|timed| timed.at > change.at);
        let is_overtaken = later_inputs.any(|timed| {
            timed.input.script_line().is_none_or(|cue| !cue.sentence.only_moves_clock())
        });
        Some(LatestChange { change, branch: self.run.session.branch().to_owned(), is_overtaken })
    }

    /// Returns whether the latest fault or repair ends in a verdict.
    pub(super) fn gives_verdict(&self) -> bool {
        self.latest_change().is_some()
    }

    /// Drops the walkthrough of an earlier change, and begins the search for the new change's
    /// walkthrough.
    pub(super) fn check_narration(&mut self) {
        let latest = self.latest_change();
        let now = self.run.session.clock();
        let is_late = latest.as_ref().is_some_and(|latest| {
            latest.is_overtaken || now > horizon(&latest.change, &self.run.session)
        });

        // If the user has rewound to before events that were missed, search for them after all.
        let is_early_again = self.pacing.narrator.was_late && !is_late;
        if latest == self.pacing.narrator.examined && !is_early_again {
            return;
        }

        self.pacing.narrator = Narrator::default();
        if !self.follows_topic() {
            return;
        }
        let Some(latest) = latest else { return };
        if is_late {
            let walkthrough = Walkthrough::without_events(&self.run.session, latest.change.clone());
            self.pacing.narrator.begin(walkthrough, now);
        } else {
            self.pacing.narrator.search = Some(self.walkthrough_search(&latest.change));
        }
        self.pacing.narrator.was_late = is_late;
        self.pacing.narrator.examined = Some(latest);
    }

    /// Prepares the search for the events that follow `change`. It ends before the next input.
    fn walkthrough_search(&self, change: &FaultChange) -> Search {
        let history = self.run.session.fault_history(change.fault.id);
        let first_record = match history.healed {
            Some(healed) if change.is_repair => healed.record,
            _ => history.injected,
        };

        let mut end = horizon(change, &self.run.session);
        // Do not look beyond a recording that ends before the fault does. If a node restarts only
        // after the recording, for example, show just its crash.
        if let Some(recording_end) = self.limits.end
            && let Some(downtime) = lasts(&change.fault.spec)
            && recording_end < change.at + downtime
        {
            end = end.min(recording_end);
        }
        Search {
            forecast: Forecast::since(&self.run.session, first_record),
            end: self.before_next_input(end),
        }
    }

    /// Returns `at`, or the last instant before the next input if that is earlier.
    pub(super) fn before_next_input(&self, at: Instant) -> Instant {
        match self.run.session.next_input() {
            Some(input) => at.min(Instant(input.at.0.saturating_sub(1))),
            None => at,
        }
    }

    /// Works on the search, and begins the walkthrough once the search is over.
    pub(crate) fn search_walkthrough(&mut self, out_of_time: &mut dyn FnMut() -> bool) {
        let narrator = &mut self.pacing.narrator;
        let Some(Search { forecast, end }) = &mut narrator.search else { return };
        let Some(LatestChange { change, .. }) = &narrator.examined else { return };

        let steps_max = self.run.session.position().steps + STEPS_MAX;
        while forecast.end() < *end && forecast.steps() < steps_max {
            forecast.extend(*end);
            if out_of_time() {
                return;
            }
        }

        let waited_us = narrator.shown_us;
        let (walkthrough, shots) = forecast.walkthrough(change.clone(), waited_us);
        if let Some(lab_experiment) = walkthrough.lab_experiment {
            let fault = change.fault.clone();
            self.tour_progress.shown.push(ShownLabExperiment { fault, lab_experiment });
        }
        if !shots.is_empty() {
            // The usual headline would stay until the first event, when it is long out of date.
            self.pacing.follower.focus.headline = None;
        }
        narrator.shots = shots;
        narrator.begin(walkthrough, self.run.session.clock());
        // The fault has been on the screen throughout the search.
        narrator.shown_us = waited_us;
    }

    /// Returns which faults are marked as causes, and which as harmless. A walkthrough's fault is
    /// not marked as harmless before its verdict, because the harm may be yet to come.
    pub(super) fn blames(&self) -> Blames {
        let mut blames = self.attribution.blames();
        if let Some(Narration { walkthrough, progress: Progress::StepsShown(_) }) =
            &self.pacing.narrator.narration
            && !walkthrough.fault_change.is_repair
        {
            let fault = walkthrough.fault_change.fault.id;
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
        // Keep showing a transaction that committed on one node and aborted on another, unless
        // another input is scheduled.
        let is_pinned = self.run.session.facts().runs_transactions
            && narration.walkthrough.is_unsafe
            && self.run.session.next_input().is_none();
        narration.controls_picture() || is_pinned
    }

    /// Returns the time to which this tick of the walkthrough plays.
    pub(super) fn play_walkthrough(&mut self, real_us: u64) -> Option<Instant> {
        let now = self.run.session.clock();
        if self.pacing.narrator.is_searching() {
            self.play_shot(None, 0);
            return Some(now);
        }

        let narrator = &self.pacing.narrator;
        let Narration { walkthrough, progress } = narrator.narration.as_ref()?;
        let last_shot = narrator.shots.last()?;
        if let Some(shot) = narrator.shots.iter().find(|shot| now < shot.ends) {
            return Some(self.play_shot(Some(shot.clone()), real_us));
        }

        // Participants remember how a transaction ended, so its picture never goes out of date.
        let keeps_last_shot = self.run.session.facts().runs_transactions
            && (walkthrough.lab_experiment.is_some() || walkthrough.is_unsafe);
        let are_events_read = *progress == Progress::StepsShown(walkthrough.events.len())
            && narrator.shown_us >= LAST_EVENT_US;
        let verdict_at = walkthrough.verdict_at;
        if !are_events_read || now >= verdict_at {
            let shot = keeps_last_shot.then(|| last_shot.clone());
            return Some(self.play_shot(shot, real_us));
        }

        // Only the verdict is left, so hurry to it.
        let gap = verdict_at.since(last_shot.ends);
        let topic = last_shot.topic();
        if !topic.is_short_lived() && !topic.is_gossiped() && walkthrough.lab_experiment.is_none() {
            // Remove the shot, or its messages would still be listed beneath the verdict seconds
            // later.
            self.pacing.follower.focus.shot = None;
        }
        if !keeps_last_shot {
            self.leave_shots();
        }
        self.run.speed.catch_up(gap, HURRY_US);
        // Cover the gap in `HURRY_US`, but never play slower than real time.
        let tick = Span(gap.0.max(HURRY_US) * real_us / HURRY_US);
        Some(verdict_at.min(now + tick))
    }
}
