//! A line on standard error that shows that a long command is still working, and how far it has
//! come.
//!
//! A background thread draws the line, so every command has one without reporting anything itself.
//! A command that knows more describes its current task with [`set_task`]. A log cannot show the
//! line, so [`note_if_slow`] writes the task there now and then.

use std::io::{self, IsTerminal, Write};
use std::sync::{Mutex, MutexGuard, Once, PoisonError};
use std::thread;
use std::time::{Duration, Instant};

use super::control_characters::single_line;
use crate::english;
use crate::experiments::harness::trials::job_counts;

/// How long a command must run before the progress line appears.
const DELAY: Duration = Duration::from_secs(1);
const REDRAW_INTERVAL: Duration = Duration::from_millis(200);
/// How long a piece of work must run before a log gets a note, unless `NOTE_VARIABLE` is set.
const NOTE_DELAY: Duration = Duration::from_secs(10);
const NOTE_VARIABLE: &str = "FAULTLAB_NOTE_SECONDS";
/// Moves the cursor to the start of the line and erases the line.
const ERASE: &str = "\r\x1b[K";
/// Escape sequences that turn line wrapping off and on, so that a long progress line stays on one
/// row and can be erased.
const NO_WRAP: &str = "\x1b[?7l";
const WRAP: &str = "\x1b[?7h";

struct Line {
    task: String,
    is_shown: bool,
    is_stopped: bool,
    watch: Option<Watch>,
}

/// The timer of the work that [`note_if_slow`] was last called for.
struct Watch {
    began: Instant,
    /// The time since `began` at which the next note is due.
    due: Duration,
}

static LINE: Mutex<Line> =
    Mutex::new(Line { task: String::new(), is_shown: false, is_stopped: false, watch: None });

fn line() -> MutexGuard<'static, Line> {
    LINE.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Line {
    fn draw(&mut self, elapsed: Duration) {
        let status = status(&self.task, job_counts());
        write(&format!("{ERASE}{NO_WRAP}[{} s] {status}{WRAP}", elapsed.as_secs()));
        self.is_shown = true;
    }

    /// Writes the task as an ordinary line if that is due. Each note doubles the wait for the next.
    fn note(&mut self) {
        let Some(watch) = &mut self.watch else { return };
        let elapsed = watch.began.elapsed();
        if elapsed >= watch.due {
            watch.due = elapsed * 2;
            write(&format!("[{} s] {}\n", elapsed.as_secs(), status(&self.task, job_counts())));
        }
    }

    fn erase(&mut self) {
        if std::mem::take(&mut self.is_shown) {
            write(ERASE);
        }
    }
}

/// Describes the current task and the numbers of parallel runs.
fn status(task: &str, (done, queued): (u64, u64)) -> String {
    let runs =
        format!("{} done, {} queued", english::count(done, "run"), english::thousands(queued));
    single_line(&match (task, done + queued) {
        ("", 0) => "Working".to_owned(),
        ("", _) => runs,
        (task, 0) => task.to_owned(),
        (task, _) => format!("{task}; {runs}"),
    })
}

fn write(text: &str) {
    // A failure to show progress is not worth reporting.
    let _ = io::stderr().write_all(text.as_bytes());
}

/// Returns whether standard error is a terminal that can erase a line.
fn can_erase() -> bool {
    if !io::stderr().is_terminal() {
        return false;
    }
    // The old Windows console prints escape sequences as text until this call enables them.
    #[cfg(windows)]
    if !crossterm::ansi_support::supports_ansi() {
        return false;
    }
    std::env::var_os("TERM").is_none_or(|name| name != "dumb")
}

/// Starts a thread that draws the progress line, if standard error can show it.
pub(crate) fn start() {
    if !can_erase() {
        return;
    }
    let began = Instant::now();
    thread::spawn(move || {
        thread::sleep(DELAY);
        while let mut line = line()
            && !line.is_stopped
        {
            line.draw(began.elapsed());
            drop(line);
            thread::sleep(REDRAW_INTERVAL);
        }
    });
}

/// Starts to time a piece of work. If it is slow and standard error cannot show the progress line,
/// the current task is written there instead.
pub(crate) fn note_if_slow() {
    static THREAD: Once = Once::new();
    if can_erase() {
        return;
    }
    let seconds = std::env::var(NOTE_VARIABLE).ok().and_then(|text| text.parse().ok());
    let due = seconds.map_or(NOTE_DELAY, Duration::from_secs);
    line().watch = Some(Watch { began: Instant::now(), due });
    THREAD.call_once(|| {
        thread::spawn(|| {
            while !line().is_stopped {
                thread::sleep(REDRAW_INTERVAL);
                line().note();
            }
        });
    });
}

/// Erases the progress line and stops redrawing it. Call this before exiting or starting the
/// terminal UI.
pub(crate) fn stop() {
    let mut line = line();
    line.is_stopped = true;
    line.watch = None;
    line.erase();
}

/// Sets the task description shown in the progress line. An empty string clears it.
pub(crate) fn set_task(task: &str) {
    line().task = task.replace(char::is_control, " ");
}

/// Hides the progress line while `print` writes other output.
pub(crate) fn while_hidden<T>(print: impl FnOnce() -> T) -> T {
    let mut line = line();
    line.erase();
    print()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_status_counts_runs_only_if_there_are_any() {
        assert_eq!(status("Checking", (0, 0)), "Checking");
        assert_eq!(status("Checking", (1, 2_000)), "Checking; 1 run done, 2,000 queued");
    }
}
