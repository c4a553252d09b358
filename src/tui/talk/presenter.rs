//! Presents a talk: navigation between its steps (beats), and the text that the audience sees.
//!
//! The speaker can leave the script to try out questions from the audience. Moving through the talk
//! discards such an experiment.
//!
//! Every talk follows the same rules: the first slide gives the topic and defines its terms, a
//! question appears above a diagram without a headline, and the start of a new run is announced.
//!
//! Advancing a run to a step is implemented in `talks`.

use std::collections::BTreeMap;

use super::comparison_table::table;
use super::variant_runs::VariantRuns;
#[doc(hidden)]
pub use crate::compat::types::tui_talk_presenter::*;
use crate::incidents::TRIP_US;
use crate::incidents::builtin_summaries::Incident;
use crate::lab::{Fault, FaultStatus, Origin, Session};
use crate::lessons::course::format::Member;
use crate::sim::ProcessState;
use crate::sim::collections::SmallMap;
use crate::talks::deck::{Deck, Shown};
use crate::talks::{Phase, SavedTalk, Talk, TalkPosition, View, Votes};
use crate::tui::cast::motion;
use crate::tui::input::action::TalkAction;
use crate::tui::input::keymap::Keymap;
use crate::tui::lab::{Lab, PlaybackBounds};
use crate::tui::overview::Picture;
use crate::tui::overview::talk_slides::caption::{AnswerOption, Card};
use crate::tui::overview::talk_slides::{Page, Row, vote_chart};
use crate::tui::widgets::theme::StyleRole;

/// Definitions of fault, error and failure for the title slide. These terms appear below each
/// diagram of a talk.
const CHAIN_DEFINITIONS: [(&str, &str); 3] = [
    ("FAULT", "the cause: a defect or event, such as a crash or a partition"),
    ("ERROR", "the incorrect internal state that results, which may go unnoticed"),
    ("FAILURE", "the effect on clients: a late response, a wrong one, or none"),
];

/// The states of the run are kept for this many steps before and after the current one. That covers
/// a talk file, but a script or a saved run can have thousands of steps.
const CACHED_STEPS: usize = 60;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum TalkMode {
    Slide,
    /// The votes on the current question fill the screen.
    Votes,
    /// The speaker has left the slide for its run, even if that has not changed yet.
    Experiment,
}

/// The state of a talk being presented.
#[derive(Debug)]
pub struct Presenter {
    /// The name or file path that opens the talk.
    pub name: String,
    pub talk: Talk,
    /// The current position in the talk, or the position that playback is heading to.
    pub stop: TalkPosition,
    /// Whether the speaker has blanked the screen.
    pub is_blank: bool,
    pub(crate) mode: TalkMode,
    pub(crate) votes: BTreeMap<String, Votes>,
    /// Cached state of the scripted run at the nearby positions that have been reached so far.
    session_cache: SmallMap<TalkPosition, Session>,
    /// Rows of the table that compares several runs in the talk's current step.
    comparison_rows: Vec<Row>,
    variants: VariantRuns,
    pub(crate) deck: Option<Deck>,
    /// The deck's slide at `stop`.
    pub(crate) slide: Option<Shown>,
    /// The index of the slide's run that the speaker has opened in the lab.
    pub(crate) opened_run: usize,
    /// For how long the slide's motion has played, or `None` once it is over.
    pub(crate) played_us: Option<u64>,
}

impl Presenter {
    /// Creates a presenter at the start of the talk.
    pub fn new(name: String, talk: Talk) -> Presenter {
        let stop = talk.stops().next().unwrap_or(TalkPosition::stands(0));
        let (votes, session_cache, comparison_rows) =
            (BTreeMap::new(), SmallMap::new(), Vec::new());
        Presenter {
            deck: talk.deck(),
            slide: None,
            opened_run: 0,
            played_us: None,
            name,
            talk,
            stop,
            is_blank: false,
            mode: TalkMode::Slide,
            votes,
            session_cache,
            comparison_rows,
            variants: VariantRuns::default(),
        }
    }

    /// Restores the saved position and votes.
    pub fn resume(&mut self, kept: &SavedTalk) {
        self.stop = kept.stop(&self.talk).unwrap_or(self.stop);
        self.votes.clone_from(&kept.votes);
        // Discard saved votes for questions that have since been removed, or have gained or lost an
        // answer.
        self.votes.retain(|name, votes| {
            let step = self.talk.beats.iter().find(|step| step.name == *name);
            let question = step.and_then(|step| step.asks.as_ref());
            question.is_some_and(|question| question.answers.len() == votes.first.len())
        });
    }

