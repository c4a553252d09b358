//! Builds the controls that the overview shows: the fault target, key hints and playback speed.

use faultlab_protocols::faults::Target;

use crate::tui::input::command::{Command, LEFT_RIGHT};
use crate::tui::input::keymap::Keymap;
use crate::tui::overview::footer::next_step_hint;
use crate::tui::overview::{Controls, Picture};

/// The keys that a still image of the lab lists.
const KEYS: [(Command, &str); 4] = [
    (Command::Heal, "heal"),
    (Command::Run, "run"),
    (Command::Why, "why"),
    (Command::Help, "help"),
];

/// Returns the key hint for choosing the target of the next fault, as (keys, label).
pub(crate) fn target_key_hint(keymap: &Keymap, target: &Target) -> (String, String) {
    (keymap.in_lab().hint(&LEFT_RIGHT), next_step_hint::breaks(target))
}

/// Joins key names into one key hint labelled `label`, skipping empty names (unbound actions).
/// Returns `None` if no name remains.
pub(in crate::tui) fn key_hint(
    keys: impl Iterator<Item = String>,
    label: &str,
) -> Option<(String, String)> {
    let keys: Vec<String> = keys.filter(|key| !key.is_empty()).collect();
    (!keys.is_empty()).then(|| (keys.join(" "), label.to_owned()))
}

/// Returns the default key hints and controls for a run that is exported as a still image.
pub fn of_picture(keymap: &Keymap) -> Controls<'_> {
    let keys = KEYS
        .into_iter()
        .filter_map(|(action, label)| key_hint(std::iter::once(keymap.key(action)), label))
        .collect();
    Controls {
        keymap,
        target: Target::Leader,
        picture: Picture::Cluster,
        message: None,
        keys,
        time: String::new(),
        card: None,
    }
}
