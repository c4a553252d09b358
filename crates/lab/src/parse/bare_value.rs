//! Finds the whole of a value that is written without quotes, such as `5–20 ms` or `n1 n2`.
//!
//! RON sees several tokens in such a value, and reports an error at one of them.

use std::ops::Range;

use super::source_map::{Kind, Token};
use super::spellings;

/// A value on one line, without quotes or brackets.
pub(super) struct BareValue {
    /// The indices of its tokens.
    pub tokens: Range<usize>,
    /// Whether it follows a field's name. Otherwise it is an item of a list or a tuple.
    pub is_field_value: bool,
}

/// A text and its tokens.
pub(super) struct Source<'a> {
    pub text: &'a str,
    pub tokens: &'a [Token],
}

impl Source<'_> {
    /// Returns the bare value that the token `at` is part of.
    pub(crate) fn bare_value(&self, at: usize) -> Option<BareValue> {
        // An error at the end of the file has no token.
        self.tokens.get(at)?;
        if let Some(tokens) = self.field_value_before(at)
            && tokens.contains(&at)
        {
            return Some(BareValue { tokens, is_field_value: true });
        }

        let before = self.tokens[..at].iter().rposition(|token| !can_be_in_value(token.kind));
        let start = before.map_or(0, |index| index + 1);
        let follows_separator = before.is_none_or(|index| {
            matches!(self.tokens[index].kind, Kind::Punctuation(',' | '(' | '['))
        });
        let tokens = start..self.end_of_value(start)?;
        (follows_separator && tokens.contains(&at))
            .then_some(BareValue { tokens, is_field_value: false })
    }

    /// Returns the text of some tokens, with the gaps between them.
    pub(crate) fn text_of(&self, tokens: &Range<usize>) -> &str {
        &self.text[self.tokens[tokens.start].range.start..self.tokens[tokens.end - 1].range.end]
    }

    /// Returns whether two of the tokens look like two items that lack a comma, as in `[1s 2s]`.
    pub(crate) fn has_adjacent_numbers(&self, tokens: &Range<usize>) -> bool {
        let is_number = |token: &Token| {
            let text = &self.text[token.range.clone()];
            text.starts_with(|c: char| c.is_ascii_digit()) && !text.ends_with('.')
        };
        self.tokens[tokens.clone()].windows(2).any(|pair| pair.iter().all(is_number))
    }

    /// Returns whether the tokens have two words in a row, other than in `1 ms to 2 ms`.
    pub(crate) fn is_prose(&self, tokens: &Range<usize>) -> bool {
        let is_word = |token: &Token| {
            token.kind == Kind::Word && !self.text[token.range.clone()].eq_ignore_ascii_case("to")
        };
        self.tokens[tokens.clone()].windows(2).any(|pair| pair.iter().all(is_word))
    }

    /// Returns the bare value of the last field that is named before the token `at`. The value
    /// includes a comma that cannot start another field, as in `loss: 0,5` and `nodes: n1, n2`.
    fn field_value_before(&self, at: usize) -> Option<Range<usize>> {
        let is_comma = |token: &Token| token.kind == Kind::Punctuation(',');
        let colon = self.tokens[..at]
            .iter()
            .rposition(|token| !can_be_in_value(token.kind) && !is_comma(token))?;
        if self.tokens[colon].kind != Kind::Punctuation(':') {
            return None;
        }

        let start = colon + 1;
        let mut end = self.end_of_value(start)?;
        while self.tokens.get(end).is_some_and(is_comma)
            && let Some(next_end) = self.end_of_value(end + 1)
            && self.is_on_same_line(end + 1)
            && spellings::continues_value(self.text_of(&(end + 1..next_end)))
        {
            end = next_end;
        }
        Some(start..end)
    }

    /// If a bare value starts at the token `start`, returns the index of the comma or the closing
    /// bracket after it.
    fn end_of_value(&self, start: usize) -> Option<usize> {
        let rest = self.tokens.get(start..)?;
        let end = start + rest.iter().take_while(|token| can_be_in_value(token.kind)).count();
        let next = self.tokens.get(end).map(|token| token.kind);
        let is_complete = matches!(next, None | Some(Kind::Punctuation(',' | ')' | ']' | '}')));
        let is_one_line = (start + 1..end).all(|index| self.is_on_same_line(index));
        (end > start && is_complete && is_one_line).then_some(end)
    }

    /// Returns whether no line break or comment separates a token from the one before it.
    fn is_on_same_line(&self, at: usize) -> bool {
        let gap = &self.text[self.tokens[at - 1].range.end..self.tokens[at].range.start];
        !gap.contains(['\n', '/'])
    }
}

/// The marks are those of `100/s`, `5 %`, `1..=2s` and `1…2s`.
fn can_be_in_value(kind: Kind) -> bool {
    matches!(kind, Kind::Word | Kind::Number | Kind::Punctuation('/' | '%' | '=' | '\u{2026}'))
}
