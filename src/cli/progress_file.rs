//! The lesson progress file in the data directory, shared by all running instances of the program.
//!
//! Progress is never lost: each instance merges what is on disk before it writes. If the file must
//! not be overwritten, because a newer version wrote it or it is temporarily unreadable, new
//! progress goes to a fallback file next to it and is merged back later.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};

use crate::cli::files;
use crate::cli::files::ReadResult;
use crate::lessons::progress::VERSION;
use crate::lessons::{Damage, LessonProgress, Progress};

const PROGRESS_FILE: &str = "progress.json";
/// Lock file that excludes other instances during a read-modify-write.
const LOCK: &str = "progress.lock";

/// The damage that this process has found. A message on the screen is soon replaced, and a file
/// that has been moved aside is never reported again.
static DAMAGE: Mutex<Vec<String>> = Mutex::new(Vec::new());

/// Lists the damage found so far, for the command to print when it ends.
pub fn damage() -> Vec<String> {
    DAMAGE.lock().unwrap_or_else(PoisonError::into_inner).clone()
}

fn remember_damage(line: &str) {
    let mut known = DAMAGE.lock().unwrap_or_else(PoisonError::into_inner);
    if !known.iter().any(|known| known == line) {
        known.push(line.to_owned());
    }
}

/// The saved progress, and where updates can be written.
#[derive(Default)]
struct LoadedProgress {
    progress: Progress,
    /// The files that were read and merged into `progress`.
    merged_files: Vec<PathBuf>,
    /// The file to write updates to: the first progress file that is safe to overwrite or does not
    /// exist yet.
    write_path: Option<PathBuf>,
    /// A warning to show to the user.
    notice: Option<String>,
}

fn load_progress_files(folder: &Path) -> LoadedProgress {
    let fallbacks =
        (1..=VERSION).rev().map(|version| folder.join(format!("progress-{version}.json")));
    let mut found = LoadedProgress::default();
    for path in [folder.join(PROGRESS_FILE)].into_iter().chain(fallbacks) {
        let (progress, notice) = read(&path);
        found.notice = found.notice.or(notice);
        // Choose where to save updates: the first file that was readable or does not exist. A
        // damaged file no longer exists at this point, because `read` moved it aside.
        if found.write_path.is_none()
            && (progress.is_some() || path.try_exists().is_ok_and(|is| !is))
        {
            found.write_path = Some(path.clone());
        }
        if let Some(progress) = progress {
            found.progress.merge(progress);
            found.merged_files.push(path);
        }
    }
    found
}

/// Reads one progress file. Returns a warning if it cannot be used.
fn read(path: &Path) -> (Option<Progress>, Option<String>) {
    let parse = |text: &str| match Progress::read(text) {
        Err(newer @ Damage::Newer(_)) => Ok(Err(newer)),
        read => read.map(Ok),
    };
    match files::read_kept(path, parse) {
        ReadResult::Nothing => (None, None),
        ReadResult::Read(Ok(progress)) => (Some(progress), None),
        ReadResult::Read(Err(newer)) => {
            let line =
                format!("{}: {newer}; new progress is saved to a separate file", path.display());
            (None, Some(line))
        }
        ReadResult::Damaged(line) => {
            remember_damage(&line);
            (None, Some(line))
        }
    }
}

/// Reads the saved progress of all lessons, skipping unreadable files.
pub fn all(folder: &Path) -> BTreeMap<String, LessonProgress> {
    let _lock = files::lock(&folder.join(LOCK));
    load_progress_files(folder).progress.lessons
}

/// Reads the saved progress of one lesson.
///
/// # Errors
/// Fails if no progress was found for the lesson and a file that might contain some could not be
/// read.
pub fn kept(folder: &Path, lesson: &str) -> Result<LessonProgress, String> {
    let _lock = files::lock(&folder.join(LOCK));
    let mut found = load_progress_files(folder);
    match (found.progress.lessons.remove(lesson), found.notice) {
        (Some(kept), _) => Ok(kept),
        (None, Some(notice)) => Err(notice),
        (None, None) => Ok(LessonProgress::default()),
    }
}

