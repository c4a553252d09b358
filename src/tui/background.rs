//! Computes a value on a thread of its own, so that nobody has to wait for it.
//!
//! This is for long work that has no steps and changes nothing. Dropping it lets the thread finish unheard.

use std::sync::mpsc::{self, Receiver, RecvTimeoutError};
use std::sync::{Arc, Mutex, PoisonError};
use std::thread;
use std::time::Duration;

/// As much as a main thread usually has.
pub(crate) const STACK_BYTES: usize = 8 << 20;
/// How long one call of `poll` waits.
const PATIENCE: Duration = Duration::from_millis(4);

/// The mutex only makes it `Sync`, as the released screens are.
#[derive(Debug)]
pub(crate) struct Background<T>(Mutex<Receiver<T>>);

impl<T: Send + 'static> Background<T> {
    pub fn start(compute: impl Fn() -> T + Send + Sync + 'static) -> Background<T> {
        let (sender, receiver) = mpsc::channel();
        let work: Arc<dyn Fn() + Send + Sync> = Arc::new(move || _ = sender.send(compute()));
        let shared = work.clone();
        // The web build has no threads.
        if thread::Builder::new().stack_size(STACK_BYTES).spawn(move || shared()).is_err() {
            work();
        }
        Background(Mutex::new(receiver))
    }

    /// Waits for a moment, and returns the value if it is ready. It does so only once.
    pub fn poll(&mut self) -> Option<T> {
        let receiver = self.0.get_mut().unwrap_or_else(PoisonError::into_inner);
        // A timeout needs a clock, which the web build lacks as well.
        match receiver.try_recv().or_else(|_| receiver.recv_timeout(PATIENCE)) {
            Ok(value) => Some(value),
            Err(RecvTimeoutError::Timeout) => None,
            Err(RecvTimeoutError::Disconnected) => panic!("a background computation has failed"),
        }
    }
}
