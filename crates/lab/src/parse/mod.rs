//! RON parsing with diagnostics that show the location, what was found and what was expected.
//!
//! Scenarios, lessons and replays are all parsed here. Parsing stops at the first error and never
//! panics, whatever the input.
//!
//! An error takes one of these forms, and each ends as a `Report` that quotes the file:
//!
//! - A `Diagnostic` is a parse error. It has a byte range in the text.
//! - A `Problem` is an invalid value, found after parsing. It has a path such as `network.loss`.
//! - A `Wording` is only the text of an error: the message, what was expected, and advice.
//!
//! Throughout, the parameter `name` is the file's name, and `text` is its content.

mod autocorrect_ron;
mod bare_value;
pub mod encoding;
pub(crate) mod former_names;
pub mod name_lookup;
pub mod source_map;
pub mod spellings;
pub mod translate_ron_errors;

use std::fmt;
use std::ops::Range;

use annotate_snippets::{AnnotationKind, Group, Level, Renderer, Snippet};
use autocorrect_ron::LenientParser;
use faultlab_protocols::protocols::mesh::field_hints;
use ron::extensions::Extensions;
use serde::de::DeserializeOwned;
use source_map::Step;
use translate_ron_errors::Wording;

/// Maximum file size in bytes, far larger than any hand-written file.
pub const FILE_BYTES_MAX: usize = 1 << 20;
/// Maximum length of the underlined part of the offending text.
const MARK_BYTES_MAX: usize = 60;
/// Maximum length of the offending text in `Report::found`.
const FOUND_CHARS_MAX: usize = 60;

/// A diagnostic for an error in a file. It displays as a source excerpt with the error underlined.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Report {
    /// The file's name, as the user gave it.
    pub file: Box<str>,
    /// Line number, starting at 1.
    pub line: u32,
    /// Column in characters, starting at 1.
    pub column: u32,
    /// The offending text, or `the end of the file` if there is none.
    pub found: Box<str>,
    /// A description of the valid values.
    pub expected: Box<str>,
    /// One-sentence description of the error.
    pub message: Box<str>,
    rendered: Box<str>,
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.rendered)
    }
}

impl std::error::Error for Report {}

/// A parse error, located by its byte range in the file.
struct Diagnostic {
    range: Range<usize>,
    wording: Wording,
}

/// A validation error in a parsed value, located by its path in the file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Problem {
    /// Path from the root of the file to the value.
    pub path: Vec<Step>,
    /// One-sentence description of the error.
    pub message: String,
    /// A description of the valid values.
    pub expected: String,
    /// A suggested fix, if there is one.
    pub help: Option<String>,
}

impl Problem {
    /// Creates a problem for the value at `path`.
    pub fn at(path: &[Step], message: impl Into<String>, expected: impl Into<String>) -> Problem {
        Problem {
            path: path.to_vec(),
            message: message.into(),
            expected: expected.into(),
            help: None,
        }
    }

    /// Prefixes the path with `outer`, the path of the enclosing value.
    #[must_use]
    pub fn under(mut self, outer: &[Step]) -> Problem {
        self.path.splice(0..0, outer.iter().copied());
        self
    }

    /// Locates the problem in `text` and renders it as an error.
    pub fn report(self, name: &str, text: &str) -> Report {
        self.report_as(Level::ERROR, name, text)
    }

    /// Locates the problem in `text` and renders it as a warning.
    pub fn warning(self, name: &str, text: &str) -> Report {
        self.report_as(Level::WARNING, name, text)
    }

    fn report_as(self, level: Level<'static>, name: &str, text: &str) -> Report {
        let range = source_map::locate(text, &self.path);
        let wording = Wording { message: self.message, expected: self.expected, help: self.help };
        report_as(level, name, text, range, &wording)
    }
}

/// Parses a value from RON. Newtype variants need no second pair of parentheses, and optional
/// values need no `Some`. Unambiguous mistakes are corrected; see the `autocorrect_ron` module.
///
/// # Errors
/// Fails if the text is not a valid `T`, reporting the location and what was expected.
pub fn read_ron<T: DeserializeOwned>(name: &str, text: &str) -> Result<T, Report> {
    read_part(name, text, text)
}

/// Parses a value from `part`, a copy of the file's `text` in which everything but that value is
/// replaced by spaces. Offsets are unchanged, so errors point to the right place in `text`.
pub(super) fn read_part<T: DeserializeOwned>(
    name: &str,
    text: &str,
    part: &str,
) -> Result<T, Report> {
    parse(text, part).map_err(|Diagnostic { range, wording }| report(name, text, range, &wording))
}

/// Like `read_ron`, for a text that is not a file, so that its error has no location.
pub(crate) fn read_value<T: DeserializeOwned>(text: &str) -> Result<T, Wording> {
    parse(text, text).map_err(|diagnostic| printable(&diagnostic.wording))
}

