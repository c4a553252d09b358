//! One simulation step: finds the recipient of the next event, and handles, queues or drops the
//! event.

use super::Kernel;
use super::host::{HostEvent, TimerKey};
use super::schedule::pending_event::{Envelope, Load, Pending};
use crate::sim::address::Address;
use crate::sim::client::{ClientEvent, ClientTimer, HealthMessage};
use crate::sim::injection::fault_primitive::{Direction, FaultId};
use crate::sim::model::node::{Armed, INBOX_MAX, ProcessState};
use crate::sim::protocol::WriteId;
use crate::sim::protocol::service_events::Rejection;
use crate::sim::rng::{Identity, Purpose};
use crate::sim::time::Span;
use crate::sim::trace::{CausalParent, Causes, DropReason, EventId, EventKind, TraceSink};

impl Kernel {
    pub(crate) fn count(&mut self, identity: Identity) {
        self.events += 1;
        self.update_digest(self.now.0 ^ identity.0);
    }

    #[inline]
    pub(super) fn process_pending(&mut self, pending: Pending, sink: &mut TraceSink) {
        match pending {
            Pending::Deliver(envelope) if !envelope.to.is_node() || self.is_free(envelope.to) => {
                self.deliver(envelope, sink);
            }
            Pending::ClientTimer { client, timer } => self.fire_client(client, timer, sink),
            Pending::Timer { node, timer } if !self.is_timer_due(node, timer) => {}
            Pending::Turn { node, worker, incarnation } => {
                self.turn(node, worker, incarnation, sink);
            }
            Pending::Timer { node, timer } if self.is_free(node) => self.fire(node, timer, sink),
            other => self.dispatch_or_defer(other, sink),
        }
    }

    /// Dispatches an event, unless its node is down, paused or busy.
    fn dispatch_or_defer(&mut self, pending: Pending, sink: &mut TraceSink) {
        match pending.node().filter(|node| !self.is_free(*node)) {
            None => self.process_now(pending, sink),
            Some(node) => {
                if let Some(pending) = self.admit(node, pending, sink) {
                    self.process_now(pending, sink);
                }
            }
        }
    }

    /// Returns whether a node can handle an event at once: it is running, has no queued work, and
    /// needs no processing time.
    fn is_free(&self, node: Address) -> bool {
        let node = &self.nodes[node.index()];
        let slow = !self.services && !node.holds.services.is_empty();
        let works = !self.service.takes_time() && !slow && node.is_idle();
        works && node.life == ProcessState::Up && !node.gone
    }

    /// Drops or queues an event for a node that is down, paused or busy. Returns the event if it
    /// can be processed immediately.
    fn admit(&mut self, me: Address, pending: Pending, sink: &mut TraceSink) -> Option<Pending> {
        let node = &self.nodes[me.index()];
        if node.gone {
            self.discard(&pending);
            return None;
        }
        match node.life {
            ProcessState::Up => return self.enqueue_or_pass(me, pending, sink),
            ProcessState::Paused => self.park(me, pending, sink),
            ProcessState::Down => {
                if let Pending::Deliver(envelope) = &pending {
                    let stop = node.stopped.map(|(_, id)| id);
                    self.miss(envelope, stop, sink);
                } else {
                    self.discard(&pending);
                }
            }
        }
        None
    }

    /// Appends an event to a paused node's inbox, or drops it if the inbox is full.
    fn park(&mut self, me: Address, mut pending: Pending, sink: &mut TraceSink) {
        let node = &mut self.nodes[me.index()];
        let stop = node.stopped.map(|(_, id)| id);
        if node.inbox.len() >= INBOX_MAX {
            if let Pending::Deliver(envelope) = &pending {
                self.refuse(envelope, DropReason::Overflow, stop, sink);
            } else {
                self.discard(&pending);
            }
            return;
        }
        match &mut pending {
            Pending::Deliver(envelope) => envelope.delayed = stop,
            Pending::Timer { timer, .. } => {
                let armed = self.program.armed(me.index(), *timer);
                armed.expect("a timer that runs out is armed").queued = Armed::PARKED;
            }
            _ => {}
        }
        node.inbox.push_back(pending);
    }

