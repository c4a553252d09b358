//! Opens lessons, passes input to them and saves progress.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use crate::lab::Session;
use crate::lessons::course::player::Player;
use crate::lessons::setback::Setback;
use crate::lessons::{Exercise, Input, Lesson, LessonProgress, Tutor};
use crate::tui::app::controllers;
use crate::tui::app::state::{Overlay, State};
use crate::tui::background::Background;
use crate::tui::course::LessonScreen;
use crate::tui::exercise::GlossaryOverlay;
use crate::tui::input::action::Action;
use crate::tui::input::command::{Command, Scope, UP_DOWN};
use crate::tui::input::{Code, Key};
use crate::tui::lab::Lab;
use crate::tui::lab::attempt::{Attempt, Phase};
use crate::tui::lab::lesson_controller::LessonController;
use crate::tui::overlays::modal_prompts::{Ask, Prompt};
use crate::tui::screen_context::builtin_content;
use crate::tui::views::view_inputs::Drawn;
use crate::tui::widgets::scroll;
use crate::tui::widgets::scroll::PAGE_ROWS;
use crate::tui::{exercise, home};
use crate::{design, lessons};

const STOPPED: &str = "Stopped. Your place in the lesson is saved.";

/// Opens a lesson at its saved position, or shows why it cannot be opened. An exam that has been taken
/// opens at its result.
pub fn open(state: &mut State, name: &str) {
    if name != lessons::EXAM || !controllers::exam::show_saved_result(state) {
        resume(state, name);
    }
}

pub(super) fn resume(state: &mut State, name: &str) {
    let (own, wrong) = match controllers::load_user_lessons::find(state, name) {
        Some(own) => (own.lesson.clone(), own.wrong.clone()),
        None => (None, None),
    };
    let lesson = match (own, lessons::find(name)) {
        (Some(lesson), _) | (None, Some(Ok(lesson))) => lesson,
        (None, Some(Err(report))) => return state.say(report.to_string()),
        (None, None) => {
            return state.say(wrong.unwrap_or_else(|| format!("there is no lesson `{name}`")));
        }
    };
    let mut kept = state.progress(name);
    if let Some(course_lesson) = lesson.course_lesson() {
        let player = Player::resume_with(course_lesson, kept, state.app().meter());
        if player.meter.has_stopped() {
            return state.say(STOPPED);
        }
        let setback = Setback::of_player(&player);
        let mut screen = LessonScreen::new(name.to_owned(), player);
        screen.file_error = wrong;
        state.replace_run(screen);
        return report_setback(state, setback);
    }
    if name == lessons::EXAM {
        kept.add_salt(controllers::exam::random(state));
    }
    let Some((tutor, session)) = resume_tutor(state, lesson, kept.clone()) else {
        return state.say(STOPPED);
    };
    let setback = Setback::of_tutor(&tutor, &kept);
    let mut controller = LessonController::new(name.to_owned(), tutor);
    controller.file_error = wrong;
    let mut lab = Lab::new(session, home::file_stem(name).to_owned());
    lab.guide = Some(Box::new(controller));
    lab.reset_view();
    state.open_run(lab);
    ask_for_a_reason(state);
    report_setback(state, setback);
}

/// Returns `None` if the learner stops waiting. The exam simulates all its questions when it opens.
fn resume_tutor(state: &State, lesson: Lesson, kept: LessonProgress) -> Option<(Tutor, Session)> {
    let meter = state.app().meter();
    let mut resuming = Background::start(move || Tutor::resume(lesson.clone(), kept.clone()));
    while !meter.must_stop() {
        if let Some(resumed) = resuming.poll() {
            return Some(resumed);
        }
    }
    None
}

