//! A lenient RON parser that corrects unambiguous mistakes one token at a time.
//!
//! It runs only if strict parsing fails. It accepts typographic quotes, spaces and dashes,
//! `crash-recovery` for `CrashRecovery`, a quoted enum variant, an unquoted string or duration,
//! `"n1"` for `Node("n1")`, and the wrong kind of bracket. It also accepts `Raft((pre_vote:
//! true))`, which is standard RON but which the strict parser rejects.
//!
//! Each deserializer error states what was expected. If the offending token is the expected value
//! in a different notation, the token is rewritten and the text is parsed again. Tokens keep their
//! source ranges, so any remaining error points to the original text.

use std::borrow::Cow;
use std::ops::Range;

use itertools::Itertools;
use ron::Error;
use serde::de::DeserializeOwned;

use super::source_map::Kind;
use super::translate_ron_errors::{Wording, same_name, type_name};
use super::{Diagnostic, options, source_map, translate_ron_errors};
use crate::protocols::mesh::config_value_types::SERVICE_TIME_SYNTAX;
use crate::sim::Address;

/// Maximum total number of bytes parsed for one file. The whole file is parsed again after each
/// correction, so this limit bounds the work. A typical file uses about 1% of the limit.
const READ_BYTES_MAX: usize = 1 << 25;

/// A name that is valid nowhere. Substituting it for a token makes the deserializer fail with an
/// error that lists the names valid at that position.
const NO_NAME: &str = "NoSuchName";

/// A token of the RON text, or the gap (whitespace and comments) between two tokens.
struct Piece<'a> {
    /// The kind of token, or `None` if this piece is the whitespace and comments between two
    /// tokens.
    kind: Option<Kind>,
    /// Byte range in the original text.
    range: Range<usize>,
    /// The text passed to the deserializer, including corrections.
    corrected: Cow<'a, str>,
}

/// A file split into tokens and gaps, each of which can be corrected individually.
pub(super) struct LenientParser<'a> {
    text: &'a str,
    /// Gaps and tokens alternate, so adjacent tokens are two indices apart. A gap may be empty.
    pieces: Vec<Piece<'a>>,
}

/// The token at which the deserializer reported an error.
struct ErrorLocation {
    /// Index of the token in `LenientParser::pieces`. It is out of range for an error at the end of
    /// the file.
    piece: usize,
    /// Whether the parse error is in the middle of a token, rather than at its boundary.
    is_mid_token: bool,
}

/// New text for one token. A correction consists of one replacement, or two for a pair of brackets.
struct Replacement {
    /// Index of the token in `LenientParser::pieces`.
    piece: usize,
    text: String,
}

