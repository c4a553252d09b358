//! Restores the terminal from raw mode. The input thread also uses this module when it forces an
//! unresponsive program to exit.

use std::io;
use std::io::Write;
use std::sync::atomic::{AtomicBool, Ordering};

#[cfg(not(unix))]
use crossterm::event::EnableMouseCapture;
use crossterm::event::{DisableBracketedPaste, DisableMouseCapture};
#[cfg(unix)]
use crossterm::style::Print;
use crossterm::terminal::{LeaveAlternateScreen, disable_raw_mode};
use crossterm::{cursor, execute};

/// Exit code when the terminal hangs up, the same as for `SIGHUP`.
pub(crate) const HANGUP_EXIT_CODE: u8 = 128 + 1;

/// Whether the terminal is set up for the UI. It must be restored only once: leaving the alternate
/// screen a second time moves the cursor back over any output written since.
pub(crate) static IS_RAW_MODE: AtomicBool = AtomicBool::new(false);

static HAS_MOUSE: AtomicBool = AtomicBool::new(false);

/// Enables mouse reporting for clicks and drags only. crossterm's own command also reports every
/// movement, which is not needed. Modes 1000 and 1002 report clicks and drags, and 1015 and 1006
/// select the rxvt and SGR encodings.
#[cfg(unix)]
const ENABLE_MOUSE: Print<&str> = Print("\x1b[?1000h\x1b[?1002h\x1b[?1015h\x1b[?1006h");
#[cfg(not(unix))]
const ENABLE_MOUSE: EnableMouseCapture = EnableMouseCapture;

/// Captures the mouse, or releases it so that the terminal can select text.
pub(crate) fn set_mouse_capture(out: &mut impl Write, capture: bool) -> io::Result<()> {
    let was_captured = HAS_MOUSE.swap(capture, Ordering::Relaxed);
    if capture {
        execute!(out, ENABLE_MOUSE)
    } else if was_captured {
        execute!(out, DisableMouseCapture)
    } else {
        // On Windows, crossterm fails to release a mouse that it has never captured.
        Ok(())
    }
}

/// Restores the terminal if it was set up. Errors are ignored, since there is nowhere to report
/// them.
pub(crate) fn restore() {
    // A second thread must not return, and perhaps exit, while the first is halfway through.
    let mut stdout = io::stdout().lock();
    if IS_RAW_MODE.swap(false, Ordering::Relaxed) {
        reset_modes(&mut stdout);
        let _ = disable_raw_mode();
    }
}

/// Runs each step separately, because `execute!` stops at the first command that fails.
fn reset_modes(out: &mut impl Write) {
    let _ = set_mouse_capture(out, false);
    let _ = execute!(out, DisableBracketedPaste);
    let _ = execute!(out, LeaveAlternateScreen);
    let _ = execute!(out, cursor::Show);
}

// On Windows, crossterm calls the console instead of writing.
#[cfg(all(test, unix))]
mod tests {
    use super::*;

    /// A terminal that refuses one escape sequence.
    struct Refusing(&'static str, String);

    impl Write for Refusing {
        fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
            let text = String::from_utf8_lossy(bytes);
            if text.contains(self.0) {
                return Err(io::ErrorKind::Unsupported.into());
            }
            self.1 += &text;
            Ok(bytes.len())
        }

        fn flush(&mut self) -> io::Result<()> {
            Ok(())
        }
    }

    #[test]
    fn only_a_captured_mouse_is_released_and_a_failed_step_stops_no_other() {
        let steps = ["?1000l", "?2004l", "?1049l", "?25h"];
        assert!(set_mouse_capture(&mut Refusing(steps[0], String::new()), false).is_ok());
        for refused in steps {
            let mut terminal = Refusing(refused, String::new());
            set_mouse_capture(&mut terminal, true).expect("only another sequence is refused");
            reset_modes(&mut terminal);
            let missing: Vec<_> =
                steps.into_iter().filter(|step| !terminal.1.contains(step)).collect();
            assert_eq!(missing, [refused]);
        }
    }
}
