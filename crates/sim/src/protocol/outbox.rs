//! The outbox, which collects the effects (messages, writes and timers) that a node produces while
//! it handles an event, and provides the node's clocks, randomness and signing key.
//!
//! For each event, the kernel (the simulator's core) calls `reset`, runs the protocol's handler,
//! and takes the effects with `move_effects_to`. The kernel does not know the protocol's types, so
//! messages and timers stay in the outbox while they are pending, and effects refer to them by
//! handle. Callers that step a protocol without the simulator use `drain` instead.
//!
//! A handler has four ways to report what it does. The *trace* is the run's event log.
//!
//! | Method | Reports | Example | Goes to |
//! |---|---|---|---|
//! | `note` | A change of state | Became leader | The trace, property checkers and fault triggers |
//! | `trace` | A step of a service call | An attempt timed out | The trace |
//! | `decide` | A choice, with its reason | Refused a vote: stale log | The trace (see below) |
//! | `react` | The handling of this message | Counted vote 2 of 3 | The screen |
//!
//! Only `note` can change the course of the run. Property checkers also see the decisions that show
//! repeated work (`DecisionKind::shows_work`).

use std::collections::VecDeque;
use std::ops::RangeInclusive;
use std::sync::atomic::{AtomicBool, Ordering};

use super::decisions::{Decision, DecisionKind};
use super::reactions::{Counted, Reaction, Reason};
use super::service_events::CallEvent;
use super::signatures::Signed;
use super::trace_events::ProtocolEvent;
use super::{Effect, Protocol, WriteId};
use crate::address::Address;
use crate::client::{CallId, Op, Outcome};
use crate::collections::Slab;
use crate::kernel::host::{HostEffect, MessageHandle, StepContext, TimerKey};
use crate::rng::{Identity, KeyedRng, Purpose};
use crate::time::{Instant, Span};

/// Collects the effects (messages, writes and timers) that a node produces while it handles one
/// event.
#[derive(Debug)]
pub struct Outbox<P: Protocol> {
    me: Address,
    /// The client request being handled, if any.
    request: Option<(CallId, Op)>,
    /// The node's wall clock, which faults can make jump or drift.
    now: Instant,
    /// The node's monotonic clock, which can drift but never jumps.
    monotonic: Instant,
    /// The simulator's clock, which no fault affects.
    true_time: Instant,
    incarnation: u32,
    rng: KeyedRng,
    /// A hash that identifies the current event. Its random numbers are derived from this.
    identity: Identity,
    /// Number of calls to `draw` during the current event.
    random_draws: u64,
    next_write_id: WriteId,
    pub(crate) effects: Vec<HostEffect>,
    pub(crate) messages: Slab<P::Msg>,
    pub(crate) timer_slab: Slab<P::Timer>,
    pub(crate) pending_writes: VecDeque<P::Delta>,
    /// The buffer that `drain` returns effects from.
    drained: Vec<Effect<P>>,
    /// The events from `trace` and `decide`, kept apart until `move_effects_to`.
    call_events: Vec<CallEvent>,
    /// Whether the protocol has read the node's wall clock while handling the current event. Atomic
    /// because `now` sets it through `&self`.
    clock_was_read: AtomicBool,
    bug: Bug,
    /// The names of the protocol's rules that are turned off in this run.
    pub(crate) rules_off: Vec<&'static str>,
    /// What the handler reported that it did with the current event.
    pub(crate) reaction: Option<Reaction>,
}

/// The state of a node's software bug while the node handles one event.
#[derive(Debug)]
enum Bug {
    /// No fault has given the node a bug.
    Absent,
    /// The node has a bug, but the handler has not run into it.
    Latent,
    /// The bug has changed how the node handles this event.
    Activated,
}

