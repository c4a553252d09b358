//! Wraps a `CourseLesson` (format version 3) in the public `Lesson` type, and unwraps it again.
//!
//! `Lesson` belongs to the earlier formats, and as public API it cannot get new fields. So the
//! file's whole text is stored as the first of its `figures`, and is parsed again when it is
//! needed. Each beat (a page of the lesson) also becomes a step without a picture, so that a
//! program that knows only `Lesson` can still list and play the lesson.

use std::sync::Arc;

use super::format::{Beat, Choice};
use super::{CourseLesson, markup};
use crate::lab::parse::source_map::Step::Field;
use crate::lab::{Problem, Report, read_ron};
use crate::lessons::directive::Payload;
use crate::lessons::format::diagrams_and_metrics::Picture;
use crate::lessons::format::{Choice as StepChoice, End, Lesson, LessonStep, Question, Say};
use crate::lessons::glossary;
use crate::sim::Span;

/// Parses and validates a lesson. `name` is the file name that error messages show.
pub(crate) fn read(name: &str, text: &str) -> Result<CourseLesson, Report> {
    let mut lesson: CourseLesson = read_ron(name, text)?;
    lesson.prepare().map_err(|problem| problem.report(name, text))?;
    if lesson.sources.is_empty() {
        let problem = Problem::at(&[Field("sources")], "the lesson has no sources", "at least one");
        return Err(problem.report(name, text));
    }
    Ok(lesson)
}

/// Removes the markup, and escapes what the earlier formats would take for a placeholder.
fn plain(text: &str) -> String {
    markup::plain(text).replace('{', "{{").replace('}', "}}")
}

fn to_step_choice(choice: &Choice) -> StepChoice {
    match choice {
        Choice::Right(text, reply) => StepChoice::Right {
            text: plain(text),
            why: plain(reply),
            reply: String::new(),
            shown_by: None,
        },
        Choice::Wrong(text, reply) => StepChoice::Wrong {
            text: plain(text),
            misconception: plain(text),
            reply: plain(reply),
            refuted_by: None,
        },
    }
}

fn to_step(index: usize, beat: &Beat) -> LessonStep {
    let name = beat.key().unwrap_or_else(|| format!("beat:{index}"));
    let text = plain(&beat.text());
    let Beat::Ask { options, .. } = beat else {
        return LessonStep::Say(Say {
            name,
            from: None,
            text,
            picture: None,
            measures: Vec::new(),
        });
    };
    LessonStep::Quiz(Question {
        name,
        question: text,
        options: options.iter().map(to_step_choice).collect(),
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
    /// Makes the last page. Its `can` is the goal without the leading "You can".
    fn end_step(&self) -> LessonStep {
        let terms = self.terms();
        let glossary_entries = terms.iter().filter_map(|term| glossary::find(term));
        LessonStep::End(End {
            name: "end".to_owned(),
            can: plain(self.goal.trim_start_matches("You can ").trim_end_matches('.')),
            terms: glossary_entries.map(|entry| entry.name.clone()).collect(),
            next: self.next.clone(),
            takeaway: self.takeaway.as_deref().map(plain),
            incident: self.incident.clone(),
            picture: None,
        })
    }

    pub fn into_lesson(self, source: &str) -> Lesson {
        let mut steps: Vec<LessonStep> =
            self.beats().enumerate().map(|(index, (_, beat))| to_step(index, beat)).collect();
        steps.push(self.end_step());

        Lesson {
            steps,
            figures: vec![Payload::Lesson.encode(source)],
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
        Payload::Lesson.decode(self.figures.first()?)
    }
}
