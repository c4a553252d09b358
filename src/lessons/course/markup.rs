//! The text of a beat: `**terms**`, `{values}` and `[words](what they point at)`.

use super::claim::Claim;
use super::picture::Picture;

/// A run of text with one emphasis.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Piece {
    pub text: String,
    pub is_term: bool,
    /// The index of its pointer.
    pub pointer: Option<usize>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Phrase {
    pub pieces: Vec<Piece>,
    pub pointers: Vec<Vec<Claim>>,
    /// The `{values}` that the picture lacks.
    pub missing: Vec<String>,
    /// Whether its text could have pointers, unlike a literal one.
    pub has_markup: bool,
}

/// Splits `words](targets)rest` into its three parts. Targets may contain brackets.
fn split_pointer(text: &str) -> Option<[&str; 3]> {
    let (words, rest) = text.split_once("](").filter(|it| !it.0.contains('['))?;
    let mut depth = 1;
    let end = rest.find(|c| {
        depth += i32::from(c == '(') - i32::from(c == ')');
        depth == 0
    })?;
    Some([words, &rest[..end], &rest[end + 1..]])
}

impl Phrase {
    /// Takes a text as it is.
    pub fn literal(text: &str) -> Phrase {
        Phrase {
            pieces: vec![Piece { text: text.to_owned(), is_term: false, pointer: None }],
            ..Phrase::default()
        }
    }

    /// Reads a beat's two texts as one. Also returns the number of pieces that the first has.
    pub fn of_two([first, second]: [&str; 2], picture: &Picture) -> (Phrase, usize) {
        let count = if first.is_empty() { 0 } else { Phrase::of(first, picture).pieces.len() };
        let mut phrase = Phrase { has_markup: true, ..Phrase::default() };
        if !first.is_empty() {
            phrase.append(first, picture);
        }
        if !second.is_empty() {
            phrase.append(&format!("{}{second}", if first.is_empty() { "" } else { " " }), picture);
        }
        (phrase, count)
    }

    /// Reads a text, and fills its values in from `picture`.
    pub fn of(text: &str, picture: &Picture) -> Phrase {
        let mut phrase = Phrase { has_markup: true, ..Phrase::default() };
        phrase.append(text, picture);
        phrase
    }

    fn append(&mut self, mut text: &str, picture: &Picture) {
        while let Some((before, after)) = text.split_once('[') {
            self.add(before, None, picture);
            let Some([words, targets, rest]) = split_pointer(after) else {
                self.add("[", None, picture);
                text = after;
                continue;
            };
            self.add(words, Some(self.pointers.len()), picture);
            self.pointers.push(Claim::all(targets));
            text = rest;
        }
        self.add(text, None, picture);
    }

    fn add(&mut self, text: &str, pointer: Option<usize>, picture: &Picture) {
        for (index, mut part) in text.split("**").enumerate() {
            let mut text = String::new();
            while let Some((before, (id, rest))) = part
                .split_once('{')
                .and_then(|(before, rest)| Some((before, rest.split_once('}')?)))
            {
                let value = picture.values(id).next().flatten();
                self.missing.extend(value.is_none().then(|| id.to_owned()));
                text.extend([before, value.as_deref().unwrap_or("?")]);
                part = rest;
            }
            self.pieces.push(Piece { text: text + part, is_term: index % 2 == 1, pointer });
        }
    }

    pub fn plain(&self) -> String {
        self.pieces.iter().map(|it| &*it.text).collect()
    }
}

pub(crate) fn plain(text: &str) -> String {
    Phrase::of(text, &Picture::default()).plain()
}

pub(crate) fn terms(text: &str) -> Vec<String> {
    let pieces = Phrase::of(text, &Picture::default()).pieces.into_iter();
    pieces.filter(|it| it.is_term).map(|it| it.text).collect()
}
