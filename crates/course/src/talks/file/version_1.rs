//! Reads a talk file of version 1, which lists runs, and steps that each play a part of one.
//!
//! Each step becomes a slide whose figure is an excerpt of its run.

use faultlab_lab::incidents::scenario_reference::ScenarioRef;
use faultlab_lab::parse::source_map::Step::{Field, Item};
use faultlab_lab::scenario::validate::require;
use faultlab_lab::{Homework, Problem, Report, RunCommand, read_ron};
use faultlab_sim::Span;
use serde::Deserialize;

use crate::talks::{Excerpt, Figure, Question, Run, Slide, Talk, Variant, View, validate};

#[derive(Deserialize)]
#[serde(rename = "Talk", deny_unknown_fields)]
struct File {
    title: String,
    goal: String,
    #[serde(default, alias = "words")]
    terms: Vec<(String, String)>,
    runs: Vec<FileRun>,
    #[serde(alias = "beats")]
    steps: Vec<FileStep>,
    #[serde(default)]
    homework: Option<Homework>,
    #[serde(default)]
    discussion: Vec<String>,
    #[serde(default)]
    sources: Vec<String>,
}

#[derive(Deserialize)]
#[serde(rename = "Run", deny_unknown_fields)]
struct FileRun {
    name: String,
    scenario: ScenarioRef,
    /// Settings in `--set` syntax: `api.db.pool = 40`.
    #[serde(default)]
    with: Option<String>,
    seed: u64,
    #[serde(default)]
    title: String,
}

#[derive(Deserialize)]
#[serde(rename = "Beat", deny_unknown_fields)]
struct FileStep {
    name: String,
    run: String,
    at: Span,
    #[serde(default, alias = "asks")]
    poll: Option<Question>,
    #[serde(default, alias = "does")]
    actions: Vec<RunCommand>,
    #[serde(default)]
    meanwhile: String,
    #[serde(default)]
    until: Option<Span>,
    #[serde(default)]
    view: View,
    #[serde(default)]
    compares: Vec<(String, String)>,
    #[serde(default)]
    beside: Vec<FileVariant>,
    #[serde(alias = "says")]
    caption: String,
    #[serde(default, alias = "shows")]
    verdict: String,
    #[serde(default)]
    notes: String,
    #[serde(alias = "takes")]
    duration: Span,
}

#[derive(Deserialize)]
#[serde(rename = "Variant", deny_unknown_fields)]
struct FileVariant {
    name: String,
    #[serde(default)]
    with: Option<String>,
    #[serde(default, alias = "does")]
    actions: Option<Vec<RunCommand>>,
    #[serde(default, alias = "shows")]
    verdict: String,
}

pub(super) fn read(name: &str, text: &str) -> Result<Talk, Report> {
    let file: File = read_ron(name, text)?;
    file.into_talk().map_err(|problem| in_file(problem).report(name, text))
}

/// Translates a problem's path from the fields of a `Talk` to those of the file.
fn in_file(mut problem: Problem) -> Problem {
    for step in &mut problem.path {
        match step {
            Field("slides") => *step = Field("steps"),
            Field("headline") => *step = Field("verdict"),
            _ => {}
        }
    }
    problem
}

impl File {
    fn into_talk(self) -> Result<Talk, Problem> {
        let mut talk = Talk {
            terms: self.terms,
            homework: self.homework,
            discussion: self.discussion,
            sources: self.sources,
            ..Talk::new(self.title, self.goal)
        };
        for (index, run) in self.runs.into_iter().enumerate() {
            let path = [Field("runs"), Item(index)];
            talk.runs.push(run.into_run().map_err(|problem| problem.under(&path))?);
        }
        for (index, step) in self.steps.into_iter().enumerate() {
            let path = [Field("steps"), Item(index)];
            talk.slides.push(step.into_slide().map_err(|problem| problem.under(&path))?);
        }
        validate::check_talk(&talk)?;
        Ok(talk)
    }
}

impl FileRun {
    fn into_run(mut self) -> Result<Run, Problem> {
        let path = [Field("scenario"), Item(0)];
        self.scenario.resolve(&path)?;
        // A file writes the scenario's fields directly inside `Inline(…)`, so omit `Item(0)`.
        self.scenario.scenario().check().map_err(|problem| problem.under(&path[..1]))?;

        let mut run =
            Run { name: self.name, title: self.title, ..Run::new(self.scenario, self.seed) };
        if let Some(settings) = &self.with {
            run.apply_overrides(settings)?;
        }
        Ok(run)
    }
}

impl FileStep {
    fn into_slide(self) -> Result<Slide, Problem> {
        let FileStep { run, at, until, actions, meanwhile, view, .. } = self;
        let excerpt = Excerpt { run, at, until, actions, meanwhile, view };
        let figure = if !self.beside.is_empty() {
            let message = "this step has both `beside` and `compares`";
            require(
                self.compares.is_empty(),
                &[Field("beside")],
                message,
                "a separate step for each",
            )?;
            Figure::SideBySide(
                excerpt,
                self.beside.into_iter().map(FileVariant::into_variant).collect(),
            )
        } else if !self.compares.is_empty() {
            Figure::Table(excerpt, self.compares)
        } else {
            Figure::Overview(excerpt)
        };
        Ok(Slide {
            name: self.name,
            headline: self.verdict,
            caption: self.caption,
            poll: self.poll,
            notes: self.notes,
            duration: self.duration,
            figure,
        })
    }
}

impl FileVariant {
    fn into_variant(self) -> Variant {
        Variant { name: self.name, with: self.with, actions: self.actions, headline: self.verdict }
    }
}
