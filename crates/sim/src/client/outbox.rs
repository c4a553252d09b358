//! The outbox, which collects the effects (requests, timers and reports) that a client produces
//! while it handles one event.

use std::ops::RangeInclusive;

use super::{CallId, ClientReport, ClientTimer, HealthMessage, Op};
use crate::address::Address;
use crate::protocol::service_events::CallEvent;
use crate::rng::{Identity, KeyedRng, Purpose};
use crate::time::{Instant, Span};

/// An effect requested by a client.
#[derive(Clone, Debug)]
pub enum ClientEffect {
    /// Sends a request.
    Call {
        /// The target node.
        to: Address,
        /// The request ID.
        call: CallId,
        /// The read or write to perform.
        op: Op,
    },
    /// Sends a health message.
    SendHealthReport {
        /// The recipient.
        to: Address,
        /// The health message.
        aside: HealthMessage,
    },
    /// Arms a timer.
    Arm(ClientTimer, RangeInclusive<Span>),
    Disarm(ClientTimer),
    /// Records a report in the trace.
    Note(ClientReport),
}

/// Collects the effects (requests, timers and reports) that a client produces while it handles one
/// event.
#[derive(Clone, Debug)]
pub struct ClientOutbox {
    now: Instant,
    rng: KeyedRng,
    /// A hash that identifies the current event. Its random numbers are derived from this.
    identity: Identity,
    /// Number of calls to `draw` during the current event.
    random_draws: u64,
    effects: Vec<ClientEffect>,
    /// The events from `trace`. They are kept out of `effects`, because an effect's random values
    /// depend on its position in that list.
    call_events: Vec<CallEvent>,
}

impl ClientOutbox {
    /// Creates an empty outbox for handling the event identified by `identity`.
    pub fn new(now: Instant, rng: KeyedRng, identity: Identity) -> ClientOutbox {
        ClientOutbox {
            now,
            rng,
            identity,
            random_draws: 0,
            effects: Vec::new(),
            call_events: Vec::new(),
        }
    }

    /// Replaces the random number generator for later events.
    pub(crate) fn reseed(&mut self, rng: KeyedRng) {
        self.rng = rng;
    }

    /// Resets the outbox for handling the next event, keeping its allocation.
    pub(crate) fn reset(&mut self, now: Instant, identity: Identity) {
        self.now = now;
        self.identity = identity;
        self.random_draws = 0;
        self.effects.clear();
    }

    /// Returns the time on the client's clock.
    pub fn now(&self) -> Instant {
        self.now
    }

    /// Returns a deterministic random number in `range`, derived from the event being handled.
    pub fn draw(&mut self, range: &RangeInclusive<u64>) -> u64 {
        // A random number is a function of its key, so each draw needs a new key. Keys are derived
        // from the event's identity and an index. The event's effects use the indices 0, 1, 2 and
        // so on, so draws count down from the top to stay clear of them.
        self.random_draws += 1;
        let key = self.identity.child(u64::MAX - self.random_draws);
        self.rng.number(key, Purpose::Own, range)
    }

    /// Sends a request.
    pub fn call(&mut self, to: Address, call: CallId, op: Op) {
        self.effects.push(ClientEffect::Call { to, call, op });
    }

    /// Sends a health message.
    pub fn send_health_report(&mut self, to: Address, health_message: HealthMessage) {
        self.effects.push(ClientEffect::SendHealthReport { to, aside: health_message });
    }

    /// Arms a timer, or reschedules it if it is already armed.
    pub fn arm(&mut self, timer: ClientTimer, wait: RangeInclusive<Span>) {
        self.effects.push(ClientEffect::Arm(timer, wait));
    }

    pub fn disarm(&mut self, timer: ClientTimer) {
        self.effects.push(ClientEffect::Disarm(timer));
    }

    /// Records a report in the trace, such as the start or the result of a request. Use this for
    /// anything that a property checker or a fault's trigger must see.
    pub fn note(&mut self, report: ClientReport) {
        self.effects.push(ClientEffect::Note(report));
    }

    /// Records a detail of a request in the trace, such as a failed attempt. Unlike `note`, this
    /// changes neither the run nor the run's hash.
    pub fn trace(&mut self, event: CallEvent) {
        self.call_events.push(event);
    }

    pub(crate) fn take_call_events(&mut self) -> Vec<CallEvent> {
        std::mem::take(&mut self.call_events)
    }

    /// Takes the collected effects out of the outbox, so that the simulator can apply them.
    pub(crate) fn take_effects(&mut self) -> Vec<ClientEffect> {
        std::mem::take(&mut self.effects)
    }

    /// Puts the effect buffer back into the outbox, so that its allocation is reused for the next
    /// event.
    pub(crate) fn restore_buffer(&mut self, effects: Vec<ClientEffect>) {
        self.effects = effects;
    }

    /// Removes and returns the collected effects, in order, for callers that step a client without
    /// the simulator.
    pub fn drain(&mut self) -> std::vec::Drain<'_, ClientEffect> {
        self.effects.drain(..)
    }
}
