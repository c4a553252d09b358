//! The state of the incident view, and the background simulation that it needs.

use std::collections::{BTreeMap, BTreeSet};

use crate::incidents::{Incident, IncidentRun, Playhead, Rerun, TRIP_US, failing_part};
use crate::lab::session::service_samples::PERIOD;
use crate::lab::{Scenario, Seek, Session};
use crate::sim::{Address, Instant};
use crate::tui::lab::Lab;
use crate::tui::lab::playback_speed::EventProximity;
use crate::tui::lab::repair::Repairs;
use crate::tui::views::view_inputs::Selection;

/// Number of steps simulated between checks of the frame deadline.
const STEPS_PER_SLICE: u64 = 256;
/// A session that is at most this many samples behind the story catches up with it at once.
const LAG_MAX: usize = 10;

/// Two distances from the incident's nearest event, in simulated seconds. Automatic playback is
/// slow within the first distance, fast beyond the second, and normal in between.
const EVENT_PROXIMITY_SECS: (usize, usize) = (2, 10);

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

/// The state of the incident view.
#[derive(Debug)]
pub(crate) struct IncidentPlayer {
    pub incident: &'static Incident,
    pub page: Page,
    pub scroll: usize,
    /// Index of the selected event in the incident's cascade. If `None`, the latest event is
    /// selected.
    pub selected: Option<usize>,
    /// The state of the menu of alternative scenarios (what-ifs): the index of the highlighted
    /// entry, and the indices of the ticked ones.
    pub menu: (usize, BTreeSet<usize>),
    /// Indices of the alternative scenarios (what-ifs) whose combined rerun is shown beside the
    /// real incident.
    pub compared_what_ifs: Vec<usize>,
    /// Completed reruns of the incident, keyed by the indices of the alternative scenarios
    /// (what-ifs) applied in each.
    pub completed_reruns: BTreeMap<Vec<usize>, IncidentRun>,
    /// The what-ifs that the user has run. The menu hides the others' results.
    pub revealed: BTreeSet<usize>,
    pub rerun: Option<(Vec<usize>, Box<Rerun>)>,
    /// The session's scenario, paired with the indices of the incident's alternative scenarios
    /// (what-ifs) that were applied to produce it. The indices are `None` if the scenario differs
    /// from the real incident in any other way.
    pub applied: (Scenario, Option<Vec<usize>>),
    /// The settings that the user has changed in the search, if any.
    pub typed_settings: Option<String>,
    pub repairs: Option<Repairs>,
    /// The instance that was selected for the user, when they left the story for the lab.
    pub opened_on: Option<Address>,
    pub pending_seek: Option<SeekTarget>,
    /// Where the story is, unless a lesson or a talk controls time. The session follows it.
    pub playhead: Playhead,
    /// The sample at which the session was left. If it is elsewhere, something else has moved it.
    followed: usize,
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

impl IncidentPlayer {
    pub fn new(incident: &'static Incident, session: &Session) -> IncidentPlayer {
        let scenario = session.scenario();
        let suggested = incident.what_ifs.iter().position(|what_if| what_if.suggested);
        let mut player = IncidentPlayer {
            incident,
            page: Page::default(),
            scroll: 0,
            selected: None,
            menu: (suggested.unwrap_or(0), BTreeSet::new()),
            compared_what_ifs: Vec::new(),
            completed_reruns: BTreeMap::new(),
            revealed: BTreeSet::new(),
            rerun: None,
            applied: (scenario.clone(), incident.applied_what_ifs(scenario)),
            typed_settings: None,
            repairs: None,
            opened_on: None,
            pending_seek: None,
            playhead: Playhead::default(),
            followed: sample_at(session.clock()),
            stored: incident.stored_run(scenario, session.seed()),
            trip_us: None,
            is_brief: false,
        };
        if player.applied.1.is_none() {
            player.repairs = Repairs::of(incident, scenario);
        }
        let run = player.known(session);
        player.playhead = match player.followed {
            0 => Playhead::opening(&run, 0, &player.opening()),
            at => Playhead::at(&run, at),
        };
        player
    }

