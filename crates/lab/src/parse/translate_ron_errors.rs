//! Translates RON deserializer errors into user-facing messages.
//!
//! `to_diagnostic` is the entry point. The module also has the helpers that other error messages
//! use to compare, list and suggest names. Messages call an enum variant a *choice*. The *owner* of
//! a field or variant is its struct or enum.

use faultlab_protocols::protocols::mesh::field_hints;
use faultlab_support::english;
use ron::Error;

use super::former_names;

/// The "expected …" part of the error message for a value that should have been a string.
pub(crate) const EXPECTED_STRING: &str = "text in quotes";

/// The names that a `#![enable(…)]` header accepts.
const EXTENSIONS: [&str; 4] =
    ["implicit_some", "unwrap_newtypes", "unwrap_variant_newtypes", "explicit_struct_names"];

/// The text of a diagnostic.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Wording {
    /// One-sentence description of the error.
    pub message: String,
    /// A description of the valid values.
    pub expected: String,
    /// A suggested fix, if there is one.
    pub help: Option<String>,
}

impl Wording {
    /// Creates a diagnostic without a suggestion.
    pub fn new(message: impl Into<String>, expected: impl Into<String>) -> Wording {
        Wording { message: message.into(), expected: expected.into(), help: None }
    }
}

/// Returns whether a RON parse error is about the token just before the parser's position, rather
/// than the token after it.
pub(crate) fn is_about_what_was_read(error: &Error) -> bool {
    matches!(
        error,
        Error::Message(_)
            | Error::ExpectedDifferentStructName { .. }
            | Error::ExpectedStringEnd
            | Error::IntegerOutOfBounds
            | Error::InvalidValueForType { .. }
            | Error::ExpectedDifferentLength { .. }
            | Error::NoSuchEnumVariant { .. }
            | Error::NoSuchStructField { .. }
            | Error::DuplicateStructField { .. }
            | Error::UnclosedBlockComment
    )
}

/// Converts a deserializer error to a diagnostic.
pub(crate) fn to_diagnostic(error: &Error) -> Wording {
    match error {
        Error::NoSuchEnumVariant { expected, found, outer } => {
            unknown_name("choice", found, outer.as_deref(), expected)
        }
        Error::NoSuchStructField { expected, found, outer } => {
            unknown_name("field", found, outer.as_deref(), expected)
        }
        Error::NoSuchExtension(found) => unknown_name("RON extension", found, None, &EXTENSIONS),
        Error::MissingStructField { field, outer } => {
            let owner = outer.as_deref().map_or("this".into(), quoted_type_name);
            Wording::new(format!("{owner} is missing the field `{field}`"), format!("`{field}: …`"))
        }
        Error::DuplicateStructField { field, .. } => {
            Wording::new(format!("the field `{field}` is given twice"), "each field once")
        }
        Error::ExpectedDifferentStructName { expected, found } => {
            wrong_struct_name(found, expected)
        }
        Error::InvalidValueForType { expected, found } => {
            Wording::new(format!("unexpected {found}"), expected.clone())
        }
        Error::ExpectedDifferentLength { expected, found } => {
            Wording::new(format!("wrong number of elements: {found}"), expected.clone())
        }
        // faultlab's own `Deserialize` impls format their errors as "<message>; expected
        // <expected>".
        Error::Message(text) => match text.split_once("; expected ") {
            Some((message, expected)) => Wording::new(message, expected),
            None => Wording::new(text.clone(), "another value"),
        },
        _ => syntax_diagnostic(error),
    }
}

/// Returns the diagnostic for a syntax error in a RON header such as `#![enable(implicit_some)]`.
pub(super) fn malformed_header() -> Wording {
    Wording::new("this header is malformed", "a header such as `#![enable(implicit_some)]`")
}

