//! The talk file format: the runs that a talk shows, and its steps.
//!
//! A talk file is RON. It lists *runs*, each a scenario and a seed, and *steps*, each of which
//! plays a part of one run and then shows a caption. That is version 1. A file of version 2 lists
//! slides instead, and the `deck` module converts it into the same types.

use serde::{Deserialize, Serialize};

use super::{deck, validate};
use crate::lab::Homework;
use crate::lab::parse::source_map::Step::{Field, Item};
use crate::lab::scenario::{overrides, revisions};
use crate::lab::{Problem, Report, RunCommand, Scenario, read_ron};
use crate::lessons::format::ScenarioRef;
use crate::lessons::progress::checkpoint::TimedCommand;
use crate::sim::Span;

/// A lecture presented with faultlab.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Talk {
    /// A one-line title.
    pub title: String,
    /// One or two sentences that introduce the topic on the title slide.
    pub goal: String,
    /// Terms that the audience may not know, with their definitions.
    #[serde(default)]
    #[serde(alias = "words")]
    pub terms: Vec<(String, String)>,
    /// The simulation runs that the talk's steps display.
    pub runs: Vec<Run>,
    /// The steps of the talk, in order.
    #[serde(alias = "beats")]
    pub steps: Vec<TalkStep>,
    /// An optional take-home exercise.
    #[serde(default)]
    pub homework: Option<Homework>,
    /// Open-ended discussion questions for the handout.
    #[serde(default)]
    pub discussion: Vec<String>,
    /// Citations for the handout. If the talk shows an incident, the incident's sources are listed
    /// as well.
    #[serde(default)]
    pub sources: Vec<String>,
    /// For a talk that was made from a replay, how its run differs from the recorded one.
    #[serde(skip)]
    pub replay_notes: Vec<String>,
}

/// A simulation run (a scenario and a seed) that the steps of a talk display.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Run {
    /// The name by which the talk's steps refer to this run.
    pub name: String,
    /// The scenario to run.
    pub scenario: ScenarioRef,
    /// Setting overrides in `--set` syntax: `api.db.pool = 40`. They are applied to `scenario` when
    /// the talk file is read.
    #[serde(default)]
    pub with: Option<String>,
    pub seed: u64,
    /// The heading shown above each step of the talk that displays this run, such as `Case 2: n1
    /// crashes and restarts`.
    #[serde(default)]
    pub title: String,
    /// Recorded user commands with their times in microseconds, if the talk was generated from an
    /// existing run.
    #[serde(skip)]
    pub commands: Vec<TimedCommand>,
}

/// One step of a talk. It starts at a given time in its run, optionally asks a question and applies
/// commands, then runs until its end time.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[serde(rename = "Beat")]
pub struct TalkStep {
    /// The step's name, unique within the talk.
    pub name: String,
    /// Name of the run that the step shows.
    pub run: String,
    /// The simulated time in the run at which the step starts.
    pub at: Span,
    /// A question for the audience, asked before the run continues.
    #[serde(default)]
    #[serde(alias = "asks")]
    pub poll: Option<Question>,
    /// Commands to apply to the run at the step's start time. That is a simulated time, so the
    /// result does not depend on when the speaker presses a key.
    #[serde(default)]
    #[serde(alias = "does")]
    pub actions: Vec<RunCommand>,
    /// The caption shown while the run plays, which tells the audience what to watch. If the step
    /// has a question, the question is shown instead.
    #[serde(default)]
    pub meanwhile: String,
    /// The simulated time at which the step ends and the run pauses. Defaults to the step's start
    /// time.
    #[serde(default)]
    pub until: Option<Span>,
    /// Whether the step shows the run as a cluster diagram or a sequence diagram.
    #[serde(default)]
    pub view: View,
    /// Earlier steps of the talk whose outcomes are shown together for comparison, as (step name,
    /// label) pairs. If the list is not empty, this step shows the comparison instead of a run.
    #[serde(default)]
    pub compares: Vec<(String, String)>,
    /// Alternative versions of the run, with other settings or commands, that play side by side
    /// with it during this step.
    #[serde(default)]
    pub beside: Vec<Variant>,
    /// Caption shown at the end of the step, in one or two sentences.
    #[serde(alias = "says")]
    pub caption: String,
    /// The status headline that the run must display at the end of the step, such as `NO LEADER`.
    /// Case is ignored. If it is empty, any headline will do.
    #[serde(default)]
    #[serde(alias = "shows")]
    pub verdict: String,
    /// Speaker notes. A rehearsal reports steps that have none.
    #[serde(default)]
    pub notes: String,
    /// Planned speaking time for the step.
    #[serde(alias = "takes")]
    pub duration: Span,
}

