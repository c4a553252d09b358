//! The spellings of a command's name that keymap files and the search accept.

/// Other names of commands, with their ids. Stored keymaps use them.
pub(crate) const FORMER_NAMES: [(&str, &str); 11] = [
    ("taxonomy", "taxonomy"),
    ("table of protocols", "table"),
    ("lattice of failures", "lattice"),
    ("table of remedies", "remedies"),
    ("what if", "compare"),
    ("switches", "mechanisms"),
    ("heal the selected", "heal"),
    ("try what would have helped", "remedy"),
    ("newest moment", "frontier"),
    ("go to an instant", "go-to"),
    ("another's view", "observe"),
];

/// Returns a name in lower case, with hyphens between its words.
pub(crate) fn normalise_name(name: &str) -> String {
    name.trim().to_lowercase().replace([' ', '_'], "-")
}

/// Normalises a name. If it is one of `FORMER_NAMES`, returns that command's current id instead.
pub(crate) fn current_name(name: &str) -> String {
    let name = normalise_name(name);
    let former = FORMER_NAMES.iter().find(|(former, _)| normalise_name(former) == name);
    former.map_or(name, |(_, id)| (*id).to_owned())
}
