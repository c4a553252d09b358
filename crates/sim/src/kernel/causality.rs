//! Emits trace records with their causal parents: events that happened, and messages that failed to
//! arrive.
//!
//! A timeout fires because a message did not arrive, but the kernel does not know which message. It
//! therefore lists every likely cause: the node's dropped messages, and any event that stopped the
//! peer that the node last heard from. Some of these candidates are irrelevant. A rerun without the
//! fault confirms or refutes each one.
//!
//! Such a candidate is a `CausalParent::LackOf`, whereas a certain cause is a `CausalParent::Of`.

use std::collections::VecDeque;

use super::Kernel;
use super::host::TimerKey;
use super::schedule::pending_event::{Envelope, Payload};
use crate::address::Address;
use crate::client::ClientTimer;
use crate::model::node_runtime_state::{ArmedTimer, LOSSES_MAX, MissedMessage};
use crate::names::Influence;
use crate::time::Instant;
use crate::trace::{
    CausalParent, Causes, DropReason, EventId, EventKind, Record, TraceLevel, TraceSink,
};

/// Maximum number of dropped messages that the trace lists as possible causes of one timeout. The
/// most recent are kept. The same limit applies separately to stopped peers.
const MISSING_CAUSES_MAX: usize = 8;

/// Returns whether `sink` records messages. Causal links are kept only at that trace level, so
/// callers can skip computing them otherwise.
pub(super) fn keeps_messages(sink: &TraceSink) -> bool {
    sink.level == TraceLevel::Everything
}

impl EventKind {
    /// Returns whether the invariant checks need this event. Other events are recorded only in a
    /// full trace.
    const fn is_needed_by_oracles(&self) -> bool {
        use crate::CallEvent::{Acknowledged, DeadLettered, Decision, Enqueued};
        if let EventKind::Call(event) = self {
            return matches!(event, Enqueued { .. } | Acknowledged { .. } | DeadLettered)
                || matches!(event, Decision(decision) if decision.kind.shows_work());
        }
        !matches!(
            self,
            EventKind::Sent { .. }
                | EventKind::Delivered { .. }
                | EventKind::Dropped { .. }
                | EventKind::Fired { .. }
                | EventKind::Saved { .. }
                | EventKind::Synced { .. }
        )
    }
}

impl TraceSink {
    fn retains(&self, what: &EventKind) -> bool {
        match self.level {
            TraceLevel::Everything => true,
            TraceLevel::Milestones => what.is_needed_by_oracles(),
            TraceLevel::Nothing => false,
        }
    }

    fn put(
        &mut self,
        at: Instant,
        id: EventId,
        who: Option<Address>,
        because: Causes,
        what: EventKind,
    ) {
        self.records.push(Record { at, id, who, because, what });
    }
}

impl Kernel {
    /// Notes, for display, that a fault first acted at `record`, which the trace itself may show
    /// only later. `applied` is the record that applied the fault, or `None` if no fault was
    /// involved. Each fault is noted once, and only if the run collects such notes (`self.names`).
    #[inline]
    pub(crate) fn note_influence(&mut self, record: EventId, applied: Option<EventId>) {
        if let Some(applied) = applied
            && let Some(names) = &mut self.names
            && !names.influencers.contains(&applied)
        {
            names.influencers.insert(applied);
            names.notes.influenced.push(Influence { record, applied });
        }
    }

    /// Emits a trace record and returns its ID. The ID is the same at every trace level, even if
    /// the sink does not keep the record. `because` computes the causes, and runs only in a full
    /// trace.
    #[inline]
    pub(crate) fn emit(
        &mut self,
        sink: &mut TraceSink,
        who: Option<Address>,
        because: impl FnOnce() -> Causes,
        what: EventKind,
    ) -> EventId {
        let id = self.skip_record();
        if sink.retains(&what) {
            let because = if keeps_messages(sink) { because() } else { Causes::new() };
            let who = who.map(|who| self.public_address(who));
            sink.put(self.now, id, who, because, what);
        }
        id
    }

    /// Allocates the next trace record ID without storing a record. Omitted records must still use
    /// up an ID, so that each event has the same ID at every trace level.
    pub(super) fn skip_record(&mut self) -> EventId {
        let id = EventId(self.record_count);
        self.record_count =
            self.record_count.checked_add(1).expect("a run ends before 2^32 records");
        id
    }

    /// Drops a message: records the drop in the trace and frees the payload. Both endpoints
    /// remember the loss, so that it can be listed as a cause of their later timeouts.
    pub(super) fn drop_message(
        &mut self,
        envelope: &Envelope,
        why: DropReason,
        primitive: Option<EventId>,
        sink: &mut TraceSink,
    ) -> EventId {
        let Envelope { from, to, payload, sent, .. } = *envelope;
        if matches!(payload, Payload::Peer(_)) {
            for who in [from, to] {
                if let Some(node) = self.nodes.get_mut(who.index()) {
                    node.counters.lost += 1;
                }
            }
        }
        let id = if keeps_messages(sink) {
            let because = || {
                let mut causes = Causes::from_slice(&[CausalParent::Of(sent)]);
                causes.extend(primitive.map(CausalParent::Of));
                causes
            };
            let what = EventKind::Dropped { from, detail: self.describe(payload), why };
            self.emit(sink, Some(to), because, what)
        } else {
            self.skip_record()
        };
        self.discard_payload(payload);
        self.record_missed_message(to, id, from);
        self.record_missed_message(from, id, to);
        id
    }

