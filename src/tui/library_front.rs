//! What users of the library see of the TUI: a way to open their own session in the lab.

use std::process::ExitCode;

use color_eyre::eyre::Result;
use faultlab_lab::Session;

use super::screen::startup_options::{StartScreen, StartupOptions};
use super::terminal::{WITHOUT_TERMINAL, run_prepared};

/// What [`run`] opens.
#[derive(Debug)]
#[non_exhaustive]
pub enum Start {
    /// The lab, with a run at its present position.
    Replay {
        session: Box<Session>,
        /// The run's display name.
        name: String,
    },
}

/// The settings for [`run`]. By default, the lab reads and writes no files.
#[derive(Clone, Debug, Default)]
pub struct Options(StartupOptions);

/// Runs the UI until the user quits. Install any panic hook, such as that of `color_eyre`, first. It
/// is then called after the terminal has been restored.
///
/// # Errors
/// Fails on a terminal I/O error. If there is no terminal, prints one line to standard error and
/// returns exit code 2 instead.
pub fn run(start: Start, options: Options) -> Result<ExitCode> {
    let Start::Replay { session, name } = start;
    run_prepared(StartScreen::Replay { session, name }, options.0, WITHOUT_TERMINAL, &|_| {})
}
