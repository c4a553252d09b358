//! Checks slides during a rehearsal: for captions and answers that the run contradicts, captions
//! that are too long, and polls whose answer is visible.
//!
//! In a slide's markup, `[words](target)` is a *pointer*. It highlights a part of the picture, and
//! may make a *claim* about it, such as its value. Claims are checked against the simulated run.
//!
//! `untrue` finds the first pointer or claim that the picture does not support, which is an error.
//! `doubtful` lists markup that is probably a mistake, such as a claim that cannot fail, which is a
//! warning.

use std::fmt;

use itertools::Itertools;

use super::names::explained;
use super::{CastPlayer, CastSlide, RenderedCast};
use crate::lessons::course::markup::{self, Phrase};
use crate::lessons::course::picture::{Picture, Scene};
use crate::lessons::course::{doubtful, untrue};
use crate::talks::IdleLine;
use crate::talks::{Answer, TalkPosition};

/// Maximum number of words in a caption. An audience reads less than a learner does in a lesson.
const WORDS_MAX: usize = 25;

/// A problem that the rehearsal of a talk has found.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RehearsalProblem {
    /// A mistake in the talk, or a claim that its run contradicts.
    Error(String),
    /// A line that has no effect. Unlike other errors, it has a position in the file.
    Idle(IdleLine),
    /// A flaw that is not a false claim, or that depends on how this release draws its screens.
    Warning(String),
}

impl RehearsalProblem {
    /// Adds the name of the step.
    pub fn at(self, step: &str) -> RehearsalProblem {
        match self {
            RehearsalProblem::Error(text) => RehearsalProblem::Error(format!("{step}: {text}")),
            RehearsalProblem::Warning(text) => RehearsalProblem::Warning(format!("{step}: {text}")),
            RehearsalProblem::Idle(_) => self,
        }
    }
}

impl fmt::Display for RehearsalProblem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            RehearsalProblem::Error(text) | RehearsalProblem::Warning(text) => f.write_str(text),
            RehearsalProblem::Idle(line) => write!(f, "{}: {}", line.place, line.problem.message),
        }
    }
}

impl CastPlayer {
    /// Lists what is wrong at a `stop`: the pause at a slide's open question, or at its end.
    /// `screen` is the text that the audience sees above the poll.
    pub fn lint(
        &self,
        stop: TalkPosition,
        shown: &RenderedCast,
        screen: &str,
    ) -> Vec<RehearsalProblem> {
        let slide = &self.slides[stop.slide];
        if stop.is_slide_start() {
            return check_question(slide, shown, screen);
        }
        let mut problems = check_result(slide, shown);
        // Only slides that were written as a talk must keep to the limits on captions.
        if self.is_authored {
            problems.extend(check_caption_limits(&shown.caption));
        }
        problems
    }
}

/// Checks a slide while its poll is open.
fn check_question(slide: &CastSlide, shown: &RenderedCast, screen: &str) -> Vec<RehearsalProblem> {
    let mut problems = Vec::new();
    if let Some(question) = &shown.question
        && let Some(problem) = untrue(question, shown.picture(), &[])
    {
        problems.push(RehearsalProblem::Error(explained(problem)));
    }

    // The slide gives the answer away if it shows the words of the right answer, and of no other.
    let screen_words = normalize_words(screen);
    let visible_answers =
        slide.figure.answers.iter().filter(|answer| {
            screen_words.contains(&normalize_words(&markup::plain(answer.text())))
        });
    if let Ok(answer) = visible_answers.exactly_one()
        && answer.is_right()
    {
        let text = markup::plain(answer.text());
        let message = format!("the slide gives the answer away: it shows \"{text}\"");
        problems.push(RehearsalProblem::Warning(message));
    }
    problems
}

