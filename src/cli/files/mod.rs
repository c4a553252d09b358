//! File I/O, and the locations of the data and configuration folders.
//!
//! `write_output` writes to paths that the user names, in place, like any other program. `app_data`
//! writes faultlab's own files atomically, so that the previous contents are never lost. Every read
//! has a size limit, and all text is decoded by `faultlab_lab::parse::encoding`. `identity` says
//! whether two paths lead to the same file.
//!
//! Non-goals: interpreting file contents.

mod app_data;
mod identity;
mod search_folder;
mod write_output;

use std::fmt;
use std::fs::{self, File};
use std::io::{self, Read};
use std::path::{Path, PathBuf};

pub(crate) use app_data::{ReadResult, lock, read_kept, remove, write, write_new};
use etcetera::{BaseStrategy, choose_base_strategy};
pub(crate) use identity::{destination, is_same_file, is_standard_output};
pub(crate) use search_folder::{FolderSearch, Skip, is_hidden};
pub(crate) use write_output::write_out;

use faultlab_lab::Report;
use faultlab_lab::parse::encoding::{SAVE_AS_UTF8, decode_any_size};

/// Size limit for faultlab's own files, in bytes: about 100 times what any of them needs.
pub(crate) const FILE_MAX_BYTES: u64 = 8 << 20;
/// Environment variable that overrides the platform's data folder.
const DATA_VARIABLE: &str = "FAULTLAB_DATA";
/// Environment variable that overrides the platform's configuration folder.
const CONFIG_VARIABLE: &str = "FAULTLAB_CONFIG";

/// A failed file operation.
#[derive(Debug)]
pub struct FileError {
    /// Path of the file or folder.
    pub(crate) path: PathBuf,
    /// The operation that failed, such as `read` or `write`.
    pub(crate) doing: &'static str,
    /// The reason for the failure, such as the operating system's error message.
    pub(crate) why: String,
}

impl fmt::Display for FileError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "cannot {} {}: {}", self.doing, self.path.display(), self.why)
    }
}

impl std::error::Error for FileError {}

/// Returns a function for `map_err` that adds the path and the operation to an I/O error.
fn file_error(path: &Path, doing: &'static str) -> impl Fn(io::Error) -> FileError {
    move |error| FileError { path: path.to_owned(), doing, why: describe_io_error(&error) }
}

/// Formats an I/O error without the trailing `(os error N)`.
fn describe_io_error(error: &io::Error) -> String {
    let text = error.to_string();
    text.split(" (os error").next().unwrap_or_default().to_owned()
}

/// Calls fsync, ignoring the error if the file does not support it. A network file system may not
/// report a full disk until the fsync.
fn sync_if_supported(file: &File) -> io::Result<()> {
    match file.sync_all() {
        Err(error) if is_unsupported(&error) => Ok(()),
        result => result,
    }
}

fn is_unsupported(error: &io::Error) -> bool {
    /// `ENOTSUP` on macOS, where it differs from `EOPNOTSUPP` and has no `ErrorKind`.
    const APPLE_ENOTSUP: i32 = 45;
    matches!(error.kind(), io::ErrorKind::InvalidInput | io::ErrorKind::Unsupported)
        || (cfg!(target_vendor = "apple") && error.raw_os_error() == Some(APPLE_ENOTSUP))
}

/// Returns the folder for data: progress and replays. It need not exist yet.
pub(crate) fn data_folder() -> Option<PathBuf> {
    app_folder(DATA_VARIABLE, |strategy| strategy.data_dir())
}

/// Returns the configuration folder, which contains the user's keymap. It need not exist yet.
pub(crate) fn config_folder() -> Option<PathBuf> {
    app_folder(CONFIG_VARIABLE, |strategy| strategy.config_dir())
}

/// Returns the folder that an environment variable names, or else `faultlab` in the platform's
/// folder for the same purpose.
fn app_folder(
    variable: &str,
    platform_folder: fn(&dyn BaseStrategy) -> PathBuf,
) -> Option<PathBuf> {
    if let Some(folder) = std::env::var_os(variable)
        && !folder.is_empty()
    {
        return Some(PathBuf::from(folder));
    }
    let strategy = choose_base_strategy().ok()?;
    Some(platform_folder(&strategy).join("faultlab"))
}

/// Reads a text file of at most `bytes_max` bytes, and decodes it as `faultlab_lab::decode` does.
///
/// # Errors
/// Fails if the file cannot be read, is too large, or is neither UTF-8 nor UTF-16.
pub fn read(path: &Path, bytes_max: u64) -> Result<String, FileError> {
    let bytes = read_bytes(path, bytes_max)?;
    decode_text(&bytes, bytes_max).map_err(|why| FileError {
        path: path.to_owned(),
        doing: "read",
        why,
    })
}

