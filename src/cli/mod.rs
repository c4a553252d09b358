//! The command-line interface: argument parsing, dispatch and error reporting.
//!
//! Exit codes: 0 on success, 1 if an expectation fails or an SLO is missed, and 2 for invalid
//! input, with one error on standard error and nothing on standard output.
//!
//! Logic that a lower-level module can provide belongs there. Standard output carries only the
//! result, which with `--json` is a single object.
//!
//! To add a subcommand, create a file in `commands/` with its `Args` and `run`, then add it to
//! `Command`, to `dispatch`, and to a list in `tests/interface/smoke.rs`. If it writes files, check
//! them with `protect_files` first.

pub(crate) mod commands;
mod configured_web_url;
mod count_events;
mod defences;
mod explain_run;
pub(crate) mod files;
mod forecast_events;
mod former_scenarios;
mod grouped_help;
mod help_epilogue;
mod homework_import;
mod idle_lines;
mod launch_tui;
mod output;
mod progress_file;
mod protect_files;
mod protective_defaults;
mod recognise_file;
mod report;
mod resolve_run_argument;
mod run_seeds;
mod run_within_event_limit;
mod suggest_command;
mod suggest_setting;
mod talk_state;

use std::fmt::Display;
use std::io::{ErrorKind, Write};
use std::path::PathBuf;
use std::process::ExitCode;
use std::{fmt, io};

use clap::{CommandFactory, Parser, Subcommand};
use faultlab_lab::Report;
use faultlab_lab::replay::ReplayError;
use serde::Serialize;

use self::output::control_characters::{escaped_json, printable};
use crate::cli::files::FileError;
use crate::tui::screen::startup_options::StartScreen;

/// Exit code for a run that did not meet its expectations.
pub(crate) const NOT_AS_EXPECTED: u8 = 1;
/// Exit code for invalid input.
pub(crate) const BAD_INPUT: u8 = 2;

/// A terminal lab for learning how distributed systems fail, by injecting faults.
#[derive(Debug, Parser)]
#[command(name = "faultlab", version, max_term_width = output::text_layout::WIDTH)]
#[command(after_help = help_epilogue::AFTER_HELP, after_long_help = help_epilogue::long_text())]
pub(crate) struct Cli {
    /// Also list the lessons in this directory, and reload them when they change
    #[arg(long, value_name = "FOLDER")]
    lessons: Option<PathBuf>,
    #[command(flatten)]
    display: launch_tui::DisplayOptions,
    #[command(subcommand)]
    command: Option<Command>,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Open the lab with a protocol or a scenario
    Lab(commands::lab::Args),
    /// Open a lesson
    Learn(commands::learn::Args),
    /// Diagnose a hidden fault from its symptoms, and stop the harm
    Oncall(commands::oncall::Args),
    /// Choose a design for a failure model, and have it attacked
    Design(commands::design::Args),
    /// Answer new questions on the lessons that are due
    Review(commands::review::Args),
    /// Define a term, or print the whole glossary
    Glossary(commands::glossary::Args),
    /// Present a prepared talk
    Present(commands::present::Args),
    /// Show the speaker notes of a talk that is running in another window
    Notes(commands::notes::Args),
    /// Write a question sheet and an answer sheet for a talk
    Handout(commands::handout::Args),
    /// Grade homework submitted as replay tokens
    Grade(commands::grade::Args),
    /// Replay a real outage, or a saved run
    Replay(commands::replay::Args),
    /// Print a URL that opens a run or a lesson in the web build
    Link(commands::link::Args),
    /// Run a scenario and print a report
    Run(commands::run::Args),
    /// Run a scenario over a range of values of one setting
    Sweep(commands::sweep::Args),
    /// Try every single fault on a service graph, and find the fixes
    Audit(commands::audit::Args),
    /// Create a service graph, lesson, incident or talk from a template
    New(commands::new::Args),
    /// Validate lessons, talks and scenarios, and check their expectations
    Check(commands::check::Args),
    /// Write a run or a talk as SVG, or as an asciinema recording
    Render(commands::render::Args),
    /// Run an experiment and compare it with published results
    Experiment(commands::experiment::Args),
    /// Show which protocol tolerates which failure class
    Tolerance(commands::tolerance::Args),
    /// Run the scripted scenarios of each protocol
    Matrix(commands::matrix::Args),
    /// Measure the effect of each mechanism on each failure class
    Effects(commands::effects::Args),
    /// Show the hierarchy of failure models and test it by simulation
    Lattice(commands::lattice::Args),
    /// List the experiments
    Experiments(commands::list::Args),
    /// List the lessons
    Lessons(commands::list::Args),
    /// List the protocols, or describe one
    Protocols(commands::protocols::Args),
    /// List the failure classes and their variants
    Classes(commands::list::Args),
    /// List the fault-tolerance mechanisms, or describe one
    Mechanisms(commands::mechanisms::Args),
    /// List the built-in scenarios
    Scenarios(commands::list::Args),
    /// Print a shell completion script
    Completions(commands::completions::Args),
    /// Print the manual page
    Man(commands::man::Args),
}

