//! A *deck* is a talk of slides, each with one sentence, one picture and one highlight.
//!
//! A deck comes from a talk file of version 2, a lesson or a script. The first two are played by
//! the lesson player, with one slide for each `Beat` (page) of the lesson. A script has one slide
//! for each `Segment` (action) of its run.
//!
//! The talk pauses at a *stop*. Every slide has one after its run has played. A slide with a
//! question has another before the run plays.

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
pub(crate) use self::lint::RehearsalProblem;
pub(super) use self::serialised::is_serialised;
use super::{Talk, TalkPosition};
use crate::lab::Session;
use crate::lessons::LessonProgress;
use crate::lessons::course::format::{Member, View};
use crate::lessons::course::markup::Phrase;
use crate::lessons::course::picture::Picture;
use crate::lessons::course::player::Player;
use crate::lessons::course::script::{ScriptRun, Segment};
use crate::lessons::course::{self, CourseLesson};
use crate::lessons::directive::{self, Payload};
use crate::lessons::meter::Meter;

/// The headline above an open question, unless the previous slide's headline stays on screen.
const PREDICT: &str = "PREDICT";

/// The texts of one slide, with their markup.
#[derive(Clone, Debug, Default)]
struct Slide {
    name: String,
    /// A word or two, such as `CRASH`.
    headline: String,
    /// The slide's sentence.
    caption: String,
    question: Option<String>,
    answers: Vec<SlideAnswer>,
    /// The index of the slide's beat or segment.
    index: usize,
    /// Whether the slide keeps the picture of the previous one.
    continues: bool,
    /// Background that the audience needs to answer the question.
    context: String,
    /// Whether a script's slide shows a fault or a failure, which sets the style of its headline.
    stage: Option<ChainStage>,
}

#[derive(Clone, Debug)]
struct SlideAnswer {
    text: String,
    is_right: bool,
}

/// What simulates the runs of a deck.
#[derive(Debug)]
enum Source {
    Lesson(Box<Player>),
    Script(Box<ScriptRun>, Vec<Segment>),
}

/// The slides of a talk, and the simulation that produces their pictures.
#[derive(Debug)]
pub(crate) struct Deck {
    slides: Vec<Slide>,
    source: Source,
    /// Whether its slides were written as slides, and not made from a lesson or a script.
    pub is_authored: bool,
    /// How to solve the talk's homework. It may be empty.
    pub solution: String,
}

/// The end of the chain from fault to error to failure that a slide is about.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ChainStage {
    Fault,
    Failure,
}

/// What the audience sees at one stop.
#[derive(Clone, Debug)]
pub(crate) struct RenderedSlide {
    /// Whether the slide shows a fault or a failure, which sets the style of its headline.
    pub stage: Option<ChainStage>,
    /// The title of the scenario, if the previous slide showed another run.
    pub new_run: Option<String>,
    /// Whether the next slide asks about the same run. If so, this slide leaves room below its
    /// picture.
    pub stays_for_question: bool,
    pub headline: String,
    pub caption: Phrase,
    pub question: Option<Phrase>,
    /// The animation that leads to the stop. Never empty.
    pub frames: Vec<Picture>,
    /// The nodes, messages and other items that the picture draws.
    pub cast: Vec<Member>,
    pub session: Session,
    /// The runs that are shown side by side, with their titles. The first is `session`.
    pub runs: Vec<(String, Session)>,
}

impl RenderedSlide {
    /// Returns the last frame, which stays on screen during the pause.
    pub fn picture(&self) -> &Picture {
        &self.frames[self.frames.len() - 1]
    }

    fn with_texts(mut self, headline: &str, caption: &str) -> RenderedSlide {
        headline.clone_into(&mut self.headline);
        self.caption = Phrase::of(caption, self.picture());
        self
    }
}

impl Deck {
    fn of_lesson(lesson: CourseLesson, slides: Vec<Slide>) -> Deck {
        let player = Player::resume(Arc::new(lesson), LessonProgress::default());
        Deck {
            slides,
            source: Source::Lesson(Box::new(player)),
            is_authored: false,
            solution: String::new(),
        }
    }

