//! Presents a talk: navigation between its slides, the audience's votes and the key hints.
//!
//! A *stop* is a position at which the talk pauses: the title slide, the question at the start of a
//! slide, or the end of a slide. `go_to` moves to a stop and sets up the `Lab` that shows it.
//!
//! A `CastPlayer` supplies the pictures of casts. The other figures are the lab's overview with a
//! caption. The `caption` module writes the text that the audience sees.
//!
//! The speaker can leave the script to try out questions from the audience. Moving through the talk
//! discards such an experiment.

use std::collections::BTreeMap;

use faultlab_course::lessons::course::format::Member;
use faultlab_course::talks::cast::{CastPlayer, RenderedCast};
use faultlab_course::talks::{Run, SavedTalk, Slide, Talk, TalkPosition, View, Votes};
use faultlab_lab::incidents::TRIP_US;
use faultlab_lab::{FaultStatus, Origin, Session};
use faultlab_sim::Address;
use faultlab_sim::collections::SmallMap;

use super::comparison_table::table;
use super::variant_runs::VariantRuns;
use crate::tui::cast::motion;
use crate::tui::incident::{self, IncidentPlayer};
use crate::tui::input::command::TalkAction;
use crate::tui::input::keymap::Keymap;
use crate::tui::lab::Lab;
use crate::tui::lab::guidance::{Bounds, Control};
use crate::tui::overview::Picture;
use crate::tui::overview::talk_slides::Row;
use crate::tui::screen::Screens;
use crate::tui::screen::startup_options::TalkStart;

/// The states of the run are kept for this many slides before and after the current one. That
/// covers a talk file, but a script or a saved run can have thousands of slides.
const CACHED_STEPS: usize = 60;

/// What the screen shows at the current stop.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum TalkMode {
    Slide,
    /// The votes on the current question fill the screen.
    Votes,
    /// The speaker has opened the slide's run in the lab, whether or not they have changed it yet.
    Experiment,
}

/// The state of a talk being presented.
#[derive(Debug)]
pub struct Presenter {
    /// The name or file path that opens the talk.
    pub(crate) name: String,
    pub talk: Talk,
    /// The current position in the talk, or the position that playback is heading to.
    pub stop: TalkPosition,
    /// Whether the speaker has blanked the screen.
    pub is_blank: bool,
    pub(crate) mode: TalkMode,
    pub(crate) votes: BTreeMap<String, Votes>,
    /// Cached state of the scripted run at the nearby positions that have been reached so far.
    session_cache: SmallMap<TalkPosition, Session>,
    /// Rows of the table that compares several runs in the talk's current slide.
    pub(super) comparison_rows: Vec<Row>,
    /// The alternative runs that a slide shows beside its main run.
    variants: VariantRuns,
    /// Those runs with their names, at the time of the main run.
    pub(super) other_runs: Vec<(String, Session)>,
    pub(crate) player: Option<CastPlayer>,
    /// The slide at `stop`, if its figure is a cast.
    pub(crate) cast: Option<RenderedCast>,
    /// The index of the slide's run that the speaker has opened in the lab.
    pub(crate) opened_run: usize,
    /// For how long the slide's animation has played, or `None` once it is over.
    pub(crate) played_us: Option<u64>,
}

impl Presenter {
    pub(crate) fn new(TalkStart { name, talk, stop, votes }: TalkStart) -> Presenter {
        Presenter {
            player: talk.cast_player(),
            cast: None,
            opened_run: 0,
            played_us: None,
            name,
            talk,
            stop,
            is_blank: false,
            mode: TalkMode::Slide,
            votes,
            session_cache: SmallMap::new(),
            comparison_rows: Vec::new(),
            variants: VariantRuns::default(),
            other_runs: Vec::new(),
        }
    }

    pub(super) fn slide(&self) -> &Slide {
        &self.talk.slides[self.stop.slide]
    }

    /// Returns the run that the current slide shows.
    pub(super) fn run(&self) -> Option<&Run> {
        self.talk.run_of(self.slide())
    }

    pub(super) fn is_at_title(&self) -> bool {
        self.stop.is_title()
    }

    fn is_at_slide_start(&self) -> bool {
        self.stop.is_slide_start()
    }

    pub(super) fn is_at_slide_end(&self) -> bool {
        self.stop.is_slide_end()
    }

    /// Returns the position and the votes, for saving.
    pub fn progress(&self) -> SavedTalk {
        SavedTalk {
            talk: self.name.clone(),
            slide: self.slide().name.clone(),
            is_at_slide_end: self.is_at_slide_end(),
            is_at_title: self.is_at_title(),
            votes: self.votes.clone(),
            ..SavedTalk::default()
        }
    }