    /// Returns the first sentence of the story.
    pub fn opening(&self) -> String {
        let incident = self.incident;
        let own = self.applied.1.iter().flatten().filter(|_| self.compared_what_ifs.is_empty());
        let changes = self.compared_what_ifs.iter().chain(own).map(|it| &incident.what_ifs[*it]);
        match changes.collect::<Vec<_>>()[..] {
            [] if let Some(settings) = &self.typed_settings => {
                format!("This is the same day with {settings}.")
            }
            [] if let Some(repairs) = &self.repairs => repairs.opening(incident),
            [] => incident.opening.as_ref().map_or(&incident.summary, |it| &it.says).clone(),
            [only] => only.description(),
            ref all => all.iter().map(|it| &*it.says).collect::<Vec<_>>().join(" "),
        }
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
        match &self.applied.1 {
            _ if self.typed_settings.is_some() => self.typed_settings.clone(),
            None => Some("other settings".to_owned()),
            Some(what_ifs) if what_ifs.is_empty() => None,
            Some(what_ifs) => Some(incident.what_if_titles(what_ifs)),
        }
    }

    /// Returns whether the file's sentences describe the run that is shown.
    pub fn is_baseline(&self, session: &Session) -> bool {
        self.compared_what_ifs.is_empty()
            && session.commands().is_empty()
            && self.applied.1.as_ref().is_some_and(Vec::is_empty)
    }

    /// Returns whether the story has the file's sentences.
    pub fn is_whole(&self, session: &Session) -> bool {
        !self.is_brief && self.is_baseline(session)
    }

    /// Shows the run with these what-ifs from where it leaves the baseline.
    pub fn compare(&mut self, what_ifs: Vec<usize>) {
        (self.compared_what_ifs, self.selected) = (what_ifs, None);
        self.open(Page::Cascade);
        self.advance_rerun();
    }

    /// Keeps up with a session that a lesson has replaced, or that something else has moved.
    pub fn sync(&mut self, session: &Session) {
        let (scenario, at) = (session.scenario(), sample_at(session.clock()));
        if self.applied.0 != *scenario {
            self.applied = (scenario.clone(), self.incident.applied_what_ifs(scenario));
            self.stored = self.incident.stored_run(scenario, session.seed());
        }
        if std::mem::replace(&mut self.followed, at) != at && self.incident.can_measure(scenario) {
            self.playhead = Playhead::at(&self.known(session), at.min(self.incident.last_sample()));
        }
    }

    pub(in crate::tui) fn open(&mut self, page: Page) {
        (self.page, self.scroll) = (page, 0);
        // A slide may show a what-if already, and the question is then what else would help.
        self.menu.1 = self.applied.1.iter().flatten().copied().collect();
    }

    /// Returns all that is known of the run that is shown, including what is still to be played.
    pub fn known(&self, session: &Session) -> IncidentRun {
        let under_way = self.rerun.as_ref().filter(|it| it.0 == self.compared_what_ifs);
        let what_if = self.completed_reruns.get(&self.compared_what_ifs).cloned();
        what_if
            .or_else(|| Some(under_way?.1.so_far()))
            .or_else(|| self.stored.clone().filter(|_| session.commands().is_empty()))
            .unwrap_or_else(|| self.simulated(session))
    }

    fn simulated(&self, session: &Session) -> IncidentRun {
        let samples = session.samples_ahead();
        match self.repairs.as_ref().and_then(|repairs| repairs.past.as_ref()) {
            Some(past) if samples.len() <= past.current_sample() + 1 => past.clone(),
            _ => IncidentRun::new(self.incident, session.scenario(), samples),
        }
    }

    /// Returns the next combination of alternative scenarios (what-ifs) that the screen needs and
    /// that has not been simulated yet.
    fn next_needed_rerun(&self) -> Option<Vec<usize>> {
        let lists_all = self.page == Page::Explanation;
        let singles = (0..self.incident.what_ifs.len()).filter(|_| lists_all).map(|k| vec![k]);
        let compared = Some(self.compared_what_ifs.clone()).filter(|compared| !compared.is_empty());
        compared
            .into_iter()
            .chain(singles)
            .find(|what_ifs| !self.completed_reruns.contains_key(what_ifs))
    }

