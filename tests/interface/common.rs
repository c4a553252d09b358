//! Helpers that press keys and read the screen.

use crossterm::event::{Event, KeyCode, KeyEvent, KeyModifiers};
use faultlab::testing::State;
use faultlab::testing::app::{self, draw};
use ratatui::buffer::{Buffer, Cell};
use ratatui::layout::Rect;

pub fn press(state: &mut State, code: KeyCode) {
    app::input(state, &Event::Key(KeyEvent::new(code, KeyModifiers::NONE)));
}

/// Resizes the terminal, draws a frame and returns the screen's text.
pub fn text(state: &mut State, width: u16, height: u16) -> String {
    let mut buffer = Buffer::empty(Rect::new(0, 0, width, height));
    state.size = (width, height);
    state.drawn = draw::draw(state, buffer.area, &mut buffer);
    let rows = buffer.content.chunks(width.into());
    rows.map(|row| row.iter().map(Cell::symbol).collect()).collect::<Vec<String>>().join("\n")
}

/// Returns the file of a lesson of the course as it was in format version 2. These stand for users'
/// own lessons of that version.
fn former_file(name: &str) -> Option<std::path::PathBuf> {
    use faultlab_lessons::{COURSE, LESSONS};
    let prefix = format!("l{:02}", LESSONS[..COURSE].iter().position(|it| it.0 == name)? + 1);
    let files = std::fs::read_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/stored/lessons-2"));
    let mut files = files.expect("the folder is there").flatten();
    files.find(|it| it.file_name().to_string_lossy().starts_with(&prefix)).map(|it| it.path())
}

/// Returns the text of a built-in lesson in format version 2.
pub fn former_text(name: &str) -> String {
    let current = || faultlab_lessons::LESSONS.iter().find(|it| it.0 == name).expect(name).1.into();
    former_file(name).map_or_else(current, |it| std::fs::read_to_string(it).expect("it is text"))
}

pub fn former_lesson(name: &str) -> faultlab_course::lessons::Exercise {
    faultlab_course::lessons::read_lesson(name, &former_text(name))
        .expect("it is valid")
        .into_exercise()
        .expect("it is an exercise")
}

pub fn open_former(name: &str) -> State {
    open_lesson(name, former_file(name))
}

/// Opens a user's own lesson file, or else the built-in lesson with this name.
pub fn open_lesson(name: &str, file: Option<std::path::PathBuf>) -> State {
    use faultlab::testing::screen::startup_options::{StartScreen, StartupOptions, UserLessonFile};
    let read_user_lessons = |files: &[std::path::PathBuf]| {
        let read = |file: &std::path::PathBuf| UserLessonFile {
            name: file.display().to_string(),
            text: std::fs::read_to_string(file).map_err(|it| it.to_string()),
        };
        files.iter().map(read).collect()
    };
    let lesson_paths = Vec::from_iter(file);
    let start = StartScreen::Lesson(
        lesson_paths.first().map_or(name.into(), |it| it.display().to_string()),
    );
    State::new(
        start,
        StartupOptions { lesson_paths, read_user_lessons, ..StartupOptions::default() },
    )
}

/// The first three built-in talks as they were in format version 1, which stand for users' own.
pub const FORMER_TALKS: [&str; 3] = ["silence", "assumptions", "facebook-2021"];

pub fn former_talk_file(name: &str) -> String {
    format!("{}/tests/stored/talks-1/{name}.ron", env!("CARGO_MANIFEST_DIR"))
}

pub fn former_talk_text(name: &str) -> String {
    std::fs::read_to_string(former_talk_file(name)).expect(name)
}

pub fn former_talk(name: &str) -> faultlab_course::talks::Talk {
    faultlab_course::talks::read_talk(name, &former_talk_text(name)).expect("it is valid")
}
