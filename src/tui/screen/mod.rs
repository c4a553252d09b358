//! What a screen is, and what all screens share.
//!
//! Every screen implements `Screen`, and lives on the one `Stack`. It reads the application through
//! a `Context`. When it handles a command, it changes itself and, through a `Host`, the run beneath
//! it. It returns a `Request` for anything else, such as opening or closing a screen.

pub mod builtin_content;
pub mod buttons;
pub(crate) mod common_keys;
mod context;
pub(crate) mod footer;
pub(crate) mod frame;
pub(crate) mod help_items;
mod request;
pub(crate) mod small_window;
mod stack;
pub mod startup_options;
mod state;
pub(crate) mod status_rows;

use std::any::Any;
use std::fmt::Debug;

use ratatui::buffer::Buffer;
use ratatui::layout::{Position, Rect};

use self::help_items::HelpSection;
use crate::tui::input::command::{Command, Scope};
use crate::tui::input::{Code, Key};
use crate::tui::overview::footer::next_step_hint::TourStep;
use crate::tui::screen::buttons::Button;
use crate::tui::views::pane_layout::HEIGHT_MIN;
use crate::tui::views::view_inputs::Drawn;
use crate::tui::widgets::scroll;

pub(crate) use context::{Context, Host};
pub(crate) use request::{Request, say, then};
pub use stack::Stack;
pub(crate) use stack::{Layer, Screens};
pub use state::State;

pub(crate) const NOT_HERE: &str = "This does not work on this screen.";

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

    pub(crate) fn described(self, description: &'static str) -> Offer {
        Offer { description, ..self }
    }
}

/// What a screen does without input.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Activity {
    Idle,
    /// It computes a result, and nothing moves.
    Computing,
    Playing,
}

impl Activity {
    pub(crate) const fn computing_if(has_work: bool) -> Activity {
        if has_work { Activity::Computing } else { Activity::Idle }
    }

    pub(crate) const fn playing_if(is_moving: bool) -> Activity {
        if is_moving { Activity::Playing } else { Activity::Idle }
    }
}

/// A notch of the mouse wheel.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Wheel {
    /// The rows by which a text scrolls, upwards if negative.
    pub rows: isize,
    pub at: Position,
}

impl Wheel {
    /// Returns the command that moves a selection in the same direction.
    pub(crate) const fn arrow(self) -> Command {
        if self.rows < 0 { Command::UP } else { Command::DOWN }
    }

    pub(crate) fn arrow_key(self) -> Key {
        if self.rows < 0 { Code::Up.into() } else { Code::Down.into() }
    }
}

/// Anything that the user sees, from the home screen to a prompt.
///
/// A small screen needs only the first three methods. By default, it fills the window over whatever
/// is open, has the keys that every screen has, and closes with Esc. `StatusRows` draws its footer
/// and messages, as in `lab::dialogs::mechanisms`.
pub(crate) trait Screen: Any + Debug + Send {
    /// Draws the screen. Returns how many of its rows do not fit, if it scrolls by `scrolled`.
    fn draw(&self, context: &Context<'_>, area: Rect, buf: &mut Buffer, drawn: &mut Drawn)
    -> usize;

    /// Lists the screen's own commands that work now, the most useful first. Its footer, its help,
    /// its search and its touch buttons are made from them.
    fn offers(&self, _: &Context<'_>) -> Vec<Offer> {
        Vec::new()
    }

    /// Carries out a command. Returns `None` to leave it to its definition in `app::commands`.
    fn handle(&mut self, _: Command, _: &mut Host<'_>) -> Option<Vec<Request>> {
        None
    }

    // Its place on the stack.

    fn layer(&self) -> Layer {
        Layer::Sheet
    }

    /// Returns `false` while the screen steps aside for the one beneath it, as a talk does during
    /// an experiment. It then stays on the stack, and still ticks.
    fn is_shown(&self, _: &Stack) -> bool {
        true
    }

    /// Returns the name under which the home screen offers to resume it.
    fn name(&self) -> Option<&str> {
        None
    }

    /// Says what would be lost if the screen were closed now, if anything.
    fn unsaved_work(&self) -> Option<&'static str> {
        None
    }

    /// Returns whether the stack keeps the screen once it is closed, for `Stack::reopen`.
    fn is_kept(&self) -> bool {
        false
    }

    /// Returns whether the screen asks a question, and waits for the answer.
    fn is_prompt(&self) -> bool {
        false
    }

    // Its keys and the mouse.

    /// Returns the scope in which the keymap looks up the screen's keys.
    fn scope(&self) -> Scope {
        if self.layer() == Layer::Dialog { Scope::Lab } else { Scope::Menu }
    }

    /// Returns whether the screen has a text field, which gets each key as `Command::Typed`.
    fn takes_text(&self) -> bool {
        false
    }

