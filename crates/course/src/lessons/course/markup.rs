//! Parses the markup in the text of a beat, which is one page of a lesson.
//!
//! - `**quorum**` is a *term* that the beat introduces.
//! - `{store.queue}` is replaced with that value from the beat's picture.
//! - `[the leader](n1.role = leader)` is a *pointer*. It highlights its words together with
//!   something in the picture, about which it may make *claims*.

use super::claim::Claim;
use super::format::Beat;
use super::picture::Picture;

/// A run of text with one emphasis.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Piece {
    pub text: String,
    pub is_term: bool,
    /// The index in `Phrase::pointers` of the pointer whose words these are.
    pub pointer: Option<usize>,
}

/// A parsed text.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Phrase {
    pub pieces: Vec<Piece>,
    /// The claims of each pointer, in the order of the text.
    pub pointers: Vec<Vec<Claim>>,
    /// The `{values}` that the picture lacks.
    pub(crate) missing: Vec<String>,
    /// Whether its text could have pointers, unlike a literal one.
    pub(crate) has_markup: bool,
}

/// A beat's two texts as one phrase, so that their pointers are numbered together.
pub struct BeatText {
    pub phrase: Phrase,
    /// The number of pieces that go above the picture.
    above_count: usize,
}

impl BeatText {
    pub fn of(beat: &Beat, picture: &Picture) -> BeatText {
        let [above, beneath] = beat.texts();
        let mut phrase = Phrase { has_markup: true, ..Phrase::default() };
        if !above.is_empty() {
            phrase.append(above, picture);
        }
        let above_count = phrase.pieces.len();

        if !beneath.is_empty() {
            let separator = if above.is_empty() { "" } else { " " };
            phrase.append(&format!("{separator}{beneath}"), picture);
        }
        BeatText { phrase, above_count }
    }

    /// Returns the pieces above the picture.
    pub fn intro(&self) -> &[Piece] {
        &self.phrase.pieces[..self.above_count]
    }

    /// Returns the pieces beneath the picture.
    pub fn question(&self) -> &[Piece] {
        &self.phrase.pieces[self.above_count..]
    }
}

/// Splits `words](targets)rest` into its three parts. Targets may contain brackets.
fn split_pointer(text: &str) -> Option<[&str; 3]> {
    let (words, after_words) = text.split_once("](")?;
    if words.contains('[') {
        return None;
    }

    let mut depth = 1;
    for (index, character) in after_words.char_indices() {
        match character {
            '(' => depth += 1,
            ')' => depth -= 1,
            _ => {}
        }
        if depth == 0 {
            return Some([words, &after_words[..index], &after_words[index + 1..]]);
        }
    }
    None
}

impl Phrase {
    /// Takes a text as it is.
    pub(crate) fn literal(text: &str) -> Phrase {
        Phrase {
            pieces: vec![Piece { text: text.to_owned(), is_term: false, pointer: None }],
            ..Phrase::default()
        }
    }

    /// Reads a text, and fills its values in from `picture`.
    pub fn of(text: &str, picture: &Picture) -> Phrase {
        let mut phrase = Phrase { has_markup: true, ..Phrase::default() };
        phrase.append(text, picture);
        phrase
    }

    /// Parses a text and adds its pieces and pointers. A `[` that begins no pointer stays as text.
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

    /// Adds a piece for each part of a text that lies inside or outside `**`.
    fn add(&mut self, text: &str, pointer: Option<usize>, picture: &Picture) {
        for (index, part) in text.split("**").enumerate() {
            let text = self.fill_in_values(part, picture);
            self.pieces.push(Piece { text, is_term: index % 2 == 1, pointer });
        }
    }

    /// Replaces each `{id}` with its value. One that the picture lacks becomes `?`, and is noted.
    fn fill_in_values(&mut self, mut text: &str, picture: &Picture) -> String {
        let mut filled = String::new();
        while let Some((before, after_brace)) = text.split_once('{')
            && let Some((id, after)) = after_brace.split_once('}')
        {
            filled.push_str(before);
            if let Some(value) = picture.values(id).next().flatten() {
                filled.push_str(&value);
            } else {
                filled.push('?');
                self.missing.push(id.to_owned());
            }
            text = after;
        }
        filled + text
    }

    pub fn plain(&self) -> String {
        self.pieces.iter().map(|piece| &*piece.text).collect()
    }
}

/// Removes the markup from a text. Without a picture, each `{value}` becomes `?`.
pub fn plain(text: &str) -> String {
    Phrase::of(text, &Picture::default()).plain()
}

pub fn terms(text: &str) -> Vec<String> {
    let pieces = Phrase::of(text, &Picture::default()).pieces.into_iter();
    pieces.filter(|piece| piece.is_term).map(|piece| piece.text).collect()
}
