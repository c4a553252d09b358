//! Shuffling and reseeding of questions, so that learners cannot memorise an option number or a
//! run.
//!
//! An exam is a function of two numbers: how many attempts the learner has finished, and their
//! *salt*, a saved random number that differs between learners.
//!
//! `exam_paper` selects and orders the questions, which is cheap. `reseeded` then picks the seed of
//! a question's run, which needs a simulation. `shuffle_if_exam` does both.

use super::Tutor;
use crate::lessons::format::{Lesson, LessonStep};
use crate::sim::rng::mix;

/// Each attempt at an exam adds this much to the seeds. Lessons use seeds below this value, so an
/// exam does not repeat their runs.
const SEED_STRIDE: u64 = 1_000;
/// Maximum number of seeds to try when looking for a run that contains the events that an exam
/// question refers to.
const SEEDS_MAX: u64 = 4;
/// Marks a pair of similar questions: `NAME-twin` looks like `NAME`, but is a different question.
const TWIN: &str = "-twin";

/// Permutes items (Fisher-Yates). The same seed gives the same order.
fn shuffle<T>(items: &mut [T], seed: u64) {
    let mut state = seed;
    for last in (1..items.len()).rev() {
        state = mix(state.wrapping_add(last as u64));
        items.swap(last, (state % (last as u64 + 1)) as usize);
    }
}

/// Shuffles the options of a question.
pub(crate) fn shuffle_options(step: &mut LessonStep, seed: u64) {
    // Mix in the step's name, so that each question gets a permutation of its own.
    let seed = step.name().bytes().fold(seed, |hash, byte| mix(hash ^ u64::from(byte)));
    match step {
        LessonStep::Predict(question) | LessonStep::Quiz(question) => {
            shuffle(&mut question.options, seed);
        }
        LessonStep::Compare(compare) => shuffle(&mut compare.options, seed),
        _ => {}
    }
}

/// Keeps half of the questions that belong to a pair. A learner's attempts alternate between
/// the halves, so that no attempt repeats a question of the one before.
fn keep_half_of_pairs(steps: &mut Vec<LessonStep>, attempts: u32, salt: u32) {
    let names = steps.iter().map(LessonStep::name);
    let mut pool: Vec<String> =
        names.filter(|name| has_twin(steps, name)).map(str::to_owned).collect();
    // Put the originals before the twins. A learner without a salt (0) then gets the originals
    // first, which is the exam of earlier releases. They may be in the middle of that exam.
    pool.sort_by_key(|name| name.ends_with(TWIN));
    if salt > 0 {
        shuffle(&mut pool, salt.into());
    }
    let (first, second) = pool.split_at(pool.len() / 2);
    let left_out = if attempts.is_multiple_of(2) { second } else { first };
    steps.retain(|step| left_out.iter().all(|name| name != step.name()));
}

/// Returns whether `steps` has the other question of the pair that `name` belongs to.
fn has_twin(steps: &[LessonStep], name: &str) -> bool {
    let twin_name = match name.strip_suffix(TWIN) {
        Some(original) => original.to_owned(),
        None => format!("{name}{TWIN}"),
    };
    steps.iter().any(|step| step.name() == twin_name && step.is_question())
}

/// Returns the attempt's base seed. The `+ 1` keeps even the first attempt off the lessons' seeds.
const fn first_seed(attempts: u32, salt: u32) -> u64 {
    (attempts as u64 + salt as u64 + 1) * SEED_STRIDE
}

/// Returns the questions and options of the exam in their order after this many attempts.
pub(super) fn exam_paper(mut lesson: Lesson, attempts: u32, salt: u32) -> Lesson {
    let seed = first_seed(attempts, salt);
    keep_half_of_pairs(&mut lesson.beats, attempts, salt);
    for step in &mut lesson.beats {
        shuffle_options(step, seed);
    }
    // Shuffle each sequence of consecutive questions. All other steps keep their positions.
    let is_quiz = |step: &LessonStep| matches!(step, LessonStep::Quiz(_));
    for questions in lesson.beats.chunk_by_mut(|one, next| is_quiz(one) && is_quiz(next)) {
        shuffle(questions, seed);
    }
    lesson
}

/// Gives a step of the exam the seed that it has after this many attempts. This simulates its run.
pub(super) fn reseeded(exam: &Lesson, step: &LessonStep, attempts: u32, salt: u32) -> LessonStep {
    let first = first_seed(attempts, salt);
    // Take the first seed whose run has every event that the question's feedback refers to.
    for offset in first..first + SEEDS_MAX {
        let mut candidate = step.clone();
        let Some(scene) = candidate.scene_mut() else { break };
        scene.seed += offset;
        let single_question = Lesson { beats: vec![candidate.clone()], ..exam.clone() };
        if Tutor::start_at_question(single_question, 0, 0).is_some() {
            return candidate;
        }
    }
    step.clone()
}

/// Returns an exam as it appears after this many attempts, with new seeds and with questions and
/// options shuffled. Any other lesson is returned as it is.
pub(super) fn shuffle_if_exam(lesson: Lesson, attempts: u32, salt: u32) -> Lesson {
    if !lesson.exam {
        return lesson;
    }
    let mut exam = exam_paper(lesson, attempts, salt);
    let steps = std::mem::take(&mut exam.beats);
    exam.beats = steps.iter().map(|step| reseeded(&exam, step, attempts, salt)).collect();
    exam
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
