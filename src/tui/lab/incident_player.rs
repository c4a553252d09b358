//! The state of the incident view, and the background simulation that it needs.

use std::collections::{BTreeMap, BTreeSet};

use crate::incidents::{Incident, IncidentRun, Playhead, Rerun, TRIP_US, failing_part};
use crate::lab::session::service_samples::PERIOD;
use crate::lab::{Scenario, Seek, Session};
use crate::sim::{Address, Instant, Span};
use crate::tui::lab::Lab;
use crate::tui::lab::playback_speed::EventProximity;
use crate::tui::lab::repair::Repairs;
use crate::tui::views::view_inputs::Selection;

/// Number of steps simulated between checks of the frame deadline.
const STEPS_PER_SLICE: u64 = 256;
/// A session that is at most this many samples behind the story catches up with it at once.
const LAG_MAX: usize = 10;

/// Automatic playback is slow within this many simulated seconds of the incident's nearest event.
const NEAR_EVENT_SECS: usize = 2;
/// Beyond this distance from that event, it is fast.
const FAR_FROM_EVENT_SECS: usize = 10;

/// The page of the incident view that is shown below its header.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Page {
    #[default]
    Cascade,
    Chart,
    Summary,
    Explanation,
    WhatIfs,
    ExternalAccount,
    Sources,
}

/// The target of a seek that is deferred until the background simulation has reached it.
#[derive(Clone, Copy, Debug)]
pub(crate) enum SeekTarget {
    Sample(usize),
    NextStep,
    PreviousStep,
    /// The start of the story, which for a what-if is where it leaves the baseline.
    Opening,
}

/// A rerun that is still being simulated.
#[derive(Debug)]
struct UnfinishedRerun {
    /// The indices of the what-ifs that it applies.
    what_ifs: Vec<usize>,
    rerun: Box<Rerun>,
}

/// The state of the incident view.
#[derive(Debug)]
pub(crate) struct IncidentPlayer {
    pub incident: &'static Incident,
    pub page: Page,
    pub scroll: usize,
    /// Index of the selected event in the incident's cascade. If `None`, the latest event is
    /// selected.
    pub selected: Option<usize>,
    pub menu: WhatIfMenu,
    /// Indices of the alternative scenarios (what-ifs) whose combined rerun is shown beside the
    /// real incident.
    pub compared_what_ifs: Vec<usize>,
    /// Completed reruns of the incident, keyed by the indices of the alternative scenarios
    /// (what-ifs) applied in each.
    pub completed_reruns: BTreeMap<Vec<usize>, IncidentRun>,
    /// The what-ifs that the user has run. The menu hides the others' results.
    pub revealed: BTreeSet<usize>,
    unfinished_rerun: Option<UnfinishedRerun>,
    /// The session's scenario at the last `sync`.
    scenario: Scenario,
    applied_what_ifs: Option<Vec<usize>>,
    /// The settings that the user has changed in the search, if any.
    pub typed_settings: Option<String>,
    pub repairs: Option<Repairs>,
    /// The instance that was selected for the user, when they left the story for the lab.
    pub opened_on: Option<Address>,
    pub pending_seek: Option<SeekTarget>,
    /// Where the story is, unless a lesson or a talk controls time. The session follows it.
    pub playhead: Playhead,
    /// The sample at which the session was left. If it is elsewhere, something else has moved it.
    session_sample: usize,
    /// The run of the session's scenario and seed, if that is stored.
    stored: Option<IncidentRun>,
    /// How far the request on the map has got, or `None` while it rests.
    pub trip_us: Option<u64>,
    /// Whether even the baseline is told with only the title of each step.
    pub is_brief: bool,
}

/// Whether a run is shown as the incident that it models.
#[derive(Debug, Default)]
pub(crate) enum IncidentMode {
    #[default]
    None,
    Shown(Box<IncidentPlayer>),
    /// The user has left it for the lab, and Esc returns to it.
    Parked(Box<IncidentPlayer>),
}

impl IncidentMode {
    pub fn shown(&self) -> Option<&IncidentPlayer> {
        if let IncidentMode::Shown(player) = self { Some(player) } else { None }
    }

    pub fn shown_mut(&mut self) -> Option<&mut IncidentPlayer> {
        if let IncidentMode::Shown(player) = self { Some(player) } else { None }
    }

    /// Returns the incident, even if the user has left it for the lab.
    pub fn player(&self) -> Option<&IncidentPlayer> {
        match self {
            IncidentMode::None => None,
            IncidentMode::Shown(player) | IncidentMode::Parked(player) => Some(player),
        }
    }

