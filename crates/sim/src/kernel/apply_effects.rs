//! Applies the effects that a node or client produces while it handles an event: messages, disk
//! writes, timers, responses and protocol events.
//!
//! Throughout, `me` is that node or client, and `cause` is the trace record of the event. Each
//! effect derives its own `identity`, the key for its random values, from its position in the list.

use std::ops::RangeInclusive;

use super::host::{HostEffect, TimerKey};
use super::schedule::pending_event::{Envelope, Payload, PendingEvent};
use super::{AwaitingLeader, Kernel};
use crate::address::Address;
use crate::client::{CallId, ClientEffect, ClientTimer, HealthMessage, Outcome};
use crate::model::node_runtime_state::{ArmedTimer, SendCauses};
use crate::protocol::trace_events::ProtocolEvent;
use crate::rng::{Identity, Purpose};
use crate::time::Span;
use crate::trace::{CausalParent, Causes, EventId, EventKind, TraceSink};

impl Kernel {
    /// Applies, in order, the effects that node `me` produced while it handled the last event.
    /// `sender` is set if that event was a message.
    pub(super) fn apply_node_effects(
        &mut self,
        me: Address,
        cause: EventId,
        sender: Option<Address>,
        identity: Identity,
        sink: &mut TraceSink,
    ) {
        // Borrow the buffer for the loop, and put it back afterwards to reuse its allocation.
        let mut effects = std::mem::take(&mut self.effects);
        for (position, effect) in effects.iter().enumerate() {
            let child = || identity.child(position as u64);
            match *effect {
                HostEffect::Send { to, handle } => {
                    self.send_protocol_message(me, to, handle, child(), cause, sink);
                }
                HostEffect::Answer { call, outcome } => {
                    self.send_response(me, call, outcome, child(), cause, sink);
                }
                HostEffect::Save => {
                    if self.crash_if_disk_full(me, cause, sink) {
                        // The node has crashed, so this write and all later effects are lost.
                        for unapplied in &effects[position..] {
                            self.discard_effect(unapplied);
                        }
                        break;
                    }
                    self.write_to_disk(me, child(), cause, sink);
                }
                HostEffect::Arm { timer, min_delay, max_delay } => {
                    self.arm_timer(me, timer, &(min_delay..=max_delay), child(), cause, sender);
                }
                HostEffect::Disarm(timer) => {
                    self.program.disarm(me.index(), timer);
                    self.program.release_timer_key(timer);
                }
                HostEffect::Note(ref note) => self.record_protocol_event(me, note, cause, sink),
                HostEffect::Placeholder => {}
                HostEffect::Trace(event) => self.trace_call(me, event, cause, sink),
            }
        }
        effects.clear();
        self.effects = effects;
    }

    /// Sends a response to a client, after any active faults have altered it.
    fn send_response(
        &mut self,
        me: Address,
        call: CallId,
        outcome: Outcome,
        identity: Identity,
        cause: EventId,
        sink: &mut TraceSink,
    ) {
        self.count_response(me, outcome);
        let (outcome, forged_by) = self.forge_response(me, call, outcome);
        let (outcome, cached_by) = self.answer_from_cache(me, call, outcome);
        let (outcome, corrupted_by) = self.corrupt_response(me, outcome, identity);
        let envelope = Envelope::new(me, call.client, Payload::Response(call, outcome), identity);
        let fault = forged_by.or(cached_by).or(corrupted_by);
        self.send(envelope, SendCauses { handled: cause, fault }, sink);
    }

    /// Traces an event that the protocol reports, such as a change of role, and starts any faults
    /// that were waiting for it.
    fn record_protocol_event(
        &mut self,
        me: Address,
        note: &ProtocolEvent,
        cause: EventId,
        sink: &mut TraceSink,
    ) {
        // Corrupted state, a faulty clock or a bug may have led the node to this event.
        let misled_by = self.nodes[me.index()].state_corrupted_by.or(self.influencing_fault);
        self.check_node_triggers(me, note);
        if let Some(vote) = note.vote() {
            self.nodes[me.index()].last_vote = Some(vote);
        }

        let degraded_by = self.degradation_causes(me, note, sink);
        // If a fault has overridden this node's protocol settings, list that fault as a possible
        // cause whenever the node changes its role.
        let overridden_by = match self.nodes[me.index()].faults.switch_overrides.last() {
            Some(active) if matches!(note, ProtocolEvent::Role { .. }) => Some(active.applied),
            _ => None,
        };
        let because = || {
            let mut causes = Causes::from_slice(&[CausalParent::Of(cause)]);
            causes.extend(misled_by.map(CausalParent::Of));
            causes.extend(overridden_by.map(CausalParent::Of));
            causes.extend(degraded_by.iter().copied());
            causes
        };
        let id = self.emit(sink, Some(me), because, EventKind::Noted(note.clone()));
        if self.writes.last_fault.is_some() {
            self.watch_replacement(note, id, sink);
        }

        if self.is_service_graph {
            self.track_degradation(me, note, id);
            if *note == ProtocolEvent::Repairs {
                self.queue_repairs();
            }
        }
        let becomes_leader = matches!(note, ProtocolEvent::Role { role, .. } if role.is_leading());
        // Indexes from `node_count` on are the second instances of equivocating nodes, which a
        // fault never selects as the leader.
        if becomes_leader && me.index() < self.node_count {
            self.schedule_faults_awaiting_leader();
        }
    }

    fn schedule_faults_awaiting_leader(&mut self) {
        for AwaitingLeader { fault, injected, primitive } in
            std::mem::take(&mut self.awaiting_leader)
        {
            self.queue.push(self.now, PendingEvent::ApplyPrimitive { fault, injected, primitive });
        }
    }

