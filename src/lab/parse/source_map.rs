//! Locates tokens and values in RON text, by byte offset or by path.
//!
//! The tokenizer is lenient: it accepts typographic quotes, spaces and dashes, and hyphenated names
//! such as `crash-recovery`.
//!
//! Deserialization discards source locations, so validation can only report a path. This module
//! maps that path back to a location. If it cannot follow the whole path, it returns the last
//! location that it reached. It never fails, whatever the input.

use std::ops::Range;

use super::former_names;
use super::translate_ron_errors::same_name;
pub(crate) use crate::sim::lookalikes::{is_blank, to_ascii};

/// Maximum nesting depth. The parser rejects deeper values.
pub const DEPTH_MAX: usize = 64;
/// The prefix of a raw identifier: `r#nodes` is the same name as `nodes`.
const RAW_PREFIX: &str = "r#";

/// One component of the path from the root of a RON file to a value in it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Step {
    /// A struct field, by name.
    Field(&'static str),
    /// An element of a list or tuple, by index. The content of `Node("n1")` is item 0.
    Item(usize),
    /// An entry of a map `{ "name": … }`, by index from 0. It resolves to the location of the key.
    Entry(usize),
}

/// The kind of a token.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Kind {
    /// A name, such as `Leader` or `nodes`.
    Word,
    /// A number, with or without a unit.
    Number,
    /// A string or character literal.
    Quoted,
    /// One of `( ) [ ] { } : ,`, or an unexpected character.
    Punctuation(char),
}

/// A token and its byte range.
#[derive(Clone, Debug)]
pub(crate) struct Token {
    pub(crate) kind: Kind,
    pub(crate) range: Range<usize>,
}

/// Splits RON text into tokens, skipping any leading attributes such as `#![enable(…)]`.
pub(crate) fn tokens(text: &str) -> impl Iterator<Item = Token> {
    Tokenizer { text, at: header_length(text) }
}

/// Returns the length of the attributes, such as `#![enable(implicit_some)]`, that precede the
/// value. An attribute that is never closed does not count.
pub(super) fn header_length(text: &str) -> usize {
    let (mut tokens, mut length) = (Tokenizer { text, at: 0 }, 0);
    while tokens.by_ref().take(3).map(|token| token.kind).eq(['#', '!', '['].map(Kind::Punctuation))
    {
        match tokens.find(|token| matches!(token.kind, Kind::Punctuation('[' | ']' | ':'))) {
            Some(Token { kind: Kind::Punctuation(']'), range }) => length = range.end,
            _ => break,
        }
    }
    length
}

/// Returns the range of the token at or after `offset`. Unlike `token_at`, it also searches leading
/// attributes such as `#![enable(…)]`.
pub(super) fn header_token_at(text: &str, offset: usize) -> Range<usize> {
    let found = Tokenizer { text, at: 0 }.find(|token| token.range.end > offset);
    found.map_or(text.len()..text.len(), |token| token.range)
}

/// Returns the range of the token at or after `offset`, or an empty range at the end of the text.
pub fn token_at(text: &str, offset: usize) -> Range<usize> {
    let found = tokens(text).find(|token| token.range.end > offset);
    found.map_or(text.len()..text.len(), |token| token.range)
}

/// Returns the range of the first bracket that is nested deeper than `DEPTH_MAX`, if any.
pub fn too_deep(text: &str) -> Option<Range<usize>> {
    let mut depth = 0_usize;
    let mut deep = tokens(text).filter(|token| match token.kind {
        Kind::Punctuation('(' | '[' | '{') => {
            depth += 1;
            depth > DEPTH_MAX
        }
        Kind::Punctuation(')' | ']' | '}') => {
            depth = depth.saturating_sub(1);
            false
        }
        _ => false,
    });
    deep.next().map(|token| token.range)
}

/// Returns the byte offset of a line and column, both counted from 1, columns in characters.
pub fn offset(text: &str, line: usize, column: usize) -> usize {
    let mut start = 0;
    for (number, row) in text.split_inclusive('\n').enumerate() {
        if number + 1 == line {
            let place = row.char_indices().nth(column.saturating_sub(1));
            return start + place.map_or(row.len(), |(at, _)| at);
        }
        start += row.len();
    }
    text.len()
}

/// Returns the line and column of a byte offset, both counted from 1, columns in characters.
pub fn line_and_column(text: &str, offset: usize) -> (usize, usize) {
    let before = &text[..text.floor_char_boundary(offset)];
    let line = before.matches('\n').count() + 1;
    let start = before.rfind('\n').map_or(0, |at| at + 1);
    (line, before[start..].chars().count() + 1)
}

