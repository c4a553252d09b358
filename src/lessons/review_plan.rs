//! The daily review. It asks one question on each lesson that is due, and never the lesson's own.
//!
//! The questions come from a bank, in which `revisit` names the lesson that each is about. A lesson
//! is due if one of its answers is, or if it is finished and its own interval is over.

use std::collections::BTreeMap;
use std::sync::OnceLock;

use super::format::{Lesson, LessonStep};
use super::glossary::{self, See};
use super::progress::review_schedule::INTERVAL_DAYS_MAX;
use super::tutor::spaced_review::{Card, built_in};
use super::{COURSE, EXAM, LESSONS, LessonProgress, read_lesson};
use crate::sim::collections::Sort;

pub(super) const BANK: &str = include_str!("../../assets/review.ron");
/// The key of a lesson's own schedule, among those of its answers. No step can have this name.
const SCHEDULE: &str = "review:lesson";

type Saved = BTreeMap<String, LessonProgress>;

/// A lesson that is due.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Topic {
    pub lesson: &'static str,
    /// The name of the bank's question that was asked least recently.
    pub question: &'static str,
    /// The answers that made the lesson due.
    answers: Vec<Card>,
}

pub(crate) fn bank() -> &'static Lesson {
    static PARSED: OnceLock<Lesson> = OnceLock::new();
    PARSED.get_or_init(|| read_lesson("review.ron", BANK).expect("a test checks the bank"))
}

/// Lists the lessons that are due, starting with the most confident mistakes.
pub(crate) fn due(saved: &Saved, today: u32) -> Vec<Topic> {
    let mut answers: Vec<(u8, &str, Card)> = Vec::new();
    for (name, kept) in LESSONS.iter().filter_map(|(name, _)| Some((*name, saved.get(*name)?))) {
        for (urgency, step) in kept.due_questions(today) {
            let card = Card { lesson: name.to_owned(), beat: step.to_owned() };
            answers.extend(subject(name, step).map(|lesson| (urgency, lesson, card)));
        }
    }
    let mut topics: Vec<(u8, Topic)> = Vec::new();
    for (lesson, _) in &LESSONS[..COURSE] {
        let own = || answers.iter().filter(|(_, subject, _)| subject == lesson);
        let urgency = own().map(|(urgency, ..)| *urgency).min();
        let Some(urgency) = urgency.or_else(|| is_due(saved, lesson, today).then_some(u8::MAX))
        else {
            continue;
        };
        let asked_on = |step: &&LessonStep| {
            let due = saved.get(EXAM)?.due.get(step.name())?;
            Some(due.day.saturating_sub(due.gap))
        };
        let answers = own().map(|(.., card)| card.clone()).collect();
        let question = questions(lesson).min_by_key(asked_on).map(LessonStep::name);
        topics.extend(question.map(|question| (urgency, Topic { lesson, question, answers })));
    }
    topics.order_by_key(|(urgency, _)| *urgency);
    topics.into_iter().map(|(_, topic)| topic).collect()
}

/// Returns the first day from `today` on which a review has a question.
pub(crate) fn next_day(saved: &Saved, today: u32) -> Option<u32> {
    (today..=today + INTERVAL_DAYS_MAX).find(|day| !due(saved, *day).is_empty())
}

pub(super) fn questions(lesson: &str) -> impl Iterator<Item = &'static LessonStep> {
    bank().beats.iter().filter(move |step| step.recommended_lesson() == Some(lesson))
}

/// Returns whether a finished lesson is due although none of its answers is.
fn is_due(saved: &Saved, lesson: &str, today: u32) -> bool {
    let Some(kept) = saved.get(lesson).filter(|kept| kept.finished > 0) else { return false };
    // Earlier releases scheduled the bank's questions instead of the lesson.
    let earlier = || questions(lesson).filter_map(|it| saved.get(EXAM)?.due.get(it.name()));
    let own = kept.due.get(SCHEDULE).map(|due| due.day);
    own.or_else(|| earlier().map(|due| due.day).min()) <= Some(today)
}

/// Returns the lesson of the course that a built-in lesson's question is about.
fn subject(name: &'static str, step: &str) -> Option<&'static str> {
    if LESSONS[..COURSE].iter().any(|(known, _)| *known == name) {
        return Some(name);
    }
    let steps = &built_in(name)?.beats;
    if name == EXAM {
        return steps
            .iter()
            .chain(&bank().beats)
            .find(|it| it.name() == step)?
            .recommended_lesson();
    }
    let LessonStep::End(end) = steps.last()? else { return None };
    end.terms.iter().find_map(|term| match &glossary::find(term)?.see {
        See::Lesson(lesson) => LESSONS[..COURSE].iter().map(|it| it.0).find(|it| it == lesson),
        See::Scenario(_) => None,
    })
}

impl Topic {
    /// Lists what the answer to this topic's question reschedules.
    pub fn schedules(&self) -> impl Iterator<Item = (&str, &str)> {
        let answers = self.answers.iter().map(|card| (card.lesson.as_str(), card.beat.as_str()));
        let question = (EXAM, self.question);
        answers.filter(move |it| *it != question).chain([(self.lesson, SCHEDULE), question])
    }
}
