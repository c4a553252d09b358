//! Style checks for exercise text. They produce warnings, never errors.

use faultlab_lab::parse::source_map::Step;
use faultlab_lab::{Problem, Report};
use itertools::Itertools;

use super::{WordCount, count_words, word_counts};
use crate::lessons::format::extract_text::texts;
use crate::lessons::parse_lesson::read_with_problems;

/// Recommended maximum number of words that an exercise's step shows before the learner acts.
pub(crate) const STEP_WORDS_MAX: usize = 60;
/// Recommended maximum number of words in a sentence.
pub(crate) const SENTENCE_WORDS_MAX: usize = 25;

/// Phrases to avoid, each with a suggested replacement.
const DISCOURAGED_PHRASES: [(&str, &str); 28] = [
    ("whoever", "name the thing"),
    ("somebody", "name the thing"),
    ("the idea behind it", "you assumed …"),
    ("not so.", "say what happened instead"),
    ("wrong again", "blame the assumption, never the learner"),
    ("begin this beat", "restart this step"),
    ("begin again", "restart this step"),
    ("what crosses the line", "a wrong result that leaves a component"),
    ("at the boundary of", "for the disk, this is …"),
    ("nothing has brought it out", "the fault is there, and nothing has happened"),
    ("for want of", "no … came"),
    ("in vain", "wasted, useless"),
    ("no more:", "no longer"),
    ("thick and fast", "rapid"),
    ("it bears", "it tolerates"),
    ("can be borne", "can handle"),
    ("was given up", "timed out"),
    ("cannot be told from", "is indistinguishable from"),
    ("keeps alike", "replicates"),
    ("takes hold of", "affects"),
    ("must needs", "must"),
    ("thereupon", "then"),
    ("virtual time", "say how long it is, not what kind of time"),
    ("let us", "say what to do"),
    ("simply", "leave it out"),
    ("obviously", "leave it out"),
    ("of course", "leave it out"),
    ("please note", "leave it out"),
];

/// Returns style warnings with their positions, or none if `text` does not parse as an exercise.
pub fn advice(name: &str, text: &str) -> Vec<Report> {
    // An exercise has stricter limits, which are errors.
    let Ok((crate::lessons::LessonFile::Exercise(exercise), errors)) =
        read_with_problems(name, text)
    else {
        return Vec::new();
    };

    let mut problems = Vec::new();
    for WordCount { path, words } in word_counts(&exercise) {
        if words > STEP_WORDS_MAX {
            let message = format!("{words} words are too many for one step");
            let expected = format!("at most {STEP_WORDS_MAX} words, or two steps");
            problems.push(Problem::at(&path, message, expected));
        }
    }
    for (path, text) in texts(&exercise) {
        check_phrases(&path, text, &mut problems);
        check_sentences(&path, text, &mut problems);
    }
    // A strict exercise (version 2) gets these problems as errors from `lint` instead. The check
    // plays the exercise, so the exercise must be valid.
    if !exercise.is_strict() && errors.is_empty() {
        problems.extend(super::hard_coded_values::check(&exercise));
    }
    problems.into_iter().map(|problem| problem.warning(name, text)).collect()
}

fn check_phrases(path: &[Step], text: &str, problems: &mut Vec<Problem>) {
    let text = text.to_lowercase();
    for (phrase, better) in DISCOURAGED_PHRASES {
        if text.contains(phrase) {
            let message = format!("avoid the phrase `{phrase}`");
            problems.push(Problem::at(path, message, format!("a rewrite: {better}")));
        }
    }
}

fn check_sentences(path: &[Step], text: &str, problems: &mut Vec<Problem>) {
    const QUOTED_WORDS: usize = 4;
    for sentence in sentences(text) {
        let words = count_words(sentence);
        if words > SENTENCE_WORDS_MAX {
            let opening = sentence.split_whitespace().take(QUOTED_WORDS).join(" ");
            let message = format!("the sentence `{opening} …` has {words} words");
            problems.push(Problem::at(path, message, format!("at most {SENTENCE_WORDS_MAX}")));
        }
    }
}

/// Splits a text into sentences. The last one may be empty.
fn sentences(text: &str) -> Vec<&str> {
    let mut sentences = Vec::new();
    let mut start = 0;
    for (position, punctuation) in text.match_indices(['.', '!', '?', ':', ';', '\n']) {
        let end = position + punctuation.len();
        // A period inside a number (`1.970`) or a placeholder (`{crash.time}`) does not end the
        // sentence.
        let next = text[end..].chars().next();
        if next.is_none_or(|next| next.is_whitespace() || matches!(next, '"' | '*')) {
            sentences.push(&text[start..end]);
            start = end;
        }
    }
    sentences.push(&text[start..]);
    sentences
}