/// An alternative run that a talk step shows side by side with its main run. It has the same seed
/// and the same earlier commands, but different settings or different commands in that step.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct Variant {
    /// The label shown above this variant when the runs play side by side.
    pub name: String,
    /// Changed settings in `--set` syntax, which apply from the start of the run.
    #[serde(default)]
    pub with: Option<String>,
    /// Commands that this variant of the run applies in place of the talk step's commands.
    #[serde(default)]
    #[serde(alias = "does")]
    pub actions: Option<Vec<RunCommand>>,
    /// The status headline, such as `NO LEADER`, that this variant of the run must display at the
    /// end of the step.
    #[serde(default)]
    #[serde(alias = "shows")]
    pub verdict: String,
}

/// How a run is displayed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum View {
    /// The cluster at the current time.
    #[default]
    Cluster,
    /// A sequence diagram, with time running downwards.
    SpaceTime,
}

/// A multiple-choice question for the audience.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Question {
    pub question: String,
    /// Two to four answer options, of which exactly one is right.
    pub answers: Vec<Answer>,
}

/// One answer to a multiple-choice question.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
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

    pub(crate) const fn is_right(&self) -> bool {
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
    pub fn right(&self) -> Option<usize> {
        self.answers.iter().position(Answer::is_right)
    }
}

impl Run {
    pub fn scenario(&self) -> &Scenario {
        self.scenario.scenario()
    }

    /// Applies setting overrides to the run's scenario. Errors are reported at the run's `with`
    /// field.
    fn apply_overrides(&mut self, settings: &str) -> Result<(), Problem> {
        crate::lessons::directive::check_not_reserved(settings)
            .map_err(|why| Problem::at(&[Field("with")], why, "settings such as `nodes = 5`"))?;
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

    /// Looks up the run's scenario if it is given by name, validates it, and applies the setting
    /// overrides in `with`.
    fn resolve(&mut self) -> Result<(), Problem> {
        let path = [Field("scenario"), Item(0)];
        self.scenario.put_in_place(&path)?;
        // Validate the scenario, and report errors under the path `scenario`. The path omits
        // `Item(0)`, because a file writes the scenario's fields directly inside `Inline(…)`.
        self.scenario().check().map_err(|problem| problem.under(&path[..1]))?;
        if let Some(settings) = self.with.clone() {
            self.apply_overrides(&settings)?;
        }
        Ok(())
    }
}

impl Talk {
    /// Returns the incident from which the talk was generated, if any.
    pub(crate) fn source_incident(&self) -> Option<&'static crate::incidents::Incident> {
        match self.runs.first()?.scenario {
            ScenarioRef::Incident(incident) => Some(incident),
            _ => None,
        }
    }

    /// Finds a run by its name.
    pub fn run(&self, name: &str) -> Option<&Run> {
        self.runs.iter().find(|run| run.name == name)
    }

    /// Returns a copy of the talk in which `variant` replaces the main run of the step at
    /// `index`. The variant's settings and commands are applied, and all later steps are removed.
    pub(crate) fn with_variant(&self, index: usize, variant: &Variant) -> Result<Talk, Problem> {
        let mut talk = self.clone();
        talk.steps.truncate(index + 1);

        let step = &mut talk.steps[index];
        if let Some(commands) = &variant.actions {
            step.actions.clone_from(commands);
        }
        if let Some(settings) = &variant.with
            && let Some(run) = talk.runs.iter_mut().find(|run| run.name == step.run)
        {
            run.apply_overrides(settings)?;
        }
        Ok(talk)
    }

    /// Returns the total planned speaking time.
    pub fn duration(&self) -> Span {
        Span(self.steps.iter().map(|step| step.duration.0).sum())
    }
}

/// Parses and validates a talk file.
///
/// # Errors
/// Fails if the text is malformed or invalid. The report gives the file, line, column, offending
/// text and what was expected.
pub fn read_talk(name: &str, text: &str) -> Result<Talk, Report> {
    revisions::read_current_or_former(text, |text| read_as_written(name, text))
}

/// Parses and validates the text as it is, without trying to read it as an earlier release did.
fn read_as_written(name: &str, text: &str) -> Result<Talk, Report> {
    if deck::is_deck(text) {
        return deck::read(name, text);
    }
    let mut talk: Talk = read_ron(name, text)?;
    // A talk of slides that a program has serialised carries its source in a run's `with` field,
    // which the checks below would reject. Accept it if it is exactly what that source generates.
    if deck::is_serialised(&talk) {
        return Ok(talk);
    }

    for (index, run) in talk.runs.iter_mut().enumerate() {
        let path = [Field("runs"), Item(index)];
        run.resolve().map_err(|problem| problem.under(&path).report(name, text))?;
    }
    validate::check_talk(&talk).map_err(|problem| problem.report(name, text))?;
    Ok(talk)
}
