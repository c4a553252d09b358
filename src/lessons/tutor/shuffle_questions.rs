//! Shuffling and reseeding of questions, so that learners cannot memorise an option number or a
//! run.

use super::Tutor;
use crate::lessons::format::{Lesson, LessonStep};
use crate::sim::collections::Sort;
use crate::sim::rng::mix;

/// Each attempt at an exam adds this much to the seeds. Lessons use seeds below this value, so an
/// exam does not repeat their runs.
const SEED_STRIDE: u64 = 1_000;
/// Maximum number of seeds to try when looking for a run that contains the events that an exam
/// question refers to.
const SEEDS_MAX: u64 = 4;
/// Ends the name of a question that looks like the one with the rest of that name, but is another.
const TWIN: &str = "-twin";

/// Permutes items; the same seed gives the same order.
fn shuffle<T>(items: &mut [T], seed: u64) {
    let mut state = seed;
    for last in (1..items.len()).rev() {
        state = mix(state.wrapping_add(last as u64));
        items.swap(last, (state % (last as u64 + 1)) as usize);
    }
}

/// Shuffles the options of a question.
pub(crate) fn shuffle_options(step: &mut LessonStep, seed: u64) {
    let seed = step.name().bytes().fold(seed, |hash, byte| mix(hash ^ u64::from(byte)));
    match step {
        LessonStep::Predict(question) | LessonStep::Quiz(question) => {
            shuffle(&mut question.options, seed);
        }
        LessonStep::Compare(compare) => shuffle(&mut compare.options, seed),
        _ => {}
    }
}

/// Keeps half of the questions that have a twin or are one. A learner's attempts alternate between
/// the halves, so that no attempt repeats a question of the one before.
fn draw_half(steps: &mut Vec<LessonStep>, number: u32, salt: u32) {
    let has = |name: &str| steps.iter().any(|it| it.name() == name && it.is_question());
    let is_paired =
        |name: &&str| name.strip_suffix(TWIN).map_or_else(|| has(&format!("{name}{TWIN}")), has);
    let mut pool: Vec<String> =
        steps.iter().map(LessonStep::name).filter(is_paired).map(str::to_owned).collect();
    // Without a salt, the first half is the exam of earlier releases, which may be under way.
    pool.order_by_key(|name| name.ends_with(TWIN));
    if salt > 0 {
        shuffle(&mut pool, salt.into());
    }
    let (first, second) = pool.split_at(pool.len() / 2);
    let left_out = if number.is_multiple_of(2) { second } else { first };
    steps.retain(|step| left_out.iter().all(|name| name != step.name()));
}

const fn first_seed(number: u32, salt: u32) -> u64 {
    (number as u64 + salt as u64 + 1) * SEED_STRIDE
}

/// Returns the questions and options of the exam in their order after `number` attempts.
pub(super) fn paper(mut lesson: Lesson, number: u32, salt: u32) -> Lesson {
    let seed = first_seed(number, salt);
    draw_half(&mut lesson.beats, number, salt);
    for step in &mut lesson.beats {
        shuffle_options(step, seed);
    }
    let is_quiz = |step: &LessonStep| matches!(step, LessonStep::Quiz(_));
    for questions in lesson.beats.chunk_by_mut(|one, next| is_quiz(one) && is_quiz(next)) {
        shuffle(questions, seed);
    }
    lesson
}

/// Gives a step of the exam the seed that it has after `number` attempts. This simulates its run.
pub(super) fn reseeded(exam: &Lesson, step: &LessonStep, number: u32, salt: u32) -> LessonStep {
    let first = first_seed(number, salt);
    for offset in first..first + SEEDS_MAX {
        let mut candidate = step.clone();
        let Some(scene) = candidate.scene_mut() else { break };
        scene.seed += offset;
        let alone = Lesson { beats: vec![candidate.clone()], ..exam.clone() };
        if Tutor::start_at_question(alone, 0, 0).is_some() {
            return candidate;
        }
    }
    step.clone()
}

/// Returns the exam as it appears after `number` attempts, with new seeds and with questions and
/// options shuffled.
pub(super) fn shuffled_exam(lesson: Lesson, number: u32, salt: u32) -> Lesson {
    let mut exam = paper(lesson, number, salt);
    let steps = std::mem::take(&mut exam.beats);
    let beats = steps.iter().map(|step| reseeded(&exam, step, number, salt)).collect();
    Lesson { beats, ..exam }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_item_can_come_first() {
        let mut firsts = [0; 4];
        for seed in 0..400 {
            let mut items = [0, 1, 2, 3];
            shuffle(&mut items, seed);
            firsts[items[0]] += 1;
        }
        assert!(firsts.iter().all(|count| (70..130).contains(count)), "{firsts:?}");
    }
}
