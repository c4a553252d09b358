//! Plays the *story* of an incident (a real outage), and keeps the session up with it.
//!
//! The story is told from samples of the run, at fixed intervals of simulated time. They are stored
//! or simulated in advance, so the story can jump to any of them at once. The session then follows
//! in the background, because a fault can be injected only where the session is.
//!
//! In a lesson or a talk it is the other way round: the session's clock decides which sample is
//! shown.

use faultlab_lab::Seek;
use faultlab_lab::incidents::{self, Incident, Playhead, TRIP_US, failing_part};
use faultlab_sim::{Instant, Span};

use super::player::{IncidentPlayer, Page, STEPS_PER_SLICE, SeekTarget, sample_at, time_of_sample};
use crate::tui::lab::Lab;
use crate::tui::lab::guidance::Story;
use crate::tui::lab::playback_speed::EventProximity;
use crate::tui::views::view_inputs::Selection;

/// A session that is at most this many samples behind the story catches up with it at once.
const LAG_MAX: usize = 10;

impl IncidentPlayer {
    /// Starts to tell a lab's run as `incident`, or else as the one that its scenario models.
    pub(crate) fn over(
        lab: &mut Lab,
        incident: Option<&'static Incident>,
    ) -> Option<IncidentPlayer> {
        let incident = incident.or_else(|| incidents::of(lab.session().scenario()))?;
        Some(IncidentPlayer::telling_as(incident, lab))
    }

    pub(super) fn telling_as(incident: &'static Incident, lab: &mut Lab) -> IncidentPlayer {
        let mut player = IncidentPlayer::new(incident, lab.session());
        player.refresh(lab);
        player
    }

    /// Tells the lab whether the story is being told, and how near its next event is.
    pub(super) fn guide(&self, lab: &mut Lab) {
        // A story that the user controls sets its own pace.
        let is_paced_by_lab = !self.is_parked && !lab.user_controls_time();
        let proximity = if is_paced_by_lab {
            self.event_proximity(lab.session())
        } else {
            EventProximity::Normal
        };
        lab.guidance.story =
            (!self.is_parked).then(|| Story { end: self.incident.end(), proximity });
    }

    fn refresh(&mut self, lab: &mut Lab) {
        self.guide(lab);
        lab.refresh();
        self.keep_up(lab);
    }

    /// Follows the session, if the lab has been refreshed since the last call.
    pub(super) fn keep_up(&mut self, lab: &mut Lab) {
        if lab.run.has_changed_since(&mut self.seen) && !self.is_parked {
            self.sync(lab.session());
            self.guide(lab);
        }
    }

    /// Returns whether the incident is shown as such, unless another screen covers it.
    pub(crate) fn can_show(&self, lab: &Lab) -> bool {
        !self.is_parked && !self.is_replaced && self.incident.can_measure(lab.session().scenario())
    }

    /// Returns whether the story is in front, and not a page that the user has opened over it or a
    /// selected step.
    pub(super) fn is_telling_story(&self, lab: &Lab) -> bool {
        let is_story_page = matches!(self.page, Page::Cascade | Page::Chart);
        lab.user_controls_time() && is_story_page && self.selected.is_none()
    }

    /// Returns the page that is on the screen. The story's last two stops are pages.
    pub(super) fn shown_page(&self, lab: &Lab) -> Page {
        match self.page {
            Page::Cascade if !self.is_telling_story(lab) => Page::Cascade,
            Page::Cascade if self.playhead.is_at_comparison() => Page::ExternalAccount,
            Page::Cascade if self.playhead.is_over() => Page::Summary,
            page => page,
        }
    }

    /// Leaves the story for the service graph, and selects the failing service if nothing is
    /// selected.
    pub(super) fn park(&mut self, lab: &mut Lab) {
        if lab.run.selection == Selection::Nothing {
            lab.guidance.preselected = failing_part(lab.session());
            lab.run.selection =
                lab.guidance.preselected.map_or(Selection::Nothing, Selection::Member);
        }
        self.is_parked = true;
        lab.run.running = false;
        self.refresh(lab);
    }

    /// Returns from the service graph to the story.
    pub(crate) fn resume(&mut self, lab: &mut Lab) {
        lab.leave_manual();
        lab.show_overview();
        lab.run.selection = Selection::Nothing;
        lab.guidance.preselected = None;
        self.is_parked = false;
        lab.run.running = false;
        self.refresh(lab);
    }

    /// Returns the sample that is on the screen.
    pub(crate) fn shown_sample(&self, lab: &Lab) -> usize {
        if lab.user_controls_time() && !self.is_parked {
            self.playhead.at
        } else {
            sample_at(lab.session().clock())
        }
    }

    /// Moves the story to a sample, which the session then follows.
    pub(crate) fn show_sample(&mut self, lab: &Lab, at: usize) {
        self.playhead = Playhead::at(&self.known_run(lab.session()), at);
    }

    /// Returns whether the session must be simulated ahead to learn what the story tells next.
    fn must_simulate_ahead(&self, lab: &Lab) -> bool {
        let session = lab.session();
        let is_stored = self.stored.is_some() && session.commands().is_empty();
        lab.user_controls_time() && !is_stored && session.frontier().at <= self.incident.end()
    }

