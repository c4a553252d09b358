//! The lesson progress file in the data directory, shared by all running instances of the program.
//!
//! Progress is never lost: each instance merges what is on disk before it writes. If the file must
//! not be overwritten, because a newer version wrote it or it is temporarily unreadable, new
//! progress goes to a fallback file next to it and is merged back later.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};

use faultlab_course::lessons::progress::VERSION;
use faultlab_course::lessons::{Damage, LessonProgress, Progress};

use crate::cli::files::{self, ReadResult};
use crate::tui::input::forced_exit::WriteGuard;

const PROGRESS_FILE: &str = "progress.json";
/// Lock file that excludes other instances during a read-modify-write.
pub(super) const LOCK: &str = "progress.lock";

/// Warnings about the damaged files that this process has found. They are printed again on exit,
/// because a message on the screen is soon replaced, and a file that has been moved aside is never
/// reported again.
static DAMAGE_WARNINGS: Mutex<Vec<String>> = Mutex::new(Vec::new());

/// Reads the saved progress of all lessons, skipping unreadable files.
pub(crate) fn load_all(folder: &Path) -> BTreeMap<String, LessonProgress> {
    let _lock = files::lock(&folder.join(LOCK));
    load_progress_files(folder).progress.lessons
}

/// Reads the saved progress of one lesson.
///
/// # Errors
/// Fails if no progress was found for the lesson and a file that might contain some could not be
/// read.
pub(crate) fn load(folder: &Path, lesson: &str) -> Result<LessonProgress, String> {
    let _lock = files::lock(&folder.join(LOCK));
    let mut loaded = load_progress_files(folder);
    match (loaded.progress.lessons.remove(lesson), loaded.warning) {
        (Some(progress), _) => Ok(progress),
        (None, Some(warning)) => Err(warning),
        (None, None) => Ok(LessonProgress::default()),
    }
}

/// Saves the progress of a lesson, merged with what other instances have saved.
///
/// # Errors
/// Fails if the file cannot be written. Also reports a damaged file that was moved aside.
pub(crate) fn save(folder: &Path, lesson: &str, update: &LessonProgress) -> Result<(), String> {
    let _finishes_before_exit = WriteGuard::new();
    let _lock = files::lock(&folder.join(LOCK));
    let LoadedProgress { mut progress, merged_files, write_path, warning } =
        load_progress_files(folder);
    progress.lessons.entry(lesson.to_owned()).or_default().go_on(update.clone());

    let Some(write_path) = write_path else { return Err(warning.unwrap_or_default()) };
    files::write(&write_path, &progress.write()).map_err(|error| error.to_string())?;
    for file in merged_files {
        if file != write_path {
            files::remove(&file);
        }
    }

    // The progress is saved, but there may be a warning about a damaged file. Return it only if the
    // main progress file was written. If a fallback file was written instead, the user already saw
    // the warning when the lesson was opened.
    match warning {
        Some(warning) if write_path.ends_with(PROGRESS_FILE) => Err(warning),
        _ => Ok(()),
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
    /// The warning about the first file that could not be used.
    warning: Option<String>,
}

/// Lists the main progress file, and then the fallback file of each format version.
pub(super) fn paths(folder: &Path) -> Vec<PathBuf> {
    let mut paths = vec![folder.join(PROGRESS_FILE)];
    for version in (1..=VERSION).rev() {
        paths.push(folder.join(format!("progress-{version}.json")));
    }
    paths
}

/// Reads and merges all the progress files.
fn load_progress_files(folder: &Path) -> LoadedProgress {
    let mut loaded = LoadedProgress::default();
    for path in paths(folder) {
        let progress = match read_file(&path) {
            Ok(progress) => progress,
            Err(warning) => {
                loaded.warning.get_or_insert(warning);
                None
            }
        };
        // A damaged file counts as missing here, because `read_file` has moved it aside.
        if loaded.write_path.is_none() && (progress.is_some() || is_missing(&path)) {
            loaded.write_path = Some(path.clone());
        }
        if let Some(progress) = progress {
            loaded.progress.merge(progress);
            loaded.merged_files.push(path);
        }
    }
    loaded
}

fn is_missing(path: &Path) -> bool {
    path.try_exists().is_ok_and(|exists| !exists)
}

/// Reads one progress file. Returns `None` if it does not exist, or a warning if it cannot be used.
fn read_file(path: &Path) -> Result<Option<Progress>, String> {
    // `read_kept` moves a file aside if it fails to parse. A file from a newer version must stay in
    // place, so that error is passed inside `Ok`.
    let parse = |text: &str| match Progress::read(text) {
        Ok(progress) => Ok(Ok(progress)),
        Err(newer @ Damage::Newer(_)) => Ok(Err(newer)),
        Err(damage) => Err(damage),
    };
    match files::read_kept(path, parse) {
        ReadResult::Nothing => Ok(None),
        ReadResult::Read(Ok(progress)) => Ok(Some(progress)),
        ReadResult::Read(Err(newer)) => {
            Err(format!("{}: {newer}; new progress is saved to a separate file", path.display()))
        }
        ReadResult::Damaged(warning) => {
            remember_damage(&warning);
            Err(warning)
        }
    }
}

fn remember_damage(warning: &str) {
    let mut warnings = DAMAGE_WARNINGS.lock().unwrap_or_else(PoisonError::into_inner);
    if !warnings.iter().any(|known| known == warning) {
        warnings.push(warning.to_owned());
    }
}

/// Lists the warnings about damaged files so far, for the command to print when it ends.
pub(crate) fn damage_warnings() -> Vec<String> {
    DAMAGE_WARNINGS.lock().unwrap_or_else(PoisonError::into_inner).clone()
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    fn reached(reached: usize) -> LessonProgress {
        LessonProgress { reached, ..LessonProgress::default() }
    }

    fn saved_step(folder: &Path, lesson: &str) -> usize {
        load(folder, lesson).expect("it is kept").reached
    }

    #[test]
    fn concurrent_writers_lose_no_progress() {
        let folder = tempfile::tempdir().expect("a folder for the test");
        std::thread::scope(|scope| {
            for window in 0..4 {
                let folder = folder.path();
                scope.spawn(move || {
                    for step in 1..=5 {
                        save(folder, &format!("l{window}"), &reached(step)).expect("kept");
                        save(folder, "shared", &reached(window + step)).expect("kept");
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
        let text = load(folder, "l").expect_err("the reader is told");
        assert!(text.contains("version 99") && text.contains("a separate file"), "{text}");
        save(folder, "l", &reached(3)).expect("kept beside it");
        assert_eq!(saved_step(folder, "l"), 3);
        assert_eq!(fs::read_to_string(&file).expect("read"), newer);

        fs::remove_file(&file).expect("removed");
        fs::create_dir(&file).expect("a folder in its place");
        save(folder, "m", &reached(2)).expect("kept beside it");
        fs::remove_dir(&file).expect("nothing was put there");
        save(folder, "l", &reached(1)).expect("kept");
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
                1 => load(folder, "l").expect_err("the reader is told"),
                _ => save(folder, "l", &reached(3)).expect_err("the reader is told"),
            };
            assert!(text.contains(&format!("progress.json.damaged-{number}")), "{text}");
        }
        assert_eq!(saved_step(folder, "l"), 3, "it was kept all the same");
        save(folder, "l", &reached(4)).expect("kept");
    }
}
