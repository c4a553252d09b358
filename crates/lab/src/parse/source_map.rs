//! Locates tokens and values in RON text, by byte offset or by path.
//!
//! The tokenizer is lenient: it accepts typographic quotes, spaces and dashes, and hyphenated names
//! such as `crash-recovery`.
//!
//! Deserialization discards source locations, so validation can only report a path. This module
//! maps that path back to a location. If it cannot follow the whole path, it returns the last
//! location that it reached. It never fails, whatever the input.

use std::ops::Range;

use faultlab_sim::lookalikes::{is_blank, to_ascii};

use super::former_names;
use super::translate_ron_errors::same_name;

/// Maximum nesting depth. The parser rejects deeper values.
pub(crate) const DEPTH_MAX: usize = 64;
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
pub enum Kind {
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
pub struct Token {
    pub kind: Kind,
    pub range: Range<usize>,
}

/// Splits RON text into tokens, skipping any leading attributes such as `#![enable(…)]`.
pub fn tokens(text: &str) -> impl Iterator<Item = Token> {
    Tokenizer { text, at: header_length(text) }
}

/// Returns the length of the attributes, such as `#![enable(implicit_some)]`, that precede the
/// value. An attribute that is never closed does not count.
pub(super) fn header_length(text: &str) -> usize {
    let attribute_start = ['#', '!', '['].map(Kind::Punctuation);
    let mut tokens = Tokenizer { text, at: 0 };
    let mut length = 0;
    while tokens.by_ref().take(3).map(|token| token.kind).eq(attribute_start) {
        // If `[` or `:` comes before `]`, the attribute was not closed.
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
pub(crate) fn too_deep(text: &str) -> Option<Range<usize>> {
    let mut depth = 0_usize;
    for token in tokens(text) {
        match token.kind {
            Kind::Punctuation('(' | '[' | '{') => depth += 1,
            Kind::Punctuation(')' | ']' | '}') => depth = depth.saturating_sub(1),
            _ => {}
        }
        if depth > DEPTH_MAX {
            return Some(token.range);
        }
    }
    None
}

/// Replaces the bytes selected by `is_blanked` with spaces, preserving offsets and line numbers.
pub(crate) fn blank_out(text: &str, is_blanked: impl Fn(usize) -> bool) -> String {
    let mut result = String::with_capacity(text.len());
    for (offset, c) in text.char_indices() {
        if is_blanked(offset) && c != '\n' {
            result.extend(std::iter::repeat_n(' ', c.len_utf8()));
        } else {
            result.push(c);
        }
    }
    result
}

/// Returns the byte offset of a line and column, both counted from 1, columns in characters.
pub fn offset(text: &str, line: usize, column: usize) -> usize {
    let mut start = 0;
    for (index, row) in text.split_inclusive('\n').enumerate() {
        if index + 1 == line {
            let character = row.char_indices().nth(column.saturating_sub(1));
            return start + character.map_or(row.len(), |(at, _)| at);
        }
        start += row.len();
    }
    text.len()
}

/// Returns the line and column of a byte offset, both counted from 1, columns in characters.
pub(crate) fn line_and_column(text: &str, offset: usize) -> (usize, usize) {
    let before = &text[..text.floor_char_boundary(offset)];
    let line = before.matches('\n').count() + 1;
    let start = before.rfind('\n').map_or(0, |at| at + 1);
    (line, before[start..].chars().count() + 1)
}

/// Returns the range of the value at `path`, or of its closest ancestor that exists in the text.
pub fn locate(text: &str, path: &[Step]) -> Range<usize> {
    let tokens: Vec<Token> = tokens(text).collect();
    let mut cursor = PathCursor { text, tokens: &tokens, at: 0 };
    let mut location = cursor.value_head();
    for step in path {
        let Some(child) = cursor.enter(*step) else { break };
        let inside_some = cursor.enter_some();
        location = match step {
            Step::Field(_) | Step::Item(_) => inside_some.unwrap_or(child),
            // An entry is located at its key, whatever its value is.
            Step::Entry(_) => child,
        };
    }
    location
}

/// Returns whether the top-level value has a field called `name`.
pub fn has_field(text: &str, name: &'static str) -> bool {
    let tokens: Vec<Token> = tokens(text).collect();
    PathCursor { text, tokens: &tokens, at: 0 }.enter(Step::Field(name)).is_some()
}

/// The byte ranges of a field in a RON text.
pub struct FieldRanges {
    /// The whole field, with its name and trailing comma.
    pub(crate) field: Range<usize>,
    pub(crate) value: Range<usize>,
}

/// Locates the field `name` of the top-level RON value.
pub fn locate_field(text: &str, name: &'static str) -> Option<FieldRanges> {
    let tokens: Vec<Token> = tokens(text).collect();
    let mut cursor = PathCursor { text, tokens: &tokens, at: 0 };
    cursor.enter(Step::Field(name))?;

    // The field's name and its colon are the two tokens before its value.
    let field_start = tokens[cursor.at - 2].range.start;
    let value_start = tokens[cursor.at - 1].range.end;
    let after_value = skip_value(&tokens, cursor.at);
    let value_end = tokens[after_value - 1].range.end;
    let field_end = match tokens.get(after_value) {
        Some(Token { kind: Kind::Punctuation(','), range }) => range.end,
        _ => value_end,
    };
    Some(FieldRanges { field: field_start..field_end, value: value_start..value_end })
}

/// Returns the index of the first token after the value that starts at the token `start`.
pub(crate) fn skip_value(tokens: &[Token], start: usize) -> usize {
    let mut depth = 0_usize;
    let mut at = start;
    while let Some(token) = tokens.get(at) {
        match token.kind {
            Kind::Punctuation('(' | '[' | '{') => depth += 1,
            Kind::Punctuation(')' | ']' | '}' | ',') if depth == 0 => break,
            Kind::Punctuation(')' | ']' | '}') => depth -= 1,
            _ => {}
        }
        at += 1;
    }
    at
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
        let mut child = self.first_child()?;
        let mut index = 0;
        while !matches!(self.kind(child)?, Kind::Punctuation(')' | ']' | '}')) {
            let has_key = matches!(self.kind(child), Some(Kind::Word | Kind::Quoted))
                && self.kind(child + 1) == Some(Kind::Punctuation(':'));
            let value = if has_key { child + 2 } else { child };
            let is_wanted = match step {
                Step::Field(name) => has_key && self.is_field_name(child, name),
                Step::Item(wanted) => !has_key && index == wanted,
                // Match a map entry by its index, whether or not it has a `key:` part. A file may
                // write a map of dependencies as a plain list of names.
                Step::Entry(wanted) => index == wanted,
            };
            if is_wanted {
                self.at = value;
                return Some(match step {
                    Step::Field(_) | Step::Item(_) => self.value_head(),
                    Step::Entry(_) => self.tokens[child].range.clone(),
                });
            }

            child = skip_value(self.tokens, value);
            if self.kind(child) == Some(Kind::Punctuation(',')) {
                child += 1;
            }
            index += 1;
        }
        None
    }

    /// Returns the index of the token after the current value's opening bracket, if it has one.
    fn first_child(&self) -> Option<usize> {
        let has_name = self.kind(self.at) == Some(Kind::Word);
        let bracket = if has_name { self.at + 1 } else { self.at };
        matches!(self.kind(bracket)?, Kind::Punctuation('(' | '[' | '{')).then_some(bracket + 1)
    }

    /// Returns whether the token `at` is `name`, or a former name of that field.
    fn is_field_name(&self, at: usize, name: &str) -> bool {
        let key = self.text[self.tokens[at].range.clone()].trim_start_matches(RAW_PREFIX);
        same_name(key, name) || former_names::is_alias_of(key, name)
    }

    /// If the cursor is at `Some(value)`, moves to `value` and returns its location. The path in a
    /// validation error never mentions `Some`, because a file may omit it.
    fn enter_some(&mut self) -> Option<Range<usize>> {
        let is_some = self.text[self.value_head()] == *"Some";
        // In `Some(time: "2ms")`, RON omits the inner struct's own parentheses, so there is no
        // inner value to enter. The colon then follows three tokens: `Some`, `(` and `time`.
        let has_fields = self.kind(self.at + 3) == Some(Kind::Punctuation(':'));
        if !is_some || has_fields {
            return None;
        }
        self.enter(Step::Item(0))
    }
}

/// The tokenizer. It skips comments and whitespace.
struct Tokenizer<'a> {
    text: &'a str,
    /// Byte offset of the first character that has not been read.
    at: usize,
}

impl Tokenizer<'_> {
    fn unread(&self) -> &str {
        &self.text[self.at..]
    }