    pub const fn is_parked(&self) -> bool {
        matches!(self, IncidentMode::Parked(_))
    }

    /// Goes from the incident to the lab, or back.
    pub fn swap(&mut self) {
        *self = match std::mem::take(self) {
            IncidentMode::None => IncidentMode::None,
            IncidentMode::Shown(player) => IncidentMode::Parked(player),
            IncidentMode::Parked(player) => IncidentMode::Shown(player),
        };
    }
}

pub(super) const fn sample_at(at: Instant) -> usize {
    (at.0 / PERIOD.0) as usize
}

pub(super) const fn time_of_sample(sample: usize) -> Instant {
    Instant(sample as u64 * PERIOD.0)
}

/// The state of the menu of what-ifs, which are given by their indices.
#[derive(Clone, Debug)]
pub(crate) struct WhatIfMenu {
    pub cursor: usize,
    pub ticked: BTreeSet<usize>,
}

impl IncidentPlayer {
    pub fn new(incident: &'static Incident, session: &Session) -> IncidentPlayer {
        let scenario = session.scenario();
        let suggested = incident.what_ifs.iter().position(|what_if| what_if.suggested);
        let mut player = IncidentPlayer {
            incident,
            page: Page::default(),
            scroll: 0,
            selected: None,
            menu: WhatIfMenu { cursor: suggested.unwrap_or(0), ticked: BTreeSet::new() },
            compared_what_ifs: Vec::new(),
            completed_reruns: BTreeMap::new(),
            revealed: BTreeSet::new(),
            unfinished_rerun: None,
            scenario: scenario.clone(),
            applied_what_ifs: incident.applied_what_ifs(scenario),
            typed_settings: None,
            repairs: None,
            opened_on: None,
            pending_seek: None,
            playhead: Playhead::default(),
            session_sample: sample_at(session.clock()),
            stored: incident.stored_run(scenario, session.seed()),
            trip_us: None,
            is_brief: false,
        };

        if player.applied_what_ifs().is_none() {
            player.repairs = Repairs::of(incident, scenario);
        }
        let run = player.known_run(session);
        player.playhead = match player.session_sample {
            0 => player.playhead_at_opening(&run, 0),
            sample => Playhead::at(&run, sample),
        };
        player
    }

    /// Returns the indices of the what-ifs that produce the session's scenario, or `None` if it
    /// differs from the real incident in any other way.
    pub fn applied_what_ifs(&self) -> Option<&[usize]> {
        self.applied_what_ifs.as_deref()
    }

    /// Returns the first sentence of the story.
    pub fn opening(&self) -> String {
        let incident = self.incident;
        let shown_what_ifs = if self.compared_what_ifs.is_empty() {
            self.applied_what_ifs().unwrap_or_default()
        } else {
            &self.compared_what_ifs
        };
        match shown_what_ifs {
            [] if let Some(settings) = &self.typed_settings => {
                format!("This is the same day with {settings}.")
            }
            [] if let Some(repairs) = &self.repairs => repairs.opening(incident),
            [] if let Some(opening) = &incident.opening => opening.says.clone(),
            [] => incident.summary.clone(),
            [only] => incident.what_ifs[*only].description(),
            several => {
                let sentences = several.iter().map(|index| incident.what_ifs[*index].says.as_str());
                sentences.collect::<Vec<_>>().join(" ")
            }
        }
    }

    /// Returns the playhead that tells the first sentence, just before the steps at `sample`.
    fn playhead_at_opening(&self, run: &IncidentRun, sample: usize) -> Playhead {
        Playhead::opening(run, sample, &self.opening())
    }

    /// Names the settings in which the run that is shown differs from the baseline, if any.
    pub fn settings(&self) -> Option<String> {
        let incident = self.incident;
        if !self.compared_what_ifs.is_empty() {
            return Some(incident.what_if_titles(&self.compared_what_ifs));
        }
        if let Some(repairs) = &self.repairs {
            return Some(repairs.title(incident));
        }
        if let Some(settings) = &self.typed_settings {
            return Some(settings.clone());
        }
        match self.applied_what_ifs() {
            None => Some("other settings".to_owned()),
            Some([]) => None,
            Some(what_ifs) => Some(incident.what_if_titles(what_ifs)),
        }
    }

    /// Returns whether the file's sentences describe the run that is shown.
    pub fn is_baseline(&self, session: &Session) -> bool {
        self.compared_what_ifs.is_empty()
            && session.commands().is_empty()
            && matches!(self.applied_what_ifs(), Some([]))
    }

