//! Finds the replay tokens in a text.
//!
//! Terminals, mail programs and editors wrap a token into *pieces*, with line breaks, quote marks
//! or HTML tags between them. A token states its length and has a checksum, so the pieces are
//! joined only if they give exactly that token.

use std::ops::Range;

use faultlab_lab::replay::token::{self, BadToken, LENGTH_PREFIX_CHARS, is_token_char};
use itertools::Itertools;

/// The shortest word that is taken for a damaged token, unless it starts as short tokens do.
/// `FL3-B` may be a room, and `FL3-xxxx` part of the instructions.
const DAMAGED_CHARS_MIN: usize = 30;
/// The first characters of the length of any token under 4 KiB.
const SHORT_LENGTH: &str = "AA";
const PREFIX_CHARS: usize = "FL3-".len();

/// A token in a text.
#[derive(Clone, Debug)]
pub(super) struct Found {
    /// The token, in one piece.
    pub token: String,
    /// Whether its checksum matches.
    pub is_intact: bool,
    /// Where it is in the text, from its first piece to its last.
    pub range: Range<usize>,
}

/// Lists the tokens in a text, intact or not.
pub(super) fn find(text: &str) -> Vec<Found> {
    let mut found: Vec<Found> = Vec::new();
    for (start, _) in text.match_indices('F') {
        let is_inside_token = found.last().is_some_and(|last| start < last.range.end);
        if !is_inside_token {
            found.extend(intact_at(text, start).or_else(|| damaged_at(text, start)));
        }
    }
    found
}

/// Lists the different tokens in a text. A link's text may repeat its token, whole or shortened.
pub(super) fn distinct(text: &str) -> Vec<String> {
    let found = find(text);
    let is_shortened = |short: &Found| {
        !short.is_intact
            && found.iter().any(|whole| whole.is_intact && whole.token.starts_with(&short.token))
    };
    let mut tokens = Vec::new();
    for whole in found.iter().filter(|token| !is_shortened(token)) {
        if !tokens.contains(&whole.token) {
            tokens.push(whole.token.clone());
        }
    }
    tokens
}

/// Returns whether a text has a word that is too long to be anything but part of a token.
pub(super) fn has_remains(text: &str) -> bool {
    text.split(|c| !is_token_char(c)).any(|word| word.len() >= 2 * DAMAGED_CHARS_MIN)
}

/// Returns the text before a token, without the link that the token ends, if any.
pub(super) fn without_link(before: &str) -> &str {
    if !before.ends_with('#') && !before.ends_with("%23") {
        return before;
    }
    before.trim_end_matches(|c: char| !c.is_whitespace() && !",;<(\"".contains(c))
}

/// Returns whether a text is one token or a link to one, without any other word.
pub(super) fn is_only_token(text: &str) -> bool {
    let [Found { range, .. }] = &find(text)[..] else { return false };
    let around = [without_link(&text[..range.start]), &text[range.end..]];
    !around.iter().any(|text| text.contains(char::is_alphanumeric))
}

/// Returns whether different tokens have different words in front of them, as in a list of
/// students.
pub(super) fn has_several_labels(text: &str) -> bool {
    let mut labelled: Vec<(String, &str)> = Vec::new();
    let mut previous_end = 0;
    for Found { token, range, .. } in find(text) {
        let before = without_link(&text[previous_end..range.start]).trim_end();
        let line = before.rsplit('\n').next().unwrap_or_default();
        let label = line.trim_matches(|c: char| !c.is_alphanumeric());
        previous_end = range.end;
        let is_repeated = labelled.iter().any(|(known, _)| known.starts_with(&token));
        if !label.is_empty() && !is_repeated {
            labelled.push((token, label));
        }
    }
    !labelled.iter().map(|(_, label)| label).all_equal()
}

/// A text in which each token is in one piece.
pub(super) struct Joined {
    pub text: String,
    /// For each of its lines, the number of the line in the original text, from 1.
    line_numbers: Vec<usize>,
}

