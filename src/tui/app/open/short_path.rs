//! Opens the stops of the 30-minute path.
//!
//! The path is a short route through the course: the first lesson, a page on each failure class,
//! and the last lesson. A *stop* is a position on it.

use faultlab_course::lessons::short_path::{FIRST_LESSON, LAST_LESSON, PROGRESS_NAME, Stop};

use super::lessons;
use crate::tui::boards::taxonomy::ClassTour;
use crate::tui::course::LessonScreen;
use crate::tui::screen::State;

/// Goes to where the learner has left the path. One that is finished starts again.
pub(super) fn resume(state: &mut State) {
    match Stop::current(&|name| state.options.saved(name)) {
        Stop::AfterPath(_) => open(state, Stop::FirstLesson),
        stop => open(state, stop),
    }
}

/// Opens a stop. If it is on the path, saves it as the position to resume from.
pub(in crate::tui::app) fn open(state: &mut State, stop: Stop) {
    match stop {
        Stop::FirstLesson => open_lesson(state, FIRST_LESSON, Stop::Class(0)),
        Stop::Class(index) => state.open_page(ClassTour::at(index)),
        Stop::LastLesson => {
            let next = Stop::after_path(&|name| state.options.saved(name));
            open_lesson(state, LAST_LESSON, next);
        }
        Stop::AfterPath(name) => return lessons::open(state, name),
    }

    if let Err(reason) = state.options.save_progress(PROGRESS_NAME, &stop.progress()) {
        state.show_toast(reason);
    }
    state.home_mut().mark_outdated();
}

/// Opens a lesson, and makes its end lead to the stop `next` on the path.
fn open_lesson(state: &mut State, name: &str, next: Stop) {
    lessons::open(state, name);
    // The learner may have stopped waiting for the lesson to open.
    if let Some(screen) = state.stack.page::<LessonScreen>()
        && screen.name == name
    {
        screen.next_stop = Some(next);
    }
}
