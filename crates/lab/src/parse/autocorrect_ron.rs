//! A lenient RON parser that corrects unambiguous mistakes one token at a time.
//!
//! It runs only if strict parsing fails. It accepts typographic quotes, spaces and dashes,
//! `crash-recovery` for `CrashRecovery`, a quoted enum variant, an unquoted string or duration, the
//! short forms in `spellings`, and the wrong kind of bracket. It also accepts `Raft((pre_vote:
//! true))`, which is standard RON but which the strict parser rejects.
//!
//! Each deserializer error states what was expected. If the offending token is the expected value
//! in a different notation, the token is rewritten and the text is parsed again. Tokens keep their
//! source ranges, so any remaining error points to the original text.
//!
//! A value such as `5 ms` is first joined into one quoted token. So it is read, or refused, in the
//! same way with and without quotes.

use std::borrow::Cow;
use std::ops::Range;

use faultlab_protocols::protocols::mesh::config_value_types::SERVICE_TIME_SYNTAX;
use faultlab_sim::lookalikes;
use itertools::Itertools;
use ron::Error;
use serde::de::DeserializeOwned;

use super::bare_value::{BareValue, Source};
use super::source_map::{Kind, Token};
use super::translate_ron_errors::{Wording, same_name, type_name};
use super::{Diagnostic, options, source_map, spellings, translate_ron_errors};

/// Maximum total number of bytes parsed for one file. The whole file is parsed again after each
/// correction, so this limit bounds the work. A typical file uses about 1% of the limit.
const READ_BYTES_MAX: usize = 1 << 25;

/// A name that is valid nowhere. Substituting it for a token makes the deserializer fail with an
/// error that lists the names valid at that position.
const NO_NAME: &str = "NoSuchName";

/// A token of the RON text, or the gap (whitespace and comments) between two tokens.
#[derive(Clone)]
struct Piece<'a> {
    /// The kind of token, or `None` if this piece is the whitespace and comments between two
    /// tokens.
    kind: Option<Kind>,
    /// Byte range in the original text.
    range: Range<usize>,
    /// The text passed to the deserializer, including corrections.
    corrected: Cow<'a, str>,
}

impl Piece<'_> {
    fn token(&self) -> Option<Token> {
        // An `=` that has been corrected to `:` introduces a field's value.
        let kind = if self.corrected == ":" { Kind::Punctuation(':') } else { self.kind? };
        Some(Token { kind, range: self.range.clone() })
    }
}

