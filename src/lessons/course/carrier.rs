//! A lesson inside the released `Lesson` type.
//!
//! Its source travels as a directive among the `figures`. The steps are its text and questions
//! without pictures, so that a program that knows only `Lesson` can still list and play it.

use std::sync::Arc;

use super::format::{Beat, Choice};
use super::{CourseLesson, markup};
use crate::lab::parse::source_map::Step::Field;
use crate::lab::scenario::validate::require;
use crate::lab::{Report, read_ron};
use crate::lessons::format::diagrams_and_metrics::Picture;
use crate::lessons::format::{self as released, End, Lesson, LessonStep, Question, Say};
use crate::lessons::glossary;
use crate::sim::Span;
use crate::sim::script::directive::Payload;

pub(crate) fn read(name: &str, text: &str) -> Result<CourseLesson, Report> {
    let mut lesson: CourseLesson = read_ron(name, text)?;
    let has_sources = !lesson.sources.is_empty();
    let cited =
        require(has_sources, &[Field("sources")], "the lesson has no sources", "at least one");
    lesson.prepare().and(cited).map_err(|problem| problem.report(name, text))?;
    Ok(lesson)
}

/// Removes the markup, and escapes what the earlier formats would take for a placeholder.
fn plain(text: &str) -> String {
    markup::plain(text).replace('{', "{{").replace('}', "}}")
}

fn step(index: usize, beat: &Beat) -> LessonStep {
    let (name, text) = (beat.key().unwrap_or_else(|| format!("beat:{index}")), plain(&beat.text()));
    let Beat::Ask { options, .. } = beat else {
        return LessonStep::Say(Say {
            name,
            from: None,
            text,
            picture: None,
            measures: Vec::new(),
        });
    };
    let option = |it: &Choice| match (plain(it.texts().0), plain(it.texts().1)) {
        (text, why) if it.is_right() => {
            released::Choice::Right { text, why, reply: String::new(), shown_by: None }
        }
        (text, reply) => {
            released::Choice::Wrong { misconception: text.clone(), text, reply, refuted_by: None }
        }
    };
    LessonStep::Quiz(Question {
        name,
        question: text,
        options: options.iter().map(option).collect(),
        from: None,
        scene: None,
        short: None,
        reason: false,
        probes: Vec::new(),
        picture: None,
        measures: Vec::new(),
        context: None,
        revisit: None,
    })
}

impl CourseLesson {
    pub fn into_lesson(self, source: &str) -> Lesson {
        let terms =
            self.terms().into_iter().filter_map(|it| Some(glossary::find(&it)?.name.clone()));
        let end = LessonStep::End(End {
            name: "end".to_owned(),
            can: plain(self.goal.trim_start_matches("You can ").trim_end_matches('.')),
            terms: terms.collect(),
            next: self.next.clone(),
            takeaway: self.takeaway.as_deref().map(plain),
            incident: self.incident.clone(),
            picture: None,
        });
        Lesson {
            beats: self
                .beats()
                .enumerate()
                .map(|(index, it)| step(index, it.1))
                .chain([end])
                .collect(),
            figures: vec![Payload::Lesson.wrap(source)],
            title: self.title,
            goal: self.goal,
            minutes: self.minutes,
            question: self.question,
            sources: self.sources,
            scenario: self.scenario,
            seed: self.seed,
            starts: Span::ZERO,
            version: None,
            picture: Some(Picture::Off),
            exam: false,
        }
    }
}

impl Lesson {
    /// Returns the lesson of format version 3 that this one carries, if any.
    pub(crate) fn course_lesson(&self) -> Option<Arc<CourseLesson>> {
        read(&self.title, self.course_source()?).ok().map(Arc::new)
    }

    pub(crate) fn course_source(&self) -> Option<&str> {
        Payload::Lesson.unwrap(self.figures.first()?)
    }
}
