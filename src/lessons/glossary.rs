//! The glossary: technical terms, each with a definition and a lesson or scenario that shows it.

use std::collections::BTreeMap;
use std::sync::{LazyLock, OnceLock};

use serde::Deserialize;

use crate::lab::parse::translate_ron_errors::letters;

/// A group of related terms.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Section {
    pub(crate) title: String,
    pub(crate) terms: Vec<Term>,
}

/// One entry of the glossary.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Term {
    pub(crate) name: String,
    /// Synonyms, and related terms that the definition covers.
    #[serde(default)]
    pub(crate) aliases: Vec<String>,
    pub(crate) definition: String,
    pub(crate) see: See,
}

/// The built-in lesson or scenario that demonstrates a glossary term.
#[derive(Debug, Deserialize)]
pub(crate) enum See {
    Lesson(String),
    Scenario(String),
}

impl Term {
    /// Iterates over the term's name and its aliases.
    pub(crate) fn names(&self) -> impl Iterator<Item = &str> {
        std::iter::once(&self.name).chain(&self.aliases).map(String::as_str)
    }

    /// Returns whether the term's name or one of its aliases contains every word of `query`.
    pub(crate) fn matches(&self, query: &str) -> bool {
        self.names().any(|name| contains_words(name, query))
    }
}

/// Returns whether a name contains every word of the query, ignoring case.
pub(crate) fn contains_words(name: &str, query: &str) -> bool {
    let name = name.to_lowercase();
    query.to_lowercase().split_whitespace().all(|word| name.contains(word))
}

/// Returns the glossary's sections in reading order.
pub(crate) fn sections() -> &'static [Section] {
    static SECTIONS: OnceLock<Vec<Section>> = OnceLock::new();
    SECTIONS.get_or_init(|| {
        ron::from_str(include_str!("../../assets/glossary.ron")).expect("a test reads the glossary")
    })
}

/// Iterates over all terms in reading order.
pub(crate) fn terms() -> impl Iterator<Item = &'static Term> {
    sections().iter().flat_map(|section| &section.terms)
}

/// Finds a term by its name or an alias, ignoring case, punctuation and a plural `s`.
pub(crate) fn find(query: &str) -> Option<&'static Term> {
    static BY_NAME: LazyLock<BTreeMap<String, &'static Term>> = LazyLock::new(|| {
        let mut by_name = BTreeMap::new();
        for term in terms() {
            for name in term.names() {
                by_name.entry(letters(name).collect()).or_insert(term);
            }
        }
        by_name
    });
    let named = |query: &str| BY_NAME.get(&letters(query).collect::<String>()).copied();
    named(query).or_else(|| named(query.trim().strip_suffix('s')?))
}

/// Lists the terms that a text uses, in order of appearance. Where names overlap, as "gray failure"
/// and "failure" do, the longer one wins.
pub(crate) fn terms_used_in(text: &str) -> Vec<&'static Term> {
    const NAME_WORDS_MAX: usize = 4;
    let words: Vec<&str> =
        text.split(|c: char| !c.is_alphanumeric() && c != '+').filter(|w| !w.is_empty()).collect();
    let (mut found, mut at): (Vec<&Term>, usize) = (Vec::new(), 0);
    while at < words.len() {
        let mut lengths = (1..=NAME_WORDS_MAX.min(words.len() - at)).rev();
        let named =
            lengths.find_map(|length| Some((find(&words[at..at + length].join(" "))?, length)));
        if let Some((term, _)) =
            named.filter(|(term, _)| found.iter().all(|it| it.name != term.name))
        {
            found.push(term);
        }
        at += named.map_or(1, |(_, length)| length);
    }
    found
}
