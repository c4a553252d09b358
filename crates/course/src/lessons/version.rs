//! Tells a lesson (`version: 3`) from an exercise (version 1 or 2), and explains a `version` that
//! does not match the file.
//!
//! Everything here inspects the source text, because the file may not deserialise. A lesson's step
//! is recognised by its `beats` or its `cast` field, and an exercise's by its `name`.

use faultlab_lab::Problem;
use faultlab_lab::parse::source_map::Step::{Field, Item};
use faultlab_lab::parse::source_map::{has_field, locate};

/// Returns the value of `version` as it is written.
fn declared_version(text: &str) -> Option<&str> {
    has_field(text, "version").then(|| &text[locate(text, &[Field("version")])])
}

pub(super) fn is_lesson(text: &str) -> bool {
    declared_version(text) == Some("3")
}

/// Returns whether the first step has the field, which tells the formats apart.
fn first_step_has(text: &str, field: &'static str) -> bool {
    // For a field that is absent, `locate` returns the position of the enclosing step.
    let step_position = locate(text, &[Field("steps"), Item(0)]);
    locate(text, &[Field("steps"), Item(0), Field(field)]) != step_position
}

/// Returns what is wrong with the version of a lesson that cannot be read, if that is the cause.
pub(super) fn mismatch(text: &str) -> Option<Problem> {
    let has_version_3_steps = first_step_has(text, "beats") || first_step_has(text, "cast");
    let (message, expected) = match declared_version(text) {
        None if has_version_3_steps => (
            "this lesson has steps of format version 3, but no `version`".to_owned(),
            "`version: 3` as its first field",
        ),
        Some(version @ ("1" | "2")) if has_version_3_steps => {
            (format!("this lesson has steps of format version 3, not {version}"), "3")
        }
        Some("3") if first_step_has(text, "name") && !has_version_3_steps => {
            ("this lesson has steps of format version 2, not 3".to_owned(), "2")
        }
        // The version is supported and fits the steps, so the error lies elsewhere. `version` is
        // optional, so a file may also spell out `None`.
        None | Some("1" | "2" | "3" | "None") => return None,
        Some(version) => (
            format!("this program cannot read version {version} of the lesson format"),
            "1, 2 or 3",
        ),
    };
    Some(Problem::at(&[Field("version")], message, expected))
}