    /// Returns the talk's position and audience votes, in the form in which they are saved.
    pub fn kept(&self) -> SavedTalk {
        SavedTalk {
            talk: self.name.clone(),
            beat: self.talk.beats[self.stop.beat].name.clone(),
            stands: self.stop.phase == Phase::Stands,
            opens: self.stop.phase == Phase::Opens,
            votes: self.votes.clone(),
            ..SavedTalk::default()
        }
    }

    /// Returns the state of the scripted run at a position in the talk. The result is cached.
    pub fn run_at(&mut self, stop: TalkPosition) -> Session {
        if let Some(known) = self.session_cache.get(&stop) {
            return known.clone();
        }
        let steps = &self.talk.beats;
        let same_run = |before: &TalkPosition| steps[before.beat].run == steps[stop.beat].run;
        let before = self.session_cache.range(..stop).filter(|(before, _)| same_run(before)).last();
        let session = match &mut self.deck {
            Some(deck) => deck.show(stop).session,
            None => self.talk.reach(stop, before.map(|(_, session)| session.clone())),
        };
        self.session_cache.retain(|known, _| known.beat.abs_diff(stop.beat) <= CACHED_STEPS);
        self.session_cache.insert(stop, session.clone());
        session
    }

    /// Simulates the runs that the talk's step at `stop` compares, and stores the table of their
    /// outcomes.
    fn compare(&mut self, stop: TalkPosition) {
        let steps = &self.talk.beats;
        let place = |name: &str| steps.iter().position(|step| step.name == name);
        let named = steps[stop.beat].compares.iter();
        let named = named.filter_map(|(step, name)| Some((place(step)?, name.clone())));
        let named: Vec<(usize, String)> = named.collect();
        let run = |(step, name): (usize, String)| (name, self.run_at(TalkPosition::stands(step)));
        let runs: Vec<(String, Session)> = named.into_iter().map(run).collect();
        self.comparison_rows = table(&runs);
    }

    /// Moves the talk to the position `stop`, and returns a `Lab` that shows `session` with the
    /// view and playback settings that the talk specifies there.
    pub(crate) fn go_to(
        &mut self,
        stop: TalkPosition,
        session: Session,
        cue: PlaybackBounds,
    ) -> Lab {
        (self.stop, self.mode) = (stop, TalkMode::Slide);
        self.opened_run = 0;
        self.show_votes(
            stop.phase == Phase::Begins && self.votes().is_some_and(Votes::are_both_in),
        );
        self.compare(stop);
        let mut lab = Lab::new(session, self.talk.title.clone());
        let run = self.talk.run(&self.talk.beats[stop.beat].run);
        // A generated talk's what-if is an inline scenario, which does not know its incident.
        let generated_from = self.talk.source_incident();
        if let Some(incident) = generated_from.or_else(|| run?.scenario.incident()) {
            lab.show_as_incident(incident);
        }
        (self.slide, self.played_us) = (self.deck.as_mut().map(|it| it.show(stop)), None);
        self.slide.as_ref().and_then(|it| it.picture().sample()).inspect(|at| lab.show_sample(*at));
        lab.talk_runs.others = self.variants.at(&self.talk, stop, cue.until.is_some());
        lab.talk_runs.main_label.clone_from(&self.talk.beats[stop.beat].run);
        lab.running = cue.until.is_some();
        if let Some(until) = cue.until {
            lab.pace.take_at_most(until.since(cue.from));
        }
        lab.cue = Some(cue);
        // Choose the default target for faults that the speaker injects. It is normally the leader.
        // With no leader, it is the node hit by the latest unhealed user-injected fault, unless
        // that node is down.
        let by_hand = |(fault, stage): &&(Fault, FaultStatus)| {
            fault.origin == Origin::Hand && *stage != FaultStatus::Healed
        };
        let newest = lab.faults.iter().rfind(by_hand).map(|(fault, _)| fault.id);
        let targets = newest.and_then(|fault| lab.session().targets_of(fault)?.first().copied());
        let running = lab.scene.nodes.iter().filter(|node| node.life != ProcessState::Down);
        let targets = running.map(|node| node.address).find(|node| Some(*node) == targets);
        lab.mark = targets.filter(|_| lab.leader().is_none());
        lab.picture = match self.talk.beats[stop.beat].view {
            View::Cluster => Picture::Cluster,
            View::SpaceTime => Picture::SpaceTime(None),
        };
        lab
    }