/// Converts a syntax error to a diagnostic.
fn syntax_diagnostic(error: &Error) -> Wording {
    let (message, expected): (&str, &str) = match error {
        Error::Eof => ("unexpected end of file", "a value or a closing bracket"),
        Error::TrailingCharacters => {
            ("there is extra text after the last value", "the end of the file")
        }
        Error::IntegerOutOfBounds => {
            ("this number is out of range", "a number within the range of this field")
        }
        Error::InvalidIntegerDigit { .. } | Error::UnderscoreAtBeginning => {
            ("this number is malformed", "digits")
        }
        Error::ExpectedInteger => ("this isn't a whole number", "a whole number"),
        Error::ExpectedFloat | Error::FloatUnderscore => ("this isn't a number", "a number"),
        Error::ExpectedBoolean => ("this is neither true nor false", "`true` or `false`"),
        Error::ExpectedString => ("this isn't a string", EXPECTED_STRING),
        Error::ExpectedStringEnd => ("this string is never closed", "a closing quote"),
        Error::InvalidEscape(_) => ("unknown escape sequence", "an escape such as `\\n`"),
        Error::ExpectedComma => ("a comma or a closing bracket is missing", "`,` or a bracket"),
        Error::ExpectedArray => ("this isn't a list", "a list in `[ ]`"),
        Error::ExpectedArrayEnd => ("the list is not closed", "`]`"),
        Error::ExpectedMap => ("this isn't a map", "names with values in `{ }`"),
        Error::ExpectedMapColon => ("a field without a value", "`:` and a value"),
        Error::ExpectedStructLike | Error::ExpectedNamedStructLike(_) => {
            ("an opening bracket is missing", "`(`")
        }
        Error::ExpectedStructName(_) => ("a name is missing", "a name and `(`"),
        Error::ExpectedStructLikeEnd => ("a closing bracket is missing", "`)`"),
        Error::ExpectedIdentifier
        | Error::InvalidIdentifier(_)
        | Error::SuggestRawIdentifier(_) => {
            ("this isn't a name", "the name of a field or a choice")
        }
        Error::UnexpectedChar(_) => ("unexpected text", "a value"),
        Error::UnclosedBlockComment => ("this comment is never closed", "`*/`"),
        Error::ExceededRecursionLimit => ("this is nested too deeply", "fewer levels of nesting"),
        _ => return Wording::new(error.to_string(), "RON"),
    };
    Wording::new(message, expected)
}

/// Describes the name `found` in front of the fields of a struct of the type `rust_type`.
fn wrong_struct_name(found: &str, rust_type: &str) -> Wording {
    let shown_name = quoted_type_name(rust_type);
    if type_name(rust_type) == rust_type {
        return Wording::new(format!("`{found}` is not {shown_name}"), shown_name);
    }
    // Messages use another name for this type, so advise leaving the name out.
    let expected = match rust_type {
        "PlannedFault" => "`(id: …, at: …, fault: …)`",
        _ => "`(` and the fields, without a name",
    };
    Wording::new(format!("`{found}` isn't allowed before the fields of {shown_name}"), expected)
}

/// Describes a name that is not among the `known` fields or variants of the type `owner`.
fn unknown_name(noun: &str, found: &str, owner: Option<&str>, known: &[&str]) -> Wording {
    let mut known = known.to_vec();
    // List `what_if` among the valid fields: a scenario file accepts it, although it is not a field
    // of `Scenario`.
    if owner == Some("Scenario") {
        known.push("what_if");
    }
    if let Some(owner) = owner {
        known.retain(|name| !former_names::is_former_name(owner, name));
    }

    let of_owner = owner.map_or(String::new(), |owner| format!(" of {}", quoted_type_name(owner)));
    let message = format!("`{found}` isn't {}{of_owner}", a(noun));
    let hint = owner.and_then(|owner| unknown_name_hint(owner, found));
    Wording {
        message,
        expected: one_of(&known),
        help: hint.or_else(|| did_you_mean(found, &known)),
    }
}

/// Returns advice for a name that is not a typo, but is in the wrong place or notation.
fn unknown_name_hint(owner: &str, found: &str) -> Option<String> {
    if owner == "Mechanism"
        && let Some(hint) = mechanism_hint(found)
    {
        return Some(hint.to_owned());
    }
    if let Some(hint) = field_hints::foreign_field_hint(owner, found) {
        return Some(hint.to_owned());
    }
    // Such as `n1..n3`.
    let is_about_nodes = owner == "Target" && found.contains(|c: char| c.is_ascii_digit());
    is_about_nodes.then(|| "name each node, as in `n1 n2 n3`".to_owned())
}

/// Prefixes a noun with its indefinite article: `a field`, `an event`.
pub fn a(noun: &str) -> String {
    let article = if noun.starts_with(['a', 'e', 'i', 'o', 'u']) { "an" } else { "a" };
    format!("{article} {noun}")
}

/// Converts the name of a Rust type to the name that error messages show, such as `Raft` for
/// `RaftSpec`.
pub(super) fn type_name(rust_type: &str) -> &str {
    let plain = rust_type.trim_suffix("Spec");
    if plain == "PlannedFault" { "Fault" } else { field_hints::display_name(plain) }
}

fn quoted_type_name(rust_type: &str) -> String {
    format!("`{}`", type_name(rust_type))
}

