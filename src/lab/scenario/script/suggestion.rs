//! Finds the sentence that a mistyped line is nearest to.

use strsim::{jaro_winkler, normalized_levenshtein};

use crate::lab::parse::Problem;
use crate::sim::script::spelling::{self, ARROW};
use crate::sim::script::{FORMS, Sentence};

/// Two words that are at least this similar differ by a typo or an ending.
const SIMILARITY_MIN: f64 = 0.8;
/// What people write for `at` or an arrow.
const PREPOSITIONS: [&str; 5] = ["to", "on", "in", "-", ">"];
/// No sentence but a long log has more words, and the search grows with their square.
const WORDS_MAX: usize = 16;

/// Lists the words of a form that are written as they are.
fn keywords(form: &str) -> impl Iterator<Item = &str> {
    form.split(' ').filter(|it| *it == ARROW || it.chars().all(|c| c.is_ascii_lowercase()))
}

/// Returns the sentence that differs from the words in one keyword, and least of all.
fn corrected(words: &[String]) -> Option<Sentence> {
    let mut found: Vec<(f64, Sentence)> = Vec::new();
    for keyword in FORMS.into_iter().flat_map(keywords).chain(["times out"]) {
        for (index, word) in words.iter().enumerate() {
            let mut changed = words.to_vec();
            keyword.clone_into(&mut changed[index]);
            let similarity = jaro_winkler(&word.to_lowercase(), keyword);
            let is_link = [ARROW, "at"].contains(&keyword) && PREPOSITIONS.contains(&&**word);
            if (similarity >= SIMILARITY_MIN || is_link) && *word != keyword {
                found.extend(Sentence::parse(&changed.join(" ")).map(|it| (similarity, it)));
            }
        }
    }
    found.into_iter().max_by(|a, b| a.0.total_cmp(&b.0)).map(|it| it.1)
}

/// Returns the form whose keywords the words come closest to, unless they have none.
fn nearest_form(words: &[String]) -> Option<&'static str> {
    let text = words.join(" ").to_lowercase();
    let score = |form: &'static str| {
        let best =
            |keyword| text.split(' ').map(|it| jaro_winkler(it, keyword)).fold(0.0, f64::max);
        let shared: f64 = keywords(form).map(best).filter(|it| *it >= SIMILARITY_MIN).sum();
        let likeness = normalized_levenshtein(&text, &form.to_lowercase());
        (shared > 0.0).then_some((shared + likeness / 2.0, form))
    };
    FORMS.into_iter().filter_map(score).max_by(|a, b| a.0.total_cmp(&b.0)).map(|it| it.1)
}

/// Describes a line that is not a sentence. Its `help` is the likeliest correction.
pub(crate) fn not_a_sentence(text: &str) -> Problem {
    let mut words = spelling::words(text);
    words.truncate(WORDS_MAX);
    let meant = corrected(&words).map(|it| it.to_string());
    let is_timed = words.first().is_some_and(|it| it.eq_ignore_ascii_case("at"));
    let expected = match nearest_form(&meant.as_deref().map_or(words, spelling::words)) {
        _ if is_timed => "the form `at 2s: SENTENCE`".to_owned(),
        Some(form) => format!("the form `{form}`"),
        None => {
            let mut verbs: Vec<_> =
                FORMS.into_iter().filter_map(|it| keywords(it).next()).collect();
            verbs.dedup();
            format!("a sentence such as `crash n1`, with one of the verbs {}", verbs.join(", "))
        }
    };
    let help = meant.map(|it| format!("did you mean `{it}`?"));
    Problem { help, ..Problem::at(&[], format!("`{text}` isn't a sentence"), expected) }
}