/// Returns the words in lower case, with a space on both sides of each, so that `contains` matches
/// only whole words.
fn normalize_words(text: &str) -> String {
    let mut normalized = " ".to_owned();
    for word in text.split(|c: char| !c.is_alphanumeric()).filter(|word| !word.is_empty()) {
        normalized.push_str(&word.to_lowercase());
        normalized.push(' ');
    }
    normalized
}

/// Checks the caption and the answers against the picture at the end of a slide.
fn check_result(slide: &CastSlide, shown: &RenderedCast) -> Vec<RehearsalProblem> {
    let picture = shown.picture();
    let mut problems = Vec::new();
    if let Some(problem) = untrue(&shown.caption, picture, &[]) {
        problems.push(RehearsalProblem::Error(explained(problem)));
    }
    // Warn only about a poll's caption. The talk is played as a lesson, which includes every other
    // caption and reports the warnings for those.
    let is_poll = !slide.figure.answers.is_empty();
    if is_poll {
        let warnings = doubtful(&shown.caption, picture).into_iter();
        problems.extend(warnings.map(|problem| RehearsalProblem::Warning(explained(problem))));
    }

    for answer in slide.figure.answers.iter().filter(|answer| is_mismarked(answer, picture)) {
        let text = markup::plain(answer.text());
        let (mark, truth) = if answer.is_right() { ("right", "false") } else { ("wrong", "true") };
        problems.push(RehearsalProblem::Error(format!(
            "\"{text}\" is marked {mark}, but the picture shows that it is {truth}"
        )));
    }
    problems
}

/// Returns whether a right answer makes a false claim, or a wrong answer only true ones. This must
/// be so both with the names that pictures use today and with those of earlier releases.
fn is_mismarked(answer: &Answer, picture: &Picture) -> bool {
    let claims: Vec<_> =
        Phrase::of(answer.text(), picture).pointers.into_iter().flatten().collect();
    if claims.is_empty() {
        return false;
    }
    let holds_today = claims.iter().all(|claim| claim.holds_today(picture));
    let held_formerly = claims.iter().all(|claim| claim.held_formerly(picture));
    if answer.is_right() { !holds_today && !held_formerly } else { holds_today && held_formerly }
}

/// Checks that a caption has at most `WORDS_MAX` words and one highlight.
fn check_caption_limits(caption: &Phrase) -> Vec<RehearsalProblem> {
    let mut problems = Vec::new();
    let words = caption.plain().split_whitespace().count();
    if words > WORDS_MAX {
        let message = format!("the caption has {words} words; expected at most {WORDS_MAX}");
        problems.push(RehearsalProblem::Error(message));
    }
    let highlights = caption.pointers.len();
    if highlights > 1 {
        problems.push(RehearsalProblem::Error(format!(
            "the caption has {highlights} highlights; expected one, which may have several targets"
        )));
    }
    problems
}

impl RenderedCast {
    /// Explains why a pointer's target was not marked on the screen.
    pub fn unmarked(&self, target: &str) -> RehearsalProblem {
        let text = format!("it points at `{target}`, which is not on the screen");
        // A target that exists but was not drawn depends on the layout, so it is only a warning.
        if has_target(self.picture(), target) {
            RehearsalProblem::Warning(text)
        } else {
            RehearsalProblem::Error(text)
        }
    }
}

/// Returns whether a target exists. A picture has one scene for each run, and a target applies to
/// all of them unless it names a run.
fn has_target(picture: &Picture, target: &str) -> bool {
    let mut scenes =
        picture.scenes.iter().filter_map(|scene| Some((scene, scene.local_id(target)?))).peekable();
    scenes.peek().is_some() && scenes.all(|(scene, id)| has_item(scene, id))
}

fn has_item(scene: &Scene, id: &str) -> bool {
    // A target in quotes refers to words on the screen, which any scene may have.
    id.starts_with('\'')
        || scene.value(id).is_some()
        || scene
            .actors
            .iter()
            .any(|actor| actor.id == id || actor.lines.iter().any(|line| line.id == id))
}
