//! Finds the files of one kind in a folder, and records what was skipped and why.

use std::path::{Path, PathBuf};

use super::{FileError, LISTED_MAX, by_name};

/// Returns whether a search of a folder leaves out this file or subfolder: its name starts with a
/// dot, or it is the `__MACOSX` folder that macOS adds to an archive.
pub(crate) fn is_hidden(path: &Path) -> bool {
    path.file_name()
        .is_some_and(|name| name.as_encoded_bytes().starts_with(b".") || name == "__MACOSX")
}

/// Why a file or subfolder was not read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Skip {
    NotRecursive,
    HiddenFile,
    HiddenFolder,
    /// A link could form a cycle, or lead out of the folder.
    Link,
    /// A pipe, socket or device. Reading it could block for ever.
    Special,
    /// One of faultlab's own files. The search reads no file, so its caller adds these.
    OwnFile,
}

#[derive(Debug, Default)]
pub(crate) struct FolderSearch {
    /// Each folder's own files come before those of its subfolders, and both are sorted by name.
    pub files: Vec<PathBuf>,
    /// The files with another ending, except hidden ones.
    pub other_files: Vec<PathBuf>,
    pub skipped: Vec<(PathBuf, Skip)>,
    /// The folders of which only the first `LISTED_MAX` entries were read.
    pub truncated: Vec<PathBuf>,
    pub errors: Vec<FileError>,
}

impl FolderSearch {
    /// Searches `root` for the files whose names end with `ending`, in any letter case.
    pub(crate) fn of(root: &Path, ending: &str, is_recursive: bool) -> FolderSearch {
        let mut search = FolderSearch::default();
        let mut pending = vec![root.to_owned()];
        while let Some(folder) = pending.pop() {
            let entries = match by_name(&folder, "") {
                Ok(entries) => entries,
                Err(error) => {
                    search.errors.push(error);
                    continue;
                }
            };
            if entries.len() == LISTED_MAX {
                search.truncated.push(folder);
            }
            let subfolders = search.add(entries, ending, is_recursive);
            // `pending` is a stack, so the first subfolder goes on top.
            pending.extend(subfolders.into_iter().rev());
        }
        search
    }

    /// Records the entries of one folder, and returns the subfolders to read.
    fn add(&mut self, entries: Vec<PathBuf>, ending: &str, is_recursive: bool) -> Vec<PathBuf> {
        let mut subfolders = Vec::new();
        for path in entries {
            if is_hidden(&path) {
                let reason = if path.is_dir() { Skip::HiddenFolder } else { Skip::HiddenFile };
                self.skipped.push((path, reason));
            } else if !path.is_dir() {
                self.add_file(path, ending);
            } else if path.is_symlink() {
                self.skipped.push((path, Skip::Link));
            } else if is_recursive {
                subfolders.push(path);
            } else {
                self.skipped.push((path, Skip::NotRecursive));
            }
        }
        subfolders
    }

    fn add_file(&mut self, path: PathBuf, ending: &str) {
        if !path.to_string_lossy().to_ascii_lowercase().ends_with(ending) {
            self.other_files.push(path);
        } else if path.exists() && !path.is_file() {
            self.skipped.push((path, Skip::Special));
        } else {
            self.files.push(path);
        }
    }
}