/// Returns whether two names are equal, ignoring case and separators: `crash-recovery` matches
/// `CrashRecovery`.
pub fn same_name(one: &str, other: &str) -> bool {
    letters(one).eq(letters(other))
}

/// Lists the characters of a name that `same_name` compares.
pub fn letters(name: &str) -> impl Iterator<Item = char> {
    name.chars().filter(|c| c.is_alphanumeric()).flat_map(char::to_lowercase)
}

/// Joins names for an error message, as in `` `a`, `b` or `c` ``.
pub fn one_of(names: &[&str]) -> String {
    let quoted: Vec<String> = names.iter().map(|name| format!("`{name}`")).collect();
    if quoted.is_empty() { "nothing".into() } else { english::list(&quoted, "or") }
}

/// Suggests the closest known name, if it is close enough to be a likely typo.
pub fn did_you_mean(found: &str, known: &[&str]) -> Option<String> {
    closest_name(found, known).map(|name| format!("did you mean `{name}`?"))
}

/// Maximum length of an unknown name for which a spelling correction is suggested.
const NAME_CHARS_MAX: usize = 40;

/// Returns the known name with the smallest edit distance from `found`, if that distance is at most
/// a third of the name's length.
fn closest_name<'a>(found: &str, known: &[&'a str]) -> Option<&'a str> {
    if found.chars().count() > NAME_CHARS_MAX {
        return None;
    }
    let found = found.to_lowercase();
    let distances =
        known.iter().map(|name| (strsim::osa_distance(&found, &name.to_lowercase()), *name));
    let (distance, name) = distances.min()?;
    // Count a shorter name as three characters long, so that it too allows one edit.
    (distance * 3 <= name.chars().count().max(3)).then_some(name)
}

/// Returns a hint for an invalid name in a scenario's `mechanisms` list. The hint gives the
/// mechanism's correct name, or the field in which it is configured instead.
///
/// A *switch* is a feature toggle that can change during a run.
pub(crate) fn mechanism_hint(name: &str) -> Option<&'static str> {
    let plain: String = name.chars().filter(char::is_ascii_alphanumeric).collect();
    Some(match plain.to_ascii_lowercase().as_str() {
        "timeout" => "`workload: Register(timeout: …)` sets it; the switch is `timeout`",
        "backoff" => "`workload: Register(retry: Exponential(…))` sets it; the switch is `backoff`",
        "jitter" => {
            "`workload: Register(retry: Exponential(jitter: Full, …))` sets it; the switch is \
             `jitter`"
        }
        "lease" | "epoch" => "`protocol: PrimaryBackup(check_lease: true)` sets it",
        "fencing" | "fencingtoken" => "`protocol: PrimaryBackup(fencing: true)` sets it",
        "catchup" => "`protocol: PrimaryBackup(catch_up: true)` sets it",
        "prevote" => "`protocol: Raft(pre_vote: true)` sets it",
        "checkquorum" => "`protocol: Raft(check_quorum: true)` sets it",
        "readindex" => "`protocol: Raft(read_index: true)` sets it",
        "stagedrollout" => "`fault: Config(guarded: true, …)` sets it, for each change",
        "placement" | "antiaffinity" => "`topology: Spread(zones: […])` sets it",
        "budget" => "it is called `RetryBudget`",
        "idempotencykey" | "requestid" => "it is called `Idempotency`",
        "breaker" => "it is called `CircuitBreaker`",
        "semisync" => "`protocol: PrimaryBackup(semi_sync: true)` sets it",
        "inboxfirst" => "`switches: [(at: \"0s\", switch: \"inbox_first\", on: …)]` sets it",
        "watchdog" | "diskstalldetection" => "it is called `DiskWatchdog`",
        "scrubbing" => "it is called `Scrub`",
        "deephealthcheck" => "it is called `DeepCheck`",
        "synthetictransaction" => "it is called `Synthetic`",
        "anomalydetection" => "it is called `Anomaly`",
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn suggests_only_close_names() {
        let known = ["Leader", "NextLeader", "Node", "Nodes"];
        assert_eq!(closest_name("Leeder", &known), Some("Leader"));
        assert_eq!(closest_name("leader", &known), Some("Leader"));
        assert_eq!(closest_name("Noed", &known), Some("Node"));
        assert_eq!(closest_name("Everybody", &known), None);
        assert_eq!(closest_name("", &known), None);
    }

    #[test]
    fn one_of_joins_names_with_commas_and_or() {
        assert_eq!(one_of(&["a"]), "`a`");
        assert_eq!(one_of(&["a", "b", "c"]), "`a`, `b` or `c`");
    }
}
