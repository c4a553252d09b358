//! The terminal event loop: terminal setup, timers, signals and frames.
//!
//! Each iteration processes all pending input, updates the state, and draws once if anything
//! changed. Frame ticks run only while there is ongoing work, so an idle program uses no CPU time.

mod backlog;
mod console;
mod rescue;
mod signal_thread;
#[cfg(feature = "terminal")]
pub(crate) mod signals;
// Public only for the benchmark of keys.
pub mod worker;

use std::io::{self, IsTerminal};
use std::panic;
use std::process::ExitCode;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use color_eyre::eyre::Result;
use console::{Arrival, Console, load_home_entries};
use crossterm::event::EnableBracketedPaste;
use crossterm::execute;
use crossterm::terminal::{
    Clear, ClearType, EnterAlternateScreen, disable_raw_mode, enable_raw_mode,
};
use signal_thread::SignalQueue;
use signals::Caught;
use tokio::time::{Interval, MissedTickBehavior, interval};

use super::app;
use super::input::command::Command;
use super::input::paste_detection::InputItem;
use super::input::{Code, Event, forced_exit};
use super::screen::startup_options::{StartScreen, StartupOptions};
use crate::tui::app::open::user_lessons;
use crate::tui::input::restore_terminal::{
    HANGUP_EXIT_CODE, IS_RAW_MODE, restore, set_mouse_capture,
};
use crate::tui::screen::State;
use crate::tui::talk::{navigate, votes};

/// Frame duration while there is ongoing work: 25 frames per second.
const FRAME_DURATION: Duration = Duration::from_millis(40);
/// Polling interval for changes to the user's own lesson files.
const LESSON_POLL: Duration = Duration::from_secs(1);
/// Polling interval for commands from a talk's speaker notes window.
const NOTES_POLL: Duration = Duration::from_millis(100);
/// The command to suggest if there is no terminal.
pub(crate) const WITHOUT_TERMINAL: &str = "`faultlab run SCENARIO.ron`";
/// Exit code for invalid input or a missing terminal.
const EXIT_BAD_INPUT: u8 = 2;
/// By the shell's convention, the exit code after a signal is this plus the signal's number.
const EXIT_SIGNAL_BASE: u8 = 128;

/// Runs the UI until the user quits. `prepare` may open a screen that `StartScreen` has no variant
/// for. If there is no terminal, the error message suggests the command `alternative`.
pub(crate) fn run_prepared(
    start: StartScreen,
    options: StartupOptions,
    alternative: &str,
    prepare: &(dyn Fn(&mut State) + Sync),
) -> Result<ExitCode> {
    if !io::stdin().is_terminal() || !io::stdout().is_terminal() {
        eprintln!("faultlab: the lab needs a terminal; without one, use {alternative}");
        return Ok(ExitCode::from(EXIT_BAD_INPUT));
    }

    install_logger();
    let mut state = State::new(StartScreen::Home, options);
    // Resuming a lesson can take seconds, so `open` defers the first screen until the event loop
    // can show progress. It runs once, but must be `FnMut`, so it takes `start` from an `Option`.
    let mut start = Some(start);
    let mut open = |state: &mut State| {
        state.open(start.take().unwrap_or(StartScreen::Home));
        prepare(state);
    };

    restore_terminal_on_panic();
    let guard = TerminalGuard;
    // The signal handlers are installed before the terminal is set up, so it is always restored.
    let outcome =
        signal_thread::run(async |signals| event_loop(&mut state, &mut open, signals).await)?;
    rescue::prepare(&state);
    forced_exit::run_last_write();
    drop(guard);

    match outcome {
        // If the terminal was closed, a write can fail before the hangup signal arrives. Exit as
        // for a hangup instead of reporting an I/O error.
        Err(_) if !io::stdout().is_terminal() => Ok(ExitCode::from(HANGUP_EXIT_CODE)),
        Err(error) => Err(error),
        Ok(code) => Ok(ExitCode::from(code)),
    }
}

