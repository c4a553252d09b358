//! The help that `faultlab --help` prints: the main commands, on one screen.

use std::fmt::Write;

use clap::Command;

/// The main commands, grouped by purpose.
const GROUPS: [(&str, &[&str]); 2] = [
    ("Learn and teach", &["lab", "learn", "replay", "oncall", "design", "present"]),
    ("Simulate without a screen", &["run", "new", "audit"]),
];

const EXAMPLES: &str = "\
Examples:
  faultlab replay facebook-2021    Watch the Facebook outage unfold
  faultlab run leader-crash        Crash a Raft leader, and print a report
";

pub(super) fn text(program: &Command) -> String {
    let mut text = about(program);
    text.push_str("\nUsage: faultlab [COMMAND]    Without a command, it opens the home screen.\n");
    for (heading, names) in GROUPS {
        let _ = writeln!(text, "\n{heading}:");
        for command in names.iter().filter_map(|name| program.find_subcommand(name)) {
            let _ = writeln!(text, "  {:9}{}", command.get_name(), about(command));
        }
    }
    format!(
        "{text}\n{EXAMPLES}\n`faultlab help` lists all commands, options, files and exit codes.\n"
    )
}

fn about(command: &Command) -> String {
    command.get_about().map_or_default(ToString::to_string)
}
