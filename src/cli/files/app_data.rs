//! Storage of the program's own data files. Writes are atomic, and an unreadable file is never
//! overwritten.

use std::fs::{self, File, OpenOptions};
use std::io::{self, ErrorKind, Write};
use std::path::{Path, PathBuf};
use std::time::Duration;
use std::{fmt, thread};

use tempfile::NamedTempFile;

use super::identity::destination;
use super::{
    FILE_MAX_BYTES, FileError, decode_text, describe_io_error, file_error, read_limited,
    sync_if_supported,
};
use crate::tui::input::forced_exit::WriteGuard;

/// Highest number that is added to a file name to make it unique. Numbers are needed for copies of
/// a damaged file, and for saved runs with the same title.
const NUMBERED_FILES_MAX: u32 = 100;
/// Windows cannot replace a file while another process has it open, as `faultlab notes` or a virus
/// scanner briefly does.
const RENAME_RETRIES: u32 = if cfg!(windows) { 25 } else { 0 };
const RENAME_WAIT: Duration = Duration::from_millis(10);

/// Writes a file atomically, by renaming a temporary file over it. An existing file keeps its
/// permissions, and a symlink is followed.
///
/// # Errors
/// Fails if the file cannot be written. Its previous contents are then unchanged.
pub(crate) fn write(path: &Path, text: &str) -> Result<(), FileError> {
    let _finishes_before_exit = WriteGuard::new();
    let path = &resolve_symlinks(path);
    let to_error = file_error(path, "write");
    let temporary = write_temporary(path, text).map_err(&to_error)?;
    replace(temporary, path, RENAME_RETRIES).map_err(to_error)?;
    sync_folder(path);
    Ok(())
}

/// Renames `temporary` to `path`, and retries `RENAME_WAIT` apart if that fails.
fn replace(mut temporary: NamedTempFile, path: &Path, retries: u32) -> io::Result<()> {
    for _ in 0..retries {
        let Err(error) = temporary.persist(path) else { return Ok(()) };
        temporary = error.file;
        thread::sleep(RENAME_WAIT);
    }
    temporary.persist(path).map(drop).map_err(|error| error.error)
}

/// Writes `text` to `<stem>.<ending>` in `folder`. If that name is taken, tries `<stem>-2.<ending>`
/// and so on. Reuses an existing file that has the same contents.
///
/// # Errors
/// Fails if the file cannot be written or all names are taken.
pub(crate) fn write_new(
    folder: &Path,
    stem: &str,
    ending: &str,
    text: &str,
) -> Result<PathBuf, FileError> {
    let _finishes_before_exit = WriteGuard::new();
    let numbered_name = |number| match number {
        1 => format!("{stem}.{ending}"),
        _ => format!("{stem}-{number}.{ending}"),
    };
    for path in (1..=NUMBERED_FILES_MAX).map(|number| folder.join(numbered_name(number))) {
        if read_limited(&path, text.len() as u64).is_ok_and(|existing| existing == text.as_bytes())
        {
            // The file already has these contents. Rewrite it anyway, so that it comes first when
            // files are listed by modification time.
            write(&path, text)?;
            return Ok(path);
        }
        let temporary = write_temporary(&path, text).map_err(file_error(&path, "write"))?;
        match temporary.persist_noclobber(&path) {
            Err(error) if error.error.kind() == ErrorKind::AlreadyExists => {}
            Err(error) => return Err(file_error(&path, "write")(error.error)),
            Ok(_) => {
                sync_folder(&path);
                return Ok(path);
            }
        }
    }
    let why = format!("{NUMBERED_FILES_MAX} files with that name already exist");
    Err(FileError { path: folder.join(numbered_name(1)), doing: "write", why })
}

/// Writes and syncs `text` to a temporary file in the same directory as `path`.
fn write_temporary(path: &Path, text: &str) -> io::Result<NamedTempFile> {
    let folder = path.parent().filter(|parent| !parent.as_os_str().is_empty());
    let folder = folder.unwrap_or(Path::new("."));
    fs::create_dir_all(folder)?;

    #[cfg_attr(not(unix), expect(unused_mut, reason = "only Unix has modes"))]
    let mut builder = tempfile::Builder::new();
    #[cfg(unix)]
    {
        use std::os::unix::fs::PermissionsExt;
        // Give the temporary file the permissions of an ordinary new file (0666 minus the umask),
        // since it will be renamed into place.
        builder.permissions(fs::Permissions::from_mode(0o666));
    }
    let mut temporary = builder.tempfile_in(folder)?;

    if let Ok(existing) = fs::metadata(path) {
        temporary.as_file().set_permissions(existing.permissions())?;
    }

    temporary.write_all(text.as_bytes())?;
    sync_if_supported(temporary.as_file())?;
    Ok(temporary)
}