/// Returns the range of the value at `path`, or of its closest ancestor that exists in the text.
pub fn locate(text: &str, path: &[Step]) -> Range<usize> {
    let tokens: Vec<Token> = tokens(text).collect();
    let mut finder = PathCursor { text, tokens: &tokens, at: 0 };
    let mut place = finder.value_head();
    for step in path {
        let Some(found) = finder.enter(*step) else { break };
        place = finder.enter_some().filter(|_| !matches!(step, Step::Entry(_))).unwrap_or(found);
    }
    place
}

/// Returns whether the top-level value has a field called `name`.
pub fn has_field(text: &str, name: &'static str) -> bool {
    let tokens: Vec<Token> = tokens(text).collect();
    PathCursor { text, tokens: &tokens, at: 0 }.enter(Step::Field(name)).is_some()
}

/// Locates the field `name` of the top-level RON value. Returns two byte ranges: the whole field
/// with its name and trailing comma, and the field's value alone.
pub(crate) fn locate_field(text: &str, name: &'static str) -> Option<[Range<usize>; 2]> {
    let tokens: Vec<Token> = tokens(text).collect();
    let mut finder = PathCursor { text, tokens: &tokens, at: 0 };
    finder.enter(Step::Field(name))?;
    let (value, after) = (finder.at, finder.skip_value(finder.at));
    // The field's name and its colon are the two tokens before its value.
    let (name, colon) = (tokens[value - 2].range.start, tokens[value - 1].range.end);
    let end = tokens[after - 1].range.end;
    let comma = tokens.get(after).filter(|token| token.kind == Kind::Punctuation(','));
    Some([name..comma.map_or(end, |comma| comma.range.end), colon..end])
}

/// A cursor over the tokens of a RON file. It descends through nested values to find the one that a
/// path, such as `network.loss`, refers to.
struct PathCursor<'a> {
    text: &'a str,
    tokens: &'a [Token],
    /// Index in `tokens` of the first token of the RON value that the cursor is at.
    at: usize,
}

impl PathCursor<'_> {
    fn kind(&self, at: usize) -> Option<Kind> {
        self.tokens.get(at).map(|token| token.kind)
    }

    /// Returns the range of the current value's first token: a name, a literal or a bracket.
    fn value_head(&self) -> Range<usize> {
        let end = self.text.len();
        self.tokens.get(self.at).map_or(end..end, |token| token.range.clone())
    }

    /// Moves to a child of the current value and returns its location. Does not move if there is no
    /// such child.
    fn enter(&mut self, step: Step) -> Option<Range<usize>> {
        let mut at = self.at;
        if self.kind(at) == Some(Kind::Word) {
            at += 1;
        }
        if !matches!(self.kind(at)?, Kind::Punctuation('(' | '[' | '{')) {
            return None;
        }
        at += 1;
        let mut number = 0;
        loop {
            if matches!(self.kind(at)?, Kind::Punctuation(')' | ']' | '}')) {
                return None;
            }
            let named = matches!(self.kind(at), Some(Kind::Word | Kind::Quoted))
                && self.kind(at + 1) == Some(Kind::Punctuation(':'));
            let hit = match step {
                Step::Field(name) => {
                    let found = &self.text[self.tokens[at].range.clone()];
                    let is_it = |name| same_name(found.trim_start_matches(RAW_PREFIX), name);
                    named && (is_it(name) || former_names::current_names(name).any(is_it))
                }
                Step::Item(wanted) => !named && number == wanted,
                // Match a map entry by its index, whether or not it has a `key:` part. A file may
                // write a map of dependencies as a plain list of names.
                Step::Entry(wanted) => number == wanted,
            };
            let name = self.tokens[at].range.clone();
            at += if named { 2 } else { 0 };
            if hit {
                self.at = at;
                let by_name = matches!(step, Step::Entry(_));
                return Some(if by_name { name } else { self.value_head() });
            }
            at = self.skip_value(at);
            number += 1;
            if self.kind(at) == Some(Kind::Punctuation(',')) {
                at += 1;
            }
        }
    }

    /// If the cursor is at `Some(value)`, moves to `value` and returns its location. The path in a
    /// validation error never mentions `Some`, because a file may omit it.
    fn enter_some(&mut self) -> Option<Range<usize>> {
        let is_some = self.text[self.value_head()] == *"Some";
        // In `Some(time: "2ms")`, RON omits the inner struct's own parentheses, so there is no
        // inner value to enter.
        (is_some && self.kind(self.at + 3) != Some(Kind::Punctuation(':'))).then_some(())?;
        self.enter(Step::Item(0))
    }

    /// Returns the index of the first token after the value that starts at `at`.
    fn skip_value(&self, mut at: usize) -> usize {
        let mut depth = 0_usize;
        loop {
            match self.kind(at) {
                None => return at,
                Some(Kind::Punctuation('(' | '[' | '{')) => depth += 1,
                Some(Kind::Punctuation(')' | ']' | '}' | ',')) if depth == 0 => return at,
                Some(Kind::Punctuation(')' | ']' | '}')) => depth -= 1,
                Some(_) => {}
            }
            at += 1;
        }
    }
}

