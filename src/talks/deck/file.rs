//! The talk file of version 2. `docs/writing-talks.md` describes it for authors.

use std::collections::BTreeMap;

use serde::Deserialize;

use super::{Deck, Slide};
use crate::faults::FaultSpec;
use crate::lab::parse::source_map::{
    self,
    Step::{Field, Item},
};
use crate::lab::scenario::validate::require;
use crate::lab::{Problem, Report, read_ron};
use crate::lessons::course::format::{Beat, Choice, Member, Step, Variant, View, first_seed};
use crate::lessons::course::{CourseLesson, markup};
use crate::lessons::format::ScenarioRef;
use crate::sim::Span;
use crate::sim::script::directive::Payload;
use crate::talks::format::Homework;
use crate::talks::from_replay_or_lesson::{caption_step, single_run};
use crate::talks::{Answer, Question, Run, Talk, TalkStep, validate};

const VERSION: u32 = 2;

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
    slides: Vec<Written>,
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

#[derive(Deserialize)]
#[serde(rename = "Slide", deny_unknown_fields)]
struct Written {
    name: String,
    #[serde(default)]
    setup: Option<Vec<String>>,
    #[serde(default)]
    scenario: Option<ScenarioRef>,
    #[serde(default)]
    with: String,
    #[serde(default)]
    seed: Option<u64>,
    #[serde(default)]
    runs: Vec<Variant>,
    #[serde(default)]
    cast: Option<Vec<Member>>,
    #[serde(default)]
    names: Option<BTreeMap<String, String>>,
    #[serde(default)]
    view: Option<View>,
    #[serde(default)]
    seats: Option<Vec<String>>,
    #[serde(default)]
    chain: Vec<(String, String)>,
    /// What the poll takes for granted.
    #[serde(default)]
    context: String,
    #[serde(default)]
    poll: Option<Question>,
    #[serde(default)]
    play: Vec<String>,
    #[serde(default)]
    headline: String,
    caption: String,
    #[serde(default)]
    notes: String,
    duration: Span,
}

/// Version 1 has neither of these fields.
pub(in crate::talks) fn is_deck(text: &str) -> bool {
    ["version", "slides"].iter().any(|it| source_map::locate_field(text, it).is_some())
}

impl Written {
    fn slide(&self, index: usize, continues: bool) -> Slide {
        let answers = self.poll.iter().flat_map(|it| &it.answers);
        Slide {
            name: self.name.clone(),
            headline: self.headline.to_uppercase(),
            caption: self.caption.clone(),
            question: self.poll.as_ref().map(|it| it.question.clone()),
            answers: answers
                .map(|it| (it.text().to_owned(), it.misconception().is_none()))
                .collect(),
            index,
            continues,
            context: self.context.clone(),
            stage: None,
        }
    }

    /// Returns the step that this slide begins, if it changes the run or how it is drawn.
    fn step(&self, before: Option<&Step>) -> Option<Step> {
        let kept = before.filter(|_| self.cast.is_none());
        let step = Step {
            setup: self.setup.clone(),
            scenario: self.scenario.clone(),
            with: self.with.clone(),
            seed: self.seed,
            runs: self.runs.clone(),
            chain: self.chain.clone(),
            ..Step::default()
        };
        let is_same = kept.is_some()
            && step == Step::default()
            && self.view.is_none()
            && self.names.is_none()
            && self.seats.is_none();
        (!is_same).then(|| Step {
            cast: self.cast.as_ref().or(kept.map(|it| &it.cast)).cloned().unwrap_or_default(),
            names: self.names.as_ref().or(kept.map(|it| &it.names)).cloned().unwrap_or_default(),
            seats: self.seats.as_ref().or(kept.map(|it| &it.seats)).cloned().unwrap_or_default(),
            view: self.view.or(kept.map(|it| it.view)).unwrap_or_default(),
            ..step
        })
    }

    fn beat(&self) -> Beat {
        let play = self.play.clone();
        let Some(poll) = &self.poll else { return Beat::Say { text: self.caption.clone(), play } };
        let choice = |answer: &Answer| match answer.clone() {
            Answer::Right(text, why) => Choice::Right(text, why),
            Answer::Wrong(text, why) => Choice::Wrong(text, why),
        };
        Beat::Ask {
            name: self.name.clone(),
            intro: String::new(),
            text: poll.question.clone(),
            options: poll.answers.iter().map(choice).collect(),
            play,
        }
    }