    /// Returns whether the story has the file's sentences.
    pub fn is_whole(&self, session: &Session) -> bool {
        !self.is_brief && self.is_baseline(session)
    }

    /// Shows the run with these what-ifs from where it leaves the baseline.
    pub fn compare(&mut self, what_ifs: Vec<usize>) {
        self.compared_what_ifs = what_ifs;
        self.selected = None;
        self.open(Page::Cascade);
        self.advance_rerun();
    }

    /// Keeps up with a session that a lesson has replaced, or that something else has moved.
    pub fn sync(&mut self, session: &Session) {
        let scenario = session.scenario();
        if self.scenario != *scenario {
            self.scenario = scenario.clone();
            self.applied_what_ifs = self.incident.applied_what_ifs(scenario);
            self.stored = self.incident.stored_run(scenario, session.seed());
        }

        let sample = sample_at(session.clock());
        let has_moved = sample != self.session_sample;
        self.session_sample = sample;
        if has_moved && self.incident.can_measure(scenario) {
            let run = self.known_run(session);
            self.playhead = Playhead::at(&run, sample.min(self.incident.last_sample()));
        }
    }

    pub(in crate::tui) fn open(&mut self, page: Page) {
        self.page = page;
        self.scroll = 0;

        // A slide may show a what-if already, and the question is then what else would help.
        self.menu.ticked = self.applied_what_ifs().unwrap_or_default().iter().copied().collect();
    }

    /// Returns all that is known of the run that is shown, including what is still to be played.
    pub fn known_run(&self, session: &Session) -> IncidentRun {
        if let Some(completed) = self.completed_reruns.get(&self.compared_what_ifs) {
            return completed.clone();
        }
        if let Some(unfinished) = &self.unfinished_rerun
            && unfinished.what_ifs == self.compared_what_ifs
        {
            return unfinished.rerun.so_far();
        }
        if let Some(stored) = &self.stored
            && session.commands().is_empty()
        {
            return stored.clone();
        }
        self.simulated(session)
    }

    fn simulated(&self, session: &Session) -> IncidentRun {
        let samples = session.samples_ahead();
        match self.repairs.as_ref().and_then(|repairs| repairs.past.as_ref()) {
            Some(past) if samples.len() <= past.current_sample() + 1 => past.clone(),
            _ => IncidentRun::new(self.incident, session.scenario(), samples),
        }
    }

    fn has_work(&self) -> bool {
        self.pending_seek.is_some() || self.trip_us.is_some() || self.next_needed_rerun().is_some()
    }

    /// Returns the next combination of alternative scenarios (what-ifs) that the screen needs and
    /// that has not been simulated yet.
    fn next_needed_rerun(&self) -> Option<Vec<usize>> {
        let is_missing = |what_ifs: &[usize]| !self.completed_reruns.contains_key(what_ifs);
        if !self.compared_what_ifs.is_empty() && is_missing(&self.compared_what_ifs) {
            return Some(self.compared_what_ifs.clone());
        }

        // Only the explanation needs the result of each what-if by itself.
        if self.page != Page::Explanation {
            return None;
        }
        let index = (0..self.incident.what_ifs.len()).find(|&index| is_missing(&[index]))?;
        Some(vec![index])
    }

    /// Simulates a short stretch of a rerun that the screen is waiting for. Returns `false` if no
    /// rerun is needed.
    fn advance_rerun(&mut self) -> bool {
        let Some(what_ifs) = self.next_needed_rerun() else { return false };
        let incident = self.incident;

        let mut rerun = match self.unfinished_rerun.take() {
            Some(unfinished) if unfinished.what_ifs == what_ifs => unfinished.rerun,
            _ => {
                let scenario =
                    incident.scenario_with(&what_ifs).expect("checked when it was chosen");
                if let Some(stored) = incident.stored_run(&scenario, incident.seed) {
                    self.completed_reruns.insert(what_ifs, stored);
                    return true;
                }
                Box::new(Rerun::new(incident, scenario, incident.seed))
            }
        };

        let is_finished = rerun.advance();
        if is_finished {
            self.completed_reruns.insert(what_ifs, rerun.finish());
        } else {
            self.unfinished_rerun = Some(UnfinishedRerun { what_ifs, rerun });
        }
        true
    }

