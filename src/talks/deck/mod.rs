//! A talk of slides, each with one sentence, one picture and one highlight.
//!
//! A deck comes from a talk file of version 2, a lesson or a script. The released `Talk` type has its
//! texts, and carries its source in the `with` of its only run.

mod file;
mod from_lesson;
mod from_script;
mod idle_lines;
mod lint;
mod names;
mod serialised;

use std::sync::Arc;

pub(super) use self::file::{is_deck, read};
pub(super) use self::from_lesson::of_lesson;
pub(crate) use self::from_script::of_script;
pub(crate) use self::idle_lines::IdleLine;
pub(crate) use self::lint::Surprise;
pub(super) use self::serialised::is_serialised;
use super::{Phase, Talk, TalkPosition};
use crate::lab::Session;
use crate::lessons::LessonProgress;
use crate::lessons::course::format::{Member, View};
use crate::lessons::course::markup::Phrase;
use crate::lessons::course::picture::Picture;
use crate::lessons::course::player::Player;
use crate::lessons::course::script::{ScriptRun, Segment};
use crate::lessons::course::{self, CourseLesson};
use crate::lessons::meter::Meter;
use crate::sim::script::directive::{self, Payload};

/// The headline of a question that no slide has led up to.
const PREDICT: &str = "PREDICT";

/// The texts of one slide, with their markup.
#[derive(Clone, Debug, Default)]
struct Slide {
    name: String,
    headline: String,
    caption: String,
    question: Option<String>,
    /// The text of each answer, and whether it is the right one.
    answers: Vec<(String, bool)>,
    /// The index of its beat or segment.
    index: usize,
    /// Whether it goes on with the picture of the slide before it.
    continues: bool,
    /// What its question takes for granted.
    context: String,
    /// The index of the stage, such as the fault, that it is about although it points at nothing.
    stage: Option<usize>,
}

#[derive(Debug)]
enum Source {
    Lesson(Box<Player>),
    Script(Box<ScriptRun>, Vec<Segment>),
}

#[derive(Debug)]
pub(crate) struct Deck {
    slides: Vec<Slide>,
    source: Source,
    /// Whether its slides were written as slides, and not made from a lesson or a script.
    pub is_authored: bool,
    /// How to solve the talk's homework. It may be empty.
    pub solution: String,
}

/// What the audience sees at one stop.
#[derive(Clone, Debug)]
pub(crate) struct Shown {
    /// See `Slide::stage`.
    pub stage: Option<usize>,
    /// The title of its scenario, if the slide before it showed another run.
    pub new_run: Option<String>,
    /// Whether the next slide asks about the same run.
    pub stays_for_question: bool,
    pub headline: String,
    pub sentence: Phrase,
    pub question: Option<Phrase>,
    /// The motion that leads to the stop. Never empty.
    pub frames: Vec<Picture>,
    pub cast: Vec<Member>,
    pub session: Session,
    /// The runs that it shows side by side, with their titles. The first is `session`.
    pub runs: Vec<(String, Session)>,
}

impl Shown {
    pub fn picture(&self) -> &Picture {
        &self.frames[self.frames.len() - 1]
    }
}

impl Deck {
    fn of_lesson(lesson: CourseLesson, slides: Vec<Slide>, is_authored: bool) -> Deck {
        Deck {
            slides,
            is_authored,
            solution: String::new(),
            source: Source::Lesson(Box::new(Player::resume(
                Arc::new(lesson),
                LessonProgress::default(),
            ))),
        }
    }

    pub fn course_lesson(&self) -> Option<&CourseLesson> {
        let Source::Lesson(player) = &self.source else { return None };
        Some(&player.lesson)
    }

    /// Computes the runs up to a stop. Returns `false`, and keeps none of them, if the meter stops that.
    pub fn reach(&mut self, stop: TalkPosition, meter: &Meter) -> bool {
        let Source::Lesson(player) = &mut self.source else { return true };
        let mut ahead = player.clone();
        ahead.meter = meter.clone();
        ahead.solved_turn(self.slides[stop.beat].index);
        if meter.has_stopped() {
            return false;
        }
        // Nothing else that the deck plays could be taken back.
        ahead.meter = Meter::default();
        *player = ahead;
        true
    }

