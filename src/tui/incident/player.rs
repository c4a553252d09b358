//! The state of the incident view, and the background simulation that it needs.
//!
//! An *incident* is a model of a real outage, sampled at fixed intervals of simulated time. The
//! view plays it as a *story*, which stops at each event for a sentence.
//!
//! A *what-if* is a change that the incident's file proposes, and the unchanged run is called the
//! baseline. A what-if has a `Lab` and a player of its own.

use std::collections::{BTreeMap, BTreeSet};

use faultlab_course::lessons::tutor::incident_steps::Visibility;
use faultlab_lab::incidents::{Incident, IncidentRun, Playhead, Rerun, Telling};
use faultlab_lab::scenario::revisions;
use faultlab_lab::session::service_samples::PERIOD;
use faultlab_lab::what_if::dial::Dial;
use faultlab_lab::{Scenario, Session};
use faultlab_sim::Instant;
use itertools::Itertools;

use super::repair::Repairs;
use crate::tui::lab::playback_speed::EventProximity;

/// Number of steps simulated between checks of the frame deadline.
pub(super) const STEPS_PER_SLICE: u64 = 256;
/// Automatic playback is slow within this many samples of the incident's nearest event.
const NEAR_EVENT_SAMPLES: usize = 2;
/// Beyond this distance from that event, it is fast.
const FAR_FROM_EVENT_SAMPLES: usize = 10;

/// The page of the incident view that is shown below its header.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Page {
    #[default]
    Cascade,
    Chart,
    /// Takes the place of `Cascade` at the end of the story: see `IncidentPlayer::shown_page`.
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
    /// The index of the what-if that it applies.
    what_if: usize,
    rerun: Box<Rerun>,
}

/// The state of the incident view.
#[derive(Debug)]
#[expect(clippy::struct_excessive_bools, reason = "each is independent of the others")]
pub(crate) struct IncidentPlayer {
    pub incident: &'static Incident,
    pub page: Page,
    pub scroll: usize,
    /// Index of the selected event in the incident's cascade. If `None`, the latest event is
    /// selected.
    pub selected: Option<usize>,
    pub menu: WhatIfMenu,
    /// Completed reruns of the incident, each with the one what-if of that index.
    pub completed_reruns: BTreeMap<usize, IncidentRun>,
    unfinished_rerun: Option<UnfinishedRerun>,
    /// The session's scenario at the last `sync`.
    scenario: Scenario,
    /// The what-ifs that produce that scenario, or `None` if no combination of them does.
    applied_what_ifs: Option<Vec<usize>>,
    /// Whether the run was saved with the scenario of an earlier release.
    is_former_model: bool,
    /// The settings that the user has changed in the search, if any.
    pub typed_settings: Option<String>,
    /// The number among those settings, which the user can step up or down.
    pub dial: Option<Dial>,
    pub repairs: Option<Repairs>,
    /// Whether the user has left the story for the lab. Esc returns to it.
    pub is_parked: bool,
    /// The steps that a lesson hides or leaves unlabelled, by their IDs.
    pub withheld_steps: BTreeMap<&'static str, Visibility>,
    /// Whether a lesson shows several runs side by side instead.
    pub is_replaced: bool,
    /// The revision of the run at the last `keep_up`.
    pub(super) seen: u64,
    pub pending_seek: Option<SeekTarget>,
    /// Whether the run is to be shared as soon as the session has caught up with the story.
    pub is_share_pending: bool,
    /// Where the story is, unless a lesson or a talk controls time. The session follows it.
    pub playhead: Playhead,
    /// The sample to which the story last moved the session. If the session is at another sample
    /// now, a seek or a lesson has moved it, and the story has to follow.
    pub(super) session_sample: usize,
    /// The precomputed samples for the session's scenario and seed, if the program ships with them.
    pub(super) stored: Option<IncidentRun>,
    /// How long the request that is animated on the map has travelled, or `None` while it rests.
    pub trip_us: Option<u64>,
    /// Whether even the baseline is told with only the title of each step.
    pub is_brief: bool,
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
    /// The what-ifs that the run was opened with, as from a slide. They are ticked when the menu
    /// opens, so that the user adds to them.
    pub given: BTreeSet<usize>,
    /// The what-ifs that the user has run. The menu hides the others' results.
    pub revealed: BTreeSet<usize>,
}