/// An error that aborts a subcommand.
#[derive(Debug)]
pub enum CliError {
    /// Invalid user input, with a message ready for display.
    Input(String),
    /// Standard output was closed (broken pipe).
    Unread,
    /// The terminal UI failed.
    Terminal(color_eyre::Report),
}

/// The exit code that shells report for a program that a closed pipe has stopped.
const BROKEN_PIPE: u8 = 141;

type Result<T> = std::result::Result<T, CliError>;

impl Display for CliError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            CliError::Input(text) => f.write_str(text.trim_end()),
            CliError::Unread => f.write_str("standard output was closed"),
            CliError::Terminal(report) => write!(f, "{report}"),
        }
    }
}

impl From<String> for CliError {
    fn from(message: String) -> CliError {
        CliError::Input(format!("error: {message}"))
    }
}

impl From<FileError> for CliError {
    fn from(error: FileError) -> CliError {
        CliError::from(error.to_string())
    }
}

impl From<Report> for CliError {
    fn from(report: Report) -> CliError {
        CliError::Input(report.to_string())
    }
}

impl From<ReplayError> for CliError {
    fn from(error: ReplayError) -> CliError {
        match error {
            ReplayError::Unreadable(report) => CliError::from(*report),
            other => CliError::from(other.to_string()),
        }
    }
}

impl From<io::Error> for CliError {
    fn from(error: io::Error) -> CliError {
        match error.kind() {
            ErrorKind::BrokenPipe => CliError::Unread,
            _ => CliError::from(format!("standard output: {error}")),
        }
    }
}

/// Parses the arguments and runs the subcommand.
///
/// # Errors
/// Fails if the terminal UI fails.
pub fn main() -> color_eyre::Result<ExitCode> {
    // Clap's help lists every command, so it is used only for `faultlab help`.
    if std::env::args_os().nth(1).is_some_and(|first| first == "--help" || first == "-h") {
        let is_printed = print(grouped_help::text(&Cli::command())).is_ok();
        return Ok(if is_printed { ExitCode::SUCCESS } else { ExitCode::from(BAD_INPUT) });
    }
    let cli = match Cli::try_parse() {
        Ok(cli) => cli,
        Err(error) => {
            let error = suggest_setting::add_tip(error, std::env::args_os());
            suggest_command::add_tips(error).exit()
        }
    };

    // The progress line shows the current task of a slow command on the terminal.
    output::progress_line::start();
    crate::tui::input::forced_exit::before_exit(print_damage_warnings);
    let result = dispatch(cli);
    output::progress_line::stop();

    print_damage_warnings();
    match result {
        Ok(code) => Ok(code),
        Err(CliError::Unread) => Ok(ExitCode::from(BROKEN_PIPE)),
        Err(CliError::Terminal(report)) => Err(report),
        Err(error @ CliError::Input(_)) => {
            print_error(&error);
            Ok(ExitCode::from(BAD_INPUT))
        }
    }
}

fn print_damage_warnings() {
    for warning in progress_file::damage_warnings() {
        print_error(&format_args!("warning: {warning}\n"));
    }
}

