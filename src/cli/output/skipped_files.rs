//! The lines in which `faultlab check` says what it skipped in a folder.

use std::path::Path;

use faultlab_support::english;
use itertools::Itertools;

use crate::cli::files::{FolderSearch, LISTED_MAX, Skip};

/// Maximum number of names in a line about files. macOS leaves a hidden file beside every other.
const NAMES_MAX: usize = 5;
/// The reasons in the order of their lines. Those that may affect the user's work come first.
const REASONS: [Skip; 6] = [
    Skip::NotRecursive,
    Skip::HiddenFolder,
    Skip::Link,
    Skip::HiddenFile,
    Skip::Special,
    Skip::OwnFile,
];

/// Describes what the search of `folder` for files with this `ending` left out, and why.
pub(crate) fn summary(search: &FolderSearch, folder: &Path, ending: &str) -> Vec<String> {
    let mut lines = Vec::new();
    for reason in REASONS {
        let mut paths = Vec::new();
        for (path, _) in search.skipped.iter().filter(|(_, skip)| *skip == reason) {
            paths.push(relative(path, folder));
        }
        if !paths.is_empty() {
            lines.push(line(reason, &paths));
        }
    }
    if !search.other_files.is_empty() {
        let mut paths: Vec<&Path> =
            search.other_files.iter().map(|path| relative(path, folder)).collect();
        // An editor may have saved the user's work as `a.ron.txt`, so name such files first.
        paths.sort_by_key(|path| !path.to_string_lossy().contains(ending));
        let others = english::count(paths.len(), "file");
        lines.push(format!(
            "Skipped {others} without the ending {ending}: {}.",
            first_names(&paths)
        ));
    }
    for path in &search.truncated {
        let limit = english::thousands(LISTED_MAX);
        lines.push(format!("error: only {limit} entries of {} were read", path.display()));
    }
    lines
}

fn line(reason: Skip, paths: &[&Path]) -> String {
    let count = paths.len();
    let counted = match reason {
        Skip::NotRecursive => english::count(count, "folder"),
        Skip::Link => english::count(count, "linked folder"),
        Skip::Special => english::count(count, "special file"),
        Skip::HiddenFile => english::count(count, "hidden file"),
        Skip::HiddenFolder => english::count(count, "hidden folder"),
        Skip::OwnFile => format!("{} of faultlab's own files", english::thousands(count)),
    };

    // A whole folder of the user's work must not go unnoticed.
    let is_folder = matches!(reason, Skip::NotRecursive | Skip::Link | Skip::HiddenFolder);
    let names = if is_folder { all_names(paths) } else { first_names(paths) };
    match advice(reason) {
        Some(advice) => format!("Skipped {counted}: {names}. {advice}"),
        None => format!("Skipped {counted}: {names}."),
    }
}

fn relative<'a>(path: &'a Path, folder: &Path) -> &'a Path {
    path.trim_prefix(folder)
}

fn all_names(paths: &[&Path]) -> String {
    paths.iter().map(|path| path.display()).join(", ")
}

/// Lists up to `NAMES_MAX` paths, and counts the others.
fn first_names(paths: &[&Path]) -> String {
    if paths.len() <= NAMES_MAX {
        return all_names(paths);
    }
    let (named, others) = paths.split_at(NAMES_MAX);
    format!("{} and {} more", all_names(named), english::thousands(others.len()))
}

/// Says how to check what was skipped, if it may be the user's work.
const fn advice(reason: Skip) -> Option<&'static str> {
    match reason {
        Skip::NotRecursive => Some("Add --recursive to check subfolders."),
        Skip::Link => Some("A linked folder is checked only if you name it."),
        Skip::HiddenFolder => Some("A hidden folder is checked only if you name it."),
        Skip::HiddenFile => Some("A hidden file is checked only if you name it."),
        Skip::Special | Skip::OwnFile => None,
    }
}
