//! Opens lessons, passes input to them and saves progress.
//!
//! There are two kinds of lesson. A *course lesson* has a screen of its own, which handles its
//! keys, so this file only opens and reloads it. An *exercise* controls a run in the lab, and its
//! `Tutor` holds the learner's position and answers. Input reaches an exercise through `key`, which
//! finds the command, `perform`, which turns that into an `Input`, and `step`, which applies it.

use std::sync::Arc;

use faultlab_course::design;
use faultlab_course::lessons::course::Lesson;
use faultlab_course::lessons::course::player::Player;
use faultlab_course::lessons::setback::Setback;
use faultlab_course::lessons::{
    self, Exercise, Input, LessonFile, LessonProgress, Practice, Tutor,
};
use faultlab_lab::Session;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::{
    exam, load_user_lessons, on_call, open_explanation, run_spaced_review, shown_exercise,
    shown_exercise_mut,
};
use crate::tui::app::state::{Overlay, State};
use crate::tui::background::Background;
use crate::tui::course::LessonScreen;
use crate::tui::exercise::{self, GlossaryOverlay};
use crate::tui::home;
use crate::tui::input::command::{Command, Scope, UP_DOWN};
use crate::tui::input::{Code, Key};
use crate::tui::lab::Lab;
use crate::tui::lab::attempt::{Attempt, Phase};
use crate::tui::lab::exercise_controller::ExerciseController;
use crate::tui::overlays::modal_prompts::{Prompt, PromptPurpose};
use crate::tui::screen_context::builtin_content;
use crate::tui::views::view_inputs::Drawn;
use crate::tui::widgets::scroll::{self, PAGE_ROWS};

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
    let user_file = load_user_lessons::find(state, name);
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
    let player = Player::resume_with(lesson, progress, state.app.meter());
    if !player.meter.commit() {
        return state.show_toast(STOPPED);
    }
    let setback = Setback::of_player(&player);

    let mut screen = LessonScreen::new(name.to_owned(), player);
    screen.file_error = file_error;
    state.replace_run(screen);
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

    let mut exercise = ExerciseController::new(name.to_owned(), tutor);
    exercise.file_error = file_error;
    let mut lab = Lab::new(session, home::file_stem(name).to_owned());
    lab.exercise = Some(Box::new(exercise));
    lab.reset_view();
    state.open_run(lab);

    ask_for_a_reason(state);
    report_setback(state, setback);
}

