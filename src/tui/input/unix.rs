//! The thread that reads the terminal, on Unix.
//!
//! The thread waits for bytes, parses them, and sends the events to the UI through a bounded queue.
//! It never blocks on that queue, so it still sees Ctrl-c if the UI hangs, and then ends the
//! process itself.

use std::os::fd::{AsFd, BorrowedFd};
use std::os::unix::net::UnixStream;
use std::pin::pin;
use std::task::{Context, Waker};
use std::time::{Duration, Instant};
use std::{io, thread};

use crossterm::event::{Event, KeyCode, KeyModifiers};
use nix::errno::Errno;
use nix::sys::select::{FdSet, select};
use nix::sys::time::{TimeVal, TimeValLike};
use tokio::signal::unix::{Signal, SignalKind, signal};
use tokio::sync::mpsc;
use tokio::task::coop::unconstrained;

use super::forced_exit::{EXIT_TIMEOUT, exit_now};
use super::keymap::Keymap;
use super::parser::Parser;
use super::{EVENTS_MAX, TimedEvent};
use crate::tui::input::restore_terminal::HANGUP_EXIT_CODE;

/// The longest pause allowed within an escape sequence. A terminal sends a sequence at once,
/// whereas typing is slower.
const PAUSE_MAX: Duration = Duration::from_millis(50);
/// Capacity of the queue from the reader thread, in batches. The events of one read form one batch,
/// so that a paste is not split.
const BATCHES_MAX: usize = 512;

/// A stream of terminal events. Dropping it stops the reader thread.
#[derive(Debug)]
pub struct Input {
    events: mpsc::Receiver<Vec<TimedEvent>>,
    resized: Signal,
    /// One end of a socket pair. Dropping it makes the other end readable, which wakes the reader
    /// thread.
    _keep_alive: UnixStream,
}

impl Input {
    /// Starts the reader thread.
    ///
    /// # Errors
    /// Fails if the thread, its socket pair or the resize signal handler cannot be created.
    pub(crate) fn open(keymap: &Keymap) -> io::Result<Input> {
        let resized = signal(SignalKind::window_change())?;
        let (keep_alive, drop_signal) = UnixStream::pair()?;
        let (sender, events) = mpsc::channel(BATCHES_MAX);
        let parser = Parser::new(keymap.clone());
        thread::Builder::new().name("input".to_owned()).spawn(move || {
            let reason = listen(parser, &sender, &drop_signal);
            drop(sender);
            force_exit_if_stuck(&reason, &drop_signal);
        })?;
        Ok(Input { events, resized, _keep_alive: keep_alive })
    }

    /// Appends the events that have been read, without waiting for any.
    pub(crate) fn take_ready(&mut self, events: &mut Vec<TimedEvent>) {
        while let Ok(batch) = self.events.try_recv() {
            events.extend(batch);
        }
        // The caller does not yield to tokio, whose budget for the task might hide the signal.
        let resized = pin!(unconstrained(self.resized.recv()));
        if resized.poll(&mut Context::from_waker(Waker::noop())).is_ready() {
            events.push(resize_event());
        }
    }

    /// Waits for events, and adds each to `events` with the time at which it was read.
    pub(crate) async fn next_timed(&mut self, events: &mut Vec<TimedEvent>) -> usize {
        let mut batches = Vec::new();
        tokio::select! {
            biased;
            _ = self.events.recv_many(&mut batches, BATCHES_MAX) => {
                let before = events.len();
                events.extend(batches.into_iter().flatten());
                events.len() - before
            }
            _ = self.resized.recv() => {
                events.push(resize_event());
                1
            }
        }
    }
}

fn resize_event() -> TimedEvent {
    // Report a resize even if the new size cannot be read, because the next frame queries the size
    // again.
    let (width, height) = crossterm::terminal::size().unwrap_or_default();
    (Instant::now(), Event::Resize(width, height))
}

