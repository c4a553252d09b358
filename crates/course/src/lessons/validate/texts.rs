//! Validates the texts of an exercise, and their placeholders such as `{crash.time}`.
//!
//! A placeholder has one of four forms:
//!
//! - `{run.nodes}`: a setting of the run.
//! - `{crash.time}`: a field of the event that an earlier step named `crash`.
//! - `{back.since.crash}`: the time between two named events.
//! - `{seen.time}`: a field of the event that an answer option or an experiment looks for.

use faultlab_lab::Problem;
use faultlab_lab::parse::source_map::Step;

use super::{NAME_CHARS_MAX, Validator, field_path};
use crate::lessons::format::text_placeholders::{
    FIELDS, Piece, RUN, SEEN, SETTINGS, SINCE, pieces,
};

/// Whether a text may use placeholders such as `{seen.time}`, which refer to the event that an
/// answer option or an experiment names.
#[derive(Clone, Copy)]
pub(super) enum SeenEvent {
    Available,
    Unavailable,
}

impl Validator<'_> {
    /// Checks that a text is not empty and that its placeholders are in scope.
    pub(super) fn check_text(&mut self, text: &str, path: &[Step], field: &'static str) {
        self.check_text_with(text, path, field, SeenEvent::Unavailable);
    }

    /// Like `check_text`, for a text that may have a `seen` event.
    pub(super) fn check_text_with(
        &mut self,
        text: &str,
        path: &[Step],
        field: &'static str,
        seen: SeenEvent,
    ) {
        if text.trim().is_empty() {
            self.report(path, field, "this text is empty", "some text");
        } else {
            self.check_placeholders(text, &field_path(path, field), seen);
        }
    }

    pub(super) fn check_placeholders(&mut self, text: &str, path: &[Step], seen: SeenEvent) {
        match pieces(text) {
            Ok(pieces) => {
                for piece in pieces {
                    if let Piece::Slot(name, field) = piece {
                        self.check_placeholder(name, field, path, seen);
                    }
                }
            }
            Err(from_brace) => self.problems.push(malformed_placeholder(from_brace, path)),
        }
    }

    /// Validates the placeholder `{name.field}`.
    fn check_placeholder(&mut self, name: &str, field: &str, path: &[Step], seen: SeenEvent) {
        if name == RUN {
            self.require_one_of(field, "setting of the run", &SETTINGS, path);
            return;
        }

        if let Some(earlier_event) = field.strip_prefix(SINCE) {
            self.check_event_in_any_run(earlier_event, path);
        } else {
            self.require_one_of(field, "field of an event", &FIELDS.map(|(name, _)| name), path);
        }

        if name != SEEN {
            self.check_event_in_any_run(name, path);
        } else if matches!(seen, SeenEvent::Unavailable) {
            let expected = "`seen` only in the reply of an answer that names an event";
            self.problems.push(Problem::at(path, "`seen` isn't available here", expected));
        }
    }
}

/// Describes a malformed placeholder. `from_brace` is the line from the offending brace onward.
fn malformed_placeholder(from_brace: &str, path: &[Step]) -> Problem {
    let placeholder = from_brace.split_inclusive('}').next().unwrap_or(from_brace);
    let excerpt: String = placeholder.chars().take(NAME_CHARS_MAX).collect();
    let expected = "a name and a field, such as `{back.time}`, or `{{` and `}}` for braces";
    Problem::at(path, format!("`{excerpt}` isn't a valid placeholder"), expected)
}
