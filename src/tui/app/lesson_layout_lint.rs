//! Draws every page of a lesson at three sizes, and reports what a learner could not see.
//!
//! A lesson has a screen of its own, and `course::check` checks it. This file checks the
//! other kind, an *exercise*, whose pages are drawn around a run. A `Tutor` holds the position in
//! an exercise.

use faultlab_course::lessons::format::diagrams_and_metrics::Picture;
use faultlab_course::lessons::lint::visit_pages::visit_all_pages;
use faultlab_course::lessons::{Exercise, LessonFile, Tutor, read_lesson};
use faultlab_lab::parse::source_map::Step::{Field, Item};
use faultlab_lab::{Problem, Report, Session};
use itertools::Itertools;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use crate::tui::course;
use crate::tui::exercise::ExerciseScreen;
use crate::tui::exercise::drawing::{self, Fit};
use crate::tui::lab::Lab;
use crate::tui::screen::State;
use crate::tui::screen::startup_options::{StartScreen, StartupOptions};
use crate::tui::views::view_inputs::Drawn;

const SCREEN_SIZES: [(u16, u16); 3] = [(80, 24), (120, 36), (200, 60)];

/// Draws every page of a lesson file, and warns of what does not fit. These are never errors,
/// because the layout may change with any release. An invalid file has none.
pub fn layout_warnings(name: &str, text: &str) -> Vec<Report> {
    let mut state = State::new(StartScreen::Home, StartupOptions::default());
    let problems = match read_lesson(name, text) {
        Ok(LessonFile::Exercise(exercise)) => check_exercise(&mut state, name, &exercise),
        Ok(LessonFile::Lesson(lesson)) => {
            let mut problems = course::unknown_names(&lesson);
            problems.extend(course::check(lesson, &state.context()));
            problems
        }
        Err(_) => Vec::new(),
    };
    problems.into_iter().map(|problem| problem.warning(name, text)).collect()
}

/// Draws every page of an exercise, and returns the first problem of each step.
fn check_exercise(state: &mut State, name: &str, lesson: &Exercise) -> Vec<Problem> {
    let mut problems: Vec<Problem> = Vec::new();
    visit_all_pages(lesson, &mut |tutor, session| {
        open_page(state, name, tutor, session);
        if let Some(problem) = SCREEN_SIZES.iter().find_map(|size| check_page(state, tutor, *size))
            && problems.iter().all(|known| known.path != problem.path)
        {
            problems.push(problem);
        }
    });
    problems
}

/// Makes the tutor's current page the open screen, with `session` as its run.
fn open_page(state: &mut State, name: &str, tutor: &Tutor, session: &Session) {
    let lab = Lab::new(session.clone(), name.to_owned());
    state.open_run(ExerciseScreen::new(name.to_owned(), tutor.clone()).into_screens(lab));
}

/// Draws the open page at one size, and returns its first problem.
fn check_page(state: &State, tutor: &Tutor, (width, height): (u16, u16)) -> Option<Problem> {
    let lab = state.lab()?;
    let exercise = state.stack.get::<ExerciseScreen>()?;
    let mut buf = Buffer::empty(Rect::new(0, 0, width, height));
    let Fit { hidden_rows, figure } =
        drawing::draw(&state.context(), lab, exercise, buf.area, &mut buf, &mut Drawn::default());

    let path = [Field("steps"), Item(tutor.step_index())];
    let size = format!("at {width}x{height}");
    // Text that runs off the screen is allowed only on the lesson's last page, which lists the
    // sources and may scroll.
    if hidden_rows > 0 && !tutor.is_over() {
        let message = format!("{size}, {hidden_rows} rows of this step are off the screen");
        return Some(Problem::at(&path, message, "less text, or two steps"));
    }
    if figure.is_empty() && exercise.picture() != Picture::Off && !tutor.is_over() {
        let message = format!("{size}, the text leaves no room for this step's picture");
        let expected = "less text, fewer measures, two steps, or `picture: Off`";
        return Some(Problem::at(&path, message, expected));
    }
    let line = clipped_line(&buf, figure)?;
    let message = format!("{size}, this line is clipped: {line}");
    Some(Problem::at(&path, message, "shorter names, or fewer runs"))
}

/// Returns the first line of the title or the figure that has an ellipsis, with single spaces.
fn clipped_line(buf: &Buffer, figure: Rect) -> Option<String> {
    const TITLE_ROW: u16 = 0;
    let symbols = |y: u16| (0..buf.area.width).map(move |x| buf[(x, y)].symbol());
    let mut rows = std::iter::once(TITLE_ROW).chain(figure.top()..figure.bottom());
    let clipped_row = rows.find(|y| symbols(*y).any(|symbol| symbol == "…"))?;
    let line: String = symbols(clipped_row).collect();
    Some(line.split_whitespace().join(" "))
}
