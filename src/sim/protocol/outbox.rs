//! The outbox, which collects the effects (messages, writes and timers) that a node produces while
//! it handles an event, and provides the node's clock, randomness and signing key.
//!
//! Effects are stored in the form that the kernel reads: messages and timers stay in the outbox
//! while they are pending, and are referenced by handle. `drain` converts them to `Effect`s for
//! callers that step a protocol without the simulator.

use std::collections::VecDeque;
use std::ops::RangeInclusive;
use std::sync::atomic::{AtomicBool, Ordering};

use super::decisions::{Decision, DecisionKind};
use super::reactions::{Counted, Reaction, Reason};
use super::service_events::CallEvent;
use super::signatures::Signed;
use super::trace_events::ProtocolEvent;
use super::{Effect, Protocol, WriteId};
use crate::sim::address::Address;
use crate::sim::client::{CallId, Op, Outcome};
use crate::sim::collections::Slab;
use crate::sim::kernel::host::{HostEffect, MessageHandle, StepContext, TimerKey};
use crate::sim::rng::{Identity, KeyedRng, Purpose};
use crate::sim::time::{Instant, Span};

/// Stands for all corrections since 0.7.0 that change ordinary runs. It is off only in the runs that
/// were recorded without them.
pub(crate) const RULES_AFTER_0_7: &str = "rules_after_0_7";

/// Collects the effects (messages, writes and timers) that a node produces while it handles one
/// event.
#[derive(Debug)]
pub struct Outbox<P: Protocol> {
    me: Address,
    request: Option<(CallId, Op)>,
    now: Instant,
    monotonic: Instant,
    true_time: Instant,
    incarnation: u32,
    rng: KeyedRng,
    identity: Identity,
    random_draws: u64,
    next_write_id: WriteId,
    pub(crate) effects: Vec<HostEffect>,
    pub(crate) messages: Slab<P::Msg>,
    pub(crate) timer_slab: Slab<P::Timer>,
    pub(crate) pending_writes: VecDeque<P::Delta>,
    drained: Vec<Effect<P>>,
    call_events: Vec<CallEvent>,
    /// Whether the protocol has read the node's local clock while handling the current event.
    clock_was_read: AtomicBool,
    /// Whether handling the current event activated the node's software bug, or `None` if the node
    /// has no bug.
    bug_activated: Option<bool>,
    pub(crate) rules_off: Vec<&'static str>,
    pub(crate) reaction: Option<Reaction>,
}

impl<P: Protocol> Outbox<P> {
    /// Creates an outbox for a node to handle one event. `now` is the node's local time, and
    /// `last_ticket` is the sequence number of its last disk write.
    pub fn new(
        me: Address,
        now: Instant,
        rng: KeyedRng,
        identity: Identity,
        last_ticket: WriteId,
    ) -> Self {
        let next_write_id = WriteId(last_ticket.0 + 1);
        Outbox {
            me,
            request: None,
            now,
            monotonic: now,
            true_time: now,
            incarnation: 0,
            rng,
            identity,
            random_draws: 0,
            next_write_id,
            effects: Vec::new(),
            messages: Slab::new(),
            timer_slab: Slab::new(),
            pending_writes: VecDeque::new(),
            drained: Vec::new(),
            call_events: Vec::new(),
            clock_was_read: AtomicBool::new(false),
            bug_activated: None,
            rules_off: Vec::new(),
            reaction: None,
        }
    }

    /// Resets the outbox for handling the next event, keeping its buffers to avoid allocation.
    #[inline]
    pub(crate) fn reset(&mut self, at: &StepContext, last_ticket: WriteId) {
        (self.me, self.request, self.reaction) = (at.address, None, None);
        (self.now, self.monotonic) = (at.clock, at.monotonic);
        self.true_time = at.true_time;
        self.incarnation = at.incarnation;
        (self.identity, self.random_draws) = (at.identity, 0);
        *self.clock_was_read.get_mut() = false;
        self.bug_activated = at.has_bug.then_some(false);
        self.next_write_id = WriteId(last_ticket.0 + 1);
    }

    /// Records the client request being handled, so that `signed_request` can return it.
    pub fn receive_request(&mut self, call: CallId, op: Op) {
        self.request = Some((call, op));
    }

