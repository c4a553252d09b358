//! Restores the terminal from raw mode. The input thread also uses this module when it forces an
//! unresponsive program to exit.

use std::io;
use std::io::Write;
use std::sync::atomic::{AtomicBool, Ordering};

use crossterm::event::{DisableBracketedPaste, DisableMouseCapture};
use crossterm::terminal::{LeaveAlternateScreen, disable_raw_mode};
use crossterm::{cursor, execute};

/// Exit code when the terminal hangs up, the same as for `SIGHUP`.
pub(crate) const HANGUP_EXIT_CODE: u8 = 128 + 1;

/// Whether the terminal is set up for the UI. It must be restored only once: leaving the alternate
/// screen a second time moves the cursor back over any output written since.
pub(crate) static IS_RAW_MODE: AtomicBool = AtomicBool::new(false);

/// Restores the terminal if it was set up. Errors are ignored, since there is nowhere to report
/// them.
pub(crate) fn restore() {
    if !IS_RAW_MODE.swap(false, Ordering::Relaxed) {
        return;
    }
    let mut out = io::stdout();
    let (mouse, paste) = (DisableMouseCapture, DisableBracketedPaste);
    let _ = execute!(out, mouse, paste, LeaveAlternateScreen, cursor::Show);
    let _ = out.flush();
    let _ = disable_raw_mode();
}
