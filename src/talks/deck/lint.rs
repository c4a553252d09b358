//! What a slide says that its run does not bear out, and polls that their slides spoil.

use std::fmt;

use super::names::explained;
use super::{Deck, IdleLine, Shown};
use crate::lessons::course::markup::{self, Phrase};
use crate::lessons::course::picture::{Actor, Picture, Scene};
use crate::lessons::course::{doubtful, untrue};
use crate::talks::{Phase, TalkPosition};

/// A room reads less of a slide than a learner does of a beat.
const WORDS_MAX: usize = 25;

fn words(text: &str) -> String {
    let all = text.split(|c: char| !c.is_alphanumeric()).filter(|it| !it.is_empty());
    all.fold(" ".to_owned(), |all, word| all + &word.to_lowercase() + " ")
}

/// Returns whether the claims of an answer contradict its mark, with today's names and with former ones.
fn is_mismarked((answer, is_right): &(String, bool), picture: &Picture) -> bool {
    let claims: Vec<_> = Phrase::of(answer, picture).pointers.into_iter().flatten().collect();
    let holds_today = claims.iter().all(|claim| claim.holds_today(picture));
    let held_formerly = claims.iter().all(|claim| claim.held_formerly(picture));
    !claims.is_empty() && holds_today != *is_right && held_formerly != *is_right
}

/// Something in a talk that does not go as written.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Surprise {
    /// A mistake in the talk, or something that its run does not bear out.
    Error(String),
    /// An error that has a place in the file.
    Idle(IdleLine),
    /// Something that claims nothing false, or that depends on how this release draws its screens.
    Warning(String),
}

impl Surprise {
    /// Adds the name of the step.
    pub fn at(self, step: &str) -> Surprise {
        match self {
            Surprise::Error(text) => Surprise::Error(format!("{step}: {text}")),
            Surprise::Warning(text) => Surprise::Warning(format!("{step}: {text}")),
            Surprise::Idle(_) => self,
        }
    }
}

impl fmt::Display for Surprise {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Surprise::Error(text) | Surprise::Warning(text) => f.write_str(text),
            Surprise::Idle(line) => write!(f, "{}: {}", line.place, line.problem.message),
        }
    }
}

/// Returns whether a pointer's target is a part of the picture, or words that a screen may have.
fn is_in(picture: &Picture, target: &str) -> bool {
    let has = |scene: &Scene, id: &str| {
        let is_part = |it: &Actor| it.id == id || it.lines.iter().any(|line| line.id == id);
        id.starts_with('\'') || scene.value(id).is_some() || scene.actors.iter().any(is_part)
    };
    let mut found =
        picture.scenes.iter().filter_map(|it| Some(has(it, it.own(target)?))).peekable();
    found.peek().is_some() && found.all(|it| it)
}

impl Shown {
    /// Explains why a pointer's target was not marked on the screen.
    pub fn unmarked(&self, target: &str) -> Surprise {
        let text = format!("it points at `{target}`, which is not on the screen");
        if is_in(self.picture(), target) { Surprise::Warning(text) } else { Surprise::Error(text) }
    }
}

impl Deck {
    /// Lists what is wrong at a stop. `screen` is the text that the audience sees above the poll.
    pub fn lint(&self, stop: TalkPosition, shown: &Shown, screen: &str) -> Vec<Surprise> {
        let (slide, picture) = (&self.slides[stop.beat], shown.picture());
        let mut found = Vec::new();
        if stop.phase == Phase::Begins {
            let wrong = shown.question.iter().find_map(|it| untrue(it, picture, &[]));
            found.extend(wrong.map(|it| Surprise::Error(explained(it))));
            let screen = words(screen);
            let mut visible =
                slide.answers.iter().filter(|it| screen.contains(&words(&markup::plain(&it.0))));
            if let (Some((answer, true)), None) = (visible.next(), visible.next()) {
                found.push(Surprise::Warning(format!(
                    "the slide gives the answer away: it shows \"{}\"",
                    markup::plain(answer)
                )));
            }
            return found;
        }
        found
            .extend(untrue(&shown.sentence, picture, &[]).map(|it| Surprise::Error(explained(it))));
        // The lesson has every caption but that of a poll.
        let doubts =
            doubtful(&shown.sentence, picture).into_iter().filter(|_| !slide.answers.is_empty());
        found.extend(doubts.map(|it| Surprise::Warning(explained(it))));
        for (answer, is_right) in slide.answers.iter().filter(|it| is_mismarked(it, picture)) {
            let (answer, mark, is) = (
                markup::plain(answer),
                if *is_right { "right" } else { "wrong" },
                if *is_right { "false" } else { "true" },
            );
            found.push(Surprise::Error(format!(
                "\"{answer}\" is marked {mark}, but the picture shows that it is {is}"
            )));
        }
        let (count, highlights) =
            (shown.sentence.plain().split_whitespace().count(), shown.sentence.pointers.len());
        if self.is_authored && count > WORDS_MAX {
            found.push(Surprise::Error(format!(
                "the caption has {count} words; expected at most {WORDS_MAX}"
            )));
        }
        if self.is_authored && highlights > 1 {
            found.push(Surprise::Error(format!("the caption has {highlights} highlights; expected one, which may have several targets")));
        }
        found
    }
}