/// The tokenizer. It skips comments and whitespace.
struct Tokenizer<'a> {
    text: &'a str,
    at: usize,
}

impl Tokenizer<'_> {
    fn rest(&self) -> &str {
        &self.text[self.at..]
    }

    /// Skips whitespace and comments, including nested block comments.
    fn skip_blank(&mut self) {
        loop {
            let rest = self.rest();
            let trimmed = rest.trim_start_matches(is_blank);
            let blank = rest.len() - trimmed.len();
            let comment = if trimmed.starts_with("//") {
                trimmed.find('\n').unwrap_or(trimmed.len())
            } else if trimmed.starts_with("/*") {
                comment_length(trimmed)
            } else {
                0
            };
            self.at += blank + comment;
            if blank + comment == 0 {
                return;
            }
        }
    }
}

impl Iterator for Tokenizer<'_> {
    type Item = Token;

    fn next(&mut self) -> Option<Token> {
        self.skip_blank();
        let rest = self.rest();
        let first = rest.chars().next()?;
        let (kind, length) = if let Some(length) = string_length(rest) {
            (Kind::Quoted, length)
        } else if first.is_alphabetic() || first == '_' {
            (Kind::Word, word_length(rest))
        } else if first.is_ascii_digit() || matches!(to_ascii(first), '-' | '+' | '.') {
            let more = &rest[first.len_utf8()..];
            let more = prefix_length(more, |c| c.is_alphanumeric() || matches!(c, '.' | '_' | '%'));
            (Kind::Number, first.len_utf8() + more)
        } else {
            (Kind::Punctuation(to_ascii(first)), first.len_utf8())
        };
        let range = self.at..self.at + length;
        self.at = range.end;
        Some(Token { kind, range })
    }
}

/// Returns the length of the name at the start of `text`. Names may be hyphenated:
/// `crash-recovery`.
fn word_length(text: &str) -> usize {
    let in_word = |c: char| c.is_alphanumeric() || c == '_';
    let name = text.strip_prefix(RAW_PREFIX).unwrap_or(text);
    let mut length = text.len() - name.len() + prefix_length(name, in_word);
    while let Some(more) = text[length..].strip_prefix('-')
        && more.starts_with(char::is_alphabetic)
    {
        length += 1 + prefix_length(more, in_word);
    }
    length
}

/// Returns the byte length of the longest prefix whose characters all satisfy `belongs`.
fn prefix_length(text: &str, belongs: impl Fn(char) -> bool) -> usize {
    text.find(|c| !belongs(c)).unwrap_or(text.len())
}

/// Returns the length of the block comment at the start of `text`. An unclosed comment extends to
/// the end of the text.
fn comment_length(text: &str) -> usize {
    let mut depth = 0_usize;
    let mut at = 0;
    while at < text.len() {
        let rest = &text.as_bytes()[at..];
        if rest.starts_with(b"/*") {
            (depth, at) = (depth + 1, at + 2);
        } else if rest.starts_with(b"*/") {
            (depth, at) = (depth - 1, at + 2);
            if depth == 0 {
                return at;
            }
        } else {
            at += 1;
        }
    }
    text.len()
}

/// Typographic opening quotes, each with the quotes that can close it.
const QUOTES: [(char, &[char]); 9] = [
    ('\u{201c}', &['\u{201d}', '"']),
    ('\u{201d}', &['\u{201d}', '"']),
    ('\u{201e}', &['\u{201c}', '\u{201d}', '"']),
    ('\u{ab}', &['\u{bb}']),
    ('\u{bb}', &['\u{ab}', '\u{bb}']),
    ('\u{2018}', &['\u{2019}']),
    ('\u{2019}', &['\u{2019}']),
    ('\u{201a}', &['\u{2018}', '\u{2019}']),
    ('\u{ff02}', &['\u{ff02}']),
];

/// Returns whether a character is a typographic quote, which RON does not accept.
pub(super) fn is_typographic_quote(c: char) -> bool {
    QUOTES.iter().any(|(open, _)| *open == c)
}