    pub fn course_lesson(&self) -> Option<&CourseLesson> {
        let Source::Lesson(player) = &self.source else { return None };
        Some(&player.lesson)
    }

    /// Simulates the runs up to a stop ahead of `show`, and reports progress to `meter`. If the
    /// meter cancels the simulation, returns `false` and leaves the deck unchanged.
    pub fn reach(&mut self, stop: TalkPosition, meter: &Meter) -> bool {
        let Source::Lesson(player) = &mut self.source else { return true };
        let mut ahead = player.clone();
        ahead.meter = meter.clone();
        ahead.solved_turn(self.slides[stop.step_index].index);
        if !meter.commit() {
            return false;
        }
        // Detach the meter, so that it cannot cancel a later simulation. Only this method works on
        // a copy that it can discard.
        ahead.meter = Meter::default();
        *player = ahead;
        true
    }

    /// Returns what the audience sees at a stop. Plays the deck up to it, unless that is already
    /// done.
    pub fn show(&mut self, stop: TalkPosition) -> RenderedSlide {
        let slide = &self.slides[stop.step_index];
        match &mut self.source {
            Source::Lesson(player) => show_lesson_slide(player, &self.slides, stop),
            Source::Script(run, segments) => {
                let (frames, session) = run.frames(&segments[slide.index]);
                RenderedSlide {
                    stage: slide.stage,
                    new_run: None,
                    stays_for_question: false,
                    headline: slide.headline.clone(),
                    caption: Phrase::literal(&slide.caption),
                    question: None,
                    frames,
                    cast: Vec::new(),
                    session,
                    runs: Vec::new(),
                }
            }
        }
    }

    /// Returns what a reader without the slides must know to answer a slide's question.
    #[cfg(feature = "terminal")]
    pub fn context(&mut self, index: usize) -> String {
        // A question that was made from a lesson already describes its picture.
        if !self.is_authored {
            return String::new();
        }
        let shown = self.show(TalkPosition::step_start(index));
        let picture = shown.picture();
        let context = &self.slides[index].context;
        if !context.is_empty() {
            return Phrase::of(context, picture).plain();
        }
        let title = run_title(picture, &shown.session);
        if title.is_empty() {
            picture.describe()
        } else {
            format!("{title}. {}", picture.describe())
        }
    }
}

/// What the audience sees with an open question. The slide's own headline and caption would give
/// the answer away.
enum Backdrop<'a> {
    /// All of the previous slide, because the question's own picture is still empty.
    PreviousSlide,
    /// The headline and the caption of the previous slide, whose picture the question continues.
    PreviousTexts(&'a Slide),
    /// The question's own background text.
    Context,
}

