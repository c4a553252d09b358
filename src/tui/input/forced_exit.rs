//! Ends the process while other threads are still at work.
//!
//! Much work cannot be interrupted, and Ctrl-c or a signal must not wait for it. Only a write to a
//! data file is worth waiting for. Such writes are atomic, but one that is cut short would lose the
//! update and leave a temporary file behind.

use std::io::Write;
use std::sync::{Condvar, Mutex, MutexGuard, OnceLock, PoisonError};
use std::time::Duration;
use std::{io, process};

use super::restore_terminal::restore;

/// Time allowed for a clean exit after Ctrl-c, a hang-up or a terminating signal.
pub(crate) const EXIT_TIMEOUT: Duration = Duration::from_millis(500);
/// The longest wait for a write. Another instance could hold the file lock for ever.
const WRITE_TIMEOUT: Duration = Duration::from_secs(5);

/// The number of `WriteGuard`s.
static WRITES: Mutex<usize> = Mutex::new(0);
static WRITE_ENDED: Condvar = Condvar::new();
static BEFORE_EXIT: OnceLock<fn()> = OnceLock::new();
static LAST_WRITE: Mutex<Option<LastWrite>> = Mutex::new(None);

/// Saves work that the exit would lose, and returns what to tell the user.
type LastWrite = Box<dyn FnOnce() -> String + Send>;

/// Delays a forced exit until it is dropped. Guards may be nested.
pub(crate) struct WriteGuard(());

impl WriteGuard {
    pub(crate) fn new() -> WriteGuard {
        *lock_writes() += 1;
        WriteGuard(())
    }
}

impl Drop for WriteGuard {
    fn drop(&mut self) {
        *lock_writes() -= 1;
        WRITE_ENDED.notify_all();
    }
}

fn lock_writes() -> MutexGuard<'static, usize> {
    WRITES.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Waits for the writes in progress. No other write begins until the result is dropped.
pub(crate) fn finish_writes() -> MutexGuard<'static, usize> {
    let waited = WRITE_ENDED.wait_timeout_while(lock_writes(), WRITE_TIMEOUT, |count| *count > 0);
    let (writes, _) = waited.unwrap_or_else(PoisonError::into_inner);
    writes
}

/// Makes a forced exit call `report` once the terminal is restored.
pub(crate) fn before_exit(report: fn()) {
    let _ = BEFORE_EXIT.set(report);
}

/// Sets what has to be saved if the program ends now.
pub(crate) fn set_last_write(write: Option<LastWrite>) {
    *LAST_WRITE.lock().unwrap_or_else(PoisonError::into_inner) = write;
}

/// Carries out the last write, if there is one. Then restores the terminal to report on it.
pub(crate) fn run_last_write() {
    // Keep the lock, so that no other thread ends the process before the write.
    let mut pending = LAST_WRITE.lock().unwrap_or_else(PoisonError::into_inner);
    let Some(write) = pending.take() else { return };
    let message = write();
    restore();
    // After a hang-up this fails, and `eprintln!` would panic.
    let _ = writeln!(io::stderr(), "{message}");
}

/// Waits for the writes in progress, restores the terminal, and exits with `code`.
pub(crate) fn exit_now(code: u8) -> ! {
    run_last_write();
    // Wait first. A restored screen invites a shell command, which the input thread would swallow.
    let _writes = finish_writes();
    // Lock stdout so that no frame is drawn after the terminal is restored.
    let _stdout = io::stdout().lock();
    restore();
    if let Some(report) = BEFORE_EXIT.get() {
        report();
    }
    process::exit(i32::from(code))
}