/// Why the thread that reads the terminal stopped.
enum StopReason {
    /// The UI dropped its `Input`, so nothing receives the events any more.
    InputDropped,
    /// The terminal closed or failed, or the user pressed Ctrl-c. The program should exit with this
    /// code.
    Exit(u8),
}

/// Reads until Ctrl-c is pressed, the terminal closes or the `Input` is dropped.
fn listen(
    mut parser: Parser,
    sender: &mpsc::Sender<Vec<TimedEvent>>,
    drop_signal: &UnixStream,
) -> StopReason {
    let terminal = io::stdin();
    let mut bytes = [0; EVENTS_MAX];
    let mut events = Vec::new();
    loop {
        // Time out only if the parser holds bytes that may be an incomplete sequence.
        let pause = parser.waits().then_some(PAUSE_MAX);
        let readable = wait_readable([terminal.as_fd(), drop_signal.as_fd()], pause);
        let Ok([has_input, is_dropped]) = readable else {
            return StopReason::Exit(HANGUP_EXIT_CODE);
        };
        if is_dropped {
            return StopReason::InputDropped;
        }

        if has_input {
            match nix::unistd::read(&terminal, &mut bytes) {
                Err(Errno::EINTR | Errno::EAGAIN) => {}
                Ok(0) | Err(_) => return StopReason::Exit(HANGUP_EXIT_CODE),
                Ok(count) => parser.read(&bytes[..count], &mut events),
            }
        } else {
            parser.silence(&mut events);
        }

        if let Some(interrupt) = events.iter().position(is_interrupt) {
            events.truncate(interrupt + 1);
            let _ = sender.try_send(drain_timed(&mut events));
            return StopReason::Exit(0);
        }
        // Drop these events if the queue to the UI is nearly full. Its last slot is reserved so
        // that Ctrl-c always gets through.
        let batch = drain_timed(&mut events);
        if !batch.is_empty() && sender.capacity() > 1 {
            let _ = sender.try_send(batch);
        }
    }
}

/// Empties `events`, and pairs each with the current time.
fn drain_timed(events: &mut Vec<Event>) -> Vec<TimedEvent> {
    let now = Instant::now();
    events.drain(..).map(|event| (now, event)).collect()
}

/// Waits until a file is readable or `pause` has elapsed. Waits indefinitely if `pause` is `None`.
/// Returns whether each file is readable.
///
/// Uses `select`, because `poll` does not support terminals on macOS.
fn wait_readable(files: [BorrowedFd<'_>; 2], pause: Option<Duration>) -> io::Result<[bool; 2]> {
    loop {
        let mut readable = FdSet::new();
        for file in files {
            readable.insert(file);
        }
        let mut timeout = pause.map(|pause| TimeVal::microseconds(pause.as_micros() as i64));
        match select(None, &mut readable, None, None, &mut timeout) {
            Ok(_) => return Ok(files.map(|file| readable.contains(file))),
            Err(Errno::EINTR) => {}
            Err(error) => return Err(error.into()),
        }
    }
}

fn is_interrupt(event: &Event) -> bool {
    let Event::Key(key) = event else { return false };
    key.code == KeyCode::Char('c') && key.modifiers.contains(KeyModifiers::CONTROL)
}

/// Waits up to `EXIT_TIMEOUT` for the program to exit after Ctrl-c or a terminal hang-up. If it has
/// not, restores the terminal and exits the process.
fn force_exit_if_stuck(reason: &StopReason, drop_signal: &UnixStream) {
    let StopReason::Exit(code) = reason else { return };
    // A clean exit drops the `Input`. `wait_readable` takes two files, so pass the one twice.
    let readable = wait_readable([drop_signal.as_fd(); 2], Some(EXIT_TIMEOUT));
    let is_input_dropped = readable.is_ok_and(|[is_readable, _]| is_readable);
    if !is_input_dropped {
        exit_now(*code);
    }
}