    /// Remembers that a message between `who` and `peer` was lost or delayed by record `id`, as a
    /// possible cause of later timeouts at `who`.
    pub(super) fn record_missed_message(&mut self, who: Address, id: EventId, peer: Address) {
        let loss = MissedMessage { at: self.now, id, peer };
        let index = self.member_index(who);
        let losses = if who.is_node() {
            &mut self.nodes[index].missed_messages
        } else {
            &mut self.client_hosts[index].missed_messages
        };
        if losses.len() >= LOSSES_MAX {
            losses.pop_front();
        }
        losses.push_back(loss);
    }

    /// Returns the causes of a node's timer firing. `is_timeout` means that the timer waited for a
    /// message, so anything that may have kept that message away is included.
    pub(super) fn timer_causes(
        &self,
        me: Address,
        timer: TimerKey,
        armed: &ArmedTimer,
        is_timeout: bool,
        sink: &TraceSink,
    ) -> Causes {
        let mut causes = Causes::new();
        if !keeps_messages(sink) {
            return causes;
        }
        let node = &self.nodes[me.index()];
        causes.push(armed.armed_by);
        causes.extend(armed.delayed_by.map(CausalParent::Of));
        // List clock drift as a cause, but not clock jumps, which do not change when a timer fires.
        let drifting = node.faults.drifts.iter().filter(|active| active.ppm != 0);
        causes.extend(drifting.map(|active| CausalParent::Of(active.applied)));
        causes.extend(self.timer_fault_causes(me));
        if is_timeout && self.is_service_graph {
            self.service_timeout_causes(me, timer, armed, &mut causes);
        } else if is_timeout {
            blame_losses(
                &node.missed_messages,
                armed.armed_at,
                armed.triggering_sender,
                &mut causes,
            );
            self.blame_impaired(me, armed.triggering_sender, &mut causes);
        }
        causes
    }

    /// Returns the trace events that caused a client's timer to fire. For a timeout, these include
    /// messages lost at the client or at the node that it contacted.
    pub(super) fn client_timer_causes(
        &self,
        me: Address,
        armed: &ArmedTimer,
        timer: ClientTimer,
        sink: &TraceSink,
    ) -> Causes {
        let mut causes = Causes::new();
        if !keeps_messages(sink) {
            return causes;
        }
        let client = &self.client_hosts[self.member_index(me)];
        causes.push(armed.armed_by);
        // This timer sends the extra requests of a load surge.
        if timer == ClientTimer::Extra {
            causes.extend(client.surges.iter().map(|surge| CausalParent::Of(surge.applied)));
        }
        let is_timeout = timer.awaits();
        if !is_timeout {
            return causes;
        }

        // A monitor's health probe goes to a single node, so only messages lost to or from that
        // node can explain its timeout.
        let contacted = armed.triggering_sender;
        let probed = if matches!(me, Address::Monitor(_)) { contacted } else { None };
        blame_losses(&client.missed_messages, armed.armed_at, probed, &mut causes);
        if let Some(node) = contacted
            && node.is_node()
        {
            let missed_by_node = &self.nodes[node.index()].missed_messages;
            blame_losses(missed_by_node, armed.armed_at, None, &mut causes);
            // The request may be queued behind the message that the node is processing.
            causes.extend(self.blocking_message(node).map(CausalParent::LackOf));
        }
        self.blame_impaired(me, probed, &mut causes);
        causes
    }

    /// Adds to `causes` the events that crashed, paused or slowed the peer `only`, or any peer if
    /// `only` is `None`.
    fn blame_impaired(&self, me: Address, only: Option<Address>, causes: &mut Causes) {
        let is_suspect = |peer: &Address| *peer != me && only.is_none_or(|only| only == *peer);
        let suspects = self.impaired_nodes.iter().copied().filter(is_suspect);
        let impairments = suspects.filter_map(|peer| self.nodes[peer.index()].impaired_by());
        causes.extend(impairments.take(MISSING_CAUSES_MAX).map(CausalParent::LackOf));
    }
}

/// Adds to `causes` the latest messages that were missed from the time `since` on, to or from the
/// peer `only`, or any peer if `only` is `None`.
fn blame_losses(
    missed: &VecDeque<MissedMessage>,
    since: Instant,
    only: Option<Address>,
    causes: &mut Causes,
) {
    let is_relevant =
        |loss: &&MissedMessage| loss.at >= since && only.is_none_or(|peer| peer == loss.peer);
    let latest = missed.iter().rev().filter(is_relevant).take(MISSING_CAUSES_MAX);
    causes.extend(latest.map(|loss| CausalParent::LackOf(loss.id)));
}