impl LenientParser<'_> {
    /// Splits a text into tokens and the gaps between them.
    pub(super) fn new(text: &str) -> LenientParser<'_> {
        let mut pieces = Vec::new();
        let mut end = 0;
        for token in source_map::tokens(text) {
            pieces.push(gap(text, end..token.range.start));
            end = token.range.end;
            let corrected = normalize_token(&text[token.range.clone()], token.kind);
            pieces.push(Piece { kind: Some(token.kind), range: token.range, corrected });
        }
        pieces.push(gap(text, end..text.len()));
        LenientParser { text, pieces }
    }

    /// Parses a value, correcting one mistake after another.
    pub(super) fn read<T: DeserializeOwned>(mut self) -> Result<T, Diagnostic> {
        let mut bytes_left = READ_BYTES_MAX;
        loop {
            let corrected_text = self.corrected_text();
            let error = match options().from_str(&corrected_text) {
                Ok(value) => return Ok(value),
                Err(error) => error,
            };
            let site = self.locate_error(&corrected_text, &error);
            let error = self.error_with_valid_names::<T>(&site, &error.code).unwrap_or(error.code);

            if let Some(diagnostic) = self.variant_without_value(&site, &error) {
                return Err(diagnostic);
            }
            let Some(correction) = self.correction(site.piece, &error) else {
                return Err(self.diagnose(&site, &error));
            };
            // Parsing the same text again would only repeat the error.
            if correction.iter().any(|new| self.pieces[new.piece].corrected == new.text) {
                return Err(self.diagnose(&site, &error));
            }

            bytes_left = bytes_left.saturating_sub(corrected_text.len());
            if bytes_left == 0 {
                return Err(self.too_many_errors(&correction[0]));
            }
            for Replacement { piece, text } in correction {
                self.pieces[piece].corrected = text.into();
            }
        }
    }

    fn corrected_text(&self) -> String {
        self.pieces.iter().map(|piece| &*piece.corrected).collect()
    }

    /// Finds the token that an error refers to.
    fn locate_error(
        &self,
        corrected_text: &str,
        error: &ron::error::SpannedError,
    ) -> ErrorLocation {
        // The error spans the text that was read last. The offending token is either in that text,
        // such as an unknown name, or follows it.
        let is_consumed = translate_ron_errors::is_about_what_was_read(&error.code);
        let position = if is_consumed { error.span.start } else { error.span.end };
        let offset = source_map::offset(corrected_text, position.line, position.col);
        let mut start = 0;
        for (index, piece) in self.pieces.iter().enumerate() {
            let end = start + piece.corrected.len();
            if piece.kind.is_some() && end > offset {
                return ErrorLocation { piece: index, is_mid_token: start < offset };
            }
            start = end;
        }
        ErrorLocation { piece: self.pieces.len(), is_mid_token: false }
    }

    /// Improves the error for a token, such as `"n1"`, that appears where a name was expected. The
    /// text is parsed again with `NO_NAME` in place of that token, which yields an error that lists
    /// the valid names.
    fn error_with_valid_names<T: DeserializeOwned>(
        &self,
        site: &ErrorLocation,
        error: &Error,
    ) -> Option<Error> {
        let piece = self.pieces.get(site.piece)?;
        let starts_value = match piece.kind? {
            Kind::Punctuation(mark) => mark == '[',
            Kind::Word | Kind::Number | Kind::Quoted => true,
        };
        let expects_name =
            matches!(error, Error::ExpectedIdentifier | Error::SuggestRawIdentifier(_));
        if !starts_value || !expects_name {
            return None;
        }

        let mut text_with_invalid_name = String::new();
        for (index, piece) in self.pieces.iter().enumerate() {
            text_with_invalid_name += if index == site.piece { NO_NAME } else { &*piece.corrected };
        }

        let found = unquoted(&piece.corrected).to_owned();
        match options().from_str::<T>(&text_with_invalid_name).err()?.code {
            Error::NoSuchEnumVariant { expected, outer, .. } => {
                Some(Error::NoSuchEnumVariant { expected, found, outer })
            }
            Error::NoSuchStructField { expected, outer, .. } => {
                Some(Error::NoSuchStructField { expected, found, outer })
            }
            _ => None,
        }
    }

    /// Returns the correction for an error at the token `index`, if it is unambiguous.
    fn correction(&self, index: usize, error: &Error) -> Option<Vec<Replacement>> {
        let token = &*self.pieces.get(index)?.corrected;
        match error {
            // As a fault's target, `["n1", "n2"]` becomes `Nodes(["n1", "n2"])`.
            Error::NoSuchEnumVariant { found, outer, .. }
                if outer.as_deref() == Some("Target") && found == "[" =>
            {
                self.replace_brackets(index, "Nodes([", "])")
            }
            // `{at: "1s"}` becomes `(at: "1s")`.
            Error::ExpectedStructLike | Error::ExpectedNamedStructLike(_) if token == "{" => {
                self.replace_brackets(index, "(", ")")
            }
            // `Raft((pre_vote: true))` loses its inner parentheses.
            Error::ExpectedIdentifier if token == "(" && self.is_only_argument(index) => {
                self.replace_brackets(index, " ", " ")
            }
            Error::ExpectedStructLike => self.add_empty_parentheses(index),
            _ => {
                let text = self.corrected_token(index, error)?;
                Some(vec![Replacement { piece: index, text }])
            }
        }
    }

    /// Rewrites the token at `index` in the notation that `error` asks for.
    fn corrected_token(&self, index: usize, error: &Error) -> Option<String> {
        let piece = &self.pieces[index];
        let token = &*piece.corrected;
        let is_quoted = piece.kind == Some(Kind::Quoted);
        let is_number = piece.kind == Some(Kind::Number);
        match error {
            // As a fault's target, `n1` becomes `Node("n1")`.
            Error::NoSuchEnumVariant { found, outer, .. }
                if outer.as_deref() == Some("Target") && found.parse::<Address>().is_ok() =>
            {
                Some(format!("Node({found:?})"))
            }
            // `crash-recovery` becomes `CrashRecovery`.
            Error::NoSuchEnumVariant { expected, found, .. }
            | Error::NoSuchStructField { expected, found, .. } => unique_match(found, expected),
            Error::ExpectedDifferentStructName { expected, found } => {
                let is_match = same_name(expected, found) || same_name(type_name(expected), found);
                is_match.then(|| (*expected).to_owned())
            }
            Error::ExpectedMapColon if token == "=" => Some(":".to_owned()),
            // Quote a bare value: `2s` becomes `"2s"`.
            Error::ExpectedString if !is_quoted && self.is_complete_value(index) => {
                Some(format!("{token:?}"))
            }
            // Quote a bare service time too. It is reported as an invalid value, not as a missing
            // string.
            Error::InvalidValueForType { expected, .. }
                if expected == SERVICE_TIME_SYNTAX && is_number =>
            {
                Some(format!("{token:?}"))
            }
            Error::ExpectedBoolean => unique_match(unquoted(token), &["true", "false"]),
            // `"5"` becomes `5`, and `"10%"` becomes `0.1`.
            Error::ExpectedInteger | Error::ExpectedFloat if is_quoted => {
                let number = normalize_number(unquoted(token).trim()).into_owned();
                number.parse::<f64>().is_ok().then_some(number)
            }
            // Rewrite an integer such as `0x1f` in decimal. Some integer fields are parsed as
            // floats, and the float parser accepts only decimal notation.
            _ if is_number => Some(parse_integer(token)?.to_string()),
            _ => None,
        }
    }

    /// Replaces the opening bracket at `index` with `open`, and its closing bracket with `close`.
    fn replace_brackets(&self, index: usize, open: &str, close: &str) -> Option<Vec<Replacement>> {
        let closing_index = self.closing_bracket(index)?;
        Some(vec![
            Replacement { piece: index, text: open.to_owned() },
            Replacement { piece: closing_index, text: close.to_owned() },
        ])
    }

    /// Completes the variant before the token `index` if it was written without settings: `Raft`
    /// becomes `Raft()`.
    fn add_empty_parentheses(&self, index: usize) -> Option<Vec<Replacement>> {
        let name_index = self.pieces[..index].iter().rposition(|piece| piece.kind.is_some())?;
        let name = &self.pieces[name_index];
        if name.kind != Some(Kind::Word) || !self.is_complete_value(name_index) {
            return None;
        }
        Some(vec![Replacement { piece: name_index, text: format!("{}()", name.corrected) }])
    }

    /// Returns the index of the bracket that closes the one at `open`.
    fn closing_bracket(&self, open: usize) -> Option<usize> {
        let mut depth = 0_usize;
        for (index, piece) in self.pieces.iter().enumerate().skip(open) {
            match piece.kind {
                Some(Kind::Punctuation('(' | '[' | '{')) => depth += 1,
                Some(Kind::Punctuation(')' | ']' | '}')) => depth -= 1,
                _ => {}
            }
            if depth == 0 {
                return Some(index);
            }
        }
        None
    }

    /// Returns whether the bracketed value that starts at `open` is the only argument of an enum
    /// variant, like the inner parentheses in `Raft((pre_vote: true))`.
    fn is_only_argument(&self, open: usize) -> bool {
        let Some(close) = self.closing_bracket(open) else { return false };
        let preceding = self.pieces[..open].iter().rev().filter_map(|piece| piece.kind);
        let is_first_argument = preceding.take(2).eq([Kind::Punctuation('('), Kind::Word]);
        is_first_argument && self.next_kind(close) == Some(Kind::Punctuation(')'))
    }

    /// Returns whether the token at this index is a complete value, that is, whether a comma, a
    /// closing bracket or the end of the file follows it.
    fn is_complete_value(&self, index: usize) -> bool {
        matches!(self.next_kind(index), None | Some(Kind::Punctuation(',' | ')' | ']' | '}')))
    }

    /// Returns the kind of the token that follows the one at `index`.
    fn next_kind(&self, index: usize) -> Option<Kind> {
        self.pieces[index + 1..].iter().find_map(|piece| piece.kind)
    }

    /// Detects a variant such as `Fixed` that has been corrected to `Fixed()`, but needs a value.
    fn variant_without_value(&self, site: &ErrorLocation, error: &Error) -> Option<Diagnostic> {
        let piece = self.pieces.get(site.piece)?;
        let has_added_parentheses =
            piece.kind == Some(Kind::Word) && piece.corrected.ends_with("()");
        if !has_added_parentheses || *error != Error::ExpectedString {
            return None;
        }
        let name = &self.text[piece.range.clone()];
        let expected = format!("its value in brackets, such as a duration: `{name}(\"2s\")`");
        let wording = Wording::new(format!("`{name}` needs a value"), expected);
        Some(Diagnostic { range: piece.range.clone(), wording })
    }

    /// Reports the mistake at which `READ_BYTES_MAX` was reached.
    fn too_many_errors(&self, replacement: &Replacement) -> Diagnostic {
        let message =
            "this syntax isn't valid RON, and the file has too many such errors to correct";
        Diagnostic {
            range: self.pieces[replacement.piece].range.clone(),
            wording: Wording::new(message, format!("`{}`", replacement.text)),
        }
    }

    /// Describes an error that cannot be corrected.
    fn diagnose(&self, site: &ErrorLocation, error: &Error) -> Diagnostic {
        if let Some(cause) =
            self.unbalanced_quotes(site.piece).or_else(|| self.decimal_comma(site.piece))
        {
            return cause;
        }
        let Some(piece) = self.pieces.get(site.piece) else {
            let end = self.text.len();
            return Diagnostic { range: end..end, wording: translate_ron_errors::word(error) };
        };

        let found = &self.text[piece.range.clone()];
        let first = found.chars().next().unwrap_or_default();
        let previous = self.pieces[..site.piece].iter().rev().find_map(|piece| piece.kind);
        let is_second_parenthesis = found == "(" && previous == Some(Kind::Punctuation('('));
        let wording = match error {
            _ if source_map::is_typographic_quote(first) => {
                let message =
                    format!("`{first}` (U+{:04X}) isn't a valid quotation mark", u32::from(first));
                Wording::new(message, "`\"`")
            }
            _ if self.text[piece.range.start..].starts_with("#![") => {
                Wording::new("a header must be at the start of the file", "no header here")
            }
            _ if first == '#' => Wording::new("`#` doesn't start a comment in RON", "`//`"),
            Error::ExpectedComma if site.is_mid_token && piece.kind == Some(Kind::Number) => {
                Wording::new("this isn't a whole number", "a whole number")
            }
            Error::ExpectedIdentifier if is_second_parenthesis => {
                Wording::new("there is an extra pair of parentheses", "one pair of parentheses")
            }
            error => translate_ron_errors::word(error),
        };
        Diagnostic { range: piece.range.clone(), wording }
    }

    /// Detects an error caused by a comma inside a number, which the deserializer reads as two
    /// values.
    fn decimal_comma(&self, error_index: usize) -> Option<Diagnostic> {
        let kind = |index: usize| self.pieces.get(index).and_then(|piece| piece.kind);
        // Look for number, comma, number. Gaps lie between the tokens, so the indices step by two:
        //
        //   first - 2   first   first + 2   last
        //       :         0         ,         5
        //
        // The number starts at most three tokens, or six pieces, before the error.
        for first in error_index.saturating_sub(6)..=error_index {
            let last = first + 4;
            let is_split_number = kind(first) == Some(Kind::Number)
                && kind(first + 2) == Some(Kind::Punctuation(','))
                && kind(last) == Some(Kind::Number);
            let is_field_value = first >= 2 && kind(first - 2) == Some(Kind::Punctuation(':'));
            // In a list, `1,2` can be two valid items. So blame the comma only after a field name,
            // or if the error is at the second number.
            if is_split_number && (is_field_value || last == error_index) {
                let range = self.pieces[first].range.start..self.pieces[last].range.end;
                if let Some(wording) = decimal_comma_wording(&self.text[range.clone()]) {
                    return Some(Diagnostic { range, wording });
                }
            }
        }
        None
    }

    /// Detects a parse error caused by a missing closing quote. The parser then takes the next
    /// string's opening quote as the end of the string, so its own error would point at the wrong
    /// text.
    fn unbalanced_quotes(&self, error_index: usize) -> Option<Diagnostic> {
        let up_to_error = &self.pieces[..self.pieces.len().min(error_index + 1)];
        let last_string = up_to_error.iter().rfind(|piece| piece.kind == Some(Kind::Quoted))?;
        let range = last_string.range.clone();
        let can_follow_string = |c: char| source_map::is_blank(c) || ",:)]}/".contains(c);
        if self.text[range.end..].chars().next().is_none_or(can_follow_string) {
            return None;
        }

        let body = self.text[range.clone()].trim_end_matches('"').trim_end();
        // If the string ends like the text before a value, as in `"a, at: "`, its last quote was
        // meant to open the next string.
        let wording = if body.ends_with([',', ':', '(', '[']) {
            Wording::new("this string is never closed", "a closing quote")
        } else {
            Wording::new(
                "an unescaped quote ends this string early",
                "`\\\"` for a quote inside a string",
            )
        };
        Some(Diagnostic { range, wording })
    }
}

