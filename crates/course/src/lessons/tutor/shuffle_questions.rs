//! Shuffling and reseeding of questions, so that learners cannot memorise an option number or a
//! run.
//!
//! An exam depends on how many attempts the learner has finished, on the questions that they have
//! answered, and on their *salt*, a saved random number that differs between learners.
//!
//! `exam_paper` selects and orders the questions, which is cheap. `reseeded` then picks the seed of
//! a question's run, which needs a simulation. `shuffle_if_exam` does both.

use faultlab_sim::rng::mix;
use itertools::Itertools;

use super::Tutor;
use crate::lessons::format::{Exercise, ExerciseStep};
use crate::lessons::progress::LessonProgress;

/// Each attempt at an exam adds this much to the seeds. Exercises use seeds below this value, so an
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
pub(crate) fn shuffle_options(step: &mut ExerciseStep, seed: u64) {
    // Mix in the step's name, so that each question gets a permutation of its own.
    let seed = hash_name(step.name(), seed);
    match step {
        ExerciseStep::Predict(question) | ExerciseStep::Quiz(question) => {
            shuffle(&mut question.options, seed);
        }
        ExerciseStep::Compare(compare) => shuffle(&mut compare.options, seed),
        _ => {}
    }
}

/// Keeps half of the questions that belong to a pair: one of each, and the other in the next
/// attempt.
///
/// The saved answers take precedence, because a stored attempt may have asked both questions of a
/// pair. It then keeps its questions, and the next attempt still repeats none of them.
fn keep_half_of_pairs(
    steps: &mut Vec<ExerciseStep>,
    saved: &LessonProgress,
    attempts: u32,
    salt: u32,
) {
    let questions = steps.iter().filter(|step| step.is_question()).map(ExerciseStep::name);
    let names: Vec<&str> = questions.collect();
    let paired = names.iter().filter(|name| names.contains(&other_of_pair(name).as_str()));
    let mut left_out: Vec<String> = paired.map(|name| (*name).to_owned()).collect();
    let answered = saved.steps_answered_in(attempts.saturating_add(1));
    let answered_before = saved.steps_answered_in(attempts);

    for _ in 0..left_out.len() / 2 {
        // The question with the lowest rank is kept next.
        let rank = |name: &String| {
            let is_pair_covered = !left_out.contains(&other_of_pair(name));
            let is_due = name.ends_with(TWIN) == is_twin_due(name, attempts, salt);
            (!answered.contains(name), answered_before.contains(name), is_pair_covered, !is_due)
        };
        if let Some(kept) = left_out.iter().position_min_by_key(rank) {
            left_out.remove(kept);
        }
    }
    steps.retain(|step| left_out.iter().all(|name| name != step.name()));
}

fn other_of_pair(name: &str) -> String {
    name.strip_suffix(TWIN).map_or_else(|| format!("{name}{TWIN}"), str::to_owned)
}

/// Returns whether it is the twin's turn in the pair that `name` belongs to. A learner without a
/// salt (0) starts with the originals.
fn is_twin_due(name: &str, attempts: u32, salt: u32) -> bool {
    let starts_with_twin =
        salt > 0 && hash_name(name.trim_suffix(TWIN), salt.into()).is_multiple_of(2);
    starts_with_twin == attempts.is_multiple_of(2)
}

fn hash_name(name: &str, seed: u64) -> u64 {
    name.bytes().fold(seed, |hash, byte| mix(hash ^ u64::from(byte)))
}

/// Returns the attempt's base seed. The `+ 1` keeps even the first attempt off the exercises'
/// seeds.
const fn first_seed(attempts: u32, salt: u32) -> u64 {
    (attempts as u64 + salt as u64 + 1) * SEED_STRIDE
}

