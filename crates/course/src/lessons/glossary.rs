//! The glossary: technical terms, each with a definition and a lesson or scenario that shows it.

use std::collections::BTreeMap;
use std::sync::{LazyLock, OnceLock};

use faultlab_lab::parse::translate_ron_errors::letters;
use serde::Deserialize;

/// A group of related terms.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Section {
    pub title: String,
    pub terms: Vec<Term>,
}

/// One entry of the glossary.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Term {
    pub name: String,
    /// Synonyms, and related terms that the definition covers.
    #[serde(default)]
    pub aliases: Vec<String>,
    pub definition: String,
    pub see: See,
}

/// The built-in lesson or scenario that demonstrates a glossary term.
#[derive(Debug, Deserialize)]
pub enum See {
    Lesson(String),
    Scenario(String),
}

impl Term {
    /// Iterates over the term's name and its aliases.
    pub fn names(&self) -> impl Iterator<Item = &str> {
        std::iter::once(&self.name).chain(&self.aliases).map(String::as_str)
    }

    /// Returns whether the term's name or one of its aliases contains every word of `query`.
    pub fn matches(&self, query: &str) -> bool {
        self.names().any(|name| contains_words(name, query))
    }
}

/// Returns whether a name contains every word of the query, ignoring case.
pub fn contains_words(name: &str, query: &str) -> bool {
    let name = name.to_lowercase();
    query.to_lowercase().split_whitespace().all(|word| name.contains(word))
}

/// Returns the glossary's sections in reading order.
pub fn sections() -> &'static [Section] {
    static SECTIONS: OnceLock<Vec<Section>> = OnceLock::new();
    SECTIONS.get_or_init(|| {
        ron::from_str(faultlab_assets::GLOSSARY).expect("a test reads the glossary")
    })
}

/// Iterates over all terms in reading order.
pub fn terms() -> impl Iterator<Item = &'static Term> {
    sections().iter().flat_map(|section| &section.terms)
}

/// Finds a term by its name or an alias, ignoring case, punctuation and a plural `s`.
pub fn find(query: &str) -> Option<&'static Term> {
    // The keys are the names reduced by `letters` to their lower-case letters and digits.
    static BY_NAME: LazyLock<BTreeMap<String, &'static Term>> = LazyLock::new(|| {
        let mut by_name = BTreeMap::new();
        for term in terms() {
            for name in term.names() {
                by_name.entry(letters(name).collect()).or_insert(term);
            }
        }
        by_name
    });
    let look_up = |name: &str| BY_NAME.get(&letters(name).collect::<String>()).copied();
    look_up(query).or_else(|| look_up(query.trim().strip_suffix('s')?))
}

/// Lists the terms that a text uses, in order of appearance. Where names overlap, as "gray failure"
/// and "failure" do, the longer one wins.
pub fn terms_used_in(text: &str) -> Vec<&'static Term> {
    // `+` does not split a word, because terms such as `2f+1` contain it.
    let is_separator = |character: char| !character.is_alphanumeric() && character != '+';
    let words: Vec<&str> = text.split(is_separator).filter(|word| !word.is_empty()).collect();

    let mut used: Vec<&Term> = Vec::new();
    let mut position = 0;
    while position < words.len() {
        let Some((term, word_count)) = longest_leading_term(&words[position..]) else {
            position += 1;
            continue;
        };
        if used.iter().all(|earlier| earlier.name != term.name) {
            used.push(term);
        }
        position += word_count;
    }
    used
}

/// Returns the term with the longest name that `words` start with, and that name's length in words.
fn longest_leading_term(words: &[&str]) -> Option<(&'static Term, usize)> {
    const NAME_WORDS_MAX: usize = 4;
    for word_count in (1..=NAME_WORDS_MAX.min(words.len())).rev() {
        if let Some(term) = find(&words[..word_count].join(" ")) {
            return Some((term, word_count));
        }
    }
    None
}