fn parse<T: DeserializeOwned>(text: &str, part: &str) -> Result<T, Diagnostic> {
    if text.len() > FILE_BYTES_MAX {
        let expected = format!("at most {FILE_BYTES_MAX} bytes");
        let wording = Wording::new("the file is too large", expected);
        return Err(Diagnostic { range: 0..0, wording });
    }
    if let Some(range) = source_map::too_deep(text) {
        let expected = format!("at most {} levels of nesting", source_map::DEPTH_MAX);
        let wording = Wording::new("this is nested too deeply", expected);
        return Err(Diagnostic { range, wording });
    }

    let part = &*former_names::without_overridden_takes(part);

    // Try strict parsing first. Most files are valid RON, and the lenient parser's corrections must
    // never change the meaning of a valid file.
    if let Ok(value) = options().from_str(part) {
        return Ok(value);
    }

    // The lenient parser corrects only the value, so first rule out a missing value or a bad
    // header.
    if source_map::tokens(text).next().is_none() {
        let wording = Wording::new("the file is empty", "a value; `faultlab new` writes examples");
        return Err(Diagnostic { range: 0..0, wording });
    }
    check_header(text)?;
    let mut diagnostic = match LenientParser::new(part).read() {
        Ok(value) => return Ok(value),
        Err(diagnostic) => diagnostic,
    };
    if let Some(hint) = value_hint(text, diagnostic.range.start) {
        diagnostic.wording.help = Some(hint.to_owned());
    }
    Err(diagnostic)
}

/// Returns advice for the invalid value that starts at `offset`, based on the name of its field.
fn value_hint(text: &str, offset: usize) -> Option<&'static str> {
    let (before, after) = text.split_at_checked(offset)?;
    let before_colon = before.trim_end().strip_suffix(':')?.trim_end();
    let field = before_colon.rsplit(|c: char| !c.is_alphanumeric() && c != '_').next()?;
    let value = after.split([',', ')']).next()?.trim();
    field_hints::value_hint(field, value)
}

/// Checks the attributes before the value, such as `#![enable(implicit_some)]`.
fn check_header(text: &str) -> Result<(), Diagnostic> {
    let length = source_map::header_length(text);
    let next_token = source_map::header_token_at(text, length);
    let has_unclosed_attribute = text[next_token.start..].starts_with("#![");
    if has_unclosed_attribute {
        let wording = translate_ron_errors::malformed_header();
        return Err(Diagnostic { range: next_token, wording });
    }

    // Parse the header on its own, in front of the simplest value.
    let header = autocorrect_ron::with_ascii_blanks(&text[..length]);
    let Err(error) = ron::from_str::<()>(&format!("{header}()")) else { return Ok(()) };
    // Point at an unknown extension itself, and otherwise at the place where parsing stopped.
    let (position, wording) = match error.code {
        ron::Error::NoSuchExtension(_) => {
            (error.span.start, translate_ron_errors::to_diagnostic(&error.code))
        }
        _ => (error.span.end, translate_ron_errors::malformed_header()),
    };
    let offset = source_map::offset(text, position.line, position.col);
    Err(Diagnostic { range: source_map::header_token_at(text, offset), wording })
}

/// Serializes a value as RON that `read_ron` can parse.
///
/// # Errors
/// Fails if the value cannot be represented in RON, which never happens for plain data.
pub fn write_ron<T: serde::Serialize>(value: &T) -> Result<String, ron::Error> {
    let pretty =
        ron::ser::PrettyConfig::new().struct_names(false).depth_limit(2).extensions(extensions());
    // Through a trait object, ron's serializer is compiled once instead of once for each type.
    options().to_string_pretty(value as &dyn erased_serde::Serialize, pretty)
}

fn extensions() -> Extensions {
    Extensions::IMPLICIT_SOME | Extensions::UNWRAP_VARIANT_NEWTYPES
}

pub(super) fn options() -> ron::Options {
    ron::Options::default().with_default_extension(extensions())
}

/// The fields that a struct's deserializer accepts.
#[derive(Default)]
pub(super) struct AcceptedFields {
    /// The name of the struct.
    pub owner: String,
    pub names: &'static [&'static str],
}

/// If parsing `text` fails on an unknown field, returns the fields that are valid in its place.
pub(super) fn accepted_fields<T: DeserializeOwned>(text: &str) -> Option<AcceptedFields> {
    match options().from_str::<T>(text).err()?.code {
        ron::Error::NoSuchStructField { expected, outer, .. } => {
            Some(AcceptedFields { owner: outer.unwrap_or_default(), names: expected })
        }
        _ => None,
    }
}

/// If parsing `text` fails on a field that is given twice, returns the main name of that field.
pub(super) fn repeated_field<T: DeserializeOwned>(text: &str) -> Option<&'static str> {
    match options().from_str::<T>(text).err()?.code {
        ron::Error::DuplicateStructField { field, .. } => Some(field),
        _ => None,
    }
}

/// Returns whether parsing `text` fails because a map is required.
pub(super) fn lacks_map<T: DeserializeOwned>(text: &str) -> bool {
    options().from_str::<T>(text).is_err_and(|error| error.code == ron::Error::ExpectedMap)
}

