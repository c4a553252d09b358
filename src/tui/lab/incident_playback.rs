//! Plays the *story* of an incident (a real outage), and keeps the session up with it.
//!
//! The story is told from samples of the run, at fixed intervals of simulated time. They are stored
//! or simulated in advance, so the story can jump to any of them at once. The session then follows
//! in the background, because a fault can be injected only where the session is.
//!
//! In a lesson or a talk it is the other way round: the session's clock decides which sample is
//! shown.

use faultlab_lab::Seek;
use faultlab_lab::incidents::{Playhead, TRIP_US, failing_part};
use faultlab_sim::{Instant, Span};

use super::incident_player::{IncidentPlayer, Page, STEPS_PER_SLICE, sample_at, time_of_sample};
use crate::tui::lab::Lab;
use crate::tui::views::view_inputs::Selection;

/// A session that is at most this many samples behind the story catches up with it at once.
const LAG_MAX: usize = 10;

impl Lab {
    /// Returns whether an incident's story is in front, and not a page that the user has opened
    /// over it or a selected step.
    pub(in crate::tui) fn is_telling_story(&self) -> bool {
        let Some(player) = self.incident.shown() else { return false };
        let is_story_page = matches!(player.page, Page::Cascade | Page::Chart);
        self.user_controls_time() && is_story_page && player.selected.is_none()
    }

    /// Returns the incident's page that is on the screen. The story's last two stops are pages.
    pub(in crate::tui) fn incident_page(&self, player: &IncidentPlayer) -> Page {
        match player.page {
            Page::Cascade if !self.is_telling_story() => Page::Cascade,
            Page::Cascade if player.playhead.is_at_comparison() => Page::ExternalAccount,
            Page::Cascade if player.playhead.is_over() => Page::Summary,
            page => page,
        }
    }

    /// Returns whether the user has asked to share the run, and that has now become possible.
    pub(in crate::tui) fn is_share_due(&self) -> bool {
        self.incident.shown().is_some_and(|player| player.is_share_pending)
            && !self.is_out_of_sync()
    }

    /// Makes the story show only the title of each event, instead of full sentences.
    #[cfg(feature = "terminal")]
    pub(crate) fn tell_briefly(&mut self, is_brief: bool) {
        if let Some(player) = self.incident.shown_mut() {
            player.is_brief = is_brief;
        }
    }

    /// Leaves the story for the service graph, and selects the failing service if nothing is
    /// selected.
    pub(in crate::tui) fn park_incident(&mut self) {
        if self.run.selection == Selection::Nothing
            && let Some(player) = self.incident.shown_mut()
        {
            player.opened_on = failing_part(&self.run.session);
            self.run.selection = player.opened_on.map_or(Selection::Nothing, Selection::Member);
        }
        self.incident.swap();
    }

    /// Returns whether something is selected, other than by `park_incident` or a lesson.
    pub(in crate::tui) fn has_own_selection(&self) -> bool {
        let opened_on = self.incident.player().and_then(|player| player.opened_on);
        let preselected =
            opened_on.or_else(|| self.controlling_exercise()?.tutor().selects(self.session()));
        match self.run.selection {
            Selection::Nothing => false,
            Selection::Member(member) => Some(member) != preselected,
            _ => true,
        }
    }

    /// Returns from the service graph to the story.
    pub(in crate::tui) fn resume_incident(&mut self) {
        self.incident.swap();
        self.run.selection = Selection::Nothing;
        if let Some(player) = self.incident.shown_mut() {
            player.opened_on = None;
        }
    }

    /// Returns the sample that the incident view shows.
    pub(in crate::tui) fn shown_sample(&self) -> usize {
        match self.incident.shown() {
            Some(player) if self.user_controls_time() => player.playhead.at,
            _ => sample_at(self.run.session.clock()),
        }
    }

    /// Moves the story to a sample, which the session then follows.
    pub(in crate::tui) fn show_sample(&mut self, at: usize) {
        if let Some(player) = self.incident.shown_mut() {
            player.playhead = Playhead::at(&player.known_run(&self.run.session), at);
        }
    }

    /// Returns whether the session must be simulated ahead to learn what the story tells next.
    fn must_simulate_ahead(&self) -> bool {
        let Some(player) = self.incident.shown() else { return false };
        let is_stored = player.stored.is_some() && self.run.session.commands().is_empty();
        self.user_controls_time()
            && !is_stored
            && self.run.session.frontier().at <= player.incident.end()
    }

    /// Returns whether the session is at another sample than the story.
    fn is_out_of_sync(&self) -> bool {
        !self.is_in_manual_mode() && self.shown_sample() != sample_at(self.run.session.clock())
    }

    pub(super) fn has_incident_work(&self) -> bool {
        self.must_simulate_ahead()
            || self.is_out_of_sync()
            || self.incident.shown().is_some_and(IncidentPlayer::has_work)
    }

