//! `faultlab notes`: shows the speaker notes of a talk running in another window.
//!
//! It polls the file in which `present` stores the talk's position, so it can be closed and
//! reopened at any time. Keys pressed here are passed to the talk through a second file.

mod key_input;
mod speaker_notes;

use std::io::{BufRead, IsTerminal};
use std::mem::ManuallyDrop;
use std::process::ExitCode;
use std::sync::mpsc;
use std::time::Duration;
use std::{io, thread};

use key_input::Controls;
use ratatui::backend::CrosstermBackend;
use ratatui::style::Style;
use ratatui::{Frame, Terminal};
use speaker_notes::Notes;

use crate::cli::{CliError, Result, launch_tui, print};
use crate::tui::input::keymap::Keymap;
use crate::tui::input::restore_terminal::{HANGUP_EXIT_CODE, restore};
use crate::tui::input::{Input, TimedEvent, paste_detection};
use crate::tui::terminal::signals::{Caught, Signals, can_be_continued};
use crate::tui::terminal::{TerminalGuard, set_up_terminal};
use crate::tui::widgets::paragraphs::wrapped;

/// How often to reread the file in which the running talk stores its position.
const POLL_INTERVAL: Duration = Duration::from_millis(50);
/// Preferred line width. Longer lines are hard to read at a glance.
const WIDTH: u16 = 80;
const WIDTH_MIN: u16 = 20;
/// Shells report a program that a signal has ended with this exit code plus the signal's number.
const SIGNAL_EXIT_BASE: u8 = 128;
const CAPTURE_MOUSE: bool = false;
const NO_TALK: &str = "No talk is running. Start one with `faultlab present TALK`.";

/// The arguments of `notes`.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// Print the current notes and exit
    #[arg(long)]
    once: bool,
}

/// Shows the notes and updates them until the user quits. Prints them once with `--once`, or if the
/// output is not a terminal.
pub(crate) fn run(args: &Args) -> Result<ExitCode> {
    if args.once || !io::stdout().is_terminal() {
        let notes = Notes::read(None)?.ok_or_else(|| CliError::from(NO_TALK.to_owned()))?;
        let columns = crossterm::terminal::size().map_or(WIDTH, |(columns, _)| columns);
        print(notes.rows(columns.clamp(WIDTH_MIN, WIDTH).into()).join("\n") + "\n")?;
        return Ok(ExitCode::SUCCESS);
    }

    let controls = Controls::new(load_keymap());
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    let _restores_terminal = TerminalGuard;
    let exit_code = runtime.map_err(terminal_error)?.block_on(follow_talk(controls))?;
    Ok(ExitCode::from(exit_code))
}

/// Loads the user's key bindings. Ignores errors, since the talk's own window reports them.
fn load_keymap() -> Keymap {
    let mut keymap = Keymap::default();
    let options = launch_tui::options(Vec::new(), launch_tui::DisplayOptions::default());
    if let Some((file, text)) = options.keys {
        keymap.apply_file(&file, &text);
    }
    keymap
}

fn terminal_error(error: io::Error) -> CliError {
    CliError::Terminal(error.into())
}

/// Runs the event loop that keeps the notes in sync with the talk. Returns the exit code when the
/// user quits.
async fn follow_talk(mut controls: Controls) -> Result<u8> {
    let mut signals = Signals::listen().map_err(terminal_error)?;
    set_up_terminal(CAPTURE_MOUSE).map_err(terminal_error)?;
    // Wrap ratatui's `Terminal` in `ManuallyDrop`, because dropping it panics if the window has
    // been closed.
    let screen = Terminal::new(CrosstermBackend::new(io::stdout()));
    let mut screen = ManuallyDrop::new(screen.map_err(terminal_error)?);
    let mut source = InputSource::open(controls.keymap()).map_err(terminal_error)?;

    let mut notes = None;
    loop {
        notes = Notes::read(notes)?;
        source.deliver(notes.as_ref(), &mut controls).await;
        controls.send()?;
        if controls.should_quit {
            return Ok(0);
        }
        if screen.draw(|frame| draw(notes.as_ref(), &controls, frame)).is_err() {
            return Ok(HANGUP_EXIT_CODE);
        }

        // Wait for a signal, a key or the next poll. Only a signal reaches the code below, and the
        // key that suspends the program is handled like the signal that does.
        let should_suspend = std::mem::take(&mut controls.should_suspend);
        let signal = tokio::select! {
            () = std::future::ready(()), if should_suspend => Caught::Stop,
            signal = signals.next() => signal,
            is_open = source.wait_for_keys() => {
                if !is_open {
                    return Ok(HANGUP_EXIT_CODE);
                }
                continue;
            }
            () = tokio::time::sleep(POLL_INTERVAL) => continue,
        };
        match signal {
            Caught::End(number) => return Ok(SIGNAL_EXIT_BASE + number),
            // Give the terminal back to the shell, and suspend until the program is continued.
            Caught::Stop if can_be_continued() => {
                restore();
                signals.stop_the_group().await.map_err(terminal_error)?;
            }
            Caught::Stop | Caught::Continue => {}
        }

        // The program may have been stopped, so set up the terminal again and redraw all of it.
        set_up_terminal(CAPTURE_MOUSE).map_err(terminal_error)?;
        screen.swap_buffers();
    }
}

