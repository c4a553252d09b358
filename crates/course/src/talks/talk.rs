//! A talk: a list of slides, each with a sentence, a figure and perhaps a poll.
//!
//! A figure is either a *cast*, which draws only the nodes and messages that the sentence is about,
//! or it shows an *excerpt* of a run as the lab does.

use std::sync::Arc;

use faultlab_lab::incidents::Incident;
use faultlab_lab::incidents::scenario_reference::ScenarioRef;
use faultlab_lab::parse::source_map::Step::Field;
use faultlab_lab::scenario::overrides;
use faultlab_lab::{Homework, Problem, RunCommand, Scenario};
use faultlab_sim::Span;
use serde::Deserialize;

use super::cast::{CastFigure, CastSource};
use crate::lessons::course::Lesson;
use crate::lessons::progress::checkpoint::TimedCommand;

/// The speaking time of a generated slide.
const SLIDE_TIME: Span = Span::secs(60);
/// The name of the run in a generated talk that has only one.
const RUN_NAME: &str = "run";

/// A lecture presented with faultlab.
#[derive(Clone, Debug, Default)]
pub struct Talk {
    /// A one-line title.
    pub title: String,
    /// One or two sentences that introduce the topic on the title slide.
    pub goal: String,
    /// Terms that the audience may not know, with their definitions.
    pub terms: Vec<(String, String)>,
    pub slides: Vec<Slide>,
    /// The runs of which its figures show excerpts.
    pub runs: Vec<Run>,
    /// What plays its casts, if it has any.
    pub casts: Option<CastSource>,
    /// An optional take-home exercise.
    pub homework: Option<Homework>,
    /// How to solve the homework, for the answer sheet. It may be empty.
    pub solution: String,
    /// Open-ended discussion questions for the handout.
    pub discussion: Vec<String>,
    /// Citations for the handout. If the talk shows an incident, the incident's sources are listed
    /// as well.
    pub sources: Vec<String>,
    /// For a talk that was made from a replay, how its run differs from the recorded one.
    pub replay_notes: Vec<String>,
}

/// One slide. Its texts are plain, as the notes and the handout show them.
#[derive(Clone, Debug)]
pub struct Slide {
    /// The slide's name, unique within the talk.
    pub name: String,
    /// A word or two, such as `NO LEADER`, or nothing. It is drawn above a cast. The lab computes
    /// the headline of an excerpt, which a rehearsal compares with this one.
    pub headline: String,
    /// What the audience reads once the figure has played.
    pub caption: String,
    /// A question for the audience, asked before the figure plays.
    pub poll: Option<Question>,
    /// Speaker notes. A rehearsal reports slides that have none.
    pub notes: String,
    /// Planned speaking time.
    pub duration: Span,
    pub figure: Figure,
}

/// What a slide shows.
#[derive(Clone, Debug)]
pub enum Figure {
    /// The nodes and messages that the sentence is about.
    Cast(CastFigure),
    /// The lab's main screen.
    Overview(Excerpt),
    /// A run beside variants of it.
    SideBySide(Excerpt, Vec<Variant>),
    /// Plays a run, and then compares how earlier slides ended. Each row has a slide's name and a
    /// label.
    Table(Excerpt, Vec<(String, String)>),
}

/// The part of a run that a figure plays.
#[derive(Clone, Debug)]
pub struct Excerpt {
    /// The name of the run.
    pub run: String,
    /// The simulated time at which the excerpt starts.
    pub at: Span,
    /// The simulated time at which the run pauses. Defaults to `at`.
    pub(crate) until: Option<Span>,
    /// Commands to apply at `at`. That is a simulated time, so the result does not depend on when
    /// the speaker presses a key.
    pub actions: Vec<RunCommand>,
    /// What the audience reads while the run plays, unless the slide has a poll.
    pub meanwhile: String,
    pub view: View,
}