/// A file split into tokens and gaps, each of which can be corrected individually.
#[derive(Clone)]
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
            let site = self.overrun_word(&site, &error.code).unwrap_or(site);
            bytes_left = bytes_left.saturating_sub(corrected_text.len());
            if let Some(piece) = self.quote_bare_value(site.piece, &error.code) {
                if bytes_left == 0 {
                    return Err(self.too_many_errors(piece, &self.pieces[piece].corrected));
                }
                continue;
            }
            let error = self.error_with_valid_names::<T>(&site, &error.code).unwrap_or(error.code);

            if let Some(diagnostic) = self.variant_without_value(&site, &error) {
                return Err(diagnostic);
            }
            let correction = self.correction(site.piece, &error);
            let correction = correction.or_else(|| self.absent_value::<T>(site.piece));
            // Parsing the same text again would only repeat the error.
            let Some(correction) = correction.filter(|correction| self.is_new(correction)) else {
                let refusal = self.refusal_in_quotes::<T>(site.piece, &error);
                return Err(refusal.unwrap_or_else(|| self.diagnose(&site, &error)));
            };

            if bytes_left == 0 {
                return Err(self.too_many_errors(correction[0].piece, &correction[0].text));
            }
            for Replacement { piece, text } in correction {
                self.pieces[piece].corrected = text.into();
            }
        }
    }

    /// Returns whether a correction changes each token that it replaces.
    fn is_new(&self, correction: &[Replacement]) -> bool {
        correction.iter().all(|new| self.pieces[new.piece].corrected != new.text)
    }

    /// If the token `index` is part of a value that lacks its quotes, such as `5–20 ms`, replaces
    /// that value with one quoted token. Returns the index of that token.
    fn quote_bare_value(&mut self, index: usize, error: &Error) -> Option<usize> {
        self.quote_bare_value_if(index, &|source, value| needs_quotes(source, value, error))
    }

    fn quote_bare_value_if(
        &mut self,
        index: usize,
        should_quote: &dyn Fn(&Source<'_>, &BareValue) -> bool,
    ) -> Option<usize> {
        let tokens: Vec<Token> = self.pieces.iter().filter_map(Piece::token).collect();
        let source = Source { text: self.text, tokens: &tokens };
        // Gaps and tokens alternate, and the first piece is a gap.
        let value = source.bare_value(index / 2)?;
        if !should_quote(&source, &value) {
            return None;
        }

        let first = value.tokens.start * 2 + 1;
        let last = value.tokens.end * 2 - 1;
        let quoted = Piece {
            kind: Some(Kind::Quoted),
            range: self.pieces[first].range.start..self.pieces[last].range.end,
            corrected: format!("{:?}", with_ascii_blanks(source.text_of(&value.tokens))).into(),
        };
        self.pieces.splice(first..=last, [quoted]);
        Some(first)
    }

    /// Says why a field would refuse the prose at the token `index` even with its quotes, as a
    /// request rate refuses `50 per second`. The missing quotes are then not the real mistake.
    fn refusal_in_quotes<T: DeserializeOwned>(
        &self,
        index: usize,
        error: &Error,
    ) -> Option<Diagnostic> {
        if *error != Error::ExpectedString {
            return None;
        }
        let mut quoted = self.clone();
        let piece = quoted.quote_bare_value_if(index, &|_, value| value.is_field_value)?;
        let text = quoted.corrected_text();
        let error = options().from_str::<T>(&text).err()?;
        let site = quoted.locate_error(&text, &error);
        (site.piece == piece).then(|| quoted.diagnose(&site, &error.code))
    }

    /// Corrects `none` to `None`, if the field at the token `index` is optional.
    fn absent_value<T: DeserializeOwned>(&mut self, index: usize) -> Option<Vec<Replacement>> {
        let piece = self.pieces.get_mut(index)?;
        if !unquoted(&piece.corrected).eq_ignore_ascii_case("none") {
            return None;
        }
        let written = std::mem::replace(&mut piece.corrected, "None".into());
        let text = self.corrected_text();
        let is_accepted = match options().from_str::<T>(&text) {
            Ok(_) => true,
            Err(error) => self.locate_error(&text, &error).piece > index,
        };
        self.pieces[index].corrected = written;
        is_accepted.then(|| vec![Replacement { piece: index, text: "None".to_owned() }])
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

    /// Returns the word before the site, if `ron` reports its error one token late. It does so for
    /// a word in place of a service time, and for `3/s`, whose `/` it takes for a comment's start.
    fn overrun_word(&self, site: &ErrorLocation, error: &Error) -> Option<ErrorLocation> {
        let word = site.piece.checked_sub(2)?;
        let is_late = matches!(error, Error::UnexpectedChar(_) | Error::InvalidValueForType { .. })
            && self.pieces[word].kind == Some(Kind::Word)
            && self.is_complete_value(word);
        is_late.then_some(ErrorLocation { piece: word, is_mid_token: false })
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
        let is_bare = !token.starts_with('"') && self.is_complete_value(index);
        let written = unquoted(&self.text[piece.range.clone()]);
        match error {
            // `crash-recovery` becomes `CrashRecovery`, and `n1` becomes `Node("n1")`.
            Error::NoSuchEnumVariant { expected, found, outer } => unique_match(found, expected)
                .or_else(|| spellings::with_variant(found, outer.as_deref()?)),
            Error::NoSuchStructField { expected, found, .. } => unique_match(found, expected),
            Error::ExpectedDifferentStructName { expected, found } => {
                let is_match = same_name(expected, found) || same_name(type_name(expected), found);
                is_match.then(|| (*expected).to_owned())
            }
            Error::ExpectedMapColon if token == "=" => Some(":".to_owned()),
            // Quote a bare word or number: `Steady` becomes `"Steady"`.
            Error::ExpectedString if !is_quoted && is_bare => Some(format!("{written:?}")),
            // A service time reports a missing string as an invalid value.
            Error::InvalidValueForType { expected, .. }
                if expected == SERVICE_TIME_SYNTAX && !is_quoted && is_bare =>
            {
                Some(format!("{written:?}"))
            }
            Error::ExpectedBoolean => unique_match(unquoted(token), &["true", "false"]),
            // `"5"` becomes `5`, and `"10%"` becomes `0.1`.
            Error::ExpectedInteger if is_quoted => Some(spellings::integer(written)?.to_string()),
            Error::ExpectedFloat if is_quoted => Some(format!("{:?}", spellings::number(written)?)),
            // Rewrite an integer such as `0x1f` in decimal. Some integer fields are parsed as
            // floats, and the float parser accepts only decimal notation.
            _ if is_number => Some(spellings::integer(token)?.to_string()),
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

    /// Returns the name of the field whose value starts at the token `index`, if it is a field's.
    fn field_name(&self, index: usize) -> Option<&str> {
        let mut earlier = self.pieces[..index].iter().rev().filter(|piece| piece.kind.is_some());
        let separator = earlier.next()?;
        let name = earlier.next()?;
        (separator.corrected == ":").then_some(&name.corrected)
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
    fn too_many_errors(&self, piece: usize, correction: &str) -> Diagnostic {
        let message =
            "this syntax isn't valid RON, and the file has too many such errors to correct";
        Diagnostic {
            range: self.pieces[piece].range.clone(),
            wording: Wording::new(message, format!("`{correction}`")),
        }
    }

    /// Describes an error that cannot be corrected.
    fn diagnose(&self, site: &ErrorLocation, error: &Error) -> Diagnostic {
        let cause = self.unbalanced_quotes(site.piece).or_else(|| self.split_number(site.piece));
        if let Some(cause) = cause {
            return cause;
        }
        let Some(piece) = self.pieces.get(site.piece) else {
            let end = self.text.len();
            return Diagnostic {
                range: end..end,
                wording: translate_ron_errors::to_diagnostic(error),
            };
        };

        let found = &self.text[piece.range.clone()];
        // The integer parser stops in the middle of `2.5`, and then misses a comma.
        let is_fraction =
            site.is_mid_token && piece.kind == Some(Kind::Number) && *error == Error::ExpectedComma;
        // `nodes` is parsed as a float, so that `5.0` is valid, but no fraction would be.
        let is_node_count =
            *error == Error::ExpectedFloat && self.field_name(site.piece) == Some("nodes");
        let error = if is_fraction || is_node_count { &Error::ExpectedInteger } else { error };
        if let Some(wording) = spellings::refusal(unquoted(found), error) {
            return Diagnostic { range: piece.range.clone(), wording };
        }

        let first = found.chars().next().unwrap_or_default();
        let previous = self.pieces[..site.piece].iter().rev().find_map(|piece| piece.kind);
        let is_second_parenthesis = found == "(" && previous == Some(Kind::Punctuation('('));
        let is_second_quantity =
            previous == Some(Kind::Punctuation(',')) && spellings::is_quantity(unquoted(found));
        let wording = match error {
            _ if source_map::is_typographic_quote(first) && piece.kind != Some(Kind::Quoted) => {
                let message =
                    format!("`{first}` (U+{:04X}) isn't a valid quotation mark", u32::from(first));
                Wording::new(message, "`\"`")
            }
            _ if self.text[piece.range.start..].starts_with("#![") => {
                Wording::new("a header must be at the start of the file", "no header here")
            }
            _ if first == '#' => Wording::new("`#` doesn't start a comment in RON", "`//`"),
            Error::ExpectedIdentifier if is_second_parenthesis => {
                Wording::new("there is an extra pair of parentheses", "one pair of parentheses")
            }
            // Such as `Uniform(1ms, 10ms)`.
            Error::ExpectedStructLikeEnd if is_second_quantity => Wording::new(
                "these brackets hold two values",
                "one value; a range is written as in `1ms..10ms`",
            ),
            error => translate_ron_errors::to_diagnostic(error),
        };
        Diagnostic { range: piece.range.clone(), wording }
    }

    /// Detects a number that a comma splits into two items, as in `Uniform(1,5ms..3ms)`. A field's
    /// value never gets here, because `quote_bare_value` joins it.
    fn split_number(&self, error_index: usize) -> Option<Diagnostic> {
        // Gaps lie between the tokens, so the two parts of the number are four pieces apart.
        let number_from = |first: usize| {
            let [before, _, comma, _, after] = self.pieces.get(first..=first + 4)? else {
                return None;
            };
            let range = before.range.start..after.range.end;
            let is_digit = |c: char| c.is_ascii_digit();
            let is_split = &self.text[comma.range.clone()] == ","
                && spellings::is_quantity(&self.text[range.clone()])
                && self.text[..comma.range.start].ends_with(is_digit)
                && self.text[comma.range.end..].starts_with(is_digit);
            is_split.then_some(range)
        };
        // In a list, `1,2` can be two valid items. So blame the comma for an error in the first
        // part only after a parenthesis.
        let follows_parenthesis = error_index >= 2
            && self.pieces.get(error_index - 2)?.kind == Some(Kind::Punctuation('('));
        let first = if follows_parenthesis { error_index } else { error_index.checked_sub(4)? };
        let range = number_from(first)?;
        let wording = spellings::comma_refusal(&self.text[range.clone()], true)?;
        Some(Diagnostic { range, wording })
    }

    /// Detects a parse error caused by a missing closing quote. The parser then takes the next
    /// string's opening quote as the end of the string, so its own error would point at the wrong
    /// text.
    fn unbalanced_quotes(&self, error_index: usize) -> Option<Diagnostic> {
        let up_to_error = &self.pieces[..self.pieces.len().min(error_index + 1)];
        let last_string = up_to_error.iter().rfind(|piece| piece.kind == Some(Kind::Quoted))?;
        let range = last_string.range.clone();
        let can_follow_string = |c: char| lookalikes::is_blank(c) || ",:)]}/".contains(c);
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

/// Returns whether an error is due to the missing quotes of a value, and not to a missing comma or
/// to the value itself.
fn needs_quotes(source: &Source<'_>, value: &BareValue, error: &Error) -> bool {
    let text = source.text_of(&value.tokens);
    let is_quantity = spellings::is_quantity(text);
    if value.tokens.len() == 1 {
        // RON would read the `5` of `5ms`, and complain about that.
        return is_quantity && spellings::number(text).is_none();
    }
    if is_quantity && !source.is_prose(&value.tokens) {
        return value.is_field_value || !source.has_adjacent_numbers(&value.tokens);
    }
    match error {
        // Prose needs its quotes, or else its first comma would end it.
        Error::ExpectedString => value.is_field_value && spellings::addresses(text).is_some(),
        // Such as `circuit breaker` or `n1 n2`.
        Error::NoSuchEnumVariant { .. } => true,
        _ => value.is_field_value,
    }
}

/// Creates the `Piece` for the whitespace and comments between two tokens.
fn gap(text: &str, range: Range<usize>) -> Piece<'_> {
    Piece { kind: None, corrected: with_ascii_blanks(&text[range.clone()]), range }
}

/// Replaces non-ASCII whitespace and invisible characters with spaces.
pub(super) fn with_ascii_blanks(text: &str) -> Cow<'_, str> {
    let plain = |c: char| if !c.is_ascii() && lookalikes::is_blank(c) { ' ' } else { c };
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

/// Normalizes a number's sign to ASCII, and converts a percentage to a fraction.
fn normalize_number(token: &str) -> Cow<'_, str> {
    let number: Cow<str> = match token.chars().next() {
        Some(sign) if !sign.is_ascii() => {
            format!("{}{}", lookalikes::to_ascii(sign), &token[sign.len_utf8()..]).into()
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