    /// Submits the node's next write, and schedules the disk's acknowledgement.
    fn write_to_disk(
        &mut self,
        me: Address,
        identity: Identity,
        cause: EventId,
        sink: &mut TraceSink,
    ) {
        let latency = self.disk.sync.draw(self.rng, identity, Purpose::Sync);
        let node = &mut self.nodes[me.index()];
        let latency = if self.safeguards.skips_fsync {
            Span::ZERO
        } else {
            node.faults.write_latency(latency)
        };
        let write_id = self.program.write(me.index());
        node.last_write = write_id;
        // Writes complete in order, so this one cannot finish before the previous one.
        node.sync_due = node.sync_due.max(self.now + latency);
        let at = node.sync_due;
        let incarnation = node.incarnation;
        let slowed_by = node.faults.latest_write_fault();
        if slowed_by.is_some() {
            node.last_delayed_write = write_id;
        }
        let because = || Causes::from_slice(&[CausalParent::Of(cause)]);
        let saved = self.emit(sink, Some(me), because, EventKind::Saved { write_id: write_id.0 });
        self.note_influence(saved, self.influencing_fault);
        self.note_influence(saved, slowed_by);
        self.queue
            .push(at, PendingEvent::Synced { node: me, write_id, incarnation, identity, saved });
        self.set_watchdog(me, write_id);
    }

    /// Arms a node's timer with a random duration from `wait`, which misconfiguration, slowdowns
    /// and clock drift then adjust. If it times out, the trace looks for causes at
    /// `triggering_sender`.
    fn arm_timer(
        &mut self,
        me: Address,
        timer: TimerKey,
        wait: &RangeInclusive<Span>,
        identity: Identity,
        cause: EventId,
        triggering_sender: Option<Address>,
    ) {
        let wait = self.scale_timer(me, self.rng.span(identity, Purpose::Timer, wait));
        let (wait, delayed_by) = self.extend_work_timer(me, timer, wait);
        if self.names.is_some() {
            let stretched_by = self.timer_fault_causes(me).next().map(CausalParent::id);
            self.note_influence(cause, delayed_by.or(stretched_by));
        }
        let node = &mut self.nodes[me.index()];
        let due = self.now + node.clock.stretch(wait);
        let armed_by = CausalParent::Of(cause);
        let armed = ArmedTimer {
            due,
            identity,
            armed_at: self.now,
            armed_by,
            triggering_sender,
            delayed_by,
            scheduled_for: due,
        };
        // `arm` returns `false` if the timer can reuse its existing entry in the queue.
        if self.program.arm(me.index(), timer, &armed) {
            self.queue.push(due, PendingEvent::Timer { node: me, timer });
        }
    }

    /// Applies, in order, the effects that client `me` produced while it handled the last event.
    pub(super) fn apply_client_effects(
        &mut self,
        me: Address,
        cause: EventId,
        identity: Identity,
        sink: &mut TraceSink,
    ) {
        let because = || Causes::from_slice(&[CausalParent::Of(cause)]);
        let effects = self.client_outbox.take_effects();
        // The node that the client has just called or pinged. A timer that is armed next remembers
        // it, so that a timeout can be attributed to that node.
        let mut contacted = None;
        for (position, effect) in effects.iter().enumerate() {
            let child = identity.child(position as u64);
            match *effect {
                ClientEffect::Call { to, call, op } => {
                    contacted = Some(to);
                    let Some(route) = self.route(me, to) else { continue };
                    let envelope = Envelope::new(me, route.to, Payload::Request(call, op), child);
                    self.transmit(envelope, &because, sink);
                }
                ClientEffect::SendHealthReport { to, aside } => {
                    if let HealthMessage::Ping(_) = aside {
                        contacted = Some(to);
                    }
                    let envelope = Envelope::new(me, to, Payload::Health(aside), child);
                    self.transmit(envelope, &because, sink);
                }
                ClientEffect::Arm(timer, ref wait) => {
                    self.arm_client_timer(me, timer, wait, child, cause, contacted);
                }
                ClientEffect::Disarm(timer) => {
                    let index = self.member_index(me);
                    self.client_hosts[index].timers.remove(timer.number());
                }
                ClientEffect::Note(note) => {
                    self.check_client_triggers(&note);
                    if let Some(names) = &mut self.names {
                        names.observe_client(&note);
                    }
                    self.emit(sink, Some(me), because, EventKind::Client(note));
                    self.watch_write(&note, sink);
                    self.update_digest(child.0);
                    if self.is_service_graph {
                        self.hash_outcome(&note, child);
                    }
                }
            }
        }
        self.client_outbox.restore_buffer(effects);
        for event in self.client_outbox.take_call_events() {
            self.trace_call(me, event, cause, sink);
        }
    }

    fn arm_client_timer(
        &mut self,
        me: Address,
        timer: ClientTimer,
        wait: &RangeInclusive<Span>,
        identity: Identity,
        cause: EventId,
        contacted: Option<Address>,
    ) {
        let due = self.now + self.rng.span(identity, Purpose::Timer, wait);
        let armed = ArmedTimer {
            due,
            identity,
            armed_at: self.now,
            armed_by: CausalParent::Of(cause),
            triggering_sender: contacted,
            delayed_by: None,
            scheduled_for: due,
        };
        let index = self.member_index(me);
        *self.client_hosts[index].timers.get_or_insert_with(timer.number(), || armed) = armed;
        self.queue.push(due, PendingEvent::ClientTimer { client: me, timer });
    }
}