/// Reports that the top-level `Scenario` lacks a required field.
pub(super) fn missing_field_report(name: &str, text: &str, field: &'static str) -> Report {
    let outer = Some("Scenario".to_owned());
    let wording =
        translate_ron_errors::to_diagnostic(&ron::Error::MissingStructField { field, outer });
    let last_token = source_map::tokens(text).last().map_or(0..0, |token| token.range);
    report(name, text, last_token, &wording)
}

/// Builds the report for an error at a byte range.
pub fn report(name: &str, text: &str, range: Range<usize>, wording: &Wording) -> Report {
    report_as(Level::ERROR, name, text, range, wording)
}

fn report_as(
    level: Level<'static>,
    name: &str,
    text: &str,
    range: Range<usize>,
    wording: &Wording,
) -> Report {
    let start = text.floor_char_boundary(range.start);
    let end = text.ceil_char_boundary(range.end).max(start);
    let (line, column) = source_map::line_and_column(text, start);
    let found = &text[start..end];
    let found = if found.is_empty() { "the end of the file".into() } else { shorten(found) };
    let wording = printable(wording);
    let rendered = render(level, name, text, start..end, &wording);
    Report {
        file: name.into(),
        line: u32::try_from(line).unwrap_or(u32::MAX),
        column: u32::try_from(column).unwrap_or(u32::MAX),
        found: found.into(),
        expected: wording.expected.into(),
        message: wording.message.into(),
        rendered: rendered.into(),
    }
}

fn render(
    level: Level<'static>,
    name: &str,
    text: &str,
    range: Range<usize>,
    wording: &Wording,
) -> String {
    // Render only the offending line, so that the cost does not grow with the file size.
    let line_start = text[..range.start].rfind('\n').map_or(0, |at| at + 1);
    let line_end = text[range.start..].find('\n').map_or(text.len(), |at| range.start + at);
    let line_number = text[..line_start].matches('\n').count() + 1;
    let line = replace_control_chars(&text[line_start..line_end]);

    // Underline only the start of a long or multi-line range.
    let end = text.floor_char_boundary(range.end.min(line_end).min(range.start + MARK_BYTES_MAX));
    let label = format!("expected {}", wording.expected);
    let underline =
        AnnotationKind::Primary.span(range.start - line_start..end - line_start).label(&label);

    let snippet = Snippet::source(&line).path(name).line_start(line_number).annotation(underline);
    let mut group = Group::with_title(level.primary_title(&wording.message)).element(snippet);
    if let Some(help) = &wording.help {
        group = group.element(Level::HELP.message(help));
    }
    Renderer::plain().render(&[group])
}

/// Truncates a text to its first line, and to `FOUND_CHARS_MAX` characters.
fn shorten(text: &str) -> String {
    let line = text.lines().next().unwrap_or_default();
    let short: String = line.chars().take(FOUND_CHARS_MAX).collect();
    replace_control_chars(&if short.len() < text.len() { format!("{short}…") } else { short })
}

fn printable(wording: &Wording) -> Wording {
    Wording {
        message: replace_control_chars(&wording.message),
        expected: replace_control_chars(&wording.expected),
        help: wording.help.as_deref().map(replace_control_chars),
    }
}

/// Replaces control characters, which a terminal would interpret. Byte lengths are preserved so
/// that underlines stay aligned.
fn replace_control_chars(text: &str) -> String {
    let printable = |c: char| match c {
        c if !c.is_control() => c,
        // A control character takes one or two bytes, and so do the space and `¤`.
        c if c.len_utf8() == 1 => ' ',
        _ => '¤',
    };
    text.chars().map(printable).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_report_shows_the_location_and_what_was_expected() {
        let text = "[\n  1,\n  true,\n]\n";
        let report = read_ron::<Vec<u8>>("list.ron", text).expect_err("a boolean is no number");
        assert_eq!((report.line, report.column), (3, 3));
        assert_eq!((&*report.found, &*report.expected), ("true", "a whole number"));
        let shown = "error: this isn't a whole number
 --> list.ron:3:3
  |
3 |   true,
  |   ^^^^ expected a whole number";
        assert_eq!(report.to_string(), shown);
    }

    #[test]
    fn reports_contain_no_control_characters() {
        let report = read_ron::<u8>("x.ron", "\u{1b}[2J\u{9b}").expect_err("no number");
        assert!(!report.to_string().chars().any(|c| c.is_control() && c != '\n'), "{report:?}");
    }

    #[test]
    #[ignore = "slow"]
    fn rejects_oversized_and_deeply_nested_files() {
        let large = " ".repeat(FILE_BYTES_MAX + 1);
        let report = read_ron::<u8>("x.ron", &large).expect_err("too large");
        assert_eq!(&*report.expected, "at most 1048576 bytes");
        let deep = "[".repeat(FILE_BYTES_MAX);
        let report = read_ron::<u8>("x.ron", &deep).expect_err("too deep");
        assert_eq!((report.line, report.column), (1, 65));
    }
}
