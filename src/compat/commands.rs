//! Converts between the internal `Command` and the public `Action`, which both name what a key
//! does.
//!
//! `Action` is a released enum, so it cannot get new variants. `Command` wraps it, and adds the
//! newer commands. Release 0.3.0 published three of those as `Action` values that had no other
//! meaning, such as `Page(Right)` for a single step. Programs that use this crate get such values
//! from `ACTIONS` and `Keymap::action`, and pass them to `app::update`, so they must keep working.

use crate::tui::app::commands::Definition;
use crate::tui::app::commands::lab::LAB;
use crate::tui::app::commands::screens::TALK;
use crate::tui::input::action::{Action, Arrow, Entry};
use crate::tui::input::command::Command;

impl From<Action> for Command {
    fn from(action: Action) -> Command {
        match action {
            Action::Page(Arrow::Right) => Command::SingleStep,
            Action::Page(Arrow::Left) => Command::SingleBack,
            Action::Class('P') => Command::ChangeProtocol,
            action => Command::Action(action),
        }
    }
}

impl Command {
    /// Returns the released `Action` that stands for this command, if there is one.
    pub(crate) const fn as_released(self) -> Option<Action> {
        match self {
            Command::Action(action) => Some(action),
            Command::SingleStep => Some(Action::Page(Arrow::Right)),
            Command::SingleBack => Some(Action::Page(Arrow::Left)),
            Command::ChangeProtocol => Some(Action::Class('P')),
            _ => None,
        }
    }
}

// The number of commands in each table that have a released `Action`.
const LAB_ACTION_COUNT: usize = 60;
const TALK_ACTION_COUNT: usize = 8;

/// All named actions, in the order of the help.
pub static ACTIONS: &[Entry] = &entries::<LAB_ACTION_COUNT>(LAB);
/// The actions for presenting a talk.
pub(crate) static TALK_ACTIONS: &[Entry] = &entries::<TALK_ACTION_COUNT>(TALK);

/// Lists the commands of a table that have a released `Action`. Fails to compile unless there are
/// exactly `N`.
const fn entries<const N: usize>(mut table: &[Definition]) -> [Entry; N] {
    // A `const fn` cannot collect an iterator, so overwrite an array of placeholders.
    let mut entries = [const { entry(Action::Run, &LAB[0]) }; N];
    let mut count = 0;
    while let [definition, remaining @ ..] = table {
        if let Some(action) = definition.command.as_released() {
            entries[count] = entry(action, definition);
            count += 1;
        }
        table = remaining;
    }
    assert!(count == N);
    entries
}

/// Builds the public description of an action from its command's definition. `hint` is the action's
/// label in the footer.
const fn entry(action: Action, definition: &Definition) -> Entry {
    let Definition { id, name, description, group, .. } = *definition;
    let hint = match action {
        Action::Class('1'..='9') => Some("inject"),
        Action::Heal => Some("heal"),
        Action::Run => Some("run"),
        Action::Why => Some("why"),
        Action::Compare => Some("compare"),
        Action::Previous | Action::Next => Some("step"),
        Action::Help => Some("help"),
        Action::PreviousMilestone | Action::NextMilestone => Some("milestone"),
        Action::Slower | Action::Faster => Some("speed"),
        Action::Open => Some("open"),
        Action::NextPane => Some("pane"),
        Action::Zoom => Some("zoom"),
        Action::Details => Some("overview"),
        Action::Taxonomy => Some("failure classes"),
        Action::Table => Some("tolerance"),
        Action::Palette => Some("search"),
        Action::Quit => Some("quit"),
        _ => None,
    };
    Entry { action, id, name, description, hint, group }
}
