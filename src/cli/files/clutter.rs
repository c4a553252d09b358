//! Recognises *clutter* by its name: the files and folders that operating systems, archivers and
//! editors leave among a user's work.

use std::path::Path;

/// Folders in an archive from macOS, and on a drive that Windows, Linux or a file server has used.
const SYSTEM_FOLDERS: [&str; 9] = [
    "__MACOSX",
    "PaxHeader",
    "$RECYCLE.BIN",
    "RECYCLER",
    "System Volume Information",
    "FOUND.000",
    "lost+found",
    "@eaDir",
    "#recycle",
];
const SYSTEM_FILES: [&str; 2] = ["Thumbs.db", "desktop.ini"];
/// Windows records the origin of a download in a stream, which other systems store as a file.
const DOWNLOAD_STREAM: &str = "Zone.Identifier";

/// A kind of file or folder that a search of a folder leaves out.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Clutter {
    /// Any other hidden file. Unlike the other kinds, it may be the user's work.
    HiddenFile,
    HiddenFolder,
    /// `.DS_Store`, a folder's icon, or the attributes of `NAME` in `._NAME`.
    MacOsFile,
    SystemFile,
    SystemFolder,
    /// An editor's lock, swap or backup file.
    EditorFile,
}

impl Clutter {
    pub fn of(path: &Path) -> Option<Clutter> {
        let name = path.file_name()?.to_string_lossy();
        if path.is_dir() { Clutter::of_folder(&name) } else { Clutter::of_file(&name) }
    }

    fn of_folder(name: &str) -> Option<Clutter> {
        if is_one_of(name, &SYSTEM_FOLDERS) {
            Some(Clutter::SystemFolder)
        } else if name.starts_with('.') {
            Some(Clutter::HiddenFolder)
        } else {
            None
        }
    }

    fn of_file(name: &str) -> Option<Clutter> {
        if name.starts_with("._") || is_one_of(name, &[".DS_Store", "Icon\r"]) {
            Some(Clutter::MacOsFile)
        } else if is_one_of(name, &SYSTEM_FILES) || name.ends_with(DOWNLOAD_STREAM) {
            Some(Clutter::SystemFile)
        } else if is_editor_file(name) {
            Some(Clutter::EditorFile)
        } else if name.starts_with('.') {
            Some(Clutter::HiddenFile)
        } else {
            None
        }
    }

    /// Returns whether a program, and not the user, is known to create this kind.
    pub const fn is_automatic(self) -> bool {
        !matches!(self, Clutter::HiddenFile | Clutter::HiddenFolder)
    }

    pub const fn noun(self) -> &'static str {
        match self {
            Clutter::HiddenFile => "hidden file",
            Clutter::HiddenFolder => "hidden folder",
            Clutter::MacOsFile => "hidden macOS metadata file",
            Clutter::SystemFile => "system file",
            Clutter::SystemFolder => "system folder",
            Clutter::EditorFile => "editor lock or backup file",
        }
    }
}

/// Ignores case, as the file systems of macOS, Windows and USB sticks do.
fn is_one_of(name: &str, names: &[&str]) -> bool {
    names.iter().any(|known| known.eq_ignore_ascii_case(name))
}

fn is_editor_file(name: &str) -> bool {
    // The locks of Emacs, Microsoft Office and LibreOffice.
    let is_lock = [".#", "~$", ".~lock."].iter().any(|prefix| name.starts_with(prefix));
    let is_emacs_autosave = name.starts_with('#') && name.ends_with('#');
    let extension = name.rsplit_once('.').map(|(_, extension)| extension);
    let is_swap = matches!(extension, Some("swp" | "swo" | "kate-swp"));
    is_lock || is_emacs_autosave || is_swap || name.ends_with('~')
}