    /// Simulates a short stretch of a rerun that the screen is waiting for. Returns `false` if no
    /// rerun is needed.
    fn advance_rerun(&mut self) -> bool {
        let Some(wanted) = self.next_needed_rerun() else { return false };
        let current = self.rerun.take().filter(|(what_ifs, _)| *what_ifs == wanted);
        let mut rerun = if let Some((_, rerun)) = current {
            rerun
        } else {
            let (incident, seed) = (self.incident, self.incident.seed);
            let scenario = incident.scenario_with(&wanted).expect("checked when it was chosen");
            if let Some(run) = incident.stored_run(&scenario, seed) {
                self.completed_reruns.insert(wanted, run);
                return true;
            }
            Box::new(Rerun::new(incident, scenario, seed))
        };
        if rerun.advance() {
            self.completed_reruns.insert(wanted, rerun.finish());
        } else {
            self.rerun = Some((wanted, rerun));
        }
        true
    }

    /// Rates how close the current time is to an event of the incident. Automatic playback slows
    /// down near those events.
    pub fn event_proximity(&self, session: &Session) -> EventProximity {
        let (now, steps) = (sample_at(session.clock()), self.known(session).timeline());
        let later = steps.iter().filter(|(_, at)| *at > 0);
        match later.map(|(_, at)| at.abs_diff(now)).min() {
            Some(distance) if distance <= EVENT_PROXIMITY_SECS.0 => EventProximity::High,
            Some(distance) if distance > EVENT_PROXIMITY_SECS.1 => EventProximity::Low,
            _ => EventProximity::Normal,
        }
    }
}

impl Lab {
    /// Returns whether an incident's story is in front, and not a text page or a selected step.
    pub(in crate::tui) fn is_telling_story(&self) -> bool {
        let is_story = |it: &IncidentPlayer| {
            matches!(it.page, Page::Cascade | Page::Chart | Page::Summary) && it.selected.is_none()
        };
        self.user_controls_time() && self.incident.shown().is_some_and(is_story)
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
        let given = self.incident.player().and_then(|player| player.opened_on);
        let given = given.or_else(|| self.leading_lesson()?.tutor().selects(self.session()));
        self.selection() != Selection::Nothing
            && Some(self.selection()) != given.map(Selection::Member)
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
        let player = self.incident.shown().filter(|_| self.user_controls_time());
        player.map_or(sample_at(self.session.clock()), |it| it.playhead.at)
    }

    /// Moves the story to a sample, which the session then follows.
    pub(in crate::tui) fn show_sample(&mut self, at: usize) {
        if let Some(player) = self.incident.shown_mut() {
            player.playhead = Playhead::at(&player.known(&self.session), at);
        }
    }

    /// Returns whether the session must be simulated ahead to learn what the story tells next.
    fn looks_ahead(&self) -> bool {
        self.incident.shown().is_some_and(|player| {
            let is_stored = player.stored.is_some() && self.session.commands().is_empty();
            let is_wanted = self.user_controls_time() && !is_stored;
            is_wanted && self.session.frontier().at <= player.incident.end()
        })
    }

    fn is_apart_from_story(&self) -> bool {
        !self.is_stopped() && self.shown_sample() != sample_at(self.session.clock())
    }

    pub(super) fn has_incident_work(&self) -> bool {
        let has_work = |player: &IncidentPlayer| {
            player.pending_seek.is_some()
                || player.trip_us.is_some()
                || player.next_needed_rerun().is_some()
        };
        self.looks_ahead()
            || self.is_apart_from_story()
            || self.incident.shown().is_some_and(has_work)
    }

    /// Moves the session a little towards the story. Returns whether it had anywhere to go.
    fn follow_story(&mut self) -> bool {
        if !self.is_apart_from_story() {
            return false;
        }
        let (target, now) = (Instant(self.shown_sample() as u64 * PERIOD.0), self.session.clock());
        let known = target.min(self.session.frontier().at);
        if target < now || sample_at(known) > sample_at(now) + LAG_MAX {
            self.session.seek(Seek::Time(known));
        }
        self.session.advance_to(target.max(self.session.clock()), STEPS_PER_SLICE);
        let at = sample_at(self.session.clock());
        if let Some(player) = self.incident.shown_mut() {
            player.followed = at;
        }
        true
    }

