//! The services of a graph, their calls, and the load that those can cause.
//!
//! Timeouts and limits are derived from the load, so that no overload can outlast the faults.

use super::Dice;

pub const USERS: &str = "users";
/// The last service of the chain.
pub const DB: &str = "db";
pub const REPLICA: &str = "replica";
/// The service that others fall back on.
pub const SPARE: &str = "spare";

/// The mean time of a call to a service without dependencies, in seconds.
const HOP: f64 = 0.015;

#[derive(Clone, Debug)]
pub struct Service {
    pub name: &'static str,
    pub replicas: u64,
    pub is_queue: bool,
}

#[derive(Clone, Copy, Debug)]
pub struct Call {
    pub from: &'static str,
    pub to: &'static str,
    pub per_request: f64,
    pub attempts: u64,
    pub is_hedged: bool,
    pub fallback: Option<&'static str>,
}

#[derive(Clone, Debug)]
pub struct Shape {
    /// The users' requests per second.
    pub rate: u64,
    /// Every call goes to a later service.
    pub services: Vec<Service>,
    pub calls: Vec<Call>,
    /// Whether the second service also calls the first.
    pub has_cycle: bool,
}

impl Shape {
    pub fn draw(dice: &mut Dice) -> Shape {
        let chains: [&[&'static str]; 4] =
            [&[DB], &["api", DB], &["web", "api", DB], &["api", "jobs", DB]];
        let chain = chains[dice.pick(&[0, 1, 1, 1, 1, 1, 2, 2, 3, 3])];
        let mut shape = Shape {
            rate: dice.pick(&[5, 10, 10, 20]),
            services: Vec::new(),
            calls: Vec::new(),
            has_cycle: chain[0] == "web" && dice.percent(30),
        };
        let has_replica = chain.len() > 1 && dice.percent(20);
        for (index, name) in chain.iter().enumerate() {
            let is_primary = has_replica && *name == DB;
            shape.add_service(name, if is_primary { 1 } else { dice.pick(&[1, 1, 2, 3]) });
            let caller = if index == 0 { USERS } else { chain[index - 1] };
            shape.add_call(caller, name, dice);
        }
        if chain.len() > 1 && !has_replica && dice.percent(25) {
            shape.add_call(USERS, chain[1], dice);
        }
        if chain.len() > 2 && dice.percent(30) {
            shape.add_call(chain[0], DB, dice);
        }
        if has_replica {
            shape.add_fallback(REPLICA, 1, dice);
        } else if chain.len() > 1 && dice.percent(50) {
            shape.add_fallback(SPARE, dice.pick(&[1, 2]), dice);
        }
        shape
    }

    fn add_service(&mut self, name: &'static str, replicas: u64) {
        self.services.push(Service { name, replicas, is_queue: name == "jobs" });
    }

    fn add_call(&mut self, from: &'static str, to: &'static str, dice: &mut Dice) {
        self.calls.push(Call {
            from,
            to,
            per_request: dice.pick(&[1.0, 1.0, 1.0, 2.0, 0.5]),
            attempts: dice.pick(&[1, 1, 2, 3]),
            is_hedged: from != USERS && dice.percent(15),
            fallback: None,
        });
    }

    /// Adds a service that the callers of the database fall back on, and may also call directly.
    fn add_fallback(&mut self, name: &'static str, replicas: u64, dice: &mut Dice) {
        self.add_service(name, replicas);
        for index in 0..self.calls.len() {
            let Call { from, to, .. } = self.calls[index];
            if to == DB && from != USERS {
                self.calls[index].fallback = Some(name);
                self.add_call(from, name, dice);
                self.calls.last_mut().expect("it was added").per_request = dice.pick(&[0.0, 1.0]);
            }
        }
    }

    pub fn has(&self, name: &str) -> bool {
        self.services.iter().any(|service| service.name == name)
    }

    pub fn calls_of(&self, name: &str) -> Vec<Call> {
        self.calls.iter().copied().filter(|call| call.from == name).collect()
    }

    /// Returns the mean time of a call to a service, in seconds.
    pub fn latency(&self, name: &str) -> f64 {
        let mut total = HOP;
        for call in self.calls_of(name) {
            total += self.calls_per_request(call).max(1.0) * self.latency(call.to);
        }
        total
    }

    /// Counts the calls that replace a failed one too.
    fn calls_per_request(&self, call: Call) -> f64 {
        let others = self.calls_of(call.from);
        let replaced = others.iter().filter(|other| other.fallback == Some(call.to));
        call.per_request + replaced.map(|other| other.per_request).sum::<f64>()
    }

    /// Returns the attempts per second of a call, if every attempt fails.
    pub fn peak_rate(&self, call: Call) -> f64 {
        let hedging = if call.is_hedged { 2.0 } else { 1.0 };
        self.peak_load(call.from) * self.calls_per_request(call) * call.attempts as f64 * hedging
    }

    /// Returns the requests per second of a service, if every attempt fails.
    pub fn peak_load(&self, name: &str) -> f64 {
        if name == USERS {
            return self.rate as f64;
        }
        let incoming = self.calls.iter().filter(|call| call.to == name);
        incoming.map(|call| self.peak_rate(*call)).sum()
    }

    /// Returns whether `peak_load` bounds the load. A queue delivers its backlog much faster.
    pub fn has_bounded_load(&self) -> bool {
        !self.has_cycle && self.services.iter().all(|service| !service.is_queue)
    }
}
