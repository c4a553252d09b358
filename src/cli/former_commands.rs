//! Tells a user who types the older name of a command what it is now called.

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
pub(super) fn tell_user() {
    let args: Vec<_> = std::env::args_os().skip(1).collect();
    let is_typed = |words: &[&str]| {
        args.first().is_some_and(|it| it == words[0])
            && words.iter().all(|word| args.iter().any(|it| it == word))
    };
    let found = RENAMED.iter().find(|(words, _)| is_typed(words));
    if let Some((words, current)) = found.filter(|_| std::io::stderr().is_terminal()) {
        let former = words.join(" ");
        print_error(&format_args!(
            "note: `faultlab {former}` is now `faultlab {current}`; both work\n"
        ));
    }
}