fn report_setback(state: &mut State, setback: Option<Setback>) {
    let Some(setback) = setback else { return };
    state.say(match setback {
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
pub fn key(state: &mut State, key: impl Into<Key>) -> bool {
    let Some(lesson) = state.shown_lab().and_then(|lab| lab.exercise()) else { return false };
    let key: Key = key.into();
    if let Some(input) = lesson.choice_for_key(key.code).filter(|_| !key.held.control) {
        step(state, input);
        return true;
    }
    // Letters such as `j` always select a node, because the arrows may be needed to scroll.
    let selects = |it: &Command| UP_DOWN.contains(it) && matches!(key.code, Code::Char(_));
    let shared = state.keymap.dialog_command(Scope::Lab, key).filter(|it| !selects(it));
    let own = state.keymap.commands(Scope::Exercise, key).map(Command::current);
    let commands: Vec<Command> = own.chain(shared).collect();
    commands.into_iter().any(|command| perform(state, command))
}

/// Carries out a command, if the open lesson's current page has a use for it. Returns whether it
/// had.
pub(crate) fn perform(state: &mut State, command: Command) -> bool {
    let Some(lab) = state.shown_lab() else { return false };
    let Some(lesson) = lab.exercise() else { return false };
    let count = exercise::blocks::open_choices(&lesson.page.blocks).len();
    match command {
        Command::OPEN if let Some(index) = lesson.selected => choose(state, index),
        _ if let Some(input) = lesson.input_for(command) => step(state, input),
        _ if !lesson.leads() => return false,
        Command::Action(Action::Run) if lesson.attempt().is_some_and(Attempt::has_result) => {
            lab.replay_attempt();
        }
        Command::OPEN if lesson.has_missed_goal(lab.session()) && lesson.locked().is_some() => {
            step(state, Input::Restart);
            perform(state, Command::Hint);
        }
        Command::OPEN if lesson.offers(Command::Hint) => step(state, Input::Hint),
        Command::SkipTask if !lesson.offers(command) => return false,
        Command::SkipTask if let Some(next) = lesson.after_skipping() => open(state, next),
        Command::OpenIncident if let Some(name) = lesson.incident() => {
            let start = builtin_content::open_incident(name);
            state.open_or_report(start);
        }
        Command::Practise if lesson.exercise().is_some() => {
            let name = lesson.name.clone();
            practise(state, &name);
        }
        Command::Glossary => {
            let glossary = GlossaryOverlay::of(&lesson.page);
            state.cover(Overlay::Glossary(glossary));
        }
        Command::UP | Command::LEFT if count > 0 && hidden_rows(state) == 0 => {
            select(state, -1, count);
        }
        Command::DOWN | Command::RIGHT if count > 0 && hidden_rows(state) == 0 => {
            select(state, 1, count);
        }
        Command::UP => return scroll(state, -1),
        Command::DOWN => return scroll(state, 1),
        Command::PAGE_UP => return scroll(state, -PAGE_ROWS),
        Command::PAGE_DOWN => return scroll(state, PAGE_ROWS),
        _ => return false,
    }
    true
}

/// Opens the case or the brief that goes with a lesson.
pub(in crate::tui) fn practise(state: &mut State, lesson: &str) {
    match lessons::exercise_after(lesson) {
        Some(Exercise::OnCall) => controllers::on_call::open_after(state, lesson),
        Some(Exercise::Brief(it)) => controllers::design::open(state, design::find(it).ok()),
        None => {}
    }
}

/// Scrolls the lesson page by `rows`. Returns `false` if no lesson is open or its page fits on the
/// screen.
pub(crate) fn scroll(state: &mut State, rows: isize) -> bool {
    let hidden = hidden_rows(state);
    let lesson = state.shown_lab().and_then(|lab| lab.exercise_mut()).filter(|_| hidden > 0);
    lesson.map(|lesson| lesson.scroll = scroll::by(lesson.scroll, rows, hidden)).is_some()
}

/// Returns how many rows of the lesson's page do not fit on the screen.
pub(crate) fn hidden_rows(state: &State) -> usize {
    let Some(lab) = state.lab.as_deref() else { return 0 };
    let Some(lesson) = lab.leading_lesson() else { return 0 };
    let context = state.context();
    let mut buf = Buffer::empty(Rect::new(0, 0, context.size.0, context.size.1));
    exercise::screen::draw(&context, lab, lesson, buf.area, &mut buf, &mut Drawn::default())
        .hidden_rows
}

/// Passes a learner's input to the open lesson and saves their progress.
pub fn step(state: &mut State, input: Input) {
    let is_explained = matches!(state.overlay(), Some(Overlay::Why));
    let Some(lab) = state.shown_lab() else { return };
    let Some(lesson) = lab.exercise() else { return };
    match lesson.attempt().map(|attempt| attempt.phase) {
        _ if input != Input::Next => {}
        Some(Phase::Playing) => {
            let wait = lesson.first();
            return state.say(wait);
        }
        Some(Phase::Missed) => return step(state, Input::Restart),
        Some(Phase::Reached) if is_explained => {
            state.clear_overlay();
            return pass_on(state, input);
        }
        Some(Phase::Reached) if lesson.task_explanation().is_some() => {
            return controllers::open_explanation::open_on_goal(state);
        }
        _ => {}
    }
    if input == Input::Next && lesson.tutor().is_reviewed() && lesson.review.is_some() {
        return controllers::run_spaced_review::finish_question(state);
    }
    if input == Input::Next && lesson.is_over() && lesson.leads_to_case {
        return controllers::on_call::open(state, None, None);
    }
    if let Some(next) = lesson.next_lesson().filter(|_| input == Input::Next) {
        let next = next.to_owned();
        return open(state, &next);
    }
    if input == Input::Restart && lesson.is_over() && lesson.review.is_none() {
        let name = lesson.name.clone();
        return open(state, &name);
    }
    if input == Input::Next && controllers::exam::open_case(state) {
        return;
    }
    pass_on(state, input);
}

/// Gives the input to the tutor, and shows its answer.
fn pass_on(state: &mut State, input: Input) {
    let Some(lab) = state.shown_lab() else { return };
    let refused = lab.step_lesson(input);
    let is_over = lab.exercise().is_some_and(|lesson| lesson.tutor().is_over());
    save_progress(state);
    if is_over {
        // Clear the home screen's cached list, so that it is rebuilt with this lesson marked as
        // done.
        state.home.listed = None;
        controllers::exam::show_new_result(state);
    }
    if let Some(refused) = refused {
        state.say(refused);
    }
    ask_for_a_reason(state);
}

/// Saves a task as soon as it is solved, because the learner may leave without its explanation.
pub(in crate::tui::app) fn save_if_solved(state: &mut State) {
    let lesson = state.lab.as_mut().and_then(|lab| lab.exercise_mut());
    if lesson.is_some_and(|lesson| lesson.pass_if_solved()) {
        save_progress(state);
        state.home.listed = None;
    }
}

/// Saves the learner's progress.
fn save_progress(state: &mut State) {
    let Some(lab) = state.lab.as_deref_mut() else { return };
    let lesson = lab.exercise().filter(|controller| controller.review.is_none());
    let progress = lesson.map(|controller| controller.tutor().progress(lab.session()));
    let Some((controller, progress)) = lab.exercise_mut().zip(progress) else { return };
    let before = controller.save_error.take();
    controller.save_error = (state.options.keep)(&controller.name, &progress).err();
    if let Some(why) = controller.save_error.clone().filter(|_| controller.save_error != before) {
        state.say(why);
    }
}

/// Reloads the open lesson after its file has changed, if it is one of the user's own lessons.
pub(crate) fn reload(state: &mut State) {
    let open = state
        .app()
        .top_as::<LessonScreen>()
        .and_then(|it| controllers::load_user_lessons::find(state, &it.name));
    let edited =
        open.map(|own| (own.lesson.as_ref().and_then(Lesson::course_lesson), own.wrong.clone()));
    if let Some(((course_lesson, wrong), screen)) =
        edited.zip(state.app_mut().top_as_mut::<LessonScreen>())
    {
        screen.file_error = wrong;
        course_lesson.into_iter().for_each(|course_lesson| screen.revise(course_lesson));
    }
    let Some(lab) = &mut state.lab else { return };
    let Some(controller) = lab.exercise_mut() else { return };
    let Some(own) = state.own.iter().find(|own| own.name() == controller.name) else { return };
    controller.file_error.clone_from(&own.wrong);
    let changed = own.lesson.as_ref().filter(|lesson| *lesson != controller.tutor().lesson());
    match changed.cloned() {
        Some(lesson) => {
            lab.reload_lesson(lesson);
            save_progress(state);
        }
        None => lab.refresh(),
    }
}

fn ask_for_a_reason(state: &mut State) {
    let lesson = state.shown_lab().and_then(|lab| lab.exercise());
    if lesson.is_some_and(|lesson| lesson.wants_a_reason()) {
        state.ask(Prompt::text(Ask::Reason));
    }
}

/// Handles a key while the glossary is open.
pub(crate) fn handle_glossary_key(state: &mut State, key: Key) {
    if let Some(Overlay::Glossary(lookup)) = state.overlay_mut()
        && !lookup.handle_key(key)
    {
        state.close_overlay();
    }
}

/// Moves the selection among `count` choices.
fn select(state: &mut State, by: isize, count: usize) {
    if let Some(lesson) = state.shown_lab().and_then(|lab| lab.exercise_mut()) {
        let moved = |index: usize| index.saturating_add_signed(by).min(count - 1);
        lesson.selected = Some(lesson.selected.map_or(0, moved));
    }
}

/// Answers with the choice at `index`, as its digit does.
pub(crate) fn choose(state: &mut State, index: usize) {
    step(state, Input::Digit(index as u8 + 1));
}