    /// Lists the runs of the slide, if it shows several side by side.
    pub(crate) fn runs(&self) -> &[(String, Session)] {
        match &self.slide {
            Some(slide) if slide.runs.len() > 1 => &slide.runs,
            _ => &[],
        }
    }

    /// Plays the slide's motion for some more time, or begins it. On a map, a request follows it.
    pub(crate) fn play_slide(&mut self, played_us: u64) {
        let Some(slide) = self.slide.as_ref().filter(|_| self.stop.phase == Phase::Stands) else {
            return;
        };
        let trip = if slide.cast.contains(&Member::Map) { TRIP_US } else { 0 };
        self.played_us = Some(played_us).filter(|it| *it < motion::end_us(&slide.frames) + trip);
    }

    /// Caches the state of the run for the current position in the talk.
    pub(crate) fn cache_session(&mut self, session: &Session) {
        self.session_cache.entry(self.stop).or_insert_with(|| session.clone());
    }

    /// Returns the number of answer options in the talk's current question, or 0 if there is no
    /// question.
    pub(crate) fn answer_count(&self) -> usize {
        let question = self.talk.beats[self.stop.beat].asks.as_ref();
        question.filter(|_| self.stop.phase != Phase::Opens).map_or(0, |asks| asks.answers.len())
    }