/// Saves the progress of a lesson, merged with what other instances have saved.
///
/// # Errors
/// Fails if the file cannot be written. Also reports a damaged file that was moved aside.
pub fn keep(folder: &Path, lesson: &str, update: &LessonProgress) -> Result<(), String> {
    let _lock = files::lock(&folder.join(LOCK));
    let LoadedProgress { mut progress, merged_files, write_path, notice } =
        load_progress_files(folder);
    progress.lessons.entry(lesson.to_owned()).or_default().go_on(update.clone());
    let Some(path) = write_path else { return Err(notice.unwrap_or_default()) };
    files::write(&path, &progress.write()).map_err(|error| error.to_string())?;
    merged_files
        .iter()
        .filter(|merged_files| **merged_files != path)
        .for_each(|merged_files| files::remove(merged_files));
    // The progress is saved, but `notice` may warn of a damaged file. Return that warning only if
    // the main progress file was written. If a fallback file was written instead, the user already
    // saw the warning when the lesson was opened.
    notice.filter(|_| path.ends_with(PROGRESS_FILE)).map_or(Ok(()), Err)
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    fn reached(reached: usize) -> LessonProgress {
        LessonProgress { reached, ..LessonProgress::default() }
    }

    fn saved_step(folder: &Path, lesson: &str) -> usize {
        kept(folder, lesson).expect("it is kept").reached
    }

    #[test]
    fn concurrent_writers_lose_no_progress() {
        let folder = tempfile::tempdir().expect("a folder for the test");
        std::thread::scope(|scope| {
            for window in 0..4 {
                let folder = folder.path();
                scope.spawn(move || {
                    for step in 1..=5 {
                        keep(folder, &format!("l{window}"), &reached(step)).expect("kept");
                        keep(folder, "shared", &reached(window + step)).expect("kept");
                    }
                });
            }
        });
        assert!((0..4).all(|window| saved_step(folder.path(), &format!("l{window}")) == 5));
        assert_eq!(saved_step(folder.path(), "shared"), 8);
    }

    #[test]
    fn newer_file_is_preserved_and_fallback_is_merged_later() {
        let folder = tempfile::tempdir().expect("a folder for the test");
        let (folder, file) = (folder.path(), folder.path().join(PROGRESS_FILE));
        let newer = "{\"version\": 99, \"shape\": \"other\"}";
        fs::write(&file, newer).expect("written");
        let text = kept(folder, "l").expect_err("the reader is told");
        assert!(text.contains("version 99") && text.contains("a separate file"), "{text}");
        keep(folder, "l", &reached(3)).expect("kept beside it");
        assert_eq!(saved_step(folder, "l"), 3);
        assert_eq!(fs::read_to_string(&file).expect("read"), newer);

        fs::remove_file(&file).expect("removed");
        fs::create_dir(&file).expect("a folder in its place");
        keep(folder, "m", &reached(2)).expect("kept beside it");
        fs::remove_dir(&file).expect("nothing was put there");
        keep(folder, "l", &reached(1)).expect("kept");
        assert_eq!((saved_step(folder, "l"), saved_step(folder, "m")), (3, 2));
        let left = fs::read_dir(folder).expect("listed").count();
        assert_eq!(left, 2, "the file and its lock");
    }

    #[test]
    fn damaged_file_is_reported_once_and_moved_aside() {
        let folder = tempfile::tempdir().expect("a folder for the test");
        let folder = folder.path();
        for number in 1..=2 {
            fs::write(folder.join(PROGRESS_FILE), "{ \"version\": 1, ").expect("written");
            let text = match number {
                1 => kept(folder, "l").expect_err("the reader is told"),
                _ => keep(folder, "l", &reached(3)).expect_err("the reader is told"),
            };
            assert!(text.contains(&format!("progress.json.damaged-{number}")), "{text}");
        }
        assert_eq!(saved_step(folder, "l"), 3, "it was kept all the same");
        keep(folder, "l", &reached(4)).expect("kept");
    }
}