/// Where the commands for the talk come from.
enum InputSource {
    /// A terminal, with the events that have been read but not yet handled.
    Keyboard { input: Box<Input>, events: Vec<TimedEvent> },
    /// A pipe or a file, with one command per line.
    Lines(mpsc::Receiver<String>),
}

impl InputSource {
    fn open(keymap: &Keymap) -> io::Result<InputSource> {
        if io::stdin().is_terminal() {
            let input = Box::new(Input::open(keymap)?);
            return Ok(InputSource::Keyboard { input, events: Vec::new() });
        }
        let lines = read_lines_in_background();
        // No keys are read, so leave raw mode. Ctrl-c then still sends a signal.
        crossterm::terminal::disable_raw_mode()?;
        Ok(InputSource::Lines(lines))
    }

    /// Passes the input that has arrived so far to `controls`.
    async fn deliver(&mut self, notes: Option<&Notes>, controls: &mut Controls) {
        match self {
            InputSource::Keyboard { input, events } => {
                for item in paste_detection::detect_pastes(input, events).await {
                    controls.handle_input(notes, item);
                }
            }
            InputSource::Lines(lines) => {
                for line in lines.try_iter() {
                    controls.queue(line);
                }
            }
        }
    }

    /// Waits for keys, and returns `false` if the terminal was closed instead. Waits forever if
    /// there is no keyboard.
    async fn wait_for_keys(&mut self) -> bool {
        match self {
            InputSource::Keyboard { input, events } => input.next_timed(events).await > 0,
            InputSource::Lines(_) => std::future::pending().await,
        }
    }
}

/// Reads the lines of standard input on a background thread.
fn read_lines_in_background() -> mpsc::Receiver<String> {
    let (sender, receiver) = mpsc::channel();
    thread::spawn(move || {
        for line in io::stdin().lock().lines().map_while(io::Result::ok) {
            let _ = sender.send(line);
        }
    });
    receiver
}

/// Draws the notes above a footer with key hints or the vote counts being typed. If the notes do
/// not fit, uses the full width, then drops blank lines, then truncates.
fn draw(notes: Option<&Notes>, controls: &Controls, frame: &mut Frame<'_>) {
    let area = frame.area();
    let width = usize::from(area.width);
    let footer: Vec<String> =
        controls.footer(notes).iter().flat_map(|text| wrapped(text, width)).collect();
    let notes_height = usize::from(area.height).saturating_sub(footer.len());

    let lay_out = |width| notes.map_or_else(|| wrapped(NO_TALK, width), |notes| notes.rows(width));
    let mut rows = lay_out(width.min(WIDTH.into()));
    if rows.len() > notes_height {
        rows = lay_out(width);
    }
    if rows.len() > notes_height {
        rows.retain(|row| !row.is_empty());
    }
    if rows.len() > notes_height {
        rows.truncate(notes_height.saturating_sub(1));
        rows.push("Enlarge the window to see the rest.".to_owned());
    }
    rows.resize(notes_height, String::new());

    for (y, row) in (0..area.height).zip(rows.iter().chain(&footer)) {
        frame.buffer_mut().set_stringn(0, y, row, width, Style::new());
    }
}
