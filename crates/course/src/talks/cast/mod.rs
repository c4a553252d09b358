//! Plays the *casts* of a talk: pictures of only the nodes and messages that a slide is about.
//!
//! The lesson player draws those of a talk file or a lesson, with one slide for each `Beat` (page).
//! A script has one slide for each `Segment` (action) of its run.
//!
//! The talk pauses at a *stop*. Every slide has one after its run has played. A slide with a
//! question has another before the run plays.

mod lint;
mod names;

use std::sync::Arc;

pub use self::lint::RehearsalProblem;
use faultlab_lab::incidents::{self, Incident};
use faultlab_lab::{Scenario, Session};

use super::{Answer, Figure, Talk, TalkPosition};
use crate::lessons::LessonProgress;
use crate::lessons::course::Lesson;
use crate::lessons::course::format::{Member, View};
use crate::lessons::course::markup::Phrase;
use crate::lessons::course::picture::Picture;
use crate::lessons::course::player::Player;
use crate::lessons::course::script::{ScriptRun, Segment};
use crate::lessons::meter::Meter;

/// The headline above an open question, unless the previous slide's headline stays on screen.
const PREDICT: &str = "PREDICT";

/// A slide's cast, and the slide's texts with the markup by which they point at it.
#[derive(Clone, Debug, Default)]
pub struct CastFigure {
    /// The index of the beat or the segment that draws it.
    pub(super) index: usize,
    pub(super) caption: String,
    pub(super) question: Option<String>,
    /// The answers of an author's poll, whose claims a rehearsal checks.
    pub(super) answers: Vec<Answer>,
    /// Whether the slide keeps the picture of the previous one.
    pub(super) continues: bool,
    /// Background that the audience needs to answer the question.
    pub(super) context: String,
    /// Whether a script's slide shows a fault or a failure, which sets the style of its headline.
    pub(super) stage: Option<ChainStage>,
}

impl CastFigure {
    pub(super) fn has_placeholder(&self) -> bool {
        self.caption.contains('{') || self.question.as_ref().is_some_and(|text| text.contains('{'))
    }
}

/// Where the casts of a talk come from.
#[derive(Clone, Debug)]
pub enum CastSource {
    /// The slides of a talk file, as a lesson.
    Slides(Arc<Lesson>),
    Lesson(Arc<Lesson>),
    Script {
        scenario: Box<Scenario>,
        seed: u64,
        segments: Arc<[Segment]>,
    },
}

impl CastSource {
    pub(super) fn incident(&self) -> Option<&'static Incident> {
        match self {
            CastSource::Slides(lesson) | CastSource::Lesson(lesson) => lesson.scenario.incident(),
            CastSource::Script { scenario, .. } => incidents::of(scenario),
        }
    }
}

/// What the player needs of one slide.
#[derive(Debug)]
struct CastSlide {
    name: String,
    headline: String,
    figure: CastFigure,
}

/// What simulates the runs.
#[derive(Debug)]
enum Source {
    Lesson(Box<Player>),
    Script(Box<ScriptRun>, Arc<[Segment]>),
}

/// The simulation that produces a talk's casts.
#[derive(Debug)]
pub struct CastPlayer {
    /// One for each slide of the talk.
    slides: Vec<CastSlide>,
    source: Source,
    /// Whether its slides were written as slides, and not made from a lesson or a script.
    pub is_authored: bool,
}

impl Talk {
    /// Starts a player for the talk's casts, if it has any.
    pub fn cast_player(&self) -> Option<CastPlayer> {
        let casts = self.casts.as_ref()?;
        let source = match casts {
            CastSource::Slides(lesson) | CastSource::Lesson(lesson) => {
                let player = Player::resume(Arc::clone(lesson), LessonProgress::default());
                Source::Lesson(Box::new(player))
            }
            CastSource::Script { scenario, seed, segments } => {
                Source::Script(Box::new(ScriptRun::new(scenario, *seed)), Arc::clone(segments))
            }
        };
        let slides = self.slides.iter().map(|slide| CastSlide {
            name: slide.name.clone(),
            headline: slide.headline.to_uppercase(),
            figure: match &slide.figure {
                Figure::Cast(figure) => figure.clone(),
                _ => CastFigure::default(),
            },
        });
        let is_authored = matches!(casts, CastSource::Slides(_));
        Some(CastPlayer { slides: slides.collect(), source, is_authored })
    }
}

/// The end of the chain from fault to error to failure that a slide is about.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ChainStage {
    Fault,
    Failure,
}

/// What the audience sees at one stop.
#[derive(Clone, Debug)]
pub struct RenderedCast {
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

impl RenderedCast {
    /// Returns the last frame, which stays on screen during the pause.
    pub fn picture(&self) -> &Picture {
        &self.frames[self.frames.len() - 1]
    }

    fn with_texts(mut self, headline: &str, caption: &str) -> RenderedCast {
        headline.clone_into(&mut self.headline);
        self.caption = Phrase::of(caption, self.picture());
        self
    }
}

impl CastPlayer {
    pub(crate) fn lesson(&self) -> Option<&Lesson> {
        let Source::Lesson(player) = &self.source else { return None };
        Some(&player.lesson)
    }

