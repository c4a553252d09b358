//! Opens lessons at their saved position, and reloads those that the user edits.
//!
//! There are two kinds. A *course lesson* is a page, and an *exercise* lies over a lab.

use std::sync::Arc;

use faultlab_course::design;
use faultlab_course::lessons::course::Lesson;
use faultlab_course::lessons::course::player::Player;
use faultlab_course::lessons::setback::Setback;
use faultlab_course::lessons::{self, Exercise, LessonFile, LessonProgress, Practice, Tutor};
use faultlab_lab::Session;

use super::{exam, on_call, user_lessons};
use crate::tui::app::{follow, requests};
use crate::tui::background::Background;
use crate::tui::course::LessonScreen;
use crate::tui::exercise::ExerciseScreen;
use crate::tui::home;
use crate::tui::lab::Lab;
use crate::tui::screen::State;

const STOPPED: &str = "Stopped. Your place in the lesson is saved.";

/// Opens a lesson at its saved position, or shows why it cannot be opened. An exam that has been
/// taken opens at its result.
pub(crate) fn open(state: &mut State, name: &str) {
    if name == faultlab_lessons::EXAM {
        let has_result = exam::show_saved_result(state);
        if has_result {
            return;
        }
    }
    resume(state, name);
}

/// Opens a lesson at its saved position. A lesson from a file of the user takes precedence over a
/// built-in one. `file_error` is the error in the latest version of that file, if any.
pub(super) fn resume(state: &mut State, name: &str) {
    let user_file = user_lessons::find(state, name);
    let user_lesson = user_file.and_then(|file| file.lesson.clone());
    let file_error = user_file.and_then(|file| file.error.clone());
    let lesson = match (user_lesson, lessons::find(name)) {
        (Some(lesson), _) | (None, Some(Ok(lesson))) => lesson,
        (None, Some(Err(report))) => return state.show_toast(report.to_string()),
        (None, None) => {
            return state
                .show_toast(file_error.unwrap_or_else(|| format!("there is no lesson `{name}`")));
        }
    };

    match lesson {
        LessonFile::Lesson(lesson) => resume_lesson(state, name, lesson, file_error),
        LessonFile::Exercise(exercise) => resume_exercise(state, name, *exercise, file_error),
    }
}

fn resume_lesson(state: &mut State, name: &str, lesson: Arc<Lesson>, file_error: Option<String>) {
    let progress = state.progress(name);
    let player = Player::resume_with(lesson, progress, state.meter());
    if !player.meter.commit() {
        return state.show_toast(STOPPED);
    }
    let setback = Setback::of_player(&player);

    let mut screen = LessonScreen::new(name.to_owned(), player);
    screen.file_error = file_error;
    state.open_page(screen);
    report_setback(state, setback);
}

fn resume_exercise(state: &mut State, name: &str, lesson: Exercise, file_error: Option<String>) {
    let mut progress = state.progress(name);
    if name == faultlab_lessons::EXAM {
        progress.add_salt(exam::random_salt(state));
    }
    let Some((tutor, session)) = resume_tutor(state, lesson, progress.clone()) else {
        return state.show_toast(STOPPED);
    };
    let setback = Setback::of_tutor(&tutor, &progress);

    let mut exercise = ExerciseScreen::new(name.to_owned(), tutor);
    exercise.file_error = file_error;
    state.open_run(exercise.into_screens(Lab::new(session, home::file_stem(name).to_owned())));

    let prompt = state.stack.get().and_then(ExerciseScreen::ask_for_a_reason);
    requests::carry_out(state, Vec::from_iter(prompt));
    report_setback(state, setback);
}

/// Restores an exercise in the background, since that can be slow: the exam simulates all its
/// questions when it opens. Returns `None` if the learner cancels the wait.
fn resume_tutor(
    state: &State,
    lesson: Exercise,
    progress: LessonProgress,
) -> Option<(Tutor, Session)> {
    let meter = state.meter();
    let mut resuming = Background::start(move || Tutor::resume(lesson.clone(), progress.clone()));
    let mut resumed = None;
    while resumed.is_none() && !meter.must_stop() {
        resumed = resuming.poll();
    }
    if meter.commit() { resumed } else { None }
}

/// Tells the learner why the lesson does not resume exactly where they left it.
fn report_setback(state: &mut State, setback: Option<Setback>) {
    let Some(setback) = setback else { return };
    state.show_toast(match setback {
        Setback::NothingAnswered => {
            "You left before the first question, so the lesson starts again."
        }
        Setback::LastAnswer => "The lesson resumes just after your last answer.",
        Setback::Start => "This lesson has changed since you left it, so it starts again.",
        Setback::EarlierStep => {
            "This lesson has changed since you left it, so it resumes at an earlier step."
        }
    });
}

/// Opens the case or the brief that goes with a lesson.
pub(crate) fn practise(state: &mut State, lesson: &str) {
    match lessons::practice_after(lesson) {
        Some(Practice::OnCall) => on_call::open_after(state, lesson),
        Some(Practice::Brief(name)) => super::design::open(state, design::find(name).ok()),
        None => {}
    }
}

/// Reloads the open lesson after its file has changed, if it is one of the user's own lessons.
pub(crate) fn reload(state: &mut State) {
    reload_lesson(state);
    reload_exercise(state);
}

fn reload_lesson(state: &mut State) {
    let Some(name) = state.stack.page::<LessonScreen>().map(|screen| screen.name.clone()) else {
        return;
    };
    let Some(file) = user_lessons::find(state, &name) else { return };
    let revised_lesson = file.lesson.clone();
    let file_error = file.error.clone();

    let Some(screen) = state.stack.page::<LessonScreen>() else { return };
    screen.file_error = file_error;
    if let Some(LessonFile::Lesson(lesson)) = revised_lesson {
        let requests = screen.revise(lesson);
        requests::carry_out(state, requests);
    }
}

fn reload_exercise(state: &mut State) {
    let Some(exercise) = state.stack.get::<ExerciseScreen>() else { return };
    let Some(file) = user_lessons::find(state, &exercise.name) else { return };
    let file_error = file.error.clone();
    let edited = file.lesson.clone().and_then(LessonFile::into_exercise);

    let requests = state.change(|exercise: &mut ExerciseScreen, host| {
        exercise.file_error = file_error;
        exercise.reload(edited, host)
    });
    requests::carry_out(state, requests.unwrap_or_default());
    follow(state);
}
