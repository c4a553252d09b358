//! Style checks for lesson text. They produce warnings, never errors.

use super::word_counts;
use crate::lab::parse::source_map::Step;
use crate::lab::parse::source_map::Step::{Field, Item};
use crate::lab::{Problem, Report};
use crate::lessons::format::extract_text::texts;
use crate::lessons::parse_lesson::read_with_problems;

/// Recommended maximum number of words that a lesson step shows before the learner acts.
pub const STEP_WORDS_MAX: usize = 60;
/// Recommended maximum number of words in a sentence.
pub const SENTENCE_WORDS_MAX: usize = 25;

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

/// Returns style warnings with their positions, or none if `text` does not parse as a lesson.
pub fn advice(name: &str, text: &str) -> Vec<Report> {
    // Version 3 has stricter limits, which are errors.
    if crate::lessons::version::is_course_lesson(text) {
        return Vec::new();
    }
    let Ok((lesson, mistakes)) = read_with_problems(name, text) else { return Vec::new() };
    let mut problems = Vec::new();
    for (k, field, words) in word_counts(&lesson) {
        if words > STEP_WORDS_MAX {
            let path = [Field("beats"), Item(k), Field(field)];
            let message = format!("{words} words are too many for one step");
            let expected = format!("at most {STEP_WORDS_MAX} words, or two steps");
            problems.push(Problem::at(&path, message, expected));
        }
    }
    for (path, text) in texts(&lesson) {
        problems.extend(check_phrases(&path, text).chain(check_sentences(&path, text)));
    }
    if !lesson.is_strict() && mistakes.is_empty() {
        problems.extend(super::hard_coded_values::check(&lesson));
    }
    problems.into_iter().map(|problem| problem.warning(name, text)).collect()
}

fn check_phrases<'a>(path: &'a [Step], text: &str) -> impl Iterator<Item = Problem> + use<'a> {
    let text = text.to_lowercase();
    let found = DISCOURAGED_PHRASES.iter().filter(move |(phrase, _)| text.contains(phrase));
    found.map(move |(phrase, better)| {
        Problem::at(path, format!("avoid the phrase `{phrase}`"), format!("a rewrite: {better}"))
    })
}

fn check_sentences<'a>(path: &'a [Step], text: &'a str) -> impl Iterator<Item = Problem> + use<'a> {
    let ends = |c: char| matches!(c, '.' | '!' | '?' | ':' | ';' | '\n');
    let mut rest = text;
    let sentences = std::iter::from_fn(move || {
        if rest.is_empty() {
            return None;
        }
        // A period inside a number (`1.970`) or a placeholder (`{crash.time}`) does not end the
        // sentence.
        let last = rest.char_indices().find(|(at, c)| {
            let after = rest[at + c.len_utf8()..].chars().next();
            ends(*c) && after.is_none_or(|next| next.is_whitespace() || matches!(next, '"' | '*'))
        });
        let end = last.map_or(rest.len(), |(at, c)| at + c.len_utf8());
        let (sentence, after) = rest.split_at(end);
        rest = after;
        Some(sentence)
    });
    sentences.filter_map(move |sentence| {
        let words = sentence.split_whitespace().count();
        let begin: Vec<&str> = sentence.split_whitespace().take(4).collect();
        (words > SENTENCE_WORDS_MAX).then(|| {
            let message = format!("the sentence `{} …` has {words} words", begin.join(" "));
            Problem::at(path, message, format!("at most {SENTENCE_WORDS_MAX}"))
        })
    })
}
