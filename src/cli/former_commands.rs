//! Tells a user who types the older name of a command what it is now called.

use std::ffi::OsString;
use std::io::IsTerminal;

use super::print_error;

/// The words of each older spelling, and the current command.
const RENAMED: [(&[&str], &str); 4] = [
    (&["faults"], "classes"),
    (&["remedies"], "effects"),
    (&["matrix", "--tolerance"], "tolerance"),
    (&["matrix", "--store"], "tolerance --store"),
];

/// Prints the note only on a terminal, so that scripts get the output that they always got.
pub(super) fn print_note() {
    let args: Vec<OsString> = std::env::args_os().skip(1).collect();
    let renamed = RENAMED.iter().find(|(words, _)| was_typed(words, &args));
    if let Some((words, current)) = renamed
        && std::io::stderr().is_terminal()
    {
        let former = words.join(" ");
        print_error(&format_args!(
            "note: `faultlab {former}` is now `faultlab {current}`; both work\n"
        ));
    }
}

/// Returns whether `args` begin with the first of `words`, and have the others in any position.
fn was_typed(words: &[&str], args: &[OsString]) -> bool {
    args.first().is_some_and(|subcommand| subcommand == words[0])
        && words.iter().all(|word| args.iter().any(|arg| arg == word))
}
