//! Converts between commands and the released `Action`.
//!
//! Release 0.3.0 gave three commands values of `Action` that had no other meaning. Programs get
//! those from `ACTIONS` and `Keymap::action`, and pass them to `app::update`.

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
    /// Returns the value by which programs know this command, if it has one.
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

/// All named actions, in the order of the help.
pub static ACTIONS: &[Entry] = &entries::<60>(LAB);
pub(crate) static TALK_ACTIONS: &[Entry] = &entries::<8>(TALK);

/// Lists the `N` commands of a table that programs know. Another number fails to compile.
const fn entries<const N: usize>(mut table: &[Definition]) -> [Entry; N] {
    let (mut all, mut count) = ([const { entry(Action::Run, &LAB[0]) }; N], 0);
    while let [first, rest @ ..] = table {
        if let Some(action) = first.command.as_released() {
            all[count] = entry(action, first);
            count += 1;
        }
        table = rest;
    }
    assert!(count == N);
    all
}

const fn entry(action: Action, definition: &Definition) -> Entry {
    let Definition { id, name, says, group, .. } = *definition;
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
    Entry { action, id, name, says, hint, group }
}