/// Returns whether a character is an ASCII or typographic quote.
pub(crate) fn is_quote(c: char) -> bool {
    matches!(c, '"' | '\'') || is_typographic_quote(c)
}

/// If `text` starts with a string in typographic quotes, such as `“abc”`, returns its length in
/// bytes. Returns `None` if the closing quote is missing, or if a second opening quote precedes it.
fn typographic_string_length(text: &str) -> Option<usize> {
    let first = text.chars().next()?;
    let (open, close) = QUOTES.iter().find(|(open, _)| *open == first)?;
    let body = &text[open.len_utf8()..];
    let end = body.find(|c| c == *open || close.contains(&c))?;
    let last = body[end..].chars().next().filter(|c| close.contains(c))?;
    Some(open.len_utf8() + end + last.len_utf8())
}

/// Returns the length of the string or character literal at the start of `text`, if any. An
/// unclosed literal extends to the end of its line.
fn string_length(text: &str) -> Option<usize> {
    if let Some(length) = typographic_string_length(text) {
        return Some(length);
    }
    let prefix = usize::from(text.starts_with('b'));
    let body = &text[prefix..];
    if let Some(raw) = body.strip_prefix('r') {
        let hashes = prefix_length(raw, |c| c == '#');
        if raw[hashes..].starts_with('"') {
            let open = prefix + 1 + hashes + 1;
            let close = format!("\"{}", &raw[..hashes]);
            let end = text[open..].find(&close).map(|at| open + at + close.len());
            return Some(end.unwrap_or(text.len()));
        }
    }
    let quote = body.chars().next().filter(|c| matches!(c, '"' | '\''))?;
    let mut escaped = false;
    for (at, c) in body.char_indices().skip(1) {
        match c {
            _ if escaped => escaped = false,
            '\\' => escaped = true,
            c if c == quote => return Some(prefix + at + 1),
            _ => {}
        }
    }
    Some(prefix + prefix_length(body, |c| c != '\n'))
}

#[cfg(test)]
mod tests {
    use super::*;

    const TEXT: &str = r##"// five nodes, "quoted (
Scenario(
    title: "a ) \" title", /* nodes: 3, /* deep */ */
    nodes: 5,
    network: (latency: Uniform("1ms..2ms"), loss: -0.5),
    faults: [(id: "a", fault: CrashStop(node: Nodes(["n1", "n9"]))), (id: r#"b"c"#, at: "1s")],
)
"##;

    fn at(path: &[Step]) -> &'static str {
        &TEXT[locate(TEXT, path)]
    }

    #[test]
    fn a_path_leads_to_its_value() {
        use Step::{Field, Item};
        assert_eq!(at(&[]), "Scenario");
        assert_eq!(at(&[Field("title")]), r#""a ) \" title""#);
        assert_eq!(at(&[Field("nodes")]), "5");
        assert_eq!(at(&[Field("network"), Field("loss")]), "-0.5");
        assert_eq!(at(&[Field("network"), Field("latency"), Item(0)]), "\"1ms..2ms\"");
        let group = [Field("faults"), Item(0), Field("fault"), Field("node"), Item(0), Item(1)];
        assert_eq!(at(&group), "\"n9\"");
        assert_eq!(at(&[Field("faults"), Item(1), Field("id")]), "r#\"b\"c\"#");
    }

    #[test]
    fn a_missing_path_resolves_to_its_closest_ancestor() {
        use Step::{Field, Item};
        assert_eq!(at(&[Field("network"), Field("duplicate")]), "(");
        assert_eq!(at(&[Field("faults"), Item(7), Field("id")]), "[");
        assert_eq!(at(&[Field("nodes"), Field("deeper")]), "5");
        assert_eq!(locate("", &[Field("nodes")]), 0..0);
    }

    #[test]
    fn lines_and_columns_count_characters_from_one() {
        let text = "é(\n  ü: 1)";
        assert_eq!(line_and_column(text, offset(text, 2, 6)), (2, 6));
        assert_eq!(&text[token_at(text, offset(text, 2, 5))], "1");
        assert_eq!(offset(text, 9, 9), text.len());
        assert_eq!(token_at(text, text.len()), text.len()..text.len());
    }

    #[test]
    fn detects_excessive_nesting() {
        let fine = "[".repeat(DEPTH_MAX);
        assert_eq!(too_deep(&fine), None);
        assert_eq!(too_deep(&format!("{fine}[")), Some(DEPTH_MAX..DEPTH_MAX + 1));
        assert_eq!(too_deep(&"[]".repeat(DEPTH_MAX * 2)), None);
    }
}