/// Describes a number such as `0,5` or `1,000`. Returns `None` unless a digit follows the comma.
fn decimal_comma_wording(number: &str) -> Option<Wording> {
    let (whole, fraction) = number.split_once(',')?;
    let expected = match fraction.chars().take_while(char::is_ascii_digit).count() {
        0 => return None,
        // Before exactly three digits, the comma may be a thousands separator.
        3 if whole != "0" => format!("`{whole}{fraction}`, or `{whole}.{fraction}` for a fraction"),
        _ => format!("`{whole}.{fraction}`, with a decimal point"),
    };
    Some(Wording::new(format!("the number `{number}` contains a comma"), expected))
}

/// Creates the `Piece` for the whitespace and comments between two tokens.
fn gap(text: &str, range: Range<usize>) -> Piece<'_> {
    Piece { kind: None, corrected: with_ascii_blanks(&text[range.clone()]), range }
}

/// Replaces non-ASCII whitespace and invisible characters with spaces.
pub(super) fn with_ascii_blanks(text: &str) -> Cow<'_, str> {
    let plain = |c: char| if !c.is_ascii() && source_map::is_blank(c) { ' ' } else { c };
    if text.is_ascii() { text.into() } else { text.chars().map(plain).collect() }
}

/// Normalizes a token's quotes, signs and brackets to ASCII.
fn normalize_token(token: &str, kind: Kind) -> Cow<'_, str> {
    match kind {
        Kind::Quoted
            if token.starts_with('\'') || token.starts_with(source_map::is_typographic_quote) =>
        {
            double_quoted(unquoted(token)).into()
        }
        Kind::Number => normalize_number(token),
        Kind::Punctuation(mark) if !token.starts_with(mark) => mark.to_string().into(),
        _ => token.into(),
    }
}

