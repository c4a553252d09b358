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

use ron::Error;
use serde::de::DeserializeOwned;

use super::source_map::Kind;
use super::translate_ron_errors::{Wording, same_name, type_name};
use super::{options, source_map, translate_ron_errors};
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
pub(crate) struct LenientParser<'a> {
    text: &'a str,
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

impl LenientParser<'_> {
    /// Splits a text into tokens and the gaps between them.
    pub(crate) fn new(text: &str) -> LenientParser<'_> {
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

    /// Parses a value. On failure, returns the source range of the error and a diagnostic.
    pub(crate) fn read<T: DeserializeOwned>(mut self) -> Result<T, (Range<usize>, Wording)> {
        let mut left = READ_BYTES_MAX;
        loop {
            let draft = self.assemble();
            let error = match options().from_str(&draft) {
                Ok(value) => return Ok(value),
                Err(error) => error,
            };
            let site = self.locate_error(&draft, &error);
            let code = self.error_with_valid_names::<T>(&site, &error.code).unwrap_or(error.code);
            let bare = self
                .pieces
                .get(site.piece)
                .filter(|it| it.kind == Some(Kind::Word) && it.corrected.ends_with("()"));
            if let Some(piece) = bare.filter(|_| code == Error::ExpectedString) {
                let name = &self.text[piece.range.clone()];
                let expected =
                    format!("its value in brackets, such as a duration: `{name}(\"2s\")`");
                return Err((
                    piece.range.clone(),
                    Wording::new(format!("`{name}` needs a value"), expected),
                ));
            }
            let Some(correction) = self.correction(&site, &code) else {
                return Err(self.diagnose(&site, &code));
            };
            left = left.saturating_sub(draft.len());
            if left == 0 {
                let message =
                    "this syntax isn't valid RON, and the file has too many such errors to correct";
                let wording = Wording::new(message, format!("`{}`", correction[0].1));
                return Err((self.pieces[correction[0].0].range.clone(), wording));
            }
            for (piece, form) in correction {
                self.pieces[piece].corrected = form.into();
            }
        }
    }

    fn assemble(&self) -> String {
        self.pieces.iter().map(|piece| &*piece.corrected).collect()
    }

    /// Finds the token that an error refers to.
    fn locate_error(&self, draft: &str, error: &ron::error::SpannedError) -> ErrorLocation {
        let consumed = translate_ron_errors::is_about_what_was_read(&error.code);
        let position = if consumed { error.span.start } else { error.span.end };
        let offset = source_map::offset(draft, position.line, position.col);
        let mut start = 0;
        for (number, piece) in self.pieces.iter().enumerate() {
            let end = start + piece.corrected.len();
            if piece.kind.is_some() && end > offset {
                return ErrorLocation { piece: number, is_mid_token: start < offset };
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
        let is_value = !matches!(piece.kind?, Kind::Punctuation(mark) if mark != '[');
        let no_name = matches!(error, Error::ExpectedIdentifier | Error::SuggestRawIdentifier(_));
        if !is_value || !no_name {
            return None;
        }
        let forms = self.pieces.iter().enumerate();
        let asked: String = forms
            .map(|(number, piece)| if number == site.piece { NO_NAME } else { &*piece.corrected })
            .collect();
        let found = unquoted(&piece.corrected).to_owned();
        match options().from_str::<T>(&asked).err()?.code {
            Error::NoSuchEnumVariant { expected, outer, .. } => {
                Some(Error::NoSuchEnumVariant { expected, found, outer })
            }
            Error::NoSuchStructField { expected, outer, .. } => {
                Some(Error::NoSuchStructField { expected, found, outer })
            }
            _ => None,
        }
    }

    /// Returns the correction for an error if it is unambiguous, as pairs of token index and
    /// replacement text.
    fn correction(&self, site: &ErrorLocation, error: &Error) -> Option<Vec<(usize, String)>> {
        let Piece { kind, corrected, .. } = self.pieces.get(site.piece)?;
        let here = |correction: String| vec![(site.piece, correction)];
        let around = |open: &str, close: &str| {
            let end = self.closing_bracket(site.piece)?;
            Some(vec![(site.piece, open.to_owned()), (end, close.to_owned())])
        };
        let correction = match error {
            Error::NoSuchEnumVariant { expected, found, outer } => match outer.as_deref() {
                Some("Target") if found == "[" => around("Nodes([", "])")?,
                Some("Target") if found.parse::<Address>().is_ok() => {
                    here(format!("Node({found:?})"))
                }
                _ => here(unique_match(found, expected)?),
            },
            Error::NoSuchStructField { expected, found, .. } => {
                here(unique_match(found, expected)?)
            }
            Error::ExpectedDifferentStructName { expected, found } => {
                unique_match(found, &[expected]).or(unique_match(found, &[type_name(expected)]))?;
                here((*expected).to_owned())
            }
            Error::ExpectedStructLike | Error::ExpectedNamedStructLike(_) if corrected == "{" => {
                around("(", ")")?
            }
            // Add the missing parentheses to a variant that was written without settings: `Raft`
            // becomes `Raft()`.
            Error::ExpectedStructLike => {
                let name =
                    self.pieces[..site.piece].iter().rposition(|piece| piece.kind.is_some())?;
                let is_name =
                    self.pieces[name].kind == Some(Kind::Word) && self.is_complete_value(name);
                is_name.then(|| vec![(name, format!("{}()", self.pieces[name].corrected))])?
            }
            Error::ExpectedMapColon if corrected == "=" => here(":".to_owned()),
            Error::ExpectedString
                if *kind != Some(Kind::Quoted) && self.is_complete_value(site.piece) =>
            {
                here(format!("{corrected:?}"))
            }
            Error::InvalidValueForType { expected, .. }
                if expected == SERVICE_TIME_SYNTAX && *kind == Some(Kind::Number) =>
            {
                here(format!("{corrected:?}"))
            }
            Error::ExpectedBoolean => here(unique_match(unquoted(corrected), &["true", "false"])?),
            Error::ExpectedInteger | Error::ExpectedFloat if *kind == Some(Kind::Quoted) => {
                let number = normalize_number(unquoted(corrected).trim()).into_owned();
                here(number.parse::<f64>().is_ok().then_some(number)?)
            }
            Error::ExpectedIdentifier if corrected == "(" && self.is_only_argument(site.piece) => {
                around(" ", " ")?
            }
            // Rewrite an integer such as `0x1f` in decimal. Some integer fields are parsed as
            // floats, and the float parser accepts only decimal notation.
            _ if *kind == Some(Kind::Number) => here(parse_integer(corrected)?.to_string()),
            _ => return None,
        };
        // Give up if the correction would leave a token's text unchanged, because parsing again
        // would only repeat the same error.
        correction
            .iter()
            .all(|(piece, corrected)| self.pieces[*piece].corrected != *corrected)
            .then_some(correction)
    }

    /// Returns the index of the bracket that closes the one at `open`.
    fn closing_bracket(&self, open: usize) -> Option<usize> {
        let mut depth = 0_usize;
        let closes = |piece: &Piece| {
            match piece.kind {
                Some(Kind::Punctuation('(' | '[' | '{')) => depth += 1,
                Some(Kind::Punctuation(')' | ']' | '}')) => depth -= 1,
                _ => {}
            }
            depth == 0
        };
        self.pieces[open..].iter().position(closes).map(|after| open + after)
    }

    /// Returns whether the bracketed value that starts at `open` is the only argument of an enum
    /// variant, like the inner parentheses in `Raft((pre_vote: true))`.
    fn is_only_argument(&self, open: usize) -> bool {
        let before = self.pieces[..open].iter().rev().filter_map(|piece| piece.kind);
        let after =
            self.closing_bracket(open).map(|close| &self.pieces[close + 1..]).unwrap_or_default();
        before.take(2).eq([Kind::Punctuation('('), Kind::Word])
            && after.iter().find_map(|piece| piece.kind) == Some(Kind::Punctuation(')'))
    }

    /// Returns whether the token at this index is a complete value, that is, whether a comma, a
    /// closing bracket or the end of the file follows it.
    fn is_complete_value(&self, piece: usize) -> bool {
        let next = self.pieces[piece + 1..].iter().find_map(|piece| piece.kind);
        matches!(next, None | Some(Kind::Punctuation(',' | ')' | ']' | '}')))
    }

    /// Returns the source range and the diagnostic for an error.
    fn diagnose(&self, site: &ErrorLocation, error: &Error) -> (Range<usize>, Wording) {
        if let Some(cause) =
            self.unbalanced_quotes(site.piece).or_else(|| self.decimal_comma(site.piece))
        {
            return cause;
        }
        let end = self.text.len()..self.text.len();
        let Some(piece) = self.pieces.get(site.piece) else {
            return (end, translate_ron_errors::word(error));
        };
        let found = &self.text[piece.range.clone()];
        let first = found.chars().next().unwrap_or_default();
        let before = self.pieces[..site.piece].iter().rev().find_map(|piece| piece.kind);
        let wording = match error {
            _ if source_map::is_typographic_quote(first) => {
                let named =
                    format!("`{first}` (U+{:04X}) isn't a valid quotation mark", u32::from(first));
                Wording::new(named, "`\"`")
            }
            _ if self.text[piece.range.start..].starts_with("#![") => {
                Wording::new("a header must be at the start of the file", "no header here")
            }
            _ if first == '#' => Wording::new("`#` doesn't start a comment in RON", "`//`"),
            Error::ExpectedComma if site.is_mid_token && piece.kind == Some(Kind::Number) => {
                Wording::new("this isn't a whole number", "a whole number")
            }
            Error::ExpectedIdentifier if found == "(" && before == Some(Kind::Punctuation('(')) => {
                Wording::new("there is an extra pair of parentheses", "one pair of parentheses")
            }
            error => translate_ron_errors::word(error),
        };
        (piece.range.clone(), wording)
    }

    /// Detects an error caused by a comma inside a number, which the deserializer reads as two
    /// values.
    fn decimal_comma(&self, piece: usize) -> Option<(Range<usize>, Wording)> {
        // `pieces` alternates between tokens and whitespace, so adjacent tokens are two indices
        // apart.
        let kind = |at: usize| self.pieces.get(at).and_then(|piece| piece.kind);
        let starts = (piece.saturating_sub(6)..=piece).filter(|start| {
            let is_field_value = *start >= 2 && kind(start - 2) == Some(Kind::Punctuation(':'));
            let number = [Kind::Number, Kind::Punctuation(','), Kind::Number].map(Some);
            [0, 2, 4].map(|after| kind(start + after)) == number
                && (is_field_value || start + 4 == piece)
        });
        let mut ranges =
            starts.map(|at| self.pieces[at].range.start..self.pieces[at + 4].range.end);
        ranges.find_map(|range| {
            let found = &self.text[range.clone()];
            let (whole, rest) = found.split_once(',')?;
            let digits = rest.chars().take_while(char::is_ascii_digit).count();
            let expected = match digits {
                0 => return None,
                3 if whole != "0" => format!("`{whole}{rest}`, or `{whole}.{rest}` for a fraction"),
                _ => format!("`{whole}.{rest}`, with a decimal point"),
            };
            let message = format!("the number `{found}` contains a comma");
            Some((range, Wording::new(message, expected)))
        })
    }

    /// Detects a parse error caused by a missing closing quote. The parser then takes the next
    /// string's opening quote as the end of the string, so its own error would point at the wrong
    /// text.
    fn unbalanced_quotes(&self, piece: usize) -> Option<(Range<usize>, Wording)> {
        let until = self.pieces.len().min(piece + 1);
        let is_text = |piece: &Piece| piece.kind == Some(Kind::Quoted);
        let number = self.pieces[..until].iter().rposition(is_text)?;
        let range = self.pieces[number].range.clone();
        let goes_on = |c: char| !source_map::is_blank(c) && !",:)]}/".contains(c);
        if !self.text[range.end..].starts_with(goes_on) {
            return None;
        }
        let body = self.text[range.clone()].trim_end_matches('"').trim_end();
        let wording = if body.ends_with([',', ':', '(', '[']) {
            Wording::new("this string is never closed", "a closing quote")
        } else {
            Wording::new(
                "an unescaped quote ends this string early",
                "`\\\"` for a quote inside a string",
            )
        };
        Some((range, wording))
    }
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
fn normalize_token(found: &str, kind: Kind) -> Cow<'_, str> {
    match kind {
        Kind::Quoted
            if found.starts_with('\'') || found.starts_with(source_map::is_typographic_quote) =>
        {
            double_quoted(unquoted(found)).into()
        }
        Kind::Number => normalize_number(found),
        Kind::Punctuation(mark) if !found.starts_with(mark) => mark.to_string().into(),
        _ => found.into(),
    }
}

/// Puts the body of a string in double quotes, escaping those inside that are not yet escaped.
fn double_quoted(body: &str) -> String {
    let (mut quoted, mut is_escaped) = (String::from('"'), false);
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
fn parse_integer(found: &str) -> Option<i64> {
    let untyped = match found.split_once(['u', 'i']) {
        Some((digits, "8" | "16" | "32" | "64" | "128")) => digits,
        _ => found,
    };
    ron::from_str(untyped).ok()
}

/// Normalizes a number's sign to ASCII, and converts a percentage to a fraction.
fn normalize_number(found: &str) -> Cow<'_, str> {
    let plain: Cow<str> = match found.chars().next() {
        Some(sign) if !sign.is_ascii() => {
            format!("{}{}", source_map::to_ascii(sign), &found[sign.len_utf8()..]).into()
        }
        _ => found.into(),
    };
    let percent =
        plain.strip_suffix('%').and_then(|percent| percent.trim_end().parse::<f64>().ok());
    percent.map_or(plain, |percent| format!("{:?}", percent / 100.0).into())
}

/// Strips the surrounding quotes, if any.
fn unquoted(found: &str) -> &str {
    let inside = found.strip_prefix(source_map::is_quote);
    let inside = inside.and_then(|rest| rest.strip_suffix(source_map::is_quote));
    inside.unwrap_or(found)
}

/// Returns the known name that matches `found` apart from case and separators, if exactly one does.
fn unique_match(found: &str, known: &[&str]) -> Option<String> {
    let mut same = known.iter().filter(|name| same_name(name, found));
    let first = same.next()?;
    same.next().is_none().then(|| (*first).to_owned())
}