    fn released(&self) -> TalkStep {
        let answer = |answer: &Answer| match answer.clone() {
            Answer::Right(text, why) => Answer::Right(markup::plain(&text), why),
            Answer::Wrong(text, why) => Answer::Wrong(markup::plain(&text), why),
        };
        let asks = self.poll.as_ref().map(|it| Question {
            question: markup::plain(&it.question),
            answers: it.answers.iter().map(answer).collect(),
        });
        TalkStep {
            asks,
            notes: self.notes.clone(),
            takes: self.duration,
            shows: self.headline.clone(),
            ..caption_step(&self.name, Span::ZERO, &markup::plain(&self.caption))
        }
    }
}

/// Moves a problem from a step of the lesson, or of the released talk, to its slide.
pub(super) fn at_slide(mut problem: Problem, lesson: &CourseLesson) -> Problem {
    let first = |step: usize| lesson.steps[..step].iter().map(|it| it.beats.len()).sum::<usize>();
    let (slide, inside) = match &problem.path[..] {
        [Field("steps"), Item(step), Field("beats"), Item(beat), inside @ ..] => {
            (first(*step) + beat, inside)
        }
        [Field("steps"), Item(step), inside @ ..] => (first(*step), inside),
        [Field("beats"), Item(slide), inside @ ..] => (*slide, inside),
        [Field("steps" | "beats")] => return Problem { path: vec![Field("slides")], ..problem },
        _ => return problem,
    };
    let inside = if inside == [Field("shows")] { &[Field("headline")] } else { inside };
    problem.path = [&[Field("slides"), Item(slide)], inside].concat();
    problem
}

pub(super) fn parse(name: &str, text: &str) -> Result<(Talk, Deck), Report> {
    let file: File = read_ron(name, text)?;
    let (mut steps, mut slides) = (Vec::<Step>::new(), Vec::new());
    for (index, it) in file.slides.iter().enumerate() {
        let step = it.step(steps.last());
        slides.push(it.slide(index, step.is_none()));
        steps.extend(step);
        steps.last_mut().expect("the first slide begins one").beats.push(it.beat());
    }
    let File { title, goal, scenario, seed, faults, sources, .. } = file;
    let mut lesson = CourseLesson {
        version: 3,
        title,
        question: None,
        goal,
        puzzle: None,
        exercises: Vec::new(),
        moments: Vec::new(),
        minutes: 0,
        sources,
        scenario,
        seed,
        faults,
        steps,
        takeaway: None,
        incident: None,
        next: None,
    };
    let run =
        Run { with: Some(Payload::Talk.wrap(text)), ..single_run(lesson.scenario.clone(), seed) };
    let mut talk = Talk {
        title: lesson.title.clone(),
        goal: lesson.goal.clone(),
        words: file.terms,
        runs: vec![run],
        beats: file.slides.iter().map(Written::released).collect(),
        homework: file.homework,
        discussion: file.discussion,
        sources: lesson.sources.clone(),
    };
    let version = format!("version {} is not one that this program reads", file.version);
    let checked = require(
        file.version == VERSION,
        &[Field("version")],
        version,
        format!("{VERSION}, or no `version` for a talk with `runs` and `steps`"),
    )
    .and_then(|()| talk.runs[0].scenario.put_in_place(&[Field("scenario"), Item(0)]))
    .and_then(|()| talk.runs[0].scenario().check().map_err(|it| it.under(&[Field("scenario")])))
    .and_then(|()| validate::first_problem(&talk).map_or(Ok(()), Err))
    .and_then(|()| {
        require(
            talk.homework.is_some() || file.solution.is_empty(),
            &[Field("solution")],
            "there is nothing to solve",
            "a `homework` too",
        )
    })
    .and_then(|()| lesson.prepare());
    checked.map_err(|problem| at_slide(problem, &lesson).report(name, text))?;
    Ok((talk, Deck { solution: file.solution, ..Deck::of_lesson(lesson, slides, true) }))
}

pub(in crate::talks) fn read(name: &str, text: &str) -> Result<Talk, Report> {
    let (mut talk, mut deck) = parse(name, text)?;
    // Notes and handouts have no picture to take a value from.
    for (index, step) in talk.beats.iter_mut().enumerate() {
        let slide = &deck.slides[index];
        if slide.question.iter().chain([&slide.caption]).any(|it| it.contains('{')) {
            let shown = deck.show(crate::talks::TalkPosition::stands(index));
            step.says = shown.sentence.plain();
            step.asks
                .iter_mut()
                .zip(shown.question)
                .for_each(|(asks, it)| asks.question = it.plain());
        }
    }
    Ok(talk)
}
