//! Reads a talk file of version 2. `docs/writing-talks.md` describes the format for authors.
//!
//! The file is a list of slides. It is converted into two forms:
//!
//! - A `CourseLesson`, so that the lesson player can simulate and draw it. Each slide becomes a
//!   *beat*: one sentence or question. A slide that changes the run or its picture begins a new
//!   lesson *step*, and any other slide joins the previous one.
//! - The public `Talk` type, which has the texts without markup, for notes and handouts.

use std::collections::BTreeMap;

use serde::Deserialize;

use super::{Deck, Slide, SlideAnswer};
use crate::faults::FaultSpec;
use crate::lab::Homework;
use crate::lab::parse::source_map::{
    self,
    Step::{Field, Item},
};
use crate::lab::scenario::validate::{Checked, require};
use crate::lab::{Problem, Report, read_ron};
use crate::lessons::course::format::{Beat, Choice, Member, Step, Variant, View, first_seed};
use crate::lessons::course::{CourseLesson, markup};
use crate::lessons::directive::Payload;
use crate::lessons::format::ScenarioRef;
use crate::sim::Span;
use crate::talks::from_replay_or_lesson::{caption_step, single_run};
use crate::talks::{Answer, Question, Run, Talk, TalkPosition, TalkStep, validate};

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

/// Returns whether the text is of version 2. A talk of version 1 has neither of these fields.
pub(in crate::talks) fn is_deck(text: &str) -> bool {
    ["version", "slides"].iter().any(|field| source_map::locate_field(text, field).is_some())
}

/// Parses and validates a file, and fills in the `{values}` in its captions and questions.
pub(in crate::talks) fn read(name: &str, text: &str) -> Result<Talk, Report> {
    let (mut talk, mut deck) = parse(name, text)?;
    // A placeholder gets its value from the slide's picture, which notes and handouts do not have.
    // So play each slide that has a placeholder, and store its filled-in texts.
    for (index, step) in talk.steps.iter_mut().enumerate() {
        let slide = &deck.slides[index];
        let has_placeholder = slide.caption.contains('{')
            || slide.question.as_ref().is_some_and(|question| question.contains('{'));
        if !has_placeholder {
            continue;
        }

        let shown = deck.show(TalkPosition::step_end(index));
        step.caption = shown.caption.plain();
        if let Some(poll) = &mut step.poll
            && let Some(question) = shown.question
        {
            poll.question = question.plain();
        }
    }
    Ok(talk)
}

/// Parses and validates a file, without playing its slides.
pub(super) fn parse(name: &str, text: &str) -> Result<(Talk, Deck), Report> {
    let file: File = read_ron(name, text)?;

    let mut steps: Vec<Step> = Vec::new();
    let mut slides = Vec::new();
    for (index, written) in file.slides.iter().enumerate() {
        let new_step = written.new_step(steps.last());
        slides.push(Slide { index, continues: new_step.is_none(), ..written.to_slide() });
        steps.extend(new_step);
        steps.last_mut().expect("the first slide begins one").beats.push(written.to_beat());
    }

    let mut lesson = file.to_lesson(steps);
    let mut talk = file.to_talk(text);
    file.resolve_and_check(&mut talk, &mut lesson)
        .map_err(|problem| at_slide(problem, &lesson).report(name, text))?;
    Ok((
        talk,
        Deck { solution: file.solution, is_authored: true, ..Deck::of_lesson(lesson, slides) },
    ))
}

impl File {
    fn to_lesson(&self, steps: Vec<Step>) -> CourseLesson {
        CourseLesson {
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

    /// Builds a talk that carries the file's `source`, from which `Talk::deck` rebuilds the slides.
    fn to_talk(&self, source: &str) -> Talk {
        let run = single_run(self.scenario.clone(), self.seed);
        Talk {
            title: self.title.clone(),
            goal: self.goal.clone(),
            terms: self.terms.clone(),
            runs: vec![Run { with: Some(Payload::Talk.encode(source)), ..run }],
            steps: self.slides.iter().map(FileSlide::to_talk_step).collect(),
            homework: self.homework.clone(),
            discussion: self.discussion.clone(),
            sources: self.sources.clone(),
            replay_notes: Vec::new(),
        }
    }

    /// Looks up the scenarios that the two forms of this file name, and validates both forms.
    fn resolve_and_check(&self, talk: &mut Talk, lesson: &mut CourseLesson) -> Checked {
        let message = format!("version {} is not one that this program reads", self.version);
        let expected = format!("{VERSION}, or no `version` for a talk with `runs` and `steps`");
        require(self.version == VERSION, &[Field("version")], message, expected)?;

        let run = &mut talk.runs[0];
        run.scenario.put_in_place(&[Field("scenario"), Item(0)])?;
        run.scenario().check().map_err(|problem| problem.under(&[Field("scenario")]))?;
        validate::check_talk(talk)?;

        require(
            self.homework.is_some() || self.solution.is_empty(),
            &[Field("solution")],
            "there is nothing to solve",
            "a `homework` too",
        )?;
        lesson.prepare()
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

    fn to_slide(&self) -> Slide {
        let answers = self.poll.iter().flat_map(|poll| &poll.answers).map(|answer| SlideAnswer {
            text: answer.text().to_owned(),
            is_right: answer.is_right(),
        });
        Slide {
            name: self.name.clone(),
            headline: self.headline.to_uppercase(),
            caption: self.caption.clone(),
            question: self.poll.as_ref().map(|poll| poll.question.clone()),
            answers: answers.collect(),
            context: self.context.clone(),
            ..Slide::default()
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

    fn to_talk_step(&self) -> TalkStep {
        TalkStep {
            poll: self.poll.as_ref().map(without_markup),
            notes: self.notes.clone(),
            duration: self.duration,
            verdict: self.headline.clone(),
            ..caption_step(&self.name, Span::ZERO, &markup::plain(&self.caption))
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

/// Translates a problem's path from the generated lesson or `Talk` to the slides of the file.
pub(super) fn at_slide(mut problem: Problem, lesson: &CourseLesson) -> Problem {
    let (slide, subpath) = match &problem.path[..] {
        [Field("steps"), Item(step), Field("beats"), Item(beat), subpath @ ..] => {
            (first_slide_of(lesson, *step) + beat, subpath)
        }
        [Field("steps"), Item(step), subpath @ ..] => (first_slide_of(lesson, *step), subpath),
        // The `beats` of a `Talk` are its steps, one for each slide.
        [Field("beats"), Item(slide), subpath @ ..] => (*slide, subpath),
        [Field("steps" | "beats")] => return Problem { path: vec![Field("slides")], ..problem },
        _ => return problem,
    };
    // A talk step's `shows` field comes from the slide's `headline`.
    let subpath = if subpath == [Field("shows")] { &[Field("headline")] } else { subpath };
    problem.path = [&[Field("slides"), Item(slide)], subpath].concat();
    problem
}

fn first_slide_of(lesson: &CourseLesson, step_index: usize) -> usize {
    lesson.steps[..step_index].iter().map(|step| step.beats.len()).sum()
}
