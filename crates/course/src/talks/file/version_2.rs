//! Reads a talk file of version 2. `docs/writing-talks.md` describes the format for authors.
//!
//! Each of its slides has a cast, which the lesson player simulates and draws. So the file also
//! becomes a lesson, with one *beat* (a sentence or a question) for each slide. A slide that
//! changes the run or its picture begins a new lesson *step*, and any other slide joins the
//! previous one.

use std::collections::BTreeMap;
use std::sync::Arc;

use faultlab_lab::incidents::scenario_reference::ScenarioRef;
use faultlab_lab::parse::source_map::Step::{Field, Item};
use faultlab_lab::scenario::validate::require;
use faultlab_lab::{Homework, Problem, Report, read_ron};
use faultlab_protocols::faults::FaultSpec;
use faultlab_sim::Span;
use serde::Deserialize;

use crate::lessons::course::format::{Beat, Choice, Member, Step, Variant, View, first_seed};
use crate::lessons::course::{Lesson, markup};
use crate::talks::cast::{CastFigure, CastSource};
use crate::talks::{Answer, Figure, Question, Slide, Talk, TalkPosition, validate};

/// The version of the talk file format that this module reads.
const VERSION: u32 = 2;
/// The version of the lesson format into which a talk file is converted.
const LESSON_VERSION: u32 = 3;

/// A talk file as it is written.
#[derive(Deserialize)]
#[serde(rename = "Talk", deny_unknown_fields)]
struct File {
    version: u32,
    title: String,
    goal: String,
    #[serde(default)]
    terms: Vec<(String, String)>,
    scenario: ScenarioRef,
    #[serde(default = "first_seed")]
    seed: u64,
    #[serde(default)]
    faults: BTreeMap<String, FaultSpec>,
    slides: Vec<FileSlide>,
    #[serde(default)]
    homework: Option<Homework>,
    /// How to solve the homework, for the answer sheet.
    #[serde(default)]
    solution: String,
    #[serde(default)]
    discussion: Vec<String>,
    #[serde(default)]
    sources: Vec<String>,
}

/// A slide as it is written in the file. The fields from `setup` to `chain` are those of a lesson
/// `Step`.
#[derive(Deserialize)]
#[serde(rename = "Slide", deny_unknown_fields)]
struct FileSlide {
    name: String,
    /// Starts new runs with these script lines. If absent, the previous runs continue.
    #[serde(default)]
    setup: Option<Vec<String>>,
    #[serde(default)]
    scenario: Option<ScenarioRef>,
    /// Setting overrides for the scenario.
    #[serde(default)]
    with: String,
    #[serde(default)]
    seed: Option<u64>,
    /// Runs to show side by side.
    #[serde(default)]
    runs: Vec<Variant>,
    /// The nodes, messages and other items that the picture draws.
    #[serde(default)]
    cast: Option<Vec<Member>>,
    /// Display names for clients, nodes and properties.
    #[serde(default)]
    names: Option<BTreeMap<String, String>>,
    #[serde(default)]
    view: Option<View>,
    /// The arrangement of the picture's cards, one string for each row.
    #[serde(default)]
    seats: Option<Vec<String>>,
    /// Labels for the fault, the error and the failure, each with the condition for it.
    #[serde(default)]
    chain: Vec<(String, String)>,
    /// Background that the audience needs to answer the poll.
    #[serde(default)]
    context: String,
    #[serde(default)]
    poll: Option<Question>,
    /// The script lines that the slide plays, such as `crash n1`.
    #[serde(default)]
    play: Vec<String>,
    #[serde(default)]
    headline: String,
    caption: String,
    #[serde(default)]
    notes: String,
    duration: Span,
}

pub(super) fn read(name: &str, text: &str) -> Result<Talk, Report> {
    let file: File = read_ron(name, text)?;
    let mut talk = file.into_talk().map_err(|problem| problem.report(name, text))?;
    fill_placeholders(&mut talk);
    Ok(talk)
}

/// Fills in the `{values}` in the plain captions and questions. A placeholder gets its value from
/// the slide's picture, which notes and handouts do not have.
fn fill_placeholders(talk: &mut Talk) {
    let Some(mut player) = talk.cast_player() else { return };
    for (index, slide) in talk.slides.iter_mut().enumerate() {
        if !matches!(&slide.figure, Figure::Cast(figure) if figure.has_placeholder()) {
            continue;
        }

        let shown = player.show(TalkPosition::slide_end(index));
        slide.caption = shown.caption.plain();
        if let Some(poll) = &mut slide.poll
            && let Some(question) = shown.question
        {
            poll.question = question.plain();
        }
    }
}