/// Puts the body of a string in double quotes, escaping those inside that are not yet escaped.
fn double_quoted(body: &str) -> String {
    let mut quoted = String::from('"');
    let mut is_escaped = false;
    for c in body.chars() {
        if c == '"' && !is_escaped {
            quoted.push('\\');
        }
        quoted.push(c);
        is_escaped = c == '\\' && !is_escaped;
    }
    quoted + "\""
}

/// Parses an integer in any of RON's notations: `0x1f`, `0o17`, `0b11`, `1_000` or `3u8`.
fn parse_integer(token: &str) -> Option<i64> {
    let untyped = match token.split_once(['u', 'i']) {
        Some((digits, "8" | "16" | "32" | "64" | "128")) => digits,
        _ => token,
    };
    ron::from_str(untyped).ok()
}

/// Normalizes a number's sign to ASCII, and converts a percentage to a fraction.
fn normalize_number(token: &str) -> Cow<'_, str> {
    let number: Cow<str> = match token.chars().next() {
        Some(sign) if !sign.is_ascii() => {
            format!("{}{}", source_map::to_ascii(sign), &token[sign.len_utf8()..]).into()
        }
        _ => token.into(),
    };
    if let Some(digits) = number.strip_suffix('%')
        && let Ok(percent) = digits.trim_end().parse::<f64>()
    {
        return format!("{:?}", percent / 100.0).into();
    }
    number
}

/// Strips the surrounding quotes, if any.
fn unquoted(token: &str) -> &str {
    token
        .strip_prefix(source_map::is_quote)
        .and_then(|body| body.strip_suffix(source_map::is_quote))
        .unwrap_or(token)
}

/// Returns the known name that matches `found` apart from case and separators, if exactly one does.
fn unique_match(found: &str, known: &[&str]) -> Option<String> {
    let name = known.iter().filter(|name| same_name(name, found)).exactly_one().ok()?;
    Some((*name).to_owned())
}
