//! Lets a user's file pass its check if only a change to a built-in scenario has made it fail.

use super::print_error;
use crate::english;
use crate::lab::scenario::revisions;

/// Returns whether a file that has failed its check `passes` with the scenarios of some release. If
/// so, warns, and says how to keep them.
pub fn rescue(file: &str, text: &str, passes: impl Fn(&str) -> bool) -> bool {
    let Some(reading) = revisions::readings(text).into_iter().find(|it| passes(&it.text)) else {
        return false;
    };
    let release = reading.release;
    let pinned: Vec<String> =
        reading.names.iter().map(|it| format!("\"{it}@{release}\"")).collect();
    print_error(&format_args!(
        "warning: {file} passes only with the built-in scenarios of faultlab {release}. To run it \
         with those, write {}.\n",
        english::list(pinned, "and")
    ));
    true
}