impl<'a> Backdrop<'a> {
    /// Chooses for the slide at `index`, which has been played up to its question as `shown`.
    fn choose(slides: &'a [Slide], index: usize, shown: &RenderedSlide) -> Backdrop<'a> {
        let Some(previous) = slides[..index].last() else { return Backdrop::Context };
        // A slide about another run cannot lead up to the question.
        if shown.new_run.is_some() {
            return Backdrop::Context;
        }
        // A question that highlights something in the picture needs no slide to lead up to it.
        if shown.question.as_ref().is_some_and(|question| !question.pointers.is_empty()) {
            return Backdrop::Context;
        }

        if slides[index].continues {
            Backdrop::PreviousTexts(previous)
        } else if is_empty_diagram(shown.picture()) {
            Backdrop::PreviousSlide
        } else {
            Backdrop::Context
        }
    }
}

/// Renders a stop of a deck that the lesson player plays.
fn show_lesson_slide(player: &mut Player, slides: &[Slide], stop: TalkPosition) -> RenderedSlide {
    let slide = &slides[stop.step_index];
    let shown = play_beat(player, slides, stop);
    let is_asking = stop.is_step_start();
    if !is_asking {
        return shown;
    }

    match Backdrop::choose(slides, stop.step_index, &shown) {
        Backdrop::PreviousSlide => {
            let previous =
                show_lesson_slide(player, slides, TalkPosition::step_end(stop.step_index - 1));
            RenderedSlide {
                new_run: None,
                question: shown.question,
                frames: vec![previous.picture().clone()],
                session: shown.session,
                runs: shown.runs,
                ..previous
            }
        }
        Backdrop::PreviousTexts(previous) => {
            shown.with_texts(&previous.headline, &previous.caption)
        }
        Backdrop::Context => {
            let headline = if slide.headline.is_empty() { "" } else { PREDICT };
            shown.with_texts(headline, &slide.context)
        }
    }
}

/// Plays a slide's beat, and combines the pictures with the slide's own texts.
fn play_beat(player: &mut Player, slides: &[Slide], stop: TalkPosition) -> RenderedSlide {
    let slide = &slides[stop.step_index];
    let lesson = Arc::clone(&player.lesson);
    // A turn is a played beat. Its `subject` is the picture that the beat's question is about.
    let turn = player.solved_turn(slide.index);
    let question_picture = &turn.subject;
    let is_asking = stop.is_step_start();
    let session = turn.session(is_asking).clone();

    let is_new_run = slides[..stop.step_index]
        .last()
        .is_some_and(|previous| changes_run(&lesson, previous, slide));
    let stays_for_question = slides
        .get(stop.step_index + 1)
        .is_some_and(|next| next.question.is_some() && !changes_run(&lesson, slide, next));
    RenderedSlide {
        stage: slide.stage,
        new_run: is_new_run.then(|| run_title(turn.picture(), &session)),
        stays_for_question,
        headline: slide.headline.clone(),
        caption: Phrase::of(&slide.caption, turn.picture()),
        question: slide.question.as_ref().map(|question| Phrase::of(question, question_picture)),
        frames: if is_asking { vec![question_picture.clone()] } else { turn.frames.clone() },
        cast: lesson.steps[turn.place.step].cast.clone(),
        session,
        runs: turn.sessions(is_asking),
    }
}

/// Returns whether a run begins after the slide `from`, up to and including the slide `to`.
fn changes_run(lesson: &CourseLesson, from: &Slide, to: &Slide) -> bool {
    let mut beats = lesson.beats().take(to.index + 1).skip(from.index + 1);
    beats.any(|(place, _)| lesson.starts_run(place))
}

/// Returns the scenario's title, or nothing for runs side by side, whose titles are in the picture.
fn run_title(picture: &Picture, session: &Session) -> String {
    if picture.scenes.len() > 1 { String::new() } else { session.scenario().title.clone() }
}

/// Returns whether a picture is a sequence diagram without any event to ask about.
fn is_empty_diagram(picture: &Picture) -> bool {
    picture.view == View::Sequence
        && picture.scenes.iter().all(|scene| scene.rows.as_ref().is_none_or(Vec::is_empty))
}

// The public `Talk` type cannot get a field for the slides. It holds their plain texts, and carries
// their source as a *directive*, a string with a reserved prefix, in the `with` field of its only
// run.
impl Talk {
    /// Like `deck`, but without the cost of playing a script, for which it returns `None`.
    pub(crate) fn lesson_deck(&self) -> Option<Deck> {
        let carried = self.runs.first()?.with.as_deref()?;
        let is_script = directive::decode(carried).is_some();
        if is_script { None } else { self.deck() }
    }

    /// Returns the slides that this talk carries, unless its steps have been changed since.
    pub(crate) fn deck(&self) -> Option<Deck> {
        let run = self.runs.first()?;
        let carried = run.with.as_deref()?;
        let deck = if let Some(source) = Payload::Talk.decode(carried) {
            let (_, deck) = file::parse(&self.title, source).ok()?;
            deck
        } else if let Some(source) = Payload::Lesson.decode(carried) {
            from_lesson::deck(course::read(&self.title, source).ok()?)
        } else if directive::decode(carried).is_some() {
            from_script::deck(run.scenario(), run.seed)
        } else {
            return None;
        };

        // The fields of `Talk` are public, so a caller may have edited its steps. Use the slides
        // only if they still match.
        let slide_names = deck.slides.iter().map(|slide| &slide.name);
        let step_names = self.steps.iter().map(|step| &step.name);
        slide_names.eq(step_names).then_some(deck)
    }
}