    /// Skips whitespace and comments, including nested block comments.
    fn skip_blank(&mut self) {
        loop {
            let unread = self.unread();
            let trimmed = unread.trim_start_matches(is_blank);
            let blank_bytes = unread.len() - trimmed.len();
            let comment_bytes = if trimmed.starts_with("//") {
                trimmed.find('\n').unwrap_or(trimmed.len())
            } else if trimmed.starts_with("/*") {
                comment_length(trimmed)
            } else {
                0
            };
            self.at += blank_bytes + comment_bytes;
            if blank_bytes + comment_bytes == 0 {
                return;
            }
        }
    }
}

impl Iterator for Tokenizer<'_> {
    type Item = Token;

    fn next(&mut self) -> Option<Token> {
        self.skip_blank();
        let unread = self.unread();
        let first = unread.chars().next()?;
        let (kind, length) = if let Some(length) = string_length(unread) {
            (Kind::Quoted, length)
        } else if first.is_alphabetic() || first == '_' {
            (Kind::Word, word_length(unread))
        } else if first.is_ascii_digit() || matches!(to_ascii(first), '-' | '+' | '.') {
            let in_number = |c: char| c.is_alphanumeric() || matches!(c, '.' | '_' | '%');
            let after_first = &unread[first.len_utf8()..];
            (Kind::Number, first.len_utf8() + prefix_length(after_first, in_number))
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
    let name = text.trim_prefix(RAW_PREFIX);
    let mut length = text.len() - name.len() + prefix_length(name, in_word);
    while let Some(after_hyphen) = text[length..].strip_prefix('-')
        && after_hyphen.starts_with(char::is_alphabetic)
    {
        length += 1 + prefix_length(after_hyphen, in_word);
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
        let unread = &text.as_bytes()[at..];
        if unread.starts_with(b"/*") {
            depth += 1;
            at += 2;
        } else if unread.starts_with(b"*/") {
            depth -= 1;
            at += 2;
            if depth == 0 {
                return at;
            }
        } else {
            at += 1;
        }
    }
    text.len()
}

/// Typographic opening quotes, each with the quotes that can close it. The usual pairs are, in
/// order: “a”, ”a”, „a“, «a», »a«, ‘a’, ’a’, ‚a‘ and the full-width double quote.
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
pub fn is_quote(c: char) -> bool {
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

/// Returns the length of the string or character literal at the start of `text`, if any.
fn string_length(text: &str) -> Option<usize> {
    if let Some(length) = typographic_string_length(text) {
        return Some(length);
    }
    // A byte string starts with `b`.
    let literal = text.trim_prefix('b');
    let length = raw_string_length(literal).or_else(|| quoted_length(literal))?;
    Some(text.len() - literal.len() + length)
}

/// Returns the length of the raw string, such as `r#"a"#`, at the start of `text`, if any. An
/// unclosed one extends to the end of the text.
fn raw_string_length(text: &str) -> Option<usize> {
    let after_r = text.strip_prefix('r')?;
    let (hashes, quoted) = after_r.split_at(prefix_length(after_r, |c| c == '#'));
    let body = quoted.strip_prefix('"')?;
    let terminator = format!("\"{hashes}");
    let after_string = body.split_once(&terminator).map_or("", |(_, after)| after);
    Some(text.len() - after_string.len())
}

/// Returns the length of the literal in ASCII quotes at the start of `text`, if any. An unclosed
/// one extends to the end of its line.
fn quoted_length(text: &str) -> Option<usize> {
    let quote = text.chars().next().filter(|c| matches!(c, '"' | '\''))?;
    let mut is_escaped = false;
    for (at, c) in text.char_indices().skip(1) {
        if c == quote && !is_escaped {
            return Some(at + 1);
        }
        is_escaped = c == '\\' && !is_escaped;
    }
    Some(prefix_length(text, |c| c != '\n'))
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
