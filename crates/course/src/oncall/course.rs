//! The on-call cases that the course uses: the guided case, practice after a lesson, and the exam.

use faultlab_lessons::LESSONS;
use faultlab_sim::rng::mix;

use super::Class;
use super::case::number::{CaseNumber, Level, NUMBER_MAX};
use super::history::PICKED_MAX;

/// The steps of the exam that are cases, each with its level.
const EXAM_STEPS: [(&str, Level); 6] = [
    ("case-1", Level::One),
    ("case-2", Level::One),
    ("case-3", Level::One),
    ("case-4", Level::Two),
    ("case-5", Level::Two),
    ("case-6", Level::Two),
];

/// The guided case is a partition in the store, which needs a different probe from the gray failure
/// of lesson 9.
const GUIDED_CASE: u32 = 19;

/// Returns the case for a step of the guided exercise, if that step is a case.
pub fn guided_case(step: &str) -> Option<CaseNumber> {
    if step == "case" { CaseNumber::new(GUIDED_CASE) } else { None }
}

/// Lists the classes that the course has taught by the end of `lesson`.
pub fn classes_taught(lesson: &str) -> Vec<Class> {
    let position = |name: &str| LESSONS.iter().position(|(known, _)| *known == name);
    Class::ALL.into_iter().filter(|class| position(class.lesson()) <= position(lesson)).collect()
}

/// Returns the case for a step of the exam. The cases of one attempt differ in their classes, and
/// have higher numbers than practice ever picks.
pub fn exam_case(attempt: u32, step: &str) -> Option<CaseNumber> {
    let index = EXAM_STEPS.iter().position(|(name, _)| *name == step)?;
    let (_, level) = EXAM_STEPS[index];
    let random = |purpose: u64| mix(mix(attempt.into()) ^ purpose);

    // Shuffle the classes in the same way for every step of an attempt, so each step gets another.
    let mut shuffled_classes = Class::ALL.to_vec();
    shuffled_classes.sort_by_key(|class| random(*class as u64));
    let class = shuffled_classes[index];

    // Search upwards from a random number in the lower half of the exam's range, which leaves room
    // to find a match. No class uses `u64::MAX` as its purpose, so the start is independent of the
    // shuffle.
    let lowest = PICKED_MAX as u32 + 1;
    let half_range = u64::from((NUMBER_MAX - lowest) / 2);
    let start = lowest + (random(u64::MAX) % half_range) as u32;
    let mut numbers = (start..).map_while(CaseNumber::new);
    numbers.find(|number| number.level() == level && number.class() == class)
}