/// A scenario and a seed, of which slides show excerpts.
#[derive(Clone, Debug)]
pub struct Run {
    /// The name by which excerpts refer to this run.
    pub name: String,
    pub scenario: ScenarioRef,
    pub seed: u64,
    /// The heading above each excerpt, such as `Case 2: n1 crashes and restarts`.
    pub title: String,
    /// Commands with their times in microseconds, if the talk was made from an exercise.
    pub commands: Vec<TimedCommand>,
}

/// A run that is shown beside a slide's own. It has the same seed and the same earlier commands,
/// but other settings, or other commands on that slide.
#[derive(Clone, Debug)]
pub struct Variant {
    /// The label above the run.
    pub name: String,
    /// Changed settings in `--set` syntax, which apply from the start of the run.
    pub with: Option<String>,
    /// The commands that replace the excerpt's.
    pub actions: Option<Vec<RunCommand>>,
    /// The headline that a rehearsal expects of this run, or nothing.
    pub headline: String,
}

/// How a run is displayed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
pub enum View {
    /// The cluster at the current time.
    #[default]
    Cluster,
    /// A sequence diagram, with time running downwards.
    SpaceTime,
}

/// A multiple-choice question for the audience.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Question {
    pub question: String,
    /// Two to four answer options, of which exactly one is right.
    pub answers: Vec<Answer>,
}

/// One answer to a multiple-choice question.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
pub enum Answer {
    /// The correct answer and its explanation.
    Right(String, #[serde(default)] String),
    /// A wrong answer and the misconception behind it.
    Wrong(String, String),
}

impl Answer {
    /// Returns the text of the answer.
    pub fn text(&self) -> &str {
        match self {
            Answer::Right(text, _) | Answer::Wrong(text, _) => text,
        }
    }

    pub const fn is_right(&self) -> bool {
        matches!(self, Answer::Right(..))
    }

    /// Returns the misconception behind a wrong answer, or `None` for the correct one.
    pub fn misconception(&self) -> Option<&str> {
        match self {
            Answer::Right(..) => None,
            Answer::Wrong(_, misconception) => Some(misconception),
        }
    }

    /// Returns the explanation of a correct answer, or the misconception behind a wrong one.
    pub fn why(&self) -> &str {
        match self {
            Answer::Right(_, why) | Answer::Wrong(_, why) => why,
        }
    }
}

impl Question {
    /// Returns the index of the correct answer.
    pub(crate) fn right(&self) -> Option<usize> {
        self.answers.iter().position(Answer::is_right)
    }
}

impl Figure {
    pub const fn excerpt(&self) -> Option<&Excerpt> {
        match self {
            Figure::Cast(_) => None,
            Figure::Overview(excerpt)
            | Figure::SideBySide(excerpt, _)
            | Figure::Table(excerpt, _) => Some(excerpt),
        }
    }

    pub const fn is_cast(&self) -> bool {
        matches!(self, Figure::Cast(_))
    }

    pub fn variants(&self) -> &[Variant] {
        if let Figure::SideBySide(_, variants) = self { variants } else { &[] }
    }

    pub fn table_rows(&self) -> &[(String, String)] {
        if let Figure::Table(_, rows) = self { rows } else { &[] }
    }
}

impl Excerpt {
    /// Makes an excerpt of a generated talk's only run.
    pub(super) fn between(at: Span, until: Span) -> Excerpt {
        Excerpt {
            run: RUN_NAME.to_owned(),
            at,
            until: Some(until),
            actions: Vec::new(),
            meanwhile: String::new(),
            view: View::default(),
        }
    }

    /// Returns the simulated time at which the run pauses.
    pub fn end(&self) -> Span {
        self.until.unwrap_or(self.at)
    }
}

impl Slide {
    /// Makes a slide with only a caption and a figure.
    pub(super) fn new(name: &str, caption: &str, figure: Figure) -> Slide {
        Slide {
            name: name.to_owned(),
            headline: String::new(),
            caption: caption.to_owned(),
            poll: None,
            notes: String::new(),
            duration: SLIDE_TIME,
            figure,
        }
    }
}

impl Run {
    /// Makes the only run of a generated talk.
    pub(super) fn new(scenario: ScenarioRef, seed: u64) -> Run {
        Run {
            name: RUN_NAME.to_owned(),
            scenario,
            seed,
            title: String::new(),
            commands: Vec::new(),
        }
    }