    /// Simulates the runs up to a stop ahead of `show`, and reports progress to `meter`. If the
    /// meter cancels the simulation, returns `false` and leaves the talk unchanged.
    pub fn reach(&mut self, stop: TalkPosition, meter: &Meter) -> bool {
        let Source::Lesson(player) = &mut self.source else { return true };
        let mut ahead = player.clone();
        ahead.meter = meter.clone();
        ahead.solved_turn(self.slides[stop.slide].figure.index);
        if !meter.commit() {
            return false;
        }
        // Detach the meter, so that it cannot cancel a later simulation. Only this method works on
        // a copy that it can discard.
        ahead.meter = Meter::default();
        *player = ahead;
        true
    }

    /// Returns what the audience sees at a stop. Plays the talk up to it, unless that is already
    /// done.
    pub fn show(&mut self, stop: TalkPosition) -> RenderedCast {
        let slide = &self.slides[stop.slide];
        match &mut self.source {
            Source::Lesson(player) => show_lesson_slide(player, &self.slides, stop),
            Source::Script(run, segments) => {
                let (frames, session) = run.frames(&segments[slide.figure.index]);
                RenderedCast {
                    stage: slide.figure.stage,
                    new_run: None,
                    stays_for_question: false,
                    headline: slide.headline.clone(),
                    caption: Phrase::literal(&slide.figure.caption),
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
    pub fn context(&mut self, index: usize) -> String {
        // A question that was made from a lesson already describes its picture.
        if !self.is_authored {
            return String::new();
        }
        let shown = self.show(TalkPosition::slide_start(index));
        let picture = shown.picture();
        let context = &self.slides[index].figure.context;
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
    PreviousTexts(&'a CastSlide),
    /// The question's own background text.
    Context,
}

impl<'a> Backdrop<'a> {
    /// Chooses for the slide at `index`, which has been played up to its question as `shown`.
    fn choose(slides: &'a [CastSlide], index: usize, shown: &RenderedCast) -> Backdrop<'a> {
        let Some(previous) = slides[..index].last() else { return Backdrop::Context };
        // A slide about another run cannot lead up to the question.
        if shown.new_run.is_some() {
            return Backdrop::Context;
        }
        // A question that highlights something in the picture needs no slide to lead up to it.
        if shown.question.as_ref().is_some_and(|question| !question.pointers.is_empty()) {
            return Backdrop::Context;
        }

        if slides[index].figure.continues {
            Backdrop::PreviousTexts(previous)
        } else if is_empty_diagram(shown.picture()) {
            Backdrop::PreviousSlide
        } else {
            Backdrop::Context
        }
    }
}

/// Renders a stop of a talk that the lesson player plays.
fn show_lesson_slide(
    player: &mut Player,
    slides: &[CastSlide],
    stop: TalkPosition,
) -> RenderedCast {
    let slide = &slides[stop.slide];
    let shown = play_beat(player, slides, stop);
    let is_asking = stop.is_slide_start();
    if !is_asking {
        return shown;
    }

    match Backdrop::choose(slides, stop.slide, &shown) {
        Backdrop::PreviousSlide => {
            let previous =
                show_lesson_slide(player, slides, TalkPosition::slide_end(stop.slide - 1));
            RenderedCast {
                new_run: None,
                question: shown.question,
                frames: vec![previous.picture().clone()],
                session: shown.session,
                runs: shown.runs,
                ..previous
            }
        }
        Backdrop::PreviousTexts(previous) => {
            shown.with_texts(&previous.headline, &previous.figure.caption)
        }
        Backdrop::Context => {
            let headline = if slide.headline.is_empty() { "" } else { PREDICT };
            shown.with_texts(headline, &slide.figure.context)
        }
    }
}

/// Plays a slide's beat, and combines the pictures with the slide's own texts.
fn play_beat(player: &mut Player, slides: &[CastSlide], stop: TalkPosition) -> RenderedCast {
    let slide = &slides[stop.slide];
    let lesson = Arc::clone(&player.lesson);
    // A turn is a played beat. Its `subject` is the picture that the beat's question is about.
    let turn = player.solved_turn(slide.figure.index);
    let question_picture = &turn.subject;
    let is_asking = stop.is_slide_start();
    let session = turn.session(is_asking).clone();

    let is_new_run =
        slides[..stop.slide].last().is_some_and(|previous| changes_run(&lesson, previous, slide));
    let stays_for_question = slides
        .get(stop.slide + 1)
        .is_some_and(|next| next.figure.question.is_some() && !changes_run(&lesson, slide, next));
    RenderedCast {
        stage: slide.figure.stage,
        new_run: is_new_run.then(|| run_title(turn.picture(), &session)),
        stays_for_question,
        headline: slide.headline.clone(),
        caption: Phrase::of(&slide.figure.caption, turn.picture()),
        question: slide
            .figure
            .question
            .as_ref()
            .map(|question| Phrase::of(question, question_picture)),
        frames: if is_asking { vec![question_picture.clone()] } else { turn.frames.clone() },
        cast: lesson.steps[turn.place.step].cast.clone(),
        session,
        runs: turn.sessions(is_asking),
    }
}

/// Returns whether a run begins after the slide `from`, up to and including the slide `to`.
fn changes_run(lesson: &Lesson, from: &CastSlide, to: &CastSlide) -> bool {
    let mut beats = lesson.beats().take(to.figure.index + 1).skip(from.figure.index + 1);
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
