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
pub fn run(args: &Args) -> Result<ExitCode> {
    if args.once || !io::stdout().is_terminal() {
        let notes = Notes::read(None)?.ok_or_else(|| CliError::from(NO_TALK.to_owned()))?;
        let columns = crossterm::terminal::size().map_or(WIDTH, |(columns, _)| columns);
        print(notes.rows(columns.clamp(20, WIDTH).into()).join("\n") + "\n")?;
        return Ok(ExitCode::SUCCESS);
    }
    let mut keymap = Keymap::default();
    if let Some((file, text)) =
        launch_tui::options(Vec::new(), launch_tui::DisplayOptions::default()).keys
    {
        // Load the user's key bindings. Ignore errors, since the talk's own window reports them.
        keymap.take(&file, &text);
    }
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    let _restores_terminal = TerminalGuard;
    runtime
        .map_err(terminal_error)?
        .block_on(follow_talk(Controls::new(keymap)))
        .map(ExitCode::from)
}

fn terminal_error(error: io::Error) -> CliError {
    CliError::Terminal(error.into())
}

/// Runs the event loop that keeps the notes in sync with the talk. Returns the exit code when the
/// user quits.
async fn follow_talk(mut controls: Controls) -> Result<u8> {
    let mut signals = Signals::listen().map_err(terminal_error)?;
    set_up_terminal(false).map_err(terminal_error)?;
    // Wrap ratatui's `Terminal` in `ManuallyDrop`, because dropping it panics if the window has
    // been closed.
    let screen = Terminal::new(CrosstermBackend::new(io::stdout()));
    let mut screen = ManuallyDrop::new(screen.map_err(terminal_error)?);
    let has_keys = io::stdin().is_terminal();
    let mut input =
        has_keys.then(|| Input::open(controls.keymap())).transpose().map_err(terminal_error)?;
    let lines = (!has_keys).then(piped_lines);
    if !has_keys {
        // Standard input is not a terminal, so no keys are read. Leave raw mode so that Ctrl-c
        // still sends a signal.
        crossterm::terminal::disable_raw_mode().map_err(terminal_error)?;
    }
    let (mut notes, mut events) = (None, Vec::new());
    loop {
        notes = Notes::read(notes)?;
        if let Some(input) = &mut input {
            for arrival in paste_detection::detect_pastes(input, &mut events).await {
                controls.input(notes.as_ref(), arrival);
            }
        }
        lines.iter().flat_map(mpsc::Receiver::try_iter).for_each(|line| controls.queue(line));
        controls.send()?;
        if controls.quit {
            return Ok(0);
        }
        if screen.draw(|frame| draw(notes.as_ref(), &controls, frame)).is_err() {
            return Ok(HANGUP_EXIT_CODE);
        }
        let caught = tokio::select! {
            () = std::future::ready(()), if std::mem::take(&mut controls.suspend) => Caught::Stop,
            caught = signals.next() => caught,
            count = wait_for_keys(input.as_mut(), &mut events) => {
                if count == 0 {
                    return Ok(HANGUP_EXIT_CODE);
                }
                continue;
            }
            () = tokio::time::sleep(POLL_INTERVAL) => continue,
        };
        match caught {
            Caught::End(signal) => return Ok(128 + signal),
            Caught::Stop if can_be_continued() => {
                restore();
                signals.stop_the_group().await.map_err(terminal_error)?;
            }
            Caught::Stop | Caught::Continue => {}
        }
        set_up_terminal(false).map_err(terminal_error)?;
        screen.swap_buffers();
    }
}

/// Waits for keys, and returns how many events arrived. Waits forever if there is no keyboard.
async fn wait_for_keys(input: Option<&mut Input>, events: &mut Vec<TimedEvent>) -> usize {
    match input {
        Some(input) => input.next_timed(events).await,
        None => std::future::pending().await,
    }
}

/// Reads one command per line from standard input on a background thread.
fn piped_lines() -> mpsc::Receiver<String> {
    let (sender, lines) = mpsc::channel();
    thread::spawn(move || {
        let lines = io::stdin().lock().lines().map_while(io::Result::ok);
        lines.for_each(|line| drop(sender.send(line)));
    });
    lines
}

/// Draws the notes above a footer with key hints or the vote counts being typed. If the notes do
/// not fit, uses the full width, then drops blank lines, then truncates.
fn draw(notes: Option<&Notes>, controls: &Controls, frame: &mut Frame<'_>) {
    let area = frame.area();
    let width = usize::from(area.width);
    let footer = controls.footer(notes);
    let footer: Vec<String> = footer.iter().flat_map(|text| wrapped(text, width)).collect();
    let room = usize::from(area.height).saturating_sub(footer.len());
    let page = |width| notes.map_or_else(|| wrapped(NO_TALK, width), |notes| notes.rows(width));
    let mut rows = page(width.min(WIDTH.into()));
    if rows.len() > room {
        rows = page(width);
    }
    if rows.len() > room {
        rows.retain(|row| !row.is_empty());
    }
    if rows.len() > room {
        rows.truncate(room.saturating_sub(1));
        rows.push("Enlarge the window to see the rest.".to_owned());
    }
    rows.resize(room, String::new());
    for (y, row) in (0..area.height).zip(rows.iter().chain(&footer)) {
        frame.buffer_mut().set_stringn(0, y, row, width, Style::new());
    }
}
