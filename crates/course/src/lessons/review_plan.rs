//! Plans the daily review, which asks one question about each lesson that is due.
//!
//! The questions come from a separate question bank, never from the lesson itself. Each names its
//! lesson in the field `revisit`, and is scheduled in the exam's saved progress.
//!
//! A *schedule* ([`Due`]) holds the day of the next review and the interval that leads up to it. A
//! lesson is due if one of the learner's earlier answers about it is due, or if the learner has
//! finished the lesson and the lesson's own schedule has come due.

use std::collections::BTreeMap;
use std::sync::OnceLock;

use faultlab_assets::REVIEW_QUESTIONS;
use faultlab_lessons::{EXAM, LESSONS};

use super::builtin::{course_lessons, index_in_course, name_at};
use super::format::{Exercise, ExerciseStep};
use super::glossary::{self, See};
use super::progress::review_schedule::{Due, INTERVAL_DAYS_MAX};
use super::tutor::spaced_review::{Card, built_in};
use super::{LessonProgress, read_lesson};

/// The key of a lesson's own schedule, among those of its answers. No step can have this name.
const SCHEDULE: &str = "review:lesson";

/// The urgency of a lesson that is due only because its interval is over. Lower is more urgent.
const LEAST_URGENT: u8 = u8::MAX;

/// The learner's progress, by lesson name.
type Saved = BTreeMap<String, LessonProgress>;

/// One item of the review: a lesson that is due, and the question to ask about it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Topic {
    pub lesson: &'static str,
    /// The name of the bank's question that was asked least recently.
    pub question: &'static str,
    /// The earlier answers that made the lesson due, each identified by its lesson and step name.
    answers: Vec<Card>,
}

/// Identifies a review schedule in the learner's saved progress.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct ScheduleId<'a> {
    pub lesson: &'a str,
    /// The schedule's key within the lesson's progress.
    pub key: &'a str,
}

/// An earlier answer that is due for review.
struct DueAnswer {
    urgency: u8,
    /// The lesson of the course that the question is about.
    lesson: &'static str,
    card: Card,
}

/// Returns the question bank.
pub fn bank() -> &'static Exercise {
    static PARSED: OnceLock<Exercise> = OnceLock::new();
    PARSED.get_or_init(|| {
        let file = read_lesson("review.ron", REVIEW_QUESTIONS).ok();
        file.and_then(super::LessonFile::into_exercise).expect("a test checks the bank")
    })
}

/// Lists the lessons that are due, starting with the most confident mistakes.
pub fn due(saved: &Saved, today: u32) -> Vec<Topic> {
    let due_answers = due_answers(saved, today);

    let mut topics: Vec<(u8, Topic)> = Vec::new();
    for &(lesson, _) in course_lessons() {
        let about_lesson = due_answers.iter().filter(|answer| answer.lesson == lesson);
        let urgency = match about_lesson.clone().map(|answer| answer.urgency).min() {
            Some(urgency) => urgency,
            None if is_interval_over(saved, lesson, today) => LEAST_URGENT,
            None => continue,
        };
        let Some(question) = least_recent_question(saved, lesson) else { continue };
        let answers = about_lesson.map(|answer| answer.card.clone()).collect();
        topics.push((urgency, Topic { lesson, question, answers }));
    }

    topics.sort_by_key(|(urgency, _)| *urgency);
    topics.into_iter().map(|(_, topic)| topic).collect()
}

/// Returns the first day from `today` on which a review has a question.
pub fn next_day(saved: &Saved, today: u32) -> Option<u32> {
    (today..=today + INTERVAL_DAYS_MAX).find(|day| !due(saved, *day).is_empty())
}

/// Lists the bank's questions about a lesson.
pub(super) fn questions(lesson: &str) -> impl Iterator<Item = &'static ExerciseStep> {
    bank().steps().iter().filter(move |step| step.recommended_lesson() == Some(lesson))
}

/// Lists the answers that are due, from all built-in lessons and exercises.
fn due_answers(saved: &Saved, today: u32) -> Vec<DueAnswer> {
    let mut answers = Vec::new();
    for &(name, _) in LESSONS {
        let Some(progress) = saved.get(name) else { continue };
        for question in progress.due_questions(today) {
            let Some(lesson) = lesson_about(name, question.step) else { continue };
            let card = Card { lesson: name.to_owned(), step: question.step.to_owned() };
            answers.push(DueAnswer { urgency: question.urgency, lesson, card });
        }
    }
    answers
}

/// Returns the name of the bank's question about a lesson that was asked longest ago, or never.
fn least_recent_question(saved: &Saved, lesson: &str) -> Option<&'static str> {
    // The due day minus the interval is the day of the last review. A question that was never asked
    // gets `None`, which sorts first.
    let last_asked_day = |question: &&ExerciseStep| {
        schedule_of(saved, question).map(|due| due.day.saturating_sub(due.interval_days))
    };
    questions(lesson).min_by_key(last_asked_day).map(ExerciseStep::name)
}

/// Returns the schedule of one of the bank's questions, if it has been asked.
fn schedule_of(saved: &Saved, question: &ExerciseStep) -> Option<Due> {
    saved.get(EXAM)?.due.get(question.name()).copied()
}

/// Returns whether a lesson is finished, and either its interval is over or it has none yet.
fn is_interval_over(saved: &Saved, lesson: &str, today: u32) -> bool {
    let Some(progress) = saved.get(lesson) else { return false };
    if progress.finished == 0 {
        return false;
    }
    let due_day = match progress.due.get(SCHEDULE) {
        Some(due) => Some(due.day),
        // Earlier releases scheduled the bank's questions instead of the lesson.
        None => questions(lesson).filter_map(|step| Some(schedule_of(saved, step)?.day)).min(),
    };
    due_day.is_none_or(|day| day <= today)
}

/// Returns the lesson of the course that a question is about. `source` names the built-in lesson,
/// exercise or exam that asked it.
fn lesson_about(source: &'static str, question: &str) -> Option<&'static str> {
    if index_in_course(source).is_some() {
        return Some(source);
    }
    let steps = built_in(source)?.steps();
    if source == EXAM {
        let step = steps.iter().chain(bank().steps()).find(|step| step.name() == question)?;
        return step.recommended_lesson();
    }

    // An exercise belongs to the lesson that teaches one of its glossary terms.
    let ExerciseStep::End(end) = steps.last()? else { return None };
    end.terms.iter().find_map(|term| match &glossary::find(term)?.see {
        See::Lesson(lesson) => index_in_course(lesson).map(name_at),
        See::Scenario(_) => None,
    })
}

impl Topic {
    /// Lists the schedules that answering this topic's question updates: those of the due
    /// answers, the lesson and the question itself.
    pub fn schedules(&self) -> impl Iterator<Item = ScheduleId<'_>> {
        let question = ScheduleId { lesson: EXAM, key: self.question };
        let answers =
            self.answers.iter().map(|card| ScheduleId { lesson: &card.lesson, key: &card.step });
        // The question may itself be one of the due answers. List its schedule only once.
        let other_answers = answers.filter(move |answer| *answer != question);
        other_answers.chain([ScheduleId { lesson: self.lesson, key: SCHEDULE }, question])
    }
}