/// Makes a panic restore the terminal before the current hook reports it.
fn restore_terminal_on_panic() {
    let previous_hook = panic::take_hook();
    panic::set_hook(Box::new(move |info| {
        restore();
        previous_hook(info);
    }));
}

/// Restores the terminal on drop.
pub(crate) struct TerminalGuard;

impl Drop for TerminalGuard {
    fn drop(&mut self) {
        restore();
    }
}

/// Sets up the terminal for the UI, and captures the mouse if `mouse` is set.
pub(crate) fn set_up_terminal(mouse: bool) -> io::Result<()> {
    // A forced exit holds this lock, so the terminal that it has restored stays that way.
    let _stdout = io::stdout().lock();
    IS_RAW_MODE.store(true, Ordering::Relaxed);
    // crossterm does nothing if it believes that raw mode is already on, but another program may
    // have changed the mode while this one was stopped. Disable raw mode first to force the change.
    let _ = disable_raw_mode();
    enable_raw_mode()?;
    execute!(io::stdout(), EnterAlternateScreen, Clear(ClearType::All))?;
    // Old Windows consoles refuse bracketed paste. `paste_detection` then recognizes a paste by how
    // fast its keys arrive.
    let _ = execute!(io::stdout(), EnableBracketedPaste);
    set_mouse_capture(&mut io::stdout(), mouse)
}

/// A logger that forwards only faultlab's own log targets to the log pane.
struct PaneLogger;

impl log::Log for PaneLogger {
    fn enabled(&self, metadata: &log::Metadata<'_>) -> bool {
        ["engine", "lesson", "program"].contains(&metadata.target())
    }

    fn log(&self, record: &log::Record<'_>) {
        if self.enabled(record.metadata()) {
            tui_logger::Drain::new().log(record);
        }
    }

    fn flush(&self) {}
}

fn install_logger() {
    tui_logger::set_default_level(log::LevelFilter::Info);
    // If a logger is already installed, for example in a test, keep it.
    if log::set_logger(&PaneLogger).is_ok() {
        log::set_max_level(log::LevelFilter::Info);
    }
}

/// Calls `open` to open the first screen, then runs the event loop until the user quits. Returns
/// the exit code.
async fn event_loop(
    state: &mut State,
    open: &mut worker::Work<'_>,
    signals: SignalQueue,
) -> Result<u8> {
    let mut console = Console::open(state, signals)?;
    console.run_cancelable(state, open);
    console.draw(state)?;

    let mut frames = skipping_interval(FRAME_DURATION);
    let mut lesson_polls = skipping_interval(LESSON_POLL);
    let mut notes_polls = skipping_interval(NOTES_POLL);
    let mut last_tick: Option<Instant> = None;
    log::info!(target: "program", "ready");
    loop {
        if let Some(code) = console.exit_code {
            return Ok(code);
        }
        let mut needs_redraw = false;
        tokio::select! {
            biased;
            arrival = console.next() => match arrival {
                None => return Ok(HANGUP_EXIT_CODE),
                Some(Arrival::Signal(Caught::Stop)) => state.suspend = true,
                Some(Arrival::Signal(caught)) => console.handle_signal(caught)?,
                Some(Arrival::Input) => needs_redraw = handle_input(state, &mut console).await,
            },
            _ = frames.tick(), if state.is_busy() => {
                let now = Instant::now();
                console.tick(state, last_tick.map_or(FRAME_DURATION, |then| now - then));
                last_tick = Some(now);
                needs_redraw = true;
            }
            _ = notes_polls.tick(), if state.is_presenting() => {
                needs_redraw = run_on_worker(state, &mut console, navigate::run_notes_command);
            }
            _ = lesson_polls.tick(), if has_user_lessons(state) => {
                needs_redraw = run_on_worker(state, &mut console, user_lessons::read);
            }
        }

        if let Some(code) = console.exit_code {
            return Ok(code);
        }
        if app::should_exit(state) {
            return Ok(0);
        }
        rescue::prepare(state);
        console.capture_mouse(app::captures_mouse(state))?;
        // Forget the last tick, so that the next one does not count the idle time as elapsed.
        if !state.is_busy() {
            last_tick = None;
        }
        if state.suspend {
            state.suspend = false;
            suspend(state, &mut console)?;
            needs_redraw = true;
        }

        needs_redraw |= load_home_entries(state);
        if needs_redraw || console.is_outdated() {
            console.draw(state)?;
        }
    }
}

