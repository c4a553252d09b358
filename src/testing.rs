//! The parts of the interface that the programs in `tests`, `benches` and `screenshots` drive.
//!
//! Only the `testing` feature compiles this module, and it has no stable API.

pub use crate::tui::screen::State;
pub use crate::tui::screen::startup_options::{StartScreen, StartupOptions};
pub use crate::tui::views::view_inputs::{Pane, RunView, Selection, ViewOptions};
pub use crate::tui::widgets::theme::Theme;

/// Makes the public items of some private modules of `$parent` reachable.
macro_rules! expose {
    ($parent:ident: $($module:ident),*) => {
        $(pub mod $module {
            pub use crate::$parent::$module::*;
        })*
    };
}

expose!(tui: app, exercise, export, help, input, lab, overview, screen, search, talk, terminal, views, widgets);
expose!(cli: files);

/// Returns the definition of the program's commands and flags.
pub fn command_line() -> clap::Command {
    <crate::cli::Cli as clap::CommandFactory>::command()
}
