//! Converts between commands and the released `Action`.
//!
//! Release 0.3.0 gave three commands values of `Action` that had no other meaning. Programs get
//! those from `ACTIONS` and `Keymap::action`, and pass them to `app::update`.

use crate::tui::input::action::{Action, Arrow};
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
