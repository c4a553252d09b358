//! Writes output to a path that the user named, in place.

use std::fs::{self, File};
use std::io::{self, ErrorKind, Write};
use std::path::Path;

use super::{FileError, describe_io_error, file_error, sync_if_supported};

/// Writes `text` to `path` like the shell's `>`: it follows links and writes to pipes and devices.
/// An existing file keeps its owner and permissions; a new file's permissions follow the umask.
///
/// # Errors
/// Fails if the file cannot be opened or written. The error states whether the file was left
/// incomplete.
pub fn write_out(path: &Path, text: &str) -> Result<(), FileError> {
    let mut out = open(path).map_err(file_error(path, "write"))?;
    let is_file = out.metadata().is_ok_and(|metadata| metadata.is_file());
    let mut result = out.write_all(text.as_bytes());
    if result.is_ok() && is_file {
        result = sync_if_supported(&out);
    }

    match result {
        Ok(()) => Ok(()),
        // A reader that closes the pipe early, such as `head`, is not an error.
        Err(error) if error.kind() == ErrorKind::BrokenPipe => Ok(()),
        Err(error) => {
            let consequence = if is_file { "; the file is incomplete" } else { "" };
            let why = describe_io_error(&error) + consequence;
            Err(FileError { path: path.to_owned(), doing: "write", why })
        }
    }
}

fn open(path: &Path) -> io::Result<File> {
    #[cfg(unix)]
    if let Some(stream) = stream::open(path) {
        return stream;
    }
    if let Some(folder) = path.parent().filter(|folder| !folder.as_os_str().is_empty()) {
        fs::create_dir_all(folder)?;
    }
    File::create(path)
}

/// Support for streams that are already open, such as `/dev/stdout`. Reopening one would truncate
/// the underlying file or overwrite the program's other output.
#[cfg(unix)]
mod stream {
    use std::fs::{self, File, OpenOptions};
    use std::io;
    use std::os::fd::AsFd;
    use std::os::unix::fs::MetadataExt;
    use std::path::Path;

    /// Folders that list a process's open file descriptors by number.
    const FD_DIRECTORIES: [&str; 2] = ["/dev/fd", "/proc/self/fd"];

    /// If `path` names a stream that this process already has open, such as `/dev/stdout`, returns
    /// a handle to it.
    pub fn open(path: &Path) -> Option<io::Result<File>> {
        let target = fs::metadata(path).ok()?;
        let standard_streams = [duplicate_fd(&io::stdout()), duplicate_fd(&io::stderr())];
        for stream in standard_streams.into_iter().flatten() {
            if stream.metadata().is_ok_and(|metadata| is_same_file(&metadata, &target)) {
                return Some(Ok(stream));
            }
        }

        let folder = path.parent()?;
        if !FD_DIRECTORIES.iter().any(|fd_directory| folder == *fd_directory) {
            return None;
        }
        Some(OpenOptions::new().append(true).open(path))
    }

    fn is_same_file(one: &fs::Metadata, other: &fs::Metadata) -> bool {
        one.dev() == other.dev() && one.ino() == other.ino()
    }

    /// Duplicates a file descriptor. The duplicate shares the file offset.
    fn duplicate_fd(stream: &impl AsFd) -> Option<File> {
        stream.as_fd().try_clone_to_owned().ok().map(File::from)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn overwrites_in_place_and_creates_parent_folders() {
        let folder = tempfile::tempdir().expect("a folder for the test");
        let path = folder.path().join("deep/trace.jsonl");
        write_out(&path, "a long first text").expect("written");
        let other = folder.path().join("other name");
        fs::hard_link(&path, &other).expect("linked");
        write_out(&path, "second").expect("written over");
        assert_eq!(fs::read_to_string(&other).expect("read"), "second");
        let error = write_out(folder.path(), "text").expect_err("a folder is no file");
        assert!(error.to_string().starts_with("cannot write"), "{error}");
    }

    #[cfg(unix)]
    #[test]
    fn preserves_links_permissions_and_devices() {
        use std::os::unix::fs::{PermissionsExt, symlink};
        let folder = tempfile::tempdir().expect("a folder for the test");
        let (link, file) = (folder.path().join("link"), folder.path().join("file"));
        symlink("file", &link).expect("linked to nothing yet");
        write_out(&link, "first").expect("written");
        let rights = |mode| fs::set_permissions(&file, fs::Permissions::from_mode(mode));
        rights(0o640).expect("it is ours");
        write_out(&link, "second").expect("written");
        assert_eq!(fs::read_to_string(&file).expect("read"), "second");
        assert!(fs::symlink_metadata(&link).expect("it is there").is_symlink());
        let mode = fs::metadata(&file).expect("it is there").permissions().mode();
        assert_eq!(mode & 0o777, 0o640);
        write_out(Path::new("/dev/null"), "text").expect("it takes all");
        assert!(!fs::metadata("/dev/null").expect("it is there").is_file());
    }

    #[cfg(target_os = "linux")]
    #[test]
    fn reports_a_full_disk() {
        let error = write_out(Path::new("/dev/full"), "text").expect_err("it is always full");
        assert!(error.to_string().contains("No space left"), "{error}");
    }
}
