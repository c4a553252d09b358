//! The second chance for a learner who has failed a lesson of the course.
//!
//! The lesson has shown the answers to its own questions. So a retry takes its questions from the
//! *bank* that `faultlab review` uses, starting with those on the points that the learner missed. A
//! learner who fell two answers short of the pass mark must give two right answers in a row.

use std::collections::BTreeSet;
use std::sync::Arc;

use faultlab_sim::rng::mix;

use super::format::{Beat, Choice, Step};
use super::player::Player;
use super::{Lesson, retry_links};
use crate::lessons::builtin::course_lessons;
use crate::lessons::format::{Choice as BankChoice, ExerciseStep};
use crate::lessons::tutor::shuffle_options;
use crate::lessons::{LessonProgress, glossary, review_plan};

/// Returns whether the bank has questions on the lesson with this name.
pub fn has_questions(lesson: &str) -> bool {
    review_plan::questions(lesson).next().is_some()
}

/// Returns the glossary's names for what these lessons put in bold.
fn bold_terms(lessons: &[(&str, &str)]) -> BTreeSet<&'static str> {
    // Splitting at `**` leaves the bold words at the odd positions.
    let bold_words = lessons.iter().flat_map(|(_, source)| source.split("**").skip(1).step_by(2));
    bold_words.filter_map(glossary::find).map(|term| &*term.name).collect()
}

/// Returns the terms that the course introduces only after this lesson.
fn untaught_terms(lesson: &str) -> BTreeSet<&'static str> {
    let course = course_lessons();
    let position = course.iter().position(|(name, _)| *name == lesson);
    let (taught, later) = course.split_at(position.map_or(0, |index| index + 1));
    &bold_terms(later) - &bold_terms(taught)
}

/// Returns whether a question or one of its options uses any of these terms.
fn uses_any_term(step: &ExerciseStep, terms: &BTreeSet<&str>) -> bool {
    let Some(asked) = step.question() else { return false };
    let texts = asked.options.iter().map(BankChoice::text).chain([asked.question]);
    texts.flat_map(glossary::terms_used_in).any(|term| terms.contains(&*term.name))
}

/// Lists the bank's questions on the points that were missed: first the closest match for each
/// missed question, then the second closest for each, and so on.
fn on_missed_points(lesson: &str, player: &Player) -> Vec<&'static ExerciseStep> {
    let mut ranked = Vec::new();
    for missed in player.missed() {
        ranked.extend(retry_links::same_point(lesson, missed.beat).iter().copied().enumerate());
    }
    ranked.sort_by_key(|(rank, _)| *rank);
    let bank = review_plan::bank().steps();
    ranked.iter().filter_map(|(_, name)| bank.iter().find(|step| step.name() == *name)).collect()
}

/// Lists the questions of a retry in order, except those that use a term of a later lesson.
pub(super) fn questions(lesson: &str, player: &Player) -> Vec<&'static ExerciseStep> {
    let untaught = untaught_terms(lesson);
    let mut candidates = on_missed_points(lesson, player);
    candidates.extend(review_plan::questions(lesson));

    let mut questions: Vec<&ExerciseStep> = Vec::new();
    for candidate in candidates {
        let is_listed = questions.iter().any(|listed| listed.name() == candidate.name());
        if !is_listed && !uses_any_term(candidate, &untaught) {
            questions.push(candidate);
        }
    }
    questions
}

fn to_choice(option: &BankChoice) -> Choice {
    let text = option.text().to_owned();
    if option.is_right() {
        Choice::Right(text, option.why().to_owned())
    } else {
        Choice::Wrong(text, option.reply().to_owned())
    }
}

/// Turns a question of the bank into a `Beat`, which is one page of a lesson of the course. All but
/// its last sentence become the introduction.
fn to_beat(step: &ExerciseStep) -> Option<Beat> {
    let asked = step.question()?;
    let last_sentence_start = asked.question.rfind(". ").map_or(0, |stop| stop + ". ".len());
    let (intro, text) = asked.question.split_at(last_sentence_start);
    Some(Beat::Ask {
        name: asked.name.to_owned(),
        intro: intro.trim_end().to_owned(),
        text: text.to_owned(),
        options: asked.options.iter().map(to_choice).collect(),
        play: Vec::new(),
    })
}

/// Returns the seed for the order of the options. One order for all learners would favour some
/// position, so it depends on their answers.
fn shuffle_seed(progress: &LessonProgress) -> u64 {
    let choices = progress.answers.values().filter_map(|answer| answer.choice);
    choices.fold(progress.retry_count() as u64, |seed, choice| mix(seed) ^ choice as u64)
}

/// Returns the next question on a failed lesson, as a lesson of one page. After the last question,
/// it starts again with the first.
pub fn next_question(name: &str, failed: &Player) -> Option<Player> {
    let questions = questions(name, failed);
    if questions.is_empty() {
        return None;
    }
    let mut question = questions[failed.retry_answers() % questions.len()].clone();
    shuffle_options(&mut question, shuffle_seed(&failed.progress));

    let steps = vec![Step { beats: vec![to_beat(&question)?], ..Step::default() }];
    let lesson = Lesson { steps, puzzle: None, question: None, ..Lesson::clone(&failed.lesson) };
    Some(Player::resume(Arc::new(lesson), LessonProgress::default()))
}