    /// Returns where a seek leads in `run`, or `None` until the simulation has got that far.
    fn seek_destination(
        &self,
        target: SeekTarget,
        run: &IncidentRun,
        session: &Session,
        user_controls_time: bool,
    ) -> Option<Playhead> {
        let is_whole = user_controls_time && self.is_whole(session);
        let current = if user_controls_time {
            self.playhead
        } else {
            Playhead::at(run, sample_at(session.clock()))
        };

        // Nothing is simulated ahead for a lesson or a talk, so their seeks do not wait for it.
        match target {
            SeekTarget::Sample(sample) if user_controls_time && sample > run.current_sample() => {
                None
            }
            SeekTarget::Sample(sample) => Some(Playhead::at(run, sample)),
            SeekTarget::NextStep => match current.next(run, is_whole) {
                Some(next) => Some(next),
                None if user_controls_time && !run.is_over() => None,
                None => Some(Playhead::at(run, run.incident.last_sample())),
            },
            SeekTarget::PreviousStep => {
                let previous = current.previous(run, is_whole);
                Some(previous.unwrap_or_else(|| self.playhead_at_opening(run, 0)))
            }
            SeekTarget::Opening => Some(self.playhead_at_opening(run, self.opening_sample(run)?)),
        }
    }

    /// Returns the sample at which the story of `run` begins, or `None` until that is simulated.
    fn opening_sample(&self, run: &IncidentRun) -> Option<usize> {
        let has_other_settings =
            !self.compared_what_ifs.is_empty() || self.typed_settings.is_some();
        if has_other_settings {
            return match run.divergence(&run.incident.actual_run()) {
                Some(sample) => Some(sample),
                None if run.is_over() => Some(0),
                None => None,
            };
        }

        let Some(repairs) = &self.repairs else { return Some(0) };
        let before_repair = repairs.sample().min(run.incident.last_sample());
        (before_repair <= run.current_sample()).then_some(before_repair + 1)
    }

    /// Rates how close the current time is to an event of the incident. Automatic playback slows
    /// down near those events.
    pub fn event_proximity(&self, session: &Session) -> EventProximity {
        let now = sample_at(session.clock());
        let timeline = self.known_run(session).timeline();
        let event_samples = timeline.iter().map(|event| event.sample).filter(|sample| *sample > 0);
        match event_samples.map(|sample| sample.abs_diff(now)).min() {
            Some(distance) if distance <= NEAR_EVENT_SECS => EventProximity::High,
            Some(distance) if distance > FAR_FROM_EVENT_SECS => EventProximity::Low,
            _ => EventProximity::Normal,
        }
    }
}

impl Lab {
    /// Returns whether an incident's story is in front, and not a text page or a selected step.
    pub(in crate::tui) fn is_telling_story(&self) -> bool {
        let Some(player) = self.incident.shown() else { return false };
        let is_story_page = matches!(player.page, Page::Cascade | Page::Chart | Page::Summary);
        self.user_controls_time() && is_story_page && player.selected.is_none()
    }

    #[cfg(feature = "terminal")]
    pub(crate) fn tell_briefly(&mut self, is_brief: bool) {
        if let Some(player) = self.incident.shown_mut() {
            player.is_brief = is_brief;
        }
    }

    /// Leaves the story for the service graph, and selects the failing part if nothing is selected.
    pub(in crate::tui) fn park_incident(&mut self) {
        if self.selection() == Selection::Nothing
            && let Some(player) = self.incident.shown_mut()
        {
            player.opened_on = failing_part(&self.session);
            self.aim = player.opened_on.map_or(Selection::Nothing, Selection::Member);
        }
        self.incident.swap();
    }

    /// Returns whether something is selected, other than by `park_incident` or a lesson.
    pub(in crate::tui) fn has_own_selection(&self) -> bool {
        let opened_on = self.incident.player().and_then(|player| player.opened_on);
        let preselected =
            opened_on.or_else(|| self.leading_exercise()?.tutor().selects(self.session()));
        match self.selection() {
            Selection::Nothing => false,
            Selection::Member(member) => Some(member) != preselected,
            _ => true,
        }
    }

    /// Returns from the service graph to the story.
    pub(in crate::tui) fn resume_incident(&mut self) {
        self.incident.swap();
        self.aim = Selection::Nothing;
        if let Some(player) = self.incident.shown_mut() {
            player.opened_on = None;
        }
    }

    /// Returns the sample that the incident view shows.
    pub(in crate::tui) fn shown_sample(&self) -> usize {
        match self.incident.shown() {
            Some(player) if self.user_controls_time() => player.playhead.at,
            _ => sample_at(self.session.clock()),
        }
    }

    /// Moves the story to a sample, which the session then follows.
    pub(in crate::tui) fn show_sample(&mut self, at: usize) {
        if let Some(player) = self.incident.shown_mut() {
            player.playhead = Playhead::at(&player.known_run(&self.session), at);
        }
    }

