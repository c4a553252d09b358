//! The thread that reads the terminal on other platforms than Unix, using crossterm.

use std::time::{Duration, Instant};
use std::{io, thread};

use crossterm::event;
use tokio::sync::mpsc;

use super::keymap::Keymap;
use super::{EVENTS_MAX, TimedEvent};

/// How often the reader thread checks whether its `Input` was dropped.
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// A stream of terminal events. Dropping it stops the reader thread.
#[derive(Debug)]
pub struct Input {
    events: mpsc::Receiver<TimedEvent>,
}

impl Input {
    /// Starts the reader thread.
    ///
    /// # Errors
    /// Fails if the thread cannot be created.
    pub(crate) fn open(_: &Keymap) -> io::Result<Input> {
        let (sender, events) = mpsc::channel(EVENTS_MAX);
        thread::Builder::new().name("input".to_owned()).spawn(move || listen(&sender))?;
        Ok(Input { events })
    }

    /// Like [`Input::next`], with the time at which each event was read.
    pub(crate) async fn next_timed(&mut self, events: &mut Vec<TimedEvent>) -> usize {
        self.events.recv_many(events, EVENTS_MAX).await
    }

    /// Appends the events that have been read, without waiting for any.
    pub(crate) fn take_ready(&mut self, events: &mut Vec<TimedEvent>) {
        while let Ok(event) = self.events.try_recv() {
            events.push(event);
        }
    }
}

/// Reads until the terminal fails or the `Input` is dropped.
fn listen(sender: &mpsc::Sender<TimedEvent>) -> io::Result<()> {
    while !sender.is_closed() {
        if event::poll(POLL_INTERVAL)? {
            let event = event::read()?;
            let _ = sender.blocking_send((Instant::now(), event));
        }
    }
    Ok(())
}