/// Returns the questions and options of the exam in their order after this many attempts.
pub(super) fn exam_paper(
    mut exercise: Exercise,
    saved: &LessonProgress,
    attempts: u32,
    salt: u32,
) -> Exercise {
    let seed = first_seed(attempts, salt);
    keep_half_of_pairs(&mut exercise.steps, saved, attempts, salt);
    for step in &mut exercise.steps {
        shuffle_options(step, seed);
    }
    // Shuffle each sequence of consecutive questions. All other steps keep their positions.
    let is_quiz = |step: &ExerciseStep| matches!(step, ExerciseStep::Quiz(_));
    for questions in exercise.steps.chunk_by_mut(|one, next| is_quiz(one) && is_quiz(next)) {
        shuffle(questions, seed);
    }
    exercise
}

/// Gives a step of the exam the seed that it has after this many attempts. This simulates its run.
pub(super) fn reseeded(
    exam: &Exercise,
    step: &ExerciseStep,
    attempts: u32,
    salt: u32,
) -> ExerciseStep {
    let first = first_seed(attempts, salt);
    // Take the first seed whose run has every event that the question's feedback refers to.
    for offset in first..first + SEEDS_MAX {
        let mut candidate = step.clone();
        let Some(scene) = candidate.scene_mut() else { break };
        scene.seed += offset;
        let single_question = Exercise { steps: vec![candidate.clone()], ..exam.clone() };
        if Tutor::start_at_question(single_question, 0, 0).is_some() {
            return candidate;
        }
    }
    step.clone()
}

/// Returns an exam as it appears after this many attempts, with new seeds and with questions and
/// options shuffled. Any other exercise is returned as it is.
pub(super) fn shuffle_if_exam(
    exercise: Exercise,
    saved: &LessonProgress,
    attempts: u32,
) -> Exercise {
    if !exercise.exam {
        return exercise;
    }
    let salt = saved.salt();
    let mut exam = exam_paper(exercise, saved, attempts, salt);
    let steps = std::mem::take(&mut exam.steps);
    exam.steps = steps.iter().map(|step| reseeded(&exam, step, attempts, salt)).collect();
    exam
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use faultlab_lessons::EXAM;

    use super::*;
    use crate::lessons::find;
    use crate::lessons::progress::Answer;

    fn exam() -> Exercise {
        find(EXAM)
            .expect("it is listed")
            .expect("it is valid")
            .into_exercise()
            .expect("it is an exercise")
    }

    fn questions(exam: &Exercise) -> BTreeSet<String> {
        let questions = exam.steps().iter().filter_map(ExerciseStep::question);
        questions.map(|question| question.name.to_owned()).collect()
    }

    #[test]
    fn attempts_alternate_within_each_pair() {
        let exam = exam();
        for salt in 0..20 {
            let [first, second, third] = [0, 1, 2].map(|attempts| {
                questions(&exam_paper(exam.clone(), &LessonProgress::default(), attempts, salt))
            });
            let others: BTreeSet<String> = first.iter().map(|name| other_of_pair(name)).collect();
            assert!(first.is_disjoint(&others), "salt {salt}: {first:?}");
            assert_eq!((first.len(), second, third), (11, others, first), "salt {salt}");
        }
    }

    #[test]
    fn a_stored_attempt_keeps_its_questions_and_the_next_asks_the_others() {
        let exam = exam();
        let paper = |saved: &LessonProgress, attempts| {
            questions(&exam_paper(exam.clone(), saved, attempts, 7))
        };
        // In alphabetical order, each half has both questions of five pairs.
        let asked: BTreeSet<String> = questions(&exam).into_iter().take(11).collect();
        let others = &questions(&exam) - &asked;
        let mut saved = LessonProgress::default();
        for name in &asked {
            saved.record_answer(1, name, &Answer::default());
        }
        for name in &others {
            assert_eq!([paper(&saved, 0), paper(&saved, 1)], [asked.clone(), others.clone()]);
            saved.record_answer(2, name, &Answer::default());
        }
    }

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