/// Restores an exercise in the background, since that can be slow: the exam simulates all its
/// questions when it opens. Returns `None` if the learner cancels the wait.
fn resume_tutor(
    state: &State,
    lesson: Exercise,
    progress: LessonProgress,
) -> Option<(Tutor, Session)> {
    let meter = state.app.meter();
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

/// Handles a key press that has a meaning on the open lesson's current page. Returns whether the
/// key was consumed.
pub(crate) fn key(state: &mut State, key: impl Into<Key>) -> bool {
    let Some(exercise) = shown_exercise(state) else { return false };
    let key: Key = key.into();
    if !key.modifiers.control
        && let Some(choice) = exercise.choice_for_key(key.code)
    {
        step(state, choice);
        return true;
    }

    // The exercise's own commands come before the lab's.
    let mut commands: Vec<Command> =
        state.keymap.commands(Scope::Exercise, key).map(Command::current).collect();
    if let Some(command) = state.keymap.dialog_command(Scope::Lab, key) {
        // Letters such as `j` always select a node, because the arrows may be needed to scroll.
        let selects_node = UP_DOWN.contains(&command) && matches!(key.code, Code::Char(_));
        if !selects_node {
            commands.push(command);
        }
    }

    for command in commands {
        if perform(state, command) {
            return true;
        }
    }
    false
}

/// Carries out a command, if the open lesson's current page has a use for it. Returns whether it
/// had.
pub(crate) fn perform(state: &mut State, command: Command) -> bool {
    let Some(lab) = state.shown_lab() else { return false };
    let Some(exercise) = lab.exercise.as_deref() else { return false };
    if command == Command::Open
        && let Some(index) = exercise.selected
    {
        choose(state, index);
        return true;
    }
    if let Some(input) = exercise.input_for(command) {
        step(state, input);
        return true;
    }
    // The learner has left the exercise for free play, so the lab gets all other commands.
    if !exercise.controls_run() {
        return false;
    }

    match command {
        Command::Run if exercise.attempt().is_some_and(Attempt::has_result) => {
            lab.replay_attempt();
        }
        // The goal is missed and the run accepts no more commands, so start over with a hint.
        Command::Open if exercise.has_missed_goal(lab.session()) && exercise.locked().is_some() => {
            step(state, Input::Restart);
            perform(state, Command::Hint);
        }
        Command::Open if exercise.offers(Command::Hint) => step(state, Input::Hint),
        Command::SkipTask => match exercise.after_skipping() {
            Some(next) if exercise.offers(command) => open(state, next),
            _ => return false,
        },
        Command::OpenIncident if let Some(name) = exercise.incident() => {
            let start = builtin_content::open_incident(name);
            state.open_or_report(start);
        }
        Command::Practise if exercise.offered_practice().is_some() => {
            let name = exercise.name.clone();
            practise(state, &name);
        }
        Command::Glossary => {
            let glossary = GlossaryOverlay::of(&exercise.page);
            state.cover(Overlay::Glossary(glossary));
        }
        _ => {
            let choice_count = exercise::blocks::open_choices(&exercise.page.blocks).len();
            return select_or_scroll(state, command, choice_count);
        }
    }
    true
}

/// Selects one of the page's choices if the page fits on the screen, and otherwise scrolls it.
/// Returns whether the command did either.
fn select_or_scroll(state: &mut State, command: Command, choice_count: usize) -> bool {
    let is_arrow = matches!(command, Command::UP | Command::DOWN | Command::LEFT | Command::RIGHT);
    if is_arrow && choice_count > 0 && hidden_rows(state) == 0 {
        let offset = if matches!(command, Command::UP | Command::LEFT) { -1 } else { 1 };
        move_selection(state, offset, choice_count);
        return true;
    }

    match command {
        Command::UP => scroll(state, -1),
        Command::DOWN => scroll(state, 1),
        Command::PAGE_UP => scroll(state, -PAGE_ROWS),
        Command::PAGE_DOWN => scroll(state, PAGE_ROWS),
        _ => false,
    }
}

/// Opens the case or the brief that goes with a lesson.
pub(in crate::tui) fn practise(state: &mut State, lesson: &str) {
    match lessons::practice_after(lesson) {
        Some(Practice::OnCall) => on_call::open_after(state, lesson),
        Some(Practice::Brief(name)) => super::design::open(state, design::find(name).ok()),
        None => {}
    }
}

/// Scrolls the lesson page by `rows`. Returns `false` if no lesson is open or its page fits on the
/// screen.
pub(crate) fn scroll(state: &mut State, rows: isize) -> bool {
    let max_scroll = hidden_rows(state);
    if max_scroll == 0 {
        return false;
    }
    let Some(exercise) = shown_exercise_mut(state) else { return false };
    exercise.scroll = scroll::by(exercise.scroll, rows, max_scroll);
    true
}

/// Returns how many rows of the lesson's page do not fit on the screen.
pub(crate) fn hidden_rows(state: &State) -> usize {
    let Some(lab) = state.lab.as_deref() else { return 0 };
    let Some(exercise) = lab.controlling_exercise() else { return 0 };

    // Draw the page off screen to measure it.
    let context = state.context();
    let (width, height) = context.size;
    let area = Rect::new(0, 0, width, height);
    let mut buffer = Buffer::empty(area);
    let page =
        exercise::screen::draw(&context, lab, exercise, area, &mut buffer, &mut Drawn::default());
    page.hidden_rows
}

/// Passes a learner's input to the open lesson and saves their progress.
pub fn step(state: &mut State, input: Input) {
    let Some(exercise) = shown_exercise(state) else { return };
    match input {
        Input::Next => handle_next(state),
        // Restarting a finished lesson opens it anew.
        Input::Restart if exercise.is_over() && exercise.review.is_none() => {
            let name = exercise.name.clone();
            open(state, &name);
        }
        _ => pass_to_tutor(state, input),
    }
}

/// Handles `Input::Next`, which may lead out of the exercise or to a task's explanation.
fn handle_next(state: &mut State) {
    let Some(exercise) = shown_exercise(state) else { return };

    // In a task, the learner injects faults to reach a goal, and the phase of the attempt decides.
    // While it plays, say to wait. After a miss, restart. After a success, show the explanation,
    // and move on at the next press.
    match exercise.attempt().map(|attempt| attempt.phase) {
        Some(Phase::Playing) => return state.show_toast(exercise.pending_instruction()),
        Some(Phase::Missed) => return step(state, Input::Restart),
        Some(Phase::Reached) if open_explanation::is_open(state) => {
            state.overlay = None;
            return pass_to_tutor(state, Input::Next);
        }
        Some(Phase::Reached) if exercise.task_explanation().is_some() => {
            return open_explanation::open_on_goal(state);
        }
        _ => {}
    }

    // Go on to whatever follows: a review's next question, an on-call case, the next lesson, or
    // else the next step.
    if exercise.tutor().is_reviewed() && exercise.review.is_some() {
        return run_spaced_review::finish_question(state);
    }
    if exercise.is_over() && exercise.leads_to_case {
        return on_call::open(state, None, None);
    }
    if let Some(next_lesson) = exercise.next_lesson().map(str::to_owned) {
        return open(state, &next_lesson);
    }

    let has_opened_case = exam::open_case(state);
    if !has_opened_case {
        pass_to_tutor(state, Input::Next);
    }
}

/// Gives the input to the tutor, and shows its answer.
fn pass_to_tutor(state: &mut State, input: Input) {
    let Some(lab) = state.shown_lab() else { return };
    let refusal = lab.step_exercise(input);
    let is_over = lab.exercise.as_deref().is_some_and(|exercise| exercise.tutor().is_over());

    save_progress(state);
    if is_over {
        state.home.mark_outdated();
        exam::show_new_result(state);
    }

    if let Some(reason) = refusal {
        state.show_toast(reason);
    }
    ask_for_a_reason(state);
}

/// Saves a task as soon as it is solved, because the learner may leave without its explanation.
pub(in crate::tui::app) fn save_if_solved(state: &mut State) {
    let Some(exercise) = state.lab.as_deref_mut().and_then(|lab| lab.exercise.as_deref_mut())
    else {
        return;
    };
    let has_just_passed = exercise.pass_if_solved();
    if has_just_passed {
        save_progress(state);
        state.home.mark_outdated();
    }
}

/// Saves the learner's progress, except in a review. The same error is not reported twice in a row.
fn save_progress(state: &mut State) {
    let Some(lab) = state.lab.as_deref_mut() else { return };
    let Some(exercise) = lab.exercise.as_deref() else { return };
    if exercise.review.is_some() {
        return;
    }

    let progress = exercise.tutor().progress();
    let error = state.options.save_progress(&exercise.name, &progress).err();

    let Some(exercise) = lab.exercise.as_deref_mut() else { return };
    let is_repeated = exercise.save_error == error;
    exercise.save_error.clone_from(&error);
    if !is_repeated && let Some(message) = error {
        state.show_toast(message);
    }
}

/// Reloads the open lesson after its file has changed, if it is one of the user's own lessons.
pub(crate) fn reload(state: &mut State) {
    reload_lesson(state);
    reload_exercise(state);
}

fn reload_lesson(state: &mut State) {
    let Some(screen) = state.app.top_as::<LessonScreen>() else { return };
    let Some(file) = load_user_lessons::find(state, &screen.name) else { return };
    let revised_lesson = file.lesson.clone();
    let file_error = file.error.clone();

    let Some(screen) = state.app.top_as_mut::<LessonScreen>() else { return };
    screen.file_error = file_error;
    if let Some(LessonFile::Lesson(lesson)) = revised_lesson {
        let requests = screen.revise(lesson);
        state.handle_requests(requests);
    }
}

fn reload_exercise(state: &mut State) {
    let user_lessons = &state.user_lessons;
    let Some(lab) = &mut state.lab else { return };
    let Some(exercise) = lab.exercise.as_deref_mut() else { return };
    let Some(file) = user_lessons.iter().find(|file| file.name() == exercise.name) else { return };

    exercise.file_error.clone_from(&file.error);
    if let Some(LessonFile::Exercise(revised)) = &file.lesson
        && **revised != *exercise.tutor().exercise()
    {
        lab.reload_exercise((**revised).clone());
        save_progress(state);
    } else {
        lab.refresh();
    }
}

/// Opens the prompt in which the learner justifies an answer, if the exercise wants that now.
fn ask_for_a_reason(state: &mut State) {
    if shown_exercise(state).is_some_and(ExerciseController::wants_a_reason) {
        state.ask(Prompt::text(PromptPurpose::Reason));
    }
}

/// Handles a key while the glossary is open.
pub(crate) fn handle_glossary_key(state: &mut State, key: Key) {
    let Some(Overlay::Glossary(glossary)) = state.overlay.as_mut() else { return };
    let stays_open = glossary.handle_key(key);
    if !stays_open {
        state.close_overlay();
    }
}

/// Moves the selection among the page's choices. Without a selection, selects the first.
fn move_selection(state: &mut State, offset: isize, choice_count: usize) {
    let Some(exercise) = shown_exercise_mut(state) else { return };
    let index = match exercise.selected {
        Some(index) => index.saturating_add_signed(offset).min(choice_count - 1),
        None => 0,
    };
    exercise.selected = Some(index);
}

/// Answers with the choice at `index`, as its digit does.
pub(crate) fn choose(state: &mut State, index: usize) {
    step(state, Input::Digit(index as u8 + 1));
}