    /// Brings the session to the story's minute, if that is quick. Returns whether it is there.
    pub(in crate::tui) fn catch_up_with_story(&mut self) -> bool {
        let reached = sample_at(self.session.frontier().at.max(self.session.clock()));
        while self.shown_sample() <= reached + LAG_MAX && self.follow_story() {}
        self.refresh();
        !self.is_apart_from_story()
    }

    /// Runs the background work until it is done or `out_of_time` returns `true`.
    pub(super) fn work_on_incident(&mut self, out_of_time: &mut dyn FnMut() -> bool) {
        let before = self.session.position();
        loop {
            let looks_ahead = self.looks_ahead();
            let Some(player) = self.incident.shown_mut() else { return };
            let has_worked = player.advance_rerun()
                || looks_ahead && !self.session.simulate_ahead(Instant(u64::MAX), STEPS_PER_SLICE)
                || self.follow_story();
            if !has_worked || out_of_time() {
                break;
            }
        }
        if self.session.position() != before {
            self.refresh();
        }
        self.complete_seek();
    }

    /// Completes a pending seek, once the simulation has got that far.
    pub(in crate::tui) fn complete_seek(&mut self) {
        let is_free = self.user_controls_time();
        let Some(player) = self.incident.shown_mut() else { return };
        let Some(target) = player.pending_seek else { return };
        let (run, now) = (player.known(&self.session), sample_at(self.session.clock()));
        let is_whole = is_free && player.is_whole(&self.session);
        let here = if is_free { player.playhead } else { Playhead::at(&run, now) };
        let (opening, last) =
            (|at| Playhead::opening(&run, at, &player.opening()), run.incident.last_sample());
        let found = match target {
            SeekTarget::Sample(at) => {
                (at <= run.current_sample() || !is_free).then(|| Playhead::at(&run, at))
            }
            SeekTarget::NextStep => {
                let is_last = run.is_over() || !is_free;
                here.next(&run, is_whole).or_else(|| is_last.then(|| Playhead::at(&run, last)))
            }
            SeekTarget::PreviousStep => {
                Some(here.previous(&run, is_whole).unwrap_or_else(|| opening(0)))
            }
            SeekTarget::Opening
                if player.compared_what_ifs.is_empty()
                    && player.typed_settings.is_none()
                    && let Some(repairs) = &player.repairs =>
            {
                let at = repairs.sample().min(last);
                (at <= run.current_sample()).then(|| opening(at + 1))
            }
            SeekTarget::Opening
                if player.compared_what_ifs.is_empty() && player.typed_settings.is_none() =>
            {
                Some(opening(0))
            }
            SeekTarget::Opening => run
                .divergence(&run.incident.actual_run())
                .or(run.is_over().then_some(0))
                .map(opening),
        };
        let Some(found) = found else { return };
        (player.pending_seek, player.selected, player.playhead) = (None, None, found);
        player.trip_us = (is_free && !run.incident.request.is_empty()).then_some(0);
        if player.page == Page::Summary {
            player.open(Page::Cascade);
        }
        if !is_free {
            let at = Instant(found.at as u64 * PERIOD.0);
            self.seek(Seek::Time(at));
            self.session.advance_to(at, u64::MAX);
            self.refresh();
        }
        self.stop_at_end();
    }

    /// Plays the story and the request on the map.
    pub(super) fn play_story(&mut self, real_us: u64) {
        let Some(player) = self.incident.shown_mut() else { return };
        let trip = player.trip_us.map(|it| it + real_us).filter(|it| *it < TRIP_US);
        player.trip_us = trip.or(self.running.then_some(0));
        if self.running && player.pending_seek.is_none() {
            let (run, is_whole) = (player.known(&self.session), player.is_whole(&self.session));
            player.playhead.play(&run, is_whole, self.pace.due(real_us).0);
            self.stop_at_end();
        }
    }

    /// Stops playback at the end of the incident, and shows the summary.
    pub(super) fn stop_at_end(&mut self) {
        let is_free = self.user_controls_time();
        let Some(player) = self.incident.shown_mut() else { return };
        if !is_free {
            self.running &= self.session.clock() < player.incident.end();
        } else if player
            .playhead
            .is_over(&player.known(&self.session), player.is_whole(&self.session))
        {
            (self.running, player.trip_us) = (false, None);
            if matches!(player.page, Page::Cascade | Page::Chart) {
                player.open(Page::Summary);
            }
        }
    }
}