impl IncidentPlayer {
    pub(super) fn new(incident: &'static Incident, session: &Session) -> IncidentPlayer {
        let scenario = session.scenario();
        let suggested = incident.what_ifs.iter().position(|what_if| what_if.suggested);
        let applied_what_ifs = incident.applied_what_ifs(scenario);
        let menu = WhatIfMenu {
            cursor: suggested.unwrap_or(0),
            ticked: BTreeSet::new(),
            given: applied_what_ifs.iter().flatten().copied().collect(),
            revealed: BTreeSet::new(),
        };
        let mut player = IncidentPlayer {
            incident,
            page: Page::default(),
            scroll: 0,
            selected: None,
            menu,
            completed_reruns: BTreeMap::new(),
            unfinished_rerun: None,
            scenario: scenario.clone(),
            applied_what_ifs,
            is_former_model: false,
            typed_settings: None,
            repairs: None,
            dial: None,
            is_parked: false,
            withheld_steps: BTreeMap::new(),
            is_replaced: false,
            seen: 0,
            pending_seek: None,
            is_share_pending: false,
            playhead: Playhead::default(),
            session_sample: sample_at(session.clock()),
            stored: incident.stored_run(scenario, session.seed()),
            trip_us: None,
            is_brief: false,
        };

        if player.applied_what_ifs().is_none() {
            player.repairs = Repairs::of(incident, scenario);
            player.is_former_model =
                revisions::former_with_title(&scenario.title).any(|former| former == *scenario);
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
    pub(crate) fn applied_what_ifs(&self) -> Option<&[usize]> {
        self.applied_what_ifs.as_deref()
    }

    /// Returns whether the run is a what-if, or has typed settings, and has not been repaired.
    pub(crate) fn is_what_if(&self) -> bool {
        self.repairs.is_none() && !matches!(self.applied_what_ifs(), Some([]))
    }

    /// Returns the first sentence of the story.
    pub(crate) fn opening(&self) -> String {
        let incident = self.incident;
        match self.applied_what_ifs().unwrap_or_default() {
            [] if let Some(settings) = &self.typed_settings => {
                format!("This is the same day with {settings}.")
            }
            [] if let Some(repairs) = &self.repairs => repairs.opening(incident),
            [] if let Some(opening) = &incident.opening => opening.says.clone(),
            [] => incident.summary.clone(),
            [only] => incident.what_ifs[*only].description(),
            several => {
                let mut sentences =
                    several.iter().map(|index| incident.what_ifs[*index].says.as_str());
                sentences.join(" ")
            }
        }
    }

    /// Returns the playhead that tells the first sentence, just before the steps at `sample`.
    pub(super) fn playhead_at_opening(&self, run: &IncidentRun, sample: usize) -> Playhead {
        Playhead::opening(run, sample, &self.opening())
    }

    /// Names the settings in which the run that is shown differs from the baseline, if any.
    pub(crate) fn settings(&self) -> Option<String> {
        let incident = self.incident;
        if let Some(repairs) = &self.repairs {
            return Some(repairs.title(incident));
        }
        if let Some(settings) = &self.typed_settings {
            return Some(settings.clone());
        }
        match self.applied_what_ifs() {
            None if self.is_former_model => Some("the model of an earlier release".to_owned()),
            None => Some("other settings".to_owned()),
            Some([]) => None,
            Some(what_ifs) => Some(incident.what_if_titles(what_ifs)),
        }
    }

    /// Returns which parts the story has.
    pub(crate) fn telling(&self, session: &Session) -> Telling {
        if self.is_brief {
            return Telling::default();
        }
        let has_original_settings = matches!(self.applied_what_ifs(), Some([]));
        let has_account =
            self.incident.retold_by.is_some() && self.incident.retellings().next().is_some();
        Telling {
            is_narrated: has_original_settings && session.commands().is_empty(),
            compares_account: has_account && !self.is_what_if(),
        }
    }

    /// Keeps up with a session that a lesson has replaced, or that something else has moved.
    pub(crate) fn sync(&mut self, session: &Session) {
        let scenario = session.scenario();
        if self.scenario != *scenario {
            self.scenario = scenario.clone();
            self.applied_what_ifs = self.incident.applied_what_ifs(scenario);
            self.menu.given = self.applied_what_ifs.iter().flatten().copied().collect();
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
        self.menu.ticked = self.menu.given.clone();
    }

    /// Returns all that is known of the run that is shown, including what is still to be played.
    pub(crate) fn known_run(&self, session: &Session) -> IncidentRun {
        if let Some(stored) = &self.stored
            && session.commands().is_empty()
        {
            return stored.clone();
        }
        self.simulated(session)
    }

    /// Returns the run as far as the session has simulated it. After a repair, returns the run from
    /// before the repair until the new session has passed that point.
    pub(super) fn simulated(&self, session: &Session) -> IncidentRun {
        let samples = session.samples_ahead();
        match self.repairs.as_ref().and_then(|repairs| repairs.past.as_ref()) {
            Some(past) if samples.len() <= past.current_sample() + 1 => past.clone(),
            _ => IncidentRun::new(self.incident, session.scenario(), samples),
        }
    }

    pub(super) fn has_work(&self) -> bool {
        self.pending_seek.is_some() || self.trip_us.is_some() || self.next_needed_rerun().is_some()
    }

    /// Returns the next what-if whose result the open page needs, and that has not been simulated.
    fn next_needed_rerun(&self) -> Option<usize> {
        let is_needed = |what_if: &usize| match self.page {
            Page::Explanation => true,
            Page::WhatIfs => self.menu.revealed.contains(what_if),
            _ => false,
        };
        (0..self.incident.what_ifs.len())
            .filter(is_needed)
            .find(|what_if| !self.completed_reruns.contains_key(what_if))
    }

    /// Simulates a short stretch of a rerun that the screen is waiting for. Returns `false` if no
    /// rerun is needed.
    pub(super) fn advance_rerun(&mut self) -> bool {
        let Some(what_if) = self.next_needed_rerun() else { return false };
        let incident = self.incident;

        let mut rerun = match self.unfinished_rerun.take() {
            Some(unfinished) if unfinished.what_if == what_if => unfinished.rerun,
            _ => {
                let scenario = incident.scenario_with(&[what_if]).expect("it was validated");
                if let Some(stored) = incident.stored_run(&scenario, incident.seed) {
                    self.completed_reruns.insert(what_if, stored);
                    return true;
                }
                Box::new(Rerun::new(incident, scenario, incident.seed))
            }
        };

        let is_finished = rerun.advance();
        if is_finished {
            self.completed_reruns.insert(what_if, rerun.finish());
        } else {
            self.unfinished_rerun = Some(UnfinishedRerun { what_if, rerun });
        }
        true
    }

    /// Returns where a seek leads in `run`, or `None` until the simulation has got that far.
    pub(super) fn seek_destination(
        &self,
        target: SeekTarget,
        run: &IncidentRun,
        session: &Session,
        user_controls_time: bool,
    ) -> Option<Playhead> {
        let telling = if user_controls_time { self.telling(session) } else { Telling::default() };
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
            SeekTarget::NextStep => match current.next(run, telling) {
                Some(next) => Some(next),
                None if user_controls_time && !run.is_over() => None,
                None => Some(Playhead::at(run, run.incident.last_sample())),
            },
            SeekTarget::PreviousStep => {
                let previous = current.previous(run, telling);
                Some(previous.unwrap_or_else(|| self.playhead_at_opening(run, 0)))
            }
            SeekTarget::Opening => Some(self.playhead_at_opening(run, self.opening_sample(run)?)),
        }
    }

    /// Returns the sample at which the story of `run` begins, or `None` until that is simulated.
    pub(super) fn opening_sample(&self, run: &IncidentRun) -> Option<usize> {
        if self.is_what_if() || self.typed_settings.is_some() {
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
    pub(crate) fn event_proximity(&self, session: &Session) -> EventProximity {
        let now = sample_at(session.clock());
        let timeline = self.known_run(session).timeline();
        let event_samples = timeline.iter().map(|event| event.sample).filter(|sample| *sample > 0);
        match event_samples.map(|sample| sample.abs_diff(now)).min() {
            Some(distance) if distance <= NEAR_EVENT_SAMPLES => EventProximity::High,
            Some(distance) if distance > FAR_FROM_EVENT_SAMPLES => EventProximity::Low,
            _ => EventProximity::Normal,
        }
    }
}