/// Decodes a file's bytes as text. Fails if there are more than `bytes_max`.
fn decode_text(bytes: &[u8], bytes_max: u64) -> Result<String, String> {
    if bytes.len() as u64 > bytes_max {
        return Err(format!("it is larger than {bytes_max} bytes"));
    }
    decode_any_size("", bytes).map_err(|Report { message, line, column, .. }| {
        format!("{message} at line {line}, column {column}; {SAVE_AS_UTF8}")
    })
}

/// Reads at most `bytes_max + 1` bytes, so that the caller can detect an oversized file and report
/// size and encoding errors itself.
///
/// # Errors
/// Fails if the file cannot be opened or read.
pub(crate) fn read_bytes(path: &Path, bytes_max: u64) -> Result<Vec<u8>, FileError> {
    read_limited(path, bytes_max).map_err(file_error(path, "read"))
}

fn read_limited(path: &Path, bytes_max: u64) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    File::open(path)?.take(bytes_max + 1).read_to_end(&mut bytes)?;
    Ok(bytes)
}

/// Reads a text file, or returns `None` if it does not exist.
///
/// # Errors
/// Fails like `read`, except that a missing file is not an error.
pub(crate) fn read_if_there(path: &Path, bytes_max: u64) -> Result<Option<String>, FileError> {
    match fs::metadata(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        _ => read(path, bytes_max).map(Some),
    }
}

/// Maximum number of folder entries that `by_name` examines.
pub(crate) const LISTED_MAX: usize = 10_000;

/// Lists the files in `folder` whose names end with `ending`, sorted by name.
///
/// # Errors
/// Fails if the folder cannot be read.
pub(crate) fn by_name(folder: &Path, ending: &str) -> Result<Vec<PathBuf>, FileError> {
    let to_error = file_error(folder, "read");
    let mut found = Vec::new();
    for entry in fs::read_dir(folder).map_err(&to_error)?.take(LISTED_MAX) {
        let path = entry.map_err(&to_error)?.path();
        if path.to_string_lossy().ends_with(ending) {
            found.push(path);
        }
    }
    found.sort();
    Ok(found)
}

/// Lists up to `count_max` files in `folder` whose names end with `ending`, newest first, without
/// hidden files. The list is empty if the folder cannot be read.
pub(crate) fn newest(folder: &Path, ending: &str, count_max: usize) -> Vec<PathBuf> {
    let Ok(entries) = fs::read_dir(folder) else { return Vec::new() };
    let mut found: Vec<_> = entries
        .flatten()
        .filter(|entry| entry.file_name().to_string_lossy().ends_with(ending))
        .filter(|entry| !is_hidden(&entry.path()))
        .filter_map(|entry| {
            let modified = entry.metadata().ok()?.modified().ok()?;
            Some((modified, entry.path()))
        })
        .collect();
    found.sort_by(|a, b| b.cmp(a));
    found.into_iter().map(|(_, path)| path).take(count_max).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn read_enforces_the_size_limit() {
        let folder = tempfile::tempdir().expect("a folder for the test");
        let path = folder.path().join("progress.ron");
        assert!(read_if_there(&path, 6).is_ok_and(|found| found.is_none()));
        write(&path, "second").expect("written");
        assert_eq!(read(&path, 6).expect("read"), "second");
        assert!(read(&path, 5).expect_err("too large").to_string().contains("larger than 5"));
    }

    #[test]
    fn the_newest_files_exclude_hidden_ones() {
        let folder = tempfile::tempdir().expect("a folder for the test");
        for name in ["run.ron", "._run.ron", ".#run.ron"] {
            write_out(&folder.path().join(name), name).expect("written");
        }
        assert_eq!(newest(folder.path(), ".ron", 3), [folder.path().join("run.ron")]);
    }

    #[test]
    fn a_folder_is_listed_by_name() {
        let folder = tempfile::tempdir().expect("a folder for the test");
        for name in ["b.ron", "a.ron", "c.txt"] {
            write_out(&folder.path().join(name), name).expect("written");
        }
        let found = by_name(folder.path(), ".ron").expect("listed");
        assert_eq!(found, [folder.path().join("a.ron"), folder.path().join("b.ron")]);
        assert_eq!(read_bytes(&found[0], 2).expect("read"), b"a.r");
        let error = by_name(&folder.path().join("gone"), ".ron").expect_err("no folder");
        assert!(error.to_string().starts_with("cannot read"), "{error}");
    }
}
