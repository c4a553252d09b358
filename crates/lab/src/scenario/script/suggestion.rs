//! The error message for a mistyped line of a script, with a suggested correction.
//!
//! A *sentence* is a command of the script language. A *form* is an example of one kind of
//! sentence, such as `drop MESSAGE n1 -> n2`, whose *keywords* are `drop` and `->`.

use faultlab_sim::script::spelling::{self, ARROW};
use faultlab_sim::script::{FORMS, Sentence};
use itertools::Itertools;
use strsim::{jaro_winkler, normalized_levenshtein};

use crate::parse::Problem;

/// Two words that are at least this similar differ by a typo or an ending.
const SIMILARITY_MIN: f64 = 0.8;
/// What people write for `at` or an arrow.
const PREPOSITIONS: [&str; 5] = ["to", "on", "in", "-", ">"];
/// Number of words that are considered, because the search takes quadratic time. Only a sentence
/// that lists a long log has more.
const WORDS_MAX: usize = 16;

/// Describes a line that is not a sentence. Its `help` is the likeliest correction.
pub fn not_a_sentence(text: &str) -> Problem {
    let mut words = spelling::words(text);
    words.truncate(WORDS_MAX);
    let correction = corrected(&words).map(|sentence| sentence.to_string());

    // A valid `at 2s:` has been removed by now, so a leading `at` means that the time is malformed.
    let is_timed = words.first().is_some_and(|word| word.eq_ignore_ascii_case("at"));
    let corrected_words = correction.as_deref().map_or(words, spelling::words);
    let expected = if is_timed {
        "the form `at 2s: SENTENCE`".to_owned()
    } else if let Some(form) = nearest_form(&corrected_words) {
        format!("the form `{form}`")
    } else {
        let verbs = FORMS.into_iter().filter_map(|form| keywords(form).next()).dedup().join(", ");
        format!("a sentence such as `crash n1`, with one of the verbs {verbs}")
    };

    let help = correction.map(|sentence| format!("did you mean `{sentence}`?"));
    Problem { help, ..Problem::at(&[], format!("`{text}` isn't a sentence"), expected) }
}

/// Makes a valid sentence by replacing one word with a keyword, the more similar the better.
fn corrected(words: &[String]) -> Option<Sentence> {
    let mut best = None;
    let mut best_similarity = 0.0;
    // Also try `times out` as a single keyword, so that it can replace the one word `timeout`.
    for keyword in FORMS.into_iter().flat_map(keywords).chain(["times out"]) {
        for (index, word) in words.iter().enumerate() {
            let similarity = jaro_winkler(&word.to_lowercase(), keyword);
            let is_typo = similarity >= SIMILARITY_MIN && word != keyword;
            let is_wrong_preposition =
                [ARROW, "at"].contains(&keyword) && PREPOSITIONS.contains(&word.as_str());
            if (is_typo || is_wrong_preposition)
                && similarity >= best_similarity
                && let Some(sentence) = parse_with_replacement(words, index, keyword)
            {
                best = Some(sentence);
                best_similarity = similarity;
            }
        }
    }
    best
}

fn parse_with_replacement(words: &[String], index: usize, keyword: &str) -> Option<Sentence> {
    let mut changed = words.to_vec();
    keyword.clone_into(&mut changed[index]);
    Sentence::parse(&changed.join(" "))
}

/// Returns the form that is most like the words, unless they resemble no keyword at all.
fn nearest_form(words: &[String]) -> Option<&'static str> {
    let text = words.join(" ").to_lowercase();
    FORMS
        .into_iter()
        .filter_map(|form| Some((form, form_score(&text, form)?)))
        .max_by(|(_, score), (_, other_score)| score.total_cmp(other_score))
        .map(|(form, _)| form)
}

/// Rates how much `text` is like a form, mainly by the keywords that it has. Returns `None` if it
/// has none, not even misspelled.
fn form_score(text: &str, form: &str) -> Option<f64> {
    let mut keyword_score = 0.0;
    for keyword in keywords(form) {
        let similarity =
            text.split(' ').map(|word| jaro_winkler(word, keyword)).fold(0.0, f64::max);
        if similarity >= SIMILARITY_MIN {
            keyword_score += similarity;
        }
    }
    let overall_similarity = normalized_levenshtein(text, &form.to_lowercase());
    // Each matching keyword adds at least 0.8. The similarity of the whole text adds at most 0.5,
    // so it mainly breaks ties.
    (keyword_score > 0.0).then_some(keyword_score + overall_similarity / 2.0)
}

/// Lists a form's arrows and lowercase words, leaving out placeholders such as `n1` and `MESSAGE`.
fn keywords(form: &str) -> impl Iterator<Item = &str> {
    form.split(' ').filter(|word| *word == ARROW || word.chars().all(|c| c.is_ascii_lowercase()))
}
