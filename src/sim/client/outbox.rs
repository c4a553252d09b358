//! The outbox, which collects the effects (requests, timers and reports) that a client produces
//! while it handles one event.

use std::ops::RangeInclusive;

use super::{CallId, ClientReport, ClientTimer, HealthMessage, Op};
use crate::sim::address::Address;
use crate::sim::protocol::service_events::CallEvent;
use crate::sim::rng::{Identity, KeyedRng, Purpose};
use crate::sim::time::{Instant, Span};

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
    Say {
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
    identity: Identity,
    random_draws: u64,
    effects: Vec<ClientEffect>,
    call_events: Vec<CallEvent>,
    /// Whether the run must behave as it did up to 0.7.0, to match its recording.
    pub(crate) has_rules_of_0_7: bool,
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
            has_rules_of_0_7: false,
        }
    }

    /// Replaces the random number generator for later events.
    pub(crate) fn reseed(&mut self, rng: KeyedRng) {
        self.rng = rng;
    }

    /// Resets the outbox for handling the next event, keeping its allocation.
    pub(crate) fn reset(&mut self, now: Instant, identity: Identity) {
        (self.now, self.identity, self.random_draws) = (now, identity, 0);
        self.effects.clear();
    }

    /// Returns the time on the client's clock.
    pub fn now(&self) -> Instant {
        self.now
    }

    /// Returns a deterministic random number in `range`, derived from the event being handled.
    pub fn draw(&mut self, range: &RangeInclusive<u64>) -> u64 {
        self.random_draws += 1;
        self.rng.number(self.identity.child(u64::MAX - self.random_draws), Purpose::Own, range)
    }

    /// Sends a request.
    pub fn call(&mut self, to: Address, call: CallId, op: Op) {
        self.effects.push(ClientEffect::Call { to, call, op });
    }

    /// Sends a health message.
    pub fn say(&mut self, to: Address, health_message: HealthMessage) {
        self.effects.push(ClientEffect::Say { to, aside: health_message });
    }

    /// Arms a timer, or reschedules it if it is already armed.
    pub fn arm(&mut self, timer: ClientTimer, wait: RangeInclusive<Span>) {
        self.effects.push(ClientEffect::Arm(timer, wait));
    }

    pub fn disarm(&mut self, timer: ClientTimer) {
        self.effects.push(ClientEffect::Disarm(timer));
    }

    /// Records a report in the trace.
    pub fn note(&mut self, note: ClientReport) {
        self.effects.push(ClientEffect::Note(note));
    }

    /// Records an RPC-level event, such as a failed attempt, in the trace. This is purely
    /// informational: it changes neither the run nor the run's hash.
    pub(crate) fn trace(&mut self, event: CallEvent) {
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

    /// Removes and returns the collected effects, in order.
    pub fn drain(&mut self) -> std::vec::Drain<'_, ClientEffect> {
        self.effects.drain(..)
    }
}