impl<P: Protocol> Outbox<P> {
    /// Creates an outbox for a node to handle one event. `now` is the node's local time, and
    /// `last_write` is the sequence number of its last disk write.
    pub fn new(
        me: Address,
        now: Instant,
        rng: KeyedRng,
        identity: Identity,
        last_write: WriteId,
    ) -> Self {
        let next_write_id = WriteId(last_write.0 + 1);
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
            bug: Bug::Absent,
            rules_off: Vec::new(),
            reaction: None,
        }
    }

    /// Resets the outbox for handling the next event, keeping its buffers to avoid allocation.
    #[inline]
    pub(crate) fn reset(&mut self, context: &StepContext, last_write: WriteId) {
        self.me = context.address;
        self.request = None;
        self.reaction = None;
        self.now = context.clock;
        self.monotonic = context.monotonic;
        self.true_time = context.true_time;
        self.incarnation = context.incarnation;
        self.identity = context.identity;
        self.random_draws = 0;
        *self.clock_was_read.get_mut() = false;
        self.bug = if context.has_bug { Bug::Latent } else { Bug::Absent };
        self.next_write_id = WriteId(last_write.0 + 1);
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

    /// Returns whether the node obeys `rule`, a named part of its algorithm. A run can turn a rule
    /// off to show what breaks without it, such as Paxos's check of an acceptor's promise.
    pub fn follows(&self, rule: &str) -> bool {
        !self.rules_off.contains(&rule)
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
    pub fn activate_bug(&mut self) -> bool {
        if matches!(self.bug, Bug::Absent) {
            return false;
        }
        self.bug = Bug::Activated;
        true
    }

    pub(crate) fn has_activated_bug(&self) -> bool {
        matches!(self.bug, Bug::Activated)
    }

    /// Returns the node's monotonic time, which is subject to drift but not to jumps. Only
    /// differences between readings are meaningful.
    pub fn monotonic(&self) -> Instant {
        self.monotonic
    }

    /// Returns the simulator's time, which is the same on all nodes and ignores clock faults.
    ///
    /// A real node has no such clock, so use it only as a shortcut for tracking a duration. For
    /// example, a real caller sends "200 ms left" with its request, which works even if the two
    /// clocks disagree. The model sends the deadline `true_time() + 200 ms` to the same effect.
    pub const fn true_time(&self) -> Instant {
        self.true_time
    }

    /// Returns a number that grows with each crash of this node. A restarted process can use it to
    /// avoid reusing the IDs that it issued before the crash.
    pub const fn incarnation(&self) -> u32 {
        self.incarnation
    }

    /// Returns a random number in `range`. Each call is a new draw, and a rerun with the same seed
    /// gets the same numbers for the same event.
    pub fn draw(&mut self, range: &RangeInclusive<u64>) -> u64 {
        // A random number is a function of its key, so each draw needs a new key. Keys are derived
        // from the event's identity and an index. The event's effects use the indices 0, 1, 2 and
        // so on, so draws count down from the top to stay clear of them.
        self.random_draws += 1;
        let key = self.identity.child(u64::MAX - self.random_draws);
        self.rng.number(key, Purpose::Own, range)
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

    /// Arms a timer to expire after a random duration in `wait`, or reschedules it if it is already
    /// armed.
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

    /// Records a change of protocol state in the trace, such as a new role or a committed entry.
    /// Use this for anything that a property checker or a fault's trigger must see.
    #[inline]
    pub fn note(&mut self, event: ProtocolEvent) {
        self.effects.push(HostEffect::Note(event));
    }

    /// Takes the place of an event that is reported later. An effect's random values depend on its
    /// position, so without this, a slow disk would change the latency of unrelated messages.
    pub fn skip_note(&mut self) {
        self.effects.push(HostEffect::Placeholder);
    }

    /// Records a step of a call between services in the trace, such as a failed attempt. Unlike
    /// `note`, this changes neither the run nor the run's hash.
    pub fn trace(&mut self, event: CallEvent) {
        self.call_events.push(event);
    }

    /// Records in the trace a choice that the node has made and why, such as refusing a vote to a
    /// candidate whose log is behind. Like `trace`, this does not change the run.
    pub fn decide(&mut self, kind: DecisionKind) {
        self.trace(CallEvent::Decision(Decision { kind, request: None }));
    }

    /// Like `decide`, for a choice that concerns the client request `call`.
    pub fn decide_on(&mut self, call: CallId, kind: DecisionKind) {
        let request = Some((call.client, call.serial));
        self.trace(CallEvent::Decision(Decision { kind, request }));
    }

    /// Reports what the node does with the current message, for a caption such as "n2 appends entry
    /// 7 from n1". This stays out of the trace.
    ///
    /// Only the first report for an event is kept. A handler often responds to the message and then
    /// counts the node's own vote, and that second report must not replace the first.
    #[inline]
    pub fn react(&mut self, reaction: Reaction) {
        self.reaction.get_or_insert(reaction);
    }

    /// Reports through `react` that the node ignores the current message.
    pub fn ignore(&mut self, reason: Reason) {
        self.react(Reaction::Ignores(reason));
    }

    /// Reports through `react` that the node now has `have` of the `needed` votes or replies.
    pub fn count(&mut self, counted: Counted, have: impl Into<usize>, needed: impl Into<usize>) {
        self.react(Reaction::counts(counted, have, needed));
    }

    /// Reports that the node recognises a request and does not execute it again. The note credits
    /// the `request id` mechanism with stopping the duplicate, and the decision names the request.
    pub fn ignore_duplicate(&mut self, call: CallId) {
        self.note(ProtocolEvent::Contained { by: "request id", from: call.client });
        self.decide_on(call, DecisionKind::IgnoresDuplicate);
    }

    /// Reports that a write takes effect a second time.
    pub fn apply_again(&mut self, call: CallId) {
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
        // `Effect` has no variant for events that exist only for the trace, so drop them.
        self.call_events.clear();
        for effect in self.effects.drain(..) {
            let converted = match effect {
                HostEffect::Send { to, handle } => {
                    Effect::Send { to, msg: self.messages.remove(handle.0) }
                }
                HostEffect::Answer { call, outcome } => Effect::Answer { call, outcome },
                HostEffect::Save => {
                    Effect::Save(self.pending_writes.pop_front().expect("each save is kept"))
                }
                HostEffect::Arm { timer, min_delay, max_delay } => {
                    Effect::Arm(self.timer_slab.remove(timer.0), min_delay..=max_delay)
                }
                HostEffect::Disarm(timer) => Effect::Disarm(self.timer_slab.remove(timer.0)),
                HostEffect::Note(note) => Effect::Note(note),
                HostEffect::Placeholder | HostEffect::Trace(_) => continue,
            };
            self.drained.push(converted);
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
