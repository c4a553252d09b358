//! A line on standard error that shows that a long command is still working, and how far it has
//! come.
//!
//! A background thread draws the line, so every command has one without reporting anything itself.
//! A command that knows more describes its current task with [`set_task`]. A log cannot show the
//! line, because it cannot erase it. So if standard error is not a terminal, [`note_if_slow`]
//! writes the same text now and then as an ordinary line, called a *note*.
//!
//! Both look like `[3 s] Checking; 1 run done, 2,000 queued`.

use std::io::{self, IsTerminal, Write};
use std::sync::{Mutex, MutexGuard, Once, PoisonError};
use std::thread;
use std::time::{Duration, Instant};

use faultlab_analysis::experiments::harness::trials::{JobCounts, job_counts};
use faultlab_support::english;

use super::control_characters::single_line;

/// How long a command must run before the progress line appears.
const DELAY: Duration = Duration::from_secs(1);
const REDRAW_INTERVAL: Duration = Duration::from_millis(200);
/// How long a piece of work must run before a log gets a note, unless `NOTE_VARIABLE` is set.
const NOTE_DELAY: Duration = Duration::from_secs(10);
/// The environment variable that overrides `NOTE_DELAY`, in seconds.
const NOTE_VARIABLE: &str = "FAULTLAB_NOTE_SECONDS";
/// Moves the cursor to the start of the line and erases the line.
const ERASE: &str = "\r\x1b[K";
/// Escape sequences that turn line wrapping off and on, so that a long progress line stays on one
/// row and can be erased.
const NO_WRAP: &str = "\x1b[?7l";
const WRAP: &str = "\x1b[?7h";

/// The state that the command shares with the background threads.
struct Line {
    task: String,
    /// Whether the progress line is on the screen, and so must be erased before other output.
    is_shown: bool,
    is_stopped: bool,
    note_timer: Option<NoteTimer>,
}

/// The timer of the work that [`note_if_slow`] was last called for.
struct NoteTimer {
    began: Instant,
    /// The time since `began` at which the next note is due.
    due: Duration,
}

static LINE: Mutex<Line> =
    Mutex::new(Line { task: String::new(), is_shown: false, is_stopped: false, note_timer: None });

fn lock_line() -> MutexGuard<'static, Line> {
    LINE.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Line {
    fn draw(&mut self, elapsed: Duration) {
        let status = status(&self.task, job_counts());
        write(&format!("{ERASE}{NO_WRAP}[{} s] {status}{WRAP}", elapsed.as_secs()));
        self.is_shown = true;
    }

    /// Writes the task as an ordinary line if that is due. Each note doubles the wait for the next.
    fn note_if_due(&mut self) {
        let Some(timer) = &mut self.note_timer else { return };
        let elapsed = timer.began.elapsed();
        if elapsed >= timer.due {
            timer.due = elapsed * 2;
            write(&format!("[{} s] {}\n", elapsed.as_secs(), status(&self.task, job_counts())));
        }
    }

    fn erase(&mut self) {
        if self.is_shown {
            self.is_shown = false;
            write(ERASE);
        }
    }
}

/// Describes the current task and the numbers of parallel runs.
fn status(task: &str, JobCounts { done, queued }: JobCounts) -> String {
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
    thread::spawn(move || redraw_until_stopped(began));
}

fn redraw_until_stopped(began: Instant) {
    thread::sleep(DELAY);
    loop {
        let mut line = lock_line();
        if line.is_stopped {
            return;
        }
        line.draw(began.elapsed());
        drop(line);
        thread::sleep(REDRAW_INTERVAL);
    }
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
    lock_line().note_timer = Some(NoteTimer { began: Instant::now(), due });
    THREAD.call_once(|| {
        thread::spawn(note_until_stopped);
    });
}

fn note_until_stopped() {
    while !lock_line().is_stopped {
        thread::sleep(REDRAW_INTERVAL);
        lock_line().note_if_due();
    }
}

/// Erases the progress line and stops redrawing it. Call this before exiting or starting the
/// terminal UI.
pub(crate) fn stop() {
    let mut line = lock_line();
    line.is_stopped = true;
    line.note_timer = None;
    line.erase();
}

/// Sets the task description shown in the progress line. An empty string clears it.
pub(crate) fn set_task(task: &str) {
    lock_line().task = task.replace(char::is_control, " ");
}

/// Hides the progress line while `print` writes other output.
pub(crate) fn while_hidden<T>(print: impl FnOnce() -> T) -> T {
    let mut line = lock_line();
    line.erase();
    // The lock is held until `print` returns, so the thread cannot redraw in between.
    print()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_status_counts_runs_only_if_there_are_any() {
        assert_eq!(status("Checking", JobCounts { done: 0, queued: 0 }), "Checking");
        assert_eq!(
            status("Checking", JobCounts { done: 1, queued: 2_000 }),
            "Checking; 1 run done, 2,000 queued"
        );
    }
}
