//! Computes a value on a separate thread, so that the UI stays responsive.
//!
//! This is for long work that cannot be split into steps and has no side effects. If the
//! `Background` is dropped, the thread runs to its end and the value is discarded.

use std::sync::Arc;
use std::sync::mpsc::{self, Receiver, RecvTimeoutError};
use std::thread;
use std::time::Duration;

/// The thread's stack size, which is what a main thread usually has.
pub(crate) const STACK_BYTES: usize = 8 << 20;
/// How long one call of `poll` waits.
const POLL_TIMEOUT: Duration = Duration::from_millis(4);

/// A value that is being computed.
#[derive(Debug)]
pub(crate) struct Background<T>(Receiver<T>);

impl<T: Send + 'static> Background<T> {
    pub(crate) fn start(compute: impl Fn() -> T + Send + Sync + 'static) -> Background<T> {
        let (sender, receiver) = mpsc::channel();
        // A failed `spawn` drops its closure, so share the work in order to still run it here.
        let work: Arc<dyn Fn() + Send + Sync> = Arc::new(move || _ = sender.send(compute()));
        let thread_work = work.clone();
        let spawned = thread::Builder::new().stack_size(STACK_BYTES).spawn(move || thread_work());
        if spawned.is_err() {
            // The web build has no threads, so it computes the value at once.
            work();
        }
        Background(receiver)
    }

    /// Waits briefly, and returns the value if it is ready. The value is returned only once.
    pub(crate) fn poll(&mut self) -> Option<T> {
        let receiver = &self.0;
        // Call `try_recv` first, because `recv_timeout` needs a clock and the web build has none.
        // There, `start` has already sent the value.
        match receiver.try_recv().or_else(|_| receiver.recv_timeout(POLL_TIMEOUT)) {
            Ok(value) => Some(value),
            Err(RecvTimeoutError::Timeout) => None,
            Err(RecvTimeoutError::Disconnected) => panic!("a background computation has failed"),
        }
    }
}