    /// Returns the client request being handled, with its client's signature, or `None` if the
    /// current event is not a request. The result is the same for every attempt. A node can forward
    /// it, but cannot forge it.
    pub fn signed_request(&self) -> Option<Signed<(CallId, Op)>> {
        let (call, op) = self.request?;
        let call = CallId { attempt: 1, ..call };
        Some(Signed::sign_as(call.client, (call, op)))
    }

    /// Returns `false` if a switch has turned off one of the rules in the protocol's `Facts`.
    pub(crate) fn follows(&self, rule: &str) -> bool {
        !self.rules_off.contains(&rule)
    }

    /// Returns whether the run must behave as it did up to 0.7.0, to match its recording.
    pub(crate) fn has_rules_of_0_7(&self) -> bool {
        !self.follows(RULES_AFTER_0_7)
    }

    /// Signs a value as this node.
    pub fn sign<T>(&self, value: T) -> Signed<T> {
        Signed::sign_as(self.me, value)
    }

    /// Returns the node's local time, which a fault may skew.
    pub fn now(&self) -> Instant {
        self.clock_was_read.store(true, Ordering::Relaxed);
        self.now
    }

    /// Returns whether the protocol read the local clock while handling the current event. If it
    /// did, a clock fault counts as a cause of the resulting effects.
    pub(crate) fn has_read_clock(&self) -> bool {
        self.clock_was_read.load(Ordering::Relaxed)
    }

    /// Returns whether the node has a software bug, and if so marks the bug as activated. An
    /// activated bug is listed as a cause of the current event's effects, so call this only if the
    /// bug would change the result.
    pub(crate) fn hits_bug(&mut self) -> bool {
        self.bug_activated = self.bug_activated.map(|_| true);
        self.bug_activated.is_some()
    }

    pub(crate) fn has_hit_bug(&self) -> bool {
        self.bug_activated == Some(true)
    }

    /// Returns the node's monotonic time, which is subject to drift but not to jumps. Only
    /// differences between readings are meaningful.
    pub fn monotonic(&self) -> Instant {
        self.monotonic
    }

    /// Returns the time that no clock fault affects. It is only for a model in which a time stands
    /// for a duration, which a real system would send or measure without comparing clocks.
    pub(crate) const fn true_time(&self) -> Instant {
        self.true_time
    }

    /// Returns a number that grows with each crash of this node.
    pub(crate) const fn incarnation(&self) -> u32 {
        self.incarnation
    }

    /// Returns a deterministic random number in `range`, derived from the event being handled.
    pub fn draw(&mut self, range: &RangeInclusive<u64>) -> u64 {
        self.random_draws += 1;
        self.rng.number(self.identity.child(u64::MAX - self.random_draws), Purpose::Own, range)
    }

    /// Sends a message.
    #[inline]
    pub fn send(&mut self, to: Address, msg: P::Msg) {
        let handle = MessageHandle(self.messages.insert(msg));
        self.effects.push(HostEffect::Send { to, handle });
    }

    /// Responds to a client request.
    pub fn answer(&mut self, call: CallId, outcome: Outcome) {
        self.effects.push(HostEffect::Answer { call, outcome });
    }

    /// Writes to the disk. `Event::Saved` reports the returned ID once the write is durable.
    pub fn save(&mut self, delta: P::Delta) -> WriteId {
        let write_id = self.next_write_id;
        self.next_write_id = WriteId(write_id.0 + 1);
        self.pending_writes.push_back(delta);
        self.effects.push(HostEffect::Save);
        write_id
    }

    /// Arms a timer, or reschedules it if it is already armed.
    #[inline]
    pub fn arm(&mut self, timer: P::Timer, wait: RangeInclusive<Span>) {
        let timer = self.store_timer(timer);
        self.effects.push(HostEffect::Arm {
            timer,
            min_delay: *wait.start(),
            max_delay: *wait.end(),
        });
    }

    pub fn disarm(&mut self, timer: P::Timer) {
        let timer = self.store_timer(timer);
        self.effects.push(HostEffect::Disarm(timer));
    }