    /// Moves the session a little towards the story. Returns whether it had anywhere to go.
    fn follow_story(&mut self) -> bool {
        if !self.is_out_of_sync() {
            return false;
        }

        // Seek over what has been simulated already, and then simulate a slice of the remainder.
        let now = self.run.session.clock();
        let target = time_of_sample(self.shown_sample());
        let seek_time = target.min(self.run.session.frontier().at);
        let is_far_behind = sample_at(seek_time) > sample_at(now) + LAG_MAX;
        if target < now || is_far_behind {
            self.run.session.seek(Seek::Time(seek_time));
        }
        self.run.session.advance_to(target.max(self.run.session.clock()), STEPS_PER_SLICE);

        if let Some(player) = self.incident.shown_mut() {
            player.session_sample = sample_at(self.run.session.clock());
        }
        true
    }

    /// Brings the session to the playhead, if that takes little simulation. Returns whether it is
    /// there.
    pub(in crate::tui) fn catch_up_with_story(&mut self) -> bool {
        let last_simulated =
            sample_at(self.run.session.frontier().at.max(self.run.session.clock()));
        while self.shown_sample() <= last_simulated + LAG_MAX && self.is_out_of_sync() {
            self.follow_story();
        }
        self.refresh();
        !self.is_out_of_sync()
    }

    /// Runs the background work until it is done or `out_of_time` returns `true`.
    pub(super) fn work_on_incident(&mut self, out_of_time: &mut dyn FnMut() -> bool) {
        if self.incident.shown().is_none() {
            return;
        }

        let position_before = self.run.session.position();
        loop {
            let has_worked = self.do_slice_of_incident_work();
            if !has_worked || out_of_time() {
                break;
            }
        }
        if self.run.session.position() != position_before {
            self.refresh();
        }
        self.complete_seek();
    }

    /// Does a little of the most urgent background work. Returns `false` if none is left.
    fn do_slice_of_incident_work(&mut self) -> bool {
        let Some(player) = self.incident.shown_mut() else { return false };
        if player.advance_rerun() {
            return true;
        }
        if self.must_simulate_ahead() {
            let is_done = self.run.session.simulate_ahead(Instant(u64::MAX), STEPS_PER_SLICE);
            if !is_done {
                return true;
            }
        }
        self.follow_story()
    }

    /// Completes a pending seek, once the simulation has got that far.
    pub(in crate::tui) fn complete_seek(&mut self) {
        let user_controls_time = self.user_controls_time();
        let Some(player) = self.incident.shown_mut() else { return };
        let Some(target) = player.pending_seek else { return };
        let run = player.known_run(&self.run.session);
        let Some(destination) =
            player.seek_destination(target, &run, &self.run.session, user_controls_time)
        else {
            return;
        };

        player.pending_seek = None;
        player.selected = None;
        player.playhead = destination;
        let shows_request = user_controls_time && !run.incident.request.is_empty();
        player.trip_us = if shows_request { Some(0) } else { None };
        player.scroll = 0;

        // A lesson or a talk shows the session's time, so the session has to move too.
        if !user_controls_time {
            let at = time_of_sample(destination.at);
            self.seek(Seek::Time(at));
            self.run.session.advance_to(at, u64::MAX);
            self.refresh();
        }
        self.stop_at_end();
    }

    /// Advances the playhead, and the sample request that is animated on the incident's map.
    pub(super) fn play_story(&mut self, real_us: u64) {
        let Some(player) = self.incident.shown_mut() else { return };
        // A request always finishes its trip, but the next one starts only while the story plays.
        player.trip_us = match player.trip_us {
            Some(trip_us) if trip_us + real_us < TRIP_US => Some(trip_us + real_us),
            _ if self.run.running => Some(0),
            _ => None,
        };

        if self.run.running && player.pending_seek.is_none() {
            let run = player.known_run(&self.run.session);
            let telling = player.telling(&self.run.session);
            let Span(elapsed_us) = self.run.speed.due(real_us);
            player.playhead.play(&run, telling, elapsed_us);
            self.stop_at_end();
        }
    }

    /// Stops playback at the end of the incident, and uncovers the story's last pages.
    pub(super) fn stop_at_end(&mut self) {
        let user_controls_time = self.user_controls_time();
        let Some(player) = self.incident.shown_mut() else { return };
        if !user_controls_time {
            if self.run.session.clock() >= player.incident.end() {
                self.run.running = false;
            }
            return;
        }

        let is_over = player.playhead.is_over();
        if is_over {
            self.run.running = false;
            player.trip_us = None;
        }
        if player.page == Page::Chart && (is_over || player.playhead.is_at_comparison()) {
            player.open(Page::Cascade);
        }
    }
}