    /// Returns the votes on the current step's question, if any have been counted.
    pub(crate) fn votes(&self) -> Option<&Votes> {
        self.votes.get(&self.talk.beats[self.stop.beat].name).filter(|_| self.answer_count() > 0)
    }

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
        self.votes.insert(self.talk.beats[self.stop.beat].name.clone(), votes);
        Ok(())
    }

    /// Returns whether the run still follows the talk's script: it is in the state that the current
    /// position prescribes, or is playing towards it.
    pub fn has_put(&self, lab: &Lab) -> bool {
        let place = |run: &Session| (run.position(), run.clock(), run.commands().len());
        let stands = |run: &Session| place(run) == place(lab.session());
        let is_playing_to_stop = lab.talk_bounds().is_some_and(|cue| cue.until.is_some());
        let is_there = lab.is_in_talk() && self.session_cache.get(&self.stop).is_some_and(stands);
        self.mode != TalkMode::Experiment && (is_playing_to_stop || is_there)
    }

    /// Returns the caption for the talk's current position, or `None` while the speaker has taken
    /// the run off the script.
    pub fn card(&self, lab: &Lab) -> Option<Card> {
        self.has_put(lab)
            .then(|| self.card_at(self.stop, lab.talk_bounds().is_some_and(|c| c.until.is_some())))
    }

    /// Builds the caption for a position in the talk. `is_playing` is set while the run is still
    /// playing towards that position.
    fn card_at(&self, stop: TalkPosition, is_playing: bool) -> Card {
        let step = &self.talk.beats[stop.beat];
        let is_shown = stop.phase == Phase::Stands && !is_playing;
        if stop.phase == Phase::Opens {
            return self.title_card();
        }
        let question = step.asks.as_ref();
        let says = match question {
            Some(question) if !is_shown => &question.question,
            _ if is_shown => &step.says,
            _ => &step.meanwhile,
        };
        let votes = self.votes().filter(|_| is_shown || self.mode == TalkMode::Votes);
        let answers = question.into_iter().flat_map(|question| &question.answers).enumerate();
        let answers = answers.map(|(k, answer)| AnswerOption {
            text: answer.text().to_owned(),
            hands: votes.map(|votes| vote_chart::inline_bar(votes, k)).unwrap_or_default(),
            right: is_shown.then(|| answer.misconception().is_none()),
            behind: if is_shown { answer.why().to_owned() } else { String::new() },
        });
        if let Some((question, votes)) =
            question.zip(votes).filter(|_| self.mode == TalkMode::Votes)
        {
            let (says, page) = (question.question.clone(), Some(Page::Votes(votes.clone())));
            return Card { run: String::new(), says, answers: answers.collect(), page };
        }
        let (run, page) = match stop.phase {
            // Until the answer is revealed, show the slide that asks the question (`Page::Asks`).
            // It omits the run's status headline, which would give the answer away.
            _ if question.is_some() && !is_shown => (self.run_title(stop), Some(Page::Asks)),
            _ if is_shown && !step.compares.is_empty() => (
                String::new(),
                Some(Page::Table(self.comparison_rows.clone(), self.table_footnote(stop))),
            ),
            _ => (self.run_title(stop), None),
        };
        Card { run, says: says.to_owned(), answers: answers.collect(), page }
    }

    /// Builds the title slide.
    fn title_card(&self) -> Card {
        let inks = [StyleRole::Active, StyleRole::Error, StyleRole::Failure];
        let chain =
            CHAIN_DEFINITIONS.iter().zip(inks).map(|((word, means), style)| (style, *word, *means));
        let terms = self.talk.words.iter();
        let terms = terms.map(|(word, means)| (StyleRole::Title, word.as_str(), means.as_str()));
        let row = |(style, word, means): (StyleRole, &str, &str)| {
            vec![(style, word.to_owned()), (StyleRole::Text, means.to_owned())]
        };
        let page = Page::Title(
            self.talk.title.clone(),
            terms.chain(chain).filter(|_| self.deck.is_none()).map(row).collect(),
        );
        Card { says: self.talk.goal.clone(), page: Some(page), ..Card::default() }
    }

    /// Returns the text below a comparison table: an incident's sources or, on the last slide, the
    /// homework.
    fn table_footnote(&self, stop: TalkPosition) -> String {
        let run = self.talk.run(&self.talk.beats[stop.beat].run);
        if let Some(incident) = run.and_then(|run| Incident::of(run.scenario())) {
            let by: Vec<&str> = incident.sources.iter().map(|source| source.by.as_str()).collect();
            return format!("Sources: {}. Undocumented details are inferred.", by.join(", "));
        }
        let homework = self.talk.homework.as_ref().filter(|_| self.talk.after(stop).is_none());
        homework.map_or_else(String::new, |homework| {
            format!("Homework: {} Start with `faultlab lab {}`.", homework.task, homework.scenario)
        })
    }

    /// Returns the title of the run that the talk shows at `stop`, with a note if it is a different
    /// run from the previous step's.
    fn run_title(&self, stop: TalkPosition) -> String {
        let run = |stop: TalkPosition| &self.talk.beats[stop.beat].run;
        let title = self.talk.run(run(stop)).map_or("", |run| &run.title);
        let before = self.talk.before(stop).filter(|before| *before != TalkPosition::OPENS);
        // For an incident, do not prefix the title with "A new run". The incident view already says
        // whether it shows the real events or an altered rerun.
        let is_incident = self.talk.source_incident().is_some()
            || self.talk.run(run(stop)).is_some_and(|run| run.scenario.incident().is_some());
        let is_new = self.talk.beats[..stop.beat].iter().all(|it| it.run != *run(stop));
        let note = if is_new { "A new run, from the start" } else { "Back to an earlier run" };
        match !is_incident && before.is_some_and(|before| run(before) != run(stop)) {
            true if title.is_empty() => note.to_owned(),
            true => format!("{note}. {title}"),
            false => title.to_owned(),
        }
    }

    /// Lists the talk's key hints for the default keymap, followed by a step counter such as
    /// `3/12`.
    pub fn keys(&self, lab: &Lab) -> Vec<(String, String)> {
        self.hints(lab, &Keymap::default())
    }

    /// Lists the talk's key hints for `keymap`, followed by a step counter such as `3/12`.
    pub(crate) fn hints(&self, lab: &Lab, keymap: &Keymap) -> Vec<(String, String)> {
        let is_asking = self.stop.phase == Phase::Begins && self.has_put(lab);
        let is_result = self.stop.phase == Phase::Stands;
        let hints = [
            (TalkAction::Next, "next", true),
            (TalkAction::Replay, "replay", is_result),
            (TalkAction::Blank, "blank", true),
            (TalkAction::Vote, "count votes", is_asking),
            (
                TalkAction::Results,
                if self.mode == TalkMode::Votes { "diagram" } else { "votes" },
                self.votes().is_some(),
            ),
        ];
        let hints = hints.into_iter().filter(|(.., applies)| *applies);
        let hints = hints.map(|(action, word, _)| (keymap.talk_key(action), word));
        hints.filter(|(key, _)| !key.is_empty()).map(|(key, it)| (key, it.to_owned())).collect()
    }

    pub(crate) fn counter(&self) -> String {
        format!("{}/{}", self.stop.beat + 1, self.talk.beats.len())
    }
}
