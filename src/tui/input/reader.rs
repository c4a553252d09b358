//! The thread that reads the terminal, using crossterm.
//!
//! The thread never waits for the UI. So it still sees Ctrl-c or a hang-up if the UI hangs, and
//! then ends the process itself.

use std::io::IsTerminal;
use std::sync::mpsc::RecvTimeoutError;
use std::time::{Duration, Instant};
use std::{io, thread};

use crossterm::event;
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};

use super::forced_exit::{EXIT_TIMEOUT, exit_now};
use super::keymap::Keymap;
use super::restore_terminal::HANGUP_EXIT_CODE;
use super::{Code, Event, Key, Modifiers};

/// How often the idle thread checks for a hang-up, and whether its `Input` was dropped. A key wakes
/// it at once. crossterm sleeps for whole milliseconds and busy-waits for the rest, so this is just
/// over a whole number of them.
const CHECK_INTERVAL: Duration = Duration::from_micros(100_100);

/// An event and the time at which the reader thread read it. That thread keeps reading while the UI
/// is busy, so the time tells typed keys from pasted ones however late they are handled.
pub(crate) type TimedEvent = (Instant, Event);

/// A stream of terminal events. Dropping it stops the reader thread.
#[derive(Debug)]
pub(crate) struct Input {
    events: UnboundedReceiver<TimedEvent>,
    /// Dropping this tells the reader thread that it need not force an exit.
    _keep_alive: std::sync::mpsc::Sender<()>,
}

impl Input {
    /// Starts the reader thread. Standard input must be a terminal.
    ///
    /// # Errors
    /// Fails if the terminal cannot be read, or the thread cannot be created.
    pub(crate) fn open(keymap: &Keymap) -> io::Result<Input> {
        // crossterm listens for resizes from its first poll, which must precede the first frame.
        event::poll(Duration::ZERO)?;
        let (sender, events) = unbounded_channel();
        let (keep_alive, dropped) = std::sync::mpsc::channel();
        let keymap = keymap.clone();
        thread::Builder::new().name("input".to_owned()).spawn(move || {
            let exit_code = if listen(&keymap, &sender).is_ok() { 0 } else { HANGUP_EXIT_CODE };
            drop(sender);
            if dropped.recv_timeout(EXIT_TIMEOUT) == Err(RecvTimeoutError::Timeout) {
                exit_now(exit_code);
            }
        })?;
        Ok(Input { events, _keep_alive: keep_alive })
    }

    /// Waits for events, and appends them. Returns their number, or 0 if the terminal has closed.
    pub(crate) async fn next_timed(&mut self, events: &mut Vec<TimedEvent>) -> usize {
        self.events.recv_many(events, usize::MAX).await
    }

    /// Appends the events that have been read, without waiting for any.
    pub(crate) fn take_ready(&mut self, events: &mut Vec<TimedEvent>) {
        while let Ok(event) = self.events.try_recv() {
            events.push(event);
        }
    }
}

/// Reads until Ctrl-c is pressed or the `Input` is dropped. Fails if the terminal closes.
fn listen(keymap: &Keymap, sender: &UnboundedSender<TimedEvent>) -> io::Result<()> {
    let send = |event: Event| {
        let _ = sender.send((Instant::now(), event));
    };
    while !sender.is_closed() {
        if !event::poll(CHECK_INTERVAL)? {
            // crossterm reports the end of input as a timeout, and `SIGHUP` may never arrive.
            if !io::stdin().is_terminal() {
                return Err(io::ErrorKind::UnexpectedEof.into());
            }
            continue;
        }
        match Event::from(&event::read()?) {
            Event::Key(mut key) => {
                if is_escape_then_key(key, keymap) {
                    send(Code::Esc.into());
                    key.modifiers.alt = false;
                }
                send(key.into());
                if key.code == Code::Char('c') && key.modifiers.control {
                    break;
                }
            }
            // Windows reports the release of each pasted key, which must not interrupt the paste.
            Event::Other => {}
            event => send(event),
        }
    }
    Ok(())
}

/// Returns whether an Alt combination should count as Esc followed by the key.
///
/// A Unix terminal sends the same bytes for both, and crossterm always reports Alt. That is kept
/// only if the combination does something. Windows reports the keys that were really pressed.
fn is_escape_then_key(key: Key, keymap: &Keymap) -> bool {
    // Other keys, such as the arrows, have their modifiers inside their escape sequence.
    let is_ambiguous = cfg!(unix)
        && key.modifiers.alt
        && matches!(key.code, Code::Char(_) | Code::Enter | Code::Tab | Code::Backspace);
    // Text fields move and delete by word with these. The macOS Terminal sends Alt-b and Alt-f for
    // Option with the left and right arrows.
    let edits_text = key.modifiers == Modifiers::ALT
        && matches!(key.code, Code::Backspace | Code::Char('b' | 'f'));
    is_ambiguous && !edits_text && !keymap.is_bound(key)
}
