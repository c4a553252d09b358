//! Terminal input on non-Unix platforms, using crossterm's event stream.

use std::io;

use crossterm::event::{Event, EventStream};
use futures_util::StreamExt;
use tokio::sync::mpsc;
use tokio::task::JoinHandle;

use super::EVENTS_MAX;
use super::keymap::Keymap;

/// A stream of terminal events.
#[derive(Debug)]
pub struct Input {
    task: JoinHandle<()>,
    events: mpsc::Receiver<Event>,
}

impl Input {
    /// Starts reading terminal events. A single task owns crossterm's event stream, because the
    /// stream loses keys if it is polled with a waker that is then dropped.
    ///
    /// # Errors
    /// Never fails on this platform.
    pub fn open(_: &Keymap) -> io::Result<Input> {
        let (sender, events) = mpsc::channel(EVENTS_MAX);
        let task = tokio::spawn(async move {
            let mut stream = EventStream::new();
            while let Some(Ok(event)) = stream.next().await {
                if sender.send(event).await.is_err() {
                    break;
                }
            }
        });
        Ok(Input { task, events })
    }

    /// Waits for events and appends all that are available. Appends none if the terminal has
    /// closed.
    pub async fn next(&mut self, events: &mut Vec<Event>) -> usize {
        self.events.recv_many(events, EVENTS_MAX).await
    }
}

impl Drop for Input {
    fn drop(&mut self) {
        self.task.abort();
    }
}
