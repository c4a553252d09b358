//! The parts of the help and the manual page that follow the commands: files, environment
//! variables and action names.

use std::fmt::Write;

use clap_mangen::roff::{Roff, bold, roman};
use itertools::Itertools;

use super::output::text_layout::{definitions, paragraph};
use crate::tui::input::command::Command;

/// Text that follows the list of subcommands in both the short and the long help.
pub(crate) const AFTER_HELP: &str = "\
Without a command, faultlab opens the home screen.
Exit codes: 0 on success, 1 if an expectation fails or an SLO is missed, 2 for invalid input.";

/// A titled list of terms and their descriptions.
struct Section {
    heading: &'static str,
    lines: &'static [(&'static str, &'static str)],
}

const SECTIONS: [Section; 2] = [
    Section {
        heading: "Files",
        lines: &[
            (
                "~/.config/faultlab/keys.ron",
                "Key bindings, such as { \"run\": [\"space\", \"r\"] }",
            ),
            ("~/.config/faultlab/page.txt", "URL of your web build, used by `link`"),
            ("~/.local/share/faultlab", "Lesson progress, saved replays and the state of a talk"),
        ],
    },
    Section {
        heading: "Environment",
        lines: &[
            ("FAULTLAB_CONFIG", "Directory of keys.ron and page.txt"),
            ("FAULTLAB_DATA", "Directory of lesson progress and saved replays"),
            ("FAULTLAB_NOTE_SECONDS", "Seconds before a slow `check` writes its task to a log"),
            ("FAULTLAB_PAGE", "URL of your web build, used by `link`"),
            ("FAULTLAB_REDUCED_MOTION", "If set, messages are not animated"),
            ("NO_COLOR", "If set, no colours are used"),
        ],
    },
];

const OTHER_LOCATIONS: &str = "XDG_CONFIG_HOME and XDG_DATA_HOME override the default directories. \
                               On Windows, both default to %APPDATA%\\faultlab.";

const ACTIONS_HEADING: &str = "Actions for keys.ron";

/// Returns the text after the commands in the long help.
pub(crate) fn long_text() -> String {
    let mut text = format!("{AFTER_HELP}\n");
    for Section { heading, lines } in SECTIONS {
        let _ = write!(text, "\n{heading}:\n{}", definitions(2, lines));
    }
    let locations = paragraph(OTHER_LOCATIONS);
    let actions = paragraph(&Command::definitions().map(|action| action.id).join(", "));
    format!("{text}\n{locations}\n{ACTIONS_HEADING}:\n{}", actions.trim_end())
}

/// Returns the manual page's sections on files, environment variables and key actions, in roff
/// format.
pub(crate) fn man_page_sections() -> Roff {
    let mut page = Roff::new();
    for Section { heading, lines } in SECTIONS {
        add_man_section(&mut page, heading, lines);
    }
    let actions =
        Command::definitions().map(|action| (action.id, action.description)).collect_vec();
    add_man_section(&mut page, ACTIONS_HEADING, &actions);
    page.control("PP", []).text([roman(OTHER_LOCATIONS)]);
    page
}

/// Adds a section heading (`SH` in roff), and a tagged paragraph (`TP`) for each term.
fn add_man_section(page: &mut Roff, heading: &str, lines: &[(&str, &str)]) {
    page.control("SH", [heading.to_uppercase().as_str()]);
    for &(term, description) in lines {
        page.control("TP", []).text([bold(term)]).text([roman(description)]);
    }
}