fn dispatch(cli: Cli) -> Result<ExitCode> {
    let mut lesson_paths = commands::learn::check_folder(cli.lessons)?;
    match cli.command {
        None => launch_tui::open(StartScreen::Home, lesson_paths, cli.display),
        Some(Command::Lab(args)) => {
            let start = commands::lab::start(&args)?;
            launch_tui::open(start, lesson_paths, args.display.or(cli.display))
        }
        Some(Command::Learn(args)) => {
            let start = commands::learn::start(&args, &mut lesson_paths)?;
            launch_tui::open(start, lesson_paths, args.display.or(cli.display))
        }
        Some(Command::Oncall(args)) => {
            commands::oncall::run(&args, lesson_paths, args.display.clone().or(cli.display))
        }
        Some(Command::Design(args)) => {
            commands::design::run(&args, lesson_paths, args.display.clone().or(cli.display))
        }
        Some(Command::Review(args)) => {
            launch_tui::open(StartScreen::Review, lesson_paths, args.display.or(cli.display))
        }
        Some(Command::Present(args)) => {
            commands::present::run(&args, lesson_paths, args.display.clone().or(cli.display))
        }
        Some(Command::Glossary(args)) => commands::glossary::run(&args),
        Some(Command::Notes(args)) => {
            output::progress_line::stop();
            commands::notes::run(&args)
        }
        Some(Command::Handout(args)) => commands::handout::run(&args),
        Some(Command::Grade(args)) => commands::grade::run(&args),
        Some(Command::Replay(args)) => {
            let start = commands::replay::start(&args)?;
            launch_tui::open(start, lesson_paths, args.display.or(cli.display))
        }
        Some(Command::Link(args)) => commands::link::run(&args),
        Some(Command::Run(args)) => commands::run::run(&args),
        Some(Command::Sweep(args)) => commands::sweep::run(&args),
        Some(Command::Audit(args)) => match &args.open {
            Some(row) => {
                let start = commands::audit::start(&args, row)?;
                launch_tui::open(start, lesson_paths, args.display.or(cli.display))
            }
            None => commands::audit::run(&args),
        },
        Some(Command::New(args)) => commands::new::run(&args),
        Some(Command::Check(args)) => commands::check::run(&args),
        Some(Command::Render(args)) => commands::render::run(&args),
        Some(Command::Experiment(args)) => commands::experiment::run(&args),
        Some(Command::Tolerance(args)) => commands::tolerance::run(&args),
        Some(Command::Matrix(args)) => commands::matrix::run(&args),
        Some(Command::Effects(args)) => commands::effects::run(&args),
        Some(Command::Lattice(args)) => commands::lattice::run(&args),
        Some(Command::Experiments(args)) => commands::list::experiments(args),
        Some(Command::Lessons(args)) => commands::list::lessons(args),
        Some(Command::Protocols(args)) => commands::protocols::run(&args),
        Some(Command::Classes(args)) => commands::list::classes(args),
        Some(Command::Mechanisms(args)) => commands::mechanisms::run(&args),
        Some(Command::Scenarios(args)) => commands::list::scenarios(args),
        Some(Command::Completions(args)) => commands::completions::run(&args),
        Some(Command::Man(args)) => commands::man::run(&args),
    }
}

/// Returns the exit code of a command that has checked some expectations.
fn exit_code(is_as_expected: bool) -> ExitCode {
    if is_as_expected { ExitCode::SUCCESS } else { ExitCode::from(NOT_AS_EXPECTED) }
}

/// Returns the default number of threads for parallel runs.
fn core_count() -> usize {
    std::thread::available_parallelism().map_or(1, usize::from)
}

/// Writes an error or a warning to standard error, wrapped.
fn print_error(message: &impl Display) {
    let text =
        output::text_layout::wrap_long_lines(&printable(&message.to_string()), "error: ".len());
    let _ = output::progress_line::while_hidden(|| write!(io::stderr(), "{text}"));
}

/// Writes text to standard output, replacing control characters.
///
/// A broken pipe, as in `faultlab … | head`, is not an error. The text is discarded and the command
/// continues, so that its exit code still reflects the result.
fn print(text: impl Display) -> Result<()> {
    let mut out = io::stdout().lock();
    let text = printable(&text.to_string());
    let written = output::progress_line::while_hidden(|| {
        out.write_all(text.as_bytes())?;
        out.flush()
    });
    match written {
        Err(error) if error.kind() == ErrorKind::BrokenPipe => Ok(()),
        result => Ok(result?),
    }
}

/// Writes one JSON object to standard output.
fn print_json_line(object: &impl Serialize) -> Result<()> {
    let text = serde_json::to_string_pretty(object).expect("plain data has a form in JSON");
    print(format_args!("{}\n", escaped_json(&text)))
}
