//! `faultlab learn`: opens a built-in or user-written lesson.

use std::path::{Path, PathBuf, absolute};

use crate::cli::files;
use crate::cli::files::FileError;
use crate::cli::resolve_run_argument::{is_file, require_kind, stem};
use crate::cli::{CliError, Result, launch_tui};
use crate::lab::decode;
use crate::lab::parse::{FILE_BYTES_MAX, name_lookup};
use crate::lab::run_source::is_lesson;
use crate::lessons::{COURSE, LESSONS, read_lesson, topics};
use crate::tui::home::user_lessons::in_a_line;
use crate::tui::screen_context::startup_options::{OwnLesson, Start};

/// File extension of lessons.
const EXTENSION: &str = ".ron";

/// The arguments of `learn`.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// A built-in lesson, by number, topic or name (see `faultlab lessons`), or a lesson file
    #[arg(value_name = "LESSON|FILE")]
    lesson: Option<String>,
    /// Also list the lessons in this directory, and reload them when they change
    #[arg(long, value_name = "FOLDER")]
    lessons: Option<PathBuf>,
    #[command(flatten)]
    pub look: launch_tui::DisplayOptions,
}

/// Checks the lesson directory that the user gave, if any, and returns it as a list of zero or one
/// paths. Fails if the directory contains no lessons.
pub fn folders(named: Option<PathBuf>) -> Result<Vec<PathBuf>> {
    let folders: Vec<PathBuf> = named.into_iter().collect();
    for folder in &folders {
        files::by_name(folder, EXTENSION)?;
        if read_own(&folders).is_empty() {
            let folder = folder.display();
            return Err(CliError::from(format!("{folder} contains no lesson file (*{EXTENSION})")));
        }
    }
    Ok(folders)
}

/// Resolves the lesson to open, or the home screen if none is given. Any lesson directory or file
/// in the arguments is added to `own`, the paths of user-written lessons.
pub fn start(args: &Args, own: &mut Vec<PathBuf>) -> Result<Start> {
    own.extend(folders(args.lessons.clone())?);
    let Some(wanted) = args.lesson.as_deref() else { return Ok(Start::Home) };
    let numbered = wanted.parse::<usize>().ok().filter(|_| !is_file(wanted));
    let numbered = numbered.and_then(|number| LESSONS[..COURSE].get(number.checked_sub(1)?));
    let user_lessons: Vec<(String, String)> = read_own(own)
        .into_iter()
        .map(|lesson| (stem(Path::new(&lesson.name)), lesson.name))
        .collect();
    let names = user_lessons.iter().map(|(stem, _)| stem.as_str());
    let names = names.chain(LESSONS.iter().map(|(name, _)| *name));
    let named = if is_file(wanted) {
        None
    } else {
        name_lookup::find(wanted, names.clone()).or_else(|| topics::lesson_on(wanted))
    };
    let file = match named.or(numbered.map(|(name, _)| *name)) {
        Some(name) => match user_lessons.iter().find(|(stem, _)| stem == name) {
            Some((_, file)) => PathBuf::from(file),
            None => return Ok(Start::Lesson(name.to_owned())),
        },
        None if is_file(wanted) => {
            own.push(PathBuf::from(wanted));
            PathBuf::from(wanted)
        }
        None => {
            let mut names: Vec<&str> = names.collect();
            let expected = format!(
                "a file, a number from 1 to {COURSE}, a topic such as `partitions`, or one of {}",
                names.join(", ")
            );
            names.extend(topics::all());
            return Err(CliError::from(name_lookup::unknown("lesson", wanted, &expected, &names)));
        }
    };
    // Parse the lesson now, so that any error is printed in full before the UI takes over the
    // terminal.
    let shown = file.display().to_string();
    let text = decode(&shown, &read_lesson_bytes(&file)?)?;
    require_kind(&shown, &text, "Lesson")?;
    read_lesson(&shown, &text)?;
    Ok(Start::Lesson(absolute_name(&file)))
}

/// Reads user-written lessons from the given files and directories.
pub fn read_own(paths: &[PathBuf]) -> Vec<OwnLesson> {
    let mut lessons: Vec<OwnLesson> = Vec::new();
    for place in paths {
        let listed = files::by_name(place, EXTENSION);
        let in_folder = listed.is_ok();
        // `place` is a directory of lessons or a single file. Skip anything but regular files: a
        // reload reads each lesson again, and reading a pipe a second time would block forever.
        let files = listed.unwrap_or_else(|_| vec![place.clone()]);
        for file in files.into_iter().filter(|file| file.is_file()) {
            let name = absolute_name(&file);
            let bytes = read_lesson_bytes(&file).map_err(|error| error.to_string());
            let text =
                bytes.and_then(|bytes| decode(&name, &bytes).map_err(|report| in_a_line(&report)));
            // A lesson directory may also contain scenario files. Skip those instead of reporting
            // them as broken lessons.
            let is_other = in_folder && text.as_ref().is_ok_and(|text| !is_lesson(text));
            if !is_other && lessons.iter().all(|known| known.name != name) {
                lessons.push(OwnLesson { name, text });
            }
        }
    }
    lessons
}

fn read_lesson_bytes(file: &Path) -> std::result::Result<Vec<u8>, FileError> {
    files::read_bytes(file, FILE_BYTES_MAX as u64)
}

/// Returns a lesson file's absolute path, which serves as its unique name.
fn absolute_name(file: &Path) -> String {
    absolute(file).unwrap_or_else(|_| file.to_owned()).display().to_string()
}