impl File {
    fn into_talk(mut self) -> Result<Talk, Problem> {
        let message = format!("version {} is not one that this program reads", self.version);
        let expected = format!("{VERSION}, or no `version` for a talk with `runs` and `steps`");
        require(self.version == VERSION, &[Field("version")], message, expected)?;

        self.scenario.resolve(&[Field("scenario"), Item(0)])?;
        self.scenario.scenario().check().map_err(|problem| problem.under(&[Field("scenario")]))?;

        let mut steps: Vec<Step> = Vec::new();
        let mut slides = Vec::new();
        for (index, written) in self.slides.iter().enumerate() {
            let new_step = written.new_step(steps.last());
            slides.push(written.to_slide(index, new_step.is_none()));
            steps.extend(new_step);
            steps.last_mut().expect("the first slide begins one").beats.push(written.to_beat());
        }
        let mut lesson = self.to_lesson(steps);

        let talk = Talk {
            terms: self.terms,
            slides,
            homework: self.homework,
            solution: self.solution,
            discussion: self.discussion,
            sources: self.sources,
            ..Talk::new(self.title, self.goal)
        };
        validate::check_talk(&talk)?;
        require(
            talk.homework.is_some() || talk.solution.is_empty(),
            &[Field("solution")],
            "there is nothing to solve",
            "a `homework` too",
        )?;
        lesson.prepare().map_err(|problem| at_slide(problem, &lesson))?;
        Ok(Talk { casts: Some(CastSource::Slides(Arc::new(lesson))), ..talk })
    }

    fn to_lesson(&self, steps: Vec<Step>) -> Lesson {
        Lesson {
            version: LESSON_VERSION,
            title: self.title.clone(),
            question: None,
            goal: self.goal.clone(),
            puzzle: None,
            exercises: Vec::new(),
            moments: Vec::new(),
            minutes: 0,
            sources: self.sources.clone(),
            scenario: self.scenario.clone(),
            seed: self.seed,
            faults: self.faults.clone(),
            steps,
            takeaway: None,
            incident: None,
            next: None,
        }
    }
}

impl FileSlide {
    /// Returns the lesson step that this slide begins, if it changes the run or how it is drawn.
    fn new_step(&self, previous: Option<&Step>) -> Option<Step> {
        let mut step = Step {
            setup: self.setup.clone(),
            scenario: self.scenario.clone(),
            with: self.with.clone(),
            seed: self.seed,
            runs: self.runs.clone(),
            chain: self.chain.clone(),
            ..Step::default()
        };

        // A slide without a cast, which lists what to draw, inherits the previous slide's picture.
        if let Some(cast) = &self.cast {
            step.cast.clone_from(cast);
        } else if let Some(previous) = previous {
            let changes_picture =
                self.view.is_some() || self.names.is_some() || self.seats.is_some();
            // The slide changes neither the run nor the picture, so it joins the previous step.
            if step == Step::default() && !changes_picture {
                return None;
            }
            step.cast.clone_from(&previous.cast);
            step.names.clone_from(&previous.names);
            step.seats.clone_from(&previous.seats);
            step.view = previous.view;
        }

        Some(Step {
            // The slide's own fields override the inherited ones.
            names: self.names.clone().unwrap_or(step.names),
            seats: self.seats.clone().unwrap_or(step.seats),
            view: self.view.unwrap_or(step.view),
            ..step
        })
    }

    /// Makes the slide for the lesson's beat at `index`.
    fn to_slide(&self, index: usize, continues: bool) -> Slide {
        let figure = CastFigure {
            index,
            caption: self.caption.clone(),
            question: self.poll.as_ref().map(|poll| poll.question.clone()),
            answers: self.poll.as_ref().map_or_default(|poll| poll.answers.clone()),
            continues,
            context: self.context.clone(),
            stage: None,
        };
        Slide {
            name: self.name.clone(),
            headline: self.headline.clone(),
            caption: markup::plain(&self.caption),
            poll: self.poll.as_ref().map(without_markup),
            notes: self.notes.clone(),
            duration: self.duration,
            figure: Figure::Cast(figure),
        }
    }

    fn to_beat(&self) -> Beat {
        let play = self.play.clone();
        let Some(poll) = &self.poll else { return Beat::Say { text: self.caption.clone(), play } };
        let options = poll.answers.iter().cloned().map(|answer| match answer {
            Answer::Right(text, why) => Choice::Right(text, why),
            Answer::Wrong(text, why) => Choice::Wrong(text, why),
        });
        Beat::Ask {
            name: self.name.clone(),
            intro: String::new(),
            text: poll.question.clone(),
            options: options.collect(),
            play,
        }
    }
}

fn without_markup(poll: &Question) -> Question {
    let answers = poll.answers.iter().map(|answer| match answer {
        Answer::Right(text, why) => Answer::Right(markup::plain(text), why.clone()),
        Answer::Wrong(text, why) => Answer::Wrong(markup::plain(text), why.clone()),
    });
    Question { question: markup::plain(&poll.question), answers: answers.collect() }
}

/// Translates a problem's path from the generated lesson to the slides of the file.
pub(in crate::talks) fn at_slide(mut problem: Problem, lesson: &Lesson) -> Problem {
    let (slide, subpath) = match &problem.path[..] {
        [Field("steps"), Item(step), Field("beats"), Item(beat), subpath @ ..] => {
            (first_slide_of(lesson, *step) + beat, subpath)
        }
        [Field("steps"), Item(step), subpath @ ..] => (first_slide_of(lesson, *step), subpath),
        [Field("steps")] => return Problem { path: vec![Field("slides")], ..problem },
        _ => return problem,
    };
    problem.path = [&[Field("slides"), Item(slide)], subpath].concat();
    problem
}

fn first_slide_of(lesson: &Lesson, step_index: usize) -> usize {
    lesson.steps[..step_index].iter().map(|step| step.beats.len()).sum()
}
