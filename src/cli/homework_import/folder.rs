//! Lists the files that a class handed in, and names each one's student after its path.

use std::collections::BTreeSet;
use std::ffi::OsStr;
use std::path::{Path, PathBuf};

use itertools::Itertools;

use super::Student;
use crate::cli::files::{self, LISTED_MAX};

/// The reason for skipping clutter.
pub(super) const NOT_A_SUBMISSION: &str = "its name is not that of a submission";
/// What follows `Name_ID` in the names that Moodle gives to a student's folders and files.
const MOODLE_MARK: &str = "_assignsubmission_";
/// The extensions that are removed from a student's name. Any other ending stays, as in
/// `ada.lovelace`.
const EXTENSIONS: [&str; 20] = [
    "ron", "replay", "token", "txt", "text", "md", "html", "htm", "eml", "csv", "json", "pdf",
    "doc", "docx", "odt", "rtf", "zip", "png", "jpg", "jpeg",
];
/// Files of a teacher, of Windows and of faultlab's data directory, without those extensions.
const USUAL_OTHER_FILES: [&str; 7] =
    ["readme", "thumbs.db", "desktop.ini", "progress", "talk", "theme", "table_of_contents"];

/// The student who handed in a file, if it is not a list.
#[derive(Clone, Debug)]
pub(super) struct Owner {
    pub student: Student,
    /// Whether a learning platform named the file after this student, so that it cannot be a list.
    pub is_certain: bool,
}

/// A file or folder inside the folder of submissions.
#[derive(Debug)]
pub(super) struct Entry {
    pub path: PathBuf,
    pub kind: EntryKind,
}

#[derive(Debug)]
pub(super) enum EntryKind {
    File,
    Folder,
    /// The reason why it cannot be opened.
    Unreadable(String),
    /// The reason why it is not a submission.
    Skipped(&'static str),
}

/// Lists everything at any depth of a folder, by name, with each subfolder after its contents.
/// Fails if there is too much.
pub(super) fn entries(folder: &Path) -> Result<Vec<Entry>, String> {
    let mut pending = files::by_name(folder, "").map_err(|error| error.to_string())?;
    let mut visited = BTreeSet::new();
    mark_visited(folder, &mut visited);

    let mut entries = Vec::new();
    while let Some(path) = pending.pop() {
        // Count the paths that are listed, those still to visit, and the current one.
        if entries.len() + pending.len() + 1 >= LISTED_MAX {
            let folder = folder.display();
            return Err(format!("{folder} has too many files; expected fewer than {LISTED_MAX}"));
        }
        let kind = if is_clutter(&path) {
            EntryKind::Skipped(NOT_A_SUBMISSION)
        } else if path.is_file() {
            EntryKind::File
        } else if !path.is_dir() {
            // Reading a pipe could block for ever.
            EntryKind::Unreadable("it is a broken link or a special file".to_owned())
        } else if !mark_visited(&path, &mut visited) {
            EntryKind::Skipped("a link leads to this folder twice")
        } else {
            match files::by_name(&path, "") {
                Ok(contents) => {
                    pending.extend(contents);
                    EntryKind::Folder
                }
                Err(error) => EntryKind::Unreadable(error.why),
            }
        };
        entries.push(Entry { path, kind });
    }
    // `pending` is a stack, so the last name was visited first.
    entries.reverse();
    Ok(entries)
}

/// Records a folder's canonical path. Returns `false` if it was already recorded.
fn mark_visited(folder: &Path, visited: &mut BTreeSet<PathBuf>) -> bool {
    let Ok(canonical) = folder.canonicalize() else { return true };
    visited.insert(canonical)
}

/// Returns whether a program has left this file or folder: it is hidden, an editor's backup, or
/// Windows' record of where a download came from.
pub(super) fn is_clutter(path: &Path) -> bool {
    let name = path.to_string_lossy();
    files::is_hidden(path) || name.ends_with('~') || name.ends_with("Zone.Identifier")
}

/// Returns whether a file's name is too common to be a student's, if the file has no run.
pub(super) fn is_usually_no_submission(path: &Path) -> bool {
    let name = path.file_name().unwrap_or_default().to_string_lossy().to_lowercase();
    USUAL_OTHER_FILES.contains(&without_extensions(&name))
}

pub(super) fn is_picture(path: &Path) -> bool {
    let extension = path.extension().unwrap_or_default();
    ["png", "jpg", "jpeg"].iter().any(|picture| extension.eq_ignore_ascii_case(picture))
}

impl Owner {
    /// Takes the student from a name that Moodle or Canvas has given, or else from the part of
    /// `path` below `folder`.
    pub(crate) fn of(path: &Path, folder: &Path) -> Owner {
        if let Some(student) = path.iter().find_map(|part| from_moodle(&part.to_string_lossy())) {
            return Owner { student, is_certain: true };
        }
        let relative = path.trim_prefix(folder);
        let relative = relative.iter().map(OsStr::to_string_lossy).join("/");
        if let Some(student) = from_canvas(&relative) {
            return Owner { student, is_certain: true };
        }
        let name = without_extensions(&relative).to_owned();
        Owner { student: Student { name, id: folder.display().to_string() }, is_certain: false }
    }
}

/// Parses a name such as `Ada Lovelace_1024_assignsubmission_file`. A default group has no number.
fn from_moodle(file_name: &str) -> Option<Student> {
    let (student, _) = file_name.split_once(MOODLE_MARK)?;
    let (name, id) = match student.rsplit_once('_') {
        Some((name, id)) if is_number(id) => (name, id),
        _ => (student, ""),
    };
    Some(Student { name: name.to_owned(), id: id.to_owned() })
}

/// Parses a path that ends in `NAME_ID_text.html`, `NAME_ID_link.html` or `NAME_ID_NUMBER_FILE`.
/// `LATE` may follow the name. The folders stay in the student's name, in case they are students.
fn from_canvas(path: &str) -> Option<Student> {
    let (folders, file_name) = path.split_at(path.rfind('/').map_or(0, |slash| slash + 1));
    let (name, rest) = file_name.split_once('_')?;
    let rest = rest.strip_prefix("LATE_").or(rest.strip_prefix("late_")).unwrap_or(rest);
    let (id, rest) = rest.split_once('_')?;
    // The numbers of a platform are long, unlike those in `run_1_2_ada.txt`.
    let is_at_least = |text: &str, least| text.parse::<u64>().is_ok_and(|number| number >= least);
    let is_upload = is_at_least(id, 10)
        && rest.split_once('_').is_some_and(|(number, _)| is_at_least(number, 100));
    let is_typed = is_number(id) && (rest == "text.html" || rest == "link.html");
    if name.contains(char::is_uppercase) || !(is_upload || is_typed) {
        return None;
    }
    Some(Student { name: format!("{folders}{name}"), id: id.to_owned() })
}

fn is_number(text: &str) -> bool {
    text.parse::<u64>().is_ok()
}

/// Removes every known extension from the end: `ada.ron.txt` becomes `ada`.
fn without_extensions(mut name: &str) -> &str {
    while let Some((stem, extension)) = name.rsplit_once('.')
        && !stem.is_empty()
        && EXTENSIONS.iter().any(|known| known.eq_ignore_ascii_case(extension))
    {
        name = stem;
    }
    name
}
