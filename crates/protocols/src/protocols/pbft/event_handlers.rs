//! Event dispatch and shared helpers for sending, persistence and timers.
//!
//! `Step::handle` passes each event to a handler in one of the sibling files, and then updates two
//! timers from the resulting state:
//!
//! - `Timer::View` starts a view change if a request or a new view takes too long. `state.watch`
//!   says which of them it is waiting for.
//! - `Timer::Complete` retransmits while anything is outstanding. `state.is_retransmission_armed`
//!   says whether it is armed.
//!
//! A replica accepts only sequence numbers between a low and a high *watermark*. The low one is the
//! last stable checkpoint.

use faultlab_sim::{Address, Event, Outbox, ProtocolEvent, Role, WriteId};
use faultlab_support::invariant;

use super::message::{Message, Statement};
use super::state::{Delta, Slot, State, Watch};
use super::{Pbft, Timer};

/// A replica's configuration, state and outbox, borrowed while it handles one event.
pub(crate) struct Step<'a> {
    pub pbft: &'a Pbft,
    pub state: &'a mut State,
    pub out: &'a mut Outbox<Pbft>,
}

impl Step<'_> {
    /// Handles the event, then updates the timers.
    pub(crate) fn handle(mut self, event: Event<Pbft>) {
        match event {
            Event::Deliver { from, msg } => self.deliver(from, msg),
            Event::Timeout(Timer::View) => self.on_view_timeout(),
            Event::Timeout(Timer::Complete) => self.on_retransmission_timeout(),
            Event::Request { call, op: _ } => self.on_client_request(call),
            Event::Saved(write_id) => self.on_saved(write_id),
        }
        self.update_timers();
    }

    /// Passes a message to its handler. Drops it if the sender is not a replica.
    fn deliver(&mut self, from: Address, msg: Message) {
        let Some(node) = from.node().filter(|node| (1..=self.pbft.nodes).contains(node)) else {
            return;
        };
        match msg {
            Message::Request(request) => self.on_forwarded_request(from, request),
            Message::PrePrepare(order) => self.on_pre_prepare(node, &order),
            Message::Vote(signed) => self.on_vote(from, signed),
            Message::Checkpoint(signed) => self.on_checkpoint(from, signed),
            Message::ViewChange(change) => self.on_view_change(from, change),
            Message::NewView(new_view) => self.on_new_view(from, &new_view),
            Message::Status(status) => self.on_status(node, status),
            Message::Decision(decision) => self.on_decision(from, decision),
            Message::State(snapshot) => self.on_state(from, &snapshot),
            Message::Garbled(_) => self.report_containment("signature", from),
        }
    }

    /// Returns whether this replica is its view's primary.
    pub(crate) fn is_primary(&self) -> bool {
        self.pbft.primary(self.state.view) == self.state.me
    }

    /// Returns the high watermark, which is the highest sequence number that this replica accepts
    /// (§4.2).
    pub(crate) fn high_watermark(&self) -> u64 {
        self.state.low_watermark() + self.pbft.window()
    }

    /// Returns whether a sequence number is between the watermarks (§4.2).
    pub(crate) fn is_in_window(&self, seq: u64) -> bool {
        self.state.low_watermark() < seq && seq <= self.high_watermark()
    }

    /// Returns the messages and certificates stored for sequence number `seq`, creating an empty
    /// record if needed. `seq` must be between the watermarks.
    pub(crate) fn slot(&mut self, seq: u64) -> &mut Slot {
        invariant!(self.is_in_window(seq), "there are slots between the watermarks alone");
        self.state.slots.entry(seq).or_default()
    }

    pub(crate) fn send(&mut self, to: u16, msg: Message) {
        self.out.send(Address::Node(to), msg);
    }

    /// Broadcasts to all other replicas.
    pub(crate) fn broadcast(&mut self, msg: &Message) {
        for to in (1..=self.pbft.nodes).filter(|to| *to != self.state.me) {
            self.out.send(Address::Node(to), msg.clone());
        }
    }

    /// Writes a change to disk. Later messages are held until the write is durable.
    pub(crate) fn save(&mut self, delta: Delta) {
        self.out.save(delta);
    }

    /// Writes the change that this replica's next vote depends on. Returns the ID of the write.
    pub(crate) fn save_vote(&mut self, delta: Delta) -> WriteId {
        let write_id = self.out.save(delta);
        self.state.own_vote.cast(write_id);
        write_id
    }

    /// Signs a prepare or commit, stores it locally and broadcasts it.
    pub(crate) fn cast_vote(&mut self, statement: Statement) {
        let signed = self.out.sign(statement);
        let me = self.state.me;
        self.slot(statement.seq).put(me, signed);
        self.broadcast(&Message::Vote(signed));
    }

    /// Records in the trace that a safeguard, such as "signature", rejected a message from `from`.
    pub(crate) fn report_containment(&mut self, safeguard: &'static str, from: Address) {
        self.out.note(ProtocolEvent::Contained { by: safeguard, from });
    }

    /// Emits the replica's role in the current view to the trace.
    pub(crate) fn report_role(&mut self) {
        let is_active_primary = !self.state.is_changing_view() && self.is_primary();
        let role = if is_active_primary { Role::Primary } else { Role::Backup };
        self.out.note(ProtocolEvent::Role { role, epoch: self.state.view });
    }

    /// Arms or disarms the view and retransmission timers to match the current state.
    pub(crate) fn update_timers(&mut self) {
        self.update_view_timer();
        self.update_retransmission_timer();
    }

    fn update_view_timer(&mut self) {
        let awaited = self.awaited_event();
        // Leave the timer running while it waits for the same event.
        if awaited == self.state.watch {
            return;
        }
        self.state.watch = awaited;
        if awaited == Watch::Nothing {
            self.out.disarm(Timer::View);
        } else {
            let timeout = self.pbft.view_timeout(self.state);
            self.out.arm(Timer::View, timeout..=timeout);
        }
    }

    fn update_retransmission_timer(&mut self) {
        let is_needed = self.needs_retransmission();
        let is_armed = self.state.is_retransmission_armed;
        if is_needed && !is_armed {
            // Remember the progress so far, to tell on expiry whether the replica is stuck.
            self.state.executed_then = self.state.executed;
            let interval = self.pbft.spec.complete_every;
            self.out.arm(Timer::Complete, interval..=interval);
        } else if !is_needed && is_armed {
            self.out.disarm(Timer::Complete);
        }
        self.state.is_retransmission_armed = is_needed;
    }

    /// Returns the event that the view timer should wait for (§4.4, §4.5.2). Normally a backup
    /// waits for its oldest pending request to execute. During a view change, a replica waits for
    /// the new view to start. That wait begins only once a quorum has left the old view, so that a
    /// lone replica does not keep timing out into ever higher views.
    fn awaited_event(&self) -> Watch {
        if self.state.is_changing_view() {
            let has_quorum = self.state.view_change_count() >= self.pbft.quorum();
            return if has_quorum { Watch::View(self.state.view) } else { Watch::Nothing };
        }
        if self.is_primary() {
            return Watch::Nothing;
        }
        // If the view timer is already waiting for a request that is still pending, leave it
        // running. That request is still the oldest one.
        if let Watch::Request(key) = self.state.watch
            && self.state.waiting.contains_key(&key)
        {
            return self.state.watch;
        }
        self.state.oldest().map_or(Watch::Nothing, Watch::Request)
    }
}