    /// Plays the deck up to a stop, unless it has already got there.
    pub fn show(&mut self, stop: TalkPosition) -> Shown {
        let slide = &self.slides[stop.beat];
        let player = match &mut self.source {
            Source::Lesson(player) => player,
            Source::Script(run, segments) => {
                let (frames, session) = run.frames(&segments[slide.index]);
                let (headline, sentence) =
                    (slide.headline.clone(), Phrase::literal(&slide.caption));
                return Shown {
                    stage: slide.stage,
                    new_run: None,
                    stays_for_question: false,
                    headline,
                    sentence,
                    question: None,
                    frames,
                    cast: Vec::new(),
                    session,
                    runs: Vec::new(),
                };
            }
        };
        let (lesson, is_asking) = (player.lesson.clone(), stop.phase == Phase::Begins);
        let before = self.slides[..stop.beat].last();
        let turn = player.solved_turn(slide.index);
        let session = turn.session(is_asking).clone();
        let is_new = before.is_some_and(|it| begins_run(&lesson, it.index, slide.index));
        let mut shown = Shown {
            stage: slide.stage,
            new_run: is_new.then(|| run_title(turn.picture(), &session)),
            stays_for_question: self.slides.get(stop.beat + 1).is_some_and(|next| {
                next.question.is_some() && !begins_run(&lesson, slide.index, next.index)
            }),
            headline: slide.headline.clone(),
            sentence: Phrase::of(&slide.caption, turn.picture()),
            question: slide.question.as_ref().map(|it| Phrase::of(it, &turn.subject)),
            frames: turn.frames.clone(),
            cast: lesson.steps[turn.place.step].cast.clone(),
            session,
            runs: turn.sessions(is_asking),
        };
        if !is_asking {
            return shown;
        }
        // A question that points at something needs no sentence before it.
        let points = shown.question.as_ref().is_some_and(|it| !it.pointers.is_empty());
        let before = before.filter(|_| !points && !is_new);
        if before.is_some() && is_empty_diagram(&turn.subject) && !slide.continues {
            let earlier = self.show(TalkPosition::stands(stop.beat - 1));
            let (frames, Shown { question, session, runs, .. }) =
                (vec![earlier.picture().clone()], shown);
            return Shown { new_run: None, question, frames, session, runs, ..earlier };
        }
        let (headline, sentence) = match before.filter(|_| slide.continues) {
            Some(it) => (&*it.headline, &it.caption),
            None if slide.headline.is_empty() => ("", &slide.context),
            None => (PREDICT, &slide.context),
        };
        headline.clone_into(&mut shown.headline);
        shown.sentence = Phrase::of(sentence, &turn.subject);
        shown.frames = vec![turn.subject.clone()];
        shown
    }

    /// Returns what a reader without the slides must know to answer a slide's question.
    #[cfg(feature = "terminal")]
    pub fn context(&mut self, index: usize) -> String {
        // The question of a lesson's slide has its picture in words.
        if !self.is_authored {
            return String::new();
        }
        let shown = self.show(TalkPosition::begins(index));
        match &*self.slides[index].context {
            "" => {
                let title = run_title(shown.picture(), &shown.session);
                let title = if title.is_empty() { title } else { format!("{title}. ") };
                title + &shown.picture().describe()
            }
            own => Phrase::of(own, shown.picture()).plain(),
        }
    }
}

/// Returns whether a run begins after the beat `before`, up to and including `beat`.
fn begins_run(lesson: &CourseLesson, before: usize, beat: usize) -> bool {
    let mut places = lesson.beats().take(beat + 1).skip(before + 1).map(|it| it.0);
    places.any(|place| lesson.starts_run(place))
}

/// Runs that are side by side have their titles in the picture.
fn run_title(picture: &Picture, session: &Session) -> String {
    if picture.scenes.len() > 1 { String::new() } else { session.scenario().title.clone() }
}

/// Returns whether a picture is only lifelines, which give a question nothing to be about.
fn is_empty_diagram(picture: &Picture) -> bool {
    picture.view == View::Sequence
        && picture.scenes.iter().all(|it| it.rows.as_ref().is_none_or(Vec::is_empty))
}

impl Talk {
    /// Like `deck`, but without the cost of playing a script, for which it returns `None`.
    pub(crate) fn lesson_deck(&self) -> Option<Deck> {
        let carried = self.runs.first()?.with.as_deref()?;
        directive::unwrap(carried).is_none().then(|| self.deck())?
    }

    /// Returns the slides that this talk carries, unless its steps have been changed since.
    pub(crate) fn deck(&self) -> Option<Deck> {
        let run = self.runs.first()?;
        let carried = run.with.as_deref()?;
        let deck = if let Some(source) = Payload::Talk.unwrap(carried) {
            file::parse(&self.title, source).ok()?.1
        } else if let Some(source) = Payload::Lesson.unwrap(carried) {
            from_lesson::deck(course::read(&self.title, source).ok()?)
        } else {
            directive::unwrap(carried)?;
            from_script::deck(run.scenario(), run.seed)
        };
        deck.slides
            .iter()
            .map(|it| &it.name)
            .eq(self.beats.iter().map(|it| &it.name))
            .then_some(deck)
    }
}