/// Syncs the parent directory, if supported. A rename is not durable until then.
fn sync_folder(path: &Path) {
    if let Some(folder) = path.parent().and_then(|folder| File::open(folder).ok()) {
        let _ = folder.sync_all();
    }
}

/// Returns the file that a symlink leads to, because a rename would act on the link itself.
fn resolve_symlinks(path: &Path) -> PathBuf {
    if path.is_symlink() { destination(path) } else { path.to_owned() }
}

/// Waits for other instances of the program, and locks them out until the returned file is dropped.
/// Returns `None` if the file cannot be created or locked; the caller then proceeds without it.
#[must_use]
pub(crate) fn lock(path: &Path) -> Option<File> {
    fs::create_dir_all(path.parent()?).ok()?;
    let file = OpenOptions::new().write(true).create(true).truncate(false).open(path).ok()?;
    file.lock().ok()?;
    Some(file)
}

/// Renames a damaged file to an unused name and returns the new path.
///
/// # Errors
/// Fails if the file cannot be moved or all names are taken.
pub(crate) fn set_aside(path: &Path) -> Result<PathBuf, FileError> {
    let _finishes_before_exit = WriteGuard::new();
    let path = &resolve_symlinks(path);
    let to_error = file_error(path, "set aside");
    let name = path.file_name().unwrap_or_default().to_string_lossy().into_owned();
    for number in 1..=NUMBERED_FILES_MAX {
        let new_path = path.with_file_name(format!("{name}.damaged-{number}"));
        // A rename replaces its destination, so first claim the name by creating an empty file.
        // That way no earlier damaged copy is overwritten.
        match File::create_new(&new_path) {
            Ok(_) => {}
            Err(error) if error.kind() == ErrorKind::AlreadyExists => continue,
            Err(error) => return Err(to_error(error)),
        }
        if let Err(error) = fs::rename(path, &new_path) {
            let _ = fs::remove_file(&new_path);
            return Err(to_error(error));
        }
        return Ok(new_path);
    }
    let why = format!("there are {NUMBERED_FILES_MAX} damaged copies already");
    Err(FileError { path: path.clone(), doing: "set aside", why })
}

/// Removes an obsolete data file. Ignores errors, because a leftover file is harmless.
pub(crate) fn remove(path: &Path) {
    let _ = fs::remove_file(path);
}

/// The result of reading a data file.
#[derive(Debug)]
pub(crate) enum ReadResult<T> {
    /// The file was read and parsed.
    Read(T),
    /// The file does not exist.
    Nothing,
    /// The file could not be used, for the reason given. A damaged file has been moved aside if
    /// possible. A file that the system could not read is still in place and must not be
    /// overwritten.
    Damaged(String),
}