    /// Drops a message on arrival at its receiver, and counts the drop as a processed event.
    pub(crate) fn refuse(
        &mut self,
        envelope: &Envelope,
        why: DropReason,
        primitive: Option<EventId>,
        sink: &mut TraceSink,
    ) -> EventId {
        self.count(envelope.identity);
        self.withhold(envelope, why, primitive, sink)
    }

    #[inline]
    pub(crate) fn deliver(&mut self, mut envelope: Envelope, sink: &mut TraceSink) {
        if let Some((fault, pulled)) = self.omitted_on_receipt(&envelope) {
            self.refuse(&envelope, DropReason::Fault(fault), Some(pulled), sink);
            return;
        }
        if self.services
            && let Some(since) = self.link_down(&envelope)
        {
            self.refuse(&envelope, DropReason::LinkDown, Some(since), sink);
            return;
        }
        if let Some(primitive) = envelope.broken.filter(|_| self.guards.checksum) {
            self.reject_corrupted(envelope.to, envelope.from, primitive, sink);
            self.refuse(&envelope, DropReason::Checksum, Some(primitive), sink);
            return;
        }
        if self.may_be_gray(&envelope) {
            let Some(call) = self.apply_gray_faults(envelope, sink) else { return };
            envelope = call;
        }
        let error = (self.services && envelope.to.is_node()).then(|| self.error_fault(&envelope));
        let Envelope { from, to, load, sent, identity, delayed, .. } = envelope;
        self.count(identity);
        let because = || {
            let mut causes = Causes::from_slice(&[CausalParent::Of(sent)]);
            causes.extend(delayed.map(CausalParent::Of));
            causes
        };
        let id = if super::causality::keeps_messages(sink) {
            let what = EventKind::Delivered { from, detail: self.describe(load) };
            self.emit(sink, Some(to), because, what)
        } else {
            self.skip_record()
        };
        if to.is_node() {
            let tally = &mut self.nodes[to.index()].tally;
            tally.taken += 1;
            tally.calls += u64::from(matches!(load, Load::Call(..)));
            if self.crash_if_poisoned(to, sink) {
                return self.discard_load(load);
            }
        }
        if let Some(fault) = error.flatten()
            && let Some(response) = self.rejection(&envelope, Rejection::Error)
        {
            self.respond(&envelope, response, &[id, fault], sink);
            return self.discard_load(load);
        }
        self.hand_to_receiver((from, to), load, (id, identity), sink);
    }

    #[inline]
    fn hand_to_receiver(
        &mut self,
        (from, to): (Address, Address),
        load: Load,
        (id, identity): (EventId, Identity),
        sink: &mut TraceSink,
    ) {
        match load {
            Load::Peer(handle) => {
                self.pass_bulkhead(to, from, id, sink);
                let told = HostEvent::Deliver { from, handle };
                self.step_node(to, &told, (id, identity), Some(from), sink);
            }
            Load::Call(call, op) => {
                self.track_read(to, call, op);
                let told = HostEvent::Request { call, op };
                self.step_node(to, &told, (id, identity), Some(from), sink);
            }
            Load::Answer(call, outcome) => {
                let event = ClientEvent::Answer { from, call, outcome };
                self.step_client(to, event, (id, identity), sink);
            }
            Load::Aside(HealthMessage::Ping(serial)) if to.is_node() => {
                self.answer_ping((to, from), serial, (id, identity), sink);
            }
            Load::Aside(_) if to.is_node() => {}
            Load::Aside(health_message) => {
                let event = ClientEvent::Heard { from, aside: health_message };
                self.step_client(to, event, (id, identity), sink);
            }
        }
    }

    fn omitted_on_receipt(&self, envelope: &Envelope) -> Option<(FaultId, EventId)> {
        let to = envelope.to;
        let holds = to.is_node().then(|| &self.nodes[to.index()].holds)?;
        holds.omits(Direction::Receive, envelope.identity, self.chance)
    }

    /// Returns whether a request needs gray-failure handling: its target drops or delays some
    /// requests, or has already delayed this one.
    fn may_be_gray(&self, call: &Envelope) -> bool {
        let may_be_request = matches!(call.load, Load::Call(..)) || self.services;
        may_be_request
            && call.to.is_node()
            && (call.left_by.is_some() || !self.nodes[call.to.index()].holds.gray_faults.is_empty())
            && self.is_request(call)
    }