impl Joined {
    pub(crate) fn of(original: &str) -> Joined {
        let mut joined = Joined { text: String::new(), line_numbers: vec![1] };
        let mut line = 1;
        let mut copied = 0;
        for Found { token, range, .. } in find(original) {
            joined.copy(&original[copied..range.start], &mut line);
            joined.text += &token;
            copied = range.end;
            line += original[range].matches('\n').count();
        }
        joined.copy(&original[copied..], &mut line);
        joined
    }

    fn copy(&mut self, part: &str, line: &mut usize) {
        self.text += part;
        for _ in part.matches('\n') {
            *line += 1;
            self.line_numbers.push(*line);
        }
    }

    /// Returns the original number of the line at `index`, which counts from 0.
    pub(crate) fn line_number(&self, index: usize) -> usize {
        self.line_numbers[index]
    }
}

fn intact_at(text: &str, start: usize) -> Option<Found> {
    let mut token = String::new();
    let rest = join_pieces(&text[start..], LENGTH_PREFIX_CHARS, &mut token)?;
    if !token::is_meant(&token) {
        return None;
    }
    let rest = join_pieces(rest, token::declared_length(&token)?, &mut token)?;
    // A token that expands to too much data has already passed the checksum.
    let is_intact = matches!(token::unwrap(&token), Ok(_) | Err(BadToken::Bomb));
    is_intact.then(|| Found { token, is_intact, range: start..text.len() - rest.len() })
}

fn damaged_at(text: &str, start: usize) -> Option<Found> {
    let word = text[start..].split(|c| !is_token_char(c)).next()?;
    let (prefix, data) = word.split_at_checked(PREFIX_CHARS)?;
    let is_token = token::is_meant(&format!("{prefix}{SHORT_LENGTH}"))
        && (data.starts_with(SHORT_LENGTH) || word.len() >= DAMAGED_CHARS_MIN);
    if !is_token {
        return None;
    }

    // No checksum confirms the following lines, so take only those that cannot be a student's name.
    let mut token = word.to_owned();
    let mut end = start + word.len();
    let length = token::declared_length(word).unwrap_or(0);
    while let Some(line) = text[end..].strip_prefix('\n').and_then(|rest| rest.lines().next()) {
        let piece = line.trim_start_matches(['>', ' ']);
        let is_last = token.len() > word.len() && token.len() + piece.len() == length;
        let is_piece = (piece.len() >= DAMAGED_CHARS_MIN || is_last)
            && piece.chars().all(is_token_char)
            && !token::is_meant(piece);
        if !is_piece || token.len() >= length {
            break;
        }
        token += piece;
        end += 1 + line.len();
    }
    Some(Found { token, is_intact: false, range: start..end })
}

/// Moves characters from `text` to `token` until that has `length`, and returns the rest of the
/// text. Skips markup and punctuation, but never a letter, which could belong to a name.
fn join_pieces<'a>(mut text: &'a str, length: usize, token: &mut String) -> Option<&'a str> {
    while token.len() < length {
        let next = text.chars().next()?;
        if is_token_char(next) {
            token.push(next);
        } else if next.is_alphanumeric() {
            return None;
        }
        text = &text[markup_length(text).unwrap_or(next.len_utf8())..];
    }
    Some(text)
}

/// Returns the length of the HTML tag or entity at the start of a text, if there is one.
fn markup_length(text: &str) -> Option<usize> {
    if let Some(tag) = text.strip_prefix('<') {
        let end = tag.find(['<', '>'])?;
        return tag[end..].starts_with('>').then_some(end + 2);
    }
    let entity = text.strip_prefix('&')?;
    let end = entity.find(|c: char| !c.is_ascii_alphanumeric() && c != '#')?;
    entity[end..].starts_with(';').then_some(end + 2)
}
