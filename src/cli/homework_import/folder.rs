//! Lists the files that a class handed in, and names each one's student after its path.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use crate::cli::files::{self, LISTED_MAX};

/// What follows `Name_ID` in the names that Moodle gives to a student's folders and files.
const MOODLE_MARK: &str = "_assignsubmission_";
/// The endings that are no part of a student's name, unlike that of `ada.lovelace`.
const EXTENSIONS: [&str; 20] = [
    "ron", "replay", "token", "txt", "text", "md", "html", "htm", "eml", "csv", "json", "pdf",
    "doc", "docx", "odt", "rtf", "zip", "png", "jpg", "jpeg",
];
/// The names that operating systems and teachers give to files that no student handed in.
const CLUTTER: [&str; 4] = ["__macosx", "thumbs.db", "desktop.ini", "readme"];

/// The student who handed in a file, if it is not a list.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Student {
    pub name: String,
    /// Tells namesakes apart: the learning platform's number, or else the folder.
    pub id: String,
    /// Whether a learning platform named the file, so that it cannot be a list.
    pub is_certain: bool,
}

#[derive(Debug)]
pub(super) enum Entry {
    File,
    EmptyFolder,
    /// The reason why it cannot be opened.
    Closed(String),
    /// The reason why it is nobody's submission.
    Skipped(&'static str),
}

fn without_extensions(mut name: &str) -> &str {
    while let Some((stem, extension)) = name.rsplit_once('.')
        && !stem.is_empty()
        && EXTENSIONS.iter().any(|it| it.eq_ignore_ascii_case(extension))
    {
        name = stem;
    }
    name
}

impl Student {
    /// Takes the name from the part of `path` that is below `folder`.
    pub fn of(path: &Path, folder: &Path) -> Student {
        let on_moodle = path.iter().find_map(|part| {
            let part = part.to_string_lossy();
            let (name, id) = part.split_once(MOODLE_MARK)?.0.rsplit_once('_')?;
            Some(Student { name: name.to_owned(), id: id.to_owned(), is_certain: true })
        });
        on_moodle.unwrap_or_else(|| {
            let below = path.strip_prefix(folder).unwrap_or(path);
            let parts: Vec<_> = below.iter().map(|it| it.to_string_lossy()).collect();
            let name = without_extensions(&parts.join("/")).to_owned();
            Student { name, id: folder.display().to_string(), is_certain: false }
        })
    }
}

fn is_clutter(path: &Path) -> bool {
    let name = path.file_name().unwrap_or_default().to_string_lossy().to_lowercase();
    name.starts_with('.') || name.starts_with("~$") || CLUTTER.contains(&without_extensions(&name))
}

/// Lists everything at any depth of a folder, by name. Fails if there is too much.
pub(super) fn entries(folder: &Path) -> Result<Vec<(PathBuf, Entry)>, String> {
    let mut pending = files::by_name(folder, "").map_err(|error| error.to_string())?;
    let (mut found, mut visited) = (Vec::new(), BTreeSet::from_iter(folder.canonicalize()));
    while let Some(path) = pending.pop() {
        if found.len() + pending.len() + 1 >= LISTED_MAX {
            let folder = folder.display();
            return Err(format!("{folder} has too many files; expected fewer than {LISTED_MAX}"));
        }
        let entry = if is_clutter(&path) {
            Entry::Skipped("its name is not that of a submission")
        } else if path.is_file() {
            Entry::File
        } else if !path.is_dir() {
            // Reading a pipe could block for ever.
            Entry::Closed("it is a broken link or a special file".to_owned())
        } else if path.canonicalize().is_ok_and(|it| !visited.insert(it)) {
            Entry::Skipped("a link leads to this folder twice")
        } else {
            match files::by_name(&path, "") {
                Ok(inside) if inside.iter().all(|it| is_clutter(it)) => {
                    pending.extend(inside);
                    Entry::EmptyFolder
                }
                Ok(inside) => {
                    pending.extend(inside);
                    continue;
                }
                Err(error) => Entry::Closed(error.why),
            }
        };
        found.push((path, entry));
    }
    found.reverse();
    Ok(found)
}
