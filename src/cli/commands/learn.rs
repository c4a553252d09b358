//! `faultlab learn`: opens a built-in or user-written lesson.

use std::path::{Path, PathBuf, absolute};

use faultlab_course::lessons::{read_lesson, topics};
use faultlab_lab::decode;
use faultlab_lab::parse::{FILE_BYTES_MAX, name_lookup};
use faultlab_lab::run_source::{is_lesson, stem};
use faultlab_lessons::{COURSE, LESSONS};

use crate::cli::files::{self, FileError, is_hidden};
use crate::cli::resolve_run_argument::{is_file, require_kind};
use crate::cli::{CliError, Result, launch_tui};
use crate::tui::home::user_lessons::in_a_line;
use crate::tui::screen::startup_options::{StartScreen, UserLessonFile};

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
    pub(crate) display: launch_tui::DisplayOptions,
}

/// Resolves the lesson to open, or the home screen if none is given. Any lesson directory or file
/// in the arguments is added to `lesson_paths`, the paths of user-written lessons.
pub(crate) fn start(args: &Args, lesson_paths: &mut Vec<PathBuf>) -> Result<StartScreen> {
    lesson_paths.extend(check_folder(args.lessons.clone())?);
    let Some(wanted) = args.lesson.as_deref() else { return Ok(StartScreen::Home) };
    if is_file(wanted) {
        lesson_paths.push(PathBuf::from(wanted));
        return start_file(Path::new(wanted));
    }

    // A user's lesson is named by its file stem, and hides a built-in lesson with that name.
    let user_lessons = read_user_lessons(lesson_paths);
    let user_files: Vec<&Path> =
        user_lessons.iter().map(|lesson| Path::new(&lesson.name)).collect();
    let user_names: Vec<String> = user_files.iter().map(|file| stem(file)).collect();
    let name = find_lesson_name(wanted, &user_names)?;
    match user_names.iter().position(|user_name| user_name == name) {
        Some(index) => start_file(user_files[index]),
        None => Ok(StartScreen::Lesson(name.to_owned())),
    }
}

/// Finds a lesson by its name, its topic or its number in the course.
fn find_lesson_name<'a>(wanted: &str, user_names: &'a [String]) -> Result<&'a str> {
    let mut names: Vec<&str> = user_names.iter().map(String::as_str).collect();
    names.extend(LESSONS.iter().map(|(name, _)| *name));
    let found = name_lookup::find(wanted, names.iter().copied())
        .or_else(|| topics::lesson_on(wanted))
        .or_else(|| numbered_lesson(wanted));
    if let Some(name) = found {
        return Ok(name);
    }

    let expected = format!(
        "a file, a number from 1 to {COURSE}, a topic such as `partitions`, or one of {}",
        names.join(", ")
    );
    names.extend(topics::all());
    Err(CliError::from(name_lookup::unknown("lesson", wanted, &expected, &names)))
}

/// Returns the name of the course's lesson with this number, counting from 1.
fn numbered_lesson(number: &str) -> Option<&'static str> {
    let index = number.parse::<usize>().ok()?.checked_sub(1)?;
    LESSONS[..COURSE].get(index).map(|(name, _)| *name)
}

/// Opens a lesson file. It is parsed now, so that any error is printed in full before the UI takes
/// over the terminal.
fn start_file(file: &Path) -> Result<StartScreen> {
    let name = file.display().to_string();
    let text = decode(&name, &read_lesson_bytes(file)?)?;
    require_kind(&name, &text, "Lesson")?;
    read_lesson(&name, &text)?;
    Ok(StartScreen::Lesson(absolute_name(file)))
}

/// Checks the lesson directory that the user gave, if any, and returns it as a list of zero or one
/// paths. Fails if the directory cannot be read or contains no lessons.
pub(crate) fn check_folder(folder: Option<PathBuf>) -> Result<Vec<PathBuf>> {
    let Some(folder) = folder else { return Ok(Vec::new()) };
    // List the folder only to get the error if it cannot be read.
    files::by_name(&folder, EXTENSION)?;
    if read_user_lessons(std::slice::from_ref(&folder)).is_empty() {
        let name = folder.display();
        return Err(CliError::from(format!("{name} contains no lesson file (*{EXTENSION})")));
    }
    Ok(vec![folder])
}

/// Reads user-written lessons from the given files and directories.
pub(crate) fn read_user_lessons(paths: &[PathBuf]) -> Vec<UserLessonFile> {
    let mut lessons: Vec<UserLessonFile> = Vec::new();
    for path in paths {
        // A path that cannot be listed as a folder is taken to be a single lesson file.
        let listing = files::by_name(path, EXTENSION);
        let is_folder = listing.is_ok();
        let files = match listing {
            Ok(files) => files.into_iter().filter(|file| !is_hidden(file)).collect(),
            Err(_) => vec![path.clone()],
        };
        // Skip anything but regular files: a reload reads each lesson again, and reading a pipe a
        // second time would block forever.
        for file in files.iter().filter(|file| file.is_file()) {
            let name = absolute_name(file);
            let text = read_lesson_text(file, &name);
            // A lesson directory may also contain scenario files. Skip those instead of reporting
            // them as broken lessons.
            let is_other_kind = is_folder && text.as_ref().is_ok_and(|text| !is_lesson(text));
            let is_duplicate = lessons.iter().any(|lesson| lesson.name == name);
            if !is_other_kind && !is_duplicate {
                lessons.push(UserLessonFile { name, text });
            }
        }
    }
    lessons
}

/// Reads and decodes a lesson file. An error is described in one line.
fn read_lesson_text(file: &Path, name: &str) -> std::result::Result<String, String> {
    let bytes = read_lesson_bytes(file).map_err(|error| error.to_string())?;
    decode(name, &bytes).map_err(|report| in_a_line(&report))
}

fn read_lesson_bytes(file: &Path) -> std::result::Result<Vec<u8>, FileError> {
    files::read_bytes(file, FILE_BYTES_MAX as u64)
}

/// Returns a lesson file's absolute path, which serves as its unique name.
fn absolute_name(file: &Path) -> String {
    absolute(file).unwrap_or_else(|_| file.to_owned()).display().to_string()
}