    /// Returns the state of the scripted run at a position in the talk. The result is cached.
    pub(crate) fn run_at(&mut self, stop: TalkPosition) -> Session {
        if let Some(cached) = self.session_cache.get(&stop) {
            return cached.clone();
        }
        let session = match self.cast_player(stop) {
            Some(player) => player.show(stop).session,
            None => self.talk.simulate_to(stop, self.latest_cached_before(stop).cloned()),
        };
        self.session_cache.retain(|cached, _| cached.slide.abs_diff(stop.slide) <= CACHED_STEPS);
        self.session_cache.insert(stop, session.clone());
        session
    }

    /// Returns the latest cached state of the same run, from which a simulation can continue.
    fn latest_cached_before(&self, stop: TalkPosition) -> Option<&Session> {
        let run_at = |stop: TalkPosition| {
            self.talk.slides[stop.slide].figure.excerpt().map(|excerpt| &excerpt.run)
        };
        let (_, session) = self
            .session_cache
            .range(..stop)
            .filter(|(earlier, _)| run_at(**earlier) == run_at(stop))
            .last()?;
        Some(session)
    }

    /// Moves the talk to the position `stop`, and returns the lab that shows `session` with the
    /// view and playback settings that the talk specifies there.
    pub(crate) fn go_to(
        &mut self,
        stop: TalkPosition,
        session: Session,
        bounds: Bounds,
    ) -> Screens {
        self.stop = stop;
        self.opened_run = 0;
        self.played_us = None;
        // At a question on which both rounds of votes have been counted, start with their results.
        let shows_votes = self.is_at_slide_start() && self.votes().is_some_and(Votes::are_both_in);
        self.mode = if shows_votes { TalkMode::Votes } else { TalkMode::Slide };
        self.update_comparison();

        let mut lab = Lab::new(session, self.talk.title.clone());
        lab.guidance.control = Control::Excerpt(bounds);
        let mut incident = IncidentPlayer::over(&mut lab, self.talk.incident_of(self.slide()));

        self.cast = None;
        if let Some(player) = self.cast_player(stop) {
            let slide = player.show(stop);
            // If the picture is of an incident, move the lab's playback to the same moment.
            if let (Some(incident), Some(sample)) = (&mut incident, slide.picture().sample()) {
                incident.show_sample(&lab, sample);
            }
            self.cast = Some(slide);
        }

        // If `bounds` has an end, the run still has to play up to the stop. Choose a speed at which
        // the audience does not wait long.
        let is_playing = bounds.until.is_some();
        self.other_runs = self.variants.at(&self.talk, stop, is_playing);
        lab.run.running = is_playing;
        if let Some(until) = bounds.until {
            lab.run.speed.take_at_most(until.since(bounds.from));
        }
        lab.run.last_target = default_target(&lab);
        let excerpt = self.slide().figure.excerpt();
        lab.picture = match excerpt.map_or_default(|excerpt| excerpt.view) {
            View::Cluster => Picture::Cluster,
            View::SpaceTime => Picture::SpaceTime(None),
        };
        incident::screens(lab, incident)
    }

    /// Brings the other runs up to the main run's clock, while that plays to the stop.
    pub(super) fn advance_other_runs(&mut self, lab: &Lab) {
        if !is_playing_to_stop(lab) {
            return;
        }
        for (_, run) in &mut self.other_runs {
            run.advance_to(lab.session().clock().max(run.clock()), u64::MAX);
        }
    }

    /// Returns the player of the talk's casts, if the slide at `stop` has one.
    pub(crate) fn cast_player(&mut self, stop: TalkPosition) -> Option<&mut CastPlayer> {
        self.player.as_mut().filter(|_| self.talk.slides[stop.slide].figure.is_cast())
    }

    /// Simulates the runs that the current slide compares, and stores the table of their outcomes.
    fn update_comparison(&mut self) {
        let mut runs = Vec::new();
        for (slide_name, label) in self.slide().figure.table_rows().to_vec() {
            if let Some(index) = self.talk.slides.iter().position(|slide| slide.name == slide_name)
            {
                runs.push((label, self.run_at(TalkPosition::slide_end(index))));
            }
        }
        self.comparison_rows = table(&runs);
    }

    /// Lists the runs of the slide, if it shows several side by side.
    pub(crate) fn runs_if_several(&self) -> &[(String, Session)] {
        match &self.cast {
            Some(slide) if slide.runs.len() > 1 => &slide.runs,
            _ => &[],
        }
    }

    /// Shows the slide's animation as it is after `played_us`. If the picture is an incident's map,
    /// the animation lasts longer, because it ends with the round trip of one request.
    pub(crate) fn play_slide(&mut self, played_us: u64) {
        if !self.is_at_slide_end() {
            return;
        }
        let Some(slide) = &self.cast else { return };
        let trip_us = if slide.cast.contains(&Member::Map) { TRIP_US } else { 0 };
        let end_us = motion::end_us(&slide.frames) + trip_us;
        self.played_us = (played_us < end_us).then_some(played_us);
    }

