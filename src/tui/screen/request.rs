//! What a screen asks the application to do. `app::requests` carries it out.

use faultlab_course::lessons::Input;
use faultlab_course::lessons::progress::Answer;
use faultlab_course::lessons::short_path::Stop;

use super::startup_options::StartScreen;
use super::{Screen, Screens, State};
use crate::tui::input::command::Command;

pub(crate) enum Request {
    /// Show a message to the user.
    Notify(String),
    /// Show an overlay.
    Push(Box<dyn Screen>),
    /// Close the top screen.
    Close,
    CloseOverlays,
    /// Go to the home screen, which offers to resume this one.
    Home,
    /// Give a command to whichever screen is on top by then.
    Perform(Command),
    /// Call a function that opens or closes screens, once this one is back on the stack.
    Then(Box<dyn FnOnce(&mut State) + Send>),
    /// Open a run or a lesson, from which Esc returns to this screen.
    Open(StartScreen),
    /// Replace the open run. If that is not saved, the user is asked to confirm.
    Run(Screens),
    /// Like `Run`, but without confirmation, because the screen has already asked.
    RunAsAgreed(Screens),

    // These lead to screens that the one which asks must not import.
    /// Open the glossary at the terms that this text uses.
    Glossary(String),
    /// Open the search with this text in it.
    Search(String),
    /// Open the home screen's entry with this index.
    Entry(usize),
    /// Rebuild the home screen's entries, because the user's progress has changed.
    Saved,
    /// Play the run with the fix that has been found, or say that there is none.
    ShowFix,
    /// Turn a mechanism of the open run on or off, if its exercise allows that.
    Switch(&'static str, bool),
    /// Give an input to the open exercise, which may lead out of it.
    Exercise(Input),
    /// Answer the current step of the open exercise, and go on to its next.
    Answer(Answer),
    /// Open the case or the brief that goes with this lesson.
    Practise(String),
    /// Go to the home screen's list of on-call cases and design briefs.
    PracticeList,
    /// Go to this stop of the 30-minute introduction to the course.
    Path(Stop),
    /// Begin or resume an attempt at the exam.
    SitExam,
    /// Start a cluster, and inject the failure class with this digit.
    Inject(char),
}

/// Returns a request to show a message to the user.
pub(crate) fn say(text: impl Into<String>) -> Vec<Request> {
    vec![Request::Notify(text.into())]
}

/// Returns a request to call `change`.
pub(crate) fn then(change: impl FnOnce(&mut State) + Send + 'static) -> Vec<Request> {
    vec![Request::Then(Box::new(change))]
}
