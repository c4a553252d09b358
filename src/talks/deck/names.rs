//! The names and claims in a deck's casts and answers that refer to nothing.

use std::sync::Arc;

use super::Deck;
use crate::lab::Problem;
use crate::lab::parse::source_map::Step::{Field, Item};
use crate::lessons::course::format::Place;
use crate::lessons::course::markup::Phrase;
use crate::lessons::course::unfounded;
use crate::lessons::course::usage::Usage;
use crate::talks::TalkPosition;

/// Puts a problem into one sentence, with the valid names.
pub(super) fn explained(problem: Problem) -> String {
    let Problem { message, expected, .. } = problem;
    format!("{message}; expected {expected}")
}

impl Deck {
    /// Explains what `find` finds in the lesson's usage, each after the name of its slide.
    pub fn usage_problems(&self, find: fn(&Usage) -> Vec<Problem>) -> Vec<String> {
        let Some(lesson) = self.course_lesson() else { return Vec::new() };
        let slide = |problem: &Problem| {
            let [Field("steps"), Item(step), ..] = problem.path[..] else { return None };
            let beat =
                if let [_, _, Field("beats"), Item(it), ..] = problem.path[..] { it } else { 0 };
            let first = lesson.beats().position(|(place, _)| place == Place { step, beat })?;
            Some(format!("{}: ", self.slides.iter().find(|it| it.index >= first)?.name))
        };
        let problems = find(&Usage::of(Arc::new(lesson.clone()))).into_iter();
        problems.map(|it| slide(&it).unwrap_or_default() + &explained(it)).collect()
    }

    /// Lists the answers that refer to nothing, each after the name of its slide. If that makes the
    /// right answer false, `lint` says so.
    pub fn unfounded_answers(&mut self) -> Vec<String> {
        let mut found = Vec::new();
        for index in 0..self.slides.len() {
            if self.slides[index].answers.is_empty() {
                continue;
            }
            let shown = self.show(TalkPosition::stands(index));
            let (slide, picture) = (&self.slides[index], shown.picture());
            let answers = slide.answers.iter().map(|it| Phrase::of(&it.0, picture));
            let problems = answers.filter_map(|it| unfounded(&it, picture));
            found.extend(problems.map(|it| format!("{}: {}", slide.name, explained(it))));
        }
        found
    }
}
