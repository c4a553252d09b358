//! The cases that the course uses: practice after a lesson, and the exam.

use super::Class;
use super::case::number::{CaseNumber, Level, NUMBER_MAX};
use super::history::PICKED_MAX;
use crate::lessons::LESSONS;
use crate::sim::collections::Sort;
use crate::sim::rng::mix;

/// The steps of the exam that are cases, each with its level.
const EXAM_STEPS: [(&str, Level); 6] = [
    ("case-1", Level::One),
    ("case-2", Level::One),
    ("case-3", Level::One),
    ("case-4", Level::Two),
    ("case-5", Level::Two),
    ("case-6", Level::Two),
];

/// Returns the case for a step of the guided exercise. It is a partition in the store, which takes
/// another probe than the gray failure of lesson 9.
pub(crate) fn guided_case(step: &str) -> Option<CaseNumber> {
    CaseNumber::new(19).filter(|_| step == "case")
}

/// Lists the classes that the course has taught by the end of `lesson`.
pub(crate) fn classes_taught(lesson: &str) -> Vec<Class> {
    let place = |name: &str| LESSONS.iter().position(|(known, _)| *known == name);
    Class::ALL.into_iter().filter(|class| place(class.lesson()) <= place(lesson)).collect()
}

/// Returns the case for a step of the exam. The cases of one attempt differ in their classes, and
/// have higher numbers than practice ever picks.
pub(crate) fn exam_case(attempt: u32, step: &str) -> Option<CaseNumber> {
    let index = EXAM_STEPS.iter().position(|(name, _)| *name == step)?;
    let random = |purpose: u64| mix(mix(attempt.into()) ^ purpose);
    let mut classes = Class::ALL.to_vec();
    classes.order_by_key(|class| random(*class as u64));
    let first = PICKED_MAX as u32 + 1;
    let start = first + (random(u64::MAX) % u64::from((NUMBER_MAX - first) / 2)) as u32;
    let mut numbers = (start..).map_while(CaseNumber::new);
    numbers.find(|it| it.level() == EXAM_STEPS[index].1 && it.class() == classes[index])
}