/// Reads and parses a data file. A damaged file is moved aside and reported.
pub(crate) fn read_kept<T, E: fmt::Display>(
    path: &Path,
    parse: impl FnOnce(&str) -> Result<T, E>,
) -> ReadResult<T> {
    let name = path.display();
    let bytes = match read_limited(path, FILE_MAX_BYTES) {
        Ok(bytes) => bytes,
        Err(error) if error.kind() == ErrorKind::NotFound => return ReadResult::Nothing,
        Err(error) => {
            let reason = describe_io_error(&error);
            return ReadResult::Damaged(format!(
                "cannot read {name}: {reason}; the file was left unchanged"
            ));
        }
    };

    let parsed = decode_text(&bytes, FILE_MAX_BYTES)
        .and_then(|text| parse(&text).map_err(|error| error.to_string()));
    let reason = match parsed {
        Ok(value) => return ReadResult::Read(value),
        Err(reason) => reason,
    };

    ReadResult::Damaged(match set_aside(path) {
        // A small screen may not show the end of the message, so the path comes before the reason.
        Ok(new_path) => format!("A damaged file was moved to {}: {reason}", new_path.display()),
        Err(error) => format!("{name} is damaged ({reason}); {error}"),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn names(folder: &Path) -> Vec<String> {
        let entries = fs::read_dir(folder).expect("listed").flatten();
        let mut names: Vec<String> =
            entries.map(|entry| entry.file_name().to_string_lossy().into_owned()).collect();
        names.sort();
        names
    }

    #[test]
    fn a_rename_is_retried_until_the_obstacle_is_gone() {
        let folder = tempfile::tempdir().expect("a folder");
        let path = folder.path().join("talk.ron");
        let temporary = || write_temporary(&path, "new").expect("written");
        let (first, second) = (temporary(), temporary());
        fs::create_dir(&path).expect("created");
        assert!(replace(first, &path, 2).is_err());
        thread::scope(|scope| {
            scope.spawn(|| {
                thread::sleep(RENAME_WAIT * 5);
                fs::remove_dir(&path).expect("removed");
            });
            replace(second, &path, 6_000).expect("the obstacle goes");
        });
        assert_eq!(fs::read_to_string(&path).expect("it is a file"), "new");
        assert_eq!(names(folder.path()), ["talk.ron"]);
    }

    #[test]
    fn write_replaces_the_file_and_leaves_no_temporary() {
        let folder = tempfile::tempdir().expect("a folder for the test");
        let path = folder.path().join("deep/progress.ron");
        write(&path, "first").expect("written");
        write(&path, "second").expect("written over");
        assert_eq!(fs::read_to_string(&path).expect("read"), "second");
        assert_eq!(names(&folder.path().join("deep")), ["progress.ron"]);
    }

    #[test]
    fn failed_write_preserves_the_old_contents() {
        let folder = tempfile::tempdir().expect("a folder for the test");
        let path = folder.path().join("progress.ron");
        fs::create_dir(&path).expect("a folder where the file should be");
        fs::write(path.join("inside"), "kept").expect("written");
        let error = write(&path, "text").expect_err("a folder is in the way");
        assert!(error.to_string().starts_with("cannot write"), "{error}");
        let read = read_kept(&path, str::parse::<u32>);
        assert!(matches!(read, ReadResult::Damaged(line) if line.contains("left unchanged")));
        assert_eq!(fs::read_to_string(path.join("inside")).expect("read"), "kept");
        assert_eq!(names(folder.path()), ["progress.ron"]);
    }

    #[cfg(unix)]
    #[test]
    fn write_preserves_symlinks_and_permissions() {
        use std::os::unix::fs::{PermissionsExt, symlink};
        let folder = tempfile::tempdir().expect("a folder for the test");
        let (link, file) = (folder.path().join("link"), folder.path().join("there/file"));
        fs::create_dir(folder.path().join("there")).expect("created");
        symlink("there/file", &link).expect("linked to nothing yet");
        write(&link, "first").expect("written");
        fs::set_permissions(&file, fs::Permissions::from_mode(0o604)).expect("it is ours");
        write(&link, "second").expect("written");
        assert_eq!(fs::read_to_string(&file).expect("read"), "second");
        assert!(fs::symlink_metadata(&link).expect("it is there").is_symlink());
        let mode = fs::metadata(&file).expect("it is there").permissions().mode();
        assert_eq!(mode & 0o777, 0o604);
    }

    #[test]
    fn write_new_picks_a_free_name_unless_contents_match() {
        let folder = tempfile::tempdir().expect("a folder for the test");
        let written = ["one", "two", "one", "two"].map(|text| {
            let path = write_new(folder.path(), "run", "ron", text).expect("written");
            path.file_name().expect("a name").to_string_lossy().into_owned()
        });
        assert_eq!(written, ["run.ron", "run-2.ron", "run.ron", "run-2.ron"]);
        assert_eq!(names(folder.path()), ["run-2.ron", "run.ron"]);
    }

    #[test]
    fn damaged_file_is_moved_aside_without_overwriting_older_copies() {
        let folder = tempfile::tempdir().expect("a folder for the test");
        let path = folder.path().join("progress.ron");
        let parse = |text: &str| text.parse::<u32>();
        assert!(matches!(read_kept(&path, parse), ReadResult::Nothing));
        for number in 1..=NUMBERED_FILES_MAX {
            fs::write(&path, b"7\xfe").expect("written");
            let ReadResult::Damaged(line) = read_kept(&path, parse) else {
                panic!("it is damaged")
            };
            assert!(line.contains("isn't UTF-8 text at line 1, column 2"), "{line}");
            assert!(line.contains(&format!("progress.ron.damaged-{number}")), "{line}");
            assert!(!path.exists());
        }
        fs::write(&path, "one more").expect("written");
        let ReadResult::Damaged(line) = read_kept(&path, parse) else { panic!("it is damaged") };
        assert!(line.contains("100 damaged copies already"), "{line}");
        assert_eq!(fs::read_to_string(&path).expect("read"), "one more");
        fs::write(&path, "7").expect("written");
        assert!(matches!(read_kept(&path, parse), ReadResult::Read(7)));
    }

    #[test]
    fn lock_is_exclusive_and_returns_none_if_unavailable() {
        let folder = tempfile::tempdir().expect("a folder for the test");
        let path = folder.path().join("deep/lock");
        let held = lock(&path);
        assert!(held.is_some());
        let other = File::open(&path).expect("it was created");
        assert!(other.try_lock().is_err(), "it is held");
        drop(held);
        assert!(lock(&path).is_some());
        assert!(lock(folder.path()).is_none(), "a folder isn't a lock");
    }
}