    /// Returns whether the session is at another sample than the story.
    pub(super) fn is_out_of_sync(&self, lab: &Lab) -> bool {
        !lab.is_in_manual_mode() && self.shown_sample(lab) != sample_at(lab.session().clock())
    }

    pub(super) fn is_busy(&self, lab: &Lab) -> bool {
        !self.is_parked
            && (self.must_simulate_ahead(lab) || self.is_out_of_sync(lab) || self.has_work())
    }

    /// Moves the session a little towards the story. Returns whether it had anywhere to go.
    fn follow_story(&mut self, lab: &mut Lab) -> bool {
        if !self.is_out_of_sync(lab) {
            return false;
        }

        // Seek over what has been simulated already, and then simulate a slice of the remainder.
        let target = time_of_sample(self.shown_sample(lab));
        let session = &mut lab.run.session;
        let now = session.clock();
        let seek_time = target.min(session.frontier().at);
        let is_far_behind = sample_at(seek_time) > sample_at(now) + LAG_MAX;
        if target < now || is_far_behind {
            session.seek(Seek::Time(seek_time));
        }
        session.advance_to(target.max(session.clock()), STEPS_PER_SLICE);
        self.session_sample = sample_at(session.clock());
        true
    }

    /// Brings the session to the playhead, if that takes little simulation. Returns whether it is
    /// there.
    pub(super) fn catch_up_with_story(&mut self, lab: &mut Lab) -> bool {
        let last_simulated = sample_at(lab.session().frontier().at.max(lab.session().clock()));
        while self.shown_sample(lab) <= last_simulated + LAG_MAX && self.is_out_of_sync(lab) {
            self.follow_story(lab);
        }
        self.refresh(lab);
        !self.is_out_of_sync(lab)
    }

    /// Runs the background work until it is done or `out_of_time` returns `true`.
    pub(super) fn work(&mut self, lab: &mut Lab, out_of_time: &mut dyn FnMut() -> bool) {
        let position_before = lab.session().position();
        while self.do_slice_of_work(lab) && !out_of_time() {}
        if lab.session().position() != position_before {
            self.refresh(lab);
        }
        self.complete_seek(lab);
    }

    /// Does a little of the most urgent background work. Returns `false` if none is left.
    fn do_slice_of_work(&mut self, lab: &mut Lab) -> bool {
        if self.advance_rerun() {
            return true;
        }
        if self.must_simulate_ahead(lab) {
            let is_done = lab.run.session.simulate_ahead(Instant(u64::MAX), STEPS_PER_SLICE);
            if !is_done {
                return true;
            }
        }
        self.follow_story(lab)
    }

    /// Pauses, and goes to `target` as soon as the simulation has got that far.
    pub(super) fn start_seek(&mut self, lab: &mut Lab, target: SeekTarget) {
        lab.run.running = false;
        self.pending_seek = Some(target);
        self.complete_seek(lab);
    }

    /// Completes a pending seek, once the simulation has got that far.
    fn complete_seek(&mut self, lab: &mut Lab) {
        let user_controls_time = lab.user_controls_time();
        let Some(target) = self.pending_seek else { return };
        let run = self.known_run(lab.session());
        let Some(destination) =
            self.seek_destination(target, &run, lab.session(), user_controls_time)
        else {
            return;
        };

        self.pending_seek = None;
        self.selected = None;
        self.playhead = destination;
        let shows_request = user_controls_time && !run.incident.request.is_empty();
        self.trip_us = if shows_request { Some(0) } else { None };
        self.scroll = 0;

        if user_controls_time {
            return self.stop_at_end(lab);
        }
        // A lesson or a talk shows the session's time, so the session has to move too.
        let at = time_of_sample(destination.at);
        lab.seek(Seek::Time(at));
        lab.run.session.advance_to(at, u64::MAX);
        self.refresh(lab);
    }

    /// Advances the playhead, and the sample request that is animated on the incident's map.
    pub(super) fn play_story(&mut self, lab: &mut Lab, real_us: u64) {
        // A request always finishes its trip, but the next one starts only while the story plays.
        self.trip_us = match self.trip_us {
            Some(trip_us) if trip_us + real_us < TRIP_US => Some(trip_us + real_us),
            _ if lab.run.running => Some(0),
            _ => None,
        };

        if lab.run.running && self.pending_seek.is_none() {
            let run = self.known_run(lab.session());
            let telling = self.telling(lab.session());
            let Span(elapsed_us) = lab.run.speed.due(real_us);
            self.playhead.play(&run, telling, elapsed_us);
            self.stop_at_end(lab);
        }
    }

    /// Stops playback at the end of the story, and uncovers its last pages.
    fn stop_at_end(&mut self, lab: &mut Lab) {
        let is_over = self.playhead.is_over();
        if is_over {
            lab.run.running = false;
            self.trip_us = None;
        }
        if self.page == Page::Chart && (is_over || self.playhead.is_at_comparison()) {
            self.open(Page::Cascade);
        }
    }
}