    /// Returns whether the session must be simulated ahead to learn what the story tells next.
    fn looks_ahead(&self) -> bool {
        let Some(player) = self.incident.shown() else { return false };
        let is_stored = player.stored.is_some() && self.session.commands().is_empty();
        self.user_controls_time()
            && !is_stored
            && self.session.frontier().at <= player.incident.end()
    }

    fn is_apart_from_story(&self) -> bool {
        !self.is_in_manual_mode() && self.shown_sample() != sample_at(self.session.clock())
    }

    pub(super) fn has_incident_work(&self) -> bool {
        self.looks_ahead()
            || self.is_apart_from_story()
            || self.incident.shown().is_some_and(IncidentPlayer::has_work)
    }

    /// Moves the session a little towards the story. Returns whether it had anywhere to go.
    fn follow_story(&mut self) -> bool {
        if !self.is_apart_from_story() {
            return false;
        }

        // Seek over what has been simulated already, and then simulate a slice of the remainder.
        let now = self.session.clock();
        let target = time_of_sample(self.shown_sample());
        let seek_time = target.min(self.session.frontier().at);
        let is_far_behind = sample_at(seek_time) > sample_at(now) + LAG_MAX;
        if target < now || is_far_behind {
            self.session.seek(Seek::Time(seek_time));
        }
        self.session.advance_to(target.max(self.session.clock()), STEPS_PER_SLICE);

        if let Some(player) = self.incident.shown_mut() {
            player.session_sample = sample_at(self.session.clock());
        }
        true
    }

    /// Brings the session to the story's minute, if that is quick. Returns whether it is there.
    pub(in crate::tui) fn catch_up_with_story(&mut self) -> bool {
        let last_simulated = sample_at(self.session.frontier().at.max(self.session.clock()));
        while self.shown_sample() <= last_simulated + LAG_MAX && self.is_apart_from_story() {
            self.follow_story();
        }
        self.refresh();
        !self.is_apart_from_story()
    }

    /// Runs the background work until it is done or `out_of_time` returns `true`.
    pub(super) fn work_on_incident(&mut self, out_of_time: &mut dyn FnMut() -> bool) {
        if self.incident.shown().is_none() {
            return;
        }

        let position_before = self.session.position();
        loop {
            let has_worked = self.do_slice_of_incident_work();
            if !has_worked || out_of_time() {
                break;
            }
        }
        if self.session.position() != position_before {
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
        if self.looks_ahead() {
            let is_done = self.session.simulate_ahead(Instant(u64::MAX), STEPS_PER_SLICE);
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
        let run = player.known_run(&self.session);
        let Some(destination) =
            player.seek_destination(target, &run, &self.session, user_controls_time)
        else {
            return;
        };

        player.pending_seek = None;
        player.selected = None;
        player.playhead = destination;
        let shows_request = user_controls_time && !run.incident.request.is_empty();
        player.trip_us = if shows_request { Some(0) } else { None };
        if player.page == Page::Summary {
            player.open(Page::Cascade);
        }

        // A lesson or a talk shows the session's time, so the session has to move too.
        if !user_controls_time {
            let at = time_of_sample(destination.at);
            self.seek(Seek::Time(at));
            self.session.advance_to(at, u64::MAX);
            self.refresh();
        }
        self.stop_at_end();
    }

    /// Plays the story and the request on the map.
    pub(super) fn play_story(&mut self, real_us: u64) {
        let Some(player) = self.incident.shown_mut() else { return };
        // A request always finishes its trip, but the next one starts only while the story plays.
        player.trip_us = match player.trip_us {
            Some(trip_us) if trip_us + real_us < TRIP_US => Some(trip_us + real_us),
            _ if self.running => Some(0),
            _ => None,
        };

        if self.running && player.pending_seek.is_none() {
            let run = player.known_run(&self.session);
            let is_whole = player.is_whole(&self.session);
            let Span(elapsed_us) = self.pace.due(real_us);
            player.playhead.play(&run, is_whole, elapsed_us);
            self.stop_at_end();
        }
    }

    /// Stops playback at the end of the incident, and shows the summary.
    pub(super) fn stop_at_end(&mut self) {
        let user_controls_time = self.user_controls_time();
        let Some(player) = self.incident.shown_mut() else { return };
        if !user_controls_time {
            if self.session.clock() >= player.incident.end() {
                self.running = false;
            }
            return;
        }

        let run = player.known_run(&self.session);
        if player.playhead.is_over(&run, player.is_whole(&self.session)) {
            self.running = false;
            player.trip_us = None;
            if matches!(player.page, Page::Cascade | Page::Chart) {
                player.open(Page::Summary);
            }
        }
    }
}
