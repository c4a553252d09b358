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
pub(super) use self::from_lesson::of_story;
pub(crate) use self::from_script::of_script;
pub(crate) use self::idle_lines::IdleLine;
pub(crate) use self::lint::Surprise;
pub(super) use self::serialised::is_serialised;
use super::{Phase, Talk, TalkPosition};
use crate::lab::Session;
use crate::lessons::LessonProgress;
use crate::lessons::story::format::Member;
use crate::lessons::story::markup::Phrase;
use crate::lessons::story::picture::Picture;
use crate::lessons::story::player::Player;
use crate::lessons::story::script::{ScriptRun, Segment};
use crate::lessons::story::{self, Story};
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
}

#[derive(Debug)]
enum Source {
    Story(Box<Player>),
    Script(Box<ScriptRun>, Vec<Segment>),
}

#[derive(Debug)]
pub(crate) struct Deck {
    slides: Vec<Slide>,
    source: Source,
    /// Whether its slides were written as slides, and not made from a lesson or a script.
    pub is_authored: bool,
}

/// What the audience sees at one stop.
#[derive(Clone, Debug)]
pub(crate) struct Shown {
    pub headline: String,
    pub sentence: Phrase,
    pub question: Option<Phrase>,
    /// The motion that leads to the stop. Never empty.
    pub frames: Vec<Picture>,
    pub cast: Vec<Member>,
    pub session: Session,
}

impl Shown {
    pub fn picture(&self) -> &Picture {
        &self.frames[self.frames.len() - 1]
    }
}

impl Deck {
    fn of_story(story: Story, slides: Vec<Slide>, is_authored: bool) -> Deck {
        Deck {
            slides,
            is_authored,
            source: Source::Story(Box::new(Player::resume(
                Arc::new(story),
                LessonProgress::default(),
            ))),
        }
    }

    pub fn story(&self) -> Option<&Story> {
        let Source::Story(player) = &self.source else { return None };
        Some(&player.story)
    }

    /// Plays the deck up to a stop, unless it has already got there.
    pub fn show(&mut self, stop: TalkPosition) -> Shown {
        let slide = &self.slides[stop.beat];
        let player = match &mut self.source {
            Source::Story(player) => player,
            Source::Script(run, segments) => {
                let (frames, session) = run.frames(&segments[slide.index]);
                let (headline, sentence) =
                    (slide.headline.clone(), Phrase::literal(&slide.caption));
                return Shown {
                    headline,
                    sentence,
                    question: None,
                    frames,
                    cast: Vec::new(),
                    session,
                };
            }
        };
        let (story, is_asking) = (player.story.clone(), stop.phase == Phase::Begins);
        let turn = player.solved_turn(slide.index);
        let mut shown = Shown {
            headline: slide.headline.clone(),
            sentence: Phrase::of(&slide.caption, turn.picture()),
            question: slide.question.as_ref().map(|it| Phrase::of(it, &turn.subject)),
            frames: turn.frames.clone(),
            cast: story.steps[turn.place.0].cast.clone(),
            session: turn.session(is_asking).clone(),
        };
        if is_asking {
            // A question that points at something needs no sentence before it.
            let points = shown.question.as_ref().is_some_and(|it| !it.pointers.is_empty());
            let before = self.slides[..stop.beat].last().filter(|_| slide.continues && !points);
            let headline = before
                .map_or(if slide.headline.is_empty() { "" } else { PREDICT }, |it| &it.headline);
            headline.clone_into(&mut shown.headline);
            shown.sentence =
                before.map(|it| Phrase::of(&it.caption, &turn.subject)).unwrap_or_default();
            shown.frames = vec![turn.subject.clone()];
        }
        shown
    }
}

impl Talk {
    /// Like `deck`, but without the cost of playing a script, for which it returns `None`.
    pub(crate) fn story_deck(&self) -> Option<Deck> {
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
            from_lesson::deck(story::read(&self.title, source).ok()?)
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
