//! Reads talk files of either version into a `Talk`.

pub mod former_headlines;
mod version_1;
mod version_2;

pub(super) use version_2::at_slide;

use faultlab_lab::Report;
use faultlab_lab::parse::source_map;
use faultlab_lab::scenario::revisions;

use super::Talk;

/// Parses and validates a talk file.
///
/// # Errors
/// Fails if the text is malformed or invalid. The report gives the file, line, column, offending
/// text and what was expected.
pub fn read_talk(name: &str, text: &str) -> Result<Talk, Report> {
    let has_field = |field| source_map::locate_field(text, field).is_some();
    let read =
        if has_field("version") || has_field("slides") { version_2::read } else { version_1::read };
    revisions::read_current_or_former(text, |text| read(name, text))
}
