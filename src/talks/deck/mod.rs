//! A *deck* is a talk of slides, each with one sentence, one picture and one highlight.
//!
//! A deck comes from a talk file of version 2, a lesson or a script. The first two are played by
//! the lesson player, with one slide for each *beat* (a sentence or a question) of the lesson. A
//! script has one slide for each *segment* (an action) of its run.
//!
//! A *stop* is a position at which the talk pauses. Every slide has one after its run has played,
//! and a slide with a question has another before that. The first kind is `Phase::Stands`, and the
//! second is `Phase::Begins`. A slide's *headline* is a word or two, such as `CRASH`, and its
//! *caption* is the sentence.
//!
//! The public `Talk` type cannot get a field for the slides. It holds their plain texts, and
//! carries their source as a *directive*, a string with a reserved prefix, in the `with` field of
//! its only run. `Talk::deck` rebuilds the slides from that.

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

/// The headline above an open question, unless the previous slide's headline stays on screen.
const PREDICT: &str = "PREDICT";

/// The texts of one slide, with their markup.
#[derive(Clone, Debug, Default)]
struct Slide {
    name: String,
    headline: String,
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
        ahead.solved_turn(self.slides[stop.beat].index);
        if meter.has_stopped() {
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
        let slide = &self.slides[stop.beat];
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
        let shown = self.show(TalkPosition::begins(index));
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

/// Renders a stop of a deck that the lesson player plays. At the end of a slide, that is just the
/// slide. At an open question, the headline and caption are replaced.
fn show_lesson_slide(player: &mut Player, slides: &[Slide], stop: TalkPosition) -> RenderedSlide {
    let slide = &slides[stop.beat];
    let mut shown = play_beat(player, slides, stop);
    if stop.phase != Phase::Begins {
        return shown;
    }

    // The question is still open, so the slide's own headline and caption must not appear. The
    // previous slide leads up to it instead, unless that showed another run. A question that
    // highlights something needs no sentence before it.
    let has_highlight =
        shown.question.as_ref().is_some_and(|question| !question.pointers.is_empty());
    let stands_alone = has_highlight || shown.new_run.is_some();
    let lead_in = if stands_alone { None } else { slides[..stop.beat].last() };

    // This slide's own picture is still empty, so ask the question over the previous slide.
    if lead_in.is_some() && is_empty_diagram(shown.picture()) && !slide.continues {
        let previous = show_lesson_slide(player, slides, TalkPosition::stands(stop.beat - 1));
        return RenderedSlide {
            new_run: None,
            question: shown.question,
            frames: vec![previous.picture().clone()],
            session: shown.session,
            runs: shown.runs,
            ..previous
        };
    }

    let (headline, sentence) = match lead_in {
        // The picture is the previous slide's, so keep that slide's texts too. Otherwise show the
        // question's background, under `PREDICT` if the slide uses a headline at all.
        Some(previous) if slide.continues => (previous.headline.as_str(), &previous.caption),
        _ if slide.headline.is_empty() => ("", &slide.context),
        _ => (PREDICT, &slide.context),
    };
    headline.clone_into(&mut shown.headline);
    shown.caption = Phrase::of(sentence, shown.picture());
    shown
}

/// Plays a slide's beat, and combines the pictures with the slide's own texts.
fn play_beat(player: &mut Player, slides: &[Slide], stop: TalkPosition) -> RenderedSlide {
    let slide = &slides[stop.beat];
    let lesson = Arc::clone(&player.lesson);
    // A turn is a played beat. Its `subject` is the picture that the beat's question is about.
    let turn = player.solved_turn(slide.index);
    let question_picture = &turn.subject;
    let is_asking = stop.phase == Phase::Begins;
    let session = turn.session(is_asking).clone();

    let is_new_run =
        slides[..stop.beat].last().is_some_and(|previous| changes_run(&lesson, previous, slide));
    let stays_for_question = slides
        .get(stop.beat + 1)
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
        let step_names = self.beats.iter().map(|step| &step.name);
        slide_names.eq(step_names).then_some(deck)
    }
}
