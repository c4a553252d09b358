//! Lets a user's file pass its check if only a change to a built-in scenario has made it fail.
//!
//! A file can *pin* the name of a built-in scenario to a release, as in `"facebook-2021@0.3.0"`.

use faultlab_lab::scenario::revisions;
use faultlab_support::english;

use super::print_error;

/// Checks a failing file again with its scenario names pinned to each earlier release. If its text
/// then `passes`, prints a warning that says how to pin them, and returns `true`.
pub(crate) fn accept_with_warning(file: &str, text: &str, passes: impl Fn(&str) -> bool) -> bool {
    let pinned_versions = revisions::pinned_versions(text);
    let Some(version) = pinned_versions.into_iter().find(|version| passes(&version.text)) else {
        return false;
    };

    let release = version.release;
    let pinned = version.names.iter().map(|name| format!("\"{name}@{release}\""));
    print_error(&format_args!(
        "warning: {file} passes only with the built-in scenarios of faultlab {release}. To run it \
         with those, write {}.\n",
        english::list(pinned, "and")
    ));
    true
}