    pub fn scenario(&self) -> &Scenario {
        self.scenario.scenario()
    }

    /// Changes settings of the run's scenario. An error has the path `with`.
    pub(super) fn apply_overrides(&mut self, settings: &str) -> Result<(), Problem> {
        // Drop the scenario's expectations and its place in the `faultlab matrix` table, which no
        // longer apply once its settings change.
        let base = Scenario { cell: None, expect: Vec::new(), ..self.scenario().clone() };
        let changed = overrides::set(&base, settings).map_err(|error| {
            let message = format!("`{}`: {}", error.setting, error.wording.message);
            let problem = Problem::at(&[Field("with")], message, error.wording.expected);
            Problem { help: error.wording.help, ..problem }
        })?;
        self.scenario = ScenarioRef::Inline(Box::new(changed));
        Ok(())
    }
}

impl Talk {
    pub(super) fn new(title: String, goal: String) -> Talk {
        Talk { title, goal, ..Talk::default() }
    }

    /// Returns the incident from which the talk was generated, if any.
    pub fn source_incident(&self) -> Option<&'static Incident> {
        match self.runs.first()?.scenario {
            ScenarioRef::Incident(incident) => Some(incident),
            _ => None,
        }
    }

    /// Returns the incident that a slide's run models, if any.
    pub fn incident_of(&self, slide: &Slide) -> Option<&'static Incident> {
        // The what-if of a generated talk is an inline scenario, which may not name its incident.
        self.source_incident().or_else(|| match self.run_of(slide) {
            Some(run) => run.scenario.incident(),
            None => self.casts.as_ref()?.incident(),
        })
    }

    /// Returns the lesson that plays the talk's casts, unless a script does.
    pub fn lesson(&self) -> Option<&Arc<Lesson>> {
        match self.casts.as_ref()? {
            CastSource::Slides(lesson) | CastSource::Lesson(lesson) => Some(lesson),
            CastSource::Script { .. } => None,
        }
    }

    /// Returns the run of which a slide shows an excerpt, if it does.
    pub fn run_of(&self, slide: &Slide) -> Option<&Run> {
        let excerpt = slide.figure.excerpt()?;
        self.runs.iter().find(|run| run.name == excerpt.run)
    }

    /// Lists the slides before the index `end` that show the run `run`, with their excerpts.
    pub fn excerpts_of(
        &self,
        run: &str,
        end: usize,
    ) -> impl DoubleEndedIterator<Item = (&Slide, &Excerpt)> {
        let excerpts =
            self.slides[..end].iter().filter_map(|slide| Some((slide, slide.figure.excerpt()?)));
        excerpts.filter(move |(_, excerpt)| excerpt.run == run)
    }

    /// Returns a copy of the talk that ends with the slide at `index`, and shows only `variant`
    /// there.
    pub fn with_variant(&self, index: usize, variant: &Variant) -> Result<Talk, Problem> {
        let mut talk = self.clone();
        talk.slides.truncate(index + 1);

        let Figure::SideBySide(excerpt, _) = &mut talk.slides[index].figure else {
            return Ok(talk);
        };
        if let Some(commands) = &variant.actions {
            excerpt.actions.clone_from(commands);
        }
        if let Some(settings) = &variant.with
            && let Some(run) = talk.runs.iter_mut().find(|run| run.name == excerpt.run)
        {
            run.apply_overrides(settings)?;
        }
        Ok(talk)
    }

    /// Returns the total planned speaking time.
    pub fn duration(&self) -> Span {
        Span(self.slides.iter().map(|slide| slide.duration.0).sum())
    }
}
