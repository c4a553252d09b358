//! The thread that receives signals, however busy the main thread is.
//!
//! tokio notices a signal only while a thread waits in `Runtime::block_on`. The event loop blocks
//! for as long as a key's work takes, so this thread drives the runtime instead, with its timers.

use std::time::Duration;
use std::{io, thread};

use tokio::sync::mpsc::{self, UnboundedReceiver, UnboundedSender};
use tokio::time::timeout;

use super::EXIT_SIGNAL_BASE;
use super::signals::{Caught, Signals};
use crate::tui::input::forced_exit::{EXIT_TIMEOUT, exit_now};

/// A shell kills a stopped job with a terminating signal and `SIGCONT`. Different threads may
/// handle them, so the first can be seen this much later than the second.
const REORDERING_MAX: Duration = Duration::from_millis(50);

/// The caught signals, in order. Dropping this ends the thread.
pub(super) type SignalQueue = UnboundedReceiver<Caught>;

/// Installs the signal handlers, and runs `event_loop` on this thread.
pub(super) fn run<T>(event_loop: impl AsyncFnOnce(SignalQueue) -> T) -> io::Result<T> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let signals = runtime.block_on(async { Signals::listen() })?;
    let (sender, queue) = mpsc::unbounded_channel();
    thread::scope(|scope| {
        let builder = thread::Builder::new().name("signals".to_owned());
        builder.spawn_scoped(scope, || runtime.block_on(forward(signals, sender)))?;
        Ok(runtime.handle().block_on(event_loop(queue)))
    })
}

/// Queues signals until the event loop ends. Ends the process if the event loop does not react to a
/// terminating signal in time.
async fn forward(mut signals: Signals, sender: UnboundedSender<Caught>) {
    loop {
        let mut caught = tokio::select! {
            caught = signals.next() => caught,
            () = sender.closed() => return,
        };
        // A killed job is not given the terminal, so it must not try to set it up again.
        if caught == Caught::Continue
            && let Ok(next) = timeout(REORDERING_MAX, signals.next()).await
        {
            if !matches!(next, Caught::End(_)) {
                let _ = sender.send(caught);
            }
            caught = next;
        }

        let _ = sender.send(caught);
        if let Caught::End(signal) = caught {
            if timeout(EXIT_TIMEOUT, sender.closed()).await.is_err() {
                exit_now(EXIT_SIGNAL_BASE + signal);
            }
            return;
        }
    }
}
