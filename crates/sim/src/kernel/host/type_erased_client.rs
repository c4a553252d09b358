//! The kernel's type-erased wrapper for a client or monitor and its timers.

use std::any::Any;
use std::collections::VecDeque;
use std::fmt::Debug;

use crate::Address;
use crate::client::{Client, ClientEvent, ClientOutbox};
use crate::collections::Table;
use crate::kernel::faults::load_surge::ActiveSurge;
use crate::model::node_runtime_state::{ArmedTimer, MissedMessage};

/// A client or monitor, with its kernel-side state.
#[derive(Clone, Debug)]
pub(crate) struct ClientHost {
    pub client: Box<dyn AnyClient>,
    /// Armed timers, keyed by `ClientTimer::number`.
    pub timers: Table<u64, ArmedTimer>,
    pub missed_messages: VecDeque<MissedMessage>,
    pub surges: Vec<ActiveSurge>,
}

impl ClientHost {
    pub(crate) fn new(client: impl Client) -> ClientHost {
        let client = Box::new(client);
        ClientHost {
            client,
            timers: Table::default(),
            missed_messages: VecDeque::new(),
            surges: Vec::new(),
        }
    }
}

/// The object-safe version of `Client`.
pub(crate) trait AnyClient: Any + Debug + Send + Sync {
    fn fork(&self) -> Box<dyn AnyClient>;
    fn boot(&mut self, out: &mut ClientOutbox);
    fn step(&mut self, event: ClientEvent, out: &mut ClientOutbox);
    fn set(&mut self, switch: &str, on: bool) -> bool;
    fn switches(&self) -> Vec<(&'static str, bool)>;
    fn surge(&mut self, factor: u32, out: &mut ClientOutbox);
    fn burst(&mut self, calls: u32, out: &mut ClientOutbox);
    fn request(&mut self, writes: bool, key: u64, to: Address, out: &mut ClientOutbox);
}

impl<C: Client> AnyClient for C {
    fn fork(&self) -> Box<dyn AnyClient> {
        Box::new(self.clone())
    }

    fn boot(&mut self, out: &mut ClientOutbox) {
        Client::boot(self, out);
    }

    fn step(&mut self, event: ClientEvent, out: &mut ClientOutbox) {
        Client::step(self, event, out);
    }

    fn set(&mut self, switch: &str, on: bool) -> bool {
        Client::set(self, switch, on)
    }

    fn switches(&self) -> Vec<(&'static str, bool)> {
        Client::switches(self)
    }

    fn surge(&mut self, factor: u32, out: &mut ClientOutbox) {
        Client::surge(self, factor, out);
    }

    fn burst(&mut self, calls: u32, out: &mut ClientOutbox) {
        Client::burst(self, calls, out);
    }

    fn request(&mut self, writes: bool, key: u64, to: Address, out: &mut ClientOutbox) {
        Client::request(self, writes, key, to, out);
    }
}

impl Clone for Box<dyn AnyClient> {
    fn clone(&self) -> Self {
        self.fork()
    }
}