    /// Caches the state of the run for the current position in the talk.
    pub(crate) fn cache_session(&mut self, session: &Session) {
        self.session_cache.entry(self.stop).or_insert_with(|| session.clone());
    }

    /// Returns the number of answer options in the talk's current question, or 0 if there is no
    /// question.
    pub(crate) fn answer_count(&self) -> usize {
        match &self.slide().poll {
            Some(question) if !self.is_at_title() => question.answers.len(),
            _ => 0,
        }
    }

    /// Returns the votes on the current slide's question, if any have been counted.
    pub(crate) fn votes(&self) -> Option<&Votes> {
        if self.answer_count() == 0 {
            return None;
        }
        self.votes.get(&self.slide().name)
    }

    /// Switches between the votes and the slide. Does nothing during an experiment.
    pub(crate) fn show_votes(&mut self, are_shown: bool) {
        if self.mode != TalkMode::Experiment {
            self.mode = if are_shown { TalkMode::Votes } else { TalkMode::Slide };
        }
    }

    /// Records one round of audience votes, parsed from `text`. The audience votes twice on a
    /// question, and the results of both rounds are shown after the second.
    pub(crate) fn count_votes(&mut self, text: &str) -> Result<(), String> {
        let mut votes = self.votes().cloned().unwrap_or_default();
        votes.count(text, self.answer_count())?;
        self.show_votes(votes.are_both_in());
        self.votes.insert(self.slide().name.clone(), votes);
        Ok(())
    }

    /// Returns whether the run still follows the talk's script: it is in the state that the current
    /// position prescribes, or is playing towards it.
    pub(crate) fn is_on_script(&self, lab: &Lab) -> bool {
        if self.mode == TalkMode::Experiment {
            return false;
        }
        let scripted = self.session_cache.get(&self.stop);
        let is_at_stop = lab.is_excerpt()
            && scripted.is_some_and(|scripted| is_at_same_point(scripted, lab.session()));
        is_playing_to_stop(lab) || is_at_stop
    }

    /// Returns whether the current slide's figure is a cast, and not an excerpt in the lab's
    /// overview.
    pub(crate) fn shows_cast(&self) -> bool {
        self.slide().figure.is_cast()
    }

    /// Returns whether the slide's animation is playing.
    pub(crate) const fn is_animating(&self) -> bool {
        self.played_us.is_some()
    }

    /// Lists the talk's key hints for `keymap`, as (key, label) pairs.
    pub(crate) fn hints(&self, lab: &Lab, keymap: &Keymap) -> Vec<(String, String)> {
        let mut actions = vec![(TalkAction::Next, "next")];
        if self.is_at_slide_end() {
            actions.push((TalkAction::Replay, "replay"));
        }
        actions.push((TalkAction::Blank, "blank"));
        if self.is_at_slide_start() && self.is_on_script(lab) {
            actions.push((TalkAction::Vote, "count votes"));
        }
        if self.votes().is_some() {
            let label = if self.mode == TalkMode::Votes { "diagram" } else { "votes" };
            actions.push((TalkAction::Results, label));
        }

        actions
            .into_iter()
            .map(|(action, label)| (keymap.talk_key(action), label.to_owned()))
            .filter(|(key, _)| !key.is_empty())
            .collect()
    }

    /// Formats the number of the current slide, such as `3/12`.
    pub(crate) fn counter(&self) -> String {
        format!("{}/{}", self.stop.slide + 1, self.talk.slides.len())
    }
}

/// Returns whether the run is still playing towards the current stop.
pub(super) const fn is_playing_to_stop(lab: &Lab) -> bool {
    lab.excerpt_end().is_some()
}

fn is_at_same_point(a: &Session, b: &Session) -> bool {
    a.position() == b.position()
        && a.clock() == b.clock()
        && a.commands().len() == b.commands().len()
}

/// Chooses the node that the speaker's next fault hits in a run without a leader: the target of the
/// latest unhealed fault that a user injected, unless that node is down.
fn default_target(lab: &Lab) -> Option<Address> {
    if lab.run.leader().is_some() {
        return None;
    }
    let (fault, _) =
        lab.run.faults.iter().rfind(|(fault, status)| {
            fault.origin == Origin::User && *status != FaultStatus::Healed
        })?;
    let target = *lab.session().targets_of(fault.id)?.first()?;
    let is_alive =
        lab.run.snapshot.nodes.iter().any(|node| node.address == target && !node.is_crashed());
    is_alive.then_some(target)
}