fn has_user_lessons(state: &State) -> bool {
    let lesson_paths = &state.options.lesson_paths;
    !lesson_paths.is_empty()
}

/// Handles all the input that has arrived. Returns whether a redraw is needed.
async fn handle_input(state: &mut State, console: &mut Console) -> bool {
    console.split_input(&state.keymap).await;
    let mut needs_redraw = false;
    while let Some(item) = console.backlog.pop() {
        needs_redraw |= run_on_worker(state, console, |state| apply(state, &item));
        rescue::prepare(state);
        // The remaining keys may be slow, and must not delay an exit or a suspension.
        if state.suspend || console.exit_code.is_some() {
            break;
        }
    }
    needs_redraw
}

/// Runs `change` on the worker thread. Returns whether `change` or the console needs a redraw.
fn run_on_worker(
    state: &mut State,
    console: &mut Console,
    change: impl Fn(&mut State) -> bool + Sync,
) -> bool {
    let mut has_changed = false;
    let needs_redraw = console.run_cancelable(state, &mut |state| has_changed = change(state));
    has_changed || needs_redraw
}

/// Creates an interval timer that skips missed ticks.
fn skipping_interval(period: Duration) -> Interval {
    let mut ticks = interval(period);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Skip);
    ticks
}

/// Suspends the program, or says why that is not possible.
fn suspend(state: &mut State, console: &mut Console) -> io::Result<()> {
    if !signals::can_be_continued() {
        state.show_toast("cannot suspend: there is no shell with job control to resume the lab");
        return Ok(());
    }
    console.suspend()
}

/// Gives an item of input to the application. Returns whether a redraw is needed.
fn apply(state: &mut State, item: &InputItem) -> bool {
    match item {
        InputItem::Burst(text) => apply_burst(state, text),
        InputItem::Event(event) => app::input(state, event.clone()),
    }
}

/// Handles `text`, a burst of key presses that arrived too fast for a person to have typed them.
///
/// A burst is normally treated as a paste. The exception is a single line meant for a text field,
/// such as a script would send, which is replayed key by key. The line may start with the key that
/// opens the search palette, and may end with Enter.
fn apply_burst(state: &mut State, text: &str) -> bool {
    let has_enter = text.ends_with('\n');
    let line = text.trim_suffix('\n');
    if line.contains('\n') || app::is_too_small(state) {
        return app::input(state, Event::Paste(text.to_owned()));
    }

    // A talk (a slide presentation) gets the first chance to consume the line.
    let is_taken_by_talk = votes::paste(state, line);
    if !is_taken_by_talk {
        let typed = press_leading_palette_key(state, line);
        if !state.has_text_input() {
            return app::input(state, Event::Paste(text.to_owned()));
        }
        for c in typed.chars() {
            app::input(state, Code::Char(if c == '\t' { ' ' } else { c }));
        }
    }

    if has_enter {
        app::input(state, Code::Enter);
    }
    true
}

/// Opens the palette if `line` starts with its key and no text field is open. Returns the part of
/// the line that remains to be typed.
fn press_leading_palette_key<'a>(state: &mut State, line: &'a str) -> &'a str {
    if !state.has_text_input()
        && let Some(first) = line.chars().next()
        && state.keymap.lab_command(Code::Char(first)) == Some(Command::Palette)
    {
        app::input(state, Code::Char(first));
        return &line[first.len_utf8()..];
    }
    line
}
