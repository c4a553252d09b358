//! An enum over all client types, so that the simulator can run them as one type.

use faultlab_sim::{Address, Client, ClientEvent, ClientOutbox};

use super::health_monitor::Monitor;
use super::register::RegisterClient;
use super::service_users::Users;

/// A client or a monitor.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
#[allow(clippy::large_enum_variant, reason = "a run has few, and each is used at every event")]
pub enum Actor {
    /// A client that reads and writes registers.
    Register(RegisterClient),
    /// The users of a service graph, modelled as one client.
    Users(Users),
    /// A health monitor.
    Monitor(Monitor),
}

impl Client for Actor {
    fn boot(&mut self, out: &mut ClientOutbox) {
        match self {
            Actor::Register(client) => client.boot(out),
            Actor::Users(users) => users.boot(out),
            Actor::Monitor(monitor) => monitor.boot(out),
        }
    }

    fn step(&mut self, event: ClientEvent, out: &mut ClientOutbox) {
        match self {
            Actor::Register(client) => client.step(event, out),
            Actor::Users(users) => users.step(event, out),
            Actor::Monitor(monitor) => monitor.step(event, out),
        }
    }

    fn set(&mut self, switch: &str, on: bool) -> bool {
        match self {
            Actor::Register(client) => client.set(switch, on),
            Actor::Users(users) => users.set(switch, on),
            Actor::Monitor(monitor) => monitor.set(switch, on),
        }
    }

    /// Multiplies the request rate by `factor`. Monitors generate no load, so they ignore this.
    fn surge(&mut self, factor: u32, out: &mut ClientOutbox) {
        match self {
            Actor::Register(client) => client.surge(factor, out),
            Actor::Users(users) => users.surge(factor, out),
            Actor::Monitor(_) => {}
        }
    }

    /// Sends `calls` extra requests at once. Monitors ignore this too.
    fn burst(&mut self, calls: u32, out: &mut ClientOutbox) {
        match self {
            Actor::Register(client) => client.burst(calls, out),
            Actor::Users(users) => users.burst(calls, out),
            Actor::Monitor(_) => {}
        }
    }

    /// Sends the one request that a script asks for. Only a register client can be given an
    /// operation, key and node. Users send one of their ordinary requests instead.
    fn request(&mut self, writes: bool, key: u64, to: Address, out: &mut ClientOutbox) {
        match self {
            Actor::Register(client) => client.request(writes, key, to, out),
            _ => self.burst(1, out),
        }
    }

    fn switches(&self) -> Vec<(&'static str, bool)> {
        match self {
            Actor::Register(client) => client.switches(),
            Actor::Users(users) => users.switches(),
            Actor::Monitor(monitor) => monitor.switches(),
        }
    }
}
