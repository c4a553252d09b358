//! Recognises keymaps, and faultlab's *own files*: its saved state and the user's configuration.

use std::path::{Path, PathBuf};

use faultlab_course::talks::SavedTalk;
use faultlab_lab::parse::source_map::{Kind, is_quote, tokens};
use faultlab_lab::{decode, read_ron};

use super::launch_tui::{KEYMAP_FILE, REPLAYS_DIR, THEME_FILE};
use super::{configured_web_url, files, progress_file, talk_state};

/// Lists the paths of all own files. They need not exist.
pub(super) fn own_files() -> Vec<PathBuf> {
    let mut paths = state_files();
    if let Some(folder) = files::data_folder() {
        paths.extend(files::by_name(&folder.join(REPLAYS_DIR), ".ron").unwrap_or_default());
    }
    if let Some(folder) = files::config_folder() {
        paths.extend([KEYMAP_FILE, configured_web_url::FILE].map(|name| folder.join(name)));
    }
    paths
}

/// Lists the files in which faultlab keeps its state.
fn state_files() -> Vec<PathBuf> {
    let Some(folder) = files::data_folder() else { return Vec::new() };
    let names = [progress_file::LOCK, talk_state::STATE_FILE, talk_state::COMMAND_FILE, THEME_FILE];
    let mut paths = progress_file::paths(&folder);
    paths.extend(names.map(|name| folder.join(name)));
    paths
}

/// Returns whether a file is saved state: it is one of the `state_files`, or a copy of the position
/// in a talk, which has the same name and ending as a user's talk.
pub(super) fn is_saved_state(path: &Path, bytes: &[u8]) -> bool {
    state_files().iter().any(|state_file| files::is_same_file(path, state_file))
        || decode("", bytes).is_ok_and(|text| read_ron::<SavedTalk>("", &text).is_ok())
}

/// Returns whether a file is meant to be a keymap, even if it has mistakes.
pub(super) fn is_keymap(path: &Path, text: &str) -> bool {
    let start: Vec<Kind> = tokens(text).take(2).map(|token| token.kind).collect();
    match start[..] {
        // A keymap may have nothing but comments.
        [] => path.ends_with(KEYMAP_FILE),
        // Other files are structs, but may have the wrong brackets. No action is called `title`.
        [Kind::Punctuation('{'), ..] | [Kind::Punctuation('('), Kind::Quoted] => {
            !tokens(text).any(|token| text[token.range].trim_matches(is_quote) == "title")
        }
        _ => false,
    }
}