    /// Reports a protocol event to the trace.
    #[inline]
    pub fn note(&mut self, note: ProtocolEvent) {
        self.effects.push(HostEffect::Note(note));
    }

    /// Records an RPC-level event, such as a failed attempt, in the trace. This is purely
    /// informational: it changes neither the run nor the run's hash.
    pub(crate) fn trace(&mut self, event: CallEvent) {
        self.call_events.push(event);
    }

    /// Records a decision in the trace, like `trace`.
    pub(crate) fn decide(&mut self, kind: DecisionKind) {
        self.trace(CallEvent::Decision(Decision { kind, request: None }));
    }

    /// Records a decision about one request.
    pub(crate) fn decide_on(&mut self, call: CallId, kind: DecisionKind) {
        let request = Some((call.client, call.serial));
        self.trace(CallEvent::Decision(Decision { kind, request }));
    }

    /// Says what the node does with the current event. Only the first report counts, because a
    /// handler often goes on to count the node's own vote.
    #[inline]
    pub(crate) fn react(&mut self, reaction: Reaction) {
        self.reaction.get_or_insert(reaction);
    }

    pub(crate) fn ignore(&mut self, reason: Reason) {
        self.react(Reaction::Ignores(reason));
    }

    pub(crate) fn count(
        &mut self,
        what: Counted,
        have: impl Into<usize>,
        needed: impl Into<usize>,
    ) {
        self.react(Reaction::counts(what, have, needed));
    }

    /// Reports that a request which the node has seen before is not executed again.
    pub(crate) fn ignore_duplicate(&mut self, call: CallId) {
        self.note(ProtocolEvent::Contained { by: "request id", from: call.client });
        self.decide_on(call, DecisionKind::IgnoresDuplicate);
    }

    /// Reports that a write takes effect a second time.
    pub(crate) fn apply_again(&mut self, call: CallId) {
        self.decide_on(call, DecisionKind::AppliesAgain);
    }

    /// Moves the collected effects to `effects`, followed by the events that exist only for the
    /// trace. Those events must come last: an effect's random values depend on its position in the
    /// list, and tracing must not change them.
    #[inline]
    pub(crate) fn move_effects_to(&mut self, effects: &mut Vec<HostEffect>) {
        if !self.call_events.is_empty() {
            self.effects.extend(self.call_events.drain(..).map(HostEffect::Trace));
        }
        std::mem::swap(effects, &mut self.effects);
    }

    /// Removes and returns the collected effects, in order.
    pub fn drain(&mut self) -> std::vec::Drain<'_, Effect<P>> {
        self.call_events.clear();
        for effect in self.effects.drain(..) {
            let mut timer_of = |key: TimerKey| self.timer_slab.remove(key.0);
            self.drained.push(match effect {
                HostEffect::Send { to, handle } => {
                    Effect::Send { to, msg: self.messages.remove(handle.0) }
                }
                HostEffect::Answer { call, outcome } => Effect::Answer { call, outcome },
                HostEffect::Save => {
                    Effect::Save(self.pending_writes.pop_front().expect("each save is kept"))
                }
                HostEffect::Arm { timer, min_delay, max_delay } => {
                    Effect::Arm(timer_of(timer), min_delay..=max_delay)
                }
                HostEffect::Disarm(timer) => Effect::Disarm(timer_of(timer)),
                HostEffect::Note(note) => Effect::Note(note),
                HostEffect::Trace(_) => continue,
            });
        }
        self.drained.drain(..)
    }

    /// Stores a timer and returns a new handle to it.
    pub(crate) fn store_timer(&mut self, timer: P::Timer) -> TimerKey {
        TimerKey(self.timer_slab.insert(timer))
    }

    /// Clones the stored messages and timers, so that existing handles remain valid in the clone.
    /// Must not be called while an event is being handled.
    pub(crate) fn fork(&self) -> Self {
        let empty = Outbox::new(self.me, self.now, self.rng, self.identity, WriteId(0));
        Outbox {
            messages: self.messages.clone(),
            timer_slab: self.timer_slab.clone(),
            rules_off: self.rules_off.clone(),
            ..empty
        }
    }

    /// Replaces the random number generator for later events.
    pub(crate) fn reseed(&mut self, rng: KeyedRng) {
        self.rng = rng;
    }
}
