//! Finds names in a talk that refer to nothing, such as a misspelt node or message in a slide's
//! picture or in an answer.
//!
//! Its casts are played as a lesson in which each slide is one *beat*.
//! Problems are found in that lesson, and then reported under the name of the slide.

use std::sync::Arc;

use faultlab_lab::Problem;
use faultlab_lab::parse::source_map::Step::{Field, Item};

use super::{CastPlayer, CastSlide};
use crate::lessons::course::format::Place;
use crate::lessons::course::markup::Phrase;
use crate::lessons::course::usage::Usage;
use crate::lessons::course::{Lesson, unfounded};
use crate::talks::TalkPosition;

/// Formats a problem as one sentence: what is wrong, and what was expected.
pub(super) fn explained(problem: Problem) -> String {
    let Problem { message, expected, .. } = problem;
    format!("{message}; expected {expected}")
}

impl CastPlayer {
    /// Describes the problems that `find` reports, each after the name of its slide. A `Usage`
    /// knows which names of the talk's lesson its runs ever show.
    pub fn usage_problems(&self, find: fn(&Usage) -> Vec<Problem>) -> Vec<String> {
        let Some(lesson) = self.lesson() else { return Vec::new() };
        let problems = find(&Usage::of(Arc::new(lesson.clone())));
        problems
            .into_iter()
            .map(|problem| match self.slide_of(&problem, lesson) {
                Some(slide) => format!("{}: {}", slide.name, explained(problem)),
                None => explained(problem),
            })
            .collect()
    }

    /// Returns the first slide at or after the place in the lesson that a problem's path names.
    fn slide_of(&self, problem: &Problem, lesson: &Lesson) -> Option<&CastSlide> {
        let wanted = match problem.path[..] {
            [Field("steps"), Item(step), Field("beats"), Item(beat), ..] => Place { step, beat },
            [Field("steps"), Item(step), ..] => Place { step, beat: 0 },
            _ => return None,
        };
        let beat_index = lesson.beats().position(|(place, _)| place == wanted)?;
        self.slides.iter().find(|slide| slide.figure.index >= beat_index)
    }

    /// Lists the poll answers whose markup names something that is not in the picture, each after
    /// the name of its slide. Whether an answer's claims are true is checked by `lint`.
    pub fn unfounded_answers(&mut self) -> Vec<String> {
        let mut messages = Vec::new();
        for index in 0..self.slides.len() {
            if self.slides[index].figure.answers.is_empty() {
                continue;
            }
            let shown = self.show(TalkPosition::slide_end(index));
            let picture = shown.picture();
            let slide = &self.slides[index];
            for answer in &slide.figure.answers {
                if let Some(problem) = unfounded(&Phrase::of(answer.text(), picture), picture) {
                    messages.push(format!("{}: {}", slide.name, explained(problem)));
                }
            }
        }
        messages
    }
}