    /// Applies the receiver's gray faults to a request. Returns the request, or `None` if a fault
    /// dropped or delayed it.
    fn apply_gray_faults(&mut self, mut call: Envelope, sink: &mut TraceSink) -> Option<Envelope> {
        let (from, to, identity) = (call.from, call.to, call.identity);
        let node = &self.nodes[to.index()];
        if let Some(process_state) = call.left_by {
            if process_state == node.incarnation {
                return Some(call);
            }
            // The node crashed while it was delaying the request, so the request is lost.
            self.refuse(&call, DropReason::Down, None, sink);
            return None;
        }
        let mut wait = Span::ZERO;
        for hold in &node.holds.gray_faults {
            let takes = hold.delay == Span::ZERO;
            let key = if takes { identity.child(7) } else { identity.child(8) };
            if !self.chance.hits(key, Purpose::Fault(hold.fault.0), hold.rate) {
                continue;
            }
            if takes {
                let (why, pulled) = (DropReason::Fault(hold.fault), hold.pulled);
                self.refuse(&call, why, Some(pulled), sink);
                return None;
            }
            wait = wait + hold.delay;
            call.delayed = Some(hold.pulled);
        }
        if wait == Span::ZERO {
            return Some(call);
        }
        call.left_by = Some(node.incarnation);
        let pulled = call.delayed.expect("a delayed request records its fault");
        self.queue.push(self.now + wait, Pending::Deliver(call));
        self.lack(from, pulled, to);
        None
    }

    /// Returns whether an event-queue entry belongs to a timer that is still armed and is due now.
    /// If the timer has been postponed, queues the entry again for the new time.
    fn is_timer_due(&mut self, me: Address, timer: TimerKey) -> bool {
        let armed = self.program.armed(me.index(), timer);
        let Some(armed) = armed.filter(|armed| armed.queued == self.now) else {
            self.program.forget(timer);
            return false;
        };
        if armed.due > self.now {
            armed.queued = armed.due;
            self.queue.push(armed.due, Pending::Timer { node: me, timer });
            return false;
        }
        true
    }

    pub(crate) fn fire(&mut self, me: Address, timer: TimerKey, sink: &mut TraceSink) {
        let fired = self.program.disarm(me.index(), timer);
        let (armed, kind) = fired.expect("a timer that runs out is armed");
        let identity = armed.identity;
        self.count(identity);
        let because = self.why_fired(me, (timer, &armed), kind.awaits, sink);
        let id = self.emit(sink, Some(me), || because, EventKind::Fired { timer: kind.name });
        self.step_node(me, &HostEvent::Timeout(timer), (id, identity), None, sink);
    }

    pub(crate) fn fire_client(&mut self, me: Address, timer: ClientTimer, sink: &mut TraceSink) {
        let index = self.member_index(me);
        let timers = &mut self.callers[index].timers;
        // Canceling or rescheduling a client's timer leaves its old entry in the event queue.
        // Ignore this entry unless the timer is still armed and due now.
        if timers.get(timer.number()).is_none_or(|armed| armed.due != self.now) {
            return;
        }
        let armed = timers.remove(timer.number()).expect("it was there just now");
        let identity = armed.identity;
        self.count(identity);
        let because = self.why_client_fired(me, &armed, timer, sink);
        let id = self.emit(sink, Some(me), || because, EventKind::Fired { timer: timer.name() });
        self.step_client(me, ClientEvent::Timeout(timer), (id, identity), sink);
    }

    pub(crate) fn synced(
        &mut self,
        me: Address,
        write_id: WriteId,
        (saved, identity): (EventId, Identity),
        sink: &mut TraceSink,
    ) {
        let cache = self.flush_delay(me);
        let cached = cache.map(|(after, _)| self.now + after);
        let disk = self.program.disk_mut(me.index());
        let Some(synced) = disk.confirm(self.now, write_id, cached) else { return };
        self.nodes[me.index()].synced = synced;
        self.count(identity);
        let late = self.nodes[me.index()].holds.writes.last().map(|hold| hold.pulled);
        let because = || {
            let levers = cache.map(|(_, pulled)| pulled).into_iter().chain(late);
            std::iter::once(saved).chain(levers).map(CausalParent::Of).collect()
        };
        let id = self.emit(sink, Some(me), because, EventKind::Synced { ticket: write_id.0 });
        self.release(me, id, sink);
        self.step_node(me, &HostEvent::Saved(write_id), (id, identity), None, sink);
    }
}
