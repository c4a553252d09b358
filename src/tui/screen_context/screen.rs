//! The `Screen` trait, which lessons, on-call cases, design briefs and menus implement.
//!
//! The application keeps these screens on a stack. A screen changes only its own state, and returns
//! `Request`s for anything else.

use std::any::Any;
use std::fmt::Debug;

use faultlab_course::lessons::progress::Answer;
use faultlab_course::lessons::short_path::Stop;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::Context;
use super::startup_options::StartScreen;
use crate::tui::input::command::{Command, Scope};
use crate::tui::lab::Lab;
use crate::tui::screen_context::front::Front;
use crate::tui::views::view_inputs::Drawn;
use crate::tui::widgets::scroll;

/// Related commands that work now, such as the two that move a cursor.
#[derive(Clone, Debug)]
pub(crate) struct Offer {
    pub commands: Vec<Command>,
    /// The label in a footer or on a button.
    pub label: &'static str,
    /// The description in the help and the palette.
    pub description: &'static str,
}

impl Offer {
    pub(crate) fn new(
        commands: &[Command],
        label: &'static str,
        description: &'static str,
    ) -> Offer {
        Offer { commands: commands.to_vec(), label, description }
    }

    /// Offers a command with the description from its definition.
    pub(crate) fn of(command: Command, label: &'static str) -> Offer {
        Offer::new(&[command], label, command.definition().description)
    }
}

/// The commands of a screen. Its help, its palette and its touch buttons are made from them.
pub(crate) trait Commands {
    fn scope(&self) -> Scope;

    /// Lists the screen's own commands that work now, the most useful first.
    fn offers(&self, context: &Context<'_>) -> Vec<Offer>;
}

/// A screen reads the `Context` and changes only its own state.
pub(crate) trait Screen: Commands + Any + Debug + Send + Sync {
    /// Returns the name under which the home screen offers to resume it.
    fn name(&self) -> &str;

    /// Returns whether the user may open the lab from here.
    fn allows_lab(&self) -> bool {
        true
    }

    /// Lists the terms on the screen that the help explains, with their meanings.
    fn terms(&self) -> Vec<(&'static str, String)> {
        Vec::new()
    }

    /// Returns whether the screen is a box over the open run, which it leaves running.
    fn is_dialog(&self) -> bool {
        false
    }

    /// Says what would be lost if the screen were closed now, if anything.
    fn unsaved_work(&self) -> Option<&'static str> {
        None
    }

    /// Carries out a command. Returns `None` if it means nothing here.
    fn handle(&mut self, command: Command, context: &Context<'_>) -> Option<Vec<Request>>;

    /// Handles a click on one of the rows that `draw` has recorded in `Drawn`, or beside them.
    fn click(&mut self, _row: Option<usize>, _context: &Context<'_>) -> Vec<Request> {
        Vec::new()
    }

    /// Handles the mouse wheel.
    fn scroll_by(&mut self, _rows: isize, _context: &Context<'_>) {}

    /// Returns whether `work` has something to compute.
    fn is_busy(&self) -> bool {
        false
    }

    /// Returns whether something on the screen is in motion.
    fn is_playing(&self) -> bool {
        false
    }

    /// Advances the animation by `real_us` microseconds of wall-clock time.
    fn play(&mut self, _real_us: u64, _: &Context<'_>) {}

    /// Computes until `out_of_time` says that the frame is due. Work is done in such steps because
    /// the web build has no threads.
    fn work(&mut self, _: &Context<'_>, _out_of_time: &mut dyn FnMut() -> bool) -> Vec<Request> {
        Vec::new()
    }

    /// Draws the screen, and returns how many of its rows do not fit.
    fn draw(&self, context: &Context<'_>, area: Rect, buf: &mut Buffer, drawn: &mut Drawn)
    -> usize;

    /// Returns the screen's main statement, for screen readers.
    fn screen_reader_text(&self) -> String;

    /// Returns the first visible row after scrolling by `rows` from the row `first`.
    fn scrolled(&self, first: usize, rows: isize, context: &Context<'_>) -> usize
    where
        Self: Sized,
    {
        // Draw into a scratch buffer to learn how many rows are hidden, which limits the scrolling.
        let mut buf = Buffer::empty(Rect::new(0, 0, context.size.0, context.size.1));
        let context = Context { toast: None, front: Front::Screen(self), ..*context };
        let hidden = self.draw(&context, buf.area, &mut buf, &mut Drawn::default());
        scroll::by(first, rows, hidden)
    }
}

/// What a screen asks the application to do.
#[derive(Debug)]
pub(crate) enum Request {
    /// Show a message to the user.
    Notify(String),
    /// Open a run or a lesson, from which Esc returns to this screen.
    Open(StartScreen),
    /// Replace the open run. If that is not saved, the user is asked to confirm.
    Run(Box<Lab>),
    /// Like `Run`, but without confirmation, because the screen has already asked.
    RunAsAgreed(Box<Lab>),
    /// Open the glossary at the terms that this text uses.
    Glossary(String),
    /// Go to the home screen, which offers to resume this one.
    Home,
    /// Close this screen.
    Close,
    /// Answer the current step of the open lesson, and go on to its next.
    Answer(Answer),
    /// Rebuild the home screen's entries, because the user's progress has changed.
    Saved,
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
