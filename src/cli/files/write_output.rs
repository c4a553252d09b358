//! Writes output to a path that the user named, in place.

use std::fs;
use std::io::{self, ErrorKind, Write};
use std::path::Path;

use super::identity::{destination, is_standard_output};
use super::{FileError, file_error};

/// Writes `text` to `path` like the shell's `>`, and creates its folder if necessary. A command
/// first checks its outputs with `cli::protect_files`.
///
/// # Errors
/// Fails if the file cannot be opened or written.
pub(crate) fn write_out(path: &Path, text: &str) -> Result<(), FileError> {
    match write(path, text) {
        // A reader that closes the pipe early, such as `head`, is not an error.
        Err(error) if error.kind() == ErrorKind::BrokenPipe => Ok(()),
        result => result.map_err(file_error(path, "write")),
    }
}

fn write(path: &Path, text: &str) -> io::Result<()> {
    // If a redirected file were opened again, the command's report would overwrite this text.
    if is_standard_output(path) {
        let mut out = io::stdout().lock();
        out.write_all(text.as_bytes())?;
        return out.flush();
    }
    // Create only the folder that was checked. In `new/../link/..`, creating `new` could lead
    // somewhere else.
    if let Some(folder) = destination(path).parent() {
        fs::create_dir_all(folder)?;
    }
    fs::write(path, text)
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