    /// Looks a key up in the keymap, for when this is the top screen.
    fn command(&self, key: Key, context: &Context<'_>) -> Option<Command> {
        if self.takes_text() {
            return Some(context.keymap.text_command(key));
        }
        let command = match self.layer() {
            Layer::Menu | Layer::Dialog => context.keymap.dialog_command(self.scope(), key),
            _ => context.keymap.command(self.scope(), key),
        };
        // A prompt answers every key itself.
        let command = command.or(self.is_prompt().then_some(Command::Typed(key)))?;
        // On a screen that does not offer to quit, that key only leaves.
        let only_leaves = command == Command::Quit && !context.has_common(command);
        Some(if only_leaves { Command::Back } else { command })
    }

    /// Looks up a key that works from other screens too, such as that of a speaker's remote.
    fn hotkey(&self, _: Key, _: &Context<'_>) -> Option<Command> {
        None
    }

    /// Handles a click. `row` is the one under the pointer, of those that `draw` has recorded.
    fn click(&mut self, _row: Option<usize>, _: Position, _: &mut Host<'_>) -> Vec<Request> {
        if self.layer() == Layer::Dialog { vec![Request::Close] } else { Vec::new() }
    }

    fn wheel(&mut self, _: Wheel, _: &mut Host<'_>) -> Vec<Request> {
        Vec::new()
    }

    // Time.

    fn activity(&self, _: &Context<'_>) -> Activity {
        Activity::Idle
    }

    /// Returns whether the screens beneath this one stop ticking.
    fn pauses_beneath(&self) -> bool {
        matches!(self.layer(), Layer::Home | Layer::Page | Layer::Run)
    }

    /// Plays `real_us` microseconds of wall-clock time, and computes until `out_of_time` says that
    /// the frame is due. Work is done in such steps because the web build has no threads.
    fn tick(
        &mut self,
        _real_us: u64,
        _out_of_time: &mut dyn FnMut() -> bool,
        _: &mut Host<'_>,
    ) -> Vec<Request> {
        Vec::new()
    }

    /// Catches up with whatever an input or a tick has changed beneath the screen.
    fn follow(&mut self, _: &mut Host<'_>) -> Vec<Request> {
        Vec::new()
    }

    // What the footer, the help, the search and the web page say of it.

    /// Returns why a command does not work on this screen, or `None` if it does.
    fn refusal(&self, command: Command, context: &Context<'_>) -> Option<&'static str> {
        if self.scope() == Scope::Lab {
            return command.unavailable_reason(context);
        }
        let works = command.applies_in(self.scope())
            && (command.is_global() || context.is_offered(command));
        if works { None } else { Some(NOT_HERE) }
    }

    /// Rewords one of the commands that every screen has, or returns `None` to leave it out.
    fn common_offer(&self, offer: Offer, _: &Context<'_>) -> Option<Offer> {
        Some(offer)
    }

    fn help(&self, context: &Context<'_>) -> Vec<HelpSection> {
        vec![HelpSection::of_screen(context, &context.screen_offers())]
    }

    /// Lists the terms on the screen that the help explains, with their meanings.
    fn terms(&self) -> Vec<(&'static str, String)> {
        Vec::new()
    }

    /// Returns what the lab should suggest while this screen has stepped aside for it.
    fn next_step(&self, _: &Context<'_>) -> Option<TourStep> {
        None
    }

    /// Lists the buttons for a device without a keyboard.
    fn buttons(&self, context: &Context<'_>) -> Vec<Button> {
        if self.layer() == Layer::Dialog {
            return buttons::of_dialog(Vec::new());
        }
        buttons::with_common(context, buttons::offered(context, &context.screen_offers()))
    }

    /// Returns the screen's main statement, for screen readers. By default, that is its keys.
    fn screen_reader_text(&self, context: &Context<'_>) -> String {
        let describe = |offer: &Offer| {
            format!("{}: {} ", context.hints().hint(&offer.commands), offer.description)
        };
        context.screen_offers().iter().map(describe).collect()
    }

    /// Returns whether the screen would lose its picture or its keys if it gave up a row of this
    /// small window.
    fn needs_every_row(&self, window: Rect) -> bool {
        window.height <= HEIGHT_MIN
    }

    /// Returns the first visible row after scrolling by `rows` from the row `first`.
    fn scrolled(&self, first: usize, rows: isize, context: &Context<'_>) -> usize
    where
        Self: Sized,
    {
        let (_, hidden) = Context { toast: None, screen: self, ..*context }.draw_off_screen();
        scroll::by(first, rows, hidden)
    }
}

impl dyn Screen {
    pub(crate) fn downcast<S: Any>(&self) -> Option<&S> {
        (self as &dyn Any).downcast_ref()
    }

    fn downcast_mut<S: Any>(&mut self) -> Option<&mut S> {
        (self as &mut dyn Any).downcast_mut()
    }

    pub(crate) fn is<S: Any>(&self) -> bool {
        self.downcast::<S>().is_some()
    }
}
